"""Collect the statistics that the optimizer uses: counts of items and relations, refreshed from time to time.

They are collected per principal and include only what it sees, because an estimate that is shown to a user must not
reveal hidden items.
"""

import threading
from collections.abc import Iterator

import numpy as np
from cachetools import FIFOCache

from engine.database.projections.columns.adjacency import BLOCK_ROWS, Adjacency
from engine.database.projections.columns.visibility import Columns, Mask, Numbers, Rows, Scope
from engine.model.commands import Principal
from memql.catalog.statistics import UNKNOWN, Direction, Statistics, round_to_power_of_two

_REFRESH_DIVISOR = 8
"""Statistics are refreshed after 1/8 as many new records as there were at the last count: a count scans all rows."""
_MIN_NEW_RECORDS = 64
"""New records before a refresh, at the minimum."""
_ENDS: dict[Direction, str] = {"out": "source", "in": "target"}
_MAX_PRINCIPALS = 256
"""Principals whose statistics are cached."""


class StatisticsCollector:
    """The statistics of one tenant. Thread-safe."""

    def __init__(self, columns: Columns, adjacency: Adjacency) -> None:
        self._columns = columns
        self._adjacency = adjacency
        self._cache: FIFOCache[Principal, tuple[int, Statistics]] = FIFOCache(_MAX_PRINCIPALS)
        self._lock = threading.Lock()

    def statistics(self, principal: Principal, now: int) -> Statistics:
        """Return recent statistics of the items and relations that `principal` sees."""
        position = min(self._columns.position, self._adjacency.position)
        with self._lock:
            cached_position, cached_statistics = self._cache.get(principal, (0, UNKNOWN))
            if cached_position and position - cached_position < max(
                _MIN_NEW_RECORDS, cached_position // _REFRESH_DIVISOR
            ):
                return cached_statistics
        new_statistics = _collect_statistics(self._columns.scope(position, principal, now), self._adjacency)
        with self._lock:
            self._cache[principal] = position, new_statistics
        return new_statistics


def _collect_statistics(scope: Scope, adjacency: Adjacency) -> Statistics:
    names = scope.columns.names
    kinds = scope.columns.column("kind")[: scope.count]
    visible = scope.list_versions(scope.visible_mask)
    counts = np.bincount(kinds[visible])
    items = tuple(
        sorted((names[code], round_to_power_of_two(int(counts[code]))) for code in np.flatnonzero(counts).tolist())
    )
    if adjacency.count == 1:
        return Statistics(items, (), ())
    roots = np.zeros(scope.count, np.bool_)
    roots[scope.columns.column("root")[visible]] = True
    candidates = adjacency.candidate_rows(scope)
    blocks = (slice(start, start + BLOCK_ROWS) for start in range(0, adjacency.count, BLOCK_ROWS))
    parts = [
        _select_visible(scope, adjacency, roots, rows) for rows in (blocks if candidates is None else [candidates])
    ]
    relations, max_degrees = [], []
    for code in {code for part in parts for code in part}:
        for direction, end in _ENDS.items():
            ends = (adjacency.column(end)[part[code]] for part in parts if code in part)
            nodes, degrees = _count_degrees(ends, scope.count if len(parts) > 1 else 0)
            by_kind = np.bincount(kinds[nodes], degrees)
            relations += [
                (names[code], names[kind], direction, round_to_power_of_two(int(by_kind[kind])))
                for kind in np.flatnonzero(by_kind).tolist()
            ]
            max_degrees.append((names[code], direction, round_to_power_of_two(int(degrees.max()))))
    return Statistics(items, tuple(sorted(relations)), tuple(sorted(max_degrees)))


def _select_visible(scope: Scope, adjacency: Adjacency, roots: Mask, rows: Rows) -> dict[int, Numbers]:
    """Return those of the rows that are current relations between these identities, by the code of their kind."""
    numbers = np.arange(*rows.indices(adjacency.count)) if isinstance(rows, slice) else rows
    source, target, born, died, codes = (
        adjacency.column(name)[rows][: len(numbers)] for name in ("source", "target", "born", "died", "kind")
    )
    is_visible = (born <= scope.position) & (died > scope.position)
    is_visible &= roots.take(source, mode="clip") & roots.take(target, mode="clip")
    numbers, codes = numbers[is_visible], codes[is_visible]
    return {code: numbers[codes == code] for code in np.flatnonzero(np.bincount(codes)).tolist()}


def _count_degrees(ends: Iterator[Numbers], root_count: int) -> tuple[Numbers, Numbers]:
    """Return the distinct ends, and how often each occurs. Without a `root_count`, there is only one array of them."""
    if not root_count:
        return np.unique(next(ends), return_counts=True)
    degrees = np.zeros(root_count, np.int64)
    for part in ends:
        np.add.at(degrees, part, 1)
    return np.flatnonzero(degrees), degrees[degrees > 0]
