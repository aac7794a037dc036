"""Move an example chat to the present, so that its tasks are not long overdue."""

import re
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime, timedelta

from server.importers.lines import EventLine, Line

_MONTHS = "January February March April May June July August September October November December".split()
_DATE = re.compile(rf"\b(?:(\d\d?) )?({'|'.join(_MONTHS)})\b")
_MIDDLE_OF_MONTH = 15


def move_to_present(lines: Sequence[Line], now: datetime) -> list[Line]:
    """Return the lines with their times, and the dates in their texts, moved by whole weeks to end just before `now`.
    A line that was imported in an earlier week counts as recorded."""
    last = max((_read_time(line) for line in lines if isinstance(line, EventLine)), default=now)
    shift = timedelta(weeks=(now - last).days // 7)
    return [_move(line, shift) if isinstance(line, EventLine) else line for line in lines]


def _move(line: EventLine, shift: timedelta) -> EventLine:
    time = _read_time(line)

    def move_date(match: re.Match[str]) -> str:
        day = time.replace(month=_MONTHS.index(match[2]) + 1, day=int(match[1] or _MIDDLE_OF_MONTH)) + shift
        return f"{day.day} {_MONTHS[day.month - 1]}" if match[1] else _MONTHS[day.month - 1]

    moved = {"occurredAt": (time + shift).isoformat(), "content": _DATE.sub(move_date, line.event["content"])}
    return replace(line, event={**line.event, **moved}, is_editable=True)


def _read_time(line: EventLine) -> datetime:
    return datetime.fromisoformat(line.event["occurredAt"])
