"""Call the resolvers of Query directly, with arguments that were converted before.

This covers only coroutine resolvers that take nothing but arguments, and only immutable arguments: strings, numbers and
enums. All others are resolved by graphql-core and Strawberry, with the same result.
"""

import inspect
from collections.abc import Callable, Coroutine
from enum import Enum
from types import NoneType
from typing import Any

from graphql import FieldNode, GraphQLField, GraphQLObjectType, GraphQLResolveInfo, get_named_type, is_input_object_type
from graphql.execution.values import VariableValues, get_argument_values
from strawberry.types.arguments import convert_arguments
from strawberry.types.field import StrawberryField

RootCall = tuple[GraphQLField, Callable[[GraphQLResolveInfo[Any]], Coroutine[Any, Any, Any]]]
"""A field of Query, and a function that calls its resolver."""

_IMMUTABLE_TYPES = (str, int, float, bool, NoneType, Enum)


def prepare_root_call(
    schema: Any, parent_type: GraphQLObjectType, node: FieldNode, variables: VariableValues
) -> RootCall | None:
    """Return how to call the field with these variables; None if graphql-core has to resolve it."""
    field = schema.get_field(parent_type, node.name.value)
    definition = field.extensions.get("strawberry-definition") if field else None
    if not isinstance(definition, StrawberryField) or not takes_only_arguments(definition):
        return None
    assert definition.base_resolver
    strawberry_schema = schema._strawberry_schema
    converter, config = strawberry_schema.schema_converter, strawberry_schema.config
    if converter.exception_handlers:
        return None
    try:
        values = get_argument_values(field, node, variables)
        arguments = convert_arguments(values, definition.arguments, converter.scalar_registry, config)
    except Exception:  # graphql-core and Strawberry report the error
        return None
    # The conversion of an input object may depend on the request.
    if any(is_input_object_type(get_named_type(field.args[name].type)) and value for name, value in values.items()):
        return None
    if not all(isinstance(value, _IMMUTABLE_TYPES) for value in arguments.values()):
        return None
    resolver: Any = definition.base_resolver.wrapped_func
    info_parameter = definition.base_resolver.info_parameter
    if info_parameter is None:
        return field, lambda info: resolver(**arguments)
    name = info_parameter.name
    return field, lambda info: resolver(**arguments, **{name: config.info_class(_raw_info=info, _field=definition)})


def takes_only_arguments(definition: StrawberryField) -> bool:
    """Return whether the resolver of a field is a coroutine function that takes its arguments, and `info` at most."""
    resolver, has_standard_result = definition.base_resolver, type(definition).get_result is StrawberryField.get_result
    if (
        resolver is None
        or not has_standard_result
        or definition.extensions
        or not inspect.iscoroutinefunction(resolver.wrapped_func)
    ):
        return False
    return not (resolver.self_parameter or resolver.parent_parameter or resolver.root_parameter)
