"""Tell whether the line of a typed node, which an answer was given, still holds.

Such a line gives its label to the node and then to each neighbour that it shows. Its relations aren't items, so they
are looked up between these, as they were when the answer was recorded.
"""

from collections.abc import Mapping, Sequence

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.model.events import Event, RelationRecorded, RelationRetired
from engine.model.state import ItemState, RelationState
from memql.catalog.prompt_rules import NodeDisplay

LABEL_PREFIX = "S"


def find_displays(view: ReadView, item: ItemState) -> list[NodeDisplay]:
    """Return what contexts show of an item; nothing unless it is a typed node."""
    displays = view.prompt_rules.displays
    labels = (item.kind, *item.labels) if displays and view.catalog.is_own_kind(item.kind) else ()
    return [displays[label] for label in labels if label in displays]


def read_shown(view: ReadView, item: ItemState) -> Mapping[str, object]:
    """Return the properties that a context may show of a node."""
    displays = find_displays(view, item)
    names = {name for each in displays for name in (each.caption, *(it.name for it in each.properties))}
    return {name: item.properties.get(name) for name in names}


def has_lost_relation(
    view: ReadView, node: ItemState, neighbour: int, answered: int, events: Sequence[Event] = ()
) -> bool:
    """Return whether a relation between a node and the root of a neighbour has ended or changed after the position
    `answered`, also by the `events` of the next record. If they had none then, it has ended while the answer was being
    written."""
    fields = [field for display in find_displays(view, node) for field in display.relations]
    column, kinds = view.adjacency.column, {each.type for each in fields}
    rows = view.adjacency.rows_at(np.array([node.root]))
    rows = rows[(column("source")[rows] == neighbour) | (column("target")[rows] == neighbour)]
    rows = rows[view.adjacency.are_of_kinds(rows, kinds) & (column("born")[rows] <= view.position)]
    born, died = column("born")[rows], column("died")[rows]
    before = rows[(born <= answered) & (died > answered)]
    kept = np.setdiff1d(rows[died > view.position], list_ended_rows(events))
    new = [
        each
        for each in events
        if isinstance(each, RelationRecorded) and each.kind in kinds
        if {each.source, each.target} == {node.root, neighbour}
    ]
    if not len(before):
        return len(rows) > 0 and not (len(kept) or new)

    def describe(relation: RelationState | RelationRecorded) -> tuple[object, ...]:
        names = (it.name for field in fields if field.type == relation.kind for it in field.properties)
        return relation.kind, relation.source, relation.valid_to, [relation.properties.get(name) for name in names]

    remaining = [*map(describe, view.relations(kept)), *map(describe, new)]
    return any(describe(each) not in remaining for each in view.relations(np.setdiff1d(before, kept)))


def list_ended_rows(events: Sequence[Event]) -> Numbers:
    """Return the versions of relations that events retire or replace."""
    rows = [each.row for each in events if isinstance(each, RelationRetired)]
    rows += (each.previous for each in events if isinstance(each, RelationRecorded) and each.previous)
    return np.array(rows, np.int64)
