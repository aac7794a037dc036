"""Queries on real stores: parameters, limits, plans, positions and visibility."""

import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from engine.database.query.plan_cache import PlanCache
from engine.database.query.queries import QueryResult, collect_items, execute, json_rows, matching_items, run
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import SetCatalog
from engine.model.commands import (
    AddItem,
    AddTask,
    Command,
    DeriveInsight,
    EraseItem,
    EventInput,
    Link,
    NameEntity,
    RecordEvents,
    Remember,
    RetireItem,
    ReviseItem,
    SetGoal,
)
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.binder.binder import bind_item_condition
from memql.catalog.catalog import Catalog
from memql.compiler import CompiledQuery, compile_query
from memql.errors import Refusal
from memql.explain.plan_tree import walk_nodes
from memql.syntax.parser import parse_expression
from memql.types.values import iso
from tests.harness.stored_kinds import DeclareKind, store_kind
from tests.harness.waiting import MAX_SECONDS

ME, OTHER, ADMIN = Principal("usr_me"), Principal("usr_other"), Principal("usr_root", admin=True)


class TenantHarness:
    """An open tenant with short methods to write commands and run queries."""

    def __init__(self, directory: Path, **limits: int) -> None:
        bounds = Limits(text_commit_ms=0, graph_gather_ms=0, **limits)
        tenant = Tenant.open("t", directory, Environment(SystemClock(), bounds))
        assert isinstance(tenant, Tenant)
        self.tenant = tenant

    def write(self, command: Command, principal: Principal = ME) -> str:
        receipt = self.tenant.write_sync(command, principal)
        assert isinstance(receipt, Receipt), receipt
        return receipt.ids[0] if receipt.ids else ""

    def rows(self, query: str, principal: Principal = ME, **params: Any) -> list[tuple[Any, ...]]:
        return self.run_query(query, principal, **params).rows

    def run_query(self, query: str, principal: Principal = ME, **params: Any) -> QueryResult:
        result = run(self.tenant, query, params, principal, options=ReadOptions(at_least=self.tenant.position))
        assert isinstance(result, QueryResult), result
        return result

    def expect_refusal(self, query: str, principal: Principal = ME, **params: Any) -> list[str]:
        """Run a query that must be refused, and return the codes of its problems."""
        result = run(self.tenant, query, params, principal)
        assert isinstance(result, Refusal), result
        return [problem.code for problem in result.problems]


@pytest.fixture
def harness(tmp_path: Path) -> Iterator[TenantHarness]:
    new_harness = TenantHarness(tmp_path / "t")
    yield new_harness
    new_harness.tenant.close()


@pytest.fixture
def open_harness(tmp_path: Path) -> Iterator[Callable[..., TenantHarness]]:
    """Opens tenants with the given limits."""
    harnesses: list[TenantHarness] = []

    def create(**limits: int) -> TenantHarness:
        harnesses.append(TenantHarness(tmp_path / "t", **limits))
        return harnesses[-1]

    yield create
    for harness in harnesses:
        harness.tenant.close()


def test_parameters_are_converted_to_the_declared_type(harness: TenantHarness) -> None:
    """Values are given as in JSON, and optional parameters can be omitted."""
    harness.write(Remember(text="tea", importance=0.5))
    assert harness.rows("RETURN $a::int + 1 AS x, $b::float AS y, $c::str? AS z", a=1, b=1) == [(2, 1.0, None)]
    assert harness.rows("MATCH (m:Memory) WHERE m.recorded_at > $t RETURN m.text", t="2020-01-01") == [("tea",)]
    assert harness.rows("MATCH (m:Memory) WHERE m.text IN $words::str[] RETURN m.text", words=["tea"]) == [("tea",)]
    assert harness.rows("RETURN $any AS x", any=[1, "a", None, {"b": 2.5}]) == [([1, "a", None, {"b": 2.5}],)]
    assert harness.rows("RETURN $x IS NULL AS x", x=None) == [(True,)]
    assert harness.expect_refusal("RETURN $x AS x") == ["Q205"]
    assert harness.expect_refusal("MATCH (m:Memory) WHERE m.recorded_at > $t OR m.id IN $ids RETURN m") == ["Q205"] * 2
    assert harness.expect_refusal("UNWIND $x AS x RETURN x", x="abc") == ["Q213"]
    ids = [harness.rows("MATCH (m:Memory) RETURN m.id")[0][0], "mem_none", 7]
    assert harness.rows("MATCH (m:Memory) WHERE m.id IN $ids RETURN m.text", ids=ids) == [("tea",)]
    assert harness.rows("MATCH (m:Memory {id: $ids}) RETURN m.text", ids=ids) == []
    assert harness.expect_refusal("RETURN $x::int AS x", x="1") == ["Q213"]
    assert harness.expect_refusal("RETURN $x::int AS x, $y::datetime AS y", x=None, y="soon") == ["Q205", "Q213"]
    assert harness.expect_refusal("MATCH (m:Memory) RETURN m LIMIT $n", n=-1) == ["Q213"]
    assert harness.expect_refusal("MATCH (m:Memory) RETURN m LIMIT $n", n=1.5) == ["Q213"]
    assert harness.expect_refusal("RETURN $x AS x", x=2**70) == ["Q213"]


def test_rows_contain_items_relations_and_paths(harness: TenantHarness) -> None:
    """As they are stored, and converted to JSON."""
    ada = harness.write(NameEntity(name="Ada", aliases=("A",)))
    tea = harness.write(Remember(text="tea", importance=0.5, links=(Link(kind="MENTIONS", target=ada, weight=0.5),)))
    result = harness.run_query("MATCH p = (m:Memory)-[r]->(e) RETURN m, r, p, [e, {x: m}] AS b, m.importance / 0 AS i")
    (row,) = result.rows
    assert [column.type for column in result.columns] == ["node", "relation", "path", "list", "float"]
    assert (row[0].id, row[1].kind, [each.id for each in row[2].nodes]) == (tea, "MENTIONS", [tea, ada])
    assert [each.id for each in collect_items(result.rows)] == [tea, ada]

    def to_json(view: ReadView) -> Any:
        return json_rows(view, result.rows)

    json_result: Any = harness.tenant.read_sync(to_json, ME)
    ((memory, relation, path, pair, infinity),) = json_result
    assert memory == {"id": tea, "kind": "Memory", "text": "tea", "importance": 0.5}
    assert (relation["source"], relation["target"], relation["weight"]) == (tea, ada, 0.5)
    assert [node["id"] for node in path["nodes"]] == [tea, ada]
    assert pair == [{"id": ada, "kind": "Entity", "name": "Ada", "aliases": ["A"]}, {"x": memory}]
    assert infinity is None


def test_visibility_applies_to_rows_counts_and_hits(harness: TenantHarness) -> None:
    """In matches, counts, paths, subqueries, searches and functions."""
    shared_entity = harness.write(NameEntity(name="Ada", domain="organization"))
    links = (Link(kind="MENTIONS", target=shared_entity),)
    harness.write(Remember(text="tea for all", domain="organization", links=links))
    harness.write(Remember(text="my own tea", links=links))
    harness.write(Remember(text="tea of another", links=links), OTHER)
    queries = (
        "MATCH (m:Memory) RETURN count(*) AS n",
        "MATCH (m:Memory)-[r:MENTIONS]->(e) RETURN count(r) AS n",
        "MATCH (e:Entity) RETURN COUNT { (e)<-[:MENTIONS]-() } AS n",
        "MATCH (e:Entity) OPTIONAL MATCH (e)<-[:MENTIONS]-(m) RETURN count(m) AS n",
        "MATCH (a)-[:MENTIONS]->(e)<-[:MENTIONS]-(b) RETURN count(DISTINCT a) AS n",
        "SEARCH m:Memory MATCHES 'tea' LIMIT 100 RETURN count(*) AS n",
        "MATCH (e:Entity)-[*1..2]-(x) RETURN count(DISTINCT x) AS n",
    )
    for query in queries:
        assert [harness.rows(query, principal)[0][0] for principal in (ME, OTHER, ADMIN)] == [2, 2, 3], query
    hidden_id = harness.rows("MATCH (m:Memory {text: 'tea of another'}) RETURN m.id", OTHER)[0][0]
    assert harness.rows("MATCH (m {id: $id}) RETURN m", ME, id=hidden_id) == []
    assert harness.rows("MATCH (m) WHERE m.id IN [$id] RETURN m", ME, id=hidden_id) == []


def test_as_of_returns_past_versions(harness: TenantHarness) -> None:
    """Later items, revisions and retirements don't change them. Only erasure does."""
    first = harness.write(Remember(text="tea", category="a"))
    harness.write(Remember(text="coffee", category="a"))
    past_time = iso(harness.tenant.clock.now())
    query = "MATCH (m:Memory {category: 'a'}) RETURN m.text AS text ORDER BY text"
    past_rows = harness.rows(query)
    harness.write(ReviseItem(id=first, set={"text": "cocoa", "category": "b"}))
    harness.write(Remember(text="milk", category="a"))
    harness.write(RetireItem(id=harness.rows("MATCH (m:Memory {text: 'coffee'}) RETURN m.id")[0][0]))
    assert harness.rows(f"AS OF $t {query}", t=past_time) == past_rows == [("coffee",), ("tea",)]
    assert harness.rows(query) == [("milk",)]
    assert harness.rows(f"AS OF datetime'1999-01-01T00:00:00Z' {query}") == []
    harness.write(EraseItem(id=first), ADMIN)
    assert harness.rows(f"AS OF $t {query}", t=past_time) == [("coffee",)]


def test_rows_do_not_depend_on_the_state_of_the_graph_store(tmp_path: Path) -> None:
    """It may be behind, ahead or invalid: the rows are the same as with a plan that doesn't use it."""
    from engine.database.query.operators import scan

    harness = TenantHarness(tmp_path / "t")
    min_items, scan.MIN_GRAPH_SCAN_ITEMS = scan.MIN_GRAPH_SCAN_ITEMS, 0
    try:
        ids = [harness.write(AddTask(title=f"t{n}", priority=n % 3, status=("done", "open")[n % 2])) for n in range(12)]
        assert harness.tenant.wait_for_stores(MAX_SECONDS)
        query = "MATCH (t:Task {status: 'open', priority: 1}) RETURN t.title AS title ORDER BY title"
        unoptimized = compile_query(query, harness.tenant.catalog, ())
        assert isinstance(unoptimized, CompiledQuery)
        past_rows, position = harness.rows(query), harness.tenant.position

        def run_unoptimized(view: ReadView) -> Any:
            return execute(view, unoptimized, {})

        assert past_rows == [("t1",), ("t7",)]
        harness.write(ReviseItem(id=ids[1], set={"priority": 2}))
        harness.write(AddTask(title="new", priority=1))
        assert harness.rows(query) == [("new",), ("t7",)]
        assert harness.tenant.wait_for_stores(MAX_SECONDS)
        assert harness.rows(query) == [("new",), ("t7",)]
        expected = harness.tenant.read_sync(run_unoptimized, ME, ReadOptions(as_of=position))
        compiled = compile_query(query, harness.tenant.catalog)
        assert isinstance(compiled, CompiledQuery)
        result = harness.tenant.read_sync(lambda view: execute(view, compiled, {}), ME, ReadOptions(as_of=position))
        assert isinstance(expected, QueryResult)
        assert isinstance(result, QueryResult)
        assert expected.rows == result.rows == past_rows
        harness.tenant.stores.graph._is_invalid = True
        assert harness.rows(query) == [("new",), ("t7",)]
        harness.tenant.stores.graph._is_invalid = False
    finally:
        scan.MIN_GRAPH_SCAN_ITEMS = min_items
        harness.tenant.close()


@pytest.mark.parametrize(
    ("limit", "query"),
    [
        ({"query_rows": 5}, "UNWIND range(1, 6) AS x RETURN x"),
        ({"query_steps": 50}, "UNWIND range(1, 10) AS x UNWIND range(1, 10) AS y RETURN count(*) AS n"),
        ({"query_rows_held": 5}, "UNWIND range(1, 10) AS x RETURN x ORDER BY x DESC"),
        ({"query_characters_held": 90}, "UNWIND range(1, 10) AS x RETURN collect('ten letter' + x) AS xs"),
        ({"query_characters_held": 90}, "UNWIND range(1, 10) AS x WITH 'ten letter' + x AS t RETURN t ORDER BY t"),
        ({"query_rows_held": 5}, "UNWIND range(1, 10) AS x RETURN DISTINCT x"),
        ({"query_rows_held": 5}, "UNWIND range(1, 10) AS x RETURN collect(x) AS xs"),
        ({"search_rows": 5}, "SEARCH m:Memory MATCHES 'tea' LIMIT 6 RETURN m"),
    ],
)
def test_exceeded_limit_is_refused(
    open_harness: Callable[..., TenantHarness], limit: dict[str, int], query: str
) -> None:
    """The refusal names the limit and the setting to change."""
    harness = open_harness(**limit)
    result = run(harness.tenant, query, {}, ME)
    assert isinstance(result, Refusal)
    (problem,) = result.problems
    (name,) = limit
    assert (problem.code, name in problem.message, f"limits.{name}" in problem.hint) == ("Q404", True, True)


def test_slow_query_is_aborted(open_harness: Callable[..., TenantHarness]) -> None:
    """The time is checked between batches, whatever operator runs."""
    harness = open_harness(read_ms=50)
    for n in range(20):
        harness.write(Remember(text=f"tea {n}"))
    result = run(harness.tenant, "MATCH (a), (b), (c), (d) RETURN max(a.text + b.text + c.text + d.text) AS n", {}, ME)
    assert isinstance(result, Refusal)
    assert result.problems[0].code == "TOO_SLOW"


def test_expansion_has_its_own_limit(open_harness: Callable[..., TenantHarness]) -> None:
    """A node with too many relations is detected before rows are created for its neighbours."""
    harness = open_harness(expand_relations=5)
    ada = harness.write(NameEntity(name="Ada"))
    for n in range(10):
        harness.write(Remember(text=f"tea {n}", links=(Link(kind="MENTIONS", target=ada),)))
    assert harness.expect_refusal("MATCH (e:Entity)<--(m) RETURN m.id AS id") == ["LIMIT_EXCEEDED"]


def test_explain_returns_the_plan_and_profile_measures_it(harness: TenantHarness) -> None:
    """EXPLAIN doesn't run the query. PROFILE adds the rows and milliseconds of each operator."""
    harness.write(Remember(text="tea"))
    harness.write(Remember(text="coffee"))
    plan = harness.run_query("EXPLAIN MATCH (m:Memory) WHERE 1 / 0 = 1 RETURN m")
    last = plan.plan_text.splitlines()[-1].split()
    assert (plan.rows, last[:2]) == ([], ["Scan", "(m:Memory)"])
    assert " ".join(last[2:]) == "about 2 rows [columns] starts at about 2 items"
    profile = harness.run_query("PROFILE MATCH (m:Memory) WHERE m.text CONTAINS 'tea' RETURN m.text")
    assert profile.rows == [("tea",)]
    assert profile.plan
    assert plan.plan
    nodes = [node for _, node in walk_nodes(profile.plan)]
    assert [(each.operator, each.rows) for each in nodes] == [("Project", 1), ("Filter", 1), ("Scan", 2)]
    assert all(each.ms is not None and 0 <= each.ms <= (each.total_ms or 0) for each in nodes)
    assert {(each.rows, each.ms) for _, each in walk_nodes(plan.plan)} == {(None, None)}
    assert " 2 rows" in profile.plan_text
    assert harness.run_query("EXPLAIN AST MATCH  (m:Memory) RETURN m").plan_text == "MATCH (m:Memory)\nRETURN m"
    assert "m :: node(Memory)" in harness.run_query("EXPLAIN BOUND MATCH (m:Memory) RETURN m").plan_text


def test_search_without_an_embedder_returns_a_notice(harness: TenantHarness) -> None:
    """The semantic score is 0, and the words still match."""
    harness.write(Remember(text="tea"))
    result = harness.run_query("SEARCH m:Memory SIMILAR TO 'tea', MATCHES 'tea' RETURN m.text, score(m).meaning")
    assert result.rows == [("tea", 0.0)]
    assert result.notices


def test_search_operands_are_validated(harness: TenantHarness) -> None:
    """A text, a node or a vector is valid, any other value is refused."""
    harness.write(Remember(text="tea"))
    assert harness.expect_refusal("SEARCH m:Memory SIMILAR TO $v RETURN m", v=["a"]) == ["Q213"]
    assert harness.expect_refusal("SEARCH m:Memory MATCHES $v RETURN m", v=1) == ["Q213"]
    assert harness.expect_refusal("SEARCH m:Memory MATCHES 'tea' WEIGHT -1 RETURN m") == ["Q201"]
    assert harness.expect_refusal("SEARCH m:Memory MATCHES 'tea' WEIGHT $v RETURN m", v=-1) == ["Q213"]
    assert harness.expect_refusal("SEARCH m:Memory MATCHES 'tea' LIMIT $n RETURN m", n="x") == ["Q213"]


def test_declared_kind_can_be_queried(harness: TenantHarness) -> None:
    """Before the declaration its name is unknown."""
    assert harness.expect_refusal("REMEMBER (p:Paper) RETURN p")[0] == "Q101"
    paper = DeclareKind(name="Paper", text="title", properties={"title": "string", "year": "integer"})
    store_kind(harness.tenant, paper)
    harness.write(AddItem(kind="Paper", properties={"title": "On tea", "year": 1906}))
    assert harness.rows("MATCH (p:Paper {year: 1906}) RETURN p.title") == [("On tea",)]
    assert harness.rows("SEARCH p:Paper MATCHES 'tea' RETURN p.year") == [(1906,)]
    assert harness.expect_refusal("MATCH (p:Paper) RETURN p.yaer") == ["Q102"]


def test_open_catalog_warns_about_unknown_names(harness: TenantHarness) -> None:
    """As in Cypher, an unknown label has no items and an unknown property is null."""
    harness.write(Remember(text="tea"))
    harness.write(SetCatalog(open=True), ADMIN)
    result = harness.run_query("MATCH (m:Memory) OPTIONAL MATCH (m)-[:KNOWS]->(x:Person) RETURN m.colour AS colour, x")
    assert result.rows == [(None, None)]
    assert sorted(notice[:4] for notice in result.notices) == ["Q901", "Q902", "Q903"]


def test_item_condition_returns_a_mask(harness: TenantHarness) -> None:
    """The mask over dense ids filters a search. It contains only visible items of the requested kinds."""
    harness.write(Remember(text="tea", importance=0.9))
    harness.write(Remember(text="coffee", importance=0.1))
    harness.write(DeriveInsight(text="drinks"))
    harness.write(Remember(text="not mine", importance=0.9), OTHER)
    syntax = parse_expression("m.importance > $minimum OR m.text = 'drinks'")
    assert not isinstance(syntax, Refusal)
    condition = bind_item_condition(syntax, "m", ["Memory", "Insight"], Catalog())
    assert not isinstance(condition, Refusal)

    def matching_texts(view: ReadView) -> list[object]:
        mask = matching_items(view, ["Memory", "Insight"], condition, {"minimum": 0.5})
        assert not isinstance(mask, Refusal)
        return [item.properties["text"] for item in view.items(np.flatnonzero(mask))]

    assert harness.tenant.read_sync(matching_texts, ME) == ["tea", "drinks"]
    invalid_condition = bind_item_condition(syntax, "m", ["Goal"], Catalog())
    assert isinstance(invalid_condition, Refusal)


def test_query_waits_for_the_required_position(harness: TenantHarness) -> None:
    """`at_least` is the position of a receipt. A search also waits for its stores."""
    for n in range(5):
        harness.write(Remember(text=f"tea {n}"))
        assert harness.rows("SEARCH m:Memory MATCHES 'tea' LIMIT 50 RETURN count(*) AS n") == [(n + 1,)]
        assert harness.run_query("MATCH (m:Memory) RETURN count(*) AS n").position == harness.tenant.position


def test_plans_are_cached_for_their_catalog() -> None:
    """The same text returns the same plan until the catalog changes. The oldest plan is evicted."""
    cache, catalog = PlanCache(max_plans=2), Catalog()
    first = cache.get_or_compile("RETURN 1 AS x", catalog)
    assert cache.get_or_compile("RETURN 1 AS x", catalog) is first
    assert cache.get_or_compile("RETURN 1 AS x", catalog.with_label("New")) is not first
    assert isinstance(cache.get_or_compile("RETURN", catalog), Refusal)
    cache.get_or_compile("RETURN 2 AS x", catalog)
    assert cache.get_or_compile("RETURN 1 AS x", catalog) is not first


@pytest.mark.slow
def test_concurrent_reads_are_consistent(harness: TenantHarness) -> None:
    """Each read sees a single position: no memory without its entity."""
    inconsistent_rows: list[Any] = []
    writes_finished = threading.Event()

    def read() -> None:
        while not writes_finished.is_set():
            rows = harness.rows("MATCH (m:Memory) RETURN count(*) AS n, COUNT { (m)-[:MENTIONS]->(:Entity) } AS linked")
            inconsistent_rows.extend(row for row in rows if row[1] != 1)

    threads = [threading.Thread(target=read) for _ in range(3)]
    for thread in threads:
        thread.start()
    for n in range(60):
        entity = harness.write(NameEntity(name=f"e{n}"))
        harness.write(Remember(text=f"tea {n}", links=(Link(kind="MENTIONS", target=entity),)))
    writes_finished.set()
    for thread in threads:
        thread.join()
    assert inconsistent_rows == []


def test_streams_events_and_goals_are_items(harness: TenantHarness) -> None:
    """Each kind can be matched by its name, and has the properties that all items have."""
    harness.write(RecordEvents(stream="s", events=(EventInput(content="hello", role="user"),)))
    harness.write(SetGoal(title="drink", priority=1))
    query = "MATCH (x) RETURN x.kind AS kind, x.owner AS owner, x.domain AS domain, x.version AS version ORDER BY kind"
    assert [row[0] for row in harness.rows(query)] == ["Event", "Goal", "Stream"]
    assert {row[1:] for row in harness.rows(query)} == {("usr_me", "user", 1)}


def test_many_items_are_sorted_by_id_without_reading_them(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Also revised items, those that were added since the last sort, and null."""
    harness = TenantHarness(tmp_path / "t")
    try:
        ids = [harness.write((Remember(text="tea"), AddTask(title="tea"))[n % 2]) for n in range(80)]
        assert harness.rows("MATCH (n) RETURN n.id ORDER BY n.id") == [(id_,) for id_ in sorted(ids)]
        harness.write(ReviseItem(id=ids[1], set={"priority": 2}))
        ids.append(harness.write(Remember(text="coffee")))
        read_counts: list[int] = []
        read_items = ReadView.items
        monkeypatch.setattr(ReadView, "items", lambda view, ids: read_counts.append(len(ids)) or read_items(view, ids))
        for key in ("n.id", "n"):
            rows = harness.rows(f"MATCH (n) RETURN n.id ORDER BY {key} DESC LIMIT 3")
            assert rows == [(id_,) for id_ in sorted(ids, reverse=True)[:3]]
        rows = harness.rows("MATCH (n) OPTIONAL MATCH (t:Task) WHERE t = n RETURN t.id ORDER BY t.id SKIP 39 LIMIT 2")
        assert rows == [(max(ids),), (None,)]
        assert read_counts[:2] == [3, 3]
    finally:
        harness.tenant.close()
