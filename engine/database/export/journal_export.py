"""Write the records of a journal as lines of JSON, in parts of limited size.

The first line says what the export contains. Then each change has a line of its own, which begins with the position,
the time, the principal and the command of its record. The last line marks the end: without it, a file is incomplete.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from operator import attrgetter
from typing import Any

import numpy as np

from engine.database.export.change_format import (
    END,
    EXPORTED_MARK,
    FORMAT,
    IDEMPOTENCY,
    VERSION,
    ExportedIds,
    write_event,
)
from engine.database.journal.catalog_loader import has_mark
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import require_intact
from engine.database.journal.salvage import walk_records
from engine.database.read.audit_log import is_visible
from engine.database.read.authors import find_actor
from engine.database.read.read_view import ReadView
from engine.database.write.recorded_vectors import VECTOR_POSITION
from engine.model.commands import RecordVectors
from engine.model.events import (
    DependentsFollowed,
    Event,
    ItemRecorded,
    ItemRetired,
    RelationRecorded,
    RelationRetired,
    RelationsErased,
    StateFolded,
    VectorRecorded,
    VersionsErased,
)
from engine.model.record_format import GENESIS, Record, weigh_record
from memql.types.values import iso

PART_BYTES = 1_000_000
"""Size of the records in one part: limits the memory of the server and the time for one response."""

Line = dict[str, Any]
type EventSelection = Callable[[Event], Event | None]
"""Returns an event as it is exported, or None to leave it out."""

_Change = ItemRecorded | ItemRetired | RelationRecorded | RelationRetired


@dataclass(frozen=True, slots=True)
class Export:
    """What is exported: the records up to `position`, with the events that `select_event` returns. If it `is_complete`,
    a tenant with the same history can be made from it. `contents` describes the rest for people."""

    position: int
    is_complete: bool
    contents: str
    select_event: EventSelection = lambda event: event
    has_vectors: bool = True
    partition: Line = field(default_factory=dict)
    """If it has one journal of a partitioned tenant, the fields of the header that say which."""
    find_actor: Callable[[Record], str] = attrgetter("actor")
    is_marked: bool = False
    """Whether the journal's first record has the mark. Only a complete export says it."""

    @property
    def header(self) -> Line:
        mark = {EXPORTED_MARK: True} if self.is_marked else {}
        return {
            "format": FORMAT, "version": VERSION, "position": self.position, "complete": self.is_complete,
            "contents": self.contents, **self.partition, **mark,
        }  # fmt: skip

    def select_events(self, record: Record) -> Iterator[Event]:
        hides_reasons = self.find_actor(record) != record.actor
        for event in record.events:
            selected_event = self.select_event(event)
            if hides_reasons and isinstance(selected_event, _Change):
                selected_event = replace(selected_event, reason="")
            if selected_event and not self.has_vectors:
                selected_event = _remove_vector(selected_event)
            if selected_event:
                yield selected_event


@dataclass(frozen=True, slots=True)
class ExportPart:
    """Consecutive lines, and the position of the last record in them."""

    lines: list[Line]
    position: int


def create_export(view: ReadView, *, history: bool, vectors: bool) -> Export:
    """Return the export of what the principal of the view may see. Without `history`, it has only the current versions
    of items and relations. The view must show items whatever their valid time."""
    export = replace(_select_contents(view, history=history, vectors=vectors), find_actor=partial(find_actor, view))
    if view.scope.hides_owners:
        export = replace(export, select_event=_hide_owners(view, export.select_event))

    catalog = view.catalog
    if catalog.partitions is None:
        return export
    return replace(export, partition={"partition": catalog.partition, "partitions": catalog.partitions.count})


def _select_contents(view: ReadView, *, history: bool, vectors: bool) -> Export:
    principal, position = view.scope.principal, view.position
    reader = "" if principal.admin else f" that `{principal.id}` may see"
    suffix = "" if vectors else ", without vectors"
    if not history:
        contents = f"the current items and relations{reader}{suffix}"
        return Export(position, False, contents, _select_current(view), vectors)
    if not principal.admin:
        return Export(position, False, f"the items and relations{reader}{suffix}", _select_visible(view), vectors)
    return export_everything(view.index, position, vectors=vectors)


def export_everything(index: ItemIndex, position: int, *, vectors: bool) -> Export:
    """Return the export from which a tenant with the same history can be made."""
    export = Export(position, True, "everything", is_marked=has_mark(index))
    if vectors:
        return export
    end = _find_last_change(index, position)
    return replace(export, position=end, contents="everything, without vectors", has_vectors=False)


def _find_last_change(index: ItemIndex, position: int) -> int:
    """Return the position of the last record that does not only add vectors. An export without vectors ends there, so
    that it is the same before and after missing vectors were computed."""
    query = "SELECT position FROM records WHERE position <= ? AND NOT instr(header, ?) ORDER BY position DESC LIMIT 1"
    command = f'"command":"{RecordVectors.__name__}"'.encode()
    row = index.db.execute(query, (position, command)).fetchone()
    return row[0] if row else 0


def read_part(export: Export, index: ItemIndex, after: int) -> ExportPart:
    """Return the lines of the records after a position. The first part also has the header, the last one the end."""
    records, position = _read_records(index, after, export.position)
    selected_events = [list(export.select_events(record)) for record in records]
    ids = _find_ids(index, [event for events in selected_events for event in events])
    lines = [] if after else [export.header]
    for record, events in zip(records, selected_events, strict=True):
        lines += _write_record(record, events, ids, export)
    if position == export.position:
        lines.append({**END})
    return ExportPart(lines, position)


def _read_records(index: ItemIndex, after: int, end: int) -> tuple[list[Record], int]:
    """Return the next records up to the size of a part, and the position that they reach."""
    row = index.db.execute("SELECT hash FROM records WHERE position <= ? ORDER BY position DESC LIMIT 1", (after,))
    (previous_hash,) = row.fetchone() or (GENESIS,)
    records, size = list[Record](), 0
    for entry in walk_records(index.db, after, previous_hash):
        stored_record, record = require_intact(entry)
        if record.position > end:
            break
        if size > PART_BYTES:
            return records, records[-1].position
        records.append(record)
        size += weigh_record(stored_record)
    return records, end


def _find_ids(index: ItemIndex, events: Iterable[Event]) -> ExportedIds:
    """Return the ids and version numbers to which these events refer."""
    items, relations, versions = set[int](), set[int](), set[int]()
    for event in events:
        match event:
            case ItemRecorded():
                items |= {event.stream, event.by}
            case ItemRetired():
                items.add(event.by)
            case RelationRecorded():
                items |= {event.source, event.target}
            case VectorRecorded():
                items.add(event.root)
            case StateFolded():
                items |= {root for values in (event.set, event.add) for pairs in values.values() for root, _ in pairs}
            case DependentsFollowed():
                items |= {*event.roots}
            case RelationsErased():
                relations |= {*event.roots}
            case VersionsErased():
                versions |= {*event.versions}
    return ExportedIds(
        index.item_ids(items),
        {root: relation.id for root, relation in index.relations(relations).items()} if relations else {},
        {dense: item.version for dense, item in index.items(versions).items()} if versions else {},
    )


def _write_record(record: Record, events: Sequence[Event], ids: ExportedIds, export: Export) -> Iterator[Line]:
    start = {
        "position": record.position, "recordedAt": iso(record.recorded_at), "actor": export.find_actor(record),
        "command": record.command,
    }  # fmt: skip
    if export.is_complete and record.key:
        digests = {"key": record.key.hex(), "request": record.request.hex(), "ids": list(record.ids)}
        yield {**start, IDEMPOTENCY: digests}
    elif export.is_complete and not events:
        yield start
    for event in events:
        yield start | write_event(event, ids)


# Selections


def _hide_owners(view: ReadView, select_event: EventSelection) -> EventSelection:
    def select(event: Event) -> Event | None:
        selected = select_event(event)
        if isinstance(selected, ItemRecorded) and view.scope.have_hidden_owners(np.array([selected.dense]))[0]:
            return replace(selected, owner="", reason="")
        return selected

    return select


def _remove_vector(event: Event) -> Event | None:
    """Return the event without its vector; None if it only adds vectors."""
    match event:
        case ItemRecorded() if event.vector:
            return replace(event, vector=None)
        case VectorRecorded():
            return None
        case StateFolded() if VECTOR_POSITION in event.set:
            return None
    return event


def _select_visible(view: ReadView) -> EventSelection:
    """Select the changes of items and relations that the principal may see. References to other items are left out."""

    def select(event: Event) -> Event | None:
        if not isinstance(event, _Change):
            return None
        if not is_visible(view, event):
            return None
        roots = {name: getattr(event, name, 0) for name in ("stream", "by")}
        hidden: dict[str, Any] = {name: 0 for name, root in roots.items() if root and not _is_known(view, root)}
        return replace(event, **hidden) if hidden else event

    return select


def _is_known(view: ReadView, root: int) -> bool:
    return bool(view.scope.last_known_versions(np.array([root]))[0])


def _select_current(view: ReadView) -> EventSelection:
    """Select the current versions of visible items, and of the relations between them."""
    scope, relation_ends = view.scope, view.adjacency.column("died")

    def select(event: Event) -> Event | None:
        match event:
            case ItemRecorded():
                return event if scope.current_mask[event.dense] else None
            case RelationRecorded() if relation_ends[event.row] > view.position:
                ends = scope.visible_versions(np.array([event.source, event.target]))
                return event if ends.all() else None
        return None

    return select
