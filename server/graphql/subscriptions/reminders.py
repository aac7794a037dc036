"""Subscriptions to reminders: a message whenever goals or tasks come due, also for the time when the client was away.

The cursor of a message is a position and a time. The channel of a subscription moves from one cursor to the next. A
client that resumes gets the difference between its own cursor and that of the channel, and then what the channel sends.
"""

import asyncio
from collections.abc import AsyncGenerator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Any

from graphql import GraphQLResolveInfo

from engine.database.journal.record_log import NOT_OWNER
from engine.database.live.delivery_queue import Cursor
from engine.database.live.reminders import (
    Agenda,
    Reminder,
    ReminderFilter,
    find_new_reminders,
    read_agenda,
    update_agenda,
)
from engine.database.read.audience import find_reader
from engine.database.read.lookup import find_items
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.model.principal import Principal
from engine.runtime.cancellation import run_in_thread
from engine.runtime.refusals import RefusedError, unwrap
from engine.tenant.tenant import Tenant
from memql.errors import Refusal, invalid
from server.graphql.connections.cursors import format_cursor, parse_cursor
from server.graphql.connections.listing import vector_stores
from server.graphql.execution.selection import nested_fields, requested_fields, selects_fields_of
from server.graphql.subscriptions.channels import END_OFFSET, Offset
from server.graphql.subscriptions.messages import ItemReminder, RemindersDue, SubscriptionStarted
from server.graphql.subscriptions.operation_stream import StreamContext
from server.graphql.types.errors import error_of
from server.graphql.types.scalars import Position, Timestamp

_MAX_WAIT = 1.0
"""Longest wait in seconds between two checks of the clock, which can be adjusted, and machines can sleep."""
_BATCH_SECONDS = 0.05
"""Seconds to wait for further records: the reminders may be read again for each."""


@dataclass(frozen=True, slots=True)
class ReminderSubscription:
    """A subscription to the reminders of one assignee, or of all."""

    wanted: ReminderFilter
    info: GraphQLResolveInfo[Any]

    async def initial_messages(self, stream: StreamContext, after: str | None) -> AsyncGenerator[Any]:
        """Yield the cursor at which the subscription starts, or what has come due since `after`."""
        tenant = await stream.get_tenant()
        cursor = _parse_cursor(tenant, after)
        if isinstance(tenant, Refusal) or isinstance(cursor, Refusal):
            yield error_of(tenant if isinstance(tenant, Refusal) else cursor)  # type: ignore[arg-type]
            return
        channel = stream.join(self.info)
        await channel.start_event.wait()
        while cursor and channel.offset < _offset_of(cursor) and not channel.is_ended:  # noqa: ASYNC110
            await asyncio.sleep(_BATCH_SECONDS)  # Another channel, from which the cursor is, was ahead.
        if channel.is_ended:
            return
        at, position = offset = channel.offset
        current_cursor = Cursor(position, at)
        if cursor is None:
            stream.set_position(offset, format_cursor(current_cursor))
            if selects_fields_of(self.info, SubscriptionStarted):
                yield SubscriptionStarted(cursor=format_cursor(current_cursor))
            return
        try:
            earlier, current = [
                await run_in_thread(partial(read_agenda, tenant, stream.principal, self.wanted, each))
                for each in (cursor, current_cursor)
            ]
            reminders = find_new_reminders(earlier, current)
            stream.set_position(offset, format_cursor(current_cursor))
            if reminders:
                yield await self._build_message(stream, tenant, current_cursor, reminders)
        except RefusedError as error:
            stream.leave()
            yield error_of(error.refusal)

    async def live_messages(self, stream: StreamContext) -> AsyncGenerator[Any]:
        """Yield what comes due, until the tenant closes."""
        tenant = await stream.get_tenant()
        if isinstance(tenant, Refusal):
            stream.set_position(END_OFFSET, None)
            yield error_of(tenant)
            return
        cursor = _current_cursor(tenant)
        try:
            agenda = await run_in_thread(partial(read_agenda, tenant, stream.principal, self.wanted, cursor))
            stream.advance_channel(_offset_of(cursor))
            while not tenant.record_feed.is_closed:
                await _wait(tenant, stream.principal, agenda)
                cursor = _current_cursor(tenant, agenda.cursor)
                previous_agenda, update = agenda, partial(update_agenda, tenant, stream.principal, self.wanted)
                agenda = await run_in_thread(partial(update, previous_agenda, cursor))
                if reminders := find_new_reminders(previous_agenda, agenda):
                    message = await self._build_message(stream, tenant, cursor, reminders)
                    stream.set_position(_offset_of(cursor), format_cursor(cursor))
                    yield message
                else:
                    stream.advance_channel(_offset_of(cursor), format_cursor(cursor))
        except RefusedError as error:
            if error.refusal is not NOT_OWNER:
                stream.set_position(END_OFFSET, None)
                yield error_of(error.refusal)

    async def _build_message(
        self, stream: StreamContext, tenant: Tenant, cursor: Cursor, reminders: Sequence[Reminder]
    ) -> RemindersDue:
        """Return the message with the items as they are at the cursor."""
        fields = nested_fields(requested_fields(self.info), "reminders", "item")

        def build(view: ReadView) -> list[ItemReminder]:
            states = find_items(view, {reminder.id for reminder in reminders})
            builder = stream.response_builder(view)
            items = dict(zip(states, builder.items(list(states.values()), fields), strict=True))
            return [
                ItemReminder(item=items[each.id], time=Timestamp(each.time), is_due=each.is_due)
                for each in reminders
                if each.id in items
            ]

        options = ReadOptions(as_of=cursor.position, valid_at=cursor.at, stores=vector_stores(fields))
        due = unwrap(await tenant.read(build, stream.principal, options))
        return RemindersDue(cursor=format_cursor(cursor), position=Position(cursor.position), reminders=due)


def _parse_cursor(tenant: Tenant | Refusal, after: str | None) -> Cursor | Refusal | None:
    if isinstance(tenant, Refusal) or after is None:
        return None
    cursor = parse_cursor(Cursor, after)
    if isinstance(cursor, Refusal) or (
        cursor.position <= tenant.record_feed.position and cursor.at <= tenant.clock.now()
    ):
        return cursor
    message = "this cursor is ahead of the tenant: it belongs to another tenant, or its records were lost"
    return invalid("BAD_CURSOR", message, "after", "subscribe without `after`")


def _current_cursor(tenant: Tenant, previous: Cursor | None = None) -> Cursor:
    """Return the present position and time. The time is later than that of the previous cursor, even if the clock was
    set back."""
    return Cursor(tenant.record_feed.position, max(tenant.clock.now(), previous.at + 1 if previous else 0))


def _offset_of(cursor: Cursor) -> Offset:
    return cursor.at, cursor.position


async def _wait(tenant: Tenant, principal: Principal, agenda: Agenda) -> None:
    """Wait until there are new records that may concern the principal, or the next reminder is due."""
    feed = tenant.record_feed
    position = agenda.cursor.position
    reader = find_reader(tenant.rights, tenant.catalog, principal)
    delay = (agenda.next_time - tenant.clock.now()) / 1_000_000
    with suppress(TimeoutError):
        async with asyncio.timeout(min(max(delay, 0), _MAX_WAIT)):
            if await feed.wait_for_records(feed.skip_records(position, reader), reader):
                await asyncio.sleep(_BATCH_SECONDS)
