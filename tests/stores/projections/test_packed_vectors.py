"""Rounded vectors: they are stored in a quarter of the space, give the same answers, and are erased like others."""

import shutil

import numpy as np
import pytest

from engine.database.journal.recovery import verify_journal
from engine.database.projections.contract import StoreDamagedError
from engine.database.projections.vectors import space
from engine.embedding.minilm import MiniLM
from engine.model.commands import EraseItem
from engine.model.rounded_vectors import pack_vectors, round_vectors
from tests.harness.files import read_files
from tests.harness.minilm_model import MODEL, needs_model
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.consolidation import ADA, World
from tests.harness.worlds.vector_records import (
    dense_ids_of,
    erasure,
    items,
    nearest_ids,
    open_index,
    purge,
    random_vectors,
    records_of,
)

ROUNDED = round_vectors(random_vectors(700, 24))
EXACT = random_vectors(5, 24, seed=2)


def list_sizes(folder):
    return {path.name.partition(".")[2]: path.stat().st_size for path in folder.glob("vectors/*.vectors")}


def find_files_with(folder, vector):
    traces = vector.tobytes(), pack_vectors(vector[None])["numbers"].tobytes()
    return sorted(path.name.partition(".")[2] for path, data in read_files(folder) if any(t in data for t in traces))


def write_rounded(folder):
    store = open_index(folder)
    store.apply(records_of(*items(1, ROUNDED)))
    store.seal()
    return store


@pytest.mark.parametrize("memory", [1 << 28, 0])
@pytest.mark.parametrize("share", [1, 0.1])
def test_answers_from_the_file_are_those_from_memory(tmp_path, memory, share):
    store, mask = open_index(tmp_path, memory), np.random.default_rng(1).random(701) < share

    def ask():
        hits = [store.search("m", query, mask=mask, limit=10) for query in EXACT]
        hits += store.find_similar("m", ROUNDED[:5], mask=mask, min_cosine=0.2, limit=5)
        return [(dense_ids.tolist(), scores.tolist()) for dense_ids, scores in hits], store.dump()

    store.apply(records_of(*items(1, ROUNDED)))
    assert not list_sizes(tmp_path)
    hits, rows = ask()
    assert hits[0][0] == nearest_ids(dict(enumerate(ROUNDED, 1)), EXACT[0], 10, mask)
    assert b"".join(vector for _, _, vector in rows) == ROUNDED.tobytes()
    store.close()
    assert list_sizes(tmp_path) == {"packed.vectors": 700 * (24 + 8)}
    store = open_index(tmp_path, memory)
    assert ask() == (hits, rows)


def test_exact_vector_turns_the_file_into_float32(tmp_path):
    """No number changes, and an erasure leaves nothing in the earlier file."""
    store = write_rounded(tmp_path)
    store.apply(records_of(erasure(1), after=700))
    purge(store)
    rows = store.dump()
    store.apply(records_of(*items(701, EXACT), after=701))
    store.seal()
    assert store.dump()[:-5] == rows
    assert dense_ids_of(store.search("m", EXACT[2], mask=None, limit=1)) == [703]
    assert find_files_with(tmp_path, ROUNDED[1]) == ["packed.vectors", "vectors"]
    store.apply(records_of(erasure(2), after=706))
    purge(store)
    assert list_sizes(tmp_path) == {"vectors": 705 * 100}
    assert find_files_with(tmp_path, ROUNDED[0]) == find_files_with(tmp_path, ROUNDED[1]) == []
    assert open_index(tmp_path).dump() == store.dump()


def test_crash_before_the_seal_goes_back_to_the_packed_file(tmp_path, monkeypatch):
    store = write_rounded(tmp_path / "running")
    monkeypatch.setattr(space, "APPEND_ROWS", 1)
    store.apply(records_of(*items(701, EXACT), after=700))
    assert len(list_sizes(tmp_path / "running")) == 2
    crashed = open_index(shutil.copytree(tmp_path / "running", tmp_path / "crashed"))
    assert (crashed.position, list(list_sizes(tmp_path / "crashed"))) == (700, ["packed.vectors"])
    crashed.apply(records_of(*items(701, EXACT), after=700))
    assert crashed.dump() == store.dump()


def test_compaction_keeps_the_rows_packed(tmp_path):
    store = write_rounded(tmp_path)
    store.apply(records_of(*map(erasure, range(1, 601)), after=700))
    store.close()
    assert list_sizes(tmp_path) == {"packed.vectors": 100 * 32}
    assert b"".join(vector for _, _, vector in open_index(tmp_path).dump()) == ROUNDED[600:].tobytes()


def test_damaged_row_is_never_used(tmp_path):
    write_rounded(tmp_path).close()
    (path,) = tmp_path.glob("vectors/*.vectors")
    content = bytearray(path.read_bytes())
    content[10] ^= 1
    path.write_bytes(content)
    with pytest.raises(StoreDamagedError):
        open_index(tmp_path, memory=0).search("m", EXACT[0], mask=None, limit=1)


@needs_model
def test_vectors_of_the_local_model_are_packed_until_they_are_erased(tmp_path):
    world = World(tmp_path, MiniLM(MODEL, threads=1))
    try:
        world.record("The roof leaks. My cello needs strings.")
        world.memory_texts()
        world.reopen()
        assert world.tenant.wait_for_stores(MAX_SECONDS)
        vectors = [np.frombuffer(vector, "<f4") for _, _, vector in world.tenant.stores.vectors.dump()]
        assert [find_files_with(tmp_path, vector) for vector in vectors] == [["db", "packed.vectors"]] * 3
        assert not any(vectors[0].tobytes() in data for _, data in read_files(tmp_path))
        world.write(EraseItem(owner=ADA.id))
        assert world.tenant.wait_until_purged()
        assert [find_files_with(tmp_path, vector) for vector in vectors] == [[]] * 3
        assert verify_journal(tmp_path).is_intact
    finally:
        world.tenant.close()
