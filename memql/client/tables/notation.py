"""Read numbers, dates and times as spreadsheets write them. What a table leaves open is asked for, and never guessed.

The functions raise `ValueError` for a text that isn't what they read, and `CellError` where there is more to say.
"""

import re
from contextlib import suppress
from datetime import date, datetime, time
from decimal import Decimal

NULLS = frozenset({"null", "none", "nan", "na", "n/a", "#n/a", "\\n", "-", "–", "—", ".", "..", "...", "…", ":"})
"""What exports and statistical offices write for a missing value. In a field for texts, these are texts."""

_MONTHS = "january february march april may june july august september october november december".split()
_NUMERIC_DATE = re.compile(r"(\d{1,4})[-/.] ?(\d{1,2})[-/.] ?(\d{1,4})\b")
_DAY_FIRST = re.compile(r"(?P<day>\d{1,2})\.?[- ](?P<month>[A-Za-z]{3,})\.?,?[- ](?P<year>\d{4})\b")
_MONTH_FIRST = re.compile(r"(?P<month>[A-Za-z]{3,})\.? (?P<day>\d{1,2}),? (?P<year>\d{4})\b")
_CLOCK = re.compile(r"(\d{1,2})(:[\d:.,]+) ?(?:([AP])\.?M\.?)? ?(Z|UTC|[+-][\d:]+)?")
_NUMBERS = {
    mark: re.compile(
        rf"[+-]?(\d*|[1-9]\d{{0,2}}([{separator}\s'\u2019]\d{{2,3}})*(?<=\d{{3}}))([{mark}]\d*)?([eE][+-]?\d+)?"
    )
    for mark, separator in (".,", ",.")
}
"""The numbers with each decimal mark."""
_SIGNS = str.maketrans("\N{MINUS SIGN}－＋．，", "--+.,")
_SERIAL_DATE = re.compile(r"\d{5}(?:[.,]\d+)?")
_DURATION = re.compile(
    r"P(?=.*\d)(?:(-?\d+)Y)?(?:(-?\d+)M)?(?:(-?\d+)W)?(?:(-?\d+)D)?(?:T(?:(-?\d+)H)?(?:(-?\d+)M)?(?:(-?[\d.]+)S)?)?"
)
_MAX_DURATION_PART = 10**11


class CellError(ValueError):
    """A value can't be used. `predicate` continues a sentence that begins with the value."""

    def __init__(self, predicate: str, hint: str, code: str = "INVALID_VALUE") -> None:
        super().__init__(predicate)
        self.hint = hint
        self.code = code


def list_decimal_marks(text: str) -> list[str]:
    """Return the decimal marks with which a text is a number, or none if it has no point or comma to tell them by."""
    if ("." not in text and "," not in text) or not text.strip(".,+-"):
        return []

    text = _normalize_number(text)
    return [mark for mark, pattern in _NUMBERS.items() if pattern.fullmatch(text)]


def parse_number(text: str, mark: str | None) -> Decimal:
    text = _normalize_number(text)
    readings = {
        Decimal(re.sub(rf"[^\d{option}eE+-]", "", text).replace(",", "."))
        for option in mark or _NUMBERS
        if _NUMBERS[option].fullmatch(text)
    }
    if len(readings) > 1:
        hint = "name the decimal mark with the option `decimal`"
        raise CellError(f"may be {min(readings)} or {max(readings)}", hint, "AMBIGUOUS_NUMBER")
    if not readings and re.fullmatch(r"\([\d.,]+\)|\d+-", text):
        raise CellError("is not a number", "if it is negative, begin it with a minus")
    if not readings:
        raise CellError("is not a number", f"write it like 1234{mark or '.'}5, without a unit")
    return readings.pop()


def _normalize_number(text: str) -> str:
    """Return a number with ASCII's signs, and with its minus in front, where accounting programs don't have it."""
    if not text.isascii():
        text = text.translate(_SIGNS)

    # Without a mark, it may be a range, such as the ages `85-`.
    if text.endswith("-") and ("." in text or "," in text):
        return f"-{text[:-1]}"
    return text


def list_date_orders(text: str) -> list[str]:
    """Return the orders in which a date such as 14/05/2026 exists, or none if the order makes no difference."""
    match = _NUMERIC_DATE.match(text)
    if not match or len(match[3]) != 4 or int(match[1]) == int(match[2]):
        return []

    months = {"dmy": int(match[2]), "mdy": int(match[1])}
    return [order for order, month in months.items() if month <= len(_MONTHS)]


def parse_datetime(text: str, order: str | None) -> datetime:
    """Return a time, which may lack a zone. A date alone stands for its midnight."""
    if not text.isdecimal() or len(text) == len("YYYYMMDD"):  # Seconds since 1970 could pass for a date.
        with suppress(ValueError):
            return datetime.fromisoformat(text.partition("[")[0])

    text = " ".join(text.split())
    if match := _NUMERIC_DATE.match(text):
        day = _create_date(match[1], match[2], match[3], order)
    elif match := _DAY_FIRST.match(text) or _MONTH_FIRST.match(text):
        month = [name.startswith(match["month"].lower()) for name in _MONTHS].index(True) + 1
        day = date(int(match["year"]), month, int(match["day"]))
    elif _SERIAL_DATE.fullmatch(text):
        raise CellError("is a number, and not a date", "if it is a spreadsheet's day, format the column as dates")
    else:
        raise ValueError(text)
    clock = text[match.end() :].lstrip(", ")
    return datetime.combine(day, parse_time(clock) if clock else time())


def _create_date(first: str, second: str, third: str, order: str | None) -> date:
    if len(first) == 4:
        return date(int(first), int(second), int(third))
    if len(third) != 4:
        raise CellError("has no century", "write the year with four digits", "AMBIGUOUS_DATE")
    if order is None and int(first) != int(second):
        hint = "give the date order, dmy or mdy, with the option `date_order`"
        raise CellError("may begin with the day or the month", hint, "AMBIGUOUS_DATE")
    if order == "mdy":
        return date(int(third), int(first), int(second))
    return date(int(third), int(second), int(first))


def parse_time(text: str) -> time:
    if not (match := _CLOCK.fullmatch(" ".join(text.upper().split()))):
        raise ValueError(text)
    hour = int(match[1])
    if match[3]:
        if hour > 12:
            raise ValueError(text)
        hour = hour % 12 + (12 if match[3] == "P" else 0)
    return time.fromisoformat(f"{hour:02}{match[2]}{(match[4] or '').replace('UTC', 'Z')}")


def normalize_duration(text: str) -> str:
    """Return a duration in ISO 8601, or one such as 1:30:00, in one spelling for each length."""
    text = re.sub(r"^(\d+):(\d\d):(\d\d(?:\.\d+)?)$", r"PT\1H\2M\3S", text)
    if not (match := _DURATION.fullmatch(text)):
        raise ValueError(text)
    years, months, weeks, days, hours, minutes, seconds = map(Decimal, match.groups("0"))
    months += 12 * years
    seconds += 60 * (minutes + 60 * (hours + 24 * (days + 7 * weeks)))
    if max(abs(months), abs(seconds)) > _MAX_DURATION_PART:
        raise ValueError(text)
    days, seconds = divmod(seconds, 86_400)
    return f"P{int(months)}M{int(days)}DT{seconds + 0:.9f}S"
