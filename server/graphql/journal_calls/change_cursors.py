"""The cursors of the subscriptions and webhooks that cover all journals. Each has one cursor for every journal."""

import asyncio
from collections.abc import Mapping

from engine.database.journal.feed import RECORD_END
from engine.database.live.delivery_queue import Cursor as TimedCursor
from engine.database.read.audit_log import find_split_position
from engine.model.principal import Principal
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.catalog.partitions import HOME, Partition, PartitionMap
from memql.errors import invalid
from server.graphql.connections.cursors import ChangeCursor, format_cursor, parse_cursor, parse_offset
from server.graphql.journal_calls.calls import JournalCalls, gather

type JournalCursors = dict[Partition, str]

_PREFIX = "j1-"


def join_cursors(partitions: PartitionMap, cursors: Mapping[Partition, str]) -> str:
    return ".".join((_PREFIX + partitions.checksum, *(cursors.get(each, "") for each in partitions.partitions)))


async def find_starts(calls: JournalCalls, after: str | None, *, is_timed: bool = False) -> JournalCursors:
    """Return where each of the caller's journals begins: behind `after`, or else now. Reminders have cursors that are
    timed. Raise `RefusedError`."""
    journals, partitions = calls.journals, calls.partitions

    def parse(text: str) -> ChangeCursor | TimedCursor:
        return unwrap(parse_cursor(TimedCursor, text)) if is_timed else unwrap(parse_offset(text))

    if after is None:
        ends = await gather(lambda each: calls.call(each, "find_end", None), journals)
        starts = (TimedCursor(position, at) if is_timed else ChangeCursor(position) for position, at in ends)
        return dict(zip(journals, map(format_cursor, starts), strict=True))
    if after.startswith(_PREFIX):
        name, *texts = after.split(".")
        if name != _PREFIX + partitions.checksum or len(texts) != partitions.count + 1:
            raise _refuse_cursor("this cursor belongs to another tenant, or to this one before its last split")
        cursors = dict(zip(partitions.partitions, texts, strict=True))
        return {each: format_cursor(parse(cursors[each])) for each in journals}
    start = parse(after)
    if start.position and start.position >= await calls.call(HOME, "find_split", None):
        raise _refuse_cursor("this is a place in one journal, but the request covers all partitions of the tenant")
    if isinstance(start, ChangeCursor) and start.change < RECORD_END:
        start = ChangeCursor(max(start.position - 1, 0))  # The split may have divided the changes of its record.
    return dict.fromkeys(journals, format_cursor(start))


def _refuse_cursor(message: str) -> RefusedError:
    hint = "send a cursor that covers all partitions, `0` for the whole history, or none to begin now"
    return RefusedError(invalid("BAD_CURSOR", message, "after", hint))


async def find_end(tenant: Tenant, _: None) -> list[int]:
    return [tenant.record_feed.position, tenant.clock.now()]


async def find_split(tenant: Tenant, _: None) -> int:
    return await asyncio.to_thread(lambda: unwrap(tenant.read_sync(find_split_position, Principal(""))))
