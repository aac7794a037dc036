"""Malformed and hostile requests. Each response has a known error code and a request ID, and reveals nothing about the
implementation."""

import random
from collections.abc import Callable
from typing import Any

import httpx
import pytest

from engine.limits import Limits
from server.auth.identity import LOCAL
from server.graphql.connections.response_builder import ResponseBuilder
from tests.harness.clients.identities import READER, client_as
from tests.harness.servers.internal_details import find_internals

JSON_HEADERS = {"content-type": "application/json"}
EXPECTED_CODES = {
    "BAD_REQUEST", "BATCHING_OFF", "COST_EXCEEDED", "DOCUMENT_UNKNOWN", "GET_NOT_ALLOWED", "GRAPHQL_INVALID",
    "GRAPHQL_SYNTAX", "INVALID_JSON", "LIMIT_EXCEEDED", "NOT_HERE", "UNSUPPORTED_TYPE", "WRONG_ORIGIN",
}  # fmt: skip


def check_response(response: httpx.Response, request_text: str = "") -> None:
    """Check that a response is small, has known error codes and a request ID, and shows no internals that are not in
    `request_text`."""
    assert response.status_code < 500, response.text
    assert not find_internals(response.text, request_text), response.text
    assert response.headers["x-request-id"]
    assert len(response.content) < 20_000
    for error in response.json().get("errors", ()):
        assert error["extensions"]["code"] in EXPECTED_CODES, error
        assert error["extensions"]["requestId"] == response.headers["x-request-id"]


BODIES = [
    b"", b"{", b"nul", b'{"query": "{ position }"', b'{"query": "{ position }",}', b"{'query': 1}", b"\xff\xfe\x00",
    b'\xef\xbb\xbf{"query": "{ position }"}', '{"query": "{ position }"}'.encode("utf-16"), b'{"query": "\xc3\x28"}',
    b'{"query": "{ position }", "query": "{ a }"}', b'{"query": "\\ud800"}', b'{"query": "\\u0000"}',
    b'{"query": "{ memory(id: \\"\\\\ud800\\") { id } }"}', b'{"query": "{ memory(id: \\"\\\\u0000\\") { id } }"}',
    b'{"query": ' + b"[" * 100_000, b'{"query": "{ position }", "variables": ' + b'{"a":' * 900 + b"1" + b"}" * 901,
    b'{"query": "{ position }", "variables": {"x": 1' + b"0" * 5_000 + b"}}", b"[" * 50_000 + b"]" * 50_000,
    b'{"query": "{ position }", "variables": {"x": 1e999}}', b'{"query": "{ position }", "variables": {"x": NaN}}',
    b'{"query": "{ position }", "operationName": ""}', b'{"query": "{ position }", "operationName": "\\u0000"}',
    b'{"query": "{ position }", "extensions": {"persistedQuery": {"version": 1, "sha256Hash": "x"}}}',
    b'{"query": ""}', b'{"query": " "}', b'{"query": "#"}', b'{"query": "\\ufeff{ position }"}', b'{"documentId": ""}',
    b'{"query": "schema { query: Query }"}', b'{"query": "type A { a: Int }"}',
    b'{"query": "fragment A on Query { position }"}',
    b'{"query": "subscription { position }"}', b'{"query": "query A { position } query A { position }"}',
    b'{"query": "{ position }", "variables": {"__proto__": 1}}', b'{"query": "{ constructor }"}',
    b'{"query": "query ($x: Nothing) { position }"}', b'{"query": "query ($x: Int!) { position(atLeast: $x) }"}',
]  # fmt: skip


@pytest.mark.parametrize("body", BODIES, ids=range(len(BODIES)))
@pytest.mark.slow
async def test_malformed_body_reveals_no_internals(caller: Any, body: bytes) -> None:
    """Invalid JSON, other encodings, excessive depth and size, and documents without an operation."""
    await caller.do("remember", text="x")
    for accept in ("application/json", "application/graphql-response+json"):
        response = await caller.http.post("/graphql", content=body, headers=JSON_HEADERS | {"accept": accept})
        check_response(response)


@pytest.mark.parametrize(
    ("content_type", "body"),
    [
        ("text/plain", b'{"query": "{ position }"}'), ("application/x-www-form-urlencoded", b"query={position}"),
        ("multipart/form-data; boundary=x", b'--x\r\ncontent-disposition: form-data; name="query"\r\n\r\n{a}\r\n--x--'),
        ("application/graphql", b"{ position }"), ("application/json; charset=utf-16", b'{"query": 1}'), ("", b"{}"),
        ("application/", b"{}"), ("\xe9", b"{}"), ("application/xml", b"<a/>"),
    ],
)  # fmt: skip
async def test_only_json_bodies_are_accepted(caller: Any, content_type: str, body: bytes) -> None:
    """Pages of other sites can't send JSON without a preflight request."""
    response = await caller.http.post(
        "/graphql", content=body, headers={"content-type": content_type.encode("latin-1")}
    )
    assert response.status_code in (400, 415)
    check_response(response)


@pytest.mark.parametrize("method", ["PUT", "DELETE", "PATCH", "OPTIONS", "TRACE", "HEAD", "QUERY"])
async def test_only_post_is_allowed(caller: Any, method: str) -> None:
    """No response allows other sites to send requests."""
    for origin_headers, status, allow in (({}, 405, "POST"), ({"origin": "https://evil.example"}, 403, None)):
        response = await caller.http.request(method, "/graphql", content=b"{}", headers=JSON_HEADERS | origin_headers)
        assert (response.status_code, response.headers.get("allow")) == (status, allow)
        assert not [name for name in response.headers if name.startswith("access-control")]
        if method != "HEAD":
            check_response(response)


@pytest.mark.parametrize(
    "path",
    [
        "/graphql/",
        "/GRAPHQL",
        "/graphql%00",
        "/../etc/passwd",
        "/%2e%2e/x",
        "/a" * 900,
        "/%ff%fe",
        "/.git",
    ],
)
async def test_unknown_path_is_not_found(caller: Any, path: str) -> None:
    response = await caller.http.post(path, content=b"{}", headers=JSON_HEADERS, follow_redirects=False)
    assert response.status_code in (400, 404, 307)
    if response.status_code != 307:
        check_response(response)


@pytest.mark.parametrize(
    "params",
    [
        "query=%ff",
        "query[]=1",
        "variables=%7B",
        "documentId=%00",
        "query=" + "a" * 20_000,
        "=&&=;",
        "query=%7Bposition%7D&query=%7Ba%7D",
    ],
)
async def test_get_request_reveals_no_internals(caller: Any, params: str) -> None:
    check_response(await caller.http.get(f"/graphql?{params}"))


VALUES: list[Any] = [
    None, True, 0, -1, 2**31, 2**53, 2**63, 2**64, 10**30, 1e308, -0.0, 1.5, "", " ", "x" * 3_000, "\0", "\ud7ff", "é́",
    "' OR 1=1 --", "{{7*7}}", "../../etc/passwd", "2026-99-99T00:00:00Z", "9999-12-31T23:59:59.999999Z",
    "0000-00-00", "-2026-01-01", [], [None], [[]], {}, {"a": None}, {"eq": {}}, {"id": {"in": [None]}}, ["x"] * 2_000,
]  # fmt: skip
DOCUMENTS = {
    "ID!": "query ($v: ID!) { node(id: $v) { id } memory(id: $v) { text } }",
    "[ID!]!": "query ($v: [ID!]!) { nodes(ids: $v) { id } }",
    "Int!": "query ($v: Int!) { memories(first: $v) { nodes { relations(first: $v) { totalCount } } } }",
    "String!": "query ($v: String!) { entity(key: $v) { id } memql(query: $v) { __typename } memqlCheck(query: $v) "
    "{ problems { message } } search(input: {text: $v}) { notices } events(stream: $v, after: $v) { position } }",
    "Position!": "query ($v: Position!) { position(atLeast: $v) items(asOf: {position: $v}) { position } }",
    "DateTime!": "query ($v: DateTime!) { items(validAt: $v, asOf: {time: $v}) { position } }",
    "ItemFilter!": "query ($v: ItemFilter!) { items(where: $v) { position } }",
    "JSON": 'query ($v: JSON) { memql(query: "RETURN $x AS x", params: $v) { __typename ... on Error { message } '
    "... on MemqlResult { rows } ... on MemqlError { problems { message } } } }",
    "RememberInput!": "mutation ($v: RememberInput!) { remember(input: $v) { __typename ... on Error { message } } }",
    "JSON!": 'mutation ($v: JSON!) { remember(input: {text: "x", metadata: $v}) { __typename ... on Error { message } '
    "... on RememberPayload { memory { metadata } } } }",
    "Domain": 'mutation ($v: Domain) { remember(input: {text: "x", domain: $v}) { __typename } }',
    "Float": 'mutation ($v: Float) { remember(input: {text: "x", importance: $v}) { __typename } }',
}
"""Documents with a variable `v`, by its type."""


@pytest.mark.parametrize("type_name", DOCUMENTS)
@pytest.mark.slow
async def test_variable_values_cause_no_internal_error(
    open_server: Callable[..., Any], type_name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Whatever a variable contains and whoever sends it, the response is a result or a regular error."""
    monkeypatch.setitem(globals(), "EXPECTED_CODES", _AllButInternal())
    async with open_server(limits=Limits(wait_ms=1)) as caller:
        await caller.do("remember", text="x", domain="ORGANIZATION")
        for identity in (LOCAL, READER):
            client = client_as(caller, identity)
            for value in VALUES:
                for variable in (value, {"x": value}, [value]) if identity is LOCAL else (value,):
                    body = {"query": DOCUMENTS[type_name], "variables": {"v": variable}}
                    response = await client.post("/graphql", json=body)
                    codes = [error["extensions"]["code"] for error in response.json().get("errors", ())]
                    assert "INTERNAL" not in codes, (variable, response.text)
                    check_response(response, repr(variable))


class _AllButInternal(frozenset[str]):
    """Contains every code except INTERNAL."""

    def __contains__(self, code: object) -> bool:
        return code != "INTERNAL"


@pytest.mark.slow
async def test_internal_error_is_masked(caller: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """The response has only the request ID, which identifies the line in the log."""

    def raise_error(self: ResponseBuilder, states: Any, fields: Any = ()) -> Any:
        raise RuntimeError("boom: secret=42 in sqlite3")

    await caller.do("remember", text="x")
    monkeypatch.setattr(ResponseBuilder, "items", raise_error)
    response = await caller.http.post("/graphql", json={"query": "{ memories { nodes { id } } }"})
    assert not find_internals(response.text)
    assert "secret" not in response.text
    (error,) = response.json()["errors"]
    assert error["extensions"] == {"code": "INTERNAL", "requestId": response.headers["x-request-id"]}


@pytest.mark.slow
async def test_corrupted_request_reveals_no_internals(caller: Any) -> None:
    """Bytes of a valid request are removed, inserted and replaced at random, from a fixed seed."""
    rng = random.Random(11)
    valid_body = b'{"query": "query ($n: Int!) { memories(first: $n) { nodes { id text } } }", "variables": {"n": 3}}'
    await caller.do("remember", text="x")
    for _ in range(300):
        body = bytearray(valid_body)
        for _ in range(rng.randint(1, 6)):
            offset = rng.randrange(len(body))
            body[offset : offset + rng.randint(0, 3)] = bytes(rng.randrange(256) for _ in range(rng.randint(0, 3)))
        check_response(
            await caller.http.post("/graphql", content=bytes(body), headers=JSON_HEADERS), body.decode("latin-1")
        )
