"""Which store answers a pattern, and that EXPLAIN and PROFILE name the calls that are made."""

import threading
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.texts.word_query import WordQuery
from engine.database.projections.vectors.table import Table
from engine.database.query.operators import scan
from engine.database.query.queries import QueryPlan, QueryResult, compile_cached, execute, plan_query, run
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Command, Embedding, EraseItem, Link, Relate, Remember, ReviseItem
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from memql.explain.plan_tree import walk_nodes
from memql.explain.store_calls import StoreCall
from tests.harness.other_engine import ENGINE
from tests.harness.store_calls import graph_statements, with_limits
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.commands import ADMIN

ANN, BOB = Principal("usr_ann"), Principal("usr_bob")
ONE_STEP = "MATCH (a:Memory)-[:SIMILAR_TO]->(b) WHERE a.category = 'tea' RETURN a.text, b.text"


def write(tenant: Tenant, command: Command, principal: Principal = ANN) -> str:
    receipt = tenant.write_sync(command, principal)
    assert isinstance(receipt, Receipt), receipt
    return receipt.ids[0] if receipt.ids else ""


def open_tenant(directory: Path, **limits: Any) -> Tenant:
    """Open a tenant with a chain of four memories of Ann. Its graph is written only when a test waits for it."""
    all_limits = Limits(**{"small_tenant_items": 0, "graph_delay_ms": 3_600_000} | limits)
    tenant = Tenant.open("t", directory, Environment(SystemClock(), all_limits))
    assert isinstance(tenant, Tenant)
    links: tuple[Link, ...] = ()
    for number in range(4):
        id_ = write(tenant, Remember(text=f"tea {number}", category="tea", external_key=f"{number}", links=links))
        links = (Link(kind="SIMILAR_TO", target=id_),)
    assert tenant.wait_for_stores(MAX_SECONDS)
    return tenant


@pytest.fixture(scope="module")
def unchanged_tenant(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Tenant]:
    with closing(open_tenant(tmp_path_factory.mktemp("calls"))) as tenant:
        yield tenant


@pytest.fixture
def tenant(tmp_path: Path) -> Iterator[Tenant]:
    with closing(open_tenant(tmp_path)) as tenant:
        yield tenant


def run_query(tenant: Tenant, text: str, principal: Principal = ADMIN, **limits: object) -> QueryResult:
    statistics = tenant.statistics.statistics(principal, tenant.clock.now())
    compiled = unwrap(compile_cached(text, tenant.catalog, statistics))
    with tenant.read_view(principal) as view:
        parameters = {"id": view.page(limit=4)[-1].id, "category": "tea"}  # type: ignore[index]
        return unwrap(execute(with_limits(view, **limits), compiled, parameters, clock=tenant.clock))


def list_calls(result: QueryResult) -> list[StoreCall]:
    assert result.plan is not None
    return [call for _, node in walk_nodes(result.plan) for call in node.store_calls]


def first_call(tenant: Tenant, text: str = ONE_STEP, principal: Principal = ADMIN, **limits: object) -> StoreCall:
    """Return the call of the topmost step that reads, after checking the rows against those of the cache."""
    result = run_query(tenant, f"PROFILE {text}", principal, **limits)
    assert result.rows == run_query(tenant, text, principal, pattern_store="cache").rows
    return list_calls(result)[0]


@pytest.fixture
def counted_calls(monkeypatch: pytest.MonkeyPatch) -> Counter[str]:
    """Count the reads of each store that gets no Cypher."""
    counts: Counter[str] = Counter()

    def count(store: str, function: Callable[..., object]) -> Callable[..., object]:
        def counted(*arguments: object, **options: object) -> object:
            counts[store] += 1
            return function(*arguments, **options)

        return counted

    for store, owner, name in (
        ("adjacency", Adjacency, "expand"), ("adjacency", Adjacency, "find_typed_lists"),
        ("adjacency", Adjacency, "current_rows"), ("texts", WordQuery, "search"),
        ("columns", scan, "_cross_join"), ("index", scan, "_scan_by_id"),
    ):  # fmt: skip
        monkeypatch.setattr(owner, name, count(store, getattr(owner, name)))
    return counts


@pytest.mark.parametrize(
    ("text", "limits", "stores"),
    [
        (ONE_STEP, {}, {"graph"}),
        pytest.param(
            "MATCH (a:Memory {category: $category})-[:SIMILAR_TO]->{1,2}(b) RETURN count(*)",
            {},
            {"graph"},
            marks=pytest.mark.skipif(ENGINE == "ladybug", reason="Ladybug gets only patterns of one relation"),
        ),
        ("MATCH (a)-->(b) RETURN a.text UNION MATCH (a)<-[:ABOUT]-(b) RETURN a.text", {}, {"graph"}),
        ("MATCH (a)-[:SIMILAR_TO]->(b) MATCH (b)-[:SIMILAR_TO]->+(c) RETURN c.text", {}, {"graph", "adjacency"}),
        (ONE_STEP, {"pattern_store": "cache"}, {"columns", "adjacency"}),
        (f"AS OF datetime() {ONE_STEP}", {"pattern_store": "graph"}, {"columns", "adjacency"}),
        ("MATCH (a:Memory)-[:SIMILAR_TO]->+(b) RETURN count(*)", {}, {"columns", "adjacency"}),
        ("MATCH (a {id: $id})-->(b) RETURN b.text", {"pattern_store": "graph"}, {"index", "adjacency"}),
        ("MATCH (m:Memory {category: 'tea'}) RETURN m.text", {}, {"columns"}),
        ("SEARCH m:Memory MATCHES 'tea' MATCH (m)-->(b) RETURN b.text", {}, {"columns", "texts", "adjacency"}),
    ],
)
def test_plans_name_the_stores_that_are_called(
    unchanged_tenant: Tenant, counted_calls: Counter[str], text: str, limits: dict[str, object], stores: set[str]
) -> None:
    """EXPLAIN calls none, PROFILE makes the calls that EXPLAIN has named, and Cypher is shown as it is sent."""
    with graph_statements() as statements:
        planned_calls = list_calls(run_query(unchanged_tenant, f"EXPLAIN {text}", **limits))
        assert (statements, counted_calls) == ([], {})
        calls = list_calls(run_query(unchanged_tenant, f"PROFILE {text}", **limits))
    assert calls == planned_calls
    assert [call.query for call in calls if call.store == "graph"] == statements
    assert {call.store for call in calls} == {*counted_calls, *(["graph"] if statements else [])} == stores
    assert {call.store for call in calls if call.reason} == stores - {"columns", "index"}


@pytest.mark.parametrize(
    ("limits", "methods"),
    [({}, []), ({"vector_index_rows": 300}, ["search"]), ({"vector_memory": 0}, [])],
)
@pytest.mark.slow
def test_plans_name_lance_only_if_it_is_called(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, limits: dict[str, int], methods: list[str]
) -> None:
    """All vectors are compared, unless many qualify."""
    vectors = np.random.default_rng(1).normal(size=(700, 8)).astype(np.float32)
    with closing(open_tenant(tmp_path, **limits)) as tenant:
        memories = [Remember(text="tea", embedding=Embedding(model="m", vector=row.tobytes())) for row in vectors]
        tenant.write_batch([(memory, None) for memory in memories], ANN)
        assert tenant.wait_for_stores(MAX_SECONDS)
    called: set[str] = set()
    search = Table.search
    monkeypatch.setattr(Table, "search", lambda *values: called.add("search") or search(*values))
    text = f"SEARCH m:Memory SIMILAR TO {vectors[0].tolist()}, MATCHES 'Teas and cups' RETURN m.id"
    with closing(Tenant.open("t", tmp_path, Environment(SystemClock(), tenant.limits))) as tenant:
        assert tenant.wait_for_stores(MAX_SECONDS)
        planned_calls = list_calls(run_query(tenant, f"EXPLAIN {text}"))
        assert called == set()
        assert list_calls(run_query(tenant, f"PROFILE {text}")) == planned_calls
    assert [call.query.partition("(")[0] for call in planned_calls if call.store == "vectors"] == methods == [*called]
    assert [call.query for call in planned_calls if call.store == "texts"] == ["words:tea^0.00"]


def test_scan_by_value_names_the_graph_store_only_if_it_calls_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It does while the property has no column in memory."""
    monkeypatch.setattr(scan, "MIN_GRAPH_SCAN_ITEMS", 0)
    monkeypatch.setattr(scan, "GRAPH_QUERY_READS", 0)
    text = "MATCH (m:Memory {text: 'tea 2'}) RETURN m.external_key"
    with closing(open_tenant(tmp_path)) as tenant, graph_statements() as statements:
        planned_calls = list_calls(run_query(tenant, f"EXPLAIN {text}"))
        result = run_query(tenant, f"PROFILE {text}")
        assert (result.rows, list_calls(result)) == ([("2",)], planned_calls)
        assert [(call.store, call.query) for call in planned_calls] == [("columns", ""), ("graph", *statements)]
        monkeypatch.setattr(scan, "GRAPH_QUERY_READS", 2_000)
        assert [first_call(tenant, text)] == list_calls(run_query(tenant, f"EXPLAIN {text}")) == [StoreCall("columns")]
        assert len(statements) == 1


def test_plan_without_parameters_has_the_statement_of_the_run(unchanged_tenant: Tenant) -> None:
    text = "MATCH (a:Memory {category: $category})-[:SIMILAR_TO]->(b) RETURN b.text"
    plan = plan_query(unchanged_tenant, text, ADMIN)
    assert isinstance(plan, QueryPlan)
    *_, (_, leaf) = walk_nodes(plan.tree)
    assert leaf.store_calls == (first_call(unchanged_tenant, text),)
    assert "n0.`category:string` = $p1" in plan.text


def test_result_over_the_limit_falls_back(unchanged_tenant: Tenant) -> None:
    """PROFILE lists the call that failed, then the cache with the reason and its steps."""
    result = run_query(unchanged_tenant, f"PROFILE {ONE_STEP}", query_rows_held=2)
    assert len(result.rows) == 3
    graph, cache, *steps = list_calls(result)
    assert (graph.store, cache.store, [step.store for step in steps]) == (
        "graph",
        "adjacency",
        ["adjacency", "columns"],
    )
    assert cache.reason == "fallback: the graph store found more matches than a query may hold"


def test_store_answers_until_something_changes_that_the_pattern_reads(tenant: Tenant) -> None:
    other_id = write(tenant, Remember(text="coffee"))
    write(tenant, Relate(kind="ABOUT", source=other_id, target=other_id))
    assert tenant.stores.graph.written_position < tenant.position
    assert first_call(tenant).store == "graph"
    assert "lacks the latest changes" in first_call(tenant, "MATCH (a)-[:ABOUT]->(b) RETURN a.text").reason
    write(tenant, ReviseItem(id=other_id, set={"category": "tea"}))
    assert "lacks the latest changes" in first_call(tenant).reason
    assert first_call(tenant, "MATCH (a)-[:SIMILAR_TO]->(b) RETURN a.text").store == "graph"
    assert tenant.wait_for_stores(MAX_SECONDS)
    assert first_call(tenant).store == "graph"


def test_no_read_waits_for_the_store_or_fails_because_of_it(tenant: Tenant) -> None:
    graph = tenant.stores.graph
    with graph._file.exclusive():
        assert first_call(tenant).reason == "the graph store is being written"
    graph.release_memory()
    with graph._lock:
        reader = threading.Thread(target=lambda: results.append(run_query(tenant, f"PROFILE {ONE_STEP}")))
        results: list[QueryResult] = []
        reader.start()
        reader.join(MAX_SECONDS)
    assert (len(results[0].rows), list_calls(results[0])[1].reason) == (
        3,
        "fallback: the graph is closed or being written",
    )
    assert first_call(tenant).store == "graph"
    graph._is_invalid = True
    assert first_call(tenant).reason == "the graph store has failed"
    graph._is_invalid = False


@pytest.mark.slow
def test_caller_does_not_pay_for_what_others_have(tenant: Tenant) -> None:
    """The store gets no values of a caller who can't see everything, and isn't asked if most of it is hidden. Hidden
    matches count towards no limit."""
    assert "category" in first_call(tenant, principal=ANN).query
    hub = write(tenant, Remember(text="tea of Bob", category="tea"), BOB)
    assert tenant.wait_for_stores(MAX_SECONDS)
    call = first_call(tenant, principal=ANN)
    assert (call.store, "category" in call.query) == ("graph", False)
    links = tuple(Link(kind="SIMILAR_TO", target=hub) for _ in range(1_000))
    for _ in range(5):
        write(tenant, Remember(text="more of Bob", category="tea", links=links), BOB)
    assert tenant.wait_for_stores(MAX_SECONDS)
    assert first_call(tenant, principal=ANN).reason.startswith("the cache is expected to save")
    for max_steps in (100, 5_100):
        assert first_call(tenant, principal=ANN, pattern_store="graph", query_steps=max_steps).store == "graph"


def test_small_tenant_gets_its_file_a_moment_after_a_pattern(tmp_path: Path) -> None:
    """Not by an erasure, and not if it is closed before."""

    def has_file(tenant: Tenant) -> bool:
        return (tenant.directory / "graph.kuzu").exists()

    with closing(open_tenant(tmp_path / "closed", small_tenant_items=500)) as tenant:
        write(tenant, EraseItem(id=write(tenant, Remember(text="secret"))))
        assert tenant.wait_until_purged()
        assert len(unwrap(run(tenant, ONE_STEP, {}, ADMIN)).rows) == 3
    assert not has_file(tenant)
    with closing(open_tenant(tmp_path / "open", small_tenant_items=500, graph_delay_ms=10)) as tenant:
        assert first_call(tenant).reason == "the graph store has no file yet"
        assert not has_file(tenant)
        run(tenant, ONE_STEP, {}, ADMIN)
        wait_until(lambda: first_call(tenant).store == "graph")


@pytest.mark.slow
def test_erasure_purges_the_file_without_a_rebuild(tenant: Tenant, monkeypatch: pytest.MonkeyPatch) -> None:
    id_ = write(tenant, Remember(text="the code of the safe is 7Q4X"))
    assert tenant.wait_for_stores(MAX_SECONDS)
    tenant.stores.graph.seal()
    assert b"safe is 7Q4X" in (tenant.directory / "graph.kuzu").read_bytes()
    clears: list[bool] = []
    monkeypatch.setattr(tenant.stores.graph, "clear", lambda: clears.append(True))
    write(tenant, EraseItem(id=id_))
    assert tenant.wait_until_purged()
    assert not any(b"safe is 7Q4X" in path.read_bytes() for path in tenant.directory.glob("graph.*"))
    assert (clears, first_call(tenant).store) == ([], "graph")
