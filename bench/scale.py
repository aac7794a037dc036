"""Benchmark one tenant as it grows to a million memories, each with ten relations and a vector.

    python -m bench.scale [--memories 100000 1000000] [--data DIRECTORY]

Each user has 200 private memories. To save time, their records are appended to the journal directly, and the stores are
built from it. At each size the tenant is then opened by a new process, which measures the restart, its memory,
searches, queries and writes. With `--data`, a copy of each size is kept for later runs; a million memories take about
20 minutes and 25 GB of disk. Linux only.
"""

import argparse
import gc
import itertools
import multiprocessing
import shutil
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from bench.harness.measure import CLOCK, median_cpu_ms, open_tenant, print_line, random_text, temporary_directory
from engine.database.journal.recovery import open_journal
from engine.database.query.queries import QueryResult, run
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.search.query_vectors import GivenVector
from engine.database.search.search import SearchSession, question_signals
from engine.limits import Limits
from engine.model.commands import Command, Embedding, Link, Remember
from engine.model.events import ItemRecorded, RelationRecorded, Vector
from engine.model.principal import Principal
from engine.model.record_format import Receipt, Record, StoredRecord, encode_record
from engine.runtime.clock import ULID_ENTROPY_BYTES, generate_id
from engine.tenant.tenant import Tenant
from memql.errors import Refusal

MODEL, WIDTH = "bench", 384
USER_MEMORIES, LINKS = 200, 10
ADMIN = Principal("usr_admin", admin=True)
LIMITS = Limits(wait_ms=3_600_000, read_ms=600_000, query_steps=10**9, expand_relations=10**9)
CENTRES = np.random.default_rng(3).normal(size=(500, WIDTH)).astype(np.float32)
TWO_STEPS = "(m)-[:SIMILAR_TO]->()-[:SIMILAR_TO]->(n) RETURN count(n)"
USER_QUERIES = {"two steps from a user's memories": f"MATCH (m:Memory) MATCH {TWO_STEPS}"}
TENANT_QUERIES = {
    "two steps from a thousandth of all": f"MATCH (m:Memory) WHERE m.importance < 0.001 MATCH {TWO_STEPS}",
    "count relations by their weight": "MATCH (:Memory)-[r:SIMILAR_TO]->(:Memory) WHERE r.weight > 0.9 RETURN count(r)",
    "the first ten by id": "MATCH (m:Memory) RETURN m.id ORDER BY m.id LIMIT 10",
}


def random_vector(rng: np.random.Generator) -> NDArray[np.float32]:
    vector: NDArray[np.float32] = CENTRES[rng.integers(len(CENTRES))] + rng.standard_normal(WIDTH, np.float32)
    return vector / np.linalg.norm(vector)


def create_memory(rng: np.random.Generator, targets: list[str]) -> Command:
    links = (Link(kind="SIMILAR_TO", target=targets[n], weight=0.5) for n in rng.permutation(len(targets))[:LINKS])
    embedding = Embedding(model=MODEL, vector=random_vector(rng).tobytes())
    return Remember(text=random_text(rng), importance=rng.random(), links=tuple(links), embedding=embedding)


def create_record(rng: np.random.Generator, dense: int, first_row: int, now: int) -> Record:
    """Return the record of a memory with links to earlier ones of its user; the first ones of a user have fewer."""
    user_number, earlier_count = divmod(dense - 1, USER_MEMORIES)
    properties = {"text": random_text(rng, int(rng.integers(6, 30))), "importance": rng.random()}
    memory = ItemRecorded(
        generate_id("mem", now, rng.bytes(ULID_ENTROPY_BYTES)), dense, dense, 1, 0, "Memory", f"usr_{user_number}",
        "user", now, properties=properties, vector=Vector(MODEL, random_vector(rng).tobytes()),
    )  # fmt: skip
    targets = (dense - 1 - rng.permutation(earlier_count)[: LINKS + dense % 2]).tolist()
    relations = [
        RelationRecorded(f"rel_{row:026}", row, row, 1, 0, "SIMILAR_TO", dense, target, weight, now)
        for row, target, weight in zip(itertools.count(first_row), targets, rng.random(len(targets)).tolist())
    ]
    return Record(dense, now, memory.owner, "Remember", (memory, *relations), (memory.id,))


def grow_tenant(path: Path, count: int) -> None:
    """Add users until the tenant has `count` memories, and print what the stores need for them."""
    opened = open_journal(path, CLOCK)
    assert isinstance(opened, tuple), opened
    (journal, index), rng = opened, np.random.default_rng(count)
    old_count, (next_row,) = journal.position, journal.db.execute("SELECT count(*) + 1 FROM relations").fetchone()
    while journal.position < count:
        batch: list[StoredRecord] = []
        now = max(CLOCK.now(), journal.last_recorded_at + 1)
        journal.begin()
        for offset, dense in enumerate(range(journal.position + 1, min(journal.position + 2_000, count) + 1)):
            record = create_record(rng, dense, next_row, now + offset)
            batch.append(encode_record(record, batch[-1].hash if batch else journal.last_hash, CLOCK.entropy))
            index.apply(record, batch[-1])
            next_row += len(record.events) - 1
        journal.append(batch)
    journal.close()
    tenant, start = open_tenant(path, LIMITS), time.process_time()
    assert tenant.wait_for_stores(3_600)
    tenant.close()
    milliseconds = 1e3 * (time.process_time() - start) / (count - old_count)
    print_line(
        f"{count:,} memories, {next_row - 1:,} relations: the stores took {milliseconds:.2f} ms for each new memory"
    )


def search_once(tenant: Tenant, principal: Principal, rng: np.random.Generator) -> None:
    def read_hits(view: ReadView) -> object:
        session = SearchSession(view, GivenVector(MODEL, random_vector(rng)))
        ranking = session.search(question_signals(random_text(rng, 6)), view.scope.visible_of_kinds("Memory"))
        return view.items(ranking.dense_ids[:10])

    hits = tenant.read_sync(read_hits, principal, ReadOptions(stores=("vectors", "texts")))
    assert not isinstance(hits, Refusal), hits


def query_rows(tenant: Tenant, query: str, principal: Principal) -> list[str]:
    result = run(tenant, query, {}, principal)
    assert isinstance(result, QueryResult), result
    return [str(row[0]) for row in result.rows]


def measure_tenant(path: Path, count: int) -> dict[str, float]:
    """Return the costs in a tenant, by name. Runs in a process of its own, whose memory is measured."""
    gc.set_threshold(200_000, 50, 100)  # as in the server
    rng = np.random.default_rng(11)
    users = (Principal(f"usr_{rng.integers(count // USER_MEMORIES)}") for _ in itertools.count())
    costs = {"disk, MB": sum(file.stat().st_size for file in path.rglob("*") if file.is_file()) / 1e6}
    start = time.perf_counter()
    tenant = open_tenant(path, LIMITS)
    search_once(tenant, next(users), rng)
    costs["restart until the first search, s"] = time.perf_counter() - start
    assert tenant.wait_for_stores(3_600)
    costs["search of a user, ms"] = median_cpu_ms(lambda: search_once(tenant, next(users), rng), 100)
    costs["search of all memories, ms"] = median_cpu_ms(lambda: search_once(tenant, ADMIN, rng), 100)
    for name, query in USER_QUERIES.items():
        costs[f"{name}, ms"] = median_cpu_ms(lambda: query_rows(tenant, query, next(users)), 15)  # noqa: B023
    for name, query in TENANT_QUERIES.items():
        costs[f"{name}, ms"] = median_cpu_ms(lambda: query_rows(tenant, query, ADMIN), 5)  # noqa: B023
    writer = next(users)
    targets = query_rows(tenant, "MATCH (m:Memory) RETURN m.id", writer)
    costs["write of a user, ms"] = median_cpu_ms(lambda: tenant.write_sync(create_memory(rng, targets), writer), 200)
    start = time.process_time()
    for _ in range(10):
        receipts = tenant.write_batch([(create_memory(rng, targets), None) for _ in range(200)], writer)
        assert all(isinstance(receipt, Receipt) for receipt in receipts)
    assert tenant.wait_for_stores(3_600)
    costs["load of 2,000 more, with the stores, s"] = time.process_time() - start
    # `getrusage` would include the peak of the parent, which may have built the tenant.
    costs["peak memory, MB"] = int(Path("/proc/self/status").read_text().partition("VmHWM:")[2].split()[0]) / 1e3
    tenant.close()
    return costs


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--memories", type=int, nargs="*", default=[100_000, 1_000_000])
    parser.add_argument("--data", type=Path, help="directory in which the tenants are kept for later runs")
    options = parser.parse_args()
    gc.set_threshold(200_000, 50, 100)
    sizes, costs = sorted(options.memories), []
    with temporary_directory() as temporary_path:
        directory = options.data or temporary_path
        for old_count, count in itertools.pairwise([0, *sizes]):
            if not (path := directory / str(count)).exists():
                growing = directory / "growing"
                shutil.rmtree(growing, ignore_errors=True)
                if old_count:
                    shutil.copytree(directory / str(old_count), growing)
                growing.mkdir(parents=True, exist_ok=True)
                grow_tenant(growing, count)
                growing.rename(path)
        for count in sizes:
            copy = shutil.copytree(directory / str(count), temporary_path / "copy")
            with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
                costs.append(process.submit(measure_tenant, copy, count).result())
            shutil.rmtree(copy)
    print_line(f"{'memories':<42}" + "".join(f"{count:>12,}" for count in sizes) + "       ratio")
    for name, first in costs[0].items():
        print_line(
            f"{name:<42}" + "".join(f"{each[name]:>12,.1f}" for each in costs) + f"{costs[-1][name] / first:>12.1f}"
        )


if __name__ == "__main__":
    main()
