"""Clients that write, read and are subscribed while a cluster fails, and what they were told.

Each request goes to any of the nodes. A client repeats it with the same idempotency key until it succeeds. A third of
the writes has no such key: then the client gives up if the outcome is unknown.
"""

import asyncio
import itertools
import random
import time
from bisect import bisect
from collections import Counter
from collections.abc import Callable, Coroutine
from dataclasses import dataclass, field
from functools import partial
from itertools import pairwise
from typing import Any

import httpx

from tests.harness.servers.resuming_subscriber import ResumingSubscriber
from tests.soak.cluster_faults import shop

TENANTS = tuple(f"t{number}" for number in range(4))
WRITERS_PER_TENANT = 2
SECONDS_BETWEEN_WRITES = 0.03
SECONDS_BETWEEN_READS = 0.05
WRITE_TIMEOUT_SECONDS = 3.0
"""Time after which a client tries another node."""
READ_TIMEOUT_SECONDS = 20.0
"""Long enough for the outdated answer of a node that was paused."""
MAX_STALENESS = 2.0
"""Age of the data that half of the reads accept, in seconds."""

MEMORIES = 5
"""Memories that a request writes, one after another."""
REMEMBER = f"""mutation ({", ".join(f"$text{n}: String!, $key{n}: String" for n in range(MEMORIES))}) {{ {
    " ".join(
        f"write{n}: remember(input: {{text: $text{n}, idempotencyKey: $key{n}}}) {{ ...result }}"
        for n in range(MEMORIES)
    )
} }}
fragment result on RememberResult {{ ... on Receipt {{ repeated }} ... on Error {{ problems {{ code }} }} }}"""
COUNT = "{ memories(first: 1) { totalCount } }"
TEXTS = """query ($after: String) {
  memories(first: 500, after: $after) { nodes { text } pageInfo { endCursor hasNextPage } }
}"""
CHANGES = """subscription ($after: String) { memoryChanged(after: $after) { __typename
  ... on Message { cursor } ... on MemoryChanged { memory { text } }
  ... on ResumeAfter { after } ... on Error { message retryable }
} }"""


@dataclass
class TenantHistory:
    """What clients were told about one tenant. Memories are identified by their texts."""

    acknowledged: set[str] = field(default_factory=set)
    acknowledged_at: list[float] = field(default_factory=list)
    unknown: set[str] = field(default_factory=set)
    """Writes without a key whose outcome is unknown."""
    refused: set[str] = field(default_factory=set)
    """Writes without a key that were refused."""
    received: Counter[str] = field(default_factory=Counter)
    """How often a subscription sent each memory."""


class Clients:
    """All clients of a cluster. `choose_url` returns the URL of a node for each request."""

    def __init__(self, choose_url: Callable[[], str], chance: random.Random) -> None:
        self.histories = {tenant: TenantHistory() for tenant in TENANTS}
        self.codes: Counter[str] = Counter()
        """How often each error was returned, and `repeated`: an unknown write had succeeded."""
        self.read_count = self.stale_count = 0
        self.shop = shop.Shop(self.execute)
        self._choose_url = choose_url
        self._random = chance
        self._http = httpx.AsyncClient(limits=httpx.Limits(max_connections=None), trust_env=False)
        self._is_ended = False
        self._tasks: list[asyncio.Task[None]] = []
        self._subscriptions: list[asyncio.Task[None]] = []

    async def start(self) -> None:
        """Start the writers of all tenants, which exist afterwards, then the others."""
        for tenant in TENANTS:
            await self._write(tenant, "first")
        for tenant in TENANTS:
            subscriber = ResumingSubscriber(self._choose_url, CHANGES, partial(self._receive, tenant), tenant)
            self._subscriptions.append(asyncio.create_task(subscriber.run_websocket()))
            await subscriber.is_subscribed.wait()
            self.histories[tenant].received.update(self.histories[tenant].acknowledged)
        for tenant, number in itertools.product(TENANTS, range(WRITERS_PER_TENANT)):
            self._start(self._write_continuously(tenant, number))
        self._start(self._read_continuously())
        await self.shop.open()
        for caller in range(shop.CALLERS):
            self._start(self.shop.sell_continuously(caller, lambda: self._is_ended))

    def _start(self, work: Coroutine[Any, Any, None]) -> None:
        self._tasks.append(asyncio.create_task(work))

    def _receive(self, tenant: str, message: dict[str, Any]) -> None:
        self.histories[tenant].received[message["memory"]["text"]] += 1

    async def execute(
        self,
        tenant: str,
        query: str,
        seconds: float = READ_TIMEOUT_SECONDS,
        max_staleness: float = 0,
        /,
        **variables: object,
    ) -> dict[str, Any] | str:
        """Run an operation once. Return its data, or the code of the error."""
        body = {"query": query, "variables": variables}
        headers = {"x-memql-tenant": tenant, "x-memql-max-staleness": str(max_staleness)}
        try:
            response = await self._http.post(self._choose_url(), json=body, headers=headers, timeout=seconds)
            result: dict[str, Any] = response.json()
        except httpx.ConnectError, httpx.ConnectTimeout:
            code = "connection refused"
        except (httpx.TransportError, ValueError) as error:
            code = type(error).__name__
        else:
            if "errors" not in result:
                return dict(result["data"])
            code = result["errors"][0]["extensions"]["code"]
        self.codes[code] += 1
        return str(code)

    async def _write_continuously(self, tenant: str, number: int) -> None:
        for count in itertools.count():
            if self._is_ended:
                return
            has_keys = self._random.random() < 0.67
            await self._write(tenant, f"{number}-{count}{'' if has_keys else '-keyless'}", has_keys=has_keys)
            await asyncio.sleep(SECONDS_BETWEEN_WRITES)

    async def _write(self, tenant: str, name: str, *, has_keys: bool = True) -> None:
        """Write some memories. With keys, repeat the request until all are acknowledged."""
        history, texts = self.histories[tenant], {f"write{n}": f"{name}-{n}" for n in range(MEMORIES)}
        variables = {f"text{n}": text for n, text in enumerate(texts.values())}
        if has_keys:
            variables |= {f"key{n}": text for n, text in enumerate(texts.values())}
        while texts:
            result = await self.execute(tenant, REMEMBER, WRITE_TIMEOUT_SECONDS, **variables)
            for field_name, text in list(texts.items()):
                code = result if isinstance(result, str) else self._find_error(result[field_name])
                if code is None:
                    history.acknowledged.add(text)
                    history.acknowledged_at.append(time.monotonic())
                elif not has_keys:
                    (history.refused if code in REFUSALS else history.unknown).add(text)
                if code is None or not has_keys:
                    del texts[field_name]
            if texts:
                await asyncio.sleep(0.05)

    def _find_error(self, outcome: dict[str, Any]) -> str | None:
        """Return the code of the error that prevented a write."""
        if "problems" in outcome:
            code: str = outcome["problems"][0]["code"]
            self.codes[code] += 1
            return code
        self.codes["repeated"] += outcome["repeated"]
        return None

    async def _read_continuously(self) -> None:
        """Start reads at regular times, also while others wait for a response."""
        while not self._is_ended:
            self._start(self._read(self._random.choice(TENANTS)))
            self._tasks = [task for task in self._tasks if not task.done() or task.exception()]
            await asyncio.sleep(SECONDS_BETWEEN_READS)

    async def _read(self, tenant: str) -> None:
        """Read the current data, or data that may be outdated. Then a copy may respond."""
        max_staleness = self._random.choice((0, MAX_STALENESS))
        minimum = bisect(self.histories[tenant].acknowledged_at, time.monotonic() - max_staleness)
        result = await self.execute(tenant, COUNT, READ_TIMEOUT_SECONDS, max_staleness)
        if isinstance(result, dict):
            self.read_count += 1
            self.stale_count += result["memories"]["totalCount"] < minimum

    def find_longest_pause(self, start: float) -> float:
        """Return the longest time since `start` in which no write to some tenant was acknowledged."""
        times = ([each for each in history.acknowledged_at if each > start] for history in self.histories.values())
        return max(after - before for each in times for before, after in pairwise([start, *each, time.monotonic()]))

    async def stop(self) -> None:
        """Let all clients finish their current requests."""
        self._is_ended = True
        while self._tasks:
            tasks, self._tasks = self._tasks, []
            await asyncio.gather(*tasks)

    async def read_texts(self, tenant: str) -> Counter[str]:
        """Return the texts of all memories, and how often each is there."""
        texts: Counter[str] = Counter()
        after: str | None = None
        while True:
            result = await self.execute(tenant, TEXTS, after=after)
            if isinstance(result, dict):
                texts.update(node["text"] for node in result["memories"]["nodes"])
                page = result["memories"]["pageInfo"]
                if not page["hasNextPage"]:
                    return texts
                after = page["endCursor"]

    async def wait_for_subscriptions(self, tenant: str, texts: Counter[str]) -> None:
        """Wait until the subscription has sent all these memories, or nothing for ten seconds."""
        received, last_count, waited = self.histories[tenant].received, 0, 0
        while texts.keys() - received.keys() and waited < 100:
            waited = waited + 1 if received.total() == last_count else 0
            last_count = received.total()
            await asyncio.sleep(0.1)

    async def close(self) -> list[Exception]:
        """End all clients. Return the exceptions of those that have failed."""
        tasks = [*self._subscriptions, *self._tasks]
        for task in tasks:
            task.cancel()
        results = await asyncio.gather(*tasks, return_exceptions=True)
        await self._http.aclose()
        return [result for result in results if isinstance(result, Exception)]


REFUSALS = frozenset(
    {
        "connection refused",
        "NOT_OWNER",
        "ETCD_UNAVAILABLE",
        "STORAGE_FAILED",
        "STORAGE_FULL",
        "LOG_FULL",
        "ARCHIVE_DIFFERS",
    }
)
"""Errors that say that nothing was written."""
