"""Read an immutable state of a vector space: nearest neighbours, cosines and vectors, from memory and from disk."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.shared_access import isin_sorted
from engine.database.projections.columns.version_columns import Rows
from engine.database.projections.vectors.index_parts import IndexPart
from engine.database.projections.vectors.nearest import (
    NO_HITS,
    DenseIds,
    Hits,
    Mask,
    Offsets,
    Passages,
    Query,
    Scores,
    UnitVectors,
    VectorRows,
    exact_cosines,
    find_nearest,
    find_similar,
    locate_rows,
    masked_offsets,
    mean_direction,
    merge_hits,
    merge_similar,
    multiply_rows,
)
from engine.database.projections.vectors.vector_file import VectorFile

ROWS_PER_BATCH = 16_384
ALL_ROWS = slice(None)
_SAMPLE = (np.arange(1_024) * (5**0.5 - 1) / 2) % 1
"""Places from 0 to 1 that are evenly spread and have no period, as the rows of a mask may have."""
INITIAL_PROBES = 28
"""Partitions that a search reads first in each part of the index: a fifth of those of a full one."""
OVERSAMPLING = 1.5
"""The ranking of the index is approximate, so it is queried for this many times the requested rows."""


class SearchPlan(NamedTuple):
    """How the rows of `mask` are searched. Lance selects candidates in `parts`, each given with the share of its rows
    that qualify. The qualifying rows outside of them, at `exact_offsets`, are all compared."""

    mask: Mask | None
    parts: list[tuple[IndexPart, float]]
    exact_offsets: Offsets


class PassageRows(NamedTuple):
    """For each passage: the index of its version among those that were asked for, its first character, its vector."""

    indexes: Offsets
    starts: Offsets
    vectors: UnitVectors


@dataclass(frozen=True, slots=True)
class SpaceSnapshot:
    """An immutable state of a space. `dense_ids` and `passages` are those of all rows, ascending. The first
    `disk_count` rows are in `file`, and `vectors` has the others. No read returns rows of the `erased` versions."""

    dense_ids: DenseIds
    passages: Passages
    vectors: UnitVectors
    file: VectorFile
    parts: tuple[IndexPart, ...]
    erased: DenseIds

    @property
    def disk_count(self) -> int:
        return len(self.dense_ids) - len(self.vectors)

    def plan_search(self, mask: Mask | None, min_indexed_rows: float, within: Rows = ALL_ROWS) -> SearchPlan:
        """Return how to search the rows of a mask: by the index if at least `min_indexed_rows` of its rows qualify.
        The mask has no other versions than those `within`, which saves a pass over it."""
        if mask is not None and not isinstance(within, slice):
            offsets, _ = self._locate(within[mask[within]])
            if len(offsets) < min_indexed_rows:
                return SearchPlan(mask, [], offsets)
        samples = [(part, (_SAMPLE * (part.end - part.start)).astype(np.intp) + part.start) for part in self.parts]
        parts = [(part, float(self._qualifies(mask, offsets).mean())) for part, offsets in samples if part.is_usable]
        parts = [(part, share) for part, share in parts if share]
        if sum(share * (part.end - part.start) for part, share in parts) < min_indexed_rows:
            parts = []
        starts, ends = [0, *(part.end for part, _ in parts)], [*(part.start for part, _ in parts), len(self.dense_ids)]
        gaps = [self._select_rows(mask, start, end) for start, end in zip(starts, ends, strict=True)]
        return SearchPlan(mask, parts, np.concatenate(gaps))

    def _qualifies(self, mask: Mask | None, offsets: Offsets) -> Mask:
        dense_ids = self.dense_ids[offsets]
        qualifies = ~isin_sorted(dense_ids, self.erased)
        if mask is not None:
            qualifies &= dense_ids < len(mask)
            qualifies[qualifies] = mask[dense_ids[qualifies]]
        return qualifies

    def _select_rows(self, mask: Mask | None, start: int, end: int) -> Offsets:
        offsets = masked_offsets(self.dense_ids[start:end], mask) + start
        return offsets[self._qualifies(None, offsets)] if len(self.erased) else offsets

    def _read_batches(self, offsets: Offsets) -> Iterator[tuple[DenseIds, VectorRows, Offsets]]:
        """Yield the rows at these ascending offsets without copying them: dense ids, vectors, and offsets into both."""
        disk_count = self.disk_count
        stored = offsets[: offsets.searchsorted(disk_count)]
        for start in range(0, len(stored), ROWS_PER_BATCH):
            batch = stored[start : start + ROWS_PER_BATCH]
            yield self.dense_ids, self.file.read(batch, self.dense_ids), batch
        if len(stored) < len(offsets):
            yield self.dense_ids[disk_count:], self.vectors, offsets[len(stored) :] - disk_count

    def check_rows(self) -> None:
        """Raise `StoreDamagedError` if a stored row is damaged."""
        for _ in self._read_batches(np.arange(self.disk_count)):
            pass

    def search(self, query: Query, plan: SearchPlan, limit: int) -> Hits:
        hits = NO_HITS
        if plan.parts:
            candidates = [self._find_candidates(query, plan.mask, part, share, limit) for part, share in plan.parts]
            hits = self._compare_rows(query, np.concatenate(candidates), limit)
        return merge_hits(hits, self._compare_rows(query, plan.exact_offsets, limit), limit)

    def _compare_rows(self, query: Query, offsets: Offsets, limit: int) -> Hits:
        hits = NO_HITS
        for dense_ids, vectors, batch in self._read_batches(offsets):
            hits = merge_hits(hits, find_nearest(dense_ids, vectors, query, batch, limit), limit)
        return hits

    def _find_candidates(self, query: Query, mask: Mask | None, part: IndexPart, share: float, limit: int) -> Offsets:
        """Return qualifying rows of a part, ascending, that include the nearest ones. Lance doesn't know which qualify,
        so it returns twice as many in each round, until enough do. If only distant rows do, all are returned."""
        count, probes = int(OVERSAMPLING * limit / share) + 16, INITIAL_PROBES
        while 4 * count < part.end - part.start and (offsets := part.search(query, count, probes)) is not None:
            offsets = np.sort(offsets[self._qualifies(mask, offsets)])
            if np.count_nonzero(np.diff(self.dense_ids[offsets])) >= limit:
                return offsets
            count, probes = 2 * count, 2 * probes
        return self._select_rows(mask, part.start, part.end)

    def find_similar(self, queries: UnitVectors, plan: SearchPlan, min_cosine: float, limit: int) -> list[Hits]:
        """Return the hits of each query. For rows that are compared exactly, one product serves all queries."""
        results = [
            find_similar(dense_ids, vectors, queries, batch, min_cosine, limit)
            for dense_ids, vectors, batch in self._read_batches(plan.exact_offsets)
        ]
        if plan.parts:
            plan = plan._replace(exact_offsets=plan.exact_offsets[:0])
            results.append([self.search(query.astype(np.float64), plan, 3 * limit) for query in queries])
        elif len(results) < 2:
            return results[0] if results else [NO_HITS for _ in queries]
        return merge_similar(results, min_cosine, limit)

    def cosines(self, query: Query, dense_ids: DenseIds) -> Scores:
        """Return the cosine of each version, that of its nearest passage; 0 for those without a vector."""
        offsets, owners = self._locate(dense_ids)
        scores = np.full(len(dense_ids), -np.inf, np.float32)
        np.maximum.at(scores, owners, self._row_cosines(query, offsets))
        return np.where(np.isinf(scores), np.float32(0), scores)

    def _row_cosines(self, query: Query, offsets: Offsets) -> Scores:
        scores = np.empty(len(offsets), np.float32)
        in_memory = offsets >= self.disk_count
        scores[in_memory] = exact_cosines(self.vectors, offsets[in_memory] - self.disk_count, query)
        if len(stored := offsets[~in_memory]):
            scores[~in_memory] = exact_cosines(self.file.read(stored, self.dense_ids), stored, query)
        return scores

    def _locate(self, dense_ids: DenseIds) -> tuple[Offsets, Offsets]:
        """Return what `locate_rows` does, without erased rows."""
        return locate_rows(self.dense_ids, self._replace_erased(dense_ids))

    def _replace_erased(self, dense_ids: DenseIds) -> DenseIds:
        """Return the dense ids with 0, which no version has, in place of erased ones."""
        return np.where(isin_sorted(dense_ids, self.erased), 0, dense_ids) if len(self.erased) else dense_ids

    def _locate_nearest(self, query: Query, dense_ids: DenseIds) -> tuple[Offsets, Offsets]:
        """Return what `_locate` does, with only the row nearest to the query for each version."""
        offsets, owners = self._locate(dense_ids)
        is_single = np.bincount(owners, minlength=len(dense_ids))[owners] == 1
        if is_single.all():
            return offsets, owners
        (several,) = np.nonzero(~is_single)
        scores = self._row_cosines(query, offsets[several])
        best_first = several[np.lexsort((several, -scores, owners[several]))]
        _, first = np.unique(owners[best_first], return_index=True)
        rows = np.sort(np.concatenate([np.flatnonzero(is_single), best_first[first]]))
        return offsets[rows], owners[rows]

    def passage_cosines(self, query: Query, dense: int) -> tuple[Offsets, Scores]:
        offsets, _ = self._locate(np.array([dense]))
        return self.passages[offsets, 1].astype(np.intp), self._row_cosines(query, offsets)

    def read_passage_rows(self, dense_ids: DenseIds) -> PassageRows:
        offsets, indexes = self._locate(dense_ids)
        return PassageRows(indexes, self.passages[offsets, 1].astype(np.intp), self.read_row_vectors(offsets))

    def locate_characters(self, dense_ids: DenseIds, starts: Offsets, *, is_exact: bool) -> Offsets:
        """Return the offset of the passage that has a character of each version, or -1. If `is_exact`, the passage
        must begin there."""
        offsets, _ = self._locate(np.unique(dense_ids))
        if not len(offsets):
            return np.full(len(starts), -1)

        # A version and a character as one number, so that one search finds the last passage before each.
        stored = self.dense_ids[offsets] << 32 | self.passages[offsets, 1]
        wanted = dense_ids << 32 | starts
        order = np.argsort(stored, kind="stable")
        nearest = order[stored[order].searchsorted(wanted, "right") - 1]

        is_found = stored[nearest] == wanted if is_exact else stored[nearest] >> 32 == dense_ids
        found: Offsets = np.where(is_found, offsets[nearest], -1)
        return found

    def multiply_rows(self, offsets: Offsets, query: UnitVectors) -> Scores:
        """Return the products of the rows at these offsets with a query, in single precision."""
        products = np.empty(len(offsets), np.float32)
        in_memory = offsets >= self.disk_count
        products[in_memory] = multiply_rows(self.vectors, offsets[in_memory] - self.disk_count, query)
        if len(stored := offsets[~in_memory]):
            products[~in_memory] = multiply_rows(self.file.read(stored, self.dense_ids), stored, query)
        return products

    def read_vectors(self, dense_ids: DenseIds, query: Query | None, width: int) -> UnitVectors:
        """Return the vector of each version; zeros for those without one. Versions may repeat."""
        if (single_rows := self._copy_single_rows(dense_ids)) is not None:
            return single_rows
        versions, indexes = np.unique(dense_ids, return_inverse=True)
        rows = np.zeros((len(versions), width), np.float32)
        offsets, owners = self._locate(versions) if query is None else self._locate_nearest(query, versions)
        vectors = self.read_row_vectors(offsets)
        rows[owners] = vectors
        for owner in np.flatnonzero(np.bincount(owners) > 1).tolist():
            rows[owner] = mean_direction(vectors[owners == owner])
        return rows[indexes]

    def _copy_single_rows(self, dense_ids: DenseIds) -> UnitVectors | None:
        """Return what `read_vectors` does, or None if one of these versions has several passages.
        Every search reads hundreds of vectors, so they are copied only once."""
        last = len(self.dense_ids) - 1
        if last < 0:
            return None
        offsets = np.minimum(np.searchsorted(self.dense_ids, dense_ids), last)
        is_missing = self.dense_ids[offsets] != self._replace_erased(dense_ids)
        has_passages = self.passages[np.minimum(offsets + 1, last), 0] > 0
        if (has_passages & ~is_missing).any():
            return None
        rows = self.read_row_vectors(offsets)
        rows[is_missing] = 0
        return rows

    def read_row_vectors(self, offsets: Offsets) -> UnitVectors:
        in_memory = offsets >= self.disk_count
        if in_memory.all():
            return self.vectors[offsets - self.disk_count]
        stored = np.minimum(offsets, self.disk_count - 1)
        rows = self.file.read(stored, self.dense_ids)[stored]
        if in_memory.any():
            rows[in_memory] = self.vectors[offsets[in_memory] - self.disk_count]
        return rows

    def read_rows(self, offsets: Offsets | None = None) -> Iterator[tuple[Offsets, UnitVectors]]:
        """Yield offsets with their vectors, some thousands at a time; by default of all rows that are not erased."""
        if offsets is None:
            offsets = self._select_rows(None, 0, len(self.dense_ids))
        for start in range(0, len(offsets), ROWS_PER_BATCH):
            batch = offsets[start : start + ROWS_PER_BATCH]
            yield batch, self.read_row_vectors(batch)
