"""What the trackers read and cite: the messages of conversations, and parts of them."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from functools import cached_property

import numpy as np
from numpy.typing import NDArray

from engine.memory.tracking.readings import Place, Reading
from engine.text.analyzer import STOP_WORDS
from engine.text.annotated_text import AnnotatedSentence, AnnotatedText
from engine.text.annotation import Annotation, SentenceAnnotation
from engine.text.labels.classifier import Classifier, Vector, load_word_classifier
from engine.text.labels.labels import Labels
from engine.text.languages.detection import find_language

type Vectors = NDArray[np.float32]

MAX_MESSAGE_LENGTH = 5_000
"""A longer message is a document, and its figures are not its sender's."""
_OWN_RUN = 6
"""Messages in a row that one person may send before the other replies."""


@dataclass(eq=False)
class Turn:
    """A message with the ID of its memory. `time` is in the speaker's time zone. `sequence` orders messages of the same
    time. `read_previous` returns the message before it in its conversation, whoever wrote it. `read_vectors` returns
    the stored unit vectors of its sentences, in the shape (sentences, width); without an embedder the width is 0.
    `reading` is that of a language model or a stored one. Its parts take the place of the marked spans."""

    id: str
    text: AnnotatedText
    time: datetime
    sequence: int
    conversation: int
    is_by_person: bool
    read_previous: Callable[[], Turn | None] = field(repr=False)
    read_vectors: Callable[[], Vectors] = field(repr=False)
    reading: Reading = field(default_factory=Reading)
    read_reply: Callable[[], Turn | None] = field(default=lambda: None, repr=False)
    """Return the next message if it is the assistant's. It may not have come yet, so don't keep the result."""
    rank: int = 0
    """Orders messages of the same time before `sequence` does. An edit has that of the message which it replaces."""
    is_undone_plea: bool = False
    """Whether it asked to forget something, and was restored. Its "forget that" gives no task up."""
    annotation: Annotation | None = field(default=None, repr=False)
    """It takes the place of the stored one, which doesn't cover a corrected sentence."""

    def annotate(self, sentence: AnnotatedSentence) -> SentenceAnnotation:
        return (self.annotation and self.annotation.find(sentence.start)) or sentence.annotation

    @cached_property
    def previous(self) -> Turn | None:
        return self.read_previous()

    @cached_property
    def vectors(self) -> Vectors:
        return self.read_vectors()

    @cached_property
    def is_to_person(self) -> bool:
        """Whether it answers another person. A bare command or figure is then meant for them, and is no note."""
        for earlier in self.iterate_earlier(_OWN_RUN + 1):
            if not earlier.is_by_person or earlier.text.author != self.text.author:
                return earlier.is_by_person
        return False

    @property
    def question(self) -> AnnotatedSentence | None:
        """The question with which the assistant has ended the message before this one."""
        sentences = self.previous.text.sentences if self.previous and not self.previous.is_by_person else ()
        return sentences[-1] if sentences and sentences[-1].is_question else None

    @cached_property
    def language(self) -> str | None:
        """None for English. A note that shows no language, such as "Tanken 60 €", has that of the message before."""
        language = find_language(self.text.text)
        if language or self.previous is None or not STOP_WORDS.isdisjoint(self.text.text.lower().split()):
            return language
        return find_language(self.previous.text.text)

    @property
    def order(self) -> tuple[datetime, int, int]:
        return self.time, self.rank, self.sequence

    def iterate_earlier(self, steps: int) -> Iterator[Turn]:
        """Iterate backwards over the messages before this one, whoever wrote them."""
        turn = self
        for _ in range(steps):
            if turn.previous is None:
                return
            yield (turn := turn.previous)

    def cite(self, sentence: AnnotatedSentence) -> Source:
        return Source(self, sentence.start, sentence.end)


@dataclass(frozen=True, slots=True)
class Source:
    """The characters of a message from which something is known."""

    turn: Turn
    start: int
    end: int

    @property
    def place(self) -> Place:
        return self.turn.id, self.start

    @property
    def text(self) -> str:
        """The words, without secrets and invisible characters."""
        return self.turn.text.excerpt(self.start, self.end)


@dataclass(frozen=True, slots=True)
class PhraseModel:
    """Vectors and labels of phrases that have none stored, such as one clause of a sentence. `embed` returns unit
    vectors in the shape (phrases, width), takes milliseconds for each new phrase, and remembers recent ones. Without an
    embedder the width is 0, so all cosines are. `classifier` is that of the embedder, if it has one.
    `is_multilingual`: its labels hold in other languages than English too. `name` is that of the embedding model."""

    embed: Callable[[Sequence[str]], Vectors]
    classifier: Classifier | None = None
    is_multilingual: bool = False
    name: str = ""

    def embed_one(self, phrase: str) -> Vector:
        vector: Vector = self.embed([phrase])[0]
        return vector

    def classify(self, phrase: str) -> Labels:
        if self.classifier is None:
            return load_word_classifier().classify(phrase)
        return self.classifier.classify(phrase, self.embed_one(phrase))
