"""The log that decides which records a tenant has, and in which order.

Without a cluster, the journal itself is the log. In a cluster, all nodes share a log, and the journal of each node is a
replica: no journal has a record that the log does not have.
"""

from collections.abc import Sequence
from typing import Protocol

from engine.database.journal.journal import AppendOutcome, Journal
from engine.model.record_format import StoredRecord
from memql.errors import Refusal, unavailable

NOT_OWNER = unavailable(
    "NOT_OWNER", "another node of the cluster may own this tenant by now", "retry in a moment", is_temporary=True
)


class RecordLog(Protocol):
    """A durable, append-only sequence of records, with one writer at a time."""

    @property
    def journal(self) -> Journal:
        """The journal of this process, which has the records of the log."""
        ...

    @property
    def batch_bytes(self) -> int:
        """Size at which a batch is full. A single record may be larger."""
        ...

    @property
    def record_bytes(self) -> int:
        """Size of the largest record that the log accepts."""
        ...

    def check_space(self) -> Refusal | None:
        """Return a refusal if the log accepts no more records for now."""
        ...

    def check_version(self, record_version: int) -> Refusal | None:
        """Return a refusal unless every process that shares the log can read records of this version."""
        ...

    def append(self, batch: Sequence[StoredRecord]) -> AppendOutcome | Refusal:
        """Make these records durable, and commit the journal's open transaction with them. If the outcome is another
        than ACKNOWLEDGED, the transaction is rolled back. Return a refusal if the log can't be continued. Raises
        `DiskFullError` if nothing was written for that reason."""
        ...

    def resolve(self, batch: Sequence[StoredRecord]) -> AppendOutcome:
        """Find out what became of a batch with an unknown outcome. The journal then has all records of the log; its
        connection may be another one."""
        ...

    def is_current(self) -> bool:
        """Return whether the journal is certain to have all acknowledged records. A response that was read from it
        counts only if this is true afterwards."""
        ...

    @property
    def is_fenced(self) -> bool:
        """Whether this process can't write to the log any more, so that the tenant has to be closed."""
        ...

    @property
    def is_follower(self) -> bool:
        """Whether another process writes to the log, and this one only prepares to do so."""
        ...

    def wait_until_purged(self, seconds: float) -> tuple[str, ...]:
        """Wait until erased content is nowhere but in the files of this process, for some seconds at most. Return the
        names of the places where it may be left."""
        ...

    def close(self) -> None:
        """Close the journal."""
        ...
