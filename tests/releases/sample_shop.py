"""A shop with type definitions, nodes that messages name, and linked documents. The sentences are model-written."""

from tests.harness.partitions import name_users
from tests.releases.sample_chats import say

TENANTS = {"whole": None, "partitioned": 2}
"""The shop is stored twice, with these numbers of partitions."""
USERS = name_users(2)
RETURNS = "# Returns\n\nUnopened tea can be returned within {} days. The [Warehouse](warehouse.md) takes it back."
_WAREHOUSE = "# Warehouse\n\nThe gate opens at seven."
_CATALOG = """CREATE (s:Supplier {name: 'Leaf & Co', country: 'India'}),
    (:Contact {email: 'buyer@example.org'})-[:SPEAKS_FOR]->(s),
    (s)-[:SUPPLIES {cost: 2.75}]->(:Product {sku: 1, name: 'Chai', unit_price: 17.0, barcode: 4000000000017}),
    (s)-[:SUPPLIES {cost: 3.25}]->(:Product {sku: 2, name: 'Rooibos', unit_price: 21.0, steeps: duration('PT6M')})"""
_ORDER = """MATCH (p:Product {sku: 1})
    CREATE (:Order {id: $id, number: 1, status: 'PAID'})-[:CONTAINS {quantity: 2}]->(p)"""
_QUERIES = {
    "catalog": "MATCH (s)-[r:SUPPLIES]->(p:Product) RETURN id(p), p.name, p.unit_price, r.cost, s.name",
    "orders": "MATCH (o:Order)-[r:CONTAINS]->(p) RETURN id(o), o.id, o.status, r.quantity, p.name",
    "mentions": "MATCH (m:Memory)-[:MENTIONS]->(p:Product) RETURN m.text, p.name",
    "links": "MATCH (m:Memory)-[:LINKS_TO]->(d:Stream) RETURN m.text, d.name",
}
_READ = "query ($text: String!) { memql(query: $text, waitForMemories: true) { ... on MemqlResult { rows } } }"


def fill(db, typedefs):
    db.apply_typedefs(typedefs)
    db.execute(_CATALOG)
    set_price(db, 18.0)
    db.put_document("warehouse.md", _WAREHOUSE, domain="organization")
    db.put_document("returns.md", RETURNS.format("thirty"), domain="organization")
    for user in map(db.user, USERS):
        user.execute(_ORDER, id=f"of {user.id}")
        say(user, 1, "The Chai I got was stale.")
        user.context("How much is the Chai?").answered("It costs 18 [S1].")


def set_price(db, price):
    db.in_partition("home").execute("MATCH (p:Product {sku: 1}) SET p.unit_price = $price", price=price)


def read_state(user):
    """Return what a user sees of the shop, as JSON."""
    state = {name: sorted(user.graphql(_READ, {"text": text})["memql"]["rows"]) for name, text in _QUERIES.items()}
    return state | {"answers": [[answer.id, answer.is_outdated] for answer in user.answers()]}
