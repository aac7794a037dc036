"""Sums of many floats: exactly those of `math.fsum`, for each group."""

import math

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from engine.database.query.columns.exact_sums import partial_sums

NUMBERS = st.floats(allow_nan=False, allow_infinity=False, min_value=-(2.0**899), max_value=2.0**899)


@given(st.lists(st.tuples(NUMBERS | st.floats(0, 1), st.integers(0, 3)), min_size=1), st.integers(1, 300))
def test_partial_sums_have_the_exact_sum(pairs: list[tuple[float, int]], repetitions: int) -> None:
    """Numbers of very different size, and many of them."""
    numbers = np.array([number for number, _ in pairs] * repetitions)
    groups = np.array([group for _, group in pairs] * repetitions)
    result = partial_sums(numbers, groups, 4)
    assert result is not None
    assert set(result[0].tolist()) == set(groups.tolist())
    for group in set(groups.tolist()):
        assert math.fsum(result[1][result[0] == group]) == math.fsum(numbers[groups == group])


def test_numbers_that_cannot_be_split_are_left_to_the_caller() -> None:
    for number in (math.inf, math.nan, 1e300):
        assert partial_sums(np.array([1.0, number]), np.zeros(2, np.int64), 1) is None
