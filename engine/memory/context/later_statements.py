"""Find what the same owner later said about the same thing.

Whether it ends the earlier statement is left to the model that reads both with their dates: neither rules nor small
entailment models can tell.
"""

import math
import re
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.vectors.nearest import UnitVectors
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

    def prepare(self, statements: Sequence[Sentence]) -> None:
        """Compare the vectors of several statements at once, which takes little longer than for one."""
        new = [each for each in statements if each not in self._found]
        for owner in {each.message.item.owner for each in new}:
            self._find_comparison(owner).prepare([each for each in new if each.message.item.owner == owner])

    def find(self, earlier: Sentence) -> list[LaterStatement]:
        """Return the later statements, the likeliest first, and at most one of each message."""
        if earlier not in self._found:
            self._found[earlier] = list(self._find_comparison(earlier.message.item.owner).find_later(earlier))
        return self._found[earlier]

    def _find_comparison(self, owner: str) -> Comparison:
        if owner not in self._comparisons:
            self._comparisons[owner] = Comparison(self._histories.read(owner))
        return self._comparisons[owner]

    def find_likely(self, earlier: Sentence, is_dated: bool) -> Iterator[Sentence]:
        """Yield those without which a statement is never shown: the most certain one and the newest, and then theirs,
        since a decision may change twice. `is_dated`: the request names a time."""
        for _ in range(_MAX_CHANGES):
            likely = [each.sentence for each in self.find(earlier) if each.is_likely]
            if is_dated and Act.EVENT in earlier.labels:  # Today's meal changes no other.
                likely = [each for each in likely if each.labels.select((Act.CHANGE, Act.CORRECTION))]
            if not (others := [each for each in likely if not says_the_same(each, earlier)]):
                return
            # The newest may repeat the first: "I live in Porto", after Braga.
            changes = [it for it in likely if it not in others or Act.CHANGE in it.labels or it.has(cues.NUMBER)]
            earlier = max([others[0], *changes], key=lambda each: each.message.order)
            yield from dict.fromkeys((others[0], earlier))

    def find_reversal(self, earlier: Sentence) -> list[Sentence]:
        """Return the likeliest one that may end what every prompt has. Without vectors, even a true one has a small
        share."""
        has_vectors = self._histories.read(earlier.message.item.owner).corpus.query.vector is not None
        minimum = SELECTION_WEIGHTS["reversal"] if has_vectors else 0
        return [each for each, share in self.find(earlier) if share >= minimum and _may_reverse(each, earlier)][:1]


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


class Comparison:
    """Compares statements with all sentences of a history."""

    def __init__(self, history: History) -> None:
        self._history, self._corpus = history, history.corpus
        self._times, self._roots, self._authors = map(history.read_column, ("valid_from", "root", "author"))
        names = self._corpus.view.scope.columns.names
        speakers = (names[code] for code in np.unique(self._authors).tolist() if code)
        self._speaker_terms = find_terms(" ".join(speakers))  # People address each other by name, whatever about.
        self._has_vector = history.vectors.any(axis=1)
        # The reader recognizes changes in words that the linear classifier doesn't know.
        changes = history.read_probabilities(Act.CHANGE, Act.CORRECTION), history.read_annotations(Act.CHANGE)
        self._own_signals = {
            "change": to_signal(np.maximum(*changes)),
            "length": np.log(np.maximum(history.rows["term_count"], _USUAL_TERMS) / _USUAL_TERMS),
            "question": history.rows["question"],
        }
        self._cosines: dict[Sentence, UnitVectors] = {}

    def prepare(self, statements: Sequence[Sentence]) -> None:
        if new := [each for each in statements if each not in self._cosines]:
            vectors = np.array([self._corpus.read_vector(each) for each in new])
            self._cosines.update(zip(new, vectors @ self._history.vectors.T, strict=True))

    def find_later(self, earlier: Sentence) -> Iterator[LaterStatement]:
        scores = sum(LATER_WEIGHTS[name] * values for name, values in self.read_signals(earlier).items())
        odds = np.exp(scores) * self.select_later(earlier)
        # Where many sentences qualify, the subject is just a frequent one, and each has a small share.
        shares = odds / (1 + odds.sum())
        rows = np.flatnonzero(shares >= SELECTION_WEIGHTS["possible change"])
        rows = rows[np.lexsort((self._roots[rows], self._times[rows], shares[rows].round(3)))[::-1]][:_MAX_STATEMENTS]
        seen = set()
        for sentence, share in zip(self._history.read_sentences(rows), shares[rows].tolist(), strict=True):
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
        corpus, history, rows = self._corpus, self._history, self._history.rows
        common, rarities, names = np.zeros((3, len(rows)), np.float32)
        terms = list(earlier.terms - self._speaker_terms - NEGATIONS)
        for term, matches, is_name in history.find_terms(terms):
            common[matches] += 1
            rarities[matches] = np.maximum(rarities[matches], min(1, _RARE_WORD_SENTENCES / len(matches)))
            names[matches if term in earlier.names else matches[is_name]] = 1
        vector = corpus.read_vector(earlier)
        overlaps = common / np.sqrt(np.maximum(len(terms) * rows["term_count"], 1))
        self.prepare([earlier])
        similarities = corpus.convert_similarities(self._cosines.pop(earlier))
        subjects = to_signal(history.match_subjects(earlier.labels))
        has_vectors = self._has_vector & vector.any()
        pronouns = [pronoun for pronoun, people in cues.PEOPLE.items() if earlier.has(people)]
        authors = self._authors != corpus.view.scope.columns.codes.get(earlier.message.author, 0)
        return {
            "bias": 1,
            "similarity": np.where(has_vectors, similarities, overlaps),
            "distance": np.maximum(1 - np.where(has_vectors, similarities / _RELATED, np.maximum(common, subjects)), 0),
            "rare word": rarities,
            "name": names,
            "pronoun": np.isin(rows["pronoun"], pronouns) if pronouns else 0,
            "subject": subjects,
            "numbers": rows["number"] & earlier.has(cues.NUMBER),
            "other speaker": authors & (self._authors > 0) & bool(earlier.message.author),
            "earlier statement": to_signal(earlier.labels.find_max((*LASTING, *TASKS, Act.INSTRUCTION))),
            "earlier length": math.log(max(len(terms), _USUAL_TERMS) / _USUAL_TERMS),
            **self._own_signals,
        }
