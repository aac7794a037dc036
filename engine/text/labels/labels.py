"""The labels of a sentence, each with its probability. `training/corpus/README.md` defines them."""

from collections.abc import Iterable, Mapping
from enum import StrEnum, auto
from typing import Any, cast

import numpy as np
from numpy.typing import NDArray

MIN_PROBABILITY = 0.3
"""From here on, a sentence has a label. The mean F1 is highest at about this value."""
MIN_SMALL_TALK = 0.8
"""The probability from which a sentence counts as small talk. It is high, since no context has such a one."""
_NO_SIGNAL = 0.2


class Act(StrEnum):
    """What a sentence does."""

    HEALTH = auto()
    INSTRUCTION = auto()
    ABOUT = auto()
    TASTE = auto()
    DECISION = auto()
    CHANGE = auto()
    GOAL = auto()
    TO_DO = "todo"
    APPOINTMENT = auto()
    DONE = auto()
    AMOUNT = auto()
    EVENT = auto()
    FORGET = auto()
    SMALLTALK = auto()
    CORRECTION = auto()
    ANNOUNCEMENT = auto()


class Subject(StrEnum):
    """What a sentence is about. Of a request: the parts of the user's life on which its answer depends."""

    @staticmethod
    def _generate_next_value_(name: str, start: int, count: int, last_values: list[str]) -> str:
        return f"@{name.lower()}"

    HOME, HOUSEHOLD, WORK, STUDY, MONEY, PAPERWORK = auto(), auto(), auto(), auto(), auto(), auto()
    FOOD, DRINK, HEALTH, SLEEP, EXERCISE, CLOTHES = auto(), auto(), auto(), auto(), auto(), auto()
    PARTNER, CHILDREN, RELATIVES, FRIENDS, PETS, NAME = auto(), auto(), auto(), auto(), auto(), auto()
    TRANSPORT, TRAVEL, MUSIC, SCREEN, READING, GAMES = auto(), auto(), auto(), auto(), auto(), auto()
    HOBBIES, DEVICES, ANSWERS, CODE, INFRASTRUCTURE = auto(), auto(), auto(), auto(), auto()


class Ask(StrEnum):
    """What a request asks for."""

    ADVICE = "?advice"
    DRAFT = "?draft"
    FACT = "?fact"
    AMOUNT = "?amount"
    LIST = "?list"
    TASKS = "?tasks"
    PROFILE = "?profile"
    REPLY = "?reply"
    GENERAL = "?general"


class Style(StrEnum):
    """How an instruction wants to be answered."""

    SHORT, LONG = "!short", "!long"
    FORMAL, CASUAL = "!formal", "!casual"
    LISTS, PROSE = "!lists", "!prose"
    EMOJI, PLAIN = "!emoji", "!plain"
    METRIC, IMPERIAL = "!metric", "!imperial"
    LANGUAGE = "!language"
    ADDRESS = "!address"


LASTING = Act.HEALTH, Act.ABOUT, Act.TASTE, Act.CHANGE, Act.GOAL, Act.DECISION
"""What stays true of a person for a while."""
TASKS = Act.TO_DO, Act.APPOINTMENT, Act.DONE
PINNABLE_LABELS = Act.HEALTH, Act.INSTRUCTION, Act.ABOUT, Act.TASTE, Act.DECISION, Act.GOAL, *Subject
"""The kinds and subjects of what a profile says."""
CONTENT_LABELS = *PINNABLE_LABELS, Act.CHANGE, *TASKS, Act.AMOUNT, Act.EVENT
"""The labels that a tenant can ignore or withhold. The others steer a conversation, and tell nothing to keep."""

Label = Act | Subject | Ask | Style
LABELS: tuple[Label, ...] = (*Act, *Subject, *Ask, *Style)
"""In the order of the classifier's outputs."""
COLUMNS: Mapping[Label, int] = {label: column for column, label in enumerate(LABELS)}
SUBJECT_COLUMNS = slice(len(Act), len(Act) + len(Subject))

type Probabilities = NDArray[np.float32]


def to_signal[P: float | NDArray[np.floating]](probability: P) -> P:
    """Return what a probability counts in a score, from 0 to 1. One of 0.2 already sets a sentence apart from most, so
    it counts by its root; the least ones, which any sentence has, don't count."""
    signal: Any = (probability**0.5 - _NO_SIGNAL) / (1 - _NO_SIGNAL)
    return cast(P, signal * (signal > 0))


class Labels:
    """The probabilities of all `LABELS` for one sentence.

    >>> labels = Labels(np.array([0.75 if label is Act.HEALTH else 0.0 for label in LABELS]))
    >>> Act.HEALTH in labels, labels[Act.HEALTH], labels.select(Subject)
    (True, 0.75, {})
    """

    __slots__ = ("probabilities",)

    def __init__(self, probabilities: Probabilities) -> None:
        self.probabilities = probabilities

    def __getitem__(self, label: Label) -> float:
        return self.probabilities.item(COLUMNS[label])

    def __contains__(self, label: Label) -> bool:
        return self[label] >= MIN_PROBABILITY

    def find_max(self, labels: Iterable[Label]) -> float:
        """Return the probability of the likeliest of these labels."""
        return max(map(self.__getitem__, labels))

    @property
    def subjects(self) -> Probabilities:
        """The probabilities of the subjects, in their order."""
        return self.probabilities[SUBJECT_COLUMNS]

    def match_subjects(self, other: Labels) -> float:
        """Return the probability that both sentences have a subject in common, roughly."""
        return min(float(self.subjects @ other.subjects), 1)

    def shares_subject(self, other: Labels) -> bool:
        return self.match_subjects(other) >= MIN_PROBABILITY**2

    def select[L: Label](self, labels: Iterable[L]) -> dict[L, float]:
        """Return those of these labels that the sentence has, with their probabilities, the likeliest first."""
        return {each: self[each] for each in sorted(filter(self.__contains__, labels), key=lambda each: -self[each])}
