"""Group items and aggregate their numbers and times, with MemQL's own aggregate functions.

If a key has several values for an item, such as its tags, the item is in the group of each; without any value it is in
no group. For other keys, null is a group of its own.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import islice
from typing import Literal

import numpy as np

from engine.database.projections.columns.end_index import find_sorted
from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.batch import Batch, Column, Floats, Nodes, Values, concat_batches
from engine.database.query.columns.identities import streams_of
from engine.database.query.execution import QueryExecution
from engine.database.query.item_queries.conditions import ITEM, time_column
from engine.database.query.lazy_values import LazyGraph
from engine.database.query.plan_runner import run_operator, run_or_refuse
from engine.database.read.read_view import ReadView
from engine.model.references import DOMAINS
from memql import ir
from memql.binder.binder import ItemExpressions, bind_item_expressions
from memql.errors import Refusal
from memql.ir import AggregateCall, Variable
from memql.planner import operators
from memql.syntax import ast
from memql.types.comparison import sort_key
from memql.types.expression_types import ANY, Type
from memql.types.graph_values import Datum

type PeriodUnit = Literal["day", "week", "month"]
_DAY = 86_400_000_000
_WEEK_OFFSET = 3
"""Days from a Monday to 1 January 1970."""
FUNCTIONS = ("avg", "min", "max", "sum")


@dataclass(frozen=True, slots=True)
class ExpressionKey:
    """Group by the value of an expression, or by each of its members if it is a list (`is_list`)."""

    expression: ast.Expression
    is_list: bool = False


@dataclass(frozen=True, slots=True)
class ColumnKey:
    """Group by a column of every item: its kind, owner or domain."""

    column: Literal["kind", "owner", "domain"]


@dataclass(frozen=True, slots=True)
class PeriodKey:
    """Group by the day, week (from Monday) or month of a time, in UTC. The key is the first day of the period."""

    column: Literal["valid_from", "recorded_at"]
    unit: PeriodUnit


@dataclass(frozen=True, slots=True)
class StreamKey:
    """Group by the stream of an event, or of a memory that has one. The key is a node, or null for items without a
    stream."""


@dataclass(frozen=True, slots=True)
class MentionKey:
    """Group by each entity that an item mentions. The key is a node."""


type GroupingKey = ExpressionKey | ColumnKey | PeriodKey | StreamKey | MentionKey


@dataclass(frozen=True, slots=True)
class Measure:
    """A numeric expression to aggregate or, if `time` is set, that time of the item in microseconds."""

    expression: ast.Expression
    time: Literal["", "valid_from", "recorded_at"] = ""


@dataclass(frozen=True, slots=True)
class GroupAggregates:
    """One group: its keys, the number of its items, and the results of the functions of each measure; null without
    values."""

    keys: tuple[Datum, ...]
    count: int
    measures: tuple[tuple[Datum, ...], ...]


def group_items(
    view: ReadView,
    kinds: Sequence[str],
    dense_ids: Numbers,
    keys: Sequence[GroupingKey],
    measures: Sequence[Measure] = (),
) -> list[GroupAggregates] | Refusal:
    """Group these items of these kinds, largest group first, then by key. Without keys there is one group."""
    expressions = [key.expression for key in keys if isinstance(key, ExpressionKey)]
    bound_expressions = bind_item_expressions(
        [*expressions, *(measure.expression for measure in measures)], ITEM, kinds, view.catalog
    )
    if isinstance(bound_expressions, Refusal):
        return bound_expressions
    execution = QueryExecution(view, LazyGraph(view, view.scope.valid_at or 0), {})
    return run_or_refuse(lambda: _GroupBuilder(execution, bound_expressions, keys, measures).aggregate(dense_ids))


def aggregate_columns(
    execution: QueryExecution, size: int, keys: Sequence[Column], measures: Sequence[tuple[Column, Sequence[str]]]
) -> Iterator[GroupAggregates]:
    """Group `size` rows by the `keys`, and apply the named aggregate functions to the column of each measure."""
    columns = {Variable(n, "", ANY): column for n, column in enumerate((*keys, *(column for column, _ in measures)))}
    key_variables, measure_variables = tuple(columns)[: len(keys)], tuple(columns)[len(keys) :]
    calls = [AggregateCall("count", None, False, type=Type("integer"))]
    for variable, (_, functions) in zip(measure_variables, measures, strict=True):
        calls += (AggregateCall(name, ir.local(variable), False, type=ANY) for name in functions)
    aggregates = tuple((Variable(-1 - n, call.function, ANY), call) for n, call in enumerate(calls))
    key_expressions = tuple((variable, ir.local(variable)) for variable in key_variables)
    operator = operators.Aggregate(operators.Argument(tuple(columns)), key_expressions, aggregates)
    output = (*key_variables, *(variable for variable, _ in aggregates))
    for part in run_operator(execution, operator, Batch(size, columns)):
        for row in zip(*(part.columns[variable].datums(execution.graph) for variable in output), strict=True):
            results = iter(row[len(keys) + 1 :])
            values = tuple(tuple(islice(results, len(functions))) for _, functions in measures)
            yield GroupAggregates(row[: len(keys)], row[len(keys)], values)


def sort_groups(groups: Iterable[GroupAggregates]) -> list[GroupAggregates]:
    """Sort groups by their size, largest first, and then by their keys."""
    return sorted(groups, key=lambda group: (-group.count, [sort_key(key) for key in group.keys]))


class _GroupBuilder:
    """Computes each key and each measure as a column for all items, and aggregates them with an operator of MemQL."""

    def __init__(
        self,
        execution: QueryExecution,
        bound_expressions: ItemExpressions,
        keys: Sequence[GroupingKey],
        measures: Sequence[Measure],
    ) -> None:
        self._execution, self._view = execution, execution.view
        self._item, self._keys, self._measures = bound_expressions.variable, keys, measures
        expressions = iter(bound_expressions.expressions)
        self._key_expressions = [next(expressions) if isinstance(key, ExpressionKey) else None for key in keys]
        self._measure_expressions = list(expressions)
        self._variables = [
            Variable(bound_expressions.variable.number + 1 + n, "", ANY) for n in range(len(keys) + len(measures))
        ]

    def aggregate(self, dense_ids: Numbers) -> list[GroupAggregates]:
        self._execution.hold_rows(len(dense_ids))
        batch = Batch(len(dense_ids), {self._item: Nodes(dense_ids)})
        for n, key in enumerate(self._keys):
            batch = self._add_key_column(batch, n, key)
        for n, measure in enumerate(self._measures, len(self._keys)):
            batch = batch.with_columns({self._variables[n]: self._measure_column(batch, n - len(self._keys), measure)})
        columns, key_count = [batch.columns[variable] for variable in self._variables], len(self._keys)
        measures = [(column, (*FUNCTIONS, "count")) for column in columns[key_count:]]
        formatters = [_key_formatter(key, self._view) for key in self._keys]
        return sort_groups(
            replace(group, keys=tuple(format_key(key) for format_key, key in zip(formatters, group.keys, strict=True)))
            for group in aggregate_columns(self._execution, batch.size, columns[:key_count], measures)
        )

    def _add_key_column(self, batch: Batch, n: int, key: GroupingKey) -> Batch:
        """Return the batch with the column of a key. An item with several values gets a row for each."""
        variable, items = self._variables[n], batch.columns[self._item]
        assert isinstance(items, Nodes)
        columns, dense_ids = self._view.scope.columns, items.numbers
        match key:
            case ExpressionKey(is_list=is_list):
                expression = self._key_expressions[n]
                assert expression is not None
                if not is_list:
                    return batch.with_columns({variable: self._execution.prepare(expression).column(batch)})
                unwound = operators.Unwind(operators.Argument(tuple(batch.columns)), expression, variable)
                if parts := list(run_operator(self._execution, unwound, batch)):
                    return concat_batches(parts)
                return batch.take(np.empty(0, np.int64)).with_columns({variable: Values([])})
            case ColumnKey(column=name):
                return batch.with_columns({variable: Floats.of(self._view.scope.read_column(name, dense_ids))})
            case PeriodKey(column=name, unit=unit):
                return batch.with_columns({variable: Floats.of(_period_starts(columns.column(name)[dense_ids], unit))})
            case StreamKey():
                return batch.with_columns({variable: streams_of(self._execution.graph, items)})
        return self._add_mention_column(batch, variable, dense_ids)

    def _add_mention_column(self, batch: Batch, variable: Variable, dense_ids: Numbers) -> Batch:
        roots = self._view.scope.columns.column("root")[dense_ids]
        steps = self._view.expand(np.unique(roots), "out", ["MENTIONS"])
        if self._view.catalog.types.name_properties:  # Memories mention typed nodes too, which are no entities.
            steps = steps.take(self._view.scope.columns.are_of_kinds(steps.ends, ["Entity"]))
        # Several relations to the same entity count as one mention.
        pairs = np.unique(np.stack([steps.origins, steps.ends]), axis=1)
        order = np.argsort(roots, kind="stable")
        mentions, places = find_sorted(roots[order], pairs[0])
        self._execution.count(len(places))
        entities = self._view.scope.visible_versions(pairs[1][mentions])
        return batch.take(order[places]).with_columns({variable: Nodes(entities)})

    def _measure_column(self, batch: Batch, n: int, measure: Measure) -> Column:
        items = batch.columns[self._item]
        assert isinstance(items, Nodes)
        if measure.time:
            return time_column(self._view.scope.columns, measure.time, items.numbers)
        return self._execution.prepare(self._measure_expressions[n]).column(batch)


def _period_starts(microseconds: Numbers, unit: PeriodUnit) -> Numbers:
    """Return the first day of the period of each time, in days since 1970."""
    days = microseconds // _DAY
    match unit:
        case "day":
            return days
        case "week":
            return days - (days + _WEEK_OFFSET) % 7
    months = days.astype("datetime64[D]").astype("datetime64[M]")
    first_days: Numbers = months.astype("datetime64[D]").astype(np.int64)
    return first_days


def _key_formatter(key: GroupingKey, view: ReadView) -> Callable[[Datum], Datum]:
    """Return a function that converts a key from its number to its value."""
    match key:
        case ColumnKey(column="domain"):
            return lambda code: DOMAINS[int(code)]
        case ColumnKey():
            return lambda code: view.scope.columns.get_name(int(code))
        case PeriodKey():
            return lambda day: str(np.datetime64(int(day), "D"))
    return lambda value: value
