"""Find changes of the schema that break clients of an earlier one, for `memql schema --against FILE`.

The removal of a field, argument, input field or enum value is not reported if the earlier schema announced it for a
date that has passed: `@deprecated(reason: "… removed after 2027-01-31; use X")`. The tests in `tests/releases/` make no
such exception: nothing that was released may be removed.
"""

import re
from collections.abc import Iterator
from datetime import date
from typing import Any

from graphql import (
    REMOVE,
    DirectiveNode,
    EnumValueDefinitionNode,
    FieldDefinitionNode,
    GraphQLInterfaceType,
    GraphQLNamedType,
    GraphQLObjectType,
    GraphQLSchema,
    GraphQLUnionType,
    InputValueDefinitionNode,
    Node,
    StringValueNode,
    Visitor,
    build_ast_schema,
    build_schema,
    find_breaking_changes,
    get_named_type,
    parse,
    visit,
)

REASON = re.compile(r"removed after (\d{4}-\d{2}-\d{2}); use \S")
"""The format of a deprecation's reason: the date until which the name is supported, and its replacement."""
_LASTING_REASON = re.compile(r"keeps working; use \S")
"""The format for a name that is never removed, and therefore has no date."""
_REMOVABLE_NODES = (FieldDefinitionNode, InputValueDefinitionNode, EnumValueDefinitionNode)


def find_breaks(released_schema: str, current_schema: str, today: date) -> list[str]:
    """Return a sentence for each change that breaks clients of the released schema."""
    supported_schema = build_ast_schema(visit(parse(released_schema), _ExpiredNameRemover(today)), assume_valid=True)
    reachable_types = _reachable_types(supported_schema)
    changes = find_breaking_changes(supported_schema, build_schema(current_schema))
    removals = (f"{name} was removed." for name in supported_schema.type_map.keys() - reachable_types)
    expected_changes = frozenset(removals)
    return sorted(each.description for each in changes if each.description not in expected_changes)


def find_undated_deprecations(schema: str) -> list[str]:
    """Return the deprecations whose reason has no replacement, or has no valid date and doesn't say that it stays."""
    deprecations: list[str] = []
    visit(parse(schema), _UndatedDeprecationFinder(deprecations))
    return deprecations


class _ExpiredNameRemover(Visitor):
    """A visitor that removes the names whose deprecation date has passed."""

    def __init__(self, today: date) -> None:
        super().__init__()
        self._today = today

    def enter(self, node: Node, *_: Any) -> Any:
        if not isinstance(node, _REMOVABLE_NODES):
            return None
        reason = REASON.search(_deprecation_reason(node.directives or ()))
        return REMOVE if reason and _parse_date(reason[1]) < self._today else None


class _UndatedDeprecationFinder(Visitor):
    """A visitor that collects the deprecations without a valid date or a replacement."""

    def __init__(self, deprecations: list[str]) -> None:
        super().__init__()
        self._deprecations = deprecations

    def enter(self, node: Node, *_: Any) -> None:
        if not isinstance(node, _REMOVABLE_NODES):
            return
        reason = _deprecation_reason(node.directives or ())
        if not reason or _LASTING_REASON.search(reason):
            return

        match = REASON.search(reason)
        if match is None or _parse_date(match[1]) == date.max:
            self._deprecations.append(f"{node.name.value}: {reason}")


def _deprecation_reason(directives: tuple[DirectiveNode, ...]) -> str:
    for directive in directives:
        if directive.name.value == "deprecated":
            values = [argument.value for argument in directive.arguments or () if argument.name.value == "reason"]
            return next((each.value for each in values if isinstance(each, StringValueNode)), "No longer supported")
    return ""


def _parse_date(text: str) -> date:
    """Parse a date; an invalid one never passes."""
    try:
        return date.fromisoformat(text)
    except ValueError:
        return date.max


def _reachable_types(schema: GraphQLSchema) -> set[str]:
    """Return the names of the types that a document can still use. The others were removed together with the fields
    that lead to them."""
    roots = (schema.query_type, schema.mutation_type, schema.subscription_type)
    pending: list[GraphQLNamedType] = [type_ for type_ in roots if type_]
    pending += [get_named_type(argument.type) for type_ in schema.directives for argument in type_.args.values()]
    names: set[str] = set()
    while pending:
        type_ = pending.pop()
        if type_.name not in names:
            names.add(type_.name)
            pending += _referenced_types(schema, type_)
    return names


def _referenced_types(schema: GraphQLSchema, type_: GraphQLNamedType) -> Iterator[GraphQLNamedType]:
    for field in getattr(type_, "fields", {}).values():
        yield get_named_type(field.type)
        yield from (get_named_type(argument.type) for argument in getattr(field, "args", {}).values())
    if isinstance(type_, GraphQLInterfaceType | GraphQLUnionType):
        yield from schema.get_possible_types(type_)
    if isinstance(type_, GraphQLInterfaceType | GraphQLObjectType):
        yield from type_.interfaces
