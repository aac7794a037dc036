"""Compile the filters of the typed API, with the compiler and the operators of all other filters."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np
from strawberry import UNSET

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.batch import MAX_BATCH_ROWS
from engine.database.query.item_queries.conditions import ITEM
from engine.database.query.item_queries.filters import (
    RELATION,
    And,
    ComputedFilter,
    ExpressionFilter,
    Filter,
    Not,
    Or,
    OtherEndFilter,
    RelationQuantifier,
    combine_conditions,
)
from engine.database.query.item_queries.typed_nodes import (
    TypedNodes,
    find_kinds,
    label_condition,
    read_relation_property,
)
from engine.database.query.lazy_values import LazyGraph
from engine.database.read.read_view import ReadView
from engine.runtime.refusals import unwrap
from memql.binder.binder import bind_item_condition
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import LASTING
from memql.syntax import ast
from memql.types.comparison import and_
from memql.types.field_values import to_comparable
from server.graphql.app.classes import read_input
from server.graphql.app.comparisons import create_test, differs_from_memql
from server.graphql.app.inputs import ID
from server.graphql.app.memories import FILTERED_FIELDS, MEMORIES, count_memories
from server.graphql.app.scalars import to_operand, to_stored
from server.graphql.connections.filter_compiler import FilterCompiler, to_literal
from server.typedefs.computed import VALUE, compute_values, evaluate_condition
from server.typedefs.definitions import (
    ComputedField,
    FieldType,
    NodeType,
    PropertiesType,
    RelationField,
    TypeDefinitions,
)

_BUILT_IN_OPERANDS: Mapping[str, ast.Expression] = {
    ID: ast.Call("id", (ast.Name(ITEM),)),
    "_owner": ast.Property(ast.Name(ITEM), "owner"),
}


def _list_operands(where: Any) -> list[Any]:
    return [operand for operand in vars(where).values() if operand is not UNSET]


def _read_property(type_: PropertiesType, name: str, view: ReadView, versions: Numbers) -> Sequence[Any]:
    graph = LazyGraph(view, view.scope.valid_at or 0)
    if isinstance(type_, NodeType):
        return TypedNodes(graph, type_.label).read_property(name, versions).datums(graph)
    return read_relation_property(graph, name, versions).datums(graph)


def _count_relations(field: RelationField, target: NodeType, view: ReadView, versions: Numbers) -> list[int]:
    roots, places = np.unique(view.scope.columns.column("root")[versions], return_inverse=True)
    steps = view.expand(roots, field.direction, [field.relation_type])
    targets = TypedNodes(LazyGraph(view, view.scope.valid_at or 0), target.label)
    origins = steps.origins[targets.contains(view.scope.visible_versions(steps.ends))]
    counts: list[int] = np.bincount(np.searchsorted(roots, origins), minlength=len(roots))[places].tolist()
    return counts


class TypedFilterCompiler(FilterCompiler):
    """The compilation of one input. The methods raise `RefusedError` with all of its problems."""

    _NULL_HINT = "leave it out, or ask for `isNull`; for a missing relation, write `not: {field: {}}`"

    def __init__(self, types: TypeDefinitions, catalog: Catalog, max_conditions: int) -> None:
        super().__init__((), catalog)
        self._items = replace(self._items, bind=lambda condition: bind_item_condition(condition, ITEM, (), catalog))
        self._types, self._max_conditions = types, max_conditions
        self.reads_memories = False

    def compile_nodes(self, node: NodeType, where: Any) -> Filter:
        """Compile a filter for nodes that are known to be of the type."""
        return unwrap(self.finish(self._compile_type(node, where, "where", 0), self._max_conditions))

    def compile_steps(self, field: RelationField, where: Any) -> Filter:
        """Compile a filter for the relations of a field."""
        return unwrap(self.finish(self._compile_step(field, where, "where", 0), self._max_conditions))

    def compile_properties(self, type_: PropertiesType, where: Any, place: str) -> Filter:
        """Compile a filter for the properties of relations."""
        return unwrap(self.finish(self._compile_type(type_, where, place, 0), self._max_conditions))

    def _compile_type(self, type_: PropertiesType, where: Any, place: str, depth: int) -> Filter:
        return self._compile_all(where, place, depth, partial(self._compile_field, type_, where))

    def _compile_field(
        self, type_: PropertiesType, where: Any, python_name: str, value: Any, path: str, depth: int
    ) -> Iterator[Filter]:
        if python_name == MEMORIES:
            yield from self._compile_memories(value, path, depth)
            return
        name, is_node = where.__dataclass_fields__[python_name].graphql_name, isinstance(type_, NodeType)
        if relation := next((each for each in getattr(type_, "relations", ()) if each.name == name), None):
            yield from self._compile_relation(relation, value, path, depth)
            return
        if isinstance(type_, NodeType) and (computed := next((it for it in type_.computed if it.name == name), None)):
            yield self._compile_computed(type_, computed, value, path)
            return
        subject, variable = (self._items, ITEM) if is_node else (self._relations, RELATION)
        field = next((each for each in type_.properties if each.name == name), None)
        if field and differs_from_memql(field.type.name, _list_operands(value)):
            yield self._compile_comparisons(field.type, value, path, partial(_read_property, type_, field.property))
            return
        operand = ast.Property(ast.Name(variable), field.property) if field else _BUILT_IN_OPERANDS[name]
        scalar = FieldType(field.type.name if field else "String")
        conditions = self._compile_operators(
            subject, operand, value, path, lambda it: to_literal(to_stored(scalar, it))
        )
        yield from map(ExpressionFilter, conditions)

    def _compile_computed(self, node: NodeType, field: ComputedField, where: Any, place: str) -> Filter:
        def compute(view: ReadView, versions: Numbers) -> list[Any]:
            states = view.items(versions)
            defaults = {argument.name: argument.default for argument in field.arguments}
            values = compute_values(view, self._types, node, field, states, defaults)
            return [values[state.id] for state in states]

        if differs_from_memql(field.type.name, _list_operands(where)):
            return self._compile_comparisons(field.type, where, place, compute)

        subject = replace(self._items, bind=lambda condition: None)  # The schema has checked the types of the operands.
        conditions = self._compile_operators(
            subject, ast.Name(VALUE), where, place, lambda it: to_literal(to_stored(field.type, it))
        )
        condition = combine_conditions(list(conditions), "AND")
        return ComputedFilter(lambda view, versions: evaluate_condition(view, condition, compute(view, versions)))

    def _compile_comparisons(
        self, type_: FieldType, where: Any, place: str, read: Callable[[ReadView, Numbers], Sequence[Any]]
    ) -> Filter:
        """Compile conditions that MemQL can't evaluate. `read` returns the values of the field for some versions."""
        tests = []
        for name, value, _ in self._given_fields(where, place):
            self.conditions += len(value) if isinstance(value, list) else 1
            tests.append(create_test(name, value if isinstance(value, bool) else to_operand(type_, value)))

        def evaluate(view: ReadView, versions: Numbers) -> list[bool | None]:
            results: list[bool | None] = []
            for start in range(0, len(versions), MAX_BATCH_ROWS):
                view.check_deadline()
                for stored in read(view, versions[start : start + MAX_BATCH_ROWS]):
                    value = to_comparable(type_.name, stored)
                    results.append(and_([test(value) for test in tests]))
            return results

        return ComputedFilter(evaluate)

    def _compile_relation(self, field: RelationField, value: Any, path: str, depth: int) -> Iterator[Filter]:
        conditions = self._list_quantifiers(value, path) if field.type.is_list else [("some", value, path)]
        is_of_type = self._other_end(field, self._is_of_type(field))
        for quantifier, where, place in conditions:
            if quantifier == "count":
                count = partial(_count_relations, field, self._types.nodes[field.type.name])
                yield self._compile_comparisons(FieldType("Int"), where, place, count)
                continue
            step = self._compile_step(field, where, place, depth + 1)
            # The test of the type comes first, so that no condition is evaluated for a node of another one.
            step = Or((Not(is_of_type), step)) if quantifier == "every" else And((is_of_type, step))
            yield RelationQuantifier(quantifier, field.direction, (field.relation_type,), step)  # type: ignore[arg-type]

    def _list_quantifiers(self, value: Any, path: str) -> Iterable[tuple[str, Any, str]]:
        if not read_input(value):
            hint = "give `some`, `every`, `none` or `count`"
            self._add_problem("MISSING", "the filter of relations is empty", path, hint)
        return self._given_fields(value, path)

    def _compile_memories(self, value: Any, path: str, depth: int) -> Iterator[Filter]:
        self.reads_memories = True
        is_memory = OtherEndFilter(ExpressionFilter(label_condition("Memory")), ("Memory",))
        for quantifier, where, place in self._list_quantifiers(value, path):
            if quantifier == "count":
                yield self._compile_comparisons(FieldType("Int"), where, place, count_memories)
                continue
            matches = OtherEndFilter(
                self._compile_all(where, place, depth + 1, self._compile_memory_field), ("Memory",)
            )
            step = Or((Not(is_memory), matches)) if quantifier == "every" else And((is_memory, matches))
            yield RelationQuantifier(quantifier, "in", ("MENTIONS",), step)  # type: ignore[arg-type]

    def _compile_memory_field(self, name: str, value: Any, path: str, depth: int) -> Iterator[Filter]:
        _, scalar, _ = FILTERED_FIELDS[name]
        operand = ast.Property(ast.Name(ITEM), name)
        conditions = self._compile_operators(
            self._items, operand, value, path, lambda given: to_literal(to_stored(FieldType(scalar), given))
        )
        return map(ExpressionFilter, conditions)

    def _is_of_type(self, field: RelationField) -> Filter:
        conditions = [label_condition(self._types.nodes[field.type.name].label)]
        if field.relation_type in LASTING:  # Such a relation also leads to deleted nodes.
            conditions.append(ast.Unary("IS NULL", ast.Call("retired_at", (ast.Name(ITEM),))))
        return And(tuple(map(ExpressionFilter, conditions)))

    def _compile_step(self, field: RelationField, where: Any, place: str, depth: int) -> Filter:
        node, properties = self._types.nodes[field.type.name], self._types.find_properties(field)
        if properties is None:
            return self._other_end(field, self._compile_type(node, where, place, depth))

        def compile_part(_: str, value: Any, path: str, depth: int) -> Iterator[Filter]:
            if path.endswith(".node"):
                yield self._other_end(field, self._compile_type(node, value, path, depth + 1))
            else:
                yield self._compile_type(properties, value, path, depth + 1)

        return self._compile_all(where, place, depth, compile_part)

    def _other_end(self, field: RelationField, node_filter: Filter) -> Filter:
        return OtherEndFilter(node_filter, find_kinds(self._catalog, self._types.nodes[field.type.name].label))
