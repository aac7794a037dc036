"""Fit the weights that tell allergies and medicines, and passing ailments, from other sentences about health.

    ./run train conditions [--write]

It uses the sentences of `training/conditions.txt`, and prints the result of a cross-validation.
"""

import argparse
from dataclasses import asdict

import numpy as np

from engine.memory.context.conditions import MAY_BE_VITAL, SURELY_PASSING, WEIGHTS_FOLDER
from engine.text.labels.classifier import Classifier
from training.classifier import fit_weights
from training.condition_examples import read_examples
from training.vectors import embed_with_cache, open_embedder

_FOLDS = 5


def main() -> None:
    parser = argparse.ArgumentParser("./run train conditions", description=__doc__.splitlines()[0])
    parser.add_argument("--write", action="store_true", help="replace the weights in the source")
    options, embedder = parser.parse_args(), open_embedder("minilm")
    assert embedder
    for kind, minimum in (("vital", MAY_BE_VITAL), ("passing", SURELY_PASSING)):
        sentences = list(read_examples(kind))
        vectors, folds = embed_with_cache(embedder, sentences), np.arange(len(sentences)) % _FOLDS
        truth, is_found = np.array([kind in each.labels for each in sentences]), np.zeros(len(sentences), np.bool_)
        for fold in range(_FOLDS):
            fitted = [sentences[row] for row in np.flatnonzero(folds != fold)]
            classifier = Classifier(fit_weights(fitted, vectors[folds != fold], [kind]), [kind])
            for row in np.flatnonzero(folds == fold):
                is_found[row] = classifier.predict(sentences[row].text, vectors[row])[0] >= minimum
        print(f"{kind}: {(is_found & truth).sum()} of {truth.sum()} found")
        print(f"{kind}: {(is_found & ~truth).sum()} of {(~truth).sum()} others taken for it")
        if options.write:
            weights = fit_weights(sentences, vectors, [kind])
            np.savez_compressed(WEIGHTS_FOLDER / f"{kind}-{embedder.model}.npz", **asdict(weights))


if __name__ == "__main__":
    main()
