"""When something is due, once or by a rule of RFC 5545, and the moments that follow from that."""

from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta, tzinfo
from itertools import islice

from dateutil.rrule import rrulestr

from engine.memory.tracking.tasks.clocks import END_OF_DAY

SHORT_STEPS = {"HOURLY": timedelta(hours=1), "MINUTELY": timedelta(minutes=1)}
"""The frequencies below a day."""
_HALF_DAY, _DAY, _MONTH = timedelta(hours=12), timedelta(days=1), timedelta(days=31)


@dataclass(frozen=True, slots=True)
class Due:
    """A day, an hour in a `zone`, a `delay` from now, or a `rule` of repetition. `spans` are their characters in the
    text. `lacks_month`: the day is "the 12th". `is_vague`: it is the last one of a longer period, or a deadline.
    `may_be_evening`: nothing says that "at 8" is in the morning. `words` of a repetition that no rule expresses
    belong in the title."""

    day: date | None = None
    clock: time | None = None
    spans: tuple[tuple[int, int], ...] = ()
    lacks_month: bool = False
    is_vague: bool = False
    keeps_clock: bool = False
    may_be_evening: bool = False
    zone: tzinfo | None = None
    delay: timedelta | None = None
    rule: str = ""
    words: str = ""

    def __bool__(self) -> bool:
        return self.day is not None or self.clock is not None or bool(self.delay or self.rule)

    def resolve(self, said_at: datetime, former: datetime | None = None) -> datetime | None:
        """Return the moment in the speaker's zone. What wasn't named is taken from the `former` one, if something is
        moved. Otherwise an hour without a day is the next one. A moment outside the calendar counts as not named."""
        try:
            return self._resolve(said_at, former)
        except OverflowError:
            return former

    def _resolve(self, said_at: datetime, former: datetime | None) -> datetime | None:
        if self.delay:
            return (said_at.astimezone(UTC) + self.delay).astimezone(said_at.tzinfo)
        if not self:
            return former
        now = said_at.astimezone(self.zone or said_at.tzinfo)
        day = self.day or (former if former and not self.rule else now).date()
        if former and self.lacks_month:
            day = find_day_of_month(day.day, max(said_at, former - _MONTH / 2).date()) or day
        keeps_clock = former is not None and (self.keeps_clock or former.date() == day)
        clock = self.clock or (former.time() if former and keeps_clock else END_OF_DAY)
        moment = datetime.combine(day, clock, now.tzinfo)
        if self.rule:
            first = now if read_step(self.rule) and not self.clock else moment
            moment = find_occurrence(self.rule, first, now) or moment
        elif self.clock and moment <= now and not former:
            later = [moment + _HALF_DAY] * self.may_be_evening + [moment + _DAY] * (not self.day)
            moment = next((each for each in later if each > now), moment)
        return moment.astimezone(said_at.tzinfo)


def find_day_of_month(number: int, earliest: date) -> date | None:
    days = (earliest + timedelta(days=distance) for distance in range(2 * _MONTH.days))
    return next((day for day in days if day.day == number), None)


def end_rule(rule: str, end: datetime) -> str:
    return f"{rule};UNTIL={end.astimezone(UTC):%Y%m%dT%H%M%SZ}"


def remove_end(rule: str) -> str:
    return rule.partition(";UNTIL=")[0]


def read_step(rule: str) -> timedelta:
    """Return the interval of a rule that counts hours or minutes, and 0 for any other."""
    parts = dict(each.split("=") for each in rule.split(";"))
    return SHORT_STEPS.get(parts["FREQ"], timedelta()) * int(parts.get("INTERVAL", 1))


def list_occurrences(rule: str, first: datetime, count: int) -> list[datetime]:
    return list(islice(rrulestr(rule, dtstart=first), count))


def find_occurrence(rule: str, first: datetime, after: datetime) -> datetime | None:
    """Return the earliest occurrence after a moment; None if the series is over. It keeps the hour of `first`, unless
    the rule names hours."""
    if step := read_step(rule):  # dateutil would count through all that were missed.
        first += step * max(0, (after.astimezone(first.tzinfo) - first) // step)
    occurrence: datetime | None = rrulestr(rule, dtstart=first).after(after)
    return occurrence


def find_next(rule: str, due_at: datetime, finished_at: datetime, zone: tzinfo | None = None) -> datetime | None:
    """Return when a task is due again, in the zone of `due_at`. The rule holds in `zone`, if it has one of its own.
    Finishing a task also settles what was missed, and that day's occurrence if there is only one."""
    first = due_at.astimezone(zone or due_at.tzinfo)
    finished_at = finished_at.astimezone(due_at.tzinfo)
    if not (read_step(rule) or "BYHOUR" in rule):
        finished_at = datetime.combine(finished_at.date(), time.max, due_at.tzinfo)
    following = find_occurrence(rule, first, max(due_at, finished_at))
    return following and following.astimezone(due_at.tzinfo)
