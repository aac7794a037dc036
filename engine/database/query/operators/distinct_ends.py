"""Find the nodes at which the chains of a pattern end, without listing all chains.

Of the chains that reach a node, only a few go on. That can lose an end, since a chain uses no relation twice: it may
need one of its first relations again, to have the minimum length or to return to its start. So the chains that go on
differ in their first relations, and there are as many of them as it takes.
"""

from collections.abc import Callable, Hashable
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.end_index import find_sorted, sort_order
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.columns.row_comparison import find_group_starts
from engine.database.query.execution import QueryExecution
from engine.database.read.read_view import ReadView
from memql.planner.operators import Expand

type ChainEnds = tuple[Numbers, Numbers, Numbers]
"""For chains of one length: the row of each, its last node, and a matrix of its relations."""
type StepFinder = Callable[[Numbers, Numbers], tuple[Numbers, Numbers, Numbers]]
"""Takes rows and their nodes. Returns for each relation that may follow: its index in these, its number and its end."""


class _Search(NamedTuple):
    chains: list[ChainEnds]
    ends: Numbers
    is_exhaustive: bool
    """Whether no chain was dropped for the `width`."""


class _Visits:
    """The beginnings of the chains that have reached each state, up to `width` different ones."""

    def __init__(self, width: int) -> None:
        self.has_dropped = False
        self._width = width
        self.clear()

    def __len__(self) -> int:
        return len(self._states)

    def clear(self) -> None:
        self._states: Numbers = np.empty(0, np.int64)
        self._beginnings: Numbers = np.empty(0, np.int64)

    def add(self, states: Numbers, beginnings: Numbers) -> Mask:
        """Note these chains, whose beginnings ascend. Return which of them go on."""
        order = sort_order(states)
        order = order[find_group_starts([states, beginnings], order)]
        indexes, places = find_sorted(self._states, states[order])
        earlier_counts = np.bincount(indexes, minlength=len(order))

        is_new = np.ones(len(order), np.bool_)
        has_same_beginning = self._beginnings[places] == beginnings[order[indexes]]
        is_new[indexes[has_same_beginning]] = False
        order = order[is_new]
        numbers = np.arange(len(order))
        ranks = numbers - np.maximum.accumulate(numbers * find_group_starts([states], order))
        has_room = earlier_counts[is_new] + ranks < self._width
        self.has_dropped |= not has_room.all()

        order = order[has_room]
        places = self._states.searchsorted(states[order])
        self._states = np.insert(self._states, places, states[order])
        self._beginnings = np.insert(self._beginnings, places, beginnings[order])
        mask = np.zeros(len(states), np.bool_)
        mask[order] = True
        return mask


def find_distinct_ends(
    execution: QueryExecution, operator: Expand, starts: Numbers, targets: Numbers | None, follow: StepFinder
) -> list[ChainEnds]:
    """Return at least one chain to each end from the start of each row, or only to its target. Chains lack their
    relations, unless they pass a retired item, for which the VisibilityCheck needs them."""
    assert operator.step.repetition is not None
    if operator.step.repetition.minimum <= 1:
        # The way back to the start must differ from the way out, which it can only be if it has no direction.
        width = 1 + (operator.direction == "any" and operator.step.repetition.minimum)
        return _search(execution, operator, starts, targets, follow, width).chains
    width, possible_ends = 1, None
    while not (search := _search(execution, operator, starts, targets, follow, width)).is_exhaustive:
        if possible_ends is None:
            possible_ends = _search(execution, operator, starts, targets, follow, None).ends
        if np.isin(possible_ends, search.ends).all():
            break
        width *= 4
    return search.chains


def _search(
    execution: QueryExecution, operator: Expand, starts: Numbers, targets: Numbers | None, follow: StepFinder,
    width: int | None,
) -> _Search:  # fmt: skip
    """Search breadth first, with up to `width` chains through each node. With None, relations may be used twice."""
    hops, view = operator.step.repetition, execution.view_at(operator.time)
    scope = view.scope
    assert hops is not None
    rows = np.flatnonzero(starts > 0)
    rows = rows[scope.last_known_versions(starts[rows]) > 0]
    nodes, chains, passes_retired = starts[rows], np.empty((len(rows), 0), np.int64), np.zeros(len(rows), np.bool_)
    beginnings = np.zeros(len(rows), np.int64)  # Equal for chains that are the same up to the minimum length.
    visits = _Visits(width or 1)
    retired_states: dict[Hashable, int] = {}
    results: list[ChainEnds] = []
    ends = [rows[:0]]
    depth = held_relations = 0
    while len(rows):
        passes_retired = (passes_retired | (scope.visible_versions(nodes) == 0)) & (width is not None)
        if depth <= hops.minimum:
            visits.clear()
            beginnings = np.arange(len(rows))
        keys = rows * scope.count + nodes
        states = keys.copy()
        execution.count(int(passes_retired.sum()))
        for index in np.flatnonzero(passes_retired).tolist():
            state = int(keys[index]), _find_retired_relations(view, chains[index])
            states[index] = retired_states.setdefault(state, len(starts) * scope.count + len(retired_states))
        mask = visits.add(states, beginnings)
        if depth >= hops.minimum:
            is_end: Mask = mask if targets is None else mask & (nodes == targets[rows])
            plain, retired = is_end & ~passes_retired, is_end & passes_retired
            results.append((rows[plain], nodes[plain], chains[plain, :0]))
            results.append((rows[retired], nodes[retired], chains[retired]))
            ends.append(keys[plain])
            held_relations += int(retired.sum()) * depth
            if targets is not None:
                mask = mask & ~np.isin(rows, rows[plain])
        if depth == hops.maximum:
            break
        kept = np.flatnonzero(mask)
        positions, relations, nodes = follow(rows[kept], nodes[kept])
        positions, depth = kept[positions], depth + 1
        execution.hold_paths(held_relations + len(visits) + len(positions) * depth)
        is_new = ~(chains[positions] == relations[:, None]).any(axis=1) | (width is None)
        positions, nodes = positions[is_new], nodes[is_new]
        rows, beginnings, passes_retired = rows[positions], beginnings[positions], passes_retired[positions]
        chains = np.column_stack([chains[positions], relations[is_new]])
    return _Search(results, np.concatenate(ends), not visits.has_dropped)


def _find_retired_relations(view: ReadView, chain: Numbers) -> frozenset[int]:
    """Return the relations at retired items. They decide whether a chain is visible, so it can stand only for chains
    with the same ones."""
    sources, targets = (view.scope.visible_versions(view.adjacency.column(end)[chain]) for end in ("source", "target"))
    return frozenset(chain[(sources == 0) | (targets == 0)].tolist())
