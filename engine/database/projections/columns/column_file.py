"""The columns of properties on disk, so that the first query on a property need not read all items.

One file holds the columns of all declared properties up to a version. Like the stores it is derived from the journal,
and can be deleted at any time. A file that is damaged, or that belongs to other versions, is deleted; so is every file
after an erasure, since it may hold what was erased.
"""

import struct
import threading
import zlib
from collections.abc import Callable
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path
from typing import Any, BinaryIO, TypeVar

import numpy as np
import orjson

from engine.database.projections.columns.properties import PropertyColumn
from engine.database.projections.columns.visibility import Columns

T = TypeVar("T")

FILE_NAME = "properties.columns"
_FORMAT = 3
_TRAILER = struct.Struct("<QI")
"""The end of the file: the offset and the checksum of its header."""


@dataclass(slots=True)
class ColumnSet:
    """The columns of the properties `names` for all versions before `next_dense`.

    A property without a column is absent from all of them, unless it is in `omitted`, because its column was too large.
    `erased_count` is the number of erased versions when the first one was read.
    """

    names: frozenset[str]
    erased_count: int
    next_dense: int = 1
    columns: dict[str, PropertyColumn] = field(default_factory=dict)
    omitted: set[str] = field(default_factory=set)


class ColumnFile:
    """The file of one tenant, whose unique id is `tenant`: its columns, then a header as JSON. Thread-safe."""

    def __init__(self, directory: Path, tenant: str, columns: Columns) -> None:
        self._path = directory / FILE_NAME
        self._staged_path = self._path.with_suffix(".staged")
        self._tenant = tenant
        self._columns = columns
        self._lock = threading.Lock()
        if self._staged_path.exists() or (self._path.exists() and not self.next_dense):
            self.remove()

    @property
    def next_dense(self) -> int:
        """The first version that the file does not have; 0 if it cannot be used."""
        return self._read(lambda _, header: int(header["next_dense"])) or 0

    def read(self, name: str) -> PropertyColumn | None:
        """Return the column of a property; None if the file does not have it."""
        return self._read(lambda source, header: _read_column(source, header, name))

    def read_all(self) -> ColumnSet | None:
        """Return all columns; None if the file cannot be used."""

        def read_columns(source: BinaryIO, header: dict[str, Any]) -> ColumnSet:
            columns = {name: _read_column(source, header, name) for name in header["places"]}
            return ColumnSet(
                frozenset(header["names"]), header["identity"][-1], header["next_dense"],
                {name: column for name, column in columns.items() if column}, set(header["omitted"]),
            )  # fmt: skip

        return self._read(read_columns)

    def _read(self, read: Callable[[BinaryIO, dict[str, Any]], T]) -> T | None:
        """Return what `read` returns for the open file and its header; None if the file cannot be used. If it is
        damaged, delete it."""
        try:
            with self._path.open("rb") as source:
                source.seek(-_TRAILER.size, 2)
                offset, checksum = _TRAILER.unpack(source.read())
                source.seek(offset)
                header = orjson.loads(_check(source.read()[: -_TRAILER.size], checksum))
                next_dense, erased_count = header["next_dense"], len(self._columns.erased_dense_ids)
                if next_dense > self._columns.count or header["identity"] != self._identity(next_dense, erased_count):
                    return None
                return read(source, header)
        except FileNotFoundError:
            return None
        except (OSError, ValueError, KeyError, struct.error):
            self.remove()
            return None

    def _identity(self, next_dense: int, erased_count: int) -> list[Any]:
        """Return what tells the versions before `next_dense` from all others. After a loss, new versions may have the
        dense ids of lost ones, but not their positions."""
        return [_FORMAT, self._tenant, int(self._columns.column("born")[next_dense - 1]), erased_count]

    def write(self, content: ColumnSet) -> bool:
        """Replace the file. Return False if something was erased since the content was read."""
        places = {}
        with self._lock:
            with self._staged_path.open("wb") as out:
                for name, column in content.columns.items():
                    body = _encode_column(column)
                    places[name] = (out.tell(), len(body), len(column.texts), zlib.crc32(body))
                    out.write(body)
                header = orjson.dumps(
                    {
                        "identity": self._identity(content.next_dense, content.erased_count),
                        "next_dense": content.next_dense,
                        "names": sorted(content.names),
                        "omitted": sorted(content.omitted),
                        "places": places,
                    }
                )
                trailer = _TRAILER.pack(out.tell(), zlib.crc32(header))
                out.write(header + trailer)
            if content.erased_count != len(self._columns.erased_dense_ids):
                self._staged_path.unlink()
                return False
            self._staged_path.replace(self._path)
            return True

    def remove(self) -> None:
        with self._lock:
            self._path.unlink(missing_ok=True)
            self._staged_path.unlink(missing_ok=True)


def _check(body: bytes, checksum: int) -> bytes:
    if zlib.crc32(body) != checksum:
        raise ValueError("the file is damaged")
    return body


def _read_column(source: BinaryIO, header: dict[str, Any], name: str) -> PropertyColumn | None:
    if name in header["omitted"] or name not in header["names"]:
        return None
    next_dense = header["next_dense"]
    if name not in header["places"]:
        column = PropertyColumn(name)
        column.append_absent(next_dense - 1)
        return column
    offset, size, text_count, checksum = header["places"][name]
    source.seek(offset)
    body = _check(source.read(size), checksum)
    decompressor = zlib.decompressobj()
    arrays = decompressor.decompress(body)
    numbers = np.frombuffer(arrays, np.float64, next_dense)
    text_ends = np.frombuffer(arrays, np.int64, text_count, offset=numbers.nbytes)
    type_codes = np.frombuffer(arrays, np.int8, next_dense, offset=numbers.nbytes + text_ends.nbytes)
    text = decompressor.unused_data.decode()
    texts = [text[begin:end] for begin, end in pairwise([0, *text_ends.tolist()])]
    return PropertyColumn(name, type_codes, numbers, texts)


def _encode_column(column: PropertyColumn) -> bytes:
    """Return the arrays compressed, since most items lack most properties, and then the texts. These stay as they are,
    so that anybody can search the files for what was erased."""
    text_ends = np.cumsum([len(text) for text in column.texts], dtype=np.int64)
    numbers, type_codes = column.numbers[: column.next_dense], column.type_codes[: column.next_dense]
    arrays = zlib.compress(b"".join((numbers.tobytes(), text_ends.tobytes(), type_codes.tobytes())), level=1)
    return arrays + "".join(column.texts).encode()
