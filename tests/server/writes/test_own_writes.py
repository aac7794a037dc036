"""Reads include what the caller has written and what its client has seen, without any argument."""

from collections.abc import Callable
from typing import Any

import pytest

from engine.limits import Limits
from engine.model.principal import Principal
from server.auth.identity import LOCAL
from tests.server.conftest import needs_owner

SEARCH = '{ search(input: {text: "parrot"}) { notices nodes { ... on Memory { text } } } }'


async def test_search_finds_what_the_caller_has_just_written(open_server: Callable[..., Any]) -> None:
    """A memory, and an event that has to be consolidated first."""
    async with open_server(consolidate=True) as caller:
        await caller.do("remember", text="Ada has a parrot.")
        assert (await caller.ask(SEARCH))["search"]["nodes"] == [{"text": "Ada has a parrot."}]
        await caller.do("recordEvents", stream={"key": "talk"}, events=[{"content": "The parrot of Ben is green."}])
        search = (await caller.ask(SEARCH))["search"]
        assert {"text": "The parrot of Ben is green."} in search["nodes"]
        assert not any("waitForMemories" in notice for notice in search["notices"])


async def test_search_does_not_wait_for_the_writes_of_others(open_server: Callable[..., Any]) -> None:
    """Unless the client has seen their position, and sends it with the request."""
    async with open_server(limits=Limits(text_commit_ms=60_000)) as caller:
        ben = caller.acting_as(Principal("ben", admin=True))
        await caller.do("remember", text="old")
        await caller.ask('{ search(input: {text: "old"}) { position } }')
        receipt = await caller.do("remember", text="Ada has a parrot.")
        assert (await ben.ask(SEARCH))["search"]["nodes"] == []
        body = {"query": SEARCH, "extensions": {"atLeast": receipt["position"]}}
        response = (await ben.http.post("/graphql", json=body)).json()
        assert response["data"]["search"]["nodes"] == [{"text": "Ada has a parrot."}]
        assert response["extensions"] == {"position": receipt["position"]}


async def test_position_of_a_client_may_be_ahead_of_the_journal(caller: Any) -> None:
    """As after restoring a backup: the client continues with what exists. Anything but a position is refused."""
    await caller.do("remember", text="tea")
    body: dict[str, Any] = {"query": "{ position }", "extensions": {"atLeast": 99}}
    assert (await caller.http.post("/graphql", json=body)).json()["data"] == {"position": 1}
    body["extensions"]["atLeast"] = "x"
    (error,) = (await caller.http.post("/graphql", json=body)).json()["errors"]
    assert "extension `atLeast`" in error["message"]


async def test_events_of_an_atomic_batch_become_memories(open_server: Callable[..., Any]) -> None:
    """Their record belongs to another command than `recordEvents`."""
    async with open_server(consolidate=True) as caller:
        await caller.do("remember", text="The tenant is open.")
        event = {"stream": {"key": "talk"}, "events": [{"content": "The parrot of Ben is green."}]}
        mutation = "mutation ($i: WriteBatchInput!) { writeBatch(input: $i) { ... on WriteBatchPayload { position } } }"
        await caller.ask(mutation, None, i={"atomic": True, "writes": [{"recordEvents": event}]})
        query = SEARCH.replace('"parrot"', '"parrot", waitForMemories: true')
        assert {"text": "The parrot of Ben is green."} in (await caller.ask(query))["search"]["nodes"]
        assert (await caller.ask("{ consolidation { pendingEvents problem } }"))["consolidation"] == {
            "pendingEvents": 0, "problem": None,
        }  # fmt: skip


@needs_owner
@pytest.mark.slow
async def test_searches_during_an_import_do_not_wait(open_server: Callable[..., Any]) -> None:
    """After one has waited in vain, the others return what exists until consolidation has caught up."""
    async with open_server(consolidate=True, limits=Limits(recent_memory_wait_ms=1)) as caller:
        events = [{"content": f"Parrot {number} is green."} for number in range(500)]
        await caller.do("recordEvents", stream={"key": "talk"}, events=events)
        notices = (await caller.ask(SEARCH))["search"]["notices"]
        assert any("with `waitForMemories: true`, the search waits for the others" in each for each in notices)
        with caller.tenants.use("default", create=False) as tenant:
            assert tenant.readiness.recent_memory_wait_ms(LOCAL.principal) == 0
            await caller.ask("{ position(waitForMemories: true) }")
            assert tenant.readiness.recent_memory_wait_ms(LOCAL.principal) == 1


@needs_owner
@pytest.mark.slow
async def test_search_waits_for_events_without_memories_only_if_it_may_refer_to_them(
    open_server: Callable[..., Any],
) -> None:
    """Otherwise a search during an import would wait for each commit of the text index."""
    async with open_server(consolidate=True, limits=Limits(recent_memory_wait_ms=0, text_commit_ms=60_000)) as caller:
        await caller.do("remember", text="Ada has a parrot.")
        assert (await caller.ask(SEARCH))["search"]["nodes"] == [{"text": "Ada has a parrot."}]
        events = [{"content": f"Parrot {number} is green."} for number in range(500)]
        receipt = await caller.do("recordEvents", stream={"key": "talk"}, events=events)
        query = '{ search(input: {text: "parrot"}) { position totalCount } }'
        assert (await caller.ask(query))["search"] == {"position": 1, "totalCount": 1}
        search = (await caller.ask(query.replace('"parrot"', '"parrot", kinds: ["Event"]')))["search"]
        assert search["position"] >= receipt["position"]
        assert search["totalCount"] > 1
