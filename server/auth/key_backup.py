"""Copy the API keys and accounts of a data directory to a backup, and back to a data directory that has none.

The administrator's key in `admin.key` is not copied, since it is a key itself and not a digest. The server creates
another. Sessions, logins and invitations are not copied either: a restore must not revive one that has ended.
"""

import base64
import sqlite3
from collections.abc import Mapping, Sequence
from contextlib import closing
from pathlib import Path

from engine.database.backup.manifest import read_document, write_document
from engine.database.backup.storage import BackupStorage
from engine.runtime.durable_files import create_data_directory
from engine.runtime.refusals import RefusedError
from memql.errors import conflict, unavailable
from server.auth.credential_database import KEYS_FILE, SECRET_FILE, check_keys_format, create_private_file

SERVER_FOLDER = "server"
"""The folder of a backup with what belongs to no single tenant: the names of the tenants, and the API keys."""


def back_up_server(data: Path, tenants: Sequence[str], storage: BackupStorage) -> None:
    """Back up the names of the tenants and the API keys. Raises `RefusedError` if the place has those of another data
    directory: a backup keeps only their last version, which may be all that is left after the loss of a disk."""
    keys = read_key_files(data)
    previous = read_document(storage, SERVER_FOLDER)
    if previous and previous[1]["keys"].get(SECRET_FILE) not in (None, keys.get(SECRET_FILE)):
        message = f"{storage} has the API keys and accounts of another data directory, so these were not backed up"
        hint = f"restore it to an empty data directory, use another place, or delete its folder `{SERVER_FOLDER}`"
        raise RefusedError(conflict("BACKUP_DIFFERS", message, "", hint))
    body = {"tenants": list(tenants), "keys": keys}
    write_document(storage, SERVER_FOLDER, previous[0] + 1 if previous else 1, body)


def read_key_files(data: Path) -> dict[str, str]:
    """Return the files of the key store by name, in base64; none if no key was created yet. A server may use them.
    Raises `RefusedError` if they can't be read, or if a newer release wrote them."""
    if not (data / KEYS_FILE).exists():
        return {}
    try:
        files = {KEYS_FILE: _copy_database(data), SECRET_FILE: (data / SECRET_FILE).read_bytes()}
    except sqlite3.Error, OSError:
        message = f"the API keys and accounts can't be read from {KEYS_FILE} and {SECRET_FILE}"
        hint = (
            "check their permissions; if one is damaged or missing, restore a backup to an empty directory, "
            "stop the server, and replace the files `keys.*` with the restored ones"
        )
        raise RefusedError(unavailable("KEYS_UNREADABLE", message, hint)) from None
    return {name: base64.b64encode(content).decode() for name, content in files.items()}


def _copy_database(data: Path) -> bytes:
    """Return the database of the keys, without sessions, logins and invitations."""
    uri = f"{(data / KEYS_FILE).absolute().as_uri()}?mode=ro"
    with closing(sqlite3.connect(uri, uri=True)) as source, closing(sqlite3.connect(":memory:")) as copy:
        check_keys_format(source)
        source.backup(copy)
        if copy.execute("SELECT 1 FROM sqlite_schema WHERE name = 'accounts'").fetchone():  # since version 2
            copy.execute("UPDATE accounts SET invitation_digest = NULL, invitation_expires_at = NULL")
        # VACUUM also removes the deleted content.
        copy.executescript("DROP TABLE IF EXISTS sessions; DROP TABLE IF EXISTS logins; VACUUM")
        return copy.serialize()


def restore_key_files(data: Path, files: Mapping[str, str]) -> bool:
    """Write the files of the key store. Return False, and change nothing, if the data directory has keys.
    Raises `RefusedError` if a newer release wrote the files."""
    if not files or (data / KEYS_FILE).exists():
        return False
    with closing(sqlite3.connect(":memory:")) as copy:
        content = bytearray(base64.b64decode(files[KEYS_FILE]))
        content[18:20] = b"\1\1"  # SQLite opens an image in memory only if its header says that it has no WAL.
        copy.deserialize(content)
        check_keys_format(copy)
    create_data_directory(data)
    # SQLite would apply the write-ahead log of a deleted file to the restored one.
    for name in (SECRET_FILE, f"{KEYS_FILE}-wal", f"{KEYS_FILE}-shm"):
        (data / name).unlink(missing_ok=True)
    for name in (SECRET_FILE, KEYS_FILE):  # The keys come last: without them, an interrupted restore can be repeated.
        create_private_file(data / name, base64.b64decode(files[name]))
    return True
