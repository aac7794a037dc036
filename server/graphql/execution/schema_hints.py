"""Say what the schema has instead of a name that a document or a variable uses wrongly. graphql-core only suggests
similar names."""

import re
from collections.abc import Iterable

from graphql import (
    GraphQLError,
    GraphQLSchema,
    is_enum_type,
    is_input_object_type,
    is_interface_type,
    is_object_type,
    is_union_type,
)

_FIELD = re.compile(r"Cannot query field '\w+' on type '(\w+)'")
_UNKNOWN_FIELD = re.compile(r"Cannot query field '(\w+)' on type '(\w+)'\.")
_ARGUMENT = re.compile(r"Unknown argument '\w+' on field '(\w+)\.(\w+)'")
_INPUT = re.compile(r"Expected value of type '(\w+)!?' (?:to be an object|to include|not to include)")
_ENUM = re.compile(r"(?:Value '.*' does not exist in|Enum) '(\w+)'")
_VARIABLE = re.compile(r"Variable '\$\w+' has invalid value(?: at \S+)?: ")
_MAX_NAMES = 50


def find_schema_hint(error: GraphQLError, schema: GraphQLSchema) -> str:
    """Return the names that could have been meant: fields of a type or an input, arguments of a field, or values of an
    enum. Empty if the error has another cause, already suggests a name, or if there are too many names."""
    if "Did you mean" in error.message:
        return ""
    message = _VARIABLE.sub("", error.message, count=1)
    if match := _ARGUMENT.match(message):
        field = schema.get_type(match[1]).fields[match[2]]  # type: ignore[union-attr]
        return _list_names(f"`{match[2]}` takes", field.args)
    match = _FIELD.match(message) or _INPUT.match(message) or _ENUM.match(message)
    type_ = schema.get_type(match[1]) if match else None
    if is_union_type(type_):
        return _list_names(f"`{type_.name}` needs `... on` one of", [member.name for member in type_.types])
    if is_enum_type(type_):
        return _list_names(f"`{type_.name}` has", type_.values)
    if is_object_type(type_) or is_interface_type(type_) or is_input_object_type(type_):
        return _list_names(f"`{type_.name}` has", type_.fields)
    return ""


def add_schema_hint(error: GraphQLError, schema: GraphQLSchema) -> GraphQLError:
    """Return the error with this hint in its message."""
    match = _UNKNOWN_FIELD.match(error.message)
    if match and (advice := _advise_on_field(match[1], match[2], schema)):
        return GraphQLError(f"{match[0]} {advice}.", error.nodes)

    hint = find_schema_hint(error, schema)
    return GraphQLError(f"{error.message} {hint}.", error.nodes) if hint else error


def _advise_on_field(name: str, type_name: str, schema: GraphQLSchema) -> str:
    """Return what to use instead of a missing field, where similar names would mislead; else an empty text."""
    if (type_name, name) == ("Mutation", "declareKind"):
        return "Define a type with `applyTypedefs` instead"

    type_ = schema.get_type(type_name)
    if is_object_type(type_) and f"{name}Exact" in type_.fields:  # The aggregates of a `BigInt`.
        return f"Select `{name}Exact` instead"
    return ""


def _list_names(beginning: str, names: Iterable[str]) -> str:
    known_names = list(names)
    return f"{beginning} {', '.join(known_names)}" if 0 < len(known_names) <= _MAX_NAMES else ""
