"""What a principal reads beyond its own items and the organization's, by its teams and by the rules of types."""

from collections.abc import Iterable
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Reach:
    """It reads all items of the `team_owners`, and everybody's nodes with one of the `labels`. Only the `kinds` have
    types: a memory with such a label stays private."""

    team_owners: frozenset[str] = frozenset()
    labels: frozenset[str] = frozenset()
    kinds: frozenset[str] = frozenset()

    def has_node(self, kind: str, labels: Iterable[str]) -> bool:
        return kind in self.kinds and not self.labels.isdisjoint((kind, *labels))


NO_REACH = Reach()
