"""A subscription that outlives its connections: it resumes behind the last message that it has received."""

import asyncio
import json
from collections.abc import Callable
from contextlib import suppress
from typing import Any

import httpx
from websockets.exceptions import WebSocketException

from tests.harness.servers.server_process import connect_websocket
from tests.harness.waiting import MAX_SECONDS

CONNECTION_ERRORS = (OSError, httpx.HTTPError, WebSocketException, TimeoutError, EOFError)


class ResumingSubscriber:
    """Subscribes and resumes after its last cursor. `on_message` is called with each message that has content, not with
    those that only set the position."""

    def __init__(
        self, choose_url: Callable[[], str], query: str, on_message: Callable[[dict[str, Any]], None],
        tenant: str = "default",
    ) -> None:  # fmt: skip
        """`choose_url` returns the URL of a server for each connection. The query has the variable `after`."""
        self.cursor: str | None = None
        self.is_subscribed = asyncio.Event()
        self._choose_url, self._query, self._on_message = choose_url, query, on_message
        self._tenant = tenant

    def _handle_message(self, message: dict[str, Any]) -> None:
        if message.get("retryable"):  # The subscription ends, and the next one starts at the same cursor.
            return
        assert "message" not in message, message
        if message["__typename"] not in ("SubscriptionStarted", "ResumeAfter"):
            self._on_message(message)
        self.cursor = message.get("cursor") or message.get("after") or self.cursor
        self.is_subscribed.set()

    async def run_websocket(self) -> None:
        while True:
            with suppress(*CONNECTION_ERRORS):
                async with connect_websocket(self._choose_url(), {"tenant": self._tenant}) as socket:
                    await socket.subscribe(self._query, after=self.cursor)
                    while True:
                        async with asyncio.timeout(MAX_SECONDS):
                            message = json.loads(await socket.connection.recv())
                        if message["type"] == "complete":
                            break
                        (event,) = message["payload"]["data"].values()
                        self._handle_message(event)
            await asyncio.sleep(0.05)

    async def run_sse(self) -> None:
        headers = {"accept": "text/event-stream", "x-memql-tenant": self._tenant}
        while True:
            with suppress(*CONNECTION_ERRORS):
                async with httpx.AsyncClient(timeout=MAX_SECONDS) as http:
                    body = {"query": self._query, "variables": {"after": self.cursor}}
                    async with http.stream("POST", self._choose_url(), json=body, headers=headers) as response:
                        async for line in response.aiter_lines():
                            if line.startswith("data: {"):
                                (event,) = json.loads(line[6:])["data"].values()
                                self._handle_message(event)
            await asyncio.sleep(0.05)
