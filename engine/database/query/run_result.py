"""Run a plan to completion, and return its rows or the refusal that ended it."""

from collections.abc import Callable, Sequence
from typing import Any, TypeVar

from engine.database.query.batch import UNIT, Batch
from engine.database.query.errors import limit_error
from engine.database.query.execution import QueryExecution
from engine.database.query.plan_runner import run_operator
from engine.database.query.result import measure_size, to_result_value
from engine.runtime.refusals import RefusedError
from memql.compiler import nesting_refusal
from memql.errors import Problem, Reason, Refusal
from memql.functions.function import UndefinedResultError
from memql.interpreter import EvaluationError
from memql.ir import Variable
from memql.planner.operators import Operator

T = TypeVar("T")


def collect_rows(
    execution: QueryExecution, operator: Operator, columns: Sequence[Variable], argument: Batch = UNIT
) -> list[tuple[Any, ...]]:
    """Return all rows of a plan as result values. Raises `RefusedError` above the limits `query_rows` and
    `query_result_characters`."""
    rows: list[tuple[Any, ...]] = []
    max_rows, max_size = execution.view.limits.query_rows, execution.view.limits.query_result_characters
    size = 0
    for batch in run_operator(execution, operator, argument):
        values = [batch.columns[variable].datums(execution.graph) for variable in columns]
        if len(rows) + batch.size > max_rows:
            message = f"the result has more than {max_rows:,} rows"
            raise limit_error("query_rows", message, "end the query with LIMIT, and page with SKIP")
        for row in zip(*values, strict=True):
            size += sum(measure_size(value, max_size - size) for value in row)
            if size > max_size:
                message = f"the result has more than {max_size:,} characters and list members"
                hint = "return fewer rows or properties"
                raise limit_error("query_result_characters", message, hint)
            rows.append(tuple(map(to_result_value, row)))
    return rows


def run_or_refuse(work: Callable[[], T]) -> T | Refusal:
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
