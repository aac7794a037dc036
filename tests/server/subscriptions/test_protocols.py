"""Subscriptions from a client's perspective: a real server, called over WebSocket and server-sent events."""

import json
from collections.abc import AsyncIterator, Iterator
from typing import Any

import httpx
import pytest
from websockets.asyncio.client import connect
from websockets.exceptions import ConnectionClosed, InvalidStatus

from tests.harness.servers.server_process import PROTOCOL, ServerProcess, connect_websocket, execute, wait_until_closed
from tests.harness.waiting import MAX_SECONDS

CHANGES = """subscription ($where: ItemFilter, $after: String) { memoryChanged(where: $where, after: $after) {
    __typename
    ... on SubscriptionStarted { cursor }
    ... on MemoryChanged {
        cursor action matches actor command reason position
        memory { id text version retiredAt sources { content } relations { totalCount } }
        before { text version }
    }
    ... on ResumeAfter { after endReason }
    ... on Error { message problems { code place } }
} }"""
LIVE = """subscription ($query: String!, $params: JSON, $after: String) {
    memqlLive(query: $query, params: $params, after: $after) {
        __typename
        ... on LiveSnapshot { cursor rows { key row place } columns { name } resetReason }
        ... on LiveDelta { cursor added { key row } changed { key row } removed }
        ... on ResumeAfter { after endReason }
        ... on MemqlError { problems { code } }
        ... on Error { problems { code } }
    }
}"""
LIVE_MEMORIES = "LIVE MATCH (m:Memory) RETURN m.id, m.text"


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ServerProcess]:
    limits = {"requests.subscriptions_per_connection": 5, "requests.frame_bytes": 100_000}
    process = ServerProcess(
        tmp_path_factory.mktemp("served"), **limits,
        **{"requests.connection_init_seconds": 3, "requests.keepalive_seconds": 1, "limits.live_gather_ms": 0},
    )  # fmt: skip
    process.start()
    # The first write creates the tenant.
    body = {"query": 'mutation { rememberTask(input: {title: "begin"}) { __typename } }'}
    httpx.post(process.url, json=body, timeout=MAX_SECONDS)
    yield process
    process.stop()


@pytest.fixture
async def http() -> AsyncIterator[httpx.AsyncClient]:
    async with httpx.AsyncClient(timeout=MAX_SECONDS) as client:
        yield client


@pytest.fixture
def url(server: ServerProcess) -> str:
    return server.url


async def run_mutation(http: httpx.AsyncClient, url: str, mutation: str, **input_: Any) -> dict[str, Any]:
    """Run a mutation that must succeed, and return its receipt."""
    type_ = f"{mutation[0].upper()}{mutation[1:]}Input"
    document = f"mutation ($input: {type_}!) {{ {mutation}(input: $input) {{ ... on Receipt {{ ids position }} }} }}"
    receipt: dict[str, Any] = (await execute(http, url, document, input=input_))[mutation]
    return receipt


async def remember(http: httpx.AsyncClient, url: str, text: str, **fields: Any) -> str:
    receipt = await run_mutation(http, url, "remember", text=text, **fields)
    return str(receipt["ids"][0])


# Messages


@pytest.mark.slow
async def test_each_change_of_a_memory_is_sent(http: httpx.AsyncClient, url: str) -> None:
    """Its creation, correction, retirement and erasure come with the new version, the previous one, and the command."""
    async with connect_websocket(url) as socket:
        await socket.subscribe(CHANGES)
        assert (await socket.data())["__typename"] == "SubscriptionStarted"
        id_ = await remember(http, url, "Ada drinks tea")
        await run_mutation(http, url, "correctItem", id=id_, set={"text": "Ada drinks mate"}, reason="she said so")
        await run_mutation(http, url, "forgetItem", id=id_)
        await run_mutation(http, url, "erase", selection={"ids": [id_]})
        changes = [await socket.data() for _ in range(4)]
    assert [change["action"] for change in changes] == ["REMEMBERED", "CORRECTED", "FORGOTTEN", "ERASED"]
    assert [change["matches"] for change in changes] == [True, True, False, False]
    assert [change["command"] for change in changes] == ["remember", "correctItem", "forgetItem", "erase"]
    assert changes[1]["reason"] == "she said so"
    assert changes[1]["memory"]["text"] == "Ada drinks mate"
    assert changes[1]["before"] == {"text": "Ada drinks tea", "version": 1}
    assert changes[0]["before"] is None
    assert changes[0]["memory"]["retiredAt"] is None
    assert changes[2]["memory"]["retiredAt"]
    assert changes[3]["memory"]["text"] is None


async def test_filter_reports_items_that_start_or_stop_matching(http: httpx.AsyncClient, url: str) -> None:
    """With `matches` a client can maintain the set of matching items. Changes of items that match neither before nor
    after are not sent."""
    async with connect_websocket(url) as socket:
        await socket.subscribe(CHANGES, where={"tags": {"has": "kept"}})
        await socket.data()
        await remember(http, url, "never")
        id_ = await remember(http, url, "first", tags=["kept"])
        await run_mutation(http, url, "correctItem", id=id_, set={"text": "second"})
        await run_mutation(http, url, "correctItem", id=id_, set={"tags": ["other"]})
        await run_mutation(http, url, "correctItem", id=id_, set={"text": "third"})
        await run_mutation(http, url, "correctItem", id=id_, set={"tags": ["kept"]})
        changes = [await socket.data() for _ in range(4)]
    assert [(change["memory"]["text"], change["matches"]) for change in changes] == [
        ("first", True), ("second", True), ("second", False), ("third", True),
    ]  # fmt: skip


async def test_subscription_resumes_after_any_cursor(http: httpx.AsyncClient, url: str) -> None:
    """Nothing is lost or repeated, even if the cursor is inside a record that changed several items."""
    async with connect_websocket(url) as socket:
        await socket.subscribe('subscription { itemChanged(kinds: ["Event"]) { ... on Message { cursor } } }')
        start_cursor = (await socket.data())["cursor"]
        events = [{"content": f"{n}"} for n in range(5)]
        await run_mutation(http, url, "recordEvents", stream={"key": "resumed"}, events=events)
        cursors = [(await socket.data())["cursor"] for _ in events]
        query = 'subscription ($after: String) { itemChanged(kinds: ["Event"], after: $after) { '
        query += "... on ItemChanged { cursor item { ... on Event { content } } } } }"
        for index, cursor in enumerate([start_cursor, *cursors[:-1]]):
            id_ = await socket.subscribe(query, after=cursor)
            changes = [await socket.data() for _ in events[index:]]
            assert [each["item"]["content"] for each in changes] == [each["content"] for each in events[index:]]
            assert [each["cursor"] for each in changes] == cursors[index:]
            await socket.send({"type": "complete", "id": id_})


async def test_invalid_cursor_is_refused(url: str) -> None:
    """This holds for malformed cursors and for positions that don't exist yet. The subscription then ends."""
    async with connect_websocket(url) as socket:
        for cursor in ("nowhere", "999999999"):
            await socket.subscribe(CHANGES, after=cursor)
            refusal = await socket.data()
            assert [(each["code"], each["place"]) for each in refusal["problems"]] == [("BAD_CURSOR", "after")]
            assert (await socket.next())["type"] == "complete"
        await socket.subscribe(LIVE, query=LIVE_MEMORIES, after="nowhere")
        assert (await socket.data())["problems"][0]["code"] == "BAD_CURSOR"
        assert (await socket.next())["type"] == "complete"


async def test_relation_changes_are_filtered_by_kind_end_and_weight(http: httpx.AsyncClient, url: str) -> None:
    """A relation whose weight drops below the minimum no longer matches."""
    one, other, third = [await remember(http, url, text) for text in ("one", "other", "third")]
    query = """subscription ($where: RelationChangeFilter) { relationChanged(kinds: ["SUPPORTS"], where: $where) {
        ... on SubscriptionStarted { cursor }
        ... on RelationChanged { action matches relation { weight source { id } target { id } } before { weight } }
    } }"""
    async with connect_websocket(url) as socket:
        await socket.subscribe(query, where={"either": [one], "weight": {"gte": 0.5}})
        await socket.data()
        await run_mutation(http, url, "link", source={"id": other}, kind="SUPPORTS", target={"id": third})
        await run_mutation(http, url, "link", source={"id": one}, kind="EXTENDS", target={"id": other})
        receipt = await run_mutation(
            http, url, "link", source={"id": other}, kind="SUPPORTS", target={"id": one}, weight=0.9
        )
        await run_mutation(http, url, "correctRelation", id=receipt["ids"][0], weight=0.1)
        changes = [await socket.data() for _ in range(2)]
    assert [(change["action"], change["matches"], change["relation"]["weight"]) for change in changes] == [
        ("LINKED", True, 0.9), ("CORRECTED", False, 0.1),
    ]  # fmt: skip
    assert changes[0]["relation"]["target"]["id"] == one
    assert changes[1]["before"]["weight"] == 0.9


async def test_goals_and_tasks_have_their_own_subscriptions(http: httpx.AsyncClient, url: str) -> None:
    async with connect_websocket(url) as socket:
        started = "... on SubscriptionStarted { cursor }"
        await socket.subscribe(
            f"subscription {{ goalChanged {{ {started} ... on GoalChanged {{ goal {{ title status }} }} }} }}"
        )
        await socket.data()
        await run_mutation(http, url, "rememberGoal", title="home")
        assert (await socket.data())["goal"] == {"title": "home", "status": "OPEN"}
        await socket.subscribe(
            f"subscription {{ taskChanged {{ {started} ... on TaskChanged {{ task {{ title }} }} }} }}"
        )
        await socket.data()
        await run_mutation(http, url, "rememberTask", title="shop")
        assert (await socket.data())["task"]["title"] == "shop"


async def test_administrator_gets_every_record(http: httpx.AsyncClient, url: str) -> None:
    async with connect_websocket(url) as socket:
        query = """subscription { auditRecorded {
            ... on SubscriptionStarted { cursor } ... on RecordAudited { actor command ids reason position }
        } }"""
        await socket.subscribe(query)
        await socket.data()
        receipt = await run_mutation(http, url, "remember", text="audited")
        # Consolidation may still be recording what follows from the writes of earlier tests.
        while (record := await socket.data())["position"] < receipt["position"]:
            assert record["actor"].startswith("memql:")
    assert record == {
        "actor": "local", "command": "remember", "ids": receipt["ids"], "reason": None, "position": receipt["position"],
    }  # fmt: skip


async def test_live_query_sends_a_snapshot_and_then_its_changes(http: httpx.AsyncClient, url: str) -> None:
    """A client that resumes gets the difference since its cursor."""
    async with connect_websocket(url) as socket, connect_websocket(url) as other:
        query = "LIVE MATCH (g:Goal {title: $title}) RETURN g.id, g.priority ORDER BY g.priority"
        variables = {"query": query, "params": {"title": "live"}}
        await socket.subscribe(LIVE, **variables)
        snapshot = await socket.data()
        assert snapshot["rows"] == []
        receipt = await run_mutation(http, url, "rememberGoal", title="live", priority=1)
        delta = await socket.data()
        (row,) = delta["added"]
        assert row["row"] == [receipt["ids"][0], 1]
        await other.subscribe(LIVE, **variables)
        assert [each["key"] for each in (await other.data())["rows"]] == [row["key"]]
        await run_mutation(http, url, "correctItem", id=receipt["ids"][0], set={"priority": 2})
        deltas = [await each.data() for each in (socket, other)]
        assert deltas[0] == deltas[1]
        assert deltas[0]["changed"] == [{"key": row["key"], "row": [receipt["ids"][0], 2]}]
        await run_mutation(http, url, "forgetItem", id=receipt["ids"][0])
        assert [(await each.data())["removed"] for each in (socket, other)] == [[row["key"]]] * 2
        await other.subscribe(LIVE, **variables, after=delta["cursor"])
        assert (await other.data())["removed"] == [row["key"]]


async def test_invalid_live_query_is_refused(url: str) -> None:
    """The errors are those of the field `memql`, and the subscription ends."""
    async with connect_websocket(url) as socket:
        for query, code in (("LIVE MATCH (t:Tusk) RETURN t", "Q101"), ("MATCH (t:Task) RETURN t", "Q523")):
            await socket.subscribe(LIVE, query=query)
            assert [problem["code"] for problem in (await socket.data())["problems"]] == [code]
            assert (await socket.next())["type"] == "complete"
        await socket.subscribe(LIVE, query=LIVE_MEMORIES, params=[1])
        assert [problem["code"] for problem in (await socket.data())["problems"]] == ["INVALID_TYPE"]


async def test_search_without_a_model_is_complete_at_once(http: httpx.AsyncClient, url: str) -> None:
    id_ = await remember(http, url, "the zebra crossing")
    position = (await execute(http, url, "{ position }"))["position"]
    query = """subscription ($input: SearchInput!) { searchStream(input: $input) {
        ... on SearchResults { complete results { nodes { id } } } } }"""
    async with connect_websocket(url) as socket:
        await socket.subscribe(query, input={"text": "zebra", "atLeast": position})
        assert await socket.data() == {"complete": True, "results": {"nodes": [{"id": id_}]}}
        assert (await socket.next())["type"] == "complete"


# Operations over a WebSocket


async def test_queries_and_mutations_run_over_websocket(url: str) -> None:
    """Each of them sends one result and then completes."""
    async with connect_websocket(url) as socket:
        await socket.subscribe('mutation { remember(input: {text: "ws"}) { ... on Receipt { position } } }')
        position = (await socket.data())["position"]
        assert (await socket.next())["type"] == "complete"
        await socket.subscribe("query ($p: Position) { position(atLeast: $p) }", p=position)
        assert await socket.data() >= position


@pytest.mark.parametrize(
    ("document", "code"),
    [
        ("{ nope }", "GRAPHQL_INVALID"),
        ("{", "GRAPHQL_SYNTAX"),
        ("subscription { memoryChanged { nope } }", "GRAPHQL_INVALID"),
        ("subscription { a: memoryChanged { __typename } b: memoryChanged { __typename } }", "GRAPHQL_INVALID"),
        ("{ " + "a: position " * 5_000 + "}", "LIMIT_EXCEEDED"),
        ("{" + "".join(f"a{n}: position " for n in range(101)) + "}", "LIMIT_EXCEEDED"),
    ],
)
async def test_invalid_document_is_refused(http: httpx.AsyncClient, url: str, document: str, code: str) -> None:
    """WebSockets and server-sent events report the same codes as plain HTTP, for subscriptions too."""
    async with connect_websocket(url) as socket:
        await socket.subscribe(document)
        message = await socket.next()
        assert message["type"] == "error"
        assert message["payload"][0]["extensions"]["code"] == code
        assert message["payload"][0]["extensions"]["requestId"]
    events = await http.post(url, json={"query": document}, headers={"accept": "text/event-stream"})
    first, last, *_ = events.text.split("\n\n")
    assert json.loads(first.partition("data: ")[2])["errors"][0]["extensions"]["code"] == code
    assert last.startswith("event: complete")


async def test_subscription_over_plain_http_is_refused(http: httpx.AsyncClient, url: str) -> None:
    """The error names the transports that support it."""
    response = await http.post(url, json={"query": "subscription { memoryChanged { __typename } }"})
    assert "text/event-stream" in response.json()["errors"][0]["message"]


@pytest.mark.parametrize(
    ("messages", "code"),
    [
        (["no JSON"], 4400),
        ([b"{}"], 4400),
        (["[]"], 4400),
        (['{"type": "nonsense"}'], 4400),
        (['{"type": "subscribe", "id": "1", "payload": {"query": "{ position }"}}'], 4401),
        (['{"type": "connection_init", "payload": 3}'], 4400),
        (['{"type": "connection_init"}', '{"type": "connection_init"}'], 4429),
        (['{"type": "connection_init"}', '{"type": "subscribe", "id": 1}'], 4400),
        (['{"type": "connection_init"}', '{"type": "subscribe", "id": "1", "payload": {"variables": []}}'], 4400),
        (["x" * 100_001], 1009),
        ([], 4408),
    ],
)  # fmt: skip
async def test_protocol_violation_closes_the_connection(url: str, messages: list[str | bytes], code: int) -> None:
    """The close code is the one that the protocol defines, and the reason is text."""
    async with connect(url.replace("http", "ws", 1), subprotocols=[PROTOCOL]) as connection:
        for message in messages:
            await connection.send(message)
        close_code, reason = await wait_until_closed(connection)
    assert (close_code, bool(reason)) == (code, True)


async def test_duplicate_operation_id_closes_the_connection(url: str) -> None:
    async with connect_websocket(url) as socket:
        message = {"type": "subscribe", "id": "same", "payload": {"query": CHANGES}}
        await socket.send(message)
        await socket.send(message)
        assert (await socket.wait_until_closed())[0] == 4409


async def test_subscriptions_per_connection_are_limited(url: str) -> None:
    """The error names the limit. When a subscription ends, another can start."""
    async with connect_websocket(url) as socket:
        ids = [await socket.subscribe(CHANGES) for _ in range(5)]
        for _ in ids:
            await socket.data()
        await socket.subscribe(CHANGES)
        message = await socket.next()
        assert message["type"] == "error"
        assert "requests.subscriptions_per_connection" in message["payload"][0]["message"]
        await socket.send({"type": "complete", "id": ids[0]})
        await socket.subscribe(CHANGES)
        assert (await socket.data())["__typename"] == "SubscriptionStarted"


async def test_foreign_origin_host_and_protocol_are_refused(url: str) -> None:
    """Refused are pages of other sites, other names of this machine, and the older protocol with the name
    graphql-ws."""
    address = url.replace("http", "ws", 1)
    port = int(address.rpartition(":")[2].partition("/")[0])
    for uri, headers, status, code in (
        (address, {"origin": "https://evil.example"}, 403, "WRONG_ORIGIN"),
        ("ws://evil.example/graphql", {}, 421, "WRONG_HOST"),
    ):
        with pytest.raises(InvalidStatus) as error:
            await connect(uri, host="127.0.0.1", port=port, subprotocols=[PROTOCOL], additional_headers=headers)
        response = error.value.response
        assert response.status_code == status
        assert json.loads(response.body or b"")["errors"][0]["extensions"]["code"] == code
        assert response.headers["x-request-id"]
    for protocol in ("graphql-ws", None):
        protocols: Any = [protocol] if protocol else None
        async with connect(address, subprotocols=protocols) as connection:
            assert (await wait_until_closed(connection))[0] == 4406


async def test_tenant_is_set_by_header_or_payload(http: httpx.AsyncClient, url: str) -> None:
    """A connection gets no changes of other tenants."""
    headers = {"x-memql-tenant": "other"}
    await http.post(url, json={"query": 'mutation { createTenant(input: {name: "other"}) { __typename } }'})
    query = 'mutation { remember(input: {text: "elsewhere"}) { ... on Receipt { position } } }'
    await http.post(url, json={"query": query}, headers=headers)
    async with connect_websocket(url, headers=headers) as one, connect_websocket(url, {"tenant": "other"}) as two:
        for socket in (one, two):
            await socket.subscribe(CHANGES)
            await socket.data()
        await remember(http, url, "in the default one")
        await http.post(url, json={"query": query}, headers=headers)
        for socket in (one, two):
            assert (await socket.data())["memory"]["text"] == "elsewhere"
    async with connect_websocket(url, {"tenant": "nobody"}) as socket:
        await socket.subscribe(CHANGES)
        assert (await socket.data())["problems"][0]["code"] == "NOT_FOUND"


async def test_principal_is_set_by_header_or_payload(url: str) -> None:
    """A service can open a connection for one of its users."""
    async with (
        connect_websocket(url, headers={"x-memql-principal": "ann"}) as one,
        connect_websocket(url, {"principal": "ann"}) as two,
    ):
        for socket in (one, two):
            await socket.subscribe("{ me { principal } }")
            assert await socket.data() == {"principal": "ann"}


@pytest.mark.parametrize(("header", "principal"), [({}, 42), ({}, None), ({"x-memql-principal": "ann"}, "bob")])
async def test_principal_of_the_payload_is_neither_ignored_nor_preferred(url, header, principal):
    with pytest.raises(ConnectionClosed, match="WRONG_PRINCIPAL"):
        async with connect_websocket(url, {"principal": principal}, headers=header):
            pass


# Server-sent events


async def read_events(response: httpx.Response) -> AsyncIterator[tuple[str, Any]]:
    """Yield the type and the data of each event, and `ping` for each comment."""
    kind = ""
    async for line in response.aiter_lines():
        name, _, value = line.partition(": ")
        if name == "event":
            kind = value
        elif name == "data":
            yield kind, json.loads(value) if value.strip() else None
        elif line.startswith(":"):
            yield "ping", None


async def test_server_sent_events_carry_the_same_messages(http: httpx.AsyncClient, url: str) -> None:
    """While there are no messages, the server sends pings."""
    accept = {"accept": "text/event-stream"}
    async with http.stream("POST", url, json={"query": CHANGES}, headers=accept) as response:
        assert response.headers["content-type"].startswith("text/event-stream")
        stream = read_events(response)
        assert (await anext(stream))[1]["data"]["memoryChanged"]["__typename"] == "SubscriptionStarted"
        assert (await anext(stream))[0] == "ping"
        await remember(http, url, "by events")
        kind, body = await anext(event async for event in stream if event[0] != "ping")
        assert (kind, body["data"]["memoryChanged"]["memory"]["text"]) == ("next", "by events")
    accept_both = {"accept": "application/graphql-response+json, text/event-stream"}
    plain_response = await http.post(url, json={"query": "{ position }"}, headers=accept_both)
    assert plain_response.headers["content-type"].startswith("application/graphql-response+json")
    async with http.stream("POST", url, json={"query": CHANGES}, headers=accept_both) as response:
        assert response.headers["content-type"].startswith("text/event-stream")
    plain_response = await http.get(url, params={"query": "{ position }"}, headers=accept)
    assert plain_response.status_code == 405
    plain_response = await http.post(url, json={"query": "{ position }"}, headers=accept)
    assert plain_response.text.startswith('event: next\ndata: {"data":{"position":')
    assert plain_response.text.endswith("event: complete\ndata: \n\n")
