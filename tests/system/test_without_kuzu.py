"""A server whose Python can't import Kùzu, as on a Mac."""

import sys

import httpx

import memql
from tests.harness.servers.opened_directory import SETTINGS, forked_program
from tests.harness.waiting import MAX_SECONDS, wait_until

WITHOUT_KUZU = "import runpy, sys; sys.modules['kuzu'] = None; runpy.run_module('server.cli', run_name='__main__')"
IN_GRAPH = SETTINGS | {"limits.pattern_store": "graph", "limits.small_tenant_items": 0}
SHELVES = "MATCH (l:Lamp)-[:STANDS_ON]->(s:Shelf) RETURN s.code AS code ORDER BY code"


def read_from_graph(db):
    def is_in_graph():
        plan = db.query(f"PROFILE {SHELVES}").plan
        return "| graph:" in plan and "fallback" not in plan

    wait_until(is_in_graph)
    return [row["code"] for row in db.query(SHELVES)]


def test_ladybug_takes_over_the_data(tmp_path):
    with memql.open(tmp_path, settings=IN_GRAPH, program=forked_program(), timeout=MAX_SECONDS) as db:
        db.execute("CREATE (:Lamp)-[:STANDS_ON]->(:Shelf {code: 1})")
        assert read_from_graph(db) == [1]

    program = (sys.executable, "-c", WITHOUT_KUZU)
    with memql.open(tmp_path, settings=IN_GRAPH, program=program, timeout=MAX_SECONDS) as db:
        db.execute("CREATE (:Lamp)-[:STANDS_ON]->(:Shelf {code: 2})")
        assert read_from_graph(db) == [1, 2]

        headers = {"authorization": f"Bearer {(db.path / 'admin.key').read_text().strip()}"}
        health = httpx.get(f"{db.url}/readyz", headers=headers, timeout=MAX_SECONDS, trust_env=False)
        assert health.json()["graph_engine"] == "ladybug"
