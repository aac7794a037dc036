"""The field `expectedHits`: the places of items among the hits of a search, and why one of them isn't a hit.

An item passes the steps of the search in order: it exists, is current, has a kind that is searched, matches the filter,
is among the best matches of a signal, and is relevant. The first step that it fails is the reason.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, fields, replace
from enum import Enum
from typing import Annotated, Any

import numpy as np
import strawberry
from strawberry import Private
from strawberry.utils.str_converters import to_camel_case

from engine.database.projections.columns.version_columns import Mask
from engine.database.read.lookup import find_item
from engine.database.search.ranking import Ranking
from engine.database.search.ways import DescribedWay, describe_way
from engine.model.reference_resolution import ReferenceContext
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.errors import over_limit
from server.graphql.connections.field_loaders import find_derived_items
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.connections.where import apply_filter
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.field_access import reads_object_only
from server.graphql.execution.selection import nested_fields, requested_fields
from server.graphql.queries.search.hits import (
    Explanation,
    check_min_relevance,
    explain_score,
    find_searched_items,
    prepare_read,
    query_key_of,
    rank_items,
    visible_indexes,
)
from server.graphql.queries.search.inputs import DEFAULT_KINDS, Search, SearchInput
from server.graphql.types.fields import field
from server.graphql.types.filter_inputs import ItemFilter
from server.graphql.types.nodes import Item
from server.graphql.types.references import ItemReferenceInput, read_reference
from server.graphql.types.scalars import member

_QUOTED_KINDS = ("Event", "Fact")
"""Kinds for which the memory of the same event stands, unless they are searched themselves."""


@strawberry.enum(description="Why a search doesn't return an item: the first reason that applies.")
class AbsenceReason(Enum):
    NOT_FOUND = member("not_found", "There is no such item, or you may not see it.")
    NO_MEMORY = member(
        "no_memory",
        "The event has no memory: it says too little, isn't consolidated yet, or its memory was forgotten.",
    )
    NOT_CURRENT = member("not_current", "It was forgotten or superseded, or isn't true at the time of the search.")
    KIND = member("kind", "Its kind is not searched.")
    FILTER = member("filter", "It doesn't match `where`: `failedFilters` has the parts.")
    OUTRANKED = member("outranked", "It doesn't match, many others match better, or a duplicate of it is a hit.")
    RELEVANCE = member("relevance", "It has too little to do with the text, or no item has enough to do with it.")


@reads_object_only
def _explain_expected_hit(root: Any) -> Explanation | None:
    return None if root.ranking_entry is None else explain_score(*root.ranking_entry)


@strawberry.type(description="The place of an item among the hits of a search, or why it isn't one.")
class ExpectedHit:
    item: Item | None = field(
        "The item. For an event or a fact it is the memory of that event, unless events or facts are searched. Null if "
        "there is none."
    )
    rank: int | None = field("Its place among the hits, from 1; null if it isn't one.")
    reason: AbsenceReason | None = field("Why it isn't a hit; null if it is one.")
    failed_filters: list[str] = field("The parts of `where` that it doesn't match, such as `where.and[1].author`.")
    candidate_rank: int | None = field("Its place if `minRelevance` were 0; null if it wasn't compared.")
    relevance: float | None = field("Its relevance, as that of a hit; null if it wasn't compared.")
    ranking_entry: Private[tuple[Ranking, int, DescribedWay | None] | None]
    explanation: Explanation | None = strawberry.field(
        resolver=_explain_expected_hit, description="How its score was computed; null if it wasn't compared."
    )


Items = Annotated[
    list[ItemReferenceInput], strawberry.argument(description="The items to look for; at most `limits.read_rows`.")
]


async def read_expected_hits(info: ResolverInfo, input_: Search, items: Items) -> Any:
    item_fields = nested_fields(requested_fields(info._raw_info), "item")

    def read(builder: ResponseBuilder) -> list[ExpectedHit]:
        if len(items) > (max_items := builder.view.limits.read_rows):
            raise RefusedError(over_limit("read_rows", max_items, len(items), "items"))
        states = [_find_expected_item(builder, item, f"items[{index}]", input_) for index, item in enumerate(items)]
        objects = iter(builder.items([state for state in states if state], item_fields))
        lookup = SearchLookup(builder, info.context, input_)
        return [lookup.find(state, next(objects) if state else None) for state in states]

    options, _ = await prepare_read(info.context, input_, refers_to_events=True)
    return await info.context.read(read, options, needs=("texts", "vectors"))


def _find_expected_item(
    builder: ResponseBuilder, item: ItemReferenceInput, place: str, input_: SearchInput
) -> ItemState | None:
    state = find_item(builder.view, read_reference(item, place), ReferenceContext(place))
    return state and find_searched_item(builder, state, input_)


def find_searched_item(builder: ResponseBuilder, state: ItemState, input_: SearchInput) -> ItemState:
    """Return the item, or the memory that stands for it, in the last version known."""
    if state.kind not in _QUOTED_KINDS or state.kind in (input_.kinds or DEFAULT_KINDS):
        return state
    if builder.view.is_granted(state) and find_searched_items(builder.view, input_, DEFAULT_KINDS)[state.dense]:
        return state
    events = builder.view.sources([state.root]).get(state.root, ())
    memories = find_derived_items(builder, [event.root for event in events], ["Memory"])
    roots = sorted(root for derived in memories.values() for root in derived)
    return next(iter(builder.view.last_known_items(roots[:1])), state)


@dataclass(frozen=True, slots=True)
class _Candidate:
    """The index of an item in the ranking, its rank from 1, and that among the hits; None if it isn't relevant."""

    index: int
    rank: int
    hit_rank: int | None


class SearchLookup:
    """Finds items in the results of one search, and at its steps."""

    def __init__(self, builder: ResponseBuilder, context: Context, input_: SearchInput) -> None:
        self._builder = builder
        self._input = input_
        self._kinds = tuple(input_.kinds or DEFAULT_KINDS)
        check_min_relevance(builder, input_)
        all_candidates = replace(input_, min_relevance=0.0)
        self._ranking, _ = rank_items(builder, context, all_candidates, query_key_of(builder, all_candidates))
        self._candidates = self._find_candidates()

    def _find_candidates(self) -> Mapping[int, _Candidate]:
        """Return all candidates by root."""
        ranking, default = self._ranking, self._ranking.default_min_relevance
        min_relevance = default if self._input.min_relevance is None else self._input.min_relevance
        indexes = list(visible_indexes(self._builder, ranking))
        roots = self._builder.view.scope.columns.column("root")[ranking.dense_ids[np.array(indexes, np.int64)]]
        candidates: dict[int, _Candidate] = {}
        hit_count = 0
        for rank, (root, index) in enumerate(zip(roots.tolist(), indexes, strict=True), 1):
            is_hit = bool(ranking.relevances[index] >= min_relevance)
            hit_count += is_hit
            candidates.setdefault(root, _Candidate(index, rank, hit_count if is_hit else None))
        return candidates

    def find(self, state: ItemState | None, item: Item | None) -> ExpectedHit:
        candidate = self._candidates.get(state.root if state else 0)
        hit_rank = candidate.hit_rank if candidate else None
        reason, failed_filters = (None, []) if hit_rank else self._find_reason(state)
        return ExpectedHit(
            item=item,
            rank=hit_rank,
            reason=reason,
            failed_filters=failed_filters,
            candidate_rank=candidate.rank if candidate else None,
            relevance=float(self._ranking.relevances[candidate.index]) if candidate else None,
            ranking_entry=self._describe_entry(candidate.index) if candidate else None,
        )

    def _describe_entry(self, index: int) -> tuple[Ranking, int, DescribedWay | None]:
        return self._ranking, index, describe_way(self._builder.view, self._ranking, index)

    def _find_reason(self, state: ItemState | None) -> tuple[AbsenceReason, list[str]]:
        """Return the first step that an item fails, and the parts of the filter that it doesn't match."""
        if state is None:
            return AbsenceReason.NOT_FOUND, []
        if state.root in self._candidates:
            return AbsenceReason.RELEVANCE, []
        if state.kind in _QUOTED_KINDS and state.kind not in self._kinds:
            return AbsenceReason.NO_MEMORY, []
        scope = self._builder.view.scope
        is_item: Mask = scope.columns.column("root")[: scope.count] == state.root
        if not (is_item & find_searched_items(self._builder.view, self._input, [state.kind])).any():
            return AbsenceReason.NOT_CURRENT, []
        version = is_item & find_searched_items(self._builder.view, self._input, self._kinds)
        if not version.any():
            return AbsenceReason.KIND, []
        if failed_filters := list(self._failed_filters(self._input.where, version, "where")):
            return AbsenceReason.FILTER, failed_filters
        return AbsenceReason.OUTRANKED, []

    def _failed_filters(self, where: ItemFilter | None, version: Mask, place: str) -> Iterator[str]:
        """Yield the places of the conditions that this version doesn't match. All of them must hold."""
        for condition in fields(where) if where else ():
            value, name = getattr(where, condition.name), to_camel_case(condition.name.rstrip("_"))
            if value is strawberry.UNSET or value is None:
                continue
            if condition.name == "and_":
                for index, part in enumerate(value):
                    yield from self._failed_filters(part, version, f"{place}.{name}[{index}]")
            elif not apply_filter(self._builder, self._kinds, ItemFilter(**{condition.name: value}), version).any():
                yield f"{place}.{name}"
