"""The tutorial, followed from top to bottom in an empty folder, with the default models.

A fence with a file name creates that file, and an indented block is a command. A `text` block is the whole output of
the command before it, or the next table of the live list. Only `…` may stand for other text.
"""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import IO

from markdown_it import MarkdownIt

import memql
from tests.harness.manual.shell import Shell
from tests.harness.minilm_model import needs_model
from tests.harness.parser_model import needs_parser
from tests.harness.repository import ROOT

PAGE = ROOT / "docs" / "tutorial.md"
LIVE_LIST_HEADER = "customer "
REFUSED_WRITE = "SET b.euros = 0"


def create_shell(folder: Path) -> Shell:
    """Return a shell with this Python, this user's models, and the default settings apart from the port."""
    shell = Shell(folder)
    shell.variables = {name: value for name, value in os.environ.items() if not name.startswith("MEMQL_")}
    shell.variables |= {
        "PATH": f"{folder / 'bin'}:{Path(sys.executable).parent}:{os.environ['PATH']}",
        "PYTHONPATH": str(ROOT),
        "MEMQL_PORT": "0",
        "no_proxy": "127.0.0.1",
    }
    return shell


@contextmanager
def keep_running(command: str, shell: Shell) -> Iterator[IO[str]]:
    """Run a command as in another terminal, and yield its output."""
    arguments = ["sh", "-c", f"exec {command}"]
    with subprocess.Popen(arguments, cwd=shell.home, env=shell.variables, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield process.stdout
        finally:
            process.terminate()


@needs_model
@needs_parser
def test_tutorial_prints_what_it_shows(tmp_path: Path) -> None:
    shell = create_shell(tmp_path)
    with ExitStack() as stack:
        for block in MarkdownIt().parse(PAGE.read_text("utf-8")):
            text = block.content.strip()
            if file := block.info.partition(" file=")[2]:
                shell.write(file, block.content.encode())
            elif text == "memql serve":
                server_output = stack.enter_context(keep_running(text, shell))
                assert " serves " in server_output.readline()
                db = stack.enter_context(memql.open(shell.data))
            elif text == "python desk.py":
                live_list = stack.enter_context(keep_running(text, shell))
            elif block.type == "code_block":
                command = text.replace("http://127.0.0.1:8484", db.url)
                output = shell.run(f"! {command} 2>&1" if REFUSED_WRITE in command else f"{command} 2>&1")
                # The server does its background work while a reader types the next command.
                db.graphql("{ position(waitForMemories: true) }")
            elif block.type == "fence":
                if text.startswith(LIVE_LIST_HEADER):
                    output = "".join(live_list.readline() for _ in text.splitlines())
                pattern = ".*".join(map(re.escape, text.split("…")))
                assert re.fullmatch(pattern, output.strip(), re.DOTALL), f"shown:\n{text}\nprinted:\n{output}"

        assert len(db.user("ann").answers(outdated=True)) == 1
