"""The single writer of a tenant. It decides the commands of a queue in order, appends their records to the log, and
acknowledges them.

All commands of a group share one transaction (group commit). Each command sees the effects of those before it; a
refused command does not affect the others. There is no fixed writer thread: the first caller that needs a commit
commits the group for all.
"""

import threading
from collections import deque
from collections.abc import Callable, Iterator, Sequence, Set
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import replace
from functools import reduce

import numpy as np
import structlog

from engine.database.journal.catalog_loader import create_first_catalog, load_catalog
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import (
    JOURNAL_READ_ERRORS,
    AppendOutcome,
    JournalError,
    is_disk_full,
    require_intact,
)
from engine.database.journal.record_log import NOT_OWNER, RecordLog
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.grants import Grants
from engine.database.projections.columns.grouped_rows import DistinctValues
from engine.database.projections.columns.key_index import KeyIndexes
from engine.database.projections.columns.rights import Rights
from engine.database.projections.columns.teams import Teams
from engine.database.projections.columns.version_columns import Columns
from engine.database.read.version_cache import VersionCache
from engine.database.write.commit_group import CommitGroup, is_exclusive
from engine.database.write.decide.decision import Decision
from engine.database.write.decide.dispatch import decide
from engine.database.write.decide.staged_view import ViewAfterForgetting
from engine.database.write.pending_command import PendingCommand, deliver_results, refuse_all
from engine.database.write.prepared_decision import FIRST_PROVISIONAL, OUTDATED, PreparedDecision, ReadSet
from engine.database.write.tracking_view import TrackingView
from engine.database.write.uniqueness import CommittedKeys, GroupKeys
from engine.environment import Environment
from engine.model.commands import CommandRequest
from engine.model.document_commands import DocumentCommand
from engine.model.events import apply_declaration
from engine.model.principal import CONSOLIDATION_ID
from engine.model.record_format import Receipt, Record, decode_record
from engine.model.state import ItemState
from memql.catalog.catalog import Catalog
from memql.catalog.partitions import HOME
from memql.errors import Reason, Refusal, over_limit, unavailable

log = structlog.get_logger(__name__)

STORAGE_FULL = unavailable("STORAGE_FULL", "the disk is full; nothing was written", "free some space")
STORAGE_FAILED = unavailable(
    "STORAGE_FAILED", "the storage still fails since an earlier write; nothing was written", "retry, or check the disk"
)
OUTCOME_UNKNOWN = unavailable(
    "OUTCOME_UNKNOWN",
    "the storage failed during the write; it may or may not have been written",
    "retry with the same idempotency key",
    is_temporary=True,
)
_FOLLOWED_RECORDS = 1_000
"""Records that are read at once to follow another process."""


class _FirstUses:
    """Implements `FindFirstUses` with the columns in memory, without a pass over them."""

    def __init__(self, columns: Columns, adjacency: Adjacency) -> None:
        self._columns, self._adjacency = columns, adjacency
        self._item_kinds, self._relation_kinds = DistinctValues(), DistinctValues()

    def __call__(self, code: int, erased_versions: Sequence[int]) -> tuple[int, int]:
        columns, name = self._columns, self._columns.names.get(code, "")
        if code in self._item_kinds.read(columns.column("kind")) | self._relation_kinds.read(
            self._adjacency.column("kind")
        ):
            return 1, 1
        authored = np.setdiff1d(columns.find_versions("author", name), erased_versions, assume_unique=True)
        return int(
            min([*authored[:1], *columns.find_versions("owner", name)[:1], columns.count])
        ), self._adjacency.count


class Committer:
    """Commits queued commands as records. `on_commit` receives the records of each group once they are durable, and
    `find_recent_records` returns those after a position that it still has."""

    def __init__(
        self, log: RecordLog, index: ItemIndex, columns: Columns, adjacency: Adjacency, environment: Environment,
        on_commit: Callable[[Sequence[Record]], None], key_indexes: KeyIndexes | None = None,
        find_recent_records: Callable[[int], Sequence[Record]] = lambda position: (),
    ) -> None:  # fmt: skip
        self.catalog = load_catalog(index)
        columns.has_copies = self.catalog.partition != HOME
        self._log = log
        self._journal = log.journal
        self._index = index
        self._columns = columns
        self._adjacency = adjacency
        self.grants = Grants(index, columns, adjacency, self.catalog, environment.limits)
        index.find_first_uses = _FirstUses(columns, adjacency)
        self._clock = environment.clock
        self._limits = environment.limits
        self._on_commit = on_commit
        self._find_recent_records = find_recent_records
        self.item_cache: VersionCache[ItemState] = VersionCache(columns, self._limits.item_memory)
        """Items that were read or written lately, for reads and for the next commands."""
        self.key_indexes = key_indexes or KeyIndexes(columns)
        self.rights = Rights(columns, self.grants, Teams(index, columns), self.key_indexes)
        self.unique_keys = CommittedKeys(columns, self.key_indexes, environment.read_prompt_rules)
        self.failure_count = 0
        """Commands that were not written through no fault of their own, such as on a full disk."""
        self._queue: deque[PendingCommand] = deque()
        self._commit_lock = threading.Lock()
        self._reservation = threading.Lock()
        """Held during each commit, or by the one thread that may commit meanwhile. Previews and checkpoints go on."""
        self._reserving_thread: int | None = None
        self._consolidation_lock = threading.Lock()
        self._turn = threading.Condition()
        self._is_turn_taken = False
        self._unresolved_group: CommitGroup | None = None
        """The group whose append has an unknown outcome. Nothing is written until the outcome is known."""
        self._must_truncate_log = False
        """Whether SQLite's log may hold erased content."""

    def write(self, request: CommandRequest) -> Receipt | Refusal:
        """Commit one command. Return the receipt of its durable record, or a refusal. Blocks; callable from any
        thread."""
        if self.is_reserved_by_caller:
            return self._write_reserved(request)

        if isinstance(request.command, DocumentCommand):
            return self.write_prepared([(request, self.prepare(request))])[0]
        return self.write_batch([request])[0]

    def write_prepared(
        self, requests: Sequence[tuple[CommandRequest, PreparedDecision | None]]
    ) -> list[Receipt | Refusal]:
        """Commit commands together, each with its result of `prepare`. Those whose decisions are outdated follow."""
        results = self._write_pending([PendingCommand(request, prepared) for request, prepared in requests])
        return [
            self._write_again(request) if result is OUTDATED else result
            for (request, _), result in zip(requests, results, strict=True)
        ]

    def _write_again(self, request: CommandRequest) -> Receipt | Refusal:
        # A large document takes seconds to decide. Consolidation may be deriving facts from its last version, and
        # is held back for the second attempt. The third holds back everybody.
        with self._consolidation_lock:
            (result,) = self._write_pending([PendingCommand(request, self.prepare(request))])
        return self.write_batch([request])[0] if result is OUTDATED else result

    @contextmanager
    def reserved(self) -> Iterator[None]:
        """Commit only what the calling thread writes during the block. The commands of others wait in the queue."""
        with self._reservation:
            self._reserving_thread = threading.get_ident()
            try:
                yield
            finally:
                self._reserving_thread = None

    @property
    def is_reserved_by_caller(self) -> bool:
        return self._reserving_thread == threading.get_ident()

    def _write_reserved(self, request: CommandRequest) -> Receipt | Refusal:
        pending = PendingCommand(request)
        with self._commit_lock:
            self._finish([pending])
        return pending.take_result()

    def prepare(self, request: CommandRequest) -> PreparedDecision | None:
        """Decide a command while others are committed. Return None if it has to be decided with the lock."""
        reads, catalog = ReadSet(self._columns.position), self.catalog
        recorded_at = max(self._clock.now(), self._journal.last_recorded_at + 1)
        # A commit between two reads can look like damage. Real damage is found again with the lock.
        with self._journal.read_connection() as db, suppress(*JOURNAL_READ_ERRORS):
            index = ItemIndex(db)
            view = TrackingView(
                self._log, self._journal, index, self._columns, self._adjacency, self.rights, self._clock, self._limits,
                catalog, recorded_at, FIRST_PROVISIONAL, FIRST_PROVISIONAL, self.item_cache,
                GroupKeys(self.unique_keys, index), self._find_recent_records, reads=reads,
            )  # fmt: skip
            result = view.decide(request)
            return PreparedDecision(result, reads, recorded_at) if reads.is_complete else None
        return None

    def write_batch(self, requests: Sequence[CommandRequest]) -> list[Receipt | Refusal]:
        """Commit several commands together, decided in this order. Return the receipt or refusal of each."""
        is_consolidation = any(request.principal.id == CONSOLIDATION_ID for request in requests)
        with self._consolidation_lock if is_consolidation else nullcontext():
            return self._write_pending([PendingCommand(request) for request in requests])

    def _write_pending(self, commands: Sequence[PendingCommand]) -> list[Receipt | Refusal]:
        pending = list(map(self.enqueue, commands))
        while self._wait_for_turn(pending):
            try:
                self.commit_group()
            finally:
                with self._turn:
                    self._is_turn_taken = False
                    self._turn.notify_all()
        return [command.take_result() for command in pending]

    def _wait_for_turn(self, pending: Sequence[PendingCommand]) -> bool:
        """Wait until no other caller of `write_batch` commits. Return False if these commands are finished by then.

        Callers that all waited for the lock would commit one command each, however many of them there are.
        """
        with self._turn:
            while not all(command.is_finished for command in pending):
                if not self._is_turn_taken:
                    self._is_turn_taken = True
                    return True
                self._turn.wait()
        return False

    @property
    def pending_count(self) -> int:
        return len(self._queue)

    def enqueue(self, pending: PendingCommand) -> PendingCommand:
        """Add a command to the queue. If the queue is full, the command is refused at once."""
        if len(self._queue) >= self._limits.waiting_commands:
            limit = self._limits.waiting_commands
            pending.result = replace(over_limit("waiting_commands", limit, limit + 1, ""), is_temporary=True)
        else:
            self._queue.append(pending)
        return pending

    def commit_group(self) -> list[PendingCommand]:
        """Commit one group of pending commands and deliver the results. Return the group; it is empty if nothing was
        pending."""
        group = self._commit_next()
        deliver_results(group)
        return group

    def _commit_next(self) -> list[PendingCommand]:
        with self._reservation, self._commit_lock:
            group = [self._queue.popleft() for _ in range(min(len(self._queue), self._limits.group_commands))]
            return self._finish(group) if group else group

    def _finish(self, group: list[PendingCommand]) -> list[PendingCommand]:
        """Commit the first commands, and return them with their results. Those without room go back into the queue."""
        position = self._journal.position
        try:
            remaining = self._commit(group)
            self._queue.extendleft(reversed(remaining))
            group = group[: len(group) - len(remaining)]
        except Exception as error:
            self._roll_back()
            if is_disk_full(error):
                refuse_all(group, STORAGE_FULL)
            elif len(group) == 1 or self._journal.position > position:  # Records exist, and must not be repeated.
                for pending in group:
                    pending.error = error
            else:
                for pending in group:
                    self._commit_alone(pending)

        # Set results only now: other threads look for them meanwhile, and must not see one that is not yet durable.
        for pending in group:
            result = pending.result = pending.provisional_result
            is_unavailable = isinstance(result, Refusal) and result.reason is Reason.UNAVAILABLE
            self.failure_count += bool(pending.error) or (is_unavailable and result is not NOT_OWNER)
        return group

    def _commit_alone(self, pending: PendingCommand) -> None:
        """Commit one command of a group that failed with an internal error, so that only the command that causes it
        fails."""
        pending.provisional_result = None
        try:
            self._commit([pending])
        except Exception as error:
            self._roll_back()
            pending.error = error

    def _roll_back(self) -> None:
        self._journal.rollback()
        self._index.clear_name_cache()

    def _commit(self, pending: Sequence[PendingCommand]) -> Sequence[PendingCommand]:
        """Commit these commands in one transaction. Return those that no longer fitted into it."""
        group = self._log.check_space() or self._create_group()
        if isinstance(group, Refusal):
            refuse_all(pending, group)
            return ()
        self._journal.begin()
        count = 0
        for command in pending:
            is_alone = is_exclusive(command.request.command)
            if is_alone and group.batch:
                break
            result = group.write(command.request, command.prepared)
            if result is None:
                break
            command.provisional_result = result
            count += 1
            if is_alone:
                break
        if group.batch:
            self._append(group, pending[:count])
        else:
            self._journal.rollback()
            if not self._log.is_current():
                refuse_all(pending[:count], NOT_OWNER, is_outdated=True)
        return pending[count:]

    def _create_group(self) -> CommitGroup | Refusal:
        """Start a group on the current state of the tenant. The outcome of the last append must be known for that."""
        if self._unresolved_group:
            match self._resolve_outcome(self._unresolved_group):
                case AppendOutcome.UNKNOWN:
                    return STORAGE_FAILED
                case AppendOutcome.FENCED:
                    return NOT_OWNER
        recorded_at = max(self._clock.now(), self._journal.last_recorded_at + 1)
        return CommitGroup(
            self._log, self._journal, self._index, self._columns, self._adjacency, self.rights, self._clock,
            self._limits, self.catalog, recorded_at, self._columns.count, self._adjacency.count, self.item_cache,
            GroupKeys(self.unique_keys, self._index), self._find_recent_records,
        )  # fmt: skip

    def preview(self, request: CommandRequest, forgotten: Set[int] = frozenset()) -> Decision | Refusal:
        """Return what the command would do now if the items with these roots were retired, and write nothing."""
        if isinstance(request.command, DocumentCommand) and (prepared := self.prepare(request)):
            return prepared.result if self._log.is_current() else NOT_OWNER
        with self._commit_lock:
            group = self._create_group()
            if isinstance(group, Refusal):
                decision: Decision | Refusal = group
            else:
                decision = (
                    decide(ViewAfterForgetting(group, forgotten), request) if forgotten else group.decide(request)
                )
            return decision if self._log.is_current() else NOT_OWNER

    @contextmanager
    def paused(self) -> Iterator[None]:
        """Let no command be committed during the block, for reads of columns and adjacency that must not change."""
        with self._commit_lock:
            yield

    def purge_journal(self) -> bool:
        """Remove erased content from SQLite's log, and its copies from the pages. Return False if a read that uses the
        log prevents that for now. Raise `OSError` if the disk fails."""
        journal = self._journal
        with self._commit_lock:
            self._must_truncate_log = self._must_truncate_log and not journal.truncate_wal()
            if self._must_truncate_log or journal.is_closed:
                return False

        if pages := journal.scrubber.find_pages():
            with self._commit_lock:
                if not journal.truncate_wal():
                    return False
                journal.scrubber.clear_pages(journal.db, pages)
        return True

    def find_previous(self, request: CommandRequest) -> Record | Refusal | None:
        """Return the record of the same request, if it was already made with the same idempotency key."""
        with self._commit_lock:
            group = self._create_group()
            record = group if isinstance(group, Refusal) else group.find_previous(request)
            return record if self._log.is_current() else NOT_OWNER

    def _append(self, group: CommitGroup, commands: Sequence[PendingCommand]) -> None:
        outcome = self._log.append(group.batch)
        if outcome is AppendOutcome.ACKNOWLEDGED:
            self._publish(group.records, group.catalog)
            return
        self._index.clear_name_cache()
        if isinstance(outcome, Refusal):
            refuse_all(commands, outcome)
            return
        if outcome is AppendOutcome.UNKNOWN:
            self._unresolved_group = group
            outcome = self._resolve_outcome(group)
        if outcome is AppendOutcome.FENCED:
            refuse_all(commands, NOT_OWNER, is_outdated=True)
        elif outcome is not AppendOutcome.ACKNOWLEDGED:
            refuse_all(commands, OUTCOME_UNKNOWN)

    def _resolve_outcome(self, group: CommitGroup) -> AppendOutcome:
        """Find out whether the records of a group were written, and publish them if so."""
        outcome = self._log.resolve(group.batch)
        if outcome is not AppendOutcome.UNKNOWN:
            self._index.db = self._journal.db
            self._index.clear_name_cache()
            self._unresolved_group = None
            if outcome is AppendOutcome.ACKNOWLEDGED:
                self._publish(group.records, group.catalog)
        return outcome

    def _publish(self, records: Sequence[Record], catalog: Catalog) -> None:
        """Make durable records visible to readers. One that erases content must be alone.

        Raise `JournalError` if that fails: the columns are then incomplete, and the tenant has to be opened again.
        """
        self.catalog = catalog
        try:
            for record in records:
                # Reads show the position of the columns, so that these come last.
                self._adjacency.apply(record)
                self.grants.apply(record, catalog)
                self.rights.teams.apply(record)
                self._columns.apply(record)
                self.unique_keys.add_record(record)
        except Exception as error:
            raise JournalError(f"committed records could not be shown ({type(error).__name__})") from error
        self._must_truncate_log |= records[0].erases_content
        self._must_truncate_log = self._must_truncate_log and not self._journal.truncate_wal()
        try:
            self._on_commit(records)
        except Exception as error:  # The commands were carried out: an error would let the callers repeat them.
            log.error("commit not announced", position=records[-1].position, exc_info=error)

    def follow(self, add_records: Callable[[], None]) -> None:
        """Publish the records that `add_records` adds to the journal: another process has written them to the log."""
        with self._commit_lock:
            add_records()
            self._index.clear_name_cache()
            if not self._columns.position:
                self.catalog = create_first_catalog(self._index)
            while stored_records := self._journal.read_records(self._columns.position, _FOLLOWED_RECORDS):
                for stored_record in stored_records:
                    record = require_intact(decode_record(stored_record))
                    self._publish([record], reduce(apply_declaration, record.events, self.catalog))
