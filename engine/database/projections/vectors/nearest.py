"""Exact nearest-neighbour search over unit vectors in memory, with numpy only.

Rows are identified by dense ids, in ascending order. The passages of a long text are rows with the same dense id: a
search returns it once, with the score of the best one. A mask has for each dense id whether it may be returned.
"""

from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.end_index import concatenate_ranges
from engine.model.rounded_vectors import unpack_vectors

DenseIds = NDArray[np.int64]
type Offsets = NDArray[np.intp]
type UnitVectors = NDArray[np.float32]
"""Unit vectors, one per row."""
type Passages = NDArray[np.int32]
"""For each row, the number of the passage in its text, from 0, and its first character."""
Query = NDArray[np.float64]
"""A unit vector in double precision."""
Mask = NDArray[np.bool_]
Scores = NDArray[np.float32]
Hits = tuple[DenseIds, Scores]
"""Dense ids and their cosines with the query, highest first; equal cosines are ordered by dense id."""

NO_HITS: Hits = (np.empty(0, np.int64), np.empty(0, np.float32))

_ROWS_PER_PRODUCT = 256
"""Rows multiplied at once, so that they stay in the processor's cache: five times as fast as all at once."""
_MAX_ROUNDING_ERROR = 1e-5
"""Upper bound of the error of a float32 product of two unit vectors."""
_DECIMALS = 4
"""Decimals to which cosines are compared if the result is recorded: the last bits of a vector can depend on the other
texts of its embedding batch."""
_MIN_LENGTH = 1e-30
"""Replaces the length 0 of a vector, which has no direction."""
_MAX_SPARSE_SHARE = 0.02
"""Share of the rows up to which those of a mask are looked up one by one, instead of testing all."""
_ROWS_PER_BLOCK = 4_096
"""Rows per matrix product with many queries."""


class PackedRows:
    """Packed unit vectors, of which only the rows that are read become float32."""

    def __init__(self, packed: NDArray[np.void]) -> None:
        self._packed = packed

    def __getitem__(self, offsets: Offsets) -> UnitVectors:
        return unpack_vectors(self._packed.take(offsets))

    def multiply(self, rows: slice | Offsets, queries: UnitVectors) -> Scores:
        """Return the products of these rows with a query, or with each column of a matrix."""
        packed = self._packed[rows] if isinstance(rows, slice) else self._packed.take(rows)
        numbers, products = packed["numbers"], np.empty((len(packed), *queries.shape[1:]), np.float32)
        for start in range(0, len(packed), _ROWS_PER_PRODUCT):
            chunk = slice(start, start + _ROWS_PER_PRODUCT)
            np.matmul(numbers[chunk].astype(np.float32), queries, out=products[chunk])
        np.multiply(products.T, packed["scale"], out=products.T)
        return products


type VectorRows = UnitVectors | PackedRows


def multiply_rows(vectors: VectorRows, rows: slice | Offsets, queries: UnitVectors) -> Scores:
    return vectors.multiply(rows, queries) if isinstance(vectors, PackedRows) else vectors[rows] @ queries


def normalize(vectors: NDArray[np.float64]) -> UnitVectors | None:
    """Return the vectors scaled to length one; None if one of them has no direction."""
    lengths = np.sqrt(np.einsum("ij,ij->i", vectors, vectors))
    if not np.all((lengths > 0) & np.isfinite(lengths)):
        return None
    rows: UnitVectors = (vectors / lengths[:, None]).astype(np.float32)
    return rows


def mean_direction(rows: UnitVectors) -> UnitVectors:
    """Return the mean of unit vectors, scaled to length one; a single one stays the same to the last bit."""
    total = rows.sum(axis=0, dtype=np.float64)
    mean: NDArray[np.floating] = rows[0] if len(rows) == 1 else total / max(float(np.linalg.norm(total)), _MIN_LENGTH)
    return mean.astype(np.float32)


def exact_cosines(rows: VectorRows, offsets: Offsets, query: Query) -> Scores:
    """Return the cosines of the rows at these offsets. They are summed in float64 and row by row, so that equal rows
    score equally wherever they are stored, which a matrix product does not guarantee."""
    scores = np.empty(len(offsets), np.float32)
    for start in range(0, len(offsets), _ROWS_PER_PRODUCT):
        chunk = offsets[start : start + _ROWS_PER_PRODUCT]
        scores[start : start + _ROWS_PER_PRODUCT] = np.einsum("ij,j->i", rows[chunk].astype(np.float64), query)
    return scores


def masked_offsets(dense_ids: DenseIds, mask: Mask | None) -> Offsets:
    """Return the offsets whose dense id is in the mask. Rows added after the mask was computed are not in it."""
    if mask is None:
        return np.arange(len(dense_ids))
    if not len(dense_ids):
        return np.empty(0, np.intp)
    part = mask[dense_ids[0] : dense_ids[-1] + 1]
    if _MAX_SPARSE_SHARE * len(dense_ids) > np.count_nonzero(part):
        return locate_rows(dense_ids, part.nonzero()[0] + dense_ids[0])[0]
    return np.flatnonzero(mask[dense_ids[: np.searchsorted(dense_ids, len(mask))]])


def locate_rows(dense_ids: DenseIds, versions: DenseIds) -> tuple[Offsets, Offsets]:
    """Return the offsets of all rows of these versions, and for each of them the index of its version in `versions`."""
    first, last = (dense_ids.searchsorted(versions, side) for side in ("left", "right"))
    counts = last - first
    if counts.max(initial=0) <= 1:
        (indexes,) = counts.nonzero()
        return first[indexes], indexes
    return concatenate_ranges(first, last), np.arange(len(versions)).repeat(counts)


def rank_hits(dense_ids: DenseIds, scores: Scores, limit: int) -> Hits:
    order = _first_rows(dense_ids, np.lexsort((dense_ids, -scores)))[:limit]
    return dense_ids[order], scores[order]


def _first_rows(dense_ids: DenseIds, order: Offsets) -> Offsets:
    """Return the order with only the first row of each dense id."""
    if (dense_ids[1:] > dense_ids[:-1]).all():
        return order
    _, first = np.unique(dense_ids[order], return_index=True)
    return order[np.sort(first)]


def _lowest_score(dense_ids: DenseIds, scores: Scores, limit: int) -> float:
    """Return the score of the best row of the dense id that is at rank `limit`, or minus infinity if there are fewer.
    Rows of the same dense id follow each other."""
    is_first = np.empty(len(dense_ids), np.bool_)
    is_first[:1] = True
    np.not_equal(dense_ids[1:], dense_ids[:-1], out=is_first[1:])
    if not is_first.all():
        scores = np.maximum.reduceat(scores, np.flatnonzero(is_first))
    return float(np.partition(scores, -limit)[-limit]) if len(scores) > limit else -np.inf


def merge_hits(one: Hits, other: Hits, limit: int) -> Hits:
    """Return the best of two rankings, each of at most `limit` hits."""
    if not len(one[0]) or not len(other[0]):
        return one if len(one[0]) else other
    return rank_hits(np.concatenate([one[0], other[0]]), np.concatenate([one[1], other[1]]), limit)


def find_nearest(dense_ids: DenseIds, rows: VectorRows, query: Query, offsets: Offsets, limit: int) -> Hits:
    """Return the `limit` versions with the highest cosines among the rows at these ascending offsets. A fast float32
    product selects them, and `exact_cosines` scores and ranks them."""
    single_precision = query.astype(np.float32)
    if len(offsets) <= limit:
        return rank_hits(dense_ids[offsets], exact_cosines(rows, offsets, query), limit)
    first, end = offsets[0], offsets[-1] + 1
    if 4 * len(offsets) > end - first:
        rough = multiply_rows(rows, slice(first, end), single_precision)[offsets - first]
    else:
        rough = np.empty(len(offsets), np.float32)
        for start in range(0, len(offsets), _ROWS_PER_PRODUCT):
            chunk = slice(start, start + _ROWS_PER_PRODUCT)
            rough[chunk] = multiply_rows(rows, offsets[chunk], single_precision)
    offsets = offsets[rough >= _lowest_score(dense_ids[offsets], rough, limit) - _MAX_ROUNDING_ERROR]
    return rank_hits(dense_ids[offsets], exact_cosines(rows, offsets, query), limit)


def find_similar(
    dense_ids: DenseIds, rows: VectorRows, queries: UnitVectors, offsets: Offsets, min_cosine: float, limit: int
) -> list[Hits]:
    """Return, for each query, at most `limit` of the rows at these offsets whose cosine with it is above `min_cosine`.
    Equal cosines are ordered newest first: texts that repeat often are then linked as a chain instead of a hub."""
    candidates: list[list[tuple[Offsets, Scores]]] = [[] for _ in queries]
    for start in range(0, len(offsets), _ROWS_PER_BLOCK):
        block = offsets[start : start + _ROWS_PER_BLOCK]
        rough = multiply_rows(rows, block, queries.T)
        is_similar = rough > min_cosine - _MAX_ROUNDING_ERROR
        for number in np.flatnonzero(is_similar.any(axis=0)).tolist():
            candidates[number].append((block[is_similar[:, number]], rough[is_similar[:, number], number]))
    hits = []
    for query, parts in zip(queries, candidates, strict=True):
        if not parts:
            hits.append(NO_HITS)
            continue
        matches, rough = (np.concatenate(part) for part in zip(*parts, strict=True))
        if len(matches) > limit:
            lowest_score = _lowest_score(dense_ids[matches], rough, limit)
            matches = matches[rough >= lowest_score - 10.0**-_DECIMALS - _MAX_ROUNDING_ERROR]
        scores = exact_cosines(rows, matches, query.astype(np.float64))
        hits.append(rank_newest_first(dense_ids[matches], scores, min_cosine, limit))
    return hits


def merge_similar(results: Sequence[Sequence[Hits]], min_cosine: float, limit: int) -> list[Hits]:
    """Return, for each query, the best hits of several results of `find_similar`."""
    merged = []
    for hits in zip(*results, strict=True):
        dense_ids, scores = (np.concatenate(column) for column in zip(*hits, strict=True))
        merged.append(rank_newest_first(dense_ids, scores, min_cosine, limit))
    return merged


def rank_newest_first(dense_ids: DenseIds, scores: Scores, min_cosine: float, limit: int) -> Hits:
    """Return the highest scores above `min_cosine`, rounded to four decimals; equal ones newest first."""
    rounded_scores = np.round(scores.astype(np.float64), _DECIMALS)
    order = np.lexsort((-dense_ids, -rounded_scores))
    order = _first_rows(dense_ids, order[rounded_scores[order] > min_cosine])[:limit]
    return dense_ids[order], rounded_scores[order].astype(np.float32)
