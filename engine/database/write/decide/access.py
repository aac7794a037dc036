"""Refuse the writes that a principal may not make: by the rules of types, or else by owners and domains.

This is checked on the events of a whole record, so it holds for every command, and for what a command changes
indirectly: a merge, an accepted proposal, an undo.
"""

from collections.abc import Sequence
from datetime import datetime

import orjson

from engine.database.write.decide.decision import DecisionView
from engine.database.write.decide.grants import is_grant_to
from engine.database.write.decide.staged_view import StagedView
from engine.model.events import Event, ItemRecorded, ItemRetired, RelationRecorded, RelationRetired
from engine.model.permissions import find_types, is_permitted
from engine.model.principal import Principal
from engine.model.state import ItemState, RelationState, create_item_state
from engine.runtime.refusals import RefusedError
from memql.catalog.access_rules import NO_RULE, AccessRule, Operation, is_team_owner, to_team_name
from memql.catalog.catalog import Catalog
from memql.catalog.type_constraints import NodeConstraint
from memql.errors import forbidden, invalid
from memql.types.comparison import as_time
from memql.types.temporal.datetimes import DateTime
from memql.types.temporal.python_conversion import from_python
from memql.types.values import FOREVER, is_identical, to_plain_json

ACCESS_DENIED = "ACCESS_DENIED"
_MAX_STATEMENT_NANOS = 60 * 10**9
"""A statement reads the clock before its record is decided."""
_OWN_ITEMS_HINT = "use the domain USER, or suggest the change with the mutation `propose`"
_RELATION_HINT = "a relation belongs to the item at its start: let it start at one of yours, or use `propose`"


def is_restricted(catalog: Catalog, principal: Principal) -> bool:
    """Return whether the principal sees items that it may not change."""
    if principal.admin or principal.writes_as_staff:
        return False
    return principal.is_end_user or catalog.types.has_rules or bool(principal.reach.team_owners)


def check_access(view: DecisionView, events: Sequence[Event], principal: Principal) -> None:
    """Raise `RefusedError` unless the principal may make all of these changes. `view` is the state before them."""
    public_owners = {event.owner for event in events if type(event) is ItemRecorded and event.domain == "organization"}
    if any(map(is_team_owner, public_owners)):
        message = "all users would read this item of a team"
        raise RefusedError(
            invalid("INVALID_VALUE", message, "domain", "give the team or the domain ORGANIZATION, not both")
        )
    if not is_restricted(view.catalog, principal):
        return
    checker = _AccessChecker(view, StagedView(view, events), principal)
    # Whether a relation needs a right of its own depends on what the record does with its ends.
    for event in events:
        if isinstance(event, ItemRecorded | ItemRetired):
            checker.check_item(event)
    for event in events:
        if isinstance(event, RelationRecorded | RelationRetired):
            checker.check_relation(event)


class _AccessChecker:
    def __init__(self, before: DecisionView, after: DecisionView, principal: Principal) -> None:
        self._before = before
        self._after = after
        self._principal = principal
        self._created_roots: set[int] = set()
        self._deleted_roots: set[int] = set()
        self._last_versions: dict[int, ItemState] = {}

    # Items

    def check_item(self, event: ItemRecorded | ItemRetired) -> None:
        """Check each version, since the history shows those that a later step of the record replaces."""
        old = self._last_versions.get(event.root)
        if old is None and event.root < self._before.next_dense:
            old = self._before.item_by_root(event.root)

        if isinstance(event, ItemRetired):
            assert old, "an item is recorded before it is retired"
            self._deleted_roots.add(event.root)
            if not is_grant_to(old, self._principal):  # Its recipient may decline a grant.
                self._require_all(old, "delete")
            return

        new = create_item_state(event, 0, self._before.recorded_at)
        self._last_versions[event.root] = new
        if old is None or old.retired or event.root in self._created_roots:
            self._created_roots.add(event.root)
            self._check_creation(new, old)
        else:
            self._check_update(old, new)
        self._check_declared(old, new)

    def _check_creation(self, item: ItemState, old: ItemState | None) -> None:
        self._require_all(item, "create")
        is_restored = old is not None and old.retired
        for type_ in self._find_types(item):
            self._check_new_fields(item, type_)
            if type_.access.delete and item.valid_to != FOREVER:  # It would delete itself.
                self._require(item, type_.access, "delete", type_.label)
            if not is_restored:
                self._check_domain(item, type_)
                self._check_creation_times(item, type_)

    def _check_new_fields(self, item: ItemState, type_: NodeConstraint) -> None:
        for field in type_.properties:
            if field.access.create and to_plain_json(item.properties.get(field.name)) != orjson.loads(field.default):
                self._require(item, field.access, "create", field.field)

    def _check_creation_times(self, item: ItemState, type_: NodeConstraint) -> None:
        """Cypher sets a `@timestamp` itself, so a customer could move her ticket to the front of a queue."""
        if self._principal.is_staff:
            return
        now = self._before.recorded_at * 1_000
        for field in type_.properties:
            time = as_time(item.properties.get(field.name)) if field.is_creation_time else None
            if isinstance(time, datetime):
                time = from_python(time)
            if isinstance(time, DateTime) and abs(time.nanos - now) > _MAX_STATEMENT_NANOS:
                message = f"only the staff may give `{field.field}` another time than the present"
                raise RefusedError(forbidden(ACCESS_DENIED, message, "", "set it to `datetime()`"))

    def _check_domain(self, item: ItemState, type_: NodeConstraint) -> None:
        """Refuse a private copy of a shared type, which would pass for the organization's record, and a public one
        of a private type with rules."""
        is_shared = type_.domain == "organization"
        is_bound = type_.access != NO_RULE or (is_shared and self._principal.is_end_user)
        if is_bound and is_shared != (item.domain == "organization"):
            message = f"every `{type_.label}` is {'a record of the organization' if is_shared else 'private'}"
            hint = f"give it the domain {type_.domain.upper()}, or another label"
            raise RefusedError(forbidden(ACCESS_DENIED, message, "domain", hint))

    def _check_update(self, old: ItemState, new: ItemState) -> None:
        old_types = self._find_types(old)
        new_types = self._find_types(new)
        names = _list_changed_properties(old, new)
        is_retimed = (old.valid_from, old.valid_to) != (new.valid_from, new.valid_to)
        if is_retimed:  # A node whose time has ended is gone for its readers.
            self._require_all(old, "delete")
        if is_retimed or old.labels != new.labels or not (names and old_types):
            self._require_all(old, "update")

        for type_ in old_types:
            self._check_changed_fields(old, type_, names)
            if type_ not in new_types:
                self._require(old, type_.access, "delete", type_.label)
        for type_ in new_types:
            if type_ not in old_types or old.valid_to <= self._before.recorded_at < new.valid_to:
                self._require(new, type_.access, "create", type_.label)
                self._check_new_fields(new, type_)
                self._check_domain(new, type_)
                self._check_creation_times(new, type_)

    def _check_changed_fields(self, item: ItemState, type_: NodeConstraint, names: set[str]) -> None:
        fields = {field.name: field for field in type_.properties}
        automatic_names = {field.name for field in type_.properties if field.is_automatic}
        for name in sorted(names - automatic_names or names):
            field = fields.get(name)
            rule = field.access if field and field.access.update else type_.access
            self._require(item, rule, "update", field.field if field else type_.label)

    def _check_declared(self, old: ItemState | None, new: ItemState) -> None:
        """A rule opens a type, and not the rest of the graph: a review can't also be a `Policy`."""
        old_types = self._find_types(old) if old else []
        types = self._find_types(new)
        if not (types or old_types) or is_permitted(self._principal, new, NO_RULE, "update"):
            return
        if not types:
            message = f"you may write this node only as a `{old_types[0].label}`"
            raise RefusedError(forbidden(ACCESS_DENIED, message, "", "delete it instead of removing its label"))

        labels = set(new.labels).difference(old.labels if old else (), (type_.label for type_ in types))
        names = _list_changed_properties(old, new) if old else set(new.properties)
        names -= {field.name for type_ in types for field in type_.properties}
        if labels or names:
            message = f"the type `{types[0].label}` has no `{min(labels | names)[:80]}`"
            raise RefusedError(forbidden(ACCESS_DENIED, message, "", "write only what the type definitions declare"))

    # Relations

    def check_relation(self, event: RelationRecorded | RelationRetired) -> None:
        """A relation changes its source, and SUPERSEDES its target too."""
        relation = event if isinstance(event, RelationRecorded) else self._after.relation(event.id)
        if relation is None:
            return
        if relation.kind == "SUPERSEDES":
            self._require_all(self._after.item_by_root(relation.target), "delete", _RELATION_HINT)

        source = self._after.item_by_root(relation.source)
        types = self._find_types(source)
        if not types:
            self._require(source, NO_RULE, "update", "", _RELATION_HINT)
        elif isinstance(event, RelationRecorded) or self._deleted_roots.isdisjoint((relation.source, relation.target)):
            self._check_typed_relation(relation, source, types)

    def _check_typed_relation(
        self, relation: RelationRecorded | RelationState, source: ItemState, types: Sequence[NodeConstraint]
    ) -> None:
        operation: Operation = "create" if source.root in self._created_roots else "update"
        target = self._after.item_by_root(relation.target)
        self._check_same_owner(source, target)
        self._check_same_owner(target, source)

        targets = {type_.label for type_ in self._find_types(target)}
        constraints = self._before.catalog.types.by_relation_type.get(relation.kind, ())
        sources = {type_.label for type_ in types}
        fields = [field for field in constraints if field.source in sources and field.target in targets]

        for type_ in types:
            ruled = [field for field in fields if field.source == type_.label and field.access.get_audiences(operation)]
            for field in ruled:
                self._require(source, field.access, operation, field.field)
            if not ruled:
                self._require(source, type_.access, operation, type_.label, _RELATION_HINT)

        declared_names = {declared.name for field in fields for declared in field.properties}
        is_declared = fields and (isinstance(relation, RelationState) or relation.properties.keys() <= declared_names)
        if not (is_declared or is_permitted(self._principal, source, NO_RULE, "update")):
            message = f"the type `{types[0].label}` has no such relation `{relation.kind[:80]}`"
            raise RefusedError(forbidden(ACCESS_DENIED, message, "", "write only what the type definitions declare"))

    def _check_same_owner(self, new: ItemState, other: ItemState) -> None:
        """A reply to a customer's ticket must be hers. Else she couldn't read it, another would, and it would outlive
        her erasure."""
        if new.root < self._before.next_dense or new.owner == other.owner or is_team_owner(other.owner):
            return
        types = [type_ for type_ in self._find_types(new) if type_.is_private and type_.access.read]
        if types and not self._principal.can_see(other.owner, other.domain):
            message = f"a new `{types[0].label}` that is connected to a node of `{other.owner}` must be theirs too"
            raise RefusedError(invalid("WRONG_OWNER", message, "owner", "give it the `owner` of that node"))

    # Refusals

    def _find_types(self, item: ItemState) -> list[NodeConstraint]:
        return find_types(self._before.catalog, item.kind, item.labels)

    def _require_all(self, item: ItemState, operation: Operation, hint: str = _OWN_ITEMS_HINT) -> None:
        """Require the permission of each type of an item."""
        rules = {type_.label: type_.access for type_ in self._find_types(item)} or {"": NO_RULE}
        for label, rule in rules.items():
            self._require(item, rule, operation, label, hint)

    def _require(
        self, item: ItemState, rule: AccessRule, operation: Operation, subject: str, hint: str = _OWN_ITEMS_HINT
    ) -> None:
        """`subject` is the type or the field that has the rule."""
        principal = self._principal
        if is_permitted(principal, item, rule, operation):
            return

        is_known = principal.can_read(item) or item.root >= self._before.next_dense
        if is_known and rule.get_audiences(operation):
            message = f"only {rule.describe(operation)} may {operation} `{subject}`"
            hint = "ask one of them; `@access` in the type definitions has this rule"
            raise RefusedError(forbidden(ACCESS_DENIED, message, "", hint))
        if is_known and item.domain != "organization":
            holder = f"the team `{to_team_name(item.owner)}`" if is_team_owner(item.owner) else "another user"
            message = f"no rule lets you {operation} this `{subject or item.kind}` of {holder}"
            hint = f"a type allows it with `@access({operation}: TEAM)`"
            if not subject:
                hint = "only services and administrators write the documents and memories of a team"
            raise RefusedError(forbidden(ACCESS_DENIED, message, "", hint))

        # What a member changes for the organization may have consequences for hidden items, as in a merge.
        if principal.is_end_user:
            written = subject or item.kind
            effect = f"writes to the organization ({written})" if is_known else "changes an item that you may not see"
            if is_known and subject and hint == _OWN_ITEMS_HINT:
                hint = "let users call a mutation with `writeAs: STAFF`, or give the type a rule with `@access`"
            message = f"the role `user` writes only private items of its own, and this {effect}"
            raise RefusedError(forbidden("NOT_YOURS", message, "", hint))


def _list_changed_properties(old: ItemState, new: ItemState) -> set[str]:
    names = old.properties.keys() | new.properties.keys()
    return {name for name in names if not is_identical(old.properties.get(name), new.properties.get(name))}
