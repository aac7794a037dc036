"""An API for transcriptions and descriptions of pictures on the loopback interface."""

import json
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from email import message_from_bytes
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

Respond = Callable[[bytes], str | int]
"""Returns the words for a file or for the URL of a picture, or the status of an error."""


@dataclass
class AttachmentApi:
    """`received` has the files and URLs of all requests, and the path of each GET."""

    respond: Respond
    url: str = ""
    received: list[bytes] = field(default_factory=list)


@contextmanager
def serve_attachment_api(respond: Respond) -> Iterator[AttachmentApi]:
    api = AttachmentApi(respond)

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            api.received.append(self.path.encode())
            self.send_error(404)

        def do_POST(self) -> None:
            body = self.rfile.read(int(self.headers["content-length"]))
            is_sound = self.path == "/v1/audio/transcriptions"
            content = _read_file(self.headers["content-type"], body) if is_sound else _read_picture(body)
            api.received.append(content)
            words = api.respond(content)
            reply = {"text": words} if is_sound else {"choices": [{"message": {"content": words}}]}
            self.send_response(words if isinstance(words, int) else 200)
            self.end_headers()
            self.wfile.write(json.dumps(reply).encode())

        def log_message(self, *_: Any) -> None:
            """Write no log."""

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        api.url = f"http://127.0.0.1:{server.server_address[1]}/v1"
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        try:
            yield api
        finally:
            server.shutdown()
            thread.join()


def _read_file(content_type: str, body: bytes) -> bytes:
    form = message_from_bytes(f"Content-Type: {content_type}\r\n\r\n".encode() + body)
    (content,) = (part.get_payload(decode=True) for part in form.walk() if part.get_filename())
    assert isinstance(content, bytes)
    return content


def _read_picture(body: bytes) -> bytes:
    (message,) = json.loads(body)["messages"]
    url: str = message["content"][1]["image_url"]["url"]
    return url.encode()
