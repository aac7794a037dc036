"""The writes that make the nodes of a type, and the relations of their foreign keys, equal to a table."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from . import statements
from .cells import quote_value
from .difference import Difference, is_complete
from .ends import Targets, change_link, check_single_ends
from .fields import OWNER, Field, Relation
from .results import TableChange
from .rows import Rows, join_keys, list_targets, quote_key, to_hashable
from .steps import Change, Step
from .stored import Link, Node, Owners
from .unique_values import check_unique_values, list_checked_keys, order_updates


def list_compared_fields(rows: Rows) -> list[Field]:
    """Return the fields that must be read of the stored nodes."""
    unique_fields = [field for key in list_checked_keys(rows) for field in key]
    own_keys = [relation.key for relation in rows.relations.values() if relation.target is rows.type]
    owner = [OWNER] if OWNER in rows.values else []
    return list(dict.fromkeys([*owner, *rows.properties, *unique_fields, *own_keys]))


def list_keys(rows: Rows, nodes: Sequence[Node]) -> list[Any]:
    """Return the keys of stored nodes in the form that those of the rows have: an ID may be stored as a number."""
    columns = []
    for field in rows.key_fields:
        known = set(rows.values[field])
        values = [to_hashable(node.values[field]) for node in nodes]
        columns.append([value if value in known else rows.normalize(field, value) for value in values])
    return join_keys(columns)


class NodeDifference(Difference[Node]):
    """Call `add_deleted_nodes` and `check_nodes`, and then `compare_relations` for each foreign key."""

    def __init__(self, rows: Rows, nodes: Sequence[Node], owners: Owners, *, deletes: bool) -> None:
        keys = list_keys(rows, nodes)
        super().__init__(rows, zip(keys, nodes, strict=True), deletes=deletes)
        keyless = [node for key, node in zip(keys, nodes, strict=True) if not is_complete(key)]
        self._kept_nodes = [*keyless, *self.missing.values()]

        self._nodes = [node or self._plan_node(row, owners) for row, node in enumerate(self.matches)]
        self._predecessors: dict[int, set[int]] = {}
        self._unlink_steps: list[Step] = []
        self._link_steps: list[Step] = []

    def add_deleted_nodes(self, nodes: Sequence[Node]) -> None:
        """Let new rows restore the nodes that had their keys; of several, the last."""
        by_key = dict(zip(list_keys(self.rows, nodes), nodes, strict=True))
        owners = self.rows.values.get(OWNER)
        for row in self.new_rows:
            node = by_key.get(self.rows.keys[row])
            if node and (not owners or node.owner == owners[row]):
                self.restored[row] = self._nodes[row] = node

    def check_nodes(self) -> None:
        for row, owner in enumerate(self.rows.values.get(OWNER, ())):
            # Only the key of a type with authors lacks the owner.
            if (former := self._nodes[row].owner) != owner:
                message = f"this node belongs to {quote_value(former)}, and its owner can't be changed"
                self.rows.add_problem(row, OWNER, "OTHER_OWNER", message, "delete the node first")

        former_nodes = {node: row for row, node in enumerate(self._nodes) if node.id}
        self._predecessors = check_unique_values(
            self.rows,
            self._read_final,
            former_nodes,
            set(self.restored.values()),
            self._kept_nodes,
            self.deleted.values(),
        )

    def compare_relations(self, field: Field, relation: Relation, links: Sequence[Link], far: Sequence[Node]) -> None:
        """Compare a foreign key with the stored `links`. `far` has the nodes of its type, if that is another."""
        rows = self.rows
        is_within_type = relation.target is rows.type
        targets = self._index_own_nodes(field, relation) if is_within_type else Targets.of_stored(rows, field, far)
        deleted_ends = {node.id: node for node in self.deleted.values()}

        by_near: defaultdict[str | None, list[Link]] = defaultdict(list)
        for link in links:
            by_near[link.near].append(link)

        additions: list[Change] = []
        removals: dict[Link, Change] = {}
        for row, (node, value) in enumerate(zip(self._nodes, rows.values[field], strict=True)):
            wanted = list(filter(None, (targets.find(row, key) for key in list_targets(value))))
            wanted_ids = {target.id for target in wanted}
            stored = by_near.get(node.id, ())
            for link in stored:
                # A relation to a node that the sync doesn't cover stays.
                if link.far not in wanted_ids and (target := targets.by_id.get(link.far) or deleted_ends.get(link.far)):
                    self.changed_rows.add(row)
                    removals[link] = change_link(node, target, row, {"r": link.id})

            stored_ids = {link.far for link in stored}
            for target in (target for target in wanted if target.id not in stored_ids):
                self.changed_rows.add(row)
                additions.append(change_link(node, target, row, {"values": {}} if relation.properties else {}))

        kept = [
            link for link in links if link not in removals and deleted_ends.keys().isdisjoint((link.near, link.far))
        ]
        check_single_ends(rows, relation, kept, additions, (field, field))

        # Those at a deleted node go with it.
        unlinks = [change for link, change in removals.items() if link.far not in deleted_ends]
        early_codes = ("TYPE_VIOLATION",) if len(kept) < len(links) else ()
        self._unlink_steps.append(Step(statements.delete_links(rows.type, relation), unlinks))
        self._link_steps.append(Step(statements.create_links(rows.type, relation), additions, early_codes))

    def summarize(self) -> TableChange:
        change = super().summarize()
        return replace(change, notices=(*change.notices, *self._describe_moves(change)))

    def list_restoring_steps(self) -> list[Step]:
        """Return the writes that come before all others. Deletions are first, since they free unique values."""
        deletions = [Change(node.journal, {"n": node}, None, key) for key, node in self.deleted.items()]
        restorations = [Change(node.journal, {"n": node}, row) for row, node in self.restored.items()]
        return [
            Step(statements.delete_nodes(self.rows.type), deletions),
            Step(None, restorations, ("NOT_UNIQUE",) if deletions else ()),
        ]

    def list_steps(self) -> list[Step]:
        new_rows = [row for row in self.new_rows if row not in self.restored]
        return [
            *self.list_restoring_steps(),
            *self._unlink_steps,
            *self._list_update_steps(),
            self._create_nodes([row for row in new_rows if row not in self._predecessors]),
            self._create_nodes([row for row in new_rows if row in self._predecessors], "NOT_UNIQUE"),
            *self._link_steps,
        ]

    def list_trial_steps(self) -> list[Step]:
        """The server can't preview an update of a node that is still deleted, so it checks the size of the row's
        values as those of a new node."""
        key = self._list_merged_fields()
        changes = []
        for row, node in self.restored.items():
            parameters = {f"key{number}": self.rows.values[field][row] for number, field in enumerate(key)}
            values = {
                field.property: self.rows.values[field][row] for field in self.rows.properties if field not in key
            }
            changes.append(Change(node.journal, {**parameters, "values": values}, row))
        statement = statements.create_nodes(self.rows.type, key, returns_ids=False)
        return [Step(statement, changes, ("NOT_UNIQUE", "TYPE_VIOLATION"))]

    def _plan_node(self, row: int, owners: Owners) -> Node:
        type_ = self.rows.type
        owner = self.rows.values[OWNER][row] if owners.name is None else type_.team_owner or owners.name
        return Node(None, owners.find_journal(type_, owner), {OWNER: owner})

    def _read_final(self, row: int, field: Field) -> Any:
        """Return the value that the node of a row has after the sync."""
        if field in self.rows.values:
            return self.rows.values[field][row]
        node = self._nodes[row]
        return self.rows.normalize(field, node.values.get(field, field.default))

    def _index_own_nodes(self, field: Field, relation: Relation) -> Targets:
        keys = [(node, self.rows.normalize(relation.key, node.values[relation.key])) for node in self._kept_nodes]
        keys += [(node, self._read_final(row, relation.key)) for row, node in enumerate(self._nodes)]
        return Targets(self.rows, field, keys)

    def _list_update_steps(self) -> list[Step]:
        def update(row: int, *, is_tied: bool = False) -> Change:
            node = self._nodes[row]
            return Change(node.journal, {"n": node, "values": self.updates[row]}, row, is_tied=is_tied)

        predecessors = {row: others for row, others in self._predecessors.items() if row in self.updates}
        early = [update(row) for row in self.updates if row not in predecessors]
        late = [update(row, is_tied=row != group[0]) for group in order_updates(predecessors) for row in group]

        statement = statements.update_nodes(self.rows.type)
        return [Step(statement, early), Step(statement, late, ("NOT_UNIQUE",))]

    def _list_merged_fields(self) -> list[Field]:
        """Return the fields in the pattern of a new node, which is the only place where it can get an owner."""
        return list(dict.fromkeys([*self.rows.key_fields, *([OWNER] if OWNER in self.rows.values else [])]))

    def _create_nodes(self, new_rows: Sequence[int], *early_codes: str) -> Step:
        key = self._list_merged_fields()
        returns_ids = bool(self.rows.relations)

        changes = []
        for row in new_rows:
            node = self._nodes[row]
            changes.append(
                Change(node.journal, self.describe_new(row, key), row, new_node=node if returns_ids else None)
            )
            if returns_ids:
                changes[-1].parameters["number"] = row
        return Step(statements.create_nodes(self.rows.type, key, returns_ids=returns_ids), changes, early_codes)

    def _describe_moves(self, change: TableChange) -> list[str]:
        """Return a notice if rows seem to have changed their owner, who then still has the former node."""
        if self.rows.key_fields[0] is not OWNER or len(self.rows.key_fields) == 1:
            return []
        missing = {key[1:] for key in change.missing}
        moved = [key for key in (*change.created, *change.restored) if key[1:] in missing]
        if not moved:
            return []
        count = f"rows with a key that another owner's missing node has: {len(moved):,}, such as {quote_key(moved[0])}"
        return [f"{count}; that owner keeps the node until a sync deletes it"]
