"""Run a model's query on the typed nodes of a view, and find the nodes from which its rows come."""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from itertools import chain
from typing import Any, NamedTuple

import numpy as np
import orjson

from engine.database.projections.columns.shared_access import unite
from engine.database.projections.columns.version_columns import Numbers, isin_codes
from engine.database.query.answers.checks import PROPERTIES_HINT, QueryReads, check_form, refuse_query
from engine.database.query.batch import Batch, Nodes, RelationChains, Relations
from engine.database.query.execution import QueryExecution
from engine.database.query.item_queries.typed_nodes import TypedNodes
from engine.database.query.lazy_values import LazyGraph
from engine.database.query.plan_runner import collect_rows
from engine.database.query.queries import compile_cached, execute
from engine.database.query.result import collect_items, plain_rows, relation_ends
from engine.database.read.read_view import ReadView
from engine.database.read.readable_types import find_own_labels, find_readable_types
from engine.model.answer_query import MAX_LINKED_NODES, AnswerQuery
from engine.model.state import ItemState
from engine.runtime.refusals import unwrap
from memql.catalog.statistics import Statistics
from memql.ir import Expression, Variable
from memql.planner.operators import Operator
from memql.text.cleaning import clean_value

_MAX_ROW_CHARACTERS = 20_000
"""Of all rows, as for the tool `query`."""
_MAX_RANKED_NODES = 2_000
_FLOAT_DIGITS = 14
"""Further digits of a sum depend on the order of its terms."""


class QueryRows(NamedTuple):
    """A query with its rows. `versions` has all nodes behind these, and `nodes` those that an answer is linked to."""

    query: AnswerQuery
    nodes: list[ItemState]
    versions: Numbers


def run_model_query(view: ReadView, text: str, label: str, statistics: Statistics) -> QueryRows:
    """Run a query in a view for models. Raise `RefusedError` with a problem that the model can mend."""
    principal = view.scope.principal
    view = replace(view, catalog=view.own_catalog)
    compiled = unwrap(compile_cached(text, view.catalog, statistics))
    check_form(compiled)
    reads = QueryReads(compiled, find_readable_types(view), principal.id)
    _check_partitions(view, reads.labels)

    sources = _SourceNodes(view)
    result = unwrap(execute(restrict_to_types(view, reads.labels), compiled, {}, now=view.now, collect=sources.collect))
    if collect_items(result.rows) or relation_ends(result.rows):
        refuse_query("the rows can't have whole nodes or relations", PROPERTIES_HINT)
    columns = [column.name for column in result.columns]
    rows = _fit_rows(columns, plain_rows(result.rows[: view.limits.answer_rows], {}))

    versions = np.flatnonzero(sources.mask[1:]) + 1
    graph = LazyGraph(view, view.now)
    groups = {name: versions[TypedNodes(graph, name).contains(versions)] for name in sorted(reads.labels)}
    nodes = _choose_linked_nodes(view, groups.values(), rows)
    linked = [node.dense for node in nodes]
    query = AnswerQuery(
        text=text,
        label=label,
        columns=columns,
        rows=rows,
        truncated=len(rows) < len(result.rows),
        position=view.position,
        time=view.now,
        labels=sorted(reads.labels),
        relation_types=sorted(reads.relation_types),
        properties=sorted(reads.properties),
        own_labels=sorted(reads.labels & find_own_labels(view)),
        owners=sorted({principal.id, *principal.owners}),
        unlinked_labels=[name for name, group in groups.items() if not np.isin(group, linked).all()],
    )
    return QueryRows(query, nodes, versions)


def _check_partitions(view: ReadView, labels: set[str]) -> None:
    """One partition's count would pass for that of all users."""
    spread = {node.label for node in view.catalog.types.nodes if node.is_private} - find_own_labels(view)
    if view.catalog.partitions and (names := sorted(labels & spread)):
        refuse_query(f"the nodes of `{names[0]}` are in several partitions, and a query reads one", "leave them out")


def restrict_to_types(
    view: ReadView, labels: Iterable[str], own_labels: Collection[str] = (), owners: Collection[str] = ()
) -> ReadView:
    """Return the view with only the nodes of these labels. Those of the `own_labels` need one of the `owners`."""
    scope = view.scope
    versions = scope.list_versions(scope.visible_mask)
    codes = [scope.columns.codes.get(owner, -1) for owner in owners]
    is_own = isin_codes(scope.columns.column("owner")[versions], codes) & ~scope.have_hidden_owners(versions)

    graph = LazyGraph(view, view.now)
    is_kept = np.zeros(len(versions), np.bool_)
    for label in labels:
        is_kept |= TypedNodes(graph, label).contains(versions) & (is_own | (label not in own_labels))
    shared = replace(scope.shared, withheld=unite(scope.shared.withheld, versions[~is_kept]))
    return replace(view, scope=replace(scope, shared=shared))


def round_floats(value: Any) -> Any:
    """Return plain JSON without the last digits of its floats.

    >>> round_floats([{"sum": 0.1 + 0.2}])
    [{'sum': 0.3}]
    """
    if isinstance(value, list):
        return list(map(round_floats, value))
    if isinstance(value, dict):
        return {name: round_floats(member) for name, member in value.items()}
    return float(f"{value:.{_FLOAT_DIGITS}g}") if isinstance(value, float) else value


def _fit_rows(columns: Sequence[str], rows: Sequence[list[Any]]) -> list[list[Any]]:
    """Return the first rows that fit into a prompt, with their secrets masked."""
    fitting = []
    size = 0
    for row in rows:
        size += len(orjson.dumps(row).decode())
        if size > _MAX_ROW_CHARACTERS:
            break
        fitting.append(list(map(clean_value, round_floats(row), columns, strict=True)))
    if rows and not fitting:
        refuse_query(f"the first row has more than {_MAX_ROW_CHARACTERS:,} characters", "return less in each row")
    return fitting


def _choose_linked_nodes(view: ReadView, groups: Collection[Numbers], rows: Sequence[list[Any]]) -> list[ItemState]:
    """Return up to `MAX_LINKED_NODES`, first those that a row names. Each label has one, so that the answer is hidden
    from whoever loses the right to read its type."""
    texts = {value for row in rows for value in row if isinstance(value, str)}
    candidates = [view.items(group[:_MAX_RANKED_NODES]) for group in sorted(groups, key=len)]

    def is_unnamed(node: ItemState) -> bool:
        return not any(isinstance(value, str) and value in texts for value in node.properties.values())

    representatives = (min(nodes, key=is_unnamed) for nodes in candidates if nodes)
    ranked = {node.root: node for node in chain(representatives, sorted(chain(*candidates), key=is_unnamed))}
    return sorted(list(ranked.values())[:MAX_LINKED_NODES], key=is_unnamed)


class _SourceNodes:
    """Marks the nodes from which a query computes values. The rows of a count or a sum name none of them."""

    def __init__(self, view: ReadView) -> None:
        self._view = view
        self.mask = np.zeros(view.scope.count, np.bool_)

    def collect(self, execution: QueryExecution, plan: Operator, columns: Sequence[Variable]) -> list[tuple[Any, ...]]:
        execution.observe = self._add
        execution.required_variables = {}  # `count(*)` needs no column.
        return collect_rows(execution, plan, columns, selected_rows=range(self._view.limits.answer_rows + 1))

    def _add(self, _graph: LazyGraph, _expressions: Iterable[Expression], batch: Batch) -> None:
        for column in batch.columns.values():
            if isinstance(column, Nodes):
                self.mask[column.numbers] = True
            elif isinstance(column, Relations):
                self._add_ends(column.numbers[column.numbers > 0])
            elif isinstance(column, RelationChains):
                self._add_ends(np.fromiter(chain.from_iterable(filter(None, column.chains)), np.int64))

    def _add_ends(self, rows: Numbers) -> None:
        for end in ("source", "target"):
            self.mask[self._view.scope.visible_versions(self._view.adjacency.column(end)[rows])] = True
