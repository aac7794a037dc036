"""Expand: follow relations from the nodes of a batch, a single one or several in a row, on the in-memory adjacency."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from itertools import chain

import numpy as np

from engine.database.projections.columns.adjacency import Direction
from engine.database.projections.columns.version_columns import Mask, Numbers, isin_codes
from engine.database.query.batch import (
    Batch,
    Column,
    RelationChains,
    Relations,
    Values,
    concat_batches,
    dense_ids_of,
    join_in_parts,
    row_numbers,
)
from engine.database.query.execution import PreparedExpression, QueryExecution, kind_mask
from engine.database.query.operators.bidirectional import Pairs, find_shortest_chains
from engine.database.query.operators.cycles import CycleVisits
from engine.database.query.operators.distinct_ends import ChainEnds, find_distinct_ends
from engine.database.query.operators.neighbours import Neighbours, Steps, find_neighbours
from engine.database.query.operators.required_keys import hash_required_keys
from engine.database.read.draft_view import DraftView
from engine.model.statement_reads import ANY_NODE, NodeLookup, StepReads, pair_roots
from memql import ir
from memql.catalog.kinds import LASTING
from memql.optimizer.filter_pushdown import cannot_fail
from memql.planner.operators import Expand, is_reversed
from memql.syntax.ast import OPPOSITE_DIRECTIONS

type RowExtension = tuple[Numbers, Mapping[ir.Variable, Column]]
"""Rows of a batch, which may repeat, and further columns for them."""
_FIRST_CHAIN_ROWS = 128


def expand(execution: QueryExecution, operator: Expand, batches: Iterator[Batch]) -> Iterator[Batch]:
    if operator.reads_all and not execution.view_at(operator.time).scope.history:
        results = _scan_relations(execution, operator, batches)
    else:
        follow = _expand_single if operator.step.repetition is None else _expand_chains
        results = chain.from_iterable(follow(execution, operator, batch) for batch in batches)
    for result in results:
        execution.count_batch(result)
        yield result


def _find_neighbours(execution: QueryExecution, operator: Expand, direction: Direction) -> Neighbours:
    view = execution.view_at(operator.time)
    include_retired_sources = operator.passes_retired or operator.end_is_bound
    return find_neighbours(execution, view, direction, operator.step.kinds, include_retired_sources)


def _expand_single(execution: QueryExecution, operator: Expand, batch: Batch) -> Iterator[Batch]:
    neighbours = _find_neighbours(execution, operator, operator.direction)
    roots = roots_of(execution, batch.columns[operator.origin])
    ends = roots_of(execution, batch.columns[operator.end]) if operator.end_is_bound else None
    if operator.relation_is_bound and ends is None:
        roots, ends = _find_bound_ends(execution, operator, batch, roots)
        if not roots.any():
            return
    execution.count_values(batch.size * (1 if ends is None else 4))  # Finding no relation takes time too.
    taken = _note_step(execution, operator, batch, roots, ends)
    for steps in neighbours.follow_in_parts(execution, roots, ends):
        if taken:
            taken.ends.add_all(steps.ends)
        if len(steps.rows):
            yield _join_steps(execution, operator, batch, steps)


def _note_step(
    execution: QueryExecution, operator: Expand, batch: Batch, origins: Numbers, ends: Numbers | None
) -> StepReads | None:
    """Note from where a statement that writes takes a single step. Return None for other statements."""
    view = execution.view_at(operator.time)
    if not view.reads:
        return None
    names, key_hashes = hash_required_keys(execution, operator.end_keys, batch)
    # The statement itself may have given an end its labels and keys, which the committer wouldn't see.
    end = ANY_NODE if isinstance(view, DraftView) else NodeLookup(operator.kinds, operator.end_labels, names)

    taken = view.reads.note_step(operator.step.kinds, operator.direction, end)
    taken.end_keys.add_all(key_hashes)
    if ends is None:
        taken.origins.add_all(origins)
    else:
        taken.pairs.add_all(pair_roots(origins, ends))
    return taken


def _find_bound_ends(
    execution: QueryExecution, operator: Expand, batch: Batch, roots: Numbers
) -> tuple[Numbers, Numbers]:
    """Return the origins from which each row's bound relation can be followed, else 0, and where it leads."""
    rows = row_numbers(batch.columns[operator.step.variable])
    sources = execution.view.adjacency.column("source")[rows]
    targets = execution.view.adjacency.column("target")[rows]
    is_outgoing = (sources == roots) & (operator.direction != "in")
    is_incoming = (targets == roots) & (operator.direction != "out")
    return np.where(is_outgoing | is_incoming, roots, 0), np.where(is_outgoing, targets, sources)


def _join_steps(execution: QueryExecution, operator: Expand, batch: Batch, steps: Steps) -> Batch:
    """Return a row for each step that the pattern allows."""
    view = execution.view_at(operator.time)
    step_count = len(steps.rows)
    if operator.distinct_from:
        steps = _select_unused(execution, operator, batch, steps)
    if operator.relation_is_bound:
        # The variable keeps the version it was bound to; at other times another version is the same relation.
        bound_rows = row_numbers(batch.columns[operator.step.variable])[steps.indexes]
        identities = view.adjacency.column("root")
        is_same = bound_rows == steps.rows if view.scope.history else identities[bound_rows] == identities[steps.rows]
        steps = steps.select(is_same)

    columns: dict[ir.Variable, Column] = {}
    if not operator.end_is_bound:
        steps = _find_end_versions(execution, operator, steps)
        columns[operator.end] = execution.nodes(steps.ends, operator.time)
    if not operator.relation_is_bound:
        columns[operator.step.variable] = execution.relations(steps.rows, operator.time)
    execution.count_array(step_count - len(steps.rows))
    return batch.take(steps.indexes).with_columns(columns)


def _select_unused(execution: QueryExecution, operator: Expand, batch: Batch, steps: Steps) -> Steps:
    """Return the steps whose relation is not in their row already."""
    execution.count_values(len(steps.rows) * len(operator.distinct_from))
    is_unused = np.ones(len(steps.rows), np.bool_)
    for used_variable in operator.distinct_from:
        used = batch.columns[used_variable]
        if isinstance(used, Relations) and used.roots is None and used.time == execution.time_index(operator.time):
            is_unused &= used.numbers.take(steps.indexes) != steps.rows  # Each has one version at a time.
        else:
            is_unused &= unused_mask(execution, used, steps.indexes, steps.rows)
    return steps.select(is_unused)


def _find_end_versions(execution: QueryExecution, operator: Expand, steps: Steps) -> Steps:
    """Return the steps to the operator's kinds, with the visible version of each end. With history, there is a step for
    every version. The row of an empty chain is 0.

    Lasting relations, such as provenance, also make retired and no longer valid ends visible.
    """
    view = execution.view_at(operator.time)
    if view.scope.history:
        is_lasting = view.adjacency.are_of_kinds(steps.rows, LASTING) & (steps.rows > 0)
        is_lasting &= view.adjacency.column("target")[steps.rows] == steps.ends
        places, versions = view.scope.versions(steps.ends, is_lasting)
        steps = Steps(steps.indexes[places], steps.rows[places], versions)
    else:
        versions = view.scope.visible_versions(steps.ends)
        steps = steps._replace(ends=versions if versions.all() else view.scope.last_known_versions(steps.ends))
    return steps if operator.kinds is None else steps.select(kind_mask(execution, steps.ends, operator.kinds))


def roots_of(execution: QueryExecution, column: Column) -> Numbers:
    """Return the identities of a column of nodes; 0 for null."""
    roots: Numbers = execution.view.scope.columns.column("root").take(dense_ids_of(column))
    return roots


def unused_mask(execution: QueryExecution, column: Column, rows: Numbers, relation_rows: Numbers) -> Mask:
    """Return where the relation is not one that another variable of the same MATCH has used, in any version."""
    if isinstance(column, RelationChains):
        execution.count(len(rows))
        chains = [column.chains[row] or () for row in rows.tolist()]
        return np.fromiter(
            (p not in c for p, c in zip(relation_rows.tolist(), chains, strict=True)), np.bool_, len(rows)
        )
    if isinstance(column, Values) and any(isinstance(value, list) for value in column.values):
        execution.count(len(rows))
        used_rows = [{relation.state.row for relation in value or ()} for value in column.values]
        pairs = zip(relation_rows.tolist(), rows.tolist(), strict=True)
        return np.fromiter((p not in used_rows[row] for p, row in pairs), np.bool_, len(rows))
    identities = execution.view.adjacency.column("root")
    differs: Mask = identities.take(row_numbers(column).take(rows)) != identities.take(relation_rows)
    return differs


def _expand_chains(execution: QueryExecution, operator: Expand, batch: Batch) -> Iterator[Batch]:
    element_condition = operator.step.element_condition
    condition = None if element_condition is None else execution.prepare(element_condition)
    hops = operator.step.repetition
    assert hops is not None
    if hops.shortest:
        chains = _connect_ends(execution, operator, batch, condition)
        if chains is None:
            chains = _search_from_starts(execution, operator, batch, condition)
        yield _chain_rows(execution, operator, batch, chains)
        return

    def expand_part(part: Batch) -> tuple[Batch, int]:
        chains = (_find_ends if operator.distinct_ends else _list_chains)(execution, operator, part, condition)
        return _chain_rows(execution, operator, part, chains), sum(len(rows) for rows, _, _ in chains)

    yield from join_in_parts(batch, _FIRST_CHAIN_ROWS, expand_part)


def _search_from_starts(
    execution: QueryExecution, operator: Expand, batch: Batch, condition: PreparedExpression | None
) -> list[ChainEnds]:
    """Return the shortest chains from the start of each row, the shorter first."""
    assert operator.step.repetition is not None
    results = _list_chains(execution, operator, batch, condition)
    if operator.direction != "any" or operator.step.repetition.minimum == 0:
        return results

    # That search misses most ways back to the start.
    starts = roots_of(execution, batch.columns[operator.origin])
    results = [_select_chains(each, each[1] != starts[each[0]]) for each in results]
    targets = roots_of(execution, batch.columns[operator.end]) if operator.end_is_bound else starts
    results += _find_cycles(execution, operator, batch, condition, np.flatnonzero(starts == targets))
    return sorted(results, key=lambda each: each[2].shape[1])


def _find_cycles(
    execution: QueryExecution, operator: Expand, batch: Batch, condition: PreparedExpression | None, rows: Numbers
) -> list[ChainEnds]:
    """Return the shortest chains that lead from the start of these rows back to it, and aren't empty."""
    assert operator.step.repetition is not None
    if not len(rows):
        return []
    takes_all = operator.step.repetition.shortest == "all"
    visits = CycleVisits(takes_all=takes_all) if operator.direction == "any" else None
    starts = roots_of(execution, batch.columns[operator.origin])

    cycles = []
    for indexes, nodes, chains in _list_chains(execution, operator, batch.take(rows), condition, visits):
        selection = np.flatnonzero(nodes == starts[rows[indexes]])
        if not takes_all:  # A cycle without a direction is found in both.
            selection = selection[np.unique(indexes[selection], return_index=True)[1]]
        cycles.append(_select_chains((rows[indexes], nodes, chains), selection))
    return cycles


def _select_chains(chain_ends: ChainEnds, selection: Numbers | Mask) -> ChainEnds:
    rows, nodes, chains = chain_ends
    return rows[selection], nodes[selection], chains[selection]


def _list_chains(
    execution: QueryExecution,
    operator: Expand,
    batch: Batch,
    condition: PreparedExpression | None,
    cycle_visits: CycleVisits | None = None,
) -> list[ChainEnds]:
    """Follow chains of relations within the bounds of the pattern, without using a relation twice.

    For shortest paths a row does not continue from a node that it has reached before, so that each relation is followed
    once per row. A retired item that no lasting relation has led to yet counts as a separate node. With `cycle_visits`,
    that decides which chains continue, and a row ends at its start.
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
    target = start if cycle_visits else target
    neighbours = _find_neighbours(execution, operator, operator.direction)
    needs_inbound = np.zeros(len(rows), np.bool_)
    while len(rows) and (hops.maximum is None or depth < hops.maximum):
        depth += 1
        steps = neighbours.follow(execution, nodes)
        positions = steps.indexes
        execution.count_array(len(positions), passes=depth + 1)
        mask = ~(chains[positions] == steps.rows[:, None]).any(axis=1)
        if hops.shortest:
            relation_targets = relations.column("target")[steps.rows]
            mask &= ~needs_inbound[positions] | (relation_targets != steps.ends)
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
            if cycle_visits:
                new_states = cycle_visits.select(keys, chains[:, 0])
            else:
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
            if cycle_visits and depth == 1:  # A cycle returns by another relation than it has left by.
                unfinished &= np.bincount(rows)[rows] > 1
            rows, nodes, chains = rows[unfinished], nodes[unfinished], chains[unfinished]
            needs_inbound = needs_inbound[unfinished]
    return results


def _find_ends(
    execution: QueryExecution, operator: Expand, batch: Batch, condition: PreparedExpression | None
) -> list[ChainEnds]:
    """Like `_list_chains`, but with few of the chains that lead to the same end."""
    follow = partial(_follow_allowed, execution, operator, batch, condition, operator.direction)
    starts = roots_of(execution, batch.columns[operator.origin])
    targets = roots_of(execution, batch.columns[operator.end]) if operator.end_is_bound else None
    return find_distinct_ends(execution, operator, starts, targets, follow)


def _connect_ends(
    execution: QueryExecution, operator: Expand, batch: Batch, condition: PreparedExpression | None
) -> list[ChainEnds] | None:
    """Return the shortest chains between bound ends by a search from both; None where that can't find them."""
    step = operator.step
    scope = execution.view_at(operator.time).scope
    assert step.repetition is not None
    if not operator.end_is_bound or scope.history or step.repetition.minimum > 1:
        return None
    if step.element_condition is not None and not cannot_fail(step.element_condition):
        return None  # It has to be tested for the relations that the start leads to.

    starts = roots_of(execution, batch.columns[operator.origin])
    targets = roots_of(execution, batch.columns[operator.end])
    is_cycle = (starts == targets) & (step.repetition.minimum > 0)
    rows = np.flatnonzero((starts > 0) & (targets > 0) & ~is_cycle)
    start_rows = rows
    if condition is None and not operator.distinct_from:  # Otherwise each row may allow other relations.
        _, firsts, groups = np.unique(starts[rows], return_index=True, return_inverse=True)
        start_rows = rows[firsts[groups]]

    follow = partial(_follow_allowed, execution, operator, batch, condition)
    results = find_shortest_chains(
        execution,
        scope,
        step.repetition,
        Pairs(rows, start_rows, starts[rows], targets[rows]),
        partial(follow, operator.direction),
        partial(follow, OPPOSITE_DIRECTIONS[operator.direction]),
    )
    if results is not None:
        results += _find_cycles(execution, operator, batch, condition, np.flatnonzero(is_cycle))
    return results


def _follow_allowed(
    execution: QueryExecution,
    operator: Expand,
    batch: Batch,
    condition: PreparedExpression | None,
    direction: Direction,
    rows: Numbers,
    nodes: Numbers,
) -> Steps:
    """Return the steps from these nodes that the chains of their rows may take."""
    steps = _find_neighbours(execution, operator, direction).follow(execution, nodes)
    execution.count_array(len(steps.rows), passes=4)  # A search sorts them, and looks them up.
    for used_variable in operator.distinct_from:
        steps = steps.select(unused_mask(execution, batch.columns[used_variable], rows[steps.indexes], steps.rows))
    if condition is not None and len(steps.rows):
        steps = steps.select(_condition_mask(execution, operator, batch, condition, rows[steps.indexes], steps.rows))
    return steps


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
            steps = _find_end_versions(execution, operator, Steps(np.arange(len(rows)), last_relations, nodes))
            selection = steps.indexes
            columns[operator.end] = execution.nodes(steps.ends, operator.time)
        if not operator.drops_chain:
            execution.count(len(selection))
            members = (chains[:, ::-1] if is_reversed(operator) else chains)[selection].tolist()
            columns[operator.step.variable] = execution.relation_chains(list(map(tuple, members)), operator.time)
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
    taken = view.reads.note_step(kinds, operator.direction) if view.reads else None
    if taken:
        taken.origins.add_all(np.flatnonzero(origins))
    for rows in adjacency.current_batches(scope, kinds):
        near, far = adjacency.column(near_end)[rows], adjacency.column(far_end)[rows]
        if taken:
            taken.ends.add_all(far[origins.take(near) > 0])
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
