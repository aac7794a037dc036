"""The vector index: exact search in memory, approximate search on disk, recovery after crashes, and erasure."""

import os
import shutil
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator, Sequence
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from engine.database.projections.contract import Projection, ProjectionError, StoreDamagedError
from engine.database.projections.vectors import index_parts
from engine.database.projections.vectors.projection import VectorIndex
from engine.database.projections.vectors.table import Table
from engine.limits import Limits
from engine.model.events import Vector
from memql.errors import Refusal
from tests.harness.example_counts import scale_examples
from tests.harness.files import read_files
from tests.harness.repository import ROOT
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.vector_records import (
    Array,
    dense_ids_of,
    erasure,
    item,
    items,
    nearest_ids,
    open_index,
    purge,
    random_vectors,
    records_of,
)


def clustered_vectors(count: int, width: int, cluster_count: int, seed: int = 1) -> Array:
    """Return vectors around some centres, distributed like embeddings."""
    rng = np.random.default_rng(seed)
    centres = rng.standard_normal((cluster_count, width))
    return (centres[np.arange(count) % cluster_count] + 0.9 * rng.standard_normal((count, width))).astype(np.float32)


def file_contents(folder: Path) -> Iterator[bytes]:
    yield from (content for _, content in read_files(folder))


# In memory


def test_vector_index_is_a_projection(tmp_path: Path) -> None:
    """The annotation lets the type checker compare it with the protocol."""
    store: Projection = open_index(tmp_path)
    assert (store.name, store.position) == ("vectors", 0)


COORDINATES = st.integers(-3, 3)


@settings(max_examples=scale_examples(40), deadline=None)
@given(
    vectors=st.lists(st.tuples(COORDINATES, COORDINATES, COORDINATES).filter(any), min_size=1, max_size=30),
    query=st.tuples(COORDINATES, COORDINATES, COORDINATES).filter(any),
    accepted=st.none() | st.lists(st.booleans(), max_size=40),
    limit=st.integers(1, 12),
)
def test_search_returns_the_nearest_vectors(
    tmp_path_factory: pytest.TempPathFactory,
    vectors: list[tuple[int, int, int]],
    query: tuple[int, int, int],
    accepted: list[bool] | None,
    limit: int,
) -> None:
    """By cosine, with equal ones ordered by dense id, for any mask. There are `limit` hits if enough vectors
    qualify."""
    store = open_index(tmp_path_factory.mktemp("t"))
    matrix = np.array(vectors, np.float32)
    store.apply(records_of(*items(1, matrix)))
    mask = None if accepted is None else np.array(accepted, bool)
    query_vector = np.array(query, np.float32)
    hits = store.search("m", query_vector, mask=mask, limit=limit)
    expected = store.scores(
        "m", query_vector, np.array(nearest_ids(dict(enumerate(matrix, 1)), query_vector, limit, mask), np.int64)
    )
    assert not isinstance(hits, Refusal)
    assert not isinstance(expected, Refusal)
    np.testing.assert_allclose(hits[1], expected, atol=1e-5)
    assert dense_ids_of(hits) == [int(hits[0][n]) for n in np.lexsort((hits[0], -hits[1]))]
    assert mask is None or all(mask[hits[0]])


@pytest.mark.parametrize("share", [1.0, 0.6, 0.05, 0.0])
def test_search_with_masks_of_any_density(tmp_path: Path, share: float) -> None:
    """Sparse and dense masks are applied in different ways."""
    vectors = random_vectors(3_000, 16)
    store = open_index(tmp_path)
    store.apply(records_of(*items(1, vectors)))
    mask = np.random.default_rng(2).random(3_001) < share
    query = random_vectors(1, 16, seed=3)[0]
    hits = store.search("m", query, mask=mask, limit=20)
    assert dense_ids_of(hits) == nearest_ids(dict(enumerate(vectors, 1)), query, 20, mask)


def test_equal_vectors_are_ordered_by_dense_id(tmp_path: Path) -> None:
    """Wherever they are in the matrix."""
    store = open_index(tmp_path)
    equal_vectors = np.tile(random_vectors(1, 37), (1_003, 1))
    store.apply(records_of(*items(1, equal_vectors)))
    assert dense_ids_of(store.search("m", random_vectors(1, 37, seed=2)[0], mask=None, limit=7)) == [
        1,
        2,
        3,
        4,
        5,
        6,
        7,
    ]


@pytest.mark.parametrize("memory", [1 << 28, 0])
def test_a_long_text_counts_with_its_nearest_passage(tmp_path: Path, memory: int) -> None:
    """In memory and on disk, whatever the mask."""
    rng = np.random.default_rng(4)
    passages = [random_vectors(int(count), 16, seed=n) for n, count in enumerate(rng.integers(1, 8, 900))]
    events = [item(dense, rows[0]) for dense, rows in enumerate(passages, 1)]
    for event, rows in zip(events, passages, strict=True):
        spans = tuple((100 * n, 100 * n + 120) for n in range(len(rows)))
        event.vector = Vector("m", rows.tobytes(), spans if len(rows) > 1 else ())
    store = open_index(tmp_path, memory)
    store.apply(records_of(*events))
    query = random_vectors(1, 16, seed=1_000)[0]
    unit = query / np.linalg.norm(query)
    cosines = [rows @ unit / np.linalg.norm(rows, axis=1) for rows in passages]
    best = np.array([each.max() for each in cosines])
    for mask in (None, rng.random(901) < 0.3):
        allowed = best if mask is None else np.where(mask[1:], best, -9)
        hits = store.search("m", query, mask=mask, limit=40)
        assert dense_ids_of(hits) == (np.argsort(-allowed)[:40] + 1).tolist()
        ((similar_ids, _),) = store.find_similar("m", unit[None], mask=mask, min_cosine=0.1, limit=40)
        assert similar_ids.tolist() == dense_ids_of(hits)
    dense_ids = np.arange(1, 901)
    scores = store.scores("m", query, dense_ids)
    assert not isinstance(scores, Refusal)
    np.testing.assert_allclose(scores, best, atol=1e-5)
    np.testing.assert_allclose(store.unit_vectors("m", 16, dense_ids, unit) @ unit, best, atol=1e-5)
    starts, passage_scores = store.passage_cosines("m", unit, 7)
    assert starts.tolist() == [100 * n for n in range(len(cosines[6]))]
    np.testing.assert_allclose(passage_scores, cosines[6], atol=1e-5)


@pytest.mark.parametrize("memory", [1 << 28, 0])
@pytest.mark.parametrize("share", [1.0, 0.5])
def test_similar_vectors_of_many_queries_equal_those_of_each_query(tmp_path: Path, memory: int, share: float) -> None:
    """Only cosines above the minimum count. The highest come first, and equal ones newest first."""
    matrix = np.repeat(clustered_vectors(300, 24, cluster_count=9), 2, axis=0)
    store = open_index(tmp_path, memory)
    store.apply(records_of(*items(1, matrix)))
    store.seal()
    mask = np.random.default_rng(3).random(len(matrix) + 1) < share
    unit_vectors = (matrix / np.linalg.norm(matrix.astype(float), axis=1, keepdims=True)).astype(np.float32)
    results = store.find_similar("m", unit_vectors[:40], mask=mask, min_cosine=0.5, limit=5)
    for query, (dense_ids, scores) in zip(unit_vectors[:40], results, strict=True):
        cosines = np.round(unit_vectors.astype(np.float64) @ query.astype(np.float64), 4)
        qualifying = [dense for dense in range(1, len(matrix) + 1) if mask[dense] and cosines[dense - 1] > 0.5]
        assert dense_ids.tolist() == sorted(qualifying, key=lambda dense: (-cosines[dense - 1], -dense))[:5]
        np.testing.assert_allclose(scores, cosines[dense_ids - 1], atol=1e-6)
        ((single_ids, single_scores),) = store.find_similar("m", query[None], mask=mask, min_cosine=0.5, limit=5)
        assert (single_ids.tolist(), single_scores.tolist()) == (dense_ids.tolist(), scores.tolist())
    assert [
        len(dense_ids)
        for dense_ids, _ in store.find_similar("other", unit_vectors[:2], mask=None, min_cosine=0.5, limit=5)
    ] == [0, 0]


def test_vector_added_after_the_mask_does_not_qualify(tmp_path: Path) -> None:
    store = open_index(tmp_path)
    store.apply(records_of(*items(1, np.ones((5, 2), np.float32))))
    assert dense_ids_of(
        store.search("m", np.ones(2, np.float32), mask=np.array([True, True, False, True]), limit=9)
    ) == [1, 3]


def test_scores_are_cosines_in_the_requested_order(tmp_path: Path) -> None:
    """An item without a vector of that model has the score 0."""
    store = open_index(tmp_path)
    store.apply(records_of(item(2, [3, 4]), item(3, None), item(5, [-6, 0])))
    scores = store.scores("m", np.array([2, 0], np.float32), np.array([5, 3, 2, 99, 0, 5]))
    assert not isinstance(scores, Refusal)
    np.testing.assert_allclose(scores, [-1, 0, 0.6, 0, 0, -1], atol=1e-6)


def test_vectors_of_different_models_or_widths_are_separate(tmp_path: Path) -> None:
    """A model's name may contain any characters."""
    store = open_index(tmp_path)
    unusual_name = "ünïcode/../' OR 1=1 --"
    store.apply(
        records_of(
            item(1, [1, 1]),
            item(2, [1, 1], model=unusual_name),
            item(3, [1, 1, 1], model=unusual_name),
            item(4, [1, 1]),
        )
    )
    store.close()
    store = open_index(tmp_path)
    assert dense_ids_of(store.search("m", np.ones(2, np.float32), mask=None, limit=9)) == [1, 4]
    assert dense_ids_of(store.search(unusual_name, np.ones(2, np.float32), mask=None, limit=9)) == [2]
    assert dense_ids_of(store.search(unusual_name, np.ones(3, np.float32), mask=None, limit=9)) == [3]
    assert dense_ids_of(store.search("nobody's", np.ones(3, np.float32), mask=None, limit=9)) == []
    assert store.spaces() == {("m", 2): 2, (unusual_name, 2): 1, (unusual_name, 3): 1}


def test_a_query_of_another_width_is_refused(tmp_path: Path) -> None:
    """The message contains the valid widths."""
    store = open_index(tmp_path)
    store.apply(records_of(item(1, [1, 1]), item(2, [1, 1, 1])))
    refusal = store.search("m", np.ones(4, np.float32), mask=None, limit=1)
    assert isinstance(refusal, Refusal)
    assert str(refusal) == (
        "WRONG_WIDTH at vector: the query vector has 4 numbers; those of `m` have 2 or 3 "
        "(embed the query with the same model)"
    )
    assert isinstance(store.scores("m", np.ones(4, np.float32), np.array([1])), Refusal)


@pytest.mark.parametrize("query", [[0, 0], [np.nan, 1], [np.inf, 1]])
def test_zero_or_infinite_query_is_refused(tmp_path: Path, query: Sequence[float]) -> None:
    store = open_index(tmp_path)
    store.apply(records_of(item(1, [1, 1])))
    assert "NO_DIRECTION" in str(store.search("m", np.array(query, np.float32), mask=None, limit=1))


def test_records_are_applied_once(tmp_path: Path) -> None:
    """Even if they are passed repeatedly. A vector is visible immediately."""
    store = open_index(tmp_path)
    records = records_of(*items(1, random_vectors(30, 4)))
    store.apply(records[:20])
    assert store.position == 20
    store.apply(records)
    store.apply(records)
    assert (store.position, len(store.dump())) == (30, 30)


@pytest.mark.slow
def test_lance_is_not_imported_without_vectors(tmp_path: Path) -> None:
    """The import takes two seconds and 193 MB."""
    program = (
        "import sys; from pathlib import Path; from engine.limits import Limits; "
        "from engine.database.projections.vectors.projection import VectorIndex\n"
        "for _ in range(2):\n"
        "    store = VectorIndex(Path(sys.argv[1]), tenant='t', limits=Limits()); store.close()\n"
        "assert 'lancedb' not in sys.modules and 'pyarrow' not in sys.modules"
    )
    subprocess.run([sys.executable, "-c", program, str(tmp_path)], check=True)


# On disk


def test_reopened_index_is_unchanged(tmp_path: Path) -> None:
    store = open_index(tmp_path)
    store.apply(records_of(*items(1, random_vectors(2_500, 8))))
    contents, query = store.dump(), random_vectors(1, 8, seed=5)[0]
    hits = store.search("m", query, mask=None, limit=10)
    store.close()
    store = open_index(tmp_path)
    assert (store.position, store.dump()) == (2_500, contents)
    assert dense_ids_of(store.search("m", query, mask=None, limit=10)) == dense_ids_of(hits)


def test_rebuilt_index_is_the_same(tmp_path: Path) -> None:
    """An index that is reopened between records has the same bytes and hits as one that applies them all at once."""
    records = records_of(
        *items(1, random_vectors(700, 8)), erasure(5), erasure(650), *items(701, random_vectors(500, 8, seed=2))
    )
    live_store = open_index(tmp_path / "live")
    for start in range(0, len(records), 90):
        live_store.apply(records[start : start + 90])
        live_store.close()
        live_store = open_index(tmp_path / "live")
    rebuilt_store = open_index(tmp_path / "rebuilt")
    rebuilt_store.apply(records)
    assert live_store.dump() == rebuilt_store.dump()
    query = random_vectors(1, 8, seed=3)[0]
    live_hits, rebuilt_hits = (store.search("m", query, mask=None, limit=50) for store in (live_store, rebuilt_store))
    assert not isinstance(live_hits, Refusal)
    assert not isinstance(rebuilt_hits, Refusal)
    assert live_hits[0].tolist() == rebuilt_hits[0].tolist()
    np.testing.assert_allclose(live_hits[1], rebuilt_hits[1], atol=1e-5)


KILLED_PROGRAM = """
import os, signal, sys
from pathlib import Path
sys.path.insert(0, sys.argv[2])
import test_vectors as t
store = t.open_index(Path(sys.argv[1]))
late = t.item(4_001, t.random_vectors(1, 5)[0], model="late")
records = t.records_of(*t.items(1, t.random_vectors(4_000, 8)), late, t.erasure(3))
store.apply(records[:1_500])
store.seal()
store.apply(records[1_500:int(sys.argv[3])])
if sys.argv[4] == "True":
    t.purge(store)
store.seal() if store.has_stale_bytes else [space.store() for space in store._spaces.values()]
os.kill(os.getpid(), signal.SIGKILL)
"""


@pytest.mark.parametrize(
    ("killed_at", "is_purged", "restored_position"),
    [(4_001, False, 1_500), (4_002, False, 1_500), (4_002, True, 4_002)],
)
@pytest.mark.slow
def test_kill_restores_the_last_seal(tmp_path: Path, killed_at: int, is_purged: bool, restored_position: int) -> None:
    """What was written after it is removed and applied again. An erasure is sealed when it is purged."""
    program = [sys.executable, "-c", KILLED_PROGRAM, str(tmp_path), str(Path(__file__).parent), str(killed_at)]
    program.append(str(is_purged))
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    assert subprocess.run(program, env=environment, check=False).returncode == -signal.SIGKILL
    store = open_index(tmp_path)
    assert store.position == restored_position
    records = records_of(
        *items(1, random_vectors(4_000, 8)), item(4_001, random_vectors(1, 5)[0], model="late"), erasure(3)
    )
    store.apply(records)
    rebuilt_store = open_index(tmp_path / "rebuilt")
    rebuilt_store.apply(records)
    assert store.dump() == rebuilt_store.dump()
    store.close()
    assert open_index(tmp_path).dump() == rebuilt_store.dump()


@pytest.mark.parametrize("pattern", ["*.vectors", "*.rows"])
def test_damaged_file_invalidates_the_index(tmp_path: Path, pattern: str) -> None:
    """One changed bit is enough. The index of another tenant is invalid too."""
    store = open_index(tmp_path)
    store.apply(records_of(*items(1, random_vectors(50, 8))))
    store.close()
    assert open_index(tmp_path).position == 50
    data = next((tmp_path / "vectors").glob(pattern))
    data.write_bytes(bytes([data.read_bytes()[0] ^ 1]) + data.read_bytes()[1:])
    store = open_index(tmp_path)
    assert (store.position, store.dump()) == (0, [])
    store.apply(records_of(*items(1, random_vectors(50, 8))))
    store.close()
    assert open_index(tmp_path, tenant="another").position == 0


def test_index_is_not_sealed_after_a_failed_record(tmp_path: Path) -> None:
    """Closing it keeps the last seal, so that no record is applied twice."""
    store = open_index(tmp_path)
    store.apply(records_of(item(1, [1, 1])))
    store.seal()
    with pytest.raises(ProjectionError, match="no direction"):
        store.apply(records_of(item(2, [1, 1]), item(3, [0, 0, 0]), after=1))
    store.close()
    store = open_index(tmp_path)
    assert (store.position, [row[0] for row in store.dump()]) == (1, [1])


def test_clear_deletes_all_vectors_and_files(tmp_path: Path) -> None:
    store = open_index(tmp_path)
    store.apply(records_of(*items(1, random_vectors(50, 8))))
    store.seal()
    store.clear()
    assert (store.position, store.dump(), list(tmp_path.iterdir())) == (0, [], [])
    store.apply(records_of(*items(1, random_vectors(50, 8))))
    assert len(store.dump()) == 50


# Larger than the memory limit


def test_largest_spaces_are_moved_to_disk(tmp_path: Path) -> None:
    """The others stay in memory, also after the index is reopened. The hits are the same."""
    vectors = random_vectors(1_200, 16)
    store = open_index(tmp_path, memory=40_000)
    store.apply(records_of(*items(1, random_vectors(500, 16), model="small"), *items(501, vectors, model="large")))
    query = random_vectors(1, 16, seed=2)[0]
    for _ in range(2):
        resident = {model: space.is_resident for (model, _), space in store._spaces.items()}
        assert resident == {"small": True, "large": False}
        hits = store.search("large", query, mask=None, limit=10)
        assert dense_ids_of(hits) == nearest_ids(dict(enumerate(vectors, 501)), query, 10)
        store.close()
        store = open_index(tmp_path, memory=40_000)
    store.apply(records_of(item(1_701, query, model="large"), after=1_700))
    assert dense_ids_of(store.search("large", query, mask=None, limit=1)) == [1_701]
    scores = store.scores("large", query, np.array([1_701, 600, 3, 501]))
    assert not isinstance(scores, Refusal)
    expected = vectors[[99, 0]] @ query / np.linalg.norm(vectors[[99, 0]], axis=1) / np.linalg.norm(query)
    np.testing.assert_allclose(scores, [1, expected[0], 0, expected[1]], atol=1e-5)


@pytest.fixture(scope="module")
def large_index(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Array]:
    """The folder of an index with 30,000 clustered vectors and 300 that were added after indexing, and the vectors."""
    folder, vectors = tmp_path_factory.mktemp("large"), clustered_vectors(30_300, 48, cluster_count=150)
    store = open_index(folder, memory=0)
    records = records_of(*items(1, vectors))
    store.apply(records[:30_000])
    store.close()
    store = open_index(folder, memory=0)
    store.apply(records[30_000:])
    store.close()
    return folder, vectors


@pytest.mark.parametrize("share", [1.0, 0.5, 0.05, 0.005])
@pytest.mark.slow
def test_approximate_search_has_a_recall_of_at_least_95_percent(large_index: tuple[Path, Array], share: float) -> None:
    """For any density of the mask. The number of hits is always the requested one."""
    folder, vectors = large_index
    store = open_index(folder, memory=0)
    unit_vectors = vectors / np.linalg.norm(vectors, axis=1, keepdims=True)
    mask = np.random.default_rng(7).random(len(vectors) + 1) < share
    recalls = []
    for query in clustered_vectors(20, 48, cluster_count=150, seed=1)[:20] + 0.3 * random_vectors(20, 48):
        scores = np.where(mask[1:], unit_vectors @ query, -9)
        nearest = set((np.argsort(-scores)[:50] + 1).tolist())
        hits = dense_ids_of(store.search("m", query, mask=mask, limit=50))
        assert len(hits) == 50
        assert mask[hits].all()
        recalls.append(len(nearest & set(hits)) / 50)
    assert np.mean(recalls) >= 0.95


@pytest.mark.slow
def test_index_is_searched_if_many_vectors_in_memory_qualify(large_index: tuple[Path, Array], monkeypatch) -> None:
    """Vectors that it doesn't have yet are found too, and all scores are exact."""
    folder, vectors = large_index
    store = VectorIndex(folder, tenant="t", limits=Limits(vector_index_rows=10_000))
    store.load()
    searches, search_table = [], Table.search
    monkeypatch.setattr(Table, "search", lambda *arguments: searches.append(1) or search_table(*arguments))
    # Partitions are trained at random, so only a search of all finds each neighbour. Recall has its own test.
    monkeypatch.setattr("engine.database.projections.vectors.snapshot.INITIAL_PROBES", 1_000)
    query, stored = vectors[30_200], dict(enumerate(vectors, 1))
    for step, search_count in ((5, 0), (2, 1)):
        mask = np.arange(len(vectors) + 1) % step == 1
        dense_ids, scores = store.search("m", query, mask=mask, limit=10)
        assert (dense_ids.tolist(), len(searches)) == (nearest_ids(stored, query, 10, mask), search_count)
        assert scores.tolist() == store.scores("m", query, dense_ids).tolist()


def test_search_with_a_mask_of_distant_vectors_is_exact(large_index: tuple[Path, Array]) -> None:
    """The index returns no candidate in the mask, so all vectors in it are scored."""
    folder, vectors = large_index
    store = open_index(folder, memory=0)
    unit_vectors = vectors / np.linalg.norm(vectors, axis=1, keepdims=True)
    query = unit_vectors[17]
    is_distant = unit_vectors @ query < np.quantile(unit_vectors @ query, 0.1)
    hits = dense_ids_of(store.search("m", query, mask=np.concatenate([[False], is_distant]), limit=30))
    assert hits == nearest_ids({n: vectors[n - 1] for n in range(1, len(vectors) + 1) if is_distant[n - 1]}, query, 30)


# Erasure


@pytest.mark.parametrize("memory", [1 << 28, 0])
def test_erased_vectors_are_in_no_file(tmp_path: Path, memory: int) -> None:
    """All versions of the item leave the reads when the record is applied, and the files in a purge."""
    vectors = random_vectors(2_000, 24)
    store = open_index(tmp_path, memory)
    first_version, second_version = vectors[10], vectors[1_500]
    events = items(1, vectors)
    events[1_500] = item(1_501, second_version, root=11)
    store.apply(records_of(*events))
    store.seal()
    traces = [
        (v / np.linalg.norm(v.astype(float))).astype("<f4").tobytes()[16:64] for v in (first_version, second_version)
    ]
    trace_counts = [sum(trace in content for content in file_contents(tmp_path)) for trace in traces]
    assert trace_counts == [1, 1]
    store.apply(records_of(erasure(11), after=2_000))
    remaining = {n: v for n, v in enumerate(vectors, 1) if n not in (11, 1_501)}
    for _ in ("before the purge", "after it"):
        assert [row[0] for row in store.dump()] == sorted(remaining)
        assert store.spaces() == {("m", 24): 1_998}
        assert store.unit_vectors("m", 24, np.array([11, 12, 1_501])).any(axis=1).tolist() == [False, True, False]
        for query in (first_version, second_version):
            assert dense_ids_of(store.search("m", query, mask=None, limit=10)) == nearest_ids(remaining, query, 10)
        purge(store)
    assert not any(trace in content for trace in traces for content in file_contents(tmp_path))
    assert open_index(tmp_path, memory).dump() == store.dump()


def find_traces(folder: Path, vectors: Array) -> list[bool]:
    """Return for each vector whether a file has it, in single or in half precision."""
    contents, rows = list(file_contents(folder)), [(v / np.linalg.norm(v.astype(float))).astype("<f4") for v in vectors]
    return [
        any(row[4:16].astype(dtype).tobytes() in content for content in contents for dtype in ("<f4", "<f2"))
        for row in rows
    ]


def open_indexed(folder: Path) -> VectorIndex:
    store = VectorIndex(folder, tenant="t", limits=Limits(vector_index_rows=500))
    store.load()
    return store


def list_parts(store: VectorIndex) -> list[tuple[int, int]]:
    return [(part.start, part.end) for plan in store.plan_search("m", 24, None) for part, _ in plan.parts]


@pytest.fixture
def three_parts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Array:
    """The vectors of a closed store whose index has three parts."""
    monkeypatch.setattr(index_parts, "PART_ROWS", 1_000)
    vectors, store = random_vectors(3_100, 24), open_indexed(tmp_path)
    store.apply(records_of(*items(1, vectors)))
    store.close()
    return vectors


def test_purge_deletes_only_the_parts_with_erased_rows(tmp_path: Path, three_parts: Array) -> None:
    """Searches find the same without them, and have them built again."""
    store, query = open_indexed(tmp_path), three_parts[1_499]
    assert find_traces(next(tmp_path.glob("vectors/*-1000-2000.lance")), query[None]) == [True]
    store.apply(records_of(erasure(1_500), after=3_100))
    purge(store)
    assert list_parts(store) == [(0, 1_000), (2_000, 3_000)]
    expected = nearest_ids({n: v for n, v in enumerate(three_parts, 1) if n != 1_500}, query, 10)
    assert dense_ids_of(store.search("m", query, mask=None, limit=10)) == expected
    store.close()
    store = open_indexed(tmp_path)
    assert len(list_parts(store)) == 3
    assert dense_ids_of(store.search("m", query, mask=None, limit=10)) == expected
    assert find_traces(tmp_path, three_parts[[1_499, 1_500]]) == [False, True]


def test_part_from_before_an_erasure_is_deleted(tmp_path: Path, three_parts: Array, tmp_path_factory) -> None:
    """A power failure can bring deleted files back."""
    copy = tmp_path_factory.mktemp("copy") / "vectors"
    shutil.copytree(tmp_path / "vectors", copy, ignore=shutil.ignore_patterns("*.vectors", "*.rows"))
    store = open_indexed(tmp_path)
    store.apply(records_of(erasure(7), after=3_100))
    store.close()
    shutil.copytree(copy, tmp_path / "vectors", dirs_exist_ok=True)
    assert list_parts(open_indexed(tmp_path)) == [(1_000, 2_000), (2_000, 3_000)]
    assert find_traces(tmp_path, three_parts[[6]]) == [False]


def test_damaged_part_does_not_answer_and_is_built_again(tmp_path: Path, three_parts: Array) -> None:
    path = max(tmp_path.glob("vectors/*-0-1000.lance/_indices/*/*"), key=lambda path: path.stat().st_size)
    path.write_bytes(bytes(20_000) + path.read_bytes()[20_000:])
    expected = nearest_ids(dict(enumerate(three_parts, 1)), three_parts[5], 10)
    for part_count in (2, 3):
        store = open_indexed(tmp_path)
        assert dense_ids_of(store.search("m", three_parts[5], mask=None, limit=10)) == expected
        assert len(list_parts(store)) == part_count
        assert dense_ids_of(store.search("m", three_parts[5], mask=None, limit=10)) == expected
        store.close()


def test_large_space_checks_a_row_when_it_is_read(tmp_path: Path) -> None:
    vectors, store = random_vectors(50, 8), open_index(tmp_path)
    store.apply(records_of(*items(1, vectors)))
    store.close()
    path = next(tmp_path.glob("vectors/*.vectors"))
    content = path.read_bytes()
    path.write_bytes(content[36:72] + content[36:])  # The first row is now an intact copy of the second.
    store = open_index(tmp_path, memory=0)
    assert dense_ids_of(store.search("m", vectors[9], mask=np.arange(51) > 1, limit=1)) == [10]
    with pytest.raises(StoreDamagedError):
        store.search("m", vectors[9], mask=None, limit=1)


def test_file_shrinks_when_most_rows_are_erased(tmp_path: Path) -> None:
    vectors, store = random_vectors(100, 24), open_index(tmp_path)
    store.apply(records_of(*items(1, vectors)))
    store.seal()
    for roots, row_count in ((range(1, 41), 100), (range(41, 71), 30)):
        store.apply(records_of(*map(erasure, roots), after=store.position))
        store.close()
        store = open_index(tmp_path)
        assert [path.stat().st_size for path in tmp_path.glob("vectors/*.vectors")] == [row_count * 100]
        assert [row[0] for row in store.dump()] == list(range(roots.stop, 101))
        assert find_traces(tmp_path, vectors) == [dense >= roots.stop for dense in range(1, 101)]


def test_purge_waits_for_a_part_that_is_being_built(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Records are applied meanwhile."""
    vectors, barrier, create_table = random_vectors(3_000, 24), threading.Barrier(2, timeout=MAX_SECONDS), Table.create
    records = records_of(
        *items(1, vectors[:1_500]), erasure(5), *items(1_501, vectors[1_500:]), *map(erasure, (6, 2_000))
    )
    monkeypatch.setattr(Table, "create", lambda *values: [barrier.wait(), barrier.wait()] and create_table(*values))
    store = open_indexed(tmp_path / "live")
    store.apply(records[:1_500])
    store.settle()
    barrier.wait()
    store.apply(records[1_500:1_501])
    assert not store.purge()
    store.apply(records[1_501:])
    assert dense_ids_of(store.search("m", vectors[2_500], mask=None, limit=1)) == [2_501]
    barrier.wait()
    purge(store)
    monkeypatch.undo()
    assert find_traces(tmp_path, vectors[[4, 5, 1_999, 7]]) == [False, False, False, True]
    store.close()
    rebuilt_store = open_index(tmp_path / "rebuilt")
    rebuilt_store.apply(records)
    assert open_index(tmp_path / "live").dump() == rebuilt_store.dump()


def test_erasing_the_only_vector_empties_its_space(tmp_path: Path) -> None:
    store = open_index(tmp_path)
    store.apply(records_of(item(1, [1, 1])))
    store.seal()
    store.apply(records_of(erasure(1), item(2, [1, 1], model="other"), after=1))
    assert dense_ids_of(store.search("m", np.ones(2, np.float32), mask=None, limit=5)) == []
    store.apply(records_of(item(3, [1, 1]), after=3))
    store.close()
    assert [row[:2] for row in open_index(tmp_path).dump()] == [(2, "other"), (3, "m")]


@pytest.mark.slow
def test_searches_continue_while_files_are_replaced(tmp_path: Path) -> None:
    """A search whose index is deleted compares the rows instead. It never fails, and never returns erased vectors."""
    vectors = clustered_vectors(21_000, 8, cluster_count=20)
    store = open_index(tmp_path, memory=0)
    store.apply(records_of(*items(1, vectors[:20_500])))
    failures: list[object] = []
    stop_event = threading.Event()

    def search_repeatedly() -> None:
        while not stop_event.is_set():
            try:
                hits = dense_ids_of(store.search("m", vectors[3], mask=None, limit=20))
                if len(hits) != 20 or len(set(hits)) != 20:
                    failures.append(hits)
            except Exception as error:
                failures.append(error)

    threads = [threading.Thread(target=search_repeatedly) for _ in range(2)]
    for thread in threads:
        thread.start()
    for n in range(5):
        store.apply(records_of(*items(20_501 + 100 * n, vectors[:100]), erasure(100 + n), after=store.position))
        purge(store)
    stop_event.set()
    for thread in threads:
        thread.join()
    assert failures == []
    assert not {100, 101, 102, 103, 104} & {row[0] for row in store.dump()}


@pytest.mark.slow
def test_without_avx2_no_index_is_built(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """There, importing LanceDB would kill the process."""
    monkeypatch.setattr("platform.machine", lambda: "x86_64")
    monkeypatch.setattr(np, "show_config", lambda mode: {"SIMD Extensions": {"baseline": ["X86_V2"]}})
    monkeypatch.setattr(index_parts, "PART_ROWS", 1_000)
    store = open_indexed(tmp_path)
    store.apply(records_of(*items(1, random_vectors(3_100, 24))))
    store.close()
    assert not list(tmp_path.rglob("*.lance"))
    store = open_indexed(tmp_path)
    assert [len(plan.exact_offsets) for plan in store.plan_search("m", 24, None)] == [3_100]
    store.close()
