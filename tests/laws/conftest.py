"""Fixtures of the laws."""

from tests.server.conftest import caller, open_server

__all__ = ["caller", "open_server"]
