"""Run commands of `memql`, and write and read the memories by which tests check a backup."""

import json
from pathlib import Path
from typing import Any

from typer.testing import CliRunner, Result

from server.cli.main import app
from server.cli.options import ExitCode

REMEMBER = "mutation ($text: String!) { remember(input: {text: $text, idempotencyKey: $text}) { __typename } }"


def run(*words: str | Path, **environment: str) -> Result:
    return CliRunner(env={"MEMQL_EMBEDDER": "none", **environment}).invoke(app, [str(word) for word in words])


def run_json(*words: str | Path, **environment: str) -> Any:
    result = run(*words, "--format", "json", **environment)
    assert result.exit_code == ExitCode.OK, result.output
    return json.loads(result.stdout)


def read_texts(data: Path, tenant: str, **environment: str) -> list[str]:
    """Return the texts of all memories in the tenant."""
    query = "MATCH (m:Memory) RETURN m.text AS text ORDER BY text"
    rows = run_json("query", query, "--data", data, "--tenant", tenant, **environment)["rows"]
    return [row["text"] for row in rows]
