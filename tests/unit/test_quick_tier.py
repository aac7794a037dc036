"""The list of the quick tier names only what exists: a renamed test would leave it in silence."""

import pytest

from tests.harness.quick_tier import PARTS
from tests.harness.repository import ROOT


@pytest.mark.parametrize("entry", [entry for entries in PARTS.values() for entry in entries])
def test_entry_exists(entry):
    path, _, test = entry.partition("::")
    assert (ROOT / "tests" / path).exists()
    assert not test or f"def {test}(" in (ROOT / "tests" / path).read_text("utf-8")
