"""A kill during a load loses no acknowledged batch and leaves none in part. A single row can be erased then."""

from concurrent.futures import ThreadPoolExecutor
from itertools import count

import httpx

import memql
from tests.harness.files import find_in_files
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS, wait_until

ROWS = 200
WRITE = (
    "mutation ($text: String!, $params: JSON) { memqlWrite(input: {statement: $text, params: $params}) { __typename } }"
)
LOAD = "UNWIND $rows AS row CREATE (:Port {batch: $batch, name: row.name})-[:ROUTE {note: row.note}]->(:Buoy)"
ERASE = "mutation ($id: ID!) { erase(input: {selection: {ids: [$id]}}) { __typename } }"


def load(url, acknowledged):
    """Send batches until the connection fails. The client would repeat the last one."""
    with httpx.Client(timeout=MAX_SECONDS) as client:
        for batch in count():
            rows = [{"name": f"zq{batch}name{row}x", "note": f"zq{batch}note{row}x"} for row in range(ROWS)]
            variables = {"text": LOAD, "params": {"batch": batch, "rows": rows}}
            response = client.post(url, json={"query": WRITE, "variables": variables})
            assert response.json().get("data") == {"memqlWrite": {"__typename": "MemqlResult"}}, response.text
            acknowledged.append(batch)


def test_a_load_survives_a_kill_and_its_rows_can_be_erased(tmp_path):
    server = ServerProcess(tmp_path, **{"limits.small_tenant_items": 0})
    acknowledged = []
    try:
        server.start()
        with ThreadPoolExecutor(1) as pool:
            loading = pool.submit(load, server.url, acknowledged)
            try:
                wait_until(lambda: len(acknowledged) >= 5 or loading.done())
            finally:
                server.kill()
        assert isinstance(loading.exception(), httpx.TransportError)

        server.start()
        with memql.connect(server.url) as db:
            batches = db.query("MATCH (p:Port)-[:ROUTE]->(:Buoy) RETURN p.batch AS batch, count(*) AS rows")
            assert {row["batch"] for row in batches} >= set(acknowledged)
            assert {row["rows"] for row in batches} == {ROWS}

            (port,) = db.query("SEARCH p:Port MATCHES 'zq1name7x' RETURN id(p) AS id")
            db.graphql(ERASE, {"id": port["id"]})
            wait_until(lambda: not find_in_files(tmp_path, "zq1name7x") + find_in_files(tmp_path, "zq1note7x"))
            assert find_in_files(tmp_path, "zq1note8x")
            assert db.query("MATCH (:Port {batch: 1})-[r]->() RETURN count(r.note) AS rows")[0]["rows"] == ROWS - 1
    finally:
        server.stop()
