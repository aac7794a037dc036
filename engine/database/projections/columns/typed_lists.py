"""Adjacency lists for one choice of relation types and a direction, so that a step reads no relation of another type.

They have all versions, and are the same for every principal: a `Scope` decides which of their entries exist.
"""

import threading
from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Self

import numpy as np
from cachetools import LRUCache
from numpy.typing import NDArray

from engine.database.projections.columns.end_index import concatenate_ranges, find_sorted, sort_order
from engine.database.projections.columns.version_columns import Mask, Numbers, isin_codes
from memql.syntax.ast import Direction

type ListKey = tuple[tuple[int, ...] | None, Direction]
"""The codes of the types, or None for all, and the direction."""
type Compact = NDArray[np.integer[Any]]

MAX_BYTES = 256 * 2**20
"""Memory for the lists of a tenant. An entry takes eight bytes."""
BUILD_SPEEDUP = 64
"""Lists are built once steps without them have read one in this many of the tenant's relations."""
_MAX_COUNTED_KEYS = 1_000
_HASH_FACTOR = np.uint64(0x9E3779B97F4A7C15)
"""The factor of Fibonacci hashing."""


@dataclass(frozen=True)
class TypedLists:
    """Compressed sparse rows: the entries of root r are `starts[r]:starts[r + 1]`, in the order of their row numbers.
    `rows` has the relation of each entry, and `ends` the root that it leads to."""

    starts: Compact
    rows: Compact
    ends: Compact

    def __len__(self) -> int:
        return len(self.rows)

    @property
    def size_bytes(self) -> int:
        return self.starts.nbytes + self.rows.nbytes + self.ends.nbytes

    def list_origins(self) -> Numbers:
        degrees = np.diff(self.starts)
        roots = np.flatnonzero(degrees > 0)
        return roots.repeat(degrees[roots])

    def count(self, roots: Numbers) -> Numbers:
        """Return the number of entries of each root."""
        begins, ends = self._find_ranges(roots)
        return ends - begins

    def find(self, roots: Numbers) -> tuple[Numbers, Numbers]:
        """Return all entries of these roots, as two arrays: the index in `roots`, and the entry."""
        begins, ends = self._find_ranges(roots)
        return np.arange(len(roots)).repeat(ends - begins), concatenate_ranges(begins, ends)

    def find_between(self, roots: Numbers, ends: Numbers, check_size: Callable[[int], None]) -> tuple[Numbers, Numbers]:
        """Like `find`, for the entries that lead from each root to its end. The first call sorts the lists."""
        sorted_pairs, entries, has_hash = self._pair_index
        pairs = _encode_pairs(roots, ends)

        # Most pairs have no relation, which a hash tells in a tenth of the time of a binary search.
        candidates = np.flatnonzero(has_hash.take(_hash_pairs(pairs, len(has_hash))))
        indexes, places = find_sorted(sorted_pairs, pairs[candidates], check_size)
        return candidates[indexes], entries[places]

    def select(self, mask: Mask) -> Self:
        """Return new lists with these entries."""
        if mask.all():
            return type(self)(self.starts, self.rows, self.ends)
        entries_before = np.concatenate([[0], mask.cumsum()])
        return type(self)(entries_before[self.starts], self.rows[mask], self.ends[mask])

    def extend(self, origins: Numbers, rows: Numbers, ends: Numbers) -> Self:
        """Return lists with further entries, whose rows ascend and follow all others."""
        if not len(rows):
            return self
        counts = np.bincount(origins, minlength=len(self.starts) - 1)
        is_small = max(len(self) + len(rows), rows[-1], ends.max()) < 2**31
        dtype = np.promote_types(self.rows.dtype, np.int32 if is_small else np.int64)
        starts = np.pad(self.starts, (0, len(counts) + 1 - len(self.starts)), "edge").astype(dtype)

        order = sort_order(origins)
        places = starts[origins[order] + 1]
        starts[1:] += counts.cumsum()
        return type(self)(
            starts,
            np.insert(self.rows.astype(dtype, copy=False), places, rows[order]),
            np.insert(self.ends.astype(dtype, copy=False), places, ends[order]),
        )

    def _find_ranges(self, roots: Numbers) -> tuple[Numbers, Numbers]:
        begins = self.starts.take(roots, mode="clip").astype(np.int64)
        ends = self.starts.take(roots + 1, mode="clip").astype(np.int64)
        return begins, ends

    @cached_property
    def _pair_index(self) -> tuple[Numbers, Numbers, Mask]:
        pairs = _encode_pairs(self.list_origins(), self.ends)
        entries = np.argsort(pairs, kind="stable")
        has_hash = np.zeros(16 << len(self).bit_length(), np.bool_)
        has_hash[_hash_pairs(pairs, len(has_hash))] = True
        return pairs[entries], entries, has_hash


_NO_LISTS = TypedLists(np.zeros(1, np.int32), np.empty(0, np.int32), np.empty(0, np.int32))


def _encode_pairs(origins: Numbers, ends: Compact) -> Numbers:
    pairs: Numbers = (origins << 32) | ends
    return pairs


def _hash_pairs(pairs: Numbers, size: int) -> Numbers:
    """Return a number below `size`, a power of two, for each pair."""
    shift = np.uint64(65 - size.bit_length())
    return ((pairs.view(np.uint64) * _HASH_FACTOR) >> shift).view(np.int64)


class TypedListCache:
    """The lists that queries of one tenant have needed. Readers extend them, so that they cost writers nothing.
    Thread-safe."""

    def __init__(self) -> None:
        self._lists: LRUCache[ListKey, tuple[TypedLists, int]] = LRUCache(MAX_BYTES, _measure_entry)
        """Each with the first row that it doesn't cover."""
        self._read_rows: LRUCache[ListKey, int] = LRUCache(_MAX_COUNTED_KEYS)
        self._lock = threading.Lock()

    def get_lists(
        self, key: ListKey, column: Callable[[str], Numbers], count: int, estimate_rows: Callable[[], int]
    ) -> TypedLists | None:
        """Return lists with the relations below the row `count`; None while steps are cheaper without them.
        `estimate_rows` returns how many relations this step would then read."""
        with self._lock:
            lists, end_row = self._lists.get(key, (_NO_LISTS, 1))
        if end_row >= count:
            return lists

        step_rows = estimate_rows()
        with self._lock:
            read_rows = self._read_rows.pop(key, 0) + step_rows
            if read_rows * BUILD_SPEEDUP < count - end_row + len(lists) + len(lists.starts):
                self._read_rows[key] = read_rows
                return None

        # Without the lock, so that other queries go on.
        entry = lists.extend(*_list_entries(key, column, end_row, count)), count
        with self._lock:
            if _measure_entry(entry) <= MAX_BYTES:
                self._lists[key] = entry
        return entry[0]


def _measure_entry(entry: tuple[TypedLists, int]) -> int:
    """Return the bytes of an entry, with a minimum that limits the number of entries."""
    return max(entry[0].size_bytes, MAX_BYTES // _MAX_COUNTED_KEYS)


def _list_entries(
    key: ListKey, column: Callable[[str], Numbers], first_row: int, end_row: int
) -> tuple[Numbers, Numbers, Numbers]:
    """Return the origin, the row and the end of the entries for these rows."""
    codes, direction = key
    if codes is None:
        rows = np.arange(first_row, end_row)
    else:
        rows = np.flatnonzero(isin_codes(column("kind")[first_row:end_row], codes)) + first_row
    sources = column("source")[rows]
    targets = column("target")[rows]
    if direction == "out":
        return sources, rows, targets
    if direction == "in":
        return targets, rows, sources

    origins = np.column_stack([sources, targets]).ravel()
    ends = np.column_stack([targets, sources]).ravel()
    is_entry = np.ones(len(origins), np.bool_)
    is_entry[1::2] = sources != targets  # A relation from a node to itself is one step.
    return origins[is_entry], rows.repeat(2)[is_entry], ends[is_entry]
