"""Cache decoded versions of items and relations. The content of a version never changes; only an erasure removes it.

The cache has two generations: versions that were used lately, and those that were used before. When the first one is
full it becomes the second, and what was in that and not used again is dropped. A lookup is that of a dictionary and
needs no lock.
"""

import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from operator import itemgetter
from typing import Any

from cachetools import LRUCache

from engine.database.journal.journal import JournalError
from engine.database.projections.columns.version_columns import Columns
from engine.model.events import ItemRecorded
from engine.model.record_format import Record
from engine.model.state import NEVER, ItemState, RelationState, create_item_state

type AnalysisKey = int | str | tuple[object, ...]
"""A version, an owner, or what identifies a result for the versions of any owners, such as the edges of a graph."""

_STATE_BYTES = 900
"""Memory of a version without the values of its properties: the object, its id and its numbers."""

MAX_CACHED_EVENTS = 32
"""Events of a record whose items are cached when it is committed. An import would only replace what others read."""


class VersionCache[V: (ItemState, RelationState)]:
    """Versions by number: by dense id for items, by row for relations. Thread-safe."""

    def __init__(self, columns: Columns, max_bytes: int) -> None:
        self._columns = columns
        self._max_bytes = max_bytes
        self._recent: dict[int, V] = {}
        self._older: dict[int, V] = {}
        self._recent_bytes = 0
        self._analyses: Mapping[type, LRUCache[AnalysisKey, tuple[object, int]]] = {
            int: LRUCache(max_bytes // 2, itemgetter(1)),
            str: LRUCache(max_bytes * 2, itemgetter(1)),
            tuple: LRUCache(max_bytes * 4, itemgetter(1)),
        }
        """What readers have computed from the texts of a version, and of an owner, each with its size. The many large
        results for versions must not evict those for owners, which take far longer to compute."""
        self._erasure_count = columns.erasure_count
        self._lock = threading.Lock()
        self.hit_count = self.miss_count = 0
        """Versions that were requested. They are counted without the lock, so a few may be missing."""

    def __len__(self) -> int:
        return len(self._recent.keys() | self._older.keys())

    def read(
        self, numbers: Sequence[int], have_ended: Sequence[bool], load: Callable[[list[int]], Mapping[int, V]]
    ) -> list[V]:
        """Return these versions in their order. `have_ended` says which of them had ended at the position of the read;
        the others are returned without an end, even if one was recorded later. `load` reads those that are not
        cached."""
        erasure_count = self._columns.erasure_count
        if erasure_count != self._erasure_count:
            self.discard_erased()
        versions: list[V | None] = []
        missing: list[int] = []
        used_again: dict[int, V] = {}
        recent, older = self._recent, self._older
        for number, has_ended in zip(numbers, have_ended, strict=True):
            version = recent.get(number)
            if version is None and (version := older.get(number)) is not None:
                used_again[number] = version
            if version is None or (has_ended and version.died == NEVER):  # It was cached before it ended.
                missing.append(number)
            versions.append(version)
        self.hit_count += len(versions) - len(missing)
        self.miss_count += len(missing)
        loaded = load(missing) if missing else {}
        if len(loaded) < len(set(missing)):
            raise JournalError("the index lacks versions that its columns have")
        if used_again or loaded:
            self.add({**used_again, **loaded}, erasure_count)
        return [
            version if has_ended or version.died == NEVER else replace(version, died=NEVER, retired_at=NEVER)
            for version, has_ended in zip(
                map(loaded.get, numbers, versions, strict=True) if loaded else versions, have_ended, strict=True
            )
            if version
        ]

    def add(self, versions: Mapping[int, V], erasure_count: int) -> None:
        """Add versions that were read when there had been this number of erasures."""
        size = sum(_STATE_BYTES + _memory_size(version.properties.values()) for version in versions.values())
        if size > self._max_bytes // 2:
            return
        with self._lock:
            if erasure_count != self._columns.erasure_count:
                return  # They may have content that was erased meanwhile.
            if self._recent_bytes + size > self._max_bytes // 2:
                self._older, self._recent, self._recent_bytes = self._recent, {}, 0
            self._recent.update(versions)
            self._recent_bytes += size

    def find_analysis(self, key: AnalysisKey) -> object:
        with self._lock:
            return self._analyses[type(key)].get(key, (None, 0))[0]

    def add_analysis(self, key: AnalysisKey, analysis: object, size: int, erasure_count: int) -> None:
        """Add what was computed from versions, like `add`."""
        with self._lock:
            analyses = self._analyses[type(key)]
            if erasure_count == self._columns.erasure_count and _STATE_BYTES + size <= analyses.maxsize:
                analyses[key] = analysis, _STATE_BYTES + size

    def discard_erased(self) -> None:
        """Discard what may have erased content, so that it does not stay in memory: all relations, and the items of
        the owners concerned. Called after every commit."""
        columns = self._columns
        if self._erasure_count == columns.erasure_count:
            return
        with self._lock:
            erasure_count, erasures = columns.erasure_count, columns.owner_erasures.copy()
            owners = {columns.names[code] for code, count in erasures.items() if count > self._erasure_count}
            self._recent, self._older = (
                {key: each for key, each in versions.items() if _is_item_of_others(each, owners)}
                for versions in (self._recent, self._older)
            )
            for analyses in self._analyses.values():
                for key in list(analyses):
                    owner = columns.names[columns.column("owner")[key]] if isinstance(key, int) else key
                    if isinstance(key, tuple) or owner in owners:
                        del analyses[key]
            self._erasure_count = erasure_count


def cache_new_items(cache: VersionCache[ItemState], records: Sequence[Record], erasure_count: int) -> None:
    """Cache the items of small records that were just committed: whoever wrote them reads them next."""
    items = {
        event.dense: create_item_state(event, record.position, record.recorded_at)
        for record in records
        if len(record.events) <= MAX_CACHED_EVENTS
        for event in record.events
        if isinstance(event, ItemRecorded)
    }
    if items:
        cache.add(items, erasure_count)


def _is_item_of_others(version: ItemState | RelationState, owners: set[str]) -> bool:
    return isinstance(version, ItemState) and version.owner not in owners


def _memory_size(values: Iterable[Any]) -> int:
    """Return the bytes of memory that these values take with all their members."""
    size = 0
    for value in values:
        size += value.__sizeof__()  # `sys.getsizeof` takes six times as long.
        if type(value) is dict:
            size += _memory_size(value.values())
        elif type(value) is list:
            size += _memory_size(value)
    return size
