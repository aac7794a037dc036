"""Read the records of a home for its partitions."""

from collections.abc import Callable, Iterator
from typing import Any

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import Journal, require_intact
from engine.database.journal.salvage import walk_batches
from engine.database.write.copies.decision import renumber_event
from engine.model.home_records import encode_copy
from engine.model.partitions import Renumbering, is_shared
from engine.model.record_format import GENESIS, StoredRecord, decode_record

_MAX_RECORDS, _MAX_BYTES = 256, 4_000_000
"""What is sent at once. A single record may be larger."""


def read_copies(journal: Journal, after: int) -> list[dict[str, Any]]:
    """Return the next records after a position, each as the JSON data of a `CopyRecord`."""
    copies: list[dict[str, Any]] = []
    stored_records = journal.read_records(after, _MAX_RECORDS, _MAX_BYTES)
    with journal.read_connection() as db:
        for stored in stored_records:
            copies.append(_describe_record(ItemIndex(db), stored, after))
            after = stored.position
    return copies


def read_closed_copies(index: ItemIndex, after: int) -> Iterator[list[dict[str, Any]]]:
    """Yield all records after a position like `read_copies`, for a process that hasn't opened the home."""
    row = index.db.execute("SELECT hash FROM records WHERE position = ?", (after,)).fetchone()
    for batch in walk_batches(index.db, after, row[0] if row else GENESIS):
        copies = []
        for stored, _ in map(require_intact, batch):
            copies.append(_describe_record(index, stored, after))
            after = stored.position
        yield copies


def _describe_record(index: ItemIndex, stored: StoredRecord, after: int) -> dict[str, Any]:
    dense_ids, rows = set[int](), set[int]()
    collector = Renumbering(_collect_into(dense_ids), _collect_into(rows), int)
    for event in require_intact(decode_record(stored)).events:
        renumber_event(event, collector)
    versions = {dense: (it.id, it.version) for dense, it in index.items(dense_ids).items() if is_shared(it)}
    return encode_copy(stored, after, versions, {row: (it.id, it.version) for row, it in index.relations(rows).items()})


def _collect_into(numbers: set[int]) -> Callable[[int], int]:
    def collect(number: int) -> int:
        numbers.add(number)
        return number

    return collect
