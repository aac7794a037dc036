"""The command `memql import`: what is recorded, how invalid lines are reported, and that a second run completes an
interrupted one."""

import io
import itertools
import json
import os
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import pytest

from engine.database.journal.directory_lock import DirectoryLock
from engine.limits import Limits
from server.cli.options import ExitCode
from server.importers.jsonl import read_jsonl
from server.importers.line_checks import check_line
from server.importers.lines import EventLine, ItemLine, Line, RefusedLine
from server.importers.readers.chatgpt import read_chatgpt
from server.importers.recorder import BATCH_EVENTS
from tests.harness.clients.command_line import CommandLine, conversation, counts, memql, message, start_command
from tests.harness.waiting import MAX_SECONDS, wait_until

__all__ = ["memql"]


TEA = {"content": "I only drink green tea.", "author": "Ada", "role": "user", "externalKey": "m1", "stream": "tea"}
REPLY = {"content": "Noted.", "role": "assistant", "replyTo": "m1", "externalKey": "m2", "stream": "tea"}


# JSONL


@pytest.mark.slow
def test_repeated_import_records_only_new_lines(memql: CommandLine) -> None:
    path = memql.write_file("talk.jsonl", {"entity": {"name": "Ada Lovelace", "aliases": ["Ada"]}}, TEA, REPLY)
    (row,) = memql.import_files(path)
    assert counts(row) == (3, 0, 0)
    assert memql.run("import", path, "--wait").exit_code == ExitCode.OK  # memories are recorded too
    (row,), (second_row,) = memql.import_files(path), memql.import_files(path)
    assert counts(row) == counts(second_row) == (0, 3, 0)
    assert second_row["position"] == row["position"]
    memql.write_file("talk.jsonl", TEA, REPLY, {"content": "Thanks.", "stream": "tea"})
    assert counts(memql.import_files(path)[0]) == (1, 2, 0)
    first, second, third = memql.events("tea")
    assert (first["content"], first["author"], first["external_key"]) == ("I only drink green tea.", "Ada", "m1")
    assert second["reply_to"].startswith("evt_")
    assert third["content"] == "Thanks."


@pytest.mark.slow
def test_memories_of_other_systems_keep_their_owners_and_times(memql: CommandLine) -> None:
    """Long texts with the same beginning are different memories."""
    lines = [
        {
            "memory": {
                "text": f"{'Ada likes long stories. ' * 20}{end}",
                "owner": owner,
                "validFrom": "2025-01-02T00:00Z",
            }
        }
        for owner, end in (("ada", "One."), ("ada", "Two."), ("ben", "One."))
    ]
    path = memql.write_file("memories.jsonl", *lines)
    assert counts(memql.import_files(path)[0]) == (3, 0, 0)
    assert counts(memql.import_files(path)[0]) == (0, 3, 0)
    query = "MATCH (m:Memory) RETURN m.owner AS owner, count(*) AS n, min(m.valid_from) AS since ORDER BY owner"
    result = memql.run("query", query, "--format", "json").stdout
    assert [tuple(row.values()) for row in json.loads(result)["rows"]] == [
        ("ada", 2, "2025-01-02T00:00:00Z"), ("ben", 1, "2025-01-02T00:00:00Z"),
    ]  # fmt: skip
    erased = memql.run("erase", "--import", path, "--yes")
    assert erased.exit_code == ExitCode.OK, erased.output
    assert json.loads(memql.run("query", query, "--format", "json").stdout)["rows"] == []


def test_lines_without_external_key_are_recorded_once(memql: CommandLine) -> None:
    """This holds for identical lines too, and after an invalid line between them was removed."""
    lines: list[dict[str, str] | str] = [
        {"content": "ok"},
        "not json",
        {"content": "ok"},
        {"content": "ok", "role": "user"},
    ]
    path = memql.write_file("talk.jsonl", *lines)
    assert counts(memql.import_files(path, code=ExitCode.PARTLY)[0]) == (3, 0, 1)
    memql.write_file("talk.jsonl", *(line for line in lines if line != "not json"))
    assert counts(memql.import_files(path)[0]) == (0, 3, 0)
    assert [event["content"] for event in memql.events("talk")] == ["ok", "ok", "ok"]


@pytest.mark.parametrize(
    ("line", "problem", "detail"),
    [
        ("not json", "2:1: INVALID_JSON: ", ""),
        ('{"content": "a", ]', "2:18: INVALID_JSON: ", ""),
        ("[1]", "2: NO_OBJECT: ", '{"content": "…"}'),
        ({"author": "Ada"}, "2: content: MISSING: ", ""),
        ({"content": "  "}, "2: content: EMPTY: ", ""),
        ({"content": 5}, "2: content: INVALID_TYPE: ", "text"),
        ({"content": "a", "occuredAt": "2026"}, "2: occuredAt: UNKNOWN_FIELD: ", "`occurredAt`"),
        ({"content": "a", "occurredAt": "soon"}, "2: occurredAt: INVALID_VALUE: ", "`soon`"),
        ({"content": "a", "importance": 2}, "2: importance: OUT_OF_RANGE: ", "2.0"),
        ({"content": "a", "metadata": []}, "2: metadata: INVALID_TYPE: ", "map"),
        ({"content": "a", "author": "x" * 300}, "2: author: LIMIT_EXCEEDED: ", "`name_characters`"),
        ({"content": "a", "stream": 5}, "2: stream: INVALID_TYPE: ", "text"),
        ({"content": "a", "replyTo": "nobody"}, "2: replyTo: NOT_FOUND: ", "`nobody`"),
        ({"content": "other", "externalKey": "m1"}, "2: externalKey: EXTERNAL_KEY_TAKEN: ", "`m1`"),
        ({"entity": {"aliases": []}}, "2: entity.name: MISSING: ", ""),
        ({"entity": {"name": "Ada", "alias": []}}, "2: entity.alias: UNKNOWN_FIELD: ", ""),
        ({"entity": {"name": "Ada"}, "content": "a"}, "2: entity: TWO_IN_ONE: ", ""),
    ],
)
@pytest.mark.slow
def test_invalid_line_is_reported_with_its_place(memql: CommandLine, line: Any, problem: str, detail: str) -> None:
    """The report has the file, the line, the field and the reason. The lines before and after are recorded."""
    path = memql.write_file("tea.jsonl", TEA, line, {"content": "after"})
    result = memql.run("import", path, "--no-wait", "--format", "csv")
    assert result.exit_code == ExitCode.PARTLY
    assert result.stderr.startswith(f"{path}:{problem}")
    assert detail in result.stderr
    assert len(result.stderr.splitlines()) == 1
    assert result.stdout.splitlines()[0] == "file,recorded,known,refused,position"
    assert result.stdout.splitlines()[1].startswith(f"{path},2,0,1,")


@pytest.mark.slow
def test_refused_lines_do_not_affect_their_batch(memql: CommandLine) -> None:
    """Each refused line is reported."""
    memql.import_files(
        memql.write_file("a.jsonl", *({"content": f"c{n}", "externalKey": f"k{n}"} for n in range(100))), "--stream=s"
    )
    lines = [{"content": f"c{n}" if n % 3 else "another", "externalKey": f"k{n}"} for n in range(200)]
    lines[150] |= {"replyTo": "nobody"}
    result = memql.run("import", memql.write_file("b.jsonl", *lines), "--stream", "s", "--no-wait", "--format", "json")
    (row,) = json.loads(result.stdout)
    assert counts(row) == (99, 66, 35)
    assert len(result.stderr.splitlines()) == 35
    assert len(memql.events("s")) == 199


@pytest.mark.slow
def test_batches_are_split_to_fit_the_limits_of_the_tenant(memql: CommandLine) -> None:
    lines = [{"content": f"c{n}", "externalKey": f"k{n}"} for n in range(BATCH_EVENTS + 20)]
    rows = memql.import_files(memql.write_file("a.jsonl", *lines), "--set", "limits.events_per_command=30")
    assert counts(rows[0]) == (len(lines), 0, 0)
    assert [event["content"] for event in memql.events("a")] == [line["content"] for line in lines]


def test_strict_import_records_nothing_if_a_line_is_invalid(memql: CommandLine) -> None:
    """This works with standard input too, which can be read only once."""
    stdin = b'{"content": "a"}\n{"content": 1}\n'
    result = memql.run("import", "-", "--stream", "s", "--strict", "--no-wait", stdin=stdin)
    assert result.exit_code == ExitCode.PARTLY
    assert "stdin:2: content: INVALID_TYPE" in result.stderr
    assert "STRICT: " in result.stderr
    assert not (memql.data / "tenants" / "default").exists()
    (row,) = memql.import_files("-", "--stream", "s", "--strict", stdin=b'{"content": "a"}\n')
    assert (row["file"], *counts(row)) == ("stdin", 1, 0, 0)


def test_dry_run_counts_lines_and_records_nothing(memql: CommandLine) -> None:
    path = memql.write_file("talk.jsonl", {"entity": {"name": "Ada"}}, TEA, REPLY, {"content": "x"}, {"content": ""})
    result = memql.run("import", path, "--dry-run", "--format", "json")
    assert result.exit_code == ExitCode.PARTLY
    counts = {"events": 3, "entities": 1, "goals": 0, "tasks": 0, "streams": 2, "refused": 1}
    assert json.loads(result.stdout) == [{"file": str(path), **counts}]
    assert not memql.data.exists()


def test_streams_can_have_another_owner_and_domain(memql: CommandLine) -> None:
    """The next import with the same owner finds the streams again. Without an owner, it isn't clear whose stream is
    meant."""
    path = memql.write_file("talk.jsonl", TEA, REPLY)
    arguments: list[str | Path] = [path, "--owner", "agent:scribe", "--domain", "agent"]
    assert counts(memql.import_files(*arguments)[0]) == (2, 0, 0)
    assert counts(memql.import_files(*arguments)[0]) == (0, 2, 0)
    assert memql.events("tea") == []
    result = memql.run("import", path, "--no-wait")
    assert result.exit_code == ExitCode.PARTLY
    assert "stream: OTHER_OWNER: " in result.stderr
    assert counts(memql.import_files(path, "--owner", "local")[0]) == (2, 0, 0)


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        (["missing.jsonl"], "NO_FILE: missing.jsonl: "),
        (["."], "NO_FILE: .: "),
        (["empty.zip"], "NO_EXPORT: empty.zip: "),
    ],
)
def test_unreadable_file_is_a_usage_error(
    memql: CommandLine, arguments: list[str], problem: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(memql.folder)
    with ZipFile("empty.zip", "w") as archive:
        archive.writestr("photo.png", b"\x89PNG\r\n\x1a\n\0")
    result = memql.run("import", *arguments, "--no-wait")
    assert result.exit_code == ExitCode.USAGE
    assert result.stderr.startswith(f"memql: {problem}")
    assert len(result.stderr.splitlines()) == 1


def test_too_long_line_is_skipped() -> None:
    """The line is not held in memory, and the next one is read as usual."""
    file = io.BytesIO(b'{"content": "' + b"x" * 17_000_000 + b'"}\n{"content": "next"}')
    first, second = read_jsonl(file, "f", "s")
    assert isinstance(first, RefusedLine)
    assert first.problem.code == "LINE_TOO_LONG"
    assert isinstance(second, EventLine)
    assert (second.event["content"], str(second.location)) == ("next", "f:2")


# ChatGPT


IMAGE_PART = {"content_type": "image_asset_pointer", "asset_pointer": "file://x", "width": 3}
IMAGE_AND_TEXT = {"content_type": "multimodal_text", "parts": [IMAGE_PART, "Is this it?"]}

BROWSER_RESULT = {"content_type": "tether_browsing_display", "result": "Ferry table"}


def trip() -> dict[str, Any]:
    """Return a conversation with an abandoned branch, an image, the output of a tool, and a hidden message."""
    return conversation(
        "c-1",
        "Trip to\nNorway",
        message("root", None),
        message("sys", "root", "", role="system", metadata={"is_visually_hidden_from_conversation": True}),
        message("u1", "sys", "When does the ferry go?", create_time=1_770_000_060.25),
        message("a1", "u1", "At noon.", role="assistant", create_time=1_770_000_070),
        message("a2", "u1", "At ten\x07.", role="assistant", create_time=1_770_000_080, metadata={"model_slug": "m-4"}),
        message("u2", "a2", content=IMAGE_AND_TEXT, metadata={"attachments": [{"name": "ferry.png"}]}),
        message("t1", "u2", author={"role": "tool", "name": "browser"}, content=BROWSER_RESULT),
        message("a3", "t1", "It is.", role="assistant"),
        last_node="a3",
    )  # fmt: skip


def expect_events(lines: Iterator[Line]) -> list[EventLine]:
    """Return the events of `lines`, and check that no line was refused."""
    results = list(lines)
    assert not [line for line in results if isinstance(line, RefusedLine)]
    return [line for line in results if isinstance(line, EventLine)]


def test_current_branch_of_a_conversation_is_imported() -> None:
    """The messages keep their order, roles, authors, times and keys. Images and files become text, and hidden messages
    are left out."""
    lines = expect_events(
        check_line(line, Limits()) for line in read_chatgpt(io.BytesIO(json.dumps([trip()]).encode()), "c.json")
    )
    assert {(line.stream, line.stream_name) for line in lines} == {("c-1", "Trip to Norway")}
    messages = [(e["externalKey"], e["role"], e.get("author"), e["content"]) for e in (line.event for line in lines)]
    assert messages == [
        ("u1", "user", None, "When does the ferry go?"),
        ("a2", "assistant", "ChatGPT", "At ten\x07."),
        ("u2", "user", None, "[image]\n\nIs this it?\n\n[attachment: ferry.png]"),
        ("t1", "tool", "browser", "Ferry table"),
        ("a3", "assistant", "ChatGPT", "It is."),
    ]
    times = [line.event["occurredAt"] for line in lines]
    assert times == sorted(times)
    assert times[0] == "2026-02-02T02:41:00.250000+00:00"
    assert lines[1].event["metadata"] == {"model": "m-4"}


@pytest.mark.parametrize("file_format", ["json", "zip", "numbered"])
def test_json_and_zip_exports_are_imported(memql: CommandLine, file_format: str) -> None:
    """A .zip contains one file or several numbered ones."""
    untitled = conversation("c-2", None, message("p1", None, "Hello"), last_node="p1")
    if file_format == "json":
        path = memql.write_file("conversations.json", json.dumps([trip(), untitled]))
    else:
        path = memql.folder / "export.zip"
        with ZipFile(path, "w") as archive:
            archive.writestr("chat.html", "<html>")
            if file_format == "zip":
                archive.writestr("conversations.json", json.dumps([trip(), untitled]))
            else:
                archive.writestr("conversations-000.json", json.dumps([trip()]))
                archive.writestr("conversations-001.json", json.dumps([untitled]))
    assert sum(row["recorded"] for row in memql.import_files(path)) == 6
    assert [event["external_key"] for event in memql.events("c-1")] == ["u1", "a2", "u2", "t1", "a3"]
    assert [event["content"] for event in memql.events("c-2")] == ["Hello"]


@pytest.mark.slow
def test_renamed_conversation_keeps_its_stream(memql: CommandLine) -> None:
    """A later export adds only the new messages."""
    memql.import_files(memql.write_file("conversations.json", json.dumps([trip()])))
    later_trip = trip()
    later_trip["title"] = "Norway by ferry"
    later_trip["mapping"]["u4"] = message("u4", "a3", "Thanks!")
    later_trip["current_node"] = "u4"
    assert counts(memql.import_files(memql.write_file("conversations.json", json.dumps([later_trip])))[0]) == (1, 5, 0)
    assert len(memql.events("c-1")) == 6
    result = memql.run("query", "MATCH (s:Stream) RETURN s.name AS name", "--format", "csv")
    assert result.stdout == "name\nTrip to Norway\n"


def test_long_export_is_read_in_chunks() -> None:
    """A chunk may end anywhere, even inside a character of several bytes."""
    conversations = [
        conversation(f"c{n}", "é" * n, message(f"m{n}", None, "ø" * 50_000), last_node=f"m{n}") for n in range(30)
    ]
    export = json.dumps(conversations, ensure_ascii=False, indent=1).encode()
    lines = expect_events(read_chatgpt(io.BytesIO(export), "c.json"))
    assert [line.stream for line in lines] == [f"c{n}" for n in range(30)]
    assert {len(line.event["content"]) for line in lines} == {50_000}


@pytest.mark.parametrize(
    ("text", "code"),
    [
        (json.dumps([trip()])[:-1], "CUT_SHORT"),
        (json.dumps([trip()])[:-20], "INVALID_JSON"),
        ('[{"a": 1}]', "NO_CONVERSATION"),
        ("[nonsense", "INVALID_JSON"),
        ('[{"mapping": {}}]', "NO_ID"),
    ],
)
def test_damaged_export_is_reported(memql: CommandLine, text: str, code: str) -> None:
    """The report names the conversation with the error. Those before it are recorded."""
    result = memql.run("import", memql.write_file("conversations.json", text), "--no-wait")
    assert result.exit_code == ExitCode.PARTLY
    assert "conversations.json: conversation " in result.stderr
    assert f"{code}: " in result.stderr


# Separate processes

LINE_COUNT = 4_000


@pytest.mark.slow
def test_killed_import_is_completed_by_a_second_run(memql: CommandLine) -> None:
    """No line is lost or recorded twice, wherever SIGKILL interrupts the import."""
    lines = [{"content": f"said {n}", "externalKey": f"k{n}", "stream": f"s{n % 7}"} for n in range(LINE_COUNT)]
    path = memql.write_file("talk.jsonl", *lines)
    process = start_command(memql, "import", "-", "--no-wait", stdin=subprocess.PIPE)
    with path.open() as file:  # It can't end before the second half.
        process.stdin.writelines(itertools.islice(file, LINE_COUNT // 2))
        process.stdin.flush()
    journal = memql.data / "tenants" / "default" / "journal.db-wal"
    wait_until(lambda: journal.exists() and journal.stat().st_size > 200_000)
    process.send_signal(signal.SIGKILL)
    process.communicate(timeout=MAX_SECONDS)
    process.stdin.close()
    assert process.returncode == -signal.SIGKILL

    (row,) = memql.import_files(path)
    new_count, existing_count, refused_count = counts(row)
    assert (new_count + existing_count, refused_count) == (LINE_COUNT, 0)
    assert existing_count > 0
    assert new_count > 0
    assert counts(memql.import_files(path)[0]) == (0, LINE_COUNT, 0)


def test_imported_events_can_be_recalled(memql: CommandLine) -> None:
    """Without a server, the command itself waits until the events are consolidated into memories, since no other
    process would do that."""
    result = memql.run("import", memql.write_file("talk.jsonl", TEA, REPLY), "--format", "json")
    assert result.exit_code == ExitCode.OK, result.output
    assert counts(json.loads(result.stdout)[0]) == (2, 0, 0)
    (hit, *_) = json.loads(memql.run("search", "what does Ada drink?", "--format", "json").stdout)["hits"]
    assert (hit["kind"], hit["text"], hit["sources"][0]["key"]) == ("Memory", "I only drink green tea.", "m1")


@pytest.mark.slow
def test_import_uses_the_running_server(memql: CommandLine) -> None:
    """The command finds the server by the data directory."""
    server = start_command(memql, "serve", "--port", "0")
    try:
        assert "serves http://" in server.stdout.readline()
        path = memql.write_file("talk.jsonl", TEA, REPLY)
        assert counts(memql.import_files(path)[0]) == (2, 0, 0)
        refused = memql.run("import", path, "--tenant", "other")
        assert (refused.exit_code, refused.stderr.count("NOT_FOUND at tenant")) == (ExitCode.FAILED, 1)
        assert memql.run("tenants", "create", "other").exit_code == ExitCode.OK
        assert counts(memql.import_files(path, "--tenant", "other")[0]) == (2, 0, 0)
        assert memql.run("import", path, "--wait").exit_code == ExitCode.OK
        result = memql.run("query", "MATCH (m:Memory) RETURN m.text AS text", "--format", "csv")
        assert "I only drink green tea." in result.stdout
    finally:
        server.send_signal(signal.SIGINT)
        server.communicate(timeout=MAX_SECONDS)
    assert len(memql.events("tea")) == 2


def test_unavailable_directory_or_server_is_reported(memql: CommandLine) -> None:
    """The message names the process that uses the data directory, or the URL that can't be reached or is invalid."""
    path = memql.write_file("talk.jsonl", TEA)
    lock = DirectoryLock.acquire(memql.data, "memql verify")
    assert isinstance(lock, DirectoryLock)
    result = memql.run("import", path)
    lock.close()
    assert result.exit_code == ExitCode.FAILED
    assert f"process {os.getpid()} (memql verify)" in result.stderr
    for url, code in (("http://127.0.0.1:9", "UNREACHABLE"), ("nowhere", "BAD_URL")):
        result = memql.run("import", path, "--url", url)
        assert result.exit_code == ExitCode.FAILED
        assert code in result.stderr
        assert url in result.stderr
    assert not (memql.data / "tenants").exists()


def test_entity_line_gets_an_external_key() -> None:
    """The key is derived from the name, so that a repeated import creates no second entity."""
    (line,) = read_jsonl(io.BytesIO(b'{"entity": {"name": "Ada Lovelace"}}'), "f", "s")
    assert isinstance(line, ItemLine)
    assert line.item == {"externalKey": "entity:ada lovelace", "name": "Ada Lovelace"}
