"""An application of the Python client: `python application.py URL [--partitioned]`, for a tenant without data.
The sentences are model-written."""

import asyncio
import json
import sys
from contextlib import closing
from datetime import UTC, date, datetime, timedelta

import memql
from memql.client import (
    ForbiddenError,
    InvalidInputError,
    NotFoundError,
    RequirementError,
    Retries,
    StatementError,
    TableError,
)

CHAT = [
    {"role": "system", "content": "Be brief."},
    {"role": "user", "content": "I am allergic to peanuts.", "time": "2024-03-02T10:00:00Z"},
    {"role": "assistant", "content": "Noted."},
]
TYPES = """
type Bike @node(domain: ORGANIZATION) @context { id: Int! @unique  name: String! @name  euros: Int! @range(min: 0) }
type Booking @node @access(create: STAFF, update: STAFF, delete: STAFF) { euros: Int! }
type Mutation {
  "Book a bike for the user."
  bookBike(name: String!, days: Int!): Booking!
    @tool
    @access(call: USER, writeAs: STAFF)
    @cypher(statement: "MATCH (b:Bike {name: $name}) CREATE (n:Booking {euros: b.euros * $days}) RETURN n")
}
"""


def fails(error_type, call, *arguments):
    try:
        call(*arguments)
    except error_type:
        return True
    return False


def use_messages(ann):
    added = ann.add(CHAT, conversation="food", metadata={"project": "kiln"})
    assert (len(added.ids), added.known_count, added.system_count) == (2, 0, 1)
    assert ann.add([*CHAT, ("user", "I live in Porto.")], conversation="food").known_count == 2
    (conversation,) = ann.conversations()
    assert conversation.messages() == [*CHAT[1:], {"role": "user", "content": "I live in Porto."}]
    first = conversation.events()[0]
    assert (first.author, first.metadata) == ("Ann", {"project": "kiln"})
    assert first.valid_from == datetime(2024, 3, 2, 10, tzinfo=UTC)
    assert {fact.text for fact in ann.facts()} == {"Ann is allergic to peanuts", "Ann lives in Porto"}
    assert "Ann lives in Porto" in str(ann.profile())
    (hit,) = ann.search("peanuts", where={"metadata.project": "kiln", "role": "user"}, limit=1)
    assert (hit.text, hit.sources[0].conversation) == ("I am allergic to peanuts.", "food")

    scratch = ann.conversation("scratch")
    assert len(scratch.append(["Hello.", "Hello."])) == 2
    assert scratch.pop() == {"role": "user", "content": "Hello."}
    scratch.clear()
    assert scratch.events() == []


def use_memories_and_answers(ann):
    gate = ann.remember("The gate is red.", key="gate", tags=["house"], payload={"n": 1}, expires=timedelta(days=1))
    assert ann.get(key="gate").payload == {"n": 1}
    context = ann.context("Which colour is the gate?", max_tokens=500)
    assert "Ann is allergic to peanuts" in str(context)
    assert context.hits[0].id == gate.id
    ann.rate(context.answered("Red [1].", model="scripted"), "helpful")
    assert ann.update(gate.id, "The gate is blue.", reason="painted").version == 2
    assert [version.text for version in ann.history(gate.id)] == ["The gate is red.", "The gate is blue."]
    (answer,) = ann.answers(outdated=True)
    assert (answer.text, answer.feedback, answer.sources[0].change) == ("Red [1].", "helpful", "corrected")
    ann.forget(key="gate")
    assert ann.get(gate.id) is None
    assert fails(InvalidInputError, ann.remember, "")


def use_grants(ann, bob):
    ferry = ann.remember("The ferry leaves at seven.")
    assert fails(NotFoundError, bob.forget, ferry.id)
    grant = ann.share("bob", ids=[ferry.id], name="trip")
    assert [(each.id, each.owner) for each in bob.grants(received=True)] == [(grant.id, "ann")]
    bob.accept(grant.id)
    assert [(hit.id, hit.shared_by) for hit in bob.search("ferry")] == [(ferry.id, "ann")]
    bob.block("ann")
    assert (bob.blocked(), bob.search("ferry")) == (["ann"], [])
    bob.unblock("ann")
    ann.revoke(grant.id)
    assert bob.search("ferry") == []
    assert ferry.id in ann.erase(ferry.id).ids


def use_statements(db):
    query = "MATCH (g:Goal) RETURN g.title AS title"
    with closing(db.live(query)) as tables:
        assert len(next(tables)) == 0
        db.execute("REMEMBER (g:Goal {title: $title})", title="Repair the boat")
        assert len(next(tables).added) == 1
    assert [row["title"] for row in db.query(query)] == ["Repair the boat"]
    assert fails(StatementError, db.query, "MATCH (")
    assert db.graphql("{ goals { totalCount } }") == {"goals": {"totalCount": 1}}


def use_retention(db):
    assert db.analytics().totals.answers == 1
    assert "inactive" in [template.name for template in db.retention_templates()]
    assert db.add_retention_rule("idle", db.preview_retention("inactive", days=180)).kind == "RetentionRule"


def use_documents(db, ann):
    assert db.put_document("refunds", "A refund takes a week.", domain="organization", title="Refunds").added == 1
    assert [(each.key, each.title, each.version) for each in ann.documents()] == [("refunds", "Refunds", 1)]
    assert "A refund takes a week." in str(ann.context("How long does a refund take?"))
    assert db.remove_document("refunds", domain="organization").removed == 1


def use_cypher(db, ann):
    db.execute("CREATE CONSTRAINT FOR (i:Invoice) REQUIRE i.due IS UNIQUE")
    due = date(2026, 5, 4)
    for _ in range(2):
        ann.execute("UNWIND $rows AS row MERGE (i:Invoice {due: row.due}) SET i += row", rows=[{"due": due, "sum": 5}])
    for condition in ("i.due = $due", "i.due <= $due", "i.due IN [$due]", "date(i.due) = date($due)"):
        assert [
            row["sum"] for row in ann.query(f"MATCH (i:Invoice) WHERE {condition} RETURN i.sum AS sum", due=due)
        ] == [5]


def use_tracked_items(dora):
    for text in ("I need to renew my pasport.", "I need to renew my passport."):
        dora.add({"role": "user", "content": text, "id": "m1"})
    (task,) = dora.tasks()
    assert ("passport" in task.title, task.is_derived, len(task.sentences)) == (True, True, 1)
    assert (dora.finish_task(task.id).status, dora.tasks()) == ("done", [])
    assert dora.reopen_task(task.id).status == "open"
    dora.add(["I spent £12 on lunch.", "My budget for coffee is £20 a week."])
    assert [(each.value, each.unit) for each in dora.amounts()] == [(12, "GBP")]
    assert [(each.target, each.period) for each in dora.goals()] == [(20, "week")]
    assert dora.threads() == []


def use_steering(eva):
    note = eva.remember("Eva needs step-free access.", pinned=True)
    assert [each.id for each in eva.pinned()] == [note.id]
    eva.unpin(note.id)
    assert (eva.pinned(), eva.statements()) == ([], [])
    assert eva.pin(note.id).id == note.id
    (change,) = eva.changes(eva.add("I live in Graz."))
    assert (change.action, eva.undo(change)) == ("added", True)
    eva.conversation("quest").set_fiction()
    eva.conversation("incognito").set_consolidation(False)
    for key in ("quest", "incognito"):
        eva.add("I live in Silverwood.", conversation=key)
    assert eva.facts() == []
    eva.add("Remind me to water the plants every Thursday.")
    assert [(each.recurrence, each.is_reminder) for each in eva.tasks()] == [("FREQ=WEEKLY;BYDAY=TH", True)]


def use_teams(db, hana, bob):
    team = db.team("support")
    assert team.add("hana", "ivo") == ["hana", "ivo"]
    assert team.remove("ivo") == ["ivo"]
    assert team.members() == ["hana"]

    db.put_document("goodwill", "Support may refund up to 50 euros.", team="support")
    note = db.remember("The spare keys are in the blue drawer.", team="support")
    assert [each.key for each in hana.documents()] == ["goodwill"]
    assert hana.get(note.id).caption == "The spare keys are in the blue drawer."
    assert (bob.documents(), bob.get(note.id)) == ([], None)
    assert db.remove_document("goodwill", team="support").removed == 1


def use_tables(db):
    access = {each.name: each for each in db.apply_typedefs(TYPES).access}
    assert (access["Bike"].domain, access["Booking"].prompt_fields) == ("organization", ())

    bikes = [{"id": 1, "name": "Tandem", "euros": 30}, {"id": 2, "name": "Roadster", "euros": 12}]
    assert db.sync_table("Bike", bikes).created == (1, 2)
    change = db.sync_table("Bike", [{"id": 1, "Price": 35}], columns={"Price": "euros"}, preview=True)
    assert (change.updated, change.missing) == ((1,), (2,))
    assert db.sync_table("Bike", bikes, key="id", delete=True).unchanged_count == 2
    assert fails(TableError, db.sync_table, "Bike", [{"id": 3, "name": "Trike", "euros": "many"}])


def use_rules_and_tools(db, finn):
    assert "Bike" in finn.query("EXPLAIN MATCH (b:Bike) RETURN b.name").plan
    assert fails(ForbiddenError, finn.execute, "CREATE (:Booking {euros: 0})")

    tools = finn.tools().load()  # Without `load`, a slow server would list only the built-in tools.
    assert "bookBike" in [tool.name for tool in tools]
    first, second = (tools.call("bookBike", {"name": "Tandem", "days": 2}, idempotency_key="1/0") for _ in range(2))
    assert (json.loads(first)["result"]["euros"], second) == (60, first)
    assert fails(RequirementError, finn.query, "MATCH (b:Bike) REQUIRE b.euros > 99 ELSE 'Too cheap' RETURN b")

    (booking,) = finn.erase().retained
    assert booking in db.erase_user("finn", reason="asked for").ids


def create_call(id_, tool, arguments, result):
    function = {"name": tool, "arguments": json.dumps(arguments)}
    return [
        {"role": "assistant", "tool_calls": [{"id": id_, "type": "function", "function": function}]},
        {"role": "tool", "tool_call_id": id_, "content": json.dumps(result)},
    ]


def use_calls(db, gus):
    db.set_call_settings(unread_tools=["get_payslip"])
    assert (db.call_settings().read, list(db.call_settings().unread_tools)) == (True, ["get_payslip"])

    error = {"error": "A reason is required."}
    turn = [
        {"role": "user", "content": "Please refund order A-1742."},
        *create_call("1", "refund", {"order": "A-1742"}, error),
        *create_call("2", "refund", {"order": "A-1742", "reason": "damaged"}, {"euros": 27}),
        *create_call("3", "get_payslip", {"month": 5}, {"net": 2890}),
    ]
    gus.add(turn, conversation="kettle")

    assert "27" in gus.context("Did you already refund order A-1742?").text
    assert "A-1742" in gus.conversation("kettle").recap(max_tokens=500).text
    assert "damaged" in gus.lessons("refund", {"order": "B-2210"}, error).text
    assert sorted(row["failed"] for row in gus.query("MATCH (c:AgentCall) RETURN c.failed AS failed")) == [False, True]


def use_lines_for_every_context(db, ivo):
    db.put_document("rules", "Dogs wait on the terrace.", domain="organization", always=True)
    db.remember("Never promise a delivery date.", domain="organization", pinned=True)

    context = ivo.context("Hello!")
    assert "Dogs wait on the terrace." in context.text
    assert "Never promise a delivery date." in context.text
    assert not context.omitted_always


async def use_coroutines(url):
    async with memql.connect_async(url) as db:
        cleo = db.user("cleo")
        await cleo.add("I live in Tartu.")
        assert "The user lives in Tartu" in str(await cleo.context("Where do I live?"))
        assert (await cleo.erase()).ids
        assert await cleo.memories() == []
        assert await db.team("support").members() == ["hana"]
        assert "bookBike" in [tool.name for tool in await cleo.tools().load()]


with memql.connect(sys.argv[1], timeout=120, retries=Retries(max_retries=2)) as database:
    user = database.user("ann", name="Ann")
    use_messages(user)
    use_memories_and_answers(user)
    use_grants(user, database.user("bob"))
    if "--partitioned" not in sys.argv:  # There, an administrator's MemQL has to name a user or a partition.
        use_statements(database)
    use_retention(database)
    use_documents(database, user)
    use_cypher(database, user)
    use_tracked_items(database.user("dora", time_zone="Europe/Lisbon"))
    use_steering(database.user("eva"))
    use_teams(database, database.user("hana"), database.user("bob"))
    use_tables(database)
    use_rules_and_tools(database, database.user("finn"))
    use_calls(database, database.user("gus"))
    asyncio.run(use_coroutines(sys.argv[1]))
    use_lines_for_every_context(database, database.user("ivo"))
sys.stdout.write("done\n")
