"""A server as users run it: with the real embedder and the parser."""

import atexit
from functools import cache

import pytest

import memql
from tests.harness.minilm_model import needs_model
from tests.harness.parser_model import needs_parser
from tests.harness.partitions import open_tenant
from tests.harness.servers.opened_directory import forked_program
from tests.harness.waiting import MAX_SECONDS


def open_with_defaults(path=None, settings=None, **options):
    """Open a directory with the default settings, apart from `settings`. Skip the test if a model is missing."""
    for marker in (needs_model, needs_parser):
        if marker.args[0]:
            pytest.skip(marker.kwargs["reason"])
    settings = {"fact_extractor": "auto", **(settings or {})}
    return memql.open(path, settings=settings, program=forked_program(), **{"timeout": MAX_SECONDS, **options})


@cache
def _open_shared_server():
    """Return one server for all tests of a process, since loading the models takes seconds."""
    database = open_with_defaults()
    atexit.register(database.close)
    return database


@pytest.fixture(scope="session")
def memql_server():
    return _open_shared_server()


@pytest.fixture
def memql_db(memql_server):
    """A tenant for one test. Unlike the fixture that applications get, its client waits as long as the server."""
    with open_tenant(memql_server, None) as database:
        yield database
