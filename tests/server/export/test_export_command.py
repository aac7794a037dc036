"""The command `memql export`, and the import of what it wrote: with a running server and without one."""

import json
from pathlib import Path
from typing import Any

import httpx
import pytest

from server.cli.options import ExitCode
from tests.harness.clients.backup_commands import run, run_json
from tests.harness.servers.serve_command import run_server
from tests.harness.waiting import MAX_SECONDS

ANSWER = "{ answer: %s { __typename ... on Receipt { position ids } ... on Error { message } } }"


def read_lines(path: Path) -> list[dict[str, Any]]:
    return [json.loads(line) for line in path.read_text("utf-8").splitlines()]


@pytest.mark.slow
def test_export_makes_the_same_tenant(tmp_path: Path) -> None:
    """Each export of it has the same bytes, and earlier times have the same data."""
    data, file, copy = tmp_path / "data", tmp_path / "team.jsonl", tmp_path / "copy.jsonl"
    with run_server(data) as url:

        def write(mutation: str) -> dict[str, Any]:
            response = httpx.post(url, json={"query": f"mutation {ANSWER % mutation}"}, timeout=MAX_SECONDS).json()
            answer: dict[str, Any] = response["data"]["answer"]
            assert "ids" in answer, answer
            return answer

        memory = write('remember(input: {text: "green tea", domain: ORGANIZATION})')
        write('remember(input: {text: "a secret"})')
        write(f'correctItem(input: {{id: "{memory["ids"][0]}", set: {{text: "black tea"}}}})')
        assert run("export", file, "--data", data).exit_code == ExitCode.OK

        # Into another tenant of the running server
        assert "TENANT_EXISTS" in run("import", file, "--data", data).stderr
        (row,) = run_json("import", file, "--data", data, "--tenant", "copy")
        assert (row["tenant"], row["position"]) == ("copy", 3)
        assert run("export", "--data", data, "--tenant", "copy").stdout_bytes == file.read_bytes()
        first_change = read_lines(file)[1]
        query = f"AS OF datetime'{first_change['recordedAt']}' MATCH (m:Memory) RETURN m.text AS text"
        rows = run_json("query", query, "--data", data, "--tenant", "copy")["rows"]
        assert rows == [{"text": "green tea"}]

        # By somebody who may not see everything
        key = run("keys", "create", "ben", "--principal", "ben", "--data", data).stdout.strip()
        assert run("export", copy, "--url", url.removesuffix("/graphql"), MEMQL_KEY=key).exit_code == ExitCode.OK
        header, *changes, _ = read_lines(copy)
        assert header["complete"] is False
        assert [line["item"]["properties"]["text"] for line in changes] == ["green tea", "black tea"]
        refusal = run("import", copy, "--data", data, "--tenant", "ben")
        assert (refusal.exit_code, "PARTIAL_EXPORT" in refusal.stderr) == (ExitCode.FAILED, True)
        assert run("export", copy, "--current", "--data", data).exit_code == ExitCode.OK
        assert [line["item"]["properties"]["text"] for line in read_lines(copy)[1:-1]] == ["a secret", "black tea"]

    # On another machine
    other_data = tmp_path / "other"
    assert run_json("import", file, "--data", other_data, "--dry-run")[0]["position"] == 3
    run_json("import", file, "--data", other_data)
    assert run("export", copy, "--data", other_data).exit_code == ExitCode.OK
    assert copy.read_bytes() == file.read_bytes()


def test_failed_export_leaves_the_file_as_it_was(tmp_path: Path) -> None:
    file = tmp_path / "team.jsonl"
    file.write_text("before", "utf-8")
    assert run("export", file, "--url", "http://127.0.0.1:1").exit_code == ExitCode.FAILED
    assert [(path.name, path.read_text("utf-8")) for path in tmp_path.iterdir()] == [("team.jsonl", "before")]
