"""Find the sentences that tell or repeat an item which somebody forgets by hand."""

from collections.abc import Iterator, Sequence, Set
from functools import cache
from itertools import takewhile

import numpy as np

from engine.database.read.read_view import ReadView
from engine.database.read.restatements import find_restatements
from engine.database.read.tracked_items import read_cited_sentences
from engine.embedding.contract import Embedder
from engine.memory.forgetting.chat import (
    Chat,
    ChatMessage,
    Sentences,
    Speaker,
    find_replies,
    join_terms,
    list_texts,
    measure_secrecy,
    read_terms,
)
from engine.memory.forgetting.chat_reader import ChatReader
from engine.memory.forgetting.echoes import find_echoes, repeats_from_afar
from engine.memory.tracking.turns import PhraseModel
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.model.tracked_items import read_first_memory, read_sort
from engine.runtime.refusals import unwrap
from engine.text.annotated_text import AnnotatedSentence
from engine.text.corrections import find_quoted_sentences, locate_sentences
from engine.text.event_text import clean_content
from engine.text.labels.classifier import Vector, find_classifier
from engine.text.labels.labels import Act
from engine.text.sentences import find_sentences, split_sentences

_SECRET = 0.4


class ItemSentences:
    """Finds those of a message, its memory, or a fact or statement from it. Each result is a current memory
    with some of its sentences. Raises `RefusedError` if a local embedder fails."""

    def __init__(self, view: ReadView) -> None:
        self._view, self._model = view, _create_model(view.embedder)
        self._readers: dict[tuple[str, str, str], ChatReader] = {}

    def find_quoted(self, memory: ItemState, quote: str, *, has_echoes: bool) -> Iterator[tuple[ItemState, list[str]]]:
        """Yield the sentences of a memory that have a quote, and their echoes."""
        yield memory, (texts := find_quoted_sentences(str(memory.properties.get("text")), quote))
        for reader, told in self._find_told(memory) if has_echoes and texts else ():
            for message in (each for each in told if each.speaker is Speaker.OWNER and each.select(texts)):
                selection = {message: message.select(texts)}
                yield from _find_memories(reader, self._find_replies(reader, message, selection))

    def find_all(self, item: ItemState) -> Iterator[tuple[ItemState, list[str]]]:
        for reader, told in self._find_told(item):
            yield from _find_memories(reader, told)
        yield from self.find_echoes(item)

    def find_echoes(self, item: ItemState) -> Iterator[tuple[ItemState, list[str]]]:
        """Yield those in which others repeat what the user has told."""
        for reader, told in self._find_told(item):
            for message in (each for each in told if each.speaker is Speaker.OWNER):
                yield from _find_memories(reader, self._find_replies(reader, message, told))

    def find_repeating_events(
        self, item: ItemState, erased_ids: Set[str]
    ) -> Iterator[tuple[ItemState, list[tuple[ItemState, list[str]]]]]:
        """Yield the messages that repeat an item which is erased or forgotten, in any conversation of its owner, each
        with the sentences that its memory loses. Those with the `erased_ids` go themselves."""
        for reader, told in self._find_told(item, is_any_speaker=True):
            for message in (each for each in told if each.speaker is Speaker.OWNER):
                chat = reader.read_chat(message, may_have_ended=True)
                for echo, sentences in self._find_replies(reader, message, told, chat, erased_ids).items():
                    if echo.id not in erased_ids:
                        yield reader.find_item(echo), list(_find_memories(reader, {echo: sentences}))

    def _find_replies(
        self,
        reader: ChatReader,
        message: ChatMessage,
        told: Sentences,
        chat: Chat | None = None,
        erased_ids: Set[str] = frozenset(),
    ) -> Sentences:
        """Return what repeats the `told` sentences of a message: in its chat, and in all later ones."""
        chat = reader.read_chat(message) if chat is None else chat
        later = chat[chat.index(message) + 1 :] if message in chat else ()
        has_replies = not all(each.speaker is Speaker.OWNER or each.id in erased_ids for each in later)

        echoes = dict(self._select_echoes(message, told, chat)) if has_replies else {}
        for reply in reader.find_later_replies(message, join_terms(told[message])):
            if reply not in later and reply.id not in erased_ids:
                echoes[reply] = self._select_distant_echoes(reader, reply, message, told, erased_ids)
        return {reply: sentences for reply, sentences in echoes.items() if sentences}

    def _select_distant_echoes(
        self, reader: ChatReader, reply: ChatMessage, message: ChatMessage, told: Sentences, erased_ids: Set[str]
    ) -> list[AnnotatedSentence]:
        """Return the sentences of a reply that repeat a message from outside its chat."""
        is_secret = self._is_secret(told[message])

        def select(own_terms: Set[str]) -> list[AnnotatedSentence]:
            return [
                sentence
                for sentence in reply.statements
                if any(
                    repeats_from_afar(sentence, it, own_terms, self._model, is_secret=is_secret) for it in told[message]
                )
            ]

        # Most replies only share a word, and their chats need not be read.
        if not select(frozenset()):
            return []

        # The reply may take its words from what a person has said there, which stays.
        earlier = takewhile(lambda each: each is not reply, reader.read_chat(reply))
        staying = (each for each in earlier if each is not message and each.id not in erased_ids)
        spoken = (each for each in staying if each.speaker is not Speaker.ASSISTANT)
        return select(join_terms(sentence for each in spoken for sentence in reader.list_unhidden(each)))

    def _is_secret(self, sentences: Sequence[AnnotatedSentence]) -> bool:
        is_health = any(Act.HEALTH in each.labels for each in sentences)
        return is_health or measure_secrecy(self._model, sentences) >= _SECRET

    def _select_echoes(self, message: ChatMessage, told: Sentences, chat: Chat) -> Sentences:
        """Any later word of an illness or a debt gives that away. But a train from Porto doesn't repeat that the user
        lives there, so a later reply needs more of an ordinary statement."""
        echoes, sentences = find_echoes(told, chat, self._model), told[message]
        if self._is_secret(sentences):
            return echoes
        replies, terms = find_replies(chat, message), join_terms(sentences)
        return {
            each: [it for it in own if each in replies or len(read_terms(it.text) & terms) >= min(2, len(terms))]
            for each, own in echoes.items()
        }

    def find_notes(self, item: ItemState) -> Iterator[tuple[ItemState, list[str]]]:
        """Yield the memories that a program has derived from the same sentence."""
        for note in find_restatements(self._view, [item.root]).get(item.root, ()):
            if note.kind == "Memory" and not str(note.properties.get("external_key")).startswith("evt_"):
                yield note, split_sentences(str(note.properties["text"]))

    def _find_told(self, item: ItemState, *, is_any_speaker: bool = False) -> Iterator[tuple[ChatReader, Sentences]]:
        """With `is_any_speaker`, whoever has written a message counts as the owner of its conversation."""
        is_statement = read_sort(item) == "statement"
        for cited in read_cited_sentences(self._view, [item]).get(item.root, ()) if is_statement else ():
            # A source from before its own sentence only explains it.
            is_own = not cited.is_doubt and cited.memory.root >= self._view.root_of(read_first_memory(item))
            for reader, whole in self._find_told(cited.memory, is_any_speaker=is_any_speaker) if is_own else ():
                yield reader, {message: message.select(split_sentences(cited.text)[-1:]) for message in whole}
        for event, span in _find_sources(self._view, item):
            author = str(event.properties.get("author") or "") if is_any_speaker else ""
            reader = ChatReader(self._view, event.owner, event.domain, self._model, author)
            reader = self._readers.setdefault((event.owner, event.domain, author), reader)
            content = clean_content(event)
            start, end = content.move(*span) if span else (0, len(content.text))
            # The message has the text of its memory if that was corrected, so characters can't be compared.
            told = [
                content.text[first:last] for first, last in find_sentences(content.text) if first < end and start < last
            ]
            message = reader.read(event)
            yield reader, {message: message.select(told) if span else message.text.sentences}


def _find_memories(reader: ChatReader, sentences: Sentences) -> Iterator[tuple[ItemState, list[str]]]:
    for message, own in sentences.items():
        memory = reader.find_memory(message)
        if memory and locate_sentences(str(memory.properties["text"]), list_texts(own)):
            yield memory, list_texts(own)


def _find_sources(view: ReadView, item: ItemState) -> Iterator[tuple[ItemState, tuple[int, int] | None]]:
    if item.kind == "Event":
        yield item, None
    elif item.kind in ("Memory", "Fact"):
        rows = view.expand([item.root], "out", ["DERIVED_FROM"], include_retired_sources=True).rows
        for relation in view.relations(rows):
            start, end = relation.properties.get("start"), relation.properties.get("end")
            span = (start, end) if isinstance(start, int) and isinstance(end, int) else None
            sources = view.last_known_items([relation.target])
            # A document says what it says, and a program's fact without a span may come from any sentence.
            events = (each for each in sources if each.kind == "Event" and not (each.erased or is_section(each)))
            yield from ((it, span) for it in events if span or item.kind == "Memory" or _is_one_sentence(it))


def _is_one_sentence(event: ItemState) -> bool:
    return len(find_sentences(clean_content(event).text)) == 1


def _create_model(embedder: Embedder | None) -> PhraseModel:
    @cache
    def embed(phrase: str) -> Vector:
        assert embedder, "no vector is needed without a classifier"
        vector: Vector = unwrap(embedder.embed([phrase]))[0]
        return vector

    classifier = find_classifier(embedder.model) if embedder else None
    return PhraseModel(lambda phrases: np.array([embed(each) for each in phrases]), classifier)
