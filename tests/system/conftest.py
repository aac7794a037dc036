"""Fixtures of the tests of the whole system."""

from tests.harness.ledger import ledger, open_ledger
from tests.harness.rule_extractor import commands_use_rules
from tests.server.conftest import open_server

__all__ = ["commands_use_rules", "ledger", "open_ledger", "open_server"]
