"""A server with several processes: every interface works whichever of them accepts a connection."""

import asyncio
import http.client
import os
import re
import signal
import time
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from threading import Event, Thread
from typing import Any

import httpx
import orjson
import pytest

from tests.harness.servers.server_process import ServerProcess, connect_websocket
from tests.harness.waiting import MAX_SECONDS, wait_until

TENANTS = ("first", "second")
REMEMBER = "mutation ($text: String!) { remember(input: {text: $text}) { ... on Receipt { position } } }"
TEXTS = "{ memories(first: 900) { nodes { text } } }"
CREATE_TENANT = "mutation ($name: String!) { createTenant(input: {name: $name}) { __typename } }"
DELETE_TENANT = "mutation ($name: String!) { deleteTenant(input: {name: $name}) { __typename } }"
CREATE_KEY = 'mutation { createKey(input: {name: "k", principal: "ada"}) { ... on KeyPayload { secret key { id } } } }'
REVOKE_KEY = "mutation ($id: ID!) { revokeKey(input: {id: $id}) { __typename } }"
CHANGES = """subscription { memoryChanged {
    __typename ... on SubscriptionStarted { cursor } ... on MemoryChanged { memory { text } }
} }"""


class Connection(http.client.HTTPConnection):
    """A connection to one process of a server."""

    def __init__(self, server: ServerProcess) -> None:
        super().__init__("127.0.0.1", server.port, timeout=MAX_SECONDS)

    def fetch(self, method: str, path: str, body: Any = None, **headers: str) -> tuple[int, bytes]:
        self.request(method, path, body, {name.replace("_", "-"): value for name, value in headers.items()})
        response = self.getresponse()
        return response.status, response.read()

    def find_process(self) -> int:
        """Return the ID of the process that responds."""
        process: int = orjson.loads(self.fetch("GET", "/livez")[1])["process"]
        return process

    def execute(self, query: str, tenant: str = "first", /, **variables: Any) -> Any:
        """Run an operation with one field that must succeed, and return its value."""
        body = orjson.dumps({"query": query, "variables": variables})
        _, content = self.fetch("POST", "/graphql", body, content_type="application/json", x_memql_tenant=tenant)
        response = orjson.loads(content)
        assert "errors" not in response, response
        (value,) = response["data"].values()
        return value

    def read_texts(self, tenant: str) -> list[str]:
        return [node["text"] for node in self.execute(TEXTS, tenant)["nodes"]]


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServerProcess]:
    """A server with two processes, each of which has a tenant."""
    server = ServerProcess(tmp_path_factory.mktemp("processes") / "data", processes=2)
    server.start()
    for tenant in TENANTS:
        with closing(Connection(server)) as connection:
            connection.execute(CREATE_TENANT, name=tenant)
            connection.execute(REMEMBER, tenant, text=tenant)
    yield server
    server.stop()


@pytest.fixture
def connections(server: ServerProcess) -> Iterator[list[Connection]]:
    """A connection to each process."""
    with ExitStack() as stack:
        by_process: dict[int, Connection] = {}
        while len(by_process) < 2:
            connection = stack.enter_context(closing(Connection(server)))
            by_process.setdefault(connection.find_process(), connection)
        yield list(by_process.values())


@pytest.mark.slow
def test_connections_move_to_the_process_with_their_tenant(connections: list[Connection]) -> None:
    owners = []
    for tenant in (*TENANTS, *TENANTS):
        assert [connection.read_texts(tenant)[0] for connection in connections] == [tenant, tenant]
        (owner,) = {connection.find_process() for connection in connections}
        owners.append(owner)
    assert owners[:2] == owners[2:]
    assert owners[0] != owners[1]


def test_any_process_maintains_a_tenant(connections: list[Connection]) -> None:
    """A tenant is deleted by the process that has it, and can then be created again."""
    for connection in connections:
        assert connection.execute(CREATE_TENANT, name="third")["__typename"] == "CreateTenantPayload"
        connection.execute(REMEMBER, "third", text="once")
        for tenant in TENANTS:
            connection.read_texts(tenant)
            assert connection.read_texts("third") == ["once"]
        assert connection.execute(DELETE_TENANT, name="third")["__typename"] == "DeleteTenantPayload"


def test_reports_cover_all_processes(connections: list[Connection]) -> None:
    for connection in connections:
        report = orjson.loads(connection.fetch("GET", "/readyz")[1])
        assert report["status"] == "ready"
        assert set(TENANTS) <= report["tenants"].keys()
        labels = set(re.findall(r'\w+="\w+"', connection.fetch("GET", "/metrics")[1].decode()))
        assert {'tenant="first"', 'tenant="second"', 'process="0"', 'process="1"'} <= labels


def test_requests_that_cannot_be_passed_on_are_forwarded(connections: list[Connection]) -> None:
    """Such as long ones, and those with a body of unknown length."""
    for connection in connections:
        connection.execute(REMEMBER, "second", text="word " * 100_000)
        body = orjson.dumps({"query": "{ position }"})
        headers = {"content_type": "application/json", "x_memql_tenant": "second"}
        assert b'"position"' in connection.fetch("POST", "/graphql", iter([body[:5], body[5:]]), **headers)[1]


def test_keys_and_sessions_are_valid_for_all_processes(connections: list[Connection]) -> None:
    """A revoked key is refused by all of them at once."""
    headers = {"content_type": "application/json"}
    body = orjson.dumps({"query": "{ me { principal } }"})
    for issuer in connections:
        new_key = issuer.execute(CREATE_KEY)
        key_headers = headers | {"authorization": f"Bearer {new_key['secret']}"}
        issuer.request("POST", "/session", headers={"authorization": key_headers["authorization"]})
        response = issuer.getresponse()
        cookie, session = response.headers["set-cookie"].split(";")[0], orjson.loads(response.read())
        session_headers = headers | {"cookie": cookie, "authorization": session["authorization"]}
        for accepted in (key_headers, session_headers):
            for connection in connections:
                assert b'"ada"' in connection.fetch("POST", "/graphql", body, **accepted)[1]
        issuer.execute(REVOKE_KEY, id=new_key["key"]["id"])
        for refused in (key_headers, session_headers):
            for connection in connections:
                assert connection.fetch("POST", "/graphql", body, **refused)[0] == 401


@pytest.mark.slow
async def test_subscriptions_work_on_all_processes(server: ServerProcess) -> None:
    """With WebSockets and server-sent events: some of these connections reach each process."""

    async def listen_to_socket() -> None:
        async with connect_websocket(server.url, {"tenant": "second"}) as socket:
            await socket.subscribe(CHANGES)
            assert (await socket.data())["__typename"] == "SubscriptionStarted"
            started.release()
            assert (await socket.data())["memory"] == {"text": "news"}

    async def listen_to_events() -> None:
        headers = {"accept": "text/event-stream", "x-memql-tenant": "second"}
        async with client.stream("POST", server.url, json={"query": CHANGES}, headers=headers) as response:
            async for line in response.aiter_lines():
                if "SubscriptionStarted" in line:
                    started.release()
                if "news" in line:
                    return

    started = asyncio.Semaphore(0)
    async with (
        asyncio.timeout(MAX_SECONDS),
        httpx.AsyncClient(timeout=MAX_SECONDS) as client,
        asyncio.TaskGroup() as group,
    ):
        for _ in range(4):
            group.create_task(listen_to_socket())
            group.create_task(listen_to_events())
        for _ in range(8):
            await started.acquire()
        body = {"query": REMEMBER, "variables": {"text": "news"}}
        await client.post(server.url, json=body, headers={"x-memql-tenant": "second"})
    # The processes stop what the clients don't listen to any more.
    async with asyncio.timeout(MAX_SECONDS), httpx.AsyncClient(timeout=MAX_SECONDS) as client:
        while True:
            metrics = (await client.get(server.url.replace("graphql", "metrics"))).text
            if re.findall(r"^memql_subscriptions{.*} (.*)$", metrics, re.MULTILINE) == ["0.0", "0.0"]:
                break
            await asyncio.sleep(0.05)


@pytest.mark.slow
def test_a_killed_process_loses_no_acknowledged_write(server: ServerProcess, connections: list[Connection]) -> None:
    """Its tenants are served again after a moment, and the others all the time."""
    acknowledged: dict[str, list[str]] = {tenant: [] for tenant in TENANTS}
    later_counts, pauses = dict.fromkeys(TENANTS, 0), dict.fromkeys(TENANTS, 0.0)
    is_killed = Event()

    def write(tenant: str) -> None:
        """Write until each tenant has acknowledged some writes since the process was killed."""
        connection, last = Connection(server), time.monotonic()
        while min(later_counts.values()) < 10:
            if is_killed.is_set():
                time.sleep(0.02)  # `TEXTS` must include all of them, however long the restart takes.
            text = f"text {len(acknowledged[tenant])} of {tenant}"
            try:
                connection.execute(REMEMBER, tenant, text=text)
            except http.client.HTTPException, OSError:
                connection.close()
                continue
            acknowledged[tenant].append(text)
            later_counts[tenant] += is_killed.is_set()
            pauses[tenant], last = max(pauses[tenant], time.monotonic() - last), time.monotonic()
        connection.close()

    connections[0].read_texts("first")
    victim = connections[0].find_process()
    threads = [Thread(target=write, args=(tenant,)) for tenant in TENANTS]
    for thread in threads:
        thread.start()
    wait_until(lambda: min(map(len, acknowledged.values())) > 10)
    os.kill(victim, signal.SIGKILL)
    is_killed.set()
    for thread in threads:
        thread.join()
    for tenant in TENANTS:
        with closing(Connection(server)) as connection:
            assert set(acknowledged[tenant]) <= set(connection.read_texts(tenant))
        assert pauses[tenant] < 10


def has_ended(pid: int) -> bool:
    """A process whose parent was killed may remain as a zombie. Its files are closed when its last thread has ended."""
    try:
        status = Path(f"/proc/{pid}/status").read_text()
    except FileNotFoundError, ProcessLookupError:
        return True
    return "State:\tZ" in status and "Threads:\t1\n" in status


@pytest.mark.slow
def test_all_processes_end_with_the_supervisor(server: ServerProcess, connections: list[Connection]) -> None:
    """So another server can use the data directory. Linux takes a moment to end them, in which a forked server would
    start and find its port taken."""
    pids = [connection.find_process() for connection in connections]
    server.kill()
    wait_until(lambda: all(map(has_ended, pids)))
    server.start()
    for tenant in TENANTS:
        with closing(Connection(server)) as connection:
            assert tenant in connection.read_texts(tenant)
