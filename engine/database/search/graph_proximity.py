"""Proximity in the graph: how well the best chain of relations connects an item with one of several others.

A relation connects its two ends by its weight, from 0 to 1, in both directions, and each hop counts half of the one
before. The proximity of a chain is the product, and only the best chain counts: many weak chains to a place say more
about how well connected it is than about how near it is. So one hop of weight 1 has the proximity 0.5, two such hops
have 0.25, and the item itself has 1.
"""

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.visibility import Numbers
from engine.database.read.read_view import ReadView
from engine.runtime.refusals import RefusedError
from memql.errors import Problem, Reason, Refusal

DECAY = 0.5
"""Factor for each hop. Of two chains to the same item the shorter one wins, unless its relations are half as strong."""
DEFAULT_MAX_DISTANCE = 3
"""Hops that count by default. Items farther away are near to almost everything."""


def graph_proximity(view: ReadView, roots: Numbers, max_distance: int) -> NDArray[np.float32]:
    """Return for each identity, by root, its proximity to the nearest of `roots`; 0 if `max_distance` hops don't reach
    it. Only what the view shows is traversed. Raise `RefusedError` if a hop has too many relations."""
    best = np.zeros(view.scope.count, np.float64)
    frontier = np.unique(roots[(roots > 0) & (roots < len(best))])
    best[frontier] = 1.0
    for _ in range(max_distance):
        if not len(frontier):
            break
        try:
            relations = view.expand(frontier, "any")
        except RefusedError:
            message = f"NEAR reads more than {view.limits.expand_relations:,} relations in one hop (`expand_relations`)"
            hint = "use fewer hops, such as WITHIN 2, or raise `limits.expand_relations`"
            raise RefusedError(Refusal(Reason.LIMIT, (Problem("Q404", message, "", hint),))) from None
        reached = best.copy()
        # Chains grow by exactly one hop at a time: what this hop improves counts only from the next hop on.
        np.maximum.at(reached, relations.ends, best[relations.origins] * DECAY * np.clip(relations.weights, 0.0, 1.0))
        frontier = np.flatnonzero(reached > best)
        best = reached
    return best.astype(np.float32)
