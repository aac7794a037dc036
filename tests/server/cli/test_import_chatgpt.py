"""ChatGPT's exports as they arrive: with markers, odd times and damaged messages, in nested or incomplete archives."""

import io
import json
from zipfile import ZIP_DEFLATED, ZIP_STORED, ZipFile
from zoneinfo import ZoneInfo

import pytest

from engine.limits import Limits
from server.cli.importers.input_files import InputFiles
from server.cli.options import ExitCode
from server.importers.lines import EventLine, RefusedLine
from server.importers.readers.chatgpt import read_chatgpt
from server.importers.sources import ReadOptions
from tests.harness.clients.command_line import conversation, counts, message
from tests.harness.clients.command_line import memql as memql_fixture

memql = memql_fixture


def marker(*parts):
    return "\ue200" + "\ue202".join(parts) + "\ue201"


def chat(*parts, **fields):
    """Return a conversation of three messages, of which the second has these parts and fields."""
    nodes = message("m1", None, "First"), message("m2", "m1", *parts, **fields), message("m3", "m2", "Third")
    return conversation("c", "Kites", *nodes, last_node="m3")


def read(*conversations, **options):
    return list(read_chatgpt(io.BytesIO(json.dumps(conversations).encode()), "c.json", **options))


def summarize(lines):
    return [line.event["content"] if isinstance(line, EventLine) else line.problem.code for line in lines]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"Ask {marker('entity', json.dumps(['shop', 'Café Vento', 0]))} first.", "Ask Café Vento first."),
        (f"It flies. {marker('cite', 'turn1search2', 'turn1news4')}\nGo early.", "It flies.\nGo early."),
        (f"It flies {marker('filecite', 'turn0file0', 'L3-L9')}.", "It flies."),
        (f"See {marker('url', 'the map', 'https://example.org/m')}.", "See the map (https://example.org/m)."),
        (f"Buy {marker('product_entity', json.dumps(['turn0product1', 'Delta 2']))}", "Buy Delta 2"),
        ("\ue203Wind is mild.\ue204\ue206 It rains【4:0†source】.", "Wind is mild. It rains."),
        ("It was stopped. \ue200cite\ue202turn0sea", "It was stopped."),
        (marker("image_group", '{"query": ["kites"]}'), "[image group]"),
        ("\x1b[32mok\x1b[0m 【note】", "\x1b[32mok\x1b[0m 【note】"),
    ],
)
def test_markers_leave_only_their_words(text, expected):
    assert summarize(read(chat(text, role="assistant"))) == ["First", expected, "Third"]


def test_icons_that_a_user_pasted_stay():
    assert summarize(read(chat("\ue205 ~/src")))[1] == "\ue205 ~/src"


@pytest.mark.parametrize(
    "value", [1_780_000_000, 1_780_000_000_000, 1.78e15, 1_780_000_000 * 10**9, "1780000000", "2026-05-28T13:26:40"]
)
def test_time_is_read_in_any_unit_and_gets_the_offset_of_the_zone(value):
    lines = read(chat("Second", create_time=value), zone=ZoneInfo("America/Los_Angeles"))
    assert lines[1].event["occurredAt"] == "2026-05-28T13:26:40-07:00"


@pytest.mark.parametrize(
    ("fields", "place"),
    [
        ({"create_time": "noon"}, "create_time"),
        ({"create_time": 1e300}, "create_time"),
        ({"create_time": -1e18}, "create_time"),
        ({"create_time": float("nan")}, "create_time"),
        ({"create_time": [1]}, "create_time"),
        ({"content": "Second"}, "content"),
        ({"content": {"parts": "Second"}}, "content.parts"),
        ({"content": {"parts": [7]}}, "content.parts"),
        ({"content": {"content_type": "thoughts", "thoughts": 7}}, "content.thoughts"),
        ({"metadata": {"attachments": 7}}, "metadata.attachments"),
    ],
)
def test_bad_message_is_reported_and_the_others_are_read(fields, place):
    first, bad, third = read(chat("Second", **fields))
    assert (str(bad.location), bad.problem.place) == ("c.json: conversation 1 “Kites”, message m2", place)
    assert summarize([first, third]) == ["First", "Third"]
    assert third.event["occurredAt"] == first.event["occurredAt"]


def test_damaged_links_between_messages_lose_nothing_in_silence():
    no_node, no_parent, missing_node = chat("Second"), chat("Second"), chat("Second")
    no_node["mapping"]["m2"] = "gone"
    no_parent["mapping"]["m2"]["parent"], no_parent["current_node"] = ["m1"], {}
    del missing_node["mapping"]["m2"]
    assert summarize(read(no_node)) == ["First", "NO_OBJECT", "Third"]
    assert summarize(read(no_parent)) == ["First", "Second", "Third"]
    assert summarize(read(missing_node)) == ["First", "NOT_FOUND", "Third"]


def test_text_after_the_list_is_reported():
    export = json.dumps([chat("Second")]).encode()
    assert summarize(read_chatgpt(io.BytesIO(export + b"\n" + export), "c.json"))[3:] == ["INVALID_JSON"]


@pytest.mark.parametrize("options", [(), ("--strict",)])
def test_export_that_the_first_release_imported_is_known(memql, options):
    """That release kept the markers, and removed control characters."""
    text = f"Go\x07 early. {marker('cite', 'turn0search1')}"
    stored = {"stream": "c", "externalKey": "m2", "role": "assistant", "author": "ChatGPT"}
    memql.import_files(memql.write_file("stored.jsonl", {**stored, "content": text.replace("\x07", "")}))
    path = memql.write_file("conversations.json", json.dumps([chat(text, role="assistant")]))
    assert counts(memql.import_files(path, *options)[0]) == (2, 1, 0)


# Archives


def pack(files, compression=ZIP_DEFLATED):
    buffer = io.BytesIO()
    with ZipFile(buffer, "w", compression) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return buffer.getvalue()


CONVERSATIONS = json.dumps([chat("Second")])
EXPORT = pack({"conversations-000.json": CONVERSATIONS})
PORTAL_FILES = {
    "Activity/Conversations__7-chatgpt-0001.zip": EXPORT,
    "Activity/Files__7-files-0001.zip": b"not read",
    "report.html": "<html>" * 50,
}
MESSAGES = ["First", "Second", "Third"]


def read_archive(tmp_path, content, **limits):
    (tmp_path / "my export.zip").write_bytes(content)
    inputs = InputFiles([str(tmp_path / "my export.zip")], ReadOptions(limits=Limits(**limits)))
    return [line for file in inputs.open_files() for line in file.read_lines()]


@pytest.mark.parametrize(
    ("content", "expected"),
    [
        (pack(PORTAL_FILES), MESSAGES),
        (pack({"again.ZIP": pack(PORTAL_FILES), "__MACOSX/._again.ZIP": b"attributes"}), MESSAGES),
        (pack({"conversations.json": CONVERSATIONS, "uploads/old.zip": EXPORT}), MESSAGES),
        (pack({"1.zip": EXPORT[:-30], "2.zip": EXPORT}), ["CUT_SHORT", *MESSAGES]),
        (EXPORT[:-1], ["CUT_SHORT"]),
        (EXPORT[:40], ["CUT_SHORT"]),
        (pack(PORTAL_FILES, ZIP_STORED)[: len(EXPORT) + 200], ["CUT_SHORT"]),
        (pack({"conversations.json": CONVERSATIONS}, ZIP_STORED).replace(b"Second", b"Sekond"), ["DAMAGED_ZIP"]),
    ],
    ids=["portal", "packed again", "upload", "inner cut", "last byte", "head", "cut after inner", "changed byte"],
)
def test_archive_is_read_or_its_damage_is_named(tmp_path, content, expected):
    assert summarize(read_archive(tmp_path, content)) == expected


@pytest.mark.parametrize("limits", [{"import_zip_depth": 1}, {"import_zip_bytes": len(EXPORT) + 10}])
def test_archive_beyond_a_limit_names_it(tmp_path, limits):
    (line,) = read_archive(tmp_path, pack(PORTAL_FILES), **limits)
    assert isinstance(line, RefusedLine)
    assert f"`limits.{next(iter(limits))}`" in line.problem.hint


def test_nested_archive_is_imported_from_standard_input_and_a_cut_one_is_reported(memql):
    (memql.folder / "cut.zip").write_bytes(EXPORT[:-30])
    rows = memql.import_files(memql.folder / "cut.zip", "-", stdin=pack(PORTAL_FILES), code=ExitCode.PARTLY)
    assert [counts(row) for row in rows] == [(0, 0, 1), (3, 0, 0)]
    assert [event["content"] for event in memql.events("c")] == MESSAGES
