"""The programs that follow the manual of 0.8.0 keep working. They change only with a break that the changelog names.

`tests/system/clients/test_typescript_package.py` runs the one in TypeScript.
"""

import asyncio
import os
import shutil
import subprocess
import sys

import pytest

import memql
from tests.harness.partitions import CREATE
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.servers.opened_directory import SETTINGS, forked_program
from tests.harness.servers.rest_clients import create_key
from tests.releases import sample_shop
from tests.releases.release_files import FOLDER, PROGRAMS

pytestmark = pytest.mark.slow


def run_program(path, *arguments, **variables):
    """Return the program's warnings."""
    command = [sys.executable, "-B", path, *arguments]
    process = subprocess.run(command, env=os.environ | variables, capture_output=True, text=True, check=False)
    assert (process.returncode, process.stdout) == (0, "done\n"), process.stderr
    return process.stderr


def generate_client(operations, folder, *options):
    subprocess.run([*forked_program(), "codegen", PROGRAMS / operations, "--out", folder, *options], check=True)


@pytest.mark.parametrize("options", [(), ("--partitioned",)], ids=["whole", "partitioned"])
@pytest.mark.parametrize("name", ["application.py", "rest_program.py"])
async def test_application_runs(name, options, open_server):
    async with open_server(consolidate=True) as caller, caller.listening() as url:
        if options:  # The two users who share with each other are one group.
            fields = {"name": "default", "partitions": 4, "groups": [{"name": "family", "users": ["ann", "bob"]}]}
            assert await caller.ask(CREATE, input=fields) == {"createTenant": {"created": True}}

        await asyncio.to_thread(run_program, PROGRAMS / name, url.removesuffix("/graphql"), *options)


async def test_program_with_a_generated_client_runs(tmp_path, open_server):
    """It writes, searches, is refused and subscribes."""
    generate_client("client_operations.graphql", tmp_path / "client")
    program = shutil.copy(PROGRAMS / "client_program.py", tmp_path)

    async with open_server() as caller, caller.listening() as url:
        assert await asyncio.to_thread(run_program, program, url.removesuffix("/graphql")) == ""


def test_program_with_a_typed_client_runs(tmp_path, data):
    types = FOLDER / "types.graphql"
    generate_client("typed_operations.graphql", tmp_path / "typed_client", "--typedefs", types)
    program = shutil.copy(PROGRAMS / "typed_program.py", tmp_path)

    with open_with_defaults(data) as server:
        for tenant, partitions in sample_shop.TENANTS.items():
            server.graphql(CREATE, {"input": {"name": tenant, "partitions": partitions}})
            with memql.open(data, tenant=tenant) as db:
                sample_shop.fill(db, types.read_text("utf-8"))
                run_program(program, db.url, create_key(db, sample_shop.USERS[0], "USER"))


def test_script_with_commands_and_mcp_runs():
    with memql.open(settings=SETTINGS, program=forked_program()) as db:
        key = (db.path / "admin.key").read_text().strip()
        run_program(PROGRAMS / "command_program.py", db.url, *forked_program(), MEMQL_KEY=key)
