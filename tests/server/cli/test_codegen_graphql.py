"""The client generator: errors in files of operations are reported with their location, and the generated Python client
handles errors, retries and newer servers."""

import asyncio
import hashlib
import importlib
import json
import re
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import httpx
import pytest
from typer.testing import CliRunner, Result

from server.cli.main import app
from server.cli.options import ExitCode
from server.codegen.generator import generate_client
from server.codegen.graphql_clients.operations import parse_schema
from tests.harness.clients.unusual_schemas import OPERATIONS as ODD_OPERATIONS
from tests.harness.clients.unusual_schemas import odd_schema
from tests.harness.clients.workspace import FRAGMENTS, OPERATIONS, TICKS_SCHEMA, TICKS_SUBSCRIPTION, create_workspace
from tests.harness.repository import ROOT


def run_codegen(folder: Path, *options: str, **files: str) -> Result:
    """Write the files to the folder, and run `memql codegen` on them."""
    for name, text in files.items():
        (folder / f"{name}.graphql").write_text(text, "utf-8")
    names = [str(folder / f"{name}.graphql") for name in files]
    return CliRunner().invoke(app, ["codegen", *names, "--out", str(folder / "out"), *options])


def write_client(folder: Path, *options: str, **files: str) -> dict[str, str]:
    """Generate a client; return the texts of its files by name."""
    result = run_codegen(folder, *options, **files)
    assert result.exit_code == ExitCode.OK, result.stderr
    return {path.name: path.read_text("utf-8") for path in (folder / "out").iterdir()}


# Errors


@pytest.mark.parametrize(
    ("text", "location", "message", "hint"),
    [
        (
            "query A { memory(id: 1) { txt } }",
            "1:27",
            "Cannot query field 'txt' on type 'Memory'",
            "did you mean 'text'",
        ),
        ("query A { operations { speed } }", "1:24", "on type 'Operations'", "`Operations` has "),
        ("query A {\n  node { id }\n}", "2:3", "of type 'ID!' is required", "^^^^"),
        ("{ position }", "1:1", "GRAPHQL_UNNAMED", "query Recall"),
        ("query A { position", "1:19", "Expected Name, found <EOF>", "may lack"),
        ("query A($n: Intt) { position }", "1:13", "Unknown type 'Intt'", "did you mean 'Int'"),
        ("query A { position } query a { position }", "1:28", "GRAPHQL_NAME", "`A`"),
        ("query A { __x: position }", "1:11", "GRAPHQL_NAME", "`__x`"),
        ("query A { memory(id: 1) { ...Gone } }", "1:30", "Unknown fragment 'Gone'", "schema"),
        ("# nothing yet", "", "GRAPHQL_EMPTY", ""),
    ],
)
@pytest.mark.slow
def test_errors_are_reported_with_location(tmp_path: Path, text: str, location: str, message: str, hint: str) -> None:
    """A caret marks the location, and no file is written."""
    result = run_codegen(tmp_path, operations=text)
    assert result.exit_code == ExitCode.FAILED
    assert message in result.stderr
    assert f"operations.graphql{':' * bool(location)}{location}\n" in result.stderr
    assert ("^" in result.stderr) is bool(location)
    assert hint in result.stderr
    assert not (tmp_path / "out").exists()


@pytest.mark.slow
def test_errors_of_all_files_are_reported_together(tmp_path: Path) -> None:
    result = run_codegen(
        tmp_path, a="query A { gone }", b="query B { memory(id: 1) { gone } }", c="query C { position }"
    )
    assert re.findall(r"(\w)\.graphql:", result.stderr) == ["a", "b"]


@pytest.mark.parametrize(
    "text", ["type Query {", "type Query { a: Gone }", "type A { a: Int }", "input Query { a: Int }"]
)
def test_invalid_schema_is_reported(tmp_path: Path, text: str) -> None:
    """The message has our format and the name of the file."""
    schema = tmp_path / "own.graphqls"
    schema.write_text(text)
    result = run_codegen(tmp_path, "--schema", str(schema), operations="query A { a }")
    assert result.exit_code == ExitCode.FAILED
    assert re.match(r"error\[(BAD_SCHEMA|GRAPHQL_SYNTAX)\]", result.stderr), result.stderr
    assert "own.graphqls" in result.stderr
    assert run_codegen(tmp_path, "--schema", "missing.graphqls", operations="query A { a }").exit_code == ExitCode.USAGE


# Generated files


@pytest.mark.slow
def test_check_compares_generated_files(tmp_path: Path) -> None:
    """With --check nothing is written. The same operations always generate the same text."""
    write_client(tmp_path, operations=OPERATIONS, parts=FRAGMENTS)
    assert "up to date" in run_codegen(tmp_path, "--check", operations=OPERATIONS, parts=FRAGMENTS).stdout
    (tmp_path / "out" / "client.py").write_text("# by hand\n")
    (tmp_path / "out" / "documents.json").unlink()
    result = run_codegen(tmp_path, "--check", operations=OPERATIONS, parts=FRAGMENTS)
    assert result.exit_code == ExitCode.FAILED
    assert "client.py: not up to date" in result.stderr
    assert "documents.json: does not exist" in result.stderr


@pytest.mark.parametrize("lang", ["python", "ts"])
@pytest.mark.slow
def test_queries_and_operations_share_a_directory(tmp_path: Path, lang: str) -> None:
    """One command generates code for both. A query file whose module would replace one of the client's is refused."""
    catalog, queries = str(tmp_path / "catalog.json"), tmp_path / "notes.memql"
    result = CliRunner().invoke(
        app, ["catalog", "--out", catalog, "--data", str(create_workspace(tmp_path).folder / "data")]
    )
    assert result.exit_code == ExitCode.OK, result.stderr
    queries.write_text("// texts :many\nMATCH (m:Memory) RETURN m.text AS text\n")
    options = (str(queries), "--lang", lang, "--catalog", catalog)
    files = write_client(tmp_path, *options, operations=OPERATIONS, parts=FRAGMENTS)
    suffix = "py" if lang == "python" else "ts"
    assert {f"notes.{suffix}", f"runtime.{suffix}", f"client.{suffix}", "documents.json"} <= set(files)
    assert "up to date" in run_codegen(tmp_path, *options, "--check", operations=OPERATIONS, parts=FRAGMENTS).stdout
    queries.rename(tmp_path / "client.memql")
    result = run_codegen(tmp_path, str(tmp_path / "client.memql"), *options[1:], operations=OPERATIONS, parts=FRAGMENTS)
    assert result.exit_code == ExitCode.FAILED
    assert "GRAPHQL_NAME: client." in result.stderr


@pytest.mark.slow
def test_fragment_becomes_one_type(tmp_path: Path) -> None:
    """The type is used wherever the fragment is spread, also in other files. Selections with more fields inherit from
    it."""
    for lang, base_type, derived_type in (
        ("python", "class MemoryParts(ItemParts):", "class RecallEdgeNodeMemory(MemoryParts):"),
        ("ts", "interface MemoryParts extends ItemParts {", "interface RecallEdgeNodeMemory extends MemoryParts {"),
    ):
        files = write_client(tmp_path, "--lang", lang, operations=OPERATIONS, parts=FRAGMENTS)
        text = files["results.py" if lang == "python" else "results.ts"]
        assert text.count(base_type) == text.count(derived_type) == 1


@pytest.mark.parametrize("lang", ["python", "ts"])
@pytest.mark.slow
def test_manifest_contains_sent_documents(tmp_path: Path, lang: str) -> None:
    """The ID of a document is the digest of its exact text. A trusted client contains only the IDs."""
    files = write_client(tmp_path, "--lang", lang, operations=OPERATIONS, parts=FRAGMENTS)
    manifest = json.loads(files["documents.json"])
    code = files["documents.py" if lang == "python" else "documents.ts"]
    assert manifest["format"] == "memql-documents-v1"
    assert {document["name"] for document in manifest["documents"].values()} >= {"Recall", "Remember", "Note"}
    for document_id, document in manifest["documents"].items():
        assert document_id == f"sha256:{hashlib.sha256(document['text'].encode()).hexdigest()}"
        assert document_id in code
        assert document["text"] in code
    trusted_files = write_client(tmp_path, "--lang", lang, "--trusted", operations=OPERATIONS, parts=FRAGMENTS)
    assert trusted_files["documents.json"] == files["documents.json"]
    trusted_code = trusted_files["documents.py" if lang == "python" else "documents.ts"]
    assert all(document_id in trusted_code for document_id in manifest["documents"])
    assert "search(" not in trusted_code


def test_generator_completes_operations() -> None:
    """The generator adds idempotency keys to mutations that take them, cursors to subscriptions that have them, and
    `__typename` to unions."""
    schema = odd_schema()
    documents = json.loads(generate_client({"odd": ODD_OPERATIONS}, schema, "python").files["documents.json"])[
        "documents"
    ].values()
    texts = {each["name"]: each["text"] for each in documents}
    assert "mutation inline($at: DateTime, $idempotencyKey: String, $idempotencyKey2: String" in texts["inline"]
    assert '[{ at: $at, idempotencyKey: $idempotencyKey2 }, { idempotencyKey: "k" }]' in texts["inline"]
    assert "bare(idempotencyKey: $idempotencyKey3)" in texts["inline"]
    assert "events(after: $after) {\n    n\n    cursor\n  }" in texts["events"]
    assert "... on Event {\n      cursor\n    }" in texts["told"]
    assert "after" not in texts["aliased"] + texts["bare"]
    assert "many {\n    __typename" in texts["class"]
    ticks_schema = parse_schema(TICKS_SCHEMA)
    assert not isinstance(ticks_schema, list)
    [ticks_document] = json.loads(
        generate_client({"t": TICKS_SUBSCRIPTION}, ticks_schema, "ts").files["documents.json"]
    )["documents"].values()
    assert (
        "... on Message {\n      cursor\n    }\n    ... on ResumeAfter {\n      after\n    }" in ticks_document["text"]
    )


@pytest.mark.slow
def test_comment_of_operation_documents_its_method(tmp_path: Path) -> None:
    """Comments and descriptions of operations and variables become documentation.
    Without them, a method has the descriptions of the schema."""
    operations = """
# A comment of the file.

# The best matches.
# Highest scores first.
query Recall($text: String!) { search(input: {text: $text}) { position } }
"One memory." query One("Its id." $id: ID!) { memory(id: $id) { text } }

mutation Forget($id: ID!) { forgetItem(input: {id: $id}) { ... on ForgetItemPayload { position } } }
"""
    files = write_client(tmp_path, operations=operations)
    assert (
        '        """The best matches.\n        Highest scores first.\n\n        `text`: Keywords, '
        in files["client.py"]
    )
    assert '"""Forgets an item, and what' in files["client.py"]
    assert "that tell it.\n\n        `id`: " in files["client.py"]
    assert '        """One memory.\n\n        `id`: Its id.\n        """\n' in files["client.py"]
    assert "A comment of the file" not in files["client.py"]
    files = write_client(tmp_path, "--lang", "ts", operations=operations)
    assert "/** One memory. */" in files["client.ts"]
    assert "  /** Its id. */\n  readonly id: string;" in files["inputs.ts"]


@pytest.mark.slow
def test_schema_of_release_is_the_default(tmp_path: Path) -> None:
    """The default schema comes from the code; `schema.graphql` must generate the same client."""
    default_files = write_client(tmp_path, operations=OPERATIONS, parts=FRAGMENTS)
    assert (
        write_client(tmp_path, "--schema", str(ROOT / "schema.graphql"), operations=OPERATIONS, parts=FRAGMENTS)
        == default_files
    )


def test_reserved_and_equal_names_are_changed(tmp_path: Path) -> None:
    """Names that Python or pydantic reserves are replaced, and names that become equal get a number. No name ends in an
    underscore. Pydantic emits no warning."""
    results, client_ = import_client(
        tmp_path, "odd_names", generate_client({"odd": ODD_OPERATIONS}, odd_schema(), "python").files
    )
    fields = results.ClassBImport.model_fields
    assert not any(name.endswith("_") for name in fields)
    assert {
        "str_value",
        "int_value",
        "one_of",
        "exclude",
        "copy_value",
        "json_value",
        "x",
        "foo_bar",
        "foo_bar_2",
        "typename_2",
    } <= set(fields)
    assert {each.validation_alias for each in fields.values()} >= {"_x", "fooBar", "foo_bar", "in", "typename"}
    inputs = sys.modules["odd_names.inputs"]
    order_by = inputs.OrderBy(
        str_value="a", one_of=[[1]], exclude=inputs.OrderBy(str_value="b"), foo_bar=1, foo_bar_2=None
    )
    assert sys.modules["odd_names.values"].to_json(order_by) == {
        "str": "a", "in": [[1]], "not": {"str": "b"}, "fooBar": 1, "foo_bar": None
    }  # fmt: skip
    assert callable(client_.Client("http://localhost").close_operation)


def import_client(folder: Path, name: str, files: Any) -> tuple[Any, Any]:
    """Write a generated client to the folder and import it; return its modules `results` and `client`."""
    (folder / name).mkdir()
    for file, text in files.items():
        (folder / name / file).write_text(text, "utf-8")
    sys.path.insert(0, str(folder))
    try:
        importlib.invalidate_caches()
        importlib.import_module(f"{name}.client_sync")
        return importlib.import_module(f"{name}.results"), importlib.import_module(f"{name}.client")
    finally:
        sys.path.remove(str(folder))


# Responses

SMALL_SCHEMA = """
enum Mood { GLAD SAD }
interface Thing { id: ID! }
type Cat implements Thing { id: ID! mood: Mood! }
type Dog implements Thing { id: ID! name: String }
type Query { things: [Thing!]! }
input NoteInput { text: String! idempotencyKey: String }
type Mutation { note(input: NoteInput!): Int shout(text: String): Int }
"""
SMALL_OPERATIONS = """
query Things { things { id ... on Cat { mood } } }
mutation Note($input: NoteInput!) { note(input: $input) }
mutation Shout($text: String) { shout(text: $text) }
"""
Responder = Callable[[httpx.Request], httpx.Response]


class ClientFactory:
    """Creates clients for a small schema. Each gets prepared responses, one after the other; `requests` has what they
    sent."""

    def __init__(self, folder: Path, name: str, trusted: bool = False) -> None:
        schema = parse_schema(SMALL_SCHEMA)
        assert not isinstance(schema, list)
        files = generate_client({"small": SMALL_OPERATIONS}, schema, "python", trusted).files
        self.results, self._client = import_client(folder, name, files)
        self.errors: Any = sys.modules[f"{name}.errors"]
        self.inputs: Any = sys.modules[f"{name}.inputs"]
        self._retries = sys.modules[f"{name}.protocol"].Retries
        self.requests: list[httpx.Request] = []

    def create(self, *responses: httpx.Response | Exception, url: str = "http://there", **options: Any) -> Any:
        pending_responses = list(responses)

        def respond(request: httpx.Request) -> httpx.Response:
            self.requests.append(request)
            response = pending_responses.pop(0)
            if isinstance(response, Exception):
                raise response
            return response

        http = httpx.AsyncClient(transport=httpx.MockTransport(respond))
        retries = self._retries(first_delay=0.0, create_key=lambda: "k1")
        return self._client.Client(url, http=http, retries=retries, **options)

    @property
    def bodies(self) -> list[dict[str, Any]]:
        return [json.loads(each.content) for each in self.requests]


@pytest.fixture(scope="module")
def client_factory(tmp_path_factory: pytest.TempPathFactory) -> ClientFactory:
    return ClientFactory(tmp_path_factory.mktemp("small"), "small_client")


@pytest.fixture(autouse=True)
def clear_requests(client_factory: ClientFactory) -> None:
    client_factory.requests.clear()


THINGS_RESPONSE = httpx.Response(200, json={"data": {"things": []}})


@pytest.mark.parametrize("token", ["mk_…", "mk_1\n"])
async def test_token_that_no_header_can_have_is_refused(client_factory: ClientFactory, token: str) -> None:
    """Such as the one of the manual, or a line of a file."""
    with pytest.raises(ValueError, match="`token` has a character that no API key has") as caught:
        client_factory.create(token=token)
    assert token not in str(caught.value)
    with pytest.raises(ValueError, match="`token` has a character that no API key has"):
        await client_factory.create(token=lambda: token).things()
    assert not client_factory.requests


async def test_client_accepts_values_of_newer_schema(client_factory: ClientFactory) -> None:
    """Unknown enum values and unknown types are returned as such. A response that doesn't fit the schema is an
    error."""
    things = [
        {"__typename": "Cat", "id": "1", "mood": "GLAD"},
        {"__typename": "Cat", "id": "2", "mood": "GRUMPY"},
        {"__typename": "Fish", "id": "3"},
    ]
    glad, grumpy, fish = (
        await client_factory.create(httpx.Response(200, json={"data": {"things": things}})).things()
    ).things
    assert glad.mood is client_factory.inputs.Mood.GLAD
    assert (grumpy.mood, type(grumpy.mood).__name__) == ("GRUMPY", "Unknown")
    assert (type(fish).__name__, fish.typename, fish.id) == ("ThingsOther", "Fish", "3")
    invalid_response = httpx.Response(
        200, json={"data": {"things": [{"__typename": "Cat", "id": None, "mood": "SAD"}]}}
    )
    with pytest.raises(client_factory.errors.SchemaMismatchError, match=r"things\.0.*id"):
        await client_factory.create(invalid_response).things()


async def test_temporary_failures_are_retried(client_factory: ClientFactory) -> None:
    """These are refused connections, broken connections and busy servers. Timeouts are not retried, nor is a server
    that asks for a longer wait than the client accepts."""
    busy = httpx.Response(503, text="<html>", headers={"retry-after": "0"})
    limited = httpx.Response(
        429, json={"errors": [{"message": "later", "extensions": {"code": "LIMIT_EXCEEDED", "requestId": "r7"}}]},
        headers={"retry-after": "Thu, 01 Jan 1970 00:00:00 GMT"},
    )  # fmt: skip
    await client_factory.create(
        httpx.ConnectError("gone"), httpx.ReadError("cut"), busy, limited, THINGS_RESPONSE
    ).things()
    assert len(client_factory.requests) == 5
    limited.headers["retry-after"] = "3600"
    with pytest.raises(client_factory.errors.ServerBusyError) as error_info:
        await client_factory.create(limited).things()
    assert (error_info.value.code, error_info.value.request_id, error_info.value.retry_after) == (
        "LIMIT_EXCEEDED",
        "r7",
        3600,
    )
    with pytest.raises(client_factory.errors.ResponseTimeoutError):
        await client_factory.create(httpx.ReadTimeout("slow")).things()
    with pytest.raises(client_factory.errors.DisconnectedError):
        await client_factory.create(*(httpx.ReadError("cut") for _ in range(7))).things()
    with pytest.raises(client_factory.errors.InvalidResponseError):
        await client_factory.create(httpx.Response(200, text="hello")).things()


async def test_next_server_is_used_when_one_fails(client_factory: ClientFactory) -> None:
    """The client stays there, until that one fails."""
    responses = httpx.ConnectError("gone"), THINGS_RESPONSE, THINGS_RESPONSE, httpx.ReadError("cut"), THINGS_RESPONSE
    client = client_factory.create(*responses, url="http://one, http://two/graphql")
    for _ in range(3):
        await client.things()
    assert [request.url.host for request in client_factory.requests] == ["one", "two", "two", "two", "one"]
    assert {request.url.path for request in client_factory.requests} == {"/graphql"}


async def test_mutation_is_retried_only_with_idempotency_key(client_factory: ClientFactory) -> None:
    """The key is the caller's or a generated one, and is the same in every attempt."""
    response = httpx.Response(200, json={"data": {"note": 1}})
    note_input = client_factory.inputs.NoteInput
    await client_factory.create(httpx.ReadError("cut"), response).note(input=note_input(text="a"))
    await client_factory.create(response).note(input=note_input(text="a", idempotency_key="mine"))
    keys = [each["variables"]["input"]["idempotencyKey"] for each in client_factory.bodies]
    assert keys == ["k1", "k1", "mine"]
    client_factory.requests.clear()
    with pytest.raises(client_factory.errors.DisconnectedError):
        await client_factory.create(httpx.ReadError("cut")).shout(text="a")
    # A request that never reached the server can be retried without a key.
    await client_factory.create(httpx.ConnectError("gone"), httpx.Response(200, json={"data": {"shout": 1}})).shout()
    assert [each["variables"] for each in client_factory.bodies] == [{"text": "a"}, {}, {}]


async def test_refusal_raises_its_error(client_factory: ClientFactory) -> None:
    """The error has the problems and the data of the other fields. The client retries what the server calls
    retryable."""

    def refuse(reason: str, *, retryable: bool = False) -> httpx.Response:
        problem = {"code": "CODE", "message": "no", "place": "text", "hint": None}
        extensions = {"code": "CODE", "reason": reason, "retryable": retryable, "problems": [problem], "requestId": "r"}
        error = {"message": "no", "path": ["note"], "extensions": extensions}
        return httpx.Response(200, json={"data": {"note": None, "other": 1}, "errors": [error]})

    errors, note = client_factory.errors, client_factory.inputs.NoteInput(text="a")
    reasons = {
        "invalid": errors.InvalidInputError, "not_found": errors.NotFoundError, "conflict": errors.ConflictError,
        "forbidden": errors.ForbiddenError, "limit": errors.LimitExceededError, "unavailable": errors.UnavailableError,
    }  # fmt: skip
    for reason, error_type in reasons.items():
        with pytest.raises(error_type, match=r"text: no \[CODE\]") as error_info:
            await client_factory.create(refuse(reason)).note(input=note)
        assert (error_info.value.problems[0].place, error_info.value.data["other"]) == ("text", 1)
    client_factory.requests.clear()
    temporary = refuse("unavailable", retryable=True)
    assert (
        await client_factory.create(temporary, httpx.Response(200, json={"data": {"note": 1}})).note(input=note)
    ).note
    assert [each["variables"]["input"]["idempotencyKey"] for each in client_factory.bodies] == ["k1", "k1"]
    with pytest.raises(errors.UnavailableError) as error_info:
        await client_factory.create(temporary).shout(text="a")  # without a key, it could be executed twice
    assert error_info.value.is_temporary


@pytest.mark.parametrize(
    ("status", "error_type"),
    [(401, "AuthenticationError"), (403, "ForbiddenError"), (429, "ServerBusyError"), (503, "ServerBusyError")],
)
async def test_refusal_of_a_proxy_raises_its_error(client_factory: ClientFactory, status: int, error_type: str) -> None:
    """A proxy responds in its own format, so that only the status says what is wrong."""
    responses = [httpx.Response(status, text="<html>") for _ in range(7)]
    with pytest.raises(getattr(client_factory.errors, error_type)) as error_info:
        await client_factory.create(*responses).things()
    assert (error_info.value.code, error_info.value.is_temporary) == (f"HTTP_{status}", status in (429, 503))


async def test_client_sends_the_highest_position_that_it_has_seen(client_factory: ClientFactory) -> None:
    responses = [
        httpx.Response(200, json={"data": {"things": []}, "extensions": {"position": position}})
        for position in (7, 5, 9)
    ]
    client = client_factory.create(*responses)
    for _ in responses:
        await client.things()
    assert [each["extensions"] for each in client_factory.bodies] == [{"atLeast": 0}, {"atLeast": 7}, {"atLeast": 7}]
    assert client.position == 9


async def test_client_says_how_old_data_may_be(client_factory: ClientFactory) -> None:
    client = client_factory.create(THINGS_RESPONSE, THINGS_RESPONSE)
    await client.things()
    client.max_staleness = 2.5
    await client.things()
    assert [each.headers.get("x-memql-max-staleness") for each in client_factory.requests] == [None, "2.5"]


async def test_expired_token_is_renewed_once(client_factory: ClientFactory) -> None:
    """For this the caller provides a function that returns a new token."""
    errors = [{"message": "the token has expired", "extensions": {"code": "UNAUTHENTICATED"}}]
    expired = httpx.Response(401, json={"errors": errors})
    tokens = iter(("one", "two", "three"))
    client = client_factory.create(expired, THINGS_RESPONSE, THINGS_RESPONSE, token=lambda: next(tokens), tenant="acme")
    await client.things()
    await client.things()
    assert [each.headers["authorization"][7:] for each in client_factory.requests] == ["one", "two", "two"]
    assert {each.headers["x-memql-tenant"] for each in client_factory.requests} == {"acme"}
    with pytest.raises(client_factory.errors.AuthenticationError):
        await client_factory.create(expired, expired, token=lambda: asyncio.sleep(0, "x")).things()
    with pytest.raises(client_factory.errors.AuthenticationError):
        await client_factory.create(expired, token="one").things()


async def test_trusted_client_sends_only_document_ids(tmp_path: Path, client_factory: ClientFactory) -> None:
    """The client doesn't send the text even if the server doesn't know the ID."""
    trusted_factory = ClientFactory(tmp_path, "small_trusted", trusted=True)
    not_found = httpx.Response(400, json={"errors": [{"message": "unknown", "extensions": {"code": "NOT_FOUND"}}]})
    await trusted_factory.create(THINGS_RESPONSE).things()
    with pytest.raises(trusted_factory.errors.OperationError):
        await trusted_factory.create(not_found).things()
    await client_factory.create(THINGS_RESPONSE).things()
    text = client_factory.bodies[0]["query"]
    document_id = f"sha256:{hashlib.sha256(text.encode()).hexdigest()}"
    body = {"documentId": document_id, "operationName": "Things", "variables": {}, "extensions": {"atLeast": 0}}
    assert trusted_factory.bodies == [body] * 2
