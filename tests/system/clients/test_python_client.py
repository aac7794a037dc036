"""Generated Python clients: they pass mypy's strictest checks, and work with a real server over unreliable
connections."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from server.graphql.schema import schema_text
from tests.harness.clients import workspace as operations
from tests.harness.clients.unusual_schemas import generate_clients
from tests.harness.clients.workspace import (
    Workspace,
    first_code_block,
    run_codegen,
    run_command,
    run_mypy,
    run_server_process,
)
from tests.harness.servers.unreliable_connections import LAST_TICK, serve_ticks, unreliable_proxy


@pytest.fixture(scope="module")
def workspace(tmp_path_factory: pytest.TempPathFactory) -> Workspace:
    workspace = operations.create_workspace(tmp_path_factory.mktemp("clients"))
    workspace.generate_client("memories")
    workspace.generate_ticks_client("ticks")
    return workspace


@pytest.fixture(scope="module")
def port(workspace: Workspace) -> Iterator[int]:
    with run_server_process(workspace.folder / "data") as server_port:
        yield server_port


USAGE = """
import asyncio
import sys
from datetime import UTC, datetime

from memories import Client, ConnectError, DisconnectedError, InvalidInputError, OperationError, Retries, SyncClient
from memories.inputs import AsOf, ItemFilter, KindFilter, RememberInput, StringFilter
from memories.results import (
    ErrorParts, ItemParts, MemoryParts, RecallEdgeNodeMemory, RecallEdgeNodeOther, RecallEdgeNodeTask,
    ReceiptParts, RememberError, RememberPayload,
)
from memories.values import UNSET

QUICK = Retries(first_delay=0.01)


async def run_async(url: str, proxy_url: str, memory_id: str) -> None:
    async with Client(url) as client:
        recalled = await client.recall(text="tea")
        nodes = {edge.node.kind: edge.node for edge in recalled.search.edges}
        memory, task = nodes["Memory"], nodes["Task"]
        assert isinstance(memory, RecallEdgeNodeMemory) and isinstance(memory, MemoryParts)
        assert (memory.id, memory.text, memory.importance, memory.stream) == (memory_id, "Ada drinks tea", 0.75, None)
        assert memory.recorded_at.tzinfo is not None and memory.tags == ["drinks"]
        assert isinstance(task, RecallEdgeNodeTask) and task.title == "Buy tea for Ada"
        assert task.status is not None and task.status == "OPEN" and task.due_at is None
        entity = (await client.recall(text="Ada", where=ItemFilter(kind=KindFilter(eq="Entity")))).search.edges[0].node
        assert isinstance(entity, RecallEdgeNodeOther) and isinstance(entity, ItemParts) and entity.typename == "Entity"
        where = ItemFilter(any_of=[ItemFilter(text=StringFilter(contains="tea")), ItemFilter(exclude=ItemFilter())])
        assert len((await client.recall(text="tea", first=1, where=where)).search.edges) == 1

        with_history = (await client.memory_of(id=memory_id, history=True)).memory
        assert with_history is not None and with_history.history is not None and with_history.history[0].version == 1
        without_history = (await client.memory_of(id=memory_id)).memory
        assert without_history is not None and without_history.history is None
        assert (await client.memory_of(id="mem_none")).memory is None

        someone_else = await client.acting_for("eve").recall(text="tea")
        assert someone_else.search.edges == [], "what belongs to others is visible"

        as_of = AsOf(position=recalled.search.position)
        since = await client.since(start=datetime(2020, 1, 1, tzinfo=UTC), as_of=as_of)
        assert [each.text for each in since.memories.nodes] == ["Ada drinks tea"]
        try:
            AsOf()
        except ValueError as error:
            assert "exactly one of" in str(error)

        # The caller's idempotency key: the second request repeats the first one.
        cat = RememberInput(text="Ada has a cat", importance=None, tags=UNSET, idempotency_key="cat")
        first, second = (await client.remember(input=cat)).remember, (await client.remember(input=cat)).remember
        assert isinstance(first, RememberPayload) and isinstance(second, RememberPayload)
        assert isinstance(first, ReceiptParts)
        assert (first.repeated, second.repeated, first.ids) == (False, True, second.ids)
        assert first.memory is not None and first.memory.text == "Ada has a cat"
        refusal = (await client.remember(input=RememberInput(text="x", importance=7.0))).remember
        assert isinstance(refusal, RememberError) and isinstance(refusal, ErrorParts)
        assert refusal.problems[0].place == "importance", refusal

    async with Client(proxy_url, retries=QUICK) as client:
        # The response is lost, so the client sends the request again, under the same idempotency key.
        noted = (await client.note(text="cut-once: Ada rides", tags=["bicycle"])).remember
        assert noted.repeated, noted
        try:
            await client.note(text="")
        except InvalidInputError as error:
            assert (error.code, error.problems[0].place, error.is_temporary) == ("EMPTY", "text", False), error
        else:
            raise AssertionError("an empty memory was accepted")
        remembered = (await client.remember(input=RememberInput(text="cut-once: Ada swims"))).remember
        assert isinstance(remembered, RememberPayload) and remembered.repeated
        await client.recall(text="cut-once and for all")
        try:
            await client.twice(input=RememberInput(text="cut-once: Ada sings"))
        except DisconnectedError:
            pass
        else:
            raise AssertionError("a mutation without an idempotency key was sent again")
        user = client.acting_for("Zoë 李")
        await user.note(text="I keep bees")
        hits = (await user.recall(text="bees", where=ItemFilter(owner=StringFilter(eq="Zoë 李")))).search.edges
        assert len(hits) == 1
        memories = (await client.since(start=datetime(2020, 1, 1, tzinfo=UTC))).memories.nodes
        assert sorted(each.text or "" for each in memories if (each.text or "").startswith("cut")) == [
            "cut-once: Ada rides", "cut-once: Ada sings", "cut-once: Ada sings", "cut-once: Ada swims"
        ]

    async with Client(url, tenant="none") as client:
        try:
            await client.recall(text="tea")
        except OperationError as error:
            assert error.code == "NOT_FOUND" and error.request_id and error.errors[0].path == ("search",), error
    async with Client("http://127.0.0.1:1", retries=Retries(max_retries=1, first_delay=0.01)) as client:
        try:
            await client.twice(input=RememberInput(text="never sent"))
        except ConnectError as error:
            assert "http://127.0.0.1:1" in str(error)
    try:
        Client("127.0.0.1:8484")
    except ValueError as error:
        assert "such as http://" in str(error)
    else:
        raise AssertionError("an address without a scheme was accepted")
    async with Client(url + "/nowhere") as client:
        try:
            await client.recall(text="tea")
        except OperationError as error:
            assert (error.status, error.code) == (404, "NOT_HERE")


def run_sync(proxy_url: str, memory_id: str) -> None:
    with SyncClient(proxy_url, retries=QUICK) as client:
        memory = client.memory_of(id=memory_id).memory
        assert memory is not None and memory.text == "Ada drinks tea"
        assert client.note(text="cut-once: Ada dives").remember.repeated
        # A search finds what the client has just written, without waiting for anything.
        note = client.note(text="Ada has a parrot").remember
        assert client.position >= note.position > 0
        parrot = client.recall(text="parrot", first=1).search.edges[0].node
        assert isinstance(parrot, MemoryParts) and parrot.text == "Ada has a parrot"


asyncio.run(run_async(*sys.argv[1:]))
run_sync(*sys.argv[2:])
"""


def test_client_is_typed_and_works(workspace: Workspace, port: int) -> None:
    """The client reads the sample data, and writes once even if a response is lost."""
    (workspace.folder / "uses.py").write_text(USAGE, "utf-8")
    assert run_mypy(workspace.folder, "memories", "uses.py").stdout == ""
    with unreliable_proxy(port) as proxy_url:
        command = [sys.executable, "-W", "error", "uses.py", f"http://127.0.0.1:{port}", proxy_url, workspace.memory_id]
        result = run_command(command, workspace.folder)
    assert result.returncode == 0, result.stderr


INVALID_LINES = (
    "await client.recall(text=1)",
    "await client.recall()",
    "await client.recall('tea')",
    "await client.recall(text='tea', limit=1)",
    "(await client.recall(text='tea')).search.embedder",
    "(await client.recall(text='tea')).search.edges[0].node.text",
    "(await client.memory_of(id='a')).memory.text",
    "(await client.memory_of(id='a', history=True)).memory.history[0]",
    "RememberInput(txt='a')",
    "RememberInput(text=None)",
    "await client.remember(input={'text': 'a'})",
    "(await client.remember(input=RememberInput(text='a'))).remember.problems",
    "await client.since(start='2026-01-01')",
    "ItemFilter(status=StatusFilter(eq='DONE'))",
)


def test_mypy_finds_wrong_usage(workspace: Workspace) -> None:
    """Each line has one error: a wrong type, a missing argument, a field that was not selected, or an unchecked
    union."""
    imports = [
        "from memories.client import Client",
        "from memories.inputs import ItemFilter, RememberInput, StatusFilter",
        "async def f(client: Client) -> None:",
    ]
    (workspace.folder / "wrong.py").write_text("\n".join([*imports, *(f"    {each}" for each in INVALID_LINES)]) + "\n")
    output = run_mypy(workspace.folder, "wrong.py").stdout.splitlines()
    error_lines = {int(line) for line in re.findall(r"^wrong\.py:(\d+): error", "\n".join(output), re.MULTILINE)}
    assert sorted(error_lines) == [len(imports) + number for number in range(1, len(INVALID_LINES) + 1)], output


def test_clients_for_unusual_operations_are_typed(tmp_path: Path) -> None:
    names = generate_clients(tmp_path, "python", schema_text())
    assert run_mypy(tmp_path, *names).stdout == ""
    options = "--isolated", "--target-version=py314", "--line-length=120", "--select=F,I"
    result = run_command([sys.executable, "-m", "ruff", "check", *options, "."], tmp_path)
    assert result.returncode == 0, result.stdout


def test_examples_of_manual_are_typed(tmp_path: Path) -> None:
    """The Python example in docs/guides/typed-clients.md uses the client generated for the operations there."""
    (tmp_path / "operations.graphql").write_text(first_code_block("graphql"), "utf-8")
    run_codegen(tmp_path / "app" / "memory", tmp_path / "operations.graphql")
    (tmp_path / "app" / "__init__.py").touch()
    (tmp_path / "uses.py").write_text(first_code_block("python"), "utf-8")
    assert run_mypy(tmp_path, "app", "uses.py").stdout == ""


TICKS_USAGE = """
import asyncio
import sys
from collections.abc import Callable

from ticks.errors import AuthenticationError
from ticks.client import Client
from ticks.client_sync import SyncClient
from ticks.protocol import Retries

QUICK = Retries(first_delay=0.01, jitter=lambda: 0.0)


def new_tokens() -> Callable[[], str]:
    tokens: list[str] = []

    def token() -> str:
        tokens.append(f"token {len(tokens)}")
        return tokens[-1]

    return token


async def run_async(url: str) -> list[int]:
    numbers: list[int] = []
    token = new_tokens()

    async def async_token() -> str:
        return token()

    async with Client(url, token=async_token, retries=QUICK) as client:
        async for data in client.ticks():
            assert data.ticks.text == "tick\\u2028\\u00e9", data
            numbers.append(data.ticks.n)
    return numbers


def run_sync(url: str) -> list[int]:
    with SyncClient(url, token=new_tokens(), retries=QUICK) as client:
        return [data.ticks.n for data in client.ticks(start="0")]


async def run_with_fixed_token(url: str) -> None:
    numbers: list[int] = []
    async with Client(url, token="one", retries=QUICK) as client:
        try:
            async for data in client.ticks():
                numbers.append(data.ticks.n)
        except AuthenticationError as error:
            assert numbers == [1, 2, 3] and "the token has expired" in str(error)
        else:
            raise AssertionError("an expired token was not reported")


match sys.argv[1:]:
    case ["async", url]:
        print(*asyncio.run(run_async(url)))
    case ["sync", url]:
        print(*run_sync(url))
    case ["fixed-token", url]:
        asyncio.run(run_with_fixed_token(url))
"""


def test_subscription_resumes_after_its_last_message(workspace: Workspace) -> None:
    """The server is busy at first, ends a stream with a cursor, refuses an expired token, and breaks off in the middle
    of a message."""
    (workspace.folder / "ticking.py").write_text(TICKS_USAGE, "utf-8")
    assert run_mypy(workspace.folder, "ticks", "ticking.py").stdout == ""
    for mode in ("async", "sync"):
        with serve_ticks() as (url, requests):
            result = run_command([sys.executable, "-W", "error", "ticking.py", mode, url], workspace.folder)
        assert result.returncode == 0, result.stderr
        assert result.stdout.split() == [str(number) for number in range(1, LAST_TICK + 1)]
        assert [each.get("from") or "0" for each in requests] == ["0", "0", "3", "3", "6", "9", "9"]
        assert [each["token"][-1:] for each in requests] == ["0", "0", "0", "1", "2", "2", "3"]
    with serve_ticks() as (url, _):
        result = run_command([sys.executable, "-W", "error", "ticking.py", "fixed-token", url], workspace.folder)
    assert result.returncode == 0, result.stderr
