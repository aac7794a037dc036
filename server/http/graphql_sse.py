"""GraphQL over server-sent events, in the distinct connections mode of graphql-sse: one operation per request.

The single connection mode is not supported. It would keep streams for separate requests, for clients limited to few
connections; HTTP/2 and WebSockets have no such limit.
"""

import asyncio
from collections.abc import AsyncGenerator, Callable
from contextlib import AbstractContextManager, aclosing, suppress
from typing import Any

from starlette.requests import Request
from starlette.responses import Response
from starlette.types import Receive, Scope, Send

from server.auth.credential_expiry import EndReason
from server.graphql.subscriptions.operation_stream import OwnerLostError, StreamMessage

EVENT_STREAM = "text/event-stream"
POSITION, MOVING = "position", "moving"
"""Events for other nodes only: the cursor from which to resume, and that another node must continue."""
type CredentialWatcher = Callable[[Callable[[EndReason], None]], AbstractContextManager[None]]
"""Watches the credentials of a request while its context is open. The callback receives the reason when they end."""
FIRST_PING_SECONDS = 0.5
"""Seconds after which a new stream without a message says that it waits."""
_SINGLE_RESPONSE_TYPES = frozenset({"application/json", "application/graphql-response+json", "application/*", "*/*"})


def read_accepted_responses(request: Request) -> tuple[bool, bool]:
    """Return whether the client accepts events, and whether it accepts a single response."""
    media_types = {part.split(";", 1)[0].strip().lower() for part in request.headers.get("accept", "").split(",")}
    return EVENT_STREAM in media_types, not media_types.isdisjoint(_SINGLE_RESPONSE_TYPES)


class EventStream(Response):
    """Streams the messages of one operation until it ends or the client disconnects.

    After `seconds` of silence the client is pinged. `watch` reports the end of the credentials, and `end_message`
    formats the last message about it.
    """

    media_type = EVENT_STREAM

    def __init__(
        self,
        messages: AsyncGenerator[StreamMessage],
        seconds: float,
        watch: CredentialWatcher,
        end_message: Callable[[EndReason], str],
        *,
        for_node: bool = False,
    ) -> None:
        """`for_node`: another node has forwarded the operation, and continues it elsewhere if necessary."""
        self._messages = messages
        self._seconds = seconds
        self._watch = watch
        self._end_message = end_message
        self._for_node = for_node
        self.background = None
        self.status_code = 200
        self.body = b""
        self.init_headers({"cache-control": "no-cache, no-transform", "x-accel-buffering": "no"})
        del self.headers["content-length"]

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": self.raw_headers})
        writer = _EventWriter(send)
        streaming = asyncio.create_task(self._stream_messages(writer))
        helpers = [asyncio.create_task(wait_for_disconnect(receive)), asyncio.create_task(writer.ping(self._seconds))]
        end_reason: asyncio.Future[EndReason] = asyncio.get_running_loop().create_future()
        try:
            with self._watch(end_reason.set_result):
                tasks: list[asyncio.Future[Any]] = [streaming, *helpers, end_reason]
                await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            is_expired = end_reason.done() and not any(task.done() for task in (streaming, *helpers))
        finally:
            for task in (streaming, *helpers):
                task.cancel()
            await asyncio.gather(streaming, *helpers, return_exceptions=True)
        if is_expired:
            await writer.write_event("next", self._end_message(end_reason.result()))
            await writer.write_event("complete", more=False)
        elif not streaming.cancelled() and (error := streaming.exception()):
            if not isinstance(error, OwnerLostError):
                raise error
            await writer.close()  # Without the event `complete`, clients resume the operation.

    async def _stream_messages(self, writer: _EventWriter) -> None:
        async with aclosing(self._messages) as messages:
            async for message in messages:
                if self._for_node:
                    kind = MOVING if message.is_moving else "next" if message.text else POSITION
                    await writer.write_event(kind, message.text, cursor=message.cursor)
                elif message.text:
                    await writer.write_event("next", message.text)
            await writer.write_event("complete", more=False)


class _EventWriter:
    """Writes events to the response body. Disconnects are ignored here; the response detects them."""

    def __init__(self, send: Send) -> None:
        self._send = send
        self._is_silent = False
        self._lock = asyncio.Lock()

    async def write_event(self, kind: str, data: str = "", *, cursor: str | None = None, more: bool = True) -> None:
        """Write one event.

        It always has a `data` line, since browsers discard events without one. JSON contains no line breaks.
        """
        self._is_silent = False
        id_line = f"id: {cursor}\n" if cursor else ""
        await self._write(f"event: {kind}\ndata: {data}\n{id_line}\n", more)

    async def close(self) -> None:
        await self._write("", False)

    async def ping(self, seconds: float) -> None:
        """Write a comment after a moment and then after each `seconds` of silence, until cancelled. Clients ignore it,
        and a person with curl sees that the server is waiting."""
        delay = min(FIRST_PING_SECONDS, seconds)
        while True:
            self._is_silent = True
            await asyncio.sleep(delay)
            if self._is_silent:
                await self._write(": waiting for messages\n\n", True)
            delay = seconds

    async def _write(self, text: str, more: bool) -> None:
        async with self._lock:
            with suppress(OSError):
                await self._send({"type": "http.response.body", "body": text.encode(), "more_body": more})


async def wait_for_disconnect(receive: Receive) -> None:
    while (await receive())["type"] != "http.disconnect":
        pass
