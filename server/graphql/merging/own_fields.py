"""The rules for a tenant's own fields of Query and Mutation, and for its tools. Their statements run in one journal."""

from collections.abc import Mapping
from typing import Any

from graphql import OperationType

from memql.catalog.partitions import HOME, Partition
from server.graphql.app.own_calls import OwnCall
from server.graphql.app.parameters import build_parameters
from server.graphql.app.tools import prepare_call
from server.graphql.merging.home_checks import check_text
from server.graphql.merging.root_field import Answer, RootField
from server.graphql.merging.typed_fields import check_queries
from server.graphql.merging.typed_reads import TypedReads
from server.routing.routes import TYPED_FIELD


async def run_field(field: RootField) -> Answer:
    async def check(journal: Partition) -> None:
        if field.spans_partitions:
            await _check_reads(field, journal)
        if journal == HOME:
            await check_home(field)

    # The caller's partition has copies of all that is at home, and passes on a write that belongs there.
    return await field.run_alone(field.own_partition, check)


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
    key_path = "idempotencyKey" if TYPED_FIELD in _read_metadata(field) else "input.idempotencyKey"
    await check_text(field, call.writer, call.field.statement, call.parameters, key_path)


async def _describe_call(field: RootField) -> OwnCall:
    if typed_field := _read_metadata(field).get(TYPED_FIELD):
        _, api, own_field = typed_field
        return OwnCall(field.context, api.types, own_field, build_parameters(api.types, own_field, field.arguments))
    writes = field.info.operation.operation is OperationType.MUTATION
    values = field.read("input") if writes else field.arguments
    return await prepare_call(field.context, values["name"], values.get("arguments"), writes=writes)


def _read_metadata(field: RootField) -> Mapping[str, Any]:
    return dict(field.info.parent_type.fields[field.info.field_name].extensions["strawberry-definition"].metadata)
