"""Merge the subscriptions of all journals into one.

It is admitted and counted at home. Each journal then runs the same operation as a part, from its own cursor and without
the changes that it has copied. The parts' messages are passed on as they come, each with the cursors of all journals.
"""

import asyncio
from collections.abc import AsyncGenerator
from contextlib import aclosing, suppress
from dataclasses import replace
from functools import partial
from typing import Any

import orjson
from graphql import GraphQLResolveInfo
from graphql.execution.values import VariableValues, get_argument_values

from engine.runtime.refusals import RefusedError, unwrap
from memql.catalog.partitions import HOME, Partition, PartitionMap
from server.graphql.connections.filter_compiler import check_names
from server.graphql.execution.selection import read_variables, selects_fields_of
from server.graphql.journal_calls.calls import JournalCalls, list_relation_names
from server.graphql.journal_calls.change_cursors import JournalCursors, find_starts, join_cursors
from server.graphql.merging.places import find_filtered_place
from server.graphql.merging.root_field import RootField, require_partition
from server.graphql.subscriptions.channels import START
from server.graphql.subscriptions.feeds import RecordSubscription
from server.graphql.subscriptions.messages import SubscriptionStarted
from server.graphql.subscriptions.operation_stream import (
    PART_NOTE,
    OwnerLostError,
    RunInJournal,
    StreamContext,
    StreamMessage,
)
from server.graphql.subscriptions.relations import RelationFeed
from server.graphql.types.errors import error_of


async def follow_all(info: GraphQLResolveInfo[Any], source: object, after: str | None) -> AsyncGenerator[Any]:
    """Yield the start of a subscription to all journals, or its refusal, and leave the rest to `merge_parts`."""
    stream: StreamContext = info.context
    calls = JournalCalls(stream)
    try:
        tenant = unwrap(await stream.get_tenant())
        if isinstance(source, RecordSubscription):
            unwrap(source.feed.check_access(stream, tenant))
            if isinstance(feed := source.feed, RelationFeed) and feed.kinds:
                unwrap(check_names("relation kind", feed.kinds, await list_relation_names(calls), tenant.catalog.open))
        cursors = await find_starts(calls, after, is_timed=not isinstance(source, RecordSubscription))
    except RefusedError as error:
        yield error_of(error.refusal)
        return
    stream.set_position(START.offset, cursor := join_cursors(calls.partitions, cursors))
    stream.used_journals.update(cursors)
    stream.merge_parts = partial(_merge_parts, stream, calls.partitions, cursors)
    if after is None and selects_fields_of(info, SubscriptionStarted):
        yield SubscriptionStarted(cursor=cursor)


async def _merge_parts(
    stream: StreamContext, partitions: PartitionMap, cursors: JournalCursors, run: RunInJournal
) -> AsyncGenerator[StreamMessage]:
    """Yield the messages of all parts until one ends. Unless that is with an error, set `is_interrupted`."""
    # While the client is slow, further messages wait in their journals, from which each part catches up.
    queue = asyncio.Queue[tuple[Partition, StreamMessage | Exception | None]](stream.limits.waiting_messages)

    async def read(partition: Partition, after: str) -> None:
        caller = replace(stream.caller, chosen_route=stream.route.to(partition), is_node=False, is_part=True)
        try:
            with suppress(OwnerLostError):
                async with aclosing(run(stream.operation, caller, after)) as messages:
                    async for message in messages:
                        await queue.put((partition, message))
        except Exception as error:
            await queue.put((partition, error))
        await queue.put((partition, None))

    tasks = [asyncio.create_task(read(*each)) for each in cursors.items()]
    try:
        while True:
            partition, message = await queue.get()
            if isinstance(message, Exception):
                raise message
            response = orjson.loads(message.text) if message else {}
            note = response.pop(PART_NOTE, {})
            if message is None or "end" in note:
                stream.is_interrupted, stream.end_reason = True, note.get("end", "closing")
                return
            if not (note and message.cursor):  # It is an error.
                yield replace(message, cursor=stream.position.cursor)
                return
            cursors[partition] = message.cursor
            stream.set_position(START.offset, cursor := join_cursors(partitions, cursors))
            for value in filter(None, (response["data"] or {}).values()):
                value.update(dict.fromkeys(note["cursor_keys"], cursor))
            yield StreamMessage(orjson.dumps(response).decode(), cursor=cursor)
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


async def follow_filter(info: GraphQLResolveInfo[Any], source: object, after: str | None) -> AsyncGenerator[Any]:
    """Have a search repeated in the one journal that its filter allows, or yield its refusal."""
    stream: StreamContext = info.context
    variables = VariableValues({}, read_variables(info))
    arguments = get_argument_values(info.parent_type.fields[info.field_name], info.field_nodes[0], variables)
    field = RootField(stream, info, arguments, {})
    try:
        if (place := await find_filtered_place(field, field.read("input.where"))) is None:
            message = f"this tenant has partitions, and `{info.field_name}` covers one of them"
            raise require_partition(message, "filter by one `owner`, or by the domain ORGANIZATION")
    except RefusedError as error:
        yield error_of(error.refusal)
        return
    stream.is_misplaced, stream.next_route = True, stream.route.to(field.own_partition if place == HOME else place)
