"""Keep the layouts of graphs, so that a graph looks the same at each visit, and what was added appears in its place."""

import threading
from collections.abc import Hashable
from dataclasses import dataclass

import numpy as np
from cachetools import LRUCache

from engine.database.graph_view.even_layout import compute_even_layout
from engine.database.graph_view.layout import Positions, compute_layout
from engine.database.graph_view.subgraph import GraphRequest, Subgraph
from memql.types.plain_nodes import PLAIN_KIND

_MIN_COMMON_SHARE = 0.75
"""Share of the nodes of the smaller graph that the other one must have too. Below that, a new layout is better."""
_MIN_KNOWN_SHARE = 0.1
"""Share of the nodes that must have a position. A small graph would stay a knot within a much larger one."""


@dataclass(frozen=True, slots=True)
class _Layout:
    graph: Subgraph
    positions: Positions


class LayoutCache:
    """The layouts of one tenant. The one that was used longest ago is dropped first."""

    def __init__(self, max_layouts: int) -> None:
        self._layouts: LRUCache[Hashable, _Layout] = LRUCache(max_layouts)
        self._lock = threading.Lock()

    def find_positions(self, owners: frozenset[str] | None, request: GraphRequest, graph: Subgraph) -> Positions:
        """Return the positions of the nodes of a graph. Those that the same request returned before stay where they
        were, else those of the last graph. Nobody gets positions that depend on what others see: `owners` are those
        whose items the caller sees."""
        # A part of another graph is not spread evenly, as the names in a graph of facts or of own nodes need it.
        is_even = request.facts_as_relations or PLAIN_KIND in request.kinds
        last_key = (owners, request) if is_even else owners
        with self._lock:
            layout = self._layouts.get((owners, request)) or self._layouts.get(last_key)
        if layout and np.array_equal(layout.graph.roots, graph.roots) and np.array_equal(layout.graph.rows, graph.rows):
            positions = layout.positions
        else:
            known_positions = np.full(len(graph.roots), np.nan + 0j)
            if layout:
                common, indexes, old_indexes = np.intersect1d(
                    graph.roots, layout.graph.roots, True, return_indices=True
                )
                min_count = _MIN_COMMON_SHARE * min(len(graph.roots), len(layout.graph.roots))
                if len(common) >= max(min_count, _MIN_KNOWN_SHARE * len(graph.roots)):
                    known_positions[indexes] = layout.positions[old_indexes]
            place_nodes = compute_even_layout if is_even else compute_layout
            positions = place_nodes(graph.all_links, known_positions)
        with self._lock:
            self._layouts[owners, request] = self._layouts[last_key] = _Layout(graph, positions)
        return positions
