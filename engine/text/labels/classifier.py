"""The classifier of sentences: a logistic regression for each label, on a sentence's words and its stored vector.

The weights are in the files beside this one: one for each local embedder, and one for words alone. Format 1 is NumPy's
`npz` with the arrays of `Weights`. No stored format depends on them, so a release may replace them.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from engine.text.labels.features import find_features, weigh_features
from engine.text.labels.labels import COLUMNS, LABELS, Label, Labels, Probabilities

WEIGHTS_FOLDER = Path(__file__).parent / "weights"
WORDS_ALONE = "words"
"""The name of the weights that need no vector."""
_MAX_LOGIT = 30

Vector = NDArray[np.float32]


@dataclass(frozen=True, slots=True)
class Weights:
    """The weight of a feature for a label is its entry in `words` (features, labels) times the label's `scales`.
    `vectors` has the shape (width, labels). `features` and `labels` are names in UTF-8, each on a line. `corpus` is the
    SHA-256 of what they were fitted on."""

    features: NDArray[np.uint8]
    labels: NDArray[np.uint8]
    corpus: NDArray[np.uint8]
    words: NDArray[np.int8]
    scales: Vector
    vectors: Vector
    biases: Vector

    @classmethod
    def read(cls, path: Path) -> Weights:
        with np.load(path) as arrays:
            return cls(**arrays)


class Classifier:
    """Safe for any thread."""

    def __init__(self, weights: Weights, labels: Sequence[str] = LABELS) -> None:
        assert weights.labels.tobytes().decode().split() == list(labels), "the weights were fitted for other labels"
        self._weights = weights
        self._features = weights.features.tobytes().decode().split("\n")
        self._rows = {feature: row for row, feature in enumerate(self._features)}

    def classify(self, text: str, vector: Vector | None = None) -> Labels:
        """Return the labels of a sentence. Weights for an embedder need its unit vector of the sentence."""
        return Labels(self.predict(text, vector))

    def predict(self, text: str, vector: Vector | None = None) -> Probabilities:
        """Return the probabilities in the order of the labels for which the weights were fitted."""
        weights, features = self._weights, find_features(text)
        rows = [row for row in map(self._rows.get, features) if row is not None]
        logits = weights.words[rows].sum(axis=0, dtype=np.float32) * weights.scales * weigh_features(len(features))
        logits += weights.biases if vector is None else weights.biases + vector @ weights.vectors
        probabilities: Probabilities = 1 / (1 + np.exp(np.minimum(-logits, _MAX_LOGIT)))
        return probabilities

    def find_direction(self, label: Label) -> Vector:
        """Return the vector to which those of the sentences with a label are nearest."""
        return self._weights.vectors[:, COLUMNS[label]]

    def has_word(self, word: str) -> bool:
        """Return whether a word in lower case has weights."""
        return word in self._rows

    def weigh_word(self, word: str, label: Label) -> float:
        """Return how much a word in lower case speaks for a label, from -1 to 1."""
        row, column = self._rows.get(word), self._weights.words[:, COLUMNS[label]]
        return 0 if row is None else int(column[row]) / int(np.abs(column).max())

    def find_words(self, label: Label, count: int) -> list[str]:
        """Return the single words that speak most for a label."""
        best = (self._features[row] for row in np.argsort(self._weights.words[:, COLUMNS[label]], kind="stable")[::-1])
        return [word for word, _ in zip(filter(str.isalpha, best), range(count), strict=False)]


def find_classifier(model: str) -> Classifier | None:
    """Return the classifier for the vectors of an embedding model; None if there is none."""
    return load_classifier(model) if model != WORDS_ALONE and model in _list_weights() else None


def load_word_classifier() -> Classifier:
    """Return the classifier for sentences without a vector."""
    return load_classifier(WORDS_ALONE)


def is_known_word(word: str) -> bool:
    """Return whether a word in lower case is frequent in the corpus. Without the parser, that is the dictionary."""
    return load_word_classifier().has_word(word)


@cache
def _list_weights() -> frozenset[str]:
    return frozenset(path.stem for path in WEIGHTS_FOLDER.glob("*.npz"))


@cache
def load_classifier(name: str, labels: tuple[str, ...] = LABELS) -> Classifier:
    """Return the classifier with the weights of this name, which were fitted for these labels."""
    return Classifier(Weights.read(WEIGHTS_FOLDER / f"{name}.npz"), labels)
