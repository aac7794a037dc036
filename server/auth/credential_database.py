"""The SQLite file of API keys, accounts, logins and sessions in a data directory. The secret for their digests is in a
separate file, so that neither file is of use alone."""

import hmac
import os
import sqlite3
import threading
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

import structlog

from engine.runtime.clock import Clock
from engine.runtime.durable_files import sync_directory, sync_handle
from engine.runtime.refusals import RefusedError
from memql.errors import Refusal, unavailable
from server.auth import api_key_format

log = structlog.get_logger("memql")


KEYS_FILE, SECRET_FILE = "keys.db", "keys.secret"
KEYS_FORMAT = 2
"""Version of the file, in SQLite's `user_version`. A file of the first version may have 0 there.
Version 2 adds the tables `accounts` and `logins`."""
SECRET_BYTES = 32
SECRET_CHECK = "memql keys"
PURGE_RETRY_SECONDS = 60
"""Time after which a purge that has failed is repeated. Each attempt may wait seconds for another program."""

_TABLES = """
CREATE TABLE IF NOT EXISTS secret (digest BLOB NOT NULL) STRICT;
CREATE TABLE IF NOT EXISTS keys (
    id TEXT PRIMARY KEY, digest BLOB NOT NULL, name TEXT NOT NULL, tenant TEXT, principal TEXT NOT NULL,
    sort TEXT NOT NULL, owners TEXT NOT NULL, role TEXT NOT NULL, scopes TEXT NOT NULL, created_by TEXT NOT NULL,
    created_at INTEGER NOT NULL, expires_at INTEGER, used_at INTEGER, revoked_at INTEGER, follows TEXT
) STRICT;
CREATE INDEX IF NOT EXISTS keys_of_tenant ON keys (tenant);
CREATE TABLE IF NOT EXISTS sessions (
    id TEXT PRIMARY KEY, caller TEXT NOT NULL, credentials BLOB NOT NULL, created_at INTEGER NOT NULL,
    expires_at INTEGER NOT NULL
) STRICT;
CREATE TABLE IF NOT EXISTS accounts (
    id TEXT PRIMARY KEY, tenant TEXT NOT NULL, name TEXT NOT NULL COLLATE NOCASE, principal TEXT NOT NULL,
    role TEXT NOT NULL, owners TEXT NOT NULL, password_hash TEXT, is_disabled INTEGER NOT NULL,
    created_by TEXT NOT NULL, created_at INTEGER NOT NULL, signed_in_at INTEGER, invitation_digest TEXT,
    invitation_expires_at INTEGER, UNIQUE (tenant, name)
) STRICT;
CREATE INDEX IF NOT EXISTS accounts_by_invitation ON accounts (invitation_digest);
CREATE TABLE IF NOT EXISTS logins (
    id TEXT PRIMARY KEY, caller TEXT NOT NULL, account TEXT, tenant TEXT NOT NULL, principal TEXT NOT NULL,
    kind TEXT NOT NULL, owners TEXT NOT NULL, role TEXT NOT NULL, generation INTEGER, created_at INTEGER NOT NULL,
    expires_at INTEGER NOT NULL
) STRICT;
CREATE INDEX IF NOT EXISTS logins_of_caller ON logins (caller);
CREATE INDEX IF NOT EXISTS logins_by_expiry ON logins (expires_at);
"""


class CredentialDatabase:
    """The credentials of one data directory. Thread-safe; the file is opened at first use."""

    secret_hint = f"restore the right file, or delete {KEYS_FILE}"

    def __init__(self, data: Path, clock: Clock) -> None:
        self._data = data
        self._clock = clock
        self._lock = threading.Lock()
        self._db: sqlite3.Connection | None = None
        self._secret = b""
        self._purge_at: float | None = None

    @property
    def is_open(self) -> bool:
        return self._db is not None

    # Other processes: only those of a cluster, or of a server with several, change the same credentials.

    @property
    def is_current(self) -> bool:
        """Whether what was read from the file may still be used. Otherwise it must be read again."""
        return True

    def refresh(self) -> bool:
        """Read the changes of other processes now. Return whether there were any."""
        return False

    def on_change(self, notify: Callable[[], None]) -> None:
        """Call `notify` whenever another process has changed credentials."""

    def digest(self, text: str) -> bytes:
        """Return the digest under which a key or the token of a session is stored. The file must be open."""
        return api_key_format.key_digest(self._secret, text)

    def derive_key(self, purpose: str) -> bytes | Refusal:
        """Return a secret key of 32 bytes that need not be stored. It is the same on all nodes, and after a restore."""
        if not self.is_open and (refusal := self.run(lambda _: None)):
            return refusal
        # No text has this first byte in UTF-8, so `digest` can't be made to return such a key.
        return hmac.digest(self._secret, b"\xff" + purpose.encode(), "sha256")

    def run[T](self, work: Callable[[sqlite3.Connection], T]) -> T | Refusal:
        """Run `work` in one transaction. Returns a refusal if the file is unusable."""
        with self._lock:
            try:
                self._db = self._db or self._open()
                with _transaction(self._db) as db:
                    result = work(db)
                self._purge_if_due(self._db)
                return result
            except RefusedError as error:
                return error.refusal
            except SecretMismatchError:
                message = f"{SECRET_FILE} is not the secret that the keys were created with"
                return unavailable("KEYS_UNREADABLE", message, self.secret_hint)
            except sqlite3.Error, OSError:
                message = f"{KEYS_FILE} in the data directory is unusable"
                return unavailable("KEYS_UNREADABLE", message, "check its permissions and the state of the disk")

    def run_on_latest[T](self, work: Callable[[sqlite3.Connection], T]) -> T | Refusal:
        """Run `work` like `run`, after reading what other nodes of a cluster have just changed."""
        self.refresh()
        return self.run(work)

    def request_purge(self) -> None:
        """Remove what is deleted from the files once the transaction has ended. Call it from the work of `run`."""
        self._purge_at = float("-inf")

    def _purge_if_due(self, db: sqlite3.Connection) -> None:
        """Rewrite the file and empty its write-ahead log, which has the earlier versions of each row. A failure doesn't
        undo the transaction, so it is no refusal."""
        if self._purge_at is None or self._clock.monotonic() < self._purge_at:
            return

        try:
            db.execute("VACUUM")
            is_blocked = db.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchone()[0]
            problem = "another program is reading it" if is_blocked else None
        except sqlite3.Error as error:
            problem = str(error)

        self._purge_at = None
        if problem:
            self._purge_at = self._clock.monotonic() + PURGE_RETRY_SECONDS
            log.warning(f"a deleted account is still in {KEYS_FILE}, until a later attempt", problem=problem)

    def close(self) -> None:
        if self._db is not None:
            self._db.close()
            self._db = None

    def _open(self) -> sqlite3.Connection:
        path = self._data / KEYS_FILE
        if path.exists():  # before anything is written, even a missing secret
            with closing(sqlite3.connect(path)) as db:
                check_keys_format(db)
        self._secret = _read_secret(self._data / SECRET_FILE, self._clock)
        # Create the file before SQLite does: the write-ahead log inherits its permissions. Never open one that
        # exists: closing it would release the locks that other connections of this process hold on it.
        with suppress(FileExistsError):
            os.close(os.open(path, os.O_RDWR | os.O_CREAT | os.O_EXCL, 0o600))
        db = sqlite3.connect(path, check_same_thread=False, isolation_level=None)
        try:
            db.row_factory = sqlite3.Row
            db.execute("PRAGMA journal_mode = WAL")
            db.execute("PRAGMA synchronous = FULL")
            db.execute("PRAGMA fullfsync = ON")  # On macOS, a commit would otherwise stay in the cache of the drive.
            db.execute("PRAGMA secure_delete = ON")  # Only some builds of SQLite overwrite deleted rows by default.
            db.executescript(_TABLES)
            if db.execute("PRAGMA user_version").fetchone()[0] < KEYS_FORMAT:
                db.execute(f"PRAGMA user_version = {KEYS_FORMAT}")
            expected = self.digest(SECRET_CHECK)
            row = db.execute("SELECT digest FROM secret").fetchone()
            if row is None:
                db.execute("INSERT INTO secret VALUES (?)", (expected,))
            elif not api_key_format.digests_match(row["digest"], expected):
                raise SecretMismatchError
        except BaseException:
            db.close()
            raise
        return db


class SecretMismatchError(Exception):
    """The secret is not the one that the stored digests were made with."""


def check_keys_format(db: sqlite3.Connection) -> None:
    """Raise `RefusedError` if a newer release wrote the file. It could restrict keys in ways that this one ignores."""
    (version,) = db.execute("PRAGMA user_version").fetchone()
    if version > KEYS_FORMAT:
        details = f"it has format {version}; this MemQL reads up to {KEYS_FORMAT}"
        message = f"{KEYS_FILE} was written by a newer version of MemQL: {details}"
        raise RefusedError(unavailable("KEYS_NEWER", message, "install that version, or a later one"))


@contextmanager
def _transaction(db: sqlite3.Connection) -> Iterator[sqlite3.Connection]:
    db.execute("BEGIN IMMEDIATE")
    try:
        yield db
    except BaseException:
        db.execute("ROLLBACK")
        raise
    db.execute("COMMIT")


def _read_secret(path: Path, clock: Clock) -> bytes:
    """Return the secret of this data directory, and create it if there is none."""
    create_private_file(path, clock.entropy(SECRET_BYTES))
    secret = path.read_bytes()
    if len(secret) != SECRET_BYTES:
        raise SecretMismatchError
    return secret


def create_private_file(path: Path, content: bytes) -> bool:
    """Create a file atomically, readable by its owner only. Returns False, and leaves the file alone, if it exists."""
    draft = path.with_suffix(f"{path.suffix}.new")
    draft.unlink(missing_ok=True)
    file = os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    try:
        os.write(file, content)
        sync_handle(file)
        os.link(draft, path)
    except FileExistsError:
        return False
    finally:
        os.close(file)
        draft.unlink()
    sync_directory(path.parent)
    return True
