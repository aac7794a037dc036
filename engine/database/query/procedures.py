"""Compute the rows of the procedures that `memql.functions.procedures` lists."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

import numpy as np

from engine.database.query.algorithms.arguments import Arguments, check_arguments
from engine.database.query.algorithms.centrality import compute_centrality, compute_page_rank
from engine.database.query.algorithms.communities import find_communities, find_components
from engine.database.query.algorithms.paths import find_shortest_path, find_shortest_paths
from engine.database.query.algorithms.subgraph import Subgraph
from engine.database.query.batch import MAX_BATCH_ROWS, Batch, Column, Values
from engine.database.query.execution import QueryExecution
from engine.database.query.graph_schema import GraphSchema, Summary
from memql.catalog.type_summary import describe_element
from memql.functions.procedures import PROCEDURES
from memql.ir.visitor import free_variables
from memql.planner.operators import ProcedureCall
from memql.syntax import ast
from memql.syntax.printer import print_tree
from memql.syntax.quoting import quote_member
from memql.types.graph_values import Datum

Row = dict[str, Datum]

_ALGORITHMS: Mapping[str, Callable[[Subgraph, Arguments], Mapping[str, Column]]] = {
    "path.shortest": find_shortest_path,
    "path.shortestFrom": find_shortest_paths,
    "centrality.degree": compute_centrality,
    "centrality.betweenness": compute_centrality,
    "centrality.closeness": compute_centrality,
    "centrality.pageRank": compute_page_rank,
    "community.components": find_components,
    "community.strongComponents": find_components,
    "community.leiden": find_communities,
}
"""Each returns its columns by name; it may return none if there are no rows."""
_STEPS_PER_CALL = 100
"""What a call for one row takes apart from its algorithm."""


def call_procedure(execution: QueryExecution, operator: ProcedureCall, batches: Iterator[Batch]) -> Iterator[Batch]:
    """Join each row with the rows of the procedure. These are computed once, unless an argument depends on the row."""
    arguments = operator.arguments

    def compute_once() -> Batch:
        return _compute_rows(execution, operator, [execution.constant(each) for each in arguments])

    prepared = [execution.prepare(each) for each in arguments] if any(map(free_variables, arguments)) else []
    for batch in batches:
        if not prepared:
            yield from _join_rows(execution, batch, execution.operator_state(operator, compute_once))
        for row, values in enumerate(zip(*(each.iterate_values(batch) for each in prepared), strict=True)):
            execution.count(_STEPS_PER_CALL)
            yield from _join_rows(execution, batch.take(np.array([row])), _compute_rows(execution, operator, values))


def _join_rows(execution: QueryExecution, batch: Batch, rows: Batch) -> Iterator[Batch]:
    total = batch.size * rows.size
    for start in range(0, total, MAX_BATCH_ROWS):
        outer, inner = np.divmod(np.arange(start, min(start + MAX_BATCH_ROWS, total)), rows.size)
        execution.count(len(outer))
        yield batch.take(outer).with_columns(rows.take(inner).columns)


def _compute_rows(execution: QueryExecution, operator: ProcedureCall, values: Sequence[Datum]) -> Batch:
    if algorithm := _ALGORITHMS.get(operator.name):
        spans = [each.span for each in operator.arguments]
        arguments = check_arguments(PROCEDURES[operator.name.lower()], values, spans)
        # Labels and types are the same for all rows.
        graph = execution.operator_state(operator, lambda: Subgraph(execution, operator, arguments), "graph")
        if not (columns := algorithm(graph, arguments)):
            return Batch(0, {})
        size = len(next(iter(columns.values())))
        return Batch(size, {variable: columns[name] for name, variable in operator.outputs})

    view = execution.view_at(operator.time)
    if view.reads:
        view.reads.note_everything()
    rows = list(_PROCEDURES[operator.name](GraphSchema(execution, view)))
    return Batch(len(rows), {variable: Values([row[name] for row in rows]) for name, variable in operator.outputs})


# The schema


def _describe_schema(schema: GraphSchema) -> Iterator[Row]:
    definitions = {element.pattern: describe_element(element) for element in schema.types.elements}
    for row in _list_patterns(schema):
        yield {**row, "definition": definitions.get(str(row["pattern"]), "")}
    schema.announce_sample()


def _list_patterns(schema: GraphSchema) -> Iterator[Row]:
    """The types have rows even before they have data."""
    nodes = {node.name: Summary() for node in schema.types.nodes}
    relations = {(relation.source, relation.name, relation.target): Summary() for relation in schema.types.relations}
    for label, summary in sorted((nodes | schema.nodes).items()):
        keys = (each.keys for each in schema.catalog.constraints if each.label == label)
        yield _schema_row("node", _node_pattern(label), summary, keys)
    for (source, kind, target), summary in sorted((relations | schema.summarize_relations()).items()):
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
