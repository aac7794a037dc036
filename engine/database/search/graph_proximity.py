"""Chains of relations and their strength, by which `near` and the second hop of a search follow the graph.

A relation connects its two ends by its weight, from 0 to 1, in both directions. An item that a chain passes through
counts the less, the more relations it has, as in the Adamic-Adar index: two texts that share a rare name have more to
do with each other than two that share a common one. The strength of a chain is the product of its weights and of
these rarities.

The proximity of `near` is the product of the weights alone, and each hop counts half of the one before. Only the best
chain counts: many weak chains to a place say more about how well connected it is than about how near it is. So one hop
of weight 1 has the proximity 0.5, two such hops have 0.25, and the item itself has 1. A question ranks by the strength.
"""

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.adjacency import RelationSteps
from engine.database.projections.columns.end_index import find_sorted
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.read.read_view import ReadView
from engine.database.search.ranking import Way
from engine.runtime.refusals import RefusedError
from memql.errors import Problem, Reason, Refusal

DECAY = 0.5
"""Factor for each hop. Of two chains to the same item the shorter one wins, unless its relations are half as strong."""
DEFAULT_MAX_DISTANCE = 3
"""Hops that count by default. Items farther away are near to almost everything."""


class Chains(NamedTuple):
    """Chains of relations from `origins` to `ends`, all given by their roots. `bridges` are the items before the ends,
    and 0 for a single relation. `rows` are those of the last relations."""

    origins: Numbers
    bridges: Numbers
    ends: Numbers
    rows: Numbers
    weights: NDArray[np.float64]
    rarities: NDArray[np.float64]

    @property
    def strengths(self) -> NDArray[np.float64]:
        return self.weights * self.rarities

    @classmethod
    def start(cls, roots: Numbers) -> Chains:
        none = np.zeros(len(roots), np.int64)
        return cls(roots, none, roots, none, np.ones(len(roots)), np.ones(len(roots)))

    @classmethod
    def join(cls, parts: Sequence[Chains]) -> Chains:
        return cls(*map(np.concatenate, zip(*parts, strict=True)))

    def take(self, selection: Numbers | Mask) -> Chains:
        return Chains(*(column[selection] for column in self))  # type: ignore[arg-type]

    def extend(self, steps: RelationSteps) -> Chains:
        """Return the chains that these relations make one longer. `steps` has all that count at each item."""
        steps = steps.take(np.argsort(steps.origins, kind="stable"))
        indexes, places = find_sorted(steps.origins, self.ends)
        chains, steps = self.take(indexes), steps.take(places)
        has_bridge = chains.rows > 0
        weights = chains.weights * np.clip(steps.weights, 0, 1)
        rarities = chains.rarities * np.where(has_bridge, measure_rarity(np.bincount(indexes)[indexes]), 1)
        return Chains(chains.origins, chains.ends * has_bridge, steps.ends, steps.rows, weights, rarities)


def measure_rarity(relation_counts: Numbers) -> NDArray[np.float64]:
    """Return 1 for an item with two relations, a half for one with 4, and an eighth for one with 256."""
    rarities: NDArray[np.float64] = 1 / np.log2(np.maximum(relation_counts, 2))
    return rarities


def find_nearest_chains(view: ReadView, roots: Numbers, max_distance: int) -> Chains:
    """Return the best chain from one of `roots` to each item that `max_distance` hops reach, ordered by their ends. Its
    weight is the proximity. Only what the view shows is traversed. Raise `RefusedError` if a hop has too many
    relations."""
    best = frontier = Chains.start(np.unique(roots[(roots > 0) & (roots < view.scope.count)]))
    for _ in range(max_distance):
        if not len(frontier.ends):
            break
        try:
            longer = frontier.extend(view.expand(frontier.ends, "any"))
        except RefusedError:
            message = f"NEAR reads more than {view.limits.expand_relations:,} relations in one hop (`expand_relations`)"
            hint = "use fewer hops, such as WITHIN 2, or raise `limits.expand_relations`"
            raise RefusedError(Refusal(Reason.LIMIT, (Problem("Q404", message, "", hint),))) from None
        # Chains grow by exactly one hop at a time: what this hop improves counts only from the next hop on.
        chains = Chains.join([best, longer._replace(weights=longer.weights * DECAY)])
        order = np.lexsort((-chains.rarities, -chains.weights, chains.ends))
        kept = order[np.diff(chains.ends[order], prepend=0) > 0]
        kept = kept[chains.weights[kept] > 0]
        best, frontier = chains.take(kept), chains.take(kept[kept >= len(best.ends)])
    return best


def list_ways(view: ReadView, chains: Chains, dense_ids: Numbers) -> dict[int, Way]:
    """Return the ways of those of the versions to which a result of `find_nearest_chains` leads."""
    indexes, places = find_sorted(chains.ends, view.scope.columns.column("root")[dense_ids])
    chains, names = chains.take(places), view.scope.columns.names
    origins, bridges = (view.scope.last_known_versions(each).tolist() for each in (chains.origins, chains.bridges))
    kinds = view.adjacency.column("kind")[chains.rows].tolist()
    return {
        dense: Way(origin, names[kind], bridge)
        for dense, origin, bridge, kind, row in zip(
            dense_ids[indexes].tolist(), origins, bridges, kinds, chains.rows, strict=True
        )
        if row
    }
