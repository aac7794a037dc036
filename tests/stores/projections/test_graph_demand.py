"""A tenant of mostly plain nodes or messages gets its graph store on demand."""

from contextlib import closing

import pytest

from engine.database.query.graph import store_choice
from engine.database.query.queries import run
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import EraseItem, EventInput, RecordEvents, Remember
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from tests.harness.waiting import wait_until
from tests.harness.worlds.commands import ADMIN

pytestmark = pytest.mark.slow

LOAD = "UNWIND range(1, 10) AS n CREATE (:Port {code: n})-[:SERVES]->(:Town {code: n})"
PATTERN = "MATCH (p:Port)-[:SERVES]->(t) RETURN p.code, t.code"


def open_tenant(directory, **limits):
    all_limits = Limits(small_tenant_items=5, graph_gather_ms=1, graph_delay_ms=1, **limits)
    return closing(Tenant.open("t", directory, Environment(SystemClock(), all_limits)))


def query(tenant, text):
    return unwrap(run(tenant, text, {}, ADMIN))


def remember(tenant, count):
    return [unwrap(tenant.write_sync(Remember(text=f"quokka {number}"), ADMIN)).ids[0] for number in range(count)]


def wait_for_graph(tenant):
    wait_until(lambda: tenant.stores.graph.written_position == tenant.position)


def test_load_writes_no_file_until_a_query_could_use_it(tmp_path):
    with open_tenant(tmp_path) as tenant:
        query(tenant, LOAD)
        wait_until(lambda: all(status.position == status.target for status in tenant.statuses()))
    assert not list(tmp_path.glob("graph.kuzu*"))

    with open_tenant(tmp_path) as tenant:
        rows = query(tenant, PATTERN).rows
        wait_for_graph(tenant)
        assert len(tenant.stores.graph.dump()[1]) == len(rows) == 10
        assert query(tenant, PATTERN).rows == rows

    with open_tenant(tmp_path) as tenant:
        query(tenant, LOAD)
        wait_for_graph(tenant)


def test_chats_get_no_file_until_a_query_could_use_it(tmp_path):
    with open_tenant(tmp_path) as tenant:
        events = tuple(EventInput(content=f"quokka {number}") for number in range(20))
        unwrap(tenant.write_sync(RecordEvents(stream="chat", events=events), ADMIN))
        wait_until(lambda: all(status.position == status.target for status in tenant.statuses()))
    assert not list(tmp_path.glob("graph.kuzu*"))

    with open_tenant(tmp_path) as tenant:
        query(tenant, "MATCH (m:Memory)-[:DERIVED_FROM]->(e:Event) RETURN e.content")
        wait_for_graph(tenant)
    assert (tmp_path / "graph.kuzu").exists()


def test_large_store_is_not_asked_for_without_a_gain(tmp_path, monkeypatch):
    monkeypatch.setattr(store_choice, "MAX_CHEAP_ROWS", 10)
    with open_tenant(tmp_path) as tenant:
        query(tenant, LOAD)
        assert not query(tenant, PATTERN).wants_graph


@pytest.mark.parametrize("demand", ["setting", "rebuild", "memories"])
def test_store_is_written_without_a_query(tmp_path, demand):
    with open_tenant(tmp_path, pattern_store="graph" if demand == "setting" else "auto") as tenant:
        query(tenant, LOAD)
        if demand == "rebuild":
            tenant.rebuild(["graph"])
        if demand == "memories":
            remember(tenant, 25)
        wait_for_graph(tenant)
    assert (tmp_path / "graph.kuzu").exists()


def test_store_with_content_gets_erasures_after_a_load(tmp_path):
    with open_tenant(tmp_path) as tenant:
        ids = remember(tenant, 8)
        wait_for_graph(tenant)
        query(tenant, LOAD)
        unwrap(tenant.write_sync(EraseItem(id=ids[0]), ADMIN))
        assert tenant.wait_until_purged()

    content = (tmp_path / "graph.kuzu").read_bytes()
    assert b"quokka 1" in content
    assert b"quokka 0" not in content
