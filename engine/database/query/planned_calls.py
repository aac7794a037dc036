"""The calls of stores that a plan would make now, for EXPLAIN. PROFILE shows those that the operators record."""

from collections.abc import Iterator

from engine.database.query.execution import QueryExecution
from engine.database.query.graph.store_choice import choose_store
from engine.database.query.operators.scan import plan_scan_calls
from engine.database.search.ranking import Fusion
from engine.database.search.search import SearchSession, SearchSignal
from engine.runtime.refusals import RefusedError
from memql import ir
from memql.explain.store_calls import StoreCall, StoreCalls
from memql.ir import visitor
from memql.planner import operators, traversal
from memql.planner.operators import Operator


def plan_store_calls(execution: QueryExecution, plan: Operator) -> StoreCalls:
    """Return the calls of the operators that choose their stores when they run. No store is called."""
    return dict(_plan_calls(execution, plan))


def _plan_calls(execution: QueryExecution, operator: Operator) -> Iterator[tuple[int, list[StoreCall]]]:
    match operator:
        case operators.GraphMatch():
            choice = choose_store(execution, operator)
            yield id(operator), [choice.call]
            if choice.statement is not None:
                return
        case operators.Scan(ids=None, equals=equals) if equals:
            yield id(operator), plan_scan_calls(execution, operator)
        case operators.Search():
            yield id(operator), _plan_search_calls(execution, operator)
    for _, below in traversal.inputs(operator):
        yield from _plan_calls(execution, below)


def _plan_search_calls(execution: QueryExecution, operator: operators.Search) -> list[StoreCall]:
    """Return the calls that the search would make now if all items passed its filters, which aren't run.
    `execution.parameters` may lack values."""
    scope, kinds = execution.view.scope, operator.variable.type.kinds
    signals = [
        SearchSignal(signal.method, _constant_text(execution, signal.query), properties=signal.properties)
        for signal in operator.signals
    ]
    mask = scope.visible_of_kinds(*kinds) if kinds else scope.visible_mask
    return SearchSession(execution.view).describe(signals, mask, Fusion(operator.fusion.method))


def _constant_text(execution: QueryExecution, operand: ir.Expression) -> str | None:
    """Return the operand of a signal if it is a text that is known before the query runs."""
    if visitor.free_variables(operand):
        return None
    try:
        value = execution.constant(operand)
    except RefusedError:  # The run will report the error.
        return None
    return value if isinstance(value, str) else None
