"""The rules for a tenant's own fields of Query and Mutation, and for its tools. Their statements run in one journal."""

from collections.abc import Mapping
from typing import Any

from graphql import OperationType

from engine.database.query.queries import compile_cached
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from memql.catalog.partitions import HOME, Partition
from server.graphql.app.own_calls import OwnCall
from server.graphql.app.parameters import build_parameters
from server.graphql.app.tools import prepare_call
from server.graphql.merging.home_checks import check_text
from server.graphql.merging.places import has_request
from server.graphql.merging.root_field import Answer, RootField
from server.graphql.merging.typed_fields import check_queries
from server.graphql.merging.typed_reads import TypedReads
from server.routing.routes import TYPED_FIELD
from server.typedefs.statements import list_written_labels


async def run_field(field: RootField) -> Answer:
    async def check(journal: Partition) -> None:
        if field.spans_partitions:
            await _check_reads(field, journal)
        if journal == HOME:
            await check_home(field)

    # After a first request that was written at home, its statement may match nothing, and so wouldn't get there.
    if await _may_write_at_home(field) and await has_request(field, HOME, _find_key_path(field)):
        return await field.run_alone(HOME)
    # The caller's partition has copies of all that is at home, and passes on a write that belongs there.
    return await field.run_alone(field.own_partition, check)


async def _may_write_at_home(field: RootField) -> bool:
    """A mutation of private nodes must work while the home is unavailable, and so doesn't ask it."""
    if field.read(_find_key_path(field)) is None:
        return False
    call = await _describe_call(field)

    def writes_no_private_type(tenant: Tenant) -> bool:
        compiled = unwrap(compile_cached(call.field.statement, tenant.catalog_for(call.principal)))
        labels = list_written_labels(compiled.query)
        return compiled.writes and not any(
            node.is_private for node in call.types.nodes.values() if node.label in labels
        )

    return unwrap(await field.context.run_on_tenant(writes_no_private_type))


def _find_key_path(field: RootField) -> str:
    return "idempotencyKey" if TYPED_FIELD in _read_metadata(field) else "input.idempotencyKey"


async def _check_reads(field: RootField, journal: Partition) -> None:
    own_field = (await _describe_call(field)).field
    queries = {own_field.name: own_field.statement}
    if TYPED_FIELD not in _read_metadata(field):
        await check_queries(field, journal, queries, None, reads_past=False)
        return
    reads = TypedReads(field.info)
    await check_queries(field, journal, queries | reads.queries, reads.memories_field, reads_past=reads.reads_past)


async def check_home(field: RootField) -> None:
    call = await _describe_call(field)
    await check_text(field, call.principal, call.field.statement, call.bind_parameters(), _find_key_path(field))


async def _describe_call(field: RootField) -> OwnCall:
    if typed_field := _read_metadata(field).get(TYPED_FIELD):
        _, api, own_field = typed_field
        return OwnCall(field.context, api.types, own_field, build_parameters(api.types, own_field, field.arguments))
    writes = field.info.operation.operation is OperationType.MUTATION
    values = field.read("input") if writes else field.arguments
    return await prepare_call(field.context, values["name"], values.get("arguments"), writes=writes)


def _read_metadata(field: RootField) -> Mapping[str, Any]:
    return dict(field.info.parent_type.fields[field.info.field_name].extensions["strawberry-definition"].metadata)
