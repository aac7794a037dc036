"""The law of erasure on random tenants. `python -m tests.soak.erasures` checks it on many more."""

from pathlib import Path

import pytest

from tests.harness.example_counts import list_seeds
from tests.harness.worlds.erasures import check_erasure


@pytest.mark.parametrize("seed", list_seeds(6))
@pytest.mark.slow
def test_erased_words_are_nowhere_and_the_rest_stays(seed: int, tmp_path: Path) -> None:
    """Neither in a file nor in any read. Items with other sources, and names that they mention, are unchanged."""
    assert check_erasure(tmp_path, seed)
