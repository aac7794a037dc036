"""Nodes, relations and paths as values of expressions, and the interface through which functions read more of the
graph.

The engine creates the values and implements the interface.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Protocol

from memql.types.plain_nodes import ACCESS_PROPERTIES, PLAIN_KIND
from memql.types.values import FOREVER, Value, instant


@dataclass(slots=True, eq=False, weakref_slot=True)
class Node:
    """One version of an item.

    `state` is the engine's record of the version, which results return. `time` is the number of the read time, among
    those of the query, at which it was read. Updating clauses change it in place, so that all rows see the change.
    """

    id: str
    kind: str
    labels: tuple[str, ...]
    properties: Mapping[str, Value]
    state: Any
    time: int = 0
    is_deleted: bool = False

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Node) and self.id == other.id

    def __hash__(self) -> int:
        return hash(self.id)


@dataclass(slots=True, eq=False, weakref_slot=True)
class Relation:
    """One version of a relation. `GraphAccess` returns its endpoints."""

    id: str
    kind: str
    weight: float
    properties: Mapping[str, Value]
    state: Any
    time: int = 0
    is_plain: bool = False
    """Whether one of its ends is a plain node."""
    is_deleted: bool = False

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Relation) and self.id == other.id

    def __hash__(self) -> int:
        return hash(self.id)


@dataclass(frozen=True, slots=True)
class Change:
    """Who created or retired a version, and why; `reason` is empty if none was given."""

    actor: str
    reason: str


@dataclass(frozen=True, slots=True)
class Path:
    """The nodes of a path, and the relations between them."""

    nodes: tuple[Node, ...]
    relations: tuple[Relation, ...]


Datum = Any
"""A value, node, relation or path, or a list or map of them. The type of the expression says which."""

TIME_PROPERTIES = ("valid_from", "valid_to", "recorded_at", "retired_at")
NODE_PROPERTIES = frozenset({"id", "kind", "labels", "version", "owner", "domain", *TIME_PROPERTIES})
RELATION_PROPERTIES = frozenset({"id", "kind", "weight", "version", *TIME_PROPERTIES})


def node_property(node: Node, name: str) -> Datum:
    """Return a property of a node, built in or declared; None if it has none of that name."""
    if name not in NODE_PROPERTIES:
        return node.properties.get(name)
    if name in TIME_PROPERTIES:
        return finite_instant(getattr(node.state, name))
    return list(node.labels) if name == "labels" else getattr(node.state, name)


def relation_property(relation: Relation, name: str) -> Datum:
    """Return a property of a relation, built in or declared; None if it has none of that name."""
    if name not in RELATION_PROPERTIES:
        return relation.properties.get(name)
    return finite_instant(getattr(relation.state, name)) if name in TIME_PROPERTIES else getattr(relation.state, name)


def entity_property(entity: Node | Relation, name: str) -> Datum:
    """Return a property as a query sees it: on plain nodes and their relations, names such as `id` are the user's."""
    if isinstance(entity, Node):
        is_own = entity.kind == PLAIN_KIND and name not in ACCESS_PROPERTIES
        return entity.properties.get(name) if is_own else node_property(entity, name)
    if not entity.is_plain:
        return relation_property(entity, name)
    # LINK and `relate` set a weight without the property.
    return entity.properties.get(name, entity.weight if name == "weight" and entity.weight != 1 else None)


def finite_instant(us: int) -> datetime | None:
    """Convert microseconds to a datetime; return None for `FOREVER`."""
    return None if us >= FOREVER else instant(us)


@dataclass(frozen=True, slots=True)
class EmptyGraph:
    """A graph without content, for expressions that are evaluated before any row is read, such as the time of AS OF."""

    query_time: datetime

    def random_number(self) -> float | None:
        return None

    def endpoints(self, relation: Relation) -> tuple[Node | None, Node | None]:
        return None, None

    def stream(self, node: Node) -> Node | None:
        return None

    def sources(self, node: Node) -> Sequence[Node]:
        return ()

    def history(self, version: Node | Relation) -> Sequence[Node | Relation]:
        return ()

    def change(self, version: Node | Relation, *, retirement: bool) -> Change | None:
        return None

    def similarity(self, left: Node, right: Node) -> float | None:
        return None

    def importance_reasons(self, node: Node) -> list[tuple[str, float]]:
        return []

    def labelled_sentences(self, node: Node) -> Sequence[tuple[str, Mapping[str, float]]]:
        return ()

    def state_value(self, node: Node, name: str) -> int | float | datetime | None:
        return None


class GraphAccess(Protocol):
    """What functions can read in addition to their arguments."""

    @property
    def query_time(self) -> datetime:
        """Return the time when the statement was received; it is the same for the whole statement."""
        ...

    def random_number(self) -> float | None:
        """Return a random number from 0 up to but not including 1; None where random numbers are not available."""
        ...

    def endpoints(self, relation: Relation) -> tuple[Node | None, Node | None]:
        """Return the source and the target of a relation; None for one that is not visible."""
        ...

    def stream(self, node: Node) -> Node | None:
        """Return the stream to which an event belongs, or the event that a memory quotes; None if there is none."""
        ...

    def sources(self, node: Node) -> Sequence[Node]:
        """Return the events that the node was derived from, directly or through other nodes."""
        ...

    def history(self, version: Node | Relation) -> Sequence[Node | Relation]:
        """Return all versions of the item or relation recorded at the read time of `version`, oldest first."""
        ...

    def change(self, version: Node | Relation, *, retirement: bool) -> Change | None:
        """Return who recorded a version and why, or with `retirement` who retired it.

        The result is None if that had not happened at the read time of the version.
        """
        ...

    def similarity(self, left: Node, right: Node) -> float | None:
        """Return the cosine similarity of the embeddings of two nodes; None if one of them has no embedding."""
        ...

    def importance_reasons(self, node: Node) -> list[tuple[str, float]]:
        """Return what makes a node important now, each with a weight from 0 to 1."""
        ...

    def labelled_sentences(self, node: Node) -> Sequence[tuple[str, Mapping[str, float]]]:
        """Return the sentences of a node's text, each with the probabilities of the labels that it has."""
        ...

    def state_value(self, node: Node, name: str) -> int | float | datetime | None:
        """Return the current state value `name` of a node."""
        ...
