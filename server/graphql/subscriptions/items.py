"""Messages for changes of items: each changed item after and before the change, if the caller may see it.

A filter is applied to both versions, so that a client that keeps a list of matching items learns which ones enter it,
change in it and leave it. Erasures are sent to everyone who may have had the item, since a filter can't be applied to
erased content.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import strawberry

from engine.database.read.authors import find_actor
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.model.events import ItemErased, ItemRecorded, ItemRetired
from engine.model.record_format import Record
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.tenant.tenant import Tenant
from memql.catalog.adoption import list_declared_kinds, list_kinds
from memql.errors import Refusal
from memql.types.plain_nodes import PLAIN_KIND
from server.graphql.connections.cursors import ChangeCursor, format_cursor
from server.graphql.connections.filter_compiler import check_names, compile_filter
from server.graphql.connections.listing import vector_stores
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.connections.where import apply_filter
from server.graphql.execution.selection import RequestedField, nested_fields
from server.graphql.subscriptions.operation_stream import StreamContext
from server.graphql.types.filter_inputs import ItemFilter
from server.graphql.types.mutations import public_command_name
from server.graphql.types.nodes import Item
from server.graphql.types.scalars import ChangeAction, Position, Timestamp

BATCH_ITEMS = 100
"""Changed items of one record that are read at once, with their requested fields."""


@dataclass(frozen=True, slots=True)
class RecordedChange:
    """What a record did to one item or relation. `index` is that of its first event, or after `renumber_changes` its
    number among the visible changes."""

    index: int
    action: ChangeAction
    root: int
    is_new: bool
    """Whether the item or relation did not exist before."""
    reason: str


def item_changes(record: Record) -> list[RecordedChange]:
    """Return one change for each item that the record touches."""
    changes_by_root: dict[int, RecordedChange] = {}
    for index, event in enumerate(record.events):
        match event:
            case ItemRecorded():
                is_first = not event.previous
                has_ended = event.by and event.valid_to <= record.recorded_at
                new_action = ChangeAction.REMEMBERED if is_first else ChangeAction.CORRECTED
                action = ChangeAction.SUPERSEDED if has_ended else new_action
                change = RecordedChange(index, action, event.root, is_first, event.reason)
            case ItemRetired():
                action = ChangeAction.SUPERSEDED if event.by else ChangeAction.FORGOTTEN
                change = RecordedChange(index, action, event.root, False, event.reason)
            case ItemErased():
                change = RecordedChange(index, ChangeAction.ERASED, event.root, False, "")
            case _:
                continue
        changes_by_root[change.root] = merge_changes(changes_by_root.get(change.root), change)
    return list(changes_by_root.values())


def merge_changes(earlier: RecordedChange | None, later: RecordedChange) -> RecordedChange:
    """Merge two changes by the same record. An item that the record both creates and updates counts as created."""
    if earlier is None:
        return later
    is_created = earlier.is_new and later.action is ChangeAction.CORRECTED
    action, reason = earlier.action if is_created else later.action, later.reason or earlier.reason
    return replace(later, index=earlier.index, action=action, is_new=earlier.is_new, reason=reason)


def renumber_changes(visible_changes: Sequence[RecordedChange]) -> list[RecordedChange]:
    """Number the visible changes anew. Their numbers among all changes would reveal how many are hidden."""
    return [replace(each, index=index) for index, each in enumerate(visible_changes)]


def change_fields(record: Record, actor: str, change: RecordedChange, id_: str, matches: bool) -> dict[str, Any]:
    """Return the fields that all messages about changes have in common. `actor` is empty if it is hidden."""
    return {
        "cursor": format_cursor(ChangeCursor(record.position, change.index)),
        "action": change.action,
        "id": strawberry.ID(id_),
        "matches": matches,
        "position": Position(record.position),
        "recorded_at": Timestamp(record.recorded_at),
        "actor": actor,
        "command": public_command_name(record.command),
        "reason": (actor and change.reason) or None,
    }


@dataclass(frozen=True, slots=True)
class ItemFeed:
    """Changes of items of these kinds (none: all) that match the filter. `field_name` is the field of `message` that
    holds the item."""

    kinds: Sequence[str]
    where: ItemFilter | None
    message: Any
    field_name: str
    fields: Sequence[RequestedField]

    def check_access(self, stream: StreamContext, tenant: Tenant) -> Refusal | None:
        catalog = tenant.catalog_for(stream.principal)
        if refusal := check_names("kind", self.kinds, catalog.kind_names, catalog.open):
            return refusal
        filter_ = compile_filter(self.where, self.kinds, catalog, stream.limits.conditions) if self.where else None
        return filter_ if isinstance(filter_, Refusal) else None

    def messages(self, stream: StreamContext, tenant: Tenant, record: Record) -> Sequence[tuple[int, Any]] | Refusal:
        changes = self._changes_of_kind(tenant, item_changes(record))
        if not changes:
            return ()
        options = ReadOptions(as_of=record.position, valid_at=record.recorded_at, stores=vector_stores(self.fields))

        def read(view: ReadView) -> Sequence[tuple[int, Any]] | Refusal:
            states = self._select_states(view, record, changes)
            if not states:
                return ()
            visible_changes = renumber_changes([each for each in changes if each.root in states])
            previous_items = tenant.read_sync(
                lambda previous_view: self._read_previous(stream, previous_view, visible_changes),
                stream.principal,
                replace(options, as_of=record.position - 1),
            )
            if isinstance(previous_items, Refusal):
                return previous_items
            return self._build_messages(stream, view, record, visible_changes, states, previous_items)

        return tenant.read_sync(read, stream.principal, options)

    def _changes_of_kind(self, tenant: Tenant, changes: Sequence[RecordedChange]) -> Sequence[RecordedChange]:
        """Return the changes of the requested kinds. This uses the columns alone, since most records are about other
        kinds."""
        if not self.kinds:
            return changes
        may_adopt = list_declared_kinds(tenant.catalog, self.kinds)
        codes = {tenant.columns.codes.get(kind) for kind in (*self.kinds, *([PLAIN_KIND] if may_adopt else ()))}
        kinds = tenant.columns.column("kind")
        return [each for each in changes if int(kinds[each.root]) in codes]

    def _select_states(self, view: ReadView, record: Record, changes: Sequence[RecordedChange]) -> dict[int, ItemState]:
        """Return the changed items that are visible, and of the kinds before or after the record, by root. An erased
        plain node has lost the labels that would tell."""
        states = self._visible_states(view, changes)
        others = np.array([root for root, state in states.items() if not self._is_of_kinds(view, state)], np.int64)
        previous_versions = view.scope.columns.newest_versions(others, record.position - 1)
        previous_states = view.items(previous_versions[previous_versions > 0].tolist())
        kept_roots = {state.root for state in previous_states if self._is_of_kinds(view, state)}
        kept_roots.update(each.root for each in changes if each.action is ChangeAction.ERASED)
        return {root: state for root, state in states.items() if root in kept_roots or self._is_of_kinds(view, state)}

    def _is_of_kinds(self, view: ReadView, state: ItemState) -> bool:
        return not self.kinds or not list_kinds(view.catalog, state.kind, state.labels).isdisjoint(self.kinds)

    def _visible_states(self, view: ReadView, changes: Sequence[RecordedChange]) -> dict[int, ItemState]:
        """Return the latest versions of the changed items that are visible, by root."""
        return {state.root: state for state in view.last_known_items([each.root for each in changes])}

    def _read_previous(
        self, stream: StreamContext, view: ReadView, changes: Sequence[RecordedChange]
    ) -> _PreviousItems:
        """Return the items as they were before the record, without those that did not exist."""
        builder = stream.response_builder(view)
        states = self._visible_states(view, [each for each in changes if not each.is_new])
        existing_states = {root: state for root, state in states.items() if not state.retired}
        matching_roots = self._matching_roots(builder, list(existing_states.values()))
        items = load_message_items(stream, view, list(existing_states.values()), nested_fields(self.fields, "before"))
        return _PreviousItems(dict(zip(existing_states, items, strict=True)), matching_roots)

    def _build_messages(
        self, stream: StreamContext, view: ReadView, record: Record, changes: Sequence[RecordedChange],
        states: dict[int, ItemState], previous_items: _PreviousItems,
    ) -> Sequence[tuple[int, Any]]:  # fmt: skip
        builder = stream.response_builder(view)
        # An item that was erased later existed then: the messages must not depend on when they are read.
        ended_actions = (ChangeAction.ERASED, ChangeAction.FORGOTTEN, ChangeAction.SUPERSEDED)
        ended_roots = {each.root for each in changes if each.action in ended_actions}
        existing_states = [state for state in states.values() if not state.retired and state.root not in ended_roots]
        matching_roots = self._matching_roots(builder, existing_states)
        relevant_changes = [
            each
            for each in changes
            if each.action is ChangeAction.ERASED
            or each.root in matching_roots
            or each.root in previous_items.matching_roots
        ]
        actor = find_actor(view, record)
        items = load_message_items(
            stream,
            view,
            [states[each.root] for each in relevant_changes],
            nested_fields(self.fields, self.field_name),
        )
        return [
            (
                each.index,
                self.message(
                    **change_fields(record, actor, each, states[each.root].id, each.root in matching_roots),
                    **{self.field_name: item, "before": previous_items.items.get(each.root)},
                ),
            )
            for each, item in zip(relevant_changes, items, strict=True)
        ]

    def _matching_roots(self, builder: ResponseBuilder, states: Sequence[ItemState]) -> frozenset[int]:
        """Return the roots of the items that match the filter. Erased items never match one."""
        states = [state for state in states if self._is_of_kinds(builder.view, state)]
        if self.where is None:
            return frozenset(state.root for state in states)
        states = [state for state in states if not state.erased]
        if not states:
            return frozenset()
        candidates = np.zeros(builder.view.scope.count, np.bool_)
        candidates[[state.dense for state in states]] = True
        mask = apply_filter(builder, self.kinds, self.where, candidates)
        return frozenset(state.root for state in states if mask[state.dense])


def load_message_items(
    stream: StreamContext, view: ReadView, states: Sequence[ItemState], fields: Sequence[RequestedField]
) -> list[Item]:
    """Return the items, read in batches.

    `requests.rows` limits each message, not the number of items that one record changes. If a single item exceeds it,
    `RefusedError` is raised.
    """
    items: list[Item] = []
    for start in range(0, len(states), BATCH_ITEMS):
        batch = states[start : start + BATCH_ITEMS]
        try:
            items += stream.response_builder(view).items(batch, fields)
        except RefusedError:
            items += (stream.response_builder(view).items([state], fields)[0] for state in batch)
    return items


@dataclass(frozen=True, slots=True)
class _PreviousItems:
    """The items before a record by root, and the roots of those that matched the filter."""

    items: dict[int, Item]
    matching_roots: frozenset[int]
