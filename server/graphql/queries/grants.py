"""The field `grants`: a page of what the caller shares, and of what is shared with it."""

from dataclasses import replace
from typing import Annotated, Any

import strawberry

from engine.read.grants import find_grants
from memql.catalog.catalog import GRANT_KIND
from server.graphql.connections.listing import Listing, vector_stores
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import requested_fields
from server.graphql.queries.arguments import AtLeast, OrderBy, parse_paging, read_options
from server.graphql.types.filter_inputs import Where
from server.graphql.types.paging import After, Before, First, Last

Received = Annotated[
    bool | None,
    strawberry.argument(
        description="Only the grants of others to you or to the organization; if false, only those that you own or "
        "act for. Default: both."
    ),
]


async def read_grants(
    info: ResolverInfo, received: Received = None, where: Where = None, order_by: OrderBy = None,
    first: First = None, after: After = None, last: Last = None, before: Before = None, at_least: AtLeast = None,
) -> Any:  # fmt: skip
    paging, fields = parse_paging(first, last, after, before), requested_fields(info._raw_info)
    listing = Listing((GRANT_KIND,), where, tuple(order_by or ()), paging, fields)

    def read_page(builder: ResponseBuilder) -> Any:
        return replace(listing, roots=find_grants(builder.view, is_received=received)).page(builder, 0)

    options = read_options(info.context, None, None, at_least, False, paging.cursor)
    return await info.context.read(read_page, options, needs=vector_stores(fields))
