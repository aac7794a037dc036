"""Which work of a process goes first. Its threads share one interpreter, so each slows down all others.

No thread can be interrupted. Workers therefore give way before each turn, and before its steps, reads, writes and runs
of a model, but only for a while, so that none starves.
"""

import threading
from collections.abc import Iterable
from dataclasses import dataclass
from enum import IntEnum

from engine.runtime.clock import Clock

CHAT_SECONDS = 300.0
"""Time after a request for a context in which its user counts as chatting."""
_MAX_CHATS = 10_000


class Priority(IntEnum):
    """Kinds of work, the most urgent first."""

    CONTEXT = 0
    CHAT = 1
    """Consolidation of a few messages of somebody who is chatting."""
    IMPORT = 2
    """All other consolidation."""
    INSIGHTS = 3


_MAX_WAIT_SECONDS = {Priority.CHAT: 0.1, Priority.IMPORT: 0.5, Priority.INSIGHTS: 1.0}
"""Longest time that work gives way in one turn."""


@dataclass(slots=True)
class Turn:
    """A turn of a worker, with the time for which it may still give way. Threads that help with it share it."""

    priorities: Priorities | None = None
    priority: Priority = Priority.CONTEXT
    wait_seconds: float = 0.0

    def give_way(self) -> bool:
        """Wait while other work is more urgent, if time is left for that. Return whether it has waited."""
        remaining = self.wait_seconds
        if self.priorities is None or remaining <= 0:
            return False
        waited = self.priorities.wait_until_first(self.priority, remaining)
        if waited is not None:
            self.wait_seconds = remaining - waited
        return waited is not None


class _ThreadState(threading.local):
    turn = Turn()


_thread = _ThreadState()


def current_turn() -> Turn:
    """Return the turn of this thread. That of a request never gives way."""
    return _thread.turn


class Priorities:
    """The work that all tenants of a process have to do, and who is chatting. Thread-safe."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._condition = threading.Condition()
        self._work: dict[object, tuple[Priority, int]] = {}
        self._chats: dict[tuple[str, str], float] = {}
        """When each tenant's users last asked for a context, the earliest first."""
        self.consolidated_chats = 0
        """How often consolidation has finished the messages of a chatting user."""

    def report(self, source: object, priority: Priority, count: int) -> None:
        """Say how many contexts, chats or imports `source` has to work on now, in place of its last report."""
        with self._condition:
            self._work[source] = priority, count
            if not count:
                del self._work[source]
            self._condition.notify_all()

    def count(self, priority: Priority) -> int:
        """Return how much work of this priority is reported."""
        with self._condition:
            return sum(count for each, count in self._work.values() if each is priority)

    def count_consolidated(self, chats: int) -> None:
        with self._condition:
            self.consolidated_chats += chats

    def begin_turn(self, priority: Priority) -> bool:
        """Begin a turn of this thread's work, and give way. Return whether any work was more urgent."""
        _thread.turn = Turn(self, priority, _MAX_WAIT_SECONDS.get(priority, 0.0))
        return _thread.turn.give_way()

    def wait_until_first(self, priority: Priority, max_seconds: float) -> float | None:
        """Wait while other work is more urgent. Return for how many seconds, or None if there was none."""

        def is_first() -> bool:
            return all(other >= priority for other, _ in self._work.values())

        with self._condition:
            if is_first():
                return None
            started_at = self._clock.monotonic()
            is_in_time = self._condition.wait_for(is_first, max_seconds)
            return self._clock.monotonic() - started_at if is_in_time else max_seconds

    def note_chat(self, tenant: str, owners: Iterable[str]) -> None:
        """Note that these users ask for a context."""
        with self._condition:
            now = self._clock.monotonic()
            for owner in owners:
                self._chats.pop((tenant, owner), None)
                self._chats[tenant, owner] = now
            while len(self._chats) > _MAX_CHATS or next(iter(self._chats.values()), now) < now - CHAT_SECONDS:
                del self._chats[next(iter(self._chats))]

    def find_chatting(self, tenant: str) -> set[str]:
        """Return the users of a tenant who are chatting."""
        with self._condition:
            since = self._clock.monotonic() - CHAT_SECONDS
            return {owner for (name, owner), time in self._chats.items() if name == tenant and time >= since}
