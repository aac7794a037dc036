"""Split a long text into passages: overlapping parts, cut between sentences, that are short enough to be embedded."""

import re
from collections.abc import Callable, Iterator, Sequence
from itertools import pairwise

Span = tuple[int, int]
"""The characters of a part of a text: the first, and the one after the last."""
type TokenCounter = Callable[[Sequence[str]], Sequence[int]]
"""Returns the number of tokens of each text."""

PASSAGE_TOKENS = 128
"""Tokens of a passage. Of texts made of 40 messages each, among single messages, full-text search finds 85 % at rank 10
by such passages, 78 % by twice as long ones and 40 % by the entire texts. By MiniLM, short passages are better too."""
CHARACTERS_PER_TOKEN = 4
"""Characters of an English token, for estimates."""
_MAX_OVERLAP = 0.2
"""Largest part of a passage that the next one repeats, so that a sentence is embedded with some of its context."""
_SENTENCE_END = re.compile(r"[.!?؟…]['\")\]»”’]*\s+(?![a-z])|[。！？]['\")」』）]*\s*|\n\s*")
_WORD_END = re.compile(r"\s+")


def estimate_tokens(texts: Sequence[str]) -> list[int]:
    return [len(text) // CHARACTERS_PER_TOKEN + 1 for text in texts]


def split_passages(text: str, max_tokens: int, count_tokens: TokenCounter) -> list[Span]:
    """Return the passages of a text, in order. Each has at most `max_tokens`; a shorter text is a single passage."""
    if len(text) <= max_tokens:
        return [(0, len(text))]
    edges = [0, *(match.end() for match in _SENTENCE_END.finditer(text)), len(text)]
    sentences = [(start, end) for start, end in pairwise(edges) if start < end]
    counts = list(count_tokens([text[start:end] for start, end in sentences]))
    if sum(counts) <= max_tokens:
        return [(0, len(text))]
    for index in reversed([index for index, count in enumerate(counts) if count > max_tokens]):
        # Without spaces, or in scripts with several tokens a character, even a short part can have many tokens.
        parts = list(_cut_sentence(text, *sentences[index], max(1, max_tokens // CHARACTERS_PER_TOKEN)))
        sentences[index : index + 1] = parts
        counts[index : index + 1] = count_tokens([text[start:end] for start, end in parts])
    return [
        (start, start + len(text[start:end].rstrip()))
        for start, end in _join_sentences(sentences, counts, max_tokens)
        if not text[start:end].isspace()
    ]


def _cut_sentence(text: str, start: int, stop: int, max_characters: int) -> Iterator[Span]:
    """Yield parts that are as long as `max_characters` allows, cut after words. Longer words are cut anywhere."""
    while stop - start > max_characters:
        ends = [match.end() for match in _WORD_END.finditer(text, start, start + max_characters)]
        end = ends[-1] if ends else start + max_characters
        yield start, end
        start = end
    yield start, stop


def _join_sentences(sentences: Sequence[Span], counts: Sequence[int], max_tokens: int) -> Iterator[Span]:
    first, total = 0, 0
    for index, count in enumerate(counts):
        if total + count > max_tokens and index > first:
            yield sentences[first][0], sentences[index - 1][1]
            max_overlap = min(int(max_tokens * _MAX_OVERLAP), max_tokens - count)
            overlap, start = 0, index
            while start - 1 > first and overlap + counts[start - 1] <= max_overlap:
                start -= 1
                overlap += counts[start]
            first, total = start, overlap
        total += count
    yield sentences[first][0], sentences[-1][1]
