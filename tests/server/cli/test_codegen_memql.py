"""Commands for query files, and the functions that `memql codegen` generates from them: they pass the strictest checks
of their language, and work with a real server."""

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import AddTask, Command, Link, NameEntity, Remember
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from server.cli.main import app
from server.cli.options import ExitCode
from tests.harness.clients.node import find_node
from tests.harness.clients.workspace import run_mypy
from tests.harness.repository import ROOT
from tests.harness.servers.serve_command import run_server

TYPESCRIPT_FOLDER = ROOT / "tests" / "harness" / "npm" / "typescript"

QUERIES = """// memories :many — memories that mention an entity
MATCH (m:Memory)-[r:MENTIONS]->(e:Entity {name: $name})
WHERE m.importance >= $min_importance::float?
   OR $min_importance::float? IS NULL
RETURN m.text AS text, m.recorded_at AS since, m.importance AS importance, m, e {.id, .aliases} AS who, r
ORDER BY text LIMIT $limit
---
// memory :one
MATCH (m:Memory {id: $id}) RETURN m.text AS text, m.valid_to AS until
---
// how_many :one
MATCH (m:Memory) WHERE m.recorded_at > $since RETURN count(*) AS n, avg(m.importance) AS mean
---
// times :one
RETURN date('2026-03-14') AS day, duration($d::duration) AS d, [time('09:26:53+01:00')] AS times,
       localdatetime('2026-03-14T09:26:53.5') AS local, 0.0 / 0.0 AS nan, $any AS value
---
// anything :many
MATCH p = (a)-[r:MENTIONS]->(b) RETURN p, a, b.name AS name ORDER BY name
---
// note :one — creates a memory
REMEMBER (m:Memory {text: $text, tags: $tags::str[]?}) BECAUSE $reason RETURN m.id AS id, m.text AS text
---
// open_tasks :live
MATCH (t:Task {status: 'open'}) RETURN t.title AS title
"""


@dataclass(slots=True)
class Workspace:
    """A directory with sample data and a query file. `memory_id` is the memory "Ada drinks tea"."""

    folder: Path
    memory_id: str

    @property
    def query_file(self) -> Path:
        return self.folder / "notes.memql"

    def run(self, *arguments: str | Path) -> Result:
        data = ["--data", str(self.folder / "data")] if arguments[0] != "fmt" else []
        return CliRunner().invoke(app, [*map(str, arguments), *data])

    def generate_code(self, lang: str, out: str) -> Path:
        result = self.run("codegen", self.query_file, "--lang", lang, "--out", self.folder / out)
        assert result.exit_code == ExitCode.OK, result.stderr
        return self.folder / out


@pytest.fixture(scope="module")
def workspace(tmp_path_factory: pytest.TempPathFactory) -> Workspace:
    folder = tmp_path_factory.mktemp("codegen")
    registry = TenantRegistry(folder / "data", Environment(SystemClock(), Limits()))
    with closing(registry) as tenants, tenants.use("default") as tenant:
        assert isinstance(tenant, Tenant)

        def write_command(command: Command) -> str:
            receipt = tenant.write_sync(command, Principal("local", admin=True))
            assert isinstance(receipt, Receipt), receipt
            return receipt.ids[0]

        entity_id = write_command(NameEntity(name="Ada", aliases=("Countess",)))
        links = (Link(kind="MENTIONS", target=entity_id, weight=0.5),)
        memory_id = write_command(Remember(text="Ada drinks tea", importance=0.75, tags=("drinks",), links=links))
        write_command(Remember(text="Ada writes", links=links))
        write_command(AddTask(title="Buy sencha"))
    (folder / "notes.memql").write_text(QUERIES, "utf-8")
    return Workspace(folder, memory_id)


@pytest.fixture
def server(workspace: Workspace, tmp_path: Path) -> Iterator[str]:
    """Run `memql serve` on a copy of the data, which the test may change, and yield its URL."""
    with run_server(shutil.copytree(workspace.folder / "data", tmp_path / "data")) as url:
        yield url.removesuffix("/graphql")


def run_command(command: list[str], folder: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=300, check=False)


# Commands


@pytest.mark.slow
def test_catalog_file_replaces_server(workspace: Workspace) -> None:
    file = workspace.folder / "catalog.json"
    assert workspace.run("catalog", "--out", file).exit_code == ExitCode.OK
    assert {each["name"] for each in json.loads(file.read_text())["kinds"]} >= {"Memory", "Entity"}
    assert json.loads(workspace.run("catalog").stdout) == json.loads(file.read_text())
    check = CliRunner().invoke(app, ["check", str(workspace.query_file), "--catalog", str(file), "--data", "nowhere"])
    assert check.exit_code == ExitCode.OK
    assert check.stdout.startswith("7 statements in 1 file")
    assert not Path("nowhere").exists()
    (workspace.folder / "empty.json").write_text("{}")
    result = workspace.run("check", workspace.query_file, "--catalog", workspace.folder / "empty.json")
    assert (result.exit_code, "NO_CATALOG" in result.stderr) == (ExitCode.FAILED, True)
    assert (
        workspace.run("check", workspace.query_file, "--catalog", workspace.folder / "missing.json").exit_code
        == ExitCode.USAGE
    )


def test_check_finds_removed_property(workspace: Workspace, tmp_path: Path) -> None:
    """The error shows file, line and column, and a caret marks the property."""
    assert workspace.run("check", workspace.query_file).exit_code == ExitCode.OK
    catalog = json.loads(workspace.run("catalog").stdout)
    memory = next(each for each in catalog["kinds"] if each["name"] == "Memory")
    memory["properties"] = [each for each in memory["properties"] if each["name"] != "importance"]
    catalog_file = tmp_path / "catalog.json"
    catalog_file.write_text(json.dumps(catalog))
    result = workspace.run("check", workspace.query_file, "--catalog", catalog_file)
    assert result.exit_code == ExitCode.FAILED
    lines = result.stderr.splitlines()
    assert lines[0].startswith("error[Q102]")
    assert "`importance`" in lines[0]
    assert lines[1].strip() == f"--> {workspace.query_file}:3:9"
    assert lines[3].endswith("|         ^^^^^^^^^^")


def test_fmt_formats_files(tmp_path: Path) -> None:
    """With --check, files are only reported. A file that can't be formatted stays as it is."""
    file = tmp_path / "a.memql"
    file.write_text("// a :one\nmatch (m:Memory)   return count(*) as n")
    run = CliRunner().invoke
    assert run(app, ["fmt", str(file), "--check"]).exit_code == ExitCode.FAILED
    assert run(app, ["fmt", str(file)]).exit_code == ExitCode.OK
    assert file.read_text() == "// a :one\nMATCH (m:Memory)\nRETURN count(*) AS n\n"
    assert run(app, ["fmt", str(file), "--check"]).exit_code == ExitCode.OK
    unformattable = "MATCH (m) // comment\n WHERE m.id = 1 RETURN m"
    file.write_text(unformattable)
    result = run(app, ["fmt", str(file)])
    assert (result.exit_code, file.read_text()) == (ExitCode.FAILED, unformattable)
    assert f"{file}:1:11" in result.stderr


def test_describe_prints_signature(workspace: Workspace) -> None:
    query = "MATCH (m:Memory {id: $id}) RETURN m.tags AS tags"
    result = workspace.run("describe", query)
    assert [line.split() for line in result.stdout.splitlines()[:3]] == [
        ["what", "name", "type"], ["parameter", "$id", "string", "(inferred)"], ["column", "tags", "string[]?"]
    ]  # fmt: skip
    assert json.loads(workspace.run("describe", query, "--format", "json").stdout)["rows"] == "at most one"
    assert workspace.run("describe", "MATCH (m:Memry) RETURN m").exit_code == ExitCode.FAILED


@pytest.mark.slow
def test_check_finds_outdated_code(workspace: Workspace) -> None:
    """With --check nothing is written. Generating the code again brings it up to date."""
    folder = workspace.generate_code("python", "checked")
    assert "up to date" in workspace.run("codegen", workspace.query_file, "--out", folder, "--check").stdout
    module = folder / "notes.py"
    module.write_text(module.read_text() + "# by hand\n")
    (folder / "runtime.py").unlink()
    result = workspace.run("codegen", workspace.query_file, "--out", folder, "--check")
    assert result.exit_code == ExitCode.FAILED
    assert "notes.py: not up to date, 1 line" in result.stderr
    assert "runtime.py:" in result.stderr
    assert "2 files written" in workspace.run("codegen", workspace.query_file, "--out", folder).stdout
    assert workspace.run("codegen", workspace.query_file, "--out", folder, "--check").exit_code == ExitCode.OK


# Python

USAGE = """
import asyncio
import math
import sys
from datetime import date, datetime, timedelta, timezone

from generated import notes, notes_sync
from generated.errors import NotFoundError
from generated.executors import Executor
from generated.executors_sync import SyncExecutor
from generated.http_executor import HttpExecutor
from generated.http_executor_sync import SyncHttpExecutor
from generated.runtime import Delta, Snapshot, StatementError


async def run_async(url: str, memory_id: str) -> None:
    http = HttpExecutor(url)
    executor: Executor = http
    first, second = await notes.memories(executor, name="Ada", limit=5)
    assert (first.text, second.text) == ("Ada drinks tea", "Ada writes")
    assert (first.importance, second.importance) == (0.75, None)
    assert isinstance(first.since, datetime) and first.since.tzinfo is not None
    assert (first.m.kind, first.m.tags, first.who.aliases) == ("Memory", ["drinks"], ["Countess"])
    assert (first.r.kind, first.r.weight, first.r.source) == ("MENTIONS", 0.5, memory_id)
    important = await notes.memories(executor, name="Ada", min_importance=0.5, limit=5)
    assert [each.text for each in important] == [first.text]
    memory = await notes.memory(executor, id=memory_id)
    assert memory is not None and (memory.text, memory.until) == ("Ada drinks tea", None)
    assert await notes.memory(executor, id="mem_none") is None
    count = await notes.how_many(executor, since=datetime(2020, 1, 1, tzinfo=timezone.utc))
    assert (count.n, count.mean) == (2, 0.75)
    times = await notes.times(executor, d=timedelta(days=1, seconds=1.5), any={"at": [date(2026, 3, 14)]})
    assert (times.day, times.value, math.isnan(times.nan)) == (date(2026, 3, 14), {"at": ["2026-03-14"]}, True)
    assert times.times[0].utcoffset() == timedelta(hours=1)
    assert times.local == datetime(2026, 3, 14, 9, 26, 53, 500_000)
    path, _ = await notes.anything(executor)
    assert (path.a.kind, path.p.nodes[1].properties["name"], path.p.relations[0].kind) == ("Memory", "Ada", "MENTIONS")
    created = await notes.note(http, text="Ben has a shed", reason="he said so", idempotency_key="k1")
    repeated = await notes.note(http, text="Ben has a shed", reason="he said so", idempotency_key="k1")
    assert created == repeated and created.text == "Ben has a shed"
    async for change in notes.open_tasks(http):
        assert isinstance(change, Snapshot)
        assert [each.row.title for each in change.rows] == ["Buy sencha"]
        break
    try:
        await HttpExecutor(url, tenant="none").rows("RETURN 1 AS x", {})
    except NotFoundError as error:
        assert error.problems[0].code == "NOT_FOUND", error
    else:
        raise AssertionError("a query of an unknown tenant succeeded")
    await http.aclose()


def run_sync(url: str, memory_id: str) -> None:
    http = SyncHttpExecutor(url)
    executor: SyncExecutor = http
    assert [each.text for each in notes_sync.memories(executor, name="Ada", limit=1)] == ["Ada drinks tea"]
    assert notes_sync.memory(executor, id="mem_none") is None
    changes = notes_sync.open_tasks(http)
    snapshot = next(changes)
    assert isinstance(snapshot, Snapshot)
    create = "REMEMBER (t:Task {title: $title}) BECAUSE 'of a test' RETURN t.id"
    (task,) = http.write(create, {"title": f"by {sys.version_info}"}, None)
    delta = next(changes)
    assert isinstance(delta, Delta)
    assert [each.row.title for each in delta.added] == [f"by {sys.version_info}"]
    http.write("MATCH (t:Task {id: $id}) FORGET t BECAUSE 'it was a test' RETURN t.id", {"id": task[0]}, None)
    removal = next(changes)
    assert isinstance(removal, Delta)
    assert removal.removed == tuple(each.key for each in delta.added)
    del changes
    try:
        http.rows("RETURN nothing", {})
    except StatementError as error:
        assert "^" in error.problems[0].rendered
    assert notes_sync.note(http, text="Ada has a cat", reason="she said so").text == "Ada has a cat"
    http.close()


asyncio.run(run_async(sys.argv[1], sys.argv[2]))
run_sync(sys.argv[1], sys.argv[2])
"""


@pytest.mark.slow
def test_python_functions_are_typed_and_work(workspace: Workspace, server: str) -> None:
    workspace.generate_code("python", "generated")
    (workspace.folder / "uses.py").write_text(USAGE, "utf-8")
    result = run_mypy(workspace.folder, "generated", "uses.py")
    assert result.returncode == 0, result.stdout
    result = run_command([sys.executable, "-W", "error", "uses.py", server, workspace.memory_id], workspace.folder)
    assert result.returncode == 0, result.stderr


@pytest.mark.parametrize(
    ("statement", "error"),
    [
        ("await notes.memory(executor, id=1)", "incompatible type"),
        ("await notes.memory(executor)", "Missing named argument"),
        ("(await notes.memory(executor, id='a')).text", "union-attr"),
        ("await notes.note(executor, text='', reason='')", "incompatible type"),
        ("(await notes.how_many(executor, since='2026'))", "incompatible type"),
        ("(await notes.memories(executor, name='a', limit=1))[0].nmae", "attr-defined"),
        ("(await notes.memories(executor, name='a', limit=1))[0].text.year", "union-attr"),
    ],
)
@pytest.mark.slow
def test_mypy_finds_wrong_usage(workspace: Workspace, statement: str, error: str) -> None:
    workspace.generate_code("python", "generated")
    imports = "from generated import notes\nfrom generated.executors import Executor\n"
    # Each file has another name: mypy's cache confuses files of the same name, size and time of change.
    file = workspace.folder / f"wrong_{len([*workspace.folder.glob('wrong_*.py')])}.py"
    file.write_text(f"{imports}\n\nasync def f(executor: Executor) -> None:\n    {statement}\n")
    result = run_mypy(workspace.folder, file.name)
    assert result.returncode == 1
    assert error in result.stdout


# TypeScript


@pytest.fixture(scope="module")
def tsc() -> list[str]:
    """Return the command that runs the compiler of the lock file. If it can't be installed, these tests are skipped."""
    node = find_node(TYPESCRIPT_FOLDER, "generated TypeScript is not checked")
    return [node, str(TYPESCRIPT_FOLDER / "node_modules" / "typescript" / "bin" / "tsc")]


TYPESCRIPT_USAGE = """
import { anything, howMany, memories, memory, note, openTasks, times } from "./notes.js";
import { HttpExecutor } from "./http_executor.js";
import { StatementError } from "./runtime.js";
import type { Executor } from "./runtime.js";

declare const process: { argv: string[]; exit(code: number): void };

function assertEqual(actual: unknown, expected: unknown): void {
  const [left, right] = [JSON.stringify(actual), JSON.stringify(expected)];
  if (left !== right) throw new Error(`${left}, not ${right}`);
}

const [, , url = "", id = ""] = process.argv;
const http = new HttpExecutor(url);
const executor: Executor = http;
const [first, second] = await memories(executor, { name: "Ada", limit: 5 });
assertEqual([first?.text, first?.m.tags, first?.r.weight], ["Ada drinks tea", ["drinks"], 0.5]);
assertEqual(second?.importance, null);
assertEqual(first?.who.aliases, ["Countess"]);
assertEqual(Number.isNaN(new Date(first?.since ?? "").getTime()), false);
assertEqual((await memories(executor, { name: "Ada", min_importance: 0.5, limit: 5 })).length, 1);
assertEqual((await memory(executor, { id }))?.until, null);
assertEqual(await memory(executor, { id: "mem_none" }), null);
assertEqual((await howMany(executor, { since: new Date(0) })).n >= 2, true);
const values = await times(executor, { d: "P1D", any: { at: 1 } });
assertEqual([values.day, values.value, Number.isNaN(values.nan)], ["2026-03-14", { at: 1 }, true]);
assertEqual((await anything(executor))[0]?.p.nodes.map((node) => node["kind"]), ["Memory", "Entity"]);
const ben = { text: "Ben has a roof", reason: "he said so", tags: ["roofs"] };
const created = await note(http, ben, { idempotencyKey: "k2" });
assertEqual(await note(http, ben, { idempotencyKey: "k2" }), created);
let task: unknown = null;
let key: string | undefined;
for await (const change of openTasks(http)) {
  if (change.type === "snapshot") {
    assertEqual(change.rows.map((each) => each.row.title), ["Buy sencha"]);
    const create = "REMEMBER (t:Task {title: 'Boil water'}) BECAUSE 'of a test' RETURN t.id";
    task = (await http.write(create, {}, {}))[0]?.[0];
  } else if (change.added.length > 0) {
    assertEqual(change.added.map((each) => each.row.title), ["Boil water"]);
    key = change.added[0]?.key;
    await http.write("MATCH (t:Task {id: $id}) FORGET t BECAUSE 'it was a test' RETURN t.id", { id: task }, {});
  } else {
    assertEqual(change.removed, [key]);
    break;
  }
}
try {
  await new HttpExecutor(url).rows("RETURN nothing", {});
  throw new Error("an invalid query succeeded");
} catch (error) {
  if (!(error instanceof StatementError)) throw error;
  assertEqual(error.problems[0]?.rendered?.includes("^"), true);
}
process.exit(0);
"""


def run_compiler(tsc: list[str], folder: Path) -> subprocess.CompletedProcess[str]:
    shutil.copy(TYPESCRIPT_FOLDER / "tsconfig.json", folder)
    (folder / "package.json").write_text('{"type": "module"}')
    return run_command([*tsc, "-p", ".", "--outDir", "out", "--pretty", "false"], folder)


@pytest.mark.slow
def test_typescript_functions_are_typed_and_work(workspace: Workspace, server: str, tsc: list[str]) -> None:
    folder = workspace.generate_code("ts", "typescript")
    (folder / "uses.ts").write_text(TYPESCRIPT_USAGE, "utf-8")
    result = run_compiler(tsc, folder)
    assert result.returncode == 0, result.stdout
    result = run_command([tsc[0], "out/uses.js", server, workspace.memory_id], folder)
    assert result.returncode == 0, result.stderr


@pytest.mark.slow
def test_compiler_finds_wrong_usage(workspace: Workspace, tsc: list[str]) -> None:
    """Each of the lines has one error."""
    folder = workspace.generate_code("ts", "invalid")
    invalid_lines = [
        "await memory(executor, { id: 1 });",
        "await memory(executor, {});",
        "(await memory(executor, { id: 'a' })).text;",
        "await memories(executor, { name: 'a', limit: 1, offset: 2 });",
        "(await memories(executor, { name: 'a', limit: 1 }))[0]!.nmae;",
        "const n: string = (await howMany(executor, { since: '' })).n;",
        "openTasks({ rows: executor.rows });",
        "await note(executor, { text: '', reason: '' });",
    ]
    imports = [
        'import { howMany, memories, memory, note, openTasks } from "./notes.js";',
        'import type { Executor } from "./runtime.js";',
        "declare const executor: Executor;",
    ]
    (folder / "wrong.ts").write_text("\n".join([*imports, *invalid_lines, "export { n };"]), "utf-8")
    result = run_compiler(tsc, folder)
    error_lines = [int(line) for line in re.findall(r"^wrong\.ts\((\d+),", result.stdout, re.MULTILINE)]
    assert error_lines == [len(imports) + number for number in range(1, len(invalid_lines) + 1)], result.stdout
