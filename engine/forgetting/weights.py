"""The weights of the signals by which a plea and its matter are found. Signals are from 0 to 1, unless noted.

`PLEA_WEIGHTS` are chosen so that the common wordings are certain. `./run train pleas --write` fits the others, and
keeps their signs.
"""

import math
from collections.abc import Mapping

PLEA_WEIGHTS = {
    "bias": -3.6,
    "label": 0.8,  # from -1 to 1
    "label of the clause": 0.8,
    "memory": 3.8,  # "from your records", "don't remember"
    "told object": 2.0,  # "what I said", "the part about"
    "pronoun": 1.2,
    "own object": 1.2,  # "my address"
    "forbids keeping": 2.1,
    "forbids storing": 0.7,
    "forget": 2.1,
    "erase": 1.3,
    "no verb": 1.3,  # The label alone has found it.
    "request": 0.3,
    "polite": 0.7,
    "regret": 1.6,
    "earlier words": 0.6,
    "other place": -2.5,  # "from the list"
    "replacement": -3.0,  # "let's", "instead"
    "writing": -2.0,
    "question": -2.0,
    "goes on": -0.3,
    "change": -1.0,
    "may be pasted": -1.0,  # Such a plea is also at most proposed.
    "alone": 1.0,
    "promise": 2.5,  # The assistant's model has understood the message, and its reply shows how.
    "assent": 1.0,
    "other reply": -2.0,
    "secret matter": 4.0,
    "named matter": 2.0,
}
"""Their sum is the logit of a plea."""

MATTER_WEIGHTS = {
    "unknown": 1.6,
    "unknown, if named": 5.7,
    "ahead": 3.0,
    "ahead, by its words": 3.4,
    "ahead, after a colon": 1.6,
    "ahead, as this": 1.3,
    "ahead, with earlier words": -2.5,
    "ahead, by its secret": 5.4,
    "ahead, by its length": 1.5,
    "meaning": 7.5,
    "meaning of the reply": 3.0,
    "words": 0.2,
    "words of the reply": 1.0,
    "meaning of the message": 5.1,
    "words of the message": 0.1,
    "secret": 2.3,
    "secret in the reply": 1.5,
    "confided": 0.7,
    "length": 3.1,
    "request": -1.1,
    "lasting": -1.4,
    "same message": 0.8,
    "other sitting": -3.5,
    "other sitting, if first": 2.0,
    "other sitting, if dated": 0.4,
    "distance in other sittings": -0.2,
    "last": 0.7,
    "last, if bare": 0.1,
    "distance, if bare": -0.8,
    "first": 2.2,
    "ahead, with more": 1.1,
    "ahead, at the start": 0.4,
    "ahead, to be removed": -1.1,
    "ahead, with nothing": -1.2,
    "ahead, as this before a statement": 1.3,
}
"""A plea chooses among its candidates by the exponentials of their sums."""

RELATED_WEIGHTS = {
    "bias": -4.0,
    "same message": 0.6,
    "next message": 0.3,
    "meaning": 4.7,
    "meaning of the reply": 1.5,
    "words": 0.1,
    "named": 2.5,
    "named by its words": 1.2,
    "same kind of secret": 0.8,
    "secret in the same message": 6.3,
    "about the writer": -1.5,
    "across the plea": -2.7,
    "asked for": 1.7,
    "secret": 3.1,
    "other request": -1.9,
    "everyday": -1.8,
    "same message, if bare": 1.0,
    "new subject": -0.1,
    "same subject": 2.0,
    "lasting": -1.8,
    "before a bare plea": 0.5,
    "health": -0.1,
    "request": 1.7,
}
"""Their sum is the logit that a sentence is about the same as the anchor."""

LOCAL_MATTER_WEIGHTS = {
    "unknown": 1.2,
    "unknown, if named": 2.8,
    "ahead": 3.1,
    "ahead, by its words": 4.2,
    "ahead, after a colon": 1.0,
    "ahead, with earlier words": -2.9,
    "ahead, after own words": -0.5,
    "ahead, by its length": 0.8,
    "ahead, by the reply's length": 0.3,
    "ahead, with more": 1.1,
    "meaning": 0.1,
    "words": 1.7,
    "words of the reply": 2.5,
    "meaning of the message": 2.9,
    "words of the message": 1.3,
    "secret": 6.2,
    "length": 0.5,
    "request": -0.6,
    "lasting": -0.8,
    "harmless": -8.0,
    "like a plea": -5.1,
    "behind the plea's own words": -0.4,
    "same message": 2.6,
    "other sitting": -2.6,
    "other sitting, if first": 0.6,
    "other sitting, if dated": 1.1,
    "distance in other sittings": -0.1,
    "last": 2.1,
    "distance, if bare": -2.1,
}
LOCAL_RELATED_WEIGHTS = {
    "bias": -5.0,
    "same message": 4.3,
    "next message": 0.3,
    "meaning": 4.0,
    "words": 1.0,
    "secret": 0.7,
    "lasting": -3.1,
    "secret in the reply": 0.9,
    "health": -0.1,
    "request": 2.4,
}
"""The same for other languages than English. They lack the signals of English words, and the cosines of their embedder
follow a text's style more."""


def score(signals: Mapping[str, float], weights: Mapping[str, float]) -> float:
    return sum(weight * signals.get(name, 0) for name, weight in weights.items())


def to_probability(logit: float) -> float:
    return 1 / (1 + math.exp(-logit))
