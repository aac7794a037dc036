"""Rank candidates by several signals, and explain how much each signal contributed to each hit.

Each candidate gets a score from each signal, 0 for no match. The scores of a signal are brought to a common scale over
all candidates, so that they can be added with weights. Equal totals are ordered by dense id. The scale is that of
z-scores unless another fusion is chosen.
"""

import math
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from engine.database.search.passages import NO_PASSAGE_QUERY, PassageQuery
from engine.text.passages import Span

MAX_CANDIDATES = 80
"""The best items of each signal that are considered. A question adds their neighbours, which makes about 300
candidates."""

MIN_RELEVANCE = 0.1
"""Minimum relevance of a hit by default. It is low, because an answer may match by little more than its context."""
MIN_BEST_RELEVANCE = 0.3
"""With embeddings, a search finds nothing by default unless one item is as relevant as this. In conversations, all but
0.6 % of the questions about them reach it, and few texts about something else."""

ANSWER_LEAD = 0.01
"""By how much an answer scores higher than its question."""
OWN_LEAD = 0.001
"""By how much an own hit scores higher than the shared one whose place it takes."""

DenseIds = NDArray[np.int64]
type Scores = NDArray[np.float32]
type ScaledScores = NDArray[np.float64]


@dataclass(frozen=True, slots=True)
class Fusion:
    """How the scores of a signal are brought to a common scale. `zsum`: as z-scores. `rrf`: by rank alone, as 1 / (k +
    rank), and 0 for no match. `linear`: between the minimum and the maximum, as z-scores, or unchanged.

    `importance`, `recency` and `use` are the weights of the boosts that don't depend on the query, and `hop` is
    that of the second hop."""

    method: Literal["zsum", "rrf", "linear"] = "zsum"
    k: float = 60.0
    normalize: Literal["minmax", "zscore", "none"] = "minmax"
    importance: float = 0.0
    recency: float = 0.0
    use: float = 0.0
    hop: float = 1.0

    def scale(self, raw: Scores) -> ScaledScores:
        match self.method, self.normalize:
            case "rrf", _:
                ranks = _ranks(raw, raw)
                return np.where(ranks > 0, 1 / (self.k + ranks), 0.0)
            case "linear", "minmax":
                return _min_max_scores(raw)
            case "linear", "none":
                return raw.astype(np.float64)
        return _z_scores(raw)


ZSUM = Fusion()


@dataclass(frozen=True, slots=True)
class Signal:
    """A signal that scores any dense ids, 0 for no match. `weight` applies to the score on the common scale.
    `full_score` is that of an item that matches the entire query; 0 if the score says nothing about that.
    `calibrated_scores` take the place of `scores` for the relevance and for a sum of z-scores, if an embedding model
    has another scale than the reference. `ranked_scores` take their place for that sum alone."""

    name: str
    weight: float
    scores: Callable[[DenseIds], Scores]
    full_score: float = 0.0
    calibrated_scores: Callable[[DenseIds], Scores] | None = None
    ranked_scores: Callable[[DenseIds], Scores] | None = None


@dataclass(frozen=True, slots=True)
class Boost:
    """Adds `weight` standard deviations to the total for a full match (1), and nothing for none (0). `relevance` is
    that of a full match."""

    name: str
    weight: float
    matches: Callable[[DenseIds], Sequence[float] | NDArray[np.generic]]
    relevance: float = 0.0


@dataclass(frozen=True)
class ScorePart:
    """What one signal or boost contributed to each row of a ranking: the raw score, the score on the common scale (for
    a boost the raw score), and the share of the total. `candidates` are the raw scores of all candidates."""

    name: str
    weight: float
    raw: Scores
    normalized: ScaledScores
    share: ScaledScores
    candidates: Scores

    @cached_property
    def rank(self) -> DenseIds:
        """The rank of each row by this signal among all candidates, from 1; 0 for no match."""
        return _ranks(self.raw, self.candidates)


def create_part(name: str, weight: float, raw: ScaledScores, normalized: ScaledScores) -> ScorePart:
    """Return a part that is added to a finished ranking, with a score for each of its rows."""
    scores = raw.astype(np.float32)
    return ScorePart(name, weight, scores, normalized, weight * normalized, scores)


def _create_empty_part(name: str, count: int) -> ScorePart:
    return create_part(name, 0, np.zeros(count), np.zeros(count))


@dataclass(frozen=True, slots=True)
class Way:
    """How the graph leads to a hit from the version `origin`. `relation` is the kind of the last relation, and `bridge`
    the version before that, such as an entity that both mention, or 0. `sentence` is where the origin's text names the
    bridge or has the link. `probability` is that of the hit being the second hop; 0 for `near`."""

    origin: int
    relation: str
    bridge: int = 0
    sentence: Span | None = None
    probability: float = 0.0


@dataclass(frozen=True, slots=True)
class Ranking:
    """The candidates, best first, with their totals and the contributions of each signal and boost. `relevances` say
    how much of the query each one matches by its best signal, from 0 to 1; unlike the totals, they can be compared
    between searches. `embedder` is the model that was used, or "none"; `notices` say which signals could not be
    used. `passage_query` finds the passages that match. `default_min_relevance` is the relevance below which candidates
    are left out unless the search says otherwise."""

    dense_ids: DenseIds
    totals: ScaledScores
    relevances: ScaledScores
    parts: tuple[ScorePart, ...]
    embedder: str = "none"
    notices: tuple[str, ...] = ()
    passage_query: PassageQuery = NO_PASSAGE_QUERY
    default_min_relevance: float = 0.0
    ways: Mapping[int, Way] = field(default_factory=dict)
    """For the hits that the graph has led to, by their dense ids."""

    def select_relevant(self, min_relevance: float | None) -> Ranking:
        """Return the ranking without the hits of lower relevance. None stands for the default: `MIN_RELEVANCE`, and for
        a search by embeddings also `MIN_BEST_RELEVANCE`."""
        return self.select(self.relevances >= (self.default_min_relevance if min_relevance is None else min_relevance))

    def select(self, rows: NDArray[np.bool_]) -> Ranking:
        """Return the ranking with these rows only."""
        return self if rows.all() else self._take(np.flatnonzero(rows))

    def find_totals_without(self, names: Collection[str]) -> ScaledScores:
        return self.totals - sum(part.share for part in self.parts if part.name in names)

    def remove_parts(self, names: Collection[str]) -> Ranking:
        """Return the ranking without the shares of these parts, in its new order."""
        if len(parts := tuple(part for part in self.parts if part.name not in names)) == len(self.parts):
            return self
        totals = self.find_totals_without(names)
        return replace(self, totals=totals, parts=parts)._take(np.argsort(-totals, kind="stable"))

    def add_parts(self, parts: Sequence[ScorePart]) -> Ranking:
        """Return the ranking with the shares of these parts, in its new order."""
        totals = sum((part.share for part in parts), self.totals)
        ranking = replace(self, totals=totals, parts=(*self.parts, *parts))
        return ranking._take(np.argsort(-totals, kind="stable"))

    def reserve_own_places(self, is_shared: NDArray[np.bool_]) -> Ranking:
        """Return the ranking in which the n-th own hit precedes the n-th shared one, so that own hits have the first
        place and at least every second one. This holds for those that are relevant without any shared item."""
        is_relevant = self.relevances >= self.default_min_relevance
        own, shared = np.flatnonzero(is_relevant & ~is_shared), np.flatnonzero(is_relevant & is_shared)
        is_semantic = any(part.name == "meaning" and part.raw[own].any() for part in self.parts)
        if is_semantic and self.relevances[own].max() < MIN_BEST_RELEVANCE:
            return self
        own, shared = own[: len(shared)], shared[: len(own)]
        if (own < shared).all():
            return self
        lead = np.zeros(len(self.totals))
        lead[own] = np.maximum(self.totals[shared] + OWN_LEAD - self.totals[own], 0)
        totals = self.totals.copy()
        totals[own] = np.maximum(totals[own], totals[shared] + OWN_LEAD)
        ranking = replace(self, totals=totals, parts=(*self.parts, create_part("own", 1.0, lead, lead)))
        return ranking._take(np.argsort(-totals, kind="stable"))

    def include(self, dense_ids: DenseIds) -> Ranking:
        """Return the ranking with those of these versions at its end that it lacks. No signal scores them."""
        missing = np.setdiff1d(dense_ids, self.dense_ids)
        if not len(missing):
            return self

        def pad(scores: NDArray[Any]) -> NDArray[Any]:
            return np.concatenate([scores, np.zeros(len(missing), scores.dtype)])

        parts = tuple(
            replace(part, raw=pad(part.raw), normalized=pad(part.normalized), share=pad(part.share))
            for part in self.parts
        )
        dense_ids = np.concatenate([self.dense_ids, missing])
        return replace(self, dense_ids=dense_ids, totals=pad(self.totals), relevances=pad(self.relevances), parts=parts)

    def join(self, other: Ranking) -> Ranking:
        """Return this ranking followed by that of other items. Their totals can't be compared."""
        own_parts = {part.name: part for part in self.parts}
        other_parts = {part.name: part for part in other.parts}

        parts = []
        for name, part in (own_parts | other_parts).items():
            first = own_parts.get(name) or _create_empty_part(name, len(self.dense_ids))
            second = other_parts.get(name) or _create_empty_part(name, len(other.dense_ids))
            columns = ("raw", "normalized", "share", "candidates")
            arrays = (np.concatenate([getattr(first, column), getattr(second, column)]) for column in columns)
            parts.append(ScorePart(name, part.weight, *arrays))

        return replace(
            self,
            dense_ids=np.concatenate([self.dense_ids, other.dense_ids]),
            totals=np.concatenate([self.totals, other.totals]),
            relevances=np.concatenate([self.relevances, other.relevances]),
            parts=tuple(parts),
            notices=tuple(dict.fromkeys([*self.notices, *other.notices])),
            ways={**self.ways, **other.ways},
        )

    def _take(self, rows: DenseIds) -> Ranking:
        parts = tuple(
            replace(part, raw=part.raw[rows], normalized=part.normalized[rows], share=part.share[rows])
            for part in self.parts
        )
        return replace(
            self,
            dense_ids=self.dense_ids[rows],
            totals=self.totals[rows],
            relevances=self.relevances[rows],
            parts=parts,
        )


@dataclass(frozen=True, slots=True)
class Replies:
    """Pairs of candidates, by index: a question, and the item that answers it."""

    questions: DenseIds
    answers: DenseIds


def rank_candidates(
    candidates: DenseIds,
    signals: Sequence[Signal],
    boosts: Sequence[Boost] = (),
    fusion: Fusion = ZSUM,
    replies: Replies | None = None,
    min_relevances: Scores | None = None,
) -> Ranking:
    """Rank distinct candidates by signals and boosts. An answer in `replies` ranks before its question. Each
    candidate is at least as relevant as `min_relevances` says."""
    scored: list[tuple[Signal | Boost, Scores, ScaledScores]] = []
    totals, relevances = np.zeros(len(candidates), np.float64), np.zeros(len(candidates), np.float64)
    if min_relevances is not None:
        relevances += min_relevances
    for signal in signals:
        raw = signal.scores(candidates)
        calibrated = signal.calibrated_scores(candidates) if signal.calibrated_scores else raw
        ranked = signal.ranked_scores(candidates) if signal.ranked_scores else calibrated
        scored.append((signal, raw, fusion.scale(ranked if fusion.method == "zsum" else raw)))
        if signal.weight and signal.full_score:
            relevances = np.maximum(relevances, np.minimum(calibrated / signal.full_score, 1))
    for boost in boosts:
        matches = np.asarray(boost.matches(candidates), np.float32)
        scored.append((boost, matches, matches.astype(np.float64)))
        relevances = np.maximum(relevances, boost.relevance * matches)
    for source, _, z in scored:
        totals += source.weight * z
    if replies is not None and len(replies.answers):
        lead = np.zeros(len(candidates), np.float64)
        np.maximum.at(lead, replies.answers, totals[replies.questions] + ANSWER_LEAD - totals[replies.answers])
        np.maximum.at(relevances, replies.answers, relevances[replies.questions])
        scored.append((Boost("answer", 1.0, lambda _: lead), lead.astype(np.float32), lead))
        totals += lead
    order = np.lexsort((candidates, -totals))
    is_semantic = any(source.name == "meaning" and raw.any() for source, raw, _ in scored)
    is_found = not is_semantic or relevances.max(initial=0) >= MIN_BEST_RELEVANCE
    default_min_relevance = MIN_RELEVANCE if is_found else math.inf
    parts = tuple(
        ScorePart(source.name, source.weight, raw[order], z[order], source.weight * z[order], raw)
        for source, raw, z in scored
    )
    return Ranking(
        candidates[order], totals[order], relevances[order], parts, default_min_relevance=default_min_relevance
    )


def _z_scores(raw: Scores) -> ScaledScores:
    """Return the number of standard deviations above the mean for each score; 0 if all are equal."""
    precise = raw.astype(np.float64)
    if not np.count_nonzero(precise):
        return precise
    deviations = precise - precise.sum() / len(precise)  # `mean` takes three times as long.
    spread = math.sqrt(np.square(deviations).sum() / len(precise))
    return deviations / spread if spread > 1e-9 else np.zeros(len(precise))


def _min_max_scores(raw: Scores) -> ScaledScores:
    """Scale the scores between the minimum, 0, and the maximum, 1. If all are equal, a match is 1."""
    precise = raw.astype(np.float64)
    lowest, highest = (precise.min(), precise.max()) if len(precise) else (0.0, 0.0)
    spread = highest - lowest
    return (precise - lowest) / spread if spread > 1e-9 else (precise != 0).astype(np.float64)


def _ranks(raw: Scores, candidates: Scores) -> DenseIds:
    """Return the ranks of scores among those of all candidates, from 1 for the best. Equal scores share a rank, no
    match has 0."""
    ranks = np.searchsorted(np.sort(-candidates), -raw, side="left") + 1
    return np.where(raw == 0, 0, ranks).astype(np.int64)
