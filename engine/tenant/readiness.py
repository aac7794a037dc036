"""What reads wait for: a journal position, the stores that they use, and the memories of events.

A wait that takes too long is refused. The refusal says what is missing, how far it is, and that the read can be
repeated.
"""

import asyncio
import math
import threading
from collections import OrderedDict
from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import replace

from cachetools import LRUCache

from engine.database.journal.journal import Journal
from engine.database.journal.record_log import NOT_OWNER
from engine.database.projections.columns.grants import Grants
from engine.database.projections.columns.version_columns import Columns
from engine.database.projections.columns.visibility import visible_owners
from engine.database.projections.worker import ProjectionWorker
from engine.database.read.read_options import ReadOptions
from engine.limits import Limits
from engine.memory.lifecycle.backlog import AwaitedEvents
from engine.memory.lifecycle.early_messages import MIN_BACKLOG
from engine.memory.lifecycle.workers.filling_worker import FillingWorker
from engine.memory.lifecycle.workers.mention_worker import MentionWorker
from engine.memory.lifecycle.workers.worker import ConsolidationWorker, needs_consolidation
from engine.model.commands import RecordEvents
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.model.record_format import Record
from engine.runtime.cancellation import current_cancellation
from engine.runtime.clock import Clock
from engine.runtime.refusals import RefusedError
from engine.runtime.worker import WorkerPhase, WorkerStatus
from memql.compiler import Store
from memql.errors import Refusal, unavailable
from memql.types.values import FOREVER

MAX_WRITERS = 10_000
"""Principals whose last writes are remembered one by one."""
_MAX_COMPARED_RECORDS = 1_000
_SURELY_LATE = 2
"""The multiple of a wait's limit from which an estimate shows that it is in vain."""
_MIN_POLL_SECONDS, _MAX_POLL_SECONDS = 0.1, 0.25
"""Time between two looks at the progress of consolidation, unless it reports some. It grows with the time that the
read has waited."""


class LastWrites:
    """The last position with events that was written by each principal or for it, and the last one with anything else.

    A service records the events of its users, who then read with their own rights: their reads show what was written
    for them. What consolidation writes counts only once the principal has waited for it.

    Of the principals that have not written for the longest time, only the highest position is remembered. All of them
    get that one, so that a read may wait for too much, but never for too little.
    """

    def __init__(self) -> None:
        self._positions: OrderedDict[str, tuple[int, int]] = OrderedDict()
        self._minimum = 0
        self._lock = threading.Lock()

    def add(self, records: Sequence[Record]) -> None:
        """Add committed records, in order."""
        for record in records:
            principals = {record.actor}
            if record.actor != CONSOLIDATION_ID:
                principals.update(event.owner for event in record.item_events)
            event_position = record.position if needs_consolidation(record) else 0
            other_position = record.position if record.command != RecordEvents.__name__ else 0
            for principal in principals:
                self._advance(principal, event_position, other_position)

    def add_awaited(self, principal: Principal, position: int) -> None:
        """Add the position of memories that the principal has waited for, so that its next reads don't lose them."""
        self._advance(principal.id, 0, position)

    def _advance(self, principal_id: str, event_position: int, other_position: int) -> None:
        with self._lock:
            old_event, old_other = self._positions.get(principal_id, (self._minimum, self._minimum))
            self._positions[principal_id] = max(old_event, event_position), max(old_other, other_position)
            self._positions.move_to_end(principal_id)
            if len(self._positions) > MAX_WRITERS:
                oldest = next(iter(self._positions))
                self._minimum = max(self._minimum, *self._positions[oldest])
                del self._positions[oldest]

    def position(self, principal: Principal) -> int:
        return max(self.event_position(principal), self.other_position(principal))

    def event_position(self, principal: Principal) -> int:
        return self._positions.get(principal.id, (self._minimum, self._minimum))[0]

    def other_position(self, principal: Principal) -> int:
        return self._positions.get(principal.id, (self._minimum, self._minimum))[1]


class Readiness:
    """Lets the reads of one tenant wait."""

    def __init__(
        self,
        journal: Journal,
        columns: Columns,
        grants: Grants,
        workers: Mapping[str, ProjectionWorker],
        consolidation: ConsolidationWorker | None,
        clock: Clock,
        limits: Limits,
        mentions: MentionWorker | None = None,
        filling: FillingWorker | None = None,
    ) -> None:
        self._filling = filling
        self._mentions = mentions
        self._journal = journal
        self._columns = columns
        self._grants = grants
        self._workers = workers
        self._consolidation = consolidation
        self._clock = clock
        self._limits = limits
        self._commit_condition = threading.Condition()
        self.last_writes = LastWrites()
        self.min_position = 0
        """Position that all reads of the current data show. A follower sets it so that its stores keep up, and a
        partition for the acknowledged changes of its home."""
        self._committed_position = self._erasure_position = columns.position
        """The last position of which `on_commit` has told, and the last one that may have an erasure."""
        self._waited_in_vain: LRUCache[str, None] = LRUCache(MAX_WRITERS)
        """The principals whose recent memories a search has waited for in vain. Used by the event loop's thread."""

    def on_commit(self, records: Sequence[Record]) -> None:
        """Wake the reads that wait for one of these positions."""
        self.last_writes.add([record for record in records if not record.is_copy])
        if any(record.erases_content for record in records):
            self._erasure_position = records[-1].position
        self._committed_position = records[-1].position
        with self._commit_condition:
            self._commit_condition.notify_all()

    def wait(self, options: ReadOptions, as_of: int | None, principal: Principal) -> list[int]:
        """Wait for the position, the memories and the stores that a read needs. Return the positions of its stores.
        Raise `RefusedError` if it would take too long. Blocks the calling thread."""
        max_seconds = (self._limits.wait_ms if options.wait_ms is None else options.wait_ms) / 1000
        position = max(
            options.at_least, self.min_position if as_of is None else as_of, self.session_position(options, principal)
        )
        self._wait_for_position(position, max_seconds)
        if options.wait_for_memories:
            awaited = AwaitedEvents(options.awaited_owners) if options.awaited_owners else None
            progress = self.memory_progress(
                position or self._journal.position, options.wait_ms, awaited, awaits_deferred=awaited is None
            )
            progress.wait_sync()
            self.last_writes.add_awaited(principal, progress.memory_position)
            position = max(position, progress.memory_position)
        deadline = self._clock.monotonic() + max_seconds
        owners = None if self._grants.concerns(principal) or principal.reach.labels else visible_owners(principal)
        if as_of is None and any(self._lacks_first_item(store, owners) for store in options.stores):
            position = self._columns.position

        for store in options.stores:
            needed = self._find_needed_position(position, owners) if store == "texts" else position
            self.wait_for_store(store, needed, max(deadline - self._clock.monotonic(), 0), owners)
            if as_of is None:
                self._workers[store].wait_for_overdue(owners)
        return [max(position, self._workers[store].projection.position_for(owners)) for store in options.stores]

    def _lacks_first_item(self, store: Store, owners: Set[str] | None) -> bool:
        """A read may miss what others have just written, but a new tenant would then seem to be empty."""
        born = self._columns.column("born")
        return len(born) > 1 and self._workers[store].projection.position_for(owners) < int(born[1])

    def _find_needed_position(self, position: int, owners: Set[str] | None) -> int:
        """Return how far the text index must be for a read at `position`. While it commits the texts of an import, it
        applies no records, and most of those that wait have nothing that these owners see."""
        shown = self._workers["texts"].projection.position_for(owners)
        is_comparable = shown < position <= self._committed_position and self._erasure_position <= shown
        if owners is None or not is_comparable or position - shown > _MAX_COMPARED_RECORDS:
            return position
        audience = AwaitedEvents(frozenset(owners), includes_organization=True)
        return position if len(audience.select(self._columns, self._columns.list_recorded(shown, position))) else shown

    def wait_for_store(self, store: Store, position: int, seconds: float, owners: Set[str] | None) -> None:
        if not self._workers[store].wait(position, seconds, owners):
            raise RefusedError(_store_unavailable(self._workers[store].status(), position))

    def session_position(self, options: ReadOptions, principal: Principal) -> int:
        """Return the position that a read which begins now must show: what the client has seen and the last write of
        the principal; 0 without a session."""
        if options.session_position is None:
            return 0
        writes = self.last_writes
        own_position = writes.other_position(principal) if options.omits_events else writes.position(principal)
        # A session may be ahead of the journal if that was restored from a backup. The lost records never return.
        return max(min(options.session_position, self._journal.position), own_position)

    def _wait_for_position(self, position: int, max_seconds: float) -> None:
        """Wait until reads show the position. The journal has it shortly before."""
        deadline = self._clock.monotonic() + max_seconds
        with self._commit_condition:
            while self._columns.position < position:
                remaining = deadline - self._clock.monotonic()
                if remaining <= 0:
                    raise RefusedError(_position_missing(position, self._columns.position))
                self._commit_condition.wait(remaining)

    def memory_progress(
        self, position: int, wait_ms: int | None = None, awaited: AwaitedEvents | None = None, *,
        skips_mentions: bool = False, awaits_deferred: bool = False, deferred_owners: Set[str] | None = None,
    ) -> MemoryProgress:  # fmt: skip
        """Return the progress of the memories of the awaited events, or else of all, up to `position`. With
        `awaits_deferred`, it includes the deferred sections of `deferred_owners`, or else all, with their vectors.
        Raise `RefusedError` if consolidation is off, or if another process makes the memories."""
        if self._consolidation is None:
            message = "consolidation is off, so no memories are made from this tenant's events"
            raise RefusedError(unavailable("CONSOLIDATION_OFF", message, "turn it on, or do not wait for memories"))
        if self._consolidation.is_paused:
            raise RefusedError(NOT_OWNER)
        followers = [] if skips_mentions else [worker for worker in (self._filling, self._mentions) if worker]
        return MemoryProgress(
            self._consolidation, self._clock, self._limits, position, wait_ms, awaited, followers,
            deferred_owners if awaits_deferred else frozenset(),
        )  # fmt: skip

    def recent_memory_wait_ms(self, principal: Principal) -> int:
        """Return how long a search waits for the memories of the principal's last events. After one has waited in vain,
        as during an import, the next ones don't wait until consolidation has caught up."""
        worker = self._consolidation if self._waited_in_vain else None
        status = worker.status(includes_deferred=False) if worker else None
        if status and status.position >= status.target:
            self._waited_in_vain.clear()
        return 0 if principal.id in self._waited_in_vain else self._limits.recent_memory_wait_ms

    def describe_long_backlog(self, principal: Principal) -> str | None:
        """Return a notice with the principal's progress, if a wait for its memories would surely run out."""
        count, seconds = self._consolidation.measure_backlog(principal.id) if self._consolidation else (0, 0)
        if count < MIN_BACKLOG or seconds < _SURELY_LATE * self._limits.memory_wait_ms / 1000:
            return None
        minutes = math.ceil(seconds / 60)
        return f"{count:,} of your messages become memories in about {minutes:,} min; until then only their words count"

    def note_recent_memories(self, principal: Principal, *, are_missing: bool) -> None:
        """Note how the wait of a search for recent memories has ended."""
        if are_missing:
            self._waited_in_vain[principal.id] = None
        else:
            self._waited_in_vain.pop(principal.id, None)


class MemoryProgress(Iterator[float]):
    """The wait of one read for the memories of events up to a position.

    As an iterator, it yields the seconds until the next look. It ends when the memories and their links to
    nodes exist; `memory_position` is then the last position of these. It raises `RefusedError` if this takes too long.
    """

    def __init__(
        self,
        worker: ConsolidationWorker,
        clock: Clock,
        limits: Limits,
        position: int,
        wait_ms: int | None,
        awaited: AwaitedEvents | None,
        followers: Sequence[FillingWorker | MentionWorker],
        deferred_owners: Set[str] | None,
    ) -> None:
        self._deferred_owners = deferred_owners
        """Whose deferred sections are awaited; None stands for everybody's."""
        self._worker = worker
        self._followers = followers
        self._clock = clock
        self._started_at = clock.monotonic()
        self._max_seconds = (limits.memory_wait_ms if wait_ms is None else wait_ms) / 1000
        self._max_blocked_seconds = min(limits.wait_ms / 1000, self._max_seconds)
        """How long to wait for a position that no record has yet, or for a problem of consolidation to pass."""
        self._blocked_at: float | None = None
        """Since when consolidation has had a problem. Most problems pass, such as a store that is still loading."""
        self._position, self._awaited = position, awaited
        self._written_at: int | None = None
        self.memory_position = 0

    def wait_sync(self) -> None:
        has_progress = threading.Event()
        with self._report_progress(has_progress.set):
            for delay in self:
                has_progress.wait(delay)
                has_progress.clear()

    async def wait(self) -> None:
        """Wait without occupying a thread. Raise `RefusedError` also if the request is cancelled."""
        loop, has_progress = asyncio.get_running_loop(), asyncio.Event()

        def wake() -> None:
            with suppress(RuntimeError):  # The loop was closed without ending this task.
                loop.call_soon_threadsafe(has_progress.set)

        with self._report_progress(wake):
            for delay in self:
                if current_cancellation().is_cancelled:
                    raise RefusedError(current_cancellation().refusal)
                timer = loop.call_later(delay, has_progress.set)
                await has_progress.wait()
                timer.cancel()
                has_progress.clear()

    @contextmanager
    def _report_progress(self, listener: Callable[[], object]) -> Iterator[None]:
        with ExitStack() as stack:
            for worker in (self._worker, *self._followers):
                stack.enter_context(worker.report_progress(listener))
            yield

    def __next__(self) -> float:
        deferred = None
        if self._written_at is None:  # Fixed once, or the links would have to keep up with everybody's later memories.
            written_at = self._worker.find_memory_position(self._position, self._awaited)
            deferred = self._find_deferred_status()
            if written_at is not None and deferred is None:
                is_awaited = self._deferred_owners is None or self._deferred_owners
                self._written_at = max(written_at, self._worker.deferred.written_at if is_awaited else 0)
        linking = None
        if self._written_at is not None:
            needed = max(self._position, self._written_at)
            statuses = filter(None, (worker.status() for worker in self._followers))
            linking = next((status for status in statuses if status.position < needed), None)
            if linking is None:
                self.memory_position = max([self._written_at, *(worker.written_at for worker in self._followers)])
                raise StopIteration
        now, status = self._clock.monotonic(), linking or deferred or self._worker.status(includes_deferred=False)
        seconds = now - self._started_at
        if status.target < self._position and seconds >= self._max_blocked_seconds:
            raise RefusedError(_position_missing(self._position, status.target))
        self._blocked_at = (self._blocked_at or now) if status.problem else None
        subject = "memories are linked to the nodes that they name" if linking else "memories exist for the events"
        subject = "documents have their vectors, entities and facts" if deferred else subject
        message = f"{subject} up to position {status.position:,} of {self._position:,}"
        is_over = seconds >= self._max_seconds
        if self._blocked_at and (is_over or now - self._blocked_at >= self._max_blocked_seconds):
            message = f"{message}; blocked: {status.problem}"
            raise RefusedError(unavailable("CONSOLIDATION_WAITS", message, "see `/readyz`, then retry"))
        if is_over:
            hint = "retry: consolidation continues, and the next wait is shorter"
            raise RefusedError(unavailable("NOT_CONSOLIDATED", message, hint, is_temporary=True))
        return min(max(seconds / 8, _MIN_POLL_SECONDS), _MAX_POLL_SECONDS, self._max_seconds - seconds)

    def _find_deferred_status(self) -> WorkerStatus | None:
        """Return how far the awaited deferred sections are, or None if they are done."""
        owners = self._deferred_owners
        sections = self._worker.deferred
        if not sections.revision or (owners is not None and not owners):
            return None

        unread = self._worker.find_deferred_position(owners) or FOREVER
        unembedded = sections.find_first_unembedded(owners) or FOREVER
        status = self._worker.status(includes_deferred=False)
        if min(unread, unembedded) > self._position and (sections.is_scanned or sections.embedding_problem):
            return None

        sections.end_quiet()
        problem = status.problem or (sections.embedding_problem if unembedded <= self._position else "")
        return replace(status, position=min(unread, unembedded, self._position) - 1, problem=problem)


def _position_missing(position: int, last_position: int) -> Refusal:
    message = f"position {position:,} does not exist yet; the tenant is at {last_position:,}"
    return unavailable("NOT_YET", message, "use a position of this tenant, or retry later", is_temporary=True)


def _store_unavailable(status: WorkerStatus, required_position: int) -> Refusal:
    state = f"`{status.name}` is at position {status.position:,} of {max(required_position, status.target):,}"
    match status.phase:
        case WorkerPhase.FAILED:
            return unavailable("STORE_FAILED", f"{state} and failed: {status.problem}", "memql rebuild, memql verify")
        case WorkerPhase.REBUILDING:
            return unavailable(
                "STORE_REBUILDING", f"{state} and is being rebuilt", "retry in a moment", is_temporary=True
            )
        case WorkerPhase.OPENING:
            state = f"`{status.name}` is still being opened"
    return unavailable(
        "STORE_BEHIND", f"{state}; the wait timed out", "retry, or raise `limits.wait_ms`", is_temporary=True
    )
