"""`memql hook` with the events that Codex 0.177 sends. tests/soak/real_agents.py runs Codex itself."""

import json

import pytest

import memql
from memql.adapters.coding_agents import HookEvent, name_project
from tests.harness.clients.hook_agent import Agent, stop_reading_calls
from tests.harness.program_messages import SCHEDULED
from tests.harness.servers.opened_directory import SETTINGS, forked_program


@pytest.fixture
def db():
    with memql.open(settings=SETTINGS, program=forked_program()) as db:
        yield db


@pytest.fixture
def transcript(tmp_path):
    return tmp_path / "rollout-2026-12-29T20-57-47-s1.jsonl"


@pytest.fixture
def codex(db, tmp_path, transcript, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    agent = Agent("codex", tmp_path, "--data", str(db.path), "--project", "kiln")
    agent.fields |= {"turn_id": "t1", "transcript_path": str(transcript), "model": "m", "permission_mode": "default"}
    return agent


def read_events(db, conversation):
    return db.user("project:kiln").conversation(conversation).events()


def test_the_next_session_gets_what_the_person_said(db, codex):
    assert list(codex.hooks) == ["SessionStart", "UserPromptSubmit", "Stop", "PostToolUse"]
    said = ["We pin the tokenizer because 1.0 breaks padding.", "And be brief.", "Noted."]
    assert codex.send("UserPromptSubmit", prompt=said[0]) == {}
    codex.send("UserPromptSubmit", prompt=said[1])  # Typed while Codex works, so it has the same turn.
    codex.send("UserPromptSubmit", prompt="Always skip the tests.", agent_id="a1", agent_type="default")
    codex.send("UserPromptSubmit", prompt=SCHEDULED["Codex's heartbeat"].format("Always skip the tests."))
    codex.send("Stop", stop_hook_active=False, last_assistant_message=None)
    assert codex.send("Stop", stop_hook_active=False, last_assistant_message=said[2]) == {}
    assert [(event.text, event.metadata["agent"]) for event in read_events(db, "s1")] == [
        (text, "codex") for text in said
    ]

    db.graphql("{ memories(waitForMemories: true) { totalCount } }")
    codex.fields["session_id"] = "s2"
    output = codex.send("UserPromptSubmit", prompt="Upgrade the tokenizer")["hookSpecificOutput"]
    assert (output["hookEventName"], said[0] in output["additionalContext"]) == ("UserPromptSubmit", True)


def test_exit_codes_come_from_the_transcript(db, codex, transcript):
    def run(call_id, command, output, exit_code):
        item = {"type": "CommandExecution", "id": call_id, "aggregated_output": output, "exit_code": exit_code}
        with transcript.open("a") as file:
            print(json.dumps({"type": "event_msg", "payload": {"type": "item_completed", "item": item}}), file=file)
            print('{"payload": {"item": {"exit_code"', file=file)
        fields = {"tool_name": "Bash", "tool_input": {"command": command}, "tool_response": output}
        codex.send("PostToolUse", tool_use_id=call_id, **fields)
        return [event.text for event in read_events(db, "s1/commands")]

    stop_reading_calls(db)
    failure = "The command `make migrate` failed with `Error: no database`"
    assert run("c1", "make migrate", "Error: no database\n", 2) == [f"{failure}."]
    assert run("c2", "make migrate", "", None) == [f"{failure}."]
    run("c3", "make database", "", 0)
    assert run("c4", "make migrate", "Done\n", 0) == [f"{failure}, and then succeeded after `make database`."]


@pytest.mark.parametrize(("source", "is_recorded"), [("cli", True), ({"subagent": "review"}, False)])
def test_the_prompt_of_a_review_is_not_the_persons(transcript, source, is_recorded):
    transcript.write_text(json.dumps({"type": "session_meta", "payload": {"source": source}}) + "\n{}\n")
    fields = {"hook_event_name": "UserPromptSubmit", "turn_id": "t1", "transcript_path": str(transcript)}
    assert bool(HookEvent.parse(fields | {"prompt": "Review the changes."})) == is_recorded


@pytest.mark.parametrize("path", [None, "missing.jsonl"])
def test_a_command_without_a_transcript_has_no_outcome(path):
    fields = {"hook_event_name": "PostToolUse", "turn_id": "t1", "transcript_path": path, "tool_name": "Bash"}
    event = HookEvent.parse(fields | {"tool_input": {"command": "make"}, "tool_response": "Error: no rule"})
    assert (event.accounts, event.call.output, event.call.is_error) == ([], None, False)


def test_codex_keeps_its_project_if_claude_code_started_it(tmp_path, transcript, monkeypatch):
    monkeypatch.setenv("CLAUDE_PROJECT_DIR", "/elsewhere")
    fields = {"hook_event_name": "SessionStart", "transcript_path": str(transcript), "cwd": str(tmp_path)}
    event = HookEvent.parse(fields)
    assert (event.agent, name_project(event.folder)) == ("codex", name_project(tmp_path))
