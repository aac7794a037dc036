"""Find the rows of a growing column that have given values, without reading the others."""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

_MAX_UNSORTED_ROWS = 4_096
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
        parts, sorted_count = self._find_sorted(values, count)
        new_values = self._read_values(slice(sorted_count, count))
        new_rows = np.flatnonzero(np.isin(new_values, values, kind="sort")) + sorted_count
        rows = np.sort(np.concatenate([*parts, new_rows]))
        return rows[: np.searchsorted(rows, count)]  # Another reader may have added later ones.

    def estimate_count(self, values: Sequence[int], count: int) -> int:
        """Return how many rows `find` would return, without the newest ones, in a constant time."""
        return sum(map(len, self._find_sorted(values, count)[0]))

    def _find_sorted(self, values: Sequence[int], count: int) -> tuple[list[NDArray[np.int64]], int]:
        """Return the sorted rows of each value, and how many rows are sorted."""
        index = self._sorted
        if count - len(index.rows) > _MAX_UNSORTED_ROWS:
            index = self._sorted = self._extend(index, count)
        wanted = np.array(values, index.values.dtype)
        starts, ends = (np.searchsorted(index.values, wanted, side).tolist() for side in ("left", "right"))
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
