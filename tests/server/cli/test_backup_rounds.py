"""The rounds of a continuous backup, one at a time."""

import shutil
from contextlib import closing

import pytest

from engine.database.backup.backup_log import read_backup_log
from engine.database.backup.manifest import read_document, read_manifest
from engine.database.backup.segments import read_changing_segments
from engine.database.backup.storage import DirectoryStorage
from engine.runtime.clock import SystemClock
from server.auth.key_backup import SERVER_FOLDER
from server.backup.continuous import ContinuousBackup
from server.backup.schedule import find_backup_problems
from server.config.backup_settings import BackupSettings
from server.config.settings import Settings
from tests.harness.backups import read_backup
from tests.harness.files import read_files
from tests.server.conftest import needs_owner

pytestmark = needs_owner


@pytest.fixture
def storage(tmp_path):
    return DirectoryStorage(tmp_path / "backup")


@pytest.fixture
def rounds(tmp_path, storage):
    with closing(ContinuousBackup(tmp_path / "data", storage, SystemClock(), 3_600)) as rounds:
        yield rounds


async def test_round_without_changes_only_renews_the_time(caller, rounds, tmp_path):
    await caller.do("remember", text="tea")
    assert rounds.run_round() == []
    files, (entry,) = dict(read_files(tmp_path / "backup")), read_backup_log(tmp_path / "data")
    assert rounds.run_round() == []
    assert dict(read_files(tmp_path / "backup")) == files
    assert read_backup_log(tmp_path / "data")[0].created_at > entry.created_at


async def test_emptied_place_is_filled_at_the_next_check(caller, storage, tmp_path):
    await caller.do("remember", text="Quibble")
    with closing(ContinuousBackup(tmp_path / "data", storage, SystemClock(), 0)) as rounds:
        rounds.run_round()
        shutil.rmtree(tmp_path / "backup")
        rounds.run_round()
    assert b"Quibble" in read_backup(storage)


async def test_deleted_tenant_is_not_listed_and_not_overwritten(caller, rounds, storage):
    await caller.do("remember", text="Quibble")
    rounds.run_round()
    await caller.ask('mutation { deleteTenant(input: {name: "default"}) { __typename } }')
    assert rounds.run_round() == []
    assert read_document(storage, SERVER_FOLDER)[1]["tenants"] == []
    await caller.do("remember", text="tea")
    assert [failure.problems[0].code for failure in rounds.run_round()] == ["BACKUP_DIFFERS"]
    assert b"Quibble" in read_backup(storage)


async def test_restore_continues_when_a_round_replaces_its_files(caller, rounds, storage):
    for size in (100, 1):
        await caller.do("remember", text="tea " * size)
        rounds.run_round()
    manifest = read_manifest(storage, "default")
    segments = read_changing_segments(storage, "default", manifest)
    first = next(segments)
    await caller.do("remember", text="tea " * 1_000)
    rounds.run_round()
    assert storage.read(manifest.segments[1].file) is None
    assert [record.position for entries in (first, *segments) for record, _ in entries] == [1, 2]


def test_continuous_backup_needs_a_target():
    (problem,) = find_backup_problems(Settings(backup=BackupSettings(continuous_seconds=5)))
    assert problem.place == "backup.target"
