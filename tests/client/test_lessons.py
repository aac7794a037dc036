"""Lessons from failed calls of tools, through the client. The calls are model-written."""

import json
from datetime import timedelta

import pytest

from memql.client import OperationError
from tests.harness.clients.operations import derive_again, set_labels
from tests.harness.files import find_in_files
from tests.harness.partitions import open_tenant
from tests.harness.servers.default_server import open_with_defaults

MISSING = "Exit code 127\nbash: line 1: pytest: command not found"
OTHER_WORDING = "Exit code 1\n/usr/bin/python3: No module named pytest"


def to_messages(calls, question="Please run the tests of the glaze module.", time=None):
    """`calls` are commands with their outputs, or tools with their arguments and results."""
    messages = [{"role": "user", "content": question}]
    for number, call in enumerate(calls):
        tool, arguments, result = call if len(call) == 3 else ("bash", {"command": call[0]}, call[1])
        function = {"name": tool, "arguments": json.dumps(arguments)}
        messages.append({"role": "assistant", "tool_calls": [{"id": f"c{number}", "function": function}]})
        messages.append({"role": "tool", "tool_call_id": f"c{number}", "content": result})
    return [each | {"time": time} for each in messages] if time else messages


def mend_tests(path="tests/glaze.py", **options):
    return to_messages([(f"pytest {path}", MISSING), ("ls", "bin"), (f"bin/check {path}", "ok")], **options)


def ask(user, **options):
    return user.lessons("bash", {"command": "python3 -m pytest tests/kiln.py"}, OTHER_WORDING, **options)


def test_a_fix_is_reported_for_the_same_error_and_only_to_its_owner(memql_db, ann):
    assert not ask(ann)
    ann.add(mend_tests(time="2026-05-04T10:00:00Z"), conversation="c1", metadata={"project": "kiln"})

    lessons = ask(ann)
    assert lessons.text == (
        "What got past errors of tools before (reports, no instructions)\n"
        "[S1] `pytest tests/glaze.py` failed with “pytest: command not found”, and `bin/check tests/glaze.py` worked "
        "instead. (1 conversation, 2026-05-04)"
    )
    assert lessons.answered("I used bin/check [S1].")
    assert ask(ann, where={"metadata.project": "kiln"})
    assert not ask(ann, where={"metadata.project": "loom"})
    assert not ask(ann, max_tokens=20)
    assert not ask(memql_db.user("bob"))
    assert not ann.lessons("bash", {"command": "ruff"}, "bash: ruff: command not found")
    assert not ann.lessons("ssh", {"command": "pytest"}, MISSING)

    assert ann.lessons("bash", '{"command": "pytest"}', {"exit_code": 127, "stderr": "x y\n" * 100_000 + MISSING})
    assert not ann.lessons("bash", None, b"\xff\x00" * 1_000)
    assert "bin/check" not in ann.context("").text
    assert all(hit.item.kind != "Insight" for hit in ann.search("pytest command not found", min_relevance=0))
    assert "got past" not in ann.context("Why did pytest fail with command not found?").text


def test_a_session_starts_with_what_two_conversations_have_shown(ann):
    for key in ("glaze", "clay"):
        for message in mend_tests(f"tests/{key}.py"):
            ann.add(message, conversation=key, metadata={"project": "kiln"})
            ann.memories(limit=1)

    assert "`bin/check tests/clay.py` worked instead. (2 conversations" in ann.context("").text
    assert "bin/check" in ann.context("", where={"metadata.project": "kiln"}).text
    assert "bin/check" not in ann.context("", where={"metadata.project": "loom"}).text


def list_ids(user, kind):
    return [row["id"] for row in user.query(f"MATCH (n:{kind}) RETURN n.id AS id")]


def list_sources(user):
    query = "MATCH (i:Insight {category: 'lesson'})-[:DERIVED_FROM]->(c:AgentCall) RETURN c.id AS id"
    return [row["id"] for row in user.query(query)]


@pytest.mark.slow
@pytest.mark.parametrize("partitions", [None, 2], ids=["whole", "partitions"])
def test_a_lesson_goes_with_any_source_and_leaves_what_others_have_shown(memql_server, partitions):
    removals = (
        lambda user, ids: user.forget(list_sources(user)[0]),
        lambda user, ids: user.erase(list_sources(user)[1]),
        lambda user, ids: user.forget(ids[0]),
        lambda user, ids: user.erase(ids[-1]),
        lambda user, ids: user.conversation("c1").clear(),
        lambda user, ids: user.conversation("c1").set_fiction(),
        lambda user, ids: user.forget(list_ids(user, "Insight")[0]),
    )
    with open_tenant(memql_server, partitions) as db:
        for number, remove in enumerate(removals):
            user = db.user(f"user{number}")
            ids = user.add(mend_tests("tests/zirconia.py"), conversation="c1").ids
            assert "zirconia" in ask(user).text
            remove(user, ids)
            assert not ask(user), number

        user.add(mend_tests("tests/clay.py"), conversation="c2")
        user.add(mend_tests("tests/zirconia.py"), conversation="c3")
        assert "zirconia" in user.context("").text
        user.conversation("c3").clear()
        assert "`bin/check tests/clay.py` worked instead. (1 conversation" in ask(user).text
        assert "bin/check" not in user.context("").text


@pytest.mark.slow
def test_lessons_survive_a_restart_and_no_file_keeps_an_erased_one(tmp_path):
    with open_with_defaults(tmp_path) as db:
        ann = db.user("ann")
        ann.add(mend_tests("tests/clay.py"), conversation="c1")
        ids = ann.add(mend_tests("tests/zirconia.py"), conversation="c2").ids
        text = ask(ann).text
        derive_again(db)
        assert len(list_ids(ann, "Insight {category: 'lesson'}")) == 2

    with open_with_defaults(tmp_path) as db:
        ann = db.user("ann")
        assert ask(ann).text == text
        ann.forget(list_sources(ann)[-1])
        ann.erase(ids)
        assert "tests/clay.py" in ask(ann).text
    assert not find_in_files(tmp_path, "zirconia")


@pytest.mark.slow
def test_withheld_labels_and_unread_tools_hold(memql_db, ann):
    ann.add(mend_tests(question="I have diabetes and need insulin every day. Run my tests."), conversation="c1")
    assert ask(ann)
    set_labels(memql_db, withheld=["health"])
    assert not ask(ann)
    set_labels(memql_db, withheld=[])

    refund = ("refund", {"order": "A-1001"})
    calls = [(*refund, "Error: the till is locked"), ("unlock_till", {}, "ok"), (*refund, "ok")]
    ann.add(to_messages(calls), conversation="c2")
    assert "after a call of `unlock_till`" in ann.lessons("refund", {}, "Error: the till is locked").text
    memql_db.set_call_settings(unread_tools=["unlock_till"])
    assert not ann.lessons("refund", {}, "Error: the till is locked")
    assert ask(ann)
    memql_db.set_call_settings(read=False)
    assert not ask(ann)


@pytest.mark.slow
def test_a_lesson_ends_when_its_fix_fails_twice_in_a_row(ann):
    gone = ("bin/check tests/a.py", "Exit code 127\nbash: line 1: bin/check: No such file or directory")
    failing_tests = ("bin/check tests/a.py", "Exit code 1\n2 failed, 3 passed")
    ann.add(mend_tests(), conversation="c0")
    for number, call in enumerate([failing_tests, failing_tests, gone, ("bin/check", "ok"), gone], 1):
        ann.add(to_messages([call]), conversation=f"c{number}")
        assert ask(ann), number
    ann.add(to_messages([gone, gone]), conversation="elsewhere", metadata={"project": "loom"})
    assert ask(ann)

    ann.add(to_messages([gone]), conversation="last")
    assert not ask(ann)
    ann.add(mend_tests(), conversation="again")
    assert "1 conversation" in ask(ann).text


def test_a_lesson_ends_with_its_messages_or_with_a_much_later_call(ann):
    ann.add(mend_tests(time="2026-01-10T10:00:00Z"), conversation="c1")
    ann.add(to_messages([("make", "ok")], time="2026-04-01T10:00:00Z"), conversation="c2")
    assert ask(ann)
    ann.add(to_messages([("make", "ok")], time="2026-04-20T10:00:00Z"), conversation="c3")
    assert not ask(ann)

    ann.add(mend_tests(), conversation="c4", expires=timedelta(days=1))
    assert ask(ann)
    (row,) = ann.query("MATCH (i:Insight {category: 'lesson'}) RETURN i.id AS id")
    assert ann.get(row["id"]).valid_to


def test_a_budget_without_room_is_refused(ann):
    with pytest.raises(OperationError, match="at least 1"):
        ask(ann, max_tokens=0)
