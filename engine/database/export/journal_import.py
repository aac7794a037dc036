"""Make a journal from the lines of a complete export.

It has the same records as the exported one: the same ids, times, versions and principals at the same positions. Only
the salts and hashes differ, since an export has none.
"""

import sqlite3
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from engine.database.backup.tenant_restore import RestoredJournal
from engine.database.export.change_format import (
    CHANGES_BY_NAME,
    END,
    EXPORTED_MARK,
    FORMAT,
    IDEMPOTENCY,
    INTEGER,
    TEXT,
    TIME,
    VERSION,
    ChangeFormat,
    ValueFormat,
    invalid_data,
    read_change,
    read_value,
)
from engine.database.journal.commit_witness import CommitWitness
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JournalError, create_journal, insert_records, read_last_record
from engine.database.journal.recovery import ProgressCallback
from engine.database.journal.salvage import JOURNAL_FILE, WITNESS_FILE, MissingContent, check_records
from engine.model.events import (
    Event,
    ItemErased,
    ItemRecorded,
    RelationRecorded,
    RelationRetired,
    VectorRecorded,
    VersionsErased,
    apply_declaration,
)
from engine.model.record_format import GENESIS, Record, RecordDamage, encode_record
from engine.runtime.clock import Clock
from engine.runtime.refusals import RefusedError
from memql.catalog.catalog import Catalog
from memql.errors import Problem, suggest_name

_START: Mapping[str, ValueFormat] = {"position": INTEGER, "recordedAt": TIME, "actor": TEXT, "command": TEXT}
"""The fields with which every line of a record begins."""
_TRANSACTION_BYTES = 2_000_000
_INDEX_ERRORS = (LookupError, ValueError, TypeError, OverflowError, sqlite3.IntegrityError, JournalError)
"""Exceptions that adding a record can raise if its lines were changed: the index expects what a server has decided."""
_REPEAT = "copy the file again, or repeat the export"

type NumberedLine = tuple[int, Mapping[str, Any]]
"""A line of the file: its number, from 1, and its content."""


class InvalidLineError(Exception):
    """A line can't be imported. Nothing was."""

    def __init__(self, line: int, problem: Problem) -> None:
        super().__init__(f"line {line}: {problem}")
        self.line = line
        self.problem = problem


def import_journal(
    lines: Iterable[NumberedLine], directory: Path, clock: Clock, progress: ProgressCallback, *, is_part: bool = False
) -> RestoredJournal:
    """Write the journal to an empty directory. Raise `InvalidLineError` for the first line with an error. With
    `is_part`, it may be one journal of a partitioned tenant."""
    remaining_lines = iter(lines)
    line, header = next(remaining_lines, (1, {}))
    if problem := _check_header(header):
        raise InvalidLineError(line, problem)
    if "partition" in header and not is_part:
        message, hint = "it has only one journal of a partitioned tenant", "`memql export` writes the whole tenant"
        raise InvalidLineError(line, Problem("PARTIAL_EXPORT", message, "partition", hint))
    with closing(create_journal(directory / JOURNAL_FILE, uid := clock.entropy(16))) as db:
        is_marked = header.get(EXPORTED_MARK) is True
        writer = _JournalWriter(db, clock, lambda position: progress(position, header["position"]), is_marked)
        for record_lines in _group_records(remaining_lines):
            writer.add_record(record_lines)
        writer.commit()
        if writer.position != header["position"]:
            message = f"the records after position {writer.position:,} are missing"
            raise InvalidLineError(line, Problem("INCOMPLETE", message, "position", _REPEAT))
        if positions := writer.missing_content.unexplained_positions:
            message = f"the content of position {positions[0]:,} is missing, but no line erases it"
            raise InvalidLineError(line, Problem("INCOMPLETE", message, "", _REPEAT))
        last_record = read_last_record(db)
        with closing(CommitWitness(directory / WITNESS_FILE, uid)) as witness:
            witness.advance(*last_record)
    return RestoredJournal(*last_record[:2])


def _check_header(header: Mapping[str, Any]) -> Problem | None:
    if header.get("format") != FORMAT or not isinstance(version := header.get("version"), int):
        hint = f'its first line begins with {{"format":"{FORMAT}","version":{VERSION}'
        return Problem("NO_EXPORT", "this is not an export", "", hint)
    if version > VERSION:
        return Problem(
            "NEWER_EXPORT", "it was written by a newer version of MemQL", "version", "import it with that one"
        )
    if header.get("complete") is not True or type(header.get("position")) is not int:
        message = f"it has only {header.get('contents', 'a part of a tenant')}"
        return Problem("PARTIAL_EXPORT", message, "complete", "an administrator can export a tenant completely")
    return None


def _group_records(lines: Iterable[NumberedLine]) -> Iterator[Sequence[NumberedLine]]:
    """Yield the lines of each record. Raise `InvalidLineError` if the file doesn't end where the export does."""
    record_lines: list[NumberedLine] = []
    line, has_ended = 1, False
    for line, data in lines:
        if has_ended:
            hint = "import each export into a tenant of its own"
            raise InvalidLineError(line, Problem("AFTER_END", "the export ended before this line", "", hint))
        has_ended = data == END
        if record_lines and (has_ended or data.get("position") != record_lines[0][1].get("position")):
            yield record_lines
            record_lines = []
        if not has_ended:
            record_lines.append((line, data))
    if not has_ended:
        raise InvalidLineError(line, Problem("INCOMPLETE", "the file ends before the export does", "", _REPEAT))


class _Version(NamedTuple):
    """The newest version of an item or relation: its root, its number in the index, and its version number."""

    root: int
    number: int
    version: int


class _JournalWriter:
    """Adds records to an empty journal. Versions get their numbers in the order of their lines, as they did when they
    were first recorded."""

    def __init__(self, db: sqlite3.Connection, clock: Clock, on_commit: Callable[[int], None], is_marked: bool) -> None:
        self.position = 0
        self._is_marked = is_marked
        self.missing_content = MissingContent()
        self._db = db
        self._clock = clock
        self._on_commit = on_commit
        self._index = ItemIndex(db)
        self._catalog = Catalog()
        self._last_time = 0
        self._last_hash = GENESIS
        self._item_count = self._relation_count = 0
        self._new_versions: dict[str, _Version] = {}
        """The newest versions of what the current record changes: the index doesn't have them yet."""
        self._pending_bytes = 0

    def add_record(self, lines: Sequence[NumberedLine]) -> None:
        """Add the record that consists of these lines. Raise `InvalidLineError` if that is impossible."""
        first_line, first_data = lines[0]
        self._new_versions.clear()
        with _locate_problems(first_line):
            position, recorded_at, actor, command = [
                read_value(format_, first_data.get(name), self._find_root, name) for name, format_ in _START.items()
            ]
        events: list[Event] = []
        ids, key, request = tuple[str, ...](), b"", b""
        for line, data in lines:
            with _locate_problems(line):
                change = _find_change(data, first_data)
                if change == IDEMPOTENCY:
                    ids, key, request = _read_request(data[change])
                elif change:
                    events.append(self._read_event(CHANGES_BY_NAME[change], data[change]))
        with _locate_problems(first_line):
            self._append(Record(position, recorded_at, actor, command, tuple(events), ids, key, request))

    def _append(self, record: Record) -> None:
        """Write the record, and check that it can be read again."""
        stored_record = encode_record(record, self._last_hash, self._clock.entropy, is_marked=self._is_marked)
        (entry,) = check_records([stored_record], self.position, self._last_hash)
        if isinstance(entry, RecordDamage):
            raise invalid_data("INVALID_RECORD", f"position {entry.position:,}: {entry.problem}", "", _REPEAT)
        if record.recorded_at <= self._last_time:
            raise invalid_data("INVALID_VALUE", "a later time than before is expected", "recordedAt")
        if not self._db.in_transaction:
            self._db.execute("BEGIN IMMEDIATE")
        self._index.apply(entry[1], stored_record)
        self.missing_content.add(stored_record, record)
        insert_records(self._db, [stored_record])
        self.position, self._last_time, self._last_hash = record.position, record.recorded_at, stored_record.hash
        self._pending_bytes += len(stored_record.header) + len(stored_record.frames)
        if self._pending_bytes > _TRANSACTION_BYTES:
            self.commit()

    def commit(self) -> None:
        if self._db.in_transaction:
            self._db.execute("COMMIT")
        self._pending_bytes = 0
        self._on_commit(self.position)

    # Events

    def _read_event(self, change: ChangeFormat, data: Any) -> Event:
        attributes = read_change(change, data, self._find_root)
        event: Event = change.event_type(**attributes, **self._number_versions(change, attributes))
        self._catalog = apply_declaration(self._catalog, event)
        if (
            isinstance(event, ItemRecorded)
            and not (self._catalog.open or self._catalog.was_open)
            and event.kind not in self._catalog.kind_names
        ):
            hint = suggest_name(event.kind, self._catalog.kinds)
            raise invalid_data("UNKNOWN_KIND", f"no kind `{event.kind[:80]}` was declared", "item.kind", hint)
        return event

    def _number_versions(self, change: ChangeFormat, attributes: dict[str, Any]) -> dict[str, Any]:
        """Return the numbers of the event that its line leaves out."""
        event_type, id_ = change.event_type, attributes.get("id")
        if event_type is VectorRecorded:
            return {"dense": self._index.newest_version(attributes["root"])}
        if id_ is None:
            return {}
        is_relation = event_type in (RelationRecorded, RelationRetired)
        if id_.startswith("rel_") != is_relation:
            expected = "the id of a relation" if is_relation else "the id of an item"
            raise invalid_data("INVALID_VALUE", f"{expected} is expected", f"{change.name}.id")
        number_name = "row" if is_relation else "dense"
        if event_type in (ItemRecorded, RelationRecorded):
            # A new id needs no lookup: the index refuses one that exists.
            previous = self._find_version(id_) if attributes["version"] > 1 else self._new_versions.get(id_)
            version = self._add_version(id_, previous, is_relation=is_relation)
            if attributes["version"] != version.version:
                message = f"version {version.version} of `{id_}` is expected"
                raise invalid_data("INVALID_VALUE", message, f"{change.name}.version")
            return {"root": version.root, number_name: version.number, "previous": previous.number if previous else 0}
        version = self._get_version(id_)
        if event_type is VersionsErased:
            all_versions = self._index.versions(version.root)
            attributes["versions"] = tuple(all_versions[number - 1] for number in attributes["versions"])
        is_erasure = event_type in (ItemErased, VersionsErased)
        return {"root": version.root} | ({} if is_erasure else {number_name: version.number})

    def _add_version(self, id_: str, previous: _Version | None, *, is_relation: bool) -> _Version:
        if is_relation:
            self._relation_count += 1
        else:
            self._item_count += 1
        number = self._relation_count if is_relation else self._item_count
        version = _Version(previous.root, number, previous.version + 1) if previous else _Version(number, number, 1)
        self._new_versions[id_] = version
        return version

    def _find_version(self, id_: str) -> _Version | None:
        if version := self._new_versions.get(id_):
            return version
        if id_.startswith("rel_"):
            relation = self._index.relation(id_)
            return _Version(relation.root, relation.row, relation.version) if relation else None
        query = "SELECT ids.root, current, version FROM ids JOIN items ON dense = current WHERE ids.id = ?"
        row = self._db.execute(query, (id_,)).fetchone()
        return _Version(*row) if row else None

    def _get_version(self, id_: str) -> _Version:
        if version := self._find_version(id_):
            return version
        hint = "lines can't be removed from an export, or moved"
        raise invalid_data("NOT_FOUND", f"no earlier line has `{id_[:80]}`", "", hint)

    def _find_root(self, id_: str) -> int:
        return self._get_version(id_).root


def _find_change(data: Mapping[str, Any], first_data: Mapping[str, Any]) -> str | None:
    """Return the name of the change in a line, or None if the record has none. Its start must be that of the record's
    first line."""
    for name in _START:
        if data.get(name) != first_data[name]:
            raise invalid_data("INVALID_VALUE", "all lines with the same position have the same value", name)
    names = [name for name in data if name not in _START]
    for name in names:
        if name not in CHANGES_BY_NAME and name != IDEMPOTENCY:
            hint = suggest_name(name, CHANGES_BY_NAME)
            raise invalid_data("UNKNOWN_FIELD", "there is no such field", name[:80], hint)
    if len(names) > 1:
        raise invalid_data("TWO_IN_ONE", "a change needs a line of its own", names[1])
    return names[0] if names else None


def _read_request(data: Any) -> tuple[tuple[str, ...], bytes, bytes]:
    """Return the ids of a receipt, and the digests by which a repeated request is recognized."""
    try:
        return tuple(map(str, data["ids"])), bytes.fromhex(data["key"]), bytes.fromhex(data["request"])
    except ValueError, TypeError, KeyError:
        raise invalid_data("INVALID_VALUE", "`key`, `request` and `ids` are expected", IDEMPOTENCY) from None


@contextmanager
def _locate_problems(line: int) -> Iterator[None]:
    """Raise the problems of the block with the number of their line."""
    try:
        yield
    except RefusedError as error:
        raise InvalidLineError(line, error.refusal.problems[0]) from None
    except _INDEX_ERRORS:
        problem = Problem("INVALID_RECORD", "this can't follow from the lines before it", "", _REPEAT)
        raise InvalidLineError(line, problem) from None
