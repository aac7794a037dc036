"""A circuit breaker: after several failures in a row, or if the API asks to wait for long, it pauses all requests, and
then a single one tests whether the API works again."""

import math
import threading

from engine.openai_api.failure import ApiNames, Failure
from engine.runtime.clock import Clock


class CircuitBreaker:
    """Pauses requests: after `max_failures` in a row for `pause_seconds`, and if the API asks to wait for more than
    `max_wait_seconds`, for as long as it asks. Safe to use from any thread."""

    def __init__(
        self, names: ApiNames, clock: Clock, max_failures: int, pause_seconds: float, max_wait_seconds: float
    ) -> None:
        self._names, self._clock = names, clock
        self._max_failures, self._pause_seconds, self._max_wait_seconds = max_failures, pause_seconds, max_wait_seconds
        self._lock = threading.Lock()
        self._failures, self._last_problem = 0, ""
        self._paused_until: float | None = None
        self._is_testing = False

    def check(self) -> Failure | None:
        """Return None if a request may be sent. After a pause only one request may, and the others wait for its
        result."""
        with self._lock:
            if pause := self._pause():
                return pause
            self._is_testing = self._paused_until is not None
            return None

    def pause(self) -> Failure | None:
        """Return why requests are paused, or None."""
        with self._lock:
            return self._pause()

    def _pause(self) -> Failure | None:
        if self._paused_until is None:
            return None
        remaining = self._paused_until - self._clock.monotonic()
        if remaining <= 0 and not self._is_testing:
            return None
        count = f"{self._failures} failures in a row" if self._failures > 1 else "a failure"
        message = f"the {self._names.title} is paused after {count}; the last: {self._last_problem}"
        hint = f"the next attempt is in {max(1, math.ceil(remaining)):,} seconds"
        return Failure(self._names.problem("RESTS", message, hint), is_sent=False)

    def record_success(self) -> None:
        with self._lock:
            self._failures, self._paused_until, self._is_testing = 0, None, False

    def record_failure(self, failure: Failure) -> None:
        if failure.is_text_fault:  # the API responded correctly
            self.record_success()
            return
        with self._lock:
            self._is_testing = False
            self._failures += 1
            self._last_problem = failure.problem.message
            pause = failure.retry_after if failure.retry_after > self._max_wait_seconds else 0.0
            if self._failures >= self._max_failures:
                pause = max(self._pause_seconds, failure.retry_after)
            if pause:
                self._paused_until = self._clock.monotonic() + pause
