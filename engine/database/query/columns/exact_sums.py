"""Add many floats without rounding errors.

Each number is split into parts that are multiples of a power of two. Sums of such parts are exact in any order, as long
as they fit in the 53 bits of a float.
"""

import math

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Numbers

_MAX_NUMBER = 2.0**900
"""Larger numbers could overflow while they are split."""
_FLOAT_BITS = 53

_FIRST_GROUP = np.zeros(1, np.int64)


def partial_sums(
    numbers: NDArray[np.float64], groups: Numbers, group_count: int
) -> tuple[Numbers, NDArray[np.float64]] | None:
    """Return a few numbers for each group that have exactly the same sum, as their groups and the numbers themselves.
    `groups` is the group of each number, from 0 on. Return None if a number is not finite or extremely large."""
    largest = max(float(numbers.max(initial=0.0)), -float(numbers.min(initial=0.0)))
    if not largest < _MAX_NUMBER:
        return None
    part_bits = _FLOAT_BITS - 1 - len(numbers).bit_length()
    exponent = math.frexp(largest)[1]
    present = np.flatnonzero(np.bincount(groups, minlength=group_count)) if group_count > 1 else _FIRST_GROUP
    sums: list[NDArray[np.float64]] = []
    remainder, part = numbers, np.empty_like(numbers)
    while not sums or (remainder != 0).any():
        exponent -= part_bits
        # Adding this number leaves no bits below 2 ** exponent.
        rounding = 1.5 * 2.0 ** (exponent + _FLOAT_BITS - 1)
        np.add(remainder, rounding, out=part)
        np.subtract(part, rounding, out=part)
        # For a single group, this is five times faster than `bincount`.
        part_sums = np.array([part.sum()]) if group_count == 1 else np.bincount(groups, part, group_count)[present]
        sums.append(part_sums.astype(np.float64, copy=False))
        remainder = np.subtract(remainder, part, out=None if remainder is numbers else remainder)
    return np.concatenate([present] * len(sums)), np.concatenate(sums)
