"""Check that the names and numbers of a model's reply come from the texts that it is about."""

import re
import unicodedata
from collections.abc import Iterable, Iterator
from decimal import Decimal
from itertools import pairwise

from engine.text.analyzer import STOP_WORDS, separate_words
from engine.text.english import read_words
from engine.text.english.grammar import FACTORS, GERMAN, NUMERALS
from engine.text.english.names import PLACE_ADJECTIVE, PLACE_ENDINGS
from engine.text.sentences import split_sentences

_WORD = re.compile(r"[^\W\d_]+")
_UNSPACED = re.compile("[\u0e00-\u0eff\u3040-\u9fff\uac00-\ud7af]+")
"""Scripts that have no spaces, or join particles to words."""
_POSSESSIVE = re.compile("[的の]")
"""What follows it in such a script is a role, and no name."""
_FUNCTION_WORDS = STOP_WORDS | read_words("words.grounding.function_words")
_NUMBER = re.compile(r"(\d{1,30}(?:[.,'’]\d{3}(?!\d))*)((?:[.,]\d{1,30})?)(?: ?([a-z]+|[万千]))?")
_COUNTS = read_words("words.grounding.counts")
_STEM_LETTERS, _MAX_ENDING = 4, 2
"""Letters that two forms of a word have in common, and those in which two cases of a name may differ."""


class SourceWords:
    """The words and numbers of some texts."""

    def __init__(self, texts: Iterable[str]) -> None:
        self._text = _fold("\n".join(texts))
        words = _split_words(self._text)
        self._words = frozenset(words)
        self._compounds = frozenset(map("".join, pairwise(words)))
        self._numbers = {
            *find_numbers(self._text),
            *(digits.lstrip("0") or "0" for digits in re.findall(r"\d+", self._text)),
            *(NUMERALS[word] for word in NUMERALS.keys() & {*self._words, *self._text}),
        }

    def covers_names(self, text: str) -> bool:
        """Return whether the names and numbers of a text are among them."""
        return all(map(self.has_detail, find_details(text)))

    def has_detail(self, detail: str) -> bool:
        """Return whether a result of `find_details` or `find_name_parts` is among them, in any case."""
        word = _fold(detail)
        if word[0].isdigit():
            return word in self._numbers
        if word in self._compounds or not self._words.isdisjoint((word, f"{word}s", word.removesuffix("s"))):
            return True
        if word.isascii():
            origin = PLACE_ADJECTIVE.fullmatch(word)
            return origin is not None and any(origin[1] + ending in self._words for ending in PLACE_ENDINGS)
        # Other languages decline names.
        return (word if _UNSPACED.match(word) else word[: max(_STEM_LETTERS, len(word) - _MAX_ENDING)]) in self._text


def find_details(text: str, quotation: str = "") -> list[str]:
    """Return the numbers of a text, and its capitalized words that begin no sentence. German capitalizes all nouns, so
    if the text or its quotation is German, only the numbers are returned.

    >>> find_details("Ada pays Norvik 22k.")
    ['22000', 'Norvik']
    """
    parts = () if GERMAN.search(f"{text} {quotation}") else text.split(": ")
    sentences = (sentence for part in parts for sentence in split_sentences(part))
    return [*find_numbers(text), *(word for each in sentences for word in _split_words(each)[1:] if _is_name(word))]


def may_be_english(text: str) -> bool:
    """Return False for a text with German words or with letters that English lacks."""
    return not GERMAN.search(text) and all(word.isascii() for word in _split_words(text))


def find_name_parts(name: str) -> list[str]:
    """Return the parts of a name that need a source: all but words in lower case, such as "sister"."""
    name = _POSSESSIVE.split(name)[0]
    return [*find_numbers(name), *(word for word in _split_words(name) if _is_name(word) or _UNSPACED.match(word))]


def find_numbers(text: str) -> Iterator[str]:
    """Yield the numbers of a text in one form: 22000 for "22,000", "22.000" and "22k"."""
    text = _fold(text)
    for whole, fraction, unit in _NUMBER.findall(text):
        number = Decimal(re.sub(r"\D", "", whole) + fraction.replace(",", ".")) * FACTORS.get(unit, 1)
        yield f"{number.normalize():f}"
    yield from (NUMERALS[word] for word in _split_words(text) if word in _COUNTS)


def find_stems(text: str) -> set[str]:
    """Return the beginnings of the words that have a meaning. Texts about the same mostly share one."""
    return {word.removesuffix("s")[:_STEM_LETTERS] for word in set(separate_words(text).split()) - _FUNCTION_WORDS}


def _is_name(word: str) -> bool:
    return word[0].isupper() and word.lower() not in _FUNCTION_WORDS


def _split_words(text: str) -> list[str]:
    return _WORD.findall(_UNSPACED.sub(r" \g<0> ", unicodedata.normalize("NFKC", text)))


def _fold(text: str) -> str:
    return unicodedata.normalize("NFKC", text).casefold()
