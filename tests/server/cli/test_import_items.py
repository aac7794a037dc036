"""Which lines about memories, goals, tasks and entities are the same item, for `memql import` and `erase --import`."""

import json

import pytest

from server.cli.options import ExitCode
from tests.harness.clients.command_line import counts
from tests.harness.clients.command_line import memql as memql_fixture

memql = memql_fixture

KIM = {"task": {"title": "Oil the hinges", "assignee": "Kim"}}
LOU = {"task": {"title": "Oil the hinges", "assignee": "Lou"}}
ASSIGNEES = "MATCH (t:Task) RETURN t.assignee ORDER BY t.assignee"


def query(memql, text):
    result = memql.run("query", text, "--format", "json")
    assert result.exit_code == ExitCode.OK, result.output
    return [tuple(row.values()) for row in json.loads(result.stdout)["rows"]]


def erase(memql, path, *options):
    result = memql.run("erase", "--import", path, "--yes", *options)
    assert result.exit_code == ExitCode.OK, result.output


@pytest.mark.slow
def test_items_with_one_text_are_distinct_if_any_value_differs(memql):
    """A repeated import adds nothing in any order of the lines, and an erasure finds all of them."""
    goals = [{"goal": {"title": "Open", "description": place, "externalKey": place}} for place in ("shop", "yard")]
    task_changes = [
        {}, {"assignee": "Kim"}, {"status": "done"}, {"dueAt": "2031-01-01T09:00:00Z"}, {"partOf": "shop"},
        {"dueAt": "2031-01-01T10:00:00Z"}, {"partOf": "yard"}, {"dependsOn": ["shop"]}, {"metadata": {"door": 2}},
        {"title": "PAINT"}, {"priority": 2.0},
    ]  # fmt: skip
    memory_changes = [
        {"validFrom": "2020-01-01T00:00:00Z", "validTo": "2021-01-01T00:00:00Z"}, {"validFrom": "2099-01-01T00:00:00Z"},
        {}, {"author": "Kim"}, {"author": "Lou"}, {"tags": ["food"]}, {"importance": 1},
        {"text": "Eats\nno fish"}, {"text": "\x1b[1mEats\tno fish", "metadata": {"bell": "\x07"}},
    ]  # fmt: skip
    lines = [{"task": {"title": "Paint", **change}} for change in task_changes]
    lines += [{"memory": {"text": "Eats no fish", **change}} for change in memory_changes]
    lines += [{"entity": {"name": "Jordan", "category": category}} for category in ("person", "river")]
    path = memql.write_file("items.jsonl", *goals, *lines)
    total = len(goals) + len(lines)
    assert counts(memql.import_files(path)[0]) == (total, 0, 0)
    assert counts(memql.import_files(memql.write_file("again.jsonl", *lines[::-1], *goals))[0]) == (0, total, 0)
    result = memql.run("erase", "--import", path, "--yes", "--format", "json")
    erased = {row["kind"]: row["items"] for row in json.loads(result.stdout)}
    assert erased.items() >= {"Goal": 2, "Task": 11, "Memory": 9, "Entity": 2}.items()


def test_same_values_are_one_item_however_they_are_spelled(memql):
    times = ["2031-01-01T09:00:00Z", "2031-01-01T10:00:00+01:00", "2031-02-02T09:00:00Z", "2031-02-02T08:00:00-01:00"]
    path = memql.write_file("tasks.jsonl", *({"task": {"title": "Paint", "dueAt": time}} for time in times))
    assert counts(memql.import_files(path)[0]) == (2, 2, 0)


@pytest.mark.slow
def test_items_of_two_files_are_imported_and_erased_apart(memql):
    """The second stays known after the first, which had the plain key, was erased."""
    first, second = memql.write_file("kim.jsonl", KIM), memql.write_file("lou.jsonl", LOU)
    assert [counts(row) for row in memql.import_files(first, second)] == [(1, 0, 0), (1, 0, 0)]
    erase(memql, first)
    assert query(memql, ASSIGNEES) == [("Lou",)]
    assert [counts(row) for row in memql.import_files(second, first)] == [(0, 1, 0), (1, 0, 0)]
    erase(memql, second)
    assert query(memql, ASSIGNEES) == [("Kim",)]


def test_file_of_the_first_release_gets_only_its_lost_item(memql):
    """That release stored the first line under the key of its title, and a date as midnight in UTC."""
    stored = {"task": {**KIM["task"], "dueAt": "2031-03-04T00:00:00Z", "externalKey": "task:oil the hinges"}}
    memql.import_files(memql.write_file("stored.jsonl", stored))
    path = memql.write_file("tasks.jsonl", {"task": {**KIM["task"], "dueAt": "2031-03-04"}}, LOU)
    assert counts(memql.import_files(path, "--time-zone", "Asia/Tokyo")[0]) == (1, 1, 0)
    erase(memql, path)
    assert query(memql, ASSIGNEES) == []


def test_corrected_or_forgotten_item_stays_known(memql):
    goal = {"goal": {"title": "Fix the gate"}}
    path = memql.write_file("items.jsonl", goal, {"task": {**KIM["task"], "partOf": "goal:fix the gate"}})
    memql.import_files(path)
    query(memql, "MATCH (t:Task) CORRECT t SET t.assignee = 'Lou', t.status = 'done'")
    query(memql, "MATCH (g:Goal) FORGET g")
    assert counts(memql.import_files(path)[0]) == (0, 2, 0)


def test_forgotten_stream_and_memory_do_not_come_back(memql):
    """Their keys are free again for other writes."""
    path = memql.write_file("chat.jsonl", {"stream": "s", "content": "The code is 4711."}, {"memory": {"text": "tea"}})
    memql.import_files(path)
    query(memql, "MATCH (s:Stream) FORGET s")
    query(memql, "MATCH (m:Memory) FORGET m")
    result = memql.run("import", path, "--format", "json")
    assert (result.exit_code, "stream: RETIRED: this stream was forgotten" in result.stderr) == (ExitCode.PARTLY, True)
    assert query(memql, "MATCH (n) WHERE n:Event OR n:Memory RETURN n") == []


def test_lines_can_be_part_of_a_transcript_only(memql):
    lines = [
        {"content": "", "payload": "{}"},
        {"content": "ok", "consolidate": False, "validTo": "2999-01-01T00:00:00Z"},
    ]
    assert memql.run("import", memql.write_file("calls.jsonl", *lines), "--wait").exit_code == ExitCode.OK
    assert len(query(memql, "MATCH (e:Event) WHERE e.payload = '{}' OR e.valid_to IS NOT NULL RETURN e")) == 2
    assert query(memql, "MATCH (m:Memory) RETURN m") == []


def test_given_key_of_another_item_is_reported(memql):
    """So is an item that exists in another domain than the one that is asked for."""
    path = memql.write_file("tasks.jsonl", *({"task": {**line["task"], "externalKey": "t1"}} for line in (KIM, LOU)))
    result = memql.run("import", path, "--no-wait")
    assert result.exit_code == ExitCode.PARTLY
    assert result.stderr.startswith(f"{path}:2: task.externalKey: EXTERNAL_KEY_TAKEN: ")
    assert "differs in `assignee`" in result.stderr
    assert "in the domain user" in memql.run("import", path, "--no-wait", "--domain", "organization").stderr


def test_second_line_about_an_entity_adds_its_aliases(memql):
    lines = [{"name": "Kim Sato", "aliases": ["Kim"]}, {"name": "kim sato", "aliases": ["KS"], "category": "person"}]
    path = memql.write_file("entities.jsonl", *({"entity": line} for line in lines))
    assert [counts(row) for row in memql.import_files(path, path)] == [(2, 0, 0), (0, 2, 0)]
    assert query(memql, "MATCH (e:Entity) RETURN e.name, e.aliases, e.category") == [
        ("Kim Sato", ["Kim", "KS"], "person")
    ]


@pytest.mark.parametrize("zone", ["America/Denver", "-06:00"])
@pytest.mark.slow
def test_time_zone_applies_to_every_kind_of_line(memql, zone):
    """An erasure needs it too, and says so before it erases anything."""
    path = memql.write_file(
        "local.jsonl",
        {"content": "Hi", "occurredAt": "2026-07-01T20:00:00"},
        {"memory": {"text": "Skis", "validFrom": "2026-07-01 08:00", "validTo": "2099-07-01T08:00:00+02:00"}},
        {"goal": {"title": "Move", "dueAt": "2031-07-01"}},
        {"task": {"title": "Pack", "dueAt": "2031-06-30T18:00:00", "remindAt": "2031-06-30T09:00:00"}},
    )
    assert memql.run("import", path, "--dry-run").stderr.count("--time-zone") == 3
    assert [counts(row) for row in memql.import_files(path, path, f"--time-zone={zone}")] == [(4, 0, 0), (0, 4, 0)]
    text = "MATCH (m:Memory {text: 'Skis'}), (g:Goal), (t:Task) RETURN m.valid_from, g.due_at, t.due_at, t.remind_at"
    times = ("2026-07-01T14:00:00Z", "2031-07-01T06:00:00Z", "2031-07-01T00:00:00Z", "2031-06-30T15:00:00Z")
    assert query(memql, text) == [times]
    result = memql.run("erase", "--import", path, "--yes")
    assert (result.exit_code, "NO_TIME_ZONE" in result.stderr) == (ExitCode.FAILED, True)
    erase(memql, path, f"--time-zone={zone}")
    assert query(memql, "MATCH (n) WHERE n:Memory OR n:Goal OR n:Task OR n:Event RETURN count(*)") == [(0,)]


@pytest.mark.slow
def test_erasure_finds_forgotten_events_and_leaves_those_of_other_files(memql):
    """The stream goes with its last event."""
    first, second = (memql.write_file(f"{name}.jsonl", {"stream": "s", "content": name}) for name in ("one", "two"))
    memql.import_files(first, second)
    query(memql, "MATCH (s:Stream) FORGET s")
    for path, kinds in ((first, {"Event": 1}), (second, {"Event": 1, "Stream": 1})):
        rows = json.loads(memql.run("erase", "--import", path, "--yes", "--format", "json").stdout)
        assert {row["kind"]: row["items"] for row in rows if row["kind"] in ("Event", "Stream")} == kinds
