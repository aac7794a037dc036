"""The groups whose tracked items wait for an update, since a memory or a language model's reading has changed."""

import threading
from collections.abc import Iterable, Sequence, Set

import numpy as np

from engine.database.projections.columns.version_columns import Columns
from engine.memory.lifecycle.backlog import AwaitedEvents
from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.tracking.progress import POSITION_STATE
from engine.model.events import ItemErased, ItemRecorded, ItemRetired
from engine.model.principal import CONSOLIDATION_ID
from engine.model.record_format import Record
from engine.model.references import DOMAINS, Domain
from engine.text.gazetteer import ORGANIZATION
from memql.catalog.kinds import READING_KIND
from memql.types.plain_nodes import PLAIN_KIND

_ITEM_CHANGES = (ItemRecorded, ItemRetired, ItemErased)


def find_changed_memories(record: Record) -> list[int]:
    """Return the roots of the memories that a record corrects, forgets, erases or restores, and those of the
    readings that it writes or removes. A repeating task that a person changes counts too: its next one may be due."""
    items = [event for event in record.item_events if event.kind != PLAIN_KIND]
    events = [event for event in (*items, *record.other_events) if isinstance(event, _ITEM_CHANGES)]
    readings = [event.root for event in events if event.id.startswith("reading_")]
    if record.actor == CONSOLIDATION_ID:  # It only changes a memory that it has read again.
        events = [event for event in events if isinstance(event, ItemRecorded)]
    changes = (event for event in events if not isinstance(event, ItemRecorded) or event.version > 1)
    revised = (event for event in events if isinstance(event, ItemRecorded) and record.actor != CONSOLIDATION_ID)
    series = (
        event.root for event in revised if event.stream and event.kind == "Task" and "recurrence" in event.properties
    )
    return [*readings, *series, *(event.root for event in changes if event.id.startswith("mem_"))]


class ChangedGroups:
    """Each group with the positions of its first and last change, the longest waiting first. Thread-safe."""

    def __init__(self, columns: Columns) -> None:
        self._columns = columns
        self._positions: dict[GroupKey, tuple[int, int]] = {}
        self._lock = threading.Lock()

    def __bool__(self) -> bool:
        return bool(self._positions)

    def add(self, records: Sequence[Record]) -> None:
        for record in records:
            self._add(find_changed_memories(record), record.position)

    def add_interrupted(self) -> None:
        """Add the groups in which a memory has changed after their last update."""
        columns, position = self._columns, self._columns.position
        if not (updates := dict(columns.state.get(POSITION_STATE, {}))):
            return
        count = columns.count
        owners, domains, born, died, versions, kinds = (
            columns.column(name, count) for name in ("owner", "domain", "born", "died", "version", "kind")
        )
        groups = owners.astype(np.int64) * len(DOMAINS) + domains
        updated_at = np.zeros(int(groups.max()) + 1, np.int64)
        np.maximum.at(updated_at, groups[list(updates)], np.array(list(updates.values()), np.int64))
        is_reading = kinds == columns.codes.get(READING_KIND, -1)
        changed_at = np.where(died <= position, died, np.where((versions > 1) | is_reading, born, 0))
        is_changed = (changed_at > updated_at[groups]) & (updated_at[groups] > 0)
        self._add(
            np.flatnonzero(is_changed & (is_reading | (kinds == columns.codes.get("Memory", -1)))).tolist(), position
        )

    def _add(self, items: Iterable[int], position: int) -> None:
        streams, owners, domains, kinds = map(self._columns.column, ("stream", "owner", "domain", "kind"))
        reading = self._columns.codes.get(READING_KIND, -1)
        groups = {(int(owners[it]), DOMAINS[domains[it]]) for it in items if streams[it] or kinds[it] == reading}
        self._add_groups({each for each in groups if each[1] != ORGANIZATION}, position)

    def add_streams(self, roots: Iterable[int], position: int) -> None:
        """Add the groups of these streams, also in the organization's domain."""
        owners, domains = map(self._columns.column, ("owner", "domain"))
        self._add_groups({(int(owners[root]), DOMAINS[domains[root]]) for root in roots}, position)

    def _add_groups(self, groups: Set[tuple[int, Domain]], position: int) -> None:
        with self._lock:
            for owner, domain in sorted(groups):
                key = GroupKey(self._columns.names[owner], domain)
                self._positions[key] = self._positions.get(key, (position,))[0], position

    def find_next(self, busy_owners: Set[str]) -> tuple[GroupKey, int] | None:
        """Return a group of none of these owners, with the position of its last change."""
        with self._lock:
            waiting = ((key, last) for key, (_, last) in self._positions.items() if key.owner not in busy_owners)
            return next(waiting, None)

    def remove(self, key: GroupKey, position: int) -> None:
        """Note that a group is up to date to a position. If it has changed again, it waits behind the others."""
        with self._lock:
            if (last := self._positions.pop(key)[1]) > position:
                self._positions[key] = position + 1, last

    def limit_position(self, position: int, awaited: AwaitedEvents | None) -> int:
        """Return how far a position holds for what is derived in the awaited groups, or else in all."""
        with self._lock:
            waiting = (
                first
                for key, (first, _) in self._positions.items()
                if awaited is None or awaited.includes(key.owner, key.domain)
            )
            return min(position, min(waiting, default=position + 1) - 1)
