"""Compare the words at a place of a text with a name whose key they have."""

import re
from collections.abc import Sequence
from enum import IntEnum
from itertools import pairwise
from typing import NamedTuple

from engine.text.analyzer import STOP_WORDS, compose, fold, has_word_edges
from engine.text.english.names import NEGATION_ENDING, list_plurals
from engine.text.names.forms import Form, Name, Part
from engine.text.names.usage import is_frequent
from engine.text.names.words import NEARBY_CHARACTERS, Word, join_keys, split_words, starts_sentence

_ADDRESS = re.compile(r"://|\w@\w|\w[._][a-z\d]|\A[/~]", re.ASCII)
"""What makes the characters between two spaces a link, a mail address, a file or an identifier."""
_SPACE = re.compile(r"[\s-]*")
_NUMBER = re.compile(r"\d+")


class Spelling(IntEnum):
    """How the written words differ from those of a name, the closest first."""

    SAME = 0
    PLURAL = 1
    RESPACED = 2
    SINGULAR = 3
    TYPO = 4


class Place(NamedTuple):
    """The words of a text from the index `first` to before `end`. `expected` is how the name itself has them."""

    first: int
    end: int
    expected: str
    form: Form
    spelling: Spelling


class NamingText:
    """A text that may have names."""

    def __init__(self, text: str) -> None:
        self.text = compose(text)
        self.words = split_words(self.text)
        self.keys = [word.key for word in self.words]

    def compare(self, first: int, end: int, name: Name, part: Part) -> Place | None:
        """Return how some words write a part of a name; None if they can't be that. The place includes an article."""
        form = part.form
        own_first = part.first
        has_article = (name.has_article and own_first == 1) or form is Form.SUBTITLE
        is_preceded = has_article and first > 0 and self.words[first - 1].folded == name.words[own_first - 1].folded
        if is_preceded and self.read_gap(first).isspace():
            first -= 1
            own_first -= 1
        elif has_article and form is Form.WHOLE:
            form = Form.BARE

        words = self.words[first:end]
        own_words = name.words[own_first : part.end]
        expected = name.text[own_words[0].start : own_words[-1].end]
        spelling = _compare_words(words, own_words)
        is_exact = form is Form.WHOLE and spelling in (Spelling.SAME, Spelling.PLURAL)
        if not is_exact and len(words) == 1 and is_frequent(words[0].folded) and not self.is_capitalized(first):
            return None  # Most candidates are of this kind, and none would be likely.
        if spelling is None or not self._has_fitting_gaps(words, expected):
            return None
        # A name may be an address itself: "/etc/hosts".
        signs = name.text[: name.words[0].start]
        start = words[0].start - len(signs) * self.text.endswith(signs, 0, words[0].start)
        if self._is_in_other_word(start, words[-1].end):
            return None
        return Place(first, end, expected, form, spelling)

    def read_word(self, index: int) -> str:
        word = self.words[index]
        return self.text[word.start : word.end]

    def read_gap(self, index: int) -> str:
        """Return the characters before the word with an index, or after the last one."""
        start = self.words[index - 1].end if index else 0
        return self.text[start : self.words[index].start if index < len(self.words) else None]

    def is_capitalized(self, index: int) -> bool:
        return self.text[self.words[index].start].isupper()

    def has_own_capital(self, index: int) -> bool:
        """Return whether a word has a capital that neither grammar nor shouting explains."""
        word = self.words[index]
        written = self.text[word.start : word.end]
        if written == written.lower() or word.folded == "i" or self.is_among_capitals(index):
            return False
        return written[1:] != written[1:].lower() or not starts_sentence(self.text, word.start)

    def is_among_capitals(self, index: int) -> bool:
        """Return whether a word and those around it are all in capitals, so that these tell nothing."""
        words = self.words[max(index - 2, 0) : index + 3]
        return len(words) > 1 and self.text[words[0].start : words[-1].end].isupper()

    def list_telling(self, first: int, end: int) -> list[int]:
        """Return the indexes in a range that aren't those of stop words."""
        return [index for index in range(first, end) if self.words[index].folded not in STOP_WORDS]

    def _has_fitting_gaps(self, words: Sequence[Word], expected: str) -> bool:
        """Return whether no punctuation is between the words, except for that of the name."""
        for before, after in pairwise(words):
            gap = self.text[before.end : after.start]
            if gap == " ":
                continue
            if gap.count("\n") > 1 or not set(_SPACE.sub("", fold(gap).text)) <= set(fold(expected).text):
                return False
        return True

    def _is_in_other_word(self, start: int, end: int) -> bool:
        if not self.text[start:end].isascii() and not has_word_edges(self.text, start, end):
            return True
        before = f"{self.text[max(0, start - NEARBY_CHARACTERS) : start]}x".rsplit(None, 1)[-1]
        after = f"x{self.text[end : end + NEARBY_CHARACTERS]}".split(None, 1)[0]
        return bool(_ADDRESS.search(before + after) or NEGATION_ENDING.match(self.text, end))


def _compare_words(words: Sequence[Word], expected: Sequence[Word]) -> Spelling | None:
    if [word.key for word in words] == [word.key for word in expected]:
        spelling = max(map(_compare_word, words, expected, strict=True))
        is_other_word = len(words) == 1 and (spelling is Spelling.TYPO or words[0].key.isdigit())
        return None if is_other_word and spelling is not Spelling.SAME else spelling
    if _list_numbers(words) != _list_numbers(expected):
        return None
    if join_keys(words) != join_keys(expected):
        return Spelling.TYPO if len(words) == len(expected) else None
    # Keys lack endings, so that "cars pet" has that of "carpet".
    written, own = ("".join(word.folded for word in side).removesuffix("s") for side in (words, expected))
    return Spelling.RESPACED if written == own else None


def _compare_word(word: Word, expected: Word) -> Spelling:
    if word.folded == expected.folded or word.folded + "s" * word.is_possessive == (
        expected.folded + "s" * expected.is_possessive
    ):
        return Spelling.SAME
    if word.key.isdigit():
        return Spelling.RESPACED
    if word.folded in list_plurals(expected.folded):
        return Spelling.PLURAL
    return Spelling.SINGULAR if expected.folded in list_plurals(word.folded) else Spelling.TYPO


def _list_numbers(words: Sequence[Word]) -> list[str]:
    return [number for word in words for number in _NUMBER.findall(word.key)]
