"""The five date and time types of openCypher.

They differ in whether they have a date, a time of day and a zone. `str` formats a value as openCypher does. All are
immutable, hashable and ordered within their type. Times with a zone are ordered by their instant, then by offset from
west to east, then by the name of the zone; they are equal only if all three are.
"""

from dataclasses import dataclass
from functools import total_ordering

from memql.types.temporal import calendar, zones
from memql.types.temporal.calendar import FIRST_DAY, LAST_DAY, check_range
from memql.types.temporal.errors import InvalidTimeError

SECOND = 10**9
"""Nanoseconds in a second."""
DAY = 86_400 * SECOND
"""Nanoseconds in a day."""


@dataclass(frozen=True, slots=True, order=True)
class Date:
    """A calendar date, stored as the number of days since 1970-01-01."""

    epoch_day: int

    def __post_init__(self) -> None:
        if not FIRST_DAY <= self.epoch_day <= LAST_DAY:
            raise InvalidTimeError("this date is more than a billion years away", code="Q211")

    def __str__(self) -> str:
        year, month, day = calendar.civil_from_days(self.epoch_day)
        sign = "-" if year < 0 else "+" if year > 9_999 else ""
        return f"{sign}{abs(year):04}-{month:02}-{day:02}"


@dataclass(frozen=True, slots=True, order=True)
class LocalTime:
    """A time of day without a zone, stored as nanoseconds since midnight."""

    nanos: int

    def __post_init__(self) -> None:
        assert 0 <= self.nanos < DAY

    @property
    def second_of_day(self) -> int:
        """Return the whole seconds since midnight."""
        return self.nanos // SECOND

    def __str__(self) -> str:
        seconds, fraction = divmod(self.nanos, SECOND)
        minutes, second = divmod(seconds, 60)
        text = f"{minutes // 60:02}:{minutes % 60:02}"
        if not seconds % 60 and not fraction:
            return text
        return f"{text}:{second:02}{fraction_text(fraction)}"


MIDNIGHT = LocalTime(0)


def fraction_text(nanos: int) -> str:
    """Format a fraction of a second with three, six or nine digits, whichever suffices."""
    if not nanos:
        return ""
    digits = f"{nanos:09}"
    return "." + (digits[:3] if digits.endswith("000000") else digits[:6] if digits.endswith("000") else digits)


def local_time(hour: int, minute: int = 0, second: int = 0, nano: int = 0) -> LocalTime:
    """Create a LocalTime and check the range of each component."""
    check_range("an hour", hour, 0, 23)
    check_range("a minute", minute, 0, 59)
    check_range("a second", second, 0, 59)
    return LocalTime(((hour * 60 + minute) * 60 + second) * SECOND + check_range("a nanosecond", nano, 0, SECOND - 1))


@total_ordering
@dataclass(frozen=True, slots=True)
class Time:
    """A time of day at an offset from UTC in seconds."""

    local: LocalTime
    offset: int

    @property
    def sort_key(self) -> tuple[int, int]:
        return self.local.nanos - self.offset * SECOND, self.offset

    def __lt__(self, other: Time) -> bool:
        return self.sort_key < other.sort_key

    def __str__(self) -> str:
        return f"{self.local}{zones.offset_text(self.offset)}"


@dataclass(frozen=True, slots=True, order=True)
class LocalDateTime:
    """A date and a time of day without a zone."""

    date: Date
    time: LocalTime

    @property
    def nanos(self) -> int:
        """Return the nanoseconds since 1970, as if the time were in UTC."""
        return self.date.epoch_day * DAY + self.time.nanos

    def add_nanos(self, nanos: int) -> LocalDateTime:
        return local_from_nanos(self.nanos + nanos)

    def __str__(self) -> str:
        return f"{self.date}T{self.time}"


def local_from_nanos(nanos: int) -> LocalDateTime:
    """Create a LocalDateTime from nanoseconds since 1970. The inverse of `LocalDateTime.nanos`."""
    day, nanos_of_day = divmod(nanos, DAY)
    return LocalDateTime(Date(day), LocalTime(nanos_of_day))


@total_ordering
@dataclass(frozen=True, slots=True)
class DateTime:
    """An instant with the local time at an offset or in a named zone.

    Create it with `datetime_in_zone` or `datetime_at`, which make sure that the offset is that of the zone.
    """

    local: LocalDateTime
    offset: int
    zone: str = ""

    @property
    def nanos(self) -> int:
        """Return the nanoseconds since 1970 in UTC."""
        return self.local.nanos - self.offset * SECOND

    @property
    def sort_key(self) -> tuple[int, int, str]:
        return self.nanos, self.offset, self.zone

    @property
    def zone_or_offset(self) -> Zone:
        """Return the name of the zone, or the offset if the value has no named zone."""
        return self.zone or self.offset

    def __lt__(self, other: DateTime) -> bool:
        return self.sort_key < other.sort_key

    def __str__(self) -> str:
        suffix = f"[{self.zone}]" if self.zone else ""
        return f"{self.local}{zones.offset_text(self.offset)}{suffix}"


type Zone = int | str
"""An offset from UTC in seconds, or the name of a time zone."""
Temporal = Date | LocalTime | Time | LocalDateTime | DateTime
UTC: Zone = 0


def parse_zone(text: str) -> Zone:
    """Parse an offset or the name of a time zone."""
    offset = zones.parse_offset(text)
    return zones.check_zone_name(text) if offset is None else offset


def datetime_at(nanos: int, zone: Zone) -> DateTime:
    """Create a DateTime from nanoseconds since 1970 in UTC, with the local time of `zone`."""
    if isinstance(zone, int):
        return DateTime(local_from_nanos(nanos + zone * SECOND), zone)
    day, nanos_of_day = divmod(nanos, DAY)
    offset = zones.offset_at(zone, day, nanos_of_day // SECOND)
    return DateTime(local_from_nanos(nanos + offset * SECOND), offset, zone)


def datetime_in_zone(local: LocalDateTime, zone: Zone, preferred_offset: int | None = None) -> DateTime:
    """Return the instant at which clocks in `zone` show the time `local`.

    A local time that was skipped when clocks went forward is moved forward by the length of the gap. One that occurs
    twice is the first occurrence, unless `preferred_offset` is the offset of the second.
    """
    if isinstance(zone, int):
        return DateTime(local, zone)
    before, after = zones.offsets_around(zone, local.date.epoch_day, local.time.second_of_day)
    if before < after:
        return DateTime(local.add_nanos((after - before) * SECOND), after, zone)
    return DateTime(local, after if preferred_offset == after else before, zone)
