"""Read how often a task repeats as a rule of RFC 5545, and find its occurrences."""

from datetime import UTC, datetime, time

from dateutil.rrule import rrulestr

from engine.text.english import tasks as english
from engine.text.english.times import WEEKDAYS

_POSITIONS = {"first": 1, "second": 2, "third": 3, "fourth": 4, "last": -1}
_MAX_INTERVAL = 999


def read_rule(text: str, day_of_month: int | None = None) -> str:
    """Return the rule that the words of a time name, such as `FREQ=WEEKLY;BYDAY=TH`; nothing if they name none."""
    if not (match := english.REPETITION.search(text)):
        return ""
    periods = {word: position for position, word in english.PERIOD.findall(text)}
    weekdays = {word: word[:2].upper() for word in periods if any(day.startswith(word[:3]) for day in WEEKDAYS)}
    weekdays.pop("month", None)
    days = [*weekdays.values(), *(days for word, days in english.DAY_GROUPS.items() if word in periods)]
    frequency, interval = next((english.FREQUENCIES[each] for each in english.FREQUENCIES if each in periods), ("", 1))
    count = (match["interval"] or "").replace("other", "2").replace("second", "2" if frequency != "MONTHLY" else "")
    interval *= int(count) if count.isdecimal() else english.NUMBERS.get(count, 1)
    position = next((_POSITIONS[each] for each in map(periods.get, (*weekdays, "day")) if each), 0)
    parts = {"FREQ": frequency, "INTERVAL": interval if interval > 1 else ""}
    if position and (frequency == "MONTHLY" or position != _POSITIONS["second"]):
        parts |= {"FREQ": "MONTHLY", **({"BYDAY": f"{position}{days[0]}"} if days else {"BYMONTHDAY": position})}
    elif days:
        parts |= {"FREQ": "WEEKLY", "BYDAY": ",".join(dict.fromkeys(days))}
    elif frequency == "MONTHLY" and day_of_month:
        parts["BYMONTHDAY"] = day_of_month
    is_valid = parts["FREQ"] and 0 < interval <= _MAX_INTERVAL
    return ";".join(f"{name}={value}" for name, value in parts.items() if value) if is_valid else ""


def end_rule(rule: str, end: datetime) -> str:
    return f"{rule};UNTIL={end.astimezone(UTC):%Y%m%dT%H%M%SZ}"


def find_occurrence(rule: str, first: datetime, after: datetime) -> datetime | None:
    """Return the earliest occurrence after a moment; None if the series is over. It keeps the hour of `first`."""
    occurrence: datetime | None = rrulestr(rule, dtstart=first).after(after)
    return occurrence


def find_next(rule: str, due_at: datetime, finished_at: datetime) -> datetime | None:
    """Return when a task is due again. Finishing it also settles what was missed, and what is due later that day."""
    finished_at = finished_at.astimezone(due_at.tzinfo)
    if "HOURLY" not in rule:
        finished_at = datetime.combine(finished_at.date(), time.max, due_at.tzinfo)
    return find_occurrence(rule, due_at, max(due_at, finished_at))
