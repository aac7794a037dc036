"""A server in a process of its own that can be killed and restarted, and a simple client for its WebSockets."""

import asyncio
import itertools
import json
import os
import signal
import subprocess
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from socket import create_server
from typing import Any

import httpx
import orjson
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed
from websockets.typing import Subprotocol

from engine.database.journal.directory_lock import DirectoryLock
from tests.harness.servers.forked_process import ForkedProcess, shared_fork_server
from tests.harness.servers.free_ports import find_free_ports
from tests.harness.waiting import MAX_SECONDS, wait_until

PROTOCOL = Subprotocol("graphql-transport-ws")


class ServerProcess:
    """Runs `memql serve` on a data directory. After a restart it uses the same port."""

    module = "server.cli"
    """The module that is run as the program `memql`."""

    def __init__(self, data: Path, **settings: object) -> None:
        self.data = data
        (self.port,) = find_free_ports(1)
        self._settings = {"embedder": "none", "fact_extractor": "rules", "log_level": "error", **settings}
        self._process: ForkedProcess | subprocess.Popen[str] | None = None

    def start(self) -> None:
        setting_options = [word for name, value in self._settings.items() for word in ("--set", f"{name}={value}")]
        options = ["--no-demo", "--data", str(self.data), "--port", str(self.port), *setting_options]
        self._process = self._start_module("serve", *options)
        assert self._process.stdout
        assert f":{self.port}/graphql" in self._process.stdout.readline(), "the server did not print its URL"
        # Nobody reads further output; without this it could fill the pipe and block the server.
        self._process.stdout.close()

    def restart(self) -> None:
        """Start after a kill. Other processes of the server have the port and the lock a moment longer."""

        def is_free() -> bool:
            lock = DirectoryLock.acquire(self.data, "test")
            if isinstance(lock, DirectoryLock):
                lock.close()
                with suppress(OSError), create_server(("127.0.0.1", self.port)):
                    return True
            return False

        wait_until(is_free)
        self.start()

    def execute(self, query: str, tenant: str = "default", /, **variables: Any) -> dict[str, Any]:
        """Run an operation that must succeed, and return its data."""
        request, headers = {"query": query, "variables": variables}, {"x-memql-tenant": tenant}
        body = httpx.post(self.url, json=request, headers=headers, timeout=MAX_SECONDS).json()
        assert "errors" not in body, body
        return dict(body["data"])

    def _start_module(self, *arguments: str) -> ForkedProcess | subprocess.Popen[str]:
        """Start the program, with a pipe for its output."""
        return shared_fork_server().start(self.module, *arguments, stdout=subprocess.PIPE)

    @property
    def is_running(self) -> bool:
        return self._process is not None

    @property
    def pid(self) -> int:
        assert self._process is not None
        return self._process.pid

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}/graphql"

    def kill(self) -> None:
        """End the process with SIGKILL, as in a crash."""
        self._end_process(signal.SIGKILL)

    def stop(self) -> None:
        """End the process with SIGINT, as Ctrl-C does."""
        self._end_process(signal.SIGINT)

    def terminate(self) -> None:
        """End the process with SIGTERM, as systemd and Kubernetes do."""
        self._end_process(signal.SIGTERM)

    def _end_process(self, signal_number: signal.Signals) -> None:
        if self._process is not None:
            self._process.send_signal(signal_number)
            self._process.wait(MAX_SECONDS)
            self._process = None

    @property
    def open_files(self) -> int:
        """Number of open file descriptors."""
        return sum(1 for _ in Path(f"/proc/{self.pid}/fd").iterdir())

    @property
    def memory_bytes(self) -> int:
        """Resident memory in bytes."""
        return int(Path(f"/proc/{self.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")

    @property
    def cpu_seconds(self) -> float:
        """CPU time that the process has used so far."""
        fields = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


async def execute(http: httpx.AsyncClient, url: str, query: str, **variables: Any) -> dict[str, Any]:
    """Run an operation that must succeed, and return its data."""
    body = (await http.post(url, json={"query": query, "variables": variables}, timeout=MAX_SECONDS)).json()
    assert "errors" not in body, body
    data: dict[str, Any] = body["data"]
    return data


class Socket:
    """A WebSocket connection to the server. Only one task may receive from it at a time."""

    def __init__(self, connection: ClientConnection) -> None:
        self.connection = connection
        self._ids = itertools.count(1)

    async def send(self, message: Mapping[str, Any]) -> None:
        await self.connection.send(orjson.dumps(message).decode())

    async def subscribe(self, query: str, /, **variables: Any) -> str:
        id_ = str(next(self._ids))
        await self.send({"type": "subscribe", "id": id_, "payload": {"query": query, "variables": variables}})
        return id_

    async def next(self, seconds: float = MAX_SECONDS) -> dict[str, Any]:
        async with asyncio.timeout(seconds):
            message: dict[str, Any] = json.loads(await self.connection.recv())
        return message

    async def wait_until_closed(self) -> tuple[int, str]:
        """Wait until the server closes the connection; return the close code and the reason."""
        return await wait_until_closed(self.connection)

    async def data(self) -> Any:
        """Receive the next message, which must be data; return the value of its only field."""
        message = await self.next()
        assert message["type"] == "next", message
        assert "errors" not in message["payload"], message
        (value,) = message["payload"]["data"].values()
        return value


async def wait_until_closed(connection: ClientConnection) -> tuple[int, str]:
    """Wait until the server closes the connection; return the close code and the reason. Messages before that are
    ignored."""
    with suppress(ConnectionClosed):
        async with asyncio.timeout(MAX_SECONDS):
            while True:
                await connection.recv()
    return connection.close_code or 0, connection.close_reason or ""


@asynccontextmanager
async def connect_websocket(
    url: str, payload: Mapping[str, Any] | None = None, headers: Mapping[str, str] | None = None
) -> AsyncIterator[Socket]:
    """Open a connection and wait until the server acknowledges it."""
    address = url.replace("http", "ws", 1)
    async with connect(
        address, subprotocols=[PROTOCOL], additional_headers=headers, compression=None, open_timeout=MAX_SECONDS
    ) as connection:
        socket = Socket(connection)
        await socket.send({"type": "connection_init", **({"payload": payload} if payload is not None else {})})
        assert (await socket.next())["type"] == "connection_ack"
        yield socket
