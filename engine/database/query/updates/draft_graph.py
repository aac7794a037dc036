"""The graph as a statement with updating clauses sees it: what is stored, and what it has written so far.

There is one object for each node and relation, which is changed in place. Nothing is stored before the commit.
"""

from collections.abc import Callable, Mapping, Sequence
from copy import copy
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Self
from weakref import WeakValueDictionary

import numpy as np

from engine.database.query.errors import limit_error
from engine.database.query.lazy_values import LazyGraph, as_node, convert_state
from engine.database.query.random_source import RandomSource
from engine.database.read.draft_view import create_draft_view
from engine.database.read.read_view import ReadView
from engine.model.state import NEVER, ItemState, RelationState
from engine.model.write_budget import WriteBudget
from engine.runtime.clock import ULID_ENTROPY_BYTES, generate_ascending_ids, generate_id
from memql.errors import Span
from memql.types.graph_values import Change, Datum, Node, Path, Relation
from memql.types.plain_nodes import PLAIN_KIND
from memql.types.values import FOREVER

Entity = Node | Relation


@dataclass(slots=True)
class Edit:
    """A node or relation that the statement writes, its stored state (None if it is new), and the clause's place."""

    entity: Entity
    before: Any
    span: Span


class DraftGraph(LazyGraph):
    """`view` must note its reads. `entropy` is for ids, and `random` for the values of expressions.
    `known_ids` are those of the new nodes and relations, in their order, if the statement is repeated.
    `suggest_batches` returns the hint for a statement that writes too much."""

    is_read_only = False

    def __init__(
        self,
        view: ReadView,
        entropy: Callable[[int], bytes],
        random: RandomSource,
        known_ids: Sequence[str],
        suggest_batches: Callable[[], str],
    ) -> None:
        assert view.reads
        self.reads = view.reads
        self.random = random
        self.suggest_batches = suggest_batches
        # New relations get the next row numbers, which other commits must not take meanwhile.
        self.stored = replace(view, adjacency=copy(view.adjacency))
        self._now = view.scope.valid_at or 0
        super().__init__(self.stored, self._now, random.draw)
        self._draw_entropy, self._known_ids = entropy, iter(known_ids)
        self.is_repeated = bool(known_ids)
        self.edits: dict[str, Edit] = {}
        """By id, in the order of the first change."""
        self.budget = WriteBudget(view.limits.write_bytes)
        """Counts the properties of the edits, to stop before they fill the memory. The committer counts the rest."""
        self.node_log: list[Node] = []
        """A node for each change of one. Indexes of the draft read on from where they were."""
        self.new_nodes: dict[int, Node] = {}
        self.new_relations: dict[int, dict[int, list[Relation]]] = {}
        """By the roots of their ends, in both orders."""
        self._next_row = self.stored.adjacency.count
        # The cache of `LazyGraph` may drop an object that a row still holds.
        self._held_nodes: WeakValueDictionary[int, Node] = WeakValueDictionary()
        self._held_relations: WeakValueDictionary[int, Relation] = WeakValueDictionary()

    def is_new(self, entity: Entity) -> bool:
        return entity.id in self.edits and self.edits[entity.id].before is None

    # Writing

    def create_node(self, kind: str, labels: tuple[str, ...], owner: str, domain: str, span: Span) -> Node:
        dense, definition = self.stored.scope.count + len(self.new_nodes), self.stored.catalog.kinds.get(kind)
        state = ItemState(
            self._generate_id(definition.prefix if definition else "item"), dense, dense, 1, kind, owner, domain, 0,
            self.stored.position, NEVER, self._now, FOREVER, self._now, NEVER, labels, {}, False,
        )  # fmt: skip
        node = self.new_nodes[dense] = as_node(state)
        self._add_edit(Edit(node, None, span))
        self.node_log.append(node)
        return node

    def create_relation(self, source: Node, kind: str, target: Node, span: Span) -> Relation:
        row, ends = self._next_row, (source.state.root, target.state.root)
        state = RelationState(
            self._generate_id("rel"), row, row, 1, kind, *ends, 1.0, self.stored.position, NEVER, self._now, FOREVER,
            self._now, NEVER, 0, {},
        )  # fmt: skip
        relation = Relation(state.id, kind, 1.0, {}, state, is_plain=PLAIN_KIND in (source.kind, target.kind))
        self._next_row, self._held_relations[row] = row + 1, relation
        self._add_edit(Edit(relation, None, span))
        for near, far in {ends, ends[::-1]}:
            self.new_relations.setdefault(near, {}).setdefault(far, []).append(relation)
        return relation

    def update(self, entity: Entity, span: Span, **values: Any) -> None:
        """Set the `properties`, `labels` or `weight` of a node or relation."""
        if entity.id not in self.edits:
            self._add_edit(Edit(entity, entity.state, span))
            entity.state = replace(entity.state, version=entity.state.version + 1, recorded_at=self._now)
            self.budget.spent += self.budget.measure(dict(entity.properties))
        old, new = entity.properties, values.get("properties", entity.properties)
        self.budget.spend(self._measure_difference(new, old) - self._measure_difference(old, new))
        for name, value in values.items():
            setattr(entity, name, value)
            setattr(entity.state, name, value)
        if isinstance(entity, Node):
            self.node_log.append(entity)

    def _measure_difference(self, properties: Mapping[str, Any], others: Mapping[str, Any]) -> int:
        return self.budget.measure({name: value for name, value in properties.items() if others.get(name) is not value})

    def delete(self, entity: Entity, span: Span) -> None:
        if entity.id not in self.edits:
            self._add_edit(Edit(entity, entity.state, span))
        entity.is_deleted, self.edits[entity.id].span = True, span

    def _add_edit(self, edit: Edit) -> None:
        self.edits[edit.entity.id] = edit
        if len(self.edits) > (maximum := self.stored.limits.curated_steps):
            message = f"the statement would write more than {maximum:,} nodes and relations"
            raise limit_error("curated_steps", message, self.suggest_batches())

    def generate_ids(self, prefixes: Sequence[str]) -> list[str]:
        """Return an id with each of these prefixes, for rows that are created in bulk."""
        ids = {
            prefix: iter(generate_ascending_ids(prefix, prefixes.count(prefix), self._now, self._draw_entropy))
            for prefix in sorted(set(prefixes))
        }
        return list(map(next, map(ids.__getitem__, prefixes)))

    def _generate_id(self, prefix: str) -> str:
        known_id = next(self._known_ids, None)
        if known_id is not None and known_id not in self.edits:
            return known_id
        return generate_id(prefix, self._now, self._draw_entropy(ULID_ENTROPY_BYTES))

    # Reading

    def show_edits(self) -> None:
        """Let patterns match what has been written until now."""
        entities = [edit.entity for edit in self.edits.values()]
        nodes = {each.state.dense: each for each in entities if isinstance(each, Node)}
        relations = {each.state.row: each for each in entities if isinstance(each, Relation)}
        self.view = self.views[0] = create_draft_view(
            self.stored, _read_states(nodes), _read_states(relations), _find_deleted(nodes), _find_deleted(relations)
        )

    def map_views(self, change: Callable[[ReadView], ReadView]) -> Self:
        graph = super().map_views(change)
        graph.stored = change(self.stored)
        graph._held_nodes = self._held_nodes.copy()
        graph._held_relations = self._held_relations.copy()
        return graph

    def find_current[E: (Node, Relation)](self, entity: E) -> E | None:
        """Return the object for a version of any time; None if the node or relation is no longer visible."""
        if isinstance(entity, Node):
            if self._held_nodes.get(entity.state.dense) is entity or self.new_nodes.get(entity.state.dense) is entity:
                return entity
            return self.nodes(self.stored.scope.visible_versions(np.array([entity.state.root])))[0]
        if self._held_relations.get(entity.state.row) is entity:
            return entity
        rows = self.stored.relation_versions([entity.state.root])
        return next(iter(self.relations(rows[self.stored.adjacency.is_current(self.stored.scope, rows)])), None)

    def refresh(self, value: Datum, read_at: int) -> Datum:
        """Return a value that was read at a position with its nodes and relations as they are now; null for deleted
        ones. Versions that were read as earlier ones stay."""
        match value:
            case Node() | Relation() if value.time or value.state.died <= read_at:
                return replace(value, time=0)
            case Node() | Relation():
                return self.find_current(value)
            case Path():
                nodes, relations = self.refresh([list(value.nodes), list(value.relations)], read_at)
                return Path(tuple(nodes), tuple(relations)) if all(nodes + relations) else None
            case list():
                return [self.refresh(member, read_at) for member in value]
            case dict():
                return {key: self.refresh(member, read_at) for key, member in value.items()}
        return value

    def nodes_by_root(self, roots: Sequence[int]) -> list[Node | None]:
        """Return the last known versions of these identities, stored or new."""
        numbers, scope = np.array(roots, np.int64), self.stored.scope
        return self.nodes(np.where(numbers < scope.count, scope.last_known_versions(numbers), numbers))

    def relations_at(self, nodes: Sequence[Node]) -> list[Relation]:
        """Return the visible relations of these nodes that the statement has not deleted."""
        roots = np.array(sorted({node.state.root for node in nodes} - self.new_nodes.keys()), np.int64)
        self.reads.note_step(None, "any").origins.add_all(roots)
        stored = self.relations(np.unique(self.stored.expand(roots, "any").rows))
        new = (
            each for node in nodes for group in self.new_relations.get(node.state.root, {}).values() for each in group
        )
        return [relation for relation in (*stored, *new) if relation and not relation.is_deleted]

    def _read_nodes(self, dense_ids: list[int], time: int) -> dict[int, Node]:
        if time:
            return super()._read_nodes(dense_ids, time)
        stored = super()._read_nodes([dense for dense in dense_ids if dense not in self.new_nodes], time)
        return {each: self.new_nodes.get(each) or self._held_nodes.setdefault(each, stored[each]) for each in dense_ids}

    def _read_relations(self, rows: list[int], time: int) -> dict[int, Relation]:
        relations = super()._read_relations(rows, time)
        return (
            relations if time else {row: self._held_relations.setdefault(row, each) for row, each in relations.items()}
        )

    # GraphAccess. The numbers of new nodes and relations mean nothing to the stores, or somebody else's.

    def endpoints(self, relation: Relation) -> tuple[Node | None, Node | None]:
        if relation.time:
            return super().endpoints(relation)
        source, target = self.nodes_by_root([relation.state.source, relation.state.target])
        return source, target

    def sources(self, node: Node) -> Sequence[Node]:
        return () if node.state.root >= self.view.scope.count else super().sources(node)

    def history(self, version: Entity) -> Sequence[Entity]:
        if version.time or version.id not in self.edits:
            return super().history(version)
        earlier = () if self.is_new(version) else LazyGraph(self.stored, self._now).history(version)
        return [*earlier, self.edits[version.id].entity]

    def change(self, version: Entity, *, retirement: bool) -> Change | None:
        edit = self.edits.get(version.id)
        if edit and edit.entity is version:
            return None if retirement and not version.is_deleted else Change(self.stored.scope.principal.id, "")
        return LazyGraph(self.stored, self._now).change(version, retirement=retirement)

    def similarity(self, left: Node, right: Node) -> float | None:
        return None if self.is_new(left) or self.is_new(right) else super().similarity(left, right)

    def state_value(self, node: Node, name: str) -> int | float | datetime | None:
        return convert_state(name, None) if self.is_new(node) else super().state_value(node, name)


def _read_states(entities: Mapping[int, Entity]) -> dict[int, Any]:
    return {number: entity.state for number, entity in entities.items()}


def _find_deleted(entities: Mapping[int, Entity]) -> set[int]:
    return {number for number, entity in entities.items() if entity.is_deleted}
