"""Expand: follow relations from the nodes of a batch, a single one or several in a row, on the in-memory adjacency."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import TypeAlias

import numpy as np

from engine.database.projections.columns.adjacency import Direction, RelationSteps
from engine.database.projections.columns.end_index import concatenate_ranges
from engine.database.projections.columns.visibility import Mask, Numbers, isin_codes
from engine.database.query.batch import Batch, Column, RelationChains, Values, concat_batches, dense_ids_of, row_numbers
from engine.database.query.execution import PreparedExpression, QueryExecution, kind_mask
from engine.database.query.operators.distinct_ends import find_distinct_ends
from engine.database.read.read_view import ReadView
from memql import ir
from memql.catalog.catalog import LASTING
from memql.planner.operators import Expand, PathConstruction, is_reversed
from memql.types.graph_values import Node, Path, Relation

RowExtension: TypeAlias = tuple[Numbers, Mapping[ir.Variable, Column]]
"""Rows of a batch, which may repeat, and further columns for them."""


def expand(execution: QueryExecution, operator: Expand, batches: Iterator[Batch]) -> Iterator[Batch]:
    if operator.reads_all and not execution.view_at(operator.time).scope.history:
        results = _scan_relations(execution, operator, batches)
    elif operator.step.repetition is None:
        results = map(partial(_expand_single, execution, operator), batches)
    else:
        element_condition = operator.step.element_condition
        condition = None if element_condition is None else execution.prepare(element_condition)
        follow_chains = _expand_to_ends if operator.distinct_ends else _expand_variable_length
        results = map(partial(follow_chains, execution, operator, condition=condition), batches)
    for result in results:
        execution.count(result.size)
        yield result


def _expand_single(execution: QueryExecution, operator: Expand, batch: Batch) -> Batch:
    view = execution.view_at(operator.time)
    roots = roots_of(execution, batch.columns[operator.origin])
    include_retired_sources = operator.passes_retired or operator.end_is_bound
    rows, steps = follow_relations(
        execution, view, roots, operator.direction, operator.step.kinds, include_retired_sources
    )
    mask = np.ones(len(rows), np.bool_)
    for used_variable in operator.distinct_from:
        mask &= unused_mask(execution, batch.columns[used_variable], rows, steps.rows)
    if operator.relation_is_bound:
        # The variable keeps the version it was bound to; at other times another version is the same relation.
        bound_rows, identities = row_numbers(batch.columns[operator.step.variable])[rows], view.adjacency.column("root")
        mask &= bound_rows == steps.rows if view.scope.history else identities[bound_rows] == identities[steps.rows]
    if operator.end_is_bound:
        mask &= roots_of(execution, batch.columns[operator.end])[rows] == steps.ends
    selection = np.flatnonzero(mask)
    rows, relation_rows = rows[selection], steps.rows[selection]
    columns: dict[ir.Variable, Column] = {}
    if not operator.relation_is_bound:
        columns[operator.step.variable] = execution.relations(relation_rows, operator.time)
    if operator.end_is_bound:
        return batch.take(rows).with_columns(columns)
    positions, ends = _visible_ends(view, steps.ends[selection], relation_rows)
    if operator.kinds is not None:
        of_kind = np.flatnonzero(kind_mask(execution, ends, operator.kinds))
        positions, ends = positions[of_kind], ends[of_kind]
    if len(positions) < len(rows) or view.scope.history:
        rows, columns = rows[positions], {variable: column.take(positions) for variable, column in columns.items()}
    return batch.take(rows).with_columns({**columns, operator.end: execution.nodes(ends, operator.time)})


def _visible_ends(view: ReadView, ends: Numbers, relation_rows: Numbers) -> tuple[Numbers, Numbers]:
    """Return the visible version of each end, and its position in `ends`. With history that is every version.

    `relation_rows` are the relations that led to the ends (0 for none). Lasting relations, such as provenance, also
    make retired and no longer valid ends visible.
    """
    scope, relations = view.scope, view.adjacency
    if not scope.history:
        return np.arange(len(ends)), scope.last_known_versions(ends)
    is_lasting = relations.are_of_kinds(relation_rows, LASTING) & (relations.column("target")[relation_rows] == ends)
    return scope.versions(ends, is_lasting & (relation_rows > 0))


def roots_of(execution: QueryExecution, column: Column) -> Numbers:
    """Return the identities of a column of nodes; 0 for null."""
    roots: Numbers = execution.view.scope.columns.column("root")[dense_ids_of(column)]
    return roots


def follow_relations(
    execution: QueryExecution,
    view: ReadView,
    roots: Numbers,
    direction: Direction,
    kinds: Sequence[str] | None,
    include_retired_sources: bool = False,
) -> tuple[Numbers, RelationSteps]:
    """Follow every relation from these identities.

    Returns the steps, and for each the row of `roots` that it starts from, in the order of the rows. With
    `include_retired_sources`, lasting relations of retired items are included, too.
    """
    unique_roots = np.unique(roots[roots > 0])
    steps = view.expand(
        unique_roots, direction, kinds, include_retired_sources=include_retired_sources and not view.scope.history
    )
    order = np.argsort(steps.origins, kind="stable")
    origins = steps.origins[order]
    first, last = np.searchsorted(origins, roots, "left"), np.searchsorted(origins, roots, "right")
    execution.count(int((last - first).sum()))
    return np.arange(len(roots)).repeat(last - first), steps.take(order[concatenate_ranges(first, last)])


def unused_mask(execution: QueryExecution, column: Column, rows: Numbers, relation_rows: Numbers) -> Mask:
    """Return where the relation is not one that another variable of the same MATCH has used, in any version."""
    if isinstance(column, RelationChains):
        chains = [column.chains[row] or () for row in rows.tolist()]
        return np.fromiter(
            (p not in c for p, c in zip(relation_rows.tolist(), chains, strict=True)), np.bool_, len(rows)
        )
    if isinstance(column, Values) and any(isinstance(value, list) for value in column.values):
        used_rows = [{relation.state.row for relation in value or ()} for value in column.values]
        pairs = zip(relation_rows.tolist(), rows.tolist(), strict=True)
        return np.fromiter((p not in used_rows[row] for p, row in pairs), np.bool_, len(rows))
    identities = execution.view.adjacency.column("root")
    differs: Mask = identities[row_numbers(column)[rows]] != identities[relation_rows]
    return differs


def _expand_variable_length(
    execution: QueryExecution, operator: Expand, batch: Batch, condition: PreparedExpression | None
) -> Batch:
    """Follow chains of relations within the bounds of the pattern, without using a relation twice.

    For shortest paths a row does not continue from a node that it has reached before, so that each relation is followed
    once per row. A retired item that no lasting relation has led to yet counts as a separate node.
    """
    hops = operator.step.repetition
    assert hops is not None
    view = execution.view_at(operator.time)
    scope, relations = view.scope, view.adjacency
    start = roots_of(execution, batch.columns[operator.origin])
    rows = np.flatnonzero(start > 0)
    nodes, chains = start[rows], np.empty((len(rows), 0), np.int64)
    results: list[tuple[Numbers, Numbers, Numbers]] = []
    if hops.minimum == 0:
        visible = scope.last_known_versions(nodes) > 0
        results.append((rows[visible], nodes[visible], chains[visible]))
    depth, held_relations, count = 0, 0, scope.count
    path_nodes = nodes[:, None] if operator.step.acyclic else None
    visited = (rows * count + nodes)[: 0 if hops.minimum else None] * 2
    target = roots_of(execution, batch.columns[operator.end]) if operator.end_is_bound else None
    include_retired_sources = operator.passes_retired or operator.end_is_bound
    needs_inbound = np.zeros(len(rows), np.bool_)
    while len(rows) and (hops.maximum is None or depth < hops.maximum):
        depth += 1
        positions, steps = follow_relations(
            execution, view, nodes, operator.direction, operator.step.kinds, include_retired_sources
        )
        relation_targets = relations.column("target")[steps.rows]
        mask = ~(chains[positions] == steps.rows[:, None]).any(axis=1)
        if hops.shortest:
            mask &= ~needs_inbound[positions] | ((relation_targets == steps.origins) & (relation_targets != steps.ends))
        for used_variable in operator.distinct_from:
            mask &= unused_mask(execution, batch.columns[used_variable], rows[positions], steps.rows)
        if scope.history:
            chain_rows = np.column_stack([chains[positions], steps.rows])
            mask &= relations.column("born")[chain_rows].max(axis=1) < relations.column("died")[chain_rows].min(axis=1)
        if condition is not None and mask.any():
            mask[mask] = _condition_mask(execution, operator, batch, condition, rows[positions][mask], steps.rows[mask])
        if path_nodes is not None:
            mask &= ~(path_nodes[positions] == steps.ends[:, None]).any(axis=1)
        selection = np.flatnonzero(mask)
        rows, nodes = rows[positions][selection], steps.ends[selection]
        chains = np.column_stack([chains[positions][selection], steps.rows[selection]])
        if path_nodes is not None:
            path_nodes = np.column_stack([path_nodes[positions][selection], nodes])
        held_relations += chains.size
        execution.hold_paths(held_relations)
        if hops.shortest:
            needs_inbound = (scope.visible_versions(nodes) == 0) & (relation_targets[selection] != nodes)
            keys = (rows * count + nodes) * 2 + needs_inbound
            new_states = np.flatnonzero(~np.isin(keys, visited))
            if hops.shortest == "one":
                new_states = np.sort(new_states[np.unique(keys[new_states], return_index=True)[1]])
            visited = np.union1d(visited, keys)
            rows, nodes, chains = rows[new_states], nodes[new_states], chains[new_states]
            needs_inbound = needs_inbound[new_states]
        if depth >= hops.minimum:
            results.append((rows, nodes, chains))
        if hops.shortest and target is not None:
            unfinished = ~np.isin(rows, rows[nodes == target[rows]])
            rows, nodes, chains = rows[unfinished], nodes[unfinished], chains[unfinished]
            needs_inbound = needs_inbound[unfinished]
    return _chain_rows(execution, operator, batch, results)


def _expand_to_ends(
    execution: QueryExecution, operator: Expand, batch: Batch, condition: PreparedExpression | None
) -> Batch:
    """Like `_expand_variable_length`, but with few of the chains that lead to the same end."""
    view = execution.view_at(operator.time)
    include_retired_sources = operator.passes_retired or operator.end_is_bound

    def follow(rows: Numbers, nodes: Numbers) -> tuple[Numbers, Numbers, Numbers]:
        positions, steps = follow_relations(
            execution, view, nodes, operator.direction, operator.step.kinds, include_retired_sources
        )
        mask = np.ones(len(positions), np.bool_)
        for used_variable in operator.distinct_from:
            mask &= unused_mask(execution, batch.columns[used_variable], rows[positions], steps.rows)
        if condition is not None and mask.any():
            mask[mask] = _condition_mask(execution, operator, batch, condition, rows[positions][mask], steps.rows[mask])
        return positions[mask], steps.rows[mask], steps.ends[mask]

    starts = roots_of(execution, batch.columns[operator.origin])
    targets = roots_of(execution, batch.columns[operator.end]) if operator.end_is_bound else None
    return _chain_rows(execution, operator, batch, find_distinct_ends(execution, operator, starts, targets, follow))


def _condition_mask(
    execution: QueryExecution,
    operator: Expand,
    batch: Batch,
    condition: PreparedExpression,
    rows: Numbers,
    relation_rows: Numbers,
) -> Mask:
    relation_variable = operator.step.element
    assert relation_variable is not None
    return condition.mask(
        batch.take(rows).with_columns({relation_variable: execution.relations(relation_rows, operator.time)})
    )


def _chain_rows(
    execution: QueryExecution, operator: Expand, batch: Batch, results: Sequence[tuple[Numbers, Numbers, Numbers]]
) -> Batch:
    """Return the chains as rows, grouped by their starting row and the shorter first."""
    parts = []
    for rows, nodes, chains in results:
        columns: dict[ir.Variable, Column] = {}
        if operator.end_is_bound:
            selection = np.flatnonzero(roots_of(execution, batch.columns[operator.end])[rows] == nodes)
        else:
            last_relations = chains[:, -1] if chains.shape[1] else np.zeros(len(chains), np.int64)
            positions, ends = _visible_ends(execution.view_at(operator.time), nodes, last_relations)
            is_of_kind = kind_mask(execution, ends, operator.kinds)
            selection, columns[operator.end] = positions[is_of_kind], execution.nodes(ends[is_of_kind], operator.time)
        members = (chains[:, ::-1] if is_reversed(operator) else chains)[selection].tolist()
        columns[operator.step.variable] = execution.relation_chains([tuple(each) for each in members], operator.time)
        parts.append((rows[selection], columns))
    return join_input_rows(batch, parts)


def join_input_rows(batch: Batch, parts: Sequence[RowExtension]) -> Batch:
    """Return rows of a batch with their new columns, sorted by these rows and otherwise in their order."""
    merged = concat_batches([batch.take(rows).with_columns(columns) for rows, columns in parts if len(rows)])
    input_rows = np.concatenate([np.empty(0, np.int64), *(rows for rows, _ in parts)])
    return merged.take(np.argsort(input_rows, kind="stable"))


def _scan_relations(execution: QueryExecution, operator: Expand, batches: Iterator[Batch]) -> Iterator[Batch]:
    """Join a scan of nodes with their relations, by reading all relations in the order of their row numbers. The rows
    are those of following the relations of each node."""
    view = execution.view_at(operator.time)
    scope, adjacency = view.scope, view.adjacency
    origins, visible_ends = np.zeros(scope.count, np.int64), scope.last_visible_versions
    for batch in batches:
        nodes = dense_ids_of(batch.columns[operator.origin])
        origins[scope.columns.column("root")[nodes]] = nodes
    visible_origins = np.where(visible_ends > 0, origins, 0)
    kinds, codes = operator.step.kinds, scope.columns.codes
    lasting_codes = [codes[kind] for kind in LASTING if kind in codes and (kinds is None or kind in kinds)]
    known_ends = scope.last_known_versions(np.arange(scope.count)) if lasting_codes else visible_ends
    if operator.kinds is not None:
        visible_ends = np.where(kind_mask(execution, visible_ends, operator.kinds), visible_ends, 0)
        known_ends = np.where(kind_mask(execution, known_ends, operator.kinds), known_ends, 0)
    near_end, far_end = ("source", "target") if operator.direction == "out" else ("target", "source")
    for rows in adjacency.current_batches(scope, kinds):
        near, far = adjacency.column(near_end)[rows], adjacency.column(far_end)[rows]
        near_versions, far_versions = visible_origins.take(near), visible_ends.take(far)
        if lasting_codes:
            # Provenance also leads from and to items that are retired or no longer valid.
            lasting = np.flatnonzero(isin_codes(adjacency.column("kind")[rows], lasting_codes))
            near_versions[lasting] = origins[near[lasting]]
            if operator.direction == "out" or operator.passes_retired:
                far_versions[lasting] = known_ends[far[lasting]]
        numbers = np.arange(rows.start, rows.stop) if isinstance(rows, slice) else rows
        yield _join_ends(execution, operator, numbers, near_versions, far_versions)


def _join_ends(
    execution: QueryExecution, operator: Expand, rows: Numbers, near_versions: Numbers, far_versions: Numbers
) -> Batch:
    """Return the relations whose ends both have a version."""
    if not (near_versions.all() and far_versions.all()):
        selection = np.flatnonzero((near_versions > 0) & (far_versions > 0))
        rows, near_versions, far_versions = rows[selection], near_versions[selection], far_versions[selection]
    columns: dict[ir.Variable, Column] = {
        operator.origin: execution.nodes(near_versions, operator.time),
        operator.step.variable: execution.relations(rows, operator.time),
        operator.end: execution.nodes(far_versions, operator.time),
    }
    return Batch(len(rows), columns)


def trace_paths(execution: QueryExecution, operator: PathConstruction, batches: Iterator[Batch]) -> Iterator[Batch]:
    """Build paths from the values of their node and relation variables."""
    path = operator.path
    for batch in batches:
        nodes = [batch.columns[variable].datums(execution.graph) for variable in path.nodes]
        relations = [batch.columns[variable].datums(execution.graph) for variable in path.relations]
        values = [
            _build_path(execution, [n[row] for n in nodes], [r[row] for r in relations]) for row in range(batch.size)
        ]
        yield batch.with_columns({path.variable: Values(values)})


def _build_path(
    execution: QueryExecution, nodes: Sequence[Node | None], relations: Sequence[Relation | list[Relation] | None]
) -> Path | None:
    path_relations: list[Relation] = []
    path_nodes: list[Node] = []
    for position, value in enumerate(relations):
        node = nodes[position]
        if value is None or node is None:
            return None
        path_nodes.append(node)
        chain = value if isinstance(value, list) else [value]
        for relation in chain[:-1]:
            node = _other_end(execution, relation, node)
            path_nodes.append(node)
        path_relations += chain
        if not chain:
            path_nodes.pop()
    last = nodes[-1]
    return None if last is None else Path((*path_nodes, last), tuple(path_relations))


def _other_end(execution: QueryExecution, relation: Relation, node: Node) -> Node:
    """Return the node at the other end of the relation."""
    source, target = execution.graph.endpoints(relation)
    end = target if source == node else source
    assert end is not None, "the ends of a followed relation are visible"
    return end
