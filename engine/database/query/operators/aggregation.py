"""Aggregate: one row for each group, with aggregate functions over its values.

The numbers of a batch are reduced to a few for each group at once, so that not all values have to be held in memory.
"""

import itertools
from collections.abc import Iterator

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.end_index import sort_order
from engine.database.projections.columns.properties import INTEGER, MAX_EXACT_INTEGER
from engine.database.query.batch import (
    Batch,
    CollectedNodes,
    Column,
    Floats,
    Indexes,
    NodeLists,
    Nodes,
    PropertyValues,
    Values,
    as_floats,
    as_integers,
    concat_columns,
    is_array,
    null_column,
)
from engine.database.query.columns.built_in_properties import create_column, create_values
from engine.database.query.columns.exact_sums import partial_sums
from engine.database.query.columns.row_comparison import first_rows, sum_groups
from engine.database.query.execution import QueryExecution
from engine.database.query.operators.groups import GroupTable, merge_batches
from memql.functions import AGGREGATES, UndefinedResultError
from memql.functions.aggregates import mean
from memql.interpreter import evaluation_error
from memql.ir import AggregateCall
from memql.planner.operators import Aggregate
from memql.types.graph_values import Datum

_MIN_GROUP_ROWS = 8
"""Rows per group, on average, from which the values of a batch are reduced before they are held."""
_MAX_RESULT_ROWS = 65_536
"""Groups in one batch. A top-N sort above then never holds them all."""


class _AggregateValues:
    """Collects the values of one aggregate function, group by group."""

    def __init__(self, execution: QueryExecution, call: AggregateCall) -> None:
        self._execution = execution
        self._call = call
        self._name = call.function.lower()
        self._function = AGGREGATES[self._name]
        self._operand = execution.prepare(call.operand) if call.operand is not None else None
        self._second_operand = execution.prepare(call.second) if call.second is not None else None
        self._second_values: list[Datum] = []
        self._totals = np.zeros(0, np.int64)
        """The number of values of each group."""
        self._groups: list[Indexes] = []
        self._columns: list[Column] = []
        self.distinct_values = GroupTable(execution)

    def add(self, batch: Batch, group_numbers: Indexes, count: int) -> None:
        """Add rows. `group_numbers` are their groups, of which there are `count` by now."""
        numbers = group_numbers
        if self._second_operand is not None:
            for group, value in zip(group_numbers.tolist(), self._second_operand.iterate_values(batch), strict=True):
                if group == len(self._second_values):
                    self._second_values.append(value)
        column = None if self._operand is None else self._operand.column(batch)
        if column is not None:
            self._execution.count_values(batch.size)
            if not (is_present := column.not_null()).all():
                rows = np.flatnonzero(is_present)
                numbers, column = numbers[rows], column.take(rows)
            if self._call.distinct:
                _, new_rows = self.distinct_values.assign([Nodes(numbers), column], len(numbers))
                numbers = numbers[new_rows]
                column = column.take(new_rows)
        totals = np.bincount(numbers, minlength=count) if count > 1 else np.array([len(numbers)])
        totals[: len(self._totals)] += self._totals
        self._totals = totals
        if column is None or (self._name == "count" and not self._call.distinct):
            return
        if len(numbers) >= _MIN_GROUP_ROWS * max(count, 1):
            numbers, column = self._reduce(numbers, column, count)
        if not self._call.distinct:  # Those are counted already.
            self._execution.hold_columns([column], len(numbers))
        self._execution.hold_values([column])
        if self._name != "count":
            self._groups.append(numbers)
            self._columns.append(column)

    def _reduce(self, numbers: Indexes, column: Column, count: int) -> tuple[Indexes, Column]:
        """Return fewer values with the same result, if the function and the values allow it."""
        match self._name:
            case "sum" | "avg" if (floats := as_floats(column)) is not None:
                if (sums := partial_sums(floats.numbers, numbers, count)) is not None:
                    return sums[0], Floats.of(sums[1])
            case "sum" | "avg" if (integers := as_integers(column)) is not None:
                if (sums := partial_sums(integers, numbers, count)) is not None:
                    return sums[0], _create_integers(sums[1])
            case "min" | "max" if isinstance(column, Floats | PropertyValues):
                rows = first_rows(column, numbers, self._execution.graph, is_descending=self._name == "max")
                return numbers[rows], column.take(rows)
        return numbers, column

    def _compute_from_arrays(self, column: Column, numbers: Indexes, totals: Indexes) -> Column | None:
        """Return the result without an object for each value, if the function and the values allow it."""
        graph = self._execution.graph
        match self._name:
            case "collect" if isinstance(column, Nodes) and graph.is_read_only:
                self._execution.check_held_values(len(column))
                lists = CollectedNodes(graph, column.take(sort_order(numbers)), np.concatenate([[0], totals.cumsum()]))
                return NodeLists(lists, np.arange(len(totals)))
            case "sum" | "avg" if (integers := as_integers(column)) is not None:
                if np.bincount(numbers, np.abs(integers)).max(initial=0) < MAX_EXACT_INTEGER:
                    sums = np.bincount(numbers, integers, len(totals)).astype(np.float64)
                    means = Floats(sums / np.maximum(totals, 1), totals == 0)
                    return means if self._name == "avg" else _create_integers(sums)
            case "min" | "max" if isinstance(column, PropertyValues) and not column.has_incomparable_codes():
                rows = first_rows(column, numbers, graph, is_descending=self._name == "max")
                places = np.full(len(totals), len(rows))
                places[numbers[rows]] = np.arange(len(rows))
                return concat_columns([column.take(rows), null_column(column, 1)]).take(places)
        return None

    def column(self, count: int) -> Column:
        """Return the aggregate value of each of `count` groups."""
        totals = np.zeros(count, np.int64)
        totals[: len(self._totals)] = self._totals
        if self._name == "count":
            return create_column(totals)
        numbers = np.concatenate([np.empty(0, np.int64), *self._groups])
        column = concat_columns(self._columns) if self._columns else Values([])
        is_mean = self._name == "avg"
        if self._name in ("sum", "avg") and (floats := as_floats(column)) is not None:
            return sum_groups(floats.numbers, numbers, count, totals if is_mean else None)
        if (result := self._compute_from_arrays(column, numbers, totals)) is not None:
            return result

        if is_array(column):  # Each value now becomes an object.
            self._execution.check_held_values(len(column))
        rows = sort_order(numbers)
        values = column.take(rows).datums(self._execution.graph)
        ends = np.cumsum(np.bincount(numbers, minlength=count)).tolist()
        lists = [list(values[begin:end]) for begin, end in itertools.pairwise([0, *ends])]
        try:
            if is_mean:
                return Values([mean(values, total) for values, total in zip(lists, totals.tolist(), strict=True)])
            if self._second_operand is None:
                return Values([self._function.compute(values) for values in lists])
            # A group without rows has no second argument either. Its result is null whatever the argument would be.
            second_values = self._second_values or [0] * len(lists)
            return Values(list(map(self._function.compute, lists, second_values, strict=True)))
        except UndefinedResultError as error:
            raise evaluation_error(error, self._call.span) from None


def _create_integers(numbers: NDArray[np.float64]) -> Column:
    if np.abs(numbers).max(initial=0) > MAX_EXACT_INTEGER:
        return Values(list(map(int, numbers.tolist())))
    return create_values(INTEGER, numbers, np.zeros(len(numbers), np.bool_))


def aggregate(execution: QueryExecution, operator: Aggregate, batches: Iterator[Batch]) -> Iterator[Batch]:
    keys = {variable: execution.prepare(expression) for variable, expression in operator.keys}
    aggregates = {variable: _AggregateValues(execution, call) for variable, call in operator.aggregates}
    groups = GroupTable(execution)
    tables = [groups, *(values.distinct_values for values in aggregates.values())]
    for batch in merge_batches(batches, lambda: max(table.count for table in tables)):
        numbers = np.zeros(batch.size, np.int64)
        if keys:
            numbers, _ = groups.assign([key.column(batch) for key in keys.values()], batch.size)
        for values in aggregates.values():
            values.add(batch, numbers, max(groups.count, 1))

    count = groups.count if keys else 1
    if not count:
        return
    columns = {variable: values.column(count) for variable, values in aggregates.items()}
    result = Batch(count, dict(zip(keys, groups.keys, strict=True)) | columns)
    if count <= _MAX_RESULT_ROWS:
        yield result
        return
    for start in range(0, count, _MAX_RESULT_ROWS):
        yield result.take(np.arange(start, min(start + _MAX_RESULT_ROWS, count)))
