"""Collect the statistics that the optimizer uses: counts of items and relations, refreshed from time to time.

They are collected per principal and include only what it sees, because an estimate that is shown to a user must not
reveal hidden items.
"""

import threading
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

import numpy as np
import orjson
from cachetools import FIFOCache
from numpy.typing import NDArray

from engine.database.projections.columns.adjacency import BLOCK_ROWS, Adjacency
from engine.database.projections.columns.properties import STRING_LIST, PropertyColumn
from engine.database.projections.columns.shared_access import unite
from engine.database.projections.columns.version_columns import Columns, Mask, Numbers, Rows
from engine.database.projections.columns.visibility import Scope, create_scope
from engine.model.principal import Principal
from engine.model.references import DOMAINS
from memql.catalog.statistics import UNKNOWN, Direction, Statistics, round_to_power_of_two
from memql.types.plain_nodes import PLAIN_KIND

_REFRESH_DIVISOR = 8
"""Statistics are refreshed after 1/8 as many new records as there were at the last count: a count scans all rows."""
_MIN_NEW_RECORDS = 64
"""New records before a refresh, at the minimum."""
_MIN_NEW_ROWS = 1_000
"""A load has few records. It causes a refresh once it has added half as many rows as there were, and this many."""
_MIN_SHARED_ITEMS = 2_048
_MAX_LABEL_SETS = 128
"""Plain nodes with rarer sets of labels are counted together."""
_ENDS: dict[Direction, str] = {"out": "source", "in": "target"}
_MAX_PRINCIPALS = 256
"""Principals whose statistics are cached."""


class _Size(NamedTuple):
    """How far a tenant had grown: its records, and its versions of items and relations."""

    position: int
    rows: int

    def is_close_to(self, earlier: _Size) -> bool:
        if not earlier.position or self.rows - earlier.rows >= max(_MIN_NEW_ROWS, earlier.rows // 2):
            return False
        return self.position - earlier.position < max(_MIN_NEW_RECORDS, earlier.position // _REFRESH_DIVISOR)


class _NodeKind(NamedTuple):
    """A kind, or the plain nodes with the same labels."""

    name: str
    labels: frozenset[str] = frozenset()


@dataclass
class _Counts:
    items: Counter[_NodeKind] = field(default_factory=Counter)
    relations: Counter[tuple[str, _NodeKind, Direction]] = field(default_factory=Counter)
    max_degrees: Counter[tuple[str, Direction]] = field(default_factory=Counter)
    hub_degrees: Counter[tuple[str, Direction]] = field(default_factory=Counter)

    def __add__(self, other: _Counts) -> _Counts:
        return _Counts(
            self.items + other.items,
            self.relations + other.relations,
            self.max_degrees | other.max_degrees,
            self.hub_degrees | other.hub_degrees,
        )

    def summarize(self) -> Statistics:
        label_sets = [kind for kind in self.items if kind.labels]
        label_sets = sorted(label_sets, key=lambda kind: (-self.items[kind], kind.name))[:_MAX_LABEL_SETS]

        def name_of(kind: _NodeKind) -> str:
            return PLAIN_KIND if kind.labels and kind not in label_sets else kind.name

        items = Counter[str]()
        for kind, count in self.items.items():
            items[name_of(kind)] += count
        relations = Counter[tuple[str, str, Direction]]()
        for (relation, kind, direction), count in self.relations.items():
            relations[relation, name_of(kind), direction] += count

        return Statistics(
            tuple(sorted((name, round_to_power_of_two(count)) for name, count in items.items())),
            tuple(sorted((*key, round_to_power_of_two(count)) for key, count in relations.items())),
            tuple(sorted((*key, round_to_power_of_two(count)) for key, count in self.max_degrees.items())),
            tuple(sorted(label_sets)),
            # Only plans for labelled nodes use them, and equal statistics share their plans.
            tuple(
                sorted((*key, round_to_power_of_two(count)) for key, count in self.hub_degrees.items() if label_sets)
            ),
        )


class StatisticsCollector:
    """The statistics of one tenant. `read_labels` returns the column of labels for so many versions, if it can.
    Thread-safe."""

    def __init__(
        self, columns: Columns, adjacency: Adjacency, read_labels: Callable[[int], PropertyColumn | None]
    ) -> None:
        self._columns = columns
        self._adjacency = adjacency
        self._read_labels = read_labels
        self._cache: FIFOCache[Principal, tuple[_Size, Statistics]] = FIFOCache(_MAX_PRINCIPALS)
        self._lock = threading.Lock()
        self._shared = _Size(0, 0), _Counts()
        self._shared_lock = threading.Lock()

    def statistics(self, principal: Principal, now: int) -> Statistics:
        """Return recent statistics of the items and relations that `principal` sees."""
        size = _Size(min(self._columns.position, self._adjacency.position), self._columns.count + self._adjacency.count)
        with self._lock:
            earlier_size, statistics = self._cache.get(principal, (_Size(0, 0), UNKNOWN))
        if size.is_close_to(earlier_size):
            return statistics

        statistics = self._count_visible(create_scope(self._columns, size.position, principal, now), size).summarize()
        with self._lock:
            self._cache[principal] = size, statistics
        return statistics

    def _count_visible(self, scope: Scope, size: _Size) -> _Counts:
        visible = scope.list_versions(scope.visible_mask)
        is_shared = scope.columns.column("domain")[visible] == DOMAINS.index("organization")
        if scope.principal.admin or is_shared.sum() < _MIN_SHARED_ITEMS:
            return self._count(scope, visible, self._adjacency.candidate_rows(scope))

        # A large graph of the organization is counted once for all users.
        with self._shared_lock:
            if not size.is_close_to(self._shared[0]):
                self._shared = size, self._count(scope, visible[is_shared], None)
        own = visible[~is_shared]
        own_relations = self._adjacency.rows_at(scope.columns.column("root")[own])
        return self._shared[1] + self._count(scope, own, own_relations)

    def _count(self, scope: Scope, versions: Numbers, rows: Numbers | None) -> _Counts:
        """Count these versions, and the visible relations among `rows`; with None, all between these versions."""
        adjacency = self._adjacency
        ends = versions
        if rows is not None:
            ends = scope.visible_versions(unite(adjacency.column("source")[rows], adjacency.column("target")[rows]))
            ends = unite(versions, ends[ends > 0])
        kinds, kind_numbers = self._classify(scope, ends)
        kind_by_root = np.zeros(scope.count + 1, np.int32)  # 0 for others, and the last for items since the scope.
        kind_by_root[scope.columns.column("root")[ends]] = kind_numbers + 1

        counts = _Counts()
        for number, count in _count_numbers(kind_by_root[scope.columns.column("root")[versions]]):
            counts.items[kinds[number - 1]] += count
        blocks = (slice(start, start + BLOCK_ROWS) for start in range(0, adjacency.count, BLOCK_ROWS))
        is_end = kind_by_root > 0
        parts = [_select_visible(scope, adjacency, is_end, block) for block in (blocks if rows is None else [rows])]
        for code in {code for part in parts for code in part}:
            relation = scope.columns.names[code]
            for direction, end in _ENDS.items():
                roots = np.concatenate([adjacency.column(end)[part[code]] for part in parts if code in part])
                for number, count in _count_numbers(kind_by_root.take(roots)):
                    counts.relations[relation, kinds[number - 1], direction] += count
                degrees = np.bincount(roots) if len(roots) > BLOCK_ROWS else np.unique(roots, return_counts=True)[1]
                counts.max_degrees[relation, direction] = int(degrees.max())
                counts.hub_degrees[relation, direction] = int(degrees @ degrees) // len(roots)
        return counts

    def _classify(self, scope: Scope, versions: Numbers) -> tuple[list[_NodeKind], Numbers]:
        """Return the kinds of these versions, and the index of each one's among them."""
        codes = scope.columns.column("kind")[versions].astype(np.int64)
        first_label_code = int(codes.max(initial=0)) + 1
        is_plain = scope.columns.are_of_kinds(versions, [PLAIN_KIND])
        labels = self._read_labels(scope.count) if is_plain.any() else None
        if labels is not None:
            has_labels = is_plain & (labels.type_codes[versions] == STRING_LIST)
            codes[has_labels] = first_label_code + labels.numbers[versions[has_labels]]

        is_used = np.bincount(codes) > 0
        kinds = []
        for code in np.flatnonzero(is_used).tolist():
            if labels is None or code < first_label_code:
                kinds.append(_NodeKind(scope.columns.names[code]))
            else:
                names = sorted(orjson.loads(labels.texts[code - first_label_code]))
                kinds.append(_NodeKind(repr(names), frozenset(names)))
        return kinds, is_used.cumsum()[codes] - 1


def _count_numbers(numbers: NDArray[np.int32]) -> Iterator[tuple[int, int]]:
    counts = np.bincount(numbers)
    return zip(np.flatnonzero(counts).tolist(), counts[counts > 0].tolist(), strict=True)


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
