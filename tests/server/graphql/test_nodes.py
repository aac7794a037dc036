"""Items and relations by id or name, and the provenance of each of their versions."""

import sqlite3
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from tests.server.conftest import needs_owner, needs_single_journal

PROVENANCE = "provenance { actor command reason recordedAt position }"


async def record_corrected_memory(caller: Any) -> tuple[list[str], str]:
    """Record three events with one command, and a memory that is derived from two of them and corrected once. Return
    the ids."""
    events = await caller.do(
        "recordEvents",
        stream={"key": "talk"},
        events=[{"content": f"Ada says {n}", "externalKey": f"m{n}"} for n in range(3)],
    )
    links = [{"kind": "DERIVED_FROM", "target": {"id": id_}} for id_ in events["ids"][:2]]
    (memory,) = (await caller.do("remember", text="Ada counts.", links=links))["ids"]
    await caller.do("correctItem", id=memory, set={"text": "Ada counts well."}, reason="she went on to a hundred")
    return events["ids"], memory


async def test_every_version_has_its_provenance(caller: Any) -> None:
    """That is the principal, the command, the reason and the source events. A replaced version also has the command
    that replaced it."""
    events, memory = await record_corrected_memory(caller)
    query = f"""
        query ($id: ID!) {{
            memory(id: $id) {{
                {PROVENANCE}
                origin: provenance {{ derivedFrom {{ id ... on Event {{ content stream {{ name }} }} }} }}
                history {{
                    version {PROVENANCE} provenance {{ derivedFrom {{ id }} }} retirement {{ command reason position }}
                }}
            }}
        }}
    """
    result = (await caller.ask(query, None, id=memory))["memory"]
    assert result["provenance"] | {"recordedAt": None} == {
        "actor": "local", "command": "correctItem", "reason": "she went on to a hundred", "recordedAt": None,
        "position": 3,
    }  # fmt: skip
    assert result["origin"]["derivedFrom"] == [
        {"id": events[n], "content": f"Ada says {n}", "stream": {"name": "talk"}} for n in range(2)
    ]
    first, second = result["history"]
    assert (first["provenance"]["command"], first["provenance"]["reason"]) == ("remember", None)
    assert first["provenance"]["recordedAt"] < second["provenance"]["recordedAt"]
    assert [each["id"] for each in first["provenance"]["derivedFrom"]] == events[:2]
    assert first["retirement"] == {"command": "correctItem", "reason": "she went on to a hundred", "position": 3}
    assert second["retirement"] is None


async def test_retirement_is_unknown_to_earlier_reads(caller: Any) -> None:
    """A read as of an earlier position returns the item as it was then."""
    _, memory = await record_corrected_memory(caller)
    (ada,) = (await caller.do("rememberEntity", name="Ada"))["ids"]
    (relation_id,) = (await caller.do("link", source={"id": memory}, kind="MENTIONS", target={"id": ada}))["ids"]
    await caller.do("correctRelation", id=relation_id, weight=0.5)
    query = f"""
        query ($ids: [ID!]!, $asOf: AsOf) {{
            nodes(ids: $ids, asOf: $asOf) {{
                ... on Item {{ history {{ version retirement {{ command reason }} }} }}
                ... on Relation {{ version {PROVENANCE} retirement {{ command }} }}
            }}
        }}
    """
    item, relation = (await caller.ask(query, None, ids=[memory, relation_id]))["nodes"]
    assert relation["version"] == 2
    assert (relation["provenance"]["command"], relation["provenance"]["position"]) == ("correctRelation", 6)
    assert relation["retirement"] is None
    await caller.do("forgetItem", id=memory, reason="she stopped")
    earlier, _ = (await caller.ask(query, None, ids=[memory, relation_id], asOf={"position": 6}))["nodes"]
    assert earlier == item
    last, last_relation = (await caller.ask(query, None, ids=[memory, relation_id]))["nodes"]
    assert last["history"][-1]["retirement"] == {"command": "forgetItem", "reason": "she stopped"}
    assert last_relation["version"] == 2
    erase_mutation = """
        mutation ($id: ID!) {
            erase(input: {selection: {ids: [$id]}, reason: "asked to"}) {
                ... on ErasePayload { items { provenance { command reason } history { retirement { reason } } } }
            }
        }
    """
    (erased_id,) = (await caller.do("remember", text="to go"))["ids"]
    (item,) = (await caller.ask(erase_mutation, None, id=erased_id))["erase"]["items"]
    assert item["provenance"] == {"command": "remember", "reason": None}


async def test_ended_items_are_found_by_id(caller: Any) -> None:
    """But not in lists, nor at a time when they were not valid, nor after their erasure."""
    ids = [(await caller.do("remember", text=text, validFrom="2025-01-01T00:00:00Z"))["ids"][0] for text in "abcd"]
    await caller.do("forgetItem", id=ids[0])
    await caller.do("supersedeItem", id=ids[1], by={"id": ids[3]})
    await caller.do("erase", selection={"ids": [ids[2]]})
    query = """
        query ($ids: [ID!]!, $validAt: DateTime) {
            nodes(ids: $ids, validAt: $validAt) { ... on Memory { text validTo retiredAt } }
            memories { nodes { text } }
        }
    """
    result = await caller.ask(query, None, ids=ids)
    forgotten, superseded, erased, current = result["nodes"]
    assert (forgotten["text"], forgotten["validTo"], forgotten["retiredAt"] is None) == ("a", None, False)
    assert (superseded["text"], superseded["validTo"] is None, superseded["retiredAt"]) == ("b", False, None)
    assert erased is None
    assert result["memories"]["nodes"] == [{"text": current["text"]}] == [{"text": "d"}]
    earlier = (await caller.ask(query, None, ids=ids, validAt="2025-06-01T00:00:00Z"))["nodes"]
    assert [node and node["text"] for node in earlier] == [None, "b", None, "d"]


async def test_nodes_are_in_the_order_of_the_given_ids(caller: Any) -> None:
    """Items and relations may be mixed and repeated. An unknown id returns null, and the number of ids is limited."""
    events, memory = await record_corrected_memory(caller)
    query = """
        query ($id: ID!) {
            node(id: $id) { ... on Item { relations { nodes { id kind target { id } provenance { command } } } } }
        }
    """
    relations = (await caller.ask(query, None, id=memory))["node"]["relations"]["nodes"]
    assert {each["provenance"]["command"] for each in relations} == {"remember"}
    ids = [relations[0]["id"], events[0], "evt_nobody", memory, events[0], "rel_nobody", "", "ñ"]
    nodes_query = "query ($ids: [ID!]!) { nodes(ids: $ids) { __typename id } }"
    nodes = (await caller.ask(nodes_query, None, ids=ids))["nodes"]
    assert [each and each["id"] for each in nodes] == [*ids[:2], None, memory, events[0], None, None, None]
    assert [each and each["__typename"] for each in nodes[:4]] == ["Relation", "Event", None, "Memory"]
    (error,) = await caller.errors(nodes_query, None, ids=["x"] * 1001)
    assert error["extensions"]["problems"][0]["place"] == "ids"


@needs_owner
async def test_nested_fields_are_read_for_all_items_at_once(caller: Any, monkeypatch: Any) -> None:
    """The number of SQL statements does not depend on the length of the page."""
    statements: list[str] = []
    original = sqlite3.connect

    def connect(*args: Any, **kwargs: Any) -> Any:
        db = original(*args, **kwargs)
        db.set_trace_callback(statements.append)
        return db

    monkeypatch.setattr("engine.database.journal.journal.sqlite3.connect", connect)
    events = await caller.do(
        "recordEvents", stream={"key": "talk"}, events=[{"content": f"event {n}"} for n in range(40)]
    )
    for id_ in events["ids"]:
        await caller.do("remember", text="a memory", links=[{"kind": "DERIVED_FROM", "target": {"id": id_}}])
    query = """
        query ($first: Int!) {
            memories(first: $first) {
                nodes {
                    text sources { content } provenance { actor derivedFrom { id } } retirement { actor }
                    relations { edges { node { provenance { command } } other { history { version } } } }
                }
            }
        }
    """
    counts = []
    await caller.ask(query, None, first=1)
    for first in (2, 40):
        statements.clear()
        nodes = (await caller.ask(query, None, first=first))["memories"]["nodes"]
        assert [node["sources"][0]["content"] for node in nodes] == [f"event {n}" for n in range(first)]
        counts.append(sum("SELECT" in statement for statement in statements))
    assert counts[0] == counts[1] <= 12


@needs_single_journal
async def test_provenance_of_a_damaged_record_is_refused(open_server: Callable[..., Any], tmp_path: Path) -> None:
    """The response must not have an actor or a reason that was not recorded."""
    async with open_server() as caller:
        _, memory = await record_corrected_memory(caller)
    with closing(sqlite3.connect(tmp_path / "data" / "tenants" / "default" / "journal.db")) as db:
        (header,) = db.execute("SELECT header FROM records WHERE position = 2").fetchone()
        db.execute("UPDATE records SET header = ? WHERE position = 2", (header.replace(b'"local"', b'"other"'),))
        db.commit()
    async with open_server() as caller:
        query = "query ($id: ID!) { memory(id: $id, asOf: {position: 2}) { provenance { actor } } }"
        (error,) = await caller.errors(query, None, id=memory)
        assert error["extensions"]["code"] in ("JOURNAL_DAMAGED", "RECORD_DAMAGED")


async def test_entity_is_found_by_name_or_alias(caller: Any) -> None:
    """An exact name takes precedence over one in another case, and a name over an alias. An ambiguous name is refused
    with a list of the entities."""
    for name, aliases in (("ADA", ["Countess of Lovelace"]), ("Ada", []), ("Countess", ["Ada"]), ("日本", ["?!"])):
        receipt = await caller.do("rememberEntity", name=name, aliases=aliases)
    query = "query ($name: String!, $atLeast: Position) { entity(key: $name, atLeast: $atLeast) { name } }"

    async def find_name(name: str) -> Any:
        entity = (await caller.ask(query, None, name=name, atLeast=receipt["position"]))["entity"]
        return entity and entity["name"]

    assert await find_name("Ada") == "Ada"
    assert await find_name("countess  of LOVELACE") == "ADA"
    assert await find_name("countess") == "Countess"
    assert await find_name("日本") == "日本"
    assert await find_name("?!") == "日本"
    assert await find_name("") is None
    assert await find_name("love") is None
    (error,) = await caller.errors(query, None, name="ada")
    (problem,) = error["extensions"]["problems"]
    assert (problem["code"], problem["place"], problem["hint"].count("ent_")) == ("AMBIGUOUS", "key", 2)


@pytest.mark.slow
async def test_each_kind_has_pages_of_its_own(caller: Any) -> None:
    """Their items are in the order of recording."""
    await caller.do("rememberInsight", text="i")
    for n in range(3):
        await caller.do("rememberGoal", title=f"g{n}")
        await caller.do("rememberTask", title=f"t{n}")
    await caller.do("rememberEntity", name="e")
    query = """
        query ($after: String) {
            insights { nodes { text } } goals(first: 2, after: $after) { nodes { title } pageInfo { endCursor } }
            tasks { nodes { title } } entities { nodes { name } }
        }
    """
    first = await caller.ask(query)
    assert [len(first[name]["nodes"]) for name in ("insights", "goals", "tasks", "entities")] == [1, 2, 3, 1]
    second = await caller.ask(query, None, after=first["goals"]["pageInfo"]["endCursor"])
    assert second["goals"]["nodes"] == [{"title": "g2"}]


async def test_each_kind_has_a_field_of_its_own(caller: Any) -> None:
    """It returns null for the id of another kind. Streams can also be read by name."""
    (goal,) = (await caller.do("rememberGoal", title="g"))["ids"]
    (task,) = (await caller.do("rememberTask", title="t", partOf={"id": goal}))["ids"]
    (insight,) = (await caller.do("rememberInsight", text="i"))["ids"]
    await caller.do("recordEvents", stream={"key": "talk"}, events=[{"content": "e"}])
    query = """
        query ($goal: ID!, $task: ID!, $insight: ID!, $at: AsOf) {
            goal(id: $goal, asOf: $at) { title } task(id: $task, asOf: $at) { title goal { title } }
            insight(id: $insight, asOf: $at) { text } stream(key: "talk", asOf: $at) { name }
            none: goal(id: $task) { title } nobody: stream(key: "nobody") { name }
        }
    """
    ids = {"goal": goal, "task": task, "insight": insight}
    assert await caller.ask(query, None, **ids) == {
        "goal": {"title": "g"}, "task": {"title": "t", "goal": {"title": "g"}}, "insight": {"text": "i"},
        "stream": {"name": "talk"}, "none": None, "nobody": None,
    }  # fmt: skip
    earlier = await caller.ask(query, None, **ids, at={"position": 1})
    assert (earlier["goal"], earlier["task"]) == ({"title": "g"}, None)
