"""Find the shortest chains between given pairs of nodes, by a breadth-first search from both ends.

All pairs advance together, and those with the same start share the search from there.
"""

from collections.abc import Callable
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.end_index import find_sorted, sort_order
from engine.database.projections.columns.shared_access import isin_sorted, unite
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.columns.visibility import Scope
from engine.database.query.execution import QueryExecution
from engine.database.query.operators.distinct_ends import ChainEnds
from engine.database.query.operators.neighbours import Steps
from memql.syntax.ast import Repetition

type StepFinder = Callable[[Numbers, Numbers], Steps]
"""Takes rows of the batch and their nodes, and returns the steps that a chain may take from there."""


class Pairs(NamedTuple):
    """The ends of the chains of some `rows` of a batch. `start_rows` has, for each, the row whose search it uses."""

    rows: Numbers
    start_rows: Numbers
    starts: Numbers
    targets: Numbers


class _Level(NamedTuple):
    """The steps of one depth: the state that each reaches, ascending, the state before it, and its relation."""

    states: Numbers
    parents: Numbers
    relations: Numbers


class _Side:
    """The searches from one end. A state is a row and a node, as `row * node_count + node`."""

    def __init__(self, states: Numbers, node_count: int, follow: StepFinder, *, takes_all: bool) -> None:
        self.frontier = unite(states)
        self.levels: list[_Level] = []
        self.held_relations = 0
        self._visited = self.frontier
        self._node_count = node_count
        self._follow = follow
        self._takes_all = takes_all

    def advance(self) -> None:
        rows, nodes = np.divmod(self.frontier, self._node_count)
        steps = self._follow(rows, nodes)
        states = rows[steps.indexes] * self._node_count + steps.ends
        order = sort_order(states)
        order = order[~isin_sorted(states[order], self._visited)]

        first_steps = order[np.diff(states[order], prepend=-1) > 0]
        taken = order if self._takes_all else first_steps
        self.levels.append(_Level(states[taken], self.frontier[steps.indexes[taken]], steps.rows[taken]))
        self.held_relations += len(taken)
        self.frontier = states[first_steps]
        self._visited = np.insert(self._visited, self._visited.searchsorted(self.frontier), self.frontier)

    def is_searching(self, rows: Numbers) -> Mask:
        return isin_sorted(rows, self.frontier // self._node_count)

    def keep_rows(self, rows: Numbers) -> None:
        self.frontier = self.frontier[isin_sorted(self.frontier // self._node_count, np.sort(rows))]

    def trace_back(self, execution: QueryExecution, states: Numbers) -> tuple[Numbers, Numbers]:
        """Return the chains from these states of the frontier back to this end: the index of each one's state, and a
        matrix of their relations."""
        owners = np.arange(len(states))
        chains = np.empty((len(states), 0), np.int64)
        for level in reversed(self.levels):
            indexes, places = find_sorted(
                level.states, states, lambda count: execution.hold_paths(count * len(self.levels))
            )
            execution.count_array(len(indexes))
            owners = owners[indexes]
            chains = np.column_stack([chains[indexes], level.relations[places]])
            states = level.parents[places]
        return owners, chains


def find_shortest_chains(
    execution: QueryExecution, scope: Scope, hops: Repetition, pairs: Pairs, follow: StepFinder, follow_back: StepFinder
) -> list[ChainEnds] | None:
    """Return one or all of the shortest chains of each pair; that from a node to itself is empty. Return None if the
    search meets a retired item: whether a chain may pass that depends on how it got there."""
    count = scope.count
    takes_all = hops.shortest == "all"
    forward = _Side(pairs.start_rows * count + pairs.starts, count, follow, takes_all=takes_all)
    backward = _Side(pairs.rows * count + pairs.targets, count, follow_back, takes_all=takes_all)
    results: list[ChainEnds] = []
    result_relations = 0
    while True:
        if not scope.visible_versions(np.concatenate([forward.frontier, backward.frontier]) % count).all():
            return None

        indexes, chains = _join_sides(execution, count, pairs, forward, backward, takes_all=takes_all)
        if len(indexes):
            results.append((pairs.rows[indexes], pairs.targets[indexes], chains))
        result_relations += chains.size
        execution.hold_paths(result_relations + forward.held_relations + backward.held_relations)

        is_open = forward.is_searching(pairs.start_rows) & backward.is_searching(pairs.rows)
        is_open[indexes] = False
        if not is_open.any() or len(forward.levels) + len(backward.levels) == hops.maximum:
            return results
        if not is_open.all():
            pairs = Pairs(*(column[is_open] for column in pairs))
            forward.keep_rows(pairs.start_rows)
            backward.keep_rows(pairs.rows)
        min(forward, backward, key=lambda side: len(side.frontier)).advance()


def _join_sides(
    execution: QueryExecution, node_count: int, pairs: Pairs, forward: _Side, backward: _Side, *, takes_all: bool
) -> tuple[Numbers, Numbers]:
    """Return the chains through the nodes that both frontiers have: the index of each one's pair, and its relations."""
    rows, nodes = np.divmod(backward.frontier, node_count)
    indexes = pairs.rows.searchsorted(rows)
    forward_states = pairs.start_rows[indexes] * node_count + nodes
    meetings = np.flatnonzero(isin_sorted(forward_states, forward.frontier))
    if not len(meetings):
        return meetings, meetings
    if not takes_all:
        meetings = meetings[np.diff(rows[meetings], prepend=-1) > 0]

    owners, first_halves = forward.trace_back(execution, forward_states[meetings])
    meetings = meetings[owners]
    owners, second_halves = backward.trace_back(execution, backward.frontier[meetings])
    execution.hold_paths(len(owners) * (len(forward.levels) + len(backward.levels)))
    chains = np.column_stack([first_halves[owners, ::-1], second_halves])

    indexes = indexes[meetings[owners]]
    order = np.lexsort((*chains.T[::-1], indexes))
    return indexes[order], chains[order]
