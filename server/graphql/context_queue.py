"""The queue in which requests for contexts wait for their turn, and the refusal when a process is overloaded.

A turn of a chat is a context and then a write, which consolidation has to follow. So the queue lets contexts start no
faster than the process writes them and consolidates their messages, and an overload of either shows as delay here. As
in CoDel (RFC 8289), that delay decides, so no capacity has to be known. No write is refused, and no context on which
anything has been spent.

A long queue alone is no overload. A program may send many requests at once, or keep many running, and is just served
more slowly. An overload is a queue that still grows after such a burst.
"""

import asyncio
import math
from bisect import insort
from collections.abc import AsyncIterator, Hashable, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass

from cachetools import TTLCache

from engine.runtime.cancellation import Cancellation, current_cancellation
from engine.runtime.clock import Clock
from engine.runtime.priorities import Priorities, Priority
from memql.errors import unavailable
from server.config.request_limits import RequestLimits
from server.graphql.types.errors import RefusalError

OVERLOADED = "OVERLOADED"
LOCAL_CONCURRENCY = 2
"""Contexts that are written at once with local models: one in Python, while another is in a model or a store."""
REMOTE_CONCURRENCY = 16
"""The same with an embedding API, for which a context waits most of its time."""
MIN_WAITING = 8
"""Waiting requests below which no overload begins, however slow the machine is."""
CHAT_BACKLOG = 8
"""Chats that wait for consolidation from which contexts start only as fast as it proceeds."""
_STALL_SECONDS = 0.5
"""Time without a start after which the next context starts anyway: others may be long, or wait for a model."""
_MAX_STALL_FACTOR = 4
"""The multiple of the usual number of running contexts from which none starts in this way."""
_BURST_RATIO = 3
"""Arrivals for each finished context from which they are a burst, after one second. The ratio grows with the time, so
that no lasting overload passes for one. While none finishes, as when the models are loaded, all are a burst."""
_HELD_BACK_RATE = 10
"""Contexts that count as finished in a second while consolidation holds them back. Hardly any finish then, so steady
arrivals would pass for a burst just when an overload begins."""
_OVERLOAD_SECONDS = 5.0
"""Time after a refusal in which the queue is kept shorter, and no burst is accepted."""
_OVERLOAD_SHARE = 0.4
"""The share of `requests.context_queue_ms` that applies then."""
_LAST_CHANCE_SHARE = 0.25
"""The share of it that a request may spend in the queue, however long it has waited for its memories."""
_RETRY_FACTOR = 10
"""The multiple of it that applies to a repeated request. Otherwise new ones could use up all retries of a client."""
_RETRY_AFTER_MS = 1_000
_TOO_LATE = "contexts wait longer than `requests.context_queue_ms` allows"
_REMEMBERED_REFUSALS, _REMEMBERED_SECONDS = 10_000, 60
_GIVE_WAY_SECONDS = 0.25
"""Longest time that a write of an import waits for contexts."""
_CHATTING_SECONDS = 5.0
"""Time after a context in which another is expected, so that a sync leaves half of the time to them."""
_MAX_PAUSE_SECONDS = 1.0
"""Longest pause of a sync. It counts towards the deadline of its next request."""
_POLL_SECONDS = 0.02
"""Time between two looks at consolidation and at the callers while requests wait."""


class OverloadError(RefusalError):
    """A request for a context is refused for now."""

    def __init__(self, reason: str) -> None:
        hint = f"retry in {_RETRY_AFTER_MS // 1_000} s, or answer without a context"
        super().__init__(unavailable(OVERLOADED, f"the server is overloaded: {reason}", hint, is_temporary=True))
        self.extensions = {**(self.extensions or {}), "retryAfterMs": _RETRY_AFTER_MS}


@dataclass(frozen=True, slots=True)
class Ticket:
    """A request that was admitted. `digest` is the same if it is repeated."""

    digest: int
    is_retry: bool
    admitted_at: float


@dataclass(frozen=True, slots=True, eq=False)
class _Request:
    ticket: Ticket
    arrived_at: float
    cancellation: Cancellation
    turn: asyncio.Future[None]


class ContextQueue:
    """The requests for contexts of one process. Only the event loop's thread changes it."""

    def __init__(self, priorities: Priorities, clock: Clock, limits: RequestLimits, concurrency: int) -> None:
        self._priorities = priorities
        self._clock = clock
        self._max_seconds, self._max_count = limits.context_queue_ms / 1_000 or math.inf, limits.waiting_contexts
        self._concurrency = concurrency
        self._waiting: list[_Request] = []
        self._running: set[_Request] = set()
        self._is_idle = asyncio.Event()
        self._is_idle.set()
        self._timer: asyncio.TimerHandle | None = None
        self._batch_lock = asyncio.Lock()
        self._next_batch_at = -math.inf
        self._started_at = -math.inf
        """When the last context started."""
        self._credit, self._consolidated_chats = 0.0, 0
        """Contexts that may start while consolidation is behind, and its progress when that was computed."""
        self._arrival_count = self._finished_count = self._burst_size = 0
        """The requests since the queue was last empty, and how many of them came as a burst."""
        self._formed_at = 0.0
        self._refused: TTLCache[int, None] = TTLCache(_REMEMBERED_REFUSALS, _REMEMBERED_SECONDS, clock.monotonic)
        self._refused_at = self._overloaded_until = -math.inf
        self.refused_count = 0
        self.abandoned_count = 0
        """Requests that were cancelled while they waited."""

    @property
    def waiting_count(self) -> int:
        return len(self._waiting)

    @property
    def waiting_seconds(self) -> float:
        """The longest time that one of the requests has been in the queue."""
        now = self._clock.monotonic()
        return now - min((request.arrived_at for request in self._waiting), default=now)

    @property
    def seconds_since_refusal(self) -> float | None:
        return self._clock.monotonic() - self._refused_at if self.refused_count else None

    def admit(self, key: Hashable) -> Ticket:
        """Raise `OverloadError` if a new request must be refused. A retry is recognized by its `key`."""
        now = self._clock.monotonic()
        ticket = Ticket(hash(key), hash(key) in self._refused, now)
        max_seconds, max_count = self._max_seconds, MIN_WAITING
        if ticket.is_retry:
            max_seconds *= _RETRY_FACTOR
        elif now < self._overloaded_until:
            max_seconds, max_count = max_seconds * _OVERLOAD_SHARE, 0
        else:
            max_count += self._burst_size
        if len(self._waiting) >= max_count and self.waiting_seconds > max_seconds:
            self._overloaded_until = now + _OVERLOAD_SECONDS
            raise self._refuse(ticket, _TOO_LATE)
        self._refused.pop(ticket.digest, None)
        return ticket

    @asynccontextmanager
    async def take_turn(self, ticket: Ticket) -> AsyncIterator[None]:
        """Wait until a context may be written in the block. Raise `RefusalError` if the queue is full, if it turns out
        to be overloaded, or if the request is cancelled meanwhile."""
        if len(self._waiting) >= self._max_count:
            raise self._refuse(ticket, f"more contexts wait than `requests.waiting_contexts` ({self._max_count:,})")
        turn = asyncio.get_running_loop().create_future()
        request = _Request(ticket, self._clock.monotonic(), current_cancellation(), turn)
        self._count_arrival()
        # One that has waited for its memories passes those that were admitted meanwhile.
        insort(self._waiting, request, key=lambda each: each.ticket.admitted_at)
        try:
            self._advance()
            await request.turn
            yield
        finally:
            self._finished_count += request in self._running
            self._running.discard(request)
            self._advance()

    @contextmanager
    def await_stores(self) -> Iterator[None]:
        """Let imports give way in the block, in which a context waits for the stores to write its user's last turn."""
        source = object()
        self._priorities.report(source, Priority.CONTEXT, 1)
        try:
            yield
        finally:
            self._priorities.report(source, Priority.CONTEXT, 0)

    async def give_way(self) -> None:
        """Wait for a while until no context is being written."""
        with suppress(TimeoutError):
            async with asyncio.timeout(_GIVE_WAY_SECONDS):
                await self._is_idle.wait()

    @asynccontextmanager
    async def share_time(self) -> AsyncIterator[None]:
        """Run one batch of a large sync in the block. While users chat, batches run one at a time, and each is
        followed by a pause of its own length: their commits and the text index can't give way once they have begun."""
        if self._clock.monotonic() - self._started_at > _CHATTING_SECONDS:
            yield
            return

        async with self._batch_lock:
            await asyncio.sleep(max(self._next_batch_at - self._clock.monotonic(), 0))
            began_at = self._clock.monotonic()
            yield
            ended_at = self._clock.monotonic()
            self._next_batch_at = ended_at + min(ended_at - began_at, _MAX_PAUSE_SECONDS)

    def _refuse(self, ticket: Ticket, reason: str) -> OverloadError:
        self._refused[ticket.digest] = None
        self._refused_at = self._clock.monotonic()
        self.refused_count += 1
        return OverloadError(reason)

    def _count_arrival(self) -> None:
        now = self._clock.monotonic()
        if not self._waiting:
            self._arrival_count = self._finished_count = self._burst_size = 0
            self._formed_at = now
        self._arrival_count += 1
        seconds, is_held_back = now - self._formed_at, self._priorities.count(Priority.CHAT) >= CHAT_BACKLOG
        finished = max(self._finished_count, _HELD_BACK_RATE * seconds if is_held_back else 0)
        if self._arrival_count > _BURST_RATIO * seconds * finished:
            self._burst_size = self._arrival_count

    def _advance(self) -> None:
        """Start the requests whose turn it is."""
        self._drop_requests()
        now = self._clock.monotonic()
        self._update_credit()
        while self._waiting and self._may_start(now):
            self._running.add(request := self._waiting.pop(0))
            self._started_at, self._credit = now, max(self._credit - 1, 0)
            request.turn.set_result(None)
        self._priorities.report(self, Priority.CONTEXT, len(self._running))
        if self._running:
            self._is_idle.clear()
        else:
            self._is_idle.set()
        if self._timer:
            self._timer.cancel()
        self._timer = asyncio.get_running_loop().call_later(_POLL_SECONDS, self._advance) if self._waiting else None

    def _drop_requests(self) -> None:
        """Drop the requests of callers who have left, and in an overload those that have waited for too long."""
        now, remaining = self._clock.monotonic(), list[_Request]()
        for request in self._waiting:
            if request.turn.cancelled():
                self.abandoned_count += 1
            elif request.cancellation.is_cancelled:
                self.abandoned_count += 1
                request.turn.set_exception(RefusalError(request.cancellation.refusal))
            elif now < self._overloaded_until and self._is_late(request, now):
                request.turn.set_exception(self._refuse(request.ticket, _TOO_LATE))
            else:
                remaining.append(request)
        self._waiting = remaining

    def _is_late(self, request: _Request, now: float) -> bool:
        """A person also waits while their request waits for its memories, so that time counts. Such a request comes
        first in the queue, and gets a moment there."""
        is_late = now - request.ticket.admitted_at > self._max_seconds and not request.ticket.is_retry
        return is_late and now - request.arrived_at > self._max_seconds * _LAST_CHANCE_SHARE

    def _may_start(self, now: float) -> bool:
        if now - self._started_at > _STALL_SECONDS:
            return len(self._running) < _MAX_STALL_FACTOR * self._concurrency
        return len(self._running) < self._concurrency and self._credit >= 1

    def _update_credit(self) -> None:
        """Allow a context for each chat that was consolidated, and fewer if the backlog has to shrink."""
        backlog, total = self._priorities.count(Priority.CHAT), self._priorities.consolidated_chats
        progress, self._consolidated_chats = total - self._consolidated_chats, total
        if backlog < CHAT_BACKLOG:
            self._credit = self._concurrency
        else:
            self._credit = min(self._credit + progress * CHAT_BACKLOG / backlog, CHAT_BACKLOG)
