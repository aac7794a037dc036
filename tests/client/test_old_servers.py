"""A server that is too old for a request gives one clear error, and serves the requests that it understands."""

import sys

import pytest
from mcp import Client
from mcp.client.stdio import StdioServerParameters
from typer.testing import CliRunner

import memql
from memql.client import OperationError, ServerTooOldError
from memql.client.core.client_version import CLIENT_VERSION
from server.cli.main import app
from tests.harness.clients.workspace import run_codegen, run_command
from tests.harness.repository import ROOT
from tests.harness.servers.old_server import serve_old_server
from tests.harness.servers.opened_directory import forked_program
from tests.harness.servers.rest_clients import create_key

VERSION = memql.__version__
GENERATED_PROGRAM = """
import sys
from memories import ServerTooOldError, SyncClient

try:
    SyncClient(sys.argv[1], token=sys.argv[2]).recall()
except ServerTooOldError as error:
    print(error)
"""


@pytest.fixture
def key(memql_db):
    return create_key(memql_db, "app", "ADMIN")


@pytest.fixture
def server(memql_db):
    with serve_old_server(memql_db.url) as server:
        yield server


@pytest.fixture
def db(server, key):
    with memql.connect(server.url, key=key) as db:
        yield db


def check_report(text, server):
    assert text.count("SERVER_TOO_OLD") == 1
    text = " ".join(text.split())
    assert f"the server at {server.url} has version 0.7.0" in text
    assert f"a client of version {VERSION}" in text
    assert f"upgrade the server to {VERSION}, or use a client of version 0.7.0" in text


def test_client_has_the_version_of_the_package():
    assert CLIENT_VERSION == VERSION, "set it in memql/client/core/client_version.py too"


@pytest.mark.parametrize(
    "call",
    [
        lambda db: db.user("ann").context("Hello!"),
        lambda db: db.user("ann").add({"role": "user", "content": "Hello!", "id": "m1"}),
        lambda db: db.user("ann").tools().call("search", {"text": "tea"}),
        lambda db: db.sync_table("Boat", [{"name": "Tern"}]),
        lambda db: next(db.live("MATCH (g:Goal) RETURN g")),
    ],
    ids=["field", "field of an input", "tool", "table", "subscription"],
)
def test_client_names_both_versions(server, db, call):
    with pytest.raises(ServerTooOldError) as caught:
        call(db)

    check_report(str(caught.value), server)
    assert "OfTomorrow" in str(caught.value)
    assert (caught.value.code, caught.value.is_temporary) == ("SERVER_TOO_OLD", False)
    assert caught.value.request_id


async def test_asynchronous_client_names_both_versions(server, key):
    async with memql.connect_async(server.url, key=key) as db:
        with pytest.raises(ServerTooOldError) as caught:
            await db.user("ann").context("Hello!")
    check_report(str(caught.value), server)


def test_known_requests_work_without_asking_for_the_version(server, db):
    note = db.remember("Prefers aisle seats")
    assert [row["id"] for row in db.query("MATCH (m:Memory) RETURN id(m) AS id")] == [note.id]
    with pytest.raises(memql.client.NotFoundError):
        db.remove_document("missing")
    assert server.paths == ["/graphql"] * 3


@pytest.mark.parametrize("version", [VERSION, "0.100.0", "10.0.0", "nightly", None])
def test_mistake_keeps_its_error_unless_the_server_is_older(server, db, version):
    server.version = version
    with pytest.raises(OperationError, match="Cannot query field 'memorys'") as caught:
        db.graphql("{ memorys { position } }")
    assert (type(caught.value), caught.value.code) == (OperationError, "GRAPHQL_INVALID")


def test_upgrade_is_noticed(server, db):
    with pytest.raises(ServerTooOldError):
        db.graphql("{ memorys { position } }")

    server.version = VERSION
    with pytest.raises(OperationError, match="GRAPHQL_INVALID"):
        db.graphql("{ memorys { position } }")


def test_command_names_both_versions(server, key, tmp_path):
    def run_context():
        arguments = ["context", "Hello!", "--url", server.url, "--data", str(tmp_path)]
        result = CliRunner().invoke(app, arguments, env={"MEMQL_KEY": key})
        assert result.exit_code
        return result.stderr

    check_report(run_context(), server)
    server.version = VERSION
    assert "GRAPHQL_INVALID" in run_context()


@pytest.mark.slow
async def test_mcp_names_both_versions(server, key, tmp_path):
    program, *arguments = [*forked_program(), "mcp", "--url", server.url, "--data", str(tmp_path)]
    environment = {"PYTHONPATH": str(ROOT), "MEMQL_KEY": key}
    async with Client(StdioServerParameters(command=program, args=arguments, env=environment)) as client:
        assert not (await client.call_tool("remember", {"text": "Prefers aisle seats"})).is_error
        result = await client.call_tool("search", {"text": "seats"})

    assert result.is_error
    check_report(result.content[0].text, server)


@pytest.mark.slow
def test_generated_client_names_both_versions(server, key, tmp_path):
    operations = tmp_path / "recall.graphql"
    operations.write_text('query Recall { promptContext(input: {text: "seats"}) { text } }')
    run_codegen(tmp_path / "memories", operations)

    result = run_command([sys.executable, "-c", GENERATED_PROGRAM, server.url, key], tmp_path)
    check_report(result.stdout, server)
