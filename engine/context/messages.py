"""Read the text of an item as sentences, with what can be told of each without the request."""

import re
from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

from engine.context import cues
from engine.context.topics import find_topics
from engine.model.documents import (
    format_header,
    is_section,
    read_body,
    read_metadata,
    read_order,
)
from engine.model.state import ItemState
from engine.projections.texts.terms import ANALYZER, normalize_words
from engine.read.read_view import ReadView
from engine.search.duplicates import read_events
from engine.text.machine_text import blank_machine_text
from engine.text.noise_filter import UNINFORMATIVE_WORDS, detect_noise
from engine.text.own_words import keep_own_words
from engine.text.passages import Span
from engine.text.roles import read_role
from engine.text.sentences import find_sentences
from engine.text.speaker_labels import label_speaker
from memql.text.cleaning import clean_message

SHORT_MESSAGE_CHARACTERS = 120
"""A message up to this length is one thought, and isn't cut."""
_WHOLE_CHARACTERS, _WINDOW_CHARACTERS = 32_000, 8_000
"""Of a text beyond the first, the second is read on each side of the match: more than a private key has."""
_HEAD_CHARACTERS = 1_000
_BEFORE_ALL = -(2**62)
_BYTES_PER_CHARACTER = 40
"""Memory of a message with all that is known about its sentences."""
_FENCED = re.compile(r"```.*?(?:```|\Z)", re.DOTALL)
_QUOTATION = re.compile(r'(?<!\w)"[^"]*"?|“[^”]*”?')
_NAME = re.compile(r"(?<=[\w,] )[A-Z][\w-]{2,}")


def find_terms(text: str) -> frozenset[str]:
    """Return the terms of the text index for those words of a text that say something."""
    words = (word for word in normalize_words(text).split() if word not in UNINFORMATIVE_WORDS)
    return frozenset(ANALYZER.analyze(" ".join(words)))


class Message:
    """The text of an item from the character `offset` on. `role` is empty if nobody said it in a conversation. `head`
    is the start of the text before that, which may say that the rest is pasted."""

    def __init__(
        self, item: ItemState, role: str, text: str, offset: int = 0, *, is_cut: bool = False, head: str = ""
    ) -> None:
        self.item, self.role, self.text, self.offset, self.is_cut = item, role, text, offset, is_cut
        self.author = str(item.properties.get("author") or "")
        self.is_by_person = item.kind in ("Memory", "Event") and read_role(role or self.author) == "user"
        self.is_short = len(text) <= SHORT_MESSAGE_CHARACTERS
        self._head = head
        self.is_section = is_section(item)
        self.order: tuple[int, float] = (
            (_BEFORE_ALL + item.stream, read_order(item)) if self.is_section else (item.valid_from, item.root)
        )
        """Documents come first, each in its own order."""
        self._clean = clean_message(text)
        parts = [(span, part) for span in find_sentences(text) if (part := self.excerpt(*span))]
        self.sentences = [Sentence(self, number, *span, part) for number, (span, part) in enumerate(parts)]

    def excerpt(self, start: int, end: int) -> str:
        return self._clean.excerpt(start, end).strip()

    def is_in_quotes(self, character: int) -> bool:
        return any(each.start() < character < each.end() for each in _QUOTATION.finditer(self.text))

    def select(self, span: Span) -> "list[Sentence]":
        """Return the sentences that overlap a span of the item's text."""
        start, end = span[0] - self.offset, span[1] - self.offset
        first = bisect_right(self.sentences, start, key=lambda sentence: sentence.end)
        return [sentence for sentence in self.sentences[first:] if sentence.start < end]

    @cached_property
    def speaker(self) -> str:
        return label_speaker(self.author, self.role)

    @cached_property
    def heading_terms(self) -> frozenset[str]:
        return find_terms(format_header(read_metadata(self.item))) if self.is_section else frozenset()

    @cached_property
    def own_words(self) -> str:
        return keep_own_words(self._head + self.text, self.author)[len(self._head) :]

    @cached_property
    def prose(self) -> str:
        return blank_machine_text(_FENCED.sub(lambda code: " " * len(code[0]), self.text))


@dataclass(eq=False)
class Sentence:
    """A sentence of a message: its number from 0, its characters in the message's text, and its clean text."""

    message: Message
    number: int
    start: int
    end: int
    text: str

    def __post_init__(self) -> None:
        self.lower = self.text.lower().replace("’", "'")
        self.is_question = self.text.rstrip("\"')”*! ").endswith(("?", "？", "؟"))
        self._cues: dict[int, bool] = {}

    def has(self, cue: re.Pattern[str]) -> bool:
        if (has_cue := self._cues.get(id(cue))) is None:
            has_cue = self._cues[id(cue)] = cue.search(self.lower) is not None
        return has_cue

    @cached_property
    def terms(self) -> frozenset[str]:
        return find_terms(self.text)

    @cached_property
    def names(self) -> frozenset[str]:
        """The terms of the words with a capital letter, except for the first."""
        return find_terms(" ".join(names)) if (names := _NAME.findall(self.text)) else frozenset()

    @cached_property
    def topics(self) -> frozenset[str]:
        return find_topics(self.terms)

    @cached_property
    def is_small_talk(self) -> bool:
        return len(self.terms) < 2 and not self.message.is_section and detect_noise(self.text) is not None

    @cached_property
    def is_prose(self) -> bool:
        return "\n" not in self.message.text or not self.message.prose[self.start : self.end].isspace()

    @cached_property
    def is_own(self) -> bool:
        """Whether a person says it in their own words, and hasn't pasted it."""
        return self.message.is_by_person and not self.message.own_words[self.start : self.end].isspace()

    @cached_property
    def is_about_speaker(self) -> bool:
        return self.message.is_by_person and self.has(cues.FIRST_PERSON)


class MessageReader:
    """Reads the messages of one context, each once."""

    def __init__(self, view: ReadView) -> None:
        self._view = view
        self._messages: dict[int, Message] = {}
        self.erasure_count = view.scope.columns.erasure_count

    def read(self, dense_ids: Sequence[int]) -> list[Message]:
        """Return the messages of these visible versions."""
        if missing := [dense for dense in dense_ids if dense not in self._messages]:
            for item in self._view.items(missing):
                self.read_around(item, 0)
        return [self._messages[dense] for dense in dense_ids]

    def read_around(self, item: ItemState, character: int) -> Message:
        """Return the message of an item; of a long text, the part around this character."""
        if item.dense not in self._messages:
            message = self._messages[item.dense] = self.analyze(item, character)
            if not message.is_cut and not self._view.is_granted(item):
                size = len(message.text) * _BYTES_PER_CHARACTER
                self._view.item_cache.add_analysis(item.dense, message, size, self.erasure_count)
        return self._messages[item.dense]

    def analyze(self, item: ItemState, character: int) -> Message:
        """Return a message like `read_around`, without keeping it."""
        if isinstance(cached := self._view.item_cache.find_analysis(item.dense), Message):
            return cached
        text = self._view.catalog.text_of(item.kind, item.properties)
        reach = _WINDOW_CHARACTERS if len(text) > _WHOLE_CHARACTERS else len(text)
        start, end = max(0, min(character, len(text)) - reach), character + reach
        header_size = len(text) - len(read_body(item)) if is_section(item) else 0
        start = max(start, header_size)
        # The memories of the first release have their role only in their event.
        has_speaker = not item.stream or "role" in item.properties or "author" in item.properties
        source = item if has_speaker else read_events(self._view, [item])[0]
        role = str(source.properties.get("role") or "")
        return Message(
            item,
            role,
            text[start:end],
            start,
            is_cut=start > header_size or end < len(text),
            head=text[:start][:_HEAD_CHARACTERS],
        )
