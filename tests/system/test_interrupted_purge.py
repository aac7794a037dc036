"""Erased content leaves the files after a crash, also if its tenant gets no further request."""

import pytest

import memql
from tests.harness.files import find_in_files
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import wait_until

ERASE = "mutation ($id: ID!) { erase(input: {selection: {ids: [$id]}, waitUntilPurged: false}) { __typename } }"


@pytest.mark.parametrize("processes", [1, 2])
def test_purge_resumes_after_a_kill(tmp_path, processes):
    limits = {"limits.purge_delay_ms": 60_000, "limits.small_tenant_items": 0}
    server, next_server = ServerProcess(tmp_path, **limits), ServerProcess(tmp_path, processes=processes, **limits)
    try:
        server.start()
        with memql.connect(server.url) as db:
            memory = db.user("ann").remember("zqxwvjkp")
            db.user("ann").search("zqxwvjkp")
            server.stop()
            server.start()
            db.graphql(ERASE, {"id": memory.id})
        server.kill()
        assert find_in_files(tmp_path, "zqxwvjkp")
        next_server.start()
        wait_until(lambda: not find_in_files(tmp_path, "zqxwvjkp"))
    finally:
        server.stop()
        next_server.stop()
    assert not list(tmp_path.rglob("purge-pending"))
