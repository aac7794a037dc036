"""Proposals of those who may not write: what they report takes effect when somebody accepts it."""

from collections.abc import Callable
from typing import Any

import pytest

from engine.model.principal import Principal
from memql.errors import Refusal, forbidden
from server.auth.identity import ROLES, Role
from server.mcp.tools import create_mcp_server

MEMORIES = "{ memories(waitForMemories: true) { nodes { text owner sources { author } } } }"


async def test_contributors_propose_what_others_accept(open_server: Callable[..., Any]) -> None:
    async with open_server(consolidate=True) as caller:
        crawler = caller.acting_as(Principal("crawler"), ROLES[Role.CONTRIBUTOR])
        stream = {"key": "web"}
        events = [{"content": "The shop on Mill Lane sells slate.", "author": "example.org"}]
        mutation = "mutation ($i: RecordEventsInput!) { recordEvents(input: $i) { __typename } }"
        (error,) = await crawler.errors(mutation, None, i={"stream": stream, "events": events})
        assert (error["extensions"]["code"], "`propose`" in error["message"]) == ("FORBIDDEN", True)

        proposal = {"text": "a page about slate", "command": "recordEvents"}
        (id_,) = (await crawler.do("propose", **proposal, input={"stream": stream, "events": events}))["ids"]
        assert (await caller.ask(MEMORIES))["memories"]["nodes"] == []
        await caller.do("acceptProposal", id=id_)
        (memory,) = (await caller.ask(MEMORIES))["memories"]["nodes"]
        assert memory == {"text": events[0]["content"], "owner": "crawler", "sources": [{"author": "example.org"}]}


@pytest.mark.slow
async def test_a_language_model_without_write_access_proposes(caller: Any) -> None:
    crawler = caller.acting_as(Principal("crawler"), ROLES[Role.CONTRIBUTOR])
    server = create_mcp_server(lambda document, **variables: crawler.ask(document, None, **variables))
    (memory,) = (await caller.do("remember", text="tea", domain="ORGANIZATION"))["ids"]
    (source,) = (await caller.do("rememberInsight", text="Ada is thirsty", domain="ORGANIZATION"))["ids"]
    await server.call_tool("remember", {"text": "Offer Ada tea", "sources": [source]})
    await server.call_tool("correct", {"item": memory, "properties": {"text": "green tea"}, "reason": "more precise"})
    proposals = (await caller.ask("{ proposals { nodes { id text command sources { id } } } }"))["proposals"]["nodes"]
    assert [(each["text"], each["command"]) for each in proposals] == [
        ("Offer Ada tea", "remember"), ("more precise", "correctItem"),
    ]  # fmt: skip
    for proposal in proposals:
        await caller.do("acceptProposal", id=proposal["id"])
    texts = (await caller.ask("{ memories { nodes { text } } }"))["memories"]["nodes"]
    assert sorted(each["text"] for each in texts) == ["Offer Ada tea", "green tea"]


async def test_a_language_model_notices_new_permissions(caller: Any) -> None:
    """It asks for them once if it may write, and again when a write is refused."""
    documents: list[str] = []
    client = caller

    async def execute(document: str, **variables: Any) -> dict[str, Any] | Refusal:
        documents.append(document)
        body = (await client.post(document, None, **variables)).json()
        return forbidden("FORBIDDEN", body["errors"][0]["message"], "", "") if "errors" in body else body["data"]

    server = create_mcp_server(execute)
    for role, expected_requests in ((Role.MEMBER, 3), (Role.CONTRIBUTOR, 5), (Role.MEMBER, 3)):
        client = caller.acting_as(Principal("bot"), ROLES[role])
        documents.clear()
        for text in ("tea", "milk"):
            await server.call_tool("remember", {"text": text})
        assert len(documents) == expected_requests, role
    texts = (await caller.ask("{ memories { nodes { text } } }"))["memories"]["nodes"]
    assert [each["text"] for each in texts] == ["tea", "milk"] * 2


async def test_a_proposal_changes_nothing_else(caller: Any) -> None:
    """A link of it could create an entity."""
    task = {"text": "Call Ben", "command": "rememberTask", "input": {"title": "Call Ben"}}
    for link in (
        {"kind": "DERIVED_FROM", "target": {"key": "Ben"}, "newEntity": {}},
        {"kind": "ABOUT", "target": {"id": (await caller.do("remember", text="tea"))["ids"][0]}},
    ):
        refusal = await caller.refused("propose", **task, links=[link])
        assert refusal["problems"][0]["place"] == "links[0]"


async def test_the_owner_of_a_proposal_gets_what_it_creates(caller: Any) -> None:
    """Whoever accepts it for the owner. Otherwise a user would not see the task that follows from what she said."""
    task = {"text": "Call Ben", "command": "rememberTask", "input": {"title": "Call Ben"}}
    (id_,) = (await caller.do("propose", **task, owner="ada"))["ids"]
    await caller.do("acceptProposal", id=id_)
    assert (await caller.ask("{ tasks { nodes { owner } } }"))["tasks"]["nodes"] == [{"owner": "ada"}]
