"""Convert the text of a model's value to the type of its field."""

import math
from decimal import Decimal, InvalidOperation

from memql.catalog.extraction_rules import ExtractedProperty
from memql.catalog.type_constraints import PropertyConstraint
from memql.types.comparison import as_time
from memql.types.values import Value, ValueMismatch, convert_value

MAX_VALUE_CHARACTERS = 2_000
_BOOLEANS = {"true": True, "false": False}
_MAX_DIGITS = 40

type _Field = ExtractedProperty | PropertyConstraint


def parse_value(field: _Field, text: str) -> Value:
    """Return the value, or a member of the list, that a text spells; None if it doesn't fit the field."""
    value = parse_scalar(field, text)
    return value if value is not None and fits(field, value) else None


def fits(field: _Field, value: Value) -> bool:
    """Return whether a field can have a value, or a list this member."""
    return field.value.accepts([value] if field.value.is_list else value) and field.range.accepts(value)


def parse_scalar(field: _Field, text: str) -> Value:
    """Like `parse_value`, but the result may break the constraints of the field, such as its range."""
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
    return stored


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
