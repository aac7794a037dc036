"""Choose the events that a language model reads for claims, and what it sees of them and around them."""

import zlib
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice

import numpy as np

from engine.database.read.hidden_sentences import blank_sentences, find_lost_sentences, read_memory_versions
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.annotation_step import read_stored_annotation
from engine.memory.lifecycle.claims.dates import find_date
from engine.memory.lifecycle.ignored_sentences import blank_ignored, find_ignored
from engine.memory.lifecycle.proposals.verdicts import find_memory
from engine.memory.lifecycle.store_reads import read_earlier_events
from engine.memory.llm.claims.passages import Text
from engine.memory.llm.claims.prompt import describe_types
from engine.memory.reads.stored_claims import find_sources, list_own_claims
from engine.model.documents import is_section, read_order
from engine.model.state import NEVER, ItemState
from engine.text.annotation import Attribution
from engine.text.roles import read_role
from engine.text.speakers import is_from_person
from memql.catalog.extraction_rules import ExtractedType, find_audience
from memql.catalog.kinds import CLAIM_KIND, CLAIMS_STATE

_EARLIER_MESSAGES = 4
_MAX_PRECEDING_EVENTS = 100
"""An agent may call many tools between two messages."""


class TextSelector:
    """Selects among the events of one audience, for the types that it fills."""

    def __init__(self, view: ReadView, types: Sequence[ExtractedType], audience: str) -> None:
        self._view = view
        self._audience = audience
        self._types_digest = zlib.crc32(describe_types(types, audience).encode())

    def select_unread(self, events: Iterable[ItemState]) -> dict[str, int]:
        """Return those of the events that have to be read, by their IDs, each with its `CLAIMS_STATE` afterwards."""
        view = self._view
        events = [event for event in events if self._may_tell(event)]
        ignored = find_ignored(view, events, {})
        marks = view.scope.columns.state.get(CLAIMS_STATE, {})

        unread = {}
        for event in events:
            orphan_count, has_erased_claim = self._examine_claims(event)
            # The stored digest of a text without a date has no place for one.
            state = ignored.get(event.id), orphan_count, *filter(None, [find_date(event)])
            digest = zlib.crc32(repr(state).encode(), self._types_digest) + 1
            if digest != marks.get(event.root) and not has_erased_claim:
                unread[event.id] = digest
        return unread

    def _may_tell(self, event: ItemState) -> bool:
        """An assistant only repeats or guesses, and a message that expires would leave its values behind."""
        if not ((is_section(event) or is_from_person(event)) and self._is_shown(event)):
            return False
        memory = find_memory(self._view, event)
        return memory is not None and memory.valid_to == event.valid_to == NEVER

    def _is_shown(self, event: ItemState) -> bool:
        if event.retired or event.erased or find_audience(event.owner, event.domain) != self._audience:
            return False
        memory = find_memory(self._view, event)
        return memory is not None and not (memory.retired or memory.erased)

    def _examine_claims(self, event: ItemState) -> tuple[int, bool]:
        """Return how many claims an event has lost with other events that had their names, and whether somebody has
        erased one by itself or with its node. Its words are gone, so no further reading could leave it out."""
        claims = list_own_claims(self._view, event.root)
        ended = [claim for claim in claims if claim.retired]
        sources = {claim.root: self._view.last_known_items(find_sources(self._view, claim.root)) for claim in ended}
        orphans = {root for root, own in sources.items() if any(source.retired for source in own)}
        return len(orphans), any(claim.erased and claim.root not in orphans for claim in ended)

    def list_orphaned_sections(self, stream: int) -> list[ItemState]:
        """Return the sections of a document whose claims needed a section that is gone. Its successor may serve."""
        view, columns = self._view, self._view.scope.columns
        versions = columns.by_stream.find([stream], view.scope.count)
        ended = versions[columns.are_of_kinds(versions, ["Event"]) & (columns.column("died")[versions] != NEVER)]
        derived = view.adjacency.column("source")[
            view.adjacency.find_current(ended, "in", "DERIVED_FROM", view.position)
        ]
        claims = np.unique(derived[columns.are_of_kinds(derived, [CLAIM_KIND])])
        roots = {root for claim in claims.tolist() for root in find_sources(view, claim)[:1]}
        return [event for event in view.last_known_items(sorted(roots)) if not event.retired]

    def read_texts(self, events: Sequence[ItemState]) -> list[Text]:
        """Return these events with those that explain them: stream by stream, and each in the order of a reader."""
        view = self._view
        roots = {event.root for event in events}
        ranks = {stream: rank for rank, stream in enumerate(dict.fromkeys(event.stream for event in events))}
        earlier = [other for event in events for other in self._list_earlier(event)]
        for document in {event.stream for event in events if is_section(event)}:
            earlier += self._list_first(document)

        def find_place(event: ItemState) -> tuple[int, float]:
            order = read_order(find_memory(view, event) or event) if is_section(event) else event.root
            return ranks[event.stream], order

        distinct = sorted({event.root: event for event in (*earlier, *events)}.values(), key=find_place)

        ignored = find_ignored(view, distinct, {})
        return [Text(self._blank(event, ignored.get(event.id, ())), event.root in roots) for event in distinct]

    def _list_first(self, stream: int) -> Iterator[ItemState]:
        """Yield the first section of a document, which may tell its date."""
        view = self._view
        memories = view.scope.columns.column("root")[view.scope.visible_in_stream(stream, "Memory")]
        rows = view.adjacency.find_current(memories, "out", "FOLLOWS", view.position)
        following = view.adjacency.column("source")[rows]
        for memory in np.setdiff1d(memories, following)[:1].tolist():
            sections = view.last_known_items(find_sources(view, memory))
            yield from (section for section in sections if section.stream == stream and self._is_shown(section))

    def _list_earlier(self, event: ItemState) -> Iterator[ItemState]:
        view = self._view
        if not is_section(event):
            events = islice(read_earlier_events(view, event, backwards=True), _MAX_PRECEDING_EVENTS)
            messages = (other for other in events if read_role(other.properties.get("role")) not in ("tool", "system"))
            return islice(filter(self._is_shown, messages), _EARLIER_MESSAGES)

        memory = np.array([view.index.memory_root(event)])
        previous = view.adjacency.column("target")[view.adjacency.find_current(memory, "out", "FOLLOWS", view.position)]
        sections = view.last_known_items(root for each in previous.tolist() for root in find_sources(view, each))
        return (section for section in sections if section.stream == event.stream and self._is_shown(section))

    def _blank(self, event: ItemState, ignored: Sequence[tuple[int, int]]) -> ItemState:
        """Return an event without its ignored and hidden sentences, and without those of a story or a role play."""
        annotation = read_stored_annotation(self._view, event)
        sentences = annotation.sentences if annotation else ()
        spans = [*ignored, *((each.start, each.end) for each in sentences if each.source is Attribution.FICTION)]
        lost = find_lost_sentences(read_memory_versions(self._view, event))

        shown = blank_ignored(event, spans) if spans else event
        return blank_sentences(shown, lost) if lost else shown
