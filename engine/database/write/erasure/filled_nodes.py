"""Find what typed nodes lose with erased claims: their values in all versions, their relations, or their existence."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import takewhile

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers, isin_codes
from engine.database.write.erasure.plan import ReducedItem, locate_values, removes_any
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.claims import APPLIED, OBJECT, SUBJECT, Claim, derive_values, has_property, is_claim, read_claim
from engine.model.commands import EraseItem, Undo
from engine.model.permissions import find_types, may_delete
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.model.state import NEVER, ItemState
from engine.model.tombstones import LEFT_STATE
from memql.catalog.extraction_rules import find_audience
from memql.catalog.kinds import CLAIM_KIND
from memql.types.comparison import as_text
from memql.types.values import Value

type _Value = tuple[str, Value]
"""The name of a property, and its value or one of its members."""


@dataclass(slots=True)
class NodeLoss:
    """What one node loses. It keeps the values of the erased claims in `kept_claims`: its name and its required values,
    since people use it or a rule protects it, and those that a person has set too.

    `former_values` are those of the erased claims if an earlier erasure has emptied versions of the node. No version
    may have them any more, but an answer may have read them before.
    """

    node: ItemState
    origin: int
    is_erased: bool = False
    kept_claims: list[int] = field(default_factory=list)
    reduction: ReducedItem | None = None
    relations: list[int] = field(default_factory=list)
    former_values: tuple[str, ...] = ()


def find_claims_about(data: StoredItems, roots: Numbers) -> dict[int, int]:
    """Return the claims that would bring these erased nodes back, each with its node. What a user's own text says about
    a shared node stays theirs."""
    if CLAIM_KIND not in data.columns.codes:
        return {}
    claims, nodes = _find_links(data, roots, "target", (SUBJECT, OBJECT))
    items = data.items(np.concatenate([claims, nodes]))
    audiences = {root: find_audience(item.owner, item.domain) for root, item in items.items()}
    pairs = zip(claims.tolist(), nodes.tolist(), strict=True)
    return {claim: node for claim, node in pairs if audiences[claim] == audiences[node]}


def find_erased_claims(data: StoredItems, roots: Numbers, is_erased: Mask) -> dict[int, int]:
    """Return the erased claims about these nodes, each with its node. This needs no content."""
    claims, nodes = _find_former_links(data, roots[data.are_of_own_kind(roots)], "target", (SUBJECT, OBJECT))
    return dict(zip(claims[is_erased[claims]].tolist(), nodes[is_erased[claims]].tolist(), strict=True))


def find_nodes_with_kept_values(data: StoredItems, roots: Numbers) -> dict[int, int]:
    """Return the nodes in which an earlier erasure has left the value of one of these claims, each with that claim."""
    marked = np.intersect1d(roots, np.fromiter(data.columns.state.get(LEFT_STATE, {}), np.int64))
    claims, nodes = _find_former_links(data, marked, "source", (SUBJECT,))
    return dict(zip(nodes.tolist(), claims.tolist(), strict=True))


def find_node_losses(data: StoredItems, roots: Numbers, is_erased: Mask, principal: Principal) -> Iterator[NodeLoss]:
    """Yield the losses of the remaining nodes that the claims among these erased items have ever filled."""
    if CLAIM_KIND not in data.columns.codes:
        return
    _, nodes = _find_links(data, roots[data.are_of_kind(roots, CLAIM_KIND)], "source", (SUBJECT,))
    for root in np.unique(nodes[~is_erased[nodes]]).tolist():
        yield _NodeEraser(data, root, is_erased).find_loss(principal)


def _find_links(data: StoredItems, roots: Numbers, end: str, kinds: Sequence[str]) -> tuple[Numbers, Numbers]:
    """Return the claims and the nodes of all links, also retired ones, that have one of the roots as their `end`."""
    column = data.relation_column
    rows = np.concatenate([data.relation_rows(roots, kind) for kind in kinds])
    rows = rows[np.isin(column(end)[rows], roots) & data.are_of_kind(column("source")[rows], CLAIM_KIND)]
    return column("source")[rows], column("target")[rows]


def _find_former_links(data: StoredItems, roots: Numbers, end: str, kinds: Sequence[str]) -> tuple[Numbers, Numbers]:
    """Like `_find_links`, with the erased links too. The adjacency lists lack those, so it looks at all relations."""
    if not len(roots) or CLAIM_KIND not in data.columns.codes:
        return roots[:0], roots[:0]
    column = data.relation_column
    rows = np.flatnonzero(isin_codes(column("kind"), data.columns.find_codes(kinds)))
    rows = rows[np.isin(column(end)[rows], roots)]
    rows = rows[data.are_of_kind(column("source")[rows], CLAIM_KIND)]
    return column("source")[rows], column("target")[rows]


class _NodeEraser:
    def __init__(self, data: StoredItems, root: int, is_erased: Mask) -> None:
        self._data = data
        self._root = root
        self._is_erased = is_erased
        self._versions = data.index.read_versions(root)

        column = data.relation_column
        rows = data.relation_rows([root], SUBJECT)
        rows = rows[column("target")[rows] == root]
        self._claims = self._read_claims(column("source")[rows])

        applied = rows[column("weight")[rows] == APPLIED]
        self._ever_applied = self._select(column("source")[applied])
        is_current = column("died")[applied] == NEVER
        self._applied = self._select(column("source")[applied[is_current]])

    def _read_claims(self, roots: Numbers) -> dict[int, Claim]:
        items = self._data.items(roots).items()
        return {root: read_claim(item) for root, item in items if is_claim(item) and not item.erased}

    def _select(self, roots: Numbers) -> list[Claim]:
        return [self._claims[root] for root in np.unique(roots).tolist() if root in self._claims]

    def _is_lost(self, claim: Claim) -> bool:
        return bool(self._is_erased[claim.item.root])

    def find_loss(self, principal: Principal) -> NodeLoss:
        node = self._versions[-1]
        origin = next((root for root, claim in self._claims.items() if self._is_lost(claim)), 0)
        loss = NodeLoss(node, origin, relations=list(self._find_relations()))

        lost = self._find_lost_values()
        remaining = [claim for claim in self._applied if not self._is_lost(claim)]
        properties = self._reduce(node, lost, remaining)
        missing = self._list_needed() & (node.properties.keys() - properties.keys())

        has_lost_reason = any(map(self._is_lost, self._ever_applied)) and not remaining
        if (missing or has_lost_reason) and self._is_untouched() and may_delete(self._data.catalog, principal, node):
            loss.is_erased = True  # If claims remain, they give a new node.
        else:
            # Nobody uses a deleted node any more, so it can do without its required values.
            kept = {} if node.retired else {name: node.properties[name] for name in missing}
            lost = [(name, value) for name, value in lost if name not in kept or kept[name] != value]
            self._plan_reduction(loss, lost, properties | kept)

        if any(version.erased for version in self._versions):
            loss.former_values = _to_texts(lost)
        return loss

    def _plan_reduction(self, loss: NodeLoss, lost: Sequence[_Value], properties: dict[str, Value]) -> None:
        """Add to a loss what the versions of its node lose, and the claims whose values stay in any of them."""
        node = loss.node
        needed = self._list_needed()
        told = [(value, self._find_told_versions(value)) for value in lost]

        def is_told(version: ItemState, name: str, member: Value) -> bool:
            return any(value == (name, member) and version.dense in versions for value, versions in told)

        places = {it.dense: locate_values(it, partial(is_told, it), needed) for it in self._versions}
        places = {dense: own for dense, own in places.items() if own}

        # Without a value that it needs, the node would not have existed, unless people had written it by then.
        touched_at = self._find_first_touch(self._data.relation_rows([self._root]))
        emptied = [
            version.dense
            for version in self._versions
            if removes_any(places.get(version.dense, ()), needed if version.died <= touched_at else ())
        ]
        if node.retired and node.dense in emptied:
            loss.is_erased = True
            return

        places = {dense: own for dense, own in places.items() if dense not in emptied}
        reduction = ReducedItem(node, tuple(emptied), _to_texts(lost), properties, node.labels, loss.origin, places)
        if emptied or places or reduction.needs_new_version:  # A value may return, since its end is erased.
            loss.reduction = reduction

        remaining = [it for it in self._versions if it.dense not in emptied]
        supported = _list_values([claim for claim in self._applied if not self._is_lost(claim)])
        for claim in filter(self._is_lost, self._ever_applied):
            for value in (value for value in _list_values([claim]) if value not in supported):
                if any(_has_any(version, [value]) and not is_told(version, *value) for version in remaining):
                    loss.kept_claims.append(claim.item.root)

    # Values

    def _find_told_versions(self, value: _Value) -> set[int]:
        """Return the versions that have a value from a text. The others have it since a person has set it."""
        told: set[int] = set()
        is_from_people = False
        for previous, version in zip([None, *self._versions], self._versions, strict=False):
            if not _has_any(version, [value]):
                continue

            if previous and previous.erased:  # Nothing tells any more whether that had it already.
                is_from_people = False
            elif not (previous and _has_any(previous, [value])):
                record = self._data.record(version.born)
                if record.command != Undo.__name__:  # A value that comes back keeps its origin.
                    is_from_people = record.actor != CONSOLIDATION_ID and record.command != EraseItem.__name__
            if not is_from_people:
                told.add(version.dense)
        return told

    def _find_lost_values(self) -> list[_Value]:
        """Return the values that only erased claims have given."""
        kept = _list_values([claim for claim in self._applied if not self._is_lost(claim)])
        present = _list_values(self._applied)
        node = self._versions[-1]
        return [
            value
            for value in _list_values(list(filter(self._is_lost, self._ever_applied)))
            if value not in kept and (node.retired or value in present or not self._is_from_people(value))
        ]

    def _is_from_people(self, value: _Value) -> bool:
        """Return whether the node has a value of no current claim because a person has given it."""
        holding = list(takewhile(lambda version: _has_any(version, [value]), reversed(self._versions)))
        if not holding or value[0] not in self._list_needed():
            return bool(holding)

        # A node keeps what it can't do without when the text that told it is forgotten or removed.
        record = self._data.record(holding[-1].born)
        return record.actor != CONSOLIDATION_ID and record.command != EraseItem.__name__

    def _reduce(self, node: ItemState, lost: Sequence[_Value], remaining: Sequence[Claim]) -> dict[str, Value]:
        """Return the properties of the node as the remaining claims give them, apart from those of people."""
        before = derive_values(self._applied)
        after = derive_values(remaining)
        properties = dict(node.properties)
        for name in {name for name, _ in lost} | before.keys() | after.keys():
            value = properties.get(name)
            if isinstance(value, list) or isinstance(after.get(name), list):
                old, new, members = (_list_members(values.get(name)) for values in (before, after, properties))
                kept = [each for each in members if (name, each) not in lost and (each in new or each not in old)]
                kept += [each for each in new if each not in old and each not in kept]
                properties[name] = kept if kept or not members or name in self._list_needed() else None
            elif value == before.get(name) or (name, value) in lost:
                properties[name] = after.get(name)
        return {name: value for name, value in properties.items() if value is not None}

    def _list_needed(self) -> set[str]:
        node = self._versions[-1]
        types = find_types(self._data.catalog, node.kind, node.labels)
        required = {field.name for type_ in types for field in type_.properties if field.value.is_required}
        statements = (claim.statement for claim in self._ever_applied)
        return required | {statement.property for statement in statements if statement.category == "name"}

    def _is_untouched(self) -> bool:
        """Return whether only texts have written the node and its relations to other nodes."""
        return self._find_first_touch(self._data.current_relation_rows([self._root])) == NEVER

    def _find_first_touch(self, rows: Numbers) -> int:
        """Return the position at which people first wrote the node, or one of these relations if it leads to another
        node; `NEVER` if they haven't."""
        data = self._data
        ends = np.stack([data.relation_column(name)[rows] for name in ("source", "target")])
        rows = rows[np.all([data.columns.are_of_kinds(end, data.catalog.list_own_kinds()) for end in ends], axis=0)]

        positions = np.union1d([version.born for version in self._versions], data.relation_column("born")[rows])
        others = sorted(data.positions_of_others(positions, CONSOLIDATION_ID))
        return next((position for position in others if data.record(position).command != EraseItem.__name__), NEVER)

    # Relations

    def _find_relations(self) -> Iterator[int]:
        """Yield the relations that erased claims about the node may have written. Those that other claims tell too are
        written again."""
        data, column = self._data, self._data.relation_column
        for claim in self._claims.values():
            if claim.statement.category != "relation" or claim.statement.negated or not self._is_lost(claim):
                continue
            for other in np.unique(_find_links(data, np.array([claim.item.root]), "source", (OBJECT,))[1]).tolist():
                source, target = (self._root, other) if claim.statement.direction == "out" else (other, self._root)
                rows = data.relation_rows([self._root], claim.statement.property)
                rows = rows[(column("source")[rows] == source) & (column("target")[rows] == target)]

                # People may have written a relation, or corrected it.
                by_people = data.positions_of_others(column("born")[rows], CONSOLIDATION_ID)
                is_by_people = np.isin(column("born")[rows], by_people)
                kept = column("root")[rows[is_by_people]]
                yield from np.setdiff1d(column("root")[rows], kept).tolist()


def _list_values(claims: Sequence[Claim]) -> list[_Value]:
    statements = (claim.statement for claim in claims)
    return [(each.property, each.value) for each in statements if has_property(each) and not each.negated]


def _to_texts(values: Sequence[_Value]) -> tuple[str, ...]:
    return tuple(sorted({str(as_text(value)) for _, value in values}))


def _list_members(value: Value) -> list[Value]:
    if value is None:
        return []
    return value if isinstance(value, list) else [value]


def _has_any(version: ItemState, values: Sequence[_Value]) -> bool:
    return any(value in _list_members(version.properties.get(name)) for name, value in values)
