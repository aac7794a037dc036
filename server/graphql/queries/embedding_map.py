"""The field `embeddingMap`: memories as points that are near each other if their meanings are, and a question."""

from itertools import islice
from typing import Annotated, Any

import numpy as np
import strawberry
from numpy.typing import NDArray

from engine.database.graph_view.embedding_layout import place_query, place_vectors
from engine.database.graph_view.subgraph import GraphRequest, select_subgraph
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.policy.cost import Cost
from server.graphql.queries.arguments import AsOfArgument, AtLeast, ValidAt, read_options
from server.graphql.queries.graph import DEFAULT_NODES, Graph, MaxNodes, build_graph, check_range, item_label
from server.graphql.queries.search.hits import run_search, visible_indexes
from server.graphql.queries.search.inputs import SearchInput
from server.graphql.types.fields import field

_MAX_HITS = 10
_FREE = Cost(weight=0)
_NO_EMBEDDER = "The map needs embeddings, and this server has no embedder. See the setting `embedder`."


@strawberry.type(description="A position on a map of embeddings.")
class EmbeddingMapPoint:
    x: float = field("Horizontal position.")
    y: float = field("Vertical position.")


@strawberry.type(description="A memory that the search for the question of a map has found.")
class EmbeddingMapHit:
    id: strawberry.ID = field("ID of the memory.")
    label: str = field("The beginning of its text, as in `GraphNode`.")


@strawberry.type(description="Memories in a plane, near each other if their embeddings are similar.")
class EmbeddingMap:
    graph: Graph = strawberry.field(
        description="The hits and the newest memories that have an embedding, without relations. `nodeTotal` counts "
        "all memories.",
        directives=[_FREE],
    )
    question: EmbeddingMapPoint | None = strawberry.field(
        description="Position of the question; null if there is none, it has no embedding, or the map is empty.",
        directives=[_FREE],
    )
    hits: list[EmbeddingMapHit] = strawberry.field(
        description=f"The first {_MAX_HITS} memories that `search` finds for the question, best first.",
        directives=[_FREE],
    )
    notices: list[str] = field("Why memories are missing from the map, and notes on the search.")


Question = Annotated[
    str | None, strawberry.argument(description="A text to search for; at most `limits.search_characters`.")
]


async def read_embedding_map(
    info: ResolverInfo, question: Question = None, max_nodes: MaxNodes = DEFAULT_NODES,
    as_of: AsOfArgument = None, valid_at: ValidAt = None, at_least: AtLeast = None,
) -> Any:  # fmt: skip
    """Return the map of the visible memories. Its search doesn't count as their use."""
    context = info.context
    input_ = SearchInput(text=question or "", kinds=["Memory"], as_of=as_of, valid_at=valid_at)

    def read_map(builder: ResponseBuilder) -> EmbeddingMap:
        check_range("maxNodes", max_nodes, "requests.graph_nodes", context.limits.graph_nodes)
        return _build_map(builder, input_, max_nodes)

    options = read_options(context, as_of, valid_at, at_least, False)
    return await context.read(read_map, options, needs=("texts", "vectors"))


def _build_map(builder: ResponseBuilder, input_: SearchInput, max_nodes: int) -> EmbeddingMap:
    view = builder.view
    hits, query, search_notices = _search_memories(builder, input_)
    memories = np.union1d(np.flatnonzero(view.scope.visible_of_kinds("Memory")), hits)
    roots, vectors, notices = _read_embeddings(view, memories, hits, max_nodes)
    positions = place_vectors(vectors).round(2)
    request = GraphRequest(
        tuple(roots.tolist()), hops=0, kinds=(), relation_kinds=None, min_weight=0, max_nodes=max_nodes, max_relations=0
    )
    graph = build_graph(view, select_subgraph(view, request), positions, (), {})
    graph.node_total = len(memories)
    point = place_query(query, vectors, positions) if query is not None and len(roots) else None
    return EmbeddingMap(
        graph=graph,
        question=None if point is None else EmbeddingMapPoint(x=round(point.real, 2), y=round(point.imag, 2)),
        hits=[
            EmbeddingMapHit(id=strawberry.ID(hit.id), label=item_label(view, hit)) for hit in view.items(hits.tolist())
        ],
        notices=[*notices, *search_notices],
    )


def _search_memories(
    builder: ResponseBuilder, input_: SearchInput
) -> tuple[Numbers, NDArray[np.float32] | None, list[str]]:
    """Return the versions of the hits, the vector of the question, and the notices of the search."""
    if not input_.text.strip():
        return np.empty(0, np.int64), None, []
    search = run_search(builder, input_)
    ranking = search.ranking
    hits = ranking.dense_ids[list(islice(visible_indexes(builder, ranking), _MAX_HITS))]
    query_vectors = search.session.query_vectors
    query_vectors.prepare([input_.text])
    return hits, query_vectors.vector_of(input_.text), list(ranking.notices)


def _read_embeddings(
    view: ReadView, memories: Numbers, hits: Numbers, max_nodes: int
) -> tuple[Numbers, NDArray[np.float32], list[str]]:
    """Return the ascending roots of the hits and the newest memories, their vectors, and why others are left out."""
    if view.embedder is None:
        return memories[:0], np.empty((0, 0), np.float32), [_NO_EMBEDDER]
    versions = np.concatenate([hits, np.setdiff1d(memories, hits)[::-1]])[:max_nodes]
    roots, indexes = np.unique(view.scope.columns.column("root")[versions], return_index=True)
    vectors = view.stores.vectors.unit_vectors(view.embedder.model, view.embedder.width, versions[indexes])
    embedded = np.flatnonzero(vectors.any(axis=1))
    notices = []
    if len(memories) > max_nodes:
        notices.append(f"The map is limited to {max_nodes:,} of {len(memories):,} memories: any hits, then the newest.")
    if missing_count := len(roots) - len(embedded):
        notices.append(f"Memories without an embedding of `{view.embedder.model}` are left out: {missing_count:,}.")
    return roots[embedded], vectors[embedded], notices
