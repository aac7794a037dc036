"""The columns of properties on disk, so that the first query on a property need not read all items.

One file holds the columns of all declared properties up to a version. Like the stores it is derived from the journal,
and can be deleted at any time. A file that is damaged, or that belongs to other versions, is deleted; so is every file
after an erasure, since it may hold what was erased.
"""

import struct
import threading
import zlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path
from typing import Any, BinaryIO, TypeVar

import numpy as np
import orjson
import structlog

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JOURNAL_READ_ERRORS, Journal
from engine.database.projections.columns.properties import LABELS, PropertyColumn, read_properties
from engine.database.projections.columns.visibility import Columns
from engine.limits import Limits
from engine.runtime.worker import Worker
from memql.catalog.catalog import Catalog
from memql.types.values import SCALARS

log = structlog.get_logger(__name__)

T = TypeVar("T")

FILE_NAME = "properties.columns"
_FORMAT = 3
_TRAILER = struct.Struct("<QI")
"""The end of the file: the offset and the checksum of its header."""
MIN_NEW_VERSIONS = 4_096
"""Versions that are not in the file yet, from which it is written. Reading as many items takes some forty
milliseconds."""
_NEW_SHARE = 8
"""The same as a share of all versions, so that the file is not written too often: one in eight."""
_QUIET_SECONDS = 1.0
"""Time without a write before the file is written, so that an import is not slowed down."""
_MAX_WAITS = 10
"""How many times in a row it waits for this. Some tenants never have a quiet second."""
_VERSIONS_PER_PAUSE_SECOND = 2_000
"""After an erasure, the file is written again after a second for this many versions, so that frequent erasures don't
keep a processor busy with it."""
_ROWS_PER_READ = 1_000
"""Items read at once: other threads wait for some milliseconds."""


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


class ColumnWriter(Worker):
    """Keeps the file of one tenant up to date, preferably while nobody writes to the tenant."""

    def __init__(
        self, journal: Journal, columns: Columns, file: ColumnFile, get_catalog: Callable[[], Catalog], limits: Limits
    ) -> None:
        super().__init__("columns")
        self._journal = journal
        self._columns = columns
        self._file = file
        self._get_catalog = get_catalog
        self._max_bytes = limits.property_memory
        self._next_dense = file.next_dense
        self._has_erased = False
        self.notify()

    def notify(self, *, has_erased: bool = False) -> None:
        """Look for new versions after a commit. An erasure has deleted the file."""
        if has_erased:
            self._next_dense, self._has_erased = 0, True
        if self._is_outdated():
            self.wake()

    def _is_outdated(self) -> bool:
        count = self._columns.count
        return count - self._next_dense >= max(MIN_NEW_VERSIONS, count // _NEW_SHARE)

    def _run(self) -> None:
        while self._wait_until_quiet():
            try:
                self._write()
            except (*JOURNAL_READ_ERRORS, OSError) as error:
                # Queries read the items instead, and report damage themselves.
                log.warning("columns not written", problem=type(error).__name__)
                self._next_dense = self._columns.count

    def _wait_until_quiet(self) -> bool:
        """Wait until the file is outdated, and for some seconds until nobody writes. Return False if the worker is
        closed."""
        with self._condition:
            self._condition.wait_for(lambda: self._is_closing or self._is_outdated())
            if self._has_erased:
                self._sleep(self._columns.count / _VERSIONS_PER_PAUSE_SECOND)
                self._has_erased = False
            for _ in range(_MAX_WAITS):
                position = self._columns.position
                if not self._sleep(_QUIET_SECONDS) or position == self._columns.position:
                    break
            return not self._is_closing

    def _write(self) -> None:
        """Read the new versions, and write the file with their properties."""
        kinds = self._get_catalog().kinds.values()
        properties = (each for kind in kinds for each in kind.properties.values())
        names = frozenset({LABELS, *(each.name for each in properties if each.type in (*SCALARS, "string[]"))})
        names -= {"payload"}  # Payloads are large, and filters rarely read them.
        content = self._file.read_all()
        if content is None or content.names != names:
            # Earlier versions may have a property that was declared later.
            content = ColumnSet(names, len(self._columns.erased_dense_ids))
        count = self._columns.count
        with self._journal.read_connection() as db:
            index = ItemIndex(db, {})
            while content.next_dense < count:
                if self._is_closing:
                    return
                row_count = min(_ROWS_PER_READ, count - content.next_dense)
                self._add_versions(content, read_properties(index, content.next_dense, row_count))
        if self._file.write(content):
            self._next_dense = count

    def _add_versions(self, content: ColumnSet, versions: Sequence[Mapping[str, Any]]) -> None:
        """Add versions by their properties. Omit the largest columns if all together need too much memory."""
        columns = content.columns
        for name in (content.names & set().union(*versions)) - columns.keys() - content.omitted:
            columns[name] = PropertyColumn(name)
            columns[name].append_absent(content.next_dense - 1)
        for name, column in columns.items():
            column.append_values([version.get(name) for version in versions])
        content.next_dense += len(versions)
        while sum(column.size_bytes for column in columns.values()) > self._max_bytes:
            largest = max(columns, key=lambda name: columns[name].size_bytes)
            content.omitted.add(largest)
            del columns[largest]
