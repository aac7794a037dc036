"""Read the nodes of a type, and the properties of many nodes or relations as columns, with MemQL's own operators.

The view's catalog must have the names of the type: see `ReadView.own_catalog`.
"""

from functools import cached_property

import numpy as np

from engine.database.projections.columns.properties import MAX_EXACT_INTEGER
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import Batch, Column, Nodes, Relations
from engine.database.query.execution import QueryExecution
from engine.database.query.item_queries.conditions import ITEM
from engine.database.query.item_queries.filters import RELATION, Filter, filter_items
from engine.database.query.key_lookup import find_by_values
from engine.database.query.lazy_values import LazyGraph, as_node
from engine.model.state import ItemState
from engine.runtime.refusals import unwrap
from memql.binder.binder import ItemExpressions, bind_item_expressions, bind_relation_expressions
from memql.catalog.catalog import Catalog
from memql.syntax import ast
from memql.types.comparison import is_equal
from memql.types.field_values import to_comparable
from memql.types.graph_values import Datum, entity_property
from memql.types.plain_nodes import PLAIN_KIND


def find_kinds(catalog: Catalog, label: str) -> tuple[str, ...]:
    """Return the kinds of the nodes that may be of the type with this label."""
    own_kinds = (PLAIN_KIND, *(name for name, kind in catalog.kinds.items() if kind.is_declared))
    kinds = catalog.kinds_with_labels((label,)) or {*own_kinds, label}
    return tuple(sorted(filter(catalog.is_own_kind, kinds)))


def label_condition(label: str) -> ast.Expression:
    return ast.LabelTest(ast.Name(ITEM), ast.Label(label))


class TypedNodes:
    """The nodes with a label in a view. The methods raise `RefusedError` or `EvaluationError`, as operators do."""

    def __init__(self, graph: LazyGraph, label: str) -> None:
        self._graph, self._view, self._label = graph, graph.view, label
        self.kinds = find_kinds(graph.view.catalog, label)

    def find_all(self, condition: Filter | None = None) -> Mask:
        """Return the mask of the visible ones that meet the condition, which is tested for no other nodes."""
        scope = self._view.scope
        versions = scope.list_versions(scope.visible_of_kinds(*self.kinds))
        return self.select(versions, condition)

    def select(self, versions: Numbers, condition: Filter | None = None) -> Mask:
        """Return the mask of those of these versions that are of the type, and meet the condition."""
        mask = np.zeros(self._view.scope.count, np.bool_)
        mask[versions[self.contains(versions)]] = True
        return mask if condition is None else filter_items(self._view, self.kinds, condition, mask)

    def contains(self, versions: Numbers) -> Mask:
        """Return which of these versions are of the type. 0 is none."""
        columns = self._view.scope.columns
        is_member: Mask = (versions > 0) & ~columns.column("erased")[versions]
        is_member &= columns.are_of_kinds(versions, self.kinds)
        has_label = _evaluate(self._graph, self._label_test, Nodes(versions[is_member]))
        is_member[is_member] = np.array(has_label.datums(self._graph), np.bool_)
        return is_member

    @cached_property
    def _label_test(self) -> ItemExpressions:
        return unwrap(bind_item_expressions([label_condition(self._label)], ITEM, (), self._view.catalog))

    def find_by_key(self, name: str, scalar: str, value: Datum) -> list[ItemState]:
        """Return the visible ones that have this value of a scalar in a property, in any form."""
        view = self._view
        (versions,) = find_by_values(view, frozenset(self.kinds), (name,), [[value]], view.check_deadline)
        if type(value) is float and abs(value) >= MAX_EXACT_INTEGER:  # The index has the integers before rounding.
            versions = np.flatnonzero(self.find_all()).tolist()
        states = (state for state in view.items(versions) if self._label in (state.kind, *state.labels))
        key = to_comparable(scalar, value)
        return [
            state for state in states if is_equal(to_comparable(scalar, entity_property(as_node(state), name)), key)
        ]

    def read_property(self, name: str, versions: Numbers) -> Column:
        """Return the values of a property. That of the version 0 is null."""
        bound = unwrap(bind_item_expressions([ast.Property(ast.Name(ITEM), name)], ITEM, (), self._view.catalog))
        return _evaluate(self._graph, bound, Nodes(versions))


def read_relation_property(graph: LazyGraph, name: str, rows: Numbers) -> Column:
    expression = ast.Property(ast.Name(RELATION), name)
    bound = unwrap(bind_relation_expressions([expression], RELATION, graph.view.catalog))
    return _evaluate(graph, bound, Relations(rows))


def _evaluate(graph: LazyGraph, bound: ItemExpressions, column: Nodes | Relations) -> Column:
    execution = QueryExecution(graph.view, graph, {})  # It caches by the `id()` of expressions, so it isn't reused.
    return execution.prepare(bound.expressions[0]).column(Batch(len(column), {bound.variable: column}))
