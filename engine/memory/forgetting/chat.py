"""The messages among which the matter of a plea is looked for, and how alike their sentences are."""

from collections.abc import Iterable, Mapping, Sequence, Set
from dataclasses import dataclass
from enum import Enum, auto
from functools import cache, cached_property
from heapq import nlargest
from itertools import pairwise, takewhile
from typing import Protocol

import numpy as np

from engine.memory.context.messages import NEGATIONS, find_terms
from engine.memory.tracking.turns import PhraseModel
from engine.model.claims import Statement
from engine.text.annotated_text import AnnotatedSentence, AnnotatedText
from engine.text.annotation import Annotation
from engine.text.corrections import locate_sentences
from engine.text.english import pleas as words
from engine.text.labels.labels import Act

MAX_COMPARED = 40
"""Sentences of a text whose vectors are computed. Those of a longer one are compared by their words."""
SITTING = 3 * 3_600_000_000
"""Microseconds without a message after which "that" and "this chat" no longer reach back."""
_PERSONAL = Act.HEALTH, Act.ABOUT, Act.CHANGE, Act.EVENT, Act.AMOUNT
_STEM = 5
_USUAL_COSINE, _COSINE_OF_WORDS, _USUAL_SECRECY = 0.15, 0.4, 0.3


class Speaker(Enum):
    OWNER = auto()
    ASSISTANT = auto()
    """Also a tool."""
    OTHER = auto()
    """Another person in a group."""
    NOTE = auto()
    """A memory that a program has stored."""


@dataclass(eq=False)
class ChatMessage:
    """`id` is that of its event, or of a note. `time` is in microseconds."""

    id: str
    text: AnnotatedText
    speaker: Speaker
    time: int

    @cached_property
    def statements(self) -> list[AnnotatedSentence]:
        """The sentences with a word that means something."""
        return [each for each in self.text.sentences if read_terms(each.text)]

    def select(self, texts: Iterable[str]) -> list[AnnotatedSentence]:
        """Return its sentences that have the words of one of these."""
        spans = locate_sentences(self.text.text, texts)
        return [each for each in self.text.sentences if any(start <= each.start < end for start, end in spans)]


type Sentences = Mapping[ChatMessage, Sequence[AnnotatedSentence]]
type Chat = Sequence[ChatMessage]
"""Adjacent messages of one conversation in their order, also those that were forgotten."""


class Archive(Protocol):
    """The memory of one owner."""

    def read_chat(self, message: ChatMessage) -> Chat:
        """Return a message with those around it."""

    def search(self, text: str, before: ChatMessage) -> Sequence[ChatMessage]:
        """Return the earlier messages and notes that match a text best, by their meaning or their words."""

    def read_annotation(self, message: ChatMessage) -> Annotation | None:
        """Return what the reader has said of a message, even if it is hidden by now."""

    def is_hidden(self, message: ChatMessage, sentence: AnnotatedSentence) -> bool:
        """Return whether a sentence is in no memory."""

    def read_claims(self, message: ChatMessage, sentence: AnnotatedSentence) -> Sequence[Statement]:
        """Return what a language model has read in a sentence about typed nodes."""

    def read_last(self, before: ChatMessage) -> Sequence[ChatMessage]:
        """Return the last messages before one, of any conversation, the oldest first."""


def read_terms(text: str) -> frozenset[str]:
    """Return the terms of a text that may tell what it is about."""
    return find_terms(text.replace("’", "").replace("'", "")) - _read_empty_terms()


def remove_plea_words(text: str) -> str:
    """Return the words of a text that have such terms."""
    return " ".join(dict.fromkeys(word.strip(".,;:!?") for word in text.split() if read_terms(word)))


def join_terms(sentences: Iterable[AnnotatedSentence]) -> frozenset[str]:
    return frozenset(term for each in sentences for term in read_terms(each.text))


def compare(model: PhraseModel, texts: Sequence[str], others: Sequence[str]) -> float:
    """Return the cosine of the most similar pair. The weights know the cosines of the local embedders alone, and some
    other models find all texts alike. Without one of these, common words stand in."""
    if not (texts and others):
        return 0
    if model.classifier is None:
        terms = (read_terms(" ".join(each[-MAX_COMPARED:])) for each in (texts, others))
        return _USUAL_COSINE + _COSINE_OF_WORDS * measure_overlap(*terms)
    return float(np.max(model.embed(texts[-MAX_COMPARED:]) @ model.embed(others[-MAX_COMPARED:]).T))


def measure_secrecy(model: PhraseModel, sentences: Iterable[AnnotatedSentence]) -> float:
    """Return how much any of the sentences is like those that people regret."""
    texts = list_texts(sentences)
    return compare(model, texts, words.SECRETS) if model.classifier else _USUAL_SECRECY


def measure_common_secrecy(model: PhraseModel, texts: Sequence[str], others: Sequence[str]) -> float:
    """Return how much both sides are like the same kind of secret, as a drug and its illness are."""
    if model.classifier is None:
        return compare(model, texts, others)
    first, second = ((model.embed(each) @ model.embed(words.SECRETS).T).max(axis=0) for each in (texts, others))
    return float(np.minimum(first, second).max())


def select_compared(message: ChatMessage, topic: str) -> list[AnnotatedSentence]:
    """Return the statements of a message that get a vector. Of a long one, these have the words of the topic, or else
    are likeliest to tell of the writer."""
    if len(message.statements) <= MAX_COMPARED:
        return message.statements
    terms = read_terms(topic)

    def rank(each: AnnotatedSentence) -> tuple[float, float]:
        return measure_overlap(terms, read_terms(each.text)), each.labels.find_max(_PERSONAL)

    return sorted(nlargest(MAX_COMPARED, message.statements, key=rank), key=lambda each: each.number)


def measure_overlap(terms: Set[str], others: Set[str]) -> float:
    """Return 0 without a common term, and 1 from two on, or for the only one. "Pregnancy" is as good as "pregnant"."""
    stems = {term[:_STEM] for term in terms}
    return min(1, len(stems & {term[:_STEM] for term in others}) / min(len(stems), 2)) if stems else 0


def list_texts(sentences: Iterable[AnnotatedSentence]) -> list[str]:
    return [each.text for each in sentences]


def find_replies(chat: Chat, message: ChatMessage) -> list[ChatMessage]:
    """Return what the assistant says between a message and the next one of a person."""
    following = chat[chat.index(message) + 1 :]
    count = next((n for n, each in enumerate(following) if each.speaker is not Speaker.ASSISTANT), len(following))
    return list(following[:count])


def read_sitting(chat: Chat, message: ChatMessage) -> list[ChatMessage]:
    """Return the messages before one, from the last back to a long pause."""
    pairs = pairwise(chat[chat.index(message) :: -1])
    return [earlier for _, earlier in takewhile(lambda pair: pair[0].time - pair[1].time <= SITTING, pairs)]


@cache
def _read_empty_terms() -> frozenset[str]:
    return find_terms(words.PLEA_WORDS) | NEGATIONS
