"""Hold the state of one query execution, and evaluate expressions on batches.

Limits are checked between batches. An aborted query raises `RefusedError` internally; callers receive its refusal.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from itertools import islice, repeat
from typing import Any

import numpy as np

from engine.database.projections.columns.properties import BOOLEAN, PropertyColumn
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import (
    Batch,
    Column,
    NodeLists,
    Nodes,
    PropertyValues,
    RelationChains,
    Relations,
    Values,
    as_floats,
    count_characters,
    is_array,
)
from engine.database.query.columns.column_filters import ColumnarCondition, ColumnSources, compile_condition
from engine.database.query.columns.column_values import (
    ColumnarValue,
    compile_value,
)
from engine.database.query.columns.distinct_inputs import (
    LONG_VALUE_SIZE,
    DistinctInputs,
    find_distinct_inputs,
    fold_constants,
)
from engine.database.query.columns.field_access import find_parsed_field, match_integers, read_fields
from engine.database.query.columns.identities import identity_mask, streams_of
from engine.database.query.columns.labels import match_labels
from engine.database.query.columns.version_overlap import overlap_mask
from engine.database.query.errors import limit_error, query_error
from engine.database.query.expression_traits import ExpressionTraits, analyze_expression
from engine.database.query.lazy_values import LazyGraph
from engine.database.query.read_times import early_read_notice, resolve_read_time, view_at
from engine.database.read.draft_view import DraftView
from engine.database.read.read_view import ReadView
from memql import ir
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.explain.store_calls import StoreCall
from memql.functions.function import UndefinedResultError, measure_value
from memql.interpreter import CompiledExpression, Evaluator, evaluation_error
from memql.ir import Expression, Variable
from memql.planner.operators import Operator, ReadTime
from memql.types.comparison import Truth
from memql.types.graph_values import Datum

ROWS_PER_DEADLINE_CHECK = 64
"""Rows between two checks of the deadline: evaluating one expression can take milliseconds."""
MIN_COLUMN_ROWS = 64
"""Below this number of rows, items are read one by one instead of loading the column of a property for all versions."""
ARRAY_ROWS_PER_STEP = 16
"""Rows of arrays that take the time of one step of the interpreter."""
ARRAY_VALUES_PER_STEP = 64
"""Values of arrays that are copied, compared or computed in the time of one step."""
ARRAY_ROWS_PER_HELD_ROW = 8
"""Rows of arrays that take the memory of one row of Python's values."""
_ARRAY_OVERHEAD_ROWS = 512
"""The first rows of arrays count in full: each pass has a fixed cost."""
_INCLUDED_COLUMNS = 3
"""Columns whose copying is part of the cost of a row: a relation and its ends."""

type Observer = Callable[[LazyGraph, Iterable[Expression], Batch], None]
"""Gets each batch from which a query computes values, with their expressions."""


@dataclass(slots=True)
class StepBudget:
    """Counts the steps of a query towards the limit `query_steps`."""

    graph: LazyGraph
    maximum: int
    steps: int = 0

    def count(self, steps: int) -> None:
        """Count steps towards the limit, and check the deadline."""
        self.graph.check()
        self.steps += steps
        if self.steps > self.maximum:
            message = f"the query takes more than {self.maximum:,} steps"
            raise limit_error("query_steps", message, "start from fewer rows: use a label, an id or a LIMIT")


@dataclass(slots=True)
class QueryExecution:
    """State of one query execution: its read view, parameters, caches and resource usage.

    `monotonic` returns seconds for PROFILE; None disables the measurement.
    """

    view: ReadView
    graph: LazyGraph
    parameters: Mapping[str, Datum]
    monotonic: Callable[[], float] | None = None
    costs: dict[int, tuple[int, float]] = field(default_factory=dict)
    """The rows that each operator returned and the seconds that it took, sources included, by its identity."""
    notices: list[str] = field(default_factory=list)
    rows_held: int = 0
    characters_held: int = 0
    """Characters and members of the values held in memory."""
    required_variables: Mapping[int, frozenset[Variable]] = field(default_factory=dict)
    """Variables that the sources of an operator must supply, by its identity; all where there is no entry."""
    analysis_cache: dict[int, object] = field(default_factory=dict)
    """Results of expression analysis by the expression's identity, shared by all runs of the compiled query."""
    statistics: Statistics = UNKNOWN
    """The counts of what the caller can see, by which the plan was chosen."""
    unread_scores: frozenset[Variable] = frozenset()
    """Scores of searches that nothing reads, and that are null instead."""
    store_calls: dict[int, list[StoreCall]] = field(default_factory=dict)
    """The calls that operators have recorded for PROFILE, by their identity."""
    wants_graph: bool = False
    """Whether an operator has used the graph store, or would have if it had been ready."""
    observe: Observer | None = None
    evaluator: Evaluator = field(init=False)
    _step_budget: StepBudget = field(init=False)
    _time_indexes: dict[ReadTime, int] = field(default_factory=dict)
    _operator_states: dict[tuple[int, str], Any] = field(default_factory=dict)

    def __post_init__(self) -> None:
        # The evaluator refers to the budget alone. If it referred to this object, the masks of the view would stay in
        # memory after the query, until the next search for reference cycles.
        self._step_budget = StepBudget(self.graph, self.view.limits.query_steps)
        self.evaluator = Evaluator(
            self.graph, self.parameters, self._step_budget.count, self.notices, is_read_only=self.graph.is_read_only
        )

    def view_at(self, time: ReadTime | None) -> ReadView:
        """Return the read view for a read time; None is the time of the query itself."""
        return self.graph.views[self.time_index(time)]

    def time_index(self, time: ReadTime | None) -> int:
        """Return the index of a read time, under which `LazyGraph` caches what it reads."""
        if time is None:
            return 0
        if (index := self._time_indexes.get(time)) is None:
            view = view_at(self.view, resolve_read_time(time, self.constant))
            index = self._time_indexes[time] = self.graph.add_view(view, past=time.as_of is not None)
            if time.as_of is not None and (notice := early_read_notice(view)):
                self.add_notice(notice)
        return index

    def nodes(self, dense_ids: Numbers, time: ReadTime | None) -> Nodes:
        """Return a column of these item versions, as known at that time."""
        scope = self.view_at(time).scope
        return Nodes(
            dense_ids, self.time_index(time), scope.columns.column("root")[dense_ids] if scope.history else None
        )

    def relations(self, rows: Numbers, time: ReadTime | None) -> Relations:
        view = self.view_at(time)
        roots = view.adjacency.column("root")[rows] if view.scope.history else None
        return Relations(rows, self.time_index(time), roots)

    def relation_chains(self, chains: list[tuple[int, ...] | None], time: ReadTime | None) -> RelationChains:
        view = self.view_at(time)
        return RelationChains(
            chains, self.time_index(time), view.adjacency.column("root") if view.scope.history else None
        )

    def operator_state[T](self, operator: Operator | ReadView, create: Callable[[], T], name: str = "") -> T:
        """Return the state that an operator keeps for the whole query, even if a subplan runs it repeatedly. All
        operators share that of a view."""
        if (key := (id(operator), name)) not in self._operator_states:
            self._operator_states[key] = create()
        state: T = self._operator_states[key]
        return state

    def count(self, steps: int) -> None:
        """Count steps towards the limit `query_steps`, and check the deadline."""
        self._step_budget.count(steps)

    def count_array(self, rows: int, passes: int = 1) -> None:
        """Count rows that are processed as arrays towards the limit `query_steps`. `passes` is the cost of each,
        relative to that of following a relation."""
        self.count(min(rows, _ARRAY_OVERHEAD_ROWS + passes * rows // ARRAY_ROWS_PER_STEP))

    def count_values(self, count: int) -> None:
        """Count operations on single values of arrays towards the limit `query_steps`."""
        if count >= ARRAY_VALUES_PER_STEP:
            self.count(count // ARRAY_VALUES_PER_STEP)

    def count_batch(self, batch: Batch) -> None:
        """Count the rows that an operator has produced towards the limit `query_steps`."""
        # A column of Python's values is copied row by row.
        self.count_array(batch.size, passes=1 + 2 * sum(not is_array(column) for column in batch.columns.values()))
        self.count_values(batch.size * max(0, len(batch.columns) - _INCLUDED_COLUMNS))

    def check_array_size(self, rows: int) -> None:
        """Refuse to have more rows at once than `query_steps`. Rows of arrays are quick, but they need memory."""
        if rows > self._step_budget.maximum:
            self.count(rows)

    def hold_columns(self, columns: Sequence[Column], rows: int) -> None:
        """Like `hold_rows`, for rows of these columns."""
        if all(map(is_array, columns)):
            rows = min(rows, _ARRAY_OVERHEAD_ROWS + rows // ARRAY_ROWS_PER_HELD_ROW)
        self.hold_rows(rows)

    def check_held_values(self, count: int) -> None:
        """Refuse to turn more rows of an array into values at once than `query_rows_held`."""
        if count > self.view.limits.query_rows_held:
            self.hold_rows(count)

    def count_members(self, columns: Iterable[Column]) -> None:
        """Count the members of lists and maps in these columns as steps, since comparing them reads each."""
        for column in columns:
            if isinstance(column, NodeLists):
                self.count(int(column.sizes.sum()))
            for value in column.values if isinstance(column, Values) else ():
                if isinstance(value, list | dict):
                    self.count(measure_value(value))

    def hold_rows(self, rows: int) -> None:
        """Count rows that are held in memory for sorting or grouping towards the limit `query_rows_held`."""
        self.rows_held += rows
        maximum = self.view.limits.query_rows_held
        if self.rows_held > maximum:
            message = f"more than {maximum:,} rows would be sorted or grouped at once"
            raise limit_error("query_rows_held", message, "filter before ORDER BY, DISTINCT or an aggregate")

    def hold_values(self, columns: Iterable[Column]) -> int:
        """Count the texts and lists of these columns towards the limit `query_characters_held`. Returns their total
        length in characters and members."""
        length = count_characters(columns)
        self.characters_held += length
        maximum = self.view.limits.query_characters_held
        if self.characters_held > maximum:
            message = f"values of more than {maximum:,} characters would be sorted or grouped at once"
            hint = "sort and group by ids, and return the texts afterwards"
            raise limit_error("query_characters_held", message, hint)
        return length

    def record_call(self, operator: Operator, call: StoreCall) -> None:
        """Note for PROFILE that an operator calls a store. Equal calls are listed once."""
        if self.monotonic is not None and call not in (calls := self.store_calls.setdefault(id(operator), [])):
            calls.append(call)

    def add_notice(self, text: str) -> None:
        """Add a notice to the result, once per text."""
        if text not in self.notices:
            self.notices.append(text)

    def hold_paths(self, relations: int) -> None:
        """Check the total number of relations of the paths held in memory against the limit `query_path_relations`."""
        maximum = self.view.limits.query_path_relations
        if relations > maximum:
            message = f"the paths of one pattern would have more than {maximum:,} relations in total"
            hint = "limit their length, as in {1,4}, or select fewer paths with ANY SHORTEST"
            raise limit_error("query_path_relations", message, hint)

    def prepare(self, expression: Expression) -> PreparedExpression:
        return PreparedExpression(self, expression, analyze_expression(expression, self.analysis_cache))

    def constant(self, expression: Expression) -> Datum:
        return self.evaluator.evaluate_constant(expression)

    def property_column(self, name: str, rows: int) -> PropertyColumn | None:
        """Return the in-memory column of a property; None where reading the few rows is cheaper."""
        if rows < MIN_COLUMN_ROWS or isinstance(self.view, DraftView):
            return None
        view = self.view
        return view.properties.get_column(name, view.scope.count, rows, view.index, self.graph.check)

    def predicate(self, expression: Expression, variable: Variable) -> Callable[[Datum], Truth]:
        """Compile a condition on a single variable into a function of the variable's value."""
        compiled = self.evaluator.compile(expression, {variable: 0})
        return lambda value: compiled((value,))

    @property
    def column_sources(self) -> ColumnSources:
        """The columns from which conditions and values of many rows are computed at once."""
        return ColumnSources(self.graph, self.property_column, self.constant, self.predicate, MIN_COLUMN_ROWS)

    def constant_count(self, expression: Expression, clause: str) -> int:
        """Return the value of an expression that must be a constant non-negative integer; `clause` names it in the
        error."""
        value = self.constant(expression)
        if isinstance(value, bool) or not isinstance(value, int) or value < 0:
            raise query_error("Q213", f"{clause} takes a whole number that is not negative", expression.span)
        return value

    def profile(self, operator: Operator, batches: Iterator[Batch]) -> Iterator[Batch]:
        """Yield the batches unchanged, and record the rows and time of the operator."""
        assert self.monotonic is not None
        while True:
            started_at = self.monotonic()
            batch = next(batches, None)
            duration = self.monotonic() - started_at
            rows, seconds = self.costs.get(id(operator), (0, 0.0))
            self.costs[id(operator)] = rows + (0 if batch is None else batch.size), seconds + duration
            if batch is None:
                return
            yield batch


class PreparedExpression:
    """An expression prepared for the batches of one execution. Its compiled forms are created at first use."""

    def __init__(self, execution: QueryExecution, expression: Expression, traits: ExpressionTraits) -> None:
        self._execution, self._graph = execution, execution.graph
        self._expression = expression
        self._traits = traits
        self._variables = traits.variables

    @cached_property
    def _compiled(self) -> CompiledExpression:
        return self._execution.evaluator.compile(self._expression, self._traits.positions)

    @cached_property
    def _condition(self) -> Callable[[tuple[Datum, ...]], bool]:
        assert self._traits.is_condition
        return self._execution.evaluator.compile_condition(self._expression, self._traits.positions)

    @cached_property
    def _columnar_condition(self) -> ColumnarCondition | None:
        if not self._traits.is_columnar_safe:
            return None
        return compile_condition(self._expression, self._execution.column_sources)

    @cached_property
    def _stream_condition(self) -> PreparedExpression | None:
        condition = self._traits.stream_condition
        return None if condition is None else self._execution.prepare(condition)

    @cached_property
    def _columnar_value(self) -> ColumnarValue | None:
        return compile_value(self._execution.column_sources, self._expression)

    @cached_property
    def _folded_value(self) -> ColumnarValue | None:
        return compile_value(self._execution.column_sources, self._folded_expression)

    def _compute_column(self, batch: Batch) -> Column | None:
        """Return the values if arrays give them all. Folding constants pays only for many rows."""
        compute = self._columnar_value if batch.size < MIN_COLUMN_ROWS else self._folded_value
        return compute(batch) if compute else None

    @cached_property
    def _folded_expression(self) -> Expression:
        return fold_constants(self._execution.column_sources, self._expression)

    def _find_inputs(self, batch: Batch) -> tuple[DistinctInputs, PreparedExpression] | None:
        """Return the distinct inputs of many rows, and the expression for them."""
        if batch.size < max(MIN_COLUMN_ROWS, 1):
            return None
        inputs = find_distinct_inputs(self._execution.column_sources, self._folded_expression, batch)
        return inputs, PreparedExpression(self._execution, inputs.expression, analyze_expression(inputs.expression, {}))

    def column(self, batch: Batch) -> Column:
        """Return the value of the expression for each row. A variable returns its column unchanged."""
        if isinstance(self._expression, ir.Local):
            return batch.columns[self._expression.variable]
        self._execution.count_values(batch.size * self._traits.steps)
        if (column := self._compute_column(batch)) is not None:
            return column
        if match := self._find_inputs(batch):
            inputs, remainder = match
            return inputs.expand(remainder.datums(inputs.batch), self._execution.count)
        return Values(self.datums(batch))

    def iterate_values(self, batch: Batch) -> Iterator[Datum]:
        """Yield the values row by row, evaluated lazily."""
        return self._iterate(self._compiled, batch)

    def iterate_members(self, batch: Batch) -> Iterator[Datum]:
        """Yield the lists row by row, whose members are to be read in their order. Those of `range` are Python
        ranges."""
        if isinstance(column := self._compute_column(batch), PropertyValues):
            self._execution.count(batch.size * self._traits.steps)
            return iter(column.as_list())
        if isinstance(self._expression, ir.Parameter):  # The limits of a request bound it, so it isn't measured.
            return map(self._compiled, self._argument_rows(batch))
        compiled = self._execution.evaluator.compile_members(self._expression, self._traits.positions)
        return self._iterate(compiled, batch)

    def _iterate(self, compiled: CompiledExpression, batch: Batch) -> Iterator[Datum]:
        for row in self._argument_rows(batch):
            value = compiled(row)
            if isinstance(value, list | dict | str) and (size := self._measure(value)) > LONG_VALUE_SIZE:
                self._execution.count(size)
            yield value

    def _measure(self, value: Datum) -> int:
        try:
            return len(value) // 8 if isinstance(value, str) else measure_value(value)
        except UndefinedResultError as error:
            raise evaluation_error(error, self._expression.span) from None

    def datums(self, batch: Batch) -> list[Datum]:
        return self._read_fields(batch) or list(self.iterate_values(batch))

    def _read_fields(self, batch: Batch) -> list[Datum] | None:
        values = read_fields(self._expression, batch) if batch.size >= MIN_COLUMN_ROWS else None
        if values:
            self._execution.count(batch.size * self._traits.steps)
        return values

    def mask(self, batch: Batch) -> Mask:
        """Return the rows for which the condition is true."""
        self._execution.count_values(batch.size * self._traits.steps)
        kinds = self._traits.tested_kinds
        if kinds is not None and isinstance(column := batch.columns[self._variables[0]], Nodes):
            return self._graph.view.scope.columns.are_of_kinds(column.numbers, kinds) & (column.numbers > 0)
        if (mask := self._test_labels(batch)) is not None:
            return mask
        if self._stream_condition and isinstance(column := batch.columns[self._variables[0]], Nodes):
            streams = streams_of(self._graph, column)
            numbers, rows = np.unique(streams.numbers, return_inverse=True)
            distinct_streams = Batch(len(numbers), {self._variables[0]: Nodes(numbers, column.time)})
            return self._stream_condition.mask(distinct_streams)[rows]
        if isinstance(self._expression, ir.VersionOverlap):
            return overlap_mask(self._execution.view_at(self._expression.time), self._expression, batch)
        if (mask := identity_mask(self._expression, self._graph, batch)) is not None:
            return mask
        if self._columnar_condition and isinstance(column := batch.columns[self._variables[0]], Nodes):
            decision = self._columnar_condition(column.numbers)
            undecided_rows = np.flatnonzero(decision.is_undecided)
            if not len(undecided_rows):
                return decision.is_true
            mask = decision.is_true.copy()
            mask[undecided_rows] = self._evaluate_rows(batch.take(undecided_rows))
            return mask
        return self._evaluate_rows(batch)

    def _test_labels(self, batch: Batch) -> Mask | None:
        match self._expression:
            case ir.LabelTest(operand=ir.Local(variable=variable), labels=labels):
                if isinstance(nodes := batch.columns[variable], Nodes):
                    return match_labels(self._execution.view, labels, nodes.numbers)
        return None

    def _compare_keys(self, batch: Batch) -> Mask | None:
        """Return the rows of a load whose node has the key by which it was looked up, if this is that condition."""
        match self._expression:
            case ir.Comparison("=", left, right) if (keys := find_parsed_field(right, batch)) is not None:
                compute = compile_value(self._execution.column_sources, left)
                return match_integers(compute(batch), keys) if compute else None
        return None

    def _evaluate_rows(self, batch: Batch) -> Mask:
        if (mask := self._compare_keys(batch)) is not None:
            return mask
        if batch.size >= MIN_COLUMN_ROWS and (truths := as_floats(self._compute_column(batch), (BOOLEAN,))):
            return (truths.numbers > 0) & ~truths.absent
        if match := self._find_inputs(batch):
            inputs, remainder = match
            mask = remainder._interpret_condition(inputs.batch)
            return mask if inputs.rows is None else mask[inputs.rows]
        return self._interpret_condition(batch)

    def _interpret_condition(self, batch: Batch) -> Mask:
        if isinstance(self._expression, ir.Comparison) and (truths := self._read_fields(batch)):
            return np.array(truths, np.bool_)
        condition = self._condition
        return np.fromiter((condition(row) for row in self._argument_rows(batch)), np.bool_, batch.size)

    def _argument_rows(self, batch: Batch) -> Iterator[tuple[Datum, ...]]:
        """Yield the arguments of the expression for each row, and count the steps of its evaluation."""
        columns = [batch.columns[variable].datums(self._graph) for variable in self._variables]
        rows = zip(*columns, strict=True) if columns else repeat((), batch.size)
        for start in range(0, batch.size, ROWS_PER_DEADLINE_CHECK):
            self._execution.count(min(ROWS_PER_DEADLINE_CHECK, batch.size - start) * self._traits.steps)
            yield from islice(rows, ROWS_PER_DEADLINE_CHECK)


def kind_mask(execution: QueryExecution, dense_ids: Numbers, kinds: frozenset[str] | None) -> Mask:
    """Return which of these versions have one of the kinds."""
    if kinds is None:
        return np.ones(len(dense_ids), np.bool_)
    return execution.view.scope.columns.are_of_kinds(dense_ids, kinds)
