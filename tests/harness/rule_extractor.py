"""Let the commands and servers of some tests find facts by rules, since each would take seconds to load the parser."""

import pytest


@pytest.fixture(scope="module", autouse=True)
def commands_use_rules():
    """A test file or conftest.py chooses this by importing it. `open_with_defaults` has the parser all the same."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("MEMQL_FACT_EXTRACTOR", "rules")
        yield
