"""Turns for the tests of the trackers, with the real embedder and without a server."""

from datetime import UTC, datetime
from functools import cache

import numpy as np

from engine.embedding.adapted_minilm import open_reader
from engine.embedding.minilm import MiniLM
from engine.embedding.minilm_models import ENGLISH
from engine.memory.tracking.turns import PhraseModel, Turn
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation import Surroundings
from engine.text.labels.classifier import find_classifier
from tests.harness.minilm_model import MODEL

WITHOUT_EMBEDDER = PhraseModel(lambda phrases: np.zeros((len(phrases), 0), np.float32))


@cache
def load_phrase_model():
    """Return the default model. Mark the test with `needs_model`."""
    embedder = MiniLM(MODEL, 1, ENGLISH)
    embed_one = cache(lambda phrase: embedder.embed([phrase])[0])
    return PhraseModel(
        lambda phrases: np.array([embed_one(each) for each in phrases], np.float32).reshape(-1, embedder.width),
        find_classifier(embedder.model),
    )


@cache
def load_reader():
    return open_reader(MODEL)


def read_turns(script, model=None):
    """Return the user's turns. A line `# 2026-06-01` begins a conversation at noon, `A …` is a message of the
    assistant, and any other line one of the user. The reader is on unless the model is `WITHOUT_EMBEDDER`."""
    model, turns, previous = model or load_phrase_model(), [], None
    conversation, time, opening = 0, datetime(2026, 6, 1, 12, tzinfo=UTC), ""
    for number, line in enumerate(filter(None, map(str.strip, script.splitlines()))):
        if line.startswith("# "):
            conversation, previous = conversation + 1, None
            time = datetime.fromisoformat(f"{line[2:]}T12:00Z")
            continue
        annotation = None
        opening = opening if previous else line
        if model.classifier and not line.startswith("A "):
            before = (opening, previous.text.text, previous.is_by_person) if previous else ()
            annotation = load_reader().read(line, Surroundings(*before))
        text = AnnotatedText(line.removeprefix("A "), "", annotation=annotation)
        vectors = model.embed([sentence.text for sentence in text.sentences])
        if model.classifier:
            for sentence, vector in zip(text.sentences, vectors, strict=True):
                sentence.labels = model.classifier.classify(sentence.text, vector)
        previous = Turn(
            f"m{number}", text, time, number, conversation, not line.startswith("A "),
            lambda turn=previous: turn, lambda stored=vectors: stored,
        )  # fmt: skip
        turns.append(previous)
        if previous.previous and not previous.is_by_person:
            previous.previous.read_reply = lambda reply=previous: reply
    return [turn for turn in turns if turn.is_by_person]
