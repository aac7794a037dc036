"""The signals by which a place is scored: how it is written, how common its words are, and their neighbours."""

import math
import re
from collections.abc import Callable, Iterator
from typing import NamedTuple

from engine.text.analyzer import STOP_WORDS
from engine.text.english import read_words
from engine.text.english.names import ARTICLES, CONJUNCTION, INFLECTIONS
from engine.text.names.forms import Form
from engine.text.names.places import NamingText, Place, Spelling
from engine.text.names.usage import count_phrase, hash_phrase, is_frequent, is_listed, is_rare, measure_frequency
from engine.text.names.words import create_key, split_words

type Dictionary = Callable[[str], bool]
"""Returns whether a word in lower case is in a dictionary. That also has some names, such as "paris"."""

CUE_COUNT = 2**15

_KNOWN_NAMES = {
    "time": read_words("words.entity_patterns.times"),
    "given": read_words("given_names.common"),
    "region": read_words("words.places.regions"),
}
_MARK = re.compile(r"[.!?\n,:(]")
YEAR = re.compile(r"(?:19|20)\d\d")
_QUOTES = frozenset("\"“”«»'‘’")
_DEFINITE_KEY = create_key(ARTICLES[0])
_TOPIC_WORDS = 8
_TYPE_WORDS = 2
_MAX_SHORT_LETTERS = 3


class NameType(NamedTuple):
    """What a name stands for: one of `SORTS` if that is known, the key of its type's label, and those of similar
    types."""

    sort: str = ""
    key: str = ""
    keys: frozenset[str] = frozenset()


class Surroundings(NamedTuple):
    """By the words around a place alone: the log odds that it has a name, and that this is of the expected sort."""

    slot: float
    fit: float


def list_cues(text: NamingText, first: int, end: int) -> tuple[list[int], list[int]]:
    """Return the numbers of the cues beside some words, and of those further away, which tell the topic."""
    left, far_left = _read_tokens(text, first, -1)
    right, far_right = _read_tokens(text, end, 1)
    near = [f"{left} _", f"{far_left} {left} _", f"{far_left} * _", f"{left} _ {right}"]
    near += [f"_ {right}", f"_ {right} {far_right}", f"_ * {far_right}", "_"]
    words = text.words[max(first - _TOPIC_WORDS, 0) : first] + text.words[end : end + _TOPIC_WORDS]
    topic = [word.key for word in words if word.folded not in STOP_WORDS]
    return [hash_phrase(cue) % CUE_COUNT for cue in near], [hash_phrase(cue) % CUE_COUNT for cue in topic]


def _read_tokens(text: NamingText, gap: int, step: int) -> list[str]:
    """Return the next two words or marks of a sentence, from the gap before a word on, in a direction."""
    tokens: list[str] = []
    while len(tokens) < 2:
        index = gap if step > 0 else gap - 1
        mark = _MARK.search(text.read_gap(gap))
        if not 0 <= index < len(text.words) or (mark and mark[0] in ".!?\n"):
            tokens += [".", "."]
            break
        word = text.words[index].folded
        tokens += [mark[0]] if mark else []
        tokens.append("2000" if YEAR.fullmatch(word) else "0" if word.isdigit() else word)
        gap += step
    return tokens[:2]


def is_ordinary(word: str, dictionary: Dictionary) -> bool:
    """Return whether a folded word is one of the language, in any inflection."""
    if dictionary(word) or is_frequent(word):  # The dictionary has no adverbs.
        return True
    stems = (word.removesuffix(ending) + rest for ending, rest in INFLECTIONS if word.endswith(ending))
    return any(len(stem) > 2 and dictionary(stem) for stem in stems)


def _is_known(word: str, dictionary: Dictionary) -> bool:
    return is_listed(word) or dictionary(word)


def read_case(text: NamingText, place: Place) -> str:
    """Return what the capitals at a place tell."""
    indexes = range(place.first, place.end)
    telling = text.list_telling(place.first, place.end) or indexes
    if not any(map(text.has_own_capital, indexes)):
        return "opening" if text.is_capitalized(telling[0]) and not text.is_among_capitals(telling[0]) else "lower"
    written = map(text.read_word, (*telling, place.end - 1))
    return "mixed" if any(word.islower() and word not in place.expected.split() for word in written) else "capital"


def has_word_beside(text: NamingText, place: Place, key: str) -> bool:
    before = text.words[max(place.first - _TYPE_WORDS, 0) : place.first]
    return any(word.key == key for word in before + text.words[place.end : place.end + _TYPE_WORDS])


def list_features(
    text: NamingText, place: Place, type_: NameType, surroundings: Surroundings, dictionary: Dictionary
) -> dict[str, float]:
    """Return the values of the features of a place. Each has a weight of its own, and one for each case."""
    written = text.words[place.first : place.end]
    # A mistyped word is rare, whatever it stands for.
    is_slip = place.spelling is Spelling.TYPO and not all(_is_known(word.folded, dictionary) for word in written)
    words = [word.folded for word in (split_words(place.expected) if is_slip else written)]
    telling = [word for word in words if word not in STOP_WORDS]
    size = "single" if len(words) == 1 else f"phrase{min(len(telling), 3)}"
    vocabulary = _classify_words(telling or words, dictionary)
    form = place.form.name.lower()
    spelling = "slip" if is_slip else place.spelling.name.lower()
    extent = "whole" if place.form <= Form.BARE else "part"
    length = "long" if len(telling) > 1 else "short"

    signals = dict.fromkeys(_list_marks(text, place, type_, dictionary), 1.0)
    signals |= {
        size: 1,
        f"{length} {vocabulary}": 1,
        f"{length} {form}": 1,
        f"{length} {spelling}": 1,
        f"{length} {extent} sort={type_.sort}": 1,
        f"{length} {spelling} sort={type_.sort}": 1,
        f"{length} {vocabulary} sort={type_.sort}": 1,
        f"{length} {vocabulary} {extent}": 1,
        f"{length} {vocabulary} {spelling}": 1,
        f"{length} {vocabulary} slot": surroundings.slot / 4,
        f"{length} {vocabulary} fit": surroundings.fit / 4,
        "slot": surroundings.slot / 2,
        "fit": surroundings.fit / 2,
        "words": min(len(words), 5) / 2,
        f"{length} frequency": min(map(measure_frequency, telling or words)) - 4,
        f"{length} rare sort={type_.sort}": any(map(is_rare, telling)),
        "capitals": min(sum(map(text.has_own_capital, range(place.first, place.end))), 4) / 2,
        "bond before": _measure_bond(text, place.first),
        "bond after": _measure_bond(text, place.end),
    }
    if len(words) > 1:
        signals[f"{length} bond"] = min(_measure_bond(text, index) for index in range(place.first + 1, place.end))
    return signals


def _classify_words(telling: list[str], dictionary: Dictionary) -> str:
    """Return as what some words are known apart from the name."""
    phrase = " ".join(telling)
    capitals = count_phrase(phrase.capitalize())
    for name, members in _KNOWN_NAMES.items():
        if phrase in members and (name == "time" or count_phrase(phrase) <= 2 * capitals + 2):
            return name
    if telling[0] in STOP_WORDS:
        return "function"
    if capitals > count_phrase(phrase) and not is_rare(phrase):
        return "proper"
    if len(phrase) <= _MAX_SHORT_LETTERS and phrase.isascii() and phrase.isalpha():
        return "ordinary"  # It is likely to be an abbreviation of something else too.
    are_ordinary = (is_ordinary(word, dictionary) or (word.isdigit() and len(word) < 3) for word in telling)
    if all(are_ordinary):
        return "ordinary"
    return "borrowed" if all(map(is_listed, telling)) else "coined"


def _measure_bond(text: NamingText, index: int) -> float:
    """Return how usual it is that the word with an index follows the one before it."""
    if not 0 < index < len(text.words) or _MARK.search(text.read_gap(index)):
        return 0
    return math.log1p(count_phrase(f"{text.words[index - 1].folded} {text.words[index].folded}")) / 2


def _list_marks(text: NamingText, place: Place, type_: NameType, dictionary: Dictionary) -> Iterator[str]:
    """Yield the signs that a place is all of a name, or only a piece of another."""
    before = text.read_gap(place.first)
    after = text.read_gap(place.end)
    is_single = len(text.list_telling(place.first, place.end)) < 2
    is_exact = place.form is Form.WHOLE and place.spelling is Spelling.SAME
    is_definite = is_exact and text.keys[place.first] == _DEFINITE_KEY
    strength = "whole" if is_exact and not is_single else "weak"
    if before[-1:] in _QUOTES and not _QUOTES.isdisjoint(after[:2]):
        yield "quoted"
    if "-" in (before, after):
        yield "hyphenated"
    if after.lstrip("*").startswith(":"):
        yield "heading"
    if has_word_beside(text, place, type_.key):
        yield "type beside"
    if text.words[place.end - 1].key in type_.keys and not text.is_capitalized(place.end - 1) and not is_definite:
        yield f"ends in type sort={type_.sort}"
    if not text.is_capitalized(place.first) and text.words[place.first].folded not in STOP_WORDS:
        yield "begins in lower case"
    if text.words[place.end - 1].is_possessive and not place.expected.endswith("s"):
        yield f"possessive sort={type_.sort}"
    if place.expected.isupper() and place.expected.isalpha():
        yield "acronym" if text.read_word(place.first).startswith(place.expected) else "lowered acronym"
    if after in (" ", "-") and place.end < len(text.words):
        following = text.words[place.end]
        if following.key.isdigit() and len(following.key) == 1:
            yield f"number after sort={type_.sort}"
        elif not text.words[place.end - 1].is_possessive and _continues_name(text, place.end, type_):
            yield f"capital after {strength}"
    if before in (" ", "-") and place.first and not text.words[place.first - 1].is_possessive:
        previous = text.words[place.first - 1].folded
        if previous not in ARTICLES and _continues_name(text, place.first - 1, type_):
            yield f"capital before {strength}"
        elif text.is_capitalized(place.first - 1) and previous not in STOP_WORDS:
            yield f"opening before {strength} {_classify_words([previous], dictionary) != 'ordinary'}"
        elif previous in STOP_WORDS and previous != CONJUNCTION and place.first > 1:
            is_joined = text.read_gap(place.first - 1) == " " and text.has_own_capital(place.first - 2)
            yield from [f"capital further before {strength}"] * is_joined


def _continues_name(text: NamingText, index: int, type_: NameType) -> bool:
    return text.has_own_capital(index) and text.words[index].key != type_.key
