"""Compute the rows of the procedures that `memql.functions.procedures` lists."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TypeAlias

import numpy as np

from engine.database.projections.columns.visibility import Numbers
from engine.database.query.batch import MAX_BATCH_ROWS, Batch, Column, Floats, Values
from engine.database.query.errors import limit_error
from engine.database.query.execution import QueryExecution
from engine.database.query.graph_schema import GraphSchema, Summary
from memql.functions.function import UndefinedResultError
from memql.interpreter import evaluation_error
from memql.ir import Expression
from memql.planner.operators import ProcedureCall
from memql.syntax import ast
from memql.syntax.printer import print_tree
from memql.syntax.quoting import quote_member
from memql.types.graph_values import Datum

Row: TypeAlias = dict[str, Datum]

_VISITS_PER_STEP = 2
"""Nodes and edges visited for one step of a query. rustworkx is five times faster, but holds the GIL: with the
default limit, the whole process waits for up to half a second."""


def call_procedure(execution: QueryExecution, operator: ProcedureCall, batches: Iterator[Batch]) -> Iterator[Batch]:
    """Join each row with the rows of the procedure, which are computed once for the query."""

    for batch in batches:
        rows = execution.operator_state(operator, lambda: _compute_rows(execution, operator))
        total = batch.size * rows.size
        for start in range(0, total, MAX_BATCH_ROWS):
            outer, inner = np.divmod(np.arange(start, min(start + MAX_BATCH_ROWS, total)), rows.size)
            execution.count(len(outer))
            yield batch.take(outer).with_columns(rows.take(inner).columns)


def _compute_rows(execution: QueryExecution, operator: ProcedureCall) -> Batch:
    if operator.name.startswith("centrality."):
        columns = _compute_centrality(execution, operator)
        return Batch(len(columns["node"]), {variable: columns[name] for name, variable in operator.outputs})
    rows = list(_PROCEDURES[operator.name](GraphSchema(execution, execution.view_at(operator.time))))
    return Batch(len(rows), {variable: Values([row[name] for row in rows]) for name, variable in operator.outputs})


# The schema


def _describe_schema(schema: GraphSchema) -> Iterator[Row]:
    for label, summary in sorted(schema.nodes.items()):
        keys = (each.keys for each in schema.catalog.constraints if each.label == label)
        yield _schema_row("node", _node_pattern(label), summary, keys)
    for (source, kind, target), summary in sorted(schema.summarize_relations().items()):
        pattern = f"{_node_pattern(source)}-[:{quote_member(kind)}]->{_node_pattern(target)}"
        yield _schema_row("relation", pattern, summary, ())


def _node_pattern(label: str) -> str:
    return f"(:{quote_member(label)})" if label else "()"


def _schema_row(type_name: str, pattern: str, summary: Summary, unique_keys: Iterable[tuple[str, ...]]) -> Row:
    properties: dict[str, Datum] = {}
    for name, value_type in sorted(summary.properties):
        properties[name] = f"{properties[name]} | {value_type}" if name in properties else value_type
    unique: list[Datum] = [list(keys) for keys in unique_keys]
    return {"type": type_name, "pattern": pattern, "count": summary.count, "properties": properties, "unique": unique}


def _list_property_keys(schema: GraphSchema) -> Iterator[Row]:
    summaries = (*schema.nodes.values(), *schema.summarize_relations().values())
    return _list_names("propertyKey", {name for summary in summaries for name, _ in summary.properties})


def _list_names(column: str, names: Iterable[str]) -> Iterator[Row]:
    return ({column: name} for name in sorted(names) if name)


def _list_indexes(schema: GraphSchema, *, is_constraint: bool) -> Iterator[Row]:
    for index in sorted(schema.catalog.indexes, key=lambda each: each.name):
        if index.is_constraint == is_constraint:
            yield {
                "name": index.name,
                "type": "UNIQUENESS" if is_constraint else index.type.upper(),
                "entityType": "NODE",
                "labelsOrTypes": [index.label],
                "properties": list(index.keys),
                "createStatement": print_tree(ast.CreateIndex(index.type, index.label, index.keys, index.name)),
            }


_PROCEDURES: Mapping[str, Callable[[GraphSchema], Iterable[Row]]] = {
    "db.schema": _describe_schema,
    "db.labels": lambda schema: _list_names("label", schema.nodes),
    "db.relationshipTypes": lambda schema: _list_names("relationshipType", schema.find_relation_types()),
    "db.propertyKeys": _list_property_keys,
    "db.constraints": lambda schema: _list_indexes(schema, is_constraint=True),
    "db.indexes": lambda schema: _list_indexes(schema, is_constraint=False),
    "db.awaitIndexes": lambda schema: [{}],
}


# Centrality


def _compute_centrality(execution: QueryExecution, operator: ProcedureCall) -> dict[str, Column]:
    """Return the columns `node` and `score` of a centrality procedure, highest score first.

    The graph is undirected and simple: relations between the same two nodes count once, and loops don't count.
    """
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
