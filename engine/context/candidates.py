"""Step 1: score the sentences that a request may need, by their own meaning and words and by their message."""

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from engine.context import cues
from engine.context.corpus import Corpus
from engine.context.messages import Sentence
from engine.context.request import Request
from engine.context.topics import topic_terms
from engine.projections.columns.visibility import Numbers
from engine.projections.vectors.projection import SENTENCES
from engine.refusals import unwrap
from engine.search.passages import find_passages
from engine.search.ranking import MIN_BEST_RELEVANCE, MIN_RELEVANCE, Ranking
from engine.search.weights import SENTENCE_WEIGHTS
from engine.text.speakers import is_from_person

_MIN_MESSAGES, _TOKENS_PER_MESSAGE = 30, 25
"""The sentences of the best 30 + tokens / 25 hits are scored."""
_MAX_SPOKEN_CHARACTERS = 4_000
"""Of a longer message, as of an assistant's reply, only the best passage competes."""
_MIN_RELEVANCE = 0.2
"""Twice that of a hit, which holds for preferences, between people and without vectors: these match by less."""
_MIN_SECTION_RELEVANCE = 0.25
"""Among the many sections of a manual, some resemble any request."""
_CALLERS_SIGNALS = ("graph", "importance", "recency", "use")


@dataclass(frozen=True, slots=True)
class Candidate:
    """A sentence with its score, which is the sum of its `signals` times their weights."""

    sentence: Sentence
    score: float
    is_relevant: bool
    signals: Mapping[str, float]


def find_candidates(corpus: Corpus, request: Request, ranking: Ranking) -> list[Candidate]:
    """Return the sentences of the best hits and of a few other messages, the best first."""
    sentences = list(_read_sentences(corpus, _find_messages(corpus, request, ranking)))
    if not sentences:
        return []
    cosines = np.zeros(len(sentences), np.float32)
    if corpus.query.vector is not None:
        cosines = corpus.calibration.convert_matches(corpus.read_vectors(sentences) @ corpus.query.vector)
    hits = _Hits(ranking, sentences)
    has_match = ranking.default_min_relevance < math.inf or cosines.max() >= MIN_BEST_RELEVANCE
    shares = corpus.words.word_shares
    candidates = []
    for sentence, cosine in zip(sentences, cosines.tolist(), strict=True):
        words = sum(
            share for term, share in shares.items() if term in sentence.terms or term in sentence.message.heading_terms
        )
        signals = {"meaning": cosine, "words": words, **hits.read_signals(sentence), **_read_cues(sentence, request)}
        if cosine and not signals["topic"]:  # A taste in something else is no help.
            signals["preference"] *= min(1, max(0, cosine) / _MIN_RELEVANCE)
        relevance = hits.read_relevance(sentence, cosine)
        if request.min_relevance is None and sentence.message.is_section:
            is_relevant = has_match and relevance >= (_MIN_SECTION_RELEVANCE if cosine else MIN_RELEVANCE)
        elif request.min_relevance is None:
            needs_little = not cosine or signals["preference"] or "message between people" in signals
            is_on_topic = signals["topic"] and signals["about the speaker"] and not sentence.is_question
            is_relevant = bool(is_on_topic) or (
                has_match and relevance >= (MIN_RELEVANCE if needs_little else _MIN_RELEVANCE)
            )
        else:
            is_relevant = relevance >= request.min_relevance
        score = sum(SENTENCE_WEIGHTS[name] * value for name, value in signals.items() if value)
        candidates.append(Candidate(sentence, score, is_relevant, signals))
    return sorted(candidates, key=lambda candidate: (-candidate.score, -candidate.sentence.message.item.root))


def _find_messages(corpus: Corpus, request: Request, ranking: Ranking) -> Numbers:
    """Return the best hits, and the messages that a search misses: with one fitting sentence, or only the topic."""
    count, query, view = _MIN_MESSAGES + request.max_tokens // _TOKENS_PER_MESSAGE, corpus.query, corpus.view
    hits = corpus.select(ranking.dense_ids)
    is_shared = np.isin(hits, view.scope.shared.granted)
    found = [hits[~is_shared][:count], hits[is_shared][:count]]
    on_topic = np.unique(np.concatenate([hits[:0], *(corpus.find_any(topic_terms(each)) for each in request.topics)]))
    if query.vector is not None:
        by_sentence = view.stores.vectors.search(
            query.model + SENTENCES, query.vector, mask=corpus.keep, limit=count // 2, within=view.scope.rows
        )
        found.append(corpus.select(unwrap(by_sentence)[0]))
        on_topic = on_topic[np.argsort(unwrap(view.stores.vectors.scores(query.model, query.vector, on_topic)))]
    return np.unique(np.concatenate([*found, on_topic[-(count // 2) :]]))


def _read_sentences(corpus: Corpus, dense_ids: Numbers) -> Iterator[Sentence]:
    view = corpus.view
    for item in view.items(dense_ids.tolist()):
        span = 0, len(view.catalog.text_of(item.kind, item.properties))
        if view.stores.texts.has_passages(item.dense) and (
            span[1] > _MAX_SPOKEN_CHARACTERS or not is_from_person(item)
        ):
            (passage,) = find_passages(view, corpus.query, [item], corpus.words)
            span = (passage.start, passage.end) if passage else span
        sentences = corpus.messages.read_around(item, span[0]).select(span)
        # A message of small talk alone has a memory only if it answers a question.
        yield from [sentence for sentence in sentences if not sentence.is_small_talk] or sentences[:1]


class _Hits:
    """What the search says about the messages of sentences."""

    def __init__(self, ranking: Ranking, sentences: Sequence[Sentence]) -> None:
        self._rows = {dense: row for row, dense in enumerate(ranking.dense_ids.tolist())}
        self._relevances: list[float] = ranking.relevances.tolist()
        totals = ranking.totals
        scores = (totals - totals.mean()) / (totals.std() or 1) if len(totals) else totals
        authors = {each.message.author for each in sentences if each.message.is_by_person} - {""}
        is_between_people = len(authors) > 1

        def add_parts(*names: str) -> list[float]:
            return list(
                sum((part.share for part in ranking.parts if part.name in names), np.zeros(len(totals))).tolist()
            )

        self._signals = {
            "message between people" if is_between_people else "message": scores.tolist(),
            "time": add_parts("said then", "about then"),
            "caller's weights": add_parts(*_CALLERS_SIGNALS),
        }

    def read_signals(self, sentence: Sentence) -> dict[str, float]:
        row = self._rows.get(sentence.message.item.dense)
        return {} if row is None else {name: values[row] for name, values in self._signals.items()}

    def read_relevance(self, sentence: Sentence, cosine: float) -> float:
        """Return that of the sentence or its message, whichever is more. The search gives fillers none at all."""
        row = self._rows.get(sentence.message.item.dense)
        return cosine if row is None else self._relevances[row] and max(cosine, self._relevances[row])


def _read_cues(sentence: Sentence, request: Request) -> dict[str, float]:
    message, wants_reply = sentence.message, request.question.asks_for_reply
    is_reply = bool(message.role) and not (message.is_by_person or message.is_section)
    is_personal = sentence.is_about_speaker and not wants_reply
    return {
        "topic": not request.topics.isdisjoint(sentence.topics),
        "reply": is_reply and not wants_reply,
        "wanted reply": is_reply and wants_reply,
        "about the speaker": is_personal or not message.item.stream or message.is_section,
        "question": (sentence.is_question or sentence.has(cues.WISH)) and not request.question.asks_for_questions,
        "remark": message.is_by_person and sentence.has(cues.REMARK),
        "preference": request.asks_for_advice and message.is_by_person and sentence.has(cues.PREFERENCE),
        "account": is_personal and not request.asks_for_advice and sentence.has(cues.PAST),
        "number": request.asks_for_amount and sentence.has(cues.NUMBER),
        "length": math.log(max(len(sentence.text), 100) / 100),
        "log or code": not (sentence.is_prose or message.is_section),
    }
