"""Generated TypeScript clients: they pass the compiler's strictest checks, and work with a real server over unreliable
connections."""

import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from server.graphql.schema import schema_text
from tests.harness.clients import workspace as operations
from tests.harness.clients.node import find_node
from tests.harness.clients.unusual_schemas import generate_clients
from tests.harness.clients.workspace import (
    CHANGES,
    Workspace,
    first_code_block,
    run_codegen,
    run_command,
    run_during_restart,
    run_server_process,
)
from tests.harness.repository import ROOT
from tests.harness.servers.unreliable_connections import LAST_TICK, serve_ticks, unreliable_proxy

TYPESCRIPT_FOLDER = ROOT / "tests" / "harness" / "npm" / "typescript"


@pytest.fixture(scope="module")
def workspace(tmp_path_factory: pytest.TempPathFactory) -> Workspace:
    return operations.create_workspace(tmp_path_factory.mktemp("clients"))


@pytest.fixture(scope="module")
def port(workspace: Workspace) -> Iterator[int]:
    with run_server_process(workspace.folder / "data") as server_port:
        yield server_port


@pytest.fixture(scope="module")
def tsc() -> list[str]:
    """Return the command that runs the compiler of the lock file. If it can't be installed, these tests are skipped."""
    node = find_node(TYPESCRIPT_FOLDER, "generated TypeScript is not checked")
    return [node, str(TYPESCRIPT_FOLDER / "node_modules" / "typescript" / "bin" / "tsc")]


def run_compiler(tsc: list[str], folder: Path) -> subprocess.CompletedProcess[str]:
    shutil.copy(TYPESCRIPT_FOLDER / "tsconfig.json", folder)
    (folder / "package.json").write_text('{"type": "module"}')
    return run_command([*tsc, "-p", ".", "--outDir", "out", "--pretty", "false"], folder)


HELPERS = """
declare const process: {
  argv: string[];
  exit(code: number): void;
  stdin: { once(event: string, listener: () => void): void };
};

export function assertEqual(actual: unknown, expected: unknown): void {
  const [left, right] = [JSON.stringify(actual), JSON.stringify(expected)];
  if (left !== right) throw new Error(`${left}, not ${right}`);
}

export async function errorOf(promise: Promise<unknown>): Promise<unknown> {
  try {
    await promise;
  } catch (error) {
    return error;
  }
  throw new Error("an error was expected");
}
"""

USAGE = """
import { Client, ConnectError, DisconnectedError, InvalidInputError, OperationError } from "./client.js";
import type { ItemParts, MemoryParts, RecallEdgeNode } from "./client.js";
import { RecallDocument } from "./documents.js";
""" + HELPERS + """
const [, , url = "", proxyUrl = "", memoryId = "", closedUrl = ""] = process.argv;
const client = new Client(url);

function title(node: RecallEdgeNode): string | null {
  switch (node.__typename) {
    case "Memory":
      return node.text;
    case "Task":
      return node.title;
    default:
      return node.kind;
  }
}

const recalled = await client.recall({ text: "tea" });
const titles = recalled.search.edges.map((edge) => title(edge.node)).sort();
assertEqual(titles, ["Ada drinks tea", "Buy tea for Ada"]);
const memory = recalled.search.edges.map((edge) => edge.node).find((node) => node.__typename === "Memory");
if (memory?.__typename !== "Memory") throw new Error("no memory");
const parts: MemoryParts & ItemParts = memory;
assertEqual([parts.id, parts.importance, parts.stream, memory.tags], [memoryId, 0.75, null, ["drinks"]]);
assertEqual((await client.memoryOf({ id: memoryId, history: true })).memory?.history?.[0]?.version, 1);
assertEqual((await client.memoryOf({ id: memoryId })).memory?.history, undefined);
const tasks = await client.query(RecallDocument, { text: "tea", where: { kind: { in: ["Task"] } } });
assertEqual(tasks.search.edges.length, 1);
assertEqual((await client.actingFor("eve").recall({ text: "tea" })).search.edges, []);
const since = { from: new Date(0), asOf: { position: recalled.search.position } };
assertEqual((await client.since(since)).memories.nodes.map((node) => node.text), ["Ada drinks tea"]);

// A search finds what the client has just written, without waiting for anything.
const { remember: note } = await client.note({ text: "Ada has a parrot" });
assertEqual(note.position > 0 && client.position >= note.position, true);
assertEqual(title((await client.recall({ text: "parrot", first: 1 })).search.edges[0]!.node), "Ada has a parrot");

client.maxStaleness = Infinity;
assertEqual(((await errorOf(client.recall({ text: "parrot" }))) as Error).message.includes("number of seconds"), true);
client.maxStaleness = 2500;
assertEqual((await client.recall({ text: "parrot" })).search.edges.length > 0, true);

const user = client.actingFor("Zoë 王");
await user.note({ text: "I keep bees" });
assertEqual((await user.recall({ text: "bees", where: { owner: { eq: "Zoë 王" } } })).search.edges.length, 1);

const dog = { text: "Ada has a dog", importance: null, tags: undefined, idempotencyKey: "dog" };
const { remember: first } = await client.remember({ input: dog });
const { remember: second } = await client.remember({ input: dog });
if (first.__typename !== "RememberPayload" || second.__typename !== "RememberPayload") throw new Error("refused");
assertEqual([first.repeated, second.repeated, first.ids], [false, true, second.ids]);
const refusal = (await client.remember({ input: { text: "x", importance: 7 } })).remember;
assertEqual("problems" in refusal && refusal.problems[0]?.place, "importance");

// The response is lost, so the client sends the request again, under the same idempotency key.
const unreliable = new Client(proxyUrl, { retries: { firstDelay: 10 } });
assertEqual((await unreliable.note({ text: "cut-once: Ada runs", tags: ["running"] })).remember.repeated, true);
const invalid = await errorOf(unreliable.note({ text: "" }));
if (!(invalid instanceof InvalidInputError)) throw invalid;
assertEqual([invalid.code, invalid.problems[0]?.place, invalid.isTemporary], ["EMPTY", "text", false]);
assertEqual((await unreliable.recall({ text: "cut-once: for all" })).search.position > 0, true);
const lost = await errorOf(unreliable.twice({ input: { text: "cut-once: Ada falls" } }));
assertEqual(lost instanceof DisconnectedError, true);
const texts = (await client.since({ from: new Date(0) })).memories.nodes.map((node) => node.text ?? "");
assertEqual(texts.filter((text) => text.startsWith("cut")).sort(), [
  "cut-once: Ada falls", "cut-once: Ada falls", "cut-once: Ada runs"
]);

const refused = await errorOf(new Client(url, { tenant: "none" }).recall({ text: "tea" }));
if (!(refused instanceof OperationError)) throw refused;
assertEqual([refused.code, refused.requestId !== "", refused.errors[0]?.path], ["NOT_FOUND", true, ["search"]]);
const disconnected = new Client(closedUrl, { retries: { maxRetries: 1, firstDelay: 10 } });
assertEqual((await errorOf(disconnected.recall({ text: "tea" }))) instanceof ConnectError, true);
const unknownHost = new Client("http://memql.invalid", { retries: { maxRetries: 0 } });
assertEqual((await errorOf(unknownHost.recall({ text: "tea" }))) instanceof ConnectError, true);
assertEqual((await errorOf((async () => new Client("127.0.0.1:8484"))())) instanceof TypeError, true);
for (const token of ["mk_…", () => "mk_…"]) {
  const error = (await errorOf(new Client(url, { token }).recall({ text: "tea" }))) as Error;
  assertEqual(error.message.startsWith("`token` has a character that no API key has"), true);
}
const controller = new AbortController();
controller.abort(new Error("aborted"));
const aborted = client.recall({ text: "tea" }, { signal: controller.signal });
assertEqual(((await errorOf(aborted)) as Error).message, "aborted");
process.exit(0);
"""  # fmt: skip


def test_client_is_typed_and_works(workspace: Workspace, port: int, tsc: list[str]) -> None:
    """The client reads the sample data, and writes once even if a response is lost."""
    folder = workspace.generate_client("memories", "--lang", "ts")
    (folder / "uses.ts").write_text(USAGE, "utf-8")
    result = run_compiler(tsc, folder)
    assert result.returncode == 0, result.stdout
    with unreliable_proxy(port) as closed_url:
        pass
    with unreliable_proxy(port) as proxy_url:
        result = run_command(
            [tsc[0], "out/uses.js", f"http://127.0.0.1:{port}", proxy_url, workspace.memory_id, closed_url], folder
        )
    assert result.returncode == 0, result.stderr


INVALID_LINES = (
    "await client.recall({ text: 1 });",
    "await client.recall({});",
    "await client.recall({ text: 'tea', limit: 1 });",
    "(await client.recall({ text: 'tea' })).search.embedder;",
    "(await client.recall({ text: 'tea' })).search.edges[0]!.node.text;",
    "(await client.memoryOf({ id: 'a' })).memory.text;",
    "(await client.memoryOf({ id: 'a', history: true })).memory!.history[0];",
    "await client.remember({ input: { txt: 'a' } });",
    "await client.remember({ input: { text: null } });",
    "(await client.remember({ input: { text: 'a' } })).remember.problems;",
    "await client.since({ from: new Date(0), asOf: { position: 1, time: new Date(0) } });",
    "await client.recall({ text: 'tea', where: { status: { eq: 'GONE' } } });",
)


def test_compiler_finds_wrong_usage(workspace: Workspace, tsc: list[str]) -> None:
    """Each line has one error: a wrong type, a missing argument, a field that was not selected, or an unchecked
    union."""
    folder = workspace.generate_client("wrong", "--lang", "ts")
    imports = ['import type { Client } from "./client.js";', "declare const client: Client;"]
    (folder / "wrong.ts").write_text("\n".join([*imports, *INVALID_LINES, "export {};"]), "utf-8")
    result = run_compiler(tsc, folder)
    error_lines = [int(line) for line in re.findall(r"^wrong\.ts\((\d+),", result.stdout, re.MULTILINE)]
    assert error_lines == [len(imports) + number for number in range(1, len(INVALID_LINES) + 1)], result.stdout


RESTART_USAGE = """
import { Client } from "./client.js";
""" + HELPERS + """
const client = new Client(process.argv[2] ?? "", { retries: { firstDelay: 100, maxDelay: 500, maxRetries: 20 } });
const note = async (text: string): Promise<void> => {
  assertEqual((await client.note({ text })).remember.ids.length, 1);
};
for await (const { memoryChanged: message } of client.changes()) {
  if (message.__typename === "SubscriptionStarted") await note("one");
  if (message.__typename !== "MemoryChanged") continue;
  console.log(message.memory.text);
  if (message.memory.text === "one") {
    // Wait until the test has restarted the server.
    await new Promise<void>((resolve) => process.stdin.once("data", resolve));
    await note("two");
    await note("three");
  }
  if (message.memory.text === "three") process.exit(0);
}
"""  # fmt: skip


@pytest.mark.parametrize("crash", [False, True])
def test_subscription_continues_after_server_restart(crash: bool, tmp_path: Path, tsc: list[str]) -> None:
    """After a shutdown as after a crash, the client reconnects by itself, and no message is lost or repeated."""
    workspace = operations.create_workspace(tmp_path)
    (workspace.folder / "changes.graphql").write_text(CHANGES, "utf-8")
    folder = run_codegen(workspace.folder / "memories", workspace.folder / "changes.graphql", "--lang", "ts")
    (folder / "uses.ts").write_text(RESTART_USAGE, "utf-8")
    result = run_compiler(tsc, folder)
    assert result.returncode == 0, result.stdout
    assert run_during_restart(workspace, [tsc[0], "out/uses.js"], folder, crash) == (0, "two\nthree\n")


def test_clients_for_unusual_operations_are_typed(tmp_path: Path, tsc: list[str]) -> None:
    generate_clients(tmp_path, "ts", schema_text())
    result = run_compiler(tsc, tmp_path)
    assert result.returncode == 0, result.stdout


def test_examples_of_manual_are_typed(tmp_path: Path, tsc: list[str]) -> None:
    """The TypeScript example in docs/guides/typed-clients.md uses the client generated for the operations there."""
    (tmp_path / "operations.graphql").write_text(first_code_block("graphql"), "utf-8")
    run_codegen(tmp_path / "memory", tmp_path / "operations.graphql", "--lang", "ts")
    (tmp_path / "uses.ts").write_text(first_code_block("ts"), "utf-8")
    result = run_compiler(tsc, tmp_path)
    assert result.returncode == 0, result.stdout


TICKS_USAGE = """
import { Client, AuthenticationError } from "./client.js";
""" + HELPERS + """
const [, , mode = "", url = ""] = process.argv;
let tokenCount = 0;
const token = mode === "fixed-token" ? "one" : async () => `token ${tokenCount++}`;
const client = new Client(url, { token, retries: { firstDelay: 10, jitter: () => 0 } });
const numbers: number[] = [];
const subscribe = async (): Promise<void> => {
  for await (const { ticks } of client.ticks()) {
    assertEqual(ticks.text, "tick\\u2028\\u00e9");
    numbers.push(ticks.n);
    if (mode === "break" && ticks.n === 5) break;
  }
};
if (mode === "fixed-token") {
  assertEqual((await errorOf(subscribe())) instanceof AuthenticationError, true);
} else await subscribe();
console.log(numbers.join(" "));
"""  # fmt: skip


def test_subscription_resumes_after_its_last_message(workspace: Workspace, tsc: list[str]) -> None:
    """The server is busy at first, ends a stream with a cursor, refuses an expired token, and breaks off in the middle
    of a message."""
    folder = workspace.generate_ticks_client("ticks", "--lang", "ts")
    (folder / "ticking.ts").write_text(TICKS_USAGE, "utf-8")
    result = run_compiler(tsc, folder)
    assert result.returncode == 0, result.stdout
    for mode, last_tick in (("all", LAST_TICK), ("break", 5), ("fixed-token", 3)):
        with serve_ticks() as (url, requests):
            result = run_command([tsc[0], "out/ticking.js", mode, url], folder)
        assert result.returncode == 0, result.stderr
        assert result.stdout.split() == [str(number) for number in range(1, last_tick + 1)]
        if mode == "all":
            assert [each.get("from") or "0" for each in requests] == ["0", "0", "3", "3", "6", "9", "9"]
            assert [each["token"][-1:] for each in requests] == ["0", "0", "0", "1", "2", "2", "3"]
