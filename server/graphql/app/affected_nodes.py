"""Find the nodes that a record affects through other nodes, by walking from its changes back along what is read.

The walk uses the subscriber's views before and after the record, so a hidden change affects nothing.
"""

from collections.abc import Callable, Sequence, Set
from typing import Any, NamedTuple

import numpy as np

from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.invalidation.matching import Footprint, ItemRead, RelationRead
from memql.syntax.ast.expressions import OPPOSITE_DIRECTIONS
from memql.types.values import is_identical
from server.graphql.app.dependencies import ComputedRead, Dependencies
from server.graphql.app.rows import RowReader
from server.typedefs.computed import find_footprint
from server.typedefs.definitions import NodeType


class ChangedRelation(NamedTuple):
    type: str
    source: int
    target: int


class AffectedNodes:
    """The effects of the visible changes of one record. Nodes are given by their roots.

    An erasure also changes the view before it, so whatever depends on an erased item counts as changed.
    """

    def __init__(
        self,
        before: RowReader,
        after: RowReader,
        items: Set[int],
        relations: Sequence[ChangedRelation],
        *,
        is_erasure: bool,
    ) -> None:
        self._before = before
        self._after = after
        self._items = items
        self._relations = relations
        self._is_erasure = is_erasure
        self._roots = after.view.scope.columns.column("root")

    def find(self, reads: Dependencies, narrow: Callable[[set[int]], set[int]] = set) -> set[int]:
        """Return the nodes whose relations or computed fields may have changed, as far as they are read. Fields are
        computed only for the nodes that `narrow` keeps."""
        affected: set[int] = set()
        for field, inner in reads.relations.items():
            for relation in self._relations:
                if relation.type == field.relation_type:
                    affected.add(relation.source if field.direction == "out" else relation.target)
            if ends := sorted(self._find_changed(inner)):
                for reader in (self._before, self._after):
                    affected.update(self._roots[reader.follow_back(reads.node, field, ends)].tolist())

        for read in reads.computed:
            members = self._find_changed(read.inner) if read.inner else set()
            candidates = narrow(self._find_candidates(reads.node, read, {*self._items, *members}) - affected)
            affected |= candidates if self._is_erasure else self._compare_values(reads.node, read, candidates, members)
        return affected

    def _find_changed(self, reads: Dependencies) -> set[int]:
        """Return the nodes that have entered or left a type, or of which something has changed that is read."""
        before = self._before.find_versions(reads.node, self._items)
        after = self._after.find_versions(reads.node, self._items)
        changed = set(self._items) if self._is_erasure else before.keys() ^ after.keys()

        kept = list(before.keys() & after.keys()) if reads.properties or reads.has_versions else []
        old_states = self._before.view.items(before[root] for root in kept)
        new_states = self._after.view.items(after[root] for root in kept)
        for old, new in zip(old_states, new_states, strict=True):
            is_same = all(is_identical(old.properties.get(name), new.properties.get(name)) for name in reads.properties)
            if reads.has_versions or not is_same:
                changed.add(new.root)
        return changed | self.find(reads)

    # Computed fields

    def _find_candidates(self, node: NodeType, read: ComputedRead, items: Set[int]) -> set[int]:
        """Return the nodes for which a field's query may reach one of these items, or a changed relation."""
        footprint = find_footprint(node, read.field, self._after.view.catalog)
        # Equal reads can stand for different variables.
        reached = {id(item_read): self._match_items(item_read, items) for item_read in footprint.item_reads}

        if (steps := _orient_steps(footprint)) is None:
            is_read = any(reached.values()) or any(map(self._find_ends, footprint.relation_reads))
            if not (is_read or footprint.reads_everything):
                return set()
            return set(self._roots[np.flatnonzero(self._after.nodes_of(node).find_all())].tolist())

        for step in reversed(steps):
            near = reached[id(step.near)]
            far = sorted(reached[id(step.far)])
            kinds = None if step.kinds is None else list(step.kinds)
            near.update(self._find_ends(step))
            for reader in (self._before, self._after):
                near.update(reader.view.expand(far, OPPOSITE_DIRECTIONS[step.direction], kinds).ends.tolist())
        return reached[id(footprint.item_reads[0])]

    def _match_items(self, read: ItemRead, roots: Set[int]) -> set[int]:
        """Return the items that have the kinds and labels of a read, before or after the record."""
        return {
            state.root
            for reader in (self._before, self._after)
            for state in reader.view.last_known_items(list(roots))
            if read.kinds is None or state.kind in read.kinds
            if read.labels is None or state.erased or not read.labels.isdisjoint((state.kind, *state.labels))
        }

    def _find_ends(self, read: RelationRead) -> set[int]:
        relations = (relation for relation in self._relations if read.kinds is None or relation.type in read.kinds)
        return {end for relation in relations for end in (relation.source, relation.target)}

    def _compare_values(self, node: NodeType, read: ComputedRead, roots: Set[int], members: Set[int]) -> set[int]:
        """Return those of these nodes whose field has another value, or has one of the changed `members`."""
        try:
            before = _compute(self._before, node, read, roots)
            after = _compute(self._after, node, read, roots)
        except RefusedError:
            # The query may fail for a node that no message has. Otherwise, that message reports the error.
            return set(roots)
        changed = {root for root, value in after.items() if not is_identical(before.get(root), value)}
        return changed | {root for root, value in after.items() if members and not members.isdisjoint(value)}


def _compute(reader: RowReader, node: NodeType, read: ComputedRead, roots: Set[int]) -> dict[int, Any]:
    """Return the value of a field for each node. For a field with nodes, that is the list of their roots."""
    states = reader.view.items(reader.find_versions(node, roots).values())
    values = reader.compute(node, read.field, states, read.arguments)
    if read.inner:
        lists: list[list[ItemState | None]] = values if read.field.type.is_list else [[value] for value in values]
        values = [[member and member.root for member in members] for members in lists]
    return {state.root: value for state, value in zip(states, values, strict=True)}


def _orient_steps(footprint: Footprint) -> list[RelationRead] | None:
    """Return the relations of a field's query, each leading away from `this`; None if it also finds nodes in another
    way, such as by a search, a scan or a path of any length."""
    if footprint.reads_unversioned or footprint.reads_past:
        return None
    this, *others = footprint.item_reads
    reached = {id(this)}
    steps = []
    for read in footprint.relation_reads:
        if id(read.near) in reached:
            steps.append(read)
        elif id(read.far) in reached:
            steps.append(RelationRead(read.kinds, read.far, read.near, OPPOSITE_DIRECTIONS[read.direction]))
        else:
            return None
        reached.add(id(steps[-1].far))
    is_complete = reached == set(map(id, footprint.item_reads))
    return steps if is_complete and not any(read.matches_isolated for read in others) else None
