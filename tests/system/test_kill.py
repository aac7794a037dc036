"""A few of the trials that `tests.soak.kill`, `kill_consolidation` and `kill_backup` run by the hundred."""

import subprocess
import sys

import pytest

from tests.harness.example_counts import count_examples, read_first_seed
from tests.harness.repository import ROOT
from tests.soak import kill_consolidation
from tests.soak.kill import run_trials


@pytest.mark.timeout(300)
def test_killed_process_loses_no_acknowledged_write() -> None:
    total, problems = run_trials(
        trials=count_examples(5), seed=read_first_seed() + 20, trials_per_directory=5, max_seconds=1.5
    )
    assert not problems
    assert total > 0


@pytest.mark.timeout(600)
def test_killed_consolidation_continues() -> None:
    """In the end there are the same memories, once each."""
    kills, expected, problems = kill_consolidation.run_trials(
        trials=count_examples(5), seed=read_first_seed() + 3, event_count=60, max_seconds=1.5, max_kills=2
    )
    assert not problems
    assert kills > 0
    assert expected["relations"]["SIMILAR_TO"] > 0
    assert len(expected["tracked"]) >= 7


def test_killed_backup_and_restore_can_be_repeated() -> None:
    """They are killed at ten of their file operations. The trials fork, which only a process without threads can do."""
    command = [sys.executable, "-m", "tests.soak.kill_backup", "--step", "4"]
    process = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert process.returncode == 0, process.stderr[-3_000:]
    assert process.stdout.count("killed at") == 3
