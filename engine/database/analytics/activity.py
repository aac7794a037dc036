"""What happened in a period: items and searches over time, and the conversations and users that had most of them.

Items are counted by the masks of the read view alone. Forgotten and erased ones don't count; those whose valid time has
ended do, since they happened.
"""

import heapq
from collections import Counter
from collections.abc import Mapping
from typing import Literal, NamedTuple

import numpy as np

from engine.database.analytics.periods import PeriodRequest
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.database.read.search_counts import QUARTER_HOUR, SearchCounts
from memql.catalog.kinds import ANSWER_KIND

type TimeField = Literal["valid_from", "recorded_at"]

_COUNTED_KINDS = {"events": "Event", "memories": "Memory", "facts": "Fact", "answers": ANSWER_KIND}
_EARLIEST = -(2**62)


class DatedItems(NamedTuple):
    """The dense ids of versions, and the time at which each counts."""

    dense_ids: Numbers
    times: Numbers


class Activity:
    """The activity that a view shows in a period. Raise `RefusedError` if the period is invalid."""

    def __init__(self, view: ReadView, searches: SearchCounts, request: PeriodRequest, time_field: TimeField) -> None:
        self._view = view
        principal = view.scope.principal
        # Not whose items it sees: to share an item does not share what its owner searches for.
        principals = None if principal.admin else {principal.id, *principal.owners}
        start = _EARLIEST if request.start is None else request.start
        self._searches = searches.read(principals, start, request.find_end(view.now))
        items = {name: _find_items(view, kind, time_field) for name, kind in _COUNTED_KINDS.items()}
        # A fact may be true since long before anything was said, such as a birthday.
        first_times = [int(each.times.min()) for name, each in items.items() if name != "facts" and len(each.times)]
        search_times = self._searches.by_time[:, 0]
        first_times += search_times[:1].tolist()
        self.period = period = request.resolve(view.now, min(first_times, default=None), view.limits)
        if (search_times + QUARTER_HOUR <= period.start).any():
            self._searches = searches.read(principals, period.start, period.end)
        self.items: Mapping[str, DatedItems] = {
            name: DatedItems(each.dense_ids[is_included], each.times[is_included])
            for name, each in items.items()
            for is_included in [period.includes(each.times)]
        }
        """The items of the period, by `events`, `memories`, `facts` and `answers`."""

    def count_over_time(self) -> dict[str, list[int]]:
        """Return the items of each kind, the `searches` and the `empty_searches` in each interval."""
        times, totals, empty_counts = self._searches.by_time.T
        return {name: self.period.count(each.times) for name, each in self.items.items()} | {
            "searches": self.period.count(times, totals),
            "empty_searches": self.period.count(times, empty_counts),
        }

    def rank_streams(self, first: int) -> list[tuple[int, int]]:
        """Return the roots of the streams with most events, each with their number."""
        roots, counts = self._count_by("events", "stream")
        is_known = self._view.scope.last_known_versions(roots) > 0  # A shared event may be in a private stream.
        roots, counts = roots[is_known], counts[is_known]
        order = np.argsort(-counts, kind="stable")[:first]
        return list(zip(roots[order].tolist(), counts[order].tolist(), strict=True))

    def rank_authors(self, first: int) -> list[tuple[str, int]]:
        """Return the authors of most events, each with their number."""
        return _rank(self._count_names("events", "author"), first)

    def rank_principals(self, first: int) -> list[tuple[str, dict[str, int]]]:
        """Return the principals with most items and searches together, each with these counts by their names."""
        by_name = {name: self._count_names(name, "owner") for name in self.items}
        by_name["searches"] = self._searches.by_principal
        totals: Counter[str] = Counter()
        for by_principal in by_name.values():
            totals.update(by_principal)
        return [
            (principal, {name: by_principal.get(principal, 0) for name, by_principal in by_name.items()})
            for principal, _ in _rank(totals, first)
        ]

    def _count_by(self, name: str, column: str) -> tuple[Numbers, Numbers]:
        """Return the values other than 0 that these items have in a column, ascending, and how many have each."""
        counts = np.bincount(self._view.scope.read_column(column, self.items[name].dense_ids))
        values = np.flatnonzero(counts[1:]) + 1
        return values, counts[values]

    def _count_names(self, name: str, column: str) -> dict[str, int]:
        codes, counts = self._count_by(name, column)
        names = self._view.scope.columns.names  # An erasure may have removed one since.
        return {names[code]: n for code, n in zip(codes.tolist(), counts.tolist(), strict=True) if code in names}


def _rank(counts: Mapping[str, int], first: int) -> list[tuple[str, int]]:
    return heapq.nsmallest(first, counts.items(), key=lambda pair: (-pair[1], pair[0]))


def _find_items(view: ReadView, kind: str, time_field: TimeField) -> DatedItems:
    scope = view.scope
    is_own_kind = kind == ANSWER_KIND and view.catalog.is_declared(kind)
    dense_ids = np.flatnonzero(scope.of_kinds(scope.current_mask, *(() if is_own_kind else (kind,))))
    # A correction does not move an item to the day on which it was made.
    versions = scope.columns.column("root")[dense_ids] if time_field == "recorded_at" else dense_ids
    return DatedItems(dense_ids, scope.columns.column(time_field)[versions])
