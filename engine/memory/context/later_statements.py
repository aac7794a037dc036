"""Find what the same owner later said about the same thing.

Whether it ends the earlier statement is left to the model that reads both with their dates: neither rules nor small
entailment models can tell.
"""

import math
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import numpy as np
from cachetools import LRUCache
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Numbers, Rows
from engine.database.projections.vectors.snapshot import ALL_ROWS
from engine.database.read.edited_messages import rank_memories
from engine.database.search.weights import LATER_WEIGHTS, SELECTION_WEIGHTS
from engine.memory.context.history import Histories, History
from engine.memory.context.messages import NEGATIONS, Sentence, find_terms
from engine.model.instruction_scope import read_scope
from engine.text.english import cues
from engine.text.labels.labels import LASTING, TASKS, Act, Subject, to_signal

_MAX_STATEMENTS, _MAX_CHANGES = 3, 2
_MIN_CHANGE, _NARROW_SUBJECTS = 0.15, (Subject.FOOD, Subject.DRINK)
_RELATED = 0.25
"""The cosine from which two sentences have to do with each other."""
_USUAL_TERMS = 5
"""Words with a meaning in a plain statement."""
_RARE_WORD_SENTENCES = 3
"""Sentences with a word up to which it counts in full."""
_FIRST_COMPARED = 256
"""Sentences of a long history whose vectors are read first. Most statements need no others."""
_CACHED_MATCHES = 32
"""A statement is asked about again with a lower share. Each match has some numbers for every sentence."""

type _Values = NDArray[np.floating]


class LaterStatement(NamedTuple):
    """`share` is the probability that it is the sentence that changes the earlier one."""

    sentence: Sentence
    share: float

    @property
    def is_likely(self) -> bool:
        """Whether the earlier statement is never shown without it."""
        return self.share >= SELECTION_WEIGHTS["likely change"]


def is_judged(earlier: Sentence, later: Sentence) -> bool:
    """Return whether a language model has made facts or entries of a sentence, and has read a later one. Its verdict
    then says what has changed, and nothing needs to be guessed."""
    return earlier.annotation.is_from_model and earlier.annotation.is_personal and later.annotation.is_from_model


class LaterStatements:
    """Finds them for the statements of one context."""

    def __init__(self, histories: Histories) -> None:
        self._histories = histories
        self._comparisons: dict[str, Comparison] = {}
        self._found: dict[Sentence, list[LaterStatement]] = {}
        self._unchanged: set[tuple[Sentence, float]] = set()
        """Statements, each with a share that none of its later statements has."""

    def prepare(self, statements: Sequence[Sentence]) -> None:
        """Read the vectors of several statements at once, which takes little longer than for one."""
        self._histories.corpus.load_vectors(statements)

    def find(self, earlier: Sentence, min_share: float = 0) -> list[LaterStatement]:
        """Return the later statements with at least this share, the likeliest first, and at most one of each message.
        In a long history, the higher the share, the less has to be compared."""
        if earlier not in self._found and (earlier, min_share) not in self._unchanged:
            comparison = self._find_comparison(earlier.message.item.owner)
            if comparison.may_have_later(earlier, min_share):
                self._found[earlier] = list(comparison.find_later(earlier))
            else:
                self._unchanged.add((earlier, min_share))
        return [each for each in self._found.get(earlier, ()) if each.share >= min_share]

    def _find_comparison(self, owner: str) -> Comparison:
        if owner not in self._comparisons:
            self._comparisons[owner] = Comparison(self._histories.read(owner))
        return self._comparisons[owner]

    def find_likely(self, earlier: Sentence, is_dated: bool) -> Iterator[Sentence]:
        """Yield those without which a statement is never shown: the most certain one and the newest, and then theirs,
        since a decision may change twice. `is_dated`: the request names a time."""
        for _ in range(_MAX_CHANGES):
            likely = [each.sentence for each in self.find(earlier, SELECTION_WEIGHTS["likely change"])]
            if is_dated and Act.EVENT in earlier.labels:  # Today's meal changes no other.
                likely = [each for each in likely if each.labels.select((Act.CHANGE, Act.CORRECTION))]
            if not (others := [each for each in likely if not says_the_same(each, earlier)]):
                return
            # The newest may repeat the first: "I live in Porto", after Braga.
            changes = [it for it in likely if it not in others or Act.CHANGE in it.labels or it.has_number]
            earlier = max([others[0], *changes], key=lambda each: each.message.order)
            yield from dict.fromkeys((others[0], earlier))

    def find_reversal(self, earlier: Sentence) -> list[Sentence]:
        """Return the likeliest one that may end what every prompt has. Without vectors, even a true one has a small
        share."""
        has_vectors = self._histories.read(earlier.message.item.owner).corpus.query.vector is not None
        minimum = SELECTION_WEIGHTS["reversal"] if has_vectors else 0
        return [each for each, _ in self.find(earlier, minimum) if _may_reverse(each, earlier)][:1]


def says_the_same(one: Sentence, other: Sentence) -> bool:
    is_same_speaker = (one.message.author, one.message.item.owner) == (other.message.author, other.message.item.owner)
    return is_same_speaker and one.terms == other.terms and one.lower.rstrip(".!") == other.lower.rstrip(".!")


def _may_reverse(later: Sentence, earlier: Sentence) -> bool:
    """Return whether a later sentence tells of a change in the matter of a standing one. It would be in every prompt
    too, so it isn't enough that both are about a child, or about anything medical."""
    if later.labels[Act.CHANGE] < _MIN_CHANGE or _are_other_people(later.message.author, earlier.message.author):
        return False
    is_rule = earlier.labels[Act.INSTRUCTION] > earlier.labels[Act.HEALTH]
    if is_rule and read_scope(earlier.message.item) != read_scope(later.message.item):
        return False
    acts = Act.HEALTH, Act.INSTRUCTION
    if any(min(later.labels[act], earlier.labels[act]) >= SELECTION_WEIGHTS[f"standing {act}"] for act in acts):
        return True
    shares_subject = any(subject in later.labels and subject in earlier.labels for subject in _NARROW_SUBJECTS)
    return shares_subject or not (later.terms - later.names - NEGATIONS).isdisjoint(earlier.terms)


def _are_other_people(author: str, other: str) -> bool:
    """A user whose name changes usually keeps a part of it."""
    words, other_words = (set(re.findall(r"[^\W\d_]+", name.casefold())) for name in (author, other))
    return bool(words and other_words) and words.isdisjoint(other_words)


def _weigh(signals: Mapping[str, Any]) -> _Values:
    return np.asarray(sum(np.float32(LATER_WEIGHTS[name]) * values for name, values in signals.items()))


class _WordMatch(NamedTuple):
    """What the words and labels of a statement have in common with each sentence.

    `scores` lack only the signals of vectors, and are minus infinity for sentences that aren't later. `term_rows` has
    a sentence once for each of the statement's `term_count` terms that it shares.
    """

    signals: dict[str, Any]
    scores: _Values
    term_rows: Numbers
    term_count: int


class Comparison:
    """Compares statements with all sentences of a history."""

    def __init__(self, history: History) -> None:
        self._history = history
        self._corpus = history.corpus
        self._times, self._roots, self._authors = map(history.read_column, ("valid_from", "root", "author"))

        names = self._corpus.view.scope.columns.names
        self._speakers = set(np.unique(self._authors).tolist()) - {0}
        speakers = (names[code] for code in self._speakers)
        self._speaker_terms = find_terms(" ".join(speakers))  # People address each other by name, whatever about.

        # The reader recognizes changes in words that the linear classifier doesn't know.
        changes = history.read_probabilities(Act.CHANGE, Act.CORRECTION), history.read_annotations(Act.CHANGE)
        lengths = np.maximum(history.rows["term_count"], _USUAL_TERMS) / np.float32(_USUAL_TERMS)
        self._has_number = history.rows["number"].astype(np.float32)
        self._own_signals = {
            "change": to_signal(np.maximum(*changes)),
            "length": np.log(lengths, dtype=np.float32),
            "question": history.rows["question"],
        }
        self._own_scores = _weigh(self._own_signals)

        max_similarity = max(1, self._corpus.convert_similarities(np.ones(1, np.float32)).item())
        self._max_vector_score = LATER_WEIGHTS["similarity"] * max_similarity  # A distance only lowers a score.
        self._matches: LRUCache[Sentence, _WordMatch] = LRUCache(_CACHED_MATCHES)

    def may_have_later(self, earlier: Sentence, min_share: float) -> bool:
        """Return False if the words, or the vectors of a few sentences, show that no later one has this share."""
        if len(self._times) <= _FIRST_COMPARED:
            return True

        min_share = max(min_share, SELECTION_WEIGHTS["possible change"])
        match = self._match_words(earlier)
        scores = match.scores
        if math.exp(scores.max() + self._max_vector_score) < min_share:
            return False

        rows = np.argpartition(scores, -_FIRST_COMPARED)[-_FIRST_COMPARED:]
        odds = np.exp(scores[rows] + _weigh(self._match_vectors(earlier, match, rows)))
        max_other_odds = math.exp(scores[rows[0]] + self._max_vector_score)
        # The odds of the other sentences can only make each share smaller.
        return bool(max(float(odds.max()), max_other_odds) >= min_share * (1 + odds.sum()))

    def find_later(self, earlier: Sentence) -> Iterator[LaterStatement]:
        match = self._match_words(earlier)
        later = np.flatnonzero(np.isfinite(match.scores))
        if not len(later):
            return

        scores = match.scores[later] + _weigh(self._match_vectors(earlier, match, later))
        odds = np.exp(scores, dtype=np.float64)
        # Where many sentences qualify, the subject is just a frequent one, and each has a small share.
        shares = odds / (1 + odds.sum())
        is_possible = shares >= SELECTION_WEIGHTS["possible change"]
        rows = later[is_possible]
        shares = shares[is_possible]
        best = np.lexsort((self._roots[rows], self._times[rows], shares.round(3)))[::-1][:_MAX_STATEMENTS]

        seen = set()
        for sentence, share in zip(self._history.read_sentences(rows[best]), shares[best].tolist(), strict=True):
            if sentence and sentence.is_own and sentence.annotation.is_asserted and sentence.message not in seen:
                seen.add(sentence.message)
                yield from () if is_judged(earlier, sentence) else [LaterStatement(sentence, share)]

    def select_later(self, earlier: Sentence) -> NDArray[np.bool_]:
        time, rank, root = earlier.message.order
        is_later: NDArray[np.bool_] = self._times > time
        if len(ties := np.flatnonzero((self._times == time) & (self._roots != root))):
            ranks = rank_memories(self._corpus.view, self._roots[ties])
            is_later[ties] = (ranks > rank) | ((ranks == rank) & (self._roots[ties] > root))
        return is_later

    def read_signals(self, earlier: Sentence) -> dict[str, Any]:
        """Return the signals of `LATER_WEIGHTS`, each for all sentences or as one number."""
        match = self._match_words(earlier)
        return match.signals | self._match_vectors(earlier, match) | self._own_signals

    def _match_words(self, earlier: Sentence) -> _WordMatch:
        if earlier not in self._matches:
            self._matches[earlier] = self._create_match(earlier)
        return self._matches[earlier]

    def _create_match(self, earlier: Sentence) -> _WordMatch:
        history = self._history
        rows = history.rows
        terms = list(earlier.terms - self._speaker_terms - NEGATIONS)
        matches = history.match_terms(terms)

        rarities, names = np.zeros((2, len(rows)), np.float32)
        counts = np.maximum(np.bincount(matches.terms), _RARE_WORD_SENTENCES)
        np.maximum.at(rarities, matches.rows, (_RARE_WORD_SENTENCES / counts).astype(np.float32)[matches.terms])
        are_names = np.array([term in earlier.names for term in terms], np.bool_)
        names[matches.rows[matches.is_name | are_names[matches.terms]]] = 1

        pronouns = [pronoun for pronoun, people in cues.PEOPLE.items() if earlier.has(people)]
        author = self._corpus.view.scope.columns.codes.get(earlier.message.author, 0)
        has_others = bool(earlier.message.author and self._speakers - {author})
        signals = {
            "bias": 1,
            "earlier statement": to_signal(earlier.labels.find_max((*LASTING, *TASKS, Act.INSTRUCTION))),
            "earlier length": math.log(max(len(terms), _USUAL_TERMS) / _USUAL_TERMS),
            "pronoun": np.isin(rows["pronoun"], pronouns) if pronouns else 0,
            "numbers": self._has_number if earlier.has_number else 0,
            "other speaker": (self._authors != author) & (self._authors > 0) if has_others else 0,
            "rare word": rarities,
            "name": names,
            "subject": to_signal(history.match_subjects(earlier.labels)),
        }
        scores = np.where(self.select_later(earlier), _weigh(signals) + self._own_scores, -np.inf)
        return _WordMatch(signals, scores, matches.rows, len(terms))

    def _match_vectors(self, earlier: Sentence, match: _WordMatch, rows: Rows = ALL_ROWS) -> dict[str, _Values]:
        """Return the signals that come from vectors, for these rows. Words stand in for a missing vector."""
        vectors = self._history.vectors
        vector = self._corpus.read_vector(earlier)
        has_vectors = vectors.has_vector[rows] & vector.any()
        similarities = self._corpus.convert_similarities(vectors.multiply(vector, rows))
        relations = similarities / _RELATED

        if not has_vectors.all():
            common = np.bincount(match.term_rows, minlength=len(self._times))[rows]
            overlaps = common / np.sqrt(np.maximum(match.term_count * self._history.rows["term_count"][rows], 1))
            similarities = np.where(has_vectors, similarities, overlaps)
            relations = np.where(has_vectors, relations, np.maximum(common, match.signals["subject"][rows]))
        return {"similarity": similarities, "distance": np.maximum(1 - relations, 0)}
