"""Send a model the text of a result alone, and a program the structured content too.

Some applications give their model the structured content in place of the text. That of a search has everything
twice, in its `result` and in its other fields, and is not within its `max_tokens`.
"""

from collections.abc import Mapping
from typing import Any

from mcp.server.context import CallNext, HandlerResult, ServerRequestContext

_APPLICATIONS = ("claude-code", "visual studio code", "code - oss", "codex-mcp-client")
"""How the names of such applications begin."""


class ResultForms:
    """Middleware of the SDK. `form` is `text` or `structured`; with None, the URL or the client's name decides."""

    def __init__(self, form: str | None) -> None:
        self._form = form

    async def __call__(self, ctx: ServerRequestContext[Any, Any], call_next: CallNext) -> HandlerResult:
        result = await call_next(ctx)
        if result is None or ctx.method not in ("tools/list", "tools/call") or not self._wants_text(ctx):
            return result
        fields = (
            result if isinstance(result, dict) else result.model_dump(mode="json", by_alias=True, exclude_none=True)
        )
        if ctx.method == "tools/call":
            return _omit(fields, "structuredContent")
        # Clients refuse a result without structured content if its tool has a schema for that.
        return {**fields, "tools": [_omit(tool, "outputSchema") for tool in fields["tools"]]}

    def _wants_text(self, ctx: ServerRequestContext[Any, Any]) -> bool:
        request, client = ctx.request, ctx.session.client_params
        if form := self._form or (request and request.query_params.get("results")):
            return bool(form == "text")
        # Over HTTP there are no sessions, and earlier versions of the protocol name the client only in the handshake.
        names = [client.client_info.name if client else "", request.headers.get("user-agent", "") if request else ""]
        return any(name.lower().startswith(_APPLICATIONS) for name in names)


def _omit(fields: Mapping[str, Any], name: str) -> dict[str, Any]:
    return {key: value for key, value in fields.items() if key != name}
