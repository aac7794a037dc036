"""The rows of the lists of one level, as arrays: find them, follow their relations, sort them and read their values."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import Any, NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import Column, Floats, Values
from engine.database.query.columns.row_comparison import sort_rows
from engine.database.query.item_queries.filters import Filter, filter_steps
from engine.database.query.item_queries.typed_nodes import TypedNodes, read_relation_property
from engine.database.query.lazy_values import LazyGraph
from engine.database.read.read_view import ReadView
from engine.database.search.node_search import search_nodes
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.errors import conflict, invalid
from memql.types.comparison import is_equal
from memql.types.field_values import to_comparable
from server.config.request_limits import RequestLimits
from server.graphql.app.filters import TypedFilterCompiler
from server.graphql.app.inputs import ID
from server.graphql.app.memories import count_memories
from server.graphql.app.objects import ApiClasses, FieldPath
from server.graphql.app.parameters import build_parameters, name_arguments
from server.graphql.app.scalars import to_stored
from server.graphql.connections.filter_compiler import request_limit_refusal
from server.graphql.types.order_inputs import Nulls, SortDirection
from server.typedefs.computed import compute_values
from server.typedefs.definitions import TIMES, ComputedField, NodeType, PropertiesType, RelationField


class ListType(NamedTuple):
    """The type of the nodes of a list, and that of the relations which lead to them."""

    node: NodeType
    properties: PropertiesType | None = None


@dataclass(frozen=True, slots=True)
class Rows:
    """The rows of several lists. Each has the index of its list, ascending, and the version of its node. In the lists
    of a field, it has the version of its relation too."""

    lists: Numbers
    versions: Numbers
    relations: Numbers | None = None

    def take(self, selection: Numbers | Mask) -> Rows:
        relations = None if self.relations is None else self.relations[selection]
        return Rows(self.lists[selection], self.versions[selection], relations)

    def keep_first(self) -> Rows:
        """Return the first row of each list."""
        return self.take(np.unique(self.lists, return_index=True)[1])


class RowReader:
    """Reads the rows of one view. The methods raise `RefusedError` or `EvaluationError`, as operators do."""

    def __init__(self, api: ApiClasses, view: ReadView, limits: RequestLimits) -> None:
        self.api, self.limits = api, limits
        self.view = replace(view, catalog=view.own_catalog)
        self.graph = LazyGraph(self.view, view.scope.valid_at or 0)
        self.nodes_of = cache(lambda node: TypedNodes(self.graph, node.label))
        self._roots = view.scope.columns.column("root")

    def compile_filter(self, node: NodeType, where: Any) -> Filter:
        return self._create_compiler().compile_nodes(node, where)

    def _create_compiler(self) -> TypedFilterCompiler:
        return TypedFilterCompiler(self.api.types, self.view.catalog, self.limits.conditions)

    def find_all(self, node: NodeType, where: Any, search: str | None, min_relevance: float | None) -> Rows:
        """Return the one list of the nodes that match: best first for a search, else in the order of creation."""
        mask = self.nodes_of(node).find_all(where and self.compile_filter(node, where))
        versions = search_nodes(self.view, mask, search or "", min_relevance)
        return Rows(np.zeros(len(versions), np.int64), versions)

    def find_by_key(
        self, node: NodeType, keys: Mapping[str, Any], place: str, owner: str | None = None
    ) -> ItemState | None:
        """Return the node with a key. Each owner has their own keys, so the caller's node comes before that of the
        organization, and that before those of the others whom the caller sees. With an `owner`, a key names only that
        one's node or the organization's."""
        if len(keys) != 1:
            names = ", ".join(f"`{name}`" for name in (*(each.name for each in node.keys), ID))
            raise RefusedError(
                invalid("INVALID_VALUE", f"one key names a `{node.name}`", place, f"give one of {names}")
            )
        ((name, value),) = keys.items()
        if name == ID:
            state = self.view.item(value) if value.isascii() else None
            return state if state and self.nodes_of(node).contains(np.array([state.dense]))[0] else None
        field = next(each for each in node.keys if each.name == name)
        stored = to_stored(field.type, value)
        states = self.nodes_of(node).find_by_key(field.property, field.type.name, stored)
        own = [each for each in states if each.owner == (owner or self.view.scope.principal.id)]
        shared = [each for each in states if each.domain == "organization"]
        states = own or shared or ([] if owner else states)
        if len({state.owner for state in states}) == 1:
            # The stored nodes of one owner may have a key twice, in different forms.
            states = [state for state in states if is_equal(state.properties.get(field.property), stored)] or states
        if len(states) > 1:
            message = f"several owners have a `{node.name}` with this `{name}`"
            raise RefusedError(conflict("AMBIGUOUS", message, place, f"name it by `{ID}`, or act for its owner"))
        return states[0] if states else None

    def find_versions(self, node: NodeType, roots: Iterable[int]) -> dict[int, int]:
        """Return the versions of those of these nodes that are visible and of the type, by root."""
        versions = self.view.scope.visible_versions(np.fromiter(roots, np.int64))
        versions = versions[self.nodes_of(node).contains(versions)] if len(versions) else versions
        return dict(zip(self._roots[versions].tolist(), versions.tolist(), strict=True))

    def follow(self, field: RelationField, versions: Numbers, where: Any = None) -> Rows:
        """Return a list for each of these distinct nodes, with its relations in the order of their creation."""
        view, roots = self.view, self._roots[versions]
        steps = view.expand(roots, field.direction, [field.relation_type])
        ends = view.scope.visible_versions(steps.ends)
        is_match = self.nodes_of(self.api.types.nodes[field.type.name]).contains(ends)
        if where is not None:
            condition = self._create_compiler().compile_steps(field, where)
            is_match[is_match] = filter_steps(view, condition, steps.take(is_match))
        by_root = np.argsort(roots)
        rows = Rows(by_root[np.searchsorted(roots[by_root], steps.origins)], ends, steps.rows).take(is_match)
        return rows.take(np.lexsort((view.adjacency.column("root")[rows.relations], rows.lists)))

    def follow_back(self, node: NodeType, field: RelationField, roots: Sequence[int]) -> Numbers:
        """Return the distinct versions of the nodes whose relations in a field lead to one of these."""
        steps = self.view.expand(roots, "in" if field.direction == "out" else "out", [field.relation_type])
        versions = np.unique(self.view.scope.visible_versions(steps.ends))
        matches: Numbers = versions[self.nodes_of(node).contains(versions)]
        return matches

    def match_relations(self, field: RelationField, state: ItemState, where: Any, place: str) -> set[str]:
        """Return the IDs of a node's relations in a field whose properties match a filter."""
        properties = self.api.types.find_properties(field)
        assert properties
        condition = self._create_compiler().compile_properties(properties, where, place)
        steps = self.view.expand([state.root], field.direction, [field.relation_type])
        target = self.nodes_of(self.api.types.nodes[field.type.name])
        steps = steps.take(target.contains(self.view.scope.visible_versions(steps.ends)))
        return {relation.id for relation in self.view.relations(steps.rows[filter_steps(self.view, condition, steps)])}

    def sort(self, type_: ListType, rows: Rows, orders: Sequence[Any]) -> Rows:
        """Return the rows with each list sorted."""
        if len(orders) > self.limits.orders:
            raise RefusedError(request_limit_refusal("orders", self.limits.orders, len(orders), "orderBy"))
        if not orders or not len(rows.lists):
            return rows
        paths = self.api.find_paths(*type_)
        order = sort_rows(
            [self.read_keys(type_.node, rows, paths[each.field.value]) for each in orders],
            [each.direction is SortDirection.DESC for each in orders], self.graph, None,
            [each.nulls is Nulls.LAST for each in orders],
        )  # fmt: skip
        return rows.take(order[np.argsort(rows.lists[order], kind="stable")])

    def read_keys(self, node: NodeType, rows: Rows, path: FieldPath) -> Column:
        """Return what each row is sorted and grouped by."""
        column = self.read_column(node, rows, path)
        scalar = path.scalar
        if scalar not in (*TIMES, "ID", "Float") or (scalar == "Float" and isinstance(column, Floats)):
            return column

        keys = [to_comparable(scalar, value) for value in column.datums(self.graph)]
        if scalar not in TIMES:
            return Values(keys)
        # Nanoseconds need more than 64 bits, and their ranks don't.
        ranks = {key: rank for rank, key in enumerate(sorted({key for key in keys if type(key) is int}))}
        return Values([ranks[key] if type(key) is int else None for key in keys])

    def read_column(self, node: NodeType, rows: Rows, path: FieldPath) -> Column:
        """Return a value for each row."""
        field, versions = path.field, rows.versions
        if path.counts_memories:
            return Values(count_memories(self.view, versions))
        if path.through:
            distinct, places = np.unique(versions, return_inverse=True)
            related = self.follow(path.through, distinct)
            if field is None:
                return Values(np.bincount(related.lists, minlength=len(distinct))[places].tolist())
            ends, first = np.zeros_like(distinct), related.keep_first()
            ends[first.lists] = first.versions
            node, versions = self.api.types.nodes[path.through.type.name], ends[places]
        if isinstance(field, ComputedField):
            states = self.view.items(np.unique(versions[versions > 0]))
            values = dict(zip((each.dense for each in states), self.compute(node, field, states, {}), strict=True))
            return Values([values.get(each) for each in versions.tolist()])
        assert field
        if path.is_of_relation and rows.relations is not None:
            return read_relation_property(self.graph, field.property, rows.relations)
        return self.nodes_of(node).read_property(field.property, versions)

    def compute(
        self, node: NodeType, field: ComputedField, states: Sequence[ItemState], arguments: Mapping[str, Any]
    ) -> list[Any]:
        """Return the value of a computed field for each node, with the `arguments` of the operation."""
        parameters = build_parameters(self.api.types, field, name_arguments(field, arguments))
        values = compute_values(self.view, self.api.types, node, field, states, parameters)
        return [values[state.id] for state in states]
