"""The second hop of a search: from the best sections of documents to those that answer the rest of the question.

"Who leads the team that owns the billing service?" matches the section that names the team, and hardly the one that
names its leader. So the hop has two steps, each with fitted weights:

1. A logistic regression gives each of the best sections its probability of being needed. The likeliest are origins.
2. Each origin chooses among the targets to which its bridges lead, by a conditional logit. It prefers a rare name that
   the question lacks, in a sentence that matches, and a target with what the origin leaves open. It may choose none,
   which is the usual case for a question that one section answers.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.texts.terms import tokenize
from engine.database.projections.texts.word_query import look_up_scores
from engine.database.read.read_view import ReadView
from engine.database.search.bridges import Bridge, BridgeFinder, list_names
from engine.database.search.ranking import Ranking, Way, create_part
from engine.database.search.signals import CALLERS_SIGNALS
from engine.database.search.weights import HOP_WEIGHTS, ORIGIN_WEIGHTS, SEARCH_WEIGHTS
from engine.embedding.calibration import Calibration
from engine.model.documents import is_section, read_document_details
from engine.model.state import ItemState

MAX_ORIGINS = 5
MAX_TARGETS = 400
"""Targets that are scored: the candidates of the search, and then those with the strongest bridges."""
_RANKED_HITS = 40
"""The best hits of the first stage, which may be origins."""
_MIN_ORIGIN_PROBABILITY, _MIN_TARGET_PROBABILITY = 0.02, 0.005
_MAX_LOG_ODDS = 50
_CEILING = 0.99
"""The share of its origin's odds that a target can reach."""

Values = NDArray[np.float64]


class Origins(NamedTuple):
    """The sections among the best hits, with a value of each signal of `ORIGIN_WEIGHTS` for each."""

    dense_ids: Numbers
    signals: Mapping[str, Values]

    @property
    def probabilities(self) -> Values:
        probabilities: Values = 1 / (1 + np.exp(-_weigh(self.signals, ORIGIN_WEIGHTS)))
        return probabilities

    def select_likeliest(self) -> Numbers:
        """Return the indexes of those from which the hop is taken."""
        best = np.argsort(-self.probabilities, kind="stable")[:MAX_ORIGINS]
        return best[self.probabilities[best] >= _MIN_ORIGIN_PROBABILITY]


class Choice(NamedTuple):
    """The targets of one origin, with a value of each signal of `HOP_WEIGHTS` and the best way for each."""

    targets: Numbers
    signals: Mapping[str, Values]
    ways: Sequence[Way]


class Hop(NamedTuple):
    """The probability of each possible origin, and the ways to the targets, both by dense id."""

    origins: Mapping[int, float]
    ways: Mapping[int, Way]

    def apply(self, ranking: Ranking, weight: float) -> Ranking:
        """Return the ranking with these probabilities. Its totals are read as log odds, of which the sections share
        their own anew. A likely hop rises up to the place after its origin, and other items keep their totals."""
        dense_ids, scale = ranking.dense_ids.tolist(), SEARCH_WEIGHTS["log odds"]
        first = np.array([self.origins.get(each, 0.0) for each in dense_ids])
        second = np.array([self.ways[each].probability if each in self.ways else 0.0 for each in dense_ids])
        odds = scale * ranking.find_totals_without(CALLERS_SIGNALS)
        before = np.exp(np.clip(odds - np.logaddexp.reduce(odds[first > 0]), -_MAX_LOG_ODDS, _MAX_LOG_ODDS))
        as_origin = np.where(first > 0, first + SEARCH_WEIGHTS["first stage"] * before, before)
        own = dict(zip(dense_ids, as_origin.tolist(), strict=True))
        ceilings = np.array([own[self.ways[each].origin] if each in self.ways else 0.0 for each in dense_ids])
        after = np.maximum(
            np.minimum(as_origin + SEARCH_WEIGHTS["second hop"] * second, _CEILING * ceilings), as_origin
        )
        parts = [
            create_part("origin", weight, first, np.log(as_origin / before) / scale),
            create_part("hop", weight, second, np.log(after / as_origin) / scale),
        ]
        relevances = np.maximum(ranking.relevances, np.sqrt(second) * ranking.relevances[first > 0].max())
        return replace(ranking, relevances=relevances, ways=self.ways).add_parts(parts)


class SecondHop:
    """The hop from the hits of one ranking to the items of the mask `keep`. It ignores what the caller prefers, such as
    recent items, so that this still counts in full afterwards."""

    def __init__(self, view: ReadView, keep: Mask, ranking: Ranking, calibration: Calibration) -> None:
        self._view, self._keep, self._calibration = view, keep, calibration
        self._ranking = ranking.remove_parts(CALLERS_SIGNALS)
        self._query = ranking.passage_query
        self._streams = view.scope.columns.column("stream")

    def take(self) -> Hop | None:
        """Return where the hop leads; None without origins. Raise `RefusedError` if it reads too many relations."""
        if not (origins := self.origins):
            return None
        best, probabilities = origins.select_likeliest(), origins.probabilities
        totals: defaultdict[int, float] = defaultdict(float)
        best_ways: dict[int, tuple[float, Way]] = {}
        for choice, probability in zip(self.list_choices(origins.dense_ids[best]), probabilities[best], strict=True):
            odds = np.exp(_weigh(choice.signals, HOP_WEIGHTS))
            shares = probability * odds / (1 + odds.sum())
            for target, share, way in zip(choice.targets.tolist(), shares.tolist(), choice.ways, strict=True):
                totals[target] += share * (1 - totals[target])
                if target not in best_ways or share > best_ways[target][0]:
                    best_ways[target] = share, way
        ways = {
            target: replace(way, probability=totals[target])
            for target, (_, way) in best_ways.items()
            if totals[target] >= _MIN_TARGET_PROBABILITY
        }
        return Hop(dict(zip(origins.dense_ids.tolist(), probabilities.tolist(), strict=True)), ways)

    # Origins

    @cached_property
    def _sections(self) -> list[ItemState]:
        """Those among the best hits; none unless one is at the very top, so that conversations pay nothing."""
        view, dense_ids = self._view, self._ranking.dense_ids
        has_section = any(map(is_section, view.items(dense_ids[:MAX_ORIGINS].tolist())))
        return list(filter(is_section, view.items(dense_ids[:_RANKED_HITS].tolist()))) if has_section else []

    @cached_property
    def origins(self) -> Origins | None:
        if not self._sections:
            return None
        dense_ids = np.array([each.dense for each in self._sections])
        ranks = np.flatnonzero(np.isin(self._ranking.dense_ids, dense_ids))
        cosines, has_word = self._convert(self._read_vectors(dense_ids) @ self._vector), self._find_words(dense_ids)
        words, is_first = has_word @ self._shares, np.zeros(len(ranks))
        is_first[np.unique(self._streams[dense_ids], return_index=True)[1]] = 1
        signals = {
            "bias": np.ones(len(ranks)),
            "rank": np.log1p(ranks),
            "named subject": self._match_subjects(dense_ids) * is_first,
            "best of its document": is_first,
            "behind in meaning": cosines.max() - cosines,
            "behind in words": words.max() - words,
            "rest of the words": has_word @ (self._shares * ~has_word[0]),
        }
        return Origins(dense_ids, signals)

    @cached_property
    def _named_subjects(self) -> dict[int, float]:
        """For the streams of the best sections, how much of the question is the name of their subject. A name within a
        longer one doesn't count."""
        view, question = self._view, f" {' '.join(self._terms)} "
        steps = view.expand(sorted({each.stream for each in self._sections}), "out", ["ABOUT"])
        subjects, phrases = view.items(view.scope.visible_versions(steps.ends).tolist()), {}
        for stream, subject in zip(steps.origins.tolist(), subjects, strict=True):
            spellings = (f" {' '.join(terms)} " for terms in map(tokenize, list_names(subject)) if terms)
            if phrase := max((each for each in spellings if each in question), key=len, default=None):
                phrases[stream] = phrase
        return {
            stream: sum(self._word_shares.get(term, 0) for term in dict.fromkeys(phrase.split())) ** 0.5
            for stream, phrase in phrases.items()
            if question.count(phrase) > 1 or not any(phrase in it and phrase != it for it in phrases.values())
        }

    def _match_subjects(self, dense_ids: Numbers) -> Values:
        return np.array([self._named_subjects.get(each, 0.0) for each in self._streams[dense_ids].tolist()])

    # Targets

    def list_choices(self, origins: Numbers) -> Iterator[Choice]:
        """Yield the choice of each of these sections."""
        finder = BridgeFinder(self._view, self._keep, self._terms, self._word_shares, self._sections)
        bridges = finder.find(self._view.items(origins.tolist())) if len(origins) else []
        targets, count = self._select_targets([each for own in bridges for each in own]), len(origins)
        everything = np.concatenate([origins, targets])
        vectors, has_word = self._read_vectors(everything), self._find_words(everything)
        products, subjects, totals = vectors @ self._vector, self._match_subjects(everything), self._ranking.totals
        cosines = self._convert(products)
        scores = look_up_scores((self._ranking.dense_ids, totals.astype(np.float32)), everything) / max(totals[0], 1)
        for origin, own_bridges in enumerate(bridges):
            self._view.check_deadline()
            indexes, signals, ways = _score_bridges(targets, own_bridges)
            rows, missing = count + indexes, self._shares * ~has_word[origin]
            similarities = vectors[rows] @ vectors[origin]
            signals |= {
                "bias": np.ones(len(rows)),
                "rest of the words": has_word[rows] @ missing,
                "rest of the meaning": products[rows] - similarities * products[origin],
                "words": has_word[rows] @ self._shares,
                "meaning": cosines[rows],
                "similarity": self._convert(similarities),
                "search": np.maximum(scores[rows], 0).astype(np.float64),
                "named subject": subjects[rows] * (subjects[rows] != subjects[origin]),
            }
            yield Choice(targets[indexes], signals, ways)

    def _select_targets(self, bridges: Sequence[Bridge]) -> Numbers:
        """Return the sections of documents to which these bridges lead, ascending."""
        if not bridges:
            return np.zeros(0, np.int64)
        view, reached = self._view, np.concatenate([each.targets for each in bridges])
        strengths = np.concatenate([each.strengths * each.novelty * (1 + each.match) for each in bridges])
        reached = reached[np.lexsort((reached, -strengths, ~np.isin(reached, self._ranking.dense_ids)))]
        reached = reached[np.sort(np.unique(reached, return_index=True)[1])][:MAX_TARGETS]
        streams = view.last_known_items(np.unique(self._streams[reached]))
        documents = [each.root for each in streams if read_document_details(each)]
        is_wanted = np.isin(self._streams[reached], documents) | np.isin(reached, [it.dense for it in self._sections])
        return np.sort(reached[is_wanted])

    # Words and meaning

    @cached_property
    def _terms(self) -> list[str]:
        return tokenize(self._query.words)

    @cached_property
    def _word_shares(self) -> dict[str, float]:
        return self._query.look_up_words(self._view).word_shares

    @cached_property
    def _shares(self) -> Values:
        return np.array(list(self._word_shares.values()), np.float64)

    @cached_property
    def _vector(self) -> NDArray[np.float32]:
        return np.zeros(1, np.float32) if self._query.vector is None else self._query.vector

    def _find_words(self, dense_ids: Numbers) -> Mask:
        return self._query.look_up_words(self._view).find_words(dense_ids)

    def _read_vectors(self, dense_ids: Numbers) -> NDArray[np.float32]:
        query = self._query
        return self._view.stores.vectors.unit_vectors(query.model, len(self._vector), dense_ids, query.vector)

    def _convert(self, cosines: NDArray[np.float32]) -> Values:
        return self._calibration.convert_matches(cosines).astype(np.float64)


def _weigh(signals: Mapping[str, Values], weights: Mapping[str, float]) -> Values:
    total: Values = np.sum([weights[name] * values for name, values in signals.items()], axis=0)
    return total


def _score_bridges(targets: Numbers, bridges: Sequence[Bridge]) -> tuple[Numbers, dict[str, Values], list[Way]]:
    """Return the indexes of the ascending targets to which the bridges of one origin lead. For each of those, also
    return the signals of its best bridges, and the way that adds most."""
    signals: defaultdict[str, Values] = defaultdict(lambda: np.zeros(len(targets)))
    gains, best = np.full(len(targets), -np.inf), np.zeros(len(targets), np.int64)
    for number, bridge in enumerate(bridges if len(targets) else ()):
        rows = np.minimum(np.searchsorted(targets, bridge.targets), len(targets) - 1)
        is_target = (targets[rows] == bridge.targets) & (bridge.strengths > 0)
        rows, strengths = rows[is_target], bridge.strengths[is_target]
        values = {
            bridge.signal: strengths * bridge.novelty,
            f"{bridge.signal}, in a match": strengths * bridge.novelty * bridge.match,
        }
        values = {name: each for name, each in values.items() if name in HOP_WEIGHTS}
        for name, each in values.items():
            np.maximum.at(signals[name], rows, each)
        own_gains = _weigh(values, HOP_WEIGHTS)
        is_better = own_gains > gains[rows]
        gains[rows[is_better]], best[rows[is_better]] = own_gains[is_better], number
    indexes = np.flatnonzero(gains > -np.inf)
    ways = [bridges[number].way for number in best[indexes].tolist()]
    return indexes, {name: each[indexes] for name, each in signals.items()}, ways
