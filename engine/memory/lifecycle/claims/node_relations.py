"""Plan the relations between typed nodes that their claims give. What people have written or removed stays so."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cache
from typing import Literal, NamedTuple

import numpy as np

from engine.memory.lifecycle.claims.conflicts import propose_change
from engine.memory.lifecycle.claims.identity import Resolver
from engine.memory.lifecycle.claims.named_nodes import exists
from engine.memory.lifecycle.claims.node_values import EMPTIED_REASON, FILLED_REASON, create_automatic_values
from engine.memory.lifecycle.documents.relations import find_settled, select_derived
from engine.memory.reads.stored_claims import StoredClaims
from engine.model.claim_values import parse_value
from engine.model.claims import OBJECT, SUBJECT, Claim, sort_claims
from engine.model.commands import Command, Relate, RetireRelation, ReviseRelation
from engine.model.state import RelationState
from engine.runtime.clock import Clock
from memql.catalog.extraction_rules import ExtractedRelation
from memql.types.values import Value


class Side(NamedTuple):
    """The relations of a type that start or end at a node."""

    node: int
    type: str
    direction: Literal["out", "in"]

    def face(self, other: int) -> Side:
        return Side(other, self.type, "in" if self.direction == "out" else "out")


class _Told(NamedTuple):
    """A claim as one side sees it. `other` is the root of the node at the far end, or else the key of that thing."""

    claim: Claim
    other: int | str
    label: str


@dataclass(slots=True)
class RelationPlan:
    """The commands in their order: a single relation has to end before the next begins."""

    retirements: dict[str, Command] = field(default_factory=dict)
    additions: dict[tuple[int, str, int], Command] = field(default_factory=dict)
    proposals: list[Command] = field(default_factory=list)


class RelationPlanner:
    def __init__(self, claims: StoredClaims, resolver: Resolver, clock: Clock) -> None:
        self._claims = claims
        self._view = claims.view
        self._resolver = resolver
        self._clock = clock
        self._list_told = cache(self._read_told)
        self._list_holding = cache(self._find_holding)
        self._list_relations = cache(self._read_relations)

    def list_affected(self, side: Side, other: int) -> Iterator[Side]:
        """Yield the sides to plan after a change between two nodes. The end of many relations, such as a town, is
        planned only where its claims can displace each other."""
        start, end = (side, side.face(other)) if side.direction == "out" else (side.face(other), side)
        yield start
        if any(each.single_end == "target" for each in self._view.catalog.types.by_relation_type.get(side.type, ())):
            yield end

    def plan(self, sides: Iterable[Side]) -> RelationPlan:
        plan = RelationPlan()
        for side in sides:
            if side.node and exists(self._view, self._resolver.read_node(side.node)):
                told = {each.other for each in self._list_told(side) if isinstance(each.other, int)}
                for other in sorted(told | self._list_relations(side).keys()):
                    self._plan_pair(
                        plan, *((side, other) if side.direction == "out" else (side.face(other), side.node))
                    )
        return plan

    # What the claims say

    def _read_told(self, side: Side) -> list[_Told]:
        told = []
        for kind, far_kind in ((SUBJECT, OBJECT), (OBJECT, SUBJECT)):
            for claim, _ in self._claims.list_links(side.node, kind):
                statement = claim.statement
                is_of_side = (statement.direction == side.direction) == (kind == SUBJECT)
                if claim.item.retired or not (statement.other and statement.property == side.type and is_of_side):
                    continue
                far = statement.other if kind == SUBJECT else statement.subject
                told.append(_Told(claim, min(self._claims.find_nodes([claim], far_kind), default=far.key), far.label))
        return sorted(told, key=lambda each: each.claim.order)

    def _find_holding(self, side: Side) -> dict[int | str, list[_Told]]:
        """Return the claims that hold at one side, by the far ends. One that leads to no node still ends the relation
        before it: whoever has moved to an unknown town no longer lives in the old one."""
        holding: dict[int | str, list[_Told]] = {}
        for told in self._list_told(side):
            is_negated = told.claim.statement.negated
            if not told.other or (not is_negated and self._is_single(side, told.label)):
                holding = {key: own for key, own in holding.items() if own[0].label != told.label or key == told.other}
            if is_negated:
                holding.pop(told.other, None)
            else:
                holding.setdefault(told.other, []).append(told)
        return holding

    def _is_single(self, side: Side, label: str) -> bool:
        node = self._resolver.read_node(side.node)
        for constraint in self._view.catalog.types.by_relation_type.get(side.type, ()):
            near, far = (constraint.source, constraint.target)[:: 1 if side.direction == "out" else -1]
            is_single = constraint.single_end == ("source" if side.direction == "out" else "target")
            if is_single and far == label and near in (node.kind, *node.labels):
                return True
        return False

    # What the graph has

    def _read_relations(self, side: Side) -> defaultdict[int, list[RelationState]]:
        """Return the last version of each relation, also of retired ones, by its far end."""
        view = self._view
        column, rows = view.adjacency.column, view.adjacency.rows_at(np.array([side.node]))
        near, far = ("source", "target") if side.direction == "out" else ("target", "source")
        rows = rows[view.adjacency.are_of_kinds(rows, [side.type]) & (column("born")[rows] <= view.position)]
        rows = rows[column(near)[rows] == side.node]
        rows = rows[view.scope.columns.are_of_kinds(column(far)[rows], view.catalog.list_own_kinds())]

        relations = defaultdict(list)
        for relation in {each.root: each for each in view.relations(rows)}.values():
            relations[getattr(relation, far)].append(relation)
        return relations

    def _find_rivals(self, side: Side, told: _Told) -> list[RelationState]:
        """Return people's relations that take the one place which a claim needs."""
        if not self._is_single(side, told.label):
            return []
        others = self._view.last_known_items(self._list_relations(side).keys() - {told.other})
        roots = [each.root for each in others if exists(self._view, each) and told.label in (each.kind, *each.labels)]
        current = [each for root in roots for each in self._list_relations(side)[root] if self._is_current(each)]
        derived = select_derived(self._view, current)
        return [relation for relation in current if relation not in derived]

    def _is_current(self, relation: RelationState) -> bool:
        return not relation.retired and relation.valid_to > self._view.now

    # The difference

    def _plan_pair(self, plan: RelationPlan, start: Side, target: int) -> None:
        view, end = self._view, start.face(target)
        source_node, target_node = map(self._resolver.read_node, (start.node, target))
        if not (exists(view, source_node) and exists(view, target_node)):
            return  # Its relations are out of sight, and return with it.

        relations = self._list_relations(start).get(target, [])
        current = [relation for relation in relations if not relation.retired]
        derived = select_derived(view, current)
        at_start = self._list_holding(start).get(target, [])
        at_end = self._list_holding(end).get(start.node, []) if at_start else []
        rivals = [*self._find_rivals(start, at_start[-1]), *self._find_rivals(end, at_end[-1])] if at_end else []

        claims = [told.claim for told in at_end if told.claim in [each.claim for each in at_start]]
        properties = self._read_properties(claims) if claims else None
        if rivals or properties is None:
            plan.retirements |= {each.id: RetireRelation(id=each.id, reason=EMPTIED_REASON) for each in derived}
            plan.proposals += self._propose_ends(
                claims[-1:] or self._list_denials(start, target), rivals or current, derived
            )
            return

        relation = Relate(source=source_node.id, kind=start.type, target=target_node.id, reason=FILLED_REASON)
        key = (start.node, start.type, target)
        if derived:
            if changes := {name: each for name, each in properties.items() if derived[0].properties.get(name) != each}:
                plan.additions[key] = ReviseRelation(id=derived[0].id, set=changes, reason=FILLED_REASON)
        elif target not in find_settled(view, relations, [target]):
            plan.additions[key] = self._complete(relation, claims, properties)
        elif not current and claims[-1].item.born > max(each.died for each in relations):
            plan.proposals += propose_change(view, claims[-1], self._complete(relation, claims, properties), claims)

    def _find_field(self, claim: Claim) -> ExtractedRelation | None:
        statement = claim.statement
        type_ = self._resolver.lookup.get_type(statement.subject.label)
        return statement.other and type_.find_relation(statement.property, statement.direction, statement.other.label)

    def _read_properties(self, claims: Sequence[Claim]) -> dict[str, Value] | None:
        """Return each property that texts may fill, with its latest value. Return None if a required one is missing."""
        relation_field = self._find_field(claims[-1])
        if relation_field is None:
            return {}
        details = {name: text for claim in sort_claims(claims) for name, text in claim.statement.read_details().items()}

        properties: dict[str, Value] = {}
        for own in relation_field.properties:
            value = parse_value(own, details[own.name]) if own.name in details else None
            properties[own.name] = relation_field.automatic.defaults.get(own.name) if value is None else value
        return None if any(properties.get(name) is None for name in relation_field.automatic.required) else properties

    def _complete(self, relation: Relate, claims: Sequence[Claim], properties: dict[str, Value]) -> Relate:
        relation_field = self._find_field(claims[-1])
        automatic = create_automatic_values(relation_field.automatic, self._clock) if relation_field else {}
        told = {name: value for name, value in properties.items() if value is not None}
        return relation.model_copy(update={"properties": automatic | told})

    def _list_denials(self, start: Side, target: int) -> list[Claim]:
        """Return the last claim about a pair, if it says that their relation has ended."""
        end = start.face(target)
        told = [each for each in self._list_told(start) if each.other in (target, "")]
        told += (
            [each for each in self._list_told(end) if each.other == ""]
            if self._list_relations(start).get(target)
            else []
        )
        return [claim for claim in sort_claims(each.claim for each in told)[-1:] if claim.statement.negated]

    def _propose_ends(
        self, claims: Sequence[Claim], relations: Sequence[RelationState], derived: Sequence[RelationState]
    ) -> Iterator[Command]:
        """Propose to remove people's relations that a later claim contradicts."""
        for claim in claims:
            contradicted = [each for each in relations if each not in derived and each.born < claim.item.born]
            for relation in contradicted:
                yield from propose_change(self._view, claim, RetireRelation(id=relation.id), key=relation.id)
