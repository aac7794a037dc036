"""Turn a column of numbers or times into floats that have their order."""

from datetime import date, datetime, time

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.properties import ABSENT, DATE, DATETIME, FLOAT, INTEGER
from engine.database.query.batch import Column, PropertyValues
from engine.database.query.lazy_values import LazyGraph
from engine.text.time_expressions import DAY
from memql.types.comparison import as_time
from memql.types.graph_values import Datum
from memql.types.temporal.datetimes import DateTime, LocalDateTime
from memql.types.values import micros

_EPOCH_ORDINAL = date(1970, 1, 1).toordinal()


def measure_values(values: Column, graph: LazyGraph) -> NDArray[np.float64]:
    """Return numbers as they are, and times in microseconds. A date counts as its noon, and any other value as -inf."""
    if not isinstance(values, PropertyValues):
        return np.array(list(map(_measure_value, values.datums(graph))), np.float64)

    codes = values.property_column.type_codes.take(values.numbers)
    numbers = values.property_column.numbers.take(values.numbers)
    magnitudes = np.where(np.isin(codes, (FLOAT, INTEGER, DATETIME)), numbers, -np.inf)
    magnitudes[codes == DATE] = (numbers[codes == DATE] - _EPOCH_ORDINAL + 0.5) * DAY

    # There may be thousands of values, so only those that a column doesn't hold as numbers are converted, each once.
    others = np.flatnonzero(~np.isin(codes, (ABSENT, FLOAT, INTEGER, DATE, DATETIME)))
    for code in np.unique(codes[others]):
        rows = others[codes[others] == code]
        _, first_places, places = np.unique(numbers[rows], return_index=True, return_inverse=True)
        distinct_values = values.take(rows[first_places]).as_list()
        magnitudes[rows] = np.array(list(map(_measure_value, distinct_values)), np.float64)[places]
    return magnitudes


def _measure_value(value: Datum) -> float:
    match converted := as_time(value):
        case int() | float():
            return converted
        case datetime():
            return micros(converted)
        case date():
            return micros(datetime.combine(converted, time(12)))
        case DateTime() | LocalDateTime():
            return converted.nanos // 1_000
    return -np.inf
