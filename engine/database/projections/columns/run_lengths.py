"""Run-length encoding of the columns in a checkpoint. All rows of a load's record have the same times and kinds."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.array_file import capacity_for

_MIN_MEAN_LENGTH = 128


def find_run_ends(column: NDArray[Any]) -> NDArray[np.int64] | None:
    """Return the last row of each run of identical values; None unless the runs are long."""
    bits = column.view(f"u{column.itemsize}")
    is_last = np.append(bits[:-1] != bits[1:], True)
    return np.flatnonzero(is_last) if np.count_nonzero(is_last) * _MIN_MEAN_LENGTH <= len(column) else None


def expand_runs(last_rows: NDArray[np.int64], values: NDArray[Any]) -> NDArray[Any]:
    """Return the column with these runs, followed by zeros up to its capacity."""
    column = np.zeros(capacity_for(int(last_rows[-1]) + 1), values.dtype)
    start = 0
    for last_row, value in zip(last_rows.tolist(), values, strict=True):
        if any(value.tobytes()):  # Zeros take no memory until they are written.
            column[start : last_row + 1] = value
        start = last_row + 1
    return column
