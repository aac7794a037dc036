"""Score the candidates of one search: the best items of each signal, and their context.

Own items and those that others have shared get their candidates separately, so that no grant crowds out the former.
"""

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from functools import cached_property, partial

import numpy as np

from engine.database.projections.columns.shared_access import NO_SHARED_ACCESS, isin_sorted, unite
from engine.database.projections.columns.version_columns import Mask, Numbers, isin_codes
from engine.database.projections.columns.visibility import visible_owners
from engine.database.projections.texts.documents import Hits
from engine.database.projections.texts.word_query import WordQuery, look_up_scores
from engine.database.read.read_view import ReadView
from engine.database.search.boosts import QuestionBoosts, create_item_boosts
from engine.database.search.context_cosines import CosineSignals
from engine.database.search.duplicates import find_duplicates, find_fillers, find_stock_replies, search_distinct
from engine.database.search.graph_proximity import Chains, find_nearest_chains, list_ways
from engine.database.search.passages import NO_PASSAGE_QUERY
from engine.database.search.query_vectors import QueryVectors
from engine.database.search.question_parser import Question
from engine.database.search.ranking import DenseIds, Fusion, Ranking, Replies, Scores, Signal, rank_candidates
from engine.database.search.second_hop import Hop, SecondHop
from engine.database.search.section_signals import estimate_cosines, match_sections
from engine.database.search.sentences import rescore_long_texts
from engine.database.search.signals import Background, SearchSignal, Vector
from engine.database.search.weights import SEARCH_WEIGHTS, SECTION_SEARCH_WEIGHTS
from engine.embedding.calibration import REFERENCE
from engine.runtime.refusals import RefusedError, unwrap
from memql.types.plain_nodes import PLAIN_KIND

MAX_WORD_MATCHES = 200
"""Word matches that count, as hits and as neighbours. Lower ones have almost no score."""
_MAX_SEARCHED_SPANS, _MAX_ITEMS_PER_SPAN, _MATCHES_PER_SPAN = 6, 1_000, 5
_SPAN_PER_DELAY = 3
MIN_QUESTION_SHARE = 0.4
"""Share of a text that asks from which the next item is an answer to it."""
IRRELEVANT_NOTICE = "no item is relevant enough; a minimum relevance of 0 returns the best ones"
_UNREADABLE_NOTICE = (
    "the embedding model can't read this script, but `embedder = multilingual` can: found by words alone"
)
_FOREIGN_NOTICE = "the embedding model can't read this language well, but `embedder = multilingual` can"
"""The clients warn of notices that begin like these two."""
_NO_HOP_NOTICE = "the best hits have more relations than `limits.expand_relations`, so the search took no second hop"


class SearchScorer:
    """The state of one search: the best items of each signal so far, and the signals that will score all candidates.
    Only a context's search of sections has a `background`."""

    def __init__(
        self, view: ReadView, keep: Mask, question: Question | None, max_candidates: int, background: Background | None
    ) -> None:
        self._background = background
        self._weights = SEARCH_WEIGHTS | SECTION_SEARCH_WEIGHTS if background else SEARCH_WEIGHTS
        self._view = view
        self._keep = keep
        self._groups = _split_shared(view, keep)
        self._question = question
        self._max_candidates = max_candidates
        self._best: list[DenseIds] = []
        self._signals: list[Signal] = []
        self._model = "none"
        self._notices: list[str] = []
        self._passage_query = NO_PASSAGE_QUERY
        self._text_vectors: QueryVectors | None = None
        """Set if the search is by the meaning of a text."""
        self._section_matches: dict[bytes, Scores] = {}
        self._chains: list[Chains] = []
        self._neighbour_cache: dict[bytes, tuple[DenseIds, DenseIds]] = {}

    # Signals

    def add_signal(self, signal: SearchSignal, query_vectors: QueryVectors | None) -> None:
        """Add a signal. One without a query finds nothing and gives every item the score 0."""
        match signal.method, signal.query:
            case _, None:
                self._signals.append(
                    Signal(signal.method, signal.weight, lambda dense_ids: np.zeros(len(dense_ids), np.float32))
                )
            case "words", str(text):
                words = self._question.text if self._question else text
                self._passage_query = replace(self._passage_query, words=words, word_query=None)
                if signal.properties is None:
                    self._add_word_signal(signal, words)
                else:
                    self._add_property_signal(signal, text, signal.properties)
            case "meaning", (str() | np.ndarray()) as query:
                assert query_vectors is not None
                self._add_vector_signal(signal, query, query_vectors)
            case "graph", np.ndarray() as roots:
                self._add_graph_signal(signal, roots)

    def _add_hits(self, signal: SearchSignal, best: DenseIds) -> None:
        """Add the best items of a signal to the candidates. A signal of weight 0 adds none, but still scores the
        others."""
        if signal.weight > 0:
            self._best.append(best)

    def _add_word_signal(self, signal: SearchSignal, words: str) -> None:
        traits, question = self._view.stores.texts.traits, self._question
        query = self._view.word_query(words, self._background.terms if self._background else None)
        self._passage_query = replace(self._passage_query, word_query=query)
        if question is None:
            for group in self._groups:
                self._add_hits(signal, query.search(mask=group, limit=self._max_candidates)[0])
            self._signals.append(Signal("words", signal.weight, query.scores, query.full_score))
            return
        results = [self._search_words(query, group) for group in self._groups]
        best = np.concatenate([candidates for candidates, _ in results])
        matches, scores = _merge_hits([hits for _, hits in results])
        own_scores = partial(look_up_scores, (matches, scores))

        def scores_with_neighbours(dense_ids: DenseIds) -> Scores:
            previous, following = self._find_neighbours(dense_ids)
            if not previous.any() and not following.any():
                return own_scores(dense_ids)
            neighbour_scores = own_scores
            if not (self._keeps_all(previous) and self._keeps_all(following)):
                # A neighbour counts even if the filter excludes it: it is context, not a result.
                groups = _split_shared(self._view, self._context_mask())
                context_hits = _merge_hits([query.search(mask=group, limit=MAX_WORD_MATCHES) for group in groups])
                neighbour_scores = partial(look_up_scores, context_hits)
            weight = self._weights["neighbour"]
            reply_weights = weight + (self._weights["question before"] - weight) * traits.question_shares(previous)
            context_scores = reply_weights * neighbour_scores(previous) + weight * neighbour_scores(following)
            return (own_scores(dense_ids) + context_scores).astype(np.float32)

        self._add_hits(signal, best)
        stream_weight = self._weights["stream of a list"] if question.asks_for_several else self._weights["stream"]
        self._signals += [
            Signal("words", signal.weight * self._weights["words"], scores_with_neighbours, query.full_score),
            Signal("stream", signal.weight * stream_weight, self._stream_scores(matches, scores)),
            Signal("names", signal.weight * self._weights["names"], traits.name_counts),
        ]
        if self._background:
            section_weight = signal.weight * self._weights["whole section"]
            self._signals.append(Signal("section", section_weight, self._match_sections))

    def _match_sections(self, dense_ids: DenseIds) -> Scores:
        key = dense_ids.tobytes()
        if key not in self._section_matches:
            words = self._passage_query.look_up_words(self._view)
            self._section_matches[key] = match_sections(self._view, words, dense_ids)
        return self._section_matches[key]

    @cached_property
    def _early_messages(self) -> DenseIds:
        return self._view.select_early_messages(self._view)

    def _fill_cosines(self, signal: Signal, own: Signal, dense_ids: DenseIds) -> Scores:
        """Return the scores of a signal of meaning, with estimates for the sections and messages that wait for their
        vectors. `own` is the signal of their own vectors."""
        cosines = (signal.calibrated_scores or signal.scores)(dense_ids)
        may_wait = self._view.stores.texts.traits.are_sections(dense_ids)
        if (are_events := self._view.scope.columns.are_of_kinds(dense_ids, ["Event"])).any():
            may_wait |= are_events & np.isin(dense_ids, self._early_messages)
        lacks_vector = (own.scores(dense_ids) == 0) & may_wait
        if not lacks_vector.any():
            return cosines
        return estimate_cosines(cosines, ~lacks_vector, self._match_sections(dense_ids))

    def _search_words(self, query: WordQuery, group: Mask) -> tuple[DenseIds, Hits]:
        """Return the candidates by the words of a question, and all matches whose scores count."""
        count = max(MAX_WORD_MATCHES, self._max_candidates)
        matches = query.search(mask=group, limit=count)

        def search(limit: int) -> Hits:
            nonlocal matches
            if count <= len(matches[0]) < limit:
                matches = query.search(mask=group, limit=limit)
            return matches[0][:limit], matches[1][:limit]

        best, _ = search_distinct(self._view, search, self._max_candidates)
        return best, matches

    def _add_property_signal(self, signal: SearchSignal, words: str, names: Sequence[str]) -> None:
        """Add a signal for the words of the given properties only. The text property of a kind is in the text index,
        all others are in the index of property texts. The scores of several properties of an item are added."""
        view = self._view
        query, scope, kinds = view.word_query(words), view.scope, view.catalog.kinds.values()
        is_open = view.catalog.open
        properties = [
            (kind.name, name)
            for kind in kinds
            for name in names
            if name != kind.text_property and (is_open or name in kind.properties)
        ]
        properties += [(PLAIN_KIND, name) for name in names if PLAIN_KIND in scope.columns.codes]
        has_text_property = scope.visible_of_kinds(*(kind.name for kind in kinds if kind.text_property in names))
        matches = view.property_text_index.scores(words, properties, scope, view.index, view.check_deadline)
        dense_ids, scores, full_score = matches
        if has_text_property.any():
            full_score = max(full_score, query.full_score)
        property_scores = partial(look_up_scores, (dense_ids, scores))

        def total_scores(dense_ids: DenseIds) -> Scores:
            text_scores = np.where(has_text_property[dense_ids], query.scores(dense_ids), np.float32(0))
            return text_scores + property_scores(dense_ids)

        for group in self._groups:
            best, _ = query.search(mask=group & has_text_property, limit=self._max_candidates)
            kept_indexes = np.flatnonzero(group[dense_ids])
            order = np.lexsort((dense_ids[kept_indexes], -scores[kept_indexes]))[: self._max_candidates]
            self._add_hits(signal, np.concatenate([best, dense_ids[kept_indexes][order]]))
        self._signals.append(Signal("words", signal.weight, total_scores, full_score))

    def _has_unembedded_nodes(self) -> bool:
        """Return whether the newest searched plain nodes still lack vectors, which they get in their order."""
        view, scope = self._view, self._view.scope
        for group in self._groups if PLAIN_KIND in scope.columns.codes else ():
            newest = scope.list_versions(scope.of_kinds(group, PLAIN_KIND))[-self._max_candidates :]
            missing = view.items(view.stores.vectors.find_missing(self._model, newest)) if len(newest) else ()
            waiting = (item for item in missing if view.catalog.gets_vectors(item.kind, item.labels))
            if any(view.catalog.text_of(item.kind, item.properties).strip() for item in waiting):
                return True
        return False

    def _add_graph_signal(self, signal: SearchSignal, roots: Numbers) -> None:
        self._chains.append(chains := find_nearest_chains(self._view, roots, signal.max_distance))
        proximity, strength = np.zeros((2, self._view.scope.count), np.float32)
        proximity[chains.ends], strength[chains.ends] = chains.weights, chains.strengths
        ranked = strength if self._question else proximity
        root = self._view.scope.columns.column("root")
        for candidates in map(np.flatnonzero, self._groups):
            is_reached = proximity[root[candidates]] > 0
            reached = candidates[is_reached]
            order = np.lexsort((reached, -ranked[root[reached]]))[: self._max_candidates]
            self._add_hits(signal, reached[order])
        own = Signal("graph", signal.weight, lambda dense_ids: proximity[root[dense_ids]], 1.0)
        self._signals.append(replace(own, ranked_scores=lambda dense_ids: ranked[root[dense_ids]]))

    def _add_vector_signal(self, signal: SearchSignal, query: str | Vector, query_vectors: QueryVectors) -> None:
        text = self._question.text if self._question and isinstance(query, str) else query
        if self._question and not query_vectors.can_read(self._question.text):
            self._notices.append(_UNREADABLE_NOTICE)
            return
        if self._question and query_vectors.is_foreign(self._question.text):
            self._notices.append(_FOREIGN_NOTICE)
        vector = query_vectors.vector_of(text) if isinstance(text, str) else text
        if count := query_vectors.missing_count:
            self._notices.append(f"{count:,} items have no vector of this embedding model yet: found by words alone")
        if vector is None:
            self._notices += query_vectors.notices
            return
        if self._background and self._background.vector is not None:
            vector = vector / np.linalg.norm(vector) + self._background.vector
        self._model = query_vectors.model
        if self._has_unembedded_nodes():
            self._notices.append("some of these nodes have no vector yet: found by words alone")

        def search(group: Mask, limit: int) -> Hits:
            view = self._view
            hits = view.stores.vectors.search(self._model, vector, mask=group, limit=limit, within=view.scope.rows)
            return unwrap(hits)

        limit, best = self._max_candidates, _NO_IDS
        for search_group in (partial(search, group) for group in self._groups):
            hits = search_distinct(self._view, search_group, limit) if self._question else search_group(limit)
            best = np.concatenate([best, hits[0]])
        if not len(best) and self._keep.any():
            notice = "none of the searched items has a vector: events and entities are found by words alone"
            self._notices.append(notice)
        self._add_hits(signal, best)
        unit_vector: Vector = vector / np.linalg.norm(vector)
        self._passage_query = replace(self._passage_query, model=self._model, vector=unit_vector)
        calibration = REFERENCE
        if isinstance(query, str):
            self._text_vectors, calibration = query_vectors, query_vectors.calibration
            self._notices += query_vectors.notices
        cosines = CosineSignals(self._view, self._model, unit_vector, calibration)
        if self._question is None:
            self._signals.append(cosines.create_signal(signal.weight))
        else:
            weight, context_weight = (signal.weight * self._weights[name] for name in ("meaning", "meaning around"))
            own, around = cosines.create_question_signals(weight, context_weight, self._find_neighbours)
            for each in (own, around):
                self._signals.append(replace(each, ranked_scores=partial(self._fill_cosines, each, own)))

    # Context

    def _context_mask(self) -> Mask:
        """Return the mask of items that count as neighbours: all visible ones except events, since their memories say
        the same."""
        scope = self._view.scope
        kinds, event = scope.columns.column("kind"), scope.columns.codes.get("Event", -1)
        return scope.select(scope.visible_mask, lambda rows: kinds[rows] != event)

    def _keeps_all(self, dense_ids: DenseIds) -> bool:
        """Return whether the filter keeps all of these versions."""
        existing = dense_ids[dense_ids > 0]
        return bool((existing < len(self._keep)).all() and self._keep[existing].all())

    def _candidates(self) -> DenseIds:
        """Return the best items of each signal; for a question also their neighbours, if the filter keeps them."""
        best = unite(_NO_IDS, *self._best)
        if self._question is None:
            return best
        for group in self._groups:
            if self._question.time_spans:
                best = np.union1d(best, self._find_said_during(self._question, group))
            if self._question.is_about_speakers:
                best = np.union1d(best, self._said_by(self._question.speakers, group))
        pool = unite(best, *self._find_neighbours(best))
        pool = pool[(pool > 0) & (pool < len(self._keep))]
        candidates: DenseIds = pool[self._keep[pool]]
        return candidates

    def _find_said_during(self, question: Question, group: Mask) -> DenseIds:
        """Return items of a group that were said at the question's times: the first ones if it has no topic, and
        otherwise those of each time that have most of its words. Among years of messages, these may be far behind."""
        dense_ids = self._view.scope.list_versions(group)
        moments = self._view.scope.columns.column("valid_from")[dense_ids]
        if not question.has_topic:
            are_then = [(moments >= span.start) & (moments < span.end) for span in question.time_spans]
            said_then: DenseIds = dense_ids[np.any(are_then, axis=0)]
            return said_then[: self._max_candidates]

        best = [_NO_IDS]
        for span in question.time_spans[-_MAX_SEARCHED_SPANS:]:
            # A month's report is written some days after its end.
            end = span.end + (span.end - span.start) // _SPAN_PER_DELAY
            said = dense_ids[(moments >= span.start) & (moments < end)][-_MAX_ITEMS_PER_SPAN:]
            scores = self._passage_query.look_up_words(self._view).scores(said)
            rows = np.argsort(-scores, kind="stable")[:_MATCHES_PER_SPAN]
            best.append(said[rows[scores[rows] > 0]])
        return np.concatenate(best)

    def _said_by(self, speakers: Collection[int], group: Mask) -> DenseIds:
        """Return the last items of a group that these authors said."""
        dense_ids = self._view.scope.list_versions(group)
        is_theirs = isin_codes(self._view.scope.columns.column("author")[dense_ids], sorted(speakers))
        return dense_ids[is_theirs][-self._max_candidates :]

    def _find_neighbours(self, dense_ids: DenseIds) -> tuple[DenseIds, DenseIds]:
        """Return for each version the one before it and the one after it in its stream; 0 if there is none."""
        neighbours = self._neighbour_cache.get(dense_ids.tobytes())
        if neighbours is None:
            view = self._view
            roots = view.scope.columns.column("root")[dense_ids]
            try:
                neighbours = view.adjacency.find_adjacent(view.scope, roots, "FOLLOWS", view.limits.expand_relations)
            except OverflowError:
                neighbours = np.zeros(len(roots), np.int64), np.zeros(len(roots), np.int64)
            self._neighbour_cache[dense_ids.tobytes()] = neighbours
        return neighbours

    def _find_question_shares(self, candidates: DenseIds, question: Question) -> Scores:
        """Return how much of each candidate only asks. Who gets a long reply has usually told of their own situation
        while asking, and that is what later questions are about."""
        traits = self._view.stores.texts.traits
        shares = traits.question_shares(candidates)
        if not question.asks_for_reply:
            _, following = self._find_neighbours(candidates)
            shares[traits.passage_counts(following) > 1] = 0
        return shares

    def _find_replies(self, candidates: DenseIds, shares: Scores) -> Replies | None:
        """Return the candidates that mostly ask, with the next item in their stream if it answers."""
        if not shares.any():
            return None
        _, following = self._find_neighbours(candidates)
        positions = np.minimum(np.searchsorted(candidates, following), len(candidates) - 1)
        is_answered = (shares >= MIN_QUESTION_SHARE) & (candidates[positions] == following) & (following > 0)
        is_answered &= shares[positions] < MIN_QUESTION_SHARE
        return Replies(np.flatnonzero(is_answered), positions[is_answered])

    def _find_fingerprints(self, ranking: Ranking) -> Scores:
        """Return a number for each hit that is the same for equal texts, and seldom for others."""
        cosines = next((part.raw for part in ranking.parts if part.name == "meaning"), None)
        if cosines is not None:
            return cosines.round(5)
        return self._passage_query.look_up_words(self._view).scores(ranking.dense_ids)

    def _stream_scores(self, dense_ids: DenseIds, scores: Scores) -> Callable[[DenseIds], Scores]:
        """Return a function that scores each candidate by the best word match in its stream."""
        stream = self._view.scope.columns.column("stream")
        streams, first = np.unique(stream[dense_ids], return_index=True)  # The matches are ordered best first.
        best = streams, np.where(streams > 0, scores[first], np.float32(0))
        return lambda candidates: look_up_scores(best, stream[candidates])

    # Result

    def _match_own_words(self, question: Question, candidates: DenseIds) -> Scores:
        """Return the relevance that own candidates have by their words if nothing is shared. A word that many shared
        items repeat has almost no weight otherwise."""
        scope, own = self._view.scope, self._keep.copy()
        own[scope.select_granted(own)] = False
        query = self._view.stores.texts.query(question.text, visible_owners(scope.principal), NO_SHARED_ACCESS)
        scores = look_up_scores(query.search(mask=own, limit=MAX_WORD_MATCHES), candidates)
        relevances: Scores = np.minimum(scores / (query.full_score or 1), 1)
        return relevances

    def _rank(self, candidates: DenseIds, signals: Sequence[Signal], fusion: Fusion) -> tuple[Ranking, DenseIds]:
        """Return the ranking of ascending candidates by the signals and all boosts, and their stock replies."""
        question, boosts, replies, stock_replies = self._question, [], None, _NO_IDS
        if question:
            is_stock = find_stock_replies(self._view, candidates)
            stock_replies = candidates[is_stock]
            # A stock reply answers no more than a question does.
            shares = np.maximum(self._find_question_shares(candidates, question), is_stock)
            boosts = QuestionBoosts(self._view, question, self._passage_query).boosts(candidates, shares, self._weights)
            replies = self._find_replies(candidates, shares)
        boosts += create_item_boosts(self._view, fusion)
        is_shared = self._view.scope.shared.owners
        own_relevances = self._match_own_words(question, candidates) if question and is_shared else None
        ranking = rank_candidates(candidates, signals, boosts, fusion, replies, own_relevances)
        return replace(ranking, passage_query=self._passage_query, embedder=self._model), stock_replies

    def _take_hop(self, ranking: Ranking) -> Hop | None:
        calibration = self._text_vectors.calibration if self._text_vectors else REFERENCE
        try:
            return SecondHop(self._view, self._keep, ranking, calibration).take()
        except RefusedError:
            self._view.check_deadline()
            self._notices.append(_NO_HOP_NOTICE)
            return None

    def rank_candidates(self, fusion: Fusion, min_relevance: float | None, *, rescores_sentences: bool) -> Ranking:
        """Rank the candidates by all signals and boosts, without those of lower relevance."""
        candidates, question, shared = self._candidates(), self._question, self._view.scope.shared
        # The signals refer to this object. If it still referred to them, the masks of the view would stay in memory
        # after the search, until the next search for reference cycles.
        signals, self._signals = self._signals, []
        ranking, stock_replies = self._rank(candidates, signals, fusion)
        if question and fusion.hop and (hop := self._take_hop(ranking)):
            if len(more := np.union1d(candidates, np.fromiter(hop.ways, np.int64))) > len(candidates):
                ranking, stock_replies = self._rank(candidates := more, signals, fusion)
            ranking = hop.apply(ranking, fusion.hop)
        for chains in self._chains:
            ranking = replace(ranking, ways={**list_ways(self._view, chains, candidates), **ranking.ways})
        if self._text_vectors and rescores_sentences:
            ranking = rescore_long_texts(self._view, ranking, self._text_vectors)
        ranking = ranking.select_relevant(min_relevance)
        if question:
            ranking = ranking.select(~find_duplicates(self._view, ranking.dense_ids, self._find_fingerprints(ranking)))
        if question and not question.asks_for_questions:
            following = self._find_neighbours(candidates)[1][np.searchsorted(candidates, ranking.dense_ids)]
            is_filler = find_fillers(self._view, question, ranking, following, stock_replies)
            ranking = replace(ranking, relevances=ranking.relevances * ~is_filler).select_relevant(min_relevance)
        if question and len(self._groups) > 1:
            ranking = ranking.reserve_own_places(isin_sorted(ranking.dense_ids, shared.granted))
        if len(candidates) and not len(ranking.dense_ids):
            self._notices.append(IRRELEVANT_NOTICE)
        self._view.check_deadline()
        return replace(ranking, notices=tuple(dict.fromkeys(self._notices)))


def _split_shared(view: ReadView, mask: Mask) -> list[Mask]:
    """Return the own and the shared part of a mask; the mask itself if it hasn't both."""
    shared = view.scope.select_granted(mask)
    if not len(shared):
        return [mask]
    own = mask.copy()
    own[shared] = False
    return [own, mask & ~own] if own.any() else [mask]


def _merge_hits(groups: Sequence[Hits]) -> Hits:
    """Return the hits of all groups, best first."""
    if len(groups) == 1:
        return groups[0]
    dense_ids, scores = (np.concatenate(columns) for columns in zip(*groups, strict=True))
    order = np.lexsort((dense_ids, -scores))
    return dense_ids[order], scores[order]


_NO_IDS: DenseIds = np.empty(0, np.int64)
