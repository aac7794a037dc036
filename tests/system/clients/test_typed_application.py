"""Clients of the typed API against a server: the example with Apollo Client, and what `memql codegen` generates."""

import os
import re
import shutil
import subprocess
import sys

import pytest
from typer.testing import CliRunner

from server.cli.main import app
from tests.harness.clients.node import find_node
from tests.harness.clients.typed_api import LIBRARY
from tests.harness.clients.workspace import run_codegen, run_command, run_mypy
from tests.harness.servers.serve_command import run_server

pytestmark = pytest.mark.slow

INVALID_LINES = (
    "data.tools.nodes[0].deposit;",
    "const name: number = data.tools.nodes[0].name;",
    "data.tools.nodes[0].shelf.name;",
    "data.tools.nodes[0].condition === 'LOST';",
    "await client.mutate({ mutation: LendDocument, variables: { loan: { member: { connect: { card: 2 } } } } });",
    "await client.mutate({ mutation: InspectDocument, variables: { code: 3, condition: 'GOOD' } });",
)
PYTHON_PROGRAM = """
import datetime
import sys

from library import SyncClient
from library.inputs import LoanCreateInput, MemberKey, MemberLink, ToolKey, ToolLendingLink
from library.results import LendLoanPayload

with SyncClient(sys.argv[1]) as client:
    names: list[str] = [tool.name for tool in client.usable_tools().tools.nodes]
    member, tool = MemberLink(connect=MemberKey(card=2)), ToolLendingLink(connect=ToolKey(code="T4"))
    result = client.lend(loan=LoanCreateInput(due=datetime.date(2026, 7, 1), member=member, tools=[tool])).create_loan
    assert isinstance(result, LendLoanPayload) and result.loan and result.loan.member
    print(names[0], result.loan.due.month, result.loan.member.deposits + 1)
"""
CACHE_PROGRAM = """
import { ApolloClient, gql } from "@apollo/client";
import { GraphQLWsLink } from "@apollo/client/link/subscriptions";
import { createClient } from "graphql-ws";
import { firstValueFrom } from "rxjs";
import WebSocket from "ws";
import { cache } from "./cache.mjs";

const socket = createClient({ url: `${process.argv[2].replace("http", "ws")}/graphql/app`, webSocketImpl: WebSocket });
const client = new ApolloClient({ link: new GraphQLWsLink(socket), cache });
const row = "_id _cacheKey deposit shelf { _id _cacheKey name }";
const ask = async (text) => (await client.query({ query: gql(text) })).data;
const show = (tool) => console.log(tool.deposit, tool.shelf.name);
const present = `{ tool(code: "T1") { ${row} } }`;
const showCached = () => show(client.readQuery({ query: gql(present) }).tool);

async function update(input, selection = "") {
  const text = `mutation { updateTool(code: "T1", input: ${input}) { ... on ToolPayload { position ${selection} } } }`;
  return (await client.mutate({ mutation: gql(text) })).data.updateTool.position;
}

await update("{deposit: 24}");
await ask(present);
const beforeMove = await update("{deposit: 19}", `tool { ${row} }`);
const afterMove = await update('{shelf: {connect: {name: "Garden"}}}', `tool { ${row} }`);
showCached();

const { tool } = await ask(`{ tool(code: "T1") { _cacheKey history(last: 2) { nodes { node { ${row} } } } } }`);
for (const version of tool.history.nodes) show(version.node);
show((await ask(`{ tool(code: "T1", asOf: {position: ${beforeMove}}) { ${row} } }`)).tool);
showCached();

await update("{deposit: 7}");
const change = `... on ToolChanged { id tool { ${row} } before { ${row} } }`;
const query = gql(`subscription { toolChanged(after: "${afterMove}") { ${change} } }`);
await firstValueFrom(client.subscribe({ query }));
showCached();
await socket.dispose();
"""


@pytest.fixture
def server(tmp_path):
    with run_server(tmp_path / "data", crash=True) as url:
        for arguments in (["query", "data.cypher"], ["typedefs", "apply", "types.graphql"]):
            result = CliRunner().invoke(app, [*arguments[:-1], str(LIBRARY / arguments[-1]), "--url", url])
            assert result.exit_code == 0, result.output
        yield url.removesuffix("/graphql")


@pytest.mark.installation
def test_example_keeps_its_list_current_and_has_exact_types(server, tmp_path):
    node = find_node(LIBRARY, "the example application is not tested")
    folder = shutil.copytree(LIBRARY, tmp_path / "app", ignore=shutil.ignore_patterns("node_modules"))
    (folder / "node_modules").symlink_to(LIBRARY / "node_modules")
    environment = {**os.environ, "MEMQL_URL": server, "LIBRARY_PASSWORD": "seven clamps and a ladder"}
    (tmp_path / "password").write_text(environment["LIBRARY_PASSWORD"], "utf-8")
    options = ["--role", "user", "--password-file", str(tmp_path / "password"), "--url", server]
    account = CliRunner().invoke(app, ["accounts", "create", "ruta", *options])
    assert account.exit_code == 0, account.output
    result = subprocess.run(
        ["npm", "start", "--silent"],
        cwd=folder,
        env=environment,
        capture_output=True,
        text=True,
        timeout=300,
        check=False,
    )
    assert result.stdout.splitlines() == [
        "Bar clamp (Workshop), Belt sander (Workshop), Cordless drill (Workshop), Hedge trimmer (Garden)",
        "Deposits: 20 EUR",
        "Not ended: only the staff may delete `Loan`",
        "Not lent: no `Tool` has the `code` 'T9'",
        "Bar clamp (Workshop), Cordless drill (Workshop), Hedge trimmer (Garden)",
    ], result.stderr
    lines = (folder / "app.ts").read_text("utf-8").splitlines()
    (folder / "app.ts").write_text("\n".join([*lines, *INVALID_LINES]), "utf-8")
    errors = run_command([node, "node_modules/typescript/bin/tsc", "--noEmit", "--pretty", "false"], folder).stdout
    numbers = [int(line) - len(lines) for line in re.findall(r"^app\.ts\((\d+),", errors, re.MULTILINE)]
    assert numbers == list(range(1, len(INVALID_LINES) + 1)), errors


@pytest.mark.installation
def test_cache_of_the_example_keeps_past_and_present_apart(server, tmp_path):
    node = find_node(LIBRARY, "Apollo's cache is not tested")
    (tmp_path / "node_modules").symlink_to(LIBRARY / "node_modules")
    shutil.copy(LIBRARY / "cache.ts", tmp_path / "cache.mjs")
    (tmp_path / "program.mjs").write_text(CACHE_PROGRAM, "utf-8")
    result = run_command([node, "program.mjs", server], tmp_path)
    expected = ["19 Garden", "24 Workshop", "19 Workshop", "19 Workshop", "19 Garden", "7 Garden"]
    assert result.stdout.splitlines() == expected, result.stderr


def test_generated_python_client_has_exact_types(server, tmp_path):
    run_codegen(tmp_path / "library", *LIBRARY.glob("*.graphql"), "--typedefs", LIBRARY / "types.graphql")
    (tmp_path / "program.py").write_text(PYTHON_PROGRAM, "utf-8")
    (tmp_path / "wrong.py").write_text(PYTHON_PROGRAM.replace("card=2", "card='2'"), "utf-8")
    errors = run_mypy(tmp_path, "program.py", "wrong.py").stdout
    assert [line.partition(":")[0] for line in errors.splitlines()] == ["wrong.py"], errors
    result = run_command([sys.executable, "program.py", server], tmp_path)
    assert result.stdout == "Bar clamp 7 84.0\n", result.stderr
