"""The argument `where` of pages and searches."""

from collections.abc import Sequence

from engine.projections.columns.visibility import Mask
from engine.query.item_queries.filters import filter_items
from memql.errors import Problem, Reason, Refusal
from memql.types.plain_nodes import PLAIN_KIND
from server.graphql.connections.filter_compiler import compile_filter
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.types.filter_inputs import ItemFilter


def apply_filter(
    builder: ResponseBuilder,
    kinds: Sequence[str],
    where: ItemFilter | None,
    candidates: Mask,
    limit: int | None = None,
) -> Mask:
    """Return which of the candidates match the filter, given the kinds to which they belong (none: all).

    With `limit`, the evaluation may stop after that many matches.
    """
    if where is None or builder.refusal:
        return candidates
    compiled_filter = builder.unwrap(
        compile_filter(
            where,
            kinds,
            builder.view.own_catalog if not kinds or PLAIN_KIND in kinds else builder.view.catalog,
            builder.limits.conditions,
        ),
        None,
    )
    if compiled_filter is None:
        return candidates
    mask = filter_items(builder.view, kinds, compiled_filter, candidates, limit)
    if isinstance(mask, Refusal) and mask.reason is Reason.INVALID:
        # An open catalog allows values of another type than the one that the kind declares.
        mask = Refusal(Reason.INVALID, tuple(Problem(each.code, each.message, "where") for each in mask.problems))
    return builder.unwrap(mask, candidates)
