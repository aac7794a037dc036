"""Read the phrases from which `training/endings.py` fits its weights."""

from engine.text.labels.labels import Act
from training.labelled_sentences import LabelledSentence, read_corpus, read_grouped

_MAX_WORDS = 6


def read_verbs() -> list[LabelledSentence]:
    return list(read_grouped("ending_verbs.txt"))


def read_retractions() -> list[LabelledSentence]:
    """Return the retractions and their look-alikes, and users' short sentences in the corpus that correct nothing."""
    ordinary = [
        sentence
        for sentence in read_corpus()
        if sentence.speaker == "U" and len(sentence.text.split()) <= _MAX_WORDS
        if sentence.labels.isdisjoint((Act.CORRECTION, Act.FORGET))
    ]
    return [*read_grouped("retractions.txt"), *ordinary]
