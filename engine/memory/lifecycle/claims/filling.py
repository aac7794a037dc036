"""Make some nodes follow their claims: first their values, then the far ends of claims, then relations and proposals.

Each stage plans from a new view and writes only what differs, so it can be interrupted and repeated.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator

import numpy as np
import structlog

from engine.database.read.read_options import ANY_TIME
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import GONE_SOURCE_CODES, WORKER, is_temporary
from engine.memory.lifecycle.claims.changes import Changes
from engine.memory.lifecycle.claims.conflicts import propose_confirmation, propose_values
from engine.memory.lifecycle.claims.identity import Resolver, Target
from engine.memory.lifecycle.claims.named_nodes import exists, load_names
from engine.memory.lifecycle.claims.node_relations import RelationPlanner, Side
from engine.memory.lifecycle.claims.node_values import NodePlanner, plan_new_node
from engine.memory.reads.stored_claims import StoredClaims
from engine.model.claim_values import fits
from engine.model.claims import OBJECT, SUBJECT, Claim, gives_name, has_property, is_member, read_audience, sort_claims
from engine.model.commands import Command, Curate, Relate, RetireItem, RetireRelation
from engine.runtime.refusals import RefusedError, describe_for_log
from memql.catalog.extraction_rules import ExtractedType, find_audience
from memql.errors import Refusal

log = structlog.get_logger(__name__)

FILLING_STATEMENT = "fillNode"
_MAX_PASSES = 4
"""A node that goes, or loses a name, can change what other claims mean. Whatever is left is a change for later."""
_RACE_CODES = ("CHANGED", "RETIRED", "NOT_FOUND", "EXTERNAL_KEY_TAKEN", *GONE_SOURCE_CODES)
"""Somebody has written meanwhile, which is a change for later too."""


class Filling:
    """Fills what some changes concern. `position` is that of its last record, or 0."""

    def __init__(self, tenant: TenantInterface, changes: Changes) -> None:
        self._tenant = tenant
        self._changes = changes
        self._keys = set(changes.keys)
        self._nodes = set(changes.nodes)
        self._moved_claims = set(changes.claims)
        self._refusals: list[Refusal] = []
        self.position = 0
        self.lingering_claims: set[int] = set()

    def run(self) -> None:
        for _ in range(_MAX_PASSES):
            if not self._write(self._plan_nodes):
                break
        if any(refusal.problems[0].code == "NOT_UNIQUE" for refusal in self._refusals):
            self._write(lambda claims, resolver: self._plan_nodes(claims, resolver, avoids_keys=True))
        self._report()

        for plan in (self._plan_objects, self._plan_relations, self._plan_proposals):
            self._write(plan)
            self._report()

    def _write(self, plan: Callable[[StoredClaims, Resolver], Iterable[Command]]) -> bool:
        """Write a plan, and return whether any of its commands has succeeded."""
        with self._tenant.read_view(WORKER, ANY_TIME) as view:
            claims = StoredClaims(view, has_model=self._tenant.extractor.is_slow)
            commands = list(plan(claims, Resolver(claims, load_names(view))))
        self.lingering_claims |= claims.lingering

        results = self._tenant.write_batch([(command, None) for command in commands], WORKER) if commands else []
        self._refusals = [result for result in results if isinstance(result, Refusal)]
        self.position = max([self.position, *(each.position for each in results if not isinstance(each, Refusal))])
        if temporary := next(filter(is_temporary, self._refusals), None):
            raise RefusedError(temporary)
        return len(self._refusals) < len(results)

    def _report(self) -> None:
        for refusal in self._refusals:
            if refusal.problems[0].code not in _RACE_CODES:
                log.warning("claim not applied", problem=describe_for_log(refusal))

    # Nodes

    def _list_claims(self, claims: StoredClaims, resolver: Resolver) -> list[Claim]:
        """Return the current claims whose node may have changed, and note their keys and nodes."""
        changed = claims.read(self._changes.claims)
        self._nodes |= claims.find_nodes(changed)
        changed += (link.claim for node in self._list_own_nodes(claims) for link in claims.list_links(node))

        for statement in (claim.statement for claim in changed):
            self._keys.add(statement.subject.key)
            if statement.other and gives_name(statement):
                self._keys.add(statement.other.key)
        self._keys = {dependent for key in self._keys for dependent in resolver.list_family(key)}
        return [claim for key in self._keys for claim in claims.find_by_key("subject_key", key)]

    def _list_own_nodes(self, claims: StoredClaims) -> list[int]:
        roots: list[int] = claims.view.scope.columns.remove_copies(np.array(sorted(self._nodes), np.int64)).tolist()
        return roots

    def _plan_nodes(self, claims: StoredClaims, resolver: Resolver, *, avoids_keys: bool = False) -> list[Command]:
        view = claims.view
        concerned = self._list_claims(claims, resolver)
        targets = {resolver.resolve(claim.statement.subject) for claim in concerned}
        self._nodes |= claims.find_nodes(concerned) | {target for target in targets if isinstance(target, int)}

        # A node or a new thing needs all of its claims, also those with other names.
        keys = {key for target in targets if isinstance(target, str) for key in resolver.list_family(target)}
        concerned += (claim for key in keys for claim in claims.find_by_key("subject_key", key))
        concerned += (link.claim for node in self._list_own_nodes(claims) for link in claims.list_links(node))

        by_target: defaultdict[Target | None, list[Claim]] = defaultdict(list)
        for claim in sort_claims({each.item.root: each for each in concerned if claims.counts(each)}.values()):
            if claims.find_nodes([claim]) or _is_allowed(
                resolver.lookup.get_type(claim.statement.subject.label), claim
            ):
                by_target[resolver.resolve(claim.statement.subject)].append(claim)

        plans: list[tuple[list[Command], tuple[str, ...], list[Claim]]] = []
        for root in self._list_own_nodes(claims):
            node, links = resolver.read_node(root), claims.list_links(root)
            if own := [*by_target[root], *(link.claim for link in links)] if exists(view, node) else []:
                type_ = resolver.lookup.get_type(own[0].statement.subject.label)
                steps = NodePlanner(view, type_, node, links, by_target[root]).plan(avoids_keys=avoids_keys)
                plans.append((steps, (node.id,), own))
        for key, own in by_target.items():
            if isinstance(key, str) and (own := [claim for claim in own if not claim.item.retired]):
                type_ = resolver.lookup.get_type(own[0].statement.subject.label)
                plans.append((plan_new_node(view, self._tenant.clock, type_, own), (), own))

        # A node has to go before another can have its key.
        plans = [plan for plan in plans if plan[0]]
        plans.sort(key=lambda plan: not isinstance(plan[0][-1], RetireItem))
        self._moved_claims.update(claim.item.root for _, _, own in plans for claim in own)
        return [
            Curate(statement=FILLING_STATEMENT, read_at=view.position, read=read, steps=tuple(steps))
            for steps, read, _ in plans
        ]

    # Relations

    def _plan_objects(self, claims: StoredClaims, resolver: Resolver) -> Iterator[Command]:
        """Link each claim of a relation to the node at its far end."""
        concerned = claims.read(self._changes.claims)
        concerned += (claim for key in self._keys for claim in claims.find_by_key("object_key", key))
        concerned += (link.claim for node in self._nodes for link in claims.list_links(node, OBJECT))

        for claim in {each.item.root: each for each in concerned if each.statement.category == "relation"}.values():
            if claims.view.scope.columns.are_copies(np.array([claim.item.root]))[0]:
                continue
            target = _find_object(resolver, claim)
            link = claims.find_link(claim, OBJECT)
            if (link.target if link else None) == target:
                continue

            self._moved_claims.add(claim.item.root)
            if link:
                yield RetireRelation(id=link.id)
            if target:
                yield Relate(source=claim.item.id, kind=OBJECT, target=resolver.read_node(target).id)

    def _plan_relations(self, claims: StoredClaims, resolver: Resolver) -> list[Command]:
        planner = RelationPlanner(claims, resolver, self._tenant.clock)
        sides = {affected for side, other in self._changes.pairs for affected in planner.list_affected(side, other)}
        for claim in claims.read(self._moved_claims):
            if claim.statement.category == "relation":
                sides.update(_list_sides(claims, planner, claim))

        # An erased claim no longer tells which relations it has ended.
        for node in self._changes.emptied_nodes:
            types = claims.view.catalog.types.by_relation_type
            sides.update(Side(node, type_, direction) for type_ in types for direction in ("out", "in"))

        plan = planner.plan(sorted(sides))
        proposals = {getattr(proposal, "external_key", ""): proposal for proposal in plan.proposals}
        return [*plan.retirements.values(), *plan.additions.values(), *proposals.values()]

    def _plan_proposals(self, claims: StoredClaims, resolver: Resolver) -> Iterator[Command]:
        for claim in claims.read(self._changes.claims):
            if claim.is_pending and not claim.item.retired:
                yield from propose_confirmation(claims.view, claim)
        for node in map(resolver.read_node, self._list_own_nodes(claims)):
            if exists(claims.view, node):
                yield from propose_values(claims.view, node, claims.list_links(node.root))


def _is_allowed(type_: ExtractedType, claim: Claim) -> bool:
    """Return whether the present types and rules let a claim begin to count. They may have changed since."""
    statement = claim.statement
    if not type_.is_filled_by(find_audience(claim.item.owner, claim.item.domain)):
        return False
    if statement.category == "end":
        return type_.may_delete
    if statement.category == "relation" and statement.other:
        return type_.find_relation(statement.property, statement.direction, statement.other.label) is not None
    if not has_property(statement):
        return True

    may_name = statement.category == "name" or type_.may_rename
    fields = filter(None, (type_.identifier if may_name else None, type_.aliases, *type_.properties))
    field = next((field for field in fields if field.name == statement.property), None)
    if field is None or field.value.is_list != is_member(statement):
        return False
    return statement.value is None or fits(field, statement.value)


def _find_object(resolver: Resolver, claim: Claim) -> int | None:
    other = claim.statement.other
    if claim.item.retired or claim.is_pending or other is None or not other.key:
        return None
    is_own = read_audience(other.key) == find_audience(claim.item.owner, claim.item.domain)
    target = resolver.resolve(other) if is_own else resolver.find_shared(other)
    return target if isinstance(target, int) else None


def _list_sides(claims: StoredClaims, planner: RelationPlanner, claim: Claim) -> Iterator[Side]:
    """Yield the sides that a claim concerns now, or has concerned."""
    statement = claim.statement
    subjects, objects = (claims.find_former_nodes(claim, kind) for kind in (SUBJECT, OBJECT))
    for subject in subjects or [0]:
        side = Side(subject, statement.property, statement.direction)
        for other in objects or [0]:
            yield from planner.list_affected(side, other)
        if statement.negated and not objects:
            yield side
