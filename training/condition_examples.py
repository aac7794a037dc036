"""Read the sentences from which `training/conditions.py` fits its weights."""

from collections.abc import Iterator

from engine.text.labels.labels import Act
from training.labelled_sentences import LabelledSentence, read_corpus, read_grouped


def read_examples(kind: str) -> Iterator[LabelledSentence]:
    """Yield the sentences from which a kind is learned. By the definition of `health`, no sentence of the corpus with
    that label is passing, but it may be vital."""
    yield from read_grouped("conditions.txt")
    if kind == "passing":
        yield from (each for each in read_corpus() if Act.HEALTH in each.labels)
