"""The estimated importance of an item, and its reasons."""

import math

from memql.functions.function import Function
from memql.functions.graphs import require_node
from memql.types.expression_types import STRING, list_of
from memql.types.graph_values import Datum, GraphAccess


def _estimate(graph: GraphAccess, value: Datum) -> float:
    """Combine the weights as independent probabilities: each reason adds less than the one before."""
    reasons = graph.importance_reasons(require_node("estimated_importance", value))
    return round(1.0 - math.prod(1 - weight for _, weight in reasons), 4)


def _explain(graph: GraphAccess, value: Datum) -> list[str]:
    reasons = graph.importance_reasons(require_node("importance_reasons", value))
    return [f"{reason} ({weight:g})" for reason, weight in reasons]


FUNCTIONS = (
    Function("estimated_importance", ("node",), "float", "its `importance`, or else an estimate from 0 to 1",
             _estimate, needs_graph=True, example="estimated_importance(m)"),
    Function("importance_reasons", ("node",), lambda types: list_of(STRING),
             "the reasons for that estimate, with their weights",
             _explain, needs_graph=True, example="importance_reasons(m)"),
)  # fmt: skip
