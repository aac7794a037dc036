"""A vector space: the vectors of one tenant with the same model and width, in memory, on disk, or partly in each.

Each version has a row for its text, or several for the passages of a long text.

One thread at a time writes, and any thread may read. Readers use an immutable snapshot that is replaced as a whole, so
that every row they see is in memory or on disk.
"""

import threading
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Generic, TypeVar

import numpy as np
from numpy.typing import NDArray

from engine.model.events import ItemRecorded, VectorRecorded
from engine.projections.contract import ProjectionError
from engine.projections.vectors.nearest import (
    DenseIds,
    Hits,
    Mask,
    Offsets,
    Query,
    Scores,
    UnitVectors,
    locate_rows,
    normalize,
)
from engine.projections.vectors.snapshot import (
    SearchPlan,
    SpaceSnapshot,
    cosines,
    find_similar_versions,
    passage_cosines,
    plan_search,
    read_vectors,
    remaining_rows,
    search_snapshot,
)
from engine.projections.vectors.table import BACKLOG_FACTOR, Rows, Table, translate_errors

APPEND_ROWS = 1_000
"""Rows collected for one append to disk: each append costs 3 ms, a fragment and a version."""
MIN_INDEXED_DISK_ROWS = 20_000
"""Rows on disk from which an index pays off: a flat search of this many costs 25 ms, a search by index at least 5."""

T = TypeVar("T")
Scalar = TypeVar("Scalar", bound=np.generic)


class _GrowingArray(Generic[Scalar]):
    """An array that grows at its end. Readers keep views of the filled part, which is never written again."""

    def __init__(self, rows: NDArray[Scalar]) -> None:
        self._array = rows
        self._length = len(rows)

    @property
    def rows(self) -> NDArray[Scalar]:
        return self._array[: self._length]

    def extend(self, rows: NDArray[Scalar]) -> None:
        length = self._length + len(rows)
        if length > len(self._array):
            capacity = max(length, self._length * 5 // 4, APPEND_ROWS)
            larger = np.empty((capacity, *self._array.shape[1:]), self._array.dtype)
            larger[: self._length] = self.rows
            self._array = larger
        self._array[self._length : length] = rows
        self._length = length


class Space:
    """All vectors are in memory if `is_resident`; otherwise only those that are not in the table or its index yet. From
    `min_indexed_rows` rows on, the table has an index although they are in memory."""

    def __init__(self, folder: Path, model: str, width: int, min_indexed_rows: int, table: Table | None = None) -> None:
        self.model = model
        self.width = width
        self.is_resident = table is None
        self._folder = folder
        self._min_indexed_rows = min_indexed_rows
        self._table = table
        self._dense_ids = _GrowingArray(np.empty(0, np.int64))
        self._roots = _GrowingArray(np.empty(0, np.int64))
        self._passages = _GrowingArray(np.empty((0, 2), np.int32))
        self._vectors = self._no_vectors()
        self._erased: DenseIds = np.empty(0, np.int64)
        self._files_lock = threading.Lock()
        if table:
            for dense, root, passage in table.scan("dense", "root", "passage"):
                self._dense_ids.extend(dense)
                self._roots.extend(root)
                self._passages.extend(passage)
            steps, is_first = np.diff(self._dense_ids.rows), self._passages.rows[1:, 0] == 0
            if np.any(steps < 0) or np.any((steps > 0) != is_first):
                raise ProjectionError("the vectors on disk are out of order")
        self._stored_count = self.count
        self._publish()

    @property
    def last_dense(self) -> int:
        return int(self.dense_ids[-1]) if self.count else 0

    @property
    def remaining_count(self) -> int:
        """Rows that are not erased."""
        snapshot = self._snapshot
        return len(snapshot.dense_ids) - len(locate_rows(snapshot.dense_ids, snapshot.erased)[0])

    @property
    def has_erased_rows(self) -> bool:
        return bool(len(self._erased))

    @property
    def dense_ids(self) -> DenseIds:
        """The versions that have vectors here, ascending; one for each passage."""
        return self._dense_ids.rows

    @property
    def count(self) -> int:
        return len(self._dense_ids.rows)

    @property
    def size(self) -> int:
        """Bytes of all its vectors, in memory or on disk."""
        return self.count * self.width * 4

    @property
    def unstored_count(self) -> int:
        """Rows that are only in memory."""
        return self.count - self._stored_count

    def has_full_batch(self, *, has_backlog: bool) -> bool:
        """Return whether enough rows have collected to append them."""
        is_delayed = has_backlog and self._stored_count >= MIN_INDEXED_DISK_ROWS
        return self.unstored_count >= APPEND_ROWS * (BACKLOG_FACTOR if is_delayed else 1)

    # Writing

    def load(self, *, is_resident: bool) -> None:
        """Load the vectors of the table that belong in memory."""
        self.is_resident = is_resident
        if self._table and (count := self._stored_count - (start := self._first_row_in_memory())):
            rows, offset = np.empty((count, self.width), np.float32), 0
            for (vector,) in self._table.scan("vector", offset=start, limit=count):
                rows[offset : offset + len(vector)] = vector
                offset += len(vector)
            self._vectors = _GrowingArray(rows)
        self._publish()

    def unload(self) -> None:
        """Store all vectors on disk and release the memory."""
        self.is_resident = False
        self.store()

    def _first_row_in_memory(self) -> int:
        if self.is_resident or not self._table:
            return 0
        return self._table.indexed_count or self._stored_count

    def _release_vectors(self) -> None:
        """Release the vectors that no longer belong in memory."""
        if (count := self.count - self._first_row_in_memory()) < len(rows := self._vectors.rows):
            self._vectors = _GrowingArray(rows[len(rows) - count :].copy())

    def extend(self, events: Sequence[ItemRecorded | VectorRecorded]) -> None:
        """Append the vectors of these events."""
        if not events:
            return
        embeddings = [(event, event.vector) for event in events if event.vector]
        data = b"".join([vector.data for _, vector in embeddings])
        vectors = normalize(np.frombuffer(data, "<f4").reshape(-1, self.width).astype(np.float64))
        if vectors is None:
            raise ProjectionError("a recorded vector has no direction")
        counts = [max(1, len(vector.passages)) for _, vector in embeddings]
        passages = [
            (number, start)
            for _, vector in embeddings
            for number, (start, _) in enumerate(vector.passages or ((0, 0),))
        ]
        self._dense_ids.extend(np.repeat([event.dense for event, _ in embeddings], counts))
        self._roots.extend(np.repeat([event.root for event, _ in embeddings], counts))
        self._passages.extend(np.array(passages, np.int32))
        self._vectors.extend(vectors)
        self._publish()

    def store(self) -> None:
        """Append the rows that are only in memory to the table. None of them must be erased."""
        if new_count := self.unstored_count:
            ids = self._dense_ids.rows[-new_count:], self._roots.rows[-new_count:]
            rows: Rows = *ids, self._passages.rows[-new_count:], self._vectors.rows[-new_count:]
            if self._table:
                self._table.append(rows)
            else:
                self._table = Table.create(self._folder, self.model, self.width, [rows], generation=0)
            self._stored_count = self.count
        self._release_vectors()
        self._publish()

    def erase(self, roots: DenseIds, versions: DenseIds) -> None:
        """Hide the rows of these items and of these single versions from all reads."""
        is_erased = np.isin(self._roots.rows, roots) | np.isin(self.dense_ids, versions)
        self._erased = np.union1d(self._erased, self.dense_ids[is_erased])
        self._publish()

    def purge_memory(self) -> None:
        """Remove the erased rows, unless the table has one of them."""
        if self.has_erased_rows and np.searchsorted(self.dense_ids, self._erased[0]) >= self._stored_count:
            self._remove_rows(self._erased)
            self._publish()

    def _remove_rows(self, versions: DenseIds) -> None:
        is_remaining = ~np.isin(self.dense_ids, versions)
        self._vectors = _GrowingArray(self._vectors.rows[is_remaining[self._snapshot.disk_count :]])
        self._dense_ids = _GrowingArray(self._dense_ids.rows[is_remaining])
        self._roots = _GrowingArray(self._roots.rows[is_remaining])
        self._passages = _GrowingArray(self._passages.rows[is_remaining])
        self._erased = np.setdiff1d(self._erased, versions)

    # Maintenance

    def needs_optimization(self, *, has_backlog: bool) -> bool:
        table, count = self._table, self._stored_count
        needs_index = self._needs_index(count)
        return bool(table and table.needs_optimization(count, needs_index=needs_index, has_backlog=has_backlog))

    def _needs_index(self, count: int) -> bool:
        return count >= max(self._min_indexed_rows if self.is_resident else MIN_INDEXED_DISK_ROWS, 1)

    def plan_maintenance(self, write_lock: AbstractContextManager[object]) -> Callable[[], None]:
        """Return a function that replaces the table by an optimized one with all present rows that are not erased. It
        takes long, and may run in another thread: it holds `write_lock` only to replace the table. Rows may be added
        and erased meanwhile, but neither stored nor removed."""
        old_table, snapshot, roots = self._table, self._snapshot, self._roots.rows
        assert old_table

        def create_table() -> Table:
            rows = (
                (snapshot.dense_ids[offsets], roots[offsets], snapshot.passages[offsets], vectors)
                for offsets, vectors in remaining_rows(snapshot)
            )
            return Table.create(self._folder, self.model, self.width, rows, old_table.generation + 1)

        def maintain() -> None:
            with self._files_lock:
                table = create_table()
                count = table.count()
                if self._needs_index(count):
                    table.create_index()
                with write_lock:
                    if len(snapshot.erased):
                        self._remove_rows(snapshot.erased)
                    self._table, self._stored_count = table, count
                    self._release_vectors()
                    self._publish()
            old_table.remove()

        return maintain

    def _no_vectors(self) -> _GrowingArray[np.float32]:
        return _GrowingArray(np.empty((0, self.width), np.float32))

    def _publish(self) -> None:
        self._snapshot = SpaceSnapshot(
            self.dense_ids, self._passages.rows, self._vectors.rows, self._table, self._erased
        )

    # Reading

    def read(self, work: Callable[[SpaceSnapshot], T]) -> T:
        """Return the result of `work` on the current snapshot. If it fails because maintenance has deleted files, wait
        for the new table and run it again."""
        try:
            return work(self._snapshot)
        except (RuntimeError, OSError, ValueError):
            with self._files_lock, translate_errors("read"):
                return work(self._snapshot)

    def plan_search(self, mask: Mask | None) -> SearchPlan:
        return plan_search(self._snapshot, mask, self._min_indexed_rows)

    def search(self, query: Query, mask: Mask | None, limit: int) -> Hits:
        return self.read(
            lambda snapshot: search_snapshot(
                snapshot, query, plan_search(snapshot, mask, self._min_indexed_rows), limit
            )
        )

    def find_similar(self, queries: UnitVectors, mask: Mask | None, min_cosine: float, limit: int) -> list[Hits]:
        return self.read(lambda snapshot: find_similar_versions(snapshot, queries, mask, min_cosine, limit))

    def scores(self, query: Query, dense_ids: DenseIds) -> Scores:
        """Return the cosines of these rows, in their order; 0 for rows without a vector in this space."""
        return self.read(lambda snapshot: cosines(snapshot, query, dense_ids))

    def unit_vectors(self, dense_ids: DenseIds, query: Query | None) -> UnitVectors:
        """Return the vectors of these versions, in their order; zeros for those without one in this space. For a long
        text, it is that of the passage nearest to the query, or the mean of all passages without a query."""
        return self.read(lambda snapshot: read_vectors(snapshot, dense_ids, query, self.width))

    def passage_cosines(self, query: Query, dense: int) -> tuple[Offsets, Scores]:
        """Return the first character of each passage of a version, and its cosine."""
        return self.read(lambda snapshot: passage_cosines(snapshot, query, dense))

    def dump(self) -> list[tuple[int, str, bytes]]:
        """Return dense id, model and bytes of each row, passage by passage."""
        return self.read(
            lambda snapshot: [
                (dense, self.model, vector.tobytes())
                for offsets, vectors in remaining_rows(snapshot)
                for dense, vector in zip(snapshot.dense_ids[offsets].tolist(), vectors, strict=True)
            ]
        )
