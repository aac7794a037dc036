"""Facts that consolidation finds: with the hits of a search, their runs, and the search for missing ones."""

from collections.abc import Callable
from typing import Any

import pytest

EVENTS = [
    {"content": "I live in Porto and I love jazz.", "author": "Ada", "occurredAt": "2026-03-01T10:00:00Z"},
    {"content": "I live in Lisbon now.", "author": "Ada", "occurredAt": "2026-06-01T10:00:00Z"},
]
SEARCH = """{ search(input: {text: "where does Ada live?", waitForMemories: true}) { edges {
    node { ... on Memory { text } } sources { content } facts { text validTo }
} } }"""
FACTS = """{ entity(key: "Ada") { facts { nodes { ... on Fact {
    text
    provenance { actor run { method embedder counts { events memories facts modelCalls rejectedFacts { count } } } }
} } } } }"""

CONSOLIDATE = """mutation ($dryRun: Boolean!) { consolidate(input: {dryRun: $dryRun}) {
    ... on ConsolidatePayload { eventCount remainingCount facts { text quote event } }
} }"""


async def test_a_hit_shows_the_facts_of_its_event(open_server: Callable[..., Any]) -> None:
    """There is one hit for an event, however many facts it tells. A fact that has ended says when."""
    async with open_server(consolidate=True) as caller:
        await caller.do("recordEvents", stream={"key": "talk"}, events=EVENTS)
        edges = (await caller.ask(SEARCH))["search"]["edges"]
        facts = {edge["node"]["text"]: [(fact["text"], fact["validTo"]) for fact in edge["facts"]] for edge in edges}
        assert len(edges) == 2
        assert facts == {
            "I live in Porto and I love jazz.": [
                ("Ada lives in Porto", "2026-06-01T10:00:00Z"),
                ("Ada likes jazz", None),
            ],
            "I live in Lisbon now.": [("Ada lives in Lisbon", None)],
        }


async def test_a_fact_leads_to_its_run(open_server: Callable[..., Any]) -> None:
    """A new run starts when `consolidate` is called, unless it is a dry run."""
    async with open_server(consolidate=True) as caller:
        await caller.do("recordEvents", stream={"key": "talk"}, events=EVENTS)
        await caller.ask(SEARCH)
        counts = {"events": 2, "memories": 2, "facts": 3, "modelCalls": 0, "rejectedFacts": []}
        for fact in (await caller.ask(FACTS))["entity"]["facts"]["nodes"]:
            assert fact["provenance"] == {
                "actor": "memql:consolidation",
                "run": {"method": "rules 8", "embedder": "none", "counts": counts},
            }
        for dry_run, run_count in ((True, 1), (False, 2)):
            payload = (await caller.ask(CONSOLIDATE, dryRun=dry_run))["consolidate"]
            assert (payload["eventCount"], payload["remainingCount"], payload["facts"]) == (2, 0, [])
            runs = await caller.ask('{ items(where: {kind: {eq: "ConsolidationRun"}}) { totalCount } }')
            assert runs["items"]["totalCount"] == run_count


async def test_a_fact_keeps_its_entities_when_it_ends(caller: Any) -> None:
    """Also when it was forgotten."""
    ids = {name: (await caller.do("rememberEntity", name=name))["ids"][0] for name in ("Ada", "Porto", "Oslo")}

    async def remember(place: str, **input_: Any) -> str:
        fact = {"subject": {"id": ids["Ada"]}, "predicate": "lives_in", "object": place}
        return str((await caller.do("rememberFact", **fact, objectEntity={"id": ids[place]}, **input_))["ids"][0])

    ended = await remember("Porto", validFrom="2020-01-01")
    forgotten = await remember("Oslo", validFrom="2021-01-01")
    await caller.do("forgetItem", id=forgotten)
    query = "query ($id: ID!) { fact(id: $id) { validTo retiredAt subject { name } objectEntity { name } } }"
    for id_, place in ((ended, "Porto"), (forgotten, "Oslo")):
        fact = (await caller.ask(query, None, id=id_))["fact"]
        assert fact["validTo"] or fact["retiredAt"]
        assert (fact["subject"], fact["objectEntity"]) == ({"name": "Ada"}, {"name": place})


@pytest.mark.slow
async def test_what_tells_the_same_as_a_forgotten_fact_is_named(open_server: Callable[..., Any]) -> None:
    """It is the memory of the sentence, and another fact with the same object. Those go with it; a note stays."""
    event = {"content": "I moved to Lisbon. I adopted a cat!", "author": "Ada"}
    query = "query ($id: ID!) { item(id: $id) { restatements { kind properties } } }"
    forget = """mutation ($statement: String!) { memqlWrite(input: {statement: $statement}) {
        ... on MemqlResult { notices } ... on Error { message }
    } }"""

    async with open_server(consolidate=True) as caller:
        (event_id,) = (await caller.do("recordEvents", stream={"key": "talk"}, events=[event]))["ids"]
        await caller.ask(SEARCH)

        async def find_restatements(id_: str) -> set[str]:
            items = (await caller.ask(query, None, id=id_))["item"]["restatements"]
            return {item["properties"]["text"] for item in items}

        derived = await caller.ask("{ items { nodes { id properties } } }")
        ids = {item["properties"].get("text"): item["id"] for item in derived["items"]["nodes"]}
        moves, lives, adopts = "Ada moves to Lisbon", "Ada lives in Lisbon", "Ada adopts cat"
        assert await find_restatements(event_id) == {event["content"], moves, lives, adopts}
        assert await find_restatements(ids[event["content"]]) == {moves, lives, adopts}
        assert await find_restatements(ids[lives]) == {event["content"], moves}

        await caller.do("remember", text="Lisbon it is", links=[{"kind": "DERIVED_FROM", "target": {"id": event_id}}])
        statement = f"MATCH (f:Fact {{text: '{lives}'}}) FORGET f"
        followed, told, stays = (await caller.ask(forget, None, statement=statement))["memqlWrite"]["notices"]
        assert (moves in followed, "leave 1 memory" in told, "Lisbon it is" in stays) == (True, True, True)
        await caller.ask(forget, None, statement=stays.partition("To forget it too: ")[2])
        assert await find_restatements(ids[lives]) == set()
        assert await find_restatements(ids[adopts]) == {"I adopted a cat!"}
