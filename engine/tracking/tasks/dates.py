"""Read when something is due. Unlike in other texts, a day is taken to be in the future whatever the tense ("they moved
it to the 12th"), and a loose number beside it is an hour."""

import re
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta

from engine.text.english import tasks as english
from engine.text.english.times import WEEKDAYS
from engine.text.time_expressions import find_time_expressions, to_datetime

_END_OF_DAY = time(23, 59, 59)
_FIRST_MORNING_HOUR = 7
"""Nobody has an appointment "at 3" in the night."""
_MAX_RANGE = timedelta(days=31)


@dataclass(frozen=True, slots=True)
class Due:
    """A day, an hour or both. `spans` are their characters in the text. `lacks_month`: the day is "the 12th"."""

    day: date | None = None
    clock: time | None = None
    spans: tuple[tuple[int, int], ...] = ()
    lacks_month: bool = False
    keeps_clock: bool = False

    def __bool__(self) -> bool:
        return self.day is not None or self.clock is not None

    def resolve(self, said_at: datetime, former: datetime | None = None) -> datetime | None:
        """Return the moment. What wasn't named is taken from the `former` one, if something is moved."""
        if not self:
            return former
        day = self.day or (former or said_at).date()
        if former and self.lacks_month:
            day = _find_day_of_month(day.day, max(said_at, former - _MAX_RANGE / 2).date()) or day
        keeps_clock = former is not None and (self.keeps_clock or former.date() == day)
        return datetime.combine(
            day, self.clock or (former.time() if former and keeps_clock else _END_OF_DAY), said_at.tzinfo
        )


def find_due(text: str, said_at: datetime) -> Due:
    """Return the day and the hour that a text in lower case names. Of several days the last counts: "from 3 to 5 May"
    is one, but "tomorrow is off, it's now the 23rd" has two."""
    clocks = [each for each in english.CLOCK.finditer(text) if _is_clock(each, text)]
    for each in clocks:
        text = text[: each.start()] + " " * len(each[0]) + text[each.end() :]
    spans = [each.span() for each in clocks]
    days = _find_days(text, said_at)
    spans += [span for span, _, _ in days]
    day, lacks_month = next(((day, bare) for _, day, bare in reversed(days) if day >= said_at.date()), (None, False))
    clock = _read_clock(clocks[-1], text) if clocks and (day or not days) else None
    return Due(day, clock, tuple(sorted(spans)), lacks_month, english.SAME_TIME.search(text) is not None)


def _find_days(text: str, said_at: datetime) -> list[tuple[tuple[int, int], date, bool]]:
    """Return the characters of each day, its date, and whether it was named without a month."""
    today, days = said_at.date(), []
    for each in find_time_expressions(text, said_at, selector="future"):
        first, end = (
            to_datetime(moment).astimezone(said_at.tzinfo) for moment in (each.time_span.start, each.time_span.end)
        )
        is_first = each.precision in ("day", "part of day") and end - first != timedelta(days=2)  # not a weekend
        day = first if is_first or each.relation in ("before", "from") else end - timedelta(seconds=1)
        if not english.DAY_OF_MONTH.fullmatch(text, each.start, each.end):
            days.append(((each.start, each.end), day.date(), False))
    for match in english.DAY_OF_MONTH.finditer(text):
        overlapping = [each for each in days if each[0][0] < match.end() and match.start() < each[0][1]]
        is_whole = all(match.start() <= start and end <= match.end() for (start, end), _, _ in overlapping)
        if is_whole and (named := _find_day_of_month(int(match["day"]), today)):
            days = [*(each for each in days if each not in overlapping), (match.span(), named, True)]
    if not days and (short := english.SHORT_DAY.search(text)):
        weekday = next((n for n, name in enumerate(WEEKDAYS) if name[:3] == (short["weekday"] or "")[:3]), None)
        distance = 1 if weekday is None else (weekday - today.weekday() - 1) % 7 + 1
        days.append((short.span(), today + timedelta(days=distance), False))
    return sorted(days)


def _find_day_of_month(number: int, earliest: date) -> date | None:
    days = (earliest + timedelta(days=distance) for distance in range(2 * _MAX_RANGE.days))
    return next((day for day in days if day.day == number), None)


def _is_clock(match: re.Match[str], text: str) -> bool:
    """Return whether a number is an hour. "9.30" may be a price, unless it follows a day."""
    if match["suffix"] or match["half"] or match["mark"] == ":":
        return True
    if match["at"]:
        return not match["at"].startswith("by") or match.end() == len(text)
    return bool(match["mark"] and english.ENDS_WITH_DAY.search(text, max(0, match.start() - 12), match.start()))


def _read_clock(match: re.Match[str], text: str) -> time:
    hour, suffix = english.NUMBERS.get(match["hour"]) or int(match["hour"]), match["suffix"] or ""
    if suffix.startswith(("a", "p")):
        hour = hour % 12 + 12 * suffix.startswith("p")
    elif hour < 12 and match["hour"][0] != "0" and (hour < _FIRST_MORNING_HOUR or english.EVENING.search(text)):
        hour += 12
    return time(hour, 30 if match["half"] else int(match["minute"] or 0))
