"""Compute the cost of an operation from its document and variables, before it runs.

The schema declares the costs of its fields with `@cost`. A document is converted once to a tree of costs, and the total
is cached for each set of the variable values that it depends on. Each fragment is summed once, so that nested fragments
cost no more time than their text.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import strawberry
from cachetools import FIFOCache
from graphql import (
    BooleanValueNode,
    DocumentNode,
    FieldNode,
    FragmentDefinitionNode,
    FragmentSpreadNode,
    GraphQLField,
    GraphQLInterfaceType,
    GraphQLNamedType,
    GraphQLObjectType,
    GraphQLSchema,
    InlineFragmentNode,
    IntValueNode,
    ListValueNode,
    NullValueNode,
    ObjectValueNode,
    OperationDefinitionNode,
    SelectionNode,
    SelectionSetNode,
    Undefined,
    ValueNode,
    VariableNode,
    get_named_type,
    is_leaf_type,
    is_list_type,
    is_non_null_type,
)
from strawberry.schema_directive import Location

ASSUMED_LIST_SIZE = 10
"""Assumed length of a list without a declared cost."""
ASSUMED_PAGE_SIZE = 20
"""Assumed length of a page that is requested without `first` or `last`."""
INTROSPECTION_COST = 2_500
"""Cost of an introspection field: the schema has some ten thousand fields, whatever the tenant holds."""
MAX_COST = 2**53 - 1
"""Higher costs are reported as this one, the largest integer that every JSON parser reads exactly."""
MAX_CACHED_TOTALS = 64
"""Totals that are cached for one operation: clients page with few different lengths."""


@strawberry.schema_directive(
    locations=[Location.FIELD_DEFINITION],
    name="cost",
    description="The cost of a field: `weight`, plus 1 and the cost of the nested fields for each of its items. The "
    "number of items is the largest value of the arguments named in `multipliers` (a number or the length of a list; a "
    "dot leads into an input), or `assumedSize` if none is given. Without this directive an object costs 1, a list has "
    "10 items, and a leaf costs nothing unless it has an alias.",
)
class Cost:
    weight: int
    multipliers: list[str] | None = None
    assumed_size: int | None = None


Slot = tuple[str, tuple[str, ...]]
"""A variable, and the path into its value."""
Values = tuple[int | None, ...]
"""The values of an operation's slots: a number, the length of a list, or 0 and 1 for a boolean; None if absent."""


@dataclass(slots=True)
class _CostEntry:
    """One field or fragment of a selection."""

    name: str
    weight: int
    fixed_count: int = 1
    count_slots: tuple[tuple[int, int | None], ...] = ()
    """Slots that hold the number of items, each with the number that applies where the slot is empty."""
    assumed_size: int = 0
    item_cost: int = 0
    children: Sequence[_CostEntry] = ()
    conditions: tuple[tuple[int, bool], ...] = ()
    """Slots with the boolean that each must hold for this entry to count."""

    def count(self, values: Values) -> int:
        if not self.count_slots:
            return self.fixed_count
        counts = [self.fixed_count] if self.fixed_count >= 0 else []
        for slot, default in self.count_slots:
            count = values[slot] if values[slot] is not None else default
            if count is not None:
                counts.append(max(count, 0))
        return max(counts, default=self.assumed_size)


class MostExpensiveField(NamedTuple):
    """The field that causes most of a cost: its path, and its cost with all nested fields."""

    path: str
    cost: int


@dataclass(slots=True)
class OperationCost:
    """The cost of one operation as a function of its variables."""

    slots: list[Slot]
    defaults: Mapping[str, ValueNode]
    entries: Sequence[_CostEntry]
    _totals: FIFOCache[Values, int] = field(default_factory=lambda: FIFOCache(MAX_CACHED_TOTALS))

    def total(self, variables: Mapping[str, Any] | None) -> int:
        """Return the cost of the operation with these variables."""
        values = self._values(variables or {}) if self.slots else ()
        total = self._totals.get(values)
        if total is None:
            total = self._totals[values] = min(_total_cost(self.entries, values, {}), MAX_COST)
        return total

    def most_expensive_field(self, variables: Mapping[str, Any] | None) -> MostExpensiveField:
        """Return the deepest field that still causes more than half of the total cost."""
        values = self._values(variables or {})
        total = _total_cost(self.entries, values, {})
        path: list[str] = []
        entries, field_cost, factor = self.entries, total, 1
        while entries:
            sums = [(_total_cost([entry], values, {}) * factor, n) for n, entry in enumerate(entries)]
            largest, n = max(sums, key=lambda pair: pair[0])
            if path and largest * 2 <= total:
                break
            entry, field_cost = entries[n], largest
            if entry.name:
                path.append(entry.name)
            factor *= entry.count(values)
            entries = entry.children
        return MostExpensiveField(".".join(path), min(field_cost, MAX_COST))

    def _values(self, variables: Mapping[str, Any]) -> Values:
        return tuple(self._value(name, path, variables) for name, path in self.slots)

    def _value(self, name: str, path: Sequence[str], variables: Mapping[str, Any]) -> int | None:
        if name in variables:
            return _size(variables[name], path)
        default = self.defaults.get(name)
        size = _literal_size(default, path) if default else None
        return size if isinstance(size, int) else None


def operation_cost(
    schema: GraphQLSchema, document: DocumentNode, operation: OperationDefinitionNode
) -> OperationCost | None:
    """Return the cost of one operation; None if the schema has no operations of its type."""
    root = schema.get_root_type(operation.operation)
    if root is None:
        return None
    fragments = {node.name.value: node for node in document.definitions if isinstance(node, FragmentDefinitionNode)}
    compiler = _CostCompiler(schema, fragments)
    entries = compiler.entries(operation.selection_set, root)
    defaults = {
        definition.variable.name.value: definition.default_value
        for definition in operation.variable_definitions or ()
        if definition.default_value
    }
    return OperationCost(list(compiler.slots), defaults, entries)


class _CostCompiler:
    """A converter from the selections of one document to cost entries. The document is valid, so no fragment contains
    itself."""

    def __init__(self, schema: GraphQLSchema, fragments: Mapping[str, FragmentDefinitionNode]) -> None:
        self._schema = schema
        self._fragments = fragments
        self._fragment_entries: dict[str, Sequence[_CostEntry]] = {}
        self.slots: dict[Slot, int] = {}

    def entries(self, selection: SelectionSetNode | None, parent_type: GraphQLNamedType | None) -> Sequence[_CostEntry]:
        return [
            entry for node in (selection.selections if selection else ()) for entry in self._convert(node, parent_type)
        ]

    def _convert(self, node: SelectionNode, parent_type: GraphQLNamedType | None) -> Iterator[_CostEntry]:
        conditions = tuple(self._conditions(node))
        if None in conditions:
            return
        match node:
            case FieldNode():
                entry = self._field(node, parent_type)
            case FragmentSpreadNode(name=name):
                entry = _CostEntry("", 0, children=self._fragment(name.value))
            case InlineFragmentNode(type_condition=condition, selection_set=selection):
                fragment_type = self._schema.get_type(condition.name.value) if condition else parent_type
                entry = _CostEntry("", 0, children=self.entries(selection, fragment_type))
            case _:
                return
        entry.conditions = tuple(each for each in conditions if each)
        yield entry

    def _fragment(self, name: str) -> Sequence[_CostEntry]:
        if name not in self._fragment_entries:
            fragment = self._fragments[name]
            fragment_type = self._schema.get_type(fragment.type_condition.name.value)
            self._fragment_entries[name] = self.entries(fragment.selection_set, fragment_type)
        return self._fragment_entries[name]

    def _field(self, node: FieldNode, parent_type: GraphQLNamedType | None) -> _CostEntry:
        name = node.name.value
        label = f"{node.alias.value}: {name}" if node.alias else name
        if name.startswith("__"):
            return _CostEntry(label, 0 if name == "__typename" else INTROSPECTION_COST)
        assert isinstance(parent_type, GraphQLObjectType | GraphQLInterfaceType), "the document is valid"
        definition = parent_type.fields[name]
        cost, children = cost_of(definition), self.entries(node.selection_set, get_named_type(definition.type))
        if cost is None:
            if is_leaf_type(get_named_type(definition.type)):
                return _CostEntry(label, 1 if node.alias else 0)
            cost = _default_cost(definition)
        if not cost.multipliers and not cost.assumed_size:
            return _CostEntry(label, cost.weight, children=children)
        assumed_size = cost.assumed_size or ASSUMED_LIST_SIZE
        fixed_count, slots = self._counts(node, definition, cost.multipliers or ())
        if not slots:
            fixed_count = assumed_size if fixed_count < 0 else fixed_count
        return _CostEntry(label, cost.weight, fixed_count, slots, assumed_size, 1, children)

    def _counts(
        self, node: FieldNode, definition: GraphQLField, multipliers: Sequence[str]
    ) -> tuple[int, tuple[tuple[int, int | None], ...]]:
        """Return the largest count that the document itself states (-1 if none), and the slots that may hold a larger
        one."""
        arguments = {each.name.value: each.value for each in node.arguments or ()}
        fixed_count, slots = -1, []
        for multiplier in multipliers:
            name, *path = multiplier.split(".")
            default = definition.args[name].default_value if name in definition.args else Undefined
            default_size = _size(default, path)
            size = _literal_size(arguments[name], path) if name in arguments else None
            if isinstance(size, tuple):
                slots.append((self._slot(size), default_size))
            elif size is not None or default_size is not None:
                fixed_count = max(fixed_count, size if size is not None else default_size or 0, 0)
        return fixed_count, tuple(slots)

    def _conditions(self, node: SelectionNode) -> Iterator[tuple[int, bool] | None]:
        """Yield the slots that decide whether the node is included, or None if the document itself excludes it."""
        for directive in node.directives or ():
            if directive.name.value in ("skip", "include") and directive.arguments:
                expected_value = directive.name.value == "include"
                match directive.arguments[0].value:
                    case VariableNode(name=name):
                        yield self._slot((name.value, ())), expected_value
                    case BooleanValueNode(value=value) if value is not expected_value:
                        yield None

    def _slot(self, slot: Slot) -> int:
        return self.slots.setdefault(slot, len(self.slots))


def declare_costs(schema: GraphQLSchema) -> None:
    """Add the costs that follow from a field's type to all pages that declare none. Connections count their rows, so
    their own fields cost nothing."""
    for type_ in schema.type_map.values():
        if not isinstance(type_, GraphQLObjectType | GraphQLInterfaceType) or type_.name.startswith("__"):
            continue
        for name, definition in type_.fields.items():
            cost = _page_cost(type_.name, name, definition)
            strawberry_field = definition.extensions.get("strawberry-definition")
            if cost and strawberry_field and cost_of(definition) is None:
                strawberry_field.directives = [*strawberry_field.directives, cost]


def _page_cost(type_name: str, name: str, definition: GraphQLField) -> Cost | None:
    free_fields = {"Connection": ("edges", "nodes", "pageInfo"), "Edge": ("node",)}
    if any(type_name.endswith(holder) and name in names for holder, names in free_fields.items()):
        return Cost(weight=0)
    if (
        type_name.endswith("Payload")
        and _is_list(definition.type)
        and not is_leaf_type(get_named_type(definition.type))
    ):
        return Cost(weight=0)
    page_arguments: list[str] = [each for each in ("first", "last") if each in definition.args]
    if not page_arguments or is_leaf_type(get_named_type(definition.type)):
        return None
    return Cost(weight=2, multipliers=page_arguments, assumed_size=ASSUMED_PAGE_SIZE)


def _is_list(type_: object) -> bool:
    return is_list_type(type_.of_type if is_non_null_type(type_) else type_)


def cost_of(definition: GraphQLField) -> Cost | None:
    """Return the `@cost` of a field; None if it declares none."""
    strawberry_field = definition.extensions.get("strawberry-definition")
    return next((each for each in getattr(strawberry_field, "directives", ()) if isinstance(each, Cost)), None)


def _total_cost(entries: Sequence[_CostEntry], values: Values, fragment_costs: dict[int, int]) -> int:
    total = 0
    for entry in entries:
        if any(bool(values[slot]) is not expected_value for slot, expected_value in entry.conditions):
            continue
        children_cost = 0
        if entry.children:
            # All spreads of a fragment share the same list of entries.
            cached_cost = fragment_costs.get(id(entry.children))
            children_cost = fragment_costs[id(entry.children)] = (
                _total_cost(entry.children, values, fragment_costs) if cached_cost is None else cached_cost
            )
        total += entry.weight + entry.count(values) * (entry.item_cost + children_cost)
    return total


def _size(value: object, path: Sequence[str]) -> int | None:
    """Return the count that a value stands for: a number itself, the length of a list, 1 for a single object; None if
    absent."""
    for name in path:
        value = value.get(name) if isinstance(value, dict) else getattr(value, name, None)
    match value:
        case int():
            return int(value)
        case list() | tuple():
            return len(value)
        case dict():
            return 1
        case _:
            return None


def _literal_size(node: ValueNode, path: Sequence[str]) -> int | Slot | None:
    """Return the same for a value in a document; its slot if a variable holds it."""
    match node:
        case VariableNode(name=name):
            return name.value, tuple(path)
        case ObjectValueNode(fields=fields):
            if not path:
                return 1
            member = next((each.value for each in fields if each.name.value == path[0]), None)
            return _literal_size(member, path[1:]) if member else None
        case IntValueNode(value=value):
            # Validation rejects an integer that does not fit into an Int; don't parse it here.
            return int(value) if len(value) < 12 else None
        case ListValueNode(values=values):
            return len(values)
        case BooleanValueNode(value=value):
            return int(value)
        case NullValueNode():
            return None
        case _:
            return None if path else 1


def _default_cost(definition: GraphQLField) -> Cost:
    """Return the cost of a field that has nested fields and declares no cost."""
    return Cost(weight=0, assumed_size=ASSUMED_LIST_SIZE) if _is_list(definition.type) else Cost(weight=1)
