"""Remember in the directory of a tenant when and where it was backed up, so that its administrators can see it.

The file `backups.json` has the last backup to each place; the one in the data directory has those of all tenants, with
the position 0. Restoring doesn't need it: the places describe themselves.
"""

import os
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path

import orjson

_FILE = "backups.json"
_MAX_PLACES = 20


@dataclass(frozen=True, slots=True)
class BackupEntry:
    """The last backup to a place: the position of its last record, and when it was made, in microseconds since 1970."""

    place: str
    position: int
    created_at: int


def read_backup_log(directory: Path) -> list[BackupEntry]:
    """Return the last backup to each place, the newest first; none if the file doesn't exist or can't be read."""
    with suppress(OSError, ValueError, TypeError):
        return [BackupEntry(**entry) for entry in orjson.loads((directory / _FILE).read_bytes())]
    return []


def log_backup(directory: Path, entry: BackupEntry) -> None:
    """Add a backup, in place of the previous one to the same place. If the directory can't be written to, the log stays
    as it is: the backup is complete without it."""
    remaining_entries = [each for each in read_backup_log(directory) if each.place != entry.place]
    draft = directory / f"{_FILE}.{os.getpid()}"
    with suppress(OSError):
        draft.write_bytes(orjson.dumps([asdict(each) for each in [entry, *remaining_entries][:_MAX_PLACES]]))
        draft.replace(directory / _FILE)
