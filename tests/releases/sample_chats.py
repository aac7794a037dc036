"""The chats that a release stores with its default embedder and parser, and what people change in them by hand.

The sentences are model-written. They are plain cases, which any later way of reading messages has to get right.
"""

from server.graphql_calls import build_mutation
from tests.harness.chat_api import chat_response, fact, read_data
from tests.harness.waiting import wait_until

USERS = ("ann", "bea", "cleo", "dora")
"""Ann has tracked items, Bea and Cleo have asked to forget something, and a language model has read Dora's messages."""
TALK = '"Seed Packets on Library Shelves"'
MONTH = (
    "I need to renew my passport.",
    "I need to buy a crate and call the plumber.",
    "I need to paint the fence.",
    "I need to return the library books.",
    "I need to wash the car.",
    "My budget for coffee is £20 a week.",
    "I spent £12 on lunch.",
    "I paid £30 for petrol.",
    "I spent £4 on coffee.",
    f"I have a new talk, {TALK}. It lasts twenty minutes, opens with the story of our first seed swap, and explains "
    "how readers borrow beans, peas and tomatoes.",
    "I renewed my passport today.",
    f"Back to the talk {TALK}. Change its length to fifteen minutes.",
)
PLEAS = {
    "bea": (
        "I play the oboe.", "A fine instrument!",
        "I owe 8k on a credit card.", "A credit card debt of 8k is costly.",
        "Please forget that, I don't want it saved.", "I won't mention the card again.",
    ),
    "cleo": (
        "I am allergic to shellfish. Also, I was arrested for shoplifting in May.", "Noted.",
        "Please forget what I said about being arrested.",
    ),
}  # fmt: skip
HOB = "The landlord finally put in an induction hob."
_GUTTER = {"id": "n1", "sort": "todo", "title": "Clear the gutter"}
_REPLIES = {
    HOB: (
        "notes",
        {"implies": "only magnetic pans work", "ends": "using copper pans", "matters_when": "choosing pans"},
    ),
    "The gutter is a small forest by now.": ("plans", _GUTTER),
    "The cobbler is 17 richer thanks to me.": ("amounts", {"value": 17, "unit": "EUR", "purpose": "cobbler"}),
}
"""What the scripted model finds in each message. Without its stored reply, nothing is found there."""
OPEN_PLEAS = "MATCH (p:Proposal {category: 'plea'}) WHERE p.decision IS NULL RETURN p.id AS id"


def say(user, day, text, role="user", conversation=None):
    """Add a message on a day of June 2026, and wait until it is consolidated."""
    message = {"role": role, "content": text, "time": f"2026-06-{day:02}T09:00:00Z"}
    user.add(message, conversation=conversation or f"day {day}")
    user.memories(limit=1)


def mutate(client, name, /, **fields):
    result = client.graphql(build_mutation(name, ""), {"input": fields})
    assert result["answer"]["__typename"].endswith("Payload"), result


def derive_again(db):
    """Read all messages again, as `memql consolidate` does."""
    mutation = "mutation ($id: ID) { consolidate(input: {after: $id}) { ... on ConsolidatePayload { lastEvent } } }"
    after = None
    while after := db.graphql(mutation, {"id": after})["consolidate"]["lastEvent"]:
        pass


def add_tracked_items(ann):
    for day, text in enumerate(MONTH, 1):
        say(ann, day, text)
    tasks = {task.title.split()[-1]: task.id for task in ann.tasks()}
    ann.finish_task(tasks["crate"])
    ann.forget(tasks["plumber"])
    ann.erase(tasks["car"])
    mutate(ann, "correctItem", id=tasks["fence"], set={"title": "Paint the fence green"})
    amounts = {amount.value: amount.id for amount in ann.amounts()}
    mutate(ann, "correctItem", id=amounts[12], set={"value": 14.0})
    ann.forget(amounts[30])
    mutate(ann, "correctItem", id=ann.goals()[0].id, set={"target": 25.0})


def add_plea(db, user_id):
    """Add a chat with a plea to forget. Return the position of a record that hides something for it."""
    for index, text in enumerate(PLEAS[user_id]):
        say(db.user(user_id), 1, text, "assistant" if index % 2 else "user")
    records = db.graphql('{ audit(actor: "memql:pleas", first: 10) { nodes { position } } }')["audit"]["nodes"]
    return max(record["position"] for record in records)


def respond_as_model(handler):
    reply = {"facts": [], "notes": [], "plans": [], "amounts": []}
    for event in read_data(handler.recorded_request).get("events", ()):
        if event["text"] in _REPLIES:
            part, entry = _REPLIES[event["text"]]
            reply[part].append({"quote": event["text"], "event": event["number"], **entry})
    if "passages" in handler.recorded_request.body["messages"][0]["content"]:  # Facts have the notes.
        hob = {"subject": "the user", "predicate": "has", "object": "hob", "object_type": None, "is_vital": False}
        reply["facts"] = [fact(HOB, text=HOB, note=each["ends"], **hob) for each in reply.pop("notes")]
    chat_response(reply)(handler)


def add_model_readings(dora):
    for day, text in enumerate(_REPLIES, 1):
        say(dora, day, text)
    wait_until(lambda: dora.tasks() and dora.amounts() and HOB in dora.context("Will my copper pans work?").text)


def read_state(user):
    """Return a user's memories, tracked items and open pleas as JSON."""
    return {
        "memories": [memory.text for memory in user.memories()],
        "tasks": sorted([each.id, each.title, each.status] for each in user.tasks(status=None)),
        "goals": sorted([each.id, each.target, each.unit] for each in user.goals()),
        "amounts": sorted([each.id, each.value, each.unit, str(each.day)] for each in user.amounts()),
        "threads": sorted([each.id, each.title, len(each.sentences)] for each in user.threads()),
        "pleas": [row["id"] for row in user.query(OPEN_PLEAS)],
    }
