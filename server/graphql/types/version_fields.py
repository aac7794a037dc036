"""Declare the fields of items and relations that are read from the stored version when they are requested.

An object of these types holds the version itself, so creating it costs the same however many fields its type has. In
Python, read `item.state`: the attributes with the names of these fields are their resolvers.
"""

from collections.abc import Callable
from datetime import datetime
from typing import Any

import strawberry
from strawberry.utils.str_converters import to_snake_case

from engine.model.state import NEVER
from memql.types.values import FOREVER, Value, micros, to_plain_json
from server.graphql.execution.field_access import FieldReader, read_as
from server.graphql.types.fields import ResolverInfo
from server.graphql.types.scalars import Timestamp


def state_field(description: str) -> Any:
    """Declare a field that the version has as an attribute of the same name."""
    return _declare(
        description,
        lambda path, name: f"state.{to_snake_case(name)}",
        lambda root, name: getattr(root.state, name),
    )


def property_field(description: str, convert: Callable[[Any], Any] | None = None) -> Any:
    """Declare a field that the version has as a property of the same name, or not at all. Without `convert`, its values
    are plain: texts, numbers and booleans."""

    def read(root: Any, name: str) -> Any:
        value = root.state.properties.get(name)
        return convert(value) if convert else value

    def reader(path: object, name: str) -> str | Callable[[Any], Any]:
        property_name = to_snake_case(name)
        return (lambda root: read(root, property_name)) if convert else f"state.properties.get({property_name!r})"

    return _declare(description, reader, read)


def to_response(value: Value) -> Any:
    """Convert a time or a map to the value of a field. A time stays a number until it is written."""
    return micros(value) if isinstance(value, datetime) else to_plain_json(value)


def to_text(value: Value) -> str | None:
    """Return the value of a field of text, for a property that a tenant may have declared with another type."""
    return value if isinstance(value, str) else None


def computed_field(description: str, read: Callable[[Any], Any]) -> Any:
    """Declare a field that `read` computes from the object."""
    return _declare(description, lambda path, name: read, lambda root, name: read(root))


def _declare(description: str, reader: FieldReader, read: Callable[[Any, str], Any]) -> Any:
    """Declare a field with its reader, and with the function that graphql-core uses instead."""

    @read_as(reader)
    def resolve(root: Any, info: ResolverInfo) -> Any:
        return read(root, info.python_name)

    return strawberry.field(resolver=resolve, description=description)


def read_valid_to(root: Any) -> Timestamp | None:
    valid_to: int = root.state.valid_to
    return None if valid_to == FOREVER else Timestamp(valid_to)


def read_retired_at(root: Any) -> Timestamp | None:
    retired_at: int = root.state.retired_at
    return None if retired_at == NEVER else Timestamp(retired_at)


def read_properties(root: Any) -> dict[str, Any]:
    return {name: to_plain_json(value) for name, value in root.state.properties.items()}
