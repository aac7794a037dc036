"""The typed API on a graph with times in zones, large integers, parallel relations and a required one."""

import asyncio

import pytest

from tests.harness.clients.typed_api import FERRY_TYPES, TypedApi, codes, pluck
from tests.harness.servers.server_process import connect_websocket

ISLE = '{name: "Isle"}'
SUMMER = '{season: {eq: "summer"}}'


@pytest.fixture
async def api(caller):
    return await TypedApi(caller.http).load_ferries()


async def list_routes(api):
    rows = await api.run("MATCH (a)-[r:ROUTE]->(b) RETURN a.name, b.name, r.season")
    return sorted(map(" ".join, rows))


@pytest.mark.parametrize(
    ("arguments", "numbers"),
    [
        ('where: {leaves: {gte: "2026-03-02T00:00:00-05:00"}}', [1, 2]),
        ("orderBy: [{field: BOOKED}]", [2, 1]),
        ('where: {takes: {gt: "PT1H"}}', [2]),
    ],
)
async def test_times_compare_by_their_values(api, arguments, numbers):
    assert pluck(await api.ask(f"{{ trips({arguments}) {{ nodes {{ no }} }} }}"), "no") == numbers


async def test_aggregates_of_a_big_integer_are_never_rounded(api):
    page = await api.ask("{ trips { aggregate { ticketExact { min max } } } }")
    assert page["aggregate"] == {"ticketExact": {"min": "7", "max": "1772400000123456789"}}
    assert "Select `ticketExact` instead" in str(await api.error("{ trips { aggregate { ticket { max } } } }"))


@pytest.mark.parametrize(
    ("change", "seasons"),
    [
        (f'disconnect: {ISLE}, properties: {{season: "summer"}}', ["winter"]),
        (f"disconnect: {ISLE}, where: {SUMMER}", ["winter"]),
        (f'update: {ISLE}, where: {SUMMER}, properties: {{season: "spring"}}', ["spring", "winter"]),
        (f"disconnect: {ISLE}", []),
    ],
)
async def test_one_of_two_relations_is_chosen(api, change, seasons):
    assert not codes(await api.mutate(f'updatePort(name: "Quay", input: {{routes: [{{{change}}}]}})'))
    assert await list_routes(api) == [f"Quay Isle {season}" for season in seasons]


@pytest.mark.parametrize(
    ("routes", "code", "place"),
    [
        (f'[{{disconnect: {ISLE}, properties: {{season: "fall"}}}}]', "NOT_FOUND", "[0].disconnect"),
        (f"[{{connect: {ISLE}, where: {SUMMER}}}]", "INVALID_VALUE", "[0].where"),
        (f"[{{disconnect: {ISLE}, where: {{season: null}}}}]", "INVALID_VALUE", "[0].where.season"),
        (
            '[{connect: {name: "Quay"}, properties: {season: "x"}}, {disconnect: {name: "Quay"}}]',
            "NOT_FOUND",
            "[1].disconnect",
        ),
        ("null", "INVALID_VALUE", ""),
    ],
)
async def test_change_without_an_effect_is_refused(api, routes, code, place):
    (problem,) = (await api.mutate(f'updatePort(name: "Quay", input: {{routes: {routes}}})'))["problems"]
    assert (problem["code"], problem["place"]) == (code, f"input.routes{place}")
    assert len(await list_routes(api)) == 2


async def test_relevance_needs_a_search_and_its_range(api):
    for arguments in ("minRelevance: 0.5", 'search: "Quay", minRelevance: 2'):
        assert (await api.error(f"{{ ports({arguments}) {{ totalCount }} }}"))["code"] == "INVALID_VALUE"
    assert await api.ask("{ ports(search: null, minRelevance: 0.5) { totalCount } }") == {"totalCount": 2}


async def test_version_is_checked_if_only_relations_change(api):
    result = await api.mutate(f'updateBoat(name: "Tern", input: {{home: {{connect: {ISLE}}}}}, ifVersion: 2)')
    assert codes(result) == ["VERSION_CHANGED"]


@pytest.mark.slow
async def test_null_reaches_an_argument_and_a_weight(api):
    echo = 'echo(n: Int = 3): Int @cypher(statement: "RETURN $n AS n", columnName: "n") boats:'
    await api.apply(FERRY_TYPES.replace("boats:", echo).replace("season:", "weight: Float, season:"))
    assert await api.ask('{ port(name: "Quay") { a: echo b: echo(n: null) } }') == {"a": 3, "b": None}
    for weight in ("0.5", "null"):
        change = f"update: {ISLE}, properties: {{weight: {weight}}}"
        assert not codes(await api.mutate(f'updatePort(name: "Quay", input: {{routes: [{{{change}}}]}})'))
    assert await api.run("MATCH ()-[r:ROUTE]->() RETURN DISTINCT r.weight") == [[None]]


async def test_required_relation_is_checked_at_both_ends(api):
    assert codes(await api.mutate('deletePort(name: "Quay")')) == ["MISSING"]
    disconnect = 'updatePort(name: "Quay", input: {boats: [{disconnect: {name: "Tern"}}]})'
    assert codes(await api.mutate(disconnect)) == ["MISSING"]

    cove = 'routes: [{create: {name: "Cove", boats: [{connect: {name: "Tern"}}]}, properties: {season: "all"}}]'
    assert not codes(await api.mutate(disconnect.replace("boats:", f"{cove}, boats:")))
    assert not codes(await api.mutate('deletePort(name: "Quay")'))


@pytest.mark.slow
async def test_replaced_node_keeps_its_required_relation(api):
    await api.apply(FERRY_TYPES.replace("boats: [Boat!]!", "boat: Boat"), force=True)
    for boat in ('{create: {name: "Gull"}}', "null"):
        assert codes(await api.mutate(f'updatePort(name: "Quay", input: {{boat: {boat}}})')) == ["MISSING"]


async def test_deletion_and_a_new_dependent_exclude_each_other(api):
    fields = (f'createBoat(input: {{name: "Gull", home: {{connect: {ISLE}}}}})', 'deletePort(name: "Isle")')
    await asyncio.gather(*map(api.mutate, fields))
    assert await api.ask("{ boats(where: {not: {home: {}}}) { totalCount } }") == {"totalCount": 0}


@pytest.mark.parametrize(
    "field",
    [
        'createPorts(input: [{name: "Cape"}, {name: "Cove", ROUTES}])',
        'createPorts(input: [{name: "Cove", ROUTES}, {name: "Cape"}])',
        """createBoats(input: [{name: "A", home: {create: {name: "Cove", ROUTES}}},
            {name: "B", home: {create: {name: "Cape"}}}])""",
        """updatePort(name: "Isle", input: {name: "Cape",
            routes: [{create: {name: "Cove", ROUTES}, properties: {season: "all"}}]})""",
    ],
)
async def test_connect_finds_a_node_of_the_same_mutation(api, field):
    routes = 'routes: [{connect: {name: "Cape"}, properties: {season: "summer"}}]'
    assert not codes(await api.mutate(field.replace("ROUTES", routes)))
    assert "Cove Cape summer" in await list_routes(api)


@pytest.mark.slow
async def test_subscriber_learns_of_a_deleted_neighbour_and_not_of_unread_changes(caller):
    api = await TypedApi(caller.http).load_ferries(FERRY_TYPES.replace("home: Port!", "home: Port"))
    async with caller.listening() as url, connect_websocket(f"{url}/app") as socket:
        await socket.subscribe("""subscription { boatChanged(where: {home: {name: {eq: "Quay"}}}) {
            ... on SubscriptionStarted { cursor } ... on BoatChanged { matches boat { name home { name } } } } }""")
        await socket.data()
        await api.run("MATCH (p:Port) SET p.depth = 4")
        deletion = await api.mutate('deletePort(name: "Quay")')
        assert await socket.data() == {"matches": False, "boat": {"name": "Tern", "home": None}}
        await api.undo(deletion["position"])
        assert (await socket.data())["matches"]
        await caller.do("erase", selection={"ids": [(await api.ask('{ port(name: "Quay") { _id } }'))["_id"]]})
        assert not (await socket.data())["matches"]


@pytest.mark.slow
async def test_integer_id_stays_an_integer(caller):
    api = await TypedApi(caller.http).load_ferries(FERRY_TYPES.replace("no: Int!", "no: ID!"))
    assert not codes(await api.mutate('updateTrip(no: 1, input: {no: "1", ticket: 3})'))
    assert await api.run("MATCH (t:Trip {no: 1}) RETURN t.ticket") == [[3]]


async def test_constraint_of_cypher_tells_a_number_from_its_text(api):
    await api.run("CREATE CONSTRAINT FOR (b:Buoy) REQUIRE b.no IS UNIQUE")
    await api.run("UNWIND [7, '7', 7] AS no MERGE (:Buoy {no: no})")
    assert await api.run("MATCH (b:Buoy) RETURN count(b), COUNT { (:Buoy {no: 7}) }") == [[2, 1]]
    assert codes(await api.try_statement("MATCH (b:Buoy {no: 7}) SET b.no = '7'")) == ["NOT_UNIQUE"]


@pytest.mark.slow
@pytest.mark.parametrize(("is_id", "remaining"), [(True, []), (False, [[7]])])
async def test_erasure_takes_a_number_for_its_text_only_in_an_id(caller, is_id, remaining):
    api = TypedApi(caller.http)
    if is_id:
        await api.apply("type Buoy { no: ID! @unique }")
    else:
        await api.run("CREATE CONSTRAINT FOR (b:Buoy) REQUIRE b.no IS UNIQUE")
    await api.run("CREATE (:Buoy {no: 7})")
    ((time,),) = await api.run("MATCH (b:Buoy) RETURN recorded_at(b)")
    await api.run("MATCH (b:Buoy) DELETE b")
    (ids,) = await api.run("CREATE (b:Buoy {no: '7'}) RETURN id(b)")
    await caller.do("erase", selection={"ids": ids})
    assert await api.run(f"AS OF datetime'{time}' MATCH (b:Buoy) RETURN b.no") == remaining


async def test_upserts_at_once_give_one_node_and_one_relation(api):
    def upsert(season):
        route = f'{{connect: {ISLE}, properties: {{season: "{season}"}}}}'
        return api.mutate(f'upsertPort(input: {{name: "Cape", routes: [{route}]}})')

    before = await list_routes(api)
    results = await asyncio.gather(*(upsert("spring") for _ in range(6)))
    assert not any(map(codes, [*results, await upsert("autumn")]))
    assert await list_routes(api) == ["Cape Isle autumn", *before]


async def test_upsert_keeps_what_its_input_omits(api):
    await api.apply(FERRY_TYPES + "type Buoy { no: Int @unique code: ID @unique depth: Int @default(value: 5) }")
    assert codes(await api.mutate('upsertBuoy(input: {no: 1, code: "a", depth: 9})')) == []
    assert codes(await api.mutate('upsertBuoy(input: {no: 2, code: "a"}, by: CODE)')) == []
    assert codes(await api.mutate('upsertBuoy(input: {no: 3, code: "a"})')) == ["NOT_UNIQUE"]
    assert codes(await api.mutate('upsertBuoy(input: {code: "a"})')) == ["MISSING"]
    assert codes(await api.acting_for("ann", is_end_user=True).mutate("upsertBuoy(input: {no: 2})")) == []
    assert await api.run("MATCH (b:Buoy) RETURN b.no, b.depth ORDER BY b.depth") == [[2, 5], [2, 9]]


async def test_filter_counts_relations(api):
    for where, names in {
        "routes: {count: {eq: 2}}": ["Quay"],
        "routes: {count: {lt: 1}}": ["Isle"],
        "not: {routes: {count: {in: [0, 1]}}}": ["Quay"],
        "routes: {count: {gt: 2}, some: {}}": [],
        "routes: {some: {node: {routes: {count: {eq: 0}}}}}": ["Quay"],
    }.items():
        assert pluck(await api.ask(f"{{ ports(where: {{{where}}}) {{ nodes {{ name }} }} }}"), "name") == names
