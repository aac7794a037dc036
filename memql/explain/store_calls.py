"""What an operator asks of a store, as EXPLAIN and PROFILE show it."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from memql.optimizer.graph_engine import find_obstacle
from memql.planner import operators
from memql.planner.operators import Operator

type StoreName = Literal["index", "columns", "adjacency", "graph", "vectors", "texts"]


@dataclass(frozen=True, slots=True)
class StoreCall:
    """One use of a store: why that store is used, and the subquery as it gets it. What is in memory gets none."""

    store: StoreName
    reason: str = ""
    query: str = ""


type StoreCalls = Mapping[int, Sequence[StoreCall]]
"""The calls of operators, by their `id()`."""


def fixed_store_calls(operator: Operator) -> tuple[StoreCall, ...]:
    """Return the calls of an operator that reads the same store whenever it runs; none for any other."""
    match operator:
        case operators.Scan(ids=ids) if ids is not None:
            return (StoreCall("index"),)
        case operators.Scan(equals=()):
            return (StoreCall("columns"),)
        case operators.Expand():
            return (StoreCall("adjacency", find_obstacle(operator)),)
        case operators.PathSearch() | operators.Detour():
            return (StoreCall("adjacency", "shortest paths are searched in memory"),)
    return ()
