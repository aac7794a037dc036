"""A command that only talks to a server imports no engine, which would take longer than its request."""

import shlex
import subprocess
import sys

import pytest

import memql
from server.cli.main import COMMANDS
from server.cli.options import ExitCode
from tests.harness.repository import ROOT
from tests.harness.servers.opened_directory import SETTINGS, forked_program

pytestmark = pytest.mark.slow

PROGRAM = """
import sys, memql.__main__
try:
    memql.__main__.main()
finally:
    print("\\nmodules:", *sys.modules)
"""
SHARED_MODULES = (
    # The settings, the lock of a data directory, and the clock.
    "engine.graph_engines",
    "engine.limits",
    "engine.database.journal.directory_lock",
    "engine.runtime.clock",
    "engine.runtime.durable_files",
    "engine.runtime.refusals",
    # Plain descriptions of items, which need no store.
    "engine.model.documents",
    "engine.model.events",
    "engine.model.item_names",
    "engine.model.local_time",
    "engine.model.references",
    "engine.model.state",
)
"""The small modules of `engine` that the command line shares with it."""
LIBRARIES = {"kuzu", "ladybug", "lancedb", "tantivy", "numpy", "pyarrow", "onnxruntime", "strawberry", "uvicorn"}

TYPES = "type Tea @node { name: String! @unique }"
REQUESTS = {
    "search": "tea",
    "context": "tea",
    "show": "{memory}",
    "query": "'RETURN 1'",
    "sync-table": "Tea {folder}/teas.csv --key name",
    "typedefs infer": "",
    "typedefs apply": "{folder}/types.graphql",
    "export": "{folder}/export.jsonl",
    "evaluate": "{folder}/questions.jsonl",
    "streams": "",
    "shell": "",
    "consolidate": "--dry-run",
    "undo": "{position} --dry-run",
    "erase": "--owner ann --dry-run",
    "receipts key": "",
    "insights update": "--dry-run",
    "labels show": "",
    "calls show": "",
    "retention list": "",
    "describe": "'RETURN 1'",
    "catalog": "",
    "keys list": "",
    "accounts list": "",
    "teams list": "",
    "tenants list": "",
}
"""The arguments of each such command. A group has a module of its own, so one of its commands stands for the others."""
OTHER_COMMANDS = {
    # They serve, or work on the files of a data directory.
    *("serve", "mcp", "cluster", "doctor", "backup", "restore", "verify", "recover", "rebuild"),
    # It checks each line as the engine would, before it sends any.
    "import",
    # They need no server, or start one.
    *("check", "fmt", "codegen", "schema", "setup", "settings", "attach", "hook", "embedder", "parser", "model"),
}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """Yield the values for `REQUESTS`, while a server has a memory."""
    folder = tmp_path_factory.mktemp("commands")
    (folder / "teas.csv").write_text("name\nSencha\n")
    (folder / "types.graphql").write_text(TYPES)
    (folder / "questions.jsonl").write_text('{"question": "tea", "evidence": ["tea"]}\n')

    with memql.open(folder / "data", settings=SETTINGS, program=forked_program()) as db:
        db.apply_typedefs(TYPES)
        db.execute("CREATE (:Pot {name: 'Kyusu'})")
        memory = db.user("ann").remember("Ann drinks green tea.")
        yield {"folder": folder, "memory": memory.id, "position": db.graphql("{ position }")["position"]}


def test_every_command_is_listed():
    listed = {name.split()[0] for name in REQUESTS} | OTHER_COMMANDS
    assert listed == {name.split()[0] for _, name, _ in COMMANDS}


@pytest.mark.parametrize(("name", "words"), [*REQUESTS.items(), ("export", "{folder}/export.graphml")])
def test_command_for_a_server_imports_no_engine(server, name, words):
    arguments = [word.format(**server) for word in shlex.split(words)]
    command = [sys.executable, "-c", PROGRAM, *name.split(), *arguments, f"--data={server['folder'] / 'data'}"]
    # Only the shell reads its input.
    result = subprocess.run(command, cwd=ROOT, input="RETURN 1;\n", capture_output=True, text=True, check=False)
    assert result.returncode == ExitCode.OK, result.stderr

    modules = set(result.stdout.rpartition("modules:")[2].split())
    assert "server.cli.connection" in modules
    engine_modules = {module for module in modules if module.startswith("engine.")}
    # A module brings its packages with it.
    allowed = {module for module in engine_modules if any(f"{it}.".startswith(f"{module}.") for it in SHARED_MODULES)}
    assert engine_modules == allowed
    assert not modules & LIBRARIES
