"""Read documents and their sections."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.visibility import Numbers
from engine.database.read.read_view import ReadView
from engine.model.documents import is_section, read_body, read_document_details, read_order
from engine.model.state import ItemState
from memql.catalog.catalog import LINKS_TO

_STREAMS_PER_READ = 500


class SectionLink(NamedTuple):
    """A link to a document's stream or to a section's memory. It is written from `start` up to `end` in the body."""

    start: int
    end: int
    target: ItemState


def read_documents(
    view: ReadView, owner: str | None = None, *, removed: bool = False, id_: str | None = None
) -> Iterator[ItemState]:
    """Yield the streams of the visible documents, or of those that were `removed`; with `id_`, only that one."""
    columns, versions = view.scope.columns, np.flatnonzero(view.scope.visible_of_kinds("Stream"))
    if removed:
        versions = np.flatnonzero(view.scope.of_kinds(view.scope.accessible_mask, "Stream"))
        versions = versions[columns.column("died")[versions] <= view.position]
        versions = versions[view.scope.last_known_versions(columns.column("root")[versions]) == versions]
    if id_ is not None:
        versions = versions[columns.column("root")[versions] == view.root_of(id_)]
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


def find_all_roots(view: ReadView, stream_id: str) -> Numbers:
    """Return the roots of all items that the principal may see in a stream, also of those that have ended."""
    scope = view.scope
    root = view.root_of(stream_id)
    versions = scope.columns.by_stream.find([root] if root else [], scope.count)
    versions = versions[scope.accessible_mask[versions]]
    return np.unique(scope.columns.column("root")[versions])


def read_links(view: ReadView, memories: Sequence[ItemState]) -> dict[int, list[SectionLink]]:
    """Return the links of sections to what the principal may see, by the root of the memory."""
    sources = {memory.root: memory for memory in memories}
    steps = view.expand(sorted(sources), "out", [LINKS_TO])
    targets = {item.root: item for item in view.last_known_items(np.unique(steps.ends).tolist())}

    links: dict[int, list[SectionLink]] = {}
    for relation in view.relations(steps.rows.tolist()):
        start = relation.properties.get("start")
        end = relation.properties.get("end")
        # A relation that somebody has made by hand has no place in the text.
        if not (isinstance(start, int) and isinstance(end, int)):
            continue

        memory = sources[relation.source]
        header_length = len(str(memory.properties.get("text"))) - len(read_body(memory))
        link = SectionLink(start - header_length, end - header_length, targets[relation.target])
        links.setdefault(memory.root, []).append(link)
    return links
