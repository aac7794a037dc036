"""Split a message into sentences. Line breaks separate too, as in lists, but not within a paragraph that was wrapped.

Stored vectors and annotations refer to these spans. Releases up to 0.6 also cut after most abbreviations, so a sentence
may be stored in parts. No other cut may be added or moved."""

import re
from collections.abc import Container, Iterator

from engine.text.abbreviations import continues_sentence
from engine.text.english.grammar import ABBREVIATION
from engine.text.passages import Span

MAX_SENTENCE_CHARACTERS = 600
"""A longer one is cut between words."""
_BOUNDARY = re.compile(r"[.!?؟][\"')\]»”’*]{0,3}\s+|[。！？][」』）]?\s*|\n\s*")
_MIN_WRAPPED_LINE = 50


def split_sentences(text: str) -> list[str]:
    """Return the texts of the sentences, each whole, however long it is."""
    return [text[start:end] for start, end in find_sentences(text, len(text))]


def find_sentences(text: str, max_characters: int = MAX_SENTENCE_CHARACTERS, starts: Container[int] = ()) -> list[Span]:
    """Return the spans of the sentences in their order, without the white space around them. `starts` are the
    characters at which stored sentences begin, even after an abbreviation."""
    ends = (end for end in _find_ends(text) if end in starts or not continues_sentence(text, end))
    return _cut(text, ends, max_characters)


def find_sentence_parts(text: str, max_characters: int = MAX_SENTENCE_CHARACTERS) -> list[Span]:
    """Return the spans of the smallest parts that any release has annotated or hidden as a sentence."""
    return _cut(text, _find_ends(text), max_characters)


def _cut(text: str, ends: Iterator[int], max_characters: int) -> list[Span]:
    spans, start = [], 0
    for end in (*ends, len(text)):
        while start < end:
            cut = end
            if end - start > max_characters:
                cut = text.rfind(" ", start, start + max_characters) + 1 or start + max_characters
            part = text[start:cut]
            if part.strip():
                spans.append((cut - len(part.lstrip()), start + len(part.rstrip())))
            start = cut
    return spans


def _find_ends(text: str) -> Iterator[int]:
    for boundary in _BOUNDARY.finditer(text):
        start, end = boundary.span()
        if boundary[0] == "\n" and text[end : end + 1].islower():
            line = text[max(0, start - _MIN_WRAPPED_LINE) : start]
            if len(line) == _MIN_WRAPPED_LINE and "\n" not in line and line.rstrip("\r,")[-1:].isalpha():
                continue
        if boundary[0] != ". " or not ABBREVIATION.search(text, max(0, start - 10), start):
            yield end
