"""Read PDF, office files, pictures and HTML: each file is a stream, and each section an event."""

from collections.abc import Iterator

from engine.model.documents import DOCUMENT_ROLE, LINKS_KEY
from engine.text.links import format_links, move_link
from server.importers.conversations import Conversation
from server.importers.documents.reader_processes import convert_document
from server.importers.lines import Notice, Record, Skipped
from server.importers.sources import ReadOptions, Source


def read_sections(format_: str, source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield the sections of a file. Their keys depend on text and headings only, so they survive a new layout."""
    document = convert_document(format_, source, options)
    path = str(source.path) if source.path.name else source.name
    yield from (Notice(f"{path}: {notice.text}") for notice in document.notices)
    yield from map(Skipped, document.omissions)
    if not document.sections:
        yield Skipped("empty documents")
    # The stream has the key that --sync gives the document, so that a later sync adopts it.
    conversation = Conversation(options.stream or source.path_key, options.stream or document.title)
    for section in document.sections:
        text = section.text.strip()
        links = (moved for link in section.links for moved in move_link(link, section.text, text))
        yield conversation.create_event(
            source.locate(part=f"page {section.page}" if section.page else " > ".join(section.headings)),
            text,
            id_=conversation.create_key(path, *section.headings, section.text),
            role=DOCUMENT_ROLE,
            metadata={
                "title": document.title,
                "headings": list(section.headings),
                "page": section.page,
                "source": path,
                LINKS_KEY: format_links(links, text) or None,
            },
        )
