"""The own properties of relations as columns. Each has the relations that queries have asked for so far, and the
others of their blocks."""

import threading
from typing import Any

import numpy as np

from engine.database.journal.relation_blocks import BLOCK_SIZE, read_blocks
from engine.database.projections.columns.properties import NOT_STORED, PropertyColumn
from engine.database.projections.columns.shared_access import unite
from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.batch import PropertyValues
from engine.database.read.draft_view import DraftView
from engine.database.read.read_view import ReadView

_ROWS_PER_READ = 2_000
_MAX_MEMORY_SHARE = 4
"""The cache counts no larger entry than so many times `limits.item_memory`, so such a column begins anew."""
_PAGE_ROWS = 1_024
"""Relations of a type are mostly written together, so places are kept in pages, and only for pages in use."""


class _RelationColumn:
    """The values of one property, in the order in which they were read. Thread-safe."""

    def __init__(self, name: str) -> None:
        self.values = PropertyColumn(name)
        self._page_starts: Numbers = np.empty(0, np.int64)
        """Where each page of row numbers is in `_places`, or -1."""
        self._places = np.empty(0, np.int32)
        """The row of `values` for each relation. It is 0, which stands for null, until the relation is read."""
        self._lock = threading.Lock()

    @property
    def size_bytes(self) -> int:
        return self.values.size_bytes + self._places.nbytes + self._page_starts.nbytes

    def find_places(self, view: ReadView, rows: Numbers) -> Numbers:
        with self._lock:
            slots = self._find_slots(rows)
            places = self._places.take(slots)
        missing = unite(rows[(places == 0) & (rows > 0)])
        for start in range(0, len(missing), _ROWS_PER_READ):
            view.check_deadline()
            self._read(view, missing[start : start + _ROWS_PER_READ])
        return (self._places.take(slots) if len(missing) else places).astype(np.int64)

    def _read(self, view: ReadView, rows: Numbers) -> None:
        name = self.values.name
        # A block is decoded whole. A scan would otherwise read it again for each of its relations.
        first_rows = []
        values: list[Any] = []
        for block in read_blocks(view.index.db, rows.tolist()):
            first_rows.append(block.first_row)
            values += [properties.get(name) for properties in block.properties] or [None] * BLOCK_SIZE
        block_rows = np.add.outer(np.array(first_rows, np.int64), np.arange(BLOCK_SIZE)).ravel()

        single_rows = rows[np.isin(rows, block_rows, invert=True)]
        if len(single_rows):
            values += [properties.get(name) for properties in view.index.relation_properties(single_rows.tolist())]

        with self._lock:
            first_place = self.values.next_dense
            self.values.append_values(values)
            slots = self._find_slots(np.concatenate([block_rows, single_rows]))
            self._places[slots] = np.arange(first_place, self.values.next_dense)

    def _find_slots(self, rows: Numbers) -> Numbers:
        """Return the index in `_places` of each row, after adding the pages that are missing."""
        pages = rows // _PAGE_ROWS
        if (added := int(pages.max(initial=0)) + 1 - len(self._page_starts)) > 0:
            self._page_starts = np.pad(self._page_starts, (0, added), constant_values=-1)
        if len(new_pages := unite(pages[self._page_starts.take(pages) < 0])):
            self._page_starts[new_pages] = len(self._places) + _PAGE_ROWS * np.arange(len(new_pages))
            self._places = np.pad(self._places, (0, _PAGE_ROWS * len(new_pages)))
        slots: Numbers = self._page_starts.take(pages) + (rows - pages * _PAGE_ROWS)
        return slots


def read_own_property(view: ReadView, rows: Numbers, name: str) -> PropertyValues | None:
    """Return a stored property of these relations; None if they have to be read one by one."""
    if isinstance(view, DraftView) or view.redact_relation:
        return None  # These views have other values than the stored ones.
    erasure_count = view.scope.columns.erasure_count
    view.item_cache.discard_erased()
    key = ("property of relations", name)
    column = view.item_cache.find_analysis(key)
    if not isinstance(column, _RelationColumn) or column.size_bytes > _MAX_MEMORY_SHARE * view.limits.item_memory:
        column = _RelationColumn(name)

    try:
        places = column.find_places(view, rows)
    finally:  # What a query has read before its deadline is of use to the next.
        view.item_cache.add_analysis(key, column, column.size_bytes, erasure_count)
    if not column.values.is_complete and (column.values.type_codes[places] == NOT_STORED).any():
        return None
    return PropertyValues(column.values, places)
