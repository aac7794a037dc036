"""The index of relations that were written in bulk: 32 of them share one row of the table `relation_blocks`.

A relation is either in a block, or has rows in `relations` and `ids`. A block never changes: before one of its
relations ends or is erased, all get rows of their own. The table is created with the first block, so that a journal
without one keeps its format.
"""

import sqlite3
import zlib
from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import closing, suppress
from itertools import starmap
from typing import Any, NamedTuple

import orjson

from engine.database.journal.index_rows import BAD_ROW_ERRORS
from engine.database.journal.journal import JournalError
from engine.database.journal.row_insertion import insert_columns
from engine.model.record_format import Record
from engine.model.relation_runs import RelationRun, collapse_column, expand_column
from engine.model.state import NEVER, RelationState
from engine.runtime.clock import ID_DIGITS
from memql.types.values import FOREVER, properties_from_json, properties_to_json

BLOCK_SIZE = len(ID_DIGITS)
"""The ids of a block differ in their last digit. A larger block would make it dearer to read or change one relation."""
_CREATE = """CREATE TABLE relation_blocks (
    first_row INTEGER PRIMARY KEY, stem TEXT NOT NULL UNIQUE, crc INTEGER NOT NULL, body BLOB NOT NULL)"""


class RelationBlock(NamedTuple):
    """`kinds` has the codes of names, and `properties` JSON values; it is empty if no relation has any."""

    first_row: int
    stem: str
    born: int
    recorded_at: int
    valid_from: int
    kinds: list[int]
    sources: list[int]
    targets: list[int]
    weights: list[float]
    properties: list[dict[str, Any]]

    @property
    def rows(self) -> range:
        return range(self.first_row, self.first_row + BLOCK_SIZE)

    def create_state(self, row: int, name_of: Callable[[int], str]) -> RelationState:
        offset = row - self.first_row
        return RelationState(
            self.stem + ID_DIGITS[offset],
            row,
            row,
            1,
            name_of(expand_column(self.kinds, BLOCK_SIZE)[offset]),
            self.sources[offset],
            self.targets[offset],
            expand_column(self.weights, BLOCK_SIZE)[offset] + 0.0,  # As in a row, where SQLite stores -0.0 as 0.0.
            self.born,
            NEVER,
            self.valid_from,
            FOREVER,
            self.recorded_at,
            NEVER,
            0,
            properties_from_json(self.properties[offset]) if self.properties else {},
        )


def insert_blocks(db: sqlite3.Connection, run: RelationRun, record: Record, code_of: Callable[[str], int]) -> int:
    """Insert the whole blocks of a run. Return how many of its relations they have."""
    if not _has_table(db):
        db.execute(_CREATE)

    rows = []
    for start in range(0, len(run.events) - BLOCK_SIZE + 1, BLOCK_SIZE):
        part = slice(start, start + BLOCK_SIZE)
        first = run.events[start]
        properties = [properties_to_json(event.properties) for event in run.events[part]] if run.has_content else []
        fields = (
            record.position,
            record.recorded_at,
            first.valid_from,
            list(map(code_of, collapse_column(run.kinds[part]))),
            run.sources[part],
            run.targets[part],
            collapse_column(run.weights[part]),
            properties if any(properties) else [],
        )
        stem = first.id[:-1]
        body = orjson.dumps(fields)
        rows.append((first.row, stem, _compute_checksum(first.row, stem, body), body))

    insert_columns(db, "relation_blocks", list(zip(*rows, strict=True)))
    return len(rows) * BLOCK_SIZE


def delete_block(db: sqlite3.Connection, block: RelationBlock) -> None:
    db.execute("DELETE FROM relation_blocks WHERE first_row = ?", (block.first_row,))


def read_blocks(db: sqlite3.Connection, rows: Iterable[int]) -> Iterator[RelationBlock]:
    """Yield the blocks that have one of these relations."""
    ranges: list[list[int]] = []
    for row in sorted(rows):
        if ranges and row - BLOCK_SIZE <= ranges[-1][1]:
            ranges[-1][1] = row
        else:
            ranges.append([row - BLOCK_SIZE + 1, row])

    condition = "first_row BETWEEN json_extract(value, '$[0]') AND json_extract(value, '$[1]')"
    return _select(db, f"json_each(?) CROSS JOIN relation_blocks ON {condition}", orjson.dumps(ranges).decode())


def scan_blocks(db: sqlite3.Connection, row: int = 1) -> Iterator[RelationBlock]:
    """Yield the blocks that have this relation or later ones."""
    return _select(db, "relation_blocks WHERE first_row > ?", row - BLOCK_SIZE)


def find_block_rows(db: sqlite3.Connection, ids: Collection[str]) -> dict[str, int]:
    """Return the rows of those of these relations that are in a block."""
    stems = orjson.dumps(list({id_[:-1] for id_ in ids})).decode()
    blocks = _select(db, "relation_blocks WHERE stem IN (SELECT value FROM json_each(?))", stems)
    first_rows = {block.stem: block.first_row for block in blocks}
    return {
        id_: first_rows[id_[:-1]] + ID_DIGITS.index(id_[-1])
        for id_ in ids
        if id_[:-1] in first_rows and id_[-1] in ID_DIGITS
    }


def find_block_relation(db: sqlite3.Connection, id_: str, name_of: Callable[[int], str]) -> RelationState | None:
    """Return the relation with this id, if it is in a block."""
    for block in list(_select(db, "relation_blocks WHERE stem = ?", id_[:-1])):
        if block.stem == id_[:-1] and id_[-1] in ID_DIGITS:
            return block.create_state(block.first_row + ID_DIGITS.index(id_[-1]), name_of)
    return None


def find_last_block_row(db: sqlite3.Connection) -> int:
    """Return the last relation that is in a block, or 0."""
    query = f"SELECT max(first_row) + {BLOCK_SIZE - 1} FROM relation_blocks"
    return (db.execute(query).fetchone()[0] or 0) if _has_table(db) else 0


def count_block_rows(db: sqlite3.Connection) -> int:
    return BLOCK_SIZE * db.execute("SELECT count(*) FROM relation_blocks").fetchone()[0] if _has_table(db) else 0


def _has_table(db: sqlite3.Connection) -> bool:
    return bool(db.execute("SELECT 1 FROM sqlite_master WHERE name = 'relation_blocks'").fetchall())


def _select(db: sqlite3.Connection, source: str, parameter: str | int) -> Iterator[RelationBlock]:
    if not _has_table(db):
        return
    with closing(db.execute(f"SELECT first_row, stem, crc, body FROM {source}", (parameter,))) as rows:
        yield from starmap(_decode_block, rows)


def _decode_block(first_row: int, stem: str, checksum: int, body: bytes) -> RelationBlock:
    with suppress(*BAD_ROW_ERRORS):
        if _compute_checksum(first_row, stem, body) == checksum:
            return RelationBlock(first_row, stem, *orjson.loads(body))
    raise JournalError(f"the index block of relation {first_row} is damaged")


def _compute_checksum(first_row: int, stem: str, body: bytes) -> int:
    return zlib.crc32(body, zlib.crc32(stem.encode(), first_row))
