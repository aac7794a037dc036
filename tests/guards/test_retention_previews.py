"""A run of the retention rules does what their previews and its dry run say."""

import pytest

from tests.harness.clients.operations import apply_rules, mutate, settle
from tests.harness.servers.clocked_server import NEEDS_MODELS, ClockedServer

pytestmark = NEEDS_MODELS

OLDEST = "MATCH (m:Memory) RETURN m ORDER BY m.recorded_at LIMIT {}"


def remember_ten(db):
    return {db.remember(f"Note {number}", importance=number / 10).id for number in range(10)}


def list_memories(db):
    return {row["id"] for row in db.query("MATCH (m:Memory) RETURN m.id AS id")}


@pytest.mark.parametrize(
    ("query", "count"),
    [
        (OLDEST.format(2), 2),
        ("MATCH (n:Memory) WITH avg(n.importance) AS mean MATCH (m:Memory) WHERE m.importance < mean RETURN m", 5),
        ("MATCH (m:Memory) WITH m ORDER BY m.importance RETURN head(collect(m))", 1),
    ],
)
@pytest.mark.slow
def test_rule_forgets_what_its_query_returned_at_the_start(memql_db, query, count):
    ids = remember_ten(memql_db)
    preview = memql_db.preview_retention(query=query)
    memql_db.add_retention_rule("some", preview)
    assert apply_rules(memql_db, is_dry=True) == apply_rules(memql_db) == [(count, 0)]
    assert (preview.count, ids - list_memories(memql_db)) == (count, {item.id for item in preview.items})


@pytest.mark.slow
def test_run_of_several_rules_records_and_requests_selects_once(tmp_path, monkeypatch):
    monkeypatch.setattr("engine.memory.lifecycle.retention.run.REQUEST_SECONDS", 0)
    with ClockedServer(tmp_path, retention_items=2, query_rows=4) as server:
        db, ids = server.db, sorted(remember_ten(server.db))
        db.remember("It has sources in two records.", sources=[ids[0], ids[4]])
        previews = [db.preview_retention(query=OLDEST.format(count)) for count in (5, 7)]
        assert [(each.count, each.derived_count) for each in previews] == [(5, 1), (7, 1)]
        for preview in previews:
            db.add_retention_rule("oldest", preview)
        assert apply_rules(db, is_dry=True) == apply_rules(db) == [(6, 0), (2, 0)]
        assert list_memories(db) == set(ids[7:])


def test_item_that_changes_during_a_run_waits_for_the_next(tmp_path, monkeypatch):
    monkeypatch.setattr("engine.memory.lifecycle.retention.run.REQUEST_SECONDS", 0)
    with ClockedServer(tmp_path) as server:
        db, rescued = server.db, min(remember_ten(server.db))
        db.add_retention_rule("low", db.preview_retention(query="MATCH (m:Memory) WHERE m.importance < 1 RETURN m"))
        assert mutate(db, "applyRetentionRules", "isDone") == {"isDone": False}
        mutate(db, "correctItem", id=rescued, set={"importance": 1})
        assert (apply_rules(db), list_memories(db)) == ([(9, 0)], {rescued})


def test_rule_that_meets_a_limit_says_so(tmp_path):
    with ClockedServer(tmp_path, query_steps=30_000) as server:
        db = server.db
        remember_ten(db)
        preview = db.preview_retention(query="MATCH (m:Memory) UNWIND range(1, 4000) AS n RETURN m")
        assert (0 < preview.count < 10, preview.is_count_exact) == (True, False)
        db.add_retention_rule("slow", preview)
        (result,) = mutate(db, "applyRetentionRules", "results { itemCount problem }")["results"]
        assert (result["itemCount"], "query_steps" in result["problem"]) == (preview.count, True)


@pytest.mark.slow
def test_ready_rules_leave_documents(tmp_path):
    with ClockedServer(tmp_path) as server:
        db = server.db
        db.put_document("refunds", "A refund is at most 50 euros.", domain="organization")
        db.execute("MATCH (m:Memory) SET m.importance = 0.0")
        db.remember("It rained.", importance=0)
        server.pass_days(2)
        for template in db.retention_templates():
            preview = db.preview_retention(template.name, days=1)
            is_for_events = template.name in ("chats", "calls")
            assert [item.text for item in preview.items] == ([] if is_for_events else ["It rained."])
            db.add_retention_rule(template.name, preview)
        apply_rules(db)
        assert db.put_document("refunds", "A refund is at most 50 euros.", domain="organization").kept == 1
        assert "50 euros" in db.user("ann").context("How much is a refund?").text


@pytest.mark.slow
def test_dry_run_counts_all_that_an_erasure_takes_along(tmp_path):
    with ClockedServer(tmp_path) as server:
        db, ann = server.db, server.db.user("ann", name="Ann")
        ann.add(["I live in Porto.", "I work at Norvik."])
        settle(db)
        server.pass_days(31)
        answer = ann.context("Where do I live?").answered("In Porto [1].")
        db.add_retention_rule("chats", db.preview_retention("chats", days=30, all_owners=True), erase_after_days=1)
        assert apply_rules(db, is_dry=True) == apply_rules(db) == [(6, 0)]
        server.pass_days(2)
        ((_, count),) = apply_rules(db, is_dry=True)
        assert count > 6
        assert answer in apply_rules(db, "erasedItems", is_dry=True)[0][0]
        assert (apply_rules(db), ann.answers()) == ([(0, count)], [])
