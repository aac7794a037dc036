"""Functions over the values of a group. Nulls are ignored; with DISTINCT each value counts once."""

import math
from collections.abc import Callable
from functools import reduce

from memql.functions.function import Aggregate, UndefinedResultError, describe_value, raise_type_error
from memql.functions.numbers import add, divide
from memql.types.comparison import list_sort_keys, sort_key
from memql.types.expression_types import ANY, FLOAT, Type, list_of
from memql.types.graph_values import Datum
from memql.types.temporal import Duration


def _require_numbers(name: str, values: list[Datum]) -> list[int | float]:
    for value in values:
        if isinstance(value, bool) or not isinstance(value, int | float):
            raise_type_error(name, "numbers", value)
    return values


def _sum(values: list[Datum]) -> Datum:
    if values and isinstance(values[0], Duration):
        return reduce(add, values)
    numbers = _require_numbers("sum", values)
    if any(isinstance(number, float) for number in numbers):
        return float_sum(numbers)
    return reduce(add, numbers, 0)


def float_sum(numbers: list[int | float]) -> float:
    """Add floats without accumulating rounding errors, so that the result does not depend on the order of the rows."""
    try:
        return math.fsum(numbers)
    except ValueError, OverflowError:
        return float(sum(numbers))


def mean(values: list[Datum], count: int) -> Datum:
    """Return the mean of `count` numbers or durations with the same sum as `values`; null without any."""
    if values and isinstance(values[0], Duration):
        return divide(_sum(values), count)
    numbers = _require_numbers("avg", values)
    return float_sum(numbers) / count if count else None


def _standard_deviation(values: list[Datum], *, is_population: bool) -> float:
    numbers = _require_numbers("stDev", values)
    count = len(numbers) - (0 if is_population else 1)
    if count <= 0 or len(numbers) < 2:
        return 0.0
    mean = float_sum(numbers) / len(numbers)
    return math.sqrt(math.fsum((number - mean) ** 2 for number in numbers) / count)


def _sorted_numbers(name: str, values: list[Datum], fraction: Datum) -> list[int | float]:
    """Return the numbers in ascending order; raise an error if `fraction` is not a number from 0 to 1."""
    if isinstance(fraction, bool) or not isinstance(fraction, int | float) or not 0 <= fraction <= 1:
        raise UndefinedResultError(
            "Q213", f"`{name}` takes a fraction from 0 to 1, not {describe_value(fraction)}", "0.5 is the median"
        )
    return sorted(_require_numbers(name, values), key=sort_key)


def _choose_extreme(choose: Callable[..., int], values: list[Datum]) -> Datum:
    return values[choose(range(len(values)), key=list_sort_keys(values).__getitem__)] if values else None


def _percentile_cont(values: list[Datum], fraction: Datum) -> float | None:
    numbers = _sorted_numbers("percentileCont", values, fraction)
    if not numbers:
        return None
    position = fraction * (len(numbers) - 1)
    low, high = numbers[math.floor(position)], numbers[math.ceil(position)]
    return float(low) if low == high else low + (high - low) * (position - math.floor(position))


def _percentile_disc(values: list[Datum], fraction: Datum) -> int | float | None:
    numbers = _sorted_numbers("percentileDisc", values, fraction)
    return numbers[max(0, math.ceil(fraction * len(numbers)) - 1)] if numbers else None


def _sum_type(argument_type: Type) -> Type:
    return argument_type if argument_type.name in ("integer", "float", "duration") else ANY


def _mean_type(argument_type: Type) -> Type:
    return FLOAT if argument_type.name in ("integer", "float", "null") else _sum_type(argument_type)


AGGREGATES = (
    Aggregate("count", "any", "integer", "the number of values", len, nullable=False),
    Aggregate("collect", "any", lambda argument: list_of(argument.as_non_null()), "a list of the values", list,
              nullable=False),
    Aggregate("sum", "number|duration", _sum_type, "the sum; 0 without values", _sum, nullable=False),
    Aggregate("avg", "number|duration", _mean_type, "the mean; null without values",
              lambda values: mean(values, len(values))),
    Aggregate("min", "any", lambda argument: argument, "the first value in the order of ORDER BY",
              lambda values: _choose_extreme(min, values)),
    Aggregate("max", "any", lambda argument: argument, "the last value in the order of ORDER BY",
              lambda values: _choose_extreme(max, values)),
    Aggregate("stDev", "number", "float", "the standard deviation of a sample",
              lambda values: _standard_deviation(values, is_population=False), nullable=False),
    Aggregate("stDevP", "number", "float", "the standard deviation of a whole population",
              lambda values: _standard_deviation(values, is_population=True), nullable=False),
    Aggregate("percentileCont", "number", "float", "the percentile, interpolated between values; 0.5 is the median",
              _percentile_cont, second_type="number"),
    Aggregate("percentileDisc", "number", _sum_type, "the percentile as one of the values; 0.5 is the median",
              _percentile_disc, second_type="number"),
)  # fmt: skip
