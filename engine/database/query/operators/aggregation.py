"""Aggregate: one row for each group, with aggregate functions over its values.

The numbers of a batch are reduced to a few for each group at once, so that not all values have to be held in memory.
"""

import itertools
from collections.abc import Iterator, Sequence

import numpy as np

from engine.database.query.batch import (
    Batch,
    Column,
    Floats,
    Ids,
    Indexes,
    Nodes,
    PropertyValues,
    Values,
    as_floats,
    as_integers,
    concat_columns,
)
from engine.database.query.columns.built_in_properties import create_column
from engine.database.query.columns.exact_sums import partial_sums
from engine.database.query.columns.row_comparison import find_new_rows, first_rows, group_rows, row_keys, sum_groups
from engine.database.query.execution import QueryExecution
from memql.functions import AGGREGATES, UndefinedResultError
from memql.functions.aggregates import mean
from memql.interpreter import evaluation_error
from memql.ir import AggregateCall, Variable
from memql.planner.operators import Aggregate
from memql.types.graph_values import Datum

_MIN_GROUP_ROWS = 8
"""Rows per group, on average, from which the values of a batch are reduced before they are held."""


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
        self._distinct_keys: set[object] = set()

    def add(self, batch: Batch, group_numbers: Indexes, count: int) -> None:
        """Add rows. `group_numbers` are their groups, of which there are `count` by now."""
        numbers = group_numbers
        if self._second_operand is not None:
            for group, value in zip(group_numbers.tolist(), self._second_operand.iterate_values(batch), strict=True):
                if group == len(self._second_values):
                    self._second_values.append(value)
        column = None if self._operand is None else self._operand.column(batch)
        if column is not None:
            if not (is_present := column.not_null()).all():
                rows = np.flatnonzero(is_present)
                numbers, column = numbers[rows], column.take(rows)
            if self._call.distinct:
                numbers, column = self._new_values(numbers, column)
        totals = np.bincount(numbers, minlength=count) if count > 1 else np.array([len(numbers)])
        totals[: len(self._totals)] += self._totals
        self._totals = totals
        if column is None or (self._name == "count" and not self._call.distinct):
            return
        if len(numbers) >= _MIN_GROUP_ROWS * max(count, 1):
            numbers, column = self._reduce(numbers, column, count)
        self._execution.hold_rows(len(numbers))
        self._execution.hold_values([column])
        if self._name != "count":
            self._groups.append(numbers)
            self._columns.append(column)

    def _new_values(self, numbers: Indexes, column: Column) -> tuple[Indexes, Column]:
        """Return the values that their groups did not have before."""
        self._execution.count_members([column])
        _, rows = group_rows([Nodes(numbers), column], len(numbers))
        numbers, column = numbers[rows], column.take(rows)
        selection = find_new_rows(zip(numbers.tolist(), column.keys(), strict=True), self._distinct_keys)
        return numbers[selection], column.take(selection)

    def _reduce(self, numbers: Indexes, column: Column, count: int) -> tuple[Indexes, Column]:
        """Return fewer values with the same result, if the function and the values allow it."""
        match self._name:
            case "sum" | "avg" if (floats := as_floats(column)) is not None:
                if (sums := partial_sums(floats.numbers, numbers, count)) is not None:
                    return sums[0], Floats.of(sums[1])
            case "sum" | "avg" if (integers := as_integers(column)) is not None:
                if (sums := partial_sums(integers, numbers, count)) is not None:
                    return sums[0], Values(list(map(int, sums[1].tolist())))
            case "min" | "max" if isinstance(column, Floats | PropertyValues):
                rows = first_rows(column, numbers, self._execution.graph, is_descending=self._name == "max")
                return numbers[rows], column.take(rows)
        return numbers, column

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
        rows = np.argsort(numbers, kind="stable")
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
            return Values(list(map(self._function.compute, lists, second_values)))
        except UndefinedResultError as error:
            raise evaluation_error(error, self._call.span) from None


def aggregate(execution: QueryExecution, operator: Aggregate, batches: Iterator[Batch]) -> Iterator[Batch]:
    key_expressions = [(variable, execution.prepare(expression)) for variable, expression in operator.keys]
    aggregates = [(variable, _AggregateValues(execution, call)) for variable, call in operator.aggregates]
    group_numbers = _GroupNumbers([variable for variable, _ in key_expressions])
    for batch in batches:
        numbers = group_numbers.assign(
            execution, [expression.column(batch) for _, expression in key_expressions], batch.size
        )
        for _, values in aggregates:
            values.add(batch, numbers, group_numbers.count)
    if group_numbers.count:
        columns = {variable: aggregate.column(group_numbers.count) for variable, aggregate in aggregates}
        yield Batch(group_numbers.count, {**group_numbers.columns(), **columns})


class _GroupNumbers:
    """Numbers groups in order of first appearance, and holds their keys."""

    def __init__(self, variables: Sequence[Variable]) -> None:
        self._variables = variables
        self._numbers: dict[object, int] = {}
        self._numbers_by_root: Indexes | None = None
        self._key_columns: list[Sequence[Column]] = []
        self.count = 0 if variables else 1

    def assign(self, execution: QueryExecution, key_columns: Sequence[Column], size: int) -> Indexes:
        """Return the group number of each row."""
        execution.count_members(key_columns)
        batch_groups, firsts = group_rows(key_columns, size)
        if not self._variables:
            return batch_groups
        first_keys = [column.take(firsts) for column in key_columns]
        if not self._key_columns:
            # With a single batch its group numbers are final, and no lookup is needed.
            self._key_columns, self.count = [first_keys], len(firsts)
            execution.hold_rows(len(firsts))
            return batch_groups
        if len(first_keys) == 1 and isinstance(first_keys[0], Nodes | Ids):
            return self._number_items(execution, first_keys[0])[batch_groups]
        if not self._numbers:
            self._numbers = {key: number for number, key in enumerate(row_keys(self._key_columns[0], self.count))}
        numbers, new_rows = [], []
        for row, key in enumerate(row_keys(first_keys, len(firsts))):
            if (number := self._numbers.get(key)) is None:
                number = self._numbers[key] = len(self._numbers)
                new_rows.append(row)
            numbers.append(number)
        if new_rows:
            execution.hold_rows(len(new_rows))
            self._key_columns.append([column.take(np.array(new_rows, np.int64)) for column in first_keys])
        self.count = len(self._numbers)
        return np.array(numbers, np.int64)[batch_groups]

    def _number_items(self, execution: QueryExecution, items: Nodes | Ids) -> Indexes:
        """Return the group numbers of distinct items. There may be as many groups as items, for which a dictionary is
        slow."""
        if self._numbers_by_root is None:
            self._numbers_by_root = np.full(execution.view.scope.columns.count, -1)
            self._numbers_by_root[_identities(self._key_columns[0][0])] = np.arange(self.count)
        roots = _identities(items)
        new_rows = np.flatnonzero(self._numbers_by_root[roots] < 0)
        execution.hold_rows(len(new_rows))
        self._numbers_by_root[roots[new_rows]] = self.count + np.arange(len(new_rows))
        self._key_columns.append([items.take(new_rows)])
        self.count += len(new_rows)
        return self._numbers_by_root[roots]

    def columns(self) -> dict[Variable, Column]:
        variables = enumerate(self._variables)
        return {
            variable: concat_columns([columns[position] for columns in self._key_columns])
            for position, variable in variables
        }


def _identities(items: Column) -> Indexes:
    assert isinstance(items, Nodes | Ids), "all columns of a variable have the same kind"
    return items.roots if isinstance(items, Ids) else items.identities
