"""The records of one commit while they are decided, and the tenant as the next command sees it."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal

import numpy as np

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import Journal, require_intact
from engine.database.journal.record_log import RecordLog
from engine.database.journal.replication import apply_record
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.rights import Rights
from engine.database.projections.columns.version_columns import Columns
from engine.database.read.version_cache import VersionCache
from engine.database.write.copies.decision import decide_copy
from engine.database.write.decide.access import is_restricted
from engine.database.write.decide.decision import Decision
from engine.database.write.decide.dispatch import decide, find_skipped_events
from engine.database.write.decide.placement import check_placement, refuse_misplaced
from engine.database.write.decide.staged_view import RelationChanges
from engine.database.write.decide.teams import change_team
from engine.database.write.erasure.decision import decide_erasure
from engine.database.write.erasure.stored_items import StoredItems
from engine.database.write.prepared_decision import PreparedDecision, WriteSet
from engine.database.write.recorded_vectors import RecordedVectors, decide_vectors
from engine.database.write.request_keys import digest_request, find_previous
from engine.database.write.type_checks import check_types
from engine.database.write.undo import decide_undo
from engine.database.write.uniqueness import GroupKeys, check_uniqueness
from engine.limits import Limits
from engine.model.catalog_commands import ChangeTeam, DeclareTypes
from engine.model.commands import Command, CommandRequest, Curate, EraseItem, Link, RecordVectors, Undo
from engine.model.events import (
    IndexDeclared,
    ItemRecorded,
    ItemRetired,
    RelationRecorded,
    RelationRetired,
    TypesDeclared,
    Vector,
    apply_declaration,
)
from engine.model.grant import GrantResponse, find_response_roots
from engine.model.home_records import CopyRecord
from engine.model.item_names import NameQuery
from engine.model.principal import Principal
from engine.model.record_format import (
    Receipt,
    Record,
    StoredRecord,
    create_receipt,
    decode_record,
    encode_record,
    read_record_version,
)
from engine.model.state import NEVER, ItemState, RelationState
from engine.runtime.clock import ULID_ENTROPY_BYTES, Clock, generate_id
from engine.runtime.refusals import RefusedError
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import STREAM_KINDS
from memql.catalog.partitions import HOME
from memql.errors import Problem, Reason, Refusal

"""Maximum length of an idempotency key. Keys are hashed, so the limit only catches mistakes."""

_FIRST_DRAW_BYTES, _LATER_DRAW_BYTES = 256, 4_096
"""Random bytes that are drawn at once, for ids and salts. Each time, another thread may run first."""


def is_exclusive(command: Command) -> bool:
    """Return whether a command is decided on all committed data, and committed alone."""
    if isinstance(command, CopyRecord):
        return command.needs_committed_data
    return isinstance(command, EraseItem | Undo | RecordVectors | DeclareTypes | ChangeTeam)


@dataclass(slots=True)
class CommitGroup:
    """An open transaction with the records decided so far. It is the `DecisionView` for the next command."""

    log: RecordLog
    journal: Journal
    index: ItemIndex
    columns: Columns
    adjacency: Adjacency
    rights: Rights
    clock: Clock
    limits: Limits
    catalog: Catalog
    recorded_at: int
    next_dense: int
    next_row: int
    item_cache: VersionCache[ItemState]
    unique_keys: GroupKeys
    find_recent_records: Callable[[int], Sequence[Record]]
    """Returns the first records after a position if they are in memory, and otherwise none."""
    records: list[Record] = field(default_factory=list)
    batch: list[StoredRecord] = field(default_factory=list)
    byte_size: int = 0
    entropy: bytes = b""
    """Random bytes that were drawn, and are not used yet."""
    draw_bytes: int = _FIRST_DRAW_BYTES
    vectors: RecordedVectors = field(init=False)
    relation_changes: RelationChanges = field(default_factory=RelationChanges)
    """The changes of the first `compared_count` records. See `_find_relation_changes`."""
    compared_count: int = 0
    read_items: dict[str, ItemState] = field(default_factory=dict)
    """The items that were read since the last record, by id."""
    items_by_root: dict[int, ItemState] = field(default_factory=dict)
    """The same by root: each check of a decision reads its items again."""
    write_sets: dict[int, WriteSet] = field(default_factory=dict)
    """What records have changed, by their positions: all prepared decisions of the group are compared with them."""

    def __post_init__(self) -> None:
        self.vectors = RecordedVectors(self.columns)

    @property
    def position(self) -> int:
        return self.batch[-1].position if self.batch else self.journal.position

    @property
    def last_recorded_at(self) -> int:
        return self.batch[-1].recorded_at if self.batch else self.journal.last_recorded_at

    def generate_id(self, prefix: str) -> str:
        return generate_id(prefix, self.recorded_at, self._take_entropy(ULID_ENTROPY_BYTES))

    def _take_entropy(self, count: int) -> bytes:
        if len(self.entropy) < count:
            self.entropy, self.draw_bytes = self.clock.entropy(max(count, self.draw_bytes)), _LATER_DRAW_BYTES
        entropy, self.entropy = self.entropy[:count], self.entropy[count:]
        return entropy

    def item(self, id_: str) -> ItemState | None:
        if (item := self.read_items.get(id_)) is None and (item := self.index.item(id_)):
            self.read_items[id_] = item
        return item

    def item_by_root(self, root: int) -> ItemState:
        if root not in self.items_by_root:
            dense = self.index.newest_version(root)
            self.items_by_root[root] = self.index.items([dense])[dense]
        return self.items_by_root[root]

    def relation(self, id_: str) -> RelationState | None:
        return self.index.relation(id_)

    def root_by_key(self, scope: str, key: str) -> int:
        return self.index.root_by_key(scope, key)

    def items_named(self, query: NameQuery) -> list[ItemState]:
        return self.index.items_named(query)

    def stored_record(self, position: int) -> StoredRecord:
        """Return the stored record at a position, from this group or from the journal."""
        if position > self.journal.position:
            return next(stored_record for stored_record in self.batch if stored_record.position == position)
        return self.journal.read_records(position - 1, 1)[0]

    def record(self, position: int) -> Record:
        return require_intact(decode_record(self.stored_record(position)))

    def vector(self, item: ItemState) -> Vector | None:
        return self.vectors.find(item, self.stored_record)

    def content_positions(self, root: int) -> tuple[int, ...]:
        versions = self.recorded_versions(root)
        positions = {version.born for version in versions} | {v.died for v in versions if v.retired}
        return tuple(sorted(positions.union(self.vectors.added_positions(root, self.record))))

    def recorded_versions(self, root: int) -> list[ItemState]:
        return self.index.read_versions(root)

    def versions(self, dense_ids: Sequence[int]) -> Mapping[int, ItemState]:
        return self.index.items(dense_ids)

    def records_after(self, position: int) -> Iterator[Record]:
        while position < self.journal.position:
            records = self.find_recent_records(position) or [self.record(position + 1)]
            yield from records
            position = records[-1].position
        yield from (record for record in self.records if record.position > position)

    def are_current(self, versions: Sequence[int]) -> bool:
        numbers = np.array(versions, np.int64)
        if (self.columns.column("died")[numbers] != NEVER).any() or self.columns.column("erased")[numbers].any():
            return False
        # An erasure is alone in its group.
        events = (event for record in self.records for event in record.events)
        changed_roots = {event.root for event in events if isinstance(event, ItemRecorded | ItemRetired)}
        return changed_roots.isdisjoint(self.columns.column("root")[numbers].tolist())

    def stream_items(self, stream: int, last: int = 0) -> list[int]:
        columns = self.columns
        versions = columns.by_stream.find([stream], columns.count)[-last:]
        is_part = columns.are_of_kinds(versions, STREAM_KINDS)
        uncommitted = (
            event.root
            for record in self.records
            for event in record.events
            if isinstance(event, ItemRecorded) and event.kind in STREAM_KINDS and event.stream == stream
        )
        return sorted({*columns.column("root")[versions[is_part]].tolist(), *uncommitted})

    def ended_events(self, stream: int) -> list[int]:
        column, versions = self.columns.column, self.columns.by_stream.find([stream], self.columns.count)
        has_ended = (column("kind")[versions] == self.columns.codes.get("Event", -1)) & (
            column("died")[versions] != NEVER
        )
        return sorted(set(column("root")[versions[has_ended]].tolist()))

    def state_values(self, name: str) -> Mapping[int, float]:
        return self.columns.state.get(name, {})

    def current_neighbours(
        self, kind: str, root: int, direction: Literal["out", "in"] = "out"
    ) -> list[tuple[int, int]]:
        committed = self.adjacency.current_neighbours(kind, root, direction)
        return self._find_relation_changes().update_neighbours(committed, kind, root, direction)

    def relations_at(self, root: int) -> list[RelationState]:
        rows = set(self.adjacency.rows_at(np.array([root])).tolist())
        rows |= {event.row for event in self._find_relation_changes().recorded_at(root)}
        return [relation for relation in self.index.relations(sorted(rows)).values() if not relation.retired]

    def is_granted(self, version: ItemState, principal: Principal) -> bool:
        return version.dense in self.rights.find_access(principal, self.recorded_at, self.index).granted

    def is_withheld(self, answer: ItemState, principal: Principal) -> bool:
        return answer.root in self.rights.find_access(principal, self.recorded_at, self.index).withheld

    def find_responses(self, response: GrantResponse) -> set[int]:
        uncommitted = (event for record in self.records for event in record.events)
        return self.rights.grants.find_responses(response) | find_response_roots(uncommitted, response)

    def count_grants(self, owner: str) -> int:
        return self.rights.grants.count_in_force(owner, self.recorded_at)

    def _find_relation_changes(self) -> RelationChanges:
        """Return the relations that the records of this group changed. They are only collected for the few commands
        that need them."""
        for record in self.records[self.compared_count :]:
            for event in record.events:
                if isinstance(event, RelationRecorded | RelationRetired):
                    self.relation_changes.add(event)
        self.compared_count = len(self.records)
        return self.relation_changes

    def decide(self, request: CommandRequest) -> Decision | Refusal:
        request = self._resolve_principal(request)
        try:
            decision = self._decide_within_budget(request)
        except RefusedError as error:
            return error.refusal
        return self._check_constraints(request, decision)

    def _resolve_principal(self, request: CommandRequest) -> CommandRequest:
        principal = self.rights.resolve(request.principal, self.catalog)
        if principal.writes_as_staff:  # Its steps may connect a new node of a team, whose keys must be checked too.
            principal = replace(principal, is_service=True)
        return request if principal is request.principal else replace(request, principal=principal)

    def _check_constraints(self, request: CommandRequest, decision: Decision | Refusal) -> Decision | Refusal:
        if isinstance(decision, Refusal) or isinstance(request.command, CopyRecord):  # The home has checked a copy.
            return decision
        misplaced = check_placement(self, request.command, decision.events)
        # Before the home declares something, each partition is asked whether its own data fits.
        if misplaced and not any(isinstance(each, IndexDeclared | TypesDeclared) for each in decision.events):
            return misplaced
        if isinstance(request.command, EraseItem):  # It may rename an entity, and no constraint may prevent that.
            return decision
        keys = self.unique_keys
        refusal = check_types(self, keys, self.adjacency, request, decision)
        return refusal or check_uniqueness(self, keys, request, decision) or misplaced or decision

    def _decide_within_budget(self, request: CommandRequest) -> Decision | Refusal:
        """Raise `RefusedError` if the request would write too much. No size prevents an erasure, or a single undo."""
        if (budget := request.budget) is None or isinstance(request.command, EraseItem):
            return self._decide_events(request)
        budget.check(0)
        decision = self._decide_events(request)
        if isinstance(decision, Refusal):
            return decision
        byte_size = budget.measure_events(decision.events)
        if not isinstance(request.command, Undo):
            budget.check(byte_size)
        return replace(decision, byte_size=byte_size)

    def _decide_events(self, request: CommandRequest) -> Decision | Refusal:
        command = request.command
        if isinstance(command, ChangeTeam):
            # A partition's copy of the members may be behind.
            if self.catalog.partition != HOME:
                return refuse_misplaced(HOME)
            return change_team(self, command, request.principal, self.rights.teams.list_members(command.team))
        if not isinstance(command, EraseItem | Undo | RecordVectors | CopyRecord):
            self.read_items = self._read_link_targets(command)
            self._read_bulk_ends(request)
            return decide(self, request)
        data = self._create_stored_items()
        match command:
            case EraseItem():
                return decide_erasure(self, data, command, request)
            case Undo():
                return decide_undo(self, data, command, request.principal)
            case RecordVectors():
                return decide_vectors(self, data, command, self.position + 1)
            case CopyRecord():
                return decide_copy(self, data, command, self.position + 1)

    def _read_link_targets(self, command: Command) -> dict[str, ItemState]:
        """Read the items that the links of a command name, or that a statement has read, in one query. Return them by
        their ids. Retired ones are left out, and items that are named by a key."""
        links: Sequence[Link] = getattr(command, "links", ())
        ids = [link.target.id for link in links if link.target.id and not link.target.id.startswith("rel_")]
        ids += [id_ for id_ in command.read if not id_.startswith("rel_")] if isinstance(command, Curate) else []
        if len(ids) < 2:
            return {}
        versions = [dense for _, dense in self.index.find_numbers(ids).values()]
        return {item.id: item for item in self._read_newest(versions) if not item.retired}

    def _read_bulk_ends(self, request: CommandRequest) -> None:
        """Read the stored ends of a bulk write in one query, if a rule will look at each of them."""
        bulk = request.command.bulk if isinstance(request.command, Curate) else None
        if bulk and (
            self.catalog.types.nodes or self.catalog.partitions or is_restricted(self.catalog, request.principal)
        ):
            items = (*self.read_items.values(), *self._read_newest(bulk.read_versions))
            self.items_by_root.update((item.root, item) for item in items if not item.retired)

    def _read_newest(self, dense_ids: Sequence[int]) -> Iterable[ItemState]:
        """Return these versions, each the newest of its item, if they exist."""
        # An earlier record of the group may have ended them, and a damaged index may have any number.
        if self.batch or max(dense_ids, default=0) >= self.columns.count:
            return self.index.items(dense_ids).values()
        have_ended = self.columns.column("died")[dense_ids] != NEVER
        return self.item_cache.read(dense_ids, have_ended.tolist(), self.index.items)

    def write(self, request: CommandRequest, prepared: PreparedDecision | None = None) -> Receipt | Refusal | None:
        """Decide one command and add its record. Return None, and change nothing, if there is no room for it: decide it
        again in the next group. A command without effects writes no record, unless it has an idempotency key: then the
        record makes sure that a retry returns the same result."""
        previous = self.find_previous(request)
        if isinstance(previous, Refusal):
            return previous
        if previous is not None and previous.is_copy:  # The home knows whether all partitions have it.
            return refuse_misplaced(HOME)
        if previous is not None:
            return create_receipt(previous, repeated=True, skipped_events=find_skipped_events(self, request))
        key, digest = (b"", b"") if request.key is None else digest_request(request)
        if prepared:
            decision = prepared.confirm(self, self._find_writes_after(prepared.reads.position))
            decision = self._check_constraints(self._resolve_principal(request), decision)
        else:
            decision = self.decide(request)
        if isinstance(decision, Refusal):
            return decision
        if not decision.events and not key:
            unchanged_ids, skipped_events = tuple(dict.fromkeys(decision.ids)), decision.skipped_events
            return Receipt(self.position, self.last_recorded_at, decision.ids, False, unchanged_ids, skipped_events)
        actor, name, recorded_at = request.principal.id, type(request.command).__name__, self.recorded_at
        if isinstance(request.command, CopyRecord):  # The provenance of a copy is that of the original.
            original = request.command.record
            actor, name, recorded_at = original.actor, original.command, max(recorded_at, original.recorded_at)
            if original.key and not self.index.find_request(original.key):  # A user's retry comes here first.
                key, digest = original.key, original.request
        record = Record(self.position + 1, recorded_at, actor, name, decision.events, decision.ids, key, digest)
        stored_record = encode_record(
            record, self.batch[-1].hash if self.batch else self.journal.last_hash, self._take_entropy
        )
        if refusal := self.log.check_version(read_record_version(stored_record)):
            return refusal
        size = len(stored_record.header) + len(stored_record.frames)
        if size > self.log.record_bytes:
            return _record_too_large(size, self.log.record_bytes)
        if self.batch and self.byte_size + size > min(self.limits.group_bytes, self.log.batch_bytes):
            return None
        self.byte_size += size
        if request.budget:
            request.budget.spent += decision.byte_size
        self._add_record(record, stored_record)
        receipt = create_receipt(record, skipped_events=decision.skipped_events)
        return replace(receipt, retained=decision.retained) if decision.retained else receipt

    def _find_writes_after(self, start: int) -> Iterator[WriteSet]:
        for position in range(start + 1, self.position + 1):
            if position not in self.write_sets:
                writes = WriteSet()
                for event in self._recall_record(position).events:
                    writes.add(event, self)
                self.write_sets[position] = writes
            yield self.write_sets[position]

    def _recall_record(self, position: int) -> Record:
        """Return a record, if possible without decoding it."""
        if position > self.journal.position:
            return self.records[position - self.records[0].position]
        recent = self.find_recent_records(position - 1)
        return recent[0] if recent else self.record(position)

    def find_previous(self, request: CommandRequest) -> Record | Refusal | None:
        """Return the record of the same request, if it was already made with the same idempotency key."""
        return None if request.key is None else find_previous(self._create_stored_items(), request)

    def _create_stored_items(self) -> StoredItems:
        return StoredItems(self.index, self.adjacency, self.unique_keys.committed, self.catalog, self.record)

    def _add_record(self, record: Record, stored_record: StoredRecord) -> None:
        """Add the record of a decided command to the transaction and to this view."""
        apply_record(self.journal, self.index, record, stored_record)
        self.read_items, self.items_by_root = {}, {}
        self.records.append(record)
        self.batch.append(stored_record)
        if record.item_events:
            self.next_dense = record.item_events[-1].dense + 1
        if record.relation_events:
            self.next_row = record.relation_events[-1].row + 1
        for event in record.other_events:
            self.catalog = apply_declaration(self.catalog, event)
        self.recorded_at = record.recorded_at + 1


def _record_too_large(size: int, maximum: int) -> Refusal:
    message = f"this write needs a record of {size:,} bytes; the log of the cluster accepts {maximum:,}"
    return Refusal(Reason.LIMIT, (Problem("LIMIT_EXCEEDED", message, "", "send less at once"),))
