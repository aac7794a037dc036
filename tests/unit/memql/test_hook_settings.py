"""The command in the settings that the hook prints on Windows."""

import json
from types import SimpleNamespace

import pytest

from memql.adapters import coding_agents


@pytest.mark.parametrize(
    ("agent", "program", "project", "command"),
    [
        ("cursor", r"C:\Py\python.exe", "kiln", "C:/Py/python.exe --project kiln"),
        ("claude-code", r"C:\Py\python.exe", "a&b", 'C:/Py/python.exe --project "a&b"'),
        ("claude-code", r"C:\My Py\python.exe", "$a", "\"C:/My Py/python.exe\" --project '$a'"),
        ("cursor", r"C:\My Py\python.exe", "$a's", "& \"C:/My Py/python.exe\" --project '$a''s'"),
    ],
)
def test_command_on_windows(monkeypatch, agent, program, project, command):
    monkeypatch.setattr(coding_agents, "sys", SimpleNamespace(platform="win32"))
    monkeypatch.setattr(coding_agents, "_COMMAND", (program,))
    assert json.dumps(command) in coding_agents.format_settings(agent, ["--project", project])


def test_codex_and_claude_code_use_powershell_too(monkeypatch):
    monkeypatch.setattr(coding_agents, "sys", SimpleNamespace(platform="win32"))
    monkeypatch.setattr(coding_agents, "_COMMAND", ("C:/Program Files/python.exe",))
    codex, claude = (json.loads(coding_agents.format_settings(each, []))["hooks"] for each in ("codex", "claude-code"))
    assert codex["Stop"][0]["hooks"][0]["command"] == '& "C:/Program Files/python.exe"'
    assert claude["PostToolUseFailure"][0]["matcher"] == "Bash|PowerShell|Edit|MultiEdit|NotebookEdit|Write"
