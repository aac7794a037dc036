"""The calls of stores that a plan would make now, for EXPLAIN. PROFILE shows those that the operators record."""

from collections.abc import Iterator

from engine.database.query.execution import QueryExecution
from engine.database.query.graph.store_choice import choose_store
from engine.database.query.operators.scan import plan_scan_calls
from engine.database.query.search_calls import plan_search_calls
from memql.explain.store_calls import StoreCall, StoreCalls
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
            yield id(operator), plan_search_calls(execution, operator)
    for _, below in traversal.inputs(operator):
        yield from _plan_calls(execution, below)
