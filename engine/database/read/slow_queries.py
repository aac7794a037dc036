"""Remember the slow queries of a tenant for its administrators."""

import threading
from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from engine.limits import Limits
from engine.runtime.clock import Clock


@dataclass(slots=True)
class SlowQuery:
    """A query that took long: when it began, in microseconds, who sent it, and its number of rows; None if it was
    refused or stopped."""

    text: str
    principal: str
    started_at: int
    milliseconds: float = 0.0
    rows: int | None = None


class SlowQueryLog:
    """The last `limits.slow_queries` queries that took at least `limits.slow_query_ms`."""

    def __init__(self, limits: Limits, clock: Clock) -> None:
        self._min_milliseconds, self._clock = limits.slow_query_ms, clock
        self._queries: deque[SlowQuery] = deque(maxlen=limits.slow_queries)
        self._lock = threading.Lock()

    @contextmanager
    def measure(self, text: str, principal: str) -> Iterator[SlowQuery]:
        """Measure the time of the block, which sets `rows`, and remember the query if it was slow."""
        query, started_at = SlowQuery(text, principal, self._clock.now()), self._clock.monotonic()
        try:
            yield query
        finally:
            query.milliseconds = (self._clock.monotonic() - started_at) * 1000
            if query.milliseconds >= self._min_milliseconds:
                with self._lock:
                    self._queries.append(query)

    def newest_first(self) -> list[SlowQuery]:
        with self._lock:
            return list(self._queries)[::-1]

    def clear(self) -> None:
        """Forget all queries: their texts may contain what was erased."""
        with self._lock:
            self._queries.clear()
