"""Run the manual's shell commands as a reader would."""

import os
import shlex
import subprocess
from pathlib import Path

from tests.harness.servers.opened_directory import forked_program
from tests.harness.waiting import MAX_SECONDS


class Shell:
    """A shell in an empty home directory, with the command `memql`."""

    def __init__(self, home: Path) -> None:
        self.home, self.data = home, home / "data"
        command = home / "bin" / "memql"
        command.parent.mkdir()
        command.write_text(f'#!/bin/sh\nexec {shlex.join(forked_program())} "$@"\n')
        command.chmod(0o755)
        self.variables = os.environ | {
            "HOME": str(home), "PATH": f"{command.parent}:{os.environ['PATH']}", "MEMQL_DATA": str(self.data),
            "MEMQL_EMBEDDER": "none", "MEMQL_PORT": "0",
        }  # fmt: skip

    def run(self, commands: str) -> str:
        result = subprocess.run(
            ["bash", "-eo", "pipefail", "-c", commands], cwd=self.home, env=self.variables, stdin=subprocess.DEVNULL,
            capture_output=True, text=True, timeout=MAX_SECONDS, check=False,
        )  # fmt: skip
        assert result.returncode == 0, f"{commands}\n{result.stdout}{result.stderr}"
        return result.stdout

    def write(self, name: str, content: bytes) -> None:
        (self.home / name).parent.mkdir(parents=True, exist_ok=True)
        (self.home / name).write_bytes(content)

    def export(self, options: str = "") -> str:
        return self.run(f"memql export --current {options}")
