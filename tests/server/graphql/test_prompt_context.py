"""The field `promptContext`: its text, its hits by number, what is omitted, and how it is refused."""

from collections.abc import AsyncIterator, Callable
from typing import Any

import pytest

CONTEXT = """
    query ($text: String!, $maxTokens: Int! = 2000) {
        promptContext(input: {text: $text, waitForMemories: true}, maxTokens: $maxTokens) {
            text tokens omittedCount embedder notices position
            hits { node { ... on Memory { text } } sources { externalKey } }
            omitted { node { ... on Memory { text } } }
        }
    }
"""
TALK = [
    ("roof/1", "Ben", "2026-05-04T09:00:00Z", "Slate or tin for the roof of the shed?"),
    ("roof/2", "Ada", "2026-05-04T09:05:00Z", "Tin. The beams of the shed would not carry slate."),
    ("roof/3", "Ada", "2026-05-05T09:00:00Z", "I live in Oslo, and the shed has no roof."),
    ("roof/4", "Ada", "2026-06-01T09:00:00Z", "I live in Lisbon now."),
]


@pytest.fixture
async def talk(open_server: Callable[..., Any]) -> AsyncIterator[Any]:
    """A client of a server that has the events of `TALK`."""
    events = [
        {"externalKey": key, "author": author, "occurredAt": time, "content": content}
        for key, author, time, content in TALK
    ]
    async with open_server(consolidate=True) as caller:
        await caller.do("recordEvents", stream={"key": "roof"}, events=events)
        yield caller


async def test_context_has_numbered_hits_and_says_what_ended(talk: Any) -> None:
    context = (await talk.ask(CONTEXT, None, text="the roof of the shed"))["promptContext"]
    assert context["text"].splitlines() == [
        "2026-05-04, roof",
        "[1] Ben: Slate or tin for the roof of the shed?",
        "[2] Ada: Tin. The beams of the shed would not carry slate.",
        "2026-05-05, roof",
        "[3] Ada: I live in Oslo, and the shed has no roof.",
        "    (no longer true: Ada lives in Oslo, until 2026-06-01)",
        "2026-06-01, roof",
        "[4] Ada: I live in Lisbon now.",
    ]
    assert [hit["sources"][0]["externalKey"] for hit in context["hits"]] == [key for key, *_ in TALK]
    assert (context["omittedCount"], context["omitted"]) == (0, [])


async def test_context_has_corrections(talk: Any) -> None:
    """The text stays what somebody said, so a correction of a fact is added to it."""
    facts = '{ facts(where: {text: {contains: "Lisbon"}}, waitForMemories: true) { nodes { id } } }'
    (fact,) = (await talk.ask(facts, None))["facts"]["nodes"]
    await talk.do("correctItem", id=fact["id"], set={"object": "Lagos"})
    context = (await talk.ask(CONTEXT, None, text="I live in Lisbon now"))["promptContext"]
    lines = context["text"].splitlines()
    assert lines[lines.index("[2] Ada: I live in Lisbon now.") + 1] == "    (corrected: Ada lives in Lagos)"


@pytest.mark.parametrize("question", ["What do you know about Ada?", "Ada"])
async def test_question_about_a_person_finds_what_they_said(talk: Any, question: str) -> None:
    """Also if none of their texts has any word of it."""
    context = (await talk.ask(CONTEXT, None, text=question))["promptContext"]
    assert {"roof/2", "roof/3", "roof/4"} <= {hit["sources"][0]["externalKey"] for hit in context["hits"]}


async def test_context_keeps_to_its_tokens(talk: Any) -> None:
    context = (await talk.ask(CONTEXT, None, text="the roof of the shed", maxTokens=30))["promptContext"]
    assert context["tokens"] <= 30
    assert len(context["hits"]) == 1
    assert context["omittedCount"] == len(context["omitted"]) == 3


async def test_context_of_nothing_is_empty(talk: Any) -> None:
    context = (await talk.ask(CONTEXT, None, text="zeppelins"))["promptContext"]
    assert (context["text"], context["tokens"], context["hits"]) == ("", 0, [])


async def test_context_needs_a_token(talk: Any) -> None:
    (error,) = await talk.errors(CONTEXT, text="zeppelins", maxTokens=0)
    assert error["extensions"]["code"] == "INVALID_VALUE"
    assert error["extensions"]["problems"][0]["place"] == "maxTokens"
