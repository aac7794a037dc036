"""Find the values of a node's properties around its name, which tell it from its namesakes."""

from collections.abc import Iterable
from typing import NamedTuple

from engine.text.analyzer import STOP_WORDS, compose
from engine.text.names.places import NamingText, Place
from engine.text.names.words import split_words

_NUMBER_REACH = 14
_WORD_REACH = 3
_MIN_NUMBER = 100
"""A smaller number is in a text by chance too often."""
_MAX_VALUE_CHARACTERS = 40
_MAX_MEMBERS = 20


class Agreement(NamedTuple):
    """How near the nearest number of a node is, from 0 for none to 1, and how many of its strings are beside it."""

    nearness: float
    strings: int

    @property
    def is_strong(self) -> bool:
        """Whether it also shows that the words are a name at all."""
        return self.nearness >= 1 / _WORD_REACH


def measure_agreement(text: NamingText, place: Place, values: Iterable[object]) -> Agreement:
    nearness = 0.0
    strings = 0
    for value in values:
        for member in value[:_MAX_MEMBERS] if isinstance(value, list) else [value]:
            written = str(getattr(member, "year", member))
            if len(written) > _MAX_VALUE_CHARACTERS:
                continue
            if written.isdecimal():
                if int(written) >= _MIN_NUMBER:
                    nearness = max(nearness, _measure_nearness(text, place, [written], _NUMBER_REACH))
            elif isinstance(member, str) and member.lower() not in STOP_WORDS:
                keys = [word.key for word in split_words(compose(member))]
                strings += bool(keys and _measure_nearness(text, place, keys, _WORD_REACH))
    return Agreement(nearness, strings)


def _measure_nearness(text: NamingText, place: Place, keys: list[str], reach: int) -> float:
    """What precedes a name counts as further away, since it may belong to the name before."""
    for distance in range(reach):
        for first, handicap in ((place.end + distance, 1), (place.first - distance - len(keys), 1.5)):
            if first >= 0 and text.keys[first : first + len(keys)] == keys:
                return 1 / (distance + handicap)
    return 0
