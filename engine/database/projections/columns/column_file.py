"""The columns of properties on disk, so that the first use of a property or a key need not read all items.

Each file is a segment: the columns of up to `SEGMENT_VERSIONS` consecutive versions, then a header as JSON. Segments
are derived from the journal, and can be deleted at any time. One that is damaged, that belongs to other versions, or of
which a version is erased, is deleted and written again. The others stay.
"""

import struct
import threading
import zlib
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path
from typing import Any, BinaryIO

import numpy as np
import orjson

from engine.database.projections.columns.properties import IDS, PropertyColumn, find_source_property
from engine.database.projections.columns.version_columns import Columns

FOLDER_NAME = "properties"
SEGMENT_VERSIONS = 8_192
"""So many items are read again for an erased one, which takes about a tenth of a second."""
_FORMAT = 4
_EARLIER_FILES = ("properties.columns", "properties.staged")
"""Up to format 3, one file had all versions."""
_TRAILER = struct.Struct("<QI")
"""The end of a file: the offset and the checksum of its header."""


@dataclass(slots=True)
class Segment:
    """The columns of some versions, of which the first is in row 0.

    A property without a column is absent from all of them, unless it is in `omitted`. `identity` is that of the
    versions before the first one was read.
    """

    versions: range
    identity: list[object]
    columns: dict[str, PropertyColumn] = field(default_factory=dict)
    omitted: set[str] = field(default_factory=set)


def find_segment(dense: int) -> range:
    """Return the dense ids of the full segment that has this one."""
    first = dense - (dense - 1) % SEGMENT_VERSIONS
    return range(first, first + SEGMENT_VERSIONS)


class ColumnFiles:
    """The segments of one tenant, whose unique id is `tenant`. Each is named by its first dense id. Thread-safe."""

    def __init__(self, directory: Path, tenant: str, columns: Columns) -> None:
        self._folder = directory / FOLDER_NAME
        self._staged_path = self._folder / "staged"
        self._tenant = tenant
        self._columns = columns
        self._segments: dict[int, Segment] = {}
        """Without their columns. Replaced instead of changed, since readers take no lock."""
        self._lock = threading.RLock()
        self.version_count = 0
        """The number of versions in all segments."""

        for first in range(1, columns.count, SEGMENT_VERSIONS):
            if segment := self._read(first, lambda _, header: _describe_segment(header)):
                self._register(segment)

        unused = set(self._folder.glob("*")) - set(map(self._locate, self._segments))
        for path in (*unused, *(directory / name for name in _EARLIER_FILES)):
            path.unlink(missing_ok=True)

    def identify(self, versions: range) -> list[object]:
        """Return what tells these versions from all others, and changes if one loses content. After a loss, new
        versions may have the dense ids of lost ones, but not their positions."""
        last_position = int(self._columns.column("born")[versions[-1]])
        return [_FORMAT, self._tenant, versions.start, last_position, self._columns.count_removals(versions)]

    def list_outdated(self) -> list[range]:
        """Return the versions of each segment that is missing or lacks some of them."""
        count = self._columns.count
        stored = {segment.versions for segment in self._segments.values()}
        needed = (range(first, min(first + SEGMENT_VERSIONS, count)) for first in range(1, count, SEGMENT_VERSIONS))
        return [versions for versions in needed if versions not in stored]

    def count_stored(self, name: str, start: int, end: int) -> int:
        """Return for how many of the dense ids from `start` until before `end` the files have a column."""
        count = 0
        for first in range(find_segment(start).start, end, SEGMENT_VERSIONS):
            segment = self._segments.get(first)
            if segment and name != IDS and find_source_property(name) not in segment.omitted:
                count += len(range(max(start, first), min(end, segment.versions.stop)))
        return count

    def read(self, name: str, dense: int) -> PropertyColumn | None:
        """Return a column of the segment with this version; None if no file has its value."""
        if not self.count_stored(name, dense, dense + 1):
            return None
        first = find_segment(dense).start
        column = self._read(first, lambda source, header: _read_column(source, header, name))
        return column if column and first + column.next_dense > dense else None

    def write(self, segment: Segment) -> None:
        """Replace a file, unless one of its versions was erased since they were read."""
        content = _encode_segment(segment)
        with self._lock:
            if segment.identity != self.identify(segment.versions):
                return
            self._folder.mkdir(exist_ok=True)
            try:
                self._staged_path.write_bytes(content)
                self._staged_path.replace(self._locate(segment.versions.start))
            finally:
                self._staged_path.unlink(missing_ok=True)
            self._register(Segment(segment.versions, segment.identity, omitted=segment.omitted))

    def purge(self) -> None:
        """Delete the segments that have erased content. Raise `OSError` if that fails."""
        with self._lock:
            for first, segment in self._segments.items():
                if segment.identity != self.identify(segment.versions):
                    self._remove(first)

    def _locate(self, first: int) -> Path:
        return self._folder / f"{first}.columns"

    def _register(self, segment: Segment) -> None:
        previous = self._segments.get(segment.versions.start)
        self._segments = self._segments | {segment.versions.start: segment}
        self.version_count += len(segment.versions) - (len(previous.versions) if previous else 0)

    def _remove(self, first: int) -> None:
        with self._lock:
            self._locate(first).unlink(missing_ok=True)
            remaining = dict(self._segments)
            if segment := remaining.pop(first, None):
                self._segments = remaining
                self.version_count -= len(segment.versions)

    def _read[T](self, first: int, read: Callable[[BinaryIO, dict[str, Any]], T]) -> T | None:
        """Return what `read` returns for an open file and its header. If that cannot be used, delete it."""
        with suppress(OSError, ValueError, LookupError, struct.error), self._locate(first).open("rb") as source:
            source.seek(-_TRAILER.size, 2)
            offset, checksum = _TRAILER.unpack(source.read())
            source.seek(offset)
            header = orjson.loads(_check(source.read()[: -_TRAILER.size], checksum))
            if header["identity"] == self.identify(range(first, first + header["count"])):
                return read(source, header)

        with suppress(OSError):  # A purge tries again, and reports it.
            self._remove(first)
        return None


def _check(body: bytes, checksum: int) -> bytes:
    if zlib.crc32(body) != checksum:
        raise ValueError("the file is damaged")
    return body


def _describe_segment(header: dict[str, Any]) -> Segment:
    versions = range(header["first"], header["first"] + header["count"])
    return Segment(versions, header["identity"], omitted=set(header["omitted"]))


def _read_column(source: BinaryIO, header: dict[str, Any], name: str) -> PropertyColumn | None:
    if find_source_property(name) in header["omitted"]:
        return None
    count = header["count"]
    if name not in header["places"]:
        return PropertyColumn.create_absent(name, count)

    offset, size, text_count, checksum = header["places"][name]
    source.seek(offset)
    body = _check(source.read(size), checksum)
    decompressor = zlib.decompressobj()
    arrays = decompressor.decompress(body)

    numbers = np.frombuffer(arrays, np.float64, count)
    text_ends = np.frombuffer(arrays, np.int64, text_count, offset=numbers.nbytes)
    type_codes = np.frombuffer(arrays, np.int8, count, offset=numbers.nbytes + text_ends.nbytes)
    text = decompressor.unused_data.decode()
    texts = [text[begin:end] for begin, end in pairwise([0, *text_ends.tolist()])]
    return PropertyColumn(name, type_codes, numbers, texts)


def _encode_segment(segment: Segment) -> bytearray:
    content = bytearray()
    places = {}
    for name, column in segment.columns.items():
        body = _encode_column(column)
        places[name] = (len(content), len(body), len(column.texts), zlib.crc32(body))
        content += body

    header = orjson.dumps(
        {
            "identity": segment.identity,
            "first": segment.versions.start,
            "count": len(segment.versions),
            "omitted": sorted(segment.omitted),
            "places": places,
        }
    )
    content += header + _TRAILER.pack(len(content), zlib.crc32(header))
    return content


def _encode_column(column: PropertyColumn) -> bytes:
    """Return the arrays compressed, since most items lack most properties, and then the texts. These stay as they are,
    so that anybody can search the files for what was erased."""
    text_ends = np.cumsum([len(text) for text in column.texts], dtype=np.int64)
    numbers, type_codes = column.numbers[: column.next_dense], column.type_codes[: column.next_dense]
    arrays = zlib.compress(b"".join((numbers.tobytes(), text_ends.tobytes(), type_codes.tobytes())), level=1)
    return arrays + "".join(column.texts).encode()
