"""The lock by which programs tell the server of a data directory that they still use it.

It ships with the client, but is outside its package, so that a server doesn't import the client and httpx for it.
"""

import os
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO

USERS_FILE = "users.lock"
TEMPORARY_FILE = "temporary"
_POLL_SECONDS = 0.05
_LONG_POLL_SECONDS = 0.5
"""Shorter than the start of a server, so that one whose directory was replaced has ended before the next one writes."""


def try_lock(handle: int, *, is_exclusive: bool) -> bool:
    """Lock a file until it is closed; return False if the lock of another process prevents it."""
    import fcntl  # Windows lacks it, and can still connect to servers.

    try:
        fcntl.flock(handle, (fcntl.LOCK_EX if is_exclusive else fcntl.LOCK_SH) | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


@contextmanager
def open_for_lock(path: Path, flags: int = os.O_RDONLY) -> Iterator[int]:
    """Yield a handle whose lock ends with the block. Closing would not end it after a fork by another thread."""
    import fcntl

    handle = os.open(path, flags)
    try:
        yield handle
    finally:
        with suppress(OSError):  # A file system without locks, which `try_lock` has reported.
            fcntl.flock(handle, fcntl.LOCK_UN)
        os.close(handle)


def join_users(directory: Path) -> BinaryIO:
    """Count as a user until the returned file is closed, here and in all forked processes. If a server is stopping,
    wait until it has ended."""
    file = (directory / USERS_FILE).open("ab")
    while not try_lock(file.fileno(), is_exclusive=False):
        time.sleep(_POLL_SECONDS)
    os.utime(file.fileno())  # A server that lingers may not look while a short use lasts.
    return file


def has_users(directory: Path) -> bool:
    with suppress(FileNotFoundError), open_for_lock(directory / USERS_FILE, os.O_RDWR) as handle:
        # If not even a shared lock can be had, the server has the exclusive one.
        return not try_lock(handle, is_exclusive=True) and try_lock(handle, is_exclusive=False)
    return False


def mark_temporary(directory: Path) -> None:
    """Let the directory be deleted after its last user. The mark has its path, so that a copy elsewhere is kept."""
    (directory / TEMPORARY_FILE).write_bytes(bytes(directory.resolve()))


def delete_if_temporary(directory: Path) -> None:
    """Delete a temporary directory, unless it has users."""
    with suppress(OSError):
        if (directory / TEMPORARY_FILE).read_bytes() == bytes(directory.resolve()) and not has_users(directory):
            shutil.rmtree(directory, ignore_errors=True)


def wait_until_unused(directory: Path, seconds: float) -> bool:
    """Return when the directory has had no user for `seconds`. Nobody can join then until this process ends.

    Return False, and without waiting so long, if the directory is deleted, moved or replaced while a server lingers.
    """
    import fcntl

    path = directory / USERS_FILE
    handle = os.open(path, os.O_RDWR | os.O_CREAT, 0o600)
    if not seconds:
        fcntl.flock(handle, fcntl.LOCK_EX)
        return True

    used_at = time.monotonic()
    joined_at = os.fstat(handle).st_mtime_ns
    while True:
        if not _is_file_at(path, handle) and try_lock(handle, is_exclusive=True):
            return False

        is_due = time.monotonic() - used_at >= seconds
        if is_due and os.fstat(handle).st_mtime_ns == joined_at and try_lock(handle, is_exclusive=True):
            return True

        if os.fstat(handle).st_mtime_ns != joined_at or has_users(directory):
            used_at = time.monotonic()
            joined_at = os.fstat(handle).st_mtime_ns
        time.sleep(_POLL_SECONDS if seconds < 10 else _LONG_POLL_SECONDS)


def _is_file_at(path: Path, handle: int) -> bool:
    """Return whether a path still leads to an open file."""
    try:
        return os.path.samestat(path.stat(), os.fstat(handle))
    except FileNotFoundError, NotADirectoryError:
        return False
