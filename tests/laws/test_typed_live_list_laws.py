"""A list that is kept by a subscription of the typed API equals a new query, after any write."""

import random

import pytest

from tests.harness.clients.typed_api import TypedApi
from tests.harness.example_counts import count_examples, read_first_seed
from tests.harness.servers.server_process import connect_websocket

pytestmark = pytest.mark.slow

TYPES = """
    type Port @node(domain: ORGANIZATION) { no: Int! @unique, size: Int
        boats: [Boat!]! @relationship(type: "BASED_IN", direction: IN)
        routes: [Port!]! @relationship(type: "ROUTE", direction: OUT, properties: "Route") }
    type Route @relationshipProperties { size: Int }
    type Boat { no: Int! @unique, size: Int
        home: Port @relationship(type: "BASED_IN", direction: OUT)
        reach: Int! @cypher(statement: "MATCH (this)-->()-[:ROUTE]->(p) RETURN sum(p.size) AS n", columnName: "n")
        larger: Int! @cypher(statement: "MATCH (p:Port) WHERE p.size > this.size RETURN count(p) AS n", columnName: "n")
        far: Int! @cypher(statement: "MATCH (this)-[*1..3]->(p:Port) RETURN count(DISTINCT p) AS n", columnName: "n")
        port: Port @cypher(statement: "MATCH (p:Port)<--(this) RETURN p", columnName: "p") }
"""
LISTS = (
    ("{home: {size: {gt: 0}}}", "size"),
    ("{not: {home: {}}}", ""),
    ("{home: {routes: {some: {node: {size: {lt: 2}}, properties: {size: {gt: 0}}}}}}", ""),
    ("{home: {boats: {every: {size: {gt: 0}}}}}", ""),
    ("{home: {boats: {count: {gt: 1}}}}", ""),
    ("{reach: {gt: 1}}", ""),
    ("{larger: {gt: 1}}", ""),
    ("{}", "home { size boats { totalCount } }"),
    ("{}", "home { routes(orderBy: [{field: BOATS_COUNT}, {field: SIZE}], first: 1) { nodes { no } } }"),
    ("{}", "home { boats(where: {size: {gt: 0}}) { aggregate { reach { sum } } } }"),
    ("{}", "reach"),
    ("{}", "far"),
    ("{}", "port { size routes { totalCount } }"),
)
"""Filters of boats, each with a selection."""
MARKER = 99
"""The number of a boat that is in each list, and whose change tells that all earlier messages have arrived."""


async def write_at_random(rng, caller, api):
    one, other = rng.choices(range(5), k=2)
    size = rng.randrange(3)
    label = rng.choice(("Boat", "Port", "Port"))
    route = (
        f"{rng.choice(('connect', 'connect', 'update', 'disconnect'))}: {{no: {other}}}, properties: {{size: {size}}}"
    )
    mutations = (
        f"createBoat(input: {{no: {one}, size: {size}, home: {{connect: {{no: {other}}}}}}})",
        f"createPort(input: {{no: {one}, size: {size}, routes: [{{connect: {{no: {other}}}}}]}})",
        f"update{label}(no: {one}, input: {{size: {size}}})",
        f"updatePort(no: {one}, input: {{size: {size}}})",
        f"updateBoat(no: {one}, input: {{home: {{connect: {{no: {other}}}}}}})",
        f"updatePort(no: {one}, input: {{boats: [{{disconnect: {{no: {other}}}}}]}})",
        f"updatePort(no: {one}, input: {{routes: [{{{route}}}]}})",
        f"delete{label}(no: {one})",
    )
    match rng.randrange(20):
        case 0:
            await api.run(f"MATCH (n:{label} {{no: {one}}}) DETACH DELETE n")
        case 1:
            for ids in await api.run(f"MATCH (n:{label} {{no: {one}}}) RETURN id(n)"):
                await caller.do("erase", selection={"ids": ids})
        case _:
            return (await api.mutate(rng.choice(mutations))).get("position")
    return None


@pytest.mark.parametrize(("seed", "user"), [(0, None), (1, "ann")])
async def test_live_list_equals_a_new_query(caller, seed, user):
    rng = random.Random(read_first_seed() + seed)
    admin = TypedApi(caller.http)
    api = admin.acting_for(user) if user else admin
    await admin.apply(TYPES)
    await admin.run("""UNWIND range(0, 4) AS no
        CREATE (:Boat {no: no, size: no % 3, owner: ['ann', 'bo'][no / 4]})
            -[:BASED_IN]->(:Port {no: no, size: no % 3})""")
    await admin.run("MATCH (a:Port), (b:Port) WHERE (a.no + 2 * b.no) % 3 = 1 CREATE (a)-[:ROUTE {size: b.size}]->(b)")
    await api.run(f"CREATE (:Boat {{no: {MARKER}}})")

    async def read_list(query):
        return {boat["_id"]: boat for boat in (await api.ask(query))["nodes"]}

    async with (
        caller.listening() as url,
        connect_websocket(f"{url}/app", {"principal": user} if user else {}) as socket,
    ):
        queries = {}
        for condition, selection in LISTS:
            where = f"where: {{or: [{{no: {{eq: {MARKER}}}}}, {condition}]}}"
            id_ = await socket.subscribe(f"""subscription {{ boatChanged({where}) {{
                ... on SubscriptionStarted {{ cursor }}
                ... on BoatChanged {{ id matches position boat {{ _id {selection} }} }} }} }}""")
            await socket.data()
            queries[id_] = f"{{ boats({where}) {{ nodes {{ _id {selection} }} }} }}"
        lists = {id_: await read_list(query) for id_, query in queries.items()}

        last_write = None
        for step in range(count_examples(25)):
            if last_write and rng.random() < 0.3:
                last_write = (await admin.undo(last_write)).get("position")
            else:
                last_write = await write_at_random(rng, caller, admin)
            marker = await api.try_statement(f"MATCH (b:Boat {{no: {MARKER}}}) SET b.step = {step}")

            waiting = set(queries)
            while waiting:
                message = await socket.next()
                change = message["payload"]["data"]["boatChanged"]
                lists[message["id"]].pop(change["id"], None)
                if change["matches"]:
                    lists[message["id"]][change["id"]] = change["boat"]
                if change["position"] == marker["position"]:
                    waiting.remove(message["id"])
            for id_, query in queries.items():
                assert lists[id_] == await read_list(query), (step, query)
