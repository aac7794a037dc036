"""The rows of versions in the index: their columns, their checksums, and how they become states.

SQLite does not detect a flipped byte. Each row therefore has a checksum of its numbers, and one of its id and content.

The event of a section refers to the next row, that of its memory, for its text and its place. Memories stay whole,
since searches and contexts read them. The checksum is that of the unpacked content, so it covers both rows.
"""

import struct
import zlib
from collections.abc import Callable, Iterable, Sequence
from functools import cache
from itertools import chain
from operator import mul
from typing import Any

import numpy as np
import orjson
from numpy.typing import NDArray

from engine.database.journal.journal import JournalError
from engine.database.journal.section_references import PACKED_START, unpack_section
from engine.model.references import DOMAINS
from engine.model.state import ItemState, RelationState
from memql.types.values import Value, properties_from_json

Row = tuple[Any, ...]
"""A row of `items` or `relations`: its numbers, their checksum, its id and its content."""

ITEM_COLUMNS = (
    "dense", "root", "version", "kind", "owner", "domain", "stream", "author", "born", "died", "valid_from",
    "valid_to", "recorded_at", "retired_at", "crc",
)  # fmt: skip
RELATION_COLUMNS = (
    "row", "root", "version", "kind", "source", "target", "weight", "born", "died", "valid_from", "valid_to",
    "recorded_at", "retired_at", "read_version", "crc",
)  # fmt: skip
WEIGHT_COLUMN = RELATION_COLUMNS.index("weight")

ITEM_BODY = """CASE WHEN i.body BETWEEN x'01' AND x'02'
    THEN CAST(i.body || char(2) || (SELECT body FROM items WHERE dense = i.dense + 1) AS BLOB) ELSE i.body END"""
"""The SQL for the content of the item `i`, for `unpack_bodies`. One that is packed is followed by a byte 2 and its
source: a second statement could come after the erasure of that."""

_UINT64_MASK = 2**64 - 1
_CHECKSUM_FACTORS = tuple((0x9E3779B97F4A7C15 * (2 * n + 1)) & _UINT64_MASK for n in range(16))
_SIGNED_FACTORS = np.array(_CHECKSUM_FACTORS, np.uint64).view(np.int64)
_MIN_ARRAY_ROWS = 8
"""Rows from which an array computes their checksums faster than Python does."""
_MIN_COLUMN_ROWS = 64
"""Rows from which that array is filled faster by column."""

_DOLLAR = ord("$")
"""A character in every value that JSON lacks, as `to_json` encodes it. Most items have none."""

BAD_ROW_ERRORS = (TypeError, ValueError, KeyError, IndexError, AttributeError, OverflowError, MemoryError, struct.error)
"""Exceptions that decoding a damaged row can raise."""


# Checksums


def row_checksum(numbers: Sequence[int]) -> int:
    """Return a checksum of a row's numbers that changes with any of them."""
    total: int = sum(map(mul, numbers, _CHECKSUM_FACTORS, strict=False)) & _UINT64_MASK
    return total - 2**64 if total >= 2**63 else total


def row_checksums(rows: Sequence[Sequence[int]]) -> list[int]:
    """Return the checksums of the numbers of several rows, which all have the same columns."""
    if len(rows) < _MIN_ARRAY_ROWS:
        return list(map(row_checksum, rows))
    count = len(rows[0])
    numbers = np.fromiter(chain.from_iterable(rows), np.int64, count * len(rows)).reshape(-1, count)
    checksums: list[int] = (numbers @ _SIGNED_FACTORS[:count]).tolist()
    return checksums


def column_checksums(columns: Sequence[Sequence[int]]) -> list[int]:
    """Return the checksums of the numbers of several rows, which are given by column."""
    count = len(columns[0])
    if count < _MIN_COLUMN_ROWS:
        return row_checksums(list(zip(*columns, strict=True)))
    numbers = np.empty((len(columns), count), np.int64)
    for index, column in enumerate(columns):
        numbers[index] = column[0] if column[0] == column[-1] and column.count(column[0]) == count else column
    checksums: list[int] = (_SIGNED_FACTORS[: len(columns)] @ numbers).tolist()
    return checksums


def content_checksums(ids: Iterable[str], bodies: Iterable[bytes]) -> list[int]:
    return list(map(zlib.crc32, bodies, map(zlib.crc32, map(str.encode, ids)), strict=True))


def content_checksum(id_: str, body: bytes | None) -> int:
    return zlib.crc32(body or b"", zlib.crc32(id_.encode()))


def float_bits(weight: float) -> int:
    return int(struct.unpack("<q", struct.pack("<d", weight))[0])


@cache
def _row_type(columns: tuple[str, ...]) -> np.dtype[np.void]:
    return np.dtype([(name, np.float64 if name == "weight" else np.int64) for name in (*columns, "sum")])


def verified_numbers(rows: Sequence[Row], columns: Sequence[str]) -> NDArray[np.int64] | None:
    """Return the numbers of rows that begin with these columns and their checksum. A weight is returned as the bits of
    its float. Return None if a row does not match its checksum."""
    count = len(columns)
    try:
        records = np.array([row[: count + 1] for row in rows], _row_type(tuple(columns)))
        numbers = records.view(np.int64).reshape(-1, count + 1)
    except TypeError, ValueError, OverflowError:  # A value has another type than the one it was written with.
        return None
    is_valid = np.array_equal(numbers[:, :-1] @ _SIGNED_FACTORS[:count], numbers[:, -1])
    return numbers[:, :-1] if is_valid else None


def check_numbers(rows: Sequence[Row], columns: Sequence[str]) -> None:
    """Raise `JournalError` if the numbers of a row do not match their checksum."""
    if len(rows) >= _MIN_ARRAY_ROWS and verified_numbers(rows, columns) is not None:
        return
    for row in rows:
        numbers = list(row[: len(columns)])
        try:
            if "weight" in columns:
                numbers[WEIGHT_COLUMN] = float_bits(numbers[WEIGHT_COLUMN])
            is_valid = row_checksum(numbers) == row[len(columns)]
        except BAD_ROW_ERRORS:
            is_valid = False
        if not is_valid:
            raise _damaged_row(row)


def _damaged_row(row: Row) -> JournalError:
    return JournalError(f"the index row of version {row[0]} is damaged")


# States


def unpack_bodies(bodies: Iterable[Any]) -> list[Any]:
    """Return the contents for values of `ITEM_BODY`. Those of erased or damaged rows, of any type, stay as they are."""
    return [_unpack_body(body) if type(body) is bytes and body.startswith(PACKED_START) else body for body in bodies]


def _unpack_body(body: bytes) -> bytes:
    packed, _, source = body.partition(b"\2")
    return unpack_section(packed, source)


def decode_items(rows: Sequence[Row], name_of: Callable[[int], str]) -> list[ItemState]:
    """Return the states of these rows, after verifying their checksums. `name_of` returns the name with a number."""
    if not rows:
        return []
    check_numbers(rows, ITEM_COLUMNS)
    *numbers, _, ids, stored_bodies = zip(*rows, strict=True)
    bodies = unpack_bodies(stored_bodies)
    try:
        if list(map(content_checksum, ids, bodies, strict=True)) != list(numbers[-1]):
            raise ValueError
        return _create_items(numbers, ids, bodies, name_of)
    except BAD_ROW_ERRORS:
        raise JournalError("an index row of an item is damaged") from None


def decode_contents(
    rows: Sequence[tuple[int, str, bytes | None]], numbers: NDArray[np.int64], name_of: Callable[[int], str]
) -> dict[int, ItemState]:
    """Return the states of versions by dense id. Each row has the checksum of its numbers, its id and its content.

    `numbers` has the expected numbers, without the last one, which is the checksum of the content. Versions that do not
    match their checksum are left out.
    """
    try:
        checksums, ids, stored_bodies = zip(*rows, strict=True)
        bodies = unpack_bodies(stored_bodies)
        numbers[:, -1] = list(map(content_checksum, ids, bodies, strict=True))
        are_valid = numbers @ _SIGNED_FACTORS[: len(ITEM_COLUMNS)] == list(checksums)
        states = _create_items(numbers.T.tolist(), ids, bodies, name_of)
    except BAD_ROW_ERRORS:
        return {}
    return {state.dense: state for state, is_valid in zip(states, are_valid.tolist(), strict=True) if is_valid}


def _create_items(
    numbers: Sequence[Sequence[int]], ids: Sequence[str], bodies: Sequence[bytes | None], name_of: Callable[[int], str]
) -> list[ItemState]:
    """Return the states of rows, given by column. This takes a fifth less time than row by row."""
    (
        dense, root, version, kind, owner, domain, stream, _, born, died, valid_from, valid_to, recorded_at,
        retired_at, _,
    ) = numbers  # fmt: skip
    labels, properties = zip(*map(_decode_content, bodies), strict=True)
    states = map(
        ItemState, ids, root, dense, version, map(name_of, kind), map(name_of, owner), map(DOMAINS.__getitem__, domain),
        stream, born, died, valid_from, valid_to, recorded_at, retired_at, labels, properties,
        (body is None for body in bodies),
        strict=True,
    )  # fmt: skip
    return list(states)


def _decode_content(body: bytes | None) -> tuple[tuple[str, ...], dict[str, Value]]:
    """Return the labels and the properties of an item."""
    if not body:
        return (), {}
    content = orjson.loads(body)
    properties = content.get("properties", {})
    return tuple(content.get("labels", ())), properties_from_json(properties) if _DOLLAR in body else properties


def decode_relations(rows: Sequence[Row], name_of: Callable[[int], str]) -> list[RelationState]:
    """Return the states of these rows, after verifying their checksums. `name_of` returns the name with a number."""
    check_numbers(rows, RELATION_COLUMNS)
    states = []
    for row in rows:
        (
            number, root, version, kind, source, target, weight, born, died, valid_from, valid_to, recorded_at,
            retired_at, read_version, crc, _, id_, body,
        ) = row  # fmt: skip
        try:
            if content_checksum(id_, body) != crc:
                raise ValueError
            state = RelationState(
                id_, root, number, version, name_of(kind), source, target, weight, born, died, valid_from, valid_to,
                recorded_at, retired_at, read_version, properties_from_json(orjson.loads(body or b"{}")),
            )  # fmt: skip
        except BAD_ROW_ERRORS:
            raise _damaged_row(row) from None
        states.append(state)
    return states
