"""How central each node is: by degree, betweenness, closeness and PageRank."""

import hashlib
import math
from collections.abc import Iterable
from itertools import chain

import numpy as np

from engine.database.query.algorithms.arguments import Arguments
from engine.database.query.algorithms.subgraph import VISITS_PER_STEP, Edges, Subgraph, Weights
from engine.database.query.batch import Column, Floats
from engine.database.query.errors import query_error

_RANK_TOLERANCE = 1e-7
"""PageRank ends when all scores together change by less than this. networkx allows 1e-6 for each node."""
_RANK_VISITS_PER_STEP = 50
"""An iteration of PageRank is one multiplication with a sparse matrix, far faster than a search."""
_STEPS_PER_LAYER = 30
"""The calls of NumPy for the nodes at one distance from a sample, which dominate in long chains."""


def compute_centrality(graph: Subgraph, arguments: Arguments) -> dict[str, Column]:
    """Return the columns of degree, betweenness or closeness. Relations between the same two nodes count once, whatever
    their direction, and loops don't count."""
    import rustworkx

    name, edges = graph.operator.name, graph.edges(arguments, "undirected sum")
    count, hint = edges.node_count, f"select labels and relation types, as in {name}(['Person'], ['KNOWS'])"
    if name == "centrality.betweenness":
        samples = graph.execution.view.limits.query_steps * VISITS_PER_STEP // max(edges.size, 1) // 2
        hint += f"; or estimate it with a third argument, such as {{samples: {max(samples, 2)}}}"
    traversals = 1 if name == "centrality.degree" else min(count, arguments.samples or count)
    graph.reserve_steps(traversals * edges.size // VISITS_PER_STEP, hint)
    if not len(edges.rows):
        return _rank_nodes(graph, np.zeros(count))
    if name == "centrality.degree":
        scores = rustworkx.graph_degree_centrality(edges.undirected)
    elif traversals < count:
        return _rank_nodes(graph, _estimate_betweenness(graph, edges, traversals, arguments.seed))
    elif name == "centrality.betweenness":
        # One thread leaves the other cores free, and adds the same floats in the same order each time.
        scores = rustworkx.graph_betweenness_centrality(edges.undirected, parallel_threshold=count + 1)
    else:
        scores = rustworkx.graph_closeness_centrality(edges.undirected, parallel_threshold=count + 1)
    return _rank_nodes(graph, (scores[node] for node in range(count)))


def _estimate_betweenness(graph: Subgraph, edges: Edges, sample_count: int, seed: int) -> Weights:
    """Return the betweenness for the paths from some nodes, by Brandes's algorithm. rustworkx can't sample."""
    import rustworkx

    count = edges.node_count
    lots = np.frombuffer(hashlib.shake_128(str(seed).encode()).digest(8 * count), "<u8")
    samples = np.argsort(lots, kind="stable")[:sample_count]
    sources, targets = np.hstack([edges.sources, edges.targets]), np.hstack([edges.targets, edges.sources])
    totals = np.zeros(count)
    for sample in samples.tolist():
        layers = rustworkx.graph_bfs_layers(edges.undirected, [sample])
        graph.execution.count(_STEPS_PER_LAYER * len(layers))
        depths = np.full(count, -1)
        depths[list(chain.from_iterable(layers))] = np.arange(len(layers)).repeat([len(each) for each in layers])
        onward = np.flatnonzero(depths[sources] + 1 == depths[targets])
        by_depth = np.argsort(depths[sources[onward]], kind="stable")
        onward = onward[by_depth]
        parts = np.split(onward, np.searchsorted(depths[sources[onward]], np.arange(1, len(layers) - 1)))
        steps = [(sources[part], targets[part]) for part in parts]
        # Logarithms, since a large grid has more shortest paths than a float can count.
        path_counts, shares = np.where(depths == 0, 0, -np.inf), np.zeros(count)
        for near, far in steps:
            np.logaddexp.at(path_counts, far, path_counts[near])
        for near, far in reversed(steps[1:]):
            np.add.at(shares, near, np.exp(path_counts[near] - path_counts[far]) * (1 + shares[far]))
        totals += shares
    # A sample lies on none of its own paths.
    return totals / ((sample_count - np.isin(np.arange(count), samples)) * (count - 2))


def compute_page_rank(graph: Subgraph, arguments: Arguments) -> dict[str, Column]:
    """Return the columns of PageRank, whose scores add up to 1. With `sources`, all jumps lead to these nodes."""
    import rustworkx

    edges, jumps = graph.edges(arguments, "sum"), None
    if arguments.sources is not None:
        numbers = [graph.find_number(node) for node in arguments.sources]
        if None in numbers:
            message, hint = "a node in `sources` is not in the selected graph", "add its label to the first argument"
            raise query_error("Q213", message, arguments.span, hint)
        jumps = {number: 1.0 for number in numbers if number is not None}
    if not edges.node_count or jumps == {}:
        return {}
    # The change is at most 2 at first, and shrinks by the damping factor in each iteration.
    iterations = 2 + math.ceil(math.log(_RANK_TOLERANCE / 2, max(arguments.damping, 0.5)))
    hint = "select fewer labels and relation types, or a lower `damping`"
    graph.reserve_steps(iterations * (1 + edges.size // _RANK_VISITS_PER_STEP), hint)
    scores = rustworkx.pagerank(
        edges.directed, arguments.damping, float, nstart=jumps, personalization=jumps,
        tol=_RANK_TOLERANCE / edges.node_count, max_iter=2 * iterations,
    )  # fmt: skip
    return _rank_nodes(graph, (scores[node] for node in range(edges.node_count)))


def _rank_nodes(graph: Subgraph, scores: Iterable[float]) -> dict[str, Column]:
    values = np.fromiter(scores, np.float64)
    order = np.argsort(-values, kind="stable")
    return {"node": graph.nodes(order), "score": Floats.of(values[order])}
