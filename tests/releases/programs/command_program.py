"""A script that uses commands and MCP: `python command_program.py URL MEMQL...`, for a tenant without data. The words
after the URL start `memql`, and `MEMQL_KEY` has an administrator's key. The sentences are model-written."""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import httpx

URL = sys.argv[1].removesuffix("/graphql")
TYPES = "type Bike @node(domain: ORGANIZATION) @context { id: Int! @unique  name: String! @name }"


def run(command, *arguments):
    words = [*sys.argv[2:], *command.split(), *map(str, arguments), "--url", URL]
    process = subprocess.run(words, capture_output=True, text=True, check=False)
    assert process.returncode == 0, (command, process.stderr)
    return process.stdout


def read_json(command, *arguments):
    return json.loads(run(command, *arguments, "--format", "json"))


def write_file(path, text):
    path.parent.mkdir(exist_ok=True)
    path.write_text(text)
    return path


def use_imports(folder):
    chat = write_file(folder / "chat.jsonl", json.dumps({"stream": "tea", "content": "I only drink green tea."}))
    run("import", chat, "--owner", "ann", "--wait")
    assert "green tea" in run("search", "green tea", "--as", "ann", "--first", 1)
    assert "green tea" not in run("search", "green tea", "--as", "bob")

    rules = write_file(folder / "notes" / "rules.md", "# Rules\n\nDogs wait on the terrace.")
    run("import", rules.parent, "--sync", "--always", "--domain", "organization", "--wait")
    assert "Dogs wait on the terrace." in run("context", "Hello!", "--as", "ann", "--max-tokens", 500)


def use_types(folder):
    types = write_file(folder / "types.graphql", TYPES)
    run("typedefs apply", types, "--preview")
    run("typedefs apply", types)
    assert "type Bike" in run("typedefs show")

    run("sync-table", "Bike", write_file(folder / "bikes.csv", "id,name\n1,Tandem\n2,Roadster\n"), "--key", "id")
    result = read_json("query", "MATCH (b:Bike {id: $id}) RETURN b.name AS name", "--param", "id=2")
    assert result["rows"] == [{"name": "Roadster"}]


def use_administration(folder):
    run("calls set", "--no-read")
    assert read_json("calls show")["readCalls"] is False
    run("teams add", "support", "hana")
    assert "hana" in run("teams list")
    run("retention add", "idle", "--template", "inactive", "--days", 180)
    assert "idle" in run("retention list")

    run("erase", "--owner", "ann", "--reason", "asked for", "--yes")
    run("export", folder / "export.jsonl")
    export = (folder / "export.jsonl").read_text()
    assert ("Roadster" in export, "green tea" in export) == (True, False)


def call_tool(name, /, **arguments):
    headers = {"authorization": f"Bearer {os.environ['MEMQL_KEY']}", "accept": "application/json, text/event-stream"}
    request = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": name, "arguments": arguments}}
    result = httpx.post(f"{URL}/mcp?results=text", json=request, headers=headers, timeout=120).json()["result"]
    assert not result.get("isError"), result
    return result["content"][0]["text"]


def use_mcp():
    call_tool("record_events", stream="c1", events=[{"content": "The ferry leaves at seven."}])
    assert "seven" in call_tool("search", query="When does the ferry leave?")
    assert "Bike" in call_tool("describe_types")
    assert "Tandem" in call_tool("query", query="MATCH (b:Bike) RETURN b.name")


with tempfile.TemporaryDirectory() as directory:
    use_imports(Path(directory))
    use_types(Path(directory))
    use_administration(Path(directory))
use_mcp()
sys.stdout.write("done\n")
