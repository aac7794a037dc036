"""Read the claims of a tenant: by their events, by the names in them, and by their links to nodes."""

from collections.abc import Iterable, Sequence
from functools import cache
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.key_index import create_key
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.model.claims import APPLIED, SUBJECT, Claim, Statement, is_claim, read_claim, sort_claims
from engine.model.documents import is_section
from engine.model.state import ItemState, RelationState
from engine.text.names.identity import create_identity_key
from memql.catalog.kinds import CLAIM_KIND


class ClaimLink(NamedTuple):
    """A relation from a claim to a node. The claim may have been forgotten since."""

    claim: Claim
    relation: RelationState

    @property
    def is_applied(self) -> bool:
        return self.relation.weight == APPLIED


def find_sources(view: ReadView, root: int) -> list[int]:
    """Return the roots of what an item was derived from. For a claim, the first is the event that states it."""
    rows = np.sort(view.adjacency.find_current(np.array([root]), "out", "DERIVED_FROM", view.position))
    sources: list[int] = view.adjacency.column("target")[rows].tolist()
    return sources


def list_derived_claims(view: ReadView, event: int) -> list[ItemState]:
    """Return the claims that need the event with a root, also forgotten and erased ones."""
    rows = view.adjacency.find_current(np.array([event]), "in", "DERIVED_FROM", view.position)
    roots = np.unique(view.adjacency.column("source")[rows])
    return [item for item in view.last_known_items(roots[_are_claims(view, roots)]) if is_claim(item)]


def list_own_claims(view: ReadView, event: int) -> list[ItemState]:
    """Return those of them that the event states itself."""
    return [claim for claim in list_derived_claims(view, event) if find_sources(view, claim.root)[:1] == [event]]


def summarize_statement(statement: Statement) -> tuple[object, ...]:
    """Return what a statement keeps when a typo is corrected in its sentence, or the model knows its nodes better."""
    subject = statement.subject
    identity = create_identity_key(subject.name) or subject.node
    value = statement.value.casefold() if isinstance(statement.value, str) else repr(statement.value)
    return statement.category, subject.label, identity, statement.property, value, statement.details, statement.negated


def _are_claims(view: ReadView, roots: Numbers) -> Numbers:
    return np.flatnonzero(view.scope.columns.are_of_kinds(roots, [CLAIM_KIND]))


class StoredClaims:
    """The claims of one view, which has all owners and times. Each is read once.

    `has_model`: a language model will read the new sections of documents.
    """

    def __init__(self, view: ReadView, *, has_model: bool = False) -> None:
        self.view = view
        self._has_model = has_model
        self._has_unread_events = cache(self._find_unread_events)
        self.lingering: set[int] = set()
        """The roots of the retired claims that were found to count until their document is read."""
        self._claims: dict[int, Claim] = {}
        self.find_by_key = cache(self._find_by_key)
        self.list_links = cache(self._list_links)

    def read(self, roots: Iterable[int]) -> list[Claim]:
        """Return the claims among these roots, also forgotten ones."""
        roots = list(roots)
        for item in self.view.last_known_items(root for root in roots if root not in self._claims):
            if is_claim(item) and not item.erased:
                self._claims[item.root] = read_claim(item)
        return [self._claims[root] for root in roots if root in self._claims]

    def counts(self, claim: Claim) -> bool:
        """Return whether a claim is current. The name in an edited section counts until its new words are read: most
        edits keep the thing, whose node would otherwise return with another ID."""
        if claim.is_pending:
            return False
        if not claim.item.retired:
            return True
        if not self._has_model or claim.statement.category != "name" or not self.find_nodes([claim]):
            return False

        sources = self.view.last_known_items(find_sources(self.view, claim.item.root))
        edited = (source for source in sources if is_section(source) and source.died == claim.item.died)
        if not any(self._has_unread_events(source.stream, source.died) for source in edited):
            return False
        self.lingering.add(claim.item.root)
        return True

    def _find_unread_events(self, stream: int, position: int) -> bool:
        """Return whether the record at a position has given a stream events that wait for the model."""
        columns = self.view.scope.columns
        events = self.view.scope.visible_in_stream(stream, "Event")
        events = events[columns.column("born")[events] == position]
        return bool((events > columns.state.get("facts_read", {}).get(stream, 0)).any())

    def _find_by_key(self, name: str, key: str) -> list[Claim]:
        """Return the current claims of this journal that have a key in the property `subject_key` or `object_key`."""
        columns = self.view.scope.columns
        _, versions = self._find_versions(name, [key])
        claims = self.read(np.unique(columns.column("root")[columns.remove_copies(versions)]).tolist())
        return sort_claims(each for each in claims if each.item.properties.get(name) == key and self.counts(each))

    def select_known_keys(self, keys: Sequence[str]) -> set[str]:
        """Return those of the keys that any claim may have."""
        places = (self._find_versions(name, keys)[0] for name in ("subject_key", "object_key"))
        return {keys[place] for own in places for place in own.tolist()}

    def _find_versions(self, name: str, keys: Sequence[str]) -> tuple[Numbers, Numbers]:
        view = self.view
        index = view.key_indexes.get_index(CLAIM_KIND, (name,), view.scope.count, view.index, lambda: None)
        return index.find([create_key([key]) for key in keys], view.scope.count)

    def _list_links(self, node: int, kind: str = SUBJECT) -> list[ClaimLink]:
        """Return the current links of a kind to a node, in the order of their claims."""
        view = self.view
        rows = view.adjacency.find_current(np.array([node]), "in", kind, view.position)
        links = self._read_links(rows)
        return sorted(links, key=lambda link: link.claim.order)

    def find_link(self, claim: Claim, kind: str = SUBJECT) -> RelationState | None:
        view = self.view
        rows = view.adjacency.find_current(np.array([claim.item.root]), "out", kind, view.position)
        return next((link.relation for link in self._read_links(rows)), None)

    def find_nodes(self, claims: Iterable[Claim], kind: str = SUBJECT) -> set[int]:
        """Return the roots of the nodes to which these claims are linked."""
        adjacency = self.view.adjacency
        roots = np.array([claim.item.root for claim in claims], np.int64)
        rows = adjacency.find_current(roots, "out", kind, self.view.position)
        remaining_rows = rows[~adjacency.column("erased")[rows]]
        return set(adjacency.column("target")[remaining_rows].tolist())

    def find_former_nodes(self, claim: Claim, kind: str) -> set[int]:
        """Return the roots of the nodes to which a claim is or was linked."""
        adjacency = self.view.adjacency
        rows = adjacency.rows_at(np.array([claim.item.root]))
        rows = rows[adjacency.are_of_kinds(rows, [kind]) & (adjacency.column("born")[rows] <= self.view.position)]
        return set(adjacency.column("target")[rows].tolist())

    def _read_links(self, rows: Numbers) -> list[ClaimLink]:
        column = self.view.adjacency.column
        rows = rows[~column("erased")[rows]]
        rows = rows[_are_claims(self.view, column("source")[rows])]
        claims = {claim.item.root: claim for claim in self.read(column("source")[rows].tolist())}
        relations = self.view.relations(rows)
        return [ClaimLink(claims[relation.source], relation) for relation in relations if relation.source in claims]
