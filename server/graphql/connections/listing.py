"""Pages of items: filter, sort and paginate them, and compute totals and aggregates if they are requested."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.columns.visibility import Scope
from engine.database.query.item_queries.adopted_nodes import choose_catalog, select_kinds
from engine.database.query.item_queries.conditions import SortKey, read_sort_keys, sort_items
from engine.runtime.refusals import unwrap
from memql.compiler import Store
from server.graphql.connections import pages
from server.graphql.connections.aggregates import compute_aggregates
from server.graphql.connections.cursors import PageCursor, format_cursor
from server.graphql.connections.pages import PageRows, Paging
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.connections.sorting import item_order
from server.graphql.connections.where import apply_filter
from server.graphql.execution.selection import RequestedField
from server.graphql.types.connection import Connection
from server.graphql.types.filter_inputs import ItemFilter, Lifecycle
from server.graphql.types.order_inputs import ItemOrder
from server.routing.routes import Part

_TOTAL_FIELDS = frozenset({"totalCount", "aggregate"})
"""Fields of a connection that need all matching items, not only those of the page."""

_LIFECYCLE_MASKS: Mapping[Lifecycle, Callable[[Scope], Mask]] = {
    Lifecycle.CURRENT: lambda scope: scope.visible_mask,
    Lifecycle.ENDED: lambda scope: scope.ended_mask,
    Lifecycle.UPCOMING: lambda scope: scope.upcoming_mask,
    Lifecycle.FORGOTTEN: lambda scope: scope.forgotten_mask,
}


@dataclass(frozen=True, slots=True)
class Listing:
    """A request for a page of items. Without `kinds` it covers all kinds, without `lifecycle` the current items.
    `roots` restrict it to these identities."""

    kinds: Sequence[str]
    where: ItemFilter | None
    order: Sequence[ItemOrder]
    paging: Paging
    fields: Sequence[RequestedField]
    lifecycle: Sequence[Lifecycle] = ()
    roots: Numbers | None = None
    part: Part | None = None
    """Set if the page is merged with those of other journals."""

    def page(self, builder: ResponseBuilder, stream: int = 0) -> Connection[Any]:
        """Return the page. `stream` restricts it to the events of one stream, given by its root."""
        scope, paging, default_size = builder.view.scope, self.paging, builder.limits.page
        query_checksum = pages.query_checksum(self.order) if self.order else 0
        unwrap(paging.validate(default_size, builder.view.limits.read_rows, query_checksum))
        candidates = select_kinds(builder.view, self._candidates(scope), self.kinds)
        if stream:
            candidates = scope.select(candidates, lambda rows: scope.columns.column("stream")[rows] == stream)
        if self.part:
            candidates = candidates & builder.view_without_copies().scope.accessible_mask
            paging = replace(paging, includes_before=self.part.options["includes_before"])
        elif not self.order and not any(requested_field.name in _TOTAL_FIELDS for requested_field in self.fields):
            page = paging.select_between(np.flatnonzero(self._match_between_cursors(builder, candidates)), default_size)
            return builder.page(page, query_checksum, self.fields, {})
        matches = self._sort_items(builder, np.flatnonzero(apply_filter(builder, self.kinds, self.where, candidates)))
        page = paging.select(matches, default_size, scope.columns.erased_dense_ids)
        aggregates = compute_aggregates(builder, self.kinds, matches, self.fields, is_part=self.part is not None)
        if self.part:
            self.part.notes.update(self._describe_rows(builder, matches, page, query_checksum))
        return builder.page(page, query_checksum, self.fields, aggregates)

    def _describe_rows(
        self, builder: ResponseBuilder, matches: Numbers, page: PageRows, query_checksum: int
    ) -> dict[str, Any]:
        """Return the sort keys of a page's rows, and their cursors after that of the row before the page."""
        view = builder.view
        previous = PageCursor(view.position, int(matches[page.start - 1]) if page.start else 0, 0, query_checksum)
        previous = previous._replace(rank=page.start if query_checksum else 0)
        sort_keys = self._find_sort_keys(builder)
        return {
            "cursors": [format_cursor(previous), *pages.format_cursors(view.position, page, query_checksum)],
            "keys": unwrap(read_sort_keys(view, self.kinds, page.rows, sort_keys)),
        }

    def _candidates(self, scope: Scope) -> Mask:
        """Return the items of all kinds that the filter may be applied to."""
        masks: list[Mask] = [_LIFECYCLE_MASKS[stage](scope) for stage in self.lifecycle or (Lifecycle.CURRENT,)]
        mask: Mask = np.logical_or.reduce(masks)
        if (roots := self.roots) is not None:
            mask = scope.select(mask, lambda rows: np.isin(scope.columns.column("root")[rows], roots))
        return mask

    def _match_between_cursors(self, builder: ResponseBuilder, candidates: Mask) -> Mask:
        """Return the matching items between the cursors. For a page from the start, stop one item after its end."""
        limit = None if self.paging.is_backward else self.paging.size(builder.limits.page) + 1
        return apply_filter(builder, self.kinds, self.where, self.paging.restrict(candidates), limit)

    def _sort_items(self, builder: ResponseBuilder, dense_ids: Numbers) -> Numbers:
        sort_keys = self._find_sort_keys(builder)
        return unwrap(sort_items(builder.view, self.kinds, dense_ids, sort_keys)) if sort_keys else dense_ids

    def _find_sort_keys(self, builder: ResponseBuilder) -> list[SortKey]:
        if not self.order:
            return []
        catalog = choose_catalog(builder.view, self.kinds)
        return unwrap(item_order(self.order, self.kinds, catalog, builder.limits.orders))


def vector_stores(fields: Sequence[RequestedField]) -> tuple[Store, ...]:
    """Return the vector store if one of the fields, at any depth, is `similar`."""
    pending = list(fields)
    while pending:
        requested_field = pending.pop()
        if requested_field.name == "similar":
            return ("vectors",)
        pending += requested_field.inner
    return ()
