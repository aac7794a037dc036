"""Share one running subscription among all clients that requested the same one: a channel and its listeners.

Every message has an offset. A listener skips the messages up to its own position, so that none is lost or repeated
between those that were sent to it alone and those of the channel. The channel never waits for a listener: each has a
bounded queue.
"""

import asyncio
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from graphql import GraphQLError

Offset = tuple[int, int]
"""The order of a message among all messages of a channel."""


class StreamPosition(NamedTuple):
    """The offset of a message, and the cursor from which a client resumes behind it."""

    offset: Offset
    cursor: str | None = None


START = StreamPosition((-1, 0))
END_OFFSET: Offset = (2**62, 0)
"""The offset of the last message of a channel."""

EndReason = Literal["slow", "closing"]


@dataclass(slots=True, eq=False)
class Listener:
    """One client of a channel. It gets the messages behind its position; at most `max_waiting` are queued."""

    channel: Channel
    max_waiting: int
    position: StreamPosition = START
    """Position of the latest message that was sent to this client alone."""
    end_reason: EndReason | None = None
    """Why the client gets no more messages although the subscription has more; None if it has none."""
    _queued_position: StreamPosition = START
    _queue: deque[tuple[StreamPosition, str]] = field(default_factory=deque)
    _is_ended: bool = False
    _wakeup: asyncio.Future[None] | None = None

    @property
    def cursor(self) -> str | None:
        """Return the cursor from which to resume behind all messages that were sent or queued."""
        positions = [self.position, self._queued_position]
        if not self._is_ended:
            positions.append(self.channel.resume_position)
        return max(positions, key=lambda position: position.offset).cursor

    @property
    def is_backed_up(self) -> bool:
        return not self._is_ended and 2 * len(self._queue) >= self.max_waiting

    def put(self, position: StreamPosition, text: str) -> None:
        """Queue a message. A full queue ends the listener with the reason `slow`."""
        if self._is_ended or position.offset <= self.position.offset:
            return
        if len(self._queue) >= self.max_waiting:
            self.end("slow")
            return
        self._queued_position = position
        self._queue.append((position, text))
        self._notify()

    def end(self, reason: EndReason | None = None) -> None:
        """Accept no more messages; those in the queue are still delivered."""
        if not self._is_ended:
            if reason != "slow":
                self._queued_position = max(self._queued_position, self.channel.resume_position)
            self._is_ended, self.end_reason = True, reason
            self._notify()

    def _notify(self) -> None:
        if self._wakeup is not None and not self._wakeup.done():
            self._wakeup.set_result(None)

    async def next(self) -> tuple[StreamPosition, str] | None:
        """Wait for the next message and return it with its position; None after the last one."""
        while True:
            while self._queue:
                position, text = self._queue.popleft()
                if position.offset > self.position.offset:
                    return position, text
            if self._is_ended:
                return None
            self._wakeup = asyncio.get_running_loop().create_future()
            await self._wakeup


class Channel:
    """One running operation that is shared by its listeners. It ends when the last of them leaves."""

    def __init__(self, on_end: Callable[[], None]) -> None:
        self.offset: Offset = START.offset
        """Every message up to this offset has been published."""
        self.resume_position = START
        """The latest position from which clients can resume that have received all messages."""
        self.start_event = asyncio.Event()
        self.open_lock = asyncio.Lock()
        """Serializes the clients that join, for sources in which each of them takes a slot of its own."""
        self.is_ended = False
        self.task: asyncio.Task[None] | None = None
        self._listeners: set[Listener] = set()
        self._last_message: str | None = None
        self._on_end = on_end

    def join(self, max_waiting: int) -> Listener:
        listener = Listener(self, max_waiting)
        self._listeners.add(listener)
        if self._last_message is not None:
            listener.put(StreamPosition(END_OFFSET), self._last_message)
        if self.is_ended:
            listener.end()
        return listener

    def leave(self, listener: Listener) -> None:
        listener.end()
        self._listeners.discard(listener)
        if not self._listeners and not self.is_ended:
            self.end()
            if self.task:
                self.task.cancel()

    @property
    def is_backed_up(self) -> bool:
        """Whether the queue of a listener is half full."""
        return any(listener.is_backed_up for listener in self._listeners)

    def publish(self, position: StreamPosition, text: str) -> None:
        if position.offset == END_OFFSET:
            self._last_message = text
        else:
            self.offset = position.offset
        for listener in self._listeners:
            listener.put(position, text)

    def end(self) -> None:
        """End the channel. If it has no last message, its listeners end with the reason `closing` and get a cursor to
        resume from."""
        self.is_ended = True
        self.start_event.set()
        self._on_end()
        for listener in self._listeners:
            listener.end(None if self._last_message is not None else "closing")


def resume_error(after: str | None, reason: EndReason) -> GraphQLError:
    """Return the error that ends a subscription early, for a client that gets no message for that."""
    cause = "too many messages were waiting" if reason == "slow" else "the server is stopping"
    message = f"the subscription ended because {cause}; subscribe again, from `after` on"
    return GraphQLError(message, extensions={"code": "SUBSCRIPTION_ENDED", "retryable": True, "after": after})
