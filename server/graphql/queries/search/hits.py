"""The field `search`: the items that match a text best, how each score was computed, and the events they come from."""

import asyncio
import hashlib
import math
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from enum import Enum
from itertools import islice
from typing import Annotated, Any, NamedTuple

import numpy as np
import strawberry
from graphql import FieldNode
from numpy.typing import NDArray
from strawberry import Private

from engine.database.projections.columns.version_columns import Mask
from engine.database.query.item_queries.adopted_nodes import list_stored_kinds, select_kinds
from engine.database.query.read_times import list_time_notices
from engine.database.read import lookup
from engine.database.read.grants import find_facts_without_memory
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.search.passages import find_passages
from engine.database.search.ranking import MIN_BEST_RELEVANCE, ZSUM, Fusion, Ranking
from engine.database.search.search import SearchSession, SearchSignal
from engine.database.search.signals import SIGNAL_NAMES
from engine.database.search.ways import DescribedWay, describe_way
from engine.embedding.openai_compatible import RemoteEmbedder
from engine.memory.lifecycle.insights.groups import find_repeating_items
from engine.runtime.refusals import RefusedError, unwrap
from memql.errors import Refusal, invalid, over_limit
from server.graphql.connections.cursors import PageCursor, format_cursor, invalid_cursor
from server.graphql.connections.field_loaders import load_sources, load_told_facts
from server.graphql.connections.pages import PageRows, Paging, page_info, query_checksum
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.connections.where import apply_filter
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.field_access import reads_object_only
from server.graphql.execution.selection import Path, RequestedField, nested_fields, requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.queries.arguments import (
    parse_paging,
    read_options,
)
from server.graphql.queries.search.arbitration import Hit, arbitrate_hits
from server.graphql.queries.search.calls import add_named_calls
from server.graphql.queries.search.inputs import DEFAULT_KINDS, Search, SearchInput, SearchWeights
from server.graphql.queries.search.query_embedding import read_query_embedding
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field, resolve_loaded
from server.graphql.types.items import Fact
from server.graphql.types.nodes import Event, Item, Passage
from server.graphql.types.paging import After, PageInfo
from server.graphql.types.scalars import Position, member

_STALL_POLL_SECONDS = 0.5
"""Time between two looks at the embedding API while a search waits for memories."""


@strawberry.enum(description="A signal or boost that contributes to the score of a hit.")
class ScoreSignal(Enum):
    TEXT = member("text", "Full-text search: how well the words match (BM25).")
    VECTOR = member("vector", "Semantic search: the cosine similarity of the embeddings.")
    VECTOR_CONTEXT = member("vector_context", "The same, averaged with the items before and after it in its stream.")
    STREAM = member("stream", "The best match of words in the same stream.")
    SECTION = member("section", "In a context, the share of the words in a whole section and in its folders' names.")
    GRAPH = member("graph", "Closeness in the graph to the items of `near`.")
    HOP = member("hop", "The probability that the hit answers what a better one leaves open; see `Explanation.way`.")
    ORIGIN = member("origin", "For a section of a document, the probability that a second hop begins at it.")
    AUTHOR = member("author", "Boost: the text names the author of the hit.")
    TIME = member("time", "Boost: the text names the time of the hit.")
    MENTIONED_TIME = member("mentioned_time", "Boost: the hit mentions the time that the text names.")
    IDENTIFIER = member(
        "identifier", "Boost: the hit has a code of the text, such as `BK-65480`, or a quoted phrase of it."
    )
    LENGTH = member("length", "Penalty: the logarithm of the number of the hit's passages.")
    ANY_TIME = member("any_time", "Boost: the text asks for a time, and the hit mentions one.")
    QUESTION = member("question", "Penalty: the hit is a question, at least in part, or a stock reply.")
    NAMES = member("names", "How many names the hit has: a text that names people and places tells more.")
    ANSWER = member("answer", "The hit answers the item before it, which matches; it then ranks before that one.")
    IMPORTANCE = member("importance", "Boost, if it has a weight: the importance of the hit.")
    RECENCY = member("recency", "Boost, if it has a weight: how new the hit is, compared with the newest candidate.")
    USE = member("use", "Boost, if it has a weight: the activation of the hit.")
    OWN = member("own", "Keeps the first and every second place for relevant hits that are not from a grant.")


@strawberry.type(description="What one signal contributed to the score of a hit.")
class ScorePart:
    signal: ScoreSignal = field("The signal or boost.")
    raw: float = field("Score by this signal alone; from 0 to 1 for a boost.")
    rank: int | None = field("Rank by this signal alone, starting at 1; null if the hit doesn't match.")
    weight: float = field("Weight of the normalized score.")
    normalized: float = field(
        "The score on the common scale: by default, standard deviations from the mean of all candidates. For a boost, "
        "the raw score."
    )
    share: float = field("Contribution to the hit's score: `weight` times `normalized`.")


@strawberry.type(description="How the graph leads to a hit: by the second hop, or from an item of `near`.")
class SearchWay:
    text: str = field("A summary for a person, such as `by Payments team, from Billing service`.")
    origin_id: strawberry.ID = field("ID of the item at which it begins: a better hit, or an item of `near`.")
    bridge_id: strawberry.ID | None = field(
        "ID of the item before the hit, such as an entity that both mention; null if there is none between them."
    )
    relation: str = field("Kind of the last relation, such as MENTIONS or LINKS_TO.")
    sentence: str | None = field("The sentence of the origin that names the bridge or has the link, if there is one.")


@strawberry.type(description="How the score of a hit was computed: it is the sum of the shares.")
class Explanation:
    parts: list[ScorePart] = field("The signals and boosts of the search, in the same order for every hit.")
    way: SearchWay | None = field("How the graph leads to the hit; null if it doesn't.")


def explain_score(ranking: Ranking, index: int, way: DescribedWay | None) -> Explanation:
    """Return the contributions of all signals to the score at this index of the ranking."""
    return Explanation(
        way=None
        if way is None
        else SearchWay(
            text=way.text,
            origin_id=strawberry.ID(way.origin.id),
            bridge_id=strawberry.ID(way.bridge.id) if way.bridge else None,
            relation=way.relation,
            sentence=way.sentence,
        ),
        parts=[
            ScorePart(
                signal=ScoreSignal(SIGNAL_NAMES[part.name]),
                raw=float(part.raw[index]),
                rank=int(part.rank[index]) or None,
                weight=part.weight,
                normalized=float(part.normalized[index]),
                share=float(part.share[index]),
            )
            for part in ranking.parts
        ],
    )


@reads_object_only
def _explain_hit(root: Any) -> Explanation:
    return explain_score(*root.ranking_entry)


@strawberry.type(description="A hit of a search.")
class SearchEdge:
    cursor: str = field("Cursor of this hit, for `after`.")
    score: float = field("The score by which the hits are sorted; comparable only within one response.")
    relevance: float = field(
        "How well the item or its context matches, from 0 to 1: by words, by meaning or by closeness to `near`, "
        "whichever is most. Comparable between searches with the same embedding model."
    )
    node: Item = field("The item, in the version that matched.")
    loaded_fields: Private[Mapping[Path, Any]]
    ranking_entry: Private[tuple[Ranking, int, DescribedWay | None]]
    passage: Passage | None = field(
        "The part of the text that matches best, for a reader or a prompt; the entire text if it is short. Null if the "
        "item has no text."
    )
    sources: list[Event] = strawberry.field(
        resolver=resolve_loaded,
        description="The events that the item was derived from, directly or indirectly; for an event, itself.",
        directives=[Cost(weight=3, assumed_size=5)],
    )
    facts: list[Fact] = strawberry.field(
        resolver=resolve_loaded,
        description="The facts that the same events tell. `validTo` says whether a fact is still true.",
        directives=[Cost(weight=3, assumed_size=2)],
    )
    explanation: Explanation = strawberry.field(resolver=_explain_hit, description="How the score was computed.")


@strawberry.type(description="A page of search results, best first: only the best hits of each signal are ranked.")
class SearchConnection:
    edges: list[SearchEdge] = field("The hits of the page, with scores and cursors.")
    nodes: list[Item] = field("The items of the page.")
    page_info: PageInfo = field("Cursors of the page, and whether there are more pages.")
    total_count: int = field("Number of hits on all pages.")
    position: Position = field("Journal position at which the search was run; further pages are read at the same one.")
    embedder: str = field("The embedding model that was used; `none` if only full-text search was.")
    notices: list[str] = field("Notes on the search, such as that no embedding model was available.")


First = Annotated[int, strawberry.argument(description="Maximum number of hits; at most `limits.read_rows`.")]


async def search_items(info: ResolverInfo, input_: Search, first: First = 10, after: After = None) -> Any:
    """Search the tenant, and load the requested fields of the hits in the same read."""
    fields, cursor = requested_fields(info._raw_info), parse_paging(first, None, after, None).after

    def read_page(builder: ResponseBuilder) -> SearchConnection:
        return search_page(builder, info.context, input_, first, cursor, fields)

    options, notices = await prepare_read(info.context, input_, cursor)
    result = await info.context.read(read_page, options, needs=("texts", "vectors"))
    result.notices += notices
    if input_.arbitrate:
        await _arbitrate_page(info.context, input_.text, result)
    if input_.as_of is None and after is None:
        await info.context.count_use(edge.node.state for edge in result.edges)
        if not _only_waits(info):
            await info.context.count_search(is_empty=not result.total_count)
    return result


async def _arbitrate_page(context: Context, question: str, page: SearchConnection) -> None:
    """Remove the needless hits of a page. Its cursors stay, so that the next page doesn't bring them back."""
    catalog = await context.run_on_tenant(lambda tenant: tenant.catalog)
    if isinstance(catalog, Refusal):
        raise RefusalError(catalog)
    items = [edge.node.state for edge in page.edges]
    hits = [Hit(item, catalog.text_of(item.kind, item.properties)) for item in items]
    arbitration = await arbitrate_hits(context, question, hits)
    page.edges = [edge for edge in page.edges if edge.node.state.dense not in arbitration.needless]
    page.nodes = [node for node in page.nodes if node.state.dense not in arbitration.needless]
    page.notices += arbitration.notices


def _only_waits(info: ResolverInfo) -> bool:
    """Return whether only `position` is requested, as by an import that waits until its memories can be found."""
    selections = (node.selection_set.selections for node in info._raw_info.field_nodes if node.selection_set)
    return all(isinstance(node, FieldNode) and node.name.value == "position" for each in selections for node in each)


async def prepare_read(
    context: Context, input_: SearchInput, cursor: PageCursor | None = None, *, refers_to_events: bool = False
) -> tuple[ReadOptions, list[str]]:
    """Return the options of the search, and notices about it. Unless the input says otherwise, this first waits for a
    moment for the memories of the caller's last events. If they take longer, the search doesn't wait for the events
    either, unless it may refer to them."""
    waits = input_.wait_for_memories is True
    embedder = context.tenants.registry.embedder
    notices: list[str] = []
    options = read_options(context, input_.as_of, input_.valid_at, input_.at_least, waits, cursor)
    options = replace(options, skips_mentions=True)  # An import of nodes must not hold up a chat.
    if input_.wait_for_memories is None and input_.as_of is None and cursor is None:
        options, notices = await context.wait_for_recent_memories(options)
        refers_to_events |= not (input_.kinds is None and input_.where is None and input_.near is None)
        options = replace(options, omits_events=bool(notices) and not refers_to_events)
    elif waits and context.awaits_own_events and (notice := await context.describe_long_backlog()):
        options, notices = replace(options, wait_for_memories=False), [notice]
    elif waits and context.awaits_own_events and isinstance(embedder, RemoteEmbedder):
        options, notices = await _wait_unless_stalled(context, options, embedder)
    return options, [*notices, *context.tenants.notices]


async def _wait_unless_stalled(
    context: Context, options: ReadOptions, embedder: RemoteEmbedder
) -> tuple[ReadOptions, list[str]]:
    """Wait for the memories of a chat's last turn, but not for a silent API: the next turn would get no context at all.
    Return the options for the read, and a notice if memories are missing."""
    waiting = asyncio.ensure_future(context.wait_for_memories(options))
    try:
        while not (await asyncio.wait([waiting], timeout=_STALL_POLL_SECONDS))[0]:
            if embedder.is_stalled:
                context.lacks_recent_memories = True
                notice = "the newest messages are no memories yet, since the embedding API doesn't respond"
                return replace(options, wait_for_memories=False), [notice]
    finally:
        waiting.cancel()
    if isinstance(result := waiting.result(), Refusal):
        raise RefusalError(result)
    return result, []


def search_page(
    builder: ResponseBuilder,
    context: Context,
    input_: SearchInput,
    first: int,
    after: PageCursor | None,
    fields: Sequence[RequestedField],
) -> SearchConnection:
    """Return a page of search results."""
    query_key = query_key_of(builder, input_)
    unwrap(Paging(first).validate(first, builder.view.limits.read_rows, 0))
    ranking, start = rank_items(builder, context, input_, query_key, after)
    visible = list(islice(visible_indexes(builder, ranking, start), first + 1))
    page = PageRows(np.array(visible[:first], np.int64), start, after is not None, len(visible) > first)
    return _build_connection(builder, ranking, page, query_checksum(query_key), fields)


def query_key_of(builder: ResponseBuilder, input_: SearchInput) -> Hashable:
    """Return what identifies a search in this view: without an embedder, only words are searched."""
    combination = input_.near, input_.near_hops, input_.weights, input_.min_relevance, input_.fuse
    options = repr((*combination, builder.view.embedder is None))
    if embedding := input_.embedding:
        options += hashlib.sha256(repr((embedding.model, embedding.vector)).encode()).hexdigest()
    kinds = tuple(input_.kinds or DEFAULT_KINDS)
    return input_.text, kinds, repr(input_.where), repr(input_.as_of), input_.valid_at, options


def rank_items(
    builder: ResponseBuilder,
    context: Context,
    input_: SearchInput,
    query_key: Hashable,
    after: PageCursor | None = None,
) -> tuple[Ranking, int]:
    """Return the candidates, best first, and the index at which the page begins."""
    view = builder.view
    _check_search(builder, input_)
    if after and after.query_checksum != query_checksum(query_key):
        raise RefusedError(invalid_cursor())
    cache_key = (*context.read_scope, view.position, view.scope.shared, query_key)
    ranking = context.rankings.get(cache_key) if after else None
    if ranking is None:
        ranking = run_search(builder, input_).ranking
        context.rankings.put(cache_key, ranking)
    if after is None:
        return ranking, 0
    (indexes,) = np.nonzero(ranking.dense_ids == after.row)
    return ranking, int(indexes[0]) + 1 if len(indexes) else after.rank


class FinishedSearch(NamedTuple):
    """`mask` has the items that were searched."""

    session: SearchSession
    mask: Mask
    ranking: Ranking


def run_search(builder: ResponseBuilder, input_: SearchInput) -> FinishedSearch:
    session, mask = prepare_search(builder, input_)
    mask = add_named_calls(builder, input_, mask)
    signals, fusion = read_signals(builder, input_)
    ranking = session.search(signals, mask, fusion=fusion, min_relevance=input_.min_relevance)
    return FinishedSearch(session, mask, ranking)


def prepare_search(
    builder: ResponseBuilder, input_: SearchInput, now: datetime | None = None, *, rescores_sentences: bool = True
) -> tuple[SearchSession, Mask]:
    """Return a session in the view of the builder, and the items to search. `SearchSession` has the other arguments."""
    view, kinds = builder.view, _check_search(builder, input_)
    given_vector = unwrap(read_query_embedding(view, input_.embedding)) if input_.embedding else None
    session = SearchSession(view, given_vector, now, rescores_sentences=rescores_sentences)
    items = find_searched_items(view, input_, kinds, session)
    if not input_.kinds and view.scope.shared.owners:
        kinds = (*kinds, "Fact")
    if not input_.kinds and len(early_messages := view.select_early_messages(view)):
        kinds = (*kinds, "Event")
        items[early_messages] = True
    return session, apply_filter(builder, kinds, input_.where, items)


def _check_search(builder: ResponseBuilder, input_: SearchInput) -> Sequence[str]:
    """Refuse a search with unknown kinds or too long a text. Return its kinds."""
    kinds = builder.check_kinds(input_.kinds) or DEFAULT_KINDS
    if len(input_.text) > (max_characters := builder.view.limits.search_characters):
        raise RefusedError(over_limit("search_characters", max_characters, len(input_.text), "text"))
    return kinds


def find_searched_items(
    view: ReadView, input_: SearchInput, kinds: Sequence[str], session: SearchSession | None = None
) -> Mask:
    """Return the items of these kinds that are true at the time of the search. Without kinds in the input, what only
    repeats memories is left out, and the facts that were shared without their memories are added."""
    is_timed = input_.valid_at is not None
    session = session or SearchSession(view)

    def find_valid(*names: str) -> Mask:
        return view.scope.visible_of_kinds(*names) if is_timed else session.valid_items(input_.text, names)

    if input_.kinds:
        return select_kinds(view, find_valid(*list_stored_kinds(view, kinds)), kinds)
    items = find_valid(*kinds) & ~find_repeating_items(view.scope)
    if view.scope.shared.owners:
        items[find_facts_without_memory(view, items | find_valid("Fact"))] = True
    return items


def read_signals(builder: ResponseBuilder, input_: SearchInput) -> tuple[list[SearchSignal], Fusion]:
    """Return the requested signals with a weight above 0, and how to combine them."""
    weights = input_.weights or SearchWeights()
    for name in ("text", "vector", "graph", "hop", "importance", "recency", "use"):
        if not 0 <= getattr(weights, name) < math.inf:
            refusal = invalid("INVALID_VALUE", "a weight is finite and not negative", f"weights.{name}", "0 or more")
            raise RefusedError(refusal)
    if weights.use and input_.as_of is not None:
        message = "activation is not versioned, so it can't rank a search of the past"
        raise RefusedError(invalid("INVALID_VALUE", message, "weights.use", "leave out `asOf`, or this weight"))
    check_min_relevance(builder, input_)
    max_hops = builder.view.limits.near_hops
    if not 1 <= input_.near_hops <= max_hops:
        refusal = invalid("INVALID_VALUE", f"`nearHops` is from 1 to {max_hops}", "nearHops", "see `limits.near_hops`")
        raise RefusedError(refusal)
    signals = [
        SearchSignal("words", input_.text, weights.text if input_.text.strip() or not input_.embedding else 0),
        SearchSignal("meaning", input_.text, weights.vector),
    ]
    if input_.near is not None:
        roots = np.array([state.root for state in lookup.find_items(builder.view, input_.near).values()], np.int64)
        signals.append(SearchSignal("graph", roots, weights.graph, max_distance=input_.near_hops))
    fuse = input_.fuse
    fusion = ZSUM if fuse is None else Fusion(fuse.method.value, fuse.k, fuse.normalize.value)
    fusion = replace(fusion, importance=weights.importance, recency=weights.recency, use=weights.use, hop=weights.hop)
    if not math.isfinite(fusion.k) or fusion.k < 0:
        raise RefusedError(invalid("INVALID_VALUE", "`k` is finite and not negative", "fuse.k", "60"))
    return [signal for signal in signals if signal.weight > 0], fusion


def check_min_relevance(builder: ResponseBuilder, input_: SearchInput) -> None:
    """Refuse the search if its minimum relevance is out of range."""
    if input_.min_relevance is not None and not 0 <= input_.min_relevance <= 1:
        refusal = invalid("INVALID_VALUE", "a relevance is from 0 to 1", "minRelevance", str(MIN_BEST_RELEVANCE))
        raise RefusedError(refusal)


_EDGE_LOADERS = {"sources": load_sources, "facts": load_told_facts}
"""The fields of a hit that need a read of their own."""


def _build_connection(
    builder: ResponseBuilder, ranking: Ranking, page: PageRows, checksum: int, fields: Sequence[RequestedField]
) -> SearchConnection:
    """Return the connection for the hits at these indexes of the ranking."""
    edges = build_edges(
        builder, ranking, page.rows, checksum, nested_fields(fields, "edges"), nested_fields(fields, "nodes")
    )
    return SearchConnection(
        edges=edges,
        nodes=[edge.node for edge in edges],
        page_info=page_info([edge.cursor for edge in edges], page),
        total_count=sum(1 for _ in visible_indexes(builder, ranking)),
        position=Position(builder.view.position),
        embedder=ranking.embedder,
        notices=[
            *ranking.notices,
            *list_time_notices(builder.view),
        ],
    )


def build_edges(
    builder: ResponseBuilder,
    ranking: Ranking,
    indexes: NDArray[np.int64],
    checksum: int,
    edge_fields: Sequence[RequestedField],
    node_fields: Sequence[RequestedField] = (),
) -> list[SearchEdge]:
    """Return the hits at these indexes of the ranking, with the fields that are requested of them and, in addition, of
    their items. `checksum` identifies the search in cursors."""
    view = builder.view
    states = view.items(ranking.dense_ids[indexes].tolist())
    items = builder.items(states, [*nested_fields(edge_fields, "node"), *node_fields])
    loaded_by_hit: list[dict[Path, Any]] = [{} for _ in states]
    for requested_field in edge_fields:
        if load := _EDGE_LOADERS.get(requested_field.name):
            value_of = load(builder, states, requested_field)
            for loaded_fields, state in zip(loaded_by_hit, states, strict=True):
                loaded_fields[requested_field.path] = value_of(state)
    passages: list[Passage | None] = [None for _ in states]
    if any(requested_field.name == "passage" for requested_field in edge_fields):
        passages = [
            Passage(text=match.text, start=match.start, end=match.end) if match else None
            for match in find_passages(view, ranking.passage_query, states)
        ]
    is_explained = any(requested_field.name == "explanation" for requested_field in edge_fields)
    return [
        SearchEdge(
            cursor=format_cursor(PageCursor(view.position, state.dense, index + 1, checksum)),
            score=float(ranking.totals[index]),
            relevance=float(ranking.relevances[index]),
            node=item,
            passage=passage,
            loaded_fields=loaded_fields,
            ranking_entry=(ranking, index, describe_way(view, ranking, index) if is_explained else None),
        )
        for index, state, item, passage, loaded_fields in zip(
            indexes.tolist(), states, items, passages, loaded_by_hit, strict=True
        )
    ]


def visible_indexes(builder: ResponseBuilder, ranking: Ranking, start: int = 0) -> Iterator[int]:
    """Yield the indexes in the ranking from `start` on, without items that were erased since it was computed."""
    erased = builder.view.scope.columns.erased_dense_ids
    return (index for index in range(start, len(ranking.dense_ids)) if int(ranking.dense_ids[index]) not in erased)
