"""Decide a command that undoes records: give the items and relations that they changed their versions from before.

The result is a new record, so that reads as of earlier positions stay as they are. What the records created is retired,
and what they retired gets a new version. The command is refused if anything else has changed it since, or uses it.
A change that was undone doesn't count, so records can be undone one by one, from the last to the first.
The sections of a document end as they do with a new version: what was derived from them follows.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence, Set
from contextlib import suppress
from dataclasses import dataclass, replace

import numpy as np
import orjson

from engine.database.journal.provenance import VersionState
from engine.database.write.change_history import ChangeHistory, has_same_content
from engine.database.write.decide import facts, tasks
from engine.database.write.decide.access import check_access
from engine.database.write.decide.cycles import check_cycle
from engine.database.write.decide.decision import Decision, DecisionView, create_version, neighbours
from engine.database.write.decide.dependents import follow_sources
from engine.database.write.decide.external_keys import check_restored_keys
from engine.database.write.decide.items import check_reason
from engine.database.write.decide.staged_view import StagedView
from engine.database.write.decide.validation import MAX_PROBLEMS
from engine.database.write.deleted_nodes import find_deleted_nodes, find_detached_relations, is_replaced
from engine.database.write.erasure.stored_items import StoredItems
from engine.limits import Limits
from engine.model.commands import FoldState, RecordVectors, Undo
from engine.model.documents import is_versioned, read_document_details
from engine.model.events import (
    FOLLOWED_SOURCE,
    Event,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    LossAccepted,
    RecordUndone,
    RelationRecorded,
    RelationRetired,
    RelationsErased,
    TypesDeclared,
    VersionsErased,
)
from engine.model.home_records import CheckHomeUndo
from engine.model.pleas import PLEAS_ID, read_erased_ids
from engine.model.principal import CONSOLIDATION_ID, INTERNAL_PREFIX, Principal
from engine.model.record_format import Record
from engine.model.state import NEVER, ItemState, RelationState
from engine.model.tracked_items import is_tracked, read_first_memory
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import ANSWERED_FROM, CITED_WITH, RULE_KIND, RUN_KIND
from memql.catalog.type_constraints import NO_TYPES
from memql.errors import Problem, Reason, Refusal, conflict, forbidden, invalid, not_found, unavailable
from memql.types.plain_nodes import PLAIN_KIND

_ChangeEvent = ItemRecorded | ItemRetired | RelationRecorded | RelationRetired
_Removal = ItemErased | VersionsErased | RelationsErased | LossAccepted

_COMPUTED_RELATIONS = ("FOLLOWS", "SIMILAR_TO", "RETRIEVED_WITH")
"""Relations that consolidation computes. They don't keep an item from being undone."""
_WITHOUT_CHANGES = (FoldState, RecordVectors)
"""Commands whose records change no item or relation, and can be large."""


@dataclass(frozen=True, slots=True)
class _Change:
    """What the undone records did to one item or relation. `before` is the version that the first of them ended, at the
    position `start`; None if there was none. `event` is the last one about it, at the position `end`, and `current` the
    newest version now."""

    before: VersionState | None
    start: int
    event: _ChangeEvent
    end: int
    current: VersionState

    @property
    def is_undone(self) -> bool:
        """Whether nothing is left to undo: what the records created was retired since."""
        return self.before is None and self.current.retired


@dataclass(frozen=True, slots=True)
class _Interval:
    """The time from the end of a change until the position `end`, in which nobody else may have changed the item or
    relation. `version` is its last one before that position."""

    change: _Change
    version: VersionState
    end: int

    @property
    def last_position(self) -> int:
        """The position of the last change before the end."""
        return self.version.died if self.version.died < self.end else self.version.born


def decide_undo(view: DecisionView, data: StoredItems, command: Undo, principal: Principal) -> Decision:
    """Decide a command on the committed data. Raise `RefusedError` if it is refused."""
    if isinstance(command, CheckHomeUndo):
        return _check_home_undo(view, data, command, principal)
    check_reason(view, command.reason)
    if command.item_ids is not None:
        return _undo_deletions(view, data, command, principal)
    records = _select_records(view, data, command, principal)
    if len(records) == 1 and principal.admin and _find_types(records[0]):
        return _undo_types(data, records[0].position)
    changes = _read_changes(data, records)
    _check_access(view, changes, command.position or 0, principal)
    remaining_changes = {id_: change for id_, change in changes.items() if not change.is_undone}
    problems = [
        *_later_changes(data, remaining_changes.values()).values(),
        *_later_uses(view, data, remaining_changes, principal),
    ]
    if problems:
        raise RefusedError(Refusal(Reason.CONFLICT, tuple(problems[:MAX_PROBLEMS])))
    if not remaining_changes:
        return Decision(())
    result = StagedView(view)
    for change in remaining_changes.values():
        result.add_events([_restore(result, change, command.reason or "")])
    sections = [it.current.root for it in remaining_changes.values() if it.before is None and _is_section(it.current)]
    if sections:
        result.add_events(follow_sources(view, result.events, sections, principal))
    for change in remaining_changes.values():
        result.add_events(list(_retire_tracked(result, data, change)))
    _check_result(view, result, remaining_changes, principal)
    ids = tuple(event.id for event in result.events if isinstance(event, _ChangeEvent))
    return Decision((*result.events, *(RecordUndone(record.position) for record in records)), ids)


def _undo_deletions(view: DecisionView, data: StoredItems, command: Undo, principal: Principal) -> Decision:
    """Restore deleted nodes with their relations. What else their records did stays as it is."""
    if (command.position, command.through, command.run) != (None, None, None):
        message = "this names both nodes and records"
        raise RefusedError(invalid("BAD_SELECTION", message, "itemIds", "give `itemIds` alone"))
    result = StagedView(view)
    changes: dict[str, _Change] = {}

    def restore(state: VersionState, deletion: _ChangeEvent) -> None:
        changes[state.id] = _Change(state, state.died, deletion, state.died, state)
        result.add_events([_restore(result, changes[state.id], command.reason or "")])

    nodes = find_deleted_nodes(view, data, command.item_ids or (), principal)
    for node in nodes:
        restore(node, ItemRetired(node.id, node.root, node.dense, 0, ""))
    for relation in find_detached_relations(result, data, nodes, principal):
        if not is_replaced(result, relation, principal):
            restore(relation, RelationRetired(relation.id, relation.root, relation.row, ""))

    _check_result(view, result, changes, principal)
    return Decision(tuple(result.events), tuple(changes))


def _check_home_undo(view: DecisionView, data: StoredItems, command: CheckHomeUndo, principal: Principal) -> Decision:
    """Refuse if private items use what the copies of the records have created. Return the types that would hold."""
    if max(command.home_positions) > data.index.home_position():
        message = "a partition doesn't have the records to undo yet"
        raise RefusedError(unavailable("PARTITION_UNAVAILABLE", message, "retry in a moment", is_temporary=True))
    copies = [data.record(data.index.position_of_copy(position)) for position in command.home_positions]
    if len(copies) == 1 and _find_types(copies[0]):
        return _undo_types(data, copies[0].position)

    shared_records = [
        replace(copy, events=tuple(event for event in copy.events if not _is_private(data, event))) for copy in copies
    ]
    changes = {id_: change for id_, change in _read_changes(data, shared_records).items() if not change.is_undone}
    # What has followed from the copies for private items is undone with them.
    followed_ids = {event.id for copy in copies for event in copy.events if isinstance(event, RelationRecorded)}
    problems = [
        replace(problem, hint=f"in partition {view.catalog.partition}, {problem.hint}")
        for problem in _later_uses(view, data, changes, principal, followed_ids)
    ]
    if problems:
        raise RefusedError(Refusal(Reason.CONFLICT, tuple(problems[:MAX_PROBLEMS])))
    return Decision(())


def _is_private(data: StoredItems, event: Event) -> bool:
    if isinstance(event, RelationRecorded | RelationRetired):
        ends = [data.relation_column(name)[event.row] for name in ("source", "target")]
        return not data.columns.are_copies(np.array(ends)).all()
    return isinstance(event, ItemRecorded | ItemRetired) and not data.columns.are_copies(np.array([event.root]))[0]


def undo_private_changes(result: StagedView, data: StoredItems, positions: Sequence[int]) -> None:
    """Add the events that take back what followed for a partition's own items from the copies at some positions, which
    the home has undone. What has changed since stays as it is."""
    records = [
        replace(copy, events=tuple(event for event in copy.events if _is_private(data, event)))
        for copy in map(data.record, positions)
    ]
    with suppress(RefusedError):  # A user has changed one of them in between.
        changes = [change for change in _read_changes(data, records).values() if not change.is_undone]
        problems = _later_changes(data, changes)
        for change in changes:
            if change.current.id not in problems:
                result.add_events([_restore(result, change, "")])


def _find_types(record: Record) -> TypesDeclared | None:
    return next((event for event in record.events if isinstance(event, TypesDeclared)), None)


def _undo_types(data: StoredItems, position: int) -> Decision:
    """Declare the types again that the tenant had before a record. The data must fit them, as for any declaration."""
    declarations = {
        each: types for each in data.index.declaration_positions() if (types := _find_types(data.record(each)))
    }
    if declarations[last := max(declarations)] != declarations[position]:
        message = f"the types have changed since, at position {last}"
        raise RefusedError(conflict("CHANGED", message, "position", f"undo position {last} first"))
    previous = max((each for each in declarations if each < position), default=0)
    return Decision((declarations.get(previous, TypesDeclared("", NO_TYPES)), RecordUndone(position)))


def _read_changes(data: StoredItems, records: Sequence[Record]) -> dict[str, _Change]:
    """Return the changes of the records by the id of the item or relation. Refuse a record that removed content, and an
    item that other records have changed in between."""
    changes: dict[str, _Change] = {}
    intervals: list[_Interval] = []
    for record in records:
        ended_items, newest_items = _read_items(data, record)
        for event in record.events:
            previous: VersionState | None
            current: VersionState | None
            match event:
                case ItemRecorded() | ItemRetired():
                    dense = event.previous if isinstance(event, ItemRecorded) else event.dense
                    previous, current = ended_items.get(dense), newest_items.get(event.root)
                case RelationRecorded() | RelationRetired():
                    row = event.previous if isinstance(event, RelationRecorded) else event.row
                    previous, current = data.index.relations([row]).get(row), data.index.relation(event.id)
                case ItemErased() | VersionsErased() | RelationsErased() | LossAccepted():
                    message = f"the record at position {record.position} removed content permanently"
                    hint = "restore it from a backup from before"
                    raise RefusedError(conflict("ERASED", message, "position", hint))
                case _:
                    continue
            assert current, "what a record changed is in the index"
            earlier_change = changes.get(event.id)
            is_plea = isinstance(current, ItemState) and read_erased_ids(current)
            if earlier_change and earlier_change.end < record.position and not is_plea:
                assert previous, "an earlier record changed it"
                intervals.append(_Interval(earlier_change, previous, record.position))
            # A previous version that ended before this record was retired: the record restored it.
            before = previous if previous and previous.died == record.position else None
            changes[event.id] = _Change(
                earlier_change.before if earlier_change else before,
                earlier_change.start if earlier_change else record.position, event, record.position, current,
            )  # fmt: skip

    if problems := list(_changes_between(data, intervals)):
        raise RefusedError(Refusal(Reason.CONFLICT, tuple(problems[:MAX_PROBLEMS])))
    return changes


def _read_items(data: StoredItems, record: Record) -> tuple[dict[int, ItemState], dict[int, ItemState]]:
    """Return the versions that a record ended by dense id, and the newest versions of its items by root."""
    events = [event for event in record.events if isinstance(event, ItemRecorded | ItemRetired)]
    ended = data.index.items(each.previous if isinstance(each, ItemRecorded) else each.dense for each in events)
    return ended, data.items(each.root for each in events)


def _changes_between(data: StoredItems, intervals: Sequence[_Interval]) -> Iterator[Problem]:
    """Yield a problem for each item or relation that others have changed between two of the undone records."""
    for id_, position in _find_conflicts(data, intervals):
        message = f"`{id_}` was also changed by somebody else, at position {position}"
        yield Problem("CHANGED", message, "position", f"undo the records after position {position} first")


def _check_access(view: DecisionView, changes: Mapping[str, _Change], position: int, principal: Principal) -> None:
    """Refuse records that changed anything that the principal may not see. If it sees nothing of it, they are
    unknown."""

    def is_visible(change: _Change) -> bool:
        state = change.current
        items = [state] if isinstance(state, ItemState) else map(view.item_by_root, (state.source, state.target))
        return all(principal.can_read(item) for item in items)

    visible_count = sum(map(is_visible, changes.values()))
    if not visible_count and not principal.admin:
        raise RefusedError(_unknown_record(position))
    if not changes:
        message = "this record changed no item or relation, and only their changes can be undone"
        raise RefusedError(conflict("NOTHING_TO_UNDO", message, "position", "see the audit log"))
    if visible_count < len(changes):
        message = "this record also changed items that you may not see"
        raise RefusedError(forbidden("FORBIDDEN", message, "position", "ask an administrator to undo it"))
    if not principal.admin and any(change.current.kind == RULE_KIND for change in changes.values()):
        message = "only administrators can undo changes of retention rules"
        raise RefusedError(forbidden("FORBIDDEN", message, "position", "correct the rule instead"))


# What happened since


def _later_changes(data: StoredItems, changes: Collection[_Change]) -> dict[str, Problem]:
    """Return a problem for each item or relation that has changed since the records, or whose content is gone, by its
    id."""
    problems = {}
    intervals = []
    for change in changes:
        current = change.current
        if any(isinstance(state, ItemState) and state.erased for state in (change.before, current)):
            message = f"the content of `{current.id}` was erased since"
            problems[current.id] = Problem("ERASED", message, "position", "it is gone")
            continue
        if change.before is None and isinstance(current, ItemState) and read_erased_ids(current):
            continue  # Who has rejected the erasure may still want the messages back.
        intervals.append(_Interval(change, current, NEVER))

    for id_, position in _find_conflicts(data, intervals):
        message = f"`{id_}` has changed since, at position {position}"
        problems[id_] = Problem("CHANGED", message, "position", f"undo position {position} first")
    return problems


def _find_conflicts(data: StoredItems, intervals: Sequence[_Interval]) -> Iterator[tuple[str, int]]:
    """Yield the id and the position of the last change in each interval that has any, unless all were undone."""
    changed_intervals = [interval for interval in intervals if interval.last_position != interval.change.end]
    if not changed_intervals:
        return

    history = ChangeHistory(data, [interval.version for interval in changed_intervals])
    for interval in changed_intervals:
        change = interval.change
        position = history.find_lasting_change(interval.version, change.end, interval.end)
        if position > change.end:
            yield change.current.id, position
        elif position < change.end or not _is_restored(data, interval):
            yield change.current.id, interval.last_position


def _is_restored(data: StoredItems, interval: _Interval) -> bool:
    """Return whether an item or relation ends an interval as it began it. That all changes were undone doesn't prove
    it: an erasure empties versions, and an undo also changes what depends on the restored items."""
    event = interval.change.event
    was_retired = isinstance(event, ItemRetired | RelationRetired)
    is_retired = interval.version.died < interval.end

    number = _number_of(event)
    read_states = data.index.items if isinstance(interval.version, ItemState) else data.index.relations
    first_version = read_states([number]).get(number)
    return was_retired == is_retired and first_version is not None and has_same_content(first_version, interval.version)


def _number_of(event: _ChangeEvent) -> int:
    """Return the dense id of an event's version of an item, or the row of that of a relation."""
    return event.dense if isinstance(event, ItemRecorded | ItemRetired) else event.row


def _later_uses(
    view: DecisionView,
    data: StoredItems,
    changes: Mapping[str, _Change],
    principal: Principal,
    ignored_ids: Set[str] = frozenset(),
) -> Iterator[Problem]:
    """Yield a problem for each relation that others have added to an item that the records created."""
    created_items = {
        change.current.root: change
        for change in changes.values()
        if change.before is None and isinstance(change.current, ItemState)
    }
    if not created_items:
        return
    relations = data.index.relations(data.current_relation_rows(created_items).tolist())
    positions = np.unique([relation.born for relation in relations.values()])
    written_by_others = set(data.positions_of_others(positions, CONSOLIDATION_ID))
    for relation in relations.values():
        if relation.id in ignored_ids:
            continue
        is_created_end = relation.target in created_items
        root, other_root = (relation.target, relation.source)[:: 1 if is_created_end else -1]
        other = view.item_by_root(other_root)
        has_ended = other.retired or relation.valid_to <= view.recorded_at
        is_older = relation.born < created_items[root].start  # The records restored the item, which had it before.
        if relation.id in changes or is_older or relation.kind in _COMPUTED_RELATIONS or has_ended:
            continue
        is_automatic = relation.born not in written_by_others or relation.kind in (ANSWERED_FROM, CITED_WITH)
        if is_automatic and _is_document(created_items[root].current):
            continue
        is_to_node = view.catalog.is_own_kind(view.item_by_root(relation.target).kind)
        if is_automatic and relation.kind in ("MENTIONS", "SAME_AS") and is_to_node:
            continue
        name = f"`{other.id}`" if principal.can_read(other) else "an item that you may not see"
        message = f"`{created_items[root].current.id}` has been related to {name} since, by {relation.kind}"
        yield Problem("IN_USE", message, "position", f"undo position {relation.born} first, or forget the relation")


def _is_section(state: VersionState) -> bool:
    return isinstance(state, ItemState) and is_versioned(state)


def _is_document(state: VersionState) -> bool:
    """Return whether an item is a document, or a section of one."""
    return isinstance(state, ItemState) and (is_versioned(state) or bool(read_document_details(state)))


# The new record


def _restore(view: StagedView, change: _Change, reason: str) -> Event:
    """Return the event that gives an item or relation its earlier version, or that retires what did not exist."""
    before, current = change.before, change.current
    if isinstance(current, ItemState):
        if before is None:
            return ItemRetired(current.id, current.root, current.dense, 0, reason)
        assert isinstance(before, ItemState)
        return create_version(
            view, current, view.vector(before), valid_from=before.valid_from, valid_to=before.valid_to,
            labels=before.labels, properties=before.properties, reason=reason,
        )  # fmt: skip
    if before is None:
        return RelationRetired(current.id, current.root, current.row, reason)
    assert isinstance(before, RelationState)
    return RelationRecorded(
        current.id, current.root, view.next_row, current.version + 1, current.row, current.kind, current.source,
        current.target, before.weight, before.valid_from, before.valid_to, read_version=before.read_version,
        properties=before.properties, reason=reason,
    )  # fmt: skip


def _retire_tracked(view: StagedView, data: StoredItems, change: _Change) -> Iterator[ItemRetired]:
    """Retire what consolidation has tracked from the words of a memory that the undo takes back. It would do so itself
    a moment later, but then no preview would show it, and to undo the undo would not bring it back."""
    before, memory = change.before, change.current
    if not (isinstance(before, ItemState) and memory.kind == "Memory" and not memory.retired):
        return
    if before.properties.get("text") == memory.properties.get("text"):
        return
    for root in dict.fromkeys(neighbours(view, "DERIVED_FROM", memory.root, "in")):
        item = view.item_by_root(root)
        if is_tracked(item) and not item.retired and read_first_memory(item) == memory.id:
            positions = np.array([version.born for version in data.index.read_versions(root)])
            if positions[0] > change.start and not any(data.positions_of_others(positions, CONSOLIDATION_ID)):
                yield ItemRetired(item.id, item.root, item.dense, 0, FOLLOWED_SOURCE)


def _check_result(view: DecisionView, result: StagedView, changes: Mapping[str, _Change], principal: Principal) -> None:
    """Refuse a result that breaks a rule because of what was written since: contradictory facts, relations to retired
    items or in a cycle, keys that others have taken, and tasks that are done before what they depend on."""
    for event in result.events:
        if isinstance(event, ItemRecorded) and event.kind == "Fact":
            facts.check_contradictions(result, event)
        elif isinstance(event, RelationRecorded):
            source, target = result.item_by_root(event.source), result.item_by_root(event.target)
            kind = view.catalog.relation(event.kind, is_plain=PLAIN_KIND in (source.kind, target.kind))
            forgotten_ends = [end for end in (source, target) if end.retired and end.died > changes[event.id].start]
            if forgotten_ends and not (kind and kind.lasting):
                end = forgotten_ends[0]
                message = f"`{end.id}`, an end of `{event.id}`, was forgotten since"
                raise RefusedError(conflict("RETIRED", message, "position", f"undo position {end.died} first"))
            if kind and kind.acyclic:
                check_cycle(result, event.kind, source, target)
    check_restored_keys(view, result.events, "position")
    check_access(view, result.events, principal)
    tasks.check_work(view, result.events, principal)


# The records to undo


def _select_records(view: DecisionView, data: StoredItems, command: Undo, principal: Principal) -> Sequence[Record]:
    """Return the records to undo, in their order: one, several of the same principal, those of a plea to forget, or a
    run of consolidation. Raise `RefusedError` if there are none, or too many."""
    if (command.position is None) == (command.run is None) or (command.run and command.through is not None):
        hint = "give a `position`, perhaps with `through`, or a `run`"
        raise RefusedError(invalid("BAD_SELECTION", "this doesn't say which records to undo", "position", hint))
    if command.run is not None:
        first, last = _find_run(data, command.run, principal)
        return _read_records_of(data, CONSOLIDATION_ID, first, last, view.limits, _list_node_mentions(view, data))
    position = command.position or 0
    record = data.record(position) if 0 < position <= data.columns.position else None
    if record is None or record.position != position:
        raise RefusedError(_unknown_record(position))
    if command.through is None:
        return _read_records_of_plea(data, record) if record.actor == PLEAS_ID else [record]
    if command.through < position:
        message = f"`through` is {command.through}, and `position` is {position}"
        raise RefusedError(invalid("BAD_SELECTION", message, "through", "give the first position in `position`"))
    return _read_range(data, record, command.through, view.limits)


def _read_range(data: StoredItems, first: Record, last: int, limits: Limits) -> list[Record]:
    """Return the records of one principal from `first` to the position `last`.

    Whoever undoes all since some position can't know who has written next, and often the server has noted its progress.
    So a record without changes decides the principal only if that is a caller who has changes in the range.
    """
    is_decisive = _has_changes(first) or not first.actor.startswith(INTERNAL_PREFIX)
    records = _read_records_of(data, first.actor, first.position, last, limits) if is_decisive else []
    is_declaration = len(records) == 1 and _find_types(records[0])
    if is_declaration or any(map(_has_changes, records)):
        return records

    start = _find_first_change(data, first.position, last, limits) or first
    return _read_records_of(data, start.actor, start.position, last, limits)


def _has_changes(record: Record) -> bool:
    return any(isinstance(event, _ChangeEvent | _Removal) for event in record.events)


def _find_first_change(data: StoredItems, first: int, last: int, limits: Limits) -> Record | None:
    """Return the first record between two positions in which a caller has changed an item or relation here."""
    query = "SELECT position FROM records WHERE position BETWEEN ? AND ? AND NOT instr(header, ?) ORDER BY 1 LIMIT ?"
    parameters = (first, last, f'"actor":"{INTERNAL_PREFIX}'.encode(), limits.undone_records)
    records = (data.record(position) for (position,) in data.index.db.execute(query, parameters).fetchall())
    return next((record for record in records if _has_changes(record) and not record.is_copy), None)


def _unknown_record(position: int) -> Refusal:
    return not_found("record", str(position), "position")


def _read_records_of_plea(data: StoredItems, record: Record) -> list[Record]:
    """Return all records that have hidden something for the same plea. Each has a version of its proposal."""
    roots = (each.root for each in record.events if isinstance(each, ItemRecorded) and each.kind == "Proposal")
    records = (data.record(version.born) for root in roots for version in data.index.read_versions(root))
    return [each for each in records if each.actor == PLEAS_ID] or [record]


def _find_run(data: StoredItems, id_: str, principal: Principal) -> tuple[int, int]:
    """Return the first and the last position that a run of consolidation covers."""
    run = data.index.item(id_)
    if run is None or run.kind != RUN_KIND or not principal.can_read(run):
        raise RefusedError(not_found("run", id_[:80], "run"))
    columns = data.columns
    is_run = columns.column("kind") == columns.codes[RUN_KIND]
    starts = columns.column("born")[is_run & (columns.column("version") == 1)]
    next_start = int(np.min(starts[starts > data.position_of(run.root)], initial=columns.position + 1))
    return data.position_of(run.root) + 1, next_start - 1


def _list_node_mentions(view: DecisionView, data: StoredItems) -> set[int]:
    """Return the positions at which links to the tenant's own nodes were added or retired. They belong to no run:
    they follow the names of nodes, and most are those of other runs' memories."""
    column = data.relation_column
    rows = np.flatnonzero(
        np.isin(column("kind"), [data.columns.codes.get(kind, -1) for kind in ("MENTIONS", "SAME_AS")])
    )
    rows = rows[data.columns.are_of_kinds(column("target")[rows], view.catalog.list_own_kinds())]
    return {*column("born")[rows].tolist(), *column("died")[rows].tolist()}


def _read_records_of(
    data: StoredItems, actor: str, first: int, last: int, limits: Limits, excluded: Set[int] = frozenset()
) -> list[Record]:
    """Return the records that `actor` wrote from the position `first` to `last`, without those that change no items."""
    conditions = " AND instr(header, ?) = 0" * len(_WITHOUT_CHANGES)
    query = f"SELECT position FROM records WHERE position BETWEEN ? AND ? AND instr(header, ?) > 0{conditions}"
    excluded_commands = [f'"command":"{command.__name__}"'.encode() for command in _WITHOUT_CHANGES]
    parameters = (first, last, b'"actor":' + orjson.dumps(actor), *excluded_commands)
    positions = sorted({position for (position,) in data.index.db.execute(query, parameters)} - excluded)
    if len(positions) > limits.undone_records:
        message = f"{len(positions):,} records are more than `undone_records` allows ({limits.undone_records:,})"
        hint = f"undo the last ones first, from position {positions[-limits.undone_records]} through {positions[-1]}"
        raise RefusedError(Refusal(Reason.LIMIT, (Problem("LIMIT_EXCEEDED", message, "through", hint),)))
    return [data.record(position) for position in positions]
