"""Chroma: a vector database in the process."""

from collections.abc import Sequence
from pathlib import Path

import chromadb

from bench.peers.database import RESULT_COUNT, UserMemoryDatabase, Vectors
from bench.peers.sample_memories import Memory
from engine.embedding.contract import Embedder

_BATCH_SIZE = 5_000
"""Chroma refuses more than 5,461 at once."""


class Chroma(UserMemoryDatabase):
    def __init__(self, path: Path, embedder: Embedder) -> None:
        super().__init__(path, embedder)
        self._client = chromadb.PersistentClient(str(path), chromadb.Settings(anonymized_telemetry=False))
        self._memories = self._client.get_or_create_collection(
            "memories", configuration={"hnsw": {"space": "cosine"}}, embedding_function=None
        )

    def load(self, memories: Sequence[Memory], vectors: Vectors) -> None:
        for start in range(0, len(memories), _BATCH_SIZE):
            batch = memories[start : start + _BATCH_SIZE]
            self._memories.add(
                [str(memory.number) for memory in batch], vectors[start : start + _BATCH_SIZE],
                documents=[memory.text for memory in batch], metadatas=[{"user": memory.user} for memory in batch],
            )  # fmt: skip

    def write(self, memory: Memory, vector: Vectors) -> None:
        self._memories.add([str(memory.number)], vector[None], documents=[memory.text], metadatas={"user": memory.user})

    def search(self, text: str) -> list[int]:
        return self._query(text, None)

    def search_as(self, user: str, text: str) -> list[int]:
        return self._query(text, {"user": user})

    def _query(self, text: str, where: dict[str, str] | None) -> list[int]:
        hits = self._memories.query(self.embed(text)[None], n_results=RESULT_COUNT, where=where, include=["documents"])
        return [int(id_) for id_ in hits["ids"][0]]

    def erase_user(self, user: str) -> None:
        self._memories.delete(where={"user": user})
