"""No journal decides alone what depends on the private items of others. What doesn't depend on them isn't refused."""

import pytest

from tests.harness.typed_shop import ADMIN, ANN, BEN, CLEO, RELAXED_TYPES, SERVICE, TYPES, open_shop

pytestmark = pytest.mark.slow

UNORDERED = "MATCH (p:Product) WHERE NOT EXISTS { (p)<-[:CONTAINS]-() }"


@pytest.fixture
def shop(memql_server):
    with open_shop(memql_server) as opened:
        yield opened


@pytest.fixture(scope="module")
def busy_shop(memql_server):
    """Everybody has ordered Chai, and Ann has complained of it. Tests leave its graph as it is."""
    with open_shop(memql_server) as opened:
        for number, caller in enumerate((ANN, BEN, CLEO, SERVICE), 1):
            assert opened.order(caller, number, 1).code is None
        opened.db.user(ANN).add("The Chai was stale.")
        yield opened


@pytest.mark.parametrize(
    "field",
    [
        "product(sku: 1) { memories { totalCount } }",
        "product(sku: 1) { orders { totalCount } }",
        "product(sku: 1) { ... on Product { total: sold } }",
        "product(sku: 1) { history { nodes { node { sold } } } }",
        "products(where: {orders: {none: {}}}) { totalCount }",
        "products(where: {not: {or: [{sold: {gt: 0}}]}}) { totalCount }",
        "products(orderBy: [{field: ORDERS_COUNT}]) { nodes { sku } }",
        "products { aggregate { sold { sum } } }",
        "products { aggregate { unitsExact { sum } } }",
        "products { aggregate { groups(by: [SOLD]) { totalCount } } }",
        "suppliers { edges { node { products(where: {orders: {some: {}}}) { totalCount } } } }",
        "order(number: 1) { products { nodes { orders { totalCount } } } }",
        "order(number: 1) { rank }",
    ],
)
def test_typed_read_of_other_journals_is_refused(busy_shop, field):
    assert busy_shop.typed(ADMIN, f"{{ {field} }}").code == "PARTITION_REQUIRED"
    assert busy_shop.typed(ANN, f"{{ {field} }}").code is None


def test_typed_read_of_one_journal_is_answered(busy_shop):
    products = busy_shop.typed(ADMIN, "{ products { nodes { supplier { range } sold @skip(if: true) } } }")
    assert products.value == {"nodes": [{"supplier": {"range": 1}}, {"supplier": None}]}
    order = busy_shop.typed(ADMIN, "{ order(number: 1) { size products { nodes { supplier { name } } } } }")
    assert order.value == {"size": 1, "products": {"nodes": [{"supplier": {"name": "Leaf"}}]}}


@pytest.mark.parametrize(("caller", "journal"), [(SERVICE, None), (SERVICE, "home"), (ADMIN, "home")])
@pytest.mark.parametrize(
    "statement",
    [
        f"{UNORDERED} DETACH DELETE p",
        f"{UNORDERED} CALL (p) {{ DETACH DELETE p }} IN TRANSACTIONS",
        "MATCH (p:Product) SET p.n = COUNT { (p)<-[:CONTAINS]-() }",
        "MATCH (p:Product) SET p.n = size([(p)<--(o:Order) | o.n])",
        "MATCH (p:Product) OPTIONAL MATCH (o:Order)-->(p) WITH p, count(o) AS n SET p.n = n",
        "MATCH (o:Order) WITH count(o) AS n CREATE (:Product {sku: 9, n: n, domain: 'organization'})",
        "MATCH (s:Supplier) WHERE EXISTS { (s)-[*2]-(:Order) } SET s.n = 1",
        "MATCH (s:Supplier) WHERE EXISTS { (s) (()--()){2} (:Order) } SET s.n = 1",
        "MATCH (a:Order|Product) WITH count(a) AS n, collect(a) AS found MATCH (p:Product) SET p.n = n",
        "MATCH (p:Product) CALL (p) { MATCH (p)<--(o:Order) RETURN count(o) AS n } SET p.n = n",
        "MATCH (p:Product {sku: 1}) SET p.n = 7 RETURN COUNT { (p)<--(:Order) }",
    ],
)
def test_statement_at_home_that_depends_on_private_items_is_refused(busy_shop, statement, caller, journal):
    assert busy_shop.execute(caller, statement, journal).code == "SPANS_PARTITIONS"
    assert busy_shop.typed(ANN, "{ products { nodes { n } } }").value == {"nodes": [{"n": None}] * 2}


@pytest.mark.parametrize(("caller", "journal"), [(SERVICE, None), (ADMIN, "home")])
@pytest.mark.parametrize(
    "clauses",
    [
        "UNWIND ['Leaf'] AS name MATCH (a {name: name}) WITH a AS s",
        "MATCH (s)-[:SUPPLIES]->()",
        "MATCH ()-[:SUPPLIES]->() WITH count(*) AS n MATCH (s:Supplier)",
        "MATCH (s:Supplier) WHERE NOT EXISTS { (:Order {number: 77}) }",
        "MATCH (s:Supplier)-->(p) WHERE NOT EXISTS { (p)<-[:CONTAINS]-({domain: 'organization'}) }",
        "MERGE (s:Supplier {name: 'Leaf', domain: 'organization'})",
    ],
)
def test_other_statements_run_at_home(busy_shop, clauses, caller, journal):
    outcome = busy_shop.execute(caller, f"{clauses} SET s.seen = rand() RETURN s.name", journal)
    assert outcome.value == {"rows": [["Leaf"]]}


@pytest.mark.parametrize("caller", [ADMIN, SERVICE])
def test_payload_that_depends_on_private_items_is_refused_before_the_write(busy_shop, caller):
    outcome = busy_shop.mutate(
        caller, "updateProduct(sku: 1, input: {n: 5})", "... on ProductPayload { product { sold } }"
    )
    assert outcome.code == "PARTITION_REQUIRED"
    assert busy_shop.typed(ANN, "{ product(sku: 1) { n } }").value == {"n": None}


def test_ordered_product_is_deleted_only_with_detach(shop):
    shop.order(ANN, 1, 2)
    for deletion in ("DELETE p", "CALL (p) { DELETE p } IN TRANSACTIONS", "FOREACH (q IN [p] | DELETE q)"):
        assert shop.execute(ADMIN, f"MATCH (p:Product {{sku: 2}}) {deletion}", "home").code == "Q213"
    assert shop.execute(ADMIN, "MATCH (p:Product {sku: 1})-[r]-() DELETE r, p", "home").code is None
    assert shop.execute(ADMIN, "MATCH (p:Product {sku: 2}) DETACH DELETE p", "home").code is None


def test_key_is_looked_for_in_all_partitions(shop):
    for caller, number in ((ANN, 1), (CLEO, 1), (ANN, 2)):
        shop.order(caller, number, 1)
    assert shop.mutate(ADMIN, "deleteOrder(number: 1)").code == "AMBIGUOUS"
    assert shop.typed(ADMIN, "{ order(number: 1) { _owner } }").code == "AMBIGUOUS"
    assert shop.mutate(ADMIN, "updateOrder(number: 2, input: {repeats: {connect: {number: 1}}})").code == "AMBIGUOUS"
    assert shop.mutate(ADMIN, "deleteOrder(number: 2)").code is None
    assert shop.mutate(ADMIN, "deleteOrder(number: 2)").code == "NOT_FOUND"


def test_repeated_deletion_spares_the_next_node_with_the_key(shop):
    deletion = 'deleteOrder(number: 1, idempotencyKey: "once")'
    shop.order(ANN, 1, 1)
    assert shop.mutate(ADMIN, deletion).value == {"repeated": False}
    shop.order(BEN, 1, 1)
    assert shop.mutate(ADMIN, deletion).value == {"repeated": True}
    assert shop.typed(ADMIN, "{ order(number: 1) { _owner } }").value == {"_owner": BEN}


def test_types_are_checked_everywhere_however_they_are_declared(shop):
    relaxed = shop.apply(RELAXED_TYPES)
    orders = shop.execute(ANN, "UNWIND [1, 1, 'x'] AS number CREATE (:Order {number: number})")
    assert shop.undo(ADMIN, relaxed).code == "DATA_MISMATCH"
    preview = f"{{ undoPreview(position: {relaxed.position}) {{ totalCount }} }}"
    assert shop.send(ADMIN, preview, "home").code == "DATA_MISMATCH"
    assert shop.apply(TYPES, "home").code == "DATA_MISMATCH"
    constraint = "CREATE CONSTRAINT FOR (o:Order) REQUIRE o.number IS UNIQUE"
    assert shop.execute(ADMIN, constraint, "home").code == "NOT_UNIQUE"

    assert shop.undo(ANN, orders).code is None
    assert shop.undo(ADMIN, relaxed).code is None


@pytest.mark.parametrize("caller", [ADMIN, SERVICE])
def test_creation_of_an_ordered_product_is_not_undone(shop, caller):
    product = shop.mutate(caller, "createProduct(input: {sku: 3})")
    orders = {user: shop.order(user, 1, 3) for user in (ANN, BEN)}
    for user, order in orders.items():
        assert shop.undo(caller, product).code == "IN_USE"
        assert shop.undo(user, order).code is None
    assert shop.undo(caller, product).code is None


@pytest.mark.parametrize("ordered_sku", [3, 4])
def test_range_with_the_creation_of_an_ordered_product_is_not_undone(shop, ordered_sku):
    first, last = (shop.mutate(ADMIN, f"createProduct(input: {{sku: {sku}}})") for sku in (3, 4))
    order = shop.order(ANN, 1, ordered_sku)
    assert shop.undo(ADMIN, first, through=last).code == "IN_USE"

    assert shop.undo(ANN, order).code is None
    assert shop.undo(ADMIN, first, through=last).code is None


def test_read_of_the_past_counts_deleted_orders(shop):
    shop.order(ANN, 1, 1)
    now = shop.db.user(ANN).query("RETURN toString(datetime()) AS now")[0]["now"]
    shop.mutate(ANN, "deleteOrder(number: 1)")
    assert shop.typed(ADMIN, "{ product(sku: 1) { sold } }").value == {"sold": 0}
    assert shop.typed(ADMIN, f'{{ product(sku: 1, asOf: {{time: "{now}"}}) {{ sold }} }}').code == "PARTITION_REQUIRED"
    assert shop.typed(ADMIN, f'{{ order(number: 1, asOf: {{time: "{now}"}}) {{ size }} }}').value == {"size": 1}


def test_private_node_of_a_shared_type_is_not_overlooked(shop):
    assert shop.execute(ADMIN, f"CREATE (:Product {{sku: 77, domain: 'user', owner: '{ANN}'}})").code is None
    assert shop.typed(ADMIN, "{ products { totalCount } }").code == "PARTITION_REQUIRED"
    assert shop.typed(ADMIN, "{ product(sku: 77) { _owner } }").value == {"_owner": ANN}


def test_verbs_are_checked_like_updating_clauses(shop):
    for domain in ("user", "organization"):
        shop.execute(SERVICE, f"CREATE (:Memory {{text: 'of the {domain}', domain: '{domain}'}})")
    correction = "MATCH (m:Memory {text: 'of the organization'}) CORRECT m SET m.category ="
    assert shop.execute(SERVICE, f"{correction} toString(COUNT {{ (:Memory) }})").code == "SPANS_PARTITIONS"
    assert shop.execute(SERVICE, f"{correction} 'note'").code is None


def test_product_that_a_private_node_requires_is_not_deleted(shop):
    assert shop.mutate(ANN, "createReview(input: {product: {connect: {sku: 1}}})").code is None
    for journal in (None, "home"):
        outcome = shop.send(ADMIN, "mutation { deleteProduct(sku: 1) { __typename } }", journal, "/graphql/app")
        assert outcome.code == "MISSING"
    assert shop.mutate(ADMIN, "deleteProduct(sku: 2)").code is None


def test_key_of_a_new_node_is_not_looked_for_elsewhere(shop):
    for user in (ANN, BEN):
        shop.order(user, 1, 1)
    orders = "[{number: 1}, {number: 2, repeats: {connect: {number: 1}}}]"
    assert shop.mutate(ADMIN, f"createOrders(input: {orders})").code is None
