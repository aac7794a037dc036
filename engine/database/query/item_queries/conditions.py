"""Filter and sort items and relations for callers other than MemQL queries, such as the GraphQL API.

MemQL's own operators do the work, so that values, nulls and ties behave as in a query.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Literal

import numpy as np

from engine.database.projections.columns.properties import MAX_EXACT_INTEGER
from engine.database.projections.columns.version_columns import Columns, Mask, Numbers
from engine.database.query.batch import MAX_BATCH_ROWS, Batch, Column, Floats, Nodes, Relations
from engine.database.query.columns.column_filters import COMPARISONS
from engine.database.query.columns.row_comparison import sort_rows
from engine.database.query.execution import QueryExecution
from engine.database.query.lazy_values import LazyGraph
from engine.database.query.parameters import bind_parameters
from engine.database.query.plan_runner import run_operator, run_or_refuse
from engine.database.read.read_view import ReadView
from engine.database.read.stream_activity import measure_activity
from memql import ir
from memql.binder.binder import Condition, bind_item_expressions
from memql.errors import Refusal
from memql.ir import Expression
from memql.ir.visitor import conjuncts
from memql.planner import operators
from memql.planner.lowering import add_filter
from memql.syntax import ast
from memql.types.comparison import sort_key
from memql.types.values import FOREVER, micros

ITEM = "item"
"""The variable that expressions use for the item."""


@dataclass(frozen=True, slots=True)
class SortKey:
    """What to sort items by: an expression, or a field of `StreamActivity`. `nulls_last`: items without a value come
    last, regardless of the direction."""

    expression: ast.Expression | None
    descending: bool = False
    nulls_last: bool = True
    activity: Literal["event_count", "first_event_at", "last_event_at"] | None = None


def match_relations(view: ReadView, rows: Numbers, condition: Condition) -> Mask | Refusal:
    """Return for which of these versions of relations the condition is true."""
    parameters = bind_parameters(condition.parameters, {})
    if isinstance(parameters, Refusal):
        return parameters
    execution = QueryExecution(view, LazyGraph(view, view.scope.valid_at or 0), parameters)
    if (masks := _evaluate_columns(execution, condition.expression, rows)) is not None:
        return masks[0]
    variable = condition.variable
    filter_plan = add_filter(operators.Argument((variable,)), tuple(conjuncts(condition.expression)))

    def work() -> Mask:
        matches = []
        for offset in range(0, len(rows), MAX_BATCH_ROWS):
            chunk = rows[offset : offset + MAX_BATCH_ROWS]
            execution.count(len(chunk))
            for batch in run_operator(execution, filter_plan, Batch(len(chunk), {variable: Relations(chunk)})):
                column = batch.columns[variable]
                assert isinstance(column, Relations)
                matches.append(column.numbers)
        return np.isin(rows, np.concatenate([np.empty(0, np.int64), *matches]))

    return run_or_refuse(work)


type TruthMasks = tuple[Mask, Mask]
"""Where a condition is true, and where it is false; elsewhere it is null."""


def _evaluate_columns(execution: QueryExecution, expression: Expression, rows: Numbers) -> TruthMasks | None:
    """Evaluate a condition from the columns of relations; None if they are not sufficient."""
    match expression:
        case ir.BooleanOperation(operator="NOT", operands=(operand,)):
            inner = _evaluate_columns(execution, operand, rows)
            return None if inner is None else (inner[1], inner[0])
        case ir.BooleanOperation(operator="AND" | "OR" as operator, operands=operands):
            parts = [part for operand in operands if (part := _evaluate_columns(execution, operand, rows)) is not None]
            if len(parts) < len(operands):
                return None
            trues, falses = [part[0] for part in parts], [part[1] for part in parts]
            all_of, any_of = np.logical_and.reduce, np.logical_or.reduce
            return (all_of(trues), any_of(falses)) if operator == "AND" else (any_of(trues), all_of(falses))
        case ir.Comparison(
            operator=comparison,
            left=ir.Property(operand=ir.Local(), name=name),
            right=ir.Constant() as constant,
        ):
            return _compare_column(execution, name, comparison, execution.constant(constant), rows)
    return None


def _compare_column(
    execution: QueryExecution, name: str, operator: str, value: object, rows: Numbers
) -> TruthMasks | None:
    column = execution.view.adjacency.column
    if name == "weight" and type(value) in (int, float) and abs(value) <= MAX_EXACT_INTEGER:  # type: ignore[arg-type]
        is_true: Mask = np.asarray(COMPARISONS[operator](column("weight")[rows], value), np.bool_)
        return is_true, ~is_true
    if name == "kind" and isinstance(value, str) and operator in ("=", "<>"):
        is_equal: Mask = column("kind")[rows] == execution.view.scope.columns.codes.get(value, -1)
        return (is_equal, ~is_equal) if operator == "=" else (~is_equal, is_equal)
    if name in ("valid_from", "valid_to") and isinstance(value, datetime):
        times = column(name)[rows]
        is_present, is_match = times < FOREVER, COMPARISONS[operator](times, micros(value))
        return is_present & is_match, is_present & ~is_match
    return None


def sort_items(
    view: ReadView, kinds: Sequence[str], dense_ids: Numbers, sort_keys: Sequence[SortKey]
) -> Numbers | Refusal:
    """Sort these versions of items of these kinds. Ties are ordered by dense id."""

    def sort(columns: Sequence[Column], graph: LazyGraph) -> Numbers:
        descending, nulls_last = [key.descending for key in sort_keys], [key.nulls_last for key in sort_keys]
        sorted_ids: Numbers = dense_ids[sort_rows(columns, descending, graph, None, nulls_last)]
        return sorted_ids

    return _use_sort_columns(view, kinds, dense_ids, sort_keys, sort)


def read_sort_keys(
    view: ReadView, kinds: Sequence[str], dense_ids: Numbers, sort_keys: Sequence[SortKey]
) -> list[list[Any]] | Refusal:
    """Return for each of these versions the keys that `sort_items` compares, by `sort_key`; None for null."""

    def read(columns: Sequence[Column], graph: LazyGraph) -> list[list[Any]]:
        keys = [[None if it is None else sort_key(it) for it in column.datums(graph)] for column in columns]
        return [[column[row] for column in keys] for row in range(len(dense_ids))]

    return _use_sort_columns(view, kinds, dense_ids, sort_keys, read)


def _use_sort_columns[T](
    view: ReadView, kinds: Sequence[str], dense_ids: Numbers, sort_keys: Sequence[SortKey],
    use: Callable[[Sequence[Column], LazyGraph], T],
) -> T | Refusal:  # fmt: skip
    bound_keys = bind_item_expressions(
        [key.expression or ast.Literal(None) for key in sort_keys], ITEM, kinds, view.catalog
    )
    if isinstance(bound_keys, Refusal):
        return bound_keys
    execution = QueryExecution(view, LazyGraph(view, view.scope.valid_at or 0), {})

    def work() -> T:
        execution.hold_rows(len(dense_ids))
        batch = Batch(len(dense_ids), {bound_keys.variable: Nodes(dense_ids)})
        columns = [
            _activity_column(view, key.activity, dense_ids) if key.activity
            else execution.prepare(expression).column(batch)
            for key, expression in zip(sort_keys, bound_keys.expressions, strict=True)
        ]  # fmt: skip
        return use(columns, execution.graph)

    return run_or_refuse(work)


def time_column(columns: Columns, name: str, dense_ids: Numbers) -> Floats:
    """Return times in microseconds, which a float represents exactly for all dates. An open end is null."""
    values = columns.column(name)[dense_ids]
    is_open = values >= FOREVER
    return Floats(np.where(is_open, 0, values).astype(np.float64), is_open)


def _activity_column(view: ReadView, name: str, dense_ids: Numbers) -> Floats:
    """Return a field of the activity of streams. It is null for other items, and times are null without events."""
    activity, columns = measure_activity(view.scope), view.scope.columns
    roots = columns.column("root")[dense_ids]
    is_absent: Mask = columns.column("kind")[dense_ids] != columns.codes.get("Stream", 0)
    if name != "event_count":
        is_absent |= activity.event_count[roots] == 0
    return Floats(getattr(activity, name)[roots].astype(np.float64), is_absent)
