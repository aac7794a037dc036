"""Counts of the items and relations that a principal can see. The optimizer uses them to choose a plan.

Counts are rounded to powers of two, so that a plan does not change with every write, and estimates in a plan do not
suggest more precision than they have.
"""

from collections.abc import Mapping, Set
from dataclasses import dataclass
from functools import cached_property
from typing import Literal

from memql.types.expression_types import Type

Direction = Literal["out", "in", "any"]


@dataclass(frozen=True, eq=False)
class Statistics:
    """The counts for one principal. They are tuples, so that equal statistics are equal keys of a cache.

    `item_counts` has the number of items by kind. `relation_counts` has the number of relations by relation kind, the
    kind of the node at one end, and their direction as seen from that node. `max_degrees` has the largest number of
    relations that one node has, by relation kind and direction.

    Plain nodes with the same labels count as a kind of their own. `label_sets` has the labels of each such kind.
    `hub_degrees` has the average degree of the node at a relation, in which a node counts once for each of its own.
    """

    item_counts: tuple[tuple[str, int], ...] = ()
    relation_counts: tuple[tuple[str, str, Direction, int], ...] = ()
    max_degrees: tuple[tuple[str, Direction, int], ...] = ()
    label_sets: tuple[tuple[str, frozenset[str]], ...] = ()
    hub_degrees: tuple[tuple[str, Direction, int], ...] = ()

    def __eq__(self, other: object) -> bool:
        return self is other or (isinstance(other, Statistics) and self._key == other._key)

    def __hash__(self) -> int:
        return self._hash

    @cached_property
    def _key(self) -> tuple[object, ...]:
        return self.item_counts, self.relation_counts, self.max_degrees, self.label_sets, self.hub_degrees

    @cached_property
    def _hash(self) -> int:
        return hash(self._key)

    @property
    def is_known(self) -> bool:
        return bool(self.item_counts)

    @cached_property
    def _count_by_kind(self) -> Mapping[str, int]:
        return dict(self.item_counts)

    def item_count(self, kinds: frozenset[str] | None = None) -> float:
        """Return the number of items of these kinds; None: of all kinds."""
        counts = self._count_by_kind
        return float(sum(counts.values() if kinds is None else (counts.get(kind, 0) for kind in kinds)))

    def kinds_of(self, node_type: Type) -> frozenset[str] | None:
        """Return the counted kinds that a node of this type may have; None for any."""
        if node_type.kinds is not None or not node_type.labels:
            return node_type.kinds
        return self.kinds_with_labels(node_type.labels)

    def kinds_with_labels(self, labels: Set[str]) -> frozenset[str] | None:
        """Return the counted kinds that have all these labels; None if they were not counted."""
        kinds = {kind for kind, its_labels in self.label_sets if labels <= its_labels}
        return frozenset(kinds | (labels & self._count_by_kind.keys())) if kinds else None

    def kinds_at(self, relation_kinds: tuple[str, ...] | None, direction: Direction) -> frozenset[str]:
        """Return the kinds of the nodes that have such relations."""
        return frozenset(self._count_ends(relation_kinds, direction))

    def relation_count(
        self, node_kinds: frozenset[str] | None, relation_kinds: tuple[str, ...] | None, direction: Direction
    ) -> int:
        """Return how many relations of these kinds all nodes of the kinds `node_kinds` have together."""
        counts = self._count_ends(relation_kinds, direction)
        return sum(count for kind, count in counts.items() if node_kinds is None or kind in node_kinds)

    def _count_ends(self, relation_kinds: tuple[str, ...] | None, direction: Direction) -> Mapping[str, int]:
        counts: dict[str, int] = {}
        for relation, node, its_direction, count in self.relation_counts:
            if (relation_kinds is None or relation in relation_kinds) and direction in ("any", its_direction):
                counts[node] = counts.get(node, 0) + count
        return counts

    def max_degree(self, relation_kinds: tuple[str, ...] | None, direction: Direction) -> int:
        """Return the largest number of relations of a single kind that one node has; `relation_kinds` None: of any
        kind."""
        return max(
            (
                count
                for kind, its_direction, count in self.max_degrees
                if direction in ("any", its_direction) and (relation_kinds is None or kind in relation_kinds)
            ),
            default=0,
        )

    def skew(self, relation_kinds: tuple[str, ...] | None, direction: Direction) -> float:
        """Return how many times more of these relations than the average node one has that was reached by them."""
        degree = self.average_degree(self.kinds_at(relation_kinds, direction), relation_kinds, direction)
        hub_degrees = (
            count
            for kind, its_direction, count in self.hub_degrees
            if direction in ("any", its_direction) and (relation_kinds is None or kind in relation_kinds)
        )
        return max(1.0, max(hub_degrees, default=0) / max(1.0, degree))

    def fraction(self, kinds: frozenset[str] | None) -> float:
        """Return the fraction of all items that are of these kinds."""
        total = self.item_count()
        return self.item_count(kinds) / total if total else 1.0

    def average_degree(
        self, node_kinds: frozenset[str] | None, relation_kinds: tuple[str, ...] | None, direction: Direction
    ) -> float:
        """Return how many relations of these kinds a node of the kinds `node_kinds` has on average."""
        nodes = self.item_count(node_kinds)
        return self.relation_count(node_kinds, relation_kinds, direction) / nodes if nodes else 0.0


UNKNOWN = Statistics()


def round_to_power_of_two(count: int) -> int:
    """Round to the nearest power of two; 0 stays 0."""
    return 0 if count <= 0 else int(1 << (max(count * 4 // 3, 1).bit_length() - 1))
