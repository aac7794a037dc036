"""Group, sort and sum rows by their columns: by the numbers of a column where they are sufficient, else by the values.

Both produce the order and equality that `memql.types.comparison` defines; numbers only avoid looking at each value.
"""

import math
from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.end_index import sort_order
from engine.database.projections.columns.properties import (
    ABSENT,
    BOOLEAN,
    DATE,
    DATETIME,
    FLOAT,
    IDS,
    INTEGER,
    LARGE_INTEGER,
    STRING,
    TYPE_CODE_COUNT,
    PropertyColumn,
)
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import Column, Floats, Ids, Indexes, Nodes, PropertyValues, Relations, Values
from engine.database.query.lazy_values import LazyGraph
from memql.functions.aggregates import float_sum
from memql.types.comparison import list_sort_keys, sort_key
from memql.types.values import instant

_MAX_COMBINED_KEY = 2**62
_MIN_REPETITIONS = 2
_MIN_SHARED_ROWS = 64
_TEXTS_PER_SORTED_ROW = 64
MIN_SORTED_IDS = 64
"""Fewer ids are read from their items, instead of keeping those of all versions in memory."""
_SAMPLE_VALUES = {
    ABSENT: None, FLOAT: 0.5, INTEGER: 0, STRING: "", BOOLEAN: False, DATETIME: instant(0), DATE: instant(0).date(),
    LARGE_INTEGER: 0,
}  # fmt: skip
_SORT_CLASSES = np.array([float(sort_key(_SAMPLE_VALUES.get(type_code))[0]) for type_code in range(TYPE_CODE_COUNT)])
"""The rank of each type of value in the order of ORDER BY."""
_NAN_CLASS = float(sort_key(math.nan)[0])
_NULL_CLASS = 1_000.0
"""Outside the range of all other classes."""


def group_rows(columns: Sequence[Column], size: int) -> tuple[Indexes, Indexes]:
    """Return the group number of each row, with groups numbered by first occurrence, and the first row of each
    group."""
    if not columns:
        return np.zeros(size, np.int64), np.zeros(min(size, 1), np.int64)
    if size >= _MIN_SHARED_ROWS and (shared_rows := _find_shared_rows(columns)) is not None:
        # A join repeats its nodes, so their values are compared once for each.
        node_groups, node_rows = _group_values([Nodes(shared_rows)], size)
        groups, firsts = _group_values([column.take(node_rows) for column in columns], len(node_rows))
        return groups.take(node_groups), node_rows[firsts]
    return _group_values(columns, size)


def _find_shared_rows(columns: Sequence[Column]) -> Numbers | None:
    """Return the nodes of which all columns are properties, if most of them occur several times."""
    first = columns[0]
    if not isinstance(first, PropertyValues) or np.ptp(first.numbers) * _MIN_REPETITIONS >= len(first):
        return None
    is_shared = all(isinstance(column, PropertyValues) and column.numbers is first.numbers for column in columns)
    return first.numbers if is_shared else None


def _group_values(columns: Sequence[Column], size: int) -> tuple[Indexes, Indexes]:
    numbers = _value_numbers(columns[0])
    for column in columns[1:]:
        column_numbers = _value_numbers(column)
        key_range = int(column_numbers.max(initial=0)) + 1
        if int(numbers.max(initial=0)) >= _MAX_COMBINED_KEY // key_range:
            numbers = _rank_numbers(numbers)
        numbers = numbers * key_range + column_numbers
    key_range = int(numbers.max(initial=0)) + 1
    if key_range > 8 * size + 1_024:
        numbers = _rank_numbers(numbers)
        key_range = size
    first_row_by_key = np.full(key_range, size)
    first_row_by_key[numbers[::-1]] = np.arange(size)[::-1]
    first_rows = np.sort(first_row_by_key[first_row_by_key < size])
    group_by_key = np.empty(key_range, np.int64)
    group_by_key[numbers[first_rows]] = np.arange(len(first_rows))
    return group_by_key.take(numbers), first_rows


def _rank_numbers(numbers: Numbers) -> Numbers:
    """Return the rank of each number among the distinct ones."""
    order = sort_order(numbers)
    ranks = np.empty(len(numbers), np.int64)
    ranks[order] = find_group_starts([numbers], order).cumsum() - 1
    return ranks


def _value_numbers(column: Column) -> Numbers:
    """Return a number from 0 on for each row, equal for equal values."""
    match column:
        case Nodes(identities=numbers) | Relations(identities=numbers) | Ids(roots=numbers):
            return numbers - numbers.min() if len(numbers) else numbers
        case PropertyValues() if len(column) >= _MIN_SHARED_ROWS and _find_shared_rows([column]) is not None:
            return group_rows([column], len(column))[0]
        case Floats(numbers=numbers, absent=absent):
            _, value_indexes = np.unique(np.where(absent, 0.0, numbers), return_inverse=True)
            return np.where(absent, 0, value_indexes + 1)
        case PropertyValues(property_column=property_column, numbers=numbers) if not column.has_incomparable_codes():
            type_codes = property_column.type_codes[numbers].astype(np.int64)
            if ((type_codes == STRING) | (type_codes == ABSENT)).all():
                return np.where(type_codes == ABSENT, 0, property_column.numbers[numbers].astype(np.int64) + 1)
            values = property_column.numbers[numbers]
            if type_codes[0] not in (FLOAT, LARGE_INTEGER) and (type_codes == type_codes[0]).all():
                offsets = values.astype(np.int64) - int(values.min())
                return offsets if offsets.max() < len(offsets) else _rank_numbers(offsets)
            type_codes[type_codes == INTEGER] = FLOAT
            _, value_indexes = np.unique(values, return_inverse=True)
            return np.where(type_codes == ABSENT, 0, value_indexes * TYPE_CODE_COUNT + type_codes)
    number_by_key: dict[object, int] = {}
    keys = column.keys()
    return np.array([number_by_key.setdefault(key, len(number_by_key)) for key in keys], np.int64)


# Order


def sort_rows(
    columns: Sequence[Column], descending: Sequence[bool], graph: LazyGraph, first: int | None,
    nulls_last: Sequence[bool] | None = None,
) -> Indexes:  # fmt: skip
    """Return the rows in the order of ORDER BY, or the first of them; equal rows keep their order.

    For each column, `nulls_last` is whether nulls follow all values or precede them. By default they rank above all
    values.
    """
    rows = np.arange(len(columns[0]))
    sort_columns: list[NDArray[Any]] = []
    for index, (column, is_descending) in enumerate(zip(columns, descending, strict=True)):
        # Rows that the columns before rule out from the first ones are not examined.
        remaining_column = column.take(rows) if len(rows) < len(column) else column
        classes, values = _sort_numbers(remaining_column, graph)
        sign = -1 if is_descending else 1
        if nulls_last is not None:
            is_present = remaining_column.not_null()
            # Above or below every class, regardless of the direction.
            classes = np.where(is_present, classes, sign * (_NULL_CLASS if nulls_last[index] else -_NULL_CLASS))
            values = np.where(is_present, values, 0.0)
        if not sort_columns and first is not None and first < len(rows) // 4:
            rows = _candidate_rows(classes, values, is_descending, first)
            classes, values = classes[rows], values[rows]
        sort_columns += [sign * classes, sign * values]
    return rows[np.lexsort(sort_columns[::-1])][:first]


def _candidate_rows(
    classes: NDArray[np.float64], values: NDArray[np.float64], is_descending: bool, first: int
) -> Indexes:
    """Return the rows that can be among the first ones by this column alone."""
    if not first or (classes != classes[0]).any():
        return np.arange(len(classes))
    values = -values if is_descending else values
    return np.flatnonzero(values <= np.partition(values, first - 1)[first - 1])


def _sort_numbers(column: Column, graph: LazyGraph) -> tuple[NDArray[np.float64], NDArray[np.float64]]:
    """Return two numbers per row by which values sort: the class of the value, and its rank within the class."""
    if isinstance(column, Ids | Nodes) and len(column) >= MIN_SORTED_IDS:
        view = graph.view
        if (ids := view.properties.get_column(IDS, view.scope.count, len(column), view.index, graph.check)) is not None:
            column = PropertyValues(ids, column.numbers)  # Nodes sort by their ids.
    match column:
        case Floats(numbers=numbers, absent=absent):
            nan = np.isnan(numbers)
            classes = np.where(absent, _SORT_CLASSES[ABSENT], np.where(nan, _NAN_CLASS, _SORT_CLASSES[FLOAT]))
            return classes, np.where(absent | nan, 0.0, numbers)
        case PropertyValues(property_column=property_column, numbers=numbers) if not (
            column.has_lists() or column.has_incomparable_codes()
        ):
            type_codes, values = property_column.type_codes[numbers], property_column.numbers[numbers]
            classes = _SORT_CLASSES[type_codes]
            large = np.flatnonzero(type_codes == LARGE_INTEGER)
            classes[large] += np.sign(values[large]) / 2  # Before or after all other integers.
            texts = np.flatnonzero(type_codes == STRING)
            if len(texts):
                values = values.copy()
                values[texts] = rank_texts(property_column, values[texts].astype(np.int64))
            return classes, values
    sort_keys = list_sort_keys(column.datums(graph))
    ordered_rows = sorted(range(len(sort_keys)), key=sort_keys.__getitem__)
    ranks = np.zeros(len(sort_keys))
    rank = 0
    for previous_row, row in zip([*ordered_rows[:1], *ordered_rows], ordered_rows, strict=False):
        rank += sort_keys[previous_row] != sort_keys[row]
        ranks[row] = rank
    return np.zeros(len(sort_keys)), ranks


def rank_texts(column: PropertyColumn, indexes: Numbers) -> NDArray[np.float64]:
    """Return numbers in the order of these texts of a column. A few are not worth sorting all of its texts."""
    if len(indexes) * _TEXTS_PER_SORTED_ROW > len(column.texts):
        return column.text_ranks()[indexes]
    used, places = np.unique(indexes, return_inverse=True)
    return PropertyColumn("", texts=column.texts_at(used)).text_ranks()[places]


def find_group_starts(columns: Sequence[Numbers], order: Numbers) -> Mask:
    """Return where a new group of equal values begins, in the given order."""
    starts = np.zeros(len(order), np.bool_)
    starts[:1] = True
    for column in columns:
        sorted_ = column[order]
        starts[1:] |= sorted_[1:] != sorted_[:-1]
    return starts


def first_rows(column: Column, groups: Indexes, graph: LazyGraph, *, is_descending: bool) -> Indexes:
    """Return the first row of each group in the order of ORDER BY."""
    if not groups.any():
        return sort_rows([column], [is_descending], graph, 1)
    classes, values = _sort_numbers(column, graph)
    sign = -1 if is_descending else 1
    rows = np.arange(len(groups))
    for keys in (sign * classes, sign * values, rows.astype(np.float64)):
        minimums = np.full(groups.max() + 1, np.inf)
        np.minimum.at(minimums, groups[rows], keys[rows])
        is_minimum = keys[rows] == minimums[groups[rows]]
        rows = rows[is_minimum]
    return rows[sort_order(groups[rows])]


# Sums


def sum_groups(numbers: NDArray[np.float64], groups: Indexes, count: int, mean_counts: Indexes | None = None) -> Column:
    """Return the sum of each group, without accumulated rounding errors, like the reference evaluator. With
    `mean_counts`, return the sums divided by these."""
    sizes = np.bincount(groups, minlength=count)
    with np.errstate(all="ignore"):
        totals = np.array([float_sum(numbers.tolist())]) if count == 1 else _add_by_group(numbers, groups, sizes)
        totals += 0.0
        if mean_counts is not None:
            return Floats(totals / np.maximum(mean_counts, 1), mean_counts == 0)
    if (sizes == 0).any():
        # The sum of no values is the integer 0.
        return Values([total if size else 0 for total, size in zip(totals.tolist(), sizes.tolist(), strict=True)])
    return Floats.of(totals)


def _add_by_group(numbers: NDArray[np.float64], groups: Indexes, sizes: Indexes) -> NDArray[np.float64]:
    """Return the sum of each group. For two numbers the machine's own sum is already exact."""
    sorted_ = numbers[np.argsort(groups, kind="stable")]
    begins = np.cumsum(sizes) - sizes
    totals: NDArray[np.float64] = np.where(sizes > 0, np.append(sorted_, 0.0)[begins], 0.0)
    pairs = np.flatnonzero(sizes == 2)
    totals[pairs] += sorted_[begins[pairs] + 1]
    larger = np.flatnonzero(sizes > 2)
    if len(larger):
        listed, spans = sorted_.tolist(), zip(begins[larger].tolist(), sizes[larger].tolist(), strict=True)
        totals[larger] = [float_sum(listed[begin : begin + size]) for begin, size in spans]
    return totals
