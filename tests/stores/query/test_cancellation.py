"""Cancelled reads stop at their next check, and release their resources."""

import asyncio
import threading
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from engine.database.projections.graph.database import GraphError
from engine.database.query.execution import QueryExecution
from engine.database.query.queries import QueryResult, execute, run
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Remember
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.cancellation import Cancellation, current_cancellation, run_in_thread
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql import compile as compile_text
from memql.errors import Refusal
from tests.harness.waiting import MAX_SECONDS

ME = Principal("usr_me")
SLOW_QUERY = "MATCH (a), (b), (c), (d), (e), (f), (g) RETURN count(*) AS n"
"""The Cartesian product of seven times the same forty items: it would run for hours."""


@pytest.fixture
def tenant(tmp_path: Path) -> Iterator[Tenant]:
    limits = Limits(read_ms=3_600_000, query_steps=2**60)
    new_tenant = Tenant.open("t", tmp_path / "t", Environment(SystemClock(), limits))
    assert isinstance(new_tenant, Tenant)
    for n in range(40):
        assert isinstance(new_tenant.write_sync(Remember(text=f"tea {n}"), ME), Receipt)
    yield new_tenant
    new_tenant.close()


@pytest.fixture
def query_started(monkeypatch: pytest.MonkeyPatch) -> threading.Event:
    """Set when a query has processed some rows."""
    event, original, calls = threading.Event(), QueryExecution.count, [0]

    def count_rows(execution: QueryExecution, rows: int) -> None:
        calls[0] += 1
        if calls[0] == 50:
            event.set()
        original(execution, rows)

    monkeypatch.setattr(QueryExecution, "count", count_rows)
    return event


async def test_cancelled_query_stops_and_releases_its_connection(
    tenant: Tenant, query_started: threading.Event
) -> None:
    """Cancelling the task that awaits the query waits until the thread has finished."""
    compiled = compile_text(SLOW_QUERY, tenant.catalog)
    assert not isinstance(compiled, Refusal)
    results: list[object] = []

    def run_query(view: ReadView) -> None:
        results.append(execute(view, compiled, {}))

    task = asyncio.ensure_future(tenant.read(run_query, ME))
    await asyncio.to_thread(query_started.wait)
    idle_connections = len(tenant.journal._idle_connections)
    assert not results
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    (refusal,) = results
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "STOPPED"
    assert len(tenant.journal._idle_connections) == idle_connections + 1
    result = run(tenant, "MATCH (m:Memory) RETURN count(*) AS n", {}, ME)
    assert isinstance(result, QueryResult)
    assert result.rows == [(40,)]


async def test_cancelling_a_request_stops_its_query(tenant: Tenant, query_started: threading.Event) -> None:
    """Also if the query runs in another thread."""
    with Cancellation().activate() as cancellation:
        task = asyncio.ensure_future(asyncio.to_thread(partial(run, tenant, SLOW_QUERY, {}, ME)))
    await asyncio.to_thread(query_started.wait)
    cancellation.cancel()
    refusal = await task
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "STOPPED"
    assert not current_cancellation().is_cancelled


async def test_cancellation_interrupts_the_graph_engine(tenant: Tenant, monkeypatch: pytest.MonkeyPatch) -> None:
    """A statement that would run for hours stops, and its connection is closed."""
    assert tenant.wait_for_stores(MAX_SECONDS)
    statement_started, original = threading.Event(), Cancellation.on_cancel

    def report_start(cancellation: Cancellation, callback: Any) -> Any:
        statement_started.set()
        return original(cancellation, callback)

    monkeypatch.setattr(Cancellation, "on_cancel", report_start)
    statement = "MATCH (a:Node), (b:Node), (c:Node), (d:Node), (e:Node), (f:Node) RETURN sum(a.dense * f.dense)"
    run_statement = partial(tenant.stores.graph.run, statement, {}, deadline_ms=3_600_000, limit=1)
    failures: list[GraphError] = []

    def record_failure() -> None:
        try:
            run_statement()
        except GraphError as error:
            failures.append(error)

    task = asyncio.ensure_future(run_in_thread(record_failure))
    await asyncio.to_thread(statement_started.wait)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    assert [failure.code for failure in failures] == ["GRAPH_STOPPED"]
    assert not tenant.stores.graph._file._read_connections


async def test_write_is_not_cancelled(tenant: Tenant) -> None:
    """It is finished even if its client has disconnected."""
    with Cancellation().activate() as cancellation:
        cancellation.cancel()
        assert isinstance(await tenant.write(Remember(text="last words"), ME), Receipt)
