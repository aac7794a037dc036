"""Tell whether a tenant's graph store is written only on demand.

The store has neither the labels nor the properties of plain nodes, so hardly any query of such a graph uses it. Writing
it would still take longer than all other projections together.

Messages and the sections of documents are found by searches, which never read the store. It would take four to ten
times their size.
"""

from engine.database.projections.columns.item_shares import are_mostly_plain, are_mostly_transcripts
from engine.database.projections.columns.version_columns import Columns


def is_written_on_demand(columns: Columns) -> bool:
    """Return whether most versions of items are those of plain nodes, messages or sections."""
    versions = range(1, columns.count)
    return are_mostly_plain(columns, versions) or are_mostly_transcripts(columns, versions)
