"""The texts of one call as numbered sentences, so that a reply names its source by a number and needn't quote it."""

import math
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from engine.memory.llm.findings import Source
from engine.model.documents import format_header, is_section, read_metadata
from engine.model.state import ItemState
from engine.text.control_characters import blank_control_characters
from engine.text.event_text import clean_content
from engine.text.sentences import find_sentences
from engine.text.speakers import find_author_name
from memql.text.cleaning import clean_text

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
    def sentences(self) -> Sequence["Sentence"]:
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
    def source(self) -> Source:
        return Source(self.parent.event.id, self.span)


@dataclass(frozen=True, slots=True)
class Passage:
    """The sentences of one call in their order, numbered from 1. Those that aren't `new` only explain the others."""

    sentences: Sequence[Sentence]
    new: Sequence[Sentence]

    def get_sentence(self, number: int) -> Sentence | None:
        return self.sentences[number - 1] if 0 < number <= len(self.sentences) else None


class PassageBuilder:
    """Divides some texts of one conversation or document, given in their order, among calls."""

    def __init__(self, texts: Sequence[Text], context_characters: int) -> None:
        self._sentences = [sentence for text in texts for sentence in text.sentences]
        self._indexes = {sentence: index for index, sentence in enumerate(self._sentences)}
        self._context_characters = context_characters

    def group(self, max_characters: int) -> Iterator[list[Sentence]]:
        """Yield the sentences to read, in groups of about equal length: a short last one would cost a call too."""
        new = [sentence for sentence in self._sentences if sentence.parent.is_read]
        total = count_characters(new)
        size = total / math.ceil(total / max_characters) if total else 0

        group: list[Sentence] = []
        characters = 0
        for sentence in new:
            group.append(sentence)
            characters += len(sentence.text)
            if characters >= size:
                yield group
                group = []
                characters = 0
        if group:
            yield group

    def build(self, new: Sequence[Sentence]) -> Passage:
        """Return a group with the sentences that come shortly before any of its own, the nearest first while there is
        room. A text that is divided keeps its beginning, which names its subject."""
        own = {self._indexes[sentence] for sentence in new}
        distances = {self._indexes[new[0].parent.sentences[0]]: 0}
        distance = 0
        for index in range(max(own), -1, -1):
            distance = 0 if index in own else distance + 1
            distances.setdefault(index, distance)

        room = self._context_characters
        included = set(own)
        for index in sorted(distances.keys() - own, key=lambda index: (distances[index], -index)):
            room -= len(self._sentences[index].text)
            if room < 0 or distances[index] > _MAX_CONTEXT_SENTENCES:
                break
            included.add(index)
        return Passage([self._sentences[index] for index in sorted(included)], new)


def count_characters(sentences: Iterable[Sentence]) -> int:
    return sum(len(sentence.text) for sentence in sentences)
