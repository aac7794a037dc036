"""Lessons from failed calls of tools, through the client. The calls are model-written."""

import json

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
