"""A baseline for contexts: whole texts, ranked by BM25 and MiniLM, and fused by their ranks."""

import re
from collections.abc import Sequence

import numpy as np
import tantivy

from bench.harness.measure import create_embedder
from engine.memory.context.tokens import BYTES_PER_TOKEN
from engine.runtime.refusals import unwrap

_RANKED_TEXTS = 100
_RANK_OFFSET = 60
"""The usual constant of reciprocal rank fusion."""


def list_words(text: str) -> list[str]:
    return re.findall(r"[^\W_]+", text.lower())


class WholeTexts:
    """A prompt gets the `lines`, which are searched by their words. The embedder reads their `texts`."""

    def __init__(self, lines: Sequence[str], texts: Sequence[str]) -> None:
        self._lines = lines
        self._embedder = create_embedder()
        self._vectors = unwrap(self._embedder.embed(texts))

        schema = tantivy.SchemaBuilder()
        schema.add_text_field("text", tokenizer_name="en_stem")
        schema.add_integer_field("number", stored=True)
        self._index = tantivy.Index(schema.build())

        writer = self._index.writer()
        for number, line in enumerate(lines):
            writer.add_document(tantivy.Document(text=line, number=number))
        writer.commit()
        self._index.reload()

    def rank(self, request: str) -> list[int]:
        """Return the numbers of the best texts, the best first."""
        searcher = self._index.searcher()
        query = self._index.parse_query(" ".join(list_words(request)), ["text"])
        by_words = [searcher.doc(address)["number"][0] for _, address in searcher.search(query, _RANKED_TEXTS).hits]

        cosines = self._vectors @ unwrap(self._embedder.embed([request]))[0]
        by_meaning = np.argsort(-cosines)[:_RANKED_TEXTS].tolist()

        scores = np.zeros(len(self._lines))
        for ranking in (by_words, by_meaning):
            scores[ranking] += 1 / (_RANK_OFFSET + np.arange(len(ranking)))
        numbers: list[int] = np.argsort(-scores)[:_RANKED_TEXTS].tolist()
        return numbers

    def select(self, request: str, max_tokens: int) -> list[int]:
        """Return the numbers of the best texts that fit into a prompt together."""
        room = max_tokens * BYTES_PER_TOKEN
        numbers = []
        for number in self.rank(request):
            size = len(self._lines[number].encode())
            if size <= room:
                numbers.append(number)
                room -= size
        return numbers

    def write_context(self, request: str, max_tokens: int) -> str:
        return "".join(self._lines[number] for number in self.select(request, max_tokens))
