"""The fields `memqlDiff` and `itemDiff`: what differs between two moments, in the rows of a query or in the items.

Each moment is read as it was: what had been recorded by then, about what was true then.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from enum import Enum
from typing import Annotated, Any, NamedTuple, Union

import numpy as np
import strawberry
from strawberry.scalars import JSON

from engine.database.live.row_diff import RowPair, key_rows, pair_rows
from engine.database.projections.columns.version_columns import Columns, Mask, Numbers
from engine.database.query.item_queries.adopted_nodes import select_kinds
from engine.database.query.queries import QueryRequest, compile_cached, json_rows, open_result
from engine.database.read.read_options import ReadOptions
from engine.runtime.refusals import unwrap
from engine.tenant.tenant import Tenant
from memql.compiler import CompiledQuery
from memql.errors import Refusal, invalid
from memql.invalidation.row_keys import key_columns
from server.graphql.connections import pages
from server.graphql.connections.pages import Paging
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.connections.where import apply_filter
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.selection import RequestedField, nested_fields, requested_fields
from server.graphql.queries.arguments import AsOf, parse_paging, read_options
from server.graphql.queries.memql import MemqlColumn, MemqlError, Params, Text, columns_of, to_outcome
from server.graphql.types.errors import ERRORS, RefusalError, error_of
from server.graphql.types.fields import Kinds, field
from server.graphql.types.filter_inputs import Where
from server.graphql.types.nodes import Item
from server.graphql.types.paging import After, First, PageInfo
from server.graphql.types.scalars import Position, member

DEFAULT_ROWS = 100


@strawberry.enum(description="How a row or an item differs between two moments.")
class Difference(Enum):
    ADDED = member("added", "It is there only at the second moment.")
    CHANGED = member("changed", "It is there at both moments, with other values.")
    REMOVED = member("removed", "It is there only at the first moment.")


_DIFFERENCES = tuple(Difference)


@strawberry.type(description="A row that differs between two moments.")
class MemqlRowDifference:
    key: str = field("The key of the row: the same whenever this row is compared.")
    difference: Difference = field("How it differs.")
    before: list[JSON | None] | None = field("The values at the first moment; null if it was added.")
    after: list[JSON | None] | None = field("The values at the second moment; null if it was removed.")


@strawberry.type(description="What differs between the results of a query at two moments.")
class MemqlDiff:
    from_: Position = strawberry.field(name="from", description="Journal position of the first moment.")
    to: Position = field("Journal position of the second moment.")
    columns: list[MemqlColumn] = field("The columns, in the order of RETURN.")
    rows: list[MemqlRowDifference] = field("The rows that differ, in the order of the result, the removed ones last.")
    added_count: int = field("Number of all rows that were added.")
    changed_count: int = field("Number of all rows that were changed.")
    removed_count: int = field("Number of all rows that were removed.")
    notices: list[str] = field("Warnings of the compiler, and notes on the runs.")


DIFF_RESULT: Any = Annotated[
    Union[(MemqlDiff, MemqlError, *ERRORS.values())],
    strawberry.union("MemqlDiffResult", description="The differences, or the errors in the query."),
]


@strawberry.type(description="An item that differs between two moments.")
class ItemDifference:
    difference: Difference = field("How it differs.")
    before: Item | None = field("The version at the first moment; null if the item was added.")
    after: Item | None = field("The version at the second moment; null if the item was removed.")


@strawberry.type(description="An item that differs, with its cursor.")
class ItemDiffEdge:
    cursor: str = field("Cursor of this item, for `after`.")
    node: ItemDifference = field("The difference.")


@strawberry.type(description="The number of items of one kind that differ in the same way.")
class DifferenceCount:
    difference: Difference = field("How they differ.")
    kind: str = field("The kind.")
    count: int = field("Number of items.")


@strawberry.type(
    description="The items that differ between two moments, in the order in which they were first recorded."
)
class ItemDiffConnection:
    from_: Position = strawberry.field(name="from", description="Journal position of the first moment.")
    to: Position = field("Journal position of the second moment.")
    counts: list[DifferenceCount] = field("The differences on all pages by kind, whatever `differences` is.")
    edges: list[ItemDiffEdge] = field("The differences of the page with their cursors.")
    nodes: list[ItemDifference] = field("The differences of the page.")
    page_info: PageInfo = field("Cursors of the page, and whether there are more pages.")
    total_count: int = field("Number of differences on all pages.")


FromArgument = Annotated[
    AsOf, strawberry.argument(name="from", description="The first moment: a time or a journal position.")
]
ToArgument = Annotated[AsOf | None, strawberry.argument(description="The second moment. Default: now.")]
FirstRows = Annotated[int, strawberry.argument(description="Maximum number of rows to return.")]
Differences = Annotated[
    list[Difference] | None, strawberry.argument(description="Only items that differ in these ways. Default: all.")
]


class _Moment(NamedTuple):
    """A point in the history of a tenant: what had been recorded by `position`, about what was true at `time`."""

    position: int
    time: int


def _find_moment(tenant: Tenant, as_of: AsOf) -> _Moment:
    """Return the moment that an argument names. A time in the future means the present."""
    if isinstance(as_of.time, int):
        time = min(as_of.time, tenant.clock.now())
        return _Moment(tenant.position_at(time), time)
    assert isinstance(as_of.position, int), "GraphQL checks that one field is set"
    return _Moment(as_of.position, tenant.journal.recorded_at(as_of.position))


def _read_options(tenant: Tenant, context: Context, as_of: AsOf | None) -> ReadOptions:
    """Return the options that read the tenant as it was at that moment."""
    options = read_options(context, as_of, None, None, False)
    if as_of is None:
        return options
    moment = _find_moment(tenant, as_of)
    return replace(options, as_of=moment.position, as_of_time=None, valid_at=moment.time)


# Rows of a query


async def compare_query(
    info: ResolverInfo,
    text: Text,
    from_: FromArgument,
    to: ToArgument = None,
    params: Params = None,
    first: FirstRows = DEFAULT_ROWS,
) -> Any:
    """Run a query at two moments as the caller, and return the rows that differ."""
    context = info.context
    parameters: Any = {} if params is None else params
    if not isinstance(parameters, dict):
        return error_of(invalid("INVALID_TYPE", "a map of parameters is expected", "params", 'such as {"name": "Ada"}'))
    if first < 0:
        return error_of(invalid("INVALID_VALUE", f"`first` can't be {first}", "first", "0 or more"))

    def work(tenant: Tenant) -> MemqlDiff | Refusal:
        compiled = unwrap(compile_cached(text, tenant.catalog_for(info.context.principal)))
        if refusal := _check_query(compiled):
            return refusal
        requests = [
            QueryRequest(text, parameters, context.principal, _read_options(tenant, context, as_of))
            for as_of in (from_, to)
        ]
        with open_result(tenant, requests[0]) as (_, before):
            pass
        with open_result(tenant, requests[1]) as (view, after):
            context.show_position(after.position)
            keys = key_columns(compiled.query)
            pairs = pair_rows(key_rows(before.rows, keys, False), key_rows(after.rows, keys, False))
            rows_before, rows_after = (
                iter(json_rows(view, [row for row in rows if row is not None]))
                for rows in ([pair.before for pair in pairs[:first]], [pair.after for pair in pairs[:first]])
            )
        differences = [_row_difference(pair) for pair in pairs]
        return MemqlDiff(
            from_=Position(before.position),
            to=Position(after.position),
            columns=columns_of(after.columns),
            rows=[
                MemqlRowDifference(
                    key=pair.key,
                    difference=difference,
                    before=None if pair.before is None else next(rows_before),
                    after=None if pair.after is None else next(rows_after),
                )
                for pair, difference in zip(pairs[:first], differences, strict=False)
            ],
            added_count=differences.count(Difference.ADDED),
            changed_count=differences.count(Difference.CHANGED),
            removed_count=differences.count(Difference.REMOVED),
            notices=list(dict.fromkeys((*before.notices, *after.notices))),
        )

    return to_outcome(await context.run_on_tenant(work), text)


def _check_query(compiled: CompiledQuery) -> Refusal | None:
    """Return a refusal if the results of the query can't be compared."""
    if compiled.statement.prefix in ("explain", "profile"):
        return invalid("INVALID_VALUE", "a plan can't be compared", "query", "leave out EXPLAIN or PROFILE")
    if compiled.query.time is not None and compiled.query.time.as_of is not None:
        return invalid(
            "INVALID_VALUE", "the query has an AS OF of its own", "query", "leave it out: `from` and `to` say when"
        )
    return None


def _row_difference(pair: RowPair) -> Difference:
    if pair.before is None:
        return Difference.ADDED
    return Difference.REMOVED if pair.after is None else Difference.CHANGED


# Items


async def compare_items(
    info: ResolverInfo,
    from_: FromArgument,
    to: ToArgument = None,
    kinds: Kinds = None,
    where: Where = None,
    differences: Differences = None,
    first: First = None,
    after: After = None,
) -> Any:
    """Return a page of the items that differ between two moments, or that match the filter at only one of them."""
    context, fields, paging = info.context, requested_fields(info._raw_info), parse_paging(first, None, after, None)
    if to is None and paging.after:
        to = AsOf(position=Position(paging.after.position))

    def work(tenant: Tenant) -> ItemDiffConnection | Refusal:
        moment, options = _find_moment(tenant, from_), _read_options(tenant, context, to)
        with tenant.read_view(context.principal, replace(options, at_least=moment.position)) as view:
            # The same columns, also if something is recorded meanwhile.
            scope = replace(view.scope, position=moment.position, valid_at=moment.time)
            builders = [context.response_builder(each) for each in (replace(view, scope=scope), view)]
            if refusal := paging.validate(context.limits.page, view.limits.read_rows, 0):
                return refusal
            before, after = (_matching_items(builder, kinds, where) for builder in builders)
            all_pairs = pairs = _pair_versions(view.scope.columns.column("root"), before, after)
            if differences is not None:
                is_requested = np.isin(pairs.differences, [_DIFFERENCES.index(each) for each in differences])
                pairs = _VersionPairs(*(column[is_requested] for column in pairs))
            edges, page_info = _build_page(builders, pairs, paging, fields)
            return ItemDiffConnection(
                from_=Position(scope.position),
                to=Position(view.position),
                counts=_count_differences(all_pairs, view.scope.columns),
                edges=edges,
                nodes=[edge.node for edge in edges],
                page_info=page_info,
                total_count=len(pairs.roots),
            )

    result = await context.run_on_tenant(work)
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return result


def _matching_items(builder: ResponseBuilder, kinds: Sequence[str] | None, where: Any) -> Mask:
    scope, kind_names = builder.view.scope, builder.check_kinds(kinds)
    return apply_filter(builder, kind_names, where, select_kinds(builder.view, scope.visible_mask, kind_names))


class _VersionPairs(NamedTuple):
    """Identities that differ, in the order in which they were first recorded, with their versions at both moments (0:
    none)."""

    roots: Numbers
    before: Numbers
    after: Numbers

    @property
    def differences(self) -> Numbers:
        """Return how each differs, as an index of the members of `Difference`."""
        return np.where(self.before == 0, 0, np.where(self.after == 0, 2, 1))


def _pair_versions(roots: Numbers, before: Mask, after: Mask) -> _VersionPairs:
    versions = np.zeros((2, len(before)), np.int64)
    for row, mask in zip(versions, (before, after), strict=True):
        dense_ids = np.flatnonzero(mask)
        row[roots[dense_ids]] = dense_ids
    differing = np.flatnonzero(versions[0] != versions[1])
    return _VersionPairs(differing, *versions[:, differing])


def _build_page(
    builders: Sequence[ResponseBuilder], pairs: _VersionPairs, paging: Paging, fields: Sequence[RequestedField]
) -> tuple[list[ItemDiffEdge], PageInfo]:
    """Return the differences of a page. The versions at each moment are read with what they lead to at that moment."""
    page = paging.select(pairs.roots, builders[1].limits.page)
    indexes = slice(page.start, page.start + len(page.rows))
    nodes = [*nested_fields(fields, "edges", "node"), *nested_fields(fields, "nodes")]
    before, after = (
        _load_versions(builder, versions[indexes], nested_fields(nodes, name))
        for builder, versions, name in zip(builders, pairs[1:], ("before", "after"), strict=True)
    )
    cursors = pages.format_cursors(builders[1].view.position, page, 0)
    edges = [
        ItemDiffEdge(
            cursor=cursor,
            node=ItemDifference(
                difference=_DIFFERENCES[difference], before=before.get(old_version), after=after.get(new_version)
            ),
        )
        for cursor, difference, old_version, new_version in zip(
            cursors,
            pairs.differences[indexes].tolist(),
            pairs.before[indexes].tolist(),
            pairs.after[indexes].tolist(),
            strict=True,
        )
    ]
    return edges, pages.page_info(cursors, page)


def _load_versions(builder: ResponseBuilder, dense_ids: Numbers, fields: Sequence[RequestedField]) -> dict[int, Item]:
    states = builder.view.items(dense_ids[dense_ids > 0].tolist())
    return dict(zip((state.dense for state in states), builder.items(states, fields), strict=True))


def _count_differences(pairs: _VersionPairs, columns: Columns) -> list[DifferenceCount]:
    kinds = columns.column("kind")[pairs.roots]
    groups = Counter(zip(pairs.differences.tolist(), kinds.tolist(), strict=True))
    return [
        DifferenceCount(difference=_DIFFERENCES[difference], kind=columns.names[kind], count=count)
        for (difference, kind), count in sorted(groups.items())
    ]
