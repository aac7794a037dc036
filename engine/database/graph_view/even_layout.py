"""Place the nodes of a small graph evenly, so that each node and each relation has space for a name.

The forces of `layout` show clusters: they pull connected nodes into knots, and push the others far away. Starting from
there, stress majorization (Gansner, Koren and North, 2004) moves each pair of nodes towards a distance that matches the
relations between them. It compares all pairs, which takes most of a second for `MAX_NODES`.
"""

import numpy as np

from engine.database.graph_view.layout import Links, Positions, Weights, compute_layout

MAX_NODES = 300
"""Nodes of the largest graph that is placed evenly. A screen has no space for more names."""
_STEPS = 200
_MAX_HOPS = 3
"""Relations between two nodes up to which their distance matters. Longer chains may bend to fill the picture."""
_MIN_DISTANCE, _MIN_DISTANCE_WEIGHT = 0.85, 6.0
"""How near any two nodes should be at least, where a relation has the length 1, and how much that counts."""
_GRAVITY = 0.03
"""The pull to the centre, which keeps unconnected parts together."""


def compute_even_layout(links: Links, known_positions: Positions) -> Positions:
    """Return the positions of the nodes. As in `compute_layout`, only those with NaN in `known_positions` move."""
    count, is_new = len(known_positions), np.isnan(known_positions)
    if not 1 < count <= MAX_NODES:
        return compute_layout(links, known_positions)
    positions = _find_start(links, known_positions)
    hops = _count_hops(links, count)
    hop_weights = np.where(hops > 0, np.maximum(hops, 1) ** -2.0, 0)
    for _ in range(_STEPS):
        offsets = positions[:, None] - positions[None, :]
        distances = np.maximum(np.abs(offsets), 1e-9)
        near_weights = _MIN_DISTANCE_WEIGHT * (distances < _MIN_DISTANCE)
        np.fill_diagonal(near_weights, 0)
        pushes = (hop_weights * (hops - distances) + near_weights * (_MIN_DISTANCE - distances)) / distances
        forces = (pushes * offsets).sum(axis=1) - _GRAVITY * (positions - positions.mean())
        positions = positions + is_new * forces / (1 + (hop_weights + near_weights).sum(axis=1))
    if is_new.all():  # Screens are wide and so are names: lay the longest axis of the graph flat.
        positions = positions * np.exp(-0.5j * np.angle(((positions - positions.mean()) ** 2).sum()))
    return positions


def _find_start(links: Links, known_positions: Positions) -> Positions:
    """Return the positions by forces, in the unit of this layout, and no two of them equal."""
    count, is_new = len(known_positions), np.isnan(known_positions)
    positions = compute_layout(links, known_positions)
    if is_new.all():
        positions = positions - positions.mean()
        positions *= count**0.5 / max(float(np.abs(positions).max()), 1e-9)
    start: Positions = positions + is_new * 0.01 * np.exp(1j * np.arange(count))
    return start


def _count_hops(links: Links, count: int) -> Weights:
    """Return for each pair of nodes the relations of their shortest path; 0 if there are more than `_MAX_HOPS`."""
    adjacent = np.zeros((count, count), np.float32)
    adjacent[links.sources, links.targets] = adjacent[links.targets, links.sources] = 1
    hops, is_reached = np.zeros((count, count)), np.eye(count, dtype=np.bool_)
    for length in range(1, _MAX_HOPS + 1):
        is_next = (is_reached @ adjacent > 0) & ~is_reached
        hops[is_next] = length
        is_reached |= is_next
    return hops
