"""A client that a process inherits by a fork gives each user their own responses."""

import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import pytest

import memql
from tests.harness.clients import forking_programs
from tests.harness.clients.forking_programs import REQUESTS, SECONDS, USERS, to_memory
from tests.harness.servers.opened_directory import SETTINGS, forked_program, memql_server
from tests.releases.release_files import PROGRAMS

__all__ = ["memql_server"]


@pytest.fixture(scope="module")
def directory(memql_server):
    for user in USERS:
        memql_server.user(user).remember(to_memory(user))
    return memql_server.path


@pytest.fixture
def run(directory, tmp_path):
    def run_program(name, exit_code=0):
        command = [sys.executable, "-m", forking_programs.__name__, name, directory]
        environment = os.environ | {"PROGRAM": json.dumps(forked_program()), "TMPDIR": str(tmp_path)}
        process = subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=2 * SECONDS, check=False
        )
        assert process.returncode == exit_code, process.stderr
        return process.stdout

    return run_program


@pytest.mark.parametrize(
    "program", ["opened", "own_http_client", "asynchronous", "error_in_worker", "live_query", "held_locks"]
)
def test_workers_of_multiprocessing_use_the_client(run, program):
    run(program)


def test_workers_use_a_generated_client(run, tmp_path):
    arguments = "codegen", PROGRAMS / "client_operations.graphql", "--out", tmp_path / "client"
    subprocess.run([*forked_program(), *arguments], check=True)
    run("generated")


def test_preloaded_workers_of_gunicorn_keep_users_apart(directory, tmp_path):
    """Workers end after some requests, and others are forked."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        options = "--preload", "--workers=3", "--max-requests=10", f"--bind=fd://{listener.fileno()}"
        application = f"{forking_programs.__name__}:create_application({str(directory)!r})"
        command = [sys.executable, "-m", "gunicorn", *options, "--no-control-socket", application]
        http = httpx.Client(base_url=f"http://127.0.0.1:{listener.getsockname()[1]}", timeout=SECONDS, trust_env=False)
        with http, subprocess.Popen(command, cwd=tmp_path, pass_fds=[listener.fileno()]) as gunicorn:
            try:
                with ThreadPoolExecutor(6) as threads:
                    responses = list(threads.map(lambda user: http.get(user).raise_for_status().json(), REQUESTS))
            finally:
                gunicorn.terminate()
    assert [text for _, text in responses] == list(map(to_memory, REQUESTS))
    assert len({pid for pid, _ in responses}) > 3


def test_temporary_directory_outlasts_a_child_but_not_a_killed_parent(run, tmp_path):
    path = Path(run("temporary_directory", -signal.SIGKILL))
    assert path.parent == tmp_path
    deadline = time.monotonic() + SECONDS
    while path.exists() and time.monotonic() < deadline:
        time.sleep(0.05)
    assert not path.exists()


async def test_copy_of_a_temporary_directory_is_kept(tmp_path):
    original = memql.open_async()
    copy = shutil.copytree(original.path, tmp_path / "copy")
    await original.aclose()
    memql.open(copy, settings=SETTINGS, program=forked_program()).close()
    assert (original.path.exists(), copy.exists()) == (False, True)
