"""Tell from the columns alone what most items are: plain nodes, messages, or the sections of documents."""

import numpy as np

from engine.database.projections.columns.version_columns import Columns
from memql.types.plain_nodes import PLAIN_KIND

_SAMPLE_SIZE = 1_024
"""About so many versions are looked at, so that a commit costs no pass over the tenant."""


def are_mostly_plain(columns: Columns, versions: range) -> bool:
    return 2 * _estimate_share(columns, versions, PLAIN_KIND) > 1


def are_mostly_transcripts(columns: Columns, versions: range) -> bool:
    """Estimate whether most of these versions are streams, events, or the memory that each event has or will get."""
    return 2 * (_estimate_share(columns, versions, "Stream") + 2 * _estimate_share(columns, versions, "Event")) > 1


def _estimate_share(columns: Columns, versions: range, kind: str) -> float:
    sample = np.arange(versions.start, versions.stop, (len(versions) // _SAMPLE_SIZE) | 1)
    return int(np.count_nonzero(columns.are_of_kinds(sample, [kind]))) / max(len(sample), 1)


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
