"""Tests of the documents: their commands run in a fresh clone, and must print the output that the page shows.

How a page is read:

- A block is fenced or indented by four spaces, and ends at an empty line. A block whose first line begins with `./run`,
  `memql`, `curl`, `cat`, `echo` or `.venv/bin/python` contains commands. Each is run by sh, in order, in the directory
  of the clone. A fence with a file name creates a file: the text of ```json file=tea.jsonl is written to that file.
  Other texts in a language are left to other tests, and so is the output after a query in ```memql. Any other block is
  the output of the commands before it, or of the server.
- Every line of such a block must be printed, in this order. There may be other lines between them. Numbers, ids, times
  and spaces may differ, and … matches any text.
- Each command of MemQL runs twice: as `./run search …` and as `memql search …`, whichever the page shows. Only the
  full run does that for other readers than the README's.
- `./run` alone, `./run serve …` and `./run cluster` stay running; the former must first print its examples. They are
  stopped by Ctrl-C before the next one and at the end.
- `kill -9 N` ends the second node of that cluster.
- Commands that test, lint or fetch the sources (`./run test`, `./run lint`, `./run types`, `git clone`) are skipped.

The clone gets this checkout's .venv if that is up to date, and this user's embedder and parser if they are installed.
With MEMQL_FRESH=1, `./run` installs everything, as for a new user.
"""

import os
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from platformdirs import user_data_path

import memql
from tests.harness.example_counts import is_full_run
from tests.harness.manual.pages import read_examples
from tests.harness.manual.printed_lines import find_missing_line
from tests.harness.repository import ROOT, copy_sources
from tests.harness.servers import forked_process
from tests.harness.servers.forked_process import ForkServer
from tests.harness.servers.free_ports import find_free_ports
from tests.harness.waiting import MAX_SECONDS

READERS = {
    "README": ("README.md", "docs/start.md", "docs/guides/backup.md"),
    "lifecycle": (
        "docs/guides/lifecycle.md",
        "docs/guides/retention.md",
        "docs/guides/context.md",
        "docs/guides/profiles.md",
    ),
    "manuals": (
        "docs/reference/graphql.md",
        "docs/guides/search.md",
        "docs/guides/evaluation.md",
        "docs/guides/typed-clients.md",
        "docs/reference/insights.md",
    ),
    "cluster": ("docs/guides/cluster.md",),
}
"""The pages that one reader follows, in this order and in one clone. The server that the first page starts stays on."""
PROGRAMS = ("./run", "memql", "curl", "cat", "echo", "git", "kill", ".venv/bin/python")
TESTED_ELSEWHERE = ("graphql", "js", "json", "memql", "python", "toml", "ts")
SKIPPED_COMMANDS = ("./run test", "./run lint", "./run types", "./run lock", "git clone")
LOCKS = ("requirements.lock", "requirements-dev.lock")
TIMEOUT_SECONDS = 300
"""Maximum duration of a command, and of the wait for expected output."""
TAKEOVER_SECONDS = MAX_SECONDS
"""How long the nodes of a cluster may take to get the tenants of one that was killed."""
QUIET_SECONDS = MAX_SECONDS
"""How long to wait for output of the server if a command did not print the expected text."""


# Reading a page


@dataclass(frozen=True, slots=True)
class Block:
    """`file` is the file to which the text must be written; it is empty for commands and for their output."""

    line: int
    text: str
    file: str = ""
    language: str = ""

    @property
    def has_commands(self) -> bool:
        return not self.file and self.text.split(maxsplit=1)[0] in PROGRAMS


def find_blocks(readme: str) -> Iterator[Block]:
    """Yield every block, with the number of its first line."""
    fence = file = language = ""
    lines: list[str] = []
    for number, line in enumerate([*readme.splitlines(), ""], 1):
        fence_match = re.match(r"(```+)\s*(.*)", line)
        is_inside = bool(fence) or line.startswith("    ")
        if lines and (not is_inside or fence_match or (not line.strip() and not file)):
            yield Block(number - len(lines), "\n".join(lines).rstrip(), file, language)
            lines = []
        if fence_match and (not fence or line.startswith(fence)):
            fence = "" if fence else fence_match[1]
            file_match = re.search(r"file=(\S+)", fence_match[2])
            file = file_match[1] if file_match else ""
            language = fence_match[2].split(" ")[0] if fence else ""
        elif is_inside and (line.strip() or file):
            lines.append(line if fence else line[4:])


def split_commands(text: str) -> Iterator[str]:
    """Yield the commands of a block. Continued lines, quoted texts and here-documents are parts of their command."""
    command, delimiter = "", ""
    for line in text.splitlines():
        command += line + "\n"
        if delimiter and line != delimiter:
            continue
        if not delimiter:
            if match := re.search(r"<<-?\s*'?(\w+)'?", line):
                delimiter = match[1]
                continue
            if line.endswith("\\") or not _has_closed_quotes(command):
                continue
        if command.strip() and not command.lstrip().startswith("#"):
            yield command
        command, delimiter = "", ""


def command_variants(statement: str) -> list[str]:
    """Return a command as the page shows it; for one of MemQL also with the other way to start it, unless it can't be
    repeated."""
    if " restore " in statement or statement.startswith("./run python "):
        return [statement]
    for program, other_program in (("./run ", "memql "), ("memql ", "./run ")):
        if statement.startswith(program):
            return [statement, other_program + statement.removeprefix(program)]
    return [statement]


def _has_closed_quotes(text: str) -> bool:
    try:
        shlex.split(text, comments=True)
    except ValueError:
        return False
    return True


# Following a page


class PageRunner:
    """Runs the commands of a page in a clone, with a home directory of its own and a free port."""

    def __init__(self, folder: Path, *, tries_both_ways: bool) -> None:
        self._tries_both_ways = tries_both_ways
        self.clone = folder / "memql"
        self.home = folder / "home"
        self.home.mkdir()
        self.port = str(find_free_ports(3)[0])  # for the nodes of a cluster, too
        self.server: subprocess.Popen[str] | None = None
        self.server_output = ""
        self.command_outputs: list[str] = []
        self._fork_server: ForkServer | None = None

    def share_imports(self) -> None:
        """Let each `memql` run in a process that is forked from one that has imported the clone."""
        environment = self.clone / ".venv"
        if not (environment / "made-by-run").exists():
            return  # The first command installs the packages.
        python, command = environment / "bin" / "python", environment / "bin" / "memql"
        self._fork_server = ForkServer(self.clone, str(python), self.environ())
        launcher = shlex.join([str(python), "-IS", forked_process.__file__, self._fork_server.socket, "server.cli"])
        command.unlink()
        command.write_text(f'#!/bin/sh\nexec {launcher} "$@"\n')
        command.chmod(0o755)

    def close(self) -> None:
        self.stop()
        if self._fork_server:
            self._fork_server.close()

    def environ(self) -> dict[str, str]:
        variables = {
            key: value for key, value in os.environ.items() if not key.startswith(("MEMQL_", "XDG_", "COLUMNS"))
        }
        environment = self.clone / ".venv"
        if (environment / "made-by-run").exists():  # use the compiled files of `./run` for `memql` too
            variables["PYTHONPYCACHEPREFIX"] = str(environment / "pycache")
        path = f"{environment / 'bin'}:{variables['PATH']}"
        return variables | {"HOME": str(self.home), "MEMQL_PORT": self.port, "PATH": path}

    def replace_port(self, text: str) -> str:
        """Replace the default port, and those of further nodes, by the ones of this test."""
        return re.sub(r"\b848[4-6]\b", lambda match: str(int(match[0]) - 8484 + int(self.port)), text)

    def run(self, statement: str) -> None:
        words = shlex.split(statement.splitlines()[0].partition("<<")[0], comments=True)
        command = " ".join(words)
        if command.startswith(SKIPPED_COMMANDS):
            return
        if words == ["./run"] or words[:2] in (["./run", "serve"], ["memql", "serve"]):
            self.stop()
            url = f"http://127.0.0.1:{self.port}/graphql"
            self.serve(self.replace_port(statement), f"serves {url}")
            if words == ["./run"] or "--demo" in words:
                self.expect("are ready too")
            return
        if words == ["./run", "cluster"]:
            self.serve(statement, "Ctrl-C stops all.")
            return
        if words[0] == "kill" and (match := re.search(r"node-2 .* process (\d+)", self.server_output)):
            statement = f"kill -9 {match[1]}"
        self.command_outputs = []
        # The exit code 1 says that something is wrong with the cluster, such as a node that was killed.
        success_codes = (0, 1) if words[1:3] == ["cluster", "status"] else (0,)
        for variant in command_variants(statement) if self._tries_both_ways else [statement]:
            process = self.run_in_shell(variant)
            deadline = time.monotonic() + TAKEOVER_SECONDS
            while 1 in success_codes and process.returncode == 2 and time.monotonic() < deadline:
                process = self.run_in_shell(variant)  # The other nodes have not taken over all tenants yet.
            problems = "\n".join(line for line in self.server_output.splitlines() if '"level": "error"' in line)
            output = f"{variant}\n{process.stdout}\n{process.stderr}\n{problems}"
            assert process.returncode in success_codes, output
            self.command_outputs.append(process.stdout + process.stderr)

    def run_in_shell(self, command: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["sh", "-c", self.replace_port(command)],
            cwd=self.clone, env=self.environ(), capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False,
        )  # fmt: skip

    def serve(self, statement: str, last_line: str) -> None:
        """Run a server, and wait until it has printed this line."""
        self.command_outputs, self.server_output = [], ""
        self.server = subprocess.Popen(
            ["sh", "-c", f"exec {statement}"],
            cwd=self.clone, env=self.environ(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        )  # fmt: skip
        threading.Thread(target=self._collect_output, args=(self.server,), daemon=True).start()
        self.expect(last_line)

    def _collect_output(self, server: subprocess.Popen[str]) -> None:
        assert server.stdout
        for line in server.stdout:
            self.server_output += line

    def expect(self, text: str) -> None:
        """Wait until the last command or the server has printed this text."""
        output_length, printed_at = 0, time.monotonic()
        deadline = printed_at + TIMEOUT_SECONDS
        while (line := self._find_missing_line(self.replace_port(text))) and (
            line := find_missing_line(self.replace_port(text), self.server_output)
        ):
            now, is_running = time.monotonic(), self.server is not None and self.server.poll() is None
            if len(self.server_output) > output_length:
                output_length, printed_at = len(self.server_output), now
            # A command has ended, so only the server can still print something.
            is_quiet = bool(self.command_outputs) and now > printed_at + QUIET_SECONDS
            if not is_running or is_quiet or now > deadline:
                pytest.fail(
                    f"not printed: {line}\n\nby the command:\n{'---'.join(self.command_outputs)}\n\n"
                    f"by the server:\n{self.server_output}"
                )
            time.sleep(0.1)

    def _find_missing_line(self, text: str) -> str:
        """Return the first line that a variant of the last command has not printed."""
        missing_lines = (find_missing_line(text, output) for output in self.command_outputs or [""])
        return next(filter(None, missing_lines), "")

    def stop(self) -> None:
        if self.server:
            self.server.send_signal(signal.SIGINT)
            self.server.wait(timeout=MAX_SECONDS)
            if self.server.stdout:
                self.server.stdout.close()
            self.server = None


def _link_environment(original: Path, copy: Path) -> None:
    """Create a virtual environment whose packages are links to those of `original`."""
    (packages,) = original.glob("lib/*/site-packages")
    # Without the files `embedder` and `parser`, `./run` looks for the models as it does for a new user.
    left_out = shutil.ignore_patterns("lib", "pycache", "torch", "embedder", "parser")
    shutil.copytree(original, copy, symlinks=True, ignore=left_out)

    linked_packages = copy / packages.relative_to(original)
    linked_packages.mkdir(parents=True)
    for entry in packages.iterdir():
        # MemQL's finder is a relative link, which must lead into the clone.
        (linked_packages / entry.name).symlink_to(entry.readlink() if entry.is_symlink() else entry)


def _link_compiled_files(clone: Path) -> None:
    """Compiled files are cached by the path of their source. Without them, the first commands compile all packages."""
    original = ROOT / ".venv" / "pycache"
    for own_source, source in ((Path(os.__file__).parent,) * 2, (ROOT, clone)):
        link = clone / ".venv" / "pycache" / source.relative_to("/")
        if (target := original / own_source.relative_to("/")).is_dir():
            link.parent.mkdir(parents=True, exist_ok=True)
            link.symlink_to(target)


def _link_installation(folder: Path, home: Path) -> None:
    """Link the packages and models that are installed here into the clone, if it would install the same ones, and copy
    the web console, if it is built."""
    if (console := ROOT / "web" / "dist").is_dir() and not os.environ.get("MEMQL_FRESH"):
        shutil.copytree(console, folder / "web" / "dist")
    environment, models = ROOT / ".venv", user_data_path("memql", appauthor=False) / "models"
    is_current = all(
        (environment / f"installed-{lock}").is_file()
        and (environment / f"installed-{lock}").read_bytes() == (ROOT / lock).read_bytes()
        for lock in LOCKS
    )
    if os.environ.get("MEMQL_FRESH") or not is_current or not (environment / "made-by-run").exists():
        return
    _link_environment(environment, folder / ".venv")
    _link_compiled_files(folder)
    if models.is_dir():
        data_directory = home / ".local" / "share" / "memql"
        data_directory.mkdir(parents=True)
        (data_directory / "models").symlink_to(models)


@pytest.fixture
def runner(reader: str) -> Iterator[PageRunner]:
    # On the disk, since the clone may have to install its packages.
    with tempfile.TemporaryDirectory(prefix="memql-", dir="/var/tmp") as folder:
        runner = PageRunner(Path(folder), tries_both_ways=reader == "README" or is_full_run())
        runner.clone.mkdir()
        copy_sources(runner.clone)
        _link_installation(runner.clone, runner.home)
        yield runner
        runner.close()


@pytest.mark.timeout(900)
@pytest.mark.parametrize("reader", READERS)
def test_commands_print_the_documented_output(reader: str, runner: PageRunner) -> None:
    """The commands of all pages run from first to last. In the full run, each of the README's imports MemQL anew."""
    if "docs/guides/cluster.md" in READERS[reader] and shutil.which("etcd") is None:
        pytest.skip("etcd is not installed: apt-get install etcd-server")
    if reader != "README" or not is_full_run():
        runner.share_imports()
    for page in READERS[reader]:
        assert _follow_page(page, runner) > 1
    if reader == "README":
        _assert_query_keeps_its_rows(runner)


def _assert_query_keeps_its_rows(runner: PageRunner) -> None:
    """Complaints that name no product fit the README's search better, but must not take the places of its rows."""
    (query,) = read_examples("../README.md", "memql")
    with memql.connect(f"http://127.0.0.1:{runner.port}", tenant="demo-shop") as shop:
        rows = list(shop.query(query))
        assert len(rows) == 5

        for thing in ("dishwasher", "radiator", "aquarium"):
            shop.user("zoe").add(f"I have a complaint about a faulty product: my {thing} has a leak.")
        shop.graphql("{ position(waitForMemories: true) }")

        assert shop.query("SEARCH m:Memory MATCHES 'leak faulty' LIMIT 1 RETURN m.owner AS owner")[0]["owner"] == "zoe"
        assert list(shop.query(query)) == rows


def _follow_page(page: str, runner: PageRunner) -> int:
    """Run the commands of a page, and return their number."""
    command_count, is_after_query = 0, False
    for block in find_blocks((runner.clone / page).read_text("utf-8")):
        if block.file:
            (runner.clone / block.file).parent.mkdir(parents=True, exist_ok=True)
            (runner.clone / block.file).write_text(runner.replace_port(block.text) + "\n", "utf-8")
        elif block.has_commands:
            is_after_query = False
            for statement in split_commands(block.text):
                runner.run(statement)
                command_count += 1
        elif block.language in TESTED_ELSEWHERE:
            is_after_query = block.language == "memql"
        elif not is_after_query:
            runner.expect(block.text)
    return command_count


# Tests of the functions that read a page


def test_indented_and_fenced_blocks_are_found() -> None:
    readme = "a\n\n    ./run   # go\n    ./run x\n\nb\n\n```sh file=a.jsonl\n{}\n```\n\n    out\n\n    more\n"
    result = [(block.line, block.text, block.file, block.has_commands) for block in find_blocks(readme)]
    assert result == [
        (3, "./run   # go\n./run x", "", True),
        (9, "{}", "a.jsonl", False),
        (12, "out", "", False),
        (14, "more", "", False),
    ]


def test_commands_include_quotes_continued_lines_and_here_documents() -> None:
    text = "./run a \\\n  b\ncurl -d @- <<'X'\n{\"it's\": 1}\nX\n# said\n./run q 'one\ntwo'\n"
    assert list(split_commands(text)) == [
        "./run a \\\n  b\n",
        "curl -d @- <<'X'\n{\"it's\": 1}\nX\n",
        "./run q 'one\ntwo'\n",
    ]


def test_numbers_and_ids_may_differ_but_words_may_not() -> None:
    output = '{"position":17,"ids":["evt_01M7Y7KQT5GWTWKAASGC0NCV99"]}\nscore   7.114\nwho said it\n'
    assert not find_missing_line('{"position":1,"ids":["evt_01M7Y7KQT5GWTWKAASGC0NCV83"]}\nscore 0.5\nwho … it', output)
    assert find_missing_line("who said what", output) == "who said what"
    assert find_missing_line("who\nscore", output) == "score"
