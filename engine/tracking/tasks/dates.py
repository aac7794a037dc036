"""Read when something is due. Unlike in other texts, a day is taken to be in the future whatever the tense ("they moved
it to the 12th"), and a loose number beside it is an hour."""

import re
from dataclasses import dataclass, replace
from datetime import date, datetime, time, timedelta

from engine.text.english import tasks as english
from engine.text.english.times import WEEKDAYS
from engine.text.time_expressions import find_time_expressions, to_datetime

_END_OF_DAY = time(23, 59, 59)
_FIRST_MORNING_HOUR = 7
"""Nobody has an appointment "at 3" in the night."""
_NIGHT = timedelta(hours=6)
"""How far "tonight" reaches into the next day."""
_MONTH = timedelta(days=31)
_HALF_YEAR = timedelta(days=183)


@dataclass(frozen=True, slots=True)
class Due:
    """A day, an hour or both. `spans` are their characters in the text. `lacks_month`: the day is "the 12th".
    `is_vague`: it is the last one of a longer period, or a deadline."""

    day: date | None = None
    clock: time | None = None
    spans: tuple[tuple[int, int], ...] = ()
    lacks_month: bool = False
    is_vague: bool = False
    keeps_clock: bool = False

    def __bool__(self) -> bool:
        return self.day is not None or self.clock is not None

    def resolve(self, said_at: datetime, former: datetime | None = None) -> datetime | None:
        """Return the moment. What wasn't named is taken from the `former` one, if something is moved."""
        if not self:
            return former
        day = self.day or (former or said_at).date()
        if former and self.lacks_month:
            day = _find_day_of_month(day.day, max(said_at, former - _MONTH / 2).date()) or day
        keeps_clock = former is not None and (self.keeps_clock or former.date() == day)
        return datetime.combine(
            day, self.clock or (former.time() if former and keeps_clock else _END_OF_DAY), said_at.tzinfo
        )


def find_due(text: str, said_at: datetime) -> Due:
    """Return the day and the hour that a text in lower case names. Of several days the last counts: "from 3 to 5 May"
    is one, but "tomorrow is off, it's now the 23rd" has two."""
    text = english.SPELLED_DAY.sub(lambda day: f"{english.ORDINALS.index(day[0]) + 1}th".ljust(len(day[0])), text)
    clocks = [each for each in english.CLOCK.finditer(text) if _is_clock(each, text)]
    for each in clocks:
        text = text[: each.start()] + " " * len(each[0]) + text[each.end() :]
    days = [each for each in _find_days(text, said_at) if not text.startswith("'s", each.spans[0][1])]
    days.sort(key=lambda each: each.spans)
    due = next((each for each in reversed(days) if _is_ahead(each, text, said_at.date())), Due())
    return replace(
        due,
        clock=_read_clock(clocks[-1], text) if clocks and (due or not days) else None,
        spans=tuple(sorted([*(each.span() for each in clocks), *(each.spans[0] for each in days)])),
        keeps_clock=english.SAME_TIME.search(text) is not None,
    )


def _is_ahead(due: Due, text: str, today: date) -> bool:
    """Return whether a day is to come. In June, "I bought it on 3 May" isn't about next year."""
    if not due.day or due.day < today:
        return False
    start, end = due.spans[0]
    if due.day - today <= _HALF_YEAR or due.is_vague or english.YEAR.search(text, start, end):
        return True
    last = max((each.start() for each in english.PAST_TENSE.finditer(text, 0, start)), default=None)
    return last is None or english.ARRANGEMENT.search(text, last) is not None


def _find_days(text: str, said_at: datetime) -> list[Due]:
    today, days = said_at.date(), []
    capitalized = english.MONTH_OF_DATE.sub(lambda month: month[0].title(), text)
    for each in find_time_expressions(capitalized, said_at, selector="future"):
        first = to_datetime(each.time_span.start).astimezone(said_at.tzinfo)
        last = to_datetime(each.time_span.end - 1).astimezone(said_at.tzinfo) - _NIGHT
        is_vague = (
            each.precision not in ("day", "part of day")
            or each.relation == "by"
            or first <= said_at < last - timedelta(days=1)
        )
        day = last if is_vague and each.relation not in ("before", "from") else first
        days.append(Due(day.date(), spans=((each.start, each.end),), is_vague=is_vague))
    for match in english.DAY_OF_MONTH.finditer(text):
        overlapping = [each for each in days if each.spans[0][0] < match.end() and match.start() < each.spans[0][1]]
        if all(match.start() <= each.spans[0][0] and each.spans[0][1] <= match.end() for each in overlapping):
            days = [each for each in days if each not in overlapping]
            days.append(Due(_find_day_of_month(int(match["day"]), today), spans=(match.span(),), lacks_month=True))
    if not days and (short := english.SHORT_DAY.search(text)):
        weekday = next((n for n, name in enumerate(WEEKDAYS) if name[:3] == (short["weekday"] or "")[:3]), None)
        distance = 1 if weekday is None else (weekday - today.weekday() - 1) % 7 + 1
        days.append(Due(today + timedelta(days=distance), spans=(short.span(),)))
    return days


def _find_day_of_month(number: int, earliest: date) -> date | None:
    days = (earliest + timedelta(days=distance) for distance in range(2 * _MONTH.days))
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
