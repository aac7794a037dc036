"""The command line on a data directory of the test, and inputs for its imports."""

import json
import os
import subprocess
from collections.abc import Mapping
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner, Result

from engine.environment import Environment
from engine.limits import Limits
from engine.model.key_scopes import item_scope
from engine.model.principal import Principal
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from server.cli.main import app
from server.cli.options import ExitCode
from tests.harness.embedding_api import Api
from tests.harness.servers.forked_process import ForkedProcess, shared_fork_server


class CommandLine:
    """Runs the command line on a data directory in the test's folder."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.data = folder / "data"

    def run(self, *arguments: str | Path, stdin: bytes | None = None) -> Result:
        return CliRunner().invoke(app, [*map(str, arguments), "--data", str(self.data)], input=stdin)

    def import_files(
        self, *arguments: str | Path, stdin: bytes | None = None, code: ExitCode = ExitCode.OK
    ) -> list[dict[str, Any]]:
        """Run `memql import`, check its exit code, and return its counts, one row for each file."""
        result = self.run("import", *arguments, "--no-wait", "--format", "json", stdin=stdin)
        assert result.exit_code == code, result.output
        rows: list[dict[str, Any]] = json.loads(result.stdout)
        return rows

    def write_file(self, name: str, *lines: Mapping[str, Any] | str) -> Path:
        path = self.folder / name
        texts = (line if isinstance(line, str) else json.dumps(line) for line in lines)
        path.write_text("".join(f"{line}\n" for line in texts), "utf-8")
        return path

    def events(self, stream: str) -> list[dict[str, Any]]:
        """Read the events of a stream directly from the engine."""
        principal = Principal("local", admin=True)
        tenants = TenantRegistry(self.data, Environment(SystemClock(), Limits()))
        with closing(tenants), tenants.use("default") as tenant:
            assert isinstance(tenant, Tenant)

            def read_stream(view: Any) -> Any:
                root = view.index.root_by_key(item_scope("Stream", principal.id), stream)
                page = view.page(("Event",), limit=1_000, stream=root) if root else []
                return [dict(state.properties) for state in page]

            result = tenant.read_sync(read_stream, principal)
            assert isinstance(result, list)
            return result


@pytest.fixture
def memql(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> CommandLine:
    for name in [name for name in os.environ if name.startswith("MEMQL_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("MEMQL_EMBEDDER", "none")
    monkeypatch.setenv("MEMQL_FACT_EXTRACTOR", "rules")
    return CommandLine(tmp_path)


def counts(row: Mapping[str, Any]) -> tuple[int, int, int]:
    """Return how many lines were recorded, known before, and refused."""
    return row["recorded"], row["known"], row["refused"]


def message(id_: str, parent: str | None, *parts: Any, role: str = "user", **fields: Any) -> dict[str, Any]:
    """Build a node of a conversation as ChatGPT exports it. Without `parts` and `fields` it has no message."""
    content = {"content_type": "text", "parts": list(parts)}
    body = {"id": id_, "author": {"role": role}, "content": content, **fields} if parts or fields else None
    return {"id": id_, "message": body, "parent": parent, "children": []}


def conversation(id_: str, title: str | None, *nodes: dict[str, Any], last_node: str | None) -> dict[str, Any]:
    """Build a conversation as ChatGPT exports it, and link its nodes."""
    for node in nodes:
        node["children"] = [other["id"] for other in nodes if other["parent"] == node["id"]]
    return {
        "title": title,
        "conversation_id": id_,
        "create_time": 1_770_000_000.5,
        "current_node": last_node,
        "mapping": {node["id"]: node for node in nodes},
    }


def start_command(memql: CommandLine, *arguments: str, **files: int) -> ForkedProcess:
    options = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, **files}
    return shared_fork_server().start("server.cli", *arguments, "--data", str(memql.data), **options)


def try_model(api: Api, *words: str) -> Result:
    options = ("--set", "language_model=openai", "--set", f"llm.base_url={api.url}", "--set", "llm.attempts=1")
    return CliRunner().invoke(app, ["model", "try", *words, *options], env={"COLUMNS": "200"})
