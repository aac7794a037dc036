"""The writes that make the relations of a field equal to a link table."""

from collections.abc import Iterator, Sequence
from typing import Any

from . import statements
from .difference import Difference
from .ends import Targets, change_link, check_single_ends
from .fields import OWNER, Field, Relation
from .rows import Rows, to_hashable
from .steps import Change, Step
from .stored import Link, Node


def find_ends(rows: Rows) -> tuple[Field, Field]:
    """Return the fields of the columns that name the near and the far end."""
    near, far = (field for field in rows.key_fields if field.relation)
    return near, far


class LinkDifference(Difference[Link]):
    """`near` and `far` have the nodes that the table can name. Relations at other nodes are left alone."""

    def __init__(
        self, rows: Rows, links: Sequence[Link], near: Sequence[Node], far: Sequence[Node], *, deletes: bool
    ) -> None:
        assert rows.names.link
        self._relation: Relation = rows.names.link
        self._columns = find_ends(rows)
        self._key_properties = [field for field in rows.key_fields if field in rows.properties]
        self._near = Targets.of_stored(rows, self._columns[0], near)
        self._far = Targets.of_stored(rows, self._columns[1], far)
        super().__init__(rows, self._list_keys(rows, links), deletes=deletes)

        self._additions = list(filter(None, map(self._create_link, self.new_rows)))
        self._replace_single_links()
        deleted = set(self.deleted.values())
        kept = [link for link in links if link not in deleted]
        check_single_ends(rows, self._relation, kept, self._additions, self._columns)

    def check_deletions(self) -> None:
        if self.deletes:  # Otherwise only replaced relations go.
            super().check_deletions()

    def list_steps(self) -> list[Step]:
        type_ = self.rows.type
        deletions = [self._change(link, None, {}, key) for key, link in self.deleted.items()]
        updates = [
            self._change(link, row, {"values": self.updates[row]})
            for row, link in enumerate(self.matches)
            if link and row in self.updates
        ]
        has_single_end = self._relation.is_single or self._relation.is_exclusive
        early_codes = ("TYPE_VIOLATION",) if deletions and has_single_end else ()
        return [
            Step(statements.delete_links(type_, self._relation), deletions),
            Step(statements.update_links(type_, self._relation), updates),
            Step(statements.create_links(type_, self._relation, self._key_properties), self._additions, early_codes),
        ]

    def _list_keys(self, rows: Rows, links: Sequence[Link]) -> Iterator[tuple[Any, Link]]:
        for link in links:
            near = self._near.by_id.get(link.near)
            far = self._far.by_id.get(link.far)
            if near is None or far is None:
                continue

            key = [self._near.keys[near], self._far.keys[far]]
            key += [to_hashable(rows.normalize(field, link.values[field])) for field in self._key_properties]
            if OWNER in rows.values:
                owners = {node.owner for node in (near, far)} - {None}
                if len(owners) > 1:  # No row can name the nodes of two users.
                    continue
                key.insert(0, owners.pop())
            yield tuple(key), link

    def _create_link(self, row: int) -> Change | None:
        near = self._near.find(row, self.rows.values[self._columns[0]][row])
        far = self._far.find(row, self.rows.values[self._columns[1]][row])
        if near is None or far is None:
            return None
        return change_link(near, far, row, self.describe_new(row, self._key_properties))

    def _replace_single_links(self) -> None:
        """Delete the missing relations whose place in a field for a single node a new one takes."""
        near_ids = {change.parameters["n"].id for change in self._additions if self._relation.is_single}
        far_ids = {change.parameters["t"].id for change in self._additions if self._relation.is_exclusive}
        for key, link in list(self.missing.items()):
            if link.near in near_ids or link.far in far_ids:
                self.deleted[key] = self.missing.pop(key)

    def _change(self, link: Link, row: int | None, parameters: dict[str, Any], key: Any = None) -> Change:
        near = self._near.by_id[link.near]
        far = self._far.by_id[link.far]
        return change_link(near, far, row, {"r": link.id, **parameters}, key)
