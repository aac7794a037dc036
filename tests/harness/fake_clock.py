"""Clocks that a test controls, so that waits take no time."""

from engine.runtime.clock import SystemClock


class FakeClock:
    """A clock that advances only during `wait`, and records each wait."""

    def __init__(self) -> None:
        self.waits: list[float] = []
        self.seconds = 1_000.0

    def now(self) -> int:
        return int(self.seconds * 1e6)

    def monotonic(self) -> float:
        return self.seconds

    def entropy(self, count: int) -> bytes:
        return bytes(count)

    def wait(self, seconds: float) -> None:
        self.waits.append(seconds)
        self.seconds += seconds


class ManualClock(SystemClock):
    """A clock that shows the time that a test sets."""

    def __init__(self) -> None:
        self.time = super().now()

    def now(self) -> int:
        return self.time


class SkippingClock(SystemClock):
    """A clock whose seconds can be skipped, so that what is due later is due now."""

    skipped_seconds = 0.0

    def monotonic(self) -> float:
        return super().monotonic() + self.skipped_seconds

    def boottime(self) -> float:
        return super().boottime() + self.skipped_seconds
