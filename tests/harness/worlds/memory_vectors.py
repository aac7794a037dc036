"""Change a tenant's embedder, and read the vectors that its memories get."""

import numpy as np

from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.waiting import wait_until
from tests.harness.worlds.consolidation import ADMIN, World


def use_embedder(world: World, embedder: HashEmbedder) -> None:
    world.embedder = embedder
    world.reopen()


def find_vectors(world: World) -> dict[str, bytes]:
    """Return the vectors of the embedder's model that the memories have, by their texts."""
    embedder = world.embedder
    assert embedder

    def query(view: ReadView) -> dict[str, bytes]:
        dense_ids = np.flatnonzero(view.scope.visible_of_kinds("Memory"))
        vectors = view.stores.vectors.unit_vectors(embedder.model, embedder.width, dense_ids)
        items = zip(view.items(dense_ids.tolist()), vectors, strict=True)
        return {
            str(item.properties["text"]): vector.tobytes() for item, vector in items if vector.any() and not item.erased
        }

    vectors = world.tenant.read_sync(query, ADMIN, ReadOptions(stores=("vectors",)))
    assert isinstance(vectors, dict), vectors
    return vectors


def wait_for_vectors(world: World, count: int) -> dict[str, bytes]:
    wait_until(lambda: len(find_vectors(world)) >= count)
    return find_vectors(world)
