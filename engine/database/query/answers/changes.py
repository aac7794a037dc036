"""Find the answers whose queries have other rows by now. A new order changes a count, and no item that it was given.

A query is repeated at both positions with the rights of whoever reads the answer, so it tells them nothing that they
couldn't ask themselves.
"""

from collections.abc import Iterable
from dataclasses import replace
from functools import partial

import numpy as np

from engine.database.projections.columns.properties import ABSENT
from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.answers.checks import check_form
from engine.database.query.answers.rows import restrict_to_types, round_floats
from engine.database.query.item_queries.typed_nodes import TypedNodes
from engine.database.query.lazy_values import LazyGraph
from engine.database.query.plan_runner import collect_rows
from engine.database.query.queries import compile_cached, execute
from engine.database.query.result import json_rows
from engine.database.read.read_view import ReadView
from engine.model.answer_query import AnswerQuery, read_answer_query
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, unwrap
from memql.catalog.kinds import ANSWER_KIND, QUERY_PROPERTY


def list_query_answers(view: ReadView) -> list[ItemState]:
    """Return the visible answers that have a query."""
    scope = view.scope
    if not view.catalog.types.nodes or ANSWER_KIND not in scope.columns.codes:
        return []
    versions = scope.list_versions(scope.visible_of_kinds(ANSWER_KIND))
    column = view.properties.get_column(QUERY_PROPERTY, scope.count, len(versions), view.index, view.check_deadline)
    if column is not None:
        versions = versions[column.type_codes[versions] != ABSENT]
    return [answer for answer in view.items(versions) if QUERY_PROPERTY in answer.properties]


def find_changed_queries(view: ReadView, answers: Iterable[ItemState], since: int = 0) -> set[int]:
    """Return the roots of the answers whose rows have changed since they were read, or since a later position.

    Beyond `limits.repeated_queries`, and if a query fails, any change of the types that it reads counts.
    """
    born = view.scope.columns.column("born")
    queries = {
        answer.root: query.before(int(born[answer.root]))
        for answer in answers
        if (query := read_answer_query(answer.properties))
    }
    if not queries:
        return set()

    maximum = view.limits.repeated_queries
    view = replace(view, catalog=view.own_catalog)
    last_changes = _find_last_changes(view, max(since, min(query.position for query in queries.values())))
    suspects = [
        root
        for root, query in sorted(queries.items(), reverse=True)
        if any(last_changes.get(name, 0) > query.position for name in (*query.labels, *query.relation_types))
    ]
    return {root for root in suspects[:maximum] if _has_changed(view, queries[root], since)}.union(suspects[maximum:])


def _find_last_changes(view: ReadView, since: int) -> dict[str, int]:
    """Return, for labels and types of relations, the last position after `since` at which a visible one changed."""

    def find_positions(born: Numbers, died: Numbers) -> Numbers:
        return np.where(died <= view.position, died, np.where(born <= view.position, born, 0))

    scope = view.scope
    types = view.catalog.types
    versions = scope.list_versions(scope.accessible_mask)
    positions = find_positions(scope.columns.column("born")[versions], scope.columns.column("died")[versions])
    versions = versions[positions > since]
    positions = positions[positions > since]
    graph = LazyGraph(view, view.now)
    changes = {
        name: int(positions[TypedNodes(graph, name).contains(versions)].max(initial=0)) for name in types.by_label
    }

    column = view.adjacency.column
    count = view.adjacency.count
    positions = find_positions(column("born")[:count], column("died")[:count])
    rows = np.flatnonzero(positions > since)
    for end in ("source", "target"):
        rows = rows[scope.last_known_versions(column(end)[rows]) > 0]
    for name in types.by_relation_type:
        changes[name] = int(
            positions[rows[view.adjacency.are_of_kinds(rows, {name})]].max(initial=changes.get(name, 0))
        )
    return changes


def _has_changed(view: ReadView, query: AnswerQuery, since: int) -> bool:
    try:
        return _read_rows(view, query, max(since, query.position)) != _read_rows(view, query, view.position)
    except RefusedError:
        view.check_deadline()
        return True


def _read_rows(view: ReadView, query: AnswerQuery, position: int) -> list[str]:
    """Return the rows as sorted texts: without ORDER BY, any new version of a node moves its row."""
    compiled = unwrap(compile_cached(query.text, view.catalog))
    check_form(compiled)
    view = replace(view, scope=replace(view.scope, position=position, valid_at=view.now, history=False))
    view = restrict_to_types(view, view.catalog.types.by_label.keys() & query.labels, query.own_labels, query.owners)
    steps = view.limits.query_steps // (2 * view.limits.repeated_queries)
    view = replace(view, limits=view.limits.model_copy(update={"query_steps": steps}))
    collect = partial(collect_rows, selected_rows=range(view.limits.query_rows))
    result = unwrap(execute(view, compiled, {}, now=query.time, past=True, collect=collect))
    return sorted(map(repr, round_floats(json_rows(view, result.rows))))
