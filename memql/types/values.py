"""The values of properties and parameters: their types, conversion to a type, and their representation in JSON.

Internally a time is an integer, the microseconds since 1970 in UTC.
"""

import math
import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from functools import lru_cache
from itertools import chain, filterfalse
from typing import Any

from memql.types.temporal import TEMPORAL_TYPES as TEMPORAL
from memql.types.temporal import (
    DateTime,
    InvalidTimeError,
    LocalDateTime,
    TemporalValue,
    datetime_at,
    from_python,
    parse_temporal,
    to_python,
    type_name,
)
from memql.types.temporal.texts import format_time_text

type Value = "bool | int | float | str | TemporalValue | list[Value] | dict[str, Value] | None"
"""A value that a property or parameter can have."""

EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
EARLIEST = (datetime.min.replace(tzinfo=UTC) - EPOCH) // timedelta(microseconds=1)
"""The first time that can be written, in microseconds."""
FOREVER = 2**62
"""The end of a period that has no end, in microseconds: later than every time."""

INT64 = range(-(2**63), 2**63)
SCALARS = ("boolean", "integer", "float", "string", "date", "datetime")
PROPERTY_TYPES = (*SCALARS, *(f"{scalar}[]" for scalar in SCALARS), "map", "any")
"""Types that a property can be declared with."""
_PARAMETER_ONLY_TYPES = ("time", "localtime", "localdatetime", "duration")
"""Types that only a parameter can be declared with."""
TIME_TYPES = ("date", "datetime", *_PARAMETER_ONLY_TYPES)
PARAMETER_TYPES = (*SCALARS, *_PARAMETER_ONLY_TYPES, "map", "any")
"""Types that a parameter can be declared with, also followed by []."""
MAX_NESTING = 32
"""Maximum depth of lists and maps within a value, well below the limit of Python's stack."""
_MIN_TABLE_ROWS = 16
"""Maps in a list from which all are checked at once."""

_CONTROL_CHARACTER = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]")


@dataclass(frozen=True, slots=True)
class ValueMismatch:
    """The reason why a value does not have the expected type. `place` is the path within the value, such as
    `[2].name`."""

    message: str
    place: str = ""


def micros(moment: datetime) -> int:
    """Return the microseconds since 1970. A datetime without a zone is taken as UTC."""
    if moment.tzinfo is None:
        moment = moment.replace(tzinfo=UTC)
    return (moment - EPOCH) // timedelta(microseconds=1)


def instant(us: int) -> datetime:
    """Return the datetime in UTC for microseconds since 1970. The inverse of `micros`."""
    return EPOCH + timedelta(microseconds=us)


def iso(us: int) -> str:
    """Format microseconds since 1970 as an ISO 8601 time in UTC."""
    seconds, remainder = divmod(us, 1_000_000)
    return f"{_format_second(seconds)}.{remainder:06}Z" if remainder else f"{_format_second(seconds)}Z"


@lru_cache(maxsize=4_096)
def _format_second(seconds: int) -> str:
    """Format whole seconds. The result is cached, since times in one response are often within the same second."""
    return instant(seconds * 1_000_000).isoformat()[:19]


def parse_instant(text: str) -> int | ValueMismatch:
    """Parse an ISO 8601 time to microseconds since 1970. A date alone is the start of that day in UTC. A time of day
    needs a zone, since a guess would be wrong by hours. The year must be from 1 to 9999 in UTC."""
    try:
        moment = datetime.fromisoformat(text)
        us = micros(moment)
        instant(us)
    except ValueError, OverflowError:
        return ValueMismatch(f"`{text[:40]}` is not an ISO 8601 time, such as 2026-03-14T09:26:53Z")
    if moment.tzinfo is None and not _is_date(text):
        return ValueMismatch(f"`{text[:40]}` has no time zone: add Z for UTC, or an offset such as +01:00")
    return us


def to_microseconds(value: Value) -> int | None:
    """Return the microseconds since 1970 of a date, a time or a text with one; None for other values and times out of
    range."""
    match value:
        case datetime():
            return micros(value)
        case DateTime() | LocalDateTime():
            us = value.nanos // 1_000
            return us if abs(us) < FOREVER else None
        case date():
            return micros(datetime(value.year, value.month, value.day, tzinfo=UTC))
        case str():
            parsed = parse_instant(value)
            return None if isinstance(parsed, ValueMismatch) else parsed
    return None


def read_utc_offset(text: str) -> int:
    """Return the offset from UTC, in seconds, of a time that `parse_instant` accepts."""
    offset = None if text.endswith("Z") else datetime.fromisoformat(text).utcoffset()
    return int(offset.total_seconds()) if offset else 0


def _is_date(text: str) -> bool:
    try:
        date.fromisoformat(text)
    except ValueError:
        return False
    return True


def check_text(text: str) -> ValueMismatch | None:
    """Return why a string cannot be stored: a lone surrogate has no encoding."""
    if not text.isascii():
        try:
            text.encode()
        except UnicodeEncodeError as error:
            return ValueMismatch(f"lone surrogate at character {error.start + 1}")
    return None


def check_printable(text: str) -> ValueMismatch | None:
    """Return why a string cannot be a name, or stand in a query: it has a control character, or cannot be stored."""
    if text.isprintable():  # Texts of a single line are, unless they have one of these characters.
        return None
    if match := _CONTROL_CHARACTER.search(text):
        return ValueMismatch(f"control character U+{ord(match[0]):04X} at character {match.start() + 1}")
    return check_text(text)


def is_identical(left: object, right: object) -> bool:
    """Return whether two values are stored alike. For Python, 1, 1.0 and true are equal."""
    if isinstance(left, list) and isinstance(right, list):
        return len(left) == len(right) and all(map(is_identical, left, right, strict=True))
    if isinstance(left, dict) and isinstance(right, dict):
        return left.keys() == right.keys() and all(is_identical(value, right[key]) for key, value in left.items())
    return type(left) is type(right) and left == right


def convert_value(value: object, expected_type: str) -> Value | ValueMismatch:
    """Convert a value to a type, for example an integer to a float, or return why that is impossible.

    Null has every type, since a null property and a missing one are the same.
    """
    if value is None:
        return None
    if expected_type == "any":
        return _convert_any(value, 0)
    if expected_type == "map":
        return _convert_any(value, 0) if isinstance(value, dict) else _type_mismatch(value, expected_type)
    if expected_type.endswith("[]"):
        if not isinstance(value, list | tuple):
            return _type_mismatch(value, expected_type)
        members: list[Value] = []
        for index, member in enumerate(value):
            converted = convert_value(member, expected_type[:-2])
            if isinstance(converted, ValueMismatch):
                return ValueMismatch(converted.message, f"[{index}]{converted.place}")
            members.append(converted)
        return members
    return _convert_scalar(value, expected_type)


def _convert_scalar(value: object, expected_type: str) -> Value | ValueMismatch:
    match expected_type, value:
        case "boolean", bool():
            return value
        case (("integer" | "float"), bool()):
            return _type_mismatch(value, expected_type)
        case "integer", int():
            return value if value in INT64 else ValueMismatch(f"{_format_integer(value)} does not fit in 64 bits")
        case "float", int() | float():
            number = float(value) if isinstance(value, float) or abs(value) < 2**1023 else math.inf
            return number if math.isfinite(number) else ValueMismatch("a float must be finite")
        case "string", str():
            return check_text(value) or value
        case "string", _ if type(value) in TEMPORAL:
            return format_time_text(value)  # type: ignore[arg-type]
        case "datetime", datetime():
            return instant(micros(value))
        case "datetime", date():
            return datetime(value.year, value.month, value.day, tzinfo=UTC)
        case "datetime", DateTime():
            moment = to_python(datetime_at(value.nanos // 1_000 * 1_000, 0))
            return moment if isinstance(moment, datetime) else ValueMismatch(f"{value} is outside the years 1 to 9999")
        case "datetime", str():
            us = parse_instant(value)
            return us if isinstance(us, ValueMismatch) else instant(us)
        case "date", date() if not isinstance(value, datetime):
            return value
        case "date", str():
            try:
                return date.fromisoformat(value)
            except ValueError:
                return ValueMismatch(f"`{value[:40]}` is not an ISO 8601 date, such as 2026-03-14")
        case _, str() if expected_type in _PARAMETER_ONLY_TYPES:
            try:
                return to_python(parse_temporal(expected_type, value))
            except InvalidTimeError as error:
                return ValueMismatch(", ".join(filter(None, (error.message, error.hint))))
        case _ if (
            expected_type in _PARAMETER_ONLY_TYPES and type(value) in TEMPORAL and type_name(value) == expected_type  # type: ignore[arg-type]
        ):
            return to_python(from_python(value))  # type: ignore[arg-type]
    return _type_mismatch(value, expected_type)


def _convert_any(value: object, depth: int) -> Value | ValueMismatch:
    if depth > MAX_NESTING:
        return ValueMismatch(f"nested deeper than {MAX_NESTING}")
    if (type(value) is str and value.isascii()) or (type(value) is int and value in INT64):
        return value  # Most values of a load, in a fifth of the time.
    match value:
        case None:
            return None
        case bool() | int() | float() | str() | date():
            return _convert_scalar(value, type_of(value))
        case list() | tuple():
            if set(map(type, value)) == {float} and all(map(math.isfinite, value)):
                return list(value)  # A vector, like most long lists: checked as a whole, not by member.
            if depth + 2 <= MAX_NESTING and _is_storable_table(value):
                return list(value)  # The maps are shared, since no value is changed in place.
            members: list[Value] = []
            for index, member in enumerate(value):
                converted = _convert_any(member, depth + 1)
                if isinstance(converted, ValueMismatch):
                    return ValueMismatch(converted.message, f"[{index}]{converted.place}")
                members.append(converted)
            return members
        case dict():
            entries: dict[str, Value] = {}
            for key, member in value.items():
                if not isinstance(key, str) or check_text(key):
                    return ValueMismatch(f"the key {key!r:.40} is not a valid string")
                converted = _convert_any(member, depth + 1)
                if isinstance(converted, ValueMismatch):
                    return ValueMismatch(converted.message, f".{key}{converted.place}")
                entries[key] = converted
            return entries
    if type(value) in TEMPORAL:
        return to_python(from_python(value))  # type: ignore[arg-type]
    return ValueMismatch(f"a {type(value).__name__} cannot be stored")


def _is_storable_table(rows: Sequence[Any]) -> bool:
    """Return whether a list has many maps, all with valid scalars of JSON alone, like the rows of a load."""
    if len(rows) < _MIN_TABLE_ROWS or set(map(type, rows)) != {dict}:
        return False
    names = list(set(chain.from_iterable(rows)))
    with suppress(TypeError):  # Most rows of a CSV file have only such strings, and need one pass.
        if all(map(str.isascii, chain(names, chain.from_iterable(map(dict.values, rows))))):
            return True

    values = [*names, *chain.from_iterable(map(dict.values, rows))]
    types = set(map(type, values))
    return types <= _JSON_TYPES and all(type(name) is str for name in names) and are_valid_scalars(values, types)


def are_valid_scalars(values: Sequence[Any], types: set[type]) -> bool:
    """Return whether all strings, integers and floats among these values, which have `types`, can be stored."""
    if str in types:
        texts = values if len(types) == 1 else [value for value in values if type(value) is str]
        if any(map(check_text, filterfalse(str.isascii, texts))):
            return False
    integers = [value for value in values if type(value) is int] if int in types else [0]
    if min(integers) not in INT64 or max(integers) not in INT64:
        return False
    return float not in types or all(math.isfinite(value) for value in values if type(value) is float)


def type_of(value: Value) -> str:
    """Return the narrowest type that a property with this value could be declared with."""
    match value:
        case None:
            return "any"
        case bool():
            return "boolean"
        case int():
            return "integer"
        case float():
            return "float"
        case str():
            return "string"
        case datetime():
            return "datetime"
        case date():
            return "date"
        case dict():
            return "map"
        case list():
            members = {type_of(member) for member in value}
            member_type = members.pop() if len(members) == 1 else "any"
            return f"{member_type}[]" if member_type in SCALARS else "any"
    if type(value) in TEMPORAL:
        return "any"
    raise AssertionError(f"{type(value)} is not a type of value")


def _format_integer(number: int) -> str:
    """Format an integer. Python refuses to format integers with thousands of digits."""
    return str(number) if abs(number) < 10**40 else "a number of more than 40 digits"


def _type_mismatch(value: object, expected_type: str) -> ValueMismatch:
    is_value = isinstance(value, bool | int | float | str | date | list | dict)
    actual_type = type_of(value) if is_value else type(value).__name__.lower()  # type: ignore[arg-type]
    return ValueMismatch(f"a value of type {expected_type} is expected, not {actual_type}")


_JSON_TYPES = frozenset({str, int, float, bool, type(None)})
"""Types that are the same in JSON, which nearly all values have."""


def to_plain_json(value: Value) -> Any:
    """Convert a value to plain JSON for clients.

    Dates and times become strings; the catalog says which properties have such types.
    """
    if type(value) in _JSON_TYPES:
        return value if type(value) is not float or math.isfinite(value) else None
    match value:
        case datetime():
            return iso(micros(value))
        case list():
            return [to_plain_json(member) for member in value]
        case dict():
            return {name: to_plain_json(member) for name, member in value.items()}
        case float():
            return value if math.isfinite(value) else None
        case bool() | int() | str() | None:
            return value
        case date():
            return value.isoformat()
    return str(value)


def to_json(value: Value) -> Any:
    """Convert a value to JSON without loss.

    Types that JSON lacks become a map with one `$type` key; maps with such keys are escaped.
    """
    if type(value) in _JSON_TYPES:
        return value
    match value:
        case datetime():
            return {"$datetime": iso(micros(value))}
        case date():
            return {"$date": value.isoformat()}
        case list():
            return [to_json(member) for member in value]
        case dict():
            entries = {key: to_json(member) for key, member in value.items()}
            return {"$map": entries} if any(key.startswith("$") for key in value) else entries
    if type(value) in TEMPORAL:
        return {"$temporal": [type_name(value), str(value)]}  # type: ignore[arg-type]
    return value


def properties_to_json(properties: Mapping[str, Value]) -> dict[str, Any]:
    """Convert properties to a JSON map. Most of them are the same in JSON."""
    if _JSON_TYPES.issuperset(map(type, properties.values())):
        return dict(properties)
    return {name: to_json(value) for name, value in properties.items()}


def properties_from_json(properties: dict[str, Any]) -> dict[str, Value]:
    """Convert the properties in a JSON map, in place, and return them. Most of them are the same in JSON."""
    for name, value in properties.items():
        if type(value) not in _JSON_TYPES:
            properties[name] = from_json(value)
    return properties


def from_json(data: Any) -> Value:
    """Convert JSON back to the value. The inverse of `to_json`."""
    if type(data) in _JSON_TYPES:
        return data  # type: ignore[no-any-return]
    if type(data) is list:
        return data if _JSON_TYPES.issuperset(map(type, data)) else [from_json(member) for member in data]
    match data:
        case {"$datetime": str(text), **rest} if not rest:
            return datetime.fromisoformat(text)
        case {"$date": str(text), **rest} if not rest:
            return date.fromisoformat(text)
        case {"$temporal": [str(name), str(text)], **rest} if not rest:
            return parse_temporal(name, text)
        case {"$map": dict(plain), **rest} if not rest:
            return {key: from_json(member) for key, member in plain.items()}
        case dict():
            return {key: from_json(member) for key, member in data.items()}
    return data  # type: ignore[no-any-return]
