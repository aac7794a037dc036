"""Attack a server with requests that cost much more to answer than to send, and measure what others notice.

    python -m tests.soak.attacks [NAME...]

Each attack must be refused by a limit that the response names. Meanwhile another client sends small requests, one after
the other. For each attack one line is printed: how long it took, the median, 99th percentile and maximum of the other
client's response times, the peak of the server's memory, and the refusal. The first line has the response times without
an attack, which depend on the machine.
"""

import argparse
import asyncio
import gzip
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx
import orjson

from tests.harness.servers.server_process import ServerProcess, execute

NAMES = ("Ada", "Ben", "Cleo", "Dov", "Oslo", "Rome")
"""Names in the events. Each is an entity that hundreds of memories mention, so that paths branch everywhere."""
CONNECTIONS = 2_000
"""Idle connections that are opened; a tenth of it is the number of slow ones."""
BASELINE_SECONDS = 3
SLOW_REQUEST = (
    b"POST /graphql HTTP/1.1\r\nhost: localhost\r\n"
    b"content-type: application/json\r\ncontent-length: 9999999\r\n\r\n" + b" " * 60_000
)
MEMQL = """query ($query: String!) { memql(query: $query) {
    __typename ... on MemqlError { problems { code message } } ... on Error { problems { code message } }
} }"""
RECORD = """mutation ($input: RecordEventsInput!) { recordEvents(input: $input) { ... on Receipt { position } } }"""

QUERIES: Mapping[str, str] = {
    "cartesian product": "MATCH (a), (b), (c), (d) RETURN count(*)",
    "sorted product": "MATCH (a), (b), (c), (d) RETURN a.id ORDER BY d.id, b.id LIMIT 1",
    "doubled text": "RETURN reduce(t = 'a', i IN range(1, 60) | t + t)",
    "doubled list": "RETURN reduce(t = [1], i IN range(1, 60) | t + t)",
    "nested lists": "RETURN reduce(t = [1], i IN range(1, 60) | [t, t])",
    "nested maps": "RETURN reduce(t = {a: 1}, i IN range(1, 60) | {a: t, b: t})",
    "large result": "UNWIND range(1, 9000) AS i RETURN reduce(t = 'a', j IN range(1, 16) | t + t)",
    "nested loops": "RETURN reduce(s = 0, i IN range(1, 999999) | reduce(t = s, j IN range(1, 999999) | t + j))",
    "12 hops": "MATCH (a)-[*12]-(b) RETURN count(*)",
    "12 relations": f"MATCH (a){'--()' * 12} RETURN count(*)",
    "nested subqueries": f"MATCH (a) WHERE {'EXISTS { (a)--() WHERE ' * 30}true{'}' * 30} RETURN count(*)",
    "MemQL brackets": f"RETURN {'(' * 30_000}1{')' * 30_000}",
    "expression (a+)+$": "RETURN reduce(t = 'a', i IN range(1, 19) | t + t) + 'b' =~ '(a+)+$' AS x",
}
"""Attacks by a MemQL query. The last one is answered: RE2 needs linear time for any expression."""
BODIES: Mapping[str, bytes] = {
    "JSON brackets": b"[" * 100_000,
    "GraphQL brackets": orjson.dumps({"query": "{a" * 100_000}),
    "20,000 aliases": orjson.dumps({"query": f"{{ {' '.join(f'a{n}: position' for n in range(20_000))} }}"}),
    "20,000 fields": orjson.dumps({"query": f"{{ {'position ' * 20_000} }}"}),
    "large body": b" " * 20_000_000,
}
"""Attacks by the body of a request."""
OTHER_ATTACKS = ("inflating body", "slow bodies", "idle connections")


@dataclass(frozen=True, slots=True)
class AttackResult:
    """What the attacker received, and what the other client noticed meanwhile."""

    name: str
    seconds: float
    response: str
    waits: list[float]
    """The response times of the other client in milliseconds, sorted."""
    memory_bytes: int

    def __str__(self) -> str:
        count = len(self.waits)
        waits = f"{self.waits[count // 2]:6.1f} {self.waits[count * 99 // 100]:6.1f} {self.waits[-1]:6.1f} ms"
        return f"{self.name:20} {self.seconds:6.2f} s  {waits}  {self.memory_bytes // 2**20:5,} MB  {self.response}"


async def attack(server: ServerProcess, name: str, connections: int = CONNECTIONS) -> AttackResult:
    """Run one attack on a server with data."""
    attacks: dict[str, Callable[[], Awaitable[str]]] = {}
    async with httpx.AsyncClient(timeout=120) as http:

        async def send(body: bytes, **headers: str) -> str:
            headers |= {"content-type": "application/json"}
            return _describe_response(await http.post(server.url, content=body, headers=headers))

        def send_query(query: str) -> Callable[[], Awaitable[str]]:
            return lambda: send(orjson.dumps({"query": MEMQL, "variables": {"query": query}}))

        attacks |= {name: send_query(query) for name, query in QUERIES.items()}
        attacks |= {name: lambda body=body: send(body) for name, body in BODIES.items()}  # type: ignore[misc]
        bomb = gzip.compress(bytes(50_000_000)) if name == "inflating body" else b""
        attacks["inflating body"] = lambda: send(bomb, **{"content-encoding": "gzip"})
        attacks["slow bodies"] = lambda: _send_slowly(server, connections // 10)
        attacks["idle connections"] = lambda: _open_connections(server, connections)
        return await _measure(server, name, attacks[name])


def _describe_response(response: httpx.Response) -> str:
    body = response.json()
    errors = body.get("errors") or next(iter(body["data"].values())).get("problems", ())
    if not errors:
        return "answered"
    code = errors[0].get("code") or errors[0]["extensions"]["code"]
    return f"{code}: {errors[0]['message']}"


async def measure_baseline(server: ServerProcess) -> AttackResult:
    """Measure the response times without an attack."""

    async def wait() -> str:
        await asyncio.sleep(BASELINE_SECONDS)
        return ""

    return await _measure(server, "no attack", wait)


async def _measure(server: ServerProcess, name: str, work: Callable[[], Awaitable[str]]) -> AttackResult:
    """Run one attack while another client sends small requests. At least one of them runs during the attack."""
    waits: list[float] = []
    memory_bytes = 0
    async with httpx.AsyncClient(timeout=120) as http:
        await execute(http, server.url, "{ position }")  # connect first
        started_at = time.perf_counter()
        running = asyncio.ensure_future(work())
        await asyncio.sleep(0)
        while not waits or not running.done():
            sent_at = time.perf_counter()
            await execute(http, server.url, "{ position }")
            waits.append((time.perf_counter() - sent_at) * 1_000)
            memory_bytes = max(memory_bytes, server.memory_bytes)
            await asyncio.sleep(0.005)
        response = await running
    return AttackResult(name, time.perf_counter() - started_at, response, sorted(waits), memory_bytes)


# Slow and idle connections


@asynccontextmanager
async def _connections(server: ServerProcess, count: int, data: bytes) -> Any:
    """Open this many connections and send the same bytes on each."""
    async with AsyncExitStack() as stack:
        connections = []
        for _ in range(count):
            reader, writer = await asyncio.open_connection("127.0.0.1", server.port)
            stack.callback(writer.close)
            writer.write(data)
            connections.append((reader, writer))
        yield connections


async def _send_slowly(server: ServerProcess, count: int) -> str:
    """Begin many large bodies, and send one byte of each from time to time until the server ends the connection."""
    async with _connections(server, count, SLOW_REQUEST) as connections:

        async def drip(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> bytes:
            answer = asyncio.ensure_future(reader.read(1_000))
            while not answer.done():
                with suppress(OSError):
                    writer.write(b" ")
                await asyncio.wait([answer], timeout=0.2)
            return answer.result()

        answers = await asyncio.gather(*(drip(*connection) for connection in connections))
    return _describe_endings(answers)


async def _open_connections(server: ServerProcess, count: int) -> str:
    """Open many connections, and wait until the server ends all of them."""
    async with _connections(server, count, b"") as connections:
        answers = await asyncio.gather(*(reader.read(1_000) for reader, _ in connections))
    return _describe_endings(answers)


def _describe_endings(answers: Iterable[bytes]) -> str:
    messages = {orjson.loads(answer.partition(b"\r\n\r\n")[2])["errors"][0]["message"] for answer in answers if answer}
    return f"LIMIT_EXCEEDED: {', '.join(sorted(messages))}"


# The data


async def record_data(server: ServerProcess, event_count: int = 1_000) -> None:
    """Record events that mention the same few names, and wait for their memories."""
    async with httpx.AsyncClient(timeout=120) as http:
        entities = " ".join(
            f'e{index}: rememberEntity(input: {{name: "{name}"}}) {{ __typename }}' for index, name in enumerate(NAMES)
        )
        await execute(http, server.url, f"mutation {{ {entities} }}")
        events = [
            {"content": f"{NAMES[n % 6]} met {NAMES[n % 5]} and {NAMES[n % 4]} at table {n}."}
            for n in range(event_count)
        ]
        await execute(http, server.url, RECORD, input={"stream": {"key": "talk"}, "events": events})
        for _ in range(60):
            with suppress(AssertionError):  # the memories are not ready yet
                await execute(http, server.url, "{ position(waitForMemories: true) }")
                return
    raise TimeoutError("the events were not consolidated")


async def main(names: list[str]) -> None:
    with tempfile.TemporaryDirectory() as folder:
        server = ServerProcess(Path(folder), **{"requests.request_seconds": 5})
        server.start()
        try:
            await record_data(server)
            sys.stdout.write(f"{'attack':20} {'time':>8}    p50    p99    max of others   memory  refusal\n")
            sys.stdout.write(f"{await measure_baseline(server)}\n")
            for name in names or [*QUERIES, *BODIES, *OTHER_ATTACKS]:
                sys.stdout.write(f"{await attack(server, name)}\n")
                sys.stdout.flush()
        finally:
            server.stop()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help="attacks to run; default: all")
    asyncio.run(main(parser.parse_args().names))
