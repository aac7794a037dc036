"""Find the places where a text may have the name of a node, and judge whether it means the name there.

People type names in any case, without accents, with a hyphen for a space, and as plurals and possessives. They also use
the same words for other things: "tofu", "will", "Michael Chang". A doubtful place counts as no mention.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from enum import IntEnum
from itertools import pairwise
from typing import NamedTuple, TypeAlias

from engine.text.analyzer import STOP_WORDS, WORD_START, compose, fold
from engine.text.english import read_words
from engine.text.english.names import CONJUNCTION, NUMBER_ENDINGS, PLURAL_ENDING, POSSESSIVE_ENDING, list_plurals
from engine.text.gazetteer import is_ordinary_word

NameKey: TypeAlias = tuple[str, ...]

_GIVEN_NAMES = read_words("given_names.common")
_WORD = re.compile(rf"(?P<word>{WORD_START.pattern})(?P<signs>[+#]+(?!\w))?(?P<owner>{POSSESSIVE_ENDING})?|&")
_SENTENCE_START = re.compile(r"(?:\A|[.!?…:;\n\r\"“”«»()\[\]{}*•|>#—–-])\W*\Z")
_ADDRESS = re.compile(r"://|\w@\w|\w[._]\w|\A[/~]")
"""What makes the characters between two spaces a link, a mail address, a file or an identifier."""
_SPACE = re.compile(r"[\s-]*")
_NEARBY_CHARACTERS = 80
_MAX_SHORT_LETTERS = 3
"""Up to this length, a name is likely to be an abbreviation of something else too."""


class Word(NamedTuple):
    """A word at some characters of a composed text. `folded` is without a possessive, and `key` without a plural."""

    start: int
    end: int
    folded: str
    key: str
    is_possessive: bool


class Certainty(IntEnum):
    """Whether some words of a text mean a name. `ORDINARY`: they are written like the ordinary words that they are."""

    NO = 0
    ORDINARY = 1
    YES = 2


def split_words(text: str) -> list[Word]:
    """Return the words of a composed text."""
    folded, words = fold(text), []
    for match in _WORD.finditer(folded.text):
        word = match["word"] + (match["signs"] or "") if match["word"] else CONJUNCTION
        start, end = folded.offsets[match.start()], folded.offsets[match.end()]
        words.append(Word(start, end, word, PLURAL_ENDING.sub("", word), bool(match["owner"])))
    return words


def create_key(name: str) -> NameKey:
    """Return what all spellings of a name share; nothing for a number or a single letter, which texts are full of.

    >>> create_key("Anton's Berries & Co.") == create_key("antons berry and co")
    True
    """
    words = split_words(compose(name))
    letters = "".join(word.folded for word in words)
    return tuple(word.key for word in words) if len(letters) > 1 and not letters.isdigit() else ()


def list_spellings(name: str) -> Iterator[set[str]]:
    """Yield, for each word that a text with the name must have, the forms in which it may have that."""
    words = [word.folded for word in split_words(compose(name))]
    for word in [each for each in words if each != CONJUNCTION] or words:
        stem = PLURAL_ENDING.sub("", word)
        yield {word, *(stem + ending for ending in NUMBER_ENDINGS)}


def _is_same_word(one: str, other: str) -> bool:
    return one == other or one in list_plurals(other) or other in list_plurals(one)


class NamingText:
    """A text that may have names. `is_in_dictionary` tells whether a word in lower case is an ordinary one."""

    def __init__(self, text: str, is_in_dictionary: Callable[[str], bool]) -> None:
        self.text, self._is_in_dictionary = compose(text), is_in_dictionary
        self.words = split_words(self.text)

    def judge(self, first: int, name: str, type_words: NameKey) -> Certainty:
        """Return whether the words from the index `first` on, which have the key of a name, mean that name.
        `type_words` are the key of its type, such as "product"."""
        name = compose(name)
        expected = split_words(name)
        words = self.words[first : first + len(expected)]
        if not self._has_same_gaps(words, name, expected) or self._is_in_address(words):
            return Certainty.NO
        if len(words) == 1:
            return self._judge_word(first, name, expected[0], type_words)
        if not all(_is_same_word(one.folded, other.folded) for one, other in zip(words, expected, strict=True)):
            return Certainty.NO
        telling = [word for word in words if word.folded not in STOP_WORDS]
        if len(telling) > 1 or not all(self._is_ordinary(word.folded) for word in telling):
            return Certainty.YES
        has_capital = any(self._is_capitalized(word) and not self._starts_sentence(word) for word in telling or words)
        return Certainty.YES if has_capital else Certainty.ORDINARY if telling else Certainty.NO

    def _judge_word(self, index: int, name: str, expected: Word, type_words: NameKey) -> Certainty:
        word = self.words[index]
        is_given_name = expected.folded in _GIVEN_NAMES
        # "Window" isn't "Windows", and "Roberts" isn't "Robert".
        if word.folded != expected.folded and (is_given_name or word.folded not in list_plurals(expected.folded)):
            return Certainty.NO
        if self._is_in_longer_name(index, type_words):
            return Certainty.NO
        is_short = expected.folded.isascii() and expected.folded.isalpha() and len(name) <= _MAX_SHORT_LETTERS
        is_ordinary = self._is_ordinary(word.folded) or self._is_ordinary(expected.folded)
        if not is_ordinary and not is_short:
            return Certainty.YES
        written = self.text[word.start : word.end]
        if name.isupper():
            is_marked = written.startswith(name) and not self._is_among_capitals(index)
        else:
            is_own_capital = not self._starts_sentence(word) or not is_ordinary
            is_own_capital |= is_given_name and not is_ordinary_word(expected.folded)
            is_marked = self._is_capitalized(word) and is_own_capital and not self._is_among_capitals(index)
        return Certainty.YES if is_marked else Certainty.NO if word.folded in STOP_WORDS else Certainty.ORDINARY

    def _is_ordinary(self, word: str) -> bool:
        return is_ordinary_word(word) or self._is_in_dictionary(word) or self._is_in_dictionary(word.removesuffix("s"))

    def _has_same_gaps(self, words: Sequence[Word], name: str, expected: Sequence[Word]) -> bool:
        """Return whether no punctuation is between the words, except for that of the name."""
        for (one, other), (before, after) in zip(pairwise(words), pairwise(expected), strict=True):
            gap, own = (fold(it).text for it in (self.text[one.end : other.start], name[before.end : after.start]))
            if gap.count("\n") > 1 or not set(_SPACE.sub("", gap)) <= set(own):
                return False
        return True

    def _is_in_address(self, words: Sequence[Word]) -> bool:
        start, end = words[0].start, words[-1].end
        before = f"{self.text[max(0, start - _NEARBY_CHARACTERS) : start]}x".split()[-1]
        after = f"x{self.text[end : end + _NEARBY_CHARACTERS]}".split()[0]
        return _ADDRESS.search(before + after) is not None

    def _is_in_longer_name(self, index: int, type_words: NameKey) -> bool:
        """Return whether a word with a capital has another beside it, as in "Michael Chang"."""
        word = self.words[index]
        if not self._is_capitalized(word) or self._is_among_capitals(index):
            return False
        for other in self._list_neighbours(index):
            left, right = sorted((word, other))
            is_joined = self.text[left.end : right.start] in (" ", "-") and not left.is_possessive
            if not is_joined or not self._is_capitalized(other) or other.key in type_words or len(other.folded) == 1:
                continue
            is_plain_start = other is left and self._starts_sentence(other) and other.folded not in _GIVEN_NAMES
            if not (is_plain_start and self._is_sentence_opener(other.folded)) or self._is_heading(other, word):
                return True
        return False

    def _is_sentence_opener(self, word: str) -> bool:
        """Return whether a word has its capital only for being the first: it is ordinary, in any of its forms."""
        return self._is_ordinary(word) or any(self._is_in_dictionary(word[:-size]) for size in (1, 2, 3))

    def _is_heading(self, first: Word, second: Word) -> bool:
        """Return whether two words are all of a heading, in which each has a capital: "Broiled Seafood:"."""
        is_last = self.text[second.end : second.end + 1] in ("", ":", "*", "\n")
        return is_last and first.folded not in STOP_WORDS and self._is_ordinary(second.folded)

    def _is_among_capitals(self, index: int) -> bool:
        """Return whether a word and its neighbours are all in capitals, so that these tell nothing."""
        words = [self.words[index], *self._list_neighbours(index)]
        return len(words) > 1 and all(self.text[each.start : each.end].isupper() for each in words)

    def _list_neighbours(self, index: int) -> list[Word]:
        return [*self.words[max(index - 1, 0) : index], *self.words[index + 1 : index + 2]]

    def _is_capitalized(self, word: Word) -> bool:
        return self.text[word.start].isupper()

    def _starts_sentence(self, word: Word) -> bool:
        return _SENTENCE_START.search(self.text[max(0, word.start - _NEARBY_CHARACTERS) : word.start]) is not None
