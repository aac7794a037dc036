"""Partitioned tenants on a server that a test has opened."""

import itertools
import json
import uuid
from contextlib import contextmanager

import httpx

import memql
from engine.tenant.partitions.copy_check import find_differing_copies
from engine.tenant.partitions.journals import read_partition_map
from memql.catalog.partitions import PartitionMap
from tests.harness.clients import backup_commands
from tests.harness.waiting import MAX_SECONDS, wait_until

CREATE = """mutation ($input: CreateTenantInput!) {
    createTenant(input: $input) { ... on CreateTenantPayload { created } ... on Error { problems { code } } }
}"""
_DELETE = "mutation ($name: String!) { deleteTenant(input: {name: $name}) { __typename } }"


def name_users(count, prefix="user"):
    """Return an ID for a user of each partition, in their order."""
    partitions = PartitionMap("", count)
    names = (f"{prefix}{number}" for number in itertools.count())
    return [next(name for name in names if partitions.partition_of(name) == number) for number in range(count)]


@contextmanager
def open_tenant(server, partitions=4, **fields):
    """Yield the administrator's client of a new tenant, whose `tenant_name` is its name. With None, it has no
    partitions."""
    name = f"test-{uuid.uuid4().hex}"
    result = server.graphql(CREATE, {"input": {"name": name, "partitions": partitions, **fields}})
    assert result["createTenant"] == {"created": True}
    with memql.open(server.path, tenant=name, timeout=MAX_SECONDS) as database:
        database.tenant_name = name
        yield database
    assert server.graphql(_DELETE, {"name": name})["deleteTenant"]["__typename"] == "DeleteTenantPayload"


def post(db, query, variables=None, *, partition=None, key=None, headers=None):
    """Return the body of the response to an operation of the administrator, or of whoever has the key."""
    key = key or (db.path / "admin.key").read_text().strip()
    headers = {"authorization": f"Bearer {key}", "x-memql-tenant": db.tenant_name, **(headers or {})}
    headers |= {} if partition is None else {"x-memql-partition": str(partition)}
    body = {"query": query, "variables": variables or {}}
    url = db.url.removesuffix("/graphql")
    return httpx.post(f"{url}/graphql", json=body, headers=headers, timeout=MAX_SECONDS, trust_env=False).json()


def read(db, query, variables=None, **options):
    """Return the data of such a response, which must have no errors."""
    body = post(db, query, variables, **options)
    assert "errors" not in body, body
    return body["data"]


def list_differing_copies(data, tenant):
    root = data / "tenants"
    numbers = range(read_partition_map(root, tenant).count)
    return [id_ for number in numbers for id_ in find_differing_copies(root / tenant, root / f"{tenant}.{number}")]


def wait_until_copies_agree(db):
    wait_until(lambda: not list_differing_copies(db.path, db.tenant_name))


USERS = name_users(2)


class Shop:
    """A tenant of a data directory, used through the command line."""

    def __init__(self, data, tenant="shop"):
        self.data, self.tenant = data, tenant

    def run(self, *words):
        result = backup_commands.run(*words, "--data", self.data)
        assert result.exit_code == 0, (result.output, result.exception)
        return result

    def json(self, *words):
        return json.loads(self.run(*words, "--format", "json").stdout)

    def query(self, statement, user=None):
        return self.json("query", statement, "--tenant", self.tenant, *(("--as", user) if user else ()))

    def remember(self, text, user=None):
        """Write a memory of a user, or else of the organization. Return its ID."""
        domain = "user" if user else "organization"
        self.query(f"CREATE (m:Memory {{text: '{text}', domain: '{domain}'}})", user)
        return self.query(f"MATCH (m:Memory {{text: '{text}'}}) RETURN m.id AS id", user or USERS[0])["rows"][0]["id"]

    def erase(self, id_, user=None):
        self.run("erase", id_, "--yes", "--tenant", self.tenant, *(("--as", user) if user else ()))

    def read_texts(self, users=USERS):
        """Return the texts of the memories that each user sees."""
        results = (self.query("MATCH (m:Memory) RETURN m.text AS text ORDER BY text", user) for user in users)
        return [[row["text"] for row in result["rows"]] for result in results]
