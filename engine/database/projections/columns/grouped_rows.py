"""Find the rows of a growing column that have given values, without reading the others."""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.shared_access import isin_sorted

_MAX_UNSORTED_ROWS = 1_024
"""Rows that are compared one by one, in some microseconds. With more, they are added to the sorted ones."""
_BLOCK_ROWS = 65_536


class _SortedRows(NamedTuple):
    """The first rows of the column, ordered by value and then by number."""

    values: NDArray[Any]
    rows: NDArray[np.int64]


class GroupedRows:
    """An index of a column whose values never change. `read_values` returns those of a range of rows. Readers bring it
    up to date, so that it costs writers nothing. Thread-safe."""

    def __init__(self, read_values: Callable[[slice], NDArray[Any]]) -> None:
        self._read_values = read_values
        self._sorted = _SortedRows(read_values(slice(0, 0)), np.empty(0, np.int64))

    def find(self, values: Sequence[int], count: int) -> NDArray[np.int64]:
        """Return those of the first `count` rows that have one of these distinct values, in ascending order."""
        return self._add_unsorted(*self._find_sorted(values, count), values, count)

    def find_few(self, values: Sequence[int], count: int, max_rows: int) -> NDArray[np.int64] | None:
        """Return what `find` does; None, in a constant time, if these are more than `max_rows`."""
        parts, sorted_count = self._find_sorted(values, count)
        if sum(map(len, parts)) > max_rows:
            return None
        rows = self._add_unsorted(parts, sorted_count, values, count)
        return rows if len(rows) <= max_rows else None

    def _add_unsorted(
        self, parts: list[NDArray[np.int64]], sorted_count: int, values: Sequence[int], count: int
    ) -> NDArray[np.int64]:
        new_rows = self._sorted.rows[:0]
        if sorted_count < count:
            new_values = self._read_values(slice(sorted_count, count))
            new_rows = isin_sorted(new_values, np.array(sorted(values), new_values.dtype)).nonzero()[0] + sorted_count
        rows = np.concatenate([*parts, new_rows])
        rows.sort()
        return rows[: rows.searchsorted(count)]  # Another reader may have added later ones.

    def _find_sorted(self, values: Sequence[int], count: int) -> tuple[list[NDArray[np.int64]], int]:
        """Return the sorted rows of each value, and how many rows are sorted."""
        index = self._sorted
        if count - len(index.rows) > _MAX_UNSORTED_ROWS:
            index = self._sorted = self._extend(index, count)
        wanted = np.array(values, index.values.dtype)
        starts, ends = (index.values.searchsorted(wanted, side).tolist() for side in ("left", "right"))
        return [index.rows[start:end] for start, end in zip(starts, ends, strict=True)], len(index.rows)

    def _extend(self, index: _SortedRows, count: int) -> _SortedRows:
        new_values = self._read_values(slice(len(index.rows), count))
        order = np.argsort(new_values, kind="stable")
        places = np.searchsorted(index.values, new_values[order], "right")
        return _SortedRows(
            np.insert(index.values, places, new_values[order]), np.insert(index.rows, places, order + len(index.rows))
        )


class DistinctValues:
    """The values of a growing column that has few of them. Each row is read once. Used by one thread."""

    def __init__(self) -> None:
        self._values: set[int] = set()
        self._count = 0

    def read(self, column: NDArray[Any]) -> set[int]:
        for start in range(self._count, len(column), _BLOCK_ROWS):
            self._values.update(np.flatnonzero(np.bincount(column[start : start + _BLOCK_ROWS])).tolist())
        self._count = len(column)
        return self._values
