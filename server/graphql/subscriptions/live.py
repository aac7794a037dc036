"""Subscriptions to live queries: all rows, or the differences since a cursor, and then each further difference.

The engine evaluates the rows once for all clients with the same query. The first message is read for each client alone;
its offset decides which messages of the channel follow it.
"""

from collections.abc import AsyncGenerator, Sequence
from contextlib import aclosing
from dataclasses import dataclass
from typing import Any

from graphql import GraphQLResolveInfo

from engine.database.journal.record_log import NOT_OWNER
from engine.database.live.delivery_queue import Cursor as LiveCursor
from engine.database.live.delivery_queue import Delta, Resume, Snapshot
from engine.database.live.row_diff import Row
from engine.database.query.result import ids_by_root, plain_rows, relation_ends
from engine.tenant.tenant import Tenant
from memql.catalog.catalog import Catalog
from memql.errors import Refusal, invalid
from server.graphql.connections.cursors import format_cursor, parse_cursor
from server.graphql.queries.memql import columns_of, to_outcome
from server.graphql.subscriptions.channels import END_OFFSET
from server.graphql.subscriptions.messages import LiveDelta, LiveRow, LiveSnapshot, resume_message
from server.graphql.subscriptions.operation_stream import StreamContext
from server.graphql.types.errors import error_of
from server.graphql.types.scalars import Position


@dataclass(frozen=True, slots=True)
class LiveQuerySubscription:
    """A subscription to one live query."""

    text: str
    params: Any
    info: GraphQLResolveInfo[Any]

    async def initial_messages(self, stream: StreamContext, after: str | None) -> AsyncGenerator[Any]:
        """Yield all rows, or the differences since the cursor."""
        tenant = await stream.get_tenant()
        cursor = self._parse_cursor(tenant, after)
        if isinstance(cursor, Refusal) or isinstance(tenant, Refusal):
            yield error_of(cursor) if isinstance(cursor, Refusal) else None
            return
        channel = stream.join(self.info)
        # The channel must have its offset first, or messages between the two could be lost.
        await channel.start_event.wait()
        # One client at a time, since each takes one of the `limits.live_queries`.
        async with (
            channel.open_lock,
            aclosing(tenant.live_queries.listen(self.text, self.params, stream.principal, after=cursor)) as live,
        ):
            message = await anext(live)
        if isinstance(message, Snapshot | Delta):
            stream.set_position((message.revision, 0), format_cursor(message.cursor))
            yield await _build_message(tenant, stream, message)
        else:
            stream.leave()
            yield self._last_message(message)

    async def live_messages(self, stream: StreamContext) -> AsyncGenerator[Any]:
        """Yield each further difference."""
        tenant = await stream.get_tenant()
        if isinstance(tenant, Refusal):
            stream.set_position(END_OFFSET, None)
            yield error_of(tenant)
            return
        cursor: str | None = None
        async with aclosing(tenant.live_queries.listen(self.text, self.params, stream.principal)) as live:
            async for message in live:
                if isinstance(message, Snapshot):
                    stream.advance_channel((message.revision, 0))
                elif isinstance(message, Delta):
                    stream.set_position((message.revision, 0), format_cursor(message.cursor))
                    yield await _build_message(tenant, stream, message)
                elif message is NOT_OWNER or (isinstance(message, Resume) and message.reason == "closing"):
                    return
                else:
                    stream.set_position(END_OFFSET, cursor)
                    yield self._last_message(message)
                    return
                cursor = format_cursor(message.cursor)

    def _parse_cursor(self, tenant: Tenant | Refusal, after: str | None) -> LiveCursor | Refusal | None:
        if isinstance(tenant, Refusal):
            return tenant
        if not isinstance(self.params, dict):
            return invalid("INVALID_TYPE", "the parameters must be a map", "params", 'such as {"name": "Ada"}')
        return None if after is None else parse_cursor(LiveCursor, after)

    def _last_message(self, message: Resume | Refusal) -> Any:
        if isinstance(message, Resume):
            return resume_message(format_cursor(message.after) if message.after else None, message.reason)
        return to_outcome(message, self.text)


async def _build_message(tenant: Tenant, stream: StreamContext, message: Snapshot | Delta) -> LiveSnapshot | LiveDelta:
    rows = message.rows if isinstance(message, Snapshot) else (*message.added, *message.changed)
    roots = relation_ends([row.values for row in rows])
    ids: Any = await tenant.read(lambda view: ids_by_root(view, roots), stream.principal) if roots else {}
    cursor, position = format_cursor(message.cursor), Position(message.cursor.position)
    stream.show_position(position)
    if isinstance(message, Delta):
        return LiveDelta(
            cursor=cursor,
            position=position,
            added=_rows(message.added, ids, tenant.catalog),
            changed=_rows(message.changed, ids, tenant.catalog),
            removed=list(message.removed),
        )
    return LiveSnapshot(
        cursor=cursor,
        position=position,
        columns=columns_of(message.columns),
        rows=_rows(message.rows, ids, tenant.catalog),
        ordered=message.is_ordered,
        notices=list(message.notices),
        reset_reason=message.reason or None,
    )


def _rows(rows: Sequence[Row], ids: Any, catalog: Catalog) -> list[LiveRow]:
    plain_values = plain_rows([row.values for row in rows], ids)
    return [
        LiveRow(key=row.key, row=values, place=row.index, values=row.values, catalog=catalog)
        for row, values in zip(rows, plain_values, strict=True)
    ]
