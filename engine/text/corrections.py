"""Compare a text with its correction, sentence by sentence."""

import re
from collections.abc import Iterable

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


def locate_sentences(text: str, sentences: Iterable[str]) -> list[tuple[int, int]]:
    """Return the characters at which a text has any of these sentences."""
    wanted = {join_words(each) or each for each in sentences}
    # A very long sentence is split where a message is annotated, and whole where it is compared.
    spans = {*find_sentences(text), *find_sentences(text, len(text))}
    return sorted(span for span in spans if (join_words(part := text[slice(*span)]) or part) in wanted)


def find_quoted_sentences(text: str, quote: str) -> list[str]:
    """Return the sentences of a text that have the words of a quote, in a row."""
    return [sentence for sentence in split_sentences(text) if has_phrase(sentence, quote)]


def remove_sentences(text: str, sentences: Iterable[str]) -> str:
    """Return a text without these sentences; nothing if no word is left."""
    rest, last = "", 0
    for start, end in locate_sentences(text, sentences):
        rest, last = rest + text[last:start].lstrip(" "), max(last, end)
    rest = (rest + text[last:].lstrip(" ")).strip() if last else text
    return rest if join_words(rest) else ""


def find_removed_sentences(original: str, correction: str) -> list[str]:
    """Return the sentences that a correction has lost, if it has no new word."""
    before, after = join_words(original), f" {join_words(correction)} "
    if not set(after.split()) <= set(before.split()):
        return []
    sentences = (original[start:end] for start, end in find_sentences(original))
    return [each for each in sentences if join_words(each) and f" {join_words(each)} " not in after]


def has_phrase(text: str, phrase: str) -> bool:
    """Return whether the text has the words of the phrase, in a row."""
    return bool(join_words(phrase)) and f" {join_words(phrase)} " in f" {join_words(text)} "


def join_words(text: str) -> str:
    """Return the words and meaningful signs of a text in lower case, with one space between them."""
    return " ".join(_WORD.findall(remove_control_characters(text).casefold()))
