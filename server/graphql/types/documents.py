"""The types of documents and their sections."""

from collections.abc import Sequence
from typing import Any

import strawberry
from strawberry.scalars import JSON

from engine.database.read.documents import read_sections
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.documents.links import LinkChecker
from engine.model.documents import DOCUMENT_KEY, read_body, read_document_details, read_headings, read_metadata
from engine.model.state import ItemState
from memql.types.values import to_json
from server.graphql.execution.selection import RequestedField
from server.graphql.policy.cost import Cost
from server.graphql.types.fields import field
from server.graphql.types.paging import PageInfo
from server.graphql.types.scalars import Domain, Timestamp


@strawberry.type(description="A paragraph, list, table or block of code of a document.")
class DocumentSection:
    id: strawberry.ID = field("ID of its memory. It stays the same while the text and the headings do.")
    text: str = field("The text, without the headings.")
    headings: list[str] = field("The headings above it, from the outermost.")
    page: int | None = field("The page on which it begins; null if the file has no pages.")


@strawberry.type(description="A link of a document that leads to no other document.")
class BrokenLink:
    target: str = field("The path or the name of a page, as it is written, without its `#fragment`.")
    is_ambiguous: bool = field("Whether it fits several documents equally well, instead of none.")


@strawberry.type(description="A text with a key and versions. It is a stream, and each section is a memory.")
class Document:
    id: strawberry.ID = field("ID of its stream.")
    key: str = field("The key under which it was put.")
    title: str = field("Its title.")
    source: str | None = field("The file or address that it comes from; null if none was given.")
    collection: str | None = field("The group of documents that it belongs to, such as a folder; null if none.")
    digest: str | None = field("The writer's checksum of its source; null if none was given.")
    version: int = field("Number of this version, from 1.")
    owner: str = field("Principal that owns it.")
    domain: Domain = field("Who it is for.")
    metadata: JSON = field("The metadata that was put with it.")
    updated_at: Timestamp = field("When it was last changed.")
    section_count: int = field("Number of the sections that were put.")
    sections: list[DocumentSection] = strawberry.field(
        description="Its sections in their order, without forgotten ones.", directives=[Cost(weight=100)]
    )
    broken_links: list[BrokenLink] = strawberry.field(
        description="Its links that fit none of the documents that you may see, or several. URLs aren't checked.",
        directives=[Cost(weight=50, assumed_size=1)],
    )


@strawberry.type(description="A page of documents.")
class DocumentPage:
    nodes: list[Document] = field("The documents, in the order of their keys.")
    total_count: int = field("Number of the documents on all pages.")
    page_info: PageInfo = field("The cursors of the page.")


def create_document(
    view: ReadView, stream: ItemState, fields: Sequence[RequestedField], checker: LinkChecker | None = None
) -> Document:
    """Return a document with the requested fields. Those of a page share their `checker`, which reads all names."""
    details = read_document_details(stream)
    memories = read_sections(view, stream) if any(each.name == "sections" for each in fields) else []
    wants_links = any(each.name == "brokenLinks" for each in fields)
    links = (checker or LinkChecker(view)).find_broken_links(stream) if wants_links else []
    texts = {name: str(details[name]) if name in details else None for name in ("source", "collection", "digest")}
    metadata: Any = to_json({name: value for name, value in read_metadata(stream).items() if name != DOCUMENT_KEY})
    return Document(
        id=strawberry.ID(stream.id),
        key=str(stream.properties["external_key"]),
        title=str(stream.properties.get("name", "")),
        version=int(str(details["version"])),
        owner=stream.owner,
        domain=Domain(stream.domain),
        metadata=metadata,
        updated_at=Timestamp(stream.recorded_at),
        section_count=int(str(details["sections"])),
        sections=[_create_section(memory) for memory in memories],
        broken_links=[BrokenLink(target=link.target, is_ambiguous=link.is_ambiguous) for link in links],
        **texts,
    )


def _create_section(memory: ItemState) -> DocumentSection:
    metadata = read_metadata(memory)
    page = metadata.get("page")
    return DocumentSection(
        id=strawberry.ID(memory.id), text=read_body(memory), headings=list(read_headings(metadata)),
        page=page if isinstance(page, int) else None,
    )  # fmt: skip
