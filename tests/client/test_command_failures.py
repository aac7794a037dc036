"""Which of a coding agent's commands give an account. The commands are model-labelled."""

import pytest

from memql.adapters.command_failures import follow_command
from memql.text.shell_commands import is_retry


@pytest.mark.parametrize(
    ("failed", "command", "expected"),
    [
        ("pytest tests", "cd app && CI=1 uv run pytest -q tests 2>&1", True),
        ("python a.py", ".venv/bin/python3 a.py", True),
        ("npm install", "pnpm install --registry local", True),
        ("pytest", "pip install pytest", False),
        ("pytest", "pytest --version", False),
        ("pytest", "pytest | tail", False),
        ("pytest -x a.py", "pytest -x b.py", False),
        ("npm test", "npm install", False),
        ("make 'a", "make b", False),
    ],
)
def test_a_second_attempt_is_recognized(failed, command, expected):
    assert is_retry(command, failed) is expected


def test_only_failures_and_their_ends_give_accounts(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))

    def run(command, event="postToolUse", session="s", **fields):
        fields |= {"hook_event_name": event, "tool_name": "Shell", "tool_input": {"command": command}}
        return follow_command(fields, session)

    assert run("make", tool_output="done") == run("grep x y", "postToolUseFailure") == []
    assert run("make", "postToolUseFailure", is_interrupt=True) == list(tmp_path.iterdir()) == []
    output = '{"exitCode": 2, "stderr": "building\\ncc: not found\\nstopped"}'
    (failure,) = run("make", tool_output=output)
    assert run("make", tool_output=output) == [failure]
    assert run("ls -l") == run("apt install gcc") == run("make", session="other") == []
    (success,) = run("make")
    assert success.text == "The command `make` failed with `cc: not found`, and then succeeded after `apt install gcc`."
    assert (success.replaces, run("make")) == (failure.id, [])


@pytest.mark.parametrize("tool", ["Bash", "PowerShell"])
def test_command_that_was_moved_to_the_background_has_not_succeeded(tmp_path, monkeypatch, tool):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))

    def run(event, command="npm test", **fields):
        return follow_command(
            {"hook_event_name": event, "tool_name": tool, "tool_input": {"command": command}, **fields}, "s"
        )

    (failure,) = run("PostToolUseFailure", error="Error: no cache")
    assert run("PostToolUse", tool_response={"stdout": "", "backgroundTaskId": "b1"}) == []
    assert run("PostToolUseFailure", "Get-Content notes.txt", error="not found") == []
    assert [each.replaces for each in run("PostToolUse", tool_response={"stdout": "ok"})] == [failure.id]
