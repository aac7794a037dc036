"""Fit the weights by which a later sentence is judged to replace a statement.

    ./run train replacements [--write]

It uses the pairs of `training/replacements.txt`, and prints the result of a cross-validation.
"""

import argparse
import json
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import cache
from pathlib import Path
from typing import NamedTuple

import numpy as np
from sklearn.feature_extraction import DictVectorizer
from sklearn.linear_model import LogisticRegression
from sklearn.model_selection import GroupKFold, cross_val_predict

from engine.embedding.adapted_minilm import open_reader
from engine.memory.context.messages import Message, Sentence
from engine.memory.context.statements.replacement import WEIGHTS_FILE, ReadVector, find_min_probability, read_signals
from engine.model.events import ItemRecorded
from engine.model.state import create_item_state
from engine.runtime.refusals import unwrap
from engine.text.annotation import Surroundings
from engine.text.labels.classifier import Vector, load_classifier
from engine.text.labels.labels import Act
from server.config.settings import Settings
from training.vectors import open_embedder

_PAIRS_FILE = Path(__file__).with_suffix(".txt")
_MIN_PAIRS, _MIN_WEIGHT = 4, 0.1
"""A word needs both to be kept."""


class Pair(NamedTuple):
    later: Sentence
    earlier: Sentence
    kind: Act
    is_replaced: bool


def load_models() -> tuple[ReadVector, Callable[[str], Sentence]]:
    """Return a function for vectors, and one that reads a text as the first sentence of a conversation."""
    embedder, reader = open_embedder("minilm"), open_reader(Settings().embedding.minilm_directory)
    item = create_item_state(ItemRecorded("", 1, 1, 1, 0, "Memory", "", "user", 0), 0, 0)

    @cache
    def embed(text: str) -> Vector:
        assert embedder
        vector: Vector = unwrap(embedder.embed([text]))[0]
        return vector

    @cache
    def read(text: str) -> Sentence:
        assert embedder
        sentence = Sentence(Message(item, "user", text), 0, 0, len(text), text)
        sentence.message.annotation = reader.read(text, Surroundings())
        sentence.labels = load_classifier(embedder.model).classify(text, embed(text))
        return sentence

    return lambda sentence: embed(sentence.text), read


def read_pairs(path: Path, read: Callable[[str], Sentence]) -> Iterator[Pair]:
    for line in path.read_text(encoding="utf-8").splitlines():
        if line and not line.startswith("#"):
            labels, earlier, later = line.split(" | ")
            yield Pair(read(later), read(earlier), Act(labels.split()[0]), labels.endswith("yes"))


def fit(pairs: Sequence[Pair], read_vector: ReadVector) -> dict[str, float]:
    scored = [(each, read_signals(each.later, each.earlier, each.kind, read_vector)) for each in pairs]
    related, signals = [each for each, own in scored if own], [own for _, own in scored if own]
    counts, vectorizer = Counter(name for each in signals for name in each), DictVectorizer(sparse=False)
    rows = vectorizer.fit_transform([{it: each[it] for it in each if counts[it] >= _MIN_PAIRS} for each in signals])
    labels, groups = np.array([each.is_replaced for each in related]), [each.earlier.text for each in related]
    regression = LogisticRegression(fit_intercept=False, max_iter=1_000)
    predicted = cross_val_predict(regression, rows, labels, groups=groups, cv=GroupKFold(), method="predict_proba")
    is_found = predicted[:, 1] >= [find_min_probability(each.later, each.earlier, each.kind) for each in related]
    total = sum(each.is_replaced for each in pairs)
    print(f"replacements found: {(is_found & labels).sum()} of {total}")
    print(f"look-alikes taken for one: {(is_found & ~labels).sum()} of {len(pairs) - total}")
    weights = zip(vectorizer.feature_names_, regression.fit(rows, labels).coef_[0].round(2).tolist(), strict=True)
    return {name: weight for name, weight in weights if abs(weight) >= _MIN_WEIGHT or ":" not in name}


def main() -> None:
    parser = argparse.ArgumentParser(prog="./run train replacements", description=__doc__)
    parser.add_argument("--write", action="store_true", help="replace the weights in the source")
    arguments = parser.parse_args()
    read_vector, read = load_models()
    weights = fit(list(read_pairs(_PAIRS_FILE, read)), read_vector)
    if arguments.write:
        WEIGHTS_FILE.write_text(json.dumps(weights, indent=0, ensure_ascii=False) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
