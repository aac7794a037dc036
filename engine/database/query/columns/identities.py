"""Compare nodes and find their streams by their numbers, without reading them. A condition on the streams of items is
evaluated once for each stream, instead of once for each event."""

import numpy as np

from engine.database.projections.columns.version_columns import Mask
from engine.database.query.batch import Batch, Nodes
from engine.database.query.lazy_values import LazyGraph
from memql import ir
from memql.ir import Expression, Variable, visitor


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


def streams_of(graph: LazyGraph, nodes: Nodes) -> Nodes:
    """Return the streams of events, and of memories that quote one; null for other items."""
    view = graph.views[nodes.time]
    roots = view.scope.columns.column("stream")[nodes.numbers].astype(np.int64)
    if view.reads:
        view.reads.note_items(roots)
    return Nodes(view.scope.last_known_versions(roots), nodes.time)


def stream_argument(expression: Expression) -> Variable | None:
    """Return the variable `x` of an expression `x.stream`, else None."""
    match expression:
        case ir.Call(function="stream", arguments=(ir.Local(variable=variable),)):
            return variable
    return None


def as_stream_condition(condition: Expression) -> Expression | None:
    """Return a condition on the stream of a variable as one on the variable itself, which then stands for the stream:
    for `e.stream.name = 'tea'` it is `e.name = 'tea'`. Return None if the condition uses anything else."""
    parts = list(visitor.subexpressions(condition))
    variables = {variable for part in parts if (variable := stream_argument(part))}
    stream_count = sum(stream_argument(part) is not None for part in parts)
    if len(variables) != 1 or stream_count < sum(isinstance(part, ir.Local) for part in parts):
        return None

    def replace_stream(part: Expression) -> Expression | None:
        variable = stream_argument(part)
        return None if variable is None else ir.local(Variable(variable.number, variable.name, part.type))

    return visitor.rewrite_expression(condition, replace_stream)
