"""Search: rank items by words, by embeddings and by their context. GraphQL and MemQL use the same implementation.

A single signal ranks by its own score. Words and embedding of the same text are a question, and the context of an item
counts as well: the memories right before and after it, other matches in its stream, the speaker and the time that the
question asks about. Each memory is indexed alone; its neighbours are scored when a question is asked. Proximity in the
graph can be combined with either. A fusion other than the sum of z-scores combines the requested signals alone, without
context.
"""

from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime, tzinfo
from functools import cached_property

from engine.database.projections.columns.version_columns import Mask
from engine.database.projections.columns.visibility import Scope
from engine.database.projections.texts.word_query import WordQuery
from engine.database.projections.vectors.snapshot import INITIAL_PROBES
from engine.database.read.read_view import ReadView
from engine.database.read.time_zones import find_own_zone
from engine.database.search.query_vectors import GivenVector, QueryVectors
from engine.database.search.question_parser import Question, find_names, parse_question
from engine.database.search.ranking import MAX_CANDIDATES, ZSUM, Fusion, Ranking
from engine.database.search.scoring import SearchScorer
from engine.database.search.signals import SIGNAL_NAMES, Background, SearchSignal, question_signals, sort_signals
from engine.runtime import tracing
from engine.runtime.refusals import RefusedError
from engine.text.analyzer import compose
from engine.text.time_expressions import DAY, has_time_phrase
from memql.errors import Problem, Reason, Refusal
from memql.explain.store_calls import StoreCall
from memql.types.values import micros

__all__ = ["SearchSession", "SearchSignal", "question_signals"]

_MAX_YEARS = 50
"""Years that a date without a year may refer to, counted back from the latest item."""

# What the signals ask of the stores, as EXPLAIN and PROFILE show it.
_NEAR_CALL = StoreCall("adjacency", "NEAR follows relations from bound items")
_PROPERTY_WORDS_CALL = StoreCall("columns", "the words of other properties than the text are indexed in memory")
_PRODUCT_CALL = StoreCall("columns", "all qualifying vectors in memory are compared, which is faster than LanceDB")
_SEARCH_REASON = "LanceDB finds the nearest of many vectors; those that don't qualify are left out afterwards"
_SEARCH_QUERY = f'search($vector).distance_type("l2").nprobes({INITIAL_PROBES}).limit($candidates)'


class SearchSession:
    """Searches in one read view. They share their work: a text is parsed and embedded once, however often it is
    searched for. With `given_vector`, no text is embedded. "Yesterday" is the day before `now`, by default before the
    valid time of the view, in the principal's time zone or at the offset of `now`. A caller that scores sentences by
    itself turns off `rescores_sentences`, so that no stored text is embedded."""

    def __init__(
        self,
        view: ReadView,
        given_vector: GivenVector | None = None,
        now: datetime | None = None,
        *,
        rescores_sentences: bool = True,
    ) -> None:
        self._rescores_sentences = rescores_sentences
        self._now, self._given_now = view.scope.valid_at if now is None else micros(now), now
        self._view = view
        self._given_vector = given_vector
        self._questions: dict[str, Question] = {}

    @cached_property
    def query_vectors(self) -> QueryVectors:
        return QueryVectors(self._view, self._given_vector)

    @cached_property
    def zone(self) -> tzinfo:
        return find_own_zone(self._view, self._given_now)

    def prepare(self, searches: Sequence[Sequence[SearchSignal]], fusion: Fusion = ZSUM) -> None:
        """Embed the texts of several searches in one call. Raise `RefusedError` if they exceed a limit."""
        lengths = [len(signal.query) for signals in searches for signal in signals if isinstance(signal.query, str)]
        if max(lengths, default=0) > (max_characters := self._view.limits.search_characters):
            message = f"a text to search for has at most {max_characters:,} characters (`search_characters`)"
            raise RefusedError(Refusal(Reason.LIMIT, (Problem("Q404", message, "", "search for a part of it"),)))
        texts: list[str] = []
        for signals in searches:
            question = self.find_question(signals, fusion)
            for signal in signals:
                if signal.method == "meaning" and isinstance(signal.query, str):
                    texts.append(question.text if question else signal.query)
        if texts:
            self.query_vectors.prepare(texts)

    def search(
        self,
        signals: Sequence[SearchSignal],
        keep: Mask,
        *,
        max_candidates: int = MAX_CANDIDATES,
        fusion: Fusion = ZSUM,
        min_relevance: float | None = 0.0,
        background: Background | None = None,
    ) -> Ranking:
        """Rank the items of the mask `keep`: the best `max_candidates` of each signal, and for a question also their
        neighbours. How many of them are shown later doesn't affect the scores. See `Ranking.select_relevant` for
        `min_relevance`. Raise `RefusedError` if the search exceeds a limit, or its vector is invalid."""
        self.prepare([signals], fusion)
        keep = self._view.scope.remove_erased(keep)  # A store may not have applied the erasure yet.
        scorer = SearchScorer(self._view, keep, self.find_question(signals, fusion), max_candidates, background)
        for signal in sort_signals(signals):
            with tracing.trace(f"search by {SIGNAL_NAMES[signal.method]}"):
                scorer.add_signal(signal, self.query_vectors if signal.method == "meaning" else None)
        with tracing.trace("rank"):
            return scorer.rank_candidates(fusion, min_relevance, rescores_sentences=self._rescores_sentences)

    def describe(self, signals: Sequence[SearchSignal], keep: Mask, fusion: Fusion = ZSUM) -> list[StoreCall]:
        """Return what `search` asks of the stores. A signal's query is None if it isn't known yet."""
        view, question = self._view, self.find_question(signals, fusion)
        calls: list[StoreCall] = []
        for signal in sort_signals(signals):
            if signal.method == "words":
                text = question.text if question else signal.query
                calls.append(_describe_word_search(view.word_query(text) if isinstance(text, str) else None, keep))
                calls += [_PROPERTY_WORDS_CALL] if signal.properties is not None else []
            elif signal.method == "graph":
                calls.append(_NEAR_CALL)
            elif view.embedder or not isinstance(signal.query, str):
                calls += _describe_vector_search(view, self.query_vectors.model, self.query_vectors.width, keep)
        return list(dict.fromkeys(calls))

    def valid_items(self, text: str, kinds: Sequence[str]) -> Mask:
        """Return the items of these kinds that are valid now, or were at a time that the question names: "where did Ada
        work in 2025?" asks for what was true then."""
        scope = self._view.scope
        mask = scope.visible_of_kinds(*kinds)
        for span in self.parse_question(text).time_spans:
            mask |= replace(scope, valid_at=span.start, valid_until=span.end).visible_of_kinds(*kinds)
        return mask

    def find_question(self, signals: Sequence[SearchSignal], fusion: Fusion) -> Question | None:
        """Return the question if the signals are one, that is, words and embedding of one text with the default fusion.
        Return None if they are separate signals, which are combined without context."""
        words, meanings = ([each for each in signals if each.method == method] for method in ("words", "meaning"))
        if fusion.method != "zsum" or len(words) != 1 or len(meanings) != 1 or words[0].properties is not None:
            return None
        text, embedded_text = words[0].query, meanings[0].query
        if not isinstance(text, str) or not isinstance(embedded_text, str) or text != embedded_text:
            return None
        return self.parse_question(text) if words[0].weight > 0 and meanings[0].weight > 0 else None

    def parse_question(self, text: str) -> Question:
        """Parse a question for this view: the authors of its items are the known names, and their dates the possible
        years."""
        if text not in self._questions:
            years, zone = (self._years, self.zone) if has_time_phrase(compose(text)) else (None, UTC)
            scope = self._view.scope
            question = parse_question(text, self._find_authors(text, scope), self._now, years, zone)
            if question.speakers and scope.shared.owners:
                # A sharer can give its authors any names, and must not take these words out of the question.
                authors = self._find_authors(text, replace(scope, shared=scope.shared.without_grants))
                question = replace(question, text=parse_question(text, authors, self._now, years, zone).text)
            self._questions[text] = question
        return self._questions[text]

    @staticmethod
    def _find_authors(text: str, scope: Scope) -> dict[int, str]:
        """Return the authors whose names occur in the text, by code, if the principal may access an item of theirs."""
        columns, accessible = scope.columns, scope.accessible_mask[scope.rows]
        authors = columns.column("author")[scope.rows]
        codes = columns.author_codes.copy() if isinstance(scope.rows, slice) else set(authors.tolist())
        names = find_names(text, {code: columns.names[code] for code in sorted(codes) if code in columns.names})
        return {code: name for code, name in names.items() if (accessible & (authors == code)).any()}

    @cached_property
    def _years(self) -> range:
        """The years of all items that the principal may access. Without items it is empty, and the tense decides."""
        scope = self._view.scope
        moments = scope.columns.column("valid_from")[scope.rows][scope.accessible_mask[scope.rows]]
        if not len(moments):
            return range(0)

        first = _year_of(int(moments.min()))
        last = _year_of(int(moments.max()))
        return range(max(first, last - _MAX_YEARS), last + 1)


def _year_of(moment: int) -> int:
    return 1970 + int(moment // (DAY * 365.2425))


def _describe_word_search(query: WordQuery | None, mask: Mask) -> StoreCall:
    """Return the call that finds words among the versions of the mask. `query` is None if the text isn't known yet."""
    if query is None:
        return StoreCall("texts", "Tantivy finds the words, which are known when the query runs", "words:$words")
    if subquery := query.describe(mask):
        return StoreCall("texts", "Tantivy finds the words, weighted by the texts that the caller can see", subquery)
    return StoreCall("texts", "Tantivy has none of the words in a text that the caller can see")


def _describe_vector_search(view: ReadView, model: str, width: int, mask: Mask) -> list[StoreCall]:
    """Return the calls that find the nearest vectors among the versions of the mask."""
    calls = []
    for plan in view.stores.vectors.plan_search(model, width, mask):
        if plan.parts:
            calls.append(StoreCall("vectors", _SEARCH_REASON, _SEARCH_QUERY))
        if len(plan.exact_offsets):
            calls.append(_PRODUCT_CALL)
    return calls
