"""Answers over GraphQL: recording them, following them to their sources and back, feedback, erasure, and `ask`."""

import asyncio
from collections.abc import AsyncIterator, Callable
from typing import Any

import orjson
import pytest

from engine.model.principal import Principal
from server.auth.identity import LOCAL
from server.config.request_limits import RequestLimits
from server.graphql.subscriptions.operation_stream import Caller as StreamCaller
from server.graphql.subscriptions.operation_stream import Operation as StreamOperation
from server.graphql.tenant_access import TenantAccess
from server.http.graphql_http import Endpoint
from tests.harness.clients.answers import (
    ANN,
    BOB,
    DAY,
    USAGE,
    answer,
    given,
    list_answers,
    remember,
    rows,
    wait_for_usage,
)
from tests.harness.files import find_in_files
from tests.harness.waiting import MAX_SECONDS
from tests.harness.worlds.live_tenant import ManualClock
from tests.server.conftest import Caller, fixed_identity, needs_owner

CONTEXT = """query ($text: String!) { promptContext(input: {text: $text, waitForMemories: true}, profile: true) {
    text givenItems { id version label } } }"""
ANSWER = """query ($id: ID!) { item(id: $id) { ... on AgentAnswer {
    content question author recipient owner feedback outdated unknownCitations stream { name }
    givenItems { label cited reliedOn implied change
        item { kind version properties lineage { nodes { passage { text } } } } current { version } } } } }"""


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture
async def learning(open_server: Callable[..., Any], clock: ManualClock) -> AsyncIterator[Caller]:
    async with open_server(consolidate=True, clock=clock, limits={"usage_gather_ms": 0}) as caller:
        yield caller


async def read_answer(caller: Caller, id_: str) -> dict[str, Any]:
    return (await caller.ask(ANSWER, id=id_))["item"]


# Recording


async def test_answer_leads_to_the_sentence_as_it_was(learning: Caller) -> None:
    events = [{"content": "The boiler was serviced in March.", "author": "Ada"}, {"content": "The boiler is loud."}]
    await learning.do("recordEvents", stream={"key": "house"}, events=events)
    context = (await learning.ask(CONTEXT, text="boiler"))["promptContext"]
    assert "[1] Ada: The boiler was serviced" in context["text"]
    fields = {"question": "When?", "author": "helper", "stream": {"key": "house"}, "givenItems": context["givenItems"]}
    (id_,) = (await learning.do("recordAnswer", content="In March [1], see also [7].", **fields))["ids"]
    memory = next(each["id"] for each in context["givenItems"] if each["label"] == "1")
    await learning.do("correctItem", id=memory, set={"text": "The boiler was serviced in May."})

    found = await read_answer(learning, id_)
    assert (found["stream"], found["unknownCitations"], found["outdated"]) == ({"name": "house"}, ["7"], True)
    first, second = (next(each for each in found["givenItems"] if each["label"] == label) for label in "12")
    assert (first["cited"], first["change"], first["current"]) == (True, "CORRECTED", {"version": 2})
    assert first["item"]["properties"]["text"] == "The boiler was serviced in March."
    assert first["item"]["lineage"]["nodes"] == [{"passage": {"text": "The boiler was serviced in March."}}]
    assert (second["cited"], second["reliedOn"], second["change"]) == (False, False, None)
    search = '{ search(input: {text: "March", kinds: ["Memory", "AgentAnswer"]}) { nodes { kind } } }'
    assert (await learning.ask(search))["search"]["nodes"] == []


async def test_answer_is_outdated_when_a_fact_of_its_memory_ends(learning: Caller, clock: ManualClock) -> None:
    """The memory stays as it is: its author did say that."""
    await learning.do("recordEvents", stream={"key": "a"}, events=[{"content": "I live in Porto.", "author": "Ada"}])
    items = (await learning.ask(CONTEXT, text="Porto"))["promptContext"]["givenItems"]
    id_ = await answer(learning, "In Porto [1].", next(each["id"] for each in items if each["label"] == "1"))
    assert not (await read_answer(learning, id_))["outdated"]
    clock.advance(DAY)
    await learning.do("recordEvents", stream={"key": "b"}, events=[{"content": "I live in Oslo.", "author": "Ada"}])
    await learning.ask("{ position(waitForMemories: true) }")
    found = await read_answer(learning, id_)
    assert found["outdated"]
    assert [(each["item"]["kind"], each["implied"], each["change"]) for each in found["givenItems"]] == [
        ("Memory", False, None),
        ("Fact", True, "SUPERSEDED"),
    ]


async def test_version_that_was_corrected_meanwhile_is_recorded(caller: Caller) -> None:
    (memory,) = await remember(caller, "The gate code is 1234")
    await caller.do("correctItem", id=memory, set={"text": "The gate code is 4321"})
    receipt = await caller.do("recordAnswer", content="1234", givenItems=[{"id": memory, "version": 1}])
    assert await list_answers(caller, "outdated: true") == receipt["ids"]


@pytest.mark.parametrize(
    ("fields", "code", "place"),
    [
        ({"content": " "}, "EMPTY", "content"),
        ({"givenItems": [{"id": "mem_00000000000000000000000000"}]}, "NOT_FOUND", "givenItems[0].id"),
        ({"givenItems": [{"id": "memory", "version": 2}]}, "INVALID_VALUE", "givenItems[0].version"),
        ({"givenItems": [{"id": "answer"}]}, "INVALID_VALUE", "givenItems[0]"),
        ({"givenItems": [{"id": "erased"}]}, "ERASED", "givenItems[0]"),
        ({"givenItems": [{"id": "memory"}], "domain": "ORGANIZATION"}, "PRIVATE_SOURCE", "givenItems[0]"),
        ({"givenItems": [{"id": "memory"}], "owner": "bob"}, "PRIVATE_SOURCE", "givenItems[0]"),
    ],
)
@pytest.mark.slow
async def test_bad_answers_are_refused(caller: Caller, fields: dict[str, Any], code: str, place: str) -> None:
    ids = dict(zip(("memory", "erased"), await remember(caller, "kept", "gone"), strict=True))
    ids["answer"] = await answer(caller, "yes")
    await caller.do("erase", selection={"ids": [ids["erased"]]})
    items = [each | {"id": ids.get(each["id"], each["id"])} for each in fields.get("givenItems", ())]
    (problem,) = (await caller.refused("recordAnswer", **{"content": "no", **fields, "givenItems": items}))["problems"]
    assert (problem["code"], problem["place"].removeprefix("input.")) == (code, place)
    assert await list_answers(caller) == [ids["answer"]]


async def test_answers_and_their_relations_are_final(caller: Caller) -> None:
    first, second = await remember(caller, "one", "two")
    id_ = await answer(caller, "one [1]", first)
    ((relation,),) = await rows(caller, "MATCH ()-[r:ANSWERED_FROM]->() RETURN r.id")
    for mutation, fields in (
        ("correctItem", {"id": id_, "set": {"content": "two"}}),
        ("link", {"source": {"id": id_}, "kind": "ANSWERED_FROM", "target": {"id": second}}),
        ("correctRelation", {"id": relation, "weight": 0}),
        ("forgetRelation", {"id": relation}),
    ):
        assert (await caller.refused(mutation, **fields))["problems"][0]["code"] == "ANSWERS_ARE_FINAL"


async def test_memql_writes_and_reads_answers(caller: Caller) -> None:
    (memory,) = await remember(caller, "Tin roof")
    statement = """MATCH (m:Memory)
        REMEMBER (a:AgentAnswer {content: 'Tin.', question: 'Which roof?'})-[:ANSWERED_FROM {cited: true}]->(m)"""
    document = "mutation ($s: String!) { memqlWrite(input: {statement: $s}) { __typename } }"
    assert (await caller.ask(document, s=statement))["memqlWrite"]["__typename"] == "MemqlResult"
    await caller.do("correctItem", id=memory, set={"text": "Slate roof"})
    query = """MATCH (a:AgentAnswer)-[r:ANSWERED_FROM]->(m) WHERE r.weight > 0 AND m.version > r.given_version
        RETURN a.content, a.recipient, m.text"""
    assert await rows(caller, query) == [["Tin.", "local", "Slate roof"]]
    assert len(await list_answers(caller, "outdated: true")) == 1


@needs_owner
async def test_answers_are_private_like_their_sources(caller: Caller) -> None:
    ann, bob, agent = (caller.acting_as(each) for each in (ANN, BOB, Principal("agent", frozenset({"ann", "bob"}))))
    (of_ann,), (of_bob,) = await remember(ann, "Ann's secret"), await remember(bob, "Bob's secret")
    await ann.do("createStream", name="chat")
    stream = {"key": "chat", "owner": "ann"}
    for_ann, mixed = (
        await answer(agent, "[1]", of_ann, stream=stream),
        await answer(agent, "[1]", of_bob, stream=stream),
    )
    assert [await list_answers(each) for each in (ann, bob, agent)] == [[for_ann], [], [for_ann, mixed]]
    assert (await read_answer(agent, mixed)).items() >= {"owner": "agent", "recipient": "ann"}.items()
    assert (await bob.refused("recordAnswer", content="x", givenItems=given(of_ann)))["__typename"] == "NotFound"
    assert (await bob.refused("rateAnswer", id=for_ann, feedback="WRONG"))["__typename"] == "NotFound"


async def test_tenant_may_have_a_kind_of_that_name(caller: Caller) -> None:
    """Its journal may have declared one."""
    await caller.store_kind("AgentAnswer", {"activation": "string"}, prefix="reply")
    await caller.do("declareRelationKind", name="CITED_WITH")
    (id_,) = (await caller.do("rememberItem", kind="AgentAnswer", properties={"activation": "manual"}))["ids"]
    assert (await caller.ask("query ($id: ID!) { item(id: $id) { __typename } }", id=id_))["item"] == {
        "__typename": "CustomItem"
    }
    assert await rows(caller, "MATCH (a:AgentAnswer) RETURN a.activation") == [["manual"]]
    assert await list_answers(caller) == []
    assert (await caller.refused("recordAnswer", content="x"))["problems"][0]["code"] == "KIND_REDECLARED"


# Consequences


async def test_changes_lead_to_the_answers_that_relied_on_them(caller: Caller) -> None:
    wrong, other, newer = await remember(caller, "It opens at 9", "It is red", "It opens at 10")
    citing, silent = await answer(caller, "At 9 [1]", wrong, other), await answer(caller, "At 9", wrong, other)
    unaffected = await answer(caller, "Red [2]", wrong, other)
    uses = """query ($id: ID!) { item(id: $id) {
        answers(first: 1) { totalCount nodes { id } } all: answers(includeUncited: true) { totalCount } } }"""
    assert (await caller.ask(uses, id=wrong))["item"] == {
        "answers": {"totalCount": 2, "nodes": [{"id": silent}]},
        "all": {"totalCount": 3},
    }
    preview = "query ($write: WriteInput!) { writePreview(write: $write) { outdatedAnswers { nodes { id } } } }"
    for write, expected in (
        ({"correctItem": {"id": wrong, "set": {"text": "It opens at 8"}}}, [silent, citing]),
        ({"supersedeItem": {"id": wrong, "by": {"id": newer}}}, [silent, citing]),
        ({"forgetItem": {"id": wrong}}, [silent, citing]),
        ({"correctItem": {"id": wrong, "set": {"tags": ["hours"]}}}, []),
    ):
        nodes = (await caller.ask(preview, write=write))["writePreview"]["outdatedAnswers"]["nodes"]
        assert [node["id"] for node in nodes] == expected
    position = (await caller.do("forgetItem", id=wrong))["position"]
    assert await list_answers(caller, "outdated: true") == await list_answers(caller, f'reliedOn: ["{wrong}"]')
    assert await list_answers(caller, "outdated: true") == [citing, silent]
    assert await list_answers(caller, "outdated: false") == [unaffected]
    await caller.do("undo", position=position)
    assert await list_answers(caller, "outdated: true") == []


@needs_owner
async def test_subscription_reports_outdated_answers(caller: Caller) -> None:
    subscription = """subscription ($after: String) { answerOutdated(after: $after) { ... on AnswerOutdated {
        cursor changedIds reason answer { id outdated } } } }"""
    endpoint = Endpoint(TenantAccess(caller.tenants), fixed_identity(LOCAL), "default", RequestLimits())

    async def receive(after: str, count: int) -> list[dict[str, Any]]:
        stream = endpoint.streams.run(
            StreamOperation(subscription, {"after": after}), StreamCaller(LOCAL, "default", "1")
        )
        messages = [orjson.loads((await anext(stream)).text)["data"]["answerOutdated"] for _ in range(count)]
        await stream.aclose()
        return messages

    (memory,) = await remember(caller, "It opens at 9")
    ids = [await answer(caller, "At 9 [1]", memory) for _ in range(2)]
    await caller.do("correctItem", id=memory, set={"importance": 0.9})
    await caller.do("correctItem", id=memory, set={"text": "It opens at 8"}, reason="the sign says so")
    first, second = await receive("0", 2)
    assert [each["answer"] for each in (first, second)] == [{"id": id_, "outdated": True} for id_ in ids]
    assert (first["changedIds"], first["reason"]) == ([memory], "the sign says so")
    assert await receive(first["cursor"], 1) == [second]


# Erasure


@needs_owner
@pytest.mark.parametrize("erased", ["source", "stream", "question", "forgotten"])
async def test_erasure_leaves_no_quotation(caller: Caller, tmp_path: Any, erased: str) -> None:
    (source,), (other,) = await remember(caller, "The key is under the xylophone"), await remember(caller, "Sunny")
    question = "Where did Zebedee leave it?"
    (event,) = (await caller.do("recordEvents", stream={"key": "chat"}, events=[{"content": question}]))["ids"]
    id_ = await answer(caller, "Under the quagga [2]", source, other, question=question, stream={"key": "chat"})
    kept = await answer(caller, "Sunny [1]", other)
    await caller.do("rateAnswer", id=id_, feedback="WRONG", reason="no quagga there")
    if erased == "forgotten":
        await caller.do("forgetItem", id=id_)
    stream = (await caller.ask('{ stream(key: "chat") { id } }'))["stream"]["id"]
    selected = {"stream": stream, "question": event}.get(erased, source)
    assert id_ in (await caller.do("erase", selection={"ids": [selected]}, waitUntilPurged=True))["ids"]
    assert await list_answers(caller) == [kept]
    assert find_in_files(tmp_path, "quagga") == []


@needs_owner
async def test_answers_of_others_are_erased_with_their_source(caller: Caller) -> None:
    """Its owner doesn't learn of them."""
    member, ann = caller.acting_as(Principal("member")), caller.acting_as(ANN)
    (memory,) = await remember(member, "The safe is behind the picture", domain="ORGANIZATION")
    await answer(ann, "Behind the picture [1]", memory)
    assert (await member.do("erase", selection={"ids": [memory]}))["ids"] == [memory]
    assert await list_answers(ann) == []


async def test_forgetting_a_stream_includes_its_answers(caller: Caller) -> None:
    await answer(caller, "Hello", stream={"key": "chat"})
    await caller.do("forgetItem", key="chat", kind="Stream")
    assert await list_answers(caller) == []


# Learning


async def test_hits_of_a_context_are_linked(open_server: Callable[..., Any]) -> None:
    async with open_server(consolidate=True, limits={"usage_gather_ms": 0, "linked_hits": 2}) as caller:
        await remember(caller, "The boiler is loud.", "The boiler was serviced in March.")
        await caller.ask(CONTEXT, text="boiler")
        async with asyncio.timeout(MAX_SECONDS):
            while True:
                if await rows(caller, "MATCH ()-[r:RETRIEVED_WITH]->() RETURN r.count") == [[1]]:
                    return
                await asyncio.sleep(0.01)


async def test_citations_and_feedback_reach_the_items(learning: Caller, clock: ManualClock) -> None:
    first, second, uncited = await remember(learning, "one", "two", "three")
    ids = [await answer(learning, "Both [1, 2]", first, second, uncited) for _ in range(2)]
    await learning.do("rateAnswer", id=ids[0], feedback="HELPFUL")
    assert (await wait_for_usage(learning, first, citeCount=2, helpfulCount=1))["activation"] == pytest.approx(3, 0.01)
    pairs = "MATCH (a)-[r:CITED_WITH]->(b) RETURN a.text, b.text, r.count, round(r.weight, 2)"
    assert await rows(learning, pairs) == [["one", "two", 2, 0.67]]
    await learning.do("rateAnswer", id=ids[0], feedback="WRONG")
    await wait_for_usage(learning, first, citeCount=2, helpfulCount=0, wrongCount=1)
    clock.advance(30 * DAY)
    values = await rows(learning, "MATCH (m:Memory) RETURN m.cite_count, m.wrong_count, round(m.activation, 2)")
    assert values == [[2, 1, 0.5], [2, 1, 0.5], [0, 0, 0.0]]


async def test_answers_count_once_across_restarts(open_server: Callable[..., Any]) -> None:
    async with open_server() as caller:  # No worker runs, as after a crash before its first step.
        (memory,) = await remember(caller, "one")
        await answer(caller, "[1]", memory)
    for count in (2, 3):
        async with open_server(consolidate=True, limits={"usage_gather_ms": 0}) as caller:
            await wait_for_usage(caller, memory, citeCount=count - 1)
            await answer(caller, "[1]", memory)
            await wait_for_usage(caller, memory, citeCount=count)


@needs_owner
@pytest.mark.slow
async def test_end_users_change_no_counts_of_the_organization(learning: Caller) -> None:
    ann = learning.acting_as(ANN)
    (shared,), (own,) = await remember(learning, "for all", domain="ORGANIZATION"), await remember(ann, "mine")
    await answer(ann, "[1] [2]", shared, own)
    await wait_for_usage(ann, own, citeCount=1)
    assert (await ann.ask(USAGE, id=shared))["item"]["usage"]["citeCount"] == 0
    assert await rows(ann, "MATCH ()-[r:CITED_WITH]->() RETURN count(r)") == [[0]]


@pytest.mark.parametrize("signal", ["importance", "recency", "use"])
async def test_weights_rank_equal_matches(learning: Caller, clock: ManualClock, signal: str) -> None:
    await remember(learning, "green tea", importance=0.1)
    clock.advance(30 * DAY)
    (preferred,) = await remember(learning, "black tea", importance=0.9)
    await answer(learning, "[1]", preferred)
    await wait_for_usage(learning, preferred, citeCount=1)
    search = """query ($weights: SearchWeights) { search(input: {text: "tea", weights: $weights}) {
        edges { node { id } explanation { parts { signal share } } } } }"""
    default = (await learning.ask(search))["search"]["edges"][0]
    assert default["node"]["id"] != preferred
    assert signal.upper() not in [part["signal"] for part in default["explanation"]["parts"]]
    best, other = (await learning.ask(search, weights={signal: 2}))["search"]["edges"]
    assert best["node"]["id"] == preferred
    best_share, other_share = (
        next(part["share"] for part in edge["explanation"]["parts"] if part["signal"] == signal.upper())
        for edge in (best, other)
    )
    assert best_share - other_share > 0.8
    query = f"SEARCH m:Memory MATCHES 'tea' FUSE zsum {{{signal}: 2}} LIMIT 1 RETURN m.id"
    assert await rows(learning, query) == [[preferred]]


async def test_use_is_refused_for_the_past(caller: Caller) -> None:
    await remember(caller, "tea")
    (error,) = await caller.errors(
        '{ search(input: {text: "tea", weights: {use: 1}, asOf: {position: 1}}) { position } }'
    )
    assert "not versioned" in error["message"]
    check = "query ($q: String!) { memqlCheck(text: $q) { problems { code } } }"
    query = "AS OF datetime() SEARCH m:Memory MATCHES 'tea' FUSE zsum {use: 1} RETURN m"
    assert (await caller.ask(check, q=query))["memqlCheck"]["problems"] == [{"code": "Q307"}]
