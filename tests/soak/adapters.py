"""Test the adapters against their frameworks, which are installed as a user does: in their newest versions, in a new
environment with the client alone. The server is this checkout's, as `memql` on PATH.

    python -m tests.soak.adapters                     all of them
    python -m tests.soak.adapters langgraph client    some of them

It runs their files in tests/adapters, and strict mypy on their adapters. It needs the package index.
"""

import argparse
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from tests.harness.repository import ROOT
from tests.harness.servers.deadlines import lengthen_deadlines
from tests.harness.servers.forked_process import make_memql_command, shared_fork_server

COMMAND_SECONDS = 2_400
"""All suites of an environment are one command, which CI runs at a low priority. Each test has its own timeout too."""
TOOLS = ("pytest", "pytest-timeout")
NO_TELEMETRY = {
    "OPENAI_AGENTS_DISABLE_TRACING": "1",
    "LANGSMITH_TRACING": "false",
    "LANGCHAIN_TRACING_V2": "false",
    "OTEL_SDK_DISABLED": "true",
    "HF_HUB_DISABLE_TELEMETRY": "1",
    "MEM0_TELEMETRY": "False",
    "DO_NOT_TRACK": "1",
}


@dataclass(frozen=True)
class Suite:
    requirements: tuple[str, ...]
    tests: tuple[str, ...]
    """The files tests/adapters/test_NAME.py."""
    adapters: tuple[str, ...] = ()
    """The files memql/adapters/NAME.py."""
    environment: str = "shared"


# The lower bounds are the tested versions. Without them, a resolver would answer a conflict with an old release.
SUITES = {
    "client": Suite((), ("client_alone",)),
    "langgraph": Suite(
        ("langgraph>=1.3.6", "langchain>=1.7"),
        ("langgraph", "langchain", "langchain_chats"),
        ("langgraph", "langchain"),
    ),
    "langchain_graph": Suite(("langchain-neo4j>=0.11",), ("langchain_graph",), ("langchain_graph",)),
    "openai_agents": Suite(("openai-agents>=0.30",), ("openai_agents", "openai_agents_chats"), ("openai_agents",)),
    "pydantic_ai": Suite(
        ("pydantic-ai-slim[openai,ag-ui]>=2.85",), ("pydantic_ai", "pydantic_ai_chats"), ("pydantic_ai",)
    ),
    "llama_index": Suite(("llama-index-core>=0.14.26",), ("llama_index", "llama_index_chats"), ("llama_index",)),
    "sdk_messages": Suite(("langchain-core", "anthropic", "google-genai"), ("sdk_messages",)),
    "mem0": Suite(("mem0ai>=2.2.1",), ("mem0",)),
    "data_frames": Suite(
        ("pandas", "pyarrow", "polars", "networkx", "igraph", "scipy"), ("data_frames", "graph_analysis", "networkx")
    ),
    # It conflicts with the server's packages, which is why the client can be installed alone.
    "google_adk": Suite(
        ("google-adk>=2.17",), ("google_adk", "google_adk_chats", "client_alone"), ("google_adk",), "google_adk"
    ),
}


class Environment:
    """A virtual environment in `folder`, whose programs find neither this checkout's modules nor its settings."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.python = folder, str(folder / "venv" / "bin" / "python")
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("MEMQL_", "PYTHON"))}
        self.environ = inherited | NO_TELEMETRY | {"PATH": f"{folder / 'bin'}:{os.environ['PATH']}"}

    def run(self, *command: str) -> bool:
        """Run a command, and return whether it has succeeded."""
        print(f"$ {shlex.join(command)}", flush=True)
        process = subprocess.run(
            command, cwd=self.folder, env=self.environ, stdin=subprocess.DEVNULL, timeout=COMMAND_SECONDS, check=False
        )
        return process.returncode == 0

    def install(self, requirements: Sequence[str]) -> bool:
        program = self.folder / "bin" / "memql"
        program.parent.mkdir(parents=True)
        variables = [f"PYTHONPATH={ROOT}", f"PYTHONPYCACHEPREFIX={sys.pycache_prefix or ''}"]
        server = shlex.join(["env", *variables, *make_memql_command(shared_fork_server().socket)])
        program.write_text(f'#!/bin/sh\nexec {server} "$@"\n')
        program.chmod(0o755)
        return self.run(os.path.realpath(sys.executable), "-m", "venv", "--without-pip", "venv") and self.run(
            *self._find_installer(), str(ROOT / "clients" / "python"), *requirements
        )

    def _find_installer(self) -> list[str]:
        """Prefer uv, which takes a fraction of pip's time, unless pip has settings that uv would ignore."""
        pip = [sys.executable, "-m", "pip"]
        settings = subprocess.run([*pip, "config", "list"], capture_output=True, text=True, check=True).stdout
        if re.search(r"\.(index-url|no-index|proxy)=", settings):
            return [*pip, "--python", self.python, "install", "--quiet", "--no-compile"]
        # Its cache would not notice a change of the client's sources, which are outside their project's folder.
        options = ["--quiet", "--python", self.python, "--refresh-package", "memql-client"]
        return [sys.executable, "-m", "uv", "pip", "install", *options]

    def test(self, names: Sequence[str]) -> bool:
        files = (str(ROOT / "tests" / "adapters" / f"test_{name}.py") for name in names)
        return self.run(self.python, "-m", "pytest", "--quiet", *files)

    def check_types(self, names: Sequence[str]) -> bool:
        """Check the adapters as they are installed, against the types of their frameworks."""
        modules = (f"--module=memql.adapters.{name}" for name in names)
        configuration = f"--config-file={ROOT / 'tests' / 'adapters' / 'mypy.ini'}"
        return self.run(sys.executable, "-m", "mypy", configuration, f"--python-executable={self.python}", *modules)


def find_failures(environment: Environment, suites: Sequence[Suite]) -> list[str]:
    """Run the suites in one environment, and return the steps that have failed."""
    if not environment.install([*TOOLS, *(each for suite in suites for each in suite.requirements)]):
        return ["installation"]
    failures = [] if environment.test([name for suite in suites for name in suite.tests]) else ["tests"]
    adapters = [name for suite in suites for name in suite.adapters]
    return [*failures, "types"] if adapters and not environment.check_types(adapters) else failures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"{', '.join(SUITES)}; default: all")
    arguments = parser.parse_args()
    names = list(dict.fromkeys(arguments.names or SUITES))
    if unknown := [name for name in names if name not in SUITES]:
        parser.error(f"there is no suite {unknown[0]}; choose from {', '.join(SUITES)}")
    os.environ["TEST_PRELOAD"] = "1"  # Each example starts a server, which is forked from one that has the models.
    lengthen_deadlines()
    failures = []
    for label in dict.fromkeys(SUITES[name].environment for name in names):
        members = [name for name in names if SUITES[name].environment == label]
        with tempfile.TemporaryDirectory(prefix="memql-adapters-") as folder:
            suites = [SUITES[name] for name in members]
            steps = find_failures(Environment(Path(folder)), suites)
        failures += [f"{step} of {', '.join(members)}" for step in steps]
    if failures:
        sys.exit(f"FAILED: {'; '.join(failures)}")
    print(f"Passed: {', '.join(names)}.")


if __name__ == "__main__":
    main()
