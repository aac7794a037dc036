"""The input of a search: its text, filters, and how its signals are combined."""

from enum import Enum
from typing import Annotated, Any

import strawberry

from engine.database.search.graph_proximity import DEFAULT_MAX_DISTANCE
from engine.database.search.ranking import MIN_BEST_RELEVANCE, MIN_RELEVANCE
from engine.model.commands import Embedding
from server.graphql.execution.input_conversion import use_fast_conversion
from server.graphql.queries.arguments import AS_OF, AT_LEAST, AsOf
from server.graphql.types.command_inputs import input_type_for
from server.graphql.types.fields import field, optional_field
from server.graphql.types.filter_inputs import WHERE, ItemFilter
from server.graphql.types.references import ItemReferenceInput
from server.graphql.types.scalars import Position, Timestamp, member

EMBEDDING_INPUT: Any = input_type_for(Embedding)

DEFAULT_KINDS = ("Memory", "Insight", "Goal", "Task")
"""Kinds that are searched by default. Events are left out, since the memories made from them have the same text. So are
themes, which quote memories."""


@strawberry.enum(description="How the scores of several signals are combined.")
class FusionMethod(Enum):
    ZSUM = member("zsum", "Adds z-scores. If the search is both full-text and semantic, context counts as well.")
    RRF = member("rrf", "Reciprocal rank fusion: adds 1 / (k + rank).")
    LINEAR = member("linear", "Scales the scores as `normalize` says, and adds them.")


@strawberry.enum(description="How scores are scaled before they are added.")
class Normalization(Enum):
    MINMAX = member("minmax", "From 0 for the lowest to 1 for the highest score.")
    ZSCORE = member("zscore", "In standard deviations from the mean.")
    NONE = member("none", "Not scaled.")


@strawberry.input(
    description="How to combine the scores of the signals. With RRF and LINEAR, nothing else counts; with ZSUM also "
    "the context of a hit: neighbouring messages, author and date."
)
class SearchFusion:
    method: FusionMethod = field("The method.")
    k: float = strawberry.field(default=60.0, description="For RRF: the larger, the less the first ranks stand out.")
    normalize: Normalization = strawberry.field(default=Normalization.MINMAX, description="For LINEAR: the scaling.")


@strawberry.input(description="Weights of the signals: finite numbers from 0 on. A weight of 0 turns the signal off.")
class SearchWeights:
    text: float = strawberry.field(default=1.0, description="Full-text search, by words.")
    vector: float = strawberry.field(default=1.0, description="Semantic search, by embeddings.")
    graph: float = strawberry.field(default=1.0, description="Closeness in the graph to the items of `near`.")
    hop: float = strawberry.field(
        default=1.0,
        description="The second hop: from the best sections of documents to those that share a name or a link with "
        "them, and answer the rest of the question.",
    )
    importance: float = strawberry.field(default=0.0, description="The `importance` of an item; 0.5 if it has none.")
    recency: float = strawberry.field(
        default=0.0, description="How new an item is: half for each `limits.recency_half_life_days` before the newest."
    )
    use: float = strawberry.field(default=0.0, description="The activation of an item. It can't be used with `asOf`.")


@use_fast_conversion
@strawberry.input(description="The text to search for, and options.")
class SearchInput:
    text: str = field(
        "Keywords, a question or a passage, at most `limits.search_characters`. An item matches if it has some of the "
        "words, or a similar meaning. It may be empty if there is an `embedding`."
    )
    embedding: EMBEDDING_INPUT | None = optional_field(
        "The vector for semantic search, instead of the embedding of `text`. It is compared with the vectors of the "
        "same model."
    )
    kinds: list[str] | None = optional_field(
        f"Kinds to search. Default: {', '.join(DEFAULT_KINDS[:-1])} and {DEFAULT_KINDS[-1]}, without the themes, "
        "summaries of conversations, procedures, tasks, goals, amounts and threads that the server derives, since they "
        "repeat memories; also facts that were shared with you without their memories, and your calls of tools that "
        "have an identifier of the text. With AgentCall, all calls are searched, and `promptContext` quotes yours "
        "whatever the request is about. It also takes the labels of your types."
    )
    include_nodes: bool | None = optional_field(
        "Adds the best typed nodes as lines, also those of types without `@context`, unless there is `kinds` or "
        "`where`. Only `promptContext` uses it. Default: false."
    )
    near: list[strawberry.ID] | None = optional_field(
        "IDs of items that the results should be close to: connected by few and strong relations. This is a signal of "
        "its own, in addition to the text."
    )
    near_hops: int = strawberry.field(
        default=DEFAULT_MAX_DISTANCE,
        description="Maximum number of relations between a result and an item of `near`: from 1 to `limits.near_hops`.",
    )
    weights: SearchWeights | None = optional_field(
        "Weights of the signals. Default: 1 for text, vector, graph and hop."
    )
    min_relevance: float | None = optional_field(
        "Minimum `relevance` of a hit, from 0 to 1; 0 returns the best candidates even if they have little to do with "
        f"the text. Default: {MIN_RELEVANCE}, and a semantic search returns nothing if no hit reaches "
        f"{MIN_BEST_RELEVANCE}."
    )
    fuse: SearchFusion | None = optional_field("How to combine the signals. Default: ZSUM.")
    where: ItemFilter | None = optional_field(f"{WHERE} The filter is applied before the items are ranked.")
    conversation: ItemReferenceInput | None = optional_field(
        "The stream in which the request is made. Without `recentTurns`, its last messages count in the search of "
        "documents. A context quotes a stream that is fiction only if this or `where.stream` names it. Only "
        "`promptContext` uses it."
    )
    arbitrate: bool | None = optional_field(
        "Lets the server's language model leave out the hits of a page, or lines of a context, that a later one "
        "replaces or another one repeats. Nothing is written. `notices` names them, or says why the result is without "
        "arbitration. Only `search` and `promptContext` use it. Default: false."
    )
    as_of: AsOf | None = optional_field(AS_OF)
    valid_at: Timestamp | None = optional_field(
        "Searches what was true in the world at this time. Default: what is true now, or was at a time that the text "
        "names, such as `in 2025`."
    )
    at_least: Position | None = optional_field(AT_LEAST)
    wait_for_memories: bool | None = optional_field(
        "Waits until the events up to `atLeast` (default: all events recorded so far) have been consolidated into "
        "memories, up to `limits.memory_wait_ms`. Default: waits only for the memories of your own last events, up to "
        "`limits.recent_memory_wait_ms`; if that is too short, `notices` says so."
    )


Search = Annotated[SearchInput, strawberry.argument(name="input", description="The text to search for, and options.")]
