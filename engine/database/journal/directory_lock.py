"""Lock a data directory for one process. Both graph engines allow a second writer without an error, so the lock is
ours.

The operating system releases the lock when its process ends, even after a crash. The lock file also names the process
that holds it; that text is valid only while the lock is held.
"""

import fcntl
import os
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Self

import orjson

from engine.runtime.durable_files import create_data_directory


@dataclass(frozen=True, slots=True)
class DirectoryInUse:
    """Another process uses the data directory. `url` is the address at which it serves the directory, if it does."""

    directory: Path
    pid: int
    command: str
    url: str = ""

    def __str__(self) -> str:
        return (
            f"DATA_LOCKED: {self.directory} is in use by process {self.pid} ({self.command}); "
            "stop it, or use another directory with --data"
        )


class DirectoryLock:
    """An exclusive lock on a data directory, held until it is closed or the process ends."""

    def __init__(self, handle: int) -> None:
        self._handle = handle

    @classmethod
    def acquire(cls, directory: Path, command: str, url: str = "") -> Self | DirectoryInUse:
        create_data_directory(directory)
        handle = os.open(directory / "lock", os.O_RDWR | os.O_CREAT, 0o600)
        try:
            fcntl.flock(handle, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            holder = _parse_holder(os.pread(handle, 4096, 0))
            os.close(handle)
            return DirectoryInUse(directory, *holder)
        os.ftruncate(handle, 0)
        os.pwrite(handle, orjson.dumps({"pid": os.getpid(), "command": command, "url": url}), 0)
        return cls(handle)

    def close(self) -> None:
        os.ftruncate(self._handle, 0)
        os.close(self._handle)


def find_holder(directory: Path) -> DirectoryInUse | None:
    """Return the process that has locked a directory, if any. Nothing is created."""
    with suppress(FileNotFoundError), (directory / "lock").open("rb") as file:
        try:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return DirectoryInUse(directory, *_parse_holder(file.read()))
    return None


def _parse_holder(data: bytes) -> tuple[int, str, str]:
    try:
        holder = orjson.loads(data)
        return int(holder["pid"]), str(holder["command"]), str(holder.get("url", ""))
    except ValueError, KeyError, TypeError:
        return 0, "just started", ""
