"""The committed records, for all readers that follow the journal."""

import threading
from collections import deque
from collections.abc import Sequence
from itertools import takewhile

from cachetools import FIFOCache

from engine.database.journal.journal import Journal, require_intact
from engine.limits import Limits
from engine.model.record_format import Record, decode_record

_MAX_RECENT_RECORDS = 4_096
_MAX_RECENT_EVENTS = 32_768
_READ_BYTES = 2_000_000
"""Bytes read from the journal at once."""
_MAX_CACHED_BATCHES = 12
"""Batches read from the journal that are cached for other workers: some 50 MB while stores are rebuilt."""


class RecordSource:
    """The records that the projection workers of a tenant apply. The newest are in memory; older ones are read from the
    journal, once for all workers at a similar position."""

    def __init__(self, journal: Journal, limits: Limits) -> None:
        self._journal = journal
        self._limits = limits
        self._recent: deque[Record] = deque()
        self._event_count = 0
        self._batches: FIFOCache[int, list[Record]] = FIFOCache(_MAX_CACHED_BATCHES)
        self._lock = threading.Lock()
        self._read_lock = threading.Lock()

    def add(self, records: Sequence[Record]) -> None:
        """Add records that were just committed. After an erasure, earlier ones are read from the journal again."""
        if any(record.erases_content for record in records):
            self.clear_cache()
            with self._lock:
                self._recent.clear()
                self._event_count = 0
        with self._lock:
            for record in records:
                self._recent.append(record)
                self._event_count += len(record.events)
            while len(self._recent) > _MAX_RECENT_RECORDS or self._event_count > _MAX_RECENT_EVENTS:
                self._event_count -= len(self._recent.popleft().events)

    def recent_records(self, position: int) -> list[Record]:
        """Return records after a position from memory; empty if the first of them is no longer there."""
        with self._lock:
            if not self._recent or self._recent[0].position > position + 1:
                return []
            # Search from the newest record: most callers are only a few records behind.
            newer_records = list(takewhile(lambda record: record.position > position, reversed(self._recent)))
            return newer_records[::-1][: self._limits.apply_records]

    def read_records(self, position: int) -> list[Record]:
        """Return records after a position from the journal. A batch is read once; concurrent callers wait for it."""
        with self._read_lock:
            if position not in self._batches:
                self._batches[position] = self.read_uncached(position)
            return self._batches[position]

    def read_uncached(self, position: int) -> list[Record]:
        """Return records after a position as the journal has them now, without any content that was erased."""
        stored_records = self._journal.read_records(position, self._limits.apply_records, _READ_BYTES)
        return [require_intact(decode_record(each)) for each in stored_records]

    def clear_cache(self) -> None:
        """Drop the cached batches: all workers are up to date, or content was erased."""
        with self._read_lock:
            self._batches.clear()
