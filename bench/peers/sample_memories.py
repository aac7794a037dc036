"""The memories, links and questions that all databases get, and their vectors, computed once for all.

Processes that measure a database import this module, so it imports little.
"""

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from engine.embedding.calibration import REFERENCE, Calibration
from engine.embedding.contract import Embedder

LINKS_PER_MEMORY = 5
BATCH_SIZE = 500
"""Memories link to those of earlier batches, so that a client knows their ids."""
QUESTION_COUNT = 100
USER_COUNT = 100
SINGLE_USER = "usr_bench"
_NAMES = "Ada Ben Chloe Dev Elif Femi Greta Hugo Ines Jonas Kofi Lena Mina Nils Olga Pavel Rosa Sami Tuva Yuki".split()
_ACTIONS = (
    "bought", "repaired", "lost", "painted", "sold", "photographed", "cleaned", "borrowed", "measured", "ordered",
    "returned", "tested", "moved", "described", "found", "replaced",
)  # fmt: skip
_OBJECTS = (
    "a green bicycle", "the old pump", "two concert tickets", "a box of apples", "the kitchen table", "a wool blanket",
    "the winch motor", "an atlas of birds", "the garden gate", "a silver watch", "three wine glasses", "the tent",
    "a jar of honey", "the spare keys", "a pair of skis", "the piano", "a clay teapot", "the roof tiles", "a kayak",
    "the telescope", "a red umbrella", "the sewing machine", "a chess set", "the ladder", "a film camera",
)  # fmt: skip
_PLACES = (
    "in Lisbon", "at the harbour", "near the station", "in the attic", "behind the school", "at the market",
    "in Trondheim", "on the ferry", "at her sister's house", "in the workshop", "by the lake", "at the library",
    "in the old mill", "next to the bakery", "on the island", "in Kyoto", "at the campsite", "under the bridge",
)  # fmt: skip
_REASONS = (
    "because the rent was due", "for the summer party", "before the first snow", "after a long argument",
    "as a present for the neighbours", "to save some money", "since the shop was closing", "without telling anybody",
    "for the second time this year", "while waiting for the train", "on the advice of a friend", "as promised",
)  # fmt: skip


@dataclass(frozen=True, slots=True)
class Memory:
    """A user's text, with weighted links to earlier memories by their numbers."""

    number: int
    text: str
    links: Sequence[tuple[int, float]] = ()
    user: str = SINGLE_USER


def name_user(number: int) -> str:
    """Return the user who has the memory of this number, or who asks the question."""
    return f"usr_{number % USER_COUNT}"


@dataclass(frozen=True, slots=True)
class SampleMemories:
    """`load_count` memories to load at once, then some to write one at a time. `vectors` has one for each memory, then
    one for each question."""

    memories: Sequence[Memory]
    load_count: int
    questions: Sequence[str]
    vectors: NDArray[np.float32]

    @classmethod
    def create(
        cls, load_count: int, write_count: int, embed: Callable[[Sequence[str]], NDArray[np.float32]]
    ) -> SampleMemories:
        rng = np.random.default_rng(11)

        def pick(values: Sequence[str]) -> str:
            return values[rng.integers(len(values))]

        memories = []
        for number in range(load_count + write_count):
            text = f"{pick(_NAMES)} {pick(_ACTIONS)} {pick(_OBJECTS)} {pick(_PLACES)} {pick(_REASONS)}."
            batch_start = number - number % BATCH_SIZE
            targets = sorted({int(n) for n in rng.integers(0, batch_start, LINKS_PER_MEMORY)}) if batch_start else []
            memories.append(Memory(number, text, [(target, round(float(rng.random()), 6)) for target in targets]))
        questions = [
            f"What did {pick(_NAMES)} do with {pick(_OBJECTS)} {pick(_PLACES)}?" for _ in range(QUESTION_COUNT)
        ]
        vectors = embed([*(memory.text for memory in memories), *questions])
        return cls(memories, load_count, questions, vectors)

    def divide_among_users(self) -> SampleMemories:
        """Return the same texts without links, as the memories of `USER_COUNT` users who write in turns."""
        return replace(
            self, memories=[Memory(each.number, each.text, (), name_user(each.number)) for each in self.memories]
        )

    def save(self, directory: Path) -> None:
        memories = [(memory.text, memory.links) for memory in self.memories]
        content = {"memories": memories, "load_count": self.load_count, "questions": self.questions}
        (directory / "memories.json").write_text(json.dumps(content))
        np.save(directory / "vectors.npy", self.vectors)

    @classmethod
    def read(cls, directory: Path) -> SampleMemories:
        content: dict[str, Any] = json.loads((directory / "memories.json").read_text())
        memories = [
            Memory(number, text, [(target, weight) for target, weight in links])
            for number, (text, links) in enumerate(content["memories"])
        ]
        return cls(memories, content["load_count"], content["questions"], np.load(directory / "vectors.npy"))


class PrecomputedEmbedder:
    """Returns the vectors that were computed before, so that no figure of a database includes the embedder. Other texts
    are passed to `embedder`, if there is one."""

    model = digest = "precomputed"
    passage_tokens = 128
    reads_all_scripts = False
    is_symmetric = False

    def __init__(self, texts: Sequence[str], vectors: NDArray[np.float32], embedder: Embedder | None = None) -> None:
        self._vectors = vectors
        self._rows = {text: row for row, text in enumerate(texts)}
        self._embedder = embedder
        self.width = vectors.shape[1]

    @classmethod
    def of_sample(cls, sample: SampleMemories) -> PrecomputedEmbedder:
        return cls([*(memory.text for memory in sample.memories), *sample.questions], sample.vectors)

    def __contains__(self, text: str) -> bool:
        return text in self._rows

    def count_tokens(self, texts: Sequence[str]) -> Sequence[int]:
        return self._embedder.count_tokens(texts) if self._embedder else [len(text) // 4 for text in texts]

    def embed(self, texts: Sequence[str]) -> NDArray[np.float32]:
        if self._embedder and not all(text in self._rows for text in texts):
            return self._embedder.embed(texts)
        rows: NDArray[np.float32] = self._vectors[[self._rows[text] for text in texts]]
        return rows

    embed_queries = embed

    def calibrate(self) -> Calibration:
        return REFERENCE
