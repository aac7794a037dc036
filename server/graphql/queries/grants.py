"""The fields `grants` and `blockedSharers`: what the caller shares, what is shared with it, and whom it blocks."""

from dataclasses import replace
from typing import Annotated, Any

import strawberry

from engine.database.read.grants import find_blocks, find_grants
from memql.catalog.kinds import GRANT_KIND, RESPONSE_KIND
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
AwaitsAcceptance = Annotated[
    bool | None,
    strawberry.argument(description="Only those that you have yet to accept; if false, the others. Default: both."),
]


async def read_grants(
    info: ResolverInfo, received: Received = None, where: Where = None, order_by: OrderBy = None,
    first: First = None, after: After = None, last: Last = None, before: Before = None, at_least: AtLeast = None,
    awaits_acceptance: AwaitsAcceptance = None,
) -> Any:  # fmt: skip
    paging, fields = parse_paging(first, last, after, before), requested_fields(info._raw_info)
    listing = Listing((GRANT_KIND,), where, tuple(order_by or ()), paging, fields, part=info.context.merged_part)

    def read_page(builder: ResponseBuilder) -> Any:
        roots = find_grants(builder.view, is_received=received, is_pending=awaits_acceptance)
        return replace(listing, roots=roots).page(builder, 0)

    options = read_options(info.context, None, None, at_least, False, paging.cursor)
    return await info.context.read(read_page, options, needs=vector_stores(fields))


async def read_blocked_sharers(
    info: ResolverInfo, where: Where = None, order_by: OrderBy = None,
    first: First = None, after: After = None, last: Last = None, before: Before = None, at_least: AtLeast = None,
) -> Any:  # fmt: skip
    paging, fields = parse_paging(first, last, after, before), requested_fields(info._raw_info)
    listing = Listing((RESPONSE_KIND,), where, tuple(order_by or ()), paging, fields, part=info.context.merged_part)

    def read_page(builder: ResponseBuilder) -> Any:
        return replace(listing, roots=find_blocks(builder.view)).page(builder, 0)

    options = read_options(info.context, None, None, at_least, False, paging.cursor)
    return await info.context.read(read_page, options, needs=vector_stores(fields))
