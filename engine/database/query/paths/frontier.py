"""Search outward from a set of nodes along the route of a path pattern, breadth first and for all nodes at once.

A search state is a node in a state of the route, reached from one of the start nodes. Each state is reached once, at
its minimum distance, and its relations are read once. The caller chooses which of the transitions to a state are
recorded.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Literal

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.end_index import find_sorted
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import Batch, Column
from engine.database.query.execution import PreparedExpression, QueryExecution
from engine.database.query.operators.neighbours import follow_relations
from memql import ir
from memql.ir import Expression, Variable
from memql.planner.operators import PathSearch
from memql.planner.path_routes import RouteStep
from memql.types.expression_types import BOOLEAN

Retention = Literal["one", "shortest", "all"]
"""The transitions recorded per search state: one on a shortest path, all on shortest paths, or all."""
MAX_SEARCH_STATES = 2**26
"""Search states per search. Their lookup table spans a quarter of a gigabyte of addresses, but only used pages are
allocated."""


@dataclass(slots=True)
class SearchStates:
    """Search states by number.

    Each has the start it was reached from, the identity of its node, its state of the route and its distance.
    `transitions` records how the states were reached.
    """

    start: Numbers
    node: Numbers
    route_state: Numbers
    depth: Numbers
    transitions: list[tuple[Numbers, Numbers, Numbers, Numbers]] = field(default_factory=list)
    """Source states, target states, relations and indexes of route steps."""

    def append(self, start: Numbers, node: Numbers, route_state: Numbers, depth: int) -> Numbers:
        """Add search states and return their numbers."""
        count = len(self.start)
        self.start = np.concatenate([self.start, start])
        self.node = np.concatenate([self.node, node])
        self.route_state = np.concatenate([self.route_state, route_state])
        self.depth = np.concatenate([self.depth, np.full(len(start), depth, np.int64)])
        return np.arange(count, count + len(start))

    def keep_shortest(self, *, one_per_state: bool) -> None:
        """Keep only the transitions on shortest paths; with `one_per_state`, only the first to each."""
        sources, targets, relations, route_steps = self.all_transitions()
        selection = np.flatnonzero(self.depth[targets] == self.depth[sources] + 1)
        if one_per_state:
            _, first = np.unique(targets[selection], return_index=True)
            selection = selection[first]
        self.transitions = [(sources[selection], targets[selection], relations[selection], route_steps[selection])]

    def all_transitions(self) -> tuple[Numbers, Numbers, Numbers, Numbers]:
        empty = np.empty(0, np.int64)
        columns = [np.concatenate([empty, *(part[index] for part in self.transitions)]) for index in range(4)]
        return columns[0], columns[1], columns[2], columns[3]


@dataclass(frozen=True, slots=True)
class PathEnds:
    """Search states where a path may end, each with the index of the final state of the route."""

    states: Numbers
    final_states: Numbers

    def filter(self, mask: Mask) -> PathEnds:
        return PathEnds(self.states[mask], self.final_states[mask])


class OutwardSearch:
    """A search from the origin nodes of these rows of a batch.

    With `targets`, only these ends count, and a start is finished once all of its ends are found, unless all
    transitions are recorded.
    """

    def __init__(
        self,
        execution: QueryExecution,
        operator: PathSearch,
        batch: Batch,
        rows: Numbers,
        starts: Numbers,
        targets: Numbers | None,
    ) -> None:
        self.execution, self.operator, self.batch, self.rows = execution, operator, batch, rows
        self.view = execution.view_at(operator.time)
        self.count = self.view.scope.count
        self.targets = targets
        """Sorted unique keys of the requested ends: start number times `count`, plus the identity of the end."""
        self._missing_ends = None if targets is None else np.bincount(targets // self.count, minlength=len(rows))
        """The number of ends still to be found for each start."""
        self._step_conditions = [self._prepare_conditions(route_step.conditions) for route_step in operator.route.steps]
        self._final_conditions = [self._prepare_conditions(state.conditions) for state in operator.route.final_states]
        self._route_state_count = 1 + max([route_step.end_state for route_step in operator.route.steps], default=0)
        empty = np.empty(0, np.int64)
        self.states = SearchStates(empty, empty, empty, empty)
        self._start_states = self.states.append(np.arange(len(rows)), starts, np.zeros(len(rows), np.int64), 0)

    def may_return_to_start(self) -> bool:
        """Return whether a path may end at its start node."""
        return self.targets is None or bool(np.isin(self._node_keys(self._start_states), self.targets).any())

    def _prepare_conditions(self, conditions: Sequence[Expression]) -> PreparedExpression | None:
        if not conditions:
            return None
        conjunction = (
            conditions[0] if len(conditions) == 1 else ir.BooleanOperation("AND", tuple(conditions), type=BOOLEAN)
        )
        return self.execution.prepare(conjunction)

    def run(self, retention: Retention) -> PathEnds:
        """Run the search and return the ends of paths, nearer ones first. Unless all transitions are recorded, an end
        counts only at its minimum distance."""
        states, max_length = self.states, self.operator.route.max_length
        state_numbers = np.zeros(len(self.rows) * self.count * self._route_state_count, np.int32)
        state_numbers[self._node_keys(self._start_states) * self._route_state_count] = self._start_states + 1
        self._found_nodes = np.zeros(len(self.rows) * self.count, np.bool_)
        end_states = np.array([route_step.end_state for route_step in self.operator.route.steps], np.int64)
        ends = [self._find_ends(self._start_states, retention)]
        frontier, depth = self._unfinished(self._start_states, retention), 0
        while len(frontier) and (max_length is None or depth < max_length):
            depth += 1
            sources, relations, nodes, route_steps = self._follow_steps(frontier)
            route_states = end_states[route_steps]
            start = states.start[sources]
            keys = (start * self.count + nodes) * self._route_state_count + route_states
            unreached = np.flatnonzero(state_numbers[keys] == 0)
            _, first = np.unique(keys[unreached], return_index=True)
            selection = unreached[np.sort(first)]
            new_states = states.append(start[selection], nodes[selection], route_states[selection], depth)
            state_numbers[keys[selection]] = new_states + 1
            recorded = (
                selection if retention == "one" else unreached if retention == "shortest" else np.arange(len(keys))
            )
            targets = state_numbers[keys[recorded]].astype(np.int64) - 1
            states.transitions.append((sources[recorded], targets, relations[recorded], route_steps[recorded]))
            ends.append(self._find_ends(new_states, retention))
            frontier = self._unfinished(new_states, retention)
        return PathEnds(
            np.concatenate([end.states for end in ends]), np.concatenate([end.final_states for end in ends])
        )

    def _node_keys(self, numbers: Numbers) -> Numbers:
        """Return the start and the node of each of these states as one number, like `targets`."""
        return self.states.start[numbers] * self.count + self.states.node[numbers]

    def _unfinished(self, numbers: Numbers, retention: Retention) -> Numbers:
        """Return the states of starts that have ends left to find."""
        if self._missing_ends is None or retention == "all":
            return numbers
        lacks_ends = self._missing_ends[self.states.start[numbers]] > 0
        return numbers[lacks_ends]

    def _follow_steps(self, frontier: Numbers) -> tuple[Numbers, Numbers, Numbers, Numbers]:
        """Follow every relation from these states. Returns the source states, the relations, the nodes reached, and the
        indexes of the route steps."""
        empty = np.empty(0, np.int64)
        parts: list[tuple[Numbers, Numbers, Numbers, Numbers]] = [(empty, empty, empty, empty)]
        for number, route_step in enumerate(self.operator.route.steps):
            from_states = frontier[self.states.route_state[frontier] == route_step.start_state]
            if not len(from_states):
                continue
            indexes, relations, nodes = follow_relations(
                self.execution, self.view, self.states.node[from_states], route_step.direction, route_step.kinds
            )
            sources = from_states[indexes]
            if (condition := self._step_conditions[number]) is not None and len(sources):
                selection = np.flatnonzero(condition.mask(self._condition_batch(route_step, sources, relations, nodes)))
                sources, relations, nodes = sources[selection], relations[selection], nodes[selection]
            parts.append((sources, relations, nodes, np.full(len(sources), number, np.int64)))
        columns = [np.concatenate([part[column] for part in parts]) for column in range(4)]
        return columns[0], columns[1], columns[2], columns[3]

    def _condition_batch(self, route_step: RouteStep, sources: Numbers, relations: Numbers, nodes: Numbers) -> Batch:
        """Return these steps as rows on which the conditions of the route can be evaluated."""
        lasting, time = self.view.scope.last_known_versions, self.operator.time
        columns: dict[Variable, Column] = {route_step.relation: self.execution.relations(relations, time)}
        columns |= {
            variable: self.execution.nodes(lasting(self.states.node[sources]), time)
            for variable in route_step.start_nodes
        }
        columns |= {variable: self.execution.nodes(lasting(nodes), time) for variable in route_step.end_nodes}
        return self.batch.take(self.rows[self.states.start[sources]]).with_columns(columns)

    def _find_ends(self, numbers: Numbers, retention: Retention) -> PathEnds:
        """Return the requested ends among these states."""
        end_states, final_states = [np.empty(0, np.int64)], [np.empty(0, np.int64)]
        states, scope = self.states, self.view.scope
        for number, final_state in enumerate(self.operator.route.final_states):
            candidates = numbers[states.route_state[numbers] == final_state.state]
            if final_state.state == 0:
                candidates = candidates[scope.visible_versions(states.node[candidates]) > 0]
            if self.targets is not None:
                candidates = candidates[np.isin(self._node_keys(candidates), self.targets)]
            if (condition := self._final_conditions[number]) is not None and len(candidates):
                nodes: Column = self.execution.nodes(
                    scope.last_known_versions(states.node[candidates]), self.operator.time
                )
                columns = dict.fromkeys((*final_state.nodes, self.operator.end), nodes)
                start_rows = self.rows[states.start[candidates]]
                candidates = candidates[condition.mask(self.batch.take(start_rows).with_columns(columns))]
            end_states.append(candidates)
            final_states.append(np.full(len(candidates), number, np.int64))
        ends = PathEnds(np.concatenate(end_states), np.concatenate(final_states))
        if retention == "all":
            return ends
        return self._nearest_ends(ends, retention)

    def _nearest_ends(self, ends: PathEnds, retention: Retention) -> PathEnds:
        """Drop ends whose node was found at a smaller distance, and repeated nodes where only one path is kept."""
        nodes = self._node_keys(ends.states)
        selection = np.flatnonzero(~self._found_nodes[nodes])
        unique, first = np.unique(nodes[selection], return_index=True)
        if retention == "one":
            selection = selection[np.sort(first)]
        self._found_nodes[unique] = True
        if self._missing_ends is not None:
            self._missing_ends -= np.bincount(unique // self.count, minlength=len(self._missing_ends))
        return PathEnds(ends.states[selection], ends.final_states[selection])


type Matrix = NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class PathBatch:
    """Paths of the same length: the start and final state of each, and matrices of their relations, steps and nodes."""

    start: Numbers
    final_states: Numbers
    relations: Matrix
    route_steps: Matrix
    nodes: Matrix


def trace_shortest_paths(execution: QueryExecution, states: SearchStates, ends: PathEnds) -> list[PathBatch]:
    """Return every path along the recorded transitions to these ends, grouped by length.

    The transitions must lead from nearer to farther states, so that each path is a shortest one.
    """
    sources, targets, relations, route_steps = states.all_transitions()
    order = np.argsort(targets, kind="stable")
    sources, targets, relations, route_steps = sources[order], targets[order], relations[order], route_steps[order]
    paths, held_relations = [], 0
    for depth in np.unique(states.depth[ends.states]).tolist():
        selection = np.flatnonzero(states.depth[ends.states] == depth)
        current, final_states = ends.states[selection], ends.final_states[selection]
        empty = np.empty((len(current), 0), np.int64)
        path_relations, path_steps, path_nodes = empty, empty, states.node[current][:, None]
        for _ in range(depth):
            rows, positions = find_sorted(targets, current)
            current, final_states = sources[positions], final_states[rows]
            path_relations = np.column_stack([relations[positions], path_relations[rows]])
            path_steps = np.column_stack([route_steps[positions], path_steps[rows]])
            path_nodes = np.column_stack([states.node[current], path_nodes[rows]])
            execution.count(len(rows))
            execution.hold_paths(held_relations + path_relations.size)
        held_relations += path_relations.size
        paths.append(PathBatch(states.start[current], final_states, path_relations, path_steps, path_nodes))
    return paths
