"""Find the nodes at which the chains of a pattern end, without listing all chains.

Of the chains that reach a node, only a few go on. That can lose an end, since a chain uses no relation twice: it may
need one of its first relations again, to have the minimum length or to return to its start. So the chains that go on
differ in their first relations, and there are as many of them as it takes.
"""

from collections.abc import Callable, Hashable
from typing import NamedTuple, TypeAlias

import numpy as np

from engine.database.projections.columns.visibility import Mask, Numbers
from engine.database.query.execution import QueryExecution
from engine.database.read.read_view import ReadView
from memql.planner.operators import Expand

ChainEnds: TypeAlias = tuple[Numbers, Numbers, Numbers]
"""For chains of one length: the row of each, its last node, and a matrix of its relations."""
StepFinder: TypeAlias = Callable[[Numbers, Numbers], tuple[Numbers, Numbers, Numbers]]
"""Takes rows and their nodes. Returns for each relation that may follow: its index in these, its number and its end."""


class _Search(NamedTuple):
    chains: list[ChainEnds]
    ends: set[int]
    is_exhaustive: bool
    """Whether no chain was dropped for the `width`."""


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
        possible_ends = possible_ends or _search(execution, operator, starts, targets, follow, None).ends
        if search.ends >= possible_ends:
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
    visits: dict[Hashable, tuple[int, ...]] = {}
    results, ends, is_exhaustive, depth, held_relations = list[ChainEnds](), set[int](), True, 0, 0
    while len(rows):
        passes_retired = (passes_retired | (scope.visible_versions(nodes) == 0)) & (width is not None)
        if depth <= hops.minimum:
            visits, beginnings = {}, np.arange(len(rows))
        keys, mask = rows * scope.count + nodes, np.zeros(len(rows), np.bool_)
        states: list[Hashable] = keys.tolist()
        for index in np.flatnonzero(passes_retired).tolist():
            states[index] = (states[index], _find_retired_relations(view, chains[index]))
        for index, (state, beginning) in enumerate(zip(states, beginnings.tolist(), strict=True)):
            if beginning in (earlier := visits.get(state, ())):
                continue
            if len(earlier) < (width or 1):
                mask[index], visits[state] = True, (*earlier, beginning)
            else:
                is_exhaustive = False
        if depth >= hops.minimum:
            is_end: Mask = mask if targets is None else mask & (nodes == targets[rows])
            plain, retired = is_end & ~passes_retired, is_end & passes_retired
            results.append((rows[plain], nodes[plain], chains[plain, :0]))
            results.append((rows[retired], nodes[retired], chains[retired]))
            ends.update(keys[plain].tolist())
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
    return _Search(results, ends, is_exhaustive)


def _find_retired_relations(view: ReadView, chain: Numbers) -> frozenset[int]:
    """Return the relations at retired items. They decide whether a chain is visible, so it can stand only for chains
    with the same ones."""
    sources, targets = (view.scope.visible_versions(view.adjacency.column(end)[chain]) for end in ("source", "target"))
    return frozenset(chain[(sources == 0) | (targets == 0)].tolist())
