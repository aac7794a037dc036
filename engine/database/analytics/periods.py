"""The period of analytics, divided into hours, days, weeks or months at the caller's offset from UTC."""

from dataclasses import dataclass
from typing import Literal, get_args

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.limits import Limits
from engine.runtime.refusals import RefusedError
from memql.errors import Problem, Reason, Refusal, invalid

Interval = Literal["hour", "day", "week", "month"]

MAX_UTC_OFFSET = 18 * 3_600
"""In seconds, as in ISO 8601 libraries."""
_DRAWN_INTERVALS = 100
"""If the caller names no interval, it is the shortest of which the period has at most this many."""
_SECOND, _HOUR, _DAY = 1_000_000, 3_600_000_000, 86_400_000_000
_LENGTHS = {"hour": _HOUR, "day": _DAY, "week": 7 * _DAY}
_FIRST_MONDAY = 4 * _DAY
_FIRST_TIME, _LAST_TIME = -62_135_596_800 * _SECOND, 253_402_300_800 * _SECOND - 1
"""The years 1 to 9999, which a response can show."""


@dataclass(frozen=True, slots=True)
class Period:
    """The time from `start` until before `end`, in microseconds. `starts` are those of its intervals; the first and the
    last interval may be only partly in it."""

    start: int
    end: int
    interval: Interval
    starts: Numbers

    def includes(self, times: Numbers) -> Mask:
        mask: Mask = (times >= self.start) & (times < self.end)
        return mask

    def count(self, times: Numbers, weights: Numbers | NDArray[np.float64] | None = None) -> list[int]:
        """Return how many of these times, which are in the period, each interval has, or the sum of their weights."""
        indexes = np.maximum(np.searchsorted(self.starts, times, "right") - 1, 0)
        return [int(total) for total in np.bincount(indexes, weights, len(self.starts)).tolist()]


@dataclass(frozen=True, slots=True)
class PeriodRequest:
    """What a caller says about the period. `utc_offset` is in seconds."""

    start: int | None = None
    end: int | None = None
    interval: Interval | None = None
    utc_offset: int = 0

    def __post_init__(self) -> None:
        if abs(self.utc_offset) > MAX_UTC_OFFSET or self.utc_offset % 900:
            message = f"an offset from UTC is a multiple of 900 seconds, from {-MAX_UTC_OFFSET} to {MAX_UTC_OFFSET}"
            raise RefusedError(invalid("INVALID_VALUE", message, "utcOffset", "such as 7200 for +02:00"))

    def find_end(self, now: int) -> int:
        """Return the end of the period: by default that of today."""
        return self._find_starts(self._number(now, "day") + 1, 1, "day").item() if self.end is None else self.end

    def resolve(self, now: int, first_activity: int | None, limits: Limits) -> Period:
        """Return the period. Without a start it begins on the day of `first_activity`, or as early as the limit allows.
        Raise `RefusedError` if it is empty or has too many intervals."""
        end, max_count = self.find_end(now), limits.analytics_intervals
        start = self.start
        if start is None:
            first_time = end - 1 if first_activity is None else min(first_activity, end - 1)
            start = self._find_starts(self._number(first_time, "day"), 1, "day").item()
        if start >= end:
            hint = "`to` is by default the end of today"
            raise RefusedError(invalid("INVALID_VALUE", "`from` must be before `to`", "from", hint))
        counts = {name: self._number(end - 1, name) - self._number(start, name) + 1 for name in get_args(Interval)}
        fitting = (name for name, count in counts.items() if count <= min(_DRAWN_INTERVALS, max_count))
        interval: Interval = self.interval or next(fitting, "month")
        if counts[interval] > max_count and self.start is not None:
            raise RefusedError(_too_many_intervals(counts[interval], interval, max_count))
        count = min(counts[interval], max_count)
        starts = self._find_starts(self._number(end - 1, interval) - count + 1, count, interval)
        return Period(max(start, int(starts[0])), end, interval, starts)

    def _number(self, time: int, interval: Interval) -> int:
        """Return the number of the interval that has this time."""
        local_time = time + self.utc_offset * _SECOND
        if interval == "month":
            return int(np.datetime64(local_time, "us").astype("datetime64[M]").astype(np.int64))
        return (local_time - _FIRST_MONDAY) // _LENGTHS[interval]

    def _find_starts(self, first: int, count: int, interval: Interval) -> Numbers:
        numbers = np.arange(first, first + count, dtype=np.int64)
        if interval == "month":
            local_starts = numbers.astype("datetime64[M]").astype("datetime64[us]").astype(np.int64)
        else:
            local_starts = numbers * _LENGTHS[interval] + _FIRST_MONDAY
        starts: Numbers = np.clip(local_starts - self.utc_offset * _SECOND, _FIRST_TIME, _LAST_TIME)
        return starts


def _too_many_intervals(count: int, interval: Interval, max_count: int) -> Refusal:
    message = f"the period has {count:,} {interval}s, more than `analytics_intervals` allows ({max_count:,})"
    hint = "choose a longer `interval` or a shorter period, or raise `limits.analytics_intervals`"
    return Refusal(Reason.LIMIT, (Problem("LIMIT_EXCEEDED", message, "interval", hint),))
