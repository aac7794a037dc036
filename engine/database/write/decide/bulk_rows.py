"""Decide the rows that a statement creates in bulk. The rules for whole records apply afterwards, as to any command."""

from engine.database.write.decide.decision import DecisionView
from engine.model.bulk_rows import BulkRows, NewNode, has_own_rules
from engine.model.events import Event, ItemRecorded, RelationRecorded
from engine.runtime.refusals import RefusedError
from memql.errors import conflict
from memql.types.plain_nodes import PLAIN_KIND
from memql.types.values import FOREVER


def decide_bulk_rows(view: DecisionView, bulk: BulkRows) -> list[Event]:
    """Return the first version of each row. Raise `RefusedError` if what the rows were checked on has changed."""
    if has_own_rules(view.catalog, bulk.labels, bulk.relation_kinds) or not view.are_current(bulk.read_versions):
        message = "a matched node or a kind was changed while the statement ran; nothing was written"
        raise RefusedError(conflict("CHANGED", message, "", "run the statement again"))

    nodes: list[Event] = []
    relations: list[Event] = []
    roots: dict[NewNode, int] = {}
    dense = view.next_dense
    row = view.next_row
    now = view.recorded_at
    for id_, new in zip(bulk.ids, bulk.rows, strict=True):
        if isinstance(new, NewNode):
            nodes.append(
                ItemRecorded(
                    id_,
                    dense,
                    dense,
                    1,
                    0,
                    PLAIN_KIND,
                    new.owner,
                    new.domain,
                    now,
                    FOREVER,
                    0,
                    new.labels,
                    new.properties,
                )
            )
            roots[new] = dense
            dense += 1
        else:
            source = new.source if isinstance(new.source, int) else roots[new.source]
            target = new.target if isinstance(new.target, int) else roots[new.target]
            weight = new.weight if new.properties else 1.0
            relations.append(
                RelationRecorded(id_, row, row, 1, 0, new.kind, source, target, weight, now, FOREVER, 0, new.properties)
            )
            row += 1

    # The journal stores relations by column if no other event is between them.
    return nodes + relations
