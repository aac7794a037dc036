"""The fields `graph` and `shortestPaths`: a part of the tenant's graph for a picture, and what connects two items."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Annotated, Any

import numpy as np
import strawberry
from strawberry.scalars import JSON

from engine.database.graph_view.layout import Positions
from engine.database.graph_view.merged_entities import add_same_items, merge_entities
from engine.database.graph_view.subgraph import HIDDEN_KINDS, MIN_ENTITIES, GraphRequest, Subgraph, select_subgraph
from engine.database.graph_view.tracked_items import select_owner_graph
from engine.database.projections.columns.visibility import visible_owners
from engine.database.query.queries import QueryRequest, collect_items, open_result
from engine.database.read.lookup import find_items
from engine.database.read.read_view import ReadView
from engine.database.read.shortest_paths import find_shortest_paths
from engine.memory.lifecycle.insights.groups import find_themes
from engine.model.documents import is_section
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.tenant.tenant import Tenant
from memql.catalog.captions import find_caption, shorten_line
from memql.errors import Problem, Reason, Refusal, invalid, not_found
from memql.types.plain_nodes import PLAIN_KIND
from server.graphql.connections.filter_compiler import check_names
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import RequestedField, nested_fields, requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.queries.arguments import AsOfArgument, AtLeast, ValidAt, read_options
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field
from server.graphql.types.nodes import Item, Relation
from server.graphql.types.scalars import Position

DEFAULT_NODES, DEFAULT_RELATIONS = 1_500, 6_000
_MAX_LABEL_LENGTH = 80
_MAX_MARKDOWN_LENGTH = 1_000
"""Characters of a section that are read for its label. The targets of links can be most of them."""
_FREE = Cost(weight=0)


# Paths


@strawberry.type(description="A path between two items.")
class ItemPath:
    items: list[Item] = strawberry.field(description="The items, from the first to the last.", directives=[_FREE])
    relations: list[Relation] = strawberry.field(
        description="The relations between consecutive items. Each may point in either direction.", directives=[_FREE]
    )


FromId = Annotated[strawberry.ID, strawberry.argument(name="from", description="ID of the first item.")]
ToId = Annotated[strawberry.ID, strawberry.argument(description="ID of the last item.")]
MaxHops = Annotated[
    int, strawberry.argument(description="Maximum number of relations in a path; at most `limits.path_hops`.")
]
RelationKinds = Annotated[
    list[str] | None, strawberry.argument(description="Only relations of these kinds. Default: all.")
]
FirstPaths = Annotated[int, strawberry.argument(description="Maximum number of paths; at most `limits.read_rows`.")]


async def read_shortest_paths(
    info: ResolverInfo, from_: FromId, to: ToId, max_hops: MaxHops = 6, relation_kinds: RelationKinds = None,
    first: FirstPaths = 1, as_of: AsOfArgument = None, valid_at: ValidAt = None, at_least: AtLeast = None,
) -> Any:  # fmt: skip
    """Return the shortest paths between two items."""
    fields = requested_fields(info._raw_info)

    def find_paths(builder: ResponseBuilder) -> list[ItemPath]:
        view, limits = builder.view, builder.view.limits
        check_range("maxHops", max_hops, "limits.path_hops", limits.path_hops)
        check_range("first", first, "limits.read_rows", limits.read_rows)
        _check_kinds(view, None, relation_kinds)
        items = find_items(view, [from_, to])
        for name, id_ in (("from", from_), ("to", to)):
            if id_ not in items:
                raise RefusedError(not_found("item", id_, name))
        ends = items[from_].root, items[to].root
        paths = find_shortest_paths(view, ends, relation_kinds, max_hops=max_hops, max_paths=first)
        states = view.relations(sorted({row for path in paths for row in path.rows}))
        relations, items_by_root = builder.relations_with_ends(
            states, nested_fields(fields, "relations"), nested_fields(fields, "items")
        )
        relation_of = {state.row: relation for state, relation in zip(states, relations, strict=True)}
        items_by_root = items_by_root or builder.items_by_root(ends, nested_fields(fields, "items"))
        return [
            ItemPath(
                items=[items_by_root[root] for root in path.roots], relations=[relation_of[row] for row in path.rows]
            )
            for path in paths
        ]

    return await info.context.read(find_paths, read_options(info.context, as_of, valid_at, at_least, False))


# Graph


@strawberry.type(description="A node of a graph.")
class GraphNode:
    id: strawberry.ID = field("ID of the item.")
    kind: str = field("Kind of the item.")
    label: str = field(f"Its text in one line of at most {_MAX_LABEL_LENGTH} characters; empty if it has none.")
    category: str | None = field(
        "Category of the item, such as `person` for an entity; the first label of a plain node; or null."
    )
    degree: int = field(
        "Number of its relations, also of those that the graph does not contain, and of its `coMentions`."
    )
    theme: int | None = field("Index in `themes` of the theme to which the memory belongs now; null if to none.")
    x: float = field("Horizontal position. Connected nodes are near each other, in a unit that fits their number.")
    y: float = field("Vertical position.")


@strawberry.type(description="A relation between two nodes of a graph.")
class GraphRelation:
    relation_id: strawberry.ID = field("ID of the relation.")
    kind: str = field("Kind of the relation.")
    fact_id: strawberry.ID | None = field(
        "With `factsAsRelations`, ID of the fact; `relationId` and `kind` are those of its OBJECT relation. Else null."
    )
    label: str | None = field(
        "With `factsAsRelations`, what the fact says, such as `works at` or `sister`; from a plain node, its "
        "kind; else null."
    )
    source: int = field("Index in `nodes` of the item at which it starts.")
    target: int = field("Index in `nodes` of the item to which it leads.")
    weight: float = field("Weight, from 0.05 to 1.")


@strawberry.type(description="Two entities of a graph that a sentence or a short message names together.")
class GraphCoMention:
    source: int = field("Index in `nodes` of the earlier entity. A co-mention has no direction.")
    target: int = field("Index in `nodes` of the other one.")
    weight: float = field("Weight, from 0.05 to 1. It is low for a list of names, and for a name that is everywhere.")


@strawberry.type(description="A theme of memories in a graph.")
class GraphTheme:
    id: strawberry.ID = field("ID of the insight that describes it.")
    label: str = field("Its title, or its keywords if it has none.")


@strawberry.type(description="A part of the tenant's graph for a picture.")
class Graph:
    nodes: list[GraphNode] = strawberry.field(
        description="The nodes, in the order in which the items were recorded.", directives=[_FREE]
    )
    relations: list[GraphRelation] = strawberry.field(
        description="The strongest relations between these nodes.", directives=[_FREE]
    )
    co_mentions: list[GraphCoMention] = strawberry.field(
        description="With the argument `coMentions`, the strongest pairs of nodes that are named together and have no "
        "relation, the strongest first; else empty. `coMentionSentences` returns their sentences.",
        directives=[_FREE],
    )
    themes: list[GraphTheme] = strawberry.field(description="The themes of the nodes.", directives=[_FREE])
    node_total: int = field("Number of nodes without the limit `maxNodes`.")
    relation_total: int = field("Number of relations between these nodes without the limit `maxRelations`.")
    co_mention_total: int = field("Number of such pairs that were found, with those too weak for `coMentions`.")
    position: Position = field("Journal position at which the graph was read.")


Around = Annotated[
    list[strawberry.ID] | None,
    strawberry.argument(
        description="IDs of items: the graph has these and what is near them. A theme stands for all of its memories. "
        "Default: the strongest part of the tenant."
    ),
]
Query = Annotated[
    str | None,
    strawberry.argument(description="A MemQL query: the graph has the items in its rows, and what is near them."),
]
QueryParams = Annotated[JSON | None, strawberry.argument(description="Parameters of the query, as in `memql`.")]
Hops = Annotated[
    int,
    strawberry.argument(
        description="Number of relations that lead to further items; 0 returns only the requested ones. At most "
        "`limits.path_hops`."
    ),
]
ItemKinds = Annotated[
    list[str] | None,
    strawberry.argument(
        description="Only items of these kinds, and the requested ones. Default: all but "
        f"{', '.join(HIDDEN_KINDS[:-1])} and {HIDDEN_KINDS[-1]}."
    ),
]
FactsAsRelations = Annotated[
    bool,
    strawberry.argument(
        description="Whether the nodes are entities and the relations are the current facts between them, from subject "
        f"to object. Other entities fill the graph up to {MIN_ENTITIES} nodes. `kinds` and `relationKinds` don't apply."
    ),
]
WithCoMentions = Annotated[
    bool,
    strawberry.argument(
        description="With `factsAsRelations`, whether entities that are named together count as connected too, and are "
        "listed in `coMentions`. They get what the facts leave of `maxRelations`. With `owner`, only that owner's "
        "memories count."
    ),
]
Owner = Annotated[
    str | None,
    strawberry.argument(
        description="Only the items of this owner, and the requested ones. With `factsAsRelations`, only their facts; "
        "unless `around` or `query` is given, also their threads and unfinished goals and tasks, each with a relation "
        "from its speaker that has the ID of that to its first sentence. Default: all owners."
    ),
]
MergesEntities = Annotated[
    bool,
    strawberry.argument(
        name="mergeEntities",
        description="Whether a node of your own takes the place of the entities that have a `SAME_AS` relation to it.",
    ),
]
MinWeight = Annotated[float, strawberry.argument(description="Minimum weight of the relations.")]
MaxNodes = Annotated[int, strawberry.argument(description="Maximum number of nodes; at most `requests.graph_nodes`.")]
MaxRelations = Annotated[
    int, strawberry.argument(description="Maximum number of relations; at most `requests.graph_relations`.")
]


async def read_graph(
    info: ResolverInfo, around: Around = None, query: Query = None, params: QueryParams = None, hops: Hops = 1,
    kinds: ItemKinds = None, relation_kinds: RelationKinds = None, min_weight: MinWeight = 0.0,
    max_nodes: MaxNodes = DEFAULT_NODES, max_relations: MaxRelations = DEFAULT_RELATIONS,
    facts_as_relations: FactsAsRelations = False, co_mentions: WithCoMentions = False, owner: Owner = None,
    as_of: AsOfArgument = None, valid_at: ValidAt = None, at_least: AtLeast = None,
    merges_entities: MergesEntities = False,
) -> Any:  # fmt: skip
    """Return the strongest part of the tenant's graph, or what is around some items."""
    context, fields = info.context, requested_fields(info._raw_info)
    parameters: Any = {} if params is None else params
    if not isinstance(parameters, dict):
        raise RefusalError(invalid("INVALID_TYPE", "a map of parameters is expected", "params", '{"name": "Ada"}'))
    if co_mentions and not facts_as_relations:
        message = "`coMentions` needs a graph of entities"
        raise RefusalError(invalid("INVALID_VALUE", message, "coMentions", "add `factsAsRelations: true`"))
    query_request = QueryRequest(
        query or "", parameters, context.principal, read_options(context, as_of, valid_at, at_least, False)
    )

    def work(tenant: Tenant) -> Graph | Refusal:
        check_range("maxNodes", max_nodes, "requests.graph_nodes", context.limits.graph_nodes)
        check_range("maxRelations", max_relations, "requests.graph_relations", context.limits.graph_relations)
        check_range("hops", hops, "limits.path_hops", tenant.limits.path_hops)
        with _open_view(tenant, query_request) as (view, query_items):
            context.show_position(view.position)
            _check_kinds(view, kinds, relation_kinds)
            seeds = None
            if around is not None or query is not None:
                items = [*query_items, *find_items(view, around or ()).values()]
                seeds = tuple(sorted(_include_theme_memories(view, items)))
                seeds = add_same_items(view, seeds) if merges_entities else seeds
            request = GraphRequest(
                seeds, hops, tuple(kinds or ()), None if relation_kinds is None else tuple(relation_kinds), min_weight,
                max_nodes, max_relations, facts_as_relations, owner, co_mentions,
            )  # fmt: skip
            if facts_as_relations and owner is not None and seeds is None:
                graph = select_owner_graph(view, request, owner)
            else:
                graph = select_subgraph(view, request)
            if merges_entities:
                graph = merge_entities(view, graph)
            positions = np.zeros(len(graph.roots), np.complex128)
            if any(each.name in ("x", "y") for each in nested_fields(fields, "nodes")):
                owners = visible_owners(view.scope.principal)
                positions = tenant.graph_layouts.find_positions(owners, request, graph).round(2)
            return build_graph(view, graph, positions, fields, _read_facts(view, graph) if facts_as_relations else {})

    result = await context.run_on_tenant(work)
    if isinstance(result, Refusal):
        raise RefusalError(result)
    return result


@contextmanager
def _open_view(tenant: Tenant, request: QueryRequest) -> Iterator[tuple[ReadView, list[ItemState]]]:
    """Provide the view of a request and the items in the rows of its query; none if it has no query."""
    if not request.text:
        with tenant.read_view(request.principal, request.options) as view:
            yield view, []
        return
    with open_result(tenant, request) as (view, result):
        yield view, collect_items(result.rows)


def _include_theme_memories(view: ReadView, items: Sequence[ItemState]) -> set[int]:
    """Return the identities of these items, and of the memories that belong to those of them which are themes."""
    communities = view.scope.columns.state.get("community", {})
    requested = {communities[item.root] for item in items if item.kind == "Insight" and item.root in communities}
    members = np.array([root for root, community in communities.items() if community in requested], np.int64)
    return {item.root for item in items} | set(members[view.scope.visible_versions(members) > 0].tolist())


def _read_facts(view: ReadView, graph: Subgraph) -> dict[int, ItemState]:
    """Return the facts that are the relations of a graph, or else the items to which these lead, by row."""
    facts = view.last_known_items(view.adjacency.column("source")[graph.rows].tolist())
    return dict(zip(graph.rows.tolist(), facts, strict=True))


def build_graph(
    view: ReadView,
    graph: Subgraph,
    positions: Positions,
    fields: Sequence[RequestedField],
    facts: Mapping[int, ItemState],
) -> Graph:
    names, lines = view.scope.columns.names, graph.co_mention_links
    themes, theme_indexes = _read_themes(view, graph.roots.tolist())
    has_relation_ids = any(each.name == "relationId" for each in nested_fields(fields, "relations"))
    relations = view.index.relations(graph.rows.tolist()) if has_relation_ids else {}
    nodes = [
        GraphNode(
            id=strawberry.ID(item.id),
            kind=item.kind,
            label=item_label(view, item),
            category=_category(item),
            degree=degree,
            theme=theme,
            x=place.real,
            y=place.imag,
        )
        for item, degree, theme, place in zip(
            view.last_known_items(graph.roots), graph.degrees.tolist(), theme_indexes, positions.tolist(), strict=True
        )
    ]
    return Graph(
        nodes=nodes,
        relations=[
            GraphRelation(
                relation_id=strawberry.ID(relations[row].id if relations else ""),
                kind=names[kind],
                fact_id=strawberry.ID(facts[row].id) if facts and facts[row].kind == "Fact" else None,
                label=_fact_label(facts[row], nodes[target].label)
                if facts
                else names[kind]
                if nodes[source].kind == PLAIN_KIND
                else None,
                source=source,
                target=target,
                weight=weight,
            )
            for row, kind, source, target, weight in zip(
                graph.rows.tolist(),
                view.adjacency.column("kind")[graph.rows].tolist(),
                graph.links.sources.tolist(),
                graph.links.targets.tolist(),
                graph.links.weights.tolist(),
                strict=True,
            )
        ],
        co_mentions=[
            GraphCoMention(source=source, target=target, weight=round(weight, 3))
            for source, target, weight in zip(
                lines.sources.tolist(), lines.targets.tolist(), lines.weights.tolist(), strict=True
            )
        ],
        themes=themes,
        node_total=graph.node_total,
        relation_total=graph.relation_total,
        co_mention_total=graph.co_mention_total,
        position=Position(view.position),
    )


def _category(item: ItemState) -> str | None:
    category = next(iter(item.labels), None) if item.kind == PLAIN_KIND else item.properties.get("category")
    return category if isinstance(category, str) else None


def item_label(view: ReadView, item: ItemState) -> str:
    """Return the caption of an item, as short as a picture needs it."""
    caption = find_caption(view.catalog, item.kind, item.labels, item.properties)
    if not (caption.text and item.kind in ("Memory", "Event") and is_section(item)):
        return shorten_line(caption.text, _MAX_LABEL_LENGTH)

    from engine.text.markdown_words import strip_markdown  # Its parser has 70 modules, which would delay every start.

    markdown = str(item.properties[caption.property_name])[:_MAX_MARKDOWN_LENGTH]
    headings, gap, body = markdown.partition("\n\n")
    # Only the memory of a section begins with a line of its title and headings.
    has_headings = item.kind == "Memory" and gap and "\n" not in headings
    words = f"{strip_markdown(headings)}: {strip_markdown(body)}" if has_headings else strip_markdown(markdown)
    return shorten_line(words, _MAX_LABEL_LENGTH)


def _fact_label(fact: ItemState, target: str) -> str:
    """Return the predicate of a fact in words. The qualifier of a relationship says more than its predicate. For
    a task, goal or thread, return what it is."""
    if fact.kind != "Fact":
        return (_category(fact) or fact.kind.lower()).replace("todo", "to do")[:_MAX_LABEL_LENGTH]
    predicate, qualifier = (str(fact.properties.get(name) or "") for name in ("predicate", "qualifier"))
    if predicate == "plans":  # Nobody plans a person or a town, but to visit one.
        action = str(fact.properties.get("object") or "").removesuffix(target).strip()
        predicate = f"plans: {action}" if action else predicate
    is_role = qualifier and (fact.properties.get("category") == "relationship" or predicate == "attribute")
    words = "not" if fact.properties.get("negated") else "", "" if is_role else predicate.replace("_", " "), qualifier
    return " ".join(" ".join(words).split())[:_MAX_LABEL_LENGTH]


def _read_themes(view: ReadView, roots: Sequence[int]) -> tuple[list[GraphTheme], list[int | None]]:
    """Return the visible themes of these identities, and for each identity the index of its theme."""
    communities, columns = view.scope.columns.state.get("community", {}), view.scope.columns
    node_communities = [communities.get(root) for root in roots]
    insights = np.flatnonzero(find_themes(view.scope) & view.scope.visible_mask)
    insight_by_community = {
        communities[root]: dense
        for dense, root in zip(insights.tolist(), columns.column("root")[insights].tolist(), strict=True)
    }
    present = sorted({each for each in node_communities if each in insight_by_community})
    indexes = {community: index for index, community in enumerate(present)}
    themes = []
    for insight in view.items(insight_by_community[community] for community in present):
        title, tags = insight.properties.get("title"), insight.properties.get("tags")
        label = (
            ", ".join(map(str, tags)) if isinstance(tags, list) and tags and not title else item_label(view, insight)
        )
        themes.append(GraphTheme(id=strawberry.ID(insight.id), label=label))
    return themes, [None if community is None else indexes.get(community) for community in node_communities]


def check_range(name: str, value: int, limit: str, maximum: int) -> None:
    """Raise `RefusedError` if the value of an argument is negative or exceeds a limit."""
    if value < 0:
        raise RefusedError(invalid("INVALID_VALUE", f"`{name}` can't be {value}", name, "0 or more"))
    if value > maximum:
        message = f"{value:,} is more than `{limit}` allows ({maximum:,})"
        raise RefusedError(Refusal(Reason.LIMIT, (Problem("LIMIT_EXCEEDED", message, name, "request less"),)))


def _check_kinds(view: ReadView, kinds: Sequence[str] | None, relation_kinds: Sequence[str] | None) -> None:
    """Raise `RefusedError` if a name is unknown."""
    catalog = view.own_catalog
    for refusal in (
        check_names("kind", kinds, catalog.kind_names, catalog.open),
        check_names("relation kind", relation_kinds, catalog.relation_names, catalog.open),
    ):
        if refusal:
            raise RefusedError(refusal)
