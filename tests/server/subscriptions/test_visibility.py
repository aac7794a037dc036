"""Subscriptions of different principals: which changes each of them gets, and how connections end. The real application
runs in this process, on a socket of its own."""

import asyncio
import json
import socket
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import pytest
import structlog
import uvicorn
from starlette.applications import Starlette
from starlette.middleware import Middleware
from starlette.requests import HTTPConnection
from starlette.routing import Route, WebSocketRoute
from websockets.asyncio.client import connect
from websockets.exceptions import InvalidStatus

from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import (
    Command,
    EraseItem,
    EventInput,
    Link,
    RecordEvents,
    Relate,
    Remember,
    RetireItem,
    ReviseItem,
    SetGoal,
)
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from memql.errors import Problem, Reason, Refusal
from server.auth.identity import Identity, Scope
from server.config.request_limits import RequestLimits
from server.graphql.subscriptions.operation_stream import OperationStreams
from server.graphql.tenant_access import TenantAccess
from server.http.app import RequestMiddleware
from server.http.graphql_http import Endpoint
from server.http.http_protocol import WebSocketProtocol
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.servers.server_process import PROTOCOL, Socket, connect_websocket, wait_until_closed
from tests.harness.waiting import MAX_SECONDS, until

ADA, BO = Principal("usr_ada"), Principal("usr_bo")
ROOT = Principal("root", admin=True)
CHANGES = """subscription ($after: String, $where: ItemFilter) { itemChanged(after: $after, where: $where) { __typename
    ... on Message { cursor } ... on ItemChanged { id action matches item { kind owner properties } before { id } }
    ... on ResumeAfter { after endReason } ... on Error { problems { code } } } }"""


LIVE_GOALS = """subscription { memqlLive(query: "LIVE MATCH (g:Goal) RETURN g.id") {
    ... on LiveSnapshot { rows { row } } ... on LiveDelta { added { row } } } }"""


class LocalServer:
    """A server whose callers authenticate with a name only, and whose tenant `default` the tests write to."""

    def __init__(self, url: str, tenants: TenantRegistry, streams: OperationStreams) -> None:
        self.url, self.tenants, self.streams = url, tenants, streams

    def write(self, command: Command, principal: Principal = ADA) -> Receipt:
        with self.tenants.use("default") as tenant:
            assert isinstance(tenant, Tenant)
            receipt = tenant.write_sync(command, principal)
        assert isinstance(receipt, Receipt), receipt
        return receipt

    async def submit(self, command: Command, principal: Principal = ADA) -> str:
        """Write a command on a thread, and return the ID of the first item or relation that it created or changed."""
        return (await asyncio.to_thread(self.write, command, principal)).ids[0]

    @asynccontextmanager
    async def login(self, name: str) -> AsyncIterator[Socket]:
        """Open a WebSocket connection of the principal with this name."""
        async with connect_websocket(self.url, {"authorization": f"Bearer {name}"}) as socket:
            yield socket


ServerFactory = Callable[..., AbstractAsyncContextManager[LocalServer]]


BRIEF_LIFETIME = 1_500_000
"""Microseconds until the credentials `brief` expire."""


async def authenticate(connection: HTTPConnection, credentials: str | None) -> Identity | Refusal:
    """Authenticate a caller by name, without a secret."""
    name = (credentials or connection.headers.get("authorization", "")).removeprefix("Bearer ")
    scopes = frozenset({Scope.READ, Scope.WRITE})
    match name:
        case "ada" | "bo":
            return Identity(ADA if name == "ada" else BO, scopes, key=name)
        case "agent":
            return Identity(Principal("agt_1", owners=frozenset({"usr_ada"})), scopes, key=name)
        case "brief":
            return Identity(ADA, scopes, expires_at=SystemClock().now() + BRIEF_LIFETIME, key=name)
        case "elsewhere":
            return Identity(ADA, scopes, tenant="other", key=name)
        case "curator":
            return Identity(BO, scopes | {Scope.AUDIT}, key=name)
        case "root":
            return Identity(ROOT, frozenset(Scope), key=name)
    problem = Problem("UNAUTHENTICATED", "unknown name", "authorization")
    return Refusal(Reason.FORBIDDEN, (problem,))


@pytest.fixture
def start_server(tmp_path: Path) -> ServerFactory:
    """Return a function that runs a server in the test's folder, with these limits on requests."""

    @asynccontextmanager
    async def run_server(embedder: Any = None, **limits: Any) -> AsyncIterator[LocalServer]:
        engine_limits = Limits(live_gather_ms=0, text_commit_ms=0, graph_gather_ms=0)
        tenants = TenantRegistry(tmp_path, Environment(SystemClock(), engine_limits, embedder=embedder))
        endpoint = Endpoint(TenantAccess(tenants), authenticate, "default", RequestLimits(**limits))
        app = Starlette(
            routes=[Route("/graphql", endpoint), WebSocketRoute("/graphql", endpoint)],
            middleware=[Middleware(RequestMiddleware, clock=SystemClock())],
        )
        listener = socket.create_server(("127.0.0.1", 0))
        uvicorn_server = uvicorn.Server(uvicorn.Config(app, log_config=None, ws=WebSocketProtocol, lifespan="off"))
        serve_task = asyncio.create_task(uvicorn_server.serve([listener]))
        server = LocalServer(f"http://127.0.0.1:{listener.getsockname()[1]}/graphql", tenants, endpoint.streams)
        await server.submit(SetGoal(title="begin", domain="organization"))
        try:
            yield server
        finally:
            await endpoint.streams.close(1)
            uvicorn_server.should_exit = True
            await serve_task
            listener.close()
            await asyncio.to_thread(tenants.close)

    return run_server


@pytest.fixture
async def server(start_server: ServerFactory) -> AsyncIterator[LocalServer]:
    async with start_server() as running_server:
        yield running_server


async def test_changes_of_hidden_items_are_not_sent(server: LocalServer) -> None:
    """This holds for their creation, correction, relations, retirement and erasure. Changes of shared items are sent to
    everyone."""
    async with (
        server.login("ada") as ada,
        server.login("bo") as bo,
        server.login("agent") as agent,
        server.login("root") as root,
    ):
        for subscriber in (ada, bo, agent, root):
            await subscriber.subscribe(CHANGES)
            await subscriber.data()
        await bo.subscribe(
            "subscription { relationChanged { ... on RelationChanged { id } ... on Message { cursor } } }"
        )
        await bo.data()
        secret = await server.submit(Remember(text="a secret", domain="user"))
        goal = await server.submit(SetGoal(title="for all", domain="organization"))
        await server.submit(Relate(source=secret, kind="SUPPORTS", target=goal))
        await server.submit(ReviseItem(id=secret, set={"text": "another"}))
        await server.submit(RetireItem(id=secret))
        await server.submit(EraseItem(id=secret))
        last = await server.submit(SetGoal(title="the last", domain="organization"))
        for subscriber, expected_ids in (
            (ada, [secret, goal, secret, secret, secret, last]),
            (agent, [secret, goal, secret, secret, secret, last]),
            (root, [secret, goal, secret, secret, secret, last]),
            (bo, [goal, last]),
        ):
            assert [(await subscriber.data())["id"] for _ in expected_ids] == expected_ids
        # The same changes are hidden when a client resumes and they are read from the journal.
        await bo.subscribe(CHANGES, after="1")
        assert [(await bo.data())["id"] for _ in range(2)] == [goal, last]
        # A client that resumes later gets the same changes as one that was connected, even of erased items.
        await ada.subscribe(CHANGES, after="1")
        history = [await ada.data() for _ in range(6)]
        assert [each["id"] for each in history] == [secret, goal, secret, secret, secret, last]
        assert [each["action"] for each in history] == [
            "REMEMBERED", "REMEMBERED", "CORRECTED", "FORGOTTEN", "ERASED", "REMEMBERED",
        ]  # fmt: skip
        assert history[0]["item"]["properties"] == {}


async def test_filter_follows_the_metadata_that_a_memory_inherits(server: LocalServer) -> None:
    async with server.login("ada") as ada:
        where = {"kind": {"eq": "Memory"}, "metadata": [{"path": ["project"], "eq": "kiln"}]}
        await ada.subscribe(CHANGES, where=where)
        await ada.data()
        for project in ("loom", "kiln"):
            events = (EventInput(content="tea", metadata={"project": project}),)
            source = Link(kind="DERIVED_FROM", target=await server.submit(RecordEvents(stream="chat", events=events)))
            memory = await server.submit(Remember(text="tea", links=(source,)))
        assert (await ada.data())["id"] == memory


async def test_audit_records_require_the_audit_scope(server: LocalServer) -> None:
    """With this scope, a caller gets the records of items that it may see, and only the IDs of those."""
    query = """subscription { auditRecorded {
        ... on SubscriptionStarted { __typename cursor } ... on RecordAudited { command ids reason }
        ... on Error { problems { code } } } }"""
    async with server.login("ada") as ada, server.login("root") as root, server.login("curator") as curator:
        await ada.subscribe(query)
        assert (await ada.next())["payload"][0]["extensions"]["code"] == "FORBIDDEN"
        for subscriber in (root, curator):
            await subscriber.subscribe(query)
            assert (await subscriber.data())["__typename"] == "SubscriptionStarted"
        secret = await server.submit(Remember(text="a secret", domain="user"))
        await server.submit(RetireItem(id=secret, reason="hers"))
        goal = await server.submit(SetGoal(title="for all", domain="organization"))
        assert [(await root.data())["ids"] for _ in range(3)] == [[secret], [secret], [goal]]
        assert (await curator.data())["ids"] == [goal]


async def test_equal_subscriptions_share_one_evaluation(server: LocalServer, monkeypatch: pytest.MonkeyPatch) -> None:
    """Callers who may see other items have their own. It makes no difference after which cursor a subscription
    starts."""
    async with server.login("ada") as one, server.login("ada") as two, server.login("bo") as other:
        for subscriber, after in ((one, None), (two, None), (one, "1"), (other, None)):
            await subscriber.subscribe(CHANGES, after=after)
        format_message = server.streams._format_message
        calls: list[Any] = []

        def count_call(*arguments: Any) -> Any:
            calls.append(arguments)
            return format_message(*arguments)

        monkeypatch.setattr(server.streams, "_format_message", count_call)
        for subscriber in (one, two, other):
            await subscriber.data()
        await until(lambda: server.streams.count == 4)
        assert server.streams.channel_count == 2
        calls.clear()
        await server.submit(SetGoal(title="once", domain="organization"))
        for subscriber in (one, two, one, other):
            assert (await subscriber.data())["item"]["properties"]["title"] == "once"
        assert len(calls) == 2
    await until(lambda: not server.streams.count and not server.streams.channel_count)


async def test_shared_evaluation_continues_without_its_first_subscriber(server: LocalServer) -> None:
    async with server.login("ada") as second:
        async with server.login("ada") as first:
            for query in (CHANGES, LIVE_GOALS):
                for subscriber in (first, second):
                    await subscriber.subscribe(query, where={"text": {"contains": "on"}})
                    await subscriber.data()
        await until(lambda: server.streams.count == 2)
        for _ in range(3):
            id_ = await server.submit(SetGoal(title="on", domain="organization"))
            messages = [await second.data(), await second.data()]
            assert id_ in str(messages[0])
            assert id_ in str(messages[1])


async def test_row_limit_applies_to_each_message(start_server: ServerFactory) -> None:
    """One record can change more items than the limit, since each change is a message of its own."""
    query = """subscription ($n: Int) { itemChanged(kinds: ["Event"]) { ... on Message { cursor }
        ... on ItemChanged { item { history { relations(first: $n) { nodes { source { id } } } } } }
        ... on Error { message } } }"""
    async with start_server(rows=5) as server, server.login("ada") as ada:
        await ada.subscribe(query)
        await ada.data()
        events = tuple(EventInput(content=f"{n}") for n in range(20))
        await server.submit(RecordEvents(stream="long", events=events))
        assert len({(await ada.data())["cursor"] for _ in events}) == 20


async def test_connections_are_limited(start_server: ServerFactory) -> None:
    """A connection beyond the limit is refused during the handshake, before it takes any resources."""
    async with start_server(connections=1) as server, server.login("ada"):
        with pytest.raises(InvalidStatus) as error:
            await connect(server.url.replace("http", "ws", 1), subprotocols=[PROTOCOL])
        assert error.value.response.status_code == 503
        assert b"requests.connections" in (error.value.response.body or b"")


@pytest.mark.slow
async def test_slow_client_gets_all_changes_or_a_cursor_to_resume_after(start_server: ServerFactory) -> None:
    """It doesn't delay other clients. Changes are read again from the journal, but a live query's deltas aren't."""
    live_query = """subscription {
        memqlLive(query: "LIVE MATCH (m:Memory) RETURN m.id, m.text") {
            ... on Message { cursor } ... on LiveDelta { added { row } } ... on ResumeAfter { after endReason }
        }
    }"""
    async with (
        start_server(waiting_messages=4) as server, server.login("ada") as slow, server.login("ada") as slow_live,
        server.login("ada") as quick, server.login("ada") as quick_live,
    ):  # fmt: skip
        for subscriber, query in ((slow, CHANGES), (quick, CHANGES), (slow_live, live_query), (quick_live, live_query)):
            await subscriber.subscribe(query)
            await subscriber.data()
        transports = [subscriber.connection.transport for subscriber in (slow, slow_live)]
        for transport in transports:
            transport.pause_reading()
        ids = []
        for _ in range(80):
            ids.append(await server.submit(Remember(text="long " * 15_000, domain="organization")))
            assert (await quick.data())["id"] == (await quick_live.data())["added"][0]["row"][0] == ids[-1]
        for transport in transports:
            transport.resume_reading()

        ids.append(await server.submit(Remember(text="short")))
        assert [(await slow.data())["id"] for _ in ids] == ids

        deltas: list[Any] = []
        while (message := await slow_live.next())["type"] == "next":
            deltas.append(message["payload"]["data"]["memqlLive"])
        *before, last = deltas
        assert 0 < len(before) < len(ids)
        assert last == {"after": before[-1]["cursor"], "endReason": "SLOW"}
        assert [delta["added"][0]["row"][0] for delta in before] == ids[: len(before)]


async def test_expired_credentials_end_subscriptions(server: LocalServer) -> None:
    """A WebSocket is closed with the code 4403. An event stream gets an error and completes."""
    async with server.login("brief") as brief:
        await brief.subscribe(CHANGES)
        assert (await wait_until_closed(brief.connection))[0] == 4403
    headers = {"accept": "text/event-stream", "authorization": "Bearer brief"}
    async with httpx.AsyncClient(timeout=MAX_SECONDS) as http:
        response = await http.post(server.url, json={"query": CHANGES}, headers=headers)
    *_, last, complete, _ = response.text.split("\n\n")
    assert json.loads(last.partition("data: ")[2])["errors"][0]["extensions"]["code"] == "EXPIRED"
    assert complete.startswith("event: complete")


@pytest.mark.parametrize(
    ("payload", "code", "error_code"),
    [
        (None, 4403, "UNAUTHENTICATED"),
        ({"authorization": "Bearer nobody"}, 4403, "UNAUTHENTICATED"),
        ({"authorization": "Bearer elsewhere", "tenant": "default"}, 4403, "WRONG_TENANT"),
    ],
)
async def test_unauthenticated_connection_is_closed(
    server: LocalServer, payload: dict[str, str] | None, code: int, error_code: str
) -> None:
    """Credentials of another tenant are refused too. The log has no error, since nothing is wrong with the server."""
    with structlog.testing.capture_logs() as lines:
        async with connect(server.url.replace("http", "ws", 1), subprotocols=[PROTOCOL]) as connection:
            await connection.send(json.dumps({"type": "connection_init", **({"payload": payload} if payload else {})}))
            close_code, reason = await wait_until_closed(connection)
        await asyncio.sleep(0.1)  # An error would be logged just after the connection was closed.
    assert (close_code, reason.partition(":")[0]) == (code, error_code)
    assert [line for line in lines if line["log_level"] == "error"] == []


async def test_subscriptions_are_limited_per_principal_and_in_total(start_server: ServerFactory) -> None:
    """The error names the limit. A principal that reaches its own limit doesn't affect the others."""
    limits = {"subscriptions_per_principal": 2, "subscriptions": 3}
    async with start_server(**limits) as server, server.login("ada") as ada, server.login("bo") as bo:
        for _ in range(2):
            await ada.subscribe(CHANGES)
            await ada.data()
        await ada.subscribe(CHANGES)
        assert "requests.subscriptions_per_principal" in (await ada.next())["payload"][0]["message"]
        await bo.subscribe(CHANGES)
        await bo.data()
        await bo.subscribe(CHANGES)
        assert "requests.subscriptions`" in (await bo.next())["payload"][0]["message"]


async def test_shutdown_sends_a_cursor_to_resume_after(server: LocalServer) -> None:
    """WebSockets are closed with the code for going away (1001), and event streams complete."""
    async with server.login("ada") as ada, httpx.AsyncClient(timeout=MAX_SECONDS) as http:
        await ada.subscribe(CHANGES)
        cursor = (await ada.data())["cursor"]
        headers = {"accept": "text/event-stream", "authorization": "Bearer bo"}
        events = asyncio.create_task(http.post(server.url, json={"query": CHANGES}, headers=headers))
        await until(lambda: server.streams.count == 2)
        await server.streams.close(2)
        assert await ada.data() == {"__typename": "ResumeAfter", "after": cursor, "endReason": "CLOSING"}
        assert (await ada.next())["type"] == "complete"
        assert (await wait_until_closed(ada.connection))[0] == 1001
        text = (await events).text
        assert '"endReason":"CLOSING"' in text
        assert text.endswith("event: complete\ndata: \n\n")


async def test_deleting_a_tenant_ends_its_subscriptions(server: LocalServer) -> None:
    """Each subscription gets a last message."""
    async with server.login("ada") as ada:
        await ada.subscribe(CHANGES)
        await ada.data()
        query = """subscription { memqlLive(query: "LIVE MATCH (g:Goal) RETURN g.id") {
            ... on ResumeAfter { endReason } } }"""
        await ada.subscribe(query)
        await ada.data()
        assert await asyncio.to_thread(server.tenants.delete, "default") is None
        payloads = [each["payload"]["data"] for each in [await ada.next() for _ in range(4)] if each["type"] == "next"]
        assert [next(iter(each.values()))["endReason"] for each in payloads] == ["CLOSING", "CLOSING"]


async def test_search_with_a_model_sends_two_results(start_server: ServerFactory) -> None:
    """The first has the hits of the text search, which are available at once. The second equals the result of the field
    `search`."""
    async with start_server(embedder=HashEmbedder()) as server, server.login("ada") as ada:
        await server.submit(Remember(text="green tea from Uji"))
        await server.submit(Remember(text="black coffee"))
        position = (await asyncio.to_thread(server.write, Remember(text="tea and cake"))).position
        query = """subscription ($p: Position) { searchStream(input: {text: "tea", atLeast: $p}) {
            ... on SearchResults { complete results { embedder position edges { score node { id } } } } } }"""
        await ada.subscribe(query, p=position)
        text_message, final_message = await ada.data(), await ada.data()
        assert (text_message["complete"], text_message["results"]["embedder"]) == (False, "none")
        assert final_message["complete"] is True
        assert final_message["results"]["embedder"] != "none"
        assert (await ada.next())["type"] == "complete"
        search = query.replace("subscription", "query").replace("searchStream", "search")
        search = search.replace("... on SearchResults { complete results {", "").replace("} } } } }", "} } }")
        await ada.subscribe(search, p=position)
        assert (await ada.data())["edges"] == final_message["results"]["edges"]


async def test_changes_of_one_record_have_their_own_cursors(server: LocalServer) -> None:
    """They arrive in their order, the stream before its events."""
    async with server.login("ada") as ada:
        await ada.subscribe(CHANGES)
        await ada.data()
        await server.submit(RecordEvents(stream="talk", events=(EventInput(content="one"), EventInput(content="two"))))
        changes = [await ada.data() for _ in range(3)]
        assert [change["item"]["kind"] for change in changes] == ["Stream", "Event", "Event"]
        assert len({change["cursor"] for change in changes}) == 3
