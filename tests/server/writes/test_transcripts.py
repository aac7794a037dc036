"""A stream as the exact transcript of an agent: whole messages, and taking back the last one or all of them."""

import json

import pytest

from engine.limits import Limits
from engine.model.principal import Principal
from server.auth.identity import Scope

EVENTS = """
    query ($last: Int!) { events(stream: {key: "chat"}, last: $last) { nodes { content payload consolidate } } }
"""
DERIVED = """{
    memories(waitForMemories: true) { nodes { text payload } }
    facts(waitForMemories: true) { nodes { text } }
    proposals: items(kinds: ["Proposal"], waitForMemories: true) { totalCount }
}"""
SEARCH = """
    query ($text: String!, $kinds: [String!]) {
        search(input: {text: $text, kinds: $kinds, waitForMemories: true}) { totalCount }
    }
"""


@pytest.fixture
async def ann(open_server):
    async with open_server(consolidate=True, limits=Limits(payload_characters=200, text_characters=100)) as caller:
        yield caller.acting_as(Principal("ann", is_end_user=True), frozenset({Scope.READ, Scope.WRITE}))


async def record(caller, *events):
    return (await caller.do("recordEvents", stream={"key": "chat"}, events=list(events)))["ids"]


async def read_events(caller, last=10):
    return (await caller.ask(EVENTS, None, last=last))["events"]["nodes"]


async def count_hits(caller, text, kinds=None):
    return (await caller.ask(SEARCH, None, text=text, kinds=kinds))["search"]["totalCount"]


async def test_payload_is_returned_unchanged_and_used_for_nothing_else(ann):
    payload = json.dumps({"output": "\x1b[1mzebra\x00" * 6, "id": 2**80}) + "\x00"
    await record(ann, {"content": "", "payload": payload}, {"content": "The kiln is hot.", "payload": "zebra"})
    assert [event["payload"] for event in await read_events(ann)] == [payload, "zebra"]
    assert (await ann.ask(DERIVED))["memories"]["nodes"] == [{"text": "The kiln is hot.", "payload": None}]
    await ann.do("remember", text="", payload=payload)
    assert (await ann.ask(DERIVED))["memories"]["nodes"][1] == {"text": "", "payload": payload}
    assert await count_hits(ann, "zebra", ["Event", "Memory"]) == 0


async def test_payload_has_a_limit_and_counts_as_content(ann):
    event = {"content": "", "payload": "a", "externalKey": "1"}
    assert await record(ann, event) == await record(ann, event)
    for changes, code in [({"payload": "b"}, "EXTERNAL_KEY_TAKEN"), ({"payload": None}, "EMPTY")]:
        error = await ann.refused("recordEvents", stream={"key": "chat"}, events=[event | changes])
        assert error["problems"][0]["code"] == code
    error = await ann.refused("recordEvents", stream={"key": "chat"}, events=[event | {"payload": "a" * 201}])
    assert "payload_characters" in error["message"]
    assert "payload_characters" in (await ann.refused("remember", text="a", payload="a" * 201))["message"]


async def test_nothing_is_derived_from_an_event_of_the_transcript_only(ann):
    """The answer after it is still the answer to the question before it."""
    text = "I live in Tartu. I will send the report by tomorrow."
    await record(
        ann,
        {"role": "assistant", "content": "Is the kiln hot?"},
        {"author": "Rook", "content": text, "consolidate": False},
        {"role": "user", "content": "Yes."},
    )
    derived = await ann.ask(DERIVED)
    assert [memory["text"] for memory in derived["memories"]["nodes"]] == ["Is the kiln hot?", "Yes."]
    assert (derived["facts"]["nodes"], derived["proposals"]["totalCount"]) == ([], 0)
    assert [event["consolidate"] for event in await read_events(ann)] == [True, False, True]
    follows = '{ memories(where: {relations: {kinds: ["FOLLOWS"], some: {}}}) { totalCount } }'
    assert (await ann.ask(follows))["memories"]["totalCount"] == 2


@pytest.mark.parametrize("is_one_call", [True, False])
async def test_the_replies_to_a_message_of_the_transcript_only_stay_out_with_it(ann, is_one_call):
    turns = [
        ("user", False, False), ("user", None, True), ("assistant", None, False), ("tool", False, False),
        ("assistant", None, False), ("user", None, True), ("assistant", False, False), ("assistant", None, True),
        ("user", False, False), ("assistant", True, True),
    ]  # fmt: skip
    events = [{"role": role, "content": "The kiln is hot.", "consolidate": flag} for role, flag, _ in turns]
    for part in [events] if is_one_call else [[event] for event in events]:
        await record(ann, *part)
    assert [event["consolidate"] for event in await read_events(ann)] == [expected for *_, expected in turns]


async def test_an_edit_of_an_event_of_the_transcript_only_stays_out(ann):
    await record(ann, {"content": "I have gotu.", "messageId": "1", "consolidate": False})
    await record(ann, {"content": "I have gout.", "messageId": "1"})
    assert [event["consolidate"] for event in await read_events(ann)] == [False]


@pytest.mark.parametrize("exists", [True, False])
async def test_a_stream_is_only_a_transcript_until_that_is_ended(ann, exists):
    if exists:
        await record(ann, {"content": "Hello."})
    await ann.do("recordEvents", stream={"key": "chat"}, events=[], consolidateStream=False)
    for _ in range(2):
        await record(ann, {"content": "I have gout.", "consolidate": True})
        assert await count_hits(ann, "gout") == 0
        await ann.do("forgetItem", key="chat", kind="Stream")
    await record(ann, {"content": "I have gout."})
    await ann.do("recordEvents", stream={"key": "chat"}, events=[{"content": "I weave."}], consolidateStream=True)
    await record(ann, {"content": "The loom is new."})
    assert [event["consolidate"] for event in await read_events(ann)] == [False, True, True]


@pytest.mark.parametrize("is_consolidated", [True, False])
async def test_last_event_and_whole_stream_are_taken_back(ann, is_consolidated):
    ids = await record(ann, {"content": "The kiln is hot."}, {"author": "Rook", "content": "I live in Tartu."})
    if is_consolidated:
        assert await count_hits(ann, "Tartu", ["Fact"]) == 1
    await ann.do("forgetItem", id=ids[1])
    await record(ann, {"content": "The glaze is blue."})
    assert await count_hits(ann, "Tartu", ["Event", "Memory", "Fact"]) == 0
    assert [event["content"] for event in await read_events(ann, 2)] == ["The kiln is hot.", "The glaze is blue."]

    await ann.do("forgetItem", key="chat", kind="Stream")
    assert await read_events(ann) == []
    await record(ann, {"content": "The loom is new."})
    assert [event["content"] for event in await read_events(ann)] == ["The loom is new."]
    assert (await ann.ask(DERIVED))["memories"]["nodes"] == [{"text": "The loom is new.", "payload": None}]


async def test_open_catalog_still_takes_any_value_as_payload(caller):
    await caller.do("setCatalog", open=True)
    await caller.do("remember", text="tea", properties={"payload": {"cups": 2}})
    (memory,) = (await caller.ask("{ memories { nodes { payload properties } } }"))["memories"]["nodes"]
    assert (memory["payload"], memory["properties"]["payload"]) == (None, {"cups": 2})
