"""Fit the weights that tell what a request wants of the records, and which of its words to search for.

    ./run train records [--write]

It uses the files beside this one, and sentences of the corpus as requests that need no record. It prints how often
a seventh of the requests is classified rightly by weights that were fitted without them.
"""

import argparse
import json
import random  # noqa: TID251 - it has a fixed seed
import re
from collections.abc import Iterator, Sequence
from dataclasses import asdict, replace
from pathlib import Path

import numpy as np
from sklearn.feature_extraction.text import CountVectorizer
from sklearn.linear_model import LogisticRegression

from engine.memory.context.records.intent import LIKELY, Intent, locate_weights
from engine.memory.context.records.search_words import TOKEN, WORD_WEIGHTS_PATH, list_features
from engine.text.labels.classifier import WORDS_ALONE, Classifier, Vector
from engine.text.labels.labels import Ask
from training.classifier import fit_weights
from training.labelled_sentences import LabelledSentence, read_corpus
from training.vectors import embed_with_cache, open_embedder

_FOLDER = Path(__file__).parent
_MARKED = re.compile(r"\[([^]]+)\]")
_VARIANTS = 1
_OTHER_SENTENCES = 2_500
_MIN_WEIGHT = 0.03


def read_requests() -> Iterator[LabelledSentence]:
    """Yield the requests with their brackets. Each is a conversation of its own, which its variants share."""
    labels = frozenset[str]()
    text = "\n".join(path.read_text("utf-8") for path in sorted(_FOLDER.glob("*requests.txt")))
    for line in text.splitlines():
        if line.startswith("="):
            labels = frozenset(line[1:].split())
        elif line and not line.startswith("#"):
            yield LabelledSentence(line, labels, line)


def add_variants(requests: Sequence[LabelledSentence], chance: random.Random) -> Iterator[LabelledSentence]:
    """Yield each request also with other things in its brackets and with an aside, so that neither decides."""
    asides = (_FOLDER / "asides.txt").read_text("utf-8").splitlines()
    things = [match[0] for request in requests for match in _MARKED.finditer(request.text)]
    for request in requests:
        yield request
        for _ in range(_VARIANTS):
            text = _MARKED.sub(lambda _: chance.choice(things), request.text).rstrip("?.") + chance.choice(["", "?"])
            parts = [chance.choice([text, text.lower()]), chance.choice(["", chance.choice(asides)])]
            yield replace(request, text=" ".join(chance.sample(parts, 2)).strip())


def sample_other_sentences(chance: random.Random) -> list[LabelledSentence]:
    """Advice and questions about the user are left out, since many of those could be about records."""
    unclear = (Ask.ADVICE, Ask.FACT, Ask.AMOUNT, Ask.LIST)
    sentences = [sentence for sentence in read_corpus() if sentence.speaker == "U"]
    sentences = [sentence for sentence in sentences if sentence.labels.isdisjoint(unclear)]
    return [replace(sentence, labels=frozenset()) for sentence in chance.sample(sentences, _OTHER_SENTENCES)]


def fit_word_weights(requests: Sequence[LabelledSentence]) -> dict[str, float]:
    rows: list[list[str]] = []
    truth = []
    for request in requests:
        tokens = list(TOKEN.finditer(request.text))
        spans = [range(*match.span()) for match in _MARKED.finditer(request.text)]
        rows += list_features([token[0] for token in tokens])
        truth += [any(token.start() in span for span in spans) for token in tokens]

    vectorizer = CountVectorizer(analyzer=list, min_df=2)
    model = LogisticRegression(C=0.5, fit_intercept=False, class_weight="balanced", max_iter=1_000)
    model.fit(vectorizer.fit_transform(rows), truth)
    pairs = zip(vectorizer.get_feature_names_out(), model.coef_[0].tolist(), strict=True)
    return {name: round(weight, 2) for name, weight in pairs if abs(weight) >= _MIN_WEIGHT}


def print_held_out(sentences: Sequence[LabelledSentence], vectors: Vector) -> None:
    is_held_out = np.array([sentence.is_held_out for sentence in sentences])
    fitted = [sentence for sentence in sentences if not sentence.is_held_out]
    classifier = Classifier(fit_weights(fitted, vectors[~is_held_out], Intent._fields), Intent._fields)

    rows = np.flatnonzero(is_held_out).tolist()
    predictions = np.array([classifier.predict(sentences[row].text, vectors[row]) for row in rows]) >= LIKELY
    for label, is_found in zip(Intent._fields, predictions.T, strict=True):
        truth = np.array([label in sentences[row].labels for row in rows])
        print(f"  {label}: {(is_found & truth).sum()} of {truth.sum()} found, and {(is_found & ~truth).sum()} others")


def main() -> None:
    parser = argparse.ArgumentParser("./run train records", description=__doc__.splitlines()[0])
    parser.add_argument("--write", action="store_true", help="replace the weights in the source")
    options = parser.parse_args()

    chance = random.Random(0)
    requests = list(add_variants(list(read_requests()), chance))
    if options.write:
        lookups = [request for request in requests if request.labels & {"catalog", "advice", "own"}]
        WORD_WEIGHTS_PATH.write_text(json.dumps(fit_word_weights(lookups), indent=0) + "\n", "utf-8")

    sentences = [replace(request, text=_MARKED.sub(r"\1", request.text)) for request in requests]
    sentences += sample_other_sentences(chance)
    for embedder in map(open_embedder, ("none", "minilm")):
        model = embedder.model if embedder else WORDS_ALONE
        vectors = embed_with_cache(embedder, sentences)
        print(model)
        print_held_out(sentences, vectors)
        if options.write:
            np.savez_compressed(locate_weights(model), **asdict(fit_weights(sentences, vectors, Intent._fields)))


if __name__ == "__main__":
    main()
