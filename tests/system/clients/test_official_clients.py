"""Compatibility with the official clients of both protocols: graphql-ws and graphql-sse from npm, on a real server."""

import asyncio
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest

from tests.harness.clients.node import find_node
from tests.harness.repository import ROOT
from tests.harness.servers.server_process import ServerProcess, execute
from tests.harness.waiting import MAX_SECONDS

PACKAGES = ROOT / "tests" / "harness" / "npm" / "subscription_clients"
CHANGES = """subscription ($after: String) { memoryChanged(after: $after) { __typename
    ... on Message { cursor } ... on MemoryChanged { memory { text } } ... on ResumeAfter { after endReason }
    ... on Error { problems { code } } } }"""
REMEMBER = "mutation ($text: String!) { remember(input: {text: $text}) { ... on Receipt { position } } }"


@pytest.fixture(scope="module")
def node() -> str:
    """Return the path of node, with the packages of the lock file installed. Without node or access to npm, the tests
    are skipped."""
    return find_node(PACKAGES, "the official clients are not tested")


@pytest.fixture
def server(tmp_path: Path) -> Iterator[ServerProcess]:
    process = ServerProcess(tmp_path / "data")
    process.start()
    httpx.post(process.url, json={"query": REMEMBER, "variables": {"text": "begin"}}, timeout=MAX_SECONDS)
    yield process
    process.stop()


def run_operations(node: str, protocol: str, url: str, folder: Path, *operations: dict[str, Any]) -> Any:
    """Run operations with the official client of `protocol`, and return the messages that it received for each."""
    operations_file = folder / "operations.json"
    operations_file.write_text(json.dumps(operations), "utf-8")
    command = [node, "operations.mjs", protocol, url, str(operations_file)]
    process = subprocess.run(command, cwd=PACKAGES, capture_output=True, text=True, timeout=MAX_SECONDS, check=False)
    assert process.returncode == 0, process.stderr
    return json.loads(process.stdout)


@pytest.mark.parametrize("protocol", ["ws", "sse"])
def test_operations_return_results_and_errors(node: str, server: ServerProcess, tmp_path: Path, protocol: str) -> None:
    """This covers queries, mutations and subscriptions. Errors arrive in the form that the client expects."""
    query, mutation, first, replay, invalid_document, invalid_variable, invalid_cursor = run_operations(
        node, protocol, server.url, tmp_path,
        {"query": "{ position }"},
        {"query": REMEMBER, "variables": {"text": "by the client"}},
        {"query": CHANGES, "messages": 1},
        {"query": CHANGES, "variables": {"after": "1"}, "messages": 1},
        {"query": "{ nope }"},
        {"query": "query ($n: Int!) { memories(first: $n) { nodes { id } } }", "variables": {"n": -1}},
        {"query": CHANGES, "variables": {"after": "nowhere"}},
    )  # fmt: skip
    assert query == [{"data": {"position": 1}}]
    assert mutation == [{"data": {"remember": {"position": 2}}}]
    assert first == [{"data": {"memoryChanged": {"__typename": "SubscriptionStarted", "cursor": "c1-2-2147483648"}}}]
    assert replay[0]["data"]["memoryChanged"]["memory"] == {"text": "by the client"}
    errors = invalid_document[0]["failed"] if protocol == "ws" else invalid_document[0]["errors"]
    assert errors[0]["extensions"]["code"] == "GRAPHQL_INVALID"
    assert invalid_variable[0]["errors"][0]["extensions"]["code"] == "INVALID_VALUE"
    assert invalid_cursor == [
        {"data": {"memoryChanged": {"__typename": "InvalidInput", "problems": [{"code": "BAD_CURSOR"}]}}}
    ]


async def test_client_resumes_after_the_server_was_killed(node: str, server: ServerProcess) -> None:
    """The server is killed during writes and restarted, twice. The client gets each memory once, in order."""
    count, kill_points = 60, (20, 40)
    command = [node, "resume.mjs", server.url, str(count)]
    client = await asyncio.create_subprocess_exec(*command, cwd=PACKAGES, stdout=asyncio.subprocess.PIPE)
    assert client.stdout is not None
    assert await client.stdout.readline() == b"listening\n"
    async with httpx.AsyncClient(timeout=MAX_SECONDS) as http:
        for n in range(count):
            if n in kill_points:
                await asyncio.to_thread(server.kill)
                await asyncio.to_thread(server.start)
            await execute(http, server.url, REMEMBER, text=str(n))
    async with asyncio.timeout(MAX_SECONDS):
        *_, last = (await client.stdout.read()).splitlines()
    await client.wait()
    report = json.loads(last)
    assert report["texts"] == [str(n) for n in range(count)]
    assert report["connected"] > 2
