"""Repeat a group of a path pattern, such as ((a)-->(b)){1,4}, from the nodes of a batch.

All rows go through the group together, one iteration at a time, by running its subplan. The bindings of an iteration
refer to those of the previous one, and lists are built only for the paths that are returned.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import (
    Batch,
    Column,
    NodeChains,
    Nodes,
    RelationChains,
    Relations,
    Values,
    concat_columns,
    relations_per_row,
)
from engine.database.query.execution import QueryExecution
from engine.database.query.operators.expand import RowExtension, join_input_rows, roots_of, unused_mask
from engine.database.query.paths.frontier import Matrix
from engine.database.query.paths.path_selection import SubplanRunner
from memql.ir import Variable
from memql.planner.operators import Argument, ReadTime, Repeat, is_reversed
from memql.planner.traversal import walk_operators


@dataclass(frozen=True, slots=True)
class _Iteration:
    """One iteration of the group.

    Each path continues the path `parents` of the previous iteration. `rows` is the input row it started from and
    `nodes` the identity it has reached. `relations` holds the relations followed in this iteration, padded with 0.
    """

    parents: Numbers
    rows: Numbers
    nodes: Numbers
    relations: Matrix
    columns: Mapping[Variable, Column]


def repeat_group(
    execution: QueryExecution, operator: Repeat, batches: Iterator[Batch], run_subplan: SubplanRunner
) -> Iterator[Batch]:
    for batch in batches:
        result = _repeat_batch(execution, operator, batch, run_subplan)
        execution.count(result.size)
        yield result


def _repeat_batch(execution: QueryExecution, operator: Repeat, batch: Batch, run_subplan: SubplanRunner) -> Batch:
    hops, scope = operator.step.repetition, execution.view_at(operator.time).scope
    start = roots_of(execution, batch.columns[operator.origin])
    rows = np.flatnonzero(start > 0)
    used_relations, path_nodes = np.empty((len(rows), 0), np.int64), start[rows][:, None]
    iterations = [_Iteration(np.arange(len(rows)), rows, start[rows], used_relations, {})]
    results, held_relations = [], 0
    if hops.minimum == 0:
        visible = np.flatnonzero(scope.last_known_versions(iterations[0].nodes) > 0)
        results.append(_path_rows(execution, operator, batch, [_take(iterations[0], visible)]))
    while len(rows) and (hops.maximum is None or len(iterations) <= hops.maximum):
        iteration = _next_iteration(execution, operator, batch, run_subplan, iterations[-1])
        mask = _disjoint_mask(used_relations[iteration.parents], iteration.relations)
        for used_variable in operator.distinct_from:
            for column in iteration.relations.T:
                mask &= unused_mask(execution, batch.columns[used_variable], iteration.rows, column) | (column == 0)
        if operator.step.acyclic:
            mask &= ~(path_nodes[iteration.parents] == iteration.nodes[:, None]).any(axis=1)
        iteration = _take(iteration, np.flatnonzero(mask))
        used_relations = np.column_stack([used_relations[iteration.parents], iteration.relations])
        if operator.step.acyclic:
            path_nodes = np.column_stack([path_nodes[iteration.parents], iteration.nodes])
        iterations.append(iteration)
        if not len(iteration.rows):
            break
        held_relations += used_relations.size
        execution.hold_paths(held_relations)
        if len(iterations) > hops.minimum:
            results.append(_path_rows(execution, operator, batch, iterations))
    return join_input_rows(batch, results)


def _next_iteration(
    execution: QueryExecution, operator: Repeat, batch: Batch, run_subplan: SubplanRunner, previous: _Iteration
) -> _Iteration:
    """Run the group once more, from the nodes that the previous iteration reached."""
    variables = next(part.variables for part in walk_operators(operator.inner) if isinstance(part, Argument))
    columns = {
        variable: batch.columns[variable].take(previous.rows)
        for variable in variables
        if variable != operator.inner_start
    }
    begin_nodes = execution.nodes(
        execution.view_at(operator.time).scope.last_known_versions(previous.nodes), operator.time
    )
    parts, parents = run_subplan(Batch(len(previous.rows), {**columns, operator.inner_start: begin_nodes}))
    execution.count(len(parents))
    bound_variables = [inner for inner, _ in operator.step.lists] + [
        hop.variable for hop in operator.step.pattern.steps
    ]
    if not len(parents):
        empty = np.empty(0, np.int64)
        return _Iteration(empty, empty, empty, np.empty((0, 0), np.int64), {})
    group_columns = {
        variable: concat_columns([part.columns[variable] for part in parts])
        for variable in dict.fromkeys((*bound_variables, operator.inner_end))
    }
    nodes = roots_of(execution, group_columns[operator.inner_end])
    relations = np.column_stack([_relation_matrix(group_columns[hop.variable]) for hop in operator.step.pattern.steps])
    return _Iteration(parents, previous.rows[parents], nodes, relations, group_columns)


def _relation_matrix(column: Column) -> Matrix:
    """Return the relations of each row as a matrix, padded with 0."""
    if isinstance(column, Relations):
        return column.numbers[:, None]
    chains = relations_per_row(column)
    matrix = np.zeros((len(chains), max(map(len, chains), default=0)), np.int64)
    for row, chain in enumerate(chains):
        matrix[row, : len(chain)] = chain
    return matrix


def _disjoint_mask(used_relations: Matrix, relations: Matrix) -> Mask:
    """Return where no relation of this iteration was used before."""
    mask = np.ones(len(relations), np.bool_)
    for column in relations.T:
        mask &= ~((used_relations == column[:, None]) & (column[:, None] > 0)).any(axis=1)
    return mask


def _take(iteration: _Iteration, positions: Numbers) -> _Iteration:
    columns = {variable: column.take(positions) for variable, column in iteration.columns.items()}
    return _Iteration(
        iteration.parents[positions],
        iteration.rows[positions],
        iteration.nodes[positions],
        iteration.relations[positions],
        columns,
    )


def _path_rows(
    execution: QueryExecution, operator: Repeat, batch: Batch, iterations: Sequence[_Iteration]
) -> RowExtension:
    """Return the paths that end with the last of these iterations: their input rows, and their variables.

    The bindings of all iterations become lists, in the order in which the group is written.
    """
    last = iterations[-1]
    ends = execution.view_at(operator.time).scope.last_known_versions(last.nodes)
    is_match = np.ones(len(last.rows), np.bool_)
    if operator.end_is_bound:
        is_match = roots_of(execution, batch.columns[operator.end])[last.rows] == last.nodes
    positions = np.flatnonzero(is_match)
    rows, ends = last.rows[positions], ends[positions]
    steps: list[tuple[_Iteration, Numbers]] = []
    for iteration in iterations[:0:-1]:
        steps.append((iteration, positions))
        positions = iteration.parents[positions]
    if not is_reversed(operator):
        steps.reverse()
    relation_blocks = [iteration.relations[selection] for iteration, selection in steps]
    relation_rows = np.column_stack(relation_blocks).tolist() if relation_blocks else [[] for _ in rows]
    relation_lists = execution.relation_chains(
        [tuple(filter(None, relations)) for relations in relation_rows], operator.time
    )
    columns: dict[Variable, Column] = {operator.step.variable: relation_lists}
    for inner, outer in operator.step.lists:
        members = [iteration.columns[inner].take(selection) for iteration, selection in steps]
        columns[outer] = _list_column(execution, outer, operator.time, members, len(rows))
    if not operator.end_is_bound:
        columns[operator.end] = execution.nodes(ends, operator.time)
    return rows, columns


def _list_column(
    execution: QueryExecution, variable: Variable, time: ReadTime | None, columns: Sequence[Column], size: int
) -> Column:
    """Return the list variable outside of the group that collects a variable of the group over all iterations."""
    member = variable.type.member
    if member is not None and member.name in ("node", "relation"):
        numbers = [column.numbers for column in columns if isinstance(column, Nodes | Relations)]
        rows = np.column_stack(numbers).tolist() if numbers else [()] * size
        lists: list[tuple[int, ...] | None] = [tuple(row) for row in rows]
        time_index = execution.time_index(time)
        return NodeChains(lists, time_index) if member.name == "node" else RelationChains(lists, time_index)
    values = [column.datums(execution.graph) for column in columns]
    return Values([[column[row] for column in values] for row in range(size)])
