"""The command `memql erase`."""

import json
import shutil
import subprocess

import pytest

from server.cli.options import ExitCode
from server.installation import PROGRAM
from tests.harness.clients.command_line import CommandLine, memql
from tests.harness.files import find_in_files

__all__ = ["memql"]

LANE = {"content": "Aunt Quibble lives at 12 Frobnicate Lane.", "author": "Ada", "stream": "tea"}
PUMP = {"content": "The pump was repaired.", "author": "Bo", "stream": "tea"}


@pytest.mark.slow
def test_import_is_erased_by_its_file(memql: CommandLine, monkeypatch) -> None:
    """A dry run lists the items with their reasons, and erases nothing. What another file brought stays."""
    monkeypatch.setenv("MEMQL_LIMITS__SMALL_TENANT_ITEMS", "0")  # so that all stores have files
    path, other_path = memql.write_file("talk.jsonl", LANE), memql.write_file("more.jsonl", PUMP)
    assert memql.run("import", path, other_path).exit_code == ExitCode.OK
    result = memql.run("erase", "--import", path, "--dry-run", "--format", "json")
    assert result.exit_code == ExitCode.OK, result.output
    rows = json.loads(result.stdout)
    assert {(row["reason"], row["text"]) for row in rows if row["kind"] != "Entity"} == {
        ("selected", LANE["content"]), ("derived", LANE["content"]),
        ("derived", "Aunt Quibble lives in 12 Frobnicate Lane"),
    }  # fmt: skip
    assert "Frobnicate Lane" in {row["text"] for row in rows if row["reason"] == "unnamed"}
    result = memql.run("erase", "--import", path, "--yes")
    assert result.exit_code == ExitCode.OK, result.output
    assert [event["content"] for event in memql.events("tea") if event] == [PUMP["content"]]
    assert find_in_files(memql.data, "frobnicate") == []


@pytest.mark.slow
def test_receipts_are_verified_without_the_server(memql: CommandLine, monkeypatch, tmp_path) -> None:
    """Each request has one. They have no text, author or reason, and a changed one is refused."""
    monkeypatch.setenv("MEMQL_LIMITS__ERASED_ITEMS", "1")
    memql.run("import", memql.write_file("talk.jsonl", *({**each, "author": "Zuzzle"} for each in (LANE, PUMP))))
    file, key = tmp_path / "receipt", tmp_path / "key.pem"
    erase = ("erase", "--author", "Zuzzle", "--reason", "Zuzzle asked", "--yes", "--receipt")
    assert memql.run(*erase, str(tmp_path / "missing" / "receipt")).exit_code == ExitCode.FAILED
    assert memql.run(*erase, str(file)).exit_code == ExitCode.OK
    key.write_text(memql.run("receipts", "key").stdout, "utf-16", newline="\r\n")  # as PowerShell saves it
    shutil.rmtree(memql.data)
    receipts = file.read_text().split()

    def verify(*lines: str):
        file.write_text("\n".join(lines))
        command = [*PROGRAM, "receipts", "verify", file, "--public-key", key]
        return subprocess.run(command, capture_output=True, text=True, check=False)

    result = verify(*receipts)
    assert result.returncode == ExitCode.OK, result.stderr
    assert sum(id_.startswith("evt_") for claims in json.loads(result.stdout) for id_ in claims["ids"]) == 2
    assert not any(word in result.stdout for word in ("Zuzzle", "Quibble", "pump"))
    assert verify(receipts[0]).returncode == ExitCode.PARTLY
    forged = verify(f"{receipts[-1].rpartition('.')[0]}.{receipts[0].rpartition('.')[2]}")
    assert (forged.returncode, "was changed" in forged.stderr) == (ExitCode.FAILED, True)


def test_erasure_must_be_confirmed(memql: CommandLine) -> None:
    assert memql.run("erase", "evt_x").exit_code == ExitCode.USAGE
    assert memql.run("erase", "--dry-run").exit_code == ExitCode.USAGE
    assert memql.run("erase", "evt_x", "--author", "Ada", "--yes").exit_code == ExitCode.USAGE
