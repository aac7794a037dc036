"""Time zones: offsets as text, and the offsets of named zones.

The rules come from the package tzdata and not from the machine, so that a query has the same result everywhere:
machines differ in their data for times before 1970. They are loaded once and do not change while the process runs.
"""

import re
from datetime import UTC, datetime
from difflib import get_close_matches
from functools import cache
from pkgutil import get_data
from zoneinfo import ZoneInfo

from memql.types.temporal.calendar import civil_from_days
from memql.types.temporal.errors import InvalidTimeError

MAX_OFFSET = 18 * 3600
"""Largest offset from UTC, in seconds."""
_OFFSET = re.compile(r"[Zz]|([+-])(\d\d)(?::?(\d\d)(?::?(\d\d))?)?", re.ASCII)
_HINT = "such as 'Europe/Stockholm', '+01:00' or 'Z'"


class _BytesFile:
    """A readable and seekable file over bytes, which is all that `ZoneInfo.from_file` needs."""

    def __init__(self, data: bytes) -> None:
        self._data, self._position = data, 0

    def read(self, size: int = -1, /) -> bytes:
        end = len(self._data) if size < 0 else self._position + size
        chunk = self._data[self._position : end]
        self._position += len(chunk)
        return chunk

    def readline(self) -> bytes:
        """Python 3.14 reads the zone's last rule with this."""
        end = self._data.find(b"\n", self._position)
        return self.read(-1 if end < 0 else end + 1 - self._position)

    def seek(self, size: int, whence: int = 0, /) -> int:
        self._position = size + (self._position if whence == 1 else len(self._data) if whence == 2 else 0)
        return self._position


@cache
def zone_names() -> frozenset[str]:
    """Return the names of all time zones."""
    data = get_data("tzdata", "zones")
    assert data is not None
    return frozenset(data.decode().split())


@cache
def load_zone(name: str) -> ZoneInfo:
    """Load a zone whose name is in `zone_names`. Text from a user must not become part of a path."""
    data = get_data("tzdata", f"zoneinfo/{name}")
    assert data is not None
    return ZoneInfo.from_file(_BytesFile(data), key=name)


def check_zone_name(name: str) -> str:
    """Return `name` if it is the name of a time zone; raise InvalidTimeError with a suggestion if not."""
    if name in zone_names():
        return name
    names_by_lower_case = {each.lower(): each for each in zone_names()}
    matches = get_close_matches(name.lower()[:64], names_by_lower_case, 1)
    raise InvalidTimeError(
        f"unknown time zone '{name[:40]}'", f"did you mean '{names_by_lower_case[matches[0]]}'?" if matches else _HINT
    )


def parse_offset(text: str) -> int | None:
    """Parse an offset such as `+01:00` or `Z` to seconds east of UTC; return None if the text is not an offset."""
    match = _OFFSET.fullmatch(text)
    if match is None:
        return None
    sign, *parts = match.groups()
    hours, minutes, seconds = (int(each or 0) for each in parts)
    offset = hours * 3600 + minutes * 60 + seconds
    if minutes > 59 or seconds > 59 or offset > MAX_OFFSET:
        raise InvalidTimeError(f"an offset is at most 18 hours, not '{text}'", _HINT)
    return -offset if sign == "-" else offset


def offset_text(offset: int) -> str:
    """Format an offset as `Z`, `+01:00` or `+01:00:30`."""
    if offset == 0:
        return "Z"
    minutes, seconds = divmod(abs(offset), 60)
    text = f"{'-' if offset < 0 else '+'}{minutes // 60:02}:{minutes % 60:02}"
    return f"{text}:{seconds:02}" if seconds else text


def _equivalent_year(year: int) -> int:
    """Map a year outside of Python's range to one with the same calendar and the same offsets.

    A zone has one offset before its first rule and repeats its rules after the last one, and the calendar repeats every
    400 years.
    """
    return year % 400 + (400 if year < 2 else 9_200 if year > 9_998 else year - year % 400)


def _to_datetime(day: int, second: int) -> datetime:
    year, month, day_of_month = civil_from_days(day)
    minute, second = divmod(second, 60)
    return datetime(_equivalent_year(year), month, day_of_month, minute // 60, minute % 60, second, tzinfo=UTC)


def _offset_seconds(moment: datetime) -> int:
    offset = moment.utcoffset()
    assert offset is not None
    return offset.days * 86_400 + offset.seconds


def offset_at(name: str, day: int, second: int) -> int:
    """Return the offset of a zone at a day and second in UTC."""
    return _offset_seconds(_to_datetime(day, second).astimezone(load_zone(name)))


def offsets_around(name: str, day: int, second: int) -> tuple[int, int]:
    """Return the offsets before and after a day and second of the zone's local time.

    They differ only around a clock change. The second is greater if clocks go forward, when this local time does not
    exist, and less if they go back, when it occurs twice.
    """
    local = _to_datetime(day, second).replace(tzinfo=load_zone(name))
    return _offset_seconds(local), _offset_seconds(local.replace(fold=1))
