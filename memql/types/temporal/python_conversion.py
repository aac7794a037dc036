"""Conversion between Python's dates and times and those of `memql.types.temporal`.

The stores hold Python's types; ours have nanoseconds and a larger range. Each value has one canonical form: Python's if
it holds the value exactly, else ours. A `datetime` of Python is always in UTC. So values compare without conversion,
and a time that was parsed or computed can be stored and looked up.
"""

from datetime import UTC, date, datetime, timedelta
from typing import Any

from memql.types.temporal.datetimes import DAY, Date, DateTime, LocalDateTime, LocalTime, Temporal, Time, datetime_at
from memql.types.temporal.durations import Duration, parse_duration
from memql.types.temporal.parsing import parse_date, parse_datetime, parse_local_datetime, parse_local_time, parse_time

TemporalValue = date | Temporal | Duration
"""Any date, time or duration in an expression. Python's `datetime` is a subclass of `date`."""
TEMPORAL_TYPES = frozenset({date, datetime, Date, LocalTime, Time, LocalDateTime, DateTime, Duration})
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_PYTHON_DAYS = date.min.toordinal() - _EPOCH.toordinal(), date.max.toordinal() - _EPOCH.toordinal()


def from_python(value: TemporalValue) -> Temporal | Duration:
    """Convert a Python date or datetime to the type of `memql.types.temporal`; return other values unchanged."""
    match value:
        case datetime():
            return datetime_at((value - _EPOCH) // timedelta(microseconds=1) * 1_000, 0)
        case date():
            return Date(value.toordinal() - _EPOCH.toordinal())
    return value


def to_python(value: Temporal | Duration | None) -> TemporalValue | None:
    """Convert a value to its canonical form: to Python's type if that holds it exactly."""
    match value:
        case Date() if _in_python_range(value.epoch_day):
            return date.fromordinal(value.epoch_day + _EPOCH.toordinal())
        case DateTime(offset=0, zone="") if value.nanos % 1_000 == 0 and _in_python_range(value.nanos // DAY):
            return _EPOCH + timedelta(microseconds=value.nanos // 1_000)
    return value


def temporal_sort_key(value: TemporalValue) -> Any:
    """Return the key that sorts values of one type, in either form. One instant has the same key in all zones.

    Python's types are handled without conversion, because most sorted values have them.
    """
    match value:
        case datetime():
            return (value - _EPOCH) // timedelta(microseconds=1) * 1_000
        case date():
            return value.toordinal() - _EPOCH.toordinal()
        case Date():
            return value.epoch_day
        case Time():
            return value.sort_key[0]
        case Duration():
            return value.sort_key
    return value.nanos


def _in_python_range(day: int) -> bool:
    return _PYTHON_DAYS[0] <= day <= _PYTHON_DAYS[1]


def parse_temporal(name: str, text: str) -> Temporal | Duration:
    """Parse a value of the type `name` from the text that `str` returned for it.

    A time in a named zone keeps the offset it was stored with, even if the rules of the zone have changed since.
    """
    match name:
        case "date":
            return parse_date(text)
        case "time":
            return parse_time(text)
        case "localtime":
            return parse_local_time(text)
        case "localdatetime":
            return parse_local_datetime(text)
        case "datetime":
            instant, _, zone = text.partition("[")
            parsed = parse_datetime(instant)
            return DateTime(parsed.local, parsed.offset, zone.removesuffix("]"))
    assert name == "duration"
    return parse_duration(text)


def type_name(value: TemporalValue) -> str:
    """Return the name of the value's type in the query language."""
    return "datetime" if isinstance(value, datetime) else type(value).__name__.lower()
