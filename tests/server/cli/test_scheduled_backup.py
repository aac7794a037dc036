"""The backups that a server makes by itself, and the rehearsal of their restore."""

import time
from pathlib import Path

import httpx
import pytest

from engine.database.backup.backup_log import read_backup_log
from engine.runtime.clock import SystemClock
from server.backup.schedule import find_backup_age, find_backup_problems
from server.cli.options import ExitCode
from server.config.settings import Settings
from server.diagnosis.files import check_backups
from tests.harness.clients.backup_commands import REMEMBER, read_texts, run, run_json
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS


@pytest.mark.slow
def test_scheduled_backup_restores_on_an_empty_directory(tmp_path: Path) -> None:
    data, target = tmp_path / "data", tmp_path / "backup"
    server = ServerProcess(data, **{"backup.target": target, "backup.interval_minutes": 0.01})
    server.start()
    try:
        httpx.post(server.url, json={"query": REMEMBER, "variables": {"text": "tea"}}, timeout=MAX_SECONDS)
        written_at, deadline = time.time(), time.monotonic() + MAX_SECONDS
        while not any(entry.created_at > written_at * 1e6 for entry in read_backup_log(data)):
            assert time.monotonic() < deadline
            time.sleep(0.05)
        lines = httpx.get(server.url.replace("graphql", "metrics"), timeout=MAX_SECONDS).text.splitlines()
        metrics = dict(line.split() for line in lines if line.startswith("memql_backup"))
        assert 0 < float(metrics["memql_backup_age_seconds"]) < time.time() - written_at
        assert float(metrics["memql_backup_interval_seconds"]) == 0.6
    finally:
        server.stop()
    run_json("restore", "--data", tmp_path / "new", MEMQL_BACKUP__TARGET=str(target))
    assert read_texts(tmp_path / "new", "default") == ["tea"]
    assert (tmp_path / "new").stat().st_mode & 0o777 == 0o700


@pytest.mark.parametrize("spelling", ["{}", "{}/", "file://{}"])
def test_backup_to_another_place_does_not_count_for_the_target(tmp_path: Path, spelling: str) -> None:
    data, target = tmp_path / "data", spelling.format(tmp_path / "scheduled")
    run("query", "REMEMBER (:Memory {text: 'tea'})", "--data", data)
    run_json("backup", tmp_path / "manual", "--data", data)
    assert find_backup_age(data, "", SystemClock()) is not None
    assert find_backup_age(data, target, SystemClock()) is None
    (finding,) = check_backups(Settings(data=data, backup={"target": target}))
    assert finding.message == f"there is no backup in {target} yet"

    run_json("backup", target, "--data", data)
    assert 0 < find_backup_age(data, target, SystemClock()) < MAX_SECONDS


@pytest.mark.slow
def test_rehearsal_changes_nothing_and_finds_damage(tmp_path: Path) -> None:
    data, place = tmp_path / "data", tmp_path / "backup"
    run("query", "REMEMBER (:Memory {text: 'tea'})", "--data", data)
    run_json("backup", place, "--data", data)
    (row,) = run_json("restore", place, "--rehearse", "--data", tmp_path / "unused")
    assert (row["tenant"], row["position"], row["items"]) == ("default", 1, 1)
    assert not (tmp_path / "unused").exists()

    (records,) = place.glob("tenants/default/*.records")
    records.write_bytes(records.read_bytes()[:-1] + b"?")
    result = run("restore", place, "--rehearse", "--data", data)
    assert (result.exit_code, "BACKUP_DAMAGED" in result.stderr) == (ExitCode.FAILED, True)


@pytest.mark.parametrize("target", ["backups", "DATA/backups", "nowhere://bucket"])
def test_server_does_not_start_with_an_unusable_target(tmp_path: Path, target: str) -> None:
    result = run("serve", "--data", tmp_path, "--set", f"backup.target={target.replace('DATA', str(tmp_path))}")
    assert (result.exit_code, "bucket" in result.stderr) == (ExitCode.FAILED, True)


def test_file_url_is_checked_like_a_path(tmp_path: Path) -> None:
    data = tmp_path / "data"
    for path, is_refused in (("backups", True), (data / "backups", True), (tmp_path / "backups", False)):
        assert bool(find_backup_problems(Settings(data=data, backup={"target": f"file://{path}"}))) == is_refused, path
