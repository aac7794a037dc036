"""Load the catalog of a tenant from its journal."""

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JournalError
from engine.database.journal.record_rows import RECORD_COLUMNS, unpack_record
from engine.model.events import apply_declaration
from engine.model.record_format import Record, decode_record
from memql.catalog.catalog import Catalog


def load_catalog(index: ItemIndex) -> Catalog:
    """Return the catalog that results from the declarations in the journal."""
    catalog = Catalog()
    for position in index.declaration_positions():
        row = index.db.execute(f"SELECT {RECORD_COLUMNS} FROM records WHERE position = ?", (position,)).fetchone()
        record = decode_record(unpack_record(row)) if row else None
        if not isinstance(record, Record) or record.position != position:
            raise JournalError(f"the record at position {position} cannot be read")
        previous = catalog
        for event in record.events:
            catalog = apply_declaration(catalog, event)
        if catalog is previous:
            raise JournalError(f"the record at position {position} declares nothing, but the index lists it")
    return catalog
