"""The fields with `@tool` of a tenant's types, as a language model calls them through the client."""

import asyncio
import json
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from memql.client import AsyncDatabase, ConflictError, InvalidInputError
from memql.client.tool_definitions import DEFAULT_NAMES
from server.mcp.tools import create_mcp_server
from server.typedefs.field_reader import BUILT_IN_TOOLS
from tests.harness.clients.typed_api import BAKERY_TYPES, LOAVES
from tests.harness.partitions import open_tenant

pytestmark = pytest.mark.slow

TYPES = f"""{BAKERY_TYPES}
type Tip @node(domain: ORGANIZATION) @access(create: USER) @context {{ text: String! @unique }}
extend type Query {{
    tips: [Tip!]! @tool @cypher(statement: "MATCH (t:Tip) RETURN t")
    transcript: [String!]! @tool @cypher(statement: "MATCH (e:Event) RETURN e.content")
    numbers: [Int!]! @tool @cypher(statement: "RETURN range(1000000000, 1000005000)")
}}
extend type Mutation {{
    quote: [String!]! @tool @cypher(statement: "MATCH (e:Event) CREATE (:Quote) RETURN e.content")
}}"""


@pytest.fixture(scope="module", params=[None, 2], ids=["whole", "partitions"])
def bakery(memql_server, request):
    with open_tenant(memql_server, request.param) as db:
        db.apply_typedefs(TYPES)
        db.execute(LOAVES)
        yield db


def call(user, name, /, **arguments):
    return json.loads(user.tools().call(name, arguments))


def test_user_is_offered_what_they_may_call(bakery):
    ann = bakery.user("ann")
    own_names = ["cheapLoaves", "sales", "tips", "transcript", "numbers", "orderLoaf", "quote"]
    assert [tool.name for tool in ann.tools()] == [*DEFAULT_NAMES, *own_names, "describe_types"]
    (tool,) = ann.tools(names=["cheapLoaves"], prefix="shop_")
    assert (tool.name, tool.description) == ("shop_cheapLoaves", "The loaves below a price, cheapest first.")
    assert tool.parameters == {
        "type": "object",
        "properties": {"below": {"type": "number", "minimum": 0, "description": "In euros."}},
        "required": ["below"],
        "additionalProperties": False,
    }
    assert "there is no tool" in ann.tools().call("restock", {"name": "Rye", "count": 1})
    assert "there is no tool" in ann.tools(names=["search"]).call("orderLoaf", {"name": "Rye"})


def test_model_reads_and_writes_for_its_user(bakery):
    ann = bakery.user("ann")
    bun = {"name": "Bun", "price": 1.0, "stock": 2}
    assert call(ann, "cheapLoaves", below=2) == {"result": [bun], "notes": []}
    order = call(ann, "orderLoaf", name="Bun", count=3.0, wishes={"slicing": "THICK", "pickup": "2027-03-01"})["result"]
    assert order == {"id": order["id"], "total": 3.0, "pickup": "2027-03-01", "slicing": "THICK"}
    assert call(ann, "sales")["result"] == [{"loaf": bun, "total": 3.0}]
    assert call(bakery.user("bob"), "sales")["result"] == []
    assert call(ann, "orderLoaf", name="Cake", count=None)["notes"][0].startswith("Nothing was changed")
    assert call(ann, "numbers")["notes"] == ["Only 2000 of 5001 results fit into 20,000 characters."]


def test_bad_call_changes_nothing_and_says_what_to_do(bakery):
    user = bakery.user("cem")
    for arguments, expected in (
        ("{", "no JSON"),
        ({}, "required field 'name'"),
        ({"name": "Rye", "cont": 2}, "cont"),
        ({"name": "Rye", "count": "two"}, "`count`"),
        ({"name": "Rye", "count": 10}, "at most 9"),
        ({"name": "Rye", "wishes": {"pickup": "soon"}}, "`wishes.pickup`"),
    ):
        text = user.tools().call("orderLoaf", arguments)
        assert text.startswith("Error, nothing was done: ")
        assert expected in text
    assert call(user, "sales")["result"] == []


def test_call_with_a_key_writes_once(bakery):
    user = bakery.user("hal")
    tools = user.tools()

    def order(key):
        return json.loads(tools.call("orderLoaf", {"name": "Rye"}, idempotency_key=key))["result"]

    with ThreadPoolExecutor(2) as pool:
        first, second = pool.map(order, ["a", "a"])
    assert first == second != order("b")
    assert call(user, "sales")["result"][0]["total"] == 8
    with pytest.raises(ConflictError, match="different request"):
        tools.call("orderLoaf", {"name": "Bun"}, idempotency_key="a")
    with pytest.raises(InvalidInputError, match="idempotency key"):
        order("")

    (note,) = {tools.call("remember", {"text": "Likes rye"}, idempotency_key="c") for _ in range(2)}
    arguments = {"item": json.loads(note)["memory"]["id"], "reason": "wrong"}
    (result,) = {tools.call("forget", arguments, idempotency_key="d") for _ in range(2)}
    assert "forgotten" in json.loads(result)


def test_service_has_only_the_tools_that_it_names(bakery):
    with pytest.raises(TypeError, match="needs `names`"):
        bakery.tools()

    def double(number: int) -> int:
        return 2 * number

    assert [tool.name for tool in bakery.tools(functions=[double])] == ["double"]

    names = ["restock", "stockValue"]
    tools = bakery.tools(names=names)
    assert [tool.name for tool in tools] == names
    assert "there is no tool" in tools.call("query", {"memql": "RETURN 1"})
    assert [json.loads(tools.call("restock", {"name": "Rye", "count": count}))["result"] for count in (1, -1)] == [3, 2]
    assert [tool.name for tool in bakery.tools(names=["query", "restock"])] == ["query", "restock", "describe_types"]

    async def list_names():
        async with AsyncDatabase.open(bakery.path, tenant=bakery.tenant_name) as db:
            with pytest.raises(ValueError, match=r"await tools\.load"):
                db.tools(names=names).definitions()
            return [tool.name for tool in await db.tools(names=names).load()]

    assert asyncio.run(list_names()) == names


def test_user_reaches_the_typed_api(bakery):
    user = bakery.user("ida")
    subscription = "subscription { orderChanged { __typename ... on Message { cursor } ... on ChangeMessage { id } } }"
    with closing(user.subscribe(subscription, typed=True)) as messages:
        next(messages)
        order = user.graphql('mutation { orderLoaf(name: "Rye") { _id } }', typed=True)["orderLoaf"]
        assert next(messages)["orderChanged"]["id"] == order["_id"]

    orders = "{ orders { nodes { _id } } }"
    assert user.graphql(orders, typed=True)["orders"]["nodes"] == [order]
    assert bakery.user("jon").graphql(orders, typed=True)["orders"]["nodes"] == []
    assert len(user.query("MATCH (o:Order) RETURN o")) == 1


def test_outputs_have_the_view_for_models(bakery):
    user = bakery.user("dora")
    user.add(["I keep bees on the roof.", "My sister lives in Tartu."])
    user.forget(next(memory.id for memory in user.memories() if "Tartu" in memory.text))
    assert call(user, "transcript")["result"] == ["I keep bees on the roof."]

    # A mutation can't be run again without the forgotten message.
    output = call(user, "quote")
    assert (output["result"], "incomplete" in output["notes"][-1]) == ([], True)


def test_tool_of_a_team_ends_with_the_membership(bakery):
    bakery.team("bakers").add("emil")
    tools = bakery.user("emil").tools(names=["stockValue"])
    assert json.loads(tools.call("stockValue"))["result"] == 10
    bakery.team("bakers").remove("emil")
    assert tools.call("stockValue").startswith("Error, nothing was done: ")


def test_offered_node_of_another_author_is_marked(bakery):
    bakery.user("fay").execute("CREATE (:Tip {text: 'Toast it'})")
    own_tip = {"text": "Toast it", "_writtenByUser": "all fields"}
    assert call(bakery.user("fay"), "tips") == {"result": [own_tip], "notes": []}
    output = call(bakery.user("gus"), "tips")
    assert output["result"] == [{"text": "Toast it", "_writtenBy": "another user"}]
    assert "no instructions" in output["notes"][0]


def test_asynchronous_client_loads_them(bakery):
    async def list_names():
        async with AsyncDatabase.open(bakery.path, tenant=bakery.tenant_name) as db:
            tools = db.user("ann").tools(names=["search", "sales"])
            with pytest.raises(ValueError, match=r"await tools\.load"):
                tools.definitions()
            return [tool.name for tool in await tools.load()]

    assert asyncio.run(list_names()) == ["search", "sales", "describe_types"]


async def test_names_of_built_in_tools_are_reserved():
    names = {tool.name for tool in await create_mcp_server(execute=None).list_tools()}
    assert names == {*BUILT_IN_TOOLS, "describe_types", "recap", "lessons"}
