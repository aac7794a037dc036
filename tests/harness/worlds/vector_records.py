"""Records with vectors, and the vector store that applies them."""

from collections.abc import Mapping
from pathlib import Path

import numpy as np
from numpy.typing import ArrayLike, NDArray

from engine.database.projections.contract import ProjectionError
from engine.database.projections.vectors.projection import VectorIndex
from engine.limits import Limits
from engine.model.events import Event, ItemErased, ItemRecorded, Vector
from engine.model.record_format import Record
from memql.errors import Refusal

Array = NDArray[np.float32]
Hits = tuple[NDArray[np.int64], NDArray[np.float32]]


def item(dense: int, vector: ArrayLike | None, root: int = 0, model: str = "m") -> ItemRecorded:
    """Return a version of a memory: the first one, unless `root` names the item."""
    data = None if vector is None else Vector(model, np.asarray(vector, "<f4").tobytes())
    root = root or dense
    return ItemRecorded(f"mem_{root}", root, dense, 1, 0, "Memory", "ann", "user", 0, vector=data)


def erasure(root: int) -> ItemErased:
    return ItemErased(f"mem_{root}", root, ())


def records_of(*events: Event, after: int = 0) -> list[Record]:
    """Return one record for each event."""
    return [Record(after + n, after + n, "ann", "Remember", (event,)) for n, event in enumerate(events, 1)]


def items(first: int, vectors: Array, model: str = "m") -> list[ItemRecorded]:
    return [item(dense, vector, model=model) for dense, vector in enumerate(vectors, first)]


def random_vectors(count: int, width: int, seed: int = 1) -> Array:
    return np.random.default_rng(seed).standard_normal((count, width)).astype(np.float32)


def dense_ids_of(hits: Hits | Refusal) -> list[int]:
    assert not isinstance(hits, Refusal)
    return [int(dense) for dense in hits[0]]


def nearest_ids(
    vectors: Mapping[int, Array], query: Array, limit: int, mask: NDArray[np.bool_] | None = None
) -> list[int]:
    """Return the nearest vectors by cosine, computed one by one in float64."""
    scores = {
        dense: np.float32(np.dot(*(v.astype(float) / np.linalg.norm(v.astype(float)) for v in (vector, query))))
        for dense, vector in vectors.items()
        if mask is None or (dense < len(mask) and mask[dense])
    }
    return sorted(scores, key=lambda dense: (-scores[dense], dense))[:limit]


def open_index(folder: Path, memory: int = 1 << 28, tenant: str = "t") -> VectorIndex:
    store = VectorIndex(folder, tenant=tenant, limits=Limits(vector_memory=memory))
    try:
        store.load()
    except ProjectionError:
        store.clear()  # as its worker does, which then rebuilds it
    return store


def purge(store: VectorIndex) -> None:
    while store.has_stale_bytes:
        store.purge()
