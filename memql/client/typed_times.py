"""Give the dates, times and durations of a result their types, which the server names beside the values."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from datetime import timedelta
from typing import Any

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


def _to_timedelta(text: str) -> timedelta:
    if not (match := _DURATION.fullmatch(text)):
        raise ValueError(f"{text} has no fixed length")
    return timedelta(**{unit: float(count) for unit, count in match.groupdict("0").items()})


_PARSERS: Mapping[str, Callable[[str], object]] = {
    "datetime": to_datetime, "localdatetime": to_datetime, "date": to_date, "time": to_time, "localtime": to_time,
    "duration": _to_timedelta,
}  # fmt: skip
