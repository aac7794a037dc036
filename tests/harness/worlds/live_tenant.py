"""Helpers for the tests of live queries: a tenant with a clock that is set by hand, and a client that maintains its
rows."""

import asyncio
import itertools
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import aclosing, asynccontextmanager, contextmanager, suppress
from pathlib import Path
from typing import Any

from engine.database.live.delivery_queue import Cursor, Delta, LiveMessage, Resume, Snapshot
from engine.database.live.row_diff import Row
from engine.database.query.queries import QueryResult, run
from engine.database.read.read_options import LATEST, ReadOptions
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Command
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from memql.types.values import micros
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.commands import EPOCH

ME = Principal("usr_me")
FAST_LIMITS = Limits(live_gather_ms=0, text_commit_ms=0, graph_gather_ms=0)
DAY = 86_400_000_000


class ManualClock:
    """A clock that tests advance. Each call adds a millisecond. `monotonic` returns real seconds."""

    def __init__(self, start: int = micros(EPOCH)) -> None:
        self._now = start
        self._entropy = itertools.count(1)

    def now(self) -> int:
        self._now += 1_000
        return self._now

    def advance(self, microseconds: int) -> None:
        self._now += microseconds

    def monotonic(self) -> float:
        return time.monotonic()

    def entropy(self, count: int) -> bytes:
        return b"".join(next(self._entropy).to_bytes(8, "big") for _ in range(count // 8 + 1))[:count]


@contextmanager
def open_tenant(path: Path, limits: Limits = FAST_LIMITS, clock: ManualClock | None = None) -> Iterator[Tenant]:
    tenant = Tenant.open("t", path, Environment(clock or ManualClock(), limits, embedder=HashEmbedder()))
    assert isinstance(tenant, Tenant)
    try:
        yield tenant
    finally:
        tenant.close()


def write_command(tenant: Tenant, command: Command, principal: Principal = ME) -> Receipt:
    receipt = tenant.write_sync(command, principal)
    assert isinstance(receipt, Receipt), receipt
    return receipt


def run_at_cursor(
    tenant: Tenant, text: str, params: dict[str, Any], principal: Principal, cursor: Cursor | None
) -> QueryResult:
    """Return the current result of the query, or its result at a cursor."""
    options = ReadOptions(as_of=cursor.position, now=cursor.at) if cursor else LATEST
    result = run(tenant, text, params, principal, options)
    assert isinstance(result, QueryResult), result
    return result


class Client:
    """A subscriber that maintains its rows from the messages alone, as a client of the API does."""

    def __init__(
        self, tenant: Tenant, text: str, params: dict[str, Any] | None = None, principal: Principal = ME
    ) -> None:
        self.tenant, self.text, self.params, self.principal = tenant, text, params or {}, principal
        self.rows: dict[str, Row] = {}
        self.order: list[str] = []
        self.cursor: Cursor | None = None
        self.messages: list[LiveMessage] = []
        self.end_message: Resume | Refusal | None = None
        self._task: asyncio.Task[None] | None = None
        self._condition = asyncio.Condition()

    def subscribe(self) -> None:
        self._task = asyncio.create_task(self._receive_messages())

    async def _receive_messages(self) -> None:
        async with aclosing(
            self.tenant.live_queries.listen(self.text, self.params, self.principal, after=self.cursor)
        ) as subscription:
            async for message in subscription:
                async with self._condition:
                    self.receive(message)
                    self._condition.notify_all()

    def receive(self, message: LiveMessage) -> None:
        self.messages.append(message)
        match message:
            case Snapshot():
                self.rows = {row.key: row for row in message.rows}
                assert len(self.rows) == len(message.rows), "keys are unique"
                self.order = [row.key for row in message.rows]
                self.cursor = message.cursor
            case Delta():
                self._apply_delta(message)
                self.cursor = message.cursor
            case Resume() | Refusal():
                self.end_message = message

    def _apply_delta(self, delta: Delta) -> None:
        for key in delta.removed:
            del self.rows[key]
        for row in delta.changed:
            assert row.key in self.rows, "changed rows existed before"
        for row in delta.added:
            assert row.key not in self.rows, "added rows did not exist before"
        new_rows = (*delta.changed, *delta.added)
        moved_keys = {*delta.removed, *(row.key for row in new_rows)}
        self.order = [key for key in self.order if key not in moved_keys]
        for row in sorted(new_rows, key=lambda row: row.index or 0):
            self.order.insert(len(self.order) if row.index is None else row.index, row.key)
            self.rows[row.key] = row

    @property
    def values(self) -> list[tuple[Any, ...]]:
        """The values of the rows in order. Unordered rows are sorted by their text."""
        rows = [self.rows[key] for key in self.order]
        return [row.values for row in (rows if any(row.index is not None for row in rows) else sorted(rows, key=repr))]

    async def wait_until(self, condition: Any) -> None:
        """Wait until the condition is true for this client."""
        async with asyncio.timeout(MAX_SECONDS), self._condition:
            await self._condition.wait_for(lambda: condition(self))

    def raise_failure(self) -> None:
        """Raise the exception that has stopped the client from receiving messages, if there is one."""
        if self._task and self._task.done():
            self._task.result()

    async def unsubscribe(self) -> None:
        assert self._task is not None
        self._task.cancel()
        with suppress(asyncio.CancelledError):
            await self._task

    async def wait_for_end(self) -> None:
        """Wait for the last message."""
        assert self._task is not None
        await asyncio.wait_for(self._task, MAX_SECONDS)


@asynccontextmanager
async def subscribe_clients(*clients: Client) -> AsyncIterator[None]:
    """Subscribe the clients while the block runs. It starts when each has received its first rows."""
    message_counts = [len(client.messages) for client in clients]
    for client in clients:
        client.subscribe()
    for client, message_count in zip(clients, message_counts, strict=True):
        await client.wait_until(
            lambda subscriber, message_count=message_count: len(subscriber.messages) > message_count
        )
    try:
        yield
    finally:
        for client in clients:
            await client.unsubscribe()
