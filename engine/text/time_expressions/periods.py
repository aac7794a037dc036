"""Periods of the calendar, such as a week, a month, every Tuesday or every summer, as local times.

What people name returns regularly: there is always another Tuesday, June or weekend. `occurrences` lists those around a
moment, and `select_occurrence` chooses the one that is meant, by a word ("last", "next") or by the tense of the verb.
"""

from calendar import monthrange
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Literal

from engine.text.english.times import HOLIDAYS, MONTHS, SEASONS, WEEKDAYS

type Precision = Literal[
    "minute", "hour", "part of day", "day", "weekend", "week", "month", "quarter", "season", "year", "decade"
]
"""The unit in which a time is given."""
Selector = Literal["last", "before last", "this", "next", "after next", "past", "future", "nearest"]
"""Which occurrence is meant. `last` and `next` exclude the current one; `past` and `future`, which come from the tense
of a verb, include it."""

DAY = timedelta(days=1)


@dataclass(frozen=True, slots=True)
class Period:
    """A span of local time. `end` is exclusive."""

    start: datetime
    end: datetime
    precision: Precision

    def contains(self, other: Period) -> bool:
        """Return whether the other period starts in this one. A night ends on the next day."""
        return self.start <= other.start < self.end


def midnight(year: int, month: int = 1, day: int = 1) -> datetime:
    """Return the start of a day in local time. All local times are marked as UTC here, and get their zone at the end:
    the calendar is the same in every zone."""
    return datetime(year, month, day, tzinfo=UTC)


def day_period(moment: datetime) -> Period:
    start = moment.replace(hour=0, minute=0, second=0, microsecond=0)
    return Period(start, start + DAY, "day")


def month_period(year: int, month: int, count: int = 1, precision: Precision = "month") -> Period:
    """Return `count` months from the given one, which may be beyond December."""
    return Period(add_months(midnight(year), month - 1), add_months(midnight(year), month - 1 + count), precision)


def add_months(moment: datetime, count: int) -> datetime:
    """Return the same day of another month, or its last day if it is shorter."""
    year, month = divmod(moment.year * 12 + moment.month - 1 + count, 12)
    day = moment.day if moment.day <= 28 else min(moment.day, monthrange(year, month + 1)[1])
    return moment.replace(year=year, month=month + 1, day=day)


# Occurrences


def occurrences(name: str, moment: datetime) -> list[Period]:
    """Return the occurrences of a period around a moment, in order: at least two before it and two after it. `name` is
    a unit ("week"), a weekday, a month, a season, a holiday, a day of the year as "05-24", or of the month as "24"."""
    create, periods = _period_factory(name, moment), []
    for step in range(-3, 4):
        try:
            periods.append(create(step))
        except ValueError, OverflowError:
            continue  # 31 June, or a year out of range
    return periods


def _period_factory(name: str, moment: datetime) -> Callable[[int], Period]:
    """Return the function that creates the occurrence at a distance from the current one."""
    today, year = day_period(moment).start, moment.year
    monday = today - today.weekday() * DAY
    if name in WEEKDAYS:
        first = monday + WEEKDAYS.index(name) * DAY
        return lambda step: day_period(first + 7 * step * DAY)
    if name in MONTHS:
        return lambda step: month_period(year + step, MONTHS.index(name) + 1)
    if name in SEASONS:
        return lambda step: month_period(year + step, SEASONS[name], 3, "season")
    if name in HOLIDAYS:
        return lambda step: day_period(_holiday(name, year + step))
    if name.isdigit():
        return lambda step: day_period(add_months(today.replace(day=1), step).replace(day=int(name)))
    if name[0].isdigit():
        month, day = int(name[:2]), int(name[3:])
        distance = 4 if (month, day) == (2, 29) else 1
        leap_year = year - year % distance
        return lambda step: day_period(midnight(leap_year + distance * step, month, day))
    match name:
        case "day":
            return lambda step: day_period(today + step * DAY)
        case "week":
            return lambda step: Period(monday + 7 * step * DAY, monday + 7 * (step + 1) * DAY, "week")
        case "weekend":
            return lambda step: Period(monday + (7 * step + 5) * DAY, monday + 7 * (step + 1) * DAY, "weekend")
        case "month":
            return lambda step: month_period(year, moment.month + step)
        case "quarter":
            return lambda step: month_period(year, (moment.month - 1) // 3 * 3 + 1 + 3 * step, 3, "quarter")
        case "year":
            return lambda step: year_period(year + step)
        case "decade":
            return lambda step: Period(
                midnight(year // 10 * 10 + 10 * step), midnight(year // 10 * 10 + 10 * step + 10), "decade"
            )
    raise ValueError(name)


def year_period(year: int) -> Period:
    return Period(midnight(year), midnight(year + 1), "year")


def _holiday(name: str, year: int) -> datetime:
    month, day = HOLIDAYS[name]
    if day:
        return midnight(year, month, day)
    first = midnight(year, month, 1)
    return first + ((3 - first.weekday()) % 7 + 21) * DAY


def select_occurrence(periods: Sequence[Period], moment: datetime, selector: Selector) -> Period | None:
    """Return the occurrence that is meant by a speaker at `moment`, or None if the list has none."""
    today = day_period(moment)
    before = [period for period in periods if period.end <= today.start]
    after = [period for period in periods if period.start >= today.end]
    current = [period for period in periods if period.start < today.end and today.start < period.end]
    match selector:
        case "last" | "before last":
            position = -1 if selector == "last" else -2
            return before[position] if len(before) >= -position else None
        case "next" | "after next":
            position = 0 if selector == "next" else 1
            return after[position] if len(after) > position else None
        case "this":
            return next(iter(current), None) or _in_same_cycle(periods, moment)
        case "past":
            return next(iter(current[-1:] or before[-1:]), None)
        case "future":
            return next(iter(current or after), None)
        case "nearest":
            return min(periods, key=lambda period: abs(period.start - moment), default=None)


def _in_same_cycle(periods: Sequence[Period], moment: datetime) -> Period | None:
    """Return the occurrence in the current week if there is one in every week, else the one in the current year."""
    is_weekly = len(periods) > 1 and periods[1].start - periods[0].start == 7 * DAY
    cycle = occurrences("week" if is_weekly else "year", moment)
    current = select_occurrence(cycle, moment, "past")
    return next((period for period in periods if current and current.start <= period.start < current.end), None)
