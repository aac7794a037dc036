"""The state of consolidation: unprocessed events, the names of entities, and the last memory of each stream.

It is read through a read view like any other data. Each read updates it with what was recorded since the last one.
"""

from collections import Counter
from collections.abc import Sequence, Set

import numpy as np

from engine.database.journal.provenance import read_creations
from engine.database.projections.columns.version_columns import Columns, Numbers
from engine.database.projections.columns.visibility import Scope
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.backlog import Backlog, read_first_batch
from engine.memory.lifecycle.deferred_sections import DeferredSections
from engine.model.messages import is_transcript_only
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.text.gazetteer import ORGANIZATION, Gazetteer
from engine.text.link_index import LinkIndex
from memql.catalog.kinds import RUN_KIND
from memql.types.values import FOREVER

_MEMORY_BATCH = 64
"""Memories of a stream that are read at once to find its last one that quotes an event."""
_NO_IDS: Numbers = np.empty(0, np.int64)


class ConsolidationState:
    """What the worker remembers between two batches. Used by one thread."""

    def __init__(self, deferred: DeferredSections | None = None) -> None:
        self._deferred = deferred
        self._deferred_revision = 0
        self._sorted_position = 0
        """The position up to which the backlog has the deferred sections apart."""
        self.gazetteer = Gazetteer()
        self.link_index = LinkIndex()
        self.backlog = Backlog()
        self._last_event_version = 0
        """The version up to which events were read."""
        self._last_entity_version = 0
        """The version up to which entities were read."""
        self._entities = _NO_IDS
        """The newest versions of all current entities that were read."""
        self._last_run_version = 0
        """The version up to which runs were read."""
        self.last_run: ItemState | None = None
        """The run to which new memories and facts belong."""
        self.streams: dict[int, str] = {}
        """The ids of streams by their roots."""
        self.last_memories: dict[int, str] = {}
        """The key of the last memory of a stream that quotes an event, by root; "" if there is none."""
        self.memory_position = 0
        """The position at which the last memory was recorded."""
        self.section_position = 0
        """The last position of the sections that were consolidated since the tenant was opened."""
        self.changed_documents: dict[int, int] = {}
        """The position of the last change of each outdated document, by its stream. Another thread adds to it."""
        self.attempts: Counter[str] = Counter()
        """How often each unprocessed event could not be processed, by id."""
        self.is_closing = False
        """Whether the worker is to stop. Set by another thread."""

    # Events

    def update_backlog(self, scope: Scope) -> None:
        """Add the events that were recorded since the last read."""
        is_first_read = not self._last_event_version
        new_events, self._last_event_version = _read_versions(scope, "Event", self._last_event_version)
        new_events = scope.columns.remove_copies(new_events)
        if is_first_read:  # the first read since the tenant was opened
            new_streams = scope.columns.column("stream")[new_events]
            new_events = new_events[new_events > _stream_progress(scope)[new_streams]]
        backlog = self.backlog.extend(scope.columns, new_events, scope.position)

        # A read may show a put just before or after it is known to be deferred.
        self._sorted_position = self._deferred.position if self._deferred else scope.position
        if (deferred := self._deferred) and deferred.revision:
            revision = deferred.revision
            if revision != self._deferred_revision or deferred.are_deferred(new_events).any():
                backlog = backlog.defer(scope.columns, deferred.are_deferred(backlog.events))
            self._deferred_revision = revision
        self.backlog = backlog

    def next_events(
        self, view: ReadView, max_events: int, only: Set[str] | None, excluded: Set[str], *, are_deferred: bool = False
    ) -> list[ItemState]:
        """Return the oldest unprocessed events that fit into one batch. The owners are those of `Backlog.select`."""
        columns = view.scope.columns
        while True:
            backlog = self.backlog.only_deferred() if are_deferred else self.backlog
            dense_ids = backlog.select(columns, max_events, only=only, excluded=excluded)
            dense_ids = self._stop_at_unsorted(columns, dense_ids)
            if not len(dense_ids):
                return []
            is_current = columns.column("died")[dense_ids] > view.position
            self.backlog = self.backlog.without(dense_ids[~is_current].tolist())  # Forgotten or erased meanwhile.
            if is_current.any():
                return read_first_batch(view, dense_ids[is_current])

    def _stop_at_unsorted(self, columns: Columns, events: Numbers) -> Numbers:
        """Return the events before the first section that may yet turn out to be deferred."""
        is_new = columns.column("born")[events] > self._sorted_position
        if not is_new.any():
            return events
        unsorted = np.flatnonzero(is_new & columns.are_put_sections(events))
        return events[: unsorted[0]] if len(unsorted) else events

    def mark_processed(self, events: Sequence[ItemState]) -> None:
        self.backlog = self.backlog.without([event.dense for event in events])
        for event in events:
            self.attempts.pop(event.id, None)

    def find_remembered(self, view: ReadView, events: Sequence[ItemState]) -> set[str]:
        """Return the ids of events that already have a memory."""
        return {event.id for event in events if not is_transcript_only(event) and view.index.memory_root(event)}

    def find_committed(self, view: ReadView, remembered: Sequence[ItemState]) -> set[str]:
        """Return the ids of those among the `remembered` events whose memory consolidation wrote, in a batch that was
        interrupted before its progress was recorded. Their entities and facts exist too."""
        are_put = view.scope.columns.are_put_sections(np.array([event.dense for event in remembered], np.int64))
        remembered = [event for event, is_put in zip(remembered, are_put, strict=True) if not is_put]
        roots = [view.index.memory_root(event) for event in remembered]
        creations = read_creations(view.index.db, list(view.index.items(roots).values())) if roots else {}
        return {
            event.id
            for event, root in zip(remembered, roots, strict=True)
            if creations[root].actor == CONSOLIDATION_ID and creations[root].position > event.born
        }

    # Names

    def update_entities(self, view: ReadView) -> None:
        """Read the entities that were added, changed or retired since the last read."""
        columns = view.scope.columns
        new_versions, self._last_entity_version = _read_versions(view.scope, "Entity", self._last_entity_version)
        retired_versions = self._entities[columns.column("died")[self._entities] <= view.position]
        if not len(new_versions) and not len(retired_versions):
            return
        roots = np.unique(columns.column("root")[np.concatenate([new_versions, retired_versions])])
        newest = columns.newest_versions(roots, view.position)
        newest = newest[newest > 0]
        is_retired = columns.column("died")[newest] <= view.position
        retired, ended = newest[is_retired], newest[is_retired | (columns.column("valid_to")[newest] != FOREVER)]
        entities = view.items(newest.tolist())
        successors = _successors(view, columns.column("root")[ended])
        unused = _find_unused(view, [each for each in entities if each.root not in successors])
        self.gazetteer.update(entities, successors, _find_changed_by_others(view, entities), unused)
        unchanged = np.setdiff1d(self._entities, np.concatenate([retired_versions, newest]))
        unchanged = unchanged[~np.isin(columns.column("root")[unchanged], roots)]
        self._entities = np.union1d(unchanged, np.setdiff1d(newest, retired))

    # Runs

    def update_run(self, view: ReadView) -> None:
        """Read the last run, which may have been started by hand."""
        new_runs, self._last_run_version = _read_versions(view.scope, RUN_KIND, self._last_run_version)
        if len(new_runs):
            (self.last_run,) = view.items(new_runs[-1:].tolist())

    # Streams

    def update_streams(self, view: ReadView, events: Sequence[ItemState]) -> None:
        """Read the ids of these events' streams, and the last memory of each."""
        roots = {event.stream for event in events}
        for stream in view.items(sorted(roots - self.streams.keys())):
            self.streams[stream.root] = stream.id
        for root in roots - self.last_memories.keys():
            self.last_memories[root] = _last_memory(view, root)

    def set_last_memory(self, event: ItemState) -> None:
        """Make the memory of the event the last one of its stream."""
        self.last_memories[event.stream] = event.id

    def forget_last_memories(self, events: Sequence[ItemState]) -> None:
        """Forget the last memories of these events' streams, since they turned out to be outdated."""
        for event in events:
            self.last_memories.pop(event.stream, None)


def find_pending_events(scope: Scope) -> Numbers:
    """Return the dense ids of the visible events that are not consolidated yet."""
    events = scope.columns.remove_copies(np.flatnonzero(scope.visible_of_kinds("Event")))
    streams = scope.columns.column("stream")[events]
    pending: Numbers = events[events > _stream_progress(scope)[streams]]
    return pending


def _read_versions(scope: Scope, kind: str, version: int) -> tuple[Numbers, int]:
    """Return the versions of that kind after `version`, and the last version of any kind, up to the position of the
    scope. Versions are numbered in the order of records."""
    last_version = int(scope.columns.column("born")[1 : scope.count].searchsorted(scope.position, "right"))
    code = scope.columns.codes.get(kind, -1)
    versions = np.flatnonzero(scope.columns.column("kind")[version + 1 : last_version + 1] == code) + version + 1
    return versions, last_version


def _stream_progress(scope: Scope) -> Numbers:
    """Return for each stream, by root, the last event that was processed."""
    progress = np.zeros(scope.count, np.int64)
    state_values = np.array(list(scope.columns.state.get("consolidated", {}).items()), np.float64).reshape(-1, 2)
    progress[state_values[:, 0].astype(np.int64)] = state_values[:, 1].astype(np.int64)
    return progress


def _successors(view: ReadView, roots: Numbers) -> dict[int, int]:
    """Return the entities that replaced those that ended, by root."""
    try:
        relations = view.expand(roots, "in", ["SUPERSEDES"])
    except RefusedError:
        return {}
    return dict(zip(relations.origins.tolist(), relations.ends.tolist(), strict=True))


def _find_unused(view: ReadView, entities: Sequence[ItemState]) -> set[int]:
    """Return the roots of the entities that consolidation has ended, since no document names them any more."""
    ended = [entity for entity in entities if entity.valid_to != FOREVER and not entity.retired]
    changes = read_creations(view.index.db, ended) if ended else {}
    return {entity.root for entity in ended if changes[entity.dense].actor == CONSOLIDATION_ID}


def _find_changed_by_others(view: ReadView, entities: Sequence[ItemState]) -> set[int]:
    """Return the roots of the organization's entities whose version somebody else than their owner wrote."""
    revised = [entity for entity in entities if entity.domain == ORGANIZATION and entity.version > 1]
    changes = read_creations(view.index.db, revised) if revised else {}
    return {entity.root for entity in revised if changes[entity.dense].actor != entity.owner}


def _last_memory(view: ReadView, stream: int) -> str:
    """Return the key of the last memory of the stream that quotes an event, or an empty string."""
    dense_ids = view.scope.visible_in_stream(stream, "Memory")[::-1]
    for start in range(0, len(dense_ids), _MEMORY_BATCH):
        for memory in view.items(dense_ids[start : start + _MEMORY_BATCH].tolist()):
            key = memory.properties.get("external_key")
            event = view.index.item(key) if isinstance(key, str) else None
            if event and event.kind == "Event" and event.stream == stream:
                return event.id
    return ""
