"""Print a schema in the GraphQL schema language, with the costs and scopes of its fields."""

import re
from collections.abc import Iterable, Iterator, Mapping

import strawberry
from graphql import (
    ConstArgumentNode,
    ConstDirectiveNode,
    GraphQLField,
    GraphQLInterfaceType,
    GraphQLObjectType,
    GraphQLSchema,
    NullValueNode,
    build_schema,
    lexicographic_sort_schema,
    print_ast,
    print_schema,
)


def format_schema(source: strawberry.Schema) -> str:
    """Return the schema sorted by name. Defaults of null are left out, since they are implied."""
    schema = build_schema(source.as_str())
    lines = print_schema(lexicographic_sort_schema(schema)).replace(" = null", "").split("\n")
    return "\n".join(_add_directives(lines, schema)) + "\n"


def _add_directives(lines: Iterable[str], schema: GraphQLSchema) -> Iterator[str]:
    """Add the directives of each field to the printed lines. graphql-core does not print directives of the schema."""
    fields: Mapping[str, GraphQLField] = {}
    name, is_in_description = "", False
    for line in lines:
        if line.count('"""') == 1:
            is_in_description = not is_in_description
        elif not is_in_description and (type_match := _TYPE_START.match(line)):
            type_ = schema.get_type(type_match[1])
            fields = type_.fields if isinstance(type_, GraphQLObjectType | GraphQLInterfaceType) else {}
        elif not is_in_description and (field_match := _FIELD_START.match(line)):
            name = field_match[1]
        # A field ends with its type: on its own line, or on the one that closes its arguments.
        is_field_end = not is_in_description and _FIELD_END.match(line) and name in fields
        yield line + _print_directives(fields[name]) if is_field_end else line


def _print_directives(field: GraphQLField) -> str:
    """Print the directives of a field, without deprecations, which are printed already."""
    node = field.ast_node
    return "".join(
        f" {print_ast(ConstDirectiveNode(name=each.name, arguments=_non_null_arguments(each)))}"
        for each in (node.directives or () if node else ())
        if each.name.value != "deprecated"
    )


def _non_null_arguments(directive: ConstDirectiveNode) -> tuple[ConstArgumentNode, ...]:
    return tuple(each for each in directive.arguments or () if not isinstance(each.value, NullValueNode))


_TYPE_START = re.compile(r"(?:type|interface|input|enum) (\w+)")
_FIELD_START = re.compile(r"  (\w+)[(:]")
_FIELD_END = re.compile(r"  (?:\w+|\w+\(.*\)|\)): [\w!\[\]]+( @deprecated.*)?\Z")
