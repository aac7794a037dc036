"""The words of a sentence that name a chore, a time or a figure. `training/corpus/work/README.md` defines the kinds."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum, auto
from itertools import groupby, pairwise

import numpy as np
from numpy.typing import NDArray

from engine.text.passages import Span


class SpanKind(StrEnum):
    ADD, FINISH, MOVE, CANCEL = auto(), auto(), auto(), auto()
    PAID, RECEIVED, REFUND, MEASURED, TARGET = auto(), auto(), auto(), auto(), auto()
    TIME, PURPOSE, FORGET = auto(), auto(), auto()


CHORES = SpanKind.ADD, SpanKind.FINISH, SpanKind.MOVE, SpanKind.CANCEL
FIGURES = SpanKind.PAID, SpanKind.RECEIVED, SpanKind.REFUND, SpanKind.MEASURED, SpanKind.TARGET
WORD_CLASSES = (*SpanKind, None)
"""What a word can be a part of, in the order of the model's outputs."""
_FAMILIES = CHORES, FIGURES, (SpanKind.TIME,), (SpanKind.PURPOSE,), (SpanKind.FORGET,), (None,)
_CHORE, _NOTHING, _MIN_NEIGHBOUR = 0, len(_FAMILIES) - 1, 0.2
_MEMBERSHIP = np.array([[each in family for family in _FAMILIES] for each in WORD_CLASSES], np.float32)


@dataclass(frozen=True, slots=True)
class MarkedSpan:
    """Characters of a sentence, counted from its start, with the probability of their kind."""

    kind: SpanKind
    start: int
    end: int
    probability: float = 1


def decode_spans(words: Sequence[Span], probabilities: NDArray[np.float32]) -> Iterator[MarkedSpan]:
    """Yield the spans for the probabilities of some words, which have the shape (words, `WORD_CLASSES`).

    Where a chore or a figure begins and ends is decided first, and then what becomes of it as a whole. Otherwise a
    doubt between "done" and "given up" would cut it in two. A chore also takes in the doubtful words next to it:
    a title with a word too many can be read, and one that breaks off can't."""
    shares = probabilities @ _MEMBERSHIP
    families = shares.argmax(axis=1).tolist()
    certain = [*families]
    for order in (range(len(words)), range(len(words))[::-1]):
        for before, number in pairwise(order):
            if families[before] == _CHORE and families[number] == _NOTHING and shares[number, _CHORE] >= _MIN_NEIGHBOUR:
                families[number] = _CHORE
    for family, group in groupby(range(len(words)), key=families.__getitem__):
        numbers = list(group)
        means = (
            probabilities[[each for each in numbers if certain[each] == family]].mean(axis=0) * _MEMBERSHIP[:, family]
        )
        if kind := WORD_CLASSES[int(means.argmax())]:
            yield MarkedSpan(kind, words[numbers[0]][0], words[numbers[-1]][1], round(float(means.max()), 2))
