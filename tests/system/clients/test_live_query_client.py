"""A generated Python client of a live query, against a server that is killed and restarted."""

import asyncio
import importlib
import sys
from collections.abc import Iterator
from contextlib import aclosing
from pathlib import Path
from typing import Any

import httpx
import pytest

from memql.catalog.catalog import Catalog
from server.codegen.generator import generate_functions
from tests.harness.servers.server_process import ServerProcess, execute
from tests.harness.waiting import MAX_SECONDS

LINE_SEPARATORS = " \u2028\u2029\x85"
"""Characters that some parsers treat as line ends, although a JSON string may contain them."""
TASKS = "// tasks :live\nMATCH (t:Task) RETURN t.title AS title"


@pytest.fixture
def import_client(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Any]:
    """Return the function that imports a module of the generated client, as an application does."""
    folder = tmp_path / "live_client"
    folder.mkdir()
    for name, text in generate_functions({"queries.memql": TASKS}, Catalog(), "python").files.items():
        (folder / name).write_text(text, "utf-8")
    monkeypatch.syspath_prepend(str(tmp_path))
    yield importlib.import_module
    for name in [name for name in sys.modules if name.startswith("live_client")]:
        del sys.modules[name]


async def test_live_query_resumes_after_a_server_crash(import_client: Any, tmp_path: Path) -> None:
    """The client gets one snapshot and then only deltas. Each row arrives once, also those written while it was
    disconnected."""
    queries, http_executor = import_client("live_client.queries"), import_client("live_client.http_executor")
    server = ServerProcess(tmp_path / "data", **{"limits.live_gather_ms": 0})
    server.start()
    add_task = "mutation ($t: String!) { rememberTask(input: {title: $t}) { __typename } }"
    rows: dict[str, str] = {}
    message_types: list[str] = []
    snapshot_received = asyncio.Event()

    async def listen() -> None:
        async for change in queries.tasks(http_executor.HttpExecutor(server.url)):
            message_types.append(type(change).__name__)
            for entry in change.rows if message_types[-1] == "Snapshot" else change.added:
                assert entry.key not in rows
                rows[entry.key] = entry.row.title
            snapshot_received.set()

    try:
        async with httpx.AsyncClient(timeout=MAX_SECONDS) as http:
            await execute(http, server.url, add_task, t=f"0{LINE_SEPARATORS}")
            listener = asyncio.create_task(listen())
            await snapshot_received.wait()
            for n in range(1, 13):
                if n % 5 == 0:
                    await asyncio.to_thread(server.kill)
                    await asyncio.to_thread(server.start)
                await execute(http, server.url, add_task, t=f"{n}{LINE_SEPARATORS}")
            async with asyncio.timeout(MAX_SECONDS):
                while len(rows) < 13 and not listener.done():  # noqa: ASYNC110 - another task adds the rows
                    await asyncio.sleep(0.05)
        assert sorted(rows.values()) == sorted(f"{n}{LINE_SEPARATORS}" for n in range(13))
        assert message_types.count("Snapshot") == 1
        listener.cancel()
        await asyncio.gather(listener, return_exceptions=True)
    finally:
        server.stop()


async def test_refused_live_query_raises_an_exception(import_client: Any, tmp_path: Path) -> None:
    """The client does not retry: an unknown tenant stays unknown."""
    errors = import_client("live_client.errors")
    queries, http_executor = import_client("live_client.queries"), import_client("live_client.http_executor")
    server = ServerProcess(tmp_path / "data")
    server.start()
    try:
        with pytest.raises(errors.NotFoundError) as error:
            async for _ in queries.tasks(http_executor.HttpExecutor(server.url, tenant="nobody")):
                pass
        assert error.value.problems[0].code == "NOT_FOUND"
    finally:
        server.stop()


async def test_live_query_reconnects_without_a_limit(import_client: Any) -> None:
    """Also if the caller sets other options of `Retries`."""
    queries, http_executor = import_client("live_client.queries"), import_client("live_client.http_executor")
    protocol = import_client("live_client.protocol")
    attempt_count = 0

    def respond(request: httpx.Request) -> httpx.Response:
        nonlocal attempt_count
        attempt_count += 1
        if attempt_count <= 100:
            raise httpx.ConnectError("refused")
        message = '{"data": {"result": {"__typename": "LiveSnapshot", "cursor": "c", "rows": []}}}'
        text = f"event: next\ndata: {message}\n\nevent: complete\ndata: \n\n"
        return httpx.Response(200, text=text, headers={"content-type": "text/event-stream"})

    http = httpx.AsyncClient(transport=httpx.MockTransport(respond))
    executor = http_executor.HttpExecutor("http://there", http=http, retries=protocol.Retries(first_delay=0.0))
    assert [change.rows async for change in queries.tasks(executor)] == [()]
    await executor.aclose()


async def test_client_sends_its_api_key(import_client: Any, tmp_path: Path) -> None:
    """Without `auth.local`, queries and live queries both need the key."""
    errors = import_client("live_client.errors")
    queries, http_executor = import_client("live_client.queries"), import_client("live_client.http_executor")
    server = ServerProcess(tmp_path / "data", **{"auth.local": "false"})
    server.start()
    try:
        token = (tmp_path / "data" / "admin.key").read_text().strip()
        http = http_executor.HttpExecutor(server.url, token=token)
        await http.write("REMEMBER (t:Task {title: 'sencha'})", {}, None)
        async with aclosing(queries.tasks(http)) as changes:
            assert [each.row.title for each in (await anext(changes)).rows] == ["sencha"]
        await http.aclose()
        http = http_executor.HttpExecutor(server.url)
        with pytest.raises(errors.AuthenticationError) as error:
            await http.rows("RETURN 1 AS n", {})
        await http.aclose()
        assert error.value.code == "UNAUTHENTICATED"
    finally:
        server.stop()
