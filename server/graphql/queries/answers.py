"""The field `answers`: a page of what agents have answered."""

from dataclasses import replace
from typing import Annotated, Any

import numpy as np
import strawberry

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.answers.changes import find_changed_queries, list_query_answers
from engine.database.read import lookup
from engine.database.read.answers import find_outdated_answers, find_uses
from engine.database.read.documents import find_all_roots
from engine.database.read.read_view import ReadView
from memql.catalog.kinds import ANSWER_KIND, is_lookalike
from server.graphql.connections.listing import Listing, vector_stores
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import requested_fields
from server.graphql.queries.arguments import AsOfArgument, AtLeast, OrderBy, parse_paging, read_options
from server.graphql.types.filter_inputs import Where
from server.graphql.types.paging import After, Before, First, Last
from server.graphql.types.references import ItemReferenceInput, read_reference

Outdated = Annotated[
    bool | None, strawberry.argument(description="Only outdated answers, or if false only the others. Default: all.")
]
ReliedOn = Annotated[
    list[strawberry.ID] | None,
    strawberry.argument(description="Only answers that relied on one of these items, also on forgotten ones."),
]
OfDocument = Annotated[
    strawberry.ID | None,
    strawberry.argument(
        description="Only answers that relied on a section of any version of the document with this ID."
    ),
]
InStream = Annotated[
    ItemReferenceInput | None, strawberry.argument(description="Only answers in this stream. Default: all.")
]


async def read_answers(
    info: ResolverInfo, outdated: Outdated = None, relied_on: ReliedOn = None, stream: InStream = None,
    where: Where = None, order_by: OrderBy = None,
    first: First = None, after: After = None, last: Last = None, before: Before = None,
    as_of: AsOfArgument = None, at_least: AtLeast = None, document: OfDocument = None,
) -> Any:  # fmt: skip
    paging, fields = parse_paging(first, last, after, before), requested_fields(info._raw_info)
    listing = Listing((ANSWER_KIND,), where, tuple(order_by or ()), paging, fields, part=info.context.merged_part)

    def read_page(builder: ResponseBuilder) -> Any:
        view = builder.view
        stream_root = lookup.find_stream(view, read_reference(stream, "stream"), "stream") if stream else 0
        roots = _select_answers(view, outdated, relied_on)
        if document is not None:
            uses = find_uses(view, find_all_roots(view, document))
            roots = roots[np.isin(roots, uses.ends)]
        return replace(listing, roots=roots).page(builder, stream_root)

    options = read_options(info.context, as_of, None, at_least, False, paging.cursor)
    return await info.context.read(read_page, options, needs=vector_stores(fields))


def _select_answers(view: ReadView, outdated: bool | None, relied_on: list[strawberry.ID] | None) -> Numbers:
    roots: Numbers = view.scope.columns.column("root")[np.flatnonzero(view.scope.visible_of_kinds(ANSWER_KIND))]
    if view.catalog.open or view.catalog.is_declared(ANSWER_KIND):
        answers = view.last_known_items(roots.tolist())
        roots = np.array([each.root for each in answers if not is_lookalike(each.kind, each.id)], np.int64)
    if outdated is not None:
        outdated_roots = [*find_outdated_answers(view), *find_changed_queries(view, list_query_answers(view))]
        roots = roots[np.isin(roots, outdated_roots, invert=not outdated)]
    if relied_on is not None:
        items = lookup.find_last_items(view, relied_on).values()
        roots = roots[np.isin(roots, find_uses(view, [item.root for item in items]).ends)]
    return roots
