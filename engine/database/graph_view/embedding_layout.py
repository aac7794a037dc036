"""Place embeddings in a plane so that similar ones are near each other, by a layout of their nearest-neighbour graph.

As in t-SNE and UMAP, only neighbourhoods have a meaning: axes and long distances have none.
"""

import numpy as np
from numpy.typing import NDArray

from engine.database.graph_view.layout import Links, Positions, compute_layout

_NEIGHBOURS = 6
_BATCH_ROWS = 500
"""Vectors that are compared with all others at once. All pairs of 5,000 would need 300 MB."""
_LINK_FALLOFF, _QUERY_FALLOFF = 0.15, 0.03
"""By how much a cosine is below the best one when its weight is 1/e. That of a query is small, since the middle of two
clusters may lie in an unrelated third."""


def place_vectors(vectors: NDArray[np.float32]) -> Positions:
    """Return the positions of unit vectors of shape (count, width). The same vectors have the same positions."""
    count = len(vectors)
    if count < 2:
        return np.zeros(count, np.complex128)
    neighbour_count = min(_NEIGHBOURS, count - 1)
    targets, weights = [], []
    for start in range(0, count, _BATCH_ROWS):
        cosines = vectors[start : start + _BATCH_ROWS] @ vectors.T
        np.fill_diagonal(cosines[:, start:], -np.inf)
        nearest = np.argpartition(cosines, -neighbour_count)[:, -neighbour_count:]
        best = np.take_along_axis(cosines, nearest, axis=1).astype(np.float64)
        targets.append(nearest.flatten())
        weights.append(np.exp((best - best.max(axis=1, keepdims=True)) / _LINK_FALLOFF).ravel())
    links = Links(np.repeat(np.arange(count), neighbour_count), np.concatenate(targets), np.concatenate(weights))
    return compute_layout(links, np.full(count, np.nan + 0j))


def place_query(query: NDArray[np.float32], vectors: NDArray[np.float32], positions: Positions) -> complex:
    """Return a position among the most similar of `vectors`, of which there is at least one. They don't move."""
    cosines = vectors @ query
    nearest = np.argsort(cosines)[-_NEIGHBOURS:]
    weights = np.exp((cosines[nearest] - cosines.max()) / _QUERY_FALLOFF)
    return complex(np.average(positions[nearest], weights=weights))
