"""A TCP proxy on this machine that behaves like a bad network: data is late, or does not arrive."""

import asyncio
from contextlib import suppress


class Direction:
    """One direction of a proxy."""

    def __init__(self) -> None:
        self.delay_seconds = 0.0
        self._is_open = asyncio.Event()
        self._is_open.set()

    def cut(self) -> None:
        """Keep all data back until `restore`. The connections stay open, as if packets were lost."""
        self._is_open.clear()

    def restore(self) -> None:
        self.delay_seconds = 0.0
        self._is_open.set()

    async def copy(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Copy data until one of the connections ends."""
        with suppress(OSError):
            while data := await reader.read(65_536):
                if self.delay_seconds:
                    await asyncio.sleep(self.delay_seconds)
                await self._is_open.wait()
                writer.write(data)
                await writer.drain()


class TcpProxy:
    """Forwards connections from `port` to the port `target`. Create it with `start`."""

    def __init__(self, target: int) -> None:
        self.port = 0
        self.target = target
        self.requests = Direction()
        self.responses = Direction()
        self._server: asyncio.Server | None = None
        self._tasks: set[asyncio.Task[None]] = set()

    @classmethod
    async def start(cls, target: int = 0) -> TcpProxy:
        proxy = cls(target)
        await proxy.listen()
        return proxy

    async def listen(self) -> None:
        """Accept connections again after `refuse`."""
        if self._server is None:
            self._server = await asyncio.start_server(self._accept, "127.0.0.1", self.port)
            self.port = self._server.sockets[0].getsockname()[1]

    def refuse(self) -> None:
        """Refuse new connections, because the target does not run."""
        if self._server:
            self._server.close()
            self._server = None

    def _accept(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task = asyncio.create_task(self._forward(reader, writer))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writers = [writer]
        try:
            target_reader, target_writer = await asyncio.open_connection("127.0.0.1", self.target)
            writers.append(target_writer)
            copies = (
                asyncio.create_task(self.requests.copy(reader, target_writer)),
                asyncio.create_task(self.responses.copy(target_reader, writer)),
            )
            try:
                await asyncio.wait(copies, return_when=asyncio.FIRST_COMPLETED)
            finally:
                for copy in copies:
                    copy.cancel()
        except OSError:
            pass  # The target does not run.
        finally:
            for each in writers:
                each.close()

    def cut(self) -> None:
        """Cut both directions."""
        self.requests.cut()
        self.responses.cut()

    def delay(self, seconds: float) -> None:
        """Delay the data of both directions."""
        self.requests.delay_seconds = self.responses.delay_seconds = seconds

    def restore(self) -> None:
        """Let all data through again."""
        self.requests.restore()
        self.responses.restore()

    async def close(self) -> None:
        self.refuse()
        for task in list(self._tasks):
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
