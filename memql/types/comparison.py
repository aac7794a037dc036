"""Comparison of values: equality and order with null, the sort order of ORDER BY, and the equality of DISTINCT.

A comparison returns null if a null or two types without a common order leave it undecided. Sorting and grouping always
decide: every value has a position, and null equals null.

Unlike in openCypher, a string that meets a time counts as the time that it spells: see `temporal.texts`. And one
instant is equal in all zones: a condition would otherwise miss a value that was stored with another offset.
"""

import math
import re
from collections.abc import Sequence
from datetime import date
from operator import ge, gt, le, lt
from typing import Any, Literal

from memql.types.graph_values import Datum, Node, Path, Relation
from memql.types.temporal import (
    TEMPORAL_TYPES,
    Date,
    DateTime,
    Duration,
    LocalDateTime,
    LocalTime,
    Time,
    datetime_at,
    temporal_sort_key,
    type_name,
)
from memql.types.temporal.datetimes import DAY
from memql.types.temporal.texts import format_time_text, read_time_text

type Truth = bool | None
"""A value of three-valued logic; None is null."""
_OPERATORS = {"<": lt, "<=": le, ">": gt, ">=": ge}
_YEAR = re.compile(r"[0-9]{4}(?:-|$)")


def is_equal(left: Datum, right: Datum) -> Truth:
    """Return whether two values are equal; null if only a null could decide it."""
    if left is None or right is None:
        return None
    match left, right:
        case (list(), list()):
            return _all_equal(left, right)
        case (dict(), dict()):
            if left.keys() != right.keys():
                return False
            return _all_equal(list(left.values()), [right[key] for key in left])
    if is_text_and_time(left, right):
        left = as_time(left)
        right = as_time(right)

    type_class = _type_class(left)
    if type_class != _type_class(right):
        return False
    if type_class in _ZONED_TYPES:
        return bool(temporal_sort_key(left) == temporal_sort_key(right))
    return bool(left == right)


def is_text_and_time(left: Datum, right: Datum) -> bool:
    return type(right) in TEMPORAL_TYPES if type(left) is str else type(right) is str and type(left) in TEMPORAL_TYPES


def as_time(value: Datum) -> Datum:
    """Return the date, time or duration that a string spells, and any other value unchanged."""
    return value if type(value) is not str or (time := read_time_text(value)) is None else time


def as_text(value: Datum) -> Datum:
    """Return the text of a date, time or duration, and any other value unchanged."""
    return format_time_text(value) if type(value) in TEMPORAL_TYPES else value


def _all_equal(left_values: list[Datum], right_values: list[Datum]) -> Truth:
    if len(left_values) != len(right_values):
        return False
    result: Truth = True
    for left, right in zip(left_values, right_values, strict=True):
        equality = is_equal(left, right)
        if equality is False:
            return False
        result = None if equality is None else result
    return result


def compare(left: Datum, operator: Literal["<", "<=", ">", ">="], right: Datum) -> Truth:
    """Compare two values with an operator such as `<`; return null if their types have no common order."""
    if left is None or right is None:
        return None
    type_class = _type_class(left)
    if type_class != _type_class(right):
        return compare_times(left, operator, right) if is_text_and_time(left, right) else None
    if type_class in ("number", "string", "boolean"):
        return bool(_OPERATORS[operator](left, right))
    if type_class in _ORDERED_TEMPORAL_TYPES:
        return bool(_OPERATORS[operator](temporal_sort_key(left), temporal_sort_key(right)))
    if type_class == "list":
        return _compare_lists(left, operator, right)
    return None


def compare_times(left: Datum, operator: Literal["<", "<=", ">", ">="], right: Datum) -> Truth:
    """Compare times or their texts. Those of different types that begin with a year compare as texts, so that
    `2026-05` is before the days of May, and a date before the times of its day."""
    left_time, right_time = as_time(left), as_time(right)
    if _type_class(left_time) == _type_class(right_time):
        return compare(left_time, operator, right_time)
    texts = as_text(left), as_text(right)
    return bool(_OPERATORS[operator](*texts)) if all(map(_YEAR.match, texts)) else None


def _compare_lists(
    left_values: list[Datum], operator: Literal["<", "<=", ">", ">="], right_values: list[Datum]
) -> Truth:
    """Compare two lists by the first members that differ, or by length if there are none."""
    for left, right in zip(left_values, right_values, strict=False):
        equality = is_equal(left, right)
        if equality is None:
            return None
        if not equality:
            return compare(left, operator, right)
    return bool(_OPERATORS[operator](len(left_values), len(right_values)))


def _type_class(value: Datum) -> str:
    """Return the name of the class of types that `value` compares with."""
    match value:
        case bool():
            return "boolean"
        case int() | float():
            return "number"
        case str():
            return "string"
        case list():
            return "list"
        case dict():
            return "map"
        case Node():
            return "node"
        case Relation():
            return "relation"
        case Path():
            return "path"
    if type(value) in TEMPORAL_TYPES:
        return type_name(value)
    raise AssertionError(f"{type(value)} is not a type of value")


_RANKS = {name: rank for rank, name in enumerate(
    ("map", "node", "relation", "list", "path", "datetime", "localdatetime", "date", "time", "localtime", "duration",
     "string", "boolean", "number", "nan", "null")
)}  # fmt: skip
_ORDERED_TEMPORAL_TYPES = frozenset({"datetime", "localdatetime", "date", "time", "localtime"})
"""Dates and times, which have an order. Durations have one only in ORDER BY, since months and days vary in length."""
_ZONED_TYPES = frozenset({"datetime", "time"})


def sort_key(value: Datum) -> tuple[Any, ...]:
    """Return the key that sorts values of any type as ORDER BY does: null last, lists by their members."""
    if value is None:
        return (_RANKS["null"],)
    type_class = _type_class(value)
    if type_class == "number" and value != value:  # noqa: PLR0124 (only NaN differs from itself)
        return (_RANKS["nan"],)
    rank = _RANKS[type_class]
    match value:
        case list():
            return (rank, tuple(sort_key(member) for member in value))
        case dict():
            return (rank, tuple((key, sort_key(value[key])) for key in sorted(value)))
        case Node() | Relation():
            return (rank, value.id)
        case Path():
            return (rank, tuple(node.id for node in value.nodes), tuple(each.id for each in value.relations))
    return (rank, temporal_sort_key(value) if type(value) in TEMPORAL_TYPES else value)


def list_sort_keys(values: Sequence[Datum]) -> list[tuple[Any, ...]]:
    """Return the keys that sort these values. If there are times among them, strings sort as those that they spell."""
    has_times = not TEMPORAL_TYPES.isdisjoint(map(type, values))
    return list(map(sort_key, map(as_time, values) if has_times else values))


def group_key(value: Datum) -> object:
    """Return the key by which DISTINCT and grouping compare values: 1 and 1.0 are equal, and so are two nulls."""
    match value:
        case bool():
            return ("bool", value)
        case DateTime():
            return ("string", format_time_text(datetime_at(value.nanos, 0)))
        case Time():
            nanos = temporal_sort_key(value)
            # In UTC it may be on the day before or after, where no `Time` is.
            return ("string", format_time_text(Time(LocalTime(nanos), 0))) if 0 <= nanos < DAY else ("time", nanos)
        case date() | Date() | LocalDateTime() | LocalTime() | Duration():
            return ("string", format_time_text(value))
        case float() if math.isnan(value):
            return "NaN"
        case None | int() | float() | str() | Node() | Relation():
            return value if not isinstance(value, str) else ("string", value)
        case list():
            return ("list", *(group_key(member) for member in value))
        case dict():
            return ("map", *((key, group_key(value[key])) for key in sorted(value)))
        case Path():
            return ("path", value.nodes, value.relations)
    raise AssertionError(f"{type(value)} is not a type of value")


def and_(truths: list[Truth]) -> Truth:
    """Combine truth values with AND of three-valued logic."""
    return False if False in truths else None if None in truths else True


def or_(truths: list[Truth]) -> Truth:
    """Combine truth values with OR of three-valued logic."""
    return True if True in truths else None if None in truths else False


def evaluate_quantifier(quantifier: str, truths: list[Truth]) -> Truth:
    """Return whether all, any, none or exactly one of the truth values is true, in three-valued logic."""
    match quantifier:
        case "all":
            return and_(truths)
        case "any":
            return or_(truths)
        case "none":
            any_true = or_(truths)
            return None if any_true is None else not any_true
    true_count = truths.count(True)
    return False if true_count > 1 else None if None in truths else true_count == 1
