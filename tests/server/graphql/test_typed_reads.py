"""Queries of the typed API: lists, relations, aggregates, computed fields, search, and the past."""

import pytest

from engine.database.read.read_view import ReadView
from tests.harness.clients.typed_api import TYPES, TypedApi, pluck
from tests.server.conftest import needs_owner


@pytest.fixture
async def api(caller):
    return await TypedApi(caller.http).load_library()


async def test_tenant_without_types_says_how_to_get_them(caller):
    error = await TypedApi(caller.http).error("{ __typename }")
    assert error["code"] == "NO_TYPEDEFS"
    assert "memql typedefs apply" in error["problems"][0]["hint"]


async def test_fields_have_their_types_and_follow_relations(api):
    tool = await api.ask("""{ tool(code: "T2") { name deposit condition uses shelf { name } _version _domain
        loans(orderBy: [{field: LENDING_QUANTITY}]) {
            edges { properties { quantity } node { due member { card } } } } } }""")
    assert tool == {
        "name": "Bar clamp", "deposit": 4.0, "condition": "GOOD", "uses": ["gluing"], "shelf": {"name": "Workshop"},
        "_version": 1, "_domain": "ORGANIZATION",
        "loans": {"edges": [
            {"properties": {"quantity": 2}, "node": {"due": "2026-05-11", "member": {"card": 2}}},
            {"properties": {"quantity": 4}, "node": {"due": "2026-05-04", "member": {"card": 1}}},
        ]},
    }  # fmt: skip
    assert await api.ask('{ tool(code: "T9") { name } }') is None
    assert (await api.error("{ tool { name } }"))["code"] == "INVALID_VALUE"


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("where: {condition: {in: [WORN, BROKEN]}}", "T3 T5"),
        ('where: {uses: {hasAny: ["doors", "holes"]}}', "T1 T3"),
        ("where: {not: {deposit: {gt: 10}}}", "T2"),
        ('where: {shelf: {name: {eq: "Garden"}}}', "T4 T5"),
        ("where: {loans: {none: {}}}", "T5"),
        ("where: {loans: {some: {properties: {quantity: {gt: 1}}}}}", "T2"),
        ('where: {loans: {every: {node: {due: {gte: "2026-05-10"}}}}}', "T3 T4 T5"),
        ("orderBy: [{field: DEPOSIT, direction: DESC}]", "T1 T3 T4 T2 T5"),
        ("orderBy: [{field: DEPOSIT, nulls: FIRST}], first: 2", "T5 T2"),
        ("orderBy: [{field: SHELF_NAME}, {field: LOANS_COUNT}]", "T5 T4 T3 T1 T2"),
        ("last: 2", "T4 T5"),
        ('search: "sander"', "T3"),
        ('search: " ", first: 2', "T1 T2"),
        ("where: {loans: {some: {node: {member: {deposits: {lt: 64}}}}}}", "T1 T2 T3"),
        ('search: "trimmer drill", orderBy: [{field: CODE}], where: {deposit: {gt: 1}}', "T1 T4"),
    ],
)
async def test_lists_are_filtered_sorted_and_searched(api, arguments, expected):
    assert pluck(await api.ask(f"{{ tools({arguments}) {{ nodes {{ code }} }} }}"), "code") == expected.split()


async def test_computed_fields_filter_with_the_nulls_of_properties(caller):
    api = TypedApi(caller.http)
    await api.apply("""enum Rig { SLOOP YAWL } type Boat @node {
        id: Int! crew: Int berths: Int
        isFull(spare: Int = 0): Boolean
            @cypher(statement: "RETURN this.crew + $spare >= this.berths AS v", columnName: "v")
        due: Date @cypher(statement: "RETURN date('2026-01-01') + duration({days: this.crew}) AS v", columnName: "v")
        seen: DateTime
            @cypher(statement: "RETURN datetime('2026-01-01T00:00Z') + duration({hours: this.id}) AS v",
                columnName: "v")
        rig: Rig @cypher(statement: "RETURN ['SLOOP', 'YAWL'][this.id - 1] AS v", columnName: "v")
        sign: String @cypher(statement: "RETURN 'a\\\\'' + toString(this.id) AS v", columnName: "v") }""")
    await api.run(
        "CREATE (:Boat {id: 1, crew: 2, berths: 2}), (:Boat {id: 2, crew: 1, berths: 4}), (:Boat {id: 3, crew: 5})"
    )
    for where, expected in {
        "isFull: {eq: true}": [1], "not: {isFull: {eq: true}}": [2], "isFull: {isNull: true}": [3],
        'due: {gt: "2026-01-02", lt: "2026-01-06"}': [1], 'seen: {gte: "2026-01-01T02:00:00Z"}': [2, 3],
        "or: [{rig: {in: [YAWL]}}, {id: {eq: 3}}]": [2, 3], 'sign: {containsIgnoreCase: "A\'2"}': [2],
    }.items():  # fmt: skip
        assert pluck(await api.ask(f"{{ boats(where: {{{where}}}) {{ nodes {{ id }} }} }}"), "id") == expected, where


async def test_pages_continue_in_their_snapshot_and_changes_keep_the_order(api):
    query = "query ($after: String) { tools(first: 3, after: $after) { nodes { code } pageInfo { endCursor } } }"
    first = await api.ask(query)
    await api.run("MATCH (t:Tool) WHERE t.code IN ['T1', 'T4'] SET t.code = t.code + 'x'")
    assert pluck(await api.ask(query, after=first["pageInfo"]["endCursor"]), "code") == ["T4", "T5"]
    assert pluck(await api.ask(query), "code") == ["T1x", "T2", "T3"]
    other = "query ($after: String) { tools(after: $after, orderBy: [{field: NAME}]) { totalCount } }"
    assert (await api.error(other, after=first["pageInfo"]["endCursor"]))["code"] == "BAD_CURSOR"


async def test_aggregates_cover_nodes_and_relations_of_each_list(api):
    page = await api.ask("""{ tools(where: {code: {in: ["T2", "T5"]}}) { nodes { loans(first: 0) { aggregate {
        count due { min max } properties { quantity { sum avg } }
        groups(by: [MEMBER_NAME]) { nodes { keys { value } properties { quantity { max } } } } } } } } }""")
    lent, unused = (each["aggregate"] for each in pluck(page, "loans"))
    assert lent == {
        "count": 2, "due": {"min": "2026-05-04", "max": "2026-05-11"}, "properties": {"quantity": {"sum": 6, "avg": 3}},
        "groups": {"nodes": [
            {"keys": [{"value": "Ilse"}], "properties": {"quantity": {"max": 4}}},
            {"keys": [{"value": "Tomo"}], "properties": {"quantity": {"max": 2}}},
        ]},
    }  # fmt: skip
    assert unused == {
        "count": 0, "due": {"min": None, "max": None}, "properties": {"quantity": {"sum": 0, "avg": None}},
        "groups": {"nodes": []},
    }  # fmt: skip


async def test_computed_fields_take_arguments_return_nodes_and_can_be_sorted_by(api):
    tool = await api.ask(
        '{ tool(code: "T1") { all: lentWith { code shelf { name } } one: lentWith(limit: 1) { code } } }'
    )
    assert [each["code"] for each in tool["all"]] == ["T2", "T3"]
    assert (tool["all"][0]["shelf"], tool["one"]) == ({"name": "Workshop"}, [{"code": "T2"}])
    page = await api.ask(
        "{ members(orderBy: [{field: DEPOSITS}]) { nodes { deposits } aggregate { deposits { sum } } } }"
    )
    assert (pluck(page, "deposits"), page["aggregate"]) == ([63, 66], {"deposits": {"sum": 129}})


async def test_history_has_who_changed_it_why_and_the_relations_of_that_time(api):
    position = (await api.ask("{ tools { position } }"))["position"]
    await api.acting_for("ann").ask("""mutation { updateTool(code: "T1", reason: "new battery",
        input: {deposit: 35, shelf: {connect: {name: "Garden"}}}) { __typename } }""")
    tool = await api.ask(
        '{ tool(code: "T1") { history { totalCount nodes { actor reason node { deposit shelf { name } } } } } }'
    )
    assert tool["history"] == {"totalCount": 2, "nodes": [
        {"actor": "local", "reason": None, "node": {"deposit": 30, "shelf": {"name": "Workshop"}}},
        {"actor": "ann", "reason": "new battery", "node": {"deposit": 35, "shelf": {"name": "Garden"}}},
    ]}  # fmt: skip
    query = "query ($then: Position!) { members(asOf: {position: $then}) { nodes { deposits } } }"
    assert pluck(await api.ask(query, then=position), "deposits") == [66, 63]


async def test_version_from_before_its_type_is_a_clear_error(api):
    await api.run("MATCH (m:Member) SET m.town = 'Ely'")
    await api.apply(TYPES.replace("card: Int! @unique", "card: Int! @unique town: String!"), force=True)
    body = await api.post("{ member(card: 1) { history { nodes { node { town } } } } }")
    assert pluck(body["data"]["member"]["history"], "node") == [None, {"town": "Ely"}]
    assert body["errors"][0]["extensions"]["code"] == "TYPE_VIOLATION"


async def test_single_node_costs_one_so_that_four_levels_fit(api):
    query = "{ members { nodes { loans { nodes { tools { nodes { shelf { name } } } } } } } }"
    assert len((await api.ask(query))["nodes"]) == 2
    assert (await api.error(query.replace("members", "members(first: 200)")))["code"] == "COST_EXCEEDED"


@needs_owner
async def test_level_is_one_batch(api, monkeypatch):
    calls, expand = [], ReadView.expand
    monkeypatch.setattr(ReadView, "expand", lambda *arguments: calls.append(arguments[3]) or expand(*arguments))
    await api.ask(
        "{ members { nodes { loans { nodes { tools { aggregate { count } nodes { shelf { name } } } } } } } }"
    )
    assert calls == [["TOOK"], ["INCLUDES"], ["KEPT_ON"]]


async def test_names_of_the_user_win_over_generated_ones(caller):
    api = TypedApi(caller.http)
    await api.apply("""
        type Error { id: Int! @unique, history: String, count: Int, and: Boolean, class: Order }
        type Position { reason: String! @unique, errors: [Error!]! @relationship(type: "HAS", direction: OUT) }
        type Actor { kind: String, weight: Float }
        type ErrorFilter { from: Date, valid_from: DateTime }
        type Subscription { name: String }
        type Conflict { name: String }
        enum Order { mro None }
    """)
    create = """mutation {
        createPosition(input: {reason: "a", errors: [{create: {id: 7, history: "h", count: 2, class: mro}}]}) {
        ... on PositionPayload { position position_ { reason } } } }"""
    assert (await api.ask(create))["position_"] == {"reason": "a"}
    assert (await api.error(create))["code"] == "NOT_UNIQUE"
    position = await api.ask("""{ position(reason_: "a") { errors(where: {and_: [{id: {eq: 7}}], class: {eq: mro}}) {
        aggregate { count_ count { sum } } nodes { id class history history_ { totalCount } } } } }""")
    assert position["errors"] == {
        "aggregate": {"count_": 1, "count": {"sum": 2}},
        "nodes": [{"id": 7, "class": "mro", "history": "h", "history_": {"totalCount": 1}}],
    }


async def test_every_scalar_is_stored_with_its_type_and_can_be_filtered(caller):
    values = {
        "ID": "a", "Boolean": True, "BigInt": "9007199254740993", "Float": 1.5, "Date": "2026-03-14",
        "DateTime": "2026-03-14T09:26:53Z", "LocalDateTime": "2026-03-14T09:26:53", "Time": "09:26:53+01:00",
        "LocalTime": "09:26:53", "Duration": "P1DT2H",
    }  # fmt: skip
    api, names = TypedApi(caller.http), " ".join(f"a{name} all{name}" for name in values)
    await api.apply(f"type Sample {{ metadata: JSON {' '.join(f'a{it}: {it} all{it}: [{it}!]' for it in values)} }}")
    given = {f"a{name}": it for name, it in values.items()} | {f"all{name}": [it] for name, it in values.items()}
    given["metadata"] = {"a": [1]}
    create = "mutation ($i: SampleCreateInput!) { createSample(input: $i) { ... on Receipt { ids } } }"
    await api.ask(create, i=given)
    where = {f"a{name}": {"eq": it} for name, it in values.items()}
    where |= {f"all{name}": {"has": it} for name, it in values.items()}
    page = await api.ask(
        f"query ($w: SampleFilter) {{ samples(where: $w) {{ nodes {{ metadata {names} }} }} }}", w=where
    )
    assert page["nodes"] == [given]
    assert await api.run("MATCH (s:Sample) RETURN s.aDate + s.aDuration, s.aBigInt % 10") == [["2026-03-15", 3]]
