"""Grants over GraphQL: what they select, what recipients see and can't do, and how they end."""

import asyncio
from collections.abc import AsyncIterator, Callable
from typing import Any

import pytest

from engine.model.principal import Principal
from memql.types.values import iso
from tests.harness.clients.answers import DAY, answer, list_answers, remember, rows
from tests.harness.clients.grants import AUTOMATIC, GRANTS, find_code, share, texts
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.worlds.live_tenant import ManualClock
from tests.server.conftest import Caller, needs_owner

pytestmark = needs_owner

SEARCH = """query ($after: String) { search(input: {text: "boiler"}, first: 1, after: $after) {
    pageInfo { endCursor } nodes { sharedBy properties } } }"""


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture
async def admin(open_server: Callable[..., Any], clock: ManualClock) -> AsyncIterator[Caller]:
    async with open_server(consolidate=True, clock=clock, model=HashEmbedder(), limits=AUTOMATIC) as caller:
        yield caller


@pytest.fixture
def ann(admin: Caller) -> Caller:
    return admin.acting_as(Principal("ann", is_end_user=True))


@pytest.fixture
def bob(admin: Caller) -> Caller:
    return admin.acting_as(Principal("bob", is_end_user=True))


async def say(caller: Caller, stream: str, *texts: str) -> None:
    events = [{"content": text, "author": "Ann"} for text in texts]
    await caller.do("recordEvents", stream={"key": stream}, events=events)
    await caller.ask("{ position(waitForMemories: true) }")


# What a grant selects


async def test_stream_is_shared_with_its_facts_and_with_what_comes_later(ann: Caller, bob: Caller) -> None:
    await say(ann, "house", "I live in Porto.")
    await say(ann, "health", "I am allergic to peanuts.")
    await share(ann, stream={"key": "house"}, name="House")
    await say(ann, "house", "The boiler is loud.")

    assert await texts(bob) == ["I live in Porto.", "The boiler is loud."]
    assert await texts(bob, "Fact") == ["Ann lives in Porto"]
    assert await rows(bob, "MATCH (n) RETURN DISTINCT n.kind AS kind ORDER BY kind") == [
        ["AccessGrant"], ["Fact"], ["Memory"],
    ]  # fmt: skip
    (received,), (made,) = [(await each.ask(GRANTS))["grants"]["nodes"] for each in (bob, ann)]
    assert (received["sharedBy"], received["sharedStream"], received["sharedItems"]["totalCount"]) == ("ann", None, 3)
    assert (made["sharedBy"], made["sharedStream"]) == (None, {"name": "house"})
    assert made["sharedItems"] == received["sharedItems"]
    assert (await ann.ask(GRANTS, received=True))["grants"]["nodes"] == []


async def test_source_sentence_is_shown_only_if_the_grant_says_so(ann: Caller, bob: Caller) -> None:
    await say(ann, "house", "I live in Porto. The key is under the mat.", "The boiler is loud.")
    document = "{ facts { nodes { sources { content stream { name } } lineage { nodes { passage { text } } } } } }"
    await share(ann, kinds=["Fact"])
    assert (await bob.ask(document))["facts"]["nodes"] == [{"sources": [], "lineage": {"nodes": []}}]
    await share(ann, kinds=["Fact"], includeSources=True)
    (fact,) = (await bob.ask(document))["facts"]["nodes"]
    assert fact["lineage"]["nodes"] == [{"passage": {"text": "I live in Porto."}}]
    assert fact["sources"][0]["stream"] == {"name": "house"}
    assert await texts(bob, "Event") == ["I live in Porto. The key is under the mat."]


async def test_label_shares_an_item_while_it_has_it(admin: Caller, ann: Caller, bob: Caller) -> None:
    await admin.do("declareLabel", label="Family")
    (id_,) = await remember(ann, "Dinner is at six.")
    await share(ann, labels=["Family"])
    assert await texts(bob) == []
    await ann.do("correctItem", id=id_, labels=["Family"], set={"text": "Dinner is at seven."})
    assert await texts(bob, time="WITH HISTORY") == ["Dinner is at seven."]
    await ann.do("correctItem", id=id_, labels=[])
    assert await texts(bob, time="WITH HISTORY") == []


async def test_query_chooses_its_results_once(ann: Caller, bob: Caller) -> None:
    await remember(ann, "The boiler is loud.", "The roof leaks.")
    query = "MATCH (m) WHERE m.text CONTAINS $word RETURN m"
    fields = {"query": query, "parameters": {"word": "boiler"}, "idempotencyKey": "k"}
    first = await share(ann, **fields)
    await remember(ann, "The boiler is new.")
    assert await share(ann, **fields) == first
    assert await texts(bob) == ["The boiler is loud."]
    problem = (await ann.refused("createGrant", recipient="bob", query="MATCH (m:Memry) RETURN m"))["problems"][0]
    assert problem["place"] == "line 1, column 10"


async def test_statements_create_and_revoke_grants(ann: Caller, bob: Caller) -> None:
    await remember(ann, "The boiler is loud.")
    document = (
        "mutation ($s: String!) { memqlWrite(input: {statement: $s}) { __typename ... on MemqlError { message } } }"
    )
    create = "MATCH (m:Memory) WITH collect(m.id) AS ids REMEMBER (:AccessGrant {recipient: 'bob', item_ids: ids})"
    for statement, expected in ((create, ["The boiler is loud."]), ("MATCH (g:AccessGrant) FORGET g", [])):
        assert (await ann.ask(document, s=statement))["memqlWrite"] == {"__typename": "MemqlResult"}
        assert await texts(bob) == expected
    assert "an empty selection" in str(await bob.errors(document, s=create.replace("bob", "ann")))


async def test_history_from_before_the_grant_stays_private(admin: Caller, ann: Caller) -> None:
    curator = admin.acting_as(Principal("bob"))
    kept, forgotten = await remember(ann, "The safe's code is 4711.", "The key is under the mat.")
    await ann.do("correctItem", id=kept, set={"text": "The safe has a code."})
    await ann.do("forgetItem", id=forgotten)
    await share(ann, kinds=["Memory"])
    await ann.do("correctItem", id=kept, set={"text": "The safe is open."})
    assert await texts(curator, time="WITH HISTORY") == ["The safe has a code.", "The safe is open."]
    audit = await curator.ask("{ audit { nodes { changes { before { ... on Item { properties } } } } } }")
    assert "has a code" in str(audit)
    assert "4711" not in str(audit)
    given_items = [{"id": kept, "version": 1}]
    assert await find_code(curator, "recordAnswer", content="?", givenItems=given_items) == "PRIVATE_SOURCE"


@pytest.mark.parametrize(
    ("fields", "code"),
    [
        ({}, "MISSING"),
        ({"kinds": ["Memory"], "itemIds": []}, "EMPTY"),
        ({"kinds": ["Event"]}, "INVALID_VALUE"),
        ({"kinds": ["Memory"], "recipient": None}, "ONE_OF"),
        ({"kinds": ["Memory"], "organization": True}, "ONE_OF"),
        ({"kinds": ["Memory"], "recipient": "ann"}, "ITSELF"),
        ({"kinds": ["Memory"], "recipient": None, "organization": True}, "FORBIDDEN"),
        ({"kinds": ["Memory"], "owner": "cy"}, "NOT_FOUND"),
        ({"kinds": ["Memory"], "validTo": "2001-01-01"}, "BAD_TIME"),
        ({"labels": ["Famly"]}, "UNKNOWN_LABEL"),
        ({"stream": {"key": "nowhere"}}, "NOT_FOUND"),
        ({"query": "MATCH (m:Memory) RETURN m"}, "NOTHING_SELECTED"),
    ],
)
async def test_mistakes_share_nothing(ann: Caller, fields: dict[str, Any], code: str) -> None:
    assert await find_code(ann, "createGrant", **{"recipient": "bob", **fields}) == code
    assert (await ann.ask(GRANTS))["grants"]["nodes"] == []


async def test_limits_of_sharing(open_server: Callable[..., Any]) -> None:
    async with open_server(limits={"grants_per_owner": 1, "user_sharing": "none"}) as admin:
        user, member = (admin.acting_as(Principal("ann", is_end_user=each)) for each in (True, False))
        assert await find_code(user, "createGrant", recipient="bob", kinds=["Fact"]) == "FORBIDDEN"
        grant = await share(member, kinds=["Fact"], recipient=None, organization=True)
        assert "grants_per_owner" in (await member.refused("createGrant", recipient="bob", kinds=["Fact"]))["message"]
        assert await find_code(admin.acting_as(Principal("bob")), "revokeGrant", id=grant) == "NOT_YOURS"


# Recipients


async def test_hit_and_prompt_say_whose_it_is(ann: Caller, bob: Caller) -> None:
    await say(ann, "house", "My boiler is loud.")
    await remember(bob, "The boiler man comes on Monday.")
    await share(ann, stream={"key": "house"}, kinds=["Memory"])
    document = '{ promptContext(input: {text: "boiler"}) { text hits { node { owner sharedBy } } } }'
    context = (await bob.ask(document))["promptContext"]
    assert sorted(str(hit["node"]["sharedBy"]) for hit in context["hits"]) == ["None", "ann"]
    heading, shared, *_ = context["text"].splitlines()
    assert heading.startswith("Shared by ann")
    assert shared == "[1] Ann (shared by ann): My boiler is loud."


async def find_hits(caller: Caller, text: str, first: int = 10, **fields: Any) -> list[tuple[str, str | None]]:
    document = """query ($input: SearchInput!, $first: Int!) { search(input: $input, first: $first) {
        edges { score explanation { parts { signal share } } node { sharedBy properties } } } }"""
    fields["atLeast"] = (await caller.ask("{ position }"))["position"]
    edges = (await caller.ask(document, input={"text": text, **fields}, first=first))["search"]["edges"]
    sums = [sum(part["share"] for part in edge["explanation"]["parts"]) for edge in edges]
    assert sorted((edge["score"] for edge in edges), reverse=True) == pytest.approx(sums)
    return [(edge["node"]["properties"]["text"], edge["node"]["sharedBy"]) for edge in edges]


@pytest.mark.slow
async def test_own_hits_keep_their_places_among_many_shared_ones(ann: Caller, bob: Caller) -> None:
    question = "When was the boiler serviced?"
    await remember(bob, "A plumber from town serviced our old boiler.", "Our boiler gets serviced by Tom.", "Tea.")
    own = await find_hits(bob, question)
    writes = [{"remember": {"text": f"When the boiler was serviced: {number}."}} for number in range(220)]
    await ann.ask("mutation ($w: [WriteInput!]!) { writeBatch(input: {writes: $w}) { __typename } }", w=writes)
    await share(ann, kinds=["Memory"])

    hits = await find_hits(bob, question)
    assert (len(own), len(hits)) == (2, 10)
    assert set(own) <= set(hits[:3])
    assert set(await find_hits(bob, question, 1)) < set(own)
    query = f"SEARCH m:Memory MATCHES '{question}', SIMILAR TO '{question}' LIMIT 10 RETURN m.text"
    assert await rows(bob, query) == [[text] for text, _ in hits]


async def test_name_of_a_shared_author_takes_no_word_from_a_question(ann: Caller, bob: Caller) -> None:
    await remember(bob, "Tom serviced our boiler.")
    await share(ann, itemIds=await remember(ann, "Nothing to see.", author="Boiler Serviced"))
    assert await find_hits(bob, "When was the boiler last serviced?", 1) == [("Tom serviced our boiler.", None)]


async def test_search_finds_a_shared_fact_unless_it_finds_its_memory(ann: Caller, bob: Caller) -> None:
    await say(ann, "health", "I am allergic to peanuts.")
    await share(ann, kinds=["Fact"])
    question, fact = "Is Ann allergic to peanuts?", ("Ann is allergic to peanuts", "ann")
    assert await find_hits(bob, question) == [fact]
    assert await find_hits(bob, question, where={"not": {"text": {"eq": question}}}) == [fact]
    assert await find_hits(bob, question, kinds=["Memory"]) == []
    await share(ann, kinds=["Memory"])
    assert await find_hits(bob, question) == [("I am allergic to peanuts.", "ann")]


async def test_recipient_changes_nothing_and_passes_nothing_on(admin: Caller, ann: Caller, bob: Caller) -> None:
    (id_,) = await remember(ann, "The boiler is loud.")
    grant = await share(ann, itemIds=[id_])
    assert await find_code(bob, "correctItem", id=id_, set={"text": "It is quiet."}) == "READ_ONLY"
    assert await find_code(bob, "forgetItem", id=id_) == "READ_ONLY"
    assert await find_code(bob, "erase", selection={"ids": [id_]}) == "NOT_FOUND"
    assert await find_code(bob, "createGrant", recipient="cy", itemIds=[id_]) == "NOT_YOURS"
    assert await find_code(ann, "correctItem", id=grant, set={"recipient": "cy"}) == "GRANTS_ARE_FINAL"
    await remember(bob, "Mine.")
    await bob.ask('mutation { memqlWrite(input: {statement: "MATCH (m:Memory) FORGET m"}) { __typename } }')
    assert await texts(bob) == ["The boiler is loud."]
    await share(bob, recipient="cy", kinds=["Memory"])
    assert await texts(admin.acting_as(Principal("cy"))) == []
    assert "boiler" not in str(await bob.ask("{ export { lines } }"))


@pytest.mark.slow
async def test_agent_of_the_recipient_reads_too(admin: Caller, ann: Caller) -> None:
    await share(ann, itemIds=await remember(ann, "The boiler is loud."))
    assert await texts(admin.acting_as(Principal("helper", frozenset({"bob"})))) == ["The boiler is loud."]
    assert await texts(admin.acting_as(Principal("helper"))) == []


# The end


@pytest.mark.parametrize("ending", ["revoked", "declined", "expired", "erased"])
@pytest.mark.slow
async def test_end_hides_items_and_answers_at_all_times(
    admin: Caller, ann: Caller, bob: Caller, clock: ManualClock, ending: str
) -> None:
    ids = await remember(ann, "The boiler is loud.", "The boiler is old.")
    grant = await share(ann, kinds=["Memory"], validTo=iso(clock.now() + DAY))
    reply = await answer(bob, "It is loud [1].", ids[0])
    assert await list_answers(bob) == [reply]
    assert await list_answers(ann) == []
    first_page, then = (await bob.ask(SEARCH))["search"], f"datetime('{iso(clock.now())}')"
    assert first_page["nodes"][0]["sharedBy"] == "ann"

    if ending == "expired":
        clock.advance(DAY)
    elif ending == "erased":
        await ann.do("erase", selection={"ids": [grant]})
    else:
        await (ann if ending == "revoked" else bob).do("revokeGrant", id=grant)

    assert await texts(bob, time=f"AS OF {then} VALID AT {then} WITH HISTORY") == []
    assert (await bob.ask(SEARCH, after=first_page["pageInfo"]["endCursor"]))["search"]["nodes"] == []
    assert (await bob.ask(GRANTS))["grants"]["nodes"] == await list_answers(bob) == []
    assert await find_code(bob, "rateAnswer", id=reply, feedback="HELPFUL") == "NOT_FOUND"
    preview = '{ erasurePreview(selection: {owner: "bob"}) { effects { node { ... on Item { properties } } } } }'
    assert "loud" not in str((await bob.post(preview)).json())
    assert await list_answers(admin) == [reply]
    await share(ann, kinds=["Memory"])
    assert await list_answers(bob) == [reply]


async def test_correction_by_the_owner_outdates_the_answers_of_recipients(ann: Caller, bob: Caller) -> None:
    (id_,) = await remember(ann, "Dinner is at six.")
    await share(ann, itemIds=[id_])
    reply = await answer(bob, "At six [1].", id_)
    await ann.do("correctItem", id=id_, set={"text": "Dinner is at seven."})
    assert await list_answers(bob, "outdated: true") == [reply]


async def test_grants_hold_after_a_restart(open_server: Callable[..., Any]) -> None:
    principals = Principal("ann"), Principal("bob")
    async with open_server(limits=AUTOMATIC) as admin:
        ann, bob = map(admin.acting_as, principals)
        shared, revoked = await remember(ann, "The boiler is loud.", "The roof leaks.")
        grants = [await share(ann, itemIds=[id_]) for id_ in (shared, revoked)]
        replies = [await answer(bob, "So it is.", id_) for id_ in (shared, revoked)]
        await ann.do("correctItem", id=shared, set={"importance": 0.5})
        await ann.do("revokeGrant", id=grants[1])
    async with open_server(limits=AUTOMATIC) as admin:
        bob = admin.acting_as(principals[1])
        assert await asyncio.gather(texts(bob), list_answers(bob)) == [["The boiler is loud."], replies[:1]]


async def test_own_kind_with_that_name_shares_nothing(admin: Caller, ann: Caller, bob: Caller) -> None:
    """A journal may have declared it."""
    await admin.store_kind("AccessGrant", {"recipient": "string"}, prefix="grant")
    await remember(ann, "The boiler is loud.")
    await ann.do("rememberItem", kind="AccessGrant", properties={"recipient": "bob"})
    assert await texts(bob) == []
    assert await find_code(ann, "createGrant", recipient="bob", kinds=["Memory"]) == "KIND_REDECLARED"
