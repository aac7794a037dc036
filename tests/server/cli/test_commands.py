"""The commands: their output and exit codes; and the whole server, killed and restarted."""

import json
import os
import re
import signal
import socket
import sqlite3
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import httpx
import pytest
from typer.testing import CliRunner, Result

from engine.database.journal.directory_lock import DirectoryLock
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Remember
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from server.cli.main import app
from server.cli.options import ExitCode
from tests.harness.repository import ROOT
from tests.harness.waiting import MAX_SECONDS


@pytest.fixture
def data(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a data directory that no process uses, with one tenant of five records. Commands don't embed them."""
    monkeypatch.setenv("MEMQL_EMBEDDER", "none")
    folder = tmp_path / "data"
    registry = TenantRegistry(folder, Environment(SystemClock(), Limits()))
    with closing(registry) as tenants, tenants.use("notes") as tenant:
        assert isinstance(tenant, Tenant)
        for n in range(5):
            receipt = tenant.write_sync(Remember(text=f"fact {n}"), Principal("usr_me"))
            assert isinstance(receipt, Receipt)
    return folder


def run(*words: str | Path) -> Result:
    return CliRunner().invoke(app, [str(word) for word in words])


def damage_record(data: Path, position: int) -> None:
    """Change one byte of a record, as a failing disk would."""
    with closing(sqlite3.connect(data / "tenants" / "notes" / "journal.db")) as db:
        (header,) = db.execute("SELECT header FROM records WHERE position = ?", (position,)).fetchone()
        header = header[:20] + bytes([header[20] ^ 1]) + header[21:]
        db.execute("UPDATE records SET header = ? WHERE position = ?", (header, position))
        db.commit()


def test_verify_reads_every_record_of_an_intact_journal(data: Path) -> None:
    result = run("verify", "--data", data, "--format", "json")
    assert result.exit_code == ExitCode.OK, result.output
    (row,) = json.loads(result.stdout)
    assert (row["tenant"], row["records"], row["position"], row["verdict"]) == ("notes", 5, 5, "sound")


def test_verify_reports_the_first_damaged_position(data: Path) -> None:
    """The exit code reports the damage too."""
    damage_record(data, 3)
    result = run("verify", "--data", data, "--tenant", "notes")
    assert result.exit_code == ExitCode.DAMAGE
    assert "damaged at position 3: it does not follow from the record before it" in result.stdout
    assert result.stdout.startswith("tenant  records  position")


@pytest.mark.slow
def test_recover_needs_confirmation_and_keeps_the_evidence(data: Path) -> None:
    """It prints the last readable position before and after. The remaining journal is sound, and lost positions are
    never reused."""
    assert "Nothing to do" in run("recover", "--data", data, "--tenant", "notes").stdout
    damage_record(data, 4)
    result = run("recover", "--data", data, "--tenant", "notes")
    assert result.exit_code == ExitCode.DAMAGE
    assert "damaged at position 4" in result.stdout
    assert "ends at position 3" in result.stdout
    assert run("verify", "--data", data).exit_code == ExitCode.DAMAGE

    result = run("recover", "--data", data, "--tenant", "notes", "--accept-loss")
    assert result.exit_code == ExitCode.OK, result.output
    assert "continues from position 3: positions 4 to 5 are lost" in result.stdout
    assert (Path(result.stdout.strip().rpartition("The evidence is in ")[2].replace("\n", "")) / "journal.db").is_file()
    (row,) = json.loads(run("verify", "--data", data, "--format", "json").stdout)
    assert (row["records"], row["position"], row["verdict"].partition(";")[0]) == (4, 6, "sound")


def test_rebuild_restores_a_deleted_store(data: Path) -> None:
    """One store, or all of them by default."""
    for path in (data / "tenants" / "notes").glob("graph.kuzu*"):
        path.unlink()
    result = run("rebuild", "--data", data, "texts")
    assert (result.exit_code, result.stdout) == (ExitCode.OK, "notes: rebuilt texts up to position 5\n")
    assert run("rebuild", "--data", data).stdout == "notes: rebuilt graph, vectors, texts up to position 5\n"
    assert "did you mean `graph`?" in run("rebuild", "--data", data, "grahp").stderr


def test_tenants_are_listed_and_deleted(data: Path) -> None:
    """A tenant is deleted only with `--yes`, and then with all of its data."""
    (row,) = json.loads(run("tenants", "list", "--data", data, "--format", "json").stdout)
    assert (row["tenant"], row["position"]) == ("notes", 5)
    assert row["bytes"] > 10_000
    assert run("tenants", "delete", "notes", "--data", data).exit_code == ExitCode.USAGE
    assert run("tenants", "delete", "notse", "--data", data, "--yes").exit_code == ExitCode.FAILED
    assert run("tenants", "delete", "notes", "--data", data, "--yes").stdout == "notes is deleted\n"
    assert run("tenants", "list", "--data", data).stdout == ""


@pytest.mark.parametrize("command", [["rebuild"], ["tenants", "list"], ["serve"]])
def test_data_directory_in_use_is_refused(data: Path, command: list[str]) -> None:
    """The error names the process that has locked it."""
    lock = DirectoryLock.acquire(data, "memql serve")
    assert isinstance(lock, DirectoryLock)
    with closing(lock):
        result = run(*command, "--data", data, "--set", "port=0")
    assert result.exit_code == ExitCode.FAILED
    assert f"in use by process {os.getpid()} (memql serve)" in result.stderr


@pytest.mark.parametrize(
    ("words", "sentence"),
    [
        (["verify", "--tenant", "nots"], "there is no tenant `nots` (did you mean `notes`?)"),
        (
            ["serve", "--host", "0.0.0.0"],
            "`0.0.0.0` can be reached from other machines, and keys would travel in the clear",
        ),
        (["serve", "--host", "example.org"], "`example.org` can be reached from other machines"),
        (["serve", "--port", "0", "--set", "tenant=No"], "`No` cannot be a tenant's name"),
        (["serve", "--port", "x"], "`port` must be a whole number"),
    ],
)
def test_invalid_option_is_explained(data: Path, words: list[str], sentence: str) -> None:
    """In one sentence, without a traceback."""
    result = run(*words, "--data", data)
    assert result.exit_code == ExitCode.FAILED
    assert sentence in result.stderr


def test_port_in_use_is_reported(data: Path) -> None:
    """The error names the option that chooses another port."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        result = run("serve", "--data", data, "--port", str(listener.getsockname()[1]))
    assert result.exit_code == ExitCode.FAILED
    assert "PORT_TAKEN" in result.stderr
    assert "--port" in result.stderr


def test_data_path_without_data_is_refused(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("x")
    result = run("serve", "--port", "0", "--data", tmp_path / "file")
    assert result.exit_code == ExitCode.FAILED
    assert "can't be used: " in result.stderr
    for command in (["verify"], ["rebuild"], ["backup", tmp_path / "backup"]):
        result = run(*command, "--data", tmp_path / "elsewhere")
        assert (result.exit_code, "there are no tenants in" in result.stderr) == (ExitCode.FAILED, True)


@pytest.mark.slow
def test_help_and_settings_import_no_heavy_modules() -> None:
    """They respond at once, because they import no store, no web server and no GraphQL."""
    script = (
        "import sys; from typer.testing import CliRunner; from server.cli.main import app; "
        "CliRunner().invoke(app, ['--help']); before = {*sys.modules}; CliRunner().invoke(app, ['settings']); "
        "heavy = {'kuzu', 'lancedb', 'tantivy', 'strawberry', 'graphql', 'uvicorn', 'starlette', 'numpy', 'pyarrow'}; "
        "assert not heavy & {*sys.modules}, heavy & {*sys.modules}; assert 'pydantic' not in before"
    )
    subprocess.run([sys.executable, "-c", script], cwd=ROOT, check=True)


def test_schema_command_prints_the_schema_file() -> None:
    assert run("schema").stdout == (ROOT / "schema.graphql").read_text("utf-8")


# The whole server


@pytest.fixture
def start_server(tmp_path: Path) -> Iterator[Callable[[], tuple[subprocess.Popen[str], str]]]:
    """Return a function that starts `memql serve` on a free port. It returns the process and the URL that the process
    printed."""
    processes: list[subprocess.Popen[str]] = []

    def start() -> tuple[subprocess.Popen[str], str]:
        arguments = ["serve", "--port", "0", "--data", str(tmp_path / "data")]
        environ = {key: value for key, value in os.environ.items() if not key.startswith("MEMQL_")}
        environ["MEMQL_EMBEDDER"] = "none"
        process = subprocess.Popen(
            [sys.executable, "-m", "server.cli", *arguments],
            cwd=ROOT, env=environ, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True,
        )  # fmt: skip
        processes.append(process)
        assert process.stdout
        first_line = process.stdout.readline()
        url_match = re.search(r"http://\S+/graphql", first_line)
        assert url_match, first_line
        return process, url_match[0]

    yield start
    for process in processes:
        process.kill()
        process.communicate(timeout=MAX_SECONDS)


def run_operation(url: str, query: str, **variables: Any) -> dict[str, Any]:
    body = httpx.post(url, json={"query": query, "variables": variables}, timeout=MAX_SECONDS).json()
    assert "errors" not in body, body
    data: dict[str, Any] = body["data"]
    return data


RECORD_MUTATION = """
    mutation ($content: String!) {
        recordEvents(input: {stream: {key: "talk"}, events: [{content: $content, externalKey: "m1"}]}) {
            ... on RecordEventsPayload { position events { id content } }
        }
    }
"""
SEARCH_QUERY = """
    query ($text: String!, $atLeast: Position) {
        search(input: {text: $text, kinds: "Event", atLeast: $atLeast}) {
            position edges { node { id } sources { id content } }
        }
    }
"""


@pytest.mark.slow
def test_acknowledged_event_survives_a_crash(start_server: Callable[[], tuple[Any, str]]) -> None:
    """A search finds the event right after it was written, and again after `kill -9` and a restart."""
    process, url = start_server()
    payload = run_operation(url, RECORD_MUTATION, content="The lighthouse keeper paints at night.")["recordEvents"]
    (event,) = payload["events"]
    expected = [{"node": {"id": event["id"]}, "sources": [event]}]
    result = run_operation(url, SEARCH_QUERY, text="who paints?", atLeast=payload["position"])["search"]
    assert result["edges"] == expected
    process.send_signal(signal.SIGKILL)
    process.wait(timeout=MAX_SECONDS)

    process, url = start_server()
    result = run_operation(url, SEARCH_QUERY, text="lighthouse keepers", atLeast=payload["position"])["search"]
    assert result["edges"] == expected
    process.send_signal(signal.SIGINT)
    assert process.wait(timeout=MAX_SECONDS) == 0
    _, url = start_server()
    # The position may have advanced since, because the event was consolidated into a memory.
    assert run_operation(url, "{ position }")["position"] >= result["position"] >= payload["position"]
