"""Excerpts of events: what fits into a request to a language model, and the sentence that a reply quotes."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from engine.model.state import ItemState
from engine.text.control_characters import blank_control_characters
from engine.text.event_text import read_content
from engine.text.sentences import find_sentences

_UP_TO_WORD = re.compile(r".*\s", re.DOTALL)
"""What comes before the last word of a text."""
_OMISSION = re.compile(r" {64,}")
"""What isn't sent is replaced by spaces, so that the rest keeps its characters."""
_MESSAGES_BETWEEN = 2


@dataclass(frozen=True, slots=True)
class Excerpt:
    """A part of an event's text: its characters from `start` to `end`."""

    event: ItemState
    start: int
    end: int

    @property
    def text(self) -> str:
        return _text(self.event)[self.start : self.end]

    @property
    def sent_text(self) -> str:
        return _OMISSION.sub(" […] ", self.text)


def _text(event: ItemState) -> str:
    return blank_control_characters(read_content(event))


def group_excerpts(events: Iterable[ItemState], max_characters: int) -> Iterator[list[Excerpt]]:
    """Iterate over the texts of events in groups of up to `max_characters`. Only a longer text is divided, between
    sentences if possible."""
    group: list[Excerpt] = []
    characters = 0
    for event in events:
        for excerpt in _split_text(Excerpt(event, 0, len(_text(event))), max_characters):
            if group and characters + len(excerpt.sent_text) > max_characters:
                yield group
                group, characters = [], 0
            group.append(excerpt)
            characters += len(excerpt.sent_text)
    if group:
        yield group


def split_excerpt(excerpt: Excerpt) -> list[Excerpt]:
    """Divide an excerpt into parts with at most two thirds of its text, between sentences if possible."""
    return list(_split_text(excerpt, len(excerpt.sent_text) * 2 // 3))


def _split_text(excerpt: Excerpt, max_characters: int) -> Iterator[Excerpt]:
    event, start = excerpt.event, excerpt.start
    text = _text(event)[: excerpt.end]
    is_too_long = len(excerpt.sent_text) > max_characters
    while is_too_long and len(text) - start > max_characters:
        window = text[start : start + max_characters]
        # One more character shows whether a sentence begins at the window's end.
        sentences, words = find_sentences(f"{window}A", max_characters + 1), _UP_TO_WORD.match(window)
        end = start + (sentences[-1][0] if len(sentences) > 1 else words.end() if words else max_characters)
        if text[start:end].strip():
            yield Excerpt(event, start, end)
        start = end
    if text[start:].strip():
        yield Excerpt(event, start, len(text))


def find_earlier_excerpts(events: Sequence[ItemState], first: Excerpt, max_characters: int) -> list[Excerpt]:
    """Return the end of what comes before an excerpt, up to `max_characters`, in order. `events` are those of its
    stream in order."""
    index = next(index for index, event in enumerate(events) if event.id == first.event.id)
    excerpts: list[Excerpt] = []
    for event, end in [
        (first.event, first.start),
        *((event, len(_text(event))) for event in events[:index][::-1]),
    ]:
        size = len(Excerpt(event, 0, end).sent_text) if max_characters > 0 else end
        start = 0 if size <= max_characters else end - max_characters
        if start < end:
            excerpts.append(Excerpt(event, start, end))
        max_characters -= min(size, max_characters)
    return excerpts[::-1]


def find_context(events: Sequence[ItemState], group: Sequence[Excerpt], max_characters: int) -> list[Excerpt]:
    """Return what comes before a group of excerpts, and the last unread messages before each further one, such as the
    question that it answers. Together they have up to `max_characters`."""
    indexes = {event.id: index for index, event in enumerate(events)}
    between, room = [], max_characters * 3 // 4
    for previous, excerpt in pairwise(group):
        for event in events[indexes[previous.event.id] + 1 : indexes[excerpt.event.id]][-_MESSAGES_BETWEEN:]:
            whole = Excerpt(event, 0, len(_text(event)))
            if 0 < (size := len(whole.sent_text)) <= room:
                between.append(whole)
                room, max_characters = room - size, max_characters - size
    return [*find_earlier_excerpts(events, group[0], max_characters), *between]


def find_words(text: str, quote: str) -> tuple[int, int] | None:
    """Return the characters of a quotation, or None if it isn't from this text. Only differences in case, spaces and
    punctuation marks are allowed."""
    if not (words := re.findall(r"\w+", quote)):
        return None
    if (start := text.find(quote.strip())) >= 0:
        return start, start + len(quote.strip())
    pattern = r"\W+".join(words)
    match = re.search(rf"\b{pattern}\b", text, re.IGNORECASE)
    return match.span() if match else None


def find_sentence(text: str, quote: str) -> tuple[int, int] | None:
    """Return the characters of the sentences that a quotation is from, or None like `find_words`."""
    if (span := find_words(text, quote)) is None:
        return None
    start, end = span
    for sentence_start, sentence_end in find_sentences(text):
        if sentence_start < start < sentence_end:
            start = sentence_start
        if sentence_start < end < sentence_end:
            end = sentence_end
    return start, end
