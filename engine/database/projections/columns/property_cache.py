"""The property columns that a tenant has in memory.

A column is loaded from disk, or built from the index with the checksum of each row verified, when enough rows are
requested. A commit only adds versions; an erasure removes their values. Together they use at most
`limits.property_memory` bytes; the least recently used column is evicted first. The labels are apart from that:
nearly every query of plain nodes needs them, so they are always loaded and never evicted.
"""

import threading
from collections.abc import Callable
from contextlib import suppress
from operator import attrgetter
from typing import Final

from cachetools import LRUCache

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.column_file import ColumnFiles, find_segment
from engine.database.projections.columns.properties import (
    IDS,
    LABELS,
    PropertyColumn,
    read_ids,
    read_properties,
    select_values,
)
from engine.database.projections.columns.version_columns import Columns
from engine.limits import Limits

_ROWS_PER_READ = 1_000
"""Rows read between two checks of the deadline. The processor's cache holds as many, which saves a sixth of the
time."""
ITEM_READ_COST: Final = 4
"""Cost of reading one item, relative to building one row of a column."""
_FILE_SPEEDUP = 16
"""How many times faster a column is read from disk than built from the items."""
_MAX_COUNTED_NAMES = 1_000
"""Columns whose requested rows are counted. Clients choose the paths in metadata, so there may be any number."""


class PropertyColumns:
    """The property columns of one tenant. Thread-safe."""

    def __init__(self, columns: Columns, files: ColumnFiles, limits: Limits) -> None:
        self._columns = columns
        self._files = files
        self._cache: LRUCache[str, PropertyColumn] = LRUCache(limits.property_memory, attrgetter("size_bytes"))
        self._requested_rows: LRUCache[str, int] = LRUCache(_MAX_COUNTED_NAMES)
        self._too_large: set[str] = set()
        self._erased_count = len(columns.erased_dense_ids)
        self._reduced_count = len(columns.reduced_versions)
        self._announced_count = self._erased_count + self._reduced_count
        """The removals that `discard_erased` has reported. A reader may remove their values sooner."""
        self._lock = threading.Lock()
        self._labels = PropertyColumn(LABELS)
        self._labels_erased_count = self._erased_count
        self._labels_lock = threading.Lock()
        self.hit_count = self.miss_count = 0
        """Requests for a column that was in memory, perhaps without the newest versions, and for one that was not."""

    def get_column(
        self, name: str, count: int, rows: int, index: ItemIndex, check: Callable[[], None], *, is_read: bool = True
    ) -> PropertyColumn | None:
        """Return the column with all versions below the dense id `count`; None while reading the requested `rows` items
        is cheaper. `check` is called repeatedly and may raise to abort. `is_read` is false for EXPLAIN,
        whose rows don't count towards later requests. The result for `LABELS` is never None."""
        if name == LABELS:
            return self._get_labels(count, index, check)

        with self._lock:
            self._discard_if_erased()
            column = self._cache.get(name)
            self.hit_count += is_read and column is not None
            self.miss_count += is_read and column is None
            missing = count - (column.next_dense if column else 1)
            if column is not None and missing <= 0:
                return column
            requested_rows = self._requested_rows.get(name, 0) + rows
            if is_read:
                self._requested_rows[name] = requested_rows
            if name in self._too_large:
                return None

            stored = self._files.count_stored(name, count - missing, count)
            if requested_rows * ITEM_READ_COST < missing - stored + stored / _FILE_SPEEDUP:
                return None
            column = column or PropertyColumn(name)
            while column.next_dense < count:
                check()
                self._extend(column, count, index)
                if not self._store(column):
                    return None
            return column

    def _get_labels(self, count: int, index: ItemIndex, check: Callable[[], None]) -> PropertyColumn:
        with self._labels_lock:
            self._discard_erased_labels()
            while self._labels.next_dense < count:
                check()
                self._extend(self._labels, count, index)
            return self._labels

    def _extend(self, column: PropertyColumn, count: int, index: ItemIndex) -> None:
        """Append the rest of a segment from its file, or else some versions below `count` from the index."""
        first = column.next_dense
        segment = find_segment(first)
        if stored := self._files.read(column.name, first):
            column.append_column(stored, first - segment.start)
            return

        size = min(_ROWS_PER_READ, count - first, segment.stop - first)
        if column.name == IDS:
            column.append_values(read_ids(index, first, size))
        else:
            column.append_values(select_values(read_properties(index, first, size), column.name))

    def discard_erased(self) -> bool:
        """Remove the values of erased items, so that their texts do not stay in memory or on disk. Called after
        every commit. Return whether something was erased."""
        count = len(self._columns.erased_dense_ids) + len(self._columns.reduced_versions)
        if self._announced_count == count:
            return False
        self._announced_count = count

        with self._lock:
            self._discard_if_erased()
        with self._labels_lock:
            self._discard_erased_labels()
        with suppress(OSError):  # The tenant's purge tries again, and reports it.
            self._files.purge()
        return True

    def _discard_erased_labels(self) -> None:
        if self._labels_erased_count != len(self._columns.erased_dense_ids):
            self._labels_erased_count = len(self._columns.erased_dense_ids)
            self._labels = self._labels.without(self._columns.column("erased"))

    def _discard_if_erased(self) -> None:
        # Only the index tells what is left of a reduced version. The files of all other segments stay.
        if self._reduced_count != len(self._columns.reduced_versions):
            self._reduced_count = len(self._columns.reduced_versions)
            for name in self._cache.keys() - {IDS}:
                del self._cache[name]

        if self._erased_count != len(self._columns.erased_dense_ids):
            self._erased_count = len(self._columns.erased_dense_ids)
            for name in self._cache.keys() - {IDS}:
                self._cache[name] = self._cache[name].without(self._columns.column("erased"))

    def _store(self, column: PropertyColumn) -> bool:
        """Cache a column by its present size. Return False if it is larger than the limit by itself."""
        try:
            self._cache[column.name] = column
        except ValueError:
            self._too_large.add(column.name)
            self._cache.pop(column.name, None)
            return False
        return True
