"""Load the catalog of a tenant from its journal."""

from collections.abc import Iterator
from functools import reduce

import orjson

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JournalError
from engine.database.journal.record_rows import RECORD_COLUMNS, unpack_record
from engine.model.events import DECLARATION_EVENTS, apply_declaration
from engine.model.record_format import MARK, Record, decode_record
from memql.catalog.catalog import Catalog
from memql.catalog.tenant_settings import TenantSettings


def load_catalog(index: ItemIndex) -> Catalog:
    """Return the catalog that results from the declarations in the journal."""
    events = (event for record in read_declarations(index) for event in record.events)
    return reduce(apply_declaration, events, create_first_catalog(index))


def create_first_catalog(index: ItemIndex) -> Catalog:
    """Return the catalog before the first record."""
    # A migration stores this setting. Until then, replicas and partitions must not read calls either.
    return Catalog() if has_mark(index) else Catalog().with_settings(TenantSettings(read_calls=False))


def has_mark(index: ItemIndex) -> bool:
    """Return whether the first record has the `MARK`, or will get it."""
    row = index.db.execute(f"SELECT {RECORD_COLUMNS} FROM records ORDER BY position LIMIT 1").fetchone()
    if row is None:
        return True

    # Only the header is read: the first record may be large, and damage to its content must not refuse the tenant.
    try:
        return orjson.loads(unpack_record(row).header).get(MARK) is True
    except ValueError, AttributeError:
        return False  # `memql verify` reports the damage.


def read_declarations(index: ItemIndex, after: int = 0) -> Iterator[Record]:
    """Yield the records that change the catalog or the teams, in their order, from `after` a position."""
    for position in index.declaration_positions(after):
        row = index.db.execute(f"SELECT {RECORD_COLUMNS} FROM records WHERE position = ?", (position,)).fetchone()
        record = decode_record(unpack_record(row)) if row else None
        if not isinstance(record, Record) or record.position != position:
            raise JournalError(f"the record at position {position} cannot be read")
        if not any(isinstance(event, DECLARATION_EVENTS) for event in record.other_events):
            raise JournalError(f"the record at position {position} declares nothing, but the index lists it")
        yield record
