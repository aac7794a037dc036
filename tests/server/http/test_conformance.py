"""GraphQL over HTTP: what requests have to look like, and the audits of the reference implementation on a server in a
process of its own."""

import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import pytest

from tests.harness.clients.node import find_node
from tests.harness.repository import ROOT
from tests.harness.servers.serve_command import run_server

AUDITS = ROOT / "tests" / "harness" / "npm" / "http_audit"


def run_command(command: Sequence[str]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, check=False, cwd=AUDITS, capture_output=True, text=True, timeout=300)


@pytest.fixture(scope="module")
def node() -> str:
    return find_node(AUDITS, "the audits of GraphQL over HTTP are not run")


@pytest.mark.slow
def test_all_audits_pass(node: str, tmp_path: Path) -> None:
    with run_server(tmp_path / "data") as url:
        process = run_command([node, "audit.mjs", url])
    assert process.stdout.splitlines() == ["61 of 61"], process.stdout + process.stderr


@pytest.mark.parametrize(
    "body",
    [b"", b"[]", b"[{}]", b'"x"', b"1", b"null", b"{}", b"\xff", b'{"query": 5}', b'{"query": null}',
     b'{"query": "{a}", "variables": 1}', b'{"query": "{ position }", "variables": []}',
     b'{"query": "{ position }", "variables": "x"}', b'{"query": "{ position }", "operationName": 5}',
     b'{"query": "{ position }", "extensions": 5}', b'{"query": "\\ud800"}',
     b'{"query": "query A { position } query B { position }", "operationName": "C"}',
     b'{"query": "query A { position } query B { position }"}', b'{"query": "subscription { x }"}'],
)  # fmt: skip
async def test_invalid_body_is_a_client_error(caller: Any, body: bytes) -> None:
    await caller.do("declareLabel", label="x")
    response = await caller.http.post("/graphql", content=body, headers={"content-type": "application/json"})
    assert response.status_code < 500, response.text
    (error,) = response.json()["errors"]
    assert error["extensions"]["code"] in (
        "BAD_REQUEST",
        "BATCHING_OFF",
        "GRAPHQL_INVALID",
        "GRAPHQL_SYNTAX",
        "INVALID_JSON",
    )
    assert "Traceback" not in response.text


@pytest.mark.parametrize(
    ("query", "code"),
    [("{ memories {", "GRAPHQL_SYNTAX"), ("{ memorys { position } }", "GRAPHQL_INVALID"), ("", "BAD_REQUEST")],
)
async def test_response_to_an_invalid_document_has_no_data(caller: Any, query: str, code: str) -> None:
    """Its status is 400 only for clients that accept the media type of GraphQL."""
    response = await caller.post(query)
    assert response.json()["errors"][0]["extensions"]["code"] == code
    assert "data" not in response.json()
    headers = {"accept": "application/graphql-response+json"}
    response = await caller.http.post("/graphql", json={"query": query}, headers=headers)
    assert response.status_code == 400


@pytest.mark.parametrize("staleness", ["", "x", "-1", "nan", "inf"])
async def test_accepted_staleness_is_a_number_of_seconds(caller: Any, staleness: str) -> None:
    """Without a cluster, a valid one changes nothing."""
    body = {"query": "{ position }"}
    response = await caller.http.post("/graphql", json=body, headers={"x-memql-max-staleness": staleness})
    assert response.status_code == 400
    assert response.json()["errors"][0]["extensions"]["code"] == "BAD_REQUEST"
    response = await caller.http.post("/graphql", json=body, headers={"x-memql-max-staleness": "2.5"})
    assert response.json() == {"data": {"position": 0}}


async def test_mutations_are_sent_by_post_as_json(caller: Any) -> None:
    """Websites can make a browser send links and forms, but not JSON."""
    await caller.do("remember", text="tea")
    mutation = 'mutation { declareLabel(input: {label: "x"}) { __typename } }'
    for query in ("subscription { memoryChanged { __typename } }", mutation):
        response = await caller.http.get("/graphql", params={"query": query})
        assert (response.status_code, response.headers["allow"]) == (405, "POST")
        assert response.json()["errors"][0]["extensions"]["code"] == "GET_NOT_ALLOWED"
    assert (await caller.http.get("/graphql")).status_code == 405
    assert (await caller.http.post("/graphql", data={"query": mutation})).status_code in (400, 415)
    response = await caller.http.post("/graphql", content=b"{", headers={"content-type": "application/json"})
    (error,) = response.json()["errors"]
    assert error["extensions"]["code"] == "INVALID_JSON"
    assert error["message"].startswith("the body is not valid JSON at byte 1 (line 1, column 2): ")
    assert (await caller.ask("{ position }")) == {"position": 1}, "nothing was written"


async def test_compressed_bodies_are_refused(caller: Any) -> None:
    """Whatever they contain: inflating them could take any amount of memory."""
    for encoding, status in (("gzip", 415), ("br", 415), ("identity", 200)):
        headers = {"content-type": "application/json", "content-encoding": encoding}
        response = await caller.http.post("/graphql", content=b'{"query": "{ __typename }"}', headers=headers)
        assert response.status_code == status
        if status == 415:
            assert response.json()["errors"][0]["extensions"]["code"] == "UNSUPPORTED_ENCODING"
            assert response.headers["accept-encoding"] == "identity"


async def test_response_has_the_request_id_and_the_accepted_media_type(caller: Any) -> None:
    await caller.do("remember", text="tea")
    headers = {"x-request-id": "mine", "accept": "application/graphql-response+json"}
    response = await caller.http.post("/graphql", json={"query": "{ position }"}, headers=headers)
    assert response.json()["data"] == {"position": 1}
    assert response.headers["x-request-id"] == "mine"
    assert response.headers["content-type"] == "application/graphql-response+json; charset=utf-8"


async def test_requests_for_other_hosts_are_refused(caller: Any) -> None:
    for host, status in (
        ("evil.example", 421), ("localhost.evil.example", 421), ("[::1", 421), ("localhost@evil", 421),
        ("10.0.0.1", 421), ("[::1]:8484", 200), ("127.0.0.1:8484", 200), ("LOCALHOST", 200),
    ):  # fmt: skip
        response = await caller.http.post("/graphql", json={"query": "{ __typename }"}, headers={"host": host})
        assert response.status_code == status, host
