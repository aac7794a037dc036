"""Compare a text with its correction, sentence by sentence."""

import re

from engine.text.control_characters import remove_control_characters
from engine.text.sentences import find_sentences, split_sentences
from memql.text.cleaning import clean_message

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
    sentences = set(map(join_words, split_sentences(correction)))
    return all(
        words in sentences
        for first, last in find_sentences(original, len(original))
        if first < end and start < last and (words := join_words(original[first:last]))
    )


def has_phrase(text: str, phrase: str) -> bool:
    """Return whether the text has the words of the phrase, in a row."""
    return bool(join_words(phrase)) and f" {join_words(phrase)} " in f" {join_words(text)} "


def join_words(text: str) -> str:
    """Return the words and meaningful signs of a text in lower case, with one space between them."""
    return " ".join(_WORD.findall(remove_control_characters(text).casefold()))
