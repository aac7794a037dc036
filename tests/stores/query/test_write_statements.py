"""Statements that write, on real stores: verbs, atomicity, permissions, idempotency keys, restarts and previews."""

import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from engine.database.journal import provenance
from engine.database.journal.recovery import verify_journal
from engine.database.query.queries import QueryResult, run
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import DeclareLabel, SetCatalog
from engine.model.commands import EraseItem, EventInput, NameEntity, RecordEvents, Remember
from engine.model.principal import Principal
from engine.model.record_format import Receipt, Record
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.errors import Reason, Refusal
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.stored_kinds import DeclareKind, store_kind
from tests.harness.waiting import MAX_SECONDS

ME, OTHER, ADMIN = Principal("usr_me"), Principal("usr_other"), Principal("usr_root", admin=True)
LIMITS = Limits(text_commit_ms=0, graph_gather_ms=0)


def open_tenant(folder: Path, limits: Limits = LIMITS) -> Tenant:
    tenant = Tenant.open("t", folder, Environment(SystemClock(), limits, embedder=HashEmbedder()))
    assert isinstance(tenant, Tenant), tenant
    return tenant


@pytest.fixture
def tenant(tmp_path: Path) -> Iterator[Tenant]:
    new_tenant = open_tenant(tmp_path)
    yield new_tenant
    new_tenant.close()


def execute(
    tenant: Tenant, statement: str, principal: Principal = ME, key: str | None = None, **params: Any
) -> QueryResult:
    """Execute a statement that must succeed, after all earlier writes are visible."""
    result = run(tenant, statement, params, principal, key=key, options=ReadOptions(at_least=tenant.position))
    assert isinstance(result, QueryResult), result
    return result


def query_rows(tenant: Tenant, query: str, principal: Principal = ME, **params: Any) -> list[tuple[Any, ...]]:
    return execute(tenant, query, principal, **params).rows


def expect_refusal(tenant: Tenant, statement: str, principal: Principal = ME, **params: Any) -> Refusal:
    """Execute a statement that must be refused without writing anything."""
    previous_state = tenant.position, tenant.columns.count, tenant.adjacency.count
    result = run(tenant, statement, params, principal)
    assert isinstance(result, Refusal), result
    assert (tenant.position, tenant.columns.count, tenant.adjacency.count) == previous_state
    return result


def record_event(tenant: Tenant) -> str:
    result = tenant.write_sync(RecordEvents(stream="talk", events=(EventInput(content="I take tea"),)), ME)
    assert isinstance(result, Receipt)
    return result.ids[0]


# Verbs


REMEMBER_STATEMENT = """
    REMEMBER (m:Memory {text: $text, confidence: 0.8})-[:ABOUT {weight: 0.9}]->(e:Entity {name: 'Ada'})
    FROM $event_id BECAUSE 'stated by the user' VALID $since
    RETURN m.id
"""


def test_remember_writes_one_record(tenant: Tenant) -> None:
    """The record has the memory, its source, valid time and reason. An entity that exists is not created again."""
    event = record_event(tenant)
    position = tenant.position
    parameters: dict[str, Any] = {"text": "Ada takes tea", "event_id": event, "since": "2026-03-01T00:00:00Z"}
    first = execute(tenant, REMEMBER_STATEMENT, **parameters)
    assert first.position == tenant.position == position + 1
    assert first.receipt is not None
    assert first.rows == [(first.receipt.ids[0],)]
    second = execute(tenant, REMEMBER_STATEMENT, **parameters | {"text": "Ada takes no milk"})
    assert second.receipt is not None
    assert second.receipt.ids[1] == first.receipt.ids[1], "both statements use the same entity"
    query = """
        MATCH (m:Memory)-[r:ABOUT]->(e:Entity), (m)-[:DERIVED_FROM]->(ev:Event)
        RETURN m.text, m.confidence, m.valid_from = datetime($since), r.weight, r.valid_from = m.valid_from, ev.id
        ORDER BY m.text
    """
    assert query_rows(tenant, query, since=parameters["since"]) == [
        ("Ada takes no milk", 0.8, True, 0.9, True, event),
        ("Ada takes tea", 0.8, True, 0.9, True, event),
    ]
    assert read_changes(tenant, "Memory") == [("usr_me", "Curate", "stated by the user")] * 2
    hits = query_rows(tenant, "SEARCH m:Memory SIMILAR TO 'Ada takes tea' LIMIT 1 RETURN m.text")
    assert hits == [("Ada takes tea",)], "new memories are embedded"


def test_remember_accepts_every_kind(tenant: Tenant) -> None:
    """With labels, an owner, a domain, or a map of properties; also kinds that the tenant declared."""
    store_kind(tenant, DeclareKind(name="Paper", text="title", properties={"title": "string"}))
    assert isinstance(tenant.write_sync(DeclareLabel(label="Pinned"), ADMIN), Receipt)
    statement = """
        REMEMBER (i:Insight {text: 'a', tags: ['x', 'y']}),
            (g:Goal {title: 'b', status: 'active', due_at: '2027-01-01T00:00:00Z', external_key: 'k'}),
            (t:Task {title: 'c', priority: 2, metadata: {from: 'me'}})-[:PART_OF]->(g),
            (p:Paper:Pinned $paper)<-[:EXTENDS]-(i), (m:Memory {text: 'd', domain: 'organization', owner: 'usr_me'})
        RETURN i.tags, g.status, g.due_at = datetime('2027-01-01T00:00:00Z'), t.metadata, p.title, p.labels, m.domain
    """
    result = execute(tenant, statement, paper={"title": "On tea"})
    assert result.rows == [(["x", "y"], "active", True, {"from": "me"}, "On tea", ["Pinned"], "organization")]
    assert query_rows(tenant, "MATCH (m:Memory) RETURN m.text", OTHER) == [("d",)]
    refusal = expect_refusal(tenant, "REMEMBER (g:Goal {title: 'again', external_key: 'k'})")
    assert (refusal.reason, refusal.problems[0].code) == (Reason.CONFLICT, "EXTERNAL_KEY_TAKEN")


def test_open_catalog_accepts_any_kind_property_and_relation(tenant: Tenant) -> None:
    assert isinstance(tenant.write_sync(SetCatalog(open=True), ADMIN), Receipt)
    execute(tenant, "REMEMBER (a:Person {age: 3})-[:KNOWS {since: 1990}]->(b:Person {age: 4})")
    assert query_rows(tenant, "MATCH (a:Person)-[r:KNOWS]->(b:Person) RETURN a.age, r.since, b.age") == [(3, 1990, 4)]


def test_correct_writes_a_new_version(tenant: Tenant) -> None:
    """New values can refer to old ones, and null removes a property. Relations can be corrected too."""
    execute(
        tenant, "REMEMBER (m:Memory {text: 'tea', confidence: 0.4})-[:SUPPORTS {weight: 0.5}]->(n:Memory {text: 'x'})"
    )
    correct = """
        MATCH (m:Memory {text: 'tea'})-[r:SUPPORTS]->()
        CORRECT m SET m.text = m.text + ' green', m += {confidence: null, category: 'taste'} BECAUSE 'typo'
        CORRECT r SET r.weight = r.weight + 0.25 BECAUSE 'sure'
        RETURN m.text, m.confidence, m.category, m.version, r.weight, r.version
    """
    assert execute(tenant, correct).rows == [("tea green", None, "taste", 2, 0.75, 2)]
    assert read_changes(tenant, "Memory") == [("usr_me", "Curate", "typo")]
    assert query_rows(tenant, "SEARCH m:Memory SIMILAR TO 'tea green' LIMIT 1 RETURN m.text") == [("tea green",)]
    change_period = "MATCH (m:Memory {text: 'x'}) CORRECT m VALID m.valid_from TO datetime('2030-01-01T00:00:00Z')"
    assert execute(tenant, change_period).rows == [(0, 0, 1, 0, 0)]
    assert query_rows(tenant, "MATCH (m:Memory {text: 'x'}) RETURN m.valid_to IS NOT NULL") == [(True,)]
    unchanged = execute(tenant, "MATCH (m:Memory {text: 'x'}) CORRECT m SET m.text = 'x'")
    assert unchanged.rows == [(0, 0, 0, 0, 0)]
    assert any("already" in notice for notice in unchanged.notices)


def test_return_uses_the_values_after_the_write(tenant: Tenant) -> None:
    """For nodes and relations, also in paths and lists. RETURN accepts the same clauses as in other queries."""
    execute(
        tenant,
        "REMEMBER (a:Memory {text: 'a'})-[:SUPPORTS]->(b:Memory {text: 'b'})-[:SUPPORTS]->(c:Memory {text: 'c'})",
    )
    statement = """
        MATCH p = (a:Memory {text: 'a'})-[rs:SUPPORTS*2]->(c) WITH p, rs, a, c, [a, c] AS ends UNWIND rs AS r
        CORRECT a SET a.category = 'new' CORRECT r SET r.weight = 0.5 FORGET c
        RETURN nodes(p)[0].category, [x IN relationships(p) | x.weight], rs[0].weight, ends[0].category,
            ends[1].retired_at IS NOT NULL, r.weight, EXISTS { (a)-[:SUPPORTS]->() } LIMIT 1
    """
    assert execute(tenant, statement).rows == [("new", [0.5, 0.5], 0.5, "new", True, 0.5, True)]


def test_remember_accepts_a_list_of_maps(tenant: Tenant) -> None:
    """Properties that a map lacks are not set."""
    entries = [{"text": "a", "c": 0.5, "since": "2026-02-01"}, {"text": "b"}]
    statement = """
        UNWIND $entries AS row REMEMBER (m:Memory {text: row.text, confidence: row.c, tags: [row.text]}) VALID row.since
        RETURN m.text, m.confidence, m.tags, m.valid_from = datetime('2026-02-01') ORDER BY m.text
    """
    assert execute(tenant, statement, entries=entries).rows == [("a", 0.5, ["a"], True), ("b", None, ["b"], False)]


def test_correct_can_restore_an_earlier_version(tenant: Tenant) -> None:
    """A single MATCH can read the past, but a statement that writes as a whole cannot."""
    execute(tenant, "REMEMBER (m:Memory {text: 'tea'})")
    timestamp = query_rows(tenant, "RETURN toString(datetime())")[0][0]
    execute(tenant, "MATCH (m:Memory) CORRECT m SET m.text = 'coffee'")
    undo = "MATCH (m:Memory) MATCH (was:Memory {id: m.id}) AS OF $then CORRECT m SET m.text = was.text RETURN m.text"
    assert execute(tenant, undo, then=timestamp).rows == [("tea",)]


def test_superseded_item_can_be_linked_by_the_same_statement(tenant: Tenant) -> None:
    execute(tenant, "REMEMBER (a:Memory {text: 'old'}), (b:Memory {text: 'new'})")
    statement = """
        MATCH (old:Memory {text: 'old'}), (new:Memory {text: 'new'})
        SUPERSEDE old WITH new BECAUSE $why LINK (new)-[:SUPPORTS {weight: 0.7}]->(old)
        RETURN old.text, old.valid_to IS NOT NULL AS replaced, new.valid_to IS NULL AS there
    """
    assert execute(tenant, statement, why="newer").rows == [("old", True, True)]
    assert query_rows(tenant, "MATCH (m:Memory) RETURN m.text") == [("new",)]
    assert query_rows(tenant, "MATCH (m:Memory)-[:SUPERSEDES]->(o) RETURN o.text") == [("old",)]


def test_link_creates_one_relation_per_statement_for_equal_rows(tenant: Tenant) -> None:
    execute(tenant, "REMEMBER (a:Memory {text: 'a'}), (b:Memory {text: 'b'})")
    link = "MATCH (a:Memory {text: 'a'}), (b:Memory {text: 'b'}) UNWIND [1, 2] AS n LINK (a)-[r:SUPPORTS]->(b)"
    assert execute(tenant, f"{link} RETURN count(DISTINCT r), count(r)").rows == [(1, 2)]
    assert execute(tenant, link).rows == [(0, 1, 0, 0, 0)]


def test_forget_retires_items(tenant: Tenant) -> None:
    """Queries don't return them any more, but their history remains. Nulls are ignored."""
    execute(tenant, "UNWIND ['a', 'b', 'c'] AS t REMEMBER (m:Memory {text: t})-[:ABOUT]->(e:Entity {name: 'Ada'})")
    timestamp = query_rows(tenant, "RETURN toString(datetime())")[0][0]
    statement = """
        MATCH (m:Memory)-[:ABOUT]->(e:Entity {name: $name}) WHERE m.text < 'c'
        FORGET m BECAUSE 'asked by the user' RETURN count(*) AS forgotten
    """
    assert execute(tenant, statement, name="Ada").rows == [(2,)]
    assert query_rows(tenant, "MATCH (m:Memory) RETURN m.text") == [("c",)]
    assert query_rows(tenant, "AS OF $then MATCH (m:Memory) RETURN count(*)", then=timestamp) == [(3,)]
    result = execute(tenant, "OPTIONAL MATCH (m:Memory {text: 'no'}) FORGET m")
    assert (result.rows, result.receipt) == ([(0, 0, 0, 0, 0)], None)
    assert any("nothing was written" in notice for notice in result.notices)
    relation = "MATCH (m:Memory)-[r:ABOUT]->() FORGET r, r RETURN r.weight"
    assert expect_refusal(tenant, relation).problems[0].code == "RETIRED"
    execute(tenant, "MATCH (m:Memory)-[r:ABOUT]->() FORGET r")
    assert query_rows(tenant, "MATCH (m:Memory)-[:ABOUT]->() RETURN m") == []


def read_changes(tenant: Tenant, kind: str) -> list[tuple[str, str, str]]:
    """Return the actor, command and reason of the current versions of a kind, without those that have no reason."""

    def query(view: ReadView) -> list[tuple[str, str, str]]:
        page = view.page([kind], limit=100)
        version_changes = provenance.read_creations(view.index.db, page).values()
        return [(change.actor, change.command, change.reason) for change in version_changes if change.reason]

    entries = tenant.read_sync(query, ADMIN)
    assert not isinstance(entries, Refusal)
    return entries


# Atomicity


def test_refused_step_undoes_the_whole_statement(tenant: Tenant) -> None:
    """This holds for any row. The place of the problem is that of the verb."""
    execute(tenant, "REMEMBER (m:Memory {text: 'tea'})")
    statement = """
MATCH (m:Memory) CORRECT m SET m.text = 'x' REMEMBER (n:Memory {text: 'y'})-[:EXTENDS]->(m)
UNWIND [1] AS n RETURN n
"""
    assert expect_refusal(tenant, statement).problems[0].code == "Q312"
    bad_third_row = "UNWIND ['a', 'b', ''] AS t\nREMEMBER (m:Memory {text: 'z'})\nREMEMBER (n:Memory {text: t})"
    (problem,) = expect_refusal(tenant, bad_third_row).problems
    assert (problem.code, problem.place) == ("EMPTY", "line 3, column 10")
    assert problem.span is not None
    assert query_rows(tenant, "MATCH (m:Memory) RETURN m.text, m.version") == [("tea", 1)]


def test_rows_and_steps_are_limited(tmp_path: Path) -> None:
    tenant = open_tenant(tmp_path / "rows", LIMITS.model_copy(update={"curated_rows": 3}))
    (problem,) = expect_refusal(tenant, "UNWIND range(1, 4) AS n REMEMBER (m:Memory {text: toString(n)})").problems
    assert (problem.code, "curated_rows" in problem.message) == ("Q404", True)
    execute(tenant, "UNWIND range(1, 3) AS n REMEMBER (m:Memory {text: toString(n)})")
    tenant.close()
    tenant = open_tenant(tmp_path / "steps", LIMITS.model_copy(update={"curated_steps": 3}))
    (problem,) = expect_refusal(tenant, "UNWIND range(1, 4) AS n REMEMBER (m:Memory {text: toString(n)})").problems
    assert (problem.code, "curated_steps" in problem.message) == ("LIMIT_EXCEEDED", True)
    tenant.close()


def test_no_concurrent_update_is_lost(tenant: Tenant) -> None:
    """Several threads increment one value. A statement that read an outdated value runs again."""
    execute(tenant, "REMEMBER (m:Memory {text: 'count', metadata: {n: 0}})")
    count = "MATCH (m:Memory {text: 'count'}) CORRECT m SET m.metadata = {n: m.metadata.n + 1} RETURN m.metadata.n AS n"
    counts: list[int] = []

    def work() -> None:
        counts.extend([execute(tenant, count).rows[0][0] for _ in range(5)])

    threads = [threading.Thread(target=work) for _ in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert sorted(counts) == list(range(1, 21))
    assert query_rows(tenant, "MATCH (m:Memory {text: 'count'}) RETURN m.metadata.n, m.version") == [(20, 21)]


def test_concurrent_statements_create_an_entity_once(tenant: Tenant) -> None:
    remember = "REMEMBER (m:Memory {text: $text})-[:ABOUT]->(e:Entity {name: 'Ada'}) RETURN id(e)"
    entity_ids: list[str] = []
    threads = [
        threading.Thread(target=lambda n=n: entity_ids.append(execute(tenant, remember, text=f"t{n}").rows[0][0]))
        for n in range(8)
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len(entity_ids) == 8
    assert len(set(entity_ids)) == 1
    many_rows = "UNWIND range(1, 20) AS n REMEMBER (e:Entity {name: 'E' + toString(n % 10)}) RETURN count(DISTINCT e)"
    assert execute(tenant, many_rows).rows == [(10,)]
    assert execute(tenant, many_rows).rows == [(10,)]
    assert query_rows(tenant, "MATCH (e:Entity) RETURN count(*)") == [(11,)]


# Permissions


def test_items_of_other_owners_cannot_be_changed(tenant: Tenant) -> None:
    """Nor can they be read, and no item can be created for another owner."""
    execute(tenant, "REMEMBER (m:Memory {text: 'secret'})-[:ABOUT]->(e:Entity {name: 'Ada'})", OTHER)
    for verb in ("FORGET m", "CORRECT m SET m.text = 'x'"):
        assert execute(tenant, f"MATCH (m:Memory) {verb}").receipt is None
    (secret,) = query_rows(tenant, "MATCH (m:Memory) RETURN m.id", OTHER)[0]
    (problem,) = expect_refusal(tenant, "REMEMBER (m:Memory {text: 'x'}) FROM $id", id=secret).problems
    assert problem.code == "NOT_FOUND"
    (problem,) = expect_refusal(tenant, "REMEMBER (m:Memory {text: 'x', owner: 'usr_other'})").problems
    assert (problem.code, problem.place) == ("NOT_FOUND", "line 1, column 10")
    execute(tenant, "REMEMBER (m:Memory {text: 'mine'})-[:ABOUT]->(e:Entity {name: 'Ada'})")
    assert query_rows(tenant, "MATCH (e:Entity) RETURN count(*)", ADMIN) == [(2,)], "each owner has a separate entity"
    command = NameEntity(name="Cy", domain="organization")
    assert isinstance(tenant.write_sync(command, OTHER), Receipt)
    execute(tenant, "REMEMBER (m:Memory {text: 'about'})-[:ABOUT]->(e:Entity {name: 'Cy'})")
    assert query_rows(tenant, "MATCH (e:Entity {name: 'Cy'}) RETURN e.owner", ADMIN) == [("usr_other",)]
    assert query_rows(tenant, "MATCH (m:Memory {text: 'secret'}) RETURN m.version", ADMIN) == [(1,)]


def test_repeated_statement_returns_its_first_result(tenant: Tenant) -> None:
    """This holds even if the items have changed since. Another statement with the same key is refused."""
    execute(tenant, "UNWIND ['a', 'b'] AS t REMEMBER (m:Memory {text: t})")
    statement = (
        "MATCH (m:Memory) FORGET m REMEMBER (i:Insight {text: m.text + $s}) RETURN m.text AS was, i.id ORDER BY was"
    )
    first = execute(tenant, statement, key="k", s="!")
    execute(tenant, "REMEMBER (m:Memory {text: 'c'})")
    second = execute(tenant, statement, key="k", s="!")
    assert second.rows == first.rows
    assert second.receipt is not None
    assert second.receipt.repeated
    assert second.position == first.position
    assert query_rows(tenant, "MATCH (m) RETURN count(*)") == [(3,)]
    refusal = run(tenant, statement, {"s": "?"}, ME, key="k")
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "KEY_REUSED"
    counts = execute(tenant, "MATCH (i:Insight) FORGET i", key="f")
    assert counts.rows == execute(tenant, "MATCH (i:Insight) FORGET i", key="f").rows == [(0, 0, 0, 0, 2)]


# Restart, erasure and preview


def test_results_are_the_same_after_a_restart_and_a_rebuild(tmp_path: Path) -> None:
    tenant = open_tenant(tmp_path)
    event = record_event(tenant)
    execute(tenant, REMEMBER_STATEMENT, text="Ada takes tea", event_id=event, since="2026-03-01")
    execute(tenant, "MATCH (m:Memory) CORRECT m SET m.text = 'Ada takes coffee' BECAUSE 'typo'")
    execute(
        tenant,
        "MATCH (m:Memory)-[r:ABOUT]->(e) CORRECT r SET r.weight = 0.1 REMEMBER (i:Insight {text: 'x'})-[:EXTENDS]->(m)",
    )
    execute(tenant, "MATCH (i:Insight) REMEMBER (j:Insight {text: 'y'}) SUPERSEDE i WITH j")
    query = """
        MATCH (m)-[r]->(n) RETURN m.text, type(r), r.weight, r.version, coalesce(n.text, n.name, n.content)
        ORDER BY m.text, type(r)
    """
    search = "SEARCH m:Memory SIMILAR TO 'coffee', MATCHES 'coffee' LIMIT 3 RETURN m.text, m.version"
    expected = query_rows(tenant, query), query_rows(tenant, search), read_changes(tenant, "Memory")
    assert expected[2] == [("usr_me", "Curate", "typo")]
    tenant.close()
    tenant = open_tenant(tmp_path)
    assert (query_rows(tenant, query), query_rows(tenant, search), read_changes(tenant, "Memory")) == expected
    tenant.rebuild()
    assert tenant.wait_for_stores(MAX_SECONDS)
    assert (query_rows(tenant, query), query_rows(tenant, search), read_changes(tenant, "Memory")) == expected
    tenant.close()
    assert verify_journal(tmp_path).is_intact
    assert verify_journal(tmp_path).is_index_valid


def test_record_contains_its_statement_until_the_items_are_erased(tenant: Tenant) -> None:
    result = execute(tenant, "REMEMBER (m:Memory {text: 'a secret'}) RETURN m.id")
    record = tenant.record(result.position)
    assert isinstance(record, Record)
    assert "a secret" in str(record.events[0])
    assert isinstance(tenant.write_sync(EraseItem(id=result.rows[0][0]), ME), Receipt)
    record = tenant.record(result.position)
    assert isinstance(record, Record)
    assert "secret" not in str(record.events)


def test_preview_writes_nothing(tenant: Tenant) -> None:
    """The preview shows the changes, or why the statement would be refused."""
    assert isinstance(tenant.write_sync(Remember(text="tea"), ME), Receipt)
    position = tenant.position
    preview = execute(tenant, "EXPLAIN MATCH (m:Memory) CORRECT m SET m.text = 'coffee' LINK (m)-[:EXTENDS]->(m)")
    assert preview.plan_text.endswith(
        'corrected: (Memory "tea") text: "tea" → "coffee"\n  linked: (Memory "tea")-[:EXTENDS]->(Memory "tea")'
    )
    assert [(change.action, change.kind) for change in preview.changes] == [
        ("corrected", "Memory"),
        ("linked", "EXTENDS"),
    ]
    assert isinstance(run(tenant, "EXPLAIN MATCH (m:Memory) LINK (m)-[:PART_OF]->(m)", {}, ME), Refusal)
    assert tenant.position == position
    profile = execute(tenant, "PROFILE MATCH (m:Memory) CORRECT m SET m.text = 'coffee' RETURN m.text")
    assert profile.rows == [("coffee",)]
    assert "Write" in profile.plan_text
    assert tenant.position == position + 1


@pytest.mark.parametrize("verb", ["FORGET m", "CORRECT m SET m.text = 'x'"])
def test_a_statement_that_can_match_nothing_returns_no_rows(tenant: Tenant, verb: str) -> None:
    execute(tenant, "REMEMBER (m:Memory {text: 'a'})")
    result = execute(tenant, f"MATCH (m:Memory) WHERE false {verb} RETURN m")
    assert (result.rows, result.receipt) == ([], None)
