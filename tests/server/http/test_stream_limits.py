"""The limits and permissions of an operation are the same over WebSocket, server-sent events and plain HTTP."""

import json
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import pytest

from server.config.request_limits import RequestLimits
from server.graphql.execution.documents import document_id
from tests.harness.servers.server_process import ServerProcess, connect_websocket
from tests.harness.waiting import MAX_SECONDS

PAGE = "query ($n: Int!) { memories(first: $n) { nodes { text } } }"
CHANGES = "subscription { memoryChanged { __typename ... on SubscriptionStarted { cursor } } }"


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServerProcess]:
    folder: Path = tmp_path_factory.mktemp("served")
    manifest = folder / "trusted.json"
    manifest.write_text(json.dumps({document_id(PAGE): PAGE}))
    settings = {
        "requests.cost": 100, "requests.cost_per_minute": 300, "requests.limit_local": True,
        "requests.documents": manifest,
    }  # fmt: skip
    process = ServerProcess(folder / "data", **settings)
    process.start()
    body = {"query": 'mutation { remember(input: {text: "tea"}) { __typename } }'}
    httpx.post(process.url, json=body, timeout=MAX_SECONDS)
    yield process
    process.stop()


async def run_over_websocket(url: str, payload: dict[str, Any], secret: str = "") -> Any:
    """Run an operation; return the payload of its first message, or its errors."""
    async with connect_websocket(url, {"authorization": f"Bearer {secret}"} if secret else None) as socket:
        await socket.send({"type": "subscribe", "id": "1", "payload": payload})
        return (await socket.next())["payload"]


def run_over_sse(url: str, payload: dict[str, Any]) -> Any:
    response = httpx.post(url, json=payload, headers={"accept": "text/event-stream"}, timeout=MAX_SECONDS)
    (data_line,) = [line for line in response.text.splitlines() if line.startswith("data: {")]
    return json.loads(data_line.removeprefix("data: "))


@pytest.mark.slow
async def test_limits_hold_for_streams(server: ServerProcess) -> None:
    """First the limits of single operations are tested, then the quota per minute, which is used up at the end."""
    url = server.url
    payload_by_id = {"documentId": document_id(PAGE), "variables": {"n": 3}, "extensions": {"cost": True}}
    expected = await run_over_websocket(url, payload_by_id)
    assert expected == {
        "data": {"memories": {"nodes": [{"text": "tea"}]}}, "extensions": {"cost": {"requested": 5, "limit": 100}},
    }  # fmt: skip
    assert run_over_sse(url, payload_by_id) == expected
    for payload, code in (
        ({"query": PAGE, "variables": {"n": 500}}, "COST_EXCEEDED"),
        ({"documentId": "sha256:" + "0" * 64}, "DOCUMENT_UNKNOWN"),
        ({"query": "{" + "a: position " * 101 + "}"}, "LIMIT_EXCEEDED"),
        ({"query": "{"}, "GRAPHQL_SYNTAX"),
        ({"query": "{ nothing }"}, "GRAPHQL_INVALID"),
    ):
        errors = await run_over_websocket(url, payload)
        assert {error["extensions"]["code"] for error in errors} == {code}, payload
        errors = run_over_sse(url, payload)["errors"]
        assert {error["extensions"]["code"] for error in errors} == {code}, payload
    async with connect_websocket(url) as socket:
        for _ in range(100):
            await socket.send({"type": "subscribe", "id": "x", "payload": {"query": PAGE, "variables": {"n": 90}}})
            message = await socket.next()
            if message["type"] == "error":
                break
            assert (await socket.next())["type"] == "complete"
        (error,) = message["payload"]
        assert error["extensions"]["code"] == "RATE_LIMITED"
        assert 0 < error["extensions"]["retryAfterMs"] <= 60_000
        await socket.send({"type": "subscribe", "id": "y", "payload": {"query": CHANGES}})
        assert (await socket.next())["type"] in ("next", "error")
    async with httpx.AsyncClient(timeout=MAX_SECONDS) as http:
        assert (await http.post(url, json={"query": PAGE, "variables": {"n": 90}})).status_code == 429


AUDIT_SUBSCRIPTION = "subscription { auditRecorded { __typename } }"
SEVERAL_OPERATIONS = (
    "query Own { position } query Keys { keys { id } } subscription Audit { auditRecorded { __typename } }"
)
NESTED_SELECTION = "relations(first: 100) { nodes { source { relations(first: 100) { nodes { source { id } } } } } }"
EXPENSIVE_SELECTION = NESTED_SELECTION.replace("100", "999")
REQUESTS: tuple[tuple[dict[str, Any], str], ...] = (
    ({"query": "{ position }"}, ""),
    ({"query": "{ keys { id } }"}, "FORBIDDEN"),
    ({"query": "{ audit { totalCount } }"}, "FORBIDDEN"),
    ({"query": "{ ...all } fragment all on Query { ... on Query { a: position k: keys { id } } }"}, "FORBIDDEN"),
    ({"query": 'mutation { declareLabel(input: {label: "X"}) { __typename } }'}, "FORBIDDEN"),
    ({"query": 'mutation { remember(input: {text: "x"}) { __typename } a: setCatalog(input: {open: true}) '
               "{ __typename } }"}, "FORBIDDEN"),
    ({"query": "{ __schema { types { name } } }"}, "INTROSPECTION_FORBIDDEN"),
    ({"query": SEVERAL_OPERATIONS}, "BAD_OPERATION"),
    ({"query": SEVERAL_OPERATIONS, "operationName": ""}, "BAD_OPERATION"),
    ({"query": SEVERAL_OPERATIONS, "operationName": "None"}, "BAD_OPERATION"),
    ({"query": SEVERAL_OPERATIONS, "operationName": "Own"}, ""),
    ({"query": SEVERAL_OPERATIONS, "operationName": "Keys"}, "FORBIDDEN"),
    ({"query": "{ position }", "operationName": ""}, ""),
    ({"query": "fragment A on Query { position }"}, "BAD_OPERATION"),
    ({"query": f"{{ memories(first: 100) {{ nodes {{ {NESTED_SELECTION} }} }} }}"}, "COST_EXCEEDED"),
    ({"query": PAGE, "variables": {"n": 10**9}}, "COST_EXCEEDED"),
)  # fmt: skip
"""Requests of a member, each with the code of its refusal, or an empty text if it succeeds. BAD_OPERATION stands for
any code, which must be the same over HTTP, WebSocket and server-sent events."""
SUBSCRIPTIONS: tuple[tuple[dict[str, Any], str], ...] = (
    ({"query": AUDIT_SUBSCRIPTION}, "FORBIDDEN"),
    ({"query": SEVERAL_OPERATIONS, "operationName": "Audit"}, "FORBIDDEN"),
    ({"query": "subscription { ...a } fragment a on Subscription { auditRecorded { __typename } }"}, "FORBIDDEN"),
    ({"query": "subscription { a: memoryChanged { __typename } b: auditRecorded { __typename } }"}, "GRAPHQL_INVALID"),
    ({"query": "subscription { __typename }"}, "GRAPHQL_INVALID"),
    ({"query": f"subscription {{ memoryChanged {{ ... on MemoryChanged {{ memory {{ {EXPENSIVE_SELECTION} }} }} "
               "} }"}, "COST_EXCEEDED"),
)  # fmt: skip
"""Subscriptions of a member, each with the code of its refusal."""


@asynccontextmanager
async def run_server_for_member(open_server: Callable[..., Any], **limits: Any) -> AsyncIterator[tuple[Any, str, str]]:
    """Run a server; yield a client with administrator rights, the URL, and the key of a member."""
    async with open_server(requests=RequestLimits(**limits)) as caller, caller.listening() as url:
        await caller.do("remember", text="tea")
        mutation = "mutation ($input: CreateKeyInput!) { createKey(input: $input) { ... on KeyPayload { secret } } }"
        data = await caller.ask(mutation, "default", input={"name": "member", "principal": "alice"})
        yield caller, url, data["createKey"]["secret"]


def error_codes(response: Any) -> set[str]:
    """Return the codes of the errors of a response, or of the list of errors that a WebSocket message has instead."""
    errors = response if isinstance(response, list) else response.get("errors", [])
    return {error["extensions"]["code"] for error in errors}


async def codes_by_transport(caller: Any, url: str, secret: str, payload: dict[str, Any]) -> dict[str, set[str]]:
    """Send a request over each transport, and return the error codes of each response."""
    headers = {"authorization": f"Bearer {secret}"}
    response = await caller.http.post("/graphql", json=payload, headers=headers)
    async with (
        httpx.AsyncClient(headers=headers | {"accept": "text/event-stream"}, timeout=MAX_SECONDS) as http,
        http.stream("POST", url, json=payload) as event_stream,
    ):
        events = [line async for line in _first_data_line(event_stream)]
    return {
        "http": error_codes(response.json()),
        "socket": error_codes(await run_over_websocket(url, payload, secret)),
        "events": error_codes(json.loads(events[-1].removeprefix("data: "))),
    }


async def _first_data_line(response: httpx.Response) -> AsyncIterator[str]:
    async for line in response.aiter_lines():
        if line.startswith("data: {"):
            yield line
            return


@pytest.mark.slow
async def test_each_transport_refuses_the_same_requests(open_server: Callable[..., Any]) -> None:
    """The reasons are missing scopes, introspection, cost, and an ambiguous or unknown operation name."""
    async with run_server_for_member(open_server) as (caller, url, secret):
        for payload, code in REQUESTS:
            codes = await codes_by_transport(caller, url, secret, payload)
            assert codes["socket"] == codes["events"] == codes["http"], (payload, codes)
            assert code == "BAD_OPERATION" or codes["http"] == ({code} if code else set()), (payload, codes)
            assert code != "BAD_OPERATION" or codes["http"], payload
        for payload, code in SUBSCRIPTIONS:
            codes = await codes_by_transport(caller, url, secret, payload)
            assert codes["socket"] == codes["events"] == {code}, (payload, codes)
        assert len((await caller.ask("{ memories { nodes { id } } }"))["memories"]["nodes"]) == 1


async def test_only_trusted_documents_run_over_each_transport(open_server: Callable[..., Any], tmp_path: Path) -> None:
    """A trusted document can be requested by its ID or by its exact text; this holds for subscriptions too."""
    manifest = tmp_path / "trusted.json"
    manifest.write_text(json.dumps({document_id(text): text for text in (PAGE, CHANGES)}))
    async with run_server_for_member(open_server, documents=manifest, documents_only=True) as (caller, url, secret):
        for payload, code in (
            ({"query": "{ position }"}, {"DOCUMENT_NOT_TRUSTED"}),
            ({"query": PAGE.replace(" (", "  ("), "variables": {"n": 1}}, {"DOCUMENT_NOT_TRUSTED"}),
            ({"documentId": document_id(PAGE), "variables": {"n": 1}}, set()),
            ({"query": PAGE, "variables": {"n": 1}}, set()),
            ({"documentId": "sha256:" + "1" * 64}, {"DOCUMENT_NOT_TRUSTED"}),
        ):
            codes = await codes_by_transport(caller, url, secret, payload)
            assert codes == dict.fromkeys(("http", "socket", "events"), code), payload
        for payload, code in (
            ({"query": CHANGES.replace(" {", "  {")}, {"DOCUMENT_NOT_TRUSTED"}),
            ({"documentId": document_id(CHANGES)}, set()),
        ):
            codes = await codes_by_transport(caller, url, secret, payload)
            assert codes["socket"] == codes["events"] == code, payload
