"""Cheap measures of how much a text tells, in every script: the names that it has, and the part of it that asks."""

import re
from itertools import islice

MAX_NAMES = 3
"""Names that count: more of them don't mean that a text tells more."""
_WORD_WITHIN_SENTENCE = re.compile(r"(?<=[^\W\d_] |, )[^\W\d_]{2,}")
_ASCII_NAME = re.compile(r"[A-Z](?<=[A-Za-z] .|, .)[a-z]")
"""The beginning of a name. Texts in ASCII are searched five times faster for it than for all words."""
_FINAL_MARK = re.compile("[.!?。！？؟…]")


def count_names(text: str) -> int:
    """Return the number of names, up to `MAX_NAMES`: words within a sentence that start with a capital letter."""
    if text.isascii():
        return min(len(_ASCII_NAME.findall(text)), MAX_NAMES)
    words = (match[0] for match in _WORD_WITHIN_SENTENCE.finditer(text))
    return sum(1 for _ in islice((word for word in words if word[0].isupper() and word[1].islower()), MAX_NAMES))


def question_share(text: str) -> float:
    """Return which part of a text is questions, from 0 to 1: all of it if its last mark asks for a reply."""
    if "?" not in text and "？" not in text and "؟" not in text:  # Most texts ask nothing.
        return 0.0
    start = length = 0
    mark = ""
    for match in _FINAL_MARK.finditer(text):
        mark = match[0]
        if mark in "?？؟":
            length += match.end() - start
        start = match.end()
    return 1.0 if mark in "?？؟" else length / len(text)
