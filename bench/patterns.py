"""Benchmark patterns in the graph store and in its cache, beside the estimates by which one of them is chosen.

    python -m bench.patterns [--size 20000]

The data is that of `bench/memql.py`. Times are medians of process CPU time for the whole query; the estimates are for
the pattern alone.
"""

import argparse
import gc
from dataclasses import replace
from functools import partial

from bench.harness.measure import ME, print_line
from bench.harness.sample_databases import open_databases
from bench.memql import median_cpu_ms
from engine.database.query.execution import QueryExecution
from engine.database.query.graph.store_choice import choose_store, estimate_times, write_statement
from engine.database.query.lazy_values import LazyGraph
from engine.database.query.queries import compile_cached, execute
from engine.database.read.read_view import ReadView
from engine.runtime.refusals import unwrap
from memql.compiler import CompiledQuery
from memql.planner.operators import GraphMatch
from memql.planner.traversal import walk_operators

_FROM_VALUE = "MATCH (m:Memory {category: 'category 1'})"
PATTERNS = {
    "one step from a value": "MATCH (m:Memory {category: 'category 1'})-[r:SIMILAR_TO]->(x:Memory) "
    "RETURN x.category AS c, sum(r.weight) AS n ORDER BY n DESC, c LIMIT 10",
    "two steps from a value": "MATCH (m:Memory {category: 'category 1'})-[:SIMILAR_TO]->(y:Memory)-[:SIMILAR_TO]->"
    "(x:Memory) RETURN x.category AS c, count(*) AS n ORDER BY n DESC, c LIMIT 10",
    "every relation": "MATCH (m:Memory)-[r:SIMILAR_TO]->(x:Memory) RETURN avg(r.weight) AS mean",
    "relations by weight": "MATCH (:Memory)-[r:SIMILAR_TO]->(:Memory) WHERE r.weight > 0.98 RETURN count(*) AS n",
    "the most linked": "MATCH (m:Memory)<-[:SIMILAR_TO]-(:Memory) WITH m, count(*) AS n "
    "RETURN n ORDER BY n DESC LIMIT 10",
    "triangles at a value": "MATCH (a:Memory {category: 'category 1'})-[:SIMILAR_TO]->(b:Memory)-[:SIMILAR_TO]->"
    "(c:Memory), (a)-[:SIMILAR_TO]->(c) RETURN count(*) AS n",
    "no such relation": "MATCH (m:Memory)-[:ABOUT]->(e) RETURN count(*)",
    "any kind from a value": f"{_FROM_VALUE}-->(x) RETURN count(*)",
    "both ways from a value": f"{_FROM_VALUE}-[:SIMILAR_TO]-(x) RETURN count(*)",
    "a chain from a value": f"{_FROM_VALUE}-[:SIMILAR_TO]->{{1,2}}(x) RETURN count(*)",
    "heavy relations": "MATCH (m:Memory)-[r:SIMILAR_TO]->(x:Memory) WHERE r.weight > 0.98 AND x.importance > 0.9 "
    "RETURN m.importance",
    "the first ten": "MATCH (m:Memory)-[:SIMILAR_TO]->(x:Memory) RETURN x.id LIMIT 10",
}


def measure_pattern(view: ReadView, name: str, compiled: CompiledQuery) -> None:
    views = {
        store: replace(view, limits=view.limits.model_copy(update={"pattern_store": store}))
        for store in ("cache", "graph")
    }
    cached_rows, graph_rows = (unwrap(execute(each, compiled, {})).rows for each in views.values())
    assert cached_rows == graph_rows, name
    times = median_cpu_ms({store: partial(execute, each, compiled, {}) for store, each in views.items()}, 5)
    execution = QueryExecution(view, LazyGraph(view, 0), {}, statistics=compiled.statistics)
    operator = next(part for part in walk_operators(compiled.plan) if isinstance(part, GraphMatch))
    cache_ms, graph_ms = estimate_times(execution, operator, write_statement(execution, operator))
    print_line(
        f"  {name:<24} cache {times['cache']:7.1f} ms (estimate {cache_ms:7.1f}), "
        f"graph {times['graph']:7.1f} ms (estimate {graph_ms:7.1f}): {choose_store(execution, operator).call.store}"
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--size", type=int, default=20_000)
    size = parser.parse_args().size
    gc.set_threshold(200_000, 50, 100)  # as in the server
    databases = open_databases(size)
    tenant = databases.tenant
    tenant.stores.graph.open()
    statistics = tenant.statistics.statistics(ME, tenant.clock.now())
    print_line(f"patterns over {size:,} memories, and the store that is chosen")
    with tenant.read_view(ME) as view:
        for name, text in PATTERNS.items():
            measure_pattern(view, name, unwrap(compile_cached(text, tenant.catalog, statistics)))
    databases.close()


if __name__ == "__main__":
    main()
