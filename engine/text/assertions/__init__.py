"""Decide whether a sentence is sure enough to become a pin, a line of a profile, a task, an amount or a forget request.

The reader and the linear classifier were trained on chats. In years of long messages about work, their rare errors
outnumber the true cases. So a third classifier has to agree. It was trained on such messages, and sees the words of
a sentence beside what the other two make of it.

`./run train assertions` fits the weights in the folder beside this file.
"""

from functools import cache
from pathlib import Path

import numpy as np

from engine.text.annotated_text import AnnotatedSentence, AnnotatedText
from engine.text.annotation import LIKELY, SentenceAnnotation
from engine.text.annotation.reader import OUTPUTS
from engine.text.labels.classifier import Classifier, Vector, Weights
from engine.text.labels.labels import Act

WEIGHTS_FOLDER = Path(__file__).with_name("weights")
MIN_CERTAINTIES = {
    Act.HEALTH: 0.4,
    Act.INSTRUCTION: 0.65,
    Act.ABOUT: 0.7,
    Act.TASTE: 0.7,
    Act.GOAL: 0.5,
    Act.DECISION: 0.85,
    Act.TO_DO: 0.7,
    Act.AMOUNT: 0.5,
    Act.FORGET: 0.4,
}
"""The acts that can be asserted. `TO_DO` stands for appointments too. A missed allergy, rule or forget request costs
more than a missing line of a profile."""
_MAX_PLAIN_CHARACTERS = 120
_MAX_REFUTED = 0.1
_SIGNAL_SCALE = 0.5
"""The weight of the other classifiers beside the words. With more, this one would only repeat them."""


def is_sure(sentence: AnnotatedSentence, act: Act, annotation: SentenceAnnotation | None = None) -> bool:
    """Return False if what the reader has found in a longer message is too likely wrong. An `annotation` takes the
    place of the sentence's own."""
    return is_plain_message(sentence.message) or measure_certainty(sentence, act, annotation) >= MIN_CERTAINTIES[act]


def is_refuted(sentence: AnnotatedSentence, act: Act) -> bool:
    """Return whether neither the reader nor this classifier finds an act in a sentence, however short its message."""
    return sentence.annotation[act] < LIKELY and measure_certainty(sentence, act) < _MAX_REFUTED


def is_plain_message(message: AnnotatedText) -> bool:
    """Return whether a message is as short as those on which the reader was mostly trained."""
    return len(message.text) <= _MAX_PLAIN_CHARACTERS


def measure_certainty(sentence: AnnotatedSentence, act: Act, annotation: SentenceAnnotation | None = None) -> float:
    """Return the probability that a sentence has an act, and is clear alone; 1 if the reader hasn't read it."""
    annotation = annotation or sentence.annotation
    if annotation.spans is None or annotation.is_from_model:
        return 1
    return _load_classifier(act).predict(sentence.text, read_signals(sentence, annotation)).item()


def read_signals(sentence: AnnotatedSentence, annotation: SentenceAnnotation) -> Vector:
    """Return the roots of the probabilities that the reader and the linear classifier give to each label."""
    read = np.array([annotation[label] for label in OUTPUTS], np.float32)
    return np.sqrt(np.concatenate([read, sentence.labels.probabilities])) * np.float32(_SIGNAL_SCALE)


@cache
def _load_classifier(act: Act) -> Classifier:
    return Classifier(Weights.read(WEIGHTS_FOLDER / f"{act}.npz"), [act])
