"""Classify whether a request is about what an agent did. `./run train calls` fits the weights."""

from pathlib import Path
from typing import NamedTuple

from engine.memory.context.intent_classifiers import IntentClassifiers
from engine.text.labels.classifier import Vector


class CallIntent(NamedTuple):
    """Probabilities."""

    earlier: float
    """It asks about a deed, its outcome, or a value that was looked up."""
    summary: float
    """It asks for all that was done, and so has no word to search for."""
    dependent: float
    """The turns before it name its subject."""


CALL_INTENTS = IntentClassifiers(Path(__file__).with_name("weights"), CallIntent._fields)


def classify_call_intent(text: str, model: str, vector: Vector | None) -> CallIntent:
    return CallIntent(*CALL_INTENTS.predict(text, model, vector))
