"""Requests that one route makes of the GraphQL endpoint, as if its own caller had sent them.

They have the caller's headers and address, and so the caller's rights, tenant and limits, and are forwarded to the
tenant's node or process like any other.
"""

import asyncio
from typing import Any

import orjson
from starlette.types import ASGIApp, Message, Receive, Scope

from server.http.forwarding import NODE_HEADER, STALENESS_HEADER

_REPLACED_HEADERS = frozenset(
    name.lower().encode()
    for name in ("accept", "content-type", "content-length", "transfer-encoding", NODE_HEADER, STALENESS_HEADER)
)


async def post_for_caller(graphql: ASGIApp, scope: Scope, operation: object) -> tuple[int, dict[str, Any]]:
    """Send an operation for the caller of the request `scope`. Return the status and the body of the response."""
    headers = [(name, value) for name, value in scope["headers"] if name not in _REPLACED_HEADERS]
    inner_scope = {
        **scope,
        "headers": [*headers, (b"content-type", b"application/json")],
        "query_string": b"",
        # Without the connection in its state, the endpoint forwards the request instead of passing the connection on.
        "state": {"request_id": scope["state"]["request_id"]},
    }
    messages: list[Message] = []

    async def send(message: Message) -> None:
        messages.append(message)

    await graphql(inner_scope, replay_body(orjson.dumps(operation), asyncio.Future), send)
    return messages[0]["status"], orjson.loads(b"".join(message["body"] for message in messages[1:]))


def replay_body(body: bytes, receive: Receive) -> Receive:
    """Return a function that receives this body, and then what `receive` does."""
    messages: list[Message] = [{"type": "http.request", "body": body}]

    async def replay() -> Message:
        return messages.pop() if messages else await receive()

    return replay
