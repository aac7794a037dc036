"""The root type Query. Each field is one read of the tenant at one position, including everything nested in it."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Annotated, Any

import strawberry

from engine.database.read import lookup
from engine.database.read.read_options import ReadOptions
from engine.model.reference_resolution import ReferenceContext
from server.graphql.connections.listing import Listing, vector_stores
from server.graphql.connections.pages import Paging
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import ResolverInfo
from server.graphql.execution.selection import requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.queries import keys as principals
from server.graphql.queries import memql_describe as descriptions
from server.graphql.queries import memql_editor as assist
from server.graphql.queries.accounts import ACCOUNTS, Account
from server.graphql.queries.analytics.figures import ANALYTICS
from server.graphql.queries.analytics.types import Analytics
from server.graphql.queries.answers import read_answers
from server.graphql.queries.arguments import (
    AsOfArgument,
    AtLeast,
    Id,
    OrderBy,
    ValidAt,
    WaitForMemories,
    parse_paging,
    read_options,
)
from server.graphql.queries.audit import AuditConnection, audit
from server.graphql.queries.catalog import Catalog, read_catalog
from server.graphql.queries.cluster import ClusterOverview, read_cluster
from server.graphql.queries.co_mentions import CoMentionSentences, read_co_mention_sentences
from server.graphql.queries.diff import DEFAULT_ROWS, DIFF_RESULT, ItemDiffConnection, compare_items, compare_query
from server.graphql.queries.document_progress import DocumentProgress, read_document_progress
from server.graphql.queries.documents import list_documents
from server.graphql.queries.embedding_map import EmbeddingMap, read_embedding_map
from server.graphql.queries.export import ExportPart, read_export
from server.graphql.queries.grants import read_blocked_sharers, read_grants
from server.graphql.queries.graph import DEFAULT_NODES, Graph, ItemPath, read_graph, read_shortest_paths
from server.graphql.queries.memql import OUTCOME, run_query
from server.graphql.queries.operations import (
    TENANTS,
    Consolidation,
    Operations,
    TenantSummary,
    read_operations,
    resolve_consolidation,
)
from server.graphql.queries.own_day import Agenda, read_agenda, read_own_time_zone
from server.graphql.queries.previews import retention
from server.graphql.queries.previews.erasure import DEFAULT_EFFECTS, ErasurePreview, read_preview
from server.graphql.queries.previews.labels import LABEL_PREVIEW, LabelPreview
from server.graphql.queries.previews.undo import UndoPreview, read_undo_preview
from server.graphql.queries.previews.writes import WritePreview, read_write_preview
from server.graphql.queries.profile import resolve_own_profile
from server.graphql.queries.receipt_key import RECEIPT_KEY
from server.graphql.queries.search.context_types import PromptContext
from server.graphql.queries.search.expected_hits import ExpectedHit, read_expected_hits
from server.graphql.queries.search.hits import SearchConnection, search_items
from server.graphql.queries.search.lessons import read_lessons
from server.graphql.queries.search.prompt_context import read_prompt_context
from server.graphql.queries.search.recap import read_recap
from server.graphql.queries.steering import PinnedItems, TurnChanges, read_pinned_items, read_turn_changes
from server.graphql.queries.teams import Team, read_teams
from server.graphql.queries.users import UserList, read_user_node_ids, read_users
from server.graphql.queries.webhooks import WEBHOOKS, Webhook
from server.graphql.types.answers import AgentAnswer
from server.graphql.types.connection import Connection, ItemConnection
from server.graphql.types.documents import DocumentPage
from server.graphql.types.fields import Kinds
from server.graphql.types.filter_inputs import ItemFilter, Lifecycle, LifecycleArgument, Where
from server.graphql.types.grants import AccessGrant, GrantResponse
from server.graphql.types.items import Entity, Fact, Goal, Insight, Memory, Proposal, Task
from server.graphql.types.nodes import Event, Item, Node, Stream
from server.graphql.types.order_inputs import ItemOrder
from server.graphql.types.paging import After, Before, First, Last
from server.graphql.types.profiles import PROFILE_COST, Profile
from server.graphql.types.references import (
    DomainArgument,
    IdArgument,
    ItemReferenceInput,
    KeyArgument,
    KindArgument,
    OwnerArgument,
    read_reference,
)
from server.graphql.types.scalars import Position

Ids = Annotated[list[strawberry.ID], strawberry.argument(description="The IDs; at most `limits.read_rows`.")]
StreamArgument = Annotated[
    ItemReferenceInput | None, strawberry.argument(description="Only events of this stream. Default: all streams.")
]

_CURRENT_ITEMS = [Lifecycle.CURRENT]


# Single items


async def _read_node(
    info: ResolverInfo, id_: Id, as_of: AsOfArgument = None, valid_at: ValidAt = None,
    at_least: AtLeast = None, wait_for_memories: WaitForMemories = False,
) -> Any:  # fmt: skip
    return (await _read_nodes(info, [id_], as_of, valid_at, at_least, wait_for_memories))[0]


async def _read_nodes(
    info: ResolverInfo, ids: Ids, as_of: AsOfArgument = None, valid_at: ValidAt = None,
    at_least: AtLeast = None, wait_for_memories: WaitForMemories = False,
) -> Any:  # fmt: skip
    fields = requested_fields(info._raw_info)
    return await info.context.read(
        lambda builder: builder.nodes(ids, fields, includes_ended=valid_at is None),
        read_options(info.context, as_of, valid_at, at_least, wait_for_memories),
        needs=vector_stores(fields),
    )


async def _read_item(
    info: ResolverInfo, id_: IdArgument = None, key: KeyArgument = None, owner: OwnerArgument = None,
    domain: DomainArgument = None, kind: KindArgument = None, as_of: AsOfArgument = None, valid_at: ValidAt = None,
    at_least: AtLeast = None, wait_for_memories: WaitForMemories = False,
) -> Any:  # fmt: skip
    reference = ItemReferenceInput(id=id_, key=key, owner=owner, domain=domain, kind=kind)
    options = read_options(info.context, as_of, valid_at, at_least, wait_for_memories)
    return await _read_reference(info, reference, (), options)


def _item_resolver(kind: str) -> Any:
    async def resolve(
        info: ResolverInfo, id_: IdArgument = None, key: KeyArgument = None, owner: OwnerArgument = None,
        domain: DomainArgument = None, as_of: AsOfArgument = None, valid_at: ValidAt = None,
        at_least: AtLeast = None, wait_for_memories: WaitForMemories = False,
    ) -> Any:  # fmt: skip
        reference = ItemReferenceInput(id=id_, key=key, owner=owner, domain=domain)
        options = read_options(info.context, as_of, valid_at, at_least, wait_for_memories)
        return await _read_reference(info, reference, (kind,), options)

    return resolve


async def _read_reference(
    info: ResolverInfo, reference: ItemReferenceInput, kinds: tuple[str, ...], options: ReadOptions
) -> Any:
    fields = requested_fields(info._raw_info)

    def read_item(builder: ResponseBuilder) -> Item | None:
        context = ReferenceContext("key" if reference.id is None else "id", kinds)
        state = lookup.find_visible_item(
            builder.view, read_reference(reference, context.place), context, includes_ended=options.valid_at == "now"
        )
        return builder.items([state], fields)[0] if state else None

    return await info.context.read(read_item, options, needs=vector_stores(fields))


# Pages


async def _read_item_page(
    info: ResolverInfo, kinds: Kinds = None, where: Where = None, order_by: OrderBy = None,
    first: First = None, after: After = None, last: Last = None, before: Before = None,
    as_of: AsOfArgument = None, valid_at: ValidAt = None,
    at_least: AtLeast = None, wait_for_memories: WaitForMemories = False,
    lifecycle: LifecycleArgument = _CURRENT_ITEMS,
) -> Any:  # fmt: skip
    listing = _create_listing(info, kinds, where, order_by, parse_paging(first, last, after, before))
    return await info.context.read(
        lambda builder: replace(listing, kinds=builder.check_kinds(kinds), lifecycle=lifecycle).page(builder),
        read_options(info.context, as_of, valid_at, at_least, wait_for_memories, listing.paging.cursor),
        needs=vector_stores(listing.fields),
    )


def _page_resolver(kind: str) -> Any:
    async def resolve(
        info: ResolverInfo, where: Where = None, order_by: OrderBy = None,
        first: First = None, after: After = None, last: Last = None, before: Before = None,
        as_of: AsOfArgument = None, valid_at: ValidAt = None,
        at_least: AtLeast = None, wait_for_memories: WaitForMemories = False,
    ) -> Any:  # fmt: skip
        return await _read_item_page(
            info, [kind], where, order_by, first, after, last, before, as_of, valid_at, at_least, wait_for_memories
        )

    return resolve


async def _read_events(
    info: ResolverInfo, stream: StreamArgument = None, where: Where = None, order_by: OrderBy = None,
    first: First = None, after: After = None, last: Last = None, before: Before = None,
    as_of: AsOfArgument = None, valid_at: ValidAt = None,
    at_least: AtLeast = None, wait_for_memories: WaitForMemories = False,
) -> Any:  # fmt: skip
    listing = _create_listing(info, ["Event"], where, order_by, parse_paging(first, last, after, before))

    def read_page(builder: ResponseBuilder) -> Connection[Any]:
        root = lookup.find_stream(builder.view, read_reference(stream, "stream"), "stream") if stream else 0
        return listing.page(builder, root)

    options = read_options(info.context, as_of, valid_at, at_least, wait_for_memories, listing.paging.cursor)
    return await info.context.read(read_page, options, needs=vector_stores(listing.fields))


def _create_listing(
    info: ResolverInfo,
    kinds: Sequence[str] | None,
    where: ItemFilter | None,
    order: Sequence[ItemOrder] | None,
    paging: Paging,
) -> Listing:
    fields = requested_fields(info._raw_info)
    return Listing(tuple(kinds or ()), where, tuple(order or ()), paging, fields, part=info.context.merged_part)


async def _read_position(
    info: ResolverInfo, at_least: AtLeast = None, wait_for_memories: WaitForMemories = False
) -> Any:
    return await info.context.read_position(read_options(info.context, None, None, at_least, wait_for_memories))


def _item_field(kind: str, subject: str) -> Any:
    description = f"{subject} with this ID, as `node` returns it, or with this key; null if there is none."
    return strawberry.field(resolver=_item_resolver(kind), description=description)


_DEFAULT_ORDER = "by default in the order in which they were recorded."


@strawberry.type(description="Reads of a tenant. Each field is one read, at one journal position.")
class Query:
    node: Node | None = strawberry.field(
        resolver=_read_node,
        description="The item or relation with this ID, also if it was forgotten or superseded: then `retiredAt` or "
        "`validTo` is set. Null if there is none that you may see, if it was erased, or if it was not valid at "
        "`validAt`.",
    )
    nodes: list[Node | None] = strawberry.field(
        resolver=_read_nodes,
        description="The items and relations with these IDs, in the same order, each as `node` returns it.",
        directives=[Cost(weight=1, multipliers=["ids"])],
    )
    item: Item | None = strawberry.field(
        resolver=_read_item,
        description="The item of any kind with this ID or key; null if there is none that you may see.",
    )
    event: Event | None = _item_field("Event", "The event")
    memory: Memory | None = _item_field("Memory", "The memory")
    fact: Fact | None = _item_field("Fact", "The fact")
    insight: Insight | None = _item_field("Insight", "The insight")
    goal: Goal | None = _item_field("Goal", "The goal")
    task: Task | None = _item_field("Task", "The task")
    stream: Stream | None = _item_field("Stream", "The stream, even if it is retired,")
    entity: Entity | None = _item_field("Entity", "The entity")
    proposal: Proposal | None = _item_field("Proposal", "The proposal")
    items: ItemConnection = strawberry.field(
        resolver=_read_item_page, description=f"Items of any kind, {_DEFAULT_ORDER}"
    )
    streams: Connection[Stream] = strawberry.field(
        resolver=_page_resolver("Stream"), description=f"Streams, {_DEFAULT_ORDER}"
    )
    events: Connection[Event] = strawberry.field(resolver=_read_events, description=f"Events, {_DEFAULT_ORDER}")
    memories: Connection[Memory] = strawberry.field(
        resolver=_page_resolver("Memory"), description=f"Memories, {_DEFAULT_ORDER}"
    )
    facts: Connection[Fact] = strawberry.field(resolver=_page_resolver("Fact"), description=f"Facts, {_DEFAULT_ORDER}")
    insights: Connection[Insight] = strawberry.field(
        resolver=_page_resolver("Insight"), description=f"Insights, {_DEFAULT_ORDER}"
    )
    goals: Connection[Goal] = strawberry.field(resolver=_page_resolver("Goal"), description=f"Goals, {_DEFAULT_ORDER}")
    tasks: Connection[Task] = strawberry.field(resolver=_page_resolver("Task"), description=f"Tasks, {_DEFAULT_ORDER}")
    entities: Connection[Entity] = strawberry.field(
        resolver=_page_resolver("Entity"), description=f"Entities, {_DEFAULT_ORDER}"
    )
    proposals: Connection[Proposal] = strawberry.field(
        resolver=_page_resolver("Proposal"), description=f"Proposals, {_DEFAULT_ORDER}"
    )
    answers: Connection[AgentAnswer] = strawberry.field(
        resolver=read_answers, description=f"What agents have answered, {_DEFAULT_ORDER}"
    )
    documents: DocumentPage = strawberry.field(
        resolver=list_documents, description="The documents that you may see, in the order of their keys."
    )
    blocked_sharers: Connection[GrantResponse] = strawberry.field(
        resolver=read_blocked_sharers, description=f"Your blocks, and those of whom you act for, {_DEFAULT_ORDER}"
    )
    grants: Connection[AccessGrant] = strawberry.field(
        resolver=read_grants, description=f"The grants in force that you have made or received, {_DEFAULT_ORDER}"
    )
    item_diff: ItemDiffConnection = strawberry.field(
        resolver=compare_items,
        description="The items that were added, changed or removed between two moments, each as it was then. With a "
        "filter, items also count as added or removed if they match it at only one of them.",
    )
    graph: Graph = strawberry.field(
        resolver=read_graph,
        description="For the web console: a part of the tenant's graph with positions for a picture. The same request "
        "places the same nodes at the same positions, and what was recorded since beside them.",
        directives=[Cost(weight=500, multipliers=["maxNodes"], assumed_size=DEFAULT_NODES)],
    )
    co_mention_sentences: CoMentionSentences = strawberry.field(
        resolver=read_co_mention_sentences,
        description="For the web console: the sentences that name two entities together, such as the ends of one of a "
        "graph's `coMentions`.",
        directives=[Cost(weight=100, multipliers=["first"], assumed_size=20)],
    )
    embedding_map: EmbeddingMap = strawberry.field(
        resolver=read_embedding_map,
        description="For the web console: memories with positions by the similarity of their embeddings, and a "
        "question and its hits among them. It doesn't count as use. Without an embedder, the map is empty and "
        "`notices` says so.",
        directives=[Cost(weight=500, multipliers=["maxNodes"], assumed_size=DEFAULT_NODES)],
    )
    shortest_paths: list[ItemPath] = strawberry.field(
        resolver=read_shortest_paths,
        description="The shortest paths between two items, by relations in any direction; empty if they are not "
        "connected.",
        directives=[Cost(weight=100, multipliers=["first"])],
    )
    search: SearchConnection = strawberry.field(
        resolver=search_items,
        description="The items that match a text best, by full-text and semantic search, with their source events.",
        directives=[Cost(weight=20, multipliers=["first"])],
    )
    expected_hits: list[ExpectedHit] = strawberry.field(
        resolver=read_expected_hits,
        description="Where these items are among the hits of a search, and why one of them isn't a hit. In the order "
        "of `items`.",
        directives=[Cost(weight=100, multipliers=["items"])],
    )
    prompt_context: PromptContext = strawberry.field(
        resolver=read_prompt_context,
        description="The sentences that a request needs, as text for the prompt of a language model, within a number "
        "of tokens. For an empty text, your latest decisions.",
        directives=[Cost(weight=100)],
    )
    lessons: PromptContext = strawberry.field(
        resolver=read_lessons,
        description="What got past the same error of a tool in your earlier calls, as text for the prompt of a "
        "language model. The text is usually empty.",
        directives=[Cost(weight=20)],
    )
    recap: PromptContext = strawberry.field(
        resolver=read_recap,
        description="What was asked, what was done with tools and what is open in one of your conversations, as text "
        "for an agent that has lost its history. All its lines are computed ones. It is empty for an unknown key.",
        directives=[Cost(weight=100)],
    )
    profile: Profile | None = strawberry.field(
        resolver=resolve_own_profile,
        description="Your own profile, from your own facts. Null if no entity is known to stand for you: your entity "
        "`the user`, the only person who wrote your events, or one with the name of your principal.",
        directives=[PROFILE_COST],
    )
    pinned_items: PinnedItems = strawberry.field(
        resolver=read_pinned_items,
        description="Your own items that are in each of your prompts, by your choice or by the server's, and those "
        "pins of the organization and of teams that you may change.",
        directives=[PROFILE_COST],
    )
    turn_changes: TurnChanges = strawberry.field(
        resolver=read_turn_changes,
        description="What some messages have added, pinned, changed, finished, ended or forgotten, without what was "
        "undone or forgotten since. By default it waits until they are consolidated.",
        directives=[Cost(weight=20, multipliers=["first"], assumed_size=20)],
    )
    user_node_ids: list[strawberry.ID] = strawberry.field(
        resolver=read_user_node_ids,
        description="For the web console: the IDs of the nodes that stand for you, by `@user`.",
    )
    users: UserList = strawberry.field(
        resolver=read_users,
        description="The users whose private items you see: yourself and your `owners`, or as an administrator all.",
        directives=[Cost(weight=20, multipliers=["first"], assumed_size=20)],
    )
    teams: list[Team] = strawberry.field(
        resolver=read_teams,
        description="The teams that have members or items, or that the types name. For services and administrators.",
        directives=[Cost(weight=20, assumed_size=20)],
    )
    time_zone: str | None = strawberry.field(
        resolver=read_own_time_zone,
        description="The IANA name of your time zone; null if you have not chosen one with `setTimeZone`.",
    )
    agenda: Agenda = strawberry.field(
        resolver=read_agenda,
        description="Your own tasks, with their due dates in local time.",
        directives=[Cost(weight=20, multipliers=["first"], assumed_size=20)],
    )
    memql: Any = strawberry.field(
        resolver=run_query,
        graphql_type=OUTCOME,
        description="Runs a MemQL query on this tenant, with your permissions.",
        directives=[Cost(weight=100)],
    )
    memql_diff: Any = strawberry.field(
        resolver=compare_query,
        graphql_type=DIFF_RESULT,
        description="What differs between the results of a MemQL query at two moments. Each is read as it was: what "
        "had been recorded by then, about what was true then.",
        directives=[Cost(weight=200, multipliers=["first"], assumed_size=DEFAULT_ROWS)],
    )
    memql_check: assist.MemqlCheckResult = strawberry.field(
        resolver=assist.check_query,
        description="For editors: finds the errors and warnings in a query, without running it.",
        directives=[Cost(weight=5)],
    )
    memql_complete: list[assist.MemqlCompletion] = strawberry.field(
        resolver=assist.complete_query,
        description="For editors: suggests how to complete a query at the cursor, the likeliest first.",
        directives=[Cost(weight=5)],
    )
    memql_describe: Any = strawberry.field(
        resolver=descriptions.describe_query,
        graphql_type=descriptions.DESCRIBE_RESULT,
        description="Returns the signature of a query (parameters, columns, number of rows) without running it.",
        directives=[Cost(weight=5)],
    )
    memql_explain: Any = strawberry.field(
        resolver=descriptions.explain_query,
        graphql_type=descriptions.EXPLAIN_RESULT,
        description="Returns the plan by which a query would be run now, without running it. For other stages and for "
        "measured times, run the query with EXPLAIN or PROFILE through `memql`.",
        directives=[Cost(weight=10)],
    )
    memql_word: assist.MemqlWord | None = strawberry.field(
        resolver=assist.describe_word,
        description="For editors: documentation of the word at the cursor of a query; null if there is none.",
        directives=[Cost(weight=5)],
    )
    memql_format: str | None = strawberry.field(
        resolver=assist.format_query,
        description="For editors: the query with a line for each clause and the usual spacing. Its meaning and "
        "comments stay the same. Null if it has a syntax error, or a comment within a clause.",
        directives=[Cost(weight=5)],
    )
    catalog: Catalog = strawberry.field(
        resolver=read_catalog,
        description="The names that the queries of this tenant can use: kinds, labels, relation kinds and properties.",
        directives=[Cost(weight=10)],
    )
    audit: AuditConnection = strawberry.field(
        resolver=audit,
        description="The journal records that changed something you may see, newest first: who did what, and why.",
    )
    consolidation: Consolidation | None = strawberry.field(
        resolver=resolve_consolidation,
        description="The progress of making memories from events; null if this server makes none.",
        directives=[Cost(weight=5)],
    )
    document_progress: DocumentProgress = strawberry.field(
        resolver=read_document_progress,
        description="How many sections of documents wait for their vectors, entities and facts, and for how long.",
        directives=[Cost(weight=5)],
    )
    erasure_preview: ErasurePreview = strawberry.field(
        resolver=read_preview,
        description="What the mutation `erase` would do now with this selection, and why. Nothing is erased.",
        directives=[Cost(weight=100, multipliers=["first"], assumed_size=DEFAULT_EFFECTS)],
    )
    undo_preview: UndoPreview = strawberry.field(
        resolver=read_undo_preview,
        description="What the mutation `undo` would change now. If it would be refused, the error says why.",
        directives=[Cost(weight=20, multipliers=["first"], assumed_size=DEFAULT_EFFECTS)],
    )
    operations: Operations = strawberry.field(
        resolver=read_operations,
        description="The state of the tenant and of its server, for administrators.",
        directives=[Cost(weight=100)],
    )
    cluster: ClusterOverview | None = strawberry.field(
        resolver=read_cluster,
        description="The state of the cluster, for administrators of the whole server; null if it is alone. To ask a "
        "certain node, also if the cluster is not available, send it the header `X-MemQL-Node: local`.",
        directives=[Cost(weight=10)],
    )
    write_preview: WritePreview = strawberry.field(
        resolver=read_write_preview,
        description="What a mutation would change now. If it would be refused, the error says why.",
        directives=[Cost(weight=20, multipliers=["first"], assumed_size=DEFAULT_EFFECTS)],
    )
    position: Position = strawberry.field(
        resolver=_read_position, description="The current journal position of the tenant."
    )
    export: ExportPart = strawberry.field(
        resolver=read_export,
        description="The next part of an export of everything that you may see, as `memql export` writes it.",
        directives=[Cost(weight=1_000)],
    )
    analytics: Analytics = ANALYTICS
    retention_templates: list[retention.RetentionTemplate] = retention.RETENTION_TEMPLATES
    retention_preview: retention.RetentionPreview = retention.RETENTION_PREVIEW
    label_preview: LabelPreview = LABEL_PREVIEW
    me: principals.Me = principals.ME
    keys: list[principals.ApiKey] = principals.KEYS
    accounts: list[Account] = ACCOUNTS
    webhooks: list[Webhook] = WEBHOOKS
    receipt_key: str = RECEIPT_KEY
    tenants: list[TenantSummary] = TENANTS
