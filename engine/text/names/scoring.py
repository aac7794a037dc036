"""Score whether a place of a text means a name, with the weights of `./run train names`.

Two linear models read only the words around the place: whether a name stands there, and of which sort. A logistic
regression weighs their results with the other signals of `features.py`.
"""

import json
import math
from collections import defaultdict
from functools import cache, lru_cache

import numpy as np
from numpy.typing import NDArray

from engine.text.analyzer import STOP_WORDS, split_identifier
from engine.text.english.names import SORTS
from engine.text.names.features import Dictionary, NameType, Surroundings, list_cues, list_features, read_case
from engine.text.names.forms import Form
from engine.text.names.places import NamingText, Place, Spelling
from engine.text.names.usage import WEIGHTS_FOLDER, count_phrase, is_frequent
from engine.text.names.words import split_words

_MAX_LOG_ODDS = 5.0
_UNLIKELY_SLOT = -1.0
_SHORT_TEXT_WORDS = 30
_TOPIC_REACH = 40
_OFF_TOPIC = -2.0
"""The log odds of a title in a longer text that speaks of no works. Our examples are too short to teach that."""


@cache
def _load_tables() -> dict[str, dict[str, float]]:
    tables: dict[str, dict[str, float]] = json.loads((WEIGHTS_FOLDER / "names.json").read_text("utf-8"))
    return tables


@cache
def _load_weights(case: str) -> dict[str, float]:
    weights = _load_tables()["features"]
    return {name: weight + weights.get(f"{case}: {name}", 0) for name, weight in weights.items() if ":" not in name}


@cache
def _load_cues() -> NDArray[np.float32]:
    with np.load(WEIGHTS_FOLDER / "cues.npz") as arrays:
        return np.asarray(arrays["weights"], np.float32)


@lru_cache(maxsize=1_024)
def read_type(label: str, description: str = "") -> NameType:
    """Return what the names of a type stand for.

    >>> read_type("FilmStudio").sort, read_type("Entry", "A novel by one of our authors").sort
    ('organization', 'work')
    """
    keys = [word.key for word in split_words(split_identifier(label))]
    described = [word.key for word in split_words(description) if word.folded not in STOP_WORDS]
    # The noun that matters is the last of a label, and among the first of a description.
    votes = defaultdict[str, float](float)
    for rank, key in enumerate([*keys[-1:], *described[:3]], 1):
        for sort in SORTS:
            votes[sort] += _load_tables()[sort].get(key, 0) / rank
    sort = max(votes, key=votes.__getitem__) if any(votes.values()) else ""
    return NameType(sort, "".join(keys[-1:]), frozenset([*keys[-1:], *_load_tables().get(sort, ())]))


def read_surroundings(text: NamingText, place: Place, sort: str, cues: NDArray[np.float32]) -> Surroundings:
    """Weigh the words around a place. `cues` has a column for any name, and one for each of `SORTS`."""
    near, topic = list_cues(text, place.first, place.end)
    slot, *scores = cues.take(near + topic, axis=0).sum(axis=0).tolist()
    fit = 0.0
    if sort:
        own = scores.pop(SORTS.index(sort))
        fit = own - math.log(sum(map(math.exp, scores)) / len(scores))
    return Surroundings(*(max(-_MAX_LOG_ODDS, min(value, _MAX_LOG_ODDS)) for value in (slot, fit)))


def score_place(text: NamingText, place: Place, type_: NameType, dictionary: Dictionary) -> float:
    """Return the log odds that a place means a name of a type."""
    case = read_case(text, place)
    surroundings = read_surroundings(text, place, type_.sort, _load_cues())
    is_plain_word = case == "lower" and place.end == place.first + 1
    if is_plain_word and surroundings.slot < _UNLIKELY_SLOT and _is_everyday(text.words[place.first].folded):
        return -math.inf  # Most candidates end here.

    weights = _load_weights(case)
    features = list_features(text, place, type_, surroundings, dictionary)
    score = sum([weights.get(name, 0) * value for name, value in features.items()])
    if type_.sort == "work" and len(text.words) > _SHORT_TEXT_WORDS:
        around = text.keys[max(place.first - _TOPIC_REACH, 0) : place.end + _TOPIC_REACH]
        score += _OFF_TOPIC * type_.keys.isdisjoint(around)
    if type_.sort != "work" and case == "lower" and "short ordinary" in features:
        # "I bought a hammer" is about any hammer as often as about the Hammer, so the probability is halved.
        return -math.log1p(2 * math.exp(-score))
    return score


def _is_everyday(word: str) -> bool:
    return is_frequent(word) and count_phrase(word) > count_phrase(word.capitalize())


def is_written_plainly(text: NamingText, place: Place) -> bool:
    """Return whether a place has a whole name, but no capital that would set it apart from ordinary words."""
    is_whole = place.form is Form.WHOLE and place.spelling <= Spelling.PLURAL
    if not is_whole or not text.list_telling(place.first, place.end):
        return False
    case = read_case(text, place)
    is_continued = place.end < len(text.words) and text.read_gap(place.end) == " " and text.has_own_capital(place.end)
    return case == "lower" or (case == "opening" and not is_continued)
