"""Read when something is due. Unlike in other texts, a day is taken to be in the future whatever the tense ("they moved
it to the 12th"), and a loose number beside it is an hour."""

import re
from dataclasses import dataclass, replace
from datetime import UTC, date, datetime, time, timedelta, tzinfo

from engine.memory.tracking.quantities import find_quantities
from engine.memory.tracking.series_phrases import find_whole_run
from engine.memory.tracking.tasks.clocks import END_OF_DAY, read_clock, read_zone
from engine.memory.tracking.tasks.repetitions import find_occurrence, read_step
from engine.memory.tracking.tasks.series_grammar import read_series
from engine.text.english import tasks as english
from engine.text.english.series import CUE
from engine.text.english.times import WEEKDAYS
from engine.text.label_matching import blank_spans
from engine.text.time_expressions import find_time_expressions, to_datetime

_NIGHT = timedelta(hours=6)
"""How far "tonight" reaches into the next day."""
_HALF_DAY, _DAY, _MONTH = timedelta(hours=12), timedelta(days=1), timedelta(days=31)
_MAX_DELAY = timedelta(days=366)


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
        moved. Otherwise an hour without a day is the next one."""
        if self.delay:
            return (said_at.astimezone(UTC) + self.delay).astimezone(said_at.tzinfo)
        if not self:
            return former
        now = said_at.astimezone(self.zone or said_at.tzinfo)
        day = self.day or (former if former and not self.rule else now).date()
        if former and self.lacks_month:
            day = _find_day_of_month(day.day, max(said_at, former - _MONTH / 2).date()) or day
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


def read_time(words: str, said_at: datetime, sentence: str) -> Due:
    """Return what words mean that are known to be a time, so that even a bare number is one."""
    if CUE.search(words):
        run = find_whole_run(words)
        series = read_series(run.phrases, said_at, sentence, is_reminder=False) if run else None
        return Due(series.day, series.clock, zone=series.zone, rule=series.rule) if series else Due(words=words)
    return find_due(english.BARE_DAY.sub(r"\g<0>th", english.BARE_HOUR.sub(r"at \1", words)), said_at, sentence)


def find_due(text: str, said_at: datetime, sentence: str = "") -> Due:
    """Return the moment that a text in lower case names. Of several days the last counts: "from 3 to 5 May" is one, but
    "tomorrow is off, it's now the 23rd" has two. Its `sentence` may tell that "at 7" is in the evening."""
    text = english.SPELLED_DAY.sub(lambda day: f"{english.ORDINALS.index(day[0]) + 1}th".ljust(len(day[0])), text)
    if (match := english.DELAY.search(text)) and (delay := _read_delay(match["ahead"] or match["behind"])):
        return Due(spans=(match.span(),), delay=delay)
    return _find_moment(text, said_at, sentence or text)


def _read_delay(words: str) -> timedelta:
    """Return the length of "an hour and a half" or "20 mins"; 0 if it has no number."""
    quantities = find_quantities(re.sub(r"(?<=\d)m\b", " min", words))  # Here, "20m" is no distance.
    return min(timedelta(minutes=sum(each.value for each in quantities if each.unit == "minutes")), _MAX_DELAY)


def _find_moment(text: str, said_at: datetime, sentence: str) -> Due:
    spans, zone = [], None
    clocks = [each for each in english.CLOCK.finditer(text) if _is_clock(each, text)]
    for each in clocks:
        match = english.ZONE.match(text, each.end())
        zone = read_zone(match) if match else None
        spans.append((each.start(), match.end() if match and zone else each.end()))
    text = blank_spans(text, spans)
    days = [each for each in _find_days(text, said_at) if not text.startswith("'s", each.spans[0][1])]
    days.sort(key=lambda each: each.spans)
    due = next((each for each in reversed(days) if each.day and each.day >= said_at.date()), Due())
    if clocks and (due or not days):
        clock, may_be_evening = read_clock(clocks[-1], sentence)
        due = replace(due, clock=clock, may_be_evening=may_be_evening, zone=zone)
    spans += (each.spans[0] for each in days)
    return replace(due, spans=tuple(sorted(spans)), keeps_clock=english.SAME_TIME.search(text) is not None)


def _find_days(text: str, said_at: datetime) -> list[Due]:
    today, days = said_at.date(), []
    if ahead := english.DAYS_AHEAD.search(text):  # In other texts, "in two weeks" is a rough time.
        word = ahead["count"]
        if count := int(word) if word.isdecimal() else english.NUMBERS.get(word, word == "a"):
            return [Due(today + count * (7 if ahead["unit"] == "week" else 1) * _DAY, spans=(ahead.span(),))]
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
    if match["named"] or match["suffix"] or match["half"] or match["mark"] in (":", "h"):
        return True
    if match["at"]:
        return match["at"].startswith(("a", "@")) or not text[match.end() :].strip()
    if day := english.ENDS_WITH_DAY.search(text, max(0, match.start() - 12), match.start()):
        return bool(match["mark"]) or (match.end() == len(text) and not day["month"])
    return english.BEGINS_WITH_DAY.match(text, match.end()) is not None
