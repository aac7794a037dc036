"""Some hundred generated requests to the REST API. `tests.soak.fuzz_rest` generates more."""

import re

import pytest

from tests.harness.example_counts import count_examples, read_first_seed
from tests.soak.fuzz_rest import DESCRIPTIONS, fuzz


@pytest.mark.parametrize("description", DESCRIPTIONS)
def test_responses_match_the_description(tmp_path, description) -> None:
    process, log = fuzz(tmp_path, description, count_examples(20), seed=read_first_seed() + 1)
    assert process.returncode == 0, process.stdout[-8_000:] + process.stderr
    assert len(re.findall(r'"status": ?200', log)) >= 50
    assert not re.search(r'"level": ?"error"', log), log[-8_000:]
