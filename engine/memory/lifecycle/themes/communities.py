"""Communities of a graph of memories, and the rank of each memory in it.

Communities are found by the Leiden algorithm, which starts from the former ones. A new partition replaces the former
one only if its modularity is higher, so that an unchanged graph keeps its communities.
"""

from collections.abc import Collection

import numpy as np

from engine.memory.lifecycle.themes.memory_graph import MemoryGraph, Numbers, Weights, sum_by_number

_RESOLUTION_COUNT = 500
"""Memories for which the resolution is 2. It grows from 1 with the square root of their number: the higher it is, the
smaller the communities. Ten times as many memories thus make more themes, and larger ones."""
_SEED = 1
_MAX_ROUNDS = 20
"""Runs of the algorithm, each from the result of the one before it. Usually the third changes nothing."""
_MIN_GAIN = 0.005
"""Modularity that a new partition must gain, so that themes don't change for nothing."""
_DAMPING, _RANK_ROUNDS = 0.85, 50


def find_communities(graph: MemoryGraph, ids: Numbers, former: Numbers, reserved: Collection[int] = ()) -> Numbers:
    """Return the community of each node: the id of one of its nodes, or 0 for a node that is alone.

    `ids` are distinct numbers above 0. `former` has the result of the last time for each node, 0 for new ones; a
    community keeps its number. New communities don't get the numbers in `reserved`.
    """
    communities = _normalize(np.where(former, former, former.max(initial=0) + 1 + np.arange(graph.count)))
    if len(graph.sources):
        communities = _optimize(graph, communities)
    return _number_communities(communities, ids, former, reserved)


def _optimize(graph: MemoryGraph, communities: Numbers) -> Numbers:
    """Return communities with a higher modularity, or the given ones."""
    from graspologic_native import leiden

    edges = [
        (str(source), str(target), weight)
        for source, target, weight in zip(
            graph.sources.tolist(), graph.targets.tolist(), graph.weights.tolist(), strict=True
        )
    ]
    connected = np.union1d(graph.sources, graph.targets)
    resolution = 1 + (graph.count / _RESOLUTION_COUNT) ** 0.5
    quality = modularity(graph, communities, resolution)
    for _ in range(_MAX_ROUNDS):
        start = dict(
            zip(map(str, connected.tolist()), _split_disconnected(graph, communities)[connected].tolist(), strict=True)
        )
        _, result = leiden(edges, starting_communities=start, resolution=resolution, seed=_SEED)
        new_communities = np.arange(graph.count) + graph.count  # Nodes without edges are alone.
        new_communities[connected] = [result[str(node)] for node in connected.tolist()]
        new_communities = _normalize(new_communities)
        new_quality = modularity(graph, new_communities, resolution)
        if new_quality <= quality + _MIN_GAIN:
            break
        communities, quality = new_communities, new_quality
    return communities


def _split_disconnected(graph: MemoryGraph, communities: Numbers) -> Numbers:
    """Return the connected parts of the communities. One falls apart if a memory in its middle is forgotten, and the
    library panics if it has to start from that."""
    is_inside = communities[graph.sources] == communities[graph.targets]
    sources, targets, parts = graph.sources[is_inside], graph.targets[is_inside], np.arange(graph.count)
    while (parts[sources] != parts[targets]).any():
        np.minimum.at(parts, sources, parts[targets])
        np.minimum.at(parts, targets, parts[sources])
        parts = parts[parts]
    return _normalize(parts)


def _normalize(communities: Numbers) -> Numbers:
    """Number the communities from 0 in the order of their first nodes."""
    _, first_nodes, positions = np.unique(communities, return_index=True, return_inverse=True)
    ranks = np.empty(len(first_nodes), np.int64)
    ranks[np.argsort(first_nodes)] = np.arange(len(first_nodes))
    return ranks[positions]


def modularity(graph: MemoryGraph, communities: Numbers, resolution: float) -> float:
    """Return how much more weight the edges within communities have than at random."""
    total = float(graph.weights.sum())
    is_inside = communities[graph.sources] == communities[graph.targets]
    degrees = np.bincount(communities, graph.sum_by_node(graph.weights))
    expected = resolution * float(degrees @ degrees) / (4 * total * total)
    return float(graph.weights[is_inside].sum()) / total - expected


def _number_communities(communities: Numbers, ids: Numbers, former: Numbers, reserved: Collection[int]) -> Numbers:
    """Give each community the former number that most of its nodes had, unless another one has more of these nodes."""
    numbers = np.zeros(communities.max(initial=-1) + 1, np.int64)
    had_number = former > 0
    pairs, overlaps = np.unique(np.stack([communities, former])[:, had_number], axis=1, return_counts=True)
    used_numbers: set[int] = set()
    for index in np.lexsort((pairs[0], pairs[1], -overlaps)).tolist():
        community, number = pairs[:, index].tolist()
        if not numbers[community] and number not in used_numbers:
            numbers[community] = number
            used_numbers.add(number)
    sizes = np.bincount(communities)
    unavailable = used_numbers.union(former.tolist(), reserved)
    for community in np.flatnonzero((numbers == 0) & (sizes > 1)).tolist():
        # It stays without a number in the rare case that all of its nodes have given theirs to others.
        numbers[community] = min(set(ids[communities == community].tolist()) - unavailable, default=0)
    numbers[sizes == 1] = 0
    return numbers[communities]


def rank_nodes(graph: MemoryGraph) -> Weights:
    """Return the PageRank of each node: 1 on average, more for those to which central ones are connected."""
    ranks = np.ones(graph.count)
    degrees = graph.sum_by_node(graph.weights)
    shares = np.divide(1.0, degrees, out=np.zeros(graph.count), where=degrees > 0)
    for _ in range(_RANK_ROUNDS):
        flows = ranks * shares
        received = sum_by_number(graph.targets, graph.weights * flows[graph.sources], graph.count)
        received += sum_by_number(graph.sources, graph.weights * flows[graph.targets], graph.count)
        lost = float(ranks[degrees == 0].sum()) / max(graph.count, 1)
        ranks = 1 - _DAMPING + _DAMPING * (received + lost)
    return ranks
