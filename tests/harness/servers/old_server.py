"""A real server that appears to be of another release: a proxy changes its version, and hides some of its fields."""

import json
import re
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx

from tests.harness.waiting import MAX_SECONDS

_UNKNOWN_NAMES = re.compile(rb"\b(promptContext|memqlLive|messageId|partitionsOf)\b")
"""Fields of queries, of subscriptions and of inputs. The real server refuses them once they are renamed."""


class OldServer(ThreadingHTTPServer):
    """`version` is the one that it reports; with None, the route for that is missing. `paths` are those requested."""

    def __init__(self, target: str) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.target = target
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.version: str | None = "0.7.0"
        self.paths: list[str] = []


class _Handler(BaseHTTPRequestHandler):
    server: OldServer

    def do_GET(self) -> None:
        response = self._forward(b"")
        if self.server.version is None:
            self._respond(404, "text/html", b"<h1>Not Found</h1>")
        else:
            report = response.json() | {"version": self.server.version}
            self._respond(response.status_code, "application/json", json.dumps(report).encode())

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        response = self._forward(_UNKNOWN_NAMES.sub(rb"\1OfTomorrow", body))
        self._respond(response.status_code, response.headers["content-type"], response.content)

    def _forward(self, body: bytes) -> httpx.Response:
        self.server.paths.append(self.path)
        headers = {name: value for name, value in self.headers.items() if name.lower() != "content-length"}
        with httpx.Client(trust_env=False, verify=False, timeout=MAX_SECONDS) as http:
            return http.request(self.command, self.server.target + self.path, content=body, headers=headers)

    def _respond(self, status: int, content_type: str, body: bytes) -> None:
        self.send_response(status)
        self.send_header("content-type", content_type)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def serve_old_server(target: str) -> Iterator[OldServer]:
    """Provide the proxy for the server at the URL `target`."""
    with OldServer(target) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
