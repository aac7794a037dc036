"""Some hundred generated requests to a server in a process of its own. `tests.soak.fuzz_graphql` generates more."""

import re
from pathlib import Path

from tests.harness.example_counts import read_first_seed
from tests.harness.servers.serve_command import run_server
from tests.soak.fuzz_graphql import SEED, SERVER_OPTIONS, count_cases, fuzz


def test_generated_requests_cause_no_internal_errors(tmp_path: Path) -> None:
    """Every field is requested with random arguments. No response may reveal how the server is implemented."""
    with run_server(tmp_path / "data", *SERVER_OPTIONS) as url:
        process = fuzz(url, 400, seed=read_first_seed() + SEED)
    assert process.returncode == 0, process.stdout[-8_000:] + process.stderr
    assert count_cases(process.stdout) >= 300
    log = (tmp_path / "serve.log").read_text()
    assert not re.search(r'"level": ?"error"', log), log[-8_000:]
