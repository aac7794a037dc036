"""Compare the CPU time of typed queries with that of the same questions in MemQL, in one run.

    python -m bench.typed_api [--customers 1000] [--runs 30]

A generated shop belongs to 50 users: customers with orders, whose lines refer to shared products. Both kinds
of request go through the same application in this process, from the body to the encoded response, and must return the
same values. They are measured for an administrator, who sees all, and for one user.
"""

import argparse
import asyncio
import statistics
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx

from bench.harness.measure import CLOCK, report_ratio, temporary_directory
from engine.environment import Environment
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from server.config.log_format import configure_logging
from server.config.settings import Settings
from server.http.app import make_app

USERS, PRODUCTS, ORDERS, LINES = 50, 200, 5, 4
MAX_RATIO = 1.5
TYPES = """
type Customer @node { code: Int! @unique name: String! orders: [Order!]! @relationship(type: "PLACED", direction: OUT) }
type Order @node { code: Int! products: [Product!]! @relationship(type: "LINE", direction: OUT, properties: "Line") }
type Product @node(domain: ORGANIZATION) { code: Int! @unique name: String! price: Float! }
type Line @relationshipProperties { quantity: Int! }
"""
CREATE_PRODUCTS = (
    f"UNWIND range(1, {PRODUCTS}) AS n CREATE (:Product {{code: n, name: 'p' + toString(n), price: n / 4.0}})"
)
CREATE_CUSTOMERS = f"""UNWIND $codes AS c CREATE (customer:Customer {{code: c, name: 'c' + toString(c)}})
    WITH customer, c UNWIND range(1, {ORDERS}) AS o CREATE (customer)-[:PLACED]->(placed:Order {{code: o}})
    WITH placed, c, o UNWIND range(1, {LINES}) AS l MATCH (p:Product {{code: 1 + (c * 7 + o * 31 + l) % {PRODUCTS}}})
    CREATE (placed)-[:LINE {{quantity: l}}]->(p)"""
TYPED_QUERY = f"""query ($first: Int) {{ customers(orderBy: [{{field: CODE}}], first: $first) {{ nodes {{ name
    orders(first: {ORDERS}) {{ nodes {{ code
        products(first: {LINES}) {{ edges {{ properties {{ quantity }} node {{ name price }} }} }} }} }} }} }} }}"""
MEMQL_QUERY = """MATCH (c:Customer) WITH c ORDER BY c.code LIMIT $first
    MATCH (c)-[:PLACED]->(o:Order)-[l:LINE]->(p:Product)
    WITH c, o, collect({quantity: l.quantity, name: p.name, price: p.price}) AS products
    RETURN c.name, collect({code: o.code, products: products})"""
_READ = (
    "query ($query: String!, $params: JSON) { memql(query: $query, params: $params) { ... on MemqlResult { rows } } }"
)
_WRITE = "mutation ($input: MemqlWriteInput!) { memqlWrite(input: $input) { ... on MemqlResult { position } } }"
_APPLY = "mutation ($text: String) { applyTypedefs(input: {text: $text}) { ... on ApplyTypedefsPayload { position } } }"


async def send(http: httpx.AsyncClient, path: str, user: str, query: str, /, **variables: Any) -> tuple[float, Any]:
    """Return the CPU time of a request in milliseconds, and its data."""
    headers = {"x-memql-principal": user} if user else {}
    start = time.process_time()
    response = await http.post(path, json={"query": query, "variables": variables}, headers=headers)
    milliseconds, body = (time.process_time() - start) * 1e3, response.json()
    assert "errors" not in body, body
    return milliseconds, body["data"]


def list_values(data: Any) -> Iterator[str]:
    if isinstance(data, dict | list):
        for each in data.values() if isinstance(data, dict) else data:
            yield from list_values(each)
    else:
        yield str(data)


async def compare(http: httpx.AsyncClient, user: str, first: int, runs: int) -> None:
    typed_times, memql_times = [], []
    for _ in range(runs):
        typed_ms, typed = await send(http, "/graphql/app", user, TYPED_QUERY, first=first)
        memql_ms, rows = await send(http, "/graphql", user, _READ, query=MEMQL_QUERY, params={"first": first})
        assert sorted(list_values(typed)) == sorted(list_values(rows)) != []
        typed_times.append(typed_ms)
        memql_times.append(memql_ms)
    name = f"{len(typed['customers']['nodes'])} customers for {'a user' if user else 'an administrator'}"
    report_ratio(name, statistics.median(typed_times), statistics.median(memql_times), MAX_RATIO, "ms")


async def measure(data: Path, customers: int, runs: int) -> None:
    settings = Settings(data=data, console=None, processes=1)
    tenants = TenantRegistry(data, Environment(CLOCK, settings.limits))
    app = make_app(settings, tenants, CLOCK)
    client = httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://localhost")
    async with app.router.lifespan_context(app), client as http:
        await send(http, "/graphql", "", _APPLY, text=TYPES)
        await send(http, "/graphql", "", _WRITE, input={"statement": CREATE_PRODUCTS})
        for start in range(0, customers, 20):
            statement = {"statement": CREATE_CUSTOMERS, "params": {"codes": list(range(start, start + 20))}}
            await send(http, "/graphql", f"user{start // 20 % USERS}", _WRITE, input=statement)
        with tenants.use("default") as tenant:
            assert isinstance(tenant, Tenant)
            assert tenant.wait_for_stores(600)  # Their threads would count as well.
        for user, first in (("", 1), ("", 20), ("", 100), ("user0", 20)):
            await compare(http, user, first, runs)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--customers", type=int, default=1_000)
    parser.add_argument("--runs", type=int, default=30)
    options = parser.parse_args()
    configure_logging("json", "warning")
    with temporary_directory() as data:
        asyncio.run(measure(data, options.customers, options.runs))


if __name__ == "__main__":
    main()
