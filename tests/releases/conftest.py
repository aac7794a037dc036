"""Fixtures of the tests of released files and programs."""

from functools import partial

import pytest

from server.config.request_limits import RequestLimits
from server.graphql.schema import make_schema
from tests.harness.rule_extractor import commands_use_rules
from tests.releases.release_files import RELEASES
from tests.server.conftest import run_server

__all__ = ["commands_use_rules"]


@pytest.fixture(params=RELEASES, ids=lambda path: path.name)
def release(request):
    """The folder of each recorded release."""
    return request.param


@pytest.fixture(scope="session")
def shared_schema():
    return make_schema(RequestLimits())


@pytest.fixture
def data(tmp_path):
    return tmp_path / "data"


@pytest.fixture
def open_server(data, shared_schema):
    """Return `run_server` for the data directory of the test."""
    return partial(run_server, data, schema=shared_schema)
