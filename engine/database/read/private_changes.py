"""Tell a partition's own changes from those that it has copied, so that what covers all journals has each once."""

from dataclasses import replace

import numpy as np

from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.version_columns import Columns, Mask, Numbers
from engine.model import events as ev
from engine.model.record_format import Record
from memql.catalog.kinds import RUN_KIND


def are_private(columns: Columns, versions: Numbers) -> Mask:
    """Return which versions are of users. A split gives every journal the earlier runs of consolidation."""
    return ~(columns.are_copies(versions) | columns.are_of_kinds(versions, [RUN_KIND]))


def are_private_relations(columns: Columns, adjacency: Adjacency, rows: Numbers) -> Mask:
    sources, targets = adjacency.column("source")[rows], adjacency.column("target")[rows]
    return are_private(columns, sources) | are_private(columns, targets)


def remove_copied_changes(columns: Columns, adjacency: Adjacency, record: Record) -> Record:
    """Return a record without the changes that the home has. Of a copy, what follows for private items remains."""

    def is_kept(event: ev.Event) -> bool:
        match event:
            case ev.ItemRecorded() | ev.ItemRetired() | ev.ItemErased() | ev.VersionsErased():
                return bool(are_private(columns, np.array([event.root]))[0])
            case ev.RelationRecorded() | ev.RelationRetired():
                return bool(are_private_relations(columns, adjacency, np.array([event.row]))[0])
        return isinstance(event, ev.StatementExecuted | ev.RecordUndone | ev.RecordCopied)

    return replace(record, events=tuple(filter(is_kept, record.events))) if record.is_copy else record
