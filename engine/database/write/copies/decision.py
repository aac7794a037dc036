"""Decide the copy of a home's record in a partition: its events under this journal's numbers, and what follows from
them for the private items here."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from engine.database.journal.item_index import ItemIndex
from engine.database.write.copies.erasures import complete_erasure
from engine.database.write.decide.decision import Decision, DecisionView
from engine.database.write.decide.dependents import follow_sources
from engine.database.write.decide.entity_merge import move_private_relations
from engine.database.write.decide.staged_view import StagedView
from engine.database.write.erasure.stored_items import StoredItems
from engine.database.write.recorded_vectors import VECTOR_POSITION
from engine.database.write.undo import undo_private_changes
from engine.model.events import (
    DependentsFollowed,
    Event,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    LossAccepted,
    RecordCopied,
    RecordUndone,
    RelationRecorded,
    StateFolded,
    TenantPartitioned,
    VectorRecorded,
    VersionsErased,
)
from engine.model.home_records import COPIER, CopyRecord
from engine.model.partitions import Renumbering
from engine.model.tombstones import WITHHELD_STATE
from engine.runtime.refusals import RefusedError
from memql.catalog.kinds import FICTION_STATE, LINKED_STATE
from memql.errors import conflict

COPY_OUT_OF_ORDER, COPY_DIFFERS = "COPY_OUT_OF_ORDER", "COPY_DIFFERS"
COPIED_STATE = frozenset(
    {
        "access_count", "accessed_at", "cite_count", "helpful_count", "wrong_count", "activation", "activated_at",
        "rank", "community", "noise", "ignored_sentences", "consolidated", FICTION_STATE, LINKED_STATE, WITHHELD_STATE,
    }
)  # fmt: skip
"""The state values that reads use. The others are tombstones, and the progress of the home's workers."""


def decide_copy(view: DecisionView, data: StoredItems, command: CopyRecord, position: int) -> Decision:
    """Return the events of the record at `position`. Raise `RefusedError` unless the home's record is the next one."""
    if command.after != (copied := data.index.home_position()):
        message = f"this partition has the records of its home up to position {copied:,}"
        raise RefusedError(conflict(COPY_OUT_OF_ORDER, message, "", "send those after it"))
    events = _renumber_record(view, data.index, command, position)
    if command.record.erases_content:
        events = complete_erasure(view, data, events)
    result = StagedView(view, events)
    undo_private_changes(result, data, [event.position for event in events if isinstance(event, RecordUndone)])
    for old, new in _find_merged_entities(result, events):
        move_private_relations(result, result.item_by_root(old), result.item_by_root(new), COPIER)
    if sources := [root for event in events if isinstance(event, DependentsFollowed) for root in event.roots]:
        unlimited = StagedView(view)  # A refusal would hold up all later copies.
        unlimited.limits = view.limits.model_copy(update={"dependent_items": view.next_dense})
        result.add_events(follow_sources(unlimited, result.events, sources, COPIER))
    return Decision((*result.events, RecordCopied(command.record.position)), command.record.ids)


def renumber_event(event: Event, numbers: Renumbering) -> Event:
    """Return an event of the home with a partition's numbers. It loses the state values that aren't copied."""
    if not isinstance(event, StateFolded):
        return numbers.apply(event)

    def renumber(values: Mapping[str, Sequence[tuple[int, float]]]) -> dict[str, tuple[tuple[int, float], ...]]:
        converters = {"consolidated": numbers.version, "community": numbers.version, LINKED_STATE: numbers.position}
        return {
            name: tuple(
                (own_root, float(converters[name](int(value))) if name in converters else value)
                for root, value in pairs
                if (own_root := numbers.version(root))
            )
            for name, pairs in values.items()
            if name in COPIED_STATE
        }

    return StateFolded(renumber(event.set), renumber(event.add))


def _renumber_record(view: DecisionView, index: ItemIndex, command: CopyRecord, position: int) -> list[Event]:
    events = [event for event in command.record.events if _is_copied(event, command)]
    new_versions = (event.dense for event in events if isinstance(event, ItemRecorded))
    new_rows = (event.row for event in events if isinstance(event, RelationRecorded))
    versions = _find_numbers(index, command.versions, {it: n for n, it in enumerate(new_versions, view.next_dense)})
    rows = _find_numbers(index, command.rows, {it: n for n, it in enumerate(new_rows, view.next_row)})
    numbers = Renumbering(lambda it: versions.get(it, 0), lambda it: rows.get(it, 0), index.position_of_copy)
    events = [renumber_event(event, numbers) for event in events]
    # The chain of an item's added vectors is that of this journal.
    last_vectors = view.state_values(VECTOR_POSITION)
    events = [
        replace(event, previous=int(last_vectors.get(event.root, 0))) if isinstance(event, VectorRecorded) else event
        for event in events
    ]
    if added := tuple((event.root, float(position)) for event in events if isinstance(event, VectorRecorded)):
        events.append(StateFolded({VECTOR_POSITION: added}, {}))
    return [event for event in events if not isinstance(event, StateFolded) or event.set or event.add]


def _is_copied(event: Event, command: CopyRecord) -> bool:
    if isinstance(event, ItemRecorded | ItemRetired | ItemErased | VersionsErased | VectorRecorded):
        return event.root in command.versions
    return not isinstance(event, TenantPartitioned | LossAccepted)


def _find_numbers(index: ItemIndex, names: Mapping[int, tuple[str, int]], new: Mapping[int, int]) -> dict[int, int]:
    """Return this journal's number for each of the home's. `new` has those that the record itself adds."""
    numbers = dict(new)
    for number, (id_, version) in names.items():
        own_number = index.find_version(id_, version)
        if bool(own_number) == (number in new):
            message = f"this partition's copy of `{id_}` differs from that of its home"
            raise RefusedError(conflict(COPY_DIFFERS, message, "", "restore the whole tenant from one backup"))
        numbers.setdefault(number, own_number)
    return numbers


def _find_merged_entities(view: DecisionView, events: Sequence[Event]) -> Iterator[tuple[int, int]]:
    """Yield the root of each entity that the events replace, with that of its successor."""
    for event in events:
        ends = (event.root, event.by) if isinstance(event, ItemRecorded | ItemRetired) and event.by else None
        if ends and all(view.item_by_root(root).kind == "Entity" for root in ends):
            yield ends
