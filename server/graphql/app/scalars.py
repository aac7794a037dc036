"""The scalars of typed fields, the inputs that filter them, and the conversion between their values and stored ones."""

from collections.abc import Mapping
from enum import Enum
from functools import partial
from typing import Any, NewType

import strawberry
from graphql import GraphQLError
from strawberry.scalars import JSON
from strawberry.types.scalar import ScalarDefinition

from memql.types.comparison import as_time
from memql.types.field_values import to_comparable
from memql.types.temporal import InvalidTimeError, parse_temporal, to_python
from memql.types.values import INT64, Value, instant, to_microseconds, to_plain_json
from server.graphql.app.classes import declare_class, define_input, list_of, optional_input
from server.graphql.types import scalars
from server.graphql.types.filter_inputs import BooleanFilter, DateTimeFilter, FloatFilter, IdFilter, StringFilter
from server.graphql.types.scalars import Timestamp
from server.typedefs.definitions import SCALARS as SCALAR_NAMES
from server.typedefs.definitions import TIMES, FieldType

BigInt = NewType("BigInt", int)
TIME_EXAMPLES = {
    "Date": "2026-03-14", "LocalDateTime": "2026-03-14T09:26:53", "Time": "09:26:53+01:00", "LocalTime": "09:26:53",
    "Duration": "P1DT2H",
}  # fmt: skip
_create_type: Any = NewType
PYTHON_TYPES: Mapping[str, Any] = {
    "String": str, "ID": strawberry.ID, "Boolean": bool, "Int": int, "BigInt": BigInt, "Float": float, "JSON": JSON,
    "DateTime": Timestamp, **{name: _create_type(name, object) for name in TIME_EXAMPLES},
}  # fmt: skip


def _parse_big_int(value: object) -> int:
    is_text = isinstance(value, str) and len(value) <= 20 and value.isascii() and value.removeprefix("-").isdigit()
    number = int(str(value)) if is_text else value
    if type(number) is not int or number not in INT64:
        raise GraphQLError("a BigInt is an integer of 64 bits, or a string of its digits")
    return number


def _parse_time(name: str, value: object) -> object:
    hint = f"a {name} is text like {TIME_EXAMPLES[name]}"
    if not isinstance(value, str):
        raise GraphQLError(hint)
    try:
        return to_python(parse_temporal(SCALAR_NAMES[name], value))
    except InvalidTimeError as error:
        raise GraphQLError(f"{error.message}; {hint}") from None


SCALARS: dict[object, ScalarDefinition] = {
    **scalars.SCALARS,
    BigInt: strawberry.scalar(
        name="BigInt",
        description="An integer of 64 bits. It is returned as a string, since JavaScript would round it.",
        serialize=str,
        parse_value=_parse_big_int,
    ),
    **{
        PYTHON_TYPES[name]: strawberry.scalar(
            name=name, description=f"In ISO 8601, such as `{example}`.", serialize=to_plain_json,
            parse_value=partial(_parse_time, name),
        )
        for name, example in TIME_EXAMPLES.items()
    },
}  # fmt: skip


def to_stored(type_: FieldType, value: Any) -> Value:
    """Return the value to store for one of an input."""
    if type_.is_list and isinstance(value, list):
        return [to_stored(FieldType(type_.name), each) for each in value]
    if type_.name == "DateTime" and value is not None:
        return instant(value)
    stored: Value = value.value if isinstance(value, Enum) else value
    return stored


def to_operand(type_: FieldType, value: Any) -> Any:
    """Return what one or several values of an input are compared by."""
    return to_comparable(type_.name, to_stored(FieldType(type_.name, is_list=True), value))


def to_output(type_: FieldType, value: Any) -> Any:
    """Return what the field's scalar serializes for a stored value."""
    if type_.is_list and isinstance(value, list):
        return [to_output(FieldType(type_.name), each) for each in value]
    if type_.name == "DateTime":
        return to_microseconds(as_time(value))
    if type_.name in ("Float", "ID"):
        return to_comparable(type_.name, value)
    return as_time(value) if type_.name in TIMES else to_plain_json(value) if type_.name == "JSON" else value


# Filters. Their operators have the names in Python that the compiler of filters knows.

BUILT_IN_FILTERS: Mapping[str, type] = {
    "String": StringFilter, "ID": IdFilter, "Float": FloatFilter, "Boolean": BooleanFilter, "DateTime": DateTimeFilter,
}  # fmt: skip
_ORDERED = ("Int", "BigInt", *TIMES)
_COMPARISONS = {"gt": "Greater than", "gte": "At least", "lt": "Less than", "lte": "At most"}


def define_value_filter(name: str, type_: Any) -> Any:
    """Return the input with conditions on a scalar or an enum."""
    operators = {
        "eq": optional_input("eq", type_, "Equals this value."),
        "ne": optional_input("ne", type_, "Differs from this value. Null does not match."),
        "in_": optional_input("in", list_of(type_), "Equals one of these values."),
        **{
            key: optional_input(key, type_, f"{it} this value.") for key, it in _COMPARISONS.items() if name in _ORDERED
        },
        "is_null": optional_input("isNull", bool, "True: the value is null. False: it is not null."),
    }
    return define_input(declare_class(f"{name}Filter"), f"Conditions on a `{name}`. All of them must hold.", operators)


def define_list_filter(name: str, type_: Any) -> Any:
    operators = {
        "has": optional_input("has", type_, "Contains this value."),
        "has_any": optional_input("hasAny", list_of(type_), "Contains at least one of these values."),
        "has_all": optional_input("hasAll", list_of(type_), "Contains all of these values."),
        "is_empty": optional_input("isEmpty", bool, "True: the list is empty or null. False: it is neither."),
    }
    description = f"Conditions on a list of `{name}`. All of them must hold."
    return define_input(declare_class(f"{name}ListFilter"), description, operators)
