"""Tell which words around a clause are harmless, and whether the others put it in doubt. This is the same for the rules
and for the parser. Words are tokens in lower case."""

import re
from bisect import bisect_left
from collections.abc import Sequence
from itertools import accumulate

from engine.text.english import read_pattern, read_words

FILLERS = read_pattern("scope.fillers")
OPENERS = read_pattern("scope.fillers", "scope.openers")
FRAMES = read_pattern("scope.frames")
HEDGES = read_pattern("scope.hedges")
NEGATIONS = read_words("words.scope.negations")
DROPPED_ADVERBS, KEPT_ADVERBS = read_words("scope.dropped_adverbs"), read_words("scope.kept_adverbs")
LIMITING_ADVERBS, _NEGATED_ADVERBS = read_words("scope.limiting_adverbs"), read_words("scope.negated_adverbs")
_DOUBTS, _GOVERNORS = read_pattern("scope.doubts"), read_pattern("scope.doubts", "scope.governors")
_ADDITIONS, _RESETS = read_pattern("scope.additions"), read_words("scope.resets")


def find_words(words: Sequence[str], *patterns: re.Pattern[str]) -> set[int]:
    """Return the positions of the words that are part of a match."""
    text, starts = " ".join(words), [0, *accumulate(len(word) + 1 for word in words)]
    spans = (match.span() for pattern in patterns for match in pattern.finditer(text))
    return {index for start, end in spans for index in range(bisect_left(starts, start), bisect_left(starts, end))}


def has_doubt(words: Sequence[str]) -> bool:
    """Return whether some words have a condition, hearsay or fiction."""
    doubts = find_words(words, _DOUBTS)
    return bool(doubts and doubts - find_words(words, OPENERS))


def is_governed(before: Sequence[str]) -> bool:
    """Return whether the words of a sentence before a clause may suppose, report or deny it."""
    governors = find_words(before, _GOVERNORS)
    if not (governors := governors and governors - find_words(before, OPENERS, FRAMES, HEDGES)):
        return False
    between = before[max(governors) :]
    is_open_condition = between[0] in ("if", "unless") and max(governors) < 2 and "," not in between
    is_closed = between[1:2] == ["to"] and between[-2:] == [",", "and"]  # "Tom said to rest, and …"
    return is_open_condition or (_RESETS.isdisjoint(between) and not is_closed)


def are_understood(adverbs: Sequence[str]) -> bool:
    """Return whether the adverbs and negations of a verb are all known in this order."""
    fillers, is_negated = find_words(adverbs, FILLERS, HEDGES), False
    for index, word in enumerate(adverbs):
        if word in NEGATIONS and not is_negated:
            is_negated = True
        elif index not in fillers and word not in (_NEGATED_ADVERBS | {"longer"} if is_negated else _ADVERBS):
            return False
    return True


def narrows(rest: Sequence[str], *, is_negated: bool = False) -> bool:
    """Return whether the words after an object make a statement true only at times, or of a part."""
    fillers = find_words(rest, FILLERS)
    words = [word for index, word in enumerate(rest) if index not in fillers and word[0].isalnum()]
    if words and words[0] in ("because", "cause", "since", "due"):
        return False
    if is_negated and not {"with", "as", "near", "lot"}.isdisjoint(words):
        return True
    return bool(words) and not (_ADDITIONS.match(" ".join(words)) and _CIRCUMSTANCES.isdisjoint(words))


_ADVERBS = DROPPED_ADVERBS | KEPT_ADVERBS
_CIRCUMSTANCES = read_words("words.scope.circumstances")
