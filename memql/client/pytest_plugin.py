"""Fixtures for the tests of applications. pytest finds them by itself where MemQL is installed.

>>> def test_agent_remembers(memql_db):
...     memql_db.user("ann").add("I live in Porto.")
"""

import uuid
from collections.abc import Iterator

import pytest

from .database_sync import Database

_CREATE = "mutation ($name: String!) { createTenant(input: {name: $name}) { __typename } }"
_DELETE = "mutation ($name: String!) { deleteTenant(input: {name: $name}) { __typename } }"


@pytest.fixture(scope="session")
def memql_server() -> Iterator[Database]:
    """A temporary server for all tests. Define a fixture of this name to give it settings."""
    with Database.open() as database:
        yield database


@pytest.fixture
def memql_db(memql_server: Database) -> Iterator[Database]:
    """An empty database for one test: a tenant of its own."""
    name = f"test-{uuid.uuid4().hex}"
    memql_server.graphql(_CREATE, {"name": name})
    with Database.open(memql_server.path, tenant=name) as database:
        yield database
    memql_server.graphql(_DELETE, {"name": name})
