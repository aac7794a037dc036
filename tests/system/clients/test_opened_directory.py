"""Programs that open one directory share its server, which ends with the last of them."""

import json
import os
import signal
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

import memql
from engine.database.journal.directory_lock import DirectoryLock
from memql.client import UnavailableError
from memql.client.local_server import LocalServer
from tests.harness.repository import ROOT
from tests.harness.servers.opened_directory import SETTINGS, forked_program
from tests.harness.servers.serve_command import run_server
from tests.harness.waiting import wait_until

PROGRAM = """
import sys, memql
with memql.open(sys.argv[1], settings={"embedder": "none"}) as db:
    for line in sys.stdin:
        db.user("ann").remember(line.strip())
        print(db.url, len(db.user("ann").memories()), flush=True)
"""


def open_directory(path=None, **settings):
    return memql.open(path, settings=SETTINGS | settings, program=forked_program())


def find_processes(directory):
    """Return the processes that have the directory among their arguments."""
    pids = []
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            pids += [int(path.parent.name)] if str(directory).encode() in path.read_bytes() else []
        except OSError:  # It has ended.
            continue
    return pids


def read_server_pid(directory):
    return json.loads((directory / "lock").read_text())["pid"]


def is_free(directory):
    lock = DirectoryLock.acquire(directory, "test")
    return isinstance(lock, DirectoryLock) and not lock.close()


def remember(program, text):
    print(text, file=program.stdin, flush=True)
    url, count = program.stdout.readline().split()
    return url, int(count)


def test_programs_go_on_when_others_end_or_are_killed(tmp_path):
    """They start at the same time, so any may be the parent of the server. The last one is killed too."""
    with ExitStack() as stack:
        options = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True, "start_new_session": True}
        command = [sys.executable, "-c", PROGRAM, str(tmp_path)]
        programs = [stack.enter_context(subprocess.Popen(command, cwd=ROOT, **options)) for _ in range(3)]
        answers = [remember(program, f"note {number}") for number, program in enumerate(programs)]
        url = answers[0][0]
        assert answers == [(url, 1), (url, 2), (url, 3)]
        assert len(find_processes(tmp_path)) == 4

        parent = int(Path(f"/proc/{read_server_pid(tmp_path)}/stat").read_text().rpartition(")")[2].split()[1])
        starter, second, last = sorted(programs, key=lambda program: program.pid != parent)
        os.killpg(starter.pid, signal.SIGKILL)
        starter.wait()
        assert remember(second, "after the kill") == (url, 4)
        second.stdin.close()
        assert second.wait() == 0
        assert remember(last, "after the end") == (url, 5)
        last.kill()
    wait_until(lambda: not find_processes(tmp_path))


def test_closing_ends_the_server_and_keeps_the_data(tmp_path):
    with open_directory(tmp_path / "new" / "memory") as db:
        db.user("ann", "Ann").add("I live in Porto.")
    assert is_free(db.path)
    with open_directory(db.path) as again:
        assert "Ann lives in Porto" in str(again.user("ann").profile())


def test_temporary_directory_is_removed():
    with open_directory() as db:
        db.user("ann").remember("tea")
        assert (db.path / "tenants").is_dir()
    assert not db.path.exists()


def test_a_killed_server_is_replaced(tmp_path):
    with open_directory(tmp_path) as db:
        ann = db.user("ann")
        ann.remember("before")
        os.kill(read_server_pid(tmp_path), signal.SIGKILL)
        ann.remember("after")
        assert [row["m.text"] for row in db.query("MATCH (m:Memory) RETURN m.text ORDER BY m.text")] == [
            "after",
            "before",
        ]


def test_commands_see_the_same_data(tmp_path):
    with open_directory(tmp_path) as db:
        db.user("ann").add("The gate code is 4711.")
        command = [*forked_program(), "search", "gate code", "--data", str(tmp_path)]
        assert "4711" in subprocess.run(command, capture_output=True, text=True, check=True).stdout


def test_a_server_that_was_started_by_hand_is_used_and_stays(tmp_path):
    with run_server(tmp_path / "data") as url:
        with memql.open(tmp_path / "data", program=["false"]) as db:
            assert f"{db.url}/graphql" == url
            db.user("ann").remember("tea")
        with memql.connect(url) as db:
            assert len(db.user("ann").memories()) == 1


def test_a_server_may_linger(tmp_path):
    first, second = (
        LocalServer(tmp_path, ["--port=0", "--set=embedder=none"], program=forked_program(), linger=3) for _ in range(2)
    )
    address = first.find()
    first.close()
    assert second.find(start=False) == address
    second.close()
    wait_until(lambda: is_free(tmp_path))


def test_the_next_program_uses_a_server_that_lingers(tmp_path):
    with memql.open(tmp_path, linger=600, settings=SETTINGS, program=forked_program()) as first:
        first.user("ann").remember("tea")
    try:
        # This program could start no server.
        with memql.open(tmp_path, program=["false"]) as second:
            assert [memory.text for memory in second.user("ann").memories()] == ["tea"]
        assert not is_free(tmp_path)
    finally:
        os.kill(read_server_pid(tmp_path), signal.SIGTERM)
    wait_until(lambda: is_free(tmp_path))


def test_a_server_that_lingers_leaves_a_new_directory_at_its_path_alone(tmp_path):
    directory = tmp_path / "memory"
    with memql.open(directory, linger=600, settings=SETTINGS, program=forked_program()) as db:
        db.user("ann").remember("tea")

    moved = directory.rename(tmp_path / "moved")
    directory.mkdir()
    wait_until(lambda: is_free(moved))
    assert not [path for path in directory.rglob("*") if "checkpoint" in path.name]
    with open_directory(moved) as db:
        assert [memory.text for memory in db.user("ann").memories()] == ["tea"]


def test_the_server_of_a_temporary_directory_does_not_linger():
    with memql.open(linger=600, settings=SETTINGS, program=forked_program()) as db:
        db.user("ann").remember("tea")
    assert not db.path.exists()


@pytest.mark.parametrize("linger", [-1, float("nan"), float("inf"), True, "60", None])
def test_linger_must_be_a_number_of_seconds(tmp_path, linger):
    with pytest.raises((TypeError, ValueError), match="`linger`"):
        memql.open(tmp_path, linger=linger, program=["false"])


def test_failures_name_their_cause(tmp_path, monkeypatch):
    with pytest.raises(UnavailableError, match=r"(?s)did not start.*embeder.*SERVER_NOT_STARTED"):
        open_directory(tmp_path, embeder="none")
    with pytest.raises(ValueError, match="the path is empty"):
        open_directory("")
    (tmp_path / "file").touch()
    with pytest.raises(UnavailableError, match=r"file.* can't be used.*DATA_UNUSABLE"):
        open_directory(tmp_path / "file")
    monkeypatch.setattr("memql.client.local_server.BUSY_SECONDS", 0.1)
    lock = DirectoryLock.acquire(tmp_path, "memql rebuild")
    with pytest.raises(UnavailableError, match=r"in use by process \d+ \(memql rebuild\)"):
        open_directory(tmp_path)
    lock.close()


def test_settings_that_differ_from_those_of_the_running_server_are_refused(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    settings = {"limits.read_rows": "500", "create_tenants": "yes", "embedding.minilm_directory": "models"}
    settings |= {"backup.interval_minutes": 30, "tls.key": "none"}
    with open_directory("data", **settings) as first:
        with open_directory("data", **settings) as second:
            assert second.url == first.url

        expected = r"(?s)`limits.read_rows` is 500, not 9.*SETTINGS_DIFFER"
        with pytest.raises(UnavailableError, match=expected) as refusal:
            open_directory("data", **{"limits.read_rows": 9})
        with pytest.raises(UnavailableError, match=r"`language_model` is .*, not ollama"):
            memql.open("data", language_model="ollama", program=["false"])
        with pytest.raises(UnavailableError, match=r"`embeder` is no setting"):
            open_directory("data", embeder="none")

        command = [*forked_program(), "attach", "data", "--set", "limits.read_rows=9"]
        attached = subprocess.run(command, input="\n", capture_output=True, text=True, check=True)
        assert json.loads(attached.stdout)["errors"][0]["extensions"]["code"] == "SETTINGS_DIFFER"

    # The traceback still refers to the refused client, which must not keep the server running.
    assert refusal.traceback
    assert is_free(tmp_path / "data")
