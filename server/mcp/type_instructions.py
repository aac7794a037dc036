"""Add the types of the caller's tenant to the server's instructions, or else name the tool that has them."""

import logging
from typing import Any

from mcp.server.context import CallNext, HandlerResult, ServerRequestContext

from memql.client.tool_calls import describe_types
from memql.errors import Reason, Refusal
from server.mcp.own_tools import Executor, OwnTools

MAX_INSTRUCTION_CHARACTERS = 2_048
"""Claude Code cuts off the rest."""
_TOOL_NOTE = (
    "There are also records of the application's own types: call `{}` before you query them. A search finds a few of "
    "them; counts, sums and complete lists need a query."
)


class TypeInstructions:
    """Middleware of the SDK, whose own instructions are the same for all callers."""

    def __init__(self, execute: Executor) -> None:
        self._execute = execute

    async def __call__(self, ctx: ServerRequestContext[Any, Any], call_next: CallNext) -> HandlerResult:
        result = await call_next(ctx)
        if result is None or ctx.method not in ("initialize", "server/discover"):
            return result
        data = await self._execute("{ typeSummary }")
        # A tenant may only begin with its first write.
        if isinstance(data, Refusal) and data.reason is not Reason.NOT_FOUND:
            # An application whose handshake fails offers no tool at all.
            logging.getLogger("mcp").warning("the instructions lack the types: %s", data)
        if isinstance(data, Refusal) or not data["typeSummary"]:
            return result

        fields = (
            result if isinstance(result, dict) else result.model_dump(mode="json", by_alias=True, exclude_none=True)
        )
        instructions = f"{fields['instructions']}\n\n{describe_types(data['typeSummary'])}"
        if len(instructions) > MAX_INSTRUCTION_CHARACTERS:
            # A model would take a part of the types for all of them.
            tool_name = await OwnTools(self._execute).name_types_tool()
            instructions = f"{fields['instructions']}\n\n{_TOOL_NOTE.format(tool_name)}"
        return {**fields, "instructions": instructions}
