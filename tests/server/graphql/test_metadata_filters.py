"""Filters on metadata and role, which memories and facts inherit from their events, and events from their stream."""

import json

import pytest

from engine.model.principal import Principal
from tests.harness.hash_embedder import HashEmbedder

LISTS = """
    query ($where: ItemFilter) {
        memories(where: $where, waitForMemories: true, first: 200) { nodes { text } }
        facts(where: $where) { nodes { text } }
    }
"""
SEARCH = """
    query ($input: SearchInput!) {
        search(input: $input) { nodes { ... on Memory { text } } }
        promptContext(input: $input) { text }
    }
"""
ERASE = "mutation ($id: ID!) { erase(input: {selection: {ids: [$id]}}) { ... on ErasePayload { purged } } }"
BLUE, RED = "The deploy notes are in the blue folder.", "The deploy notes are in the red drawer."
TARTU = "Rook lives in Tartu"


@pytest.fixture
async def server(open_server):
    async with open_server(HashEmbedder(), consolidate=True) as caller:
        yield caller


def in_project(name):
    return {"metadata": [{"path": ["project"], "eq": name}]}


async def record(caller, content, stream="talk", **event):
    events = [{"content": content, "author": "Rook", **event}]
    return (await caller.do("recordEvents", stream={"key": stream}, events=events))["ids"][0]


async def read_texts(caller, field, where):
    return [node["text"] for node in (await caller.ask(LISTS, None, where=where))[field]["nodes"]]


async def read_facts(caller, where):
    await caller.ask(LISTS)
    return await read_texts(caller, "facts", where)


async def query(caller, text):
    document = "query ($text: String!) { memql(query: $text) { ... on MemqlResult { rows } } }"
    return [row[0] for row in (await caller.ask(document, None, text=text))["memql"]["rows"]]


async def test_search_and_context_have_only_what_the_filter_keeps(server):
    await record(server, BLUE, role="user", metadata={"project": "kiln"})
    await record(server, RED, role="assistant", metadata={"project": "loom"})
    for where in (in_project("kiln"), {"role": {"eq": "user"}}):
        data = await server.ask(SEARCH, None, input={"text": "deploy notes", "where": where, "waitForMemories": True})
        assert data["search"]["nodes"] == [{"text": BLUE}]
        assert BLUE in data["promptContext"]["text"]
        assert RED not in data["promptContext"]["text"]
    for condition in ("m.metadata.project = 'kiln'", "m.role = 'user'"):
        assert await query(server, f"SEARCH m:Memory MATCHES 'deploy notes' WHERE {condition} RETURN m.text") == [BLUE]


async def test_events_inherit_the_short_entries_that_their_stream_has_then(server):
    await server.do("createStream", name="talk", metadata={"project": "kiln", "agent": "a", "notes": "x" * 5_000})
    await record(server, BLUE, metadata={"agent": "b"})
    await server.do("correctItem", key="talk", kind="Stream", set={"metadata": {"project": "loom"}})
    await record(server, RED)
    await server.ask(LISTS)
    for kind in ("Event", "Memory"):
        metadata = await query(server, f"MATCH (n:{kind}) RETURN n.metadata ORDER BY n.valid_from")
        assert metadata == [{"project": "kiln", "agent": "b"}, {"project": "loom"}]


async def test_fact_belongs_to_the_projects_of_its_remaining_events(server):
    events = {
        name: await record(server, "I live in Tartu.", name, role="user", metadata={"project": name, name: True})
        for name in ("kiln", "loom", "forge")
    }
    for where in (*map(in_project, events), {"role": {"eq": "user"}}, {"not": in_project("mill")}):
        assert await read_facts(server, where) == [TARTU]
    mixed = {"metadata": [{"path": ["kiln"], "eq": True}, {"path": ["loom"], "eq": True}]}
    for where in (in_project("mill"), mixed, {"not": in_project("kiln")}):
        assert await read_facts(server, where) == []
    await server.ask(ERASE, None, id=events["kiln"])
    await server.do("forgetItem", id=events["loom"])
    assert [await read_facts(server, in_project(name)) for name in events] == [[], [], [TARTU]]
    versions = await query(server, "MATCH (n) WITH HISTORY WHERE n.kind <> 'Stream' RETURN n.metadata")
    assert "kiln" not in json.dumps(versions)


async def test_events_that_the_caller_may_not_see_pass_nothing_on(caller):
    ann, bob = (caller.acting_as(Principal(name)) for name in ("ann", "bob"))
    event = await record(ann, BLUE, metadata={"project": "kiln"})
    await ann.do(
        "remember", text=BLUE, domain="ORGANIZATION", links=[{"kind": "DERIVED_FROM", "target": {"id": event}}]
    )
    document = "query ($where: ItemFilter) { memories(where: $where) { totalCount } }"
    counts = [(await each.ask(document, None, where=in_project("kiln")))["memories"] for each in (ann, bob)]
    assert counts == [{"totalCount": 1}, {"totalCount": 0}]


VALUES = [None, 1, 1.0, 2.5, 2**60, True, "1", "ab", "b", ["ab"], [1], {"b": 1}, {"$date": "x"}]
CONDITIONS = [
    ("eq", 1, "= 1"), ("eq", True, "= true"), ("eq", {"b": 1}, "= {b: 1}"), ("eq", ["ab"], "= ['ab']"),
    ("ne", "ab", "<> 'ab'"), ("in", [1, "b"], "IN [1, 'b']"), ("in", [], "IN []"), ("gt", 1, "> 1"),
    ("gte", "ab", ">= 'ab'"), ("lt", 2.5, "< 2.5"), ("lte", 2**60, f"<= {2**60}"), ("isNull", True, "IS NULL"),
    ("isNull", False, "IS NOT NULL"), ("startsWith", "a", "STARTS WITH 'a'"),
]  # fmt: skip


@pytest.mark.slow
async def test_operators_are_those_of_memql(caller):
    """With enough items for columns. A map that is no property of an item has none, so it is the reference."""
    await caller.do("remember", text="no metadata")
    for number, value in enumerate(VALUES * 6):
        await caller.do("remember", text=str(number), metadata={"a": value, **({"$b": 1} if number % 2 else {})})
    document = "query ($where: ItemFilter) { memories(where: $where, first: 100) { nodes { text } } }"
    for name, operand, text in CONDITIONS:
        where = {"metadata": [{"path": ["a"], name: operand}]}
        for filter_, negation in ((where, ""), ({"not": where}, "NOT")):
            expected, actual = [
                sorted(await query(caller, f"MATCH (m:Memory) WHERE {negation} ({value} {text}) RETURN m.text"))
                for value in ("properties(m).metadata.a", "m.metadata.a")
            ]
            nodes = (await caller.ask(document, None, where=filter_))["memories"]["nodes"]
            assert sorted(node["text"] for node in nodes) == actual == expected, (negation, text)
    nested = await caller.ask(document, None, where={"metadata": [{"path": ["a", "b"], "eq": 1}]})
    assert len(nested["memories"]["nodes"]) == 6


@pytest.mark.parametrize(
    ("condition", "code", "place"),
    [
        ({"path": [], "eq": 1}, "INVALID_VALUE", ".path"),
        ({"path": ["a"]}, "MISSING", ""),
        ({"path": ["a"], "eq": None}, "INVALID_VALUE", ".eq"),
        ({"path": ["a"], "gt": [1]}, "INVALID_TYPE", ".gt"),
        ({"path": ["a"], "eq": 2**63}, "INVALID_TYPE", ".eq"),
    ],
)
async def test_invalid_condition_is_refused_with_its_place(caller, condition, code, place):
    await caller.do("remember", text="tea")
    document = "query ($where: ItemFilter) { memories(where: $where) { totalCount } }"
    (error,) = await caller.errors(document, None, where={"metadata": [condition]})
    (problem,) = error["extensions"]["problems"]
    assert (problem["code"], problem["place"]) == (code, f"where.metadata[0]{place}")


async def test_memories_without_copies_of_role_and_metadata_are_found(caller):
    """They have the id of their event as key, and neither role nor metadata."""
    event = await record(caller, BLUE, role="user", metadata={"project": "kiln"})
    await caller.do("remember", text=BLUE, externalKey=event, links=[{"kind": "DERIVED_FROM", "target": {"id": event}}])
    document = "query ($where: ItemFilter) { memories(where: $where) { totalCount } }"
    where = in_project("kiln") | {"role": {"eq": "user"}}
    assert (await caller.ask(document, None, where=where))["memories"]["totalCount"] == 1
