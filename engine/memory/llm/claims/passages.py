"""The texts of one call as numbered sentences, so that a reply names its source by a number and needn't quote it."""

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import groupby
from typing import NamedTuple

from engine.memory.llm.findings import Source
from engine.model.documents import format_header, is_section, read_metadata
from engine.model.state import ItemState
from engine.text.control_characters import blank_control_characters
from engine.text.event_text import clean_content
from engine.text.sentences import find_sentences
from engine.text.speakers import find_author_name
from memql.text.cleaning import clean_text

MAX_DOCUMENTS = 8
"""In one call. A short note is dense with values, and a reply has only so much room."""
_MAX_CONTEXT_SENTENCES = 12


@dataclass(frozen=True, eq=False)
class Text:
    """An event, with spaces in place of what must not be read. Unless it `is_read`, it only explains the others."""

    event: ItemState
    is_read: bool

    @cached_property
    def heading(self) -> str:
        """The title and headings of a section, or the speaker of a message. Any sentence of it may be about them."""
        if is_section(self.event):
            return clean_text(format_header(read_metadata(self.event))).text.strip()
        return find_author_name(self.event) or ""

    @cached_property
    def sentences(self) -> Sequence[Sentence]:
        content = clean_content(self.event)
        text = blank_control_characters(content.text)
        return [
            Sentence(self, " ".join(text[start:end].split()), content.locate(start, end))
            for start, end in find_sentences(text)
        ]


class Sentence(NamedTuple):
    """`span` has its characters in the recorded event."""

    parent: Text
    text: str
    span: tuple[int, int]

    @property
    def stream(self) -> int:
        return self.parent.event.stream

    @property
    def source(self) -> Source:
        return Source(self.parent.event.id, self.span)


@dataclass(frozen=True, slots=True)
class Passage:
    """The sentences of one call in their order, numbered from 1. Those that aren't `new` only explain the others."""

    sentences: Sequence[Sentence]
    new: Sequence[Sentence]

    def get_sentence(self, number: int) -> Sentence | None:
        return self.sentences[number - 1] if 0 < number <= len(self.sentences) else None

    def list_before(self, sentence: Sentence, count: int) -> list[Sentence]:
        """Return up to so many sentences before one in its conversation or document, the nearest first."""
        earlier = reversed(self.sentences[: self.sentences.index(sentence)])
        return [other for other in earlier if other.stream == sentence.stream][:count]


class PassageBuilder:
    """Divides the texts of a conversation or of some documents, each given in its order, among calls."""

    def __init__(self, texts: Sequence[Text], context_characters: int) -> None:
        self._by_stream: defaultdict[int, list[Sentence]] = defaultdict(list)
        for text in texts:
            self._by_stream[text.event.stream] += text.sentences
        self._indexes = {sentence: index for own in self._by_stream.values() for index, sentence in enumerate(own)}
        self._context_characters = context_characters

    def group(self, max_characters: int) -> list[list[Sentence]]:
        """Return the sentences to read in groups. Small documents share one."""
        groups: list[list[Sentence]] = []
        for sentences in self._by_stream.values():
            parts = list(_divide([sentence for sentence in sentences if sentence.parent.is_read], max_characters))
            if groups and len(parts) == 1 and _has_room(groups[-1], parts[0], max_characters):
                groups[-1] += parts[0]
            else:
                groups += parts
        return groups

    def build(self, new: Sequence[Sentence]) -> Passage:
        """Return a group with the sentences that explain it."""
        parts = split_streams(new)
        room = self._context_characters // len(parts)
        return Passage([sentence for part in parts for sentence in self._add_context(part, room)], new)

    def _add_context(self, new: Sequence[Sentence], room: int) -> list[Sentence]:
        """Return sentences of one stream with those that come shortly before any of them, the nearest first while there
        is room. A text that is divided keeps its beginning, which names its subject, and a document its date."""
        sentences = self._by_stream[new[0].stream]
        own = {self._indexes[sentence] for sentence in new}
        distances = {self._indexes[new[0].parent.sentences[0]]: 0}
        if is_section(new[0].parent.event):
            distances[0] = 0

        distance = 0
        for index in range(max(own), -1, -1):
            distance = 0 if index in own else distance + 1
            distances.setdefault(index, distance)

        included = set(own)
        for index in sorted(distances.keys() - own, key=lambda index: (distances[index], -index)):
            room -= len(sentences[index].text)
            if room < 0 or distances[index] > _MAX_CONTEXT_SENTENCES:
                break
            included.add(index)
        return [sentences[index] for index in sorted(included)]


def _divide(sentences: Sequence[Sentence], max_characters: int) -> Iterator[list[Sentence]]:
    """Yield groups of about equal length: a short last one would cost a call too."""
    total = count_characters(sentences)
    size = total / math.ceil(total / max_characters) if total else 0

    group: list[Sentence] = []
    characters = 0
    for sentence in sentences:
        group.append(sentence)
        characters += len(sentence.text)
        if characters >= size:
            yield group
            group = []
            characters = 0
    if group:
        yield group


def _has_room(group: Sequence[Sentence], document: Sequence[Sentence], max_characters: int) -> bool:
    fits = count_characters(group) + count_characters(document) <= max_characters
    return fits and is_section(document[0].parent.event) and len(split_streams(group)) < MAX_DOCUMENTS


def count_fitting_documents(sizes: Sequence[int], max_characters: int, calls: int) -> int:
    """Return how many documents with these numbers of characters fit into some calls; at least one."""
    room = places = 0
    for count, size in enumerate(sizes):
        if size > room or not places:
            calls -= math.ceil(size / max_characters)
            room = max_characters
            places = MAX_DOCUMENTS
        if calls < 0:
            return max(count, 1)
        room -= size
        places -= 1
    return len(sizes)


def split_streams(sentences: Sequence[Sentence]) -> list[list[Sentence]]:
    """Return the sentences of each conversation or document."""
    return [list(own) for _, own in groupby(sentences, lambda sentence: sentence.stream)]


def count_characters(sentences: Iterable[Sentence]) -> int:
    return sum(len(sentence.text) for sentence in sentences)
