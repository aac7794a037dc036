"""A tenant's own queries and mutations, and upserts, with partitions."""

import httpx
import pytest

from memql.client import OperationError
from tests.harness.clients.typed_api import BAKERY_TYPES, LOAVES
from tests.harness.partitions import name_users, open_tenant
from tests.harness.waiting import MAX_SECONDS

pytestmark = pytest.mark.slow

USERS = name_users(2)
TYPES = f"""{BAKERY_TYPES}
type Cart @node {{ code: ID! @unique, size: Int }}
extend type Mutation {{
    takeAll(name: String!): Loaf @access(call: USER, writeAs: STAFF)
        @cypher(statement: "MATCH (l:Loaf {{name: $name}}) WHERE l.stock > 0 SET l.stock = 0 RETURN l")
    recount(day: Date!): Int @access(call: USER, writeAs: STAFF) @cypher(statement:
        "MATCH (l:Loaf) SET l.stock = 50 + COUNT {{ (l)<-[:FOR]-(:Order {{pickup: $day, owner: $caller}}) }} RETURN 1")
    touchAll: Int @access(call: USER, writeAs: STAFF)
        @cypher(statement: "MATCH (o:Order)-[:FOR]->(l) SET o.note = 'x', l.stock = 99 RETURN 1")
}}"""


@pytest.fixture(scope="module")
def bakery(memql_server):
    with open_tenant(memql_server, 2) as db:
        db.apply_typedefs(TYPES)
        db.execute(LOAVES)
        for user in USERS:
            order = 'mutation { orderLoaf(name: "Rye", wishes: {pickup: "2027-03-01"}) { _owner } }'
            assert ask(db, order, user) == {"_owner": user}
        yield db


def ask(db, query, user=None):
    """Return the value of the only field, or the code of its error."""
    headers = {"authorization": f"Bearer {(db.path / 'admin.key').read_text().strip()}"}
    headers["x-memql-tenant"] = db.tenant_name
    if user:
        headers |= {"x-memql-principal": user}
    body = httpx.post(
        f"{db.url}/graphql/app", json={"query": query}, headers=headers, timeout=MAX_SECONDS, trust_env=False
    ).json()
    return body["errors"][0]["extensions"]["code"] if "errors" in body else next(iter(body["data"].values()))


def test_query_never_gives_a_partial_answer(bakery):
    assert [ask(bakery, "{ sales { total } }", user) for user in USERS] == [[{"total": 4}]] * 2
    assert ask(bakery, "{ cheapLoaves(below: 2) { name } }") == [{"name": "Bun"}]
    assert ask(bakery, "{ sales { total } }") == "PARTITION_REQUIRED"
    assert ask(bakery, "{ cheapLoaves(below: 9) { orders { totalCount } } }") == "PARTITION_REQUIRED"


def test_shared_write_goes_home_and_is_recognized_there(bakery):
    assert ask(bakery, 'mutation { restock(name: "Bun", count: 1) }') == 3
    for _ in range(2):
        assert ask(bakery, 'mutation { takeAll(name: "Bun", idempotencyKey: "k") { stock } }', USERS[0]) == {"stock": 0}
    assert ask(bakery, '{ loaf(name: "Bun") { stock } }', USERS[1]) == {"stock": 0}


def test_mutation_across_journals_is_refused(bakery):
    for field in ('recount(day: "2027-03-01")', "touchAll"):
        assert ask(bakery, f"mutation {{ {field} }}", USERS[0]) == "SPANS_PARTITIONS"
    assert ask(bakery, '{ loaf(name: "Rye") { stock } }') == {"stock": 2}
    with pytest.raises(OperationError, match="no record has both `Order` and `Loaf`"):
        bakery.apply_typedefs(TYPES.replace("SET o +=", "SET l.stock = l.stock - 1, o +="))


def test_upsert_runs_where_its_key_is(bakery):
    payload = "{ ... on CartPayload { cart { _version } } }"
    cart = 'mutation { upsertCart(input: {code: "c", size: %d}, owner: "%s") %s }'
    loaf = 'mutation { upsertLoaf(input: {name: "Oat", price: 1%d}) { ... on LoafPayload { loaf { _version } } } }'
    for version, user in enumerate((USERS[1], None), 1):
        assert ask(bakery, cart % (version, USERS[1], payload), user) == {"cart": {"_version": version}}
        assert ask(bakery, loaf % version) == {"loaf": {"_version": version}}
