"""Make changes of files survive a power failure.

The content of a file needs a sync of the file. A name that was created, changed or deleted needs a sync of its
directory. Without that, new files can disappear, and deleted ones return. All functions may raise `OSError`.
"""

import errno
import fcntl
import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO


def sync_handle(handle: int) -> None:
    """Return when what was written to an open file is on disk. On macOS, `fsync` leaves it in the cache of the drive,
    and only `F_FULLFSYNC` empties that."""
    if (full_sync := getattr(fcntl, "F_FULLFSYNC", None)) is not None:
        try:
            fcntl.fcntl(handle, full_sync)
        except OSError as error:
            if error.errno not in (errno.ENOTSUP, errno.EOPNOTSUPP, errno.EINVAL, errno.ENOTTY):  # network drives
                raise
        else:
            return
    os.fsync(handle)


def sync_file(path: Path) -> None:
    """Return when the content and the size of a file are on disk. Never use this for an open database: closing a file
    releases all POSIX locks that the process has on it."""
    handle = os.open(path, os.O_RDONLY)
    try:
        sync_handle(handle)
    finally:
        os.close(handle)


def sync_directory(directory: Path) -> None:
    """Return when the names in a directory are on disk. Does nothing if the directory can't be read, or its file system
    can't do that, like some network drives."""
    try:
        sync_file(directory)
    except OSError as error:
        if error.errno not in (errno.EACCES, errno.EINVAL):
            raise


def sync_directories(root: Path) -> None:
    """Sync a directory and all below it. Other threads may delete some of them meanwhile."""
    for directory, _, _ in os.walk(root):
        with suppress(FileNotFoundError):
            sync_directory(Path(directory))


def create_directory(directory: Path) -> None:
    """Create a directory and its parents, unless it exists."""
    missing_directories = [each for each in (directory, *directory.parents) if not each.exists()]
    directory.mkdir(parents=True, exist_ok=True)
    for each in missing_directories:
        sync_directory(each.parent)


def create_data_directory(directory: Path) -> None:
    """Create a directory that only its owner can read, unless it exists. It will have the content of all tenants."""
    if not directory.exists():
        create_directory(directory)
        directory.chmod(0o700)


@contextmanager
def replace_file(path: Path) -> Iterator[BinaryIO]:
    """Provide a new file, which gets this path after the block. If the block raises, nothing changes."""
    draft = path.with_name(f".{path.name}.{os.getpid()}")
    try:
        with draft.open("wb") as file:
            yield file
            file.flush()
            sync_handle(file.fileno())
        draft.replace(path)
    finally:
        draft.unlink(missing_ok=True)
    sync_directory(path.parent)
