"""Base classes of inputs and results.

An omitted value is not null: a field that is `UNSET` is not sent, and one that is `None` is sent as null.
"""

import enum
from collections.abc import Callable, Mapping, Sequence
from datetime import date, datetime, time
from typing import Any, Final

from pydantic import (
    BaseModel,
    ConfigDict,
    Discriminator,
    Field,
    JsonValue,
    PlainValidator,
    ValidationError,
    model_validator,
)

from .errors import SchemaMismatchError

type Date = date
type Time = time
type Json = JsonValue


class Unset(enum.Enum):
    """The type of `UNSET`."""

    UNSET = object()

    def __repr__(self) -> str:
        return "UNSET"


UNSET: Final = Unset.UNSET


class Unknown(str):
    """An enum value that is newer than this client."""

    __slots__ = ()


def enum_or_unknown[E: enum.StrEnum](enum_type: type[E]) -> PlainValidator:
    """Parse an enum value, or an `Unknown` one."""

    def parse(value: Any) -> E | Unknown:
        if not isinstance(value, str):
            raise ValueError("an enum value is a string")
        return enum_type(value) if value in enum_type.__members__.values() else Unknown(value)

    return PlainValidator(parse)


def alias(graphql_name: str) -> Any:
    """Set the GraphQL name of a field if it does not follow from the Python name."""
    return Field(validation_alias=graphql_name, serialization_alias=graphql_name)


def select_by_typename(tags: Mapping[str, str], default: str) -> Discriminator:
    """Select a member of a union by `__typename`."""

    def get_tag(value: Any) -> str:
        typename = value.get("__typename") if isinstance(value, dict) else getattr(value, "typename", None)
        return tags.get(str(typename), default)

    return Discriminator(get_tag)


def to_graphql_name(name: str) -> str:
    """Return the GraphQL name of a field: `validFrom` for `valid_from`, `__typename` for `typename`."""
    if name == "typename":
        return "__typename"
    first, *rest = name.split("_")
    return first + "".join(word[:1].upper() + word[1:] for word in rest)


class Result(BaseModel):
    """An object in a response."""

    model_config = ConfigDict(
        frozen=True, alias_generator=to_graphql_name, validate_by_name=True, validate_by_alias=True,
        protected_namespaces=(),
    )  # fmt: skip


class Input(Result):
    """An input object. Its constructor takes only Python names: one of them may be the GraphQL name of another."""

    model_config = ConfigDict(extra="forbid", validate_by_alias=False)


class OneOf(Input):
    """An input object with exactly one field."""

    @model_validator(mode="after")
    def _check_field_count(self) -> OneOf:
        names = [name for name in type(self).model_fields if getattr(self, name) is not UNSET]
        if len(names) != 1 or getattr(self, names[0]) is None:
            raise ValueError(f"set exactly one of {', '.join(type(self).model_fields)}")
        return self


def to_json(value: object) -> Any:
    """Convert a variable to JSON, without the fields that are `UNSET`. A datetime needs a time zone."""
    if value is None or isinstance(value, bool | int | float | str):
        return value
    if isinstance(value, datetime):
        if value.tzinfo is None:
            raise ValueError(f"{value} has no time zone: use datetime.now(UTC), or value.astimezone() for local time")
        return value.isoformat()
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, BaseModel):
        names = {name: info.serialization_alias or name for name, info in type(value).model_fields.items()}
        return to_json({graphql_name: getattr(value, name) for name, graphql_name in names.items()})
    if isinstance(value, Mapping):
        return {str(key): to_json(item) for key, item in value.items() if item is not UNSET}
    if isinstance(value, Sequence) and not isinstance(value, bytes | bytearray):
        return [to_json(item) for item in value]
    raise TypeError(f"can't convert {type(value).__name__} to JSON")


def parse_as[M: BaseModel](model: type[M]) -> Callable[[Any], M]:
    """Return the function that parses the data of a response."""

    def parse(data: Any) -> M:
        try:
            # Only GraphQL names: one of them may be the Python name of another field.
            return model.model_validate(data, by_alias=True, by_name=False)
        except ValidationError as error:
            path = ".".join(str(step) for step in error.errors()[0]["loc"])
            raise SchemaMismatchError(f"`{path}` does not match the schema; generate the client again") from error

    return parse
