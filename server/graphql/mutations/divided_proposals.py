"""Accept a proposal whose change belongs to another journal of a partitioned tenant, in two idempotent steps.

The change is written first, under a key made from the proposal's ID, and then the decision. After a failure between
them the proposal is still open, and accepting it again only records the decision.
"""

from collections.abc import Mapping
from dataclasses import replace
from hashlib import sha256
from typing import Any

from engine.database.write.decide.placement import SPANS_PARTITIONS
from engine.model.command_parsing import parse_command
from engine.model.commands import AcceptProposal, NewItem, ReviseItem
from engine.model.partitions import MisplacedWrite
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.catalog.partitions import HOME, Partition
from memql.errors import Reason, Refusal
from memql.types.values import to_json
from server.graphql.context import Context
from server.graphql.journal_calls.calls import decode_principal, encode_principal
from server.routing.copier import HomeCopier


async def accept_in_steps(
    context: Context, proposal: ItemState, command: AcceptProposal, key: str | None, refusal: Refusal
) -> Receipt | Refusal:
    """Return the receipt of the decision; the `refusal` of a single record if that has another cause."""
    if proposal.kind != "Proposal" or context.is_misplaced:
        return refusal
    fields: Any = to_json(proposal.properties.get("input")) or {}
    key = key and sha256(key.encode()).hexdigest()  # Under the key itself, a repeated request would be another one.
    decision, results = proposal.properties.get("decision"), proposal.properties.get("results")
    if decision == "accepted" and key and isinstance(results, list):  # Only a repeated request passes the version.
        outcome = await _record_decision(
            context, proposal.id, proposal.version - 1, list(map(str, results)), command, key
        )
        return refusal if isinstance(outcome, Refusal) else outcome
    is_divided = refusal.problems[0].code == SPANS_PARTITIONS
    # After the first step, the change conflicts with its own copy.
    may_be_written = refusal.reason is Reason.CONFLICT and (fields.get("domain") == "organization" or "id" in fields)
    if decision or command.if_version not in (None, proposal.version) or not (is_divided or may_be_written):
        return refusal
    principal = encode_principal(context.principal)
    call = {"id": proposal.id, "owner": proposal.owner, "command": proposal.properties["command"], "input": fields}
    try:
        ids = await _write_change(context, HOME, call | {"principal": principal})
    except RefusedError as error:
        return error.refusal if is_divided else refusal
    return await _record_decision(context, proposal.id, proposal.version, ids, command, key)


async def _write_change(context: Context, place: Partition, call: Mapping[str, Any]) -> list[str]:
    assert context.route.partitions
    try:
        ids: list[str] = await context.tenants.peers.call(
            context.tenant_name, context.route.partitions, place, "write_proposed", call
        )
    except RefusedError as error:
        refusal = error.refusal
        if not (place == HOME and isinstance(refusal, MisplacedWrite) and refusal.partition != context.route.partition):
            raise
        return await _write_change(context, refusal.partition, call)
    return ids


async def write_proposed(copier: HomeCopier, tenant: Tenant, call: Mapping[str, Any]) -> tuple[str, ...]:
    """Respond to `_write_change`. As in one record, what is created belongs to the owner of the proposal."""
    principal = decode_principal(call["principal"])
    command = unwrap(parse_command(call["command"], call["input"]))
    if isinstance(command, NewItem) and command.owner is None and (principal.admin or principal.owns(call["owner"])):
        command = command.model_copy(update={"owner": call["owner"]})
    receipt = unwrap(await tenant.write(command, principal, f"accept {call['id']}"))
    if tenant.catalog.partition == HOME:
        unwrap(await copier.publish(tenant))
    return receipt.ids


async def _record_decision(
    context: Context, id_: str, version: int, ids: list[str], command: AcceptProposal, key: str | None
) -> Receipt | Refusal:
    values: Any = {"decision": "accepted", "results": ids}
    receipt = await context.write(ReviseItem(id=id_, if_version=version, set=values, reason=command.reason), key)
    return receipt if isinstance(receipt, Refusal) else replace(receipt, ids=(id_, *ids), record=None)
