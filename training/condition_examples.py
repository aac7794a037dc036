"""Read the sentences from which `training/conditions.py` fits its weights."""

from collections.abc import Iterator
from pathlib import Path

from engine.text.labels.labels import Act
from training.labelled_sentences import LabelledSentence, read_corpus


def read_examples(kind: str) -> Iterator[LabelledSentence]:
    """Yield the sentences from which a kind is learned. By the definition of `health`, no sentence of the corpus with
    that label is passing, but it may be vital."""
    labels = frozenset[str]()
    for line in Path(__file__).with_name("conditions.txt").read_text("utf-8").splitlines():
        if line.startswith("="):
            labels = frozenset(line[1:].split())
        elif line and not line.startswith("#"):
            yield LabelledSentence(line, labels, "")
    if kind == "passing":
        yield from (each for each in read_corpus() if Act.HEALTH in each.labels)
