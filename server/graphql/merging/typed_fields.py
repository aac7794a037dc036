"""The rules for the root fields of the typed API. A field runs in the journal of the nodes that its keys name, unless
it would miss private items of the others there."""

import asyncio
from collections.abc import AsyncGenerator, Mapping, Sequence
from contextlib import aclosing
from dataclasses import replace
from itertools import product
from typing import Any

from graphql import GraphQLResolveInfo

from engine.database.query.plan_runner import run_or_refuse
from engine.database.query.private_reads import Entry, allows_private_match, has_private_match, list_entries
from engine.database.query.queries import compile_cached
from engine.database.query.read_times import view_of_all_times
from engine.database.read.read_options import ReadOptions
from engine.database.write.decide.placement import SPANS_PARTITIONS
from engine.model.partitions import is_shared
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql import ir
from memql.catalog.partitions import HOME, Partition, describe_partition
from memql.errors import Refusal, conflict, invalid
from memql.syntax.quoting import quote_member
from server.graphql.app.inputs import ID
from server.graphql.app.required_relations import refuse_deletion
from server.graphql.app.rows import RowReader
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context
from server.graphql.journal_calls.calls import decode_principal, encode_principal, gather
from server.graphql.merging.feeds import follow_all
from server.graphql.merging.places import has_request, locate
from server.graphql.merging.root_field import Answer, RootField, check_answers, require_partition
from server.graphql.merging.typed_reads import THIS, TypedReads, format_arrow
from server.graphql.queries.arguments import read_options
from server.graphql.types.errors import error_of
from server.graphql_calls import PARTITION_REQUIRED
from server.typedefs.definitions import NodeType

_OWN, _SHARED, _OF_ANOTHER = range(3)
"""The order in which the nodes with one key are preferred, as by `RowReader.find_by_key`."""


async def run_field(field: RootField) -> Answer:
    reads = TypedReads(field.info)

    async def check(journal: Partition) -> None:
        await check_queries(field, journal, reads.queries, reads.memories_field, reads_past=reads.reads_past)
        if journal == HOME and reads.is_deletion:
            await check_deletion(field)

    return await field.run_alone(await _find_journal(field, reads), check)


async def check_queries(
    field: RootField, journal: Partition, queries: Mapping[str, str], memories_field: str | None, *, reads_past: bool
) -> None:
    call = {
        "principal": encode_principal(field.context.principal),
        "queries": queries,
        "reads_past": reads_past,
        "memories_field": memories_field,
    }
    others = [partition for partition in field.journals[1:] if partition != journal and queries]
    await gather(lambda partition: field.call(partition, "check_reads", call), others)


async def check_deletion(field: RootField) -> None:
    """Raise `RefusedError` if a mutation at home deletes a node to which a private one has a required relation."""
    reads = TypedReads(field.info)
    dependents = [
        (node, relation)
        for node in reads.api.types.nodes.values()
        for relation in node.relations
        if relation.type.name == reads.node.name and relation.type.is_required and not relation.type.is_list
    ]
    if not (reads.is_deletion and reads.own_key and dependents) or await has_request(field, HOME, "idempotencyKey"):
        return
    (answer,) = check_answers([await field.inspect(HOME, "find_keys")])
    for (_, _, id_), (node, relation) in product(answer.notes["matches"][0], dependents):
        pattern = f"(:{quote_member(node.label)}){format_arrow(relation)}({THIS})"
        query = f"MATCH {pattern} WHERE id({THIS}) = '{id_}' RETURN 1"
        try:
            await check_queries(field, HOME, {f"{node.name}.{relation.name}": query}, None, reads_past=False)
        except RefusedError as error:
            if error.refusal.problems[0].code != PARTITION_REQUIRED:
                raise
            raise refuse_deletion(node, relation, "") from None


async def _find_journal(field: RootField, reads: TypedReads) -> Partition:
    # The partition of any other caller has all that they see, and passes on what belongs to the home.
    is_at_home = field.spans_partitions and not reads.node.is_private
    default: Partition = HOME if is_at_home else field.own_partition
    if not reads.keys:
        return default

    # After the first request, its key may name another node, or none.
    has_requests = await gather(lambda journal: has_request(field, journal, "idempotencyKey"), field.journals)
    if any(has_requests):
        return field.journals[has_requests.index(True)]
    if not field.spans_partitions:
        return default

    journals = await _locate_keys(field, reads)
    partitions = journals - {HOME}
    if len(partitions) > 1:
        message = "the nodes that this write names are in different partitions of the tenant"
        raise RefusedError(invalid(SPANS_PARTITIONS, message, "", "put their owners into one group"))
    return partitions.pop() if partitions else default


async def _locate_keys(field: RootField, reads: TypedReads) -> set[Partition]:
    """Return the journals of the nodes that the keys name, as far as there are any."""
    if all(ID in key for _, key in reads.keys):
        return set((await locate(field, (key[ID] for _, key in reads.keys))).values())

    async def find(partition: Partition) -> Answer:
        return await field.inspect(partition, "find_keys")

    # No other partition can have a node that comes before the caller's own, or the organization's.
    answers = check_answers([await find(field.own_partition)])
    if not all(matches and matches[0][0] != _OF_ANOTHER for matches in answers[0].notes["matches"]):
        answers += check_answers(await gather(find, set(field.journals) - {HOME, field.own_partition}))

    journals: set[Partition] = set()
    for index, (node, key) in enumerate(reads.keys):
        matches = [match for answer in answers for match in answer.notes["matches"][index]]
        if not matches and key is reads.own_key:  # The field fails before it comes to the other keys.
            break
        if not matches:
            continue
        rank, journal, _ = min(matches, key=lambda match: match[0])
        if rank == _OF_ANOTHER and len(matches) > 1:
            message = f"several owners have a `{node.name}` with this `{next(iter(key))}`"
            raise RefusedError(conflict("AMBIGUOUS", message, "", f"name it by `{ID}`, or act for its owner"))
        journals.add(journal)
    return journals


async def find_keys_here(context: Context, info: GraphQLResolveInfo[Any]) -> dict[str, Any]:
    """Return for each key of a field the rank, journal and ID of the nodes that this journal would choose from."""
    reads = TypedReads(info)
    partition = context.route.partition

    def find(reader: RowReader, node: NodeType, key: Mapping[str, Any]) -> Sequence[tuple[int, Partition, str]]:
        owner = reads.find_key_owner(key, context.principal.id)
        state = run_or_refuse(lambda: reader.find_by_key(node, key, "", owner))
        if isinstance(state, Refusal) and state.problems[0].code == "AMBIGUOUS":
            return [(_OF_ANOTHER, partition, "")] * 2
        if (item := unwrap(state)) is None:
            return []
        if is_shared(item):
            return [(_SHARED, HOME, item.id)]
        return [(_OWN if item.owner == context.principal.id else _OF_ANOTHER, partition, item.id)]

    def find_all(builder: ResponseBuilder) -> dict[str, Any]:
        reader = RowReader(reads.api, builder.view, builder.limits)
        return {"matches": [find(reader, node, key) for node, key in reads.keys]}

    options = read_options(context, reads.arguments.get("as_of"), reads.arguments.get("valid_at"), None, False)
    return await context.read(find_all, options)


async def check_reads_here(partition: Tenant, call: Mapping[str, Any]) -> None:
    """Raise `RefusedError` if one of the queries of `TypedReads` may match private items of this partition."""
    principal = decode_principal(call["principal"])
    place = describe_partition(partition.catalog.partition)
    if call["memories_field"]:
        try:
            await partition.readiness.memory_progress(partition.position, partition.limits.recent_memory_wait_ms).wait()
        except RefusedError as error:  # The messages that aren't read yet may name a node.
            if error.refusal.problems[0].code != "CONSOLIDATION_OFF":
                raise _refuse_read(call["memories_field"], place) from error

    def check() -> None:
        with partition.read_view(principal, ReadOptions(at_least=partition.position)) as present:
            for name, text in call["queries"].items():
                view = replace(present, catalog=present.own_catalog)
                query = unwrap(compile_cached(text, view.catalog)).query
                if call["reads_past"] or query.times:
                    view = view_of_all_times(view)
                if any(has_private_match(view, query, entry, {}) for entry in _list_entries(name, query)):
                    raise _refuse_read(name, place)

    await asyncio.to_thread(check)


def _list_entries(name: str, query: ir.Query) -> list[Entry]:
    if _is_root_field(name):
        return list_entries(query)
    first_clause = query.parts[0].clauses[0]
    assert isinstance(first_clause, ir.Match)
    return list_entries(query, {node for node in first_clause.pattern.nodes if node.name == THIS})


def _is_root_field(name: str) -> bool:
    return name.isidentifier()


def _refuse_read(name: str, place: str) -> RefusedError:
    message = f"this request runs in one journal of the tenant, and `{name}` may miss private items in {place}"
    return require_partition(message, "act for a user" if _is_root_field(name) else "leave that field out")


async def follow_changes(info: GraphQLResolveInfo[Any], source: Any, after: str | None) -> AsyncGenerator[Any]:
    """Start a subscription. The items that it will meet don't exist yet, so the types decide whether it is refused."""
    stream = info.context
    reads = TypedReads(info)

    def check(tenant: Tenant) -> None:
        catalog = replace(tenant.catalog, plain_names=tenant.catalog.types.names)
        for name, text in reads.queries.items():
            entries = _list_entries(name, unwrap(compile_cached(text, catalog)).query)
            if any(allows_private_match(catalog.types, entry) for entry in entries):
                raise _refuse_read(name, "the partitions")

    if refusal := await stream.run_on_tenant(check):
        yield error_of(refusal)
        return
    types = [reads.node, *(reads.api.types.nodes[relation.type.name] for relation in reads.node.relations)]
    is_at_home = not any(type_.is_private for type_ in types)
    messages = source.initial_messages(stream, after) if is_at_home else follow_all(info, source, after)
    async with aclosing(messages):
        async for message in messages:
            yield message
