"""Find the relations at given items by one of their ends, at a cost that doesn't depend on the other relations."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from typing import Any, Self

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.shared_access import isin_sorted
from engine.database.projections.columns.version_columns import Numbers

MAX_UNSORTED_ROWS = 1_024
"""The newest relations, which are compared one by one in some ten microseconds."""
_MIN_MERGED_ROWS, _MERGED_SHARE = 4_096, 16
"""Recent rows are merged into the compressed ones when they are this many, and one in this many."""


@dataclass(frozen=True, slots=True)
class EndIndex:
    """Row numbers of relations, sorted by one end. Most are compressed sparse rows (CSR): those of root r are
    `rows[starts[r]:starts[r + 1]]`. Later ones are in `recent_rows`, with their ends in `recent_ends`.

    Methods take the column of that end, whose row 0 is unused.
    """

    starts: Numbers
    rows: NDArray[np.integer[Any]]
    recent_ends: Numbers = field(default_factory=lambda: np.empty(0, np.int64))
    recent_rows: Numbers = field(default_factory=lambda: np.empty(0, np.int64))

    @classmethod
    def build(cls, column: Numbers) -> Self:
        rows: NDArray[Any] = (np.argsort(column[1:], kind="stable") + 1).astype(_row_type(len(column)))
        return cls(np.concatenate([[0], np.cumsum(np.bincount(column[1:]))]), rows)

    @property
    def end_row(self) -> int:
        """The first row that is not sorted yet."""
        return len(self.rows) + len(self.recent_rows) + 1

    def find(self, column: Numbers, roots: Numbers, limit: int = 0) -> Numbers:
        """Return the rows at these distinct identities: old ones in the order of the roots, then recent ones. With a
        `limit`, only so many of the newest old ones, and of the recent ones, are returned for each."""
        known = roots[roots < len(self.starts) - 1]
        parts = [self.rows[_list_last(self.starts[known], self.starts[known + 1], limit)]]
        if len(self.recent_rows):
            begins, ends = (self.recent_ends.searchsorted(roots, side) for side in ("left", "right"))
            parts.append(np.unique(self.recent_rows[_list_last(begins, ends, limit)]))
        if len(unsorted := column[self.end_row :]):
            parts.append(isin_sorted(unsorted, np.sort(roots)).nonzero()[0] + self.end_row)
        return np.concatenate(parts, dtype=np.int64)

    def count(self, roots: Numbers) -> Numbers:
        """Return how many sorted rows are at each of these identities."""
        last = len(self.starts) - 1
        counts: Numbers = self.starts[np.minimum(roots + 1, last)] - self.starts[np.minimum(roots, last)]
        return counts + self.recent_ends.searchsorted(roots, "right") - self.recent_ends.searchsorted(roots, "left")

    def extend(self, column: Numbers) -> Self:
        """Return an index in which all rows of the column are sorted."""
        new_rows = np.argsort(column[self.end_row :], kind="stable") + self.end_row
        places = self.recent_ends.searchsorted(column[new_rows], "right")
        index = replace(
            self,
            recent_ends=np.insert(self.recent_ends, places, column[new_rows]),
            recent_rows=np.insert(self.recent_rows, places, new_rows),
        )
        is_due = len(index.recent_rows) > max(_MIN_MERGED_ROWS, len(column) // _MERGED_SHARE)
        return index.merge() if is_due else index

    def merge(self) -> Self:
        """Return an equal index without recent rows."""
        if not len(self.recent_rows):
            return self
        counts = np.bincount(self.recent_ends, minlength=len(self.starts) - 1)
        starts = np.pad(self.starts, (0, len(counts) + 1 - len(self.starts)), "edge")
        old_rows = self.rows.astype(_row_type(self.end_row), copy=False)
        rows = np.insert(old_rows, starts[self.recent_ends + 1], self.recent_rows)
        starts[1:] += np.cumsum(counts)
        return type(self)(starts, rows)


def _row_type(count: int) -> type[np.int32 | np.int64]:
    return np.int32 if count < 2**31 else np.int64


def _list_last(begins: Numbers, ends: Numbers, limit: int) -> Numbers:
    return concatenate_ranges(np.maximum(begins, ends - limit) if limit else begins, ends)


def concatenate_ranges(begins: Numbers, ends: Numbers) -> Numbers:
    lengths = ends - begins
    totals = lengths.cumsum()
    if not len(totals) or not totals[-1]:
        return totals[:0]
    numbers: Numbers = (ends - totals).repeat(lengths) + np.arange(totals[-1])
    return numbers


def find_sorted(
    ascending: Numbers, keys: Numbers, check_size: Callable[[int], None] | None = None
) -> tuple[Numbers, Numbers]:
    """Return each occurrence of a key in an ascending array, as two arrays: the index of the key, and its place.
    `check_size` first gets their number, and may raise to abort."""
    begins = ascending.searchsorted(keys, "left")
    ends = ascending.searchsorted(keys, "right")
    if check_size:
        check_size(int((ends - begins).sum()))
    return np.arange(len(keys)).repeat(ends - begins), concatenate_ranges(begins, ends)


def sort_order(keys: Numbers) -> Numbers:
    """Return the indexes that sort non-negative integers stably."""
    index_bits = len(keys).bit_length()
    if int(keys.max(initial=0)).bit_length() + index_bits > 63:
        return np.argsort(keys, kind="stable")

    # NumPy sorts numbers with vector instructions, several times faster than it sorts their indexes.
    packed: Numbers = (keys.astype(np.int64, copy=False) << index_bits) | np.arange(len(keys))
    packed.sort()
    packed &= (1 << index_bits) - 1
    return packed
