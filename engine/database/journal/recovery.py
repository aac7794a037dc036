"""Open a journal and make sure that no acknowledged record is missing; verify a journal; continue after a loss of data.

Three files record what was acknowledged: the journal, the commit witness, and the seals of the stores. If the journal
is behind one of the others, the disk has lost records: opening it fails, changes nothing, and reports both positions.
Derived data (the index) is repaired automatically. A loss of records must be accepted by an operator: `recover
--accept-loss`.
"""

import shutil
import sqlite3
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass
from itertools import chain
from pathlib import Path

from engine.database.journal import commit_witness
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import (
    APPLICATION_ID,
    FILE_VERSION,
    JOURNAL_READ_ERRORS,
    OLDEST_SCHEMA_VERSION,
    AppendOutcome,
    Journal,
    JournalError,
    connect,
    is_disk_full,
    read_last_record,
    write_empty_journal,
)
from engine.database.journal.record_rows import is_packed, unpack_header
from engine.database.journal.salvage import (
    JOURNAL_FILE,
    REPAIR_MARKER,
    WITNESS_FILE,
    MissingContent,
    connect_read_only,
    finish_replacement,
    matches_records,
    read_uid,
    rebuild_journal,
    walk_batches,
    walk_records,
)
from engine.database.journal.store_seal import read_seal
from engine.model.events import Event, LossAccepted
from engine.model.record_format import (
    GENESIS,
    Record,
    RecordDamage,
    encode_record,
    weigh_header,
)
from engine.runtime.clock import Clock
from engine.runtime.durable_files import create_directory, sync_directory, sync_file
from memql.errors import Refusal, unavailable

EVIDENCE = "evidence"
SEAL_FILES = ("graph.seal", "vectors.seal", "text.seal")
TAIL_RECORDS = 200
"""Records checked each time a journal is opened: a crash or a failing disk damages the newest ones first."""
TAIL_BYTES = 1_000_000
"""The check ends with the record that reaches this size, since each record of a load has thousands of rows."""

MIN_JOURNAL_BYTES = 4_096
"""Size of the smallest journal in bytes: one page."""

JOURNAL_NEWER = "JOURNAL_NEWER"
"""Code of a journal that is intact, but has a format that this release can't read."""

ProgressCallback = Callable[[int, int], None]


@dataclass(frozen=True, slots=True)
class JournalDamage:
    """The reason why a journal was not opened. `last_position` is the last position in it, `expected_position` the last
    acknowledged one. `hint` says what to do if `memql recover` does not help."""

    code: str
    message: str
    last_position: int
    expected_position: int
    hint: str = ""

    @property
    def is_newer(self) -> bool:
        """Whether a newer release wrote the journal. It is not damaged then, and must never be repaired."""
        return self.code == JOURNAL_NEWER

    def to_refusal(self, tenant: str) -> Refusal:
        """Return the refusal for a request that needs the journal of this tenant."""
        if self.is_newer:
            return unavailable(self.code, f"tenant `{tenant}` was {self.message}", self.hint)
        hint = self.hint or f"memql recover --tenant {tenant}"
        return unavailable(self.code, f"tenant `{tenant}` is damaged: {self}", hint)

    def __str__(self) -> str:
        if self.is_newer:  # Its positions could not be read.
            return f"{self.code}: {self.message} ({self.hint})"
        return (
            f"{self.code}: {self.message} (journal at {self.last_position:,}, acknowledged {self.expected_position:,})"
        )


def open_journal(directory: Path, clock: Clock, uid: bytes | None = None) -> tuple[Journal, ItemIndex] | JournalDamage:
    """Open the tenant's journal in that directory, or create it if no file of it exists. A new one gets this uid, or a
    random one."""
    path = directory / JOURNAL_FILE
    try:
        finish_replacement(directory)
        index_state = inspect_journal(directory)
        if isinstance(index_state, JournalDamage):
            return index_state
        if index_state is None:
            path.unlink(missing_ok=True)
            write_empty_journal(path, uid or clock.entropy(16))
        elif not index_state:
            rebuild_journal(directory, accept_loss=False)
        journal, index = _open_files(directory)
        _delete_rollback_copies(directory)
        return journal, index
    except JOURNAL_READ_ERRORS as error:
        expected_position = _read_expected_position(directory)[0]
        if is_disk_full(error):
            return JournalDamage("DISK_FULL", "there is no space to open the journal", 0, expected_position)
        return JournalDamage("JOURNAL_UNREADABLE", "the journal file is damaged", 0, expected_position)


def _delete_rollback_copies(directory: Path) -> None:
    """Delete the copies that were made of a journal before its tables were rebuilt. No erasure reaches them."""
    for copy in (directory / "rollback", directory / "rollback.new"):
        if copy.exists():
            shutil.rmtree(copy)
            sync_directory(directory)


def rebuild_index(directory: Path) -> JournalDamage | None:
    """Rebuild the index of a journal that is not open from its records. Return the damage if the records cannot be
    read."""
    try:
        rebuild_journal(directory, accept_loss=False)
    except JOURNAL_READ_ERRORS:
        return JournalDamage("JOURNAL_UNREADABLE", "the records are damaged", 0, _read_expected_position(directory)[0])
    return None


def _open_files(directory: Path) -> tuple[Journal, ItemIndex]:
    db = connect(directory / JOURNAL_FILE)
    (uid,) = db.execute("SELECT value FROM meta WHERE name = 'uid'").fetchone()
    witness = commit_witness.CommitWitness(directory / WITNESS_FILE, uid)
    last_record = read_last_record(db)
    witness.advance(*last_record)
    sync_directory(directory)
    journal = Journal(directory / JOURNAL_FILE, db, uid, witness, last_record)
    journal.truncate_wal()  # After a crash it may still hold content that was erased just before.
    return journal, ItemIndex(db)


def _read_expected_position(directory: Path) -> tuple[int, str]:
    """Return the highest position that the commit witness or a seal records, and the name of that file."""
    witness_file = commit_witness.read_witness(directory / WITNESS_FILE)
    highest = (witness_file.state.position, WITNESS_FILE) if witness_file.state else (0, WITNESS_FILE)
    seals = [(seal_state, name) for name in SEAL_FILES if (seal_state := read_seal(directory / name))]
    uid = read_uid(directory) if seals else None
    for seal_state, name in seals:
        if uid is None or seal_state.tenant == uid.hex():
            highest = max(highest, (seal_state.position, name))
    return highest


def inspect_journal(directory: Path) -> JournalDamage | bool | None:
    """Return the damage of a journal, else whether its index is valid; None if there never was a journal. Reads only
    the last records, and changes nothing."""
    path = directory / JOURNAL_FILE
    expected_position, witness_name = _read_expected_position(directory)
    witness_file = commit_witness.read_witness(directory / WITNESS_FILE)
    if not path.exists() or path.stat().st_size == 0:
        if expected_position or witness_file.damaged_copies:
            return JournalDamage(
                "JOURNAL_LOST", f"journal.db is missing, but {witness_name} exists", 0, expected_position
            )
        return None
    if not _has_sqlite_header(path):
        return JournalDamage("JOURNAL_UNREADABLE", "the header of journal.db is damaged", 0, expected_position)
    with closing(connect_read_only(path)) as db:
        db.execute("BEGIN")  # A server may write meanwhile.
        # This comes first: a newer file may have other tables, and must not be taken for an empty one.
        (application,) = db.execute("PRAGMA application_id").fetchone()
        (schema_version,) = db.execute("PRAGMA user_version").fetchone()
        if application == APPLICATION_ID and schema_version > FILE_VERSION:
            details = f"journal.db has format {schema_version}; this MemQL reads up to {FILE_VERSION}"
            return _describe_newer_journal(details, expected_position)
        if not db.execute("SELECT 1 FROM sqlite_schema WHERE name = 'meta'").fetchone():
            if expected_position:
                return JournalDamage(
                    "JOURNAL_LOST", f"journal.db is empty, but {witness_name} exists", 0, expected_position
                )
            return None
        if application != APPLICATION_ID:
            return JournalDamage("JOURNAL_UNREADABLE", "journal.db is not a MemQL journal", 0, expected_position)
        (uid,) = db.execute("SELECT value FROM meta WHERE name = 'uid'").fetchone() or (None,)
        if uid is None:
            return JournalDamage(
                "JOURNAL_UNREADABLE", "journal.db has lost the uid of its tenant", 0, expected_position
            )
        position, _, _ = read_last_record(db)
        if witness_file.state is None and position:
            problem = "is damaged" if witness_file.damaged_copies else "is missing"
            message = f"journal.head {problem}, so that lost records could not be detected"
            return JournalDamage("HEAD_LOST", message, position, expected_position)
        if witness_file.state and witness_file.state.uid != uid:
            return JournalDamage("HEAD_FOREIGN", "journal.head belongs to another tenant", position, expected_position)
        if position < expected_position:
            message = f"acknowledged records are missing: the journal is behind {witness_name}"
            return JournalDamage("RECORDS_LOST", message, position, expected_position)
        if witness_file.state and not _contains_commit(db, witness_file.state):
            message = "the record at the position in journal.head is not the one that was acknowledged"
            return JournalDamage("RECORDS_CHANGED", message, position, expected_position)
        is_index_valid = _check_last_records(db, position, expected_position)
        if isinstance(is_index_valid, JournalDamage):
            return is_index_valid
        return is_index_valid and schema_version >= OLDEST_SCHEMA_VERSION and not (directory / REPAIR_MARKER).exists()


def _has_sqlite_header(path: Path) -> bool:
    """Return whether the file is long enough for a database and starts like one. Otherwise SQLite would discard its
    write-ahead log, and the records in it."""
    with path.open("rb") as file:
        return path.stat().st_size >= MIN_JOURNAL_BYTES and file.read(16) == b"SQLite format 3\0"


def _describe_newer_journal(details: str, expected_position: int) -> JournalDamage:
    message = f"written by a newer version of MemQL: {details}"
    return JournalDamage(JOURNAL_NEWER, message, 0, expected_position, "install that version, or a later one")


def describe_newer_record(record: RecordDamage, expected_position: int = 0) -> JournalDamage:
    """Return why a journal can't be used that has this record of a newer release."""
    return _describe_newer_journal(f"record {record.position:,} was {record.problem}", expected_position)


def _contains_commit(db: sqlite3.Connection, witness: commit_witness.WitnessState) -> bool:
    if witness.position == 0:
        return witness.hash == GENESIS
    row = db.execute("SELECT hash FROM records WHERE position = ?", (witness.position,)).fetchone()
    return row is not None and row[0] == witness.hash


def _find_tail(db: sqlite3.Connection) -> int:
    """Return the position of the first record that is checked on opening."""
    first = 1
    total_bytes = 0
    query = "SELECT position, header, length(frames) FROM records ORDER BY position DESC LIMIT ?"
    rows = db.execute(query, (TAIL_RECORDS,))
    for position, header, frame_bytes in rows:
        first = position
        if isinstance(header, bytes) and frame_bytes is not None:  # A damaged row has values of any type.
            total_bytes += weigh_header(unpack_header(header) if is_packed(header) else header) + frame_bytes
        if total_bytes >= TAIL_BYTES:
            break
    rows.close()
    return first


def _check_last_records(db: sqlite3.Connection, position: int, expected_position: int) -> JournalDamage | bool:
    """Return whether the index matches the last records; the damage if one of them is damaged."""
    first = _find_tail(db)
    row = db.execute("SELECT hash FROM records WHERE position < ? ORDER BY position DESC LIMIT 1", (first,)).fetchone()
    records: list[Record] = []
    for entry in walk_records(db, first - 1, row[0] if row else GENESIS):
        if isinstance(entry, RecordDamage):
            if entry.is_newer:
                return describe_newer_record(entry, expected_position)
            message = f"the record at position {entry.position} is damaged: {entry.problem}"
            return JournalDamage("RECORD_DAMAGED", message, position, max(expected_position, position))
        records.append(entry[1])
    return matches_records(ItemIndex(db), records)


@dataclass(frozen=True, slots=True)
class Verification:
    """The result of `verify_journal`: the number of intact records, position and hash of the last one, and the damage
    found."""

    record_count: int
    position: int
    hash: bytes
    record_damage: RecordDamage | None
    journal_damage: JournalDamage | None
    is_index_valid: bool

    @property
    def is_intact(self) -> bool:
        return self.record_damage is None and self.journal_damage is None


def verify_journal(directory: Path, progress: ProgressCallback = lambda count, total: None) -> Verification:
    """Read all records of a journal, and compare the index with them. Changes nothing. A server may use the journal
    meanwhile."""
    path = directory / JOURNAL_FILE
    while True:
        file_number = path.stat().st_ino if path.exists() else None
        verification = _verify_records(directory, progress)
        # A server that rebuilds the index replaces the file, which can look like damage.
        if verification.is_intact or file_number == (path.stat().st_ino if path.exists() else None):
            return verification


def _verify_records(directory: Path, progress: ProgressCallback) -> Verification:
    try:
        inspection = inspect_journal(directory)
    except JOURNAL_READ_ERRORS:
        inspection = JournalDamage(
            "JOURNAL_UNREADABLE", "the journal file is damaged", 0, _read_expected_position(directory)[0]
        )
    journal_damage = inspection if isinstance(inspection, JournalDamage) else None
    if inspection is None or (
        journal_damage and journal_damage.code in ("JOURNAL_LOST", "JOURNAL_UNREADABLE", JOURNAL_NEWER)
    ):
        return Verification(0, 0, GENESIS, None, journal_damage, True)
    count, last, missing_content, is_index_valid = 0, (0, GENESIS), MissingContent(), True
    with closing(connect_read_only(directory / JOURNAL_FILE)) as db:
        index, (total,) = ItemIndex(db), db.execute("SELECT count(*) FROM records").fetchone()
        try:
            for entry in chain.from_iterable(walk_batches(db)):
                if isinstance(entry, RecordDamage):
                    if entry.is_newer:
                        return Verification(count, *last, None, describe_newer_record(entry), is_index_valid)
                    return Verification(count, last[0], last[1], entry, journal_damage, is_index_valid)
                stored_record, record = entry
                missing_content.add(stored_record, record)
                is_index_valid = is_index_valid and matches_records(index, [record])
                count, last = count + 1, (stored_record.position, stored_record.hash)
                progress(count, total)
        except JOURNAL_READ_ERRORS:
            return Verification(
                count, last[0], last[1], RecordDamage(last[0] + 1, "it cannot be read"), journal_damage, is_index_valid
            )
    positions = missing_content.unexplained_positions
    record_damage = RecordDamage(positions[0], "content is missing, but was not erased") if positions else None
    return Verification(count, last[0], last[1], record_damage, journal_damage, is_index_valid)


def find_newer_format(directory: Path) -> JournalDamage | None:
    """Return the reason if a newer release wrote the journal or one of its records. This reads all of them, since
    older versions may follow a newer one."""
    try:
        damage = verify_journal(directory).journal_damage
    except JOURNAL_READ_ERRORS:  # Such a file is damaged, and may be recovered.
        return None
    return damage if damage and damage.is_newer else None


@dataclass(frozen=True, slots=True)
class LossRecovery:
    """The result of `accept_loss`: the last position kept, the last position lost, the positions of records that lost
    some of their content, and the directory with copies of the damaged files."""

    last_kept: int
    last_lost: int
    damaged_positions: tuple[int, ...]
    evidence: Path


def accept_loss(directory: Path, clock: Clock, actor: str) -> LossRecovery:
    """Continue with the remaining records and record that `actor` accepted the loss. The damaged files are copied to
    `evidence/`. Lost positions are not reused. The stores have to be rebuilt."""
    finish_replacement(directory)
    expected_position, _ = _read_expected_position(directory)
    uid = read_uid(directory) or clock.entropy(16)
    evidence = _copy_evidence(directory, clock)
    last_kept, damaged_positions = rebuild_journal(directory, accept_loss=True, uid=uid, source=evidence / JOURNAL_FILE)
    for name in SEAL_FILES:
        (directory / name).unlink(missing_ok=True)
    (directory / WITNESS_FILE).unlink(missing_ok=True)
    last_lost = max(expected_position, last_kept)
    record_loss(directory, (LossAccepted(last_kept, last_lost, damaged_positions),), clock, actor, "AcceptLoss")
    return LossRecovery(last_kept, last_lost, damaged_positions, evidence)


def record_loss(
    directory: Path, events: tuple[LossAccepted, *tuple[Event, ...]], clock: Clock, actor: str, command: str
) -> None:
    """Add the record that accepts a loss to a journal that has just been written. It comes after the lost positions."""
    journal, index = _open_files(directory)
    with closing(journal):
        recorded_at = max(clock.now(), journal.last_recorded_at + 1)
        record = Record(events[0].lost + 1, recorded_at, actor, command, events)
        stored_record = encode_record(record, journal.last_hash, clock.entropy)
        journal.begin()
        index.apply(record, stored_record)
        if journal.append([stored_record]) is not AppendOutcome.ACKNOWLEDGED:
            raise JournalError("the disk failed")


def set_aside_journal(directory: Path, clock: Clock) -> None:
    """Move the files of a damaged journal to `evidence/`, so that a new one can be created. Its records must also be
    in the log of a cluster."""
    _copy_evidence(directory, clock)
    for name in (JOURNAL_FILE, f"{JOURNAL_FILE}-wal", f"{JOURNAL_FILE}-shm", WITNESS_FILE, REPAIR_MARKER, *SEAL_FILES):
        (directory / name).unlink(missing_ok=True)


def _copy_evidence(directory: Path, clock: Clock) -> Path:
    evidence = directory / EVIDENCE / str(clock.now())
    create_directory(evidence)
    for name in (JOURNAL_FILE, f"{JOURNAL_FILE}-wal", WITNESS_FILE, *SEAL_FILES):
        if (directory / name).exists():
            shutil.copy2(directory / name, evidence / name)
            sync_file(evidence / name)
    sync_directory(evidence)
    return evidence
