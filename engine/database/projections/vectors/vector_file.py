"""The stored rows of a vector space: two files that grow at their ends.

`<name>.vectors` has each vector as float32, followed by a CRC-32. It is mapped into memory, and a row is checked when
it is first read, so that opening a large one reads none. An erased row is overwritten with zeros. As long as all
vectors are rounded, `<name>.packed.vectors` takes its place, and has them packed.
`<name>.rows` has the version and the passage of each row, and an entry without a root for each erased version.
"""

import hashlib
import mmap
import os
import zlib
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.contract import StoreDamagedError
from engine.database.projections.vectors.nearest import (
    DenseIds,
    Mask,
    Offsets,
    PackedRows,
    Passages,
    UnitVectors,
    VectorRows,
)
from engine.model.rounded_vectors import pack_vectors, packed_type
from engine.runtime.durable_files import sync_file

FORMAT = "mapped vectors 2"
EARLIER_FORMATS = ("mapped vectors 1",)
"""Format 2 only adds packed files, so an upgrade needn't rebuild the others."""
_ENTRY = np.dtype([("dense", "<i8"), ("root", "<i8"), ("passage", "<i4", 2)])
_FAULT_BYTES = 65_536
"""What Linux maps when a page is first read."""
_CHECKSUM_BYTES = 4
_UNPACKED_ROWS = 16_384
"""Rows that are converted to float32 at once."""


@dataclass(frozen=True, slots=True)
class FileState:
    """What a seal records of the files. `generation` tells them from those that a compaction has replaced."""

    model: str
    width: int
    generation: int = 0
    row_count: int = 0
    entry_count: int = 0
    entry_checksum: int = 0
    is_packed: bool = False

    @property
    def name(self) -> str:
        return f"{hashlib.sha256(self.model.encode()).hexdigest()[:16]}_{self.width}_{self.generation}"


class VectorFile:
    """One thread writes, and any may read. With `max_bytes`, about as much of the file stays mapped into the process;
    the system may cache more."""

    def __init__(self, folder: Path, tenant: str, state: FileState) -> None:
        self.state = state
        self.max_bytes: int | None = None
        self.is_damaged = False
        self._folder, self._tenant = folder, tenant
        self.paths = self._vectors_path, self._rows_path = tuple(
            folder / f"{state.name}.{suffix}" for suffix in ("packed.vectors" if state.is_packed else "vectors", "rows")
        )
        self._seed = zlib.crc32(f"{tenant}\0{state.name}".encode())
        self.vector_bytes = packed_type(state.width).itemsize if state.is_packed else 4 * state.width
        self._row_bytes = self.vector_bytes + _CHECKSUM_BYTES
        self._memory: mmap.mmap | None = None
        self._show(np.empty((0, self._row_bytes), np.uint8))
        self._is_checked: Mask = np.zeros(state.row_count, np.bool_)
        self._read_bytes = 0
        self._is_synced = True

    def restore(self) -> tuple[DenseIds, DenseIds, Passages, DenseIds]:
        """Cut off what was written after the state was sealed. Return the dense ids, roots and passages of the rows,
        and the erased versions."""
        state = self.state
        sizes = state.row_count * self._row_bytes, state.entry_count * _ENTRY.itemsize
        for path, size in zip(self.paths, sizes, strict=True):
            if path.stat().st_size < size:
                raise StoreDamagedError("vectors")
            if path.stat().st_size > size:
                os.truncate(path, size)
                sync_file(path)  # The rest may have been erased since.
        content = self._rows_path.read_bytes()
        if zlib.crc32(content) != state.entry_checksum:
            raise StoreDamagedError("vectors")
        self._map()
        entries = np.frombuffer(content, _ENTRY)
        is_row = entries["root"] > 0
        dense_ids, roots, passages = (entries[name].compress(is_row, axis=0) for name in ("dense", "root", "passage"))
        erased = np.sort(entries["dense"][~is_row])
        self._is_checked = np.isin(dense_ids, erased)
        return dense_ids, roots, passages, erased

    def append(self, dense_ids: DenseIds, roots: DenseIds, passages: Passages, vectors: UnitVectors) -> VectorFile:
        """Return the file that has these rows too: this one, or one of float32 if they can't be packed."""
        packed = pack_vectors(vectors) if self.state.is_packed else None
        if self.state.is_packed and packed is None:
            return self._unpack().append(dense_ids, roots, passages, vectors)
        start, end = self.state.row_count, self.state.row_count + len(vectors)
        self._vectors_path.parent.mkdir(parents=True, exist_ok=True)
        with self._vectors_path.open("ab") as file:
            file.write(self._encode_rows(vectors if packed is None else packed, np.arange(start, end), dense_ids).data)
        self._append_entries(dense_ids, roots, passages)
        self.state = replace(self.state, row_count=end)
        self._is_checked = np.concatenate([self._is_checked, np.ones(len(vectors), np.bool_)])
        self._map()
        return self

    def _unpack(self) -> VectorFile:
        """Return a file with the same rows in the same places, as float32. This one stays for its readers and for the
        last seal."""
        unpacked = VectorFile(self._folder, self._tenant, replace(self.state, is_packed=False))
        if count := self.state.row_count:
            entries = np.fromfile(self._rows_path, _ENTRY)
            dense_ids = entries["dense"][entries["root"] > 0]
            with unpacked.paths[0].open("wb") as file:
                for start in range(0, count, _UNPACKED_ROWS):
                    offsets = np.arange(start, min(start + _UNPACKED_ROWS, count))
                    vectors = self.read(offsets, dense_ids)[offsets]
                    file.write(unpacked._encode_rows(vectors, offsets, dense_ids[offsets]).data)
        return unpacked

    def _encode_rows(self, vectors: NDArray[np.generic], offsets: Offsets, dense_ids: DenseIds) -> NDArray[np.uint8]:
        rows = np.empty((len(vectors), self._row_bytes), np.uint8)
        rows[:, :-_CHECKSUM_BYTES] = np.ascontiguousarray(vectors).view(np.uint8).reshape(len(vectors), -1)
        _checksums_of(rows)[:] = self._compute_checksums(rows, offsets, dense_ids)
        return rows

    def erase(self, versions: DenseIds, offsets: Offsets) -> None:
        """Overwrite the rows of these versions, which are at these offsets."""
        self._is_checked[offsets] = True
        with self._vectors_path.open("r+b") as file:
            for offset in offsets.tolist():
                file.seek(offset * self._row_bytes)
                file.write(bytes(self._row_bytes))
        self._append_entries(versions, 0, 0)

    def _append_entries(self, dense_ids: DenseIds, roots: DenseIds | int, passages: Passages | int) -> None:
        entries = np.empty(len(dense_ids), _ENTRY)
        entries["dense"], entries["root"], entries["passage"] = dense_ids, roots, passages
        with self._rows_path.open("ab") as file:
            file.write(content := entries.tobytes())
        count, checksum = self.state.entry_count + len(entries), zlib.crc32(content, self.state.entry_checksum)
        self.state, self._is_synced = replace(self.state, entry_count=count, entry_checksum=checksum), False

    def sync(self) -> None:
        for path in () if self._is_synced else self.paths:
            sync_file(path)
        self._is_synced = True

    def _map(self) -> None:
        """Map the whole file. The last mapping ends with its last reader."""
        with self._vectors_path.open("rb") as file:
            self._memory = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ)
        self._show(np.frombuffer(self._memory, np.uint8).reshape(-1, self._row_bytes))

    def _show(self, rows: NDArray[np.uint8]) -> None:
        """Let reads use these rows."""
        if self.state.is_packed:
            row_type = np.dtype([*packed_type(self.state.width).descr, ("checksum", "<u4")])
            self._vectors: VectorRows = PackedRows(rows.view(row_type)[:, 0])
        else:
            self._vectors = rows.view("<f4")[:, :-1]
        self._rows = rows

    def read(self, offsets: Offsets, dense_ids: DenseIds) -> VectorRows:
        """Return a view of all vectors, of which those at these offsets may be used. `dense_ids` are those of all rows.
        Raise `StoreDamagedError` if one doesn't match its checksum."""
        self._limit_memory(offsets)
        if not (is_checked := self._is_checked[offsets]).all():
            new_offsets = offsets[~is_checked]
            rows = self._rows[new_offsets]
            is_valid = _checksums_of(rows) == self._compute_checksums(rows, new_offsets, dense_ids[new_offsets])
            if not (is_valid | self._is_checked[new_offsets]).all():  # A row may have been erased meanwhile.
                self.is_damaged = True
                raise StoreDamagedError("vectors")
            self._is_checked[new_offsets] = True
        return self._vectors

    def _compute_checksums(self, rows: NDArray[np.uint8], offsets: Offsets, dense_ids: DenseIds) -> list[int]:
        """Return checksums that also fail for a row of another tenant, version or place."""
        seeds = (self._seed + offsets + 1_000_003 * dense_ids) & 0xFFFFFFFF
        return list(map(zlib.crc32, rows[:, :-_CHECKSUM_BYTES], seeds.tolist(), strict=True))

    def _limit_memory(self, offsets: Offsets) -> None:
        if self.max_bytes is None or self._memory is None:
            return
        if self._read_bytes > self.max_bytes:
            self._read_bytes = 0
            self._memory.madvise(mmap.MADV_DONTNEED)
        blocks = np.sort(offsets) * self._row_bytes // _FAULT_BYTES
        self._read_bytes += _FAULT_BYTES * (1 + int(np.count_nonzero(blocks[1:] != blocks[:-1])))


def _checksums_of(rows: NDArray[np.uint8]) -> NDArray[np.uint32]:
    return rows[:, -_CHECKSUM_BYTES:].view("<u4")[:, 0]
