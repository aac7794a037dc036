"""Properties of items as columns, to evaluate conditions over all items without reading them.

A column has one row per version. Versions never change, so a commit only appends. A value that a column cannot
represent exactly is marked `NOT_STORED`, and its item is read instead.
"""

import math
import mmap
import sqlite3
import struct
import zlib
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import UTC, date, datetime
from itertools import compress
from typing import Any, Final

import numpy as np
import orjson
from numpy.typing import NDArray

from engine.database.journal.index_rows import ITEM_BODY, unpack_bodies
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JournalError
from engine.database.projections.columns.version_columns import Numbers
from memql.types.graph_values import Datum
from memql.types.values import INT64, from_json, instant, micros, to_json

ABSENT: Final = 0
FLOAT: Final = 1
INTEGER: Final = 2
STRING: Final = 3
BOOLEAN: Final = 4
DATETIME: Final = 5
DATE: Final = 6
STRING_LIST: Final = 7
NOT_STORED: Final = 8
LARGE_INTEGER: Final = 9
TYPE_CODE_COUNT: Final = 10
"""Type codes of values. The number stored with each is: for numbers the number itself, for a string its index in the
column's texts, for a short list of strings the index of its JSON, for a datetime microseconds, for a date its ordinal.
`NOT_STORED` marks other lists, maps and other types of time. For a `LARGE_INTEGER`, see `_LARGE_OFFSET`."""

LABELS: Final = "labels"
"""The column with the labels of each version, if it has any. A property of this name has no column."""
IDS: Final = "\0id"
"""The column with the id of each version, by which items are sorted. It is not on disk, and no query can name it."""
_METADATA_PREFIX = "\0metadata"
"""The start of the name of a column with one value of the metadata. No query can name such a property."""
MAX_EXACT_INTEGER: Final = 2**53
"""Up to this limit a float represents every integer exactly."""
_LARGE_OFFSET: Final = 2**52 + 1
"""An integer beyond that limit is stored as the float with its sign whose bits are its magnitude less this offset.
Those are exactly the finite, normal floats, and they have the order of their integers."""
_MAX_LIST_CHARACTERS = 400
"""Longest JSON of a list that is stored, such as tags. The limits of a query count longer ones for each row."""
_ROW_BYTES, _TEXT_BYTES = 9, 80
"""Bytes per row, and per text in addition to its characters."""
_BLOCK_ROWS = 1_024
"""Memory is counted in blocks of rows. One without values is never written, so the system gives it no memory. A column
therefore costs little for the nodes of other labels, which are mostly loaded one label after the other."""
_MIN_MAPPED_ROWS = 65_536

_NO_TYPE_CODES: Final = np.zeros(1, np.int8)
_NO_NUMBERS: Final = np.zeros(1, np.float64)
"""Dense ids start from 1."""


class PropertyColumn:
    """One property of every version, by dense id. Rows are only ever added, so readers need no lock."""

    def __init__(
        self,
        name: str,
        type_codes: NDArray[np.int8] = _NO_TYPE_CODES,
        numbers: NDArray[np.float64] = _NO_NUMBERS,
        texts: Sequence[str] = (),
    ) -> None:
        self.name = name
        self.type_codes, self.numbers, self.texts = type_codes, numbers, list(texts)
        self.next_dense = len(type_codes)
        """The first dense id that the column does not contain yet."""
        self.is_complete = not (type_codes == NOT_STORED).any()
        """Whether it represents the values of all its versions."""
        self._text_indexes: dict[str, int] = {}
        """The index of each text, from the first time that values are appended."""
        self._character_count = sum(map(len, texts))
        self._ranks: NDArray[np.float64] = np.empty(0, np.float64)
        self._used_blocks = set(range(math.ceil(len(type_codes) / _BLOCK_ROWS)))

    @classmethod
    def create_absent(cls, name: str, count: int) -> PropertyColumn:
        """Return a column with so many rows, from 0 on, that all lack the property."""
        return cls(name, np.zeros(count, np.int8), np.zeros(count))

    @classmethod
    def from_values(cls, values: Sequence[Datum]) -> PropertyColumn | None:
        """Return a column with one row for each value, from 0 on; None if it can't represent one of them exactly."""
        column = cls("", _NO_TYPE_CODES[:0], _NO_NUMBERS[:0])
        rows = [column._encode(value) for value in values]
        type_codes, numbers = np.array(rows, np.float64).reshape(-1, 2).T
        column = cls("", type_codes.astype(np.int8), np.ascontiguousarray(numbers), column.texts)
        return column if column.is_complete else None

    @classmethod
    def concat(cls, parts: Sequence[tuple[PropertyColumn, Numbers]]) -> PropertyColumn:
        """Return a column with these rows of several others, from 0 on."""
        indexes: dict[str, int] = {}
        all_codes, all_numbers = [], []
        for column, rows in parts:
            type_codes, numbers = column.type_codes[rows], column.numbers[rows]
            if (is_text := (type_codes == STRING) | (type_codes == STRING_LIST)).any():
                old_indexes, places = np.unique(numbers[is_text].astype(np.int64), return_inverse=True)
                new_indexes = [indexes.setdefault(text, len(indexes)) for text in column.texts_at(old_indexes)]
                numbers[is_text] = np.array(new_indexes)[places]
            all_codes.append(type_codes)
            all_numbers.append(numbers)
        return cls("", np.concatenate(all_codes), np.concatenate(all_numbers), list(indexes))

    @property
    def size_bytes(self) -> int:
        return _ROW_BYTES * _BLOCK_ROWS * len(self._used_blocks) + _TEXT_BYTES * len(self.texts) + self._character_count

    def without(self, is_erased: NDArray[np.bool_]) -> PropertyColumn:
        """Return a column in which these versions lack the property, and which has none of their texts."""
        count = self.next_dense
        rows = np.flatnonzero(is_erased[:count])
        rows = rows[self.type_codes[rows] != ABSENT]
        if not len(rows):
            return self

        type_codes, numbers = self._copy_arrays(count)
        type_codes[rows] = ABSENT
        numbers[rows] = 0

        is_text = (type_codes == STRING) | (type_codes == STRING_LIST)
        is_used = np.zeros(len(self.texts), np.bool_)
        indexes = numbers[is_text].astype(np.int64)
        is_used[indexes] = True
        numbers[is_text] = is_used.cumsum()[indexes] - 1

        column = PropertyColumn(self.name, type_codes, numbers, list(compress(self.texts, is_used.tolist())))
        column._used_blocks = set(self._used_blocks)
        return column

    def append_column(self, other: PropertyColumn, start: int) -> None:
        """Append the rows of another column from `start` on, with all its texts."""
        type_codes = other.type_codes[start : other.next_dense]
        if not type_codes.any():
            self.append_absent(len(type_codes))
            return

        numbers = other.numbers[start : other.next_dense].copy()
        is_text = (type_codes == STRING) | (type_codes == STRING_LIST)
        numbers[is_text] = np.array(self._index_texts(other.texts))[numbers[is_text].astype(np.int64)]

        rows = self._claim_rows(len(type_codes))
        self.type_codes[rows] = type_codes
        self.numbers[rows] = numbers
        self.is_complete = self.is_complete and other.is_complete
        self.next_dense = rows.stop

    def append_values(self, values: list[Any]) -> None:
        """Append the values of the next versions, as JSON values from the index."""
        count = len(values)
        present_codes = {_TYPE_CODES.get(value_type, NOT_STORED) for value_type in set(map(type, values))}
        if present_codes <= {ABSENT}:
            self.append_absent(count)
            return

        rows = self._claim_rows(count)
        type_codes, numbers = self.type_codes[rows], self.numbers[rows]
        is_uniform = len(present_codes) == 1
        if is_uniform:
            type_codes.fill(*present_codes)
        else:
            type_codes[:] = [_TYPE_CODES.get(type(value), NOT_STORED) for value in values]

        for type_code in sorted(present_codes - {ABSENT}):
            places = slice(None) if is_uniform else np.flatnonzero(type_codes == type_code)
            selected_values = values if isinstance(places, slice) else [values[place] for place in places.tolist()]
            if type_code == STRING:
                numbers[places] = self._index_texts(selected_values)
            elif type_code in (FLOAT, BOOLEAN) or (type_code == INTEGER and _are_exact(selected_values)):
                numbers[places] = selected_values
            else:
                encoded_values = self._encode_json(selected_values)
                type_codes[places], numbers[places] = encoded_values.T
                self.is_complete = self.is_complete and not (type_codes[places] == NOT_STORED).any()
        self.next_dense += count

    def append_absent(self, count: int) -> None:
        """Append versions that do not have the property."""
        self._reserve(count)
        self.next_dense += count

    def _encode_json(self, values: Sequence[Any]) -> NDArray[np.float64]:
        """Return the type code and the number of each JSON value."""
        if type(values[0]) is list and values.count(values[0]) == len(values):
            return np.full((len(values), 2), self._encode(from_json(values[0])), np.float64)

        rows: list[tuple[int, float]] = []
        previous = None
        for value in values:
            # Neighbours mostly have the same labels.
            is_repeated = type(value) is list and value == previous
            rows.append(rows[-1] if is_repeated else self._encode(from_json(value)))
            previous = value
        return np.array(rows, np.float64)

    def _encode(self, value: Datum) -> tuple[int, float]:
        """Return the type code and the number of a value. Its text is added to those of the column."""
        if type(value) is str:
            return STRING, self._index_texts([value])[0]
        if type(value) is list and len(value) < _MAX_LIST_CHARACTERS and all(type(each) is str for each in value):
            with suppress(orjson.JSONEncodeError):  # Computed strings may have unpaired surrogates.
                if len(text := orjson.dumps(value).decode()) <= _MAX_LIST_CHARACTERS:
                    return STRING_LIST, self._index_texts([text])[0]
        return _encode_scalar(value)

    def _reserve(self, count: int) -> None:
        missing = self.next_dense + count - len(self.type_codes)
        if missing > 0:
            added = max(missing, len(self.type_codes), 1_024)
            self.type_codes, self.numbers = self._copy_arrays(len(self.type_codes) + added)

    def _claim_rows(self, count: int) -> slice:
        """Return the next rows, for writing."""
        self._reserve(count)
        end = self.next_dense + count
        self._used_blocks.update(range(self.next_dense // _BLOCK_ROWS, math.ceil(end / _BLOCK_ROWS)))
        return slice(self.next_dense, end)

    def _copy_arrays(self, capacity: int) -> tuple[NDArray[np.int8], NDArray[np.float64]]:
        type_codes = _allocate_zeros(capacity, np.int8)
        numbers = _allocate_zeros(capacity, np.float64)
        for block in self._used_blocks:
            rows = slice(block * _BLOCK_ROWS, min((block + 1) * _BLOCK_ROWS, self.next_dense))
            type_codes[rows] = self.type_codes[rows]
            numbers[rows] = self.numbers[rows]
        return type_codes, numbers

    def _index_texts(self, texts: Sequence[str]) -> list[int]:
        """Return the indexes of these texts, after adding those that the column does not have yet."""
        indexes = self._text_indexes
        if len(indexes) < len(self.texts):
            indexes.update(zip(self.texts, range(len(self.texts)), strict=True))
        new_texts = [text for text in dict.fromkeys(texts) if text not in indexes]
        indexes.update(zip(new_texts, range(len(self.texts), len(self.texts) + len(new_texts)), strict=True))
        self._character_count += sum(map(len, new_texts))
        self.texts += new_texts
        return [indexes[text] for text in texts]

    def values(self, dense_ids: Numbers) -> list[Datum]:
        """Return the values of these versions. None of them may be `NOT_STORED`."""
        type_codes = self.type_codes[dense_ids]
        if len(type_codes) and type_codes[0] in (STRING, INTEGER) and (type_codes == type_codes[0]).all():
            integers: list[Datum] = self.numbers[dense_ids].astype(np.int64).tolist()
            return integers if type_codes[0] == INTEGER else list(map(self.texts.__getitem__, integers))

        decoders = _DECODERS | {
            STRING: lambda index: self.texts[int(index)],
            STRING_LIST: lambda index: orjson.loads(self.texts[int(index)]),
        }
        pairs = zip(type_codes.tolist(), self.numbers[dense_ids].tolist(), strict=True)
        return [decoders[type_code](number) for type_code, number in pairs]

    def integers(self, dense_ids: Numbers) -> Numbers:
        """Return the values of versions that have integers of any size, and 0 for those that have no value."""
        numbers = self.numbers.take(dense_ids)
        is_large = self.type_codes.take(dense_ids) == LARGE_INTEGER
        magnitudes = np.abs(numbers).view(np.int64) + _LARGE_OFFSET  # That of the smallest integer wraps to itself.
        large = np.where(numbers > 0, magnitudes, -magnitudes)
        return np.where(is_large, large, np.where(is_large, 0.0, numbers).astype(np.int64))

    def texts_at(self, indexes: Numbers) -> Sequence[str]:
        """Return the texts with these indexes. They often follow each other, because most texts occur once."""
        first, count = int(indexes[0]), len(indexes)
        if indexes[-1] - first == count - 1 and (np.diff(indexes) == 1).all():
            return self.texts[first : first + count]
        return [self.texts[index] for index in indexes.tolist()]

    def find_text(self, text: str) -> int:
        """Return the index of a text; -1 if no row has it."""
        if len(self._text_indexes) >= len(self.texts):
            return self._text_indexes.get(text, -1)
        return self.texts.index(text) if text in self.texts else -1

    def text_ranks(self) -> NDArray[np.float64]:
        """Return the rank of each text in sort order."""
        if len(self._ranks) < len(self.texts):
            texts = self.texts[:]
            ranks = np.empty(len(texts))
            ranks[sorted(range(len(texts)), key=texts.__getitem__)] = np.arange(len(texts))
            self._ranks = ranks
        return self._ranks


_TYPE_CODES = {type(None): ABSENT, float: FLOAT, int: INTEGER, str: STRING, bool: BOOLEAN}


def _allocate_zeros(count: int, dtype: type[np.generic]) -> NDArray[Any]:
    """Return an array whose pages take no memory until they are written. NumPy would reuse memory, or ask for huge
    pages."""
    if count < _MIN_MAPPED_ROWS:
        return np.zeros(count, dtype)
    return np.frombuffer(mmap.mmap(-1, count * np.dtype(dtype).itemsize, access=mmap.ACCESS_COPY), dtype)


def _are_exact(integers: Sequence[int]) -> bool:
    return max(map(abs, integers)) <= MAX_EXACT_INTEGER


def _encode_scalar(value: Datum) -> tuple[int, float]:
    """Return the type code and the number of a value that needs no text."""
    match value:
        case None:
            return ABSENT, 0.0
        case bool():
            return BOOLEAN, float(value)
        case int() if -MAX_EXACT_INTEGER <= value <= MAX_EXACT_INTEGER:
            return INTEGER, float(value)
        case int() if value in INT64:
            (magnitude,) = struct.unpack("d", struct.pack("q", abs(value) - _LARGE_OFFSET))
            return LARGE_INTEGER, math.copysign(magnitude, value)
        case float() if not math.isnan(value):
            return FLOAT, value
        case datetime() if value.tzinfo is UTC and abs(us := micros(value)) <= MAX_EXACT_INTEGER:
            return DATETIME, float(us)
        case date() if type(value) is date:
            return DATE, float(value.toordinal())
    return NOT_STORED, 0.0


def _decode_large_integer(number: float) -> int:
    magnitude: int = struct.unpack("q", struct.pack("d", abs(number)))[0] + _LARGE_OFFSET
    return magnitude if number > 0 else -magnitude


_DECODERS: dict[int, Callable[[float], Datum]] = {
    ABSENT: lambda _: None,
    FLOAT: lambda number: number,
    INTEGER: int,
    LARGE_INTEGER: _decode_large_integer,
    BOOLEAN: bool,
    DATETIME: lambda us: instant(int(us)),
    DATE: lambda day: date.fromordinal(int(day)),
}


def as_exact_float(value: Datum) -> float | None:
    """Return a number as a float; None for any other value, and for an integer that a float may not represent."""
    if isinstance(value, bool) or not isinstance(value, int | float):
        return None
    return float(value) if isinstance(value, float) or abs(value) <= MAX_EXACT_INTEGER else None


def metadata_column_name(path: Sequence[str]) -> str:
    """Return the name of the column with the value at this path in the metadata of each version."""
    return _METADATA_PREFIX + orjson.dumps(path).decode()


def find_source_property(name: str) -> str:
    """Return the property from which the column with this name takes its values."""
    return "metadata" if name.startswith(_METADATA_PREFIX) else name


def find_entry(value: Datum, path: Sequence[str]) -> Datum:
    """Return the value at a path of keys in nested maps; None if there is none."""
    for key in path:
        value = value.get(key) if isinstance(value, dict) else None
    return value


def select_values(versions: Sequence[dict[str, Any]], name: str) -> list[Any]:
    """Return the values of the column with that name, as JSON values, from the result of `read_properties`."""
    if not name.startswith(_METADATA_PREFIX):
        return [version.get(name) for version in versions]
    path = orjson.loads(name.removeprefix(_METADATA_PREFIX))
    return [to_json(find_entry(from_json(version.get("metadata")), path)) for version in versions]


def read_ids(index: ItemIndex, first: int, count: int) -> list[str]:
    """Return the ids of `count` versions from the dense id `first` on, after verifying the checksum of each row."""
    ids, _ = _read_rows(index, first, count)
    return [id_.decode() for id_ in ids]


def read_properties(index: ItemIndex, first: int, count: int) -> list[dict[str, Any]]:
    """Return the properties and `LABELS`, as JSON values, of `count` versions from the dense id `first` on, after
    verifying the checksum of each row."""
    _, bodies = _read_rows(index, first, count)
    try:
        # Parsing one array takes two thirds of the time of as many objects.
        contents = orjson.loads(b"[%b]" % b",".join([body or b"{}" for body in bodies]))
        versions = []
        for content in contents:
            properties = content.get("properties", {})
            if LABELS in content or LABELS in properties:
                properties[LABELS] = content.get(LABELS) or None
            versions.append(properties)
    except TypeError, ValueError, AttributeError:
        raise JournalError("rows of items do not match their checksums") from None
    return versions


def _read_rows(index: ItemIndex, first: int, count: int) -> tuple[list[bytes], list[bytes]]:
    """Return the ids and the contents of consecutive versions, verified. Erased content is empty."""
    # As one row, since each hands the interpreter to another thread and back. JSON has no line breaks.
    query = f"""
        SELECT json_group_array(dense), json_group_array(crc), CAST(group_concat(id, char(10)) AS BLOB),
            CAST(group_concat(' ' || ifnull({ITEM_BODY}, ''), char(10)) AS BLOB)
        FROM items i WHERE dense >= ? AND dense < ?"""
    if count <= 0:
        return [], []
    try:
        numbers, checksums, id_lines, contents = index.db.execute(query, (first, first + count)).fetchall()[0]
    except sqlite3.DataError:  # Together they exceed SQLite's largest value.
        if count == 1:
            raise
        rows = [_read_rows(index, dense, 1) for dense in range(first, first + count)]
        return [id_ for (id_,), _ in rows], [body for _, (body,) in rows]

    if orjson.loads(numbers) != list(range(first, first + count)):
        raise JournalError("rows of items are missing")
    with suppress(TypeError, ValueError, AttributeError):
        # The space keeps older SQLite from dropping empty ones.
        bodies: list[bytes] = unpack_bodies(contents[1:].split(b"\n "))
        ids: list[bytes] = id_lines.split(b"\n")
        actual = list(map(zlib.crc32, bodies, map(zlib.crc32, ids), strict=True))
        if len(ids) == len(bodies) == count and actual == orjson.loads(checksums):
            return ids, bodies
    raise JournalError("rows of items do not match their checksums")
