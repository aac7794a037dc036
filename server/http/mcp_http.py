"""The route `/mcp`: the Model Context Protocol over Streamable HTTP.

There are no sessions, so any process and any node can respond. A tool sends its GraphQL operations to this server's own
endpoint, for the request that called it.
"""

import asyncio
import logging
from contextvars import ContextVar
from functools import cache
from typing import TYPE_CHECKING, Any

from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from memql.errors import Refusal
from server.auth.end_users import PRINCIPAL_HEADER, is_placeholder, read_principal
from server.config.settings import Settings
from server.graphql_calls import read_data
from server.http.graphql_http import Endpoint
from server.http.inner_requests import post_for_caller, replay_body
from server.http.request_body import BodyLimitError, RequestBody
from server.http.resource_metadata import create_challenge
from server.http.responses import error_response, refusal_response
from server.installation import find_missing_extra

if TYPE_CHECKING:
    from mcp.server.mcpserver import MCPServer

_caller: ContextVar[tuple[Endpoint, Scope, Receive]] = ContextVar("caller")
"""The request whose tool is running."""


class McpEndpoint:
    def __init__(self, graphql: Endpoint, settings: Settings) -> None:
        self._graphql = graphql
        self._settings = settings

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        body = RequestBody(receive, self._graphql.body_limiter)
        request = Request(scope, body.receive)
        try:
            if response := await self._refuse(request):
                await response(scope, receive, send)
            else:
                await self._serve(scope, replay_body(await request.body(), receive), send)
        except ClientDisconnect:
            return
        except BodyLimitError as error:
            response = error_response(error.status, "LIMIT_EXCEEDED", error.message, request.state.request_id)
            await response(scope, receive, send)
        finally:
            body.close()

    async def _refuse(self, request: Request) -> Response | None:
        request_id = request.state.request_id
        caller = await self._graphql.identify(request)
        if isinstance(caller, Refusal):
            response = refusal_response(caller, request_id)
            if response.status_code == 401:
                response.headers["www-authenticate"] = create_challenge(self._settings, request)
            return response
        if is_placeholder(read_principal(request.headers) or ""):
            message = "this is a placeholder, which all users would share; check that your template is expanded"
            return error_response(400, "PLACEHOLDER", message, request_id, place=PRINCIPAL_HEADER)
        if request.query_params.get("results") not in (None, "text", "structured"):
            return error_response(400, "INVALID_VALUE", "`results` is text or structured", request_id, place="results")
        if problem := find_missing_extra("mcp", "`/mcp`"):
            return error_response(501, problem.code, f"{problem.message}, which its operator must install", request_id)
        return None

    async def _serve(self, scope: Scope, receive: Receive, send: Send) -> None:
        server = await asyncio.to_thread(_create_server)  # The SDK takes a second to import.
        from mcp.server.transport_security import TransportSecuritySettings

        server.streamable_http_app(
            json_response=True,
            stateless_http=True,
            max_request_body_size=self._settings.requests.body_bytes,
            # `RequestMiddleware` has checked the host and the origin, against the settings.
            transport_security=TransportSecuritySettings(enable_dns_rebinding_protection=False),
        )
        # This has made a manager for this request alone, whose tasks therefore inherit the caller.
        manager = server.session_manager
        token = _caller.set((self._graphql, scope, receive))
        try:
            async with manager.run():
                await manager.handle_request(scope, receive, send)
        finally:
            _caller.reset(token)


@cache
def _create_server() -> MCPServer[Any]:
    from server.mcp.tools import create_mcp_server

    # Below this level the SDK logs the arguments of tools, which are the content of users.
    logging.getLogger("mcp").setLevel(logging.WARNING)
    return create_mcp_server(_execute, has_own_tools=True)


async def _execute(document: str, **variables: Any) -> dict[str, Any] | Refusal:
    """Run a GraphQL operation for the caller."""
    graphql, scope, receive = _caller.get()
    _, response = await post_for_caller(graphql, scope, {"query": document, "variables": variables}, receive)
    data = read_data(response)
    assert data is not None, "the endpoint responds with data or with errors"
    return data
