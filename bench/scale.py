"""Benchmark one tenant as it grows to a million memories, each with ten relations and a vector.

    python -m bench.scale [--memories 100000 1000000] [--data DIRECTORY]

Each user has 200 private memories. At each size the tenant is opened by a new process, which measures the restart, its
memory, searches, a write and queries. With `--data`, a copy of each size is kept for later runs; a million memories
take half an hour and 9 GB.
"""

import argparse
import gc
import itertools
import multiprocessing
import resource
import shutil
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from bench.harness.measure import median_cpu_ms, open_tenant, print_line, random_text, temporary_directory
from engine.limits import Limits
from engine.model.commands import Command, Embedding, Link, Principal, Remember
from engine.model.record_format import Receipt
from engine.query.queries import QueryResult, run
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.search.query_vectors import GivenVector
from engine.search.search import SearchSession, question_signals
from engine.tenant.tenant import Tenant
from memql.errors import Refusal

MODEL, WIDTH = "bench", 384
USERS_PER_BATCH, MEMORIES_PER_ROUND = 40, 25
LINKS_BY_ROUND = (0, 11, 11, 11, 11, 12, 12, 12)
"""A user's memories are written in rounds, and link to those of earlier rounds: ten times on average."""
USER_MEMORIES = MEMORIES_PER_ROUND * len(LINKS_BY_ROUND)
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


def create_memory(rng: np.random.Generator, owner: str, targets: list[str], link_count: int) -> Command:
    numbers, weights = rng.permutation(len(targets))[:link_count].tolist(), rng.random(link_count).tolist()
    links = tuple(Link(kind="SIMILAR_TO", target=targets[n], weight=w) for n, w in zip(numbers, weights, strict=True))
    return Remember(
        text=random_text(rng, int(rng.integers(6, 30))), importance=rng.random(), owner=owner, links=links,
        embedding=Embedding(model=MODEL, vector=random_vector(rng).tobytes()),
    )  # fmt: skip


def grow_tenant(path: Path, old_count: int, count: int) -> None:
    """Add users until the tenant has `count` memories, and print what that costs."""
    tenant, rng = open_tenant(path, LIMITS), np.random.default_rng(old_count)
    start, users = time.process_time(), range(old_count // USER_MEMORIES, count // USER_MEMORIES)
    for first in range(0, len(users), USERS_PER_BATCH):
        ids: dict[str, list[str]] = {f"usr_{number}": [] for number in users[first : first + USERS_PER_BATCH]}
        owners = [owner for owner in ids for _ in range(MEMORIES_PER_ROUND)]
        for link_count in LINKS_BY_ROUND:
            commands = [(create_memory(rng, owner, ids[owner], link_count), None) for owner in owners]
            for owner, receipt in zip(owners, tenant.write_batch(commands, ADMIN), strict=True):
                assert isinstance(receipt, Receipt), receipt
                ids[owner].append(receipt.ids[0])
    assert tenant.wait_for_stores(3_600)
    tenant.close()
    milliseconds = 1e3 * (time.process_time() - start) / (count - old_count)
    print_line(f"from {old_count:,} to {count:,} memories: {milliseconds:.2f} ms of CPU for each, with its relations")


def search_once(tenant: Tenant, principal: Principal, rng: np.random.Generator) -> None:
    def read_hits(view: ReadView) -> object:
        session = SearchSession(view, GivenVector(MODEL, random_vector(rng)))
        ranking = session.search(question_signals(random_text(rng, 6)), view.scope.visible_of_kinds("Memory"))
        return ranking if isinstance(ranking, Refusal) else view.items(ranking.dense_ids[:10])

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
    costs["write of a user, ms"] = median_cpu_ms(
        lambda: tenant.write_sync(create_memory(rng, writer.id, targets, 10), writer), 200
    )
    costs["peak memory, MB"] = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1e3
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
                grow_tenant(growing, old_count, count)
                growing.rename(path)
        for count in sizes:
            with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
                costs.append(process.submit(measure_tenant, directory / str(count), count).result())
    print_line(f"{'memories':<42}" + "".join(f"{count:>12,}" for count in sizes) + "       ratio")
    for name, first in costs[0].items():
        print_line(
            f"{name:<42}" + "".join(f"{each[name]:>12,.1f}" for each in costs) + f"{costs[-1][name] / first:>12.1f}"
        )


if __name__ == "__main__":
    main()
