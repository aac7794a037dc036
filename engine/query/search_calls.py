"""The stores that a SEARCH reads, as EXPLAIN and PROFILE show them."""

from collections.abc import Mapping

from engine.query.execution import QueryExecution
from memql.explain.store_calls import StoreCall
from memql.planner.operators import Search

_SIGNAL_CALLS: Mapping[str, StoreCall] = {
    "meaning": StoreCall("vectors", "SIMILAR TO compares embeddings"),
    "words": StoreCall("texts", "MATCHES looks up words"),
    "graph": StoreCall("adjacency", "NEAR follows relations from bound items"),
}


def plan_search_calls(execution: QueryExecution, operator: Search) -> list[StoreCall]:
    """Return the calls that the search would make now. `execution.parameters` may lack values."""
    return list(dict.fromkeys(_SIGNAL_CALLS[signal.method] for signal in operator.signals))
