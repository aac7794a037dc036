"""Mutations of the typed API: they create, connect, change and delete as a whole or not at all."""

import asyncio
import uuid

import pytest

from tests.harness.clients.typed_api import PROBLEMS, TypedApi, codes, pluck

LOAN = "id member { name } tools { edges { node { code } properties { quantity } } }"


@pytest.fixture
async def api(caller):
    return await TypedApi(caller.http).load_library()


async def mutate(api, field, selection=""):
    return await api.ask(f"mutation {{ {field} {{ {PROBLEMS} ... on Receipt {{ position repeated }} {selection} }} }}")


async def change_loan(api, changes):
    result = await mutate(
        api, f'updateLoan(id: "first", input: {changes})', f"... on LoanPayload {{ loan {{ {LOAN} }} }}"
    )
    return codes(result) or (result["loan"]["member"]["name"], list_tools(result["loan"]))


def list_tools(loan):
    return {edge["node"]["code"]: edge["properties"]["quantity"] for edge in loan["tools"]["edges"]}


async def test_node_is_created_with_its_relations_defaults_and_id(api):
    result = await mutate(api, """createLoan(input: {due: "2026-07-01",
        member: {create: {card: 3, name: "Ruta"}}, tools: [
        {connect: {code: "T1"}}, {create: {code: "T6", name: "Ladder"}, properties: {quantity: 2}}]})""",
        f"... on LoanPayload {{ loan {{ {LOAN} }} }}")  # fmt: skip
    assert uuid.UUID(result["loan"]["id"]).version == 4
    assert (result["loan"]["member"], list_tools(result["loan"])) == ({"name": "Ruta"}, {"T1": 1, "T6": 2})
    rows = await api.run("MATCH (t:Tool {code: 'T6'})<--(l) RETURN t.condition, t.domain, l.domain, l.due.month")
    assert rows == [["GOOD", "organization", "user", 7]]


@pytest.mark.parametrize(
    ("relations", "code", "place"),
    [
        ('member: {connect: {card: 1}}, tools: [{connect: {code: "T1"}}, {connect: {code: "T9"}}]',
         "NOT_FOUND", "input.tools[1].connect"),
        ('member: {create: {card: 2, name: "Twin"}}', "NOT_UNIQUE", "input.member.create"),
        ('tools: [{connect: {code: "T1"}}]', "MISSING", "input.member"),
        ("member: {}", "INVALID_VALUE", "input.member"),
    ],
)  # fmt: skip
async def test_refused_part_writes_nothing(api, relations, code, place):
    before = await api.run("MATCH (n) RETURN count(n)")
    (problem,) = (await mutate(api, f'createLoan(input: {{due: "2026-07-01", {relations}}})'))["problems"]
    assert (problem["code"], problem["place"]) == (code, place)
    assert await api.run("MATCH (n) RETURN count(n)") == before


async def test_nested_node_needs_no_relation_back_to_its_parent(api):
    field = 'createMembers(input: [{card: 3, name: "A", loans: [{create: {due: "2026-07-01"}}]}, {card: 4, name: "B"}])'
    result = await mutate(api, field, "... on MembersPayload { members { name loans { totalCount } } }")
    assert result["members"] == [{"name": "A", "loans": {"totalCount": 1}}, {"name": "B", "loans": {"totalCount": 0}}]


async def test_relations_are_replaced_changed_and_removed(api):
    changes = """{member: {connect: {card: 2}}, tools: [{disconnect: {code: "T1"}},
        {update: {code: "T2"}, properties: {quantity: 9}}, {connect: {code: "T5"}}]}"""
    assert await change_loan(api, changes) == ("Tomo", {"T2": 9, "T5": 1})
    assert await change_loan(api, "{member: {connect: {card: 2}}}") == ("Tomo", {"T2": 9, "T5": 1})
    assert await change_loan(api, "{member: null}") == ["MISSING"]
    assert await change_loan(api, '{tools: [{update: {code: "T1"}}]}') == ["NOT_FOUND"]
    assert await change_loan(api, '{tools: [{update: {code: "T2"}, properties: {quantity: null}}]}') == [
        "TYPE_VIOLATION"
    ]
    assert await api.run("MATCH (:Loan {id: 'first'})<-[r:TOOK]-() RETURN count(r)") == [[1]]


async def test_null_removes_what_is_not_required(api):
    result = await mutate(
        api,
        'updateTool(code: "T1", input: {deposit: null, shelf: null})',
        "... on ToolPayload { tool { name deposit shelf { name } } }",
    )
    assert result["tool"] == {"name": "Cordless drill", "deposit": None, "shelf": None}
    assert codes(await mutate(api, 'updateTool(code: "T1", input: {name: null})')) == ["TYPE_VIOLATION"]
    assert codes(await mutate(api, 'updateTool(code: "T1", input: {name: "x"}, ifVersion: 1)')) == ["VERSION_CHANGED"]


async def test_deletion_returns_the_node_and_can_be_undone(api):
    result = await mutate(api, 'deleteTool(code: "T1")', "... on ToolPayload { tool { shelf { name } } }")
    assert result["tool"] == {"shelf": {"name": "Workshop"}}
    assert await change_loan(api, "{}") == ("Ilse", {"T2": 4})
    assert codes(await mutate(api, 'deleteTool(code: "T1")')) == ["NOT_FOUND"]
    await api.undo(result["position"])
    assert await change_loan(api, "{}") == ("Ilse", {"T1": 1, "T2": 4})


async def test_repeated_request_writes_once(api):
    field = 'createLoan(input: {due: "2026-07-01", member: {connect: {card: 1}}}, idempotencyKey: "k")'
    first, second = [await mutate(api, field, "... on LoanPayload { loan { id } }") for _ in range(2)]
    assert second == {**first, "repeated": True}
    assert codes(await mutate(api, field.replace("07-01", "07-02"))) == ["KEY_REUSED"]


async def test_concurrent_moves_leave_one_relation(api):
    fields = [f'updateTool(code: "T1", input: {{shelf: {{create: {{name: "S{n}"}}}}}})' for n in range(8)]
    assert not any(map(codes, await asyncio.gather(*(mutate(api, field) for field in fields))))
    assert await api.run("MATCH (:Tool {code: 'T1'})-[r:KEPT_ON]->() RETURN count(r)") == [[1]]


async def test_users_write_their_own_nodes_under_their_own_keys(api):
    ann, bo = api.acting_for("ann", is_end_user=True), api.acting_for("bo", is_end_user=True)
    for user, name in ((ann, "Ann"), (bo, "Bo")):
        loan = '{create: {due: "2026-07-01", tools: [{connect: {code: "T1"}}]}}'
        assert not codes(await mutate(user, f'createMember(input: {{card: 7, name: "{name}", loans: [{loan}]}})'))
    assert pluck(await ann.ask("{ members { nodes { name } } }"), "name") == ["Ann"]
    assert await bo.ask("{ member(card: 7) { name } }") == {"name": "Bo"}
    assert (await api.error("{ member(card: 7) { name } }"))["code"] == "AMBIGUOUS"
    assert codes(await mutate(ann, 'updateTool(code: "T1", input: {name: "Mine"})')) == ["NOT_YOURS"]
    assert codes(await ann.try_statement("CREATE (:Shelf {name: 'Mine'})")) == ["NOT_YOURS"]


async def test_declared_kinds_and_plain_nodes_are_one_type(caller):
    api = TypedApi(caller.http)
    await api.run("CREATE (:Boat {name: 'Tern', length: 7})")
    await caller.store_kind("Boat", {"name": "string", "length": "integer"})
    await caller.do("declareRelationKind", name="TOWS")
    text = 'type Boat { name: String! @unique, length: Int, tows: Boat @relationship(type: "TOWS", direction: OUT) }'
    assert (
        "declares `length` as integer" in (await api.try_types(text.replace("Int", "Float")))["problems"][0]["message"]
    )
    await api.apply(text)
    assert not codes(
        await mutate(api, 'createBoat(input: {name: "Petrel", length: 9, tows: {connect: {name: "Tern"}}})')
    )
    assert await api.run("MATCH (b:Boat) RETURN kind(b) ORDER BY b.length") == [["Plain node"], ["Boat"]]
    page = await api.ask("{ boats(where: {length: {gt: 1}}, orderBy: [{field: NAME}]) { nodes { tows { name } } } }")
    assert pluck(page, "tows") == [{"name": "Tern"}, None]
    assert codes(await caller.refused("rememberItem", kind="Boat", properties={"length": 3})) == ["TYPE_VIOLATION"]
    duplicate = await mutate(api, 'createBoat(input: {name: "Tern"})')
    assert codes(duplicate) == ["NOT_UNIQUE"]
    assert "upsert" in duplicate["problems"][0]["hint"]
