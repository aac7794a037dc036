"""Own mutations, upserts and changes of types keep what the types promise. The model's replies are scripted."""

import pytest

from memql.client import ClientError, ConflictError
from tests.harness.clients import backup_commands
from tests.harness.film_shop import create_holder, open_http
from tests.harness.partitions import name_users
from tests.harness.scripted_claims import open_with_claims, wait_for_nodes

pytestmark = pytest.mark.slow

APPLY = """mutation ($text: String!, $force: Boolean! = false) { applyTypedefs(input: {text: $text, force: $force}) {
    ... on ApplyTypedefsPayload { notices brokenOperations }
    ... on Error { problems { code message hint } }
} }"""
PUBLISHED = "@node(domain: ORGANIZATION) @access(create: USER, update: OWNER, delete: OWNER)"


@pytest.fixture
def db(memql_db):
    return memql_db


@pytest.fixture
def sign_in(db):
    with open_http(db) as http:
        yield lambda name: create_holder(db, http, name)


def apply(db, text, **options):
    return db.graphql(APPLY, {"text": text, **options})["applyTypedefs"]


def read_rows(client, query):
    return [list(row.values()) for row in client.query(query)]


def list_codes(result):
    return [problem["code"] for problem in result.get("problems", ())]


@pytest.mark.parametrize("rules", ["", "@access(read: STAFF, create: STAFF, update: STAFF, delete: STAFF)"])
def test_seat_is_sold_once(db, sign_in, rules):
    types = f"""
        type Seat @node(domain: ORGANIZATION) {{
          row: Int! @unique
          ticket: Ticket @relationship(type: "FOR", direction: IN)
        }}
        type Ticket @node {rules} {{ euros: Int! }}
        type Mutation {{
          buy(row: Int!): Ticket! @access(call: USER, writeAs: STAFF) @cypher(statement: \"""
            MATCH (s:Seat {{row: $row}})
            CREATE (t:Ticket {{euros: 9}})-[:FOR]->(s) RETURN t
          \""")
        }}"""
    db.apply_typedefs(types)
    db.execute("CREATE (:Seat {row: 1}), (:Seat {row: 2})")
    ann, bob = sign_in("ann"), sign_in("bob")

    assert ann.ask("mutation { buy(row: 1) { euros } }") == {"euros": 9}
    refusal = bob.post("mutation { buy(row: 1) { euros } }")
    assert [error["extensions"]["code"] for error in refusal.get("errors", ())] == ["TYPE_VIOLATION"]
    assert "ann" not in str(refusal)

    assert bob.ask("mutation { buy(row: 2) { euros } }") == {"euros": 9}
    assert db.apply_typedefs(types + "type Hall { name: String }").is_changed


def test_upsert_of_an_employee_leaves_the_customers_node(db, sign_in):
    db.apply_typedefs("""type Profile @node @access(team: "support", read: TEAM, update: [OWNER, TEAM]) {
        key: String! @unique  phone: String
    }""")
    db.team("support").add("hana")

    for name, phone in (("ann", "111"), ("hana", "222"), ("hana", "333")):
        assert "ids" in sign_in(name).mutate(f'upsertProfile(input: {{key: "main", phone: "{phone}"}})')
    assert read_rows(db, "MATCH (p:Profile) RETURN p.owner, p.phone ORDER BY p.owner") == [
        ["ann", "111"],
        ["hana", "333"],
    ]


def test_extracted_value_is_marked_as_the_users():
    with open_with_claims() as (_, db):
        db.apply_typedefs("type Deal @node @context @extract { name: String! @name  status: String }")
        db.user("ann").add("My deal Kettle is paid.", conversation="chat")
        wait_for_nodes(db)
        db.user("bob").execute("CREATE (:Deal {name: 'Kettle', status: 'paid'})")

        for name in ("ann", "bob"):
            lines = db.user(name).context("What is the status of my deal Kettle?").text.splitlines()
            (record,) = (line for line in lines if "status “paid”" in line)
            assert "written by the user" in record, name


def test_new_rule_warns_of_what_users_wrote_before(db):
    db.apply_typedefs("type Return @node @access(read: STAFF) { reason: String }")
    db.user("ann").execute("CREATE (:Return {reason: 'torn', approved: true}), (:Coupon {euros: 500})")
    db.user("bob").execute("CREATE (:Return {reason: 'late'})")
    db.execute("MATCH (r:Return {reason: 'late'}) SET r.approved = true CREATE (:Coupon {euros: 5, owner: 'bob'})")

    types = """
        type Return @node @access(read: STAFF) {
          reason: String
          approved: Boolean @access(create: STAFF, update: STAFF)
        }
        type Coupon @node @access(read: STAFF, create: STAFF, update: STAFF) { euros: Int! }"""
    assert [notice.partition(",")[0] for notice in apply(db, types)["notices"]] == [
        "users have written 1 of the values of `Return.approved`",
        "users have created 1 of the nodes of `Coupon`",
    ]
    assert apply(db, types + "type Shelf { row: Int }")["notices"] == []


def test_user_cannot_make_the_node_of_another(db, sign_in):
    db.apply_typedefs(f"type Profile {PUBLISHED} {{ login: String! @unique @user  iban: String }}")
    eve, bob = sign_in("eve"), sign_in("bob")

    assert list_codes(eve.execute("CREATE (:Profile {login: 'bob', iban: 'EVE'})")) == ["ACCESS_DENIED"]
    assert list_codes(eve.mutate('createProfile(input: {login: "bob", iban: "EVE"})')) == ["ACCESS_DENIED"]
    assert "ids" in eve.mutate('createProfile(input: {login: "eve", iban: "EVE"})')
    assert list_codes(eve.mutate('updateProfile(login: "eve", input: {login: "bob"})')) == ["ACCESS_DENIED"]

    assert "ids" in bob.mutate('createProfile(input: {login: "bob", iban: "BOB"})')
    assert 'The user is (:Profile {login: "bob"})' in bob.ask("{ typeSummary }", "/graphql")


def test_summary_does_not_trust_an_earlier_node_of_another(db, sign_in):
    types = f"type Profile {PUBLISHED} {{ login: String! @unique  iban: String }}"
    db.apply_typedefs(types)
    db.user("eve").execute("CREATE (:Profile {login: 'bob', iban: 'EVE'})")
    db.user("ann").execute("CREATE (:Profile {login: 'ann'})")

    notices = apply(db, types.replace("@unique", "@unique @user"))["notices"]
    assert "The user is" not in sign_in("bob").ask("{ typeSummary }", "/graphql")
    assert "The user is" in sign_in("ann").ask("{ typeSummary }", "/graphql")
    assert [notice.partition(",")[0] for notice in notices] == ["users have written 1 of the values of `Profile.login`"]


REVIEWS = f"type Review {PUBLISHED} {{ words: String! }}"
CLOSED_REVIEWS = "type Review @node(domain: ORGANIZATION) { words: String! }"


def test_deleted_review_keeps_its_type_from_closing(db):
    db.apply_typedefs(REVIEWS)
    db.user("ann").execute("CREATE (:Review {words: 'Dull'})")
    db.user("ann").execute("MATCH (r:Review) DELETE r")

    with pytest.raises(ConflictError, match="would show their authors"):
        db.apply_typedefs(CLOSED_REVIEWS)
    assert read_rows(db.user("bob"), "MATCH (r:Review) WITH HISTORY RETURN r.owner") == []


@pytest.mark.parametrize("text", [CLOSED_REVIEWS, CLOSED_REVIEWS.replace("words", "body: String  note"), None])
def test_force_does_not_show_authors(db, text):
    db.apply_typedefs(REVIEWS)
    db.user("ann").execute("CREATE (:Review {words: 'Dull'})")

    with pytest.raises(ConflictError, match="would show their authors"):
        db.apply_typedefs(text and text.replace("String!", "String"), force=True)
    assert read_rows(db.user("bob"), "MATCH (r:Review) RETURN r.owner") == [[""]]


def test_forced_rename_does_not_leave_private_nodes_public(db):
    db.apply_typedefs("type Customer @node(domain: ORGANIZATION) { phone: String }")
    db.execute("CREATE (:Customer {phone: '111'})")

    with pytest.raises(ConflictError, match="every user could still read"):
        db.apply_typedefs('type Customer @node { tel: String @alias(property: "phone") }', force=True)


def test_relabelled_review_hides_its_author(db):
    db.apply_typedefs(REVIEWS)
    db.user("ann").execute("CREATE (:Review {words: 'Dull'})")
    db.execute("MATCH (r:Review) REMOVE r:Review SET r:Archived")

    assert read_rows(db.user("bob"), "MATCH (r:Archived) RETURN r.words, r.owner") == [["Dull", ""]]
    assert read_rows(db, "MATCH (r:Archived) RETURN r.owner") == [["ann"]]


HOTEL = """
    type Room @node(domain: ORGANIZATION) { name: String! @unique  price: Float! }
    type Booking @node { euros: Float }
    type Mutation {
      book(name: String!): Booking! @cypher(statement: \"""
        MATCH (r:Room {name: $name}) CREATE (b:Booking {euros: r.price}) RETURN b
      \""")
    }"""


def test_statement_with_the_name_of_an_alias_is_refused(db):
    db.apply_typedefs(HOTEL)
    db.execute("CREATE (:Room {name: 'Blue', price: 80.0})")
    renamed = HOTEL.replace("price: Float!", 'rate: Float! @alias(property: "price")')

    with pytest.raises(ClientError, match=r"Mutation\.book.*no property `rate`.*did you mean `price`"):
        db.apply_typedefs(renamed.replace("r.price", "r.rate"), force=True)
    assert apply(db, renamed, force=True) == {"notices": [], "brokenOperations": []}


def test_new_required_field_is_filled_or_names_the_mutation(db, sign_in):
    db.apply_typedefs(HOTEL)
    db.execute("CREATE (:Room {name: 'Blue', price: 80.0})")

    db.apply_typedefs(HOTEL.replace("euros: Float", 'euros: Float  state: String! @default(value: "new")'))
    assert sign_in("ann").ask('mutation { book(name: "Blue") { euros state } }') == {"euros": 80.0, "state": "new"}

    change = apply(db, HOTEL.replace("euros: Float", "euros: Float  state: String!"), force=True)
    assert change["brokenOperations"] == [
        "Mutation.book: a new `Booking` needs `state`, which the statement never sets"
    ]


def test_typo_in_a_condition_is_refused(db):
    types = """
        enum Status { PENDING DELIVERED CANCELLED }
        type Order @node { status: Status! }
        type Mutation {
          cancel: Int @cypher(statement: \"""
            MATCH (o:Order) WITH o, CASE WHEN o.stauts <> 'PENDING' THEN 'refused' END AS error WHERE error IS NULL
            SET o.status = 'CANCELLED' RETURN count(o)
          \""")
        }"""
    with pytest.raises(ClientError, match="did you mean `status`"):
        db.apply_typedefs(types)
    assert db.apply_typedefs(types.replace("stauts", "status")).is_changed


def test_split_names_the_mutations_that_it_would_break(tmp_path):
    data, file = tmp_path / "data", tmp_path / "types.graphql"
    mutations = [
        "MATCH (p:Product) SET p.stock = p.stock - 1 CREATE (:Sale {count: 1})",
        "MATCH (s:Sale), (p:Product) WITH p AS product, s SET product.stock = s.count",
    ]
    fields = "".join(f'sell{n}: Int @cypher(statement: "{text}")\n' for n, text in enumerate(mutations))
    types = "type Product @node(domain: ORGANIZATION) { stock: Int! }  type Sale @node { count: Int! }"
    file.write_text(f"{types} type Mutation {{ {fields} }}")
    assert backup_commands.run("typedefs", "apply", file, "--data", data).exit_code == 0
    for user in name_users(2):
        backup_commands.run("query", "CREATE (:Sale {count: 1})", "--as", user, "--data", data)

    result = backup_commands.run("tenants", "split", "default", "--partitions", "2", "--data", data)
    assert result.exit_code == 1
    assert "`Mutation.sell0`: with partitions, no record has both `Sale` and `Product`" in result.output
    assert "`Mutation.sell1`: with partitions, a write of `Product` can't read `Sale`" in result.output
    assert not (data / "tenants" / "default.0").exists()
