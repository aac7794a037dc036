"""Benchmark the recall and the CPU time of semantic searches with a filter.

The CPU time is compared with the same search without a filter. A half, 5 % and 0.5 % of the memories pass the filters:
by a property, by a pattern, or because they are far from the query.

    python -m bench.filtered_search [--size 20000] [--disk]

`measure_filtered_searches` accepts any tenant of `bench.harness.sample_databases`.
"""

import os

# Threads of OpenBLAS wait by spinning, which would count as work.
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

import argparse
import statistics
import time
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from bench.harness.measure import CLOCK, ME, print_line, report_ratio, temporary_directory
from bench.harness.sample_databases import WIDTH, GraphContent, create_tenant, generate_content
from engine.database.query.queries import QueryResult, run
from engine.environment import Environment
from engine.limits import Limits
from engine.tenant.tenant import Tenant

SHARES = (0.5, 0.05, 0.005)
LIMIT = 50
MIN_RECALL = 0.95
QUERY = "SEARCH m:Memory SIMILAR TO $vector WHERE {} LIMIT 50 RETURN m.id"

Vectors = NDArray[np.float32]
Mask = NDArray[np.bool_]


def measure_filtered_searches(tenant: Tenant, ids: Sequence[str], content: GraphContent, query_count: int = 40) -> None:
    """Report the recall at 50 of each filter, compared with an exact search in numpy, and its CPU time, compared with
    no filter."""
    rng = np.random.default_rng(13)
    query_vectors = content.vectors[rng.integers(0, len(ids), query_count)] + 0.02 * rng.normal(
        size=(query_count, WIDTH)
    )
    query_vectors = (query_vectors / np.linalg.norm(query_vectors, axis=1, keepdims=True)).astype(np.float32)
    row_by_id = {id_: n for n, id_ in enumerate(ids)}
    all_rows = np.ones(len(ids), np.bool_)
    _, unfiltered_ms = _measure_filter(tenant, "true", {}, query_vectors, all_rows, content.vectors, row_by_id)
    print_line(f"  no filter: {unfiltered_ms:.2f} ms")
    for name, condition, params, mask in _generate_filters(content, ids, query_vectors[0]):
        recall, cost_ms = _measure_filter(tenant, condition, params, query_vectors, mask, content.vectors, row_by_id)
        status = "ok" if recall >= MIN_RECALL else "UNDER"
        recall_text = f"recall at {LIMIT} {recall:.3f} (at least {MIN_RECALL}) {status}"
        print_line(f"  {name}, {mask.mean():.1%} pass: {cost_ms:.2f} ms, {recall_text}")
        if name.startswith("a property"):
            report_ratio(f"{name}, compared with no filter", cost_ms, unfiltered_ms, 1.5, "ms")


def _generate_filters(
    content: GraphContent, ids: Sequence[str], query: Vectors
) -> Iterator[tuple[str, str, dict[str, Any], Mask]]:
    """Yield the name of each filter, its condition, its parameters, and a mask of the memories that pass."""
    for share in SHARES:
        max_importance = float(np.quantile(content.importance, share))
        yield (
            f"a property below {max_importance:.3f}",
            "m.importance <= $max",
            {"max": max_importance},
            content.importance <= max_importance,
        )
    # Memories far from the query: the nearest ones never pass.
    scores = content.vectors @ query
    for share in SHARES[1:]:
        is_far = scores <= np.quantile(scores, share)
        far_ids = [ids[n] for n in np.flatnonzero(is_far)][:1_000]
        mask = np.isin(np.arange(len(ids)), np.flatnonzero(is_far)[:1_000])
        yield "far from the query", "m.id IN $ids", {"ids": far_ids}, mask
    link_counts = np.bincount([other for each in content.targets for other in each], minlength=len(ids))
    target = int(np.argmax(link_counts[: len(ids) // 4]))
    has_link = np.array([target in each for each in content.targets], np.bool_)
    yield "a pattern", "EXISTS { (m)-[:SIMILAR_TO]->(:Memory {id: $id}) }", {"id": ids[target]}, has_link


def _measure_filter(
    tenant: Tenant, condition: str, params: dict[str, Any], query_vectors: Vectors, mask: Mask, vectors: Vectors,
    row_by_id: dict[str, int],
) -> tuple[float, float]:  # fmt: skip
    """Return the mean recall of the queries, and the median of their CPU time in milliseconds."""
    recalls, costs = [], []
    for query in query_vectors:
        parameters = {**params, "vector": query.tolist()}
        start_time = time.process_time()
        result = run(tenant, QUERY.format(condition), parameters, ME)
        costs.append(1e3 * (time.process_time() - start_time))
        assert isinstance(result, QueryResult), result
        scores = np.where(mask, vectors @ query, -2)
        expected = set(np.argsort(-scores)[: min(LIMIT, int(mask.sum()))].tolist())
        recalls.append(len(expected & {row_by_id[id_] for (id_,) in result.rows}) / max(1, len(expected)))
    return statistics.mean(recalls), statistics.median(costs)


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--size", type=int, default=20_000)
    parser.add_argument("--disk", action="store_true", help="read the vectors from disk instead of memory")
    options = parser.parse_args()
    content = generate_content(options.size)
    with temporary_directory() as path:
        ids = create_tenant(path / "ours", content)
        limits = Limits(wait_ms=600_000, read_ms=600_000, vector_memory=0 if options.disk else 1 << 30)
        tenant = Tenant.open("bench", path / "ours", Environment(CLOCK, limits))
        assert isinstance(tenant, Tenant), tenant
        assert tenant.wait_for_stores(600)
        print_line(
            f"filtered searches among {options.size:,} memories, vectors {'on disk' if options.disk else 'in memory'}"
        )
        measure_filtered_searches(tenant, ids, content)
        tenant.close()


if __name__ == "__main__":
    main()
