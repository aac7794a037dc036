"""Read the conversations of one owner as the chats in which a plea looks for its matter."""

from collections.abc import Sequence, Set
from functools import cached_property

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.edited_messages import find_replaced_events, rank_events
from engine.database.read.hidden_sentences import read_memory_versions
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import list_own_versions
from engine.memory.forgetting.chat import SITTING, Chat, ChatMessage, Speaker, read_terms
from engine.memory.profiles.own_profile import find_user_names
from engine.memory.reads.stored_claims import list_derived_claims
from engine.memory.tracking.turns import PhraseModel
from engine.model.claims import Statement, read_claim
from engine.model.documents import is_section
from engine.model.messages import is_transcript_only
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from engine.text.annotated_text import AnnotatedSentence, AnnotatedText
from engine.text.annotation import Annotation, read_annotation
from engine.text.corrections import still_says
from engine.text.event_text import clean_content, read_content
from engine.text.speakers import Authorship, is_from_person, is_kept_out, judge_authorship

CHAT_EVENTS = 60
"""Events on each side of a message that count as its chat."""
_LAST_EVENTS, _HITS, _MIN_COSINE = 30, 10, 0.2
_MAX_CHARACTERS = 20_000
"""Of a longer message only the start is read. If that is forgotten whole, so is the rest."""


class ChatReader:
    """An `Archive` of the private messages and notes of an owner in one domain. It has no documents. It reads events,
    so that a message keeps its place after its memory is forgotten. A `presumed_user` counts as the owner."""

    def __init__(self, view: ReadView, owner: str, domain: str, model: PhraseModel, presumed_user: str = "") -> None:
        self._presumed_user = presumed_user
        self._view, self._owner, self._domain, self._model = view, owner, DOMAINS.index(domain), model
        self._messages: dict[str, ChatMessage] = {}
        self._items: dict[ChatMessage, ItemState] = {}
        self._reply_terms: dict[int, frozenset[str]] = {}

    def read(self, item: ItemState) -> ChatMessage:
        """Return the message of an event, or of a memory that quotes none."""
        if item.id not in self._messages:
            text = AnnotatedText(self._read_text(item)[:_MAX_CHARACTERS], str(item.properties.get("author") or ""))
            self._messages[item.id] = message = ChatMessage(item.id, text, self._find_speaker(item), item.valid_from)
            self._items[message] = item
        return self._messages[item.id]

    def find_item(self, message: ChatMessage) -> ItemState:
        return self._items[message]

    def find_memory(self, message: ChatMessage) -> ItemState | None:
        """Return the current memory of a message."""
        return self._find_memory(self._items[message])

    def read_chat(self, message: ChatMessage, *, from_start: bool = False, may_have_ended: bool = False) -> Chat:
        """`from_start` reads back to the last long pause, however far that is. Without `may_have_ended`, a forgotten
        message has no chat."""
        item = self._items[message]
        if item.kind != "Event":
            return [message]
        events = self._view.scope.visible_in_stream(item.stream, "Event")
        events = np.union1d(events, [item.dense]) if may_have_ended else events
        events = events[
            np.argsort(rank_events(self._view, self._view.scope.columns.column("root")[events]), kind="stable")
        ]
        if not len(indexes := np.flatnonzero(events == item.dense)):
            return [message]
        index = int(indexes[0])
        pauses = np.flatnonzero(np.diff(self._view.scope.columns.column("valid_from")[events[: index + 1]]) > SITTING)
        start = int(pauses.max(initial=0)) if from_start else max(0, index - CHAT_EVENTS)
        return self._read_events(events[start : index + CHAT_EVENTS + 1])

    def find_later_replies(self, message: ChatMessage, terms: Set[str]) -> list[ChatMessage]:
        """Return what the assistant has said after a message with one of the terms, in any conversation of the owner.
        The index of texts can't tell, since it lacks the replies that have no memory yet."""
        item = self._items[message]
        column = self._view.scope.columns.column

        # An import may record the later conversation first.
        events = self._events
        is_later = (column("root")[events] > item.root) | (column("valid_from")[events] > item.valid_from)

        matches = [dense for dense in events[is_later].tolist() if terms & self._read_reply_terms(dense)]
        return self._read_events(np.array(matches, np.int64))

    def list_events(self, stream: int) -> Numbers:
        """Return the roots of all events of a stream, also of ended ones, ascending."""
        columns = self._view.scope.columns
        versions = columns.by_stream.find([stream], self._view.scope.count)
        is_event = columns.column("kind")[versions] == columns.codes["Event"]
        roots: Numbers = np.unique(columns.column("root")[versions[is_event]])
        return roots

    def list_earlier_versions(self, event: ItemState) -> list[ItemState]:
        """Return the events of which this one is an edit, the latest first."""
        return self._view.last_known_items(find_replaced_events(self._view, event.root))

    def judge(self, event: ItemState) -> Authorship:
        authorship = judge_authorship(event)
        return judge_authorship(event, self._user_names) if authorship is Authorship.UNKNOWN else authorship

    def read_annotation(self, message: ChatMessage) -> Annotation | None:
        versions = reversed(read_memory_versions(self._view, self._items[message]))
        whole = (each for each in versions if str(each.properties.get("text")).startswith(message.text.text))
        return next((read_annotation(each.properties) for each in whole), None)

    def is_hidden(self, message: ChatMessage, sentence: AnnotatedSentence) -> bool:
        memory = self.find_memory(message)
        return not still_says(str(memory.properties.get("text")) if memory else "", sentence.text)

    def list_unhidden(self, message: ChatMessage) -> list[AnnotatedSentence]:
        """Return the statements of a message that nobody has hidden. If it has no memory yet, these are all."""
        if not self._view.index.memory_root(self._items[message]):
            return message.statements
        return [each for each in message.statements if not self.is_hidden(message, each)]

    def read_claims(self, message: ChatMessage, sentence: AnnotatedSentence) -> Sequence[Statement]:
        view, event = self._view, self._items[message]
        claims = {claim.root: claim for claim in list_derived_claims(view, event.root) if not claim.retired}
        if not claims:
            return ()

        statements = []
        for link in view.relations(view.expand(list(claims), "out", ["DERIVED_FROM"]).rows):
            start, end = link.properties.get("start"), link.properties.get("end")
            if link.target != event.root or not (isinstance(start, int) and isinstance(end, int)):
                continue
            # The message may be a corrected one, in which the sentence has another place than in its event.
            start, end = clean_content(event).move(start, end)
            if sentence in message.select([read_content(event)[start:end]]):
                statements.append(read_claim(claims[link.source]).statement)
        return statements

    def read_last(self, before: ChatMessage) -> Sequence[ChatMessage]:
        return self._read_events(self._list_earlier("Event", before)[-_LAST_EVENTS:])

    def search(self, text: str, before: ChatMessage) -> Sequence[ChatMessage]:
        """The view needs the stores of texts and vectors."""
        view, mask = self._view, np.zeros(self._view.scope.count, np.bool_)
        mask[self._list_earlier("Memory", None)] = True
        hits = [view.stores.texts.query(text, frozenset([self._owner])).search(mask=mask, limit=_HITS)]
        if view.embedder:
            vectors = self._model.embed([text])
            hits += view.stores.vectors.find_similar(
                view.embedder.model, vectors, mask=mask, min_cosine=_MIN_COSINE, limit=2 * _HITS
            )
        memories = view.items(list(dict.fromkeys(dense for versions, _ in hits for dense in versions.tolist())))
        items = (self._find_event(memory) or memory for memory in memories if not is_section(memory))
        return [self.read(item) for item in items if item.root < self._items[before].root]

    @cached_property
    def _user_names(self) -> list[str]:
        return find_user_names(self._view, self._owner)

    @cached_property
    def _events(self) -> Numbers:
        events = self._list_earlier("Event", None)
        messages: Numbers = events[~self._view.scope.columns.are_put_sections(events)]
        return messages

    def _read_reply_terms(self, dense: int) -> frozenset[str]:
        """Return the terms of an event of the assistant, and none for any other."""
        if dense not in self._reply_terms:
            (event,) = self._view.items([dense])
            is_reply = not (is_from_person(event) or is_transcript_only(event))
            self._reply_terms[dense] = read_terms(read_content(event)[:_MAX_CHARACTERS] if is_reply else "")
        return self._reply_terms[dense]

    def _find_speaker(self, item: ItemState) -> Speaker:
        if item.kind != "Event":
            return Speaker.NOTE
        if not is_from_person(item):
            return Speaker.ASSISTANT
        is_own = item.properties.get("author") == self._presumed_user or self.judge(item) is Authorship.OWN
        return Speaker.OWNER if is_own else Speaker.OTHER

    def _list_earlier(self, kind: str, before: ChatMessage | None) -> Numbers:
        column, versions = self._view.scope.columns.column, list_own_versions(self._view.scope, self._owner, kind)
        versions = versions[column("domain")[versions] == self._domain]
        earlier: Numbers = versions[versions < self._items[before].dense] if before else versions
        return earlier

    def _read_events(self, versions: Numbers) -> list[ChatMessage]:
        events = self._view.items(versions.tolist())
        return [
            self.read(event)
            for event in events
            if is_kept_out(event) or not (is_section(event) or is_transcript_only(event))
        ]

    def _read_text(self, item: ItemState) -> str:
        """Return the words of a message: those of its memory if somebody has corrected that."""
        memory = self._find_memory(item)
        if item.kind != "Event":
            return str(item.properties.get("text") or "")
        content, correction = read_content(item), str(memory.properties.get("text")) if memory else ""
        return correction if memory and memory.version > 1 and not still_says(content, correction) else content

    def _find_memory(self, item: ItemState) -> ItemState | None:
        root = self._view.index.memory_root(item) if item.kind == "Event" else item.root
        versions = self._view.scope.visible_versions(np.array([root if root < self._view.scope.count else 0]))
        return next(iter(self._view.items(versions[versions > 0].tolist())), None)

    def _find_event(self, memory: ItemState) -> ItemState | None:
        key = str(memory.properties.get("external_key"))
        return self._view.item(key) if key.startswith("evt_") else None
