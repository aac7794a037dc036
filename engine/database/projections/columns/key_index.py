"""Hash indexes in memory, from the values of some properties to the versions that have them.

An index is built when MERGE or MATCH first looks for these properties, and whoever uses it next adds the versions that
were committed since. It has hashes of all versions of all owners, so callers check visibility and compare the values.
"""

import re
import threading
from collections.abc import Callable, Iterable, Sequence
from typing import NamedTuple

import numpy as np
from cachetools import LRUCache

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.end_index import find_sorted
from engine.database.projections.columns.visibility import Columns, Numbers
from engine.model.state import ItemState
from memql.types.comparison import as_time, group_key
from memql.types.field_values import measure_time
from memql.types.graph_values import Datum, Node, entity_property
from memql.types.temporal import TEMPORAL_TYPES

MAX_INDEXES = 64
"""Indexes of a tenant; the least recently used one is dropped. Each takes 16 bytes per version with its properties."""
_MAX_RECENT_ENTRIES = 4_096
"""New entries that are kept apart, so that adding one doesn't copy all the others."""
_ROWS_PER_READ = 2_000
_INTEGER = re.compile(r"0|-?[1-9][0-9]{0,18}")
_EMPTY = np.empty(0, np.int64)


def create_key(values: Iterable[Datum]) -> tuple[object, ...]:
    """Return a key that is equal for equal values, and for all forms of a time or an ID. A missing value is None."""
    return tuple([value if type(value) is int else _create_part(value) for value in values])


def _create_part(value: Datum) -> object:
    if type(value) is list:
        return create_key(value)
    if type(value) is str and _INTEGER.fullmatch(value):
        return int(value)
    value = as_time(value)
    return ("time", measure_time(value)) if type(value) in TEMPORAL_TYPES else group_key(value)


def read_key(item: ItemState, names: Sequence[str]) -> tuple[object, ...]:
    """Return the key of these properties of a version."""
    node = Node(item.id, item.kind, item.labels, item.properties, item)
    return create_key([entity_property(node, name) for name in names])


class _Entries(NamedTuple):
    """Hashes in ascending order, each with its version."""

    hashes: Numbers = _EMPTY
    versions: Numbers = _EMPTY

    def merge(self, other: "_Entries") -> "_Entries":
        places = self.hashes.searchsorted(other.hashes, "right")
        return _Entries(np.insert(self.hashes, places, other.hashes), np.insert(self.versions, places, other.versions))


class KeyIndex:
    """Versions by the values of the properties `names`. Lookups need no lock; additions need `lock`."""

    def __init__(self, names: tuple[str, ...], items: Iterable[ItemState] = ()) -> None:
        self.names = names
        self.lock = threading.Lock()
        self.next_dense = 1
        """The first version of the tenant that was not considered yet."""
        self._parts = _Entries(), _Entries()
        self.add(items)

    def add(self, items: Iterable[ItemState]) -> None:
        pairs = sorted((hash(key), item.dense) for item in items if None not in (key := read_key(item, self.names)))
        if pairs:
            older, recent = self._parts[0], self._parts[1].merge(_Entries(*np.array(pairs, np.int64).T))
            is_full = len(recent.hashes) > _MAX_RECENT_ENTRIES
            self._parts = (older.merge(recent), _Entries()) if is_full else (older, recent)

    def find(self, keys: Sequence[tuple[object, ...]], count: int) -> tuple[Numbers, Numbers]:
        """Return the versions before the dense id `count` that may have one of these keys, as two arrays: the position
        of the key, and the dense id."""
        hashes = np.fromiter(map(hash, keys), np.int64, len(keys))
        position_parts, version_parts = [], []
        for part in self._parts:
            indexes, places = find_sorted(part.hashes, hashes)
            position_parts.append(indexes)
            version_parts.append(part.versions[places])
        positions, versions = np.concatenate(position_parts), np.concatenate(version_parts)
        return positions[versions < count], versions[versions < count]


class KeyIndexes:
    """The indexes of one tenant. Thread-safe."""

    def __init__(self, columns: Columns) -> None:
        self._columns = columns
        self._cache: LRUCache[tuple[str | None, tuple[str, ...]], KeyIndex] = LRUCache(MAX_INDEXES)
        self._lock = threading.Lock()

    def get_index(
        self, kind: str | None, names: tuple[str, ...], count: int, index: ItemIndex, check: Callable[[], None]
    ) -> KeyIndex:
        """Return the index of a kind, or with None of all kinds, with the versions before the dense id `count`. `check`
        is called repeatedly and may raise to abort; the next call continues from there."""
        with self._lock:
            key_index = self._cache[kind, names] = self._cache.get((kind, names)) or KeyIndex(names)
        with key_index.lock:
            versions = np.arange(key_index.next_dense, count)
            if kind is not None:
                versions = versions[self._columns.column("kind")[versions] == self._columns.codes.get(kind, -1)]
            for start in range(0, len(versions), _ROWS_PER_READ):
                check()
                part = versions[start : start + _ROWS_PER_READ].tolist()
                key_index.add(self._columns.read_items(index, part).values())
                key_index.next_dense = part[-1] + 1
            key_index.next_dense = max(key_index.next_dense, count)
        return key_index
