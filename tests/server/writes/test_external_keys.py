"""Writing by key, and keys that are used again after their item was forgotten or has ended."""

import asyncio

import pytest

from engine.model.item_names import MAX_NAMED_ITEMS
from engine.model.principal import Principal
from memql.types.values import iso
from tests.harness.fake_clock import ManualClock
from tests.harness.hash_embedder import HashEmbedder

PUT = """
    mutation ($input: RememberInput!) {
        remember(input: $input) {
            ... on RememberPayload { unchangedIds memory { id version text tags metadata validTo history { version } } }
        }
    }
"""
BY_KEY = """
    query ($asOf: AsOf) { item(key: "seat", kind: "Memory", asOf: $asOf) { id } }
"""
ERASE = "mutation ($id: ID!) { erase(input: {selection: {ids: [$id]}}) { ... on ErasePayload { purged } } }"
PAST = {"validFrom": "2020-01-01T00:00:00Z", "validTo": "2021-01-01T00:00:00Z"}
SEAT = {"key": "seat", "kind": "Memory"}


async def put(caller, text, **fields):
    input_ = {"text": text, "externalKey": "seat", "onExistingKey": "REPLACE", **fields}
    return (await caller.ask(PUT, None, input=input_))["remember"]


async def create(caller, text="aisle", **fields):
    return await caller.do("remember", text=text, externalKey="seat", **fields)


async def find(caller, position=None):
    item = (await caller.ask(BY_KEY, None, asOf=position and {"position": position}))["item"]
    return item and item["id"]


async def refusal_code(caller, mutation, **input_):
    return (await caller.refused(mutation, **input_))["problems"][0]["code"]


async def test_replace_makes_a_version_with_exactly_the_given_values(open_server):
    async with open_server(HashEmbedder()) as caller:
        first = await put(caller, "aisle", tags=["travel"], metadata={"n": 1}, validTo="2999-01-01T00:00:00Z")
        second = (await put(caller, "window", metadata={"n": 1}))["memory"]
        assert (second["id"], second["tags"], second["validTo"]) == (first["memory"]["id"], [], None)
        assert second["history"] == [{"version": 1}, {"version": 2}]
        assert await put(caller, "window", metadata={"n": 1}) == {"unchangedIds": [second["id"]], "memory": second}
        assert (await put(caller, "window", metadata={"n": True}))["memory"]["version"] == 3
        assert (await put(caller.acting_as(Principal("bob")), "window"))["memory"]["id"] != second["id"]


async def test_replace_adds_missing_links_and_forgets_what_was_derived_from_the_old_text(caller):
    memory = (await put(caller, "Ann sits at the aisle."))["memory"]
    await caller.do("rememberInsight", text="aisle", links=[{"kind": "DERIVED_FROM", "target": {"id": memory["id"]}}])
    for _ in range(2):
        await put(
            caller, "Bob has the window.", links=[{"kind": "MENTIONS", "target": {"key": "Bob"}, "newEntity": {}}]
        )
    data = await caller.ask("{ insights { totalCount } memories { nodes { version entities { name } } } }")
    assert data == {
        "insights": {"totalCount": 0},
        "memories": {"nodes": [{"version": 2, "entities": [{"name": "Bob"}]}]},
    }


async def test_concurrent_replacements_are_versions_of_one_item(caller):
    results = await asyncio.gather(*(put(caller, f"row {number}") for number in range(8)))
    assert len({result["memory"]["id"] for result in results}) == 1
    assert sorted(result["memory"]["version"] for result in results) == list(range(1, 9))


async def test_replace_needs_a_key_and_keeps_the_domain(caller):
    assert await refusal_code(caller, "remember", text="a", onExistingKey="REPLACE") == "MISSING"
    await create(caller)
    error = await caller.refused("remember", text="a", externalKey="seat", onExistingKey="REPLACE", domain="AGENT")
    assert error["problems"][0]["place"] == "domain"


@pytest.mark.slow
async def test_key_names_the_item_that_had_it_at_the_position_of_the_read(caller):
    """Also after more items than a reference is compared with."""
    first = await create(caller)
    for _ in range(MAX_NAMED_ITEMS + 2):
        await caller.do("forgetItem", **SEAT)
        last = await create(caller)
    assert await find(caller) == last["ids"][-1]
    assert await find(caller, first["position"]) == first["ids"][0]


async def test_forgetting_is_undone_only_while_the_key_is_free(open_server, tmp_path):
    async with open_server() as caller:
        first = await create(caller)
        forgetting = await caller.do("forgetItem", **SEAT)
        second = await create(caller, "window")
        assert await refusal_code(caller, "undo", position=forgetting["position"]) == "EXTERNAL_KEY_TAKEN"
        await caller.do("undo", position=second["position"])
        await caller.do("undo", position=forgetting["position"])
        await caller.ask(ERASE, None, id=second["ids"][0])
        assert await refusal_code(caller, "remember", text="a", externalKey="seat") == "EXTERNAL_KEY_TAKEN"
    async with open_server() as caller:
        assert (await put(caller, "row 9"))["memory"]["id"] == first["ids"][0] == await find(caller)


async def test_key_of_an_ended_item_is_free_for_the_time_after_it(caller):
    first = await create(caller, **PAST)
    assert await refusal_code(caller, "remember", text="aisle", externalKey="seat") == "EXTERNAL_KEY_TAKEN"
    assert (await put(caller, "aisle", **PAST))["unchangedIds"] == first["ids"]
    second = (await put(caller, "window"))["memory"]
    assert await find(caller) == second["id"] != first["ids"][0]
    extension = {"id": first["ids"][0], "validTo": "2999-01-01T00:00:00Z"}
    assert await refusal_code(caller, "correctItem", **extension) == "EXTERNAL_KEY_TAKEN"


async def test_key_is_free_when_its_item_has_expired(open_server):
    clock = ManualClock()
    async with open_server(clock=clock) as caller:
        first = await create(caller, validTo=iso(clock.time + 1_000_000))
        assert await refusal_code(caller, "remember", text="aisle", externalKey="seat") == "EXTERNAL_KEY_TAKEN"
        clock.time += 2_000_000
        assert (await create(caller))["ids"] == [await find(caller)] != first["ids"]


async def test_keys_of_forgotten_events_and_of_their_memories_stay_taken(open_server):
    """So a conversation that is sent again brings nothing back."""
    conversation = {"stream": {"key": "chat"}, "events": [{"content": "The kiln is hot.", "externalKey": "1"}]}
    memories = "{ memories(waitForMemories: true) { totalCount } }"
    async with open_server(consolidate=True) as caller:
        (event,) = (await caller.do("recordEvents", **conversation))["ids"]
        await caller.ask(memories)
        await caller.do("forgetItem", id=event)
        assert (await caller.do("recordEvents", **conversation))["ids"] == [event]
        code = await refusal_code(caller, "remember", text="a", externalKey=event, onExistingKey="REPLACE")
        assert code == "EXTERNAL_KEY_TAKEN"
        assert (await caller.ask(memories))["memories"]["totalCount"] == 0


@pytest.mark.slow
async def test_keys_may_be_longer_than_names(caller):
    key = "k" * 1_000
    await caller.do("remember", text="aisle", externalKey=key)
    await caller.do("recordEvents", stream={"key": key}, events=[{"content": "tea", "externalKey": key}])
    await caller.do("correctItem", key=key, kind="Stream", set={"metadata": {"project": "kiln"}})
    assert "key_characters" in (await caller.refused("remember", text="aisle", externalKey=key + "k"))["message"]


@pytest.mark.slow
async def test_stored_key_may_be_longer_than_the_limit(open_server):
    """`name_characters` doesn't raise the limit for new keys."""
    key = "k" * 1_200
    async with open_server(limits={"key_characters": 1_200}) as caller:
        (memory,) = (await caller.do("remember", text="aisle", externalKey=key))["ids"]
        await caller.do("putDocument", key=key, title="Seats", text="Aisle seats are wider.")

    async with open_server(limits={"name_characters": 2_000}) as caller:
        assert await refusal_code(caller, "remember", text="aisle", externalKey=key + "k") == "LIMIT_EXCEEDED"
        assert await refusal_code(caller, "putDocument", key=key + "k", title="A", text="B") == "LIMIT_EXCEEDED"

        await caller.do("correctItem", key=key, kind="Memory", set={"text": "window"})
        assert (await caller.ask("{ memories { nodes { text } } }"))["memories"]["nodes"].count({"text": "window"}) == 1
        await caller.do("erase", selection={"ids": [memory]})

        await caller.do("putDocument", key=key, title="Seats", text="Window seats are wider.")
        await caller.do("removeDocument", key=key)
