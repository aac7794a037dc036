"""Subscriptions to the records of the journal, from any cursor on.

The offset of a message is the position of its record in the journal, and the index of the change within it: one record
can change many things. The messages for a record are read at its position, with the permissions of the caller. They are
therefore the same whenever they are read; only erasure changes them later.
"""

import asyncio
from collections.abc import AsyncGenerator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any, Protocol

from graphql import GraphQLResolveInfo

from engine.database.journal.feed import RECORD_END, concerns
from engine.database.journal.record_log import NOT_OWNER
from engine.database.read.audience import find_reader
from engine.database.read.private_changes import remove_copied_changes
from engine.model.record_format import Record
from engine.runtime.cancellation import run_in_thread
from engine.runtime.refusals import RefusedError
from engine.tenant.tenant import Tenant
from memql.errors import Refusal, invalid
from server.graphql.connections.cursors import ChangeCursor, format_cursor, parse_offset
from server.graphql.execution.selection import selects_fields_of
from server.graphql.subscriptions.channels import END_OFFSET, Offset
from server.graphql.subscriptions.messages import SubscriptionStarted
from server.graphql.subscriptions.operation_stream import StreamContext
from server.graphql.types.errors import error_of

_BATCH_SECONDS = 0.005
"""Seconds to wait for further records before reading them, since each read takes a thread."""
_BATCH_MESSAGES = 256
"""Messages that are read before the first of them is sent. More would take memory while a client is slow."""


def _cursor_text(offset: Offset) -> str:
    return format_cursor(ChangeCursor(*offset))


class RecordFeed(Protocol):
    """A source of messages about new records, for one caller."""

    def check_access(self, stream: StreamContext, tenant: Tenant) -> Refusal | None:
        """Return a refusal if the caller may not subscribe to this feed."""
        ...

    def messages(self, stream: StreamContext, tenant: Tenant, record: Record) -> Sequence[tuple[int, Any]] | Refusal:
        """Return the messages for a record, each with the index of its change. Blocks the calling thread."""
        ...


@dataclass(frozen=True, slots=True)
class _MessageBatch:
    """The messages up to `end_offset`, in order. After a refusal there are no more."""

    messages: Sequence[tuple[Offset, Any]]
    end_offset: Offset
    refusal: Refusal | None = None


@dataclass(frozen=True, slots=True)
class RecordSubscription:
    """A subscription to records. As a part, its feed gets only the journal's own changes, unless it `needs_copies`."""

    feed: RecordFeed
    info: GraphQLResolveInfo[Any]
    needs_copies: bool = False

    async def initial_messages(self, stream: StreamContext, after: str | None) -> AsyncGenerator[Any]:
        """Yield the cursor at which the subscription starts, or the messages since `after`."""
        tenant = await stream.get_tenant()
        offset = self._start_offset(stream, tenant, after)
        if isinstance(offset, Refusal):
            yield error_of(offset)
            return
        assert isinstance(tenant, Tenant)
        stream.can_catch_up = True
        stream.set_position(offset, _cursor_text(offset))
        if after is None:
            stream.join(self.info, offset)
            if selects_fields_of(self.info, SubscriptionStarted):
                yield SubscriptionStarted(cursor=_cursor_text(offset))
            return
        try:
            # Read most of a long backlog before joining the channel, whose messages would fill the queue meanwhile.
            is_behind = True
            while is_behind:
                end_offset = tenant.record_feed.position, RECORD_END
                async for message in self._messages_between(stream, tenant, offset, end_offset):
                    yield message
                offset = end_offset
                is_behind = tenant.record_feed.position > offset[0] + tenant.limits.apply_records
            channel = stream.join(self.info, offset)
            async for message in self._messages_between(
                stream, tenant, offset, min(channel.offset, (tenant.position, RECORD_END))
            ):
                yield message
        except RefusedError as error:
            yield error_of(error.refusal)

    async def live_messages(self, stream: StreamContext) -> AsyncGenerator[Any]:
        """Yield the messages for each new record, until the tenant closes."""
        tenant = await stream.get_tenant()
        assert stream.channel is not None
        offset = stream.channel.offset
        try:
            if isinstance(tenant, Refusal):
                raise RefusedError(tenant)
            feed = tenant.record_feed
            while True:
                reader = find_reader(tenant.rights, tenant.catalog, stream.principal)
                if not await feed.wait_for_records(offset[0], reader) or feed.is_closed:
                    return

                end_offset = feed.position, RECORD_END
                offset = feed.skip_records(offset[0], reader), RECORD_END
                if offset < end_offset:
                    await asyncio.sleep(_BATCH_SECONDS)
                    end_offset = feed.position, RECORD_END
                    async for message in self._messages_between(stream, tenant, offset, end_offset):
                        yield message
                    offset = end_offset
                stream.advance_channel(offset, _cursor_text(offset))
        except RefusedError as error:
            if error.refusal is not NOT_OWNER:
                stream.set_position(END_OFFSET, _cursor_text(offset))
                yield error_of(error.refusal)

    def _start_offset(self, stream: StreamContext, tenant: Tenant | Refusal, after: str | None) -> Offset | Refusal:
        if isinstance(tenant, Refusal):
            return tenant
        if refusal := self.feed.check_access(stream, tenant):
            return refusal
        if after is None:
            return tenant.record_feed.position, RECORD_END
        offset = parse_offset(after)
        if not isinstance(offset, Refusal) and offset[0] > tenant.record_feed.position:
            message = "this cursor is ahead of the tenant: it belongs to another tenant, or its records were lost"
            return invalid("BAD_CURSOR", message, "after", "subscribe without `after`")
        return offset

    async def _messages_between(
        self, stream: StreamContext, tenant: Tenant, offset: Offset, end_offset: Offset
    ) -> AsyncGenerator[Any]:
        """Yield the messages behind `offset` and up to `end_offset`."""
        while offset < end_offset:
            batch = await run_in_thread(partial(self._read_batch, stream, tenant, offset, end_offset))
            for message_offset, message in batch.messages:
                stream.set_position(message_offset, _cursor_text(message_offset))
                stream.show_position(message_offset[0])
                yield message
            if batch.refusal:
                raise RefusedError(batch.refusal)
            offset = batch.end_offset

    def _read_batch(self, stream: StreamContext, tenant: Tenant, offset: Offset, end_offset: Offset) -> _MessageBatch:
        previous_position = offset[0] if offset[1] == RECORD_END else offset[0] - 1
        records = tenant.read_sync(lambda _: tenant.record_feed.read_records(previous_position), stream.principal)
        if isinstance(records, Refusal):
            return _MessageBatch((), offset, records)
        messages: list[tuple[Offset, Any]] = []
        if stream.caller.is_part and not self.needs_copies:
            records = [remove_copied_changes(tenant.columns, tenant.adjacency, each) for each in records]
        reader = find_reader(tenant.rights, tenant.catalog, stream.principal)
        for record in records:
            if record.position > end_offset[0]:
                return _MessageBatch(messages, end_offset)
            if reader is not None and not concerns(tenant.record_feed.find_audience(record), reader):
                continue
            record_messages = self.feed.messages(stream, tenant, record)
            if isinstance(record_messages, Refusal):
                return _MessageBatch(messages, offset, record_messages)
            offset_messages = (((record.position, index), message) for index, message in record_messages)
            messages += [
                (message_offset, message) for message_offset, message in offset_messages if message_offset > offset
            ]
            if len(messages) >= _BATCH_MESSAGES:
                return _MessageBatch(messages, (record.position, RECORD_END))
        return _MessageBatch(messages, (records[-1].position, RECORD_END) if records else end_offset)
