"""Enumerate the paths between two nodes, shorter ones first.

This is needed where a shortest path may use a relation twice, or where a selector takes more than the shortest paths.
The search goes backwards from the end, best first. Each search state knows its minimum distance from the start, so that
the path with the lowest possible total length is always extended next.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from heapq import heappop, heappush
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.execution import QueryExecution
from engine.database.query.paths.frontier import SearchStates
from memql.syntax.ast import Selector

Transition = tuple[int, int, int]
"""The previous search state, the relation, and the index of the route step."""


class PartialPath(NamedTuple):
    """The part of a path from a search state to the end. `min_length` is the minimum length of the whole path."""

    min_length: int
    sequence: int
    state: int
    relations: tuple[int, ...]
    route_steps: tuple[int, ...]
    nodes: tuple[int, ...]
    final_state: int


@dataclass(slots=True)
class PathEnumerator:
    """Enumerates the paths along the recorded transitions, up to `max_length` relations."""

    execution: QueryExecution
    states: SearchStates
    selector: Selector
    max_length: int | None
    _incoming: dict[int, list[Transition]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        sources, targets, relations, route_steps = (column.tolist() for column in self.states.all_transitions())
        for source, target, relation, route_step in zip(sources, targets, relations, route_steps, strict=True):
            self._incoming.setdefault(target, []).append((source, relation, route_step))

    def select_paths(self, ends: list[tuple[int, int]], cycle_length: int | None = None) -> list[PartialPath]:
        """Return the paths that the selector takes of all paths to these ends, given as pairs of search state and final
        state."""
        paths: list[PartialPath] = []
        lengths: set[int] = set()
        for path in self._enumerate(ends, cycle_length):
            lengths.add(path.min_length)
            if self.selector.method == "lengths" and len(lengths) > self.selector.count:
                break
            paths.append(path)
            if self.selector.method != "lengths" and len(paths) == self.selector.count:
                break
        return paths

    def _enumerate(self, ends: list[tuple[int, int]], cycle_length: int | None) -> Iterator[PartialPath]:
        """Yield all paths, shorter ones first.

        With `cycle_length`, yield only cycles of that length on which every node is as far from the start as it can be.
        """
        depth, nodes = self.states.depth, self.states.node
        queue: list[PartialPath] = []
        for sequence, (state, final_state) in enumerate(ends):
            min_length = cycle_length or int(depth[state])
            heappush(queue, PartialPath(min_length, sequence, state, (), (), (int(nodes[state]),), final_state))
        sequence, queued_relations = len(ends), 0
        while queue:
            path = heappop(queue)
            queued_relations -= len(path.relations)
            transitions = self._incoming.get(path.state, ())
            self.execution.count(1 + len(transitions))
            self.execution.hold_paths(queued_relations)
            if not depth[path.state] and len(path.relations) == path.min_length:
                yield path
            for previous, relation, route_step in transitions:
                length = len(path.relations) + 1
                min_length = cycle_length or length + int(depth[previous])
                if relation in path.relations or (self.max_length is not None and min_length > self.max_length):
                    continue
                if cycle_length and int(depth[previous]) != min(length, cycle_length - length):
                    continue
                node = int(nodes[previous])
                if self.selector.acyclic and node in path.nodes:
                    continue
                sequence, queued_relations = sequence + 1, queued_relations + length
                relations, route_steps = (relation, *path.relations), (route_step, *path.route_steps)
                heappush(
                    queue,
                    PartialPath(
                        min_length, sequence, previous, relations, route_steps, (node, *path.nodes), path.final_state
                    ),
                )


def shortest_cycle_length(states: SearchStates, start: int) -> int | None:
    """Return the length of the shortest cycle through the start node, where relations may be followed in both
    directions.

    Such a cycle consists of two shortest paths that begin with different relations, and one relation between their
    ends.
    """
    sources, targets, relations, _ = states.all_transitions()
    of_start = np.flatnonzero(states.start[targets] == start)
    sources, targets, relations = sources[of_start], targets[of_start], relations[of_start]
    start_state = int(np.flatnonzero((states.start == start) & (states.depth == 0))[0])
    start_node = states.node[start_state]
    branch = _first_relations(states, start_state, sources, targets, relations)
    leaves_start, enters_start = states.node[sources] == start_node, states.node[targets] == start_node
    lengths = states.depth[targets] + states.depth[sources] + 1
    crossing = ~leaves_start & ~enters_start & (branch[sources] != branch[targets])
    closing = enters_start & ~leaves_start & (relations != branch[sources])
    loops = leaves_start & enters_start & (sources == start_state)
    candidates = [
        *lengths[crossing].tolist(),
        *(states.depth[sources[closing]] + 1).tolist(),
        *([1] if loops.any() else []),
    ]
    return min(candidates, default=None)


def _first_relations(
    states: SearchStates, start_state: int, sources: Numbers, targets: Numbers, relations: Numbers
) -> Numbers:
    """Return, for each search state, the first relation of the shortest path by which it was reached first."""
    first_relations = np.zeros(len(states.start), np.int64)
    for source, target, relation in zip(sources.tolist(), targets.tolist(), relations.tolist(), strict=True):
        if not first_relations[target] and states.depth[target] == states.depth[source] + 1:
            first_relations[target] = relation if source == start_state else first_relations[source]
    return first_relations
