"""`memql import` with the calls of tools in chats. The files are model-labelled."""

import json

import pytest

from server.cli.options import ExitCode
from tests.harness.clients.command_line import conversation, counts, message
from tests.harness.clients.command_line import memql as memql_fixture
from tests.harness.files import find_in_files
from tests.harness.import_samples import to_bytes

memql = memql_fixture
pytestmark = pytest.mark.slow

TIME = "2026-05-14T09:00:00Z"
QUESTION = {"role": "user", "content": "What does tin cost?"}
ANSWER = {"role": "assistant", "content": "Not much."}
ARGUMENTS = {"item": "tin"}
USE = {"type": "tool_use", "id": "t1", "name": "price", "input": ARGUMENTS}
RESULT = {"type": "tool_result", "tool_use_id": "t1", "content": "14 euros"}
OPENAI = (
    QUESTION,
    {"role": "assistant", "tool_calls": [{"id": "t1", "function": {"name": "price", "arguments": '{"item": "tin"}'}}]},
    {"role": "tool", "tool_call_id": "t1", "content": "14 euros"},
    ANSWER,
)
ANTHROPIC = (QUESTION, {"role": "assistant", "content": [USE]}, {"role": "user", "content": [RESULT]}, ANSWER)
CODEX_ITEMS = (
    {"type": "message", **QUESTION},
    {"type": "function_call", "name": "price", "arguments": json.dumps(ARGUMENTS), "call_id": "t1"},
    {"type": "function_call_output", "call_id": "t1", "output": "14 euros"},
    {"type": "message", **ANSWER},
)


def create_claude_code(*messages):
    return tuple(
        {"type": each["role"], "uuid": f"m{number}", "sessionId": "s1", "timestamp": TIME, "message": each}
        for number, each in enumerate(messages)
    )


CHATGPT = (
    message("a", None, QUESTION["content"]),
    message("b", "a", "I will look it up.", role="assistant", channel="analysis"),
    message("c", "b", json.dumps(ARGUMENTS), role="assistant", recipient="price"),
    message("d", "c", "14 euros", role="tool"),
    message("e", "d", ANSWER["content"], role="assistant"),
)
SHAREGPT = {
    "human": QUESTION["content"],
    "function_call": json.dumps({"name": "price", "arguments": ARGUMENTS}),
    "observation": "14 euros",
    "gpt": ANSWER["content"],
}
CLAUDE = [
    {"uuid": "m1", "sender": "human", "text": QUESTION["content"]},
    {"uuid": "m2", "sender": "assistant", "content": [USE, RESULT, {"type": "text", "text": ANSWER["content"]}]},
]
FILES = [
    ("chatgpt", [conversation("c1", "Tin", *CHATGPT, last_node="e")]),
    ("claude", [{"uuid": "c1", "name": "Tin", "created_at": TIME, "chat_messages": CLAUDE}]),
    ("claude-code", create_claude_code(*ANTHROPIC)),
    ("codex", tuple({"type": "response_item", "timestamp": TIME, "payload": item} for item in CODEX_ITEMS)),
    ("openai", ({"messages": OPENAI},)),
    ("openai", ({"messages": ANTHROPIC},)),
    ("openai", OPENAI),
    ("sharegpt", [{"conversations": [{"from": name, "value": text} for name, text in SHAREGPT.items()]}]),
]


def import_file(memql, format_, content):
    (path := memql.folder / "chat.json").write_bytes(to_bytes(content))
    result = memql.run("import", path, "--from", format_, "--wait", "--format", "json")
    assert result.exit_code == ExitCode.OK, result.output
    return counts(json.loads(result.stdout)[0])


def set_reading(memql, state):
    result = memql.run("calls", "set", "--read" if state == "on" else "--no-read")
    assert result.exit_code == ExitCode.OK, result.output


def read_calls(memql):
    query = "MATCH (c:AgentCall) RETURN c.tool, c.arguments, c.result, c.failed"
    return json.loads(memql.run("query", query, "--format", "json").stdout)["rows"]


@pytest.mark.parametrize(("format_", "content"), FILES)
def test_calls_are_imported_once_and_erased_with_their_file(memql, format_, content):
    import_file(memql, format_, content)
    assert import_file(memql, format_, content)[::2] == (0, 0)
    set_reading(memql, "off")
    assert import_file(memql, format_, content)[::2] == (0, 0)
    assert read_calls(memql) == [["price", '{"item":"tin"}', "14 euros", False]]

    erasure = memql.run("erase", "--import", memql.folder / "chat.json", "--from", format_, "--yes")
    assert erasure.exit_code == ExitCode.OK
    assert not find_in_files(memql.data, "14 euros")


@pytest.mark.parametrize(("format_", "content"), FILES)
def test_file_that_was_imported_without_calls_adds_nothing(memql, format_, content):
    import_file(memql, "openai", ({"messages": [ANSWER]},))
    set_reading(memql, "off")
    recorded, _, _ = import_file(memql, format_, content)
    set_reading(memql, "on")
    assert import_file(memql, format_, content) == (0, recorded, 0)
    assert read_calls(memql) == []


def test_session_that_has_gone_on_gets_its_new_calls_masked(memql):
    import_file(memql, "claude-code", create_claude_code(*ANTHROPIC))
    failure = RESULT | {"content": "No route to postgres://app:NotARealPw77@db.example/shop", "is_error": True}
    messages = (*ANTHROPIC, *ANTHROPIC[:2], {"role": "user", "content": [failure]})
    assert import_file(memql, "claude-code", create_claude_code(*messages)) == (3, 2, 0)
    assert sorted(failed for *_, failed in read_calls(memql)) == [False, True]
    assert not find_in_files(memql.data, "NotARealPw77")
