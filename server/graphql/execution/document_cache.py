"""Cache what follows from a document for as long as the document exists, with a bound on the number of operations.

A document is identified by its node in memory: the cache of parsed documents returns the same node for the same text.
"""

import weakref
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from types import NoneType
from typing import Any

from graphql import (
    FragmentDefinitionNode,
    FragmentSpreadNode,
    GraphQLSchema,
    Node,
    OperationDefinitionNode,
    SelectionSetNode,
    VariableNode,
)

MAX_VARIANTS = 16
"""Variants that are cached for one operation, by the values of its conditions (`@skip`, `@include`). Clients use few of
them, an attacker could use 2^n."""

MAX_VALUES = 16
"""Values of one field's variables for which a result is cached. The latest are kept, since every page has its own
cursor."""

MAX_VALUE_LENGTH = 200
"""Characters of a variable's value for which a result is cached: enough for a cursor, an id or a name."""


class OperationCache(dict[Hashable, Any]):
    """Results for the parts of one operation, by their location in it. None is cached where there is no result."""


class VariableCache[T]:
    """A cache of results that depend on the values of some variables."""

    def __init__(self, names: Iterable[str]) -> None:
        self._names = tuple(sorted(names))
        self._results: dict[tuple[object, ...], T] = {}

    def get_or_create(self, variables: Mapping[str, Any], create: Callable[[], T]) -> T:
        """Return the result for these variables; call `create` if it is not cached."""
        values: list[object] = []
        for name in self._names:
            value = variables.get(name, _NO_VALUE)
            type_ = type(value)
            if type_ not in _CACHEABLE_TYPES or (type_ is str and len(value) > MAX_VALUE_LENGTH):
                return create()
            values += (type_, value)  # with its type, since 1 equals True
        key = tuple(values)
        result = self._results.pop(key, _NO_VALUE)
        if isinstance(result, _Absent):
            result = create()
        self._results[key] = result
        if len(self._results) > MAX_VALUES:
            del self._results[next(iter(self._results))]
        return result


class _Absent:
    """Stands for a variable without a value."""


_NO_VALUE = _Absent()
_CACHEABLE_TYPES = frozenset({str, int, bool, NoneType, _Absent})


class DocumentCache:
    """The caches of the operations that were executed last."""

    def __init__(self, max_operations: int) -> None:
        self._max_operations = max_operations
        self._operations: dict[int, _OperationEntry] = {}

    def __len__(self) -> int:
        return len(self._operations)

    def operation_cache(
        self,
        schema: GraphQLSchema,
        operation: OperationDefinitionNode,
        fragments: dict[str, FragmentDefinitionNode],
        variables: dict[str, Any],
    ) -> OperationCache | None:
        """Return the cache of an operation for the conditions that these variables select; None if the operation has
        too many variants."""
        node_id = id(operation)
        entry = self._operations.pop(node_id, None)
        if entry is None or not entry.is_valid(schema, operation, fragments):
            entry = _OperationEntry(schema, operation, fragments, self._remove)
        self._operations[node_id] = entry
        while len(self._operations) > self._max_operations:
            self._operations.pop(next(iter(self._operations)), None)
        return entry.variant(variables)

    def _remove(self, reference: weakref.ref[OperationDefinitionNode]) -> None:
        for node_id, entry in list(self._operations.items()):
            if entry.operation is reference:
                self._operations.pop(node_id, None)


class _OperationEntry:
    def __init__(
        self,
        schema: GraphQLSchema,
        operation: OperationDefinitionNode,
        fragments: dict[str, FragmentDefinitionNode],
        on_delete: Any,
    ) -> None:
        self.operation = weakref.ref(operation, on_delete)
        self._schema = schema
        self._fragments = tuple(fragments.values())
        selections = (operation.selection_set, *(each.selection_set for each in self._fragments))
        self._conditions = sorted({name for selection in selections for name in _conditions(selection)})
        self._variants: dict[tuple[object, ...], OperationCache] = {}

    def is_valid(
        self, schema: GraphQLSchema, operation: OperationDefinitionNode, fragments: dict[str, FragmentDefinitionNode]
    ) -> bool:
        """Whether the entry belongs to this operation with these fragments."""
        has_same_parts = (
            self.operation() is operation and self._schema is schema and len(fragments) == len(self._fragments)
        )
        return has_same_parts and all(a is b for a, b in zip(self._fragments, fragments.values(), strict=True))

    def variant(self, variables: dict[str, Any]) -> OperationCache | None:
        values = tuple(variables.get(name) for name in self._conditions)
        cache = self._variants.get(values)
        if cache is None and len(self._variants) < MAX_VARIANTS:
            cache = self._variants[values] = OperationCache()
        return cache


def _conditions(selection: SelectionSetNode | None) -> Iterator[str]:
    """Yield the variables that decide which parts of a selection are included."""
    for node in selection.selections if selection else ():
        yield from _variable_names(
            argument.value for each in node.directives or () for argument in each.arguments or ()
        )
        yield from _conditions(getattr(node, "selection_set", None))


def _variable_names(values: Iterable[object]) -> Iterator[str]:
    return (value.name.value for value in values if isinstance(value, VariableNode))


def variables_in(nodes: Sequence[Node], fragments: Mapping[str, FragmentDefinitionNode]) -> set[str]:
    """Return the names of the variables that these nodes use, also in the fragments that they spread."""
    names: set[str] = set()
    pending, visited_fragments = list(nodes), set[str]()
    while pending:
        node = pending.pop()
        if isinstance(node, VariableNode):
            names.add(node.name.value)
        elif isinstance(node, FragmentSpreadNode) and node.name.value not in visited_fragments:
            visited_fragments.add(node.name.value)
            pending.append(fragments[node.name.value])
        for key in node.keys:
            member = getattr(node, key, None)
            pending += (
                each for each in (member if isinstance(member, list | tuple) else (member,)) if isinstance(each, Node)
            )
    return names
