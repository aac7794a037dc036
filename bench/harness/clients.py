"""An HTTP client that uses little CPU time, so that a benchmark measures the server.

It supports only what this server sends: responses with a content-length.
"""

import asyncio
import time
from collections.abc import Mapping
from typing import Any

import orjson

MAX_IDLE_SECONDS = 3
"""Seconds after which an idle connection is not used again: the server closes it a little later."""


class HttpClient:
    """A GraphQL client over HTTP. It reuses idle connections; concurrent requests have separate ones."""

    def __init__(self, host: str, port: int, headers: Mapping[str, str] | None = None) -> None:
        self._address = host, port
        self._headers = "".join(f"{name}: {value}\r\n" for name, value in (headers or {}).items())
        self._idle_connections: list[tuple[asyncio.StreamReader, asyncio.StreamWriter, float]] = []

    async def execute(self, query: str, **variables: Any) -> Any:
        """Run an operation that must succeed, and return its data."""
        body = orjson.dumps({"query": query, "variables": variables})
        while self._idle_connections and time.monotonic() - self._idle_connections[-1][2] > MAX_IDLE_SECONDS:
            self._idle_connections.pop()[1].close()
        reader, writer = (
            self._idle_connections.pop()[:2]
            if self._idle_connections
            else await asyncio.open_connection(*self._address)
        )
        request_header = f"POST /graphql HTTP/1.1\r\nhost: localhost\r\ncontent-length: {len(body)}\r\n"
        writer.write(f"{request_header}{self._headers}content-type: application/json\r\n\r\n".encode() + body)
        response_header = await reader.readuntil(b"\r\n\r\n")
        size = int(response_header.lower().partition(b"content-length: ")[2].split(b"\r\n")[0])
        response = orjson.loads(await reader.readexactly(size))
        self._idle_connections.append((reader, writer, time.monotonic()))
        assert "errors" not in response, response
        return response["data"]

    def close(self) -> None:
        for _, writer, _ in self._idle_connections:
            writer.close()
