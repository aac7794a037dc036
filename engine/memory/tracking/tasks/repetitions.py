"""Find the occurrences of a rule of RFC 5545."""

from datetime import UTC, datetime, time, timedelta, tzinfo
from itertools import islice

from dateutil.rrule import rrulestr

SHORT_STEPS = {"HOURLY": timedelta(hours=1), "MINUTELY": timedelta(minutes=1)}
"""The frequencies below a day."""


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
