"""The lock by which programs tell the server of a data directory that they still use it."""

from __future__ import annotations

import os
import time
from pathlib import Path
from typing import BinaryIO

USERS_FILE = "users.lock"
_POLL_SECONDS = 0.05


def try_lock(handle: int, *, is_exclusive: bool) -> bool:
    """Lock a file until it is closed; return False if the lock of another process prevents it."""
    import fcntl  # Windows lacks it, and can still connect to servers.

    try:
        fcntl.flock(handle, (fcntl.LOCK_EX if is_exclusive else fcntl.LOCK_SH) | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def join_users(directory: Path) -> BinaryIO:
    """Count as a user until the returned file is closed. If a server is stopping, wait until it has ended."""
    file = (directory / USERS_FILE).open("ab")
    while not try_lock(file.fileno(), is_exclusive=False):
        time.sleep(_POLL_SECONDS)
    os.utime(file.fileno())  # A server that lingers may not look while a short use lasts.
    return file


def has_users(directory: Path) -> bool:
    with (directory / USERS_FILE).open("ab") as file:
        # If not even a shared lock can be had, the server has the exclusive one.
        return not try_lock(file.fileno(), is_exclusive=True) and try_lock(file.fileno(), is_exclusive=False)


def wait_until_unused(directory: Path, seconds: float) -> None:
    """Return when the directory has had no user for `seconds`. Nobody can join then until this process ends."""
    handle = os.open(directory / USERS_FILE, os.O_RDWR | os.O_CREAT, 0o600)
    used_at, joined_at = time.monotonic(), os.fstat(handle).st_mtime_ns
    while True:
        is_due = time.monotonic() - used_at >= seconds
        if is_due and os.fstat(handle).st_mtime_ns == joined_at and try_lock(handle, is_exclusive=True):
            return
        if os.fstat(handle).st_mtime_ns != joined_at or (seconds and has_users(directory)):
            used_at, joined_at = time.monotonic(), os.fstat(handle).st_mtime_ns
        time.sleep(_POLL_SECONDS if seconds < 10 else 1)
