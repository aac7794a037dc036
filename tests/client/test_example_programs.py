"""The example programs for compression and for the noise filter print what they promise."""

import os
import subprocess
import sys

import pytest

from tests.harness.repository import ROOT

pytestmark = pytest.mark.slow


def run_example(name):
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    return subprocess.check_output([sys.executable, ROOT / "examples" / name], env=environment, text=True, timeout=120)


def test_compression():
    _, summary, steps, erasure = run_example("compression.py").split("\n\n")
    assert "We decided on a tin roof" in summary
    assert "thanks" not in summary
    assert steps.splitlines()[1:] == [
        "> $ make migrate",
        "> 10:00:40 ERROR connection refused on port 5432",
        "> $ docker compose up -d postgres",
        "> $ make migrate",
        "> 10:02:40 INFO 40 migrations completed",
        "(cited messages: 1)",
    ]
    assert erasure == "After erasing the log: 0 hits\n"


def test_noise_filter():
    *lines, total = run_example("noise_filter.py").splitlines()
    reasons = ["pleasantry", "memory", "memory", "memory", "symbols", "low entropy", "pleasantry"]
    assert ([line[:12].strip() for line in lines], total) == (reasons, "3 memories of 7 messages")
