"""Install MemQL as a user does, in a new environment outside the checkout and without the lock file, and use it.

    python -m tests.soak.install            build the wheel of this checkout, and install that
    python -m tests.soak.install SOURCE     install from anything that pip accepts, such as git+https://…

It prints each command with its output, and exits with 1 at the first one that doesn't do what the README says. It
needs the package index and Hugging Face.
"""

import argparse
import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

from tests.harness.repository import ROOT

QUESTION = "What is on the tank grille every morning, but not on Sundays?"
COMMAND_SECONDS = 900


def require(condition: object, expectation: str) -> None:
    if not condition:
        sys.exit(f"FAILED: expected {expectation}")


class User:
    """Somebody with an empty home directory and a new virtual environment that is not on PATH."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.python, self.memql = str(folder / "venv" / "bin" / "python"), str(folder / "venv" / "bin" / "memql")
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("MEMQL_", "PYTHON"))}
        self.environ = inherited | {
            "MEMQL_DATA": str(folder / "data"),
            "MEMQL_EMBEDDING__MINILM_DIRECTORY": str(folder / "model"),
            "MEMQL_PARSER_DIRECTORY": str(folder / "parser"),
            # On a busy machine, insights would be due, and logged, before the demonstration has ended.
            "MEMQL_LIMITS__THEME_QUIET_MS": str(COMMAND_SECONDS * 1000),
            "MEMQL_PORT": "0",
            "PYTHONPATH": ".",
            "HF_HUB_DISABLE_TELEMETRY": "1",
        }

    def run(self, *command: str, exit_code: int = 0) -> str:
        print(f"$ {shlex.join(command)}", flush=True)
        process = subprocess.run(
            command,
            cwd=self.folder,
            env=self.environ,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=COMMAND_SECONDS,
            check=False,
        )
        print(process.stdout, end="", flush=True)
        require(process.returncode == exit_code, f"exit code {exit_code}, not {process.returncode}")
        return process.stdout

    def pip(self, *arguments: str) -> None:
        self.run(self.python, "-m", "pip", "-qq", "--disable-pip-version-check", *arguments)

    @contextmanager
    def serve(self, *options: str, last_line: str) -> Iterator[str]:
        """Run a server, and yield what it has printed up to the line that contains `last_line`."""
        print(f"$ {shlex.join([self.memql, 'serve', *options])}", flush=True)
        with subprocess.Popen(
            [self.memql, "serve", *options],
            cwd=self.folder,
            env=self.environ,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        ) as server:
            watchdog = threading.Timer(COMMAND_SECONDS, server.kill)
            watchdog.start()
            try:
                output = ""
                for line in server.stdout:
                    print(line, end="", flush=True)
                    output += line
                    if last_line in line or (line.startswith("demo: ") and "are in the tenant" not in line):
                        break
                require(last_line in output, f"the server to print `{last_line}`")
                require(not re.search(r"^\{", output, re.MULTILINE), "no log lines at the start")
                yield output
            finally:
                server.send_signal(signal.SIGINT)
                server.communicate()
                watchdog.cancel()


def install(user: User, source: str | None) -> None:
    user.run(os.path.realpath(sys.executable), "-m", "venv", "venv")
    if source is None:
        user.pip("wheel", "--no-deps", "--wheel-dir", "dist", str(ROOT))
        source = str(next((user.folder / "dist").glob("memql-*.whl")))
    user.pip("install", "--no-compile", source)
    user.run(user.memql, "--version")


def add_own_modules(user: User) -> None:
    """Programs import MemQL's `engine` and `server` unless they have their own. These stay for all later checks."""
    user.run(user.python, "-c", "import engine.limits, server.installation")
    user.run(user.python, "-m", "server.cli", "--version")
    for name in ("engine", "server"):
        (user.folder / name).mkdir()
        (user.folder / name / "routes.py").touch()
    user.run(user.python, "-c", "import memql, engine.routes, server.routes")
    for name in ("server.py", "engine/__init__.py", "limits.py"):
        (user.folder / name).write_text(f"raise SystemExit('{name} of the application was executed')")
    user.run(user.python, "-m", "memql", "--version")


def check_start_without_model(user: User) -> None:
    with user.serve(last_line="Ctrl-C stops it.") as output:
        require(output.count(f"`{user.memql} setup`") == 2, "the command that installs both models")
    program = "import memql; memql.open().close(); print('memql', memql.__version__)"
    output = user.run(user.python, "-c", program)
    require(output.count("`memql setup`") == 1, "one warning of `open` about the models")
    require(user.run(user.memql, "--version").strip() in output, "the package to have the command's version")


def check_demo(user: User) -> None:
    user.run(user.memql, "setup")
    facts = user.run(user.memql, "parser", "try", "I teach chemistry at a secondary school.", "--format", "json")
    require("Ada teaches chemistry at a secondary school" in facts, "the parser to find a fact")
    with user.serve("--demo", last_line="are ready too") as output:
        hits = user.run(user.memql, "search", QUESTION, "--tenant", "demo", "--first", "1", "--explain")
        require("it's the gull" in hits, "the tour's search to find the gull")
        hits = user.run(user.memql, "search", "seabird", "--tenant", "demo", "--first", "3")
        require(
            "Admiral" in hits, "a search by meaning to find the gull, called the Admiral, by a word that no text has"
        )
        printed_command = re.search(r"^  (\S+ show .*)", output, re.MULTILINE)
        require(printed_command, "the demonstration to print a command")
        user.run(*shlex.split(printed_command[1]))
        require(re.search(r"^ +2 .*Nadia Brandt", output, re.MULTILINE), "the question to lead to the second document")
        require(
            re.search(r"Luzerna +Glow Lantern", output), "a complaint to be found by its meaning, with its supplier"
        )
        as_ravi = ("--as", "ravi", "--tenant", "demo-chats")
        profile = user.run(user.memql, "context", "Draft my weekly update", "--profile", *as_ravi)
        require(re.search(r"\[P\d+\] .*bad news first", profile), "a standing instruction in the profile")
        check_console(re.search(r"serves (\S+)graphql", output)[1])


def check_client(user: User) -> None:
    """The README's programs run beside the user's `server.py`, and leave sound directories."""
    programs = dict(re.findall(r"```python file=(\S+)\n(.*?)```", (ROOT / "README.md").read_text(), re.DOTALL))
    for name, line in (("memory", "Outdated: In Porto [P1]."), ("refund", "[S2] refund(number=A-17)")):
        program = programs[f"{name}.py"].replace("memql.open()", f'memql.open("./{name}")')
        (user.folder / f"{name}.py").write_text(program)
        require(line in user.run(user.python, f"{name}.py"), f"the README's {name}.py to work")
        user.run(user.memql, "verify", "--data", name)


def check_console(url: str) -> None:
    opener = build_opener(ProxyHandler({}))
    with opener.open(url, timeout=60) as response:
        page = response.read().decode()
    script = re.search(r'<script type="module"[^>]* src="\./([^"]+)"', page)
    require(script, "the page of the web console")
    require('name="memql-program" content="memql"' in page, "the console to name the installed command")
    with opener.open(url + script[1], timeout=60) as response:
        print(f"GET {url}: the web console, with a script of {len(response.read()):,} bytes", flush=True)


def check_missing_extra(user: User) -> None:
    """The message is one line, and the command in it helps."""
    message = user.run(user.memql, "mcp", exit_code=1)
    remedy = re.fullmatch(r"memql: PACKAGE_MISSING: .*\(run `(.*)`\)\n", message)
    require(remedy, "one line that says how to install the extra")
    user.run(*shlex.split(remedy[1]), "-qq", "--disable-pip-version-check", "--no-compile")
    user.run(user.memql, "mcp")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("source", nargs="?", help="a git URL, a wheel or a directory; default: this checkout's wheel")
    source = parser.parse_args().source
    if source and Path(source).exists():
        source = str(Path(source).resolve())
    with tempfile.TemporaryDirectory(prefix="memql-install-") as folder:
        user = User(Path(folder))
        install(user, source)
        add_own_modules(user)
        check_start_without_model(user)
        check_demo(user)
        check_client(user)
        check_missing_extra(user)
    print("The installed package works.")


if __name__ == "__main__":
    main()
