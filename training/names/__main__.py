"""Fit the weights by which names are linked, and write them to `engine/text/names/weights`.

./run train names
"""

import argparse
import json
import zlib
from collections import Counter
from collections.abc import Sequence

import numpy as np
from numpy.typing import NDArray
from scipy.sparse import csr_matrix
from sklearn.feature_extraction import DictVectorizer
from sklearn.linear_model import LogisticRegression

from engine.runtime.refusals import unwrap
from engine.text.english.names import SORTS
from engine.text.names.features import CUE_COUNT, Dictionary, NameType, list_cues, list_features, read_case
from engine.text.names.forms import Name
from engine.text.names.places import NamingText
from engine.text.names.scoring import read_surroundings
from engine.text.names.usage import WEIGHTS_FOLDER, hash_phrase
from engine.text.names.words import create_key
from engine.text.parsing.model_install import find_model
from engine.text.parsing.parser import Parser
from server.config.settings import Settings
from training.labelled_sentences import read_folder
from training.names.examples import Example, ExampleWriter, Slot, list_name_slots, read_entries

_TYPE_KEYS = {sort: frozenset(map(create_key, read_entries(sort, "types"))) for sort in SORTS}
_FOLDS = 8
_UNKNOWN_SORT_EVERY = 5


def write_phrases(corpus: Sequence[NamingText]) -> None:
    """Count words and pairs. The first occurrence is left out, so that our sentences look like new ones."""
    counts = Counter[str]()
    for text in corpus:
        previous = ""
        for index, word in enumerate(text.words):
            if text.has_own_capital(index):
                counts[word.folded.capitalize()] += 1
                previous = ""
                continue
            counts[word.folded] += not text.is_capitalized(index)
            if previous and text.read_gap(index) in (" ", "-", "'", "’"):
                counts[f"{previous} {word.folded}"] += 1
            previous = word.folded
    rows = np.array(sorted((hash_phrase(phrase), count - 1) for phrase, count in counts.items() if count > 1))
    repeats = rows[:, 1].clip(max=2**16 - 1).astype(np.uint16)
    np.savez_compressed(WEIGHTS_FOLDER / "phrases.npz", hashes=rows[:, 0].astype(np.uint32), counts=repeats)


def find_fold(slot: Slot) -> int:
    return zlib.crc32(f"{slot.before}_{slot.after}".encode()) % _FOLDS


def fit_cues(plain_slots: Sequence[Slot]) -> list[NDArray[np.float32]]:
    """Return the weights of the cues without each fold, and finally those of all sentences."""
    named = [(slot, number) for number, sort in enumerate(SORTS) for slot in list_name_slots(sort)]
    slots, numbers = zip(*named, *((slot, -1) for slot in plain_slots), strict=True)
    sorts = np.array(numbers)
    folds = np.array([find_fold(slot) for slot in slots])
    cues = [list_cues(*slot.locate()) for slot in slots]
    near_cues = _to_matrix([near for near, _ in cues])
    all_cues = _to_matrix([near + topic for near, topic in cues])

    results = []
    for fold in range(_FOLDS + 1):
        rows = folds != fold
        any_name = _fit_linear(near_cues[rows], sorts[rows] >= 0, 0.2)
        rows &= sorts >= 0
        results.append(np.hstack([any_name, _fit_linear(all_cues[rows], sorts[rows], 1)]))
    return results


def _to_matrix(rows: Sequence[list[int]]) -> csr_matrix:
    columns = np.concatenate(rows)
    return csr_matrix((np.ones(len(columns)), columns, np.cumsum([0, *map(len, rows)])), (len(rows), CUE_COUNT))


def _fit_linear(cues: csr_matrix, targets: NDArray[np.generic], freedom: float) -> NDArray[np.float32]:
    used = np.unique(cues.indices)
    model = LogisticRegression(C=freedom, class_weight="balanced", fit_intercept=False, solver="newton-cg", tol=1e-6)
    model.fit(cues[:, used], targets)
    weights = np.zeros((CUE_COUNT, len(model.coef_)), np.float32)
    weights[used] = model.coef_.T
    return weights


def read_features(example: Example, cues: NDArray[np.float32], dictionary: Dictionary) -> dict[str, float] | None:
    """Return the features of an example; None if it would be no candidate."""
    text, first, end = example.slot.locate()
    name = Name(example.name)
    written = Name(example.part)
    part = name.parts.get(next(iter(written.parts), ""))
    first += written.has_article
    if part is None or first >= end or not (place := text.compare(first, end, name, part)):
        return None
    type_ = NameType(example.sort, example.sort or "product", _TYPE_KEYS.get(example.sort, frozenset()))
    features = list_features(text, place, type_, read_surroundings(text, place, example.sort, cues), dictionary)
    case = read_case(text, place)
    return features | {f"{case}: {name}": value for name, value in features.items()}


def fit_features(
    writer: ExampleWriter, cues: Sequence[NDArray[np.float32]], dictionary: Dictionary
) -> dict[str, float]:
    """Fit the weights of the features. The cues of each sentence are weighed by a model that hasn't seen it."""
    rows = []
    targets = []
    for number, example in enumerate(writer.write()):
        is_unknown = number % (_UNKNOWN_SORT_EVERY * (5 if example.sort == "work" else 1)) == 0
        typed = example._replace(sort="") if is_unknown else example
        if features := read_features(typed, cues[find_fold(example.source)], dictionary):
            rows.append(features)
            targets.append(example.is_meant)

    vectorizer = DictVectorizer()
    matrix = vectorizer.fit_transform(rows)
    model = LogisticRegression(C=0.5, fit_intercept=False, solver="newton-cholesky", tol=1e-6).fit(matrix, targets)
    print(f"{len(rows)} examples, of which {sum(targets)} are names; {model.score(matrix, targets):.3f} are fitted")
    return dict(zip(vectorizer.feature_names_, model.coef_[0].round(3).tolist(), strict=True))


def main() -> None:
    argparse.ArgumentParser("./run train names", description=__doc__.splitlines()[0]).parse_args()
    directory = Settings().parser_directory
    parser = Parser(find_model(directory) or directory)
    unwrap(parser.load())
    sentences = {sentence.text: None for folder in ("", "work", "everyday") for sentence in read_folder(folder)}
    corpus = [text for text in map(NamingText, sentences) if text.words and text.text.isascii()]
    write_phrases(corpus)

    writer = ExampleWriter(corpus, parser.is_in_dictionary)
    cues = fit_cues(writer.plain_slots)
    np.savez_compressed(WEIGHTS_FOLDER / "cues.npz", weights=cues[-1].astype(np.float16))
    tables = {sort: dict.fromkeys(sorted(_TYPE_KEYS[sort]), 1.0) for sort in SORTS}
    tables["features"] = fit_features(writer, cues, parser.is_in_dictionary)
    (WEIGHTS_FOLDER / "names.json").write_text(json.dumps(tables, indent=0) + "\n", "utf-8")


if __name__ == "__main__":
    main()
