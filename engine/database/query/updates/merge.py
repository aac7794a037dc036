"""Match the pattern of a MERGE row by row, among what is stored and what the statement has written before.

What is stored is looked up for all rows at once. What was looked for is noted, so that the statement runs again if
another writer has created it meanwhile.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.key_index import create_key
from engine.database.query.execution import QueryExecution
from engine.database.query.key_lookup import find_by_values
from engine.database.query.updates.draft_graph import DraftGraph, Entity
from engine.model.statement_reads import pair_root
from memql.ir import Variable
from memql.ir.updates import PathTemplate
from memql.syntax.ast import OPPOSITE_DIRECTIONS, Direction
from memql.types.comparison import is_equal
from memql.types.graph_values import Datum, Node, Relation, entity_property
from memql.types.plain_nodes import list_labels

type Bindings = dict[Variable, Datum]


class MergeInput(NamedTuple):
    """What one row asks for: the bound nodes, and the properties of each node and relation of the pattern."""

    bound: Bindings
    node_values: Sequence[Mapping[str, Datum]]
    relation_values: Sequence[Mapping[str, Datum]]


class PatternMatcher:
    """Matches one pattern, as often as its clause runs."""

    def __init__(self, execution: QueryExecution, graph: DraftGraph, path: PathTemplate) -> None:
        self._execution = execution
        self._graph = graph
        self._path = path
        self._labels = [tuple(list_labels(node.kind, node.labels)) if node.kind else () for node in path.nodes]
        self._written_nodes: dict[tuple[object, ...], dict[str, Node]] = {}
        """Nodes of the draft by the key that they have had at some time."""
        self._log_position = 0
        self._neighbours: dict[tuple[int, str, Direction], dict[int, list[int]]] = {}
        """Rows of stored relations by the root of one end, their kind and direction, and the root of the other end."""

    def match_rows(self, inputs: Sequence[MergeInput]) -> Iterator[list[Bindings]]:
        """Yield the matches of each row. They include what the caller has written for the rows before."""
        start = self._choose_start(inputs)
        variable, names = self._path.nodes[start].variable, tuple(sorted(inputs[0].node_values[start]))
        is_bound = variable in inputs[0].bound
        stored = [[each.bound[variable]] for each in inputs] if is_bound else self._find_stored(start, names, inputs)
        hops = [(each, each + 1) for each in range(start, len(self._path.relations))]
        hops += [(each, each - 1) for each in range(start, 0, -1)]
        if hops:
            self._load_neighbours({node.state.root for nodes in stored for node in nodes}, *self._describe(*hops[0]))
        for row, stored_nodes in zip(inputs, stored, strict=True):
            key = create_key([row.node_values[start][name] for name in names])
            nodes = stored_nodes if is_bound else dict.fromkeys([*stored_nodes, *self._find_written(names, key)])
            self._execution.count(1 + len(nodes))
            matches = [{**row.bound, variable: node} for node in nodes if self._fits(node, start, row)]
            for near, far in hops:
                matches = [longer for match in matches for longer in self._follow(match, near, far, row)]
            yield matches

    def _choose_start(self, inputs: Sequence[MergeInput]) -> int:
        """Return the bound node with the fewest relations, or else the node with the most properties."""
        nodes, adjacency = self._path.nodes, self._graph.stored.adjacency
        bound = [position for position, node in enumerate(nodes) if node.variable in inputs[0].bound]

        def count_relations(position: int) -> int:
            roots = {row.bound[nodes[position].variable].state.root for row in inputs}
            return adjacency.count_at(np.fromiter(roots, np.int64))

        if bound:
            return min(bound, key=count_relations)
        return max(range(len(nodes)), key=lambda each: (len(inputs[0].node_values[each]), len(self._labels[each])))

    def _fits(self, node: Node, position: int, row: MergeInput) -> bool:
        return _has_labels(node, self._labels[position]) and _has_values(node, row.node_values[position])

    # Nodes

    def _find_stored(self, position: int, names: tuple[str, ...], inputs: Sequence[MergeInput]) -> list[list[Node]]:
        values = [[row.node_values[position][name] for name in names] for row in inputs]
        return find_stored_nodes(self._execution, self._graph, self._labels[position], names, values)

    def _find_written(self, names: tuple[str, ...], key: tuple[object, ...]) -> Iterable[Node]:
        log = self._graph.node_log
        for node in dict.fromkeys(log[self._log_position :]):
            node_key = create_key([entity_property(node, name) for name in names])
            self._written_nodes.setdefault(node_key, {})[node.id] = node
        self._log_position = len(log)
        return self._written_nodes.get(key, {}).values()

    # Relations

    def _describe(self, near: int, far: int) -> tuple[str, Direction]:
        """Return the kind of the relation between two adjacent nodes, and its direction as seen from the first."""
        template = self._path.relations[min(near, far)]
        return template.kind, template.direction if near < far else OPPOSITE_DIRECTIONS[template.direction]

    def _follow(self, match: Bindings, near: int, far: int, row: MergeInput) -> Iterator[Bindings]:
        """Yield the match with each relation that leads on from the node at `near`."""
        position, end_variable = min(near, far), self._path.nodes[far].variable
        root, bound_end = match[self._path.nodes[near].variable].state.root, match.get(end_variable)
        for relation, end_root in self._find_relations(root, *self._describe(near, far), bound_end):
            self._execution.count(1)
            if _has_values(relation, row.relation_values[position]) and relation not in match.values():
                end = bound_end or self._graph.nodes_by_root([end_root])[0]
                if end and self._fits(end, far, row):
                    yield {**match, self._path.relations[position].variable: relation, end_variable: end}

    def _find_relations(
        self, root: int, kind: str, direction: Direction, end: Node | None
    ) -> Iterator[tuple[Relation, int]]:
        self._load_neighbours({root}, kind, direction)
        stored, new = self._neighbours[root, kind, direction], self._graph.new_relations.get(root, {})
        taken = self._graph.reads.note_step([kind], direction)
        if end:
            taken.pairs.add(pair_root(root, end.state.root))
        else:
            taken.origins.add(root)
            taken.ends.add_all(np.fromiter(stored, np.int64))

        for end_root in [end.state.root] if end else [*(stored | new)]:
            if rows := stored.get(end_root):
                yield from ((each, end_root) for each in self._graph.relations(np.array(rows)) if each)
            for relation in new.get(end_root, ()):
                origin = {"out": relation.state.source, "in": relation.state.target, "any": root}[direction]
                if relation.kind == kind and origin == root:
                    yield relation, end_root

    def _load_neighbours(self, roots: set[int], kind: str, direction: Direction) -> None:
        view, missing = self._graph.stored, [root for root in roots if (root, kind, direction) not in self._neighbours]
        self._neighbours |= {(root, kind, direction): {} for root in missing}
        if stored_roots := sorted(root for root in missing if root not in self._graph.new_nodes):
            steps = view.expand(stored_roots, direction, [kind])
            self._execution.count(len(steps.rows))
            for row, origin, end in zip(steps.rows.tolist(), steps.origins.tolist(), steps.ends.tolist(), strict=True):
                self._neighbours[origin, kind, direction].setdefault(end, []).append(row)


def find_stored_nodes(
    execution: QueryExecution,
    graph: DraftGraph,
    labels: Sequence[str],
    names: tuple[str, ...],
    values: Sequence[Sequence[Datum]],
) -> list[list[Node]]:
    """Return for each row of values the stored nodes with these labels that may have them in the properties `names`."""
    kinds = graph.stored.catalog.kinds_with_labels(labels)
    candidates = find_by_values(graph.stored, kinds, names, values, graph.check, labels=labels)
    distinct_lists = {id(versions): versions for versions in candidates}
    numbers = [dense for versions in distinct_lists.values() for dense in versions]
    execution.count(len(numbers))

    nodes = graph.nodes(np.array(numbers, np.int64))
    labelled = {node.state.dense: node for node in nodes if node and _has_labels(node, labels)}
    lists = {
        key: [labelled[dense] for dense in versions if dense in labelled] for key, versions in distinct_lists.items()
    }
    return [lists[id(versions)] for versions in candidates]


def _has_labels(node: Node, labels: Iterable[str]) -> bool:
    return all(label in node.labels or label == node.kind for label in labels)


def _has_values(entity: Entity, values: Mapping[str, Datum]) -> bool:
    return not entity.is_deleted and all(is_equal(entity_property(entity, name), each) for name, each in values.items())
