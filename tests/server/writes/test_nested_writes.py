"""Nested writes and batches: one record or separate ones, idempotency keys, entities found by name, and limits."""

from collections.abc import Callable
from typing import Any

import pytest

from engine.model.principal import Principal

WRITE_BATCH_MUTATION = """
    mutation ($input: WriteBatchInput!) {
        writeBatch(input: $input) {
            __typename
            ... on WriteBatchPayload {
                position writtenCount refusedCount
                results {
                    __typename
                    ... on WritePayload { position repeated ids nodes { id ... on Memory { text version } } }
                    ... on Error { problems { code place } }
                }
            }
            ... on Error { problems { code message place } }
        }
    }
"""
MEMORIES_QUERY = """
    query ($atLeast: Position) {
        memories(atLeast: $atLeast) { nodes { text entities { name category aliases domain } } }
        entities { totalCount }
    }
"""


A_LINK = {"kind": "MENTIONS", "target": {"key": "A"}, "newEntity": {}}


async def write_batch(caller: Any, *writes: Any, **options: Any) -> Any:
    return (await caller.ask(WRITE_BATCH_MUTATION, None, input={"writes": list(writes), **options}))["writeBatch"]


async def test_memory_and_its_entities_are_one_record(caller: Any) -> None:
    """Entities are found by name, and not changed, or created. A repeated idempotency key writes nothing."""
    await caller.do("rememberEntity", name="Ada", aliases=["Countess"])
    position = (await caller.ask("{ position }"))["position"]
    links = [
        {"kind": "MENTIONS", "target": {"key": "Ada"}, "newEntity": {"category": "person"}, "weight": 0.5},
        {"kind": "MENTIONS", "target": {"key": "Tea"}, "newEntity": {"aliases": ["chai"]}},
    ]
    receipt = await caller.do("remember", text="Ada drinks tea.", links=links, idempotencyKey="k")
    assert (receipt["position"], len(receipt["ids"])) == (position + 1, 1)
    repeated = await caller.do("remember", text="Ada drinks tea.", links=links, idempotencyKey="k")
    assert repeated == receipt | {"repeated": True}
    data = await caller.ask(MEMORIES_QUERY, None, atLeast=receipt["position"])
    assert data["entities"]["totalCount"] == 2
    (memory,) = data["memories"]["nodes"]
    assert memory["entities"] == [
        {"name": "Ada", "category": None, "aliases": ["Countess"], "domain": "USER"},
        {"name": "Tea", "category": None, "aliases": ["chai"], "domain": "USER"},
    ]
    refusal = await caller.refused("remember", text="x", links=links, idempotencyKey="k")
    assert refusal["__typename"] == "Conflict"


@pytest.mark.parametrize(
    ("link", "code", "place"),
    [
        ({"kind": "MENTIONS", "target": {"key": ""}, "newEntity": {}}, "EMPTY", "links[0].target.key"),
        ({"kind": "MENTIONS", "target": {"key": "x"}}, "NOT_FOUND", "links[0].target"),
        ({"kind": "MENTIONS", "target": {"key": "x", "id": "ent_1"}}, "INVALID_VALUE", "links[0].target"),
        ({"kind": "MENTIONZ", "target": {"key": "x"}, "newEntity": {}}, "UNKNOWN_RELATION", "links[0].kind"),
    ],
)
async def test_invalid_nested_write_is_refused_with_its_place(caller: Any, link: Any, code: str, place: str) -> None:
    """Nothing is written."""
    await caller.do("remember", text="x")
    refusal = await caller.refused("remember", text="x", links=[link])
    assert (refusal["problems"][0]["code"], refusal["problems"][0]["place"]) == (code, place)
    assert (await caller.ask("{ entities { totalCount } position }")) == {"entities": {"totalCount": 0}, "position": 1}


async def test_each_write_of_a_batch_has_its_own_result(caller: Any) -> None:
    """A refused write does not affect the others. Each may have an idempotency key of its own."""
    rows = [
        {
            "remember": {
                "text": "one",
                "idempotencyKey": "k1",
                "links": [A_LINK],
            }
        },
        {"remember": {"text": ""}},
        {"rememberTask": {"title": "t", "idempotencyKey": "k2"}},
        {"remember": {"text": "two", "links": [A_LINK]}},
        {"link": {"source": {"id": "@0"}, "kind": "ABOUT", "target": {"id": "mem_x"}}},
    ]
    payload = await write_batch(caller, *rows)
    assert (payload["writtenCount"], payload["refusedCount"]) == (3, 2)
    names = [result["__typename"] for result in payload["results"]]
    assert names == ["WritePayload", "InvalidInput", "WritePayload", "WritePayload", "InvalidInput"]
    assert payload["results"][1]["problems"] == [{"code": "EMPTY", "place": "writes[1].remember.text"}]
    assert payload["results"][4]["problems"][0]["place"] == "writes[4].link.source.id"
    assert payload["results"][0]["nodes"] == [{"id": payload["results"][0]["ids"][0], "text": "one", "version": 1}]
    assert payload["position"] == max(each["position"] for each in payload["results"] if "position" in each)
    repeated = await write_batch(caller, *rows)
    assert [result.get("repeated") for result in repeated["results"]] == [True, None, True, False, None]
    data = await caller.ask(MEMORIES_QUERY, None, atLeast=repeated["position"])
    assert (len(data["memories"]["nodes"]), data["entities"]["totalCount"]) == (3, 1)


async def test_repeated_batch_writes_only_what_was_refused_before(caller: Any) -> None:
    """Generated clients give every batch a key, atomic or not, and repeat it when the connection is lost. A key of a
    single write takes precedence."""
    first_write = {"remember": {"text": "one", "links": [A_LINK]}}
    last_write = {"remember": {"text": "two", "idempotencyKey": "own"}}
    payload = await write_batch(caller, first_write, {"remember": {"text": ""}}, last_write, idempotencyKey="k")
    assert (payload["writtenCount"], payload["refusedCount"]) == (2, 1)
    repeated = await write_batch(caller, first_write, {"rememberTask": {"title": "t"}}, last_write, idempotencyKey="k")
    assert [result["repeated"] for result in repeated["results"]] == [True, False, True]
    assert (await caller.do("remember", text="two", idempotencyKey="own"))["repeated"]
    for _ in range(2):  # The longest key: the keys of its writes are longer.
        payload = await write_batch(caller, {"remember": {"text": "three"}}, idempotencyKey="k" * 200)
        assert payload["refusedCount"] == 0
    assert payload["results"][0]["repeated"]
    (refused,) = (await write_batch(caller, {"rememberTask": {"title": "t"}}, idempotencyKey=""))["results"]
    assert refused["problems"][0]["code"] == "BAD_KEY"


async def test_atomic_batch_is_one_record(caller: Any) -> None:
    """A write refers to what an earlier one creates by its index. If one write is refused, nothing is written."""
    rows = [
        {"recordEvents": {"stream": {"key": "talk"}, "events": [{"content": "Ada drinks tea."}]}},
        {"rememberEntity": {"name": "Ada"}},
        {"remember": {"text": "m", "links": [
            {"kind": "DERIVED_FROM", "target": {"id": "@0"}}, {"kind": "MENTIONS", "target": {"id": "@1"}},
            {"kind": "MENTIONS", "target": {"key": "Tea"}, "newEntity": {}},
        ]}},
        {"rememberGoal": {"title": "g"}},
        {"rememberTask": {"title": "t", "partOf": {"id": "@3"}}},
        {"link": {"source": {"id": "@2"}, "kind": "SUPPORTS", "target": {"id": "@3"}, "weight": 0.5}},
        {"correctItem": {"id": "@2", "set": {"importance": 1.0}, "ifVersion": 1}},
    ]  # fmt: skip
    payload = await write_batch(caller, *rows, atomic=True, idempotencyKey="all")
    assert (payload["__typename"], payload["writtenCount"]) == ("WriteBatchPayload", 7), payload
    assert {result["position"] for result in payload["results"]} == {1}
    assert payload["results"][2]["nodes"][0]["version"] == 2
    query = """{
        memories { nodes { text importance entities { name } sources { content } } }
        goals { nodes { tasks { title } relations(direction: IN, kinds: ["SUPPORTS"]) { totalCount } } }
    }"""
    data = await caller.ask(query)
    assert data["memories"]["nodes"] == [
        {
            "text": "m", "importance": 1.0, "entities": [{"name": "Ada"}, {"name": "Tea"}],
            "sources": [{"content": "Ada drinks tea."}],
        }
    ]  # fmt: skip
    assert data["goals"]["nodes"] == [{"tasks": [{"title": "t"}], "relations": {"totalCount": 1}}]
    repeated = await write_batch(caller, *rows, atomic=True, idempotencyKey="all")
    assert [result["repeated"] for result in repeated["results"]] == [True] * 7
    invalid_rows = [
        {"remember": {"text": "x"}},
        {"rememberTask": {"title": "", "partOf": {"id": payload["results"][3]["ids"][0]}}},
    ]
    refusal = await write_batch(caller, *invalid_rows, atomic=True)
    assert refusal["problems"][0]["place"] == "writes[1].rememberTask.title"
    assert (await caller.ask("{ memories { totalCount } position }")) == {"memories": {"totalCount": 1}, "position": 1}


async def test_invalid_batch_is_refused_as_a_whole(open_server: Callable[..., Any]) -> None:
    """With too many writes, a misplaced idempotency key, or a reference to a later write."""
    async with open_server(requests={"writes": 3}) as caller:
        row = {"remember": {"text": "x"}}
        keyed = {"remember": {"text": "x", "idempotencyKey": "k"}}
        later = {"remember": {"text": "x", "links": [{"kind": "ABOUT", "target": {"id": "@1"}}]}}
        events = {"recordEvents": {"stream": {"key": "s"}, "events": [{"content": "a"}, {"content": "b"}]}}
        for rows, options, code, place in (
            ([row] * 4, {}, "LIMIT_EXCEEDED", "writes"),
            ([row, keyed], {"atomic": True}, "INVALID_VALUE", "writes[1].remember.idempotencyKey"),
            ([later, row], {"atomic": True}, "INVALID_VALUE", "writes[0].remember.links[0].target.id"),
            ([events, row], {"atomic": True}, "INVALID_VALUE", "writes[0].recordEvents.events"),
        ):
            payload = await write_batch(caller, *rows, **options)
            assert (payload["problems"][0]["code"], payload["problems"][0]["place"]) == (code, place), payload
        (error,) = await caller.errors(WRITE_BATCH_MUTATION, None, input={"writes": [{}]})
        assert "exactly one" in error["message"].lower()
        assert (await write_batch(caller))["writtenCount"] == 0
        assert (await caller.ask("{ position }"))["position"] == 0


async def test_batch_does_not_find_hidden_entities_by_name(caller: Any) -> None:
    """The writer gets a new entity with the same name instead."""
    await caller.do("rememberEntity", name="Ada", category="secret")
    ben = caller.acting_as(Principal("usr_ben"))
    payload = await write_batch(
        ben, {"remember": {"text": "m", "links": [{"kind": "MENTIONS", "target": {"key": "Ada"}, "newEntity": {}}]}}
    )
    assert payload["writtenCount"] == 1
    data = await ben.ask(MEMORIES_QUERY, None, atLeast=payload["position"])
    assert data["memories"]["nodes"][0]["entities"] == [
        {"name": "Ada", "category": None, "aliases": [], "domain": "USER"}
    ]
    await ben.http.aclose()


async def test_supersede_checks_the_expected_version(caller: Any) -> None:
    one, two = [(await caller.do("remember", text=text))["ids"][0] for text in ("a", "b")]
    await caller.do("correctItem", id=one, set={"importance": 0.5})
    refusal = await caller.refused("supersedeItem", id=one, by={"id": two}, ifVersion=1)
    assert refusal["problems"][0]["code"] == "VERSION_CHANGED"
    await caller.do("supersedeItem", id=one, by={"id": two}, ifVersion=2)
