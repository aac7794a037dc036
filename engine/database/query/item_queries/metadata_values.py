"""Test values in the metadata of many items, from columns in memory where there are some.

Unlike `item.metadata.a.b` in MemQL, a path through something that is no map leads to null and not to an error: the
metadata of different items need not have the same shape.
"""

from collections.abc import Callable, Sequence
from typing import Literal

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.properties import (
    ABSENT,
    NOT_STORED,
    PropertyColumn,
    find_entry,
    metadata_column_name,
)
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.columns.column_filters import TRUTH_CODES, evaluate_column
from engine.database.query.lazy_values import READ_BATCH_SIZE
from engine.database.read.read_view import ReadView
from memql.list_index import ListIndex
from memql.types.comparison import Truth, compare, is_equal, or_
from memql.types.graph_values import Datum

Operator = Literal[
    "=", "<>", "<", "<=", ">", ">=", "IN", "STARTS WITH", "CONTAINS", "CONTAINS IGNORING CASE", "IS NULL"
]
"""The operand of IS NULL says whether the value has to be null, or must not be."""
_ON_WHOLE_VALUES = ("<>", "CONTAINS", "CONTAINS IGNORING CASE", "IS NULL")


def evaluate_metadata(
    view: ReadView, dense_ids: Numbers, path: Sequence[str], operator: Operator, operand: Datum, *, by_element: bool
) -> NDArray[np.int8]:
    """Return for each version whether the value at `path` in its metadata meets the condition, as `TRUTH_CODES`.
    With `by_element`, it is enough that an element of a list does, and the result is never null."""
    index = ListIndex(operand) if operator == "IN" else None

    def test(value: Datum) -> Truth:
        return index.contains(value) if index else _apply(value, operator, operand)

    def predicate(value: Datum) -> Truth:
        if not by_element:
            return test(value)
        has_elements = isinstance(value, list) and operator not in _ON_WHOLE_VALUES
        return any(map(test, (value, *(value if has_elements else ()))))

    results, is_stored = np.empty(len(dense_ids), np.int8), np.zeros(len(dense_ids), np.bool_)
    if column := _find_column(view, metadata_column_name(path), len(dense_ids)):
        is_stored = column.type_codes[dense_ids] != NOT_STORED
        results[is_stored] = evaluate_column(column, dense_ids[is_stored], predicate)
    results[~is_stored] = _test_items(
        view, dense_ids[~is_stored], "metadata", lambda metadata: TRUTH_CODES[predicate(find_entry(metadata, path))]
    )
    return results


def lacks_property(view: ReadView, dense_ids: Numbers, name: str) -> Mask:
    """Return which of these versions have no value of the property."""
    if column := _find_column(view, name, len(dense_ids)):
        is_absent: Mask = column.type_codes[dense_ids] == ABSENT
        return is_absent
    return np.array(_test_items(view, dense_ids, name, lambda value: value is None), np.bool_)


def _apply(value: Datum, operator: Operator, operand: Datum) -> Truth:
    match operator:
        case "=":
            return is_equal(value, operand)
        case "<>":
            return None if (are_equal := is_equal(value, operand)) is None else not are_equal
        case "IN":
            assert isinstance(operand, list)
            return or_([is_equal(value, member) for member in operand])
        case "STARTS WITH":
            return value.startswith(str(operand)) if isinstance(value, str) else None
        case "CONTAINS":
            if isinstance(value, list):
                return _apply(operand, "IN", value)
            return operand in value if isinstance(value, str) and isinstance(operand, str) else None
        case "CONTAINS IGNORING CASE":
            return _apply(_to_lower(value), "CONTAINS", _to_lower(operand))
        case "IS NULL":
            return (value is None) == bool(operand)
    return compare(value, operator, operand)


def _to_lower(value: Datum) -> Datum:
    if isinstance(value, list):
        return [_to_lower(each) for each in value]
    return value.lower() if isinstance(value, str) else value


def _find_column(view: ReadView, name: str, rows: int) -> PropertyColumn | None:
    if not rows:
        return None
    return view.properties.get_column(name, view.scope.count, rows, view.index, view.check_deadline)


def _test_items(view: ReadView, dense_ids: Numbers, name: str, test: Callable[[Datum], int]) -> list[int]:
    """Read the items, and return the result of `test` for the property of each."""
    results: list[int] = []
    for start in range(0, len(dense_ids), READ_BATCH_SIZE):
        view.check_deadline()
        results += (test(item.properties.get(name)) for item in view.items(dense_ids[start : start + READ_BATCH_SIZE]))
    return results
