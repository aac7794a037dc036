"""Compare a text with its correction, sentence by sentence."""

import re

from engine.text.control_characters import remove_control_characters
from memql.text.cleaning import clean_message

_SENTENCE = re.compile(r"\S.*?(?:[.!?…]+(?=\s|\Z)|[。！？]|(?=\n)|\Z)")
_WORD = re.compile(r"[-+]?\w+[+#]*|[?%$€£<>]")
"""A word or a sign that changes the meaning. Case, spaces and other punctuation don't."""


def still_says(correction: str, original: str, span: tuple[int, int] | None = None) -> bool:
    """Return whether the correction has the sentences of the original: all, or those that overlap the characters
    `span`. "I live in Porto! I like tea." still says the first sentence of "I live in Porto. I like jazz."
    """
    # A memory has the clean text of its event.
    cleaned = clean_message(original)
    start, end = cleaned.move(*(span or (0, len(original))))
    correction, original = clean_message(correction).text, cleaned.text
    sentences = {_words(match[0]) for match in _SENTENCE.finditer(correction)}
    return all(
        _words(match[0]) in sentences
        for match in _SENTENCE.finditer(original)
        if match.start() < end and start < match.end() and _words(match[0])
    )


def has_phrase(text: str, phrase: str) -> bool:
    """Return whether the text has the words of the phrase, in a row."""
    return bool(_words(phrase)) and f" {_words(phrase)} " in f" {_words(text)} "


def _words(text: str) -> str:
    return " ".join(_WORD.findall(remove_control_characters(text).casefold()))
