"""Fixtures of the tests of guards, which use the client and a server with the default embedder and parser."""

from tests.harness.servers.default_server import memql_db, memql_server

__all__ = ["memql_db", "memql_server"]
