"""Measure the size of a busy tenant's graph, and how long its reads and writes take while it is compacted.

    python -m bench.graph_file [--memories 6000] [--seconds 30] [--revise importance | text]

The tenant is never idle: it gets revisions and queries in turn. Its graph is checkpointed after each write, so that
seconds show the growth of an hour.
"""

import argparse
import gc
import time
from contextlib import closing, suppress

import numpy as np

from bench.harness.measure import ME, open_tenant, print_line, random_text, temporary_directory
from engine.database.query.queries import compile_cached, execute
from engine.limits import Limits
from engine.model.commands import Link, Remember, ReviseItem
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant

QUERY = "MATCH (m:Memory)-[:PART_OF]->(:Memory) RETURN count(*)"
WORDS_PER_MEMORY = 150


def measure_tenant(tenant: Tenant, memory_count: int, seconds: float, revised_property: str) -> None:
    rng, path = np.random.default_rng(1), tenant.directory / "graph.kuzu"
    ids: list[str] = []
    for _ in range(memory_count):
        links = (Link(kind="PART_OF", target=ids[0]),) if ids else ()
        memory = Remember(text=random_text(rng, WORDS_PER_MEMORY), links=links)
        ids.append(unwrap(tenant.write_sync(memory, ME)).ids[0])
    assert tenant.wait_for_stores(600)
    query = unwrap(compile_cached(QUERY, tenant.catalog, tenant.statistics.statistics(ME, tenant.clock.now())))
    durations: dict[str, list[tuple[float, float]]] = {}
    files, end = [], time.perf_counter() + seconds
    while time.perf_counter() < end:
        value = random_text(rng, WORDS_PER_MEMORY) if revised_property == "text" else rng.random()
        start = time.perf_counter()
        unwrap(tenant.write_sync(ReviseItem(id=ids[rng.integers(1, len(ids))], set={revised_property: value}), ME))
        written = time.perf_counter()
        with tenant.read_view(ME) as view:
            unwrap(execute(view, query, {}))
        phase = "during a copy" if path.with_name("graph.kuzu.new").exists() else "at other times"
        durations.setdefault(phase, []).append((written - start, time.perf_counter() - written))
        with suppress(FileNotFoundError):  # The store has failed, which it logs, and is rebuilt.
            files.append(path.stat())
        time.sleep(0.02)
    assert tenant.wait_for_stores(600)
    tenant.stores.graph.purge()
    sizes, compactions = [file.st_size / 1e6 for file in files], np.count_nonzero(np.diff([f.st_ino for f in files]))
    print_line(
        f"{len(files):,} revisions, {compactions} compactions: at most {max(sizes):.0f} MB, "
        f"at the end {sizes[-1]:.0f} MB, compacted {path.stat().st_size / 1e6:.0f} MB"
    )
    for phase, pairs in durations.items():
        write_ms, read_ms = np.max(pairs, axis=0) * 1e3
        print_line(f"  {phase}: longest of {len(pairs):,} reads {read_ms:.0f} ms, longest write {write_ms:.0f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--memories", type=int, default=6_000)
    parser.add_argument("--seconds", type=float, default=30)
    parser.add_argument("--revise", choices=("importance", "text"), default="importance")
    options = parser.parse_args()
    gc.set_threshold(200_000, 50, 100)  # as in the server
    limits = Limits(pattern_store="graph", graph_versions=0)
    with temporary_directory() as path, closing(open_tenant(path, limits)) as tenant:
        measure_tenant(tenant, options.memories, options.seconds, options.revise)


if __name__ == "__main__":
    main()
