"""Run plans: each operator lazily draws batches from its sources, until there is a result or a refusal."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import chain
from typing import Any, cast

import numpy as np

from engine.database.projections.columns.end_index import sort_order
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import (
    FIRST_BATCH_ROWS,
    OUTER_ROW_BASE,
    UNIT,
    Batch,
    Column,
    Floats,
    NodeChains,
    NodeLists,
    Nodes,
    RelationChains,
    Relations,
    Values,
    concat_columns,
    dense_ids_of,
    join_in_parts,
    null_column,
)
from engine.database.query.columns.built_in_properties import create_column
from engine.database.query.errors import limit_error
from engine.database.query.execution import QueryExecution
from engine.database.query.operators.aggregation import aggregate
from engine.database.query.operators.expand import expand
from engine.database.query.operators.graph_match import match_pattern
from engine.database.query.operators.requirements import check_requirement, read_across_users, read_all
from engine.database.query.operators.row_operators import distinct, filter_rows, order, page, project, union, unwind
from engine.database.query.operators.scan import scan
from engine.database.query.operators.search import search_rows
from engine.database.query.paths.detours import find_detours
from engine.database.query.paths.path_search import find_paths
from engine.database.query.paths.path_selection import choose_paths, filter_acyclic
from engine.database.query.paths.path_values import trace_paths
from engine.database.query.paths.quantified_groups import repeat_group
from engine.database.query.paths.visibility_check import filter_visible_matches
from engine.database.query.procedures import call_procedure
from engine.database.query.result import measure_size, to_result_value
from engine.runtime.refusals import RefusedError
from memql.compiler import nesting_refusal
from memql.errors import Problem, Reason, Refusal
from memql.functions.function import UndefinedResultError
from memql.interpreter import EvaluationError
from memql.ir import Variable
from memql.optimizer.filter_pushdown import cannot_fail
from memql.planner import operators, traversal
from memql.planner.operators import Operator
from memql.types.expression_types import INTEGER
from memql.types.graph_values import Datum

MIN_SHARED_COUNT_ROWS = 256
"""Rows from which a subquery keeps its count for each node."""
_HELD_COPIES = 2
"""The rows of a subplan are in memory as its batches, and again when these are joined."""


def collect_rows(
    execution: QueryExecution, operator: Operator, columns: Sequence[Variable], argument: Batch = UNIT,
    selected_rows: range | None = None,
) -> list[tuple[Any, ...]]:  # fmt: skip
    """Return the rows of a plan as result values, all or the selected ones. Raises `RefusedError` above the limits
    `query_rows` and `query_result_characters`."""
    rows: list[tuple[Any, ...]] = []
    max_rows, max_size = execution.view.limits.query_rows, execution.view.limits.query_result_characters
    size = 0
    if selected_rows is not None and selected_rows.start and isinstance(operator, operators.Project):
        # Else each page would compute the columns of all rows before it.
        inputs = _select_rows(run_operator(execution, operator.source, argument), selected_rows)
        batches = project(execution, operator, inputs)
    else:
        batches = run_operator(execution, operator, argument)
        batches = batches if selected_rows is None else _select_rows(batches, selected_rows)

    for batch in batches:
        values = [batch.columns[variable].datums(execution.graph) for variable in columns]
        if len(rows) + batch.size > max_rows:
            message = f"the result has more than {max_rows:,} rows"
            hint = "end the query with LIMIT, and page with SKIP; or call `query_all` of the Python client"
            raise limit_error("query_rows", message, hint)
        for row in zip(*values, strict=True):
            size += sum(measure_size(value, max_size - size) for value in row)
            if size > max_size:
                message = f"the result has more than {max_size:,} characters and list members"
                hint = "return fewer rows or properties"
                raise limit_error("query_result_characters", message, hint)
            rows.append(tuple(map(to_result_value, row)))
    return rows


def _select_rows(batches: Iterator[Batch], rows: range) -> Iterator[Batch]:
    offset = 0
    for batch in batches:
        if rows.start < offset + batch.size:
            yield batch.take(np.arange(max(rows.start - offset, 0), min(rows.stop - offset, batch.size)))
        if (offset := offset + batch.size) >= rows.stop:
            return


def run_or_refuse[T](work: Callable[[], T]) -> T | Refusal:
    """Return the result of `work`, or its refusal where the query is aborted or an expression fails."""
    try:
        return work()
    except RefusedError as error:
        return error.refusal
    except EvaluationError as error:
        return Refusal(Reason.INVALID, (error.problem,))
    except UndefinedResultError as error:
        return Refusal(Reason.INVALID, (Problem(error.code, error.message, "", error.hint),))
    except RecursionError:
        return nesting_refusal()


def run_operator(execution: QueryExecution, operator: Operator, argument: Batch = UNIT) -> Iterator[Batch]:
    """Return the rows of a plan as batches, none of them empty. `argument` holds the rows of the outer plan, or those
    of the last operator that writes, which has run before."""
    if isinstance(operator, operators.Update):
        return iter((argument,) if argument.size else ())
    result = filter(lambda batch: batch.size, _dispatch(execution, operator, argument))
    batches = result if execution.monotonic is None else execution.profile(operator, result)
    return read_all(execution, batches) if isinstance(operator, operators.BARRIERS) else batches


def _dispatch(execution: QueryExecution, operator: Operator, argument: Batch) -> Iterator[Batch]:
    if isinstance(operator, operators.Argument | operators.Write):
        return iter((argument,))
    sources = [
        run_operator(execution, source, argument)
        for name, source in traversal.inputs(operator)
        if name in ("source", "parts")
    ]
    if isinstance(operator, _COPYING) and (variables := execution.required_variables.get(id(operator))) is not None:
        sources = [(batch.select(variables) for batch in source) for source in sources]
    if execution.observe and isinstance(operator, operators.Project | operators.Aggregate | operators.Unwind):
        sources = [_observe_batches(execution, operator, source) for source in sources]
    match operator:
        case operators.Unit():
            return iter((UNIT,))
        case operators.TimeScope() | operators.Eager():
            return sources[0]
        case operators.Require():
            return check_requirement(execution, operator, sources[0], argument)
        case operators.Repeat():
            return repeat_group(execution, operator, sources[0], lambda rows: _run_subplan(execution, operator, rows))
        case operators.PathSelection():
            return choose_paths(execution, operator, sources[0], lambda rows: _run_subplan(execution, operator, rows))
        case operators.Detour():
            test_paths = partial(_run_subplan, execution, operator)
            return find_detours(execution, operator, sources[0], test_paths, partial(run_operator, execution))
        case operators.Union():
            return union(execution, operator, sources)
        case operators.Search(candidates=candidate_plan, row_filter=row_filter_plan):
            candidates = run_operator(execution, candidate_plan) if candidate_plan else None
            row_filter = partial(run_operator, execution, row_filter_plan) if row_filter_plan else None
            return search_rows(execution, operator, sources[0], candidates, row_filter)
    return _TRANSFORMS[type(operator)](execution, operator, sources[0])


def _observe_batches(execution: QueryExecution, operator: Operator, batches: Iterator[Batch]) -> Iterator[Batch]:
    assert execution.observe
    for batch in batches:
        execution.observe(execution.graph, traversal.expressions(operator), batch)
        yield batch


_COPYING = (
    operators.Scan,
    operators.Expand,
    operators.Repeat,
    operators.PathSelection,
    operators.PathSearch,
    operators.Unwind,
    operators.ProcedureCall,
    operators.Search,
    operators.Apply,
    operators.Order,
    operators.Filter,
    operators.Aggregate,
    *operators.BARRIERS,
)
"""Operators that copy the rows of their source. Columns that are not needed any more are dropped before the copy."""
_ROW_COMBINING = (operators.Aggregate, operators.Distinct, operators.Order, operators.Page, operators.Union)
"""Operators that combine different rows."""
_SubplanOperator = (
    operators.OptionalMatch | operators.Apply | operators.SubqueryApply | operators.Repeat | operators.PathSelection
    | operators.Detour
)  # fmt: skip


def _combines_rows(operator: Operator) -> bool:
    """Return whether a subplan must be run separately for each outer row."""
    match operator:
        case operators.Project(keeps_input=False) | operators.Search(ranks_rows=True):
            return True
    sources = (source for name, source in traversal.inputs(operator) if name in ("source", "parts"))
    return isinstance(operator, _ROW_COMBINING) or any(map(_combines_rows, sources))


def _run_subplan(execution: QueryExecution, operator: _SubplanOperator, batch: Batch) -> tuple[list[Batch], Numbers]:
    """Run the subplan for the rows of a batch.

    Returns its batches, and for each of their rows the outer row it belongs to.
    """
    batches = []
    numbers = [np.empty(0, np.int64)]
    row_count = 0
    for part, outer_rows in _stream_subplan(execution, operator, batch):
        row_count += part.size
        execution.check_array_size(_HELD_COPIES * row_count)
        batches.append(part)
        numbers.append(outer_rows)
    return batches, np.concatenate(numbers)


def _stream_subplan(
    execution: QueryExecution, operator: _SubplanOperator, batch: Batch
) -> Iterator[tuple[Batch, Numbers]]:
    """Like `_run_subplan`, batch by batch."""
    if _combines_rows(operator.inner):
        yield from _run_subplan_per_row(execution, operator, batch)
        return
    depth = sum(1 for variable in batch.columns if variable.number < OUTER_ROW_BASE)
    row = Variable(OUTER_ROW_BASE - 1 - depth, "row", INTEGER)
    tagged = batch.with_columns({row: Floats.of(np.arange(batch.size))})
    for part in run_operator(execution, operator.inner, tagged):
        yield part, cast(Floats, part.columns[row]).numbers.astype(np.int64)


def _run_subplan_per_row(
    execution: QueryExecution, operator: _SubplanOperator, batch: Batch
) -> Iterator[tuple[Batch, Numbers]]:
    first_row_suffices = isinstance(operator, operators.SubqueryApply) and operator.operation == "exists"
    for row in range(batch.size):
        execution.count(1)
        for part in run_operator(execution, operator.inner, batch.take(np.array([row]))):
            execution.hold_rows(part.size)
            yield part, np.full(part.size, row, np.int64)
            if first_row_suffices:
                break


def _list_columns(batches: Sequence[Batch], variable: Variable) -> list[Column]:
    """Return the columns of a subplan's variable. Each run collects its own lists, so these become values: otherwise
    UNWIND would return another kind of column from one batch to the next."""
    columns = (batch.columns[variable] for batch in batches)
    return [Values(column.as_list()) if isinstance(column, NodeLists) else column for column in columns]


def _apply(execution: QueryExecution, operator: operators.Apply, source: Iterator[Batch]) -> Iterator[Batch]:
    for batch in source:
        subplan_batches, numbers = _run_subplan(execution, operator, batch)
        if len(numbers):
            columns = {
                variable: concat_columns(_list_columns(subplan_batches, variable)) for variable in operator.variables
            }
            result = batch.take(numbers).with_columns(columns)
            execution.count_batch(result)
            yield result


def _left_apply(
    execution: QueryExecution, operator: operators.OptionalMatch, source: Iterator[Batch]
) -> Iterator[Batch]:
    """Join each row with its rows of the subplan, in the order of the source. Rows without any get nulls."""

    def join(batch: Batch) -> tuple[Batch, int]:
        subplan_batches, numbers = _run_subplan(execution, operator, batch)
        missing = np.flatnonzero(np.bincount(numbers, minlength=batch.size) == 0)
        outer_rows = np.concatenate([numbers, missing])
        order_ = np.argsort(outer_rows, kind="stable")

        columns: dict[Variable, Column] = {}
        for variable in operator.variables:
            parts = _list_columns(subplan_batches, variable)
            if len(missing):
                parts.append(null_column(parts[0] if parts else _empty_column(variable), len(missing)))
            columns[variable] = concat_columns(parts).take(order_)
        result = batch.take(outer_rows[order_]).with_columns(columns)
        execution.count_batch(result)
        return result, result.size

    for batch in source:
        yield from join_in_parts(batch, 8 * FIRST_BATCH_ROWS, join)


def _semi_join(execution: QueryExecution, operator: operators.SemiJoin, batches: Iterator[Batch]) -> Iterator[Batch]:
    """Keep the rows whose node occurs in a pattern, which is matched once for the whole query."""

    def find_nodes() -> Mask:
        is_match = np.zeros(execution.view.scope.count, np.bool_)
        for match in run_operator(execution, operator.matches):
            is_match[dense_ids_of(match.columns[operator.node])] = True
        is_match[0] = False
        return is_match

    for batch in batches:
        is_match = execution.operator_state(operator, find_nodes)
        yield batch.filter(is_match[dense_ids_of(batch.columns[operator.node])] != operator.is_negated)


def _empty_column(variable: Variable) -> Column:
    """Return an empty column of the kind that the variable would have."""
    match variable.type.name:
        case "node":
            return Nodes(np.empty(0, np.int64))
        case "relation":
            return Relations(np.empty(0, np.int64))
        case "list" if variable.type.member is not None:
            columns: dict[str, Column] = {"node": NodeChains([]), "relation": RelationChains([])}
            return columns.get(variable.type.member.name, Values([]))
    return Values([])


def _evaluate_subquery(
    execution: QueryExecution, operator: operators.SubqueryApply, source: Iterator[Batch]
) -> Iterator[Batch]:
    for batch in source:
        if operator.is_across_users:
            with read_across_users(execution, operator) as wide_execution:
                column = create_column(_count_rows(wide_execution, operator, batch) > 0)
        elif operator.column is None:
            counts = _count_matches(execution, operator, batch)
            column = create_column(counts > 0 if operator.operation == "exists" else counts)
        else:
            subplan_batches, numbers = _run_subplan(execution, operator, batch)
            execution.hold_rows(len(numbers))
            lists: list[list[Datum]] = [[] for _ in range(batch.size)]
            columns = (part.columns[operator.column].datums(execution.graph) for part in subplan_batches)
            for row, value in zip(numbers.tolist(), chain.from_iterable(columns), strict=True):
                lists[row].append(value)
            column = Values(list(lists))
        yield batch.with_columns({operator.variable: column})


def _count_matches(execution: QueryExecution, operator: operators.SubqueryApply, batch: Batch) -> Numbers:
    """Return the number of the subplan's rows for each row. A pattern from one node is matched once for each node."""
    variable = _find_only_start(operator.inner) if batch.size >= MIN_SHARED_COUNT_ROWS else None
    if variable is None or not execution.graph.is_read_only or not isinstance(nodes := batch.columns[variable], Nodes):
        return _count_rows(execution, operator, batch)

    # One more than each node's count, so that only the pages of counted nodes take memory.
    table = execution.operator_state(operator, lambda: np.zeros(execution.view.scope.columns.count, np.int64))
    new_rows = np.flatnonzero(table.take(nodes.numbers) == 0)
    if len(new_rows):
        new_rows = new_rows[sort_order(nodes.numbers[new_rows])]
        new_rows = new_rows[np.diff(nodes.numbers[new_rows], prepend=-1) > 0]
        new_batch = batch.select(frozenset({variable})).take(new_rows)
        table[nodes.numbers[new_rows]] = 1 + _count_rows(execution, operator, new_batch)
    counts: Numbers = table.take(nodes.numbers) - 1
    return counts


def _find_only_start(subplan: Operator) -> Variable | None:
    """Return the variable on which alone the matches of a pattern depend, if there is one."""
    start, *parts = operators.pattern_parts(subplan)
    if not isinstance(start, operators.Argument) or len(start.variables) != 1:
        return None
    conditions = chain.from_iterable(map(traversal.expressions, parts))
    return start.variables[0] if all(map(cannot_fail, conditions)) else None  # That also excludes random numbers.


def _count_rows(execution: QueryExecution, operator: operators.SubqueryApply, batch: Batch) -> Numbers:
    counts = np.zeros(batch.size, np.int64)
    for _, outer_rows in _stream_subplan(execution, operator, batch):
        np.add.at(counts, outer_rows, 1)
    return counts


_TRANSFORMS: Mapping[type, Callable[[QueryExecution, Any, Iterator[Batch]], Iterator[Batch]]] = {
    operators.Scan: scan,
    operators.Expand: expand,
    operators.PathSearch: find_paths,
    operators.VisibilityCheck: filter_visible_matches,
    operators.AcyclicFilter: filter_acyclic,
    operators.GraphMatch: match_pattern,
    operators.PathConstruction: trace_paths,
    operators.Filter: filter_rows,
    operators.Project: project,
    operators.Unwind: unwind,
    operators.ProcedureCall: call_procedure,
    operators.Page: page,
    operators.Order: order,
    operators.Distinct: distinct,
    operators.Aggregate: aggregate,
    operators.Apply: _apply,
    operators.OptionalMatch: _left_apply,
    operators.SubqueryApply: _evaluate_subquery,
    operators.SemiJoin: _semi_join,
}
"""The operators that need nothing but the rows of their source."""
