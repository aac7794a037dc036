"""LangGraph's store for long-term memory, in its persistent form that needs no server: SQLite with sqlite-vec."""

from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

from langgraph.store.base import PutOp
from langgraph.store.sqlite import SqliteStore

from bench.peers.database import RESULT_COUNT, UserMemoryDatabase, Vectors
from bench.peers.sample_memories import BATCH_SIZE, Memory
from engine.embedding.contract import Embedder


class LangGraph(UserMemoryDatabase):
    calls_embedder = True

    def __init__(self, path: Path, embedder: Embedder) -> None:
        super().__init__(path, embedder)
        path.mkdir(exist_ok=True)
        # This store ignores the documented key `fields`, and would embed the whole JSON.
        index = {"dims": embedder.width, "embed": self._embed_texts, "text_fields": ["text"]}
        self._resources = ExitStack()
        self._store = self._resources.enter_context(SqliteStore.from_conn_string(str(path / "store.db"), index=index))
        self._store.setup()

    def _embed_texts(self, texts: Sequence[str]) -> list[list[float]]:
        vectors: list[list[float]] = self.embedder.embed(texts).tolist()
        return vectors

    def load(self, memories: Sequence[Memory], vectors: Vectors) -> None:
        for start in range(0, len(memories), BATCH_SIZE):
            batch = memories[start : start + BATCH_SIZE]
            self._store.batch([PutOp((each.user, "memories"), str(each.number), {"text": each.text}) for each in batch])

    def write(self, memory: Memory, vector: Vectors) -> None:
        self._store.put((memory.user, "memories"), str(memory.number), {"text": memory.text})

    def search_as(self, user: str, text: str) -> list[int]:
        return [int(item.key) for item in self._store.search((user, "memories"), query=text, limit=RESULT_COUNT)]

    def erase_user(self, user: str) -> None:
        while items := self._store.search((user, "memories"), limit=BATCH_SIZE):
            self._store.batch([PutOp(item.namespace, item.key, None) for item in items])

    def close(self) -> None:
        self._resources.close()
