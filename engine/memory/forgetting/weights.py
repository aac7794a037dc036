"""The weights of the signals by which a plea and its matter are found. Signals are from 0 to 1, unless noted.

`UNREAD_PLEA_WEIGHTS` are chosen so that the common wordings are certain. `./run train pleas --write` fits the others,
and keeps their signs.
"""

import math
from collections.abc import Mapping

PLEA_WEIGHTS = {
    "bias": -2.1,
    "reader": 2.0,  # from -1 to 1
    "label of the clause": 1.0,  # from -1 to 1
    "forbids keeping": 0.8,
    "memory": 0.9,  # "from your records"
    "replacement": -1.4,  # "let's", "instead"
    "change": -0.1,
    "promise": 4.1,  # The assistant's model has understood the message, and its reply shows how.
    "assent": 2.8,
    "other reply": -2.2,
    "secret matter": 6.6,
}
UNREAD_PLEA_WEIGHTS = {
    "bias": -3.6,
    "label": 0.8,
    "label of the clause": 0.8,
    "plain form": 2.8,
    "memory": 2.5,
    "told object": 2.0,  # "what I said"
    "forbids keeping": 0.7,
    "erase": 1.3,
    "no verb": 1.3,  # The label alone has found it.
    "regret": 1.6,
    "earlier words": 0.6,
    "other place": -2.5,
    "replacement": -3.0,
    "question": -2.0,
    "goes on": -0.3,
    "change": -1.0,
    "may be pasted": -1.0,  # Such a plea is also at most proposed.
    "alone": 1.0,
    "promise": 2.5,
    "assent": 1.0,
    "other reply": -2.0,
    "secret matter": 4.0,
    "named matter": 2.0,
}
"""Their sum is the logit of a plea: in a sentence that the reader has read, and in any other."""

MATTER_WEIGHTS = {
    "unknown": 1.6,
    "unknown, if named": 5.4,
    "ahead": 2.6,
    "ahead, by its words": 3.2,
    "ahead, after a colon": 2.8,
    "ahead, as this": 2.1,
    "ahead, with earlier words": -2.4,
    "ahead, by its secret": 6.0,
    "ahead, by its length": 1.0,
    "meaning": 4.2,
    "meaning of the reply": 4.5,
    "words": 0.1,
    "words of the reply": 0.9,
    "meaning of the message": 5.2,
    "words of the message": 0.3,
    "secret": 2.9,
    "secret in the reply": 1.3,
    "confided": 0.8,
    "length": 3.1,
    "request": -1.3,
    "lasting": -1.4,
    "same message": 1.1,
    "other sitting": -3.7,
    "other sitting, if first": 1.9,
    "other sitting, if dated": 0.5,
    "distance in other sittings": -0.1,
    "last": 0.8,
    "distance, if bare": -0.6,
    "first": 2.1,
    "ahead, with more": 1.3,
    "ahead, at the start": 0.7,
    "ahead, to be removed": -1.1,
    "ahead, with nothing": -1.8,
    "ahead, as this before a statement": 0.7,
}
"""A plea chooses among its candidates by the exponentials of their sums."""

RELATED_WEIGHTS = {
    "bias": -3.9,
    "same message": 0.5,
    "next message": 0.4,
    "meaning": 4.5,
    "meaning of the reply": 1.5,
    "words": 0.4,
    "named": 1.8,
    "named by its words": 1.0,
    "same kind of secret": 0.9,
    "secret in the same message": 6.3,
    "about the writer": -1.6,
    "across the plea": -2.7,
    "asked for": 1.6,
    "secret": 3.2,
    "other request": -2.5,
    "everyday": -1.7,
    "same message, if bare": 0.9,
    "same subject": 1.8,
    "lasting": -1.7,
    "before a bare plea": 0.4,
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
