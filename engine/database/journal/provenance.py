"""Who created or ended a version, by which command and why. The answer comes from the journal's records, for many
versions at once.

Of each record only the header and the relevant frames are read, and both are checked: one event in a record of a
thousand costs a millisecond, not a thousand times as much.
"""

import sqlite3
import struct
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass
from typing import Any, NamedTuple

import orjson

from engine.database.journal.journal import JournalError
from engine.database.journal.record_rows import unpack_record
from engine.model.record_format import (
    GENESIS,
    StoredRecord,
    chain_hash,
    content_json,
    is_frame_intact,
    list_structures,
    split_frames,
)
from engine.model.state import ItemState, RelationState

type VersionState = ItemState | RelationState

_RECORDS_WITH_PREVIOUS_HASH = """
    SELECT r.position, r.at, r.header, r.frames, r.hash,
        (SELECT b.hash FROM records b WHERE b.position < r.position ORDER BY b.position DESC LIMIT 1)
    FROM records r WHERE r.position IN (SELECT value FROM json_each(?))
"""
_RECORDS_OF_COMMAND = """
    SELECT position FROM records WHERE position IN (SELECT value FROM json_each(?)) AND instr(header, ?)
    ORDER BY position
"""
_STATEMENT_EVENT = b'{"t":"curated"'
_NO_FRAME = (0, (b"", None))
_HEX_LENGTH = 64
"""Hexadecimal characters of one digest in a header."""

_CREATION_FIELDS = {"dense": {"item": "dense"}, "row": {"relation": "row"}}
"""Per event, the field with the number of the version that it creates; for items (`dense`) and relations (`row`)."""
_ENDING_FIELDS = {
    "dense": {"item": "previous", "retired": "dense"},
    "row": {"relation": "previous", "unrelated": "row"},
}


@dataclass(frozen=True, slots=True)
class VersionChange:
    """The creation or end of a version: `actor` sent the `command`. `reason` is empty if none was given."""

    position: int
    recorded_at: int
    actor: str
    command: str
    reason: str


class _Origin(NamedTuple):
    actor: str
    command: str
    statement: str | None


def read_creations(db: sqlite3.Connection, states: Sequence[VersionState]) -> dict[int, VersionChange]:
    """Return the change that created each of these versions, by dense id or row. All must be items, or all relations.
    Raises `JournalError` if a record is damaged."""
    return _read_changes(
        db, {_version_number(state): state.born for state in states}, _CREATION_FIELDS[_version_column(states)]
    )


def read_endings(db: sqlite3.Connection, states: Sequence[VersionState]) -> dict[int, VersionChange]:
    """Return the change that ended each of these versions, for those that are retired in the caller's view."""
    return _read_changes(
        db,
        {_version_number(state): state.died for state in states if state.retired},
        _ENDING_FIELDS[_version_column(states)],
    )


class RecordActors:
    """Who has written records and how, for one read. The many versions of a bulk write cost one look at its record.
    The methods raise `JournalError` if a record is damaged or missing."""

    def __init__(self, db: sqlite3.Connection) -> None:
        self._db = db
        self._origins: dict[int, _Origin] = {}

    def read(self, position: int) -> str:
        """Return who sent the command at a position."""
        return self._read_origin(position).actor

    def read_command(self, position: int) -> str:
        return self._read_origin(position).command

    def read_statement(self, position: int) -> str | None:
        """Return the statement of a record, or the name of its mutation. It is empty if it was erased, and None if the
        record is no statement's."""
        return self._read_origin(position).statement

    def _read_origin(self, position: int) -> _Origin:
        if position not in self._origins:
            record = next(read_chained_records(self._db, [position]), None)
            if record is None:
                raise JournalError(f"the index refers to the record at position {position}, which is missing")

            # The events come after these fields, and may be thousands.
            first_fields, separator, _ = record.header.partition(b',"ids":[')
            fields = orjson.loads(first_fields + b"}" if separator else first_fields)
            statement = _read_statement(record) if _STATEMENT_EVENT in record.header else None
            self._origins[position] = _Origin(fields["actor"], fields["command"], statement)
        return self._origins[position]


def _read_statement(record: StoredRecord) -> str:
    """A statement's event is the first of its record that has a frame."""
    try:
        _, content = next(split_frames(record.frames), (b"", None))
        return str(orjson.loads(content_json(content)).get("statement", "")) if content else ""
    except ValueError:
        raise JournalError(f"the record at position {record.position} is damaged") from None


def select_by_command(db: sqlite3.Connection, positions: Sequence[int], command: str) -> list[int]:
    """Return those of the positions whose records this command has written, ascending."""
    rows = db.execute(_RECORDS_OF_COMMAND, (orjson.dumps(positions).decode(), f'"command":"{command}"'.encode()))
    return [position for (position,) in rows]


def read_chained_records(db: sqlite3.Connection, positions: Iterable[int]) -> Iterator[StoredRecord]:
    """Yield the records at these positions. Raises `JournalError` if a header doesn't follow from the record before."""
    for *row, previous_hash in db.execute(_RECORDS_WITH_PREVIOUS_HASH, (orjson.dumps(list(positions)).decode(),)):
        record = unpack_record(row)
        try:
            is_valid = chain_hash(previous_hash or GENESIS, record.header) == record.hash
        except TypeError:
            is_valid = False
        if not is_valid:
            raise JournalError(f"the record at position {record.position} is damaged")
        yield record


def _version_number(state: VersionState) -> int:
    return state.dense if isinstance(state, ItemState) else state.row


def _version_column(states: Sequence[VersionState]) -> str:
    return "row" if states and isinstance(states[0], RelationState) else "dense"


def _read_changes(
    db: sqlite3.Connection, positions: Mapping[int, int], fields: Mapping[str, str]
) -> dict[int, VersionChange]:
    numbers: dict[int, set[int]] = defaultdict(set)
    for number, position in positions.items():
        numbers[position].add(number)
    changes: dict[int, VersionChange] = {}
    for record in read_chained_records(db, sorted(numbers)):
        try:
            header = orjson.loads(record.header)
            for number, reason in _reasons(header, record.frames, fields, numbers[record.position]):
                changes[number] = VersionChange(
                    record.position, record.recorded_at, header["actor"], header["command"], reason
                )
        except ValueError, KeyError, TypeError, struct.error:
            raise JournalError(f"the record at position {record.position} is damaged") from None
    if len(changes) < len(positions):
        raise JournalError("the index refers to records that do not hold the versions it lists")
    return changes


def _reasons(
    header: dict[str, Any], frames: bytes, fields: Mapping[str, str], numbers: Set[int]
) -> Iterator[tuple[int, str]]:
    """Yield those of `numbers` whose version the record created or ended, each with the reason given."""
    numbered_frames = enumerate(split_frames(frames))
    for structure, has_frame in list_structures(header):
        if not (frame := next(numbered_frames, None) if has_frame else _NO_FRAME):
            raise ValueError
        index, (salt, content) = frame
        number = structure.get(fields.get(structure["t"], ""))
        if number is None or number not in numbers:
            continue
        if content is None:
            yield number, ""
            continue
        expected_digest = bytes.fromhex(header["digests"][index * _HEX_LENGTH : (index + 1) * _HEX_LENGTH])
        if not is_frame_intact(expected_digest, salt, content):
            raise ValueError
        content_data = orjson.loads(content_json(content)) if content else {}
        yield number, content_data.get("reason", "")
