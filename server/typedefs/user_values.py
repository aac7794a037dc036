"""Count what users have written before a rule that would have forbidden it. The new types would vouch for that.

A record doesn't have the role of its actor. So a user is whoever wrote their own private node, or one of a type with
authors, apart from the administrator who applies the file.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import numpy as np

from engine.database.journal.provenance import read_creations
from engine.database.query.item_queries.typed_nodes import TypedNodes
from engine.database.query.lazy_values import LazyGraph
from engine.database.read.read_view import ReadView
from engine.model.principal import CONSOLIDATION_ID, INTERNAL_PREFIX
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from engine.runtime.cancellation import current_cancellation
from memql.catalog.access_rules import NO_RULE, AccessRule, is_team_owner
from memql.types.field_values import to_comparable
from memql.types.values import is_identical
from server.typedefs.checks import assume_types
from server.typedefs.definitions import NodeType, PropertyField, RelationField, TypeDefinitions

_NODES_PER_READ = 2_000
_ADVICE = "check them, and have the staff correct or delete what is wrong"


@dataclass(frozen=True, slots=True)
class _NewRules:
    """What users could choose in the nodes of a type until now, and no longer may."""

    node: NodeType
    had_authors: bool
    is_closed: bool
    """Whether they may no longer create its nodes."""
    closed_fields: list[PropertyField | RelationField]
    tied_fields: list[PropertyField | RelationField]
    """Those that have to name their writer."""

    @property
    def subjects(self) -> list[str]:
        fields = (f"{self.node.name}.{field.name}" for field in (*self.closed_fields, *self.tied_fields))
        return [self.node.name] if self.is_closed else list(dict.fromkeys(fields))


def describe_user_values(view: ReadView, old: TypeDefinitions | None, new: TypeDefinitions) -> list[str]:
    """Return a warning for each type and field that has such values. The view is that of an administrator."""
    # Like the check of the data, this has no time limit.
    cancellation = current_cancellation()
    view = replace(assume_types(view, new), is_overdue=lambda: cancellation.is_cancelled)
    old_nodes = {node.label: node for node in old.nodes.values()} if old else {}

    warnings: list[str] = []
    unseen: list[str] = []
    for node in new.nodes.values():
        old_node = old_nodes.get(node.label)
        rules = _find_new_rules(old_node, node)
        if not rules.subjects:
            continue
        warnings += _UserValues(view, new, rules).describe()
        # The home can't read the partitions. A new tenant's first file would always get this warning.
        if view.catalog.partitions and node.is_private and old:
            unseen += rules.subjects

    if unseen:
        names = ", ".join(f"`{name}`" for name in unseen)
        warnings.append(f"users could write {names} until now, and what their partitions have isn't counted: {_ADVICE}")
    return warnings


def _find_new_rules(old: NodeType | None, new: NodeType) -> _NewRules:
    """Without a type or a field, users could write anything into their private nodes."""
    old_fields = {_identify(field): field for field in _list_fields(old)} if old else {}
    closed_fields = []
    tied_fields = []
    for field in _list_fields(new):
        old_field = old_fields.get(_identify(field))
        if old and not (_is_open(old, old_field.access) if old_field else old.is_private and _is_open(old, NO_RULE)):
            continue
        if not _is_open(new, field.access):
            closed_fields.append(field)
        # Stored values may not fit `@user`, even if the old definitions had it.
        elif _is_user_key(field) or (field.is_caller and not (old_field and old_field.is_caller)):
            tied_fields.append(field)

    had_authors = old is not None and old.has_authors
    is_closed = (old is None or old.is_open_to_users("create")) and not new.is_open_to_users("create")
    return _NewRules(new, had_authors, is_closed, closed_fields, tied_fields)


def _list_fields(node: NodeType) -> list[PropertyField | RelationField]:
    """Return the fields that can have rules. A relation has those of the node at its start."""
    relations = [field for field in node.relations if field.direction == "out" or field.is_caller]
    return [*node.properties, *relations]


def _identify(field: PropertyField | RelationField) -> tuple[str, ...]:
    return (field.property,) if isinstance(field, PropertyField) else (field.relation_type, field.direction)


def _is_open(node: NodeType, rule: AccessRule) -> bool:
    may_create = node.is_open_to_users("create") and node.is_open_to_users("create", rule)
    return may_create or node.is_open_to_users("update", rule)


def _is_user_key(field: PropertyField | RelationField) -> bool:
    return isinstance(field, PropertyField) and field.is_user


class _UserValues:
    """Counts them in the nodes of one type."""

    def __init__(self, view: ReadView, types: TypeDefinitions, rules: _NewRules) -> None:
        self._view = view
        self._types = types
        self._rules = rules
        self._node_count = 0
        self._field_counts: Counter[PropertyField | RelationField] = Counter()

    def describe(self) -> Iterator[str]:
        for candidates in self._read_candidates():
            nodes = self._count_values(candidates)
            for field in (*self._rules.closed_fields, *self._rules.tied_fields):
                if isinstance(field, RelationField) and nodes:
                    self._count_relations(field, nodes)

        name = self._rules.node.name
        if self._node_count:
            yield f"users have created {self._node_count:,} of the nodes of `{name}`, which they may not now: {_ADVICE}"
        for field, count in self._field_counts.items():
            reason = "that don't name their writer" if field in self._rules.tied_fields else "which they may not now"
            yield f"users have written {count:,} of the values of `{name}.{field.name}`, {reason}: {_ADVICE}"

    def _read_candidates(self) -> Iterator[list[ItemState]]:
        view = self._view
        columns = view.scope.columns
        versions = view.scope.list_versions(view.scope.visible_mask)
        if not self._rules.had_authors:
            is_private = columns.column("domain")[versions] != DOMAINS.index("organization")
            is_own = columns.column("owner")[versions] == columns.codes.get(view.scope.principal.id, -1)
            versions = versions[is_private & ~is_own]

        versions = versions[TypedNodes(LazyGraph(view, view.now), self._rules.node.label).contains(versions)]
        for start in range(0, len(versions), _NODES_PER_READ):
            view.check_deadline()
            yield [
                node for node in view.items(versions[start : start + _NODES_PER_READ]) if not is_team_owner(node.owner)
            ]

    def _count_values(self, nodes: Sequence[ItemState]) -> list[ItemState]:
        """Count the nodes and their properties. Return the nodes that don't count as a whole."""
        view = self._view
        histories = [view.history(node.id) if node.version > 1 else [node] for node in nodes]
        changes = read_creations(view.index.db, [version for history in histories for version in history])

        remaining = []
        for node, history in zip(nodes, histories, strict=True):
            if self._rules.is_closed and self._find_user(node, changes[history[0].dense].actor):
                self._node_count += 1
                continue
            remaining.append(node)

            for field in (*self._rules.closed_fields, *self._rules.tied_fields):
                if isinstance(field, PropertyField) and node.properties.get(field.property) not in (
                    None,
                    field.default,
                ):
                    actor = changes[_find_last_change(history, field.property).dense].actor
                    self._count(field, self._find_user(node, actor), node.properties[field.property])
        return remaining

    def _count_relations(self, field: RelationField, nodes: Sequence[ItemState]) -> None:
        view = self._view
        by_root = {node.root: node for node in nodes}
        steps = view.expand(list(by_root), field.direction, [field.relation_type])
        relations = view.relations(steps.rows)
        changes = read_creations(view.index.db, relations)

        other = self._types.nodes[field.type.name]
        ends = {end.root: end for end in view.items(np.unique(view.scope.visible_versions(steps.ends)))}
        for relation in relations:
            near, far = (relation.source, relation.target)[:: 1 if field.direction == "out" else -1]
            if other.label in (ends[far].kind, *ends[far].labels):
                named_user = ends[far].owner if other.is_user else ends[far].properties.get(other.user_property)
                self._count(field, self._find_user(by_root[near], changes[relation.row].actor), named_user)

    def _count(self, field: PropertyField | RelationField, user: str | None, value: object) -> None:
        if user and not (field in self._rules.tied_fields and to_comparable("ID", value) == user):
            self._field_counts[field] += 1

    def _find_user(self, node: ItemState, actor: str) -> str | None:
        """Return the user who has made a change of a node; None if it wasn't a user."""
        if actor == self._view.scope.principal.id:
            return None
        if node.domain == "organization":
            return None if actor.startswith(INTERNAL_PREFIX) else actor
        # Consolidation fills a private node from what its owner has said.
        return node.owner if actor in (node.owner, CONSOLIDATION_ID) else None


def _find_last_change(history: Sequence[ItemState], name: str) -> ItemState:
    """Return the version that has given a property its present value."""
    change = history[-1]
    for version in reversed(history):
        if not is_identical(version.properties.get(name), change.properties.get(name)):
            break
        change = version
    return change
