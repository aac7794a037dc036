"""Open data directories with the client. Their servers are forked, which saves the time for their imports."""

from collections.abc import Iterator

import pytest

import memql
from memql.client import Database
from memql.client.pytest_plugin import memql_db
from tests.harness.servers.forked_process import make_memql_command, shared_fork_server

__all__ = ["SETTINGS", "forked_program", "memql_db", "memql_server"]

SETTINGS = {"embedder": "none", "fact_extractor": "rules"}
"""A server without models, which starts at once. For the defaults, see default_server.py."""


def forked_program() -> list[str]:
    """Return a command that works like `memql`."""
    return make_memql_command(shared_fork_server().socket)


@pytest.fixture(scope="module")
def memql_server() -> Iterator[Database]:
    with memql.open(settings=SETTINGS, program=forked_program()) as database:
        yield database
