"""The body of a webhook's request: changes with the actions and cursors that subscriptions have."""

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

import orjson

from engine.database.journal.feed import RECORD_END
from engine.database.read.private_changes import remove_copied_changes
from engine.database.read.read_view import ReadView
from engine.model.events import ItemRecorded, RelationRecorded
from engine.model.principal import Principal
from engine.model.record_format import Record
from engine.model.state import ItemState, RelationState
from engine.tenant.partitions.journals import parse_journal_name
from engine.tenant.tenant import Tenant
from memql.catalog.adoption import list_kinds
from memql.text.cleaning import clean_text
from memql.types.values import iso
from server.graphql.connections.cursors import ChangeCursor, format_cursor
from server.graphql.subscriptions.items import item_changes
from server.graphql.subscriptions.relations import relation_changes
from server.graphql.subscriptions.webhook_types import TypeSelection
from server.graphql.types.scalars import ChangeAction
from server.webhooks.outbox import format_journal_suffix
from server.webhooks.webhook import Offset, Webhook

BATCH_BYTES = 90_000
"""Size of the changes in a request, unless a single one is larger. Express accepts 100 kB by default."""
_READER = Principal("webhook", admin=True)


class _Change(NamedTuple):
    action: ChangeAction
    node: ItemRecorded | ItemState | RelationRecorded | RelationState
    type_and_key: Mapping[str, Any] | None = None
    """The fields for a node of a selected type."""


def read_webhook_batch(tenant: Tenant, webhook: Webhook) -> tuple[bytes | None, Offset]:
    """Return the body of the next request, or None if the next records have nothing for it, and where they end."""
    changes, size, end = list[orjson.Fragment](), 0, webhook.offset
    timestamp = None
    with tenant.read_view(_READER) as view:
        for offset, change in _read_changes(tenant, view, webhook):
            content = orjson.dumps(change) if change else b""
            size += len(content)
            is_full = bool(change and changes) and size > BATCH_BYTES
            is_beyond_end = offset > webhook.batch_end if webhook.batch_end else is_full
            if is_beyond_end:
                break
            if change:
                changes.append(orjson.Fragment(content))
                timestamp = change["recordedAt"]
            end = offset
    data = {"tenant": parse_journal_name(tenant.name)[0], "webhook": webhook.id, "changes": changes}
    return orjson.dumps({"type": "memql.changes", "timestamp": timestamp, "data": data}) if changes else None, end


def _read_changes(tenant: Tenant, view: ReadView, webhook: Webhook) -> Iterator[tuple[Offset, dict[str, Any] | None]]:
    """Yield the changes of the next records with their offsets, and None for the end of each record."""
    position = webhook.position
    types = TypeSelection(tenant.catalog, webhook.types)
    while records := tenant.record_feed.read_records(position):
        for record in records:
            position, recorded_at = record.position, iso(record.recorded_at)
            own_record = remove_copied_changes(tenant.columns, tenant.adjacency, record)
            for index, change in _select_changes(view, webhook, types, own_record):
                if (offset := ChangeCursor(position, index)) > webhook.offset:
                    place = _describe_place(tenant, offset) | {"recordedAt": recorded_at}
                    yield (position, index), place | _describe(view, change, includes_text=webhook.includes_texts)
            yield (position, RECORD_END), None
        # A repetition can need several reads of the journal for what the first attempt found in memory.
        if webhook.batch_end is None or position >= webhook.batch_end[0]:
            return


def _describe_place(tenant: Tenant, offset: ChangeCursor) -> dict[str, Any]:
    """A receiver that skips all up to the highest `position` would drop other journals' changes, so these have none."""
    cursor = format_cursor(offset) + format_journal_suffix(tenant)
    if tenant.catalog.partitions:
        return {"cursor": cursor, "partition": str(tenant.catalog.partition), "partitionPosition": offset.position}
    return {"cursor": cursor, "position": offset.position}


def _select_changes(
    view: ReadView, webhook: Webhook, types: TypeSelection, record: Record
) -> Iterator[tuple[int, _Change]]:
    """Yield the changes of a record that the webhook selects, each with the number for its cursor."""
    changes = _list_changes(view, record, types)
    if not webhook.types:
        yield from enumerate(change for change in changes if not webhook.kinds or _has_kind(view, webhook, change))
        return

    # An erased node loses its type. If only the selected changes were counted, the later ones would then move up to
    # numbers that count as delivered.
    for index, change in enumerate(changes):
        may_have_had_type = change.action is ChangeAction.ERASED and change.node.kind in types.kinds
        if change.type_and_key or may_have_had_type or _has_kind(view, webhook, change):
            yield index, change


def _list_changes(view: ReadView, record: Record, types: TypeSelection) -> Iterator[_Change]:
    """Yield the changes of items, then those of relations. Only what the record ends has to be looked up."""
    if changes := item_changes(record):
        items = {event.root: event for event in record.events if isinstance(event, ItemRecorded)}
        ended = {each.root: view.index.newest_version(each.root) for each in changes if each.root not in items}
        ended_items = view.index.items(ended.values()) if ended else {}
        typed_nodes = types.describe_nodes(view, record)
        for change in changes:
            node = items.get(change.root) or ended_items[ended[change.root]]
            yield _Change(change.action, node, typed_nodes.get(change.root))
    if changes := [each.change for each in relation_changes(record)]:
        relations = {event.root: event for event in record.events if isinstance(event, RelationRecorded)}
        roots = [each.root for each in changes if each.root not in relations]
        ended_relations = view.index.relations(roots) if roots else {}
        yield from (_Change(each.action, relations.get(each.root) or ended_relations[each.root]) for each in changes)


def _has_kind(view: ReadView, webhook: Webhook, change: _Change) -> bool:
    node = change.node
    labels = node.labels if isinstance(node, ItemRecorded | ItemState) else ()
    if change.action is ChangeAction.ERASED:  # The node has lost the labels that would tell.
        labels = tuple(webhook.kinds)
    return not list_kinds(view.catalog, node.kind, labels).isdisjoint(webhook.kinds)


def _describe(view: ReadView, change: _Change, *, includes_text: bool) -> dict[str, Any]:
    node = change.node
    fields = {"action": change.action.name, "id": node.id, "kind": node.kind, **(change.type_and_key or {})}
    if isinstance(node, ItemRecorded | ItemState):
        fields["owner"] = node.owner
    if includes_text and isinstance(node, ItemRecorded):
        kind = view.catalog.kinds.get(node.kind)
        if isinstance(text := node.properties.get(kind.text_property if kind else "text"), str):
            fields["text"] = clean_text(text).text
    return fields
