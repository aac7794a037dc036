"""The field `promptContext`: a profile and what a search finds, as text for the prompt of a language model."""

from collections.abc import Mapping, Sequence, Set
from typing import Annotated, Any, NamedTuple

import numpy as np
import strawberry

from engine.model.local_time import to_local, utc_offset
from engine.model.reference_resolution import ReferenceContext
from engine.model.state import ItemState
from engine.profiles import profile as profiles
from engine.profiles.own_profile import read_own_profile
from engine.query.read_times import early_read_notice, future_events_notice
from engine.read.erased_facts import tell_erased_facts
from engine.read.lookup import find_visible_item
from engine.read.read_view import ReadView
from engine.refusals import RefusedError
from engine.search.passages import clean_passage, find_passages
from engine.search.prompt_context import (
    CORRECTED,
    NO_LONGER_TRUE,
    PromptEntry,
    estimate_prompt_tokens,
    format_entries,
    select_context,
    select_entries,
)
from memql.errors import invalid, not_found
from server.graphql.connections.field_loaders import find_told_facts
from server.graphql.connections.pages import query_checksum
from server.graphql.connections.profiles import build_profile
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context, ResolverInfo
from server.graphql.execution.selection import RequestedField, nested_fields, requested_fields
from server.graphql.policy.cost import Cost
from server.graphql.queries.search.hits import (
    SearchEdge,
    build_edges,
    prepare_read,
    query_key_of,
    rank_items,
    visible_indexes,
)
from server.graphql.queries.search.inputs import Search, SearchInput
from server.graphql.types.fields import field
from server.graphql.types.profiles import Profile
from server.graphql.types.references import ItemReferenceInput, read_reference
from server.graphql.types.scalars import Position

DEFAULT_TOKENS = 2_000
SHORT_HIT_TOKENS, SPARE_HITS = 20, 10
"""A context of n tokens has at most n / 20 + 10 hits: usual ones are longer, and only some of these fit."""
MAX_OMITTED = 10
"""Omitted hits that are returned."""
NO_PROFILE_NOTICE = "there is no profile, since no entity is known to stand for you; name the entity that does"


@strawberry.type(description="A version of an item that is in the text of a context.")
class ContextItem:
    id: strawberry.ID = field("ID of the item.")
    version: int = field("Its version.")
    label: str | None = field("`2` for the hit `[2]`, `P1` for a line of the profile; null for what has no number.")


@strawberry.type(description="The best hits of a search as text for the prompt of a language model.")
class PromptContext:
    text: str = field(
        "The hits in the order in which things happened, under headings with day and stream, each with its number, "
        "such as `[1]`, and its author or else its role. Below a hit are the facts in it that are no longer true, or "
        "that somebody has corrected. A heading says who has shared its hits. "
        "The `text` of `profile` comes before them. Empty if nothing was found."
    )
    profile: Profile | None = field(
        "The profile in the text, with the lines for which there was space; null if none was requested, or if no "
        "entity is known to stand for you."
    )
    tokens: int = field(
        "Estimated tokens of `text`: a third of its bytes in UTF-8. Language models usually count fewer."
    )
    hits: list[SearchEdge] = strawberry.field(
        description="The hits in the text; the first has the number 1. They lead to the sources of an answer that "
        "cites numbers.",
        directives=[Cost(weight=1, assumed_size=50)],
    )
    given_items: list[ContextItem] = strawberry.field(
        description="All items in the text. Pass them to `recordAnswer` with the answer of the model.",
        directives=[Cost(weight=0, assumed_size=1)],
    )
    omitted: list[SearchEdge] = strawberry.field(
        description=f"The best hits for which there was no space, at most {MAX_OMITTED}.",
        directives=[Cost(weight=1, assumed_size=MAX_OMITTED)],
    )
    omitted_count: int = field("Number of all hits for which there was no space.")
    position: Position = field("Journal position at which the search was run.")
    embedder: str = field("The embedding model that was used; `none` if only full-text search was.")
    notices: list[str] = field("Notes on the search, such as that no embedding model was available.")


MaxTokens = Annotated[int, strawberry.argument(description="Maximum number of tokens of the text, as estimated.")]

HasProfile = Annotated[
    bool,
    strawberry.argument(
        description="Whether the text begins with your own profile, whatever the question and the filter. It counts "
        "towards `maxTokens`."
    ),
]
ProfileOf = Annotated[
    ItemReferenceInput | None,
    strawberry.argument(description="The entity with whose profile the text begins, instead of your own."),
]


async def read_prompt_context(
    info: ResolverInfo, input_: Search, max_tokens: MaxTokens = DEFAULT_TOKENS,
    profile: HasProfile = False, profile_of: ProfileOf = None,
) -> Any:  # fmt: skip
    fields = requested_fields(info._raw_info)
    return await create_prompt_context(info.context, input_, max_tokens, profile, profile_of, fields)


async def create_prompt_context(
    context: Context, input_: SearchInput, max_tokens: int, profile: bool, profile_of: ItemReferenceInput | None,
    fields: Sequence[RequestedField],
) -> PromptContext:  # fmt: skip
    """Search the tenant, and write the profile and the hits that fit into a text."""

    def read(builder: ResponseBuilder) -> PromptContext:
        if max_tokens < 1:
            builder.unwrap(invalid("INVALID_VALUE", "`maxTokens` is at least 1", "maxTokens", "2000"), None)
        query_key = query_key_of(builder, input_)
        ranking, _ = rank_items(builder, context, input_, query_key)
        ranking = ranking.select(~tell_erased_facts(builder.view, ranking.dense_ids))
        indexes = [] if builder.refusal else list(visible_indexes(builder, ranking))
        considered = np.array(indexes[: max_tokens // SHORT_HIT_TOKENS + SPARE_HITS], np.int64)
        states = builder.view.items(ranking.dense_ids[considered].tolist())
        passages = find_passages(builder.view, ranking.passage_query, states)
        texts = [
            clean_passage(builder.view, state, each) if each else ""
            for state, each in zip(states, passages, strict=True)
        ]
        entries, noted_facts = _create_entries(builder, states, texts)
        whole_profile = _find_profile(builder.view, profile_of) if profile or profile_of else None
        if whole_profile:
            shortened_profile, included = select_context(whole_profile, entries, max_tokens)
            shown_profile = build_profile(builder, shortened_profile, nested_fields(fields, "profile"))
        else:
            shortened_profile, shown_profile, included = None, None, select_entries(entries, max_tokens)
        parts = shown_profile.text if shown_profile else "", format_entries([entries[index] for index in included])
        text = "\n\n".join(filter(None, parts))
        included_indexes = considered[included].tolist()
        omitted_indexes = sorted(set(indexes) - set(included_indexes))
        hits, omitted = (
            build_edges(
                builder, ranking, np.array(rows, np.int64), query_checksum(query_key), nested_fields(fields, name)
            )
            for name, rows in (("hits", included_indexes), ("omitted", omitted_indexes[:MAX_OMITTED]))
        )
        return PromptContext(
            text=text,
            profile=shown_profile,
            tokens=estimate_prompt_tokens(text),
            hits=hits,
            given_items=_list_items(shortened_profile, [(states[index], noted_facts[index]) for index in included]),
            omitted=omitted,
            omitted_count=len(omitted_indexes),
            position=Position(builder.view.position),
            embedder=ranking.embedder,
            notices=[
                *ranking.notices,
                *filter(None, [early_read_notice(builder.view), future_events_notice(builder.view)]),
                *([NO_PROFILE_NOTICE] if profile and not shown_profile else []),
            ],
        )

    options, notices = await prepare_read(context, input_)
    result = await context.read(read, options, needs=("texts", "vectors"))
    result.notices += notices
    if input_.as_of is None:
        await context.count_use(edge.node.state for edge in result.hits)
        await context.count_search(is_empty=not (result.hits or result.omitted_count))
    return result


def _find_profile(view: ReadView, reference: ItemReferenceInput | None) -> profiles.Profile | None:
    """Return the profile of that entity, or else the caller's. Raise `RefusedError` if there is no such entity."""
    if reference is None:
        return read_own_profile(view)
    context = ReferenceContext("profileOf", ("Entity",))
    entity_reference = read_reference(reference, context.place)
    entity = find_visible_item(view, entity_reference, context)
    if entity is None:
        raise RefusedError(not_found("entity", entity_reference.text, context.place))
    return profiles.read_profile(view, [entity])


def _list_items(
    profile: profiles.Profile | None, hits: Sequence[tuple[ItemState, Sequence[ItemState]]]
) -> list[ContextItem]:
    """Return the items of a text, given its profile, and its hits with the facts in their notes."""
    lines = [line for section in profile.sections().values() for line in section] if profile else []
    labelled = [(line.fact, f"P{number}") for number, line in enumerate(lines, 1)]
    labelled += [(state, str(number)) for number, (state, _) in enumerate(hits, 1)]
    others = [*([profile.entity] if profile and lines else []), *(fact for _, facts in hits for fact in facts)]
    roots = {state.root for state, _ in labelled}
    unlabelled = {state.root: (state, None) for state in others if state.root not in roots}
    return [
        ContextItem(id=strawberry.ID(state.id), version=state.version, label=label)
        for state, label in (*labelled, *unlabelled.values())
    ]


def _create_entries(
    builder: ResponseBuilder, states: Sequence[ItemState], texts: Sequence[str]
) -> tuple[list[PromptEntry], list[list[ItemState]]]:
    """Return the entry of each hit, and the facts in its notes."""
    view = builder.view
    streams = {state.root: state for state in view.last_known_items({state.stream for state in states} - {0})}
    told_facts = find_told_facts(builder, states)
    sources = builder.unwrap(view.sources(state.root for state in states if state.stream), {})
    notes = _describe_changes(view, {root for roots in told_facts.values() for root in roots})
    own_notes = [[notes[root] for root in told_facts.get(state.root, ()) if root in notes] for state in states]
    entries = [
        PromptEntry(
            time=state.valid_from,
            sequence=state.root,
            text=text,
            stream=str(streams[state.stream].properties.get("name", "")) if state.stream in streams else "",
            speaker=_describe_speaker(state, sources.get(state.root, ())),
            notes=tuple(note.format(utc_offset(state)) for note in hit_notes),
            utc_offset=utc_offset(state),
            shared_by=state.owner if view.is_granted(state) else "",
        )
        for state, text, hit_notes in zip(states, texts, own_notes, strict=True)
    ]
    return entries, [[note.fact for note in hit_notes] for hit_notes in own_notes]


class _Note(NamedTuple):
    """A fact that was corrected, or that has ended at `ended_at`."""

    fact: ItemState
    text: str
    ended_at: int | None

    def format(self, offset: int) -> str:
        if self.ended_at is None:
            return f"{CORRECTED}: {self.text}"
        return f"{NO_LONGER_TRUE}: {self.text}, until {to_local(self.ended_at, offset).date()}"


def _describe_changes(view: ReadView, roots: Set[int]) -> Mapping[int, _Note]:
    """Say which of these facts are no longer true, or are other ones since somebody corrected them."""
    notes: dict[int, _Note] = {}
    facts = list(view.last_known_items(roots))
    first_versions = {state.root: state for state in view.items([fact.root for fact in facts if fact.version > 1])}
    for fact in facts:
        text = view.catalog.text_of("Fact", fact.properties)
        first = first_versions.get(fact.root, fact)
        if view.scope.valid_at is not None and fact.valid_to <= view.scope.valid_at:
            notes[fact.root] = _Note(fact, text, fact.valid_to)
        elif text != view.catalog.text_of("Fact", first.properties):
            notes[fact.root] = _Note(fact, text, None)
    return notes


def _describe_speaker(state: ItemState, sources: Sequence[ItemState]) -> str:
    """Return who said it, by name or else by role, or what it is if nobody said it."""
    if state.kind not in ("Memory", "Event"):
        return state.kind
    event = next((source for source in sources if source.id == state.properties.get("external_key")), state)
    return str(state.properties.get("author") or event.properties.get("role") or "")
