"""Merge the pages of a list of items, and its aggregates, from all journals.

The cursor of a merged row has, for each journal, the cursor of its last row up to there. So each journal is read at the
position of the first page, and no row is skipped or repeated.
"""

import heapq
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import fields, replace
from functools import cmp_to_key
from itertools import islice
from typing import Any

from engine.runtime.refusals import RefusedError
from memql.catalog.partitions import HOME, Partition
from server.graphql.connections.cursors import invalid_cursor
from server.graphql.connections.filter_compiler import request_limit_refusal
from server.graphql.journal_calls.calls import gather
from server.graphql.merging.places import find_filtered_place, find_place, list_references
from server.graphql.merging.root_field import Answer, RootField, check_answers
from server.graphql.types.connection import Connection, Edge, ItemGroups, NumberAggregate, TimeAggregate
from server.graphql.types.documents import DocumentPage
from server.graphql.types.order_inputs import Nulls, SortDirection
from server.graphql.types.paging import PageInfo

_PREFIX = "m1"


async def read_page(field: RootField) -> Any:
    place = await find_filtered_place(field, field.read("where"))
    if place is None and (stream := field.read("stream")):
        place = await find_filtered_place(field, {"stream": stream})
    if place is not None:
        return await field.run_alone(place)
    journals = field.journals
    (_, after), (before_journal, before) = (_parse_cursor(field, name) for name in ("after", "before"))

    async def read(partition: Partition) -> Answer:
        n = journals.index(partition)
        return await field.run(partition, {"after": after[n], "before": before[n]}, includes_before=n != before_journal)

    return _merge_pages(field, check_answers(await gather(read, journals)))


def _parse_cursor(field: RootField, name: str) -> tuple[int, Sequence[str | None]]:
    """Return the index of the journal that has the row of a cursor, and the cursor for each journal."""
    count = len(field.journals)
    if (text := field.read(name)) is None:
        return 0, [None] * count
    match text.split("."):
        case [prefix, index, *cursors] if (
            prefix == _PREFIX and len(cursors) == count and index in map(str, range(count))
        ):
            return int(index), cursors
    raise RefusedError(invalid_cursor(name))


def _merge_pages(field: RootField, answers: Sequence[Answer]) -> Connection[Any]:
    pages: list[Connection[Any]] = [each.value for each in answers]
    is_backward, orders = field.read("last") is not None, field.read("orderBy") or ()
    size = next(
        each for each in (field.read("last"), field.read("first"), field.context.limits.page) if each is not None
    )

    def compare(left: tuple[int, int], right: tuple[int, int]) -> int:
        for order, a, b in zip(orders, *(answers[n].notes["keys"][i] for n, i in (left, right)), strict=True):
            if a != b and (a is None or b is None):
                return 1 if (a is None) == (order["nulls"] is Nulls.LAST) else -1
            if a != b:
                return 1 if (a > b) != (order["direction"] is SortDirection.DESC) else -1
        a, b = ((pages[n].nodes[i].recorded_at, n) for n, i in (left, right))
        return 1 if (a > b) == isinstance(pages[0], Connection) else -1  # The audit log has the newest first.

    lists = [[(n, i) for i in range(len(page.nodes))][:: -1 if is_backward else 1] for n, page in enumerate(pages)]
    rows = list(islice(heapq.merge(*lists, key=cmp_to_key(compare), reverse=is_backward), size))
    has_more = len(rows) < sum(map(len, lists))
    passed = [len(page.nodes) if is_backward else 0 for page in pages]
    if is_backward:
        rows.reverse()
        for n, _ in rows:
            passed[n] -= 1
    edges: list[Edge[Any]] = []
    for n, i in rows:
        passed[n] += 1
        cursors = (answer.notes["cursors"][count] for answer, count in zip(answers, passed, strict=True))
        edges.append(Edge(cursor=".".join((_PREFIX, str(n), *cursors)), node=pages[n].nodes[i]))
    page_info = PageInfo(
        has_next_page=(has_more and not is_backward) or any(each.page_info.has_next_page for each in pages),
        has_previous_page=(has_more and is_backward) or any(each.page_info.has_previous_page for each in pages),
        start_cursor=edges[0].cursor if edges else None, end_cursor=edges[-1].cursor if edges else None,
    )  # fmt: skip
    merged = replace(
        pages[0], edges=edges, nodes=[each.node for each in edges], page_info=page_info,
        total_count=sum(each.total_count for each in pages),
    )  # fmt: skip
    if isinstance(merged, Connection):
        merged.loaded_fields = _merge_aggregates(field, [each.loaded_fields for each in pages])
    return merged


def _merge_aggregates(field: RootField, values: Sequence[Any]) -> Any:
    """Merge the same aggregate of several journals, or something in it."""
    match first := values[0]:
        case None | list():  # The keys of a group are the same everywhere.
            return first
        case int():
            return sum(values)
        case Mapping():
            return {path: _merge_aggregates(field, [each[path] for each in values]) for path in first}
        case NumberAggregate() | TimeAggregate():
            present = [each for each in values if each.min is not None]
            ends = {
                "min": min((it.min for it in present), default=None),
                "max": max((it.max for it in present), default=None),
            }
            if isinstance(first, TimeAggregate):
                return TimeAggregate(**ends)
            total, count = sum(each.sum for each in values), sum(each.count for each in values)
            return NumberAggregate(avg=total / count if count else None, sum=total, count=count, **ends)
        case ItemGroups():
            return _merge_groups(field, values)
    names = [each.name for each in fields(first) if each.init]
    return replace(first, **{name: _merge_aggregates(field, [getattr(it, name) for it in values]) for name in names})


def _merge_groups(field: RootField, parts: Sequence[ItemGroups]) -> ItemGroups:
    """Each journal has returned all its groups, up to the limit: a small one may be large in the sum."""
    if (count := max(each.total_count for each in parts)) > field.context.limits.groups:
        raise RefusedError(request_limit_refusal("groups", field.context.limits.groups, count, "by"))
    by_keys = defaultdict(list)
    for group in (group for each in parts for group in each.nodes):
        by_keys[tuple((key.value is None, key.value) for key in group.keys)].append(group)
    groups = [_merge_aggregates(field, by_keys[keys]) for keys in sorted(by_keys)]
    groups.sort(key=lambda group: -group.count)
    return replace(parts[0], nodes=groups[: parts[0].first], total_count=len(groups))


async def read_documents(field: RootField) -> Any:
    place = await find_place(field, list_references(field.arguments))
    if place == HOME or field.read("owner") or field.read("id"):
        return await field.run_alone(place)
    pages: list[DocumentPage] = [each.value for each in await field.run_in_all()]
    documents = sorted(((f"{it.key} {it.id}", it) for page in pages for it in page.nodes), key=lambda pair: pair[0])
    page = dict(documents[: field.context.limits.page if field.read("first") is None else field.read("first")])
    page_info = PageInfo(
        has_next_page=len(page) < len(documents) or any(each.page_info.has_next_page for each in pages),
        has_previous_page=any(each.page_info.has_previous_page for each in pages),
        start_cursor=min(page, default=None), end_cursor=max(page, default=None),
    )  # fmt: skip
    return DocumentPage(nodes=list(page.values()), total_count=sum(it.total_count for it in pages), page_info=page_info)
