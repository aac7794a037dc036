"""Dates, times and durations as the texts of ISO 8601 that JSON carries.

Stored items may have these texts in place of the values, so one property can have both forms.
"""

import re
from datetime import date, datetime

from memql.types.temporal.datetimes import DateTime, LocalDateTime, LocalTime, Time
from memql.types.temporal.errors import InvalidTimeError
from memql.types.temporal.python_conversion import TemporalValue, parse_temporal, to_python
from memql.types.temporal.zones import offset_text

_DATE, _TIME, _OFFSET = r"\d{4}-\d\d-\d\d", r"\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?", r"(?:Z|[+-]\d\d:\d\d(?::\d\d)?)"
_FORMS = re.compile(
    rf"(?P<date>{_DATE})|(?P<utc>{_DATE}T\d\d:\d\d:\d\d(?:\.\d{{1,6}})?(?:Z|\+00:00))"
    rf"|(?P<datetime>{_DATE}T{_TIME}{_OFFSET}(?:\[[\w/+-]{{1,64}}\])?)|(?P<localdatetime>{_DATE}T{_TIME})"
    rf"|(?P<time>{_TIME}{_OFFSET})|(?P<localtime>{_TIME})|(?P<duration>P[-\d.YMDTH]{{1,80}}[YMDHS])",
    re.ASCII,
)


def read_time_text(text: str) -> TemporalValue | None:
    """Return the value that a text spells in full; None for any other text, such as `2026` or `2026-02-30`."""
    if (match := _FORMS.fullmatch(text)) is None:
        return None
    try:
        if match.lastgroup in ("date", "utc"):  # The usual forms, which Python reads much faster.
            return date.fromisoformat(text) if match.lastgroup == "date" else datetime.fromisoformat(text)
        return to_python(parse_temporal(str(match.lastgroup), text))
    except ValueError, InvalidTimeError:
        return None


def format_time_text(value: TemporalValue) -> str:
    """Return the text of a value as Python's `isoformat` writes it: always with seconds, and with +00:00 for UTC."""
    match value:
        case date():
            return value.isoformat()
        case LocalTime():
            seconds, nanos = divmod(value.nanos, 10**9)
            fraction = f".{nanos:09}".removesuffix("000") if nanos else ""
            return f"{seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}{fraction}"
        case LocalDateTime():
            return f"{value.date}T{format_time_text(value.time)}"
        case Time() | DateTime():
            zone = f"[{value.zone}]" if isinstance(value, DateTime) and value.zone else ""
            return format_time_text(value.local) + (offset_text(value.offset) if value.offset else "+00:00") + zone
    return str(value)
