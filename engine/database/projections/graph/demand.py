"""Tell whether a tenant's graph store is written only on demand.

The store has neither the labels nor the properties of plain nodes, so hardly any query of such a graph uses it. Writing
it would still take longer than all other projections together.

The sections of documents are found by searches, which never read the store. It would take four times their size.
"""

import numpy as np

from engine.database.projections.columns.sections import are_mostly_sections
from engine.database.projections.columns.version_columns import Columns
from memql.types.plain_nodes import PLAIN_KIND

_SAMPLE_SIZE = 1_024
"""About so many versions are looked at, so that a commit costs no pass over the tenant."""


def is_written_on_demand(columns: Columns) -> bool:
    """Return whether most versions of items are those of plain nodes, or of sections."""
    return _is_mostly_plain(columns) or are_mostly_sections(columns, range(1, columns.count))


def _is_mostly_plain(columns: Columns) -> bool:
    """Return whether most versions of items are those of plain nodes."""
    code = columns.codes.get(PLAIN_KIND)
    if code is None:
        return False

    kinds = columns.column("kind")
    sample = kinds[1 :: 1 + len(kinds) // _SAMPLE_SIZE]
    return 2 * int(np.count_nonzero(sample == code)) > len(sample)
