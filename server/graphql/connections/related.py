"""Load the fields that lead from items to related ones: relations, the items at their other ends, and similar items.

Each function loads one field for all items of a level, with one expansion and one read.
"""

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Any

import numpy as np

from engine.database.projections.columns.adjacency import Direction as RelationDirection
from engine.database.projections.columns.adjacency import RelationSteps
from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.item_queries.filters import filter_steps
from engine.database.search.query_vectors import QueryVectors
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, unwrap
from memql.catalog.kinds import FINISHED_STATUSES, WORK_KINDS
from memql.errors import invalid, over_limit
from server.graphql.connections import pages
from server.graphql.connections.aggregates import compute_aggregates
from server.graphql.connections.filter_compiler import check_names, compile_filter
from server.graphql.connections.pages import PageRows, Paging
from server.graphql.connections.response_builder import FieldLoader, ResponseBuilder, ValueLookup
from server.graphql.connections.sorting import relation_order
from server.graphql.connections.where import apply_filter
from server.graphql.execution.selection import Path, RequestedField, nested_fields
from server.graphql.types.filter_inputs import RelationFilter
from server.graphql.types.items import ScoredItem
from server.graphql.types.nodes import DEFAULT_DISTANCE, RelationConnection, RelationCount, RelationEdge
from server.graphql.types.scalars import Direction

_MIN_COSINE = -2.0


# Relations


def relations(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load a page of relations for each item."""
    arguments, view = field.arguments, builder.view
    kinds, order = arguments.get("kinds"), arguments.get("order_by") or ()
    query_checksum = pages.query_checksum(order) if order else 0
    paging = builder.parse_paging(arguments, query_checksum)
    if kinds and not view.catalog.relations.keys() >= set(kinds):
        unwrap(check_names("relation kind", kinds, view.own_catalog.relation_names, view.catalog.open))
    direction = Direction(arguments.get("direction", Direction.ANY)).value
    steps = view.expand([state.root for state in parents], direction, kinds)
    steps = _filter_steps(builder, steps, arguments.get("where"))
    step_order = relation_order(view, order, steps.rows)
    steps_by_root = {
        root: step_order[step_indexes] for root, step_indexes in _group_by_origin(steps.origins[step_order], parents)
    }
    pages_by_root = {
        root: paging.select(steps.rows[step_indexes], builder.limits.page)
        for root, step_indexes in steps_by_root.items()
    }
    ends = {
        (root, int(steps.rows[index])): int(steps.ends[index])
        for root, page_rows in pages_by_root.items()
        for index in steps_by_root[root][page_rows.start : page_rows.start + len(page_rows.rows)].tolist()
    }
    rows = sorted({row for _, row in ends})
    edges = nested_fields(field.inner, "edges")
    nodes = [*nested_fields(edges, "node"), *nested_fields(field.inner, "nodes")]
    relation_objects, other_items = builder.relations_with_ends(
        view.relations(rows), nodes, nested_fields(edges, "other")
    )
    relation_of = dict(zip(rows, relation_objects, strict=False))  # empty if the response has ended
    has_edges = any(each.name == "edges" for each in field.inner)

    def page(state: ItemState) -> RelationConnection:
        page_rows = pages_by_root[state.root]
        cursors, rows = pages.format_cursors(view.position, page_rows, query_checksum), page_rows.rows.tolist()
        return RelationConnection(
            edges=[
                RelationEdge(cursor=cursor, node=relation_of[row], other=other_items[ends[state.root, row]])
                for cursor, row in (zip(cursors, rows, strict=True) if has_edges else ())
            ],
            nodes=[relation_of[row] for row in rows],
            page_info=pages.page_info(cursors, page_rows),
            total_count=len(steps_by_root[state.root]),
        )

    return page


def relation_counts(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the number of relations of each item, by their kind, their direction and the kind of the other end."""
    columns, relation_kinds = builder.view.scope.columns, builder.view.adjacency.column("kind")
    roots, code_count = np.unique([state.root for state in parents]), max(columns.names, default=0) + 1
    counts_by_root: dict[int, list[RelationCount]] = {root: [] for root in roots.tolist()}
    for direction in (Direction.OUT, Direction.IN):
        steps = builder.view.expand(roots, direction.value)
        groups = np.searchsorted(roots, steps.origins) * code_count + relation_kinds[steps.rows]
        groups, counts = np.unique(groups * code_count + columns.column("kind")[steps.ends], return_counts=True)
        for group, count in zip(groups.tolist(), counts.tolist(), strict=True):
            parent_and_kind, other_kind = divmod(group, code_count)
            parent, kind = divmod(parent_and_kind, code_count)
            counts_by_root[int(roots[parent])].append(
                RelationCount(
                    kind=columns.names[kind], direction=direction, other_kind=columns.names[other_kind], count=count
                )
            )
    return lambda state: sorted(counts_by_root[state.root], key=_count_order)


def _count_order(count: RelationCount) -> tuple[int, str, str, str]:
    return -count.count, count.kind, count.direction.value, count.other_kind


def _group_by_origin(origins: Numbers, parents: Sequence[ItemState]) -> Iterable[tuple[int, Numbers]]:
    """Yield, for each parent, its root and the indexes of its steps, in their order."""
    order = np.argsort(origins, kind="stable")
    roots = [state.root for state in parents]
    starts = np.searchsorted(origins[order], roots, "left").tolist()
    ends = np.searchsorted(origins[order], roots, "right").tolist()
    return ((root, order[start:end]) for root, start, end in zip(roots, starts, ends, strict=True))


def _filter_steps(builder: ResponseBuilder, steps: RelationSteps, where: RelationFilter | None) -> RelationSteps:
    """Return the steps whose relations match the filter."""
    if where is None:
        return steps
    filter_ = unwrap(compile_filter(where, (), builder.view.own_catalog, builder.limits.conditions))
    mask = filter_steps(builder.view, filter_, steps)
    return RelationSteps(steps.rows[mask], steps.origins[mask], steps.ends[mask], steps.weights[mask])


# The items at their other ends


def related_items(kind: str, direction: RelationDirection, item_kind: str | None = None) -> FieldLoader:
    """Return a loader of the items to which relations of this kind lead. `item_kind` restricts them to one kind."""

    def load(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
        roots_by_parent = _related_roots(builder, parents, kind, direction, item_kind)
        items = builder.items_by_root((root for roots in roots_by_parent.values() for root in roots), field.inner)
        return lambda state: [items[root] for root in roots_by_parent[state.root]]

    return load


def related_item(kind: str, item_kind: str) -> FieldLoader:
    """Return a loader of the first item of that kind to which a relation of this kind leads."""

    def load(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
        related = _related_roots(builder, parents, kind, "out", item_kind)
        first_roots = {parent: roots[0] for parent, roots in related.items() if roots}
        items = builder.items_by_root(first_roots.values(), field.inner)
        return lambda state: items.get(first_roots.get(state.root, 0))

    return load


def fact_entity(kind: str) -> FieldLoader:
    """Return a loader of the entity to which a relation of this kind leads from a fact. Facts that have ended or were
    forgotten keep it."""

    def load(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
        columns = builder.view.adjacency.column
        code = builder.view.scope.columns.codes.get(kind, -1)
        roots = np.array([state.root for state in parents], np.int64)
        rows = builder.view.adjacency.rows_at(roots)
        is_known = (columns("kind")[rows] == code) & (columns("born")[rows] <= builder.view.position)
        rows = rows[is_known & np.isin(columns("source")[rows], roots)]
        entity_by_fact = dict(zip(columns("source")[rows].tolist(), columns("target")[rows].tolist(), strict=True))
        items = builder.items_by_root(entity_by_fact.values(), field.inner)
        return lambda state: items.get(entity_by_fact.get(state.root, 0))

    return load


def blocked_by(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the unfinished goals and tasks on which each item depends."""
    roots_by_parent = _related_roots(builder, parents, "DEPENDS_ON", "out")
    states = builder.view.last_known_items(sorted({root for roots in roots_by_parent.values() for root in roots}))
    unfinished_states = [
        state
        for state in states
        if state.kind in WORK_KINDS and state.properties.get("status") not in FINISHED_STATUSES
    ]
    items = dict(
        zip((state.root for state in unfinished_states), builder.items(unfinished_states, field.inner), strict=True)
    )
    return lambda state: [items[root] for root in roots_by_parent[state.root] if root in items]


def incoming_page(kind: str, item_kind: str | None = None) -> FieldLoader:
    """Return a loader of a page of the items from which relations of this kind lead to each item, only of those of
    `item_kind` if it is given."""
    return partial(_load_incoming_page, kind, item_kind)


def _load_incoming_page(
    kind: str, item_kind: str | None, builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField
) -> ValueLookup:
    return load_pages(builder, _related_roots(builder, parents, kind, "in", item_kind), field)


def load_pages(
    builder: ResponseBuilder,
    roots_by_parent: Mapping[int, Sequence[int]],
    field: RequestedField,
    kinds: Sequence[str] = (),
) -> ValueLookup:
    """Load a page of the items of each parent. Filters and aggregates know the properties of `kinds`; default: all."""
    paging = builder.parse_paging(field.arguments, 0)
    view = builder.view
    scope = view.scope

    rows_by_root = {
        root: np.sort(scope.visible_versions(np.array(roots, np.int64))) for root, roots in roots_by_parent.items()
    }
    if where := field.arguments.get("where"):
        candidates = np.zeros(scope.count, np.bool_)
        candidates[np.concatenate([np.empty(0, np.int64), *rows_by_root.values()])] = True
        matches = apply_filter(builder, kinds, where, candidates)
        rows_by_root = {root: rows[matches[rows]] for root, rows in rows_by_root.items()}
    pages_by_root: dict[int, PageRows] = {
        root: paging.select(rows, builder.limits.page) for root, rows in rows_by_root.items()
    }
    dense_ids = sorted({dense for page_rows in pages_by_root.values() for dense in page_rows.rows.tolist()})
    fields = [*nested_fields(field.inner, "edges", "node"), *nested_fields(field.inner, "nodes")]
    items = dict(zip(dense_ids, builder.items(view.items(dense_ids), fields), strict=True))
    loaded_by_root: dict[int, Mapping[Path, Any]] = {
        root: compute_aggregates(builder, kinds, rows, field.inner) for root, rows in rows_by_root.items()
    }

    def page(state: ItemState) -> Any:
        page_rows = pages_by_root[state.root]
        page_items = [items[dense] for dense in page_rows.rows.tolist()]
        return builder.connection(page_rows, page_items, 0, field.inner, loaded_by_root[state.root])

    return page


def _related_roots(
    builder: ResponseBuilder,
    parents: Sequence[ItemState],
    kind: str,
    direction: RelationDirection,
    item_kind: str | None = None,
) -> dict[int, list[int]]:
    """Return the roots to which relations of this kind lead from each parent, without duplicates, in the order of the
    relations."""
    steps = builder.view.expand([state.root for state in parents], direction, [kind])
    columns = builder.view.scope.columns
    kinds, code = columns.column("kind"), columns.codes.get(item_kind or "", -1)
    roots_by_parent: dict[int, dict[int, None]] = {state.root: {} for state in parents}
    for index in np.argsort(steps.rows, kind="stable").tolist():
        origin, end = int(steps.origins[index]), int(steps.ends[index])
        if item_kind is None or kinds[end] == code:
            roots_by_parent[origin][end] = None
    return {root: list(roots) for root, roots in roots_by_parent.items()}


# The events around an event


def stream_context(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the events before and after each event in its stream, with the event itself between them."""
    distance, scope = int(field.arguments.get("distance", DEFAULT_DISTANCE)), builder.view.scope
    if distance < 0:
        raise RefusedError(invalid("INVALID_VALUE", "a distance can't be negative", "distance", "0 or more"))
    if distance > (max_distance := builder.view.limits.read_rows // 2):
        raise RefusedError(over_limit("read_rows", max_distance, distance, "distance"))
    events = np.flatnonzero(scope.visible_of_kinds("Event"))
    roots, streams = scope.columns.column("root")[events], scope.columns.column("stream")[events]
    roots_by_stream = {stream: np.sort(roots[streams == stream]) for stream in {state.stream for state in parents}}
    context_by_root: dict[int, list[int]] = {}
    for state in parents:
        stream_roots = roots_by_stream[state.stream]
        index = int(np.searchsorted(stream_roots, state.root))
        previous = stream_roots[max(0, index - distance) : index].tolist()
        following = stream_roots[np.searchsorted(stream_roots, state.root, "right") :][:distance].tolist()
        context_by_root[state.root] = [*previous, state.root, *following]
    items = builder.items_by_root((root for context in context_by_root.values() for root in context), field.inner)
    return lambda state: [items[root] for root in context_by_root[state.root]]


# Similar items


def similar(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the items of the same kind whose embeddings are nearest to that of each item."""
    paging, view = Paging(field.arguments.get("first")), builder.view
    max_items = paging.size(builder.limits.page)
    unwrap(paging.validate(builder.limits.page, view.limits.read_rows, 0))
    query_vectors = QueryVectors(view)
    hits_by_root: dict[int, list[tuple[int, float]]] = {}
    for kind in sorted({state.kind for state in parents}) if query_vectors.width else ():
        same_kind = [state for state in parents if state.kind == kind]
        dense_ids = np.array([state.dense for state in same_kind], np.int64)
        vectors = view.stores.vectors.unit_vectors(query_vectors.model, query_vectors.width, dense_ids)
        mask, indexes = view.scope.visible_of_kinds(kind), np.flatnonzero(vectors.any(axis=1))
        hits = view.stores.vectors.find_similar(
            query_vectors.model, vectors[indexes], mask=mask, min_cosine=_MIN_COSINE, limit=max_items + 1
        )
        for index, (hit_ids, scores) in zip(indexes.tolist(), hits, strict=True):
            root = same_kind[index].root
            roots = view.scope.columns.column("root")[hit_ids].tolist()
            pairs = zip(roots, hit_ids.tolist(), scores.tolist(), strict=True)
            hits_by_root[root] = [(dense, score) for other, dense, score in pairs if other != root][:max_items]
    item_ids = sorted({dense for pairs in hits_by_root.values() for dense, _ in pairs})
    items = dict(zip(item_ids, builder.items(view.items(item_ids), nested_fields(field.inner, "node")), strict=True))
    return lambda state: [
        ScoredItem(node=items[dense], score=score) for dense, score in hits_by_root.get(state.root, ())
    ]
