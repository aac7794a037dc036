"""The plain nodes and the relations between them that a statement creates in bulk.

Their values were checked for all rows at once. They become the same events as those of single commands.
"""

from collections.abc import Iterable, Sequence, Set
from dataclasses import dataclass

from memql.catalog.catalog import Catalog
from memql.types.values import Value, convert_value


@dataclass(slots=True, eq=False)
class NewNode:
    labels: tuple[str, ...]
    owner: str
    domain: str
    properties: dict[str, Value]


type End = NewNode | int
"""A new node, or the root of a stored one."""


@dataclass(slots=True, eq=False)
class NewRelation:
    kind: str
    source: End
    target: End
    properties: dict[str, Value]

    @property
    def weight(self) -> float:
        if "weight" not in self.properties:
            return 1.0
        number = convert_value(self.properties["weight"], "float")
        return number if isinstance(number, float) else 1.0


NewRow = NewNode | NewRelation


@dataclass(frozen=True, slots=True)
class BulkRows:
    """`rows` are in the order of their creation, and so are their `ids`."""

    rows: Sequence[NewRow]
    ids: Sequence[str]
    labels: Set[str]
    relation_kinds: Set[str]
    read_versions: Sequence[int]
    """The dense ids of the stored nodes that the statement has matched. They must still be current at the commit."""


def has_own_rules(catalog: Catalog, labels: Iterable[str], relation_kinds: Iterable[str]) -> bool:
    """Return whether one of these names is that of a kind with rules which only single commands check."""
    relations = (catalog.relation(kind, is_plain=True) for kind in relation_kinds)
    if any(not kind or kind.properties or kind.acyclic or kind.lasting for kind in relations):
        return True
    return not catalog.kinds.keys().isdisjoint(labels)
