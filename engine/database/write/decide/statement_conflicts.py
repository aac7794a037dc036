"""Find out whether the records since a statement's read have changed what it has read.

If none has, the statement would read the same now, so its record may follow them as if it had run alone: statements are
serializable in the order of the journal. A conflict may be reported where there is none, but never the reverse. What
the statement can't see doesn't conflict.
"""

from collections.abc import Iterator, Sequence

from engine.database.projections.columns.key_index import read_key
from engine.database.write.decide.decision import DecisionView
from engine.model.events import (
    ItemErased,
    ItemRecorded,
    ItemRetired,
    LossAccepted,
    MembersChanged,
    RecordUndone,
    RelationRecorded,
    RelationRetired,
    RelationsErased,
    TenantConfigured,
    TypesDeclared,
    VersionsErased,
)
from engine.model.principal import Principal
from engine.model.record_format import Record
from engine.model.state import ItemState, RelationState, create_item_state
from engine.model.statement_reads import NodeLookup, NumberSet, StatementReads, Step, StepReads, pair_root

_GENERAL_CHANGES = (
    ItemErased,
    VersionsErased,
    RelationsErased,
    LossAccepted,
    TypesDeclared,
    MembersChanged,
    TenantConfigured,
)
"""These are rare, and conflict with any read: they remove what a comparison needs, or change who sees what."""


def has_conflict(view: DecisionView, reads: StatementReads, since: int, principal: Principal) -> bool:
    """Return whether a record after the position `since` may have changed the result of these reads."""
    if reads.is_empty:
        return False
    check = _ConflictCheck(view, reads, principal)
    return any(map(check.is_changed_by, view.records_after(since)))


class _ConflictCheck:
    def __init__(self, view: DecisionView, reads: StatementReads, principal: Principal) -> None:
        self._view = view
        self._reads = reads
        self._principal = principal

    def is_changed_by(self, record: Record) -> bool:
        if any(isinstance(event, _GENERAL_CHANGES) for event in record.other_events):
            return True
        return self._has_read_items(record) or any(map(self._has_read_relation, self._list_relations(record)))

    def _can_read(self, item: ItemState) -> bool:
        is_own_kind = self._view.catalog.is_own_kind(item.kind)
        return self._principal.can_read(item) or (self._reads.is_across_users and is_own_kind)

    # Items

    def _has_read_items(self, record: Record) -> bool:
        """Return whether a version that the record adds or ends was read, or would be now."""
        ended = [event.previous for event in record.item_events if event.previous]
        ended += [event.dense for event in record.other_events if isinstance(event, ItemRetired)]
        previous_versions = self._view.versions(ended) if ended else {}
        if any(map(self._has_read_item, previous_versions.values())):
            return True

        is_undo = any(isinstance(event, RecordUndone) for event in record.other_events)
        for event in record.item_events:
            if self._may_have_read(event) and self._has_read_item(_create_state(event, record)):
                return True
            # A node that was out of sight brings its relations along, for which the record has no events.
            previous = previous_versions.get(event.previous)
            may_appear = previous is not None and (is_undo or _changes_visibility(previous, event))
            if (
                may_appear
                and self._reads.steps
                and any(map(self._has_read_relation, self._view.relations_at(event.root)))
            ):
                return True
        return False

    def _may_have_read(self, event: ItemRecorded) -> bool:
        """Rule out most new nodes of a load without building their states."""
        return event.version > 1 or any(lookup.includes(event.kind, event.labels) for lookup in self._reads.lookups)

    def _has_read_item(self, item: ItemState) -> bool:
        reads = self._reads
        if not self._can_read(item):
            return False
        if any(_is_found(item, lookup, key_hashes) for lookup, key_hashes in reads.lookups.items()):
            return True

        if item.root >= reads.first_draft_root:
            return False
        steps = reads.steps.items()
        return item.root in reads.items or any(
            item.root in taken.ends and _is_found(item, step.end, taken.end_keys) for step, taken in steps
        )

    # Relations

    def _list_relations(self, record: Record) -> Iterator[RelationRecorded | RelationState]:
        if not self._reads.steps:
            return
        yield from record.relation_events
        for event in record.other_events:
            if isinstance(event, RelationRetired) and (relation := self._view.relation(event.id)):
                yield relation

    def _has_read_relation(self, relation: RelationRecorded | RelationState) -> bool:
        for step, taken in self._reads.steps.items():
            if step.kinds is not None and relation.kind not in step.kinds:
                continue
            if any(self._has_taken(step, taken, origin, end) for origin, end in _orient(relation, step)):
                return True
        return False

    def _has_taken(self, step: Step, taken: StepReads, origin: int, end: int) -> bool:
        """Return whether the step would have led from the origin to this end, and kept it."""
        was_started = origin < self._reads.first_draft_root and (
            origin in taken.origins or (end < self._reads.first_draft_root and pair_root(origin, end) in taken.pairs)
        )
        if not (was_started or taken.has_all_origins):
            return False

        # If the end has fitted only before, its own change is the conflict.
        origin_node, end_node = map(self._view.item_by_root, (origin, end))
        is_visible = self._can_read(origin_node) and self._can_read(end_node)
        return is_visible and _is_found(end_node, step.end, taken.end_keys)


def _create_state(event: ItemRecorded, record: Record) -> ItemState:
    return create_item_state(event, record.position, record.recorded_at)


def _is_found(item: ItemState, lookup: NodeLookup, key_hashes: NumberSet) -> bool:
    if not lookup.includes(item.kind, item.labels):
        return False
    return not lookup.names or hash(read_key(item, lookup.names)) in key_hashes


def _changes_visibility(previous: ItemState, event: ItemRecorded) -> bool:
    """The rules of types give access by labels."""
    return (previous.valid_from, previous.valid_to, previous.labels) != (event.valid_from, event.valid_to, event.labels)


def _orient(relation: RelationRecorded | RelationState, step: Step) -> Sequence[tuple[int, int]]:
    """Return the origins from which the step follows a relation, each with the other end."""
    forward = (relation.source, relation.target)
    backward = (relation.target, relation.source)
    return {"out": (forward,), "in": (backward,), "any": (forward, backward)}[step.direction]
