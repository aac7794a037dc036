"""A shop with shared products and private orders, whose answers can be compared between tenants."""

from contextlib import contextmanager
from dataclasses import dataclass

import httpx

from memql.catalog.partitions import PartitionMap
from tests.harness.partitions import name_users, open_tenant
from tests.harness.servers.rest_clients import create_key
from tests.harness.waiting import MAX_SECONDS

PARTITIONS = 3
ADMIN = "admin"
SERVICE = "billing"
# Cleo shares the administrator's partition.
CLEO, ANN, BEN = sorted(
    name_users(PARTITIONS),
    key=lambda user: len(set(map(PartitionMap("", PARTITIONS).partition_of, (user, ADMIN)))),
)
CALLERS = ADMIN, SERVICE, ANN, BEN, CLEO
TYPES = """
type Product @node(domain: ORGANIZATION) {
  sku: Int! @unique
  name: String @name
  n: Int
  supplier: Supplier @relationship(type: "SUPPLIES", direction: IN)
  orders: [Order!]! @relationship(type: "CONTAINS", direction: IN)
  units: BigInt @cypher(statement: "RETURN COUNT { (this)<--(:Order) } AS n", columnName: "n")
  sold: Int @cypher(statement: "MATCH (this)<-[:CONTAINS]-(o) RETURN sum(o.n) AS sold", columnName: "sold")
}
type Supplier @node(domain: ORGANIZATION) {
  name: String! @unique
  products: [Product!]! @relationship(type: "SUPPLIES", direction: OUT)
  range: Int @cypher(statement: "MATCH (this)-[:SUPPLIES]->(p) RETURN count(p) AS n", columnName: "n")
}
type Review @node { product: Product! @relationship(type: "RATES", direction: OUT) }
type Order @node {
  number: Int! @unique
  n: Int
  products: [Product!]! @relationship(type: "CONTAINS", direction: OUT)
  repeats: Order @relationship(type: "REPEATS", direction: OUT)
  size: Int @cypher(statement: "MATCH (this)-[:CONTAINS]->(p) RETURN count(p) AS n", columnName: "n")
  rank: Int @cypher(statement: "MATCH (o:Order) WHERE o.n >= this.n RETURN count(o) AS n", columnName: "n")
}
"""
RELAXED_TYPES = TYPES.replace("number: Int! @unique", "number: JSON")
_CATALOG = """CREATE (s:Supplier {name: 'Leaf', domain: 'organization'}),
    (s)-[:SUPPLIES]->(:Product {sku: 1, name: 'Chai', domain: 'organization'}),
    (:Product {sku: 2, name: 'Sencha', domain: 'organization'})"""
_STATEMENT = """mutation ($text: String!) {
    memqlWrite(input: {statement: $text}) { ... on MemqlResult { rows receipt { position } } }
}"""
_APPLY = """mutation ($text: String!) {
    applyTypedefs(input: {text: $text, force: true}) { ... on ApplyTypedefsPayload { position isChanged } }
}"""
_GRAPH = """MATCH (a:Product|Supplier|Order) OPTIONAL MATCH (a)-[r]->(b)
    RETURN [labels(a), a.owner, a.sku, a.number, a.n, type(r), b.owner, b.sku, b.number] AS row"""


@dataclass
class Outcome:
    """The value of an operation's one field, or the code of its error. A write has its `position` in a `journal`."""

    value: object
    code: str | None
    position: int | None = None
    journal: str | None = None


class TypedShop:
    def __init__(self, db, http):
        self.db = db
        self._http = http
        self._keys = {user: create_key(db, user, "USER") for user in (ANN, BEN, CLEO)}
        self._keys[SERVICE] = create_key(db, SERVICE, "SERVICE")
        self._keys[ADMIN] = create_key(db, ADMIN, "ADMIN")

    def send(self, caller, query, journal=None, path="/graphql", **variables):
        headers = {"authorization": f"Bearer {self._keys[caller]}", "x-memql-tenant": self.db.tenant_name}
        if journal is not None:
            headers["x-memql-partition"] = str(journal)
        body = self._http.post(path, json={"query": query, "variables": variables}, headers=headers).json()
        if "errors" in body:
            code = body["errors"][0]["extensions"]["code"]
            assert not code.startswith("INTERNAL"), body
            return Outcome(None, code)

        (value,) = body["data"].values()
        receipt = value and (value.pop("receipt", None) or value)
        position = receipt and receipt.pop("position", None)
        return Outcome(value, None, position, body.get("extensions", {}).get("partition"))

    def typed(self, caller, query):
        return self.send(caller, query, path="/graphql/app")

    def mutate(self, caller, field, selection=""):
        return self.typed(caller, f"mutation {{ {field} {{ ... on Receipt {{ position repeated }} {selection} }} }}")

    def order(self, caller, number, sku):
        return self.mutate(
            caller, f"createOrder(input: {{number: {number}, n: 2, products: {{connect: {{sku: {sku}}}}}}})"
        )

    def execute(self, caller, text, journal=None):
        return self.send(caller, _STATEMENT, journal, text=text)

    def apply(self, text, journal=None):
        return self.send(ADMIN, _APPLY, journal, text=text)

    def undo(self, caller, write, through=None):
        selection = f"position: {write.position}" + (f", through: {through.position}" if through else "")
        query = f"mutation {{ undo(input: {{{selection}}}) {{ ... on Receipt {{ position repeated }} }} }}"
        return self.send(caller, query, write.journal)

    def observe(self):
        """Return the types, and the nodes and relations of all owners."""
        rows = {str(row["row"]) for row in self.db.in_partition("each").query(_GRAPH)}
        return self.db.typedefs(), sorted(rows)


@contextmanager
def open_shop(server, partitions=PARTITIONS):
    with (
        open_tenant(server, partitions) as db,
        httpx.Client(base_url=db.url, timeout=MAX_SECONDS, trust_env=False) as http,
    ):
        shop = TypedShop(db, http)
        assert shop.apply(TYPES).code is None
        assert shop.execute(ADMIN, _CATALOG).code is None
        yield shop
