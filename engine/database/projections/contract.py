"""The contract of projections: the graph, vector and text stores that are derived from the journal.

A projection records the position that it shows, applies each record once even if it receives it repeatedly, and can be
deleted and rebuilt with the same results. If it cannot apply a record, it raises `ProjectionError`. It is then cleared
and rebuilt, because the journal is correct.
"""

from collections.abc import Callable, Sequence, Set
from typing import Protocol

from engine.model.record_format import Record
from memql.compiler import Store


class ProjectionError(Exception):
    """A store could not apply a committed record. The message is written by MemQL and contains no text of the store."""


class StoreDamagedError(ProjectionError):
    """A file of a store doesn't match its checksum. Reads may raise this too."""

    def __init__(self, store: Store) -> None:
        super().__init__(f"a file of `{store}` is damaged")
        self.store = store


class Projection(Protocol):
    """One store of one tenant. Only one thread at a time calls its methods; reads may run concurrently."""

    name: str
    position: int
    """Position up to which reads show the journal."""
    flush_delay_ms: int
    """How long applied records may be buffered before they are shown."""
    idle_delay_ms: int | None = None
    """How long after its last use the store releases memory. None if it holds none that it could get back."""
    load_delay_ms: int = 0
    """How long `load` is put off unless the store is needed, so that it doesn't compete with the first reads."""

    @property
    def unread_delay_ms(self) -> int:
        """How long the applied records may be buffered while no read needs them. Above `flush_delay_ms` where few large
        writes cost much less than many small ones."""
        return self.flush_delay_ms

    def position_for(self, owners: Set[str] | None) -> int:
        """Return the same for a read that sees only the organization's items and those of `owners`; None for all. It is
        higher if the buffered records are of others. Any thread may call this."""
        return self.position

    @property
    def has_files(self) -> bool:
        """Whether the store has created its files. Until then, what it has applied is only in memory."""
        ...

    @property
    def has_stale_bytes(self) -> bool:
        """Whether the files still contain bytes of erased content. No read returns it, and `purge` removes it."""
        ...

    @property
    def needs_seal(self) -> bool:
        """Whether files of the last seal may be gone, so that a crash before the next one would cost a rebuild."""
        return False

    def load(self) -> None:
        """Check the files against their seal, clear the store if they differ, and read what it keeps in memory. Reads
        from other stores don't wait for this. Called first; only `clear` and `close` may be called without it."""
        ...

    def apply(self, records: Sequence[Record]) -> None:
        """Apply the next records, in order; records that were applied before are skipped. They may be buffered until
        `settle`."""
        ...

    def settle(self) -> None:
        """Write and show all applied records. Afterwards `position` is that of the last record applied."""
        ...

    def seal(self) -> None:
        """Settle, then record the state of the files, to which the store returns after a crash."""
        ...

    def purge(self) -> bool:
        """Do the next step of removing stale bytes, while reads continue. Records may be applied between two steps.
        Return whether the purge is complete: all that was erased before its first step is gone."""
        ...

    def compact(self, *, is_idle: bool, is_interrupted: Callable[[], bool]) -> None:
        """Give back unused space of the files, if there is enough of it, while reads continue. Less is enough if the
        store `is_idle`. Stop soon after `is_interrupted` returns true, and keep the old files then."""
        return  # Only the graph's engine leaves unused space.

    def release_memory(self) -> None:
        """Release what the next use can load again."""
        return  # The system takes the pages of mapped files back when it needs them.

    def clear(self) -> None:
        """Delete all data and files, and return to position 0."""
        ...

    def close(self) -> None:
        """Seal the store, then release its files and memory. Files that were never checked are left as they are."""
        ...
