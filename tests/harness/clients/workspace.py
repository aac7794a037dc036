"""Operations and sample data for tests of generated clients."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from typer.testing import CliRunner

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
from tests.harness.repository import ROOT
from tests.harness.servers.free_ports import find_free_ports
from tests.harness.servers.serve_command import run_server
from tests.harness.waiting import MAX_SECONDS

OPERATIONS = """
# The best matches for a question.
query Recall($text: String!, $first: Int! = 10, $where: ItemFilter) {
  search(input: {text: $text, where: $where, kinds: ["Memory", "Task", "Entity"]}, first: $first) {
    position
    edges {
      score
      node {
        ...ItemParts
        ... on Memory { ...MemoryParts tags }
        ... on Task { title status dueAt }
      }
    }
  }
}

query MemoryOf($id: ID!, $history: Boolean! = false) {
  memory(id: $id) { ...MemoryParts history @include(if: $history) { version } }
}

query Since($from: DateTime!, $asOf: AsOf) {
  memories(where: {recordedAt: {gte: $from}}, asOf: $asOf) { nodes { ...MemoryParts } position }
}

mutation Remember($input: RememberInput!) {
  remember(input: $input) { ...ReceiptParts ... on RememberPayload { memory { ...MemoryParts } } ...ErrorParts }
}

mutation Note($text: String!, $tags: [String!]) {
  remember(input: {text: $text, tags: $tags}) { ...ReceiptParts }
}

# One idempotency key can't serve two changes, so the client sends this only once.
mutation Twice($input: RememberInput!) {
  a: remember(input: $input) { ...ReceiptParts }
  b: remember(input: $input) { ...ReceiptParts }
}
"""

FRAGMENTS = """
fragment ItemParts on Item { id kind recordedAt properties }
fragment MemoryParts on Memory { ...ItemParts text importance stream { id name } }
fragment ReceiptParts on Receipt { ids position repeated }
fragment ErrorParts on Error { message problems { code message place hint } }
"""

TICKS_SUBSCRIPTION = "subscription Ticks($from: String) { ticks(after: $from) { ... on Tick { n text } } }"
TICKS_SCHEMA = """
type Query { none: Int }
interface Message { cursor: String! }
type Tick implements Message { cursor: String! n: Int! text: String! }
"From where to resume."
type ResumeAfter { after: String }
union TickEvent = Tick | ResumeAfter
type Subscription { ticks(after: String): TickEvent! }
"""

CHANGES = """
subscription Changes {
  memoryChanged { ... on MemoryChanged { memory { text } } ... on SubscriptionStarted { cursor } }
}
mutation Note($text: String!) { remember(input: {text: $text}) { ... on Receipt { ids } } }
"""


def first_code_block(language: str) -> str:
    """Return the first code block of this language in docs/guides/typed-clients.md."""
    match = re.search(
        rf"^```{language}(?: file=\S+)?\n(.*?)^```",
        (ROOT / "docs/guides/typed-clients.md").read_text("utf-8"),
        re.M | re.S,
    )
    assert match
    return match[1]


@dataclass(slots=True)
class Workspace:
    """A directory with sample data and files of operations. `memory_id` is the memory "Ada drinks tea"."""

    folder: Path
    memory_id: str

    def generate_client(self, out: str, *options: str) -> Path:
        """Generate a client for `OPERATIONS`."""
        return run_codegen(
            self.folder / out, self.folder / "operations.graphql", self.folder / "parts.graphql", *options
        )

    def generate_ticks_client(self, out: str, *options: str) -> Path:
        """Generate a client for the subscription that `tests.harness.servers.unreliable_connections` serves."""
        return run_codegen(
            self.folder / out, self.folder / "ticks.graphql", "--schema", self.folder / "ticking.graphqls", *options
        )


def run_codegen(out: Path, *arguments: str | Path) -> Path:
    result = CliRunner().invoke(app, ["codegen", "--out", str(out), *map(str, arguments)])
    assert result.exit_code == ExitCode.OK, result.stderr
    return out


def create_workspace(folder: Path) -> Workspace:
    tenants = TenantRegistry(folder / "data", Environment(SystemClock(), Limits()))
    with closing(tenants), tenants.use("default") as tenant:
        assert isinstance(tenant, Tenant)

        def write_command(command: Command) -> str:
            receipt = tenant.write_sync(command, Principal("local", admin=True))
            assert isinstance(receipt, Receipt), receipt
            return receipt.ids[0]

        links = (Link(kind="MENTIONS", target=write_command(NameEntity(name="Ada"))),)
        memory_id = write_command(Remember(text="Ada drinks tea", importance=0.75, tags=("drinks",), links=links))
        write_command(AddTask(title="Buy tea for Ada"))
    (folder / "operations.graphql").write_text(OPERATIONS, "utf-8")
    (folder / "parts.graphql").write_text(FRAGMENTS, "utf-8")
    (folder / "ticks.graphql").write_text(TICKS_SUBSCRIPTION, "utf-8")
    (folder / "ticking.graphqls").write_text(TICKS_SCHEMA, "utf-8")
    return Workspace(folder, memory_id)


@contextmanager
def run_server_process(data: Path, port: int = 0, crash: bool = False, options: Sequence[str] = ()) -> Iterator[int]:
    """Run `memql serve` on this directory, and yield its port. At the end the server is terminated, or killed if
    `crash`."""
    with run_server(data, *options, port=port, crash=crash) as url:
        yield int(url.removesuffix("/graphql").rpartition(":")[2])


def run_mypy(folder: Path, *files: str) -> subprocess.CompletedProcess[str]:
    """Check the types of these files in strict mode. All tests of a process share a cache, since mypy takes seconds to
    check the libraries."""
    cache = ROOT / ".mypy_cache" / f"clients-{os.environ.get('PYTEST_XDIST_WORKER', 'main')}"
    command = [sys.executable, "-m", "mypy", "--strict", "--no-error-summary", "--cache-dir", str(cache), *files]
    return run_command(command, folder)


def run_command(command: list[str], folder: Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=300, check=False)


def run_during_restart(workspace: Workspace, command: list[str], folder: Path, crash: bool) -> tuple[int, str]:
    """Run a client process while the server restarts. Return its exit code, and what it printed after the restart."""
    (port,) = find_free_ports(1)
    with run_server_process(workspace.folder / "data", port, crash):
        arguments = [*command, f"http://127.0.0.1:{port}"]
        process = subprocess.Popen(arguments, cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        assert process.stdin
        assert process.stdout
        assert process.stdout.readline() == "one\n"
    with run_server_process(workspace.folder / "data", port):
        process.stdin.write("restarted\n")
        output, _ = process.communicate(timeout=MAX_SECONDS)
    return process.returncode, output
