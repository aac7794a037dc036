"""Read when something is due. Unlike in other texts, a day is taken to be in the future whatever the tense ("they moved
it to the 12th"), and a loose number beside it is an hour."""

import re
from dataclasses import replace
from datetime import datetime, timedelta

from engine.memory.tracking.quantities import find_quantities
from engine.memory.tracking.series_phrases import find_whole_run
from engine.memory.tracking.tasks.clocks import read_clock, read_zone
from engine.memory.tracking.tasks.due import Due, find_day_of_month
from engine.memory.tracking.tasks.series_grammar import read_series
from engine.text.english import tasks as english
from engine.text.english.series import CUE
from engine.text.english.times import WEEKDAYS
from engine.text.label_matching import blank_spans
from engine.text.time_expressions import find_time_expressions, to_datetime

_NIGHT = timedelta(hours=6)
"""How far "tonight" reaches into the next day."""
_MAX_DELAY = timedelta(days=366)


def read_time(words: str, said_at: datetime, sentence: str) -> Due:
    """Return what words mean that are known to be a time, so that even a bare number is one."""
    if CUE.search(words):
        run = find_whole_run(words)
        series = read_series(run.phrases, said_at, sentence, is_reminder=False) if run else None
        return series[0] if series else Due(words=words)
    return find_due(english.BARE_DAY.sub(r"\g<0>th", english.BARE_HOUR.sub(r"at \1", words)), said_at, sentence)


def find_due(text: str, said_at: datetime, sentence: str = "") -> Due:
    """Return the moment that a text in lower case names. Of several days the last counts: "from 3 to 5 May" is one, but
    "tomorrow is off, it's now the 23rd" has two. Its `sentence` may tell that "at 7" is in the evening."""
    text = english.SPELLED_DAY.sub(lambda day: f"{english.ORDINALS.index(day[0]) + 1}th".ljust(len(day[0])), text)
    if (match := english.DELAY.search(text)) and (delay := _read_delay(match["ahead"] or match["behind"])):
        return Due(spans=(match.span(),), delay=delay)
    try:
        return _find_moment(text, said_at, sentence or text)
    except OverflowError:
        return Due()  # Its day is outside the calendar.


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
            return [Due(today + timedelta(days=count * (7 if ahead["unit"] == "week" else 1)), spans=(ahead.span(),))]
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
            days.append(Due(find_day_of_month(int(match["day"]), today), spans=(match.span(),), lacks_month=True))
    if not days and (short := english.SHORT_DAY.search(text)):
        weekday = next((n for n, name in enumerate(WEEKDAYS) if name[:3] == (short["weekday"] or "")[:3]), None)
        distance = 1 if weekday is None else (weekday - today.weekday() - 1) % 7 + 1
        days.append(Due(today + timedelta(days=distance), spans=(short.span(),)))
    return days


def _is_clock(match: re.Match[str], text: str) -> bool:
    """Return whether a number is an hour. "9.30" may be a price, unless it follows a day."""
    if match["named"] or match["suffix"] or match["half"] or match["mark"] in (":", "h"):
        return True
    if match["at"]:
        return match["at"].startswith(("a", "@")) or not text[match.end() :].strip()
    if day := english.ENDS_WITH_DAY.search(text, max(0, match.start() - 12), match.start()):
        return bool(match["mark"]) or (match.end() == len(text) and not day["month"])
    return english.BEGINS_WITH_DAY.match(text, match.end()) is not None
