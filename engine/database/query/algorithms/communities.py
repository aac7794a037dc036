"""Divide nodes into groups: connected components, and communities by the Leiden algorithm."""

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.algorithms.arguments import Arguments
from engine.database.query.algorithms.subgraph import Subgraph
from engine.database.query.batch import Column, Values

_LEIDEN_ITERATIONS = 3
"""Runs of the algorithm, each from the result of the one before it. Further ones gain little."""
_LEIDEN_STEPS_PER_VISIT = 10
"""With the default limit, the largest graph takes about four seconds. The library releases the GIL meanwhile."""


def find_components(graph: Subgraph, arguments: Arguments) -> dict[str, Column]:
    """Return the columns of the weakly or the strongly connected components."""
    import rustworkx

    edges = graph.edges(arguments, "sum")
    graph.reserve_steps(edges.size)
    is_strong = graph.operator.name == "community.strongComponents"
    find = rustworkx.strongly_connected_components if is_strong else rustworkx.weakly_connected_components
    groups = np.zeros(edges.node_count, np.int64)
    for number, members in enumerate(find(edges.directed)):
        groups[list(members)] = number
    return _list_groups(graph, groups)


def find_communities(graph: Subgraph, arguments: Arguments) -> dict[str, Column]:
    """Return the columns of the communities that have more weight within than at random."""
    from graspologic_native import leiden

    edges = graph.edges(arguments, "undirected sum")
    graph.reserve_steps(_LEIDEN_STEPS_PER_VISIT * edges.size)
    groups = np.arange(edges.node_count) + edges.node_count  # Nodes without edges are alone.
    if triples := [(str(source), str(target), weight) for source, target, weight in edges.list_triples()]:
        _, result = leiden(triples, resolution=arguments.resolution, iterations=_LEIDEN_ITERATIONS, seed=arguments.seed)
        groups[list(map(int, result))] = list(result.values())
    return _list_groups(graph, groups)


def _list_groups(graph: Subgraph, groups: Numbers) -> dict[str, Column]:
    """Number the groups from 0: the largest first, and those of one size in the order of their oldest nodes."""
    _, first_nodes, indexes, sizes = np.unique(groups, return_index=True, return_inverse=True, return_counts=True)
    numbers = np.argsort(np.lexsort((first_nodes, -sizes)))[indexes]
    order = np.argsort(numbers, kind="stable")
    return {
        "node": graph.nodes(order),
        "community": Values(numbers[order].tolist()),
        "size": Values(sizes[indexes][order].tolist()),
    }
