"""Ready retention rules, and the preview of a rule that is not added yet."""

from collections.abc import Callable
from typing import Any

from engine.model.principal import Principal
from tests.harness.clients.answers import ANN, DAY, answer, remember, wait_for_usage
from tests.harness.clients.operations import ADD_RETENTION_RULE, APPLY_RETENTION_RULES
from tests.harness.fake_clock import ManualClock
from tests.server.conftest import Caller, needs_owner

PREVIEW = """query ($rule: RetentionPreviewInput!) { retentionPreview(rule: $rule, first: 2) {
    query itemCount isCountExact items { id } } }"""
LONG_AGO = "2020-01-01T00:00:00Z"


async def preview(caller: Caller, **rule: Any) -> dict[str, Any]:
    result = (await caller.ask(PREVIEW, rule=rule))["retentionPreview"]
    return result | {"items": [item["id"] for item in result["items"]]}


@needs_owner
async def test_each_ready_rule_forgets_what_its_preview_shows(open_server: Callable[..., Any]) -> None:
    clock = ManualClock()
    async with open_server(consolidate=True, clock=clock, limits={"usage_gather_ms": 0}) as caller:
        (trivial,) = await remember(caller, "It rained", importance=0.1, validFrom=LONG_AGO)
        (cited,) = await remember(caller, "Ada drinks tea", validFrom=LONG_AGO)
        clock.time += DAY
        assert (await preview(caller, template="inactive"))["itemCount"] == 0  # They had no time to be used.
        old_answer = await answer(caller, "Tea [1].", cited)
        await wait_for_usage(caller, cited, citeCount=1)
        clock.time += 100 * DAY
        await remember(caller, "It rains", importance=0.1)
        clock.time += DAY
        templates = (await caller.ask("{ retentionTemplates { name query } }"))["retentionTemplates"]
        previews = {each["name"]: await preview(caller, template=each["name"]) for each in templates}
        assert [each["query"] for each in templates] == [each["query"] for each in previews.values()]
        items = {name: each["items"] for name, each in previews.items()}
        assert items == {
            "old": [trivial, cited],
            "unimportant": [trivial],
            "inactive": [trivial],
            "trivial": [],
            "chats": [old_answer],
            "calls": [],
        }
        assert (await preview(caller, template="inactive", threshold=0.5))["itemCount"] == 2
        assert (await preview(caller, template="unimportant", threshold=1e-9, days=1))["itemCount"] == 0
        assert (await caller.ask(APPLY_RETENTION_RULES, input={}))["answer"]["results"] == []
        await caller.ask(
            ADD_RETENTION_RULE, input={"kind": "RetentionRule", "properties": {"query": previews["inactive"]["query"]}}
        )
        assert (await caller.ask(APPLY_RETENTION_RULES, input={}))["answer"]["results"][0]["itemCount"] == 1
        assert (await preview(caller, template="old"))["items"] == [cited]


async def test_old_spares_a_pinned_memory(caller: Caller) -> None:
    pinned, other = await remember(caller, "Ada is allergic to nuts", "Ada likes tea", validFrom=LONG_AGO)
    await caller.do("correctItem", id=pinned, set={"pinned": True})
    assert (await preview(caller, template="old"))["items"] == [other]


async def test_preview_counts_beyond_one_record_and_only_for_the_owner(open_server: Callable[..., Any]) -> None:
    async with open_server(limits={"retention_items": 2}) as caller:
        await remember(caller, "a", "b", "c", validFrom=LONG_AGO)
        await remember(caller, "of Bob", owner="bob", validFrom=LONG_AGO)
        ready = await preview(caller, template="old")
        assert (ready["itemCount"], ready["isCountExact"]) == (3, True)
        own = await preview(caller, query=ready["query"])
        assert (own["itemCount"], own["isCountExact"]) == (3, True)
        repeated = await preview(caller, query="MATCH (m:Memory) UNWIND [1, 2] AS n RETURN m")
        assert (repeated["itemCount"], repeated["isCountExact"]) == (3, True)
        assert (await preview(caller, template="old", allOwners=True))["itemCount"] == 4


async def test_preview_refuses_what_could_not_be_added(caller: Caller) -> None:
    bob = caller.acting_as(Principal("bob"))
    for client, rule, code, place in (
        (caller, {"template": "olde"}, "INVALID_VALUE", "template"),
        (caller, {"template": "old", "threshold": 0.5}, "INVALID_VALUE", "threshold"),
        (caller, {"template": "inactive", "days": 0}, "INVALID_VALUE", "days"),
        (caller, {"template": "unimportant", "threshold": 2}, "INVALID_VALUE", "threshold"),
        (caller, {}, "ONE_OF", "rule"),
        (caller, {"query": "MATCH (m) RETURN m", "days": 3}, "ONE_OF", "rule"),
        (caller, {"query": "MATCH (m:Memory) FORGET m"}, "INVALID_RULE", "query"),
        (caller.acting_as(ANN), {"template": "old"}, "FORBIDDEN", "kind"),
        (bob, {"template": "old", "allOwners": True}, "FORBIDDEN", "properties.all_owners"),
    ):
        (error,) = await client.errors(PREVIEW, rule=rule)
        problem = error["extensions"]["problems"][0]
        assert (problem["code"], problem["place"]) == (code, place)


async def query_rows(caller: Caller, query: str) -> list[Any]:
    document = "query ($query: String!) { memql(query: $query) { ... on MemqlResult { rows } } }"
    return (await caller.ask(document, query=query))["memql"]["rows"]


async def record_chat(caller: Caller) -> None:
    events = [
        {"content": "I am allergic to peanuts.", "role": "user", "author": "Ann"},
        {"content": "What is the capital of Peru?", "role": "user", "author": "Ann"},
        {"content": "Refunds are paid by bank transfer.", "role": "document"},
    ]
    await caller.do("recordEvents", stream={"key": "chat"}, events=events)
    await caller.ask("{ memories(waitForMemories: true) { totalCount } }")


@needs_owner
async def test_old_chats_are_erased_with_what_they_tell(open_server: Callable[..., Any]) -> None:
    clock = ManualClock()
    apply = """mutation ($dry: Boolean!) { applyRetentionRules(input: {dryRun: $dry}) {
        ... on ApplyRetentionRulesPayload { results { erasedCount problem } } } }"""
    async with open_server(consolidate=True, clock=clock) as caller:
        await record_chat(caller)
        clock.time += 91 * DAY
        allergy, _, question = await query_rows(
            caller, "MATCH (m:Memory) RETURN m.id, importance_reasons(m) ORDER BY m.text"
        )
        assert allergy[1][:2] == ["it is about health or diet (0.9)", "it tells a current fact (0.6)"]
        assert (await preview(caller, template="trivial"))["items"] == [question[0]]
        chats = await preview(caller, template="chats")
        assert chats["itemCount"] == 2
        await caller.do(
            "rememberItem", kind="RetentionRule", properties={"query": chats["query"], "erase_after_days": 7}
        )
        for days, is_dry, is_due in ((0, False, False), (8, True, True), (0, False, True), (0, True, False)):
            clock.time += days * DAY + 1000
            (result,) = (await caller.ask(apply, dry=is_dry))["applyRetentionRules"]["results"]
            assert (result["erasedCount"] > 0, result["problem"]) == (is_due, None)
        left = str(await query_rows(caller, "MATCH (n) WITH HISTORY RETURN properties(n)"))
        assert ("Refunds" in left, "peanuts" in left, "Peru" in left) == (True, False, False)


@needs_owner
async def test_settings_of_a_tenant_apply_at_once(open_server: Callable[..., Any]) -> None:
    clock = ManualClock()
    async with open_server(consolidate=True, clock=clock, limits={"usage_gather_ms": 0}) as caller:
        (cited,) = await remember(caller, "Ada drinks tea")
        clock.time += DAY
        await answer(caller, "Tea [1].", cited)
        await wait_for_usage(caller, cited, citeCount=1)
        clock.time += 30 * DAY
        activation = "MATCH (m:Memory) RETURN round(m.activation, 2)"
        assert await query_rows(caller, activation) == [[0.5]]
        await caller.do("configureTenant", activationHalfLifeDays=15, defaultTtlDays=10)
        assert await query_rows(caller, activation) == [[0.25]]
        await record_chat(caller)
        clock.time += 11 * DAY
        await caller.ask(APPLY_RETENTION_RULES, input={})
        texts = await query_rows(caller, "MATCH (m:Memory) RETURN m.text ORDER BY m.text")
        assert texts == [["Ada drinks tea"], ["Refunds are paid by bank transfer."]]
