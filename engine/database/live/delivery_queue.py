"""The messages to a subscriber of a live query, and the bounded queue from which it takes them."""

import asyncio
import threading
from collections import deque
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from engine.database.live.row_diff import Row
from engine.database.query.result import Column
from memql.errors import Refusal


class Cursor(NamedTuple):
    """A position and a time in microseconds. They identify the state of the rows that a subscriber has."""

    position: int
    at: int


@dataclass(frozen=True, slots=True)
class Snapshot:
    """All rows of the query. `is_ordered`: the rows have an index. `reason` says why a subscriber that wanted to resume
    gets a snapshot. `revision` counts the different results of the query: deltas with a higher revision apply to this
    snapshot."""

    cursor: Cursor
    columns: tuple[Column, ...]
    rows: tuple[Row, ...]
    is_ordered: bool = False
    notices: tuple[str, ...] = ()
    reason: str = ""
    revision: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Delta:
    """The difference to the rows at the cursor before. To apply it to ordered rows, take out removed and changed rows,
    then insert changed and added rows at their index, lowest index first."""

    cursor: Cursor
    added: tuple[Row, ...] = ()
    changed: tuple[Row, ...] = ()
    removed: tuple[str, ...] = ()
    revision: int = field(default=0, compare=False)


@dataclass(frozen=True, slots=True)
class Resume:
    """The last message of a subscription that the server ends. A new subscription after this cursor loses nothing; None
    means from the beginning."""

    after: Cursor | None
    reason: Literal["slow", "closing"]


type LiveMessage = Snapshot | Delta | Resume | Refusal
"""A refusal is always the last message."""


class Subscriber:
    """The message queue of one subscriber. Call `put` from any thread, and `next` in the event loop that created it."""

    def __init__(self, after: Cursor | None, max_pending: int) -> None:
        self.after = after
        self.is_ended = False
        self._max_pending = max_pending
        self._last_cursor = after
        self._messages: deque[LiveMessage] = deque()
        self._loop = asyncio.get_running_loop()
        self._has_message = asyncio.Event()
        self._lock = threading.Lock()

    def put(self, message: LiveMessage) -> None:
        """Add a message. If the queue is full, the subscription ends with a message that says where to resume."""
        with self._lock:
            if self.is_ended:
                return
            if isinstance(message, Snapshot | Delta):
                if len(self._messages) >= self._max_pending:
                    message = Resume(self._last_cursor, "slow")
                else:
                    self._last_cursor = message.cursor
            self.is_ended = isinstance(message, Resume | Refusal)
            self._messages.append(message)
        with suppress(RuntimeError):  # The event loop is closed, so nothing reads the queue.
            self._loop.call_soon_threadsafe(self._has_message.set)

    def close(self) -> None:
        """End the subscription because the tenant is closed."""
        self.put(Resume(self._last_cursor, "closing"))

    async def next(self) -> LiveMessage | None:
        """Wait for the next message; None after the last one."""
        while True:
            with self._lock:
                if self._messages:
                    return self._messages.popleft()
                if self.is_ended:
                    return None
                self._has_message.clear()
            await self._has_message.wait()
