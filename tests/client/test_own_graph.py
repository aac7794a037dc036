"""The client in a program with a graph of its own: typed values, several event loops, and no needless waits."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, date, datetime, time, timedelta
from uuid import UUID

import pytest

import memql
from engine.memory.lifecycle.workers.worker import ConsolidationWorker
from memql.client import ConflictError, InvalidInputError
from tests.harness.minilm_model import needs_model
from tests.harness.parser_model import needs_parser
from tests.harness.servers.clocked_server import ClockedServer
from tests.harness.servers.rest_clients import create_key

VALUES = {
    "due": date(2026, 5, 4), "sent": datetime(2026, 5, 4, 9, tzinfo=UTC), "at": time(9, 30), "text": "2026-05-04",
    "term": timedelta(days=2, seconds=1.5), "early": timedelta(minutes=-90), "days": [date(2026, 1, 2)],
}  # fmt: skip


@pytest.fixture
def key(memql_db):
    return create_key(memql_db, "app", "ADMIN")


def test_times_have_their_types(memql_db):
    (row,) = memql_db.execute("CREATE (n:Invoice) SET n = $v RETURN n, duration('P1M') AS month", v=VALUES)
    assert {name: row["n"][name] for name in VALUES} == VALUES

    text = "MATCH (n:Invoice) RETURN n.due AS due"
    with closing(memql_db.live(text)) as tables:
        assert list(next(tables)) == list(memql_db.query(text)) == [{"due": VALUES["due"]}]
    assert memql_db.query("RETURN $d + $m AS d", d=row["n"]["due"], m=row["month"])[0]["d"] == date(2026, 6, 4)


@pytest.mark.parametrize("value", [True, False])
@pytest.mark.parametrize("call", ["open", "connect", "open_async", "connect_async"])
def test_removed_option_for_times_names_its_successor(call, value, tmp_path):
    with pytest.raises(TypeError, match=r"`typed_times` is removed.*always have their types"):
        getattr(memql, call)(str(tmp_path), typed_times=value)


def test_times_of_rows_can_be_passed_on_as_json(memql_db, ann):
    table = memql_db.execute("CREATE (n:Invoice) SET n = $v RETURN n, [n.due, n.term, 1] AS mixed", v=VALUES)
    values = {name: table[0]["n"][name] for name in VALUES}

    metadata = ann.remember("An invoice", metadata=values).metadata
    assert (metadata["at"], metadata["term"], metadata["early"]) == ("09:30:00", "P2DT1.5S", "PT-1H-30M")
    assert table.to_arrow()["mixed"].to_pylist() == ['["2026-05-04", "P2DT1.5S", 1]']
    assert table.to_arrow()["n"][0]["due"].as_py() == VALUES["due"]

    arguments = {"memql": "RETURN {term: duration('P2D')} AS terms"}
    assert '{"term":"P2D"}' in ann.tools(names=["query"]).call("query", arguments)


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("date('2026-05-04')", "datetime('2026-05-04T09:00Z')"),
        ("datetime('2026-05-04T09:00Z')", "localdatetime('2026-05-04T09:00')"),
        ("duration('P1D')", "3"),
        ("{due: [date('2026-05-04')]}", "{due: [1]}"),
    ],
)
def test_arrow_has_times_of_several_types_as_json(memql_db, first, second):
    table = memql_db.query(f"UNWIND [{first}, {second}] AS value RETURN value")
    assert table.to_arrow()["value"].type == "string"


def test_uuid_is_its_text(memql_db, ann):
    id_ = UUID(int=7)
    rows = memql_db.execute("UNWIND $rows AS row CREATE (p:Product) SET p = row RETURN p.id", rows=[{"id": id_}])
    assert rows[0]["p.id"] == str(id_)
    ann.add("I keep bees.", conversation=id_, metadata={"order": id_})
    assert "bees" in ann.context("bees", where={"metadata.order": id_}, conversation=id_).text
    assert ann.remember("Tea", key=id_).id == ann.get(key=id_).id


@pytest.mark.parametrize("threads", [1, 3])
def test_each_call_has_its_own_event_loop(memql_db, key, ann, threads):
    db = memql.connect_async(memql_db.url, key=key)
    with ThreadPoolExecutor(threads) as pool:
        list(pool.map(lambda number: asyncio.run(db.user("ann").remember(f"Note {number}")), range(9)))
    assert len(ann.memories()) == 9
    asyncio.run(db.aclose())
    with pytest.raises(RuntimeError, match="client has been closed"):
        asyncio.run(db.query("RETURN 1"))


@pytest.fixture
def lazy_server(tmp_path, monkeypatch):
    """A server that makes no memories until a read waits for them."""
    is_awaited = threading.Event()
    take_turns = ConsolidationWorker._take_turns
    report_progress = ConsolidationWorker.report_progress

    def take_turns_when_awaited(worker):
        is_awaited.wait()
        return take_turns(worker)

    def release_worker(worker, listener):
        is_awaited.set()
        return report_progress(worker, listener)

    monkeypatch.setattr(ConsolidationWorker, "_take_turns", take_turns_when_awaited)
    monkeypatch.setattr(ConsolidationWorker, "report_progress", release_worker)
    with ClockedServer(tmp_path) as server:
        yield server
        is_awaited.set()


@needs_model
@needs_parser
@pytest.mark.slow
def test_own_graph_does_not_wait_for_conversations(lazy_server):
    db = lazy_server.db
    db.execute("CREATE (:Lamp)-[:IN]->(:Room)")
    count = "MATCH (m:Memory) RETURN count(m) AS n"
    with memql.connect(db.url, key=create_key(db, "app", "ADMIN")) as other:
        db.user("ann").add([f"I visited house {number} in Porto, and I liked its garden." for number in range(4)])
        assert db.query("MATCH (l:Lamp) RETURN count(l) AS n")[0]["n"] == 1
        db.execute("MATCH (:Lamp)-[:IN]->(room) MERGE (:Desk)-[:IN]->(room)")
        assert other.query(count)[0]["n"] == 0
    assert db.query(count)[0]["n"] == 4


@pytest.mark.parametrize(
    "pattern", ["(n)", "(n:Lamp|Fact)", "(n:!Lamp)", "(n)-[:DERIVED_FROM]->()", "(n)-[:IN*0..1]-()"]
)
def test_other_patterns_wait(ann, pattern):
    ann.add("I live in Porto.")
    assert "Ann lives in Porto" in [row["n.text"] for row in ann.query(f"MATCH {pattern} RETURN n.text")]


def test_types_are_inferred_previewed_and_applied(memql_db):
    memql_db.execute("CREATE (:Boat {id: 1, name: 'Tern'})")
    text = memql_db.infer_typedefs()
    assert (memql_db.apply_typedefs(text, preview=True).additions, memql_db.typedefs()) == (("Boat",), None)
    assert (memql_db.apply_typedefs(text).is_changed, memql_db.typedefs()) == (True, text)
    with pytest.raises(InvalidInputError, match=r"Boat\.name"):
        memql_db.execute("CREATE (:Boat {id: 2})")
    with pytest.raises(ConflictError, match="Tern"):
        memql_db.apply_typedefs(text.replace("String", "Int"), force=True)
    assert memql_db.apply_typedefs(None, force=True).breaking_changes == ("All types were removed.",)


def test_explain_and_profile_return_the_plan(memql_db):
    assert "Boat" in memql_db.execute("EXPLAIN CREATE (:Boat)").plan
    text = "MATCH (m:Memory) RETURN count(m) AS memories"
    assert memql_db.query(text).plan is None
    assert "Scan" in repr(memql_db.query(f"EXPLAIN {text}"))

    profile = memql_db.query(f"PROFILE {text}")
    assert list(profile) == [{"memories": 0}]
    assert "Scan" in profile.plan
