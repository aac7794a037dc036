"""The sections that a put has left to the background: first their vectors, and then their entities, facts and links.

Nothing of this is stored. After a start, the sections that aren't consolidated count as deferred, and the vector worker
finds those without a vector.
"""

import threading
from collections.abc import Callable, Sequence, Set

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.tenant_interface import TenantInterface
from engine.model.document_commands import PutDocument
from engine.model.documents import DOCUMENT_ROLE
from engine.model.events import Event, ItemRecorded, StateFolded, VectorRecorded
from engine.model.record_format import Record

QUIET_SECONDS = 1.5
"""Time after a deferred put in which the workers wait for the next one, so that a sync has the processors."""
MAX_QUIET_SECONDS = 600.0
"""Time after which they begin although puts keep coming."""
_MAX_WANTED_DOCUMENTS = 32
_NEW_PACE_SHARE = 0.1


class Pace:
    """The seconds that some work takes for a section, by the latest batches. It begins with those of a local model."""

    def __init__(self) -> None:
        self._seconds = 1.0
        self._sections = 200.0

    @property
    def seconds_per_section(self) -> float:
        return self._seconds / self._sections

    def add(self, seconds: float, sections: int) -> None:
        self._seconds += _NEW_PACE_SHARE * (seconds - self._seconds)
        self._sections += _NEW_PACE_SHARE * (sections - self._sections)


class DeferredSections:
    """What the workers and the reads of one tenant share about its deferred sections. Thread-safe."""

    def __init__(self, tenant: TenantInterface) -> None:
        self._tenant = tenant
        self._lock = threading.Lock()
        self._is_deferred: Mask = np.zeros(0, np.bool_)
        self._lacks_vector: Mask = np.zeros(0, np.bool_)
        """Both are by dense ID, and may be shorter or longer than the columns."""
        self.revision = 0
        """It grows whenever sections are deferred."""
        self.position = tenant.position
        """Up to this position it is known which sections are deferred. Reads see a commit a moment earlier."""
        self._first_put_at = self._last_put_at = -MAX_QUIET_SECONDS
        """The times of the last series of puts."""
        self._series_characters = 0
        self._quiet_until = 0.0
        self._wanted_documents: dict[int, None] = {}
        """The streams that searches have found without vectors, the latest last."""
        self.is_scanned = tenant.embedder is None
        """Whether the vector worker has looked for the sections that were left without vectors before the start."""
        self.embedding_problem = ""
        self.written_at = 0
        """The last position at which a vector was added, or at which a batch of deferred sections had its progress."""
        self.embedding_pace = Pace()
        self.reading_pace = Pace()
        self.listeners: list[Callable[[], object]] = []
        """Called when a worker may have more to do."""

    # What is deferred

    def notify(self, records: Sequence[Record]) -> None:
        """Note the sections of committed records, and the vectors that are added to them."""
        for record in records:
            if sections := [event for event in record.item_events if _is_section(event)]:
                self._add_sections(record, sections)
            if embedded := [event.dense for event in record.other_events if isinstance(event, VectorRecorded)]:
                self.written_at = record.position
                self.mark_embedded(np.array(embedded, np.int64))
            elif self.revision and any(map(self._has_progress, record.other_events)):
                self.written_at = record.position
            self.position = record.position

    def _has_progress(self, event: Event) -> bool:
        progress = event.set.get("consolidated", ()) if isinstance(event, StateFolded) else ()
        return bool(progress) and bool(self.are_deferred(np.array([last for _, last in progress], np.int64)).any())

    def _add_sections(self, record: Record, sections: Sequence[ItemRecorded]) -> None:
        memories = [each for each in sections if each.kind == "Memory"]
        versions = np.array([it.dense for it in memories if it.vector is None and self._tenant.embedder], np.int64)
        unembedded = versions[self._tenant.columns.are_put_sections(versions)]
        self.mark_unembedded(unembedded)
        if record.command != PutDocument.__name__ or record.is_copy:
            return

        now = self._tenant.clock.monotonic()
        if now > self._last_put_at + QUIET_SECONDS:
            self._first_put_at = now
            self._series_characters = 0
        self._last_put_at = now
        self._series_characters += sum(len(str(each.properties.get("text"))) for each in memories)

        # Without an embedder, the record of a deferred put is like any other.
        is_large = self._series_characters > self._tenant.limits.foreground_characters
        if len(unembedded) or (is_large and self._tenant.embedder is None):
            self._quiet_until = min(now + QUIET_SECONDS, self._first_put_at + MAX_QUIET_SECONDS)
            self.defer(np.array([each.dense for each in sections], np.int64))

    def defer(self, versions: Numbers) -> None:
        """Leave these events and memories to the background."""
        with self._lock:
            self._is_deferred = _set_bits(self._is_deferred, versions)
            self.revision += 1

    def are_deferred(self, versions: Numbers) -> Mask:
        return _read_bits(self._is_deferred, versions)

    def defers(self, record: Record) -> bool:
        """Return whether the new events of a record are deferred."""
        events = [event.dense for event in record.item_events if event.kind == "Event"] if self.revision else []
        return bool(events) and bool(self.are_deferred(np.array(events[:1], np.int64))[0])

    # Vectors

    def mark_unembedded(self, memories: Numbers) -> None:
        with self._lock:
            self._lacks_vector = _set_bits(self._lacks_vector, memories)

    def mark_embedded(self, memories: Numbers) -> None:
        """Note that these versions have their vectors, or will get none."""
        with self._lock:
            self._lacks_vector[memories[memories < len(self._lacks_vector)]] = False

    def has_unembedded(self, record: Record) -> bool:
        versions = np.array([event.dense for event in record.item_events], np.int64)
        return bool(_read_bits(self._lacks_vector, versions).any())

    def list_unembedded(self) -> Numbers:
        """Return the current memories of sections that wait for their vectors, in ascending order."""
        versions = np.flatnonzero(self._lacks_vector)
        columns = self._tenant.columns
        current: Numbers = versions[columns.column("died")[versions] > columns.position]
        return current

    def count_unembedded(self, mask: Mask) -> int:
        """Return how many of the versions in a mask are sections that wait for their vectors."""
        lacks_vector = self._lacks_vector[: len(mask)]
        return int(np.count_nonzero(lacks_vector & mask[: len(lacks_vector)]))

    def find_first_unembedded(self, owners: Set[str] | None = None) -> int | None:
        """Return the position of the first deferred section of these owners, or of any, that waits for its vector."""
        columns = self._tenant.columns
        versions = self.list_unembedded()
        versions = versions[self.are_deferred(versions)]
        if owners is not None:
            versions = versions[np.isin(columns.column("owner")[versions], columns.find_codes(owners))]
        return int(columns.column("born")[versions[0]]) if len(versions) else None

    # Order

    def want(self, versions: Sequence[int]) -> list[int]:
        """Let the documents of these hits get their vectors first. Return the hits that wait for theirs."""
        hits = np.array(versions, np.int64)
        hits = hits[_read_bits(self._lacks_vector, hits)]
        streams = self._tenant.columns.column("stream")[self._tenant.columns.remove_copies(hits)].tolist()
        with self._lock:
            for stream in reversed(streams):
                self._wanted_documents.pop(stream, None)
                self._wanted_documents[stream] = None
            while len(self._wanted_documents) > _MAX_WANTED_DOCUMENTS:
                del self._wanted_documents[next(iter(self._wanted_documents))]
        return list(hits.tolist())

    def take_wanted(self) -> list[int]:
        """Return the streams of the documents that go first, and forget them."""
        with self._lock:
            streams = list(self._wanted_documents)
            self._wanted_documents.clear()
        return streams

    @property
    def seconds_until_quiet(self) -> float:
        return max(self._quiet_until - self._tenant.clock.monotonic(), 0.0)

    def extend_quiet(self) -> None:
        """Let workers that haven't begun wait a little longer, since the sync is still at work."""
        if self.seconds_until_quiet:
            now = self._tenant.clock.monotonic()
            self._quiet_until = min(now + QUIET_SECONDS, self._first_put_at + MAX_QUIET_SECONDS)

    def end_quiet(self) -> None:
        """Let the workers begin at once, since somebody waits for them."""
        if self.seconds_until_quiet:
            self._quiet_until = 0.0
            self.announce()

    @property
    def awaits_vectors(self) -> bool:
        """Whether the reading of sections waits for vectors. It doesn't for an embedder that fails."""
        return not self.embedding_problem and (not self.is_scanned or self.find_first_unembedded() is not None)

    def announce(self) -> None:
        for listener in self.listeners:
            listener()


def _is_section(event: ItemRecorded) -> bool:
    return event.kind in ("Event", "Memory") and event.stream > 0 and event.properties.get("role") == DOCUMENT_ROLE


def _set_bits(mask: Mask, versions: Numbers) -> Mask:
    """Return the mask with these versions. If it is too short, that is a longer copy."""
    if (size := int(versions.max(initial=-1)) + 1) > len(mask):
        mask = np.concatenate([mask, np.zeros(2 * size - len(mask), np.bool_)])
    mask[versions] = True
    return mask


def _read_bits(mask: Mask, versions: Numbers) -> Mask:
    bits: Mask = versions < len(mask)
    bits[bits] = mask[versions[bits]]
    return bits
