"""Fit the weights that tell which verbs end a relation to their object, and which messages are bare retractions.

    ./run train endings [--write]

It uses `training/ending_verbs.txt` and `training/retractions.txt`, and prints the result of a cross-validation.
"""

import argparse
from collections.abc import Sequence
from dataclasses import asdict

import numpy as np

from engine.text.endings import MIN_ENDING, MIN_RETRACTION, RELATIONS, RETRACTION, WEIGHTS_FOLDER
from engine.text.labels.classifier import Classifier, Weights
from training.classifier import fit_weights
from training.ending_examples import read_retractions, read_verbs
from training.labelled_sentences import LabelledSentence
from training.vectors import embed_with_cache

_FOLDS = 10
_REPETITIONS = 8
"""A phrase stands for many sentences. Once, it would be too rare for its words to get weights."""


def fit(examples: Sequence[LabelledSentence], labels: Sequence[str]) -> Weights:
    """Fit on words alone: MiniLM's vectors recognize hardly any verb that the examples lack."""
    repeated = [example for example in examples for _ in range(1 if example.conversation else _REPETITIONS)]
    return fit_weights(repeated, embed_with_cache(None, repeated), labels)


def validate(examples: Sequence[LabelledSentence], labels: Sequence[str], minimum: float) -> str:
    folds = np.arange(len(examples)) % _FOLDS
    truth = np.array([[label in example.labels for label in labels] for example in examples])
    is_found = np.zeros_like(truth)
    for fold in range(_FOLDS):
        fitted = [examples[row] for row in np.flatnonzero(folds != fold).tolist()]
        classifier = Classifier(fit(fitted, labels), labels)
        for row in np.flatnonzero(folds == fold).tolist():
            is_found[row] = classifier.predict(examples[row].text) >= minimum

    is_positive = truth.any(axis=1)
    right = (is_found & truth).any(axis=1).sum()
    wrong = is_found[~is_positive].any(axis=1).sum()
    return f"{right} of {is_positive.sum()} found, and {wrong} of {(~is_positive).sum()} others taken for one"


def main() -> None:
    parser = argparse.ArgumentParser("./run train endings", description=__doc__.splitlines()[0])
    parser.add_argument("--write", action="store_true", help="replace the weights in the source")
    options = parser.parse_args()

    for name, examples, labels, minimum in (
        ("verbs", read_verbs(), RELATIONS, MIN_ENDING),
        (RETRACTION, read_retractions(), (RETRACTION,), MIN_RETRACTION),
    ):
        print(f"{name}: {validate(examples, labels, minimum)}")
        if options.write:
            np.savez_compressed(WEIGHTS_FOLDER / f"{name}.npz", **asdict(fit(examples, labels)))


if __name__ == "__main__":
    main()
