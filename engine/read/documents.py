"""Read documents and their sections."""

from collections.abc import Iterator

import numpy as np

from engine.model.documents import is_section, read_document_details, read_order
from engine.model.state import ItemState
from engine.read.read_view import ReadView
from engine.refusals import unwrap

_STREAMS_PER_READ = 500


def read_documents(view: ReadView, owner: str | None = None) -> Iterator[ItemState]:
    """Yield the streams of the visible documents."""
    columns, versions = view.scope.columns, np.flatnonzero(view.scope.visible_of_kinds("Stream"))
    if owner is not None:
        versions = versions[columns.column("owner")[versions] == columns.codes.get(owner, -1)]
    for start in range(0, len(versions), _STREAMS_PER_READ):
        unwrap(view.check_deadline())
        yield from filter(read_document_details, view.items(versions[start : start + _STREAMS_PER_READ].tolist()))


def read_sections(view: ReadView, stream: ItemState) -> list[ItemState]:
    """Return the visible memories of a document, in its order."""
    versions = view.scope.columns.by_stream.find([stream.root], view.scope.count)
    memories = view.items(versions[view.scope.visible_of_kinds("Memory")[versions]].tolist())
    return sorted(filter(is_section, memories), key=read_order)
