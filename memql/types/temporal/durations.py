"""Durations of months, days and seconds.

The three are stored separately, since a month has no fixed number of days and a day no fixed number of seconds. A
fraction of a month or a day is converted to the smaller unit by its average length: a month has 30.436875 days, a day
24 hours. Fractions of a nanosecond are dropped.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from fractions import Fraction
from math import isfinite

from memql.types.temporal.calendar import quotient, remainder
from memql.types.temporal.datetimes import DAY, SECOND
from memql.types.temporal.errors import InvalidTimeError

SECONDS_PER_MONTH = 2_629_746
"""Seconds in an average month: 400 years have 146,097 days."""
INT64_LIMIT = 2**63
"""Months, days and seconds must each fit in 64 bits."""
UNITS: Mapping[str, tuple[str, int]] = {
    "years": ("months", 12),
    "quarters": ("months", 3),
    "months": ("months", 1),
    "weeks": ("days", 7),
    "days": ("days", 1),
    "hours": ("nanos", 3_600 * SECOND),
    "minutes": ("nanos", 60 * SECOND),
    "seconds": ("nanos", SECOND),
    "milliseconds": ("nanos", 1_000_000),
    "microseconds": ("nanos", 1_000),
    "nanoseconds": ("nanos", 1),
}
"""For each unit its group, and its size in the smallest unit of that group."""
Amount = int | float | Fraction


@dataclass(frozen=True, slots=True)
class Duration:
    """A duration as openCypher defines it. Two durations are equal if months, days and time are equal.

    `seconds` is rounded down and `nanos` is never negative: -0.5 seconds are -1 second and 500,000,000 nanoseconds.
    """

    months: int = 0
    days: int = 0
    seconds: int = 0
    nanos: int = 0

    def __post_init__(self) -> None:
        assert 0 <= self.nanos < SECOND
        if not all(-INT64_LIMIT <= each < INT64_LIMIT for each in (self.months, self.days, self.seconds)):
            raise InvalidTimeError(
                "this duration is too long: its months, days or seconds do not fit in 64 bits", code="Q211"
            )

    @property
    def time_nanos(self) -> int:
        """Return seconds and nanoseconds together, in nanoseconds."""
        return self.seconds * SECOND + self.nanos

    @property
    def sort_key(self) -> tuple[int, int, int, int]:
        """Return the key for sorting: the length in nanoseconds with average months, then the components."""
        day_nanos = self.days * DAY
        return (
            self.months * SECONDS_PER_MONTH * SECOND + day_nanos + self.time_nanos,
            self.months,
            self.days,
            self.seconds,
        )

    def add(self, other: Duration, sign: int = 1) -> Duration:
        return create_duration(
            self.months + sign * other.months, self.days + sign * other.days, self.time_nanos + sign * other.time_nanos
        )

    def multiply(self, factor: Amount) -> Duration:
        fraction = to_fraction("a duration", factor)
        return duration_from_fractions(self.months * fraction, self.days * fraction, self.time_nanos * fraction)

    def divide(self, divisor: Amount) -> Duration:
        return self.multiply(1 / to_fraction("a duration", divisor))

    def __str__(self) -> str:
        years, months = quotient(self.months, 12), remainder(self.months, 12)
        date_text = _format_units((years, "Y"), (months, "M"), (self.days, "D"))
        time_text = self._time_text()
        return f"P{date_text}T{time_text}" if time_text else f"P{date_text}" if date_text else "PT0S"

    def _time_text(self) -> str:
        seconds, nanos = quotient(self.time_nanos, SECOND), remainder(self.time_nanos, SECOND)
        minutes, second = quotient(seconds, 60), remainder(seconds, 60)
        text = _format_units((quotient(minutes, 60), "H"), (remainder(minutes, 60), "M"))
        if not second and not nanos:
            return text
        sign = "-" if second < 0 or nanos < 0 else ""
        fraction = f".{abs(nanos):09}".rstrip("0") if nanos else ""
        return f"{text}{sign}{abs(second)}{fraction}S"


def _format_units(*amounts: tuple[int, str]) -> str:
    return "".join(f"{amount}{unit}" for amount, unit in amounts if amount)


def create_duration(months: int, days: int, nanos: int) -> Duration:
    """Create a duration from whole months, days and nanoseconds."""
    return Duration(months, days, *divmod(nanos, SECOND))


def to_fraction(subject: str, value: object) -> Fraction:
    """Return a number as the exact fraction of its decimal notation: 0.1 is one tenth. Errors name it by `subject`."""
    if isinstance(value, float):
        if not isfinite(value):
            raise InvalidTimeError(f"{subject} takes finite numbers, not {value}")
        return Fraction(repr(value))
    if isinstance(value, bool) or not isinstance(value, int | Fraction):
        raise InvalidTimeError(f"{subject} takes numbers")
    return Fraction(value)


def duration_from_fractions(months: Fraction, days: Fraction, nanos: Fraction) -> Duration:
    """Create a duration from fractional amounts. The fraction of a month is carried to the days, that of a day to the
    nanoseconds."""
    days += (months - int(months)) * SECONDS_PER_MONTH / 86_400
    nanos += (days - int(days)) * DAY
    return create_duration(int(months), int(days), int(nanos))


def duration_from_units(amounts: Mapping[str, object]) -> Duration:
    """Create a duration from a map of units such as `{days: 1.5, hours: 3}`."""
    groups = {"months": Fraction(0), "days": Fraction(0), "nanos": Fraction(0)}
    if not amounts:
        raise InvalidTimeError("a duration needs at least one unit", "such as {days: 1.5}")
    for name, amount in amounts.items():
        if name not in UNITS:
            raise InvalidTimeError(f"a duration has no unit `{name[:40]}`", f"one of {', '.join(UNITS)}")
        group, size = UNITS[name]
        groups[group] += to_fraction(f"`{name}`", amount) * size
    return duration_from_fractions(**groups)


_AMOUNT_PATTERN = r"([+-]?\d+(?:[.,]\d+)?|[+-]?[.,]\d+)"
_UNIT_FORMAT = re.compile(
    r"([+-]?)P(?=.)" + "".join(f"(?:{_AMOUNT_PATTERN}{unit})?" for unit in "YMWD")
    + r"(?:T(?=.)" + "".join(f"(?:{_AMOUNT_PATTERN}{unit})?" for unit in "HMS") + ")?", re.ASCII | re.IGNORECASE,
)  # fmt: skip
_DATE_FORMAT = re.compile(
    r"([+-]?)P(?:(\d{4})-(\d\d)-(\d\d)|(\d{4})(\d\d)(\d\d))"
    r"(?:T(?:(\d\d):(\d\d):(\d\d)|(\d\d)(\d\d)(\d\d))([.,]\d{1,9})?)?",
    re.ASCII | re.IGNORECASE,
)
_UNIT_NAMES = ("years", "months", "weeks", "days", "hours", "minutes", "seconds")
_DATE_FORMAT_LIMITS = (9_999, 12, 31, 23, 59, 59)
_HINT = "such as 'P1Y2M3DT4H5M6.5S'"
MAX_DIGITS = 30
"""Longest number in the text of a duration: more digits than 64 bits have, few enough to parse quickly."""


def parse_duration(text: str) -> Duration:
    """Parse an ISO 8601 duration: by units as in `P5M1.5D`, or as a date and time as in `P0001-02-03T04:05:06.7`."""
    if match := _DATE_FORMAT.fullmatch(text):
        sign, *groups = match.groups()
        parts = [groups[index] or groups[index + 3] or "0" for index in (0, 1, 2, 6, 7, 8)]
        if any(int(part) > limit for part, limit in zip(parts, _DATE_FORMAT_LIMITS, strict=True)):
            raise InvalidTimeError(f"a component of '{text}' is out of range", _HINT)
        *leading, seconds = parts
        amounts = [*leading, seconds + (groups[12] or "").replace(",", ".")]
        names = [name for name in _UNIT_NAMES if name != "weeks"]
    elif match := _UNIT_FORMAT.fullmatch(text):
        sign, *values = match.groups()
        amounts, names = [(each or "0").replace(",", ".") for each in values], list(_UNIT_NAMES)
    else:
        raise InvalidTimeError(f"'{text[:40]}' is not an ISO 8601 duration", _HINT)
    if any(len(each) > MAX_DIGITS for each in amounts):
        raise InvalidTimeError(f"'{text[:40]}' has a number of more than {MAX_DIGITS} characters", _HINT)
    result = duration_from_units({name: Fraction(amount) for name, amount in zip(names, amounts, strict=True)})
    return result.multiply(-1) if sign == "-" else result


_UNITS_WITHIN = {
    "quartersOfYear": ("quarters", 4),
    "monthsOfYear": ("months", 12),
    "monthsOfQuarter": ("months", 3),
    "daysOfWeek": ("days", 7),
    "minutesOfHour": ("minutes", 60),
    "secondsOfMinute": ("seconds", 60),
}
"""Components that count a unit within the next larger one, each with the unit and the size of the larger one in that
unit."""
_SUBSECONDS = {"milliseconds": 1_000_000, "microseconds": 1_000, "nanoseconds": 1}
DURATION_COMPONENTS = (*UNITS, *_UNITS_WITHIN, *(f"{name}OfSecond" for name in _SUBSECONDS))


def duration_component(duration: Duration, name: str) -> int | None:
    """Return a component of a duration, or None if `name` is not one.

    A component such as `minutes` converts the whole group to that unit; one such as `minutesOfHour` returns what
    exceeds whole hours.
    """
    if name in _UNITS_WITHIN:
        unit, size = _UNITS_WITHIN[name]
        total = duration_component(duration, unit)
        return None if total is None else remainder(total, size)
    if name.endswith("OfSecond") and name in DURATION_COMPONENTS:
        return duration.nanos // _SUBSECONDS[name.removesuffix("OfSecond")]
    if name in _SUBSECONDS:
        return duration.seconds * (SECOND // _SUBSECONDS[name]) + duration.nanos // _SUBSECONDS[name]
    if name not in UNITS:
        return None
    group, size = UNITS[name]
    return quotient(duration.seconds, size // SECOND) if group == "nanos" else quotient(getattr(duration, group), size)
