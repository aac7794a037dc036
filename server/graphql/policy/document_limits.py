"""Check a GraphQL document and its variables against the limits of requests, before anything runs.

The document is walked once and each fragment measured once, so that nested fragments cost no more time than their text.
This happens before validation, because some validation rules compare every field with every other. Introspection has
limits of its own in graphql-core.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from itertools import chain
from typing import Any, NamedTuple

from graphql import (
    DocumentNode,
    FieldNode,
    FragmentDefinitionNode,
    FragmentSpreadNode,
    GraphQLError,
    OperationDefinitionNode,
    SelectionSetNode,
    VariableNode,
    Visitor,
    visit,
)

from engine.model.write_budget import WriteBudget
from server.config.request_limits import RequestLimits


class _SelectionSize(NamedTuple):
    """The size of a selection. `fields` counts the fields of its own level, `selections` those of its largest level."""

    depth: int = 0
    aliases: int = 0
    directives: int = 0
    fields: int = 0
    selections: int = 0


def check_document(document: DocumentNode, limits: RequestLimits) -> Iterator[GraphQLError]:
    """Yield an error for each limit that an operation of the document exceeds."""
    visitor = _SizeVisitor(document)
    for definition in document.definitions:
        if isinstance(definition, OperationDefinitionNode):
            size = visitor.measure(definition.selection_set, frozenset())
            for name, maximum, actual in (
                ("depth", limits.depth, size.depth),
                ("aliases", limits.aliases, size.aliases),
                ("directives", limits.directives, size.directives + len(definition.directives or ())),
                ("root_fields", limits.root_fields, size.fields),
                ("selections", limits.selections, size.selections),
            ):
                if actual > maximum:
                    yield GraphQLError(limit_message(name, maximum), definition, extensions={"code": "LIMIT_EXCEEDED"})


class _SizeVisitor:
    def __init__(self, document: DocumentNode) -> None:
        self._definitions = {
            node.name.value: node for node in document.definitions if isinstance(node, FragmentDefinitionNode)
        }
        self._fragments: dict[str, _SelectionSize] = {}

    def measure(self, selections: SelectionSetNode | None, open_fragments: frozenset[str]) -> _SelectionSize:
        depth = aliases = directives = fields = largest_level = 0
        for node in selections.selections if selections else ():
            inner = self._measure_node(node, open_fragments)
            depth, largest_level = max(depth, inner.depth), max(largest_level, inner.selections)
            aliases, directives = aliases + inner.aliases, directives + inner.directives + len(node.directives or ())
            fields += inner.fields
        own_selections = len(selections.selections) if selections else 0
        return _SelectionSize(depth, aliases, directives, fields, max(largest_level, own_selections, fields))

    def _measure_node(self, node: object, open_fragments: frozenset[str]) -> _SelectionSize:
        if isinstance(node, FragmentSpreadNode):
            return self._measure_fragment(node.name.value, open_fragments)
        inner = self.measure(getattr(node, "selection_set", None), open_fragments)
        if not isinstance(node, FieldNode):
            return inner
        inner = inner._replace(fields=1)
        if node.name.value.startswith("__"):
            return inner._replace(depth=1)
        return inner._replace(depth=inner.depth + 1, aliases=inner.aliases + bool(node.alias))

    def _measure_fragment(self, name: str, open_fragments: frozenset[str]) -> _SelectionSize:
        if name not in self._fragments:
            fragment = self._definitions.get(name)
            # Validation reports fragments that contain themselves or do not exist.
            if name in open_fragments or fragment is None:
                return _SelectionSize()
            self._fragments[name] = self.measure(fragment.selection_set, open_fragments | {name})
        return self._fragments[name]


def check_variables(variables: Mapping[str, Any] | None, limits: RequestLimits) -> GraphQLError | None:
    """Return an error if the variables exceed a limit. They are measured level by level, since recursion would fail on
    deeply nested values."""
    level: list[Any] = [variables] if variables else []
    container_types: set[type] = set()
    value_count = depth = 0
    while level:
        depth += 1
        if container_types == {dict}:  # The rows of a load.
            members = list(chain.from_iterable(map(dict.values, level)))
        else:
            members = list(chain.from_iterable(part.values() if isinstance(part, dict) else part for part in level))
        value_count += len(members)
        types = set(map(type, members))
        container_types = {type_ for type_ in types if issubclass(type_, dict | list)}
        for name, maximum, actual in (
            ("variable_depth", limits.variable_depth, depth),
            ("variable_values", limits.variable_values, value_count),
        ):
            if actual > maximum:
                message = f"the variables exceed `requests.{name}` ({maximum:,}); send less at once"
                return GraphQLError(message, extensions={"code": "LIMIT_EXCEEDED"})
        if not container_types:
            break
        level = members if types == container_types else [part for part in members if type(part) in container_types]
    return None


def find_repeated_variables(document: DocumentNode, operation: OperationDefinitionNode) -> dict[str, int]:
    """Return how often an operation and the fragments use each variable, if more than once."""
    counts = Counter[str]()

    class VariableCounter(Visitor):
        def enter_variable(self, node: VariableNode, *_: object) -> None:
            counts[node.name.value] += 1

    fragments = [node for node in document.definitions if isinstance(node, FragmentDefinitionNode)]
    for selections in (operation.selection_set, *(fragment.selection_set for fragment in fragments)):
        visit(selections, VariableCounter())
    return {name: count for name, count in counts.items() if count > 1}


def check_repeated_variables(
    variables: Mapping[str, Any], counts: Mapping[str, int], budget: WriteBudget
) -> GraphQLError | None:
    """Return an error if the uses of variables add up to more than a mutation may write. Each use would be converted
    and embedded before the committer could refuse it."""
    if sum(count * budget.measure(variables.get(name)) for name, count in counts.items()) <= budget.maximum:
        return None
    message = f"with all their uses, the variables exceed `limits.write_bytes` ({budget.maximum:,}); send less at once"
    return GraphQLError(message, extensions={"code": "LIMIT_EXCEEDED"})


def limit_message(limit: str, maximum: int) -> str:
    """Return the message for a document that exceeds a limit of `requests`."""
    return f"the document exceeds `requests.{limit}` ({maximum:,}); split it into several requests"
