"""What applying a file says of its statements."""

import json
from dataclasses import replace

import pytest

from memql.catalog.catalog import Catalog
from memql.errors import Refusal
from server.typedefs.parser import parse_typedefs
from server.typedefs.reviews import review_change, review_split
from tests.harness.repository import ROOT

TYPES = """
enum Status { PENDING DELIVERED }
enum Size { SMALL LARGE }
input Address { street: String!  city: String! }
input Place { stret: String! }
type Product @node(domain: ORGANIZATION) {
  name: String!
  stock: Int @range(min: 0)
  reserver: Order @relationship(type: "RESERVES", direction: IN)
}
type Order @node {
  id: ID! @id
  status: Status! @default(value: "PENDING")
  street: String!
  city: String
  balance: Float
  products: [Product!]! @relationship(type: "CONTAINS", direction: OUT, properties: "Line")
}
type Line @relationshipProperties { price: Float! }
"""
ARGUMENTS = "address: Address, place: Place, status: Status, size: Size, words: String, map: JSON"


def parse(statement, types=TYPES, directives=""):
    field = f"act({ARGUMENTS}): Int {directives} @cypher(statement: {json.dumps(statement)})"
    parsed = parse_typedefs(f"{types} type Mutation {{ {field} }}")
    assert not isinstance(parsed, Refusal), parsed
    return parsed


@pytest.mark.parametrize(
    ("statement", "meant"),
    [
        ("MATCH (o:Order) WHERE o.stauts = 'PENDING' DELETE o", "status"),
        ("MATCH (o:Order {stauts: 'PENDING'}) DELETE o", "status"),
        ("MATCH (o:Order) SET o.balanse = 1", "balance"),
        ("MATCH (o:Order) SET o += {balanse: 1}", "balance"),
        ("MATCH (o:Order) SET o += $place", "street"),
        ("MATCH (o:Order) SET o.street = $address.streeet", "street"),
        ("MATCH (o:Order) REMOVE o.cityy", "city"),
        ("MERGE (o:Order {street: 'a', owner: $caller}) ON MATCH SET o.balanse = 1", "balance"),
        ("CREATE (:Order {street: 'a', citty: 'b'})", "city"),
        ("MATCH (o:Order) WITH collect(o) AS all UNWIND all AS one SET one.balanse = 1", "balance"),
        ("MATCH (o:Order) WITH [{order: o}] AS all FOREACH (x IN [all[0].order] | SET x.balanse = 1)", "balance"),
        ("CALL () { MATCH (o:Order) RETURN o AS found } SET found.balanse = 1", "balance"),
        ("MATCH (o:Order) SET o.balance = head(COLLECT { MATCH (o)-[l:CONTAINS]->() RETURN l }).prise", "price"),
        ("MATCH (o:Order)-[:CONTAINS]->(p) WHERE p.stok > 0 DELETE o", "stock"),
        ("MATCH (o:Order)-[l:CONTAINS]->() WHERE endNode(l).stok > 0 DELETE l", "stock"),
        ("MATCH (o:Order) WHERE o.status = 'DELIVRED' DELETE o", "DELIVERED"),
        ("MATCH (o:Order) WHERE 'pending' <> o.status DELETE o", "PENDING"),
        ("MATCH (o:Order) WHERE o.status IN ['PENDING', 'DELIVRED'] DELETE o", "DELIVERED"),
        ("MATCH (o:Order) WHERE $status = 'DELIVRED' DELETE o", "DELIVERED"),
        ("MATCH (o:Order) SET o.balance = CASE o.status WHEN 'DELIVRED' THEN 1 END", "DELIVERED"),
        ("MATCH (o:Order) SET o.status = CASE WHEN o.balance > 0 THEN 'PENDING' ELSE 'DELIVRED' END", "DELIVERED"),
        ("CREATE (:Ordr {street: 'a'})", "Order"),
        ("MATCH (o:Order), (p:Product) CREATE (o)-[:CONTIANS]->(p)", "CONTAINS"),
    ],
)
def test_near_miss_is_refused_unless_the_tenant_has_the_file(statement, meant):
    types = parse(statement)
    (problem,) = review_change(Catalog(), None, types).problems
    assert f"did you mean `{meant}`?" in problem.hint
    assert problem.span == types.own_fields[0].span

    review = review_change(replace(Catalog(), typedefs=types.text), types, types)
    assert [meant in warning for warning in review.warnings] == [True]
    assert review.broken == []


@pytest.mark.parametrize(
    ("statement", "message"),
    [
        ("MATCH (o:Order) SET o.locks = 1", "`Order` has no property `locks`"),
        ("MATCH (p:Product) WHERE p.id = 1 DELETE p", "`Product` has no property `id`"),
        ("MATCH (o:Order) SET o.status = 'LOST'", "`Status` has no value"),
        ("MATCH (o:Order) SET o.status = $size", "can't hold every `Size`"),
        ("MATCH (o:Order) SET o.balance = $words", "can't hold every `String`"),
        ("MATCH (p:Product) SET p.stock = 'many'", "`stock` of `Product` can't be"),
        ("CREATE (:Order {city: 'a'})", "a new `Order` needs `street`"),
        ("MATCH (o:Order), (p:Product) MERGE (o)-[:CONTAINS]->(p)", "a new `CONTAINS` needs `price`"),
        ("MATCH (o:Order), (p:Product) CREATE (o)<-[:CONTAINS]-(p)", "from `Product` to `Order`"),
    ],
)
def test_other_mistake_gets_a_warning(statement, message):
    (warning,) = review_change(Catalog(), None, parse(statement)).warnings
    assert message in warning


@pytest.mark.parametrize(
    "statement",
    [
        "CREATE (o:Order) SET o += $address",
        "CREATE (o:Order) SET o += $map",
        "CREATE (o:Order) WITH o AS other SET other.street = $words, other.status = $status",
        "MATCH (o:Order) WHERE o.owner = $caller AND o.recorded_at < datetime() SET o.status = $words",
        "MATCH (o:Order) WHERE coalesce(o.status, 'NONE') = 'NONE' OR o.status STARTS WITH 'PEND' DELETE o",
        "MATCH (n:Order|Product) WHERE n.stock = 0 OR n.balance = 0 DELETE n",
        "MATCH (n) WHERE CASE WHEN n:Order THEN n.balance ELSE n.balanse END = 0 DELETE n",
        "MATCH (o:Order)-[l:CONTAINS]-(p) SET l.price = p.stock, o.balance = 1",
        "MATCH (o:Order) CREATE (:Log {stauts: o.status})-[:OF]->(o)",
        "MATCH (m:Memory)-[:MENTIONS]->(p:Product) WHERE m.text = '' SET p.stock = 0",
    ],
)
def test_right_statement_gets_no_warning(statement):
    assert review_change(Catalog(), None, parse(statement)) == ([], [])


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("balance:", "credit:", "`Order` has no property `balance`"),
        ("PENDING DELIVERED", "PENDING ARRIVED", "`Status` has no value"),
        ("Order @node", "Order @node @access(update: STAFF)", "users may not update `Order.balance`"),
        ("Order @node", 'Order @node(labels: ["Purchase"])', "no type has the label `Order`"),
    ],
)
def test_change_names_the_mutation_that_it_breaks(old, new, message):
    statement = "MATCH (o:Order {status: 'DELIVERED'}) SET o.balance = 0"
    review = review_change(Catalog(), parse(statement), parse(statement, TYPES.replace(old, new)))
    assert [line.startswith(f"Mutation.act: {message}") for line in review.broken] == [True]
    assert len(review.warnings) == 1


def test_split_is_refused_for_a_single_relation_that_spans_partitions():
    statement = "MATCH (p:Product) CREATE (:Order {street: 'a'})-[:RESERVES]->(p)"
    (broken,) = review_split(replace(Catalog(), typedefs=parse(statement, directives="@access(writeAs: STAFF)").text))
    assert "`Product.reserver` would be a single node only within" in broken


@pytest.mark.parametrize(
    "path",
    ["examples/shop/types.graphql", "examples/tool-library/types.graphql", "tests/releases/desk_types.graphql"],
)
def test_examples_get_no_warning(path):
    assert review_change(Catalog(), None, parse_typedefs((ROOT / path).read_text("utf-8"))) == ([], [])
