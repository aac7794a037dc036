"""Tell which claims no longer hold on their nodes.

A difference from the node isn't enough: a text may dispute what people have loaded, and a relation is written a moment
after its claim is linked. So there also has to be a sign that the value has had its turn.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from engine.database.read.read_view import ReadView
from engine.model.claim_values import parse_value
from engine.model.claims import APPLIED, OBJECT, SUBJECT, Claim, Statement, is_claim, is_member, read_claim
from engine.model.state import ItemState, RelationState
from memql.catalog.kinds import CLAIM_KIND
from memql.types.values import Value

_MAX_READ_VERSIONS = 50
"""Of a node, from the time of a text on."""
_MAX_READ_RIVALS = 200
"""The claims that were linked last to each end of a relation."""


@dataclass(frozen=True, slots=True)
class LinkedClaim:
    """A claim with its `link` to its `node`. That of a relation may have a visible `other` end, since `other_link`."""

    claim: Claim
    node: ItemState
    link: RelationState
    other: ItemState | None = None
    other_link: RelationState | None = None

    @property
    def statement(self) -> Statement:
        return self.claim.statement

    @property
    def is_relation(self) -> bool:
        return self.statement.category == "relation"

    @property
    def ends(self) -> tuple[int, int]:
        """The roots of the source and the target of its relation; 0 for an end without a visible node."""
        other = self.other.root if self.other else 0
        return (self.node.root, other) if self.statement.direction == "out" else (other, self.node.root)


class Replacement(NamedTuple):
    """`is_correction`: a person has set the present value. With a `relation`, that still exists, and only its
    properties with the names in `details` differ."""

    linked: LinkedClaim
    is_correction: bool = False
    relation: RelationState | None = None
    details: Sequence[str] = ()


def link_claims(view: ReadView, roots: Sequence[int]) -> list[LinkedClaim]:
    """Return the visible claims among these roots that tell a value, a member or a relation of a visible node."""
    versions = view.scope.visible_versions(np.array(roots, np.int64))
    claims = [read_claim(item) for item in view.items(versions[versions > 0]) if is_claim(item)]
    claims = [claim for claim in claims if claim.statement.category in ("value", "member", "relation")]

    links = view.relations(view.expand([claim.item.root for claim in claims], "out", [SUBJECT, OBJECT]).rows)
    versions = view.scope.visible_versions(np.array([link.target for link in links], np.int64))
    nodes = {node.root: node for node in view.items(versions[versions > 0])}
    by_claim = {(link.source, link.kind): link for link in links if link.target in nodes}

    linked = []
    for claim in claims:
        if link := by_claim.get((claim.item.root, SUBJECT)):
            other_link = by_claim.get((claim.item.root, OBJECT))
            other = nodes[other_link.target] if other_link else None
            linked.append(LinkedClaim(claim, nodes[link.target], link, other, other_link))
    return linked


class ReplacementFinder:
    """Compares claims with the nodes and relations of one view."""

    def __init__(self, view: ReadView) -> None:
        self._view = view
        self._claims_by_node: dict[int, list[LinkedClaim]] = {}

    def find(self, claims: Sequence[LinkedClaim], position: int) -> Iterator[Replacement]:
        """Yield the replacements for the claims of one sentence, which was recorded at `position`."""
        for linked in claims:
            # "Scratch that number" isn't made untrue by the next number.
            if linked.statement.value is None:
                continue
            replacement = self._compare_relation(linked) if linked.is_relation else self._compare(linked, position)
            if replacement and not any(self._tells_change(linked, other) for other in claims if other is not linked):
                yield replacement

    def _tells_change(self, linked: LinkedClaim, other: LinkedClaim) -> bool:
        """Return whether a sentence has the present state too, as in "It has grown from 40 to 70"."""
        if (other.node.root, other.statement.property) != (linked.node.root, linked.statement.property):
            return False
        if other.is_relation:
            return self._holds(other) and self._contradicts(other, linked)
        is_same_value = other.statement.value == linked.statement.value
        is_other_value = not (other.statement.negated or is_member(other.statement))
        return (is_same_value or is_other_value) and _agrees(other.statement, other.node)

    # Properties

    def _compare(self, linked: LinkedClaim, position: int) -> Replacement | None:
        if _agrees(linked.statement, linked.node):
            return None
        if linked.link.weight == APPLIED:
            return Replacement(linked)

        # A link that was revised has been applied before.
        has_held = linked.link.version > 1 or any(
            _agrees(linked.statement, version) for version in self._read_versions(linked.node, position)
        )
        return Replacement(linked, is_correction=True) if has_held else None

    def _read_versions(self, node: ItemState, position: int) -> list[ItemState]:
        """Return the former versions of a node that were current at a position or later."""
        view = self._view
        versions = np.array(view.index.versions(node.root), np.int64)
        versions = versions[versions < node.dense]
        versions = versions[view.scope.columns.column("died")[versions] > position][:_MAX_READ_VERSIONS]
        return view.items(versions[view.scope.accessible_mask[versions]]) if len(versions) else []

    # Relations

    def _compare_relation(self, linked: LinkedClaim) -> Replacement | None:
        if linked.other_link is None:
            return None
        relations = self._read_relations(linked)
        current = next(filter(self._is_current, relations), None)
        since = max(linked.link.born, linked.other_link.born)
        former = [each for each in relations if since < each.died <= self._view.position]

        if linked.statement.negated:
            # One that was there before the claim is disputed, or is about to be retired.
            is_back = current is not None and not any(each.born <= since < each.died for each in relations)
            return Replacement(linked) if is_back and self._is_visible(current) else None
        if current is None:
            return Replacement(linked) if former or self._is_displaced(linked) else None

        details = self._parse_details(linked)
        changed = [
            name
            for name, value in details.items()
            if not _is_same(current.properties.get(name), value)
            if any(_is_same(each.properties.get(name), value) for each in former)
        ]
        return Replacement(linked, relation=current, details=changed) if changed and self._is_visible(current) else None

    def _read_relations(self, linked: LinkedClaim) -> list[RelationState]:
        """Return all versions of the relations between the ends of a claim. One that is hidden must not seem ended."""
        adjacency = self._view.adjacency
        source, target = linked.ends
        rows = adjacency.rows_at(np.array([linked.node.root]))
        rows = rows[(adjacency.column("source")[rows] == source) & (adjacency.column("target")[rows] == target)]
        rows = rows[adjacency.are_of_kinds(rows, [linked.statement.property]) & ~adjacency.column("erased")[rows]]
        return self._view.relations(rows[adjacency.column("born")[rows] <= self._view.position])

    def _is_current(self, relation: RelationState) -> bool:
        return bool(self._view.adjacency.is_current(self._view.scope, np.array([relation.row]))[0])

    def _is_visible(self, relation: RelationState | None) -> bool:
        return (
            relation is not None and relation.row in self._view.expand([relation.source], "out", [relation.kind]).rows
        )

    def _holds(self, linked: LinkedClaim) -> bool:
        return any(map(self._is_current, self._read_relations(linked))) != linked.statement.negated

    def _is_displaced(self, linked: LinkedClaim) -> bool:
        """Return whether another claim has kept a relation from ever being written, as when both were read at once.
        Only their order tells that from a relation which is about to replace the other."""
        rivals = (rival for root in linked.ends for rival in self._list_claims(root))
        return any(
            rival.claim.order > linked.claim.order and self._contradicts(rival, linked) and self._holds(rival)
            for rival in rivals
        )

    def _contradicts(self, rival: LinkedClaim, linked: LinkedClaim) -> bool:
        if not rival.is_relation or rival.statement.property != linked.statement.property:
            return False
        if rival.ends == linked.ends:
            return rival.statement.negated != linked.statement.negated

        is_shared = [own == other for own, other in zip(linked.ends, rival.ends, strict=True)]
        if rival.statement.negated:  # Without a far end, it ends all.
            return any(is_shared) and rival.statement.value is None

        labels = _list_labels(linked.statement)
        return labels == _list_labels(rival.statement) and any(
            (rule.source, rule.target) == labels and is_shared[rule.single_end == "target"]
            for rule in self._view.catalog.types.by_relation_type.get(linked.statement.property, ())
            if rule.single_end
        )

    def _list_claims(self, node: int) -> list[LinkedClaim]:
        if node not in self._claims_by_node:
            view = self._view
            parts = [
                view.adjacency.find_current(np.array([node]), "in", kind, view.position) for kind in (SUBJECT, OBJECT)
            ]
            roots = view.adjacency.column("source")[np.sort(np.concatenate(parts))]
            roots = roots[view.scope.columns.are_of_kinds(roots, [CLAIM_KIND])]
            roots = roots[view.scope.visible_versions(roots) > 0][-_MAX_READ_RIVALS:]
            self._claims_by_node[node] = link_claims(view, roots.tolist())
        return self._claims_by_node[node]

    def _parse_details(self, linked: LinkedClaim) -> dict[str, Value]:
        statement = linked.statement
        type_ = self._view.prompt_rules.extraction.get(statement.subject.label)
        if not (type_ and statement.other and statement.details):
            return {}
        field = type_.find_relation(statement.property, statement.direction, statement.other.label)
        texts = statement.read_details()
        properties = [each for each in (field.properties if field else ()) if each.name in texts]
        values = {each.name: parse_value(each, texts[each.name]) for each in properties}
        return {name: value for name, value in values.items() if value is not None}


def _list_labels(statement: Statement) -> tuple[str, str]:
    """Return the labels of the source and the target of a relation."""
    other = statement.other.label if statement.other else ""
    return (statement.subject.label, other) if statement.direction == "out" else (other, statement.subject.label)


def _agrees(statement: Statement, node: ItemState) -> bool:
    stored = node.properties.get(statement.property)
    values = stored if isinstance(stored, list) else [stored]
    return any(_is_same(value, statement.value) for value in values) != statement.negated


def _is_same(stored: Value, value: Value) -> bool:
    if isinstance(stored, str) and isinstance(value, str):
        return stored.casefold() == value.casefold()
    return stored == value
