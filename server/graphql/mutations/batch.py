"""The mutation `writeBatch`: many writes in one request, each with its own result, or all as one journal record."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Annotated, Any, Union

import strawberry
from strawberry import Private

from engine.database.read.read_options import ReadOptions
from engine.model.record_format import Receipt as WriteReceipt
from engine.tenant.tenant import Tenant
from memql.errors import Refusal, invalid
from server.graphql.connections.filter_compiler import request_limit_refusal
from server.graphql.connections.listing import vector_stores
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import Path, RequestedField, nested_fields, requested_fields
from server.graphql.mutations.compound import write_atomically, write_separately
from server.graphql.mutations.field import create_mutation
from server.graphql.types.errors import ERRORS, RefusalError, error_of
from server.graphql.types.fields import field, optional_field, resolve_loaded
from server.graphql.types.nodes import Node
from server.graphql.types.receipts import Receipt, SkippedEvent, receipt_fields, to_skipped_events
from server.graphql.types.scalars import Position
from server.graphql.types.write_inputs import WRITE_INPUT, WriteRequest, to_request


@strawberry.input(description="The writes of a batch.")
class WriteBatchInput:
    writes: list[WRITE_INPUT] = field("The writes, in the order in which they are applied; at most `requests.writes`.")
    atomic: bool = strawberry.field(
        default=False,
        description="If true, all writes are one journal record: all of them succeed, or none. A write can then use "
        "`@n` as the ID of what the write with the zero-based index n creates, and `recordEvents` takes one event. If "
        "false, each write succeeds or fails on its own.",
    )
    idempotency_key: str | None = optional_field(
        "Your key for this batch. Repeating the batch under the same key writes nothing twice. A write can have an "
        "`idempotencyKey` of its own instead, unless the batch is atomic."
    )


@strawberry.type(description="The result of one write of a batch.")
class WritePayload(Receipt):
    skipped: list[SkippedEvent] = field("The events that `recordEvents` skipped; empty for other writes.")
    loaded_fields: Private[Mapping[Path, Any]]
    nodes: list[Node] = strawberry.field(
        resolver=resolve_loaded,
        description="The items and relations that were written, as they were after the last write of the batch.",
    )


WRITE_RESULT: Any = Annotated[
    Union[(WritePayload, *ERRORS.values())],
    strawberry.union("WriteResult", description="The receipt of a write, or the error that prevented it."),
]


@strawberry.type(description="The results of a batch of writes.")
class WriteBatchPayload:
    position: Position = field(
        "The last journal position that was written: pass it as `atLeast` to read all of the writes. 0 if nothing was "
        "written."
    )
    written_count: int = field("Number of writes that succeeded.")
    refused_count: int = field("Number of writes that failed.")
    results: list[WRITE_RESULT | None] = field(
        "The result of each write, in the order of the input; null for a write that failed if the operation selects no "
        "field of the error, which is then in the `errors` of the response."
    )


async def _write_batch(info: ResolverInfo, input_: WriteBatchInput) -> WriteBatchPayload | Refusal:
    """Run the writes one by one, or as one journal record if `atomic`."""
    context, atomic, key = info.context, input_.atomic, input_.idempotency_key
    writes = [to_request(write, f"writes[{index}]") for index, write in enumerate(input_.writes)]
    if len(writes) > (max_writes := context.limits.writes):
        return request_limit_refusal("writes", max_writes, len(writes), "writes")
    indexes = context.merged_part.options["indexes"] if context.merged_part else range(len(writes))
    if atomic and (refusal := _check_keys(writes)):
        return refusal

    def work(tenant: Tenant) -> Sequence[WriteReceipt | Refusal] | Refusal:
        if atomic and writes:
            return write_atomically(tenant, writes, context.principal, key, context.write_budget)
        return write_separately(tenant, {n: writes[n] for n in indexes}, context.principal, key, context.write_budget)

    outcomes = await context.run_on_tenant(work, for_write=True)
    return outcomes if isinstance(outcomes, Refusal) else await _build_payload(info, outcomes)


def _check_keys(writes: Sequence[WriteRequest]) -> Refusal | None:
    """Return a refusal if a write of an atomic batch has a key of its own."""
    for write in writes:
        if write.command_input.idempotency_key is not None:
            hint = "give one key for the batch, beside `atomic`"
            message = "a write of an atomic batch has no key of its own"
            return invalid("INVALID_VALUE", message, f"{write.place}.idempotencyKey", hint)
    return None


async def _build_payload(info: ResolverInfo, outcomes: Sequence[WriteReceipt | Refusal]) -> WriteBatchPayload:
    receipts = [outcome for outcome in outcomes if not isinstance(outcome, Refusal)]
    position = max((receipt.position for receipt in receipts), default=0)
    info.context.show_position(position)
    nodes_by_path: dict[str, dict[Path, Any]] = {id_: {} for receipt in receipts for id_ in receipt.ids}
    selection = requested_fields(info._raw_info)
    if not info.context.merged_part:
        check_refusals_are_selected([each for each in outcomes if isinstance(each, Refusal)], len(outcomes), selection)
    fields = [
        requested_field for requested_field in nested_fields(selection, "results")
        if requested_field.name == "nodes" and WritePayload.__name__ in requested_field.type_names
    ]  # fmt: skip
    if fields and receipts:
        ids = list(nodes_by_path)
        node_lists = await info.context.read(
            lambda builder: [builder.nodes(ids, requested_field.inner) for requested_field in fields],
            ReadOptions(as_of=position, valid_at=None),
            needs=vector_stores(fields),
        )
        for requested_field, nodes in zip(fields, node_lists, strict=True):
            for id_, node in zip(ids, nodes, strict=True):
                nodes_by_path[id_][requested_field.path] = node
    results: list[Any] = [
        error_of(outcome) if isinstance(outcome, Refusal) else WritePayload(
            **receipt_fields(outcome),
            skipped=to_skipped_events(outcome.skipped_events),
            loaded_fields={
                requested_field.path: [
                    node for id_ in outcome.ids if (node := nodes_by_path[id_][requested_field.path]) is not None
                ]
                for requested_field in fields
            },
        )
        for outcome in outcomes
    ]  # fmt: skip
    return WriteBatchPayload(
        position=Position(position),
        written_count=len(receipts),
        refused_count=len(outcomes) - len(receipts),
        results=results,
    )


def check_refusals_are_selected(refusals: Sequence[Refusal], count: int, selection: Sequence[RequestedField]) -> None:
    """Raise `RefusalError` if some of `count` writes were refused, and the operation selects nothing that says so."""
    if not refusals or any(each.name in ("results", "refusedCount") for each in selection):
        return
    error = RefusalError(
        replace(refusals[0], problems=tuple(each for refusal in refusals for each in refusal.problems))
    )
    error.message = f"{len(refusals):,} of {count:,} writes failed; the others are recorded: {error.message}"
    raise error


WRITE_BATCH = create_mutation("writeBatch", WriteBatchInput, WriteBatchPayload, _write_batch)
