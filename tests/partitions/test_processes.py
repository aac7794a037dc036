"""A partitioned tenant on a server with several processes, any of which may get a request."""

import os
import shutil
import signal
from contextlib import closing

import httpx
import pytest

import memql
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import EraseItem
from engine.model.principal import Principal
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from tests.harness.files import find_in_files
from tests.harness.partitions import CREATE, list_differing_copies, name_users
from tests.harness.servers.server_process import ServerProcess, connect_websocket
from tests.harness.waiting import MAX_SECONDS, wait_until

pytestmark = pytest.mark.slow

USERS = name_users(3)
RESULT = "... on Receipt { ids } ... on Error { problems { code } }"
SHARE = f"mutation ($text: String!) {{ remember(input: {{text: $text, domain: ORGANIZATION}}) {{ {RESULT} }} }}"
TEXTS = "{ memories(first: 50) { nodes { text } } }"
CHANGES = """subscription { memoryChanged {
    __typename ... on SubscriptionStarted { cursor } ... on MemoryChanged { memory { text } }
} }"""
DELETE = "mutation ($name: String!) { deleteTenant(input: {name: $name}) { __typename } }"


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    server = ServerProcess(tmp_path_factory.mktemp("partitions") / "data", processes=3)
    server.start()
    yield server
    server.stop()


@pytest.fixture
def tenant(server, request):
    name = request.node.name[5:45].replace("_", "-")
    server.execute(CREATE, input={"name": name, "partitions": 3})
    return name


def send(server, tenant, user, query, headers=None, /, **variables):
    """Send a request on a new connection. A user named so acts as a member, who may write to the organization."""
    member = {"x-memql-principal": user, "x-memql-end-user": "false"} if user else {}
    headers = {"x-memql-tenant": tenant, **member, **(headers or {})}
    return httpx.post(server.url, json={"query": query, "variables": variables}, headers=headers, timeout=MAX_SECONDS)


def read_texts(server, tenant, user):
    return sorted(node["text"] for node in send(server, tenant, user, TEXTS).json()["data"]["memories"]["nodes"])


def test_one_connection_serves_the_users_of_all_partitions(server, tenant):
    with memql.connect(server.url, tenant=tenant) as db:
        for user in USERS * 2:
            db.user(user).add(f"My locker is that of {user}.")
        for user in USERS:
            assert {each.text for each in db.user(user).search("locker")} == {f"My locker is that of {user}."}


def test_members_write_to_the_organization_by_way_of_any_process(server, tenant):
    for number in range(9):
        assert "ids" in send(server, tenant, USERS[number % 3], SHARE, text=f"n{number}").json()["data"]["remember"]
        assert [len(read_texts(server, tenant, user)) for user in USERS] == [number + 1] * 3


async def test_subscription_has_the_own_changes_and_those_of_the_organization(server, tenant):
    for user in USERS:
        async with connect_websocket(server.url, {"tenant": tenant, "principal": user}) as socket:
            await socket.subscribe(CHANGES)
            assert (await socket.data())["__typename"] == "SubscriptionStarted"
            for owner in USERS:
                send(server, tenant, owner, f'mutation {{ remember(input: {{text: "of {owner}"}}) {{ {RESULT} }} }}')
            async with connect_websocket(server.url, {"tenant": tenant}) as writer:
                await writer.subscribe(SHARE, text=f"for all, by {user}")
                assert "ids" in await writer.data()
            texts = [(await socket.data())["memory"]["text"] for _ in range(2)]
            assert texts == [f"of {user}", f"for all, by {user}"]


def test_write_to_the_organization_waits_for_a_process_that_is_restarted(server, tenant):
    send(server, tenant, None, SHARE, text="before")
    processes = set()
    while len(processes) < 3:
        processes.add(httpx.get(server.url.replace("graphql", "livez"), timeout=MAX_SECONDS).json()["process"])
    for number, process in enumerate(processes):
        os.kill(process, signal.SIGKILL)
        document = SHARE.replace("text: $text", "text: $text, idempotencyKey: $text")

        def is_acknowledged(document=document, text=f"after {number}"):
            try:
                return '"ids"' in send(server, tenant, None, document, text=text).text
            except httpx.TransportError:
                return False

        wait_until(is_acknowledged)
        assert [len(read_texts(server, tenant, user)) for user in USERS] == [number + 2] * 3


def test_deleted_tenant_leaves_nothing_and_can_be_divided_anew(server, tenant):
    send(server, tenant, None, SHARE, text="quillwort")
    assert server.execute(CREATE, input={"name": tenant, "partitions": 3})["createTenant"] == {"created": False}
    refusal = server.execute(CREATE, input={"name": tenant, "partitions": 2})["createTenant"]
    assert refusal == {"problems": [{"code": "TENANT_EXISTS"}]}
    server.execute(DELETE, name=tenant)
    assert list((server.data / "tenants").glob(f"{tenant}*")) == []
    server.execute(CREATE, input={"name": tenant, "partitions": 2})
    send(server, tenant, None, SHARE, text="new")
    assert [read_texts(server, tenant, user) for user in USERS * 3] == [["new"]] * 9


def test_partitions_are_no_tenants_for_clients(server, tenant):
    assert send(server, f"{tenant}.0", None, TEXTS).json()["errors"][0]["extensions"]["code"] == "BAD_TENANT"
    assert "BAD_TENANT" in send(server, "default", None, DELETE, name=f"{tenant}.0").text
    tenants = server.execute("{ tenants { name partitions } }")["tenants"]
    assert [each for each in tenants if each["name"].startswith(tenant)] == [{"name": tenant, "partitions": 3}]
    for value in ("3", "-1", "user:", "Home"):
        response = send(server, tenant, None, TEXTS, {"x-memql-partition": value})
        assert (response.status_code, response.json()["errors"][0]["extensions"]["code"]) == (400, "BAD_PARTITION")


@pytest.mark.parametrize("headers", [{}, {"x-memql-peer": ""}, {"x-memql-peer": "0" * 64}])
def test_only_the_server_itself_copies_records(server, headers):
    response = httpx.post(
        server.url.replace("graphql", "partitions/calls"), json={}, headers=headers, timeout=MAX_SECONDS
    )
    assert response.status_code == 403


@pytest.mark.parametrize(
    "fields",
    [
        {"partitions": 0}, {"partitions": 257}, {"groupSeparator": "/"}, {"partitions": 2, "groupSeparator": "::"},
        {"partitions": 2, "groups": [{"name": "a", "users": ["ann"]}, {"name": "b", "users": ["ann"]}]},
    ],
)  # fmt: skip
def test_bad_division_creates_nothing(server, fields):
    assert "problems" in server.execute(CREATE, input={"name": "bad", **fields})["createTenant"]
    assert list((server.data / "tenants").glob("bad*")) == []


@pytest.fixture
def stopped_server(tmp_path):
    """A server whose tenant `shop` has a memory of the organization, and the ID of that."""
    server = ServerProcess(tmp_path / "data")
    server.start()
    server.execute(CREATE, input={"name": "shop", "partitions": 3})
    (id_,) = server.execute(SHARE, "shop", text="quillwort")["remember"]["ids"]
    server.stop()
    yield server, id_
    server.stop()


def test_erasure_that_only_the_home_has_after_a_crash_reaches_the_copies(stopped_server):
    server, id_ = stopped_server
    registry = TenantRegistry(server.data, Environment(SystemClock(), Limits()))
    with closing(registry), registry.use("shop") as home:
        assert home.write_sync(EraseItem(id=id_), Principal("local", admin=True)).ids == (id_,)
    assert list_differing_copies(server.data, "shop") == [id_] * 3
    server.start()
    wait_until(lambda: read_texts(server, "shop", USERS[0]) == [])
    wait_until(lambda: not list_differing_copies(server.data, "shop"))
    server.stop()
    assert find_in_files(server.data, "quillwort") == []


def test_missing_partition_is_an_error_for_its_users_alone(stopped_server):
    server, _ = stopped_server
    shutil.rmtree(server.data / "tenants" / "shop.1")
    server.start()
    assert read_texts(server, "shop", USERS[2]) == ["quillwort"]
    assert send(server, "shop", USERS[1], TEXTS).json()["errors"]
    assert server.execute(SHARE, "shop", text="more")["remember"] == {"problems": [{"code": "OUTCOME_UNKNOWN"}]}
    assert not (server.data / "tenants" / "shop.1").exists()


def test_limit_of_a_key_holds_for_all_processes_together(tmp_path):
    """Each of two processes admits half of it."""
    limits = {"requests.cost_per_minute": 1_000, "requests.cost": 1_000, "requests.limit_local": True}
    server = ServerProcess(tmp_path / "data", processes=2, **limits)
    server.start()
    try:
        server.execute(CREATE, input={"name": "shop", "partitions": 2})
        body = {"query": TEXTS, "extensions": {"cost": True}}
        spent = 0
        for user in name_users(2) * 30:
            headers = {"x-memql-tenant": "shop", "x-memql-principal": user}
            result = httpx.post(server.url, json=body, headers=headers, timeout=MAX_SECONDS).json()
            spent += 0 if "errors" in result else result["extensions"]["cost"]["requested"]
        assert 600 < spent <= 1_000
    finally:
        server.stop()
