"""Find the shortest paths between two items, by a search from both ends in turn."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import islice

import numpy as np

from engine.database.projections.columns.adjacency import Direction
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView


@dataclass(frozen=True, slots=True)
class ItemPath:
    """A path as the identities of its items, and the row numbers of the relations between them."""

    roots: Sequence[int]
    rows: Sequence[int]


class _Side:
    """The search from one end: the identities that it has reached, and for each hop the relations that led to new
    ones."""

    def __init__(self, view: ReadView, root: int) -> None:
        self._view = view
        self._is_reached = np.zeros(view.scope.count, np.bool_)
        self._is_reached[root] = True
        self.frontier = np.array([root])
        self._hops: list[tuple[Numbers, Numbers, Numbers]] = []

    def advance(self, kinds: Sequence[str] | None) -> None:
        """Reach all identities that are one hop farther away."""
        self._view.check_deadline()
        directions: tuple[Direction, ...] = ("out", "in")
        steps = [self._view.expand(self.frontier, direction, kinds) for direction in directions]
        rows, origins, ends = (
            np.concatenate([getattr(each, name) for each in steps]) for name in ("rows", "origins", "ends")
        )
        selection = np.flatnonzero(~self._is_reached[ends])
        selection = selection[np.lexsort((rows[selection], ends[selection]))]
        self._hops.append((ends[selection], rows[selection], origins[selection]))
        self.frontier = np.unique(ends[selection])
        self._is_reached[self.frontier] = True

    def paths_to(self, root: int) -> Iterator[ItemPath]:
        """Yield the shortest paths from the start to an identity of the frontier."""
        return self._trace(root, len(self._hops))

    def _trace(self, root: int, hop: int) -> Iterator[ItemPath]:
        if not hop:
            yield ItemPath((root,), ())
            return
        ends, rows, origins = self._hops[hop - 1]
        first, last = np.searchsorted(ends, [root, root + 1]).tolist()
        for row, origin in zip(rows[first:last].tolist(), origins[first:last].tolist(), strict=True):
            for path in self._trace(origin, hop - 1):
                yield ItemPath((*path.roots, root), (*path.rows, row))


def find_shortest_paths(
    view: ReadView, ends: tuple[int, int], kinds: Sequence[str] | None, *, max_hops: int, max_paths: int
) -> list[ItemPath]:
    """Return up to `max_paths` of the shortest paths between two identities, by visible relations of these kinds (None:
    all) in any direction; an empty list if there is none of at most `max_hops` relations. Raise `RefusedError` if the
    search reads too many relations or takes too long."""
    source, target = (_Side(view, root) for root in ends)
    for hop in range(max_hops + 1):
        if hop:
            min(source, target, key=lambda side: len(side.frontier)).advance(kinds)
        if not (len(source.frontier) and len(target.frontier)):
            break
        meeting_points = np.intersect1d(source.frontier, target.frontier)
        if len(meeting_points):
            paths = (
                ItemPath((*first.roots, *second.roots[-2::-1]), (*first.rows, *second.rows[::-1]))
                for root in meeting_points.tolist()
                for first in source.paths_to(root)
                for second in target.paths_to(root)
            )
            return list(islice(paths, max_paths))
    return []
