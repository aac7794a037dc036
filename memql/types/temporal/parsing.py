"""Parsing of ISO 8601 dates and times.

Dates may be calendar, week, quarter or ordinal dates. Both basic and extended format are accepted, and precision may be
less than a day or a second.
"""

import re

from memql.types.temporal import zones
from memql.types.temporal.calendar import days_from_civil, days_from_ordinal, days_from_quarter, days_from_week
from memql.types.temporal.datetimes import (
    MIDNIGHT,
    UTC,
    Date,
    DateTime,
    LocalDateTime,
    LocalTime,
    Time,
    Zone,
    datetime_at,
    datetime_in_zone,
    local_time,
)
from memql.types.temporal.errors import InvalidTimeError

_DATE = re.compile(
    r"""(?:(?P<year>\d{4}) | (?P<far>[+-]\d{4,9})(?=[-WQ]|$))
    (?: -(?P<month>\d\d?) (?: -(?P<day>\d\d?) )?
      | (?P<basic_month>\d\d) (?P<basic_day>\d\d)?
      | -W(?P<week>\d\d) (?: -(?P<week_day>\d) )?  | W(?P<basic_week>\d\d) (?P<basic_week_day>\d)?
      | -Q(?P<quarter>\d) (?: -(?P<quarter_day>\d\d) )?  | Q(?P<basic_quarter>\d) (?P<basic_quarter_day>\d\d)?
      | -?(?P<ordinal>\d{3})
    )?""",
    re.ASCII | re.VERBOSE,
)
_TIME = re.compile(
    r"(\d\d)(?: : (\d\d) (?: : (\d\d) (?: [.,] (\d{1,9}) )? )? | (\d\d) (?: (\d\d) (?: [.,] (\d{1,9}) )? )? )?",
    re.ASCII | re.VERBOSE,
)
_ZONE_START = re.compile(r"[Zz+-]")
_TIME_SEPARATOR = re.compile(r"[Tt ]")
"""Separates date and time. A space is common instead of the T, though ISO 8601 does not allow it."""


def _format_error(text: str, expected: str, example: str) -> InvalidTimeError:
    return InvalidTimeError(f"'{text[:40]}' is not an ISO 8601 {expected}", f"such as '{example}'")


def parse_date(text: str) -> Date:
    match = _DATE.fullmatch(text)
    if match is None:
        raise _format_error(text, "date", "2026-03-14")
    parts = {name.removeprefix("basic_"): int(value) for name, value in match.groupdict().items() if value is not None}
    year = parts["far"] if "far" in parts else parts["year"]
    if "week" in parts:
        return Date(days_from_week(year, parts["week"], parts.get("week_day", 1)))
    if "quarter" in parts:
        return Date(days_from_quarter(year, parts["quarter"], parts.get("quarter_day", 1)))
    if "ordinal" in parts:
        return Date(days_from_ordinal(year, parts["ordinal"]))
    return Date(days_from_civil(year, parts.get("month", 1), parts.get("day", 1)))


def parse_local_time(text: str) -> LocalTime:
    match = _TIME.fullmatch(text.removeprefix("T").removeprefix("t"))
    if match is None:
        raise _format_error(text, "time of day", "09:26:53.5")
    hour, *extended, minute, second, fraction = match.groups()
    digits = extended if extended[0] is not None else [minute, second, fraction]
    nano = int((digits[2] or "0").ljust(9, "0"))
    return local_time(int(hour), int(digits[0] or 0), int(digits[1] or 0), nano)


def _split_offset(text: str) -> tuple[str, str]:
    """Split a time into its local part and its offset."""
    match = _ZONE_START.search(text)
    return (text[: match.start()], text[match.start() :]) if match else (text, "")


def parse_time(text: str, default_offset: int = 0) -> Time:
    """Parse a time of day with an offset; without one it gets `default_offset`."""
    time, offset_text = _split_offset(text)
    offset = zones.parse_offset(offset_text) if offset_text else default_offset
    if offset is None:
        raise _format_error(text, "time with an offset", "09:26:53+01:00")
    return Time(parse_local_time(time), offset)


def parse_local_datetime(text: str) -> LocalDateTime:
    """Parse a local date and time. A date alone is midnight of that day."""
    separator = _TIME_SEPARATOR.search(text)
    if separator is None:
        return LocalDateTime(parse_date(text), MIDNIGHT)
    return LocalDateTime(parse_date(text[: separator.start()]), parse_local_time(text[separator.end() :]))


def parse_datetime(text: str, zone: Zone | None = None) -> DateTime:
    """Parse a date and time with an offset, a named zone or both. If both are given, the zone must have that offset at
    that time.

    A text with neither is in `zone`. Without `zone`, only a date alone is accepted, as its midnight in UTC.
    """
    instant, *zone_names = text.removesuffix("]").split("[") if text.endswith("]") else [text]
    separator = _TIME_SEPARATOR.search(instant)
    date, (time, offset_text) = (
        (instant[: separator.start()], _split_offset(instant[separator.end() :]))
        if separator
        else (instant, ("00", ""))
    )
    offset = zones.parse_offset(offset_text) if offset_text else None
    if len(zone_names) > 1 or (offset_text and offset is None):
        raise _format_error(text, "time", "2026-03-14T09:26:53+01:00[Europe/Stockholm]")
    local = LocalDateTime(parse_date(date), parse_local_time(time))
    if separator and not offset_text and not zone_names and zone is None:
        raise InvalidTimeError(f"'{text[:40]}' has no time zone", "add Z for UTC, or an offset such as +01:00")
    name = zones.check_zone_name(zone_names[0]) if zone_names else ""
    if offset is None:
        return datetime_in_zone(local, name or (UTC if zone is None else zone))
    if not name:
        return datetime_in_zone(local, offset)
    if offset not in zones.offsets_around(name, local.date.epoch_day, local.time.second_of_day):
        hint = f"leave out the offset: '{local}[{name}]'"
        raise InvalidTimeError(f"{name} is not at {zones.offset_text(offset)} at this time", hint)
    return datetime_at(datetime_in_zone(local, offset).nanos, name)
