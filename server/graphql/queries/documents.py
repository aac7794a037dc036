"""The field `documents`: a page of the documents that the caller may see."""

from typing import Annotated, Any

import strawberry

from engine.database.read.documents import read_documents
from engine.memory.lifecycle.documents.links import LinkChecker
from engine.model.documents import read_document_details
from engine.model.state import ItemState
from engine.runtime.refusals import unwrap
from server.graphql.connections.documents import create_document
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import nested_fields, requested_fields
from server.graphql.queries.arguments import AsOfArgument, AtLeast, parse_paging, read_options
from server.graphql.types.documents import DocumentPage
from server.graphql.types.paging import After, First, PageInfo
from server.graphql.types.scalars import Domain

Id = Annotated[strawberry.ID | None, strawberry.argument(name="id", description="Only the document with this ID.")]
Key = Annotated[str | None, strawberry.argument(description="Only documents with this key.")]
Owner = Annotated[str | None, strawberry.argument(description="Only documents of this principal.")]
InDomain = Annotated[Domain | None, strawberry.argument(description="Only documents in this domain.")]
Collection = Annotated[str | None, strawberry.argument(description="Only documents of this collection.")]
Removed = Annotated[bool, strawberry.argument(description="Lists the removed documents instead, without sections.")]
Search = Annotated[
    str | None,
    strawberry.argument(description="Only documents whose title or key contains this text, in upper or lower case."),
]


def _read_names(stream: ItemState) -> list[str]:
    return [str(stream.properties.get(name) or "") for name in ("name", "external_key")]


async def list_documents(
    info: ResolverInfo, key: Key = None, owner: Owner = None, domain: InDomain = None, collection: Collection = None,
    first: First = None, after: After = None, as_of: AsOfArgument = None, at_least: AtLeast = None,
    removed: Removed = False, search: Search = None, id_: Id = None,
) -> Any:  # fmt: skip
    paging, fields = parse_paging(first, None, None, None), nested_fields(requested_fields(info._raw_info), "nodes")

    def read_page(builder: ResponseBuilder) -> DocumentPage:
        view = builder.view
        unwrap(paging.validate(builder.limits.page, view.limits.read_rows, 0))
        streams = {
            f"{stream.properties['external_key']} {stream.id}": stream
            for stream in read_documents(builder.view_without_copies(), owner, removed=removed, id_=id_)
            if key in (None, stream.properties["external_key"]) and domain in (None, Domain(stream.domain))
            if collection in (None, read_document_details(stream).get("collection"))
            if not search or any(search.casefold() in name.casefold() for name in _read_names(stream))
        }
        remaining = sorted(cursor for cursor in streams if cursor > (after or ""))
        cursors = remaining[: builder.limits.page if first is None else first]
        page_info = PageInfo(
            has_next_page=len(cursors) < len(remaining), has_previous_page=len(remaining) < len(streams),
            start_cursor=min(cursors, default=None), end_cursor=max(cursors, default=None),
        )  # fmt: skip
        checker = LinkChecker(view)
        nodes = [create_document(builder, streams[cursor], fields, checker) for cursor in cursors]
        return DocumentPage(nodes=nodes, total_count=len(streams), page_info=page_info)

    return await info.context.read(read_page, read_options(info.context, as_of, None, at_least, False))
