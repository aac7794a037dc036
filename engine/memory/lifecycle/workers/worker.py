"""The consolidation worker: makes memories of events, shortly after they are written and on a thread of its own.

It reads the next events, and takes them through the steps of `lifecycle/pipeline.py`. Owners take turns: a batch
with much text is interrupted for those of other owners, and a short queue or an awaited one passes a long one.
The messages of people who are chatting go before all others, and contexts before these (`engine.runtime.priorities`).
Deferred sections come last, once they have their vectors.
"""

from collections import deque
from collections.abc import Collection, Sequence, Set
from itertools import filterfalse
from typing import NamedTuple

import numpy as np
import structlog

from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.columns.visibility import create_scope
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.backlog import AwaitedEvents, BacklogPace
from engine.memory.lifecycle.batch import WORKER, Batch, StepContext
from engine.memory.lifecycle.deferred_sections import DeferredSections
from engine.memory.lifecycle.documents.changes import find_changed_documents, find_interrupted_documents
from engine.memory.lifecycle.early_messages import EarlyMessages
from engine.memory.lifecycle.insights.groups import GroupKey, number_groups
from engine.memory.lifecycle.pipeline import MAX_ATTEMPTS, consolidate, read_batch, record_progress
from engine.memory.lifecycle.revision.label_changes import find_changed_streams, find_outdated_streams, revise_group
from engine.memory.lifecycle.state import ConsolidationState, find_pending_events
from engine.memory.lifecycle.tracking.changed_groups import ChangedGroups, find_changed_memories
from engine.memory.lifecycle.tracking.progress import find_unchecked_streams
from engine.memory.lifecycle.tracking.turn_reader import TurnReader
from engine.model.catalog_commands import ConfigureTenant
from engine.model.commands import AcceptProposal, Curate, RecordEvents, Undo
from engine.model.document_commands import PutDocument
from engine.model.record_format import Record
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from engine.runtime.priorities import Priority
from engine.runtime.refusals import RefusedError, describe_bug
from engine.runtime.turns import InTurns
from engine.runtime.worker import Worker, WorkerPhase, WorkerStatus, increase_backoff
from engine.text.noise_filter import Noise

log = structlog.get_logger(__name__)

_MIN_BACKOFF, _MAX_BACKOFF = 0.5, 60.0
"""Seconds before the retry after a failure, doubled each time up to the maximum."""
_MAX_OPEN_BATCHES = 16
"""Batches that take turns with each other. Each keeps its texts and vectors in memory."""
_LONG_BACKLOG = 128
"""Events from which the owner with the fewest passes the others, even if no read waits."""
_CHAT_EVENTS = 32
"""Waiting events of a chatting user beyond which they count as an import."""
_URGENT_CHATS = 4
"""Waiting chats from which consolidation no longer gives way to contexts: their users' next ones wait for it."""
_MAX_CHAT_SECONDS = 2.0
"""Time after which other events get a turn, although chats are waiting."""
_MAX_SCREENING_SECONDS = 1.0
"""Likewise while a backlog is screened."""
_POLITE_EVENTS, _POLITE_SECONDS = 8, 60.0
"""Events of a batch while several users are chatting, and for some time after the worker had to give way: nobody can
pass a step that has begun."""
_POLITE_SECTIONS = 32
"""Deferred sections of a batch while anybody is chatting."""


class _OpenBatch(NamedTuple):
    """The events of a batch, or none for the `repaired` group, whose memories have changed up to `position`.
    It is taken out of its `queue` at the end."""

    events: Sequence[ItemState]
    work: InTurns[None]
    repaired: GroupKey | None = None
    position: int = 0
    queue: ChangedGroups | None = None
    is_deferred: bool = False


def has_events(record: Record) -> bool:
    """Return whether a record has events that may need a memory: new ones, or those that an undo restores."""
    if record.command in (Curate.__name__, AcceptProposal.__name__, Undo.__name__, PutDocument.__name__):
        return any(event.kind == "Event" for event in record.item_events)
    return record.command == RecordEvents.__name__


def needs_consolidation(record: Record) -> bool:
    """Return whether a record has such events, or changes a memory or stream from which items may be derived."""
    return has_events(record) or bool(find_changed_memories(record) or find_changed_streams(record))


class ConsolidationWorker(Worker):
    """The consolidation worker of one tenant. It sleeps while there are no unprocessed events."""

    name = "consolidation"

    def __init__(self, tenant: TenantInterface, deferred: DeferredSections) -> None:
        super().__init__(self.name)
        self.deferred = deferred
        self.early_messages = EarlyMessages()
        self._pace = BacklogPace()
        self._deferred_started_at = 0.0
        """When the last batch of deferred sections began."""
        self._clock = tenant.clock
        self._limits = tenant.limits
        self._priorities = tenant.priorities
        self._chats: set[str] = set()
        """The chatting users whose messages wait."""
        self._chats_first_until = self._polite_until = 0.0
        self._context = StepContext(tenant, tenant.embedder, tenant.extractor, ConsolidationState(deferred))
        self._last_position = self._last_event_position = tenant.position
        """The last committed position, and the last one with events."""
        self._processed_position = 0
        """All events up to this position are processed, except for deferred sections."""
        self._awaited_position = 0
        """The highest position that a caller waits for."""
        self._awaited_owners: set[str] = set()
        self._open_batches: deque[_OpenBatch] = deque()
        """The batches that wait for their next turn. No two have an owner in common."""
        self._first_event_at: float | None = None
        """The time of the first event since the last look for events."""
        self._has_more = False
        """Whether events were left after the last turn."""
        self._backoff, self._retry_at = 0.0, 0.0
        self._problem = ""
        self._is_blocked = False
        """Whether the problem needs attention. Others pass by themselves, such as a store that is behind."""
        self._max_events = self._limits.consolidation_events
        self._current_events: Sequence[ItemState] = ()
        self._reader = TurnReader(tenant.embedder, tenant.reader)
        self._changes = ChangedGroups(tenant.columns)
        self._outdated = ChangedGroups(tenant.columns)
        """The groups to which changed settings or checks are yet to be applied. They may be all, so no read waits."""
        self._settings_position = self._listed_position = 0
        """The last position at which the settings may have changed, and the one for which those groups are listed."""
        self._erasure_count = tenant.columns.erasure_count

    # Called by the tenant

    def notify(self, records: Sequence[Record]) -> None:
        """Process committed records. Events among them wake the worker, and so do erasures: it forgets erased names."""
        with self._condition:
            self._last_position = records[-1].position
            if any(record.erases_content for record in records):
                self.wake()
            if any(record.command == ConfigureTenant.__name__ for record in records):
                self._settings_position = self._last_position
                self.wake()
            if with_events := [record.position for record in records if needs_consolidation(record)]:
                self._changes.add(records)
                for record in records:
                    self._changes.add_streams(find_changed_streams(record), record.position)
                self._last_event_position = with_events[-1]
                self.wake()
            # A document with deferred sections is updated after them.
            for record in filterfalse(self.deferred.defers, records):
                self._add_documents(find_changed_documents(self._context.tenant.columns, record), record.position)

    def _add_documents(self, streams: Collection[int], position: int) -> None:
        """Let changed documents be updated with their groups."""
        if streams:
            self._context.state.changed_documents.update(dict.fromkeys(streams, position))
            self._changes.add_streams(streams, position)
            self._last_event_position = max(self._last_event_position, position)
            self.wake()

    def wake(self) -> None:
        """Look for unprocessed events, such as those left when the tenant was last closed."""
        with self._condition:
            if self._first_event_at is None:
                self._first_event_at = self._clock.monotonic()
            super().wake()

    def find_interrupted_work(self) -> None:
        """Note the groups whose memories changed just before the tenant was last closed, or in another process."""
        self._changes.add_interrupted()
        columns = self._context.tenant.columns
        pending = find_pending_events(create_scope(columns, columns.position, WORKER, None))
        if len(sections := pending[columns.are_put_sections(pending)]):
            self.deferred.defer(np.concatenate([sections, sections + 1]))  # Each is followed by its memory.

        if self._context.tenant.reader:  # The checks concern only what it has read.
            self._outdated.add_streams(find_unchecked_streams(columns), columns.position)

        deferred_documents = set(columns.column("stream")[sections].tolist())
        documents = [root for root in find_interrupted_documents(columns) if root not in deferred_documents]
        with self._condition:
            self._add_documents(documents, self._last_position)
            self._settings_position = self._last_position

    def find_memory_position(self, position: int, awaited: AwaitedEvents | None = None) -> int | None:
        """Return the position at which the memories of the awaited events, or else of all, up to `position` are
        recorded. Return None if they do not exist yet; the worker then processes them without waiting for others.
        Deferred sections don't count."""
        state = self._context.state
        columns = self._context.tenant.columns
        processed = 0
        if awaited:
            processed = state.backlog.find_own_position(
                columns, awaited, self._last_position, self.deferred.are_deferred
            )
        with self._condition:
            processed = self._skip_other_records(max(processed, self._processed_position))
            if self._changes.limit_position(processed, awaited) >= position:
                return state.memory_position
            self._awaited_owners |= awaited.owners if awaited else set()
            if self._awaited_position < position <= self._last_position:
                self._awaited_position = position
                self._condition.notify_all()
            return None

    def measure_backlog(self, owner: str) -> tuple[int, float]:
        """Return how many of an owner's events wait, and the seconds that they will take; 0 if that isn't known."""
        count = len(self.list_backlog(owner))
        return count, count * self._pace.seconds_per_event

    def list_backlog(self, owner: str) -> Numbers:
        """Return an owner's messages that wait, also those that the worker hasn't seen yet."""
        columns = self._context.tenant.columns
        backlog = self._context.state.backlog
        newer = columns.list_recorded(backlog.position, self._last_event_position if backlog.position else 0)
        newer = newer[columns.are_of_kinds(newer, ["Event"]) & ~columns.are_put_sections(newer)]
        return AwaitedEvents(frozenset([owner])).select(columns, np.concatenate([backlog.events, newer]))

    def find_deferred_position(self, owners: Set[str] | None = None) -> int | None:
        """Return the position of the first deferred section of these owners, or of any, that isn't processed."""
        columns = self._context.tenant.columns
        events = self._list_deferred_events()
        events = events if owners is None else AwaitedEvents(frozenset(owners)).select(columns, events)
        return int(columns.column("born")[events.min()]) if len(events) else None

    def _list_deferred_events(self) -> Numbers:
        """Return the unprocessed events of deferred sections, also those that the worker hasn't sorted out yet."""
        if not self.deferred.revision:
            return np.empty(0, np.int64)
        columns = self._context.tenant.columns
        backlog = self._context.state.backlog
        newer = columns.list_recorded(backlog.position, columns.position)
        candidates = np.concatenate([backlog.events, newer[columns.are_of_kinds(newer, ["Event"])]])
        return np.concatenate([backlog.deferred, candidates[self.deferred.are_deferred(candidates)]])

    def find_deferred_groups(self) -> set[GroupKey]:
        """Return the owners and domains that have deferred sections to process, or a long backlog."""
        columns = self._context.tenant.columns
        waiting, counts = np.unique(number_groups(columns, self._context.state.backlog.events), return_counts=True)
        groups = np.union1d(number_groups(columns, self._list_deferred_events()), waiting[counts > _LONG_BACKLOG])
        return {GroupKey(columns.names[it // len(DOMAINS)], DOMAINS[it % len(DOMAINS)]) for it in groups.tolist()}

    def status(self, *, includes_deferred: bool = True) -> WorkerStatus:
        """Return the progress: all events up to `position` are processed. After a problem the worker retries with a
        backoff."""
        deferred_position = self.find_deferred_position() if includes_deferred else None
        with self._condition:
            problem = self._problem if self._is_blocked else ""
            position = self._changes.limit_position(self._skip_other_records(self._processed_position), None)
            position = self._outdated.limit_position(position, None)
            if self._listed_position < self._settings_position:
                position = min(position, self._settings_position - 1)
            if deferred_position is not None:
                position = min(position, deferred_position - 1)
            return WorkerStatus(self.name, WorkerPhase.FOLLOWING, position, self._last_position, problem)

    def _skip_other_records(self, processed_position: int) -> int:
        """Return the last position if no record after the processed one has events."""
        return self._last_position if processed_position >= self._last_event_position else processed_position

    # The thread

    def _run(self) -> None:
        while True:
            with self._condition:
                while not self._is_closing and (timeout := self._seconds_to_wait()) != 0:
                    self._condition.wait(timeout)
                if self._is_closing:
                    self._priorities.report(self, Priority.IMPORT, 0)
                    return
                self._first_event_at = None
            try:
                self._current_events, self._has_more = (), True
                self._has_more = self._take_turns()
                self._finish_batch("")
            except RefusedError as error:  # What the batch has written is found by the next attempt.
                self._finish_batch(error.refusal.problems[0].message, is_temporary=error.refusal.is_temporary)
            except Exception as error:
                log.error("consolidation failed", **describe_bug(error))
                self._finish_batch(self._isolate_failure(error))
            if self._problem or not self._has_more:
                self._priorities.report(self, Priority.IMPORT, 0)

    def _seconds_to_wait(self) -> float | None:
        """Return the seconds until there is something to do, or None to wait until another thread wakes the worker."""
        now = self._clock.monotonic()
        if self._retry_at > now:
            return self._retry_at - now
        if self._has_more or self._problem:
            return 0
        if self._first_event_at is None:
            return self._seconds_until_deferred()
        gather_delay = self._first_event_at + self._limits.consolidation_gather_ms / 1000 - now
        return 0 if self._awaited_position > self._processed_position or self._changes else max(gather_delay, 0)

    def _seconds_until_deferred(self) -> float | None:
        """Return when deferred sections may be processed; None if there are none, or if they wait for vectors."""
        if not len(self._context.state.backlog.deferred):
            return None
        return self.deferred.seconds_until_quiet or (None if self.deferred.awaits_vectors else 0)

    def _finish_batch(self, problem: str, *, is_temporary: bool = False) -> None:
        """Continue at once, or after a backoff if there is a problem."""
        with self._condition:
            if problem:
                self._backoff = increase_backoff(self._backoff, _MIN_BACKOFF, _MAX_BACKOFF)
                self._retry_at = self._clock.monotonic() + self._backoff
                log.warning("consolidation paused", problem=problem, seconds=self._backoff)
            else:
                self._backoff = self._retry_at = 0.0
            self._problem, self._is_blocked = problem, bool(problem) and not is_temporary
            self._condition.notify_all()

    def _isolate_failure(self, error: Exception) -> str:
        """Handle an unexpected error, which is a bug: find the event that causes it, and skip only that one."""
        if len(self._current_events) > 1:
            self._max_events = 1
            return ""
        attempts = self._context.state.attempts
        for event in self._current_events:
            attempts[event.id] += 1
            if attempts[event.id] >= MAX_ATTEMPTS:
                try:
                    record_progress(self._context, Batch([event], flags={event.id: Noise.REFUSED}))
                    return ""
                except Exception as second_error:
                    log.error("consolidation failed", **describe_bug(second_error))
        return f"internal error: {type(error).__name__}"

    def _take_turns(self) -> bool:
        """Give a turn to the chats, or else to all events. Return whether events are left."""
        state, columns = self._context.state, self._context.tenant.columns
        if self._erasure_count != columns.erasure_count:
            self._erasure_count = columns.erasure_count
            self._reader.clear()
        if self._listed_position < (position := self._settings_position):
            self._outdated.add_streams(find_outdated_streams(self._context.tenant), position)
            self._listed_position = position
        self._find_chats()
        self._start_repair(self._changes)
        if self._chats:
            self._take_chat_turn()
        if not self._chats or self._clock.monotonic() > self._chats_first_until:
            self._take_general_turn()
            self._chats_first_until = self._clock.monotonic() + _MAX_CHAT_SECONDS
        if not (len(state.backlog.events) or len(state.backlog.deferred)):
            self._max_events = self._limits.consolidation_events
        return len(state.backlog.events) > 0 or bool(self._changes or self._outdated or self._open_batches)

    def _find_chats(self) -> None:
        state, tenant = self._context.state, self._context.tenant
        chats = self._priorities.find_chatting(tenant.name)
        if len(chats) > 1:
            self._polite_until = self._clock.monotonic() + _POLITE_SECONDS
        if chats:
            state.update_backlog(create_scope(tenant.columns, tenant.columns.position, WORKER, None))
            chats = state.backlog.find_short_queues(tenant.columns, chats, _CHAT_EVENTS)
        self._chats = chats
        self._priorities.report(self, Priority.CHAT if chats else Priority.IMPORT, len(chats) or 1)
        self._begin_turn()  # With the priority of its last turn, the worker might give way to its own report.

    def _take_chat_turn(self) -> None:
        """Give a turn to the next chats, first those for which a read waits, and to an open batch of others."""
        with self._condition:
            awaited = (self._awaited_owners & self._chats) - self._busy_owners
            self._awaited_owners -= self._chats
        if owners := awaited or self._chats - self._busy_owners:
            self._start_batch(owners)
        if batch := next(filter(self._is_urgent, self._open_batches), None):
            self._open_batches = deque(each for each in self._open_batches if each is not batch)
            self._continue_batch(batch)

    def _is_urgent(self, batch: _OpenBatch) -> bool:
        owners = {batch.repaired.owner} if batch.repaired else {event.owner for event in batch.events}
        return batch.queue is self._changes or not owners.isdisjoint(self._chats)

    def _take_general_turn(self) -> None:
        """Give a turn to the oldest events, to an owner who shouldn't wait for those, and to an open batch."""
        self._screen_backlog()
        if all(batch.queue is not self._outdated for batch in self._open_batches):
            self._start_repair(self._outdated)
        self._start_batch(None)
        if (owner := self._find_preferred_owner()) is not None:
            self._start_batch({owner})
        self._start_deferred_batch()
        if self._open_batches:
            self._continue_batch(self._open_batches.popleft())

    def _screen_backlog(self) -> None:
        """Make long backlogs findable by their words, which takes a small part of the time that they need."""
        columns = self._context.tenant.columns
        self._context.state.update_backlog(create_scope(columns, columns.position, WORKER, None))

        end = self._clock.monotonic() + _MAX_SCREENING_SECONDS
        while self.early_messages.screen(self._context, self._reader.model) and self._clock.monotonic() < end:
            self._begin_turn()
        self.early_messages.compare_pleas(self._context, self._reader.model)

    def _begin_turn(self) -> None:
        priority = Priority.CHAT if self._chats else Priority.IMPORT
        if self._priorities.begin_turn(priority if len(self._chats) < _URGENT_CHATS else Priority.CONTEXT):
            self._polite_until = self._clock.monotonic() + _POLITE_SECONDS

    @property
    def _busy_owners(self) -> set[str]:
        repaired = {batch.repaired.owner for batch in self._open_batches if batch.repaired}
        return {event.owner for batch in self._open_batches for event in batch.events} | repaired

    def _start_repair(self, queue: ChangedGroups) -> None:
        """Begin to update what was derived in the next group of a queue."""
        if len(self._open_batches) < _MAX_OPEN_BATCHES and (change := queue.find_next(self._busy_owners)):
            key, position = change
            self._continue_batch(_OpenBatch((), revise_group(self._context, self._reader, key), key, position, queue))

    def _find_preferred_owner(self) -> str | None:
        state, columns = self._context.state, self._context.tenant.columns
        if len(state.backlog.events):  # Otherwise new events gather as usual.
            state.update_backlog(create_scope(columns, columns.position, WORKER, None))
        backlog = state.backlog
        with self._condition:
            awaited, self._awaited_owners = self._awaited_owners, set()  # Reads that still wait ask again.
        owner = backlog.find_shortest_queue(columns, awaited, self._busy_owners) if awaited else None
        if owner is None and len(backlog.events) > _LONG_BACKLOG:
            return backlog.find_shortest_queue(columns, None, self._busy_owners)
        return owner

    def _start_batch(self, owners: Set[str] | None) -> None:
        # The oldest events leave room for preferred owners.
        has_room = len(self._open_batches) < (_MAX_OPEN_BATCHES if owners else _MAX_OPEN_BATCHES // 2)
        is_polite = self._clock.monotonic() < self._polite_until and not (owners and owners <= self._chats)
        max_events = min(self._max_events, _POLITE_EVENTS) if is_polite else self._max_events
        excluded = self._busy_owners | self.early_messages.unscreened_owners
        batch = read_batch(self._context, max_events if has_room else 0, owners, excluded)
        self._publish_progress()
        if batch.events:
            self._continue_batch(_OpenBatch(batch.events, consolidate(self._context, self._reader, batch)))

    def _start_deferred_batch(self) -> None:
        """Begin a batch of deferred sections whose owner has no other events. One at a time is open."""
        if any(batch.is_deferred for batch in self._open_batches) or self._seconds_until_deferred() != 0:
            return
        columns = self._context.tenant.columns
        codes = np.unique(columns.column("owner")[self._context.state.backlog.events]).tolist()
        excluded = self._busy_owners | {columns.names[code] for code in codes}

        # The next message of their owner has to wait for the end of the batch.
        is_polite = self._priorities.find_chatting(self._context.tenant.name)
        max_events = min(self._max_events, _POLITE_SECTIONS) if is_polite else self._max_events
        self._deferred_started_at = self._clock.monotonic()
        batch = read_batch(self._context, max_events, None, excluded, are_deferred=True)
        self._publish_progress(has_finished_batch=not batch.events)
        if batch.events:
            work = consolidate(self._context, self._reader, batch)
            self._continue_batch(_OpenBatch(batch.events, work, is_deferred=True))

    def _continue_batch(self, batch: _OpenBatch) -> None:
        """Do one turn of a batch. One that fails, or has lost an event, is dropped: the backlog still has the rest."""
        self._begin_turn()
        columns = self._context.tenant.columns
        if (columns.column("died")[[event.dense for event in batch.events]] <= columns.position).any():
            return
        self._current_events = batch.events
        try:
            next(batch.work)
            self._open_batches.append(batch)
        except StopIteration:
            if batch.repaired and batch.queue is not None:
                batch.queue.remove(batch.repaired, batch.position)
            if batch.is_deferred:
                self.deferred.reading_pace.add(self._clock.monotonic() - self._deferred_started_at, len(batch.events))
            else:
                self._pace.add(self._clock.monotonic(), len(batch.events), len(self._context.state.backlog.events))
            self._publish_progress(has_finished_batch=True)
            self._priorities.count_consolidated(len(self._chats & {event.owner for event in batch.events}))
        self._current_events = ()

    def _publish_progress(self, *, has_finished_batch: bool = False) -> None:
        position = self._context.state.backlog.find_processed_position(self._context.tenant.columns)
        with self._condition:
            for listener in self._listeners if has_finished_batch or position > self._processed_position else ():
                listener()
            self._processed_position = position
            self._condition.notify_all()
