"""A receiver of webhooks on this machine. It verifies every request with the library of Standard Webhooks."""

import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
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


class WebhookReceiver:
    """Responds with `status`; with 0, it closes the connection instead. After a restart it has the same URL."""

    def __init__(self) -> None:
        (self._port,) = find_free_ports(1)
        self.url = f"http://127.0.0.1:{self._port}/hooks"
        self.secret, self.status, self.location = "", 204, ""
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
                    receiver.requests.append(ReceivedRequest(dict(self.headers), body, status))
                if status:
                    self.send_response_only(status)
                    self.send_header("location", receiver.location)
                    self.end_headers()

        self._server = HTTPServer(("127.0.0.1", self._port), Handler)
        threading.Thread(target=self._server.serve_forever, args=(0.02,), daemon=True).start()

    def stop(self) -> None:
        self._server.shutdown()
        self._server.server_close()

    def changes(self) -> list[dict[str, Any]]:
        """Return the accepted changes in the order of their arrival. A repeated request is recognized by its id."""
        batches: dict[str, list[dict[str, Any]]] = {}
        for headers, body, status in list(self.requests):
            message = Webhook(self.secret).verify(body, headers)
            if status == 204:
                batches.setdefault(headers["webhook-id"], message["data"]["changes"])
        return [change for batch in batches.values() for change in batch]

    def ids(self) -> list[str]:
        return [change["id"] for change in self.changes()]
