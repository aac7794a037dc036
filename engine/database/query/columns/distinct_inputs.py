"""Evaluate any expression for many rows without reading their items, and once for each distinct input.

The parts of the expression that columns can provide become its inputs. What remains is left to the interpreter, so the
values and the errors are those of the reference evaluator:

    $c IS NULL OR m.category = $c                 false OR input = $c       once for each category
    m.recorded_at > datetime() - duration('P1D')  input                     once for true, false and null
    date(m.valid_from)                            date(input)               once for each day
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import date, datetime

import numpy as np

from engine.database.projections.columns.properties import (
    ABSENT,
    BOOLEAN,
    DATETIME,
    STRING,
    STRING_LIST,
    TYPE_CODE_COUNT,
    PropertyColumn,
)
from engine.database.projections.columns.version_columns import Numbers, isin_codes
from engine.database.query.batch import (
    Batch,
    Column,
    Floats,
    Indexes,
    Nodes,
    PropertyValues,
    Relations,
    Values,
    as_floats,
)
from engine.database.query.columns.built_in_properties import create_values
from engine.database.query.columns.column_filters import ColumnSources
from engine.database.query.columns.column_values import compile_value, is_short
from engine.database.query.columns.row_comparison import group_rows
from memql import ir
from memql.functions.function import measure_value
from memql.interpreter import EvaluationError
from memql.ir import Expression, Variable, visitor
from memql.repeated_results import is_random
from memql.types.graph_values import Datum
from memql.types.temporal.components import DATE_COMPONENTS, canonical_component

LONG_VALUE_SIZE = 100
"""Larger values count towards `query_steps`: one step for each member of lists and maps, and for eight characters."""
_DAY_MICROSECONDS = 86_400_000_000
_CONSTANT_PARTS = (
    ir.Constant, ir.Parameter, ir.Call, ir.Comparison, ir.BooleanOperation, ir.ListLiteral, ir.MapLiteral, ir.Property,
)  # fmt: skip
"""What may be evaluated in advance, although no row may need it: nothing with a loop."""
_SCALAR_TYPES = frozenset({type(None), bool, int, float, date, datetime})
_Comparable = Floats | PropertyValues | Nodes | Relations


@dataclass(frozen=True, slots=True)
class DistinctInputs:
    """An expression, and rows with its inputs. `rows` has the one for each original row; None if they are the same."""

    expression: Expression
    batch: Batch
    rows: Indexes | None

    def expand(self, values: list[Datum], count_steps: Callable[[int], None]) -> Column:
        """Return the column of the original rows, given the value of the expression for each of these. Long values
        count for each row, since whatever uses them reads each."""
        if self.rows is None:
            are_scalars = all(type(value) in _SCALAR_TYPES for value in values)
            column = PropertyColumn.from_values(values) if are_scalars else None
            return Values(values) if column is None else PropertyValues.of(column)
        column = PropertyColumn.from_values(values) if all(map(is_short, values)) else None
        if column is not None:
            return PropertyValues(column, self.rows)
        sizes = np.array([len(value) // 8 if isinstance(value, str) else measure_value(value) for value in values])
        count_steps(int(np.where(sizes > LONG_VALUE_SIZE, sizes, 0) @ (np.bincount(self.rows) - 1)))
        return Values(values).take(self.rows)


def fold_constants(sources: ColumnSources, expression: Expression) -> Expression:
    """Return the expression with the values of the parts that are the same for all rows. Parts without a value stay, so
    that they fail only if a row needs them."""

    def fold(part: Expression) -> Expression | None:
        if isinstance(part, ir.Constant | ir.Parameter) or not all(map(_is_constant, visitor.subexpressions(part))):
            return None
        try:
            value = sources.constant(part)
        except EvaluationError:
            return None
        return ir.Constant(value, type=part.type, span=part.span) if is_short(value) else None

    return visitor.rewrite_expression(expression, fold)


def _is_constant(part: Expression) -> bool:
    is_range = isinstance(part, ir.Call) and part.function == "range"
    return isinstance(part, _CONSTANT_PARTS) and not is_range and not is_random(part)


def find_distinct_inputs(sources: ColumnSources, expression: Expression, batch: Batch) -> DistinctInputs:
    """Return the expression as one of inputs from columns."""
    columns = {variable: batch.columns[variable] for variable in visitor.free_variables(expression)}
    first_number = 1 + max((it.number for it in visitor.walk_ir(expression) if isinstance(it, Variable)), default=0)

    def compute(part: Expression) -> Column | None:
        if isinstance(part, ir.Local) and part.variable in batch.columns:
            return batch.columns[part.variable]
        value = compile_value(sources, part) if visitor.free_variables(part) <= batch.columns.keys() else None
        return value and value(batch)

    def add_input(part: Expression, column: Column) -> ir.Local:
        variable = Variable(first_number + len(columns), "input", part.type)
        columns[variable] = column
        return ir.local(variable, part.span)

    def replace_part(part: Expression) -> Expression | None:
        match part:
            case ir.Call(function="date", arguments=(time,)) if days := _truncate_to_days(compute(time)):
                return replace(part, arguments=(add_input(time, days),))
            case ir.Property(operand=time, name=name) if canonical_component(name) in DATE_COMPONENTS:
                if days := _truncate_to_days(compute(time)):
                    return replace(part, operand=add_input(time, days))
        column = None if isinstance(part, ir.Local) else compute(part)
        return add_input(part, column) if isinstance(column, Floats | PropertyValues) else None

    remainder = visitor.rewrite_expression(expression, replace_part)
    inputs = Batch(batch.size, {variable: columns[variable] for variable in visitor.free_variables(remainder)})
    comparable_columns = [column for column in inputs.columns.values() if isinstance(column, _Comparable)]
    if len(comparable_columns) < len(inputs.columns) or any(map(is_random, visitor.subexpressions(remainder))):
        return DistinctInputs(remainder, inputs, None)
    # In the order of their first rows, so that the same row fails first.
    rows, first_rows = group_rows([Nodes(_number_values(column)) for column in comparable_columns], batch.size)
    if 2 * len(first_rows) > batch.size:
        return DistinctInputs(remainder, inputs, None)
    return DistinctInputs(remainder, inputs.take(first_rows), rows)


def _truncate_to_days(column: Column | None) -> PropertyValues | None:
    """Return the start of the day of each time, if the column has nothing else. All its times are in UTC."""
    if (times := as_floats(column, (DATETIME,))) is None:
        return None
    days = times.numbers.astype(np.int64) // _DAY_MICROSECONDS
    return create_values(DATETIME, days * _DAY_MICROSECONDS, times.absent)


def _number_values(column: _Comparable) -> Numbers:
    """Return a number from 0 on for each row, equal for identical values. Unlike in groups, 1 differs from 1.0, and 0.0
    from -0.0."""
    if isinstance(column, Nodes | Relations):
        return column.numbers
    if isinstance(column, Floats):
        return np.where(column.absent, 0, 1 + np.unique(column.numbers.view(np.int64), return_inverse=True)[1])
    type_codes = column.property_column.type_codes.take(column.numbers)
    numbers = column.property_column.numbers.take(column.numbers)
    are_indexes = isin_codes(type_codes, (ABSENT, STRING, STRING_LIST, BOOLEAN)).all()
    indexes = numbers.astype(np.int64) if are_indexes else np.unique(numbers.view(np.int64), return_inverse=True)[1]
    return TYPE_CODE_COUNT * indexes + type_codes
