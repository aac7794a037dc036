"""The command `memql erase`."""

import json

from server.cli.options import ExitCode
from tests.harness.files import find_in_files
from tests.server.cli.test_import import CommandLine, memql

__all__ = ["memql"]

LANE = {"content": "Aunt Quibble lives at 12 Frobnicate Lane.", "author": "Ada", "stream": "tea"}
PUMP = {"content": "The pump was repaired.", "author": "Bo", "stream": "tea"}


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


def test_erasure_must_be_confirmed(memql: CommandLine) -> None:
    assert memql.run("erase", "evt_x").exit_code == ExitCode.USAGE
    assert memql.run("erase", "--dry-run").exit_code == ExitCode.USAGE
    assert memql.run("erase", "evt_x", "--author", "Ada", "--yes").exit_code == ExitCode.USAGE
