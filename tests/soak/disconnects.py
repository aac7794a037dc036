"""Abort thousands of client connections at random points, and check that the server leaks nothing.

    python -m tests.soak.disconnects [--times 10000] [--at-once 50]

After each quarter of the connections it prints what the server holds: tasks, subscribers, channels, threads, files,
Python objects and memory. It fails if there is more of it at the end than after the first quarter, when everything that
is created once exists. Data is written all the time, and the stores grow with it. Therefore a second server without
clients gets the same writes: the memory that clients cost is the difference between the two.
"""

import argparse
import asyncio
import ctypes
import gc
import itertools
import json
import random
import subprocess
import sys
import tempfile
import threading
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import httpx
import orjson

from tests.harness.repository import ROOT
from tests.harness.servers.server_process import execute

OPERATIONS = (
    "subscription { memoryChanged { __typename ... on Message { cursor } } }",
    'subscription { memoryChanged(after: "1") { ... on MemoryChanged { memory { text history { version } } } } }',
    'subscription { itemChanged(where: {tags: {has: "kept"}}) { ... on Message { cursor } } }',
    'subscription { memqlLive(query: "LIVE MATCH (m:Memory) RETURN count(*) AS n") { ... on Message { cursor } } }',
    'subscription { memqlLive(query: "LIVE MATCH (m:Memory) RETURN m.text LIMIT 5") { ... on Message { cursor } } }',
    'subscription { searchStream(input: {text: "tea"}) { ... on SearchResults { complete } } }',
    "subscription { auditRecorded { ... on Message { cursor } } }",
    "{ memories(first: 50) { nodes { text provenance { actor } } } }",
    "subscription { nope }",
)
CACHED_RECORDS = 4_200
"""Records to write first: a few more than the server caches for subscribers that are slightly behind. With fewer
clients than this, memory is not checked."""
READ_THREADS = 8
"""The setting `requests.threads`. Each thread keeps a file and a page cache open; with so few, all exist after the
first quarter."""
ABORT_POINTS = ("init", "subscribed", "message", "handshake", "events", "complete")
"""How far a client gets before it aborts its connection."""
MEMORY_TOLERANCE = {"heap": 4 * 2**20, "blocks": 20_000, "memory": 8 * 2**20}
"""How much more three quarters of the clients may leave than there is on the other server. `heap` is bytes in use and
`blocks` is blocks of Python: half a KB and three blocks for each of 7,500 clients, while a subscription takes a hundred
KB. `memory` is bytes of the process; fragmentation changes it in both directions even if the same amount is in use."""
OBJECT_TOLERANCE = 20_000
"""Python objects that the data written in the meantime may add; a leaked subscription has several hundred."""


def print_line(line: str) -> None:
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


class _MallocInfo(ctypes.Structure):
    _fields_ = tuple((f"f{index}", ctypes.c_size_t) for index in range(10))


def heap_bytes() -> int:
    """Return the bytes of glibc's heap that are in use, after it has returned free memory to the system."""
    libc = ctypes.CDLL(None)
    libc.malloc_trim(0)
    libc.mallinfo2.restype = _MallocInfo
    info = libc.mallinfo2()
    # `hblkhd` and `uordblks`: memory mapped for single large blocks, and memory in use in the arenas.
    return int(info.f4 + info.f7)


def serve(folder: str) -> None:
    """Run the server. For each line on standard input, print what the server holds as one line of JSON."""
    from memql.errors import Problem
    from server.config import log_format
    from server.config.listener import open_listener
    from server.config.request_limits import RequestLimits
    from server.config.settings import LoadedSettings, Settings
    from server.graphql.schema import make_schema
    from server.graphql.subscriptions.operation_stream import OperationStreams
    from server.http.serving import RunningCheck
    from server.http.serving import serve as run_app

    def on_started(is_running: RunningCheck) -> None:
        loop = asyncio.get_running_loop()

        def measure() -> dict[str, int]:
            gc.collect()
            (streams,) = (each for each in gc.get_objects() if isinstance(each, OperationStreams))
            return {
                "tasks": len(asyncio.all_tasks(loop)),
                "subscribers": streams.count,
                "channels": streams.channel_count,
                "connections": len(streams.connections),
                "objects": len(gc.get_objects()),
                "heap": heap_bytes(),
                "blocks": sys.getallocatedblocks(),
                "threads": sum(not each.name.startswith("read") for each in threading.enumerate()),
            }

        async def measure_on_loop() -> dict[str, int]:
            return measure()

        def print_measurements() -> None:
            for _ in sys.stdin:
                print_line(json.dumps(asyncio.run_coroutine_threadsafe(measure_on_loop(), loop).result()))

        print_line(str(port))
        threading.Thread(target=print_measurements, daemon=True).start()

    listener = open_listener("127.0.0.1", 0)
    assert not isinstance(listener, Problem)
    port = listener.getsockname()[1]
    log_format.configure_logging("json", "error")
    requests = RequestLimits(threads=READ_THREADS)
    settings = Settings(data=Path(folder), embedder="none", requests=requests)
    run_app(LoadedSettings(settings, {}), make_schema(requests), listener, on_started)


class MonitoredServer:
    """A server in another process that reports what it holds."""

    def __init__(self, folder: str) -> None:
        command = [sys.executable, "-m", "tests.soak.disconnects", "--serve", folder]
        self._process = subprocess.Popen(
            command, cwd=ROOT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1
        )
        self.port = int(self._read_line())
        self.url = f"http://127.0.0.1:{self.port}/graphql"

    def _read_line(self) -> str:
        assert self._process.stdout is not None
        return self._process.stdout.readline()

    def measure(self) -> dict[str, int]:
        assert self._process.stdin is not None
        self._process.stdin.write("\n")
        measurements: dict[str, int] = json.loads(self._read_line())
        process_folder = Path(f"/proc/{self._process.pid}")
        measurements["files"] = sum(1 for _ in (process_folder / "fd").iterdir())
        measurements["memory"] = int((process_folder / "statm").read_text().split()[1]) * 4096
        return measurements

    async def wait_until_idle(self, baseline: dict[str, int] | None = None, seconds: float = 20) -> dict[str, int]:
        """Wait until the server has noticed that all clients are disconnected, and return what it holds. With
        `baseline`, also wait until it holds no more than that."""
        for _ in range(int(seconds / 0.2)):
            await asyncio.sleep(0.2)
            measurements = await asyncio.to_thread(self.measure)
            is_idle = not (measurements["subscribers"] or measurements["channels"] or measurements["connections"])
            if is_idle and (baseline is None or not find_leaks(baseline, measurements)):
                break
        return measurements

    def stop(self) -> None:
        self._process.terminate()
        self._process.communicate(timeout=20)


def find_leaks(before: dict[str, int], after: dict[str, int]) -> list[str]:
    """Return the names of the counts that grew by more than their tolerance; memory is not included."""
    tolerance = {"files": READ_THREADS, "objects": OBJECT_TOLERANCE}
    names = before.keys() - MEMORY_TOLERANCE.keys()
    return [name for name in names if after[name] > before[name] + tolerance.get(name, 0)]


async def connect_and_abort(url: str, rng: random.Random) -> None:
    """Connect one client, and abort its connection at a random point."""
    abort_point, document = rng.choice(ABORT_POINTS), rng.choice(OPERATIONS)
    host, port = url.removeprefix("http://").removesuffix("/graphql").split(":")
    reader, writer = await asyncio.open_connection(host, int(port))
    try:
        async with asyncio.timeout(2):
            if abort_point == "events":
                await _request_events(reader, writer, document, rng)
            else:
                await _open_websocket(reader, writer, abort_point, document)
        await asyncio.sleep(rng.choice((0, 0, 0.005)))
    except OSError, TimeoutError, asyncio.IncompleteReadError:
        pass
    finally:
        writer.transport.abort()
        with suppress(OSError):
            await writer.wait_closed()


async def _open_websocket(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, abort_point: str, document: str
) -> None:
    writer.write(HANDSHAKE)
    await reader.readuntil(b"\r\n\r\n")
    if abort_point == "handshake":
        return
    writer.write(_websocket_frame({"type": "connection_init"}))
    if abort_point == "init":
        return
    writer.write(_websocket_frame({"type": "subscribe", "id": "1", "payload": {"query": document}}))
    if abort_point in ("message", "complete"):
        await reader.readuntil(b'"id":"1"')
    if abort_point == "complete":
        writer.write(_websocket_frame({"type": "complete", "id": "1"}))


async def _request_events(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, document: str, rng: random.Random
) -> None:
    body = orjson.dumps({"query": document})
    head = f"POST /graphql HTTP/1.1\r\nhost: localhost\r\naccept: text/event-stream\r\ncontent-length: {len(body)}\r\n"
    writer.write(f"{head}content-type: application/json\r\n\r\n".encode() + body)
    if rng.random() < 0.7:
        await reader.read(100)


HANDSHAKE = (
    b"GET /graphql HTTP/1.1\r\nhost: localhost\r\nupgrade: websocket\r\nconnection: upgrade\r\n"
    b"sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\nsec-websocket-version: 13\r\n"
    b"sec-websocket-protocol: graphql-transport-ws\r\n\r\n"
)


def _websocket_frame(message: dict[str, Any]) -> bytes:
    """Return a text frame. Clients must mask their frames; a mask of zeros leaves the text as it is."""
    text = orjson.dumps(message)
    size = bytes([0x80 | len(text)]) if len(text) < 126 else b"\xfe" + len(text).to_bytes(2, "big")
    return b"\x81" + size + bytes(4) + text


async def write_continuously(urls: Sequence[str]) -> None:
    """Write the same new memories to each server until cancelled, so that there are messages to send. It revises none:
    revisions need checkpoints, and a checkpoint of Kùzu leaks 289 KB."""
    mutation = 'mutation ($text: String!) { remember(input: {text: $text, tags: ["kept"]}) { __typename } }'
    async with httpx.AsyncClient(timeout=30) as http:
        for number in itertools.count():
            for url in urls:
                await execute(http, url, mutation, text=f"tea {number}")
            await asyncio.sleep(0.25)


async def write_tasks(url: str, count: int) -> None:
    """Write `count` records, so that the server's cache of records is full and later records replace earlier ones."""
    mutation = 'rememberTask(input: {title: "task"}) { __typename }'
    document = f"mutation {{ {' '.join(f'a{n}: {mutation}' for n in range(50))} }}"
    async with httpx.AsyncClient(timeout=60) as http:
        for _ in range(count // 50):
            await execute(http, url, document)


async def run(connections: int, concurrency: int, seed: int = 7) -> list[str]:
    """Abort this number of connections, and return the names of everything that leaked."""
    checks_memory = connections > CACHED_RECORDS
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        names = ("clients", "none") if checks_memory else ("clients",)
        servers = [MonitoredServer(f"{folder}/{name}") for name in names]
        for server in servers:
            stack.callback(server.stop)
        rng, semaphore = random.Random(seed), asyncio.Semaphore(concurrency)

        async def connect_client() -> None:
            async with semaphore:
                await connect_and_abort(servers[0].url, rng)

        async def connect_clients(count: int) -> None:
            write_task = asyncio.create_task(write_continuously([each.url for each in servers]))
            await asyncio.gather(*(connect_client() for _ in range(count)))
            write_task.cancel()
            await asyncio.gather(write_task, return_exceptions=True)

        for server in servers:
            async with httpx.AsyncClient() as http:
                await execute(http, server.url, 'mutation { remember(input: {text: "tea"}) { __typename } }')
                # The first search starts the thread that records use. The clients may abort all of theirs for a while.
                await execute(http, server.url, '{ search(input: {text: "tea"}) { nodes { id } } }')
            if checks_memory:
                await write_tasks(server.url, CACHED_RECORDS)
        measurements: list[list[dict[str, int]]] = []
        for quarter in (1, 2, 3, 4):
            await connect_clients(connections // 4)
            current = [await servers[0].wait_until_idle(measurements[0][0] if measurements else None)]
            current += [await server.wait_until_idle() for server in servers[1:]]
            measurements.append(current)
            print_line(f"after {connections // 4 * quarter:,}: {current[0]}")
            for control in current[1:]:
                print_line(f"  without clients: {control}")
    (first, *_), (last, *_) = measurements[0], measurements[-1]
    leaks = find_leaks(first, last)
    for name, tolerance in MEMORY_TOLERANCE.items() if checks_memory else ():
        growth, growth_without_clients = (
            after[name] - before[name] for before, after in zip(measurements[0], measurements[-1], strict=True)
        )
        print_line(f"{name} grew by {growth:,}, and by {growth_without_clients:,} without clients")
        leaks += [name] if growth - growth_without_clients > tolerance else []
    return leaks


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--times", type=int, default=10_000)
    parser.add_argument("--at-once", type=int, default=50)
    parser.add_argument("--serve")
    options = parser.parse_args()
    if options.serve:
        serve(options.serve)
    elif leaks := asyncio.run(run(options.times, options.at_once)):
        raise SystemExit(f"leaked: {', '.join(leaks)}")
