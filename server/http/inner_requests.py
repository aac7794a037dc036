"""Requests that one route makes of the GraphQL endpoint, as if its own caller had sent them.

They have the caller's headers and address, and so the caller's rights, tenant and limits, and are forwarded to the
tenant's node or process like any other.
"""

import asyncio
from collections.abc import Mapping
from typing import Any, NamedTuple

import orjson
from starlette.datastructures import Headers
from starlette.requests import ClientDisconnect
from starlette.types import ASGIApp, Message, Receive, Scope

from server.http.forwarding import NODE_HEADER, STALENESS_HEADER

_REPLACED_HEADERS = frozenset(
    name.lower().encode()
    for name in ("accept", "content-type", "content-length", "transfer-encoding", NODE_HEADER, STALENESS_HEADER)
)


class InnerResponse(NamedTuple):
    status: int
    headers: Headers
    body: bytes


async def post_for_caller(
    graphql: ASGIApp, scope: Scope, operation: object, receive: Receive = asyncio.Future
) -> tuple[int, dict[str, Any]]:
    """Send an operation for the caller of the request `scope`. Return the status and the body of the response.
    `receive` tells when the caller disconnects."""
    response = await send_for_caller(graphql, scope, orjson.dumps(operation), {}, receive)
    return response.status, orjson.loads(response.body)


async def send_for_caller(
    graphql: ASGIApp, scope: Scope, body: bytes, headers: Mapping[str, str], receive: Receive
) -> InnerResponse:
    """Send a body with further `headers`, named in lower case. `receive` tells when the caller disconnects."""
    added = {name.encode(): value.encode() for name, value in {**headers, "content-type": "application/json"}.items()}
    kept = [(name, value) for name, value in scope["headers"] if name not in _REPLACED_HEADERS and name not in added]
    inner_scope = {
        **scope,
        "method": "POST",
        "headers": [*kept, *added.items()],
        "query_string": b"",
        # Without the connection in its state, the endpoint forwards the request instead of passing the connection on.
        "state": {name: value for name, value in scope["state"].items() if name in ("request_id", "identity")},
    }
    messages: list[Message] = []

    async def send(message: Message) -> None:
        messages.append(message)

    await graphql(inner_scope, replay_body(body, receive), send)
    if not messages:
        raise ClientDisconnect
    start, *parts = messages
    return InnerResponse(start["status"], Headers(raw=start["headers"]), b"".join(part["body"] for part in parts))


def replay_body(body: bytes, receive: Receive) -> Receive:
    """Return a function that receives this body, and then what `receive` does."""
    messages: list[Message] = [{"type": "http.request", "body": body}]

    async def replay() -> Message:
        return messages.pop() if messages else await receive()

    return replay
