"""Keep what a person has erased from returning when its text is edited, and read again.

An erased claim has no words left, and no digest of them. But the text that it came from stays, with the claims that
weren't erased. So what that text tells, and none of these claims has, is what was erased.
"""

from collections.abc import Iterator, Sequence

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.claims.named_nodes import NodeLookup, load_names
from engine.memory.llm.claims.reply_reader import FoundClaim
from engine.memory.reads.stored_claims import find_sources, list_derived_claims, summarize_statement
from engine.model.claims import Statement, Thing, read_claim
from engine.model.documents import is_section
from engine.model.state import NEVER, ItemState
from engine.text.corrections import still_says
from engine.text.event_text import read_content
from engine.text.names.identity import create_identity_key, has_name
from memql.catalog.kinds import CLAIM_KIND


def remove_erased_claims(view: ReadView, event: ItemState, found: Sequence[FoundClaim]) -> Sequence[FoundClaim]:
    """Return the claims that were found in an event, without those that were erased from its document, or from an
    earlier version of its message."""
    texts = [_ReducedText(view, each) for each in _find_reduced_events(view, event)] if found else []
    if not texts:
        return found
    lookup = NodeLookup(view, load_names(view))

    def is_erased(claim: FoundClaim) -> bool:
        # A node with that name may exist again, from a person or from another text.
        things = [it for it in _list_things(claim.statement) if not (it.node or lookup.find(it).current)]
        return any(text.has_lost_claim(claim) or any(map(text.has_lost_thing, things)) for text in texts)

    return [claim for claim in found if not is_erased(claim)]


def _find_reduced_events(view: ReadView, event: ItemState) -> list[ItemState]:
    """Return the events of the stream that have lost a claim by an erasure, although all its sources remain."""
    columns = view.scope.columns
    if not columns.erased_dense_ids:
        return []
    versions = columns.by_stream.find([event.stream], view.scope.count)
    versions = versions[columns.are_of_kinds(versions, ["Event"]) & ~columns.column("erased")[versions]]
    if not is_section(event):  # What a person says again later is new.
        versions = versions[columns.column("died")[versions] != NEVER]

    rows = view.adjacency.find_current(columns.column("root")[versions], "in", "DERIVED_FROM", view.position)
    claims = np.unique(view.adjacency.column("source")[rows])
    claims = claims[columns.are_of_kinds(claims, [CLAIM_KIND]) & columns.column("erased")[claims]]

    sources = (find_sources(view, claim) for claim in claims.tolist())
    roots = {root for own in sources if not columns.column("erased")[own].any() for root in own}
    return [each for each in view.last_known_items(sorted(roots)) if each.stream == event.stream]


class _ReducedText:
    """An event, and the claims that it has left."""

    def __init__(self, view: ReadView, event: ItemState) -> None:
        self._content = read_content(event)
        statements = [read_claim(item).statement for item in list_derived_claims(view, event.root) if not item.erased]
        self._statements = set(map(summarize_statement, statements))
        self._names = {create_identity_key(thing.name) for each in statements for thing in _list_things(each)}

    def has_lost_claim(self, claim: FoundClaim) -> bool:
        is_missing = summarize_statement(claim.statement) not in self._statements
        return is_missing and still_says(self._content, claim.sentence.text)

    def has_lost_thing(self, thing: Thing) -> bool:
        return create_identity_key(thing.name) not in self._names and has_name(self._content, thing.name)


def _list_things(statement: Statement) -> Iterator[Thing]:
    """Yield the things with a name that a statement is about."""
    other = statement.other if statement.category == "relation" else None
    return (thing for thing in (statement.subject, other) if thing and thing.name)
