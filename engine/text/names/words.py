"""Split names and texts into words, each with a key that its spellings share.

People type names in any case, without accents, with a hyphen for a space, and as plurals and possessives.
"""

import re
from collections.abc import Iterable
from typing import NamedTuple

from engine.text.analyzer import WHOLE_WORD, compose, fold
from engine.text.english import read_table
from engine.text.english.names import CONJUNCTION, NUMBER_ENDINGS, PLURAL_ENDING, POSSESSIVE_ENDING
from memql.text.lazy_pattern import compile_lazily

_WORD = compile_lazily(rf"({WHOLE_WORD})([+#]+(?!\w))?({POSSESSIVE_ENDING})?|&")
_SENTENCE_START = re.compile(r"(?:\A|[.!?…:;\n\r\"“”«»()\[\]{}*•|>#—–]|\s-)\W*\Z")
NEARBY_CHARACTERS = 80

_NUMBER_WORDS = read_table("words")["people"]["number_words"].split()[:20]
_ROMAN_NUMERALS = {"ii": "2", "iii": "3", "iv": "4", "vi": "6", "vii": "7", "viii": "8", "ix": "9"}
NUMERALS = {word: str(number) for number, word in enumerate(_NUMBER_WORDS, 1)} | _ROMAN_NUMERALS


class Word(NamedTuple):
    """A word at some characters of a composed text. `folded` is without a possessive, and `key` without a plural."""

    start: int
    end: int
    folded: str
    key: str
    is_possessive: bool


def split_words(text: str) -> list[Word]:
    """Return the words of a composed text."""
    folded = fold(text)
    offsets = folded.offsets
    keys: dict[str, str] = {}
    words = []
    for match in _WORD.finditer(folded.text):
        letters, signs, possessive = match.groups("")
        word = letters + signs or CONJUNCTION
        key = keys.get(word) or keys.setdefault(word, create_word_key(word))
        start, end = match.span()
        # This runs for each word of a manual, and the constructor of a named tuple would take a quarter of its time.
        words.append(tuple.__new__(Word, (offsets[start], offsets[end], word, key, bool(possessive))))
    return words


def create_word_key(word: str) -> str:
    """Return what a folded word shares with its plural, or a number with its other notations."""
    if word in NUMERALS:
        return NUMERALS[word]
    if word[-1] not in "se" or not (ending := PLURAL_ENDING.search(word)):
        return word
    return word[: ending.start()] + ("y" if ending[0][0] in "iy" else "")


def join_keys(words: Iterable[Word]) -> str:
    """Return the key of several words. It has no spaces, since people disagree about them."""
    return "".join([word.key for word in words])


def create_key(name: str) -> str:
    """Return what the spellings of a name share.

    >>> create_key("Anton's Blue Berries & Co. II") == create_key("antons blueberry and co 2")
    True
    """
    return join_keys(split_words(compose(name)))


def list_spellings(word: str) -> set[str]:
    """Return the forms in which a text may have a folded word of a name."""
    key = create_word_key(word)
    if key.isdigit():
        return {key, *(numeral for numeral, number in NUMERALS.items() if number == key)}
    stem = PLURAL_ENDING.sub("", word)
    return {word, *(stem + ending for ending in NUMBER_ENDINGS)}


def starts_sentence(text: str, start: int) -> bool:
    """Return whether any word at `start` may have a capital: it begins a sentence, an item, a cell or a quotation."""
    if start > 1 and text[start - 1] == " " and text[start - 2].isalnum():
        return False
    return _SENTENCE_START.search(text[max(0, start - NEARBY_CHARACTERS) : start]) is not None
