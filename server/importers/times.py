"""Read times as exports and spreadsheets write them. What a file leaves open is asked for, and never guessed."""

import math
import re
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from datetime import UTC, date, datetime, timedelta, tzinfo
from zoneinfo import ZoneInfo

from dateutil import parser

from memql.errors import Problem
from memql.types.temporal.zones import load_zone, zone_names
from server.importers.lines import EventLine, Line, RefusedInputError, RefusedLine
from server.importers.sources import DateOrder, ReadOptions

NUMERIC_DATE = r"\d{1,4}[-/.] ?\d{1,2}[-/.] ?\d{1,4}"
"""The pattern of a date in digits, in any order."""

_PLAUSIBLE_YEARS = range(1500, 2200)
"""Other years belong to another calendar, such as 1405 in Iran and 2569 in Thailand, or stand for "unknown"."""
_ZERO_DAYS = ("1969-12-31", "1970-01-01", "1899-12-30", "1601-01-01")
"""What programs make of a time that is 0 or missing."""
_UNCLEAR_YEARS = (1969, *range(2052, 2069))
"""What two digits give that are more likely a Buddhist year, or one of the last century."""
_MAX_SECONDS = 1e11
"""A time in the year 5138. Larger numbers count milliseconds, microseconds or nanoseconds."""
_MAX_CHARACTERS = 100
"""Longest text that is read as a time."""
_SPREADSHEET_EPOCH = datetime.fromisoformat("1899-12-30")
_SPREADSHEET_DAYS = re.compile(r"\d{5}(?:[.,]\d+)?")
_TIMESTAMP = re.compile(r"\d{9,19}(?:\.\d+)?")
_LEADING_DATE = re.compile(rf"(?:[^\W\d]{{2,10}}\.?,? )?({NUMERIC_DATE})(?!\d)\.?,?")
_DEFAULTS = (datetime.fromisoformat("2000-01-01"), datetime.fromisoformat("2004-03-03"))
"""What dateutil takes the missing parts of a date from. If the results differ, a part is missing."""


def parse_zone(name: str) -> tzinfo | None:
    """Return the time zone with this name or offset from UTC, or None if there is none."""
    if name in zone_names():
        return load_zone(name)
    try:  # The machine may know further names, such as `localtime`.
        return datetime.strptime(name, "%z").tzinfo if name[:1] in "+-" else ZoneInfo(name)
    except OSError, ValueError, LookupError:
        return None


def parse_timestamp(value: object, zone: tzinfo) -> datetime | None:
    """Return the time that a number since 1970 or an ISO 8601 text stands for; None if it is neither. A number gets the
    offset of `zone`, and a text keeps its own, or none."""
    if not value or isinstance(value, bool) or not isinstance(value, str | int | float):
        return None
    with suppress(ValueError, OverflowError, OSError):
        number = float(value)
        seconds = next((number / unit for unit in (1, 1e3, 1e6, 1e9) if number / unit < _MAX_SECONDS), math.nan)
        return datetime.fromtimestamp(seconds, zone)
    with suppress(ValueError, OverflowError):
        return datetime.fromisoformat(str(value))
    return None


def format_timestamp(value: object, place: str, zone: tzinfo | None) -> str | None:
    """Return a time of a JSON file in ISO 8601; None if there is none. The offset of `zone` decides which day a word
    such as "yesterday" means. Raise `RefusedInputError`."""
    if value is None or value == "":
        return None
    if moment := parse_timestamp(value, zone or UTC):
        with suppress(OverflowError):
            return (moment.astimezone(zone) if zone and moment.tzinfo is UTC else moment).isoformat()
    raise create_time_error(str(value), place)


def create_time_error(text: str, place: str) -> RefusedInputError:
    hint = "write it like 2026-03-14 09:26 or 2026-03-14T09:26:53+01:00"
    return RefusedInputError(Problem("INVALID_VALUE", f"`{text[:40]}` is not a date or a time", place, hint))


def create_implausible_date_error(text: str) -> RefusedInputError:
    message = f"`{text[:40]}` is no plausible date of a message: it may be of another calendar, or stand for none"
    hint = "write it with the Gregorian year in four digits; MemQL's own JSONL takes any date"
    return RefusedInputError(Problem("IMPLAUSIBLE_DATE", message, "", hint))


def check_event_time(line: Line) -> Line:
    """Return a line, or its refusal if no message can have been written on its day."""
    day = str(line.event.get("occurredAt", ""))[:10] if isinstance(line, EventLine) else ""
    if day[:4].isdecimal() and (int(day[:4]) not in _PLAUSIBLE_YEARS or day in _ZERO_DAYS):
        return RefusedLine(line.location, create_implausible_date_error(day).problems[0])
    return line


def has_unclear_year(text: str, order: DateOrder) -> bool:
    """Return whether a time begins with a date whose year of two digits would be read as an unlikely one."""
    match = _LEADING_DATE.match(text.strip())
    day = parse_date(match[1], order) if match and not re.search(r"\d{4}", match[1]) else None
    return day is not None and day.year in _UNCLEAR_YEARS


def parse_date(text: str, order: DateOrder) -> date | None:
    """Return a date that matches `NUMERIC_DATE`, or None if it doesn't exist in this order. A first number of four
    digits is the year in any order."""
    parts = re.findall(r"\d+", text)
    numbers = dict(zip("ymd" if len(parts[0]) == 4 else order, parts, strict=True))
    year = int(numbers["y"])
    if len(numbers["y"]) == 2:
        year += 2000 if year < 69 else 1900  # as in POSIX
    elif len(numbers["y"]) != 4:
        return None
    try:
        return date(year, int(numbers["m"]), int(numbers["d"]))
    except ValueError:
        return None


def parse_written_time(text: str, order: DateOrder) -> date | datetime | None:
    """Return the day or the time in a cell or a property; None if it has none. A time may lack a zone."""
    text = " ".join(text.split())
    if len(text) > _MAX_CHARACTERS:
        return None
    if _TIMESTAMP.fullmatch(text):
        return parse_timestamp(text, UTC)
    if _SPREADSHEET_DAYS.fullmatch(text):
        seconds = round(float(text.replace(",", ".")) * 86_400)
        moment = _SPREADSHEET_EPOCH + timedelta(seconds=seconds)
        return moment.date() if text.isdigit() else moment
    if match := _LEADING_DATE.match(text):
        if not (day := parse_date(match[1], order)):
            return None
        text = f"{day.isoformat()}{text[match.end() :]}"
    with suppress(ValueError):
        return date.fromisoformat(text)
    with suppress(ValueError):
        return datetime.fromisoformat(text)
    # Without a year of four digits and the name of a month, dateutil would choose an order itself.
    return _parse_words(text) if match or re.search(r"(?=.*\b\d{4}\b).*[A-Za-z]{3}", text) else None


def _parse_words(text: str) -> date | datetime | None:
    # dateutil reads "UTC+2" as POSIX does, which is two hours behind.
    text = re.sub(r"(?:UTC|GMT)(?=[+-]\d)", "", text)
    text = re.sub(r"(?i)\b([ap])\. ?m\.", r"\1m", text)
    try:
        first, second = (parser.parse(text, default=default, tzinfos=_find_zone) for default in _DEFAULTS)
        first.isoformat()  # An offset of more than a day fails only here.
    except ValueError, ArithmeticError:
        return None
    if first != second:
        return None
    has_time = re.search(r"(?i)\d:\d|\d ?[ap]m\b", text) or first.time() != datetime.min.time()
    return first if has_time else first.date()  # type: ignore[no-any-return]


def _find_zone(name: str | None, offset: int | None) -> int | None:
    if name and offset is None:
        raise ValueError(name)  # An abbreviation such as CST or IST stands for several zones.
    return offset


def choose_date_order(times: Iterable[tuple[int, str]], options: ReadOptions) -> DateOrder:
    """Return the order in which to read the times of one file, given with their line numbers. Raise
    `RefusedInputError` with all that the user has to say first: the order, the time zone, or both."""
    lines: dict[str, int] = {}
    for line, text in times:
        lines.setdefault(" ".join(text.split()), line)
    dates: dict[str, int] = {}
    for text, line in lines.items():
        if match := _LEADING_DATE.match(text):
            dates.setdefault(match[1], line)
    order, problems = _find_date_order(dates, options.date_order)
    for text, line in () if options.zone else lines.items():
        moment = parse_written_time(text, order)
        if isinstance(moment, datetime) and not moment.tzinfo:
            problems.append(create_zone_problem(_quote(text, line)))
            break
    if problems:
        raise RefusedInputError(*problems)
    return order


def create_zone_problem(example: str) -> Problem:
    message = f"times such as {example} name no time zone, so nothing was read from this file"
    return Problem("NO_TIME_ZONE", message, "", "give it with --time-zone, such as Europe/Berlin or UTC")


def _find_date_order(dates: Mapping[str, int], requested: DateOrder | None) -> tuple[DateOrder, list[Problem]]:
    """A date that exists in one order only, such as 14/05/2026, decides for the whole file."""
    readings = {text: (parse_date(text, "dmy"), parse_date(text, "mdy")) for text in dates}
    day_first = next((text for text, (dmy, mdy) in readings.items() if dmy and not mdy), "")
    month_first = next((text for text, (dmy, mdy) in readings.items() if mdy and not dmy), "")
    ambiguous = next((text for text, (dmy, mdy) in readings.items() if dmy and mdy and dmy != mdy), "")
    evidence = day_first or month_first
    order: DateOrder = "mdy" if month_first else "dmy"
    hint = "say which comes first: --date-order dmy for the day, mdy for the month, ymd for the year"
    if requested:
        if requested in (order, "ymd") or bool(day_first) == bool(month_first):
            return requested, []
        message = f"{_quote(evidence, dates[evidence])} is no date in the order {requested}"
    elif day_first and month_first:
        message = f"{_quote(day_first, dates[day_first])} begins with the day, but `{month_first}` doesn't"
    elif ambiguous and not evidence:
        message = "{} may be {} or {}".format(_quote(ambiguous, dates[ambiguous]), *readings[ambiguous])
    elif _measure_period(dates, "ymd") < _measure_period(dates, order):
        # Most dates with a year of two digits exist with the year first too, but then they are years apart.
        message = f"dates such as {_quote(*next(iter(dates.items())))} may begin with the year"
    else:
        return order, []
    return order, [Problem("AMBIGUOUS_DATE", f"{message}, so nothing was read from this file", "", hint)]


def _measure_period(dates: Collection[str], order: DateOrder) -> timedelta:
    """Return the time from the first date to the last, or the longest time there is if one doesn't exist."""
    days = [day for text in dates if (day := parse_date(text, order))]
    return max(days) - min(days) if days and len(days) == len(dates) else timedelta.max


def _quote(text: str, line: int) -> str:
    return f"`{text}` in line {line:,}" if line else f"`{text}`"


def format_written_time(moment: date | datetime) -> str:
    """Return a day or a time in ISO 8601, in one spelling, so that it doesn't matter how a file has written it."""
    return moment.isoformat().replace("+00:00", "Z")
