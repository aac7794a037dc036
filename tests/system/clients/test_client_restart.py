"""A generated client with a subscription to a real server, which stops in the meantime and starts again."""

import sys
from pathlib import Path

import pytest

from tests.harness.clients.workspace import (
    CHANGES,
    Workspace,
    create_workspace,
    run_codegen,
    run_command,
    run_during_restart,
    run_server_process,
)

USAGE = """
import asyncio
import sys

from memories.client import Client
from memories.protocol import Retries
from memories.results import ChangesMemoryChanged, ChangesSubscriptionStarted


async def main(url: str) -> None:
    async with Client(url, retries=Retries(first_delay=0.1, max_delay=0.5, max_retries=20)) as client:

        async def note(text: str) -> None:
            assert (await client.note(text=text)).remember.ids

        async for data in client.changes():
            match data.memory_changed:
                case ChangesSubscriptionStarted():
                    await note("one")
                case ChangesMemoryChanged(memory=memory):
                    print(memory.text, flush=True)
                    if memory.text == "one":
                        # Wait until the test has restarted the server.
                        await asyncio.to_thread(sys.stdin.readline)
                        await note("two")
                        await note("three")
                    if memory.text == "three":
                        return
                case other:
                    raise AssertionError(other)


asyncio.run(main(sys.argv[1]))
"""


@pytest.mark.parametrize("crash", [False, True])
def test_subscription_continues_after_server_restart(crash: bool, tmp_path: Path) -> None:
    """After a shutdown as after a crash, the client reconnects by itself, and no message is lost or repeated."""
    workspace: Workspace = create_workspace(tmp_path)
    (workspace.folder / "changes.graphql").write_text(CHANGES, "utf-8")
    (workspace.folder / "uses.py").write_text(USAGE, "utf-8")
    run_codegen(workspace.folder / "memories", workspace.folder / "changes.graphql")
    command = [sys.executable, "-W", "error", "uses.py"]
    assert run_during_restart(workspace, command, workspace.folder, crash) == (0, "two\nthree\n")


TRUSTED_USAGE = """
import asyncio
import sys

from memories.client import Client
from memories.results import ChangesMemoryChanged, ChangesSubscriptionStarted


async def main(url: str) -> None:
    async with Client(url) as client:
        async for data in client.changes():
            match data.memory_changed:
                case ChangesSubscriptionStarted():
                    assert (await client.note(text="one")).remember.ids
                case ChangesMemoryChanged(memory=memory):
                    assert memory.text == "one"
                    return
                case other:
                    raise AssertionError(other)


asyncio.run(main(sys.argv[1]))
"""


def test_trusted_client_runs_by_document_ids(tmp_path: Path) -> None:
    """The server reads the operations, subscriptions included, from the manifest that was generated with the client."""
    workspace: Workspace = create_workspace(tmp_path)
    (workspace.folder / "changes.graphql").write_text(CHANGES, "utf-8")
    (workspace.folder / "uses.py").write_text(TRUSTED_USAGE, "utf-8")
    run_codegen(workspace.folder / "memories", workspace.folder / "changes.graphql", "--trusted")
    manifest = workspace.folder / "memories" / "documents.json"
    options = ["--set", f"requests.documents={manifest}", "--set", "requests.documents_only=true"]
    with run_server_process(workspace.folder / "data", options=options) as port:
        result = run_command([sys.executable, "-W", "error", "uses.py", f"http://127.0.0.1:{port}"], workspace.folder)
    assert result.returncode == 0, result.stderr
