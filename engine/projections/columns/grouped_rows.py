"""Find the rows of a growing column that have given values, without reading the others."""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

_MAX_UNSORTED_ROWS = 4_096
"""Rows that are compared one by one, in some microseconds. With more, they are added to the sorted ones."""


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

    def find(self, values: Sequence[int], count: int, max_rows: int | None = None) -> NDArray[np.int64] | None:
        """Return those of the first `count` rows that have one of these distinct values, in ascending order; None if
        there are more than `max_rows`."""
        index = self._sorted
        if count - len(index.rows) > _MAX_UNSORTED_ROWS:
            index = self._sorted = self._extend(index, count)
        wanted = np.array(values, index.values.dtype)
        starts, ends = (np.searchsorted(index.values, wanted, side) for side in ("left", "right"))
        if max_rows is not None and (ends - starts).sum() > max_rows:
            return None
        parts = [index.rows[start:end] for start, end in zip(starts.tolist(), ends.tolist(), strict=True)]
        new_values = self._read_values(slice(len(index.rows), count))
        new_rows = np.flatnonzero(np.isin(new_values, wanted, kind="sort")) + len(index.rows)
        rows = np.sort(np.concatenate([*parts, new_rows]))
        rows = rows[: np.searchsorted(rows, count)]  # Another reader may have added later ones.
        return rows if max_rows is None or len(rows) <= max_rows else None

    def _extend(self, index: _SortedRows, count: int) -> _SortedRows:
        new_values = self._read_values(slice(len(index.rows), count))
        order = np.argsort(new_values, kind="stable")
        places = np.searchsorted(index.values, new_values[order], "right")
        return _SortedRows(
            np.insert(index.values, places, new_values[order]), np.insert(index.rows, places, order + len(index.rows))
        )
