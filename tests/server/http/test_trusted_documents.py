"""Trusted documents: they are requested by id, with POST or GET, and can be the only ones that a server accepts."""

import json
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner

from memql.errors import Refusal
from server.cli.main import app
from server.config.request_limits import RequestLimits
from server.graphql.execution.documents import document_id, read_manifests
from server.graphql.schema import make_schema
from tests.harness.clients.identities import ADMIN, READER, client_as

PAGE = "query Page($n: Int! = 5) { memories(first: $n) { nodes { text } } }"
WRITE = "mutation Write($t: String!) { remember(input: {text: $t}) { __typename } }"


@pytest.fixture
def manifest(tmp_path: Path) -> Path:
    file = tmp_path / "trusted.json"
    documents = {document_id(text): {"name": None, "text": text} for text in (PAGE, WRITE)}
    file.write_text(json.dumps({"format": "memql-documents-v1", "documents": documents}))
    return file


@pytest.mark.parametrize(
    "create_manifest",
    [
        lambda id_: {"format": "memql-documents-v1", "documents": {id_: {"name": "Page", "text": PAGE}}},
        lambda id_: {id_: PAGE},
        lambda id_: {id_.removeprefix("sha256:"): PAGE},
        lambda id_: {"0123456789abcdef0123456789abcdef": PAGE},
        lambda id_: {
            "format": "apollo-persisted-query-manifest", "version": 1,
            "operations": [{"id": id_.removeprefix("sha256:"), "body": PAGE, "name": "Page", "type": "query"}],
        },
    ],
)  # fmt: skip
def test_manifests_of_common_tools_are_read(tmp_path: Path, create_manifest: Any) -> None:
    """The formats of `memql codegen`, GraphQL Code Generator, Relay (whose ids are of another kind) and Apollo."""
    (tmp_path / "one.json").write_text(json.dumps(create_manifest(document_id(PAGE))))
    assert read_manifests(tmp_path / "one.json") == {document_id(PAGE): PAGE}
    assert read_manifests(tmp_path) == {document_id(PAGE): PAGE}


@pytest.mark.parametrize(
    ("content", "code"),
    [
        (b"{", "DOCUMENTS"), (b"[]", "DOCUMENTS"), (b"{}", "DOCUMENTS"), (b"\xff", "DOCUMENTS"),
        (b'{"format": "memql-documents-v1", "documents": {"sha256:1": 1}}', "DOCUMENTS"),
        (json.dumps({"0" * 64: PAGE}).encode(), "BAD_DOCUMENT"),
        (json.dumps({document_id("{ a }"): "{ a }"}).encode(), "BAD_DOCUMENT"),
        (json.dumps({document_id("{ "): "{ "}).encode(), "BAD_DOCUMENT"),
    ],
)  # fmt: skip
@pytest.mark.slow
def test_server_does_not_start_with_an_invalid_manifest(tmp_path: Path, content: bytes, code: str) -> None:
    """Every problem is reported before the server accepts a connection."""
    file = tmp_path / "trusted.json"
    file.write_bytes(content)
    problems = make_schema(RequestLimits(documents=file)).document_problems
    assert {problem.code for problem in problems} == {code}
    result = CliRunner().invoke(
        app, ["serve", "--port", "0", "--data", str(tmp_path / "d"), "--set", f"requests.documents={file}"]
    )
    assert result.exit_code == 1
    assert code in result.output


def test_missing_manifest_is_reported(tmp_path: Path) -> None:
    """A file that does not exist, an empty directory, and `documents_only` without any documents."""
    assert isinstance(read_manifests(tmp_path / "none.json"), Refusal)
    assert isinstance(read_manifests(tmp_path), Refusal)
    (problem,) = make_schema(RequestLimits(documents_only=True)).document_problems
    assert (problem.code, problem.place) == ("DOCUMENTS", "requests.documents_only")


async def test_trusted_document_is_requested_by_id(caller: Any, manifest: Path) -> None:
    """The request has variables as usual. Unknown and malformed ids have different error codes."""
    await caller.do("remember", text="tea", domain="ORGANIZATION")
    client = client_as(caller, READER, RequestLimits(documents=manifest))
    body: dict[str, Any] = {"documentId": document_id(PAGE), "variables": {"n": 1}}
    result = (await client.post("/graphql", json=body)).json()
    assert result["data"] == {"memories": {"nodes": [{"text": "tea"}]}}
    for body, code in (
        ({"documentId": "sha256:" + "0" * 64}, "DOCUMENT_UNKNOWN"),
        ({"documentId": "sha256:xyz"}, "BAD_REQUEST"),
        ({"documentId": 5}, "BAD_REQUEST"),
        ({"documentId": document_id(PAGE), "query": PAGE}, "BAD_REQUEST"),
        ({"documentId": document_id(PAGE).upper()}, "BAD_REQUEST"),
        ({"query": "sha256:" + "0" * 64}, "DOCUMENT_UNKNOWN"),
    ):
        response = await client.post("/graphql", json=body)
        assert [error["extensions"]["code"] for error in response.json()["errors"]] == [code], body


async def test_trusted_document_is_requested_as_a_persisted_query(caller: Any, manifest: Path) -> None:
    """An unknown hash gets the error after which clients send the text, also if only trusted documents are accepted."""
    await caller.do("remember", text="tea", domain="ORGANIZATION")
    client = client_as(caller, READER, RequestLimits(documents=manifest, documents_only=True))

    def create_body(digest: object, version: int = 1) -> dict[str, Any]:
        return {"operationName": "Page", "extensions": {"persistedQuery": {"version": version, "sha256Hash": digest}}}

    digest = document_id(PAGE).removeprefix("sha256:")
    response = await client.post("/graphql", json=create_body(digest))
    assert response.json()["data"] == {"memories": {"nodes": [{"text": "tea"}]}}
    for http, body, code in (
        (client, create_body("0" * 64), "PERSISTED_QUERY_NOT_FOUND"),
        (caller.http, create_body(digest), "PERSISTED_QUERY_NOT_SUPPORTED"),
        (client, create_body(digest) | {"query": "query Page { position }"}, "DOCUMENT_NOT_TRUSTED"),
        (client, create_body(digest, version=2), "BAD_REQUEST"),
        (client, create_body(5), "BAD_REQUEST"),
        (client, {"extensions": {"persistedQuery": None}}, "BAD_REQUEST"),
    ):
        response = await http.post("/graphql", json=body)
        assert [error["extensions"]["code"] for error in response.json()["errors"]] == [code], body


async def test_documents_only_refuses_other_documents(caller: Any, manifest: Path) -> None:
    """Administrators may still send any document, and a trusted one may be sent as text."""
    await caller.do("remember", text="tea", domain="ORGANIZATION")
    limits = RequestLimits(documents=manifest, documents_only=True)
    reader, admin = client_as(caller, READER, limits), client_as(caller, ADMIN, limits)
    for query in ("{ position }", "{ nothing }", "{"):
        (error,) = (await reader.post("/graphql", json={"query": query})).json()["errors"]
        assert error["extensions"]["code"] == "DOCUMENT_NOT_TRUSTED"
    assert (await reader.post("/graphql", json={"query": PAGE})).json()["data"]
    assert (await admin.post("/graphql", json={"query": "{ position }"})).json()["data"]


async def test_get_response_can_be_cached(caller: Any, manifest: Path) -> None:
    """GET accepts trusted queries. A browser may store the response, and has to revalidate it by its ETag."""
    await caller.do("remember", text="tea", domain="ORGANIZATION")
    client = client_as(caller, READER, RequestLimits(documents=manifest))
    params = {"documentId": document_id(PAGE), "variables": '{"n": 1}'}
    response = await client.get("/graphql", params=params, headers={"accept": "application/graphql-response+json"})
    assert response.json()["data"] == {"memories": {"nodes": [{"text": "tea"}]}}
    assert response.headers["cache-control"] == "private, no-cache"
    assert "Authorization" in response.headers["vary"]
    not_modified = await client.get("/graphql", params=params, headers={"if-none-match": response.headers["etag"]})
    assert (not_modified.status_code, not_modified.content) == (304, b"")
    await caller.do("remember", text="coffee", domain="ORGANIZATION")
    modified = await client.get("/graphql", params={"query": PAGE}, headers={"if-none-match": response.headers["etag"]})
    assert modified.status_code == 200
    assert len(modified.json()["data"]["memories"]["nodes"]) == 2
    invalid = await client.get("/graphql", params=params | {"variables": '{"n": "x"}'})
    assert invalid.json()["errors"]
    assert invalid.headers["cache-control"] == "no-store"


@pytest.mark.parametrize(
    ("params", "status", "code"),
    [
        ({"documentId": document_id(WRITE), "variables": '{"t": "x"}'}, 405, "GET_NOT_ALLOWED"),
        ({"query": WRITE, "variables": '{"t": "x"}'}, 405, "GET_NOT_ALLOWED"),
        ({"query": "{"}, 200, "GRAPHQL_SYNTAX"),
        ({}, 405, "GET_NOT_ALLOWED"),
        ({"documentId": "sha256:" + "0" * 64}, 200, "DOCUMENT_UNKNOWN"),
        ({"documentId": "x"}, 400, "BAD_REQUEST"),
        ({"documentId": document_id(PAGE), "variables": "{"}, 400, "INVALID_JSON"),
        ({"documentId": document_id(PAGE), "variables": "[]"}, 400, "BAD_REQUEST"),
        ({"documentId": document_id(PAGE), "extensions": "5"}, 400, "BAD_REQUEST"),
    ],
)
@pytest.mark.slow
async def test_get_refuses_mutations_and_invalid_requests(
    caller: Any, manifest: Path, params: dict[str, str], status: int, code: str
) -> None:
    await caller.do("remember", text="tea", domain="ORGANIZATION")
    client = client_as(caller, READER, RequestLimits(documents=manifest))
    response = await client.get("/graphql", params=params)
    assert response.status_code == status
    assert response.json()["errors"][0]["extensions"]["code"] == code


async def test_trusted_document_is_parsed_only_at_startup(manifest: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Whether it is then requested by its id or by its text."""
    schema = make_schema(RequestLimits(documents=manifest))
    monkeypatch.setattr("server.graphql.execution.documents.parse", lambda *args, **kwargs: pytest.fail("parsed again"))
    document = schema.documents.find_cached(PAGE)
    assert document is schema.documents.find_cached(document_id(PAGE))
    assert document
    assert document.is_trusted


async def test_streams_accept_document_ids(manifest: Path) -> None:
    """Every transport accepts the id of a trusted document in place of a text."""
    schema = make_schema(RequestLimits(documents=manifest))
    results: list[Any] = [each async for each in await schema.stream("sha256:" + "0" * 64)]
    assert [error.extensions["code"] for each in results for error in each.errors] == ["DOCUMENT_UNKNOWN"]
