"""A matter that goes on over several conversations, and where its earlier messages are found."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Protocol

from engine.memory.tracking.turns import Source, Turn


@dataclass(frozen=True, slots=True)
class TrackedThread:
    """`anchors` are the words and phrases of its person by which later messages name it. `sources` are the sentences
    that add to it or change it, in order. No two threads begin at the same character of a message."""

    title: str
    anchors: Sequence[str]
    sources: Sequence[Source]


class Archive(Protocol):
    """All that one person has said. Each call takes about a millisecond."""

    def search(self, words: str, before: Turn, limit: int) -> list[Turn]:
        """Return the person's messages before one that match the words best, by BM25."""
        ...

    def read_conversation(self, turn: Turn) -> list[Turn]:
        """Return the person's messages in the conversation of one, in order; of a long one, those around it."""
        ...
