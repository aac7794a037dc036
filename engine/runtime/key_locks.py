"""Locks by key, such as one for each owner of a tenant."""

import threading
from collections.abc import Hashable, Iterator, Set
from contextlib import contextmanager


class KeyLocks:
    """Several keys are acquired together, so their order can't cause a deadlock. Any thread may release them."""

    def __init__(self) -> None:
        self._condition = threading.Condition()
        self._held: set[Hashable] = set()
        self._awaited: list[Set[Hashable]] = []

    def try_acquire(self, keys: Set[Hashable]) -> bool:
        """Acquire the keys unless one is held or awaited: a busy worker must not starve a thread that waits."""
        with self._condition:
            is_free = all(keys.isdisjoint(others) for others in (self._held, *self._awaited))
            if is_free:
                self._held.update(keys)
            return is_free

    def release(self, keys: Set[Hashable]) -> None:
        with self._condition:
            self._held.difference_update(keys)
            self._condition.notify_all()

    @contextmanager
    def hold(self, keys: Set[Hashable]) -> Iterator[None]:
        """Wait for the keys, and hold them during the block."""
        with self._condition:
            self._awaited.append(keys)
            self._condition.wait_for(lambda: keys.isdisjoint(self._held))
            self._awaited.remove(keys)
            self._held.update(keys)
        try:
            yield
        finally:
            self.release(keys)
