"""Classify what a request wants of an application's records. `./run train records` fits the weights."""

from pathlib import Path
from typing import NamedTuple

from engine.memory.context.intent_classifiers import IntentClassifiers
from engine.text.labels.classifier import Vector

WEIGHTS_FOLDER = Path(__file__).with_name("weights")
LIKELY = 0.5
MIN_OWN_INTENT = 0.4
"""From this probability on, a request is taken for one about the user's records."""


class Intent(NamedTuple):
    """Probabilities. The last six are sorts of a user's records. The name and description of a type have these too,
    which is how "Where is my parcel?" finds an `Order`."""

    catalog: float
    """It asks for things that the application has, or about one."""
    advice: float
    """It asks for a recommendation, which may have nothing to do with the application."""
    several: float
    own: float
    purchase: float
    case: float
    booking: float
    loan: float
    payment: float
    account: float

    @property
    def lookup(self) -> float:
        return min(self.catalog + self.advice, 1)

    @property
    def sorts(self) -> tuple[float, ...]:
        return self.purchase, self.case, self.booking, self.loan, self.payment, self.account


RECORD_INTENTS = IntentClassifiers(WEIGHTS_FOLDER, Intent._fields)


def classify_intent(text: str, model: str, vector: Vector | None) -> Intent:
    """Classify a text by its words, and by its vector if there are weights for that embedding model."""
    return Intent(*RECORD_INTENTS.predict(text, model, vector))
