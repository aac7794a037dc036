"""The types of the field `analytics`."""

from enum import Enum

import strawberry

from server.graphql.policy.cost import Cost
from server.graphql.types.fields import field
from server.graphql.types.items import Memory
from server.graphql.types.nodes import Stream
from server.graphql.types.scalars import Position, Timestamp, member

_LIMITED_BY_FIRST = Cost(weight=0, assumed_size=1)
"""The field `analytics` multiplies the cost of these lists by `first`."""


@strawberry.enum(description="The length of the intervals into which a period is divided.")
class AnalyticsInterval(Enum):
    HOUR = member("hour", "Hours.")
    DAY = member("day", "Days.")
    WEEK = member("week", "Weeks, which begin on Monday.")
    MONTH = member("month", "Calendar months.")


@strawberry.enum(description="The time at which an item counts.")
class AnalyticsTime(Enum):
    VALID_FROM = member("valid_from", "When it happened, or from when it is true.")
    RECORDED_AT = member("recorded_at", "When its first version was recorded.")


@strawberry.type(description="What happened in a period, or in one of its intervals. Forgotten items don't count.")
class ActivityCounts:
    start: Timestamp = field("When it begins. The first interval may begin before the period.")
    events: int = field("Number of events.")
    memories: int = field("Number of memories.")
    facts: int = field("Number of facts, also of those that are no longer true.")
    searches: int = field(
        "Number of searches by you and those you act for; for administrators, by everyone. Counts are kept for "
        "`limits.search_count_days`."
    )
    empty_searches: int = field("Number of these searches that found nothing.")
    answers: int = field("Number of answers of agents.")
    helpful_answers: int = field("Number of these answers that are rated as helpful now.")
    wrong_answers: int = field("Number of these answers that are rated as wrong now.")
    model_calls: int = field(
        "Calls of language models: the answers that name a model or tokens, and for administrators also the calls "
        "that found facts."
    )
    input_tokens: float = field("Tokens that these calls have sent.")
    output_tokens: float = field("Tokens that these calls have received.")


@strawberry.type(description="A conversation, and its events in the period.")
class ActiveStream:
    stream: Stream = field("The conversation.")
    events: int = field("Number of events.")


@strawberry.type(description="An author, and their events in the period.")
class ActiveAuthor:
    author: str = field("The name.")
    events: int = field("Number of events.")


@strawberry.type(description="A user or an agent, with the items of the period that it owns and you may see.")
class ActiveUser:
    principal: strawberry.ID = field("Its ID.")
    events: int = field("Number of events.")
    memories: int = field("Number of memories.")
    facts: int = field("Number of facts.")
    answers: int = field("Number of answers.")
    searches: int = field("Number of its searches; 0 unless you act for it or are an administrator.")


@strawberry.type(description="How often searches have returned the current memories, or answers have cited them.")
class MemoryUse:
    memories: int = field("Number of memories.")
    never_used_count: int = field("Number of those that were never used.")
    use_counts: strawberry.Private[list[int]]
    """Those of `most_used`, by which several journals are merged."""
    most_used: list[Memory] = strawberry.field(
        description="Those with most uses, at most `first`. Their field `usage` has the counts.",
        directives=[_LIMITED_BY_FIRST],
    )
    never_used: list[Memory] = strawberry.field(
        description="The oldest that were never used, at most `first`.", directives=[_LIMITED_BY_FIRST]
    )


@strawberry.type(description="The memories that have a vector of one embedding model.")
class ModelCoverage:
    model: str = field("Name of the model.")
    memories: int = field("Number of memories.")


@strawberry.type(description="How many of the current memories can be found by their meaning.")
class EmbeddingCoverage:
    memories: int = field("Number of memories.")
    model: str | None = field("The server's embedding model; null if it has none.")
    embedded: int = field("Number of memories with a vector of that model.")
    models: list[ModelCoverage] = strawberry.field(
        description="Each model of which a memory has a vector, also those of clients.", directives=[_LIMITED_BY_FIRST]
    )


@strawberry.type(description="Figures about what you may see of a tenant, and about its use.")
class Analytics:
    position: Position = field("Journal position at which they were read.")
    from_: Timestamp = strawberry.field(name="from", description="The start of the period.")
    to: Timestamp = field("The end of the period, which is not part of it.")
    interval: AnalyticsInterval = field("The length of the intervals of `series`.")
    totals: ActivityCounts = field("The counts of the whole period.")
    series: list[ActivityCounts] = field("The counts of each interval, also of empty ones, the oldest first.")
    streams: list[ActiveStream] = strawberry.field(
        description="The conversations with most events, at most `first`.", directives=[_LIMITED_BY_FIRST]
    )
    users: list[ActiveUser] = strawberry.field(
        description="The principals with most items and searches together, at most `first`.",
        directives=[_LIMITED_BY_FIRST],
    )
    authors: list[ActiveAuthor] = strawberry.field(
        description="The authors of most events, at most `first`.", directives=[_LIMITED_BY_FIRST]
    )
    memory_use: MemoryUse = field("The use of the current memories since they were recorded, whatever the period.")
    embeddings: EmbeddingCoverage = field("The vectors of the current memories, whatever the period.")
