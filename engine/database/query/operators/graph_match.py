"""GraphMatch: match a pattern in the graph store, or run its operators on the cache.

The store returns the numbers of relations. Their visibility, their uniqueness and all conditions are decided here, and
the matches are put in the order in which the cache finds them: no result, with a LIMIT either, depends on who answered.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.graph.database import GraphError
from engine.database.query.batch import FIRST_BATCH_ROWS, MAX_BATCH_ROWS, Batch, Column, Nodes, Relations
from engine.database.query.columns.row_comparison import find_group_starts
from engine.database.query.execution import PreparedExpression, QueryExecution, kind_mask
from engine.database.query.graph.store_choice import BEHIND, StoreChoice, choose_store, has_pattern_data, max_graph_rows
from memql.explain.store_calls import StoreCall
from memql.ir import Expression, Variable, visitor
from memql.optimizer.graph_engine import step_lengths
from memql.planner.operators import Expand, Filter, GraphMatch, is_reversed


@dataclass(frozen=True, slots=True)
class _Matches:
    """Matches, one in each row. `nodes` has dense ids. `relations` has, for the variable of each step, a column of row
    numbers for each relation that the step may have: in the order in which they are followed, then zeros."""

    nodes: dict[Variable, Numbers]
    relations: dict[Variable, list[Numbers]]

    def __len__(self) -> int:
        return len(next(iter(self.nodes.values())))

    def take(self, rows: Numbers | slice) -> _Matches:
        return _Matches(
            {variable: column[rows] for variable, column in self.nodes.items()},
            {variable: [column[rows] for column in columns] for variable, columns in self.relations.items()},
        )


def match_pattern(execution: QueryExecution, operator: GraphMatch, cached_rows: Iterator[Batch]) -> Iterator[Batch]:
    """Yield the matches from the graph store, or else `cached_rows`, which have not been started."""
    choice = choose_store(execution, operator)
    execution.wants_graph |= choice.wants_graph
    execution.record_call(operator, choice.call)
    columns = None if choice.statement is None else _query_graph(execution, operator, choice)
    if columns is None:
        yield from cached_rows
        return
    matches = _sort_as_cache(operator, _visible_matches(execution, operator, columns))
    conditions = [each for part in operator.parts if isinstance(part, Filter) for each in part.conditions]
    prepared = [(condition, execution.prepare(condition)) for condition in conditions]
    start, size = 0, FIRST_BATCH_ROWS if operator.first else MAX_BATCH_ROWS
    while start < len(matches):
        batch = _bind_variables(execution, operator, matches.take(slice(start, start + size)))
        start, size = start + size, min(MAX_BATCH_ROWS, size * 2)
        for condition, test in prepared:
            batch = batch.filter(_condition_mask(condition, test, batch)) if batch.size else batch
        execution.count(batch.size)
        yield batch


def _query_graph(execution: QueryExecution, operator: GraphMatch, choice: StoreChoice) -> list[Numbers] | None:
    """Return the columns of the store's result; None if the cache has to answer after all."""
    view, statement = execution.view, choice.statement
    assert statement is not None
    try:
        columns, position = view.stores.graph.read_columns(
            statement.text, statement.parameters, deadline_ms=choice.deadline_ms
        )
    except GraphError as error:
        execution.graph.check()
        problem = str(error)
    else:
        row_count, limits = len(columns[0]), view.limits
        if row_count > max_graph_rows(execution) or row_count * (len(columns) - 1) > limits.query_path_relations:
            problem = "the graph store found more matches than a query may hold"
        elif not has_pattern_data(view, operator, position, tests_values=bool(statement.conditions)):
            problem = BEHIND
        else:
            return columns
    execution.record_call(operator, StoreCall("adjacency", f"fallback: {problem}"))
    return None


def _visible_matches(execution: QueryExecution, operator: GraphMatch, columns: Sequence[Numbers]) -> _Matches:
    """Return the rows of the store that are matches for this caller, by the rules of `Scan` and `Expand`."""
    scope, scan = execution.view.scope, operator.scan
    start_roots, *relation_columns = columns
    starts = (scope.last_known_versions if scan.includes_retired else scope.visible_versions)(start_roots)
    relations = {}
    for expand in operator.expands:
        width = step_lengths(expand.step).stop - 1
        relations[expand.step.variable], relation_columns = relation_columns[:width], relation_columns[width:]
    matches = _Matches({scan.variable: starts}, relations)
    matches = matches.take(np.flatnonzero((starts > 0) & kind_mask(execution, starts, scan.kinds)))
    for expand in operator.expands:
        execution.graph.check()
        matches = _follow_step(execution, expand, matches)
    return matches


def _follow_step(execution: QueryExecution, expand: Expand, matches: _Matches) -> _Matches:
    """Return the matches in which the caller may follow the relations of this step, with the node at its end."""
    scope, adjacency, step = execution.view.scope, execution.view.adjacency, expand.step
    roots = scope.columns.column("root")[matches.nodes[expand.origin]]
    used_columns = [column for variable in expand.distinct_from for column in matches.relations[variable]]
    visited_roots = [roots]
    mask: Mask = np.ones(len(matches), np.bool_)
    for rows in matches.relations[step.variable]:
        is_outgoing = adjacency.column("source")[rows] == roots
        ends = np.where(is_outgoing, adjacency.column("target")[rows], adjacency.column("source")[rows])
        # A relation from a node to itself is outgoing, unless the step follows it backwards.
        reaches_retired = (is_outgoing & (expand.direction != "in")) | expand.passes_retired | expand.end_is_bound
        is_allowed = adjacency.is_current(scope, rows) & adjacency.has_visible_ends(
            scope, rows, roots, ends, reaches_retired, step.kinds
        )
        if step.kinds is not None:
            is_allowed &= adjacency.are_of_kinds(rows, step.kinds)
        for used_rows in used_columns:
            is_allowed &= rows != used_rows
        for earlier_roots in visited_roots if step.acyclic and step.repetition is not None else ():
            is_allowed &= ends != earlier_roots
        mask &= is_allowed | (rows == 0)
        roots = np.where(rows == 0, roots, ends)
        used_columns.append(rows)
        visited_roots.append(roots)
    if expand.end_is_bound:
        return matches.take(np.flatnonzero(mask))
    versions = scope.last_known_versions(roots)
    mask &= kind_mask(execution, versions, expand.kinds)
    return _Matches({**matches.nodes, expand.end: versions}, matches.relations).take(np.flatnonzero(mask))


def _sort_as_cache(operator: GraphMatch, matches: _Matches) -> _Matches:
    """Sort by the start, then by the relations of each step, shorter chains first. Remove duplicates."""
    keys = [] if operator.expands[0].reads_all else [matches.nodes[operator.scan.variable]]
    for expand in operator.expands:
        columns = matches.relations[expand.step.variable]
        keys += [np.count_nonzero(columns, axis=0), *columns] if len(columns) > 1 else columns
    order = np.lexsort(keys[::-1])
    return matches.take(order[find_group_starts(keys, order)])


def _bind_variables(execution: QueryExecution, operator: GraphMatch, matches: _Matches) -> Batch:
    """Return the matches as rows, without those in whose chains a relation fails the condition of its step."""
    columns: dict[Variable, Column] = {
        variable: execution.nodes(dense_ids, None) for variable, dense_ids in matches.nodes.items()
    }
    for expand in operator.expands:
        relations = matches.relations[expand.step.variable]
        if expand.step.repetition is None:
            columns[expand.step.variable] = execution.relations(relations[0], None)
            continue
        padded_chains = np.array(relations, np.int64).reshape(len(relations), len(matches)).T.tolist()
        order = -1 if is_reversed(expand) else 1
        chains: list[tuple[int, ...] | None] = [tuple(filter(None, chain[::order])) for chain in padded_chains]
        columns[expand.step.variable] = execution.relation_chains(chains, None)
    batch = Batch(len(matches), columns)
    mask: Mask = np.ones(batch.size, np.bool_)
    for step in (expand.step for expand in operator.expands):
        if step.element is None or step.element_condition is None:
            continue
        test = execution.prepare(step.element_condition)
        for rows in matches.relations[step.variable]:
            if len(selection := np.flatnonzero(mask & (rows > 0))):
                elements = batch.take(selection).with_columns(
                    {step.element: execution.relations(rows[selection], None)}
                )
                mask[selection] = _condition_mask(step.element_condition, test, elements)
    return batch.filter(mask)


def _condition_mask(condition: Expression, test: PreparedExpression, batch: Batch) -> Mask:
    """Return the rows for which a condition is true. One on a single node or relation is tested once for each, so that
    it takes no more steps than in the cache, where it is tested before the next relation multiplies the rows."""
    variables = list(visitor.free_variables(condition))
    if len(variables) != 1 or not isinstance(column := batch.columns[variables[0]], Nodes | Relations):
        return test.mask(batch)
    _, first_rows, indexes = np.unique(column.numbers, return_index=True, return_inverse=True)
    mask: Mask = test.mask(Batch(len(first_rows), {variables[0]: column.take(first_rows)}))[indexes]
    return mask
