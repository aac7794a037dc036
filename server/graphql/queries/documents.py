"""The field `documents`: a page of the documents that the caller may see."""

from bisect import bisect_right
from collections.abc import Sequence
from typing import Annotated, Any

import strawberry

from engine.database.read import documents
from engine.database.read.documents import DocumentEntry
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.documents.links import LinkChecker
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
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


def _select_by_name(view: ReadView, entries: Sequence[DocumentEntry], text: str) -> list[DocumentEntry]:
    """Return the entries of the documents whose title or key contains a folded text."""
    streams = view.items([entry.dense for entry in entries])
    return [
        entry
        for entry, stream in zip(entries, streams, strict=True)
        if text in entry.key.casefold() or text in str(stream.properties.get("name") or "").casefold()
    ]


async def list_documents(
    info: ResolverInfo, key: Key = None, owner: Owner = None, domain: InDomain = None, collection: Collection = None,
    first: First = None, after: After = None, as_of: AsOfArgument = None, at_least: AtLeast = None,
    removed: Removed = False, search: Search = None, id_: Id = None,
) -> Any:  # fmt: skip
    paging, fields = parse_paging(first, None, None, None), nested_fields(requested_fields(info._raw_info), "nodes")
    domain_name = domain and domain.value

    def read_page(builder: ResponseBuilder) -> DocumentPage:
        view = builder.view
        unwrap(paging.validate(builder.limits.page, view.limits.read_rows, 0))
        entries = [
            entry
            for entry in documents.list_documents(builder.view_without_copies(), owner, removed=removed, id_=id_)
            if key in (None, entry.key) and domain_name in (None, entry.domain)
            if collection in (None, entry.collection)
        ]
        if search:
            entries = _select_by_name(view, entries, search.casefold())

        start = bisect_right(entries, after or "", key=lambda entry: entry.cursor)
        page = entries[start : start + (builder.limits.page if first is None else first)]
        page_info = PageInfo(
            has_next_page=start + len(page) < len(entries),
            has_previous_page=start > 0,
            start_cursor=page[0].cursor if page else None,
            end_cursor=page[-1].cursor if page else None,
        )

        checker = LinkChecker(view)
        streams = view.items([entry.dense for entry in page])
        nodes = [create_document(builder, stream, fields, checker) for stream in streams]
        return DocumentPage(nodes=nodes, total_count=len(entries), page_info=page_info)

    # A sync ends by checking its links, and the work that follows it would slow that down.
    if any(field.name == "brokenLinks" for field in fields):
        tenant = await info.context.get_tenant()
        if isinstance(tenant, Tenant):
            tenant.deferred_sections.extend_quiet()

    return await info.context.read(read_page, read_options(info.context, as_of, None, at_least, False))
