"""Load the fields of grants, and who has shared an item."""

from collections.abc import Sequence

from engine.database.read.grants import awaits_acceptance, find_shared_items
from engine.model.state import ItemState
from engine.runtime.refusals import unwrap
from server.graphql.connections.pages import Paging
from server.graphql.connections.response_builder import ResponseBuilder, ValueLookup
from server.graphql.execution.selection import RequestedField, nested_fields
from server.graphql.types.grants import DEFAULT_SHARED_ITEMS, SharedItemList


def load_shared_by(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    owners = {state.root: state.owner for state in parents if builder.view.is_granted(state)}
    return lambda state: owners.get(state.root)


def load_awaits_acceptance(
    builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField
) -> ValueLookup:
    roots = {state.root for state in parents if awaits_acceptance(builder.view, state)}
    return lambda state: state.root in roots


def load_shared_streams(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    ids = {state.root: id_ for state in parents if isinstance(id_ := state.properties.get("stream_id"), str)}
    roots = builder.view.roots_of(set(ids.values()))
    streams = builder.items_by_root(roots.values(), field.inner)
    return lambda state: streams.get(roots.get(ids.get(state.root, ""), 0))


def load_shared_items(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    view, first = builder.view, field.arguments.get("first", DEFAULT_SHARED_ITEMS)
    unwrap(Paging(first).validate(DEFAULT_SHARED_ITEMS, view.limits.read_rows, 0))
    lists: dict[int, SharedItemList] = {}
    for grant in parents:
        view.check_deadline()
        versions = find_shared_items(view, grant).tolist()
        nodes = builder.items(view.items(versions[::-1][:first]), nested_fields(field.inner, "nodes"))
        lists[grant.dense] = SharedItemList(nodes=nodes, total_count=len(versions))
    return lambda state: lists[state.dense]
