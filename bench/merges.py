"""Measure MERGE: a load in batches beside Kùzu's own MERGE, and single statements among few and many nodes.

    python -m bench.merges [--nodes 100000] [--batch 1000]

Both databases are on disk and commit each batch. Kùzu's table has the key as its primary key. MemQL has no embedder.
"""

import argparse
import statistics
import time
from collections.abc import Callable, Sequence
from contextlib import closing
from functools import partial
from typing import Any

import kuzu

from bench.harness.measure import ME, open_tenant, print_line, report_ratio, temporary_directory
from engine.database.query.queries import run
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant

LOAD = "UNWIND $rows AS row MERGE (p:Product {id: row.id}) SET p.name = row.name, p.price = row.price"
SINGLE_RUNS = 300


def load(execute: Callable[[str, dict[str, Any]], object], node_count: int, batch_size: int) -> float:
    """Merge this many nodes, and return the seconds."""
    rows = [{"id": number, "name": f"product {number}", "price": number / 4} for number in range(node_count)]
    start = time.perf_counter()
    for first in range(0, node_count, batch_size):
        execute(LOAD, {"rows": rows[first : first + batch_size]})
    return time.perf_counter() - start


def run_statement(tenant: Tenant, text: str, parameters: dict[str, Any]) -> object:
    return unwrap(run(tenant, text, parameters, ME))


def time_single_merges(tenants: Sequence[Tenant], first_key: int) -> list[float]:
    """Return the median milliseconds of one MERGE in each tenant. The tenants take turns."""
    times: list[list[float]] = [[] for _ in tenants]
    for key in range(first_key, first_key + SINGLE_RUNS):
        for tenant, own_times in zip(tenants, times, strict=True):
            start = time.perf_counter()
            run_statement(tenant, "MERGE (p:Product {id: $key}) RETURN p.id", {"key": key})
            own_times.append((time.perf_counter() - start) * 1e3)
    return list(map(statistics.median, times))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, default=100_000)
    parser.add_argument("--batch", type=int, default=1_000)
    options = parser.parse_args()
    with temporary_directory() as folder:
        with kuzu.Database(folder / "kuzu") as database, kuzu.Connection(database) as connection:
            connection.execute("CREATE NODE TABLE Product(id INT64 PRIMARY KEY, name STRING, price DOUBLE)")
            baselines = [load(connection.execute, options.nodes, options.batch) for _ in range(2)]
        with closing(open_tenant(folder / "large")) as large, closing(open_tenant(folder / "small")) as small:
            print_line(f"{options.nodes:,} nodes in batches of {options.batch:,}, against Kùzu")
            for name, baseline in zip(("new nodes", "the same again"), baselines, strict=True):
                report_ratio(name, load(partial(run_statement, large), options.nodes, options.batch), baseline, 3, "s")
                assert large.wait_for_stores(600)
            load(partial(run_statement, small), options.nodes // 10, options.batch)
            assert small.wait_for_stores(600)
            print_line(f"one MERGE among {options.nodes:,} nodes, against a tenth of them")
            for name, first_key in (("a match", 0), ("a new node", options.nodes)):
                among_many, among_few = time_single_merges((large, small), first_key)
                report_ratio(name, among_many, among_few, 1.3, "ms")


if __name__ == "__main__":
    main()
