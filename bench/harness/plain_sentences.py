"""The simplest thing that could write a context: rank single sentences, and give each a dated line."""

import math
import re
from collections import Counter

import numpy as np

from bench.harness.histories import History
from engine.embedding.contract import Embedder
from engine.runtime.refusals import unwrap

_SENTENCE_END = re.compile(r"(?<=[.!?])\s+|\n+")
_FIRST_PERSON = re.compile(r"\b(?:i|my|we|our)\b", re.IGNORECASE)
_STOP_WORDS = frozenset(
    "a an the to of in on at for with and or my me i m ve d ll s t is am are was be been has have had do doe does did "
    "it that this as by from way you can what how so but".split()
)


def find_words(text: str) -> set[str]:
    words = set(re.findall(r"[a-z0-9]+", text.lower())) - _STOP_WORDS
    return {re.sub(r"(ing|ed|es|s|e)$", "", word) if len(word) > 3 else word for word in words}


class PlainSentences:
    """Scores z(cosine) + 0.3 z(summed idf of shared words), and 1.5 for a user's statement in the first person."""

    def __init__(self, history: History, embedder: Embedder) -> None:
        messages = (message for conversation in history.conversations for message in conversation)
        self._sentences = [
            (each, text) for each in messages for text in _SENTENCE_END.split(each["content"]) if text.strip()
        ]
        self._embedder = embedder
        self._vectors = unwrap(embedder.embed([text for _, text in self._sentences]))
        self._words = [find_words(text) for _, text in self._sentences]
        self._frequencies = Counter(word for words in self._words for word in words)
        self._is_statement = np.array(
            [
                each["role"] == "user" and bool(_FIRST_PERSON.search(text)) and "?" not in text
                for each, text in self._sentences
            ]
        )

    def rank_messages(self, request: str) -> list[str]:
        """Return the IDs of the messages, by their best sentences."""
        return list(dict.fromkeys(self._sentences[index][0]["id"] for index in self._rank(request)))

    def _rank(self, request: str) -> list[int]:
        wanted, count = find_words(request), len(self._words)
        overlaps = np.array(
            [sum(math.log(count / self._frequencies[word]) for word in each & wanted) for each in self._words]
        )
        cosines = self._vectors @ unwrap(self._embedder.embed_queries([request]))[0]
        z_cosines, z_overlaps = ((each - each.mean()) / (each.std() or 1) for each in (cosines, overlaps))
        ranking: list[int] = np.argsort(-(z_cosines + 0.3 * z_overlaps + 1.5 * self._is_statement)).tolist()
        return ranking

    def write_context(self, request: str, max_bytes: int) -> tuple[str, set[str]]:
        """Return the text, and the IDs of the messages that it quotes."""
        lines: dict[int, str] = {}
        for index in self._rank(request)[:200]:
            message, text = self._sentences[index]
            line = f"{message['time'][:10]} {message.get('author', message['role'])}: {text}\n"
            if len(line.encode()) <= max_bytes:
                lines[index], max_bytes = line, max_bytes - len(line.encode())
        return "".join(lines[index] for index in sorted(lines)), {self._sentences[index][0]["id"] for index in lines}
