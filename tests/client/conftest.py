"""Fixtures of the tests of the Python client."""

import pytest

from tests.harness.servers.opened_directory import memql_db, memql_server

__all__ = ["memql_db", "memql_server"]


@pytest.fixture
def ann(memql_db):
    return memql_db.user("ann", name="Ann")
