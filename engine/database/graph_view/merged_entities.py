"""Draw a node of the tenant's own and the entities that are the `SAME_AS` it as one."""

from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from engine.database.graph_view.layout import Links
from engine.database.graph_view.subgraph import Subgraph
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView


def _find_nodes(view: ReadView, roots: Numbers) -> Numbers:
    """Return the roots, with its node in the place of each entity that has exactly one."""
    columns = view.scope.columns
    steps = view.expand(roots[columns.are_of_kinds(roots, ["Entity"])], "out", ["SAME_AS"])
    steps = steps.take(columns.are_of_kinds(steps.ends, view.catalog.list_own_kinds()))
    entities, first, counts = np.unique(steps.origins, return_index=True, return_counts=True)
    nodes = dict(zip(entities[counts == 1].tolist(), steps.ends[first[counts == 1]].tolist(), strict=True))
    return np.array([nodes.get(root, root) for root in roots.tolist()], np.int64)


def add_same_items(view: ReadView, seeds: Sequence[int]) -> tuple[int, ...]:
    """Return the seeds with all items that are drawn as one with them."""
    nodes = np.unique(_find_nodes(view, np.array(seeds, np.int64)))
    others = np.unique(view.expand(nodes, "in", ["SAME_AS"]).ends)
    return tuple(sorted({*seeds, *nodes.tolist(), *others[np.isin(_find_nodes(view, others), nodes)].tolist()}))


def list_entities(view: ReadView, root: int) -> Numbers:
    """Return the entities for which a node of such a graph stands."""
    columns = view.scope.columns
    roots = np.array([root])
    if not columns.are_of_kinds(roots, ["Entity"])[0]:
        roots = np.array(add_same_items(view, [root]))
    return roots[columns.are_of_kinds(roots, ["Entity"])]


def merge_entities(view: ReadView, graph: Subgraph) -> Subgraph:
    """Return the graph in which each node has the place and the relations of its entities."""
    roots, places = np.unique(_find_nodes(view, graph.roots), return_inverse=True)
    if np.array_equal(roots, graph.roots):
        return graph
    sources = places[graph.links.sources]
    targets = places[graph.links.targets]
    is_kept = sources != targets
    degrees = np.bincount(places, graph.degrees).astype(np.int64)
    degrees -= 2 * np.bincount(sources[~is_kept], minlength=len(roots))

    ends = np.sort(roots[places[np.searchsorted(graph.roots, graph.co_mentions.ends)]])
    distinct = np.sort(np.unique(ends, axis=0, return_index=True)[1])
    distinct = distinct[ends[distinct, 0] != ends[distinct, 1]]
    return Subgraph(
        roots=roots,
        degrees=degrees,
        rows=graph.rows[is_kept],
        links=Links(sources[is_kept], targets[is_kept], graph.links.weights[is_kept]),
        node_total=graph.node_total - len(graph.roots) + len(roots),
        relation_total=graph.relation_total - int(np.count_nonzero(~is_kept)),
        co_mentions=replace(graph.co_mentions, ends=ends).take(distinct),
        co_mention_total=graph.co_mention_total - len(ends) + len(distinct),
    )
