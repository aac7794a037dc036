"""The graph store: it equals the journal, live or rebuilt, with both engines, after any crash, and while it is read.

The tests run with Kùzu, and once more with Ladybug in a separate process. MEMQL_TEST_GRAPH selects the engine.
"""

import hashlib
import os
import random
import shutil
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace
from importlib import metadata
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.database.projections.contract import ProjectionError
from engine.database.projections.graph import cypher, file_copy, projection
from engine.database.projections.graph.database import EngineUnavailableError, GraphError
from engine.database.projections.graph.projection import GraphStore
from engine.graph_engines import GraphEngine
from engine.limits import Limits
from engine.model.events import ItemRecorded, VersionsErased
from engine.model.record_format import Record
from memql.catalog.catalog import PROPERTY_NAME
from memql.types.values import SCALARS
from tests.harness.example_counts import list_seeds
from tests.harness.machine_speed import limit_time
from tests.harness.other_engine import ENGINE, run_tests_with_ladybug
from tests.harness.servers.forked_process import shared_fork_server
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.graph_records import MARK, SAMPLES, World

OTHER_ENGINE: GraphEngine = "ladybug" if ENGINE == "kuzu" else "kuzu"

needs_both = pytest.mark.skipif(
    not {"kuzu", "ladybug"} <= {each.name for each in metadata.distributions()},
    reason="one of the two engines is not installed",
)

GraphFactory = Callable[..., GraphStore]
SECRET = "the code of the safe is 7Q4X"


def open_graph_in(
    directory: Path, world: World, *, tenant: str = "ten_a", engine: GraphEngine = ENGINE, limits: Limits | None = None
) -> GraphStore:
    limits = limits or Limits(small_tenant_items=0)
    store = GraphStore(directory, tenant=tenant, engine=engine, limits=limits, lookup_ids=world.ids)
    store.load()
    return store


@pytest.fixture
def open_graph(tmp_path: Path) -> Iterator[GraphFactory]:
    """Opens graph stores in the test's folder, and closes them after the test."""
    graphs: list[GraphStore] = []

    def create(world: World, name: str = "tenant", tenant: str = "ten_a") -> GraphStore:
        (tmp_path / name).mkdir(exist_ok=True)
        graphs.append(open_graph_in(tmp_path / name, world, tenant=tenant))
        return graphs[-1]

    yield create
    for graph in graphs:
        graph.close()


def compact(graph: GraphStore, *, is_idle: bool = True) -> None:
    graph.compact(is_idle=is_idle, is_interrupted=lambda: False)


def apply_in_batches(
    graph: GraphStore, records: Sequence[Record], rng: random.Random, *, is_often_idle: bool = False
) -> None:
    """Apply a few records at a time and settle after each batch, as with live traffic."""
    offset = 0
    while offset < len(records):
        batch_size = rng.randrange(1, 10)
        graph.apply(records[offset : offset + batch_size])
        graph.settle()
        if is_often_idle:
            compact(graph)
            graph.release_memory()
        offset += batch_size


def run_statement(
    graph: GraphStore, statement: str, limit: int = 10, deadline_ms: int = 60_000, **parameters: Any
) -> list[Any]:
    return graph.run(statement, parameters, deadline_ms=deadline_ms, limit=limit)


def resident_bytes() -> int:
    """Return the memory of this process."""
    return int(Path("/proc/self/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def file_digest(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


# Content


@pytest.mark.parametrize("seed", list_seeds(4))
@pytest.mark.slow
def test_live_and_rebuilt_graphs_equal_the_journal(open_graph: GraphFactory, seed: int) -> None:
    """For any division of the records into batches."""
    world = World(seed)
    world.add_random_records(250)
    live_graph, rebuilt_graph = open_graph(world, "live"), open_graph(world, "rebuilt")
    apply_in_batches(live_graph, world.records, random.Random(seed), is_often_idle=seed % 4 == 0)
    rebuilt_graph.apply(world.records)
    assert rebuilt_graph.position < len(world.records), "the last records are buffered until `settle`"
    rebuilt_graph.settle()
    assert live_graph.dump() == world.expected_dump
    assert rebuilt_graph.dump() == world.expected_dump
    assert live_graph.position == rebuilt_graph.position == len(world.records)


@pytest.mark.slow
def test_single_revisions_do_not_accumulate_memory(tmp_path: Path) -> None:
    """Until a checkpoint, the engine keeps a version of 2,000 nodes for each revision: 107 MB for 400 revisions."""
    world = World(5)
    world.add_bulk_records(2_000, 0)
    record_count = len(world.records)
    task_root = next(root for root in world.roots if world.nodes[root]["kind"] == "Task")
    for _ in range(400):
        world.record(world.write_item("Task", task_root))
    graph = open_graph_in(tmp_path, world, limits=Limits(graph_versions=10_000_000))
    try:
        graph.apply(world.records[:record_count])
        graph.settle()
        initial_bytes = resident_bytes()
        for record in world.records[record_count:]:
            graph.apply([record])
            graph.settle()
        assert resident_bytes() - initial_bytes < 60_000_000
        assert graph.dump() == world.expected_dump
    finally:
        graph.close()


@pytest.mark.slow
def test_bulk_writes_equal_the_journal(open_graph: GraphFactory) -> None:
    """Copied, loaded and singly written rows are the same, and so are updates of thousands of nodes."""
    world = World(7)
    world.add_random_records(60)
    world.add_bulk_records(12_000, 3_000)
    world.add_random_records(60)
    world.revise_items(2_000)
    world.record(*map(world.retire_item, world.roots[1_000:4_000]))
    live_graph, rebuilt_graph = open_graph(world, "live"), open_graph(world, "rebuilt")
    for record in world.records:
        live_graph.apply([record])
        live_graph.settle()
    rebuilt_graph.apply(world.records)
    rebuilt_graph.settle()
    assert live_graph.dump() == world.expected_dump
    assert rebuilt_graph.dump() == world.expected_dump


def test_copied_relations_connect_earlier_and_new_nodes(open_graph: GraphFactory) -> None:
    """One table gets more relations than the engine reads at a time, in the same write as some of their ends."""
    world = World(4)
    world.add_bulk_records(100, 0)
    graph = open_graph(world)
    graph.apply(world.records)
    graph.settle()

    world.add_bulk_records(100, 0)
    world.record(*(world.write_relation("LIKES") for _ in range(5_000)))
    graph.apply(world.records)
    graph.settle()
    assert graph.dump() == world.expected_dump


def test_records_are_applied_once(open_graph: GraphFactory) -> None:
    """Applying them again changes nothing."""
    world = World(3)
    world.add_random_records(80)
    graph = open_graph(world)
    graph.apply(world.records[:50])
    graph.apply(world.records[20:])
    graph.settle()
    graph.apply(world.records)
    graph.settle()
    assert graph.dump() == world.expected_dump


def test_file_of_an_earlier_release_gets_the_column_of_a_new_property(open_graph, monkeypatch) -> None:
    def create_earlier_schema(file, columns):
        file_copy.create_schema(file, [name for name in columns if name != "priority:integer"])

    world = World(1)
    world.record(world.write_item("Memory"))
    with monkeypatch.context() as patch:
        patch.setattr(projection, "create_schema", create_earlier_schema)
        patch.setattr(GraphStore, "_add_columns", lambda *_: None)
        with closing(open_graph(world)) as earlier:
            earlier.apply(world.records)
    world.record(*(world.write_item("Task") for _ in range(10)))
    graph = open_graph(world)
    assert graph.position == 1
    graph.apply(world.records)
    graph.settle()
    assert graph.dump() == world.expected_dump


def test_only_declared_scalars_have_columns(open_graph: GraphFactory) -> None:
    """With one name for two types, names that differ only in case, and an undeclared property."""
    world = World(1)
    while "dueat" not in world.graph_properties["Memory"] or "dueAt" not in world.graph_properties["Memory"]:
        world.add_random_records(1)
        world.add_declaration()
    world.record(*(world.write_item("Memory") for _ in range(30)))
    graph = open_graph(world)
    graph.apply(world.records)
    graph.settle()
    columns = {name for node in graph.dump()[0] for name, _ in node[-1]}
    assert {"due$At:datetime", "dueat:string", "text:string"} <= columns
    assert not any("unheard" in name or "tags" in name or "metadata" in name for name in columns)


@pytest.mark.slow
def test_columns_have_the_values_of_current_versions(open_graph: GraphFactory) -> None:
    """For any declared property of any type. One prepared statement is run with all values."""
    world = World(5)
    world.add_random_records(300)
    graph = open_graph(world)
    graph.apply(world.records)
    graph.settle()
    for kind, properties in world.graph_properties.items():
        for name, type_name in properties.items():
            column = cypher.quote(cypher.column_name(name, type_name))
            statement = f"MATCH (n:Node) WHERE n.kind = $kind AND n.{column} = $value RETURN n.dense"
            for _, encoded in SAMPLES[type_name]:
                expected = sorted(
                    node["dense"]
                    for node in world.nodes.values()
                    if node["kind"] == kind and node["values"].get(f"{name}:{type_name}") == encoded
                )
                (dense_ids,), position = graph.read_columns(
                    statement, {"kind": kind, "value": encoded}, deadline_ms=60_000
                )
                assert (dense_ids.dtype, sorted(dense_ids), position) == (np.int64, expected, len(world.records))


# Erasure


@pytest.mark.slow
def test_erased_content_stays_in_the_file_until_a_rebuild(open_graph: GraphFactory, tmp_path: Path) -> None:
    """`has_stale_bytes` reports this, also after a restart. A rebuilt graph never contains the content."""
    world = World(2)
    world.add_random_records(40)
    erased_root, other_root = world.roots[0], world.roots[1]
    live_graph = open_graph(world)
    live_graph.apply(world.records)
    live_graph.seal()
    assert not live_graph.has_stale_bytes
    world.record(world.erase_item(erased_root))
    live_graph.apply(world.records)
    live_graph.settle()
    assert live_graph.has_stale_bytes
    assert live_graph.dump() == world.expected_dump
    live_graph.close()
    assert open_graph(world).has_stale_bytes

    world.record(world.write_item(world.nodes[other_root]["kind"], other_root))
    rebuilt_graph = open_graph(world, "rebuilt")
    for record in world.replayed_records():
        rebuilt_graph.apply([record])
        rebuilt_graph.settle()
    assert not rebuilt_graph.has_stale_bytes
    assert rebuilt_graph.dump() == world.expected_dump
    # Content that is written after an erasure can be erased as well, and is reported.
    for event in (world.write_item(world.nodes[erased_root]["kind"], erased_root), world.erase_item(erased_root)):
        world.record(event)
        rebuilt_graph.apply(world.records)
        rebuilt_graph.settle()
    assert rebuilt_graph.has_stale_bytes
    assert rebuilt_graph.dump() == world.expected_dump


def write_secret(world: World) -> int:
    """Record a memory with the text `SECRET`, and return its root."""
    event = world.write_item("Memory")
    world.nodes[event.root]["values"]["text:string"] = SECRET
    world.record(replace(event, properties={**event.properties, "text": SECRET}))
    return event.root


def files_with_secret(directory: Path) -> list[str]:
    return [path.name for path in directory.iterdir() if SECRET.encode() in path.read_bytes()]


@pytest.mark.slow
def test_purge_removes_erased_bytes_and_keeps_all_else(
    open_graph: GraphFactory, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The old file answers during the copy. After a crash then, the new one is deleted and the store is stale."""
    monkeypatch.setattr(file_copy, "_ROOTS_PER_PIECE", 50)
    world, directory = World(2), tmp_path / "tenant"
    world.add_random_records(120)
    root = write_secret(world)
    graph = open_graph(world)
    graph.apply(world.records)
    graph.seal()
    world.record(world.erase_item(root))
    graph.apply(world.records)
    graph.seal()
    assert graph.has_stale_bytes
    assert files_with_secret(directory) == ["graph.kuzu"]
    roots_during_copy: list[int] = []

    def copy_and_read(*arguments: Any) -> None:
        file_copy.copy_graph(*arguments)
        with ThreadPoolExecutor() as pool:
            rows = pool.submit(graph.read_columns, "MATCH (n:Node) RETURN n.root", {}, deadline_ms=60_000).result()
        roots_during_copy.extend(rows.columns[0])
        shutil.copytree(directory, tmp_path / "crashed")

    monkeypatch.setattr(projection, "copy_graph", copy_and_read)
    graph.purge()
    assert sorted(roots_during_copy) == sorted(world.nodes)
    assert not graph.has_stale_bytes
    assert not files_with_secret(directory)
    assert sorted(path.name for path in directory.iterdir()) == ["graph.kuzu", "graph.kuzu.size", "graph.seal"]
    assert graph.dump() == world.expected_dump

    assert (tmp_path / "crashed" / "graph.kuzu.new").exists()
    crashed_graph = open_graph(world, "crashed")
    assert (crashed_graph.position, crashed_graph.has_stale_bytes) == (len(world.records), True)
    assert not (tmp_path / "crashed" / "graph.kuzu.new").exists()

    graph.close()
    reopened_graph = open_graph(world)
    assert (reopened_graph.position, reopened_graph.has_stale_bytes) == (len(world.records), False)
    world.add_random_records(30)
    reopened_graph.apply(world.records)
    reopened_graph.settle()
    assert reopened_graph.dump() == world.expected_dump


def test_small_store_has_no_file_until_it_is_opened(tmp_path: Path) -> None:
    """Neither an erasure nor a purge creates it, and it never gets what was erased before."""
    world = World(4)
    world.add_random_records(20)
    root = write_secret(world)
    with closing(open_graph_in(tmp_path, world, limits=Limits())) as graph:
        graph.apply(world.records)
        graph.settle()
        world.record(world.erase_item(root))
        graph.apply(world.records)
        graph.settle()
        graph.purge()
        assert (graph.position, graph.has_stale_bytes, [*tmp_path.iterdir()]) == (len(world.records), False, [])
        with pytest.raises(GraphError, match="closed or being written"):
            graph.read_columns("RETURN 1", {}, deadline_ms=60_000)
        assert graph.dump() == world.expected_dump
    assert not files_with_secret(tmp_path)


def test_content_erased_in_the_buffer_leaves_no_bytes(open_graph: GraphFactory) -> None:
    """The item is erased before the store has written it."""
    world = World(4)
    world.record(world.write_item("Memory"))
    world.record(world.erase_item(1))
    graph = open_graph(world)
    graph.apply(world.records)
    graph.settle()
    assert not graph.has_stale_bytes
    assert graph.dump() == world.expected_dump


# Files


def write_text(world: World, text: str, root: int = 0) -> ItemRecorded:
    event = world.write_item("Memory", root)
    world.nodes[event.root]["values"]["text:string"] = text
    return replace(event, properties={**event.properties, "text": text})


@pytest.mark.parametrize("count", [10, 250])
def test_revisions_that_keep_their_texts_do_not_store_them_again(open_graph: GraphFactory, count: int) -> None:
    world = World(5)
    texts = {root: world.rng.randbytes(200).hex() for root in range(1, 1_001)}
    world.record(*(write_text(world, text) for text in texts.values()))
    graph, page_counts = open_graph(world), []
    statement = "CALL storage_info('Node') WHERE column_name = 'text:string_data' RETURN sum(num_pages)"
    for _ in range(4):
        world.record(*(write_text(world, texts[root], root) for root in world.rng.sample(world.roots, count)))
        graph.apply(world.records)
        graph.seal()
        page_counts += graph._file.fetch_rows(statement)[0]
    assert page_counts[-1] == page_counts[0] > 0
    assert graph.dump() == world.expected_dump


@pytest.mark.parametrize("count", [10, 250])
def test_revision_keeps_the_text_of_a_version_that_is_erased_with_it(open_graph: GraphFactory, count: int) -> None:
    """The erasure empties the row earlier in the same transaction, so the text counts as changed."""
    world = World(5)
    world.record(*(write_text(world, f"the text of memory {root}") for root in range(1, count + 1)))
    graph = open_graph(world)
    graph.apply(world.records)
    graph.seal()
    for root in world.roots:
        revision = write_text(world, f"the text of memory {root}", root)
        world.record(revision, VersionsErased(id=revision.id, root=root, versions=(root,), positions=(1,)))
    graph.apply(world.records)
    graph.settle()
    assert graph.dump() == world.expected_dump


@pytest.mark.slow
def test_strings_that_change_back_and_forth_equal_the_journal(open_graph: GraphFactory) -> None:
    """They are compared with new, revised and sealed rows, singly and in bulk."""
    world = World(5)
    graph = open_graph(world)
    for step, count in enumerate((0, 400, 400, 100, 2_000, 100, 300, 2_000, 100)):
        roots = world.rng.sample(world.roots, count)
        world.record(*(world.write_item(world.nodes[root]["kind"], root) for root in roots))
        world.add_bulk_records(600, 0)
        graph.apply(world.records)
        graph.seal() if step % 4 == 2 else graph.settle()
        assert graph.dump() == world.expected_dump


def write_in_steps(graph: GraphStore, world: World) -> None:
    """Write a file with unused space: the tables that a checkpoint creates take the most."""
    for _ in range(3):
        world.add_random_records(60)
        graph.apply(world.records)
        graph.seal()


def test_idle_store_is_compacted_once(open_graph: GraphFactory, tmp_path: Path) -> None:
    world, path = World(3), tmp_path / "tenant" / "graph.kuzu"
    graph = open_graph(world)
    write_in_steps(graph, world)
    size = path.stat().st_size
    compact(graph)
    assert path.stat().st_size < size
    graph.close()
    graph, digest = open_graph(world), file_digest(path)
    assert (graph.position, graph.dump()) == (len(world.records), world.expected_dump)
    file_number = path.stat().st_ino
    compact(graph)
    assert (path.stat().st_ino, file_digest(path)) == (file_number, digest)


def test_small_store_with_buffered_records_is_compacted_only_on_closing(
    open_graph: GraphFactory, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(projection, "_MIN_COMPACTED_BYTES_ON_CLOSING", 0)
    world, size_file = World(3), tmp_path / "tenant" / "graph.kuzu.size"
    graph = open_graph(world)
    write_in_steps(graph, world)
    world.add_random_records(10)
    graph.apply(world.records)
    compact(graph)
    assert not size_file.exists()
    graph.close()
    assert int(size_file.read_text()) == (tmp_path / "tenant" / "graph.kuzu").stat().st_size
    graph = open_graph(world)
    assert (graph.position, graph.dump()) == (len(world.records), world.expected_dump)


def test_compaction_that_fails_leaves_the_store_as_it_was(
    open_graph: GraphFactory, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def copy_until_the_disk_is_full(*arguments: Any) -> None:
        file_copy.copy_graph(*arguments)
        raise RuntimeError("No space left on device")

    monkeypatch.setattr(projection, "copy_graph", copy_until_the_disk_is_full)
    world = World(3)
    graph = open_graph(world)
    write_in_steps(graph, world)
    compact(graph)
    assert sorted(path.name for path in (tmp_path / "tenant").iterdir()) == ["graph.kuzu", "graph.seal"]
    monkeypatch.setattr(projection, "copy_graph", lambda *_: pytest.fail("tried again before the file has grown"))
    compact(graph)
    write_in_steps(graph, world)
    assert graph.dump() == world.expected_dump


def test_compaction_waits_for_room_on_the_disk(open_graph: GraphFactory, tmp_path: Path, monkeypatch) -> None:
    world, usage = World(3), shutil.disk_usage(tmp_path)
    graph = open_graph(world)
    write_in_steps(graph, world)
    for free, is_compacted in ((1 << 20, False), (1 << 30, True)):
        monkeypatch.setattr(shutil, "disk_usage", lambda _, free=free: usage._replace(free=free))
        compact(graph)
        assert (tmp_path / "tenant" / "graph.kuzu.size").exists() == is_compacted


@pytest.mark.slow
def test_busy_store_keeps_its_records_through_a_compaction(
    open_graph: GraphFactory, tmp_path: Path, monkeypatch
) -> None:
    """Both unsealed and buffered ones. A crash during the copy or after it costs no rebuild."""

    def copy_and_crash(*arguments: Any) -> None:
        file_copy.copy_graph(*arguments)
        shutil.copytree(tmp_path / "tenant", tmp_path / "during")

    monkeypatch.setattr(projection, "_MIN_BUSY_COMPACTED_BYTES", 0)
    monkeypatch.setattr(projection, "copy_graph", copy_and_crash)
    world = World(3)
    graph = open_graph(world)
    world.add_random_records(120)
    graph.apply(world.records[:60])
    graph.settle()
    graph.apply(world.records)
    compact(graph, is_idle=False)
    shutil.copytree(tmp_path / "tenant", tmp_path / "after")
    for store in (graph, open_graph(world, "during"), open_graph(world, "after")):
        assert store.position == 60
        store.apply(world.records)
        store.settle()
        assert store.dump() == world.expected_dump


def test_file_is_created_on_first_use(open_graph: GraphFactory, tmp_path: Path) -> None:
    """Records that don't change the graph create no file."""
    world = World(0)
    world.add_random_records(1)
    graph = open_graph(world)
    records = [Record(n, n, "usr_me", "Test", ()) for n in range(1, 5)]
    graph.apply(records)
    graph.seal()
    assert (graph.position, graph.has_stale_bytes) == (4, False)
    assert not (tmp_path / "tenant" / "graph.kuzu").exists()
    graph.close()
    reopened_graph = open_graph(world)
    assert reopened_graph.position == 4
    assert reopened_graph.dump() == ([], [])


@pytest.mark.slow
def test_sealed_graph_can_be_reopened(open_graph: GraphFactory, tmp_path: Path) -> None:
    """Reading and closing don't change the sealed file, and afterwards another process can open it."""
    world = World(6)
    world.add_random_records(120)
    world.add_bulk_records(100, 900)
    graph = open_graph(world)
    graph.apply(world.records)
    graph.seal()
    file = tmp_path / "tenant" / "graph.kuzu"
    sealed_digest = file_digest(file)
    assert graph.dump() == world.expected_dump
    graph.close()
    assert file_digest(file) == sealed_digest
    assert [path.name for path in sorted(file.parent.iterdir())] == ["graph.kuzu", "graph.seal"]
    command = [sys.executable, "-c", f"import {ENGINE} as e; e.Database({str(file)!r}, max_db_size=1 << 30)"]
    subprocess.run(command, check=True, timeout=MAX_SECONDS)
    # If that process changed the file when it closed it, the store starts empty.
    reopened_graph = open_graph(world)
    if reopened_graph.position == 0:
        reopened_graph.apply(world.records)
        reopened_graph.settle()
    assert reopened_graph.dump() == world.expected_dump
    world.add_random_records(60)
    apply_in_batches(reopened_graph, world.records, random.Random(6))
    assert reopened_graph.dump() == world.expected_dump


@pytest.mark.slow
def test_unsealed_records_are_applied_again(open_graph: GraphFactory, tmp_path: Path) -> None:
    """A copy of the folder, as a power failure would leave it, opens at the sealed position or empty."""
    world = World(8)
    world.add_random_records(60)
    graph = open_graph(world)
    graph.apply(world.records)
    graph.seal()
    sealed_position = graph.position
    world.add_random_records(60)
    apply_in_batches(graph, world.records, random.Random(8))
    (tmp_path / "copy").mkdir()
    for path in (tmp_path / "tenant").iterdir():
        (tmp_path / "copy" / path.name).write_bytes(path.read_bytes())
    graph_copy = open_graph(world, "copy")
    assert graph_copy.position in (0, sealed_position)
    graph_copy.apply(world.records)
    graph_copy.settle()
    assert graph_copy.dump() == world.expected_dump


@pytest.mark.slow
def test_seal_holds_without_the_spill_file(open_graph: GraphFactory, tmp_path: Path) -> None:
    """After a COPY of millions of rows, the engine keeps that file until it is closed."""
    world = World(6)
    world.add_random_records(20)
    graph = open_graph(world)
    graph.apply(world.records)
    graph.settle()

    spill_file = tmp_path / "tenant" / "graph.kuzu.tmp"
    spill_file.touch()
    graph.close()
    spill_file.unlink(missing_ok=True)

    reopened_graph = open_graph(world)
    assert reopened_graph.position == world.records[-1].position
    assert reopened_graph.dump() == world.expected_dump


@pytest.mark.parametrize("damage", ["byte", "length", "missing", "tenant", pytest.param("engine", marks=needs_both)])
@pytest.mark.slow
def test_file_that_does_not_match_its_seal_is_not_used(open_graph: GraphFactory, tmp_path: Path, damage: str) -> None:
    """The store starts again at position 0."""
    world = World(9)
    world.add_random_records(60)
    graph = open_graph(world)
    graph.apply(world.records)
    graph.close()
    file = tmp_path / "tenant" / "graph.kuzu"
    content = bytearray(file.read_bytes())
    match damage:
        case "byte":
            content[len(content) // 2] ^= 1
            file.write_bytes(content)
        case "length":
            file.write_bytes(content[:-4096])
        case "missing":
            file.unlink()
    if damage == "engine":
        other_graph = open_graph_in(tmp_path / "tenant", world, engine=OTHER_ENGINE)
        assert other_graph.position == 0
        assert not file.exists()
        return
    reopened_graph = open_graph(world, tenant="ten_b" if damage == "tenant" else "ten_a")
    assert reopened_graph.position == 0
    reopened_graph.apply(world.records)
    reopened_graph.settle()
    assert reopened_graph.dump() == world.expected_dump


def test_record_that_cannot_be_applied_invalidates_the_graph(open_graph: GraphFactory) -> None:
    """After the store is cleared, the journal can be applied again."""
    world = World(10)
    world.add_random_records(40)
    graph = open_graph(world)
    graph.apply(world.records)
    graph.settle()
    relation = world.write_relation("ABOUT")
    dangling_relation = replace(relation, root=relation.root + 1, target=10**9)
    world.nodes[10**9] = {"id": "mem_nowhere"}
    invalid_record = Record(len(world.records) + 1, 1, "usr_me", "Test", (relation, dangling_relation))
    graph.apply([invalid_record])
    with pytest.raises(ProjectionError, match=f"records {invalid_record.position} to"):
        graph.settle()
    with pytest.raises(ProjectionError, match="must be cleared"):
        graph.apply(world.records)
    with pytest.raises(GraphError) as error:
        graph.dump()
    assert error.value.code == "GRAPH_VOID"
    del world.nodes[10**9], world.relations[relation.root]
    graph.clear()
    assert graph.position == 0
    graph.apply(world.records)
    graph.settle()
    assert graph.dump() == world.expected_dump


KILL_SEED = 12


def create_kill_world() -> World:
    world = World(KILL_SEED)
    for _ in range(4):
        world.add_random_records(120)
        world.add_bulk_records(0, 1_000)
    return world


@pytest.mark.slow
def test_kill_at_any_moment_loses_no_record(tmp_path: Path) -> None:
    """Between transactions, during a copy and during a checkpoint: the reopened store is sealed or empty, and applies
    the rest of the journal."""
    world = create_kill_world()
    rng = random.Random(KILL_SEED)
    command = ["tests.stores.projections.test_graph", str(tmp_path), ENGINE]
    positions = []
    for _ in range(6):
        child = shared_fork_server().start(*command, stdout=subprocess.PIPE)
        with child.stdout:
            child.stdout.read(1)
            time.sleep(rng.random())
            child.kill()
        child.wait()
        graph = open_graph_in(tmp_path, world)
        positions.append(graph.position)
        graph.apply(world.records)
        graph.settle()
        assert graph.dump() == world.expected_dump
        if rng.random() < 0.5:
            graph.clear()
        graph.close()
    assert all(0 <= position <= len(world.records) for position in positions)


def apply_until_killed(directory: Path) -> None:
    """Apply, seal and clear again and again until the process is killed."""
    world, rng = create_kill_world(), random.Random()
    graph = open_graph_in(directory, world)
    sys.stdout.write("!")
    sys.stdout.flush()
    while True:
        while graph.position < len(world.records):
            batch_size = rng.choice((1, 3, 10, 200))
            graph.apply(world.records[graph.position : graph.position + batch_size])
            graph.settle()
            if rng.random() < 0.2:
                graph.seal()
            if rng.random() < 0.2:
                compact(graph)
            if rng.random() < 0.1:
                graph.close()
                graph = open_graph_in(directory, world)
        graph.clear()


# Reads


@pytest.fixture(scope="module")
def large_graph(tmp_path_factory: pytest.TempPathFactory) -> Iterator[GraphStore]:
    """A graph on which some statements are slow."""
    world = World(13)
    world.add_bulk_records(3_000, 30_000)
    graph = open_graph_in(tmp_path_factory.mktemp("hub"), world)
    graph.apply(world.records)
    graph.settle()
    yield graph
    graph.close()


SLOW_STATEMENT = (
    "MATCH (a:Node)-[:ABOUT]->(b)-[:ABOUT]->(c)-[:ABOUT]->(d), (e:Node), (f:Node) "
    "WHERE a.root + d.root + e.root < f.root RETURN count(*)"
)


@pytest.mark.slow
def test_read_returns_the_first_rows(large_graph: GraphStore) -> None:
    """As tuples, and no more than the limit."""
    rows = run_statement(
        large_graph, "MATCH (n:Node) WHERE n.root < $last RETURN n.root, n.labels ORDER BY n.root", limit=3, last=100
    )
    assert [row[0] for row in rows] == [1, 2, 3]
    assert all(isinstance(row, tuple) for row in rows)


def test_read_is_aborted_at_its_deadline(large_graph: GraphStore) -> None:
    """The next read works."""
    with limit_time(3, time.monotonic), pytest.raises(GraphError, match="200 ms") as error:
        run_statement(large_graph, SLOW_STATEMENT, deadline_ms=200)
    assert error.value.code == "GRAPH_DEADLINE"
    assert run_statement(large_graph, "RETURN 1") == [(1,)]


@pytest.mark.parametrize(
    ("statement", "parameters"),
    [
        ("RETURN $x", {"x": None}),
        ("RETURN $x", {"x": [1, None]}),
        ("RETURN $x", {"x": {"a": None}}),
        ("RETURN $x", {"x": 2**63}),
        ("RETURN $x", {"x": b"bytes"}),
        ("RETURN $x", {"x": "\ud800"}),
        ("RETURN 1; RETURN 2", {}),
        ("RETURN 'text'", {}),
        ('RETURN "text"', {}),
        ("RETURN 1 // why", {}),
        ("RETURN 1 /* why */", {}),
        ("MATCH (n:Node) SET n.root = 1", {}),
        ("MATCH (n:Node) DETACH DELETE n", {}),
        ("CREATE (:Node {id: $x})", {"x": "y"}),
        ("DROP TABLE Node", {}),
        ("COPY (MATCH (n:Node) RETURN n) TO $x", {"x": "file"}),
        ("CALL show_tables() RETURN *", {}),
        ("RETURN", {}),
        ("MATCH (n:Nothing) RETURN n", {}),
        ("RETURN $absent + $other", {"other": "x"}),
        ("MATCH (n:Node) RETURN n.nothing", {}),
        ("MATCH (n:Node) RETURN sum(n.id)", {}),
    ],
)
def test_unsupported_statement_is_refused(large_graph: GraphStore, statement: str, parameters: dict[str, Any]) -> None:
    """The error contains no message of the engine, and the graph doesn't change."""
    initial_rows = large_graph.run("MATCH (n:Node) RETURN count(*), max(n.root)", {}, deadline_ms=60_000, limit=1)
    with pytest.raises(GraphError) as error:
        large_graph.run(statement, parameters, deadline_ms=60_000, limit=10)
    cause = error.value.__cause__
    message = str(error.value)
    assert error.value.code == "GRAPH_STATEMENT"
    assert "xception" not in message
    assert cause is None or str(cause) not in message
    assert ENGINE not in message.lower()
    assert (
        large_graph.run("MATCH (n:Node) RETURN count(*), max(n.root)", {}, deadline_ms=60_000, limit=1) == initial_rows
    )


@pytest.mark.slow
def test_reads_run_during_writes(open_graph: GraphFactory, tmp_path: Path) -> None:
    """Also during copies and seals, for which Kùzu needs exclusive access. Each read sees complete transactions."""
    world = World(14)
    world.add_random_records(30)
    graph = open_graph(world)
    graph.apply(world.records)
    graph.settle()
    first_pair = len(world.records)
    for _ in range(6):
        a, b = world.write_item("Entity"), world.write_item("Entity")
        world.record(a, b, *(world.write_relation("SIMILAR_TO") for _ in range(150)))
        world.add_bulk_records(0, 900)
    initial_count = run_statement(graph, "MATCH (n:Node) RETURN count(*)")[0][0]
    failures: list[str] = []
    counts: list[int] = []
    writes_finished = threading.Event()

    def read() -> None:
        while not writes_finished.is_set():
            try:
                counts.append(run_statement(graph, "MATCH (n:Node) RETURN count(*)")[0][0])
                run_statement(
                    graph, "MATCH (a:Node)-[r:ABOUT]->(b)-[s:ABOUT]->(c) WHERE id(r) <> id(s) RETURN count(*)"
                )
            except GraphError:
                failures.append(traceback.format_exc())

    readers = [threading.Thread(target=read) for _ in range(2)]
    for reader in readers:
        reader.start()
    for record in world.records[first_pair:]:
        graph.apply([record])
        graph.settle()
        if record.position % 5 == 0:
            graph.seal()
    writes_finished.set()
    for reader in readers:
        reader.join()
    assert not failures, failures[0]
    assert counts
    assert all((count - initial_count) % 2 == 0 for count in counts)
    assert graph.dump() == world.expected_dump


@pytest.mark.slow
def test_closing_aborts_running_reads(open_graph: GraphFactory) -> None:
    """A read with a distant deadline doesn't delay closing, and a later read doesn't open the store again."""
    world = World(13)
    world.add_bulk_records(2_000, 20_000)
    graph = open_graph(world)
    graph.apply(world.records)
    graph.seal()
    error_codes: list[str] = []

    def read() -> None:
        try:
            run_statement(graph, SLOW_STATEMENT, deadline_ms=60_000)
        except GraphError as error:
            error_codes.append(error.code)

    reader = threading.Thread(target=read)
    reader.start()
    time.sleep(0.5)
    graph.close()
    reader.join(MAX_SECONDS)
    assert error_codes == ["GRAPH_CLOSED"]
    with pytest.raises(GraphError) as error:
        run_statement(graph, "RETURN 1")
    assert error.value.code == "GRAPH_CLOSED"


# Text of statements


@given(st.from_regex(PROPERTY_NAME, fullmatch=True), st.sampled_from(SCALARS))
@pytest.mark.slow
def test_column_name_identifies_the_property(name: str, type_name: str) -> None:
    """Each can be derived from the other, and names that differ only in case have different columns."""
    column = cypher.column_name(name, type_name)
    assert cypher.property_of(column) == (name, type_name)
    assert "`" not in column
    assert (column.lower() == cypher.column_name(name.lower(), type_name)) == (name == name.lower())


@pytest.mark.slow
def test_statements_contain_no_user_input(open_graph: GraphFactory) -> None:
    """User input is passed as parameters and Arrow columns."""
    world = World(15)
    world.add_random_records(300)
    world.add_bulk_records(500, 500)
    graph = open_graph(world)
    apply_in_batches(graph, world.records, random.Random(15))
    statements = list(graph._file._statements)
    assert len(statements) > 20
    assert not [text for text in statements if MARK in text]


# Engines


@needs_both
def test_process_uses_only_one_engine(open_graph: GraphFactory, tmp_path: Path) -> None:
    """The other engine is refused before it is imported, which would crash the process."""
    world = World(0)
    world.add_random_records(3)
    graph = open_graph(world)
    graph.apply(world.records)
    graph.settle()
    (tmp_path / "other").mkdir()
    other_graph = open_graph_in(tmp_path / "other", world, engine=OTHER_ENGINE)
    other_graph.apply(world.records)
    with pytest.raises(EngineUnavailableError, match=ENGINE):
        other_graph.settle()


@needs_both
@pytest.mark.skipif("MEMQL_TEST_GRAPH" in os.environ, reason="this is the run with the other engine")
@pytest.mark.timeout(300)
@pytest.mark.slow
def test_all_tests_pass_with_the_other_engine() -> None:
    """They run in a separate process, with the same seeds."""
    run_tests_with_ladybug(__file__)


if __name__ == "__main__":
    apply_until_killed(Path(sys.argv[1]))
