"""The nodes and relations that a sync has read, and the journals that have them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from .fields import OWNER, Field, NodeType

HOME = "home"


@dataclass(slots=True, eq=False)
class Node:
    """A node with the `values` that were read of it. That of a new row has no `id` until it is created."""

    id: str | None
    journal: str
    values: Mapping[Field, Any]

    @property
    def owner(self) -> str | None:
        """Its owner, if that was read."""
        return self.values.get(OWNER)


@dataclass(slots=True, eq=False)
class Link:
    """A stored relation. `near` is the ID of its end of the table's type, and `far` that of the other."""

    id: str
    near: str
    far: str
    values: Mapping[Field, Any]


@dataclass(frozen=True, slots=True)
class Owners:
    """Whose private nodes a sync covers: those of the user `name`, or if that is None those of all users.

    `partitions` has the partition of each user in the table. A tenant without partitions ignores names of journals.
    """

    name: str | None
    partition_count: int
    partitions: dict[str, int]

    def list_journals(self, types: Sequence[NodeType]) -> list[str]:
        """Return the journals with the nodes of a type, or with the relations between two."""
        if not any(type_.is_private for type_ in types):
            return [HOME]
        if self.name is not None:
            return [f"user:{self.name}"]
        return list(map(str, range(self.partition_count))) or [HOME]

    def add_parameter(self, statement: str, parameters: dict[str, object]) -> dict[str, object]:
        return {**parameters, "owner": self.name} if "$owner" in statement else parameters

    def find_journal(self, type_: NodeType, owner: str) -> str:
        """Return the journal of a new node of this owner."""
        if type_.is_private and owner in self.partitions:
            return str(self.partitions[owner])
        return self.list_journals([type_])[0]
