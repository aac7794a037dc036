"""`memql import --sync`: the documents follow the files of their folder, and nothing else is ever ended."""

import errno
import os
import signal

import pytest

import memql as client
from server.cli.importers.folder_sync import PRINTED_LINKS
from server.cli.options import ExitCode
from server.documents.sync.writer import BATCH_DOCUMENTS
from tests.harness.clients.command_line import counts, start_command
from tests.harness.clients.command_line import memql as memql_fixture
from tests.harness.clients.operations import mutate
from tests.harness.document_files import create_pdf, draw
from tests.harness.waiting import MAX_SECONDS

memql = memql_fixture

RETURNS = "# Returns\n\nGoods can be returned within {} days.\n\nKeep the receipt.\n"


def write(memql, files, name="policies"):
    for path, text in files.items():
        (memql.folder / name / path).parent.mkdir(parents=True, exist_ok=True)
        (memql.folder / name / path).write_text(text)
    return memql.folder / name


def sync(memql, *arguments, code=ExitCode.OK):
    """Return the counts of files that are not 0."""
    (row,) = memql.import_files("--sync", *arguments, code=code)
    return {name: row[name] for name in ("added", "adopted", "changed", "unchanged", "removed", "refused") if row[name]}


def list_texts(memql):
    result = memql.run("query", "MATCH (e:Event) RETURN e.content AS text LIMIT 1000", "--format", "csv")
    return sorted(result.stdout.splitlines()[1:])


@pytest.mark.slow
def test_changed_policy_replaces_the_old_one_and_names_the_outdated_answer(memql):
    folder, question = write(memql, {"returns.md": RETURNS.format(30)}), "When can goods be returned?"
    with client.open(memql.data) as db:
        sync(memql, folder, "--domain", "organization")
        ann = db.user("ann")
        context = ann.context(question)
        assert "30 days" in context.text
        context.answered("Within 30 days.")
        write(memql, {"returns.md": RETURNS.format(14)})
        result = memql.run("import", "--sync", folder, "--wait")
        (answer,) = ann.answers(outdated=True)
        assert result.stderr.splitlines() == [
            "returns.md: changed",
            "sections: 1 added, 1 kept, 1 removed",
            f"outdated answer {answer.id}: {question} → Within 30 days.",
        ]
        text = db.user("bob").context(question).text
        assert ("14 days" in text, "30 days" in text) == (True, False)


@pytest.mark.slow
def test_each_change_is_counted_and_a_dry_run_makes_none(memql):
    folder = write(memql, {"a.md": "Tin.", "b.md": "Slate.", "c/d.md": "Nails.", "e.md": "Tar."})
    assert sync(memql, folder, "--dry-run") == sync(memql, folder) == {"added": 4}
    write(memql, {"b.md": "Tiles.", "e.md": "", "f.md": "Glue."})
    (folder / "c/d.md").unlink()
    expected = {"added": 1, "changed": 1, "unchanged": 1, "removed": 2}
    assert sync(memql, folder, "--dry-run") == sync(memql, folder) == expected
    assert sync(memql, write(memql, {"c/d.md": "Nails."})) == {"added": 1, "unchanged": 3}
    assert list_texts(memql) == ["Glue.", "Nails.", "Tiles.", "Tin."]


@pytest.mark.slow
def test_always_is_set_kept_and_ended(memql):
    folder = write(memql, {"a.md": "Tin."})
    with client.open(memql.data) as db:
        sync(memql, folder)
        write(memql, {"b.md": "Slate."})
        assert sync(memql, folder, "--always", "--dry-run") == {"added": 1, "changed": 1}
        assert sync(memql, folder, "--always") == {"added": 1, "changed": 1}
        assert sync(memql, folder, "--always") == {"unchanged": 2}

        assert sync(memql, write(memql, {"b.md": "Tiles."})) == {"changed": 1, "unchanged": 1}
        assert [(each.always, each.version) for each in db.documents()] == [(True, 1), (True, 2)]

        assert sync(memql, folder, "--no-always") == {"changed": 2}
        assert not any(each.always for each in db.documents())


@pytest.mark.slow
def test_files_with_one_name_stay_apart(memql):
    memql.import_files(memql.write_file("talk.jsonl", {"content": "Hello.", "role": "user"}))
    first = write(memql, {"a.md": "Tin.", "a.txt": "Slate.", "talk.md": "Tar."})
    assert sync(memql, first) == {"added": 3}
    assert counts(memql.import_files(first)[0]) == (0, 3, 0)
    assert sync(memql, write(memql, {"a.md": "Nails."}, "other/policies")) == {"added": 1}
    assert sync(memql, first, "--owner", "ann") == {"added": 3}
    (first / "a.md").unlink()
    assert sync(memql, first) == {"unchanged": 2, "removed": 1}
    assert list_texts(memql) == ["Hello.", "Nails.", "Slate.", "Slate.", "Tar.", "Tar.", "Tin."]


def test_note_and_pdf_with_one_name_replace_their_common_stream(memql):
    folder = write(memql, {"a.md": "Tin."})
    (folder / "a.pdf").write_bytes(create_pdf(draw("Slate is heavy.", 500)))
    memql.import_files(folder)
    (folder / "a.pdf").write_bytes(create_pdf(draw("Slate is dark.", 500)))
    assert sync(memql, folder, "--adopt") == {"adopted": 1, "added": 1}
    assert list_texts(memql) == ["Slate is dark.", "Tin."]


@pytest.mark.slow
def test_what_cannot_be_read_ends_nothing(memql, monkeypatch):
    folder = write(memql, {"a.md": "Tin.", "b.md": "Slate.", "c.md": "Tar.", "closed/d.md": "Nails."})
    sync(memql, folder)
    (folder / "b.md").write_bytes("Шифер".encode("cp1251"))
    (folder / "c.md").write_bytes(bytes(100))

    def scan_unless_closed(path, scan=os.scandir):
        if str(path).endswith("closed"):
            raise PermissionError(errno.EACCES, "Permission denied", path)
        return scan(path)

    with monkeypatch.context() as patch:  # Permissions don't stop root.
        patch.setattr(os, "scandir", scan_unless_closed)
        assert sync(memql, folder, code=ExitCode.PARTLY) == {"unchanged": 1, "refused": 3}
    assert "STRICT" in memql.run("import", "--sync", write(memql, {"a.md": "Zinc."}), "--strict").stderr
    folder.rename(memql.folder / "elsewhere")
    result = memql.run("import", "--sync", write(memql, {"chat.md": "User: Tin?\nAssistant: Yes."}))
    assert (result.exit_code, "need an import without --sync" in result.stderr) == (ExitCode.USAGE, True)
    assert list_texts(memql) == ["Nails.", "Slate.", "Tar.", "Tin."]


@pytest.mark.slow
def test_moved_folder_and_other_domain_make_no_second_version(memql):
    sync(memql, folder := write(memql, {"a.md": "Tin."}))
    assert "cannot be changed" in memql.run("import", "--sync", folder, "--domain", "organization").stderr
    moved = folder.rename(memql.folder / "moved")
    assert "MOVED_FOLDER" in memql.run("import", "--sync", moved).stderr
    assert sync(memql, moved, "--collection", folder) == {"unchanged": 1}


@pytest.mark.slow
def test_sync_adopts_a_plain_import_which_then_adds_nothing(memql):
    folder = write(memql, {"shop/returns.md": RETURNS.format(30)})
    assert "--sync" not in memql.run("import", folder).stderr + memql.run("import", folder).stderr
    assert "--sync" in memql.run("import", write(memql, {"shop/returns.md": RETURNS.format(21)})).stderr
    assert sync(memql, write(memql, {"shop/returns.md": RETURNS.format(14)}), "--adopt") == {"adopted": 1}
    assert counts(memql.import_files(folder)[0]) == (0, 2, 0)
    assert "DOCUMENT_EXISTS" in memql.run("import", write(memql, {"shop/returns.md": RETURNS.format(7)})).stderr
    for path in (folder / "shop/returns.md", write(memql, {"shop/returns.md": "Never."}, "other")):
        assert "DOCUMENT_EXISTS" in memql.run("import", path).stderr
    assert "DOCUMENT_EXISTS" in memql.run("erase", "--import", folder, "--yes").stderr
    assert list_texts(memql) == ["Goods can be returned within 14 days.", "Keep the receipt."]


@pytest.mark.slow
def test_killed_sync_leaves_whole_versions_and_the_next_completes_it(memql):
    count = 4 * BATCH_DOCUMENTS + 1

    def write_version(version):
        return write(memql, {f"{n}.md": f"{n} first {version}\n\n{n} second {version}" for n in range(count)})

    write(memql, {"gone.md": "gone"})
    sync(memql, write_version("old"))
    folder = write_version("new")
    (folder / "gone.md").unlink()
    process = start_command(memql, "import", "--sync", str(folder), "--no-wait")
    assert any(line.endswith(": changed\n") for line in process.stderr)
    process.send_signal(signal.SIGKILL)
    process.communicate(timeout=MAX_SECONDS)
    assert process.returncode == -signal.SIGKILL

    sections = [text.split() for text in list_texts(memql) if text != "gone"]
    assert (len(sections), len({(n, version) for n, _, version in sections})) == (2 * count, count)
    done = sum(version == "new" for *_, version in sections) // 2
    assert sync(memql, folder) == {"unchanged": done, "changed": count - done, "removed": 1}
    assert list_texts(memql) == sorted(f"{n} {part} new" for n in range(count) for part in ("first", "second"))


@pytest.mark.slow
def test_links_that_lead_nowhere_are_reported(memql):
    many = " ".join(f"[[Page {number:02}]]" for number in range(PRINTED_LINKS))
    files = {
        "a.md": "[[b]] [c](lost%20too.md#top) [[setup]] ![[clip.mp4]] [d](../outside.txt) [[Gone\x07]]",
        "b.md": many,
        "media/clip.mp4": "\0",
        "x/setup.md": "One.",
        "y/setup.md": "Two.",
        "../outside.txt": "Three.",
    }
    folder = write(memql, files)

    lines = memql.run("import", "--sync", folder).stderr.splitlines()
    report = lines[lines.index("links that lead nowhere: 23") :]
    assert report[1].startswith("  a.md → Gone")
    assert report[2:4] == ["  a.md → lost%20too.md", "  a.md → setup (it fits several documents)"]
    assert report[PRINTED_LINKS + 1] == "  and 3 more, which --format json lists"
    assert all(map(str.isprintable, lines))

    write(memql, {"lost too.md": "Found."})
    (row,) = memql.import_files("--sync", folder)
    assert (len(row["brokenLinks"]), row["brokenLinks"][-1]) == (
        22,
        {"file": "b.md", "target": "Page 19", "isAmbiguous": False},
    )


def test_imported_note_loses_no_paragraph_unless_the_sync_is_told_so(memql):
    memql.import_files(write(memql, {"a.md": "Tin.\n\nGlue.", "b.md": "Tar."}, "diary"))
    folder = write(memql, {"a.md": "Slate.\n\nGlue.", "b.md": "Tar.\n\nNails."})

    assert "NOTE_EXISTS" in memql.run("import", "--sync", folder, "--dry-run").stderr
    assert sync(memql, folder, code=ExitCode.PARTLY) == {"adopted": 1, "refused": 1}
    assert list_texts(memql) == ["Glue.", "Nails.", "Tar.", "Tin."]

    assert sync(memql, folder, "--no-adopt") == {"added": 1, "unchanged": 1}
    assert sync(memql, folder) == {"unchanged": 2}
    assert list_texts(memql) == ["Glue.", "Glue.", "Nails.", "Slate.", "Tar.", "Tin."]


def test_readers_do_not_see_the_path_of_the_folder(memql):
    folder = write(memql, {"a.md": "Tin."}, "layoffs/policies")
    sync(memql, folder, "--domain", "organization")

    query = "MATCH (s:Stream) RETURN s.metadata AS metadata"
    output = memql.run("query", query, "--as", "ann", "--format", "json").stdout
    assert ("policies" in output, "layoffs" in output) == (True, False)


@pytest.mark.slow
def test_folder_that_is_stored_under_its_path_stays_one_collection(memql):
    """Up to 0.8.0, that was the name of its collection."""
    folder = write(memql, {"a.md": "Slate."})
    input_ = {"key": "a", "text": "Tin.", "source": "a.md", "collection": str(folder), "digest": "sync-sha256:0"}
    with client.open(memql.data) as db:
        mutate(db, "putDocument", "position", **input_)

    assert sync(memql, folder) == {"changed": 1}
    assert list_texts(memql) == ["Slate."]
    assert "MOVED_FOLDER" in memql.run("import", "--sync", moved := folder.rename(memql.folder / "moved")).stderr
    assert sync(memql, moved, "--collection", folder) == {"unchanged": 1}


def test_neighbouring_folders_may_have_the_same_file_names(memql):
    for language in ("en", "de"):
        assert sync(memql, write(memql, {"a.md": f"Tin, {language}."}, language)) == {"added": 1}


@pytest.mark.slow
def test_path_of_an_earlier_collection_goes_with_its_documents(memql):
    folder = write(memql, {"a.md": "Tin."}, "layoffs/policies")
    input_ = {"key": "a", "text": "Tin.", "source": "a.md", "collection": str(folder), "digest": "sync-sha256:0"}
    with client.open(memql.data) as db:
        mutate(db, "putDocument", "position", **input_)
        mutate(db, "erase", "position", selection={"ids": [document.id for document in db.documents()]})

        assert sync(memql, folder) == {"added": 1}
        assert "layoffs" not in str(db.graphql("{ documents { nodes { collection } } }"))
