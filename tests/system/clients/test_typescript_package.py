"""The TypeScript client, as `npm pack` builds it and an application installs it."""

import json
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

import memql
from memql.client.event_keys import assign_keys
from memql.client.messages import read_messages
from server import __version__
from tests.harness.clients.chats import CHAT, FORMS
from tests.harness.clients.node import find_node
from tests.harness.clients.typed_api import BAKERY_TYPES, LOAVES
from tests.harness.manual.pages import read_examples
from tests.harness.minilm_model import needs_model
from tests.harness.parser_model import needs_parser
from tests.harness.repository import ROOT
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.servers.old_server import serve_old_server
from tests.harness.servers.opened_directory import SETTINGS, forked_program
from tests.releases.release_files import PROGRAMS
from tests.releases.sample_chats import mutate

PACKAGE = ROOT / "clients" / "typescript"
DEFAULTS = {"MEMQL_EMBEDDER": "auto", "MEMQL_FACT_EXTRACTOR": "auto"}


@pytest.fixture(scope="module")
def application(tmp_path_factory):
    """A folder with the package, the AI SDK, and a command `memql`."""
    find_node(PACKAGE, "the TypeScript client is not tested")
    folder = tmp_path_factory.mktemp("application")
    (folder / "package.json").write_text('{"type": "module"}')
    run(PACKAGE, "npm", "pack", "--pack-destination", str(folder))
    run(folder, "npm", "install", "--offline", "--no-audit", "--no-fund", f"./memql-client-{__version__}.tgz")
    for name in ("ai", "zod", "typescript"):
        (folder / "node_modules" / name).symlink_to(PACKAGE / "node_modules" / name)
    (folder / "memql").write_text(f'#!/bin/sh\nexec {shlex.join(forked_program())} "$@"\n')
    (folder / "memql").chmod(0o755)
    return folder


def run(folder, *command, **variables):
    environment = os.environ | {"PATH": f"{folder}:{os.environ['PATH']}", "MEMQL_EMBEDDER": "none"} | variables
    process = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    assert process.returncode == 0, process.stdout + process.stderr
    return process.stdout


def test_client_and_middleware(application):
    shutil.copy(PACKAGE / "test" / "client.test.mjs", application)
    # JavaScript would round the large integer.
    chat = json.loads(json.dumps([*CHAT, {"role": "user", "content": "Où? 🥜\x7f"}]).replace(str(2**70), "7"))
    with open_with_defaults() as db:
        db.user("python", "Ann").add(chat)
        output = run(
            application, "node", "--test-reporter=tap", "client.test.mjs", DATA=str(db.path), CHAT=json.dumps(chat)
        )
    assert "# pass 21\n" in output


def test_old_servers(application):
    shutil.copy(PACKAGE / "test" / "old_servers.test.mjs", application)
    with open_with_defaults() as db, serve_old_server(db.url) as server:
        key = (db.path / "admin.key").read_text().strip()
        variables = {"OLD_URL": server.url, "CURRENT_URL": db.url, "VERSION": __version__, "MEMQL_KEY": key}
        output = run(application, "node", "--test-reporter=tap", "old_servers.test.mjs", **variables)
    assert "# pass 4\n" in output


def test_own_tools(application):
    shutil.copy(PACKAGE / "test" / "own_tools.test.mjs", application)
    with open_with_defaults() as db:
        db.apply_typedefs(BAKERY_TYPES)
        db.execute(LOAVES)
        run(application, "node", "--test", "own_tools.test.mjs", DATA=str(db.path))


@needs_model
@needs_parser
def test_ordinary_inputs(application):
    shutil.copy(PACKAGE / "test" / "inputs.test.mjs", application)
    assert "# pass 9\n" in run(application, "node", "--test-reporter=tap", "inputs.test.mjs", **DEFAULTS)


@needs_model
@needs_parser
def test_agents(application):
    shutil.copy(PACKAGE / "test" / "agent.test.mjs", application)
    variables = DEFAULTS | {"BAD_CALLS": str(ROOT / "tests" / "client" / "bad_tool_calls.jsonl")}
    assert "# pass 7\n" in run(application, "node", "--test-reporter=tap", "agent.test.mjs", **variables)


@needs_model
@needs_parser
def test_attachments_and_groups(application):
    forms = [form | {"key": assign_keys(read_messages(form["message"]), None, [])[0]} for form in FORMS]
    (application / "attachment_forms.json").write_text(json.dumps(forms))
    shutil.copy(PACKAGE / "test" / "attachments.test.mjs", application)
    run(application, "node", "--test", "attachments.test.mjs", **DEFAULTS)


@needs_model
@needs_parser
def test_chat_cases(application):
    shutil.copy(PACKAGE / "test" / "chat_cases.test.mjs", application)
    run(application, "node", "--test", "chat_cases.test.mjs", **DEFAULTS)


@needs_model
@needs_parser
def test_steering(application):
    shutil.copy(PACKAGE / "test" / "steering.test.mjs", application)
    run(application, "node", "--test", "steering.test.mjs", **DEFAULTS)


@needs_model
@needs_parser
def test_edits_and_pleas(application):
    shutil.copy(PACKAGE / "test" / "edits.test.mjs", application)
    assert "# pass 14\n" in run(application, "node", "--test-reporter=tap", "edits.test.mjs", **DEFAULTS)


@pytest.mark.usefixtures("application")
def test_public_calls_describe_each_parameter():
    assert run(PACKAGE, "node", "test/undescribed.mjs") == ""


def test_program_of_the_manual_has_types_and_runs(application):
    (program,) = re.findall(r"```ts\n(.*?)```", (ROOT / "docs/reference/typescript.md").read_text(), re.DOTALL)
    (application / "manual.ts").write_text(program)
    options = ("--strict", "--skipLibCheck", "--module", "nodenext", "--target", "es2022")
    run(application, "node", "node_modules/typescript/bin/tsc", *options, "manual.ts")
    assert run(application, "node", "manual.js").count("Ann is allergic to peanuts") == 2


@pytest.fixture(scope="module")
def compiled_program(application):
    shutil.copy(PROGRAMS / "application.mts", application)
    options = "--strict --skipLibCheck --module nodenext --target es2022 --types node --typeRoots".split()
    types = PACKAGE / "node_modules" / "@types"
    run(application, "node", "node_modules/typescript/bin/tsc", *options, types, "application.mts")
    return "application.mjs"


@pytest.mark.parametrize("options", [(), ("--partitioned",)], ids=["whole", "partitioned"])
def test_program_of_the_released_manual_has_types_and_runs(application, compiled_program, options):
    with memql.open(settings=SETTINGS, program=forked_program()) as db:
        if options:
            groups = [{"name": "family", "users": ["ann", "bob"]}]
            mutate(db, "createTenant", name="default", partitions=4, groups=groups)

        key = (db.path / "admin.key").read_text()
        assert run(application, "node", compiled_program, db.url, *options, MEMQL_KEY=key) == "done\n"


def test_example_runs(application):
    """The manual shows two of its lines."""
    example = shutil.copy(ROOT / "examples" / "adapters" / "vercel_agent.mjs", application)
    (excerpt,) = read_examples("reference/typescript.md", "js")
    assert [line for line in excerpt.splitlines() if line not in Path(example).read_text()] == []
    assert "Ann is allergic to peanuts" in run(application, "node", "vercel_agent.mjs")
