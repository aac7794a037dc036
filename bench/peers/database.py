"""What a database must provide to take part in the comparison."""

import os
from abc import ABC, abstractmethod
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from bench.peers.sample_memories import SINGLE_USER, Memory
from engine.embedding.contract import Embedder

if TYPE_CHECKING:
    from bench.harness.locomo import Conversation

Vectors = NDArray[np.float32]

RESULT_COUNT = 10
START_COUNT = 50
"""Hits of a search from which links are followed."""


class MemoryDatabase(ABC):
    """A database in one directory, used by the fastest method that its documentation names."""

    calls_embedder = False
    """Whether it embeds the texts itself, and ignores the vectors that it is given."""

    def __init__(self, path: Path, embedder: Embedder) -> None:
        self.path = path
        self.embedder = embedder

    @abstractmethod
    def load(self, memories: Sequence[Memory], vectors: Vectors) -> None:
        """Add memories with the next numbers, and wait until searches find them."""

    @abstractmethod
    def write(self, memory: Memory, vector: Vectors) -> None:
        """Add one memory with its links."""

    @abstractmethod
    def search(self, text: str) -> list[int]:
        """Return the numbers of the ten best memories for a question, with their texts read."""

    def follow_two_links(self, number: int) -> list[int] | None:
        """Return the ten memories two links away with the highest sum of products of weights; None if it can't."""
        return None

    def search_and_follow(self, text: str) -> list[int] | None:
        """Do the same from the fifty best hits of a search, whose scores count too; None if it can't."""
        return None

    def finish_writes(self) -> None:  # noqa: B027
        """Wait until searches find everything that was written."""

    def close(self) -> None:  # noqa: B027
        """Close the database, so that its directory has everything."""

    def server_pids(self) -> Iterable[int]:
        """Return the processes that work for this one."""
        return ()

    def load_conversation(self, conversation: Conversation) -> None:
        """Add the messages of a conversation to the empty database."""
        texts = format_messages(conversation)
        self.load([Memory(number, text) for number, text in enumerate(texts)], self.embedder.embed(texts))

    def find_messages(self, conversation: Conversation, question: str) -> list[str]:
        """Return the ids of the ten messages that answer a question best."""
        return [conversation.messages[number].id for number in self.search(question)]

    def embed(self, text: str) -> Vectors:
        vector: Vectors = self.embedder.embed([text])[0]
        return vector


class UserMemoryDatabase(MemoryDatabase):
    """A database that keeps the memories of its users apart."""

    @abstractmethod
    def search_as(self, user: str, text: str) -> list[int]:
        """Return the numbers of the ten best memories of a user for a question, with their texts read."""

    @abstractmethod
    def erase_user(self, user: str) -> None:
        """Delete all memories of a user, and wait until the database has done all that it does for that."""

    def search(self, text: str) -> list[int]:
        return self.search_as(SINGLE_USER, text)


def format_messages(conversation: Conversation) -> list[str]:
    """Return the messages as texts for a database that has no authors. Questions name the speakers, so with the names
    more is found, by words and by meaning."""
    return [f"{message.speaker}: {message.text}" for message in conversation.messages]


def fuse_rankings[T: (int, tuple[int, int])](*rankings: Sequence[T]) -> dict[T, float]:
    """Combine rankings by reciprocal rank fusion with k = 60. Return the scores, best first."""
    scores: dict[T, float] = {}
    for ranking in rankings:
        for rank, hit in enumerate(ranking, 1):
            scores[hit] = scores.get(hit, 0.0) + 1 / (60 + rank)
    return dict(sorted(scores.items(), key=lambda entry: (-entry[1], entry[0])))


def count_bytes(directory: Path) -> int:
    """Return the sum of the sizes of all files in the directory."""
    return sum(file.stat().st_size for file in directory.rglob("*") if file.is_file())


def cpu_seconds(pids: Iterable[int]) -> float:
    """Return the CPU time that these processes have used."""
    ticks = 0
    for pid in pids:
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


def resident_mb(pids: Iterable[int]) -> float:
    """Return the resident memory of these processes in megabytes."""
    pages = sum(int(Path(f"/proc/{pid}/statm").read_text().split()[1]) for pid in pids)
    return pages * os.sysconf("SC_PAGE_SIZE") / 1e6
