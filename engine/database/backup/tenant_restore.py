"""Restore the journal of a tenant from a backup, up to any position or time.

The restored journal has the same records, followed by a record of the restore. The position of that record is higher
than any that the tenant had before: otherwise a cursor from then could refer to another record. Stores are rebuilt from
the journal when the tenant is opened.
"""

import sqlite3
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import dataclass
from itertools import takewhile
from pathlib import Path

import orjson

from engine.database.backup.manifest import read_manifest
from engine.database.backup.segments import read_changing_segments
from engine.database.backup.storage import BackupStorage
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import (
    FILE_VERSION,
    create_journal,
    insert_records,
    raise_file_version,
    read_last_record,
)
from engine.database.journal.recovery import ProgressCallback, record_loss
from engine.database.journal.salvage import JOURNAL_FILE, MissingContent
from engine.model.events import Event, ItemErased, ItemRetired, LossAccepted, RecordCopied, VersionsErased
from engine.model.partitions import is_shared
from engine.model.record_format import Record, StoredRecord
from engine.runtime.clock import Clock
from engine.runtime.refusals import RefusedError
from memql.errors import Problem, Reason, Refusal, invalid
from memql.types.values import FOREVER

MICROSECONDS_PER_RECORD = 100
"""Shortest time in which a tenant can write a record. It limits how many records can be missing in a backup."""


@dataclass(frozen=True, slots=True)
class RestoreSource:
    """A tenant in a backup, up to the last record at or before a position and a time in microseconds. A
    partition ends before the first copy of a record that its home doesn't have: one after `last_copy`."""

    storage: BackupStorage
    tenant: str
    last_position: int = FOREVER
    last_time: int = FOREVER
    last_copy: int = FOREVER

    @property
    def is_partition(self) -> bool:
        return self.last_copy != FOREVER

    def includes(self, record: Record) -> bool:
        if self.is_partition and record.position == 1:  # It may be a moment younger than that of the home.
            return True
        return record.position <= self.last_position and record.recorded_at <= self.last_time

    def is_ahead(self, record: Record) -> bool:
        return any(isinstance(event, RecordCopied) and event.position > self.last_copy for event in record.events[-1:])


@dataclass(frozen=True, slots=True)
class RestoredJournal:
    """The result of a restore: position and time of the last restored record (0: there is none). `was_ahead`: the
    later records of a partition were left out, because the backup of its home is older."""

    position: int
    recorded_at: int
    was_ahead: bool = False


def restore_journal(
    source: RestoreSource, directory: Path, clock: Clock, actor: str, progress: ProgressCallback
) -> RestoredJournal:
    """Write the journal to an empty directory. Raises `RefusedError` if the backup is damaged or has no such record."""
    storage, manifest = source.storage, read_manifest(source.storage, source.tenant)
    if manifest is None:
        problem = Problem("NOT_FOUND", f"{storage} has no backup of `{source.tenant}`", "tenant")
        raise RefusedError(Refusal(Reason.NOT_FOUND, (problem,)))
    missing_content, was_ahead = MissingContent(), False
    with closing(create_journal(directory / JOURNAL_FILE, clock.entropy(16))) as db:
        index = ItemIndex(db)
        for entries in read_changing_segments(storage, source.tenant, manifest):
            included_entries = [entry for entry in entries if source.includes(entry[1])]
            selected_entries = list(takewhile(lambda entry: not source.is_ahead(entry[1]), included_entries))
            was_ahead = len(selected_entries) < len(included_entries)
            _insert(db, index, selected_entries)
            for stored_record, record in selected_entries:
                missing_content.add(stored_record, record)
            progress(entries[-1][0].position, manifest.position)
            if len(selected_entries) < len(entries):
                break
        position, recorded_at, _ = read_last_record(db)
        if manifest.segments and not position:
            message = f"the backup of `{source.tenant}` has no record that early"
            raise RefusedError(invalid("NOTHING_TO_RESTORE", message, "", "choose a later time or position"))
        spoiled_positions = tuple(missing_content.unexplained_positions)
        if spoiled_positions:  # They may have reduced frames, without the record of their erasure.
            raise_file_version(db, FILE_VERSION)
        erasures = tuple(_erase_blank_items(index, spoiled_positions, has_copies=source.is_partition))
    if position:
        unknown_records = (clock.now() - manifest.as_of) // MICROSECONDS_PER_RECORD
        last_lost = manifest.position + max(unknown_records, 0)
        loss = LossAccepted(position, last_lost, spoiled_positions)
        record_loss(directory, (loss, *erasures), clock, actor, "RestoreBackup")
    return RestoredJournal(position, recorded_at, was_ahead)


def _insert(db: sqlite3.Connection, index: ItemIndex, entries: Sequence[tuple[StoredRecord, Record]]) -> None:
    db.execute("BEGIN IMMEDIATE")
    insert_records(db, [stored_record for stored_record, _ in entries])
    for stored_record, record in entries:
        index.apply(record, stored_record)
    db.execute("COMMIT")


def _erase_blank_items(index: ItemIndex, positions: Sequence[int], *, has_copies: bool) -> Iterator[Event]:
    """Yield events that erase the item versions whose content is missing in the records at `positions`. It was erased
    after the restored records, which therefore don't have the erasure itself. Copies follow their home."""
    rows = index.db.execute(
        "SELECT root, dense FROM items WHERE body IS NULL AND born IN (SELECT value FROM json_each(?))",
        (orjson.dumps(positions).decode(),),
    ).fetchall()
    blank_versions: defaultdict[int, list[int]] = defaultdict(list)
    for root, dense in rows:
        blank_versions[root].append(dense)
    for root, versions in blank_versions.items():
        newest = index.newest_version(root)
        item = index.items([newest])[newest]
        if has_copies and is_shared(item):
            continue
        if newest in versions and not item.retired:
            yield ItemRetired(item.id, root, newest)
        if len(versions) == len(index.versions(root)):
            yield ItemErased(item.id, root, ())
        else:
            yield VersionsErased(item.id, root, tuple(versions), ())
