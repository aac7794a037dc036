"""A continuous backup has everything up to its stated lag when the server is killed and its disk is lost."""

import re
import shutil
import subprocess
import time
from contextlib import ExitStack

import httpx
import pytest

from engine.database.backup.manifest import read_manifest
from engine.database.backup.storage import open_storage
from server.installation import PROGRAM
from tests.harness.backups import read_backup
from tests.harness.servers.s3_server import BUCKET, requires_s3, run_s3_server, use_endpoint
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS, wait_until

REMEMBER = "mutation ($text: String!) { remember(input: {text: $text}) { ... on Receipt { ids position } } }"
ERASE = "mutation ($id: ID!) { erase(input: {selection: {ids: [$id]}}) { ... on ErasePayload { purged } } }"


def read_protected_time(server):
    """Return the time up to which the metric says that the backup has everything."""
    now, text = time.time(), httpx.get(server.url.replace("graphql", "metrics"), timeout=MAX_SECONDS).text
    return now - min(map(float, re.findall(r"^memql_backup_age_seconds\S* (.+)", text, re.MULTILINE)))


def wait_for_backup(server):
    now = time.time()
    wait_until(lambda: read_protected_time(server) > now)


@requires_s3
@pytest.mark.timeout(300)
def test_bucket_restores_everything_up_to_the_lag(tmp_path, monkeypatch):
    """With two processes and two tenants. The restored server continues in the same bucket."""
    data, place = tmp_path / "data", f"s3://{BUCKET}/continuous"
    settings = {"backup.target": place, "backup.continuous_seconds": 0.3}
    with run_s3_server(tmp_path) as endpoint, ExitStack() as stack:
        use_endpoint(monkeypatch, endpoint)
        server, storage = ServerProcess(data, processes=2, create_tenants=True, **settings), open_storage(place)
        stack.callback(server.stop)
        server.start()
        (erased,) = server.execute(REMEMBER, text="Zuzzle")["remember"]["ids"]
        wait_for_backup(server)
        assert b"Zuzzle" in read_backup(storage)
        assert server.execute(ERASE, id=erased)["erase"]["purged"]
        server.execute('mutation { createKey(input: {name: "late", principal: "ann"}) { __typename } }')
        writes, protected_time = [], 0.0
        while len(writes) < 40 or protected_time < writes[30][2]:
            for tenant in ("default", "team"):
                writes.append((tenant, server.execute(REMEMBER, tenant, text="tea")["remember"]["ids"][0], time.time()))
            protected_time = read_protected_time(server)
        server.kill()
        wait_until(lambda: shutil.rmtree(data, ignore_errors=True) or not data.exists())
        assert b"Zuzzle" not in read_backup(storage)

        subprocess.run([*PROGRAM, "restore", place, "--data", data, "--set", "embedder=none"], check=True)
        server.restart()
        for tenant, id_, acknowledged_at in writes:
            memory = server.execute("query ($id: ID!) { memory(id: $id) { text } }", tenant, id=id_)["memory"]
            assert memory == {"text": "tea"} or acknowledged_at > protected_time
        assert {"name": "late"} in server.execute("{ keys { name } }")["keys"]
        server.execute(REMEMBER, text="Quibble")
        wait_for_backup(server)
        assert b"Quibble" in read_backup(storage)


def test_stop_copies_the_last_records(tmp_path):
    """Here the target fails until then, which holds up no write, and shows in the lag."""
    place = tmp_path / "backup"
    server = ServerProcess(tmp_path / "data", **{"backup.target": place, "backup.continuous_seconds": 2})
    server.start()
    try:
        server.execute(REMEMBER, text="tea")
        wait_for_backup(server)
        place.rename(tmp_path / "away")
        place.touch()
        position, acknowledged_at = server.execute(REMEMBER, text="tea")["remember"]["position"], time.time()
        time.sleep(2.5)
        assert read_protected_time(server) < acknowledged_at
        place.unlink()
        (tmp_path / "away").rename(place)
    finally:
        server.stop()
    assert read_manifest(open_storage(str(place)), "default").position >= position
