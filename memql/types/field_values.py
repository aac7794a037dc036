"""The values of typed fields, which can be stored in several forms: a time as text, or an ID as an integer."""

from memql.types.comparison import as_time
from memql.types.graph_values import Datum
from memql.types.temporal import TEMPORAL_TYPES, TemporalValue, temporal_sort_key, type_name

TIME_SCALARS = ("Date", "DateTime", "LocalDateTime", "Time", "LocalTime", "Duration")


def measure_time(value: TemporalValue) -> int:
    """Return the place of a time among those of its type, whatever its zone, or the length of a duration. An instant
    counts in microseconds, as GraphQL shows it."""
    key = temporal_sort_key(value)
    number: int = key[0] if isinstance(key, tuple) else key
    return number // 1_000 if type_name(value) == "datetime" else number


def to_comparable(scalar: str, value: Datum) -> Datum:
    """Return what a value of a field is compared by. It is the same for all forms of the value.

    >>> to_comparable("DateTime", "1970-01-01T01:00:02+01:00"), to_comparable("ID", [7, "7"])
    (2000000, ['7', '7'])
    """
    if type(value) is list:
        return [to_comparable(scalar, member) for member in value]

    if scalar in TIME_SCALARS:
        time = as_time(value)
        # A version that is older than the type can have any value.
        is_of_type = type(time) in TEMPORAL_TYPES and type_name(time) == scalar.lower()
        return measure_time(time) if is_of_type else None

    if type(value) is int and scalar == "ID":
        return str(value)
    if type(value) is int and scalar == "Float":
        return float(value)
    return value
