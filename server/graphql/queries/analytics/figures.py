"""The field `analytics`. Figures that need more than the columns in memory are only computed if they are requested."""

import sys
from collections.abc import Iterator, Sequence, Set
from functools import partial
from typing import Annotated, Any, cast

import strawberry
from graphql import FieldNode, FragmentSpreadNode, SelectionSetNode

from engine.database.analytics.activity import Activity
from engine.database.analytics.memory_use import count_embedded, measure_use
from engine.database.analytics.model_use import count_feedback, count_model_use
from engine.database.analytics.periods import PeriodRequest
from engine.database.journal.record_log import NOT_OWNER
from engine.database.read.read_view import ReadView
from engine.database.read.search_counts import SearchCounts
from engine.runtime.refusals import RefusedError
from engine.tenant.tenant import Tenant
from memql.errors import Refusal, invalid, over_limit
from server.graphql.connections.listing import vector_stores
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import GraphQLInfo, RequestedField, nested_fields, requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.queries.analytics.types import (
    ActiveAuthor,
    ActiveStream,
    ActiveUser,
    ActivityCounts,
    Analytics,
    AnalyticsInterval,
    AnalyticsTime,
    EmbeddingCoverage,
    MemoryUse,
    ModelCoverage,
)
from server.graphql.queries.arguments import AtLeast, WaitForMemories, read_options
from server.graphql.types.errors import RefusalError
from server.graphql.types.items import Memory
from server.graphql.types.nodes import Stream
from server.graphql.types.scalars import Position, Timestamp

DEFAULT_FIRST = 10

From = Annotated[
    Timestamp | None,
    strawberry.argument(
        name="from", description="The start of the period. Default: the first day with an event, memory or search."
    ),
]
To = Annotated[
    Timestamp | None, strawberry.argument(description="The end of the period, exclusive. Default: the end of today.")
]
IntervalArgument = Annotated[
    AnalyticsInterval | None,
    strawberry.argument(
        description="How to divide the period, into at most `limits.analytics_intervals`. Default: into the shortest "
        "intervals of which it has at most 100, or else months."
    ),
]
UtcOffset = Annotated[
    int, strawberry.argument(description="Seconds by which your days are ahead of UTC, such as 7200 for +02:00.")
]
By = Annotated[AnalyticsTime, strawberry.argument(description="The time at which an item counts.")]
First = Annotated[int, strawberry.argument(description="Maximum length of each ranking; at most `limits.read_rows`.")]


async def read_analytics(
    info: ResolverInfo, from_: From = None, to: To = None, interval: IntervalArgument = None, utc_offset: UtcOffset = 0,
    by: By = AnalyticsTime.VALID_FROM, first: First = DEFAULT_FIRST,
    at_least: AtLeast = None, wait_for_memories: WaitForMemories = False,
) -> Any:  # fmt: skip
    context, raw_info = info.context, info._raw_info
    fields = requested_fields(raw_info)
    names = {name for node in raw_info.field_nodes for name in _list_names(raw_info, node.selection_set, set())}
    searches = await context.run_on_tenant(_find_search_counts)
    if isinstance(searches, Refusal):
        raise RefusalError(searches)

    def read(builder: ResponseBuilder) -> Analytics:
        _check_first(builder.view, first)
        request = PeriodRequest(from_, to, interval.value if interval else None, utc_offset)
        view = builder.view_without_copies()
        return _build_analytics(builder, view, Activity(view, searches, request, by.value), first, fields, names)

    options = read_options(context, None, None, at_least, wait_for_memories)
    return await context.read(read, options, needs=("vectors",) if "embeddings" in names else vector_stores(fields))


ANALYTICS = strawberry.field(
    resolver=read_analytics,
    description="Figures for a period, within what you may see: items, searches, answers and tokens over time, the "
    "most active conversations and users, the use of memories, and the coverage of embeddings.",
    directives=[Cost(weight=200, multipliers=["first"], assumed_size=DEFAULT_FIRST)],
)


def _list_names(info: GraphQLInfo, selections: SelectionSetNode | None, visited: set[str]) -> Iterator[str]:
    """Yield the names of the fields at any depth. Unlike `requested_fields`, this includes all leaves."""
    for node in selections.selections if selections else ():
        if not isinstance(node, FragmentSpreadNode):
            yield from [node.name.value] if isinstance(node, FieldNode) else ()
            yield from _list_names(info, getattr(node, "selection_set", None), visited)
        elif node.name.value not in visited:
            visited.add(node.name.value)
            yield from _list_names(info, info.fragments[node.name.value].selection_set, visited)


def _find_search_counts(tenant: Tenant) -> SearchCounts | Refusal:
    """Leave the request to the owner of the tenant if this is a copy, which reports its counts and keeps none."""
    return NOT_OWNER if tenant.log.is_follower else tenant.search_counts


def _check_first(view: ReadView, first: int) -> None:
    if first < 1:
        raise RefusedError(invalid("INVALID_VALUE", f"`first` can't be {first}", "first", "1 or more"))
    if first > view.limits.read_rows:
        raise RefusedError(over_limit("read_rows", view.limits.read_rows, first, "first"))


def _build_analytics(
    builder: ResponseBuilder, view: ReadView, activity: Activity, first: int, fields: Sequence[RequestedField],
    names: Set[str],
) -> Analytics:  # fmt: skip
    period, part = activity.period, builder.part
    # For exact sums, a part has all authors, and all users that the home has too.
    ranked = sys.maxsize if part else first
    users = activity.rank_principals(ranked) if "users" in names else []
    if part and view.scope.columns.has_copies:
        home_users = set(part.options.get("users", ()))
        users = [user for rank, user in enumerate(users) if rank < first or user[0] in home_users]
    authors = activity.rank_authors(ranked) if "authors" in names else []
    counts = _count_over_time(view, activity, names)
    stream_counts = activity.rank_streams(first) if "streams" in names else []
    streams = builder.items_by_root((root for root, _ in stream_counts), nested_fields(fields, "streams", "stream"))
    return Analytics(
        position=Position(view.position),
        from_=Timestamp(period.start),
        to=Timestamp(period.end),
        interval=AnalyticsInterval(period.interval),
        totals=ActivityCounts(start=Timestamp(period.start), **{name: sum(each) for name, each in counts.items()}),
        series=[
            ActivityCounts(start=Timestamp(start), **{name: each[index] for name, each in counts.items()})
            for index, start in enumerate(period.starts.tolist())
        ],
        streams=[ActiveStream(stream=cast(Stream, streams[root]), events=count) for root, count in stream_counts],
        users=[
            ActiveUser(
                principal=strawberry.ID(principal), events=own["events"], memories=own["memories"], facts=own["facts"],
                answers=own["answers"], searches=own["searches"],
            )
            for principal, own in users
        ],
        authors=[ActiveAuthor(author=author, events=count) for author, count in authors],
        memory_use=_build_memory_use(builder, view, first, fields) if "memoryUse" in names else cast(MemoryUse, None),
        embeddings=_build_coverage(view) if "embeddings" in names else cast(EmbeddingCoverage, None),
    )  # fmt: skip


def _count_over_time(view: ReadView, activity: Activity, names: Set[str]) -> dict[str, list[int]]:
    """Return each count of `ActivityCounts` for each interval. Those that read answers are 0 unless requested."""
    zeros, answers = [0] * len(activity.period.starts), activity.items["answers"]
    counts = dict.fromkeys(("helpful_answers", "wrong_answers", "model_calls", "input_tokens", "output_tokens"), zeros)
    if names & {"helpfulAnswers", "wrongAnswers"}:
        counts |= count_feedback(view, activity.period, answers)
    if names & {"modelCalls", "inputTokens", "outputTokens"}:
        counts |= count_model_use(view, activity.period, answers)
    return counts | activity.count_over_time()


def _build_memory_use(
    builder: ResponseBuilder, view: ReadView, first: int, fields: Sequence[RequestedField]
) -> MemoryUse:
    use, select = measure_use(view.scope, first), partial(nested_fields, fields, "memoryUse")
    most_used, never_used = (
        cast(list[Memory], builder.items(builder.view.items(dense_ids.tolist()), select(name)))
        for name, dense_ids in (("mostUsed", use.most_used), ("neverUsed", use.never_used))
    )
    return MemoryUse(
        memories=use.count, never_used_count=use.never_used_count, most_used=most_used, never_used=never_used,
        use_counts=use.use_counts,
    )  # fmt: skip


def _build_coverage(view: ReadView) -> EmbeddingCoverage:
    counts, model = count_embedded(view), view.embedder.model if view.embedder else None
    return EmbeddingCoverage(
        memories=view.count("Memory"),
        model=model,
        embedded=counts.get(model or "", 0),
        models=[ModelCoverage(model=name, memories=count) for name, count in counts.items()],
    )
