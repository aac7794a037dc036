"""Find the sentences that tell or repeat an item which somebody forgets by hand."""

from collections.abc import Iterator
from functools import cache

import numpy as np

from engine.embedding.contract import Embedder
from engine.forgetting.chat import Sentences, Speaker, list_texts
from engine.forgetting.chat_reader import ChatReader
from engine.forgetting.echoes import find_echoes
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.read.read_view import ReadView
from engine.read.restatements import find_restatements
from engine.refusals import unwrap
from engine.text.corrections import locate_sentences
from engine.text.event_text import clean_content
from engine.text.labels.classifier import Vector, find_classifier
from engine.text.sentences import find_sentences, split_sentences
from engine.tracking.turns import PhraseModel


class ItemSentences:
    """Finds those of a message, its memory or a fact from it, which may be forgotten. Each result is a current memory
    with some of its sentences. Raises `RefusedError` if a local embedder fails."""

    def __init__(self, view: ReadView) -> None:
        self._view, self._model = view, _create_model(view.embedder)
        self._readers: dict[tuple[str, str], ChatReader] = {}

    def find_all(self, item: ItemState) -> Iterator[tuple[ItemState, list[str]]]:
        for reader, told in self._find_told(item):
            yield from _find_memories(reader, told)
        yield from self.find_echoes(item)

    def find_echoes(self, item: ItemState) -> Iterator[tuple[ItemState, list[str]]]:
        """Yield those in which others repeat what the user has told."""
        for reader, told in self._find_told(item):
            for message in (each for each in told if each.speaker is Speaker.OWNER):
                yield from _find_memories(reader, find_echoes(told, reader.read_chat(message), self._model))

    def find_notes(self, item: ItemState) -> Iterator[tuple[ItemState, list[str]]]:
        """Yield the memories that a program has derived from the same sentence."""
        for note in find_restatements(self._view, [item.root]).get(item.root, ()):
            if note.kind == "Memory" and not str(note.properties.get("external_key")).startswith("evt_"):
                yield note, split_sentences(str(note.properties["text"]))

    def _find_told(self, item: ItemState) -> Iterator[tuple[ChatReader, Sentences]]:
        for event, span in _find_sources(self._view, item):
            key = event.owner, event.domain
            reader = self._readers.setdefault(key, ChatReader(self._view, *key, self._model))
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
