"""Load the catalog of a tenant from its journal."""

from collections.abc import Iterator
from functools import reduce

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JournalError
from engine.database.journal.record_rows import RECORD_COLUMNS, unpack_record
from engine.model.events import DECLARATION_EVENTS, apply_declaration
from engine.model.record_format import Record, decode_record
from memql.catalog.catalog import Catalog


def load_catalog(index: ItemIndex) -> Catalog:
    """Return the catalog that results from the declarations in the journal."""
    events = (event for record in read_declarations(index) for event in record.events)
    return reduce(apply_declaration, events, Catalog())


def read_declarations(index: ItemIndex) -> Iterator[Record]:
    """Yield the records that change the catalog or the teams, in their order."""
    for position in index.declaration_positions():
        row = index.db.execute(f"SELECT {RECORD_COLUMNS} FROM records WHERE position = ?", (position,)).fetchone()
        record = decode_record(unpack_record(row)) if row else None
        if not isinstance(record, Record) or record.position != position:
            raise JournalError(f"the record at position {position} cannot be read")
        if not any(isinstance(event, DECLARATION_EVENTS) for event in record.other_events):
            raise JournalError(f"the record at position {position} declares nothing, but the index lists it")
        yield record
