"""Read labelled requests, vary them, and fit the classifiers of what they want. `./run train calls` uses this too."""

import random  # noqa: TID251 - it has a fixed seed
import re
from collections.abc import Iterator, Sequence
from dataclasses import asdict, replace
from pathlib import Path

import numpy as np

from engine.memory.context.intent_classifiers import IntentClassifiers
from engine.memory.context.records.intent import LIKELY
from engine.text.labels.classifier import WORDS_ALONE, Classifier, Vector
from engine.text.labels.labels import Ask
from training.classifier import fit_weights
from training.labelled_sentences import LabelledSentence, read_corpus
from training.vectors import embed_with_cache, open_embedder

MARKED = re.compile(r"\[([^]]+)\]")
_OTHER_SENTENCES = 2_500


def read_requests(folder: Path) -> Iterator[LabelledSentence]:
    """Yield the requests with their brackets. Each is a conversation of its own, which its variants share."""
    labels = frozenset[str]()
    text = "\n".join(path.read_text("utf-8") for path in sorted(folder.glob("*requests.txt")))
    for line in text.splitlines():
        if line.startswith("="):
            labels = frozenset(line[1:].split())
        elif line and not line.startswith("#"):
            yield LabelledSentence(line, labels, line)


def add_variants(requests: Sequence[LabelledSentence], count: int, chance: random.Random) -> Iterator[LabelledSentence]:
    """Yield each request, and `count` times with other things in its brackets and an aside, so that neither decides."""
    asides = Path(__file__).with_name("asides.txt").read_text("utf-8").splitlines()
    things = [match[0] for request in requests for match in MARKED.finditer(request.text)]
    for request in requests:
        yield request
        for _ in range(count):
            text = MARKED.sub(lambda _: chance.choice(things), request.text).rstrip("?.") + chance.choice(["", "?"])
            parts = [chance.choice([text, text.lower()]), chance.choice(["", chance.choice(asides)])]
            yield replace(request, text=" ".join(chance.sample(parts, 2)).strip())


def sample_other_sentences(chance: random.Random) -> list[LabelledSentence]:
    """Advice and questions about the user are left out, since many of those could be about records."""
    unclear = (Ask.ADVICE, Ask.FACT, Ask.AMOUNT, Ask.LIST)
    sentences = [sentence for sentence in read_corpus() if sentence.speaker == "U"]
    sentences = [sentence for sentence in sentences if sentence.labels.isdisjoint(unclear)]
    return [replace(sentence, labels=frozenset()) for sentence in chance.sample(sentences, _OTHER_SENTENCES)]


def fit_intents(
    classifiers: IntentClassifiers,
    requests: Sequence[LabelledSentence],
    others: Sequence[LabelledSentence],
    *,
    writes: bool,
) -> None:
    """Print how well held-out requests are classified with each embedder, and with `writes` replace the weights."""
    sentences = [replace(request, text=MARKED.sub(r"\1", request.text)) for request in requests]
    sentences += others
    for embedder in map(open_embedder, ("none", "minilm")):
        model = embedder.model if embedder else WORDS_ALONE
        vectors = embed_with_cache(embedder, sentences)
        print(model)
        _print_held_out(sentences, vectors, classifiers.labels)
        if writes:
            weights = fit_weights(sentences, vectors, classifiers.labels)
            np.savez_compressed(classifiers.locate_weights(model), **asdict(weights))


def _print_held_out(sentences: Sequence[LabelledSentence], vectors: Vector, labels: Sequence[str]) -> None:
    is_held_out = np.array([sentence.is_held_out for sentence in sentences])
    fitted = [sentence for sentence in sentences if not sentence.is_held_out]
    classifier = Classifier(fit_weights(fitted, vectors[~is_held_out], labels), labels)

    rows = np.flatnonzero(is_held_out).tolist()
    predictions = np.array([classifier.predict(sentences[row].text, vectors[row]) for row in rows]) >= LIKELY
    for label, is_found in zip(labels, predictions.T, strict=True):
        truth = np.array([label in sentences[row].labels for row in rows])
        print(f"  {label}: {(is_found & truth).sum()} of {truth.sum()} found, and {(is_found & ~truth).sum()} others")
