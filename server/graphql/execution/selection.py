"""Find what a caller requested beneath one field of Query, so that a single read can load all of it.

This depends on the document and its variables alone. Fragments are expanded, `@skip` and `@include` are applied, and
arguments have their values.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from graphql import (
    FieldNode,
    FragmentSpreadNode,
    GraphQLBoolean,
    GraphQLField,
    GraphQLInterfaceType,
    GraphQLNamedType,
    GraphQLObjectType,
    GraphQLResolveInfo,
    InlineFragmentNode,
    NamedTypeNode,
    SelectionNode,
    SelectionSetNode,
    Undefined,
    get_named_type,
    is_abstract_type,
    value_from_ast,
)
from graphql.pyutils import Path as ResponsePath
from strawberry.types import get_object_definition
from strawberry.types.arguments import convert_arguments

from server.graphql.execution.document_cache import DocumentCache, VariableCache, variables_in

GraphQLInfo = GraphQLResolveInfo[Any]
Path = tuple[str, ...]
"""The path of a field in the response: the response keys on the way to it, without list indexes."""

_LOADED_LEAVES = frozenset({
    "awaitsAcceptance", "citesNothing", "eventCount", "firstEventAt", "lastEventAt", "outdated", "progress",
    "refusedCount", "relationId", "sharedBy", "signedReceipt", "timeTypes", "totalCount", "x", "y",
})  # fmt: skip
"""Fields without nested fields whose values must be loaded in advance."""
LOADED = {"loaded": True}
"""Metadata of further such fields."""

_DOCUMENT_CACHE = DocumentCache(128)
"""Caches the requested fields of operations; it holds as many as there are parsed documents."""


@dataclass(frozen=True, slots=True)
class RequestedField:
    """A requested field that has nested fields or must be loaded in advance. `type_names` are the object types for
    which it is requested."""

    path: Path
    name: str
    arguments: Mapping[str, Any]
    inner: Sequence[RequestedField]
    type_names: frozenset[str]


def requested_fields(info: GraphQLInfo) -> Sequence[RequestedField]:
    """Return the fields that are requested beneath the field that is being resolved. The result is cached by document
    and variables."""
    path, variables = path_of(info.path), read_variables(info)

    def collect() -> Sequence[RequestedField]:
        return _collect_nested(info, info.field_nodes, get_named_type(info.return_type), path)

    cache = _DOCUMENT_CACHE.operation_cache(info.schema, info.operation, info.fragments, variables)
    if cache is None:
        return collect()
    location = (info.parent_type, path, *map(id, info.field_nodes))
    fields_by_variables: VariableCache[Sequence[RequestedField]] | None = cache.get(location)
    if fields_by_variables is None:
        selections = [node.selection_set for node in info.field_nodes if node.selection_set]
        fields_by_variables = cache[location] = VariableCache(variables_in(selections, info.fragments))
    return fields_by_variables.get_or_create(variables, collect)


def selects_fields_of(info: GraphQLInfo, object_type: type | str) -> bool:
    """Return whether a field other than `__typename` is requested of objects of a class or of a named type, if they
    are the value of the field that is being resolved."""
    schema: Any = info.schema
    if not isinstance(object_type, str):
        object_type = schema._strawberry_schema.config.name_converter.from_type(get_object_definition(object_type))
    return any(_selects_field(info, node.selection_set, str(object_type)) for node in info.field_nodes)


def _selects_field(info: GraphQLInfo, selection: SelectionSetNode | None, type_name: str) -> bool:
    for node in selection.selections if selection else ():
        if not _is_included(info, node):
            continue
        if isinstance(node, FieldNode):
            if node.name.value != "__typename":
                return True
            continue
        assert isinstance(node, FragmentSpreadNode | InlineFragmentNode)
        fragment = info.fragments[node.name.value] if isinstance(node, FragmentSpreadNode) else node
        condition = fragment.type_condition
        applies = not condition or type_name in _possible_types(info, info.schema.get_type(condition.name.value))
        if applies and _selects_field(info, fragment.selection_set, type_name):
            return True
    return False


def nested_fields(fields: Iterable[RequestedField], *path: str) -> list[RequestedField]:
    """Return the fields that are requested at the end of a path of field names, whatever their aliases are."""
    matches = list(fields)
    for name in path:
        matches = [inner for field in matches if field.name == name for inner in field.inner]
    return matches


def path_of(path: ResponsePath | None) -> Path:
    """Convert a path of graphql-core to response keys without list indexes."""
    keys: list[str] = []
    while path:
        if isinstance(path.key, str):
            keys.append(path.key)
        path = path.prev
    return tuple(reversed(keys))


def _collect_nested(
    info: GraphQLInfo, nodes: Iterable[FieldNode], parent_type: GraphQLNamedType, path: Path
) -> list[RequestedField]:
    """Return the fields beneath these nodes. Fields that are requested several times are merged."""
    selections: dict[tuple[str, str], list[_SelectedField]] = {}
    for node in nodes:
        for selection in _select_fields(info, node.selection_set, parent_type, _possible_types(info, parent_type)):
            selections.setdefault((selection.response_key, repr(selection.arguments)), []).append(selection)
    return [
        RequestedField(
            (*path, key),
            first.node.name.value,
            first.arguments,
            _collect_nested(
                info, [selection.node for selection in group], get_named_type(first.field.type), (*path, key)
            ),
            frozenset().union(*(selection.type_names for selection in group)),
        )
        for (key, _), group in selections.items()
        for first in group[:1]
    ]


class _SelectedField(NamedTuple):
    """A field of a selection, for the objects of some types."""

    node: FieldNode
    field: GraphQLField
    arguments: dict[str, Any]
    type_names: frozenset[str]

    @property
    def response_key(self) -> str:
        return self.node.alias.value if self.node.alias else self.node.name.value


def _select_fields(
    info: GraphQLInfo,
    selection: SelectionSetNode | None,
    parent_type: GraphQLNamedType | None,
    type_names: frozenset[str],
) -> Iterator[_SelectedField]:
    """Yield the fields of a selection on a type. Each type condition reduces the types for which they are requested."""
    for node in selection.selections if selection and parent_type else ():
        if not _is_included(info, node):
            continue
        match node:
            case FieldNode(name=name) if isinstance(parent_type, GraphQLObjectType | GraphQLInterfaceType):
                field = parent_type.fields.get(name.value)
                if field and (node.selection_set or name.value in _LOADED_LEAVES or _is_loaded(field)):
                    yield _SelectedField(node, field, convert_field_arguments(info, node, field), type_names)
            case InlineFragmentNode(type_condition=None, selection_set=selection_set):
                yield from _select_fields(info, selection_set, parent_type, type_names)
            case InlineFragmentNode(type_condition=NamedTypeNode(name=name), selection_set=selection_set):
                yield from _select_on_type(info, selection_set, name.value, type_names)
            case FragmentSpreadNode(name=name):
                fragment = info.fragments[name.value]
                yield from _select_on_type(info, fragment.selection_set, fragment.type_condition.name.value, type_names)


def _is_loaded(field: GraphQLField) -> bool:
    definition = field.extensions.get("strawberry-definition")
    return definition is not None and definition.metadata == LOADED


def _select_on_type(
    info: GraphQLInfo, selection: SelectionSetNode, condition: str, type_names: frozenset[str]
) -> Iterator[_SelectedField]:
    type_ = info.schema.get_type(condition)
    yield from _select_fields(info, selection, type_, type_names & _possible_types(info, type_))


def _possible_types(info: GraphQLInfo, type_: GraphQLNamedType | None) -> frozenset[str]:
    types = info.schema.get_possible_types(type_) if is_abstract_type(type_) else (type_,)
    return frozenset(each.name for each in types if each)


def convert_field_arguments(info: GraphQLInfo, node: FieldNode, field: GraphQLField) -> dict[str, Any]:
    """Return the arguments that the document gives, converted as for a resolver. Absent ones get their defaults where
    they are used."""
    nodes = {each.name.value: each.value for each in node.arguments or ()}
    values = {
        name: value_from_ast(nodes[name], argument.type, read_variables(info))
        for name, argument in field.args.items()
        if name in nodes
    }
    present_values = {name: value for name, value in values.items() if value is not Undefined}
    if not present_values:
        return present_values
    schema: Any = info.schema
    strawberry_schema = schema._strawberry_schema
    arguments = field.extensions["strawberry-definition"].arguments
    return convert_arguments(
        present_values, arguments, strawberry_schema.schema_converter.scalar_registry, strawberry_schema.config
    )


def read_variables(info: GraphQLInfo) -> dict[str, Any]:
    """Return the values of the variables. Strawberry's executor passes only these, graphql-core's wraps them in a
    record."""
    values: Any = info.variable_values
    coerced: dict[str, Any] = getattr(values, "coerced", values)
    return coerced


def _is_included(info: GraphQLInfo, node: SelectionNode) -> bool:
    for directive in node.directives or ():
        name = directive.name.value
        if name in ("skip", "include") and directive.arguments:
            (argument,) = directive.arguments
            if bool(value_from_ast(argument.value, GraphQLBoolean, read_variables(info))) is (name == "skip"):
                return False
    return True
