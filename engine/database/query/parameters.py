"""Validate and convert the parameters passed to a query."""

from collections.abc import Mapping, Sequence
from typing import Any

from memql.errors import Problem, Reason, Refusal, invalid, suggest_name
from memql.functions.function import describe_value
from memql.ir import QueryParameter
from memql.types.expression_types import Type
from memql.types.temporal import InvalidTimeError, parse_temporal, to_python
from memql.types.temporal.parsing import parse_datetime
from memql.types.values import (
    PARAMETER_TYPES,
    TIME_TYPES,
    Value,
    ValueMismatch,
    convert_value,
)

TYPES_KEY = "$types"
"""The entry of the parameters that says which of their texts are times: `{"rows": {"0": {"due": "date"}}}`."""
PAGE_KEY = "$page"
"""The entry of the parameters that selects some rows of a result: `{"skip": 10000, "limit": 10000}`. Unlike SKIP and
LIMIT, it needs no change of the text, which may have a UNION or a LIMIT of its own."""


def read_page(values: Mapping[str, Any]) -> range | Refusal | None:
    """Return the indexes of the rows that `PAGE_KEY` selects; None without it."""
    match values.get(PAGE_KEY):
        case None:
            return None
        case {"skip": int(skip), "limit": int(limit), **others} if min(skip, limit) >= 0 and not others:
            return range(skip, skip + limit)
    message = f"`{PAGE_KEY}` must be a map with two whole numbers that are not negative"
    return invalid("Q213", message, f"params.{PAGE_KEY}", 'such as {"skip": 1000, "limit": 1000}')


def bind_parameters(declared: Sequence[QueryParameter], values: Mapping[str, Any]) -> dict[str, Value] | Refusal:
    """Return the value of each declared parameter, converted to its type, or a refusal that lists all problems.

    A parameter without a type may be null but must be passed: a misspelled name should be reported, not find nothing.
    """
    if not isinstance(types := values.get(TYPES_KEY) or {}, dict):
        return invalid("Q213", f"`{TYPES_KEY}` must be a map", f"params.{TYPES_KEY}", 'such as {"due": "date"}')
    problems: list[Problem] = []
    bound_values: dict[str, Value] = {}
    for parameter in declared:
        name, type_, optional = parameter.name, parameter.type, parameter.optional
        value = values.get(name)
        if value is None and not optional and (name not in values or not type_.nullable):
            problem = "is null, but must have a value" if name in values else "is missing"
            optional_hint = (
                f", or write ${name}::{_type_text(type_)}? to make it optional" if type_.name != "any" else ""
            )
            hint = suggest_name(name, values) or f"pass `{name}` among the parameters{optional_hint}"
            problems.append(Problem("Q205", f"the parameter `${name}` {problem}", f"params.{name}", hint))
            continue
        converted = convert_value(value, _type_text(type_))
        if type_.name == "list" and not isinstance(converted, list | ValueMismatch | None):
            converted = ValueMismatch(f"a list is expected, not {describe_value(value)}")
        is_untyped = _type_text(type_).removesuffix("[]") in ("any", "map")
        if name in types and is_untyped and not isinstance(converted, ValueMismatch):
            converted = apply_types(converted, types[name])
        if isinstance(converted, ValueMismatch):
            location = f"params.{name}{converted.place}"
            problems.append(Problem("Q213", f"the parameter `${name}`: {converted.message}", location, ""))
        else:
            bound_values[name] = converted
    return Refusal(Reason.INVALID, tuple(problems)) if problems else bound_values


def apply_types(value: Value, types: object) -> Value | ValueMismatch:
    """Return the value with the times that `types` names in place of their texts."""
    if value is None:
        return None
    if isinstance(value, str) and types in TIME_TYPES:
        try:
            return to_python(parse_datetime(value) if types == "datetime" else parse_temporal(str(types), value))
        except InvalidTimeError as error:
            return ValueMismatch(error.message)
    if not isinstance(value, list | dict) or not isinstance(types, dict):
        return ValueMismatch(f"`{TYPES_KEY}` needs a map for a list or a map, and for a text: {', '.join(TIME_TYPES)}")
    members = dict(value) if isinstance(value, dict) else {str(index): each for index, each in enumerate(value)}
    for key in filter(members.__contains__, types):
        if isinstance(member := apply_types(members[key], types[key]), ValueMismatch):
            return ValueMismatch(member.message, f".{key}{member.place}")
        members[key] = member
    return members if isinstance(value, dict) else list(members.values())


def _type_text(type_: Type) -> str:
    if type_.name == "list":
        return f"{_type_text(type_.member)}[]" if type_.member and type_.member.name != "any" else "any"
    return type_.name if type_.name in PARAMETER_TYPES else "any"
