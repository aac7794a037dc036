"""One process of a server that runs as several, and what it sends to the others.

A tenant belongs to one process, which alone opens it. If another process accepts a client's connection, it passes the
connection on, with what it has read from it. The process with the tenant reads the rest and responds, so nothing stands
between a client and its tenant from then on.
"""

import asyncio
import socket
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import dataclass
from multiprocessing.connection import Connection
from typing import Any

import structlog

from engine.runtime.clock import Clock
from server.config.settings import Settings
from server.processes.credentials import ProcessCredentials
from server.processes.tenants import ProcessTenants

MAX_MESSAGE = 212_992
"""Bytes that a message may have. Linux accepts as many unless `net.core.wmem_max` is smaller."""
_REPORT_SECONDS = 3.0
"""Time that another process has for a report. It may just be restarted."""
_CALL = b"\0"
"""The message that comes with the connection of a call. No request begins like this."""

log = structlog.get_logger("memql")


@dataclass(frozen=True, slots=True)
class ProcessSockets:
    """The sockets of one process. The supervisor has them too, so that requests wait while the process is restarted."""

    listener: socket.socket
    """Accepts forwarded requests from this machine."""
    inbox: socket.socket
    """Receives connections that other processes write to `outbox`."""
    outbox: socket.socket

    @classmethod
    def create(cls) -> ProcessSockets:
        inbox, outbox = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        outbox.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 2 * MAX_MESSAGE)
        inbox.setblocking(False)
        outbox.setblocking(False)
        return cls(socket.create_server(("127.0.0.1", 0)), inbox, outbox)

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.listener.getsockname()[1]}"

    def close(self) -> None:
        for each in (self.listener, self.inbox, self.outbox):
            each.close()


class ClientProtocol(asyncio.Protocol):
    """The protocol of a client's connection."""

    received_data: bytes
    """What another process has read from the connection."""


class ProcessEndedError(Exception):
    """Another process has ended before it responded."""


class ServerProcess:
    """This process."""

    def __init__(
        self, number: int, sockets: Sequence[ProcessSockets], find_process: Callable[[str], int], settings: Settings,
        clock: Clock,
    ) -> None:  # fmt: skip
        """`find_process` returns the number of the process with a tenant, which never changes."""
        self.number = number
        self.tenants = ProcessTenants(settings.data / "tenants", self._find_owner)
        self.credentials = ProcessCredentials(settings.data, clock)
        self.state: Any = None
        """The state of this process's application, which calls of other processes receive."""
        self.is_restarted = False
        """Whether it replaces a process that has ended."""
        self.settings = settings
        self._sockets = sockets
        self._outboxes = {each.url: each.outbox for each in sockets}
        self._find_process = find_process
        self._tasks: set[asyncio.Task[object]] = set()

    def _find_owner(self, tenant: str) -> str | None:
        """Return the URL of the process that has a tenant; None if it is this one."""
        number = self._find_process(tenant)
        return None if number == self.number else self._sockets[number].url

    # Sending

    def pass_connection(self, url: str, connection: int, data: bytes) -> bool:
        """Pass the connection of a client, a file descriptor, to another process, with the data that was read from it.
        Return False if that is not possible now."""
        try:
            socket.send_fds(self._outboxes[url], [data], [connection])
        except OSError:  # The data is too long, or the other process has many connections to accept.
            return False
        return True

    def call[T](self, url: str, work: Callable[[Any], T], timeout: float | None = None) -> T:
        """Run `work`, which can be pickled, on the state of another process's application. Raises `ProcessEndedError`,
        also after `timeout` seconds."""
        own_end, other_end = socket.socketpair()
        with closing(Connection(own_end.detach())) as connection, other_end:
            connection.send(work)
            if not self.pass_connection(url, other_end.fileno(), _CALL):
                raise ProcessEndedError
            other_end.close()
            if not connection.poll(timeout):
                raise ProcessEndedError
            try:
                result: T = connection.recv()
            except EOFError, ConnectionError:
                raise ProcessEndedError from None
            return result

    def call_others[T](self, work: Callable[[Any], T]) -> dict[int, T | None]:
        """Run `work` like `call` in all other processes. Return the results by their numbers; None for those that do
        not respond."""

        def run(number: int) -> T | None:
            with suppress(ProcessEndedError):
                return self.call(self._sockets[number].url, work, _REPORT_SECONDS)
            return None

        numbers = [number for number in range(len(self._sockets)) if number != self.number]
        with ThreadPoolExecutor(len(numbers)) as executor:
            return dict(zip(numbers, executor.map(run, numbers), strict=True))

    # Receiving

    async def listen(self, create_protocol: Callable[[], ClientProtocol]) -> asyncio.Server:
        """Accept forwarded requests, and the connections and calls of other processes."""
        loop, sockets = asyncio.get_running_loop(), self._sockets[self.number]
        loop.add_reader(sockets.inbox.fileno(), self._receive, create_protocol)
        return await loop.create_server(create_protocol, sock=sockets.listener)

    def stop_listening(self) -> None:
        asyncio.get_running_loop().remove_reader(self._sockets[self.number].inbox.fileno())

    def _receive(self, create_protocol: Callable[[], ClientProtocol]) -> None:
        try:
            data, descriptors, _, _ = socket.recv_fds(self._sockets[self.number].inbox, 2 * MAX_MESSAGE, 1)
        except BlockingIOError:
            return
        for descriptor in descriptors:
            if data == _CALL:
                threading.Thread(target=self._respond, args=(descriptor,), name="call", daemon=True).start()
                continue
            protocol = create_protocol()
            protocol.received_data = data
            task = asyncio.create_task(_accept(socket.socket(fileno=descriptor), protocol))
            self._tasks.add(task)
            task.add_done_callback(self._tasks.discard)

    def _respond(self, descriptor: int) -> None:
        """Run the call of another process. If it fails, the connection ends without a response."""
        with closing(Connection(descriptor)) as connection:
            try:
                connection.send(connection.recv()(self.state))
            except Exception as error:
                log.error("a call of another process failed", exc_info=error)


async def _accept(connection: socket.socket, protocol: ClientProtocol) -> None:
    with suppress(OSError):  # The client may have disconnected.
        await asyncio.get_running_loop().connect_accepted_socket(lambda: protocol, connection)
