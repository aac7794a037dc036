"""Fit the classifier of sentences, print its precision and recall for each label, and write its weights.

    ./run train classifier [--embedder none|minilm|multilingual] [--measure FILE] [--output DIRECTORY]

It is first fitted without a seventh of the conversations, and measured and calibrated on those. The weights that are
written are fitted on all. The same corpus gives the same weights. Vectors are cached, so only the first run is slow.
"""

import argparse
import sys
from collections import Counter
from collections.abc import Sequence
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy import sparse
from sklearn.decomposition import TruncatedSVD
from sklearn.linear_model import LogisticRegression
from sklearn.metrics import precision_recall_fscore_support

from engine.text.annotation.estimate import ESTIMATE_WEIGHTS, ESTIMATED_LABELS, FIGURE_WEIGHTS
from engine.text.annotation.spans import FIGURES
from engine.text.labels.classifier import WEIGHTS_FOLDER, WORDS_ALONE, Classifier, Vector, Weights
from engine.text.labels.features import find_features, weigh_features
from engine.text.labels.labels import LABELS, MIN_PROBABILITY, Act, Ask, Style, Subject
from training.labelled_sentences import (
    LabelledSentence,
    digest_sentences,
    read_corpus,
    read_estimated_sentences,
    read_figure_sentences,
    read_sentences,
)
from training.vectors import EMBEDDERS, embed_with_cache, open_embedder

SEED = 1
_MIN_OCCURRENCES = 3
_DIMENSIONS, _VECTOR_SCALE = 128, 1.2
"""The main directions of the vectors, which serve as well as all, and their weight beside the words."""
_INVERSE_REGULARIZATION, _POSITIVE_WEIGHT = 4, 3
_STEPS = 31
"""Steps from 0 to the largest weight of a label. Most weights are then 0, and the file is small."""
_MIN_POSITIVES = 5
"""Sentences with a label below which it isn't reported."""

Truth = NDArray[np.bool_]


def fit_weights(sentences: Sequence[LabelledSentence], vectors: Vector, labels: Sequence[str] = LABELS) -> Weights:
    """Return the weights for these sentences and their vectors, whose width is 0 without an embedder."""
    features = [find_features(each.text) for each in sentences]
    counts = Counter(feature for each in features for feature in each)
    names = sorted(feature for feature, count in counts.items() if count >= _MIN_OCCURRENCES)
    words, directions = _create_matrix(features, names), np.empty((0, 0), np.float32)
    if vectors.shape[1]:
        directions = TruncatedSVD(_DIMENSIONS, random_state=SEED).fit(vectors).components_.T * _VECTOR_SCALE
    inputs, has_word = sparse.hstack([words, vectors @ directions], "csr", np.float64), (words > 0).astype(np.float64)

    def fit_label(truth: Truth) -> Any:
        emphasis = np.concatenate([_emphasize(has_word, truth), np.ones(directions.shape[1])])
        model = LogisticRegression(
            C=_INVERSE_REGULARIZATION, class_weight={False: 1, True: _POSITIVE_WEIGHT}, intercept_scaling=3,
            solver="liblinear", dual=True, tol=0.5, max_iter=1_000, random_state=SEED,
        ).fit(inputs @ sparse.diags(emphasis), truth)  # fmt: skip
        return np.append(model.coef_[0] * emphasis, model.intercept_)

    fitted = np.array([fit_label(truth) for truth in _read_truth(sentences, labels).T], np.float32).T
    scales = np.abs(fitted[: len(names)]).max(axis=0) / _STEPS
    return Weights(
        features=np.frombuffer("\n".join(names).encode(), np.uint8),
        labels=np.frombuffer("\n".join(labels).encode(), np.uint8),
        corpus=np.frombuffer(digest_sentences(sentences), np.uint8),
        words=np.ascontiguousarray(np.round(fitted[: len(names)] / scales), np.int8),
        scales=scales,
        vectors=directions @ fitted[len(names) : -1],
        biases=fitted[-1],
    )


def _create_matrix(features: Sequence[set[str]], names: Sequence[str]) -> Any:
    columns = {name: column for column, name in enumerate(names)}
    entries = [
        (row, columns[name], weigh_features(len(each)))
        for row, each in enumerate(features)
        for name in each & columns.keys()
    ]
    rows, found_columns, values = zip(*entries, strict=True)
    return sparse.csr_matrix((values, (rows, found_columns)), shape=(len(features), len(names)))


def _emphasize(has_word: Any, truth: Truth) -> Any:
    """Return a factor for each feature that grows with how much more often it occurs with a label than without, or the
    reverse. So a telling word is regularized less (Wang and Manning, "Baselines and Bigrams", 2012)."""
    odds = truth.sum() / (~truth).sum()
    ratios = (has_word.T @ truth + 0.5) / (has_word.T @ ~truth * odds + 0.5)
    return 0.5 + 0.5 * np.abs(np.log(ratios))


def _read_truth(sentences: Sequence[LabelledSentence], labels: Sequence[str] = LABELS) -> Truth:
    return np.array([[label in each.labels for label in labels] for each in sentences])


def _classify(weights: Weights, sentences: Sequence[LabelledSentence], vectors: Vector) -> Vector:
    classifier = Classifier(weights)
    rows = zip(sentences, vectors, strict=True)
    return np.array([classifier.classify(each.text, vector).probabilities for each, vector in rows])


def calibrate(weights: Weights, probabilities: Vector, truth: Truth) -> Weights:
    """Return the weights under which these probabilities would be the true shares (Platt's scaling)."""
    clipped = np.clip(probabilities.astype(np.float64), 1e-6, 1 - 1e-6).reshape(-1, 1)
    model = LogisticRegression().fit(np.log(clipped / (1 - clipped)), truth.ravel())
    slope, offset = np.float32(model.coef_[0, 0]), np.float32(model.intercept_[0])
    return replace(
        weights, scales=weights.scales * slope, vectors=weights.vectors * slope, biases=weights.biases * slope + offset
    )


def format_report(title: str, weights: Weights, sentences: Sequence[LabelledSentence], vectors: Vector) -> str:
    is_found = _classify(weights, sentences, vectors) >= MIN_PROBABILITY
    columns = precision_recall_fscore_support(_read_truth(sentences), is_found, zero_division=0)
    scores = dict(zip(LABELS, zip(*columns, strict=True), strict=True))
    lines = [f"{title}, {len(sentences):,} sentences", f"{'':16} precision recall    F1 sentences"]
    for group in (Act, Subject, Ask, Style):
        rows = {label: scores[label] for label in group if scores[label][3] >= _MIN_POSITIVES}
        lines += [f"{label:16} {p:9.2f} {r:6.2f} {f1:5.2f} {count:9}" for label, (p, r, f1, count) in rows.items()]
        lines += [f"{'mean':33} {np.mean([row[2] for row in rows.values()]):5.2f}\n"] if rows else []
    return "\n".join(lines)


def train(embedder_name: str, corpus: Sequence[LabelledSentence], output: Path) -> str:
    """Write the weights for an embedder, and return the report."""
    embedder = open_embedder(embedder_name)
    name, vectors = embedder.model if embedder else WORDS_ALONE, embed_with_cache(embedder, corpus)
    is_held_out = np.array([each.is_held_out for each in corpus])
    held_out = [each for each in corpus if each.is_held_out]
    weights = fit_weights([each for each in corpus if not each.is_held_out], vectors[~is_held_out])
    results = _classify(weights, held_out, vectors[is_held_out]), _read_truth(held_out)
    np.savez_compressed(output / f"{name}.npz", **asdict(calibrate(fit_weights(corpus, vectors), *results)))
    return format_report(f"{name}, held out", calibrate(weights, *results), held_out, vectors[is_held_out])


def train_estimates(name: str, labels: Sequence[str], sentences: Sequence[LabelledSentence], output: Path) -> str:
    """Write weights that stand in for the reader or are mixed with it, and return the report."""
    fitted, held_out = ([each for each in sentences if each.is_held_out == wanted] for wanted in (False, True))
    classifier = Classifier(fit_weights(fitted, np.empty((len(fitted), 0), np.float32), labels), labels)
    probabilities, truth = np.array([classifier.predict(it.text) for it in held_out]), _read_truth(held_out, labels)
    weights = fit_weights(sentences, np.empty((len(sentences), 0), np.float32), labels)
    np.savez_compressed(output / f"{name}.npz", **asdict(weights))
    rows = zip(labels, *precision_recall_fscore_support(truth, probabilities >= 0.5), strict=True)
    lines = [f"{label:16} {p:9.2f} {r:6.2f} {f1:5.2f} {count:9}" for label, p, r, f1, count in rows]
    return "\n".join([f"{name}, held out, {len(held_out):,} sentences", *lines])


def measure(embedder_name: str, sentences: Sequence[LabelledSentence], folder: Path) -> str:
    """Return the report of the weights in a folder on other sentences."""
    embedder = open_embedder(embedder_name)
    name = embedder.model if embedder else WORDS_ALONE
    return format_report(name, Weights.read(folder / f"{name}.npz"), sentences, embed_with_cache(embedder, sentences))


def main() -> None:
    parser = argparse.ArgumentParser("./run train classifier", description=__doc__.splitlines()[0])
    parser.add_argument("--embedder", choices=EMBEDDERS, action="append", help="default: all")
    parser.add_argument("--measure", type=Path, metavar="FILE", help="fit nothing, and report on these sentences")
    parser.add_argument("--output", type=Path, default=WEIGHTS_FOLDER, metavar="DIRECTORY")
    options = parser.parse_args()
    options.output.mkdir(parents=True, exist_ok=True)
    run = measure if options.measure else train
    for name in options.embedder or EMBEDDERS:
        try:
            sentences = [*read_sentences(options.measure)] if options.measure else read_corpus(name == "multilingual")
        except (OSError, ValueError) as error:
            sys.exit(str(error))
        print(run(name, sentences, options.output), flush=True)
        if name == "none" and not options.measure:
            print(train_estimates(ESTIMATE_WEIGHTS, ESTIMATED_LABELS, read_estimated_sentences(), options.output))
            print(train_estimates(FIGURE_WEIGHTS, FIGURES, read_figure_sentences(), options.output), flush=True)


if __name__ == "__main__":
    main()
