"""A tenant for laws: write generated commands to it, and read all that it shows."""

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import numpy as np
from hypothesis import HealthCheck, settings

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.recovery import open_journal
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.checkpoint import FILE_NAME, open_columns
from engine.database.projections.columns.version_columns import Columns
from engine.database.projections.vectors.nearest import normalize
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.example_counts import count_examples
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.other_engine import ENGINE
from tests.harness.store_searches import search_text, search_vector
from tests.harness.stored_kinds import write_any
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.commands import WORDS, CommandGenerator, Step

LIMITS = Limits(text_commit_ms=0, graph_gather_ms=0, seal_records=7, small_tenant_items=0)
laws = settings(
    max_examples=count_examples(12),
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large],
    print_blob=True,
)


@contextmanager
def open_tenant(directory: Path | None = None, *, consolidate: bool = False) -> Iterator[Tenant]:
    with tempfile.TemporaryDirectory() as folder:
        embedder = HashEmbedder() if consolidate else None
        environment = Environment(SystemClock(), LIMITS, ENGINE, embedder, consolidate)
        tenant = Tenant.open("t", directory or Path(folder), environment)
        assert isinstance(tenant, Tenant), tenant
        try:
            yield tenant
        finally:
            tenant.close()


def write_step(tenant: Tenant, world: CommandGenerator, step: Step, key: str | None = None) -> Receipt | Refusal:
    command, principal = world.create_command(step)
    result = write_any(tenant, command, principal, key)
    if isinstance(result, Receipt):
        world.add_ids(command, result.ids)
    return result


def read_stores(tenant: Tenant) -> dict[str, Any]:
    """Return the content of the stores, the in-memory columns and the catalog."""
    assert tenant.wait_for_stores(MAX_SECONDS), tenant.statuses()
    columns = {
        name: tenant.columns.column(name).tolist()
        for name in ("root", "born", "died", "owner", "valid_to", "author", "stream")
    }
    relation_columns = {
        name: tenant.adjacency.column(name).tolist() for name in ("source", "target", "born", "died", "weight")
    }
    return {
        "graph": tenant.stores.graph.dump(),
        "vectors": tenant.stores.vectors.dump(),
        "texts": tenant.stores.texts.dump(),
        "columns": columns,
        "relations": relation_columns,
        "state": tenant.columns.state,
        "erased": tenant.columns.erased_dense_ids,
        "catalog": tenant.catalog,
    }


def read_everything(view: ReadView) -> dict[str, Any]:
    """Return everything that a principal sees: items with their history and relations, and the results of searches."""
    items = view.page(limit=1_000)
    assert isinstance(items, list)
    roots = [item.root for item in items]
    steps = view.expand(roots, "any")
    query = normalize(_query_vector())
    assert query is not None
    vector_hits = search_vector(view, "toy", query[0], limit=5)
    assert isinstance(vector_hits, list)
    text_hits = {word: search_text(view, word, limit=1_000) for word in WORDS[:3]}
    return {
        "items": items,
        "steps": list(zip(steps.rows.tolist(), steps.origins.tolist(), steps.ends.tolist(), strict=True)),
        "relations": view.relations(steps.rows),
        "history": [view.history(item.id) for item in items],
        "sources": view.sources(roots),
        "vector_hits": [(hit.item.dense, round(hit.score, 5)) for hit in vector_hits],
        # AS OF finds the same texts as before, but ranks them by the current statistics of the index.
        "text_hits": {
            word: sorted(hit.item.dense for hit in hits) for word, hits in text_hits.items() if isinstance(hits, list)
        },
    }


def _query_vector() -> Any:
    return np.array([[1.0, 2.0, 1.0, 0.5]])


def dump_columns(columns, adjacency):
    arrays = [{name: array.tolist() for name, array in each.snapshot().items()} for each in (columns, adjacency)]
    rows = [adjacency.rows_at(np.array([root])).tolist() for root in range(columns.count)]
    return arrays, rows, columns.state, columns.names, columns.erased_dense_ids, columns.position


def check_opening(directory):
    """Assert that the columns open as the index has them. Return whether the checkpoint was used."""
    journal, index = open_journal(directory, SystemClock())
    try:
        opened, columns = open_columns(directory, journal, index), Columns(ItemIndex(journal.db), journal.position)
        assert dump_columns(*opened[:2]) == dump_columns(columns, Adjacency(index, columns, journal.position))
        assert (directory / FILE_NAME).exists() == bool(opened.checkpoint_size)
        return bool(opened.checkpoint_size)
    finally:
        journal.close()
