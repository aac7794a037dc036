"""Build the input objects of mutations and searches from the values that graphql-core has checked.

Strawberry would resolve the type of every field again for each object, which takes longer than the rest of a small
mutation.
"""

from collections.abc import Mapping
from functools import cache
from typing import Any, NamedTuple

from strawberry.schema.config import StrawberryConfig
from strawberry.types import get_object_definition
from strawberry.types.arguments import InputContext
from strawberry.types.base import StrawberryOptional, StrawberryType

_NAME_CONVERTER = StrawberryConfig().name_converter


class _InputField(NamedTuple):
    """The name of a field in Python. `type` is set if its values must be converted: those of lists and inputs."""

    python_name: str
    type: StrawberryType | type | None


def use_fast_conversion(input_type: type) -> type:
    """Let Strawberry call `_build_input` for objects of this type."""
    get_object_definition(input_type, strict=True).from_input = _build_input
    return input_type


def _build_input(input_type: type, value: Mapping[str, Any], context: InputContext) -> Any:
    """Return the object for the value of an input type. Fields with a default always have a value."""
    fields = _input_fields(input_type)
    arguments: dict[str, Any] = {}
    if len(value) < len(fields):
        arguments = dict.fromkeys(field.python_name for field in fields.values())
    for name, member in value.items():
        python_name, type_ = fields[name]
        arguments[python_name] = member if type_ is None or member is None else context.convert(member, type_, name)
    return input_type(**arguments)


@cache
def _input_fields(input_type: type) -> Mapping[str, _InputField]:
    """Return the fields of an input type by their names in the schema."""
    definition = get_object_definition(input_type, strict=True)
    fields = {}
    for field in definition.fields:
        type_ = field.resolve_type(type_definition=definition)
        core = type_.of_type if isinstance(type_, StrawberryOptional) else type_
        needs_conversion = isinstance(core, StrawberryType) or get_object_definition(core) is not None
        fields[_NAME_CONVERTER.from_field(field)] = _InputField(field.python_name, type_ if needs_conversion else None)
    return fields
