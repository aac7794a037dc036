"""Give the dates, times and durations of a result their types, which the server names beside the values."""

import re
from collections.abc import Callable, Mapping
from datetime import date, time, timedelta
from functools import wraps
from typing import Any, cast

from .core.runtime import to_date, to_datetime, to_time

_DURATION = re.compile(
    r"P(?:(?P<days>-?\d+)D)?(?:T(?:(?P<hours>-?\d+)H)?(?:(?P<minutes>-?\d+)M)?(?:(?P<seconds>-?[\d.]+)S)?)?"
)


class TimeText(str):
    """A value that no type of Python can hold, such as the duration `P1M`. As a parameter, it has its type again."""

    __slots__ = ("type_name",)
    type_name: str


def restore_times(value: Any, types: str | Mapping[str, Any] | None) -> Any:
    """Return a value of JSON with its times. `types` is the name of its type, or has those of its members.

    >>> restore_times([{"due": "2026-05-04"}], {"0": {"due": "date"}})
    [{'due': datetime.date(2026, 5, 4)}]
    """
    if not types:
        return value
    if not isinstance(types, str):
        if isinstance(value, list):
            return [restore_times(member, types.get(str(index))) for index, member in enumerate(value)]
        return {name: restore_times(member, types.get(name)) for name, member in value.items()}
    if not isinstance(value, str):  # The type of its column has told already.
        return value
    try:
        return _PARSERS[types](value)
    except ValueError, OverflowError:
        text = TimeText(value)
        text.type_name = types
        return text


def format_time(value: date | time | timedelta) -> str:
    """Return a date, time or duration in ISO 8601, for JSON.

    >>> format_time(timedelta(days=2, minutes=90)), format_time(timedelta(seconds=-1.5)), format_time(timedelta())
    ('P2DT1H30M', 'PT-1.5S', 'PT0S')
    """
    if not isinstance(value, timedelta):
        return value.isoformat()

    sign = "-" if value < timedelta() else ""
    length = abs(value)
    minutes, seconds = divmod(length.seconds, 60)
    hours, minutes = divmod(minutes, 60)
    fraction = f".{length.microseconds:06}".rstrip("0.")

    days = f"{sign}{length.days}D" if length.days else ""
    counts = {"H": str(hours), "M": str(minutes), "S": f"{seconds}{fraction}"}
    rest = "".join(f"{sign}{count}{unit}" for unit, count in counts.items() if count != "0")
    return f"P{days}T{rest or '0S'}" if rest or not days else f"P{days}"


def refuse_typed_times[Function: Callable[..., Any]](function: Function) -> Function:
    """Let a function say what has replaced the option `typed_times`, without having that in its signature."""

    @wraps(function)
    def call(*arguments: Any, **options: Any) -> Any:
        if "typed_times" in options:
            raise TypeError(
                "the option `typed_times` is removed, since dates, times and durations in rows always have their "
                "types. Leave it out, and call `isoformat()`, or `toString()` in the query, where you need a string"
            )
        return function(*arguments, **options)

    return cast("Function", call)


def _to_timedelta(text: str) -> timedelta:
    if not (match := _DURATION.fullmatch(text)):
        raise ValueError(f"{text} has no fixed length")
    return timedelta(**{unit: float(count) for unit, count in match.groupdict("0").items()})


_PARSERS: Mapping[str, Callable[[str], object]] = {
    "datetime": to_datetime, "localdatetime": to_datetime, "date": to_date, "time": to_time, "localtime": to_time,
    "duration": _to_timedelta,
}  # fmt: skip
