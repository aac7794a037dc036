"""How many searches each principal has made, and how many of them found nothing, by quarter of an hour.

The counts are in a file beside the journal, not in it. Records would be in the audit log, would grow without a limit,
and could not be erased, since headers never are. The texts of searches are not kept at all.
"""

import sqlite3
import threading
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

import numpy as np
import orjson
import structlog
from cachetools import TTLCache

from engine.database.journal.salvage import JOURNAL_FILE, connect_read_only
from engine.database.projections.columns.version_columns import Columns, Numbers
from engine.limits import Limits
from engine.runtime.clock import Clock
from engine.runtime.refusals import RefusedError
from memql.errors import Refusal, unavailable

log = structlog.get_logger(__name__)

FILE_NAME = "searches.db"
FILE_FORMAT = 1
QUARTER_HOUR = 900_000_000
"""In microseconds. The days of all time zones begin at a multiple of it."""
_QUARTERS_PER_DAY = 96
_NO_QUARTER = 2**62
_REPORT_SECONDS = 600
"""Time within which a copy's report reaches the owner of the tenant, with a wide margin."""
_MAX_ERASED_PRINCIPALS = 100_000
"""Principals that are remembered for that time after their erasure."""

_SCHEMA = f"""
BEGIN;
CREATE TABLE IF NOT EXISTS searches (
    quarter INTEGER NOT NULL, principal TEXT NOT NULL, total INTEGER NOT NULL, empty INTEGER NOT NULL,
    PRIMARY KEY (quarter, principal)) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS by_principal ON searches (principal, quarter, total, empty);
CREATE TABLE IF NOT EXISTS applied_erasures AS SELECT 0 AS version_count;
PRAGMA user_version = {FILE_FORMAT};
COMMIT;
"""
_ADD = """INSERT INTO searches VALUES (?, ?, ?, ?)
    ON CONFLICT DO UPDATE SET total = total + excluded.total, empty = empty + excluded.empty"""
_TRIM = """DELETE FROM searches WHERE (quarter, principal) <= (
    SELECT quarter, principal FROM searches ORDER BY quarter DESC, principal DESC LIMIT 1 OFFSET ?)"""
_OF_PRINCIPALS = "principal IN (SELECT value FROM json_each(:principals))"


class SearchCount(NamedTuple):
    """The searches of a principal in one quarter of an hour, which is numbered from 1970."""

    quarter: int
    principal: str
    total: int
    empty: int


class SearchTotals(NamedTuple):
    """Sums of counts. Each row of `by_time` has the start of a quarter of an hour in microseconds, its searches, and
    those of them that found nothing; the oldest is first."""

    by_time: Numbers
    by_principal: dict[str, int]


@dataclass(frozen=True, slots=True)
class _Table:
    """Counts as an array of the shape (4, n), with the fields of `SearchCount`. `codes` numbers the principals."""

    rows: Numbers = field(default_factory=lambda: np.empty((4, 0), np.int64))
    codes: Mapping[str, int] = field(default_factory=dict)

    def extend(self, counts: Iterable[tuple[int, str, int, int]]) -> _Table:
        """Return a new table that also has these counts."""
        codes = dict(self.codes)
        rows = [(quarter, codes.setdefault(name, len(codes)), total, empty) for quarter, name, total, empty in counts]
        return _Table(np.hstack([self.rows, np.array(rows, np.int64).T]), codes) if rows else self

    def add_up(self, first: int, last: int) -> SearchTotals:
        """Return the sums of the quarters from `first` to `last`."""
        quarters, codes, totals, empty_counts = self.rows[:, (self.rows[0] >= first) & (self.rows[0] <= last)]
        by_quarter = np.array([np.bincount(quarters - first, each) for each in (totals, empty_counts)], np.int64)
        offsets = np.flatnonzero(by_quarter[0])
        by_code = np.bincount(codes, totals, len(self.codes)).astype(np.int64).tolist()
        return SearchTotals(
            np.vstack([(offsets + first) * QUARTER_HOUR, by_quarter[:, offsets]]).T,
            {name: total for name, total in zip(self.codes, by_code, strict=True) if total},
        )


class SearchCounts:
    """The counts of one tenant. New ones wait in memory until `flush`. The file is created by the first of them, and is
    only open while it is used. Thread-safe."""

    def __init__(self, directory: Path, columns: Columns, limits: Limits, clock: Clock) -> None:
        self._path = directory / FILE_NAME
        self._columns, self._limits, self._clock = columns, limits, clock
        self._pending: dict[tuple[int, str], SearchCount] = {}
        self._erased: TTLCache[str, bool] = TTLCache(_MAX_ERASED_PRINCIPALS, _REPORT_SECONDS, clock.monotonic)
        self._memory_lock = threading.Lock()
        self._file_lock = threading.Lock()
        """Taken before the other one, so that no reader misses counts that are on their way to the file."""
        self._cached, self._first_changed_quarter = _Table(), 0

    @property
    def has_pending(self) -> bool:
        return bool(self._pending)

    def add(self, principal: str, *, is_empty: bool) -> None:
        """Count a search, now. This never waits for the disk."""
        with self._memory_lock:
            self._add([SearchCount(self._clock.now() // QUARTER_HOUR, principal, 1, int(is_empty))])

    def add_reported(self, counts: Iterable[SearchCount]) -> None:
        """Add the counts of a copy, except those that may have been on their way while their principal was erased."""
        with self._memory_lock:
            self._add(count for count in counts if count.principal not in self._erased)

    def _add(self, counts: Iterable[SearchCount]) -> None:
        for count in counts if self._limits.search_count_days else ():
            key = count.quarter, count.principal
            if old := self._pending.get(key):
                self._pending[key] = SearchCount(*key, old.total + count.total, old.empty + count.empty)
            elif len(self._pending) < self._limits.search_count_rows:
                self._pending[key] = count

    def take(self) -> list[SearchCount]:
        """Return the counts that are not in the file yet, and forget them."""
        with self._memory_lock:
            counts, self._pending = self._pending, {}
        return list(counts.values())

    # The file

    def flush(self) -> None:
        """Write the new counts, and delete those beyond the limits. Raise `RefusedError` if the file can't be written;
        the new counts are lost then."""
        with self._file_lock:
            counts = self.take()
            self._first_changed_quarter = min([self._first_changed_quarter, *(count.quarter for count in counts)])
            if counts or self._path.exists():
                with self._open() as db:
                    db.executemany(_ADD, counts)
                    db.execute("DELETE FROM searches WHERE quarter < ?", (self._oldest_quarter,))
                    db.execute(_TRIM, (self._limits.search_count_rows,))
                    if _read_erased_count(db) != (erased_count := len(self._columns.erased_dense_ids)):
                        db.execute("UPDATE applied_erasures SET version_count = ?", (erased_count,))

    def erase(self, principal: str) -> None:
        """Remove all counts of a principal from memory and from the bytes of the file. If the file can't be changed,
        it is deleted; raise `RefusedError` if that fails too."""
        with self._file_lock:
            with self._memory_lock:
                self._erased[principal] = True
                self._pending = {key: count for key, count in self._pending.items() if count.principal != principal}
            self._delete([principal])

    def apply_missed_erasures(self) -> None:
        """If items were erased since the last `flush`, by another node or just before a crash, remove the counts of the
        owners of all erased items: records don't say whether an erasure selected an owner."""
        columns = self._columns
        with self._file_lock:
            if not columns.erased_dense_ids or not self._path.exists():
                return
            with self._open() as db:
                if _read_erased_count(db) == len(columns.erased_dense_ids):
                    return
            owners = np.unique(columns.column("owner")[list(columns.erased_dense_ids)])
            self._delete([columns.names[code] for code in owners.tolist()])

    def _delete(self, principals: Collection[str]) -> None:
        self._drop_cache()
        if not self._path.exists():
            return
        try:
            with self._open() as db:
                deleted_count = db.execute(f"DELETE FROM searches WHERE {_OF_PRINCIPALS}", _bind(principals)).rowcount
                db.commit()
                if deleted_count:
                    db.execute("VACUUM")  # Pages that were split earlier may have copies of keys in their free space.
        except RefusedError as error:  # An erasure matters more than the counts of the others.
            try:
                for path in (self._path, self._path.with_name(f"{FILE_NAME}-journal")):
                    path.unlink(missing_ok=True)
            except OSError:
                raise error from None

    def read(self, principals: Collection[str] | None, start: int, end: int) -> SearchTotals:
        """Return the searches of these principals, or of all, in the quarters of an hour that overlap the time from
        `start` until before `end`. Raise `RefusedError` if the file can't be read."""
        first, last = max(start // QUARTER_HOUR, self._oldest_quarter), (end - 1) // QUARTER_HOUR
        with self._file_lock:
            stored = _Table()
            if self._path.exists():
                with self._open() as db:
                    if principals is None:
                        stored = self._read_all(db)
                    else:
                        query = f"SELECT * FROM searches WHERE {_OF_PRINCIPALS} AND quarter BETWEEN :first AND :last"
                        stored = stored.extend(db.execute(query, {"first": first, "last": last, **_bind(principals)}))
            with self._memory_lock:
                pending = list(self._pending.values())
        table = stored.extend(count for count in pending if principals is None or count.principal in principals)
        return table.add_up(first, last)

    def _read_all(self, db: sqlite3.Connection) -> _Table:
        """Return all rows of the file, and keep them: SQLite takes ten times as long to add them up. Only the oldest
        quarter, which the limits shorten, and those with new counts are read again."""
        if len(self._cached.codes) > 2 * self._limits.search_count_rows:  # Most of these principals have no rows left.
            self._drop_cache()
        (oldest,) = db.execute("SELECT coalesce(min(quarter), 0) FROM searches").fetchone()
        quarters, changed = self._cached.rows[0], max(self._first_changed_quarter, oldest + 1)
        unchanged = _Table(self._cached.rows[:, (quarters > oldest) & (quarters < changed)], self._cached.codes)
        query = "SELECT * FROM searches WHERE quarter = ? UNION ALL SELECT * FROM searches WHERE quarter >= ?"
        self._cached, self._first_changed_quarter = unchanged.extend(db.execute(query, (oldest, changed))), _NO_QUARTER
        return self._cached

    def _drop_cache(self) -> None:
        self._cached, self._first_changed_quarter = _Table(), 0

    @property
    def _oldest_quarter(self) -> int:
        return self._clock.now() // QUARTER_HOUR + 1 - self._limits.search_count_days * _QUARTERS_PER_DAY

    @contextmanager
    def _open(self) -> Iterator[sqlite3.Connection]:
        """Provide a transaction. A damaged file is deleted, since nothing can rebuild it, and counting starts again."""
        try:
            with closing(sqlite3.connect(self._path)) as db, db:
                db.execute("PRAGMA secure_delete = ON")
                (version,) = db.execute("PRAGMA user_version").fetchone()
                if version > FILE_FORMAT:
                    raise RefusedError(_newer_format(version))
                if not version:
                    db.executescript(_SCHEMA)
                yield db
        except sqlite3.Error as error:
            self._drop_cache()
            log.error("search counts not usable", path=str(self._path), problem=str(error))
            if getattr(error, "sqlite_errorcode", 0) & 0xFF in (sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB):
                with suppress(OSError):
                    self._path.unlink()
            message = f"`{FILE_NAME}`, the file with the counts of searches, can't be used"
            hint = "retry; if that fails, the log of the server has the reason"
            raise RefusedError(unavailable("SEARCH_COUNTS_UNAVAILABLE", message, hint)) from error


def divide_counts(sources: Iterable[Path], partitions: Sequence[Path], partition_of: Callable[[str], int]) -> None:
    """Copy the counts of closed journals to new partitions, each to that of its principal. All are directories."""
    rows, are_erasures_applied = list[SearchCount](), True
    for source in (each for each in sources if (each / FILE_NAME).exists()):
        with closing(sqlite3.connect(source / FILE_NAME)) as db:
            if (version := db.execute("PRAGMA user_version").fetchone()[0]) > FILE_FORMAT:
                raise RefusedError(_newer_format(version))
            rows += map(SearchCount._make, db.execute("SELECT * FROM searches") if version else ())
            are_erasures_applied &= not version or _read_erased_count(db) == _count_erased_versions(source)
    for number, directory in enumerate(partitions if rows else ()):
        with closing(sqlite3.connect(directory / FILE_NAME)) as db, db:
            db.executescript(_SCHEMA)
            db.executemany(_ADD, (row for row in rows if partition_of(row.principal) == number))
            erased_count = _count_erased_versions(directory) if are_erasures_applied else 0
            db.execute("UPDATE applied_erasures SET version_count = ?", (erased_count,))


def _count_erased_versions(directory: Path) -> int:
    with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
        return int(db.execute("SELECT count(*) FROM items WHERE body IS NULL").fetchone()[0])


def _newer_format(version: int) -> Refusal:
    details = f"it has format {version}; this MemQL reads up to {FILE_FORMAT}"
    message = f"{FILE_NAME} was written by a newer version of MemQL: {details}"
    return unavailable("SEARCH_COUNTS_NEWER", message, "install that version, or a later one")


def _bind(principals: Collection[str]) -> dict[str, str]:
    return {"principals": orjson.dumps(list(principals)).decode()}


def _read_erased_count(db: sqlite3.Connection) -> int:
    """Return how many erased versions the tenant had when the file was last written."""
    return int(db.execute("SELECT version_count FROM applied_erasures").fetchone()[0])
