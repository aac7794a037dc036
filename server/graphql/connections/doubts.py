"""Load the field `possiblyOutdatedBy` of facts."""

from collections.abc import Sequence
from typing import cast

import strawberry

from engine.memory.reads.doubts import read_doubts
from engine.model.state import ItemState
from server.graphql.connections.response_builder import ResponseBuilder, ValueLookup
from server.graphql.execution.selection import RequestedField, nested_fields
from server.graphql.types.items import LaterSentence
from server.graphql.types.nodes import Event
from server.graphql.types.scalars import Timestamp


def load_doubts(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the later sentences of all facts of a level."""
    doubts = read_doubts(builder.view, (state.root for state in parents))
    roots = (doubt.event.root for own in doubts.values() for doubt in own)
    events = builder.items_by_root(roots, nested_fields(field.inner, "event"))
    return lambda state: [
        LaterSentence(
            text=doubt.text,
            said_at=Timestamp(doubt.event.valid_from),
            event=cast(Event, events[doubt.event.root]),
            relation_id=strawberry.ID(doubt.link.id),
        )
        for doubt in doubts.get(state.root, ())
    ]
