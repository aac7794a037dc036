"""Classify the short phrases that end something: a verb that ends a relation to its object, and a bare retraction.

`./run train endings` fits the weights in the folder beside this file.
"""

from functools import cache
from pathlib import Path

from engine.text.english.predicates import RELATION_PREDICATES
from engine.text.labels.classifier import Classifier, Weights

WEIGHTS_FOLDER = Path(__file__).with_name("weights")
RELATIONS = tuple(RELATION_PREDICATES)
RETRACTION = "retraction"
MIN_ENDING = 0.9
"""It is high, since a fact that has ended is no longer shown."""
MIN_RETRACTION = 0.6
"""A retraction is only quoted beside what it may take back."""
_MAX_RETRACTION_WORDS = 10


def is_bare_retraction(sentence: str) -> bool:
    """Return whether a sentence takes back what its speaker has just said, without naming it: "I made that up"."""
    if len(sentence.split()) > _MAX_RETRACTION_WORDS:
        return False
    return bool(_load_classifier(RETRACTION, (RETRACTION,)).predict(sentence)[0] >= MIN_RETRACTION)


def find_ended_predicates(verb: str, *, is_named: bool) -> list[str]:
    """Return the predicates of the facts about an object that end with a verb in the past and its particles. The object
    `is_named`, or else is a certain thing, such as "my car".

    >>> find_ended_predicates("walked out on", is_named=True)
    ['partner']
    """
    probabilities = _load_classifier("verbs", RELATIONS).predict(verb)
    relations = [name for name, probability in zip(RELATIONS, probabilities, strict=True) if probability >= MIN_ENDING]
    # Who has "left the hospital" may still work there, and who has "sold Bitcoin" may have more.
    fitting = (name for name in relations if is_named != (name == "possession"))
    return [predicate for name in fitting for predicate in RELATION_PREDICATES[name]]


@cache
def _load_classifier(name: str, labels: tuple[str, ...]) -> Classifier:
    return Classifier(Weights.read(WEIGHTS_FOLDER / f"{name}.npz"), labels)
