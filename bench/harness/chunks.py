"""Baselines for contexts from documents: plain chunks, and chunks as a careful developer would make them."""

import math
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby

import numpy as np
from numpy.typing import NDArray

from bench.harness.measure import create_embedder
from engine.database.projections.texts.terms import tokenize
from engine.memory.context.tokens import estimate_prompt_tokens
from engine.runtime.refusals import unwrap
from engine.text.sentences import find_sentences

CHUNK_BYTES = 500
_RANKED_CHUNKS = 30
_TURNS, _TURN_CHARACTERS, _TURN_WEIGHT = 4, 200, 0.5
_NEXT_LOSS, _PREVIOUS_LOSS = 1.0, 2.0
"""What a chunk scores less than the neighbour that brings it, in standard deviations."""

Scores = NDArray[np.float64]


class PlainChunks:
    """Whole sentences of up to 500 bytes, scored z(cosine) + z(BM25). The best that fit are given, without titles."""

    def __init__(self, documents: Sequence[Mapping[str, str]]) -> None:
        pairs = [(document, chunk) for document in documents for chunk in _split(document["text"])]
        self._documents = [document for document, _ in pairs]
        self._chunks = [chunk for _, chunk in pairs]

        texts = [f"{document['title']}\n{chunk}" for document, chunk in pairs]
        self._embedder = create_embedder()
        self._vectors = unwrap(self._embedder.embed(texts))
        self._words = [Counter(tokenize(text)) for text in texts]
        lengths = np.array([words.total() for words in self._words])
        self._saturations = 1.2 * (0.25 + 0.75 * lengths / lengths.mean())

    def search(self, request: str, limit: int) -> list[str]:
        """Return the keys of the documents of the best chunks."""
        return [self._documents[index]["key"] for index in _rank(self._score(request))[:limit]]

    def write_context(self, request: str, turns: Sequence[str], max_tokens: int) -> str:
        text = ""
        for index in _rank(self._score(request)):
            if estimate_prompt_tokens(longer := f"{text}{self._chunks[index]}\n") <= max_tokens:
                text = longer
        return text

    def _score(self, request: str, earlier: str = "") -> Scores:
        vectors = unwrap(self._embedder.embed_queries([request, earlier] if earlier else [request]))
        cosines = self._vectors @ (vectors[0] + _TURN_WEIGHT * vectors[1:].sum(axis=0))

        weights = dict.fromkeys(tokenize(request), 1.0)
        earlier_words = set(tokenize(earlier))
        earlier_weight = _TURN_WEIGHT * math.sqrt(min(1, len(weights) / max(len(earlier_words), 1)))
        for word in sorted(earlier_words):
            weights[word] = weights.get(word, 0) + earlier_weight

        bm25 = np.zeros(len(self._words))
        for word, weight in weights.items():
            counts = np.array([words[word] for words in self._words])
            frequency = np.count_nonzero(counts)
            rarity = math.log(1 + (len(counts) - frequency + 0.5) / (frequency + 0.5))
            bm25 += weight * rarity * counts / (counts + self._saturations)

        total: Scores = np.sum([(each - each.mean()) / (each.std() or 1) for each in (cosines, bm25)], axis=0)
        return total


class WellMadeChunks(PlainChunks):
    """The same chunks, but the last turns count at half weight, a good chunk brings its neighbours, and the chunks of a
    document stand in their order under its title."""

    def write_context(self, request: str, turns: Sequence[str], max_tokens: int) -> str:
        earlier = " ".join(turn[:_TURN_CHARACTERS] for turn in reversed(turns[-_TURNS:]))
        scores = self._score(request, earlier)
        waiting = {index: float(scores[index]) for index in _rank(scores)}

        chosen: set[int] = set()
        while waiting:
            index = max(waiting, key=waiting.__getitem__)
            score = waiting.pop(index)
            if estimate_prompt_tokens(self._format(chosen | {index})) > max_tokens:
                continue

            chosen.add(index)
            for neighbour, loss in ((index + 1, _NEXT_LOSS), (index - 1, _PREVIOUS_LOSS)):
                if neighbour not in chosen and self._share_document(index, neighbour):
                    waiting[neighbour] = max(waiting.get(neighbour, -math.inf), score - loss)
        return self._format(chosen)

    def _share_document(self, index: int, other: int) -> bool:
        return 0 <= other < len(self._chunks) and self._documents[other] is self._documents[index]

    def _format(self, indexes: set[int]) -> str:
        lines = []
        for title, group in groupby(sorted(indexes), lambda index: self._documents[index]["title"]):
            lines += [f"# {title}", *(self._chunks[index] for index in group)]
        return "\n".join(lines)


def _split(text: str) -> Iterator[str]:
    start = previous_end = 0
    for first, end in find_sentences(text):
        if previous_end > start and len(text[start:end].encode()) > CHUNK_BYTES:
            yield re.sub(r"\s+", " ", text[start:previous_end])
            start = first
        previous_end = end
    yield re.sub(r"\s+", " ", text[start:previous_end])


def _rank(scores: Scores) -> list[int]:
    indexes: list[int] = np.argsort(-scores)[:_RANKED_CHUNKS].tolist()
    return indexes
