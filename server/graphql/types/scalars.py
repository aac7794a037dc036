"""Scalars and enums that inputs and objects have in common."""

from dataclasses import replace
from enum import Enum
from typing import Any, NewType

import strawberry
from graphql import GraphQLError, Undefined, ValueNode, value_from_ast_untyped
from strawberry.scalars import JSON
from strawberry.schema.types.scalar import DEFAULT_SCALAR_REGISTRY
from strawberry.types.scalar import ScalarDefinition

from memql.types.values import ValueMismatch, iso, parse_instant, read_utc_offset

Position = NewType("Position", int)
Timestamp = NewType("Timestamp", int)
"""A time, in microseconds since 1970."""


def parse_position(value: object) -> int:
    if isinstance(value, str) and value.isascii() and value.isdigit():
        value = int(value)
    if isinstance(value, bool) or not isinstance(value, int) or not 0 <= value < 2**62:
        raise GraphQLError("a position is an integer from 0 on, as returned by a response")
    return value


class LocalTimestamp(int):
    """A time in microseconds that was written with an offset from UTC, `utc_offset` seconds."""

    utc_offset: int


def _parse_timestamp(value: object) -> int:
    timestamp = (
        parse_instant(value) if isinstance(value, str) else ValueMismatch("a time is text like 2026-03-14T09:26:53Z")
    )
    if isinstance(timestamp, ValueMismatch):
        raise GraphQLError(timestamp.message)
    if offset := read_utc_offset(str(value)):
        timestamp = LocalTimestamp(timestamp)
        timestamp.utc_offset = offset
    return timestamp


def _parse_json_literal(node: ValueNode, variables: dict[str, Any] | None = None) -> Any:
    """Read a JSON value in a document. As in an input, a variable without a value leaves its key out."""
    return _remove_undefined(value_from_ast_untyped(node, variables))


def _remove_undefined(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _remove_undefined(member) for name, member in value.items() if member is not Undefined}
    if isinstance(value, list):
        return list(map(_remove_undefined, value))
    return None if value is Undefined else value


SCALARS: dict[object, ScalarDefinition] = {
    JSON: replace(DEFAULT_SCALAR_REGISTRY[JSON], parse_literal=_parse_json_literal),
    Position: strawberry.scalar(
        name="Position",
        description="A position in the tenant's journal. Every write has one, and every response returns the one at "
        "which it was read. An integer that may exceed the range of `Int`; a string of digits is accepted too.",
        serialize=int,
        parse_value=parse_position,
    ),
    Timestamp: strawberry.scalar(
        name="DateTime",
        description="A time in ISO 8601, in UTC with microseconds. An input needs a time zone, such as `Z` or "
        "`+01:00`; a date alone is the start of that day in UTC.",
        specified_by_url="https://scalars.graphql.org/andimarek/date-time.html",
        serialize=iso,
        parse_value=_parse_timestamp,
    ),
}


def member(value: object, description: str) -> Any:
    """Declare a member of an enum with its description."""
    return strawberry.enum_value(value, description=description)


@strawberry.enum(description="Who an item is for. This decides who can see it.")
class Domain(Enum):
    AGENT = member("agent", "An agent: visible to the owner, and to principals that act for it.")
    USER = member("user", "A user: visible to the owner, and to principals that act for it.")
    ORGANIZATION = member("organization", "The organization: visible to everyone in the tenant.")


@strawberry.enum(description="The direction in which relations are followed.")
class Direction(Enum):
    OUT = member("out", "Relations that start at the item.")
    IN = member("in", "Relations that lead to the item.")
    ANY = member("any", "Relations in both directions.")


@strawberry.enum(description="What a change does to an item or relation. MemQL and the audit log use the same words.")
class ChangeAction(Enum):
    REMEMBERED = member("remembered", "An item is created, or an event is recorded.")
    LINKED = member("linked", "A relation is created.")
    CORRECTED = member("corrected", "An item or relation gets a new version.")
    SUPERSEDED = member("superseded", "An item is replaced by another one, and true only for the time before.")
    FORGOTTEN = member("forgotten", "An item or relation is retired: reads no longer return it.")
    ERASED = member("erased", "The content of an item is removed permanently.")


@strawberry.enum(description="What happens to the valid events of a command if others have an error.")
class OnError(Enum):
    FAIL = member("fail", "Nothing is recorded, and the errors are returned.")
    SKIP = member("skip", "The valid events are recorded; the response has the others, with their errors.")


@strawberry.enum(description="What happens if the owner has an item of this kind with the same external key.")
class OnExistingKey(Enum):
    FAIL = member("fail", "Nothing is written, and the mutation fails with `Conflict`.")
    REPLACE = member("replace", "That item gets a new version with exactly the given values, unless it has them.")


@strawberry.enum(description="The type of a declared property.")
class PropertyType(Enum):
    BOOLEAN = member("boolean", "True or false.")
    INTEGER = member("integer", "An integer of 64 bits.")
    FLOAT = member("float", "A finite number.")
    STRING = member("string", "A text.")
    DATE = member("date", "A date, such as 2026-03-14.")
    DATETIME = member("datetime", "A time, such as 2026-03-14T09:26:53Z.")
    BOOLEAN_LIST = member("boolean[]", "A list of booleans.")
    INTEGER_LIST = member("integer[]", "A list of integers.")
    FLOAT_LIST = member("float[]", "A list of numbers.")
    STRING_LIST = member("string[]", "A list of texts.")
    DATE_LIST = member("date[]", "A list of dates.")
    DATETIME_LIST = member("datetime[]", "A list of times.")
    MAP = member("map", "A JSON object.")
    ANY = member("any", "Any value.")


@strawberry.enum(description="The status of a goal or task.")
class Status(Enum):
    OPEN = member("open", "Not started.")
    ACTIVE = member("active", "In progress.")
    BLOCKED = member("blocked", "Waiting for something else.")
    DONE = member("done", "Completed.")
    ABANDONED = member("abandoned", "Given up.")


@strawberry.enum(description="What was decided about a proposal.")
class Decision(Enum):
    ACCEPTED = member("accepted", "Its command was run.")
    REJECTED = member("rejected", "Nothing was changed.")
