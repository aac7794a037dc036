"""Arithmetic and mathematical functions. Integers have 64 bits and overflow is an error; floats follow IEEE 754."""

import math
from collections.abc import Callable
from decimal import ROUND_HALF_UP, Decimal

from memql.functions.function import (
    ArgumentTypes,
    Function,
    UndefinedResultError,
    check_result_length,
    describe_value,
    first_type,
    null_on_error,
    raise_type_error,
)
from memql.functions.times import add_temporal, divide_duration, is_temporal, multiply_duration, subtract_temporal
from memql.types.comparison import as_text
from memql.types.expression_types import ANY, STRING, Type, common_type, fits_type
from memql.types.graph_values import Datum, GraphAccess
from memql.types.values import INT64

Number = int | float


def check_int64(value: int) -> int:
    """Return `value` if it fits in 64 bits; raise an error if not."""
    if value not in INT64:
        raise UndefinedResultError("Q211", "the result does not fit in 64 bits", "use floats: 1.0 * x")
    return value


def _require_numbers(name: str, *values: Datum) -> None:
    for value in values:
        if isinstance(value, bool) or not isinstance(value, int | float):
            raise_type_error(name, "numbers", value)


def add(left: Datum, right: Datum) -> Datum:
    """Add numbers, concatenate strings or lists, append a value to a list, or add a duration to a date or time."""
    if isinstance(left, list) or isinstance(right, list):
        left_list, right_list = (each if isinstance(each, list) else [each] for each in (left, right))
        check_result_length(len(left_list) + len(right_list))
        return left_list + right_list
    if isinstance(left, str) or isinstance(right, str):
        left, right = as_text(left), as_text(right)
        if not isinstance(left, str | int | float) or not isinstance(right, str | int | float):
            raise_type_error("+", "two numbers, two strings or lists", left if isinstance(right, str) else right)
        text = _to_text(left) + _to_text(right)
        check_result_length(len(text))
        return text
    if is_temporal(left) or is_temporal(right):
        return add_temporal(left, right)
    _require_numbers("+", left, right)
    return _check_overflow(left + right)


def _to_text(value: str | Number) -> str:
    if isinstance(value, bool):
        raise_type_error("+", "two numbers, two strings or lists", value)
    return value if isinstance(value, str) else str(value)


def subtract(left: Datum, right: Datum) -> Datum:
    if is_temporal(left) or is_temporal(right):
        return subtract_temporal(left, right)
    _require_numbers("-", left, right)
    return _check_overflow(left - right)


def multiply(left: Datum, right: Datum) -> Datum:
    if is_temporal(left) or is_temporal(right):
        return multiply_duration(left, right)
    _require_numbers("*", left, right)
    try:
        return _check_overflow(left * right)
    except OverflowError:
        return math.inf


def _check_overflow(value: Number) -> Number:
    return check_int64(value) if isinstance(value, int) else value


def divide(left: Datum, right: Datum) -> Datum:
    """Divide two numbers. The quotient of integers is an integer, rounded towards zero."""
    if is_temporal(left) or is_temporal(right):
        return divide_duration(left, right)
    _require_numbers("/", left, right)
    if isinstance(left, int) and isinstance(right, int):
        if right == 0:
            raise UndefinedResultError(
                "Q212", "division by zero", "test the divisor first: CASE WHEN x <> 0 THEN … END"
            )
        quotient = abs(left) // abs(right)
        return check_int64(quotient if (left < 0) == (right < 0) else -quotient)
    return _ieee_operation(left, right, lambda a, b: a / b)


def remainder(left: Datum, right: Datum) -> Datum:
    """Return the remainder of a division. It has the sign of the dividend."""
    _require_numbers("%", left, right)
    if isinstance(left, int) and isinstance(right, int):
        if right == 0:
            raise UndefinedResultError(
                "Q212", "division by zero", "test the divisor first: CASE WHEN x <> 0 THEN … END"
            )
        result = abs(left) % abs(right)
        return -result if left < 0 else result
    return _ieee_operation(left, right, math.fmod)


def _ieee_operation(left: Number, right: Number, operation: Callable[[float, float], float]) -> float:
    """Apply a float operation, and return the result that IEEE 754 defines where Python raises an error."""
    try:
        return operation(float(left), float(right))
    except ZeroDivisionError:
        return math.nan if left == 0 or math.isnan(left) else math.copysign(math.inf, left) * math.copysign(1, right)
    except ValueError:
        return math.nan


def power(left: Datum, right: Datum) -> Datum:
    """Raise a number to a power. The result is always a float."""
    _require_numbers("^", left, right)
    try:
        return math.pow(left, right)
    except OverflowError:
        return math.inf
    except ValueError:
        return math.inf if left == 0 else math.nan


def negate(value: Datum) -> Datum:
    _require_numbers("-", value)
    return _check_overflow(-value)


def unary_plus(value: Datum) -> Datum:
    _require_numbers("+", value)
    return value


def _sum_type(argument_types: ArgumentTypes) -> Type:
    names = {each.name for each in argument_types}
    if "list" in names:
        return common_type(each for each in argument_types if each.name == "list")
    if "any" in names or "null" in names:
        return ANY
    return STRING if "string" in names else _number_type(argument_types)


def _number_type(argument_types: ArgumentTypes) -> Type:
    """Return the result type of arithmetic.

    Numbers give a number. With a date or time, the result has its type. A duration with numbers or durations gives a
    duration.
    """
    times = [each for each in argument_types if each.name not in ("any", "null") and fits_type(each, "temporal")]
    if times:
        return times[0].as_nullable()
    names = {each.name for each in argument_types}
    if "duration" in names and names <= {"integer", "float", "duration"}:
        return Type("duration")
    return common_type(argument_types) if all(each.name in ("integer", "float") for each in argument_types) else ANY


OPERATORS = (
    Function("+", ("number|string|list|temporal|duration", "number|string|list|temporal|duration"), _sum_type,
             "the sum of numbers; the concatenation of strings or lists; a list and an appended value; a date or time "
             "plus a duration", add),
    Function("-", ("number|temporal|duration", "number|duration"), _number_type,
             "the difference; a date or time minus a duration", subtract),
    Function("*", ("number|duration", "number|duration"), _number_type, "the product", multiply),
    Function("/", ("number|duration", "number"), _number_type,
             "the quotient; that of integers is an integer, rounded towards zero", divide),
    Function("%", ("number", "number"), _number_type, "the remainder of a division", remainder),
    Function("^", ("number", "number"), "float", "the first number to the power of the second", power),
    Function("negative", ("number",), _number_type, "the number with the opposite sign", negate),
    Function("positive", ("number",), _number_type, "the number unchanged", unary_plus),
)  # fmt: skip


# Functions


def _ieee_function(name: str, operation: Callable[[float], float]) -> Callable[[Datum], Datum]:
    """Wrap a function of `math`, so that it returns NaN or infinity where Python raises an error."""

    def implementation(value: Datum) -> Datum:
        _require_numbers(name, value)
        try:
            return operation(value)
        except ValueError:
            return math.nan
        except OverflowError:
            return math.inf

    return implementation


def _float_function(name: str, operation: Callable[[float], float], doc: str) -> Function:
    return Function(name, ("number",), "float", doc, _ieee_function(name, operation))


def round_(value: Datum, digits: Datum = 0) -> float:
    """Round to a number of decimal places. As in Neo4j, halves are rounded away from zero, so that a charge and its
    refund cancel out, but to a whole number they are rounded up. The shortest decimal form of the number counts: 1.005
    becomes 1.01, although the float is a little less."""
    _require_numbers("round", value, digits)
    if not isinstance(digits, int) or not 0 <= digits <= 15:
        raise UndefinedResultError("Q213", f"`round` takes 0 to 15 digits, not {describe_value(digits)}")
    if not math.isfinite(value) or abs(value) >= 2**52:
        return float(value)
    if digits:
        scaled = Decimal(str(value)).scaleb(digits)
        return float(scaled.to_integral_value(ROUND_HALF_UP).scaleb(-digits)) + 0.0  # Without a negative zero.
    integer_part = math.floor(value)
    return float(integer_part + (value - integer_part >= 0.5))


def _arc_tangent(y: Datum, x: Datum) -> float:
    _require_numbers("atan2", y, x)
    return math.atan2(y, x)


def _absolute(value: Datum) -> Datum:
    _require_numbers("abs", value)
    return _check_overflow(abs(value))


def _sign(value: Datum) -> int:
    _require_numbers("sign", value)
    return int(value > 0) - int(value < 0)


def _is_nan(value: Datum) -> bool:
    return isinstance(value, float) and math.isnan(value)


def _random_uuid(graph: GraphAccess) -> str:
    digits = "".join(f"{int(_random(graph) * 2**32):08x}" for _ in range(4))
    variant = "89ab"[int(digits[16], 16) % 4]
    return f"{digits[:8]}-{digits[8:12]}-4{digits[13:16]}-{variant}{digits[17:20]}-{digits[20:]}"


def _random(graph: GraphAccess) -> float:
    number = graph.random_number()
    if number is None:
        raise UndefinedResultError("Q213", "`rand` is not available here", "pass the number as a parameter")
    return number


def to_integer(value: Datum) -> int | None:
    """Convert a value to an integer; return None if a string is not a number or the result does not fit in 64 bits."""
    match value:
        case bool():
            return int(value)
        case int():
            return value
        case float():
            return int(value) if math.isfinite(value) and int(value) in INT64 else None
        case str():
            if (number := to_float(value)) is None:
                return None
            try:
                exact = int(value)
                return exact if exact in INT64 else None
            except ValueError:
                return to_integer(number)
    return raise_type_error("toInteger", "a number, a string or a boolean", value)


def to_float(value: Datum) -> float | None:
    """Convert a value to a float; return None if a string is not a number."""
    match value:
        case bool():
            raise_type_error("toFloat", "a number or a string", value)
        case int() | float():
            return float(value)
        case str():
            try:
                return float(value) if "_" not in value else None
            except ValueError:
                return None
    return raise_type_error("toFloat", "a number or a string", value)


FUNCTIONS = (
    Function("abs", ("number",), first_type, "the absolute value", _absolute),
    Function("sign", ("number",), "integer", "the sign of the number: -1, 0 or 1", _sign),
    _float_function("ceil", lambda x: float(math.ceil(x)) if math.isfinite(x) else x, "the number rounded up"),
    _float_function("floor", lambda x: float(math.floor(x)) if math.isfinite(x) else x, "the number rounded down"),
    Function("round", ("number", "integer"), "float",
             "the number rounded to that many decimal places, with halves away from zero; by default to a whole "
             "number, with halves up",
             round_, optional_count=1),
    _float_function("sqrt", math.sqrt, "the square root"),
    _float_function("exp", math.exp, "e to the power of the number"),
    _float_function("log", lambda x: math.log(x) if x else -math.inf, "the natural logarithm"),
    _float_function("log10", lambda x: math.log10(x) if x else -math.inf, "the logarithm to base 10"),
    _float_function("sin", math.sin, "the sine"),
    _float_function("cos", math.cos, "the cosine"),
    _float_function("tan", math.tan, "the tangent"),
    _float_function("asin", math.asin, "the arcsine"),
    _float_function("acos", math.acos, "the arccosine"),
    _float_function("atan", math.atan, "the arctangent"),
    Function("atan2", ("number", "number"), "float", "the angle of the point (x, y), given its y and x", _arc_tangent),
    _float_function("cot", lambda x: 1 / math.tan(x) if x else math.inf, "the cotangent"),
    _float_function("haversin", lambda x: (1 - math.cos(x)) / 2, "half the versine, to compute distances on a sphere"),
    _float_function("degrees", math.degrees, "an angle in radians, in degrees"),
    _float_function("radians", math.radians, "an angle in degrees, in radians"),
    Function("randomUUID", (), "string", "a random UUID of version 4", _random_uuid, needs_graph=True,
             is_random=True),
    Function("rand", (), "float", "a random number from 0 up to but not including 1", _random, needs_graph=True,
             is_random=True),
    Function("isNaN", ("number",), "boolean", "whether the value is NaN", _is_nan),
    Function("pi", (), "float", "the number π", lambda: math.pi),
    Function("e", (), "float", "the base of natural logarithms", lambda: math.e),
    Function("toInteger", ("number|string|boolean",), "integer", "the value as an integer; null if it is not one",
             to_integer),
    Function("toFloat", ("number|string",), "float", "the value as a float; null if it is not a number", to_float),
    null_on_error("toIntegerOrNull", "integer", to_integer),
    null_on_error("toFloatOrNull", "float", to_float),
)  # fmt: skip
