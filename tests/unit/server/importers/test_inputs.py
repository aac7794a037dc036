"""Folders and .zip files, unknown formats, limits, and files that are damaged anywhere."""

import json
import os
import random
import struct
import time
import tracemalloc
from zipfile import ZIP_BZIP2, ZIP_DEFLATED, ZIP_LZMA, ZIP_ZSTANDARD

import orjson
import pytest

from engine.limits import Limits
from server.config.import_limits import ImportLimits
from server.importers.formats import FORMATS
from server.importers.inputs import open_folder
from server.importers.lines import EventLine, ItemLine
from server.importers.previews import Preview
from server.importers.sources import ReadOptions
from tests.harness.document_files import create_samples, create_scan, draw, save_picture
from tests.harness.example_counts import list_seeds
from tests.harness.import_samples import LISBON, SAMPLES, build, pack, read, summarize, to_bytes
from tests.harness.machine_speed import limit_time

VAULT = {"Shed.md": "Tin.", "2026/Shed.md": "Nails.", "roof.png": b"\x89PNG\0\0\0", ".obsidian/app.json": "{}"}


def write_folder(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(build(name, content))


def read_folder(folder):
    return [(each, list(each.read_lines())) for each in open_folder(folder, ReadOptions(zone=LISBON))]


def test_folder_of_notes_has_the_streams_of_its_zip(tmp_path):
    write_folder(tmp_path, VAULT)
    os.mkfifo(tmp_path / "pipe")
    (tmp_path / "loop").symlink_to(tmp_path)
    ((input_file, lines),) = read_folder(tmp_path)
    assert input_file.skipped == {
        "hidden or linked folders": 2, "files of unknown formats (.png)": 1, "files of unknown formats (no suffix)": 1,
    }  # fmt: skip
    _, packed_lines = read("vault.zip", {f"Vault/{name}": content for name, content in VAULT.items()})
    events = {line.stream: line.event for line in lines}
    assert events.keys() == {"Shed", "2026/Shed"}
    assert events == {line.stream: line.event for line in packed_lines}


@pytest.mark.slow
def test_folder_may_have_every_format(tmp_path):
    write_folder(tmp_path, {f"{index}/{name}": content for index, (name, content) in enumerate(SAMPLES.items())})
    write_folder(tmp_path / "documents", create_samples() | {"a.png": save_picture(create_scan(draw("Tin.", 50)))})
    write_folder(tmp_path / "sphinx", {"a.rst": "Tin."})
    write_folder(tmp_path / "unpacked", SAMPLES["slack.zip"] | {"shed/attachment.md": "Not a note."})
    inputs = read_folder(tmp_path)
    assert {input_file.format for input_file, _ in inputs} == FORMATS.keys() - {"chatgpt"}
    from_zip, from_folder = (summarize(lines) for input_file, lines in inputs if input_file.format == "slack")
    assert from_zip == from_folder
    assert "Not a note." not in str([lines for _, lines in inputs])


@pytest.mark.parametrize(
    ("name", "content"),
    [
        ("a.py", "# tin\nprint(1)\n"),
        ("a.json", {"name": "x"}),
        ("a.jsonl", ({"id": 1}, {"id": 2})),
        ("a.txt", b"\x89PNG\0\0\0\r\0\0"),
    ],
)
def test_unknown_format_gets_one_message_with_the_known_ones(name, content):
    (line,) = read(name, content)[1]
    assert line.problem.code == "UNKNOWN_FORMAT"
    assert all(format_ in line.problem.message for format_ in FORMATS)


@pytest.mark.parametrize(
    ("name", "content", "hint"),
    [("a.json", [{"text": "Tin."}], "did you mean `content`?"), ("a.json", "// events\n[\n]", "before the JSON")],
)
def test_nearly_known_format_gets_its_cause(name, content, hint):
    (line,) = read(name, content)[1]
    assert hint in line.problem.hint


def test_integer_beyond_64_bits_is_the_same_in_json_and_jsonl():
    event = {"content": "Tin.", "metadata": {"a": 10**30, "b": 2**62}}
    assert read("a.json", [event])[1][0].event == read("a.jsonl", (event,))[1][0].event


def test_format_can_be_named():
    assert summarize(read("a.log", "Tin.", format="notes")[1]) == ["a |  |  | document | Tin."]


ALIAS_BOMB = "a0: &a0 [tin, tin]\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(60))
SMALL_DOCUMENTS = {"import_limits": ImportLimits(document_bytes=50)}
DEEP = "[" * 100_000 + "]" * 100_000


@pytest.mark.parametrize(
    ("name", "content", "options", "setting"),
    [
        ("a.md", f"---\n{ALIAS_BOMB}---\n", {}, "imports.front_matter_characters"),
        ("a.md", f"---\na: {'[' * 300}\n---\n", {}, "imports.depth"),
        ("a.json", f'[{{"content": "a", "metadata": {DEEP}}}]', {}, "imports.depth"),
        ("a.json", f'[{{"content": "a", "metadata": {"[" * 300}{"]" * 300}}}]', {}, "imports.depth"),
        ("a.jsonl", f'{{"content": "a", "metadata": {"[" * 300}{"]" * 300}}}', {}, "imports.depth"),
        ("a.csv", SAMPLES["table.csv"], SMALL_DOCUMENTS, "imports.document_bytes"),
        ("a.json", SAMPLES["result.json"], SMALL_DOCUMENTS, "imports.document_bytes"),
        ("a.md", "a\n" * 3, {"import_limits": ImportLimits(note_lines=2)}, "imports.note_lines"),
        ("a.csv", SAMPLES["table.csv"], {"is_upload": True, "import_limits": ImportLimits(upload_lines=2)},
         "imports.upload_lines"),
        ("a.zip", {f"{n}.png": b"\0" * 100 for n in range(9)}, {"limits": Limits(import_zip_bytes=500)},
         "limits.import_zip_bytes"),
        ("a.zip", VAULT, {"import_limits": ImportLimits(files=2)}, "imports.files"),
        ("a.zip", {"a.md": "a" * 10**6}, {"limits": Limits(import_zip_bytes=10**5)}, "limits.import_zip_bytes"),
        ("a.zip", {"a.md": "a" * 10**6}, {"is_upload": True, "import_limits": ImportLimits(upload_bytes=10**5)},
         "imports.upload_bytes"),
    ],
    ids=lambda value: value if isinstance(value, str) and len(value) < 40 else "",
)  # fmt: skip
def test_file_beyond_a_limit_names_it(name, content, options, setting):
    (line,) = read(name, content, **options)[1]
    assert f"`{setting}`" in line.problem.message


def test_server_unpacks_no_method_without_a_bound():
    archive = pack({"a.md": "Tin."}, ZIP_BZIP2)
    assert summarize(read("a.zip", archive, is_upload=True)[1]) == ["UNSUPPORTED_ZIP"]
    assert summarize(read("a.zip", archive)[1]) == ["a |  |  | document | Tin."]


METHODS = [ZIP_DEFLATED, ZIP_BZIP2, ZIP_LZMA, ZIP_ZSTANDARD]


def pack_note(content, method):
    return pack({"a.md": content}, method)


def declare(archive, **values):
    """Change what the directory of a .zip says about its last file."""
    changed = bytearray(archive)
    for name, value in values.items():
        form, offset = {"method": ("<H", 10), "checksum": ("<I", 16), "size": ("<I", 24)}[name]
        struct.pack_into(form, changed, archive.rindex(b"PK\x01\x02") + offset, value)
    return bytes(changed)


@pytest.mark.parametrize("method", METHODS)
@pytest.mark.slow
def test_each_method_is_unpacked_and_checked(method):
    archive = pack_note(b"Tin.", method)
    assert summarize(read("a.zip", archive)[1]) == ["a |  |  | document | Tin."]
    assert summarize(read("a.zip", declare(archive, checksum=1))[1]) == ["DAMAGED_ZIP"]
    for place in range(len(archive)):
        lines = read("a.zip", archive[:place] + b"\xff" + archive[place + 1 :])[1]
        assert [line.event["content"] for line in lines if isinstance(line, EventLine)] in ([], ["Tin."])


@pytest.mark.parametrize("method", METHODS)
@pytest.mark.slow
def test_bomb_is_refused_in_little_memory(method):
    """Also if it declares a small size, or is inside another .zip."""
    size = 24 << 20
    bomb = pack_note(b"a" * size, method)
    for archive in (bomb, declare(bomb, size=100), pack({"b.zip": bomb}, ZIP_BZIP2)):
        tracemalloc.start()
        try:
            (line,) = read("a.zip", archive, import_limits=ImportLimits(document_bytes=10**6))[1]
            peak = tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()
        assert line.problem
        assert peak < size * 0.6


# Damage

MAX_SECONDS = 5
"""Processor time for one file, which takes milliseconds unless some work grows faster than its length."""
FRAGMENTS = [
    b"\0", b"\xff", b"\n", b"\r", b'"', b"\\", b"[", b"{", b"}", b":", b",", b"<", b"&#", b"*", b"-", b" ", b"9",
    b"\\ud83d", b"\xed\xa0\x80", b"\xef\xbb\xbf",
    b"\x1b[2J", b"1e999", b"---\n", b"> ", b"[[", b"<v ", b"!!", b"0000-00-00",
]  # fmt: skip
VALUES = [None, True, -1, 1e300, 10**30, "", " ", "\ud83d", "\0", "0001-01-01T00:00Z", [], [[]], [7], {}, {"text": 7}]


def damage_bytes(data, chance):
    for _ in range(chance.randint(1, 3)):
        start = chance.randrange(len(data) + 1)
        end = chance.choice([start, start, start + 1, start + chance.randrange(40), len(data)])
        fragment = chance.choice([b"", chance.randbytes(2), data[:start], chance.choice(FRAGMENTS)])
        data = data[:start] + (fragment if chance.random() < 0.95 else fragment[:8] * 5_000) + data[end:]
    return data


def damage_value(value, chance):
    """Return JSON with one of its values replaced."""
    if not isinstance(value, dict | list | tuple) or not value or chance.random() < 0.1:
        return chance.choice(VALUES)
    if isinstance(value, dict):
        key = chance.choice(list(value))
        return {**value, key: damage_value(value[key], chance)}
    index = chance.randrange(len(value))
    return type(value)([*value[:index], damage_value(value[index], chance), *value[index + 1 :]])


def damage(name, content, chance):
    if name.endswith(".zip") and chance.random() < 0.7:
        member = chance.choice(list(content))
        return pack({**content, member: damage(member, content[member], chance)})
    if name.endswith((".json", ".jsonl")) and chance.random() < 0.6:
        value = damage_value(content, chance)
        return to_bytes(value if isinstance(value, tuple) else json.dumps(value, indent=1))
    return damage_bytes(build(name, content), chance)


ALL_SAMPLES = SAMPLES | create_samples()


@pytest.mark.parametrize("name", ALL_SAMPLES)
@pytest.mark.slow
def test_damaged_sample_gives_lines_or_errors(name):
    """No reader raises or hangs, also one that is given the wrong format, and what it yields can be sent."""
    for seed in list_seeds(100):
        chance = random.Random(f"{name} {seed}")
        data = damage(name, ALL_SAMPLES[name], chance)
        options = {"format": chance.choice([None] * 45 + list(FORMATS)), "zone": chance.choice([LISBON, LISBON, None])}
        try:
            with limit_time(MAX_SECONDS, time.process_time):
                for line in read(name, data, **options)[1]:
                    Preview().add(line)
                    values = (
                        line.event if isinstance(line, EventLine) else line.item if isinstance(line, ItemLine) else line
                    )
                    orjson.dumps([values, str(line.location), getattr(line, "stream_name", "")])
        except Exception as error:
            error.add_note(f"seed {seed}, {options}: {data[:1_000]!r}")
            raise
