"""The stores that a SEARCH would read, for EXPLAIN. It doesn't run the filters, so it assumes that all items pass."""

from engine.database.query.execution import QueryExecution
from engine.database.search.ranking import Fusion
from engine.database.search.search import SearchSession, SearchSignal
from engine.runtime.refusals import RefusedError
from memql import ir
from memql.explain.store_calls import StoreCall
from memql.ir import visitor
from memql.planner.operators import Search


def plan_search_calls(execution: QueryExecution, operator: Search) -> list[StoreCall]:
    """Return the calls that the search would make now. `execution.parameters` may lack values."""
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
