"""Turn a column of numbers or times into floats that have their order."""

from datetime import date, datetime, time
from weakref import WeakKeyDictionary

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.properties import (
    ABSENT,
    DATE,
    DATETIME,
    FLOAT,
    INTEGER,
    STRING,
    PropertyColumn,
)
from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.batch import Column, PropertyValues
from engine.database.query.lazy_values import LazyGraph
from engine.text.time_expressions import DAY
from memql.types.comparison import as_time
from memql.types.graph_values import Datum
from memql.types.temporal.datetimes import DateTime, LocalDateTime
from memql.types.values import micros

_EPOCH_ORDINAL = date(1970, 1, 1).toordinal()
_text_magnitudes: WeakKeyDictionary[PropertyColumn, NDArray[np.float64]] = WeakKeyDictionary()
"""Those of each column's texts, or NaN, since parsing 100,000 times takes seconds. Texts are only appended to a column,
and an erasure replaces it."""


def measure_values(values: Column, graph: LazyGraph) -> NDArray[np.float64]:
    """Return numbers as they are, and times in microseconds. A date counts as its noon, and any other value as -inf."""
    if not isinstance(values, PropertyValues):
        return np.array(list(map(_measure_value, values.datums(graph))), np.float64)

    codes = values.property_column.type_codes.take(values.numbers)
    numbers = values.property_column.numbers.take(values.numbers)
    magnitudes = np.where(np.isin(codes, (FLOAT, INTEGER, DATETIME)), numbers, -np.inf)
    magnitudes[codes == DATE] = (numbers[codes == DATE] - _EPOCH_ORDINAL + 0.5) * DAY

    is_text = codes == STRING
    if is_text.any():
        magnitudes[is_text] = _measure_texts(values.property_column, numbers[is_text].astype(np.int64))

    # There may be thousands of values, so only those that a column doesn't hold as numbers are converted.
    others = np.flatnonzero(~np.isin(codes, (ABSENT, FLOAT, INTEGER, DATE, DATETIME, STRING)))
    magnitudes[others] = list(map(_measure_value, values.take(others).as_list()))
    return magnitudes


def _measure_texts(column: PropertyColumn, indexes: Numbers) -> NDArray[np.float64]:
    """Return the magnitudes of the texts with these indexes in a column."""
    cached = _text_magnitudes.get(column, np.empty(0))
    # This is a copy, since reads run concurrently.
    magnitudes = np.pad(cached, (0, len(column.texts) - len(cached)), constant_values=np.nan)

    missing = np.unique(indexes[np.isnan(magnitudes[indexes])])
    if len(missing):
        magnitudes[missing] = list(map(_measure_value, column.texts_at(missing)))
        _text_magnitudes[column] = magnitudes
    return magnitudes[indexes]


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
