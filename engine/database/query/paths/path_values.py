"""Build the values of path variables from the nodes and relations of their patterns."""

from collections.abc import Iterator, Sequence
from functools import partial

import numpy as np

from engine.database.query.batch import Batch, Indexes, Paths, RelationChains, Relations, Values
from engine.database.query.execution import QueryExecution
from memql.ir import BoundPath
from memql.planner.operators import PathConstruction
from memql.types.graph_values import Datum, Node, Path, Relation


def trace_paths(execution: QueryExecution, operator: PathConstruction, batches: Iterator[Batch]) -> Iterator[Batch]:
    """Add the paths to the rows. Their items are read only if more than their length is needed."""
    path = operator.path
    build = partial(_build_paths, execution, path)
    for batch in batches:
        parts = Batch(batch.size, {variable: batch.columns[variable] for variable in (*path.nodes, *path.relations)})
        lengths = _measure_paths(path, parts) if execution.graph.is_read_only else None
        column = Values(build(parts)) if lengths is None else Paths(parts, lengths, build)
        yield batch.with_columns({path.variable: column})


def _measure_paths(path: BoundPath, parts: Batch) -> Indexes | None:
    """Return the length of each path; None if one is null, or has to be built for that."""
    if not all(column.not_null().all() for column in parts.columns.values()):
        return None
    lengths = np.zeros(parts.size, np.int64)
    for variable in path.relations:
        match parts.columns[variable]:
            case Relations():
                lengths += 1
            case RelationChains(chains=chains):
                lengths += [len(chain or ()) for chain in chains]
            case _:
                return None
    return lengths


def _build_paths(execution: QueryExecution, path: BoundPath, parts: Batch) -> list[Datum]:
    nodes = [parts.columns[variable].datums(execution.graph) for variable in path.nodes]
    relations = [parts.columns[variable].datums(execution.graph) for variable in path.relations]
    paths = []
    for row in range(parts.size):
        execution.count(1)
        paths.append(_build_path(execution, [column[row] for column in nodes], [column[row] for column in relations]))
    return paths


def _build_path(
    execution: QueryExecution, nodes: Sequence[Node | None], relations: Sequence[Relation | list[Relation] | None]
) -> Path | None:
    path_relations: list[Relation] = []
    path_nodes: list[Node] = []
    for position, value in enumerate(relations):
        node = nodes[position]
        if value is None or node is None:
            return None
        path_nodes.append(node)
        chain = value if isinstance(value, list) else [value]
        for relation in chain[:-1]:
            node = _other_end(execution, relation, node)
            path_nodes.append(node)
        path_relations += chain
        if not chain:
            path_nodes.pop()
    last = nodes[-1]
    return None if last is None else Path((*path_nodes, last), tuple(path_relations))


def _other_end(execution: QueryExecution, relation: Relation, node: Node) -> Node:
    """Return the node at the other end of the relation."""
    source, target = execution.graph.endpoints(relation)
    end = target if source == node else source
    assert end is not None, "the ends of a followed relation are visible"
    return end
