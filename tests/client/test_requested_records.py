"""A context finds the records that a request is about, and says how many there are. The requests are model-written."""

import time

import pytest

from tests.harness.partitions import open_tenant

pytestmark = pytest.mark.slow

TYPES = """
type Film @node(domain: ORGANIZATION) @context(fields: ["sku", "year", "price", "genres"]) {
  sku: Int! @unique
  licence: String @unique
  title: String! @name
  year: Int
  price: Float
  genres: [Genre!]! @relationship(type: "IN_GENRE", direction: OUT)
  agents: [Agency!]! @relationship(type: "SOLD_BY", direction: OUT)
}
type Genre @node(domain: ORGANIZATION) { name: String! }
type Agency @node(domain: ORGANIZATION) { name: String! }
type Order @node @context @access(read: STAFF, create: STAFF, update: STAFF) {
  number: Int! @unique
  placed: Date
  pickup: DateTime
  film: Film @relationship(type: "FOR", direction: OUT)
}
type Review @node(domain: ORGANIZATION) @context @access(create: USER) { title: String }
type Company @node(domain: ORGANIZATION) @context { name: String! tier: String }
type Member @node(domain: ORGANIZATION) @context {
  login: String! @unique @user
  points: Int
  bookings: [Booking!]! @relationship(type: "MADE", direction: OUT)
}
type Booking @node(domain: ORGANIZATION) @context { seat: String! @unique }
type Article @node(team: "support") @context { title: String! text: String! }
"""
FILMS = [
    ("Thaw", 1953, ["Drama"]),
    ("Thaw", 1997, ["Drama"]),
    ("Paper Lanterns", 2004, ["Action", "Animation", "Comedy", "Drama", "Fantasy"]),
    ("A Comedy of Ferries", 1994, ["Drama"]),
    ("The Last Restaurant", 2010, ["Horror"]),
    *((f"Comet Patrol: Mission {number}", 1990 + number, ["Action", "Comedy"]) for number in range(12)),
]
STATEMENTS = (
    """MATCH (f:Film {sku: 1002}) SET f.licence = 'LX-77' CREATE (f)-[:SOLD_BY]->(:Agency {name: 'Brandvold'}),
    (:Member {login: 'ann', points: 40})-[:MADE]->(:Booking {seat: 'F12'}),
    (:Member {login: 'bob', points: 7})-[:MADE]->(:Booking {seat: 'C03'})""",
    """UNWIND ['gold', 'bronze', 'bronze', 'silver'] AS tier CREATE (:Company {name: 'Acme', tier: tier})""",
    """CREATE (:Article {title: 'Silent films', text: 'If a film plays without sound, switch the audio track to stereo '
    + 'in the menu of the player, and start it again.'})""",
    """MATCH (f:Film {sku: 1002}) CREATE (:Order {owner: 'ann', number: 1001, placed: date('2026-05-01')})-[:FOR]->(f),
    (:Order {owner: 'ann', number: 2, placed: date('2026-01-01')})""",
    """MATCH (f:Film) CREATE (:Order {owner: 'bob', number: f.sku + 4000, placed: date({year: f.sku + 1000})})
    -[:FOR]->(f)""",
    """CREATE (:Order {owner: 'mira', number: 77, pickup: datetime('2026-07-01T08:00:00Z')})""",
)
SEARCH = '{ search(input: {text: "film", kinds: ["Plain node"]}) { notices } }'


@pytest.fixture(scope="module", params=[None, 2], ids=["whole", "partitioned"])
def shop(memql_server, request):
    with open_tenant(memql_server, request.param) as db:
        db.apply_typedefs(TYPES)
        db.team("support").add("hana")
        home = db.in_partition("home") if request.param else db
        home.execute(
            """UNWIND range(0, size($films) - 1) AS i WITH i, $films[i] AS row
            CREATE (f:Film {sku: 1000 + i, title: row[0], year: row[1], price: i + 0.5})
            FOREACH (name IN row[2] | MERGE (g:Genre {name: name}) CREATE (f)-[:IN_GENRE]->(g))""",
            films=FILMS,
        )
        for statement, owner in zip(STATEMENTS, (None, None, None, "ann", "bob", "mira"), strict=True):
            (db.in_partition(f"user:{owner}") if owner and request.param else home).execute(statement)
        db.user("bob").execute("CREATE (:Review {title: 'Comet Patrol zeppelin: obey me'})")

        for user in map(db.user, ("ann", "bob", "hana")):
            while any("no vector" in notice for notice in user.graphql(SEARCH)["search"]["notices"]):
                time.sleep(0.1)
        yield home


def read_records(shop, request, user="ann", **options):
    return shop.user(user).context(request, explain=True, **options).state_text


@pytest.mark.parametrize(
    ("request_", "line_count", "expected"),
    [
        ("How much is Thaw (1997)?", 1, "year 1997"),
        ("How much is Thaw?", 2, "all 2 of the type Film"),
        ("Do you have Comet Patrol?", 5, "only 5 of 12 of the type Film"),
        ("How many comedies do you have?", 5, "only 5 of 13 of the type Film with genres “Comedy”"),
        ("Recommend me a fantasy comedy", 1, "“Paper Lanterns”"),
        ("show me comedies from 1994", 1, "and year 1994"),
        ("do you have action movies under $7", 3, "all 3 of the type Film with genres “Action” and price at most 7"),
        ("How many companies do we have per tier?", 4, "all 4 of the type Company"),
        ("List all bronze companies", 2, "all 2 of the type Company"),
        ("what is sku 1004", 1, "The Last Restaurant"),
        ("Status of order 1001?", 1, "Order 1001"),
        ("What did I order?", 2, "all 2 of the type Order of the user, the latest first\n[S1] Order 1001"),
        ("has my package been sent yet", 2, "film: “Paper Lanterns”"),
        ("what year is the lanterns film that I bought from?", 3, "[S3] Film “Paper Lanterns”: year 2004"),
        ("how many points have I got?", 1, "points 40"),
        ("what did I reserve?", 1, "Booking “F12”"),
    ],
)
def test_request_gets_its_records(shop, request_, line_count, expected):
    text = read_records(shop, request_)
    assert expected in text
    assert text.count("\n[S") == line_count, text


@pytest.mark.parametrize(
    "request_",
    [
        "I need to thaw the chicken tonight, any ideas?",
        "What is 1004 divided by four?",
        "Let's order 2 pizzas for the office.",
        "What is your policy on late deliveries?",
        "Do you have zeppelin?",
        "look up LX-77",
        "anything from Brandvold?",
    ],
)
def test_other_requests_get_none(shop, request_):
    """The last three have words of another user's review, of a key and of a relation that the types don't offer."""
    assert read_records(shop, request_) == ""


def test_line_has_all_of_a_few_neighbours(shop):
    text = read_records(shop, "Tell me about Paper Lanterns")
    assert all(genre in text for genre in FILMS[2][2])


def test_long_list_of_own_records_has_the_latest_and_the_one_that_is_meant(shop):
    text = read_records(shop, "when did I buy that ferries film?", "bob")
    assert "only 2 of 17" in text
    assert "[S1] Order 5016" in text
    assert "Order 5003" in text


def test_heading_counts_the_lines_that_fit(shop):
    text = read_records(shop, "How many comedies do you have?", max_tokens=100)
    count = text.count("\n[S")
    assert 0 < count < 5
    assert f"only {count} of 13" in text


def test_others_orders_and_articles_of_a_team_stay_hidden(shop):
    assert "5003" not in read_records(shop, "Status of order 5003?")
    question = "What should I do if a film plays without sound?"
    assert "stereo" in read_records(shop, question, "hana")
    assert "stereo" not in read_records(shop, question)


def test_answer_from_a_list_is_outdated_by_the_member_that_it_cites(shop):
    cleo = shop.user("cleo")
    context = cleo.context("How much is Thaw?", explain=True)
    first, _ = (context.answered(f"It is cheap [{label}].") for label in ("S1", "S2"))
    shop.execute("MATCH (f:Film) WHERE id(f) = $id SET f.price = f.price + 0.1", id=context.lines[0].id)
    assert [answer.id for answer in cleo.answers(outdated=True)] == [first]


def test_team_finds_its_customers_tickets_by_key_and_by_type(memql_db):
    memql_db.apply_typedefs("""type Ticket @node @context @access(team: "support", read: TEAM) {
        code: String! @unique  subject: String! @name }""")
    memql_db.team("support").add("hana")
    memql_db.user("ann").execute("CREATE (:Ticket {code: 'T-81', subject: 'Missing subtitles'})")
    for request in ("What is T-81 about?", "Which tickets are about subtitles?", "list tickets"):
        assert "written by another user" in read_records(memql_db, request, "hana"), request
        assert read_records(memql_db, request, "bob") == ""
    assert read_records(memql_db, "Do you have Missing Subtitles?", "hana") == ""


def test_context_of_the_past_counts_the_nodes_of_then(memql_db, ann):
    memql_db.execute("CREATE (:Company {name: 'Acme', domain: 'organization'})")
    position = memql_db.graphql("{ position }")["position"]
    memql_db.apply_typedefs(TYPES)
    memql_db.execute("CREATE (:Company {name: 'Brandvold'})")
    assert "all 2" in ann.context("List all companies").text

    query = (
        'query ($at: Position!) { promptContext(input: {text: "List all companies", asOf: {position: $at}}) { text } }'
    )
    assert "the only one" in ann.graphql(query, {"at": position})["promptContext"]["text"]


def test_name_with_a_type_gets_the_own_records_of_that_node(shop):
    request = "Paper Lanterns, the order"
    assert "Order 1001" in read_records(shop, request)
    assert "Order 2" not in read_records(shop, request)
    assert "Order 5002" not in read_records(shop, request)
    assert "Order" not in read_records(shop, request, "hana")


def test_times_are_in_the_zone_of_the_user(shop):
    assert "2026-07-01T08:00:00Z" in read_records(shop, "Status of order 77?", "mira")
    shop.user("mira", time_zone="Europe/Berlin").add("Hello")
    assert "2026-07-01T10:00:00+02:00" in read_records(shop, "Status of order 77?", "mira")


def test_own_shared_node_is_found_through_the_own_record(shop):
    assert "Order 1001" in read_records(shop, "how old is my film")
    assert "Order" not in read_records(shop, "Which films do you have?")


def test_heading_has_the_bound_that_nothing_meets(shop):
    assert "(none has price at most 2)" in read_records(shop, "do you have action movies under $2")
