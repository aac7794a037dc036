"""A vector space: the vectors of one tenant with the same model and width, in a mapped file, and the newest in memory.

Each version has a row for its text, or several for the passages of a long text.

One thread at a time writes, and any thread may read. Readers use an immutable snapshot that is replaced as a whole, so
that every row they see is in memory or on disk.
"""

import threading
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.contract import ProjectionError
from engine.database.projections.machine import find_index_problem
from engine.database.projections.vectors.index_parts import IndexPart, find_due_ranges, open_parts
from engine.database.projections.vectors.nearest import DenseIds, Mask, locate_rows, normalize
from engine.database.projections.vectors.snapshot import SpaceSnapshot
from engine.database.projections.vectors.vector_file import FileState, VectorFile
from engine.model.events import ItemRecorded, VectorRecorded
from engine.model.rounded_vectors import are_rounded

APPEND_ROWS = 1_000
"""Rows collected for one append to disk, after which the file is mapped again."""
MIN_INDEXED_DISK_ROWS = 20_000
"""Rows from which the index pays off if they have to be mapped first, because their space exceeds the memory."""

_NO_IDS: DenseIds = np.empty(0, np.int64)


class _GrowingArray[Scalar: np.generic]:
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
    """The space whose files have this `state`. It is searched by an index if `min_indexed_rows` rows qualify."""

    def __init__(self, folder: Path, tenant: str, state: FileState, min_indexed_rows: int) -> None:
        self.model, self.width = state.model, state.width
        self._folder, self._tenant = folder, tenant
        self._min_indexed_rows = min_indexed_rows
        self._publish_lock = threading.Lock()
        self.needs_index = True
        """False from a purge until a search misses the parts that it deleted. Where users search only their own
        memories, each erasure would otherwise cost an index that nobody reads."""
        self._counted_rows = 0, 0, 0
        """The rows that `count_without` has tested, the version of the last one, and its result."""
        self.snapshot: SpaceSnapshot
        self._open(state)

    def _open(self, state: FileState) -> None:
        self.file = VectorFile(self._folder, self._tenant, state)
        no_rows = _NO_IDS, _NO_IDS, np.empty((0, 2), np.int32), _NO_IDS
        dense_ids, roots, passages, self._erased = self.file.restore() if state.row_count else no_rows
        self._dense_ids, self._roots = _GrowingArray(dense_ids), _GrowingArray(roots)
        self._passages = _GrowingArray(passages)
        self._vectors = self._no_vectors()
        self._unpurged, self._erased_count = _NO_IDS, len(locate_rows(dense_ids, self._erased)[0])
        self._parts = open_parts(self._folder / state.name, self._tenant, dense_ids, self._erased)
        self._publish()

    @property
    def paths(self) -> list[Path]:
        return [*self.file.paths, *(path for part in self._parts for path in part.paths)]

    @property
    def is_resident(self) -> bool:
        """Whether all its vectors may stay in memory."""
        return self.file.max_bytes is None

    @property
    def min_indexed_rows(self) -> int:
        return self._min_indexed_rows if self.is_resident else min(self._min_indexed_rows, MIN_INDEXED_DISK_ROWS)

    @property
    def last_dense(self) -> int:
        return int(self.dense_ids[-1]) if self.count else 0

    @property
    def remaining_count(self) -> int:
        """Rows that are not erased."""
        return self.count - self._erased_count

    @property
    def has_unpurged_rows(self) -> bool:
        return bool(len(self._unpurged))

    @property
    def dense_ids(self) -> DenseIds:
        """The versions that have or had vectors here, ascending; one for each passage."""
        return self._dense_ids.rows

    @property
    def count(self) -> int:
        return len(self._dense_ids.rows)

    def count_without(self, are_left_out: Callable[[DenseIds], Mask]) -> int:
        """Return the number of rows without some, which must be the same in each call. Only new rows are tested."""
        dense_ids = self.dense_ids
        tested, last_dense, count = self._counted_rows
        if tested > len(dense_ids) or (tested and dense_ids[tested - 1] != last_dense):  # Rows were erased.
            tested = count = 0

        if tested < len(dense_ids):
            count += int(np.count_nonzero(~are_left_out(dense_ids[tested:])))
            self._counted_rows = len(dense_ids), int(dense_ids[-1]), count
        return count

    @property
    def size(self) -> int:
        """Bytes of all its vectors."""
        return self.count * self.file.vector_bytes

    @property
    def has_full_batch(self) -> bool:
        return len(self._vectors.rows) >= APPEND_ROWS

    # Writing

    def extend(self, events: Sequence[ItemRecorded | VectorRecorded]) -> None:
        """Append the vectors of these events."""
        if not events:
            return
        embeddings = [(event, event.vector) for event in events if event.vector]
        data = b"".join([vector.data for _, vector in embeddings])
        recorded = np.frombuffer(data, "<f4").reshape(-1, self.width)
        vectors = normalize(recorded.astype(np.float64))
        if vectors is None:
            raise ProjectionError("a recorded vector has no direction")
        # A rounded vector has the length one already. Scaling it again could change its last bits.
        np.copyto(vectors, recorded, where=are_rounded(recorded)[:, None])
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
        """Append the rows that are only in memory to the file."""
        if len(vectors := self._vectors.rows):
            new = slice(-len(vectors), None)
            self.file = self.file.append(self.dense_ids[new], self._roots.rows[new], self._passages.rows[new], vectors)
            self._vectors = self._no_vectors()
            self._publish()

    def erase(self, roots: DenseIds, versions: DenseIds) -> None:
        """Hide the rows of these items and of these single versions from all reads. Those in memory are removed."""
        is_erased, stored_count = np.isin(self._roots.rows, roots), self.file.state.row_count
        is_erased[locate_rows(self.dense_ids, versions)[0]] = True
        stored = np.setdiff1d(self.dense_ids[:stored_count][is_erased[:stored_count]], self._erased)
        self._erased, self._unpurged = np.union1d(self._erased, stored), np.union1d(self._unpurged, stored)
        self._erased_count += len(locate_rows(self.dense_ids, stored)[0])
        is_erased[:stored_count] = False
        if is_erased.any():
            self._vectors = _GrowingArray(self._vectors.rows[~is_erased[stored_count:]])
            self._dense_ids = _GrowingArray(self.dense_ids[~is_erased])
            self._roots = _GrowingArray(self._roots.rows[~is_erased])
            self._passages = _GrowingArray(self._passages.rows[~is_erased])
        self._publish()

    def purge(self) -> None:
        """Remove the erased rows from the files, while no part is being built."""
        offsets, _ = locate_rows(self.dense_ids, self._unpurged)
        for part in self._parts:
            if offsets.searchsorted(part.start) < offsets.searchsorted(part.end):
                self.needs_index = False
                self._replace_part(part.start, None)
        if 2 * self.remaining_count < self.count:
            self._compact()
        else:
            self.file.erase(self._unpurged, offsets)
            self._unpurged = _NO_IDS

    def _compact(self) -> None:
        """Continue with new files that have no erased rows. The old ones are no longer among `paths`."""
        state = FileState(self.model, self.width, self.file.state.generation + 1, is_packed=True)
        file = VectorFile(self._folder, self._tenant, state)
        for offsets, vectors in self.snapshot.read_rows():
            roots, passages = self._roots.rows[offsets], self._passages.rows[offsets]
            file = file.append(self.dense_ids[offsets], roots, passages, vectors)
        file.sync()
        self._open(file.state)

    def find_unindexed(self, *, has_backlog: bool) -> list[range]:
        """Return the ranges of rows that need a new part of the index."""
        count = self.snapshot.disk_count
        if not self.needs_index or count < self.min_indexed_rows or find_index_problem():
            return []
        return find_due_ranges(self._parts, count, has_backlog=has_backlog)

    def build_part(self, rows: range) -> None:
        """Index a range of rows. This takes seconds, and may run in another thread during anything but a purge."""
        snapshot, prefix = self.snapshot, self._folder / self.file.state.name
        if any(part.start == rows.start and not part.is_usable for part in self._parts):
            self._replace_part(rows.start, None)  # The new one may have its name.
        part = IndexPart(prefix, self._tenant, rows, snapshot.dense_ids, snapshot.erased)
        if len(part.offsets):
            part.build(self.width, (vectors for _, vectors in snapshot.read_rows(part.offsets)))
        self._replace_part(rows.start, part)

    def _replace_part(self, start: int, part: IndexPart | None) -> None:
        with self._publish_lock:
            parts: dict[int, IndexPart | None] = {each.start: each for each in self._parts}
            old_part, parts[start] = parts.get(start), part
            self._parts = tuple(each for _, each in sorted(parts.items()) if each)
            self.snapshot = replace(self.snapshot, parts=self._parts)
        if old_part:
            old_part.remove()

    def _no_vectors(self) -> _GrowingArray[np.float32]:
        return _GrowingArray(np.empty((0, self.width), np.float32))

    def _publish(self) -> None:
        with self._publish_lock:
            self.snapshot = SpaceSnapshot(
                self.dense_ids, self._passages.rows, self._vectors.rows, self.file, self._parts, self._erased
            )
