"""Copy the records of each home into its partitions, in order.

The home sends; a partition never asks before it responds to a user. So users go on while their home is unavailable.
In exchange, a write at home is acknowledged only when every partition has it. What the home's workers write is sent in
the background.
"""

import asyncio
import contextvars
from collections.abc import Coroutine, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

import structlog

from engine.database.journal.journal import JOURNAL_READ_ERRORS
from engine.database.read.read_view import ReadView
from engine.database.write.copies.decision import COPY_DIFFERS
from engine.database.write.copies.home_reader import read_copies
from engine.model.home_records import COPIER, CopyRecord
from engine.runtime.refusals import RefusedError, describe_for_log, unwrap
from engine.runtime.worker import increase_backoff
from engine.tenant.partitions.journals import name_journal, parse_journal_name
from engine.tenant.tenant import Tenant
from memql.catalog.partitions import HOME, PartitionMap
from memql.errors import Refusal, conflict, unavailable
from server.routing.peers import Peers

log = structlog.get_logger("memql")

_GATHER_SECONDS = 0.05
"""Time for which the records of the home's workers are collected before they are sent."""
_TAKEOVER_SECONDS = 1.0
"""Time between two looks whether this node has taken over a home of which it had a copy."""
_REMINDER_SECONDS = 30.0
"""Time after which the partitions of a process have their home opened again. After a crash, it may have records that
no request waits for."""
_CONCURRENT_CALLS = 16
"""Partitions that one write calls at once. Each stays open meanwhile, and `limits.open_tenants` allows only so many."""
_MAX_TASKS = 1_000
"""Background tasks from which no home is told any more which vectors are wanted."""


@dataclass(slots=True)
class _Progress:
    """How far one partition has the records of its home; None until it has said so. One task at a time sends to it."""

    position: int | None = None
    lock: asyncio.Lock = field(default_factory=asyncio.Lock)
    failure: RefusedError | None = None
    """That of the last call. Whoever has waited for that call fails with it, and doesn't wait as long again."""


class HomeCopier:
    """The copying for the homes and partitions of this process. All methods but `notice_open` run on the event loop."""

    def __init__(self, peers: Peers) -> None:
        self._peers, self._registry = peers, peers.registry
        self._progress: dict[Tenant, dict[int, _Progress]] = {}
        self._reminded: set[tuple[str, str]] = set()
        """The names and map IDs of the tenants whose home a task keeps reminding."""
        self._tasks: set[asyncio.Task[None]] = set()
        self._loop: asyncio.AbstractEventLoop | None = None
        peers.handlers |= {"copy": _receive, "purge": _purge, "settle": self._settle, "open": _do_nothing}
        peers.handlers["want vectors"] = _want_vectors

    def start(self) -> None:
        """Copy in the background from now on."""
        self._loop = asyncio.get_running_loop()
        self._registry.open_listeners.append(self.notice_open)
        for tenant in self._registry.open_tenants():
            self.notice_open(tenant)

    async def close(self) -> None:
        self._loop = None
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)

    # For requests

    async def publish(self, home: Tenant) -> Refusal | None:
        """Wait until the reads of every partition show all that an acquired home has now. Return why one doesn't."""
        assert home.catalog.partitions
        position, slots = home.position, asyncio.Semaphore(_CONCURRENT_CALLS)

        async def publish_in(number: int) -> Refusal | None:
            try:
                async with slots:
                    await self._send(home, number, position, shows=True)
            except RefusedError as error:
                return error.refusal
            return None

        return next(filter(None, await asyncio.gather(*map(publish_in, range(home.catalog.partitions.count)))), None)

    async def wait_for_home(
        self, tenant: str, partitions: PartitionMap, number: int, wait_ms: int | None, *, awaits_deferred: bool = True
    ) -> None:
        """Wait until a partition shows the memories of the home's events. Raise `RefusedError` if it takes too long."""
        argument = {"partition": number, "wait_ms": wait_ms, **({} if awaits_deferred else {"awaits_deferred": False})}
        await self._peers.call(tenant, partitions, HOME, "settle", argument)

    def want_vectors(self, tenant: str, partitions: PartitionMap, ids: Sequence[str]) -> None:
        """Ask the home to embed the documents of these sections first, without waiting for its answer."""

        async def call() -> None:
            with suppress(RefusedError):  # They then get their vectors in their turn.
                await self._peers.call(tenant, partitions, HOME, "want vectors", list(ids))

        if self._loop and len(self._tasks) < _MAX_TASKS:
            self._start_task(call())

    async def find_unpurged_places(self, tenant: str, partitions: PartitionMap) -> tuple[str, ...]:
        """Wait until no file of any partition holds erased content. Return where it may be left."""
        slots = asyncio.Semaphore(_CONCURRENT_CALLS)

        async def purge(number: int) -> list[str]:
            try:
                async with slots:
                    places = await self._peers.call(tenant, partitions, number, "purge")
            except RefusedError:
                places = ["files"]
            return [f"partition {number}: {place}" for place in places]

        return tuple(place for each in await asyncio.gather(*map(purge, range(partitions.count))) for place in each)

    def find_positions(self, home: Tenant) -> dict[int, int | None]:
        """Return how far each partition is known to have the records of a home of this process."""
        return {number: each.position for number, each in self._progress.get(home, {}).items()}

    # Sending

    async def _send(self, home: Tenant, number: int, position: int, *, shows: bool) -> None:
        """Send records until a partition has them up to a position. Raise `RefusedError` if it can't be done now."""
        assert home.catalog.partitions
        progress = self._progress.get(home, {}).get(number) or _Progress()
        earlier_failure = progress.failure
        while True:
            async with progress.lock:  # Not for the whole loop: a write needn't wait for the records after it.
                if progress.failure and progress.failure is not earlier_failure:
                    raise RefusedError(progress.failure.refusal)
                is_behind = progress.position is not None and progress.position < position
                if progress.position is not None and not is_behind and not shows:
                    return
                records = await self._read(home, progress.position or 0) if is_behind else []
                argument = {"records": records, "shows": shows}
                try:
                    copied: int = await self._peers.call(home.name, home.catalog.partitions, number, "copy", argument)
                except RefusedError as error:
                    progress.failure = error
                    raise
                progress.position, progress.failure = copied, None
                if copied > home.position and home.log.is_current():
                    message = f"partition {number} has records of its home that the home has lost"
                    raise RefusedError(conflict(COPY_DIFFERS, message, "", "restore the whole tenant from one backup"))
                if copied >= position:
                    return

    async def _read(self, home: Tenant, after: int) -> list[dict[str, Any]]:
        def read() -> list[dict[str, Any]]:
            copies: list[dict[str, Any]] = []
            self._registry.run_open(home, lambda: copies.extend(read_copies(home.journal, after)))
            return copies

        try:
            copies = await asyncio.to_thread(read)
        except JOURNAL_READ_ERRORS as error:
            hint = f"memql verify --tenant {home.name}"
            raise RefusedError(unavailable("JOURNAL_DAMAGED", "the home's journal can't be read", hint)) from error
        if not copies:
            message = "the home of the tenant is being closed"
            raise RefusedError(unavailable("PARTITION_UNAVAILABLE", message, "retry in a moment", is_temporary=True))
        return copies

    async def _settle(self, home: Tenant, argument: dict[str, Any]) -> None:
        awaits_deferred = argument.get("awaits_deferred", True)
        await home.readiness.memory_progress(home.position, argument["wait_ms"], awaits_deferred=awaits_deferred).wait()
        await self._send(home, argument["partition"], home.position, shows=True)

    # In the background

    def notice_open(self, tenant: Tenant) -> None:
        """Begin the work for a journal that was opened. Any thread may call this."""
        if tenant.catalog.partitions and (loop := self._loop):
            with suppress(RuntimeError):  # The loop is closed.
                loop.call_soon_threadsafe(self._begin, tenant, tenant.catalog.partitions, context=contextvars.Context())

    def _begin(self, tenant: Tenant, partitions: PartitionMap) -> None:
        if self._loop is None:
            return
        name, partition = parse_journal_name(tenant.name)
        if partition == HOME:
            self._start_task(self._follow(tenant, partitions))
        elif (name, partitions.id) not in self._reminded:
            self._reminded.add((name, partitions.id))
            self._start_task(self._remind_home(name, partitions))

    def _start_task(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _follow(self, home: Tenant, partitions: PartitionMap) -> None:
        """Send the records of a home until it is closed. A partition that is unavailable delays no other."""
        self._progress[home] = {number: _Progress() for number in range(partitions.count)}
        try:
            while home.log.is_follower and not home.record_feed.is_closed:  # noqa: ASYNC110  # Nothing announces it.
                await asyncio.sleep(_TAKEOVER_SECONDS)
            await asyncio.gather(*(self._follow_for(home, number) for number in range(partitions.count)))
        finally:
            del self._progress[home]

    async def _follow_for(self, home: Tenant, number: int) -> None:
        position, backoff = 1, 0.0  # A partition is created with the first record.
        while await home.record_feed.wait_for_records(position) and not home.record_feed.is_closed:
            await asyncio.sleep(backoff or _GATHER_SECONDS)
            target = home.position
            try:
                await self._send(home, number, target, shows=False)
                position, backoff = target, 0.0
            except Exception as error:
                if home.record_feed.is_closed:
                    return
                backoff = increase_backoff(backoff)
                problem = describe_for_log(error.refusal) if isinstance(error, RefusedError) else type(error).__name__
                log.warning("records not copied", tenant=home.name, partition=number, problem=problem, seconds=backoff)

    async def _remind_home(self, tenant: str, partitions: PartitionMap) -> None:
        names = [name_journal(tenant, number) for number in range(partitions.count)]
        try:
            while any(map(self._registry.is_open, names)):
                with suppress(RefusedError):
                    await self._peers.call(tenant, partitions, HOME, "open")
                await asyncio.sleep(_REMINDER_SECONDS)
        finally:
            self._reminded.discard((tenant, partitions.id))


async def _want_vectors(home: Tenant, ids: list[str]) -> None:
    def find_versions(view: ReadView) -> list[int]:
        return [item.dense for item in map(view.index.item, ids) if item]

    home.deferred_sections.want(unwrap(await home.read(find_versions, COPIER)))


# What a partition does for its home


async def _receive(partition: Tenant, argument: dict[str, Any]) -> int | Refusal:
    def copy() -> int | Refusal:
        position = partition.copy_records([CopyRecord.from_json(each) for each in argument["records"]])
        if argument["shows"] and not isinstance(position, Refusal):
            partition.show_copies()
        return position

    return await asyncio.to_thread(copy)


async def _purge(partition: Tenant, argument: None) -> tuple[str, ...]:
    return await asyncio.to_thread(partition.find_unpurged_places)


async def _do_nothing(tenant: Tenant, argument: None) -> None:
    return None
