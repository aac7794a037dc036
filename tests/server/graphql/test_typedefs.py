"""Type definitions are checked against a tenant's data and clients, hold for every write, and can be undone."""

import json

import pytest

from server.config.request_limits import RequestLimits
from server.graphql.execution.documents import document_id
from tests.harness.clients.typed_api import TYPES, TypedApi, codes
from tests.server.conftest import HAS_REPLICAS

INFER = "{ typedefs { inferred } }"


@pytest.fixture
async def api(caller):
    return await TypedApi(caller.http).load_library()


@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("CREATE (:Member)", "`Member.card` is `Int!`, but the property `card` is missing"),
        ("MATCH (m:Member {card: 1}) REMOVE m.name", "`name` is missing"),
        ("MATCH (m:Member {card: 1}) SET m.card = '1'", "`card` is '1'"),
        ("MATCH (m:Member {card: 1}) SET m.card = 2147483648", "`card` is 2147483648"),
        ("MATCH (m:Member {card: 1}) SET m.card = 2", "another `Member` has `card` = 2"),
        ("MATCH (t:Tool) SET t.condition = 'good'", "`Tool.condition` is `Condition!`"),
        ("MATCH (t:Tool) SET t.uses = ['a', null]", "`Tool.uses` is `[String!]`"),
        ("MATCH (l:Loan) SET l.due = 'soon'", "`Loan.due` is `Date!`"),
        ("MATCH (s:Shelf) SET s:Member", "`Member.card`"),
        ("MATCH (t:Tool), (s:Shelf) CREATE (t)-[:TOOK]->(s)", "don't allow (:Tool)-[:TOOK]->(:Shelf)"),
        ("MATCH (m:Member) CREATE (m)-[:TOOK]->()", "don't allow (:Member)-[:TOOK]->()"),
        ("MATCH (m:Member) REMOVE m:Member", "don't allow ()-[:TOOK]->(:Loan)"),
        ("MATCH (l:Loan), (t:Tool) CREATE (l)-[r:INCLUDES]->(t) REMOVE r.quantity", "`Lending.quantity` is `Int!`"),
        ("MATCH ()-[r:INCLUDES]->() SET r.quantity = 1.5", "`quantity` is 1.5"),
        ("MATCH (t:Tool), (s:Shelf) MERGE (t)-[:KEPT_ON]->(s)", "`Tool.shelf` is a single node"),
    ],
)
async def test_types_hold_for_cypher(api, statement, expected):
    assert expected in (await api.try_statement(statement))["problems"][0]["message"]


async def test_what_no_type_describes_stays_free(api):
    await api.run("MATCH (m:Member) SET m.hobby = 3, m:Volunteer CREATE (m)-[:LIKES]->(:Song)-[:TOOK]->(:Prize)")
    await api.run(
        "MATCH (t:Tool {code: 'T1'})-[r:KEPT_ON]->(), (s:Shelf {name: 'Garden'}) DELETE r CREATE (t)-[:KEPT_ON]->(s)"
    )
    await api.run("MERGE (m:Member {card: 3}) SET m.name = 'Ruta'")
    assert await api.run("CREATE (s:Shelf {name: 'Attic'}) RETURN s.domain") == [["organization"]]


async def test_undo_of_data_keeps_to_the_types(caller):
    api = TypedApi(caller.http)
    await api.run("CREATE (:Boat)")
    named = await api.try_statement("MATCH (b:Boat) SET b.name = 'Tern'")
    await api.apply("type Boat { name: String! }")
    assert codes(await api.undo(named["position"])) == ["TYPE_VIOLATION"]


async def test_data_that_does_not_fit_is_shown_at_its_field(caller):
    api = await TypedApi(caller.http).load_library(has_types=False)
    await api.run("CREATE (:Member {card: 1, name: 'Twin'})-[:TOOK]->(:Shelf {name: 'Odd'})")
    text = TYPES.replace("deposit: Float", "deposit: Float!")
    for options in ({}, {"dryRun": True}):
        problems = (await api.try_types(text, **options))["problems"]
        lines = [text.splitlines()[each["line"] - 1].split(":")[0].strip() for each in problems]
        assert (lines, set(codes({"problems": problems}))) == (["card", "loans", "deposit"], {"DATA_MISMATCH"})
        assert "Wheelbarrow" in problems[2]["message"]
    assert (await api.error("{ __typename }"))["code"] == "NO_TYPEDEFS"


async def test_change_says_what_it_breaks_and_can_be_previewed_and_undone(api):
    assert not (await api.apply(TYPES))["isChanged"]
    await api.ask("query Deposits { tools { nodes { deposit } } }")
    await api.ask("query Names { tools { nodes { name } } }")
    await api.apply(f"{TYPES} # The operations are still known after another change.")
    renamed = TYPES.replace("deposit: Float", "pledge: Float")
    preview = await api.apply(renamed, dryRun=True)
    assert preview["additions"] == ["Tool.pledge"]
    assert "Tool.deposit was removed." in [each.removeprefix("Field ") for each in preview["breakingChanges"]]
    known = [] if HAS_REPLICAS else ["query Deposits"]  # The owner doesn't know what was read from a copy.
    assert [each.partition(":")[0] for each in preview["brokenOperations"]] == known
    assert set(codes(await api.try_types(renamed))) == {"BREAKING_CHANGE"}
    first = await api.apply(renamed, force=True)
    assert await api.ask('{ tool(code: "T2") { pledge } }') == {"pledge": 4}
    second = await api.apply(None, force=True)
    await api.run("CREATE (:Member {card: 9})")
    assert codes(await api.undo(first["position"])) == ["CHANGED"]
    assert codes(await api.undo(second["position"])) == ["DATA_MISMATCH"]
    await api.run("MATCH (m:Member {card: 9}) DELETE m")
    assert codes(await api.acting_for("ann").undo(second["position"])) == ["NOT_FOUND"]
    assert not codes(await api.undo(second["position"])) + codes(await api.undo(first["position"]))
    assert await api.ask('{ tool(code: "T2") { deposit } }') == {"deposit": 4}


@pytest.mark.parametrize(
    ("type_", "statement", "expected"),
    [
        ("Int", "RETURN this.name AS x", "returns string, which is no `Int`"),
        ("Int", "MATCH (this)-->()-->(t:Tool) RETURN sum(t.deposit_eur) AS x", "returns float, which is no `Int`"),
        ("Int", "RETURN this.hobby AS x", "returned 'kites', which is no `Int`"),
        ("[Shelf!]!", "MATCH (this)-->(l:Loan) RETURN l AS x", "returns Loan"),
        ("Int!", "RETURN null AS x", "returned null"),
        ("String", "RETURN this.nmae AS x", "nmae"),
        ("Int", "RETURN this.name - 1 AS x", "`-`"),
        ("Int", "RETURN 1 AS y", "`x`"),
        ("Int", "RETURN $jwt.age AS x", "`$jwt`"),
        ("Int", "SET this.card = 1 RETURN 1 AS x", "Member.x"),
        ("Int", "RETURN 1 AS y } CALL { RETURN 1 AS x", "Member.x"),
    ],
)
async def test_computed_fields_are_checked_when_applied(api, type_, statement, expected):
    await api.run("MATCH (m:Member) SET m.hobby = 'kites'")
    field = f'x: {type_} @cypher(statement: "{statement}", columnName: "x")'
    text = TYPES.replace("card: Int! @unique", f"card: Int! @unique\n{field}")
    problem = (await api.try_types(text))["problems"][0]
    assert expected in problem["message"]
    assert text.splitlines()[problem["line"] - 1] == field


@pytest.mark.parametrize(
    ("text", "code", "line"),
    [
        ("type A { a: Int }\n" + "# comment\n" * 20_000, "LIMIT_EXCEEDED", 10_000),
        ("".join(f"type T{n} {{ a: Int }}\n" for n in range(300)), "LIMIT_EXCEEDED", 201),
        ("type A {\n" + "".join(f"a{n}: Int\n" for n in range(300)) + "}", "LIMIT_EXCEEDED", 202),
        ('\ntype Task @node(labels: ["Task"]) { title: String }', "INVALID_TYPEDEFS", 2),
    ],
    ids=["characters", "types", "fields", "built-in kind"],
)
async def test_file_beyond_what_the_tenant_allows_is_refused_with_its_line(caller, text, code, line):
    (problem,) = (await TypedApi(caller.http).try_types(text))["problems"]
    assert (problem["code"], problem["line"]) == (code, line)


async def test_only_administrators_apply_and_infer_types(api):
    for document in (INFER, "mutation { applyTypedefs(input: {text: null}) { __typename } }"):
        assert (await api.acting_for("ann").post(document, "/graphql"))["errors"][0]["extensions"][
            "code"
        ] == "FORBIDDEN"


async def test_inferred_file_fits_untidy_data(caller):
    api = TypedApi(caller.http)
    await api.run("""
        CREATE (a:`Order line`:Date {id: 1, `Größe (cm)`: 1, mixed: 'a', tags: ['x'], big: 5000000000, at: datetime()}),
            (b:`Order line` {id: 2, `Größe (cm)`: 1.5, mixed: 2, tags: [], _old: true}),
            (c:Person), (d:People {sku: 'a'}), (a)-[:NEXT {weight: 2}]->(b),
            (a)-[:`made by`]->(c), (b)-[:`made by`]->(c), (c)-[:SAW]->(), (c)-[:SAW]->(d)""")
    await caller.store_kind("Boat", {"length": "integer"})
    text = (await api.ask(INFER, "/graphql"))["inferred"]
    await api.apply(text)
    assert '"SAW" is left out' in text
    page = await api.ask("{ orderLines { nodes { id grosseCm mixed tags big person { _version } } } }")
    assert page["nodes"][0] == {
        "id": 1, "grosseCm": 1.0, "mixed": "a", "tags": ["x"], "big": "5000000000", "person": {"_version": 1},
    }  # fmt: skip
    assert await api.ask("{ orderLine(id: 2) { old } }") == {"old": True}
    assert await api.ask("{ boats { aggregate { length { sum } } } }") == {"aggregate": {"length": {"sum": 0}}}


async def test_trusted_documents_of_the_typed_api_are_in_their_own_folder(open_server, tmp_path):
    document = "query Count { tools { totalCount } }"
    (tmp_path / "documents" / "app").mkdir(parents=True)
    (tmp_path / "documents" / "app" / "documents.json").write_text(json.dumps({document_id(document): document}))
    async with open_server(requests=RequestLimits(documents=tmp_path / "documents", documents_only=True)) as caller:
        api = await TypedApi(caller.http).load_library()
        assert await api.acting_for("ann").ask(document_id(document)) == {"totalCount": 5}
        assert (await api.acting_for("ann").error("{ loans { totalCount } }"))["code"] == "DOCUMENT_NOT_TRUSTED"
        assert "query Count: there are no types" in (await api.apply(None, dryRun=True))["brokenOperations"]
