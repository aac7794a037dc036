"""Every file that users give is read alike, however their editor or shell has saved it, and wherever it is."""

import io
import json

import pytest

from memql.errors import Refusal
from server.cli.connection import read_key
from server.cli.importers.input_files import InputFiles
from server.cli.options import ExitCode
from server.cli.query_files import is_query_file
from server.config.settings import Settings, load_settings
from server.graphql.execution.documents import _read_manifest
from server.importers.jsonl import read_jsonl
from server.importers.lines import RefusedLine
from server.importers.sources import ReadOptions
from server.text_files import decode_text, open_as_utf8
from tests.harness.clients.command_line import memql as memql_fixture

memql = memql_fixture

FORMS = {
    "mark": lambda text: text.encode("utf-8-sig"),
    "CRLF": lambda text: text.replace("\n", "\r\n").encode(),
    "CR": lambda text: text.replace("\n", "\r").encode(),
    "PowerShell": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "big-endian": lambda text: f"\ufeff{text}".encode("utf-16-be"),
    "no mark": lambda text: text.encode("utf-16-le"),
    "UTF-32": lambda text: text.encode("utf-32"),
}


@pytest.fixture(params=FORMS)
def encode(request):
    return FORMS[request.param]


def test_long_text_is_the_same_in_every_form(encode):
    """Chunks end inside characters, and between CR and LF."""
    text = "aé🫖\n" * 30_000
    assert decode_text(encode(text)) == open_as_utf8(io.BytesIO(encode(text))).read().decode() == text


def test_settings_key_and_manifest_are_read(encode, tmp_path, monkeypatch):
    monkeypatch.delenv("MEMQL_KEY", raising=False)
    (tmp_path / "memql.toml").write_bytes(encode('# Zoë\nkey_file = "my key.txt"\n'))
    (tmp_path / "my key.txt").write_bytes(encode("mk_1\n"))
    (tmp_path / "documents.json").write_bytes(encode('{"a":\n"{ position }"}'))
    assert read_key(load_settings({}, {}, tmp_path).settings, is_local=False) == "mk_1"
    assert _read_manifest(tmp_path / "documents.json") == {"a": "{ position }"}


def test_key_file_with_other_text_is_refused(tmp_path, monkeypatch):
    monkeypatch.delenv("MEMQL_KEY", raising=False)
    (tmp_path / "key").write_text("my key:\nmk_1\n")
    result = read_key(Settings(key_file=tmp_path / "key"), is_local=False)
    assert isinstance(result, Refusal)
    assert "more than an API key" in str(result)


def test_files_to_import_are_recognized_and_read(encode, tmp_path):
    node = {"message": {"content": {"parts": ["Olá"]}}}
    texts = {
        "lines.jsonl": '{"content": "Olá"}\n{"content": "Olá"}\n',
        "conversations.json": json.dumps([{"id": "c", "mapping": {"m": node}}], indent=1, ensure_ascii=False),
        "export.jsonl": '{"format": "memql-export", "version": 1}\n',
    }
    for name, text in texts.items():
        (tmp_path / name).write_bytes(encode(text))
    *paths, export = (str(tmp_path / name) for name in texts)
    lines = InputFiles(paths, ReadOptions()).read_valid_lines()
    assert [line.event["content"] for line in lines] == ["Olá"] * 3
    assert InputFiles([*paths, export], ReadOptions()).find_exports() == [export]


@pytest.mark.parametrize(
    ("data", "codes"),
    [
        ('{"content": "é"}\n{"content": "b"}'.encode("cp1252"), ["INVALID_JSON", None]),
        ('{"content": "a"}\n{"content": "b"}'.encode("utf-16")[:-1], [None, "INVALID_JSON"]),
        (
            b'{"content": "a", "metadata": {"a": %s%s}}\n{"content": "b"}' % (b"[" * 400, b"]" * 400),
            ["INVALID_VALUE", None],
        ),
    ],
    ids=["Windows-1252", "cut UTF-16", "deep"],
)
def test_unreadable_line_is_refused_alone(data, codes):
    lines = read_jsonl(io.BytesIO(data), "f", "s")
    assert [line.problem.code if isinstance(line, RefusedLine) else None for line in lines] == codes


def test_commands_read_files_of_powershell_with_spaces_in_their_paths(memql):
    def write(name, text):
        (memql.folder / name).write_bytes(FORMS["PowerShell"](text))
        return memql.folder / name

    def run(*arguments, **options):
        result = memql.run(*arguments, **options)
        assert result.exit_code == ExitCode.OK, result.output
        return result.stdout

    text = "// greet :one\nRETURN 'Olá ' + $name AS greeting\n"
    query, parameters = write("my query.memql", text), write("my values.json", '{"name": "Zoë"}\n')
    catalog = ("--catalog", write("my catalog.json", run("catalog")))
    assert "no problems" in run("check", query, *catalog)
    assert "greeting" in run("describe", query, *catalog)
    assert "Olá Zoë" in run("query", query, "--params", parameters)
    assert "Olá Zoë" in run("query", "-", "--params", parameters, stdin=query.read_bytes())
    script = f"\\set name Zoë\n\\i '{query}'\n"
    assert "Olá Zoë" in run("shell", stdin=FORMS["mark"](script))
    schema = write("my schema.graphql", "type Query {\n  position: Int!\n}\n")
    operation = write("my operation.graphql", "query Position {\n  position\n}\n")
    run("codegen", query, operation, "--schema", schema, "--out", memql.folder / "my code", *catalog)
    assert "Olá" in (memql.folder / "my code" / "my_query.py").read_text("utf-8")


def test_unreadable_query_file_says_why(memql):
    (memql.folder / "old.memql").write_bytes("\nRETURN 'é'".encode("cp1252"))
    for name, reason in (("old.memql", "line 2 is not UTF-8"), ("no such query.memql", "no such file")):
        result = memql.run("describe", memql.folder / name)
        assert (result.exit_code, reason in result.stderr) == (ExitCode.USAGE, True)


@pytest.mark.parametrize(
    "query", ["MATCH (m) RETURN m.memql", "RETURN 1 // as in a.memql", f"RETURN {'1 + ' * 99}m.memql"]
)
def test_query_that_ends_like_a_file_is_a_query(query):
    assert not is_query_file(query)
