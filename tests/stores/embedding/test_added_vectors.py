"""Texts that were written without an embedder, or with another model, get their vectors later, in the background."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from engine.database.journal.recovery import verify_journal
from engine.database.query.queries import QueryResult, run
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.workers import vector_worker
from engine.model.commands import EraseItem, ReviseItem
from engine.runtime.refusals import unwrap
from tests.harness.files import read_files
from tests.harness.hash_embedder import EMBEDDER_FAILURE, HashEmbedder
from tests.harness.waiting import wait_until
from tests.harness.worlds.consolidation import ADMIN, World
from tests.harness.worlds.memory_vectors import find_vectors, use_embedder, wait_for_vectors

TEXTS = [f"The lighthouse number {number} has a red door." for number in range(5)]


class OtherEmbedder(HashEmbedder):
    model = "other-hashes"
    width = 48


@pytest.fixture
def world(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[World]:
    """A tenant with five memories that were made without an embedder."""
    monkeypatch.setattr(vector_worker, "_BATCH_ITEMS", 2)
    new_world = World(tmp_path, None)
    new_world.record(*TEXTS)
    assert len(new_world.memory_texts()) == len(TEXTS)
    yield new_world
    new_world.tenant.close()


@pytest.mark.slow
def test_older_texts_are_embedded_when_there_is_an_embedder(world: World) -> None:
    """Also if it isn't available at first, and again after the model was changed. Nothing is embedded twice."""
    embedder = HashEmbedder()
    embedder.failure = EMBEDDER_FAILURE
    use_embedder(world, embedder)
    wait_until(lambda: any(each.name == "embedding" and each.problem for each in world.tenant.statuses()))
    result = run(world.tenant, "SEARCH m:Memory MATCHES 'port', SIMILAR TO 'port' RETURN m.text", {}, ADMIN)
    assert isinstance(result, QueryResult), result
    assert result.notices[0] == "5 items have no vector of this embedding model yet: found by words alone"
    embedder.failure = None
    wait_for_vectors(world, 5)
    world.record("A new text about a harbour.")
    assert len(world.memory_texts()) == 6
    use_embedder(world, OtherEmbedder())
    wait_for_vectors(world, 6)
    use_embedder(world, HashEmbedder())
    expected_vectors = wait_for_vectors(world, 6)
    world.tenant.rebuild(["vectors"])
    assert wait_for_vectors(world, 6) == expected_vectors
    assert isinstance(world.embedder, HashEmbedder)
    assert world.embedder.calls == []
    assert "embedding" not in [status.name for status in world.tenant.statuses()]


def find_similar_pairs(world: World) -> dict[tuple[str, str], float]:
    """Return the weights of the SIMILAR_TO relations between memories, by their texts."""

    def query(view: ReadView) -> dict[tuple[str, str], float]:
        memories = {item.root: str(item.properties["text"]) for item in unwrap(view.page(["Memory"], limit=100))}
        steps = unwrap(view.expand(list(memories), "out", ["SIMILAR_TO"]))
        relations = view.relations(steps.rows)
        return {(memories[each.source], memories[each.target]): each.weight for each in relations}

    return unwrap(world.tenant.read_sync(query, ADMIN))


def test_older_memories_are_related_to_similar_ones(world: World, tmp_path: Path) -> None:
    """As if there had been an embedder from the beginning, and only once."""
    embedded_world = World(tmp_path / "embedded", HashEmbedder())
    embedded_world.record(*TEXTS)
    assert len(embedded_world.memory_texts()) == len(TEXTS)
    expected_pairs = find_similar_pairs(embedded_world)
    embedded_world.tenant.close()
    assert len(expected_pairs) == 10
    for embedder in (HashEmbedder(), OtherEmbedder()):
        use_embedder(world, embedder)
        wait_for_vectors(world, 5)
        assert find_similar_pairs(world) == expected_pairs


@pytest.mark.slow
def test_added_vectors_belong_to_their_items(world: World) -> None:
    """A new version with the same text keeps them, and an erasure removes them from all files."""
    for embedder in (OtherEmbedder(), HashEmbedder()):
        use_embedder(world, embedder)
        vectors = wait_for_vectors(world, 5)
    first, second, *_ = world.items_of_kind("Memory")
    world.write(ReviseItem(id=first.id, set={"importance": 0.5}))
    assert find_vectors(world) == vectors
    world.write(EraseItem(id=second.id), ADMIN)
    assert len(find_vectors(world)) == 4
    assert world.tenant.wait_until_purged()
    erased_vector = vectors[str(second.properties["text"])]
    assert not [path for path, content in read_files(world.directory) if erased_vector in content]
    world.tenant.close()
    assert verify_journal(world.directory).is_intact
    world.tenant = world.open_tenant()
