"""Fixtures of the tests of guards, which use the client and a server with the default embedder and parser."""

import pytest

from tests.harness.servers.default_server import memql_db, memql_server

__all__ = ["memql_db", "memql_server"]

pytest.register_assert_rewrite(
    "tests.harness.worlds.story", "tests.harness.worlds.chat_story", "tests.harness.worlds.override_story"
)


@pytest.fixture
def ann(memql_db):
    return memql_db.user("ann", name="Ann")
