"""An embedding API on the loopback interface, with real sockets. A script determines its responses, valid or faulty.
Its vectors have no semantic content: they identify the text that they belong to."""

import json
import socketserver
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler
from typing import Any

WIDTH = 8


def vector(text: str) -> list[float]:
    """Return a vector of length 3 that has one of eight directions, depending on the length of the text."""
    return [3.0 if index == len(text) % WIDTH else 0.0 for index in range(WIDTH)]


@dataclass
class RecordedRequest:
    """A request as the API received it."""

    path: str
    headers: dict[str, str]
    body: dict[str, Any]

    @property
    def texts(self) -> list[str]:
        texts: list[str] = self.body["input"]
        return texts


class RequestHandler(BaseHTTPRequestHandler):
    """Handles a request with the next responder of the script, or with the default if the script is empty."""

    protocol_version = "HTTP/1.1"
    server: _Server
    recorded_request: RecordedRequest

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["content-length"])))
        self.recorded_request = RecordedRequest(
            self.path, {key.lower(): value for key, value in self.headers.items()}, body
        )
        self.server.api.requests.append(self.recorded_request)
        script = self.server.api.script
        (script.popleft() if script else self.server.api.default)(self)

    def log_message(self, format: str, *args: Any) -> None:  # noqa: A002  # the name in the base class
        """Write no log."""

    def send(self, status: int, body: bytes, **headers: str) -> None:
        self.send_response(status)
        for name, value in {"content-type": "application/json", "content-length": str(len(body)), **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        self.wfile.write(body)


Responder = Callable[[RequestHandler], None]
"""Sends the response to one request."""


class _Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = daemon_threads = True
    api: Api

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignore broken connections: the tested client closes them."""


@dataclass
class Api:
    """The address of a running API, the responders for its next requests, the one for all others, and the requests that
    it received."""

    url: str
    default: Responder
    script: deque[Responder] = field(default_factory=deque)
    requests: list[RecordedRequest] = field(default_factory=list)


@contextmanager
def serve_api(default: Responder | None = None) -> Iterator[Api]:
    """Run the API in a thread while the block runs. By default it responds with valid embeddings."""
    with _Server(("127.0.0.1", 0), RequestHandler) as server:
        server.api = Api(f"http://127.0.0.1:{server.server_address[1]}/v1", default or valid_response)
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        try:
            yield server.api
        finally:
            server.shutdown()
            thread.join()


# Responders


def response_body(handler: RequestHandler, **changes: Any) -> dict[str, Any]:
    """Return a valid response with some fields replaced. The vectors are in another order than the texts; `index` has
    the position of the text."""
    data = [
        {"object": "embedding", "index": n, "embedding": vector(t)}
        for n, t in enumerate(handler.recorded_request.texts)
    ]
    valid_body = {"object": "list", "model": "m", "data": data[::-1], "usage": {"prompt_tokens": 7, "total_tokens": 7}}
    return valid_body | changes


def valid_response(handler: RequestHandler) -> None:
    handler.send(200, json.dumps(response_body(handler)).encode())


def changed_response(**changes: Any) -> Responder:
    """Return a responder that sends a valid response with some fields replaced."""
    return lambda handler: handler.send(200, json.dumps(response_body(handler, **changes)).encode())


def vector_response(*rows: Any) -> Responder:
    """Return a responder that sends these vectors."""
    return changed_response(data=[{"index": n, "embedding": row} for n, row in enumerate(rows)])


def status_response(code: int, error: dict[str, Any] | None = None, **headers: str) -> Responder:
    error_body = {"error": {"message": "secret words of the API", "type": "x", **(error or {})}}
    return lambda handler: handler.send(code, json.dumps(error_body).encode(), **headers)


def raw_response(content: bytes, status: int = 200) -> Responder:
    return lambda handler: handler.send(status, content)


def truncated_response(handler: RequestHandler) -> None:
    """Send half of the announced bytes and close the connection."""
    content = b'{"object": "list", "data": [{'
    handler.send_response(200)
    handler.send_header("content-length", str(len(content) * 2))
    handler.end_headers()
    handler.wfile.write(content)
    handler.close_connection = True


def no_response(handler: RequestHandler) -> None:
    """Close the connection without a response."""
    handler.close_connection = True


def silent_response(seconds: float) -> Responder:
    """Return a responder that sends nothing for this time."""
    return lambda handler: time.sleep(seconds)


def slow_response(status: int) -> Responder:
    """Return a responder that sends one byte at a time for 30 seconds, so that no single read takes long."""

    def respond(handler: RequestHandler) -> None:
        handler.send_response(status)
        handler.end_headers()
        for _ in range(600):
            handler.wfile.write(b" ")
            handler.wfile.flush()
            time.sleep(0.05)

    return respond


def oversized_response(handler: RequestHandler) -> None:
    """Send far more bytes than any vectors need."""
    handler.send_response(200)
    handler.end_headers()
    for _ in range(200):
        handler.wfile.write(b"1," * 500_000)
