"""The journal of one tenant: its records in order, each durable before its write is acknowledged.

A SQLite file holds the records and an index over them (`ItemIndex`), written in the same transaction. A file beside it
records the last commit (`CommitWitness`).
"""

import sqlite3
import threading
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from enum import Enum
from functools import cache
from pathlib import Path
from typing import Self

from engine.database.journal.commit_witness import CommitWitness
from engine.database.journal.page_scrubber import PageScrubber
from engine.database.journal.record_rows import (
    RECORD_COLUMNS,
    pack_record,
    unpack_record,
)
from engine.model.record_format import (
    COMMON_RECORD_VERSION,
    GENESIS,
    RecordDamage,
    StoredRecord,
    read_record_version,
    weigh_record,
)
from engine.runtime.durable_files import sync_file, sync_handle

FILE_VERSION = 12
"""Version of the file. One of an older version gets it with the first record that needs it: opening a journal reads
only the last records, so the file itself has to tell a release that it can't read all of them."""
COMMON_FILE_VERSION = 11
"""That of a file with records up to `COMMON_RECORD_VERSION`. Until a cluster is upgraded, its nodes may go back."""
OLDEST_SCHEMA_VERSION = 4
"""Files before this version have other tables, and are rebuilt from their records when they are opened."""
APPLICATION_ID = 0x4D656D51
_CREATE = """
CREATE TABLE meta (name TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID;
CREATE TABLE records (
    position INTEGER PRIMARY KEY, at INTEGER NOT NULL, header BLOB NOT NULL, frames BLOB NOT NULL, hash BLOB NOT NULL);
CREATE TABLE ids (id TEXT PRIMARY KEY, root INTEGER NOT NULL, current INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE items (
    dense INTEGER PRIMARY KEY, root INTEGER NOT NULL, version INTEGER NOT NULL, kind INTEGER NOT NULL,
    owner INTEGER NOT NULL, domain INTEGER NOT NULL, stream INTEGER NOT NULL, author INTEGER NOT NULL,
    born INTEGER NOT NULL, died INTEGER NOT NULL, valid_from INTEGER NOT NULL, valid_to INTEGER NOT NULL,
    recorded_at INTEGER NOT NULL, retired_at INTEGER NOT NULL, crc INTEGER NOT NULL, sum INTEGER NOT NULL,
    id TEXT NOT NULL, body BLOB);
CREATE INDEX versions ON items (root) WHERE version > 1;
CREATE TABLE relations (
    row INTEGER PRIMARY KEY, root INTEGER NOT NULL, version INTEGER NOT NULL, kind INTEGER NOT NULL,
    source INTEGER NOT NULL, target INTEGER NOT NULL, weight REAL NOT NULL, born INTEGER NOT NULL,
    died INTEGER NOT NULL, valid_from INTEGER NOT NULL, valid_to INTEGER NOT NULL, recorded_at INTEGER NOT NULL,
    retired_at INTEGER NOT NULL, read_version INTEGER NOT NULL, crc INTEGER NOT NULL, sum INTEGER NOT NULL,
    id TEXT NOT NULL, body BLOB NOT NULL);
CREATE INDEX relation_versions ON relations (root) WHERE version > 1;
CREATE TABLE codes (code INTEGER PRIMARY KEY, crc INTEGER NOT NULL, name TEXT NOT NULL);
CREATE TABLE keys (key BLOB PRIMARY KEY, request BLOB NOT NULL, position INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE externals (key BLOB PRIMARY KEY, root INTEGER NOT NULL) WITHOUT ROWID;
CREATE TABLE names (
    name BLOB, domain INTEGER, owner INTEGER, kind INTEGER, root INTEGER,
    PRIMARY KEY (name, domain, owner, kind, root)) WITHOUT ROWID;
CREATE TABLE declarations (position INTEGER PRIMARY KEY);
CREATE TABLE state (
    root INTEGER, name INTEGER, value REAL NOT NULL, crc INTEGER NOT NULL, PRIMARY KEY (root, name)) WITHOUT ROWID;
"""


_TEMPLATE_UID = b"\xffuid of a tenant"
_BUSY_SECONDS = 10
_WAL_VERSIONS = b"\2\2"
"""Bytes 18 and 19 of a SQLite file with a write-ahead log."""

_MAX_IDLE_CONNECTIONS = 4
"""Idle read connections that an open journal keeps for reuse."""


class AppendOutcome(Enum):
    """What became of records that were appended to a log."""

    ACKNOWLEDGED = "acknowledged"
    """They are durable, and committed in the journal."""
    ABSENT = "absent"
    """They were not written, and never will be."""
    FENCED = "fenced"
    """They were not written, and never will be, because another process owns the log now."""
    UNKNOWN = "unknown"
    """They may or may not have been written. `resolve` finds out; a retry with the same idempotency key is safe."""


class DiskFullError(Exception):
    """The disk is full; nothing of the batch was written."""


class JournalError(Exception):
    """The journal is damaged or closed. The message contains no stored data. `memql verify` gives details."""


JOURNAL_READ_ERRORS = (JournalError, sqlite3.DatabaseError, UnicodeDecodeError)
"""Exceptions that reading a damaged journal can raise; `Tenant` converts them to a refusal. `UnicodeDecodeError` is one
of them because SQLite quotes damaged text in its messages."""


class Journal:
    """The open journal of one tenant. One thread writes at a time; any number of threads may read meanwhile.

    Open it only with `open_journal`, which checks that no acknowledged record is missing. It is also the `RecordLog` of
    a process without a cluster.
    """

    batch_bytes = record_bytes = 2**63 - 1
    is_fenced = is_follower = False

    def __init__(
        self,
        path: Path,
        db: sqlite3.Connection,
        uid: bytes,
        witness: CommitWitness,
        last_record: tuple[int, int, bytes],
    ):
        self.path = path
        self.db = db
        self.uid = uid
        self.scrubber = PageScrubber(path)
        self._witness = witness
        self.position, self.last_recorded_at, self.last_hash = last_record
        self._idle_connections: list[sqlite3.Connection] = []
        self._idle_lock = threading.Lock()
        self.is_closed = False
        self._is_synced = True

    @property
    def journal(self) -> Self:
        return self

    def begin(self) -> None:
        self.db.execute("BEGIN IMMEDIATE")

    def stop_syncing(self) -> None:
        """Commit without waiting for the disk, since another log has the records. After a power failure, the last ones
        may be missing here."""
        self._is_synced = False
        self.db.execute("PRAGMA synchronous = NORMAL")
        self._witness.stop_syncing()

    def rollback(self) -> None:
        if self.db.in_transaction:
            self.db.execute("ROLLBACK")

    def check_version(self, record_version: int) -> None:
        """Accept any version: no other release uses the journal meanwhile."""

    def check_space(self) -> None:
        """Return None: the disk refuses a record if it is full."""

    def append(self, batch: Sequence[StoredRecord]) -> AppendOutcome:
        """Commit the open transaction with these records, then update the commit witness. Returns when both are on
        disk."""
        try:
            insert_records(self.db, batch)
            self.db.execute("COMMIT")
        except sqlite3.Error as error:
            with suppress(sqlite3.Error):
                self.rollback()
            if not self.db.in_transaction and is_disk_full(error):
                raise DiskFullError from None
            return AppendOutcome.UNKNOWN
        last = batch[-1].position, batch[-1].recorded_at, batch[-1].hash
        try:
            self._witness.advance(*last)
        except OSError:
            return AppendOutcome.UNKNOWN
        self.position, self.last_recorded_at, self.last_hash = last
        return AppendOutcome.ACKNOWLEDGED

    def resolve(self, batch: Sequence[StoredRecord]) -> AppendOutcome:
        """Open the files again after an append with an unknown outcome, and find out whether they have the records. The
        outcome is still unknown, and nothing has changed, if the disk still fails."""
        try:
            self._reopen()
        except sqlite3.Error, OSError:
            return AppendOutcome.UNKNOWN
        return AppendOutcome.ACKNOWLEDGED if self.last_hash == batch[-1].hash else AppendOutcome.ABSENT

    def wait_until_purged(self, seconds: float) -> tuple[str, ...]:
        """Return nothing: no other process has the records."""
        return ()

    def is_current(self) -> bool:
        """Return True: no other process writes to this journal."""
        return True

    def _reopen(self) -> None:
        """Open the files for writing again, and continue after the last record in them. Raises an exception, and
        changes nothing, if the disk still fails."""
        with ExitStack() as stack:
            db = stack.enter_context(closing(connect(self.path)))
            last = read_last_record(db)
            if last[0] < self.position:
                raise JournalError("acknowledged records are missing")
            witness = stack.enter_context(closing(CommitWitness(self._witness.path, self.uid)))
            witness.advance(*last)
            stack.pop_all()
        old_files = self.db, self._witness
        self.db, self._witness = db, witness
        if not self._is_synced:
            self.stop_syncing()
        self.position, self.last_recorded_at, self.last_hash = last
        for file in old_files:
            file.close()

    def replace_frames(self, stored_record: StoredRecord) -> None:
        """Replace the frames of a record after an erasure. Header and hash stay the same."""
        position, _, header, frames, _ = pack_record(stored_record)
        self.db.execute("UPDATE records SET header = ?, frames = ? WHERE position = ?", (header, frames, position))
        raise_file_version(self.db, COMMON_FILE_VERSION)

    def truncate_wal(self) -> bool:
        """Checkpoint SQLite's write-ahead log and truncate it, so that erased content remains in neither file. Return
        False if a read that uses the log, or an error of the disk, prevents that for now."""
        try:
            (is_busy, _, _) = self.db.execute("PRAGMA wal_checkpoint(TRUNCATE)").fetchone()
            if not is_busy:
                sync_file(self.path.with_name(f"{self.path.name}-wal"))  # SQLite doesn't sync the truncation.
        except sqlite3.Error, OSError:
            return False
        return not is_busy

    def shrink_wal(self) -> None:
        """Give back the space of the log, unless a read uses it. Writers would have to wait for that read too."""
        with suppress(sqlite3.Error):
            self.db.execute("PRAGMA busy_timeout = 0")
            self.truncate_wal()
            self.db.execute(f"PRAGMA busy_timeout = {_BUSY_SECONDS * 1000}")

    @contextmanager
    def read_connection(self) -> Iterator[sqlite3.Connection]:
        """Provide a read-only connection to the committed data for one read. Idle connections are reused; one for each
        thread of each tenant would exceed the limit of open files."""
        with self._idle_lock:
            if self.is_closed:
                raise JournalError("the journal is closed")
            connection = self._idle_connections.pop() if self._idle_connections else None
        if connection is None:
            connection = connect(self.path)
            connection.execute("PRAGMA query_only = ON")
        try:
            yield connection
        finally:
            self._release_connection(connection)

    def _release_connection(self, connection: sqlite3.Connection) -> None:
        with self._idle_lock:
            if not self.is_closed and len(self._idle_connections) < _MAX_IDLE_CONNECTIONS:
                self._idle_connections.append(connection)
                return
        connection.close()

    def read_records(self, after: int, limit: int, max_bytes: int = 2**31) -> list[StoredRecord]:
        """Return up to `limit` records after the position `after`, in order. Stops once their weight exceeds
        `max_bytes`, but returns at least one record if there is one."""
        records: list[StoredRecord] = []
        with self.read_connection() as db:
            query = f"SELECT {RECORD_COLUMNS} FROM records WHERE position > ? ORDER BY position LIMIT ?"
            rows = db.execute(query, (after, limit))
            for row in rows:
                records.append(unpack_record(row))
                with suppress(TypeError):  # A damaged row has values of any type, which its decoding reports.
                    max_bytes -= weigh_record(records[-1])
                if max_bytes <= 0:
                    break
            rows.close()
        return records

    def has_erasure_since(self, position: int) -> bool:
        """Return whether content was erased, or a loss accepted, after `position`: a read at that position may then
        return less than it did. Only headers are searched, which hold no user content."""
        query = "SELECT 1 FROM records WHERE position > ? AND (instr(header, ?) OR instr(header, ?)) LIMIT 1"
        with self.read_connection() as db:
            return db.execute(query, (position, b'"t":"erased', b'"t":"loss"')).fetchone() is not None

    def position_at(self, time: int) -> int:
        """Return the last position recorded at or before a time in microseconds (0: none)."""
        low, high = 0, self.position
        query = "SELECT position, at FROM records WHERE position <= ? ORDER BY position DESC LIMIT 1"
        with self.read_connection() as db:
            while low < high:
                middle = (low + high + 1) // 2
                row = db.execute(query, (middle,)).fetchone()
                if row is None or row[1] <= time:
                    low = middle
                else:
                    high = row[0] - 1
            row = db.execute(query, (low,)).fetchone()
        return int(row[0]) if row else 0

    def recorded_at(self, position: int) -> int:
        """Return the time of the last record at or before a position, in microseconds (0: none)."""
        query = "SELECT at FROM records WHERE position <= ? ORDER BY position DESC LIMIT 1"
        with self.read_connection() as db:
            row = db.execute(query, (position,)).fetchone()
        return int(row[0]) if row else 0

    def close(self) -> None:
        if self.is_closed:
            return
        with self._idle_lock:
            self.is_closed = True
            connections, self._idle_connections = self._idle_connections, []
        for connection in (*connections, self.db):
            connection.close()
        self.scrubber.close()
        self._witness.close()


def is_disk_full(error: Exception) -> bool:
    return isinstance(error, DiskFullError) or getattr(error, "sqlite_errorcode", None) == sqlite3.SQLITE_FULL


def require_intact[T](entry: T | RecordDamage) -> T:
    """Return a record that was decoded or checked, or raise `JournalError` if it is damaged."""
    if isinstance(entry, RecordDamage):
        raise JournalError(f"the record at position {entry.position} is damaged: {entry.problem}")
    return entry


def insert_records(db: sqlite3.Connection, records: Sequence[StoredRecord]) -> None:
    """Insert records into the open transaction."""
    db.executemany("INSERT INTO records VALUES (?, ?, ?, ?, ?)", map(pack_record, records))
    is_common = all(read_record_version(record) <= COMMON_RECORD_VERSION for record in records)
    raise_file_version(db, COMMON_FILE_VERSION if is_common else FILE_VERSION)


def raise_file_version(db: sqlite3.Connection, needed_version: int) -> None:
    (version,) = db.execute("PRAGMA user_version").fetchone()
    if version < needed_version:
        db.execute(f"PRAGMA user_version = {needed_version}")


_PRAGMAS = (
    "journal_mode = WAL",
    "synchronous = FULL",
    "fullfsync = ON",
    "secure_delete = ON",
    "cell_size_check = ON",
    "cache_size = -4000",
)


def connect(path: Path) -> sqlite3.Connection:
    """Open a SQLite connection with the journal's durability settings. `synchronous = FULL` makes a commit survive a
    power failure; on macOS only with `fullfsync`, which has no effect elsewhere."""
    db = sqlite3.connect(
        path, isolation_level=None, check_same_thread=False, timeout=_BUSY_SECONDS, cached_statements=256
    )
    try:
        for pragma in _PRAGMAS:
            db.execute(f"PRAGMA {pragma}")
    except sqlite3.Error:
        db.close()
        raise
    return db


def create_journal(path: Path, uid: bytes) -> sqlite3.Connection:
    """Create an empty journal file for the tenant `uid`, and open it."""
    write_empty_journal(path, uid)
    return connect(path)


def write_empty_journal(path: Path, uid: bytes) -> None:
    """Create an empty journal file for the tenant `uid`, which has 16 bytes. After a crash, there is all of it or
    nothing."""
    for suffix in ("-wal", "-shm"):  # SQLite would apply a remaining log to the new file.
        path.with_name(path.name + suffix).unlink(missing_ok=True)
    temporary_path = path.with_name(f"{path.name}.new")
    with temporary_path.open("wb") as file:
        file.write(_encode_empty_journal().replace(_TEMPLATE_UID, uid))
        file.flush()
        sync_handle(file.fileno())
    temporary_path.replace(path)


@cache
def _encode_empty_journal() -> bytes:
    """Return the file of an empty journal for the tenant `_TEMPLATE_UID`. To create its tables takes SQLite longer than
    to open it."""
    with closing(sqlite3.connect(":memory:")) as db:
        db.executescript(_CREATE)
        db.execute("INSERT INTO meta VALUES ('uid', ?)", (_TEMPLATE_UID,))
        db.execute(f"PRAGMA application_id = {APPLICATION_ID}")
        db.execute(f"PRAGMA user_version = {COMMON_FILE_VERSION}")
        db.commit()
        content = db.serialize()
        return content[:18] + _WAL_VERSIONS + content[20:]


def read_last_record(db: sqlite3.Connection) -> tuple[int, int, bytes]:
    """Return position, time and hash of the last record; of an empty journal (0, 0, GENESIS)."""
    row = db.execute("SELECT position, at, hash FROM records ORDER BY position DESC LIMIT 1").fetchone()
    match row:
        case None:
            return 0, 0, GENESIS
        case (int(position), int(recorded_at), bytes(hash_)):
            return position, recorded_at, hash_
    raise JournalError("the last record is damaged")
