"""A text with what is known of it: its sentences, whose words they are, which are meant as said, and their labels.

It is the one type of a message, like spaCy's `Doc`: consolidation makes one for each event, and its steps share it.
Facts, contexts, insights and the checks of a language model read these annotations, so they agree. Apart from those of
the reader and the parser, each is computed when it is first read, and lives as long as its `AnnotatedText`.
"""

import re
from bisect import bisect_right
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Self, cast

from engine.text import sincerity
from engine.text.annotation import Annotation, SentenceAnnotation, estimate_annotation
from engine.text.endings import is_bare_retraction
from engine.text.english.sincerity import CORRECTION, FICTION, IRONY
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import Labels
from engine.text.machine_text import blank_machine_text
from engine.text.own_words import keep_own_words
from engine.text.parse_tree import ParsedText
from engine.text.sentences import find_sentences
from engine.text.sincerity import Retraction
from memql.text.cleaning import CleanText, clean_message

_FENCED = re.compile(r"```.*?(?:```|\Z)", re.DOTALL)
_QUOTATION = re.compile(r'(?<!\w)"[^"]*"?|“[^”]*”?')


class AnnotatedText:
    """A text by `author`. If it is a part of a longer one, `head` is the start of that, which may say that the rest is
    pasted or made up. `annotation` is that of the longer text, in which this one begins at the character `offset`.
    All other positions are characters of `text`.

    >>> text = AnnotatedText("I own a yacht. Just kidding! I like tea.", "Ann")
    >>> text.sentences[0].retraction.text
    'Just kidding!'
    >>> from engine.text.labels.labels import Act
    >>> Act.TASTE in text.sentences[2].labels
    True
    """

    is_note = False
    """Whether a program has stored it, unlike a message of a conversation."""
    parse: ParsedText | None = None
    """It is set by `Parser.parse_messages`."""

    def __init__(
        self, text: str, author: str, *, head: str = "", annotation: Annotation | None = None, offset: int = 0
    ) -> None:
        self.text, self.author, self._head = text, author, head
        self.annotation, self.offset = annotation, offset

    @cached_property
    def sentences(self) -> Sequence[AnnotatedSentence]:
        """The sentences of which something is left after cleaning."""
        return [AnnotatedSentence(self, number, *part) for number, part in enumerate(self._split())]

    @cached_property
    def prose(self) -> str:
        """The text with spaces in place of code, logs and data."""
        return blank_machine_text(_FENCED.sub(lambda code: " " * len(code[0]), self.text))

    @cached_property
    def own_words(self) -> str:
        """The text with spaces in place of what is pasted or reported. What is in quotation marks stays."""
        return self._own_words_with_head[len(self._head) :]

    @cached_property
    def retractions(self) -> Sequence[Retraction]:
        return list(sincerity.find_retractions(self.own_words))

    @cached_property
    def made_up_start(self) -> int:
        """The character from which the text is made up: its length if it isn't, and negative if that is in the head."""
        start = sincerity.find_made_up_start(self._own_words_with_head)
        return len(self.text) if start is None else start - len(self._head)

    @cached_property
    def sincere_words(self) -> str:
        """The own words with spaces in place of material, of what is made up or taken back, and of the retractions.
        The quotation marks of material stay, since the reader may have missed the rest of that quotation."""
        characters = list(self.own_words[: max(0, self.made_up_start)].ljust(len(self.text)))
        for each in self.retractions:
            characters[each.statement_start : each.end] = " " * (each.end - each.statement_start)
        for sentence in self.annotation.sentences if self.annotation else ():
            start, end = max(0, sentence.start - self.offset), min(len(self.text), sentence.end - self.offset)
            if start < end and not sentence.is_asserted:
                characters[start:end] = (each if each in '"“”' else " " for each in characters[start:end])
        return "".join(characters)

    @cached_property
    def unquoted_words(self) -> str:
        """The sincere words with spaces in place of quotations."""
        characters = list(self.sincere_words)
        for start, end in self._quotations:
            characters[start:end] = " " * (end - start)
        return "".join(characters)

    def shorten(self, characters: int) -> AnnotatedText:
        """Return the start of a longer text, or else this one."""
        if len(self.text) <= characters:
            return self
        return AnnotatedText(self.text[:characters], self.author, annotation=self.annotation)

    def excerpt(self, start: int, end: int) -> str:
        """Return the clean text of these characters."""
        return self._clean.excerpt(start, end).strip()

    def is_in_quotes(self, character: int) -> bool:
        return any(start < character < end for start, end in self._quotations)

    def may_be_ironic(self, start: int, end: int) -> bool:
        """Return whether a liking in the sentence at these characters may mean the opposite."""
        return bool(IRONY.search(self.sincere_words[start : end + 2]))  # An emoji may follow the full stop.

    def find_sentence(self, character: int) -> int:
        """Return the number of the first sentence that ends after a character."""
        return bisect_right(self.sentences, character, key=lambda sentence: sentence.end)

    def _split(self) -> Iterator[tuple[int, int, str]]:
        # Stored labels and vectors are those of the sentences as they were cut then.
        stored = self.annotation.sentences if self.annotation else ()
        spans = find_sentences(self.text, starts={sentence.start - self.offset for sentence in stored})
        return ((*span, part) for span in spans if (part := self.excerpt(*span)))

    @cached_property
    def _clean(self) -> CleanText:
        return clean_message(self.text)

    @cached_property
    def _own_words_with_head(self) -> str:
        return keep_own_words(self._head + self.text, self.author)

    @cached_property
    def _quotations(self) -> Sequence[tuple[int, int]]:
        return [each.span() for each in _QUOTATION.finditer(self.text)]


@dataclass(eq=False)
class AnnotatedSentence:
    """A sentence of a message: its number from 0, its characters in the message's text, and its clean text."""

    message: AnnotatedText
    number: int
    start: int
    end: int
    text: str

    @cached_property
    def labels(self) -> Labels:
        """What it does and is about, taken by itself: whoever said it, and even if it is taken back."""
        return load_word_classifier().classify(self.text)

    @cached_property
    def annotation(self) -> SentenceAnnotation:
        """What it does in its conversation. Whatever is asserted about a user rests on this; `labels` only rank."""
        message, span = self.message, (self.message.offset + self.start, self.message.offset + self.end)
        stored = message.annotation.find(span[0]) if message.annotation else None
        return stored or estimate_annotation(self.text, span, self.labels, is_note=message.is_note)

    @cached_property
    def is_question(self) -> bool:
        return self.text.rstrip("\"')”*! ").endswith(("?", "？", "؟"))

    @cached_property
    def is_prose(self) -> bool:
        return "\n" not in self.message.text or not self.message.prose[self.start : self.end].isspace()

    @cached_property
    def is_in_own_words(self) -> bool:
        """Whether any of it is neither pasted nor reported."""
        return not self.message.own_words[self.start : self.end].isspace()

    @cached_property
    def has_pasted_words(self) -> bool:
        """Whether any of it is pasted, reported, or a text to work on."""
        return self.message.own_words[self.start : self.end] != self.message.text[self.start : self.end]

    @property
    def is_in_quotes(self) -> bool:
        """Whether it begins within quotation marks."""
        return self.message.is_in_quotes(self.start)

    @cached_property
    def may_open_fiction(self) -> bool:
        """Whether the text is made up from this sentence on, or may be."""
        is_first = self.number == self.message.find_sentence(self.message.made_up_start)
        return is_first or bool(FICTION.search(self.text))

    @cached_property
    def retraction(self) -> Self | None:
        """The sentence that takes back this one or a clause of it. It may be this one itself."""
        for each in self.message.retractions:
            if max(each.statement_start, self.start) < min(each.start, self.end):
                number = min(self.message.find_sentence(each.end - 1), len(self.message.sentences) - 1)
                return cast(Self, self.message.sentences[number])
        return None

    @cached_property
    def is_sincere(self) -> bool:
        """Whether any of it is the author's own, and neither quoted, made up nor taken back."""
        return any(map(str.isalnum, self.sincere_words))

    @cached_property
    def sincere_words(self) -> str:
        """What is left of it without the words of others, quotations, and what is made up or taken back."""
        return self.message.unquoted_words[self.start : self.end]

    @cached_property
    def may_correct(self) -> bool:
        """Whether it may take back or correct something earlier, also in an earlier message."""
        return not self.is_question and bool(CORRECTION.match(self.text))

    @cached_property
    def retracts_last_turn(self) -> bool:
        """Whether it opens its message by taking back something that it doesn't name: "Just kidding."."""
        return self.number == 0 and not self.is_question and is_bare_retraction(self.text)
