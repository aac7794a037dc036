"""The checkpoint of a tenant's columns and adjacency lists: a mapped file, after which later records are replayed.
It is written in the background while the tenant grows, and when that is closed.

It is derived. One that is missing, damaged, too old or of another journal is deleted, and the columns are read from the
journal's index instead. It has numbers only, of which an erasure removes the authors.
"""

import threading
from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass
from itertools import accumulate, chain
from pathlib import Path
from typing import Any, BinaryIO, NamedTuple, Self

import numpy as np
import orjson
import structlog
from numpy.typing import NDArray

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import Journal
from engine.database.projections.columns.adjacency import BLOCK_ROWS, Adjacency
from engine.database.projections.columns.array_file import Arrays, map_arrays, overwrite_array, write_arrays
from engine.database.projections.columns.end_index import EndIndex
from engine.database.projections.columns.item_shares import are_mostly_sections
from engine.database.projections.columns.run_lengths import expand_runs, find_run_ends
from engine.database.projections.columns.version_columns import Columns, StateValues, Table
from engine.model.events import LossAccepted
from engine.model.record_format import Record, decode_record
from engine.runtime.worker import Worker

log = structlog.get_logger(__name__)

FILE_NAME = "columns.checkpoint"
FORMAT = 2
_READABLE_FORMATS = (1, FORMAT)
"""Format 2 added columns that are stored as runs."""
_AUTHORS = "items.author"
_MAX_SHORT_ROWS = 65_536
"""A column of so many rows takes half a megabyte."""
_REPLAY_COST = 8
"""Replaying a row takes as long as reading this many from the index."""
_MAX_CHEAP_REPLAY = 1_000
_RECORDS_PER_READ, _READ_BYTES = 1_000, 2_000_000
MIN_GROWTH = 4_096
"""New rows and records from which a checkpoint is written. Reading as many from the index takes 20 ms."""
_OPEN_SHARE, _CLOSING_SHARE = 32, 512
"""The same as a share of all, one in this many. The first bounds the replay after a crash; from the second on, writing
takes less time than the replay would."""
_LONG_LOG_GROWTH = 256
"""New rows and records after which SQLite's log may have megabytes. It is then shrunk in the next pause."""
_DELAY_SECONDS = 10.0
"""Time between the need and the writing, in which an import shows by its growth."""


class OpenedColumns(NamedTuple):
    """`checkpoint_size` is the `_measure_size` of the checkpoint from which they were opened, or 0."""

    columns: Columns
    adjacency: Adjacency
    checkpoint_size: int


def _measure_size(columns: Columns, adjacency: Adjacency) -> int:
    """Return the number of rows and records. The time of a replay follows its growth."""
    return columns.count + adjacency.count + columns.position


@dataclass(frozen=True, slots=True)
class Checkpoint:
    """The columns at one position. Later commits don't change it."""

    metadata: dict[str, Any]
    items: Arrays
    relations: Arrays
    ends: dict[str, EndIndex]
    state: StateValues
    has_mostly_sections: bool

    @classmethod
    def capture(cls, journal: Journal, columns: Columns, adjacency: Adjacency) -> Self:
        """Capture columns that show the whole journal, while nothing is committed."""
        metadata = {
            "identity": _identify(journal, journal.last_hash),
            "position": journal.position,
            "items": columns.count,
            "relations": adjacency.count,
        }
        state = {name: values.copy() for name, values in columns.state.items()}
        has_mostly_sections = are_mostly_sections(columns, range(1, columns.count))
        return cls(metadata, columns.snapshot(), adjacency.snapshot(), adjacency.ends, state, has_mostly_sections)

    def write(self, file: BinaryIO) -> None:
        arrays = {f"items.{name}": array for name, array in self.items.items()}
        arrays |= {f"relations.{name}": array for name, array in self.relations.items()}
        run_counts = _encode_runs(arrays, self.has_mostly_sections)
        start_counts = {}
        for end, index in self.ends.items():
            merged = index.extend(self.relations[end]).merge()
            arrays |= {f"{end}.starts": merged.starts, f"{end}.rows": merged.rows}
            start_counts[end] = len(merged.starts)
        arrays["state.roots"] = np.fromiter(chain(*self.state.values()), np.int64)
        arrays["state.values"] = np.fromiter(chain(*(values.values() for values in self.state.values())), np.float64)
        state_counts = {name: len(values) for name, values in self.state.items()}
        write_arrays(file, {**self.metadata, "starts": start_counts, "state": state_counts, "runs": run_counts}, arrays)


def _encode_runs(arrays: dict[str, NDArray[Any]], has_mostly_sections: bool) -> dict[str, int]:
    """Replace columns by their runs, and return the number of runs of each. Long tables are mapped whole, so that they
    take no memory until they are read, unless their rows were written in large records or by documents."""
    births = {table: arrays[f"{table}born"] for table in ("items.", "relations.")}
    loaded = tuple(
        table
        for table, born in births.items()
        if has_mostly_sections or len(born) <= _MAX_SHORT_ROWS or find_run_ends(born) is not None
    )
    run_counts = {}
    for name in [name for name in arrays if name.startswith(loaded) and name != _AUTHORS]:
        if (last_rows := find_run_ends(arrays[name])) is not None:
            arrays[f"runs.{name}"] = last_rows
            arrays[name] = arrays[name][last_rows]
            run_counts[name] = len(last_rows)
    return run_counts


def _decode_runs(run_counts: dict[str, int], arrays: Arrays) -> Arrays:
    columns = dict(arrays)
    for name, count in run_counts.items():
        columns[name] = expand_runs(arrays[f"runs.{name}"][:count], arrays[name][:count])
    return columns


def open_columns(directory: Path, journal: Journal, index: ItemIndex) -> OpenedColumns:
    """Return the columns at the journal's position, from the checkpoint if there is a valid one."""
    path = directory / FILE_NAME
    try:
        return _restore(path, journal, index)
    except FileNotFoundError:
        pass
    except (OSError, ValueError, LookupError) as error:
        log.warning("checkpoint not used", problem=str(error))
        with suppress(OSError):  # A purge tries again, and reports it.
            path.unlink()
    columns = Columns(index, journal.position)
    return OpenedColumns(columns, Adjacency(index, columns, journal.position), 0)


def _erase_authors(path: Path, columns: Columns) -> None:
    """Remove the authors of erased versions from the checkpoint of these columns, or else delete it."""
    try:
        overwrite_array(path, _AUTHORS, columns.column("author"))
    except OSError, ValueError, LookupError:
        path.unlink(missing_ok=True)


def _identify(journal: Journal, record_hash: bytes, file_format: int = FORMAT) -> list[object]:
    return [file_format, journal.uid.hex(), record_hash.hex()]


def _restore(path: Path, journal: Journal, index: ItemIndex) -> OpenedColumns:
    metadata, arrays = map_arrays(path)
    position = metadata["position"]
    records = journal.read_records(position - 1, 1)
    identities = [_identify(journal, last.hash, number) for last in records for number in _READABLE_FORMATS]
    if metadata["identity"] not in identities:
        raise ValueError("it has another format or journal")
    counts = _count_rows(index)
    size, full_size = metadata["items"] + metadata["relations"] + position, sum(counts) + journal.position
    if full_size - size > max(_MAX_CHEAP_REPLAY, full_size // _REPLAY_COST):
        raise ValueError("it is too old")
    arrays = _decode_runs(metadata.get("runs", {}), arrays)

    def select_table(table: str) -> Table:
        own = {name.partition(".")[2]: array for name, array in arrays.items() if name.startswith(f"{table}.")}
        return Table(metadata[table], own)

    ends = {
        end: EndIndex(arrays[f"{end}.starts"][:count], arrays[f"{end}.rows"][: metadata["relations"] - 1])
        for end, count in metadata["starts"].items()
    }
    columns = Columns(index, position, select_table("items"), _read_state(metadata["state"], arrays))
    adjacency = Adjacency(index, columns, position, select_table("relations"), ends)
    _replay(journal, columns, adjacency)
    if (columns.count, adjacency.count) != counts or not _has_codes_of(index, columns, adjacency):
        raise ValueError("it doesn't match the journal's index")
    if columns.erasure_count:
        _erase_authors(path, columns)
    columns.erasure_count, columns.owner_erasures = 0, {}
    return OpenedColumns(columns, adjacency, size)


def _read_state(counts: dict[str, int], arrays: Arrays) -> StateValues:
    roots, values = (
        np.split(arrays[f"state.{name}"], list(accumulate(counts.values()))) for name in ("roots", "values")
    )
    return {name: dict(zip(roots[n].tolist(), values[n].tolist(), strict=True)) for n, name in enumerate(counts)}


def _count_rows(index: ItemIndex) -> tuple[int, ...]:
    """Return the lengths of the columns of items and of relations."""
    return tuple(number + 1 for number in index.last_numbers())


def _replay(journal: Journal, columns: Columns, adjacency: Adjacency) -> None:
    while stored_records := journal.read_records(columns.position, _RECORDS_PER_READ, _READ_BYTES):
        for record in map(decode_record, stored_records):
            # An accepted loss may have removed content of earlier records.
            if not isinstance(record, Record) or any(isinstance(event, LossAccepted) for event in record.events):
                raise ValueError("later records are damaged or lost")
            adjacency.apply(record)
            columns.apply(record)


def _has_codes_of(index: ItemIndex, columns: Columns, adjacency: Adjacency) -> bool:
    """Return whether the codes of names are those of the index, by one row for each. An index that is rebuilt from the
    same records skips erased names, and the code of one owner may then be that of another."""
    for name in ("kind", "owner", "author"):
        codes = columns.column(name)
        rows = _sample_codes(codes)
        query = f"SELECT {name} FROM items WHERE rowid IN (SELECT value FROM json_each(?)) ORDER BY rowid"
        if [code for (code,) in index.db.execute(query, (orjson.dumps(rows).decode(),))] != codes[rows].tolist():
            return False

    codes = adjacency.column("kind")
    rows = _sample_codes(codes)
    return [index.find_code(state.kind) for state in index.relations(rows).values()] == list(codes[rows])


def _sample_codes(codes: NDArray[np.int32]) -> list[int]:
    """Return one row for each distinct code, in ascending order."""
    rows = np.zeros(codes.max() + 1, np.int64)
    for start in range(0, len(codes), BLOCK_ROWS):
        block = codes[start : start + BLOCK_ROWS]
        rows[block] = np.arange(start, start + len(block))
    return sorted(rows[rows > 0].tolist())


class CheckpointWriter(Worker):
    """Keeps the checkpoint of one tenant up to date. No record is committed within `pause_commits`."""

    def __init__(
        self,
        directory: Path,
        journal: Journal,
        opened: OpenedColumns,
        pause_commits: Callable[[], AbstractContextManager[None]],
    ) -> None:
        super().__init__("checkpoint")
        self._path = directory / FILE_NAME
        self._staged_path = directory / f"{FILE_NAME}.staged"
        self._journal = journal
        self._columns, self._adjacency, self._written_size = opened
        self._pause_commits = pause_commits
        self._file_lock = threading.Lock()
        self._purged_erasures = 0
        self._shrunk_size = _measure_size(self._columns, self._adjacency)
        """The size at which SQLite's log was last shrunk, which it never does by itself."""
        self.is_enabled = True
        """False once the columns may be wrong."""
        self._staged_path.unlink(missing_ok=True)
        self.notify()

    def notify(self) -> None:
        """Look for work after a commit."""
        if self._is_due(_OPEN_SHARE) or self._has_long_log() or (self._written_size and self._has_erased()):
            self.wake()

    def purge(self) -> None:
        """Remove from the file what was erased so far. Raise `OSError` if that fails."""
        with self._file_lock:
            if (erasure_count := self._columns.erasure_count) != self._purged_erasures:
                self._staged_path.unlink(missing_ok=True)
                _erase_authors(self._path, self._columns)
                self._purged_erasures = erasure_count

    def write(self) -> None:
        """Replace the checkpoint. It needs no sync: one that a power failure damages fails its checksums."""
        with self._file_lock:
            with self._pause_commits():
                self._written_size = _measure_size(self._columns, self._adjacency)
                if not self.is_enabled or self._columns.position != self._journal.position:
                    return
                checkpoint = Checkpoint.capture(self._journal, self._columns, self._adjacency)
            try:
                with self._staged_path.open("wb") as file:
                    checkpoint.write(file)
                self._staged_path.replace(self._path)
            except (OSError, ValueError) as error:
                log.warning("checkpoint not written", problem=type(error).__name__)
                with suppress(OSError):
                    self._staged_path.unlink()

    def close(self) -> None:
        super().close()
        self._update(is_due=self._is_due(_CLOSING_SHARE))

    def _is_due(self, share: int) -> bool:
        return self._has_grown(self._written_size, share)

    def _has_grown(self, earlier_size: int, share: int) -> bool:
        size = _measure_size(self._columns, self._adjacency)
        return size - earlier_size >= max(MIN_GROWTH, size // share)

    def _has_erased(self) -> bool:
        return self._columns.erasure_count != self._purged_erasures

    def _run(self) -> None:
        while True:
            with self._condition:
                self._condition.wait_for(self._has_work)

            earlier_size = _measure_size(self._columns, self._adjacency)
            if not self._sleep(_DELAY_SECONDS):
                return
            # While an import lasts, each checkpoint would be outdated before the next delay is over.
            is_importing = self._has_grown(earlier_size, _OPEN_SHARE)
            self._update(is_due=self._is_due(_OPEN_SHARE) and not is_importing)

            if self._has_long_log() and _measure_size(self._columns, self._adjacency) == earlier_size:
                self._shrunk_size = earlier_size
                with self._pause_commits():
                    self._journal.shrink_wal()

    def _has_work(self) -> bool:
        return self._is_closing or self._is_due(_OPEN_SHARE) or self._has_erased() or self._has_long_log()

    def _has_long_log(self) -> bool:
        return _measure_size(self._columns, self._adjacency) - self._shrunk_size >= _LONG_LOG_GROWTH

    def _update(self, *, is_due: bool) -> None:
        if is_due:
            self.write()
        try:
            self.purge()
        except OSError as error:
            log.error("checkpoint not purged", problem=type(error).__name__)
