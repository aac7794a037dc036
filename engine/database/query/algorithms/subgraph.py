"""Select the nodes and relations on which an algorithm runs, and convert them to a graph of rustworkx.

Each query selects them anew through its scope. Only what follows from immutable versions is cached for later queries:
the weights of relations, and the edges for exactly the same nodes and relations.
"""

import hashlib
from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING, Literal

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.algorithms.arguments import Arguments, is_weight
from engine.database.query.batch import Nodes
from engine.database.query.errors import limit_error, query_error
from engine.database.query.execution import QueryExecution
from engine.database.query.graph_schema import GraphSchema
from engine.database.query.lazy_values import READ_BATCH_SIZE
from engine.model.state import RelationState
from engine.model.statement_reads import ANY_NODE, NodeLookup
from engine.runtime.refusals import RefusedError
from memql.functions.function import describe_value
from memql.planner.operators import ProcedureCall
from memql.types.graph_values import Datum, Node
from memql.types.plain_nodes import PLAIN_KIND

if TYPE_CHECKING:
    import rustworkx

Weights = NDArray[np.float64]
Merge = Literal["lightest", "sum", "undirected sum"]
"""How the relations between two nodes become one edge. Only the last ignores directions and loops."""

VISITS_PER_STEP = 2
"""Nodes and edges visited for one step of a query. rustworkx is five times faster, but holds the GIL: with the
default limit, the whole process waits for up to half a second."""
_EDGE_BYTES, _NODE_BYTES = 120, 50
"""Memory of `Edges` with its graph."""
_UNREAD, _MISSING, _INVALID = -1.0, -2.0, -3.0
"""What the cache has in place of a weight."""


@dataclass(frozen=True)
class Edges:
    """Distinct edges between nodes that are numbered from 0, sorted by their ends. `rows` has a relation of each."""

    node_count: int
    sources: Numbers
    targets: Numbers
    weights: Weights
    rows: Numbers

    @property
    def size(self) -> int:
        return self.node_count + len(self.rows)

    @cached_property
    def directed(self) -> rustworkx.PyDiGraph[int, float]:
        import rustworkx

        graph: rustworkx.PyDiGraph[int, float] = rustworkx.PyDiGraph()
        graph.add_nodes_from(range(self.node_count))
        graph.add_edges_from(self.list_triples())
        return graph

    @cached_property
    def undirected(self) -> rustworkx.PyGraph[int, float]:
        import rustworkx

        graph: rustworkx.PyGraph[int, float] = rustworkx.PyGraph()
        graph.add_nodes_from(range(self.node_count))
        graph.add_edges_from(self.list_triples())
        return graph

    def list_triples(self) -> list[tuple[int, int, float]]:
        return list(zip(self.sources.tolist(), self.targets.tolist(), self.weights.tolist(), strict=True))


class Subgraph:
    """The visible nodes with one of the labels, and the relations of these types between them. A node's number is its
    index in `roots`, so that no result depends on what is hidden."""

    def __init__(self, execution: QueryExecution, operator: ProcedureCall, arguments: Arguments) -> None:
        self.execution, self.operator = execution, operator
        self._view = view = execution.view_at(operator.time)
        self._erasure_count = view.scope.columns.erasure_count
        if view.reads:
            for lookup in [NodeLookup(labels=(label,)) for label in arguments.labels or ()] or [ANY_NODE]:
                view.reads.note_lookup(lookup)
            view.reads.note_step(arguments.types or None, "out").has_all_origins = True

        schema = GraphSchema(execution, view)
        self.roots = schema.find_nodes(arguments.labels)
        execution.hold_rows(len(self.roots))
        self._numbers = np.full(view.scope.count, -1)
        self._numbers[self.roots] = np.arange(len(self.roots))
        parts = [np.empty(0, np.int64)]
        for rows in schema.scan_relations(arguments.types, self._numbers >= 0):
            execution.hold_rows(len(rows))
            parts.append(rows)
        self._rows: Numbers = np.concatenate(parts)
        if view.scope.history:  # Each relation counts once, in its last version.
            _, last = np.unique(view.adjacency.column("root")[self._rows[::-1]], return_index=True)
            self._rows = self._rows[::-1][last]
        self._digest = hashlib.sha256(self.roots.tobytes() + self._rows.tobytes()).digest()
        self._edges: dict[tuple[object, ...], Edges] = {}

    def find_number(self, node: Node | None) -> int | None:
        """Return the number of a node; None for null, and for one that is not selected."""
        number = int(self._numbers[node.state.root]) if node else -1
        return number if number >= 0 else None

    def nodes(self, numbers: Numbers) -> Nodes:
        return self.execution.nodes(self._view.scope.visible_versions(self.roots[numbers]), self.operator.time)

    def reserve_steps(self, steps: int, hint: str = "") -> None:
        """Count the steps of an algorithm. Refuse too many in advance, since the libraries can't be interrupted."""
        if steps > (maximum := self._view.limits.query_steps):
            name, count = self.operator.name, len(self.roots)
            message = f"`{name}` of {count:,} nodes and their relations takes more than {maximum:,} steps"
            raise limit_error("query_steps", message, hint or "select fewer labels and relation types")
        self.execution.count(steps)

    def edges(self, arguments: Arguments, merge: Merge) -> Edges:
        """Return the edges with the weight and direction of the arguments. Sums that are 0 are left out. Raise
        `RefusedError` if a relation has no valid weight."""
        key = (self._digest, len(self.roots), merge, arguments.direction, arguments.weight, arguments.default_weight)
        if key not in self._edges:
            if self._edges:  # The options differ from row to row.
                self.execution.hold_rows(len(self._rows))
            cache = self._view.relation_cache
            if not isinstance(edges := cache.find_analysis(key), Edges):
                edges = self._merge_relations(self._find_weights(arguments), arguments.direction, merge)
                size = _EDGE_BYTES * len(edges.rows) + _NODE_BYTES * edges.node_count
                cache.add_analysis(key, edges, size, self._erasure_count)
            self._edges[key] = edges
        return self._edges[key]

    def _merge_relations(self, weights: Weights, direction: str, merge: Merge) -> Edges:
        rows, count = self._rows, len(self.roots)
        end_roots = [self._view.adjacency.column(end)[rows] for end in ("source", "target")]
        end_numbers = [self._numbers[roots] for roots in end_roots]
        ends = np.stack(end_numbers)
        is_link = ends[0] != ends[1]
        if merge == "undirected sum":
            ends, rows, weights = np.sort(ends[:, is_link], axis=0), rows[is_link], weights[is_link]
        elif direction == "both":
            ends = np.hstack([ends, ends[::-1, is_link]])
            rows, weights = np.hstack([rows, rows[is_link]]), np.hstack([weights, weights[is_link]])
        elif direction == "in":
            ends = ends[::-1]
        pairs = ends[0] * count + ends[1]
        order = np.lexsort((weights, pairs))
        starts = np.flatnonzero(np.diff(pairs[order], prepend=-1))
        first = order[starts]
        if merge == "lightest":
            weights = weights[first]
        else:
            # Only proportions matter, and the libraries multiply weights and divide by them.
            sums = np.add.reduceat(weights[order] / (weights.max(initial=0) or 1), starts)
            first, weights = first[sums >= np.finfo(float).tiny], sums[sums >= np.finfo(float).tiny]
        return Edges(count, ends[0, first], ends[1, first], weights, rows[first])

    def _find_weights(self, arguments: Arguments) -> Weights:
        if arguments.weight is None:
            return np.ones(len(self._rows))
        weights = self._read_weights(arguments.weight)
        if arguments.default_weight is not None:
            weights[weights == _MISSING] = arguments.default_weight
        if len(invalid_rows := self._rows[weights < 0]):
            raise self._describe_invalid(int(invalid_rows[0]), arguments.weight, arguments)
        with np.errstate(over="ignore"):
            if np.isinf(weights.sum()):
                raise query_error("Q213", "the sum of the weights is too large", arguments.span, "use smaller units")
        return weights

    def _read_weights(self, name: str) -> Weights:
        """Return the weight of each relation, `_MISSING` or `_INVALID`. Only those that are not cached are read."""
        view, rows = self._view, self._rows
        column = np.full(view.adjacency.count, _UNREAD)
        if isinstance(cached := view.relation_cache.find_analysis((name,)), np.ndarray):
            column[: len(cached)] = cached[: len(column)]
        unread_rows = rows[column[rows] == _UNREAD]
        if name == "weight":  # Only at a plain node can the property be anything but the built-in weight.
            ends = (view.adjacency.column(end)[unread_rows] for end in ("source", "target"))
            is_plain = np.logical_or(*(view.scope.columns.are_of_kinds(each, [PLAIN_KIND]) for each in ends))
            weights = view.adjacency.column("weight")[unread_rows[~is_plain]]
            column[unread_rows[~is_plain]] = np.where(weights >= 0, weights, _INVALID)
            unread_rows = unread_rows[is_plain]
        for start in range(0, len(unread_rows), READ_BATCH_SIZE):
            view.check_deadline()
            for row, relation in view.index.relations(unread_rows[start : start + READ_BATCH_SIZE].tolist()).items():
                value = _read_property(relation, name)
                column[row] = value if is_weight(value) else _MISSING if value is None else _INVALID
        view.relation_cache.add_analysis((name,), column, column.nbytes, self._erasure_count)
        values: NDArray[np.float64] = column[rows]
        return values

    def _describe_invalid(self, row: int, name: str, arguments: Arguments) -> RefusedError:
        (relation,) = self._view.relations([row])
        subject = f"the {relation.kind} relation `{relation.id}`"
        if (value := _read_property(relation, name)) is None:
            hint = "check the name, select other relation types, or add the option `defaultWeight`"
            return query_error("Q213", f"{subject} has no property `{name[:80]}`", arguments.span, hint)
        message = f"a weight is a number that is not negative, but `{name}` of {subject} is {describe_value(value)}"
        hint = "correct it with SET, and convert a string with toFloat()"
        return query_error("Q213", message, arguments.span, hint)


def _read_property(relation: RelationState, name: str) -> Datum:
    return relation.properties.get(name, relation.weight if name == "weight" else None)
