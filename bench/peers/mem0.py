"""mem0 without a language model: it stores each text as it is given, in Qdrant in the process."""

from collections.abc import Sequence
from pathlib import Path

import mem0
from fastembed import SparseTextEmbedding
from mem0.embeddings.base import EmbeddingBase
from spacy.lang.en.stop_words import STOP_WORDS

from bench.peers.database import RESULT_COUNT, UserMemoryDatabase, Vectors
from bench.peers.sample_memories import Memory, PrecomputedEmbedder
from engine.embedding.contract import Embedder


class _SharedEmbedder(EmbeddingBase):
    """The embedder of all databases, with the interface of mem0."""

    def __init__(self, embedder: Embedder) -> None:
        super().__init__()
        self._embedder = embedder

    def embed(self, text: str, memory_action: str | None = None) -> list[float]:
        # mem0 also embeds the names in a question, to look for entities. It has none with `infer=False`, so their
        # vectors don't matter where the figures leave out the embedder.
        if isinstance(self._embedder, PrecomputedEmbedder) and text not in self._embedder:
            return [1.0] * self._embedder.width
        vector: list[float] = self._embedder.embed([text])[0].tolist()
        return vector


class Mem0(UserMemoryDatabase):
    calls_embedder = True

    def __init__(self, path: Path, embedder: Embedder) -> None:
        super().__init__(path, embedder)
        path.mkdir(exist_ok=True)
        store = {"path": str(path / "qdrant"), "on_disk": True, "embedding_model_dims": embedder.width}
        # mem0 creates clients of OpenAI in any case, which refuse to start without a key. They are never called.
        unused_api = {"provider": "openai", "config": {"api_key": "unused"}}
        self._memory = mem0.Memory.from_config(
            {
                "vector_store": {"provider": "qdrant", "config": store},
                "history_db_path": str(path / "history.db"),
                "llm": unused_api,
                "embedder": unused_api,
            }
        )
        self._memory.embedding_model = _SharedEmbedder(embedder)
        # The encoder that mem0 would create, without the download of its stop words.
        self._memory.vector_store._bm25_encoder = SparseTextEmbedding(
            "Qdrant/bm25", cache_dir=str(path), specific_model_path=str(path), stopwords=STOP_WORDS
        )

    def load(self, memories: Sequence[Memory], vectors: Vectors) -> None:
        for memory, vector in zip(memories, vectors, strict=True):  # mem0 has no call for many
            self.write(memory, vector)

    def write(self, memory: Memory, vector: Vectors) -> None:
        self._memory.add(memory.text, user_id=memory.user, metadata={"number": memory.number}, infer=False)

    def search_as(self, user: str, text: str) -> list[int]:
        hits = self._memory.search(text, filters={"user_id": user}, top_k=RESULT_COUNT)["results"]
        return [hit["metadata"]["number"] for hit in hits]

    def erase_user(self, user: str) -> None:
        self._memory.delete_all(user_id=user)

    def close(self) -> None:
        self._memory.vector_store.client.close()
        self._memory.close()
