"""The number and the durations of a tenant's requests in each minute of the last hour, in memory."""

import math
import threading
from collections import Counter
from dataclasses import dataclass, field

from engine.runtime.clock import Clock

MINUTES = 60
_MINUTE = 60_000_000
_STEPS_PER_DOUBLING = 8
"""Durations are rounded to the nearest of these steps, by at most 4.4 %, so that a minute takes little memory."""
_MIN_MILLISECONDS = 0.01


@dataclass(slots=True)
class Durations:
    """A histogram of durations."""

    steps: Counter[int] = field(default_factory=Counter)

    def add(self, milliseconds: float) -> None:
        self.steps[round(math.log2(max(milliseconds, _MIN_MILLISECONDS)) * _STEPS_PER_DOUBLING)] += 1

    def find_percentile(self, share: float) -> float | None:
        """Return the milliseconds that this share of the durations does not exceed; None if there are none."""
        remaining = share * self.steps.total()
        for step, count in sorted(self.steps.items()):
            if (remaining := remaining - count) <= 0:
                return float(2 ** (step / _STEPS_PER_DOUBLING))
        return None


class RequestTimes:
    """The requests of one tenant since it was opened. Thread-safe."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._minutes: dict[int, Durations] = {}
        self._lock = threading.Lock()

    def add(self, milliseconds: float) -> None:
        """Count a request that has ended now."""
        minute = self._clock.now() // _MINUTE
        with self._lock:
            if minute not in self._minutes:
                self._minutes = {key: each for key, each in self._minutes.items() if abs(minute - key) < MINUTES}
                self._minutes[minute] = Durations()
            self._minutes[minute].add(milliseconds)

    def read_last_hour(self) -> dict[int, Durations]:
        """Return each minute by its start in microseconds, the present one last."""
        last = self._clock.now() // _MINUTE
        with self._lock:
            return {
                minute * _MINUTE: Durations(self._minutes.get(minute, Durations()).steps.copy())
                for minute in range(last - MINUTES + 1, last + 1)
            }
