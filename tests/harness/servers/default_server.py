"""A server as users run it: with the real embedder and the parser."""

import atexit
from functools import cache

import pytest

import memql
from memql.client.pytest_plugin import memql_db
from tests.harness.minilm_model import needs_model
from tests.harness.parser_model import needs_parser
from tests.harness.servers.opened_directory import forked_program

__all__ = ["memql_db", "memql_server", "open_with_defaults"]


def open_with_defaults(path=None, settings=None, **options):
    """Open a directory with the default settings, apart from `settings`. Skip the test if a model is missing."""
    for marker in (needs_model, needs_parser):
        if marker.args[0]:
            pytest.skip(marker.kwargs["reason"])
    settings = {"fact_extractor": "auto", **(settings or {})}
    return memql.open(path, settings=settings, program=forked_program(), **options)


@cache
def _open_shared_server():
    """Return one server for all tests of a process, since loading the models takes seconds."""
    database = open_with_defaults()
    atexit.register(database.close)
    return database


@pytest.fixture(scope="session")
def memql_server():
    return _open_shared_server()
