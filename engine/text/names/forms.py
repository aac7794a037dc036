"""The forms in which people write a name: whole, without its article, or only a part of it."""

import re
from collections.abc import Iterator, Sequence
from enum import IntEnum
from typing import NamedTuple

from engine.text.analyzer import STOP_WORDS, compose
from engine.text.english.names import ARTICLES
from engine.text.names.words import Word, join_keys, split_words

_SEPARATOR = re.compile(r"[:,] |[(\[|–—]| [-/] ")
_MIN_PART_LETTERS = 3


class Form(IntEnum):
    """How much of a name is written, the most telling first."""

    WHOLE = 0
    BARE = 1
    """Without its article."""
    TITLE = 2
    """What precedes a colon, a dash or a bracket."""
    SUBTITLE = 3
    BEGINNING = 4
    ENDING = 5
    """Without its first word, which is often a maker."""


class Part(NamedTuple):
    """The words of a name from the index `first` to before `end`."""

    first: int
    end: int
    form: Form


class Name:
    """A name, and the `parts` that may stand for it, by their keys. No key has the article.

    >>> list(Name("The Salt Road: Winter").parts)
    ['saltroadwinter', 'salt', 'saltroad', 'winter']
    """

    __slots__ = ("has_article", "parts", "text", "words")

    def __init__(self, text: str) -> None:
        self.text = compose(text)
        self.words = words = split_words(self.text)
        self.has_article = (
            len(words) > 1 and words[0].folded in ARTICLES and self.text[words[0].end] == " " and _can_name(words[1:])
        )
        self.parts: dict[str, Part] = {}
        for part in self._list_parts() if _can_name(words) else ():
            key = join_keys(words[part.first : part.end])
            if part.form is Form.WHOLE or self._can_shorten(key, words[part.end - 1]):
                self.parts.setdefault(key, part)

    def _list_parts(self) -> Iterator[Part]:
        words = self.words
        first = int(self.has_article)
        yield Part(first, len(words), Form.WHOLE)

        # A code has no shorter form, and neither has a name in a script without spaces.
        gaps = {index: self.text[words[index - 1].end : words[index].start] for index in range(first + 1, len(words))}
        spaces = [index for index, gap in gaps.items() if " " in gap]
        breaks = [index for index in spaces if _SEPARATOR.search(gaps[index])]
        for end in spaces:
            yield Part(first, end, Form.TITLE if end in breaks else Form.BEGINNING)
        for start, end in zip(breaks, [*breaks[1:], len(words)], strict=False):
            if "," not in gaps[start]:
                yield Part(start + (words[start].folded in ARTICLES), end, Form.SUBTITLE)
        for start in () if breaks else spaces[:-1]:
            if (start == spaces[0] or words[start - 1].is_possessive) and words[start].folded not in STOP_WORDS:
                yield Part(start, len(words), Form.ENDING)

    @staticmethod
    def _can_shorten(key: str, last: Word) -> bool:
        return len(key) >= _MIN_PART_LETTERS and not key.isdigit() and last.folded not in STOP_WORDS


def _can_name(words: Sequence[Word]) -> bool:
    """Texts are full of numbers and single letters."""
    letters = "".join([word.folded for word in words])
    return len(letters) > 1 and not letters.isdigit()
