"""The file with what was computed from the texts of versions, so that a read loads it and need not compute it again.

It is a cache in SQLite, and can be deleted at any time. It has no log and isn't synced while it is written, so it is
trusted only if it was closed at the journal's present position. After a crash it is deleted, with whatever an erasure
has left in it, and fills again.
"""

import sqlite3
import threading
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from enum import IntEnum
from pathlib import Path

import orjson
import structlog

from engine.database.journal.journal import Journal
from engine.database.journal.page_scrubber import PageScrubber
from engine.database.projections.columns.version_columns import Columns
from engine.database.projections.texts.documents import audience_of

log = structlog.get_logger(__name__)

FILE_NAME = "analyses.db"
FILE_FORMAT = 2
"""Format 1 has the same tables, but its pages may have copies of erased rows."""
_SCHEMA = """
    CREATE TABLE IF NOT EXISTS closed_at (stamp BLOB);
    CREATE TABLE IF NOT EXISTS analyses (key INTEGER PRIMARY KEY, owner INTEGER, checksum INTEGER, content BLOB);
    CREATE INDEX IF NOT EXISTS analyses_by_owner ON analyses (owner);
"""
_PRAGMAS = "journal_mode = OFF", "locking_mode = EXCLUSIVE", "secure_delete = ON", "cache_size = -512"
_LISTED = "IN (SELECT value FROM json_each(?))"


class AnalysisKind(IntEnum):
    """A version has at most one analysis of each kind."""

    MESSAGE = 0
    TABLE_ROWS = 1


_KINDS = len(AnalysisKind)


class AnalysisFile:
    """The file of one tenant, which has none while it `is_small`. Thread-safe.

    A `producer` is a number for the code and the models that have computed an analysis. One of another producer, or a
    damaged one, is missing. If the file fails, as on a full disk, it is deleted until the tenant is next opened.
    """

    def __init__(self, directory: Path, journal: Journal, columns: Columns, is_small: Callable[[], bool]) -> None:
        self._path, self._journal, self._columns, self._is_small = directory / FILE_NAME, journal, columns, is_small
        self._lock = threading.Lock()
        self._scrubber = PageScrubber(self._path)
        self._has_deleted_rows = False
        """Whether rows were erased since the last purge."""
        self._is_purging = False
        """Nothing is stored meanwhile: balancing could move a page to where the purge has looked already."""
        self._db: sqlite3.Connection | None = None
        self._is_closed = False
        self._erasure_count = columns.erasure_count
        if self._path.exists():
            try:
                self._open(self._stamp)
            except sqlite3.Error:
                self._remove()

    @property
    def is_in_use(self) -> bool:
        return not self._is_closed and (self._db is not None or not self._is_small())

    @property
    def _stamp(self) -> bytes:
        return f"{FILE_FORMAT} {self._journal.uid.hex()} {self._journal.position} ".encode() + self._journal.last_hash

    def _open(self, stamp: bytes | None) -> sqlite3.Connection:
        """Open the file, and mark it as being in use. Raise `sqlite3.Error` if it wasn't closed with this stamp."""
        self._db = db = sqlite3.connect(self._path, check_same_thread=False)
        db.executescript("".join(f"PRAGMA {each};" for each in _PRAGMAS) + _SCHEMA)
        if db.execute("SELECT max(stamp) FROM closed_at").fetchone() != (stamp,):
            raise sqlite3.DatabaseError("the file may have missed an erasure")
        self._write_stamp(db, None)
        return db

    @staticmethod
    def _write_stamp(db: sqlite3.Connection, stamp: bytes | None) -> None:
        """Replace the stamp, and sync the whole file."""
        db.execute("PRAGMA synchronous = FULL")
        with db:
            db.execute("DELETE FROM closed_at")
            db.execute("INSERT INTO closed_at VALUES (?)", (stamp,))
        db.execute("PRAGMA synchronous = OFF")

    def _remove(self) -> None:
        if self._db:
            self._db.close()
        self._db = None
        self._scrubber.close()
        self._path.unlink(missing_ok=True)

    @contextmanager
    def _use(self) -> Iterator[None]:
        with self._lock:
            try:
                yield
            except (sqlite3.Error, OSError) as error:
                log.warning("analyses are not stored", problem=str(error))
                self._is_closed = True
                self._remove()

    def read(self, kind: AnalysisKind, producer: int, dense_ids: Sequence[int]) -> dict[int, bytes]:
        """Return the analyses of those of these versions that have one."""
        rows, keys = [], orjson.dumps([dense * _KINDS + kind for dense in dense_ids]).decode()
        with self._use():
            if self._db and dense_ids:
                query = f"SELECT key, checksum, content FROM analyses WHERE key {_LISTED}"
                rows = self._db.execute(query, (keys,)).fetchall()
        return {
            key // _KINDS: content
            for key, checksum, content in rows
            if isinstance(content, bytes) and checksum == zlib.crc32(content, producer ^ key)
        }

    def write(self, kind: AnalysisKind, producer: int, analyses: Mapping[int, bytes]) -> None:
        """Store the analyses of versions, except for those that were erased meanwhile."""
        names, column = self._columns.names, self._columns.column
        with self._use():
            if analyses and self.is_in_use and not self._is_purging:
                rows = [
                    (key, audience_of(names[column("owner")[dense]]), zlib.crc32(content, producer ^ key), content)
                    for dense, content in analyses.items()
                    if (key := dense * _KINDS + kind) and not column("erased")[dense]
                ]
                with self._db or self._open(None) as db:
                    db.executemany("INSERT OR REPLACE INTO analyses VALUES (?, ?, ?, ?)", rows)

    def discard_erased(self) -> None:
        """Overwrite the analyses of the versions that were erased since the last call. Called after every commit."""
        columns = self._columns
        if self._erasure_count == columns.erasure_count:
            return
        with self._use():
            previous_count, self._erasure_count = self._erasure_count, columns.erasure_count
            codes = [code for code, count in columns.owner_erasures.copy().items() if count > previous_count]
            if db := self._db:
                owners = orjson.dumps([audience_of(columns.names[code]) for code in codes]).decode()
                keys = db.execute(f"SELECT key FROM analyses WHERE owner {_LISTED}", (owners,)).fetchall()
                erased = [(key,) for (key,) in keys if columns.column("erased")[key // _KINDS]]
                with db:
                    db.executemany("DELETE FROM analyses WHERE key = ?", erased)
                self._has_deleted_rows |= bool(erased)

    def purge(self) -> None:
        """Make sure that the disk has no analysis of an erased version."""
        self.discard_erased()
        with self._use():
            if not (self._has_deleted_rows and self._path.exists()):
                return
            self._has_deleted_rows = False
            self._is_purging = True

        try:
            pages = self._scrubber.find_pages()  # Without the lock, since contexts read meanwhile.
        except OSError:
            pages = None
        with self._use():
            self._is_purging = False
            if pages is not None and self._db:
                self._scrubber.clear_pages(self._db, pages)
            else:
                self._remove()

    def close(self) -> None:
        """Close the file, after the last commit."""
        self.purge()
        with self._use():
            self._is_closed = True
            if self._db:
                self._write_stamp(self._db, None)  # The rows must be on the disk before the stamp.
                self._write_stamp(self._db, self._stamp)
                self._db.close()
                self._db = None
            self._scrubber.close()
