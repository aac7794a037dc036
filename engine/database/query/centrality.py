"""Compute the centrality of the nodes of a read view, with rustworkx.

The graph is undirected and simple: relations between the same two nodes count once, and loops don't count.
"""

from collections.abc import Sequence

import numpy as np

from engine.database.projections.columns.visibility import Numbers
from engine.database.query.batch import Column, Floats
from engine.database.query.errors import limit_error
from engine.database.query.execution import QueryExecution
from engine.database.query.graph_schema import GraphSchema
from memql.functions.function import UndefinedResultError
from memql.interpreter import evaluation_error
from memql.ir import Expression
from memql.planner.operators import ProcedureCall

_VISITS_PER_STEP = 2
"""Nodes and edges visited for one step of a query. rustworkx is five times faster, but holds the GIL: with the
default limit, the whole process waits for up to half a second."""


def compute_centrality(execution: QueryExecution, operator: ProcedureCall) -> dict[str, Column]:
    """Return the columns `node` and `score` of a centrality procedure, highest score first."""
    labels, types, *_ = (*(_evaluate_names(execution, each) for each in operator.arguments), None, None)
    view = execution.view_at(operator.time)
    schema = GraphSchema(execution, view)
    roots = schema.find_nodes(labels)
    execution.hold_rows(len(roots))
    places = np.full(view.scope.count, -1)
    places[roots] = np.arange(len(roots))
    edges: set[tuple[int, int]] = set()
    for rows in schema.scan_relations(types):
        low, high = np.sort([places[view.adjacency.column(end)[rows]] for end in ("source", "target")], axis=0)
        is_edge = (low >= 0) & (low < high)
        execution.hold_rows(int(is_edge.sum()))
        edges.update(zip(low[is_edge].tolist(), high[is_edge].tolist(), strict=True))
        _estimate_steps(execution, operator.name, len(roots), len(edges))  # Refuse before all relations are read.
    execution.count(_estimate_steps(execution, operator.name, len(roots), len(edges)))
    scores = np.array(_compute_scores(operator.name, len(roots), sorted(edges)), np.float64)
    order: Numbers = np.argsort(-scores, kind="stable")
    return {
        "node": execution.nodes(view.scope.visible_versions(roots[order]), operator.time),
        "score": Floats.of(scores[order]),
    }


def _evaluate_names(execution: QueryExecution, argument: Expression) -> list[str] | None:
    value = execution.constant(argument)
    if value is None:
        return None
    if not isinstance(value, list) or not all(isinstance(each, str) for each in value):
        error = UndefinedResultError("Q213", "labels and relation types must be lists of strings, or null for all")
        raise evaluation_error(error, argument.span)
    return [str(each) for each in value]


def _estimate_steps(execution: QueryExecution, name: str, nodes: int, edges: int) -> int:
    """Return the steps of a procedure. Refuse too many in advance, since rustworkx can't be interrupted."""
    traversals = 1 if name == "centrality.degree" else nodes
    steps, maximum = traversals * (nodes + edges) // _VISITS_PER_STEP, execution.view.limits.query_steps
    if steps > maximum:
        message = f"`{name}` of {nodes:,} nodes and their relations takes more than {maximum:,} steps"
        hint = f"select labels and relation types, as in {name}(['Person'], ['KNOWS'])"
        raise limit_error("query_steps", message, hint)
    return steps


def _compute_scores(name: str, nodes: int, edges: Sequence[tuple[int, int]]) -> list[float]:
    if not edges:
        return [0.0] * nodes
    import rustworkx

    graph: rustworkx.PyGraph[int, None] = rustworkx.PyGraph()
    graph.add_nodes_from(range(nodes))
    graph.add_edges_from_no_data(edges)
    # One thread leaves the other cores free, and adds the same floats in the same order each time.
    if name == "centrality.betweenness":
        scores = rustworkx.graph_betweenness_centrality(graph, parallel_threshold=nodes + 1)
    elif name == "centrality.closeness":
        scores = rustworkx.graph_closeness_centrality(graph, parallel_threshold=nodes + 1)
    else:
        scores = rustworkx.graph_degree_centrality(graph)
    return [scores[node] for node in range(nodes)]
