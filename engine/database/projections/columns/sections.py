"""Tell from the columns alone whether most items are the sections of documents."""

import numpy as np

from engine.database.projections.columns.version_columns import Columns

_SAMPLE_SIZE = 1_024
"""About so many versions are looked at, so that a commit costs no pass over the tenant."""


def are_mostly_sections(columns: Columns, versions: range) -> bool:
    """Estimate whether most of these versions are the events and memories of sections.

    Both are written by one record, whereas the memory of a message follows in a later one.
    """
    if "Event" not in columns.codes or "Memory" not in columns.codes or len(versions) < 2:
        return False

    kinds = columns.column("kind")
    positions = columns.column("born")
    step = (len(versions) // _SAMPLE_SIZE) | 1  # An even one could meet only events, or only memories.
    first = slice(versions.start, versions.stop - 1, step)
    second = slice(versions.start + 1, versions.stop, step)

    are_sections = (kinds[first] == columns.codes["Event"]) & (kinds[second] == columns.codes["Memory"])
    are_sections &= positions[first] == positions[second]
    section_versions = 2 * int(np.count_nonzero(are_sections))
    return 2 * section_versions > len(are_sections)
