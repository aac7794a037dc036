"""The mutations that run one command each, generated from the registry `MUTATIONS`.

Each takes one `input` and returns a payload, which is a receipt with what was written, or one of the error types.
"""

from collections.abc import Sequence
from functools import partial
from typing import Any, get_origin

import strawberry

from engine.database.query.grant_query import add_query_results
from engine.database.read.read_options import ANY_TIME, ReadOptions
from engine.model.command_parsing import parse_command
from engine.model.commands import AcceptProposal, Command, CreateGrant, EraseItem, RecordEvents, Remember
from engine.model.pleas import read_erased_ids
from engine.model.record_format import Receipt as WriteReceipt
from engine.model.state import ItemState
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from server.graphql.connections.listing import vector_stores
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.selection import RequestedField, nested_fields, requested_fields
from server.graphql.mutations.divided_proposals import accept_in_steps
from server.graphql.mutations.field import create_mutation
from server.graphql.mutations.steering import check_pinned_note
from server.graphql.types.command_inputs import input_type_for, to_plain_data
from server.graphql.types.fields import field
from server.graphql.types.items import find_item_type
from server.graphql.types.mutations import (
    COMMANDS_WITH_OWN_INPUT,
    MUTATIONS,
    MutationEntry,
    PayloadField,
)
from server.graphql.types.nodes import Item, Relation
from server.graphql.types.receipts import Receipt, SkippedEvent, receipt_fields, to_skipped_events


def load_items(builder: ResponseBuilder, ids: Sequence[str], fields: Sequence[RequestedField]) -> list[Item]:
    """Return the items with these ids, including retired ones. Items that were created by one record have consecutive
    roots, so that only those that existed before are looked up one by one."""
    find = builder.view.index.item
    first = next((item for id_ in ids if (item := find(id_))), None)
    states = builder.view.last_known_items(range(first.root, first.root + len(ids)) if first else ())
    states_by_id = {state.id: state for state in states}
    older_roots = [item.root for id_ in dict.fromkeys(ids) if id_ not in states_by_id and (item := find(id_))]
    if older_roots:
        states_by_id |= {state.id: state for state in builder.view.last_known_items(older_roots)}
    return builder.items([states_by_id[id_] for id_ in ids if id_ in states_by_id], fields)


def _load_written(builder: ResponseBuilder, type_: Any, receipt: WriteReceipt, fields: Sequence[RequestedField]) -> Any:
    """Return what was written, for a payload field of this type."""
    if get_origin(type_) is list:
        return load_items(builder, receipt.ids, fields)
    if type_ == Relation | None:
        (node,) = builder.nodes(receipt.ids[:1], fields) or [None]
        return node if isinstance(node, Relation) else None
    return next(iter(load_items(builder, receipt.ids[:1], fields)), None)


def _create_payload_type(entry: MutationEntry) -> type[Receipt]:
    members: dict[str, Any] = {"__annotations__": {}}
    if payload_field := entry.payload_field:
        members["__annotations__"][payload_field.name] = payload_field.type
        members[payload_field.name] = field(payload_field.description)
    if entry.command is RecordEvents:
        members["__annotations__"]["skipped"] = list[SkippedEvent]
        members["skipped"] = field("The events that were not recorded, if `onError` is SKIP; otherwise empty.")
    description = "The receipt of a write, and what was written."
    return strawberry.type(type(f"{entry.type_prefix}Payload", (Receipt,), members), description=description)


def _create_command_mutation(entry: MutationEntry, command: type[Command]) -> Any:
    payload, payload_field = _create_payload_type(entry), entry.payload_field

    async def resolve(info: ResolverInfo, input_: Any) -> Receipt | Refusal:
        receipt = await _run_command(info.context, command, input_)
        if isinstance(receipt, Refusal):
            return receipt
        info.context.show_position(receipt.position)
        written = {}
        if payload_field:
            written[payload_field.name] = await _read_written(info, payload, payload_field, receipt)
        if command is RecordEvents:
            written["skipped"] = to_skipped_events(receipt.skipped_events)
        return payload(**receipt_fields(receipt), **written)

    return create_mutation(entry.name, input_type_for(command), payload, resolve)


async def _run_command(context: Context, command: type[Command], input_: Any) -> WriteReceipt | Refusal:
    parsed_command = parse_command(command.__name__, to_plain_data(input_, command))
    if isinstance(parsed_command, CreateGrant) and parsed_command.query is not None:
        options = ReadOptions(session_position=context.session_position)
        parsed_command = await context.run_on_tenant(
            partial(add_query_results, command=parsed_command, principal=context.principal, options=options)
        )
    if isinstance(parsed_command, Refusal):
        return parsed_command
    if isinstance(parsed_command, Remember) and parsed_command.pinned:
        refusal = await check_pinned_note(context, parsed_command)
        if refusal:
            return refusal
    if isinstance(parsed_command, AcceptProposal):
        return await _accept_proposal(context, parsed_command, input_.idempotency_key)
    return await context.write(parsed_command, input_.idempotency_key)


async def _accept_proposal(context: Context, command: AcceptProposal, key: str | None) -> WriteReceipt | Refusal:
    """Accept a proposal. An erasure is a record of its own, and erases its proposal too."""

    def find_proposal(tenant: Tenant) -> ItemState | None:
        with tenant.read_view(context.principal, ANY_TIME) as view:
            return view.item(command.id) if command.id else None

    proposal = await context.run_on_tenant(find_proposal)
    is_current = isinstance(proposal, ItemState) and command.if_version in (None, proposal.version)
    if (
        isinstance(proposal, ItemState)
        and is_current
        and "decision" not in proposal.properties
        and (ids := read_erased_ids(proposal))
    ):
        return await context.write(EraseItem(ids=(proposal.id, *ids), reason=command.reason), key)
    result = await context.write(command, key)
    if isinstance(result, Refusal) and context.route.partitions and isinstance(proposal, ItemState):
        return await accept_in_steps(context, proposal, command, key, result)
    return result


async def _read_written(
    info: ResolverInfo, payload: type[Receipt], payload_field: PayloadField, receipt: WriteReceipt
) -> Any:
    """Return what was written, as it was right after the write. It is only read if the caller requested more than the
    record has."""
    selections = [
        selection
        for selection in requested_fields(info._raw_info)
        if selection.name == payload_field.name and payload.__name__ in selection.type_names
    ]
    if not selections:
        return [] if get_origin(payload_field.type) is list else None
    fields = nested_fields(selections, payload_field.name)
    if not (fields or info.context.is_for_prompt) and (states := receipt.written_items()):
        items = [find_item_type(state)(state=state, loaded_fields={}) for state in states]
        return items if get_origin(payload_field.type) is list else items[0]
    return await info.context.read(
        partial(_load_written, type_=payload_field.type, receipt=receipt, fields=fields),
        ReadOptions(as_of=receipt.position, valid_at=None),
        needs=vector_stores(fields),
    )


COMMAND_MUTATIONS = [
    _create_command_mutation(entry, entry.command)
    for entry in MUTATIONS
    if entry.command and entry.command not in COMMANDS_WITH_OWN_INPUT
]
"""The mutations that run one command, except for those with inputs of their own: `memqlWrite` and `erase`."""
