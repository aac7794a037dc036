"""Convert the text of a model's value to the type of its field, and check that its sentence has it."""

import math
import re
from decimal import Decimal, InvalidOperation

from engine.memory.llm.grounding import SourceWords, find_details, find_stems
from engine.text.time_expressions import mentions_time
from memql.catalog.extraction_rules import ExtractedProperty
from memql.types.comparison import as_time
from memql.types.values import Value, ValueMismatch, convert_value

MAX_VALUE_CHARACTERS = 2_000
_DATE = re.compile(r"(\d{4})-\d\d-\d\d")
_YEAR = re.compile(r"(?<!\d)[12]\d{3}(?!\d)")
_BOOLEANS = {"true": True, "false": False}
_MAX_DIGITS = 40


def parse_value(field: ExtractedProperty, text: str) -> Value:
    """Return the value, or a member of the list, that a text spells; None if it doesn't fit the field."""
    constraint = field.value
    value: object = text
    if constraint.choices:
        value = next((choice for choice in constraint.choices if choice.casefold() == text.casefold()), None)
    elif constraint.scalar == "boolean":
        value = _BOOLEANS.get(text.lower())
    elif constraint.scalar in ("int32", "integer", "float"):
        value = _parse_number(text, is_whole=constraint.scalar != "float")
    elif constraint.scalar != "string":
        value = as_time(text)

    stored = convert_value(value, "any")
    if stored is None or isinstance(stored, ValueMismatch) or not 0 < len(text) <= MAX_VALUE_CHARACTERS:
        return None
    is_valid = constraint.accepts([stored] if constraint.is_list else stored) and field.range.accepts(stored)
    return stored if is_valid else None


def _parse_number(text: str, *, is_whole: bool) -> int | float | None:
    try:
        number = Decimal(text)
    except InvalidOperation:
        return None
    if not number.is_finite() or abs(number.adjusted()) > _MAX_DIGITS:
        return None
    if is_whole:
        return int(number) if number == number.to_integral_value() else None
    return float(number) if math.isfinite(float(number)) else None


def is_grounded(field: ExtractedProperty, value: Value, sentence: str, heading: str) -> bool:
    """Return whether a sentence can tell a value. No check can say that of a choice or a truth value."""
    if field.value.choices or isinstance(value, bool):
        return True
    source = f"{heading}\n{sentence}"
    if isinstance(value, int | float):
        return SourceWords([source]).has_detail(f"{abs(Decimal(str(value))).normalize():f}")
    if not isinstance(value, str) or _DATE.match(value):
        return _may_tell_time(str(value), source)

    words = SourceWords([source])
    stems = find_stems(value)
    has_same_words = value.casefold() in source.casefold() or 2 * len(stems & find_stems(source)) > len(stems)
    return has_same_words and all(map(words.has_detail, find_details(value)))


def _may_tell_time(time: str, source: str) -> bool:
    """A model works out "next Friday" itself, but must not change a year that is written."""
    years = _YEAR.findall(source)
    if years and (date := _DATE.match(time)) and date[1] in years:
        return True
    return mentions_time(_YEAR.sub("", source)) or (not years and any(map(str.isdigit, source)))
