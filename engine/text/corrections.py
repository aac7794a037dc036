"""Compare a text with its correction, sentence by sentence."""

import re
from collections.abc import Iterable
from difflib import SequenceMatcher

from rapidfuzz.distance import OSA
from rapidfuzz.fuzz import partial_ratio

from engine.text.control_characters import remove_control_characters
from engine.text.sentences import find_sentence_parts, find_sentences, split_sentences
from memql.text.cleaning import clean_message

_LONG_WORD = 7
"""Letters from which a word may have two typos, and not just one."""
_MIN_QUOTE_RATIO = 85
"""Percent of its characters that a text must have in a row to contain a phrase, despite typos."""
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
    sentences = {join_words(correction[slice(*span)]) for span in find_sentence_parts(correction, len(correction))}
    return all(
        words in sentences
        for first, last in find_sentence_parts(original, len(original))
        if first < end and start < last and (words := join_words(original[first:last]))
    )


def locate_sentences(text: str, sentences: Iterable[str]) -> list[tuple[int, int]]:
    """Return the characters at which a text has any of these sentences."""
    wanted = {join_words(each) or each for each in sentences}
    # A very long sentence is split where a message is annotated, and whole where it is compared.
    splitters = find_sentences, find_sentence_parts
    spans = {span for find_spans in splitters for span in (*find_spans(text), *find_spans(text, len(text)))}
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
    sentences = (original[start:end] for start, end in find_sentence_parts(original))
    return [each for each in sentences if join_words(each) and f" {join_words(each)} " not in after]


def repeat_correction(original: str, correction: str, edit: str) -> str:
    """Return an edit of a text with the sentences reworded or added as a correction of that text has them. Where the
    edit changes more than typos in the same sentences, it wins.

    >>> repeat_correction("I live in Porto. Thnks", "I live in Braga. Thnks", "I live in Porto. Thanks")
    'I live in Braga. Thanks'
    """
    old, new = split_sentences(original), split_sentences(correction)
    for change, first, last, new_first, new_last in SequenceMatcher(None, old, new).get_opcodes():
        before, after = join_words(" ".join(old[first:last])), " ".join(new[new_first:new_last])
        if change == "insert" and not has_phrase(edit, after):
            edit = f"{edit} {after}" if first else f"{after} {edit}"
        elif change == "replace" and not has_phrase(edit, after):
            spans = find_sentences(edit)
            for (start, _), (_, end) in zip(spans, spans[last - first - 1 :], strict=False):
                if differ_by_typos(before, join_words(edit[start:end])):
                    edit = edit[:start] + after + edit[end:]
                    break
    return edit


def differ_by_typos(one: str, other: str) -> bool:
    """Return whether two phrases are the same apart from spaces and typos."""
    words, other_words = one.split(), other.split()
    if len(words) != len(other_words):
        return "".join(words) == "".join(other_words)
    return all(old == new or _is_typo(old, new) for old, new in zip(words, other_words, strict=True))


def _is_typo(old: str, new: str) -> bool:
    """Another digit is no typo, nor is another character of a script such as Chinese."""
    return all(map(str.islower, old + new)) and OSA.distance(old, new) <= 1 + (len(new) >= _LONG_WORD)


def has_phrase(text: str, phrase: str) -> bool:
    """Return whether the text has the words of the phrase, in a row."""
    return bool(join_words(phrase)) and f" {join_words(phrase)} " in f" {join_words(text)} "


def has_similar_phrase(text: str, phrase: str) -> bool:
    """Return whether the text has the phrase, despite typos."""
    return partial_ratio(join_words(phrase), join_words(text)) >= _MIN_QUOTE_RATIO


def join_words(text: str) -> str:
    """Return the words and meaningful signs of a text in lower case, with one space between them."""
    return " ".join(_WORD.findall(remove_control_characters(text).casefold()))
