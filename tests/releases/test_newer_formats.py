"""What a newer release wrote is refused as such: it is not called damaged, and nothing changes it."""

import sqlite3
from contextlib import closing
from dataclasses import astuple

import orjson
import pytest
from typer.testing import CliRunner

from engine.database.backup.manifest import Manifest, tenant_folder
from engine.database.backup.segments import read_segments, write_segment
from engine.database.backup.storage import open_storage
from engine.database.journal import recovery
from engine.database.journal.journal import COMMON_FILE_VERSION, FILE_VERSION
from engine.model import record_format
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError
from server.auth import credential_database
from server.auth.credential_database import KEYS_FILE, KEYS_FORMAT, SECRET_FILE, CredentialDatabase
from server.auth.key_backup import read_key_files, restore_key_files
from server.cli.main import app
from tests.releases.release_files import FOLDER, check_newer_format_error, execute_sql, unpack

JOURNAL = "tenants/default/journal.db"


@pytest.fixture(autouse=True)
def unpack_journals_and_keys(data):
    unpack(FOLDER / "0.1.0" / "data.tar.xz", data, lambda name: "default/journal." in name or name.startswith("keys."))


def read_version(path):
    with closing(sqlite3.connect(path)) as db:
        return db.execute("PRAGMA user_version").fetchone()[0]


def read_files(data):
    """Return the stored files. SQLite's readers create empty logs, and commands a lock."""
    paths = [path for path in (*data.glob("keys.*"), *data.glob("tenants/**/*")) if path.is_file()]
    return {path: content for path in paths if (content := path.read_bytes()) and not path.name.endswith("-shm")}


def run_memql(data, *arguments):
    return CliRunner().invoke(app, [*map(str, arguments), "--data", str(data), "--set", "embedder=none"])


async def test_first_record_gives_an_older_file_the_present_version(open_server, data):
    assert read_version(data / JOURNAL) == 4
    async with open_server() as caller:
        await caller.do("remember", text="tea")
    assert read_version(data / JOURNAL) == COMMON_FILE_VERSION
    assert recovery.inspect_journal((data / JOURNAL).parent) is True
    assert recovery.rebuild_index((data / JOURNAL).parent) is None
    assert read_version(data / JOURNAL) == COMMON_FILE_VERSION


def raise_file_version(data):
    execute_sql(data / JOURNAL, f"PRAGMA user_version = {FILE_VERSION + 1}")


def rename_tables(data):
    execute_sql(data / JOURNAL, f"ALTER TABLE meta RENAME TO facts; PRAGMA user_version = {FILE_VERSION + 1}")


def append_newer_record(data):
    with closing(sqlite3.connect(data / JOURNAL)) as db, db:
        position, at, last_hash = db.execute("SELECT position, at, hash FROM records ORDER BY 1 DESC").fetchone()
        header = orjson.dumps({"v": record_format.RECORD_VERSION + 1, "position": position + 1, "at": at + 1})
        row = position + 1, at + 1, header, b"", record_format.chain_hash(last_hash, header)
        db.execute("INSERT INTO records VALUES (?, ?, ?, ?, ?)", row)


@pytest.fixture(params=[raise_file_version, rename_tables, append_newer_record])
def newer_journal(request, data):
    """Make the journal one of a newer release, and check after the test that no file has changed."""
    request.param(data)
    before = read_files(data)
    yield
    assert read_files(data) == before


@pytest.mark.usefixtures("newer_journal")
async def test_server_neither_opens_nor_recovers_a_newer_journal(open_server):
    recover = 'mutation { recoverTenant(input: {name: "default"}) { ... on RecoverTenantPayload { lastKept } } }'
    async with open_server() as caller:
        for document in ("{ position }", recover):
            (error,) = await caller.errors(document)
            check_newer_format_error(str(error), "JOURNAL_NEWER")


@pytest.mark.usefixtures("newer_journal")
@pytest.mark.slow
def test_commands_that_read_the_files_refuse_a_newer_journal(data, tmp_path):
    check_commands_refuse(data, tmp_path)


def check_commands_refuse(data, tmp_path):
    for arguments in (
        ("verify", "--format", "json"),
        ("recover", "--tenant", "default", "--accept-loss"),
        ("backup", tmp_path / "backup"),
    ):
        result = run_memql(data, *arguments)
        assert result.exit_code == 1, result.output
        check_newer_format_error(result.output, "JOURNAL_NEWER")


def test_newer_record_before_the_last_ones_is_not_taken_for_damage(data, tmp_path, monkeypatch):
    """Opening checks only the last records. A recovery would drop this one, and all that follow it."""
    append_newer_record(data)
    monkeypatch.setattr(recovery, "TAIL_RECORDS", 1)
    with closing(sqlite3.connect(data / JOURNAL)) as db, db:
        position, at, last_hash = db.execute("SELECT position, at, hash FROM records ORDER BY 1 DESC").fetchone()
        record = record_format.Record(position + 1, at + 1, "ada", "Remember", ())
        stored_record = record_format.encode_record(record, last_hash, bytes)
        db.execute("INSERT INTO records VALUES (?, ?, ?, ?, ?)", astuple(stored_record))
    assert not isinstance(recovery.inspect_journal((data / JOURNAL).parent), recovery.JournalDamage)
    assert recovery.find_newer_format((data / JOURNAL).parent)
    check_commands_refuse(data, tmp_path)


def test_backup_with_newer_records_is_refused(data, tmp_path):
    append_newer_record(data)
    with closing(sqlite3.connect(data / JOURNAL)) as db:
        records = [record_format.StoredRecord(*row) for row in db.execute("SELECT * FROM records ORDER BY position")]
    storage = open_storage(str(tmp_path / "backup"))
    segment, _ = write_segment(storage, tenant_folder("default"), 1, records, "0")
    with pytest.raises(RefusedError) as refused:
        list(read_segments(storage, Manifest(1, 0, (segment,))))
    check_newer_format_error(str(refused.value), "BACKUP_NEWER")


def test_keys_file_without_a_number_is_the_first_version(data):
    assert read_version(data / KEYS_FILE) == 0
    with closing(CredentialDatabase(data, SystemClock())) as database:
        assert database.run(lambda db: db.execute("SELECT count(*) FROM keys").fetchone()[0]) == 4
    assert read_version(data / KEYS_FILE) == KEYS_FORMAT


def test_server_does_not_start_with_newer_keys(data):
    """It does not even create the secret, which a newer release may keep elsewhere."""
    execute_sql(data / KEYS_FILE, f"PRAGMA user_version = {KEYS_FORMAT + 1}")
    (data / SECRET_FILE).unlink()
    before = read_files(data)
    result = run_memql(data, "serve", "--port", "0")
    assert result.exit_code == 1
    check_newer_format_error(result.output, "KEYS_NEWER")
    assert read_files(data) == before


def test_newer_keys_are_neither_backed_up_nor_restored(data, tmp_path, monkeypatch):
    execute_sql(data / KEYS_FILE, f"PRAGMA user_version = {KEYS_FORMAT + 1}")
    with pytest.raises(RefusedError, match="KEYS_NEWER"):
        read_key_files(data)
    with monkeypatch.context() as patch:  # as the newer release
        patch.setattr(credential_database, "KEYS_FORMAT", KEYS_FORMAT + 1)
        files = read_key_files(data)
    with pytest.raises(RefusedError, match="KEYS_NEWER"):
        restore_key_files(tmp_path / "restored", files)
    assert not (tmp_path / "restored").exists()
