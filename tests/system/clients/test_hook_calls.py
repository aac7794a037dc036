"""`memql hook` in a tenant that reads calls. The commands and outputs are model-labelled."""

import json
import uuid

import pytest

import memql
from tests.harness.clients.hook_agent import Agent
from tests.harness.files import find_in_files
from tests.harness.servers.opened_directory import SETTINGS, forked_program

ERROR = "Exit code 2\nError: no route to postgres://app:NotARealPw77@db.example/shop"


@pytest.fixture(scope="module")
def db():
    with memql.open(settings=SETTINGS, program=forked_program()) as db:
        yield db


@pytest.fixture
def user(db):
    return db.user(f"project:{uuid.uuid4().hex}")


@pytest.fixture
def cache(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return tmp_path / "cache"


@pytest.fixture
def claude(db, user, tmp_path, cache):
    agent = Agent("claude-code", tmp_path, "--data", str(db.path), "--project", user.id.removeprefix("project:"))
    agent.send("UserPromptSubmit", prompt="Migrate the shop.")
    return agent


def run(agent, command, output="", *, fails=False, **fields):
    fields |= {"error": output} if fails else {"tool_response": {"stdout": output}}
    event = "PostToolUseFailure" if fails else "PostToolUse"
    return agent.send(event, tool_name="Bash", tool_input={"command": command}, **fields)


def read_calls(db, user):
    db.graphql("{ memories(waitForMemories: true) { totalCount } }")
    rows = user.query("MATCH (c:AgentCall) RETURN c.arguments AS given, c.failed AS failed ORDER BY c.valid_from")
    return [(*json.loads(row["given"]).values(), row["failed"]) for row in rows]


def test_a_later_session_gets_results_and_lessons(db, user, claude, cache):
    assert run(claude, "ls -l") is None
    assert run(claude, "make migrate", ERROR, fails=True) == {}
    assert run(claude, "docker compose up -d", "password=NotARealPw77") is None
    assert not find_in_files(cache, "NotARealPw77")
    for _ in range(2):  # Cursor runs the hooks of Claude Code too.
        run(claude, "make migrate", "Migrated to revision 7c41e9", tool_use_id="t4")
    edit = {"file_path": f"{claude.fields['cwd']}/shop/models.py", "new_string": "Quorblat"}
    claude.send("PostToolUse", tool_name="Edit", tool_input=edit, tool_response=edit)
    run(claude, "npm run dev", is_interrupt=True)
    claude.send("Stop", last_assistant_message="Done.")

    assert read_calls(db, user) == [
        ("make migrate", True),
        ("docker compose up -d", False),
        ("make migrate", False),
        ("shop/models.py", False),
        ("npm run dev", None),
    ]
    assert [conversation.key for conversation in user.conversations()] == ["s1"]
    assert not [word for word in ("NotARealPw77", "Quorblat") if find_in_files(db.path, word)]
    assert not find_in_files(cache, "migrate")

    claude.fields["session_id"] = "s2"
    assert "7c41e9" in json.dumps(claude.send("UserPromptSubmit", prompt="Which revision did make migrate reach?"))
    assert "docker compose up -d" in json.dumps(run(claude, "make migrate", ERROR, fails=True))


def test_the_next_session_sends_the_calls_of_one_that_was_killed(db, user, claude):
    run(claude, "make deploy")
    claude.fields["session_id"] = "s2"
    claude.send("SessionStart", source="startup")
    assert read_calls(db, user) == [("make deploy", False)]
    assert [event.role for event in user.conversation("s1").events()] == ["user", "assistant", "tool"]


def test_a_compaction_is_followed_by_a_recap(claude):
    run(claude, "make migrate", "Migrated to revision 7c41e9")
    context = claude.send("SessionStart", source="compact")["hookSpecificOutput"]["additionalContext"]
    assert ["Migrate the shop." in context, "7c41e9" in context] == [True, True]


@pytest.mark.parametrize("is_elsewhere", [False, True])
def test_erasure_reaches_the_unsent_calls(db, user, claude, cache, is_elsewhere):
    run(claude, "make account", "Created Quorblat")
    assert find_in_files(cache, "Quorblat")
    if is_elsewhere:
        db.graphql("mutation ($id: ID!) { erase(input: {selection: {owner: $id}}) { __typename } }", {"id": user.id})
        claude.send("Stop", last_assistant_message="Done.")
    else:
        user.erase()
    assert not [folder for folder in (cache, db.path) if find_in_files(folder, "Quorblat")]
