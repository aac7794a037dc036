"""Two real nodes with three members of a real etcd. Every node answers for every tenant."""

import asyncio
import os
import resource
import signal
import subprocess
import time
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, suppress
from typing import Any

import httpx
import orjson
import pytest
from websockets.exceptions import ConnectionClosed

from tests.harness.machine_speed import scale_to_machine
from tests.harness.manual_node import find_in_files
from tests.harness.repository import ROOT
from tests.harness.servers.etcd_process import find_owner, has_tenant, requires_etcd, run_etcd
from tests.harness.servers.opened_directory import forked_program
from tests.harness.servers.server_process import ServerProcess, Socket, connect_websocket
from tests.harness.waiting import MAX_SECONDS, wait_until

pytestmark = requires_etcd

LEASE_SECONDS = 2
REMEMBER = """mutation ($text: String!, $key: String) {
  remember(input: {text: $text, idempotencyKey: $key}) { __typename ... on Receipt { position } }
}"""

ERASE = """mutation ($id: ID!) {
  erase(input: {selection: {ids: [$id]}, idempotencyKey: "erasure"}) { ... on ErasePayload { purged unpurgedPlaces } }
}"""


READS = (
    "{ memories(last: 5) { totalCount nodes { id text recordedAt } } }",
    '{ search(input: {text: "tea"}) { edges { score node { id } } } }',
    '{ memql(query: "MATCH (m:Memory) RETURN m.text ORDER BY m.text") { ... on MemqlResult { rows } } }',
)


def execute(server: ServerProcess, query: str, **variables: object) -> dict[str, Any]:
    """Run an operation that must succeed at once."""
    return send(server, {"query": query, "variables": variables})


def send(server: ServerProcess, body: dict[str, Any], max_staleness: float = 0) -> dict[str, Any]:
    headers = {"x-memql-max-staleness": str(max_staleness)}
    response: dict[str, Any] = httpx.post(server.url, json=body, headers=headers, timeout=MAX_SECONDS).json()
    assert "errors" not in response, response
    return dict(response["data"])


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[ServerProcess]]:
    directory = tmp_path_factory.mktemp("cluster")
    with run_etcd(directory, 3) as etcd:
        nodes = etcd.create_nodes(directory, 2, **{"cluster.lease_seconds": LEASE_SECONDS})
        try:
            for node in nodes:
                node.start()
            yield nodes
        finally:
            for node in nodes:
                node.stop()


def test_another_node_takes_over_without_a_loss(servers: list[ServerProcess]) -> None:
    """The owner is killed while a client writes by way of another node. The client notices nothing but a pause."""
    positions: dict[str, int] = {}

    def write(number: int) -> None:
        text = f"note {number} about the tavern"
        positions[text] = execute(entry, REMEMBER, text=text, key=text)["remember"]["position"]

    entry = servers[0]
    earlier_count = execute(entry, "{ memories { totalCount } }")["memories"]["totalCount"]
    write(0)
    owner = find_owner(servers)
    entry = next(server for server in servers if server is not owner)
    for number in range(1, 50):
        write(number)
    load = "UNWIND range(1, 100) AS i CREATE (:Port)-[:ROUTE {miles: i}]->(:Port)"
    execute(entry, f'mutation {{ memqlWrite(input: {{statement: "{load}"}}) {{ __typename }} }}')
    owner.kill()
    started_at = time.monotonic()
    write(50)
    seconds = time.monotonic() - started_at
    assert seconds < scale_to_machine(3 * LEASE_SECONDS, time.monotonic), "it takes one lease and half a second"
    for number in range(51, 60):
        write(number)
    miles = '{ memql(query: "MATCH ()-[r:ROUTE]->() RETURN sum(r.miles)") { ... on MemqlResult { rows } } }'
    assert execute(entry, miles)["memql"]["rows"] == [[5_050]]
    data = execute(entry, "{ memories(last: 60) { totalCount nodes { text } } }")
    assert {node["text"] for node in data["memories"]["nodes"]} == positions.keys()
    assert len(set(positions.values())) == len(positions) == data["memories"]["totalCount"] - earlier_count
    cluster = execute(entry, "{ cluster { leader nodes { name state } } }")["cluster"]
    assert {"name": cluster["leader"], "state": "SERVING"} in cluster["nodes"]
    owner.start()


def test_node_with_a_full_disk_gives_its_tenants_away(servers: list[ServerProcess]) -> None:
    """And gets its share again later."""
    execute(servers[0], REMEMBER, text="one")
    owner = find_owner(servers)
    other = next(server for server in servers if server is not owner)
    _, maximum = resource.prlimit(owner.pid, resource.RLIMIT_FSIZE)
    resource.prlimit(owner.pid, resource.RLIMIT_FSIZE, (0, maximum))
    while has_tenant(owner) or not has_tenant(other):
        time.sleep(0.1)
    execute(owner, REMEMBER, text="by way of the full one")
    resource.prlimit(owner.pid, resource.RLIMIT_FSIZE, (maximum, maximum))
    while "64 of 64 shards have an owner" not in (status := run_command(other, "status")[1]) or "drain" in status:
        time.sleep(0.2)


def test_erased_content_is_in_no_file(servers: list[ServerProcess]) -> None:
    """Neither of a node, nor of the archive, nor of a member of etcd. One of the nodes has a replica of the tenant."""
    directory = servers[0].data.parent
    execute(servers[0], REMEMBER, text="Zuzzle")
    owner = find_owner(servers)
    owner.kill()
    entry = next(server for server in servers if server is not owner)
    execute(entry, REMEMBER, text="more")
    assert find_in_files(directory, "Zuzzle")
    owner.start()
    memories = execute(entry, "{ memories(last: 2) { nodes { id text } } }")["memories"]["nodes"]
    (erased,) = (memory["id"] for memory in memories if memory["text"] == "Zuzzle")
    while (payload := execute(entry, ERASE, id=erased)["erase"])["unpurgedPlaces"]:
        assert not payload["purged"]
    assert find_in_files(directory, "Zuzzle") == []


def count_requests(server: ServerProcess) -> list[str]:
    """Return the lines of the metrics that count GraphQL requests."""
    response = httpx.get(httpx.URL(server.url).join("/metrics"), timeout=MAX_SECONDS).raise_for_status()
    return [line for line in response.text.splitlines() if line.startswith('memql_requests_total{endpoint="graphql"')]


def responds_alone(server: ServerProcess, servers: list[ServerProcess], position: int) -> bool:
    """Return whether a node answers all `READS` at a position without forwarding any."""
    other = next(node for node in servers if node is not server)
    counts = count_requests(other)
    assert counts
    for query in READS:
        send(server, {"query": query, "extensions": {"atLeast": position}}, 60)
    return count_requests(other) == counts


def test_replica_responds_while_the_owner_hangs(servers: list[ServerProcess]) -> None:
    """With the same results. Clients still read their own writes."""
    for number in range(10):
        written = execute(servers[0], REMEMBER, text=f"tea {number}")["remember"]["position"]
        for server in servers:
            query = {"query": READS[0], "extensions": {"atLeast": written}}
            assert f"tea {number}" in str(send(server, query, 60))
    expected = [execute(servers[0], query) for query in READS]
    position = execute(servers[0], "{ position }")["position"]
    is_replica = False
    while not is_replica:  # The tenant may still move to a node that has just joined.
        # Without a replica, the other node would take the tenant over, and the former owner would have none either.
        wait_until(lambda: all(responds_alone(server, servers, position) for server in servers))
        owner = find_owner(servers)
        other = next(server for server in servers if server is not owner)
        os.kill(owner.pid, signal.SIGSTOP)
        try:
            assert [send(other, {"query": query}, 60) for query in READS] == expected
            is_replica = not has_tenant(other)
        finally:
            os.kill(owner.pid, signal.SIGCONT)


async def test_subscription_by_way_of_another_node(servers: list[ServerProcess]) -> None:
    """Each operation of a WebSocket is forwarded by itself."""
    execute(servers[0], "{ position }")
    entry = next(server for server in servers if not has_tenant(server))
    async with connect_websocket(entry.url) as socket:
        await socket.subscribe("subscription { memoryChanged { __typename ... on SubscriptionStarted { cursor } } }")
        assert (await socket.data())["__typename"] == "SubscriptionStarted"
        await asyncio.to_thread(execute, entry, REMEMBER, text="news")
        assert (await socket.data())["__typename"] == "MemoryChanged"
        invalid = await socket.subscribe("{ nothing }")
        while (message := await socket.next())["id"] != invalid:
            pass
        assert message["type"] == "error"


async def read_texts(socket: Socket, count: int) -> list[str]:
    """Return the texts of the next changed memories."""
    return [(await socket.data())["memory"]["text"] for _ in range(count)]


async def read_until_closed(socket: Socket) -> AsyncIterator[dict[str, Any]]:
    with suppress(ConnectionClosed):
        while True:
            message = await socket.next()
            if message["type"] == "next":
                yield message["payload"]["data"]["memoryChanged"]


async def test_drained_node_fails_no_request(servers: list[ServerProcess]) -> None:
    """The shards move while clients of both nodes write and are subscribed. None of them gets an error, or loses or
    repeats a message. The same holds when the other node is stopped. Then that is killed, and the subscription by way
    of the first one still goes on."""
    execute(servers[0], "{ position }")
    owner = next(server for server in servers if has_tenant(server))
    other = next(server for server in servers if server is not owner)
    texts = [f"note {number} while shards move" for number in range(60)]

    def write(entry: ServerProcess, own_texts: list[str]) -> None:
        for text in own_texts:
            execute(entry, REMEMBER, text=text, key=text)

    query = """subscription { memoryChanged {
      ... on SubscriptionStarted { cursor } ... on MemoryChanged { memory { text } } ... on ResumeAfter { after }
    } }"""
    async with connect_websocket(owner.url) as first, connect_websocket(other.url) as second:
        for socket in (first, second):
            await socket.subscribe(query)
            assert (await socket.data())["cursor"]
        writing = asyncio.gather(
            asyncio.to_thread(write, owner, texts[:30]), asyncio.to_thread(write, other, texts[30:])
        )
        code, output = await asyncio.to_thread(run_command, owner, "drain", owner.data.name)
        assert (code, output) == (0, f"{owner.data.name} has no shards, and can be stopped\n")
        await writing
        assert has_tenant(other)
        for socket in (first, second):
            assert sorted(await read_texts(socket, len(texts))) == sorted(texts)
        run_command(other, "resume", owner.data.name)
        texts = [f"note {number} while a node stops" for number in range(30)]
        await asyncio.gather(asyncio.to_thread(write, owner, texts), asyncio.to_thread(other.stop))
        assert has_tenant(owner)
        assert await read_texts(first, len(texts)) == texts
        last_messages = [message async for message in read_until_closed(second)]
        assert last_messages[-1]["after"], "its clients resume elsewhere"
        other.start()
        run_command(other, "drain", owner.data.name)
        other.kill()
        await asyncio.to_thread(execute, owner, REMEMBER, text="after the crash")
        assert await read_texts(first, 1) == ["after the crash"]
        run_command(owner, "resume", owner.data.name)
    code, output = run_command(owner, "status")
    assert code == 1
    assert f"{other.data.name} does not respond" in output
    other.start()


def test_rolling_restart_fails_no_write(servers: list[ServerProcess]) -> None:
    """Each node is stopped as soon as the one before is ready again."""
    count_query = "{ memories(first: 1) { totalCount } }"
    count = execute(servers[0], count_query)["memories"]["totalCount"]
    with httpx.Client(timeout=MAX_SECONDS) as http, ThreadPoolExecutor(1) as pool:
        for stopping, entry in (servers, reversed(servers)):
            while (readiness := http.get(entry.url.replace("graphql", "readyz"))).status_code != 200:
                time.sleep(0.01)
            assert entry.data.name in readiness.json()["cluster"]["nodes"]
            stop = pool.submit(stopping.stop)
            while not stop.done():
                execute(entry, REMEMBER, text=f"note {count} of a rolling restart")
                count += 1
            stop.result()
            stopping.start()
    assert execute(servers[0], count_query)["memories"]["totalCount"] == count


def run_command(server: ServerProcess, *arguments: str) -> tuple[int, str]:
    """Run a command of `memql cluster` on a node. Return its exit code and output."""
    url = server.url.removesuffix("/graphql")
    command = [*forked_program(), "cluster", *arguments, "--url", url]
    result = subprocess.run(command, cwd=ROOT, env=os.environ, capture_output=True, text=True, check=False)
    assert not result.stderr
    return result.returncode, result.stdout


def test_key_is_valid_and_revoked_on_all_nodes(servers: list[ServerProcess]) -> None:
    """Also on the node that does not have the tenant. It is revoked everywhere within a second."""
    create = """mutation { createKey(input: {name: "bot", principal: "bot"}) {
      ... on KeyPayload { secret key { id } }
    } }"""
    new_key = execute(servers[0], create)["createKey"]
    headers = {"authorization": f"Bearer {new_key['secret']}"}

    def count_accepting() -> int:
        body = {"query": "{ me { principal } }"}
        responses = [httpx.post(server.url, json=body, headers=headers, timeout=MAX_SECONDS) for server in servers]
        return [response.status_code for response in responses].count(200)

    assert count_accepting() == len(servers)
    revoke = "mutation ($id: ID!) { revokeKey(input: {id: $id}) { __typename } }"
    assert execute(servers[1], revoke, id=new_key["key"]["id"])["revokeKey"]["__typename"] == "RevokeKeyPayload"
    revoked_at = sent_at = time.monotonic()
    while count_accepting():
        assert sent_at < revoked_at + 1
        sent_at = time.monotonic()


async def test_account_signs_in_and_is_disabled_on_all_nodes(servers: list[ServerProcess]) -> None:
    """Each step is on another node than the one before. Subscriptions end at the owner and at the other node."""
    first, second = servers
    person = {"name": "ada", "password": "correct horse battery"}
    invite = 'mutation { inviteAccount(input: {name: "ada"}) { ... on InvitationPayload { invitation } } }'
    disable = 'mutation { updateAccount(input: {name: "ada", disabled: true}) { __typename } }'
    invitation = execute(first, invite)["inviteAccount"] | {"password": person["password"]}
    async with httpx.AsyncClient(timeout=MAX_SECONDS) as http, AsyncExitStack() as stack:

        async def post(server: ServerProcess, path: str, fields: dict[str, str]) -> httpx.Response:
            return await http.post(server.url.replace("/graphql", path), json=fields)

        accepted = [(await post(server, "/auth/invitation", invitation)).status_code for server in (second, first)]
        assert accepted == [200, 401]
        used = {"refreshToken": (await post(first, "/auth/login", person)).json()["refreshToken"]}
        successor = {"refreshToken": (await post(second, "/auth/refresh", used)).json()["refreshToken"]}
        assert (await post(first, "/auth/refresh", used)).status_code == 401
        assert (await post(second, "/auth/refresh", successor)).status_code == 401

        sockets = []
        for server in servers:
            response = await post(server, "/session/password", person)
            header = {"authorization": response.json()["authorization"]}
            cookie = {"cookie": response.headers["set-cookie"].partition(";")[0]}
            sockets.append(await stack.enter_async_context(connect_websocket(server.url, header, cookie)))
            await sockets[-1].subscribe("subscription { memoryChanged { ... on SubscriptionStarted { cursor } } }")
            assert (await sockets[-1].data())["cursor"]
        execute(first, disable)
        for server, socket in zip(servers, sockets, strict=True):
            assert (await post(server, "/auth/login", person)).status_code == 401
            assert (await socket.wait_until_closed())[0] == 4403


async def test_all_nodes_act_for_the_same_user(servers: list[ServerProcess]) -> None:
    """Also if the name is not ASCII, and whether it comes in a header or in the payload of a WebSocket."""
    name, query = "Zoë 李", "{ me { principal } }"
    for server in servers:
        for accept in ("application/json", "text/event-stream"):
            headers = httpx.Headers({"x-memql-principal": name, "accept": accept}, "utf-8")
            response = await asyncio.to_thread(httpx.post, server.url, json={"query": query}, headers=headers)
            assert f'"principal":"{name}"' in response.text
        async with connect_websocket(server.url, {"principal": name}) as socket:
            await socket.subscribe(query)
            assert await socket.data() == {"principal": name}


def test_moved_tenant_returns_to_its_node(servers: list[ServerProcess]) -> None:
    """Another node has it while its own is stopped."""
    execute(servers[0], REMEMBER, text="before the move")
    owner = find_owner(servers)
    target = next(server for server in servers if server is not owner)
    name = target.data.name
    assert run_command(owner, "move", "default", name) == (0, f"default is on {name}\n")
    assert find_owner([target]) is target
    (row,) = orjson.loads(run_command(owner, "tenants", "--format", "json")[1])
    assert (row["tenant"], row["node"], row["pinned to"]) == ("default", name, name)
    target.stop()
    execute(owner, REMEMBER, text="while its node is stopped")
    assert move(owner, "default", name) == ("NODE_NOT_SERVING", "node")
    assert move(owner, "default", "node-9") == ("NOT_FOUND", "node")
    assert move(owner, "nobody", owner.data.name) == ("NOT_FOUND", "name")
    target.start()
    assert find_owner([target]) is target
    texts = [memory["text"] for memory in execute(target, READS[0])["memories"]["nodes"]]
    assert texts[-2:] == ["before the move", "while its node is stopped"]
    assert run_command(owner, "unpin", "default") == (0, "default is not pinned to a node\n")
    assert execute(owner, "{ cluster { tenants { pinnedNode } } }")["cluster"]["tenants"] == [{"pinnedNode": None}]


def move(server: ServerProcess, tenant: str, node: str) -> tuple[str, str]:
    """Return the code and the place of the problem for which a move is refused."""
    mutation = """mutation ($input: MoveTenantInput!) {
      moveTenant(input: $input) { ... on Error { problems { code place } } }
    }"""
    (problem,) = execute(server, mutation, input={"name": tenant, "node": node})["moveTenant"]["problems"]
    return problem["code"], problem["place"]


async def test_administrator_watches_the_owner_fail(servers: list[ServerProcess]) -> None:
    """The node that has the client responds itself, so the subscription does not depend on any other."""
    execute(servers[0], "{ position }")
    owner = find_owner(servers)
    entry = next(server for server in servers if server is not owner)
    async with connect_websocket(entry.url) as socket:
        await socket.subscribe("subscription { clusterChanged { ... on Cluster { node nodes { name state } } } }")
        assert (await socket.data())["node"] == entry.data.name
        for action, state in ((owner.kill, "LOST"), (owner.start, "SERVING")):
            await asyncio.to_thread(action)
            while {"name": owner.data.name, "state": state} not in (await socket.data())["nodes"]:
                pass


def test_eight_clients_merge_without_duplicates(servers: list[ServerProcess]) -> None:
    """Half of them write by way of the node that doesn't own the tenant. No increment is lost either."""
    write = """mutation ($text: String!, $params: JSON) {
      memqlWrite(input: {statement: $text, params: $params}) { __typename } }"""
    merge = (
        "MERGE (b:Boat {id: $id}) MERGE (q:Quay {id: $id % 3}) MERGE (b)-[r:MOORS]->(q) SET r.n = coalesce(r.n, 0) + 1"
    )

    def run_client(number: int) -> None:
        for key in range(15):
            result = execute(servers[number % 2], write, text=merge, params={"id": key})
            assert result["memqlWrite"]["__typename"] == "MemqlResult"

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(run_client, range(8)))
    query = "MATCH (b:Boat)-[r]->(q) RETURN count(DISTINCT b), count(DISTINCT q), count(r), sum(r.n)"
    for server in servers:
        result = execute(server, "query ($q: String!) { memql(query: $q) { ... on MemqlResult { rows } } }", q=query)
        assert result["memql"]["rows"] == [[15, 3, 15, 120]]


def test_next_owner_enforces_a_constraint(servers: list[ServerProcess]) -> None:
    write = "mutation ($text: String!) { memqlWrite(input: {statement: $text}) { ... on Error { problems { code } } } }"
    create = "CREATE (:Ship {name: 'Argo'})"
    for text in ("CREATE CONSTRAINT FOR (s:Ship) REQUIRE s.name IS UNIQUE", create):
        assert execute(servers[0], write, text=text)["memqlWrite"] == {}
    owner = find_owner(servers)
    (other,) = (server for server in servers if server is not owner)
    owner.stop()
    try:
        assert execute(other, write, text=create)["memqlWrite"] == {"problems": [{"code": "NOT_UNIQUE"}]}
    finally:
        owner.start()
