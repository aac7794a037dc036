"""Check that a mutation leaves no node without a relation that its type requires, at either end of what it changes.

Only nodes that the writer sees count: a refusal must not tell of a hidden one.
"""

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np

from engine.model.state import ItemState, RelationState
from engine.runtime.refusals import RefusedError
from memql.errors import invalid
from server.graphql.app.rows import RowReader
from server.typedefs.definitions import NodeType, RelationField


class _Need(NamedTuple):
    """A node that needs a new relation in a field, because of the input at `place`."""

    id: str
    node: NodeType
    field: RelationField
    place: str


class RequiredRelations:
    """The changes of one mutation, which are checked together at its end. The checks raise `RefusedError`."""

    def __init__(self, reader: RowReader) -> None:
        self._reader = reader
        self._view = reader.view
        self._types = reader.api.types.nodes
        self._needs: list[_Need] = []
        self._new_labels: dict[str, str] = {}
        self._new_ends: defaultdict[tuple[str, str, str], list[str]] = defaultdict(list)
        """The other ends of the new relations, by a node's ID, their type and their direction."""
        self.removed_ids: set[str] = set()

    def add_node(self, node: NodeType, id_: str, place: str) -> None:
        self._new_labels[id_] = node.label
        self._needs += (_Need(id_, node, field, f"{place}.{field.name}") for field in _list_required(node))

    def add_relation(self, source_id: str, type_: str, target_id: str) -> None:
        self._new_ends[source_id, type_, "out"].append(target_id)
        self._new_ends[target_id, type_, "in"].append(source_id)

    def remove_relation(self, relation: RelationState, place: str) -> None:
        self.removed_ids.add(relation.id)
        source, target = self._view.items(
            self._view.scope.visible_versions(np.array([relation.source, relation.target]))
        )
        for direction, own, other in (("out", source, target), ("in", target, source)):
            for node, field in self.list_fields_to(other):
                if field.relation_type == relation.kind and field.direction == direction and _has_type(own, node):
                    self._needs.append(_Need(own.id, node, field, place))

    def list_fields_to(self, state: ItemState) -> Iterator[tuple[NodeType, RelationField]]:
        """Yield the required fields that can lead to a node, by any of its labels."""
        for node in self._types.values():
            for field in _list_required(node):
                if _has_type(state, self._types[field.type.name]):
                    yield node, field

    def check(self) -> None:
        for need in self._needs:
            if not self._is_met(need):
                message = f"a `{need.node.name}` needs its `{need.field.name}`"
                hint = f"`connect` or `create` one in `{need.node.name}.{need.field.name}`"
                raise RefusedError(invalid("MISSING", message, need.place, hint))

    def _is_met(self, need: _Need) -> bool:
        target = self._types[need.field.type.name]
        for id_ in self._new_ends[need.id, need.field.relation_type, need.field.direction]:
            if self._new_labels.get(id_) == target.label or _has_type(self._find_stored(id_), target):
                return True

        # Writers who don't see each other's nodes can have given it several.
        state = self._find_stored(need.id)
        rows = self._reader.follow(need.field, np.array([state.dense])).relations if state else None
        return rows is not None and any(relation.id not in self.removed_ids for relation in self._view.relations(rows))

    def _find_stored(self, id_: str) -> ItemState | None:
        return None if id_ in self._new_labels else self._view.item(id_)

    def check_deletion(self, state: ItemState, place: str) -> None:
        for node, field in self.list_fields_to(state):
            versions = self._reader.follow_back(node, field, [state.root])
            versions = versions[versions != state.dense]
            rows = self._reader.follow(field, versions)
            dependents = np.delete(versions, rows.lists[rows.versions != state.dense])
            if len(dependents):
                raise refuse_deletion(node, field, place)


def refuse_deletion(node: NodeType, field: RelationField, place: str) -> RefusedError:
    message = f"a `{node.name}` needs this node as its `{field.name}`"
    hint = f"first give each such `{node.name}` another `{field.name}`, or delete it"
    return RefusedError(invalid("MISSING", message, place, hint))


def _list_required(node: NodeType) -> list[RelationField]:
    return [field for field in node.relations if field.type.is_required and not field.type.is_list]


def _has_type(state: ItemState | None, node: NodeType) -> bool:
    return state is not None and node.label in (state.kind, *state.labels)
