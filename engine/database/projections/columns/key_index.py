"""Hash indexes in memory, from the values of some properties to the versions that have them.

An index is built when MERGE or MATCH first looks for these properties, from their columns on disk. Only the versions
that those lack are read as items, and whoever uses it next adds the versions that were committed since. It has hashes
of all versions of all owners, so callers check visibility and compare the values.
"""

import re
import threading
from collections.abc import Callable, Iterable, Iterator, Sequence, Set
from typing import NamedTuple

import numpy as np
import orjson
from cachetools import LRUCache

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.column_file import ColumnFiles, find_segment
from engine.database.projections.columns.end_index import find_sorted
from engine.database.projections.columns.properties import (
    ABSENT,
    INTEGER,
    LABELS,
    LARGE_INTEGER,
    NOT_STORED,
    STRING,
    STRING_LIST,
    PropertyColumn,
)
from engine.database.projections.columns.version_columns import Columns, Mask, Numbers
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from memql.catalog.indexes import IndexDefinition
from memql.types.comparison import as_time, group_key
from memql.types.field_values import measure_time
from memql.types.graph_values import NODE_PROPERTIES, Datum, Node, entity_property
from memql.types.plain_nodes import ACCESS_PROPERTIES, PLAIN_KIND
from memql.types.temporal import TEMPORAL_TYPES

MAX_INDEXES = 64
"""Indexes of a tenant; the least recently used one is dropped. Each takes 16 bytes per version with its properties."""
_MAX_RECENT_ENTRIES = 4_096
"""New entries that are kept apart, so that adding one doesn't copy all the others."""
_ROWS_PER_READ = 2_000
_MIN_FILE_ROWS = 32
"""Versions of a segment from which reading its columns is faster than reading them."""
_INTEGER = re.compile(r"0|-?[1-9][0-9]{0,18}")
_EMPTY = np.empty(0, np.int64)
type _Hashes = tuple[Numbers, Numbers]
"""Hashes of keys in any order, and the version of each."""


def create_key(values: Iterable[Datum]) -> tuple[object, ...]:
    """Return a key that is equal for equal values, and for all forms of a time or an ID. A missing value is None."""
    return tuple([value if type(value) is int else _create_part(value) for value in values])


def hash_keys(columns: Sequence[Sequence[Datum]]) -> Numbers:
    """Return the hash of the key of each row, given the values of each property. Without any, there is one row."""
    keys = zip(*map(create_key, columns), strict=True) if columns else [()]
    return np.fromiter(map(hash, keys), np.int64)


def _create_part(value: Datum) -> object:
    if type(value) is list:
        return create_key(value)
    if type(value) is str and _INTEGER.fullmatch(value):
        return int(value)
    if type(value := as_time(value)) is str:
        return ("string", value)
    return ("time", measure_time(value)) if type(value) in TEMPORAL_TYPES else group_key(value)


def read_key(item: ItemState, names: Sequence[str]) -> tuple[object, ...]:
    """Return the key of these properties of a version."""
    if item.kind == PLAIN_KIND and len(names) == 1 and names[0] not in ACCESS_PROPERTIES:  # Most keys of a load.
        value = item.properties.get(names[0])
        return (value if type(value) is int else _create_part(value),)
    node = Node(item.id, item.kind, item.labels, item.properties, item)
    return create_key([entity_property(node, name) for name in names])


def _hash_items(items: Iterable[ItemState], names: Sequence[str]) -> _Hashes:
    hashes = {item.dense: hash(key) for item in items if None not in (key := read_key(item, names))}
    return np.fromiter(hashes.values(), np.int64), np.fromiter(hashes, np.int64)


class _Entries(NamedTuple):
    """Hashes in ascending order, each with its version."""

    hashes: Numbers = _EMPTY
    versions: Numbers = _EMPTY

    def merge(self, other: _Entries) -> _Entries:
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
        self.add_hashes([_hash_items(items, self.names)])

    def add_hashes(self, parts: Sequence[_Hashes]) -> None:
        if not any(len(versions) for _, versions in parts):
            return
        hashes, versions = np.concatenate(parts, axis=1)
        order = hashes.argsort()

        older = self._parts[0]
        recent = self._parts[1].merge(_Entries(hashes[order], versions[order]))
        is_full = len(recent.hashes) > _MAX_RECENT_ENTRIES
        self._parts = (older.merge(recent), _Entries()) if is_full else (older, recent)

    def find(self, keys: Sequence[tuple[object, ...]], count: int) -> tuple[Numbers, Numbers]:
        """Return the versions before the dense id `count` that may have one of these keys, as two arrays: the position
        of the key, and the dense id."""
        return self.find_hashes(np.fromiter(map(hash, keys), np.int64, len(keys)), count)

    def find_hashes(self, hashes: Numbers, count: int) -> tuple[Numbers, Numbers]:
        """Like `find`, for the hashes of keys."""
        position_parts, version_parts = [], []
        for part in self._parts:
            indexes, places = find_sorted(part.hashes, hashes)
            position_parts.append(indexes)
            version_parts.append(part.versions[places])
        positions, versions = np.concatenate(position_parts), np.concatenate(version_parts)
        return positions[versions < count], versions[versions < count]


class KeyIndexes:
    """The indexes of one tenant. Thread-safe."""

    def __init__(self, columns: Columns, files: ColumnFiles | None = None) -> None:
        self._columns = columns
        self._files = files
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

            parts: list[_Hashes] = []
            try:
                for segment in _split_by_segment(versions):
                    check()
                    stored, unread = self._hash_stored(segment, names)
                    parts += [stored, _hash_items(self._read_items(index, unread), names)]
                    key_index.next_dense = int(segment[-1]) + 1
            finally:
                key_index.add_hashes(parts)
            key_index.next_dense = max(key_index.next_dense, count)
        return key_index

    def build_for_constraints(
        self, constraints: Sequence[IndexDefinition], versions: Numbers, index: ItemIndex
    ) -> dict[IndexDefinition, KeyIndex]:
        """Return a new index for each constraint, of those of the ascending versions that have its label or kind."""
        parts: dict[IndexDefinition, list[_Hashes]] = {constraint: [] for constraint in constraints}
        for segment in _split_by_segment(versions):
            labels = self._read_column(LABELS, int(segment[0]))
            items: dict[int, ItemState] = {}
            for constraint, own_parts in parts.items():
                labelled, undecided = self._select_by_label(segment, labels, constraint.label)
                stored, unread = self._hash_stored(labelled, constraint.keys)

                needed = np.concatenate([undecided, unread]).tolist()
                items |= self._columns.read_items(index, [dense for dense in needed if dense not in items])
                own = (item for item in map(items.__getitem__, needed) if constraint.label in (item.kind, *item.labels))
                own_parts.extend([stored, _hash_items(own, constraint.keys)])

        indexes = {constraint: KeyIndex(constraint.keys) for constraint in constraints}
        for constraint, key_index in indexes.items():
            key_index.add_hashes(parts[constraint])
        return indexes

    def select_labelled(self, versions: Numbers, labels: Set[str], index: ItemIndex) -> Numbers:
        """Return those of the ascending versions that have one of these labels or kinds."""
        parts = [_EMPTY]
        for segment in _split_by_segment(versions):
            column = self._read_column(LABELS, int(segment[0])) if len(segment) >= _MIN_FILE_ROWS else None
            selections = [self._select_by_label(segment, column, label) for label in labels]
            parts += (labelled for labelled, _ in selections)
            items = self._read_items(index, np.unique(np.concatenate([unknown for _, unknown in selections])))
            dense_ids = (item.dense for item in items if not labels.isdisjoint((item.kind, *item.labels)))
            parts.append(np.fromiter(dense_ids, np.int64))
        return np.unique(np.concatenate(parts))

    def narrow_to_labels(self, versions: Numbers, labels: Set[str]) -> Numbers:
        """Return the ascending versions without those that have none of these labels or kinds by their columns."""
        parts = [_EMPTY]
        for segment in _split_by_segment(versions):
            column = self._read_column(LABELS, int(segment[0])) if len(segment) >= _MIN_FILE_ROWS else None
            for label in labels:
                parts += self._select_by_label(segment, column, label)
        return np.unique(np.concatenate(parts))

    def _read_column(self, name: str, dense: int) -> PropertyColumn | None:
        return self._files.read(name, dense) if self._files else None

    def _read_items(self, index: ItemIndex, versions: Numbers) -> Iterator[ItemState]:
        for start in range(0, len(versions), _ROWS_PER_READ):
            yield from self._columns.read_items(index, versions[start : start + _ROWS_PER_READ].tolist()).values()

    def _select_by_label(self, versions: Numbers, labels: PropertyColumn | None, label: str) -> tuple[Numbers, Numbers]:
        """Return the versions of a segment with a label or kind, and those of which its column doesn't tell that."""
        if labels is None:
            return _EMPTY, versions
        rows = versions - find_segment(int(versions[0])).start
        lists = [number for number, text in enumerate(labels.texts) if label in orjson.loads(text)]
        has_label = _has_type(labels, rows, STRING_LIST) & np.isin(labels.numbers.take(rows, mode="clip"), lists)
        has_label |= self._columns.are_of_kinds(versions, [label])
        return versions[has_label], versions[~has_label & _has_type(labels, rows, NOT_STORED)]

    def _hash_stored(self, versions: Numbers, names: tuple[str, ...]) -> tuple[_Hashes, Numbers]:
        """Return the hashes that the file of a segment has for these versions, and the versions that must be read."""
        if len(versions) < _MIN_FILE_ROWS or LABELS in names:
            return (_EMPTY, _EMPTY), versions
        stored_names = [name for name in names if name not in ACCESS_PROPERTIES]
        columns = [column for name in stored_names if (column := self._read_column(name, int(versions[0])))]
        if not columns or len(columns) < len(stored_names):
            return (_EMPTY, _EMPTY), versions

        rows = versions - find_segment(int(versions[0])).start
        is_unread = np.logical_or.reduce([_has_type(column, rows, NOT_STORED) for column in columns])
        if any(name in NODE_PROPERTIES for name in stored_names):  # Only plain nodes store properties with these names.
            is_unread |= ~self._columns.are_of_kinds(versions, [PLAIN_KIND])
        has_key = ~is_unread & ~np.logical_or.reduce([_has_type(column, rows, ABSENT) for column in columns])

        parts = {name: _create_parts(column, rows[has_key]) for name, column in zip(stored_names, columns, strict=True)}
        parts |= {name: self._create_access_parts(name, versions[has_key]) for name in names if name not in parts}
        keys = zip(*(parts[name] for name in names), strict=True)
        return (np.fromiter(map(hash, keys), np.int64), versions[has_key]), versions[is_unread]

    def _create_access_parts(self, name: str, versions: Numbers) -> Sequence[object]:
        """Return what the `owner` or the `domain` of each version is in a key. Most loads name one in their MERGE."""
        codes = self._columns.column(name)[versions].tolist()
        texts = DOMAINS if name == "domain" else self._columns.names
        parts = {code: _create_part(texts[code]) for code in set(codes)}
        return [parts[code] for code in codes]


def _split_by_segment(versions: Numbers) -> Iterator[Numbers]:
    while len(versions):
        count = versions.searchsorted(find_segment(int(versions[0])).stop)
        yield versions[:count]
        versions = versions[count:]


def _has_type(column: PropertyColumn, rows: Numbers, type_code: int) -> Mask:
    """Return which rows of a segment have this type. Those that are newer than its file are `NOT_STORED`."""
    mask: Mask = np.where(rows < column.next_dense, column.type_codes.take(rows, mode="clip"), NOT_STORED) == type_code
    return mask


def _create_parts(column: PropertyColumn, rows: Numbers) -> Sequence[object]:
    """Return what the value in each of these rows is in a key."""
    type_codes = column.type_codes[rows]
    if ((type_codes == INTEGER) | (type_codes == LARGE_INTEGER)).all():
        return list(column.integers(rows).tolist())
    if (type_codes == STRING).all():
        parts = create_key(column.texts)
        return [parts[number] for number in column.numbers[rows].astype(np.int64).tolist()]
    return create_key(column.values(rows))
