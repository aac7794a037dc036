"""Benchmark a weighted path and PageRank against networkx, on a generated graph as large as the world's air routes.

    python -m bench.algorithms [--nodes 3300] [--relations 67000]

It needs networkx and SciPy, which the dependency group `peers` has. Times are CPU times of the thread. MemQL's are for
the whole query, without a server; networkx has its graph already, with one edge for each pair of nodes where that is
faster and gives the same result.
"""

import argparse
import gc
import math
import random
import statistics
import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

import networkx as nx

from bench.harness.measure import ME, print_line
from engine.database.query.queries import run
from engine.environment import Environment
from engine.limits import Limits
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant

LINK = "UNWIND $rows AS r MATCH (a:Airport {n: r[0]}), (b:Airport {n: r[1]}) CREATE (a)-[:ROUTE {km: r[2]}]->(b)"
PATH = """MATCH (a:Airport {n: $a}), (b:Airport {n: $b})
    CALL path.shortest(a, b, ['Airport'], ['ROUTE'], {weight: 'km'}) YIELD path, cost RETURN path, cost"""
RANKS = "CALL centrality.pageRank(['Airport'], ['ROUTE']) YIELD node, score RETURN node.n, score"


def generate_routes(chance: random.Random, node_count: int, count: int) -> list[list[float]]:
    """Return routes in both directions, most of them at hubs, and about half of them beside another one."""
    places = [(chance.uniform(0, 20_000), chance.uniform(0, 10_000)) for _ in range(node_count)]
    sizes = [1 / (10 + node) for node in range(node_count)]
    ends = chance.choices(range(node_count), sizes, k=count * 2 // 3)
    pairs = list(zip(ends[::2], ends[1::2], strict=False))
    pairs += chance.choices(pairs, k=count // 2 - len(pairs))
    return [[*each, math.dist(places[a], places[b])] for a, b in pairs for each in ((a, b), (b, a))]


def measure(calls: Sequence[Callable[[], object]]) -> tuple[float, float]:
    """Return the milliseconds of the first call, and the median of the others."""
    times = []
    for call in calls:
        start = time.thread_time()
        call()
        times.append(1000 * (time.thread_time() - start))
    return times[0], statistics.median(times[1:])


def compare(name: str, ours: Sequence[Callable[[], object]], theirs: Sequence[Callable[[], object]]) -> None:
    (first, later), (_, other) = measure(ours), measure(theirs)
    print_line(f"{name:<40} {later:6.1f} ms (first {first:4.0f}), networkx {other:6.1f} ms: ratio {later / other:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--nodes", type=int, default=3_300)
    parser.add_argument("--relations", type=int, default=67_000)
    options, chance = parser.parse_args(), random.Random(1)
    routes = generate_routes(chance, options.nodes, options.relations)
    graph = nx.DiGraph()
    graph.add_nodes_from(range(options.nodes))
    for a, b, km in routes:
        graph.add_edge(a, b, km=km, count=graph.get_edge_data(a, b, {"count": 0})["count"] + 1)
    pairs = [chance.sample(sorted(max(nx.strongly_connected_components(graph), key=len)), 2) for _ in range(30)]
    gc.set_threshold(200_000, 50, 100)  # as in the server
    with TemporaryDirectory() as folder:
        tenant = unwrap(Tenant.open("bench", Path(folder), Environment(SystemClock(), Limits())))

        def query(text: str, **params: object) -> list[tuple]:
            return unwrap(run(tenant, text, params, ME)).rows

        for start in range(0, options.nodes, 2_000):
            query("UNWIND $rows AS n CREATE (:Airport {n: n})", rows=list(graph)[start : start + 2_000])
        for start in range(0, len(routes), 2_000):
            query(LINK, rows=routes[start : start + 2_000])
        paths = [partial(query, PATH, a=a, b=b) for a, b in pairs]
        for find in (nx.dijkstra_path, nx.bidirectional_dijkstra):
            compare(f"path, against {find.__name__}", paths, [partial(find, graph, *pair, "km") for pair in pairs])
        compare("PageRank", [partial(query, RANKS)] * 9, [partial(nx.pagerank, graph, weight="count")] * 9)
        for a, b in pairs:
            assert math.isclose(query(PATH, a=a, b=b)[0][1], nx.dijkstra_path_length(graph, a, b, "km"))
        tenant.close()


if __name__ == "__main__":
    main()
