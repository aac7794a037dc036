"""Messages for changes of relations whose ends are both visible."""

import operator
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import strawberry
from strawberry import UNSET

from engine.database.read.authors import find_actor
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.model.events import RelationRecorded, RelationRetired
from engine.model.record_format import Record
from engine.model.state import RelationState
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from server.graphql.connections.filter_compiler import check_names
from server.graphql.connections.listing import vector_stores
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.execution.selection import RequestedField, nested_fields
from server.graphql.subscriptions.items import RecordedChange, change_fields, merge_changes, renumber_changes
from server.graphql.subscriptions.messages import RelationChanged
from server.graphql.subscriptions.operation_stream import StreamContext
from server.graphql.types.filter_inputs import FloatFilter
from server.graphql.types.scalars import ChangeAction


@strawberry.input(description="Selects changes of relations. All given conditions must hold.")
class RelationChangeFilter:
    source: list[strawberry.ID] | None = strawberry.field(
        default=UNSET, description="The relation starts at one of these items."
    )
    target: list[strawberry.ID] | None = strawberry.field(
        default=UNSET, description="The relation leads to one of these items."
    )
    either: list[strawberry.ID] | None = strawberry.field(
        default=UNSET, description="The relation starts at or leads to one of these items."
    )
    weight: FloatFilter | None = strawberry.field(default=UNSET, description="The weight of the relation.")


@dataclass(frozen=True, slots=True)
class RelationFeed:
    """Changes of relations of these kinds (none: all) that match the filter."""

    kinds: Sequence[str]
    where: RelationChangeFilter | None
    fields: Sequence[RequestedField]

    def check_access(self, stream: StreamContext, tenant: Tenant) -> Refusal | None:
        if stream.stream_rule or stream.caller.is_part:  # The kinds are compared with those of all journals.
            return None
        catalog = tenant.catalog_for(stream.principal)
        return check_names("relation kind", self.kinds, catalog.relation_names, catalog.open)

    def messages(self, stream: StreamContext, tenant: Tenant, record: Record) -> Sequence[tuple[int, Any]] | Refusal:
        changes = relation_changes(record)
        if not changes:
            return ()
        return tenant.read_sync(
            lambda view: self._build_messages(stream, view, record, changes),
            stream.principal,
            ReadOptions(as_of=record.position, valid_at=record.recorded_at, stores=vector_stores(self.fields)),
        )  # fmt: skip

    def _build_messages(
        self, stream: StreamContext, view: ReadView, record: Record, changes: Sequence[_RelationChange]
    ) -> Sequence[tuple[int, Any]]:
        rows = sorted(
            {row for relation_change in changes for row in (relation_change.row, relation_change.previous_row) if row}
        )
        states = {state.row: state for state in view.relations(rows)}
        ids = view.roots_of(self._filter_ids())
        builder = stream.response_builder(view)
        actor = find_actor(view, record)
        messages: list[tuple[int, Any]] = []
        visible_changes = [
            relation_change for relation_change in changes if _is_visible(view, states[relation_change.row])
        ]
        for relation_change, change in zip(
            visible_changes,
            renumber_changes([relation_change.change for relation_change in visible_changes]),
            strict=True,
        ):
            state, previous_state = states[relation_change.row], states.get(relation_change.previous_row)
            if previous_state and previous_state.died < record.position:
                previous_state = None  # It had been forgotten before.
            if not self._is_selected(state, ids):
                continue
            exists = change.action is not ChangeAction.FORGOTTEN
            matches = exists and self._matches_weight(state)
            if not matches and not (self._matches_weight(previous_state) if previous_state else False):
                continue
            message = RelationChanged(
                **change_fields(record, actor, change, state.id, matches),
                relation=self._relation(builder, state, "relation"),
                before=self._relation(builder, previous_state, "before") if previous_state else None,
            )
            messages.append((change.index, message))
        return messages

    def _relation(self, builder: ResponseBuilder, state: RelationState, field: str) -> Any:
        return builder.relations_by_id([state], nested_fields(self.fields, field))[state.id]

    def _filter_ids(self) -> set[str]:
        id_lists = (self.where.source, self.where.target, self.where.either) if self.where else ()
        return {id_ for ids in id_lists for id_ in ids or ()}

    def _is_selected(self, state: RelationState, ids: dict[str, int]) -> bool:
        """Whether the relation has one of the requested kinds and joins the requested items."""
        if self.kinds and state.kind not in self.kinds:
            return False
        ends = {"source": (state.source,), "target": (state.target,), "either": (state.source, state.target)}
        for name, roots in ends.items():
            filter_ids = getattr(self.where, name, None)
            if filter_ids and not {ids.get(id_) for id_ in filter_ids} & set(roots):
                return False
        return True

    def _matches_weight(self, state: RelationState) -> bool:
        weight_filter = self.where.weight if self.where else None
        if not weight_filter:
            return True
        conditions = {
            name: value for name in _WEIGHT_OPERATORS if (value := getattr(weight_filter, name)) not in (UNSET, None)
        }
        return all(_WEIGHT_OPERATORS[name](state.weight, value) for name, value in conditions.items())


def _is_visible(view: ReadView, state: RelationState) -> bool:
    """Whether both ends of the relation are visible."""
    return bool((view.scope.last_known_versions(np.array([state.source, state.target])) > 0).all())


_WEIGHT_OPERATORS: Mapping[str, Callable[[float, Any], bool]] = {
    "eq": operator.eq,
    "ne": operator.ne,
    "in_": lambda weight, operand: weight in operand,
    "gt": operator.gt,
    "gte": operator.ge,
    "lt": operator.lt,
    "lte": operator.le,
    "is_null": lambda weight, operand: not operand,
}


@dataclass(frozen=True, slots=True)
class _RelationChange:
    """A change of a relation, with the rows of its latest version and of the one before (0: none)."""

    change: RecordedChange
    row: int
    previous_row: int


def relation_changes(record: Record) -> list[_RelationChange]:
    """Return one change for each relation that the record touches."""
    changes_by_root: dict[int, _RelationChange] = {}
    for index, event in enumerate(record.events):
        match event:
            case RelationRecorded():
                is_first = not event.previous
                action = ChangeAction.LINKED if is_first else ChangeAction.CORRECTED
                change = _RelationChange(
                    RecordedChange(index, action, event.root, is_first, event.reason), event.row, event.previous
                )
            case RelationRetired():
                recorded_change = RecordedChange(index, ChangeAction.FORGOTTEN, event.root, False, event.reason)
                change = _RelationChange(recorded_change, event.row, event.row)
            case _:
                continue
        earlier = changes_by_root.get(event.root)
        if earlier is not None:
            change = _RelationChange(merge_changes(earlier.change, change.change), change.row, earlier.previous_row)
        changes_by_root[event.root] = change
    return list(changes_by_root.values())
