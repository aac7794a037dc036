"""Map a committed record to the items, relations and properties that it changed. Live queries use it for
invalidation."""

from collections.abc import Mapping
from typing import Any

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.version_columns import Columns
from engine.model.events import (
    DependentsFollowed,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    LossAccepted,
    RecordCopied,
    RecordUndone,
    RelationRecorded,
    RelationRetired,
    RelationsErased,
    StateFolded,
    VectorRecorded,
    VersionsErased,
)
from engine.model.record_format import Record
from engine.model.references import DOMAINS
from engine.model.state import ItemState, RelationState
from memql.invalidation.matching import Change, ItemChange, RelationChange, RelationEnd

_VERSION_PROPERTIES = frozenset({"version", "recorded_at", "retired_at"})
"""Properties that differ in every new version."""
_MAX_RELATIONS = 1_000
"""Relations of a changed item that are examined to find the affected queries. With more, every query is affected."""


def change_of(record: Record, columns: Columns, adjacency: Adjacency, index: ItemIndex) -> Change:
    """Return what the record changed. The columns must already contain it."""
    previous = _previous_versions(record, index)
    items: list[ItemChange] = []
    relations: list[RelationChange] = []
    state_names: set[str] = set()
    is_catalog_change = is_unknown_change = False
    for event in record.events:
        match event:
            case ItemRecorded():
                connections = _connections(columns, adjacency, event.root) if event.previous else None
                items.append(_item_change(event, previous[0].get(event.previous), connections))
            case ItemRetired() | ItemErased():
                connections = _connections(columns, adjacency, event.root)
                items.append(ItemChange(_endpoint(columns, event.root), event.id, neighbours=connections))
            case RelationRecorded():
                ends = _endpoint(columns, event.source), _endpoint(columns, event.target)
                before = previous[1].get(event.previous)
                relations.append(RelationChange(event.kind, *ends, _changed_properties(event, before)))
            case RelationRetired():
                numbers = {name: int(adjacency.column(name)[event.row]) for name in ("source", "target", "kind")}
                ends = _endpoint(columns, numbers["source"]), _endpoint(columns, numbers["target"])
                relations.append(RelationChange(columns.names[numbers["kind"]], *ends))
            case StateFolded():
                state_names |= {*event.set, *event.add}
            case VectorRecorded() | VersionsErased() | RelationsErased() | LossAccepted():
                is_unknown_change = True
            case RecordUndone() | RecordCopied() | DependentsFollowed():
                pass
            case _:
                is_catalog_change = True
    return Change(tuple(items), tuple(relations), frozenset(state_names), is_catalog_change, is_unknown_change)


def _previous_versions(record: Record, index: ItemIndex) -> tuple[Mapping[int, ItemState], Mapping[int, RelationState]]:
    """Return the versions that those of the record replace, by dense id and by row number, without those that had been
    retired before: their items and relations become visible again."""
    items = [event.previous for event in record.events if isinstance(event, ItemRecorded) and event.previous]
    rows = [event.previous for event in record.events if isinstance(event, RelationRecorded) and event.previous]
    item_states = index.items(items) if items else {}
    relation_states = index.relations(rows) if rows else {}
    return (
        {dense: state for dense, state in item_states.items() if state.died == record.position},
        {row: state for row, state in relation_states.items() if state.died == record.position},
    )


def _endpoint(columns: Columns, root: int) -> RelationEnd:
    is_shared = DOMAINS[int(columns.column("domain")[root])] == "organization"
    owner = "" if is_shared else columns.names[int(columns.column("owner")[root])]
    return RelationEnd(root, columns.names[int(columns.column("kind")[root])], owner)


def _connections(columns: Columns, adjacency: Adjacency, root: int) -> frozenset[tuple[str, int]] | None:
    connections = adjacency.connections_of(root, _MAX_RELATIONS)
    return None if connections is None else frozenset((columns.names[code], end) for code, end in connections)


def _item_change(
    event: ItemRecorded, previous: ItemState | None, connections: frozenset[tuple[str, int]] | None
) -> ItemChange:
    end = RelationEnd(event.root, event.kind, "" if event.domain == "organization" else event.owner)
    if not event.previous:
        return ItemChange(end, event.id, frozenset(event.labels), is_new=True)
    labels = None if previous is None or previous.erased else frozenset({*event.labels, *previous.labels})
    return ItemChange(
        end, event.id, labels, changed_properties=_changed_properties(event, previous), neighbours=connections
    )


def _changed_properties(
    event: ItemRecorded | RelationRecorded, before: ItemState | RelationState | None
) -> frozenset[str] | None:
    """Return the properties that differ from the previous version; None if the visibility of the version may differ
    too."""
    if before is None or (isinstance(before, ItemState) and before.erased):
        return None
    if (before.valid_from, before.valid_to) != (event.valid_from, event.valid_to):
        return None
    new_values, old_values = _comparable_properties(event), _comparable_properties(before)
    return _VERSION_PROPERTIES | {
        name for name in new_values.keys() | old_values.keys() if new_values.get(name) != old_values.get(name)
    }


def _comparable_properties(version: ItemRecorded | RelationRecorded | ItemState | RelationState) -> dict[str, str]:
    """Return each property as text: 1, 1.0 and true are equal in Python, but different values."""
    properties: dict[str, Any] = dict(version.properties)
    if isinstance(version, ItemRecorded | ItemState):
        properties["labels"] = version.labels
    else:
        properties["weight"] = version.weight
    return {name: repr(value) for name, value in properties.items()}
