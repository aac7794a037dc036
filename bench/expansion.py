"""Benchmark an expansion of two relation steps against the fastest known Cypher of the graph engines."""

import importlib
import importlib.util
import json
import subprocess
import sys
import time
from typing import Any

import numpy as np
import pyarrow as pa

from bench.harness.measure import ME, median_cpu_ms, open_tenant, print_line, report_ratio, temporary_directory
from engine.database.read.read_view import ReadView
from engine.model.commands import Link, Remember
from engine.model.record_format import Receipt

ITEMS, DEGREE = 100_000, 10


def generate_links() -> list[list[int]]:
    """Return the link targets of each item: earlier items, recent ones more often. All engines get the same links."""
    rng = np.random.default_rng(7)
    samples = rng.random((ITEMS, DEGREE))
    return [sorted({int(n * (1 - d * d)) for d in samples[n]} - {n}) if n else [] for n in range(ITEMS)]


def benchmark_expansion() -> None:
    """Expand 50 items by two relation steps, keep the ten visible items with the highest weight, and load them. Compare
    this with the fastest known Cypher."""
    print_line(f"expansion: 50 starts, 2 relation steps, {ITEMS:,} items")
    targets_by_item = generate_links()
    with temporary_directory() as path:
        tenant = open_tenant(path)
        ids: list[str] = []
        start_time = time.process_time()
        for n, targets in enumerate(targets_by_item):
            links = tuple(Link(kind="SIMILAR_TO", target=ids[t], weight=((n * 31 + t * 17) % 97) / 97) for t in targets)
            receipt = tenant.write_sync(Remember(text=f"item {n}", links=links), ME)
            assert isinstance(receipt, Receipt)
            ids += receipt.ids
        relations = sum(map(len, targets_by_item))
        print_line(
            f"  written: {ITEMS:,} items, {relations:,} relations, {time.process_time() - start_time:.0f} s of CPU"
        )
        rng = np.random.default_rng(3)
        start_sets = [np.sort(rng.choice(ITEMS, 50, replace=False)) + 1 for _ in range(30)]

        def expand_two_steps(view: ReadView, starts: Any) -> list[tuple[str, float]]:
            first_steps = view.expand(starts)
            assert hasattr(first_steps, "ends")
            second_steps = view.expand(np.unique(first_steps.ends))
            assert hasattr(second_steps, "ends")
            middle, inverse = np.unique(first_steps.ends, return_inverse=True)
            middle_scores = np.bincount(inverse, first_steps.weights)[np.searchsorted(middle, second_steps.origins)]
            ends, inverse = np.unique(second_steps.ends, return_inverse=True)
            scores = np.bincount(inverse, middle_scores * second_steps.weights)
            best = np.argpartition(-scores, 10)[:10]
            best = best[np.argsort(-scores[best], kind="stable")]
            items = view.items(view.scope.visible_versions(ends[best]))
            return [(item.id, score) for item, score in zip(items, scores[best].tolist(), strict=True)]

        tenant.wait_for_stores(600)
        remaining_starts = iter(start_sets * 2)
        memql_ms = median_cpu_ms(
            lambda: tenant.read_sync(lambda view: expand_two_steps(view, next(remaining_starts)), ME), 60
        )
        tenant.close()
        for engine, max_ratio in (("kuzu", 0.05), ("ladybug", 0.2)):
            if importlib.util.find_spec(engine) is None:
                print_line(f"  {engine} is not installed")
                continue
            command = [sys.executable, "-m", "bench.engine", "--cypher", engine]
            process = subprocess.run(command, capture_output=True, text=True, check=True)
            report_ratio(
                f"compared with {engine}'s fastest Cypher", memql_ms, json.loads(process.stdout), max_ratio, "ms"
            )


def benchmark_cypher(engine_name: str) -> None:
    """Run the same query on a graph engine alone, in the fastest form known. Print the median CPU time in
    milliseconds."""
    engine = importlib.import_module(engine_name)
    targets_by_item = generate_links()
    with temporary_directory() as path:
        database = engine.Database(str(path / "db"), buffer_pool_size=1 << 30, max_db_size=1 << 34, max_num_threads=2)
        connection = engine.Connection(database)
        connection.execute("CREATE NODE TABLE Node(id STRING PRIMARY KEY, dense INT64)")
        connection.execute("CREATE REL TABLE SIMILAR_TO(FROM Node TO Node, weight DOUBLE)")
        ids = [f"mem_{n:026d}" for n in range(ITEMS)]
        nodes = pa.table({"id": ids, "dense": np.arange(ITEMS)})  # noqa: F841 the engine reads this variable by name
        connection.execute("COPY Node FROM nodes")
        pairs = [(n, t) for n, targets in enumerate(targets_by_item) for t in targets]
        relations = pa.table(  # noqa: F841 the engine reads this variable by name
            {
                "from": [ids[n] for n, _ in pairs],
                "to": [ids[t] for _, t in pairs],
                "weight": [((n * 31 + t * 17) % 97) / 97 for n, t in pairs],
            }
        )
        connection.execute("COPY SIMILAR_TO FROM relations")
        rng = np.random.default_rng(3)
        start_sets = iter([np.sort(rng.choice(ITEMS, 50, replace=False)) for _ in range(30)])
        query = (
            "MATCH (a:Node)-[e:SIMILAR_TO]->(b:Node)-[f:SIMILAR_TO]->(c:Node) WHERE offset(id(a)) IN $starts "
            "RETURN c.dense, sum(e.weight * f.weight) AS s ORDER BY s DESC LIMIT 10"
        )
        prepared = connection.prepare(query)

        def run_query() -> None:
            starts = next(start_sets).tolist()
            connection.execute(prepared, {"starts": starts}).get_all()

        print_line(json.dumps(median_cpu_ms(run_query, 30)))
