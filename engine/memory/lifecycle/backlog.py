"""The events that wait for consolidation, and which of them may go next.

An event never overtakes one of the same owner, except for the deferred sections of other streams. A stream has one
owner, so its progress stays a single number.
"""

from collections.abc import Callable, Collection, Iterator, Sequence, Set
from dataclasses import dataclass, field, replace

import numpy as np

from engine.database.projections.columns.version_columns import Columns, Mask, Numbers
from engine.database.read.read_view import ReadView
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from engine.runtime.turns import TURN_CHARACTERS
from engine.text.gazetteer import ORGANIZATION

_EVENTS_PER_READ = 16
"""Events that are read at once: each can have a long text."""
_MIN_TIMED_EVENTS = 64
_EVENTS_PER_SCAN = 4_096
"""Events whose owners are compared at once. Usually the first few decide, of a million during an import."""


@dataclass(frozen=True, slots=True)
class AwaitedEvents:
    """Whose events a read waits for."""

    owners: frozenset[str]
    includes_organization: bool = False

    def includes(self, owner: str, domain: str) -> bool:
        return owner in self.owners or (self.includes_organization and domain == ORGANIZATION)

    def select(self, columns: Columns, events: Numbers) -> Numbers:
        is_awaited = np.isin(columns.column("owner")[events], _to_codes(columns, self.owners))
        if self.includes_organization:
            is_awaited |= columns.column("domain")[events] == DOMAINS.index(ORGANIZATION)
        return events[is_awaited]


@dataclass(frozen=True, slots=True)
class Backlog:
    """The dense ids of the unprocessed events up to a position, in ascending order. Those of deferred sections are
    apart, and most methods leave them out. Any thread may read it."""

    events: Numbers = field(default_factory=lambda: np.empty(0, np.int64))
    position: int = 0
    deferred: Numbers = field(default_factory=lambda: np.empty(0, np.int64))

    def extend(self, columns: Columns, new_events: Numbers, position: int) -> Backlog:
        """Return the backlog at a later position. An event follows the deferred ones of its stream."""
        deferred = self.deferred
        if len(deferred) and len(new_events):
            streams = columns.column("stream")
            is_behind = np.isin(streams[new_events], streams[deferred])
            deferred = np.concatenate([deferred, new_events[is_behind]]) if is_behind.any() else deferred
            new_events = new_events[~is_behind]
        events = np.concatenate([self.events, new_events]) if len(new_events) else self.events
        return Backlog(events, position, deferred)

    def defer(self, columns: Columns, is_deferred: Mask) -> Backlog:
        """Return the backlog in which the streams of the marked `events` are deferred."""
        streams = columns.column("stream")[self.events]
        is_moved = np.isin(streams, streams[is_deferred])
        deferred = np.sort(np.concatenate([self.deferred, self.events[is_moved]]), kind="stable")
        return Backlog(self.events[~is_moved], self.position, deferred)

    def without(self, dense_ids: Sequence[int]) -> Backlog:
        """Return the backlog without these events, which it has in this order."""
        if np.array_equal(self.events[: len(dense_ids)], dense_ids):
            return replace(self, events=self.events[len(dense_ids) :])
        if np.array_equal(self.deferred[: len(dense_ids)], dense_ids):
            return replace(self, deferred=self.deferred[len(dense_ids) :])
        events, deferred = (each[~np.isin(each, dense_ids)] for each in (self.events, self.deferred))
        return Backlog(events, self.position, deferred)

    def only_deferred(self) -> Backlog:
        """Return a backlog whose `events` are the deferred ones."""
        return Backlog(self.deferred, self.position)

    def find_processed_position(self, columns: Columns, awaited: AwaitedEvents | None = None) -> int:
        """Return the position up to which the awaited events, or else all, are processed."""
        for events in self._scan():
            if len(pending := awaited.select(columns, events) if awaited else events):
                return int(columns.column("born")[pending[0]]) - 1
        return self.position

    def find_own_position(
        self, columns: Columns, awaited: AwaitedEvents, last_position: int, are_deferred: Callable[[Numbers], Mask]
    ) -> int:
        """Return the position up to which the awaited events are processed, also beyond that of the backlog and up to
        `last_position`. The worker extends it only between its turns, for which a read would have to wait whenever
        anybody else has written."""
        position = self.find_processed_position(columns, awaited)
        if not 0 < self.position == position < last_position:
            return position

        versions = awaited.select(columns, columns.list_recorded(position, last_position))
        pending = versions[columns.are_of_kinds(versions, ["Event"]) & ~are_deferred(versions)]
        return int(columns.column("born")[pending[0]]) - 1 if len(pending) else last_position

    def select(self, columns: Columns, count: int, *, only: Set[str] | None, excluded: Set[str]) -> Numbers:
        """Return the first events of the owners in `only`, or else of all, except for those of the `excluded`."""
        codes, selected = _to_codes(columns, excluded if only is None else only - excluded), self.events[:0]
        for events in self._scan():
            is_selected = np.isin(columns.column("owner")[events], codes, invert=only is None)
            selected = np.concatenate([selected, events[is_selected]])
            if len(selected) >= count:
                break
        return selected[:count]

    def find_shortest_queue(self, columns: Columns, among: Set[str] | None, excluded: Set[str]) -> str | None:
        """Return the owner with the fewest events, of those that have any."""
        owners = columns.column("owner")[self.events]
        codes = _to_codes(columns, excluded if among is None else among - excluded)
        counts = np.bincount(owners[np.isin(owners, codes, invert=among is None)])
        waiting = np.flatnonzero(counts)
        if not len(waiting):
            return None
        shortest = np.argmin(counts[waiting])
        return columns.names[int(waiting[shortest])]

    def find_short_queues(self, columns: Columns, among: Set[str], max_count: int) -> set[str]:
        """Return those of the owners that have events, but at most `max_count`."""
        counts = np.bincount(columns.column("owner")[self.events])
        codes = (code for code in _to_codes(columns, among) if code < len(counts))
        return {columns.names[code] for code in codes if 0 < counts[code] <= max_count}

    def _scan(self) -> Iterator[Numbers]:
        start, size = 0, _EVENTS_PER_SCAN
        while start < len(self.events):
            yield self.events[start : start + size]
            start, size = start + size, size * 4


class BacklogPace:
    """The seconds that an event takes, since the backlog was last empty."""

    def __init__(self) -> None:
        self.seconds_per_event = 0.0
        """It is 0 until enough events are done."""
        self._started_at: float | None = None
        self._count = 0

    def add(self, now: float, count: int, remaining: int) -> None:
        """Note that a batch is done. The first one doesn't count, since it loads the models."""
        if not remaining:
            self.seconds_per_event = 0.0
            self._started_at = None
        elif self._started_at is None:
            self._started_at = now
            self._count = 0
        else:
            self._count += count
            if self._count >= _MIN_TIMED_EVENTS:
                self.seconds_per_event = (now - self._started_at) / self._count


def read_first_batch(view: ReadView, dense_ids: Numbers) -> list[ItemState]:
    """Return as many of the first of these events as fit into one batch, at least one.

    Several owners share a batch only if it takes one turn, so that nobody waits for another's long text. Links within a
    batch use keys, which work only among items of one owner: a memory that one owner makes for the organization can be
    linked by another owner only once it has an id."""
    events: list[ItemState] = []
    owners: set[str] = set()
    organization_owner, characters = None, 0
    for start in range(0, len(dense_ids), _EVENTS_PER_READ):
        for event in view.items(dense_ids[start : start + _EVENTS_PER_READ].tolist()):
            characters += _count_characters(event)
            owners.add(event.owner)
            is_full = characters > view.limits.consolidation_characters
            is_full |= len(owners) > 1 and characters > TURN_CHARACTERS
            if events and (is_full or organization_owner not in (None, event.owner)):
                return events
            events.append(event)
            if event.domain == ORGANIZATION:
                organization_owner = event.owner
    return events


def _count_characters(event: ItemState) -> int:
    texts = event.properties.get("content"), event.properties.get("payload")
    return sum(len(text) for text in texts if isinstance(text, str))


def _to_codes(columns: Columns, owners: Collection[str]) -> list[int]:
    return [columns.codes[owner] for owner in owners if owner in columns.codes]
