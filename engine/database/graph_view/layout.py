"""Place the nodes of a graph so that connected ones are near each other: a force-directed layout like ForceAtlas2.

All nodes repel each other in proportion to their masses and the inverse of their distance, and relations attract their
ends in proportion to it. The repulsion is the convolution of the masses with a fixed kernel, which Fourier transforms
compute on a grid for all nodes at once: 5,000 nodes and 20,000 relations take 0.3 seconds, and 5 seconds with
ForceAtlas2 in a browser. The same graph always has the same layout.

Positions and forces are complex numbers, x + iy.
"""

from dataclasses import dataclass
from functools import cache

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Mask, Numbers

Positions = NDArray[np.complex128]
Weights = NDArray[np.float64]

_NEW_STEPS, _UPDATE_STEPS = 100, 30
"""Steps of a layout in which most nodes are new, and of one with fewer new ones."""
_GRID_SIZES = ((500, 32), (2_000, 64))
_LARGEST_GRID = 96
"""Cells along each side of the grid, by the number of nodes."""
_REPULSION, _GRAVITY = 2.0, 0.02
_SOFTENING = 0.6
"""Square of the distance, in cells, below which the repulsion of two nodes stops growing."""
_MAX_MOVE = 10
"""Cells by which a node moves in a step."""
_INNER_SHARE, _EDGE_FACTOR = 0.95, 1.1
"""Share of the nodes that decide where the edge of a graph is, and how much farther outside others may be."""
_GOLDEN_ANGLE = np.pi * (3 - 5**0.5)


@dataclass(frozen=True, slots=True)
class Links:
    """The relations of a graph: for each, the indexes of the nodes that it connects, and its weight."""

    sources: Numbers
    targets: Numbers
    weights: Weights


def compute_layout(links: Links, known_positions: Positions) -> Positions:
    """Return the positions of the nodes. Those in `known_positions` stay where they are; new nodes, for which it has
    NaN, are placed beside the nodes that they are connected with."""
    count = len(known_positions)
    is_new = np.isnan(known_positions)
    # The nodes begin in a spiral that fills a circle evenly, like the seeds of a sunflower.
    numbers = np.arange(count)
    spiral = np.sqrt(numbers + 0.5) * np.exp(1j * _GOLDEN_ANGLE * numbers)
    positions = np.where(is_new, spiral, known_positions)
    for starts, ends in ((links.sources, links.targets), (links.targets, links.sources)):
        selection = np.flatnonzero(is_new[starts] & ~is_new[ends])
        positions[starts[selection]] = positions[ends[selection]] + spiral[starts[selection]] / count
    positions = _simulate(links, positions, is_new, _NEW_STEPS if 2 * is_new.sum() > count else _UPDATE_STEPS)
    return np.where(is_new, _pull_in(positions), positions)


def _simulate(links: Links, positions: Positions, is_movable: Mask, steps: int) -> Positions:
    """Move these nodes by the forces on them. Nodes that swing back and forth move less, as in ForceAtlas2."""
    count, speed, previous_forces = len(positions), 1.0, np.zeros_like(positions)
    degrees = np.bincount(links.sources, links.weights, count) + np.bincount(links.targets, links.weights, count)
    masses = 1.0 + degrees.astype(np.float64)
    for _ in range(steps if count > 1 else 0):
        forces, cell = _repel(positions, masses)
        pulls = (positions[links.targets] - positions[links.sources]) * links.weights
        forces += _sum_at(links.sources, pulls, count) - _sum_at(links.targets, pulls, count)
        forces -= _GRAVITY * masses * (positions - masses @ positions / masses.sum())
        swings = np.abs(forces - previous_forces)
        traction = float(masses @ np.abs(forces + previous_forces)) / 2
        speed = min(traction / max(float(masses @ swings), 1e-9), speed * 1.5)
        max_moves = _MAX_MOVE * cell / np.maximum(np.abs(forces), 1e-9)
        positions = positions + forces * is_movable * np.minimum(speed / (1 + np.sqrt(speed * swings)), max_moves)
        previous_forces = forces
    return positions


def _pull_in(positions: Positions) -> Positions:
    """Move the few nodes that are far outside to the edge of the graph. They have hardly any relations, and would make
    the picture of all others small."""
    if len(positions) < 2:
        return positions
    centre = np.median(positions.real) + 1j * np.median(positions.imag)
    distances = np.abs(positions - centre)
    edge = _EDGE_FACTOR * float(np.quantile(distances, _INNER_SHARE))
    return centre + (positions - centre) * np.minimum(1, edge / np.maximum(distances, 1e-9))


def _sum_at(indexes: Numbers, values: Positions, count: int) -> Positions:
    """Return, for each index, the sum of its values."""
    return np.bincount(indexes, values.real, count) + 1j * np.bincount(indexes, values.imag, count)


def _repel(positions: Positions, masses: Weights) -> tuple[Positions, float]:
    """Return the forces by which all nodes repel each one, and the width of a cell of the grid."""
    size = next((size for max_count, size in _GRID_SIZES if len(positions) <= max_count), _LARGEST_GRID)
    width = 2 * size  # Twice as wide as the graph, since a Fourier transform continues at the opposite side.
    x, y = positions.real - positions.real.min(), positions.imag - positions.imag.min()
    cell = max(float(x.max()), float(y.max()), 1e-6) / (size - 1.5)
    (x, column), (y, row) = np.modf(x / cell), np.modf(y / cell)
    # Each node belongs to the four cells around it, the more the nearer it is.
    corner = (row * width + column).astype(np.int64)
    parts = ((0, (1 - x) * (1 - y)), (1, x * (1 - y)), (width, (1 - x) * y), (width + 1, x * y))
    grid = sum(np.bincount(corner + offset, share * masses, width * width) for offset, share in parts)
    field = np.fft.ifft2(np.fft.fft2(np.reshape(grid, (width, width))) * _kernel(width)).ravel()
    forces = np.sum([field[corner + offset] * share for offset, share in parts], axis=0)
    return forces * masses * (_REPULSION / cell), cell


@cache
def _kernel(width: int) -> Positions:
    """Return the spectrum of the force of one node on all others."""
    offsets = np.fft.fftfreq(width, 1 / width)
    places = offsets[None, :] + 1j * offsets[:, None]
    return np.fft.fft2(places / (np.abs(places) ** 2 + _SOFTENING))
