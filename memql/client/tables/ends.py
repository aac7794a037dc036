"""Find the nodes that foreign keys name, and check the fields that lead to a single node."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any

from .cells import quote_value
from .fields import OWNER, Field, Relation
from .rows import Rows, to_hashable
from .steps import Change
from .stored import HOME, Link, Node


class Targets:
    """The nodes that the column of `field` can name. `keys` has each with its key after the sync."""

    def __init__(self, rows: Rows, field: Field, keys: Iterable[tuple[Node, Any]]) -> None:
        assert field.relation
        self._rows = rows
        self._field = field
        self._relation = field.relation
        self._has_owners = OWNER in rows.values and field.relation.target.is_private

        self._by_key: dict[tuple[str | None, Any], Node] = {}
        self.by_id: dict[str | None, Node] = {}
        self.keys: dict[Node, Any] = {}
        for node, key in keys:
            self.keys[node] = to_hashable(key)
            self._by_key[node.owner if self._has_owners else None, self.keys[node]] = node
            self.by_id[node.id] = node

    @classmethod
    def of_stored(cls, rows: Rows, field: Field, nodes: Iterable[Node]) -> Targets:
        assert field.relation
        key = field.relation.key
        return cls(rows, field, ((node, rows.normalize(key, node.values[key])) for node in nodes))

    def find(self, row: int, key: Any) -> Node | None:
        """Return the node that a row names. If there is none, add a problem."""
        owner = self._rows.values[OWNER][row] if self._has_owners else None
        node = self._by_key.get((owner, to_hashable(key)))
        if node is None:
            subject = f"`{self._relation.target.name}`" + (f" of {quote_value(owner)}" if owner else "")
            message = f"no {subject} has the {self._relation.key.name} {quote_value(key)}"
            self._rows.add_problem(row, self._field, "NOT_FOUND", message, "correct it, or sync that type first")
        return node


def change_link(near: Node, far: Node, row: int | None, parameters: dict[str, Any], key: Any = None) -> Change:
    """Return a change of a relation, in the journal of its private end."""
    journal = far.journal if near.journal == HOME else near.journal
    return Change(journal, {"n": near, "t": far, **parameters}, row, key)


def check_single_ends(
    rows: Rows, relation: Relation, kept: Sequence[Link], new: Sequence[Change], columns: tuple[Field, Field]
) -> None:
    """Add a problem for each `new` relation that would be the second in a field for a single node. `columns` are the
    fields to blame for the near and the far end."""
    ends = (
        ("n", rows.type, relation.is_single, columns[0], [link.near for link in kept]),
        ("t", relation.target, relation.is_exclusive, columns[1], [link.far for link in kept]),
    )
    for variable, type_, is_single, column, ids in ends:
        occupied = set(ids)
        row_lists: defaultdict[Node, list[int]] = defaultdict(list)
        for change in new if is_single else ():
            assert change.row is not None
            row_lists[change.parameters[variable]].append(change.row)

        for node, (first, *others) in row_lists.items():
            rule = f"this `{type_.name}` can have only one relation `{relation.type}`"
            if node.id in occupied:
                hint = "remove that relation, or make the field a list"
                rows.add_problem(first, column, "NOT_UNIQUE", f"{rule}, and it keeps another", hint)
            for row in others:
                message = f"{rule}, and it is also in {rows.locate(first)}"
                rows.add_problem(row, column, "NOT_UNIQUE", message, "only one row can have it")
