"""Convert a cell to the value of a field. All spellings of one value give equal results."""

import math
import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from datetime import date, datetime, time, timedelta, tzinfo
from decimal import Decimal
from enum import Enum
from typing import Any
from uuid import UUID

from memql.client.core.runtime import to_json
from memql.client.typed_times import TimeText

from .cells import BrokenCell, FormattedCell
from .fields import Field
from .lists import split_list
from .notation import NULLS, CellError, normalize_duration, parse_datetime, parse_number, parse_time
from .results import refuse

NUMBERS = ("Int", "BigInt", "Float")
DATES = ("Date", "DateTime", "LocalDateTime")
TEXTS = ("String", "ID", "JSON")
_TRUE = ("true", "t", "yes", "y", "1", "1.0", "wahr", "vrai", "verdadero")
_FALSE = ("false", "f", "no", "n", "0", "0.0", "falsch", "faux", "falso")
_ROUNDED_NUMBER = re.compile(r"\d[.,]\d+E\+\d\d")
_MAX_EXACT_FLOAT = 2**53
_MAX_DEPTH = 28
"""Levels in a JSON value. A parameter may have 32, and a batch of rows takes the others."""
_EXAMPLES = {
    "Boolean": "true or false",
    "Date": "2026-03-14",
    "DateTime": "2026-03-14 09:26+01:00",
    "LocalDateTime": "2026-03-14 09:26",
    "Time": "09:26+01:00",
    "LocalTime": "09:26",
    "Duration": "PT1H30M or 1:30:00",
}


@dataclass(frozen=True, slots=True)
class Converter:
    """The conventions of one column, and the server's limits.

    `may_group_by_points`: without a `decimal`, 1.234 is in doubt. `splits_at_commas`: they separate a list's members.
    """

    max_characters: int
    max_members: int
    decimal: str | None = None
    date_order: str | None = None
    zone: tzinfo | None = None
    may_group_by_points: bool = False
    splits_at_commas: bool = False

    def convert(self, field: Field, cell: Any) -> Any:
        """Return the value for a field, or None for an empty cell. Raise `CellError`."""
        if type(cell) is not str:
            cell = _to_built_in(_choose_reading(field, cell))
        if not field.is_list or cell is None:
            return self._convert_scalar(field, cell)

        # PostgreSQL writes a decimal point in every country.
        converter = replace(self, decimal=".") if type(cell) is str and cell.startswith("{") else self
        parts = split_list(cell, at_commas=self.splits_at_commas)
        members = [converter._convert_scalar(field, _to_built_in(part)) for part in parts]
        if field.has_required_members and None in members:
            raise CellError("has an empty member", "remove that")
        if len(members) > self.max_members and not field.relation:
            raise CellError(f"has more than {self.max_members:,} members", "raise `limits.list_members`")
        return members

    def _convert_scalar(self, field: Field, cell: Any) -> Any:
        if type(cell) is str and field.scalar not in TEXTS:
            cell = cell.strip()
            if not cell or (not field.choices and cell.lower() in NULLS):
                return None
        if cell is None:
            return None
        if field.choices:
            return _to_choice(field, str(cell))

        try:
            return _CONVERSIONS[field.scalar](self, cell)
        except CellError:
            raise
        except ValueError, TypeError, ArithmeticError:
            example = _EXAMPLES.get(field.scalar)
            hint = f"write it like {example}" if example else "correct it, or change the type of the field"
            raise CellError(f"is not a valid {field.scalar}", hint) from None

    def _to_string(self, cell: Any) -> str:
        if not isinstance(cell, str):
            if isinstance(cell, float) and cell.is_integer():  # pandas makes floats of integers with gaps.
                cell = self._to_integer(cell)
            if not isinstance(cell, int | float | Decimal | UUID | date | time):
                raise TypeError
            return str(cell)
        if len(cell) > self.max_characters:
            raise CellError(f"has more than {self.max_characters:,} characters", "raise `limits.text_characters`")
        cell.encode()  # Half of a character raises.
        return cell

    def _to_id(self, cell: Any) -> str | None:
        text = self._to_string(cell)
        if "E+" in text and _ROUNDED_NUMBER.fullmatch(text):
            raise _create_rounding_error()
        return text or None

    def _to_number(self, cell: Any) -> Decimal:
        if isinstance(cell, str):
            is_plain = "," not in cell and not self.may_group_by_points
            return parse_number(cell, self.decimal or ("." if is_plain else None))
        if isinstance(cell, bool) or not isinstance(cell, int | float | Decimal):
            raise TypeError
        return Decimal(cell)

    def _to_integer(self, cell: Any, bits: int = 64) -> int:
        number: int | Decimal
        if type(cell) is int or (type(cell) is str and cell.isdecimal()):
            number = int(cell)
        elif _ROUNDED_NUMBER.fullmatch(str(cell)) or (isinstance(cell, float) and abs(cell) >= _MAX_EXACT_FLOAT):
            raise _create_rounding_error()
        elif isinstance(cell, str):
            number = parse_number(cell, self.decimal)  # In any file, 1.000 may be a thousand here.
        else:
            number = self._to_number(cell)

        if not -(1 << bits - 1) <= number < 1 << bits - 1:
            raise CellError(f"needs more than {bits} bits", f"make the field a {'String' if bits == 64 else 'BigInt'}")
        if number != int(number):
            raise CellError("is not a whole number", "correct it, or make the field a Float")
        return int(number)

    def _to_float(self, cell: Any) -> float:
        is_simple = type(cell) is str and self.decimal == "." and cell.replace(".", "", 1).isdecimal()
        number = float(cell if is_simple or type(cell) is float else self._to_number(cell))
        if not math.isfinite(number):
            raise ValueError
        return number

    def _to_boolean(self, cell: Any) -> bool:
        text = str(cell).lower()
        if text not in _TRUE and text not in _FALSE:
            raise ValueError
        return text in _TRUE

    def _to_date(self, cell: Any) -> date:
        moment = parse_datetime(str(cell), self.date_order)
        if moment.time() != time.min:
            raise CellError("has a time of day", "remove that, or make the field a DateTime")
        return moment.date()

    def _to_instant(self, cell: Any) -> datetime:
        moment = parse_datetime(str(cell), self.date_order)
        if moment.tzinfo:
            return moment
        if self.zone is None:
            hint = "give the table's time zone, such as Europe/Lisbon, with the option `time_zone`"
            raise CellError("has no time zone", hint, "NO_TIME_ZONE")
        # With a named zone, a time in the hour that summer time repeats would equal no stored one.
        return datetime.fromisoformat(moment.replace(tzinfo=self.zone).isoformat())

    def _to_local_datetime(self, cell: Any) -> datetime:
        moment = parse_datetime(str(cell), self.date_order)
        if moment.tzinfo:
            raise ValueError
        return moment

    def _to_duration(self, cell: Any) -> TimeText:
        text = TimeText(normalize_duration(str(to_json(cell) if isinstance(cell, timedelta) else cell)))
        text.type_name = "duration"
        return text

    def _to_any(self, cell: Any, depth: int = 0) -> Any:
        if depth > _MAX_DEPTH:
            raise CellError(f"has more than {_MAX_DEPTH} levels of lists and maps", "flatten it, or pass it as a text")
        cell = _to_built_in(cell)
        if isinstance(cell, list | tuple):
            return [self._to_any(member, depth + 1) for member in cell]
        if isinstance(cell, Mapping):
            return {self._to_string(key): self._to_any(value, depth + 1) for key, value in cell.items()}
        if cell is None or isinstance(cell, bool):
            return cell
        if isinstance(cell, int):
            return self._to_integer(cell)
        return self._to_float(cell) if isinstance(cell, float | Decimal) else self._to_string(cell)


_CONVERSIONS: Mapping[str, Callable[[Converter, Any], Any]] = {
    "String": Converter._to_string,
    "ID": Converter._to_id,
    "Int": lambda converter, cell: converter._to_integer(cell, 32),
    "BigInt": Converter._to_integer,
    "Float": Converter._to_float,
    "Boolean": Converter._to_boolean,
    "Date": Converter._to_date,
    "DateTime": Converter._to_instant,
    "LocalDateTime": Converter._to_local_datetime,
    "Time": lambda _, cell: _to_time(cell, has_offset=True),
    "LocalTime": lambda _, cell: _to_time(cell, has_offset=False),
    "Duration": Converter._to_duration,
    "JSON": Converter._to_any,
}


def create_converter(
    limits: Mapping[str, Any], decimal: str | None, date_order: str | None, zone: str | tzinfo | None
) -> Converter:
    """Return the converter for a caller's options. Raise `TableError` if one is invalid."""
    from zoneinfo import ZoneInfo, available_timezones  # Its import would slow down the start of every program.

    if decimal not in (None, ".", ","):
        raise refuse("INVALID_OPTION", f"{decimal!r} is no decimal mark", "decimal", "use a point or a comma")
    if date_order not in (None, "dmy", "mdy"):
        raise refuse("INVALID_OPTION", f"{date_order!r} is no order of dates", "date_order", "use dmy or mdy")
    try:
        zone = ZoneInfo(zone) if isinstance(zone, str) else zone
    except LookupError, ValueError, OSError:
        hint = "use one such as Europe/Lisbon" if available_timezones() else "this machine has none: pip install tzdata"
        raise refuse("INVALID_OPTION", f"there is no time zone {zone!r}", "", hint) from None
    return Converter(limits["maxTextCharacters"], limits["maxListMembers"], decimal, date_order, zone)


def _create_rounding_error() -> CellError:
    return CellError("may have lost digits", "export the column as text, or as whole numbers")


def _to_time(cell: Any, *, has_offset: bool) -> time:
    value = parse_time(str(cell))
    if bool(value.tzinfo) != has_offset:
        raise ValueError
    return value


def _to_choice(field: Field, text: str) -> str:
    if text in field.choices:
        return text
    matches = [choice for choice in field.choices if choice.lower() == text.lower().replace(" ", "_")]
    if len(matches) != 1:
        raise CellError(f"is not a value of {field.scalar}", f"use one of {', '.join(field.choices)}")
    return matches[0]


def _choose_reading(field: Field, cell: Any) -> Any:
    """Return a workbook's cell as it is stored, or as it is shown if the field has texts or whole numbers."""
    if isinstance(cell, BrokenCell):
        raise CellError(cell.predicate, cell.hint)
    if not isinstance(cell, FormattedCell):
        return cell

    if field.scalar in ("Float", "Boolean", "JSON"):
        return cell.value
    if cell.is_rounded:
        raise CellError("may have lost digits, since a spreadsheet keeps 15", "store the column as text")
    if field.scalar not in NUMBERS:
        return cell.text

    # A formula may give 2.9999999999999996 for 3.
    return cell.value if isinstance(cell.value, int) else Decimal(f"{cell.value:.15g}")


def _to_built_in(cell: Any) -> Any:
    """Return a value of NumPy, pandas or an enum as one of Python, and None for a missing one."""
    if cell is None or type(cell) is int:
        return cell
    if isinstance(cell, Enum):
        return cell.value if isinstance(cell.value, str) else cell.name
    if type(cell).__module__ == "numpy":
        cell = cell.astype(cell.dtype.str.replace("[ns]", "[us]")).tolist()
    is_missing = type(cell).__name__ in ("NAType", "NaTType") or (isinstance(cell, float) and math.isnan(cell))
    return None if is_missing else cell
