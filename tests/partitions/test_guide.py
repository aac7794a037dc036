"""The commands of the guide to scaling work."""

import shlex

import pytest

from tests.harness.clients.backup_commands import run
from tests.harness.manual.pages import read_examples

pytestmark = pytest.mark.slow


def test_commands_succeed(tmp_path):
    commands = [shlex.split(line) for text in read_examples("guides/scaling.md", "sh") for line in text.splitlines()]
    assert len(commands) == 6
    for program, *words in commands:
        assert program == "memql"
        result = run(*words, *(["--help"] if words[0] == "serve" else ["--data", tmp_path]))
        assert result.exit_code == 0, result.output
