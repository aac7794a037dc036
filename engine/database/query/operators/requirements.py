"""REQUIRE: test all rows, and refuse the statement with its author's message."""

from collections.abc import Iterator
from contextlib import contextmanager

import numpy as np

from engine.database.query.batch import Batch, Column, Values
from engine.database.query.execution import QueryExecution
from engine.database.read.draft_view import widen_view
from engine.database.write.decide.access import ACCESS_DENIED
from engine.database.write.decide.placement import SPANS_PARTITIONS
from engine.runtime.refusals import RefusedError
from memql.errors import REQUIREMENT_FAILED, Problem, Reason, Refusal, forbidden, invalid
from memql.functions.function import UndefinedResultError
from memql.interpreter import EvaluationError
from memql.ir import Variable, visitor
from memql.planner.operators import Require, SubqueryApply

MAX_MESSAGE_CHARACTERS = 1_000
"""Length at which a message is cut. It may quote a stored text, and goes into logs and prompts."""
FALSE_CONDITION = "a condition of the statement is not met"
NO_ROW = "nothing matches what the statement requires"
"""These two replace a message that is null, empty or no string."""


def check_requirement(
    execution: QueryExecution, operator: Require, batches: Iterator[Batch], outer_row: Batch
) -> Iterator[Batch]:
    """Yield the batches unchanged, or raise `RefusedError`. `outer_row` is the row for which a subquery runs."""
    condition = execution.prepare(operator.condition)
    has_row = False
    for batch in batches:
        failed_rows = np.flatnonzero(~condition.mask(batch))
        if len(failed_rows):
            raise _refuse(execution, operator, batch.take(failed_rows[:1]), FALSE_CONDITION)
        has_row = True
        yield batch

    if operator.needs_row and not has_row:
        columns: dict[Variable, Column] = {each: Values([None]) for each in visitor.free_variables(operator.message)}
        columns |= {each: outer_row.columns[each] for each in operator.outer_variables if each in outer_row.columns}
        raise _refuse(execution, operator, Batch(1, columns), NO_ROW)


def _refuse(execution: QueryExecution, operator: Require, row: Batch, default_message: str) -> RefusedError:
    if execution.observe:
        execution.observe(execution.graph, [operator.message], row)
    (value,) = execution.prepare(operator.message).datums(row)
    message = value if isinstance(value, str) and value.strip() else default_message
    if len(message) > MAX_MESSAGE_CHARACTERS:
        message = message[: MAX_MESSAGE_CHARACTERS - 1] + "…"

    span = operator.span
    problem = Problem(REQUIREMENT_FAILED, message, f"line {span.line}, column {span.column}", span=span)
    return RefusedError(Refusal(Reason.CONFLICT, (problem,)))


@contextmanager
def read_across_users(execution: QueryExecution, operator: SubqueryApply) -> Iterator[QueryExecution]:
    """Provide an execution that sees the typed nodes of all users. Its notices are dropped and its errors replaced,
    since they may quote values that the caller can't read."""
    view = execution.view
    if view.catalog.partitions:
        message = "this tenant has partitions, so no condition can be checked ACROSS USERS"
        raise RefusedError(invalid(SPANS_PARTITIONS, message, "", "keep what users compete for in shared nodes"))
    if view.scope.principal.admin:
        yield execution
        return
    if not view.scope.principal.writes_as_staff:
        message = "only a mutation with `writeAs: STAFF`, or an administrator, may check a condition ACROSS USERS"
        raise RefusedError(forbidden(ACCESS_DENIED, message, "", "leave it out to check the nodes that you see"))

    wide_execution = execution.operator_state(operator, lambda: _widen(execution))
    try:
        yield wide_execution
    except (EvaluationError, UndefinedResultError, RefusedError) as error:
        if isinstance(error, RefusedError) and error.refusal.reason is not Reason.INVALID:
            raise
        message = "a condition ACROSS USERS can't be evaluated"
        raise RefusedError(invalid("Q213", message, "", "an administrator who runs it gets the reason")) from None


def _widen(execution: QueryExecution) -> QueryExecution:
    if execution.view.reads:
        execution.view.reads.is_across_users = True
    graph = execution.graph.map_views(widen_view)
    return QueryExecution(
        graph.view,
        graph,
        execution.parameters,
        required_variables=execution.required_variables,
        analysis_cache=execution.analysis_cache,
        statistics=execution.statistics,
    )


def read_all(execution: QueryExecution, batches: Iterator[Batch]) -> Iterator[Batch]:
    """Read the batches of a barrier now, since the operators above may stop early or never ask for one."""
    held_batches = []
    held_rows = held_characters = 0
    for batch in batches:
        rows_before = execution.rows_held
        execution.hold_columns(list(batch.columns.values()), batch.size)
        held_rows += execution.rows_held - rows_before
        held_characters += execution.hold_values(batch.columns.values())
        held_batches.append(batch)

    # The next operator that holds them counts them again, and successive barriers hold the same batches.
    execution.rows_held -= held_rows
    execution.characters_held -= held_characters
    return iter(held_batches)
