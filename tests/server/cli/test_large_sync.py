"""A sync sends its files in batches, and a large one leaves its vectors to the background."""

import itertools
import json
import threading

import pytest
from typer.testing import CliRunner

from server.cli.importers import folder_sync
from server.cli.main import app
from server.cli.options import ExitCode
from server.documents.sync import writer
from tests.harness.embedding_api import WIDTH, serve_api, valid_response
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS

pytestmark = pytest.mark.slow

TENANT_NUMBERS = itertools.count()
PROGRESS = "{ documentProgress { sections sectionsWithoutVectors unreadSections } }"
SEARCH = 'query ($text: String!) { search(input: {text: $text, kinds: ["Memory"]}) { nodes { __typename } } }'


@pytest.fixture(scope="module")
def may_embed():
    """While it is cleared, the embedding API holds back the vectors of the pages."""
    event = threading.Event()
    event.set()
    return event


@pytest.fixture(scope="module")
def server(tmp_path_factory, may_embed):
    def respond(handler):
        if any("Page" in text for text in api.requests[-1].texts):
            may_embed.wait(MAX_SECONDS)
        valid_response(handler)

    with serve_api(respond) as api:
        settings = {
            "embedder": "openai",
            "embedding.base_url": api.url,
            "embedding.dimensions": WIDTH,
            "limits.document_sections": 50,
            "limits.foreground_characters": 5_000,
            "limits.write_bytes": 60_000,
            "requests.body_bytes": 60_000,
        }
        process = ServerProcess(tmp_path_factory.mktemp("data"), **settings)
        process.start()
        yield process
        process.stop()


@pytest.fixture
def tenant(server):
    name = f"shop-{next(TENANT_NUMBERS)}"
    assert CliRunner().invoke(app, ["tenants", "create", name, "--url", server.url]).exit_code == ExitCode.OK
    return name


def write_pages(folder, count, filler=""):
    for number in range(count):
        (folder / f"{number:03}.md").write_text(f"Page {number} is about kettle{number}. {filler}\n\nIt ends here.")


def sync(server, tenant, folder, *options):
    arguments = ["import", "--sync", str(folder), "--url", server.url, "--tenant", tenant, "--format", "json"]
    return CliRunner().invoke(app, [*arguments, *options])


def count_files(result, code=ExitCode.OK):
    assert result.exit_code == code, result.output
    (row,) = json.loads(result.stdout)
    return {name: row[name] for name in ("added", "changed", "unchanged", "refused") if row[name]}


def read_progress(server, tenant):
    return server.execute(PROGRESS, tenant)["documentProgress"]


def test_large_sync_returns_before_its_vectors(server, tenant, tmp_path, may_embed, monkeypatch):
    monkeypatch.setattr(writer, "FOREGROUND_CHARACTERS", 100)
    write_pages(tmp_path, 5)
    may_embed.clear()
    try:
        result = sync(server, tenant, tmp_path)
        assert count_files(result) == {"added": 5}
        assert "to follow in the background: vectors of 10 sections, then entities" in result.stderr
        assert "repeat this command with --wait" in result.stderr
        assert server.execute(SEARCH, tenant, text="kettle3")["search"]["nodes"]
    finally:
        may_embed.set()

    assert count_files(sync(server, tenant, tmp_path, "--wait")) == {"unchanged": 5}
    assert read_progress(server, tenant) == {"sections": 10, "sectionsWithoutVectors": 0, "unreadSections": 0}


def test_only_new_text_makes_a_sync_large(server, tenant, tmp_path, monkeypatch):
    write_pages(tmp_path, 5, "It boils water. " * 20)
    assert "background" not in sync(server, tenant, tmp_path).stderr
    assert read_progress(server, tenant)["sectionsWithoutVectors"] == 0

    monkeypatch.setattr(writer, "FOREGROUND_CHARACTERS", 1_000)
    for file in tmp_path.iterdir():
        file.write_text(file.read_text().replace("here", "there"))
    result = sync(server, tenant, tmp_path)
    assert count_files(result) == {"changed": 5}
    assert "background" not in result.stderr
    assert read_progress(server, tenant)["sectionsWithoutVectors"] == 0


def test_long_page_is_deferred_by_the_server(server, tenant, tmp_path, may_embed):
    write_pages(tmp_path, 1, " ".join(f"It boils {number} cups." for number in range(400)))
    may_embed.clear()
    try:
        assert "to follow in the background: vectors of" in sync(server, tenant, tmp_path).stderr
    finally:
        may_embed.set()


@pytest.mark.parametrize("count", [12, 30], ids=["write-bytes", "body-bytes"])
def test_limits_refuse_only_their_own_file(server, tenant, tmp_path, monkeypatch, count):
    monkeypatch.setattr(writer, "FOREGROUND_CHARACTERS", 0)
    write_pages(tmp_path, count, "It boils water. " * 180)
    (tmp_path / "003-long.md").write_text("A line.\n\n" * 51)

    result = sync(server, tenant, tmp_path)
    assert count_files(result, ExitCode.PARTLY) == {"added": count, "refused": 1}
    assert "003-long.md" in result.stderr


def test_links_of_a_large_unchanged_folder_are_checked_on_request(server, tenant, tmp_path, monkeypatch):
    monkeypatch.setattr(folder_sync, "MAX_RECHECKED_FILES", 2)
    write_pages(tmp_path, 3, "[[Nowhere]]")
    assert "links that lead nowhere: 3" in sync(server, tenant, tmp_path).stderr
    assert "the links were not checked again" in sync(server, tenant, tmp_path).stderr
    assert "links that lead nowhere: 3" in sync(server, tenant, tmp_path, "--links").stderr


def test_killed_server_keeps_what_it_has_acknowledged(server, tenant, tmp_path, monkeypatch):
    monkeypatch.setattr(writer, "FOREGROUND_CHARACTERS", 0)
    monkeypatch.setattr(writer, "BATCH_DOCUMENTS", 4)
    write_pages(tmp_path, 40)
    acknowledged = []
    count = writer.SyncWriter._count

    def count_and_kill(self, path, outcome):
        count(self, path, outcome)
        acknowledged.append(path)
        if len(acknowledged) == 8:
            server.kill()

    with monkeypatch.context() as patch:
        patch.setattr(writer.SyncWriter, "_count", count_and_kill)
        assert "run the same command again" in sync(server, tenant, tmp_path).stderr
    server.restart()

    stored = server.execute("{ documents(first: 40) { nodes { source sections { id } } } }", tenant)["documents"][
        "nodes"
    ]
    assert set(acknowledged) <= {document["source"] for document in stored}
    assert {len(document["sections"]) for document in stored} == {2}

    assert count_files(sync(server, tenant, tmp_path, "--wait")) == {
        "unchanged": len(stored),
        "added": 40 - len(stored),
    }
    assert read_progress(server, tenant) == {"sections": 80, "sectionsWithoutVectors": 0, "unreadSections": 0}
