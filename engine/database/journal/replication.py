"""Write records to a journal and its index, in the same way on the node that decides them and on those that follow."""

from collections.abc import Iterable, Iterator

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import AppendOutcome, Journal, JournalError
from engine.database.journal.salvage import check_records
from engine.model.erased_content import erase_frames, erased_content
from engine.model.record_format import Record, RecordDamage, StoredRecord, weigh_record

_TRANSACTION_BYTES = 2_000_000

type _Entry = tuple[StoredRecord, Record]


def apply_record(journal: Journal, index: ItemIndex, record: Record, stored_record: StoredRecord) -> None:
    """Add a record to the index, and remove the content that it erases from earlier records, in the open
    transaction. A record that erases content must be the first of its transaction."""
    index.apply(record, stored_record)
    if record.erases_content:
        content = erased_content(record)
        for position in sorted(record.erased_positions):
            (earlier_record,) = journal.read_records(position - 1, 1)
            journal.replace_frames(erase_frames(earlier_record, content))


def follow_log(journal: Journal, stored_records: Iterable[StoredRecord]) -> None:
    """Add the records that come next in the log to a journal. Raises `JournalError` if one is damaged, or does not
    follow from the one before it."""
    index = ItemIndex(journal.db)
    for entries in _split_transactions(check_records(stored_records, journal.position, journal.last_hash)):
        journal.begin()
        try:
            for stored_record, record in entries:
                apply_record(journal, index, record, stored_record)
            outcome = journal.append([stored_record for stored_record, _ in entries])
        except BaseException:
            journal.rollback()
            raise
        if outcome is not AppendOutcome.ACKNOWLEDGED:
            raise JournalError("the disk failed while records of the log were written")
        if entries[0][1].erases_content:
            journal.truncate_wal()


def _split_transactions(entries: Iterable[_Entry | RecordDamage]) -> Iterator[list[_Entry]]:
    """Yield the entries in groups, each for one transaction. Records that erase content are alone."""
    group: list[_Entry] = []
    size = 0
    for entry in entries:
        if isinstance(entry, RecordDamage):
            raise JournalError(f"the record at position {entry.position} of the log is damaged: {entry.problem}")
        if group and (size > _TRANSACTION_BYTES or entry[1].erases_content or group[-1][1].erases_content):
            yield group
            group, size = [], 0
        group.append(entry)
        size += weigh_record(entry[0])
    if group:
        yield group
