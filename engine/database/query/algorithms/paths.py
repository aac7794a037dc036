"""The cheapest paths from a node, by Dijkstra's algorithm."""

from itertools import islice

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.algorithms.arguments import Arguments
from engine.database.query.algorithms.subgraph import VISITS_PER_STEP, Edges, Subgraph
from engine.database.query.batch import Column, Floats, Values
from memql.types.graph_values import Path


class PathTree:
    """The cheapest paths from one node to all that it reaches. Of equally cheap ones it has that with the fewest
    relations."""

    def __init__(self, edges: Edges, source: int) -> None:
        import rustworkx

        self.edges, self.source = edges, source
        # The function of rustworkx for paths copies one for each node: gigabytes for a long chain.
        lengths = rustworkx.digraph_dijkstra_shortest_path_lengths(edges.directed, source, float)
        self.costs = costs = np.full(edges.node_count, np.inf)
        costs[list(lengths.keys())], costs[source] = list(lengths.values()), 0
        is_cheapest = costs[edges.sources] + edges.weights == costs[edges.targets]
        cheapest = np.flatnonzero(is_cheapest & np.isfinite(costs[edges.sources]))
        starts = np.searchsorted(edges.sources[cheapest], np.arange(edges.node_count + 1)).tolist()
        steps = list(zip(edges.targets[cheapest].tolist(), edges.rows[cheapest].tolist(), strict=True))
        self._previous: dict[int, tuple[int, int]] = {source: (source, 0)}
        queue = [source]
        for node in queue:
            for target, row in steps[starts[node] : starts[node + 1]]:
                if target not in self._previous:
                    self._previous[target] = node, row
                    queue.append(target)

    def trace(self, target: int) -> tuple[list[int], list[int]]:
        """Return the nodes of the path to a node that is reached, and the rows of its relations."""
        nodes, rows = [target], []
        while nodes[-1] != self.source:
            node, row = self._previous[nodes[-1]]
            nodes.append(node)
            rows.append(row)
        return nodes[::-1], rows[::-1]


def find_shortest_path(graph: Subgraph, arguments: Arguments) -> dict[str, Column]:
    """Return the columns of `path.shortest`: one row, or none."""
    target = graph.find_number(arguments.target)
    if target is None or (tree := _find_tree(graph, arguments)) is None or np.isinf(tree.costs[target]):
        return {}
    return _list_paths(graph, tree, np.array([target]))


def find_shortest_paths(graph: Subgraph, arguments: Arguments) -> dict[str, Column]:
    """Return the columns of `path.shortestFrom`: a row for each node that is reached, the nearest first."""
    if (tree := _find_tree(graph, arguments)) is None:
        return {}
    return _list_paths(graph, tree, np.argsort(tree.costs, kind="stable")[: np.isfinite(tree.costs).sum()])


def _find_tree(graph: Subgraph, arguments: Arguments) -> PathTree | None:
    if (source := graph.find_number(arguments.source)) is None:
        return None
    edges = graph.edges(arguments, "lightest")
    # Rows with the same source usually follow each other.
    last: list[PathTree] = graph.execution.operator_state(graph.operator, list, "tree")
    if not last or last[0].edges is not edges or last[0].source != source:
        graph.reserve_steps(edges.node_count + edges.size // VISITS_PER_STEP)
        last[:] = [PathTree(edges, source)]
    return last[0]


def _list_paths(graph: Subgraph, tree: PathTree, targets: Numbers) -> dict[str, Column]:
    columns: dict[str, Column] = {"target": graph.nodes(targets), "cost": Floats.of(tree.costs[targets])}
    if "path" in dict(graph.operator.outputs):
        execution, traces, relation_count = graph.execution, [], 0
        for target in targets.tolist():
            traces.append(trace := tree.trace(target))
            execution.count(len(trace[0]))
            execution.hold_paths(relation_count := relation_count + len(trace[1]))
        numbers = np.array([number for nodes, _ in traces for number in nodes], np.int64)
        rows = np.array([row for _, rows in traces for row in rows], np.int64)
        nodes = iter(graph.nodes(numbers).datums(execution.graph))
        relations = iter(execution.relations(rows, graph.operator.time).datums(execution.graph))
        paths = [Path(tuple(islice(nodes, len(each))), tuple(islice(relations, len(each) - 1))) for each, _ in traces]
        columns["path"] = Values(paths)
    return columns
