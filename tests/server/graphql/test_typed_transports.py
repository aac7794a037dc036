"""The typed API over HTTP, WebSocket and server-sent events, and its subscriptions."""

import asyncio
import json

import httpx
import pytest

from tests.harness.clients.typed_api import GRAPHS, TYPES, TypedApi
from tests.harness.servers.server_process import connect_websocket
from tests.harness.waiting import MAX_SECONDS

CHANGES = """subscription ($where: ToolFilter, $after: String) { toolChanged(where: $where, after: $after) {
    ... on SubscriptionStarted { cursor } ... on Error { problems { code place } }
    ... on ToolChanged { cursor action matches reason before { condition } tool { code loans { totalCount } } } } }"""


@pytest.fixture
async def api(caller):
    return await TypedApi(caller.http).load_library()


@pytest.fixture
async def url(caller):
    async with caller.listening() as main_url:
        yield f"{main_url}/app"


def summarize(message):
    return (
        message["action"],
        message["matches"],
        message["before"] and message["before"]["condition"],
        message["tool"] and message["tool"]["code"],
    )


async def test_subscriber_sees_nodes_enter_change_and_leave_and_can_resume(api, url):
    where = {"condition": {"ne": "BROKEN"}}
    async with connect_websocket(url) as socket:
        await socket.subscribe(CHANGES, where=where)
        start = (await socket.data())["cursor"]
        await api.run("MATCH (t:Tool {code: 'T5'}) SET t.name = 'Barrow' CREATE (:Member {card: 3, name: 'Ruta'})")
        await api.run("MATCH (t:Tool {code: 'T5'}) SET t.condition = 'WORN'")
        await api.run("MATCH (t:Tool {code: 'T5'}), (l:Loan {id: 'first'}) CREATE (l)-[:INCLUDES {quantity: 1}]->(t)")
        await api.run("MATCH (t:Tool {code: 'T1'}) SET t.condition = 'BROKEN'")
        await api.ask('mutation { deleteTool(code: "T2") { __typename } }')
        messages = [await socket.data() for _ in range(4)]
    assert list(map(summarize, messages)) == [
        ("CORRECTED", True, "BROKEN", "T5"), ("LINKED", True, "WORN", "T5"), ("CORRECTED", False, "GOOD", "T1"),
        ("FORGOTTEN", False, "GOOD", None),
    ]  # fmt: skip
    request = {"json": {"query": CHANGES, "variables": {"where": where, "after": start}}, "timeout": MAX_SECONDS}
    async with (
        httpx.AsyncClient(timeout=MAX_SECONDS) as http,
        http.stream("POST", url, headers={"accept": "text/event-stream"}, **request) as response,
    ):
        lines = (line[6:] async for line in response.aiter_lines() if line.startswith("data: "))
        assert [json.loads(await anext(lines))["data"]["toolChanged"] for _ in messages] == messages


async def test_hidden_relation_sends_no_message_and_an_erasure_does(api, caller, url):
    async with connect_websocket(url, {"principal": "ann"}) as socket:
        await socket.subscribe(CHANGES)
        await socket.data()
        await api.run("MATCH (t:Tool {code: 'T5'}), (l:Loan {id: 'first'}) CREATE (l)-[:INCLUDES {quantity: 1}]->(t)")
        ((id_,),) = await api.run("MATCH (t:Tool {code: 'T5'}) SET t.name = 'Barrow' RETURN id(t)")
        assert (await socket.data())["tool"] == {"code": "T5", "loans": {"totalCount": 0}}
        await caller.do("erase", selection={"ids": [id_]})
        assert summarize(await socket.data()) == ("ERASED", False, None, None)


async def test_invalid_filter_and_missing_types_are_reported(api, url):
    async with connect_websocket(url) as socket:
        await socket.subscribe(CHANGES, where={"deposit": {"gt": None}})
        assert (await socket.data())["problems"] == [{"code": "INVALID_VALUE", "place": "where.deposit.gt"}]
    await api.apply(None, force=True)
    async with connect_websocket(url) as socket:
        await socket.subscribe(CHANGES)
        assert (await socket.next())["payload"][0]["extensions"]["code"] == "NO_TYPEDEFS"


async def test_open_connection_gets_new_types_for_new_operations(api, url):
    async with connect_websocket(url) as socket:
        await socket.subscribe(CHANGES)
        await socket.data()
        await api.apply(TYPES.replace("deposit: Float", "pledge: Float"), force=True)
        await api.run("MATCH (t:Tool {code: 'T2'}) SET t.deposit_eur = 5")
        assert summarize(await socket.data()) == ("CORRECTED", True, "GOOD", "T2")
        await socket.subscribe('{ tool(code: "T2") { pledge } }')
        assert await socket.data() == {"pledge": 5}


@pytest.mark.parametrize("transport", ["http", "websocket"])
async def test_operations_of_the_shop_work_as_written(caller, url, transport):
    api, document = TypedApi(caller.http), (GRAPHS / "shop-operations.graphql").read_text("utf-8")
    await api.run("""CREATE (:Customer {code: 'ALFKI', name: 'A', country: 'Germany'})
        -[:PLACED]->(:Order {code: '1', orderDate: date('2026-01-01'), freight: 2.5})
        -[:LINE {quantity: 40, unitPrice: 2.0}]->(:Product {code: '1', name: 'Chai', unitPrice: 18.0, stock: 39})
        -[:IN_CATEGORY]->(:Category {name: 'Tea'})""")
    then = (await api.apply((GRAPHS / "shop.graphql").read_text("utf-8")))["position"]
    async with connect_websocket(url) as socket, connect_websocket(url) as subscriber:

        async def run(name, **variables):
            payload = {"query": document, "operationName": name, "variables": variables}
            if transport == "http":
                return (await caller.http.post("/graphql/app", json=payload)).json()
            await socket.send({"type": "subscribe", "id": name, "payload": payload})
            message, _ = await socket.next(), await socket.next()
            return message["payload"]

        await subscriber.send(
            {"type": "subscribe", "id": "1", "payload": {"query": document, "operationName": "LowStock"}}
        )
        async with asyncio.timeout(MAX_SECONDS):
            while not caller.streams.channel_count:
                await run("Find")
        results = {
            name: await run(name)
            for name in ("Customers", "BigBuyers", "ByCountry", "Find", "PlaceOrder", "Sell", "Cancel")
        }
        results["Prices"] = await run("Prices", then=then)
        assert (await subscriber.data())["before"] == {"stock": 39}
    assert [name for name, body in results.items() if "errors" in body] == [], results
    data = {name: next(iter(body["data"].values())) for name, body in results.items()}
    assert data["Customers"]["nodes"][0]["revenue"] == 80
    assert (data["BigBuyers"], data["Find"]) == ({"totalCount": 1}, {"nodes": [{"name": "Chai"}]})
    assert data["PlaceOrder"]["order"] == {"code": "20000", "customer": {"name": "A"}}
    assert (data["Sell"], data["Cancel"], data["Prices"]) == ({"product": {"stock": 4}}, {}, {"price": 18})
