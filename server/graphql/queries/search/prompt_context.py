"""The field `promptContext`: it searches, lets `engine.memory.context` write the text, and builds the response."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Annotated, Any

import numpy as np
import strawberry

from engine.database.query.read_times import list_time_notices
from engine.database.read.lookup import find_visible_item
from engine.database.read.read_view import ReadView
from engine.database.search.ranking import Ranking
from engine.database.search.scoring import IRRELEVANT_NOTICE
from engine.memory.context.context import Line, WrittenContext, write_context
from engine.memory.context.draft import Reason
from engine.memory.context.omissions import Omission
from engine.memory.context.request import Request, complete_request, read_request
from engine.memory.context.tokens import estimate_prompt_tokens
from engine.memory.profiles import profile as profiles
from engine.memory.profiles.own_profile import read_own_profile
from engine.memory.withholding.prompt_view import UNSCREENED_NOTICE
from engine.model.instruction_scope import RequestedScope
from engine.model.local_time import to_local
from engine.model.reference_resolution import ReferenceContext
from engine.model.time_zones import to_zone
from engine.runtime.refusals import RefusedError
from memql.errors import invalid, not_found, over_limit
from server.graphql.connections.pages import query_checksum
from server.graphql.connections.profiles import build_profile
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.connections.where import apply_filter
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.selection import RequestedField, nested_fields, requested_fields
from server.graphql.queries.search.arbitration import Hit, arbitrate_hits
from server.graphql.queries.search.context_search import search_for_context
from server.graphql.queries.search.context_types import (
    MAX_OMITTED,
    ContextItem,
    ContextLine,
    ContextLineReason,
    PromptContext,
    SentenceLabel,
    SentenceSignal,
)
from server.graphql.queries.search.expected.lines import ContextRun, explain_expected
from server.graphql.queries.search.hits import (
    build_edges,
    check_min_relevance,
    find_searched_items,
    prepare_read,
    query_key_of,
)
from server.graphql.queries.search.inputs import DEFAULT_KINDS, Search, SearchInput
from server.graphql.queries.search.lessons import filter_insights
from server.graphql.queries.search.node_hits import NodeHits
from server.graphql.queries.search.omitted_always import create_omitted_always, list_omission_notices
from server.graphql.queries.search.prompt_views import restrict_view
from server.graphql.queries.search.requested_scope import split_scope
from server.graphql.types.references import ItemReferenceInput, read_reference
from server.graphql.types.scalars import LocalTimestamp, Position, Timestamp

DEFAULT_TOKENS = 2_000
_MODEL_NOTICE = "some of your messages wait for the language model, which is unavailable: facts may be missing"
_MENTIONS_NOTICE = "earlier memories are still being linked to the nodes that they name: some nodes may be missing"
_PENDING_REMARK = "The latest messages are still being processed, and may be missing here."
_UNREAD_NAMES_NOTICE = "no node is described, since the names of your typed nodes are still being read"
_UNANALYSED_NOTICE = "older messages count only if a search finds them: each request analyses more of them again"
NO_PROFILE_NOTICE = "there is no profile, since no entity is known to stand for you; name the entity that does"


MaxTokens = Annotated[int, strawberry.argument(description="Maximum number of tokens of the text, as estimated.")]

HasProfile = Annotated[
    bool,
    strawberry.argument(
        description="Whether the text has your pinned lines: by default your name, health and diet, and lasting "
        "instructions. The filter doesn't apply to the lines of the profile, but leaves out the instructions of other "
        "projects and agents than it names. They count towards `maxTokens`."
    ),
]
ProfileOf = Annotated[
    ItemReferenceInput | None,
    strawberry.argument(description="The entity with whose profile the text begins, instead of your own."),
]
Now = Annotated[
    Timestamp | None,
    strawberry.argument(
        description="The present time, from which `last week` in the request is counted. The text then names its "
        "day: at the offset with which it is written, or if that is UTC, in your `timeZone`."
    ),
]
RecentTurns = Annotated[
    list[str] | None,
    strawberry.argument(
        description="The messages before the request, oldest first. The last four count in the search of documents, "
        "and the last two complete a request like `and for him?`."
    ),
]
Expected = Annotated[
    list[ItemReferenceInput] | None,
    strawberry.argument(
        description="Items of which `expected` says why they have no line; at most `limits.read_rows`. A typed node "
        'can be given as `{kind: "Order", key: "1001"}`, a document by its key, and the sections below one of its '
        'headings as `{key: "policy#Returns"}`.'
    ),
]
IsPreview = Annotated[
    bool,
    strawberry.argument(description="Whether it is only looked at, and so counts neither as use nor as a search."),
]


@dataclass(frozen=True, slots=True)
class ContextOptions:
    """The arguments of the field beside its search."""

    max_tokens: int
    profile: bool
    profile_of: ItemReferenceInput | None = None
    now: int | None = None
    recent_turns: Sequence[str] = ()
    expected: Sequence[ItemReferenceInput] = ()
    is_preview: bool = False


async def read_prompt_context(
    info: ResolverInfo, input_: Search, max_tokens: MaxTokens = DEFAULT_TOKENS, profile: HasProfile = False,
    profile_of: ProfileOf = None, now: Now = None, recent_turns: RecentTurns = None, expected: Expected = None,
    preview: IsPreview = False,
) -> Any:  # fmt: skip
    options = ContextOptions(max_tokens, profile, profile_of, now, recent_turns or (), expected or (), preview)
    return await create_prompt_context(info.context, input_, options, requested_fields(info._raw_info))


async def create_prompt_context(
    context: Context, input_: SearchInput, options: ContextOptions, fields: Sequence[RequestedField]
) -> PromptContext:
    """Search the tenant, and write what the request needs into a text."""
    offset = options.now.utc_offset if isinstance(options.now, LocalTimestamp) else 0
    now = None if options.now is None else to_local(options.now, offset)

    def read(builder: ResponseBuilder, excluded: Collection[int] = ()) -> tuple[PromptContext, WrittenContext]:
        views = restrict_view(builder.view, input_)
        if (view := views.screened) is not builder.view:
            builder = context.response_builder(view)
        if options.max_tokens < 1:
            raise RefusedError(invalid("INVALID_VALUE", "`maxTokens` is at least 1", "maxTokens", "2000"))
        if len(options.expected) > view.limits.read_rows:
            raise RefusedError(over_limit("read_rows", view.limits.read_rows, len(options.expected), "expected"))
        check_min_relevance(builder, input_)
        completed = replace(input_, text=complete_request(input_.text, options.recent_turns))
        nodes = NodeHits(builder, completed, options.max_tokens)
        completed = nodes.rest
        max_tokens = options.max_tokens - nodes.tokens
        # A tool's search is all that some agents get. They turn off the profile once they have what always holds.
        wants_always = options.profile or not input_.include_nodes
        search = search_for_context(
            builder, completed, input_.text, options.recent_turns, now, excluded, wants_always=wants_always
        )
        zone = search.session.zone
        remarks = [] if options.now is None else [f"Today is {to_zone(options.now, zone):%A, %Y-%m-%d}."]
        remarks += [_PENDING_REMARK] if context.lacks_recent_memories else []
        question = search.session.parse_question(completed.text)
        is_overview = not (completed.text.strip() or input_.embedding or input_.near)
        query = search.ranking.passage_query
        request = Request(
            completed.text, question, query, max_tokens, input_.min_relevance, remarks, is_overview,
            options.now, zone, read_alone=partial(read_request, view), wants_nodes=options.profile or not input_.where,
            recent_turns=options.recent_turns, wants_always=wants_always, calls=search.calls,
        )  # fmt: skip
        if is_overview and not input_.kinds:
            request = replace(request, filter_insights=partial(filter_insights, builder, input_.where))
        request = _add_scope(builder, completed, request) if options.profile or options.profile_of else request
        profile = (
            _find_profile(view, options.profile_of, request.scope) if options.profile or options.profile_of else None
        )
        is_own_profile = options.profile and not options.profile_of
        written = write_context(
            view, request, search.mask, search.ranking, search.sections, profile, is_own_profile=is_own_profile
        )
        result = _build_context(
            builder, written, search.all_hits, query_checksum(query_key_of(builder, input_)), fields
        )
        nodes.add_to(result)
        if options.expected:
            run = ContextRun(input_, views, nodes, search, excluded, request, written, result.lines)
            result.expected = explain_expected(context, run, options.expected)
        result.notices += [NO_PROFILE_NOTICE] if options.profile and not profile else []
        return result, written

    ticket = context.admit_context(input_.text)
    read_options, notices = await prepare_read(context, input_, refers_to_events=bool(options.expected))
    result, written = await context.read(read, read_options, needs=("texts", "vectors"), ticket=ticket)
    if input_.arbitrate:
        hits = [Hit(line.item, line.text, line.cause.reason is Reason.ALWAYS) for line in written.lines]
        arbitration = await arbitrate_hits(context, input_.text, hits)
        notices += arbitration.notices
        if arbitration.needless:
            read_again = partial(read, excluded=arbitration.needless)
            result, _ = await context.read(read_again, read_options, needs=("texts", "vectors"))
    result.notices += [*notices, _MODEL_NOTICE] if context.waits_for_model else notices
    result.notices += [_MENTIONS_NOTICE] if context.waits_for_mentions else []
    if input_.as_of is None and not options.is_preview:
        await context.count_use(edge.node.state for edge in result.hits)
        has_match = written.quotes_match or any(line.reason is ContextLineReason.MATCH for line in result.lines)
        await context.count_search(is_empty=not (has_match or result.omitted_count))
    return result


def _add_scope(builder: ResponseBuilder, input_: SearchInput, request: Request) -> Request:
    scope, rest = split_scope(input_.where) if input_.where else ({}, None)
    if not scope:
        return request
    kinds = builder.check_kinds(input_.kinds) or DEFAULT_KINDS
    mask = apply_filter(builder, kinds, rest, find_searched_items(builder.view, input_, kinds))
    return replace(request, scope=scope, unscoped_mask=mask)


def _find_profile(
    view: ReadView, reference: ItemReferenceInput | None, scope: RequestedScope
) -> profiles.Profile | None:
    """Return the profile of that entity, or else the caller's. Raise `RefusedError` if there is no such entity."""
    if reference is None:
        return read_own_profile(view, scope)
    context = ReferenceContext("profileOf", ("Entity",))
    entity_reference = read_reference(reference, context.place)
    entity = find_visible_item(view, entity_reference, context)
    if entity is None:
        raise RefusedError(not_found("entity", entity_reference.text, context.place))
    return profiles.read_profile(view, [entity], scope=scope)


def _build_context(
    builder: ResponseBuilder, written: WrittenContext, ranking: Ranking, checksum: int, fields: Sequence[RequestedField]
) -> PromptContext:
    quoted = [line.item.dense for line in written.lines]
    unquoted = [dense for dense, omission in written.omissions.items() if omission is Omission.NO_SPACE]
    ranking = ranking.include(np.array([*quoted, *unquoted[:MAX_OMITTED]], np.int64))
    rows = {dense: row for row, dense in enumerate(ranking.dense_ids.tolist())}
    hits, omitted = (
        build_edges(
            builder,
            ranking,
            np.array([rows[dense] for dense in dense_ids], np.int64),
            checksum,
            nested_fields(fields, name),
        )
        for name, dense_ids in (("hits", quoted), ("omitted", unquoted[:MAX_OMITTED]))
    )
    profile = None
    if written.profile:
        profile = build_profile(builder, written.profile, nested_fields(fields, "profile"))
        profile.text = written.profile_text
    is_irrelevant = not (quoted or written.state_lines) and set(written.omissions.values()) == {Omission.IRRELEVANT}
    notices = (
        *list_time_notices(builder.view),
        UNSCREENED_NOTICE if builder.view.has_unscreened else "",
        _UNREAD_NAMES_NOTICE if written.lacks_nodes else "",
        _UNANALYSED_NOTICE if written.sources.corpus.messages.lacks_table_rows else "",
        IRRELEVANT_NOTICE if is_irrelevant else "",
        *list_omission_notices(written.always_omissions),
    )
    return PromptContext(
        text=written.text,
        profile=profile,
        tokens=estimate_prompt_tokens(written.text),
        hits=hits,
        state_text=written.state_text,
        given_items=_list_items(written, builder.view.limits.relations_per_command // 2),
        lines=list_lines(written.all_lines),
        expected=[],
        omitted=omitted,
        omitted_count=len(unquoted),
        omitted_always=list(map(create_omitted_always, written.always_omissions)),
        position=Position(builder.view.position),
        embedder=ranking.embedder,
        notices=[*ranking.notices, *filter(None, notices)],
    )


def _list_items(written: WrittenContext, max_computed: int) -> list[ContextItem]:
    """An answer gets a relation to each item, so only `max_computed` of those in sums and lists are among them."""
    labelled = [(line.item, line.label) for line in (*written.profile_lines, *written.lines)]
    labelled += ((item, line.label) for line in written.lines for item in line.statements)
    labelled = list({item.root: (item, label) for item, label in labelled}.values())
    quoted = {item.root for item, _ in labelled}
    computed = {
        item.root: (item, line.label)
        for line in written.state_lines
        for item in (line.computed.items if line.computed and not line.computed.is_of_node else ())
        if item.root not in quoted
    }
    # A node has the label of each line that shows it: see engine/database/read/node_sources.py.
    of_nodes = (line for line in written.state_lines if line.computed and line.computed.is_of_node)
    nodes = [(item, line.label) for line in of_nodes if line.computed for item in line.computed.items]
    labelled += [*nodes, *computed.values()][:max_computed]
    others = [*([written.profile.entity] if written.profile and written.profile_lines else []), *written.noted_items]
    roots = {state.root for state, _ in labelled}
    unlabelled = {state.root: (state, None) for state in others if state.root not in roots}
    return [
        ContextItem(id=strawberry.ID(state.id), version=state.version, label=label)
        for state, label in (*labelled, *unlabelled.values())
    ]


def list_lines(lines: Sequence[Line]) -> list[ContextLine]:
    labels = {line.item.root: line.label for line in lines}
    return [
        ContextLine(
            label=line.label,
            id=strawberry.ID(line.item.id),
            text=line.text,
            heading=line.heading or None,
            reason=ContextLineReason(line.cause.reason.value),
            origin=labels.get(line.cause.origin),
            signals=[
                SentenceSignal(name=name, share=share)
                for name, share in sorted(line.shares.items(), key=lambda each: -each[1])
            ],
            query=line.computed.query if line.computed else None,
            item_ids=[
                strawberry.ID(item.id)
                for item in (line.computed.items if line.computed else [line.item, *line.statements])
            ],
            sentence_labels=[SentenceLabel(name=name, probability=each) for name, each in line.labels.items()],
        )
        for line in lines
    ]
