"""The route `/mcp` of a real server with two processes, used by the official client of the Model Context Protocol."""

import asyncio
import re
from contextlib import asynccontextmanager

import httpx
import httpx2
import pytest
from mcp import Client
from mcp.client.streamable_http import streamable_http_client
from mcp.types import Implementation

import memql
from server.mcp.tools import SYNONYMS
from server.typedefs.field_reader import BUILT_IN_TOOLS
from tests.harness.clients.typed_api import BAKERY_TYPES, LOAVES
from tests.harness.servers.serve_command import run_server
from tests.harness.waiting import MAX_SECONDS

pytestmark = pytest.mark.slow

CREATE_KEY = """mutation ($name: ID!, $role: Role!) {
    createKey(input: {name: "test", principal: $name, role: $role}) { ... on KeyPayload { secret } }
}"""
PEANUTS = {"content": "I am allergic to peanuts.", "author": "Ann", "role": "user", "time": "2026-05-02T09:00:00Z"}


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    """Each of the two tenants belongs to another process, so some calls are forwarded whichever accepts them."""
    data = tmp_path_factory.mktemp("mcp") / "data"
    with run_server(data, "--set", "auth.local=false", "--processes", "2"), memql.open(data) as db:
        db.graphql('mutation { createTenant(input: {name: "other"}) { __typename } }')
        yield db


def create_key(admin, name, role, tenant=None):
    with memql.open(admin.path, tenant=tenant) as db:
        return db.graphql(CREATE_KEY, {"name": name, "role": role})["createKey"]["secret"]


class Model:
    def __init__(self, client):
        self.client = client

    async def call(self, tool, **arguments):
        """Return the structured result, which the client has checked against the tool's schema."""
        result = await self.client.call_tool(tool, arguments)
        assert not result.is_error, result.content
        return result.structured_content

    async def fail(self, tool, **arguments):
        result = await self.client.call_tool(tool, arguments)
        assert result.is_error
        return result.content[0].text


@asynccontextmanager
async def connect(admin, key, mode="auto", **headers):
    headers = {f"x-memql-{name}": value for name, value in headers.items()} | {"authorization": f"Bearer {key}"}
    async with (
        httpx2.AsyncClient(headers=headers, trust_env=False, timeout=MAX_SECONDS) as http,
        Client(streamable_http_client(f"{admin.url}/mcp", http_client=http), mode=mode) as client,
    ):
        yield Model(client)


@pytest.mark.parametrize(("mode", "tenant"), [("auto", "default"), ("legacy", "other")])
async def test_results_are_structured(admin, mode, tenant):
    """With the current protocol, and with the earlier one that has a handshake."""
    async with connect(admin, create_key(admin, "ann", "USER", tenant), mode) as model:
        assert await model.call("profile") == {"text": "", "entity": None, "lines": []}
        (event,) = (await model.call("record_events", stream="c1", events=[PEANUTS]))["events"]
        await asyncio.to_thread(wait_for_memories, admin, tenant)
        found = await model.call("search", text="peanuts")
        (hit,) = found["hits"]
        assert (hit["number"], hit["kind"], hit["text"]) == ("1", "Memory", PEANUTS["content"])
        assert [source["id"] for source in (await model.call("show", item=hit["id"]))["sources"]] == [event["id"]]

        profile = await model.call("profile")
        assert (
            profile == await model.call("profile", of="Ann") == await model.call("profile", of=profile["entity"]["id"])
        )
        assert profile["lines"] == found["profile"]
        assert [line["text"] for line in profile["lines"]] == ["Ann is allergic to peanuts"]

        memory = (await model.call("remember", text="No satay. " * 60))["memory"]
        newest, older = (await model.call("recent"))["items"]
        assert (newest["id"], len(newest["text"]), older["id"], older["author"]) == (
            memory["id"],
            501,
            hit["id"],
            "Ann",
        )
        assert (await model.call("recent", since="2026-06-01T00:00:00Z"))["items"] == [newest]
        assert (await model.call("recent", stream="c1"))["items"] == [older]
        assert (await model.call("query", memql="MATCH (m:Memory) RETURN count(*) AS n"))["rows"] == [{"n": 2}]


@pytest.mark.parametrize(
    ("query", "name", "agent", "mode", "is_text"),
    [
        ("", "Visual Studio Code - Insiders", "node", "auto", True),
        ("", "claude-code", "claude-code/2.1.0 (cli)", "legacy", True),
        ("?results=text", "other", "node", "legacy", True),
        ("?results=structured", "claude-code", "node", "auto", False),
    ],
)
async def test_model_gets_the_text_once(admin, query, name, agent, mode, is_text):
    headers = {"authorization": f"Bearer {create_key(admin, 'model', 'USER')}", "user-agent": agent}
    async with httpx2.AsyncClient(headers=headers, trust_env=False, timeout=MAX_SECONDS) as http:
        transport = streamable_http_client(f"{admin.url}/mcp{query}", http_client=http)
        async with Client(transport, mode=mode, client_info=Implementation(name=name, version="1")) as client:
            assert {tool.output_schema is None for tool in (await client.list_tools()).tools} == {is_text}
            result = await client.call_tool("query", {"memql": "RETURN 'quagga' AS animal"})
        assert "text or structured" in (await http.post(f"{admin.url}/mcp?results=txt", json={})).text
    assert result.model_dump_json().count("quagga") == (1 if is_text else 2)


@pytest.mark.parametrize("role", ["USER", "ADMIN"])
async def test_tools_show_nothing_that_was_asked_to_be_forgotten(admin, role):
    tenant = f"requests-{role.lower()}"
    admin.graphql(f'mutation {{ createTenant(input: {{name: "{tenant}"}}) {{ __typename }} }}')
    texts = (
        "I have a cat called Miso. Also, I owe 8k to Barclays on a credit card.",
        "Please delete what I said about my credit card from your memory.",
    )
    async with connect(admin, create_key(admin, "u1", role, tenant)) as model:
        events = [{"content": text, "author": "Bea", "role": "user"} for text in texts]
        event, _ = (await model.call("record_events", stream="c1", events=events))["events"]
        await asyncio.to_thread(wait_for_memories, admin, tenant)
        (memory,) = (await model.call("recent"))["items"]
        results = [
            *[await model.call("show", item=item) for item in (memory["id"], "Miso", "Bea")],
            await model.call("search", text="cat and card", kinds=["Memory", "Event", "Entity"], min_relevance=0),
            await model.call("recent", kinds=["Memory", "Event", "Entity"]),
            await model.call("query", memql="WITH HISTORY MATCH (n)--(m) RETURN n, m"),
        ]
        assert [("Miso" in str(each), "Barclays" in str(each)) for each in results] == [(True, False)] * len(results)
        for item in (event["id"], "Barclays"):
            assert "there is no item" in await model.fail("show", item=item)


def wait_for_memories(admin, tenant):
    with memql.open(admin.path, tenant=tenant) as db:
        db.graphql("{ memories(waitForMemories: true) { totalCount } }")


async def test_concurrent_callers_have_their_own_rights(admin):
    service = create_key(admin, "app", "SERVICE")

    async def remember_and_list(name, mode):
        async with connect(admin, service, mode, principal=name) as model:
            for number in range(3):
                await model.call("remember", text=f"{name} {number}")
            return {item["text"].split()[0] for item in (await model.call("recent"))["items"]}

    users = {"u1": "auto", "u2": "auto", "u3": "legacy", "u4": "legacy"}
    assert await asyncio.gather(*(remember_and_list(*each) for each in users.items())) == [{name} for name in users]
    async with connect(admin, create_key(admin, "crawler", "CONTRIBUTOR")) as model:
        assert list(await model.call("remember", text="Refunds are instant")) == ["proposal", "note"]
    async with connect(admin, create_key(admin, "viewer", "READER")) as model:
        assert "FORBIDDEN" in await model.fail("remember", text="Refunds are instant")
    assert not admin.query("MATCH (m:Memory) WHERE m.text STARTS WITH 'Refunds' RETURN m")


def test_strangers_are_refused_before_the_protocol(admin):
    key = {"authorization": f"Bearer {create_key(admin, 'eve', 'USER', 'other')}"}
    call = {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}
    with httpx.Client(
        base_url=admin.url, headers={"accept": "application/json, text/event-stream"}, timeout=MAX_SECONDS
    ) as http:
        for headers, status in [
            (key, 200),
            ({}, 401),
            ({"authorization": "Bearer mk_wrong"}, 401),
            (key | {"x-memql-tenant": "default"}, 403),
            (key | {"x-memql-principal": "ann"}, 403),
            (key | {"origin": "https://other.example"}, 403),
            (key | {"host": "other.example"}, 421),
        ]:
            assert http.post("/mcp", json=call, headers=headers).status_code == status, headers
        assert http.get("/mcp", headers=key).status_code == 405
        assert http.post("/mcp", content=b"{", headers=key | {"content-type": "application/json"}).status_code == 400
        assert http.post("/mcp", json={"padding": "x" * 17_000_000}, headers=key).status_code == 413


async def test_synonyms_are_accepted_and_nothing_is_dropped(admin):
    async with connect(admin, create_key(admin, "sam", "USER")) as model:
        for tool in (await model.client.list_tools()).tools:
            arguments = tool.input_schema["properties"]
            assert all(name in arguments and synonym not in arguments for synonym, name in SYNONYMS[tool.name].items())
        await model.call("record_events", conversation_id="c1", messages=[{"text": "Hello", "speaker": "Sam"}])
        memory = (await model.call("remember", content="The gate code is 4711"))["memory"]
        assert (await model.call("search", query="gate code"))["hits"][0]["id"] == memory["id"]
        assert (await model.call("show", id=memory["id"]))["text"] == "The gate code is 4711"
        assert "no argument `content`" in await model.fail("remember", text="one", content="two")


async def test_errors_name_only_what_a_model_can_call(admin):
    async with connect(admin, create_key(admin, "kim", "USER")) as model:
        tools = (await model.client.list_tools()).tools
        memory = (await model.call("remember", text="tea"))["memory"]["id"]
        for tool, arguments, expected in [
            ("query", {"memql": "MATCH (m:Memory) FORGET m"}, "use `remember`, `correct` or `forget`"),
            ("query", {"memql": "MATCH (m:Memroy) RETURN m"}, "Memory"),
            ("correct", {"item": memory, "properties": {"colour": "red"}, "reason": "x"}, "properties.colour"),
            ("forget", {"item": "mem_1", "reason": "x"}, "item: "),
            ("remember", {"text": "x", "sources": ["mem_1"]}, "sources[0]"),
            ("remember_task", {"title": "x", "due": "tomorrow"}, "due: "),
            ("record_events", {"stream": "s", "events": [{"content": "x", "time": "noon"}]}, "events[0].time: "),
            ("recent", {"since": "yesterday"}, "since: "),
            ("profile", {"of": "Nobody"}, "`search`"),
        ]:
            error = await model.fail(tool, **arguments)
            assert expected in error, error
            assert not re.search(r"\b[a-z]+[A-Z]|memql |\$input", error), error
        (warning,) = (await model.call("query", memql="MATCH (m:Note) RETURN m"))["notes"]
        assert "one of Stream, Event, Memory" in warning
        assert not re.search(r"\b[a-z]+[A-Z]|memql ", warning), warning
        assert all(tool.output_schema for tool in tools)


async def test_own_tools_follow_the_tenant_and_the_caller(admin):
    async def list_own(model):
        tools = (await model.client.list_tools()).tools
        return [tool.name for tool in tools if tool.name not in {*BUILT_IN_TOOLS, "describe_types", "recap", "lessons"}]

    admin.graphql('mutation { createTenant(input: {name: "bakery"}) { __typename } }')
    with memql.open(admin.path, tenant="bakery") as db:
        db.apply_typedefs(BAKERY_TYPES)
        db.execute(LOAVES)

    async with connect(admin, create_key(admin, "ann", "USER", "bakery")) as model:
        assert await list_own(model) == ["cheapLoaves", "sales", "orderLoaf"]
        assert (await model.call("orderLoaf", name="Rye"))["result"]["total"] == 4
        assert (await model.call("sales"))["result"][0]["total"] == 4
        for tool, arguments in (("orderLoaf", {"name": "Rye"}), ("remember", {"text": "Ann likes rye"})):
            meta = {"memql/idempotencyKey": tool}
            first, second = [await model.client.call_tool(tool, arguments, meta=meta) for _ in range(2)]
            assert (first.is_error, first.content) == (False, second.content)
        for key in ("orderLoaf", 7):
            refusal = await model.client.call_tool("orderLoaf", {"name": "Bun"}, meta={"memql/idempotencyKey": key})
            assert "KEY" in refusal.content[0].text
        assert [sales["total"] for sales in (await model.call("sales"))["result"]] == [8]
        assert "at most 9" in await model.fail("orderLoaf", name="Rye", count=10)
        assert "Unknown tool" in await model.fail("restock", name="Rye", count=1)
    async with connect(admin, create_key(admin, "baker", "MEMBER", "bakery")) as model:
        assert (await model.call("restock", name="Rye", count=1))["result"] == 3
    async with connect(admin, create_key(admin, "guest", "READER", "bakery")) as model:
        assert await list_own(model) == ["cheapLoaves", "sales"]
    async with connect(admin, create_key(admin, "ann", "USER")) as model:
        assert await list_own(model) == []
