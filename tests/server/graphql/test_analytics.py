"""The field `analytics`, the counts of searches behind it, and the performance in `operations`."""

from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

import pytest

from engine.database.read.search_counts import FILE_NAME, QUARTER_HOUR
from engine.memory.lifecycle.batch import WORKER
from engine.model.commands import AddItem, FoldState, StateInput
from engine.model.principal import Principal
from engine.runtime.refusals import unwrap
from tests.harness.clients.answers import ANN, BOB, DAY, answer, remember, rows, wait_for_usage
from tests.harness.fake_clock import ManualClock
from tests.harness.hash_embedder import HashEmbedder
from tests.server.conftest import Caller, needs_owner

ERASE = """mutation ($owner: ID!) { erase(input: {selection: {owner: $owner}}) {
    __typename ... on Error { problems { code } } } }"""
SEARCHES = "totals { searches emptySearches } users { principal searches }"


@pytest.fixture
async def counting(open_server: Callable[..., Any]) -> AsyncIterator[Caller]:
    async with open_server(consolidate=True, limits={"usage_gather_ms": 0}) as caller:
        yield caller


def find_counts(directory: Path) -> Path:
    return next(directory.rglob(FILE_NAME))


def read_all_files(directory: Path) -> bytes:
    return b"".join(path.read_bytes() for path in directory.rglob("*") if path.is_file())


async def analytics(caller: Caller, fields: str, arguments: str = "first: 10") -> dict[str, Any]:
    return (await caller.ask(f"{{ analytics({arguments}) {{ {fields} }} }}"))["analytics"]


async def say(caller: Caller, stream: str, *times: str, author: str = "Ada") -> list[str]:
    events = [{"content": "The roof leaks.", "author": author, "occurredAt": time} for time in times]
    return (await caller.do("recordEvents", stream={"key": stream}, events=events))["ids"]


async def search(caller: Caller, *texts: str) -> None:
    for text in texts:
        await caller.ask("query ($text: String!) { search(input: {text: $text}) { totalCount } }", text=text)


async def searches_by_user(caller: Caller) -> dict[str, int]:
    users = (await analytics(caller, SEARCHES))["users"]
    return {user["principal"]: user["searches"] for user in users if user["searches"]}


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        ("interval: DAY", {"2026-02-28T00:00": 1, "2026-03-01T00:00": 2, "2026-03-02T00:00": 0}),
        ("utcOffset: 19800, interval: DAY", {"2026-02-28T18:30": 2, "2026-03-01T18:30": 1, "2026-03-02T18:30": 0}),
        ("interval: WEEK", {"2026-02-23T00:00": 3, "2026-03-02T00:00": 0}),
        ("interval: MONTH", {"2026-02-01T00:00": 1, "2026-03-01T00:00": 2}),
        ("utcOffset: -28800, interval: MONTH", {"2026-02-01T08:00": 2, "2026-03-01T08:00": 1}),
        ('from: "2026-03-01T06:00:01Z", interval: MONTH', {"2026-03-01T00:00": 1}),
    ],
)
async def test_events_are_counted_in_the_days_of_the_caller(caller: Caller, arguments: str, expected: Any) -> None:
    await say(
        caller, "s", "2026-02-28T23:30:00Z", "2026-03-01T06:00:00Z", "2026-03-01T22:00:00Z", "2026-03-03T00:00:00Z"
    )
    result = await analytics(caller, "totals { events } series { start events }", f'to: "2026-03-03", {arguments}')
    assert {each["start"][:16]: each["events"] for each in result["series"]} == expected
    assert result["totals"]["events"] == sum(expected.values())


async def test_default_period_has_everything_in_intervals_that_can_be_drawn(caller: Caller) -> None:
    empty = await analytics(caller, "interval series { events }")
    assert (empty["interval"], len(empty["series"])) == ("HOUR", 24)
    await say(caller, "s", "2011-05-06T10:00:00Z")
    result = await analytics(caller, "from interval totals { events }")
    assert (result["from"][:16], result["interval"], result["totals"]) == ("2011-05-06T00:00", "MONTH", {"events": 1})
    await say(caller, "s", "0001-01-01T00:00:00Z")
    assert len((await analytics(caller, "from series { start }", "utcOffset: 3600"))["series"]) == 1_000
    recorded = await analytics(caller, "interval totals { events }", "by: RECORDED_AT")
    assert recorded == {"interval": "HOUR", "totals": {"events": 2}}


async def test_invalid_arguments_are_refused_with_their_place(caller: Caller) -> None:
    for arguments, code, place in (
        ('from: "2026-03-02", to: "2026-03-02"', "INVALID_VALUE", "from"),
        ('from: "2020-01-01", interval: HOUR', "LIMIT_EXCEEDED", "interval"),
        ("utcOffset: 120", "INVALID_VALUE", "utcOffset"),
        ("utcOffset: 90000", "INVALID_VALUE", "utcOffset"),
        ("first: 0", "INVALID_VALUE", "first"),
        ("first: 1001", "LIMIT_EXCEEDED", "first"),
    ):
        (error,) = await caller.errors(f"{{ analytics({arguments}) {{ to }} }}")
        (problem,) = error["extensions"]["problems"]
        assert (problem["code"], problem["place"]) == (code, place)


async def test_rankings_leave_out_what_is_forgotten_or_private(caller: Caller) -> None:
    ann, bob, time = caller.acting_as(ANN), caller.acting_as(BOB), "2026-03-01T10:00:00Z"
    await say(ann, "small", time)
    await caller.do("forgetItem", id=(await say(ann, "large", time, time, time, author="Tom"))[-1])
    await say(bob, "private", time, time, time, time, author="Bob")
    fields = "streams { stream { name } events } users { principal events } authors { author events }"
    assert await analytics(ann, fields) == {
        "streams": [{"stream": {"name": "large"}, "events": 2}, {"stream": {"name": "small"}, "events": 1}],
        "users": [{"principal": "ann", "events": 3}],
        "authors": [{"author": "Tom", "events": 2}, {"author": "Ada", "events": 1}],
    }
    assert (await analytics(caller, fields, "first: 1"))["users"] == [{"principal": "bob", "events": 4}]


@needs_owner
async def test_grant_adds_its_items_but_not_the_searches_of_their_owner(counting: Caller) -> None:
    ann, bob = counting.acting_as(ANN), counting.acting_as(BOB)
    shared, _ = await remember(ann, "Ann drinks tea", "Ann snores")
    await search(ann, "tea")
    (grant, *_) = (await ann.do("createGrant", recipient="bob", itemIds=[shared]))["ids"]
    await bob.do("acceptGrant", id=grant)
    fields = "users { principal memories searches } memoryUse { memories }"
    users = [{"principal": "ann", "memories": 1, "searches": 0}]
    assert await analytics(bob, fields) == {"users": users, "memoryUse": {"memories": 1}}
    await ann.do("revokeGrant", id=grant)
    assert await analytics(bob, fields) == {"users": [], "memoryUse": {"memories": 0}}


@needs_owner
async def test_searches_of_all_kinds_count_for_their_principal_alone(counting: Caller) -> None:
    ann, bob = counting.acting_as(ANN), counting.acting_as(BOB)
    await remember(ann, "Ann drinks tea")
    await search(ann, "tea", "zeppelin")
    await ann.ask('{ promptContext(input: {text: "zeppelin"}) { text } }')
    await ann.ask('{ search(input: {text: "tea", asOf: {position: 1}}) { totalCount } }')
    await ann.ask('{ search(input: {text: "zeppelin", waitForMemories: true}) { position } }')
    await rows(ann, "SEARCH m:Memory MATCHES 'tea' LIMIT 5 RETURN m")
    await rows(ann, "MATCH (m:Memory) RETURN m")
    await search(bob, "tea")
    assert (await analytics(ann, SEARCHES))["totals"] == {"searches": 4, "emptySearches": 2}
    assert await searches_by_user(bob) == {"bob": 1}
    assert await searches_by_user(counting.acting_as(Principal("agent", frozenset({"ann"})))) == {"ann": 4}
    assert await searches_by_user(counting) == {"ann": 4, "bob": 1}
    assert (await analytics(counting, SEARCHES, 'to: "2020-01-01"'))["totals"]["searches"] == 0


@needs_owner
@pytest.mark.slow
async def test_counts_survive_a_restart_without_a_record_or_a_text(
    open_server: Callable[..., Any], tmp_path: Path
) -> None:
    async with open_server(consolidate=True) as caller:
        await search(caller, "zeppelin", "zeppelin")
    async with open_server(consolidate=True) as caller:
        assert (await analytics(caller, SEARCHES))["totals"] == {"searches": 2, "emptySearches": 2}
        assert await caller.ask("{ position audit { totalCount } }") == {"position": 0, "audit": {"totalCount": 0}}
    assert b"zeppelin" not in read_all_files(tmp_path)
    async with open_server(consolidate=True, limits={"search_count_days": 0}) as caller:
        await search(caller, "zeppelin")
    async with open_server(consolidate=True) as caller:
        assert await searches_by_user(caller) == {}


@needs_owner
async def test_oldest_counts_are_deleted_at_the_limits(open_server: Callable[..., Any]) -> None:
    clock = ManualClock()
    limits = {"search_count_rows": 2, "search_count_days": 1}
    async with open_server(consolidate=True, clock=clock, limits=limits) as caller:
        await caller.ask("{ position }")
        with caller.tenants.use("default") as tenant:
            for name in ("a", "b", "c"):
                clock.time += QUARTER_HOUR
                tenant.count_search(name, is_empty=False)
                tenant.search_counts.flush()
                assert (await searches_by_user(caller))[name] == 1
            tenant.count_search("c", is_empty=False)
            assert await searches_by_user(caller) == {"b": 1, "c": 2}
            tenant.search_counts.flush()
        assert await searches_by_user(caller) == {"b": 1, "c": 2}
        clock.time += DAY - QUARTER_HOUR
        assert await searches_by_user(caller) == {"c": 2}


@needs_owner
async def test_counts_are_erased_with_their_user(open_server: Callable[..., Any], tmp_path: Path) -> None:
    """Also if they have no items, but not by somebody who may not erase them."""
    async with open_server(consolidate=True) as caller:
        await remember(caller.acting_as(ANN), "Ann drinks tea")
        for principal in (ANN, BOB, Principal("visitor")):
            await search(caller.acting_as(principal), "tea")
    async with open_server(consolidate=True) as caller:
        await search(caller.acting_as(ANN), "tea")
        assert await searches_by_user(caller) == {"ann": 2, "bob": 1, "visitor": 1}
        assert (await caller.acting_as(ANN).ask(ERASE, owner="bob"))["erase"]["problems"] == [{"code": "NOT_YOURS"}]
        assert (await caller.ask(ERASE, owner="ann"))["erase"]["__typename"] == "ErasePayload"
        await caller.ask(ERASE, owner="visitor")
        content = find_counts(tmp_path).read_bytes()
        assert [name in content for name in (b"ann", b"visitor", b"bob")] == [False, False, True]
        assert await searches_by_user(caller) == {"bob": 1}


@needs_owner
async def test_erasure_that_the_file_has_missed_is_applied_at_the_start(
    open_server: Callable[..., Any], tmp_path: Path
) -> None:
    """As after a crash, or if another node had the tenant. An erasure of one item that it knows leaves the counts."""
    async with open_server(consolidate=True) as caller:
        (first, _), _ = [await remember(caller.acting_as(each), "tea", "more tea") for each in (ANN, BOB)]
        for principal in (ANN, BOB, Principal("visitor")):
            await search(caller.acting_as(principal), "tea")
    async with open_server(consolidate=True) as caller:
        await caller.do("erase", selection={"ids": [first]})
    path = find_counts(tmp_path)
    old_content = path.read_bytes()
    async with open_server(consolidate=True) as caller:
        assert (await searches_by_user(caller)).keys() == {"ann", "bob", "visitor"}
        await caller.ask(ERASE, owner="ann")
    path.write_bytes(old_content)
    async with open_server(consolidate=True) as caller:
        assert (await searches_by_user(caller)).keys() == {"bob", "visitor"}


@needs_owner
async def test_damaged_counts_start_again(open_server: Callable[..., Any], tmp_path: Path) -> None:
    async with open_server(consolidate=True) as caller:
        await search(caller, "tea")
    find_counts(tmp_path).write_bytes(b"no database" * 500)
    async with open_server(consolidate=True) as caller:
        await search(caller, "tea")
        assert (await analytics(caller, SEARCHES))["totals"]["searches"] == 1


@needs_owner
async def test_memories_are_ranked_by_searches_and_citations(counting: Caller) -> None:
    tea, roof, old, _ = await remember(counting, "Ada drinks tea", "The roof leaks", "um", "er")
    await search(counting, "tea", "roof")
    await answer(counting, "It leaks [1].", roof)
    fields = "memoryUse { memories neverUsedCount mostUsed { id usage { searchCount citeCount } } neverUsed { id } }"
    expected = [
        {"id": roof, "usage": {"searchCount": 1, "citeCount": 1}},
        {"id": tea, "usage": {"searchCount": 1, "citeCount": 0}},
    ]
    await wait_for_usage(counting, roof, citeCount=1)  # Searches are recorded before answers.
    use = (await analytics(counting, fields))["memoryUse"]
    assert use["mostUsed"] == expected
    assert (use["memories"], use["neverUsedCount"], use["neverUsed"][0]) == (4, 2, {"id": old})


@needs_owner
async def test_answers_have_feedback_and_tokens_and_runs_are_for_administrators(caller: Caller) -> None:
    ann = caller.acting_as(ANN)
    first = await answer(ann, "Yes.", model="m", inputTokens=2_000_000_000, outputTokens=7)
    await answer(ann, "No.", inputTokens=2_000_000_000)
    await ann.do("rateAnswer", id=first, feedback="HELPFUL")
    await ann.do("rateAnswer", id=await answer(ann, "Perhaps."), feedback="WRONG")
    with caller.tenants.use("default") as tenant:
        (run,) = unwrap(tenant.write_sync(AddItem(kind="ConsolidationRun", domain="agent"), WORKER)).ids
        added = {"run_model_calls": 3, "run_output_tokens": 100}
        unwrap(tenant.write_sync(FoldState(items=(StateInput(id=run, add=added),)), WORKER))
    fields = (
        "totals { ... on ActivityCounts { answers helpfulAnswers wrongAnswers modelCalls inputTokens outputTokens } }"
    )
    assert [*(await analytics(ann, fields))["totals"].values()] == [3, 1, 1, 2, 4e9, 7]
    assert [*(await analytics(caller, fields))["totals"].values()] == [3, 1, 1, 5, 4e9, 107]
    assert not any((await analytics(caller, fields, 'to: "2020-01-01"'))["totals"].values())
    document = "{ analytics { totals { ...Calls } } } fragment Calls on ActivityCounts { calls: modelCalls }"
    assert await ann.ask(document) == {"analytics": {"totals": {"calls": 2}}}


@needs_owner
async def test_coverage_counts_memories_by_the_model_of_their_vectors(open_server: Callable[..., Any]) -> None:
    async with open_server() as caller:
        await remember(caller, "without a vector")
        await remember(caller, "of a client", embedding={"model": "own", "vector": [1, 0]})
    embedder = HashEmbedder()
    async with open_server(model=embedder) as caller:
        await remember(caller, "A long text about the roof. " * 200)
        result = await analytics(caller, "embeddings { memories model embedded models { model memories } }")
    models = {each["model"]: each["memories"] for each in result["embeddings"].pop("models")}
    assert result["embeddings"] == {"memories": 3, "model": embedder.model, "embedded": 1}
    assert models == {embedder.model: 1, "own": 1}


@needs_owner
async def test_performance_is_that_of_the_tenant(caller: Caller) -> None:
    await say(caller, "s", "2026-03-01T10:00:00Z")
    await caller.ask("{ events { nodes { id } } }")
    await caller.ask('mutation { createTenant(input: {name: "other"}) { __typename } }')
    await caller.ask("{ position }", "other")
    document = """{ operations { performance { lastHour { requests medianMilliseconds p95Milliseconds }
        minutes { requests } caches { name hits } consolidationLagSeconds } } }"""
    performance = (await caller.ask(document))["operations"]["performance"]
    hour = performance["lastHour"]
    assert hour["requests"] == sum(minute["requests"] for minute in performance["minutes"]) == 2
    assert 0 < hour["medianMilliseconds"] <= hour["p95Milliseconds"]
    assert performance["caches"][0]["name"] == "items"
    assert performance["caches"][0]["hits"] > 0
    assert performance["consolidationLagSeconds"] > 0  # Consolidation is off.
