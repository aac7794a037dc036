"""Benchmark the stores: imports and rebuilds against bulk loads, vector search against numpy."""

import sqlite3
import statistics
import time
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import tantivy

from bench.harness.measure import (
    ME,
    median_cpu_ms,
    open_tenant,
    print_line,
    random_text,
    report_ratio,
    temporary_directory,
    thread_cpu_ms,
)
from engine.database.journal.journal import create_journal
from engine.database.projections.texts.projection import TextIndex
from engine.database.projections.vectors.projection import VectorIndex
from engine.limits import Limits
from engine.model.commands import EventInput, RecordEvents
from engine.model.events import ItemRecorded, Vector
from engine.model.record_format import Receipt, Record
from memql.errors import Refusal


def benchmark_import() -> None:
    """Import 100,000 events by commands into the journal and all stores. Compare this with loading the same rows into
    the same tables, with the fastest method of each store."""
    print_line("import of 100,000 events, no embedding")
    rng = np.random.default_rng(2)
    contents = [random_text(rng) for _ in range(100_000)]
    with temporary_directory() as path:
        tenant = open_tenant(path)
        start_time, threads_before = time.process_time(), thread_cpu_ms()
        for start in range(0, len(contents), 1_000):
            events = tuple(EventInput(content=content) for content in contents[start : start + 1_000])
            assert isinstance(tenant.write_sync(RecordEvents(stream="s", events=events), ME), Receipt)
        print_line(f"  committed after {time.process_time() - start_time:.2f} s, with the stores updated concurrently")
        assert tenant.wait_for_stores(600)
        import_seconds = time.process_time() - start_time
        threads = {name: (ms - threads_before.get(name, 0)) / 1e3 for name, ms in thread_cpu_ms().items()}
        print_line("  by thread: " + ", ".join(f"{name} {seconds:.2f} s" for name, seconds in threads.items()))
        start_time = time.process_time()
        tenant.rebuild()
        assert tenant.wait_for_stores(600)
        rebuild_seconds = time.process_time() - start_time
        tenant.close()
        bulk_load_seconds = {name: load(path) for name, load in BULK_LOADS.items()}
        baseline = sum(bulk_load_seconds.values())
        print_line(
            "  bulk loads: " + ", ".join(f"{name} {seconds:.2f} s" for name, seconds in bulk_load_seconds.items())
        )
        report_ratio("import", import_seconds, baseline, 1.5, "s")
        report_ratio("rebuild", rebuild_seconds, baseline, 1.5, "s")


def load_sqlite(path: Path) -> float:
    """Return the CPU seconds to insert the rows of the journal into the same tables: one record or 1,000 other rows per
    transaction."""
    source = sqlite3.connect(path / "journal.db")
    rows_by_table = {name: source.execute(f"SELECT * FROM {name}").fetchall() for name in ("records", "items", "ids")}
    source.close()
    with temporary_directory() as directory:
        db = create_journal(directory / "bare.db", bytes(16))
        start_time = time.process_time()
        for name, rows in rows_by_table.items():
            placeholders = ", ".join("?" * len(rows[0]))
            batch_size = 1 if name == "records" else 1_000
            for start in range(0, len(rows), batch_size):
                db.execute("BEGIN")
                db.executemany(f"INSERT INTO {name} VALUES ({placeholders})", rows[start : start + batch_size])
                db.execute("COMMIT")
        seconds = time.process_time() - start_time
        db.close()
        return seconds


def load_kuzu(path: Path) -> float:
    """Return the CPU seconds to copy the nodes into a table with the same columns."""
    import kuzu

    graph = kuzu.Database(str(path / "graph.kuzu"), read_only=True, max_db_size=1 << 34)
    # All columns except lists: events have none, and Arrow would return them with another type.
    columns = [row[1] for row in kuzu.Connection(graph).execute("CALL table_info('Node') RETURN *").get_all()]
    names = ", ".join(f"n.`{name}` AS `{name}`" for name in columns if name != "labels")
    nodes = kuzu.Connection(graph).execute(f"MATCH (n:Node) RETURN {names}").get_as_arrow()
    with temporary_directory() as directory:
        database = kuzu.Database(str(directory / "db"), buffer_pool_size=1 << 28, max_db_size=1 << 34)
        connection = kuzu.Connection(database)
        types = ", ".join(f"`{field.name}` {_kuzu_type(field.type)}" for field in nodes.schema)
        connection.execute(f"CREATE NODE TABLE Node({types}, PRIMARY KEY (id))")
        start_time = time.process_time()
        connection.execute("COPY Node FROM nodes")
        return time.process_time() - start_time


def _kuzu_type(arrow_type: Any) -> str:
    return {"int64": "INT64", "double": "DOUBLE", "bool": "BOOL"}.get(str(arrow_type), "STRING")


def load_tantivy(path: Path) -> float:
    """Return the CPU seconds to index the same texts with the same fields and analyzer, in one commit."""
    store = TextIndex(path, tenant=read_tenant_uid(path), limits=Limits())
    store.load()
    documents = store.dump()
    store.close()
    builder = tantivy.SchemaBuilder()
    builder.add_integer_field("dense", stored=True, indexed=True, fast=True)
    builder.add_integer_field("root", stored=True, fast=True)
    builder.add_text_field("text", stored=True, tokenizer_name="en_stem")
    with temporary_directory() as directory:
        index = tantivy.Index(builder.build(), path=str(directory))
        start_time = time.process_time()
        writer = index.writer(15_000_000, 1)
        for dense, root, content in documents:
            writer.add_document(tantivy.Document(dense=dense, root=root, text=content))
        writer.commit()
        writer.wait_merging_threads()
        return time.process_time() - start_time


def read_tenant_uid(path: Path) -> str:
    db = sqlite3.connect(path / "journal.db")
    (uid,) = db.execute("SELECT value FROM meta WHERE name = 'uid'").fetchone()
    db.close()
    return bytes(uid).hex()


BULK_LOADS = {"SQLite": load_sqlite, "Kùzu": load_kuzu, "Tantivy": load_tantivy}


def benchmark_vector_search() -> None:
    """Compare search with numpy, then measure filtered searches with the vectors in memory and on disk."""
    for count in (10_000, 100_000):
        rng = np.random.default_rng(5)
        centres = rng.normal(size=(500, 384))
        rows = (centres[rng.integers(0, 500, count)] + rng.normal(size=(count, 384)) * 0.6).astype(np.float32)
        rows /= np.linalg.norm(rows, axis=1, keepdims=True)
        noisy_rows = [rows[n] + rng.normal(size=384).astype(np.float32) * 0.02 for n in range(0, count, count // 20)]
        queries = [query / np.linalg.norm(query) for query in noisy_rows]
        masks = {share: rng.random(count + 1) < share for share in (1.0, 0.5, 0.05, 0.005)}
        expected = {share: [find_nearest(rows, mask, query) for query in queries] for share, mask in masks.items()}
        baseline_ms = statistics.median(median_cpu_ms(partial(find_nearest, rows, None, query), 3) for query in queries)
        for budget, name in ((1 << 30, "in memory"), (0, "on disk")):
            print_line(f"vectors: {count:,} of 384 dimensions in 500 clusters, {name}")
            limits = Limits(vector_memory=budget)
            with temporary_directory() as path:
                store = VectorIndex(path, tenant="bench", limits=limits)
                store.load()
                store.apply(list(create_records(rows)))
                store.close()  # waits for the index
                store = VectorIndex(path, tenant="bench", limits=limits)
                store.load()
                for share, mask in masks.items():
                    measure_search(store, queries, mask, share, expected[share], baseline_ms if budget else None)
                store.close()


def find_nearest(rows: Any, mask: Any, query: Any) -> set[int]:
    """Return the 50 nearest rows that the mask includes, by computing all products."""
    scores = rows @ query
    if mask is not None:
        scores = np.where(mask[1:], scores, -2)
    return {int(n) + 1 for n in np.argpartition(-scores, 50)[:50]}


def create_records(rows: Any) -> Iterator[Record]:
    for n, row in enumerate(rows, 1):
        vector = Vector("bench", row.tobytes())
        item = ItemRecorded(f"mem_{n}", n, n, 1, 0, "Memory", "usr_bench", "user", n, vector=vector)
        yield Record(n, n, "usr_bench", "Remember", (item,))


def measure_search(
    store: VectorIndex, queries: Any, mask: Any, share: float, expected: Any, baseline_ms: float | None
) -> None:
    results: list[set[int]] = []
    seconds = []
    for query in queries:
        start_time = time.process_time()
        hits = store.search("bench", query, mask=None if share == 1 else mask, limit=50)
        seconds.append(time.process_time() - start_time)
        assert not isinstance(hits, Refusal)
        results.append(set(hits[0].tolist()))
    recall = statistics.mean(len(a & b) / 50 for a, b in zip(results, expected, strict=True))
    cost_ms = statistics.median(seconds) * 1e3
    status = "ok" if recall >= 0.95 else "UNDER"
    print_line(f"  {share:6.1%} pass: {cost_ms:8.3f} ms, recall at 50 {recall:.3f} (at least 0.95) {status}")
    if share == 1 and baseline_ms is not None:
        report_ratio("all pass", cost_ms, baseline_ms, 1.3, "ms")
