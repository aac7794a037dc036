"""Entities that are named together: `graph(coMentions: true)` and `coMentionSentences`. The sentences are
model-labelled."""

import itertools
from typing import Any

import pytest

from engine.model.principal import Principal

GRAPH = """
    query ($around: [ID!], $hops: Int! = 1, $owner: String, $asOf: AsOf, $minWeight: Float! = 0, $maxNodes: Int! = 99,
           $maxRelations: Int! = 99, $coMentions: Boolean! = true) {
        graph(factsAsRelations: true, coMentions: $coMentions, around: $around, hops: $hops, owner: $owner, asOf: $asOf,
              minWeight: $minWeight, maxNodes: $maxNodes, maxRelations: $maxRelations) {
            nodes { label x y } relations { label } coMentions { source target weight } coMentionTotal
        }
    }
"""
SENTENCES = """
    query ($entity: ID!, $other: ID!, $first: Int! = 20, $owner: String, $asOf: AsOf) {
        coMentionSentences(entity: $entity, other: $other, first: $first, owner: $owner, asOf: $asOf) {
            hasMore nodes { text heading page memory { id } }
        }
    }
"""
FILLER = "Nothing else of note happened on that day. " * 7
"""Makes a text too long to count as one sentence."""


async def create_entities(caller: Any, *names: str, **fields: Any) -> dict[str, str]:
    return {
        name: (await caller.do("rememberEntity", name=name, domain="ORGANIZATION", **fields))["ids"][0]
        for name in names
    }


async def remember(caller: Any, ids: dict[str, str], text: str, *others: str) -> str:
    """Write a memory that mentions the entities whose names it has, and the `others`."""
    links = [{"kind": "MENTIONS", "target": {"id": id_}} for name, id_ in ids.items() if name in text or name in others]
    return str((await caller.do("remember", text=text, links=links))["ids"][0])


async def read_pairs(caller: Any, **variables: Any) -> dict[str, float]:
    graph = (await caller.ask(GRAPH, None, **variables))["graph"]
    names = [node["label"] for node in graph["nodes"]]
    return {f"{names[each['source']]}-{names[each['target']]}": each["weight"] for each in graph["coMentions"]}


async def read_sentences(caller: Any, entity: str, other: str, **variables: Any) -> list[str]:
    page = (await caller.ask(SENTENCES, None, entity=entity, other=other, **variables))["coMentionSentences"]
    return [each["text"] for each in page["nodes"]] + ["…"] * page["hasMore"]


async def test_a_sentence_or_a_short_message_joins_its_entities(caller: Any) -> None:
    ids = await create_entities(caller, "Ada", "Mina", "Porto", "Lisbon", "Norvik")
    await remember(caller, ids, f"Ada wrote to Mina. {FILLER}Porto was wet.")
    await remember(caller, ids, "Porto was wet. So was Lisbon.")
    await remember(caller, ids, "Mina rang Ada back.")
    await remember(caller, ids, "Norvik is far away.", "Ada")
    assert set(await read_pairs(caller)) == {"Ada-Mina", "Porto-Lisbon"}
    assert await read_pairs(caller, coMentions=False) == {}
    assert await read_sentences(caller, ids["Ada"], ids["Mina"]) == ["Mina rang Ada back.", "Ada wrote to Mina."]
    assert await read_sentences(caller, ids["Mina"], ids["Ada"], first=1) == ["Mina rang Ada back.", "…"]
    assert await read_sentences(caller, ids["Porto"], ids["Lisbon"]) == ["Porto was wet. So was Lisbon."]
    assert await read_sentences(caller, ids["Ada"], ids["Porto"]) == []


async def test_names_are_found_as_consolidation_finds_them(caller: Any) -> None:
    """By an alias or a surname, and not inside a longer name or as an ordinary word. A name isn't cut in two."""
    ids = await create_entities(caller, "York", "New York", "Go! Ferries")
    ids |= await create_entities(caller, "Ada Stone", category="person")
    ids |= await create_entities(caller, "Harbour Office", aliases=["HO"])
    text = f"Dr Stone left for New York. HO is in York. A stone fell on York. Go! Ferries left York. {FILLER}"
    await remember(caller, ids, text, *ids)
    assert set(await read_pairs(caller)) == {"New York-Ada Stone", "York-Harbour Office", "York-Go! Ferries"}
    assert await read_sentences(caller, ids["York"], ids["Go! Ferries"]) == ["Go! Ferries left York."]


async def test_subject_of_a_document_is_named_in_all_sections(caller: Any) -> None:
    ids = await create_entities(caller, "Payments", "Ada", "Ledger")
    sections = [
        {"text": "Ada leads it. It meets daily.", "headings": ["People"], "page": 2},
        {"text": "It owns Ledger.", "headings": ["Services"]},
    ]
    put = "mutation ($input: PutDocumentInput!) { putDocument(input: $input) { __typename } }"
    await caller.ask(put, None, input={"key": "team", "title": "Our team", "sections": sections})
    memories = (await caller.ask("{ memories { nodes { id text stream { id } } } }"))["memories"]["nodes"]
    for memory, name in itertools.product(memories, ("Ada", "Ledger")):
        if name in memory["text"]:
            await caller.do("link", source={"id": memory["id"]}, kind="MENTIONS", target={"id": ids[name]})
    await caller.do("link", source=memories[0]["stream"], kind="ABOUT", target={"id": ids["Payments"]})
    assert set(await read_pairs(caller, around=[ids["Payments"]])) == {"Payments-Ada", "Payments-Ledger"}
    page = (await caller.ask(SENTENCES, None, entity=ids["Payments"], other=ids["Ada"]))["coMentionSentences"]
    (people,) = (each["id"] for each in memories if "Ada" in each["text"])
    assert page["nodes"] == [
        {"text": "Ada leads it.", "heading": "Our team › People", "page": 2, "memory": {"id": people}}
    ]


async def test_co_mentions_follow_the_arguments_of_a_graph(caller: Any) -> None:
    """A fact takes the place of a line, and lines pull their ends together."""
    ids = await create_entities(caller, "Ada", "Mina", "Tom", "Wen", "Odile")
    for one, other in itertools.pairwise(ids):
        await remember(caller, ids, f"{one} met {other}.")
    places = [complex(each["x"], each["y"]) for each in (await caller.ask(GRAPH))["graph"]["nodes"]]
    assert max(abs(one - other) for one, other in itertools.pairwise(places)) < abs(places[0] - places[3])
    await caller.do("rememberFact", subject={"id": ids["Odile"]}, predicate="likes", objectEntity={"id": ids["Wen"]})
    assert set(await read_pairs(caller)) == {"Ada-Mina", "Mina-Tom", "Tom-Wen"}
    assert set(await read_pairs(caller, around=[ids["Ada"]])) == {"Ada-Mina"}
    assert set(await read_pairs(caller, around=[ids["Ada"]], hops=2)) == {"Ada-Mina", "Mina-Tom"}
    assert set(await read_pairs(caller, around=[ids["Tom"], ids["Mina"]], hops=0)) == {"Mina-Tom"}
    assert set(await read_pairs(caller, minWeight=0.8)) == {"Ada-Mina"}
    graph = (await caller.ask(GRAPH, None, maxRelations=2))["graph"]
    assert (len(graph["relations"]), len(graph["coMentions"]), graph["coMentionTotal"]) == (1, 1, 3)
    graph = (await caller.ask(GRAPH, None, maxNodes=3))["graph"]
    assert (len(graph["nodes"]), len(graph["relations"]) + len(graph["coMentions"])) == (3, 2)
    assert await read_pairs(caller, maxNodes=0) == await read_pairs(caller, around=[]) == {}


async def test_only_visible_sentences_join_entities(caller: Any) -> None:
    """Not those of another user, nor what was corrected, forgotten or erased."""
    ids = await create_entities(caller, "Ada", "Mina", "Tom", "Wen")
    ann, bob = (caller.acting_as(Principal(name)) for name in ("ann", "bob"))
    memory = await remember(ann, ids, "Ada met Mina.")
    await remember(bob, ids, "Tom met Wen.")
    then = {"position": (await caller.ask("{ position }"))["position"]}
    assert set(await read_pairs(caller)) == {"Ada-Mina", "Tom-Wen"}
    assert set(await read_pairs(bob)) == set(await read_pairs(caller, owner="bob")) == {"Tom-Wen"}
    assert await read_pairs(bob, owner="ann") == await read_pairs(bob, around=[ids["Ada"]]) == {}
    ends = ids["Ada"], ids["Mina"]
    assert await read_sentences(bob, *ends) == await read_sentences(caller, *ends, owner="bob") == []

    await ann.do("correctItem", id=memory, set={"text": "Ada met nobody."})
    assert (await read_pairs(ann), await read_sentences(ann, *ends)) == ({}, [])
    await ann.do("forgetItem", id=memory)
    assert set(await read_pairs(ann, asOf=then)) == {"Ada-Mina"}
    assert await read_sentences(ann, *ends, asOf=then) == ["Ada met Mina."]
    await caller.do("erase", selection={"ids": [memory]}, keepMentionedEntities=True)
    assert (await read_pairs(ann, asOf=then), await read_sentences(ann, *ends, asOf=then)) == ({}, [])


@pytest.mark.slow
async def test_lists_and_hubs_count_little(caller: Any) -> None:
    guests = [f"Guest {letter}" for letter in "ABCDEFGHIJKLMNOP"]
    ids = await create_entities(caller, "Ada", "Mina", "Hub", *guests)
    await remember(caller, ids, f"Present were {', '.join(guests)}.")
    await remember(caller, ids, "Ada met Mina.")
    for name in ("Ada", "Mina", *guests):
        await remember(caller, ids, f"{name} is on Hub.")
    pairs = await read_pairs(caller, maxRelations=999)
    assert len(pairs) < 2 * len(ids), "of 139 pairs"
    assert {name for pair in pairs for name in pair.split("-")} == set(ids)
    assert pairs.pop("Ada-Mina") > 1.5 * max(pairs.values())
    around = await read_pairs(caller, around=[ids["Guest P"]])
    assert sum("Guest P" in pair for pair in around) == len(guests)


async def test_wrong_arguments_are_refused(caller: Any) -> None:
    ids = await create_entities(caller, "Ada", "Mina")
    memory = await remember(caller, ids, "Ada met Mina.")
    (error,) = await caller.errors("{ graph(coMentions: true) { nodeTotal } }")
    assert error["extensions"]["problems"][0]["place"] == "coMentions"
    for other, first, place in ((memory, 1, "other"), (ids["Ada"], 1, "other"), (ids["Mina"], -1, "first")):
        (error,) = await caller.errors(SENTENCES, None, entity=ids["Ada"], other=other, first=first)
        assert error["extensions"]["problems"][0]["place"] == place
