"""The guides to type definitions, followed from top to bottom against a server.

A fence with a file name creates that file, and a `diff` changes `types.graphql`. Indented commands must succeed. A
`graphql` block is sent to the typed API, and must return the `json` block after it.
"""

import json
import shlex
import subprocess
from contextlib import ExitStack
from pathlib import Path

import httpx
import pytest
from markdown_it import MarkdownIt
from typer.testing import CliRunner

from server.cli.main import app
from tests.harness.clients.node import find_node
from tests.harness.clients.workspace import run_command
from tests.harness.repository import ROOT
from tests.harness.servers.serve_command import run_server
from tests.harness.waiting import MAX_SECONDS

PAGE = ROOT / "docs" / "guides/typed-graph.md"
TYPESCRIPT_FOLDER = ROOT / "tests" / "harness" / "npm" / "typescript"


def run_memql(line, server):
    command, *arguments = shlex.split(line.partition(" > ")[0])[1:]
    result = CliRunner().invoke(app, [command, *arguments, *(() if command == "codegen" else ("--url", server))])
    assert result.exit_code == 0, f"{line}\n{result.output}"
    if file := line.partition(" > ")[2]:
        Path(file).write_text(result.stdout, "utf-8")
    if "--as" in arguments:
        assert "Teapot" in result.stdout, "users don't see the guide's products"


def apply_diff(diff):
    old, new = ("".join(line[1:] for line in diff.splitlines(keepends=True) if line[0] == sign) for sign in "-+")
    text = Path("types.graphql").read_text("utf-8")
    assert text.count(old) == 1, diff
    Path("types.graphql").write_text(text.replace(old, new), "utf-8")


def start_list(commands, stack):
    """Compile the program with the options of the guide, and start it."""
    node = find_node(TYPESCRIPT_FOLDER, "the live list of the guide is not tested")
    Path("package.json").write_text('{"type": "module"}')
    options = commands.partition("npx tsc ")[2].partition(" && ")[0].split()
    result = run_command([node, str(TYPESCRIPT_FOLDER / "node_modules/typescript/bin/tsc"), *options], Path.cwd())
    assert result.returncode == 0, result.stdout
    process = stack.enter_context(subprocess.Popen([node, "list.js"], stdout=subprocess.PIPE, text=True))
    stack.callback(process.kill)
    return process.stdout


def follow_guide(page, tmp_path):
    """Return the lines that the live list has printed, if the page has one."""
    with run_server(tmp_path / "data", crash=True) as url, ExitStack() as stack:
        server, response, output, lists = url.removesuffix("/graphql"), None, None, []
        for block in MarkdownIt().parse(page.read_text("utf-8").replace("http://127.0.0.1:8484", server)):
            if file := block.info.partition(" file=")[2]:
                Path(file).write_text(block.content, "utf-8")
            elif block.type == "code_block":
                for line in block.content.splitlines():
                    run_memql(line, server)
                if len(lists) == 1:
                    lists.append(output.readline())
            elif block.info == "graphql":
                response = httpx.post(f"{url}/app", json={"query": block.content}, timeout=MAX_SECONDS).json()
            elif block.info == "json":
                assert response == {"data": json.loads(block.content)}
            elif block.info == "diff":
                apply_diff(block.content)
            elif block.info == "sh":
                output = start_list(block.content, stack)
                lists.append(output.readline())
    return lists


@pytest.mark.slow
def test_guide_leads_to_a_live_list_and_through_changes_of_the_types(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    lists = follow_guide(PAGE, tmp_path)
    assert lists == ["Large mug: 12, Teapot: 3\n", "Large mug: 12, Teapot: 3, Green tea: 6\n"]
