"""Read documents and their sections."""

import hashlib
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple, cast

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.model.documents import is_section, read_body, read_document_details, read_order
from engine.model.state import ItemState
from memql.catalog.kinds import LINKS_TO
from memql.types.values import Value

_STREAMS_PER_READ = 500
_ANALYSIS_BYTES_PER_STREAM = 800


class SectionLink(NamedTuple):
    """A link to a document's stream or to a section's memory. It is written from `start` up to `end` in the body."""

    start: int
    end: int
    target: ItemState


class DocumentEntry(NamedTuple):
    """What a list of documents is sorted and filtered by."""

    cursor: str
    dense: int
    key: str
    domain: str
    collection: Value


def read_documents(
    view: ReadView, owner: str | None = None, *, removed: bool = False, id_: str | None = None
) -> Iterator[ItemState]:
    """Yield the streams of the visible documents, or of those that were `removed`; with `id_`, only that one."""
    return _read_streams(view, _select_streams(view, owner, removed, id_))


def list_documents(
    view: ReadView, owner: str | None = None, *, removed: bool = False, id_: str | None = None
) -> Sequence[DocumentEntry]:
    """Return the entries of the same documents, in the order of their cursors."""

    def list_entries(streams: Iterator[ItemState]) -> list[DocumentEntry]:
        entries = []
        for stream in streams:
            key = str(stream.properties["external_key"])
            collection = read_document_details(stream).get("collection")
            entries.append(DocumentEntry(f"{key} {stream.id}", stream.dense, key, stream.domain, collection))
        return sorted(entries)

    return _analyze_streams(view, "document entries", _select_streams(view, owner, removed, id_), list_entries)


def analyze_documents[T](view: ReadView, name: str, analyze: Callable[[Iterator[ItemState]], T]) -> T:
    """Return what `analyze` makes of the streams of all visible documents. It is cached under a name."""
    return _analyze_streams(view, name, _select_streams(view, None, False, None), analyze)


def _analyze_streams[T](view: ReadView, name: str, versions: Numbers, analyze: Callable[[Iterator[ItemState]], T]) -> T:
    """Keep the result while the versions stay the same. Otherwise each page of a long list would read all of them."""
    if len(versions) <= _STREAMS_PER_READ:
        return analyze(_read_streams(view, versions))

    key = (name, view.scope.principal.reads_for_model, hashlib.sha256(versions.tobytes()).digest())
    erasure_count = view.scope.columns.erasure_count
    result = view.item_cache.find_analysis(key)
    if result is None:
        result = analyze(_read_streams(view, versions))
        view.item_cache.add_analysis(key, result, _ANALYSIS_BYTES_PER_STREAM * len(versions), erasure_count)
    return cast("T", result)


def _select_streams(view: ReadView, owner: str | None, removed: bool, id_: str | None) -> Numbers:
    columns = view.scope.columns
    versions = np.flatnonzero(view.scope.visible_of_kinds("Stream"))
    if removed:
        versions = np.flatnonzero(view.scope.of_kinds(view.scope.accessible_mask, "Stream"))
        versions = versions[columns.column("died")[versions] <= view.position]
        versions = versions[view.scope.last_known_versions(columns.column("root")[versions]) == versions]
    if id_ is not None:
        versions = versions[columns.column("root")[versions] == view.root_of(id_)]
    if owner is not None:
        versions = versions[columns.column("owner")[versions] == columns.codes.get(owner, -1)]
    return versions


def _read_streams(view: ReadView, versions: Numbers) -> Iterator[ItemState]:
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
