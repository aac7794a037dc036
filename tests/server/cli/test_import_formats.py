"""`memql import` with the files of other programs, on real stores. `tests/unit/server/importers` tests the readers."""

import json

import pytest

from engine.model.item_names import digest_texts
from server.cli.options import ExitCode
from tests.harness.clients.command_line import counts
from tests.harness.clients.command_line import memql as memql_fixture
from tests.harness.document_files import create_samples
from tests.harness.import_samples import SAMPLES, TELEGRAM_CHAT, build, to_bytes

memql = memql_fixture


def write(memql, name, content):
    path = memql.folder / "files" / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(build(name, content))
    return path


def add_counts(rows):
    return tuple(map(sum, zip(*map(counts, rows), strict=True)))


@pytest.mark.slow
def test_every_format_is_imported_once_and_can_be_erased(memql):
    for index, (name, content) in enumerate(SAMPLES.items()):
        write(memql, f"{index}/{name}", content)
    arguments = (memql.folder / "files", "--time-zone", "Europe/Lisbon")
    assert add_counts(memql.import_files(*arguments)) == (38, 0, 0)
    assert add_counts(memql.import_files(*arguments)) == (0, 34, 0)  # The agents' 4 calls and results are skipped.
    query = "MATCH (e:Event) WHERE e.author = 'Ben Okafor' RETURN e.valid_from AS time"
    assert memql.run("query", query, "--format", "csv").stdout == "time\n2026-05-14T08:00:00Z\n"
    assert memql.run("erase", "--import", *arguments, "--yes").exit_code == ExitCode.OK
    assert json.loads(memql.run("query", "MATCH (e:Event) RETURN e", "--format", "json").stdout)["rows"] == []


def test_documents_and_mail_are_imported_once(memql):
    paths = [write(memql, name, content) for name, content in create_samples().items()]
    assert add_counts(memql.import_files(*paths)) == (7, 0, 0)
    assert add_counts(memql.import_files(memql.folder / "files")) == (0, 7, 0)


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--sync",)])
def test_imported_files_have_subjects_and_links(memql, options):
    write(memql, "apps/billing.html", "<h1>Billing service</h1><p>Ask <a href='../teams/payments.html'>them</a>.")
    write(
        memql,
        "teams/payments.md",
        "---\ntitle: Payments team\n---\n  We own [[billing|it]].\n\nOr the billing service.",
    )
    assert memql.run("import", *options, memql.folder / "files").exit_code == ExitCode.OK

    def query(text):
        result = memql.run("query", f"{text} ORDER BY name", "--format", "json")
        return [[*row.values()] for row in json.loads(result.stdout)["rows"]]

    words = "substring(m.text, r.start, r.end - r.start)"
    links = query(f"MATCH (m)-[r:LINKS_TO]->(d) RETURN d.name AS name, {words} AS words")
    assert links == [["Billing service", "it"], ["Payments team", "them"]]
    mentions = query("MATCH (m)-[:MENTIONS]->(e)<-[:ABOUT]-(:Stream) RETURN e.name AS name, count(m) AS n")
    assert mentions == [["Billing service", 2], ["Payments team", 1]]


@pytest.mark.slow
def test_sync_adopts_an_imported_document(memql):
    memql.import_files(write(memql, "returns.html", "<p>Return it within 30 days."))
    write(memql, "returns.html", "<p>Return it within 14 days.")
    assert memql.run("import", "--sync", "--adopt", memql.folder / "files").exit_code == ExitCode.OK
    result = memql.run("query", "MATCH (e:Event) RETURN e.content AS text", "--format", "csv")
    assert result.stdout == "text\nReturn it within 14 days.\n"


@pytest.mark.slow
def test_note_that_0_2_0_imported_is_known_and_unchanged(memql):
    """Its events have no role, and no brackets in their inline code."""
    events = [
        {"stream": "a", "content": each, "externalKey": f"import:{digest_texts('a', each)}"}
        for each in ("Tin.", "`a1`")
    ]
    memql.import_files(memql.write_file("earlier.jsonl", *events))
    path = write(memql, "a.md", "Tin.\n\n`a[[1]]`")
    for options in ([], ["--strict"]):
        result = memql.run("import", path, *options, "--no-wait", "--format", "json")
        assert counts(json.loads(result.stdout)[0]) == (0, 2, 0)
        assert "change" not in result.stderr
    assert memql.run("erase", "--import", path, "--yes").exit_code == ExitCode.OK
    assert json.loads(memql.run("query", "MATCH (e:Event) RETURN e", "--format", "json").stdout)["rows"] == []


def test_only_what_was_said_becomes_a_memory(memql):
    """In a file of single messages, and in one of conversations."""
    messages = [
        {"role": "user", "content": [{"type": "text", "text": "What does tin cost?"}]},
        {"role": "assistant", "content": None, "tool_calls": [{"function": {"name": "price", "arguments": "{}"}}]},
        {"role": "tool", "tool_call_id": "c1", "content": "Tin costs 14 euros a sheet."},
    ]
    paths = memql.write_file("single.jsonl", *messages), memql.write_file("whole.jsonl", {"messages": messages})
    assert memql.run("import", *paths, "--wait").exit_code == ExitCode.OK
    texts = memql.run("query", "MATCH (m:Memory) RETURN m.text AS text", "--format", "csv").stdout.splitlines()
    assert texts == ["text", "What does tin cost?", "What does tin cost?"]


def test_other_speakers_give_no_facts_about_the_importing_user(memql):
    cues = ["Eva Lind (she/her): I am allergic to fish.", "I live in Oslo.", "Guest: I live in Rome."]
    write(memql, "call.srt", "".join(f"00:00:0{n},000 --> 00:00:0{n},900\n{cue}\n\n" for n, cue in enumerate(cues)))
    write(memql, "chat.md", "**User:** I live in Porto.\n\n**Assistant:** I work at Kestrel.\n")
    assert memql.run("import", memql.folder / "files", "--wait").exit_code == ExitCode.OK
    facts = memql.run("query", "MATCH (f:Fact) RETURN f.text", "--format", "csv").stdout.splitlines()
    assert [fact for fact in facts if "user" in fact] == ["The user lives in Porto"]
    assert "Eva Lind is allergic to fish" in facts


@pytest.mark.slow
def test_later_export_with_an_edited_message_adds_only_the_new_one(memql):
    """With --strict too, where the server refuses a whole batch."""
    memql.import_files("-", stdin=to_bytes(TELEGRAM_CHAT))
    *messages, last = TELEGRAM_CHAT["messages"]
    path = write(
        memql, "later.json", {**TELEGRAM_CHAT, "messages": [*messages, {**last, "text": "Sold."}, {**last, "id": 4}]}
    )
    result = memql.run("import", path, "--strict", "--no-wait", "--format", "json")
    assert counts(json.loads(result.stdout)[0]) == (1, 2, 0)
    assert "skipped system messages: 1; changes to messages that were imported before: 1" in result.stderr
    assert counts(memql.import_files(path)[0]) == (0, 3, 0)


def test_dry_run_asks_for_what_is_missing_and_then_shows_the_first_records(memql):
    path = write(memql, "chat.txt", "04/05/26, 09:00 - Ben: \x1b[2J[bold]Tin?\n04/05/26, 09:01 - Ben left\n")
    result = memql.run("import", path, "--dry-run")
    assert result.exit_code == ExitCode.PARTLY
    assert ["--date-order" in result.stderr, "--time-zone" in result.stderr] == [True, True]
    result = memql.run("import", path, "--dry-run", "--date-order", "dmy", "--time-zone", "+02:00")
    assert result.stdout.splitlines()[:2] == [
        f"{path}: WhatsApp chat: 1 event in 1 stream", "  chat · 2026-05-04T09:00:00+02:00 · Ben · ␛[2J[bold]Tin?",
    ]  # fmt: skip
    remarks = f"{path}: skipped system messages: 1\n  system messages, such as {path}:2: Ben left\n"
    assert (result.exit_code, result.stderr) == (ExitCode.OK, remarks)
    assert not memql.data.exists()


def test_wrong_option_is_a_usage_error(memql):
    for option, value in (("--from", "word"), ("--encoding", "base64"), ("--date-order", "dym")):
        result = memql.run("import", "-", option, value)
        assert (result.exit_code, option in result.stderr) == (ExitCode.USAGE, True)
