"""Typed data in prompts, withholding and erasure. The sentences are model-written."""

import pytest

from memql.client import ConflictError, InvalidInputError
from tests.harness.clients import backup_commands
from tests.harness.repository import ROOT
from tests.harness.stored_kinds import DeclareKind, open_with_kinds

pytestmark = pytest.mark.slow

TYPES = """
type Product @node(domain: ORGANIZATION) @context {
  name: String! @name
  price: Float
  supplier: Supplier @relationship(type: "SUPPLIES", direction: IN, properties: "Supplies")
  buyers: [Customer!]! @relationship(type: "BOUGHT", direction: IN)
  orders: [Order!]! @relationship(type: "CONTAINS", direction: IN, properties: "Line")
}
type Supplier @node(domain: ORGANIZATION) @context { name: String! @name }
type Customer @node(domain: ORGANIZATION) { email: String! @unique phone: String city: String }
type Order @node @context { number: Int! @unique }
type Supplies @relationshipProperties { cost: Float leadDays: Int }
type Line @relationshipProperties { note: String wrap: String }
"""
DATA = """CREATE (:Supplier {name: 'Leaf & Co'})-[:SUPPLIES {cost: 2.75, leadDays: 9}]->
    (:Product {name: 'Chai', price: 18.0})<-[:BOUGHT {times: 3}]-
    (:Customer {email: 'bob@example.org', user: 'bob', city: 'Leeds'})"""
QUESTION = "How much is the Chai?"
PRIVATE_CUSTOMERS = TYPES.replace("Customer @node(domain: ORGANIZATION)", "Customer @node(domain: USER)")


@pytest.fixture
def shop(memql_db):
    memql_db.apply_typedefs(TYPES)
    memql_db.execute(DATA)
    return memql_db


@pytest.fixture
def ann(shop):
    return shop.user("ann")


def erase(db, ids):
    text = "mutation ($ids: [ID!]!) { erase(input: {selection: {ids: $ids}}) { ... on ErasePayload { ids purged } } }"
    return db.graphql(text, {"ids": ids})["erase"]


def withhold_health(db):
    db.graphql('mutation { configureTenant(input: {withheldLabels: ["health"]}) { __typename } }')


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("", "", []),
        ("@context {\n", '@context(fields: ["price", "supplier"]) {', []),
        ("@context {\n", '@context(fields: ["price", "supplier", "buyers"]) {', ["bob@"]),
        ("{ cost", '@context(fields: ["leadDays"]) { cost', ["leadDays"]),
        ("{ cost", "@context { cost", ["2.75", "leadDays"]),
        ("{ email", '@context(fields: ["city"]) { email', ["Leeds"]),
    ],
)
def test_prompt_has_only_what_the_types_offer(shop, ann, old, new, expected):
    shop.apply_typedefs(TYPES.replace(old, new))
    text = ann.context(QUESTION).text
    assert "Leaf & Co" in text
    assert [word for word in ("2.75", "leadDays", "bob@", "Leeds") if word in text] == expected


def test_applying_types_shows_who_reads_what(tmp_path):
    file = tmp_path / "types.graphql"
    file.write_text(TYPES.replace("{ email", "@context { email"))
    backup_commands.run("query", "CREATE (:Order {number: 1, domain: 'organization'})", "--data", tmp_path / "data")
    for _ in ("new", "unchanged"):
        output = backup_commands.run("typedefs", "apply", file, "--accept-exposure", "--data", tmp_path / "data").stdout
        assert (
            "  Product\n    read by: every user\n    a prompt can get: name, price, supplier (Supplier.name), "
            "buyers (Customer.email, Customer.phone, Customer.city), orders (Order.number)\n"
        ) in output
        assert "Order\n    read by: its owner and administrators, but EVERY USER for 1 of the present nodes" in output


@pytest.mark.parametrize("force", [True, False])
@pytest.mark.parametrize("preview", [True, False])
def test_type_with_public_nodes_becomes_private_only_if_exposure_is_accepted(shop, preview, force):
    with pytest.raises(ConflictError, match="every user could still read 1 of its nodes") as refusal:
        shop.apply_typedefs(PRIVATE_CUSTOMERS, preview=preview, force=force)
    assert "`acceptExposure`" in refusal.value.problems[0].hint
    assert refusal.value.problems[0].code == "DATA_MISMATCH"

    customers = shop.apply_typedefs(PRIVATE_CUSTOMERS, accept_exposure=True).access[2]
    assert (customers.domain, customers.public_node_count, customers.prompt_fields) == ("user", 1, ())
    assert not shop.apply_typedefs(PRIVATE_CUSTOMERS, preview=preview).is_changed
    assert shop.apply_typedefs(PRIVATE_CUSTOMERS + "type Shelf { row: Int }", preview=preview).is_changed


def test_guide_moves_public_nodes_to_their_owners(shop, ann):
    shop.apply_typedefs(PRIVATE_CUSTOMERS, accept_exposure=True)
    before = shop.query("RETURN toString(datetime()) AS now")[0]["now"]
    page = (ROOT / "docs/guides/named-nodes.md").read_text("utf-8")
    statement = page.partition("```cypher\n")[2].partition("```")[0]
    erase(shop, [row["id"] for row in shop.execute(statement)])
    query = "MATCH (c:Customer)-[r:BOUGHT]->(p) RETURN [c.email, r.times, p.name] AS values"
    assert [row["values"] for row in shop.user("bob").query(query)] == [["bob@example.org", 3, "Chai"]]
    assert not ann.query(query)
    assert not ann.query(f"AS OF datetime($before) {query}", before=before)


def test_catalog_can_be_exempt_from_withholding(shop, ann):
    names = ["Ibuprofen", "Knee Brace", "First Aid Kit", "Allergy Tablets", "Blood Pressure Monitor"]
    shop.execute("UNWIND $names AS name CREATE (:Product {name: name, price: 7.0})", names=names)
    shop.execute("MATCH (c:Customer) SET c.note = 'Has diabetes.'")
    shop.execute("CREATE (:Product {name: 'Insulin for my diabetes', domain: 'user', owner: 'ann'})")
    withhold_health(shop)
    assert not all("price 7" in ann.context(f"How much is the {name}?").text for name in names)

    shop.apply_typedefs(TYPES.replace("ORGANIZATION", "ORGANIZATION, screened: false", 1))
    assert all("price 7" in ann.context(f"How much is the {name}?").text for name in names)
    result = ann.tools().call("query", {"query": "MATCH (n:Product|Customer) RETURN properties(n)"})
    assert "Ibuprofen" in result
    assert "diabetes" not in result
    with pytest.raises(InvalidInputError, match="always screened"):
        shop.apply_typedefs(TYPES.replace("Order @node", "Order @node(screened: false)"))


def test_withheld_text_of_a_relation_reaches_no_model(shop, ann):
    ann.execute(
        "MATCH (p:Product) CREATE (:Order {number: 1})-[:CONTAINS {note: $note, log: [$note], wrap: 'blue'}]->(p)",
        note="I have HIV, so leave it at the clinic.",
    )
    withhold_health(shop)
    assert "clinic" in ann.query("MATCH ()-[r:CONTAINS]->() RETURN r.note AS note")[0]["note"]
    for returned in ("r.note", "r.log", "r", "properties(r)", "path", "collect(r.note)"):
        result = ann.tools().call("query", {"query": f"MATCH path = ()-[r:CONTAINS]->() RETURN r.wrap, {returned}"})
        assert "blue" in result
        assert "clinic" not in result
    guess = "MATCH ()-[r:CONTAINS]->() WHERE r.note CONTAINS 'HIV' RETURN r.wrap"
    assert "blue" not in ann.tools().call("query", {"query": guess})

    shop.apply_typedefs(TYPES.replace("{ note", "@context { note"))
    assert "orders: 1 (written by the user) (wrap “blue”)" in ann.context(QUESTION).text


def test_every_text_of_a_declared_kind_is_screened(memql_server):
    parcel = DeclareKind(name="Parcel", text="code", properties={"code": "string", "remark": "string"})
    with open_with_kinds(memql_server, parcel) as shop:
        ann = shop.user("ann")
        ann.execute("CREATE (:Parcel {code: 'P41', remark: 'I have cancer.'}), (:Parcel {code: 'P42'})")
        withhold_health(shop)
        result = ann.tools().call("query", {"query": "MATCH (p:Parcel) RETURN p.code, p.remark"})
    assert "P42" in result
    assert "cancer" not in result


@pytest.mark.parametrize("domain", ["organization", "user"])
def test_erasing_a_node_takes_the_deleted_ones_with_its_key(shop, ann, domain):
    def create(caller, email, phone, domain=domain, *, deletes=True):
        statement = "CREATE (c:Customer {email: $email, phone: $phone, domain: $domain}) RETURN id(c) AS id"
        (row,) = caller.execute(statement, email=email, phone=phone, domain=domain)
        if deletes:
            caller.execute("MATCH (c:Customer) WHERE id(c) = $id DELETE c", id=row["id"])
        return row["id"]

    shop.execute(
        "CREATE (:Customer {email: 'eve@example.org', phone: 'of another owner', domain: 'user', owner: 'ann'})"
    )
    ann.execute("MATCH (c:Customer {email: 'eve@example.org'}) DELETE c")
    create(shop, "max@example.org", "of another key")
    first = create(shop, "eve@example.org", f"first phone of {domain}")
    second = create(shop, "eve@example.org", "second phone", deletes=False)
    shop.execute("MATCH (c:Customer {email: 'eve@example.org'}) SET c.email = 'eva@example.org'")

    assert erase(shop, [second]) == {"ids": [second, first], "purged": True}
    journals = b"".join(path.read_bytes() for path in shop.path.glob("tenants/*/journal.db*"))
    assert b"of another key" in journals
    assert f"first phone of {domain}".encode() not in journals
