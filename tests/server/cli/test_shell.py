"""The shell: with piped input, as scripts use it, and at a terminal, as people use it."""

import fcntl
import json
import os
import pty
import re
import select
import signal
import stat
import struct
import termios
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner, Result

from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import NameEntity, Remember
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from server.cli.main import app
from server.cli.shell.history import MAX_ENTRIES, BoundedHistory
from server.cli.shell.script import StatementSplitter, split_statements
from tests.harness.servers.forked_process import shared_fork_server
from tests.harness.stored_kinds import DeclareKind, write_any
from tests.harness.waiting import MAX_SECONDS

LOCAL = Principal("local", admin=True)
ESCAPES = re.compile(rb"\x1b(\[[0-9;?]*[A-Za-z]|[=>]|\][^\x07]*\x07)")
CURSOR_REQUEST = b"\x1b[6n"
"""The escape sequence with which a program requests the cursor position from its terminal."""


@pytest.fixture(scope="module")
def data(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Create a data directory with the tenant `default`, which has two memories and an entity, and the tenant
    `other`."""
    folder = tmp_path_factory.mktemp("shell") / "data"
    with closing(TenantRegistry(folder, Environment(SystemClock(), Limits()))) as tenants:
        paper = DeclareKind(name="Paper", properties={"pages": "integer"})
        default_commands = [
            Remember(text="Ada drinks sencha"),
            Remember(text="Ben builds roofs"),
            NameEntity(name="Ada"),
        ]
        for name, commands in (("default", default_commands), ("other", [Remember(text="elsewhere"), paper])):
            with tenants.use(name) as tenant:
                assert isinstance(tenant, Tenant)
                for command in commands:
                    assert isinstance(write_any(tenant, command, LOCAL), Receipt)
    return folder


def run_piped(data: Path, text: str, *arguments: str) -> Result:
    """Run the shell with `text` as its standard input."""
    environment = {"MEMQL_EMBEDDER": "none"}
    return CliRunner().invoke(app, ["shell", "--data", str(data), *arguments], input=text, env=environment)


# Statements


def test_statement_ends_at_a_semicolon_or_an_empty_line() -> None:
    """Semicolons in texts and comments don't count, nor do empty lines in an incomplete statement."""
    assert split_statements("RETURN 1; RETURN 2;\nRETURN 3") == ["RETURN 1", "RETURN 2", "RETURN 3"]
    assert split_statements("MATCH (m)\n\nRETURN m\n\nRETURN 2") == ["MATCH (m)\n\nRETURN m", "RETURN 2"]
    assert split_statements("RETURN ';'; // a;\nRETURN 'x\n;y'") == ["RETURN ';'", "// a;\nRETURN 'x\n;y'"]
    assert split_statements("RETURN 1\n\\timing\n// nothing\n") == ["RETURN 1", "\\timing"]
    assert split_statements("/* \\q\n */ RETURN 1") == ["/* \\q\n */ RETURN 1"]
    assert list(StatementSplitter().finish()) == []


# Piped input


def test_piped_queries_and_commands_run_in_order(data: Path) -> None:
    result = run_piped(data, "MATCH (m:Memory)\nRETURN m.text AS t\nORDER BY t\n\n\\set n 2\nRETURN $n + 1 AS sum;\n")
    assert result.exit_code == 0, result.output
    assert result.stdout.splitlines() == ["t", "Ada drinks sencha", "Ben builds roofs", "sum", "  3"]


def test_output_format_is_set_by_option_or_command(data: Path) -> None:
    result = run_piped(data, "RETURN 'a,b' AS x\n\n\\format json\nRETURN 1 AS y", "--format", "csv")
    head, _, rest = result.stdout.partition("{")
    assert head == 'x\n"a,b"\n'
    assert json.loads("{" + rest)["rows"] == [{"y": 1}]


def test_first_error_ends_the_shell(data: Path) -> None:
    """The error has a caret below its place. With --keep-going the other statements run too, and the exit code is still
    1."""
    text = "RETURN 1 AS a;\nMATCH (m:Memory) RETURN m.txet;\nRETURN 2 AS b;"
    result = run_piped(data, text)
    assert result.exit_code == 1
    assert result.stdout == "a\n1\n"
    assert "1 | MATCH (m:Memory) RETURN m.txet\n  |                           ^^^^\n" in result.stderr
    assert "did you mean `text`?" in result.stderr
    assert "b\n2" in (full_result := run_piped(data, text, "--keep-going")).stdout
    assert full_result.exit_code == 1


def test_describe_lists_kinds_properties_and_functions(data: Path) -> None:
    """Kinds and relation kinds are listed with their counts, properties with their types."""
    result = run_piped(data, "\\d")
    assert re.search(r"^Memory +1 +2 +something worth", result.stdout, re.MULTILINE)
    assert re.search(r"^DERIVED_FROM +0 +was derived from", result.stdout, re.MULTILINE)
    details = run_piped(data, "\\d memory\n\\df substr")
    assert details.stdout.startswith("Memory: something worth")
    assert re.search(r"^importance +float +own", details.stdout, re.MULTILINE)
    assert "substring(string, integer, integer?) → string" in details.stdout
    assert "did you mean `Memory`?" in run_piped(data, "\\d Memry").stderr


def test_tenant_command_switches_the_tenant(data: Path) -> None:
    """Afterwards the shell knows the names of that tenant. If the tenant doesn't exist, the shell keeps the current
    one."""
    result = run_piped(data, "\\tenant other\nMATCH (m:Memory) RETURN m.text AS t;\n\\d Paper")
    assert result.exit_code == 0, result.output
    assert "elsewhere" in result.stdout
    assert "pages" in result.stdout
    missing = run_piped(data, "\\tenant nowhere\n\\tenant", "--keep-going")
    assert "NOT_FOUND" in missing.stderr
    assert "the default tenant" in missing.stderr


def test_parameters_timing_explain_watch_and_include(data: Path, tmp_path: Path) -> None:
    """An included file may include others. A file that includes itself ends with an error."""
    result = run_piped(
        data, "\\set who Ada\n\\set list [1, 2]\n\\params\n\\unset who\n\\timing on\nRETURN size($list) AS s;"
    )
    assert result.exit_code == 0, result.output
    assert re.search(r"^\$who +Ada$", result.stdout, re.MULTILINE)
    assert re.search(r"^[\d.]+ ms$", result.stderr, re.MULTILINE)
    assert "Project 1 AS one" in run_piped(data, "RETURN 1 AS one;\n\\explain").stdout
    assert run_piped(data, "RETURN 1 AS one;\n\\watch 0.1 2").stdout == "one\n  1\n" * 3
    file = tmp_path / "queries.memql"
    file.write_text("RETURN 5 AS five;\n")
    assert run_piped(data, f"\\i {file}").stdout == "five\n   5\n"
    file.write_text(f"\\i {file}\n")
    recursive_result = run_piped(data, f"\\i {file}")
    assert (recursive_result.exit_code, "deep at most" in recursive_result.stderr) == (1, True)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("\\timng", "did you mean \\timing?"),
        ("\\format xml", "write \\format table|json|csv"),
        ("\\set x", "write \\set NAME VALUE"),
        ("\\unset x", "there is no parameter `x`"),
        ("\\i /nowhere/at/all", "can't be read"),
        ("\\watch", "no query was run yet"),
        ("\\watch x", "write \\watch"),
        ("\\explain", "no query was run yet"),
        ("\\e", "needs a terminal"),
    ],
)
def test_invalid_command_is_reported(data: Path, line: str, message: str) -> None:
    """The message says what to write instead, and the exit code is 1."""
    result = run_piped(data, line)
    assert result.exit_code == 1
    assert message in result.stderr


# At a terminal


def remove_whitespace(text: str) -> str:
    return "".join(text.replace("\b", "").split())


class Terminal:
    """A shell in a pseudo-terminal: types input and reads the output."""

    def __init__(self, data: Path, state: Path, **variables: str) -> None:
        self.state = state
        self._bytes, self._used = b"", 0
        master, slave = pty.openpty()
        fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack("HHHH", 30, 120, 0, 0))
        env = {**os.environ, "TERM": "xterm", "XDG_STATE_HOME": str(state)}
        env |= {"MEMQL_EMBEDDER": "none", "PAGER": "cat", **variables}
        files = {"stdin": slave, "stdout": slave, "stderr": slave}
        self.process = shared_fork_server().start("server.cli", "shell", "--data", str(data), env=env, **files)
        os.close(slave)
        self.master = master

    def type(self, text: str) -> None:
        os.write(self.master, text.encode())

    def enter(self, text: str) -> None:
        """Type a line at the next prompt."""
        self.read_until("memql>")
        self.type(f"{text}\r")
        self.read_until(text[-12:])

    def read_until(self, text: str) -> str:
        """Read until `text` appears, and return the new output. Whitespace is ignored, since the shell often moves the
        cursor instead of printing it."""
        pattern = remove_whitespace(text)
        while (index := self.screen_text.find(pattern, self._used)) < 0:
            self._read(text)
        start, self._used = self._used, index + len(pattern)
        return self.screen_text[start : self._used]

    def read_prompt_end(self) -> None:
        """Read until the shell runs what was entered. A prompt ends bracketed paste, which it has begun."""
        while self._bytes.count(b"\x1b[?2004l") < self._bytes.count(b"\x1b[?2004h"):
            self._read("the end of the prompt")

    def _read(self, expected: str) -> None:
        """Read the next output, which must come before that expected."""
        ready, _, _ = select.select([self.master], [], [], MAX_SECONDS)
        assert ready, f"{expected!r} is not in {self.screen_text[self._used :]!r}"
        try:
            chunk = os.read(self.master, 65_536)
        except OSError:
            raise AssertionError(f"the shell ended before {expected!r}: {self.screen_text!r}") from None
        self._bytes += chunk
        for _ in range(chunk.count(CURSOR_REQUEST)):
            os.write(self.master, b"\x1b[1;1R")

    @property
    def screen_text(self) -> str:
        """The whole output so far, without escape sequences and whitespace."""
        return remove_whitespace(ESCAPES.sub(b"", self._bytes).decode(errors="replace"))

    def close(self) -> None:
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGKILL)
        self.process.wait(MAX_SECONDS)
        os.close(self.master)


@pytest.fixture
def terminal(data: Path, tmp_path: Path) -> Iterator[Callable[..., Terminal]]:
    """Return a function that starts a shell in a terminal, with these environment variables."""
    shells: list[Terminal] = []

    def start(**variables: str) -> Terminal:
        shells.append(Terminal(data, tmp_path / "state", **variables))
        return shells[-1]

    yield start
    for shell in shells:
        shell.close()


@pytest.mark.slow
def test_enter_runs_a_complete_query(terminal: Callable[..., Terminal]) -> None:
    r"""If the query is incomplete, Enter continues it on a new line. Errors are shown, and `\q` leaves the shell."""
    shell = terminal()
    shell.enter("MATCH (m:Memory)")
    shell.read_until("·")
    shell.type("RETURN m.text AS said ORDER BY said\r")
    assert remove_whitespace("Ada drinks sencha") in shell.read_until("2 rows")
    shell.enter("MATCH (m:Memory) RETURN m.txet")
    assert "^^^^" in shell.read_until("help: did you mean `text`?")
    shell.enter("\\q")
    assert shell.process.wait(MAX_SECONDS) == 0
    file = shell.state / "memql" / "history.jsonl"
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert json.loads(file.read_text().splitlines()[0]).startswith("MATCH (m:Memory)\nRETURN")


def test_completions_are_shown_while_typing(terminal: Callable[..., Terminal]) -> None:
    """They have types and descriptions. Tab accepts the only completion."""
    shell = terminal()
    shell.read_until("memql>")
    shell.type("MATCH (m:Mem")
    shell.read_until("something worth remembering")
    shell.type("\t)-[:DERI")
    shell.read_until("was derived from")
    shell.type("\t]->(e) RETURN m.impor")
    shell.read_until("float")
    shell.type("\t AS x\r")
    shell.read_until("no rows")
    shell.enter("\\q")
    assert shell.process.wait(MAX_SECONDS) == 0


def test_errors_are_shown_while_typing(terminal: Callable[..., Terminal]) -> None:
    shell = terminal()
    shell.read_until("memql>")
    shell.type("MATCH (m:Memroy) RETURN m ")
    shell.read_until("unknown label `Memroy` (did you mean `Memory`?)")


@pytest.mark.slow
def test_ctrl_c_cancels_the_query_but_not_the_shell(terminal: Callable[..., Terminal]) -> None:
    """At the prompt, it clears the line."""
    shell = terminal(MEMQL_LIMITS__READ_MS="600000", MEMQL_LIMITS__QUERY_STEPS=str(2**60))
    shell.read_until("memql>")
    shell.type("RETURN nonsense\x03")
    shell.enter("RETURN 1 AS one")
    shell.read_until("1 row")
    shell.enter("\\watch 60")
    shell.read_until("every 60 s")
    shell.read_until("1 row")
    os.kill(shell.process.pid, signal.SIGINT)
    shell.enter("RETURN 41 + 1 AS answer")
    shell.read_until("42")
    slow_query = (
        "UNWIND range(1, 1000) AS a UNWIND range(1, 1000) AS b UNWIND range(1, 100) AS c RETURN count(a * b * c) AS n"
    )
    shell.enter(slow_query)
    shell.read_prompt_end()
    time.sleep(0.5)
    os.kill(shell.process.pid, signal.SIGINT)
    shell.read_until("cancelled")
    shell.enter("\\q")
    assert shell.process.wait(MAX_SECONDS) == 0


def test_shell_uses_the_editor_and_the_pager(terminal: Callable[..., Terminal], tmp_path: Path) -> None:
    """Text from the editor appears at the prompt. Output that is longer than the screen goes through the pager."""
    editor = tmp_path / "editor"
    editor.write_text("#!/bin/sh\nprintf 'RETURN 6 * 7 AS product' > \"$1\"\n")
    editor.chmod(0o755)
    pager = tmp_path / "pager"
    pager.write_text("#!/bin/sh\nhead -n 2; echo PAGED\n")
    pager.chmod(0o755)
    shell = terminal(EDITOR=str(editor), VISUAL="", PAGER=str(pager))
    shell.enter("\\e")
    shell.read_until("AS product")
    shell.type("\r")
    shell.read_until("42")
    shell.enter("UNWIND range(1, 100) AS n RETURN n")
    assert "99" not in shell.read_until("PAGED")
    shell.enter("\\q")
    assert shell.process.wait(MAX_SECONDS) == 0


# History


def test_history_is_bounded_and_private(tmp_path: Path) -> None:
    """Only the latest entries are kept. Damaged lines are skipped, and a file that can't be used is no error."""
    file = tmp_path / "state" / "history.jsonl"
    history = BoundedHistory(file)
    history.store_string("RETURN 1\n+ 1")
    history.store_string("x" * 100_000)
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert list(BoundedHistory(file).load_history_strings()) == ["RETURN 1\n+ 1"]
    with file.open("a") as stream:
        stream.write("broken\n" + "".join(f'"RETURN {n}"\n' for n in range(MAX_ENTRIES)))
    assert next(iter(BoundedHistory(file).load_history_strings())) == f"RETURN {MAX_ENTRIES - 1}"
    assert len(file.read_text().splitlines()) == MAX_ENTRIES
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    unusable: Any = BoundedHistory(tmp_path / "state" / "history.jsonl" / "beneath")
    unusable.store_string("RETURN 1")
    assert list(unusable.load_history_strings()) == []
