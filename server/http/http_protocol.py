"""uvicorn's connections, with limits: a client that sends its request too slowly is disconnected, and a new connection
takes the place of one that has been waiting for a request for the longest.

uvicorn parses the requests, but would wait for one without a limit of time or number.
"""

import logging
from asyncio import Transport
from asyncio.events import TimerHandle
from typing import Any

import orjson
from uvicorn.protocols.http.httptools_impl import HttpToolsProtocol, RequestResponseCycle
from uvicorn.protocols.websockets.websockets_sansio_impl import WebSocketsSansIOProtocol
from websockets.frames import CloseCode
from websockets.server import ServerProtocol

from server.auth.local_access import HANDSHAKE_VERSION
from server.config.request_limits import RequestLimits
from server.processes.server_process import ClientProtocol, ServerProcess


class ConnectionLimiter:
    """The limits of all connections of a server, and the connections that wait for a complete request, oldest first."""

    def __init__(self, limits: RequestLimits, process: ServerProcess | None = None) -> None:
        self.process = process
        """This process, if the server has several. Their connections can then be passed on."""
        self.max_connections = limits.http_connections
        self.request_seconds = limits.request_seconds
        self.waiting: dict[HttpProtocol, None] = {}

    def create_protocol(self, **options: Any) -> HttpProtocol:
        """Create the protocol of a new connection. uvicorn calls this in place of its own class."""
        return HttpProtocol(self, **options)


class HttpProtocol(HttpToolsProtocol, ClientProtocol):
    """One HTTP connection. It waits for a request until that is complete, and again after the response."""

    def __init__(self, limiter: ConnectionLimiter, **options: Any) -> None:
        super().__init__(**options)
        self._limiter = limiter
        self._request_timer: TimerHandle | None = None
        self.received_data = b""

    def connection_made(self, transport: Transport) -> None:  # type: ignore[override]
        super().connection_made(transport)
        if len(self.connections) > (maximum := self._limiter.max_connections):
            if not self._limiter.waiting:
                self._refuse(503, f"more connections than `requests.http_connections` allows ({maximum:,})")
                return
            next(iter(self._limiter.waiting)).transport.close()
        self._start_waiting()
        if self.received_data:
            self.data_received(self.received_data)
            self.received_data = b""

    def on_message_begin(self) -> None:
        super().on_message_begin()
        self._unset_keepalive_if_required()
        if self._limiter.process:
            self.scope["state"]["connection"] = self
        self._start_waiting()

    def on_message_complete(self) -> None:
        super().on_message_complete()
        self._stop_waiting()
        if not self.parser.should_upgrade() and self.cycle.response_complete:
            # The request was refused before its body arrived, which has cancelled uvicorn's keep-alive timeout.
            self._limiter.waiting[self] = None
            self.timeout_keep_alive_task = self.loop.call_later(self.timeout_keep_alive, self.transport.close)

    def on_response_complete(self) -> None:
        super().on_response_complete()
        if not self.transport.is_closing():
            self._limiter.waiting[self] = None  # until uvicorn's keep-alive timeout

    def handle_websocket_upgrade(self) -> None:
        self._stop_waiting()
        self.app_state = {**self.app_state, HANDSHAKE_VERSION: self.parser.get_http_version()}
        super().handle_websocket_upgrade()

    def connection_lost(self, exc: Exception | None) -> None:
        self._stop_waiting()
        super().connection_lost(exc)

    def pass_on(self, owner: str) -> bool:
        """Pass this connection to another process, which gets the current request. Nothing may have read its body.
        Return False if that is not possible; the request then has to be forwarded."""
        process, cycle = self._limiter.process, self.cycle
        assert process, "only then do requests know their connection"
        is_next_request_here = bool(self.pipeline) or (not cycle.more_body and self._request_timer is not None)
        is_chunked = any(name == b"transfer-encoding" for name, _ in self.headers)
        if self.scheme == "https" or is_next_request_here or is_chunked or self.transport.get_write_buffer_size():
            return False
        first_line = b"%b %b HTTP/%b" % (self.scope["method"].encode(), self.url, self.scope["http_version"].encode())
        head = b"\r\n".join([first_line, *(name + b": " + value for name, value in self.headers), b"", b""])
        if not process.pass_connection(owner, self.transport.get_extra_info("socket").fileno(), head + cycle.body):
            return False
        cycle.disconnected = True  # so that no response is expected here
        self.transport.close()
        return True

    def _start_waiting(self) -> None:
        self._limiter.waiting.setdefault(self)
        if self._request_timer is None:
            self._request_timer = self.loop.call_later(self._limiter.request_seconds, self._end_wait)

    def _stop_waiting(self) -> None:
        self._limiter.waiting.pop(self, None)
        if self._request_timer is not None:
            self._request_timer.cancel()
            self._request_timer = None

    def _end_wait(self) -> None:
        seconds = f"{self._limiter.request_seconds:g}"
        self._refuse(408, f"the request was not complete within `requests.request_seconds` ({seconds})")

    def _refuse(self, status: int, message: str) -> None:
        """Send an error and close the connection."""
        self._stop_waiting()
        if self.transport.is_closing():
            return
        body = orjson.dumps({"errors": [{"message": message, "extensions": {"code": "LIMIT_EXCEEDED"}}]})
        cycle: RequestResponseCycle | None = self.cycle
        if cycle is None or not cycle.response_started or cycle.response_complete:
            reason = {408: "Request Timeout", 503: "Service Unavailable"}[status]
            head = f"HTTP/1.1 {status} {reason}\r\ncontent-type: application/json\r\ncontent-length: {len(body)}\r\n"
            self.transport.write(f"{head}connection: close\r\n\r\n".encode() + body)
        self.transport.close()


class WebSocketProtocol(WebSocketsSansIOProtocol):
    """uvicorn's protocol, with our own message for frames that are too large."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.conn = _SizeLimitedProtocol(max_size=self.config.ws_max_size, logger=logging.getLogger("websockets"))

    async def send(self, message: Any) -> None:
        await super().send(message)
        if message["type"] == "websocket.http.response.body":
            # A rejected handshake is complete; uvicorn would log an error that it is not.
            self.handshake_complete = True


class _SizeLimitedProtocol(ServerProtocol):
    def fail(self, code: int, reason: str = "") -> None:
        if code == CloseCode.MESSAGE_TOO_BIG:
            maximum = self.max_message_size
            reason = f"longer than `requests.frame_bytes` allows ({maximum:,})" if maximum else "too long"
        super().fail(code, reason)
