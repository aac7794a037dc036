"""Read an immutable state of a vector space: nearest neighbours, cosines and vectors, from memory and from disk."""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain
from typing import Literal, NamedTuple

import numpy as np

from engine.projections.contract import ProjectionError
from engine.projections.vectors.nearest import (
    NO_HITS,
    DenseIds,
    Hits,
    Mask,
    Offsets,
    Passages,
    Query,
    Scores,
    UnitVectors,
    exact_cosines,
    find_nearest,
    find_similar,
    locate_rows,
    masked_offsets,
    mean_direction,
    merge_hits,
    rank_hits,
    rank_newest_first,
)
from engine.projections.vectors.table import ROWS_PER_BATCH, Table

MAX_FETCHED_ROWS = 2_000
"""Up to this many qualifying rows are read from disk and scored, at 10 µs each; for more, the index is searched."""
INITIAL_PROBES = 28
"""Partitions of the index that a search reads first: a quarter of those of all vectors that fit in memory. Of real
embeddings, a fifth finds 96 % of the nearest, and a third 99 %."""
OVERSAMPLING = 1.5
"""The ranking of the index is approximate, so it is queried for this many times the requested rows."""


@dataclass(frozen=True, slots=True)
class SpaceSnapshot:
    """An immutable state of a space. `dense_ids` and `passages` are those of all rows, ascending. The first
    `disk_count` rows are only in `table`, at the same offsets; `vectors` has the vectors of the others. The rows of the
    `erased` versions wait for a purge, and no read returns them."""

    dense_ids: DenseIds
    passages: Passages
    vectors: UnitVectors
    table: Table | None
    erased: DenseIds

    @property
    def disk_count(self) -> int:
        return len(self.dense_ids) - len(self.vectors)


class SearchPlan(NamedTuple):
    """How the qualifying rows are searched: those at `table_offsets` by `method` in the first `table_count` rows of the
    table, and the others, at `memory_offsets`, by a product in memory. A `search` of Lance selects candidates; a `read`
    returns all qualifying rows."""

    method: Literal["search", "read"] | None
    table_count: int
    table_offsets: Offsets
    memory_offsets: Offsets
    is_on_disk: bool
    """Whether the rows of the table are not in memory too."""

    def count_candidates(self, limit: int) -> int:
        """Return how many rows Lance's search is asked for first: it doesn't know which of them qualify."""
        return int(OVERSAMPLING * limit * self.table_count / len(self.table_offsets)) + 16


def plan_search(snapshot: SpaceSnapshot, mask: Mask | None, min_indexed_rows: float) -> SearchPlan:
    """Return how to search the rows of a mask. Lance's index is used for rows that are in memory too if at least
    `min_indexed_rows` of them qualify."""
    offsets = masked_offsets(snapshot.dense_ids, mask)
    if len(snapshot.erased):
        offsets = offsets[~np.isin(snapshot.dense_ids[offsets], snapshot.erased)]
    table_count = snapshot.disk_count
    uses_index = not table_count and len(offsets) >= min_indexed_rows
    if snapshot.table and uses_index:
        table_count = snapshot.table.indexed_count
    table_offsets, memory_offsets = np.split(offsets, [np.searchsorted(offsets, table_count)])
    method: Literal["search", "read"] = "search" if uses_index or len(table_offsets) > MAX_FETCHED_ROWS else "read"
    return SearchPlan(
        method if len(table_offsets) else None, table_count, table_offsets, memory_offsets, bool(snapshot.disk_count)
    )


def search_snapshot(snapshot: SpaceSnapshot, query: Query, plan: SearchPlan, limit: int) -> Hits:
    start = plan.table_count
    vectors = snapshot.vectors[start - snapshot.disk_count :]
    hits = find_nearest(snapshot.dense_ids[start:], vectors, query, plan.memory_offsets - start, limit)
    return merge_hits(hits, _search_table(snapshot, query, plan, limit), limit) if plan.method else hits


def find_similar_versions(
    snapshot: SpaceSnapshot, queries: UnitVectors, mask: Mask | None, min_cosine: float, limit: int
) -> list[Hits]:
    """Return the hits of each query. Rows in memory are compared exactly: one product serves all queries."""
    plan, start = plan_search(snapshot, mask, np.inf), snapshot.disk_count
    memory_offsets = plan.memory_offsets - start
    hits = find_similar(snapshot.dense_ids[start:], snapshot.vectors, queries, memory_offsets, min_cosine, limit)
    if plan.method is None:
        return hits
    if plan.method == "read":
        dense_ids, rows = snapshot.dense_ids[plan.table_offsets], _read_rows(snapshot, plan.table_offsets)
        table_hits = find_similar(dense_ids, rows, queries, np.arange(len(rows)), min_cosine, limit)
    else:
        table_hits = [_search_table(snapshot, query.astype(np.float64), plan, 3 * limit) for query in queries]
    return [
        rank_newest_first(np.concatenate([one, other]), np.concatenate([scores, other_scores]), min_cosine, limit)
        for (one, scores), (other, other_scores) in zip(table_hits, hits, strict=True)
    ]


def _search_table(snapshot: SpaceSnapshot, query: Query, plan: SearchPlan, limit: int) -> Hits:
    """Return the nearest of the qualifying rows of the table. Lance's search returns twice as many candidates in each
    round, until enough of them qualify. If only distant rows do, all qualifying ones are scored."""
    assert snapshot.table
    dense_ids, qualifying = snapshot.dense_ids, plan.table_offsets
    candidate_count, probes = plan.count_candidates(limit), INITIAL_PROBES
    while plan.method == "search" and 4 * candidate_count < plan.table_count:
        candidates, passages = snapshot.table.search(query, candidate_count, probes)
        offsets = np.sort(np.searchsorted(dense_ids, candidates) + passages[:, 0])
        offsets = offsets[qualifying.take(np.searchsorted(qualifying, offsets), mode="clip") == offsets]
        if len(np.unique(dense_ids[offsets])) > limit:
            return rank_hits(dense_ids[offsets], _row_cosines(snapshot, query, offsets), limit)
        candidate_count, probes = 2 * candidate_count, 2 * probes
    if not snapshot.disk_count:
        return find_nearest(dense_ids, snapshot.vectors, query, qualifying, limit)
    if len(qualifying) <= MAX_FETCHED_ROWS:
        return rank_hits(dense_ids[qualifying], _row_cosines(snapshot, query, qualifying), limit)
    best, start = NO_HITS, 0
    for chunk_ids, vectors in snapshot.table.scan("dense", "vector"):
        first, last = np.searchsorted(qualifying, [start, start + len(chunk_ids)])
        best = merge_hits(best, find_nearest(chunk_ids, vectors, query, qualifying[first:last] - start, limit), limit)
        start += len(chunk_ids)
    return best


def _read_rows(snapshot: SpaceSnapshot, offsets: Offsets) -> UnitVectors:
    """Return the vectors on disk at these ascending offsets."""
    assert snapshot.table
    found_ids, vectors = snapshot.table.read_rows(offsets)
    if not np.array_equal(found_ids, snapshot.dense_ids[offsets]):
        raise ProjectionError("the vectors on disk are out of order")
    return vectors


def _read_cosines(snapshot: SpaceSnapshot, query: Query, offsets: Offsets) -> Scores:
    """Return the exact cosines of the rows on disk at these ascending offsets."""
    scores = np.empty(len(offsets), np.float32)
    for start in range(0, len(offsets), MAX_FETCHED_ROWS):
        vectors = _read_rows(snapshot, offsets[start : start + MAX_FETCHED_ROWS])
        scores[start : start + MAX_FETCHED_ROWS] = exact_cosines(vectors, np.arange(len(vectors)), query)
    return scores


def cosines(snapshot: SpaceSnapshot, query: Query, dense_ids: DenseIds) -> Scores:
    """Return the cosine of each version, that of its nearest passage; 0 for those without a vector."""
    offsets, owners = _locate(snapshot, dense_ids)
    scores = np.full(len(dense_ids), -np.inf, np.float32)
    np.maximum.at(scores, owners, _row_cosines(snapshot, query, offsets))
    return np.where(np.isinf(scores), np.float32(0), scores)


def _row_cosines(snapshot: SpaceSnapshot, query: Query, offsets: Offsets) -> Scores:
    scores = np.empty(len(offsets), np.float32)
    in_memory = offsets >= snapshot.disk_count
    scores[in_memory] = exact_cosines(snapshot.vectors, offsets[in_memory] - snapshot.disk_count, query)
    if snapshot.table and not in_memory.all():
        distinct, places = np.unique(offsets[~in_memory], return_inverse=True)
        scores[~in_memory] = _read_cosines(snapshot, query, distinct)[places]
    return scores


def _locate(snapshot: SpaceSnapshot, dense_ids: DenseIds) -> tuple[Offsets, Offsets]:
    """Return what `locate_rows` does, without erased rows."""
    return locate_rows(snapshot.dense_ids, _replace_erased(snapshot, dense_ids))


def _replace_erased(snapshot: SpaceSnapshot, dense_ids: DenseIds) -> DenseIds:
    """Return the dense ids with 0, which no version has, in place of erased ones."""
    return np.where(np.isin(dense_ids, snapshot.erased), 0, dense_ids) if len(snapshot.erased) else dense_ids


def _locate_nearest(snapshot: SpaceSnapshot, query: Query, dense_ids: DenseIds) -> tuple[Offsets, Offsets]:
    """Return what `_locate` does, with only the row nearest to the query for each version."""
    offsets, owners = _locate(snapshot, dense_ids)
    is_single = np.bincount(owners, minlength=len(dense_ids))[owners] == 1
    if is_single.all():
        return offsets, owners
    (several,) = np.nonzero(~is_single)
    scores = _row_cosines(snapshot, query, offsets[several])
    best_first = several[np.lexsort((several, -scores, owners[several]))]
    _, first = np.unique(owners[best_first], return_index=True)
    rows = np.sort(np.concatenate([np.flatnonzero(is_single), best_first[first]]))
    return offsets[rows], owners[rows]


def passage_cosines(snapshot: SpaceSnapshot, query: Query, dense: int) -> tuple[Offsets, Scores]:
    offsets, _ = _locate(snapshot, np.array([dense]))
    return snapshot.passages[offsets, 1].astype(np.intp), _row_cosines(snapshot, query, offsets)


class PassageRows(NamedTuple):
    """For each passage: the index of its version among those that were asked for, its first character, its vector."""

    indexes: Offsets
    starts: Offsets
    vectors: UnitVectors


def read_passage_rows(snapshot: SpaceSnapshot, dense_ids: DenseIds, width: int) -> PassageRows:
    offsets, indexes = _locate(snapshot, dense_ids)
    return PassageRows(indexes, snapshot.passages[offsets, 1].astype(np.intp), _row_vectors(snapshot, offsets, width))


def read_vectors(snapshot: SpaceSnapshot, dense_ids: DenseIds, query: Query | None, width: int) -> UnitVectors:
    """Return the vector of each version; zeros for those without one. Versions may repeat."""
    if (single_rows := _copy_single_rows(snapshot, dense_ids)) is not None:
        return single_rows
    versions, indexes = np.unique(dense_ids, return_inverse=True)
    rows = np.zeros((len(versions), width), np.float32)
    offsets, owners = _locate(snapshot, versions) if query is None else _locate_nearest(snapshot, query, versions)
    vectors = _row_vectors(snapshot, offsets, width)
    rows[owners] = vectors
    for owner in np.flatnonzero(np.bincount(owners) > 1).tolist():
        rows[owner] = mean_direction(vectors[owners == owner])
    return rows[indexes]


def _copy_single_rows(snapshot: SpaceSnapshot, dense_ids: DenseIds) -> UnitVectors | None:
    """Return what `read_vectors` does, or None if vectors are on disk or one of these versions has several passages.
    Every search reads hundreds of vectors, so they are copied only once."""
    last = len(snapshot.dense_ids) - 1
    if snapshot.disk_count or last < 0:
        return None
    offsets = np.minimum(np.searchsorted(snapshot.dense_ids, dense_ids), last)
    is_missing = snapshot.dense_ids[offsets] != _replace_erased(snapshot, dense_ids)
    has_passages = snapshot.passages[np.minimum(offsets + 1, last), 0] > 0
    if (has_passages & ~is_missing).any():
        return None
    rows = snapshot.vectors[offsets]
    rows[is_missing] = 0
    return rows


def _row_vectors(snapshot: SpaceSnapshot, offsets: Offsets, width: int) -> UnitVectors:
    in_memory = offsets >= snapshot.disk_count
    if in_memory.all():
        return snapshot.vectors[offsets - snapshot.disk_count]
    rows = np.empty((len(offsets), width), np.float32)
    rows[in_memory] = snapshot.vectors[offsets[in_memory] - snapshot.disk_count]
    distinct, places = np.unique(offsets[~in_memory], return_inverse=True)
    rows[~in_memory] = _read_rows(snapshot, distinct)[places]
    return rows


def remaining_rows(snapshot: SpaceSnapshot) -> Iterator[tuple[Offsets, UnitVectors]]:
    """Yield the offsets and vectors of all rows that are not erased, in order, some thousands at a time."""
    is_remaining, start = ~np.isin(snapshot.dense_ids, snapshot.erased), 0
    disk_chunks = snapshot.table.scan("vector", limit=snapshot.disk_count) if snapshot.table else ()
    memory_chunks = np.split(snapshot.vectors, range(ROWS_PER_BATCH, len(snapshot.vectors), ROWS_PER_BATCH))
    for vectors in chain((vectors for (vectors,) in disk_chunks), memory_chunks):
        offsets = np.flatnonzero(is_remaining[start : start + len(vectors)])
        yield offsets + start, vectors[offsets]
        start += len(vectors)
