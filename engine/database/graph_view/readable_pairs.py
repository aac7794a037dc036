"""Choose the entities and the co-mentions that make a readable picture. All of them would be a hairball."""

import numpy as np

from engine.database.graph_view.co_mentions import Pairs, rank_in_groups
from engine.database.projections.columns.version_columns import Numbers

_MAX_PROMINENCE = 20
"""An entity's memories plus the weights of its pairs count up to this, or hubs would fill the picture."""
_ATTACHED_FACTOR = 2.0
"""How much more a pair counts if one of its ends is in the picture already."""
_LINES_PER_ENTITY = 4


def choose_entities(pairs: Pairs, memory_counts: Numbers, limit: int) -> Numbers:
    """Return the roots of up to `limit` ends of these pairs, ascending. The picture grows along the strongest pairs of
    prominent entities: the strongest pairs of a large tenant have nothing to do with each other."""
    roots, indexes, partner_counts = np.unique(pairs.ends.ravel(), return_inverse=True, return_counts=True)
    if len(roots) <= limit:
        return roots
    ends = indexes.reshape(-1, 2)
    strengths = np.bincount(indexes, np.repeat(pairs.weights, 2))
    prominence = np.log1p(np.minimum(memory_counts[roots] + strengths, _MAX_PROMINENCE))
    order = np.argsort(indexes, kind="stable")
    partners = ends[:, ::-1].ravel()[order]
    scores = np.repeat(pairs.weights * prominence[ends].prod(axis=1), 2)[order]
    starts = np.cumsum(partner_counts) - partner_counts
    gains = np.maximum.reduceat(scores, starts)
    is_chosen = np.zeros(len(roots), np.bool_)
    for _ in range(limit):
        best = int(gains.argmax())
        is_chosen[best], gains[best] = True, 0
        own = slice(starts[best], starts[best] + partner_counts[best])
        np.maximum.at(gains, partners[own], _ATTACHED_FACTOR * scores[own] * ~is_chosen[partners[own]])
    # The last one may have begun a group for which there is no room.
    has_both_ends = is_chosen[ends].all(axis=1)
    chosen: Numbers = roots[np.unique(ends[has_both_ends])]
    return chosen


def choose_lines(pairs: Pairs, facts: Numbers, seeds: Numbers, limit: int) -> Pairs:
    """Return up to `limit` of these pairs: those of `seeds`, those without which the picture would fall apart, and
    those that are among the strongest of both their ends. `facts` are the ends of its arrows, in the shape (facts, 2),
    which count as stronger than any pair."""
    pairs = pairs.take(np.argsort(-pairs.weights, kind="stable"))
    edges = np.concatenate([facts, pairs.ends])
    order = np.argsort(edges.ravel(), kind="stable")
    ranks = np.empty_like(order)
    ranks[order] = rank_in_groups(edges.ravel()[order])
    is_strong = ranks.reshape(-1, 2)[len(facts) :].max(axis=1) < _LINES_PER_ENTITY
    is_bridge = np.array(_find_spanning_forest(edges)[len(facts) :], np.bool_)
    has_seed = np.isin(pairs.ends, seeds).any(axis=1)
    kept = np.lexsort((~is_bridge, ~has_seed))
    kept = kept[(has_seed | is_bridge | is_strong)[kept]][:limit]
    return pairs.take(np.sort(kept))


def _find_spanning_forest(edges: Numbers) -> list[bool]:
    """Return for each edge whether it joins nodes that the edges before it leave apart, by Kruskal's algorithm."""
    parents: dict[int, int] = {}

    def find_root(node: int) -> int:
        while (parent := parents.get(node, node)) != node:
            parents[node] = node = parents.get(parent, parent)
        return node

    joins = []
    for first, second in edges.tolist():
        one, other = find_root(first), find_root(second)
        parents[one] = other
        joins.append(one != other)
    return joins
