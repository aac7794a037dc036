"""Find the paths that a selector takes, by searching outward along a route.

Rows with the same origin share one search. Where a shortest path never uses a relation twice, the transitions recorded
first are the paths. Otherwise, and where a selector takes more than the shortest paths, paths are enumerated in order.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

import numpy as np

from engine.database.projections.columns.end_index import find_sorted
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import Batch, Column, NodeChains, concat_batches
from engine.database.query.execution import QueryExecution
from engine.database.query.operators.expand import roots_of
from engine.database.query.paths.frontier import (
    MAX_SEARCH_STATES,
    Matrix,
    OutwardSearch,
    PathBatch,
    PathEnds,
    SearchStates,
    trace_shortest_paths,
)
from engine.database.query.paths.path_enumeration import PartialPath, PathEnumerator, shortest_cycle_length
from memql.ir import Variable, visitor
from memql.planner.operators import PathSearch


def find_paths(execution: QueryExecution, operator: PathSearch, batches: Iterator[Batch]) -> Iterator[Batch]:
    route_state_count = 1 + max([route_step.end_state for route_step in operator.route.steps], default=0)
    max_rows = max(1, MAX_SEARCH_STATES // (execution.view.scope.count * route_state_count))
    for batch in batches:
        starts = roots_of(execution, batch.columns[operator.origin])
        rows = np.flatnonzero(starts > 0)
        rows = rows[np.argsort(starts[rows], kind="stable")]
        for offset in range(0, len(rows), max_rows):
            result = _find_batch_paths(execution, operator, batch, rows[offset : offset + max_rows], starts)
            execution.count(result.size)
            yield result


def _find_batch_paths(
    execution: QueryExecution, operator: PathSearch, batch: Batch, rows: Numbers, starts: Numbers
) -> Batch:
    """Return the paths of these rows, with one search per distinct origin."""
    count = execution.view.scope.count
    if _depends_on_row(operator):
        origin_rows, keys = rows, np.arange(len(rows))
    else:
        _, first_positions, keys = np.unique(starts[rows], return_index=True, return_inverse=True)
        origin_rows = rows[first_positions]
    targets: Numbers | None = None
    if operator.end_is_bound:
        ends = roots_of(execution, batch.columns[operator.end])[rows]
        rows, keys = rows[ends > 0], (keys * count + ends)[ends > 0]
        targets = np.unique(keys)
    order = np.argsort(keys, kind="stable")
    parts = []
    for path_batch in _search_paths(
        execution, operator, OutwardSearch(execution, operator, batch, origin_rows, starts[origin_rows], targets)
    ):
        path_keys = path_batch.start * count + path_batch.nodes[:, -1] if operator.end_is_bound else path_batch.start
        paths, places = find_sorted(keys[order], path_keys)
        input_rows = rows[order[places]]
        for positions, columns in _path_columns(execution, operator, path_batch):
            selection = np.flatnonzero(np.isin(paths, positions))
            indexes = np.searchsorted(positions, paths[selection])
            parts.append(
                batch.take(input_rows[selection]).with_columns(
                    {variable: column.take(indexes) for variable, column in columns.items()}
                )
            )
    return concat_batches([part for part in parts if part.size])


def _depends_on_row(operator: PathSearch) -> bool:
    """Return whether the conditions of the route depend on more of a row than its origin."""
    conditions_and_variables = [
        (step.conditions, {*step.start_nodes, step.relation, *step.end_nodes}) for step in operator.route.steps
    ]
    conditions_and_variables += [
        (state.conditions, {*state.nodes, operator.end}) for state in operator.route.final_states
    ]
    origin = {operator.origin}
    return any(
        visitor.free_variables(condition) - bound_variables - origin
        for conditions, bound_variables in conditions_and_variables
        for condition in conditions
    )


def _search_paths(execution: QueryExecution, operator: PathSearch, search: OutwardSearch) -> Iterator[PathBatch]:
    selector, route, states = operator.selector, operator.route, search.states
    takes_all_shortest = selector.method == "lengths"
    if not route.never_repeats or selector.count > 1:
        yield from _enumerate_paths(execution, operator, states, search.run("all"))
        return
    if not route.cycles_may_repeat or selector.acyclic or not search.may_return_to_start():
        ends = search.run("shortest" if takes_all_shortest else "one")
        yield from trace_shortest_paths(execution, states, _without_cycles(states, ends) if selector.acyclic else ends)
        return
    ends = search.run("all")
    is_cycle = _is_back_at_start(states, ends.states)
    yield from _enumerate_paths(execution, operator, states, ends.filter(is_cycle))
    states.keep_shortest(one_per_state=not takes_all_shortest)
    yield from trace_shortest_paths(execution, states, ends.filter(~is_cycle))


def _is_back_at_start(states: SearchStates, numbers: Numbers) -> Mask:
    """Return which of the states are back at the node where their search began."""
    start_nodes = states.node[np.flatnonzero(states.depth == 0)][states.start[numbers]]
    result: Mask = (states.node[numbers] == start_nodes) & (states.depth[numbers] > 0)
    return result


def _without_cycles(states: SearchStates, ends: PathEnds) -> PathEnds:
    """Drop the ends at the start node: such a path visits its first node twice."""
    return ends.filter(~_is_back_at_start(states, ends.states))


def _enumerate_paths(
    execution: QueryExecution, operator: PathSearch, states: SearchStates, ends: PathEnds
) -> Iterator[PathBatch]:
    """Enumerate the paths that the selector takes, separately for each start and end."""
    selector, route = operator.selector, operator.route
    if selector.acyclic:
        ends = _without_cycles(states, ends)
    enumerator = PathEnumerator(execution, states, selector, route.max_length)
    groups: dict[tuple[int, int], list[tuple[int, int]]] = defaultdict(list)
    for state, final_state in zip(ends.states.tolist(), ends.final_states.tolist(), strict=True):
        groups[int(states.start[state]), int(states.node[state])].append((state, final_state))
    cycle_states = set(ends.states[_is_back_at_start(states, ends.states)].tolist())
    is_symmetric = not any(
        visitor.free_variables(part) & {*route_step.start_nodes, *route_step.end_nodes}
        for route_step in route.steps
        for part in route_step.conditions
    )
    paths: list[tuple[int, PartialPath]] = []
    for (start, _), group in groups.items():
        cycle_length = None
        if route.cycles_may_repeat and is_symmetric and group[0][0] in cycle_states:
            cycle_length = shortest_cycle_length(states, start)
            if cycle_length is None or (route.max_length is not None and cycle_length > route.max_length):
                continue
            cycle_length = cycle_length if selector.count == 1 else None
        paths += [(start, path) for path in enumerator.select_paths(group, cycle_length)]
    for length in sorted({len(path.relations) for _, path in paths}):
        yield _path_batch([(start, path) for start, path in paths if len(path.relations) == length], length)


def _path_batch(paths: Sequence[tuple[int, PartialPath]], length: int) -> PathBatch:
    def matrix(rows: list[tuple[int, ...]], width: int) -> Matrix:
        return np.array(rows, np.int64).reshape(len(paths), width)

    return PathBatch(
        np.array([start for start, _ in paths], np.int64),
        np.array([path.final_state for _, path in paths], np.int64),
        matrix([path.relations for _, path in paths], length),
        matrix([path.route_steps for _, path in paths], length),
        matrix([path.nodes for _, path in paths], length + 1),
    )


# Paths as rows


def _path_columns(
    execution: QueryExecution, operator: PathSearch, paths: PathBatch
) -> Iterator[tuple[Numbers, dict[Variable, Column]]]:
    """Yield the variables of the paths, grouped by sequence of route steps, with the positions of the group's paths."""
    if not len(paths.start):
        return
    sequences = np.column_stack([paths.route_steps, paths.final_states])
    unique_sequences, sequence_numbers = np.unique(sequences, axis=0, return_inverse=True)
    sequence_numbers = sequence_numbers.reshape(-1)
    for number, sequence in enumerate(unique_sequences.tolist()):
        positions = np.flatnonzero(sequence_numbers == number)
        values = _variable_values(operator, sequence[:-1], sequence[-1], paths, positions)
        columns: dict[Variable, Column] = {}
        for variable in operator.variables:
            parts = values.get(variable, [])
            if variable == operator.end:
                parts = [paths.nodes[positions, -1]]
            columns[variable] = _make_column(execution, operator, variable, parts, len(positions))
        yield positions, columns


def _variable_values(
    operator: PathSearch, route_steps: Sequence[int], final_state: int, paths: PathBatch, positions: Numbers
) -> dict[Variable, list[Numbers]]:
    """Return the nodes or relations that each variable receives along this sequence of route steps and in the final
    state."""
    values: dict[Variable, list[Numbers]] = defaultdict(list)
    for index, route_step in enumerate(route_steps):
        for update in operator.route.steps[route_step].updates:
            match update.part:
                case "near":
                    values[update.variable].append(paths.nodes[positions, index])
                case "relation":
                    values[update.variable].append(paths.relations[positions, index])
                case "far":
                    values[update.variable].append(paths.nodes[positions, index + 1])
    for update in operator.route.final_states[final_state].updates:
        values[update.variable].append(paths.nodes[positions, len(route_steps)])
    return values


def _make_column(
    execution: QueryExecution, operator: PathSearch, variable: Variable, parts: list[Numbers], size: int
) -> Column:
    lasting, time = execution.view_at(operator.time).scope.last_known_versions, operator.time
    if variable.type.name == "node":
        return execution.nodes(lasting(parts[0]), time)
    if variable.type.name == "relation":
        return execution.relations(parts[0], time)
    member = variable.type.member
    is_node_list = member is not None and member.name == "node"
    ordered = [
        lasting(part) if is_node_list else part for part in (parts[::-1] if operator.route.is_reversed else parts)
    ]
    rows = np.column_stack(ordered).tolist() if ordered else [()] * size
    lists: list[tuple[int, ...] | None] = [tuple(row) for row in rows]
    return NodeChains(lists, execution.time_index(time)) if is_node_list else execution.relation_chains(lists, time)
