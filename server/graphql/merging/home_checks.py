"""Ask the partitions before a statement or an undo runs at home, which doesn't see their private items.

No lock is held, so what users write between the check and the write isn't noticed.
"""

import asyncio
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from engine.database.query.parameters import bind_parameters
from engine.database.query.private_reads import Entry, find_written_variables, has_private_match, list_entries
from engine.database.query.queries import compile_cached
from engine.database.query.read_times import view_of_all_times
from engine.database.query.writes.statement import WriteStatement, build_request
from engine.database.query.writes.transactions import check_drafts
from engine.database.read.read_options import ReadOptions
from engine.database.write.decide.placement import SPANS_PARTITIONS
from engine.model.commands import Undo
from engine.model.events import RecordUndone
from engine.model.home_records import CheckHomeUndo
from engine.model.partitions import MisplacedWrite
from engine.model.principal import Principal
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql import ir
from memql.catalog.partitions import HOME, describe_partition
from memql.compiler import CompiledQuery
from memql.errors import Refusal, invalid
from memql.ir.updates import Delete
from memql.ir.visitor import walk_ir
from memql.types.values import from_json, to_json
from server.graphql.journal_calls.calls import decode_principal, encode_principal, gather
from server.graphql.merging.places import has_request
from server.graphql.merging.root_field import RootField


async def check_statement(field: RootField) -> None:
    """Raise `RefusedError` if private items that the caller sees may change what a statement does at home."""
    params = field.read("input.params") or {}
    await check_text(field, field.context.principal, field.read("input.statement"), params, "input.idempotencyKey")


async def check_text(field: RootField, writer: Principal, text: str, params: Any, key_path: str) -> None:
    """Do the same for the statement of any field, whose idempotency key is at `key_path`."""
    context = field.context
    principal = replace(writer, receives_grants=False)
    is_named = context.route.is_fixed

    def needs_check(tenant: Tenant) -> bool:
        compiled = _compile(tenant, text, principal)
        if isinstance(compiled, Refusal) or not compiled.writes or not isinstance(params, dict):
            return False
        return _deletes_without_detach(compiled) or bool(_list_entries(compiled, is_named=is_named))

    if not unwrap(await context.run_on_tenant(needs_check)) or await has_request(field, HOME, key_path):
        return
    call = {
        "principal": encode_principal(principal),
        "statement": text,
        "params": to_json(params),
        "is_named": is_named,
    }
    await gather(lambda partition: field.call(partition, "check_statement", call), field.journals[1:])


async def check_statement_here(partition: Tenant, call: Mapping[str, Any]) -> None:
    principal = decode_principal(call["principal"])
    params: Any = from_json(call["params"])

    def check() -> None:
        compiled = unwrap(_compile(partition, call["statement"], principal))
        parameters = unwrap(bind_parameters(compiled.parameters, params))
        options = ReadOptions(at_least=partition.position, stores=compiled.required_stores)
        with partition.read_view(principal, options) as view:
            searched_view = view_of_all_times(view) if compiled.query.times else view
            for entry in _list_entries(compiled, is_named=call["is_named"]):
                if has_private_match(searched_view, compiled.query, entry, params):
                    raise _refuse_statement(partition)
            if _deletes_without_detach(compiled):
                request = build_request(compiled, parameters)
                check_drafts(WriteStatement(partition, compiled, parameters, principal, request), view)

    await asyncio.to_thread(check)


def _compile(tenant: Tenant, text: str, principal: Principal) -> CompiledQuery | Refusal:
    statistics = tenant.statistics.statistics(principal, tenant.clock.now())
    return compile_cached(text, tenant.catalog_for(principal), statistics)


def _list_entries(compiled: CompiledQuery, *, is_named: bool) -> list[Entry]:
    """Whoever names the home means to change its items only. Any other statement comes from the caller's partition,
    which has found no private item among those to change, but hasn't looked at skipped rows or later transactions."""
    skips_rows = any(isinstance(part, ir.Project) and part.skip for part in walk_ir(compiled.query))
    if is_named or not (skips_rows or compiled.has_transactions):
        return list_entries(compiled.query, find_written_variables(compiled.query))
    return list_entries(compiled.query)


def _deletes_without_detach(compiled: CompiledQuery) -> bool:
    deletions = (part for part in walk_ir(compiled.query) if isinstance(part, Delete) and not part.detach)
    return any(target.type.name != "relation" for deletion in deletions for target in deletion.targets)


def _refuse_statement(partition: Tenant) -> RefusedError:
    place = describe_partition(partition.catalog.partition)
    message = f"this statement writes at the tenant's home, which lacks private items in {place} that it may match"
    hint = (
        "query first, and pass the result as a parameter. To leave private items out, give each node of the patterns "
        "`domain: 'organization'`"
    )
    return RefusedError(invalid(SPANS_PARTITIONS, message, "", hint))


async def check_undo(field: RootField) -> None:
    """Raise `RefusedError` if anybody's private items use what an undo at home would retire, or don't fit its types."""
    arguments = field.read("input") or field.arguments
    principal = encode_principal(field.context.principal)
    selection = {name: arguments.get(name) for name in ("position", "through", "run")}
    positions = await field.call(HOME, "list_undone", {"principal": principal, **selection})
    if positions and not await has_request(field, HOME, "input.idempotencyKey"):
        call = {"principal": principal, "positions": positions}
        await gather(lambda partition: field.call(partition, "check_undo", call), range(field.partitions.count))


async def list_undone_here(home: Tenant, call: Mapping[str, Any]) -> list[int] | Refusal:
    """Return the positions that an undo would take back; none if the home will refuse it by itself."""
    command = Undo(position=call["position"], through=call["through"], run=call["run"])
    decision = await asyncio.to_thread(home.preview, command, decode_principal(call["principal"]))
    if isinstance(decision, Refusal):
        return decision if decision.is_temporary else []
    return [event.position for event in decision.events if isinstance(event, RecordUndone)]


async def check_undo_here(partition: Tenant, call: Mapping[str, Any]) -> Refusal | None:
    command = CheckHomeUndo(home_positions=tuple(call["positions"]))
    decision = await asyncio.to_thread(partition.preview, command, decode_principal(call["principal"]))
    # A partition checks its data against types before it finds that they are declared elsewhere.
    return decision if isinstance(decision, Refusal) and not isinstance(decision, MisplacedWrite) else None
