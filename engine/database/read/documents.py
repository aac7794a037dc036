"""Read documents and their sections."""

from collections.abc import Iterator

import numpy as np

from engine.database.read.read_view import ReadView
from engine.model.documents import is_section, read_document_details, read_order
from engine.model.state import ItemState

_STREAMS_PER_READ = 500


def read_documents(view: ReadView, owner: str | None = None, *, removed: bool = False) -> Iterator[ItemState]:
    """Yield the streams of the visible documents, or of those that were `removed`."""
    columns, versions = view.scope.columns, np.flatnonzero(view.scope.visible_of_kinds("Stream"))
    if removed:
        versions = np.flatnonzero(view.scope.of_kinds(view.scope.accessible_mask, "Stream"))
        versions = versions[columns.column("died")[versions] <= view.position]
        versions = versions[view.scope.last_known_versions(columns.column("root")[versions]) == versions]
    if owner is not None:
        versions = versions[columns.column("owner")[versions] == columns.codes.get(owner, -1)]
    for start in range(0, len(versions), _STREAMS_PER_READ):
        view.check_deadline()
        yield from filter(read_document_details, view.items(versions[start : start + _STREAMS_PER_READ].tolist()))


def find_sections(view: ReadView, stream: ItemState) -> list[int]:
    """Return the dense ids of the visible memories in the stream of a document."""
    versions = view.scope.columns.by_stream.find([stream.root], view.scope.count)
    return list(versions[view.scope.visible_of_kinds("Memory")[versions]].tolist())


def read_sections(view: ReadView, stream: ItemState) -> list[ItemState]:
    """Return the visible memories of a document, in its order."""
    return sorted(filter(is_section, view.items(find_sections(view, stream))), key=read_order)
