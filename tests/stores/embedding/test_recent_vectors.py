"""A text that is both a question and a message is embedded once, for its owner alone and until an erasure."""

from contextlib import closing

import pytest

from engine.database.search.query_vectors import QueryVectors
from engine.model.commands import EraseItem
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.consolidation import ADA, BO, World

TEXT = "Where can I sail near Porto?"


@pytest.fixture
def world(tmp_path):
    world = World(tmp_path / "first", HashEmbedder())
    world.embedder.is_symmetric = True
    yield world
    world.tenant.close()


def ask(world, principal=ADA):
    def embed(view):
        vectors = QueryVectors(view)
        vectors.prepare([TEXT])
        return vectors.vector_of(TEXT)

    assert world.read(embed, principal).tobytes() == HashEmbedder().embed([TEXT]).tobytes()


def say(world, principal=ADA):
    world.record(TEXT, principal=principal)
    (memory,) = world.items_of_kind("Memory", principal)
    assert world.tenant.wait_for_stores(MAX_SECONDS)
    stored = world.read(lambda view: QueryVectors(view).vector_of_version(memory.dense))
    assert stored @ HashEmbedder().embed([TEXT])[0] == pytest.approx(1)


@pytest.mark.parametrize("steps", [(ask, say), (say, ask), (ask, ask)])
@pytest.mark.parametrize(("principal", "is_symmetric", "count"), [(ADA, True, 1), (BO, True, 2), (ADA, False, 2)])
@pytest.mark.slow
def test_vector_is_reused_for_the_same_owner(world, steps, principal, is_symmetric, count):
    world.embedder.is_symmetric = is_symmetric
    steps[0](world)
    steps[1](world, principal)
    assert world.embedder.calls == [[TEXT]] * count


def test_tenants_share_no_vectors(world, tmp_path):
    other = World(tmp_path / "second", world.embedder)
    with closing(other.tenant):
        ask(world)
        ask(other)
    assert len(world.embedder.calls) == 2


@pytest.mark.parametrize("is_during_embedding", [False, True])
@pytest.mark.slow
def test_erasure_removes_the_vector(world, monkeypatch, is_during_embedding):
    def erase_and_embed(texts):
        monkeypatch.undo()
        world.write(EraseItem(owner=ADA.id))
        return world.embedder.embed(texts)

    if is_during_embedding:
        monkeypatch.setattr(world.embedder, "embed", erase_and_embed)
    world.record(TEXT)
    if world.memory_texts():
        world.write(EraseItem(owner=ADA.id))
    ask(world)
    assert len(world.embedder.calls) == 2
