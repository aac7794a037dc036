"""Tests of the pages with GraphQL: each operation in them is sent to a server, and must return the response that the
page shows. If it shows none, the operation must succeed.

How the pages are read:

- A block ```graphql is an operation. Its first lines may set variables: `# $name = "Ada"`, with the value in JSON, and
  headers: `# X-MemQL-Principal: ann`. `# Authorization: assistant` sends the key of that principal, which an earlier
  operation of the page created.
- A block ```json directly after it is its response: `data`, or the whole response if that has errors. Ids, cursors,
  positions, recording times and scores differ between runs and are not compared; `…` matches any text within a line.
- The operations run in order on one server, so that one can read what an earlier one wrote. Those of the GraphQL
  reference and about search have the demo data.
- Commands and the files that they need are tested by `test_readme`, as in the README.

pytest tests/system/documentation/test_graphql_manual.py --rewrite
writes the current responses into the manual, for review as a diff.
"""

import asyncio
import json
import re
import shutil
from pathlib import Path
from typing import Any

import pytest
from graphql import OperationType, parse

from tests.harness.manual.demo_data import demonstration, serve_in_process
from tests.harness.manual.printed_lines import find_missing_line
from tests.harness.repository import ROOT

__all__ = ["demonstration"]

PAGES_WITH_DEMO = ("reference/graphql.md", "guides/search.md")
PAGES = (*PAGES_WITH_DEMO, "guides/users.md", "guides/state.md", "guides/language-model.md", "reference/security.md")
OPERATION = re.compile(
    r"^```graphql\n(?P<text>.*?)^```\n(?:\n?```json\n(?P<response>.*?)^```\n)?", re.MULTILINE | re.DOTALL
)
VARIABLE = re.compile(r"# \$(?P<name>\w+) = (?P<value>.+)\n")
HEADER = re.compile(r"^# (?P<name>[A-Z][\w-]+): (?P<value>.+)\n", re.MULTILINE)
WIDTH = 110
"""The fixture of `test_manual`, made available in this module."""


@pytest.mark.parametrize("name", PAGES)
def test_every_operation_returns_the_documented_response(
    name: str, demonstration: Path, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    """The operations are sent one after another, as by a reader who follows the page."""
    path, data = ROOT / "docs" / name, tmp_path / "data"
    if name in PAGES_WITH_DEMO:
        shutil.copytree(demonstration, data)
    else:
        (data / "tenants" / "demo").mkdir(parents=True)
    page = path.read_text("utf-8")
    parts, offset = [], 0
    assert OPERATION.search(page)
    for block, response in asyncio.run(_run_operations(page, data)):
        if block["response"] is None:
            assert _is_success(response), f"{block['text']}\n{response}"
            continue
        output = f"{_format_response(response)}\n"
        if not request.config.getoption("--rewrite"):
            line = find_missing_line(block["response"], output)
            assert not line, f"{block['text']}\nnot returned: {line}\n{output}"
        is_changed = bool(find_missing_line(block["response"], output))
        parts += [page[offset : block.start("response")], output if is_changed else block["response"]]
        offset = block.end("response")
    if request.config.getoption("--rewrite"):
        path.write_text("".join([*parts, page[offset:]]), "utf-8")


async def _run_operations(page: str, data: Path) -> list[tuple[re.Match[str], dict[str, Any]]]:
    """Send all operations of the page. Return each with its response."""
    results = []
    secrets: dict[str, str] = {}
    async with serve_in_process(data) as client:
        for block in OPERATION.finditer(page):
            variables = {
                variable["name"]: json.loads(variable["value"]) for variable in VARIABLE.finditer(block["text"])
            }
            operation = block["text"] if block["response"] else _select_types(block["text"])
            body = {"query": operation, "variables": variables}
            headers = {header["name"].lower(): header["value"] for header in HEADER.finditer(block["text"])}
            if principal := headers.get("authorization"):
                headers["authorization"] = f"Bearer {secrets[principal]}"
            response = (await client._http.post("/graphql", json=body, headers=headers)).json()
            if new_key := (response["data"] or {}).get("createKey"):
                secrets[new_key["key"]["principal"]] = new_key["secret"]
            results.append((block, response))
    return results


def _select_types(operation: str) -> str:
    """Return an operation in which each mutation also returns the type of its result."""
    mutations = (
        each for each in parse(operation).definitions if getattr(each, "operation", None) is OperationType.MUTATION
    )
    for field in reversed([field for mutation in mutations for field in mutation.selection_set.selections]):
        offset = field.selection_set.loc.start + 1
        operation = f"{operation[:offset]} __typename {operation[offset:]}"
    return operation


def _is_success(response: dict[str, Any]) -> bool:
    """A refused mutation has no errors: its result has another type than a payload."""
    if "errors" in response:
        return False
    types = (result.get("__typename") for result in response["data"].values() if isinstance(result, dict))
    return all(name.endswith("Payload") for name in types if name)


def _format_response(response: dict[str, Any]) -> str:
    return _format_json(response if "errors" in response else response["data"])


def _format_json(value: Any, indent: int = 0, prefix_length: int = 0) -> str:
    """Format a value as JSON, on one line if it fits. `prefix_length` is the length of the text before it on its
    line."""
    flat = json.dumps(value, ensure_ascii=False)
    if indent + prefix_length + len(flat) <= WIDTH or not isinstance(value, dict | list) or not value:
        return flat
    inner = " " * (indent + 2)
    if isinstance(value, dict):
        members = [
            f"{inner}{json.dumps(name)}: {_format_json(member, indent + 2, len(name) + 4)}"
            for name, member in value.items()
        ]
        return "{\n" + ",\n".join(members) + "\n" + " " * indent + "}"
    return (
        "[\n" + ",\n".join(f"{inner}{_format_json(member, indent + 2)}" for member in value) + "\n" + " " * indent + "]"
    )
