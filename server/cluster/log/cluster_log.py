"""The log of a tenant in a cluster. Its owner appends batches of records; the journal of each node is a replica.

An append is a transaction of etcd, so it is durable on most of its members.
"""

import sqlite3
from collections.abc import Sequence
from itertools import chain

import structlog

from engine.database.journal.journal import AppendOutcome, DiskFullError, Journal, JournalError
from engine.database.journal.replication import follow_log
from engine.model.record_format import StoredRecord
from engine.runtime.clock import ClusterClock
from engine.runtime.refusals import RefusedError
from memql.errors import Refusal, unavailable
from server.cluster.etcd import ETCD_UNAVAILABLE, EtcdDeniedError, EtcdError, EtcdFullError
from server.cluster.log.space import EtcdSpace
from server.cluster.log.tail import LogMismatchError, LogTail, PendingBatch, TailChangedError
from server.cluster.versions import ClusterVersion

LOG_DIFFERS = "LOG_DIFFERS"
"""Code of errors about a log without records that a journal has."""
_RETRY_SECONDS = 0.05

log = structlog.get_logger(__name__)


class ClusterLog:
    """The log of a tenant that this node owns. It is a `RecordLog`.

    While a batch is appended, the journal's transaction stays open. It doesn't block readers.
    """

    batch_bytes = 65_536
    """Size at which a batch is full. It is small, since etcd keeps the last thousands of writes in memory."""
    record_bytes = 32_000_000
    """Size of the largest record: a thousand events with large embeddings. It takes about a second."""

    def __init__(
        self,
        tail: LogTail,
        journal: Journal,
        clock: ClusterClock,
        space: EtcdSpace,
        version: ClusterVersion,
        rescue_hint: str,
        *,
        is_follower: bool = False,
    ) -> None:
        """`rescue_hint` says what to do if the log has lost records that the journal still has."""
        self.tail = tail
        self.journal = journal
        self.is_follower = is_follower
        self._clock = clock
        self._space = space
        self._version = version
        self._rescue_hint = rescue_hint
        self._pending: PendingBatch | None = None
        """The batch that is being appended, until it is known whether the journal has it."""

    def append(self, batch: Sequence[StoredRecord]) -> AppendOutcome | Refusal:
        if self.is_fenced or self.is_follower:
            self.journal.rollback()
            return AppendOutcome.FENCED
        self._pending = self.tail.encode(batch, self.journal.last_hash)
        try:
            outcome = self._put(self._pending)
        except LogMismatchError as error:
            self.journal.rollback()
            self._pending = None
            log.error("the log of a tenant lacks records", tenant=self.journal.path.parent.name, problem=str(error))
            return unavailable(LOG_DIFFERS, f"this tenant can only be read: {error}", self._rescue_hint)
        if outcome is AppendOutcome.ACKNOWLEDGED:
            try:
                outcome = self.journal.append(batch)
            except DiskFullError:
                return AppendOutcome.UNKNOWN  # The log has the batch, so the journal will have it, too.
        else:
            self.journal.rollback()
        if outcome is not AppendOutcome.UNKNOWN:
            self._pending = None
        return outcome

    def resolve(self, batch: Sequence[StoredRecord]) -> AppendOutcome:
        assert self._pending, "the outcome of this batch is unknown"
        try:
            outcome = self._put(self._pending)
        except LogMismatchError:
            outcome = None  # The journal has the batch only if the log had it, too.
        if outcome is AppendOutcome.UNKNOWN:
            return outcome
        journal_outcome = self.journal.resolve(batch)
        if outcome is AppendOutcome.ACKNOWLEDGED and journal_outcome is AppendOutcome.ABSENT:
            try:
                follow_log(self.journal, batch)
            except JournalError, DiskFullError, sqlite3.Error, OSError:
                return AppendOutcome.UNKNOWN
        elif journal_outcome is AppendOutcome.UNKNOWN:
            return journal_outcome
        self._pending = None
        return outcome or journal_outcome

    def _put(self, batch: PendingBatch) -> AppendOutcome:
        """Append a batch to the tail, and repeat that until the outcome is known or another node may own the log.
        Raises `LogMismatchError` if the log has lost records. Then it does not have the batch, and never will."""
        while True:
            try:
                outcome = self.tail.append(batch)
            except EtcdDeniedError, EtcdFullError:
                return AppendOutcome.UNKNOWN  # This lasts until an operator acts, for which no client should wait.
            except EtcdError, RefusedError, TailChangedError:
                outcome = AppendOutcome.UNKNOWN
            if outcome is not AppendOutcome.UNKNOWN or not self.is_current():
                return outcome
            self._clock.sleep(_RETRY_SECONDS)

    def check_space(self) -> Refusal | None:
        return self._space.check()

    def check_version(self, record_version: int) -> Refusal | None:
        try:
            if not self.journal.position:
                # A first record settles whether calls are read, and a new cluster may be about to raise its version.
                self._version.advance()
            return self._version.check_record(record_version)
        except EtcdError:
            return ETCD_UNAVAILABLE

    def is_current(self) -> bool:
        return self.tail.ownership.is_current() and not self.tail.is_deleted and not self.is_follower

    @property
    def is_fenced(self) -> bool:
        return self.tail.ownership.is_lost or self.tail.is_deleted

    def close(self) -> None:
        """Close the journal. If an attempt to append may still succeed, this node gives up the shard: whoever reads the
        log next must have another epoch, with which that attempt fails."""
        if self._pending:
            self.tail.ownership.give_up()
        self.journal.close()

    def wait_until_purged(self, seconds: float) -> tuple[str, ...]:
        deadline = self._clock.monotonic() + seconds
        while True:
            try:
                places = self.tail.find_unpurged_places()
            except EtcdError, RefusedError:
                places = ("archive",)
            # Only the next owner can finish, and it waits for this request, which keeps the tenant's files open here.
            is_leaving = self.is_fenced or self.tail.ownership.is_ending
            if not places or is_leaving or self._clock.monotonic() > deadline:
                return places
            self._clock.sleep(_RETRY_SECONDS)

    def catch_up(self) -> None:
        """Add the records that the journal does not have yet. Call this after the shard was claimed, since the previous
        owner could append until then. Afterwards the log may be fenced. Raises `LogMismatchError` or `JournalError` if
        the journal differs from the log, and what the methods of `LogTail` raise."""
        while not self.is_fenced:
            self.tail.refresh()
            try:
                self._add_missing_records()
                return
            except TailChangedError:
                pass  # Start again: this node, or the next owner, has archived records meanwhile.
            except LogMismatchError, JournalError, RefusedError:
                if self.tail.is_unchanged():
                    raise

    def _add_missing_records(self) -> None:
        tail, journal = self.tail, self.journal
        if journal.position < tail.mark.position:
            follow_log(journal, tail.archive.read_records(tail.manifest, journal.position))
        batches = tail.read_batches(journal.position, journal.last_hash)
        follow_log(journal, chain.from_iterable(batches))
