"""Type definitions as projects write them for `@neo4j/graphql`."""

import pytest
from graphql import build_schema

from memql.catalog.catalog import Catalog
from server.typedefs.parser import parse_typedefs
from server.typedefs.reviews import list_stored_errors, review_change
from tests.harness.clients.typed_api import TypedApi, codes

VERSION_3 = """
    type Event {
        code: ID! @id(autogenerate: false)
        createdAt: DateTime! @timestamp(operations: [CREATE])
        changedAt: DateTime @timestamp(operations: [UPDATE])
        boats: [Boat] @relationship(type: "HAS", direction: OUT, properties: "Entry", queryDirection: DIRECTED_ONLY)
    }
    extend type Event {
        size: Size @cypher(statement: "MATCH (this)-->(b) RETURN {boats: count(b)}")
        others: Int @cypher(statement: "MATCH (e:Event) WHERE e <> this RETURN count(e);")
    }
    interface Entry { id: ID! @id, at: Time! @timestamp }
    type Boat @node(label: "Vessel", plural: "fleet") @exclude(operations: [UPDATE, DELETE])
    @access(update: STAFF, delete: STAFF) {
        name: String! @unique(constraintName: "names")
    }
    type Size @exclude { boats: Int! }
    extend type Query { latest: Event @cypher(statement: "MATCH (e:Event) RETURN e ORDER BY e.createdAt DESC") }
"""


async def read_schema(api):
    return build_schema((await api.ask("{ typedefs { schema } }", "/graphql"))["schema"])


@pytest.mark.slow
async def test_file_of_version_3_gives_a_working_api(caller):
    api = TypedApi(caller.http)
    await api.apply(VERSION_3)
    assert codes(await api.mutate('createEvent(input: {code: "cup", boats: [{create: {name: "Tern"}}]})')) == []
    assert await api.run("MATCH (e:MyEvent)-->(b:Vessel) RETURN e.code, b.name") == [["cup", "Tern"]]

    query = "{ latest { createdAt changedAt others size { boats } boats { edges { properties { id at } } } } }"
    created = await api.ask(query)
    assert (created["changedAt"], created["others"], created["size"]) == (None, 0, {"boats": 1})
    assert created["boats"]["edges"][0]["properties"]["at"][:8] == created["createdAt"][11:19]
    assert codes(await api.mutate('updateEvent(code: "cup", input: {code: "race"})')) == []
    changed = await api.ask(query)
    assert changed["changedAt"] > changed["createdAt"] == created["createdAt"]

    schema = await read_schema(api)
    assert set(schema.query_type.fields) == {"event", "events", "boat", "fleet", "latest"}
    assert {name for name in schema.mutation_type.fields if "Event" not in name} == {"createBoat", "createFleet"}
    for name in ("EventCreateInput", "EventUpdateInput"):
        assert set(schema.get_type(name).fields) == {"code", "boats"}


@pytest.mark.slow
async def test_api_can_be_without_mutations_and_subscriptions(caller):
    api = TypedApi(caller.http)
    await api.apply("""
        extend schema @mutation(operations: []) @subscription(events: [])
        type Boat @node(domain: ORGANIZATION) @query(aggregate: false) { name: String }
        type Port @node(team: "pilots") @query(read: false) { name: String }
    """)
    schema = await read_schema(api)
    assert set(schema.query_type.fields) == {"boat", "boats"}
    assert "aggregate" not in schema.get_type("BoatConnection").fields
    assert await api.ask("{ boats { totalCount } }") == {"totalCount": 0}
    for operation in ("mutation { createBoat(input: {}) { __typename } }", "subscription { __typename }"):
        assert (await api.error(operation))["code"] == "GRAPHQL_INVALID"


def test_what_is_missing_comes_in_one_list():
    guarded = " ".join(f"type T{number} @authorization(filter: []) {{ a: Int }}" for number in range(30))
    refusal = parse_typedefs(f"""{guarded}
        interface Named {{ name: String }}
        type Boat implements Named {{ name: String @populatedBy(callback: "name"), photo: Upload }}
        scalar Upload
        type Mutation {{ signIn(password: String!): String }}
        type Subscription {{ launched: Boat }}
    """)
    advice = ["`@access`", "one field for each type", "`@default`", "`String`", "`@cypher`", "`boatChanged`"]
    for line, (problem, expected) in enumerate(zip(refusal.problems, advice, strict=True), 1):
        assert problem.span.line == line
        assert expected in problem.hint


@pytest.mark.slow
async def test_operation_that_only_the_api_would_lack_is_refused(caller):
    api = TypedApi(caller.http)
    for directives, rule in (
        ("@node @mutation(operations: [])", "create: STAFF, update: STAFF, delete: STAFF"),
        ("@node @exclude(operations: [UPDATE, DELETE]) @access(update: STAFF)", "delete: STAFF"),
        ("@node(domain: ORGANIZATION) @query(read: false)", "read: USER"),
        ("@node(domain: ORGANIZATION) @exclude", "read: USER"),
    ):
        result = await api.try_types(f"type Boat @node {{ name: String }}\ntype Fine {directives} {{ cents: Int }}")
        (problem,) = result["problems"]
        assert ("`Fine`" in problem["message"], problem["line"]) == (True, 2)
        assert f"@access({rule})" in problem["hint"]

    assert codes(await api.try_types("extend schema @mutation(operations: []) type Fine @node { cents: Int }"))

    await api.apply("""
        type Fine @node @mutation(operations: [CREATE]) @access(update: STAFF, delete: STAFF) { cents: Int }
        type Port @node(domain: ORGANIZATION) @mutation(operations: []) { name: String }
    """)
    ann = api.acting_for("ann", is_end_user=True)
    await ann.run("CREATE (:Fine {cents: 500})")
    assert codes(await ann.try_statement("MATCH (f:Fine) SET f.cents = 0")) == ["ACCESS_DENIED"]
    assert codes(await ann.try_statement("CREATE (:Port {domain: 'organization'})"))


def test_stored_file_with_an_unprotected_operation_stays_valid_and_is_named():
    text = "type Fine @node @mutation(operations: []) { cents: Int }"
    types = parse_typedefs(text)
    catalog = Catalog(typedefs=text)

    (error,) = list_stored_errors(catalog)
    assert "`Fine`" in error
    assert review_change(catalog, types, types).warnings == [error]
