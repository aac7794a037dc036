"""The commands `search`, `query` and `show`: their output in each format, their error messages, and the same results
with and without a running server."""

import csv
import io
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from typer.testing import CliRunner, Result

from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Command, EventInput, Link, NameEntity, RecordEvents, Remember
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from memql.types.values import instant, parse_instant
from server.cli.main import app
from server.cli.options import ExitCode
from server.cli.output import replace_control_characters
from tests.harness.repository import ROOT
from tests.harness.servers.serve_command import run_server

LOCAL = Principal("local", admin=True)
SENTENCE = "No coffee for me, thanks, I only drink sencha."


def parse_time(text: str) -> Any:
    time = parse_instant(text)
    assert isinstance(time, int)
    return instant(time)


class Workspace:
    """A data directory with two events, in which Ada and Ben say something, and memories. Consolidation also turns what
    they say into memories."""

    def __init__(self, data: Path) -> None:
        self.data = data
        with (
            closing(TenantRegistry(data, Environment(SystemClock(), Limits(), consolidate=True))) as tenants,
            tenants.use("default") as tenant,
        ):
            assert isinstance(tenant, Tenant)
            self.event_id, self.other_event_id = self._write(
                tenant,
                RecordEvents(
                    stream="kitchen",
                    events=(
                        EventInput(
                            content=SENTENCE, author="Ada", external_key="k/1", occurred_at=parse_time("2026-03-14")
                        ),
                        EventInput(content="Slate is too heavy.", author="Ben", external_key="k/2"),
                    ),
                ),
            ).ids
            (self.entity_id,) = self._write(tenant, NameEntity(name="Ada Lovelace", aliases=("Ada",))).ids
            self.receipt = self._write(
                tenant,
                Remember(
                    text="Ada drinks green tea", valid_from=parse_time("2026-03-14"), tags=("drinks",),
                    links=(
                        Link(kind="DERIVED_FROM", target=self.event_id), Link(kind="MENTIONS", target=self.entity_id),
                    ),
                ),
            )  # fmt: skip
            (self.memory_id,) = self.receipt.ids
            self._write(tenant, Remember(text="Roofs of slate need strong beams"))

    def _write(self, tenant: Tenant, command: Command) -> Receipt:
        receipt = tenant.write_sync(command, LOCAL)
        assert isinstance(receipt, Receipt), receipt
        return receipt

    def run(self, *arguments: str, stdin: str | None = None) -> Result:
        return CliRunner().invoke(app, [*arguments, "--data", str(self.data)], input=stdin)

    def run_json(self, *arguments: str) -> Any:
        """Run a command that must succeed, and return its JSON output."""
        result = self.run(*arguments, "--format", "json")
        assert result.exit_code == ExitCode.OK, result.output
        return json.loads(result.stdout)

    def run_csv(self, *arguments: str) -> list[dict[str, str]]:
        """Run a command that must succeed, and return the rows of its CSV output."""
        result = self.run(*arguments, "--format", "csv")
        assert result.exit_code == ExitCode.OK, result.output
        return list(csv.DictReader(io.StringIO(result.stdout)))


@pytest.fixture
def workspace(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Workspace:
    for name in [name for name in os.environ if name.startswith("MEMQL_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("MEMQL_EMBEDDER", "none")
    return Workspace(tmp_path / "data")


# search


@pytest.mark.slow
def test_search_returns_source_event(workspace: Workspace) -> None:
    """Without an embedder, a notice says that only the text was searched."""
    result = workspace.run_json("search", "green tea", "--first", "1")
    (hit,) = result["hits"]
    assert (hit["rank"], hit["id"], hit["kind"], hit["text"]) == (
        1,
        workspace.memory_id,
        "Memory",
        "Ada drinks green tea",
    )
    (source,) = hit["sources"]
    assert (source["id"], source["key"], source["stream"], source["text"]) == (
        workspace.event_id,
        "k/1",
        "kitchen",
        SENTENCE,
    )
    assert (result["text"], result["embedder"]) == ("green tea", "none")
    assert result["position"] >= workspace.receipt.position
    assert any("found by words alone" in notice for notice in result["notices"])
    assert "explanation" not in hit


def test_search_prints_table(workspace: Workspace) -> None:
    """It has the facts that the source event tells. Standard error says how the hits were found."""
    result = workspace.run("search", "green tea")
    assert result.exit_code == ExitCode.OK
    head, row = result.stdout.splitlines()
    assert head.split() == ["rank", "score", "relevance", "when", "who", "text", "source", "facts"]
    pattern = r" +1 +[\d.]+ +[\d.]+ +2026-03-14 00:00:00 +Ada +Ada drinks green tea +k/1 +Ada.* drinks sencha"
    assert re.fullmatch(pattern, row)
    assert "by words alone, at position" in result.stderr


@pytest.mark.slow
def test_search_prints_the_passage_that_matches(workspace: Workspace) -> None:
    text = "It rained all day. " * 200 + "In the attic, Mia practises the cello."
    workspace.run_json("query", "REMEMBER (m:Memory {text: $text})", "--param", f"text={text}")
    hit, *_ = workspace.run_json("search", "who practises the cello?")["hits"]
    assert hit["text"].endswith("Mia practises the cello.")
    assert len(hit["text"]) < 600


@pytest.mark.slow
def test_context_prints_only_the_text_for_a_prompt(workspace: Workspace) -> None:
    """Notes are on stderr, so that the output can be a part of a prompt."""
    result = workspace.run("context", "green tea", "--max-tokens", "60")
    _, *lines = result.stdout.splitlines()
    assert result.exit_code == ExitCode.OK
    assert lines == ["[1] Ada drinks green tea", "[2] Ada: No coffee for me, thanks, I only drink sencha."]
    assert "2 hits, about" in result.stderr
    assert workspace.run_json("context", "green tea")["hits"][0]["node"]["id"] == workspace.memory_id


@pytest.mark.slow
def test_search_explains_scores(workspace: Workspace) -> None:
    """With --explain there is a row for each signal of each hit."""
    (row,) = workspace.run_csv("search", "green tea")
    assert (row["rank"], row["who"], row["source"]) == ("1", "Ada", "k/1")
    score_rows = workspace.run_csv("search", "green tea", "--explain")
    assert [part["signal"] for part in score_rows] == ["text", "stream", "names", "question"]
    assert {"raw", "signal_rank", "weight", "normalized", "share", "text"} <= score_rows[0].keys()
    (hit,) = workspace.run_json("search", "green tea", "--explain")["hits"]
    assert hit["explanation"][0]["signal"] == "TEXT"
    assert "signal_rank" in workspace.run("search", "green tea", "--explain").stdout


@pytest.mark.slow
def test_search_takes_weights_and_a_minimum_relevance(workspace: Workspace) -> None:
    """A word that no text has lowers the relevance."""
    (hit,) = workspace.run_json("search", "green zeppelins", "--min-relevance", "0")["hits"]
    (better_hit,) = workspace.run_json("search", "green tea", "--min-relevance", "0")["hits"]
    assert 0 < hit["relevance"] < 0.8 < better_hit["relevance"]
    assert workspace.run_json("search", "green zeppelins", "--min-relevance", "0.8")["hits"] == []
    assert workspace.run_json("search", "green tea", "--weight", "text=0")["hits"] == []
    for option, value in (("--weight", "words=1"), ("--weight", "text=nan"), ("--min-relevance", "nan")):
        result = workspace.run("search", "green tea", option, value)
        assert (result.exit_code, option in result.output) == (ExitCode.USAGE, True), value


@pytest.mark.slow
def test_search_at_earlier_position_or_time(workspace: Workspace) -> None:
    """--as-of restricts what was recorded, --valid-at what was true, and --kind the kinds of items."""
    earlier_position = str(workspace.receipt.position - 1)
    assert workspace.run_json("search", "green tea", "--as-of", earlier_position)["hits"] == []
    assert workspace.run_json("search", "green tea", "--as-of", "2026-01-01")["hits"] == []
    assert workspace.run_json("search", "green tea", "--valid-at", "2026-01-01")["hits"] == []
    hit, *_ = workspace.run_json("search", "sencha", "--kind", "Event", "--as-of", earlier_position)["hits"]
    assert hit["id"] == workspace.event_id
    assert workspace.run_json("search", "sencha", "--as-of", earlier_position)["hits"] == []
    hit, *_ = workspace.run_json("search", "sencha")["hits"]
    assert (hit["text"], hit["who"], hit["sources"][0]["id"]) == (SENTENCE, "Ada", workspace.event_id)


@pytest.mark.slow
def test_search_without_hits_succeeds(workspace: Workspace) -> None:
    result = workspace.run("search", "zeppelins")
    assert (result.exit_code, result.stdout) == (ExitCode.OK, "")
    assert "nothing was found" in result.stderr
    assert (
        workspace.run("search", "zeppelins", "--format", "csv").stdout
        == "rank,score,relevance,when,who,text,source,facts\n"
    )


# query


@pytest.mark.slow
def test_query_prints_each_format(workspace: Workspace) -> None:
    """A table summarizes an item; JSON and CSV contain all of its properties."""
    text = (
        "MATCH (m:Memory)-[:DERIVED_FROM]->(e:Event) WHERE m.text CONTAINS 'green' "
        "RETURN m, e.author AS who, 1 + 1 AS two"
    )
    result = workspace.run("query", text)
    assert result.exit_code == ExitCode.OK, result.output
    head, row = result.stdout.splitlines()
    assert head.split() == ["m", "who", "two"]
    assert row.split() == ["Memory", workspace.memory_id, *"Ada drinks green tea Ada 2".split()]
    data = workspace.run_json("query", text)
    assert [column["name"] for column in data["columns"]] == ["m", "who", "two"]
    (json_row,) = data["rows"]
    assert (json_row["m"]["id"], json_row["m"]["text"], json_row["two"]) == (
        workspace.memory_id,
        "Ada drinks green tea",
        2,
    )
    (csv_row,) = workspace.run_csv("query", text)
    assert json.loads(csv_row["m"])["id"] == workspace.memory_id
    assert (csv_row["who"], csv_row["two"]) == ("Ada", "2")


@pytest.mark.slow
def test_query_parameters_from_options_and_file(workspace: Workspace, tmp_path: Path) -> None:
    """A value that is not JSON is text. An option takes precedence over the file."""
    text = "MATCH (e:Event) WHERE e.author = $who RETURN e.external_key AS key, $n AS n"
    (row,) = workspace.run_json("query", text, "--param", "who=Ben", "--param", "n=[1, 2]")["rows"]
    assert row == {"key": "k/2", "n": [1, 2]}
    file = tmp_path / "params.json"
    file.write_text('{"who": "Ben", "n": "5"}')
    (row,) = workspace.run_json("query", text, "--params", str(file), "--param", "who=Ada")["rows"]
    assert row == {"key": "k/1", "n": "5"}
    file.write_text("[]")
    assert workspace.run("query", text, "--params", str(file)).exit_code == ExitCode.USAGE
    assert workspace.run("query", text, "--param", "who").exit_code == ExitCode.USAGE


def test_query_text_from_file_and_stdin(workspace: Workspace, tmp_path: Path) -> None:
    file = tmp_path / "count.memql"
    file.write_text("MATCH (e:Event)\nRETURN count(e) AS n\n")
    assert workspace.run_json("query", str(file))["rows"] == [{"n": 2}]
    result = workspace.run("query", "-", "--format", "csv", stdin="MATCH (e:Event) RETURN count(e) AS n")
    assert result.stdout == "n\n2\n"
    assert workspace.run("query", str(tmp_path / "none.memql")).exit_code == ExitCode.USAGE


@pytest.mark.slow
def test_explain_prints_only_the_plan(workspace: Workspace) -> None:
    text = "MATCH (e:Event) RETURN count(e) AS n"
    assert "Scan (e:Event)" in workspace.run("query", text, "--explain").stdout
    assert "Scan (e:Event)" in workspace.run_json("query", text, "--explain")["plan"]
    tree = workspace.run_json("query", text, "--explain")["plan_tree"]
    while "children" in tree:
        (tree,) = tree["children"]
    assert (tree["operator"], tree["detail"], tree["engine"], tree["time"]) == (
        "Scan", "(e:Event)", "columns", "now"
    )  # fmt: skip
    assert any("Scan (e:Event)" in row["plan"] for row in workspace.run_csv("query", f"explain {text}", "--explain"))


def test_query_error_shows_location(workspace: Workspace) -> None:
    """A caret marks the misspelt name, and a hint suggests the right one."""
    result = workspace.run("query", "MATCH (e:Evnt) RETURN e")
    assert result.exit_code == ExitCode.FAILED
    assert result.stdout == ""
    assert "1 | MATCH (e:Evnt) RETURN e\n  |          ^^^^" in result.stderr
    assert "did you mean `Event`?" in result.stderr


# show


def test_show_prints_item_with_provenance(workspace: Workspace) -> None:
    """The output has the text of the item, who recorded it, the events that it was derived from, and its relations."""
    result = workspace.run("show", workspace.memory_id)
    assert result.exit_code == ExitCode.OK, result.output
    assert result.stdout.startswith(f"Memory {workspace.memory_id}, version 1\n  Ada drinks green tea\n")
    assert f"by local (remember), position {workspace.receipt.position}" in result.stdout
    assert f"└── Event {workspace.event_id} in `kitchen` [k/1]: Ada, 2026-03-14 00:00:00: “{SENTENCE}”" in result.stdout
    assert "2 relations" in result.stdout
    assert f"--> MENTIONS Entity {workspace.entity_id}" in result.stdout


@pytest.mark.slow
def test_show_prints_facts_about_an_entity(workspace: Workspace) -> None:
    """They are not repeated among its relations."""
    (row,) = workspace.run_json("query", "MATCH (:Fact)-[:SUBJECT]->(e) RETURN e.id AS id")["rows"]
    lines = workspace.run("show", row["id"]).stdout.splitlines()
    start = lines.index("1 facts")
    assert lines[start + 1].endswith("drinks sencha”")
    assert not [line for line in lines if "<-- SUBJECT" in line]


@pytest.mark.slow
def test_show_and_context_begin_with_the_profile(workspace: Workspace) -> None:
    (row,) = workspace.run_json("query", "MATCH (:Fact)-[:SUBJECT]->(e) RETURN e.id AS id")["rows"]
    _, _, _, title, line, *_ = workspace.run("show", row["id"]).stdout.splitlines()
    assert title == "Preferences"
    assert "drinks sencha ← “" in line
    lines = workspace.run("context", "zeppelins", "--profile-of", row["id"]).stdout.splitlines()
    assert lines[-1].startswith("[P1] Ada")
    assert "there is no profile" in workspace.run("context", "zeppelins", "--profile").stderr, "Ada and Ben both write"


@pytest.mark.slow
def test_consolidate_finds_no_fact_twice(workspace: Workspace) -> None:
    for option in ([], ["--dry-run"]):
        result = workspace.run("consolidate", *option)
        assert (result.exit_code, result.stdout) == (ExitCode.OK, "")
        assert "2 events read, 0 facts" in result.stderr


@pytest.mark.slow
def test_show_prints_json_and_csv(workspace: Workspace) -> None:
    """CSV has a row for the item, for each source and for each relation."""
    data = workspace.run_json("show", workspace.memory_id)
    assert [source["id"] for source in data["sources"]] == [workspace.event_id]
    assert data["provenance"]["derivedFrom"][0]["id"] == workspace.event_id
    rows = workspace.run_csv("show", workspace.memory_id)
    assert [(row["as"], row["id"]) for row in rows] == [
        ("item", workspace.memory_id),
        ("derived from", workspace.event_id),
        ("to DERIVED_FROM", workspace.event_id),
        ("to MENTIONS", workspace.entity_id),
    ]


@pytest.mark.slow
def test_show_accepts_event_key_and_relation_id(workspace: Workspace) -> None:
    """`search` prints the external keys of events. A relation is shown with its source and its target."""
    result = workspace.run("show", "k/1")
    assert result.stdout.startswith(f"Event {workspace.event_id}, version 1\n  {SENTENCE}\n")
    assert "no sources" in result.stdout
    assert f"<-- DERIVED_FROM Memory {workspace.memory_id}" in result.stdout
    relation_id = workspace.run_json("show", workspace.memory_id)["relations"]["edges"][0]["node"]["id"]
    result = workspace.run("show", relation_id)
    assert result.stdout.startswith(f"DERIVED_FROM {relation_id}, weight 1")
    assert f"from  Memory {workspace.memory_id}" in result.stdout
    assert f"to    Event {workspace.event_id}" in result.stdout
    assert [row["as"] for row in workspace.run_csv("show", relation_id)] == ["relation", "source", "target"]


@pytest.mark.slow
def test_show_fails_for_unknown_id(workspace: Workspace) -> None:
    """The command also fails for a position at which the item didn't exist yet."""
    result = workspace.run("show", "mem_none")
    assert result.exit_code == ExitCode.FAILED
    assert "NOT_FOUND" in result.stderr
    assert "`mem_none`" in result.stderr
    assert workspace.run("show", workspace.memory_id, "--as-of", "1").exit_code == ExitCode.FAILED


# streams


@pytest.mark.slow
def test_streams_lists_activity(workspace: Workspace) -> None:
    """The table has a key for `show`, and JSON also the ID."""
    result = workspace.run("streams")
    head, row = result.stdout.splitlines()
    assert head.split() == ["stream", "name", "owner", "events", "from", "to"]
    assert row.split()[:4] == ["kitchen", "kitchen", "local", "2"]
    (stream,) = workspace.run_json("streams", "--first", "1")
    assert (stream["externalKey"], stream["eventCount"]) == ("kitchen", 2)
    assert workspace.run("show", "kitchen").stdout.startswith(f"Stream {stream['id']}, version 1")
    assert workspace.run_json("streams", "--as-of", "2020-01-01") == []


# With a running server


@pytest.fixture
def server(workspace: Workspace) -> Iterator[str]:
    """Run `memql serve` on the same directory, and yield its URL."""
    with run_server(workspace.data) as url:
        yield url


@pytest.mark.slow
def test_commands_use_running_server(workspace: Workspace, server: str, tmp_path: Path) -> None:
    """Commands find the server by the data directory, or by --url."""
    data = workspace.run_json("search", "green tea")
    assert data["hits"][0]["id"] == workspace.memory_id
    assert workspace.run_json("query", "MATCH (e:Event) RETURN count(e) AS n")["rows"] == [{"n": 2}]
    assert workspace.run("show", workspace.memory_id).exit_code == ExitCode.OK
    remote_result = CliRunner().invoke(
        app, ["search", "green tea", "--url", server, "--data", str(tmp_path / "none"), "--format", "json"]
    )
    assert json.loads(remote_result.stdout)["hits"][0]["id"] == workspace.memory_id
    assert not (tmp_path / "none").exists()
    other_tenant = workspace.run("search", "tea", "--tenant", "other")
    assert other_tenant.exit_code == ExitCode.FAILED
    assert "NOT_FOUND at tenant" in other_tenant.stderr
    assert "`other`" in other_tenant.stderr
    assert workspace.run("verify").exit_code == ExitCode.OK


@pytest.mark.slow
def test_command_for_a_server_starts_and_ends_quickly(server: str) -> None:
    """It imports no store, no web server and no GraphQL, and ends without freeing its memory. Its output and exit code
    are complete."""
    heavy = re.compile(r"\| +(kuzu|lancedb|tantivy|strawberry|graphql|uvicorn|starlette|numpy|pyarrow)$", re.MULTILINE)
    for query, code, output in (("UNWIND range(1, 5000) AS n RETURN n", 0, "\n5000\n"), ("RETURN", 1, "")):
        command = [sys.executable, "-X", "importtime", "-m", "server.cli", "query", query, "--url", server]
        process = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
        assert (process.returncode, process.stdout[-6:]) == (code, output), process.stderr
        assert not heavy.findall(process.stderr)


def test_unreachable_server_is_reported(workspace: Workspace) -> None:
    for url, code in (("http://127.0.0.1:9", "UNREACHABLE"), ("ftp://x", "BAD_URL")):
        result = workspace.run("search", "tea", "--url", url)
        assert result.exit_code == ExitCode.FAILED
        assert code in result.stderr
        assert url in result.stderr


def test_control_characters_are_replaced() -> None:
    """Stored text must not be able to control the terminal."""
    assert replace_control_characters("a\x1b[2Jb\x9b\n\u200d") == "a␛[2Jb�\n\u200d"


@pytest.mark.parametrize(
    "command",
    ["serve", "import", "search", "query", "show", "streams", "verify", "recover", "rebuild", "settings", "schema",
     "tenants list", "tenants delete", "embedder install", "embedder status", "embedder try", "model try", "context"],
)  # fmt: skip
def test_help_of_every_command_has_example(command: str) -> None:
    result = CliRunner().invoke(app, [*command.split(), "--help"], env={"COLUMNS": "200", "TERM": "dumb"})
    assert result.exit_code == ExitCode.OK
    assert f"memql {command}" in result.stdout.partition("Usage:")[2].partition("\n")[2]


@pytest.mark.slow
def test_query_runs_statement_that_writes(workspace: Workspace) -> None:
    """With --explain it shows what would change, and writes nothing."""
    clause = "CORRECT m SET m.text = 'Ada drinks sencha' BECAUSE 'typo' RETURN m.text AS says"
    arguments = ("query", f"MATCH (m:Memory {{id: $id}}) {clause}", "--param", f"id={workspace.memory_id}")
    preview = workspace.run(*arguments, "--explain")
    assert "1 corrected" in preview.stdout
    assert '"Ada drinks green tea" → "Ada drinks sencha"' in preview.stdout
    result = workspace.run(*arguments)
    assert result.exit_code == ExitCode.OK, result.output
    assert "Ada drinks sencha" in result.stdout
    assert "written at position" in result.stderr
    data = workspace.run_json("query", "MATCH (m:Memory) FORGET m")
    assert data["rows"] == [
        {"remembered": 0, "linked": 0, "corrected": 0, "superseded": 0, "forgotten": data["rows"][0]["forgotten"]}
    ]
    assert data["receipt"]["position"] == data["position"]
    assert data["rows"][0]["forgotten"] >= 2
    output = workspace.run("show", workspace.memory_id).stdout
    assert "version 2, retired" in output
    assert "version 1: until" in output
    assert "by local (typo)" in output
    assert "text: Ada drinks green tea" in output
