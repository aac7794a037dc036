"""Read the arguments of a resolver from the variables of a request in one step.

graphql-core checks the variables, then builds the arguments with them, and Strawberry converts these to objects. Each
step visits all fields of all types, which takes longer than the rest of a small mutation. A reader visits only the
fields that a request has. It raises an exception for whatever may be invalid: graphql-core then takes its steps, and
reports the errors.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import MISSING
from enum import Enum
from functools import cached_property, lru_cache
from types import NoneType
from typing import Any

from graphql import (
    ArgumentNode,
    GraphQLArgument,
    GraphQLInputField,
    GraphQLInputObjectType,
    GraphQLInputType,
    GraphQLNonNull,
    ListValueNode,
    ObjectFieldNode,
    ObjectValueNode,
    ValueNode,
    VariableNode,
    is_input_object_type,
    is_leaf_type,
    is_list_type,
    is_non_null_type,
)
from graphql.utilities.coerce_input_value import coerce_input_literal
from strawberry.types.base import StrawberryMaybe, StrawberryObjectDefinition

ValueReader = Callable[[Any], Any]
"""Converts the value of a variable, as JSON has it, to the value that a resolver gets."""

LiteralReader = Callable[[Mapping[str, Any]], Any]
"""Takes the variables of a request, and returns what a value in the document stands for."""

_IMMUTABLE_TYPES = (str, int, float, bool, NoneType, Enum)


class UnreadableError(Exception):
    """There is no reader for this type or literal, or a value may be invalid."""


@lru_cache(maxsize=1_024)
def value_reader(type_: GraphQLInputType, *, is_nullable: bool = True) -> ValueReader:
    """Return the function that reads the values of a type."""
    if is_non_null_type(type_):
        return value_reader(type_.of_type, is_nullable=False)
    if is_list_type(type_):
        read = _list_reader(value_reader(type_.of_type))
    elif is_input_object_type(type_):
        read = _object_reader(type_).read
    else:
        assert is_leaf_type(type_)
        read = type_.coerce_input_value

    def read_or_reject_null(value: Any) -> Any:
        if value is not None:
            return read(value)
        if is_nullable:
            return None
        raise UnreadableError

    return read_or_reject_null


def _list_reader(read: ValueReader) -> ValueReader:
    def read_list(value: Any) -> list[Any]:
        if type(value) is not list:
            raise UnreadableError
        return [read(each) for each in value]

    return read_list


class _ObjectReader:
    """Builds the objects of an input type. Fields without a value get the default of their class, or None."""

    def __init__(self, type_: GraphQLInputObjectType) -> None:
        definition = type_.extensions["strawberry-definition"]
        assert isinstance(definition, StrawberryObjectDefinition)
        self._type = type_
        self._class, self._is_one_of = definition.origin, definition.is_one_of

    @cached_property
    def _fields(self) -> Mapping[str, tuple[str, ValueReader]]:
        """The Python name and the reader of each field by its name in the schema. An input may contain its own type."""
        return {name: (python_name(field), value_reader(field.type)) for name, field in self._type.fields.items()}

    @cached_property
    def _absent_values(self) -> Mapping[str, None]:
        """None for the nullable fields for which the class has no default."""
        fields = [(field.extensions["strawberry-definition"], field.type) for field in self._type.fields.values()]
        return dict.fromkeys(
            definition.python_name
            for definition, type_ in fields
            if definition.default is MISSING and definition.default_factory is MISSING and not is_non_null_type(type_)
        )

    def read(self, value: Any) -> Any:
        """Return the object for a map of JSON."""
        if type(value) is not dict:
            raise UnreadableError
        arguments: dict[str, Any] = {}
        for name, member in value.items():
            field_name, read = self._fields[name]
            arguments[field_name] = read(member)
        return self.build(arguments)

    def build(self, arguments: Mapping[str, Any]) -> Any:
        """Return the object with these values by their Python names. Raise `TypeError` if one is missing."""
        if self._is_one_of and (len(arguments) != 1 or None in arguments.values()):
            raise UnreadableError
        return self._class(**{**self._absent_values, **arguments})


_object_reader = lru_cache(maxsize=1_024)(_ObjectReader)


def members_reader(
    nodes: Sequence[ArgumentNode | ObjectFieldNode],
    definitions: Mapping[str, GraphQLArgument] | Mapping[str, GraphQLInputField],
    variable_types: Mapping[str, GraphQLInputType],
) -> Callable[[Mapping[str, Any]], dict[str, Any]]:
    """Return the function that reads the arguments of a field, or the fields of an object in the document. It returns
    them by their Python names, without those whose variable has no value. Raise `UnreadableError` if there is none."""
    members = [
        (
            python_name(definition := definitions[node.name.value]),
            node.value.name.value if isinstance(node.value, VariableNode) else None,
            _literal_reader(node.value, definition.type, variable_types),
        )
        for node in nodes
    ]

    def read_members(variables: Mapping[str, Any]) -> dict[str, Any]:
        return {name: read(variables) for name, variable, read in members if variable is None or variable in variables}

    return read_members


def _literal_reader(
    node: ValueNode, type_: GraphQLInputType, variable_types: Mapping[str, GraphQLInputType]
) -> LiteralReader:
    if isinstance(node, VariableNode):
        # A nullable variable may stand where null is not allowed, if there is a default.
        variable, variable_type = node.name.value, variable_types[node.name.value]
        read = value_reader(variable_type, is_nullable=not is_non_null_type(type_))
        return lambda variables: read(variables[variable])
    core_type = type_.of_type if isinstance(type_, GraphQLNonNull) else type_
    if is_input_object_type(core_type) and isinstance(node, ObjectValueNode):
        build, read_members = (
            _object_reader(core_type).build,
            members_reader(node.fields, core_type.fields, variable_types),
        )
        return lambda variables: build(read_members(variables))
    if is_list_type(core_type) and isinstance(node, ListValueNode):
        readers = [_literal_reader(each, core_type.of_type, variable_types) for each in node.values]
        return lambda variables: [read(variables) for read in readers]
    value = coerce_input_literal(node, type_) if is_leaf_type(core_type) else node
    if not isinstance(value, _IMMUTABLE_TYPES):
        raise UnreadableError
    return lambda variables: value


def python_name(definition: GraphQLArgument | GraphQLInputField) -> str:
    """Return the name of an argument or field in Python."""
    member = definition.extensions["strawberry-definition"]
    if isinstance(member.type, StrawberryMaybe):
        raise UnreadableError
    name: str = member.python_name
    return name
