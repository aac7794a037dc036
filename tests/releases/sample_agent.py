"""What an agent leaves behind: calls of tools and their lessons, writes with keys, lines for every context, tasks, a
thread, and a sync whose vectors are missing. The sentences are model-written."""

import json

from tests.harness.partitions import name_users
from tests.harness.waiting import wait_until
from tests.releases import sample_chats
from tests.releases.sample_calls import create_turn
from tests.releases.sample_chats import TALK, say

TENANTS = {"whole": None, "partitioned": 2}
"""The work is stored twice, with these numbers of partitions. The tenant `default` has the sync."""
USERS = name_users(2)
SYNCED_PAGES = 40
UNREAD_TOOL = "get_salary"
TYPES = '''
type Guest @node @user {
  nickname: String!
}

type Booking @node @context(always: true) {
  code: String!
  seats: Int!
  bookedBy: String! @caller
}

type Mutation {
  "Book a table for the user."
  bookTable(seats: Int!): Booking!
    @tool
    @cypher(statement: """
      CREATE (booking:Booking {code: randomUUID(), seats: $seats, bookedBy: $caller})
      RETURN booking, booking.code AS code, rand() AS luck
    """, columnName: "booking")
}
'''
HOUSE_RULES = "# House rules\n\n## Dogs\n\nDogs wait on the terrace.\n\n## Corkage\n\nOwn wine costs nine euros."
SHARED_PIN = "Never promise a window seat."
OWN_PIN = "The guest needs step-free access."
ERASED_CHAT = ["My door code is 4471.", "I play the oboe."]
DRAW = "CREATE (t:Ticket {code: randomUUID()}) RETURN t.code AS code, datetime() AS drawn"

_MESSAGES = (
    "I need to renew my passport.",
    f"I have a new talk, {TALK}. It lasts twenty minutes, opens with the story of our first seed swap, and explains "
    "how readers borrow beans, peas and tomatoes.",
    "I need to call the plumber.",
    f"Back to the talk {TALK}. Change its length to fifteen minutes.",
)
_QUERIES = {
    "calls": "MATCH (c:AgentCall) RETURN id(c), c.tool, c.arguments, c.result, c.failed",
    "writes": "MATCH (c:AgentCall)-[:CALL_WROTE]->(b) RETURN id(c), id(b)",
    "bookings": "MATCH (b:Booking) RETURN id(b), b.code, b.seats, b.bookedBy",
    "guests": "MATCH (g:Guest) RETURN id(g), g.nickname",
}
_READ = "query ($text: String!) { memql(query: $text, waitForMemories: true) { ... on MemqlResult { rows } } }"
_DRAW = """mutation ($text: String!) {
    memqlWrite(input: {statement: $text, idempotencyKey: "draw"}) { ... on MemqlResult { rows } }
}"""
_PUT = "mutation ($pages: [PutDocumentInput!]!) { putDocuments(input: {documents: $pages}) { __typename } }"


def fill(db):
    """Write the work of all users. Return the outputs of their writes with keys."""
    db.apply_typedefs(TYPES)
    db.set_call_settings(unread_tools=[UNREAD_TOOL])
    db.put_document("rules", HOUSE_RULES, domain="organization", always=True)
    db.remember(SHARED_PIN, domain="organization", pinned=True)

    outputs = {}
    for user in map(db.user, USERS):
        user.execute("CREATE (:Guest {nickname: 'Regular'})")
        user.remember(OWN_PIN, pinned=True)
        outputs[user.id] = write_with_keys(user)
        _add_calls(user, outputs[user.id]["booking"])

        for day, text in enumerate(_MESSAGES, 1):
            say(user, day, text)
        user.finish_task(next(task.id for task in user.tasks() if "plumber" in task.title))
        user.erase(user.add(ERASED_CHAT, conversation="door").ids[0])

        wait_until(lambda user=user: all(read_user_state(user).values()))
    return outputs


def write_with_keys(user):
    """Call a tool and run a statement, each with an idempotency key. Their results have random values."""
    booking = user.tools().call("bookTable", {"seats": 4}, idempotency_key="chat-1/0/call_0")
    assert not booking.startswith("Error"), booking
    return {"booking": booking, "draw": user.graphql(_DRAW, {"text": DRAW})["memqlWrite"]["rows"]}


def _add_calls(user, booking):
    user.add(
        create_turn("Book a table for four.", "bookTable", {"seats": 4}, json.loads(booking)), conversation="table"
    )
    user.add(create_turn("What is my pay?", UNREAD_TOOL, {}, {"salary": 5120}), conversation="salary")

    failure = create_turn("Ship my lamp.", "ship", {"order": "B-2", "speed": "fast"}, {"error": "unknown speed"})
    success = create_turn("", "ship", {"order": "B-2", "speed": "express"}, {"status": "shipped"})
    user.add([*failure[:3], *success[1:]], conversation="retry")


def find_lessons(user):
    return user.lessons("ship", {"order": "D-4", "speed": "fast"}, {"error": "unknown speed"}).text


def begin_sync(db):
    """Put pages whose vectors, entities and links are left to the background."""
    pages = [
        {
            "key": f"cellar/{number}.md",
            "text": f"# Rack {number}\n\nRack {number} of the cellar holds the bottles of {1980 + number}.",
            "domain": "ORGANIZATION",
            "background": True,
        }
        for number in range(SYNCED_PAGES)
    ]
    assert db.graphql(_PUT, {"pages": pages}) == {"putDocuments": {"__typename": "PutDocumentsPayload"}}


def count_missing_vectors(db):
    return db.graphql("{ documentProgress { sectionsWithoutVectors } }")["documentProgress"]["sectionsWithoutVectors"]


def read_user_state(user):
    state = {name: sorted(user.graphql(_READ, {"text": text})["memql"]["rows"]) for name, text in _QUERIES.items()}
    tracked = sample_chats.read_state(user)

    state["tasks"] = tracked["tasks"]
    state["threads"] = tracked["threads"]
    state["pinned"] = sorted([item.id, item.text] for item in user.pinned())
    state["has_lesson"] = "express" in find_lessons(user)
    return state


def read_state(db):
    """Return the settings for calls, and what each user has, as JSON."""
    settings = db.graphql("{ catalog { settings { readCalls isReadCallsSet unreadTools } } }")["catalog"]["settings"]
    return {"settings": settings, "users": {name: read_user_state(db.user(name)) for name in USERS}}
