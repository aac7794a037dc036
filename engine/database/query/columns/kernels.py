"""Operators and functions on whole columns.

Each returns exactly the interpreter's values, or None: for types that it doesn't handle, and wherever a row could fail
or lose precision. So it may also run for rows that the interpreter would skip.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any

import numpy as np

from engine.database.projections.columns.properties import (
    BOOLEAN,
    DATE,
    DATETIME,
    FLOAT,
    INTEGER,
    LARGE_INTEGER,
    MAX_EXACT_INTEGER,
    STRING,
    as_exact_float,
)
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import (
    Column,
    Floats,
    NodeLists,
    Nodes,
    Paths,
    PropertyValues,
    RelationChains,
    Values,
    as_floats,
    concat_columns,
)
from engine.database.query.columns.built_in_properties import create_values
from engine.database.query.columns.column_filters import COMPARISONS
from engine.database.query.columns.row_comparison import rank_texts
from engine.database.query.lazy_values import LazyGraph

type Kernel = Callable[..., Column | None]
"""Takes a column for each operand."""

_NUMBERS = (FLOAT, INTEGER)
_INTEGERS = (INTEGER, LARGE_INTEGER)
_MAX_MEMBERS_PER_ROW = 8
"""A longer list is searched faster in the interpreter's index, which lasts for the whole query."""
_ARITHMETIC: Mapping[str, Callable[[Any, Any], Any]] = {
    "+": np.add,
    "-": np.subtract,
    "*": np.multiply,
    "/": np.divide,
    "%": np.fmod,
}


def compute_arithmetic(operator: str, left: Column, right: Column) -> Column | None:
    if (first := as_floats(left, (INTEGER,))) and (second := as_floats(right, (INTEGER,))):
        return _compute_integers(operator, first, second)
    if operator == "%" or not (as_floats(left) or as_floats(right)):
        return None  # Some rows may have two integers.
    if not ((first := as_floats(left, _NUMBERS)) and (second := as_floats(right, _NUMBERS))):
        return None
    with np.errstate(all="ignore"):
        return Floats(_ARITHMETIC[operator](first.numbers, second.numbers), first.absent | second.absent)


def _compute_integers(operator: str, left: Floats, right: Floats) -> Column | None:
    is_null = left.absent | right.absent
    if operator not in ("/", "%"):
        return _create_integers(Floats(_ARITHMETIC[operator](left.numbers, right.numbers), is_null))

    divisors = np.where(is_null, 1, right.numbers)
    if not divisors.all():
        return None
    # Up to 2 ** 53, no quotient is close enough to the next integer to be rounded to it.
    quotients = np.trunc(left.numbers / divisors)
    return _create_integers(Floats(quotients if operator == "/" else left.numbers - quotients * divisors, is_null))


def _create_integers(floats: Floats) -> Column | None:
    """Return whole floats as integers; None if one may have been rounded."""
    if not (np.abs(floats.numbers) < MAX_EXACT_INTEGER).all():
        return None
    return create_values(INTEGER, floats.numbers + 0.0, floats.absent)  # No integer is a negative zero.


def _to_integer(column: Column) -> Column | None:
    if as_floats(column, _INTEGERS):
        return column
    floats = as_floats(column, _NUMBERS)
    return _create_integers(Floats(np.trunc(floats.numbers), floats.absent)) if floats else None


def _absolute(column: Column) -> Column | None:
    if integers := as_floats(column, (INTEGER,)):
        return create_values(INTEGER, np.abs(integers.numbers), integers.absent)
    floats = as_floats(column)
    return Floats(np.abs(floats.numbers), floats.absent) if floats else None


def convert_epoch(microseconds: int, column: Column) -> Column | None:
    """Return the times that are so many units after 1970, each of so many `microseconds`."""
    integers = as_floats(column, (INTEGER,))
    if not integers or integers.absent.any() or np.abs(integers.numbers).max() * microseconds >= MAX_EXACT_INTEGER:
        return None
    return create_values(DATETIME, integers.numbers * microseconds, integers.absent)


def compare(graph: LazyGraph, operator: str, left: Column, right: Column) -> Column | None:
    """Compare two columns of one type."""
    if isinstance(left, Nodes) and isinstance(right, Nodes) and operator in ("=", "<>"):
        roots = graph.view.scope.columns.column("root")
        matches = COMPARISONS[operator](roots.take(left.numbers), roots.take(right.numbers))
        return create_values(BOOLEAN, matches, ~(left.not_null() & right.not_null()))

    for type_codes in (_NUMBERS, (STRING,), (DATETIME,), (DATE,), (BOOLEAN,)):
        if (first := as_floats(left, type_codes)) and (second := as_floats(right, type_codes)):
            is_null = first.absent | second.absent
            if STRING in type_codes:
                return create_values(BOOLEAN, _compare_texts(operator, left, right), is_null)
            return create_values(BOOLEAN, COMPARISONS[operator](first.numbers, second.numbers), is_null)

    if (first := as_floats(left, _INTEGERS)) and (second := as_floats(right, _INTEGERS)):
        matches = COMPARISONS[operator](_read_integers(left), _read_integers(right))
        return create_values(BOOLEAN, matches, first.absent | second.absent)
    return None


def _read_integers(column: Column) -> Numbers:
    assert isinstance(column, PropertyValues)
    return column.property_column.integers(column.numbers)


def _compare_texts(operator: str, left: Column, right: Column) -> Mask:
    assert isinstance(left, PropertyValues)
    assert isinstance(right, PropertyValues)
    if operator in ("=", "<>") and len(right.property_column.texts) == 1:
        index = left.property_column.find_text(right.property_column.texts[0])
        return np.asarray(COMPARISONS[operator](left.property_column.numbers.take(left.numbers), index))

    both = concat_columns([left, right])  # Equal texts then have equal indexes.
    assert isinstance(both, PropertyValues)
    keys = both.property_column.numbers.take(both.numbers)
    if operator not in ("=", "<>") and both.property_column.texts:
        keys = rank_texts(both.property_column, keys.astype(np.int64))
    matches: Mask = COMPARISONS[operator](keys[: len(left)], keys[len(left) :])
    return matches


def combine_truths(operator: str, *columns: Column) -> Column | None:
    """Return NOT, AND or OR in three-valued logic."""
    operands = [truths for column in columns if (truths := as_floats(column, (BOOLEAN,)))]
    if len(operands) < len(columns):
        return None
    is_null = np.logical_or.reduce([operand.absent for operand in operands])
    if operator == "NOT":
        return create_values(BOOLEAN, operands[0].numbers == 0, is_null)
    decisive = operator == "OR"
    is_decided = np.logical_or.reduce([(operand.numbers == decisive) & ~operand.absent for operand in operands])
    return create_values(BOOLEAN, is_decided == decisive, is_null & ~is_decided)


def _test_null(is_negated: bool, column: Column) -> Column:
    return create_values(BOOLEAN, column.not_null() == is_negated, np.zeros(len(column), np.bool_))


def _test_membership(column: Column, lists: Column) -> Column | None:
    """Return IN for collected nodes, and for one list of numbers that all rows share."""
    if isinstance(column, Nodes) and isinstance(lists, NodeLists):
        is_null = ~column.not_null() & (lists.sizes > 0)
        return create_values(BOOLEAN, lists.lists.contains(lists.numbers, column), is_null)

    if not isinstance(lists, Values) or not (floats := as_floats(column, _NUMBERS)):
        return None
    members = lists.values[0]
    if not isinstance(members, list) or not members or len(set(map(id, lists.values))) > 1:
        return None
    if len(members) > _MAX_MEMBERS_PER_ROW * len(column) or None in (numbers := list(map(as_exact_float, members))):
        return None
    return create_values(BOOLEAN, np.isin(floats.numbers, np.array(numbers)), floats.absent)


def _count_members(column: Column) -> Column | None:
    if isinstance(column, NodeLists):
        return create_values(INTEGER, column.sizes, ~column.not_null())
    if isinstance(column, RelationChains):
        return create_values(INTEGER, np.array([len(chain or ()) for chain in column.chains]), ~column.not_null())
    return None


def _measure_paths(column: Column) -> Column | None:
    return create_values(INTEGER, column.lengths, ~column.not_null()) if isinstance(column, Paths) else None


def choose_case(*columns: Column) -> Column | None:
    """Return CASE, given the condition and the value of each branch, and then the default."""
    conditions = [truths for column in columns[:-1:2] if (truths := as_floats(column, (BOOLEAN,)))]
    if len(conditions) < len(columns) // 2:
        return None
    return _choose_first(
        [(truths.numbers > 0) & ~truths.absent for truths in conditions], [*columns[1::2], columns[-1]]
    )


def _coalesce(*columns: Column) -> Column | None:
    return _choose_first([column.not_null() for column in columns[:-1]], columns)


def _choose_first(masks: Sequence[Mask], columns: Sequence[Column]) -> Column | None:
    """Return for each row its value in the first column whose mask has it, or else in the last."""
    is_open = np.ones(len(columns[0]), np.bool_)
    places = np.empty(len(is_open), np.int64)
    parts: list[Column] = []
    for mask, column in zip([*masks, is_open], columns, strict=True):
        rows = np.flatnonzero(mask & is_open)
        part = column.take(rows)
        if isinstance(part, Floats) and not np.isnan(part.numbers).any():
            part = create_values(FLOAT, part.numbers, part.absent)
        if not isinstance(part, PropertyValues):
            return None
        places[rows] = sum(map(len, parts)) + np.arange(len(rows))
        parts.append(part)
        is_open[rows] = False
    return concat_columns(parts).take(places)


KERNELS: Mapping[tuple[str, int | None], Kernel] = {
    **{(operator, 2): partial(compute_arithmetic, operator) for operator in _ARITHMETIC},
    ("toInteger", 1): _to_integer,
    ("toFloat", 1): partial(as_floats, type_codes=_NUMBERS),
    ("abs", 1): _absolute,
    ("IS NULL", 1): partial(_test_null, False),
    ("IS NOT NULL", 1): partial(_test_null, True),
    ("IN", 2): _test_membership,
    ("size", 1): _count_members,
    ("length", 1): _measure_paths,
    ("coalesce", None): _coalesce,
}
"""By the name of the function and its number of arguments, or None for any."""
