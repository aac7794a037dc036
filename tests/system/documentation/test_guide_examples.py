"""Examples of the guides that need something of the reader: files to import, a user to erase, a collector of traces, or
an application with MCP. Each test provides that, and runs the example as the page shows it."""

import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import httpx2
import pytest
from mcp import Client
from mcp.client.stdio import StdioServerParameters
from mcp.client.streamable_http import streamable_http_client

import memql
from tests.harness.import_samples import SAMPLES, build
from tests.harness.manual.pages import read_examples
from tests.harness.manual.shell import Shell
from tests.harness.repository import ROOT
from tests.harness.servers.serve_command import run_server
from tests.harness.servers.trace_collector import run_collector
from tests.harness.waiting import MAX_SECONDS, wait_until


@pytest.fixture
def shell(tmp_path: Path) -> Shell:
    return Shell(tmp_path)


@pytest.fixture
def db(shell: Shell) -> Iterator[memql.client.Database]:
    with run_server(shell.data, crash=True), memql.open(shell.data) as database:
        yield database


def test_import(shell: Shell, db: memql.client.Database) -> None:
    shell.write("slack-export.zip", build("slack.zip", SAMPLES["slack.zip"]))
    shell.write("WhatsApp Chat - Ben.zip", build("chat.zip", {"_chat.txt": SAMPLES["whatsapp.txt"]}))
    shell.write("notes/note.md", build("note.md", SAMPLES["note.md"]))
    shell.write(".claude/projects/shed/1.jsonl", build("1.jsonl", SAMPLES["claude-code.jsonl"]))
    commands, syncs, _ = read_examples("guides/import.md")
    preview, *imports = commands.splitlines()
    assert "Ben Okafor" in shell.run(preview)
    assert "Ben Okafor" not in shell.export()
    shell.run("\n".join(imports))
    events = shell.export()
    assert [text for text in ("it is lighter.", "Tin, says Ben.", "Order tin.") if text not in events] == []
    shell.write("policies/returns.md", b"Within 14 days.")
    shell.run(syncs)
    assert "Within 14 days." in shell.export()


def test_erasure(shell: Shell, db: memql.client.Database) -> None:
    db.user("ann").add("I keep bees.")
    db.user("ben").add("I keep goats.")
    (commands,) = read_examples("guides/erasure.md")
    preview, erasure = commands.splitlines()
    shell.run(preview)
    assert "bees" in shell.export()
    shell.run(erasure)
    assert "bees" not in (events := shell.export())
    assert "goats" in events


def test_rest_api(shell: Shell, db: memql.client.Database) -> None:
    commands, error = read_examples("reference/rest.md")
    commands = commands.replace("http://127.0.0.1:8484", db.url).replace("curl ", "curl --noproxy 127.0.0.1 ")
    assert "allergic to peanuts" in shell.run(commands)
    output = shell.run(f"""{commands}\necho; memql_post context '{{"user": "ann"}}' || true""")
    assert json.loads(re.sub(r'(?<="requestId":")\w+', "…", output.splitlines()[-1])) == json.loads(error)


def test_project_of_a_coding_agent(shell: Shell, db: memql.client.Database) -> None:
    db.user("project:kiln-3fa2c1").add("We pin the tokenizer because its ids change.")
    commands = read_examples("guides/coding-agents.md")[1]
    search, erasure = commands.splitlines()
    assert "its ids change" in shell.run(search)
    shell.run(f"{erasure} --yes")  # In a terminal, it asks.
    assert "its ids change" not in shell.export()


@pytest.mark.needs_program("jq", "apt-get install jq")
def test_export(shell: Shell, db: memql.client.Database) -> None:
    shell.run("memql tenants create team")
    with memql.open(shell.data, tenant="team") as team:
        team.user("ada").remember("Ada drinks green tea.")
    db.user("ben").remember("Ben keeps goats.")
    move, _, list_memories = read_examples("guides/export.md")
    shell.run(move)
    assert "Ada drinks green tea." in shell.export("--tenant team-2")
    assert shell.run(list_memories) == "Ben keeps goats.\n"


def test_tracing(shell: Shell) -> None:
    """Without an embedder, a search has no spans about vectors."""
    commands, tree = read_examples("guides/monitoring.md")[-2:]
    with run_collector() as collector:
        script = commands.replace("http://localhost:4318", collector.url).replace("memql serve", "exec memql serve")
        variables = shell.variables | {"OTEL_BSP_SCHEDULE_DELAY": "50"}
        with subprocess.Popen(["sh", "-c", script], env=variables, stdout=subprocess.PIPE, text=True) as server:
            try:
                assert " serves " in server.stdout.readline()
                with memql.open(shell.data) as db:
                    db.user("ann").add("I keep bees.")
                    db.graphql('query Search { search(input: {text: "bees"}) { edges { score } } }')
                names = {line.strip().partition("  ")[0] for line in tree.splitlines()}
                names -= {"embeddings all-MiniLM-L6-v2", "search by vector"}
                wait_until(lambda: names <= {span.name for span in collector.spans})
            finally:
                server.terminate()


async def assert_finds_goats(client: Client) -> None:
    result = await client.call_tool("search", {"text": "goats"})
    assert "Ben keeps goats." in result.content[0].text


async def test_settings_of_mcp(shell: Shell, db: memql.client.Database) -> None:
    local, remote = (json.loads(text)["mcpServers"]["memql"] for text in read_examples("guides/mcp.md")[:2])
    shell.run("memql tenants create demo")
    key = shell.run("memql keys create model --principal local --tenant demo").strip()
    with memql.open(shell.data, tenant="demo") as demo:
        demo.execute("REMEMBER (m:Memory {text: 'Ben keeps goats.'})")

    command = local["command"].replace("/path/to/memql", str(ROOT))
    assert os.access(command, os.X_OK)
    # `./run` would install packages; `test_readme` shows that it does the same as `memql`.
    async with Client(StdioServerParameters(command="memql", args=local["args"], env=shell.variables)) as client:
        await assert_finds_goats(client)

    headers = {name: value.replace("mk_…", key) for name, value in remote["headers"].items()}
    url = remote["url"].replace("https://memory.example", db.url)
    async with (
        httpx2.AsyncClient(headers=headers, trust_env=False, timeout=MAX_SECONDS) as http,
        Client(streamable_http_client(url, http_client=http)) as client,
    ):
        await assert_finds_goats(client)
