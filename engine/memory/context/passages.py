"""Divide a message into passages, and compare them with a request.

The sentence that resembles an order is seldom the one with the numbers. So a sentence is also scored by its passage,
and a context can quote that whole.
"""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.vectors.nearest import UnitVectors
from engine.database.search.section_signals import estimate_cosines
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Message, Sentence, find_phrases
from engine.memory.context.needs import Need, match_needs
from engine.text.labels.labels import Act

_PASSAGE_CHARACTERS = 1_100
_USUAL_CHARACTERS = 100
_SAME_REPORT = 0.9
"""The cosine from which two passages differ in little but their figures."""
_FULL_WEIGHT = 30
"""The summed weights of words that count as 1: about five that are rare among thousands of messages."""


@dataclass(frozen=True, eq=False)
class Passage:
    """Adjacent sentences of one message."""

    sentences: Sequence[Sentence]

    @cached_property
    def length(self) -> int:
        return sum(len(sentence.visible_text) for sentence in self.sentences)


def measure_length(characters: int) -> float:
    """Return the logarithm of a length beyond that of a usual sentence."""
    return math.log(max(characters, _USUAL_CHARACTERS) / _USUAL_CHARACTERS)


class Passages:
    """The passages of the messages that one context reads."""

    def __init__(self) -> None:
        self._passages: dict[Sentence, Passage] = {}

    def find(self, sentence: Sentence) -> Passage:
        if sentence not in self._passages:
            for passage in _split_message(sentence.message):
                self._passages.update(dict.fromkeys(passage.sentences, passage))
        # A fact that was stored without a message has a sentence of its own.
        return self._passages.setdefault(sentence, Passage([sentence]))


def _split_message(message: Message) -> Iterator[Passage]:
    """Yield passages of similar lengths. They end with a paragraph if that is near, and never with an announcement."""
    sentences = message.sentences
    if not sentences:
        return

    total = sentences[-1].end - sentences[0].start
    target = total / math.ceil(total / _PASSAGE_CHARACTERS)
    first = 0
    for number, sentence in enumerate(sentences[:-1], 1):
        length = sentence.end - sentences[first].start
        ends_paragraph = "\n\n" in message.text[sentence.end - 1 : sentences[number].start + 1]
        is_long_enough = target < total and length >= (target / 2 if ends_paragraph else target)
        if is_long_enough and not sentence.text.rstrip("*").endswith(":"):
            yield Passage(sentences[first:number])
            first = number
    yield Passage(sentences[first:])


def read_passage_signals(
    corpus: Corpus, needs: Sequence[Need], sentences: Sequence[Sentence]
) -> dict[str, NDArray[np.float64]]:
    """Return for each sentence how well its passage and its message match the request. No signal depends on the best
    match, so that a weak match stays weak if there is no better one."""
    passages = Passages()
    numbers: dict[Passage, int] = {}
    rows = np.array([numbers.setdefault(passages.find(sentence), len(numbers)) for sentence in sentences])

    shares = corpus.words.word_shares
    weights = corpus.words.word_weights
    request_phrases = find_phrases(corpus.query.words)
    request_terms = frozenset(shares)
    table = []
    for passage in numbers:
        matches = [sentence for sentence in passage.sentences if not request_terms.isdisjoint(sentence.terms)]
        terms = {term for sentence in matches for term in sentence.terms & request_terms}
        pairs = (pair for sentence in matches if len(terms) > 1 for pair in pairwise(sentence.ordered_terms))
        phrase_terms = {term for pair in request_phrases.intersection(pairs) for term in pair}
        table.append(
            (
                _add_values(shares, terms),
                max(match_needs(needs, terms), default=0),
                _add_values(weights, terms) / _FULL_WEIGHT,
                _add_values(weights, phrase_terms & request_terms) / _FULL_WEIGHT,
                _add_values(shares, passage.sentences[0].message.terms & request_terms),
                measure_length(passage.length),
                max(sentence.labels[Act.INSTRUCTION] if sentence.is_own else 0 for sentence in passage.sentences),
            )
        )

    words, need_words, rare_words, phrase_words, message_words, lengths, rules = np.array(table).T
    vectors = _average_vectors(corpus, sentences, rows)
    firsts = [passage.sentences[0] for passage in numbers]
    times = np.array([sentence.message.item.valid_from for sentence in firsts])
    signals = {
        "words of its passage": words,
        "words of one need": np.maximum(need_words - words, 0),
        "rare words of its passage": rare_words,
        "phrases of its passage": phrase_words,
        "words of its message": message_words,
        "length of its passage": lengths,
        "meaning of its passage": fill_cosines(corpus, firsts, _match_meanings(corpus, vectors), words),
        "rule in its passage": np.sqrt(rules),
        "later reports": np.log1p(_count_later_reports(vectors, times, words)),
    }
    return {name: values[rows] for name, values in signals.items()}


def fill_cosines(
    corpus: Corpus, sentences: Sequence[Sentence], cosines: NDArray[np.float64], word_shares: NDArray[np.float64]
) -> NDArray[np.float64]:
    """Return the cosines, with estimates for the messages that are no memories yet, and so have no vectors."""
    has_vector = np.array([sentence.message.item.kind != "Event" for sentence in sentences])
    if corpus.query.vector is None or has_vector.all() or not len(corpus.view.select_early_messages(corpus.view)):
        return cosines
    return estimate_cosines(cosines.astype(np.float32), has_vector, word_shares.astype(np.float32)).astype(np.float64)


def _add_values(values: Mapping[str, float], terms: Iterable[str]) -> float:
    return math.fsum(map(values.__getitem__, terms))


def _average_vectors(corpus: Corpus, sentences: Sequence[Sentence], rows: NDArray[np.int64]) -> UnitVectors:
    """Return the vector of each passage: the mean of its sentences, by their lengths. `rows` has the passage of each
    sentence."""
    if corpus.query.vector is None:
        return np.zeros((rows.max() + 1, 0), np.float32)

    lengths = np.array([len(sentence.text) for sentence in sentences], np.float32)
    vectors = np.array([corpus.read_vector(sentence) for sentence in sentences]) * lengths[:, None]
    order = np.argsort(rows, kind="stable")
    _, starts = np.unique(rows[order], return_index=True)
    sums = np.add.reduceat(vectors[order], starts)

    means: UnitVectors = sums / np.maximum(np.linalg.norm(sums, axis=1, keepdims=True), np.float32(1))
    return means


def _match_meanings(corpus: Corpus, vectors: UnitVectors) -> NDArray[np.float64]:
    if corpus.query.vector is None:
        return np.zeros(len(vectors))
    return corpus.calibration.convert_matches((vectors * corpus.query.vector).sum(axis=1)).astype(np.float64)


def _count_later_reports(
    vectors: UnitVectors, times: NDArray[np.int64], words: NDArray[np.float64]
) -> NDArray[np.int64]:
    """Return for each passage how many later ones say nearly the same. One that has less of the request's `words`,
    such as a customer's name or a month, is about something else."""
    replaces = (vectors @ vectors.T >= _SAME_REPORT) & (times > times[:, None]) & (words >= words[:, None])
    counts: NDArray[np.int64] = replaces.sum(axis=1)
    return counts
