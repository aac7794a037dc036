"""Find the echoes of an item that somebody forgets by hand."""

from collections.abc import Iterator
from functools import cache

import numpy as np

from engine.embedding.contract import Embedder
from engine.forgetting.chat import Speaker
from engine.forgetting.chat_reader import ChatReader
from engine.forgetting.echoes import find_echoes
from engine.forgetting.matter import Matter
from engine.model.state import ItemState
from engine.read.read_view import ReadView
from engine.refusals import unwrap
from engine.text.event_text import clean_content
from engine.text.labels.classifier import Vector, find_classifier
from engine.tracking.turns import PhraseModel

_MAX_SOURCES = 5
"""The latest messages that told a fact, whose conversations are read."""


def find_item_echoes(view: ReadView, item: ItemState) -> list[ItemState]:
    """Return the memories in which others repeat what a user's message, its memory or a fact from it says, in the order
    of recording. The item may be forgotten. Raise `RefusedError` if the embedder isn't available."""
    model, memories = _create_model(view.embedder), dict[int, ItemState]()
    for event, span in list(_find_sources(view, item))[-_MAX_SOURCES:]:
        reader, matter = ChatReader(view, event.owner, event.domain, model), Matter()
        message = reader.read(event)
        start, end = clean_content(event).move(*span) if span else (0, len(message.text.text))
        matter.add(message, [each for each in message.text.sentences if each.start < end and start < each.end])
        if message.speaker is Speaker.OWNER:
            echoes = map(reader.find_memory, find_echoes(matter.sentences, reader.read_chat(message), model))
            memories |= {memory.root: memory for memory in echoes if memory}
    return [memories[root] for root in sorted(memories)]


def _find_sources(view: ReadView, item: ItemState) -> Iterator[tuple[ItemState, tuple[int, int] | None]]:
    if item.kind == "Event":
        yield item, None
    elif item.kind in ("Memory", "Fact"):
        rows = view.expand([item.root], "out", ["DERIVED_FROM"], include_retired_sources=True).rows
        for relation in view.relations(rows):
            start, end = relation.properties.get("start"), relation.properties.get("end")
            span = (start, end) if isinstance(start, int) and isinstance(end, int) else None
            sources = view.last_known_items([relation.target])
            yield from ((each, span) for each in sources if each.kind == "Event" and not each.erased)


def _create_model(embedder: Embedder | None) -> PhraseModel:
    @cache
    def embed(phrase: str) -> Vector:
        assert embedder, "no vector is needed without a classifier"
        vector: Vector = unwrap(embedder.embed([phrase]))[0]
        return vector

    classifier = find_classifier(embedder.model) if embedder else None
    return PhraseModel(lambda phrases: np.array([embed(each) for each in phrases]), classifier)
