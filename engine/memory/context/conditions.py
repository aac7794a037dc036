"""Tell which sentences about health no prompt may lack, and which are soon out of date.

`./run train conditions` fits the weights in the folder beside this file.
"""

from functools import cache
from pathlib import Path
from typing import NamedTuple
from weakref import WeakKeyDictionary

import numpy as np

from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Sentence, read_sentence_vectors
from engine.text.labels.classifier import Classifier, Weights
from engine.text.languages.detection import find_language

WEIGHTS_FOLDER = Path(__file__).with_name("condition_weights")
MAY_BE_VITAL, SURELY_VITAL, SURELY_PASSING = 0.3, 0.9, 0.8


class Condition(NamedTuple):
    """The probabilities that a sentence tells of an allergy or a medicine, and of an ailment that is over in weeks."""

    vital: float = 0
    passing: float = 0


VITAL = Condition(vital=1)
_conditions: WeakKeyDictionary[Sentence, Condition] = WeakKeyDictionary()


def classify_condition(corpus: Corpus, sentence: Sentence) -> Condition:
    """Classify a sentence about health. One that the weights can't read counts as vital."""
    if known := _conditions.get(sentence):
        return known
    reader, message, embedder = corpus.messages, sentence.message, corpus.view.embedder
    classifiers = _load_classifiers(reader.model) if reader.classifier else []
    if not (classifiers and embedder) or find_language(sentence.text):
        return VITAL
    dense_ids, starts = np.array([[message.item.dense], [message.offset + sentence.start]])
    (vector,) = read_sentence_vectors(corpus.view, reader.model, embedder.width, dense_ids, starts)
    if vector.any():
        _conditions[sentence] = Condition(*(each.predict(sentence.text, vector).item() for each in classifiers))
    return _conditions.get(sentence, VITAL)


@cache
def _load_classifiers(model: str) -> list[Classifier]:
    paths = {label: WEIGHTS_FOLDER / f"{label}-{model}.npz" for label in Condition._fields}
    return [Classifier(Weights.read(path), [label]) for label, path in paths.items() if path.exists()]
