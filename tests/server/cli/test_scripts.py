"""Scripts and LOAD CSV in `memql query` and in the shell."""

import asyncio
import json
import shlex
from pathlib import Path
from typing import Any

import httpx
import pytest
from typer.testing import CliRunner

from server.cli.main import app
from server.cli.options import ExitCode
from server.cli.scripts import batches, csv_files, load_csv
from server.cli.shell.script import split_statements
from tests.harness.clients.command_line import CommandLine, memql
from tests.harness.manual.pages import read_examples

__all__ = ["memql"]

LOAD = "LOAD CSV WITH HEADERS FROM 'file:///notes.csv' AS row"
REMEMBER = "REMEMBER (m:Memory {text: row.text, importance: toFloat(row.weight)})"


@pytest.fixture(autouse=True)
def notes(memql: CommandLine, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A file of ten rows in the current directory."""
    monkeypatch.chdir(memql.folder)
    return memql.write_file("notes.csv", "text,weight", *(f"note {number},0.{number}" for number in range(10)))


def query_rows(memql: CommandLine, *arguments: str) -> list[list[Any]]:
    result = memql.run("query", *arguments, "--format", "json")
    assert result.exit_code == ExitCode.OK, result.output
    return [list(row.values()) for row in json.loads(result.stdout)["rows"]]


def read_texts(memql: CommandLine) -> list[str]:
    return [text for (text,) in query_rows(memql, "MATCH (m:Memory) RETURN m.text ORDER BY m.text")]


def run_printed_undo(output: str) -> None:
    result = CliRunner().invoke(app, shlex.split(output.partition("to take this run back: memql ")[2]))
    assert result.exit_code == ExitCode.OK, result.output


def test_script_from_windows_runs_and_is_undone(memql: CommandLine) -> None:
    script = """// Ada's notes; all of them
        :param first => 'a;b'
        :params {
            second: 'default'
        };
        :begin
        REMEMBER (m:Memory {text: $first}) /* ; */

        REMEMBER (n:Memory {text: $second});;
        :commit
        :auto REMEMBER (m:Memory {text: 'x\n;y'}) // the end"""
    Path("notes.cypher").write_text(script, "utf-8-sig", newline="\r\n")
    result = memql.run("query", "notes.cypher", "--param", "second=given")
    assert "[1/2] notes.cypher:7: 2 remembered" in result.stderr
    assert ":begin and :commit have no effect" in result.stderr
    assert read_texts(memql) == ["a;b", "given", "x\n;y"]
    run_printed_undo(result.stderr)
    assert read_texts(memql) == []


@pytest.mark.parametrize(
    ("statement", "message"),
    [
        ("RETURN (1]", "of line 2, column 8"),
        (":rollback", "`memql undo` takes it back"),
        (":use movies", "--tenant"),
        (":param x => rand()", "must be known before"),
        (":param", "error[Q"),
        (LOAD, "nothing uses the rows"),
        ("LOAD CSV FROM 'absent.csv' AS row RETURN row", "no such file"),
        ("LOAD CSV FROM 'https://example.invalid/a.csv' AS row RETURN row", "write 'file:///a.csv'"),
        ("LOAD CSV FROM $file AS row RETURN row", "--param file="),
        (f"{LOAD} FIELDTERMINATOR ';' RETURN row.text", "write FIELDTERMINATOR ','"),
        (f"{LOAD} FIELDTERMINATOR '' RETURN row", "one character"),
        (f"{LOAD} RETURN row.Text", "did you mean `text`?"),
        (f"{LOAD} {REMEMBER} {LOAD} {REMEMBER}", "one LOAD CSV"),
        (f"{LOAD} CREATE (:Note {{text: row.text, price: row.Price}})", "no column `Price`"),
        (f"{LOAD} CALL (row) {{ WITH row LIMIT 1 {REMEMBER} }} IN TRANSACTIONS", "can't contain LIMIT"),
        (f"{LOAD} CALL {{ {REMEMBER} }} IN TRANSACTIONS", "must name the variables"),
        (f"{LOAD} CALL (row) {{ {REMEMBER} }} IN TRANSACTIONS OF 0 ROWS", "not a number of rows"),
        (f"{LOAD} CALL (row) {{ {REMEMBER} }} IN TRANSACTIONS ON ERROR CONTINUE", "must end the statement"),
    ],
)
def test_mistake_is_found_before_anything_runs(memql: CommandLine, statement: str, message: str) -> None:
    result = memql.run("query", memql.write_file("a.cypher", "REMEMBER (m:Memory {text: 'tea'});", statement))
    assert result.exit_code == (ExitCode.USAGE if "NO_FILE" in result.stderr else ExitCode.FAILED)
    assert message in result.stderr
    assert "a.cypher:2:" in result.stderr
    assert not memql.data.exists()


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
def test_fields_are_strings_or_null(memql: CommandLine, notes: Path, encoding: str) -> None:
    notes.write_text('a,b,c\n"x ""é"",\ny","",\n\n 007\n1,2,3,4', encoding, newline="\r\n")
    result = memql.run("query", f"{LOAD} RETURN [row.a, row.b, row.c] AS fields", "--format", "json")
    rows = [row["fields"] for row in json.loads(result.stdout)["rows"]]
    assert rows == [['x "é",\ny', "", None], [" 007", None, None], ["1", "2", "3"]]
    assert "line 5, had fewer fields" in result.stderr
    assert "line 6, had more fields" in result.stderr


def test_open_quote_is_refused_with_its_line(memql: CommandLine) -> None:
    memql.write_file("notes.csv", "text", "a", '"b', "c")
    assert "line 3 of file:///notes.csv: a quote" in memql.run("query", f"{LOAD} RETURN row").stderr


@pytest.mark.slow
def test_addresses_start_at_the_script_or_the_import_directory(memql: CommandLine) -> None:
    Path("files").mkdir()
    file = memql.write_file("files/a b.tsv", "1\t2")
    statement = r"WITH $root + 'a%20b.tsv' AS url LOAD CSV FROM (url) AS row FIELDTERMINATOR '\t' RETURN row[1]"
    memql.write_file("files/a.cql", statement)
    assert query_rows(memql, "files/a.cql", "--param", "root=file:///") == [["2"]]
    assert query_rows(memql, statement, "--param", "root=file:/", "--import-dir", "files") == [["2"]]
    assert query_rows(memql, statement, "--param", f"root={file.parent.as_uri()}/") == [["2"]]


@pytest.mark.parametrize(
    "statement",
    [
        f":auto USING PERIODIC COMMIT 4\n{LOAD} {REMEMBER}",
        f"{LOAD} CALL {{ WITH row {REMEMBER} }} IN TRANSACTIONS OF 4 ROWS",
        f":param n => 4\n{LOAD} call (row) {{ WITH (1) AS x WITH (x) {REMEMBER} }} in transactions of $n rows",
    ],
)
def test_requested_batches_are_made(memql: CommandLine, statement: str) -> None:
    assert "10 of 10 rows of notes.csv in 3 batches: 10 remembered" in memql.run("query", statement).stderr


@pytest.mark.parametrize(
    ("rest", "rows"),
    [
        ("RETURN count(*), count(row.text)", [[10, 10]]),
        ("RETURN count(DISTINCT size(row.text))", [[1]]),
        ("RETURN DISTINCT size(row.text)", [[6]]),
        ("RETURN row.text ORDER BY row.text DESC LIMIT 1", [["note 9"]]),
        ("WITH row SKIP 2 LIMIT 4 RETURN row.weight", [["0.2"], ["0.3"], ["0.4"], ["0.5"]]),
        ("WITH row WHERE row.weight > '0.1' RETURN row.weight LIMIT 1", [["0.2"]]),
        ("WITH row LIMIT 0 RETURN count(*)", [[0]]),
    ],
)
def test_batches_do_not_change_the_result(memql: CommandLine, rest: str, rows: list[list[Any]]) -> None:
    assert query_rows(memql, f"USING PERIODIC COMMIT 3 {LOAD} {rest}") == rows


@pytest.mark.parametrize("limit", ["curated_rows", "curated_steps"])
@pytest.mark.slow
def test_batch_is_halved_at_a_limit_unless_its_rows_belong_together(memql: CommandLine, limit: str) -> None:
    setting = f"--set=limits.{limit}=3"
    for clause, reason in [("WITH DISTINCT row", "DISTINCT needs"), ("OPTIONAL MATCH (:Memory)", "creates `Memory`")]:
        result = memql.run("query", f"{LOAD} {clause} {REMEMBER}", setting)
        assert result.exit_code == ExitCode.FAILED
        assert reason in result.stderr
    assert query_rows(memql, f"{LOAD} {REMEMBER}", setting) == [[10, 0, 0, 0, 0]]


def test_load_stops_at_the_wrong_row_and_continues_there(memql: CommandLine, notes: Path) -> None:
    good_text = notes.read_text("utf-8")
    notes.write_text(good_text.replace("0.6", "60"), "utf-8")
    memql.write_file("a.cypher", "REMEMBER (m:Memory {text: 'first'});", LOAD, f"  {REMEMBER}")
    result = memql.run("query", "a.cypher")
    assert result.exit_code == ExitCode.PARTLY
    for part in ("--> a.cypher:3:", "statement 2 of 2 (a.cypher:2)", "row 7 (notes.csv:8)", "--start-at 2:7"):
        assert part in result.stderr
    notes.write_text(good_text, "utf-8")
    query_rows(memql, "a.cypher", "--start-at", "2:7")
    assert read_texts(memql) == ["first", *(f"note {number}" for number in range(10))]


def test_error_points_into_the_text_as_written(memql: CommandLine) -> None:
    text = f"RETURN 1; {LOAD} CALL (row) {{ WITH 1 AS x REMEMBER (m:Memory {{text: typo}}) }} IN TRANSACTIONS"
    output = memql.run("query", text).stderr
    assert f"line 1, column {text.index('typo') + 1}\n1 | {text}" in output
    assert "at row" not in output


def test_explain_writes_nothing(memql: CommandLine) -> None:
    result = memql.run("query", f"{LOAD} {REMEMBER}; PROFILE {LOAD} {REMEMBER}", "--explain")
    assert result.exit_code == ExitCode.OK, result.output
    assert read_texts(memql) == []


def test_statement_without_effect_is_not_undone(memql: CommandLine) -> None:
    query_rows(memql, "REMEMBER (e:Entity {name: 'Ada'})")
    result = memql.run("query", "REMEMBER (e:Entity {name: 'Ada'}); REMEMBER (e:Entity {name: 'Bo'})")
    run_printed_undo(result.stderr)
    assert query_rows(memql, "MATCH (e:Entity) RETURN e.name") == [["Ada"]]


@pytest.mark.slow
def test_batch_whose_response_is_lost_is_written_once(memql: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    handle, errors = httpx.ASGITransport.handle_async_request, [httpx.ReadError("reset")]

    async def lose_response(transport: httpx.ASGITransport, request: httpx.Request) -> httpx.Response:
        response = await handle(transport, request)
        if errors and b"memqlWrite" in request.content:
            raise errors.pop()
        return response

    monkeypatch.setattr(httpx.ASGITransport, "handle_async_request", lose_response)
    result = memql.run("query", f"USING PERIODIC COMMIT 4 {LOAD} {REMEMBER}")
    assert "trying again" in result.stderr
    assert len(read_texts(memql)) == 10
    run_printed_undo(result.stderr)
    assert read_texts(memql) == []


def test_ctrl_c_finishes_the_batch(memql: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    handle = httpx.ASGITransport.handle_async_request

    async def interrupt(transport: httpx.ASGITransport, request: httpx.Request) -> httpx.Response:
        if b"memqlWrite" in request.content:
            # This is what `asyncio.run` does at Ctrl-C.
            next(task for task in asyncio.all_tasks() if "run_client" in repr(task.get_coro())).cancel()
        return await handle(transport, request)

    monkeypatch.setattr(httpx.ASGITransport, "handle_async_request", interrupt)
    assert "--start-at 1:5" in memql.run("query", f"USING PERIODIC COMMIT 4 {LOAD} {REMEMBER}").stderr
    assert len(read_texts(memql)) == 4


def test_shell_loads_files_and_runs_scripts(memql: CommandLine) -> None:
    memql.write_file("a.cypher", "REMEMBER (a:Entity {name: $name})", "", "RETURN a.name")
    result = memql.run("shell", stdin=f":param name => 'Ada'\n{LOAD}\n\n{REMEMBER};\n\\i a.cypher\n".encode())
    assert result.exit_code == ExitCode.OK, result.output
    assert "Ada" in result.stdout
    assert len(read_texts(memql)) == 10


def test_empty_line_does_not_end_create_in_the_shell() -> None:
    assert len(split_statements("CREATE (a), (b)\n\nCREATE (a)-[:KNOWS]->(b)")) == 1


@pytest.mark.slow
def test_example_of_the_guide(memql: CommandLine) -> None:
    """A second run changes nothing, so it has nothing to undo."""
    table, script = read_examples("guides/own-graph.md")[-2:]
    memql.write_file("products.csv", table)
    output = memql.run("query", memql.write_file("shop.cypher", script)).stderr
    assert "memql undo" not in memql.run("query", "shop.cypher").stderr
    assert query_rows(memql, "shop.cypher") == [["Clayworks", 2], ["Leaf & Co", 1]]
    run_printed_undo(output)
    assert query_rows(memql, "MATCH (n) RETURN count(*)") == [[0]]


def test_constraint_has_no_undo_and_stops_a_load_at_the_duplicate(memql: CommandLine) -> None:
    schema = memql.write_file("a.cypher", "CREATE CONSTRAINT FOR (n:Note) REQUIRE n.id IS UNIQUE")
    assert "memql undo" not in memql.run("query", schema).stderr
    memql.write_file("notes.csv", "id", *"abcbd")
    assert "at row 4 (notes.csv:5)" in memql.run("query", f"{LOAD} CREATE (:Note {{id: row.id}})").stderr


@pytest.mark.parametrize(("divisor", "exit_code"), [("1", ExitCode.OK), ("i - 5", ExitCode.PARTLY)])
@pytest.mark.slow
def test_all_transactions_of_a_statement_are_undone(memql: CommandLine, divisor: str, exit_code: ExitCode) -> None:
    text = f"UNWIND range(1, 5) AS i CALL (i) {{ CREATE (:Boat {{crew: 1 / ({divisor})}}) }} IN TRANSACTIONS OF 2 ROWS"
    result = memql.run("query", f":auto {text}")
    assert result.exit_code == exit_code
    run_printed_undo(result.stderr)
    assert query_rows(memql, "MATCH (n) RETURN n") == []
    assert memql.run("query", text).exit_code == exit_code


LOG = "Wind from the north; 'calm' sea. " * 150
ROWS = ", ".join(
    f'{{n: {n}, log: "{LOG}", depth: -2.0, day: date("2031-02-03"), at: datetime("2031-02-03T06:45")}}'
    for n in range(20)
)


@pytest.mark.parametrize("script", [
    f"UNWIND [{ROWS}] AS row CREATE (l:Log) SET l += row",
    f"UNWIND [{ROWS}, {{n: 10 + 10}}] AS row WITH row WHERE row.n < 20 MERGE (l:Log {{n: row.n}}) SET l += row;",
    "CREATE " + ", ".join(f"(:Log {{{row}}})" for row in ROWS[1:-1].split("}, {")),
    " ".join(f"MERGE (:Log {{{row}}})" for row in ROWS[1:-1].split("}, {")),
], ids=["unwind", "expression", "create", "merge"])  # fmt: skip
def test_statement_may_have_more_data_than_a_query(memql: CommandLine, script: str) -> None:
    Path("logs.memql").write_text(script)
    result = memql.run("query", "logs.memql")
    assert result.exit_code == ExitCode.OK, result.output[-500:]
    query = "MATCH (l:Log) RETURN count(DISTINCT l.n), max(l.log), max(toString(l.depth)), max(l.day.day + l.at.hour)"
    assert query_rows(memql, query) == [[20, LOG, "-2.0", 9]]


def test_parameter_may_have_more_data_than_a_query(memql: CommandLine) -> None:
    assert query_rows(memql, f":param numbers => {list(range(20_000))}\nRETURN size($numbers)") == [[20_000]]


def test_errors_of_a_long_statement_have_their_place(memql: CommandLine) -> None:
    result = memql.run("query", f"UNWIND [{ROWS}] AS row\nRETURN rwo")
    assert ("Q104" in result.stderr, "2 | RETURN rwo" in result.stderr) == (True, True)
    result = memql.run("query", "CREATE " + ", ".join(["(:Log)"] * 10_000))
    assert ("`query_bytes`" in result.stderr, "after UNWIND" in result.stderr) == (True, True)


def test_quick_batches_grow_and_a_bad_row_is_still_named(memql, monkeypatch):
    monkeypatch.setattr(load_csv, "BATCH_ROWS", 2)
    monkeypatch.setattr(batches, "MAX_GROWN_ROWS", 8)
    monkeypatch.setattr(batches, "TARGET_SECONDS", 1_000)
    monkeypatch.setattr(csv_files, "_CHUNK_CHARACTERS", 10)
    memql.write_file("notes.csv", "", "n", *(f"{number}\n" for number in range(1, 31)))
    assert "30 of 30 rows of notes.csv in 5 batches" in memql.run("query", f"{LOAD} CREATE (:A {{n: row.n}})").stderr

    result = memql.run("query", f"{LOAD} CREATE (:B {{n: 1 / (toInteger(row.n) - 20)}})")
    assert "at row 20 (notes.csv:41)" in result.stderr
    assert query_rows(memql, "MATCH (b:B) RETURN count(b)") == [[19]]
