"""Compare nodes by their numbers, without reading them."""

from engine.database.projections.columns.visibility import Mask
from engine.database.query.batch import Batch, Nodes
from engine.database.query.columns.stream_conditions import stream_argument, streams_of
from engine.database.query.lazy_values import LazyGraph
from memql import ir
from memql.ir import Expression


def identity_mask(expression: Expression, graph: LazyGraph, batch: Batch) -> Mask | None:
    """Compare two nodes by identity, without reading them. Returns None for any other expression."""
    if not isinstance(expression, ir.Comparison) or expression.operator not in ("=", "<>"):
        return None
    left, right = (_node_column(operand, graph, batch) for operand in (expression.left, expression.right))
    if (
        left is None
        or right is None
        or isinstance(expression.left, ir.Property) != isinstance(expression.right, ir.Property)
    ):
        return None
    roots = graph.view.scope.columns.column("root")
    equal: Mask = roots[left.numbers] == roots[right.numbers]
    present = (left.numbers > 0) & (right.numbers > 0)
    return (equal if expression.operator == "=" else ~equal) & present


def _node_column(expression: Expression, graph: LazyGraph, batch: Batch) -> Nodes | None:
    """Return the column of a node, for the expressions `n`, `n.id` and `n.stream`."""
    if variable := stream_argument(expression):
        column = batch.columns.get(variable)
        return streams_of(graph, column) if isinstance(column, Nodes) else None
    match expression:
        case ir.Local(variable=variable) | ir.Property(operand=ir.Local(variable=variable), name="id"):
            column = batch.columns.get(variable)
            return column if isinstance(column, Nodes) else None
    return None
