"""Give each link between documents a relation LINKS_TO, from its section to the document or section that it means.

A document that arrives, changes or goes may change what the links of others mean, so those are resolved again.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np

from engine.database.projections.columns.adjacency import Direction
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.documents import analyze_documents, read_sections
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import StepContext
from engine.memory.lifecycle.documents.relations import plan_relations, write_commands
from engine.model.commands import Command, Values
from engine.model.documents import (
    LINKS_KEY,
    TextLink,
    is_versioned,
    read_body,
    read_document_details,
    read_heading_markup,
    read_metadata,
)
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from engine.runtime.turns import InTurns
from engine.text.anchors import Anchors
from engine.text.gazetteer import ORGANIZATION
from engine.text.link_index import LinkIndex
from engine.text.link_targets import Address, Destination, DocumentNames
from engine.text.links import find_definitions, find_links, move_link, parse_links
from memql.catalog.kinds import LINKED_STATE, LINKS_TO

_DOCUMENTS_PER_TURN, _SECTIONS_PER_TURN = 32, 256


def update_links(context: StepContext, streams: Sequence[int]) -> InTurns[None]:
    """Resolve the links from and to some documents. A tenant that has declared its own LINKS_TO gets none."""
    if not streams or context.tenant.catalog.is_declared(LINKS_TO):
        return
    index = context.state.link_index
    missing = [] if index.is_loaded else sorted(context.tenant.columns.state.get(LINKED_STATE, {}).copy())
    for start in range(0, len(missing), _DOCUMENTS_PER_TURN):
        with context.read_view() as view:
            _Linker(view, index).add_documents(missing[start : start + _DOCUMENTS_PER_TURN])
        yield
    index.is_loaded = True
    with context.read_view() as view:
        linker = _Linker(view, index)
        sources = np.array(sorted({*linker.add_documents(streams), *linker.find_sources(streams)}), np.int64)
        memories = view.scope.columns.remove_copies(sources).tolist()
    for start in range(0, len(memories), _SECTIONS_PER_TURN):
        with context.read_view() as view:
            commands = list(_Linker(view, index).plan_links(memories[start : start + _SECTIONS_PER_TURN]))
        write_commands(context, commands)
        yield


@dataclass
class _Document:
    """A current document, whose parts are read when they are first needed."""

    view: ReadView
    stream: ItemState

    @cached_property
    def sections(self) -> list[ItemState]:
        return read_sections(self.view, self.stream)

    @cached_property
    def definitions(self) -> dict[str, str]:
        return find_definitions(map(read_body, self.sections))

    @cached_property
    def anchors(self) -> Anchors:
        return Anchors(self.names.title, self.sections)

    @cached_property
    def names(self) -> DocumentNames:
        details, properties = read_document_details(self.stream), self.stream.properties
        if not details:  # It was imported without versions.
            events = self.view.items(self.view.scope.visible_in_stream(self.stream.root, "Event")[:1].tolist())
            details = {"source": next((read_metadata(each).get("source") for each in events), None)}
        paths = [str(each) for each in (details.get("source"), properties.get("external_key")) if each]
        collection = str(details.get("collection") or "") or None
        return DocumentNames([*map(Address.parse, dict.fromkeys(paths))], str(properties.get("name")), collection)

    def find_links(self, memory: ItemState) -> Iterator[tuple[TextLink, Destination]]:
        """Yield the links of a section, with their places in the text of its memory."""
        text, body = str(memory.properties.get("text")), read_body(memory)
        offset = len(text) - len(body)
        links = [*find_links(body, self._look_up), *self._read_removed_links(memory, body)]
        for link in sorted(links, key=lambda each: each.start):
            yield replace(link, start=link.start + offset, end=link.end + offset), self._locate(link, body)

        header = text[:offset].rstrip()
        for heading in read_heading_markup(read_metadata(memory)):
            for link in find_links(heading, self._look_up):
                yield _place_in_header(link, heading, header or body), self._locate(link, heading)

    def _locate(self, link: TextLink, text: str) -> Destination:
        # GitHub clones a wiki into such a folder. Its links have the words first, and the page last.
        if link.is_wiki and (self.names.collection or "").endswith(".wiki"):
            link = replace(link, target=_read_words(link, text))
        return Destination.create(link, self.names)

    def _look_up(self, label: str) -> str | None:
        """Definitions may be in any section, so they are only read for a link that needs one."""
        return self.definitions.get(label)

    def _read_removed_links(self, memory: ItemState, body: str) -> Iterator[TextLink]:
        """Yield the links of which the reader of the file has left only the words, unless those are gone too."""
        if is_versioned(memory) and LINKS_KEY not in read_metadata(memory):
            return
        event = self.view.index.item(str(memory.properties.get("external_key"))) or memory
        content = str(event.properties.get("content") or "")
        for link in parse_links(read_metadata(memory if is_versioned(memory) else event).get(LINKS_KEY), content):
            yield from move_link(link, content, body)


def _read_words(link: TextLink, text: str) -> str:
    """Return a link as it is written, or of a wiki link what follows its bar."""
    written = text[link.start : link.end]
    return written.removeprefix("!").strip("[]").rpartition("|")[2] if link.is_wiki else written


def _place_in_header(link: TextLink, heading: str, header: str) -> TextLink:
    """Return a link of a heading at the place of its words in a header, or else as all of that."""
    words = _read_words(link, heading)
    start = header.rfind(words) if words else -1
    return replace(link, start=start, end=start + len(words)) if start >= 0 else replace(link, start=0, end=len(header))


@dataclass(frozen=True, slots=True)
class BrokenLink:
    """A link that fits no document, or several. `target` is as it is written, without its fragment."""

    target: str
    is_ambiguous: bool


class LinkChecker:
    """Finds the links that lead to none of the documents that a view shows. It needn't wait for consolidation."""

    def __init__(self, view: ReadView) -> None:
        self._view = view

    def find_broken_links(self, stream: ItemState) -> list[BrokenLink]:
        """Return each such link of a document once, in their order. A URL is none: it may lead anywhere."""
        self._view.check_deadline()
        document = _Document(self._view, stream)
        destinations = (it for section in document.sections for _, it in document.find_links(section))
        local = {each.name: each for each in destinations if each.name and each.is_local}
        counts = {name: len(self._linker.find_best_documents(document, each)) for name, each in local.items()}
        return [BrokenLink(name, is_ambiguous=count > 1) for name, count in counts.items() if count != 1]

    @cached_property
    def _linker(self) -> _Linker:
        return _Linker(self._view, analyze_documents(self._view, "link index", self._index_documents))

    def _index_documents(self, streams: Iterator[ItemState]) -> LinkIndex:
        index = LinkIndex()
        for stream in streams:
            index.add_document(stream.root, _Document(self._view, stream).names.keys)
        return index


class _Linker:
    """Reads the documents of one view."""

    def __init__(self, view: ReadView, index: LinkIndex) -> None:
        self._view, self._index = view, index
        self._documents: dict[int, _Document | None] = {}

    def add_documents(self, streams: Sequence[int]) -> list[int]:
        """Add documents to the index. Return their memories that have links, or had them."""
        memories: list[int] = []
        for document in filter(None, map(self._find_document, streams)):
            self._index.add_document(document.stream.root, document.names.keys)
            roots = np.array([each.root for each in document.sections], np.int64)
            memories += self._find_linking(roots, "out")
            for memory in document.sections:
                for _, destination in document.find_links(memory):
                    self._index.add_link(memory.root, destination.keys)
                    memories.append(memory.root)
        return memories

    def find_sources(self, streams: Sequence[int]) -> set[int]:
        """Return the memories that link to some documents, or may do so now."""
        columns, keys = self._view.scope.columns, set[str]()
        for stream in (each for each in self._view.last_known_items(streams) if not each.erased):
            keys |= _Document(self._view, stream).names.keys
        items = np.append(columns.column("root")[columns.by_stream.find(streams, self._view.scope.count)], streams)
        return {*self._index.find_sections(keys), *self._find_linking(np.unique(items), "in")}

    def plan_links(self, memories: Sequence[int]) -> Iterator[Command]:
        for memory in self._view.last_known_items(memories):
            if memory.retired or memory.erased or (document := self._find_document(memory.stream)) is None:
                continue
            targets: dict[str, Values] = {}
            for link, destination in document.find_links(memory):
                if (target := self._resolve(document, destination)) and target.root not in (memory.root, memory.stream):
                    targets.setdefault(target.id, {"start": link.start, "end": link.end})
            yield from plan_relations(self._view, memory, LINKS_TO, targets, is_complete=True)

    def _resolve(self, source: _Document, destination: Destination) -> ItemState | None:
        """Return the stream or the memory that a link means; None if there is none, or if several fit equally."""
        documents = self.find_best_documents(source, destination) if destination.name else [source]
        if len(documents) != 1:
            return None
        section = documents[0].anchors.find(destination.fragment) if destination.fragment else None
        return section or documents[0].stream

    def find_best_documents(self, source: _Document, destination: Destination) -> list[_Document]:
        """Return the documents that fit a link best. Whoever reads the source must be able to read the target, so a
        shared document links to no private one."""
        own, column, ranked = source.stream, self._view.scope.columns.column, []
        for root in self._index.find_documents(destination.keys):
            has_domain = column("domain")[root] == column("domain")[own.root]
            is_own = has_domain and column("owner")[root] == column("owner")[own.root]
            document = self._find_document(root) if is_own or DOMAINS[column("domain")[root]] == ORGANIZATION else None
            if document and (match := destination.match(document.names)):
                ranked.append(((match, not has_domain, document.names.collection != destination.collection), document))
        best = min((rank for rank, _ in ranked), default=None)
        return [document for rank, document in ranked if rank == best]

    def _find_document(self, root: int) -> _Document | None:
        if root not in self._documents:
            streams = (it for it in self._view.last_known_items([root]) if not (it.retired or it.erased))
            self._documents[root] = next((_Document(self._view, each) for each in streams), None)
        return self._documents[root]

    def _find_linking(self, roots: Numbers, direction: Direction) -> list[int]:
        """Return the sources of the current links from or to some items, also those to retired ones."""
        rows = self._view.adjacency.find_current(roots, direction, LINKS_TO, self._view.position)
        sources: list[int] = self._view.adjacency.column("source")[rows].tolist()
        return sources
