"""Fixtures of the tests of partitioned tenants. They share a server with the default embedder and parser."""

import pytest

from tests.harness.partitions import name_users, open_tenant
from tests.harness.servers.default_server import memql_server

__all__ = ["memql_server"]


@pytest.fixture
def memql_db(memql_server):
    """The administrator's client of a tenant with three partitions."""
    with open_tenant(memql_server, 3, groupSeparator="/") as database:
        yield database


@pytest.fixture
def users(memql_db):
    """A user of each partition."""
    return [memql_db.user(name) for name in name_users(3)]
