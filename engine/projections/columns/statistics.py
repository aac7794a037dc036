"""Collect the statistics that the optimizer uses: counts of items and relations, refreshed from time to time.

They are collected per principal and include only what it sees, because an estimate that is shown to a user must not
reveal hidden items.
"""

import threading
from collections.abc import Iterator

import numpy as np
from cachetools import FIFOCache

from engine.model.commands import Principal
from engine.projections.columns.adjacency import Adjacency
from engine.projections.columns.visibility import Columns, Numbers, Scope
from memql.catalog.statistics import UNKNOWN, Direction, Statistics, round_to_power_of_two

_REFRESH_DIVISOR = 8
"""Statistics are refreshed after 1/8 as many new records as there were at the last count: a count scans all rows."""
_MIN_NEW_RECORDS = 64
"""New records before a refresh, at the minimum."""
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
    counts = np.bincount(kinds[scope.visible_mask])
    items = tuple(
        sorted((names[code], round_to_power_of_two(int(counts[code]))) for code in np.flatnonzero(counts).tolist())
    )
    roots = np.zeros(scope.count, np.bool_)
    roots[scope.columns.column("root")[: scope.count][scope.visible_mask]] = True
    candidates = adjacency.candidate_rows(scope)
    selection = slice(adjacency.count) if candidates is None else candidates
    source, target, born, died, kind_codes = (
        adjacency.column(name)[selection] for name in ("source", "target", "born", "died", "kind")
    )
    current = (born <= scope.position) & (died > scope.position) & (source < scope.count) & (target < scope.count)
    rows = np.flatnonzero(current)
    rows = rows[roots[source[rows]] & roots[target[rows]]]
    relation_codes = kind_codes[rows].astype(np.int64)
    ends: tuple[tuple[Direction, Numbers], ...] = (("out", source[rows]), ("in", target[rows]))
    relations, max_degrees = [], []
    for direction, nodes in ends:
        width = int(kinds.max(initial=0)) + 1
        pairs = np.bincount(relation_codes * width + kinds[nodes])
        for pair in np.flatnonzero(pairs).tolist():
            relation, kind = divmod(pair, width)
            relations.append((names[relation], names[kind], direction, round_to_power_of_two(int(pairs[pair]))))
        max_degrees += [
            (names[relation], direction, round_to_power_of_two(degree))
            for relation, degree in _max_degrees(relation_codes, nodes)
        ]
    return Statistics(items, tuple(sorted(relations)), tuple(sorted(max_degrees)))


def _max_degrees(relation_codes: Numbers, nodes: Numbers) -> Iterator[tuple[int, int]]:
    """Return, for each kind of relation, the highest number of them at one node."""
    for relation in np.flatnonzero(np.bincount(relation_codes)).tolist() if len(relation_codes) else ():
        yield relation, int(np.bincount(nodes[relation_codes == relation]).max())
