"""Plain nodes in GraphQL's filters, and a kind that is declared for a label which plain nodes have already."""

from typing import Any

import pytest

from engine.database.journal.feed import RECORD_END
from engine.model.principal import Principal
from server.graphql.connections.cursors import ChangeCursor, format_cursor
from tests.harness.clients.statements import run_query, run_statement
from tests.harness.servers.server_process import connect_websocket

FLEET = """
    CREATE (q:Quay {name: 'North', port: 7, flags: 'none'}) WITH q UNWIND range(1, $count) AS n
    CREATE (:Boat {id: n, name: 'Ferry ' + toString(n), port: ['Oban', 'Wick'][n % 2], crew: n, flags: ['red'],
                   category: 'ferry', built: date('2020-01-01') + duration({days: n})})-[:MOORS_AT {berth: n}]->(q)
"""
PROPERTIES = {"name": "string", "category": "string", "crew": "integer", "seen": "datetime"}
COUNT = "query ($kinds: [String!], $where: ItemFilter) { items(kinds: $kinds, where: $where) { totalCount } }"


async def create_fleet(caller: Any, count: int = 4, *, declares: bool = True) -> None:
    """Create plain boats; with `declares`, also their kind and one more boat."""
    assert "rows" in await run_statement(caller, FLEET, count=count)
    if declares:
        await caller.store_kind("Boat", PROPERTIES, text="name")
        await caller.do("rememberItem", kind="Boat", properties={"name": "Ferry new", "category": "ferry", "crew": 2})


async def count_items(caller: Any, kinds: list[str] | None = None, **where: Any) -> int:
    return (await caller.ask(COUNT, None, kinds=kinds, where=where))["items"]["totalCount"]


async def watch(caller: Any, kinds: list[str] | None, where: Any, statements: tuple[str, str]) -> list[Any]:
    """Run the statements, and return the name of the item and `matches` of the first two messages."""
    subscription = """subscription ($kinds: [String!], $where: ItemFilter, $after: String) {
        itemChanged(kinds: $kinds, where: $where, after: $after) {
            __typename ... on ItemChanged { matches item { properties } }
        }
    }"""
    after = format_cursor(ChangeCursor((await caller.ask("{ position }"))["position"], RECORD_END))
    async with caller.listening() as url, connect_websocket(url) as socket:
        await socket.subscribe(subscription, kinds=kinds, where=where, after=after)
        for statement in statements:
            await run_statement(caller, statement)
        messages = [await socket.data() for _ in statements]
    return [(each["item"]["properties"]["name"], each["matches"]) for each in messages]


@pytest.mark.parametrize("count", [4, 600])
async def test_all_ways_to_count_agree(caller: Any, count: int) -> None:
    """Many rows are read from columns, and few from the nodes."""
    await create_fleet(caller, count)
    data = await caller.ask("""{
        items { aggregate { kinds: groups(by: [KIND]) { ...Groups } labels: groups(by: [LABEL]) { ...Groups } } }
        graph(kinds: ["Boat"]) { nodeTotal }
    } fragment Groups on ItemGroups { nodes { keys { value } count } }""")
    queries = ("MATCH (b:Boat) RETURN count(b)", "CALL db.schema() YIELD * WHERE pattern = '(:Boat)' RETURN count")
    counts = [
        await count_items(caller, ["Boat"]),
        await count_items(caller, ["Boat"], category={"eq": "ferry"}, text={"startsWith": "Ferry"}),
        await count_items(caller, kind={"eq": "Boat"}),
        await count_items(caller, kind={"in": ["Boat", "Task"]}),
        await count_items(caller, labels={"has": "Boat"}),
        await count_items(caller) - await count_items(caller, kind={"ne": "Boat"}),
        data["graph"]["nodeTotal"],
        *(groups["nodes"][0]["count"] for groups in data["items"]["aggregate"].values()),
        *[(await run_query(caller, query))["rows"][0][0] for query in queries],
    ]
    assert counts == [count + 1] * len(counts)
    assert await count_items(caller, ["Boat"], properties=[{"name": "crew", "number": {"eq": 2}}]) == 2
    assert await count_items(caller, ["Boat"], properties=[{"name": "port", "string": {"eq": "Oban"}}]) == count / 2
    assert await count_items(caller, ["Plain node"]) == count + 1  # The old boats, and the quay.


async def test_search_order_and_sums_cover_adopted_nodes(caller: Any) -> None:
    await create_fleet(caller)
    data = await caller.ask("""{
        search(input: {text: "ferry north", kinds: ["Boat"]}) { nodes { properties } }
        items(kinds: ["Boat"], orderBy: [{property: "port"}, {property: "crew", direction: DESC}]) {
            nodes { properties } aggregate { property(name: "crew") { sum } }
        }
    }""")
    names = [each["properties"]["name"] for each in data["items"]["nodes"]]
    assert names == ["Ferry 4", "Ferry 2", "Ferry 3", "Ferry 1", "Ferry new"]
    assert {each["properties"]["name"] for each in data["search"]["nodes"]} == set(names)
    assert data["items"]["aggregate"]["property"]["sum"] == 12


async def test_adopted_node_takes_only_values_of_the_declared_types(caller: Any) -> None:
    ((id_,),) = (await run_statement(caller, "CREATE (b:Boat:Wreck {crew: 'none'}) RETURN id(b)"))["rows"]
    ((raft,),) = (await run_statement(caller, "CREATE (r:Raft {crew: 'two'}) RETURN id(r)"))["rows"]
    await create_fleet(caller)
    for clause in ("SET b.crew = 'many'", "SET b += {crew: 1.5}", "SET b = {name: 7}"):
        assert (await run_statement(caller, f"MATCH (b:Wreck) {clause}"))["problems"][0]["code"] == "INVALID_TYPE"
    for change in ({"id": id_, "set": {"crew": "many"}}, {"id": raft, "labels": ["Boat"]}):
        assert (await caller.refused("correctItem", **change))["problems"][0]["code"] == "INVALID_TYPE"
    statement = "MATCH (b:Wreck) SET b.rust = 1, b.seen = '2031-02-03T06:45:00Z' RETURN b.crew, b.seen.hour"
    assert (await run_statement(caller, statement))["rows"] == [["none", 6]]


@pytest.mark.parametrize(("condition", "count"), [
    ({"name": "port", "string": {"eq": "Oban"}}, 2),
    ({"name": "port", "string": {"containsIgnoreCase": "wi"}}, 2),
    ({"name": "port", "number": {"gt": 1}}, 1),
    ({"name": "flags", "list": {"has": "red"}}, 4),
    ({"name": "built", "time": {"gte": "2020-01-03T00:00:00Z"}}, 3),
    ({"name": "built", "time": {"eq": "2020-01-03T00:00:00Z"}}, 1),
    ({"name": "port", "time": {"lt": "2020-01-03T00:00:00Z"}}, 0),
    ({"name": "id", "number": {"in": [1, 2]}}, 2),
])  # fmt: skip
async def test_filter_takes_properties_of_plain_nodes(caller: Any, condition: Any, count: int) -> None:
    await create_fleet(caller, declares=False)
    for kinds in (None, ["Plain node"]):
        assert await count_items(caller, kinds, properties=[condition]) == count


async def test_filter_knows_only_the_names_that_the_caller_sees(caller: Any) -> None:
    ada, bo = (caller.acting_as(Principal(name)) for name in ("usr_ada", "usr_bo"))
    await create_fleet(ada, declares=False)
    await caller.store_kind("Boat", PROPERTIES)
    assert (await count_items(ada, ["Boat"]), await count_items(bo, ["Boat"])) == (4, 0)
    for name in ("port", "prot"):
        errors = await bo.errors(COUNT, None, where={"properties": [{"name": name, "string": {"eq": "Oban"}}]})
        assert (errors[0]["extensions"]["code"], "mean `port`" in str(errors)) == ("UNKNOWN_PROPERTY", False)


@pytest.mark.parametrize("kinds", [None, ["Boat"]])
async def test_subscription_takes_the_filters_of_items(caller: Any, kinds: list[str] | None) -> None:
    await create_fleet(caller)
    where = {
        "properties": [{"name": "port", "string": {"eq": "Oban"}}],
        "relations": {"kinds": ["MOORS_AT"], "some": {"properties": [{"name": "berth", "number": {"gt": 2}}]}},
    }
    assert await count_items(caller, kinds, **where) == 1
    statements = ("MATCH (n) WHERE n.id IN [1, 2, 4] SET n.crew = 9", "MATCH (b:Boat {id: 4}) SET b.port = 'Wick'")
    assert await watch(caller, kinds, where, statements) == [("Ferry 4", True), ("Ferry 4", False)]


async def test_node_leaves_a_subscription_with_its_label(caller: Any) -> None:
    await create_fleet(caller)
    statements = ("MATCH (n) WHERE n:Quay OR n.id = 1 SET n.crew = 9", "MATCH (b:Boat {id: 2}) REMOVE b:Boat")
    assert await watch(caller, ["Boat"], None, statements) == [("Ferry 1", True), ("Ferry 2", False)]


async def test_own_nodes_are_found_by_any_value(caller: Any) -> None:
    """Memories are left out, and so is what the caller may not see."""
    await create_fleet(caller)
    await caller.do("remember", text="The ferry is red.")
    for texts, count in (
        (["FERR"], 5), (["boat", "new"], 1), (["quay", "7"], 1), (["red"], 4), (["2020-01-03"], 1), (["crew"], 0),
        ([], 6),
    ):  # fmt: skip
        assert await count_items(caller, valuesContain=texts) == count, texts
    assert await count_items(caller, ["Memory"], valuesContain=["ferry"]) == 0
    ben = caller.acting_as(Principal("usr_ben"))
    assert await count_items(ben, valuesContain=["ferry"]) == 0
    await ben.http.aclose()


async def test_groups_take_a_status_that_no_task_has(caller: Any) -> None:
    await run_statement(caller, "CREATE (:Order {status: 'shipped'}), (:Order {status: 'open'})")
    data = await caller.ask("{ items { aggregate { groups(by: [STATUS]) { nodes { keys { value } } } } } }")
    assert {each["keys"][0]["value"] for each in data["items"]["aggregate"]["groups"]["nodes"]} == {"shipped", "OPEN"}
