"""The argument `where` of pages and searches."""

from collections.abc import Sequence

from engine.database.projections.columns.version_columns import Mask
from engine.database.query.item_queries.adopted_nodes import choose_catalog
from engine.database.query.item_queries.filters import filter_items
from engine.runtime.refusals import RefusedError, unwrap
from memql.errors import Problem, Reason, Refusal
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
    if where is None:
        return candidates
    catalog = choose_catalog(builder.view, kinds)
    compiled_filter = unwrap(compile_filter(where, kinds, catalog, builder.limits.conditions))
    try:
        return filter_items(builder.view, kinds, compiled_filter, candidates, limit)
    except RefusedError as error:
        if error.refusal.reason is not Reason.INVALID:
            raise
        # An open catalog allows values of another type than the one that the kind declares.
        problems = tuple(Problem(each.code, each.message, "where") for each in error.refusal.problems)
        raise RefusedError(Refusal(Reason.INVALID, problems)) from None
