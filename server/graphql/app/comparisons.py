"""The operators of filters, for the values that the typed API compares in another way than MemQL.

MemQL follows Cypher: instants have nanoseconds, durations have no order, and 7 is not "7".
"""

import operator
from collections.abc import Callable, Hashable
from typing import Any

from engine.database.projections.columns.properties import MAX_EXACT_INTEGER
from memql.types.comparison import Truth, and_, compare, or_

type ValueTest = Callable[[Any], Truth]
_ORDER_OPERATORS: dict[str, Any] = {"gt": ">", "gte": ">=", "lt": "<", "lte": "<="}


def differs_from_memql(scalar: str, operand: Any) -> bool:
    """Return whether MemQL, which can use its columns and indexes, may give another result for this operand."""
    if isinstance(operand, list):
        return any(differs_from_memql(scalar, member) for member in operand)
    if operand is None or isinstance(operand, bool):
        return False
    if scalar == "ID":
        return bool(operand.removeprefix("-").isdigit())
    if scalar == "Float":
        return bool(abs(operand) >= MAX_EXACT_INTEGER)
    return scalar in ("DateTime", "Time", "Duration")


def create_test(name: str, operand: Any) -> ValueTest:
    """Return the test for an operator. It takes results of `to_comparable`, and treats null as MemQL does."""
    match name:
        case "is_null":
            return lambda value: (value is None) == operand
        case "is_empty":
            return lambda value: (operand or None) if value is None else (value == []) == operand
        case "in_":
            choices = set(operand)
            return lambda value: _is_among(value, choices)
        case "has":
            return lambda value: _contains(value, operand)
        case "has_any" | "has_all":
            combine = or_ if name == "has_any" else and_
            return lambda value: combine([_contains(value, member) for member in operand])
        case "eq" | "ne":
            test = getattr(operator, name)
            return lambda value: None if value is None else test(value, operand)
    return lambda value: compare(value, _ORDER_OPERATORS[name], operand)


def _is_among(value: Any, choices: set[Any]) -> Truth:
    if value is None and choices:
        return None
    return isinstance(value, Hashable) and value in choices


def _contains(members: Any, value: Any) -> Truth:
    if not isinstance(members, list):
        return None
    if value in members:
        return True
    return None if None in members else False
