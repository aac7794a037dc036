"""The commands of MemQL in the guide to other agents. tests/soak/real_agents.py runs the agents with its settings."""

import json

import httpx

import memql
from tests.harness.manual.pages import read_examples
from tests.harness.manual.shell import Shell
from tests.harness.program_messages import SCHEDULED
from tests.harness.servers.serve_command import run_server
from tests.harness.waiting import MAX_SECONDS


def test_key_and_hooks(tmp_path):
    shell = Shell(tmp_path)
    print_settings, create_key, _ = read_examples("guides/coding-agents.md", "sh")
    assert "UserPromptSubmit" in json.loads(shell.run(print_settings))["hooks"]
    with run_server(shell.data, crash=True), memql.open(shell.data) as db:
        headers = {"X-API-Key": shell.run(create_key).strip()}
        for text in ("I keep bees.", *(form.format("I live in Oslo.") for form in SCHEDULED.values())):
            turn = {"messages": [{"role": "user", "content": text}], "user_id": "ann"}
            httpx.post(f"{db.url}/memories", json=turn, headers=headers, timeout=MAX_SECONDS).raise_for_status()
        assert [memory.text for memory in db.user("ann").memories()] == ["I keep bees."]
