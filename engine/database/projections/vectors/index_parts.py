"""The approximate index of a vector space: a Lance table for each range of `PART_ROWS` stored rows.

A full part is built once. One that has an erased row is deleted, since Lance keeps deleted rows in its files. Rows that
no part has are compared exactly, so no answer and no purge waits for a part to be built again.
"""

import shutil
import threading
import zlib
from collections.abc import Iterable
from pathlib import Path

import numpy as np
import structlog

from engine.database.journal.store_seal import StoreSeal, read_seal
from engine.database.projections.vectors.nearest import DenseIds, Offsets, Query, UnitVectors
from engine.database.projections.vectors.table import FORMAT, LANCE_ERRORS, REWRITTEN_FILE, Table

log = structlog.get_logger(__name__)

PART_ROWS = 262_144
"""Each part adds 3 ms to a search. Larger ones take longer to build, which a purge may have to wait for."""
_MAX_UNINDEXED_ROWS = 10_000
_MAX_UNINDEXED_SHARE = 0.1
"""The last part is built again when its range has this number, and this share, of new rows."""


class IndexPart:
    """The index of the rows from `start` until before `end`, without those of the `erased` versions. `dense_ids` are
    those of all rows of the space, and `prefix` begins the paths of its files."""

    def __init__(self, prefix: Path, tenant: str, rows: range, dense_ids: DenseIds, erased: DenseIds) -> None:
        self.start, self.end = rows.start, rows.stop
        self.offsets: Offsets = np.flatnonzero(~np.isin(dense_ids[self.start : self.end], erased)) + self.start
        self.is_usable = True
        name = f"{prefix.name}-{self.start}-{self.end}"
        self.paths = self._path, _ = prefix.with_name(f"{name}.lance"), prefix.with_name(f"{name}.seal")
        identity = f"{tenant} {name} {zlib.crc32(dense_ids[self.offsets].data)}"
        self._seal = StoreSeal(
            self.paths[1], tenant=identity, file_format=FORMAT, base=self._path, pattern="**/*",
            copied_files=(REWRITTEN_FILE,),
        )  # fmt: skip
        self._table: Table | None = None
        self._lock = threading.Lock()

    @property
    def is_sealed(self) -> bool:
        """Whether it has a seal for these very rows. Its files are checked before the first search."""
        state = read_seal(self._seal.path)
        return state is not None and (state.tenant, state.file_format) == (self._seal.tenant, FORMAT)

    def build(self, width: int, batches: Iterable[UnitVectors]) -> None:
        """Index the vectors at `offsets`."""
        self._remove_files()
        try:
            self._table = Table.create(self._path, width, batches)
            self._seal.write(self.end)
        except BaseException:
            self.remove()
            raise

    def search(self, query: Query, limit: int, probes: int) -> Offsets | None:
        """Return the offsets of the nearest rows; None if the files are damaged, or were removed meanwhile."""
        try:
            with self._lock:
                if self.is_usable and self._table is None:
                    if self._seal.restore() is None:
                        raise ValueError("the files differ from their seal")
                    self._table = Table(self._path)
                table = self._table
            return self.offsets[table.search(query, limit, probes)] if table else None
        except LANCE_ERRORS as error:
            if self.is_usable:
                log.warning("vector index not used", problem=type(error).__name__)
            self.is_usable = False
            return None

    def remove(self) -> None:
        with self._lock:
            self.is_usable, self._table = False, None
            self._remove_files()

    def _remove_files(self) -> None:
        self._seal.remove()
        if self._path.exists():
            shutil.rmtree(self._path)


def open_parts(prefix: Path, tenant: str, dense_ids: DenseIds, erased: DenseIds) -> tuple[IndexPart, ...]:
    """Return the parts whose seals match these stored rows, in their order."""
    parts: dict[int, IndexPart] = {}
    for start in range(0, len(dense_ids), PART_ROWS):
        for path in prefix.parent.glob(f"{prefix.name}-{start}-*.seal"):
            if (state := read_seal(path)) and state.position <= min(len(dense_ids), start + PART_ROWS):
                part = IndexPart(prefix, tenant, range(start, state.position), dense_ids, erased)
                parts |= {start: part} if part.is_sealed else {}
    return tuple(parts.values())


def find_due_ranges(parts: Iterable[IndexPart], count: int, *, has_backlog: bool) -> list[range]:
    """Return the ranges of `count` rows that need a new part. While many records wait, as in a rebuild, only full ones
    do: the last one would be outdated again at once."""
    ends, ranges = {part.start: part.end for part in parts if part.is_usable}, []
    for start in range(0, count, PART_ROWS):
        rows = range(start, min(start + PART_ROWS, count))
        missing = rows.stop - ends.get(start, start)
        is_outdated = missing == count or missing > max(_MAX_UNINDEXED_ROWS, _MAX_UNINDEXED_SHARE * len(rows))
        if missing and (len(rows) == PART_ROWS or (is_outdated and not has_backlog)):
            ranges.append(rows)
    return ranges
