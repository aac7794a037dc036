"""Find the passage of a long text that matches a search best, by its words and by its embedding."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.texts.word_query import WordQuery
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState
from engine.text.passages import Span


@dataclass(frozen=True, slots=True, eq=False)
class PassageQuery:
    """What passages are compared with: words, and a unit vector of a model. `words` is empty, or `vector` None, if the
    search has no such signal. `word_query` is that of the words, if the search has looked them up."""

    words: str = ""
    model: str = "none"
    vector: NDArray[np.float32] | None = None
    word_query: WordQuery | None = None

    def look_up_words(self, view: ReadView) -> WordQuery:
        return self.word_query or view.word_query(self.words)


NO_PASSAGE_QUERY = PassageQuery()


@dataclass(frozen=True, slots=True)
class Passage:
    """A part of an item's text. `start` and `end` are its characters in that text."""

    text: str
    start: int
    end: int


def find_passages(view: ReadView, query: PassageQuery, items: Sequence[ItemState]) -> list[Passage | None]:
    """Return the best passage of each item; the entire text if it is short, and None if there is none."""
    long_texts = [item.dense for item in items if view.stores.texts.traits.has_passages(item.dense)]
    spans = dict(zip(long_texts, _find_spans(view, query, long_texts), strict=True))
    passages: list[Passage | None] = []
    for item in items:
        text = view.catalog.text_of(item.kind, item.properties)
        start, end = spans.get(item.dense) or (0, len(text))
        passages.append(Passage(text[start:end], start, min(end, len(text))) if text else None)
    return passages


def _find_spans(view: ReadView, query: PassageQuery, dense_ids: Sequence[int]) -> Iterator[Span | None]:
    """Yield the passage of each long text with the highest sum of its share of the words and its cosine. In
    conversations this finds the sentence that answers a question more often (55 %) than words (53 %) or embeddings
    (48 %) alone."""
    if not dense_ids:
        return

    words = query.look_up_words(view)
    full_score = max(words.full_score, 1.0)
    for dense, (spans, word_scores) in zip(dense_ids, words.passages(dense_ids), strict=True):
        if not len(spans):
            yield None
            continue

        totals = word_scores / full_score
        if query.vector is not None:
            starts, cosines = view.stores.vectors.passage_cosines(query.model, query.vector, dense)
            if np.array_equal(starts, spans[:, 0]):
                totals = totals + cosines
        start, end = spans[np.argmax(totals)].tolist()
        yield start, end
