"""A file of named arrays that are mapped into memory instead of being read.

It begins with a header as JSON, after its CRC-32. Each array has a checksum in the header, and is followed by a hole
in the file, into which the mapped array can grow.
"""

import mmap
import os
import zlib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, BinaryIO

import numpy as np
import orjson
from numpy.typing import NDArray

from engine.runtime.durable_files import sync_handle

type Arrays = Mapping[str, NDArray[Any]]

_HEADER_BYTES = 16_384
_CHECKSUM_BYTES = 4
_ALIGNMENT = 64
_READ_BYTES = 1 << 20


def capacity_for(count: int) -> int:
    """Return the length of an array that has `count` rows and room to grow."""
    return max(1_024, count * 5 // 4)


def write_arrays(file: BinaryIO, metadata: Mapping[str, Any], arrays: Arrays) -> None:
    """Fill a new file with contiguous arrays of one dimension."""
    places, offset = {}, _HEADER_BYTES
    for name, array in arrays.items():
        places[name] = array.dtype.str, offset, len(array), zlib.crc32(array.data)
        file.seek(offset)
        file.write(array.data)
        offset += -(-capacity_for(len(array)) * array.itemsize // _ALIGNMENT) * _ALIGNMENT
    file.truncate(offset)
    _write_header(file, {"metadata": metadata, "places": places})


def map_arrays(path: Path) -> tuple[dict[str, Any], Arrays]:
    """Return the metadata and the arrays, each followed by zeros up to its capacity. Changes to them stay in this
    process. Raise `ValueError` if the file is damaged."""
    with path.open("rb") as file:
        header = _read_header(file)
        memory, arrays = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY), {}
        for name, (dtype, offset, count, checksum) in header["places"].items():
            array = arrays[name] = np.frombuffer(memory, dtype, capacity_for(count), offset)
            end = offset + count * array.itemsize
            if _read_checksum(file, offset, end) != checksum or not _is_zero(file, end, offset + array.nbytes):
                raise ValueError(f"the array {name} is damaged")
    return header["metadata"], arrays


def overwrite_array(path: Path, name: str, values: NDArray[Any]) -> None:
    """Replace an array by as many of these values, durably. An interruption leaves a file that counts as damaged."""
    with path.open("r+b") as file:
        header = _read_header(file)
        dtype, offset, count, _ = header["places"][name]
        content = values[:count].tobytes()
        file.seek(offset)
        file.write(content)
        header["places"][name] = dtype, offset, count, zlib.crc32(content)
        _write_header(file, header)
        file.flush()
        sync_handle(file.fileno())


def _write_header(file: BinaryIO, header: Mapping[str, Any]) -> None:
    body = orjson.dumps(header).ljust(_HEADER_BYTES - _CHECKSUM_BYTES)
    if len(body) > _HEADER_BYTES - _CHECKSUM_BYTES:
        raise ValueError("the header is too large")
    file.seek(0)
    file.write(zlib.crc32(body).to_bytes(_CHECKSUM_BYTES, "little") + body)


def _read_header(file: BinaryIO) -> dict[str, Any]:
    checksum, body = file.read(_CHECKSUM_BYTES), file.read(_HEADER_BYTES - _CHECKSUM_BYTES)
    if zlib.crc32(body) != int.from_bytes(checksum, "little"):
        raise ValueError("the header is damaged")
    header: dict[str, Any] = orjson.loads(body)
    return header


def _read_chunks(file: BinaryIO, start: int, end: int) -> Iterator[bytes]:
    """Read without the mapping, whose pages would then all count as memory of this process."""
    for offset in range(start, end, _READ_BYTES):
        yield os.pread(file.fileno(), min(_READ_BYTES, end - offset), offset)


def _read_checksum(file: BinaryIO, start: int, end: int) -> int:
    checksum = 0
    for chunk in _read_chunks(file, start, end):
        checksum = zlib.crc32(chunk, checksum)
    return checksum


def _is_zero(file: BinaryIO, start: int, end: int) -> bool:
    return all(chunk == bytes(len(chunk)) for chunk in _read_chunks(file, start, end))
