"""Add the types of the caller's tenant to the server's instructions."""

import logging
from typing import Any

from mcp.server.context import CallNext, HandlerResult, ServerRequestContext

from memql.client.tool_definitions import TYPES_NOTE
from memql.errors import Refusal
from server.mcp.own_tools import Executor, is_unsupported


class TypeInstructions:
    """Middleware of the SDK, whose own instructions are the same for all callers."""

    def __init__(self, execute: Executor) -> None:
        self._execute = execute

    async def __call__(self, ctx: ServerRequestContext[Any, Any], call_next: CallNext) -> HandlerResult:
        result = await call_next(ctx)
        if result is None or ctx.method not in ("initialize", "server/discover"):
            return result
        data = await self._execute("{ typeSummary }")
        if isinstance(data, Refusal) and not is_unsupported(data):
            # An application whose handshake fails offers no tool at all.
            logging.getLogger("mcp").warning("the instructions lack the types: %s", data)
        if isinstance(data, Refusal) or not data["typeSummary"]:
            return result

        fields = (
            result if isinstance(result, dict) else result.model_dump(mode="json", by_alias=True, exclude_none=True)
        )
        return {**fields, "instructions": f"{fields['instructions']}\n\n{TYPES_NOTE}\n{data['typeSummary']}"}
