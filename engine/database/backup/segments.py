"""The files of a backup that contain records: the format, how they are written, and the checks when they are read."""

import hashlib
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from compression import zstd

from engine.database.backup.manifest import Manifest, Segment, read_manifest, refuse_newer_backup
from engine.database.backup.storage import BackupStorage
from engine.database.journal.salvage import check_records
from engine.model.record_format import GENESIS, Record, RecordDamage, StoredRecord
from engine.model.record_packing import pack_records, unpack_records
from engine.runtime.refusals import RefusedError
from memql.errors import unavailable

SEGMENT_BYTES = 16_777_216
"""Size at which a file of records is complete: large enough for few files, and small enough for memory."""


def extend_segments(
    segments: Sequence[Segment],
    records: Sequence[StoredRecord],
    erased_positions: Collection[int],
    read: Callable[[int], Sequence[StoredRecord]],
    write: Callable[[Sequence[StoredRecord]], Segment],
) -> tuple[Segment, ...]:
    """Add records that follow. Segments with erased positions are written again; `read` returns the records of the
    segment with that index, without their erased content.

    The last segments are replaced if they are not larger than what follows. Frequent small additions then lead to few
    files, and each record is still written only a few times.
    """
    remaining, size = list(segments), size_of(records)
    while remaining and remaining[-1].size <= size and remaining[-1].size + size <= SEGMENT_BYTES:
        size += remaining.pop().size
        records = [*read(len(remaining)), *records]
    for index, segment in enumerate(remaining):
        first = remaining[index - 1].position + 1 if index else 1
        if any(first <= position <= segment.position for position in erased_positions):
            remaining[index] = write(read(index))
    return (*remaining, write(records))


def split_segments(records: Iterable[StoredRecord]) -> Iterator[list[StoredRecord]]:
    """Yield the records in groups, each for one segment."""
    group, size = list[StoredRecord](), 0
    for record in records:
        group.append(record)
        size += size_of([record])
        if size >= SEGMENT_BYTES:
            yield group
            group, size = [], 0
    if group:
        yield group


def write_segment(
    storage: BackupStorage, folder: str, number: int, records: Sequence[StoredRecord], suffix: str
) -> tuple[Segment, int]:
    """Write a file with these records, compressed with Zstandard. Its name begins with the number of its manifest, and
    has a random suffix. Return its description and its size."""
    first, last = records[0], records[-1]
    content = zstd.compress(pack_records(records))
    file = f"{folder}/{number:08}.{first.position}-{last.position}.{suffix}.records"
    if not storage.create(file, content):
        raise AssertionError(f"{file} has a random name and exists")
    digest = hashlib.sha256(content).hexdigest()
    return Segment(file, last.position, last.hash.hex(), size_of(records), digest), len(content)


def size_of(records: Sequence[StoredRecord]) -> int:
    return sum(len(record.header) + len(record.frames) for record in records)


def read_segment(storage: BackupStorage, segments: Sequence[Segment], index: int) -> Iterator[StoredRecord]:
    """Return the records of the segment with that index. The digest of its file is checked."""
    segment = segments[index]
    content = storage.read(segment.file)
    if content is None:
        raise _damaged(storage, segment, "it is missing; if a backup has just ended, repeat the command")
    if hashlib.sha256(content).hexdigest() != segment.sha256:
        raise _damaged(storage, segment, "it is not as it was written")
    previous_hash = bytes.fromhex(segments[index - 1].hash) if index else GENESIS
    return unpack_records(zstd.decompress(content), previous_hash)


def read_segments(
    storage: BackupStorage, manifest: Manifest, first: int = 0
) -> Iterator[list[tuple[StoredRecord, Record]]]:
    """Yield the records of a backup, one segment at a time from the index `first` on. The hash chain is checked."""
    skipped = Manifest(segments=manifest.segments[:first])
    after, previous_hash = skipped.position, skipped.hash
    for index, segment in enumerate(manifest.segments[first:], first):
        records: list[tuple[StoredRecord, Record]] = []
        for entry in check_records(read_segment(storage, manifest.segments, index), after, previous_hash):
            if isinstance(entry, RecordDamage):
                if entry.is_newer:
                    raise RefusedError(refuse_newer_backup(storage))
                raise _damaged(storage, segment, f"the record at position {entry.position:,}: {entry.problem}")
            records.append(entry)
        after, previous_hash = segment.position, bytes.fromhex(segment.hash)
        if records[-1][0].hash != previous_hash:
            raise _damaged(storage, segment, "its last record is missing")
        yield records


def read_changing_segments(
    storage: BackupStorage, tenant: str, manifest: Manifest
) -> Iterator[list[tuple[StoredRecord, Record]]]:
    """Yield the records of a manifest like `read_segments`, also while a continuous backup replaces its files: the
    files of a later manifest have the same records."""
    current, after = manifest, 0
    while after < manifest.position:
        try:
            for entries in read_segments(storage, current, sum(each.position <= after for each in current.segments)):
                records = [entry for entry in entries if after < entry[0].position <= manifest.position]
                after = entries[-1][0].position
                if after >= manifest.position and not (records and records[-1][0].hash == manifest.hash):
                    raise _damaged(storage, manifest.segments[-1], "it was replaced by other records")
                yield records
                if after >= manifest.position:
                    return
        except RefusedError:
            later = read_manifest(storage, tenant)
            if later is None or not after < manifest.position <= later.position:
                raise
            if next(each for each in current.segments if each.position > after) in later.segments:
                raise  # The file was not replaced, so it is damaged.
            current = later


def _damaged(storage: BackupStorage, segment: Segment, problem: str) -> RefusedError:
    message = f"{segment.file} in {storage} is damaged: {problem}"
    return RefusedError(unavailable("BACKUP_DAMAGED", message, "use another backup, or restore up to an earlier time"))
