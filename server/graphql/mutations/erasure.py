"""The mutation `erase`: permanently remove items, and what was derived from them alone."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

import strawberry

from engine.database.projections.graph.allocator import is_new_memory_cleared
from engine.database.read.read_options import ReadOptions
from engine.model import record_format
from memql.errors import Refusal
from memql.types.values import iso
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.selection import nested_fields, requested_fields
from server.graphql.mutations.commands import load_items
from server.graphql.mutations.field import create_mutation
from server.graphql.queries.previews.erasure import (
    DEFAULT_EFFECTS,
    KEEP_MENTIONED_ENTITIES,
    ErasureOutcome,
    ErasurePreview,
    ErasureSelection,
    locate_in_selection,
    preview,
    to_command,
)
from server.graphql.queries.receipt_key import load_receipt_key
from server.graphql.types.command_inputs import KEY_DESCRIPTION
from server.graphql.types.fields import field, optional_field
from server.graphql.types.nodes import Item
from server.graphql.types.receipts import Receipt, receipt_fields

if TYPE_CHECKING:
    from server.auth.erasure_receipts import ReceiptKey

MAX_ITEMS = 100
"""Erased items that a payload has."""


@strawberry.input(description="Input of the mutation.")
class EraseInput:
    selection: ErasureSelection = field("What to erase. `erasurePreview` shows the effects before.")
    keep_mentioned_entities: bool = strawberry.field(description=KEEP_MENTIONED_ENTITIES, default=False)
    allow_resending: bool = strawberry.field(
        description="Whether the erased messages can be recorded again, as after a wrong import. By default they leave "
        "short digests, by which they are skipped when their conversation is sent again.",
        default=False,
    )
    reason: str | None = optional_field("Reason for the erasure; recorded with it.")
    wait_until_purged: bool = strawberry.field(
        description="Waits until no file of the tenant holds the content any more, up to `limits.wait_ms`.",
        default=True,
    )
    idempotency_key: str | None = optional_field(KEY_DESCRIPTION)


@strawberry.type(description="The receipt of an erasure.")
class ErasePayload(Receipt):
    items: list[Item] = field(
        f"The first {MAX_ITEMS} erased items, without their content: the selected ones first. `ids` has all of them."
    )
    purged: bool = field(
        "Whether no file of the tenant holds the content any more. If false, the server continues by itself; repeat "
        "the request with the same `idempotencyKey` to learn whether it has finished."
    )
    unpurged_places: list[str] = field(
        "Where the content may be left: `files`; `evidence`, copies of damaged files that only an operator can delete; "
        "in a cluster, `archive` and the names of other nodes. Those of a copy begin with its partition. Empty if "
        "`waitUntilPurged` is false."
    )
    may_leave_fragments: bool = field(
        "Whether fragments of the content may be in a graph's file even if it is `purged`, since the server's "
        "allocator doesn't clear new memory. `memql doctor` says what to do."
    )
    remaining: ErasurePreview = field(
        "What the same request would do now. One request erases at most `limits.erased_items` selected items: repeat "
        "it until this is empty. It also lists items that stay although they may repeat what was erased."
    )
    signed_receipt: str = field(
        "States what was erased and whether it was purged, without any content: a JSON Web Token that `receiptKey` "
        "verifies. It is signed only if you select this field, and is not stored."
    )


async def _erase(info: ResolverInfo, input_: EraseInput) -> Any:
    context, fields = info.context, requested_fields(info._raw_info)
    command = to_command(
        input_.selection,
        keep_mentioned_entities=input_.keep_mentioned_entities,
        allow_resending=input_.allow_resending,
        reason=input_.reason,
    )
    if isinstance(command, Refusal):
        return command
    # The key comes first: an erasure can't be taken back if its receipt fails.
    key = await load_receipt_key(context) if any(each.name == "signedReceipt" for each in fields) else None
    if isinstance(key, Refusal):
        return key
    if context.merged_part and context.merged_part.options.get("erases_nothing"):
        position = await context.read_position(ReadOptions())
        receipt: record_format.Receipt | Refusal = record_format.Receipt(
            position, context.tenants.registry.clock.now(), ()
        )
    else:
        receipt = await context.write(command, input_.idempotency_key)
    if isinstance(receipt, Refusal):
        return locate_in_selection(receipt)
    places = await context.find_unpurged_places() if input_.wait_until_purged else ()
    remaining: Any = None
    remaining_fields = [requested for requested in fields if requested.name == "remaining"]
    if remaining_fields or key:
        preview_fields = nested_fields(remaining_fields, "remaining")
        remaining = await preview(context, command, preview_fields, DEFAULT_EFFECTS, receipt)
        if isinstance(remaining, Refusal):
            return remaining
    ids = receipt.ids[:MAX_ITEMS]
    payload = ErasePayload(
        **receipt_fields(receipt), purged=input_.wait_until_purged and not places, unpurged_places=list(places),
        remaining=remaining, signed_receipt="", may_leave_fragments=not is_new_memory_cleared(),
        items=await context.read(
            lambda builder: load_items(builder, ids, nested_fields(fields, "items")),
            ReadOptions(as_of=receipt.position, valid_at=None),
        ),
    )  # fmt: skip
    if key:
        positions = {str(context.route.partition): receipt.position} if context.route.partitions else None
        owner, has_waited = input_.selection.owner or None, input_.wait_until_purged
        payload.signed_receipt = sign_receipt(context, key, payload, owner, positions, has_waited=has_waited)
    return payload


def sign_receipt(
    context: Context, key: ReceiptKey, payload: ErasePayload, owner: str | None, positions: Mapping[str, int] | None,
    *, has_waited: bool,
) -> str:  # fmt: skip
    """Return the signed receipt for a payload. `positions` are those in the journals of a partitioned tenant."""
    from server.auth.erasure_receipts import ErasureClaims

    counts = payload.remaining.counts
    claims = ErasureClaims(
        tenant=context.tenant_name,
        position=payload.position,
        signed_at=iso(context.tenants.registry.clock.now()),
        actor=context.principal.id,
        by_administrator=context.principal.admin,
        owner=owner,
        ids=payload.ids,
        complete=payload.remaining.is_empty,
        retained_items=sum(each.count for each in counts if each.outcome is ErasureOutcome.RETAINED),
        retained_ids=payload.remaining.retained_ids or (),  # A node of an earlier release has none.
        purged=payload.purged,
        unpurged_places=payload.unpurged_places if has_waited else None,
    )
    return key.sign(claims, may_leave_fragments=payload.may_leave_fragments, positions=positions)


ERASE = create_mutation("erase", EraseInput, ErasePayload, _erase)
