"""Unpack a file of a .zip in bounded memory.

`zipfile` does that only for deflate. With other methods it unpacks whole blocks, whatever size the archive declares or
the caller asks for, and a few hundred bytes can become gigabytes.
"""

import bz2
import copy
import io
import lzma
import struct
import zlib
from collections.abc import Iterator
from compression import zstd
from contextlib import contextmanager
from typing import IO, TYPE_CHECKING, cast
from zipfile import ZIP_BZIP2, ZIP_DEFLATED, ZIP_LZMA, ZIP_STORED, ZIP_ZSTANDARD, BadZipFile, ZipFile, ZipInfo

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer

MAX_DICTIONARY_BYTES = 256 << 20
"""Output that LZMA may keep in memory: four times as much as with its highest preset."""
_LZMA_HEADER = struct.Struct("<4xBI")
"""After a version and a length: three small parameters in one byte, and the size of the dictionary."""
_MAX_LZMA_BITS = 4


@contextmanager
def open_member(archive: ZipFile, info: ZipInfo) -> Iterator[IO[bytes]]:
    """Provide the content of a file. The errors are those of `ZipFile.open`, and of reading from its result."""
    if info.compress_type in (ZIP_STORED, ZIP_DEFLATED):
        with archive.open(info) as file:
            yield file
        return
    stored = copy.copy(info)
    stored.compress_type, stored.file_size = ZIP_STORED, info.compress_size
    del stored.CRC  # It is that of the unpacked bytes.
    with archive.open(stored) as packed, _decompress(packed, info) as content:
        yield io.BufferedReader(_CheckedStream(content, info))


def _decompress(packed: IO[bytes], info: ZipInfo) -> IO[bytes]:
    if info.compress_type == ZIP_BZIP2:
        return bz2.BZ2File(packed)
    if info.compress_type == ZIP_LZMA:
        return lzma.LZMAFile(packed, format=lzma.FORMAT_RAW, filters=[_read_lzma_filter(packed, info.file_size)])
    if info.compress_type == ZIP_ZSTANDARD:
        return cast("IO[bytes]", zstd.ZstdFile(packed))
    raise NotImplementedError("unknown method")


def _read_lzma_filter(packed: IO[bytes], file_size: int) -> dict[str, int]:
    header = packed.read(_LZMA_HEADER.size)
    if len(header) < _LZMA_HEADER.size:
        raise BadZipFile("incomplete header")
    bits, declared_size = _LZMA_HEADER.unpack(header)
    if (size := min(declared_size, file_size)) > MAX_DICTIONARY_BYTES:
        raise NotImplementedError("dictionary too large")

    context_bits = bits % 9
    literal_bits = bits // 9 % 5
    position_bits = bits // 45
    # `LZMAFile` would refuse these too, but then print an error when it is collected.
    if max(context_bits + literal_bits, position_bits) > _MAX_LZMA_BITS:
        raise BadZipFile("invalid header")
    return {"id": lzma.FILTER_LZMA1, "lc": context_bits, "lp": literal_bits, "pb": position_bits, "dict_size": size}


class _CheckedStream(io.RawIOBase):
    """Ends at the size that the archive declares, and compares the checksum there."""

    def __init__(self, content: IO[bytes], info: ZipInfo) -> None:
        self._content, self._info = content, info
        self._position = self._checksum = 0

    def readable(self) -> bool:
        return True

    def tell(self) -> int:
        return self._position

    def readinto(self, buffer: WriteableBuffer) -> int:
        target, remaining = memoryview(buffer), self._info.file_size - self._position
        data = self._content.read(min(len(target), remaining))
        self._position += len(data)
        self._checksum = zlib.crc32(data, self._checksum)
        if len(data) in (0, remaining) and self._checksum != self._info.CRC:
            raise BadZipFile("wrong checksum")
        target[: len(data)] = data
        return len(data)
