"""Benchmark search against the sum of its parts, and the time until a recorded event is searchable, with the same data.

    python bench/search.py [--memories 6000 100000] [--questions 200]

The parts: embed the question, find the best 200 texts with plain Tantivy and the best 200 vectors with one numpy
product, average 500 candidates with their neighbours and score them with another product, read ten rows and their
sources from SQLite. Texts are random words with a natural distribution and vectors are random clusters: this measures
times, not the quality of results. It uses the embedder of the settings if that is installed, otherwise full-text search
only.
"""

import os

# Threads of OpenBLAS wait by spinning, which would count as work.
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

import argparse
import gc
import sqlite3
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path

# Python searches the script's own directory first, and `memql` there is a benchmark.
sys.path.insert(0, str(Path(__file__).parent.parent))

import numpy as np
from numpy.typing import NDArray
from tantivy import Occur, Query

from bench.harness.measure import CLOCK, ME, print_line, random_text, report_ratio, temporary_directory
from engine.database.projections.texts.documents import SCHEMA
from engine.database.projections.texts.terms import tokenize_query
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.search.search import SearchSession, question_signals
from engine.embedding.contract import Embedder
from engine.embedding.recent_results import RecentResults
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Command, Embedding, EventInput, Link, RecordEvents, Remember
from engine.model.record_format import Receipt
from engine.model.references import ItemReference
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from server.config.embedder_choice import create_embedder
from server.config.settings import LoadedSettings, load_settings

WIDTH = 384
STREAM_SIZE = 50
"""Memories of one conversation."""
RESULT_COUNT = 10
KINDS = ("Memory", "Insight", "Goal", "Task")


def load_embedder() -> Embedder | None:
    loaded = load_settings({}, os.environ, Path.cwd())
    assert isinstance(loaded, LoadedSettings)
    return create_embedder(loaded.settings, CLOCK)


def open_tenant(path: Path, embedder: Embedder | None) -> Tenant:
    tenant = Tenant.open("bench", path, Environment(CLOCK, Limits(wait_ms=600_000), embedder=embedder))
    assert isinstance(tenant, Tenant), tenant
    return tenant


def create_tenant(path: Path, count: int, embedder: Embedder | None) -> tuple[Tenant, list[str], NDArray[np.float32]]:
    """Create a tenant with this number of memories. Each is derived from an event and follows the previous one. Return
    the tenant, the texts and the vectors."""
    tenant = open_tenant(path, None)
    rng = np.random.default_rng(7)
    centres = rng.normal(size=(500, WIDTH))
    vectors = (centres[rng.integers(0, 500, count)] + rng.normal(size=(count, WIDTH))).astype(np.float32)
    vectors /= np.linalg.norm(vectors, axis=1, keepdims=True)
    contents = [random_text(rng) for _ in range(count)]
    for start in range(0, count, STREAM_SIZE):
        events = tuple(EventInput(content=each, author="Ada") for each in contents[start : start + STREAM_SIZE])
        event_receipt = tenant.write_sync(RecordEvents(stream=f"s{start}", events=events), ME)
        assert isinstance(event_receipt, Receipt)
        memories: list[tuple[Command, str | None]] = []
        for number, event in enumerate(event_receipt.ids, start):
            links = [Link(kind="DERIVED_FROM", target=event)]
            if memories:
                previous = ItemReference(key=event_receipt.ids[number - start - 1], kind="Memory")
                links.append(Link(kind="FOLLOWS", target=previous))
            embedding = Embedding(model=embedder.model, vector=vectors[number].tobytes()) if embedder else None
            memory = Remember(
                text=contents[number], author="Ada", external_key=event, links=tuple(links), embedding=embedding
            )
            memories.append((memory, None))
        assert all(isinstance(receipt, Receipt) for receipt in tenant.write_batch(memories, ME))
    assert tenant.wait_for_stores(600)
    tenant.close()
    return open_tenant(path, embedder), contents, vectors


Durations = NDArray[np.float64]
"""Milliseconds of process CPU time and of wall time."""


def measure_ms(function: Callable[[], object]) -> tuple[float, float]:
    """Return the CPU time and the wall time of one call, in milliseconds."""
    cpu_start, wall_start = time.process_time(), time.perf_counter()
    function()
    return 1e3 * (time.process_time() - cpu_start), 1e3 * (time.perf_counter() - wall_start)


def minimum_ms(functions: Mapping[str, Callable[[str], object]], question_text: str) -> dict[str, Durations]:
    """Return the shortest of three measurements of each function. The functions run alternately, so that none finds its
    own data in the processor's cache."""
    samples = [
        {name: measure_ms(partial(function, question_text)) for name, function in functions.items()} for _ in range(3)
    ]
    return {name: np.min([each[name] for each in samples], axis=0) for name in functions}


def benchmark_search(count: int, question_count: int, embedder: Embedder | None) -> float:
    """Print what a search among `count` memories costs. Return the 95th percentile of its wall time in milliseconds."""
    print_line(f"search among {count:,} memories ({embedder.model if embedder else 'no embedder'})")
    with temporary_directory() as path:
        tenant, contents, vectors = create_tenant(path, count, embedder)
        rng = np.random.default_rng(11)
        questions = [" ".join(rng.choice(contents[n].split(), 6)) for n in rng.integers(0, count, question_count)]

        def search_items(view: ReadView, question_text: str) -> object:
            result = SearchSession(view).search(question_signals(question_text), view.scope.visible_of_kinds(*KINDS))
            items = view.items(result.dense_ids[:RESULT_COUNT])
            return view.sources([item.root for item in items])

        def run_search(question_text: str) -> None:
            RecentResults(tenant.columns).clear()  # Each question is repeated, and is to be embedded each time.
            result = tenant.read_sync(
                lambda view: search_items(view, question_text), ME, ReadOptions(stores=("vectors", "texts"))
            )
            assert not isinstance(result, Refusal), result

        db = sqlite3.connect(tenant.directory / "journal.db")
        parts = create_search_parts(tenant, embedder, vectors, db)
        for question_text in questions[:20]:
            run_search(question_text)
            [part(question_text) for part in parts.values()]
        samples = [minimum_ms({"search": run_search, **parts}, question_text) for question_text in questions]
        durations = {name: np.array([each[name] for each in samples]) for name in samples[0]}
        search_durations = durations.pop("search")
        part_sums = np.sum(list(durations.values()), axis=0)
        print_line(
            "  parts: "
            + ", ".join(f"{name} {np.median(each[:, 0]):.2f}" for name, each in durations.items())
            + " ms of CPU"
        )
        cpu, wall = search_durations.T
        for name, each in (("CPU", cpu), ("wall", wall)):
            print_line(f"  {name}: p50 {np.percentile(each, 50):.2f}, p95 {np.percentile(each, 95):.2f} ms")
        for column, unit in enumerate(("CPU", "wall")):
            search_ms, parts_ms = float(np.median(search_durations[:, column])), float(np.median(part_sums[:, column]))
            report_ratio(f"{unit} time, compared with the sum of the parts", search_ms, parts_ms, 1.2, "ms")
        db.close()
        tenant.close()
        return float(np.percentile(wall, 95))


def create_search_parts(
    tenant: Tenant, embedder: Embedder | None, vectors: NDArray[np.float32], db: sqlite3.Connection
) -> dict[str, Callable[[str], object]]:
    """Return the parts of a search as functions, each in its simplest form."""
    searcher = tenant.stores.texts._snapshot.searcher
    query_vector = vectors[0]

    def embed_question(question_text: str) -> object:
        return embedder.embed([question_text]) if embedder else None

    def search_texts(question_text: str) -> object:
        terms = (Query.term_query(SCHEMA, "words", word, "freq") for word in tokenize_query(question_text))
        query = Query.boolean_query([(Occur.Should, term) for term in terms])
        hits = searcher.search(query, 200, count=False).hits
        return searcher.fast_field_values("dense", [address for _, address in hits])

    def search_vectors(question_text: str) -> object:
        scores = vectors @ query_vector
        best = np.argpartition(scores, -200)[-200:]
        return best[np.argsort(-scores[best])]

    def read_rows(question_text: str) -> object:
        dense_ids = range(100, 100 + 2 * RESULT_COUNT)
        return [db.execute("SELECT * FROM items WHERE dense = ?", (dense,)).fetchone() for dense in dense_ids]

    def score_with_neighbours(question_text: str) -> object:
        rows = vectors[candidates] + (vectors[candidates - 1] + vectors[candidates + 1]) / 2
        return (rows @ query_vector) / np.linalg.norm(rows, axis=1)

    candidates = np.random.default_rng(5).integers(1, len(vectors) - 1, 500)
    parts: dict[str, Callable[[str], object]] = {"texts": search_texts, "rows": read_rows}
    return parts | (
        {"embed": embed_question, "vectors": search_vectors, "neighbours": score_with_neighbours} if embedder else {}
    )


def benchmark_ingestion(embedder: Embedder | None, contents: Sequence[str]) -> None:
    """Measure the time from the first event that is sent until the last one is searchable as a memory."""
    with temporary_directory() as path:
        tenant = Tenant.open(
            "bench", path, Environment(CLOCK, Limits(wait_ms=600_000), embedder=embedder, consolidate=True)
        )
        assert isinstance(tenant, Tenant), tenant
        wall_start, cpu_start = time.perf_counter(), time.process_time()
        for start in range(0, len(contents), STREAM_SIZE):
            events = tuple(EventInput(content=each, author="Ada") for each in contents[start : start + STREAM_SIZE])
            receipt = tenant.write_sync(RecordEvents(stream=f"s{start}", events=events), ME)
            assert isinstance(receipt, Receipt)
        commit_seconds = time.perf_counter() - wall_start
        memory_count = tenant.read_sync(
            lambda view: view.count("Memory"), ME,
            ReadOptions(stores=("vectors", "texts"), at_least=receipt.position, wait_for_memories=True),
        )  # fmt: skip
        total_seconds = time.perf_counter() - wall_start
        print_line(
            f"  {embedder.model if embedder else 'full-text search only'}: "
            f"{len(contents):,} events, {memory_count:,} memories; "
            f"committed at {len(contents) / commit_seconds:,.0f} events/s, "
            f"searchable at {len(contents) / total_seconds:,.0f} events/s "
            f"({1e3 * (time.process_time() - cpu_start) / len(contents):.2f} ms of CPU each)"
        )
        tenant.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--memories", type=int, nargs="*", default=[6_000, 100_000])
    parser.add_argument("--questions", type=int, default=200)
    options = parser.parse_args()
    gc.set_threshold(200_000, 50, 100)  # as in the server
    embedder = load_embedder()
    p95 = {count: benchmark_search(count, options.questions, embedder) for count in options.memories}
    if len(p95) > 1:
        smallest, largest = min(p95), max(p95)
        ratio = p95[largest] / p95[smallest]
        print_line(f"p95 among {largest:,} memories: {ratio:.1f}x that among {smallest:,}")
    print_line("from recording to search")
    rng = np.random.default_rng(3)
    contents = [random_text(rng) for _ in range(3_000)]
    benchmark_ingestion(None, contents)
    if embedder:
        benchmark_ingestion(embedder, contents)


if __name__ == "__main__":
    sys.exit(main())
