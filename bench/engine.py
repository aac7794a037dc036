"""Benchmark the engine. Each measurement is compared with a lower bound or an alternative, measured in the same run.

    python -m bench.engine [acknowledge] [writers] [expand] [import] [vectors] [tenants]

Times are process CPU time unless a line says wall. Machines are noisy, so compare the ratios. All data is written to a
temporary directory. `expand` also measures Kùzu and Ladybug, each in its own process, if they are installed.
"""

import argparse
import asyncio
import gc
import json
import os
import sqlite3
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import numpy as np
import structlog

from bench.expansion import benchmark_cypher, benchmark_expansion
from bench.harness.measure import ME, open_tenant, print_line, random_text, report_ratio, temporary_directory
from bench.stores import benchmark_import, benchmark_vector_search
from engine.database.projections.graph.allocator import return_free_memory
from engine.limits import Limits
from engine.model.commands import Embedding, EventInput, Link, RecordEvents, Remember
from engine.model.record_format import Receipt
from engine.tenant.tenant import Tenant
from server.http.app import limit_malloc_arenas


def benchmark_commit() -> None:
    """Write one event per record from a single writer, without embeddings. Compare this with a bare SQLite commit with
    synchronous=FULL."""
    print_line("commit of a single record")
    rng = np.random.default_rng(1)
    contents = [random_text(rng) for _ in range(2_000)]
    with temporary_directory() as path:
        tenant = open_tenant(path)
        tenant.write_sync(RecordEvents(stream="s", events=(EventInput(content="first"),)), ME)
        records = tenant.journal.read_records(0, 1)
        baseline_db = sqlite3.connect(path / "bare.db", isolation_level=None)
        for pragma in ("journal_mode = WAL", "synchronous = FULL"):
            baseline_db.execute(f"PRAGMA {pragma}")
        baseline_db.execute("CREATE TABLE records (position INTEGER PRIMARY KEY, body BLOB)")
        size = len(records[0].header) + len(records[0].frames)
        memql_seconds: list[float] = []
        baseline_seconds: list[float] = []
        for content in contents:
            body = os.urandom(size)
            start_time = time.perf_counter()
            baseline_db.execute("BEGIN")
            baseline_db.execute("INSERT INTO records (body) VALUES (?)", (body,))
            baseline_db.execute("COMMIT")
            baseline_seconds.append(time.perf_counter() - start_time)
            start_time = time.perf_counter()
            tenant.write_sync(RecordEvents(stream="s", events=(EventInput(content=content),)), ME)
            memql_seconds.append(time.perf_counter() - start_time)
        report_ratio(
            "one writer, median wall",
            statistics.median(memql_seconds) * 1e3,
            statistics.median(baseline_seconds) * 1e3,
            3.0,
            "ms",
        )
        tenant.close()


def benchmark_concurrent_writers() -> None:
    """Compare the write rate of 16 concurrent writers with that of one. All use the asynchronous API and its
    committer."""
    print_line("group commit")

    async def measure_rate(tenant: Tenant, writer_count: int, events_per_writer: int) -> float:
        async def write_events(writer: int) -> None:
            for n in range(events_per_writer):
                event = EventInput(content=f"event {n} of writer {writer}, with a few words more than needed")
                await tenant.write(RecordEvents(stream=f"s{writer}", events=(event,)), ME)

        start_time = time.perf_counter()
        await asyncio.gather(*(write_events(writer) for writer in range(writer_count)))
        return writer_count * events_per_writer / (time.perf_counter() - start_time)

    with temporary_directory() as path:
        tenant = open_tenant(path, Limits(text_commit_ms=60_000, text_commit_documents=1_000_000))
        rates: dict[int, list[float]] = {1: [], 16: []}
        for _ in range(5):
            rates[1].append(asyncio.run(measure_rate(tenant, 1, 500)))
            rates[16].append(asyncio.run(measure_rate(tenant, 16, 250)))
        single, many = statistics.median(rates[1]), statistics.median(rates[16])
        status = "ok" if many >= 4 * single else "UNDER"
        print_line(
            f"  16 writers: {many:,.0f}/s, one writer: {single:,.0f}/s = {many / single:.1f}x (at least 4x) {status}"
        )
        tenant.close()


def benchmark_open_tenants() -> None:
    """Report the memory and the disk space of open tenants, during writes and when they are idle, compared with a
    process without tenants."""
    print_line("open tenants")
    for count in (1, 16, 64):
        command = [sys.executable, "-m", "bench.engine", "--tenants", str(count)]
        process = subprocess.run(command, capture_output=True, text=True, check=True)
        base_mb, busy_mb, idle_mb, disk_mb = json.loads(process.stdout)
        status = "ok" if idle_mb / count <= 15 else "OVER"
        print_line(
            f"  {count:2} open, each beyond the {base_mb:,.0f} MB of the libraries: {busy_mb / count:.1f} MB during "
            f"writes, {idle_mb / count:.1f} MB idle (at most 15) {status}; {disk_mb / count:.1f} MB on disk"
        )


def measure_open_tenants(count: int) -> None:
    """Print four numbers of megabytes as JSON: the memory of a process that has only loaded the libraries, the memory
    that the tenants add during writes and when they are idle, and their disk space."""
    limit_malloc_arenas()  # as in the server
    limits = Limits(graph_buffer=67_108_864)
    with temporary_directory() as warm_up_path, temporary_directory() as path:
        warm_up_tenant = open_tenant(warm_up_path)
        write_sample_data(warm_up_tenant, 1)
        warm_up_tenant.close()
        return_free_memory()
        base_mb = resident_mb()
        tenants = [open_tenant(path / str(n), limits) for n in range(count)]
        for _ in range(3):
            for tenant in tenants:
                write_sample_data(tenant, 40)
        busy_mb = resident_mb() - base_mb
        time.sleep(limits.graph_idle_ms / 1000 + 5)
        idle_mb = resident_mb() - base_mb
        disk_mb = sum(file.stat().st_size for file in path.rglob("*") if file.is_file()) / 1e6
        for tenant in tenants:
            tenant.close()
        print_line(json.dumps([base_mb, busy_mb, idle_mb, disk_mb]))


def write_sample_data(tenant: Tenant, count: int) -> None:
    rng = np.random.default_rng(1)
    for n in range(count):
        vector = Embedding(model="bench", vector=rng.normal(size=384).astype(np.float32).tobytes())
        receipt = tenant.write_sync(Remember(text=random_text(rng), embedding=vector), ME)
        assert isinstance(receipt, Receipt)
        event = EventInput(content=random_text(rng))
        tenant.write_sync(RecordEvents(stream=f"s{n % 3}", events=(event,)), ME)
        if n:
            tenant.write_sync(Remember(text="linked", links=(Link(kind="ABOUT", target=receipt.ids[0]),)), ME)
    assert tenant.wait_for_stores(60)


def resident_mb() -> float:
    """Return the resident memory of this process in megabytes."""
    gc.collect()
    return int(Path("/proc/self/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6


SECTIONS: dict[str, Callable[[], None]] = {
    "acknowledge": benchmark_commit,
    "writers": benchmark_concurrent_writers,
    "expand": benchmark_expansion,
    "import": benchmark_import,
    "vectors": benchmark_vector_search,
    "tenants": benchmark_open_tenants,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sections", nargs="*", choices=[[], *SECTIONS], help="all by default")
    parser.add_argument("--cypher", help=argparse.SUPPRESS)
    parser.add_argument("--tenants", type=int, help=argparse.SUPPRESS)
    options = parser.parse_args()
    gc.set_threshold(200_000, 50, 100)  # as in the server
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger(40))
    if options.cypher:
        benchmark_cypher(options.cypher)
    elif options.tenants:
        measure_open_tenants(options.tenants)
    else:
        for name in options.sections or SECTIONS:
            SECTIONS[name]()
            gc.collect()


if __name__ == "__main__":
    main()
