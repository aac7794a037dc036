"""Combine the phrases of a repetition into a rule of RFC 5545. Each phrase has to find its place in the rule: a
reminder at a wrong time is worse than none."""

import re
from collections.abc import Iterable, Sequence
from datetime import date, datetime, time, timedelta, tzinfo
from itertools import groupby, pairwise, product

from dateutil.relativedelta import relativedelta

from engine.memory.tracking.series_phrases import Phrase
from engine.memory.tracking.tasks.clocks import END_OF_DAY, read_clock, read_zone
from engine.memory.tracking.tasks.due import SHORT_STEPS, Due, end_rule, find_occurrence, list_occurrences
from engine.text.english import series as english
from engine.text.english import tasks as task_words
from engine.text.english.series import Part
from engine.text.english.times import MONTHS, WEEKDAYS
from engine.text.passages import Span
from engine.text.time_expressions import find_time_expressions, to_datetime

type _Rule = dict[str, str | Sequence[int] | Sequence[str]]
Series = tuple[Due, list[Span]]
"""A rule that holds from a day on, and the words of time that change no occurrence, such as "after lunch"."""

_STEPS = {
    "YEARLY": relativedelta(years=1), "MONTHLY": relativedelta(months=1), "WEEKLY": relativedelta(weeks=1),
    "DAILY": relativedelta(days=1), "HOURLY": relativedelta(hours=1), "MINUTELY": relativedelta(minutes=1),
}  # fmt: skip
_DAY_CODES = [name[:2].upper() for name in WEEKDAYS]
_WORKDAYS, _WEEKEND = range(5), range(5, 7)
_SHORTEST_MONTH, _LONGEST_MONTH, _FULL_WEEKS = 28, 31, 4
_EARLY_AFTERNOON = range(12, 17)
"""What "at 1" usually means, but not at night."""
_MAX_CLOCKS, _MAX_YEARS = 48, 100
_DAY, _SECOND = timedelta(days=1), timedelta(seconds=1)


class _NotUnderstoodError(Exception):
    """The phrases contradict each other, are ambiguous, or say more than a rule can."""


def read_series(phrases: Sequence[Phrase], said_at: datetime, sentence: str, *, is_reminder: bool) -> Series | None:
    """Return the series that all phrases describe together, or None. The `sentence` may tell that "at 7" is in the
    evening. A reminder for a part of the day gets its usual hour."""
    try:
        return _SeriesReader(phrases, said_at).read(sentence, is_reminder=is_reminder)
    except _NotUnderstoodError:
        return None


def _require(condition: object) -> None:
    if not condition:
        raise _NotUnderstoodError


class _SeriesReader:
    """Each step takes the phrases that it understands. None may be left at the end."""

    def __init__(self, phrases: Sequence[Phrase], said_at: datetime) -> None:
        self._phrases, self._unread, self._now = phrases, [*phrases], said_at
        self._frequency, self._interval = "", 1
        self._rule: _Rule = {}

    def read(self, sentence: str, *, is_reminder: bool) -> Series:
        zone = self._read_zone()
        self._now = self._now.astimezone(zone or self._now.tzinfo)
        self._read_period()
        remarks = self._take_remarks()
        day, day_count = self._read_days()
        clocks = self._read_clocks(sentence, is_reminder=is_reminder)
        for times in self._take(Part.TIMES):  # "Twice a day" needs both hours.
            _require(_read_number(times["count"]) == (len(clocks) if _read_unit(times)[0] == "DAILY" else day_count))
        start, last_day = self._read_limits()
        if day and start and day < start:
            day += relativedelta(years=start.year - day.year + (day + relativedelta(year=start.year) < start))
        day, clock = day or start, clocks[0] if clocks else None
        if self._frequency in SHORT_STEPS and not clock:
            _require(day in (None, self._now.date()))
            anchor = self._now
        else:
            anchor = datetime.combine(day or self._now.date(), clock or END_OF_DAY, self._now.tzinfo)
        self._keep_in_short_months(anchor)
        self._add_clocks(clocks)
        rule = self._add_end(self._format_rule(), anchor, last_day)
        _require(not self._unread)
        return Due(day, clock, zone=zone, rule=rule), remarks

    def _find(self, *parts: Part) -> list[re.Match[str]]:
        return [each.match for each in self._phrases if each.part in parts]

    def _take(self, *parts: Part) -> list[re.Match[str]]:
        matches = [each.match for each in self._unread if each.part in parts]
        self._unread = [each for each in self._unread if each.part not in parts]
        return matches

    def _take_one(self, part: Part) -> re.Match[str] | None:
        _require(len(matches := self._take(part)) <= 1)
        return matches[0] if matches else None

    def _take_remarks(self) -> list[Span]:
        if self._frequency in SHORT_STEPS:  # "Every hour after lunch" is a limit.
            return []
        # "Every day for ten minutes" tells how long it takes.
        lengths = [it for it in self._unread if it.part is Part.LENGTH and _read_unit(it.match)[0] in SHORT_STEPS]
        self._unread = [each for each in self._unread if each not in lengths]
        if remark := self._take_one(Part.REMARK):  # "At 8 and before bed" is twice a day.
            before, after = remark.string[: remark.start()].split(), remark.string[remark.end() :].split()
            _require("and" not in (*before[-1:], *after[:1]))
        return [each.match.span() for each in lengths] + ([remark.span()] if remark else [])

    # How often

    def _read_period(self) -> None:
        periods = {_read_length(each) for each in self._take(Part.PERIOD)}
        # In "a weekly reminder every other week", the adverb is only rough.
        rough = map(_read_unit, (*self._take(Part.ADVERB), *self._find(Part.TIMES)))
        periods |= {each for each in rough if each[0] not in dict(periods)}
        if len(periods) > 1 and self._find(Part.WINDOW):
            periods.discard(("DAILY", 1))
        _require(len(periods) <= 1)
        self._frequency, self._interval = periods.pop() if periods else self._imply_period()
        if any(alternates := [each["other"] for each in self._take(Part.EVERY)]):
            _require(all(alternates) and self._frequency == self._imply_period()[0] and self._interval <= 2)
            self._interval = 2
        _require(self._interval > 0 and self._fits_calendar(1))

    def _imply_period(self) -> tuple[str, int]:
        if self._find(Part.WEEKDAYS):
            return "WEEKLY", 1
        positions = self._find(Part.POSITIONS)
        if self._find(Part.DAY_OF_YEAR) or (positions and self._find(Part.MONTH)):
            return "YEARLY", 1
        if self._find(Part.IN_MONTH):
            return "MONTHLY", 1
        if not positions:
            _require(self._find(Part.DAY_PART))
            return "DAILY", 1
        numbers = _read_numbers(positions[0]["list"])
        _require(positions[0]["days"] and numbers not in ([3], [4]))  # "Every third Friday" has two meanings.
        return ("WEEKLY", 2) if numbers == [2] else ("MONTHLY", 1)

    def _fits_calendar(self, count: int) -> bool:
        length = (_STEPS[self._frequency] * (self._interval * count)).normalized()
        return bool(length.years + length.days / 365 <= _MAX_YEARS)

    # On which days

    def _read_days(self) -> tuple[date | None, int]:
        """Return the date of a yearly series, if it has one, and the number of days in each period."""
        if self._frequency not in ("MONTHLY", "YEARLY"):
            return None, self._read_weekdays()
        if self._frequency == "MONTHLY":
            self._take(Part.IN_MONTH)
        elif match := self._take_one(Part.DAY_OF_YEAR):
            month, (day,) = _read_month(match[0]), _read_numbers(match[0])
            _require(day > 0 and (date(2000, month, 1) + relativedelta(day=day)).day == day)
            if month == 2 and day > _SHORTEST_MONTH:
                self._rule |= {"BYMONTH": [month], "BYMONTHDAY": [-1]}
            dates = (self._now.date() + relativedelta(years=years, month=month, day=day) for years in (0, 1))
            return next(each for each in dates if each >= self._now.date()), 1
        return None, self._read_positions()

    def _read_weekdays(self) -> int:
        words = " ".join(each[0] for each in self._take(Part.WEEKDAYS))
        if (self._frequency, self._interval) == ("WEEKLY", 2) and (second := self._take_one(Part.POSITIONS)):
            _require(_read_numbers(second["list"]) == [2] and len(_list_weekdays(second[0])) == 1 and not words)
            words = second["days"]
        days = _list_weekdays(words)
        if "weekend" in words and len(days) == len(_WEEKEND) and self._frequency == "WEEKLY":
            days = days if self._find(Part.CLOCKS, Part.DAY_PART) else days[:1]  # A chore for the weekend is done once.
        if self._frequency == "WEEKLY" and self._interval > 1:  # "Every other weekday" isn't about weeks.
            _require(len(days) < len(_WORKDAYS))
        if excepted := _list_weekdays(" ".join(each[0] for each in self._take(Part.EXCEPTION))):
            _require(days or self._frequency != "WEEKLY")
            _require((Part.EXCEPTION, Part.DAY_PART) not in pairwise(each.part for each in self._phrases))
            _require(days := [each for each in days or range(7) if each not in excepted])
        if days:
            self._rule["BYDAY"] = [_DAY_CODES[each] for each in days]
            if self._frequency in SHORT_STEPS:
                _require(SHORT_STEPS[self._frequency] * self._interval <= _DAY)
            elif self._frequency == "DAILY":
                _require(self._interval == 1)
                self._frequency = "WEEKLY"
        return len(days)

    def _read_positions(self) -> int:
        """Read "the 1st and 15th", "the last Friday" or "the end" of a month, a quarter or a year."""
        positions = [(it, each["days"]) for each in self._take(Part.POSITIONS) for it in _read_numbers(each["list"])]
        positions += ((-1 if each["end"] else 1, None) for each in self._take(Part.EDGE))
        if not positions:
            return 0
        numbers, weekdays = [number for number, _ in positions], [_list_weekdays(days or "") for _, days in positions]
        _require(all(numbers) and max(numbers) <= (_FULL_WEEKS if any(weekdays) else _LONGEST_MONTH))
        self._read_months(numbers)
        if not any(weekdays):
            self._rule["BYMONTHDAY"] = numbers
        elif all(len(each) == 1 for each in weekdays):
            self._rule["BYDAY"] = [f"{it}{_DAY_CODES[day]}" for it, (day,) in zip(numbers, weekdays, strict=True)]
        else:
            _require(all(each == [*_WORKDAYS] for each in weekdays))
            self._rule |= {"BYDAY": _DAY_CODES[: len(_WORKDAYS)], "BYSETPOS": numbers}
        return len(positions)

    def _read_months(self, positions: Sequence[int]) -> None:
        wholes = [each["unit"] for each in self._find(Part.PERIOD) if each["of"] and not each["count"]]
        is_end = -1 in positions
        if self._frequency == "YEARLY" and (month := self._take_one(Part.MONTH)):
            self._rule["BYMONTH"] = [_read_month(month[0])]
        elif self._frequency == "YEARLY" or "quarter" in wholes:
            _require(wholes and len(positions) == 1)
            length = 12 if self._frequency == "YEARLY" else 3
            self._rule["BYMONTH"], self._interval = range(length if is_end else 1, 13, length), 1

    def _keep_in_short_months(self, anchor: datetime) -> None:
        """RFC 5545 skips a date that doesn't exist, but who says "the 30th" means the last day of February."""
        if self._frequency == "YEARLY" and not self._rule and (anchor.month, anchor.day) == (2, 29):
            self._rule |= {"BYMONTH": [2], "BYMONTHDAY": [-1]}
        if self._frequency not in ("MONTHLY", "YEARLY") or "BYDAY" in self._rule:
            return
        named = self._rule.get("BYMONTHDAY", [anchor.day] if self._frequency == "MONTHLY" else [])
        days = sorted({_LONGEST_MONTH if each == -1 else int(each) for each in named})
        if not days or days[-1] <= _SHORTEST_MONTH:
            return
        *early, last = days
        _require(max(early, default=0) < _SHORTEST_MONTH)
        if last == _LONGEST_MONTH:
            self._rule["BYMONTHDAY"] = [*early, -1]
        else:
            self._rule["BYMONTHDAY"] = [*early, *range(_SHORTEST_MONTH, last + 1)]
            self._rule["BYSETPOS"] = [*range(1, len(days)), -1]

    # At which hours

    def _read_zone(self) -> tzinfo | None:
        matches = (task_words.ZONE.fullmatch(f" {each[0]}") for each in self._take(Part.ZONE))
        zones = {read_zone(each) if each else None for each in matches}
        _require(len(zones) <= 1 and None not in zones)
        return zones.pop() if zones else None

    def _read_clocks(self, sentence: str, *, is_reminder: bool) -> list[time]:
        if window := self._take_one(Part.WINDOW):
            return self._read_window(window[0])
        words = [clock for each in self._take(Part.CLOCKS) for clock in english.CLOCK.findall(each[0])]
        if self._frequency in SHORT_STEPS:
            _require(len(words) <= 1)
            return [_read_hour(each, sentence)[0] for each in words]
        parts = list(dict.fromkeys(each["name"] for each in self._take(Part.DAY_PART)))
        parts = parts or [each["unit"] for each in self._find(Part.ADVERB) if each["unit"] in task_words.USUAL_HOURS]
        if not words:
            clocks = [time(task_words.USUAL_HOURS[each]) for each in parts if is_reminder or len(parts) > 1]
        elif len(parts) == len(words):
            clocks = [_read_hour(*each)[0] for each in zip(words, parts, strict=True)]
        else:
            _require(len(parts) <= 1)
            clocks = _read_hours(words, " ".join(parts) if len(words) > 1 else sentence)
        # One rule can't have Mondays at 9 and Fridays at 5.
        days, hours = (Part.WEEKDAYS, Part.POSITIONS, Part.EXCEPTION), (Part.CLOCKS, Part.DAY_PART)
        order = [is_day for is_day, _ in groupby(it.part in days for it in self._phrases if it.part in days + hours)]
        _require(len(set(clocks)) <= 1 or order.count(False) == 1)
        return sorted(set(clocks))

    def _read_window(self, words: str) -> list[time]:
        """Return the hours of "every two hours from 9 to 5", or the start of "on Mondays from 6 to 7pm"."""
        opening, closing = english.CLOCK.findall(words)
        (first, is_first_open), (last, is_last_open) = _read_hour(opening, ""), _read_hour(closing, "")
        last = _to_afternoon(last) if is_last_open and last <= first else last
        first = _to_afternoon(first) if is_first_open and _to_afternoon(first) < last else first
        _require(first < last)
        if self._frequency not in SHORT_STEPS:
            return [first]
        step = SHORT_STEPS[self._frequency] * self._interval
        start, end = (datetime.combine(date.min, each) for each in (first, last))
        self._frequency, self._interval = "DAILY", 1
        return [(start + number * step).time() for number in range((end - start) // step + 1)]

    def _add_clocks(self, clocks: Sequence[time]) -> None:
        """A single hour is that of the first occurrence, and no part of the rule."""
        if len(clocks) <= 1:
            return
        _require(len(clocks) <= _MAX_CLOCKS and "BYSETPOS" not in self._rule)
        hours, minutes = sorted({each.hour for each in clocks}), sorted({each.minute for each in clocks})
        self._rule |= {"BYHOUR": hours, "BYMINUTE": minutes}
        if len(pairs := [*product(hours, minutes)]) > len(clocks):
            if (self._frequency, self._interval) == ("WEEKLY", 1) and "BYDAY" in self._rule:
                self._frequency = "DAILY"
            _require(self._frequency == "DAILY")
            self._rule["BYSETPOS"] = [pairs.index((each.hour, each.minute)) + 1 for each in clocks]

    # From when, and for how long

    def _read_limits(self) -> tuple[date | None, date | None]:
        """Return the first and the last day, if they are named."""
        self._take(Part.ENDLESS)
        if match := self._take_one(Part.RANGE):
            start = _read_date(match["first"], self._now)[0]
            return start, self._read_last_day(match["date"], start)
        is_short = self._frequency not in ("MONTHLY", "YEARLY")
        if match := self._take_one(Part.WITHIN) or (self._take_one(Part.MONTH) if is_short else None):
            first, last = _read_date(match["date"], self._now)
            return max(first, self._now.date()), last
        starts = [_read_date(each["date"], self._now) for each in self._take(Part.START) if each["date"]]
        _require(len(starts) <= 1)
        day = max(starts[0][0], self._now.date()) if starts else None
        if not (match := self._take_one(Part.END)):
            return day, None
        first, last = _read_date(match["date"], self._now)
        return day, self._read_last_day(match["date"], day) if match["whole"] or first == last else first

    def _read_last_day(self, words: str, start: date | None) -> date:
        """In "from next Monday until Friday", that is the Friday after the start."""
        last = _read_date(words, self._now)[1]
        return _read_date(words, datetime.combine(start, self._now.timetz()))[1] if start and last < start else last

    def _add_end(self, rule: str, anchor: datetime, last_day: date | None) -> str:
        """Every end becomes `UNTIL`. A `COUNT` would begin anew with each task of the series."""
        first = find_occurrence(rule, anchor, self._now)
        if first is None:
            raise _NotUnderstoodError
        is_once_a_day = self._frequency not in SHORT_STEPS and "BYHOUR" not in self._rule
        if last_day:
            end = datetime.combine(last_day, END_OF_DAY, first.tzinfo)
        elif length := self._take_one(Part.LENGTH):
            frequency, count = _read_length(length)
            end = first + _STEPS[frequency] * count - (_DAY if is_once_a_day else _SECOND)
        elif times := self._take_one(Part.COUNT):
            # "Every day 3 times" may mean each day.
            _require(self._frequency != "DAILY" or times["total"] or times[0].startswith("for"))
            _require((count := _read_number(times["count"])) and self._fits_calendar(count))
            end = list_occurrences(rule, first, count)[-1]
        else:
            return rule
        _require(first <= end)
        # The last occurrence stays if the series is moved to a later hour.
        return end_rule(rule, datetime.combine(end.date(), END_OF_DAY, end.tzinfo) if is_once_a_day else end)

    def _format_rule(self) -> str:
        parts = {"FREQ": [self._frequency], "INTERVAL": [self._interval] * (self._interval > 1), **self._rule}
        return ";".join(f"{name}={','.join(map(str, values))}" for name, values in parts.items() if values)


def _read_number(word: str) -> int:
    return english.COUNTS.get(word) or int("".join(filter(str.isdecimal, word)))


def _read_numbers(words: str) -> list[int]:
    return [*map(_read_number, english.NUMBER.findall(words))]


def _read_unit(match: re.Match[str]) -> tuple[str, int]:
    return english.FREQUENCIES[match["unit"]]


def _read_length(match: re.Match[str]) -> tuple[str, int]:
    frequency, interval = _read_unit(match)
    return frequency, interval * _read_number(match["count"] or "1")


def _read_month(words: str) -> int:
    return [name[:3] for name in MONTHS].index(english.MONTH.findall(words)[0][:3]) + 1


def _list_weekdays(words: str) -> list[int]:
    """Return the days that are named, with Monday as 0."""
    days: list[int] = []
    for match in english.DAYS.finditer(words):
        if match["first"]:
            first, last = (_DAY_CODES.index(it[:2].upper()) for it in (match["first"], match["last"] or match["first"]))
            days += ((first + distance) % 7 for distance in range((last - first) % 7 + 1))
        else:
            days += _WORKDAYS if match["work"] else _WEEKEND
    return list(dict.fromkeys(days))


def _read_hour(words: str, surroundings: str) -> tuple[time, bool]:
    if not (match := task_words.CLOCK.match(english.SHORT_SUFFIX.sub("m", words))):
        raise _NotUnderstoodError
    clock, may_be_evening = read_clock(match, surroundings)
    if surroundings == "night" and not (match["suffix"] or match["named"]) and clock.hour in _EARLY_AFTERNOON:
        return END_OF_DAY if clock == time(12) else clock.replace(hour=clock.hour - 12), False
    return clock, may_be_evening


def _read_hours(words: Iterable[str], surroundings: str) -> list[time]:
    """Return the hours of a list, which goes through the day: "at 8, 2 and 8"."""
    clocks: list[time] = []
    may_be_evening = False
    for each in words:
        is_open = may_be_evening and clocks[-1] < time(12)
        clock, may_be_evening = _read_hour(each, surroundings)
        _require(not (is_open and _to_afternoon(clocks[-1]) < clock))  # "At 8 and 10pm" has two meanings.
        clocks.append(_to_afternoon(clock) if may_be_evening and clocks and clock <= clocks[-1] else clock)
    _require(len(set(clocks)) == len(clocks))
    return clocks


def _to_afternoon(clock: time) -> time:
    return clock.replace(hour=clock.hour + 12)


def _read_date(words: str, now: datetime) -> tuple[date, date]:
    """Return the first and the last day of a date, or of a period such as "next week"."""
    day = now.date()
    if match := english.END_OF.match(words):
        day = _read_date(words[match.end() :], now)[1]
    elif match := english.DAYS_AHEAD.fullmatch(words):
        frequency, count = _read_length(match)
        day += _STEPS[frequency] * count
    elif match := english.DAY_OF_MONTH.fullmatch(words):
        _require(0 < (number := _read_number(match[1])) <= _LONGEST_MONTH)
        while day.day != number:
            day += _DAY
    elif english.MONTH.fullmatch(words):
        day += relativedelta(months=(_read_month(words) - day.month) % 12, day=1)
        return day, day + relativedelta(day=_LONGEST_MONTH)
    elif english.DAYS.fullmatch(words):
        day += ((_list_weekdays(words)[0] - day.weekday() - 1) % 7 + 1) * _DAY
    elif words not in english.TODAY:
        text = english.MONTH.sub(lambda month: month[0].title(), english.CURRENT.sub("this ", words))
        _require(len(times := find_time_expressions(text, now, selector="future")) == 1 and times[0].end == len(text))
        span = times[0].time_span
        first, last = (to_datetime(each).astimezone(now.tzinfo).date() for each in (span.start, span.end - 1))
        return first, last
    return day, day
