"""Which work of a process goes first. Its threads share one interpreter, so each slows down all others.

No thread can be interrupted. Workers therefore give way before each turn, and before its reads and writes, but only for
a while, so that none starves.
"""

import threading
from collections.abc import Iterable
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


class _Turn(threading.local):
    priority = Priority.CONTEXT
    wait_seconds = 0.0


class Priorities:
    """The work that all tenants of a process have to do, and who is chatting. Thread-safe."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._condition = threading.Condition()
        self._turn = _Turn()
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
        self._turn.priority, self._turn.wait_seconds = priority, _MAX_WAIT_SECONDS.get(priority, 0.0)
        return self.give_way()

    def give_way(self) -> bool:
        """Wait while other work is more urgent than this thread's turn, if it is in one and may still wait. Return
        whether it has waited."""
        turn = self._turn
        if turn.wait_seconds <= 0:
            return False

        def is_first() -> bool:
            return all(each >= turn.priority for each, _ in self._work.values())

        with self._condition:
            if is_first():
                return False
            started_at = self._clock.monotonic()
            is_over = not self._condition.wait_for(is_first, turn.wait_seconds)
            turn.wait_seconds -= turn.wait_seconds if is_over else self._clock.monotonic() - started_at
            return True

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
