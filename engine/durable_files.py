"""Make changes of files survive a power failure.

The content of a file needs a sync of the file. A name that was created, changed or deleted needs a sync of its
directory. Without that, deleted content can return.
"""

import os
from pathlib import Path


def sync_directory(directory: Path) -> None:
    """Return when the names in a directory are on disk."""
    handle = os.open(directory, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)
