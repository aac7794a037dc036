"""Read a journal file record by record, and rebuild it from its own records.

Existing files are only read: they stay as they are until the rebuilt file replaces them.
"""

import sqlite3
from collections.abc import Callable, Container, Generator, Iterable, Iterator, Mapping
from contextlib import closing
from pathlib import Path

from engine.database.journal import commit_witness
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JOURNAL_READ_ERRORS, JournalError, create_journal, insert_records
from engine.database.journal.name_index import has_names
from engine.database.journal.record_rows import RECORD_COLUMNS, unpack_record
from engine.model.erased_content import remove_values
from engine.model.events import (
    DECLARATION_EVENTS,
    Event,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    LossAccepted,
    RelationRecorded,
    RelationRetired,
    VersionsErased,
)
from engine.model.key_scopes import scoped_key
from engine.model.record_format import (
    GENESIS,
    Record,
    RecordDamage,
    StoredRecord,
    chain_hash,
    decode_record,
    has_reduced_frames,
    mark_missing_content,
    weigh_record,
)
from engine.model.state import NEVER, ItemState, RelationState
from engine.runtime.durable_files import sync_directory
from memql.types.values import FOREVER

JOURNAL_FILE, WITNESS_FILE = "journal.db", "journal.head"
_BATCH_BYTES = 2_000_000
REPAIR_MARKER = "journal.suspect"
"""Marker file: a part of the index could not be read, so rebuild the index when the journal is next opened."""
REPLACEMENT_FILE = "journal.replacement"
"""A rebuilt journal with all records that can be kept. It replaces the old one, whose last records may only be in its
write-ahead log."""


def read_uid(directory: Path) -> bytes | None:
    """Return the tenant's uid from the journal or, if that cannot be read, from the commit witness."""
    try:
        with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
            (uid,) = db.execute("SELECT value FROM meta WHERE name = 'uid'").fetchone()
            return bytes(uid)
    except (*JOURNAL_READ_ERRORS, TypeError):
        witness_file = commit_witness.read_witness(directory / WITNESS_FILE)
        return witness_file.state.uid if witness_file.state else None


def find_uid(directory: Path) -> bytes | None:
    """Return the same as `read_uid` for an intact journal, without opening it."""
    witness_file = commit_witness.read_witness(directory / WITNESS_FILE)
    return witness_file.state.uid if witness_file.state else read_uid(directory)


def connect_read_only(path: Path) -> sqlite3.Connection:
    """Open a connection that leaves SQLite's write-ahead log unchanged. Closing a writable one could discard damaged
    records."""
    return sqlite3.connect(f"{path.absolute().as_uri()}?mode=ro", uri=True, isolation_level=None)


def walk_records(
    db: sqlite3.Connection, after: int, previous_hash: bytes, end: int = FOREVER
) -> Iterator[tuple[StoredRecord, Record] | RecordDamage]:
    """Yield the records after a position up to `end`, each checked against the one before. Ends at the first damage."""
    query = f"SELECT {RECORD_COLUMNS} FROM records WHERE position > ? AND position <= ? ORDER BY position"
    return check_records(map(unpack_record, db.execute(query, (after, end))), after, previous_hash)


def check_records(
    stored_records: Iterable[StoredRecord], after: int, previous_hash: bytes
) -> Iterator[tuple[StoredRecord, Record] | RecordDamage]:
    """Decode the records that follow a position, and check each against the one before it. Ends at the first damage."""
    expected_position = after + 1
    for stored_record in stored_records:
        if not all(isinstance(part, bytes) for part in (stored_record.header, stored_record.frames)):
            yield RecordDamage(stored_record.position, "its columns have the wrong type")
            return
        if chain_hash(previous_hash, stored_record.header) != stored_record.hash:
            yield RecordDamage(stored_record.position, "it does not follow from the record before it")
            return
        record = decode_record(stored_record)
        if isinstance(record, RecordDamage):
            yield record
            return
        if stored_record.position != expected_position and not _accepts_loss(record, expected_position):
            yield RecordDamage(expected_position, "it is missing")
            return
        yield stored_record, record
        previous_hash, expected_position = stored_record.hash, stored_record.position + 1


def walk_batches(
    db: sqlite3.Connection, after: int = 0, previous_hash: bytes = GENESIS, end: int = FOREVER
) -> Generator[list[tuple[StoredRecord, Record] | RecordDamage]]:
    """Yield the records after a position like `walk_records`, in batches of about 2 MB.

    Each batch has a read transaction of its own, which lasts until the next one. A server that uses the journal
    meanwhile can therefore shorten its write-ahead log.
    """
    while True:
        db.execute("BEGIN")
        try:
            batch: list[tuple[StoredRecord, Record] | RecordDamage] = []
            size = 0
            for entry in walk_records(db, after, previous_hash, end):
                batch.append(entry)
                if isinstance(entry, RecordDamage):
                    break
                after, previous_hash = entry[0].position, entry[0].hash
                size += weigh_record(entry[0])
                if size > _BATCH_BYTES:
                    break
            if batch:
                yield batch
        finally:
            db.execute("COMMIT")
        if not batch or isinstance(batch[-1], RecordDamage):
            return


class MissingContent:
    """Finds records without some of their content, although no record erases it or accepts its loss."""

    def __init__(self) -> None:
        self._incomplete_positions: set[int] = set()
        self._explained_positions: set[int] = set()

    def add(self, stored_record: StoredRecord, record: Record) -> None:
        """Take the next record into account. The record that explains missing content comes later."""
        self._explained_positions |= record.erased_positions
        for event in record.events:
            if isinstance(event, LossAccepted):
                self._explained_positions.update(event.spoiled)
        if mark_missing_content(stored_record) or has_reduced_frames(stored_record):
            self._incomplete_positions.add(stored_record.position)

    @property
    def unexplained_positions(self) -> list[int]:
        return sorted(self._incomplete_positions - self._explained_positions)


def _accepts_loss(record: Record, expected_position: int) -> bool:
    """Return whether `record` accepts the loss of the positions from `expected_position` up to it."""
    return any(
        isinstance(event, LossAccepted) and event.kept + 1 <= expected_position and record.position == event.lost + 1
        for event in record.events
    )


def matches_records(index: ItemIndex, records: list[Record]) -> bool:
    """Return whether the index agrees with these records: their items, relations and keys are found and are correct."""
    erased_roots = {event.root for record in records for event in record.events if isinstance(event, ItemErased)}
    try:
        return all(_matches_record(index, record, erased_roots) for record in records)
    except JOURNAL_READ_ERRORS:
        return False


def _matches_record(index: ItemIndex, record: Record, erased_roots: Container[int]) -> bool:
    """Return whether the index agrees with a record. `erased_roots` holds the roots of items erased later."""
    if record.key and index.find_request(record.key) != (record.request, record.position):
        return False
    new_items = {event.dense: event for event in record.events if isinstance(event, ItemRecorded)}
    new_relations = {event.row: event for event in record.events if isinstance(event, RelationRecorded)}
    items, relations = index.items(new_items), index.relations(new_relations)
    versions: list[ItemState | RelationState] = [*items.values(), *relations.values()]
    return (
        _are_found(index, new_items, items, index.items, index.item)
        and _are_found(index, new_relations, relations, index.relations, index.relation)
        and all(version.born == record.position for version in versions)
        and all(_matches_item(index, event, items[dense], erased_roots) for dense, event in new_items.items())
        and all(_matches_event(index, event, record) for event in record.events)
    )


def _are_found(
    index: ItemIndex, events: Mapping[int, ItemRecorded | RelationRecorded],
    versions: Mapping[int, ItemState | RelationState],
    load: Callable[[Iterable[int]], Mapping[int, ItemState | RelationState]], find: Callable[[str], object],
) -> bool:  # fmt: skip
    """Return whether these new versions exist, and whether their ids lead to the newest versions of the same items or
    relations. `load` reads versions by number, and `find` the newest one of an id."""
    entries = index.find_numbers([event.id for event in events.values()])
    newest_versions = {**versions, **load({current for _, current in entries.values()} - versions.keys())}
    for number, event in events.items():
        root, current = entries.get(event.id, (0, 0))
        version, newest_version = versions.get(number), newest_versions.get(current)
        if not (version and newest_version and version.id == newest_version.id == event.id):
            return False
        if not version.root == root == event.root or (newest_version.retired and find(event.id) is None):
            return False
    return True


def _matches_item(index: ItemIndex, event: ItemRecorded, item: ItemState, erased_roots: Container[int]) -> bool:
    """Return whether the index has the content and the names of a version, unless they were erased."""
    if item.erased or event.root in erased_roots:
        return item.erased
    key = scoped_key(event) if event.version == 1 else None
    holder = index.root_by_key(*key) if key else event.root
    has_key = holder == event.root or (holder != 0 and _may_have_ended(index, event.root))
    return has_key and has_names(index.db, event, index.find_code) and item.properties == event.properties


def _may_have_ended(index: ItemIndex, root: int) -> bool:
    """Return whether an item was forgotten or has an end, so that another one may have taken its key."""
    (newest,) = index.items([index.newest_version(root)]).values()
    return newest.retired or newest.valid_to != NEVER


def _matches_event(index: ItemIndex, event: Event, record: Record) -> bool:
    """Return whether the index agrees with an event that adds no version."""
    match event:
        case ItemRecorded() | RelationRecorded():
            return True
        case ItemRetired():
            item = index.items([event.dense]).get(event.dense)
            return item is not None and item.died == record.position
        case RelationRetired():
            relation = index.relations([event.row]).get(event.row)
            return relation is not None and relation.died == record.position
        case ItemErased():
            return all(item.erased for item in index.items(index.versions(event.root)).values())
        case VersionsErased():
            versions = (item for item in index.items(event.versions).values() if not item.erased)
            return all(event.values and remove_values(it.properties, event.values) == it.properties for it in versions)
    return not isinstance(event, DECLARATION_EVENTS) or record.position in index.declaration_positions()


def rebuild_journal(
    directory: Path, *, accept_loss: bool, uid: bytes | None = None, source: Path | None = None
) -> tuple[int, tuple[int, ...]]:
    """Write a new journal file with the records of the old one and a new index, then replace the old file. Return the
    last position kept, and the positions of records that lost some of their content.

    Stops at the first damaged record. Without `accept_loss` this raises an exception and changes nothing.
    """
    new_file = directory / "journal.rebuilt"
    for leftover in directory.glob("journal.rebuilt*"):
        leftover.unlink()
    last_kept, damaged_positions = 0, []
    with closing(create_journal(new_file, uid or read_uid(directory) or bytes(16))) as db:
        index = ItemIndex(db)
        db.execute("BEGIN IMMEDIATE")
        for stored_record, record, is_complete in _salvage_records(source or directory / JOURNAL_FILE, accept_loss):
            insert_records(db, [stored_record])
            index.apply(record, stored_record)
            last_kept = stored_record.position
            if not is_complete:
                damaged_positions.append(stored_record.position)
        db.execute("COMMIT")
        db.execute("PRAGMA journal_mode = DELETE")
    new_file.replace(directory / REPLACEMENT_FILE)
    sync_directory(directory)
    finish_replacement(directory)
    return last_kept, tuple(damaged_positions)


def find_last_salvaged(directory: Path) -> int:
    """Return the position of the last record that `rebuild_journal` keeps if a loss is accepted."""
    try:
        return max((entry[0].position for entry in _salvage_records(directory / JOURNAL_FILE, True)), default=0)
    except JOURNAL_READ_ERRORS:
        return 0


def finish_replacement(directory: Path) -> None:
    """Put a rebuilt journal in the place of the old one, if a crash has prevented that."""
    if (directory / REPLACEMENT_FILE).exists():
        for suffix in ("-wal", "-shm"):  # SQLite would apply the old log to the new file.
            (directory / f"{JOURNAL_FILE}{suffix}").unlink(missing_ok=True)
        (directory / REPLACEMENT_FILE).replace(directory / JOURNAL_FILE)
        (directory / REPAIR_MARKER).unlink(missing_ok=True)
        sync_directory(directory)


def _salvage_records(path: Path, accept_loss: bool) -> Iterator[tuple[StoredRecord, Record, bool]]:
    """Yield the records that can be kept, up to the first that cannot; with each, whether its content is complete."""
    if not path.exists():
        return
    previous_hash, after = GENESIS, 0
    with closing(connect_read_only(path)) as db:
        while True:
            try:
                for entry in walk_records(db, after, previous_hash):
                    if isinstance(entry, RecordDamage):
                        break
                    yield *entry, True
                    previous_hash, after = entry[0].hash, entry[0].position
                else:
                    return
                if not accept_loss:
                    raise JournalError(f"the record at position {entry.position} is damaged: {entry.problem}")
                query = f"SELECT {RECORD_COLUMNS} FROM records WHERE position = ?"
                damaged = next(map(unpack_record, db.execute(query, (entry.position,))), None)
            except JOURNAL_READ_ERRORS:
                if accept_loss:
                    return
                raise
            if damaged is None or not isinstance(damaged.header, bytes):
                return
            if chain_hash(previous_hash, damaged.header) != damaged.hash:
                return
            stored_record = mark_missing_content(damaged, drop_damaged=True)
            record = decode_record(stored_record) if stored_record else None
            if stored_record is None or not isinstance(record, Record):
                return
            yield stored_record, record, False
            previous_hash, after = stored_record.hash, stored_record.position
