"""Follow the visible relations of one step from many nodes, in the cheapest of three ways.

A few nodes use the tenant's index of all relations. More use the lists of the step's types, and check the visibility of
each entry that they read. A query that reads about as many entries as the lists have checks all of them once.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.adjacency import BLOCK_ROWS, Direction
from engine.database.projections.columns.end_index import find_sorted, sort_order
from engine.database.projections.columns.shared_access import unite
from engine.database.projections.columns.typed_lists import TypedLists
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.execution import QueryExecution
from engine.database.read.read_view import ReadView
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import LASTING
from memql.errors import over_limit

MAX_PART_STEPS = 65_536
"""Steps that are taken at once, unless one node has more: their arrays fit in the processor's cache."""


class Steps(NamedTuple):
    """Followed relations: the index of the node that each starts from, its row number, and the root that it leads to.
    They are in the order of the nodes, then of the row numbers."""

    indexes: Numbers
    rows: Numbers
    ends: Numbers

    def select(self, mask: Mask) -> Steps:
        if mask.all():
            return self
        places = np.flatnonzero(mask)
        return Steps(self.indexes[places], self.rows[places], self.ends[places])


class Neighbours:
    """The relations of some types in one direction, as one query sees them."""

    def __init__(
        self, view: ReadView, direction: Direction, kinds: Sequence[str] | None, include_retired_sources: bool
    ) -> None:
        self._view = view
        self._direction = direction
        self._kinds = kinds
        self._include_retired_sources = include_retired_sources and not view.scope.history
        self._lists: TypedLists | None = None
        self._are_lists_visible = False
        self._checked_entries = 0
        self._compared_entries = 0

    def follow(self, execution: QueryExecution, roots: Numbers) -> Steps:
        """Return the steps from these roots, which may repeat or be 0."""
        steps = self._follow(execution, roots, self._prepare_lists(roots))
        if self._view.reads:
            taken = self._view.reads.note_step(self._kinds, self._direction)
            taken.origins.add_all(roots.copy())
            taken.ends.add_all(steps.ends.copy())
        return steps

    def follow_in_parts(self, execution: QueryExecution, roots: Numbers, ends: Numbers | None) -> Iterator[Steps]:
        """Like `follow`, with about `MAX_PART_STEPS` at once. With `ends`, only the steps to the end of each root.
        The caller notes these reads, since it knows which ends it keeps."""
        if ends is not None and (lists := self._find_sorted_lists(roots)) is not None:
            indexes, entries = lists.find_between(roots, ends, execution.check_array_size)
            yield Steps(indexes, lists.rows[entries].astype(np.int64), ends[indexes])
            return

        counts = self._prepare_lists(roots)
        totals = counts.cumsum()
        boundaries = totals.searchsorted(np.arange(MAX_PART_STEPS, totals[-1], MAX_PART_STEPS))
        for begin, end in pairwise(sorted({0, *boundaries.tolist(), len(roots)})):
            self._view.check_deadline()
            part = slice(begin, end)
            steps = self._follow(execution, roots[part], counts[part], None if ends is None else ends[part])
            yield steps._replace(indexes=steps.indexes + begin) if begin else steps

    def _find_sorted_lists(self, roots: Numbers) -> TypedLists | None:
        """Return the visible lists, once steps between bound ends have cost as much as sorting them by both ends."""
        if self._lists is None:
            self._lists = self._view.adjacency.find_typed_lists(roots, self._direction, self._kinds)
        if self._lists is None:
            return None
        if self._compared_entries <= len(self._lists):
            self._compared_entries += max(0, int(self._lists.count(roots).sum()) - len(roots))
        if self._compared_entries <= len(self._lists):
            return None
        return self._lists if self._are_lists_visible else self._keep_visible(self._lists)

    def _prepare_lists(self, roots: Numbers) -> Numbers:
        """Choose the way for a step from these roots. Return about how many relations it reads for each."""
        if self._lists is None:
            self._lists = self._view.adjacency.find_typed_lists(roots, self._direction, self._kinds)
        if self._lists is None:
            return self._view.adjacency.estimate_degrees(roots, self._direction)

        counts = self._lists.count(roots)
        self._checked_entries += int(counts.sum())
        if not self._are_lists_visible and self._checked_entries > len(self._lists):
            return self._keep_visible(self._lists).count(roots)
        return counts

    def _follow(self, execution: QueryExecution, roots: Numbers, counts: Numbers, ends: Numbers | None = None) -> Steps:
        lists = self._lists
        if lists is None:
            steps = self._follow_index(execution, roots)
        else:
            self._check_size(execution, int(counts.sum()))
            indexes, entries = lists.find(roots)
            steps = Steps(indexes, lists.rows.take(entries).astype(np.int64), lists.ends.take(entries).astype(np.int64))

        if ends is not None:
            steps = steps.select(steps.ends == ends[steps.indexes])
        if lists is None or self._are_lists_visible:
            return steps
        return steps.select(self._are_visible(roots[steps.indexes], steps.rows, steps.ends))

    def _check_size(self, execution: QueryExecution, entry_count: int) -> None:
        maximum = self._view.limits.expand_relations
        if self._are_lists_visible:
            execution.check_array_size(entry_count)
        elif entry_count > maximum:
            raise RefusedError(over_limit("expand_relations", maximum, entry_count, ""))

    def _follow_index(self, execution: QueryExecution, roots: Numbers) -> Steps:
        steps = self._view.expand(
            unite(roots[roots > 0]),
            self._direction,
            self._kinds,
            include_retired_sources=self._include_retired_sources,
        )
        order = sort_order(steps.origins)
        indexes, places = find_sorted(steps.origins[order], roots, execution.check_array_size)
        return Steps(indexes, steps.rows[order[places]], steps.ends[order[places]])

    def _keep_visible(self, lists: TypedLists) -> TypedLists:
        origins = lists.list_origins()
        mask = np.empty(len(lists), np.bool_)
        for start in range(0, len(lists), BLOCK_ROWS):
            self._view.check_deadline()
            block = slice(start, start + BLOCK_ROWS)
            rows = lists.rows[block].astype(np.int64)
            mask[block] = self._are_visible(origins[block], rows, lists.ends[block].astype(np.int64))

        self._lists = lists.select(mask)
        self._are_lists_visible = True
        return self._lists

    def _are_visible(self, origins: Numbers, rows: Numbers, ends: Numbers) -> Mask:
        scope = self._view.scope
        adjacency = self._view.adjacency
        reaches_retired: Mask | bool = self._include_retired_sources or self._direction == "out"
        if not reaches_retired and self._direction == "any" and may_be_lasting(self._kinds):
            # Lists may have later rows than a statement's copy of the relations. Those are not current.
            reaches_retired = adjacency.column("source").take(rows, mode="clip") == origins
        has_visible_ends = adjacency.has_visible_ends(scope, rows, origins, ends, reaches_retired, self._kinds)
        return has_visible_ends & adjacency.is_current(scope, rows)


def may_be_lasting(kinds: Sequence[str] | None) -> bool:
    """Return whether relations of these kinds can lead to retired items."""
    return kinds is None or not LASTING.isdisjoint(kinds)


def find_neighbours(
    execution: QueryExecution,
    view: ReadView,
    direction: Direction,
    kinds: Sequence[str] | None,
    include_retired_sources: bool,
) -> Neighbours:
    """Return the relations of a step, which all equal steps of the query share. With `include_retired_sources`, lasting
    relations of retired items are included, too."""
    include_retired_sources &= may_be_lasting(kinds)
    name = f"neighbours {direction} {kinds!r} {include_retired_sources}"
    return execution.operator_state(view, lambda: Neighbours(view, direction, kinds, include_retired_sources), name)


def follow_relations(
    execution: QueryExecution,
    view: ReadView,
    roots: Numbers,
    direction: Direction,
    kinds: Sequence[str] | None,
    include_retired_sources: bool = False,
) -> Steps:
    """Follow every relation from these roots, and count a step for each."""
    steps = find_neighbours(execution, view, direction, kinds, include_retired_sources).follow(execution, roots)
    execution.count(len(steps.rows))
    return steps
