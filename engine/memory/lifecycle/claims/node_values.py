"""Plan the record that gives one node the values of its claims, and links these claims to it.

What people have loaded, set or removed stays. It shows as a difference between the node and what its applied links
give, and is then remembered in the weights of the links.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence

import numpy as np

from engine.database.journal.provenance import read_creations
from engine.database.read.read_view import ReadView
from engine.memory.reads.overrides import is_derived
from engine.memory.reads.stored_claims import ClaimLink
from engine.model.claims import (
    APPLIED,
    OVERRULED,
    SUBJECT,
    Claim,
    Statement,
    derive_values,
    has_ended,
    has_property,
    is_member,
)
from engine.model.commands import (
    AddItem,
    Command,
    EraseItem,
    Relate,
    RetireItem,
    RetireRelation,
    ReviseItem,
    ReviseRelation,
)
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import ItemState
from engine.runtime.clock import Clock, create_uuid
from memql.catalog.extraction_rules import AutomaticValues, ExtractedType
from memql.types.plain_nodes import PLAIN_KIND
from memql.types.values import Value, instant

FILLED_REASON = "texts have told it"
EMPTIED_REASON = "no text tells it any more"
_MAX_NEW_LINKS = 1_000
"""In one record. The others follow in the next."""

type _Slot = tuple[str, Value]
"""What people may decide: a property with None, or a member of a list."""


def create_automatic_values(automatic: AutomaticValues, clock: Clock) -> dict[str, Value]:
    values = dict(automatic.defaults)
    values |= {name: create_uuid(clock) for name in automatic.generated_ids}
    return values | dict.fromkeys(automatic.creation_times, instant(clock.now()))


def plan_new_node(view: ReadView, clock: Clock, type_: ExtractedType, claims: Sequence[Claim]) -> list[Command]:
    """Return the steps that create the node of a thing; none if the thing is gone, or lacks a required value."""
    claims = claims[:_MAX_NEW_LINKS] if not has_ended(claims) else ()
    values = derive_values(claims)
    if not (type_.may_create and _is_named(claims) and type_.automatic.required <= values.keys()):
        return []

    is_kind = type_.label in view.catalog.kinds
    properties = create_automatic_values(type_.automatic, clock) | values
    node = AddItem(
        kind=type_.label if is_kind else PLAIN_KIND,
        labels=() if is_kind else (type_.label,),
        # A shared node must not go with the first of the authors who have told of it.
        owner=CONSOLIDATION_ID if type_.domain == "organization" else claims[0].item.owner,
        domain=type_.domain,
        properties={name: value for name, value in properties.items() if not (is_kind and name == "id")},
        reason=FILLED_REASON,
    )
    return [node, *(_link(claim, "@0", APPLIED) for claim in claims)]


def _is_named(claims: Iterable[Claim]) -> bool:
    return any(claim.statement.category == "name" for claim in claims)


def _link(claim: Claim, node: str, weight: float) -> Relate:
    return Relate(source=claim.item.id, kind=SUBJECT, target=node, weight=weight)


class NodePlanner:
    """Plans for a node that exists. `links` are the present ones, and `claims` the current claims that mean it."""

    def __init__(
        self, view: ReadView, type_: ExtractedType, node: ItemState, links: Sequence[ClaimLink], claims: Sequence[Claim]
    ) -> None:
        self._view = view
        self._type = type_
        self._node = node
        self._links = {link.claim.item.root: link for link in links}

        new = [claim for claim in claims if claim.item.root not in self._links and not claim.item.retired][
            :_MAX_NEW_LINKS
        ]
        self._claims = [claim for claim in claims if claim.item.root in self._links] + new
        self._before = derive_values(link.claim for link in links if link.is_applied)

        # A default is nobody's decision, unless a person has created the node with it.
        self._is_derived = any(link.is_applied and link.claim.statement.category == "name" for link in links)
        self._is_derived = self._is_derived and is_derived(view, node)
        self._defaults = type_.automatic.defaults if self._is_derived else {}
        self._decided = self._find_decided()

    def plan(self, *, avoids_keys: bool = False) -> list[Command]:
        """Return the steps of the record. With `avoids_keys`, unique properties stay: another node has their values."""
        if avoids_keys:
            fields = filter(None, (self._type.identifier, *self._type.properties))
            self._decided += [(field.name, None) for field in fields if field.is_unique]

        applied = [claim for claim in self._claims if not self._is_decided(claim.statement)]
        values = derive_values(applied)
        if self._has_lost_reason(values) and self._may_go() and self._is_untouched():
            retirements = (RetireRelation(id=link.relation.id) for link in self._links.values())
            return [*retirements, RetireItem(id=self._node.id, echoes=False, reason=EMPTIED_REASON)]

        steps = list(self._plan_links())
        if changes := self._list_changes(values):
            changes |= dict.fromkeys(self._type.automatic.update_times, instant(self._view.now))
            is_emptied = all(values.get(name) is None for name in changes)
            steps.append(
                ReviseItem(id=self._node.id, set=changes, reason=EMPTIED_REASON if is_emptied else FILLED_REASON)
            )
        return steps

    # People's decisions

    def _list_statements(self) -> list[Statement]:
        claims = (*self._claims, *(link.claim for link in self._links.values()))
        return [claim.statement for claim in claims if has_property(claim.statement)]

    def _find_decided(self) -> list[_Slot]:
        overruled = (link.claim.statement for link in self._links.values() if not link.is_applied)
        decided = [_find_slot(statement) for statement in overruled if has_property(statement)]

        for name, is_list in {each.property: is_member(each) for each in self._list_statements()}.items():
            stored = self._node.properties.get(name)
            if is_list:
                members, expected = _list_members(stored), _list_members(self._before.get(name))
                decided += [(name, each) for each in (*members, *expected) if (each in members) != (each in expected)]
            elif stored != self._before.get(name) and (name in self._before or stored != self._defaults.get(name)):
                decided += [] if stored is None and name not in self._before else [(name, None)]

        # A text may call a thing by its long name, and give the node's name as the alias.
        own_name = self._node.properties.get(self._type.identifier.name) if self._type.identifier else None
        if self._type.aliases and not self._is_derived:
            decided.append((self._type.aliases.name, own_name))
        return decided

    def _is_decided(self, statement: Statement) -> bool:
        return has_property(statement) and _find_slot(statement) in self._decided

    def _is_untouched(self) -> bool:
        """Return whether only texts have written the node, and its relations to other nodes."""
        view = self._view
        versions = [version for version in view.index.read_versions(self._node.root) if version.born <= view.position]
        changes = list(read_creations(view.index.db, versions).values())

        steps = view.expand([self._node.root], "any")
        rows = steps.rows[view.scope.columns.are_of_kinds(steps.ends, view.catalog.list_own_kinds())]
        changes += read_creations(view.index.db, view.relations(np.unique(rows))).values() if len(rows) else ()
        return all(change.actor == CONSOLIDATION_ID or change.command == EraseItem.__name__ for change in changes)

    def _may_go(self) -> bool:
        """Withdrawing a text can do no more than its writer. A node whose claims have only come to mean another one
        goes in any case, since it would be a duplicate."""
        return self._type.may_delete or not any(link.claim.item.retired for link in self._links.values())

    def _has_lost_reason(self, values: Mapping[str, Value]) -> bool:
        """Return whether the claims would not create this node now. Those that the model has only added to it don't."""
        if not (self._is_derived or (not self._claims and is_derived(self._view, self._node))):
            return False
        own = [claim for claim in self._claims if claim.statement.subject.node != self._node.id]
        lacks_value = not self._type.automatic.required <= values.keys() | {name for name, _ in self._decided}
        return lacks_value or has_ended(self._claims) or not _is_named(own)

    # Changes

    def _plan_links(self) -> Iterator[Command]:
        roots = {claim.item.root for claim in self._claims}
        for root, link in self._links.items():
            is_decided = self._is_decided(link.claim.statement)
            # A value that a person has removed must stay away when its sentence is edited, and told again.
            is_kept = root in roots or (
                is_decided and link.claim.item.retired and self._is_removed(link.claim.statement)
            )
            if not is_kept:
                yield RetireRelation(id=link.relation.id)
            elif is_decided and link.is_applied:
                yield ReviseRelation(id=link.relation.id, weight=OVERRULED)

        for claim in (claim for claim in self._claims if claim.item.root not in self._links):
            yield _link(claim, self._node.id, OVERRULED if self._is_decided(claim.statement) else APPLIED)

    def _is_removed(self, statement: Statement) -> bool:
        stored = self._node.properties.get(statement.property)
        if is_member(statement):
            return statement.value not in _list_members(stored)
        return stored in (None, self._defaults.get(statement.property))

    def _list_changes(self, values: Mapping[str, Value]) -> dict[str, Value]:
        required = self._list_required()
        wanted: dict[str, Value] = {}
        for name, is_list in {each.property: is_member(each) for each in self._list_statements()}.items():
            stored = self._node.properties.get(name)
            if is_list:
                members = [each for each in _list_members(stored) if (name, each) in self._decided]
                members += (each for each in _list_members(values.get(name)) if (name, each) not in self._decided)
                is_same = len(members) == len(_list_members(stored)) and all(
                    it in members for it in _list_members(stored)
                )
                wanted[name] = stored if is_same else members or ([] if name in required else None)
            elif (name, None) not in self._decided:
                # A node that people use keeps what it can't do without.
                wanted[name] = values.get(name, self._defaults.get(name, stored if name in required else None))
        return {name: value for name, value in wanted.items() if value != self._node.properties.get(name)}

    def _list_required(self) -> set[str]:
        constraint = self._view.catalog.types.by_label.get(self._type.label)
        required = {field.name for field in (constraint.properties if constraint else ()) if field.value.is_required}
        return required | {each.property for each in self._list_statements() if each.category == "name"}


def _find_slot(statement: Statement) -> _Slot:
    return statement.property, statement.value if is_member(statement) else None


def _list_members(value: Value) -> list[Value]:
    return value if isinstance(value, list) else []
