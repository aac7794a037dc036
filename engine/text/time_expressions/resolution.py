"""Resolve time phrases to periods of the calendar."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import MAXYEAR, MINYEAR, UTC, datetime, timedelta, tzinfo

from engine.text.english.grammar import CLAUSE_START
from engine.text.english.times import (
    ARRANGING,
    COUNTS,
    DAY_OFFSETS,
    DAY_PARTS,
    ENDED_STATE,
    MONTHS,
    PURPOSE,
    RELATIONS,
    SEASONS,
    TENSE_CUE,
    WEEKDAYS,
)
from engine.text.time_expressions.periods import (
    DAY,
    Period,
    Precision,
    Selector,
    add_months,
    day_period,
    midnight,
    month_period,
    occurrences,
    select_occurrence,
    year_period,
)
from engine.text.time_expressions.phrases import Phrase, find_tense, split_sentence

_LEVELS = {
    "clock": 0, "day part": 1, "weekday": 2, "week": 4, "weekend": 4, "month": 5, "quarter": 6, "season": 6, "year": 7,
    "decade": 8,
}  # fmt: skip
"""The order of phrases and units by length. All others are days."""
_DAY_LEVEL = 3
_YEARLY = frozenset(["date", "month date", "month", "season", "quarter", "holiday"])
_UNITS = frozenset(["week", "month", "quarter", "year", "decade"])
_TOLERANCE = {
    "week": timedelta(days=3),
    "month": timedelta(days=15),
    "year": timedelta(days=183),
    "decade": timedelta(days=1826),
}
"""How far from the exact day "two weeks ago" may be, in each direction."""
_VAGUE_RANGE = (2, 5)
"""What "a few" and "several" mean."""


@dataclass(frozen=True, slots=True)
class PhraseResolver:
    """Resolves the phrases of one text in lower case. `moment` is the local time at which it was said; without it, only
    complete dates are resolved. `years` are the possible ones of a time without a year; without them, the tense of the
    verb decides, or `selector`."""

    text: str
    moment: datetime | None
    zone: tzinfo
    years: Sequence[int] = ()
    selector: Selector | None = None

    def resolve(self, phrases: Sequence[Phrase]) -> list[Period]:
        """Return the period that adjacent phrases name together, such as "on Tuesday" and "last week"; one for each
        possible year. Return nothing if they don't fit together."""
        by_level = sorted(phrases, key=_level, reverse=True)
        if len(by_level) > 1 and {_level(by_level[0]), _level(by_level[1])} == {_DAY_LEVEL, _LEVELS["weekday"]}:
            by_level.pop(1)  # "Friday, 11 August"
        first = phrases[0]
        is_ahead = first.preposition == "for" or RELATIONS.get(first.preposition) == "until"
        if is_ahead and _level(first) < _DAY_LEVEL:  # "For Friday, 9 January" is also for 9 January.
            by_level[0] = replace(by_level[0], preposition=first.preposition)
        is_yearly = by_level[0].kind in _YEARLY and "year" not in by_level[0].groups
        containers: Sequence[Period | None] = [None]
        if self.years and is_yearly:
            # The last year of the calendar has no end that a `datetime` can hold.
            containers = [year_period(year) for year in self.years if MINYEAR <= year < MAXYEAR]
        periods = [self._resolve_within(by_level, container) for container in containers]
        return [period for period in periods if period]

    def resolve_range_end(self, start: datetime, phrases: Sequence[Phrase]) -> Period | None:
        """Return the first period with the name of these phrases that ends after `start`."""
        return next(iter(replace(self, moment=start, years=(), selector="future").resolve(phrases)), None)

    def _resolve_within(self, phrases: Sequence[Phrase], period: Period | None) -> Period | None:
        for phrase in phrases:
            try:
                resolved = self._resolve_phrase(phrase, period)
            except ValueError, OverflowError:
                return None  # 31 February, or a year out of range
            if resolved is None or (period and not period.contains(resolved)):
                return None
            period = resolved
        return period

    def _resolve_phrase(self, phrase: Phrase, container: Period | None) -> Period | None:
        groups = phrase.groups
        match phrase.kind:
            case "iso":
                return _parse_iso(groups["text"], self.zone)
            case "numeric":
                return _parse_numeric(groups["text"])
            case "date" | "month date":
                return self._resolve_date(phrase, container)
            case "month" | "season" | "quarter" | "holiday":
                return self._resolve_in_year(phrase, container)
            case "year":
                return _clip(year_period(int(groups["year"])), groups.get("part"))
            case "decade":
                digits = groups["decade"].strip("'")
                first = int(digits) if len(digits) == 4 else 1900 + int(digits)
                return _clip(Period(midnight(first), midnight(first + 10), "decade"), groups.get("part"))
            case "clock" | "day part":
                return _resolve_in_day(phrase, container)
            case "ordinal":
                return self._choose(groups["day"], phrase, container)
            case "weekday":
                return self._choose(_full_name(groups["name"]), phrase, container)
            case "weekend":
                return self._choose("weekend", phrase, container)
        return self._resolve_relative(phrase, self.moment) if self.moment else None

    # Times that return every week, month or year

    def _choose(self, name: str, phrase: Phrase, container: Period | None) -> Period | None:
        """Return the occurrence within the container, or the one that the tense of the sentence suggests."""
        if container:
            periods = [period for period in occurrences(name, container.start) if container.contains(period)]
            return periods[0] if len(periods) == 1 else None
        if self.moment is None:
            return None
        selector = self.selector or self._find_selector(phrase)
        if phrase.kind in ("weekday", "ordinal"):  # The current day would be "today".
            selector = {"past": "last", "future": "next"}.get(selector, selector)  # type: ignore[assignment]
        return select_occurrence(occurrences(name, self.moment), self.moment, selector)

    def _find_selector(self, phrase: Phrase) -> Selector:
        if phrase.preposition == "since":
            return "past"
        if phrase.preposition in ("for", "to"):
            return "future"
        tense = find_tense(self.text, phrase.start, phrase.end)
        if tense is None and phrase.kind in ("month", "season", "quarter"):
            return "nearest"
        if tense not in ("past", "perfect"):
            return "future"
        clause = CLAUSE_START.split(split_sentence(self.text, phrase.start, phrase.end)[0])[-1]
        if ENDED_STATE.search(clause):
            return "past"
        if RELATIONS.get(phrase.preposition) == "until":
            return "future" if tense == "perfect" or _tells_arrangement(clause) else "past"
        # In "I booked a table for two on 9 January", the date may be that of the table, or of the booking.
        return "nearest" if phrase.kind in _YEARLY and PURPOSE.search(clause) and _tells_arrangement(clause) else "past"

    def _resolve_date(self, phrase: Phrase, container: Period | None) -> Period | None:
        groups = phrase.groups
        month, day, year = MONTHS.index(_full_name(groups["month"])) + 1, int(groups["day"]), groups.get("year")
        if year:
            period: Period | None = day_period(midnight(int(year), month, day))
        else:
            period = self._choose(f"{month:02}-{day:02}", phrase, container)
        if period is None or "last" not in groups:
            return period
        last = period.start.replace(day=int(groups["last"]))
        return Period(period.start, last + DAY, "day") if last > period.start else None

    def _resolve_in_year(self, phrase: Phrase, container: Period | None) -> Period | None:
        groups, year = phrase.groups, phrase.groups.get("year")
        if year:
            container = year_period(int(year))
        if phrase.kind == "quarter":
            first_month = int(groups["number"]) * 3 - 2
            months = self._choose(MONTHS[first_month - 1], phrase, container)
            return month_period(months.start.year, first_month, 3, "quarter") if months else None
        name = _full_name(groups.get("month") or groups.get("season") or groups["name"])
        if name in SEASONS and container:
            return month_period(container.start.year, SEASONS[name], 3, "season")
        return _clip(self._choose(name, phrase, container), groups.get("part"))

    # Times relative to the moment

    def _resolve_relative(self, phrase: Phrase, moment: datetime) -> Period | None:
        groups, today = phrase.groups, day_period(moment)
        match phrase.kind:
            case "day":
                return _resolve_day_word(" ".join(groups["word"].split()), today)
            case "part":
                selector: Selector = groups.get("which", "this")  # type: ignore[assignment]
                return _clip(select_occurrence(occurrences(groups["name"], moment), moment, selector), groups["part"])
            case "second":
                selector = " ".join(groups["which"].split())  # type: ignore[assignment]
                return select_occurrence(occurrences(_full_name(groups["name"]), moment), moment, selector)
            case "selected":
                return self._resolve_selected(phrase, moment)
            case "window":
                return _window(groups, today, -1 if groups["way"] in ("last", "past") else 1)
            case "distance":
                return _distance(groups, moment, 1 if groups["way"].startswith("from") else -1)
            case "counted":
                return self._resolve_counted(phrase, moment)
        return None

    def _resolve_selected(self, phrase: Phrase, moment: datetime) -> Period | None:
        """Resolve "last week", "next Tuesday", "this summer"."""
        words, name, today = phrase.groups["which"].split(), _full_name(phrase.groups["name"]), day_period(moment)
        if name in DAY_PARTS:
            return _day_part(name, today) if words == ["this"] else None
        which = {"past": "last", "previous": "last", "coming": "next", "upcoming": "next"}.get(words[-1], words[-1])
        if name in _UNITS and (phrase.has_article or "past" in words):
            if which == "next" and phrase.preposition not in ("in", "over", "for", "during"):
                return None  # "The next week it broke" is told of any time.
            return _window({"count": "one", "unit": name}, today, -1 if which == "last" else 1)
        if which == "this":
            return self._resolve_this(phrase, name, moment)
        if which == "last" and name == "week" and today.start.weekday() == 6:
            return Period(today.start - 7 * DAY, today.start, "week")  # For many people, a new week has begun.
        if words == ["next"] and name == "weekend":
            moment += 7 * DAY  # The one before is "this weekend".
            return select_occurrence(occurrences(name, moment), moment, "this")
        if words == ["next"] and name in WEEKDAYS:
            moment += DAY  # Tomorrow isn't "next".
        return select_occurrence(occurrences(name, moment), moment, "last" if which == "last" else "next")

    def _resolve_this(self, phrase: Phrase, name: str, moment: datetime) -> Period | None:
        """Resolve "this week", "later this week", and "this Friday", which the tense may move to another week."""
        periods, today = occurrences(name, moment), day_period(moment)
        current = select_occurrence(periods, moment, "this")
        if current is None:
            return None
        if phrase.groups["which"].startswith("earlier"):
            return Period(current.start, today.end, current.precision)
        if phrase.groups["which"].startswith("later"):
            return Period(today.start, current.end, current.precision)
        if name in _UNITS or name in SEASONS:
            return current
        is_past = find_tense(self.text, phrase.start, phrase.end) in ("past", "perfect")
        if current.start > moment if is_past else current.end <= today.start:
            return select_occurrence(periods, moment, "last" if is_past else "next")
        return current

    def _resolve_counted(self, phrase: Phrase, moment: datetime) -> Period | None:
        """Resolve "in two weeks", "within two weeks" and "for two weeks". In the past tense these are durations, except
        that something which "has been" for two weeks began then."""
        tense = find_tense(self.text, phrase.start, phrase.end)
        if phrase.preposition == "for":
            return _distance(phrase.groups, moment, -1) if tense == "perfect" else None
        if tense in ("past", "perfect") or phrase.groups["unit"] in ("minute", "min", "hour"):
            return None
        if phrase.preposition == "within":
            return _window(phrase.groups, day_period(moment), 1)
        return _distance(phrase.groups, moment, 1)


def _tells_arrangement(clause: str) -> bool:
    """Return whether the last verb of a clause settles something for later."""
    return any(not TENSE_CUE.search(clause, verb.end()) for verb in ARRANGING.finditer(clause))


def _level(phrase: Phrase) -> int:
    return _LEVELS.get(phrase.kind, _LEVELS.get(phrase.groups.get("name", ""), _DAY_LEVEL))


def _full_name(name: str) -> str:
    """Return the full name of an abbreviated month or weekday."""
    name = " ".join(name.rstrip(".").split())
    if name in SEASONS or name == "week":
        return name
    return next((full for full in (*MONTHS, *WEEKDAYS) if full.startswith(name) and len(name) >= 3), name)


def _parse_iso(text: str, zone: tzinfo) -> Period:
    if len(text) == 7:
        return month_period(int(text[:4]), int(text[5:]))
    if len(text) == 10:
        return day_period(datetime.fromisoformat(text).replace(tzinfo=UTC))
    start = datetime.fromisoformat(text.upper())
    start = (start.astimezone(zone) if start.tzinfo else start).replace(second=0, microsecond=0, tzinfo=UTC)
    return Period(start, start + timedelta(minutes=1), "minute")


def _parse_numeric(text: str) -> Period | None:
    """Parse 2022/11/05, 24.03.2022, 24/3/2022 or 3/24/2022. What may be the day or the month has no meaning."""
    first, second, third = map(int, re.split(r"[./]", text))
    if first > 31:
        return day_period(midnight(first, second, third))
    if "." in text or first > 12:
        return day_period(midnight(third, second, first))
    return day_period(midnight(third, first, second)) if second > 12 or first == second else None


def _resolve_day_word(word: str, today: Period) -> Period:
    if word in ("tonight", "last night", "late last night"):
        return _day_part("night", today if word == "tonight" else day_period(today.start - DAY))
    if word == "other day":
        return Period(today.start - 4 * DAY, today.start, "day")
    return day_period(today.start + DAY_OFFSETS[word] * DAY)


def _day_part(name: str, day: Period) -> Period:
    first, last = DAY_PARTS[name]
    return Period(day.start + timedelta(hours=first), day.start + timedelta(hours=last), "part of day")


def _resolve_in_day(phrase: Phrase, container: Period | None) -> Period | None:
    """Resolve a time of the day, which has no meaning without a day."""
    if container is None or container.end - container.start > DAY:
        return None
    day, groups = day_period(container.start), phrase.groups
    if phrase.kind == "day part":
        return _day_part(groups["name"], day)
    if "word" in groups:
        hour, minute = (12 if groups["word"] == "noon" else 0), None
    elif "text" in groups:
        hour, minute = map(int, groups["text"].split(":"))
    else:
        hour = int(groups["hour"]) % 12 + (12 if groups["half"].startswith("p") else 0)
        minute = int(groups["minute"]) if "minute" in groups else None
    start = day.start + timedelta(hours=hour, minutes=minute or 0)
    if start < container.start:
        start += DAY  # 2 o'clock in a night that began the day before
    precision: Precision = "hour" if minute is None else "minute"
    return Period(start, start + timedelta(**{f"{precision}s": 1}), precision)


def _clip(period: Period | None, part: str | None) -> Period | None:
    """Return the first, the middle or the last third of a period: "early May", "the end of the year"."""
    if period is None or part is None:
        return period
    if "week" in part:
        return _week_of_month(period, *part.split()[:2])
    months = round((period.end - period.start) / timedelta(days=30.4))
    if months > 2:
        borders = [add_months(period.start, months * third // 3) for third in (1, 2)]
    else:
        days = (period.end - period.start).days // 3
        borders = [period.start + days * DAY, period.start + 2 * days * DAY]
    edges = [period.start, *borders, period.end]
    index = {"early": 0, "beginning": 0, "start": 0, "mid": 1, "middle": 1}.get(part.split()[0], 2)
    return Period(edges[index], edges[index + 1], period.precision)


def _week_of_month(month: Period, which: str, unit: str) -> Period | None:
    """Return the second week of a month, which begins on the 8th, or its second weekend."""
    number = {"first": 0, "second": 1, "third": 2, "last": -1}[which]
    if unit == "weekend":
        near = month.end - DAY if which == "last" else month.start
        return [period for period in occurrences(unit, near) if month.contains(period)][number]
    start = month.end - 7 * DAY if which == "last" else month.start + 7 * number * DAY
    return Period(start, start + 7 * DAY, "week")


# Numbers of units


def _parse_count(groups: Mapping[str, str]) -> tuple[int, str]:
    """Return the number and the unit of "three weeks", in months for "half a year"."""
    words, unit = groups["count"].removesuffix(" of").split(), {"min": "minute"}.get(groups["unit"], groups["unit"])
    count = int(words[-1]) if words[-1].isdigit() else COUNTS[words[-1]]
    if words[0] == "half" or "half" in groups:
        if unit != "year":
            raise ValueError(f"half a {unit}")
        return (6 if words[0] == "half" else count * 12 + 6), "month"
    return count, unit


def _move(moment: datetime, count: int, unit: str) -> datetime:
    if unit in ("minute", "hour", "day", "week"):
        return moment + timedelta(**{f"{unit}s": count})
    return add_months(moment, count * {"month": 1, "quarter": 3, "year": 12, "decade": 120}[unit])


def _distance(groups: Mapping[str, str], moment: datetime, sign: int) -> Period | None:
    """Return the time at a distance from the moment; the longer the unit, the longer the time."""
    count, unit = _parse_count(groups)
    if unit == "weekend":
        weekends = [period for period in occurrences(unit, moment) if period.end <= moment]
        return weekends[-count] if sign < 0 and count <= len(weekends) else None
    if unit in ("minute", "hour"):
        middle = _move(moment, sign * count, unit).replace(second=0, microsecond=0)
        start = middle - timedelta(minutes=30 if unit == "hour" else 0)
        return Period(start, start + timedelta(**{f"{unit}s": 1}), unit)  # type: ignore[arg-type]
    today, precision = day_period(moment).start, unit
    if "few" in groups["count"] or "several" in groups["count"]:
        edges = sorted(_move(today, sign * limit, unit) for limit in _VAGUE_RANGE)
        return Period(edges[0], edges[1] + DAY, precision)  # type: ignore[arg-type]
    middle, tolerance = _move(today, sign * count, unit), _TOLERANCE.get(unit, timedelta())
    return Period(middle - tolerance, middle + tolerance + DAY, precision)  # type: ignore[arg-type]


def _window(groups: Mapping[str, str], today: Period, sign: int) -> Period:
    """Return the last or the next days, weeks or months, including today."""
    count, unit = _parse_count(groups)
    unit = "week" if unit == "weekend" else unit  # As many weeks have these weekends.
    edge = _move(today.start, sign * count, unit)
    precision: Precision = unit  # type: ignore[assignment]
    return Period(edge, today.end, precision) if sign < 0 else Period(today.start, edge + DAY, precision)
