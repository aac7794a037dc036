"""Compute values for many rows at once: properties with a column, arithmetic on floats, and comparisons of numbers and
of times.

Where the reference evaluator differs from machine arithmetic, as for integers that overflow, no column is computed, and
each row is evaluated individually.
"""

from collections.abc import Callable
from functools import partial
from typing import Any, NamedTuple, TypeAlias

import numpy as np

from engine.database.projections.columns.properties import (
    BOOLEAN,
    DATETIME,
    FLOAT,
    INTEGER,
    LABELS,
    NOT_STORED,
    PropertyColumn,
    as_exact_float,
)
from engine.database.projections.columns.visibility import Mask
from engine.database.query.batch import Batch, Column, Floats, Nodes, PropertyValues, Relations, as_floats
from engine.database.query.columns.built_in_properties import (
    create_values,
    read_node_property,
    read_relation_property,
    read_state,
)
from engine.database.query.columns.column_filters import COMPARISONS, ColumnSources
from engine.database.query.columns.identities import stream_argument, streams_of
from engine.database.query.columns.row_comparison import group_rows
from memql import ir
from memql.functions.access import matches_labels
from memql.ir import Expression
from memql.types.graph_values import NODE_PROPERTIES, Datum
from memql.types.plain_nodes import list_labels

ColumnarValue: TypeAlias = Callable[[Batch], Column | None]
"""Computes the column of an expression; None if this batch must be evaluated row by row."""


class ComparisonResult(NamedTuple):
    """Where a comparison holds, and where a side is null. There, `matches` has no meaning."""

    matches: Mask
    is_null: Mask


ColumnarComparison: TypeAlias = Callable[[Batch], ComparisonResult | None]
"""Compares two columns; None if this batch must be evaluated row by row."""

_ARITHMETIC: dict[str, Callable[[Any, Any], Any]] = {"+": np.add, "-": np.subtract, "*": np.multiply, "/": np.divide}


def compile_value(sources: ColumnSources, expression: Expression) -> ColumnarValue | None:
    """Compile an expression to be computed for whole batches; None if it is not of a supported form."""
    if stream_variable := stream_argument(expression):
        return lambda batch: _stream_column(sources, batch.columns[stream_variable])
    match expression:
        case ir.Property(operand=ir.Local(variable=variable), name=name):
            return lambda batch: _property_column(sources, batch.columns[variable], name)
        case ir.Index(operand=ir.Local(variable=variable), index=ir.Constant(value=str() as name)):
            return lambda batch: _built_in_column(sources, batch.columns[variable], name)
        case ir.Call(function="type", arguments=(ir.Local(variable=variable),)):
            return lambda batch: _kind_column(sources, batch.columns[variable])
        case ir.Call(function="labels", arguments=(ir.Local(variable=variable),)):
            return lambda batch: _label_column(sources, batch.columns[variable], list_labels)
        case ir.LabelTest(operand=ir.Local(variable=variable), labels=labels):
            return lambda batch: _label_column(sources, batch.columns[variable], partial(matches_labels, labels))
        case ir.StateValue(operand=ir.Local(variable=variable), name=name):
            return lambda batch: _state_column(sources, batch.columns[variable], name)
        case ir.Comparison() if comparison := compile_comparison(sources, expression):
            return partial(_comparison_column, comparison)
        case ir.Call(function="+" | "-" | "*" | "/" as operator, arguments=(left, right)):
            left_operand, right_operand = _operand(sources, left), _operand(sources, right)
            are_constant = all(isinstance(side, ir.Constant | ir.Parameter) for side in (left, right))
            if left_operand is not None and right_operand is not None and not are_constant:
                return partial(_compute, operator, left_operand, right_operand)
    return None


def _operand(sources: ColumnSources, expression: Expression) -> ColumnarValue | None:
    match expression:
        case ir.Local(variable=variable):
            return lambda batch: batch.columns[variable]
        case ir.Constant() | ir.Parameter():
            number = as_exact_float(sources.constant(expression))
            return None if number is None else lambda batch: Floats.of(np.full(batch.size, number))
    return compile_value(sources, expression)


def _stream_column(sources: ColumnSources, column: Column) -> Column | None:
    return streams_of(sources.graph, column) if isinstance(column, Nodes) else None


def _built_in_column(sources: ColumnSources, column: Column, name: str) -> Column | None:
    """Return a property whose name a plain node may use, if there is none among these nodes or their relations' ends.
    Ids are left out: their columns can't be joined with the values of another batch."""
    view = sources.graph.view
    if name == "id" or not isinstance(column, Nodes | Relations):
        return None
    if isinstance(column, Nodes) and name not in NODE_PROPERTIES:
        return _property_column(sources, column, name)
    numbers = column.numbers
    if isinstance(column, Relations):
        numbers = np.concatenate([view.adjacency.column(end)[numbers] for end in ("source", "target")])
    return None if view.scope.columns.has_plain_nodes(numbers) else _property_column(sources, column, name)


def _kind_column(sources: ColumnSources, column: Column) -> Column | None:
    return _property_column(sources, column, "kind") if isinstance(column, Relations) else None


def _state_column(sources: ColumnSources, column: Column, name: str) -> Column | None:
    if not isinstance(column, Nodes) or len(column) < sources.min_rows:
        return None
    return read_state(sources.graph, column, name)


def _label_column(sources: ColumnSources, column: Column, compute: Callable[[str, list[str]], Datum]) -> Column | None:
    """Return a value that follows from the kind and the labels of nodes, computed once for each combination."""
    if not isinstance(column, Nodes):
        return None
    labels = _stored_column(sources, column, LABELS)
    kinds = read_node_property(sources.graph, column, "kind") if labels is not None else None
    if labels is None or kinds is None:
        return None
    rows, first_rows = group_rows([kinds, labels], len(column))
    pairs = zip(kinds.take(first_rows).datums(sources.graph), labels.take(first_rows).as_list(), strict=True)
    values = PropertyColumn.from_values([None if kind is None else compute(kind, names or []) for kind, names in pairs])
    return None if values is None else PropertyValues(values, rows)


def _property_column(sources: ColumnSources, column: Column, name: str) -> Column | None:
    if len(column) < sources.min_rows and name not in ("id", "weight"):
        return None
    match column:
        case Relations():
            return read_relation_property(sources.graph, column, name)
        case Nodes() if name == LABELS:
            return _label_column(sources, column, lambda kind, labels: labels)
        case Nodes() if name in NODE_PROPERTIES:
            return read_node_property(sources.graph, column, name)
        case Nodes():
            return _stored_column(sources, column, name)
    return None


def _stored_column(sources: ColumnSources, nodes: Nodes, name: str) -> PropertyValues | None:
    column = sources.get_column(name, len(nodes))
    if column is None or (not column.is_complete and (column.type_codes[nodes.numbers] == NOT_STORED).any()):
        return None
    return PropertyValues(column, nodes.numbers)


def _compute(operator: str, left_operand: ColumnarValue, right_operand: ColumnarValue, batch: Batch) -> Floats | None:
    """Return the result of the arithmetic; None if a value is neither a float nor null."""
    left, right = as_floats(left_operand(batch)), as_floats(right_operand(batch))
    if left is None or right is None:
        return None
    with np.errstate(all="ignore"):
        numbers = _ARITHMETIC[operator](left.numbers, right.numbers)
    return Floats(numbers, left.absent | right.absent)


def compile_comparison(sources: ColumnSources, expression: Expression) -> ColumnarComparison | None:
    """Compile a comparison of numbers or of times; None if the expression is not of a supported form."""
    if not isinstance(expression, ir.Comparison):
        return None
    left_side, right_side = (_comparison_operand(sources, side) for side in (expression.left, expression.right))
    if left_side is None or right_side is None:
        return None
    return partial(_compare, sources, expression.operator, left_side, right_side)


def _comparison_column(comparison: ColumnarComparison, batch: Batch) -> Column | None:
    result = comparison(batch)
    return None if result is None else create_values(BOOLEAN, result.matches, result.is_null)


def _comparison_operand(sources: ColumnSources, expression: Expression) -> ColumnarValue | None:
    """Compile one side of a comparison. The column of a constant has a single row."""
    match expression:
        case ir.Local(variable=variable):
            return lambda batch: batch.columns[variable]
        case ir.Constant() | ir.Parameter():
            column = PropertyColumn.from_values([sources.constant(expression)])
            return None if column is None else lambda batch: PropertyValues.of(column)
    return compile_value(sources, expression)


def _compare(
    sources: ColumnSources, operator: str, left_side: ColumnarValue, right_side: ColumnarValue, batch: Batch
) -> ComparisonResult | None:
    """Compare two columns if both have numbers, or both times."""
    if batch.size < sources.min_rows:
        return None
    left, right = left_side(batch), right_side(batch)
    for type_codes in ((FLOAT, INTEGER), (DATETIME,)):
        if (first := as_floats(left, type_codes)) and (second := as_floats(right, type_codes)):
            matches, is_null = COMPARISONS[operator](first.numbers, second.numbers), first.absent | second.absent
            return ComparisonResult(matches, np.broadcast_to(is_null, batch.size))
    return None
