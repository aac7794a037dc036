"""Back up the journal of a tenant, also while a server uses it.

A backup contains records, not copies of the journal's files. Records never change, so each backup adds only the new
ones. The exception is erased content: the files that contain it are written again without it.
"""

import sqlite3
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from itertools import chain
from pathlib import Path

from engine.database.backup.manifest import Manifest, Segment, read_manifest, tenant_folder, write_manifest
from engine.database.backup.segments import SEGMENT_BYTES, extend_segments, size_of, write_segment
from engine.database.backup.storage import BackupStorage, StorageError
from engine.database.journal.journal import JOURNAL_READ_ERRORS, read_last_record
from engine.database.journal.recovery import JournalDamage, ProgressCallback, describe_newer_record, inspect_journal
from engine.database.journal.salvage import JOURNAL_FILE, connect_read_only, walk_batches
from engine.model.record_format import GENESIS, RecordDamage, StoredRecord
from engine.runtime.clock import Clock
from engine.runtime.refusals import RefusedError
from memql.errors import Refusal, conflict, unavailable


@dataclass(frozen=True, slots=True)
class TenantBackup:
    """The result of a backup: the last position in it, and how many bytes were written for it."""

    position: int
    stored_bytes: int


def back_up_tenant(
    directory: Path,
    storage: BackupStorage,
    tenant: str,
    clock: Clock,
    progress: ProgressCallback,
    *,
    is_inspected: bool = False,
    may_be_behind: bool = False,
) -> TenantBackup | Refusal:
    """Add the records of the journal in `directory` that the backup does not have yet. Raises `StorageError`.

    With `is_inspected`, a recent backup has found the journal intact, and only the copied records are checked. With
    `may_be_behind`, another node of a cluster may have added later records of this journal to the backup.
    """
    try:
        inspection = is_inspected or inspect_journal(directory)
        if isinstance(inspection, JournalDamage):
            return inspection.to_refusal(tenant) if inspection.is_newer else _damaged(tenant, str(inspection))
        manifest = read_manifest(storage, tenant) or Manifest()
        if inspection is None:  # The tenant was created, but never used.
            if manifest.segments:
                return _other_history(storage, tenant, manifest)
            write_manifest(storage, tenant, replace(manifest, number=manifest.number + 1, as_of=clock.now()))
            return TenantBackup(0, 0)
        with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
            if may_be_behind and read_last_record(db)[0] < manifest.position:
                return TenantBackup(manifest.position, 0)
            return _Writer(db, storage, tenant, clock).add_new_records(manifest, progress)
    except StorageError:
        raise
    except RefusedError as error:
        return error.refusal
    except JOURNAL_READ_ERRORS:
        return _damaged(tenant, "its journal can't be read")


def _other_history(storage: BackupStorage, tenant: str, manifest: Manifest) -> Refusal:
    message = f"{storage} has other records of `{tenant}`, up to position {manifest.position:,}"
    hint = "it was deleted or restored since then: use another place, or delete that backup"
    return conflict("BACKUP_DIFFERS", message, "", hint)


def _damaged(tenant: str, problem: str) -> Refusal:
    hint = f"memql verify --tenant {tenant}; the last backup stays as it is"
    return unavailable("TENANT_DAMAGED", f"tenant `{tenant}` was not backed up: {problem}", hint)


class _Writer:
    """Writes the backup of one journal, through a connection that only reads it."""

    def __init__(self, db: sqlite3.Connection, storage: BackupStorage, tenant: str, clock: Clock) -> None:
        self._db = db
        self._storage = storage
        self._tenant = tenant
        self._clock = clock
        self._stored_bytes = 0

    def add_new_records(self, manifest: Manifest, progress: ProgressCallback) -> TenantBackup:
        """Add the records that the journal has now. Each new file is followed by a manifest, so that an interrupted
        backup can be continued."""
        row = self._db.execute("SELECT hash FROM records WHERE position = ?", (manifest.position,)).fetchone()
        if manifest.segments and row != (manifest.hash,):
            raise RefusedError(_other_history(self._storage, self._tenant, manifest))
        now, (end, _, _) = self._clock.now(), read_last_record(self._db)
        while True:
            progress(manifest.position, end)
            number, segments, as_of = manifest.number + 1, manifest.segments, now
            if manifest.position < end:
                segments, last_recorded_at = self._add_segment(manifest, end)
                as_of = now if segments[-1].position == end else last_recorded_at
            manifest = Manifest(number, as_of, segments)
            write_manifest(self._storage, self._tenant, manifest)
            if manifest.position == end:
                return TenantBackup(end, self._stored_bytes)

    def _add_segment(self, manifest: Manifest, end: int) -> tuple[tuple[Segment, ...], int]:
        """Store the next records of the journal, up to `end` at most. Return all segments, and the time of the last
        record."""
        segments, number = manifest.segments, manifest.number + 1
        entries = self._read_records(segments, end)
        new_segments = extend_segments(
            segments,
            [stored_record for stored_record, _ in entries],
            {position for _, erased_positions in entries for position in erased_positions},
            lambda index: [entry[0] for entry in self._read_records(segments[:index], segments[index].position)],
            lambda records: self._store(number, records),
        )
        return new_segments, entries[-1][0].recorded_at

    def _read_records(self, segments: Sequence[Segment], end: int) -> list[tuple[StoredRecord, frozenset[int]]]:
        """Return the records after these segments, up to the position `end` or the size of a segment, each with the
        positions from which it erases."""
        after, previous_hash = (segments[-1].position, bytes.fromhex(segments[-1].hash)) if segments else (0, GENESIS)
        entries: list[tuple[StoredRecord, frozenset[int]]] = []
        size = 0
        with closing(walk_batches(self._db, after, previous_hash, end)) as batches:
            for entry in chain.from_iterable(batches):
                if isinstance(entry, RecordDamage):
                    if entry.is_newer:
                        raise RefusedError(describe_newer_record(entry).to_refusal(self._tenant))
                    message = f"the record at position {entry.position:,} is damaged: {entry.problem}"
                    raise RefusedError(_damaged(self._tenant, message))
                if size >= SEGMENT_BYTES:
                    break
                entries.append((entry[0], entry[1].erased_positions))
                size += size_of([entry[0]])
        return entries

    def _store(self, number: int, records: Sequence[StoredRecord]) -> Segment:
        folder, suffix = tenant_folder(self._tenant), self._clock.entropy(4).hex()
        segment, stored_bytes = write_segment(self._storage, folder, number, records, suffix)
        self._stored_bytes += stored_bytes
        return segment
