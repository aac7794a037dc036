"""Find the documents whose relations are outdated.

A document is outdated while its `linked_position` is before its last change. That is recorded last, and each step only
writes what differs, so a crash at any point is harmless.
"""

import numpy as np

from engine.database.projections.columns.version_columns import Columns
from engine.model.document_commands import PutDocument, RemoveDocument
from engine.model.events import ItemErased, ItemRecorded, ItemRetired, StateFolded
from engine.model.principal import CONSOLIDATION_ID
from engine.model.record_format import Record
from memql.catalog.kinds import LINKED_STATE

_DOCUMENT_COMMANDS = (PutDocument.__name__, RemoveDocument.__name__)


def find_changed_documents(columns: Columns, record: Record) -> set[int]:
    """Return the streams of the documents that a record changes, or marks as outdated. A first version is left to the
    consolidation of its events."""
    if record.is_copy:  # The home links its own documents. When it has, private ones may refer to them.
        states = (event for event in record.events if isinstance(event, StateFolded))
        return {root for event in states for root, position in event.set.get(LINKED_STATE, ()) if position}
    linked, streams = columns.state.get(LINKED_STATE, {}), set[int]()
    later_versions = (event for event in record.item_events if event.version > 1)
    for event in (*later_versions, *record.other_events):
        if isinstance(event, StateFolded):
            streams.update(root for root, position in event.set.get(LINKED_STATE, ()) if not position)
        elif isinstance(event, ItemRecorded | ItemRetired | ItemErased) and record.actor != CONSOLIDATION_ID:
            stream = event.root if event.id.startswith("str_") else int(columns.column("stream")[event.root])
            if stream and (stream in linked or record.command in _DOCUMENT_COMMANDS):
                streams.add(stream)
    return streams


def find_interrupted_documents(columns: Columns) -> list[int]:
    """Return the streams of the documents that changed just before the tenant was last closed."""
    if not (linked := dict(columns.state.get(LINKED_STATE, {}))):
        return []
    position, count = columns.position, columns.count
    roots, streams, born, died = (columns.column(name, count) for name in ("root", "stream", "born", "died"))
    linked_at = np.full(count, position, np.int64)
    linked_at[list(linked)] = list(linked.values())
    documents = np.where(streams > 0, streams, roots)
    return np.unique(documents[np.where(died <= position, died, born) > linked_at[documents]]).tolist()  # type: ignore[no-any-return]
