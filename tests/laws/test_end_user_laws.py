"""Two end users act at random. Nothing that one of them does changes a read of the other.

They know every id and key of each other and of the organization, and use the same names. The reads leave out positions
and text scores, which depend on the whole tenant (docs/reference/security.md).
"""

import random

import pytest

from server.auth.identity import ROLES, Role, make_principal
from tests.harness.example_counts import Draws, list_seeds
from tests.harness.hash_embedder import HashEmbedder

STEPS = 50
NAMES = ("Lea", "Tartu", "Narva", "Kestrel", "Support")
SENTENCES = (
    "I live in Tartu.",
    "I moved to Narva.",
    "Lea works at Kestrel.",
    "I am allergic to peanuts. I like rowing.",
    "I'll send the report by next Friday.",
)
RELATIONS = ("ABOUT", "DERIVED_FROM", "SUPERSEDES", "SUPPORTS", "CONTRADICTS", "PART_OF", "DEPENDS_ON", "SAME_AS")
KINDS = ("Memory", "Entity", "Task", "Stream")
READS = """{
    items(first: 500, waitForMemories: true) { totalCount nodes {
        id kind version labels owner domain properties validFrom validTo
        history { version } sources { id } derivedItems { id } relationCounts { kind direction count }
        ... on Goal { tasks { id } blockedBy { id } }
        ... on Task { blockedBy { id } }
        ... on Insight { supportedBy { id } contradictedBy { id } }
        ... on Stream { eventCount }
    } }
    relations: memql(query: "MATCH (a)-[r]->(b) RETURN r.id AS id, a.id, b.id, r.weight ORDER BY id") { ...Rows }
    versions: memql(query: "MATCH (n) WITH HISTORY RETURN n.id AS id, count(*) ORDER BY id") { ...Rows }
    usage: memql(query: "MATCH (n {domain: 'organization'}) RETURN n.id AS id, n.access_count ORDER BY id") { ...Rows }
    search(input: {text: "Tartu Narva Kestrel peanuts", minRelevance: 0}, first: 100) { edges { node { id } } }
    catalog { version labels kinds { name } relations { name } predicates { name } }
}
fragment Rows on MemqlResult { rows }"""


async def read_everything(user):
    data = await user.ask(READS)
    data["search"] = sorted(edge["node"]["id"] for edge in data["search"]["edges"])
    return data


async def create_organization(admin):
    shared = {"domain": "ORGANIZATION"}
    await admin.do("setCatalog", open=True)
    for name in NAMES[:3]:
        await admin.do("rememberEntity", name=name, externalKey=name, **shared)
    await admin.do("remember", text="Kestrel is in Tartu.", externalKey="Kestrel", owner="ines", **shared)
    await admin.do("rememberInsight", text="People like rowing.", **shared)
    (goal,) = (await admin.do("rememberGoal", title="Open the office", **shared))["ids"]
    await admin.do("rememberTask", title="Find a room", partOf={"id": goal}, externalKey="Narva", **shared)
    events = [{"content": text, "author": "Lea"} for text in SENTENCES[:2]]
    await admin.do("recordEvents", stream={"key": "Support", **shared}, events=events)


def draw_write(rng, ids, own_ids, position):
    """Return a mutation and its input. About half of them aim at what is not the user's."""

    def placement():
        return rng.choice([{}] * 4 + [{"domain": "ORGANIZATION"}, {"owner": "ines"}, {"owner": "omar"}])

    def any_id():
        return rng.choice(own_ids if own_ids and rng.random() < 0.6 else ids)

    def reference():
        return {"id": any_id()} if rng.random() < 0.8 else {"key": name, "kind": rng.choice(KINDS), **placement()}

    name, text, relation = rng.choice(NAMES), rng.choice(SENTENCES), rng.choice(RELATIONS)
    links = [{"kind": relation, "target": reference()}, {"kind": "MENTIONS", "target": {"key": name}, "newEntity": {}}]
    writes = [
        ("recordEvents", {"stream": {"key": name, **placement()}, "events": [{"content": text, "author": name}]}),
        ("recordEvents", {"stream": {"key": "chat"}, "events": [{"content": text, "author": "Lea"}]}),
        ("remember", {"text": text, "labels": [name], "links": links, **placement()}),
        ("rememberEntity", {"name": name, "aliases": [rng.choice(NAMES)], **placement()}),
        ("rememberFact", {"subject": {"key": name}, "predicate": "lives_in", "object": name, **placement()}),
        ("rememberTask", {"title": text, "partOf": reference(), **placement()}),
        ("correctItem", {**reference(), "set": {rng.choice(["text", "name", "note"]): text}}),
        ("supersedeItem", {**reference(), "by": reference()}),
        ("forgetItem", reference()),
        ("link", {"source": reference(), "kind": relation, "target": reference()}),
        ("correctRelation", {"id": any_id(), "weight": 0.5}),
        ("forgetRelation", {"id": any_id()}),
    ]
    command, fields = rng.choice(writes)
    statement = rng.choice(
        [
            f"MATCH (n {{id: '{any_id()}'}}) FORGET n",
            "MATCH (n:Memory) CORRECT n SET n.importance = 0.5",
            f"REMEMBER (:Memory {{text: '{name}'}})-[:ABOUT]->(:Entity {{name: '{name}', category: 'thing'}})",
        ]
    )
    selection = rng.choice([{"ids": [any_id()]}, {"ids": [any_id()]}, {"author": name}, {"owner": "ines"}])
    return rng.choice(
        [
            *writes,
            ("propose", {"text": text, "command": command, "input": fields, **placement()}),
            ("acceptProposal", {"id": rng.choice([id_ for id_ in ids if id_.startswith("prop_")] or ids)}),
            ("undo", {"position": rng.randint(1, position)}),
            ("erase", {"selection": selection, "waitUntilPurged": False}),
            ("memqlWrite", {"statement": statement}),
            ("rememberItem", {"kind": "RetentionRule", "properties": {"query": "MATCH (n:Memory) RETURN n"}}),
        ]
    )


async def settle(admin):
    """Let the server do all that it would do later by itself."""
    await admin.ask("{ memories(waitForMemories: true) { totalCount } }")
    for _ in range(2):
        await admin.ask(
            "mutation { applyRetentionRules(input: {}) { __typename } updateInsights(input: {}) { __typename } }"
        )


@pytest.mark.parametrize("seed", list_seeds(4))
@pytest.mark.slow
async def test_end_user_changes_no_read_of_another(open_server, seed):
    rng, draws = random.Random(seed), Draws(STEPS, written=STEPS // 6, refused=STEPS // 6)
    limits = {"consolidation_gather_ms": 0, "text_commit_ms": 0, "usage_gather_ms": 1, "theme_quiet_ms": 3_600_000}
    async with open_server(HashEmbedder(), consolidate=True, limits=limits) as admin:
        await create_organization(admin)
        await settle(admin)
        scopes = ROLES[Role.USER]
        users = {
            name: admin.acting_as(make_principal(name, frozenset(), scopes, Role.USER), scopes)
            for name in ("ines", "omar")
        }
        reads = {name: await read_everything(user) for name, user in users.items()}
        for _ in draws:
            actor, other = rng.sample(sorted(users), 2)
            items = [item for read in reads.values() for item in read["items"]["nodes"]]
            ids = [item["id"] for item in items] + [
                row[0] for read in reads.values() for row in read["relations"]["rows"]
            ]
            own_ids = [item["id"] for item in items if item["owner"] == actor]
            mutation, fields = draw_write(rng, ids, own_ids, (await admin.ask("{ position }"))["position"])
            input_type = f"{mutation[0].upper()}{mutation[1:]}Input"
            selection = "__typename ... on Error { message }" + " ... on MemqlError { __typename }" * (
                mutation == "memqlWrite"
            )
            document = f"mutation ($input: {input_type}!) {{ result: {mutation}(input: $input) {{ {selection} }} }}"
            result = (await users[actor].ask(document, None, input=fields))["result"]
            draws.found["refused" if "message" in result else "written"] += 1
            await settle(admin)
            assert await read_everything(users[other]) == reads[other], (actor, mutation, fields)
            reads[actor] = await read_everything(users[actor])
