"""On macOS, files reach the disk only with `F_FULLFSYNC`. The system call is replaced, so that this runs anywhere."""

import errno
import fcntl
import os
from contextlib import closing

import pytest

from engine.database.journal.journal import connect
from engine.runtime.durable_files import replace_file

FULL_SYNC = 51


def test_journal_asks_sqlite_for_a_full_sync(tmp_path):
    with closing(connect(tmp_path / "journal.db")) as db:
        assert db.execute("PRAGMA fullfsync").fetchone() == (1,)


@pytest.fixture
def macos(monkeypatch):
    """Return a function that makes each full sync end with an error number, or 0, and returns the list of calls."""

    def simulate(error_number):
        calls = []

        def control(handle, command):
            calls.append(command)
            if error_number:
                raise OSError(error_number, os.strerror(error_number))

        monkeypatch.setattr(fcntl, "F_FULLFSYNC", FULL_SYNC, raising=False)
        monkeypatch.setattr(fcntl, "fcntl", control)
        monkeypatch.setattr(os, "fsync", lambda handle: calls.append("fsync"))
        return calls

    return simulate


@pytest.mark.parametrize(("error_number", "expected"), [(0, [FULL_SYNC]), (errno.ENOTSUP, [FULL_SYNC, "fsync"])])
def test_file_and_directory_are_fully_synced_if_the_drive_can(macos, tmp_path, error_number, expected):
    calls = macos(error_number)
    with replace_file(tmp_path / "file") as file:
        file.write(b"new")
    assert calls == expected * 2


def test_failed_full_sync_is_not_hidden_by_a_plain_one(macos, tmp_path):
    macos(errno.EIO)
    with pytest.raises(OSError, match=os.strerror(errno.EIO)), replace_file(tmp_path / "file") as file:
        file.write(b"new")
    assert not (tmp_path / "file").exists()
