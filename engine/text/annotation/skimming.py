"""Decide which windows in the middle of a long message the reader can pass over.

People say what concerns themselves at the start and at the end of a message. Between them is usually a paste, or the
details of some work. So that is read only while the person goes on about their life, or if its words suggest that.
"""

from collections.abc import Iterator, Sequence

from engine.text.annotation.annotation import Attribution, SentenceAnnotation
from engine.text.annotation.estimate import estimate_lasting
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import LASTING, MIN_PROBABILITY, TASKS, Act
from engine.text.passages import Span

_MIN_PROBABILITIES = dict.fromkeys((*LASTING, *TASKS, Act.AMOUNT), MIN_PROBABILITY) | {
    Act.ABOUT: 0.3,
    Act.HEALTH: 0.1,
    Act.FORGET: 0.05,
}
"""The labels by words from which a sentence is read. They are lowest where a miss does most harm."""
_MIN_LASTING = 0.4


def can_skip(text: str, spans: Sequence[Span], previous: SentenceAnnotation) -> bool:
    """Return whether these sentences of a text need no reading. `previous` is the one before them."""
    if previous.is_personal or previous.source is Attribution.FICTION:
        return False
    return not any(_may_tell(text[start:end]) for start, end in spans)


def annotate_skipped(spans: Sequence[Span], previous: SentenceAnnotation) -> Iterator[SentenceAnnotation]:
    """Yield annotations without labels, except that a paste goes on."""
    probability = previous[Attribution.MATERIAL] + previous[Attribution.FICTION]
    labels = {} if previous.is_asserted else {Attribution.MATERIAL.value: min(probability, 1)}
    return (SentenceAnnotation(start, end, labels, ()) for start, end in spans)


def _may_tell(sentence: str) -> bool:
    labels = load_word_classifier().classify(sentence)
    has_label = any(labels[act] >= minimum for act, minimum in _MIN_PROBABILITIES.items())
    return has_label or estimate_lasting(sentence) >= _MIN_LASTING
