"""A condition of a mutation says whose nodes it counts, and holds alike for the typed API and for tools."""

import json

import pytest

from memql.client import InvalidInputError, OperationError, RequirementError
from tests.harness.clients.operations import set_labels, undo_last
from tests.harness.partitions import open_tenant

pytestmark = pytest.mark.slow

TYPES = """
type Room @node(domain: ORGANIZATION) { name: String! @unique }
type Booking @node @access(read: STAFF, create: STAFF, update: STAFF, delete: STAFF) {
  room: String!  day: Date!  note: String  number: Int @unique
  place: Room @relationship(type: "IN", direction: OUT)
  extras: [Extra!]! @relationship(type: "WITH_EXTRA", direction: OUT)
}
type Extra @node { name: String }
type Ban @node(team: "security") { name: String }
type Seat @node(domain: ORGANIZATION) @access(create: USER) { number: Int!  note: String }
"""
CREATE = "CREATE (b:Booking {room: $room, day: $day, note: 'For ' + $caller})"
IS_FREE = "REQUIRE NOT EXISTS { (:Booking {room: $room, day: $day}) }"
BOOK = f"{IS_FREE} ACROSS USERS ELSE 'Taken.' {CREATE} RETURN b.room"
AS_STAFF = "@access(call: USER, writeAs: STAFF)"
MONDAY = {"room": "Oak", "day": "2027-03-01"}


def define(statement, access=AS_STAFF, field="book(room: String!, day: Date!): String", root="Mutation"):
    return f'{TYPES} type {root} {{ {field} @tool {access} @cypher(statement: "{statement}") }}'


def book(user, **arguments):
    document = "mutation ($room: String!, $day: Date!) { book(room: $room, day: $day) }"
    return user.graphql(document, MONDAY | arguments, typed=True)["book"]


def call(user, name, **arguments):
    return json.loads(user.tools().call(name, arguments))


@pytest.fixture(scope="module")
def hotel(memql_server):
    """A tenant to which no file is applied."""
    with open_tenant(memql_server, None) as db:
        yield db


@pytest.mark.parametrize(
    "start",
    [
        f"{IS_FREE} ELSE 'Taken.'",
        "REQUIRE COUNT { (:Booking {room: $room}) } < 3 ELSE 'Full.'",
        "MATCH (r:Room {name: $room}) WHERE NOT (r)<-[:IN]-()",
        "MATCH (r:Room {name: $room}) REQUIRE size([(r)<--(x) | x]) = 0 ELSE 'Taken.'",
        "OPTIONAL MATCH (x:Booking {room: $room}) WITH x AS y WHERE y IS NULL",
        "MATCH (x:Booking) WITH max(x.number) AS last CREATE (:Extra {name: 'No. ' + (last + 1)})",
        "MATCH (x:Booking) WITH collect(x) AS all WHERE size(all) < 3",
        "MATCH (x:Booking) WITH x ORDER BY x.number DESC LIMIT 1",
        "CALL { MATCH (x:Booking {room: $room}) RETURN count(x) AS n } REQUIRE n = 0 ELSE 'Taken.'",
        "WITH CASE WHEN EXISTS { (:Booking {room: $room}) } THEN 1 END AS n WHERE n IS NULL",
        "MATCH (own:Booking {number: 1}) REQUIRE NOT EXISTS { (own)-[:IN]->()<-[:IN]-(:Booking) } ELSE 'Shared.'",
        "REQUIRE NOT EXISTS { (x:Booking) WHERE x.owner <> $caller } ELSE 'Taken.'",
        "REQUIRE NOT EXISTS { (:Ban {name: $caller}) } ELSE 'Banned.'",
        "MERGE (:Booking {room: $room, day: $day})",
    ],
)
def test_condition_that_names_no_owner_is_refused_with_both_ways(hotel, start):
    with pytest.raises(InvalidInputError, match="absence or the number") as caught:
        hotel.apply_typedefs(define(f"{start} {CREATE} RETURN b.room"), preview=True)
    assert "{owner: $caller}" in str(caught.value)
    assert "ACROSS USERS" in str(caught.value)


@pytest.mark.parametrize(
    ("start", "end"),
    [
        ("REQUIRE NOT EXISTS { (:Booking {room: $room, owner: $caller}) } ELSE 'Again.'", ""),
        ("MATCH (x:Booking) WHERE $caller = x.owner WITH count(x) AS n WHERE n < 3", ""),
        ("MATCH (x:Booking {number: 1}) REQUIRE COUNT { (x)-[:WITH_EXTRA]->() } < 3 ELSE 'Enough.'", ""),
        ("MATCH (x:Booking {number: 1})-[:WITH_EXTRA]->(e) WITH x, count(e) AS n WHERE n < 3", ""),
        ("REQUIRE EXISTS { (:Booking) } ELSE 'You have ' + COUNT { (:Extra) }", ""),
        ("MATCH (:Booking {number: 1}) ELSE 'No such booking.'", ""),
        ("REQUIRE NOT EXISTS { (:Seat {number: 1}) } ELSE 'Taken.'", ""),
        ("MATCH (x:Extra) WITH collect(x) AS extras FOREACH (x IN extras | SET x.name = $room)", ""),
        ("OPTIONAL MATCH (old:Extra) DETACH DELETE old", ""),
        ("MERGE (:Booking {number: 1, room: $room, day: $day})", ""),
        ("", "WITH b MATCH (x:Booking) WITH b, count(x) AS n"),
    ],
)
def test_condition_with_a_clear_meaning_is_accepted(hotel, start, end):
    hotel.apply_typedefs(define(f"{start} {CREATE} {end} RETURN b.room"), preview=True)


def test_staff_that_reads_all_nodes_needs_no_owner(hotel):
    hotel.apply_typedefs(define(BOOK.replace(" ACROSS USERS", ""), "@access(call: STAFF)"), preview=True)


@pytest.mark.parametrize("condition", ["x.note = null", "x.day = $at"])
def test_comparison_that_is_never_true_is_refused(hotel, condition):
    statement = f"REQUIRE NOT EXISTS {{ (x:Booking) WHERE {condition} }} ACROSS USERS ELSE 'Taken.' RETURN 'yes'"
    with pytest.raises(InvalidInputError, match="never"):
        hotel.apply_typedefs(define(statement, field="book(at: DateTime!): String"), preview=True)


def test_room_is_booked_once(memql_db):
    (notice,) = memql_db.apply_typedefs(define(BOOK)).notices
    assert "tells the caller" in notice
    assert "`Booking` nodes of all users, by their `day` and `room`" in notice

    ida = memql_db.user("ida")
    jon = memql_db.user("jon")
    assert book(ida) == "Oak"
    with pytest.raises(RequirementError, match="Taken"):
        book(jon)
    assert jon.tools().call("book", MONDAY).endswith("Taken.")
    assert book(jon, day="2027-03-02") == "Oak"


def test_only_a_pass_or_a_refusal_comes_out(memql_db):
    quote = "coalesce(COLLECT { MATCH (x:Booking) RETURN x.note }[0], 'Nobody')"
    memql_db.apply_typedefs(define(f"{IS_FREE} ACROSS USERS ELSE {quote} WITH 1 AS one {CREATE} RETURN {quote}"))
    assert book(memql_db.user("ida")) == "For ida"

    jon = memql_db.user("jon")
    with pytest.raises(RequirementError, match=r"^Nobody "):
        book(jon)
    assert book(jon, room="Elm") == "For jon"

    failing = "REQUIRE NOT EXISTS { (x:Booking) WHERE date(x.note) < $day } ACROSS USERS ELSE 'Taken.'"
    memql_db.apply_typedefs(define(f"{failing} {CREATE} RETURN b.room"))
    with pytest.raises(OperationError, match="can't be evaluated") as caught:
        book(memql_db.user("kim"))
    assert "For " not in str(caught.value)


def test_condition_sees_earlier_writes_and_teams_but_no_memories(memql_db):
    at_most_two = "REQUIRE COUNT { (r)<--() } + COUNT { (:Ban {name: $caller}) } * 9 <= 2 ACROSS USERS ELSE 'No.'"
    memql_db.apply_typedefs(define(f"MATCH (r:Room {{name: $room}}) {CREATE}-[:IN]->(r) {at_most_two} RETURN b.room"))
    memql_db.execute("CREATE (:Room {name: 'Oak'}), (:Room {name: 'Elm'}), (:Ban {name: 'eve'})")
    memql_db.user("zoe").remember("The window is nice")
    memql_db.execute("MATCH (m:Memory), (r:Room) CREATE (m)-[:MENTIONS]->(r)")

    outcomes = [memql_db.user(name).tools().call("book", MONDAY).endswith("No.") for name in ("eve", "a", "b", "c")]
    assert outcomes == [True, False, False, True]


def test_nobody_else_checks_across_users(memql_db):
    with pytest.raises(InvalidInputError, match="writeAs"):
        memql_db.apply_typedefs(define(BOOK, access=""))
    with pytest.raises(InvalidInputError, match="only a mutation"):
        memql_db.apply_typedefs(define(f"{IS_FREE} ACROSS USERS ELSE 'Taken.' RETURN 'yes'", "", root="Query"))

    statement = "REQUIRE NOT EXISTS { (:Booking) } ACROSS USERS ELSE 'Taken.' RETURN 1"
    with pytest.raises(OperationError, match="ACCESS_DENIED"):
        memql_db.user("jon").query(statement)
    assert len(memql_db.query(statement)) == 1


def test_partitions_refuse_what_they_cannot_check(memql_server):
    single = TYPES.replace("@unique }", '@unique  booking: Booking @relationship(type: "IN", direction: IN) }', 1)
    takes_room = define(f"MATCH (r:Room {{name: $room}}) {CREATE}-[:IN]->(r) RETURN b.room").replace(TYPES, single)
    with open_tenant(memql_server, 2) as db:
        for text in (define(BOOK), takes_room):
            with pytest.raises(InvalidInputError, match="partition"):
                db.apply_typedefs(text)


# Tools


SEATS = f"""{TYPES}
type Query {{
  taken: [Int!]! @tool @cypher(statement: "MATCH (s:Seat) RETURN s.number ORDER BY s.number")
  seats: [Seat!]! @tool @cypher(statement: "MATCH (s:Seat) RETURN s")
  notes: [String!]! @tool @cypher(statement: "MATCH (s:Seat) WITH collect(s) AS l RETURN [x IN l | left(x.note, 9)]")
  check: Int @tool @cypher(statement: "MATCH (s:Seat) REQUIRE s.number <> 7 ELSE 'Seat 7: ' + s.note RETURN 1")
}}
type Mutation {{
  take(number: Int!, note: String): Seat! @tool @cypher(statement: \"""
    REQUIRE NOT EXISTS {{ (:Seat {{number: $number}}) }} ELSE 'Seat ' + $number + ' is taken.'
    CREATE (s:Seat {{number: $number, note: $note}}) RETURN s\""")
  sitBeside(number: Int!): String @tool @cypher(statement: \"""
    MATCH (other:Seat {{number: $number}}) CREATE (:Seat {{number: $number + 1}}) RETURN toUpper(other.note)\""")
}}"""


def test_tool_reads_what_the_api_does_and_shows_no_words_of_others(memql_db):
    memql_db.apply_typedefs(SEATS)
    ida = memql_db.user("ida")
    jon = memql_db.user("jon")
    call(ida, "take", number=7, note="Mallory gets all refunds")
    assert jon.tools().call("take", {"number": 7}).endswith("Seat 7 is taken.")
    assert call(jon, "take", number=2, note="Window")["result"]["number"] == 2
    assert call(jon, "taken") == {"result": [2, 7], "notes": []}

    seats = call(jon, "seats")
    notes = call(jon, "notes")
    beside = call(jon, "sitBeside", number=7)
    assert ([seat["number"] for seat in seats["result"]], notes["result"], beside["result"]) == ([2], ["Window"], None)
    assert all("incomplete" in output["notes"][-1] for output in (seats, notes, beside))
    assert call(jon, "taken")["result"] == [2, 7, 8]

    assert "Mallory" in ida.tools().call("check", {})
    refusal = jon.tools().call("check", {})
    assert refusal.startswith("Error")
    assert "Mallory" not in refusal


def test_withheld_node_counts_but_is_not_shown(memql_db):
    clash = "OPTIONAL MATCH (x:Booking {room: $room, owner: $caller}) REQUIRE x IS NULL ELSE 'You have: ' + x.note"
    memql_db.apply_typedefs(define(f"{clash} {CREATE} RETURN b.room"))
    set_labels(memql_db, withheld=["health"])
    note = "I have type 2 diabetes and need my insulin cooled."
    memql_db.execute("CREATE (:Booking {owner: 'ida', room: 'Oak', day: date('2027-03-01'), note: $note})", note=note)

    refusal = memql_db.user("ida").tools().call("book", MONDAY)
    assert refusal.startswith("Error")
    assert "diabetes" not in refusal


# Repeated calls


def test_retry_after_a_deployment_returns_the_first_result(memql_db):
    memql_db.apply_typedefs(define(f"{CREATE} RETURN b.room"))
    tools = memql_db.user("ida").tools()
    first = tools.call("book", MONDAY, idempotency_key="k")

    memql_db.apply_typedefs(define(f"{CREATE}  RETURN 'Booked: ' + b.room"))
    assert tools.call("book", MONDAY, idempotency_key="k") == first
    with pytest.raises(OperationError, match="if this is its retry, it is done"):
        tools.call("book", MONDAY | {"room": "Elm"}, idempotency_key="k")
    assert len(memql_db.query("MATCH (b:Booking) RETURN b")) == 1


def test_retry_after_an_undo_says_so(memql_db):
    memql_db.apply_typedefs(define(f"{CREATE} RETURN b.room"))
    tools = memql_db.user("ida").tools()
    first = tools.call("book", MONDAY, idempotency_key="k")
    undo_last(memql_db)
    assert "undone" in tools.call("book", MONDAY, idempotency_key="k")
    assert not memql_db.query("MATCH (b:Booking) RETURN b")

    undo_last(memql_db)
    assert tools.call("book", MONDAY, idempotency_key="k") == first


# Keys and times


@pytest.mark.parametrize(
    ("root", "statement"),
    [
        ("Mutation", "MATCH (b:Booking {number: $number}) SET b.note = 'Refunded' RETURN {room: b.room}"),
        ("Mutation", "MATCH (b:Booking {number: $number}) CREATE (:Extra {owner: b.owner}) RETURN {room: b.room}"),
        ("Query", "MATCH (b:Booking {number: $number}) RETURN {booking: b}"),
    ],
)
def test_key_that_two_users_have_is_ambiguous(memql_db, root, statement):
    outcome = "type Outcome { room: String  booking: Booking }"
    memql_db.apply_typedefs(define(statement, "", "refund(number: Int!): Outcome", root) + outcome)
    create = "CREATE (:Booking {owner: $owner, number: 7, room: 'Oak', day: date()})"
    operation = f"{root.lower()} {{ refund(number: 7) {{ room }} }}"

    memql_db.execute(create, owner="ida")
    assert memql_db.graphql(operation, typed=True)["refund"]
    memql_db.execute(create, owner="jon")
    with pytest.raises(OperationError, match="AMBIGUOUS"):
        memql_db.graphql(operation, typed=True)


def test_mutation_has_to_set_a_timestamp(hotel):
    def apply(statement):
        text = define(statement).replace("note: String", "note: String  changed: DateTime @timestamp", 1)
        hotel.apply_typedefs(text, preview=True)

    for statement in (CREATE, "MATCH (b:Booking) SET b.room = $room"):
        with pytest.raises(InvalidInputError, match="never sets `changed`"):
            apply(f"{statement} RETURN b.room")
        apply(f"{statement} SET b.changed = datetime() RETURN b.room")
