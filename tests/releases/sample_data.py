"""The data that a release stores for later ones, and the questions whose answers it records.

The sentences are model-written, and the people in them are invented.
"""

from datetime import date, datetime, time

import memql
from engine.runtime.clock import SystemClock
from server.auth.api_key_format import ID_BYTES, SECRET_BYTES
from server.graphql_calls import build_mutation

ERASED_WORD = "zanzibarite"
"""Only the erased event has this word."""
REPEATED_WRITE = {"text": "The ferry leaves at seven.", "idempotencyKey": "ferry"}
PASSWORD = "only for these samples"
CHAT = [("user", "I am allergic to nuts."), ("assistant", "Noted."), ("user", "I live in Porto.")]
TIMES = {"due": date(2026, 5, 4), "sent": datetime.fromisoformat("2026-04-20T14:00:00.250+05:00"), "opens": time(9, 30)}
"""Parameters that become properties of Ada's invoice. The oldest data has them as strings."""
REMOVED_WORD = "quillwort"
"""Only the text that Ada's document `lease` had before its removal has this word."""
POLICY = "# Refunds\n\n## Limit\n\nA refund is at most {} euros.\n\n## Time\n\nA refund takes a week."

_ITEMS = """
    items(first: 200, lifecycle: [CURRENT, ENDED, FORGOTTEN, UPCOMING]) {
        nodes {
            id kind version owner domain labels externalKey metadata erased retiredAt
            history { version properties validFrom validTo recordedAt provenance { actor command position reason } }
            sources { id }
        }
    }
"""
_RELATIONS = """
    MATCH (a)-[r]->(b) RETURN r.id, type(r), a.id, b.id, r.weight, r.version, r.valid_from, properties(r) ORDER BY r.id
"""
_PROPERTIES = "properties { name type }"
_CATALOG = f"""
    catalog {{
        open labels kinds {{ name prefix text {_PROPERTIES} }} relations {{ name acyclic {_PROPERTIES} }}
        predicates {{ name category functional }}
    }}
"""
_ANSWERS = """{
    answers {
        nodes { id content question model feedback outdated givenItems { label cited change item { id version } } }
    }
}"""
_GRANTS = "{ grants { nodes { id owner recipient organization name includesSources sharedItems { nodes { id } } } } }"
_RESPONSES = """{
    grants(received: true) { nodes { id owner awaitsAcceptance } }
    blockedSharers { nodes { id blockedOwner } }
    memories { nodes { id sharedBy } }
}"""
_DOCUMENTS = """{
    documents { nodes { id key title version domain owner source metadata sections { id headings text } } }
}"""
_PLAIN_NODES = "MATCH (a:Boat)-[r:MOORED_AT]->(b) RETURN a.name, a.seats, a.built, a.built.year, r.since, labels(b)"
_ROWS = "query ($query: String!) { memql(query: $query) { ... on MemqlResult { rows } } }"
_BEST_HIT = """query ($text: String!, $weights: SearchWeights) {
    search(input: {text: $text, weights: $weights}, first: 1) { edges { node { id } } }
}"""
_AUDIT = """query ($position: Position!) {
    audit(first: 200, asOf: {position: $position}) { nodes { position recordedAt actor command reason statement } }
}"""
_EARLIER = """query ($position: Position!) {
    items(first: 200, asOf: {position: $position}) { nodes { id version properties } }
}"""


class SampleClock(SystemClock):
    """A clock by which API keys are one repeated byte, so that nobody takes them for real ones."""

    key_count = 0

    def entropy(self, count):
        if count != ID_BYTES + SECRET_BYTES:
            return super().entropy(count)
        self.key_count += 1
        return bytes([self.key_count]) * count


def list_questions(position, *, has_embedder=True):
    """Return the questions about a tenant whose last record has that position."""
    questions = [
        {"name": "items", "query": f"{{ {_ITEMS} }}"},
        {"name": "what Ada sees", "query": "{ items(first: 200) { nodes { id } } }", "principal": "ada"},
        {"name": "what Bob sees", "query": "{ memories(first: 200) { nodes { id sharedBy } } }", "principal": "bob"},
        {"name": "answers", "query": _ANSWERS, "principal": "ada"},
        {"name": "grants", "query": _GRANTS, "principal": "ada"},
        {"name": "responses to grants", "query": _RESPONSES, "principal": "dora"},
        {"name": "documents", "query": _DOCUMENTS, "principal": "ada"},
        {"name": "plain nodes", "query": _ROWS, "variables": {"query": _PLAIN_NODES}},
        {"name": "constraints", "query": _ROWS, "variables": {"query": "SHOW CONSTRAINTS YIELD name, createStatement"}},
        {"name": "indexes", "query": _ROWS, "variables": {"query": "SHOW INDEXES YIELD name, createStatement"}},
        {"name": "settings", "query": "{ catalog { settings { activationHalfLifeDays } } }"},
        {"name": "relations", "query": _ROWS, "variables": {"query": _RELATIONS}},
        {"name": "catalog", "query": f"{{ {_CATALOG} }}"},
        {"name": "audit log", "query": _AUDIT, "variables": {"position": position}},
        {"name": "an earlier position", "query": _EARLIER, "variables": {"position": position // 2}},
    ]
    for store in ("text", "vector") if has_embedder else ("text",):
        weights = {"text": 0, "vector": 0, "graph": 0, store: 1}
        variables = {"text": "The ferry leaves at seven.", "weights": weights}
        questions.append({"name": f"search by {store}", "query": _BEST_HIT, "variables": variables})
    return questions


async def write_items(caller):
    """Write every kind of item and of change to the default tenant. Return the signed receipt of the erasure."""

    async def write(mutation, /, **input_):
        return (await caller.do(mutation, **input_))["ids"][0]

    await caller.do("declareLabel", label="Pinned")
    await caller.do("declareProperty", kind="Memory", name="baked_on", type="DATE")
    await caller.do("declareRelationKind", name="BAKES", properties=[{"name": "times", "type": "INTEGER"}])
    await caller.do("declarePredicate", name="rows_for", category="relationship", functional=True)

    await caller.do("createStream", name="kitchen", externalKey="kitchen", owner="ada")
    sentences = (
        ("Ada", "I live in Lisbon and I work at the harbour office."),
        ("Bob", "I drink black coffee every morning, without sugar."),
        ("Ada", "I will send the tide tables to Bob by Friday."),
        ("Cleo", f"My locker at the boathouse has the code word {ERASED_WORD}."),
        ("Bob", " ".join(f"On day {day} of the trip we rowed past buoy number {day * 7}." for day in range(1, 26))),
    )
    events = [
        {"author": author, "role": "user", "content": content, "occurredAt": f"2024-05-0{day}T09:00:00Z"}
        for day, (author, content) in enumerate(sentences, 1)
    ]
    stream = {"key": "kitchen", "owner": "ada"}
    event_ids = (await caller.do("recordEvents", stream=stream, events=events))["ids"]
    await caller.ask("{ position(waitForMemories: true) }")

    await caller.do("remember", **REPEATED_WRITE)
    tea = await write(
        "remember", text="Ada drinks green tea.", owner="ada", tags=["drinks"], labels=["Pinned"], importance=0.75,
        metadata={"source": {"page": 3}}, externalKey="tea", validFrom="2024-01-01T00:00:00Z",
    )  # fmt: skip
    await caller.do("remember", text="Bob keeps a diary of the weather. Ünïcödé: 天気 ⛵", owner="bob")
    await caller.do("remember", text="The office closes at noon on Saturdays.", domain="ORGANIZATION")
    await caller.do("remember", text="Answer in short sentences.", owner="scribe", domain="AGENT")
    dora = await write("rememberEntity", name="Dora", category="person", aliases=["Dot"])
    await caller.do("rememberFact", subject={"id": dora}, predicate="rows_for", object="the harbour club")
    await caller.do(
        "rememberInsight", text="Mornings begin with a hot drink.", links=[{"kind": "ABOUT", "target": {"id": dora}}]
    )
    goal = await write("rememberGoal", title="Repair the boat", dueAt="2024-09-01T00:00:00Z", priority=2)
    varnish = await write("rememberTask", title="Buy varnish", partOf={"id": goal}, assignee="Dora")
    await caller.do("rememberTask", title="Paint the hull", partOf={"id": goal}, dependsOn=[{"id": varnish}])
    recipe = await write("remember", text="Rye bread", properties={"baked_on": "2024-03-02"})
    rule = {"name": "drafts", "query": "MATCH (m:Memory {category: 'draft'}) RETURN m"}
    await caller.do("rememberItem", kind="RetentionRule", properties=rule)

    given = [{"id": tea, "label": "1"}, {"id": event_ids[0], "label": "2"}]
    answer = await write(
        "recordAnswer", content="Green tea [1].", question="What do I drink?", givenItems=given, owner="ada",
        stream=stream, model="scripted", inputTokens=40, outputTokens=4,
    )  # fmt: skip
    await caller.do("rateAnswer", id=answer, feedback="HELPFUL")
    await caller.do("createGrant", owner="ada", recipient="bob", labels=["Pinned"], name="drinks")
    grant = await write("createGrant", owner="ada", recipient="dora", stream=stream, includeSources=True)
    await caller.do("acceptGrant", id=grant)
    await caller.do("createGrant", owner="bob", recipient="dora", kinds=["Memory"])
    for mutation, sharer in (("blockSharer", "bob"), ("blockSharer", "cleo"), ("unblockSharer", "cleo")):
        await caller.do(mutation, sharer=sharer, recipient="dora")
    shed = await write("remember", text="The shed is open on Sundays.", owner="ada")
    await caller.do("createGrant", owner="ada", organization=True, itemIds=[shed], validTo="2200-01-01T00:00:00Z")
    await caller.do("revokeGrant", id=await write("createGrant", owner="ada", recipient="bob", kinds=["Memory"]))

    bakes = await write("link", kind="BAKES", source={"id": dora}, target={"id": recipe}, properties={"times": 2})
    await caller.do("correctRelation", id=bakes, set={"times": 3}, weight=0.5)
    await caller.do("forgetRelation", id=await write("link", kind="ABOUT", source={"id": goal}, target={"id": dora}))
    await caller.do("correctItem", id=tea, set={"text": "Ada drinks jasmine tea."}, reason="she said so")
    await caller.do("correctItem", id=varnish, set={"status": "done"})
    old, new = [await write("remember", text=f"The gate is {colour}.") for colour in ("red", "blue")]
    await caller.do("supersedeItem", id=old, by={"id": new})
    await caller.do("forgetItem", id=await write("remember", text="The pump is noisy."), reason="repaired")
    await caller.do("undo", position=(await caller.do("remember", text="The oars are lost."))["position"])
    await _run_statements(caller)
    await _put_documents(caller)
    await _add_team(caller)

    for decision, text in (("acceptProposal", "Sails"), ("rejectProposal", "Ropes"), (None, "Maps")):
        input_ = {"text": f"{text} are kept in the loft."}
        proposal = await write("propose", text=f"Note the {text.lower()}", command="remember", input=input_)
        if decision:
            await caller.do(decision, id=proposal)
    await caller.do("setCatalog", open=True)
    await caller.do("configureTenant", activationHalfLifeDays=45)
    await caller.ask("{ position(waitForMemories: true) }")
    erase = "mutation ($input: EraseInput!) { erase(input: $input) { ... on ErasePayload { signedReceipt } } }"
    erased = await caller.ask(erase, input={"selection": {"ids": [event_ids[3]]}, "reason": "asked for"})
    return erased["erase"]["signedReceipt"]


async def _run_statements(caller):
    document = "mutation ($text: String!) { memqlWrite(input: {statement: $text}) { ... on MemqlResult { rows } } }"
    for statement in (
        "REMEMBER (m:Memory {text: 'Dora owns a canoe.'})-[:ABOUT]->(e:Entity {name: 'Dora'})",
        "CREATE CONSTRAINT FOR (b:Boat) REQUIRE b.name IS UNIQUE",
        "CREATE CONSTRAINT FOR (i:Invoice) REQUIRE i.due IS UNIQUE",
        "CREATE INDEX FOR (p:Pier) ON (p.number)",
        "CREATE (:Boat {name: 'Tern', built: date('1998-06-01')})-[:MOORED_AT {since: 2020}]->(:Pier {number: 3})",
        "MERGE (b:Boat {name: 'Tern'}) SET b.seats = [2, 4]",
        "CREATE (:Boat {name: 'Wreck'})-[:MOORED_AT]->(:Pier:Closed {number: 4})",
        "MATCH (b:Boat {name: 'Wreck'}) DETACH DELETE b",
        # So many relations are stored as a run, which the backup and the cluster's log then have too.
        "MATCH (p:Pier {number: 3}), (b:Boat) UNWIND range(1, 32) AS day CREATE (b)-[:LEFT {day: day}]->(p)",
    ):
        assert "rows" in (await caller.ask(document, text=statement))["memqlWrite"], statement


async def _put_documents(caller):
    """Put two versions of a document, and another document before and after its removal."""
    for limit in (50, 80):
        await caller.do(
            "putDocument", key="refunds", text=POLICY.format(limit), domain="ORGANIZATION", source="refunds.md",
            metadata={"team": "sales"},
        )  # fmt: skip
    await caller.do("putDocument", key="lease", owner="ada", text=f"The tenant waters the {REMOVED_WORD} weekly.")
    await caller.ask("{ position(waitForMemories: true) }")
    await caller.do("removeDocument", key="lease", owner="ada")
    await caller.do("putDocument", key="lease", owner="ada", text="The tenant sweeps the stairs monthly.")


async def _add_team(caller):
    """Make Bob the member of a team, and give it a memory."""
    result = await caller.ask(build_mutation("changeTeam", ""), input={"team": "crew", "add": ["bob"]})
    assert result["answer"]["__typename"].endswith("Payload"), result
    await caller.do("remember", text="The crew meets at the slipway.", owner="memql:team:crew")


async def add_invoice(url):
    """Store dates and times that are parameters of the Python client."""
    statement = "CREATE (:Invoice {due: $due, sent: $sent, opens: $opens, days: [$due]})-[:PAID {on: $due}]->(:Bank)"
    async with memql.connect_async(url) as db:
        await db.user("ada").execute(statement, **TIMES)


async def add_chats(url):
    """Add messages with the Python client: of a user whose name changes, and of a group."""
    async with memql.connect_async(url) as db:
        await db.user("ann", name="Ann Berg").add(CHAT)
        await db.user("ann", name="Ann Weber").add("I work at the observatory.")
        group = ("Mia", "I live in Graz."), ("Tom", "I live in Hull.")
        await db.user("club").add([{"role": "user", "name": name, "content": text} for name, text in group])


async def create_accounts(caller):
    """Create an active, a disabled and an invited account."""
    for mutation, input_ in (
        ("createAccount", {"name": "active", "password": PASSWORD, "principal": "ada", "owners": ["bob"]}),
        ("createAccount", {"name": "disabled", "password": PASSWORD, "role": "READER"}),
        ("updateAccount", {"name": "disabled", "disabled": True}),
        ("inviteAccount", {"name": "invited", "role": "USER"}),
    ):
        result = await caller.ask(build_mutation(mutation, ""), input=input_)
        assert result["answer"]["__typename"].endswith("Payload"), result


async def create_keys(caller):
    """Create a valid, a revoked and a rotated key, and those of a service and a user. Return the texts of these, and of
    the successor, by name."""
    payload = "{ secret key { id } }"
    create = f"mutation ($input: CreateKeyInput!) {{ createKey(input: $input) {{ ... on KeyPayload {payload} }} }}"
    keys = {}
    for name, role in (("valid", "CURATOR"), ("revoked", "MEMBER"), ("rotated", "READER")):
        input_ = {"name": name, "principal": "ada", "role": role, "kind": "USER", "owners": ["bob"]}
        keys[name] = (await caller.ask(create, input=input_))["createKey"]
    for name, principal in (("service", "scribe"), ("user", "bob")):
        input_ = {"name": name, "principal": principal, "role": name.upper()}
        keys[name] = (await caller.ask(create, input=input_))["createKey"]
    await caller.ask(
        "mutation ($id: ID!) { revokeKey(input: {id: $id}) { __typename } }", id=keys["revoked"]["key"]["id"]
    )
    rotate = f"mutation ($input: RotateKeyInput!) {{ rotateKey(input: $input) {{ ... on KeyPayload {payload} }} }}"
    input_ = {"id": keys["rotated"]["key"]["id"], "overlapSeconds": 0}
    keys["successor"] = (await caller.ask(rotate, input=input_))["rotateKey"]
    return {name: key["secret"] for name, key in keys.items()}
