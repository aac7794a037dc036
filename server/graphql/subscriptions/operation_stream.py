"""Run operations that return many messages, once for all clients that request the same one and see the same data.

The first messages are sent to each client alone, by an execution of its own: where the subscription starts, or what the
client missed since its cursor. After that it is one of the listeners of a channel, which evaluates, executes and
serializes each message once. No listener waits for another. One that falls behind reads on from the journal, at its
own pace, until it can listen again. If its messages aren't from the journal, it gets a cursor to resume from, and so do
all of them when the server stops. Nothing here depends on the transport.
"""

import asyncio
import contextvars
from collections import Counter
from collections.abc import AsyncGenerator, Awaitable, Callable, Hashable, Iterator, Mapping
from contextlib import aclosing, contextmanager, suppress
from dataclasses import dataclass, field, replace
from typing import Any, Literal, Protocol

import orjson
import structlog
from graphql import GraphQLError, GraphQLResolveInfo
from strawberry.schema import BaseSchema
from strawberry.types import ExecutionResult
from strawberry.types.execution import PreExecutionError

from engine.database.journal.record_log import NOT_OWNER
from engine.runtime.cancellation import Cancellation
from memql.errors import Refusal
from server.auth.identity import Identity
from server.config.request_limits import RequestLimits
from server.graphql.connections.ranking_cache import RankingCache
from server.graphql.context import SESSION_POSITION, Context
from server.graphql.execution.document_cache import variables_in
from server.graphql.subscriptions.channels import (
    END_OFFSET,
    START,
    Channel,
    EndReason,
    Listener,
    Offset,
    StreamPosition,
    resume_error,
)
from server.graphql.tenant_access import TenantAccess
from server.graphql.types.errors import RefusalError
from server.routing.routes import Route

log = structlog.get_logger(__name__)

MAIN_PATH, APP_PATH = "/graphql", "/graphql/app"
"""The endpoints of MemQL's own schema, and of the one that a tenant's type definitions give."""
_POSITION_SECONDS = 30.0
"""Time without messages after which another node learns the present cursor. If this node fails, the other one reads on
from there."""
PART_NOTE = "part"
"""The member of a part's message with why it is the last one, or else the response keys of its cursor. An error has
none."""


class OwnerLostError(Exception):
    """The connection to the node that has the tenant ended before its response, or no node has the tenant."""


@dataclass(frozen=True, slots=True)
class Operation:
    """An operation, as the client sent it."""

    document: str | None
    variables: Mapping[str, Any] | None = None
    name: str | None = None
    extensions: Mapping[str, Any] | None = None


@dataclass(frozen=True, slots=True)
class Caller:
    """The identity and the tenant of a connection, with the connection's request id. `headers` are those by which
    another node can authenticate it. `is_node` is True if another node has forwarded the operation. `path` is the
    endpoint that it has called. `partition` is the value of its `PARTITION_HEADER`. With `is_part`, the server
    runs the operation in one journal for a subscription to all, which was counted and charged before."""

    identity: Identity
    tenant: str
    request_id: str
    headers: Mapping[str, str] = field(default_factory=dict)
    is_node: bool = False
    path: str = MAIN_PATH
    partition: str | None = None
    chosen_route: Route | None = None
    """Each operation of a connection gets one, since the tenant may be created after the connection."""
    is_part: bool = False

    @property
    def route(self) -> Route:
        return self.chosen_route or Route(self.tenant)


FindSchema = Callable[[Context, str], Awaitable[BaseSchema | Refusal]]
"""Returns the schema of the endpoint with a path, for the tenant of a context."""
FormatResult = Callable[[ExecutionResult, str], Mapping[str, Any]]
"""Formats a result for the caller; takes the result and the request id."""


@dataclass(frozen=True, slots=True)
class StreamMessage:
    """One message as JSON. `errors` is set if the operation was rejected before it started.

    In a cluster, another node may have to continue the operation. It resumes behind `cursor`, which may also come
    without a text. The message that asks for it `is_moving`. With `next_route`, it is repeated in another journal.
    """

    text: str
    errors: str = ""
    cursor: str | None = None
    is_moving: bool = False
    next_route: Route | None = None


RunInJournal = Callable[[Operation, Caller, str | None], AsyncGenerator[StreamMessage]]
"""Runs an operation from a cursor on, in whichever process has the journal of the caller's route."""


class StreamContext(Context):
    """The context of one operation with many messages.

    `part` is the part of it that runs: the `initial` messages for one client, the `live` messages of a channel, or the
    `final` one, which has the cursor to resume from.
    """

    _can_move = False

    def __init__(
        self,
        streams: OperationStreams,
        operation: Operation,
        caller: Caller,
        part: Literal["initial", "live", "final"],
        after: str | None = None,
    ) -> None:
        super().__init__(
            streams.tenants, caller.tenant, caller.identity, streams.limits, streams.rankings, None, caller.route
        )
        self.part = part
        self.after = after
        """Cursor from which the operation resumes, whatever its arguments say."""
        self.operation = operation
        self.schema: BaseSchema | Refusal | None = None
        """The schema with which the operation has started. It keeps it when the types of the tenant change."""
        self.is_metered = part == "initial" and not caller.is_part
        self.merge_parts: Callable[[RunInJournal], AsyncGenerator[StreamMessage]] | None = None
        """Yields the further messages of a subscription to all journals, which has no channel of its own."""
        self.is_interrupted = False
        """Whether those have ended for `end_reason`."""
        self.message_cursor: str | None = None
        """In a part, the `cursor` of the object that the current message is made from."""
        self.channel: Channel | None = None
        self.listener: Listener | None = None
        self.can_catch_up = False
        """Whether the messages that the listener has missed can be read again, without the client noticing."""
        self.position = START
        self.has_position = False
        """Whether the current message has that position; errors have none."""
        self.end_reason: EndReason = "closing"
        self._streams = streams
        self.caller = caller
        self.closing = streams.closing
        """Set when the server stops."""

    def set_position(self, offset: Offset, cursor: str | None) -> None:
        """Set the offset of the next message, and the cursor from which a client resumes behind it."""
        self.position, self.has_position = StreamPosition(offset, cursor), True
        if self.listener is not None:
            self.listener.position = max(self.position, self.listener.position, key=lambda position: position.offset)

    def advance_channel(self, offset: Offset, cursor: str | None = None) -> None:
        """Mark every message up to `offset` as published to the listeners. With `cursor`, they can resume there."""
        assert self.channel is not None
        self.channel.offset = offset
        if cursor:
            self.channel.resume_position = StreamPosition(offset, cursor)
        self.channel.start_event.set()

    def join(self, info: GraphQLResolveInfo[Any], offset: Offset = START.offset) -> Channel:
        """Listen to the channel for this operation from now on. A new channel starts behind `offset`."""
        assert self.part == "initial"
        key = _channel_key(self.operation, self.caller, info)
        self.channel = self._streams.get_channel(key, self, offset)
        self.listener = self.channel.join(self.limits.waiting_messages)
        self.listener.position = self.position
        if self._streams.is_closing:
            self.listener.end("closing")
        return self.channel

    def leave(self) -> None:
        """Stop listening. The client gets no cursor to resume from."""
        if self.channel and self.listener:
            self.channel.leave(self.listener)
        self.listener = None


class StreamConnection(Protocol):
    """A connection that outlives its operations."""

    async def leave(self) -> None:
        """Close the connection after the last message of each operation on it."""
        ...


class OperationStreams:
    """All running operations that return many messages, with their channels and limits."""

    def __init__(
        self,
        find_schema: FindSchema,
        format_result: FormatResult,
        tenants: TenantAccess,
        limits: RequestLimits,
        rankings: RankingCache,
        run_in_journal: RunInJournal,
    ) -> None:
        self.tenants = tenants
        self._run_in_journal = run_in_journal
        tenants.count_subscriptions = self.count_by_name
        self.limits = limits
        self.rankings = rankings
        self.closing = asyncio.Event()
        self._find_schema = find_schema
        self._format_result = format_result
        self._channels: dict[Hashable, Channel] = {}
        self._count_by_principal: Counter[str] = Counter()
        self._open_contexts: set[StreamContext] = set()
        self._context_closed = asyncio.Event()
        self._pumps: set[asyncio.Task[None]] = set()
        self.connections: set[StreamConnection] = set()
        """Connections that outlive an operation; they are closed when the server stops."""

    @property
    def is_closing(self) -> bool:
        """Whether the server is stopping."""
        return self.closing.is_set()

    @property
    def count(self) -> int:
        return self._count_by_principal.total()

    def count_by_name(self, tenant: str) -> Counter[tuple[str, str | None]]:
        """Return the number of running operations of a tenant by principal and name."""
        contexts = (context for context in list(self._open_contexts) if context.route.journal == tenant)
        return Counter(
            (context.principal.id, context.operation.name) for context in contexts if not context.caller.is_part
        )

    @property
    def channel_count(self) -> int:
        return len(self._channels)

    async def run(
        self, operation: Operation, caller: Caller, after: str | None = None
    ) -> AsyncGenerator[StreamMessage]:
        """Yield the messages of an operation: one for a query or mutation, those of a subscription until it ends. With
        `after`, a subscription resumes there."""
        context = StreamContext(self, operation, caller, "initial", after)
        with self._count_operation(caller) as limit_message:
            if limit_message:
                yield self._limit_message(limit_message, context)
                return
            with Cancellation().activate() as cancellation:
                self._open_contexts.add(context)
                try:
                    async with aclosing(self._messages(context)) as messages:
                        async for message in messages:
                            yield message
                except asyncio.CancelledError, GeneratorExit:
                    cancellation.cancel()
                    raise
                finally:
                    self._open_contexts.discard(context)
                    self._context_closed.set()
                    context.leave()
                    await context.close()

    async def _messages(self, context: StreamContext) -> AsyncGenerator[StreamMessage]:
        while True:
            async with aclosing(self._read_and_listen(context)) as messages:
                async for message in messages:
                    yield message
            if not ((listener := context.listener) and listener.end_reason):
                return
            if listener.end_reason != "slow" or not context.can_catch_up or self.is_closing:
                break
            # One record can have more messages than any queue holds, however fast the client is.
            context.after = listener.cursor
            context.is_metered = False
            context.leave()

        async for message in self._interrupt(context, listener.cursor, listener.end_reason):
            yield message

    async def _read_and_listen(self, context: StreamContext) -> AsyncGenerator[StreamMessage]:
        """Yield the messages for one client alone, and then those of its channel until its listener ends."""
        async with aclosing(self._results(context)) as results:
            async for message in results:
                yield message
        if context.is_misplaced:
            yield StreamMessage("", cursor=context.after, is_moving=True, next_route=context.next_route)
            return
        if context.merge_parts:
            await context.close()  # It must not keep the home from moving to another node.
            if context.caller.is_node:
                yield StreamMessage("", cursor=context.position.cursor)
            async with aclosing(context.merge_parts(self._run_in_journal)) as merged:
                async for message in merged:
                    yield message
            if context.is_interrupted:
                async for message in self._interrupt(context, context.position.cursor, context.end_reason):
                    yield message
        if (listener := context.listener) is None:
            return
        if context.caller.is_node:
            yield StreamMessage("", cursor=listener.cursor)
        while True:
            try:
                async with asyncio.timeout(_POSITION_SECONDS if context.caller.is_node else None):
                    next_message = await listener.next()
            except TimeoutError:
                yield StreamMessage("", cursor=listener.cursor)
                continue
            if next_message is None:
                break
            yield StreamMessage(next_message[1], cursor=next_message[0].cursor)

    async def _interrupt(
        self, context: StreamContext, cursor: str | None, reason: EndReason
    ) -> AsyncGenerator[StreamMessage]:
        """Yield the message by which another node, or else the client, resumes a subscription."""
        if reason == "closing" and await self._is_moving(context.caller):
            yield StreamMessage("", cursor=cursor, is_moving=True)
            return
        async for message in self.end(context.operation, context.caller, cursor, reason, context.schema):
            yield message

    async def end(
        self,
        operation: Operation,
        caller: Caller,
        cursor: str | None,
        reason: EndReason,
        schema: BaseSchema | Refusal | None = None,
    ) -> AsyncGenerator[StreamMessage]:
        """Yield the last message of a subscription that this server ends early: the cursor from which to resume."""
        context = StreamContext(self, operation, caller, "final")
        context.position, context.end_reason = StreamPosition(START.offset, cursor), reason
        # A node that has only forwarded the operation doesn't have the tenant, nor therefore its types.
        context.schema = schema or (NOT_OWNER if caller.path == APP_PATH else None)
        async with aclosing(self._results(context)) as results:
            async for message in results:
                yield message
        await context.close()

    async def _is_moving(self, caller: Caller) -> bool:
        """Return whether another node can continue the operations on a tenant that was closed."""
        return caller.is_node or (
            not self.is_closing and await self.tenants.find_owner(caller.route.journal) is not None
        )

    async def _results(self, context: StreamContext) -> AsyncGenerator[StreamMessage]:
        """Execute the operation in this context and yield its messages."""
        operation, variables = context.operation, context.operation.variables
        context.schema = context.schema or await self._find_schema(context, context.caller.path)
        if isinstance(context.schema, Refusal):
            if context.part == "final":
                error = resume_error(context.position.cursor, context.end_reason)
                yield self._format_message(ExecutionResult(data=None, errors=[error]), context)
            elif not context.is_misplaced:
                yield self._format_message(PreExecutionError(data=None, errors=[RefusalError(context.schema)]), context)
            return
        stream = await context.schema.stream(
            operation.document,
            variable_values=dict(variables) if variables is not None else None,
            context_value=context,
            operation_name=operation.name or None,
            operation_extensions=dict(operation.extensions) if operation.extensions is not None else None,
        )
        try:
            async with aclosing(stream):
                async for result in stream:
                    assert isinstance(result, ExecutionResult), "incremental delivery is not enabled"
                    if context.is_misplaced:
                        return
                    yield self._format_message(result, context)
        except GraphQLError as error:
            # Strawberry raises the errors of an invalid document here instead of returning them.
            yield self._format_message(PreExecutionError(data=None, errors=[error]), context)

    def _format_message(self, result: ExecutionResult, context: StreamContext) -> StreamMessage:
        response = dict(self._format_result(result, context.caller.request_id))
        if SESSION_POSITION in (context.operation.extensions or {}):
            response["extensions"] = {**response.get("extensions", {}), "position": context.response_position}
        if context.caller.is_part and context.part == "final":
            response[PART_NOTE] = {"end": context.end_reason}
        elif cursor := context.message_cursor:
            # The identity tells it from a text that merely equals it, whatever aliases the operation has.
            members = (each for value in (result.data or {}).values() for each in (value or {}).items())
            response[PART_NOTE] = {"cursor_keys": [key for key, value in members if value is cursor]}
            context.message_cursor = None
        errors = orjson.dumps(response["errors"]).decode() if isinstance(result, PreExecutionError) else ""
        return StreamMessage(orjson.dumps(response).decode(), errors, context.position.cursor)

    def _limit_message(self, message: str, context: StreamContext) -> StreamMessage:
        error = GraphQLError(message, extensions={"code": "LIMIT_EXCEEDED"})
        return self._format_message(PreExecutionError(data=None, errors=[error]), context)

    @contextmanager
    def _count_operation(self, caller: Caller) -> Iterator[str | None]:
        """Count the operation while it runs. Yield an error message if a limit is reached."""
        key = caller.identity.key
        if caller.is_part:
            yield None
            return
        if self.count >= (maximum := self.limits.subscriptions):
            yield f"the limit `requests.subscriptions` ({maximum:,}) is reached; retry later"
            return
        if self._count_by_principal[key] >= (maximum := self.limits.subscriptions_per_principal):
            yield f"the limit `requests.subscriptions_per_principal` ({maximum:,}) is reached; end a subscription first"
            return
        self._count_by_principal[key] += 1
        try:
            yield None
        finally:
            self._count_by_principal[key] -= 1
            if not self._count_by_principal[key]:
                del self._count_by_principal[key]

    # Channels

    def get_channel(self, key: Hashable, first: StreamContext, offset: Offset) -> Channel:
        """Return the channel with this key. If there is none, start one for the operation of its `first` listener."""
        if existing_channel := self._channels.get(key):
            return existing_channel
        channel = self._channels[key] = Channel(lambda: self._forget(key, channel))
        channel.offset = offset
        # It needs a context of its own: the first client may leave, which cancels the reads in that client's context.
        task_context = contextvars.Context()
        context = StreamContext(self, first.operation, first.caller, "live")
        context.channel, context.schema = channel, first.schema
        channel.task = asyncio.create_task(self._pump(channel, context), context=task_context)
        self._pumps.add(channel.task)
        channel.task.add_done_callback(self._pumps.discard)
        return channel

    def _forget(self, key: Hashable, channel: Channel) -> None:
        if self._channels.get(key) is channel:
            del self._channels[key]

    async def _pump(self, channel: Channel, context: StreamContext) -> None:
        try:
            async with aclosing(self._results(context)) as results:
                async for message in results:
                    position = context.position
                    if not context.has_position:
                        position = StreamPosition(END_OFFSET, position.cursor)
                    channel.publish(position, message.text)
                    context.has_position = False
                    if channel.is_backed_up:  # Within a batch, nothing else lets the listeners send.
                        await asyncio.sleep(0)
        except Exception as error:
            log.error("a subscription failed", exc_info=error)
        finally:
            channel.end()
            await context.close()

    # Shutdown

    async def close(self, seconds: float) -> None:
        """Send every client a cursor to resume from, and wait up to `seconds` until all have it."""
        self.closing.set()
        for context in self._open_contexts:
            if context.listener:
                context.listener.end("closing")
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                while self._open_contexts:
                    self._context_closed.clear()
                    await self._context_closed.wait()
        await asyncio.gather(*(connection.leave() for connection in self.connections))
        for pump in self._pumps:
            pump.cancel()
        await asyncio.gather(*self._pumps, return_exceptions=True)


def _channel_key(operation: Operation, caller: Caller, info: GraphQLResolveInfo[Any]) -> Hashable:
    """Return what clients of the same channel have in common. Their starting points differ, so variables that are used
    only for `after` are left out."""
    arguments = [argument for node in info.field_nodes for argument in node.arguments or ()]
    starting_points = [argument for argument in arguments if argument.name.value == "after"]
    other_parts = [argument for argument in arguments if argument.name.value != "after"]
    selections = [node.selection_set for node in info.field_nodes if node.selection_set]
    ignored_names = variables_in(starting_points, info.fragments) - variables_in(
        [*other_parts, *selections], info.fragments
    )
    variables = {name: value for name, value in (operation.variables or {}).items() if name not in ignored_names}
    variables_json = orjson.dumps(variables, option=orjson.OPT_SORT_KEYS)
    # Everything that decides what is visible. The API key, the session and their expiry do not.
    identity = replace(caller.identity, key="", expires_at=None, session_id=None)
    shows_position = SESSION_POSITION in (operation.extensions or {})
    return (
        caller.route.journal,
        caller.is_part,
        info.schema,
        identity,
        operation.document,
        operation.name,
        variables_json,
        shows_position,
    )
