"""Find the number of vectors from which LanceDB's index is faster than comparing all of them in memory.

    python -m bench.vector_index [--sizes 25000 50000 100000] [--vectors FILE.npy [--queries FILE.npy]]

Without a file of embeddings, the vectors are random clusters, on which an index has a higher recall than on real ones.
The queries are further rows of the same kind, unless they have a file of their own.
"""

import argparse
import statistics
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from bench.harness.measure import median_cpu_ms, print_line, temporary_directory
from engine.database.projections.vectors.projection import VectorIndex
from engine.database.search.ranking import MAX_CANDIDATES
from engine.limits import Limits
from engine.model.events import ItemRecorded, Vector
from engine.model.record_format import Record
from engine.runtime.refusals import unwrap

QUERIES = 60


def create_records(rows: NDArray[np.float32]) -> Iterator[Record]:
    for n, row in enumerate(rows, 1):
        vector = Vector("bench", row.tobytes())
        item = ItemRecorded(f"mem_{n}", n, n, 1, 0, "Memory", "usr_bench", "user", n, vector=vector)
        yield Record(n, n, "usr_bench", "Remember", (item,))


def search_all(path: Path, queries: NDArray[np.float32], index_rows: int) -> tuple[list[set[int]], float]:
    """Return the hits of each query, and the median of their CPU times."""
    store = VectorIndex(path, tenant="bench", limits=Limits(vector_index_rows=index_rows, vector_memory=1 << 40))
    store.load()
    searches = [partial(store.search, "bench", query, mask=None, limit=MAX_CANDIDATES) for query in queries]
    hits = [set(unwrap(search())[0].tolist()) for search in searches]
    milliseconds = statistics.median(median_cpu_ms(search, 1) for search in searches)
    store.close()
    return hits, milliseconds


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("--sizes", type=int, nargs="*", default=[25_000, 50_000, 100_000])
    parser.add_argument("--vectors", type=Path, help="an array of embeddings, one in each row")
    parser.add_argument("--queries", type=Path, help="an array of the embeddings of questions")
    options = parser.parse_args()
    rng, count = np.random.default_rng(5), max(options.sizes) + QUERIES
    if options.vectors:
        rows = rng.permutation(np.load(options.vectors)).astype(np.float32)
    else:
        rows = rng.standard_normal((500, 384), np.float32)[rng.integers(0, 500, count)]
        rows += rng.standard_normal((count, 384), np.float32)
    queries = np.load(options.queries).astype(np.float32) if options.queries else rows[:QUERIES]
    for size in options.sizes:
        with temporary_directory() as path:
            store = VectorIndex(path, tenant="bench", limits=Limits(vector_index_rows=1))
            store.load()
            store.apply(list(create_records(rows[QUERIES : QUERIES + size])))
            store.close()
            (expected, exact_ms), (hits, index_ms) = (search_all(path, queries, n) for n in (count, 1))
        recall = statistics.mean(len(a & b) / len(a) for a, b in zip(expected, hits, strict=True))
        print_line(
            f"{min(size, len(rows) - QUERIES):,} vectors: index {index_ms:.1f} ms, all {exact_ms:.1f} ms = "
            f"{index_ms / exact_ms:.2f}x; recall at {MAX_CANDIDATES} {recall:.3f}"
        )


if __name__ == "__main__":
    main()
