"""The audit log of a tenant: what was changed, by whom and why. It consists of the journal's records, limited to the
changes that the principal may see.

The columns tell which records match; only the records of the requested page are read and checked.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Literal

import numpy as np
import orjson

from engine.database.journal.journal import require_intact
from engine.database.journal.provenance import read_chained_records
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.read.private_changes import are_private, are_private_relations, remove_copied_changes
from engine.database.read.read_view import ReadView
from engine.model.events import (
    FOLLOWED_SOURCE,
    CatalogSet,
    Event,
    IndexDeclared,
    IndexDropped,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    KindDeclared,
    LabelDeclared,
    LossAccepted,
    MembersChanged,
    PredicateDeclared,
    PropertyDeclared,
    RecordCopied,
    RecordUndone,
    RelationKindDeclared,
    RelationRecorded,
    RelationRetired,
    StateFolded,
    StatementExecuted,
    TenantConfigured,
    TenantPartitioned,
    TypesDeclared,
    VersionsErased,
)
from engine.model.partitions import SPLIT_COMMAND
from engine.model.record_format import Record, decode_record
from engine.model.state import NEVER
from memql.types.plain_nodes import PLAIN_KIND

Action = Literal[
    "remembered", "linked", "corrected", "superseded", "forgotten", "erased", "declared", "state_updated",
    "loss_accepted",
]  # fmt: skip

_RECORDS_PER_CHECK = 20_000
"""Records searched between two checks of the deadline."""
_SPLIT_HEADER = f'"command":"{SPLIT_COMMAND}'.encode()
"""What the records of a first and of a further split have in their headers."""


@dataclass(frozen=True, slots=True)
class AuditedChange:
    """One change. `version` is the version that was created or ended: the dense id for an item, the row for a relation;
    `previous` is the version before it (0: none). `name` is the declared name."""

    action: Action
    id: str = ""
    version: int = 0
    previous: int = 0
    name: str = ""
    reason: str = ""

    @property
    def is_of_relation(self) -> bool:
        return self.id.startswith("rel_")


@dataclass(frozen=True, slots=True)
class AuditEntry:
    """One record. `statement` is the MemQL statement that wrote it, if there is one and the principal may see it.
    `undone_positions` are those of the records that it undid. A partition's copy has a `home_position`."""

    position: int
    recorded_at: int
    actor: str
    command: str
    statement: str
    changes: tuple[AuditedChange, ...]
    undone_positions: tuple[int, ...]
    home_position: int | None

    @property
    def reason(self) -> str:
        """The reason that the caller gave."""
        return next((change.reason for change in self.changes if change.reason not in ("", FOLLOWED_SOURCE)), "")


def find_positions(
    view: ReadView,
    target: str | None = None,
    actor: str | None = None,
    command: str | None = None,
    since: int | None = None,
    until: int | None = None,
    except_commands: Iterable[str] = (),
    except_actors: Iterable[str] = (),
) -> Numbers:
    """Return the positions of the matching records that changed something visible to the principal, oldest first.
    `since` and `until` (exclusive) are times in microseconds."""
    scope, relation_count = view.scope, view.adjacency.count
    if target is not None:
        matches = _positions_of_target(view, target)
    elif scope.principal.admin:
        matches = np.array(
            [position for (position,) in view.index.db.execute(
                "SELECT position FROM records WHERE position <= ? ORDER BY position", (view.position,)
            )],
            np.int64,
        )  # fmt: skip
    else:
        matches = _change_positions(view, scope.accessible_mask, _visible_rows(view, np.arange(relation_count)))
        matches = np.union1d(matches, _erasure_positions(view, scope.accessible_mask))
    if since is not None:
        matches = matches[matches > view.position_at(since - 1)]
    if until is not None:
        matches = matches[matches <= view.position_at(until - 1)]
    for name, value in (("actor", actor), ("command", command)):
        if value is not None and len(matches):
            matches = _filter_by_header(view, matches, f'"{name}":'.encode() + orjson.dumps(value))
    headers = [b'"actor":' + orjson.dumps(name) for name in except_actors]
    headers += [_SPLIT_HEADER] if view.catalog.partitions else []  # Most of its records only keep a position.
    for header in (*headers, *(b'"command":' + orjson.dumps(name) for name in except_commands)):
        matches = np.setdiff1d(matches, _filter_by_header(view, matches, header), assume_unique=True)
    return matches


def remove_copied_records(view: ReadView, positions: Numbers) -> Numbers:
    """Return the ascending positions without those of a partition's copies that have changed nothing private."""
    columns, adjacency = view.scope.columns, view.adjacency
    if not columns.has_copies:
        return positions
    rows = np.arange(adjacency.count)
    versions = view.scope.accessible_mask & are_private(columns, np.arange(view.scope.count))
    own = _change_positions(view, versions, _visible_rows(view, rows) & are_private_relations(columns, adjacency, rows))
    copies = np.array(view.index.list_copy_positions(), np.int64)
    return np.setdiff1d(positions, np.setdiff1d(copies, np.union1d(own, _erasure_positions(view, versions))))


def find_split_position(view: ReadView) -> int:
    """Return the position of the record of the last split, if the earlier records have kept theirs; otherwise 0."""
    query = "SELECT position FROM records WHERE instr(header, ?) > 0 ORDER BY position DESC LIMIT 1"
    entries = read_entries(view, view.index.db.execute(query, (_SPLIT_HEADER,)).fetchone() or ())
    return next((each.position for each in entries if each.command == SPLIT_COMMAND), 0)


def read_entries(view: ReadView, positions: Sequence[int], *, without_copies: bool = False) -> list[AuditEntry]:
    """Return the records at `positions`, in that order, with their visible changes. Raises `JournalError` if one is
    damaged."""
    records = (require_intact(decode_record(each)) for each in read_chained_records(view.index.db, positions))
    if without_copies:
        records = (remove_copied_changes(view.scope.columns, view.adjacency, each) for each in records)
    entries_by_position = {record.position: create_entry(view, record) for record in records}
    return [entries_by_position[position] for position in positions]


def create_entry(view: ReadView, record: Record) -> AuditEntry:
    """Return the audit entry of a record, with the changes that the principal may see."""
    principal = view.scope.principal
    statements = (event.statement for event in record.events if isinstance(event, StatementExecuted))
    statement = next(statements, "")
    # A text may have private values, but the name of an operation has none.
    if not (principal.admin or record.actor == principal.id or statement.isidentifier()):
        statement = ""
    changes = tuple(change for event in record.events for change in _event_changes(event) if is_visible(view, event))
    # A grant shows no version from before it.
    changes = tuple(
        each if each.is_of_relation or view.scope.accessible_mask[each.previous] else replace(each, previous=0)
        for each in changes
    )
    undone_positions = tuple(event.position for event in record.events if isinstance(event, RecordUndone))
    home_position = next((event.position for event in record.events[-1:] if isinstance(event, RecordCopied)), None)
    return AuditEntry(
        record.position, record.recorded_at, record.actor, record.command, statement, changes, undone_positions,
        home_position,
    )  # fmt: skip


def count_changes(view: ReadView, entry: AuditEntry) -> Counter[tuple[Action, str]]:
    """Return the numbers of an entry's changes by action and kind, in the order of their first changes. A plain node
    counts under its labels. The kind is empty for an erasure, and for a change of neither an item nor a relation."""
    columns = view.scope.columns

    def find_kind(change: AuditedChange) -> str:
        codes = (view.adjacency if change.is_of_relation else columns).column("kind")
        return columns.names[codes[change.version]] if change.version else ""

    kinds = {change: find_kind(change) for change in entry.changes}
    plain_changes = [change for change, kind in kinds.items() if kind == PLAIN_KIND and not change.is_of_relation]
    view.check_deadline()
    for change, node in zip(plain_changes, view.items(each.version for each in plain_changes), strict=True):
        kinds[change] = ":".join(node.labels) or PLAIN_KIND
    return Counter((change.action, kinds[change]) for change in entry.changes)


def _event_changes(event: Event) -> Iterator[AuditedChange]:
    match event:
        case ItemRecorded():
            action: Action = "superseded" if event.by else "remembered" if event.version == 1 else "corrected"
            yield AuditedChange(action, event.id, event.dense, event.previous, reason=event.reason)
        case ItemRetired():
            action = "superseded" if event.by else "forgotten"
            yield AuditedChange(action, event.id, event.dense, reason=event.reason)
        case ItemErased() | VersionsErased():
            yield AuditedChange("erased", event.id)
        case RelationRecorded():
            action = "linked" if event.version == 1 else "corrected"
            yield AuditedChange(action, event.id, event.row, event.previous, reason=event.reason)
        case RelationRetired():
            yield AuditedChange("forgotten", event.id, event.row, reason=event.reason)
        case KindDeclared() | RelationKindDeclared() | PredicateDeclared() | IndexDeclared():
            yield AuditedChange("declared", name=event.name)
        case PropertyDeclared():
            yield AuditedChange("declared", name=f"{event.kind}.{event.name}")
        case LabelDeclared():
            yield AuditedChange("declared", name=event.label)
        case IndexDropped():
            yield AuditedChange("declared", name=f"dropped {event.name}")
        case TenantConfigured():
            yield AuditedChange("declared", name=event.settings.describe())
        case TypesDeclared():
            yield AuditedChange("declared", name=f"types: {', '.join(event.constraints.by_label) or 'none'}")
        case TenantPartitioned():
            yield AuditedChange("declared", name=f"{event.count} partitions")
        case MembersChanged():
            yield from (AuditedChange("declared", name=f"{user} joins the team {event.team}") for user in event.added)
            yield from (
                AuditedChange("declared", name=f"{user} leaves the team {event.team}") for user in event.removed
            )
        case CatalogSet():
            yield AuditedChange("declared", name="open catalog" if event.open else "closed catalog")
        case StateFolded():
            yield AuditedChange("state_updated")
        case LossAccepted():
            yield AuditedChange("loss_accepted")


def is_visible(view: ReadView, event: Event) -> bool:
    """Return whether the principal may see this change."""
    match event:
        case ItemRecorded() | ItemRetired():
            return bool(view.scope.accessible_mask[event.dense])
        case ItemErased() | VersionsErased():
            return bool(view.scope.last_known_versions(np.array([event.root]))[0])
        case RelationRecorded() | RelationRetired():
            return bool(_visible_rows(view, np.array([event.row]))[0])
    return view.scope.principal.admin


def _positions_of_target(view: ReadView, id_: str) -> Numbers:
    """Return the positions of the records that changed an item (its versions, relations or erasure) or a relation."""
    scope, adjacency, count = view.scope, view.adjacency, view.adjacency.count
    no_versions = np.zeros(scope.count, np.bool_)
    relation = view.index.relation(id_)
    if relation is not None:
        roots = adjacency.column("root")[:count]
        return _change_positions(
            view, no_versions, (roots == roots[relation.row]) & _visible_rows(view, np.arange(count))
        )
    item = view.index.item(id_)
    if item is None:
        return np.empty(0, np.int64)
    versions = scope.accessible_mask & (scope.columns.column("root")[: scope.count] == item.root)
    if not versions.any():
        return np.empty(0, np.int64)
    rows = (adjacency.column("source")[:count] == item.root) | (adjacency.column("target")[:count] == item.root)
    rows[np.flatnonzero(rows)] = _visible_rows(view, np.flatnonzero(rows))
    positions: Numbers = np.union1d(_change_positions(view, versions, rows), _erasure_positions(view, versions))
    return positions


def _erasure_positions(view: ReadView, versions: Mask) -> Numbers:
    """Return the positions at which one of these versions was erased. No column holds them, but they are few."""
    columns = view.scope.columns
    candidates = (*columns.erased_dense_ids, *columns.reduced_versions.tolist())
    erased_versions = [dense for dense in candidates if dense < len(versions) and versions[dense]]
    roots = set(columns.column("root")[erased_versions].tolist())
    if not roots:
        return np.empty(0, np.int64)
    parameters = (view.position, b'"t":"erased')
    rows = view.index.db.execute(
        "SELECT position, header FROM records WHERE position <= ? AND instr(header, ?) > 0", parameters
    )
    positions = [
        position for position, header in rows
        if any(
            event["t"] in (ItemErased.tag, VersionsErased.tag) and event["root"] in roots
            for event in orjson.loads(header)["events"]
        )
    ]  # fmt: skip
    return np.array(positions, np.int64)


def _change_positions(view: ReadView, versions: Mask, rows: Mask) -> Numbers:
    """Return the positions at which these versions of items and relations were created or ended."""
    columns, adjacency = view.scope.columns, view.adjacency
    parts = []
    for name in ("born", "died"):
        parts += [columns.column(name)[: len(versions)][versions], adjacency.column(name)[: len(rows)][rows]]
    positions = np.unique(np.concatenate(parts))
    visible_positions: Numbers = positions[(positions > 0) & (positions <= view.position) & (positions < NEVER)]
    return visible_positions


def _visible_rows(view: ReadView, rows: Numbers) -> Mask:
    """Return a mask of the relation versions that existed at the view's position, between items visible to the
    principal."""
    column, scope = view.adjacency.column, view.scope
    is_visible: Mask = (rows > 0) & (column("born")[rows] <= view.position)
    if not scope.principal.admin:
        is_visible &= (scope.last_known_versions(column("source")[rows]) > 0) & (
            scope.last_known_versions(column("target")[rows]) > 0
        )
    return is_visible


def _filter_by_header(view: ReadView, positions: Numbers, text: bytes) -> Numbers:
    """Return those of the positions whose record header contains `text`, an actor or a command."""
    matches: list[int] = []
    for start in range(0, len(positions), _RECORDS_PER_CHECK):
        view.check_deadline()
        first, last = positions[start : start + _RECORDS_PER_CHECK][[0, -1]].tolist()
        rows = view.index.db.execute(
            "SELECT position FROM records WHERE position BETWEEN ? AND ? AND instr(header, ?) > 0", (first, last, text)
        )
        matches += [position for (position,) in rows]
    filtered_positions: Numbers = np.intersect1d(positions, np.array(matches, np.int64))
    return filtered_positions
