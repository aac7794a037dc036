"""What raises or lowers the score of an item, beside its words and its meaning.

For a question: who said it, when it was said, what time it tells of, whether it has the question's codes, how long it
is, and whether it is a question itself. For any search: how important it is, how recent, and how much it is used.
"""

import math
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime
from functools import partial

import numpy as np
from numpy.typing import NDArray

from engine.database.read.activation import read_activation
from engine.database.read.read_view import ReadView
from engine.database.search.passages import PassageQuery, find_passages
from engine.database.search.question_parser import Question
from engine.database.search.ranking import MIN_BEST_RELEVANCE, Boost, DenseIds, Fusion, ScaledScores, Scores
from engine.model.state import ItemState
from engine.text.identifiers import find_identifiers, find_quoted_phrases, has_identifier
from engine.text.time_expressions import DAY, TimeSpan, find_time_spans, mentions_time
from memql.types.values import micros

_MAX_DATE_SPAN = 100 * DAY
"""Longest time span in a text that counts as a date: "last year" doesn't match a question about July."""
_NEAR_DATE = 16 * DAY
"""People remember dates roughly: a day within this distance of the one in the question is half a match."""
_MAX_NEAR_SPAN = 7 * DAY
"""Longest time span in a question to which that applies."""
_MAX_TEXT_LENGTH = 2_000
"""Characters from which only the best passage of a text is searched for times."""
_SPAN_BYTES = 150
_MAX_IDENTIFIERS, _MAX_SEARCHED_LENGTH = 8, 20_000
"""The codes of a question that count, and the characters of a text in which they are sought."""
DEFAULT_IMPORTANCE = 0.5
"""That of an item without one, so that it ranks above those that are known to be unimportant."""


@dataclass(frozen=True, slots=True)
class _Account:
    """What an item tells: its text, when it was said, and when it happened, if that is recorded."""

    dense: int
    text: str
    moment: int
    happened: TimeSpan | None


class QuestionBoosts:
    """The boosts of one question. `passage_query` finds the part of a long text that matters."""

    def __init__(self, view: ReadView, question: Question, passage_query: PassageQuery) -> None:
        self._view = view
        self._question = question
        self._passage_query = passage_query
        self._identifiers = [*find_identifiers(question.text), *find_quoted_phrases(question.text)][:_MAX_IDENTIFIERS]
        self._erasure_count = view.scope.columns.erasure_count
        self._accounts: dict[bytes, list[_Account]] = {}

    def boosts(self, candidates: DenseIds, question_shares: Scores, weights: Mapping[str, float]) -> list[Boost]:
        """Return the boosts for these candidates. `question_shares` says how much of each only asks."""
        question = self._question
        boosts = [Boost("question", weights["question"], lambda _: question_shares)]
        if not question.asks_for_reply and self._log_passages(candidates).any():
            boosts.append(Boost("length", weights["length"], self._log_passages))
        if question.speakers:
            authors, codes = self._view.scope.columns.column("author"), sorted(question.speakers)
            weight = weights["speaker of a list"] if question.asks_for_several else weights["speaker"]
            # "What do you know about Ada?" is answered by what she said, whatever its words are.
            relevance = MIN_BEST_RELEVANCE if question.is_about_speakers else 0.0
            boosts.append(Boost("speaker", weight, lambda dense_ids: np.isin(authors[dense_ids], codes), relevance))
        if question.time_spans:
            # "What did Ada do in May?" is answered by what she said in May, whatever its words are.
            relevance = 0.0 if question.has_topic and not question.speakers else MIN_BEST_RELEVANCE
            boosts += [
                Boost("said then", weights["said then"], self._match_moments, relevance),
                Boost("about then", weights["about then"], self._match_accounts, relevance),
            ]
        if self._identifiers:
            boosts.append(Boost("identifier", weights["identifier"], self._match_identifiers))
        if question.asks_when:
            boosts.append(Boost("when", weights["when"], self._names_time))
        return boosts

    def _log_passages(self, dense_ids: DenseIds) -> NDArray[np.float64]:
        counts = self._view.stores.texts.traits.passage_counts(dense_ids)
        logarithms: NDArray[np.float64] = np.log(np.maximum(counts, 1))
        return logarithms

    def _match_identifiers(self, dense_ids: DenseIds) -> NDArray[np.float64]:
        """Return 1 for the only item with a code or a quoted phrase of the question, and less if several have it. The
        index of words has only its parts, which similar codes share."""
        view = self._view
        texts = [view.catalog.text_of(item.kind, item.properties) for item in view.items(dense_ids.tolist())]

        matches = np.zeros(len(texts))
        for identifier in self._identifiers:
            has_it = np.array([has_identifier(text[:_MAX_SEARCHED_LENGTH], identifier) for text in texts], np.bool_)
            matches = np.maximum(matches, has_it / math.sqrt(max(int(has_it.sum()), 1)))
        return matches

    def _match_moments(self, dense_ids: DenseIds) -> list[float]:
        """Return how well the day of each item matches the times in the question, from 0 to 1."""
        moments = self._view.scope.columns.column("valid_from")[dense_ids].tolist()
        if self._question.is_exact:
            return [any(span.start <= each < span.end for span in self._question.time_spans) for each in moments]
        return [max(_match_day(span, moment) for span in self._question.time_spans) for moment in moments]

    def _match_accounts(self, dense_ids: DenseIds) -> list[bool]:
        """Return whether each item tells of a time that the question asks about."""
        return [self._tells_of_asked_time(account) for account in self._read_accounts(dense_ids)]

    def _tells_of_asked_time(self, account: _Account) -> bool:
        """A question about "May" has a time span for each year that a tenant tells of."""
        times = [*([account.happened] if account.happened else []), *self._find_dates(account)]
        spans = self._question.time_spans
        return any(span.overlaps(time, DAY if span.end - span.start <= DAY else 0) for time in times for span in spans)

    def _find_dates(self, account: _Account) -> list[TimeSpan]:
        """Return the times that a text names. To read them takes longer than the rest of a search, so they are cached.
        The key has the text's hash, since a read may have another passage of it, or lack withheld words."""
        cache = self._view.item_cache
        key = "dates", account.dense, hash(account.text)
        if isinstance(cached := cache.find_analysis(key), list):
            return cached

        times = find_time_spans(account.text, account.moment)
        dates = [time for time in times if time.end - time.start <= _MAX_DATE_SPAN]
        cache.add_analysis(key, dates, _SPAN_BYTES * len(dates), self._erasure_count)
        return dates

    def _names_time(self, dense_ids: DenseIds) -> list[bool]:
        accounts = self._read_accounts(dense_ids)
        return [account.happened is not None or mentions_time(account.text) for account in accounts]

    def _read_accounts(self, dense_ids: DenseIds) -> list[_Account]:
        """Read the items; of a long text, only the best passage."""
        accounts = self._accounts.get(dense_ids.tobytes())
        if accounts is None:
            catalog, items = self._view.catalog, self._view.items(dense_ids.tolist())
            texts = [catalog.text_of(item.kind, item.properties) for item in items]
            long_texts = [index for index, text in enumerate(texts) if len(text) > _MAX_TEXT_LENGTH]
            passages = find_passages(self._view, self._passage_query, [items[index] for index in long_texts])
            for index, passage in zip(long_texts, passages, strict=True):
                texts[index] = passage.text if passage else ""
            accounts = [
                _Account(item.dense, text, item.valid_from, _happened_span(item))
                for item, text in zip(items, texts, strict=True)
            ]
            self._accounts[dense_ids.tobytes()] = accounts
        return accounts


def _happened_span(item: ItemState) -> TimeSpan | None:
    """Return when what an item tells of happened, if this is recorded."""
    start, end = item.properties.get("happened_from"), item.properties.get("happened_to")
    if not isinstance(start, datetime):
        return None
    return TimeSpan(micros(start), micros(end) if isinstance(end, datetime) else micros(start) + 1)


def _match_day(span: TimeSpan, moment: int) -> float:
    """Return how well the day of a moment matches a time span of the question: 1, 0.5 for a near day, or 0."""
    start = moment - moment % DAY
    day, length = TimeSpan(start, start + DAY), span.end - span.start
    if span.overlaps(day, DAY if length <= DAY else 0):
        return 1.0
    return 0.5 if length <= _MAX_NEAR_SPAN and span.overlaps(day, _NEAR_DATE) else 0.0


def create_item_boosts(view: ReadView, fusion: Fusion) -> list[Boost]:
    """Return the boosts that don't depend on the query, if they have a weight."""
    boosts = (
        Boost("importance", fusion.importance, partial(_match_importance, view)),
        Boost("recency", fusion.recency, partial(_match_recency, view)),
        Boost("use", fusion.use, partial(_match_use, view)),
    )
    return [boost for boost in boosts if boost.weight]


def _match_importance(view: ReadView, dense_ids: DenseIds) -> list[float]:
    values = (item.properties.get("importance") for item in view.items(dense_ids.tolist()))
    return [min(max(value, 0), 1) if isinstance(value, int | float) else DEFAULT_IMPORTANCE for value in values]


def _match_recency(view: ReadView, dense_ids: DenseIds) -> ScaledScores:
    """Return 1 for the newest candidate, and half as much for each half-life before it. Ages from now would all be
    near 0 in a memory that has rested for a while."""
    moments = view.scope.columns.column("valid_from")[dense_ids]
    ages = (moments.max() if len(moments) else 0) - moments
    recencies: ScaledScores = np.exp2(-ages / (view.limits.recency_half_life_days * DAY))
    return recencies


def _match_use(view: ReadView, dense_ids: DenseIds) -> list[float]:
    """Return a half for the activation of one citation, and never 1."""
    activations = (read_activation(view, root) for root in view.scope.columns.column("root")[dense_ids].tolist())
    return [activation / (activation + 1) for activation in activations]
