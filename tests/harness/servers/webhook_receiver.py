"""A receiver of webhooks on this machine. It verifies every request with the library of Standard Webhooks."""

import ssl
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any, NamedTuple, Self

from standardwebhooks import Webhook

from tests.harness.servers.free_ports import find_free_ports

CREATE_WEBHOOK = """mutation ($input: CreateWebhookInput!) {
  createWebhook(input: $input) {
    ... on CreateWebhookPayload { secret webhook { id } } ... on Error { problems { code } }
  }
}"""


class ReceivedRequest(NamedTuple):
    headers: dict[str, str]
    body: bytes
    status: int
    time: float


class WebhookReceiver:
    """Responds with `status`; with 0, it closes the connection instead. After a restart it has the same URL."""

    def __init__(self, certificate: tuple[Path, Path] | None = None) -> None:
        self._certificate = certificate
        (self._port,) = find_free_ports(1)
        self.url = f"{'https' if certificate else 'http'}://127.0.0.1:{self._port}/hooks"
        self.secret, self.status = "", 204
        self.response_headers: dict[str, str] = {}
        self.requests: list[ReceivedRequest] = []

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> None:
        receiver = self

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                size = int(self.headers["content-length"])
                body, status = self.rfile.read(size), receiver.status
                if len(body) == size:  # else the sender was killed
                    receiver.requests.append(ReceivedRequest(dict(self.headers), body, status, time.monotonic()))
                if status:
                    self.send_response_only(status)
                    for name, value in receiver.response_headers.items():
                        self.send_header(name, value)
                    self.end_headers()

        self._server = HTTPServer(("127.0.0.1", self._port), Handler)
        if self._certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*self._certificate)
            self._server.socket = context.wrap_socket(self._server.socket, server_side=True)
        threading.Thread(target=self._server.serve_forever, args=(0.02,), daemon=True).start()

    def stop(self) -> None:
        self._server.shutdown()
        self._server.server_close()

    def changes(self) -> list[dict[str, Any]]:
        """Return the accepted changes in the order of their arrival. A repeated request is recognized by its id."""
        batches: dict[str, list[dict[str, Any]]] = {}
        for headers, body, status, _ in list(self.requests):
            message = Webhook(self.secret).verify(body, headers)
            if status == 204:
                batches.setdefault(headers["webhook-id"], message["data"]["changes"])
        return [change for batch in batches.values() for change in batch]

    def ids(self) -> list[str]:
        return [change["id"] for change in self.changes()]
