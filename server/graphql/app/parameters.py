"""Turn the arguments of a field with `@cypher` into the parameters of its statement."""

from collections.abc import Mapping, Sequence
from typing import Any

from engine.runtime.refusals import RefusedError
from memql.errors import invalid
from memql.types.values import Value
from server.graphql.app.classes import read_input
from server.graphql.app.scalars import to_stored
from server.typedefs.definitions import ComputedField, PropertyField, TypeDefinitions


def name_arguments(field: ComputedField, arguments: Mapping[str, Any]) -> dict[str, Any]:
    """Return the field's own arguments among those of a resolver, by their names in the file."""
    names = {f"argument{number}": argument.name for number, argument in enumerate(field.arguments)}
    return {names[name]: value for name, value in arguments.items() if name in names}


def build_parameters(types: TypeDefinitions, field: ComputedField, values: Mapping[str, Any]) -> dict[str, Value]:
    """Return a parameter for each argument. Raise `RefusedError` if a value is outside its range."""
    omitted = dict.fromkeys(argument.name for argument in field.arguments)
    return omitted | _build_map(types, field.arguments, values, "")


def _build_map(
    types: TypeDefinitions, fields: Sequence[PropertyField], values: Mapping[str, Any], prefix: str
) -> dict[str, Value]:
    """An omitted field has no entry, so that `SET n += $input` keeps its property."""
    entries: dict[str, Value] = {field.name: field.default for field in fields if field.default is not None}
    for field in fields:
        # The schema lets a required field with a default be null, which stands for that default.
        if field.name in values and not (values[field.name] is None and field.type.is_required):
            entries[field.name] = _convert(types, field, values[field.name], prefix + field.name)
    return entries


def _convert(types: TypeDefinitions, field: PropertyField, value: Any, place: str) -> Value:
    input_type = types.inputs.get(field.type.name)
    if input_type is None or value is None:
        if not field.range.accepts(value):
            raise RefusedError(invalid("INVALID_VALUE", f"`{place}` must be {field.range}", place, "give such a value"))
        return to_stored(field.type, value)
    if isinstance(value, list):
        return [_convert(types, field, member, f"{place}[{index}]") for index, member in enumerate(value)]
    return _build_map(types, input_type.fields, value if isinstance(value, dict) else read_input(value), f"{place}.")
