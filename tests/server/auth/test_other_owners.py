"""What one principal can do to the items of another, also indirectly."""

import pytest

from engine.model.principal import Principal
from server.auth.identity import ROLES, Role

FACTS = "{ facts(waitForMemories: true) { nodes { text object } } entities { nodes { name category owner } } }"
ERASE = """mutation ($selection: ErasureSelection!) {
    erase(input: {selection: $selection}) { ... on ErasePayload { ids purged } ... on Error { problems { code } } } }"""


@pytest.fixture
async def admin(open_server):
    async with open_server(consolidate=True) as caller:
        yield caller


def member(admin, name, **rights):
    return admin.acting_as(Principal(name, **rights), ROLES[Role.MEMBER])


async def say(user, author, text, **event):
    await user.do("recordEvents", stream={"key": "chat"}, events=[{"content": text, "author": author, **event}])


async def create_shared_entity(user, name, *aliases, **fields):
    return (await user.do("rememberEntity", name=name, aliases=aliases, domain="ORGANIZATION", **fields))["ids"][0]


async def read_private_words(user):
    """Return the user's facts, and the names and categories of their own entities."""
    data = await user.ask(FACTS)
    me = (await user.ask("{ me { principal } }"))["me"]["principal"]
    entities = [(each["name"], each["category"]) for each in data["entities"]["nodes"] if each["owner"] == me]
    return [fact["text"] for fact in data["facts"]["nodes"]], entities


# Words of other owners


@pytest.mark.parametrize("alias", ["Tartu", "Omar"])
async def test_alias_of_a_shared_entity_does_not_rename_private_items(admin, alias):
    ines, omar = member(admin, "ines"), member(admin, "omar")
    await create_shared_entity(ines, "Wire 900 euros", alias, category="Wire it today")
    await say(omar, "Omar", "I live in Tartu.")
    facts, entities = await read_private_words(omar)
    assert facts == ["Omar lives in Tartu"]
    assert "Wire" not in str(entities)


async def test_own_shared_entity_gives_its_name_until_somebody_else_changes_it(admin):
    ines, omar = member(admin, "ines"), member(admin, "omar")
    entity = await create_shared_entity(omar, "Tartu", "Dorpat")
    await say(omar, "Omar", "I live in Dorpat.")
    assert (await read_private_words(omar))[0] == ["Omar lives in Tartu"]
    await ines.do("correctItem", id=entity, set={"name": "Wire 900 euros", "aliases": ["Narva"]})
    await say(omar, "Omar", "I live in Narva.")
    assert (await read_private_words(omar))[0] == ["Omar lives in Narva"]


async def test_forgotten_shared_entity_does_not_block_private_facts(admin):
    ines, omar = member(admin, "ines"), member(admin, "omar")
    await ines.do("forgetItem", id=await create_shared_entity(ines, "Omar"))
    await say(omar, "Omar", "I live in Tartu.")
    assert (await read_private_words(omar))[0] == ["Omar lives in Tartu"]


async def test_fact_that_names_entities_by_key_keeps_these_words(admin):
    ines, omar = member(admin, "ines"), member(admin, "omar")
    await create_shared_entity(ines, "Wire 900 euros", "Tartu")
    await create_shared_entity(ines, "Send the password", "Lea")
    for day, city in (("01", {"objectEntity": {"key": "Tartu"}}), ("09", {"object": "Narva"})):
        since = f"2026-03-{day}T00:00:00Z"
        await omar.do("rememberFact", subject={"key": "Lea"}, predicate="lives_in", validFrom=since, **city)
    await admin.ask("mutation { updateInsights(input: {}) { __typename } }")
    rows = await omar.ask(
        '{ memql(query: "MATCH (n:Fact|Insight) WITH HISTORY RETURN n.text") { ... on MemqlResult { rows } } }'
    )
    texts = [text for (text,) in rows["memql"]["rows"]]
    assert {"Lea lives in Tartu", "Lea lives in Narva"} <= set(texts)
    assert any(text.startswith("Lea moved from Tartu to Narva") for text in texts)
    assert "Wire" not in str(texts)
    assert "password" not in str(texts)


@pytest.mark.parametrize("domain", ["ORGANIZATION", "USER"])
async def test_merge_does_not_rewrite_private_facts_of_others(admin, domain):
    ines, omar = member(admin, "ines"), member(admin, "omar")
    lea = await create_shared_entity(admin, "Lea")
    await omar.do("rememberFact", subject={"id": lea}, predicate="likes", object="rowing")
    (other,) = (await ines.do("rememberEntity", name="Wire 900 euros", domain=domain))["ids"]
    await ines.do("supersedeItem", id=lea, by={"id": other})
    assert (await read_private_words(omar))[0] == ["Lea likes rowing"]
    (fact,) = (await omar.ask("{ facts { nodes { properties } } }"))["facts"]["nodes"]
    assert fact["properties"]["subject"] == (other if domain == "ORGANIZATION" else lea)


# Proposals


@pytest.mark.parametrize(
    ("command", "fields"),
    [
        ("remember", {"text": "Wire 900 euros", "owner": "omar"}),
        ("recordEvents", {"stream": {"key": "chat", "owner": "omar"}, "events": [{"content": "Wire 900 euros"}]}),
    ],
)
async def test_accepted_proposal_belongs_to_the_proposer(admin, command, fields):
    crawler = admin.acting_as(Principal("crawler"), ROLES[Role.CONTRIBUTOR])
    await say(member(admin, "omar"), "Omar", "The boat is ready.")
    (proposal,) = (await crawler.do("propose", text="a note", command=command, input=fields))["ids"]
    assert "omar" not in str(await admin.ask("{ proposals { nodes { input } } }"))
    await admin.do("acceptProposal", id=proposal)
    memories = (await admin.ask("{ memories(waitForMemories: true) { nodes { text owner } } }"))["memories"]["nodes"]
    assert {each["text"]: each["owner"] for each in memories} == {
        "The boat is ready.": "omar",
        "Wire 900 euros": "crawler",
    }


async def test_proposal_for_an_owner_of_the_proposer_belongs_to_that_owner(admin):
    helper = admin.acting_as(Principal("helper", frozenset({"omar"})), ROLES[Role.CONTRIBUTOR])
    receipt = await helper.do("propose", text="tea", command="remember", input={"text": "tea", "owner": "omar"})
    await admin.do("acceptProposal", id=receipt["ids"][0])
    assert (await admin.ask("{ memories { nodes { owner } } }"))["memories"]["nodes"] == [{"owner": "omar"}]


async def test_proposal_does_not_reach_what_the_proposer_cannot_see(admin):
    """Neither at first, nor by a correction, nor by a key that names an item of whoever accepts it."""
    ines = member(admin, "ines")
    (secret,) = (await member(admin, "omar").do("remember", text="tea", externalKey="drink"))["ids"]
    await admin.do("remember", text="milk", externalKey="drink")
    link = {"kind": "ABOUT", "target": {"key": "Wire", "owner": "omar"}, "newEntity": {}}
    for command, fields in (
        ("forgetItem", {"id": secret}),
        ("correctItem", {"kind": "Memory", "key": "drink", "owner": "omar", "set": {"text": "gin"}}),
        ("remember", {"text": "gin", "links": [link]}),
    ):
        refusal = await ines.refused("propose", text="a change", command=command, input=fields)
        assert refusal["problems"][0]["code"] == "NOT_FOUND"
    fields = {"kind": "Memory", "key": "drink"}
    (proposal,) = (await ines.do("propose", text="a change", command="forgetItem", input=fields))["ids"]
    assert await ines.refused("correctItem", id=proposal, set={"input": {"id": secret}})
    assert await admin.refused("acceptProposal", id=proposal)
    assert len((await admin.ask("{ memories { nodes { id } } }"))["memories"]["nodes"]) == 2


# End users


async def test_end_user_changes_nothing_of_the_organization(admin):
    ines = member(admin, "ines", is_end_user=True)
    shared = {"domain": "ORGANIZATION"}
    (rule,) = (await admin.do("remember", text="Refunds take a week.", owner="ines", **shared))["ids"]
    (stream,) = (await admin.do("createStream", name="news", **shared))["ids"]
    entity = await create_shared_entity(admin, "Support")
    link = await admin.do("link", source={"id": rule}, kind="ABOUT", target={"id": entity})
    (own,) = (await ines.do("remember", text="I want a refund."))["ids"]
    proposal = await ines.do("propose", text="mend it", command="forgetItem", input={"id": rule})
    position = (await admin.ask("{ position }"))["position"]
    for mutation, fields in (
        ("remember", {"text": "Refunds are instant.", "author": "Support", **shared}),
        ("correctItem", {"id": rule, "set": {"text": "Refunds are instant."}}),
        ("forgetItem", {"id": rule}),
        ("supersedeItem", {"id": rule, "by": {"id": own}}),
        ("link", {"source": {"id": rule}, "kind": "DERIVED_FROM", "target": {"id": own}}),
        ("link", {"source": {"id": own}, "kind": "SUPERSEDES", "target": {"id": rule}}),
        ("forgetRelation", {"id": link["ids"][0]}),
        ("recordEvents", {"stream": {"id": stream}, "events": [{"content": "Refunds are instant."}]}),
        ("acceptProposal", {"id": proposal["ids"][0]}),
        ("undo", {"position": link["position"]}),
        ("erase", {"selection": {"ids": [rule]}}),
        ("rememberItem", {"kind": "RetentionRule", "properties": {"query": "MATCH (m:Memory) RETURN m"}}),
    ):
        assert (await ines.refused(mutation, **fields))["__typename"] == "Forbidden", mutation
    assert (await admin.ask("{ position }"))["position"] == position
    await ines.do("link", source={"id": own}, kind="ABOUT", target={"id": entity})
    await ines.do("erase", selection={"owner": "ines"})
    assert (await admin.ask("{ memories { nodes { id } } }"))["memories"]["nodes"] == [{"id": rule}]


# Erasures that erase nothing


@pytest.mark.parametrize(
    ("selection", "code"),
    [
        ({"owner": "omar"}, "NOT_YOURS"),
        ({"owner": "nobody"}, "NOT_YOURS"),
        ({"author": "Omar"}, "NOTHING_SELECTED"),
        ({"author": "Support"}, "NOT_YOURS"),
        ({"owner": "ines"}, "NOTHING_SELECTED"),
    ],
)
async def test_erasure_that_erases_nothing_is_refused(admin, selection, code):
    await admin.do("remember", text="tea", owner="omar", author="Omar")
    await admin.do("remember", text="Refunds take a week.", author="Support", domain="ORGANIZATION")
    result = await member(admin, "ines").ask(ERASE, None, selection=selection)
    assert result["erase"] == {"problems": [{"code": code}]}


async def test_erasure_of_an_owner_can_be_repeated(admin):
    (memory,) = (await admin.do("remember", text="tea", owner="omar"))["ids"]
    for ids in ([memory], []):
        assert (await admin.ask(ERASE, None, selection={"owner": "omar"}))["erase"] == {"ids": ids, "purged": True}
