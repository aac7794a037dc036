"""Share the room among the needs of a request with several sentences.

One need may have twenty good matches, and another only a fair one. So a message loses by the room that its need has.
"""

import math
from collections import Counter
from collections.abc import Mapping, Sequence, Set

from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Message, find_terms
from engine.memory.context.request import Request
from engine.text.sentences import split_sentences

_MIN_TERMS = 2

type Need = Mapping[str, float]
"""The terms of a sentence of the request, each with its share of their weights."""


def list_needs(corpus: Corpus, request: Request) -> list[Need]:
    """Return a need for each sentence of a request; none if it has only one."""
    shares = corpus.words.word_shares
    needs: list[Need] = []
    for sentence in split_sentences(request.excerpt):
        terms = find_terms(sentence)
        known_terms = terms & shares.keys()
        total = math.fsum(shares[term] for term in known_terms)
        if total and len(terms) >= _MIN_TERMS:
            needs.append({term: shares[term] / total for term in known_terms})
    return needs if len(needs) > 1 else []


def match_needs(needs: Sequence[Need], terms: Set[str]) -> list[float]:
    """Return the share of each need that these terms have."""
    return [math.fsum(share for term, share in need.items() if term in terms) for need in needs]


class NeedShares:
    """The room that each need has got. A message serves the one of whose words it has most."""

    def __init__(self, needs: Sequence[Need], budget: int) -> None:
        self._needs = needs
        self._budget = budget
        self._numbers: dict[Message, int] = {}
        self._sizes = Counter[int]()

    def count_bytes(self, message: Message, size: int) -> None:
        if self._needs:
            self._sizes[self._find_number(message)] += size

    def find_penalty(self, message: Message) -> float:
        if not self._sizes:
            return 0
        return SELECTION_WEIGHTS["same need"] * self._sizes[self._find_number(message)] / self._budget

    def _find_number(self, message: Message) -> int:
        if message not in self._numbers:
            matches = match_needs(self._needs, message.terms)
            self._numbers[message] = matches.index(max(matches))
        return self._numbers[message]
