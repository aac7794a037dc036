"""Check that the words of a model's reply come from the texts that it is about."""

import re
import unicodedata
from collections.abc import Iterable

_WORD = re.compile(r"[^\W_]+")
_FUNCTION_WORDS = frozenset(
    "a an the s t is are was were be been has have had do does did will not no longer to of in on at for with from by "
    "as and his her their its".split()
)
"""English words that a sentence needs when it is put into the third person."""
_MIN_STEM, _MAX_ENDING = 4, 3
"""Letters that two forms of a word have in common, and those in which they may differ."""


class SourceWords:
    """The words of some texts."""

    def __init__(self, texts: Iterable[str]) -> None:
        self._text = "".join(f" {word}" for text in texts for word in _WORD.findall(_fold(text))) + " "

    def covers(self, text: str) -> bool:
        """Return whether all words of a text are among them. Those in lower case may have another ending."""
        return all(self._has_word(word) for word in _WORD.findall(unicodedata.normalize("NFKC", text)))

    def covers_names(self, text: str) -> bool:
        """Return whether the numbers of a text are among them, and its capitalized words that begin no sentence."""
        sentences = (_WORD.findall(sentence) for sentence in re.split(r"[.!?]\s", text))
        return all(
            self._has_word(word)
            for words in sentences
            for number, word in enumerate(words)
            if word[0].isdigit() or (number and word[0].isupper())
        )

    def _has_word(self, word: str) -> bool:
        folded = _fold(word)
        if f" {folded} " in self._text or folded in _FUNCTION_WORDS:
            return True
        if not word.isascii() and word.lower() == word.upper():
            return folded in self._text  # Scripts without case often have no spaces, or join particles to words.
        if not word.isalpha():
            return False
        if not word.islower():
            return f" {folded}s " in self._text
        stem = folded[: max(_MIN_STEM, len(folded) - _MAX_ENDING)]
        return f" {folded.removesuffix('s')} " in self._text or (len(stem) >= _MIN_STEM and f" {stem}" in self._text)


def _fold(text: str) -> str:
    return unicodedata.normalize("NFKC", text).casefold()
