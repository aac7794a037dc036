"""Compute values for many rows at once: properties with a column, and what `kernels` makes of columns."""

from collections.abc import Callable, Sequence
from functools import partial
from itertools import chain

import numpy as np

from engine.database.projections.columns.properties import (
    BOOLEAN,
    LABELS,
    NOT_STORED,
    PropertyColumn,
)
from engine.database.query.batch import (
    Batch,
    Column,
    LazyValues,
    Nodes,
    PropertyValues,
    Relations,
    Values,
)
from engine.database.query.columns.built_in_properties import (
    create_values,
    read_node_property,
    read_relation_property,
    read_state,
)
from engine.database.query.columns.column_filters import ColumnSources
from engine.database.query.columns.identities import stream_argument, streams_of
from engine.database.query.columns.kernels import KERNELS, Kernel, choose_case, combine_truths, compare, convert_epoch
from engine.database.query.columns.labels import match_labels
from engine.database.query.columns.relation_properties import read_own_property
from engine.database.query.columns.row_comparison import group_rows
from memql import ir
from memql.functions.access import matches_labels
from memql.ir import Expression
from memql.syntax.ast import LabelExpression
from memql.types.expression_types import NULL
from memql.types.graph_values import NODE_PROPERTIES, RELATION_PROPERTIES, Datum
from memql.types.plain_nodes import ACCESS_PROPERTIES, PLAIN_KIND, list_labels

type ColumnarValue = Callable[[Batch], Column | None]
"""Computes the column of an expression; None if this batch must be evaluated row by row."""

_MAX_TEXT_CHARACTERS = 100
"""Longer texts count towards the limits of a query for each row, so they are neither constants nor stored once."""
_EPOCH_UNITS = {"epochMillis": 1_000, "epochSeconds": 1_000_000}
_MAX_OPERANDS = 16
"""Each operand has a column at once. With more, evaluating each distinct input once is cheaper."""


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
            return lambda batch: _test_labels(sources, batch.columns[variable], labels)
        case ir.StateValue(operand=ir.Local(variable=variable), name=name):
            return lambda batch: _state_column(sources, batch.columns[variable], name)
    return _compile_operation(sources, expression)


def _compile_operation(sources: ColumnSources, expression: Expression) -> ColumnarValue | None:
    kernel: Kernel | None = None
    operands: Sequence[Expression] = ()
    match expression:
        case ir.Comparison(operator=operator, left=left, right=right):
            kernel = partial(compare, sources.graph, operator)
            operands = left, right
        case ir.BooleanOperation(operator="NOT" | "AND" | "OR" as operator, operands=operands):
            kernel = partial(combine_truths, operator)
        case ir.Call(function="IN", arguments=(ir.Local() as node, ir.ListLiteral(members=members))) if members:
            kernel = partial(combine_truths, "OR")
            operands = [ir.Comparison("=", node, member, type=expression.type) for member in members]
        case ir.Call(function="datetime", arguments=(ir.MapLiteral(entries=((unit, count),)),)) if unit in _EPOCH_UNITS:
            kernel = partial(convert_epoch, _EPOCH_UNITS[unit])
            operands = (count,)
        case ir.Call(function=function, arguments=operands):
            kernel = KERNELS.get((function, len(operands))) or KERNELS.get((function, None))
        case ir.Case(branches=branches, default=default):
            kernel = choose_case
            operands = *chain.from_iterable(branches), default or ir.Constant(None, type=NULL)
    if kernel is None or not 0 < len(operands) <= _MAX_OPERANDS:
        return None

    compiled = []
    for operand in operands:
        if (compute := _compile_operand(sources, operand)) is None:
            return None
        compiled.append(compute)
    return partial(_run_kernel, sources, kernel, compiled)


def _run_kernel(
    sources: ColumnSources, kernel: Kernel, operands: Sequence[ColumnarValue], batch: Batch
) -> Column | None:
    # Even a few rows are worth it if the interpreter would have to read whole lists or paths.
    is_small = batch.size < sources.min_rows
    if not batch.size or (is_small and not any(isinstance(column, LazyValues) for column in batch.columns.values())):
        return None
    columns = []
    for operand in operands:
        if (column := operand(batch)) is None:
            return None
        columns.append(column)
    sources.graph.check()
    return kernel(*columns)


def _compile_operand(sources: ColumnSources, expression: Expression) -> ColumnarValue | None:
    match expression:
        case ir.Local(variable=variable):
            return lambda batch: batch.columns[variable]
        case ir.Constant() | ir.Parameter():
            return lambda batch: _repeat_value(sources.constant(expression), batch.size)
    return compile_value(sources, expression)


def _repeat_value(value: Datum, size: int) -> Column:
    column = PropertyColumn.from_values([value]) if is_short(value) else None
    return Values([value] * size) if column is None else PropertyValues(column, np.zeros(size, np.int64))


def is_short(value: Datum) -> bool:
    return len(value) <= _MAX_TEXT_CHARACTERS if isinstance(value, str) else not isinstance(value, list | dict)


def _stream_column(sources: ColumnSources, column: Column) -> Column | None:
    return streams_of(sources.graph, column) if isinstance(column, Nodes) else None


def _built_in_column(sources: ColumnSources, column: Column, name: str) -> Column | None:
    """Return a property whose name a plain node may use, unless it is built in for only some of the rows."""
    view = sources.graph.view
    if not isinstance(column, Nodes | Relations):
        return None
    if name not in (NODE_PROPERTIES if isinstance(column, Nodes) else RELATION_PROPERTIES):
        return _property_column(sources, column, name)

    ends = [column.numbers]
    if isinstance(column, Relations):
        ends = [view.adjacency.column(end).take(column.numbers) for end in ("source", "target")]
    is_plain = np.logical_or.reduce([view.scope.columns.are_of_kinds(nodes, [PLAIN_KIND]) for nodes in ends])
    if not is_plain.any():
        # A column of built-in ids can't be joined with the values of another batch.
        return None if name == "id" else _property_column(sources, column, name)
    if len(column) < sources.min_rows or not (is_plain == column.not_null()).all():
        return None

    if isinstance(column, Nodes):
        return None if name in (LABELS, *ACCESS_PROPERTIES) else _stored_column(sources, column, name)
    values = read_own_property(view, column.numbers, name)
    if values is not None and name == "weight":  # LINK sets a weight without the property.
        weights = view.adjacency.column("weight")[column.numbers[is_plain & ~values.not_null()]]
        return values if (weights == 1).all() else None
    return values


def _kind_column(sources: ColumnSources, column: Column) -> Column | None:
    return _property_column(sources, column, "kind") if isinstance(column, Relations) else None


def _state_column(sources: ColumnSources, column: Column, name: str) -> Column | None:
    if not isinstance(column, Nodes) or len(column) < sources.min_rows:
        return None
    return read_state(sources.graph, column, name)


def _test_labels(sources: ColumnSources, column: Column, labels: LabelExpression) -> Column | None:
    if isinstance(column, Nodes) and (mask := match_labels(sources.graph.view, labels, column.numbers)) is not None:
        return create_values(BOOLEAN, mask, ~column.not_null())
    return _label_column(sources, column, partial(matches_labels, labels))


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
        case Relations() if name not in RELATION_PROPERTIES:
            return read_own_property(sources.graph.view, column.numbers, name)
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
